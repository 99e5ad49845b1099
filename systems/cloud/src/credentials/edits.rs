//! Files that an operator has edited by hand. A new token spreads to all nodes, and a new secret is refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seedbed_real::deploy::NodePlan;

use super::folder::Folder;
use super::replacing::{Origin, Replacement};
use crate::files::{NODE_FILE, members_secret};
use crate::node::CloudNode;

/// The pause between two attempts to spread a token doubles within these bounds.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// A node starts again within its process when it has adopted the configuration of the voters. That is not an edit.
static HAS_STARTED: AtomicBool = AtomicBool::new(false);

/// Refuses the start of a node whose secret was edited, unless that does all that the operator expects.
pub(crate) fn check(plan: &NodePlan) -> Result<(), String> {
    if !HAS_STARTED.load(Ordering::Relaxed) {
        check_secret(plan)?;
    }
    HAS_STARTED.store(true, Ordering::Relaxed);
    Ok(())
}

fn check_secret(plan: &NodePlan) -> Result<(), String> {
    let folder = Folder::of(plan);
    let Some(stored) = folder.read_stored().map_err(|error| format!("{error:#}"))? else { return Ok(()) };
    let Some(configured) = members_secret(&plan.file) else { return Ok(()) };
    // Only `seedbed cloud` writes this file. Other nodes have no authority and no derived token that depend on the secret.
    let is_machine = plan.path("env").exists();
    if stored.configured_secrets.is_empty() || !is_machine && stored.record.secret.is_none() {
        return Ok(());
    }
    let mut edited = Vec::new();
    if !stored.knows_secret(configured) {
        edited.push(plan.path(NODE_FILE).display().to_string());
    }
    if folder.read_secret().is_some_and(|secret| !stored.knows_secret(&secret)) {
        edited.push(folder.secret_path().display().to_string());
    }
    if edited.is_empty() {
        return Ok(());
    }
    Err(format!(
        "the secret was edited in {}, but only `seedbed cloud new-token --secret` can replace it. Put the earlier one back, \
         which is under `configured_secrets` in {}, start the node, and run that command",
        edited.join(" and "),
        folder.stored_path().display()
    ))
}

/// Makes an edited token that of the whole cloud, as soon as a replacement is possible.
pub(super) async fn spread_edited_token(node: Arc<CloudNode>) {
    let mut pause = PAUSE_MIN;
    let mut last_reason = None;
    while let Some(token) = node.credentials.edited_token() {
        match node.replace_token(Replacement { token, secret: false }, Origin::EditedFile).await {
            Ok(_) => node.site.warn("the token file was edited: its text is now the API token of all nodes"),
            // The first attempts may fail just because the other nodes start, too.
            Err(problem) if pause == PAUSE_MAX && last_reason.as_ref() != Some(&problem.detail) => {
                node.site.warn(&format!(
                    "the token file was edited, but the other nodes do not have its text yet: {}",
                    problem.detail
                ));
                last_reason = Some(problem.detail);
            }
            Err(_) => {}
        }
        tokio::time::sleep(pause).await;
        pause = (2 * pause).min(PAUSE_MAX);
    }
}

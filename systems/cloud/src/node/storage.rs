//! The part of the verdict that concerns files and disks.

use std::sync::Arc;
use std::time::Duration;

use seedbed_core_files::{Files, NAME};
use seedbed_system_files::health::trouble::{Kind, StorageTrouble, files_trouble, timely_condition, unknown};
use seedbed_system_files::health::{Condition, condition};
use seedbed_transport::host::Handle;
use seedbed_transport::http::verdict::Level;

use super::CloudNode;
use super::overview::Overview;

/// The time between two attempts of a node that has just started.
const RETRY: Duration = Duration::from_secs(1);

/// What a node has found out about the files.
#[derive(Clone, Debug, Default)]
pub(crate) enum FilesState {
    /// The cloud has no files, or the overview is not for a verdict.
    #[default]
    NotChecked,
    /// With the reason.
    Unknown(String),
    Known(Condition),
}

impl CloudNode {
    fn files_handle(&self) -> Option<Handle<Files>> {
        self.site.service_with(NAME)?.1.handle()
    }

    pub(super) async fn files_state(&self, overview: &Overview) -> FilesState {
        let Some(files) = self.files_handle() else { return FilesState::NotChecked };
        // The request would only run into its timeout.
        if overview.services.iter().any(|service| service.protocol == NAME && service.spare_voters() < 0) {
            return FilesState::Unknown("their catalogue has no majority".into());
        }
        if !overview.hung_nodes().is_empty() {
            return FilesState::Unknown("a disk hangs".into());
        }
        timely_condition(&files).await.map_or_else(FilesState::Unknown, FilesState::Known)
    }
}

/// Checks the keys of all files after a start, so that the first status of a large store knows the result.
pub(super) async fn check_files_at_start(node: Arc<CloudNode>) {
    let Some(files) = node.files_handle() else { return };
    while !condition(&files).await.is_ok_and(|found| found.undecryptable_files.is_some()) {
        tokio::time::sleep(RETRY).await;
    }
}

/// The worst trouble of the files, and the first shortage of a node.
pub(super) fn troubles(overview: &Overview) -> Vec<StorageTrouble> {
    let of_files = match &overview.files {
        FilesState::NotChecked => None,
        FilesState::Unknown(reason) => Some(unknown(reason)),
        FilesState::Known(condition) => files_trouble(condition, |node| overview.name_of(node)),
    };
    let shortage = overview.nodes.iter().find_map(|node| {
        Some(StorageTrouble {
            kind: Kind::Shortage,
            text: format!("{} {}", node.name, node.shortage.as_ref()?),
        })
    });
    // A shortage says more than the warnings about files that it causes.
    let of_files = of_files.filter(|trouble| shortage.is_none() || trouble.kind.level() == Level::Bad);
    of_files.into_iter().chain(shortage).collect()
}

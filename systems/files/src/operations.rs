//! What `seedbed up` checks before it starts a store of files with other nodes or another cluster key.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use seedbed_contract::NodeId;
use seedbed_contract::settings::{Problem, Problems};
use seedbed_core_files::cipher::{cluster_keys, opens_envelope};
use seedbed_core_files::{Catalogue, Entry, NodeState, Parameters, Record};
use seedbed_real::deploy::{Change, LogHook, Operations, Run, Site, StoredService};
use seedbed_system_log::stored::newest_log;
use seedbed_transport::http::Inside;
use seedbed_transport::http::verdict::Examiner;
use seedbed_transport::identity::FIRST_JOINED;
use seedbed_transport::store::StoreError;

/// The names of files that a message shows.
const NAMES_SHOWN: usize = 3;

pub(crate) struct FilesOperations;

impl Operations for FilesOperations {
    fn log(&self) -> Option<&dyn LogHook> {
        Some(&*crate::LOG)
    }

    fn examiner(&self) -> Option<Examiner> {
        Some(crate::health::trouble::examine)
    }

    fn s3(&self, site: &Site, inside: &Inside) -> Option<Router> {
        crate::s3::router(site, inside)
    }

    /// Refuses to leave out the nodes that have the last copies of a chunk.
    fn check_dropped_nodes(
        &self,
        change: &Change<'_>,
        stored: &StoredService,
        problems: &mut Problems,
    ) -> Result<(), StoreError> {
        let Some(catalogue) = catalogue(stored)? else { return Ok(()) };
        let kept = stored.chunks(|node| !change.is_dropped(node))?;
        let dropped = stored.chunks(|node| change.is_dropped(node))?;
        // The disks of machines that have joined are elsewhere, so the word of the catalogue must do.
        let is_elsewhere = |node: &NodeId| {
            let known = catalogue.layout().nodes.get(node);
            node.0 >= FIRST_JOINED && known.is_some_and(|known| known.state != NodeState::Out)
        };
        let mut names = BTreeSet::new();
        for (name, chunk) in catalogue.needed_chunks() {
            let is_kept = kept.contains(&chunk.id) || chunk.holders.iter().any(is_elsewhere);
            let is_dropped =
                dropped.contains(&chunk.id) || chunk.holders.iter().any(|node| change.is_dropped(*node));
            if is_dropped && !is_kept {
                names.insert(name);
            }
        }
        if !names.is_empty() {
            let nodes = change.last.member.iter().map(|member| NodeId(*member.index));
            let leaving: Vec<String> =
                nodes.filter(|node| change.is_dropped(*node)).map(|node| node.to_string()).collect();
            let leaving = leaving.join(" ");
            let message =
                format!("without {leaving}, {} would lose the last copy of a chunk", some_files(&names));
            let help = format!(
                "start the cluster with all nodes, run `seedbed files node NODE --weight 0` for each one that is to go, \
                 and wait until `seedbed files health` shows no chunks on them; {}",
                Change::RECIPE
            );
            problems.push(Problem::new(change.plan.file.nodes.span, message).help(help));
        }
        Ok(())
    }

    /// Refuses cluster keys that do not open a file which the keys of the last start opened.
    fn check_cluster_key(&self, change: &Change<'_>, run: Run<'_>) -> Result<(), String> {
        let keys_of = |run: Run<'_>| cluster_keys(&run.secret(change.registry).unwrap_or_default());
        let new = keys_of(run);
        let mut dropped = change.at_last_start(run.protocol).map(keys_of).unwrap_or_default();
        dropped.retain(|key| !new.contains(key));
        if dropped.is_empty() {
            return Ok(());
        }
        let stored = catalogue(&change.stored(run));
        let stored = stored
            .map_err(|error| format!("cannot tell whether files need an earlier cluster key: {error}"))?;
        let files = stored.iter().flat_map(Catalogue::all_files);
        let needing = files.filter(|(_, file)| opens_envelope(&dropped, &file.metadata.envelope));
        let names: BTreeSet<&str> = needing.map(|(name, _)| name).collect();
        if names.is_empty() {
            return Ok(());
        }
        Err(format!(
            "a cluster key is missing without which {} cannot be read: add the keys of `cluster_key` in n{}/NODE.toml as \
             further lines, start the cluster, and run `seedbed files rekey` before you remove them",
            some_files(&names),
            *change.last.node,
        ))
    }
}

pub(crate) fn of_log(record: Record) -> Option<seedbed_core_log::Record<Arc<Entry>>> {
    match record {
        Record::Log(record) => Some(record),
        _ => None,
    }
}

/// The catalogue in the newest log, if there is one.
fn catalogue(stored: &StoredService) -> Result<Option<Catalogue>, StoreError> {
    let Some(log) = newest_log(stored, of_log)? else { return Ok(None) };
    match log.machine(&Arc::new(Parameters::default())) {
        Some(catalogue) => Ok(Some(catalogue)),
        None => Err(StoreError::Later { path: stored.stores().next().unwrap_or_default() }),
    }
}

/// `12 files ("a", "b", "c", ...)`. The quotes keep control characters in names away from the terminal.
fn some_files(names: &BTreeSet<&str>) -> String {
    let mut shown: Vec<String> = names.iter().take(NAMES_SHOWN).map(|name| format!("{name:?}")).collect();
    if names.len() > NAMES_SHOWN {
        shown.push("...".into());
    }
    let noun = if names.len() == 1 { "file" } else { "files" };
    format!("{} {noun} ({})", names.len(), shown.join(", "))
}

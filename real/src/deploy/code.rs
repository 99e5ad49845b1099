//! The code that a node runs if its protocol is a guest, such as `gossip.py:Gossip`.
//!
//! A node's file may come from its cluster, through `seedbed join` or a new configuration. So no name in that file ever selects
//! code. Only the option `--code` on the node's own machine does.

use std::path::Path;

use seedbed_contract::settings::{Problem, Spanned};
use seedbed_runner::format::Report;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::GuestName;

use super::service::ServiceTable;
use super::{ClusterFile, ClusterPlan, NodePlan};

/// The names of guests in a file, with their parts.
fn guests<'a>(
    protocol: &'a Spanned<String>,
    services: &'a ServiceTable,
) -> impl Iterator<Item = (&'a Spanned<String>, GuestName<'a>)> {
    let names = std::iter::once(protocol).chain(services.values().map(|service| &service.protocol));
    names.filter_map(|name| Some((name, GuestName::parse(name)?)))
}

/// Loads the guests of a cluster file, which is the user's own. Their files are in its folder.
pub(super) fn load_for_cluster(
    file: &ClusterFile,
    folder: &Path,
    registry: &Registry,
) -> Result<(), Problem> {
    guests(&file.protocol, &file.service)
        .try_for_each(|(name, guest)| registry.load_guest(name, guest, folder))
}

/// A node has a guest for which nobody has named the code.
fn missing(protocol: &Spanned<String>) -> Problem {
    Problem::new(protocol.span, "a node imports no code that only its file names")
        .help(format!("if you trust your copy of this class, add `--code {}`", protocol.value))
}

impl ClusterPlan {
    /// The values of `--code` that its nodes need.
    pub(crate) fn code(&self) -> Vec<String> {
        let located =
            |guest: GuestName<'_>| format!("{}:{}", self.folder.join(guest.file).display(), guest.class);
        guests(&self.file.protocol, &self.file.service).map(|(_, guest)| located(guest)).collect()
    }
}

impl NodePlan {
    /// Loads those of its guests that are among the values of `--code`. The folders of their files may differ.
    pub(crate) fn load_code(&self, code: &[String], registry: &Registry) -> Result<(), Report> {
        for (name, guest) in guests(&self.file.protocol, &self.file.service) {
            let alike = code.iter().filter_map(|it| GuestName::parse(it)).filter(|it| it.is_like(guest));
            // Two services may have files of the same name, in different folders.
            let trusted = alike.min_by_key(|it| (!Path::new(it.file).ends_with(guest.file), it.file.len()));
            let loaded = trusted.ok_or_else(|| missing(name));
            let loaded = loaded.and_then(|trusted| registry.load_guest(name, trusted, Path::new("")));
            loaded.map_err(|problem| self.report(problem.into()))?;
        }
        Ok(())
    }
}

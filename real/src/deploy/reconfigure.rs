//! A node that has joined follows the configuration of the voters.
//!
//! The operator changes the files of the voters: a new epoch, other voters, a new key. A node that has joined would refuse
//! them from then on, or be refused. So it asks them for their configuration, writes its own file anew, and starts again. One
//! voter alone cannot change it: more than half of those that the node knows must say the same.

use std::collections::BTreeMap;

use seedbed_contract::NodeId;
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;
use seedbed_transport::identity::{Configuration, FIRST_JOINED, RosterService};

use super::admission::settings_file;
use super::home::NODE_FILE;
use super::log::Log;
use super::open_reads::{OPEN_READS_MARK, PRIVATE_READS_MARK};
use super::private_files::replace;
use super::{NodeFile, NodePlan};

/// Returns once the node has a new file. Nodes that the operator has set up never do.
pub(super) async fn reconfigured(
    plan: NodePlan,
    roster_service: RosterService,
    registry: Option<&Registry>,
    log: Log,
) {
    if *plan.file.node < FIRST_JOINED {
        return std::future::pending().await;
    }
    let mut configurations = roster_service.configurations();
    loop {
        let voters = plan.file.member.iter().filter(|member| member.voter).count();
        let mut told = configurations.borrow_and_update().clone();
        let private_voters = told.values_mut().map(take_open_reads).filter(|is_open| !is_open).count();
        // Voters can close the reads of this node, but only its owner opens them again.
        let closes_reads = !plan.file.private_reads && 2 * private_voters > voters;
        let file = agreed(&told, voters).and_then(|agreed| adopted(&plan, &roster_service, agreed));
        if file.is_some() || closes_reads {
            let mut file = file.unwrap_or_else(|| plan.file.clone());
            file.private_reads |= closes_reads;
            match adopt(&plan, &file, registry) {
                Ok(()) => {
                    if closes_reads {
                        log.info("the voters have `private_reads`, so reads of this node need its token from now on");
                    }
                    log.info(format_args!(
                        "the cluster has a new configuration of epoch {}: starting again with it",
                        file.epoch
                    ));
                    return;
                }
                Err(error) => log.warn(format_args!("cannot adopt the new configuration: {error}")),
            }
        }
        if configurations.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

/// Replaces the node's file, unless its program or its data would refuse the new policies: then it could not start again.
fn adopt(plan: &NodePlan, file: &NodeFile, registry: Option<&Registry>) -> Result<(), String> {
    if let Some(registry) = registry {
        file.check_policies(&plan.path(&file.data), registry)?;
    }
    let head = "# Written by `seedbed join`, and again after each change of the cluster's configuration.\n";
    replace(&plan.path(NODE_FILE), format!("{head}{}", file.document()).as_bytes())
        .map_err(|error| error.to_string())
}

/// Removes the mark about reads, and returns whether they are open. Voters may differ in it, and still agree on their configuration.
fn take_open_reads(configuration: &mut Configuration) -> bool {
    let settings = &configuration.settings;
    let is_open = settings.starts_with(OPEN_READS_MARK);
    let rest = settings.strip_prefix(OPEN_READS_MARK).or_else(|| settings.strip_prefix(PRIVATE_READS_MARK));
    configuration.settings = rest.unwrap_or(settings).into();
    is_open
}

/// The configuration that more than half of the voters have.
fn agreed(told: &BTreeMap<NodeId, Configuration>, voters: usize) -> Option<&Configuration> {
    told.values().find(|it| 2 * told.values().filter(|other| other == it).count() > voters)
}

/// The node's file with a new configuration; none if it has that already, or a later one.
fn adopted(
    plan: &NodePlan,
    roster_service: &RosterService,
    configuration: &Configuration,
) -> Option<NodeFile> {
    let before = &plan.file;
    let [mine, theirs] = [roster_service.configuration(), configuration.clone()].map(|mut configuration| {
        configuration.members.retain(|member| member.node.0 != *before.node);
        take_open_reads(&mut configuration);
        configuration
    });
    if mine == theirs || plan.is_cloud() && as_in_use(mine, roster_service) == theirs {
        return None;
    }
    let text = settings_file(&before.cluster, *before.node, &before.listen, &theirs).ok()?;
    let mut file: NodeFile = Document::parse("the configuration of the cluster", &text).ok()?.read().ok()?;
    let me = before.member.iter().find(|member| *member.index == *before.node)?;
    file.member.retain(|member| *member.index != *before.node);
    file.member.push(me.clone());
    let file = NodeFile {
        name: before.name.clone(),
        key: before.key.clone(),
        data: before.data.clone(),
        api: before.api.clone(),
        record: before.record.clone(),
        log: before.log,
        private_reads: before.private_reads,
        record_max: before.record_max,
        log_max: before.log_max,
        ..file
    };
    // To start again with the same file would never end.
    (file.epoch >= before.epoch && file.document() != before.document()).then_some(file)
}

/// The same configuration without the differences that need no restart in a cloud: the address of a member that has moved, and
/// the entry of the inviting node, if that has joined itself.
fn as_in_use(mut configuration: Configuration, roster_service: &RosterService) -> Configuration {
    configuration.members.retain(|member| member.votes || member.node.0 < FIRST_JOINED);
    for member in &mut configuration.members {
        if let Some(current) = roster_service.roster().member(member.node) {
            member.address = current.address;
        }
    }
    configuration
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_than_half_of_the_voters_decide() {
        let configuration = |settings: &str| Configuration { members: Vec::new(), settings: settings.into() };
        let told = |all: &[&str]| -> BTreeMap<NodeId, Configuration> {
            all.iter().enumerate().map(|(node, it)| (NodeId(node as u32), configuration(it))).collect()
        };
        assert_eq!(agreed(&told(&["a", "b", "a"]), 3), Some(&configuration("a")));
        assert_eq!(agreed(&told(&["a", "a"]), 4), None);
        assert_eq!(agreed(&told(&["a", "b"]), 3), None);
        assert_eq!(agreed(&told(&["a"]), 1), Some(&configuration("a")));
    }
}

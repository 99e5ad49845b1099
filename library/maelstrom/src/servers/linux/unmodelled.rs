//! Refuses the parts of a scenario that would not reach the programs. A run would seem to have tested them.

use seedbed_contract::FaultKind;
use seedbed_contract::settings::{Probability, Problem};
use seedbed_runner::scenario::{Scenario, What};
use seedbed_tracer::Network;

const FAULTS_OF_DISKS: &str =
    "the disk of a server can be slow, stall, lose or tear what was not synced, and be lost";

pub(super) fn refuse(scenario: &Scenario) -> Result<(), Problem> {
    let refusal =
        |span, what: &str| Problem::new(span, format!("the protocol `servers` has no model of {what}"));
    let whole = scenario.protocol.span;
    if scenario.cluster.nodes as usize > Network::HOSTS_MAX {
        return Err(refusal(whole, &format!("more than {} nodes", Network::HOSTS_MAX)));
    }
    if scenario.past.is_some() {
        return Err(refusal(whole, "`[past]`"));
    }
    if scenario.disk.capacity.is_some() || scenario.hunt.faults.contains(&FaultKind::DiskFull) {
        return Err(refusal(whole, "full disks").help(FAULTS_OF_DISKS));
    }
    if scenario.disk.sync_error != Probability::NEVER {
        return Err(refusal(whole, "syncs that fail").help(FAULTS_OF_DISKS));
    }
    scenario.fault.iter().try_for_each(|fault| match &fault.what {
        What::DiskFull { target }
        | What::DiskError { target }
        | What::DiskRot { target }
        | What::Restore { target }
        | What::OldCopy { target } => Err(refusal(target.span, "this fault").help(FAULTS_OF_DISKS)),
        What::Byzantine { target, .. } => {
            Err(refusal(target.span, "Byzantine nodes")
                .help("give such nodes a class whose program misbehaves"))
        }
        _ => Ok(()),
    })
}

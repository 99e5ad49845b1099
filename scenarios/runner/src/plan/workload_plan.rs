//! The workload of one point, checked.

use seedbed_contract::settings::Problems;
use seedbed_contract::{Duration, Keys};
use seedbed_sim::distribution::Files;
use seedbed_sim::fault::Generator;

use super::maelstrom::MaelstromPlan;
use super::{RequestNodes, WorkloadSpec};
use crate::scenario::{Scenario, Workloads};

/// What each run of a point makes its workload from.
#[derive(Debug)]
pub(crate) enum WorkloadPlan {
    /// Any number of `[workload]` groups. Their plans are in the public field `Plan::clients`. Each selects its nodes with `to`.
    Clients(Workloads),
    Maelstrom(Box<MaelstromPlan>),
}

impl WorkloadPlan {
    /// `None` if the scenario's network is wrong, which is reported elsewhere.
    pub(super) fn of(scenario: &Scenario, files: &dyn Files, problems: &mut Problems) -> Option<Self> {
        if scenario.maelstrom.is_none() {
            return Some(Self::Clients(scenario.workload.clone()));
        }
        let request_nodes = RequestNodes::of(scenario).map_err(|problem| problems.push(problem)).ok()?;
        let plan = MaelstromPlan::of(scenario, request_nodes, files, problems)?;
        Some(Self::Maelstrom(plan.into()))
    }

    pub(crate) fn spec(&self) -> &dyn WorkloadSpec {
        match self {
            Self::Clients(groups) => groups,
            Self::Maelstrom(plan) => &plan.spec,
        }
    }

    /// The faults that it injects into a run with these keys and this length.
    pub(super) fn faults(&self, keys: &Keys, duration: Duration) -> Vec<Generator> {
        match self {
            Self::Clients(_) => Vec::new(),
            Self::Maelstrom(plan) => plan.faults(keys, duration),
        }
    }
}

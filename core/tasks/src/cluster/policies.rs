//! Connects the table `[policy]` with the hub.

use seedbed_contract::policy::{Decision, Key, Policies};
use seedbed_core_log::{self as replication, Payload};

use super::{Change, Config, Parameters, Record};
use crate::policy::{self, BatchPolicy, NodePolicy, QueuePolicy, TrustPolicy, WorkflowPolicy};
use crate::{hub, trust};

/// The parameters that only built-in trust policies read.
const BUILT_IN_TRUST: &[&str] =
    &["overlap", "matches", "quorum", "threshold", "confidence", "prior", "spot_checks", "weight", "audits"];

pub(crate) fn decisions() -> Vec<Decision> {
    let trust = Decision::new::<dyn TrustPolicy>(
        "how many copies to compute, which answer to accept, and how trust changes",
    )
    .chosen_by::<trust::Validation>(Key::Param("validation"));
    vec![
        Decision::new::<dyn NodePolicy>("which worker gets a task")
            .chosen_by::<hub::NodePolicy>(Key::Param("node"))
            .tuned_by(Key::Param("choices")),
        Decision::new::<dyn QueuePolicy>("which task is next")
            .chosen_by::<hub::QueuePolicy>(Key::Param("queue"))
            .tuned_by(Key::Param("aging"))
            .tuned_by(Key::Param("active")),
        Decision::new::<dyn WorkflowPolicy>("the plan of a workflow")
            .chosen_by::<hub::DagPolicy>(Key::Param("dag")),
        BUILT_IN_TRUST.iter().copied().map(Key::Param).fold(trust, Decision::tuned_by),
        policy::with_built_in(
            Decision::new::<dyn BatchPolicy>("when and where all waiting tasks run")
                .with_built_in("none", "The node, queue and workflow policies decide, task by task."),
        ),
    ]
}

/// Refuses a batch policy beside one of those that it replaces.
pub(super) fn check(parameters: &Parameters, policies: &Policies) -> Result<(), String> {
    let is_custom = |kind: &str| policies.identities().any(|policy| policy.kind == kind);
    let default = hub::Parameters::default();
    let changed = [
        ("node", parameters.hub.node != default.node),
        ("queue", parameters.hub.queue != default.queue),
        ("workflow", parameters.hub.dag != default.dag),
    ];
    match changed.into_iter().find(|(kind, is_changed)| *is_changed || is_custom(kind)) {
        Some((kind, _)) if is_custom("batch") => {
            Err(format!("a `batch` policy takes the place of the `{kind}` policy: choose only one of them"))
        }
        _ => Ok(()),
    }
}

impl Config {
    /// Whether a hub with other custom policies has written these entries. Checkpoints are examined when they are loaded.
    pub(super) fn is_foreign(&self, record: &Record) -> bool {
        let Record::Log(replication::Record::Entries { entries, .. }) = record else { return false };
        entries.iter().any(|entry| {
            let Payload::Change { entry: change, .. } = &entry.payload else { return false };
            matches!(&**change, Change::Events(events) if events.iter().any(|event| self.rules.differs_in_policies(event)))
        })
    }
}

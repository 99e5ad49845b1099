//! Reports the decisions that something else has made in the place of the chosen policy.

use seedbed_contract::{Findings, Metric};

use crate::cluster::Config;
use crate::hub::{Hub, NodePolicy, Override};

pub(super) fn metrics() -> Vec<Metric> {
    let total = Metric::total;
    vec![
        total("unplanned_tasks", "", "tasks of workflows that the workflow policy did not place"),
        total(
            "spanning_copies",
            "",
            "copies on several workers, which the hub chose without the node policy",
        ),
        total(
            "unordered_waits",
            "",
            "copies that waited in the line of a worker, out of the queue policy's reach",
        ),
        total("refused_assignments", "", "decisions of a batch policy that the validation refused"),
        total("shortened_searches", "", "searches through tasks or workers that ended at a limit"),
    ]
}

/// The highest counts that any hub has reached. All hubs count alike, also when they apply their log again.
#[derive(Clone, Debug, Default)]
pub(super) struct OverrideProbe([u64; Override::ALL.len()]);

impl OverrideProbe {
    pub(super) fn read(&mut self, hub: &Hub, findings: &mut Findings) {
        for (kind, seen) in Override::ALL.into_iter().zip(&mut self.0) {
            let count = hub.override_count(kind);
            if count > *seen {
                findings.add(metric_of(kind), (count - *seen) as f64);
                *seen = count;
            }
        }
    }

    /// A count of zero is a result, too.
    pub(super) fn finish(findings: &mut Findings) {
        Override::ALL.into_iter().for_each(|kind| findings.add(metric_of(kind), 0.0));
    }

    pub(super) fn warnings(&self, config: &Config) -> impl Iterator<Item = String> {
        // The hub takes the workers with most free cores, as the default policy does.
        let has_own_node_policy = config.parameters.hub.node != NodePolicy::LeastLoaded
            || config.rules.custom_policies().any(|policy| policy.kind == "node");
        let happened = Override::ALL.into_iter().zip(self.0).filter(|(_, count)| *count > 0);
        let matters = happened.filter(move |(kind, _)| *kind != Override::Spanned || has_own_node_policy);
        matters.map(|(kind, _)| format!("{}; `{}` counts them", warning_of(kind), metric_of(kind)))
    }
}

const fn metric_of(kind: Override) -> &'static str {
    match kind {
        Override::WithoutWorkers | Override::TooLarge | Override::LeftPlan => "unplanned_tasks",
        Override::Spanned => "spanning_copies",
        Override::LinedUp => "unordered_waits",
        Override::Refused => "refused_assignments",
        Override::CutShort => "shortened_searches",
    }
}

/// The text has no count, so that the runs of a point share one warning.
const fn warning_of(kind: Override) -> &'static str {
    match kind {
        Override::WithoutWorkers => {
            "the workflow policy was not asked for a workflow with tasks that no registered worker could take: let the \
             workload `start` after the workers have registered"
        }
        Override::TooLarge => {
            "the workflow policy was not asked for a workflow that is too large for a plan, so its tasks were only ranked"
        }
        Override::LeftPlan => {
            "tasks have left their plans, and the node policy has placed them: their workers were lost or unsuitable, or \
             they were later than `params.plan_times` allows, as when transfers compete for links, which plans do not foresee, or \
             with the further copies of any `validation` but `none`"
        }
        Override::Spanned => {
            "the node policy was not asked for jobs that span several workers: a `batch` policy can place these"
        }
        Override::LinedUp => {
            "with `binding = \"push\"`, tasks have waited for their workers in the order of arrival, and not in that of the \
             queue policy"
        }
        Override::Refused => {
            "the validation has refused workers that the batch policy chose, so tasks went back to the queue"
        }
        Override::CutShort => {
            "searches through the queue or the workers have ended at a limit, so tasks may have started later than the \
             policy would start them"
        }
    }
}

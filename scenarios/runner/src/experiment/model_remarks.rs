//! What the reader of an experiment should know of the model at any of its points.

use seedbed_contract::hardware::ModelRemarks;
use seedbed_contract::ordered::OrderedSet;

use super::Point;
use crate::registry::Registry;
use crate::scenario::{DiskLoss, Fault, What};

const FREE_CLIENTS: &str = "Bytes between a client and its node take no bandwidth, so latencies include only the transfers between nodes.";
const NOT_CHURN: &str = "With `each` and `every`, a crash also strikes a node that is down, and prolongs its outage. For times up and down \
    that alternate, use `churn`.";
const KEPT_DISKS: &str = "A crashed node keeps its disk, so its data do not count as lost. To lose them, write `disk = \"everything\"`.";

pub(super) fn of(points: &[Point], registry: &Registry) -> ModelRemarks {
    let mut all = ModelRemarks::default();
    let mut applicable = OrderedSet::new();
    for point in points {
        let ModelRemarks { warnings, mut notes, inapplicable_checks, .. } = point.ready.model_remarks();
        let scenario = &point.scenario;
        // The stores declare their kinds of requests, and it is their requests that carry data.
        let is_store = registry.entry_of(scenario).is_some_and(|entry| !entry.request_kinds().is_empty());
        if is_store
            && !scenario.workload.is_empty()
            && (scenario.limits_links() || scenario.limits_bandwidth())
        {
            notes.push(FREE_CLIENTS);
        }
        let is_like_churn = |it: &Fault| {
            matches!(it.what, What::Crash { .. }) && it.each && it.every.is_some() && it.lasts.is_some()
        };
        if scenario.fault.iter().any(is_like_churn) {
            notes.push(NOT_CHURN);
        }
        let is_for_good = |it: &Fault| {
            it.lasts.is_none() && matches!(it.what, What::Crash { disk, .. } if disk != DiskLoss::Everything)
        };
        if is_store && scenario.run.heal.is_zero() && scenario.fault.iter().any(is_for_good) {
            notes.push(KEPT_DISKS);
        }
        warnings.iter().for_each(|warning| all.warn(warning));
        notes.retain(|note| !all.notes.contains(note));
        all.notes.extend(notes);
        let checks = point.checks.iter().map(|check| check.label.as_str());
        applicable.extend(checks.filter(|check| !inapplicable_checks.contains(check)));
        for check in inapplicable_checks {
            if !all.inapplicable_checks.contains(&check) {
                all.inapplicable_checks.push(check);
            }
        }
    }
    all.inapplicable_checks.retain(|check| !applicable.contains(check));
    all
}

//! Finds out whether a run has exercised a check. A *case* is a chance to fail. A check without any does not count as held.

use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{Findings, Probe, Subject, View};

use super::probes::Probes;
use crate::common::remarks::{Gap, note_gaps};
use crate::plan::checks::BOUNDED_STATE;

const DEFAULT_NO_CASE_REASON: &str = "nothing happened that could have violated it";

impl<P: Subject> Probes<P> {
    /// Why a check or condition does not count as held even without a violation: it had no case, or could not be judged.
    pub(crate) fn coverage_gap(&self, check: &str, view: &dyn View<P>) -> Option<Gap> {
        let reason = self.unjudged_reason(check, view);
        if self.case_count(check) == Some(0) {
            return Some(Gap::NoCase(reason.unwrap_or_else(|| DEFAULT_NO_CASE_REASON.into())));
        }
        reason.map(Gap::Doubt)
    }

    #[cold]
    pub(super) fn record_gaps(&self, checks: &[&'static str], view: &dyn View<P>, findings: &mut Findings) {
        let gaps = checks.iter().filter_map(|check| Some((*check, self.coverage_gap(check, view)?)));
        note_gaps(findings, gaps.collect());
    }

    fn case_count(&self, name: &str) -> Option<u64> {
        let declared = self.declared.as_ref().map_or(&[][..], |declared| &declared.checks);
        // The recorder of the history counts these cases.
        if name == LINEARIZABLE.name && declared.contains(&LINEARIZABLE) {
            return None;
        }
        // The whole run counts as one case.
        if self.growth.is_some() && name == BOUNDED_STATE.name {
            return Some(1);
        }
        if let Some(elections) = self.elections.as_ref().filter(|it| it.has_condition(name)) {
            return Some(elections.case_count(name));
        }
        self.built_in
            .cases_of(name, declared)
            .or_else(|| self.rules.as_ref()?.case_count(name))
            .or_else(|| self.own_probe.cases(name))
    }
}

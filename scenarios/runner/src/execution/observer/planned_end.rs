//! Freezes the metrics of a run at its planned end. In the overtime that may follow, only its checks continue.

use seedbed_contract::{Findings, Observation, Subject, View};

use super::Observer;

impl<P: Subject> Observer<P> {
    /// Finishes the metrics, the timeline and the raw tables, as if the run were over. Open measurements are censored.
    pub(in crate::execution) fn freeze_metrics(&mut self, view: &dyn View<P>) {
        self.workload.end_figures(view.now());
        self.close_requests(view.now(), Some(view));
        // The probe itself continues for its checks, and the copy takes its raw tables.
        let mut probe = self.probe.clone();
        probe.raw.0 = self.probe.raw.0.take();
        let mut frozen_findings = self.findings.clone();
        probe.observe(Observation::End, view, &mut frozen_findings);
        self.figures = Some(Box::new(frozen_findings));
        if let Some(mut raw) = self.raw.0.take() {
            raw.observe(&Observation::End, view);
            raw.record_end(view.now());
        }
    }

    /// Restores the findings of the planned end, but keeps all violations and their evidence. Does nothing without an overtime.
    pub(super) fn discard_overtime_metrics(&mut self) {
        let Some(frozen_findings) = self.figures.take() else { return };
        let Findings { violations, violated, evidence, .. } = std::mem::take(&mut self.findings);
        self.findings = Findings { violations, violated, evidence, ..*frozen_findings };
    }
}

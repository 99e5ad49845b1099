//! Emits the [`RunEvent`]s of a run, on both engines.

use seedbed_contract::{NodeId, RunEvent, Subject, Time, View};
use seedbed_sim::Loss;
use seedbed_sim::fault::Action;

use super::Observer;

impl<P: Subject> Observer<P> {
    /// Emits [`RunEvent::Began`] once. No view exists when the observer is made, so each hook that can be the first calls this.
    #[inline]
    pub(crate) fn ensure_begun(&mut self, view: &dyn View<P>) {
        if !self.has_begun {
            self.has_begun = true;
            self.emit_event(RunEvent::Began { measured_from: self.measured_from }, view);
            if self.is_simulated {
                self.emit_event(RunEvent::Simulated, view);
            }
            self.request_metric_parts(view);
        }
    }

    #[cold]
    fn request_metric_parts(&mut self, view: &dyn View<P>) {
        let parts = std::mem::take(&mut self.parts);
        if !parts.is_empty() {
            self.emit_event(RunEvent::PartsAsked { parts: &parts }, view);
        }
    }

    /// Passes an event to the probes. It is not inlined, so that one compiled copy of their handler serves all events but steps.
    #[inline(never)]
    pub(super) fn emit_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>) {
        self.probe.on_event(event, view, &mut self.findings);
    }

    /// The engine has carried out a fault action.
    pub fn on_fault(&mut self, action: &Action, view: &dyn View<P>) {
        self.ensure_begun(view);
        self.probe.changes.invalidate_all();
        if let Action::Pause { node } | Action::Resume { node } = *action {
            self.update_pause_state(node, view);
        }
        if let Action::Crash { node, loss: Loss::Everything } | Action::DiskRestore { node } = *action {
            self.emit_event(RunEvent::DiskReplaced { node }, view);
        }
        if let Some(raw) = &mut self.raw.0 {
            raw.on_fault(action, view.now());
        }
    }

    /// Reports that a node was paused or resumed, if its state has changed. A fault action may find its node down, or paused already.
    #[cold]
    pub(super) fn update_pause_state(&mut self, node: NodeId, view: &dyn View<P>) {
        let is_paused = view.is_frozen(node);
        let has_changed = if is_paused { self.paused.insert(node) } else { self.paused.remove(&node) };
        if !has_changed {
            return;
        }
        if let Some(raw) = &mut self.raw.0 {
            raw.set_paused(node, is_paused, view.now(), view.node_cpu(node));
        }
        self.emit_event(if is_paused { RunEvent::Paused { node } } else { RunEvent::Resumed { node } }, view);
    }

    /// Moves ended requests from the workload to the logs and the probe. An aborted run has no view, so its probe is skipped.
    /// An engine calls this after anything that may have ended one.
    pub fn drain_ended_requests(&mut self, view: Option<&dyn View<P>>) {
        while let Some(ended) = self.workload.pop_ended(self.clients.as_mut()) {
            self.request_log.record(&ended);
            if let Some(raw) = &mut self.raw.0 {
                raw.write_request(&ended);
            }
            if let (Some(exchange), Some(view)) = (self.workload.take_exchange(ended.request.id), view) {
                self.ensure_begun(view);
                let reply = exchange.reply.as_ref();
                self.emit_event(
                    RunEvent::RequestEnded { request: &ended.request, command: &exchange.command, reply },
                    view,
                );
            }
        }
    }

    /// Closes and reports the requests that are still open at the end of the run. Later calls do nothing.
    pub(super) fn close_requests(&mut self, end: Time, view: Option<&dyn View<P>>) {
        if !std::mem::replace(&mut self.has_ended, true) {
            self.workload.close_requests(self.clients.as_mut(), end);
            self.drain_ended_requests(view);
        }
    }
}

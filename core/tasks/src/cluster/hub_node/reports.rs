//! What the leading hub makes of the messages of workers: registrations, heartbeats and results.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Blob, Duration, NodeId};

use super::outputs::Outbox;
use super::{HubNode, node};
use crate::call::{Call, Service};
use crate::cluster::Cx;
use crate::cluster::machine::{Change, first_copy_at};
use crate::cluster::messages::{JobOutcome, Message, Notice};
use crate::cluster::shipping::assignment;
use crate::cluster::upgrade::SPARES_LATER_COPIES;
use crate::hub::{self, Capacity, CopyId, EarlierLives, Event, Hub};
use crate::program::Failure;
use crate::trust::{Comparator, Identity, TaskAnswer, Validation};

impl HubNode {
    pub(super) fn hear(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        let is_own = |worker: Identity| {
            node(worker) == from && (worker.0 == u64::from(from.0) || self.config.parameters.anonymous)
        };
        let is_hub = self.config.may_be_hub(from);
        match message {
            Message::Want { module } => self.want(from, module, cx),
            Message::Module { module } if is_hub => self.fetched(from, module, blob, cx),
            Message::Keep { module } if is_hub => self.store_for(from, module, blob, cx),
            Message::Kept { module } if is_hub => self.is_stored(module, from, cx),
            // Workers repeat everything that got no answer.
            _ if !self.hears_workers(cx) => {}
            // With such a tag, a deployed worker could keep its leases for ever.
            Message::Join { worker, capacity, .. }
                if capacity.is_networked() && !self.config.is_networked(self.me) =>
            {
                cx.send_now(from, Message::Refused { worker, is_barred: false });
            }
            Message::Join { worker, begun, capacity, earlier } if is_own(worker) => {
                self.join(worker, begun, capacity, earlier, cx)
            }
            Message::Leave { worker } if is_own(worker) => {
                self.change(vec![Event::WorkerLeft { worker }], cx);
            }
            Message::Heartbeat { worker, running } if is_own(worker) => self.beat(worker, running, cx),
            Message::Results { worker, results } if is_own(worker) => self.results(worker, results, cx),
            Message::WhoLeads { question } => {
                cx.send_now(from, Message::Leads { term: self.log.term(), question: Some(question) });
            }
            Message::AskPermit { worker, question, unconfirmed, permitted } if is_own(worker) => {
                self.give_permits(worker, question, unconfirmed, permitted, cx);
            }
            _ => {}
        }
    }

    fn join(
        &mut self,
        worker: Identity,
        begun: u64,
        capacity: Capacity,
        earlier: EarlierLives,
        cx: &mut Cx<'_>,
    ) {
        let registered = self.log.machine().begun(worker);
        let is_registered = registered == Some(begun);
        let offers_programs = self.hub().rules().tracks_orphaned_runs() && capacity.offers_programs();
        let has_other_life = registered.is_some() || self.restarts.has_admitted_other(worker, begun);
        // The entries before this request may yet give a program to that life.
        let may_get_programs = offers_programs && has_other_life && self.log.has_unapplied_entries();
        let ends_programs = !is_registered
            && self.hub().lost_incarnation(worker) != Some(begun)
            && (may_get_programs || self.hub().has_native_runs(worker));
        if ends_programs && !self.restarts.confirm(worker, begun, cx.now, self.config.parameters.heartbeat) {
            return;
        }
        self.restarts.forget(worker);
        if is_registered {
            cx.send_now(node(worker), Message::Welcome { begun });
        } else {
            if offers_programs {
                self.restarts.admit(worker, begun);
            }
            self.write(Change::Join { worker, begun, capacity, earlier }, cx);
        }
    }

    fn beat(&mut self, worker: Identity, running: Vec<CopyId>, cx: &mut Cx<'_>) {
        self.restarts.forget(worker);
        if let Some(last) = running.iter().filter(|copy| self.may_be_of_successor(**copy, cx)).max() {
            // It may also be left from a lost log. Only a true leader can commit this, and then revokes it at the next heartbeat.
            self.change(vec![Event::Resumed { next_copy: CopyId(last.0 + 1) }], cx);
        }
        let hub = self.log.machine().hub();
        let is_up_to_date = hub.has_exactly_these_leases(worker, &running);
        if !is_up_to_date && !hub.has_worker(worker) {
            // No revocation has reached it since it was given up. In earlier versions, it registers again only when it is idle.
            let copies: Vec<CopyId> = running
                .into_iter()
                .filter(|copy| hub.is_copy_useless(*copy) && !self.may_be_of_successor(*copy, cx))
                .collect();
            if !copies.is_empty() {
                cx.send_now(node(worker), Message::Revoke { copies });
            }
            return cx.send_now(node(worker), Message::Unknown { worker });
        }
        self.watch.hear(worker, cx.now, true, hub.rules());
        if self.greeted.insert(node(worker)) {
            self.announce_lead(node(worker), cx);
        }
        // Most heartbeats tell nothing new.
        if !is_up_to_date || !self.assignments_in_flight.is_empty() {
            self.repair_copies(worker, running.into_iter().collect(), cx);
        }
    }

    /// Whether a copy may come from a later leader, because this hub has not reached its number. For a moment, a replaced leader does
    /// not know that it is.
    fn may_be_of_successor(&self, copy: CopyId, cx: &Cx<'_>) -> bool {
        // A worker must not be able to push the numbers to their end.
        const CLOCK_ERROR_MAX: Duration = Duration::from_secs(86_400);
        cx.program_version >= SPARES_LATER_COPIES
            && self.config.is_replicated()
            && !self.hub().is_copy_id_used(copy)
            && copy < first_copy_at(cx.wall + CLOCK_ERROR_MAX)
    }

    /// Makes up for the lost messages about the copies of a worker, which has told those that it has.
    fn repair_copies(&mut self, worker: Identity, has: OrderedSet<CopyId>, cx: &mut Cx<'_>) {
        let hub = self.log.machine().hub();
        let mut outbox = Outbox::default();
        let mut events = Vec::new();
        for copy in hub.assignments(worker).filter(|copy| !has.contains(copy)) {
            if hub.is_superseded(copy) {
                events.push(Event::Result { worker, copy, outcome: hub::CopyOutcome::Stopped });
            } else if let Some(assignment) = assignment(hub, copy, self.me, &mut outbox.orders) {
                outbox.assign.entry(worker).or_default().push(assignment);
            }
        }
        self.assignments_in_flight.confirm(
            node(worker),
            |copy| has.contains(&copy) || !hub.is_wanted(copy),
            cx.now,
        );
        let copies = hub.dropped(worker, &has);
        // A lost copy that has not returned with its worker would use cores that the hub takes for free.
        let is_wanted = if hub.rules().tracks_incidents() { Hub::is_current } else { Hub::is_wanted };
        let unwanted = has.into_iter().filter(|copy| !is_wanted(hub, *copy) && !hub.must_run_to_end(*copy));
        let unwanted: Vec<CopyId> = unwanted.filter(|copy| !self.may_be_of_successor(*copy, cx)).collect();
        // Each order of data comes with an assignment.
        if !unwanted.is_empty() || !outbox.assign.is_empty() {
            outbox.revoke.insert(node(worker), unwanted);
            self.send(outbox, cx);
        }
        if !copies.is_empty() {
            events.push(Event::Dropped { worker, copies });
        }
        if !events.is_empty() {
            self.change(events, cx);
        }
    }

    fn results(&mut self, worker: Identity, results: Vec<(CopyId, JobOutcome)>, cx: &mut Cx<'_>) {
        self.watch.hear(worker, cx.now, false, self.log.machine().hub().rules());
        let has_ended = |copy| results.iter().any(|(ended, _)| *ended == copy);
        self.assignments_in_flight.confirm(node(worker), has_ended, cx.now);
        let events = results.into_iter().map(|(copy, mut outcome)| {
            let is_answer = matches!(outcome, JobOutcome::Answered(_));
            cx.notify(Notice::Returned { copy, worker, is_answer });
            if let JobOutcome::Failed(error) = &mut outcome {
                error.truncate(error.floor_char_boundary(hub::REASON_BYTES_MAX));
                // Events reach users who may not see the task.
                let error = Failure::of(error).map_or(error.as_str(), |failure| failure.summary).to_owned();
                cx.notify(Notice::Failed { copy, worker, error });
            }
            let call = self.hub().work(copy).map(|work| &**work.call);
            Event::Result { worker, copy, outcome: self.read(copy, call, outcome) }
        });
        let events = events.collect();
        self.change(events, cx);
    }

    /// Converts the result of a computation for the hub. It has no call if the hub has forgotten the copy.
    pub(super) fn read(&self, copy: CopyId, call: Option<&Call>, outcome: JobOutcome) -> hub::CopyOutcome {
        match outcome {
            JobOutcome::Answered(bytes) if call.is_some_and(|call| self.is_verbatim(copy, call, &bytes)) => {
                hub::CopyOutcome::Answered(TaskAnswer::Bytes(bytes))
            }
            JobOutcome::Answered(bytes) => {
                hub::CopyOutcome::Answered(Comparator::of(&self.config.parameters.trust).read(&bytes))
            }
            JobOutcome::Failed(error) => hub::CopyOutcome::FailedWith(error),
            JobOutcome::Stopped => hub::CopyOutcome::Stopped,
        }
    }

    /// Whether an answer counts as it is, whatever the comparator would make of it.
    fn is_verbatim(&self, copy: CopyId, call: &Call, answer: &[u8]) -> bool {
        // The built-in services never answer with nothing, and always in a form that their user can foresee. An empty answer to
        // them is that of a lazy saboteur.
        let is_built_in = matches!(call, Call::Service(call) if call.service != Service::Wasm);
        if is_built_in || answer.len() > crate::trust::ANSWER_BYTES_MAX {
            return false;
        }
        // A spot-check and its reference run must be read alike, so their task has no say.
        let Some((task, false)) = self.hub().task_of(copy) else { return answer.is_empty() };
        let task = self.hub().task(task);
        match task.and_then(|task| task.spec.validation).unwrap_or(self.hub().rules().validation()) {
            Validation::None => true,
            // DistriCloud counts an empty answer as a missing one.
            Validation::Districloud => false,
            _ => answer.is_empty(),
        }
    }
}

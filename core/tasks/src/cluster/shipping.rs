//! How the data of tasks travel in a simulation, as far as that is not up to their [worker](super::worker).
//!
//! The leading hub orders each transfer from a node that has the data. It repeats the order as long as the worker reports that it
//! lacks them. The simulator ignores a transfer that is under way or done, so a source keeps no state. A node keeps its data across
//! a restart.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, Input, NodeId};

use super::hub_node::{HubNode, node};
use super::messages::{AssignedCopy, Command, Message};
use super::parameters::USUAL_RATE;
use super::signal::{Cargo, Progress, Shipment, Signal, Terms};
use super::{Cluster, Config, Cx};
use crate::hub::state::data::{DataId, OWN_RATE, Piece, Shortage, Source};
use crate::hub::state::jobs::Homes;
use crate::hub::{Capacity, CopyId, Event, Hub, TaskId};
use crate::trust::Identity;

/// The transfers that follow from one input of a hub.
#[derive(Default)]
pub(super) struct Orders(OrderedMap<Source, Vec<Shipment>>);

impl Orders {
    /// Orders what a worker lacks, and returns what it really needs. Some pieces may be under way: `bytes_left_max` allows for that.
    fn supply(
        &mut self,
        hub: &Hub,
        who: Identity,
        shortage: Shortage,
        bytes_left_max: u64,
        me: NodeId,
    ) -> Shortage {
        let Some(capacity) = hub.capacity(who) else { return shortage };
        let mut found = Vec::new();
        let shortage = hub.find_sources(who, shortage, |source, piece| found.push((source, piece)));
        let total = shortage.pieces.iter().fold(0_u64, |sum, piece| sum.saturating_add(piece.bytes));
        for (source, piece) in found {
            let mut cargo = cargo(piece, capacity);
            if source == Source::Hub && node(who) == me {
                // No link limits it, so it must not be slower than a fast one.
                cargo.rate = cargo.rate.max(capacity.rate);
            }
            // Where no link decides, the pieces of one copy share the rate, and so end together.
            let together = total.min(bytes_left_max).max(piece.bytes);
            cargo.rate.0 =
                (u128::from(cargo.rate.0) * u128::from(piece.bytes)).div_ceil(together.into()) as u64;
            self.0.entry(source).or_default().push(Shipment { to: node(who), cargo });
        }
        shortage
    }

    /// Sends the data of a validated task to the workers for which its dependents are planned.
    pub(super) fn pass_on(&mut self, hub: &Hub, task: TaskId, me: NodeId) {
        for (who, piece) in hub.planned_data_of(task) {
            if hub.capacity(who).is_some_and(Capacity::is_networked) {
                self.supply(
                    hub,
                    who,
                    Shortage { pieces: vec![piece], ..Shortage::default() },
                    piece.bytes,
                    me,
                );
            }
        }
    }

    /// Each heartbeat comes here, and nearly none has orders.
    #[inline]
    pub(super) fn send(self, cx: &mut Cx<'_>) {
        if !self.0.is_empty() {
            self.send_each(cx);
        }
    }

    #[inline(never)]
    fn send_each(self, cx: &mut Cx<'_>) {
        for (source, shipments) in self.0 {
            match source {
                Source::Node(holder) if holder != cx.me => {
                    cx.send_now(holder, Signal::Ship(shipments).into_message())
                }
                _ => shipments.into_iter().for_each(|shipment| shipment.send(cx)),
            }
        }
    }
}

/// A piece on its way to or from a worker.
fn cargo(piece: Piece, worker: &Capacity) -> Cargo {
    let is_reserved = worker.tags.iter().any(|tag| tag == OWN_RATE);
    Cargo { piece, rate: if is_reserved { worker.rate } else { USUAL_RATE }, is_reserved }
}

impl Shipment {
    pub(super) fn send(self, cx: &mut Cx<'_>) {
        cx.send_now(self.to, Signal::Data(self.cargo).into_message());
    }
}

/// A copy as its worker gets it. Later entries may have taken it back already.
pub(super) fn assignment(hub: &Hub, copy: CopyId, me: NodeId, orders: &mut Orders) -> Option<AssignedCopy> {
    let work = hub.work(copy).filter(|_| hub.is_current(copy))?;
    let mut terms = Terms { is_ahead: hub.is_ahead(copy), ..Terms::default() };
    let who = hub.worker_of(copy)?;
    if let Some(capacity) = hub.capacity(who).filter(|capacity| capacity.is_networked()) {
        if let (task, false) = hub.task_of(copy)? {
            terms.is_offloaded = hub.origin_of(task).is_some();
            terms.output = hub.destination_of(task).zip(hub.task(task)).map(|(to, it)| {
                let bytes = if to == node(who) { 0 } else { it.spec.output.0 };
                Shipment { to, cargo: cargo(Piece { id: DataId::Output { task, copy }, bytes }, capacity) }
            });
        }
        let needed = hub.find_sources(who, hub.data_of(copy), |_, _| {});
        // Only the worker knows whether it has got lost data in time. It also knows best when those of its line are due.
        let has_lost_data = !needed.repeats.is_empty();
        terms.must_ask = has_lost_data || terms.is_ahead && !terms.is_offloaded;
        terms.shortage = match (has_lost_data, terms.must_ask) {
            (true, _) => hub.data_of(copy),
            (false, true) => needed,
            (false, false) => orders.supply(hub, who, needed, work.data.0, me),
        };
    }
    let (cores, ram) = (work.needs.cores, work.needs.ram);
    Some(AssignedCopy { copy, call: terms.wrap(work.call), work: work.time, data: work.data, cores, ram })
}

/// Makes this node the origin of a command that offloads tasks, unless it has one. Returns whether it does offload.
pub(super) fn claim_origin(command: &mut Command, me: NodeId, is_from_hub: bool) -> bool {
    let Command::SubmitProfiled { tasks, profiles, .. } = command else { return false };
    let Some(homes @ Homes { origin: Some(origin), .. }) = Homes::among(profiles, tasks.len()) else {
        return false;
    };
    if origin == Homes::RECEIVER {
        Homes { origin: Some(me), is_from_hub, ..homes }.append_to(profiles, tasks.len());
    }
    true
}

impl Cluster {
    fn config(&self) -> &Config {
        match self {
            Self::Hub(hub_node) => &hub_node.config,
            Self::Worker(worker) => &worker.config,
            Self::Byzantine(byzantine) => &byzantine.worker().config,
        }
    }

    pub(super) fn on_signal(&mut self, from: NodeId, signal: Signal, blob: Option<&Blob>, cx: &mut Cx<'_>) {
        // A deployed worker must not be able to submit tasks, or to make others send anything.
        if !self.config().is_networked(cx.me)
            && !matches!(signal, Signal::Progress(_) | Signal::Shutdown { .. })
        {
            return;
        }
        match (signal, &mut *self) {
            (Signal::Ship(shipments), _) => shipments.into_iter().for_each(|shipment| shipment.send(cx)),
            (
                Signal::Data(Cargo { piece: Piece { id: id @ DataId::Output { task, copy }, .. }, .. }),
                origin,
            ) => {
                match origin {
                    Self::Hub(hub_node) => hub_node.outputs.insert(id),
                    _ => origin.worker_mut().into_iter().for_each(|worker| worker.note_arrival(id)),
                }
                cx.send_now(from, Signal::Returned { task, copy }.into_message());
            }
            (Signal::AskReceipt { task, copy }, origin) => {
                if !origin.lacks_data(DataId::Output { task, copy }) {
                    cx.send_now(from, Signal::Returned { task, copy }.into_message());
                }
            }
            (Signal::Shutdown { worker, begun }, Self::Hub(hub_node)) => {
                hub_node.on_shutdown(from, worker, begun, cx)
            }
            (Signal::Progress(progress), Self::Hub(hub_node)) => hub_node.on_progress(from, progress, cx),
            (Signal::Forward { id, command }, Self::Hub(hub_node)) => {
                hub_node.on_forward(from, id, *command, cx)
            }
            (Signal::ForwardReply { id, reply }, _) => cx.reply_now(id, reply),
            (signal, _) => {
                if let Some(worker) = self.worker_mut() {
                    worker.on_signal(signal, blob.is_some(), cx);
                }
            }
        }
    }

    /// See `Protocol::wants_stream`.
    pub(super) fn lacks(&self, message: &Message) -> bool {
        match Signal::of(message) {
            Some(Signal::Data(Cargo { piece, .. })) => self.lacks_data(piece.id),
            // While the output is under way, the question must take none of its bandwidth.
            Some(Signal::AskReceipt { task, copy }) => !self.lacks_data(DataId::Output { task, copy }),
            _ => true,
        }
    }

    fn lacks_data(&self, id: DataId) -> bool {
        match (self, id) {
            (Self::Hub(hub_node), DataId::Output { .. }) => !hub_node.outputs.contains(id),
            _ => self.worker().is_some_and(|worker| worker.wants_data(id)),
        }
    }
}

impl HubNode {
    fn on_progress(&mut self, from: NodeId, progress: Progress, cx: &mut Cx<'_>) {
        let Progress { worker, mut delayed, mut computed, shortages } = progress;
        if node(worker) != from || !self.hears_workers(cx) || !self.hub().rules().sends_ahead() {
            return;
        }
        let hub = self.hub();
        let is_own = |copy: &CopyId| hub.worker_of(*copy) == Some(worker) && hub.is_current(*copy);
        let mut orders = Orders::default();
        let is_networked = self.config.is_networked(cx.me);
        for (copy, reported) in shortages.into_iter().filter(|(copy, _)| is_networked && is_own(copy)) {
            let (pieces, repeats) = (reported.pieces.len(), reported.repeats.len());
            let estimate = hub.work(copy).map_or(0, |work| work.data.0);
            let shortage = orders.supply(hub, worker, reported, estimate, cx.me);
            if shortage.pieces.len() != pieces || shortage.repeats.len() != repeats {
                cx.send_now(from, Signal::Resupply { copy, shortage }.into_message());
            }
        }
        orders.send(cx);
        delayed.retain(|copy| hub.is_leased(*copy, worker));
        computed.retain(|copy| is_networked && is_own(copy));
        let mut events = Vec::new();
        events.extend((!computed.is_empty()).then(|| Event::computed(computed)));
        events.extend((!delayed.is_empty()).then(|| Event::delayed(delayed)));
        if !events.is_empty() {
            self.change(events, cx);
        }
    }

    fn on_forward(&mut self, from: NodeId, id: CommandId, command: Command, cx: &mut Cx<'_>) {
        let own_id = self.clients.forwarded.add(from, id);
        self.step(Input::Command { id: own_id, command }, cx);
    }
}

/// The commands that workers have forwarded. A real node numbers its commands by itself, so each gets a new number here.
#[derive(Clone, Debug, Default)]
pub(super) struct Forwarded {
    count: u64,
    senders: OrderedMap<CommandId, (NodeId, CommandId)>,
}

impl Forwarded {
    /// Far above the numbers of a node's own commands.
    const FIRST_ID: u64 = 1 << 62;

    fn add(&mut self, from: NodeId, id: CommandId) -> CommandId {
        self.count += 1;
        let own_id = CommandId(Self::FIRST_ID + self.count);
        self.senders.insert(own_id, (from, id));
        own_id
    }

    /// The worker that has forwarded a command, and its own number for it.
    pub(super) fn take(&mut self, id: CommandId) -> Option<(NodeId, CommandId)> {
        self.senders.remove(&id)
    }
}

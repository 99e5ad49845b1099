//! How the data of tasks travel in a simulation, as far as that is not up to their [worker](super::worker).
//!
//! The leading hub orders each transfer from a node that has the data. It repeats the order as long as the worker reports that it
//! lacks them. If several nodes have them, the worker repeats it instead, to one that it can reach. The simulator ignores a transfer
//! that is under way or done, so a source keeps no state. A node keeps its data across a restart, unless its disk is erased.
//!
//! ```text
//! hub: Ship --> a node with data: Data --> worker            worker: Progress --> hub: Resupply
//! worker: Data (an output) --> origin: Returned              origin: Forward --> hub: Awaited, ForwardReply
//! hub: Holders --> worker: Ship, Ping --> a holder: Pong     worker: Report --> hub
//! ```

pub(super) mod cargo;
pub(super) mod origin;

use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, Input, NodeId};

use super::hub_node::{HubNode, node};
use super::machine::ReplicatedHub;
use super::messages::{AssignedCopy, Command, Message, Record, Reply};
use super::parameters::USUAL_RATE;
use super::{Cluster, Config, Cx};
use crate::hub::data::reports::DataReport;
use crate::hub::data::sources::{DataId, DataSource, MissingData, Piece, ResolvedSources};
use crate::hub::encoding::tags::WorkerProperty;
use crate::hub::{Capacity, CopyId, Event, Hub, TaskId};
use crate::trust::Identity;
use cargo::{Cargo, Progress, Shipment, Terms, UploadTerms};
use origin::{Origin, Submission};

/// The transfers that follow from one input of a hub.
#[derive(Default)]
pub(super) struct Orders {
    shipments: OrderedMap<DataSource, Vec<Shipment>>,
    /// For each worker, the data that several nodes have or may get, with their holders.
    choices: OrderedMap<NodeId, Vec<(Cargo, Vec<NodeId>)>>,
}

/// Why a worker gets data.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Occasion {
    /// It has a copy that needs them.
    Copy,
    /// A task is planned for it, of which it knows nothing yet.
    Plan,
}

impl Orders {
    /// Orders what a worker lacks for a task. Some pieces may be under way: `bytes_left_max` allows for that.
    fn supply(
        &mut self,
        hub: &Hub,
        (who, task): (Identity, TaskId),
        found: &[(DataSource, Piece)],
        (occasion, bytes_left_max): (Occasion, u64),
        me: NodeId,
    ) {
        let Some(capacity) = hub.capacity(who) else { return };
        let total = found.iter().fold(0_u64, |sum, (_, piece)| sum.saturating_add(piece.bytes));
        for &(source, piece) in found {
            let mut cargo = cargo(piece, capacity);
            if source == DataSource::Hub && node(who) == me {
                // No link limits it, so it must not be slower than a fast one.
                cargo.rate = cargo.rate.max(capacity.rate);
            }
            // Where no link decides, the pieces of one copy share the rate, and so end together.
            let together = total.min(bytes_left_max).max(piece.bytes);
            cargo.rate.0 =
                (u128::from(cargo.rate.0) * u128::from(piece.bytes)).div_ceil(together.into()) as u64;
            if let DataSource::Node(first) = source
                && occasion != Occasion::Plan
                && let Some(others) = hub.other_holders(task, piece, first)
            {
                let has_choice = !others.is_empty();
                let holders = [first].into_iter().chain(others).collect();
                self.choices.entry(node(who)).or_default().push((cargo, holders));
                // Only the worker knows whom it has asked already.
                if has_choice {
                    continue;
                }
            }
            self.shipments.entry(source).or_default().push(Shipment { to: node(who), cargo });
        }
    }

    /// Sends the data of a validated task to the workers for which its dependents are planned.
    pub(super) fn pass_on(&mut self, hub: &Hub, task: TaskId, me: NodeId) {
        for (dependent, who, piece) in hub.planned_data_of(task) {
            if hub.capacity(who).is_some_and(Capacity::is_networked) {
                let sourced = hub.find_sources(
                    who,
                    dependent,
                    MissingData { pieces: vec![piece], ..MissingData::default() },
                );
                self.supply(hub, (who, dependent), &sourced.found, (Occasion::Plan, piece.bytes), me);
            }
        }
    }

    /// Each heartbeat comes here, and nearly none has orders.
    #[inline]
    pub(super) fn send(self, machine: &ReplicatedHub, cx: &mut Cx<'_>) {
        if !self.shipments.is_empty() || !self.choices.is_empty() {
            self.send_each(machine, cx);
        }
    }

    #[inline(never)]
    fn send_each(self, machine: &ReplicatedHub, cx: &mut Cx<'_>) {
        for (worker, choices) in self.choices {
            let holders = choices.iter().flat_map(|(_, holders)| holders);
            let lives = holders.map(|holder| (*holder, machine.life((*holder).into()))).collect();
            cx.send_now(worker, Message::Holders { choices, lives });
        }
        for (source, shipments) in self.shipments {
            match source {
                DataSource::Node(holder) if holder != cx.me => cx.send_now(holder, Message::Ship(shipments)),
                _ => shipments.into_iter().for_each(|shipment| shipment.send(cx)),
            }
        }
    }
}

/// A piece on its way to or from a worker.
fn cargo(piece: Piece, worker: &Capacity) -> Cargo {
    let is_reserved = WorkerProperty::OwnRate.is_in(&worker.tags);
    Cargo { piece, rate: if is_reserved { worker.rate } else { USUAL_RATE }, is_reserved }
}

impl Shipment {
    pub(super) fn send(self, cx: &mut Cx<'_>) {
        cx.send_now(self.to, Message::Data(self.cargo));
    }
}

/// A copy as its worker gets it. Later entries may have taken it back already.
pub(super) fn assignment(hub: &Hub, copy: CopyId, me: NodeId, orders: &mut Orders) -> Option<AssignedCopy> {
    let work = hub.work(copy).filter(|_| hub.is_current(copy))?;
    let mut terms = Terms { is_ahead: hub.is_sent_ahead(copy), ..Terms::default() };
    let who = hub.worker_of(copy)?;
    if let Some(capacity) = hub.capacity(who).filter(|capacity| capacity.is_networked()) {
        let (task, is_spot_check) = hub.task_of(copy)?;
        if !is_spot_check {
            terms.is_offloaded = hub.origin_of(task).is_some();
            if terms.is_offloaded {
                terms.upload =
                    UploadTerms { key: hub.worker_queue_key(task), is_reported: hub.awaits_upload(copy) };
            }
            terms.output = hub.destination_of(task).zip(hub.task(task)).map(|(to, it)| {
                let bytes = if to == node(who) { 0 } else { it.spec.output.0 };
                Shipment { to, cargo: cargo(Piece { id: DataId::Output { task, copy }, bytes }, capacity) }
            });
        }
        let needed = hub.find_sources(who, task, hub.data_needed_by(copy));
        // Only the worker knows whether it has got lost data in time. It also knows best when those of its line are due.
        terms.must_ask = needed.has_lost_data() || terms.is_ahead && !terms.is_offloaded;
        terms.shortage = if !needed.shortage.repeats.is_empty() {
            hub.data_needed_by(copy)
        } else if terms.must_ask {
            needed.shortage
        } else {
            // The pieces go in the order of the spec, as in the logs of release 0.2.4.
            let (mut shortage, mut found) = (needed.shortage, needed.found);
            shortage.pieces.reverse();
            found.reverse();
            orders.supply(hub, (who, task), &found, (Occasion::Copy, work.data.0), me);
            shortage
        };
    }
    let (cores, ram) = (work.needs.cores, work.needs.ram);
    let terms = (terms != Terms::default()).then(|| Box::new(terms));
    Some(AssignedCopy {
        copy,
        call: Arc::clone(work.call),
        work: work.time,
        data: work.data,
        cores,
        ram,
        terms,
    })
}

/// Makes this node the origin of a command that offloads tasks, unless it has one. Returns whether it does offload.
pub(super) fn claim_origin(command: &mut Command, me: NodeId, is_from_hub: bool) -> bool {
    let Command::SubmitProfiled { inputs: Some(inputs), .. } = command else { return false };
    let holders = &mut inputs.holders;
    if std::mem::take(&mut inputs.awaits_origin) {
        (holders.origin, holders.is_from_hub) = (Some(me), is_from_hub);
    }
    holders.origin.is_some()
}

impl Cluster {
    /// Takes the number of replaced disks out of the log with which the node starts.
    pub(super) fn take_replaced_disks(&mut self, log: &mut Vec<Record>) {
        let mut count = 0;
        log.retain(|record| {
            let Record::ReplacedDisks(replaced) = record else { return true };
            count = *replaced;
            false
        });
        match self {
            Self::Hub(hub_node) => hub_node.replaced_disks = count,
            _ => self.worker_mut().into_iter().for_each(|worker| worker.replaced_disks = count),
        }
    }

    fn config(&self) -> &Config {
        match self {
            Self::Hub(hub_node) => &hub_node.config,
            Self::Worker(worker) => &worker.config,
            Self::Byzantine(byzantine) => &byzantine.worker().config,
        }
    }

    pub(super) fn on_signal(&mut self, from: NodeId, signal: Message, blob: Option<&Blob>, cx: &mut Cx<'_>) {
        // A deployed worker must not be able to submit tasks, or to make others send anything.
        if !self.config().is_networked(cx.me)
            && !matches!(signal, Message::Progress(_) | Message::Shutdown { .. })
        {
            return;
        }
        match (signal, &mut *self) {
            (Message::Ship(shipments), _) => shipments.into_iter().for_each(|shipment| shipment.send(cx)),
            (Message::Ping, _) => cx.send_now(from, Message::Pong),
            (Message::Data(Cargo { piece: Piece { id: id @ DataId::Output { task, copy }, .. }, .. }), _) => {
                let completed = self.origin_mut().receive(id, task);
                cx.send_now(from, Message::Returned { task, copy });
                completed.into_iter().for_each(|submission| self.answer_client(&submission, cx));
            }
            (Message::Awaited { id, first, count, tasks }, _) => {
                let submission =
                    Submission { command: id, first, count, missing: tasks.into_iter().collect() };
                if let Some(completed) = self.origin_mut().expect(submission) {
                    self.answer_client(&completed, cx);
                }
            }
            (Message::Report { worker, begun, mut reports }, Self::Hub(hub_node)) => {
                // A late report of an earlier life may speak of a disk that has been erased since.
                if hub_node.hears_workers(cx) && hub_node.log.machine().life(worker) == Some(begun) {
                    let hub = hub_node.hub();
                    reports.retain(
                        |it| !matches!(it, DataReport::Uploaded(copy, _) if !hub.awaits_upload(*copy)),
                    );
                    if !reports.is_empty() {
                        hub_node.change(
                            reports.into_iter().map(|report| Event::Data { worker, report }).collect(),
                            cx,
                        );
                    }
                }
            }
            (Message::AskReceipt { task, copy }, origin) => {
                if !origin.lacks_data(DataId::Output { task, copy }) {
                    cx.send_now(from, Message::Returned { task, copy });
                }
            }
            (Message::Shutdown { worker, begun }, Self::Hub(hub_node)) => {
                hub_node.on_shutdown(from, worker, begun, cx)
            }
            (Message::Progress(progress), Self::Hub(hub_node)) => hub_node.on_progress(from, progress, cx),
            (Message::Forward { id, command }, Self::Hub(hub_node)) => {
                hub_node.on_forward(from, id, *command, cx)
            }
            (Message::ForwardReply { id, reply }, _) => self.origin_mut().reply_once(id, reply, cx),
            (signal, _) => {
                if let Some(worker) = self.worker_mut() {
                    worker.on_signal(from, signal, blob.is_some(), cx);
                }
            }
        }
    }

    fn origin_mut(&mut self) -> &mut Origin {
        match self {
            Self::Hub(hub_node) => &mut hub_node.origin,
            Self::Worker(worker) => &mut worker.origin,
            Self::Byzantine(byzantine) => &mut byzantine.worker.origin,
        }
    }

    /// Answers the client of a submission whose outputs have all returned.
    fn answer_client(&mut self, &Submission { command, first, count, .. }: &Submission, cx: &mut Cx<'_>) {
        let is_waiting = match self {
            Self::Hub(hub_node) if hub_node.is_hub() => hub_node.clients.stop_waiting(first),
            _ => true,
        };
        if is_waiting {
            self.origin_mut().reply_once(command, Reply::Submitted { first, count }, cx);
        }
    }

    /// See `Protocol::wants_stream`.
    pub(super) fn lacks(&self, message: &Message) -> bool {
        match *message {
            Message::Data(Cargo { piece, .. }) => self.lacks_data(piece.id),
            // While the output is under way, the question must take none of its bandwidth.
            Message::AskReceipt { task, copy } => !self.lacks_data(DataId::Output { task, copy }),
            _ => true,
        }
    }

    fn lacks_data(&self, id: DataId) -> bool {
        match (self, id) {
            (Self::Hub(hub_node), DataId::Output { .. }) => !hub_node.origin.has_output(id),
            (_, DataId::Output { .. }) => self.worker().is_some_and(|worker| !worker.origin.has_output(id)),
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
        let mut events = Vec::new();
        let is_networked = self.config.is_networked(cx.me);
        for (copy, reported) in shortages.into_iter().filter(|(copy, _)| is_networked && is_own(copy)) {
            let (pieces, repeats) = (reported.pieces.len(), reported.repeats.len());
            let estimate = hub.work(copy).map_or(0, |work| work.data.0);
            let Some((task, _)) = hub.task_of(copy) else { continue };
            let ResolvedSources { shortage, found } = hub.find_sources(worker, task, reported);
            if found.len() < shortage.pieces.len() {
                events.push(Event::Data { worker, report: DataReport::Starved(copy) });
                continue;
            }
            orders.supply(hub, (worker, task), &found, (Occasion::Copy, estimate), cx.me);
            if shortage.pieces.len() != pieces || shortage.repeats.len() != repeats {
                cx.send_now(from, Message::Resupply { copy, shortage });
            }
        }
        orders.send(self.log.machine(), cx);
        delayed.retain(|copy| hub.is_leased(*copy, worker));
        computed.retain(|copy| is_networked && is_own(copy));
        events.extend((!computed.is_empty()).then_some(Event::Computed { copies: computed }));
        events.extend((!delayed.is_empty()).then_some(Event::Delayed { copies: delayed }));
        if !events.is_empty() {
            self.change(events, cx);
        }
    }

    /// Asks the busy workers what they lack, because a lost node may have been the source of their data.
    pub(super) fn ask_for_progress(&self, cx: &mut Cx<'_>) {
        let hub = self.hub();
        for (who, _) in hub.workers().filter(|(who, _)| hub.assignments(*who).next().is_some()) {
            cx.send_now(node(who), Message::AskProgress);
        }
    }

    /// Tells the origin of an accepted submission which outputs its client waits for, if they are all that it needs.
    pub(super) fn await_outputs(&mut self, command: CommandId, first: TaskId, count: u32, cx: &mut Cx<'_>) {
        let hub = self.hub();
        let tasks = || (first.0..).map(TaskId).take(count as usize);
        if !hub.rules().tracks_data()
            || hub.origin_of(first).is_none()
            || !tasks().all(|id| hub.accepts_first_answer(id))
        {
            return;
        }
        let tasks = tasks().filter(|id| hub.destination_of(*id).is_some()).collect();
        let (origin, id) = self.clients.forwarded.senders.get(&command).copied().unwrap_or((cx.me, command));
        cx.send_now(origin, Message::Awaited { id, first, count, tasks });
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

//! The event loop of the task that owns a node.

use std::collections::{HashMap, VecDeque};
use std::future::{poll_fn, ready};
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;

use bytes::Bytes;
use seedbed_contract::frame::{self, Frame, FrameError};
use seedbed_contract::{
    Blob, CommandId, Context, Dice, EffectOf, Input, InputOf, Keys, Life, Members, NodeId, Protocol, Time,
    Wire,
};
use tokio::sync::{mpsc, oneshot};

use super::disk::{DiskReport, DiskThread, LogChange, LogWrite};
use super::handle::{ClientRequest, CommandError, CommandRequest, Control, DiskProgress, ExitReason};
use super::jobs::{JobEvent, Jobs};
use super::lazy_records::{LazyRecord, LazyRecords};
use super::stopwatch::Stopwatch;
use super::sync_barrier::SyncBarrier;
use super::timers::Timers;
use super::{Counters, Moment, Watch};
use crate::Limits;
use crate::clock::{Alarm, Clock};
use crate::link::{Frames, Incoming, Link};

/// A running node: its protocol state, link, disk, timers and jobs. The link is the first field, so that it is dropped first.
pub(super) struct Node<P: Protocol> {
    pub(super) link: Box<dyn Link>,
    /// The protocol's number in the header of each frame.
    pub(super) protocol_id: u16,
    pub(super) state: P,
    pub(super) me: NodeId,
    pub(super) life: Life,
    pub(super) keys: Keys,
    pub(super) members: Option<Members>,
    pub(super) limits: Limits,
    pub(super) steps: u64,
    pub(super) clock: Clock,
    /// The time on the steady clock at the last step.
    pub(super) now: Time,
    /// The effects of the current step that are not applied yet.
    pub(super) effects: VecDeque<EffectOf<P>>,
    pub(super) timers: Timers<P::Timer>,
    /// The start of the current turn, which is one batch of events between two flushes.
    pub(super) turn_start: Time,
    /// The start of the previous turn. A timer that was due by then is overdue, and does not yield to other events.
    pub(super) previous_turn_start: Time,
    pub(super) alarm: Alarm,
    pub(super) barrier: SyncBarrier<P>,
    pub(super) lazy: LazyRecords,
    pub(super) disk: DiskThread,
    pub(super) loopback: VecDeque<(P::Message, Option<Blob>)>,
    pub(super) pending_replies: HashMap<CommandId, oneshot::Sender<Result<P::Reply, CommandError>>>,
    /// The size of `pending_replies` at which the clients that have stopped waiting are removed from it.
    pub(super) prune_replies_at: usize,
    pub(super) last_command: u64,
    pub(super) jobs: Jobs<P>,
    pub(super) counters: Counters,
    /// The copy of the counters that handles read, updated after each turn.
    pub(super) shared_counters: Arc<Mutex<Counters>>,
    pub(super) inbox: Inbox<P>,
    pub(super) is_paused: bool,
    /// The reason for the protocol's halt, if it has halted. A halted protocol takes no further step.
    pub(super) halt_reason: Option<String>,
    /// The version of the protocol that all members read.
    pub(super) version: u16,
    /// The sender's life and the ordinal of the message that is about to be handled.
    pub(super) origin: Option<(Life, u64)>,
    pub(super) watch: WatchGuard<P>,
}

/// The channels on which a node receives control messages and client requests.
pub(super) struct Inbox<P: Protocol> {
    pub(super) controls: mpsc::UnboundedReceiver<Control>,
    pub(super) requests: mpsc::Receiver<ClientRequest<P>>,
    /// Spare senders (this field and the next), which keep both channels open when all handles are gone.
    pub(super) _control_tx: mpsc::UnboundedSender<Control>,
    pub(super) _request_tx: mpsc::Sender<ClientRequest<P>>,
}

/// A guard that tells the observer when the life is over, whatever ends it.
pub(super) struct WatchGuard<P: Protocol> {
    pub(super) watch: Box<dyn Watch<P>>,
    node: NodeId,
    life: Life,
}

impl<P: Protocol> WatchGuard<P> {
    pub(super) fn new(watch: Box<dyn Watch<P>>, node: NodeId, life: Life) -> Self {
        Self { watch, node, life }
    }
}

impl<P: Protocol> Drop for WatchGuard<P> {
    fn drop(&mut self) {
        self.watch.down(self.node, self.life);
    }
}

enum Event<P: Protocol> {
    Control(Control),
    Request(ClientRequest<P>),
    Incoming(Option<Incoming>),
    Disk(DiskReport),
    Job(JobEvent<P>),
    Timer,
    /// The alarm has rung, so a timer may be due.
    Alarm,
    Loopback,
}

/// The maximum number of events between two flushes.
const TURN_EVENTS_MAX: usize = 64;
/// The time after which a turn ends, so that the tasks that send its frames run before the next turn.
const TURN_TIME_MAX: seedbed_contract::Duration = seedbed_contract::Duration::from_millis(2);

impl<P: Protocol> Node<P> {
    /// Runs the node until its life ends. After a stop or a halt, it drains the pending writes and closes the link.
    pub(super) async fn run(mut self, log: Vec<P::Record>) -> ExitReason {
        let Err(end) = self.event_loop(log).await;
        if !matches!(end, ExitReason::Stopped) && end.halt().is_none() {
            return end;
        }
        let limit = self.limits.stop.into();
        let _ = tokio::time::timeout(limit, self.drain_writes()).await;
        self.end_turn();
        let Self { link, .. } = self;
        let _ = tokio::time::timeout(limit, link.close()).await;
        end
    }

    async fn event_loop(&mut self, log: Vec<P::Record>) -> Result<std::convert::Infallible, ExitReason> {
        self.step(Input::Start { log });
        if let Some(members) = self.members.take() {
            self.step(Input::Members(members));
        }
        loop {
            self.end_turn();
            if let Some(reason) = &self.halt_reason {
                return Err(ExitReason::from_halt(reason));
            }
            self.set_alarm();
            self.previous_turn_start = std::mem::replace(&mut self.turn_start, self.clock.steady());
            let event = self.next_event().await;
            let began = self.clock.steady();
            self.on_event(event)?;
            for _ in 1..TURN_EVENTS_MAX {
                if self.now.since(began) >= TURN_TIME_MAX {
                    self.end_turn();
                    tokio::task::yield_now().await;
                    break;
                }
                let Some(event) = self.try_next_event().await else { break };
                self.on_event(event)?;
            }
        }
    }

    /// Flushes the turn's output to the observer, the disk and the link, cancels unwanted jobs, and publishes the counters.
    fn end_turn(&mut self) {
        self.watch.watch.flush();
        self.jobs.cancel_unwanted(&self.state);
        self.jobs.permits.renew(&self.state, &self.clock);
        if self.lazy.next_check().is_some() && self.lazy.poll_due(self.clock.steady()) {
            self.write_lazy_records(self.steps - 1);
        }
        self.disk.submit_staged();
        self.link.flush();
        *self.shared_counters.lock().unwrap_or_else(PoisonError::into_inner) = self.counters;
    }

    fn set_alarm(&mut self) {
        let next = self
            .timers
            .next_deadline()
            .into_iter()
            .chain(self.lazy.next_check())
            .min()
            .filter(|_| !self.is_paused);
        self.alarm.set(next.map(|at| self.clock.instant(at)));
    }

    /// Waits for the next event. A due timer first yields for a turn or two to tasks that may have input for the node: after a stall of
    /// this machine, a timeout may have expired only because the peers' messages are still unread.
    async fn next_event(&mut self) -> Event<P> {
        match self.select_event().await {
            Event::Timer if !self.is_timer_due(self.previous_turn_start) => {
                tokio::task::yield_now().await;
                self.select_event().await
            }
            event => event,
        }
    }

    fn is_timer_due(&self, now: Time) -> bool {
        self.timers.next_deadline().is_some_and(|at| at <= now)
    }

    /// Waits for an event. Control messages come first, and timers that are not overdue last. Other ready events have equal chances.
    async fn select_event(&mut self) -> Event<P> {
        let is_awake = !self.is_paused;
        let is_open = self.can_take_input();
        let (is_due, is_overdue) =
            (self.is_timer_due(self.clock.steady()), self.is_timer_due(self.previous_turn_start));
        let Self { inbox: Inbox { controls, requests, .. }, disk, link, jobs, alarm, loopback, .. } = self;
        let inputs = async {
            tokio::select! {
                report = disk.next_report() => Event::Disk(report),
                Some(request) = requests.recv(), if is_open => Event::Request(request),
                incoming = poll_fn(|cx| link.poll_receive(cx)), if is_open => Event::Incoming(incoming),
                event = jobs.next_event(), if is_open => Event::Job(event),
                () = alarm.rang(), if is_open => Event::Alarm,
                () = ready(()), if is_open && is_overdue => Event::Timer,
                () = ready(()), if is_open && !loopback.is_empty() => Event::Loopback,
            }
        };
        tokio::select! {
            biased;
            Some(control) = controls.recv() => Event::Control(control),
            event = inputs, if is_awake => event,
            () = ready(()), if is_awake && is_open && is_due => Event::Timer,
        }
    }

    async fn try_next_event(&mut self) -> Option<Event<P>> {
        let mut next = pin!(self.next_event());
        poll_fn(|cx| match next.as_mut().poll(cx) {
            Poll::Ready(event) => Poll::Ready(Some(event)),
            Poll::Pending => Poll::Ready(None),
        })
        .await
    }

    /// Whether the disk's backlog and the held outputs are below their limits. Otherwise, the node applies backpressure.
    fn can_take_input(&self) -> bool {
        self.disk.backlog_bytes() < self.limits.unsynced_max.0 as usize
            && self.barrier.held_count() < self.limits.inbox_max
    }

    fn on_event(&mut self, event: Event<P>) -> Result<(), ExitReason> {
        match event {
            Event::Control(control) => return self.on_control(control),
            Event::Disk(report) => return self.on_disk_report(report),
            Event::Incoming(None) => return Err(ExitReason::Unlinked),
            _ => self.drain_disk_refusals()?,
        }
        match event {
            Event::Request(request) => self.on_request(request),
            Event::Incoming(Some(Incoming::Frames(frames))) => self.on_frames(&frames)?,
            Event::Incoming(Some(Incoming::Up(peer))) => self.step(Input::Link { peer, up: true }),
            Event::Incoming(Some(Incoming::Down(peer))) => self.step(Input::Link { peer, up: false }),
            Event::Job(event) => self.on_job_event(event),
            Event::Timer => self.fire_due_timer(self.clock.steady()),
            Event::Loopback => {
                if let Some((message, blob)) = self.loopback.pop_front() {
                    self.counters.received += 1;
                    self.step(Input::Message { from: self.me, message, blob });
                }
            }
            Event::Alarm | Event::Control(_) | Event::Disk(_) | Event::Incoming(None) => {}
        }
        Ok(())
    }

    fn on_control(&mut self, control: Control) -> Result<(), ExitReason> {
        match control {
            Control::SetMembers(members) => {
                self.drain_disk_refusals()?;
                self.step(Input::Members(members));
            }
            Control::Pause => self.is_paused = true,
            Control::Resume => self.is_paused = false,
            Control::JumpClock(by) => self.clock.jump(by),
            Control::SetDrift(ppb) => self.clock.set_drift(ppb),
            Control::SetVersion(version) => self.version = version,
            Control::FillDisk(is_full) => self.disk.set_full(is_full),
            Control::Stop => return Err(ExitReason::Stopped),
        }
        Ok(())
    }

    fn on_request(&mut self, request: ClientRequest<P>) {
        let CommandRequest { command, reply } = match request {
            ClientRequest::Command(request) => request,
            ClientRequest::Inspection(inspect) => return inspect(&self.state),
            ClientRequest::Probe(reply) => {
                let syncing = DiskProgress::Syncing(self.counters.syncs);
                let _ = reply.send(if self.barrier.is_open() { DiskProgress::Idle } else { syncing });
                return;
            }
        };
        if reply.is_closed() {
            return;
        }
        self.counters.commands += 1;
        self.last_command += 1;
        let id = CommandId(u64::from(self.life.0) << 40 | self.last_command);
        if self.pending_replies.len() >= self.prune_replies_at {
            self.pending_replies.retain(|_, reply| !reply.is_closed());
            self.prune_replies_at = (2 * self.pending_replies.len()).max(1024);
        }
        self.pending_replies.insert(id, reply);
        self.step(Input::Command { id, command });
    }

    /// Handles a peer's frames in order. After each message, one overdue timer may fire, so that it does not wait for them all.
    fn on_frames(&mut self, frames: &Frames) -> Result<(), ExitReason> {
        let from = frames.from;
        let mut rest = &frames.bytes[..];
        while !rest.is_empty() {
            let size = match decode_frame(rest, &frames.bytes, self.protocol_id) {
                Ok(Frame { message, blob, size, header }) => {
                    self.counters.received += 1;
                    self.drain_disk_refusals()?;
                    self.origin = Some((header.life, header.ordinal));
                    self.step(Input::Message { from, message, blob });
                    self.fire_due_timer(self.previous_turn_start);
                    size
                }
                Err(FrameError::UnknownKind { skip, .. }) => {
                    self.counters.unknown_frames += 1;
                    skip
                }
                Err(_) => {
                    self.counters.bad_frames += 1;
                    self.link.hang_up(from);
                    return Ok(());
                }
            };
            rest = rest.get(size..).unwrap_or_default();
        }
        Ok(())
    }

    fn fire_due_timer(&mut self, now: Time) {
        if let Some(timer) = self.timers.pop_due(now) {
            self.step(Input::Timer { timer });
        }
    }

    fn on_job_event(&mut self, event: JobEvent<P>) {
        self.jobs.on_event(&event);
        match event {
            JobEvent::Done { job, outcome } => self.step(Input::Ran { job, outcome }),
            JobEvent::Failed => self.counters.jobs_failed += 1,
            JobEvent::TimedOut => self.counters.jobs_timed_out += 1,
            JobEvent::SlotFreed => {}
        }
    }

    /// Handles the disk's reports while a refusal is pending, so that the protocol learns of a full disk before any other input.
    #[inline]
    fn drain_disk_refusals(&mut self) -> Result<(), ExitReason> {
        while self.disk.is_refusing()
            && let Some(report) = self.disk.try_next_report()
        {
            self.on_disk_report(report)?;
        }
        Ok(())
    }

    fn on_disk_report(&mut self, report: DiskReport) -> Result<(), ExitReason> {
        match report {
            DiskReport::Durable(upto, took) => {
                self.counters.syncs += 1;
                self.counters.sync_durations.add(took);
                if let Some(step) = self.barrier.mark_durable(upto, self.steps) {
                    self.watch.watch.durable(step);
                }
                self.release_outputs();
            }
            DiskReport::Blob(input) => self.step(Input::Blob(input)),
            DiskReport::BlobDropped => {}
            DiskReport::Failed(error) => return Err(ExitReason::Disk(Arc::new(error))),
            DiskReport::Refused(writes) => return self.on_disk_full(writes),
        }
        Ok(())
    }

    /// Handles writes that the disk had no room for, and takes back all later ones. For each step among them, the protocol gets an
    /// `Input::Full` with the step's first refused record. Lazy records cause none.
    fn on_disk_full(&mut self, mut writes: Vec<LogWrite>) -> Result<(), ExitReason> {
        writes.append(&mut self.disk.resume_after_refusal());
        let unanswered = self.barrier.abort_pending();
        self.requeue_lazy_records(&mut writes);
        self.counters.refused += writes.len() as u64;
        writes.dedup_by(|next, first| {
            if next.step == first.step
                && matches!(&first.change, LogChange::Checkpoint(records) if records.is_empty())
            {
                std::mem::swap(next, first);
            }
            next.step == first.step
        });
        for write in writes {
            let bytes = match write.change {
                LogChange::Append(record) | LogChange::AppendLazy(record) => Some(record),
                LogChange::Checkpoint(records) => records.into_iter().next(),
            };
            match bytes.and_then(|bytes| postcard::from_bytes(&bytes).ok()) {
                Some(record) => self.step(Input::Full { record }),
                // An empty checkpoint has no record for an `Input::Full`.
                None => return Err(ExitReason::Disk(Arc::new(crate::store::StoreError::Full))),
            }
        }
        // Fail the commands whose replies were dropped, unless the protocol has answered them meanwhile.
        for client in unanswered.iter().filter_map(|id| self.pending_replies.remove(id)) {
            let _ = client.send(Err(CommandError::DiskFull));
        }
        Ok(())
    }

    /// Removes the lazy records from refused writes. Those before the first other write are queued again. The others are dropped with the
    /// write that they follow, because they may refer to it.
    fn requeue_lazy_records(&mut self, refused: &mut Vec<LogWrite>) {
        let is_lazy = |write: &LogWrite| matches!(write.change, LogChange::AppendLazy(_));
        let leading = refused.iter().take_while(|write| is_lazy(write)).count();
        if leading < refused.len() {
            self.lazy.take_all();
        }
        let records = refused.drain(..leading).filter_map(|write| match write.change {
            LogChange::AppendLazy(bytes) => Some(LazyRecord { tag: write.tag, bytes }),
            LogChange::Append(_) | LogChange::Checkpoint(_) => None,
        });
        self.lazy.requeue(records.collect(), self.clock.steady());
        refused.retain(|write| !is_lazy(write));
    }

    /// Steps the protocol with one input, and applies the effects.
    pub(super) fn step(&mut self, input: InputOf<P>) {
        if self.halt_reason.is_some() {
            return;
        }
        let number = self.steps;
        self.steps += 1;
        self.now = self.clock.steady();
        let moment = Moment {
            node: self.me,
            life: self.life,
            step: number,
            now: self.now,
            wall: self.clock.wall(),
            version: self.version,
            origin: self.origin.take(),
        };
        self.watch.watch.input(moment, &input);
        let dice = Dice::new(&self.keys, self.me, self.life, number);
        let cx = Context::new(moment.now, moment.wall, self.me, dice, &mut self.effects);
        let mut cx = cx.speaking(self.version);
        let stopwatch = Stopwatch::start();
        self.state.step(input, &mut cx);
        if let Some(took) = stopwatch.stop() {
            self.counters.longest_step = self.counters.longest_step.max(took);
        }
        self.watch.watch.stepped(moment, &self.state, &self.effects);
        self.counters.steps += 1;
        self.apply_effects(number, moment.origin.is_some());
    }

    /// Waits until all writes are durable or have failed, and sends the outputs held for the durable ones. The protocol gets no inputs.
    async fn drain_writes(&mut self) {
        self.write_lazy_records(self.steps - 1);
        self.barrier.request_sync();
        self.disk.submit_staged();
        while !self.barrier.is_open() {
            match self.disk.next_report().await {
                DiskReport::Durable(upto, _) => {
                    if let Some(step) = self.barrier.mark_durable(upto, self.steps) {
                        self.watch.watch.durable(step);
                    }
                    self.release_outputs();
                    self.link.flush();
                }
                DiskReport::Refused(_) => {
                    self.disk.resume_after_refusal();
                    self.barrier.abort_pending();
                }
                DiskReport::Failed(_) => return,
                DiskReport::Blob(_) | DiskReport::BlobDropped => {}
            }
        }
    }
}

/// Decodes the first frame of `bytes`, which are a part of `all`. A frame of another protocol counts as unknown, and is not decoded. A
/// frame whose blob does not match its hash counts as damaged.
fn decode_frame<M: Wire>(bytes: &[u8], all: &Bytes, protocol: u16) -> Result<Frame<M>, FrameError> {
    let sealed = frame::open(bytes)?;
    if sealed.header.protocol != protocol {
        return Err(FrameError::UnknownKind { kind: sealed.kind, skip: sealed.size });
    }
    let frame = sealed.read_shared(all)?;
    if frame.blob.as_ref().is_some_and(|blob: &Blob| !blob.is_intact()) {
        return Err(FrameError::Damaged);
    }
    Ok(frame)
}

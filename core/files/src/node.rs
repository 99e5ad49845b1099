//! A node: which of its parts handles which input.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    Blob, BlobId, CommandId, Context, Duration, Input, InputOf, Machine, NodeId, Occasion, Protocol, Tag,
    Time,
};
use seedbed_core_log::{
    self as replication, Embedded, EmbedsLog, Group, MessageOf, Origin, Refusal, Stepped,
};
use serde::Serialize;

use super::alarms::{Alarm, Alarms};
use super::code::ShardRead;
use super::health::Survey;
use super::placement::Placement;
use super::{
    Catalogue, Command, Config, Cx, Entry, FileError, Job, JobOutcome, Layout, Message, Notice, Output,
    Progress, Record, Reply, Timer,
};
use crate::experiment::workload::client::Request;
use crate::experiment::workload::content::Content;
use crate::experiment::workload::download::Download;
use crate::experiment::workload::turns::Turns;
use crate::gateway::admission::Backlog;
use crate::gateway::reading::Read;
use crate::gateway::transfers::{Direction, Transfers};
use crate::gateway::window::Window;
use crate::gateway::writing::{QueuedWrite, Write};
use crate::leader::repair::Coordinator;
use crate::storage::comparison::Comparisons;
use crate::storage::inventory::Inventory;
use crate::storage::reporting::Reporting;
use crate::storage::scrub::Scrub;
use crate::wire::{self, Decoded};

type Log = Group<Catalogue>;

/// The maximum number of commands of clients that a node works on, besides those for the log.
const COMMANDS_MAX: usize = 4096;

/// A node of the store: a gateway, a storage node and, if it votes, a replica of the catalogue.
#[derive(Clone, Debug, Serialize)]
pub struct Files {
    #[serde(skip)]
    pub(super) config: Arc<Config>,
    #[serde(skip)]
    pub(super) me: NodeId,
    pub(super) log: Embedded<Catalogue, Waiter>,
    /// The number of this node's latest request to the log.
    last_asked: u64,
    /// The nodes that may lead.
    pub(super) peers: OrderedSet<NodeId>,
    /// The leader that has last answered a heartbeat.
    pub(super) leader: Option<HeardLeader>,
    /// The layout that the leader has reported. `layout_index` says at which entry.
    pub(super) layout: Arc<Layout>,
    pub(super) progress: Progress,
    pub(super) layout_index: u64,
    /// The leader to whose layout of that index further changes apply.
    #[serde(skip)]
    pub(super) layout_source: Option<NodeId>,
    #[serde(skip)]
    pub(super) alarms: Alarms,
    pub(super) inventory: Inventory,
    pub(super) reporting: Reporting,
    pub(super) comparisons: Comparisons,
    pub(super) scrub: Scrub,
    pub(super) transfers: Transfers,
    pub(super) backlog: Backlog,
    pub(super) turns: Turns,
    /// The placement of chunks for the writes of this gateway. The catalogue has its own.
    #[serde(skip)]
    pub(super) placement: Placement,
    pub(super) writes: OrderedMap<BlobId, Write>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) queued_writes: Vec<QueuedWrite>,
    pub(super) reads: OrderedMap<BlobId, Read>,
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    pub(super) shard_reads: OrderedMap<BlobId, ShardRead>,
    pub(super) surveys: OrderedMap<u64, Survey>,
    pub(super) requests: OrderedMap<CommandId, Request>,
    /// The downloads of workloads that are under way. A deployed node has none, and its recorded states stay as they were.
    #[serde(skip_serializing_if = "OrderedMap::is_empty")]
    pub(super) downloads: OrderedMap<CommandId, Download>,
    #[serde(skip_serializing_if = "Window::is_unused")]
    pub(super) read_window: Window,
    /// The state of the leader, as long as this node leads.
    pub(super) coordinator: Option<Box<Coordinator>>,
}

/// A leader that has answered a heartbeat.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct HeardLeader {
    pub(super) node: NodeId,
    /// When the leader's answer came.
    pub(super) at: Time,
}

/// Who waits for a reply: a client, or a part of this node.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) enum Waiter {
    Client(CommandId),
    Request(CommandId),
    Write(BlobId),
    Copy(BlobId),
    Survey(u64),
    Reporting,
    Download(CommandId),
}

impl EmbedsLog for Files {
    type Machine = Catalogue;
    const LAST_TAG: Tag = Tag(1);

    fn embedded_log(&self) -> Option<&Embedded<Catalogue, impl Sized>> {
        Some(&self.log)
    }

    fn wrap_message(message: MessageOf<Catalogue>) -> Message {
        Message::Log(Box::new(message))
    }

    fn wrap_timer(timer: replication::Timer) -> Timer {
        Timer::Log(timer)
    }

    fn wrap_record(record: replication::Record<Arc<Entry>>) -> Self::Record {
        Record::Log(record)
    }

    fn wrap_notice(notice: replication::Notice) -> Notice {
        Notice::Log(notice)
    }

    fn log_message(message: &Message) -> Option<&MessageOf<Catalogue>> {
        if let Message::Log(message) = message { Some(message) } else { None }
    }

    fn log_notice(notice: &Notice) -> Option<&replication::Notice> {
        if let Notice::Log(notice) = notice { Some(notice) } else { None }
    }
}

impl Protocol for Files {
    const VERSION: u16 = <Catalogue as Machine>::VERSION;
    const OLDEST: u16 = <Catalogue as Machine>::OLDEST;
    const EARLIEST: u16 = crate::catalogue::FIRST_VERSION;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Job;
    type Outcome = JobOutcome;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        Self {
            config: Arc::clone(config),
            me,
            log: Embedded::boot(&config.log, me),
            last_asked: 0,
            peers: config.log.voters.iter().copied().collect(),
            leader: None,
            layout: Arc::default(),
            progress: Progress::default(),
            layout_index: 0,
            layout_source: None,
            alarms: Alarms::default(),
            inventory: Inventory::default(),
            reporting: Reporting::default(),
            comparisons: Comparisons::default(),
            scrub: Scrub::default(),
            transfers: Transfers::default(),
            backlog: Backlog::default(),
            turns: Turns::default(),
            placement: Placement::new(config.log.policies()),
            writes: OrderedMap::new(),
            queued_writes: Vec::new(),
            reads: OrderedMap::new(),
            shard_reads: OrderedMap::new(),
            surveys: OrderedMap::new(),
            requests: OrderedMap::new(),
            downloads: OrderedMap::new(),
            read_window: Window::INITIAL,
            coordinator: None,
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Cx<'_>) {
        let before = (self.log.last_checkpoint(), self.reporting.catalogue);
        match input {
            Input::Start { log } => return self.start(log, cx),
            _ if self.log.halted().is_some() && is_for_storage(&input) => {}
            Input::Command { id, .. } if self.is_busy() => {
                cx.reply_now(id, Reply::Refused(Refusal::Busy.into()))
            }
            Input::Command { id, command } => self.run(Waiter::Client(id), command, cx),
            Input::Message { from, message, blob } => self.receive(from, message, blob, cx),
            Input::Timer { timer: Timer::Log(timer) } => self.step_log(Input::Timer { timer }, cx),
            Input::Timer { timer: Timer::Heartbeat } => self.on_timer(cx),
            Input::Members(members) => {
                self.peers = members.voters.iter().chain(&*members.others).copied().collect();
                self.step_log(Input::Members(members), cx);
            }
            Input::Link { peer, up } => self.on_link(peer, up, cx),
            Input::Blob(news) => self.on_disk(news, cx),
            Input::Ran { outcome, .. } => self.on_job(outcome, cx),
            Input::Full { record: Record::Log(record) } => self.step_log(Input::Full { record }, cx),
            Input::Full { .. } if self.log.members().contains(cx.me) => {
                let stepped = self.log.on_other_record_refused(cx);
                self.on_log(stepped, cx);
            }
            Input::Full { .. } => {}
        }
        if let Some(refusal) = self.log.halted() {
            self.refuse_open_commands(refusal, cx);
        }
        self.begin_queued_writes(cx);
        self.give_turns(cx);
        // Anew after each checkpoint, so that the store can free the start of its log. It comes last in the step, because a
        // full disk names only the first record that it refuses.
        if let Some(identity) = self.reporting.catalogue
            && before != (self.log.last_checkpoint(), Some(identity))
        {
            cx.checkpoint(vec![Record::Catalogue(identity)]);
        }
    }

    fn role(&self) -> &'static str {
        self.log.role()
    }

    fn is_lazy(record: &Self::Record) -> bool {
        matches!(record, Record::Log(record) if record.is_note())
    }

    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        replication::Record::of_occasion(occasion).map(Record::Log)
    }
}

/// Whether an input is for the node's work with chunks. A node whose log has halted ignores these inputs. So it deletes
/// nothing, and the others take it for down and replace its copies.
fn is_for_storage(input: &InputOf<Files>) -> bool {
    match input {
        Input::Message { message, .. } => !matches!(message, Message::Log(_)),
        Input::Timer { timer } => !matches!(timer, Timer::Log(_)),
        Input::Link { .. } | Input::Blob(_) | Input::Ran { .. } => true,
        Input::Start { .. } | Input::Command { .. } | Input::Members(_) | Input::Full { .. } => false,
    }
}

impl Files {
    fn start(&mut self, records: Vec<Record>, cx: &mut Cx<'_>) {
        let mut log = Vec::new();
        for record in records {
            match record {
                Record::Log(record) => log.push(record),
                Record::Catalogue(identity) => self.reporting.catalogue = Some(identity),
            }
        }
        self.step_log(Input::Start { log }, cx);
        // An empty disk is a new one, not a damaged one.
        self.inventory.count_losses(self.reporting.catalogue.is_some());
        self.scrub.schedule(&self.config.parameters, cx);
        self.ask_disk(cx);
        let first = cx.dice.within(Duration::ZERO..self.config.parameters.heartbeat);
        self.alarms.set_tick(first, cx);
    }

    fn is_busy(&self) -> bool {
        let writes = self.writes.len() + self.queued_writes.len();
        let reads = self.reads.len() + self.shard_reads.len();
        writes + reads + self.surveys.len() + self.requests.len() + self.downloads.len() >= COMMANDS_MAX
    }

    /// Ends the commands that wait for other nodes. The log itself ends those that wait for it.
    fn refuse_open_commands(&mut self, refusal: Refusal, cx: &mut Cx<'_>) {
        let writes = std::mem::take(&mut self.writes).into_iter().filter_map(|(_, write)| write.waiter);
        let writes =
            writes.chain(std::mem::take(&mut self.queued_writes).into_iter().map(|queued| queued.waiter));
        let reads = std::mem::take(&mut self.reads).into_iter().flat_map(|(_, read)| read.waiters);
        let reads =
            reads.chain(std::mem::take(&mut self.shard_reads).into_iter().flat_map(|(_, read)| read.waiters));
        let surveys = std::mem::take(&mut self.surveys).into_iter().map(|(_, survey)| survey.waiter);
        for waiter in writes.chain(reads).chain(surveys) {
            if matches!(waiter, Waiter::Client(_) | Waiter::Request(_) | Waiter::Download(_)) {
                self.reply(waiter, Reply::Refused(refusal.into()), cx);
            }
        }
    }

    /// Carries out a command, for a client or for a part of this node.
    pub(super) fn run(&mut self, waiter: Waiter, command: Command, cx: &mut Cx<'_>) {
        if let Some(refusal) = self.log.halted()
            && !matches!(command, Command::Log(_))
        {
            return self.reply(waiter, Reply::Refused(refusal.into()), cx);
        }
        match (command, waiter) {
            (Command::Log(command), _) => {
                if let replication::Command::Change { entry, .. } = &command
                    && let Entry::Abort(upload) = **entry
                {
                    self.fail_upload(upload, &FileError::NoUpload, cx);
                }
                self.last_asked += 1;
                let stepped = self.log.ask(self.last_asked, waiter, command, cx);
                self.on_log(stepped, cx);
            }
            (Command::Write(entry, blob), _) => self.write(waiter, *entry, blob, cx),
            (Command::Read(chunk), _) => self.read(waiter, chunk, cx),
            (Command::Health, _) => self.survey(waiter, cx),
            (Command::Upload(_, seed, size) | Command::UploadInParts { seed, size, .. }, _)
                if Content::is_too_large(&self.config, seed, size) =>
            {
                self.reply(waiter, Reply::Refused(FileError::Invalid), cx);
            }
            (Command::Upload(name, seed, size), Waiter::Client(id)) => {
                self.upload(id, name, Content::new(&self.config, seed, size), cx)
            }
            (Command::Download(name), Waiter::Client(id)) => self.download(id, name, None, cx),
            (Command::DownloadAs(name, grant), Waiter::Client(id)) => {
                self.download(id, name, Some(*grant), cx)
            }
            (Command::UploadInParts { name, seed, size }, Waiter::Client(id)) => {
                self.upload_in_parts(id, name, Content::new(&self.config, seed, size), cx);
            }
            (
                Command::Upload(..)
                | Command::UploadInParts { .. }
                | Command::Download(_)
                | Command::DownloadAs(..),
                _,
            ) => {}
        }
    }

    pub(super) fn reply(&mut self, waiter: Waiter, reply: Reply, cx: &mut Cx<'_>) {
        match waiter {
            Waiter::Client(id) => cx.reply_now(id, reply),
            Waiter::Request(id) => self.continue_request(id, reply, cx),
            Waiter::Download(id) => self.continue_download(id, reply, cx),
            Waiter::Write(id) => self.on_committed(id, reply, cx),
            Waiter::Copy(id) => self.on_copied(id, reply, cx),
            Waiter::Survey(nonce) => self.on_census(nonce, reply, cx),
            Waiter::Reporting => self.on_reported(reply, cx),
        }
    }

    fn receive(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        match wire::decode(&message, from, blob.as_ref()) {
            // The chunks before the marker are not overdue while they wait for a disk that works.
            Decoded::StoreMarker if self.has_queued_for(from, Direction::Store, cx) => {}
            Decoded::FetchMarker(_) if self.has_queued_for(from, Direction::Fetch, cx) => {}
            Decoded::StoreMarker => cx.send_now(from, wire::store_marker_passed()),
            Decoded::FetchMarker(id) => self.inventory.load(Some(from), id, cx),
            // A client may ask for any hash.
            Decoded::MarkerPassed(Direction::Fetch, id)
                if self.reads.contains_key(&id) || self.shard_reads.contains_key(&id) =>
            {
                self.on_fetched(from, id, None, cx)
            }
            Decoded::MarkerPassed(direction, _) => self.on_marker_passed(from, direction, cx),
            Decoded::Renewal(id) => self.renew_receipt(from, id, cx),
            Decoded::Ordinary => self.receive_ordinary(from, message, blob, cx),
        }
    }

    fn receive_ordinary(&mut self, from: NodeId, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        match message {
            Message::Log(message) => self.step_log(Input::Message { from, message: *message, blob }, cx),
            Message::Heartbeat(incarnation) => self.on_heartbeat(from, incarnation, cx),
            Message::Layout(index, layout, progress) => self.on_layout(from, index, layout, progress, cx),
            Message::Store => self.store(Some(from), blob.expect("without a blob, it is a marker"), cx),
            Message::Stored(id, receipt) => self.on_stored(from, id, receipt, cx),
            Message::NotStored(id, is_full) => self.on_not_stored(from, id, is_full, cx),
            Message::Fetch(id) => self.inventory.load(Some(from), id, cx),
            Message::Fetched(id) => self.on_fetched(from, id, blob.filter(|blob| blob.id() == id), cx),
            Message::StorePiece(piece) => self.on_piece_to_store(from, piece, blob, cx),
            Message::PieceKept(id, kept) => self.on_piece_kept(from, id, kept, cx),
            Message::FetchPiece { id, offset, length } => {
                self.inventory.load_piece(from, id, offset, length, cx)
            }
            Message::FetchedPiece(piece) => self.on_fetched_piece(from, piece, blob, cx),
            Message::Copy(chunks) => self.copy(&chunks, cx),
            Message::Check(ids) => self.reporting.pending.extend(ids),
            Message::Compare { incarnation, nonce, from: first, turn } => {
                self.on_compare(from, incarnation, nonce, first, turn, cx);
            }
            Message::Compared { nonce, until, turn, listed } => {
                self.on_compared(nonce, until, turn, listed, cx);
            }
            Message::Ping(nonce) => cx.send_now(from, Message::Pong(nonce, self.own_health())),
            Message::Pong(nonce, health) => {
                self.on_transfer_pong(from, cx);
                self.on_pong(from, nonce, health, cx);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Cx<'_>) {
        match self.alarms.take(cx) {
            Alarm::Hedge(id, began) => self.hedge(id, began, cx),
            Alarm::Tick => self.tick(cx),
        }
    }

    /// Does all periodic work.
    fn tick(&mut self, cx: &mut Cx<'_>) {
        self.alarms.set_tick(self.config.parameters.heartbeat, cx);
        self.beat(cx);
        self.watch_transfers(cx);
        self.shed_load(cx);
        self.limit_turns(cx);
        self.retry_writes(cx);
        self.retry_reads(cx);
        self.end_surveys(cx);
        self.tick_disk(cx);
        self.tick_scrub(cx);
        self.tick_comparison(cx);
        self.report(cx);
        self.coordinate(cx);
        self.adjust_write_quorum(cx);
    }

    fn step_log(&mut self, input: InputOf<Log>, cx: &mut Cx<'_>) {
        let stepped = self.log.step(input, cx);
        self.on_log(stepped, cx);
    }

    /// Calls a method of the log, and carries out what follows from it.
    pub(super) fn with_log(&mut self, run: impl FnOnce(&mut Log, &mut Context<'_, Log>), cx: &mut Cx<'_>) {
        let stepped = self.log.run(run, cx);
        self.on_log(stepped, cx);
    }

    fn on_log(&mut self, stepped: Stepped<Catalogue, Waiter>, cx: &mut Cx<'_>) {
        if self.log.leads() != self.coordinator.is_some() {
            self.coordinator = self.log.leads().then(Box::default);
        }
        let have_nodes_changed =
            stepped.outputs.iter().any(|(_, output)| matches!(output, Output::State(..)));
        for (origin, output) in stepped.outputs {
            if let Output::State(node, state) = output
                && origin != Origin::Restored
            {
                cx.notify(Notice::Storage { node, state });
            }
            if let Some(coordinator) = self.coordinator.as_mut().filter(|_| origin == Origin::Own) {
                coordinator.note(&output, cx.now);
            }
        }
        for (waiter, outcome) in stepped.answers {
            self.reply(waiter, outcome.into(), cx);
        }
        if have_nodes_changed {
            // At once, so that no write that begins after a second node has registered commits with one copy.
            self.adjust_write_quorum(cx);
        }
    }
}

//! The raw tables of replicas. `docs/metrics/documents.md` describes their columns.
//!
//! They check the probe, so this file uses nothing of it.

mod reads;

use std::sync::Arc;

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::raw::{Cell, RawTable, RawWriter, Rows};
use seedbed_contract::{CommandId, Json, NodeId, Observation, RunEvent, Time, View, Wire};
use serde_json::Value;

use self::reads::{ANSWERS, Hashes, READS, write_answer, write_reads};
use crate::collection::ID_FIELD;
use crate::reconcile::{Method, SessionOutcome};
use crate::replica::{Command, Message, Notice, Replica, Reply, Version};
use crate::store::{Change, Receipt};
use crate::{DocumentId, DocumentState, FieldKind, Name, Pointer, Refusal, Stamp};

/// Declares a table whose rows begin with a [`Moment`] and a node.
macro_rules! table {
    ($name:literal: $($column:literal)*) => {
        RawTable::new($name, &["order", "at_ns", "node", $($column),*])
    };
}
use table;

const WRITES: RawTable = table!("writes": "collection" "document" "write" "kind" "paths" "seen" "acknowledged_ns" "declared" "began_ns");
const ARRIVALS: RawTable = table!("arrivals": "write");
const STATES: RawTable =
    table!("states": "collection" "document" "state" "version" "epoch" "seen" "stamps" "dots" "bytes");
const COLLECTIONS: RawTable = table!("collections": "versions");
const SESSIONS: RawTable =
    table!("sessions": "peer" "outcome" "bytes" "round_trips" "examined" "documents" "document_bytes");
const TRANSFERS: RawTable = table!("transfers": "peer" "kind" "bytes");
const EVENTS: RawTable = table!("events": "kind" "number" "reason");

type Key = (Name, DocumentId);

/// Writes the raw tables of one run.
#[derive(Debug, Default)]
pub(crate) struct ReplicaTables {
    /// The number of steps and observations so far.
    order: u64,
    /// What the table `states` last said of each node.
    copies: OrderedMap<NodeId, StoreCopy>,
    commands: OrderedMap<(NodeId, CommandId), OpenCommand>,
    /// The acknowledged writes that each node lacks.
    lacking: OrderedMap<(NodeId, Key), Vec<LackedWrite>>,
    shapes: OrderedMap<Shape, Arc<Shape>>,
    /// The event of each node that has not read its disk yet. It belongs to the same moment as the states from there.
    starting: OrderedMap<NodeId, &'static str>,
    left_down: OrderedSet<NodeId>,
    hashes: Hashes,
}

#[derive(Clone, Copy, Debug)]
struct Moment {
    order: u64,
    at: Time,
}

#[derive(Debug, Default)]
struct StoreCopy {
    arrivals: u64,
    states: OrderedMap<Key, DocumentState>,
    collections: Vec<(Name, Stamp)>,
}

#[derive(Debug)]
struct OpenCommand {
    command: Command,
    began: Time,
    /// What a read of one copy has found. The store may change before the reply leaves.
    read: Option<DocumentState>,
    /// Only its reply tells the stamp of a write, so the states that may have it are kept until then.
    states: OrderedMap<(NodeId, DocumentId), Vec<(Moment, DocumentState)>>,
}

/// An open row of `arrivals`. It must be small: there is one for each write while a replica is down.
#[derive(Clone, Debug)]
struct LackedWrite {
    stamp: Stamp,
    epoch: Stamp,
    shape: Arc<Shape>,
}

/// The part of a receipt that many writes share.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Shape {
    collection_epoch: Stamp,
    paths: Vec<Pointer>,
}

/// What a command asks to write to one document.
struct Intent<'a> {
    collection: &'a Name,
    /// None if the replica chooses the documents.
    id: Option<DocumentId>,
    kind: &'static str,
    paths: Vec<String>,
}

impl RawWriter<Replica> for ReplicaTables {
    fn tables(&self) -> Vec<RawTable> {
        vec![WRITES, ARRIVALS, STATES, COLLECTIONS, READS, ANSWERS, SESSIONS, TRANSFERS, EVENTS]
    }

    fn observe(&mut self, what: &Observation<'_, Replica>, view: &dyn View<Replica>, rows: &mut dyn Rows) {
        let now = self.next_moment(view);
        if !matches!(what, Observation::Command { .. } | Observation::Reply { .. } | Observation::Sent { .. })
        {
            self.note_members(now, view, rows);
        }
        match *what {
            Observation::Command { node, id, command } => {
                let read = match (command, view.state(node)) {
                    (Command::GetDocument { collection, id }, Some(replica)) => replica
                        .readable_store()
                        .ok()
                        .and_then(|store| store.state(collection.as_str(), *id))
                        .cloned(),
                    _ => None,
                };
                let command = command.without_copies().clone();
                self.commands.insert(
                    (node, id),
                    OpenCommand { command, began: now.at, read, states: OrderedMap::new() },
                );
            }
            Observation::Reply { node, id, reply } => {
                let reply = reply.of_coordinator();
                if let Some(open) = self.commands.remove(&(node, id)) {
                    write_reads(now, node, id, &open, reply, &mut self.hashes, rows);
                    write_refusal(now, node, reply, rows);
                    self.write_acknowledged(node, &open, reply, view, rows);
                }
            }
            Observation::Notice { node, notice } => write_notice(now, node, notice, rows),
            Observation::Sent { from, to, message } => write_transfer(now, from, to, message, rows),
            Observation::Up { node, life } => {
                self.copies.entry(node).or_default().arrivals = 0;
                if view.lost_data(node) {
                    now.event(Some(node), "disk-replaced", rows);
                }
                self.starting.insert(node, if life.0 == 0 { "start" } else { "restart" });
            }
            Observation::Down { node } => {
                now.event(Some(node), "down", rows);
                self.abandon_commands(|other| other == node, rows);
            }
            Observation::Links => now.event(None, "links", rows),
            Observation::Healed => now.event(None, "healed", rows),
            Observation::End => {
                self.abandon_commands(|_| true, rows);
                for node in (0..view.nodes()).map(NodeId) {
                    write_open_sessions(now, node, view, rows);
                    if !view.is_up(node) && view.is_disk_erased(node) {
                        now.event(Some(node), "disk-replaced", rows);
                    }
                }
                for ((node, _), writes) in &self.lacking {
                    writes.iter().for_each(|write| write_arrival(None, *node, write.stamp, rows));
                }
            }
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Replica>, view: &dyn View<Replica>, rows: &mut dyn Rows) {
        let now = self.next_moment(view);
        match event {
            RunEvent::Stopping { node } => write_open_sessions(now, node, view, rows),
            RunEvent::Stepped { node } => {
                let Some(replica) = view.state(node) else { return };
                if let Some(kind) = self.starting.remove(&node) {
                    now.event(Some(node), kind, rows);
                    if replica.configuration().parameters.method == Method::Overwrite {
                        now.event(Some(node), "overwrites", rows);
                    }
                }
                self.write_changes(now, node, replica, rows);
            }
            RunEvent::RequestEnded { request, command, reply: Some(reply) } => {
                write_answer(
                    now,
                    request,
                    command.without_copies(),
                    reply.of_coordinator(),
                    &mut self.hashes,
                    rows,
                );
            }
            RunEvent::Paused { node } => now.event(Some(node), "paused", rows),
            RunEvent::Resumed { node } => now.event(Some(node), "resumed", rows),
            _ => {}
        }
    }
}

impl ReplicaTables {
    fn next_moment(&mut self, view: &dyn View<Replica>) -> Moment {
        self.order += 1;
        Moment { order: self.order, at: view.now() }
    }

    fn note_members(&mut self, now: Moment, view: &dyn View<Replica>, rows: &mut dyn Rows) {
        for node in (0..view.nodes()).map(NodeId) {
            if view.is_left_down(node) {
                if self.left_down.insert(node) {
                    now.event(Some(node), "left", rows);
                }
            } else if self.left_down.remove(&node) {
                now.event(Some(node), "joined", rows);
            }
        }
    }

    fn write_changes(&mut self, now: Moment, node: NodeId, replica: &Replica, rows: &mut dyn Rows) {
        let store = replica.store();
        // Without merges, a version vector may cover a write that was discarded.
        let merges = replica.configuration().parameters.method != Method::Overwrite;
        let copy = self.copies.entry(node).or_default();
        let collections = || store.collection_states().map(|(name, state)| (name.clone(), state.version()));
        if !collections().eq(copy.collections.iter().cloned()) {
            copy.collections = collections().collect();
            let versions: Value =
                collections().map(|(name, stamp)| (name.to_string(), stamp_text(stamp))).collect();
            now.row(&COLLECTIONS, node, &[Cell::Text(&versions.to_string())], rows);
        }
        for change in store.changed_since(std::mem::replace(&mut copy.arrivals, store.arrivals())) {
            let Change::Document { collection, id, state, .. } = change else { continue };
            let key = (collection, id);
            if copy.states.insert(key.clone(), state.clone()).as_ref() == Some(&state) {
                continue;
            }
            write_state(now, node, &key, Some(&state), rows);
            self.hashes.note(node, &state);
            for open in self.commands.values_mut().filter(|open| may_write(&open.command, &key)) {
                open.states.entry((node, id)).or_default().push((now, state.clone()));
            }
            let place = (node, key);
            let Some(writes) = self.lacking.get_mut(&place) else { continue };
            let seen = state.seen();
            let has_arrived = |it: &mut LackedWrite| {
                seen.covers(it.stamp) && (merges || store.holds(&it.receipt(&place.1)) == Some(true))
            };
            for LackedWrite { stamp, .. } in writes.extract_if(.., has_arrived) {
                write_arrival(Some(now), node, stamp, rows);
            }
            if writes.is_empty() {
                self.lacking.remove(&place);
            }
        }
        // A store does not list what it has removed.
        let entries: usize = store.collection_states().map(|(name, _)| store.count(name.as_str()).0).sum();
        if entries < copy.states.len() {
            copy.states.retain(|key, _| {
                let is_there = store.state(key.0.as_str(), key.1).is_some();
                if !is_there {
                    write_state(now, node, key, None, rows);
                }
                is_there
            });
        }
    }

    fn write_acknowledged(
        &mut self,
        node: NodeId,
        open: &OpenCommand,
        reply: &Reply,
        view: &dyn View<Replica>,
        rows: &mut dyn Rows,
    ) {
        let intents = intents(&open.command);
        let (Some(first), Some(replica)) = (intents.first(), view.state(node)) else { return };
        let writer = replica.store().writer();
        let (written, told): (Vec<(&Intent<'_>, DocumentId)>, Option<Stamp>) = match reply {
            Reply::Written { id, stamp, .. } => (vec![(first, *id)], Some(*stamp)),
            Reply::Deleted { ids, stamp } => {
                let written = ids.iter().filter_map(|id| Some((first, id.parse().ok()?)));
                (written.collect(), (ids.len() == 1).then_some(*stamp))
            }
            Reply::WrittenEach(results) => {
                let written =
                    intents.iter().zip(results).filter_map(|(intent, id)| Some((intent, id.clone().ok()?)));
                (written.collect(), None)
            }
            Reply::FewerCopies { .. } => return write_unacknowledged(node, &open.command, rows),
            _ => return,
        };
        for (intent, id) in written {
            let first_with = |node: NodeId, stamp: Stamp| {
                open.states.get(&(node, id))?.iter().find(|(_, state)| state.seen().covers(stamp))
            };
            // Without a stamp in the reply, the write is the first of this life since the command came.
            let Some((step, state)) = first_with(node, told.unwrap_or(Stamp { time: 1, writer })) else {
                continue;
            };
            let stamp = told.unwrap_or(Stamp { time: state.seen().time(writer), writer });
            let collection = replica.store().collection_states().find(|(name, _)| *name == intent.collection);
            let schema = collection.and_then(|(_, state)| state.created.as_ref());
            let declared = schema
                .into_iter()
                .flat_map(|(_, schema)| schema.fields())
                .filter(|(_, kind)| *kind != FieldKind::Atomic);
            let written = state.written_at(stamp);
            let is_written = |field: &Pointer| {
                written.contains(field) || state.written_last(field) > stamp || !state.is_alive()
            };
            let (paths, declared) = intent.paths_among(declared.map(|(path, _)| path), is_written);
            write_row(
                &WRITES,
                Some(*step),
                Some(node),
                &[
                    intent.collection.as_str().into(),
                    Cell::Text(&id.to_string()),
                    Cell::Text(&stamp_text(stamp)),
                    intent.kind.into(),
                    Cell::Text(&Value::from(paths).to_string()),
                    Cell::Text(&seen_text(state)),
                    view.now().into(),
                    Cell::Text(&Value::from(declared).to_string()),
                    open.began.into(),
                ],
                rows,
            );
            let shape = self.share(Shape {
                collection_epoch: collection.map_or(Stamp::ZERO, |(_, state)| state.epoch),
                paths: written,
            });
            let write = LackedWrite { stamp, epoch: state.epoch(), shape };
            for other in
                (0..view.nodes()).map(NodeId).filter(|other| *other != node && !view.is_left_down(*other))
            {
                match first_with(other, stamp) {
                    Some((arrival, _)) => write_arrival(Some(*arrival), other, stamp, rows),
                    None => self
                        .lacking
                        .entry((other, (intent.collection.clone(), id)))
                        .or_default()
                        .push(write.clone()),
                }
            }
        }
    }

    fn share(&mut self, shape: Shape) -> Arc<Shape> {
        /// Clients may write ever new paths. Forgetting a shape only costs another copy of it.
        const SHAPES_MAX: usize = 1_000;
        if let Some(known) = self.shapes.get(&shape) {
            return Arc::clone(known);
        }
        if self.shapes.len() == SHAPES_MAX {
            self.shapes.clear();
        }
        let shared = Arc::new(shape.clone());
        self.shapes.insert(shape, Arc::clone(&shared));
        shared
    }

    fn abandon_commands(&mut self, has_stopped: impl Fn(NodeId) -> bool, rows: &mut dyn Rows) {
        self.commands.retain(|&(node, _), open| {
            if has_stopped(node) {
                write_unacknowledged(node, &open.command, rows);
            }
            !has_stopped(node)
        });
    }
}

impl Intent<'_> {
    /// Its paths, and those of them that are among the fields of a schema. An operator such as `$add` writes the field above it,
    /// unless it leaves nothing there, as `$remove` does.
    fn paths_among<'a>(
        &self,
        fields: impl Iterator<Item = &'a Pointer>,
        is_written: impl Fn(&Pointer) -> bool,
    ) -> (Vec<String>, Vec<String>) {
        let mut paths = self.paths.clone();
        let mut declared = Vec::new();
        for field in fields {
            let below = format!("{field}/");
            let is_named = paths.extract_if(.., |path| format!("{path}/").starts_with(&below)).count() > 0;
            if is_named && is_written(field) {
                declared.push(field.to_string());
            }
        }
        paths.extend_from_slice(&declared);
        (paths, declared)
    }
}

impl LackedWrite {
    fn receipt(&self, (collection, id): &Key) -> Receipt {
        Receipt {
            collection: collection.clone(),
            collection_epoch: self.shape.collection_epoch,
            id: *id,
            epoch: self.epoch,
            stamp: self.stamp,
            paths: self.shape.paths.clone(),
        }
    }
}

impl Moment {
    fn row(self, table: &RawTable, node: NodeId, cells: &[Cell<'_>], rows: &mut dyn Rows) {
        write_row(table, Some(self), Some(node), cells, rows);
    }

    fn event(self, node: Option<NodeId>, kind: &str, rows: &mut dyn Rows) {
        write_row(&EVENTS, Some(self), node, &[kind.into(), Cell::Empty, Cell::Empty], rows);
    }
}

/// Writes a row. Missing cells at its end are empty.
fn write_row(
    table: &RawTable,
    moment: Option<Moment>,
    node: Option<NodeId>,
    cells: &[Cell<'_>],
    rows: &mut dyn Rows,
) {
    let mut row =
        vec![moment.map(|moment| moment.order).into(), moment.map(|moment| moment.at).into(), node.into()];
    row.extend_from_slice(cells);
    row.resize(row.len().max(table.columns.len()), Cell::Empty);
    rows.write(table, &row);
}

fn write_arrival(moment: Option<Moment>, node: NodeId, stamp: Stamp, rows: &mut dyn Rows) {
    write_row(&ARRIVALS, moment, Some(node), &[Cell::Text(&stamp_text(stamp))], rows);
}

fn write_unacknowledged(node: NodeId, command: &Command, rows: &mut dyn Rows) {
    for Intent { collection, id, kind, paths } in intents(command) {
        let id = id.map(|id| id.to_string());
        let paths = Value::from(paths).to_string();
        let cells =
            [collection.as_str().into(), id.as_deref().into(), Cell::Empty, kind.into(), Cell::Text(&paths)];
        write_row(&WRITES, None, Some(node), &cells, rows);
    }
}

fn write_state(
    now: Moment,
    node: NodeId,
    (collection, id): &Key,
    state: Option<&DocumentState>,
    rows: &mut dyn Rows,
) {
    let id = id.to_string();
    let Some(state) = state else {
        return now.row(&STATES, node, &[collection.as_str(), &id, "removed"].map(Cell::Text), rows);
    };
    let stamps: Value =
        state.stamps().into_iter().map(|(path, stamp)| (path.to_string(), stamp_text(stamp))).collect();
    let dots: Value = state
        .dots()
        .into_iter()
        .map(|(path, stamp)| Value::from([path.to_string(), stamp_text(stamp)]))
        .collect();
    let cells = [
        collection.as_str(),
        &id,
        if state.is_alive() { "exists" } else { "deleted" },
        &Version(state.hash()).to_string(),
        &stamp_text(state.epoch()),
        &seen_text(state),
        &stamps.to_string(),
        &dots.to_string(),
        &state.as_bytes().len().to_string(),
    ];
    now.row(&STATES, node, &cells.map(Cell::Text), rows);
}

fn write_refusal(now: Moment, node: NodeId, reply: &Reply, rows: &mut dyn Rows) {
    match reply {
        Reply::Refused(Refusal::NoSuchDocument) => now.event(Some(node), "absent", rows),
        Reply::Refused(refusal) => {
            now.row(&EVENTS, node, &["refused".into(), Cell::Empty, Cell::Text(&refusal.to_string())], rows);
        }
        _ => {}
    }
}

fn write_notice(now: Moment, node: NodeId, notice: &Notice, rows: &mut dyn Rows) {
    match *notice {
        Notice::Reconciled { peer, outcome, cost, documents, bytes } => {
            let outcome = match outcome {
                Some(SessionOutcome::Equal) => "equal",
                Some(SessionOutcome::Converged) => "converged",
                Some(SessionOutcome::Moved) => "moved",
                Some(SessionOutcome::Unchecked) => "unchecked",
                Some(SessionOutcome::Failed) => "failed",
                None => "given-up",
            };
            let mut cells = vec![peer.into(), outcome.into()];
            cells.extend([cost.bytes, cost.round_trips, cost.items, documents, bytes].map(Cell::Integer));
            now.row(&SESSIONS, node, &cells, rows);
        }
        Notice::Collected { tombstones } => {
            now.row(&EVENTS, node, &["collected".into(), tombstones.into()], rows)
        }
        Notice::Refused { ref why, .. } => {
            now.row(&EVENTS, node, &["refused-from-peer".into(), Cell::Empty, Cell::Text(why)], rows)
        }
        Notice::Clock { .. } => {}
    }
}

fn write_open_sessions(now: Moment, node: NodeId, view: &dyn View<Replica>, rows: &mut dyn Rows) {
    for open in view.state(node).into_iter().flat_map(Replica::open_sessions) {
        let mut cells =
            vec![open.peer.into(), if open.has_compared { "transferring" } else { "open" }.into()];
        let costs =
            [open.cost.bytes, open.cost.round_trips, open.cost.items, open.documents, open.document_bytes];
        cells.extend(costs.map(Cell::Integer));
        now.row(&SESSIONS, node, &cells, rows);
    }
}

fn write_transfer(now: Moment, from: NodeId, to: NodeId, message: &Message, rows: &mut dyn Rows) {
    let (kind, bytes) = match message {
        Message::Open { body, .. } => ("open", HEADER_SIZE + body.len()),
        Message::Step { body, .. } => ("step", HEADER_SIZE + body.len()),
        Message::Sweep { .. } | Message::Swept { .. } => ("sweep", HEADER_SIZE + message.size() as usize),
        Message::Documents { documents, .. } => {
            ("documents", documents.iter().map(|(_, state)| state.as_bytes().len()).sum())
        }
        _ => return,
    };
    now.row(&TRANSFERS, from, &[to.into(), kind.into(), bytes.into()], rows);
}

fn may_write(command: &Command, (name, document): &Key) -> bool {
    match command {
        Command::PutDocument { collection, id, .. }
        | Command::UpdateDocument { collection, id, .. }
        | Command::DeleteDocument { collection, id, .. } => id == document && collection == name,
        Command::AddDocument { collection, .. }
        | Command::WriteDocuments { collection, .. }
        | Command::DeleteMatching { collection, .. } => collection == name,
        _ => false,
    }
}

fn intents(command: &Command) -> Vec<Intent<'_>> {
    let put = |collection, id, document: &Json| {
        let paths = [String::new()].into_iter().chain(fields(document)).collect();
        Intent { collection, id, kind: "put", paths }
    };
    let delete = |collection, id| Intent { collection, id, kind: "delete", paths: Vec::new() };
    match command {
        Command::PutDocument { collection, id, document, .. } => vec![put(collection, Some(*id), document)],
        Command::AddDocument { collection, document } => vec![put(collection, None, document)],
        Command::WriteDocuments { collection, documents } => {
            documents.iter().map(|(id, document)| put(collection, *id, document)).collect()
        }
        Command::UpdateDocument { collection, id, patch, .. } => {
            vec![Intent { collection, id: Some(*id), kind: "update", paths: fields(patch) }]
        }
        Command::DeleteDocument { collection, id, .. } => vec![delete(collection, Some(*id))],
        Command::DeleteMatching { collection, .. } => vec![delete(collection, None)],
        _ => Vec::new(),
    }
}

/// The JSON pointers of all values in a body that are not objects, without `_id`.
fn fields(body: &Json) -> Vec<String> {
    let mut fields = Vec::new();
    let mut open = vec![(String::new(), serde_json::from_str(body.as_str()).unwrap_or_default())];
    while let Some((path, value)) = open.pop() {
        if let Value::Object(members) = value {
            let below = |name: &str| format!("{path}/{}", name.replace('~', "~0").replace('/', "~1"));
            open.extend(members.into_iter().rev().map(|(name, value)| (below(&name), value)));
        } else if path.strip_prefix('/') != Some(ID_FIELD) {
            fields.push(path);
        }
    }
    fields
}

/// A text that sorts like the stamp. As a number, the time would be too long for many readers of CSV.
fn stamp_text(Stamp { time, writer }: Stamp) -> String {
    format!("{time:016x}@{:07}/{:06x}", writer.node().0, writer.life())
}

fn seen_text(state: &DocumentState) -> String {
    state.seen().iter().map(stamp_text).collect::<Vec<_>>().join(" ")
}

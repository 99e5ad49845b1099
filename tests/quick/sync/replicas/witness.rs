//! Watches a world, tells the model of each write, and compares each replica with the model whenever it changes.
//!
//! The version vector of a state tells which writes it has; [`stores`](crate::stores) checks that. The model never forgets a
//! deletion, so the removal of a tombstone must make no difference to readers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{
    CommandId, Context, Dice, Effect, EffectOf, Input, InputOf, Life, NodeId, Protocol, Subject, Time, View,
};
use seedbed_core_documents::replica::{Config, Message, Record, Replica, Reply, Timer, Tombstones};
use seedbed_core_documents::{
    Change, Deletes, DocumentId, DocumentState, Pointer, Record as StoreRecord, Stamp, Store, Writer,
};
use seedbed_sim::{Watch, World};

use super::case::Case;
use super::disks::Disk;
use super::{
    COLLECTION, COLLECTION_DELETED, CREATION_AFTER_REMOVAL, DELETION_IN_ABSENCE, FIELD_COLLECTED,
    LATE_DOCUMENT, LATE_PATCH, OLD_DISK, OLD_FIELD, PATCH_BESIDE_OLD_FIELD, RESTART_AFTER_REMOVAL,
    TOMBSTONE_REMOVED, WRITE_ON_OLD_DISK, replica, store,
};
use crate::model::{CollectionHistory, Document, Epoch, History, Origin, WriteId, Writes};
use crate::operations::{KEYS, Key, Operation, id, schema};
use crate::situations::Situations;

/// What a command is meant to do.
pub(super) enum Intent {
    Write(Operation),
    CreateCollection,
    DeleteCollection,
}

pub(super) struct Witness {
    case: Case,
    pub(super) config: Arc<Config>,
    /// By the numbers of the commands.
    pub(super) intents: Vec<Intent>,
    collection: CollectionHistory,
    documents: BTreeMap<(Epoch, Key), Tracked>,
    /// What each replica has written to its log, whether or not that is synced.
    logged: BTreeMap<NodeId, Logged>,
    writes: BTreeMap<CommandId, WriteId>,
    /// The writes that were acknowledged by replicas that keep their disks.
    acknowledged: Writes,
    /// Whether the present step starts a replica.
    is_starting: bool,
    /// The epoch of the collection in which each write was made, and its stamp.
    spans: Vec<(Stamp, Stamp)>,
    deletions: Vec<Stamp>,
    pub(super) disks: Vec<Disk>,
    pub(super) situations: Situations,
    /// The first failure.
    pub(super) verdict: TestCaseResult,
}

/// One document in one epoch of the collection.
struct Tracked {
    history: History,
    /// The writes in tombstones that any replica has removed. From then on, every replica must behave as if it had them.
    buried: Writes,
    /// The removals of fields that any replica has collected.
    collected: Vec<(Pointer, Stamp)>,
    /// Each state in which the document existed. A late message may hold any of them.
    states: Vec<DocumentState>,
    /// A replica may create the name just before a later tombstone reaches it. If the sender removes that tombstone before it
    /// hears of the creation, it may show the lost document for a while. The model does not say when, so from then on the
    /// replicas must only agree. That happens in less than 1 % of the cases.
    is_undecided: bool,
}

#[derive(Clone, Default)]
struct Logged {
    epoch: Stamp,
    states: BTreeMap<Key, DocumentState>,
    /// Up to which time the replica has recorded that it had all writes of each writer.
    confirmed: BTreeMap<Writer, u64>,
}

impl Logged {
    fn is_confirmed(&self, write: Stamp) -> bool {
        self.confirmed.get(&write.writer).is_some_and(|time| write.time <= *time)
    }
}

impl Tracked {
    fn writes_in(&self, state: Option<&DocumentState>) -> Writes {
        let seen = state.map(DocumentState::seen).unwrap_or_default();
        self.history.stamps().filter(|stamp| seen.covers(*stamp)).map(WriteId::from).collect()
    }

    /// The writes of a replica that has this state, and has kept its disk.
    fn known_with(&self, state: Option<&DocumentState>) -> Writes {
        &self.writes_in(state) | &self.buried
    }

    fn has_collected_field(&self, state: &DocumentState) -> bool {
        self.collected.iter().any(|(path, removal)| {
            !state.seen().covers(*removal) && state.written_at(state.written_last(path)).contains(path)
        })
    }

    fn is_buried(&self, state: &DocumentState) -> bool {
        state.is_alive() && self.writes_in(Some(state)).is_subset(&self.buried)
    }
}

impl Watch<Replica> for Witness {
    fn step(&mut self, world: &World<Replica>, node: NodeId, input: &InputOf<Replica>) {
        match input {
            _ if self.has_survivor() => {}
            Input::Start { .. } => self.is_starting = true,
            Input::Timer { timer: Timer::Round } => self.copy_disk(world, node),
            Input::Message { message, .. } if self.is_late(store(world, node), message) => {
                self.situations.insert(LATE_DOCUMENT);
            }
            _ => {}
        }
    }

    fn stepped(&mut self, world: &World<Replica>, node: NodeId, effects: &VecDeque<EffectOf<Replica>>) {
        if self.verdict.is_ok() && !self.has_survivor() {
            let at = |failure| TestCaseError::fail(format!("{node} at {:?}: {failure}", world.now()));
            self.verdict = self.follow(world, node, effects).map_err(at);
        }
    }

    fn reply(&mut self, _: &World<Replica>, node: NodeId, id: CommandId, reply: &Reply) {
        if self.case.keeps_disk(node) && !matches!(reply, Reply::Refused(_)) {
            self.acknowledged.extend(self.writes.get(&id));
        }
    }
}

impl Witness {
    pub(super) fn new(case: &Case) -> Self {
        Self {
            case: case.clone(),
            config: Arc::new(Replica::config(&case.parameters(), case.nodes).unwrap()),
            intents: Vec::new(),
            collection: CollectionHistory::default(),
            documents: BTreeMap::new(),
            logged: BTreeMap::new(),
            writes: BTreeMap::new(),
            acknowledged: Writes::new(),
            is_starting: false,
            spans: Vec::new(),
            deletions: Vec::new(),
            disks: Vec::new(),
            situations: Situations::new(),
            verdict: Ok(()),
        }
    }

    /// Whether a write is later than a deletion of the collection that it has not seen. `histories/` and `deployed` specify what
    /// becomes of it. Here, the replicas must then only agree.
    fn has_survivor(&self) -> bool {
        self.deletions
            .iter()
            .any(|deletion| self.spans.iter().any(|(epoch, write)| epoch < deletion && deletion < write))
    }

    /// Follows one step of a replica.
    fn follow(
        &mut self,
        world: &World<Replica>,
        node: NodeId,
        effects: &VecDeque<EffectOf<Replica>>,
    ) -> TestCaseResult {
        let mut changed = Vec::new();
        if std::mem::take(&mut self.is_starting) {
            self.on_start(node, store(world, node));
            changed.extend(KEYS.map(|key| (node, key)));
        }
        // The reply to a write follows its record.
        let mut last_change = None;
        for effect in effects {
            match effect {
                Effect::Persist { record: Record::Store(StoreRecord::Changed { change, .. }), .. } => {
                    last_change = Some((self.logged[&node].clone(), change));
                    changed.extend(self.on_change(node, change).into_iter().map(|key| (node, key)));
                }
                Effect::Persist { record: Record::Store(StoreRecord::Collected { ids, .. }), .. } => {
                    for key in ids.iter().copied().map(key_of) {
                        self.on_removal(node, key)?;
                        // Replicas that are down are compared when they start.
                        let up = self.logged.keys().filter(|other| View::state(world, **other).is_some());
                        changed.extend(up.map(|other| (*other, key)));
                    }
                }
                Effect::Persist { record: Record::Versions { confirmed, .. }, .. } => {
                    let logged = self.logged.get_mut(&node).expect("the replica has started");
                    logged.confirmed = confirmed.iter().copied().collect();
                    self.check_confirmed(node)?;
                }
                Effect::Reply {
                    id,
                    reply: Reply::Written { .. } | Reply::Deleted { .. } | Reply::Done,
                    ..
                } => {
                    let (before, change) = last_change.take().expect("a write is logged");
                    self.on_write(world, node, *id, &before, change)?;
                }
                _ => {}
            }
        }
        changed.retain(|_| !self.has_survivor());
        changed.into_iter().try_for_each(|(node, key)| self.compare(world, node, key))
    }

    fn on_start(&mut self, node: NodeId, store: &Store) {
        let epoch = store.collection_states().next().map_or(Stamp::ZERO, |(_, state)| state.epoch);
        let states = store.entries(COLLECTION).map(|(id, state)| (key_of(id), state.clone()));
        self.logged.insert(node, Logged { epoch, states: states.collect(), ..Logged::default() });
        for key in KEYS {
            let (tracked, state) = (self.tracked(epoch, key), store.state(COLLECTION, id(key)));
            match state {
                Some(state) if tracked.is_buried(state) => self.situations.insert(OLD_DISK),
                Some(state) if tracked.has_collected_field(state) => self.situations.insert(OLD_FIELD),
                None if !tracked.buried.is_empty() => self.situations.insert(RESTART_AFTER_REMOVAL),
                _ => false,
            };
        }
    }

    /// Keeps what a replica has, if that is new and all of it is on its disk.
    fn copy_disk(&mut self, world: &World<Replica>, node: NodeId) {
        let Logged { epoch, states, .. } = &self.logged[&node];
        let is_synced = !world.has_unsynced(node) && !self.case.fills_disk(node);
        let is_new =
            || self.disks.iter().rfind(|disk| disk.node == node).is_none_or(|disk| disk.states != *states);
        if self.case.keeps_all_disks()
            && is_synced
            && is_new()
            && store(world, node).collections().next().is_some()
        {
            let epoch = epoch_of(*epoch);
            let known =
                KEYS.map(|key| (key, self.documents[&(epoch, key)].known_with(states.get(key)))).into();
            let log = replica(world, node).records().collect();
            self.disks.push(Disk { node, log, epoch, states: states.clone(), known });
        }
    }

    /// Returns the documents that may have changed.
    fn on_change(&mut self, node: NodeId, change: &Change) -> Vec<Key> {
        let logged = self.logged.get_mut(&node).expect("the replica has started");
        match change {
            Change::Collection { state, .. } if state.epoch == logged.epoch => KEYS.to_vec(),
            Change::Collection { state, .. } => {
                if !logged.states.is_empty() {
                    self.situations.insert(COLLECTION_DELETED);
                }
                *logged = Logged { epoch: state.epoch, ..Logged::default() };
                KEYS.to_vec()
            }
            Change::Document { id, state, .. } => {
                logged.states.insert(key_of(*id), state.clone());
                vec![key_of(*id)]
            }
        }
    }

    fn on_write(
        &mut self,
        world: &World<Replica>,
        node: NodeId,
        command: CommandId,
        before: &Logged,
        change: &Change,
    ) -> TestCaseResult {
        let stamp = change.version();
        prop_assert!(!self.writes.values().any(|other| *other == stamp.into()), "{stamp} is not a new stamp");
        self.writes.insert(command, stamp.into());
        let intent = &self.intents[command.0 as usize];
        match intent {
            Intent::DeleteCollection => self.deletions.push(stamp),
            _ => self.spans.push((before.epoch, stamp)),
        }
        let operation = match intent {
            Intent::Write(operation) => operation.clone(),
            Intent::CreateCollection => {
                self.collection.record_creation(
                    stamp.into(),
                    epoch_of(before.epoch),
                    schema(self.case.deletes),
                );
                return Ok(());
            }
            Intent::DeleteCollection => {
                self.collection.record_deletion(stamp.into());
                return Ok(());
            }
        };
        let Change::Document { id, state, .. } = change else { panic!("{change:?} is not a document") };
        let (key, keeps_disk) = (key_of(*id), self.case.keeps_disk(node));
        let old = before.states.get(key);
        let tracked = self.tracked(before.epoch, key);
        // A document on an old disk has not heard of its deletion.
        let is_old_copy = !keeps_disk && old.is_some_and(DocumentState::is_alive);
        let past = if is_old_copy { tracked.writes_in(old) } else { tracked.known_with(old) };
        let has_earlier_lives = has_taken_over_counters(state, stamp, &tracked.history);
        tracked.history.record(&operation, Origin { stamp, past, has_earlier_lives });

        match old {
            Some(old) if tracked.is_buried(old) => self.situations.insert(WRITE_ON_OLD_DISK),
            Some(old) if tracked.has_collected_field(old) => self.situations.insert(PATCH_BESIDE_OLD_FIELD),
            None if !tracked.buried.is_empty() => self.situations.insert(CREATION_AFTER_REMOVAL),
            _ => false,
        };
        let misses_it = |(other, logged): (&NodeId, &Logged)| {
            self.case.is_absent(*other, world.now().since(Time::ZERO).as_millis())
                && logged.states.get(key).is_some_and(DocumentState::is_alive)
        };
        if matches!(operation, Operation::Delete) && self.logged.iter().any(misses_it) {
            self.situations.insert(DELETION_IN_ABSENCE);
        }
        match (operation, old) {
            (Operation::Patch(_), Some(old)) => self.on_patch(node, key, old, state),
            _ => Ok(()),
        }
    }

    /// Checks the collection of removed fields, which shows as a field whose last write is earlier than before.
    fn on_patch(
        &mut self,
        node: NodeId,
        key: Key,
        old: &DocumentState,
        new: &DocumentState,
    ) -> TestCaseResult {
        let epoch = self.logged[&node].epoch;
        let tracked = self.documents.get_mut(&(epoch_of(epoch), key)).expect("the patch is recorded");
        let mut collected = Vec::new();
        for stamp in tracked.history.stamps() {
            let is_collected =
                |path: &Pointer| old.written_last(path) == stamp && new.written_last(path) < stamp;
            collected
                .extend(old.written_at(stamp).into_iter().filter(is_collected).map(|path| (path, stamp)));
        }
        if collected.is_empty() {
            return Ok(());
        }
        prop_assert_ne!(self.case.tombstones, Tombstones::Kept, "a removed field is collected");
        self.situations.insert(FIELD_COLLECTED);
        let members = self
            .logged
            .iter()
            .filter(|(member, logged)| self.case.keeps_disk(**member) && logged.epoch == epoch);
        for (path, removal) in &collected {
            for (member, logged) in members.clone() {
                let known = tracked.known_with(logged.states.get(key));
                prop_assert!(known.contains(&(*removal).into()), "{member} lacks the removal of {path}");
            }
            if tracked.history.defeats_unseen((*removal).into(), &path.to_string()) {
                self.situations.insert(LATE_PATCH);
            }
        }
        tracked.collected.extend(collected);

        // Any earlier state may still come, in a message or from a backup.
        let known = tracked.writes_in(Some(new));
        for earlier in
            tracked.states.iter().filter(|earlier| tracked.writes_in(Some(earlier)).is_subset(&known))
        {
            let mut merged = earlier.clone();
            merged.join(new);
            prop_assert_eq!(merged.body(id(key)), new.body(id(key)), "an earlier state changes the document");
        }
        Ok(())
    }

    fn on_removal(&mut self, node: NodeId, key: Key) -> TestCaseResult {
        prop_assert_ne!(self.case.tombstones, Tombstones::Kept, "a tombstone is removed");
        self.situations.insert(TOMBSTONE_REMOVED);
        let logged = self.logged.get_mut(&node).expect("the replica has started");
        let (epoch, tombstone) = (logged.epoch, logged.states.remove(key));
        prop_assert!(tombstone.as_ref().is_some_and(|state| !state.is_alive()), "{key} was not a tombstone");
        let seen = tombstone.as_ref().map(DocumentState::seen).unwrap_or_default();
        prop_assert!(seen.writes().all(|write| logged.is_confirmed(write)), "{key} has unconfirmed writes");
        let tracked = self.tracked(epoch, key);
        let writes = tracked.writes_in(tombstone.as_ref());
        tracked.buried.extend(writes);
        tracked.is_undecided |= tracked.history.defeats_unknown_creation(&tracked.buried);
        Ok(())
    }

    /// A replica takes a missing document for a deleted one if its writes are confirmed. So it must have had those writes.
    fn check_confirmed(&self, node: NodeId) -> TestCaseResult {
        // A write that was lost with a disk may count as confirmed.
        if !self.case.keeps_all_disks() {
            return Ok(());
        }
        let logged @ Logged { epoch, states, .. } = &self.logged[&node];
        for key in KEYS {
            let Some(tracked) = self.documents.get(&(epoch_of(*epoch), key)) else { continue };
            let known = tracked.known_with(states.get(key));
            let claimed =
                tracked.history.stamps().filter(|write| logged.is_confirmed(*write)).map(WriteId::from);
            let all: Writes = claimed.chain(known.iter().copied()).collect();
            // It may have ignored a second deletion.
            if all != known && !tracked.is_undecided {
                prop_assert_eq!(
                    tracked.history.document(&known),
                    tracked.history.document(&all),
                    "{} is confirmed too early",
                    key
                );
            }
        }
        Ok(())
    }

    /// Compares what a replica shows with the model.
    fn compare(&mut self, world: &World<Replica>, node: NodeId, key: Key) -> TestCaseResult {
        let (store, epoch) = (store(world, node), self.logged[&node].epoch);
        let state = store.state(COLLECTION, id(key));
        let tracked = self.tracked(epoch, key);
        tracked
            .states
            .extend(state.filter(|state| state.is_alive() && !tracked.states.contains(state)).cloned());
        // Documents may arrive before the creation of their collection.
        if !self.case.keeps_disk(node) || store.collections().next().is_none() {
            return Ok(());
        }
        let tracked = &self.documents[&(epoch_of(epoch), key)];
        self.expect(store, key, tracked, &tracked.known_with(state))?;
        if state.is_some_and(DocumentState::is_alive) || tracked.is_undecided {
            return Ok(());
        }
        // A world rarely delivers the worst message at the worst time. So a copy of the replica gets all that may still come.
        let late = tracked.states.iter().filter(|state| tracked.is_buried(state)).cloned();
        let change =
            |state| Change::Document { collection: COLLECTION.parse().unwrap(), epoch, id: id(key), state };
        let changes: Vec<Change> = late.map(change).collect();
        if !changes.is_empty() {
            let copy = after_message(world, node, Message::Push { changes });
            prop_assert_eq!(
                Document::read(copy.store(), COLLECTION, key),
                None,
                "a late message brings it back"
            );
        }
        Ok(())
    }

    fn expect(&self, store: &Store, key: Key, tracked: &Tracked, known: &Writes) -> TestCaseResult {
        if tracked.is_undecided {
            return Ok(());
        }
        let (shown, expected) = (Document::read(store, COLLECTION, key), tracked.history.document(known));
        // An update of an old copy revives the fields of that copy. The later ones have gone with the tombstone.
        if !self.case.keeps_all_disks() && self.case.deletes == Deletes::YieldToUpdates {
            prop_assert_eq!(shown.is_some(), expected.is_some(), "{} at {}", key, store.writer());
        } else {
            prop_assert_eq!(shown, expected, "{} at {}", key, store.writer());
        }
        Ok(())
    }

    /// The replicas agree. They must show the result of all acknowledged writes, and of any others that have survived.
    pub(super) fn finish(&mut self, world: &World<Replica>) -> TestCaseResult {
        if self.has_survivor() {
            return Ok(());
        }
        let store = store(world, NodeId(0));
        let (_, state) = store.collection_states().next().expect("a collection");
        let mut known = self.acknowledged.clone();
        known.extend([state.epoch, state.version()].map(WriteId::from));
        prop_assert_eq!(epoch_of(state.epoch), self.collection.epoch(&known));
        prop_assert_eq!(store.collections().next().map(|(_, schema)| schema), self.collection.schema(&known));
        for key in KEYS {
            let tracked = &self.documents[&(epoch_of(state.epoch), key)];
            let mut known = tracked.known_with(store.state(COLLECTION, id(key)));
            known.extend(
                tracked.history.stamps().map(WriteId::from).filter(|write| self.acknowledged.contains(write)),
            );
            self.expect(store, key, tracked, &known)?;
        }
        self.situations.extend(self.documents.values().flat_map(|tracked| tracked.history.conflicts()));
        Ok(())
    }

    pub(super) fn has_collected_field(&self, epoch: Epoch, key: Key, state: &DocumentState) -> bool {
        self.documents[&(epoch, key)].has_collected_field(state)
    }

    /// None if the model cannot tell what the document is.
    pub(super) fn history(&self, epoch: Epoch, key: Key) -> Option<&History> {
        let tracked = &self.documents[&(epoch, key)];
        (!tracked.is_undecided).then_some(&tracked.history)
    }

    fn tracked(&mut self, epoch: Stamp, key: Key) -> &mut Tracked {
        self.documents.entry((epoch_of(epoch), key)).or_insert_with(|| Tracked {
            history: History::new(key, self.case.deletes),
            buried: Writes::new(),
            collected: Vec::new(),
            states: Vec::new(),
            is_undecided: false,
        })
    }

    /// Whether a message holds a document whose tombstone the store has removed.
    fn is_late(&self, store: &Store, message: &Message) -> bool {
        let is_late = |id: &DocumentId, state: &DocumentState| {
            let mut tracked = self.documents.iter().filter(|((_, key), _)| *key == key_of(*id));
            store.state(COLLECTION, *id).is_none()
                && tracked.any(|(_, tracked)| {
                    !tracked.writes_in(Some(state)).is_empty() && tracked.is_buried(state)
                })
        };
        match message {
            Message::Documents { documents, .. } => documents.iter().any(|(id, state)| is_late(id, state)),
            Message::Push { changes } => changes
                .iter()
                .any(|change| matches!(change, Change::Document { id, state, .. } if is_late(id, state))),
            _ => false,
        }
    }
}

/// A replica decides for itself when it has all writes of its earlier lives. It shows that by replacing their parts of a counter.
fn has_taken_over_counters(state: &DocumentState, write: Stamp, history: &History) -> bool {
    let written = state.written_at(write);
    let is_earlier_life =
        |other: &Stamp| other.writer != write.writer && other.writer.node() == write.writer.node();
    let mut kept = history.stamps().filter(is_earlier_life).flat_map(|other| state.written_at(other));
    !kept.any(|path| written.contains(&path) && path.to_string().ends_with("/n"))
}

/// A copy of a replica that has got this message from another member.
fn after_message(world: &World<Replica>, node: NodeId, message: Message) -> Replica {
    let mut copy = replica(world, node).clone();
    let (from, (now, wall)) = (copy.others()[0], world.clocks(node));
    let (dice, mut effects) = (Dice::new(world.keys(), node, Life(0), 0), VecDeque::new());
    copy.step(
        Input::Message { from, message, blob: None },
        &mut Context::new(now, wall, node, dice, &mut effects),
    );
    copy
}

fn epoch_of(stamp: Stamp) -> Epoch {
    (stamp != Stamp::ZERO).then(|| stamp.into())
}

fn key_of(document: DocumentId) -> Key {
    KEYS.into_iter().find(|key| id(key) == document).expect("clients write no other documents")
}

//! Finds the state that each read of a single document has shown, and has it judged.
//!
//! A reply waits for the disk, and the document may change meanwhile. A read of several copies takes its value in a later step than
//! that of its command. So the probe keeps each state that the read may have shown, and tells them apart by their versions.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Findings, NodeId, Time};

use super::acknowledged::Content;
use super::guarantees::{Answer, Guarantees, Outcome};
use super::reading::{Mark, Reading};
use super::spreading::{Spreading, collection_epoch};
use super::staleness::Staleness;
use super::{DocumentLife, WorldView, nodes};
use crate::replica::{Command, Reply};
use crate::store::{Change, Receipt, Store};
use crate::{DocumentId, DocumentState, Name, Refusal};

/// The maximum number of merges that the probe considers for one read.
const STATES_MAX: usize = 64;

/// Measures what reads lack. It must see every step.
#[derive(Clone, Debug)]
pub(super) struct Reads {
    /// The reads without a reply, by node.
    open: Vec<OpenReads>,
    staleness: Staleness,
    pub(super) guarantees: Guarantees,
}

#[derive(Clone, Debug, Default)]
struct OpenReads {
    /// These have taken their values, and wait only for the disk.
    of_one_copy: OrderedMap<CommandId, OpenRead>,
    of_quorum: OrderedMap<CommandId, OpenRead>,
}

#[derive(Clone, Debug)]
struct OpenRead {
    collection: Name,
    id: DocumentId,
    began: Time,
    /// What it may have read, oldest first. None stands for neither a document nor a tombstone.
    states: Vec<Option<DocumentState>>,
}

impl Reads {
    pub(super) fn new(nodes: u32, measured_from: Time) -> Self {
        Self {
            open: vec![OpenReads::default(); nodes as usize],
            staleness: Staleness::default(),
            guarantees: Guarantees::new(measured_from),
        }
    }

    /// A command has reached a node, which has not handled it yet.
    pub(super) fn on_command(
        &mut self,
        node: NodeId,
        number: CommandId,
        command: &Command,
        view: WorldView<'_>,
    ) {
        let Command::GetDocument { collection, id } = command.without_copies() else { return };
        let state = view
            .state(node)
            .and_then(|replica| replica.readable_store().ok()?.state(collection.as_str(), *id));
        let read = OpenRead {
            collection: collection.clone(),
            id: *id,
            began: view.now(),
            states: vec![state.cloned()],
        };
        let open = &mut self.open[node.0 as usize];
        let reads = if command.has_copies() { &mut open.of_quorum } else { &mut open.of_one_copy };
        reads.insert(number, read);
    }

    /// A step has changed the store of a node.
    pub(super) fn on_change(&mut self, node: NodeId, store: &Store) {
        for read in self.open[node.0 as usize].of_quorum.values_mut() {
            let state = store.state(read.collection.as_str(), read.id);
            if read.states.last().map(Option::as_ref) != Some(state) {
                read.states.push(state.cloned());
            }
        }
    }

    /// A member answers a coordinator whose disk is full. That merges the answer only for its reply, so its store does not show it.
    pub(super) fn on_answer_to_full_disk(&mut self, node: NodeId, changes: &[Change]) {
        for read in self.open[node.0 as usize].of_quorum.values_mut() {
            for change in changes {
                let Change::Document { collection, id, state, .. } = change else { continue };
                if (collection, *id) != (&read.collection, read.id) {
                    continue;
                }
                // Any of the earlier answers may be lost.
                for earlier in read.states.clone() {
                    let mut merged = state.clone();
                    earlier.iter().for_each(|earlier| _ = merged.join(earlier));
                    if !read.states.iter().flatten().any(|known| *known == merged)
                        && read.states.len() < STATES_MAX
                    {
                        read.states.push(Some(merged));
                    }
                }
            }
        }
    }

    /// A node has answered a command that only reads.
    pub(super) fn on_reply(
        &mut self,
        (node, number): (NodeId, CommandId),
        reply: &Reply,
        spreading: &Spreading,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let open = &mut self.open[node.0 as usize];
        let read = open.of_one_copy.remove(&number).or_else(|| open.of_quorum.remove(&number));
        let Some(OpenRead { collection, id, began, states }) = read else { return };
        let Some(replica) = view.state(node) else { return };
        let mut states = states.into_iter().rev();
        let (outcome, state) = match reply {
            Reply::Document(found) => {
                // Only a Byzantine replica shows a state that it never had.
                let Some(state) = states.flatten().find(|state| state.has_version(&found.version.0)) else {
                    return;
                };
                (Outcome::Document(found.version, state.clone()), Some(state))
            }
            Reply::Refused(Refusal::NoSuchDocument) => {
                let absent = states.find(|state| state.as_ref().is_none_or(|state| !state.is_alive()));
                (Outcome::Absent, absent.flatten())
            }
            _ => return,
        };
        let marks = state.as_ref().map(|state| Mark::of_state(state, replica)).unwrap_or_default();
        let epoch = collection_epoch(replica.store(), &collection).unwrap_or_default();
        let life = (collection, epoch, id);
        self.staleness.on_read(
            &life,
            began,
            &Reading::new(state.as_ref(), spreading.deleted(&life)),
            findings,
        );
        self.guarantees.on_reply(Answer { node, id: number, life, outcome, marks });
    }

    /// A node has acknowledged a write or a deletion.
    pub(super) fn on_acknowledged(
        &mut self,
        (node, number): (NodeId, CommandId),
        (receipt, content, overruled): (&Receipt, Content<'_>, Vec<Mark>),
        is_single: bool,
        spreading: &Spreading,
        view: WorldView<'_>,
    ) {
        let Some(replica) = view.state(node) else { return };
        let mut marks = Mark::of_write(receipt.stamp, &receipt.paths, &receipt.collection, replica);
        // The marks of one lane must ascend.
        marks.extend(overruled.into_iter().rev());
        let life = (receipt.collection.clone(), receipt.collection_epoch, receipt.id);
        // A write that has lost at once has set no path, and must not be taken for a deletion.
        let meant = receipt.paths.is_empty().then(|| content.paths());
        if self.staleness.on_acknowledged(
            &life,
            &marks,
            meant.as_deref().unwrap_or(&receipt.paths),
            view.now(),
        ) {
            self.prune(&life, spreading, view);
        }
        if is_single {
            let outcome = Outcome::Written(receipt.stamp);
            self.guarantees.on_reply(Answer { node, id: number, life, outcome, marks });
        }
    }

    /// A node has stopped, and will answer none of its commands.
    pub(super) fn on_down(&mut self, node: NodeId) {
        self.open[node.0 as usize] = OpenReads::default();
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        self.staleness.report(findings);
        self.guarantees.report(findings);
    }

    /// Keeps only the writes of a document that some replica or open read lacks. A replica that is down may lack any.
    fn prune(&mut self, life: &DocumentLife, spreading: &Spreading, view: WorldView<'_>) {
        let (collection, _, id) = life;
        let members = nodes(view).filter(|node| !view.is_left_down(*node));
        let of_replicas = members.map(|node| view.state(node)?.store().state(collection.as_str(), *id));
        let open = self.open.iter().flat_map(|open| open.of_one_copy.values().chain(open.of_quorum.values()));
        let reads = open.filter(|read| read.id == *id && read.collection == *collection);
        let of_reads = reads.flat_map(|read| &read.states).map(Option::as_ref);
        let deleted = spreading.deleted(life);
        let answers: Vec<_> = of_replicas.chain(of_reads).map(|state| Reading::new(state, deleted)).collect();
        self.staleness.prune(life, &answers);
    }
}

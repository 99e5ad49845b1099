//! One side of a session, and the transfer of the documents that it finds.

use std::collections::VecDeque;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;

use crate::reconcile::{self, Entry, Session, SessionOutcome};
use crate::replica::flow::channel::Position;
use crate::{DocumentId, DocumentState, Name, Stamp, VersionVector};

/// The maximum number of replaced entries that a session remembers. The next session finds the documents of the others.
const REPLACED_MAX: usize = 1 << 16;

/// The state of the replica at the start of a session.
pub(in crate::replica) struct SessionStart {
    pub(in crate::replica) epoch: Stamp,
    pub(in crate::replica) local_version: VersionVector,
    pub(in crate::replica) arrival: u64,
}

/// One side of a session, and the transfer of the documents that it finds.
#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct Exchange {
    pub(in crate::replica) peer: NodeId,
    pub(in crate::replica) collection: Name,
    pub(in crate::replica) epoch: Stamp,
    pub(in crate::replica) session: Session,
    /// Whether no answer has arrived or been sent yet.
    pub(in crate::replica) is_fresh: bool,
    /// False once another lap has begun: see `settling`.
    #[serde(skip)]
    pub(in crate::replica) is_of_present_lap: bool,
    /// How often the last message was sent.
    pub(in crate::replica) attempts: u8,
    /// The end of the last message in the channel to the peer.
    #[serde(skip)]
    pub(in crate::replica) sent_up_to: Position,
    pub(in crate::replica) give: VecDeque<DocumentId>,
    /// The documents that have changed while the session looks for differences, by the shorts of their earlier entries.
    #[serde(skip)]
    replaced: OrderedMap<u64, DocumentId>,
    /// If set, all documents after this one are still to be sent.
    pub(in crate::replica) give_all: Option<Option<DocumentId>>,
    /// Whether both sides send all their documents.
    pub(in crate::replica) is_full: bool,
    /// The batch in transfer, and whether it is the last one.
    pub(in crate::replica) batch: Option<(Vec<DocumentId>, bool)>,
    /// The size of the documents in that batch, in bytes.
    #[serde(skip)]
    pub(in crate::replica) batch_bytes: usize,
    /// The number of the batch in transfer, or of the next one.
    pub(in crate::replica) number: u32,
    pub(in crate::replica) gave_all: bool,
    /// The number of the next batch from the peer.
    pub(in crate::replica) awaited: u32,
    pub(in crate::replica) took_all: bool,
    /// Whether this replica has refused nothing from the peer.
    pub(in crate::replica) is_whole: bool,
    /// Whether the peer has refused nothing.
    pub(in crate::replica) is_taken_whole: bool,
    /// The version of the peer's database, if its collection is to replace the local one.
    pub(in crate::replica) replaces: Option<u64>,
    /// The documents that are to replace the local ones, as far as they have arrived.
    pub(in crate::replica) staged: Option<Vec<(DocumentId, DocumentState)>>,
    /// The version vector of this replica at the start of the session.
    pub(in crate::replica) local_version: VersionVector,
    /// The version vector of the peer.
    pub(in crate::replica) peer_version: VersionVector,
    /// The last change of this replica at the start of the session.
    pub(in crate::replica) arrival: u64,
    pub(in crate::replica) documents: u64,
    pub(in crate::replica) bytes: u64,
}

impl Exchange {
    pub(in crate::replica) fn new(
        peer: NodeId,
        collection: Name,
        session: Session,
        replica: SessionStart,
    ) -> Self {
        let SessionStart { epoch, local_version, arrival } = replica;
        Self {
            peer,
            collection,
            epoch,
            session,
            is_fresh: true,
            is_of_present_lap: true,
            attempts: 1,
            sent_up_to: 0,
            give: VecDeque::new(),
            replaced: OrderedMap::new(),
            give_all: None,
            is_full: false,
            batch: None,
            batch_bytes: 0,
            number: 0,
            gave_all: false,
            awaited: 0,
            took_all: false,
            is_whole: true,
            is_taken_whole: true,
            replaces: None,
            staged: None,
            local_version,
            peer_version: VersionVector::default(),
            arrival,
            documents: 0,
            bytes: 0,
        }
    }

    /// The version vector for the first answer; empty if it equals the peer's.
    pub(in crate::replica) fn answering(&self) -> VersionVector {
        if self.local_version == self.peer_version {
            VersionVector::default()
        } else {
            self.local_version.clone()
        }
    }

    /// Whether the session proves that both sides held the same documents, apart from those that they
    /// exchanged.
    pub(in crate::replica) fn is_proof(&self) -> bool {
        match self.session.ended() {
            // The removal of a tombstone cannot be undone, so it never rests on a custom method.
            _ if self.session.is_custom() => false,
            Some(SessionOutcome::Equal | SessionOutcome::Converged) => !self.session.overwrites(),
            Some(SessionOutcome::Unchecked) => self.is_full,
            _ => false,
        }
    }

    /// Remembers the entry of a document that has changed. A method may yet find that the peer lacks that entry.
    pub(in crate::replica) fn note_replaced(&mut self, entry: &Entry) {
        if self.session.ended().is_none() && self.replaced.len() < REPLACED_MAX {
            self.replaced.insert(entry.short(), entry.id);
        }
    }

    /// Records the results of a session message.
    pub(in crate::replica) fn note(&mut self, step: &mut reconcile::SessionStep) {
        if step.restarted {
            self.give.clear();
            self.give_all = None;
            self.is_full = false;
        }
        self.give.extend(step.give.drain(..));
        self.give.extend(step.give_replaced.iter().filter_map(|short| self.replaced.get(short)));
        if step.give_all {
            self.give_all = Some(None);
            self.is_full = !self.session.overwrites();
        }
        if step.replace.is_some() {
            self.replaces = step.replace;
            self.staged = Some(Vec::new());
        }
    }

    pub(in crate::replica) fn is_over(&self) -> bool {
        match self.session.ended() {
            None => false,
            Some(SessionOutcome::Equal) => true,
            Some(_) => self.gave_all && self.took_all,
        }
    }
}

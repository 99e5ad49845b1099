//! The checks that compare each reply with what its replica has shown of the document before.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Findings, NodeId, Time};

use super::acknowledged::Acknowledged;
use crate::replica::DocumentView;
use crate::{DocumentId, Name, Stamp};

pub(super) const WRITES_EXCEED_READS: &str = "writes-exceed-reads";
pub(super) const MONOTONE_READS: &str = "monotone-reads";

/// The write of each document that each replica has last shown to a client.
#[derive(Clone, Debug, Default)]
pub(super) struct Shown {
    last: OrderedMap<(NodeId, Name, DocumentId), Stamp>,
    /// For each open read of several copies, what its replica had shown when it began.
    before_quorum: OrderedMap<(NodeId, CommandId), Option<Stamp>>,
    pub(super) compared_writes: u64,
    pub(super) compared_reads: u64,
}

impl Shown {
    /// A read of several copies begins. Replies to later commands may overtake it, and say nothing about what it must show.
    pub(super) fn on_quorum_read(
        &mut self,
        node: NodeId,
        number: CommandId,
        collection: &Name,
        id: DocumentId,
    ) {
        self.before_quorum.insert((node, number), self.last.get(&(node, collection.clone(), id)).copied());
    }

    /// A read has ended, with or without a document.
    pub(super) fn on_read_ended(&mut self, node: NodeId, number: CommandId) {
        self.before_quorum.remove(&(node, number));
    }

    pub(super) fn on_read(
        &mut self,
        (node, number): (NodeId, CommandId),
        collection: &Name,
        (found, has_full_disk): (&DocumentView, bool),
        now: Time,
        findings: &mut Findings,
    ) {
        let &DocumentView { id, stamp, .. } = found;
        let key = (node, collection.clone(), id);
        let before = if let Some(before) = self.before_quorum.remove(&(node, number)) {
            // A coordinator with a full disk cannot keep what the members have told it.
            if !has_full_disk {
                self.raise(key, stamp);
            }
            before
        } else {
            self.last.insert(key, stamp)
        };
        let Some(before) = before else { return };
        self.compared_reads += 1;
        if before > stamp {
            findings.violation(MONOTONE_READS, now, || {
                format!("{node} returned {id} with the write {before}, and later with {stamp}")
            });
        }
    }

    /// If the reply is not in the order of the commands, what was shown before it may be from after the write.
    pub(super) fn on_written(
        &mut self,
        node: NodeId,
        write: &Acknowledged<'_>,
        is_in_order: bool,
        now: Time,
        findings: &mut Findings,
    ) {
        let &Acknowledged { collection, id, stamp: Some(stamp), .. } = write else { return };
        let key = (node, collection.clone(), id);
        if !is_in_order {
            return self.raise(key, stamp);
        }
        let Some(before) = self.last.insert(key, stamp) else { return };
        self.compared_writes += 1;
        if before >= stamp {
            findings.violation(WRITES_EXCEED_READS, now, || {
                format!("{node} wrote {id} with the stamp {stamp}, after it had already shown {before}")
            });
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.last.retain(|(other, ..), _| *other != node);
    }

    fn raise(&mut self, key: (NodeId, Name, DocumentId), stamp: Stamp) {
        let last = self.last.entry(key).or_default();
        *last = stamp.max(*last);
    }
}

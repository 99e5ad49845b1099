//! Stamps: a summary of a replica's history, in a small blob beside a message.
//!
//! Replicas of release 231e01b ignore such a blob, and send none. So both kinds work in one group, whatever the version of
//! their machine is.

use seedbed_contract::{Blob, Machine, NodeId, Protocol};
use seedbed_core_elections::raft::{self, Position};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::group::{Cx, Group};
use super::lineage::{Lineage, TermMark};
use super::messages::Message;
use super::recovery::RecoveryReport;

/// A summary of the sender's history, by which the receiver detects another log or a fork.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct LogStamp {
    pub(super) identity: Option<u64>,
    /// Whether the sender knows a committed entry. Until then, the log of another first leader may replace its own.
    pub(super) is_established: bool,
    /// The highest version that a lost write may have had. The next leader must hand out only higher versions.
    pub(super) version_floor: u64,
    /// A committed entry that no voter holds any more.
    pub(super) lost_commit: Position,
    /// From a leader: the marks of its own term, and of the entries that the message names.
    pub(super) marks: Vec<TermMark>,
    pub(super) detail: StampDetail,
}

/// The part of a stamp that only some kinds of messages need.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum StampDetail {
    None,
    /// With `Returned`: the sender's incarnation.
    Question(u64),
    /// With `Seen`: the incarnation that has asked, and the sender's report.
    Answer {
        question: u64,
        report: Box<RecoveryReport>,
    },
    /// With `Offer`: the lineage of the snapshot.
    Lineage(Box<Lineage>),
}

/// The last stamp without a detail, encoded. Nearly every message gets the same one.
#[derive(Clone, Debug)]
pub(super) struct CachedStamp {
    stamp: LogStamp,
    blob: Blob,
}

impl LogStamp {
    pub(super) fn decode(blob: &Blob) -> Option<Self> {
        postcard::from_bytes(blob.bytes()?).ok()
    }

    pub(super) fn lineage(&self) -> Option<&Lineage> {
        match &self.detail {
            StampDetail::Lineage(lineage) => Some(lineage),
            _ => None,
        }
    }

    fn encode(&self) -> Option<Blob> {
        postcard::to_vec(self).ok().map(Blob::new)
    }
}

impl<M: Machine> Group<M> {
    /// Sends a message with a stamp, without waiting for the disk. `terms` are those of the entries that it names, in order.
    pub(super) fn send_stamped(
        &mut self,
        to: NodeId,
        message: <Self as Protocol>::Message,
        terms: &[u64],
        detail: StampDetail,
        cx: &mut Cx<'_, M>,
    ) {
        match self.stamp_blob(terms, detail) {
            Some(blob) => cx.send_blob_now(to, message, blob),
            None => cx.send_now(to, message),
        }
    }

    /// Stamps the messages of the election among the effects after the first `count`. The answer to a heartbeat needs no
    /// stamp, because only a node of the same log answers.
    pub(super) fn stamp_election_messages(&mut self, count: usize, cx: &mut Cx<'_, M>) {
        for (message, blob) in cx.messages_since(count) {
            if !matches!(message, Message::Election { message: raft::Message::HeartbeatAck { .. }, .. }) {
                *blob = self.stamp_blob(&[], StampDetail::None);
            }
        }
    }

    fn stamp_blob(&mut self, terms: &[u64], detail: StampDetail) -> Option<Blob> {
        if !self.handles_disk_loss() {
            return None;
        }
        let mut terms = SmallVec::<u64, 4>::from(terms);
        terms.extend(self.leads().then(|| self.term()));
        terms.dedup();
        let stamp = LogStamp {
            identity: self.lineage.identity,
            is_established: self.known_commit().index > 0,
            version_floor: self.history.version_floor,
            lost_commit: self.lost_commit,
            marks: terms.into_iter().filter_map(|term| self.lineage.mark_of_term(term)).collect(),
            detail,
        };
        if stamp.detail != StampDetail::None {
            return stamp.encode();
        }
        if self.last_stamp.as_ref().is_none_or(|last| last.stamp != stamp) {
            self.last_stamp = Some(CachedStamp { blob: stamp.encode()?, stamp });
        }
        self.last_stamp.as_ref().map(|last| last.blob.clone())
    }
}

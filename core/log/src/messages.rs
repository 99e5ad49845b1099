//! The messages, commands, replies, records, timers and notices of a group.

use bytes::Bytes;
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Blob, Data, Lane, NodeId, Page, Wire, variant};
use seedbed_core_elections::raft::{self, Position};
use serde::{Deserialize, Serialize};

use super::entry::{Request, SharedEntry};
use super::members::{MemberChange, Membership};
use super::signals::{SIGNAL_KIND, signal_kind};

/// The last entry and the last committed entry of the sender's log. Each message of the election carries both, so that heartbeats
/// show who lacks entries.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Tip {
    /// The last entry.
    pub last: Position,
    /// The last entry that is known to be committed.
    pub committed: Position,
}

/// A request of a client, or of another node for its client.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Ask<E, Q> {
    /// Appends an entry.
    Change {
        /// Identifies the request, so that it counts once.
        request: Request,
        /// The entry.
        entry: E,
    },
    /// A linearizable read: its answer reflects all changes that were answered before.
    Query(Q),
    /// A read from the state of any replica, which may be stale.
    ReadLocal(Q),
    /// Changes the members.
    Members(MemberChange),
    /// Lists the members.
    Status,
    /// Transfers the leadership to this voter.
    Transfer(NodeId),
}

/// The result of an [`Ask`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Outcome<A> {
    /// The machine has answered the request.
    Done {
        /// The entry that the request became, or the last entry that a read has seen.
        index: u64,
        /// The answer of the machine.
        answer: A,
    },
    /// The leader's view of the group, which answers a request about the members.
    Status(Box<GroupStatus>),
    /// The request was refused or has timed out, for this reason.
    Refused(Refusal),
}

/// A group as its leader sees it.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct GroupStatus {
    /// The leader.
    pub leader: NodeId,
    /// The leader's term.
    pub term: u64,
    /// The last committed entry.
    pub committed: u64,
    /// The members.
    pub members: Membership,
    /// For each member that answers the leader's heartbeats, the last entry that it is known to have on disk.
    pub matched: Vec<(NodeId, u64)>,
}

/// A command of a client to a node.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command<E, Q> {
    /// Appends an entry, and answers once it is committed and applied.
    Change {
        /// The entry.
        entry: E,
        /// A random number that the client repeats with the command, so that it has one effect even if the client sends it
        /// to several nodes.
        key: Option<u64>,
    },
    /// A linearizable read: its answer reflects all changes that were answered before.
    Query(Q),
    /// A read from the state of the node that is asked, which may be stale.
    ReadLocal(Q),
    /// Changes the members.
    Members(MemberChange),
    /// Lists the members.
    Status,
    /// Transfers the leadership to this voter.
    Transfer(NodeId),
}

/// A message between two nodes.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Message<E, Q, A> {
    /// A message of the election, such as the paper's `RequestVote` or a heartbeat.
    #[doc(alias = "RequestVote")]
    Election {
        /// The message.
        message: raft::Message,
        /// The end of the sender's log, and its last committed entry.
        tip: Tip,
    },
    /// To a follower: entries, which follow on `after`. This is the paper's `AppendEntries`.
    #[doc(alias = "AppendEntries")]
    Append {
        /// The leader's term.
        term: u64,
        /// The entry before the new ones: the paper's `prevLogTerm` and `prevLogIndex`.
        after: Position,
        /// The entries.
        entries: Vec<SharedEntry<E>>,
        /// The last committed entry: the paper's `leaderCommit`, with its term.
        committed: Position,
    },
    /// To the leader: the follower has all entries up to this one on disk. This is the reply to `AppendEntries` with
    /// `success` set. A deposed leader gets it too, with the later term and no entry.
    #[doc(alias = "AppendEntriesResponse")]
    Appended {
        /// The follower's term.
        term: u64,
        /// The last entry that both have. The leader takes it as the paper's `matchIndex`.
        matched: u64,
        /// Whether the leader may count this towards a commit. It may not while the follower may have forgotten votes or entries.
        counts: bool,
    },
    /// To the leader: the follower lacks the entry on which the others should follow. This is the reply that rejects
    /// `AppendEntries` because the consistency check has failed (paper 5.3).
    #[doc(alias = "AppendEntriesResponse")]
    Lacking {
        /// The follower's term.
        term: u64,
        /// The index of the missing entry: the `prevLogIndex` of the rejected message.
        after: u64,
        /// The last entry that both may have. The leader sets `nextIndex` back to there at once, and not entry by entry.
        common: Position,
    },
    /// From a node to itself: the entries that it has written are durable.
    Stored {
        /// The term in which the node wrote the entries.
        term: u64,
        /// The index of the last durable entry, or 0 if a follower only tests whether its full disk has room again.
        last: u64,
    },
    /// From a node to itself: its term and vote are durable.
    Kept(raft::Record),
    /// From a node to itself: there are more entries to apply.
    Apply,
    /// From a node to itself: the pages of a checkpoint so far are durable, so it may write the next one or finish.
    Save,
    /// From a node to itself: the leader's snapshot up to this entry is durable, and can be installed.
    Install(Position),
    /// To a voter: the leader asks it to lead. This is `TimeoutNow` (thesis 3.10).
    #[doc(alias = "TimeoutNow")]
    TakeOver {
        /// The leader's term.
        term: u64,
    },
    /// To the leader: a request for a client of the sender.
    Request {
        /// The sender's number for the request.
        number: u64,
        /// The request.
        ask: Ask<E, Q>,
    },
    /// To the node of a client: the outcome of a request.
    Answer {
        /// The number of the request.
        number: u64,
        /// The outcome.
        outcome: Outcome<A>,
    },
    /// To the node of a client: a redirect, because the sender does not lead.
    Elsewhere {
        /// The number of the request.
        number: u64,
        /// The leader, if the sender knows it.
        leader: Option<NodeId>,
    },
    /// To a follower: the offer of a snapshot, because the entries that it needs are compacted. With `Fetch` and `Page`, this is
    /// the paper's `InstallSnapshot`.
    #[doc(alias = "InstallSnapshot")]
    Offer {
        /// The leader's term.
        term: u64,
        /// The last entry in the snapshot: the paper's `lastIncludedTerm` and `lastIncludedIndex`.
        at: Position,
        /// The members at the last entry in the snapshot.
        members: Membership,
    },
    /// To the leader: the follower asks for a page of an offered snapshot, and so acknowledges the earlier ones.
    Fetch {
        /// The last entry in the snapshot.
        at: Position,
        /// The cursor that identifies the page. It is empty for the first one.
        place: Bytes,
    },
    /// To a follower: a page of an offered snapshot, which the paper calls a chunk.
    #[doc(alias = "InstallSnapshot")]
    Page {
        /// The last entry in the snapshot.
        at: Position,
        /// The cursor that identifies the page.
        place: Bytes,
        /// The page's bytes, and the cursor of the next one.
        page: Page,
    },
    /// To the leader: the hash of the sender's state at a checkpoint.
    Checked {
        /// The checkpoint's entry.
        index: u64,
        /// The hash of the checkpoint's pages.
        hash: [u8; 32],
    },
    /// To a replica: its state differs from that of the others.
    Diverged {
        /// The checkpoint's entry.
        index: u64,
        /// The hash that most replicas have.
        hash: [u8; 32],
    },
    /// To all voters: the sender has started, and may hold an old copy of its disk.
    ///
    /// Raft has no such message, because it assumes that disks forget nothing. It is the `Recovery` message of Viewstamped Replication.
    #[doc(alias = "Recovery")]
    Returned,
    /// Answers [`Returned`](Self::Returned), as `RecoveryResponse` does in Viewstamped Replication.
    #[doc(alias = "RecoveryResponse")]
    Seen {
        /// The sender's `currentTerm`. The receiver may have voted in that term, so it does not vote in it again.
        term: u64,
        /// The last entry that the sender has heard to be committed.
        committed: Position,
        /// The last entry that the receiver may have had: from a leader, the highest `matchIndex` of the receiver. For a while,
        /// the receiver votes only for candidates that have this entry.
        had: Position,
        /// The members, if the sender has a vote.
        members: Option<Box<Membership>>,
    },
    /// To all nodes, and from them to their leader: a node's log names it as a member, but it hears no leader. It may have been removed.
    Leaderless {
        /// That node.
        node: NodeId,
    },
    /// To the leader: the follower asks for the next piece of a page, and so acknowledges all before it.
    FetchPiece {
        /// The last entry in the snapshot.
        at: Position,
        /// The cursor that identifies the page.
        place: Bytes,
        /// The number of the page's bytes that the follower has.
        offset: u64,
    },
    /// To a follower: a piece of a page, because a whole one was lost or late.
    Piece {
        /// The last entry in the snapshot.
        at: Position,
        /// The cursor that identifies the page.
        place: Bytes,
        /// The piece.
        piece: Box<PagePiece>,
    },
}

/// Consecutive bytes of a page of a snapshot.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct PagePiece {
    /// The number of the page's bytes before these.
    pub offset: u64,
    /// The bytes.
    pub bytes: Bytes,
    /// Whether the page ends with them.
    pub is_last: bool,
    /// The cursor of the next page.
    pub next: Option<Bytes>,
}

/// The maximum bytes of entries in a batch on the control lane. On a narrow link, more would delay the heartbeats behind it.
pub(super) const SHORT_BATCH_BYTES_MAX: usize = 4 << 10;
/// The maximum bytes of a request or an answer on the control lane. Many travel at once, so this is about one packet.
pub(super) const SHORT_REQUEST_BYTES_MAX: u64 = 1400;

/// The encoded length of a request, a change or an answer if it exceeds [`SHORT_REQUEST_BYTES_MAX`], and otherwise 0.
pub(super) fn bulk_bytes(value: &impl Serialize) -> u64 {
    let size = encoded_bytes(value);
    if size > SHORT_REQUEST_BYTES_MAX { size } else { 0 }
}

pub(super) fn encoded_bytes(value: &impl Serialize) -> u64 {
    postcard::serialized_size(value).map_or(0, |size| size as u64)
}

impl<E, Q, A> Message<E, Q, A> {
    /// Makes an empty `Append` that follows long batches on their lane, and asks whether their last entry has arrived. It names no
    /// commit, which tells it from other empty batches.
    pub(super) fn loss_probe(term: u64, last: Position) -> Self {
        Self::Append { term, after: last, entries: Vec::new(), committed: Position::default() }
    }
}

impl<E: Data, Q: Data, A: Data> Wire for Message<E, Q, A> {
    /// Chooses the bulk lane for long messages, which may wait and must not delay heartbeats.
    fn lane(&self) -> Lane {
        let is_bulk = match self {
            Self::Page { .. } | Self::Fetch { .. } | Self::Piece { .. } | Self::FetchPiece { .. } => true,
            Self::Request { ask, .. } => bulk_bytes(ask) > 0,
            Self::Answer { outcome, .. } => bulk_bytes(outcome) > 0,
            Self::Append { entries, committed, .. } if entries.is_empty() => {
                *committed == Position::default()
            }
            Self::Append { entries, .. } => {
                let room_left = entries
                    .iter()
                    .try_fold(SHORT_BATCH_BYTES_MAX, |room, entry| room.checked_sub(entry.encoded_len()));
                room_left.is_none()
            }
            _ => false,
        };
        if is_bulk { Lane::Bulk } else { Lane::Control }
    }

    fn kinds() -> Vec<&'static str> {
        [variant::names::<Self>(), &[SIGNAL_KIND]].concat()
    }

    #[inline]
    fn kind(&self, _: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
        signal_kind(blob).or_else(|| variant::name_of(self))
    }
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Timer {
    /// A timer of the election.
    Election(raft::Timer),
    /// The timer for resending requests, for timing out requests and local reads, and for repeating the questions of a recovery.
    Retry,
    /// The timer for the machine's next deadline.
    Wake,
    /// The timer for the next batch of entries to a follower that the quorum does not need.
    Linger,
}

/// A record on the disk of a node.
///
/// A node writes its records in generations. Each checkpoint begins one, and its end makes the earlier ones superfluous.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Record<E> {
    /// The paper's `currentTerm` and `votedFor`.
    Vote(raft::Record),
    /// Log entries, which replace all earlier ones from `first` on.
    Entries {
        /// The generation to which the record belongs.
        generation: u32,
        /// The index of the first entry.
        first: u64,
        /// The entries.
        entries: Vec<SharedEntry<E>>,
    },
    /// A page of a checkpoint, or in generation 0 a [note](Record::is_note).
    Page {
        /// The generation to which the record belongs.
        generation: u32,
        /// The page.
        bytes: Bytes,
    },
    /// The end of a checkpoint, after all its pages.
    Checkpoint {
        /// The generation that the checkpoint has begun.
        generation: u32,
        /// The last entry in the checkpoint.
        at: Position,
        /// The number of pages.
        pages: u32,
        /// The members at the last entry in the checkpoint.
        members: Box<Membership>,
    },
    /// The state of this replica differs from that of the others.
    Diverged {
        /// The checkpoint's entry.
        index: u64,
    },
    /// Marks the removal of the earlier generations, so that a full disk has a record to refuse in its place.
    Superfluous {
        /// The oldest generation that was removed.
        generation: u32,
    },
}

/// An event that a node reports to observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// An event of the election.
    Election(seedbed_core_elections::Notice),
    /// The node has appended an entry that names the members.
    Members {
        /// The index of the entry.
        index: u64,
        /// The voters; during a change, the new ones.
        voters: Vec<NodeId>,
    },
    /// The node has rejoined the group after a start, so its votes and acknowledgements count again.
    Back,
    /// The node has saved its state as a checkpoint.
    Checkpoint {
        /// The last entry in the checkpoint.
        index: u64,
        /// The number of pages.
        pages: u32,
    },
    /// The node has installed its leader's snapshot, because it lacked entries that the leader has compacted.
    Installed {
        /// The last entry in the snapshot.
        index: u64,
    },
    /// The disk is full.
    Full,
    /// The node cannot read its own log, and has stopped.
    Unreadable,
    /// The state differs from that of the other replicas, so the node has stopped.
    Diverged {
        /// The index of the checkpoint whose hash differs.
        index: u64,
    },
    /// The disk was empty or restored, so the node neither votes nor acknowledges until it has caught up.
    Recovering,
    /// As the operator has allowed, the node ends its recovery without some voters. Writes that only they hold are lost.
    WentOnAlone {
        /// The voters that have not answered.
        without: Vec<NodeId>,
    },
    /// Every disk that held a committed entry is lost. The group continues with what the voters still have.
    CommitLost {
        /// The index of the lost entry.
        committed: u64,
    },
    /// A leader lacks entries that this node knows as committed. The node has stopped, and keeps them.
    Conflict {
        /// The leader that lacks the entries.
        leader: NodeId,
        /// The last entry that the node knows as committed.
        committed: u64,
    },
}

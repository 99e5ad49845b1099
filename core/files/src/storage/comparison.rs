//! A node compares its disk with the leader's catalogue, range by range, and reports each difference.
//!
//! That finds what a wiped or restored disk lacks, and the chunks of files that were deleted while the node was away.

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{BlobId, NodeId, Time};
use seedbed_core_documents::reconcile::{
    CollectionKey, Entry, EntrySet, Method, Options, Order, Session, SessionOutcome, SessionStep,
};
use seedbed_core_documents::{DocumentId, Stamp};
use serde::Serialize;

use crate::{Cx, Files, Message};

/// The chunks of the catalogue in one range, so that no step takes long.
const RANGE: usize = 1024;
/// After a comparison, a node rests for this many heartbeats, and one more for each range.
const REST: u64 = 20;
/// The time for an answer doubles with each repeat of a range, up to this many timeouts. A turn may be long, and the link narrow.
const TIMEOUTS_MAX: u64 = 4;
/// Clients cannot choose the hashes of encrypted chunks, so the reconciler needs no secret.
const KEY: CollectionKey = CollectionKey([0; 32]);

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Comparisons {
    own: Option<Pass>,
    rests_until: Time,
    /// The ranges that other nodes are comparing with this one's catalogue.
    served: OrderedMap<NodeId, Served>,
}

/// The leader's side of a range.
#[derive(Clone, Debug, Serialize)]
struct Served {
    /// The number of the last turn. The next turn must name it.
    nonce: u64,
    /// The first chunk after the range. None for the last range.
    until: Option<BlobId>,
    side: Side,
}

/// A node's way through all ranges.
#[derive(Clone, Debug, Serialize)]
struct Pass {
    ranges: u64,
    from: BlobId,
    nonce: u64,
    sent: Time,
    /// How many timeouts an answer may take.
    timeouts: u64,
    side: Option<Box<Side>>,
}

#[derive(Clone, Debug, Serialize)]
struct Side {
    set: EntrySet,
    session: Session,
}

/// What one side has found out in a turn.
#[derive(Default)]
struct TurnResult {
    /// The message for the other side, unless the range has ended.
    reply: Option<Bytes>,
    /// The chunks that only this side has.
    only_here: Vec<BlobId>,
}

fn set_of<'a>(ids: impl Iterator<Item = &'a BlobId>) -> EntrySet {
    let mut set = EntrySet::without_cells(Order::Id);
    for id in ids {
        set.insert(&Entry { id: DocumentId(id.0.as_chunks().0[0]), version: Stamp::ZERO, hash: id.0 }, &[]);
    }
    set
}

impl Side {
    /// Reads a step of the reconciler. Returns `None` if the session has failed.
    fn result(&self, mut step: SessionStep) -> Option<TurnResult> {
        if step.ended == Some(SessionOutcome::Failed) {
            return None;
        }
        let only_here =
            step.give.iter().filter_map(|id| self.set.entry(*id)).map(|entry| BlobId(entry.hash)).collect();
        Some(TurnResult { reply: step.messages.pop().map(Bytes::from), only_here })
    }

    fn receive(&mut self, turn: &[u8]) -> Option<TurnResult> {
        let step = self.session.receive(&self.set, turn).ok()?;
        self.result(step)
    }
}

impl Comparisons {
    pub(crate) fn restart(&mut self) {
        (self.own, self.rests_until) = (None, Time::ZERO);
    }
}

impl Files {
    /// Begins a comparison if the summaries differ, and repeats a range that got no answer.
    pub(crate) fn tick_comparison(&mut self, cx: &mut Cx<'_>) {
        let known = self
            .layout
            .nodes
            .get(&cx.me)
            .filter(|known| Some(known.incarnation) == self.reporting.incarnation);
        if known.is_some_and(|known| known.is_verified) {
            self.inventory.count_losses(false);
        }
        let differs =
            known.is_some_and(|known| !known.is_verified || known.holdings != self.inventory.holdings);
        let comparisons = &mut self.comparisons;
        match &mut comparisons.own {
            Some(pass) if cx.now.since(pass.sent) >= self.config.parameters.timeout * pass.timeouts => {
                pass.timeouts = (2 * pass.timeouts).min(TIMEOUTS_MAX);
            }
            None if differs && comparisons.rests_until <= cx.now => {
                comparisons.own = Some(Pass {
                    ranges: 0,
                    from: BlobId([0; 32]),
                    nonce: 0,
                    sent: cx.now,
                    timeouts: 1,
                    side: None,
                });
            }
            _ => return,
        }
        self.send_turn(None, cx);
    }

    /// Sends the next turn of a range, or begins the range.
    fn send_turn(&mut self, turn: Option<Bytes>, cx: &mut Cx<'_>) -> Option<()> {
        let (pass, incarnation) = (self.comparisons.own.as_mut()?, self.reporting.incarnation?);
        if turn.is_none() {
            pass.side = None;
        }
        let turn = turn.map(|turn| (pass.nonce, turn));
        (pass.nonce, pass.sent) = (cx.dice.below(u64::MAX), cx.now);
        cx.send_now(
            self.leader?.node,
            Message::Compare { incarnation, nonce: pass.nonce, from: pass.from, turn },
        );
        Some(())
    }

    /// Answers a turn of a node. Returns `None` if it drops the turn: the node then begins the range anew after a timeout.
    ///
    /// Any replica that has applied the node's registration knows all chunks that its earlier lives have promised.
    pub(crate) fn on_compare(
        &mut self,
        node: NodeId,
        incarnation: u64,
        nonce: u64,
        from: BlobId,
        turn: Option<(u64, Bytes)>,
        cx: &mut Cx<'_>,
    ) -> Option<()> {
        let (chunks, served) = (&self.log.machine().chunks, &mut self.comparisons.served);
        if chunks.layout.nodes.get(&node)?.incarnation != incarnation {
            return None;
        }
        let (until, side, result) = match turn {
            None => {
                let mut range = chunks.all.range(&from);
                let set = set_of(
                    range
                        .by_ref()
                        .take(RANGE)
                        .filter(|(_, chunk)| chunk.holders.contains(&node))
                        .map(|(id, _)| id),
                );
                let (session, first) = Session::open(Method::Range, KEY, nonce, &set, Options::default());
                let result = TurnResult { reply: Some(first.into()), only_here: Vec::new() };
                (range.next().map(|(id, _)| *id), Side { set, session }, result)
            }
            Some((before, turn)) => {
                if served.get(&node)?.nonce != before {
                    return None;
                }
                let Served { until, mut side, .. } = served.remove(&node)?;
                let result = side.receive(&turn)?;
                (until, side, result)
            }
        };
        if side.session.ended().is_none() {
            served.insert(node, Served { nonce, until, side });
        }
        cx.send_now(node, Message::Compared { nonce, until, turn: result.reply, listed: result.only_here });
        Some(())
    }

    /// Takes the leader's answer, and sends the next turn. Returns `None` if it sends none.
    pub(crate) fn on_compared(
        &mut self,
        nonce: u64,
        until: Option<BlobId>,
        turn: Option<Bytes>,
        listed: Vec<BlobId>,
        cx: &mut Cx<'_>,
    ) -> Option<()> {
        let pass = self.comparisons.own.as_mut().filter(|pass| pass.nonce == nonce)?;
        for id in listed {
            if !self.inventory.has(id) {
                self.inventory.note_absent(id);
                self.reporting.lost.insert(id);
            }
        }
        let mut range = self
            .inventory
            .chunks
            .range(pass.from..)
            .map(|(id, _)| id)
            .take_while(|id| until.is_none_or(|until| **id < until));
        let set = pass.side.is_none().then(|| set_of(range.clone().take(2 * RANGE)));
        // If the node has many more chunks than the catalogue, the next range begins earlier.
        let until = range.nth(2 * RANGE).copied().or(until);
        let TurnResult { reply: turn, only_here: unlisted } = match (turn, set) {
            (None, _) => TurnResult::default(),
            (Some(turn), None) => pass.side.as_mut()?.receive(&turn)?,
            (Some(turn), Some(set)) => {
                let (session, step) = Session::accept(KEY, &set, Options::default(), &turn).ok()?;
                pass.side.insert(Box::new(Side { set, session })).result(step)?
            }
        };
        self.reporting.pending.extend(unlisted);
        match (&turn, until) {
            (Some(_), _) => {}
            (None, Some(next)) => (pass.from, pass.ranges) = (next, pass.ranges + 1),
            (None, None) => {
                self.comparisons.rests_until =
                    cx.now + self.config.parameters.heartbeat * (REST + pass.ranges);
                (self.comparisons.own, self.reporting.is_compared) = (None, true);
                self.report(cx);
            }
        }
        self.send_turn(turn, cx)
    }
}

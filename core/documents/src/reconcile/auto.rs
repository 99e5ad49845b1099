//! `auto`: a probe, followed by the method with the lowest expected cost.
//!
//! The side that leads sends its version vector, the number of its entries, the bytes of a [`probe`], and
//! fingerprints of all but its last few entries, because differences are often recent. The opener then
//! chooses the method.

use serde::Serialize;

use super::digest::Digest;
use super::entry::{Aggregate, Key};
use super::knowledge::Knowledge;
use super::range::{Bounds, Range, place_before};
use super::riblt::Riblt;
use super::session::{Method, SessionError, SessionOutcome};
use super::turn::{Next, Reconciler, SessionTurn};
use super::wire::{Reader, put_varint};
use super::{delta, probe};

/// The lengths of the ends of the order that are compared separately, in entries.
const ENDS: [u64; 4] = [128, 1_024, 4_096, 16_384];
/// The measured overhead of a request for cells and its answers, in bytes.
const OVERHEAD: u64 = 150;

/// One side of the method.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Auto {
    leads: bool,
    /// The chosen method.
    inner: Option<Inner>,
}

#[derive(Clone, Debug, Serialize)]
enum Inner {
    Digest(Digest),
    Range(Range),
    Riblt(Riblt),
}

impl Inner {
    fn reconciler(&mut self) -> &mut dyn Reconciler {
        match self {
            Self::Digest(inner) => inner,
            Self::Range(inner) => inner,
            Self::Riblt(inner) => inner,
        }
    }
}

/// The information before the choice.
struct Estimate {
    differences: u64,
    mine: u64,
    theirs: u64,
    /// A position before which both sets are equal, and the number of entries after it.
    end: (Key, u64),
}

impl Estimate {
    /// The expected bytes of `riblt`: the cells, and the shorts of the half that is requested.
    fn riblt(&self) -> u64 {
        OVERHEAD + self.differences * 20
    }

    fn digest(&self) -> u64 {
        OVERHEAD + self.mine * 24 + self.differences * 12
    }

    /// The expected bytes of `range` for the entries at the end that may differ.
    fn range(&self) -> u64 {
        let (span, differences) = (self.end.1, self.differences);
        let apart = span / differences.max(1);
        if apart <= 16 {
            return OVERHEAD + span * 9 + differences * 5;
        }
        // Each difference costs two steps in its neighbourhood, and one more for each factor of sixteen
        // beyond that.
        let steps = (apart / 256).checked_ilog(16).map_or(0, |steps| u64::from(steps) + 1);
        OVERHEAD + differences * (270 + steps * 190)
    }

    fn cheapest(&self) -> Method {
        // If the sets have little in common, lists would repeat what is transferred anyway.
        if self.mine == 0 || self.theirs == 0 || self.differences >= (self.mine + self.theirs) / 10 * 9 {
            return Method::FullMerge;
        }
        let costs =
            [(self.riblt(), Method::Riblt), (self.range(), Method::Range), (self.digest(), Method::Digest)];
        costs.into_iter().min_by_key(|(bytes, _)| *bytes).map_or(Method::Range, |(_, method)| method)
    }
}

impl Auto {
    fn put_ends(turn: &mut SessionTurn<'_>) {
        let count = turn.set.len() as u64;
        put_varint(&mut turn.out, count);
        // From the longest end to the shortest, so that positions ascend.
        let mut bounds = Bounds::new(turn.set.order());
        for end in ENDS.into_iter().rev() {
            let place = count.checked_sub(end).and_then(|rank| place_before(turn, rank)).unwrap_or(Key::MIN);
            bounds.put(&mut turn.out, 0, Some(place));
            let before = turn.set.aggregate(Key::MIN, Some(place));
            turn.out.extend(turn.key.fingerprint(&before).to_le_bytes());
        }
    }

    fn read_estimate(turn: &SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Estimate, SessionError> {
        let mine = turn.set.len() as u64;
        // No index holds more entries.
        let theirs = body.varint()?.min(u64::from(u32::MAX));
        let mut bounds = Bounds::new(turn.set.order());
        let mut end = (Key::MIN, mine.max(theirs));
        for _ in ENDS {
            let (_, Some(place)) = bounds.read(body)? else { return Err(SessionError::Malformed) };
            let before = turn.set.aggregate(Key::MIN, Some(place));
            if turn.key.fingerprint(&before) == body.word()? && before.count > 0 {
                end = (place, mine - before.count);
            }
        }
        Ok(Estimate { differences: probe::read(turn, body)?, mine, theirs, end })
    }

    /// Chooses the method. The opener does this.
    fn choose(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        let theirs = delta::read_knowledge(body)?;
        let estimate = Self::read_estimate(turn, body)?;
        if let Some(theirs) = theirs
            && let Some(mine) = delta::trusted(turn).filter(|mine| *mine != theirs)
            && self.try_delta(turn, theirs, &mine)
        {
            return Ok(Next::Ask);
        }
        let method = estimate.cheapest();
        turn.out.push(method as u8);
        match method {
            Method::FullMerge => {
                turn.step.give_all = true;
                Ok(Next::Close(SessionOutcome::Unchecked))
            }
            Method::Riblt => {
                let mut riblt = Riblt::default();
                let next = riblt.begin(turn, estimate.differences);
                self.inner = Some(Inner::Riblt(riblt));
                Ok(next)
            }
            Method::Digest => self.hand_over(turn, Inner::Digest(Digest::default())),
            _ => self.hand_over(turn, Inner::Range(Range::starting_at(estimate.end.0))),
        }
    }

    fn hand_over(&mut self, turn: &mut SessionTurn<'_>, inner: Inner) -> Result<Next, SessionError> {
        self.inner.insert(inner).reconciler().lead(turn, &mut Reader(&[]))
    }

    /// Finds what the peer lacks according to its version vector, and sends this side's vector.
    fn try_delta(&mut self, turn: &mut SessionTurn<'_>, theirs: Knowledge, mine: &Knowledge) -> bool {
        if !delta::give(turn, theirs) {
            turn.step.give.clear();
            turn.given = Aggregate::default();
            return false;
        }
        turn.out.push(Method::Delta as u8);
        mine.write(&mut turn.out);
        true
    }

    /// Starts the method that the opener chose.
    fn follow(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        let inner = match Method::read(body)? {
            Method::FullMerge => {
                turn.step.give_all = true;
                return Ok(Next::Close(SessionOutcome::Unchecked));
            }
            Method::Delta => {
                let knowledge = Knowledge::read(body)?;
                let close = Next::Close(SessionOutcome::Unchecked);
                return Ok(if delta::give(turn, knowledge) { close } else { Next::Restart(Method::Range) });
            }
            Method::Riblt => Inner::Riblt(Riblt::serving(turn)),
            Method::Digest => Inner::Digest(Digest::default()),
            Method::Range => Inner::Range(Range::starting_at(Key::MIN)),
            _ => return Err(SessionError::Malformed),
        };
        self.inner.insert(inner).reconciler().receive(turn, body)
    }
}

impl Reconciler for Auto {
    fn lead(&mut self, turn: &mut SessionTurn<'_>, _hello: &mut Reader<'_>) -> Result<Next, SessionError> {
        self.leads = true;
        delta::put_knowledge(turn, delta::trusted(turn).as_ref());
        Self::put_ends(turn);
        probe::put(turn);
        Ok(Next::Ask)
    }

    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        if let Some(inner) = &mut self.inner {
            return inner.reconciler().receive(turn, body);
        }
        if self.leads {
            return self.follow(turn, body);
        }
        // After a delta, the other side closes with an empty message.
        if body.is_empty() { Ok(Next::Close(SessionOutcome::Unchecked)) } else { self.choose(turn, body) }
    }
}

#[cfg(test)]
mod tests {
    use super::super::session::Options;
    use super::super::set::Order;
    use super::super::tests::{KEY, entry, set_of};
    use super::super::turn::{Counters, SessionStep};
    use super::*;

    #[test]
    fn a_peer_that_claims_more_entries_than_there_can_be_is_answered() {
        let entries: Vec<_> = (0..10).map(|id| entry(id, 1, 0)).collect();
        let set = set_of(Order::Time, &entries);
        let mut turn = SessionTurn {
            set: &set,
            key: KEY.session(1),
            options: Options::default(),
            out: Vec::new(),
            step: SessionStep::default(),
            given: Aggregate::default(),
            counters: Counters::default(),
        };
        Auto::put_ends(&mut turn);
        probe::put(&mut turn);
        let mut lie = Vec::new();
        put_varint(&mut lie, u64::MAX);
        // The honest count, 10, is one byte.
        lie.extend_from_slice(&turn.out[1..]);
        let estimate = Auto::read_estimate(&turn, &mut Reader(&lie)).unwrap();
        assert_ne!(estimate.cheapest(), Method::FullMerge);
        assert_eq!(estimate.theirs, u64::from(u32::MAX));
    }
}

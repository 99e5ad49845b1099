//! `delta`: each side sends its version vector, and receives the writes that it lacks.
//!
//! The cost depends only on the number of replicas. The method relies on the vectors: if one was wrong, the
//! roots differ in the next session.

use serde::Serialize;

use super::entry::Aggregate;
use super::knowledge::Knowledge;
use super::session::{Method, SessionError, SessionOutcome};
use super::turn::{Next, Reconciler, SessionTurn};
use super::wire::Reader;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Delta;

/// The knowledge that this side may send: none if it was found to be wrong.
pub(super) fn trusted(turn: &SessionTurn<'_>) -> Option<Knowledge> {
    turn.options.trust_delta.then(|| turn.set.knowledge()).flatten()
}

/// Writes the knowledge of this side, or that it has none to send.
pub(super) fn put_knowledge(turn: &mut SessionTurn<'_>, knowledge: Option<&Knowledge>) {
    turn.out.push(u8::from(knowledge.is_some()));
    if let Some(knowledge) = knowledge {
        knowledge.write(&mut turn.out);
    }
}

pub(super) fn read_knowledge(body: &mut Reader<'_>) -> Result<Option<Knowledge>, SessionError> {
    match body.byte()? {
        0 => Ok(None),
        1 => Knowledge::read(body).map(Some),
        _ => Err(SessionError::Malformed),
    }
}

/// Finds the entries that a peer with this knowledge lacks. Returns false if that is impossible.
pub(super) fn give(turn: &mut SessionTurn<'_>, peer: Knowledge) -> bool {
    let Some(unknown) = turn.set.unknown_to(&peer) else { return false };
    turn.counters.items += unknown.len() as u64;
    for entry in unknown.into_iter().filter_map(|id| turn.set.entry(id)) {
        turn.give(&entry);
    }
    turn.step.peer = Some(peer);
    true
}

impl Reconciler for Delta {
    fn hello(&mut self, turn: &mut SessionTurn<'_>) {
        put_knowledge(turn, trusted(turn).as_ref());
    }

    fn lead(&mut self, turn: &mut SessionTurn<'_>, hello: &mut Reader<'_>) -> Result<Next, SessionError> {
        let (Some(mine), Some(theirs)) = (trusted(turn), read_knowledge(hello)?) else {
            return Ok(Next::Restart(Method::Range));
        };
        // The roots differ although no side lacks anything, so one of the vectors is wrong.
        if mine == theirs || !give(turn, theirs) {
            turn.step.give.clear();
            turn.given = Aggregate::default();
            return Ok(Next::Restart(Method::Range));
        }
        put_knowledge(turn, Some(&mine));
        Ok(Next::Ask)
    }

    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        if body.is_empty() {
            return Ok(Next::Close(SessionOutcome::Unchecked));
        }
        let Some(theirs) = read_knowledge(body)? else { return Err(SessionError::Malformed) };
        if !give(turn, theirs) {
            return Ok(Next::Restart(Method::Range));
        }
        Ok(Next::Close(SessionOutcome::Unchecked))
    }
}

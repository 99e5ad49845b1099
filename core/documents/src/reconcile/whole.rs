//! The methods that do not search for differences.

use serde::Serialize;

use super::session::{SessionError, SessionOutcome};
use super::turn::{Next, Reconciler, SessionTurn};
use super::wire::Reader;

/// Distri's method: the state with the strictly higher version replaces the other one. The updates of the
/// other one are lost. Equal versions never converge, unless both sides break ties.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Overwrite;

impl Overwrite {
    /// The value that decides between equal versions.
    fn tie(turn: &SessionTurn<'_>) -> u64 {
        if turn.options.break_ties { turn.key.fingerprint(&turn.set.total()) } else { 0 }
    }
}

impl Reconciler for Overwrite {
    fn hello(&mut self, turn: &mut SessionTurn<'_>) {
        turn.out.extend(turn.options.db_version.to_le_bytes());
        turn.out.extend(Self::tie(turn).to_le_bytes());
    }

    fn lead(&mut self, turn: &mut SessionTurn<'_>, hello: &mut Reader<'_>) -> Result<Next, SessionError> {
        self.hello(turn);
        self.receive(turn, hello)
    }

    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        let mine = (turn.options.db_version, Self::tie(turn));
        let theirs = (body.word()?, body.word()?);
        turn.step.give_all = mine > theirs;
        turn.step.replace = (mine < theirs).then_some(theirs.0);
        Ok(Next::Close(if mine == theirs { SessionOutcome::Equal } else { SessionOutcome::Unchecked }))
    }
}

/// Each side sends everything.
#[derive(Clone, Debug, Serialize)]
pub(super) struct FullMerge;

impl Reconciler for FullMerge {
    fn lead(&mut self, turn: &mut SessionTurn<'_>, _hello: &mut Reader<'_>) -> Result<Next, SessionError> {
        turn.step.give_all = true;
        turn.counters.items += turn.set.len() as u64;
        Ok(Next::Close(SessionOutcome::Unchecked))
    }

    fn receive(&mut self, turn: &mut SessionTurn<'_>, body: &mut Reader<'_>) -> Result<Next, SessionError> {
        self.lead(turn, body)
    }
}

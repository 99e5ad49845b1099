//! The commands of simulated clients, and what they do to a user, for the check `linearizable`.
//!
//! Clients add, remove and read a few users. Each addition has a grant with a prefix of its own, so a user is a register that
//! holds this prefix. If a removed user comes back, the history is not linearizable.

use seedbed_contract::history::{self, Action, Operation, Value};
use seedbed_contract::{Dice, Turn};
use seedbed_core_log::{Command, Outcome};

use super::{AccessError, Answer, Change, Entry, Grant, Level, Names, Query};

const USERS: u64 = 5;

pub(super) fn command(turn: Turn, dice: &mut Dice<'_>) -> Command<Entry, Query> {
    let user = format!("user-{}", dice.below(USERS));
    let change = match dice.below(3) {
        0 => Change::Add(vec![Grant {
            service: "kv".into(),
            level: Level::Read,
            names: Names::Prefix(turn.number.to_string()),
        }]),
        1 => Change::Remove,
        _ => return Command::Query(Query::User(user)),
    };
    Command::Change { entry: Entry { user, change }, key: None }
}

/// The operation that a command is, with what the client knows of it. Changes of keys are none.
pub(super) fn operation(
    command: &Command<Entry, Query>,
    reply: Option<&Outcome<Answer>>,
) -> Option<Operation> {
    let (user, action) = match command {
        Command::Query(Query::User(user)) => (user, Action::Read),
        Command::Change { entry: Entry { user, change: Change::Add(grants) }, .. } => {
            (user, Action::Swap { expected: Value::Absent, value: value(grants) })
        }
        Command::Change { entry: Entry { user, change: Change::Remove }, .. } => (user, Action::Delete),
        _ => return None,
    };
    let outcome = match reply {
        Some(Outcome::Done { answer, .. }) => match answer {
            Answer::User(found) => history::Outcome::value(value(&found.grants)),
            Answer::Refused(AccessError::NoUser) if action == Action::Read => {
                history::Outcome::value(Value::Absent)
            }
            Answer::Changed | Answer::Refused(AccessError::NoUser) => history::Outcome::DONE,
            Answer::Refused(AccessError::Exists) => history::Outcome::Refused,
            _ => history::Outcome::Failed,
        },
        Some(Outcome::Refused(refusal)) if refusal.is_certain() => history::Outcome::Failed,
        _ => history::Outcome::Unknown,
    };
    Some(Operation::new(user.as_str(), action).with(outcome))
}

/// The grant that a user was added with.
fn value(grants: &[Grant]) -> Value {
    grants.first().map(ToString::to_string).unwrap_or_default().into()
}

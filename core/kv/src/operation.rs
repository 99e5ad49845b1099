//! What a command does to a key, for the check `linearizable`.

use seedbed_contract::Protocol;
use seedbed_contract::history::{self, Action, Operation, Value};
use seedbed_core_log::{Command, Outcome};

use super::{Answer, Entry, Kv, Query};

/// The operation that a command is, with what the client knows of it. Lists, leases and changes of members are none.
pub(super) fn named(
    command: &<Kv as Protocol>::Command,
    reply: Option<&Outcome<Answer>>,
) -> Option<Operation> {
    let (key, action) = match command {
        Command::Query(Query::Get { key }) => (key, Action::Read),
        Command::Change { entry: Entry::Put { key, value, lease: None, expected }, .. } => {
            let value = text(value);
            let action = match *expected {
                None => Action::Write(value),
                Some(0) => Action::Swap { expected: Value::Absent, value },
                Some(version) => Action::WriteIf { version, value },
            };
            (key, action)
        }
        Command::Change { entry: Entry::Delete { key, expected }, .. } => match *expected {
            None => (key, Action::Delete),
            // A key that does not exist stays so.
            Some(0) => return None,
            Some(version) => (key, Action::DeleteIf { version }),
        },
        _ => return None,
    };
    let is_change = action != Action::Read;
    let operation = Operation::new(&**key, action);
    let position = match reply {
        Some(Outcome::Done { index, .. }) if is_change => Some(*index),
        _ => None,
    };
    Some(Operation { position, ..operation.with(reply.map_or(history::Outcome::Unknown, outcome)) })
}

fn text(bytes: &[u8]) -> Value {
    Value::Text(data_encoding::HEXLOWER.encode(bytes))
}

fn outcome(reply: &Outcome<Answer>) -> history::Outcome {
    let Outcome::Done { answer, .. } = reply else {
        return match reply {
            Outcome::Refused(refusal) if refusal.is_certain() => history::Outcome::Failed,
            _ => history::Outcome::Unknown,
        };
    };
    match answer {
        Answer::Written { version, .. } => history::Outcome::Done { version: Some(*version) },
        Answer::Deleted { .. } => history::Outcome::DONE,
        Answer::Conflict { .. } => history::Outcome::Refused,
        Answer::Item(Some(item)) => {
            history::Outcome::Value { value: text(&item.value), version: Some(item.version) }
        }
        Answer::Item(None) => history::Outcome::Value { value: Value::Absent, version: None },
        _ => history::Outcome::Failed,
    }
}

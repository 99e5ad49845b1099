//! What a client asked of a key, and what came of it.

use super::Value;

/// An operation on one key of a register or a store, as a protocol names it for a command and its reply.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Operation {
    /// The key. A protocol with a single register takes [`Value::Absent`].
    pub key: Value,
    /// What the client asked for.
    pub action: Action,
    /// What came of it.
    pub outcome: Outcome,
    /// The position of the operation in the order in which the servers applied all operations, if the reply tells it:
    /// for example, the index of its entry in a replicated log.
    pub position: Option<u64>,
}

/// What a client asks of a key.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Action {
    /// Tell the value.
    Read,
    /// Replace the value.
    Write(Value),
    /// Replace the value if it is the expected one (compare and set).
    Swap {
        /// The value that must be there.
        expected: Value,
        /// The new value.
        value: Value,
    },
    /// Append a text to the value.
    Append(Value),
    /// Replace the value if the key has this version. A key that was never written has version 0.
    WriteIf {
        /// The version that the key must have.
        version: u64,
        /// The new value.
        value: Value,
    },
    /// Remove the key. Its version numbers continue.
    Delete,
    /// Remove the key if it has this version.
    DeleteIf {
        /// The version that the key must have.
        version: u64,
    },
}

/// What the client knows of its operation.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Outcome {
    /// No answer: the operation may have happened at any time after the call, or never.
    Unknown,
    /// The operation did not happen.
    Failed,
    /// The condition did not hold when the server looked, so nothing changed.
    Refused,
    /// The value that was read.
    Value {
        /// The value, or [`Value::Absent`].
        value: Value,
        /// Its version, if the store has versions and the key exists.
        version: Option<u64>,
    },
    /// The operation happened.
    Done {
        /// The new version of the key, if the store has versions.
        version: Option<u64>,
    },
}

impl Operation {
    /// An operation without an answer.
    #[must_use]
    pub fn new(key: impl Into<Value>, action: Action) -> Self {
        Self { key: key.into(), action, outcome: Outcome::Unknown, position: None }
    }

    /// The same with an answer.
    #[must_use]
    pub fn with(self, outcome: Outcome) -> Self {
        Self { outcome, ..self }
    }
}

impl Outcome {
    /// A read value of a store without versions.
    #[must_use]
    pub fn value(value: impl Into<Value>) -> Self {
        Self::Value { value: value.into(), version: None }
    }

    /// A success in a store without versions.
    pub const DONE: Self = Self::Done { version: None };
}

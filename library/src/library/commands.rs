//! The commands that clients send to a library, and its replies.

use std::fmt;

use seedbed_contract::history::{Action, Operation, Outcome, Value};
use seedbed_contract::{Answer, Json, NodeId};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Data;

/// What a client asks. Keys and values are numbers, and each written value is new.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub enum Command {
    /// Asks for the value of a key. The reply is [`Reply::Value`].
    Read {
        /// The key.
        key: u64,
    },
    /// Sets the value of a key. The reply is [`Reply::Done`].
    Write {
        /// The key.
        key: u64,
        /// Its new value.
        value: u64,
    },
    /// Sets the value of a key if it has the expected one. The reply is [`Reply::Done`] or [`Reply::Refused`].
    Swap {
        /// The key.
        key: u64,
        /// The value that it must have.
        expected: u64,
        /// Its new value.
        value: u64,
    },
    /// One of the library's own [acts](super::Description::acts). The glue decides what it and its arguments mean.
    Act {
        /// Its name.
        name: String,
        /// A random node.
        node: NodeId,
        /// A random number below 1,000.
        number: u64,
    },
    /// Anything else. No workload sends it, but `[[command]]` and `seedbed ask` can.
    Other(Json),
    /// The command of a [guest](crate::opaque), in any form. No library gets it.
    Data(Data),
}

/// What a node answers.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
#[non_exhaustive]
pub enum Reply {
    /// The command has had its effect.
    Done,
    /// The key has this value, or none.
    Value(Option<u64>),
    /// The key of a swap has another value than the expected one.
    Refused,
    /// The command has certainly had no effect, and will have none.
    Failed,
    /// The same, and the client should ask this node.
    Redirect(NodeId),
    /// The command may have had its effect, or may still have it.
    Unknown,
    /// Any other success.
    Other(Json),
    /// The answer of a [guest](crate::opaque) to a command that has had its effect.
    Data(Data),
    /// The same as [`Failed`](Self::Failed), with a guest's reason.
    Error(Data),
}

impl Reply {
    pub(crate) const fn answer(&self) -> Answer {
        match self {
            Self::Done | Self::Value(_) | Self::Refused | Self::Other(_) | Self::Data(_) => Answer::Done,
            Self::Failed | Self::Redirect(_) | Self::Unknown | Self::Error(_) => Answer::Failed,
        }
    }
}

impl Command {
    /// Whether it does no harm if a node gets it twice, as far as Seedbed can tell.
    pub(crate) fn may_repeat(&self) -> bool {
        self.operation(None).is_none_or(|operation| operation.action == Action::Read)
    }

    /// Says why JSON that has become [`Data`](Self::Data) is not a command of a library.
    pub(crate) fn check_for_library(&self) -> Result<(), String> {
        let Self::Data(data) = self else { return Ok(()) };
        Err(Self::deserialize(data.value())
            .map_or_else(|error| error.to_string(), |_| "unknown fields".into()))
    }

    /// What the check `linearizable` sees.
    ///
    /// # Panics
    /// If the reply does not fit the command. Nobody could say what has happened.
    pub(crate) fn operation(&self, reply: Option<&Reply>) -> Option<Operation> {
        let (key, action) = match *self {
            Self::Read { key } => (key, Action::Read),
            Self::Write { key, value } => (key, Action::Write(value.into())),
            Self::Swap { key, expected, value } => {
                (key, Action::Swap { expected: expected.into(), value: value.into() })
            }
            Self::Act { .. } | Self::Other(_) => return None,
            Self::Data(ref data) => return data.operation(reply),
        };
        let outcome = match (&action, reply) {
            (_, None | Some(Reply::Unknown)) => Outcome::Unknown,
            (_, Some(Reply::Failed | Reply::Redirect(_))) => Outcome::Failed,
            (Action::Read, Some(Reply::Value(value))) => {
                Outcome::value(value.map_or(Value::Absent, Value::from))
            }
            (Action::Write(_) | Action::Swap { .. }, Some(Reply::Done)) => Outcome::DONE,
            (Action::Swap { .. }, Some(Reply::Refused)) => Outcome::Refused,
            (_, Some(reply)) => panic!("the reply {reply:?} does not fit the command {self:?}"),
        };
        Some(Operation::new(key, action).with(outcome))
    }
}

/// In JSON, the command of a guest stands for itself.
impl Serialize for Command {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Data(data) if to.is_human_readable() => data.serialize(to),
            _ => Self::serialize(self, to),
        }
    }
}

/// Any JSON is a command. It is that of a library if this loses nothing of it.
impl<'de> Deserialize<'de> for Command {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if !from.is_human_readable() {
            return Self::deserialize(from);
        }
        let json = serde_json::Value::deserialize(from)?;
        let is_whole = |command: &Self| {
            matches!(command, Self::Other(_))
                || serde_json::to_value(command).is_ok_and(|again| again == json)
        };
        Ok(Self::deserialize(&json).ok().filter(is_whole).unwrap_or_else(|| Self::Data(Data::of(&json))))
    }
}

/// In JSON, the answer of a guest stands for itself.
impl Serialize for Reply {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Data(data) if to.is_human_readable() => data.serialize(to),
            _ => Self::serialize(self, to),
        }
    }
}

impl<'de> Deserialize<'de> for Reply {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Self::deserialize(from)
    }
}

/// As derived, but the kind of a guest's command comes first, where hunts look for it.
impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key } => f.debug_struct("Read").field("key", key).finish(),
            Self::Write { key, value } => {
                f.debug_struct("Write").field("key", key).field("value", value).finish()
            }
            Self::Swap { key, expected, value } => f
                .debug_struct("Swap")
                .field("key", key)
                .field("expected", expected)
                .field("value", value)
                .finish(),
            Self::Act { name, node, number } => {
                f.debug_struct("Act").field("name", name).field("node", node).field("number", number).finish()
            }
            Self::Other(json) => f.debug_tuple("Other").field(json).finish(),
            Self::Data(data) => data.fmt(f),
        }
    }
}

/// The same for replies.
impl fmt::Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("Done"),
            Self::Value(value) => f.debug_tuple("Value").field(value).finish(),
            Self::Refused => f.write_str("Refused"),
            Self::Failed => f.write_str("Failed"),
            Self::Redirect(node) => f.debug_tuple("Redirect").field(node).finish(),
            Self::Unknown => f.write_str("Unknown"),
            Self::Other(json) => f.debug_tuple("Other").field(json).finish(),
            Self::Data(data) => data.fmt(f),
            Self::Error(reason) => f.debug_tuple("Error").field(reason).finish(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::library::{decode, encode};

    #[test]
    fn any_json_is_a_command_and_comes_back_as_it_was() {
        for (json, is_of_library) in [
            (json!({"Read": {"key": 1}}), true),
            (json!({"Read": {"key": 1, "more": 2}}), false),
            (json!({"Data": "5"}), false),
            (json!({"type": "write", "value": 1.0}), false),
            (json!(7), false),
        ] {
            let command: Command = serde_json::from_value(json.clone()).unwrap();
            assert_eq!(command.check_for_library().is_ok(), is_of_library, "{json}");
            assert_eq!(serde_json::to_value(&command).unwrap(), json);
            assert_eq!(decode::<Command>(&encode(&command)), Some(command));
        }
    }
}

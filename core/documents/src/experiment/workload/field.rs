//! The kinds of fields that a workload can write, and the values that it writes to them.

use seedbed_contract::{Dice, choice};
use serde::Serialize;

use crate::FieldKind;

/// The number of possible elements of a set. It keeps sets small, so that removals meet additions.
const SET_ELEMENTS: u64 = 16;

choice! {
    /// The kind of the fields that clients write.
    pub enum Field {
        /// The last writer wins. A write sets a random text.
        Register,
        /// Concurrent changes add up. An update adds 1, and a put starts again at 1.
        Counter,
        /// An addition wins over a concurrent removal. An update adds or removes one of 16 elements, and a put leaves one.
        Set,
        /// All concurrent values stay. A write sets a random text.
        MultiValue,
    }
}

impl Field {
    /// Its entry in a schema. A register needs none.
    pub(crate) const fn kind(self) -> Option<FieldKind> {
        match self {
            Self::Register => None,
            Self::Counter => Some(FieldKind::Counter),
            Self::Set => Some(FieldKind::Set),
            Self::MultiValue => Some(FieldKind::MultiValue),
        }
    }

    /// Each kind has its own names, so that workloads with different kinds can share documents.
    pub(crate) fn key(self, nth: u64) -> String {
        let prefix = match self {
            Self::Register => "f",
            Self::Counter => "counter",
            Self::Set => "set",
            Self::MultiValue => "multi",
        };
        format!("{prefix}{nth}")
    }

    /// The JSON of its value before the first write.
    pub(crate) fn initial(self, bytes: u32) -> String {
        match self {
            Self::Register | Self::MultiValue => format!(r#""{}""#, text(String::new(), bytes)),
            Self::Counter => "0".into(),
            Self::Set => "[]".into(),
        }
    }

    /// The JSON of its value in a whole document.
    pub(crate) fn put(self, bytes: u32, dice: &mut Dice<'_>) -> String {
        match self {
            Self::Register | Self::MultiValue => format!(r#""{}""#, value(bytes, dice)),
            Self::Counter => "1".into(),
            Self::Set => format!(r#"["{}"]"#, element(bytes, dice)),
        }
    }

    /// Draws what an update does to it.
    pub(crate) fn change(self, bytes: u32, dice: &mut Dice<'_>) -> FieldChange {
        match self {
            Self::Register | Self::MultiValue => FieldChange::Write(value(bytes, dice)),
            Self::Counter => FieldChange::Increment(1),
            Self::Set => {
                let change = if dice.below(2) == 0 { FieldChange::Add } else { FieldChange::Remove };
                change(element(bytes, dice))
            }
        }
    }

    /// The JSON of such a change in a patch.
    pub(crate) fn update(self, bytes: u32, dice: &mut Dice<'_>) -> String {
        match self.change(bytes, dice) {
            FieldChange::Write(value) => format!(r#""{value}""#),
            FieldChange::Increment(amount) => format!(r#"{{"$add":{amount}}}"#),
            FieldChange::Add(element) => format!(r#"{{"$add":["{element}"]}}"#),
            FieldChange::Remove(element) => format!(r#"{{"$remove":["{element}"]}}"#),
        }
    }
}

/// An update of a field. As JSON, it is the operation that a custom CRDT gets.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FieldChange {
    /// Of a register.
    Write(String),
    /// Of a counter.
    Increment(u64),
    /// To a set.
    Add(String),
    /// From a set.
    Remove(String),
}

fn value(bytes: u32, dice: &mut Dice<'_>) -> String {
    text(format!("{:016x}", dice.below(u64::MAX)), bytes)
}

/// Its first letter tells it from the others, so it keeps doing that at any length.
fn element(bytes: u32, dice: &mut Dice<'_>) -> String {
    text(format!("{:x}", dice.below(SET_ELEMENTS)), bytes)
}

/// A text of this length, which begins with these hexadecimal digits. It needs no escapes in JSON.
fn text(mut digits: String, bytes: u32) -> String {
    let bytes = bytes as usize;
    digits.extend(std::iter::repeat_n('.', bytes.saturating_sub(digits.len())));
    digits.truncate(bytes);
    digits
}

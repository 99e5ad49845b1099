//! Values in a form that protocols can store.

use serde::{Deserialize, Serialize};

use super::{Node, Setting, Span, Table, Value};
use crate::settings::Problems;

/// A value without its place in a text. Numbers are kept bit by bit.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum StoredValue {
    /// `true` or `false`.
    Bool(bool),
    /// A whole number.
    Integer(i64),
    /// The bits of a number with a fraction or an exponent.
    Number(u64),
    /// A text.
    Text(String),
    /// A list of values.
    List(Vec<Self>),
    /// Keys and values.
    Table(Vec<(String, Self)>),
}

impl StoredValue {
    /// Stores a setting with all its keys, so that a later change of a default does not change it.
    #[must_use]
    pub fn of(setting: &impl Setting) -> Self {
        setting.write().map_or(Self::Table(Vec::new()), |value| Self::from(&value))
    }

    /// Reads the setting again. Keys that this program does not know are ignored. `None` if a value is no longer valid.
    #[must_use]
    pub fn read<T: Setting>(&self) -> Option<T> {
        T::read(&Node::unwritten(self.into()), &mut Problems::default())
    }
}

impl From<&Value> for StoredValue {
    fn from(value: &Value) -> Self {
        match value {
            Value::Bool(value) => Self::Bool(*value),
            Value::Integer(value) => Self::Integer(*value),
            Value::Number(value) => Self::Number(value.to_bits()),
            Value::Text(text) => Self::Text(text.clone()),
            Value::List(nodes) => Self::List(nodes.iter().map(|node| Self::from(&node.value)).collect()),
            Value::Table(table) => {
                let entries = table.entries().iter();
                Self::Table(entries.map(|entry| (entry.key.clone(), Self::from(&entry.node.value))).collect())
            }
        }
    }
}

impl From<&StoredValue> for Value {
    fn from(stored: &StoredValue) -> Self {
        match stored {
            StoredValue::Bool(value) => Self::Bool(*value),
            StoredValue::Integer(value) => Self::Integer(*value),
            StoredValue::Number(bits) => Self::Number(f64::from_bits(*bits)),
            StoredValue::Text(text) => Self::Text(text.clone()),
            StoredValue::List(values) => {
                Self::List(values.iter().map(|value| Node::unwritten(value.into())).collect())
            }
            StoredValue::Table(entries) => {
                let mut table = Table::default();
                for (key, value) in entries {
                    table.insert(key, Span::default(), Node::unwritten(value.into()));
                }
                Self::Table(table)
            }
        }
    }
}

//! The tree of values that a user wrote. Each key and value knows its place in the text.

use std::fmt;
use std::ops::Deref;

/// A place in a text: the bytes `start..end` of a file or an argument.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Span {
    /// 0 for the file. 1 and above for the arguments that change its values, such as `--set`, in order.
    pub source: u16,
    /// The position of the first byte.
    pub start: u32,
    /// The position after the last byte.
    pub end: u32,
}

/// A value and its place in the text.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// The place of the value.
    pub span: Span,
    /// The value.
    pub value: Value,
}

/// A value that a user can write. `Display` prints it as TOML on one line.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// `true` or `false`.
    Bool(bool),
    /// A whole number.
    Integer(i64),
    /// A number with a fraction or an exponent. It may be infinite or NaN.
    Number(f64),
    /// A text.
    Text(String),
    /// A list of values.
    List(Vec<Node>),
    /// A table of keys and values.
    Table(Table),
}

/// The keys and values of a table, in the order in which they were written.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Table {
    entries: Vec<Entry>,
}

/// One `key = value` of a [`Table`].
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// The name of the key.
    pub key: String,
    /// The place of the key.
    pub span: Span,
    /// The value, with its own place.
    pub node: Node,
}

impl Node {
    /// Makes a node for a value that no user wrote. Its span is empty.
    #[must_use]
    pub fn unwritten(value: Value) -> Self {
        Self { span: Span::default(), value }
    }

    /// The value as a table, or `None` if it is something else.
    #[must_use]
    pub fn table(&self) -> Option<&Table> {
        match &self.value {
            Value::Table(table) => Some(table),
            _ => None,
        }
    }

    /// The value as text, or `None` if it is something else.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }
}

impl Value {
    /// Describes the value for messages, such as `integer 5`, `text "raft"` or `a list of length 2`.
    #[must_use]
    pub fn describe(&self) -> String {
        match self {
            Self::Bool(value) => format!("boolean {value}"),
            Self::Integer(value) => format!("integer {value}"),
            Self::Number(value) => format!("number {value}"),
            Self::Text(text) => format!("text {}", Value::Text(shortened(text))),
            Self::List(nodes) => format!("a list of length {}", nodes.len()),
            Self::Table(_) => "a table".into(),
        }
    }
}

/// Cuts a text to the length that a message should repeat.
pub(super) fn shortened(text: &str) -> String {
    const SHOWN: usize = 40;
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.into(),
    }
}

impl Table {
    /// Makes a table of entries. Their keys must differ.
    #[must_use]
    pub fn from_entries(entries: Vec<Entry>) -> Self {
        Self { entries }
    }

    /// The entries of the table, in order.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The value of `key`, or `None` if the table does not have it.
    #[must_use]
    pub fn find(&self, key: &str) -> Option<&Node> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| &entry.node)
    }

    /// The value of `key`, to change it. `None` if the table does not have it.
    pub fn find_mut(&mut self, key: &str) -> Option<&mut Node> {
        self.entries.iter_mut().find(|entry| entry.key == key).map(|entry| &mut entry.node)
    }

    /// All its values, to change them.
    pub fn nodes_mut(&mut self) -> impl Iterator<Item = &mut Node> {
        self.entries.iter_mut().map(|entry| &mut entry.node)
    }

    /// Sets the value of `key`. A key that the table has already keeps its position, a new one comes last.
    pub fn insert(&mut self, key: &str, span: Span, node: Node) {
        match self.entries.iter_mut().find(|entry| entry.key == key) {
            Some(entry) => *entry = Entry { key: key.into(), span, node },
            None => self.entries.push(Entry { key: key.into(), span, node }),
        }
    }

    /// Removes `key`, and returns its value. `None` if the table does not have it.
    pub fn remove(&mut self, key: &str) -> Option<Node> {
        let at = self.entries.iter().position(|entry| entry.key == key)?;
        Some(self.entries.remove(at).node)
    }

    /// Returns true if the table has no entries.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool(value) => write!(f, "{value}"),
            Self::Integer(value) => write!(f, "{value}"),
            Self::Number(value) if value.is_nan() => f.write_str("nan"),
            Self::Number(value) => write!(f, "{value:?}"),
            Self::Text(text) => quote(text, f),
            Self::List(nodes) => {
                f.write_str("[")?;
                for (index, node) in nodes.iter().enumerate() {
                    write!(f, "{}{}", if index == 0 { "" } else { ", " }, node.value)?;
                }
                f.write_str("]")
            }
            Self::Table(table) => table.fmt(f),
        }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.entries.is_empty() {
            return f.write_str("{}");
        }
        for (index, entry) in self.entries.iter().enumerate() {
            f.write_str(if index == 0 { "{ " } else { ", " })?;
            let bare = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
            match !entry.key.is_empty() && entry.key.chars().all(bare) {
                true => f.write_str(&entry.key)?,
                false => quote(&entry.key, f)?,
            }
            write!(f, " = {}", entry.node.value)?;
        }
        f.write_str(" }")
    }
}

/// Writes a basic string of TOML, with escaped quotes, backslashes and control characters.
fn quote(text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str("\"")?;
    for c in text.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            '\r' => f.write_str("\\r")?,
            '\t' => f.write_str("\\t")?,
            c if c.is_control() => write!(f, "\\u{:04X}", u32::from(c))?,
            c => write!(f, "{c}")?,
        }
    }
    f.write_str("\"")
}

/// A setting that remembers its place in the text, so that a later check can point at it.
///
/// Two of them are equal if their values are equal.
#[derive(Clone, Copy, Debug, Default)]
pub struct Spanned<T> {
    /// The place of the value. Empty for a default value.
    pub span: Span,
    /// The value.
    pub value: T,
}

impl<T> Deref for Spanned<T> {
    type Target = T;
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: PartialEq> PartialEq for Spanned<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T> From<T> for Spanned<T> {
    fn from(value: T) -> Self {
        Self { span: Span::default(), value }
    }
}

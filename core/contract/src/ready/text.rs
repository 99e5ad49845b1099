//! The value of a claim as people read it.

use std::fmt::{self, Debug, Write};
use std::sync::Arc;

const BYTES_MAX: usize = 200;

/// The first 200 bytes of a value's text. No check compares it, and no digest covers it.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub struct ValueText(Arc<str>);

/// Ends the formatting at the limit, so that a large value takes no longer than a small one.
struct Limited(String);

impl Write for Limited {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        let end = part.floor_char_boundary(BYTES_MAX - self.0.len());
        self.0.push_str(&part[..end]);
        if end == part.len() { Ok(()) } else { Err(fmt::Error) }
    }
}

impl ValueText {
    /// The `Debug` text of a value.
    #[must_use]
    pub fn of(value: &dyn Debug) -> Self {
        let mut text = Limited(String::new());
        if write!(text, "{value:?}").is_err() {
            text.0.push('\u{2026}');
        }
        Self(text.0.into())
    }
}

impl From<&str> for ValueText {
    fn from(text: &str) -> Self {
        Self::of(&format_args!("{text}"))
    }
}

impl fmt::Display for ValueText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A value that somebody has claimed. Only its number counts in comparisons.
#[derive(Clone, Debug)]
pub(super) struct Claimed {
    pub(super) number: u64,
    pub(super) text: Option<ValueText>,
}

impl PartialEq for Claimed {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Claimed {
    /// The value's text for a message that also shows another value. Two values may differ only in what their texts leave out.
    pub(super) fn beside(&self, other: Option<&Self>) -> String {
        match &self.text {
            None => self.number.to_string(),
            Some(text) if other.is_some_and(|other| other.text == self.text) => {
                format!("{text} (fingerprint {})", self.number)
            }
            Some(text) => text.to_string(),
        }
    }
}

//! The values and keys of a history. Each takes eight bytes: numbers as they are, texts as their place among all texts.

use std::borrow::Cow;

use hashbrown::HashTable;

use super::hash;

/// A value or a key, as a protocol names it.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub enum Value {
    /// Nothing: the value of a key that does not exist.
    #[default]
    Absent,
    /// A whole number.
    Number(i64),
    /// A text.
    Text(String),
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Number(number)
    }
}
impl From<i32> for Value {
    fn from(number: i32) -> Self {
        Self::Number(number.into())
    }
}
impl From<u64> for Value {
    fn from(number: u64) -> Self {
        i64::try_from(number).map_or_else(|_| Self::Text(number.to_string()), Self::Number)
    }
}
impl From<u32> for Value {
    fn from(number: u32) -> Self {
        Self::Number(number.into())
    }
}
impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}
impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}
impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Absent, Into::into)
    }
}

/// A value in eight bytes. Equal values have equal bytes.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Id(pub(super) u64);

/// The two lowest bits say what the others are.
const NUMBER: u64 = 1;
const TEXT: u64 = 2;
/// A text that is shown without quotes, such as a fraction or a list.
const VERBATIM: u64 = 3;

impl Id {
    pub(super) const ABSENT: Self = Self(0);

    /// A number, unless it needs more than 62 bits.
    pub(super) const fn number(number: i64) -> Option<Self> {
        match number << 2 >> 2 == number {
            true => Some(Self((number << 2) as u64 | NUMBER)),
            false => None,
        }
    }

    pub(super) const fn as_number(self) -> Option<i64> {
        match self.0 & 3 {
            NUMBER => Some(self.0 as i64 >> 2),
            _ => None,
        }
    }

    pub(super) const fn is_text(self) -> bool {
        self.0 & 3 == TEXT
    }

    const fn place(self) -> Option<usize> {
        match self.0 & 3 {
            TEXT | VERBATIM => Some((self.0 >> 2) as usize),
            _ => None,
        }
    }
}

/// The longest text that is shown whole, in characters.
const SHOWN_MAX: usize = 60;

/// All texts of a history, each once.
#[derive(Clone, Debug, Default)]
pub(super) struct Texts {
    all: String,
    /// Where each ends.
    ends: Vec<usize>,
    places: HashTable<u32>,
}

impl Texts {
    pub(super) fn name(&mut self, value: &Value) -> Id {
        match value {
            Value::Absent => Id::ABSENT,
            Value::Number(number) => {
                Id::number(*number).unwrap_or_else(|| self.add(&number.to_string(), VERBATIM))
            }
            Value::Text(text) => self.add(text, TEXT),
        }
    }

    pub(super) fn text(&mut self, text: &str) -> Id {
        self.add(text, TEXT)
    }

    pub(super) fn verbatim(&mut self, text: &str) -> Id {
        self.add(text, VERBATIM)
    }

    fn add(&mut self, text: &str, kind: u64) -> Id {
        let Self { all, ends, places } = self;
        let hash = hash::text(text.as_bytes());
        let found = places.find(hash, |&place| slice(all, ends, place as usize) == text);
        let place = found.copied().unwrap_or_else(|| {
            let place = ends.len() as u32;
            all.push_str(text);
            ends.push(all.len());
            let rehash = |&place: &u32| hash::text(slice(all, ends, place as usize).as_bytes());
            places.insert_unique(hash, place, rehash);
            place
        });
        Id(u64::from(place) << 2 | kind)
    }

    /// A text that is known already.
    pub(super) fn known(&self, text: &str) -> Option<Id> {
        let Self { all, ends, places } = self;
        let is_it = |place: &u32| slice(all, ends, *place as usize) == text;
        let place = places.find(hash::text(text.as_bytes()), is_it)?;
        Some(Id(u64::from(*place) << 2 | TEXT))
    }

    /// What a value is as a text: a key that does not exist holds an empty one.
    pub(super) fn content(&self, id: Id) -> Cow<'_, str> {
        match (id.place(), id.as_number()) {
            (Some(place), _) => Cow::Borrowed(slice(&self.all, &self.ends, place)),
            (None, Some(number)) => Cow::Owned(number.to_string()),
            (None, None) => Cow::Borrowed(""),
        }
    }

    /// Whether a value is a list, a set or a map.
    pub(super) fn is_collection(&self, id: Id) -> bool {
        id.0 & 3 == VERBATIM && self.content(id).ends_with([']', '}'])
    }

    /// A value as people read it.
    pub(super) fn show(&self, id: Id) -> String {
        let content = self.content(id);
        let quote = if id.is_text() { "\"" } else { "" };
        match content.char_indices().nth(SHOWN_MAX) {
            _ if id == Id::ABSENT => "nil".into(),
            None => format!("{quote}{content}{quote}"),
            // What was appended last tells more than what was there first.
            Some(_) => {
                let half = SHOWN_MAX / 2;
                let start: String = content.chars().take(half).collect();
                let end = content.char_indices().rev().nth(half - 1).map_or(0, |(at, _)| at);
                format!("{quote}{start}...{}{quote}", &content[end..])
            }
        }
    }

    /// The memory that the texts take, in bytes.
    pub(super) fn memory(&self) -> usize {
        self.all.capacity() + self.ends.capacity() * 8 + self.places.capacity() * 5
    }
}

fn slice<'a>(all: &'a str, ends: &[usize], place: usize) -> &'a str {
    let start = if place == 0 { 0 } else { ends[place - 1] };
    &all[start..ends[place]]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_equal_bytes() {
        let mut texts = Texts::default();
        let long = "ab".repeat(100);
        let values = [
            (Value::Absent, "nil"),
            (Value::Number(-7), "-7"),
            (Value::Number(i64::MAX), "9223372036854775807"),
            ("".into(), "\"\""),
            ("-7".into(), "\"-7\""),
            (Value::Text(long), "\"ababababababababababababababab...ababababababababababababababab\""),
        ];
        let first = values.clone().map(|(value, _)| texts.name(&value));
        for ((value, shown), id) in values.iter().zip(first) {
            assert_eq!(texts.name(value), id);
            assert_eq!(texts.show(id), *shown);
            assert_eq!(first.iter().filter(|other| **other == id).count(), 1, "{value:?}");
        }
    }
}

//! Shapes: descriptions of valid values, from which the JSON Schema, the listings and the error messages are
//! made.

use std::fmt;

use super::problem::one_of;
use super::quantity::{Bytes, DURATION_MAX, Rate};
use super::scalar::LIST_MAX;
use crate::Duration;

/// A description of valid values. `Display` prints it as it follows the word "expected" in a message, such as
/// `an integer between 1 and 5`.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// `true` or `false`.
    Bool,
    /// A whole number within bounds.
    Integer {
        /// The minimum value.
        min: i64,
        /// The greatest value.
        max: i64,
    },
    /// A finite number within bounds.
    Number {
        /// The minimum value.
        min: f64,
        /// The greatest value.
        max: f64,
    },
    /// A duration, written as text with a unit, such as `"150ms"`.
    Duration {
        /// The shortest duration.
        min: Duration,
        /// The longest duration.
        max: Duration,
    },
    /// A number of bytes, written as an integer or as text with a unit, such as `"64KiB"`.
    Bytes {
        /// The minimum size.
        min: Bytes,
        /// The greatest size.
        max: Bytes,
    },
    /// A number of bits per second, written as text with a unit, such as `"10Mbit/s"`.
    Rate {
        /// The minimum rate.
        min: Rate,
        /// The greatest rate.
        max: Rate,
    },
    /// A text.
    Text {
        /// A description of valid texts, which follows the word "expected", such as
        /// ``a selector such as `leader` ``.
        form: String,
        /// The minimum length in bytes.
        min_len: usize,
        /// The greatest length in bytes.
        max_len: usize,
    },
    /// One of several fixed texts.
    Choice(Vec<Choice>),
    /// A list whose values all have the same shape.
    List {
        /// The shape of each value.
        of: Box<Shape>,
        /// The minimum number of values.
        min_len: usize,
        /// The greatest number of values.
        max_len: usize,
    },
    /// A table with these keys and no others.
    Table(Fields),
    /// A table with any keys, whose values all have this shape.
    Map(Box<Shape>),
    /// A value of any of these shapes, such as a duration or a table.
    Either(Vec<Shape>),
    /// Any value. It is checked later, when its shape is known.
    Any,
}

/// One of the texts that a user can choose from.
#[derive(Clone, Debug, PartialEq)]
pub struct Choice {
    /// The text to write.
    pub name: String,
    /// The description, from the doc comment.
    pub about: String,
}

/// The valid keys of a table: plain ones, and groups that depend on a tag such as `kind = "crash"`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Fields {
    /// The keys that are always valid.
    pub plain: Vec<Field>,
    /// The tags, and the keys that are valid for each of their values.
    pub tagged: Vec<Tagged>,
}

/// A key of a table.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// The name of the key.
    pub name: String,
    /// The description, from the doc comment.
    pub about: String,
    /// The shape of valid values.
    pub shape: Shape,
    /// True if the key must be written.
    pub required: bool,
    /// The default value in TOML. `None` if the key has no default, or if its default is to be absent.
    pub default: Option<String>,
}

/// A tag: a key whose value decides which other keys are valid.
#[derive(Clone, Debug, PartialEq)]
pub struct Tagged {
    /// The name of the tag, such as `kind`.
    pub tag: String,
    /// The valid values of the tag.
    pub variants: Vec<Variant>,
}

/// A value of a tag, and the keys that are valid with it.
#[derive(Clone, Debug, PartialEq)]
pub struct Variant {
    /// The value of the tag, such as `crash`.
    pub name: String,
    /// The description, from the doc comment.
    pub about: String,
    /// The keys that are valid with this value.
    pub fields: Fields,
}

impl Fields {
    /// Returns the plain field of this name, to change its description.
    pub fn find_mut(&mut self, name: &str) -> Option<&mut Field> {
        self.plain.iter_mut().find(|field| field.name == name)
    }

    /// Adds the fields of other settings that share the table.
    pub fn extend(&mut self, other: Self) {
        self.plain.extend(other.plain);
        self.tagged.extend(other.tagged);
    }
}

impl Shape {
    /// Any integer of 64 bits.
    pub const INTEGER: Self = Self::Integer { min: i64::MIN, max: i64::MAX };

    /// A short description for listings, such as `integer 1..=5`, `duration` or `list of text`.
    #[must_use]
    pub fn kind(&self) -> String {
        match self {
            Self::Bool => "boolean".into(),
            Self::Integer { min: i64::MIN, max: i64::MAX } => "integer".into(),
            Self::Integer { min, max: i64::MAX } => format!("integer {min}.."),
            Self::Integer { min, max } => format!("integer {min}..={max}"),
            Self::Number { min: f64::MIN, max: f64::MAX } => "number".into(),
            Self::Number { min, max: f64::MAX } => format!("number {min}.."),
            Self::Number { min, max } => format!("number {min}..={max}"),
            Self::Duration { .. } => "duration".into(),
            Self::Bytes { .. } => "size".into(),
            Self::Rate { .. } => "rate".into(),
            Self::Text { .. } => "text".into(),
            Self::Choice(choices) => {
                choices.iter().map(|choice| choice.name.as_str()).collect::<Vec<_>>().join(" | ")
            }
            Self::List { of, .. } => format!("list of {}", of.kind()),
            Self::Table(_) => "table".into(),
            Self::Map(of) => format!("table of {}", of.kind()),
            Self::Either(shapes) => shapes.iter().map(Self::kind).collect::<Vec<_>>().join(" or "),
            Self::Any => "any".into(),
        }
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool => f.write_str("true or false"),
            Self::Integer { min, max } => {
                let (low, high) = ((*min != i64::MIN).then_some(min), (*max != i64::MAX).then_some(max));
                bounded(f, "an integer", low, high)
            }
            Self::Number { min: f64::MIN_POSITIVE, max: f64::MAX } => f.write_str("a number above 0"),
            Self::Number { min: f64::MIN_POSITIVE, max } => write!(f, "a number above 0 and up to {max}"),
            Self::Number { min, max } => {
                let (low, high) = ((*min != f64::MIN).then_some(min), (*max != f64::MAX).then_some(max));
                bounded(f, "a number", low, high)
            }
            Self::Duration { min: Duration::ZERO, max } if *max >= DURATION_MAX => {
                f.write_str("a duration such as \"150ms\"")
            }
            Self::Duration { min, max } => {
                bounded(f, "a duration", Some(min), (*max < DURATION_MAX).then_some(max))
            }
            Self::Bytes { min: Bytes(0), max: Bytes::MAX } => f.write_str("a size such as \"64KiB\""),
            Self::Bytes { min, max } => bounded(f, "a size", Some(min), (*max != Bytes::MAX).then_some(max)),
            Self::Rate { min: Rate(0), max: Rate::MAX } => f.write_str("a rate such as \"10Mbit/s\""),
            Self::Rate { min, max } => bounded(f, "a rate", Some(min), (*max != Rate::MAX).then_some(max)),
            Self::Text { form, .. } => f.write_str(form),
            Self::Choice(choices) => f.write_str(&one_of(choices.iter().map(|choice| choice.name.as_str()))),
            Self::List { min_len: 0, max_len: LIST_MAX, .. } => f.write_str("a list"),
            Self::List { min_len, max_len: LIST_MAX, .. } => write!(f, "a list of length {min_len} or more"),
            Self::List { min_len, max_len, .. } => write!(f, "a list of length {min_len} to {max_len}"),
            Self::Table(fields) => match fields.tagged.first() {
                Some(tagged) => write!(f, "a table with `{}`", tagged.tag),
                None => f.write_str("a table"),
            },
            Self::Map(_) => f.write_str("a table"),
            Self::Either(shapes) => {
                let names: Vec<_> = shapes.iter().map(ToString::to_string).collect();
                f.write_str(&names.join(" or "))
            }
            Self::Any => f.write_str("a value"),
        }
    }
}

fn bounded<T: fmt::Display>(
    f: &mut fmt::Formatter<'_>,
    what: &str,
    min: Option<T>,
    max: Option<T>,
) -> fmt::Result {
    match (min, max) {
        (None, None) => f.write_str(what),
        (Some(min), None) => write!(f, "{what} of at least {min}"),
        (None, Some(max)) => write!(f, "{what} of at most {max}"),
        (Some(min), Some(max)) => write!(f, "{what} between {min} and {max}"),
    }
}

//! The messages, records and notices of opaque nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use seedbed_contract::ready::{Claim, ValueText};
use seedbed_contract::{Duration, Lane, Wire};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::Measure;

/// Maximum number of names that a process reads from recordings, and their maximum length.
const NAMES_MAX: usize = 10_000;
const NAME_MAX: usize = 200;

/// A name from the code of a library. One that is read from a recording stays in memory for ever.
#[derive(Clone, Copy, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
pub struct Name(pub(crate) &'static str);

impl Name {
    /// Its text.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        self.0
    }
}

impl From<&'static str> for Name {
    fn from(name: &'static str) -> Self {
        Self(name)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
        let (name, mut names) =
            (String::deserialize(from)?, NAMES.lock().unwrap_or_else(PoisonError::into_inner));
        if let Some(known) = names.get(name.as_str()) {
            return Ok(Self(known));
        }
        if names.len() >= NAMES_MAX || name.len() > NAME_MAX {
            return Err(de::Error::custom(format_args!(
                "expected at most {NAMES_MAX} names of at most {NAME_MAX} bytes"
            )));
        }
        let name = name.leak();
        names.insert(name);
        Ok(Self(name))
    }
}

/// Puts the messages or the records of one program into words.
pub(super) type Printer = Arc<dyn Fn(&[u8]) -> String + Send + Sync>;

/// `Debug` gets no argument that could bring a printer, so bytes carry the number of theirs. One sweep may run several programs.
static PRINTERS: RwLock<BTreeMap<u32, Printer>> = RwLock::new(BTreeMap::new());

pub(super) fn add_printer(number: u32, printer: Printer) {
    PRINTERS.write().unwrap_or_else(PoisonError::into_inner).insert(number, printer);
}

/// A message or a record.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Bytes {
    pub(super) printer: u32,
    /// The size that simulated bandwidths use, or 0 for the true one.
    #[serde(skip)]
    pub(super) size: u32,
    pub(super) bytes: Vec<u8>,
}

impl Bytes {
    pub(super) const fn new(printer: u32, bytes: Vec<u8>) -> Self {
        Self { printer, size: 0, bytes }
    }
}

impl AsRef<[u8]> for Bytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Work that a guest asks of its CPU.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Job {
    pub(super) what: Bytes,
    pub(super) cost: Duration,
}

impl Wire for Bytes {
    /// Order holds only within a lane, and only this one takes large messages.
    fn lane(&self) -> Lane {
        Lane::Bulk
    }

    fn size(&self) -> u64 {
        if self.size == 0 { self.bytes.len() as u64 } else { self.size.into() }
    }
}

impl fmt::Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let printer = PRINTERS.read().unwrap_or_else(PoisonError::into_inner).get(&self.printer).cloned();
        let text = printer
            .map_or_else(|| format!("Bytes {}", self.bytes.escape_ascii()), |printer| printer(&self.bytes));
        // The simulator finds the kind of a value in the pieces that a derived `Debug` writes: each name, and each parenthesis.
        let mut rest = text.as_str();
        loop {
            let (name, behind) = rest.split_at(
                rest.find(|c: char| !c.is_alphanumeric() && !"_-".contains(c)).unwrap_or(rest.len()),
            );
            f.write_str(name)?;
            let Some(inner) = behind.strip_prefix('(') else { return f.write_str(behind) };
            f.write_str("(")?;
            rest = inner;
        }
    }
}

/// What a guest does with a duration. Each variant stands for the method of `Stopwatch` with its name.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[expect(missing_docs, reason = "`Stopwatch` describes each")]
#[non_exhaustive]
pub enum Timing {
    Begin,
    End,
    GiveUp,
    Cancel,
}

/// What an opaque node reports. The methods of [`Io`](crate::library::Io) describe each, except the values
/// and the measurements of guests, and their requests to services.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[expect(missing_docs, reason = "the fields are the arguments of those methods")]
#[serde(remote = "Self")]
#[non_exhaustive]
pub enum Notice {
    Event {
        name: Name,
        number: u64,
    },
    Decided {
        position: u64,
        value: u64,
    },
    Leads {
        term: u64,
    },
    Agrees {
        topic: Name,
        key: u64,
        value: u64,
    },
    Feeds {
        reader: u64,
        position: u64,
    },
    View(u64),
    Violates {
        check: Name,
        why: String,
    },
    Data(Bytes),
    Measures {
        metric: Name,
        measure: Measure,
    },
    AsksService(String),
    Initialised,
    Times {
        metric: Name,
        timing: Timing,
        key: u64,
    },
    NotJudged {
        check: Name,
        reason: String,
    },
    Stored {
        position: u64,
        value: u64,
    },
    Commits {
        position: u64,
        value: u64,
        voters: u32,
    },
    // This one must stay the last: serde numbers the variants after a skipped one differently for reading and writing.
    #[serde(skip)]
    WithText {
        notice: Box<Notice>,
        text: ValueText,
    },
}

/// Digests and recordings get a notice without the text of its value, which is only for people.
impl Serialize for Notice {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::WithText { notice, .. } => Serialize::serialize(&**notice, to),
            // This is the derived function, which `remote = "Self"` makes an inherent one.
            plain => Self::serialize(plain, to),
        }
    }
}

impl<'de> Deserialize<'de> for Notice {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Self::deserialize(from)
    }
}

impl Notice {
    pub(super) fn claim(&self) -> Option<Claim> {
        Some(match *self {
            Self::Event { .. }
            | Self::Data(_)
            | Self::Measures { .. }
            | Self::Times { .. }
            | Self::NotJudged { .. } => return None,
            Self::WithText { ref notice, ref text } => notice.claim()?.with_text(text.clone()),
            Self::Decided { position, value } => Claim::Entry { position, value },
            Self::Leads { term } => Claim::Leader { term },
            Self::Agrees { topic, key, value } => Claim::Agree { topic: topic.0, key, value },
            Self::Feeds { reader, position } => Claim::Feed { reader, position },
            Self::View(view) => Claim::View(view),
            Self::Violates { check, ref why } => Claim::Violated { check: check.0, why: why.clone() },
            Self::AsksService(ref request) => Claim::AsksService(request.clone()),
            Self::Initialised => Claim::Initialised,
            Self::Stored { position, value } => Claim::Stored { position, value },
            Self::Commits { position, value, voters } => Claim::Committed { position, value, voters },
        })
    }
}

/// The hunt tells notices apart by their first word.
impl fmt::Debug for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Event { name, number } => write!(f, "{name:?} {number}"),
            Self::Decided { position, value } => write!(f, "entry {position} is {value}"),
            Self::Stored { position, .. } => write!(f, "store entry {position}"),
            Self::Commits { position, .. } => write!(f, "commit entry {position}"),
            Self::Leads { term } => write!(f, "lead in term {term}"),
            Self::Agrees { topic, key, value } => write!(f, "{topic:?} {key} is {value}"),
            Self::Feeds { reader, position } => write!(f, "position {position} for reader {reader}"),
            Self::View(view) => write!(f, "view {view}"),
            Self::Violates { check, why } => write!(f, "{check:?}: {why}"),
            Self::Data(value) => value.fmt(f),
            Self::Measures { metric, measure } => write!(f, "{metric:?} {measure}"),
            Self::AsksService(request) => write!(f, "request {request}"),
            Self::Initialised => f.write_str("init_ok"),
            Self::Times { metric, timing, key } => write!(f, "{metric:?} {timing:?} {key}"),
            Self::NotJudged { check, reason } => write!(f, "{check:?} is not judged: {reason}"),
            Self::WithText { notice, text } => match &**notice {
                Self::Decided { position, .. } => write!(f, "entry {position} is {text}"),
                Self::Agrees { topic, key, .. } => write!(f, "{topic:?} {key} is {text}"),
                Self::View(_) => write!(f, "view {text}"),
                other => other.fmt(f),
            },
        }
    }
}

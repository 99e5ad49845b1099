//! The operations of a run or of a file, 64 bytes each.

use hashbrown::HashTable;
use seedbed_settings::Time;

use super::value::{Id, Texts};
use super::verdict::Shown;
use super::{Action, Operation, Outcome, Value, hash};

/// The operations of all clients, each with the times of its call and its answer.
#[derive(Clone, Debug, Default)]
pub struct History {
    pub(super) rows: Vec<Row>,
    pub(super) keys: Vec<Id>,
    places: HashTable<u32>,
    pub(super) texts: Texts,
    pub(super) clock: Clock,
    /// What a key holds that nobody has written. If `None`, it follows from the operations.
    pub(super) initial: Option<Id>,
}

/// What the times of a history are.
#[derive(Clone, Debug, Default)]
pub(super) enum Clock {
    /// Nanoseconds.
    #[default]
    Nanos,
    /// Numbers of events.
    Events,
    /// Numbers of events, with the nanoseconds of each.
    Timed(Vec<u64>),
    /// Places in this rising list of times, whose unit is not known. Each is multiplied by [`ONE`].
    Plain(Vec<i128>),
}

/// One operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    pub(super) client: Id,
    pub(super) call: u64,
    /// When it was answered; [`NONE`] if it was not.
    pub(super) end: u64,
    /// What was read or is to be written.
    pub(super) value: Id,
    /// What the key must hold: a value or a version, as the kind says.
    pub(super) expected: u64,
    /// The version that was read or made, or [`NONE`].
    pub(super) version: u64,
    /// The position in the applied order, or [`NONE`].
    pub(super) position: u64,
    pub(super) key: u32,
    pub(super) kind: Kind,
    pub(super) fate: Fate,
    /// Whether it removes the key. Its value is then what a missing key reads as.
    pub(super) is_delete: bool,
}

impl Row {
    /// Whether it has certainly changed its key.
    pub(super) fn has_written(&self) -> bool {
        self.kind != Kind::Read && self.fate == Fate::Done
    }

    /// Whether it has changed its key, or may have.
    pub(super) fn may_have_written(&self) -> bool {
        self.kind != Kind::Read && matches!(self.fate, Fate::Done | Fate::Open)
    }

    /// Whether it is a read with an answer.
    pub(super) fn has_read(&self) -> bool {
        self.kind == Kind::Read && self.fate == Fate::Done
    }

    /// The value that it has found in its key, or may have found.
    pub(super) fn found(&self) -> Option<Id> {
        match self.kind {
            Kind::Read if self.has_read() => Some(self.value),
            Kind::Swap if self.may_have_written() => Some(Id(self.expected)),
            _ => None,
        }
    }
}

/// No time, no version, no position.
pub(super) const NONE: u64 = u64::MAX;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Kind {
    Read,
    Write,
    Swap,
    Append,
    WriteIf,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Fate {
    Open,
    Failed,
    Refused,
    Done,
}

impl Fate {
    /// What follows a transaction or an operation on an object that is shown.
    pub(super) const fn ending(self) -> &'static str {
        match self {
            Self::Open => " \u{2192} unknown",
            Self::Failed | Self::Refused => " \u{2192} failed",
            Self::Done => "",
        }
    }
}

/// What a client asks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Question {
    pub(super) kind: Kind,
    pub(super) value: Id,
    pub(super) expected: u64,
}

/// What it is told.
#[derive(Clone, Copy, Debug)]
pub(super) struct Told {
    pub(super) fate: Fate,
    /// Of a read.
    pub(super) value: Id,
    pub(super) version: u64,
    pub(super) position: u64,
}

impl History {
    /// A history whose keys are absent until they are written. By default, they may also begin as 0 or as an empty text.
    #[must_use]
    pub fn of_absent_keys() -> Self {
        Self { initial: Some(Id::ABSENT), ..Self::default() }
    }

    /// A client sends a request. Returns the number of the operation. The calls of a history are told in their order.
    pub fn call(&mut self, client: impl Into<Value>, at: Time, operation: &Operation) -> u32 {
        let (client, key) = (self.texts.name(&client.into()), self.texts.name(&operation.key));
        let name = &mut |value: &Value| self.texts.name(value);
        let (kind, value, expected) = match &operation.action {
            Action::Read => (Kind::Read, Id::ABSENT, 0),
            Action::Write(value) => (Kind::Write, name(value), 0),
            Action::Swap { expected, value } => (Kind::Swap, name(value), name(expected).0),
            Action::Append(value) => (Kind::Append, name(value), 0),
            Action::WriteIf { version, value } => (Kind::WriteIf, name(value), *version),
            Action::Delete => (Kind::Write, Id::ABSENT, 0),
            Action::DeleteIf { version } => (Kind::WriteIf, Id::ABSENT, *version),
        };
        let key = self.key(key);
        self.begin(client, at.0, key, Question { kind, value, expected })
    }

    /// The client gets the answer to an operation. Does nothing if there is no such operation.
    pub fn answer(&mut self, number: u32, at: Time, operation: &Operation) {
        let (fate, value, version) = match &operation.outcome {
            Outcome::Unknown => return,
            Outcome::Failed => (Fate::Failed, Id::ABSENT, None),
            Outcome::Refused => (Fate::Refused, Id::ABSENT, None),
            Outcome::Value { value, version } => (Fate::Done, self.texts.name(value), *version),
            Outcome::Done { version } => (Fate::Done, Id::ABSENT, *version),
        };
        let (version, position) = (version.unwrap_or(NONE), operation.position.unwrap_or(NONE));
        self.end(number, at.0, Told { fate, value, version, position });
    }

    /// Adds an operation on the key with this number.
    pub(super) fn begin(&mut self, client: Id, call: u64, key: u32, asked: Question) -> u32 {
        let Question { kind, value, expected } = asked;
        let (end, version, position) = (NONE, NONE, NONE);
        let fate = Fate::Open;
        let is_delete = matches!(kind, Kind::Write | Kind::WriteIf) && value == Id::ABSENT;
        self.rows.push(Row {
            client,
            call,
            end,
            value,
            expected,
            version,
            position,
            key,
            kind,
            fate,
            is_delete,
        });
        (self.rows.len() - 1) as u32
    }

    pub(super) fn end(&mut self, number: u32, at: u64, told: Told) {
        let Some(row) = self.rows.get_mut(number as usize) else { return };
        (row.end, row.fate) = (at, told.fate);
        (row.version, row.position) = (told.version, told.position);
        if row.kind == Kind::Read {
            row.value = told.value;
        }
    }

    /// The number of a key.
    pub(super) fn key(&mut self, key: Id) -> u32 {
        let Self { keys, places, .. } = self;
        let hash = hash::mix(key.0);
        if let Some(place) = places.find(hash, |&place| keys[place as usize] == key) {
            return *place;
        }
        keys.push(key);
        let place = (keys.len() - 1) as u32;
        *places.insert_unique(hash, place, |&place| hash::mix(keys[place as usize].0)).get()
    }

    /// The number of operations.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is no operation.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// The number of keys.
    #[must_use]
    pub fn keys(&self) -> usize {
        self.keys.len()
    }

    /// The memory that the history takes, in bytes.
    #[must_use]
    pub fn memory(&self) -> usize {
        self.rows.capacity() * size_of::<Row>() + self.texts.memory()
    }

    /// The number of an operation that a violation shows, as [`call`](Self::call) has returned it.
    #[must_use]
    pub fn number_of(&self, shown: &Shown) -> Option<usize> {
        self.rows
            .iter()
            .position(|row| self.texts.content(row.client) == shown.client && self.show(row) == *shown)
    }

    /// An operation as people read it.
    pub(super) fn show(&self, row: &Row) -> Shown {
        let value = |id| self.texts.show(id);
        let asked = match row.kind {
            Kind::Read => "read".into(),
            Kind::Write if row.is_delete => "delete".into(),
            Kind::Write => format!("write {}", value(row.value)),
            Kind::Append => format!("append {}", value(row.value)),
            Kind::Swap => format!("write {} if it is {}", value(row.value), value(Id(row.expected))),
            Kind::WriteIf if row.is_delete => format!("delete version {}", row.expected),
            Kind::WriteIf => format!("write {} over version {}", value(row.value), row.expected),
        };
        let told = match (row.fate, row.kind) {
            (Fate::Open, _) => " \u{2192} unknown".into(),
            (Fate::Failed, _) => " \u{2192} failed".into(),
            (Fate::Refused, _) => " \u{2192} refused".into(),
            (Fate::Done, Kind::Read) => format!(" \u{2192} {}", value(row.value)),
            (Fate::Done, _) => String::new(),
        };
        let marks = match (row.version, row.position) {
            (NONE, NONE) => String::new(),
            (version, NONE) => format!(" (version {version})"),
            (NONE, position) => format!(" (position {position})"),
            (version, position) => format!(" (version {version}, position {position})"),
        };
        let key = self.keys[row.key as usize];
        let of = if key == Id::ABSENT { String::new() } else { format!("{}: ", value(key)) };
        Shown {
            client: self.texts.content(row.client).into_owned(),
            call: self.clock.show(row.call),
            end: if row.end == NONE { String::new() } else { self.clock.show(row.end) },
            text: format!("{of}{asked}{told}{marks}"),
        }
    }
}

/// The digits after the point that a time keeps.
pub(super) const DECIMALS: usize = 18;
/// The time 1, with these digits.
pub(super) const ONE: i128 = 10_i128.pow(DECIMALS as u32);

impl Clock {
    pub(super) fn show(&self, at: u64) -> String {
        match self {
            Self::Nanos => format!("{}s", Time(at)),
            Self::Events => format!("#{at}"),
            Self::Timed(times) => format!("{}s", Time(times.get(at as usize).copied().unwrap_or(0))),
            Self::Plain(times) => {
                let time = times.get(at as usize).copied().unwrap_or(0);
                let sign = if time < 0 { "-" } else { "" };
                let (whole, fraction) = (time.abs() / ONE, time.abs() % ONE);
                let digits = format!("{sign}{whole}.{fraction:0DECIMALS$}");
                digits.trim_end_matches('0').trim_end_matches('.').to_owned()
            }
        }
    }
}

//! One event or operation of a file, as its fields.

use super::data::{Item, Kind};

/// What an event tells. A field that holds `nil` is `None`, unless its comment says otherwise.
#[derive(Clone, Debug, Default)]
pub(super) struct Event<'a> {
    pub(super) process: Option<Item<'a>>,
    pub(super) stage: Option<Item<'a>>,
    pub(super) function: Option<Item<'a>>,
    /// It can hold `nil`, which says that there is only one key.
    pub(super) key: Option<Item<'a>>,
    /// It can hold `nil`.
    pub(super) value: Option<Item<'a>>,
    /// The version that the key must have.
    pub(super) condition: Option<Item<'a>>,
    pub(super) version: Option<Item<'a>>,
    pub(super) position: Option<Item<'a>>,
    pub(super) time: Option<Item<'a>>,
    pub(super) index: Option<Item<'a>>,
    /// When a whole operation was called.
    pub(super) call: Option<Item<'a>>,
    /// When it returned. It can hold `nil`.
    pub(super) end: Option<Item<'a>>,
    /// All other fields, each with its value.
    pub(super) others: Vec<(Item<'a>, Item<'a>)>,
}

/// What an event is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Stage {
    Call,
    Done,
    Failed,
    Refused,
    Unknown,
}

/// What a client asks for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Verb {
    Read,
    Write,
    Delete,
    Swap,
    Append,
    Transaction,
}

impl Verb {
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"read" | b"get" | b"r" => Self::Read,
            b"write" | b"put" | b"set" | b"w" => Self::Write,
            b"delete" => Self::Delete,
            b"cas" | b"compare-and-set" => Self::Swap,
            b"append" => Self::Append,
            b"txn" => Self::Transaction,
            _ => return None,
        })
    }
}

/// What is asked of one key, or told of it: by a step of a transaction, or by any other operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step<'a> {
    pub(super) verb: Verb,
    pub(super) key: Option<Item<'a>>,
    /// It can hold `nil`.
    pub(super) value: Option<Item<'a>>,
    /// What a cas of the form `[key expected new]` expects. Its `value` is then the new one alone.
    pub(super) expected: Option<Item<'a>>,
}

impl<'a> Step<'a> {
    /// The expected and the new value of a cas.
    pub(super) fn swap(&self) -> Option<(Item<'a>, Item<'a>)> {
        self.expected.zip(self.value).or_else(|| self.value?.pair())
    }

    /// A step of a transaction, such as `[:append 1 2]`.
    pub(super) fn of(item: Item<'a>) -> Option<Self> {
        let mut parts = item.inner();
        let verb = Verb::named(parts.next()?.name())?;
        let step = Self { verb, key: Some(parts.next()?), value: parts.next(), expected: None };
        (item.kind() == Kind::List && verb != Verb::Transaction && parts.next().is_none()).then_some(step)
    }
}

const VERBS: &str = "read, write, cas, append, delete or txn";
const STAGES: &str = "invoke, ok, fail, refused or info";

impl<'a> Event<'a> {
    /// The fields of a map. Those with an `ignored` name count among the others.
    pub(super) fn of(item: Item<'a>, ignored: &[String]) -> Result<Self, String> {
        let mut event = Self::default();
        for (key, value) in item.fields() {
            let has = |name: &[u8]| item.fields().any(|(other, _)| other.name() == name);
            let field = match key.name() {
                name if ignored.iter().any(|ignored| ignored.as_bytes() == name) => None,
                b"process" => Some(&mut event.process),
                b"client" if !has(b"process") => Some(&mut event.process),
                b"type" => Some(&mut event.stage),
                b"f" => Some(&mut event.function),
                b"op" if !has(b"f") => Some(&mut event.function),
                b"key" => Some(&mut event.key),
                b"value" => Some(&mut event.value),
                b"if" => Some(&mut event.condition),
                b"version" => Some(&mut event.version),
                b"position" => Some(&mut event.position),
                b"time" => Some(&mut event.time),
                b"index" => Some(&mut event.index),
                b"call" => Some(&mut event.call),
                b"return" => Some(&mut event.end),
                _ => None,
            };
            match field {
                Some(Some(_)) => return Err(format!("the field `{}` occurs twice", key.written())),
                Some(field) if matches!(key.name(), b"key" | b"value" | b"return") => *field = Some(value),
                Some(field) => *field = value.some(),
                None => event.others.push((key, value)),
            }
        }
        Ok(event)
    }

    /// Whether the map is meant as an event at all.
    pub(super) const fn is_event(&self) -> bool {
        self.stage.is_some() || self.function.is_some() || self.value.is_some()
    }

    /// Whether no client caused it, but the part of a test that causes faults. Jepsen gives such a part a keyword as its
    /// name, and its events the type `info`. Whoever invokes a read or a write is a client, whatever its name is.
    pub(super) fn is_of_nemesis(&self) -> bool {
        let Some(process) = self.process.filter(|process| process.kind() != Kind::Number) else {
            return false;
        };
        let is_info = self.stage.is_some_and(|stage| stage.name() == b"info");
        let is_operation = matches!(self.verb(), Ok(Some(_)));
        if process.name() == b"nemesis" {
            is_info || !is_operation
        } else {
            process.kind() == Kind::Word && is_info && self.verb().is_err()
        }
    }

    pub(super) fn name(&self) -> &'a [u8] {
        self.function.map_or(b"", |function| function.name())
    }

    /// What the event is about, if it says so. A list of steps is a transaction under any known name.
    pub(super) fn verb(&self) -> Result<Option<Verb>, String> {
        let unknown = || {
            let name = String::from_utf8_lossy(self.name());
            format!("the operation `{name}` is unknown: expected {VERBS}")
        };
        let named =
            self.function.map(|function| Verb::named(function.name()).ok_or_else(unknown)).transpose()?;
        let is_steps = |value: Item<'_>| {
            let is_enough = named.is_none() || value.inner().next().is_some();
            value.kind() == Kind::List && is_enough && value.inner().all(|step| Step::of(step).is_some())
        };
        Ok(if self.key.is_none() && self.value.is_some_and(is_steps) {
            Some(Verb::Transaction)
        } else {
            named
        })
    }

    /// The same of an event that must say it.
    pub(super) fn asked(&self) -> Result<Verb, String> {
        self.verb()?.ok_or_else(|| format!("an operation needs an `f`: {VERBS}"))
    }

    /// The steps of a transaction.
    pub(super) fn steps(&self) -> Result<Vec<Step<'a>>, String> {
        if self.key.and_then(Item::some).is_some() {
            return Err("a transaction has no `key`: each of its steps names one".into());
        }
        let list = self.value.filter(|value| value.kind() == Kind::List);
        let steps = list.and_then(|list| list.inner().map(Step::of).collect());
        steps.ok_or_else(|| {
            "the value of a transaction is a list of steps, such as [[:append 1 2] [:r 1 nil]]".into()
        })
    }

    /// An operation with both of its times was done if nothing else is said, and if it has returned.
    pub(super) fn stage(&self) -> Result<Stage, String> {
        let has_returned = self.end.and_then(Item::some).is_some();
        Ok(match self.stage.map(|stage| stage.name()) {
            Some(b"invoke") => Stage::Call,
            Some(b"ok") => Stage::Done,
            Some(b"fail") => Stage::Failed,
            Some(b"refused") => Stage::Refused,
            Some(b"info") => Stage::Unknown,
            None if self.call.is_some() && has_returned => Stage::Done,
            None if self.call.is_some() => Stage::Unknown,
            None => {
                return Err(format!(
                    "an event needs a `type`: {STAGES}. A whole operation needs `call` and `return`"
                ));
            }
            Some(other) => {
                let other = String::from_utf8_lossy(other);
                return Err(format!("the type `{other}` is unknown: expected {STAGES}"));
            }
        })
    }
}

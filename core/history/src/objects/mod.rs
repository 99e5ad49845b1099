//! Histories of sets, counters, logs, locks, and of transactions on registers.

mod counters;
mod locks;
mod logs;
mod registers;
mod sets;
#[cfg(test)]
mod tests;

use seedbed_settings::Time;
use seedbed_sort::ColdSort;
use seedbed_sort::ordered::OrderedMap;

use super::Isolation;
use super::record::{Clock, Fate, NONE};
use super::value::{Id, Texts};
use super::verdict::{Assessment, Shown, Verdict, Violation};

/// What the operations of a history are about, besides the [models](super::Model) of a [`Reader`](super::Reader).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Object {
    /// A set that only grows. Reads may be stale, but no element may get lost.
    Set,
    /// A counter. A read must be a sum that the additions allow.
    Counter,
    /// Logs of messages with offsets, as in Kafka.
    Log,
    /// A lock, which must be linearizable.
    Lock,
    /// Transactions that read and write registers.
    Registers,
}

/// The operations of a file, in the order of their calls or of their lines.
#[derive(Clone, Debug, Default)]
pub(super) struct Operations {
    pub(super) rows: Vec<Row>,
    pub(super) texts: Texts,
    pub(super) clock: Clock,
}

/// One operation.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub(super) client: Id,
    pub(super) call: u64,
    /// [`NONE`] without an answer.
    pub(super) end: u64,
    pub(super) fate: Fate,
    /// Whether the test has let the system come to rest before it.
    pub(super) is_final: bool,
    /// Whether it polls logs. A poll that names no log, and returns none, has no step.
    pub(super) has_poll: bool,
    /// The set, the counter or the lock. Steps name their own keys.
    pub(super) key: Id,
    pub(super) act: Act,
}

/// What a client has asked, with the results of a success.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Act {
    Add(Id),
    /// A read without a result.
    Read,
    /// The elements are sorted.
    ReadSet(Vec<Id>),
    ReadCounter(i64),
    Acquire,
    Release,
    Transaction(Vec<Step>),
    Log(Vec<LogStep>),
    /// A consumer of logs chooses its keys, or starts again without any.
    Assign {
        keys: Vec<Id>,
        seeks_to_beginning: bool,
    },
    /// The server may move a consumer at any time from now on.
    Subscribe,
}

/// A step of a transaction on registers.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Step {
    pub(super) is_write: bool,
    pub(super) key: Id,
    /// That of a read counts only after a success.
    pub(super) value: Id,
}

/// What an operation does to one log.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum LogStep {
    Send {
        key: Id,
        value: Id,
        offset: Option<i64>,
    },
    /// `from` is the offset that the poll has asked for, if the file tells.
    Poll {
        key: Id,
        from: Option<i64>,
        messages: Vec<Message>,
    },
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Message {
    pub(super) offset: i64,
    pub(super) value: Id,
}

/// The maximum number of elements of a set or messages of a poll that are shown.
const SHOWN_MAX: usize = 12;

impl Operations {
    pub(super) fn assess(&self, object: Object, isolation: Isolation) -> Assessment {
        let unproven = |checked: Result<(), Verdict>| Assessment {
            is_proven: false,
            ..checked.err().unwrap_or(Verdict::Linearizable).into()
        };
        match object {
            Object::Set => sets::assess(self),
            Object::Counter => unproven(counters::check(self)),
            Object::Log => unproven(logs::check(self)),
            Object::Lock => locks::judge(self).into(),
            Object::Registers => unproven(registers::check(self, isolation)),
        }
    }

    /// The number of acknowledged messages that no poll has returned.
    pub(super) fn unpolled_messages(&self) -> usize {
        logs::count_unpolled(self)
    }

    /// The operations on each set or counter.
    fn by_key(&self) -> OrderedMap<Id, Vec<&Row>> {
        let mut all: OrderedMap<Id, Vec<&Row>> = OrderedMap::new();
        self.rows.iter().for_each(|row| all.entry(row.key).or_default().push(row));
        all
    }

    /// Names the key of a set or a counter, if there is one, after a word such as "read".
    fn of_key(&self, key: Id) -> String {
        if key == Id::ABSENT { String::new() } else { format!(" of key {}", self.texts.show(key)) }
    }

    /// A violation that these operations show.
    fn wrong(&self, why: String, rows: &[&Row]) -> Verdict {
        let mut rows = rows.to_vec();
        rows.cold_sort_by_key(|row| row.call);
        rows.dedup_by(|one, other| std::ptr::eq(*one, *other));
        Verdict::Violation(self.violation(why, &rows, Vec::new()))
    }

    fn violation(&self, why: String, rows: &[&Row], reasons: Vec<String>) -> Violation {
        let at = Time(rows.iter().map(|row| row.end).filter(|end| *end != NONE).max().unwrap_or(0));
        Violation { why, operations: rows.iter().map(|row| self.show(row)).collect(), reasons, at }
    }

    fn show(&self, row: &Row) -> Shown {
        let value = |id| self.texts.show(id);
        let is_done = row.fate == Fate::Done;
        let of_step = |step: &Step| match (step.is_write, is_done) {
            (true, _) => format!("write {} to {}", value(step.value), value(step.key)),
            (false, true) => format!("read {} \u{2192} {}", value(step.key), value(step.value)),
            (false, false) => format!("read {}", value(step.key)),
        };
        let asked = match &row.act {
            Act::Add(element) => format!("add {}", value(*element)),
            Act::Read => "read".into(),
            Act::ReadSet(elements) => format!("read \u{2192} {{{}}}", listed(elements, " ", |it| value(*it))),
            Act::ReadCounter(count) => format!("read \u{2192} {count}"),
            Act::Acquire => "acquire".into(),
            Act::Release => "release".into(),
            Act::Transaction(steps) => steps.iter().map(of_step).collect::<Vec<_>>().join(", "),
            Act::Log(steps) if steps.is_empty() && row.has_poll => "poll \u{2192} nothing".into(),
            Act::Log(steps) => listed(steps, ", ", |step| self.show_log_step(step)),
            Act::Assign { .. } => "assign".into(),
            Act::Subscribe => "subscribe".into(),
        };
        let of = if row.key == Id::ABSENT { String::new() } else { format!("{}: ", value(row.key)) };
        let fate = row.fate.ending();
        Shown {
            client: self.texts.content(row.client).into_owned(),
            call: self.clock.show(row.call),
            end: if row.end == NONE { String::new() } else { self.clock.show(row.end) },
            text: format!("{of}{}{asked}{fate}", if row.is_final { "final " } else { "" }),
        }
    }

    fn show_log_step(&self, step: &LogStep) -> String {
        let show = |id| self.texts.show(id);
        match *step {
            LogStep::Send { key, value, offset } => {
                let offset = offset.map(|offset| format!(" \u{2192} offset {offset}")).unwrap_or_default();
                format!("send {} to {}{offset}", show(value), show(key))
            }
            LogStep::Poll { key, from, ref messages } => {
                let from = from.map(|from| format!(" from {from}")).unwrap_or_default();
                let messages = listed(messages, " ", |it| format!("{}:{}", it.offset, show(it.value)));
                format!("poll {}{from} \u{2192} [{messages}]", show(key))
            }
        }
    }
}

/// The first items, and the number of the others.
fn listed<T>(items: &[T], separator: &str, show: impl Fn(&T) -> String) -> String {
    let first = items.iter().take(SHOWN_MAX).map(show).collect::<Vec<_>>().join(separator);
    match items.len().saturating_sub(SHOWN_MAX) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}

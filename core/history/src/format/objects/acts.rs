//! What the events of objects ask and tell, in the forms of Jepsen's workloads.

use seedbed_sort::ordered::OrderedMap;

use crate::format::data::{Item, Kind};
use crate::format::event::{Event, Step as WrittenStep, Verb};
use crate::format::meaning::{id, whole};
use crate::format::shape::Keys;
use crate::objects::{Act, LogStep, Message, Step};
use crate::value::{Id, Texts};

pub(super) const DISAGREES: &str = "this answer does not agree with the last call of its client";
const LOG_STEPS: &str =
    "the value of an operation on logs is a list of steps, such as [[:send key value] [:poll]]";

/// The `f` of an event.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Name {
    Add,
    Read,
    Acquire,
    Release,
    Transaction,
    SendOrPoll,
    Assign,
    Crash,
    Subscribe,
}

impl Name {
    pub(super) fn of(event: &Event<'_>) -> Result<Self, String> {
        Ok(match event.name() {
            b"add" | b"broadcast" => Self::Add,
            b"read" => Self::Read,
            b"acquire" | b"lock" => Self::Acquire,
            b"release" | b"unlock" => Self::Release,
            b"txn" | b"" if event.value.is_some_and(|value| value.kind() == Kind::List) => Self::Transaction,
            b"txn" => Self::Transaction,
            b"send" | b"poll" => Self::SendOrPoll,
            b"assign" => Self::Assign,
            b"crash" => Self::Crash,
            b"subscribe" => Self::Subscribe,
            other => {
                return Err(format!(
                    "the operation `{}` is unknown: expected add, read, acquire, release, txn, send, poll, assign or subscribe",
                    String::from_utf8_lossy(other)
                ));
            }
        })
    }

    pub(super) const fn is_only_of_objects(self) -> bool {
        matches!(self, Self::Add | Self::Acquire | Self::Release | Self::SendOrPoll)
    }
}

/// The key and the value of an event.
pub(super) struct Place<'a> {
    pub(super) keys: Keys,
    pub(super) key: Option<Item<'a>>,
    /// It can hold `nil`.
    pub(super) value: Option<Item<'a>>,
}

impl<'a> Place<'a> {
    pub(super) fn of(event: &Event<'a>, name: Name, are_pairs_keys: bool) -> Result<Self, String> {
        let (key, value) = (event.key.and_then(Item::some), event.value);
        let has_steps = !matches!(name, Name::Add | Name::Read | Name::Acquire | Name::Release);
        let is_of_lock = matches!(name, Name::Acquire | Name::Release);
        Ok(match (key, value.and_then(|value| value.pair())) {
            (Some(_), _) if has_steps => {
                return Err("this operation has no `key`: each of its steps names one".into());
            }
            (None, _) if has_steps => Self { keys: Keys::Pairs, key, value },
            (Some(_), _) => Self { keys: Keys::Field, key, value },
            (None, Some((key, value))) if are_pairs_keys || is_of_lock && value.some().is_none() => {
                Self { keys: Keys::Pairs, key: Some(key), value: Some(value) }
            }
            (None, _) => Self { keys: Keys::One, key, value },
        })
    }
}

/// What a call asks. A whole operation has its results in the same value.
pub(super) fn asked(
    texts: &mut Texts,
    name: Name,
    value: Option<Item<'_>>,
    is_whole: bool,
) -> Result<Act, String> {
    let given = value.and_then(Item::some);
    Ok(match name {
        Name::Add => Act::Add(id(texts, Some(given.ok_or("an addition needs a value")?))?),
        Name::Read if given.is_some_and(|it| it.pair().is_some_and(|(_, value)| value.some().is_none())) => {
            return Err("this read seems to name a key in its value: pass `--pairs keys`".into());
        }
        Name::Read => Act::Read,
        Name::Acquire | Name::Release if given.is_some() => {
            return Err(
                "the name of a lock belongs in `key`. If the value does not matter, pass `--ignore value`"
                    .into(),
            );
        }
        Name::Acquire => Act::Acquire,
        Name::Release => Act::Release,
        Name::Assign => {
            let list = given.filter(|list| matches!(list.kind(), Kind::List | Kind::Set));
            let keys =
                list.iter().flat_map(Item::inner).map(|key| log_key(texts, key)).collect::<Result<_, _>>()?;
            Act::Assign { keys, seeks_to_beginning: false }
        }
        Name::Crash => Act::Assign { keys: Vec::new(), seeks_to_beginning: false },
        Name::Subscribe => Act::Subscribe,
        Name::Transaction if !given.is_some_and(has_log_steps) => Act::Transaction(steps(texts, given)?),
        Name::Transaction | Name::SendOrPoll => Act::Log(asked_of_logs(texts, given, is_whole)?),
    })
}

/// The operation with the results of its success.
pub(super) fn answered(texts: &mut Texts, asked: &Act, value: Option<Item<'_>>) -> Result<Act, String> {
    let given = value.and_then(Item::some);
    match asked {
        Act::Read => read(texts, value.ok_or("a successful read needs a `value`")?),
        Act::Add(element) if given.is_some() && id(texts, given)? != *element => Err(DISAGREES.into()),
        Act::Transaction(asked) if given.is_some() || asked.iter().any(|step| !step.is_write) => {
            let told = steps(texts, given)?;
            let question = |step: &Step| (step.key, step.is_write.then_some(step.value));
            let agrees = told.iter().map(question).eq(asked.iter().map(question));
            if agrees { Ok(Act::Transaction(told)) } else { Err(DISAGREES.into()) }
        }
        Act::Log(asked) => told_of_logs(texts, asked, given).map(Act::Log),
        other => Ok(other.clone()),
    }
}

fn read(texts: &mut Texts, value: Item<'_>) -> Result<Act, String> {
    match (value.kind(), whole(value)) {
        (Kind::List | Kind::Set | Kind::Nil, _) => {
            let mut elements: Vec<Id> =
                value.inner().map(|it| id(texts, Some(it))).collect::<Result<_, _>>()?;
            elements.sort_unstable();
            elements.dedup();
            Ok(Act::ReadSet(elements))
        }
        (Kind::Number, Some(count)) => Ok(Act::ReadCounter(count)),
        _ => Err(format!("a read returns a set, a list or a whole number, and not {}", value.written())),
    }
}

fn steps(texts: &mut Texts, list: Option<Item<'_>>) -> Result<Vec<Step>, String> {
    const FORM: &str =
        "a transaction on registers is a list of reads and writes, such as [[:w 1 2] [:r 3 nil]]";
    let step = |item| {
        let step =
            WrittenStep::of(item).filter(|step| matches!(step.verb, Verb::Read | Verb::Write)).ok_or(FORM)?;
        Ok(Step {
            is_write: step.verb == Verb::Write,
            key: id(texts, step.key)?,
            value: id(texts, step.value)?,
        })
    };
    list.filter(|list| list.kind() == Kind::List).ok_or(FORM)?.inner().map(step).collect()
}

pub(super) fn has_log_steps(list: Item<'_>) -> bool {
    list.inner().any(|step| step.inner().next().is_some_and(|verb| matches!(verb.name(), b"send" | b"poll")))
}

pub(super) fn has_poll(list: Item<'_>) -> bool {
    list.inner().any(|step| step.inner().next().is_some_and(|verb| verb.name() == b"poll"))
}

/// A step on logs as a file has it.
enum WrittenLogStep<'a> {
    Send {
        key: Item<'a>,
        value: Item<'a>,
    },
    /// A map with an entry for each log, or none.
    Poll(Option<Item<'a>>),
}

fn written_log_steps(list: Option<Item<'_>>) -> Result<Vec<WrittenLogStep<'_>>, String> {
    let step = |item| {
        let parts: Vec<Item<'_>> = Item::inner(&item).collect();
        match (parts.first().map(Item::name), parts.get(1..).unwrap_or_default()) {
            (Some(b"send"), &[key, value]) => Some(WrittenLogStep::Send { key, value }),
            (Some(b"poll"), []) => Some(WrittenLogStep::Poll(None)),
            (Some(b"poll"), [logs]) if matches!(logs.kind(), Kind::Map | Kind::Nil) => {
                Some(WrittenLogStep::Poll(logs.some()))
            }
            _ => None,
        }
    };
    let steps =
        list.filter(|list| list.kind() == Kind::List).and_then(|list| list.inner().map(step).collect());
    steps.ok_or_else(|| LOG_STEPS.into())
}

/// The key of a log. JSON has only texts as the keys of a map, so `"7"` and `7` name the same log.
fn log_key(texts: &mut Texts, key: Item<'_>) -> Result<Id, String> {
    let number = str::from_utf8(key.bytes()).ok().and_then(|text| Some((text, text.parse::<i64>().ok()?)));
    let plain = number
        .filter(|(text, number)| *text == number.to_string())
        .and_then(|(_, number)| Id::number(number));
    plain.map_or_else(|| id(texts, Some(key)), Ok)
}

fn offset(item: Item<'_>) -> Result<i64, String> {
    whole(item)
        .filter(|_| item.kind() == Kind::Number)
        .ok_or_else(|| format!("{} is not an offset", item.written()))
}

fn message(texts: &mut Texts, pair: Item<'_>) -> Result<Message, String> {
    let (at, value) =
        pair.pair().ok_or_else(|| format!("expected [offset value], and not {}", pair.written()))?;
    Ok(Message { offset: offset(at)?, value: id(texts, Some(value))? })
}

/// A poll may name the offset that it asks of each log.
fn asked_of_logs(texts: &mut Texts, list: Option<Item<'_>>, is_whole: bool) -> Result<Vec<LogStep>, String> {
    let mut steps = Vec::new();
    for step in written_log_steps(list)? {
        match step {
            WrittenLogStep::Send { key, value } => {
                let value = value.pair().filter(|_| is_whole).map_or(value, |(_, value)| value);
                steps.push(LogStep::Send {
                    key: log_key(texts, key)?,
                    value: id(texts, Some(value))?,
                    offset: None,
                });
            }
            WrittenLogStep::Poll(logs) => {
                for (key, from) in logs.filter(|_| !is_whole).iter().flat_map(Item::fields) {
                    steps.push(LogStep::Poll {
                        key: log_key(texts, key)?,
                        from: Some(offset(from)?),
                        messages: Vec::new(),
                    });
                }
            }
        }
    }
    Ok(steps)
}

fn told_of_logs(
    texts: &mut Texts,
    asked: &[LogStep],
    list: Option<Item<'_>>,
) -> Result<Vec<LogStep>, String> {
    let mut steps = Vec::new();
    let mut sends = asked.iter().filter(|step| matches!(step, LogStep::Send { .. }));
    let mut unanswered: OrderedMap<Id, Option<i64>> = asked
        .iter()
        .filter_map(|step| if let LogStep::Poll { key, from, .. } = *step { Some((key, from)) } else { None })
        .collect();
    for step in written_log_steps(list)? {
        match step {
            WrittenLogStep::Send { key, value } => {
                let (key, Message { offset, value }) = (log_key(texts, key)?, message(texts, value)?);
                if sends.next() != Some(&LogStep::Send { key, value, offset: None }) {
                    return Err(DISAGREES.into());
                }
                steps.push(LogStep::Send { key, value, offset: Some(offset) });
            }
            WrittenLogStep::Poll(logs) => {
                for (key, messages) in logs.iter().flat_map(Item::fields) {
                    if !matches!(messages.kind(), Kind::List | Kind::Nil) {
                        return Err(format!(
                            "a poll returns a list for each log, and not {}",
                            messages.written()
                        ));
                    }
                    let key = log_key(texts, key)?;
                    let messages =
                        messages.inner().map(|pair| message(texts, pair)).collect::<Result<_, _>>()?;
                    steps.push(LogStep::Poll { key, from: unanswered.remove(&key).flatten(), messages });
                }
            }
        }
    }
    if sends.next().is_some() {
        return Err(DISAGREES.into());
    }
    steps.extend(unanswered.into_iter().map(|(key, from)| LogStep::Poll { key, from, messages: Vec::new() }));
    Ok(steps)
}

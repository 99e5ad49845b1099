//! Events of registers and stores.

use super::data::{Item, Kind as Written};
use super::event::{Event, Stage, Step, Verb};
use super::meaning::{count, id};
use super::reading::Aside;
use super::shape::Keys;
use crate::History;
use crate::record::{Fate, Kind, NONE, Question, Told};
use crate::value::Id;

/// The operations on registers or on a store, as they are read.
#[derive(Clone, Debug, Default)]
pub(super) struct Cells {
    pub(super) history: History,
    /// The writes that were invoked without a value. Their answers may tell it.
    pub(super) blank_writes: Vec<BlankWrite>,
    /// Whether an answer has told the value of such a write.
    pub(super) has_late_values: bool,
}

/// A write that was invoked without a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlankWrite {
    pub(super) row: u32,
    /// Whether the call has `nil` as its value, and does not lack the field.
    pub(super) is_nil: bool,
}

/// What a call said that its row does not keep. The answer must agree with it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) row: u32,
    verb: Verb,
    is_transaction: bool,
    /// Whether the answer has to tell the key.
    lacks_key: bool,
    has_value: bool,
    /// What a read was invoked with.
    value: Id,
    version: Option<u64>,
    position: Option<u64>,
}

impl Cells {
    /// Adds the operation that a call or a whole operation asks for. `at` is the place of the event in the file.
    pub(super) fn call(
        &mut self,
        event: &Event<'_>,
        keys: Keys,
        client: Id,
        at: u64,
    ) -> Result<Call, String> {
        let verb = event.asked()?;
        let is_transaction = verb == Verb::Transaction;
        let step = if is_transaction { single(event, keys)? } else { keys.step(event, verb)? };
        let is_bare_read =
            step.verb == Verb::Read && step.key.is_none() && step.value.and_then(Item::some).is_none();
        let lacks_key = is_bare_read && keys != Keys::One;
        // A read without an answer makes no difference, whichever key it is counted to.
        let key = if lacks_key {
            0
        } else {
            keys.require(&step)?;
            let key = id(&mut self.history.texts, step.key)?;
            self.history.key(key)
        };
        let question = self.question(&step, count("if", event.condition)?)?;
        let row = self.history.begin(client, at, key, question);
        if step.verb == Verb::Write && question.value == Id::ABSENT {
            self.blank_writes.push(BlankWrite { row, is_nil: step.value.is_some() });
        }
        Ok(Call {
            row,
            verb: step.verb,
            is_transaction,
            lacks_key,
            has_value: step.value.and_then(Item::some).is_some(),
            value: if step.verb == Verb::Read {
                id(&mut self.history.texts, step.value)?
            } else {
                Id::ABSENT
            },
            version: count("version", event.version)?,
            position: count("position", event.position)?,
        })
    }

    fn question(&mut self, step: &Step<'_>, condition: Option<u64>) -> Result<Question, String> {
        let texts = &mut self.history.texts;
        let (kind, value, expected) = match (step.verb, condition) {
            (Verb::Write, None) => (Kind::Write, id(texts, step.value)?, 0),
            (Verb::Write, Some(version)) => (Kind::WriteIf, id(texts, step.value)?, version),
            (Verb::Delete, None) => (Kind::Write, Id::ABSENT, 0),
            (Verb::Delete, Some(version)) => (Kind::WriteIf, Id::ABSENT, version),
            (_, Some(_)) => return Err("only a write or a delete can have an `if`".into()),
            (Verb::Swap, None) => {
                let (expected, value) = step.swap().ok_or("the value of a cas is [expected new]")?;
                (Kind::Swap, id(texts, Some(value))?, id(texts, Some(expected))?.0)
            }
            (Verb::Append, None) => {
                let value = step.value.and_then(Item::some).ok_or("an append needs a `value`")?;
                (Kind::Append, id(texts, Some(value))?, 0)
            }
            (Verb::Read | Verb::Transaction, None) => (Kind::Read, Id::ABSENT, 0),
        };
        Ok(Question { kind, value, expected })
    }

    /// Ends an operation with its answer. A whole operation is its own answer.
    pub(super) fn answer(
        &mut self,
        call: &Call,
        event: &Event<'_>,
        keys: Keys,
        at: u64,
        aside: &mut Aside,
    ) -> Result<(), String> {
        let stage = event.stage()?;
        let step = match event.verb()? {
            Some(Verb::Transaction) if stage == Stage::Done => single(event, keys)?,
            Some(Verb::Transaction) => Step { verb: call.verb, key: None, value: None, expected: None },
            verb => keys.step(event, verb.unwrap_or(call.verb))?,
        };
        if step.verb != call.verb {
            return Err(DISAGREES.into());
        }
        let (version, position) = (count("version", event.version)?, count("position", event.position)?);
        let fate = match stage {
            Stage::Done => Fate::Done,
            Stage::Refused if call.verb != Verb::Read => Fate::Refused,
            Stage::Refused => return Err("a read has no condition, and so its type is not refused".into()),
            Stage::Failed => Fate::Failed,
            Stage::Call | Stage::Unknown => Fate::Open,
        };
        if matches!(fate, Fate::Failed | Fate::Open) {
            if version.or(position).or(call.version).or(call.position).is_some() {
                aside.add(1, "version", "or position of an operation without a success");
            }
            if fate == Fate::Failed {
                self.history.end(
                    call.row,
                    at,
                    Told { fate, value: Id::ABSENT, version: NONE, position: NONE },
                );
            }
            return Ok(());
        }
        self.check_key(call, &step, keys)?;
        self.check_marks(call, event, version, position)?;
        let value = if fate == Fate::Done { self.result(call, &step, aside)? } else { Id::ABSENT };
        let (version, position) = (version.unwrap_or(NONE), position.unwrap_or(NONE));
        self.history.end(call.row, at, Told { fate, value, version, position });
        Ok(())
    }

    /// Compares the key of an answer with that of its call, or takes it from the answer.
    fn check_key(&mut self, call: &Call, step: &Step<'_>, keys: Keys) -> Result<(), String> {
        let is_in_value = call.is_transaction || keys == Keys::Pairs;
        if call.lacks_key || (call.verb == Verb::Read && is_in_value) {
            keys.require(step)?;
        }
        if step.key.is_none() {
            return Ok(());
        }
        let key = id(&mut self.history.texts, step.key)?;
        let key = self.history.key(key);
        let row = &mut self.history.rows[call.row as usize];
        if !call.lacks_key && row.key != key {
            return Err(DISAGREES.into());
        }
        row.key = key;
        Ok(())
    }

    /// Refuses a condition that only the answer has, and a version or a position that only the call has.
    fn check_marks(
        &self,
        call: &Call,
        event: &Event<'_>,
        version: Option<u64>,
        position: Option<u64>,
    ) -> Result<(), String> {
        let row = &self.history.rows[call.row as usize];
        if count("if", event.condition)?.is_some_and(|told| row.kind != Kind::WriteIf || row.expected != told)
        {
            return Err("this answer has a different `if` from its call".into());
        }
        if call.version.or(version) != version || call.position.or(position) != position {
            return Err("`version` and `position` belong in the answer, and the call has others".into());
        }
        Ok(())
    }

    /// What a read has returned. The value in the answer to any other operation must be that of its call.
    fn result(&mut self, call: &Call, step: &Step<'_>, aside: &mut Aside) -> Result<Id, String> {
        let History { rows, texts, .. } = &mut self.history;
        let row = &mut rows[call.row as usize];
        // A flat cas to `nil` still tells what it has expected.
        let told = step.value.and_then(Item::some).or(step.expected);
        match (call.verb, told) {
            (Verb::Read, _) => {
                step.value
                    .ok_or("this read has succeeded, and so it needs a `value`; nil if it found nothing")?;
                let value = id(texts, told)?;
                if call.has_value && call.value != value {
                    if texts.is_collection(call.value) {
                        return Err("this read was invoked with a list or a map, and returns another".into());
                    }
                    aside.add(1, "value", "in the call of a read");
                }
                return Ok(value);
            }
            (Verb::Delete, _) if call.has_value || told.is_some() => aside.add(1, "value", "of a delete"),
            (_, None) => {}
            (Verb::Write, Some(_)) if !call.has_value => {
                (row.value, row.is_delete) = (id(texts, told)?, false);
                self.has_late_values = true;
            }
            (_, Some(told)) => {
                let is_same = match step.swap().filter(|_| call.verb == Verb::Swap) {
                    Some((expected, value)) => {
                        id(texts, Some(expected))?.0 == row.expected && id(texts, Some(value))? == row.value
                    }
                    None => call.verb != Verb::Swap && id(texts, Some(told))? == row.value,
                };
                if !is_same && (step.expected.is_some() || !is_acknowledgement(told)) {
                    return Err(format!(
                        "this answer has a different value from its call: {}. Nobody can tell which was written",
                        told.written()
                    ));
                }
                if !is_same {
                    aside.add(1, "acknowledgement", "instead of a written value");
                }
            }
        }
        Ok(Id::ABSENT)
    }
}

/// What is said of an answer that belongs to another call.
pub(super) const DISAGREES: &str =
    "this answer does not fit the last call of its client: it has a different `f` or key";

/// Whether a value only says that the operation has succeeded.
fn is_acknowledgement(value: Item<'_>) -> bool {
    value.name().eq_ignore_ascii_case(b"ok") || (value.kind() == Written::Word && value.bytes() == b"true")
}

/// The only step of a transaction.
fn single<'a>(event: &Event<'a>, keys: Keys) -> Result<Step<'a>, String> {
    match keys.steps(event)?.as_slice() {
        [step] => Ok(*step),
        _ => {
            Err("a transaction of several steps cannot be judged as a register: if it appends to lists, the \
                  model is list-append, and else rw-register"
                .into())
        }
    }
}

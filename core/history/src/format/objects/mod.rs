//! Reads the histories of sets, counters, logs, locks, and of transactions on registers.

mod acts;

use std::mem::discriminant;

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use self::acts::{Name, Place};
use super::data::Kind;
use super::event::{Event, Stage, Verb};
use super::fields::Fields;
use super::meaning::id;
use super::reading::{Aside, Judged, Reading};
use super::scan::Scanner;
use super::shape::Keys;
use super::time::Times;
use super::{Hints, Model, Pairs, Problem};
use crate::objects::{Act, LogStep, Operations, Row};
use crate::record::{Clock, Fate, NONE};
use crate::value::Id;
use crate::verdict::Assessment;
use crate::{Isolation, Object};

/// Reads the history of an [`Object`] piece by piece, and judges it. It takes the formats that a [`Reader`](super::Reader) takes.
#[derive(Debug)]
pub struct ObjectReader {
    scanner: Scanner,
    events: Events,
}

#[derive(Debug)]
struct Events {
    hints: Hints,
    /// The object, once it is known.
    object: Option<Object>,
    operations: Operations,
    /// For each client, its call that has no answer yet.
    open: OrderedMap<Id, Option<Call>>,
    /// The first line with an addition of something else than a whole number.
    odd_addition: Option<u64>,
    /// Where the operations so far have their keys.
    keys: Option<Keys>,
    times: Times,
    fields: Fields,
    aside: Aside,
}

#[derive(Clone, Copy, Debug)]
struct Call {
    row: usize,
    name: Name,
}

impl ObjectReader {
    /// Whether a history that begins with these bytes is for this reader.
    #[must_use]
    pub fn recognises(beginning: &[u8], hints: &Hints) -> bool {
        let (mut has_own_name, mut has_writes, mut has_several_steps, mut has_appends) =
            (false, false, false, false);
        // Either reader will tell what is wrong with the file.
        let _ = Scanner::new(&hints.ignored).scan(beginning, true, &mut |_, event, _| {
            if !event.is_of_nemesis() {
                has_own_name |= Name::of(event).is_ok_and(Name::is_only_of_objects)
                    || event.name() == b"txn" && event.value.is_some_and(acts::has_log_steps);
                let steps = event.steps().unwrap_or_default();
                has_writes |= steps.iter().any(|step| step.verb == Verb::Write);
                has_appends |= steps.iter().any(|step| step.verb == Verb::Append);
                has_several_steps |= steps.len() > 1;
            }
            Ok(())
        });
        // Transactions of one step are operations on registers, for which the other reader has an exact check.
        let is_weaker = hints.isolation.is_some_and(|level| level != Isolation::StrictSerializable);
        has_own_name || has_writes && !has_appends && (has_several_steps || is_weaker)
    }

    /// If `object` is `None`, the operations tell. The `model` of the hints does not count.
    #[must_use]
    pub fn new(object: Option<Object>, hints: Hints) -> Self {
        let (scanner, fields) = (Scanner::new(&hints.ignored), Fields::new(&hints.ignored));
        let events = Events {
            hints,
            object,
            operations: Operations::default(),
            open: OrderedMap::new(),
            odd_addition: None,
            keys: None,
            times: Times::default(),
            fields,
            aside: Aside::default(),
        };
        Self { scanner, events }
    }

    /// See [`Reader::read`](super::Reader::read).
    ///
    /// # Errors
    /// If an event cannot be read.
    pub fn read(&mut self, bytes: &[u8], is_last: bool) -> Result<usize, Problem> {
        let Self { scanner, events } = self;
        scanner.scan(bytes, is_last, &mut |_, event, line| {
            events.add(event, line).map_err(|why| Problem::at(line, why))
        })
    }

    /// The verdict on what was read, and how it was read.
    ///
    /// # Errors
    /// If there was no operation, if the operations do not fit together, or if their times and their order have different verdicts.
    pub fn judge(self) -> Result<Judged, Problem> {
        let Self { scanner, events } = self;
        let object = events.object()?;
        let mut reading = events.reading(object);
        scanner.describe(&mut reading);
        let isolation = events.hints.isolation.unwrap_or(Isolation::StrictSerializable);
        let (mut operations, other_order) = (events.operations, events.times.other_order());
        let (clock, spans) = events.times.finish();
        operations.clock = clock;
        operations.rows.iter_mut().zip(spans).for_each(|(row, span)| [row.call, row.end] = span);
        let Assessment { verdict, is_proven, stable_latencies, censored_latencies } =
            operations.assess(object, isolation);
        if let Some(order) = other_order {
            let place = |event: u64| order.places.get(event as usize).copied().unwrap_or(NONE);
            operations
                .rows
                .iter_mut()
                .for_each(|row| (row.call, row.end) = (place(row.call), place(row.end)));
            operations.clock = Clock::Events;
            let is_in_order = operations.rows.iter().all(|row| row.call < row.end);
            if !is_in_order
                || discriminant(&operations.assess(object, isolation).verdict) != discriminant(&verdict)
            {
                let field = order.field;
                let message = format!(
                    "`{field}` contradicts the order of the file, and the verdict depends on it: sort the events, or pass `--ignore {field}`"
                );
                return Err(Problem::at(order.line, message));
            }
        }
        Ok(Judged {
            verdict: reading.qualify(verdict),
            is_proven,
            stable_latencies,
            censored_latencies,
            reading,
        })
    }
}

impl Events {
    fn add(&mut self, event: &Event<'_>, line: u64) -> Result<(), String> {
        let nemesis = event.process.filter(|_| event.is_of_nemesis());
        let at = self.times.event(event, line, nemesis.is_none())?;
        if let Some(nemesis) = nemesis {
            self.aside.add(1, "event", &format!("of {}", nemesis.written()));
            return Ok(());
        }
        // Jepsen's workload for Kafka asks this only for its own log.
        if event.name() == b"debug-topic-partitions" {
            self.aside.add(1, "event", "of debug-topic-partitions");
            return Ok(());
        }
        if event.condition.or(event.version).or(event.position).is_some() {
            return Err(
                "`if`, `version` and `position` can be judged only on registers: `--ignore` skips them"
                    .into(),
            );
        }
        let stage = event.stage()?;
        self.fields.leave_aside(event, stage, self.keys.unwrap_or(Keys::One), line)?;
        let is_whole = self.times.span(event, stage, self.operations.rows.len())?;
        let client = id(&mut self.operations.texts, event.process)?;
        match (stage, self.open.entry(client).or_default().take()) {
            _ if is_whole => {
                let call = self.call(event, client, at, line)?;
                self.answer(call, event, at)?;
            }
            (Stage::Call, Some(_)) if event.process.is_none() => {
                return Err("calls overlap, and so each event needs a `process` or a `client`".into());
            }
            (Stage::Call, _) => {
                let call = self.call(event, client, at, line)?;
                self.open.insert(client, Some(call));
            }
            (_, Some(call)) => self.answer(call, event, at)?,
            (Stage::Failed, None) => self.aside.add(1, "failure", "without a call"),
            (_, None) => {
                return Err(
                    "this answer has no call: its client needs an event of the type invoke before it".into(),
                );
            }
        }
        Ok(())
    }

    fn place<'a>(&self, event: &Event<'a>, name: Name) -> Result<Place<'a>, String> {
        Place::of(event, name, self.hints.pairs == Some(Pairs::Keys))
    }

    fn call(&mut self, event: &Event<'_>, client: Id, at: u64, line: u64) -> Result<Call, String> {
        let name = Name::of(event)?;
        let place = self.place(event, name)?;
        if *self.keys.get_or_insert(place.keys) != place.keys {
            return Err(
                "some operations name a key and others do not, or they are about different objects".into()
            );
        }
        let texts = &mut self.operations.texts;
        let key = id(texts, place.key)?;
        let mut act = acts::asked(texts, name, place.value, event.call.is_some())?;
        note_seek(&mut act, event);
        if matches!(act, Act::Add(delta) if delta.as_number().is_none()) {
            self.odd_addition.get_or_insert(line);
        }
        self.note_object(&act)?;
        let has_poll = matches!(act, Act::Log(_)) && place.value.is_some_and(acts::has_poll);
        let row = Row {
            client,
            call: at,
            end: NONE,
            fate: Fate::Open,
            is_final: is_final(event),
            has_poll,
            key,
            act,
        };
        self.operations.rows.push(row);
        Ok(Call { row: self.operations.rows.len() - 1, name })
    }

    fn answer(&mut self, call: Call, event: &Event<'_>, at: u64) -> Result<(), String> {
        let fate = match event.stage()? {
            Stage::Call | Stage::Unknown => return Ok(()),
            Stage::Failed | Stage::Refused => Fate::Failed,
            Stage::Done => Fate::Done,
        };
        if event.function.is_some() && Name::of(event)? != call.name {
            return Err(acts::DISAGREES.into());
        }
        if fate == Fate::Done {
            let place = self.place(event, call.name)?;
            let Operations { rows, texts, .. } = &mut self.operations;
            if place.key.is_some() && id(texts, place.key)? != rows[call.row].key {
                return Err(acts::DISAGREES.into());
            }
            let act = acts::answered(texts, &rows[call.row].act, place.value)?;
            self.note_object(&act)?;
            self.operations.rows[call.row].act = act;
        }
        let row = &mut self.operations.rows[call.row];
        note_seek(&mut row.act, event);
        (row.end, row.fate, row.is_final) = (at, fate, row.is_final || is_final(event));
        Ok(())
    }

    /// All operations must be about one kind of object.
    fn note_object(&mut self, act: &Act) -> Result<(), String> {
        let possible: &[Object] = match act {
            Act::Add(_) | Act::Read => &[Object::Set, Object::Counter],
            Act::ReadSet(_) => &[Object::Set],
            Act::ReadCounter(_) => &[Object::Counter],
            Act::Acquire | Act::Release => &[Object::Lock],
            Act::Transaction(_) => &[Object::Registers],
            Act::Log(_) | Act::Assign { .. } | Act::Subscribe => &[Object::Log],
        };
        let has_additions =
            self.operations.rows.first().is_some_and(|row| matches!(row.act, Act::Add(_) | Act::Read));
        match (self.object, possible) {
            (Some(object), _) if possible.contains(&object) => {}
            (None, [object]) if !has_additions || matches!(object, Object::Set | Object::Counter) => {
                self.object = Some(*object);
            }
            (None, [_, _]) => {}
            (Some(Object::Set), [Object::Counter]) | (Some(Object::Counter), [Object::Set]) => {
                return Err("each read of a counter must return a whole number, and each read of a set a list, a set or nil".into());
            }
            _ => {
                return Err(
                    "this operation is about another kind of object than the model, or than those before it"
                        .into(),
                );
            }
        }
        Ok(())
    }

    fn object(&self) -> Result<Object, Problem> {
        if self.operations.rows.is_empty() {
            return Err(Problem::whole("there are no operations"));
        }
        if self.times.lacks_returns() {
            return Err(Problem::whole("no operation has the field `return`"));
        }
        if self.hints.initial.is_some() {
            return Err(Problem::whole(
                "only registers and stores without transactions can have an initial value",
            ));
        }
        // Without a read, a set and a counter are both undecided.
        let object = self.object.unwrap_or(Object::Set);
        match self.odd_addition.filter(|_| object == Object::Counter) {
            Some(line) => Err(Problem::at(line, "a counter takes whole numbers of at most 62 bits")),
            None => Ok(object),
        }
    }

    fn reading(&self, object: Object) -> Reading {
        let rows = &self.operations.rows;
        let count = |fate| rows.iter().filter(|row| row.fate == fate).count();
        let mut keys = OrderedSet::new();
        for row in rows {
            match &row.act {
                Act::Transaction(steps) => keys.extend(steps.iter().map(|step| step.key)),
                Act::Log(steps) => keys
                    .extend(steps.iter().map(|(LogStep::Send { key, .. } | LogStep::Poll { key, .. })| key)),
                Act::Assign { .. } | Act::Subscribe => {}
                _ => _ = keys.insert(row.key),
            }
        }
        let mut aside = self.aside.clone();
        if object == Object::Counter && rows.iter().any(|row| row.is_final) {
            let earlier = rows.iter().filter(|row| !row.is_final && matches!(row.act, Act::ReadCounter(_)));
            aside.add(earlier.count() as u64, "read", "before the final ones");
        }
        aside.add(
            self.operations.unpolled_messages() as u64,
            "acknowledged message",
            "that no poll has reached",
        );
        Reading {
            format: if self.times.has_whole_operations() { "whole operations" } else { "events" }.into(),
            model: Model::Register,
            object: Some(object),
            operations: rows.len(),
            unanswered: count(Fate::Open),
            failed: count(Fate::Failed),
            clients: self.open.len(),
            keys: keys.len(),
            keys_from: match (object, self.keys) {
                (Object::Log | Object::Registers, _) => Some("in the steps of operations"),
                (_, Some(Keys::Field)) => Some("in the field `key`"),
                (_, Some(Keys::Pairs)) => Some("in values of the form [key value]"),
                _ => None,
            },
            initial: match object {
                Object::Set | Object::Log => "empty",
                Object::Counter => "0",
                Object::Lock => "free",
                Object::Registers => "nil",
            }
            .into(),
            unused_fields: self
                .fields
                .names()
                .into_iter()
                .filter(|name| !is_name_of_final(name.as_bytes()) && !is_name_of_seek(name.as_bytes()))
                .collect(),
            left_aside: aside.phrases(),
        }
    }
}

fn is_name_of_final(name: &[u8]) -> bool {
    matches!(name, b"final" | b"final?")
}

fn is_name_of_seek(name: &[u8]) -> bool {
    matches!(name.strip_suffix(b"?").unwrap_or(name), b"seek-to-beginning" | b"seek_to_beginning")
}

fn is_final(event: &Event<'_>) -> bool {
    has_flag(event, is_name_of_final)
}

fn note_seek(act: &mut Act, event: &Event<'_>) {
    if let Act::Assign { seeks_to_beginning, .. } = act {
        *seeks_to_beginning |= has_flag(event, is_name_of_seek);
    }
}

fn has_flag(event: &Event<'_>, is_its_name: fn(&[u8]) -> bool) -> bool {
    event.others.iter().any(|(name, value)| {
        is_its_name(name.name()) && value.kind() == Kind::Word && value.bytes() == b"true"
    })
}

//! Makes a history from events of a known shape: pairs each answer with its call, and counts what is left aside.

use hashbrown::HashTable;
use seedbed_sort::ColdSort;

use super::cells::{self, Cells};
use super::data::Form;
use super::event::{Event, Stage, Verb};
use super::fields::Fields;
use super::meaning::id;
use super::reading::{Aside, Reading};
use super::shape::{Keys, Shape};
use super::time::{OtherOrder, Times};
use super::{Hints, Model, Problem, Recorded, lists};
use crate::record::Fate;
use crate::value::{Id, Texts};
use crate::{Transactions, hash};

/// Takes the events of a file one by one.
#[derive(Debug)]
pub(super) struct Builder {
    keys: Keys,
    into: Operations,
    clients: HashTable<Client>,
    times: Times,
    fields: Fields,
    aside: Aside,
    /// The line of each operation.
    lines: Vec<u64>,
    /// Whether an operation has a name or a field that only stores have.
    is_store: bool,
    has_transactions: bool,
}

#[derive(Debug)]
enum Operations {
    Cells(Cells),
    Lists(Transactions),
}

#[derive(Debug)]
struct Client {
    id: Id,
    /// Its call that has no answer yet.
    open: Option<Call>,
}

#[derive(Clone, Copy, Debug)]
enum Call {
    Cell(cells::Call),
    List(lists::Call),
}

/// A history, and what the reader knows about it.
#[derive(Debug)]
pub(super) struct Built {
    pub(super) recorded: Recorded,
    /// Its format does not name the syntax, and its initial value is not known yet.
    pub(super) reading: Reading,
    pub(super) other_order: Option<OtherOrder>,
    /// A value that may be what deleted keys read as, with the line of an operation that found it.
    pub(super) other_initial: Option<(Id, u64)>,
}

impl Builder {
    pub(super) fn new(shape: Shape, hints: &Hints) -> Self {
        let into = if shape.has_lists {
            Operations::Lists(Transactions::default())
        } else {
            Operations::Cells(Cells::default())
        };
        Self {
            keys: shape.keys,
            into,
            clients: HashTable::new(),
            times: Times::default(),
            fields: Fields::new(&hints.ignored),
            aside: Aside::default(),
            lines: Vec::new(),
            is_store: shape.keys == Keys::Field,
            has_transactions: false,
        }
    }

    /// What the operations so far are about.
    pub(super) const fn model(&self) -> Model {
        match self.into {
            Operations::Lists(_) => Model::ListAppend,
            Operations::Cells(_) if self.is_store => Model::Kv,
            Operations::Cells(_) => Model::Register,
        }
    }

    pub(super) fn add(&mut self, event: &Event<'_>, line: u64) -> Result<(), String> {
        let nemesis = event.process.filter(|_| event.is_of_nemesis());
        let at = self.times.event(event, line, nemesis.is_none())?;
        if let Some(nemesis) = nemesis {
            self.aside.add(1, "event", &format!("of {}", nemesis.written()));
            return Ok(());
        }
        let (stage, verb) = (event.stage()?, event.verb()?);
        self.fields.leave_aside(event, stage, self.keys, line)?;
        for (name, field) in [("time", event.time), ("index", event.index)] {
            if field.is_some() {
                self.fields.note(name);
            }
        }
        self.is_store |= matches!(event.name(), b"get" | b"put" | b"delete" | b"append");
        self.has_transactions |= verb == Some(Verb::Transaction);
        let is_whole = self.times.span(event, stage, self.lines.len())?;
        let client = id(self.texts(), event.process)?;
        let open = self.client(client).open.take();
        if is_whole {
            let call = self.call(event, client, at, line)?;
            return self.answer(call, event, at);
        }
        match (stage, open) {
            (Stage::Call, Some(_)) if event.process.is_none() => {
                return Err("calls overlap, and so each event needs a `process` or a `client`".into());
            }
            (Stage::Call, _) => {
                // The client has given up its earlier call, if it had one. Nobody will know what came of that.
                let call = self.call(event, client, at, line)?;
                self.client(client).open = Some(call);
            }
            (_, Some(call)) => self.answer(call, event, at)?,
            (Stage::Failed, None) => self.aside.add(1, "failure", "without a call"),
            (Stage::Unknown, None) if verb == Some(Verb::Read) => {
                self.aside.add(1, "lost read", "without a call")
            }
            (_, None) => {
                return Err(
                    "this answer has no call, so nobody knows when the operation began: its client needs \
                            an event of the type invoke before it"
                        .into(),
                );
            }
        }
        Ok(())
    }

    fn texts(&mut self) -> &mut Texts {
        match &mut self.into {
            Operations::Cells(cells) => &mut cells.history.texts,
            Operations::Lists(lists) => &mut lists.texts,
        }
    }

    fn client(&mut self, id: Id) -> &mut Client {
        let entry =
            self.clients.entry(hash::mix(id.0), |client| client.id == id, |client| hash::mix(client.id.0));
        entry.or_insert(Client { id, open: None }).into_mut()
    }

    fn call(&mut self, event: &Event<'_>, client: Id, at: u64, line: u64) -> Result<Call, String> {
        self.lines.push(line);
        match &mut self.into {
            Operations::Cells(cells) => cells.call(event, self.keys, client, at).map(Call::Cell),
            Operations::Lists(lists) => lists::call(lists, event, self.keys, client, at).map(Call::List),
        }
    }

    fn answer(&mut self, call: Call, event: &Event<'_>, at: u64) -> Result<(), String> {
        match (&mut self.into, call) {
            (Operations::Cells(cells), Call::Cell(call)) => {
                cells.answer(&call, event, self.keys, at, &mut self.aside)
            }
            (Operations::Lists(lists), Call::List(call)) => lists::answer(lists, &call, event, self.keys, at),
            _ => Err(cells::DISAGREES.into()),
        }
    }

    /// The history of all events.
    pub(super) fn finish(mut self, hints: &Hints) -> Result<Built, Problem> {
        let Some(&first_line) = self.lines.first() else {
            return Err(Problem::whole("there are no operations"));
        };
        if self.times.lacks_returns() {
            return Err(Problem::at(first_line, "no operation has the field `return`"));
        }
        let other_initial = self.complete(hints)?;
        let reading = self.reading(hints);
        let other_order = self.times.other_order();
        let (clock, spans) = self.times.finish();
        let recorded = match self.into {
            Operations::Cells(Cells { mut history, .. }) => {
                history.clock = clock;
                history.rows.iter_mut().zip(spans).for_each(|(row, span)| [row.call, row.end] = span);
                history.rows.cold_sort_by_key(|row| row.call);
                Recorded::Cells(history)
            }
            Operations::Lists(mut lists) => {
                (lists.clock, lists.isolation) = (clock, hints.isolation);
                lists.rows.iter_mut().zip(spans).for_each(|(row, span)| [row.call, row.end] = span);
                Recorded::Lists(lists)
            }
        };
        Ok(Built { recorded, reading, other_order, other_initial })
    }

    /// Gives the keys their initial value, and checks the operations as a whole. Returns [`Built::other_initial`].
    fn complete(&mut self, hints: &Hints) -> Result<Option<(Id, u64)>, Problem> {
        let Operations::Cells(cells) = &mut self.into else {
            let refusal = Problem::whole("lists are empty at first, and cannot have an initial value");
            return if hints.initial.is_some() { Err(refusal) } else { Ok(None) };
        };
        let history = &mut cells.history;
        let has_result = history.rows.iter().any(|row| row.has_read() && row.value != Id::ABSENT);
        if let Some(problem) = self.fields.possible_result.take().filter(|_| !has_result) {
            return Err(problem);
        }
        if history.keys() == 0 {
            history.key(Id::ABSENT);
        }
        history.initial =
            hints.initial.as_deref().map(|text| initial(&mut history.texts, text)).transpose()?;
        let checked = cells.check(hints.model.is_some(), &mut self.aside);
        checked.map_err(|misfit| Problem::at(self.lines[misfit.row], misfit.message))?;
        Ok(cells.history.doubtful_initial().map(|(value, row)| (value, self.lines[row])))
    }

    fn reading(&self, hints: &Hints) -> Reading {
        let (keys, fates): (usize, Vec<Fate>) = match &self.into {
            Operations::Cells(Cells { history, .. }) => {
                (history.keys(), history.rows.iter().map(|row| row.fate).collect())
            }
            Operations::Lists(lists) => (lists.keys(), lists.rows.iter().map(|row| row.fate).collect()),
        };
        let count = |fate| fates.iter().filter(|other| **other == fate).count();
        Reading {
            format: if self.times.has_whole_operations() { "whole operations" } else { "events" }.into(),
            model: hints.model.unwrap_or(self.model()),
            object: None,
            operations: fates.len(),
            unanswered: count(Fate::Open),
            failed: count(Fate::Failed),
            clients: self.clients.len(),
            keys,
            keys_from: match self.keys {
                Keys::One => None,
                _ if self.has_transactions => Some("in the steps of transactions"),
                Keys::Field => Some("in the field `key`"),
                Keys::Pairs => Some("in values of the form [key value]"),
            },
            initial: String::new(),
            unused_fields: self.fields.names(),
            left_aside: self.aside.phrases(),
        }
    }
}

/// The initial value that the caller has named, in EDN or JSON.
fn initial(texts: &mut Texts, text: &str) -> Result<Id, Problem> {
    let wrong = || Problem::whole(format!("the initial value is not one value of EDN or JSON: {text}"));
    let (mut form, line) = (Form::default(), format!("{}\n", text.trim()));
    form.read(line.as_bytes(), 0).ok().filter(|end| end + 1 == line.len()).ok_or_else(wrong)?;
    id(texts, form.item(line.as_bytes())).map_err(|_| wrong())
}

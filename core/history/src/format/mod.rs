//! Histories as Jepsen, Porcupine and others write them.
//!
//! A history is a row of events or of whole operations: EDN or JSON, one after the other or in a list, or the lines of a
//! log. The caller reads the file, and passes on its bytes piece by piece. The reader never guesses: it refuses what it
//! does not understand, and its [`Reading`] names all that it has left aside.
//!
//! | step | module |
//! | :-- | :-- |
//! | find the events in the bytes | `scan`, with `data` and `log` |
//! | tell the model, and where the keys stand | `shape` |
//! | make operations from the events | `build`, with `cells`, `lists`, `fields`, `meaning`, `time` and `complete` |
//! | compare the verdicts if a file can be read in two ways | `doubt` |
//! | the same for sets, counters, logs, locks and transactions on registers | `objects` |

mod build;
mod cells;
mod complete;
mod data;
mod doubt;
mod event;
mod fields;
mod lists;
mod log;
mod meaning;
mod objects;
mod reading;
mod scan;
mod shape;
#[cfg(test)]
mod tests;
mod time;

use std::fmt;

use self::build::{Builder, Built};
use self::data::{Form, Item};
use self::doubt::Doubt;
use self::event::Event;
pub use self::objects::ObjectReader;
pub use self::reading::{Judged, Reading};
use self::scan::Scanner;
use self::shape::{Keys, Shape, Survey};
use super::verdict::Assessment;
use super::{History, Isolation, Transactions, Verdict};

/// What the operations of a history are about.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Model {
    /// One register, or several that are independent of each other: reads, writes, compare and set.
    Register,
    /// A store of keys and values: get, put, append, delete.
    Kv,
    /// Transactions that read lists and append to them.
    ListAppend,
}

/// What a file holds.
#[derive(Debug)]
pub enum Recorded {
    /// Operations on registers or on a store.
    Cells(History),
    /// Transactions on lists.
    Lists(Transactions),
}

/// What is wrong with a history.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Problem {
    /// The line, counted from 1, if the problem has one.
    pub line: Option<u64>,
    /// What is wrong, and what is expected.
    pub message: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "line {line}: {}", self.message),
            None => f.write_str(&self.message),
        }
    }
}

impl std::error::Error for Problem {}

impl Problem {
    fn at(line: u64, message: impl Into<String>) -> Self {
        Self { line: Some(line), message: message.into() }
    }

    fn whole(message: impl Into<String>) -> Self {
        Self { line: None, message: message.into() }
    }
}

/// What the caller knows about a history. The file tells whatever is not set.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Hints {
    /// What the operations are about.
    pub model: Option<Model>,
    /// What lists of two are, in operations without a `key`.
    pub pairs: Option<Pairs>,
    /// What a key holds that nobody has written, in EDN or JSON.
    pub initial: Option<String>,
    /// The names of fields that do not matter.
    pub ignored: Vec<String>,
    /// The level at which transactions are judged. By default, the highest.
    pub isolation: Option<Isolation>,
}

/// What a list of two is, as the value of an operation without a `key`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Pairs {
    /// A key and its value.
    Keys,
    /// A value.
    Values,
}

/// Reads a history, piece by piece.
#[derive(Debug)]
pub struct Reader {
    scanner: Scanner,
    events: Events,
}

/// Takes the events of a file. It holds them back until their shape is known.
#[derive(Debug)]
struct Events {
    hints: Hints,
    survey: Survey,
    /// The maps that are held back, one after the other; and the line of each.
    held: Vec<u8>,
    held_lines: Vec<u64>,
    /// It exists as soon as the shape is known.
    builder: Option<Builder>,
}

/// A verdict, with the initial value for which it holds.
struct Ruling {
    verdict: Verdict,
    is_proven: bool,
    initial: String,
}

impl Reader {
    /// `model` says what the operations are about. If it is `None`, the operations tell.
    #[must_use]
    pub fn new(model: Option<Model>) -> Self {
        Self::with(Hints { model, ..Hints::default() })
    }

    /// A reader that knows more about the history than the file tells.
    #[must_use]
    pub fn with(hints: Hints) -> Self {
        let (scanner, survey) = (Scanner::new(&hints.ignored), Survey::new(&hints));
        let events = Events { hints, survey, held: Vec::new(), held_lines: Vec::new(), builder: None };
        Self { scanner, events }
    }

    /// Reads the events that stand whole in these bytes, and returns how many bytes they take. The rest is to come again
    /// with more after it, unless these are the last.
    ///
    /// # Errors
    /// If an event cannot be read.
    pub fn read(&mut self, bytes: &[u8], is_last: bool) -> Result<usize, Problem> {
        self.scanner.scan(bytes, is_last, &mut |map, event, line| self.events.add(map, event, line))
    }

    /// The model: what the caller said, or what the operations so far tell.
    #[must_use]
    pub fn model(&self) -> Model {
        let Events { hints, survey, builder, .. } = &self.events;
        let told = || match builder {
            Some(builder) => builder.model(),
            None => self.events.replay(survey.best()).map_or(Model::Register, |builder| builder.model()),
        };
        hints.model.unwrap_or_else(told)
    }

    /// What was read.
    ///
    /// # Errors
    /// If there was no operation, if the operations do not fit together, or if the file can be read in two ways that have
    /// different verdicts.
    pub fn finish(self) -> Result<Recorded, Problem> {
        let (built, doubts) = self.build()?;
        if !doubts.is_empty() {
            built.recorded.judge_despite(doubts)?;
        }
        Ok(built.recorded)
    }

    /// The verdict on what was read, and how it was read.
    ///
    /// # Errors
    /// As [`finish`](Self::finish).
    pub fn judge(self) -> Result<Judged, Problem> {
        let (built, doubts) = self.build()?;
        let Ruling { verdict, is_proven, initial } = built.recorded.judge_despite(doubts)?;
        Ok(Judged {
            verdict: built.reading.qualify(verdict),
            is_proven,
            censored_latencies: Vec::new(),
            stable_latencies: Vec::new(),
            reading: Reading { initial, ..built.reading },
        })
    }

    /// The history, and the other ways to read the file.
    fn build(self) -> Result<(Built, Vec<Doubt>), Problem> {
        let Self { scanner, mut events } = self;
        if events.builder.is_none() && events.held.is_empty() && scanner.has_other_lines() {
            let message = "there are no operations: the file begins neither with EDN nor with JSON, and no line has \
                           an event such as `0 :invoke :read nil`";
            return Err(Problem::at(1, message));
        }
        let builder = events.builder.take();
        let read_as = |shape| events.replay(shape)?.finish(&events.hints);
        let first = match builder {
            Some(builder) => builder.finish(&events.hints),
            None => read_as(events.survey.best()),
        };
        let keyed = events.survey.unexplained_pair().and_then(|line| {
            let keyed = read_as(events.survey.with(Keys::Pairs)).ok()?;
            Some((keyed, line))
        });
        let (mut built, keyed) = match (first, keyed) {
            (Ok(built), keyed) => (built, keyed.map(|(keyed, line)| (keyed.recorded, line))),
            (Err(_), Some((keyed, _))) => (keyed, None),
            (Err(problem), None) => return Err(problem),
        };
        scanner.describe(&mut built.reading);
        let doubts = Doubt::all(&built, keyed);
        Ok((built, doubts))
    }
}

impl Events {
    fn add(&mut self, map: Item<'_>, event: &Event<'_>, line: u64) -> Result<(), Problem> {
        let problem = |message| Problem::at(line, message);
        if let Some(builder) = &mut self.builder {
            return builder.add(event, line).map_err(problem);
        }
        self.held.extend(map.bytes());
        self.held_lines.push(line);
        if !event.is_of_nemesis() {
            if self.hints.pairs == Some(Pairs::Values) {
                self.survey.take_pairs_for_values(event);
            }
            self.survey.add(event, line).map_err(problem)?;
        }
        if let Some(shape) = self.survey.certain() {
            self.builder = Some(self.replay(shape)?);
            (self.held, self.held_lines) = (Vec::new(), Vec::new());
        }
        Ok(())
    }

    /// Reads the events that were held back as events of this shape.
    fn replay(&self, shape: Shape) -> Result<Builder, Problem> {
        let mut builder = Builder::new(shape, &self.hints);
        let (mut form, mut rest) = (Form::default(), self.held.as_slice());
        for &line in &self.held_lines {
            let unreadable = || Problem::at(line, "this event cannot be read");
            let end = form.read(rest, 0).map_err(|_| unreadable())?;
            let event = Event::of(form.item(rest).ok_or_else(unreadable)?, &self.hints.ignored);
            event
                .and_then(|event| builder.add(&event, line))
                .map_err(|message| Problem::at(line, message))?;
            rest = &rest[end..];
        }
        Ok(builder)
    }
}

impl Recorded {
    fn judge(&self) -> Ruling {
        match self {
            Self::Cells(history) => {
                let (verdict, initial) = history.judge_and_tell_initial();
                Ruling { verdict, is_proven: true, initial: history.texts.show(initial) }
            }
            Self::Lists(lists) => {
                let Assessment { verdict, is_proven, .. } = lists.assess();
                Ruling { verdict, is_proven, initial: "[]".into() }
            }
        }
    }

    /// The verdict, if the other ways to read the file come to it, too.
    fn judge_despite(&self, doubts: Vec<Doubt>) -> Result<Ruling, Problem> {
        let Ruling { verdict, is_proven, initial } = self.judge();
        let verdict = doubts.into_iter().try_fold(verdict, |verdict, doubt| doubt.confirm(verdict))?;
        Ok(Ruling { verdict, is_proven, initial })
    }
}

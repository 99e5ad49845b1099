//! The events in the lines of a log: `INFO jepsen.print - 3 :invoke :write 7`.
//!
//! An event is a client, a type, a function and a value, and perhaps an error. Any text may stand before it: a time, a
//! thread, the logger. Jepsen's `history.txt` has nothing there.

use super::data::Form;
use super::event::Verb;

/// The loggers by which Jepsen tells events.
const LOGGERS: [&[u8]; 2] = [b"jepsen.print", b"jepsen.util"];
const STAGES: [&[u8]; 5] = [b":invoke", b":ok", b":fail", b":info", b":refused"];
/// Jepsen begins the log of each test so.
const NEW_TEST: &[u8] = b"Running test";

/// Reads the lines of one log.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    /// What stands before the events of clients. The first of them tells.
    prefix: Option<Prefix>,
    /// Whether other lines have come since the last event.
    is_interrupted: bool,
    /// Why no further event can belong to the history, if that is so.
    ended_by: Option<&'static str>,
    /// The lines that are neither blank nor events.
    pub(super) other_lines: u64,
    /// The events that the analysis of a test quotes after the history.
    pub(super) quoted_events: u64,
}

/// What stands before an event.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Prefix {
    Nothing,
    /// A text that names one of [`LOGGERS`].
    Jepsen,
    Other,
}

/// The parts of a line that tells an event.
struct Line<'a> {
    prefix: Prefix,
    process: &'a [u8],
    stage: &'a [u8],
    function: &'a [u8],
    /// The value, and what follows it.
    rest: &'a [u8],
}

impl Log {
    /// The event that a line tells, as a map of EDN.
    pub(super) fn event(&mut self, line: &[u8]) -> Result<Option<Vec<u8>>, String> {
        let line = without_colours(line);
        let Some(event) = Line::of(&line) else {
            self.pass(&line);
            return Ok(None);
        };
        if event.process == b":nemesis" && event.stage == b":info" {
            return event.map().map(Some);
        }
        let usual = *self.prefix.get_or_insert(event.prefix);
        if event.prefix == Prefix::Nothing && usual != Prefix::Nothing && self.is_interrupted {
            self.quoted_events += 1;
            self.ended_by = Some("events without a logger come before this one");
            return Ok(None);
        }
        if event.prefix != usual {
            return Err("this event has a different prefix from the first one: it may be a copy".into());
        }
        if let Some(why) = self.ended_by {
            return Err(format!("{why}: cut the log down to one history"));
        }
        self.is_interrupted = false;
        event.map().map(Some)
    }

    /// Passes a line without an event.
    fn pass(&mut self, line: &[u8]) {
        if line.trim_ascii().is_empty() {
            return;
        }
        self.other_lines += 1;
        self.is_interrupted = true;
        if self.prefix.is_some() && contains(line, NEW_TEST) {
            self.ended_by = Some("a second test has begun before this event");
        }
    }
}

impl<'a> Line<'a> {
    fn of(line: &'a [u8]) -> Option<Self> {
        let mut rest = line;
        loop {
            let before = &line[..line.len() - rest.len()];
            let (process, behind) = word(rest)?;
            rest = behind;
            let (stage, behind) = word(behind)?;
            // In a map that a message shows, `:type` stands before the type.
            if !stage.starts_with(b":") || process.ends_with(b":type") {
                continue;
            }
            let (function, behind) = word(behind).unwrap_or((b"nil", b""));
            let event = Self { prefix: Prefix::of(before), process, stage, function, rest: behind };
            if event.is_event() {
                return Some(event);
            }
        }
    }

    /// Whether the words are an event, and not a part of some message. A damaged event counts, so that it is refused.
    fn is_event(&self) -> bool {
        let is_number = self.process.iter().all(u8::is_ascii_digit);
        let is_name = self.process.starts_with(b":") || self.process.starts_with(b"\"");
        let has_stage = STAGES.contains(&self.stage);
        let has_verb = self.function.strip_prefix(b":").and_then(Verb::named).is_some();
        match self.prefix {
            Prefix::Jepsen => has_stage || (is_number && has_verb),
            Prefix::Nothing if is_number => has_stage || has_verb,
            Prefix::Nothing => has_stage && (has_verb || self.process == b":nemesis"),
            Prefix::Other if self.process == b":nemesis" => has_stage,
            Prefix::Other if is_number => has_stage && self.function.starts_with(b":"),
            Prefix::Other => has_stage && has_verb && is_name,
        }
    }

    fn map(&self) -> Result<Vec<u8>, String> {
        let Self { process, stage, function, .. } = *self;
        let mut map = [b"{:process ", process, b" :type ", stage, b" :f ", function].concat();
        let rest = [self.rest.trim_ascii(), b"\n"].concat();
        // Without a success, there is often a message in the place of the value.
        let needs_value = matches!(stage, b":invoke" | b":ok") && process != b":nemesis";
        match Form::default().read(&rest, 0) {
            Ok(end) if needs_value => {
                map.extend([b" :value ", &rest[..end]].concat());
                if !rest[end..].trim_ascii().is_empty() {
                    if self.rest.starts_with(b"\t") && !rest[end..].trim_ascii_end().contains(&b'\t') {
                        return Err("the value of this event is not one value of EDN".into());
                    }
                    map.extend(b" :error true");
                }
            }
            Err(_) if needs_value && rest.len() > 1 => {
                return Err("the value of this event cannot be read".into());
            }
            _ => {}
        }
        map.push(b'}');
        Ok(map)
    }
}

impl Prefix {
    fn of(before: &[u8]) -> Self {
        if before.trim_ascii().is_empty() {
            Self::Nothing
        } else if LOGGERS.iter().any(|logger| contains(before, logger)) {
            Self::Jepsen
        } else {
            Self::Other
        }
    }
}

/// The first word of a text, and the rest.
fn word(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let text = text.trim_ascii_start();
    let end = text.iter().position(u8::is_ascii_whitespace).unwrap_or(text.len());
    (end > 0).then(|| text.split_at(end))
}

fn contains(text: &[u8], part: &[u8]) -> bool {
    text.windows(part.len()).any(|window| window == part)
}

/// A line without the codes that colour a terminal. Each begins with an escape, and ends with a letter.
fn without_colours(line: &[u8]) -> Vec<u8> {
    const ESCAPE: u8 = 0x1B;
    let mut parts = line.split(|byte| *byte == ESCAPE);
    let mut plain = parts.next().unwrap_or_default().to_vec();
    for part in parts {
        let code = part.iter().position(u8::is_ascii_alphabetic).map_or(0, |last| last + 1);
        plain.extend(&part[code..]);
    }
    plain
}

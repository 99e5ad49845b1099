//! Finds the events in the bytes of a file: maps of EDN or JSON, whatever stands around them, or the lines of a log.

use seedbed_sort::ColdSort;

use super::Problem;
use super::data::{Fault, Form, Item, Kind, skip_blanks};
use super::event::Event;
use super::fields::Fields;
use super::log::Log;
use super::reading::{Aside, Reading};

/// The longest event, in bytes.
const EVENT_MAX: usize = 64 << 20;

/// Takes each event: its map, its fields, and its line.
pub(super) type Sink<'s> = dyn FnMut(Item<'_>, &Event<'_>, u64) -> Result<(), Problem> + 's;

/// Goes through a file, piece by piece.
#[derive(Debug)]
pub(super) struct Scanner {
    layout: Option<Layout>,
    form: Form,
    /// The names of the fields that the caller wants left aside.
    ignored: Vec<String>,
    /// The fields of the object around the events.
    outer: Fields,
    /// The line at which the next bytes begin.
    line: u64,
    /// Whether there was an event, and whether a list has ended since.
    has_events: bool,
    has_ended_list: bool,
}

/// How the events of a file stand there.
#[derive(Debug)]
enum Layout {
    Maps,
    Lines(Log),
}

/// Tells the lines of places in a piece of a file. The places come in their order.
struct Lines<'a> {
    bytes: &'a [u8],
    at: usize,
    line: u64,
}

impl Lines<'_> {
    fn of(&mut self, at: usize) -> u64 {
        let passed = self.bytes.get(self.at..at).unwrap_or_default();
        self.line += passed.iter().map(|byte| u64::from(*byte == b'\n')).sum::<u64>();
        self.at += passed.len();
        self.line
    }
}

impl Scanner {
    pub(super) fn new(ignored: &[String]) -> Self {
        Self {
            layout: None,
            form: Form::default(),
            ignored: ignored.to_vec(),
            outer: Fields::new(ignored),
            line: 1,
            has_events: false,
            has_ended_list: false,
        }
    }

    /// Passes on the events that stand whole in these bytes, and returns how many bytes they take.
    pub(super) fn scan(
        &mut self,
        bytes: &[u8],
        is_last: bool,
        sink: &mut Sink<'_>,
    ) -> Result<usize, Problem> {
        if self.layout.is_none() {
            self.layout = Layout::of(bytes, is_last);
        }
        let mut lines = Lines { bytes, at: 0, line: self.line };
        let mut form = std::mem::take(&mut self.form);
        let used = match &mut self.layout {
            None => Ok(0),
            Some(Layout::Maps) => self.scan_maps(&mut form, &mut lines, is_last, sink),
            Some(Layout::Lines(log)) => scan_lines(log, &self.ignored, &mut lines, is_last, sink),
        };
        self.form = form;
        let used = used?;
        self.line = lines.of(used);
        if bytes.len() - used > EVENT_MAX {
            return Err(Problem::at(self.line, format!("an event is longer than {} MiB", EVENT_MAX >> 20)));
        }
        Ok(used)
    }

    fn scan_maps(
        &mut self,
        form: &mut Form,
        lines: &mut Lines<'_>,
        is_last: bool,
        sink: &mut Sink<'_>,
    ) -> Result<usize, Problem> {
        let (bytes, mut at) = (lines.bytes, 0);
        loop {
            let Some(start) = skip_comments(bytes, at, is_last) else {
                return Ok(if is_last { bytes.len() } else { at });
            };
            at = match bytes[start] {
                b'[' | b'(' => start + 1,
                b']' | b')' => {
                    self.has_ended_list = self.has_events;
                    start + 1
                }
                _ => match form.read(bytes, start) {
                    Ok(end) => {
                        form.item(bytes).map_or(Ok(()), |item| self.map(item, lines, sink))?;
                        end
                    }
                    Err(Fault::Short) if is_last => {
                        return Err(Problem::at(lines.of(start), "the file ends within an event"));
                    }
                    Err(Fault::Short) => return Ok(start),
                    Err(Fault::Wrong(at, why)) => return Err(Problem::at(lines.of(at), why)),
                },
            };
        }
    }

    /// Passes on an event, or all events in an object that holds them.
    fn map(&mut self, item: Item<'_>, lines: &mut Lines<'_>, sink: &mut Sink<'_>) -> Result<(), Problem> {
        let line = lines.of(item.start());
        if item.kind() != Kind::Map {
            return Err(Problem::at(
                line,
                "expected an event, such as {:process 0, :type :invoke, :f :read}",
            ));
        }
        let event = Event::of(item, &self.ignored).map_err(|message| Problem::at(line, message))?;
        if !event.is_event() && event.others.iter().any(|(_, value)| holds_events(*value)) {
            return self.around(item, lines, sink);
        }
        // Whole operations have their own times, so their lists may come in any order.
        if self.has_ended_list && event.call.is_none() {
            return Err(Problem::at(
                line,
                "a second list of events begins: their order is known only within one",
            ));
        }
        self.has_events = true;
        sink(item, &event, line)
    }

    fn around(
        &mut self,
        object: Item<'_>,
        lines: &mut Lines<'_>,
        sink: &mut Sink<'_>,
    ) -> Result<(), Problem> {
        for (name, value) in object.fields() {
            let is_ignored = self.ignored.iter().any(|ignored| ignored.as_bytes() == name.name());
            if holds_events(value) && !is_ignored {
                value.inner().try_for_each(|event| self.map(event, lines, sink))?;
                self.has_ended_list = true;
            } else {
                let left = self.outer.leave_outer_aside(name);
                left.map_err(|message| Problem::at(lines.of(name.start()), message))?;
            }
        }
        Ok(())
    }

    /// Whether the file has text, and was read as a log.
    pub(super) fn has_other_lines(&self) -> bool {
        matches!(&self.layout, Some(Layout::Lines(log)) if log.other_lines > 0)
    }

    /// Adds the syntax of the file to a reading, and what stood around its events.
    pub(super) fn describe(&self, reading: &mut Reading) {
        let mut aside = Aside::default();
        let syntax = match &self.layout {
            Some(Layout::Lines(log)) => {
                aside.add(log.other_lines, "line", "without an event");
                aside.add(log.quoted_events, "event", "quoted after the history");
                "a log"
            }
            _ if self.form.is_json() => "JSON",
            _ => "EDN",
        };
        reading.format = format!("{} in {syntax}", reading.format);
        reading.left_aside.extend(aside.phrases());
        reading.unused_fields.extend(self.outer.names());
        reading.unused_fields.cold_sort();
        reading.unused_fields.dedup();
    }
}

/// Whether a value is a list in which some map is an event.
fn holds_events(list: Item<'_>) -> bool {
    let is_field_of_event =
        |(name, _): (Item<'_>, Item<'_>)| matches!(name.name(), b"type" | b"f" | b"op" | b"call");
    list.kind() == Kind::List
        && list.inner().any(|map| map.kind() == Kind::Map && map.fields().any(is_field_of_event))
}

fn scan_lines(
    log: &mut Log,
    ignored: &[String],
    lines: &mut Lines<'_>,
    is_last: bool,
    sink: &mut Sink<'_>,
) -> Result<usize, Problem> {
    let bytes = lines.bytes;
    let is_line_end = |byte: &u8| matches!(byte, b'\n' | b'\r');
    let whole_lines = bytes.iter().rposition(is_line_end).map_or(0, |last| last + 1);
    let end = if is_last { bytes.len() } else { whole_lines };
    let (mut form, mut at) = (Form::default(), 0);
    for text in bytes[..end].split_inclusive(is_line_end) {
        let line = lines.of(at);
        at += text.len();
        let problem = |message: String| Problem::at(line, message);
        let Some(map) = log.event(text).map_err(problem)? else { continue };
        let item = form.read(&map, 0).ok().and_then(|_| form.item(&map));
        let item = item.ok_or_else(|| problem("this event cannot be read".into()))?;
        sink(item, &Event::of(item, ignored).map_err(problem)?, line)?;
    }
    Ok(end)
}

impl Layout {
    /// The layout of a file that begins so, if the bytes suffice to tell. A line of a log may begin with a bracket, too.
    fn of(bytes: &[u8], is_last: bool) -> Option<Self> {
        let mut at = 0;
        loop {
            let Some(start) = skip_comments(bytes, at, is_last) else { return is_last.then_some(Self::Maps) };
            match bytes[start] {
                b'[' | b'(' => at = start + 1,
                b'{' | b'#' | b']' | b')' => return Some(Self::Maps),
                _ => return Some(Self::Lines(Log::default())),
            }
        }
    }
}

/// Passes blanks, the comments of EDN and of other languages, and the fences of Markdown. Returns `None` if the bytes end
/// before anything else is certain to begin.
fn skip_comments(bytes: &[u8], mut at: usize, is_last: bool) -> Option<usize> {
    loop {
        at = skip_blanks(bytes, at);
        let rest = bytes.get(at..).filter(|rest| !rest.is_empty())?;
        if !matches!(rest[0], b'#' | b'/' | b'`') {
            return Some(at);
        }
        if rest.starts_with(b"/*") {
            match rest.windows(2).position(|pair| pair == b"*/") {
                Some(end) => at += end + 2,
                // The caller refuses a comment that never ends.
                None => return is_last.then_some(at),
            }
            continue;
        }
        if is_tag(rest) {
            return Some(at);
        }
        let line =
            rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')).or(is_last.then_some(rest.len()))?;
        if rest[0] != b'#' && !rest.starts_with(b"//") && !rest.starts_with(b"```") {
            return Some(at);
        }
        at += line;
    }
}

/// Whether a text begins with a `#` of EDN, and not with that of a comment: `#_`, or a tag before a bracket.
fn is_tag(text: &[u8]) -> bool {
    let Some(rest) = text.strip_prefix(b"#") else { return false };
    let is_of_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"./-_".contains(byte);
    let name = rest.iter().take_while(is_of_name).count();
    let behind = if name > 0 { rest[name..].trim_ascii_start() } else { rest };
    let is_on_next_line = rest[..rest.len() - behind.len()].contains(&b'\n');
    rest.starts_with(b"_") || (!is_on_next_line && matches!(behind.first(), Some(b'{' | b'[' | b'(')))
}

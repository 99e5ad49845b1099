//! What has happened to a node: a bounded, numbered log that can be followed while it grows.
//!
//! The newest events are held in memory. With a file beside it, each one is also written as a line of JSON before anyone
//! can read it, so that it survives `kill -9`, and numbers continue over the lives of a node. A deployed node leaves the
//! writing to a thread, and does not wait for a disk that hangs.

mod file;
pub(crate) mod observer;

use std::collections::VecDeque;
use std::fmt;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use seedbed_contract::{Life, NodeId};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::sync::watch;

use crate::background_errors::note_background_error;
use crate::spool::Spool;
use file::File;

pub(super) use observer::value;
pub use observer::{NodeSnapshot, NodeView, Observer};

/// How many events are held in memory.
pub const EVENTS_MAX: usize = 4096;
/// The longest that the JSON of what happened may be, in bytes: of what is longer, only its length is told.
pub const WHAT_MAX: usize = 8 << 10;
/// How many bytes of lines are written together, but for the last.
const LINES_MAX: usize = 64 << 10;

/// Something that happened to a node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct Event<W = Value> {
    /// Counts the events of a node from 1.
    pub seq: u64,
    /// What happened.
    #[serde(flatten)]
    pub details: EventDetails<W>,
}

/// What happened, where and when.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct EventDetails<W = Value> {
    /// To which node.
    pub node: NodeId,
    /// In which of its lives.
    pub life: Life,
    /// In which step of that life.
    pub step: u64,
    /// When, by the wall clock: RFC 3339, in UTC.
    pub wall: String,
    /// When, by the steady clock: nanoseconds since the life began.
    pub steady_ns: u64,
    /// What sort of thing it was.
    pub kind: Kind,
    /// The details: what depends on the kind.
    pub what: W,
    /// To which service, if the node is one of a cloud.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
}

/// What sort of thing happened.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A life has begun, with the number of its records.
    Start,
    /// A life is over.
    Stop,
    /// The node is something else than before.
    Role,
    /// The protocol gave a notice.
    Notice,
    /// A record is on disk. The step is the one that wrote it.
    Record,
    /// The log has been replaced by a shorter one, which is on disk.
    Checkpoint,
    /// The membership is another.
    Members,
    /// A connection came up or went down.
    Link,
    /// The disk had no room for a record.
    Full,
}

/// JSON as text. Most events are never read, and a tree of values for each took a quarter of a busy hub's time.
type Encoded = Box<RawValue>;

/// The same as [`value`], as text.
fn encoded<T: Serialize + fmt::Debug>(value: &T) -> Encoded {
    let text = serde_json::value::to_raw_value(value);
    text.or_else(|_| serde_json::value::to_raw_value(&format!("{value:?}"))).unwrap_or_default()
}

impl<W> EventDetails<W> {
    fn map<V>(self, change: impl FnOnce(W) -> V) -> EventDetails<V> {
        let Self { node, life, step, wall, steady_ns, kind, what, service } = self;
        EventDetails { node, life, step, wall, steady_ns, kind, what: change(what), service }
    }
}

impl EventDetails {
    fn encoded(self) -> EventDetails<Encoded> {
        self.map(|what| encoded(&what))
    }
}

impl Event<Encoded> {
    /// What is nested too deeply to be read stays text.
    fn decoded(&self) -> Event {
        let decode = |what: Encoded| serde_json::from_str(what.get()).unwrap_or_else(|_| what.get().into());
        Event { seq: self.seq, details: self.details.clone().map(decode) }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The events of a node. Clones are the same log.
#[derive(Clone, Debug)]
pub struct EventLog {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    ring: Mutex<Ring>,
    newest: watch::Sender<u64>,
}

/// Where the lines of events go.
#[derive(Debug)]
enum Output {
    Direct(File),
    Spooled(Arc<Spool<Lines>>),
}

/// Events as the file has them.
#[derive(Debug)]
struct Lines {
    bytes: Vec<u8>,
    count: u64,
}

#[derive(Debug)]
struct Ring {
    events: VecDeque<Event<Encoded>>,
    newest: u64,
    capacity: usize,
    file: Option<Output>,
    /// Lines for the file, and how many they are.
    lines: Vec<u8>,
    waiting: u64,
    unwritten: Arc<AtomicU64>,
}

/// Events that came after one that a reader has.
#[derive(Clone, Debug, PartialEq)]
pub struct Batch {
    /// In order.
    pub events: Vec<Event>,
    /// What the reader asked for and can no longer be told.
    pub gap: Option<Gap>,
}

/// Why a reader misses events.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(tag = "why", rename_all = "snake_case")]
pub enum Gap {
    /// The reader was too slow, and events were dropped.
    Dropped {
        /// How many.
        missed: u64,
    },
    /// It has seen events that this log does not know: a log without a file began anew with its process.
    Restarted,
}

impl EventLog {
    /// An empty log that is lost with its process.
    #[must_use]
    pub fn new() -> Self {
        Self::with_capacity(EVENTS_MAX)
    }

    /// An empty log that holds `capacity` events, and is lost with its process.
    #[must_use]
    pub fn with_capacity(capacity: usize) -> Self {
        Self::from_ring(Ring {
            events: VecDeque::new(),
            newest: 0,
            capacity: capacity.max(1),
            file: None,
            lines: Vec::new(),
            waiting: 0,
            unwritten: Arc::default(),
        })
    }

    /// The log of this file, which is made if it is not there. At `file_max` bytes the file takes the place of
    /// its predecessor, `NAME.old`, and a new one is begun.
    ///
    /// # Errors
    /// If the file cannot be read or written.
    pub fn open(path: &Path, file_max: u64) -> std::io::Result<Self> {
        let (file, events) = File::open(path, file_max, EVENTS_MAX)?;
        Ok(Self::from_ring(Ring {
            newest: events.back().map_or(0, |event| event.seq),
            events: events
                .into_iter()
                .map(|Event { seq, details }| Event { seq, details: details.encoded() })
                .collect(),
            capacity: EVENTS_MAX,
            file: Some(Output::Direct(file)),
            lines: Vec::new(),
            waiting: 0,
            unwritten: Arc::default(),
        }))
    }

    fn from_ring(ring: Ring) -> Self {
        let newest = watch::Sender::new(ring.newest);
        Self { shared: Arc::new(Shared { ring: Mutex::new(ring), newest }) }
    }

    /// Adds an event and wakes those who wait for it; its number.
    pub fn append(&self, details: EventDetails) -> u64 {
        self.append_all([details])
    }

    /// Adds events, which are written together, and wakes those who wait for them; the number of the last.
    pub(crate) fn append_all(&self, details: impl IntoIterator<Item = EventDetails>) -> u64 {
        let newest = self.append_encoded(details.into_iter().map(EventDetails::encoded));
        self.flush();
        newest
    }

    /// Waits until the file has all events, unless its disk is too slow for that.
    pub(super) fn flush(&self) {
        let spool = match &self.ring().file {
            Some(Output::Spooled(spool)) => Arc::clone(spool),
            Some(Output::Direct(_)) | None => return,
        };
        spool.flush();
    }

    /// Notices are too many to wait for a spool. Whoever reads them [flushes](Self::flush) it.
    fn append_encoded(&self, details: impl IntoIterator<Item = EventDetails<Encoded>>) -> u64 {
        let mut ring = self.ring();
        details.into_iter().for_each(|details| ring.push(details));
        ring.write();
        let newest = ring.newest;
        drop(ring);
        self.shared.newest.send_replace(newest);
        newest
    }

    /// At most `count` events after number `after`.
    #[must_use]
    pub fn after(&self, after: u64, count: usize) -> Batch {
        let ring = self.ring();
        let oldest = ring.events.front().map_or(ring.newest + 1, |event| event.seq);
        let gap = match after {
            _ if after > ring.newest => Some(Gap::Restarted),
            _ if after.saturating_add(1) < oldest => Some(Gap::Dropped { missed: oldest - 1 - after }),
            _ => None,
        };
        let skipped = if gap.is_some() { 0 } else { after.saturating_add(1).saturating_sub(oldest) };
        let skipped = usize::try_from(skipped).unwrap_or(usize::MAX);
        let events = ring.events.iter().skip(skipped).take(count).map(Event::decoded).collect();
        drop(ring);
        self.flush();
        Batch { events, gap }
    }

    /// The last events, oldest first.
    #[must_use]
    pub fn last(&self, count: usize) -> Vec<Event> {
        let ring = self.ring();
        ring.events.iter().skip(ring.events.len().saturating_sub(count)).map(Event::decoded).collect()
    }

    /// The number of the oldest event that is held; one more than the newest if there is none.
    #[must_use]
    pub fn oldest(&self) -> u64 {
        let ring = self.ring();
        ring.events.front().map_or(ring.newest + 1, |event| event.seq)
    }

    /// The number of the newest event, now and whenever it changes; zero before the first.
    #[must_use]
    pub fn newest(&self) -> watch::Receiver<u64> {
        self.shared.newest.subscribe()
    }

    /// How many events could not be written to the file.
    #[must_use]
    pub fn unwritten(&self) -> u64 {
        self.ring().unwritten.load(Relaxed)
    }

    /// A panic elsewhere leaves the ring whole: nothing in it can be half done.
    fn ring(&self) -> MutexGuard<'_, Ring> {
        self.shared.ring.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// As [`EventLog::open`], with a thread that writes the file.
///
/// # Errors
/// If the file cannot be read or written, or the system gives no thread.
pub fn open_spooled_events(path: &Path, file_max: u64) -> std::io::Result<EventLog> {
    let log = EventLog::open(path, file_max)?;
    let mut ring = log.ring();
    if let Some(Output::Direct(mut file)) = ring.file.take() {
        let unwritten = Arc::clone(&ring.unwritten);
        let write = move |all: Vec<Lines>| {
            let bytes: Vec<&[u8]> = all.iter().map(|lines| &*lines.bytes).collect();
            if let Err(error) = file.append(&bytes.concat()) {
                note_background_error(format!("cannot write events to their file: {error}"));
                unwritten.fetch_add(all.iter().map(|lines| lines.count).sum(), Relaxed);
            }
        };
        ring.file = Some(Output::Spooled(Arc::new(Spool::start("events", write)?)));
    }
    drop(ring);
    Ok(log)
}

impl Default for EventLog {
    fn default() -> Self {
        Self::new()
    }
}

impl Ring {
    fn push(&mut self, mut details: EventDetails<Encoded>) {
        let length = details.what.get().len();
        if length > WHAT_MAX {
            details.what = encoded(&serde_json::json!({ "omitted_bytes": length }));
        }
        let event = Event { seq: self.newest.saturating_add(1), details };
        let written = serde_json::to_writer(&mut self.lines, &event);
        debug_assert!(written.is_ok(), "{written:?}");
        self.lines.push(b'\n');
        self.waiting += 1;
        self.newest = event.seq;
        if self.events.len() == self.capacity {
            self.events.pop_front();
        }
        self.events.push_back(event);
        if self.lines.len() >= LINES_MAX {
            self.write();
        }
    }

    /// Writes the lines that wait.
    fn write(&mut self) {
        let is_lost = match &mut self.file {
            Some(Output::Direct(file)) => file.append(&self.lines).is_err(),
            Some(Output::Spooled(spool)) => {
                let lines = Lines { bytes: self.lines.clone(), count: self.waiting };
                spool.push(lines, self.lines.len()).is_err()
            }
            None => false,
        };
        if is_lost {
            self.unwritten.fetch_add(self.waiting, Relaxed);
        }
        self.lines.clear();
        self.waiting = 0;
    }
}

//! When and how a node stopped. Entries carry no wall-clock time, and a plain copy gives all files the time of the copy.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::Deserialize;

const EVENTS: &str = "events.jsonl";
/// The last event is within this many bytes of the end of its file.
const TAIL: u64 = 64 << 10;
/// A node writes an event to its file within this time.
const WRITE_DELAY: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct Event {
    wall: String,
    kind: Option<String>,
    service: Option<String>,
}

fn last_event(data: &Path, is_wanted: impl Fn(&Event) -> bool) -> Option<Event> {
    let mut file = File::open(data.join(EVENTS)).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(TAIL))).ok()?;
    let mut tail = Vec::new();
    file.take(TAIL).read_to_end(&mut tail).ok()?;
    tail.rsplit(|byte| *byte == b'\n')
        .filter_map(|line| serde_json::from_slice::<Event>(line).ok())
        .find(is_wanted)
}

/// Whether the last event of a service is its shutdown.
pub(super) fn has_shut_down(data: &Path, service: &str) -> bool {
    last_event(data, |event| event.service.as_deref() == Some(service))
        .is_some_and(|event| event.kind.as_deref() == Some("stop"))
}

/// The time of the node's last event, if the file of events is newer than that. All file times are then those of a copy.
pub(super) fn last_event_of_copy(data: &Path) -> Option<SystemTime> {
    let metadata = data.join(EVENTS).metadata().ok()?;
    let event = last_event(data, |_| true)?;
    let time = humantime::parse_rfc3339(&event.wall).ok()?;
    (metadata.modified().ok()? > time + WRITE_DELAY).then_some(time)
}

//! When a stopped node last wrote. Entries carry no wall-clock time, and a plain copy gives all files the time of the copy.

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde::Deserialize;

/// The last event is within this many bytes of the end of its file.
const TAIL: u64 = 64 << 10;
/// A node writes an event to its file within this time.
const WRITE_DELAY: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
struct Event {
    wall: String,
}

/// The time of the node's last event, if the file of events is newer than that. All file times are then those of a copy.
pub(super) fn last_event_of_copy(data: &Path) -> Option<SystemTime> {
    let mut file = File::open(data.join("events.jsonl")).ok()?;
    let metadata = file.metadata().ok()?;
    file.seek(SeekFrom::Start(metadata.len().saturating_sub(TAIL))).ok()?;
    let mut tail = Vec::new();
    file.take(TAIL).read_to_end(&mut tail).ok()?;
    let event: Event =
        tail.rsplit(|byte| *byte == b'\n').find_map(|line| serde_json::from_slice(line).ok())?;
    let time = humantime::parse_rfc3339(&event.wall).ok()?;
    (metadata.modified().ok()? > time + WRITE_DELAY).then_some(time)
}

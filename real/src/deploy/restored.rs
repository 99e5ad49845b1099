//! The file `restored`, which `seedbed restore` puts beside each store:
//!
//! ```text
//! seedbed restored 1
//! at 1798286400000000
//! floor 1798286400000000
//! ```
//! The first number is the time of the restore, in microseconds since 1970. The second one is the floor for versions. The
//! file stays, and the node hears of it at each start. The protocol itself remembers which restore it has dealt with, so no
//! crash can come between the two.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use seedbed_contract::Restore;

pub(super) const NAME: &str = "restored";
const HEAD: &str = "seedbed restored 1";

/// The latest restore of the store in this folder, if there was one.
pub(super) fn read(data: &Path) -> io::Result<Option<Restore>> {
    let text = match std::fs::read_to_string(data.join(NAME)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        text => text?,
    };
    let damaged =
        || io::Error::new(ErrorKind::InvalidData, "the file is damaged, or a later version wrote it");
    parse(&text).map(Some).ok_or_else(damaged)
}

fn parse(text: &str) -> Option<Restore> {
    let mut lines = text.strip_prefix(HEAD)?.strip_prefix('\n')?.lines();
    let id = lines.next()?.strip_prefix("at ")?.parse().ok()?;
    let version_floor = lines.next()?.strip_prefix("floor ")?.parse().ok()?;
    Some(Restore { id, version_floor })
}

pub(super) fn text(restore: Restore) -> String {
    format!("{HEAD}\nat {}\nfloor {}\n", restore.id, restore.version_floor)
}

/// A restore at this moment. No cluster hands out a version each microsecond, so the clock stays ahead of all versions that
/// began at an earlier floor. If an `earlier` restore had its floor ahead of the clock, this one keeps that lead.
pub(super) fn now(earlier: &[Restore], least_floor: u64) -> Restore {
    let micros = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_micros();
    let id = u64::try_from(micros).unwrap_or(u64::MAX);
    let continued =
        earlier.iter().map(|earlier| earlier.version_floor.saturating_add(id.saturating_sub(earlier.id)));
    let version_floor = continued.fold(id.max(least_floor), u64::max).min(Restore::FLOOR_MAX);
    Restore { id, version_floor }
}

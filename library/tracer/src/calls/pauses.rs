//! Lets a crash strike between two calls that change files.
//!
//! Computing takes no time, so all calls up to the next wait happen at one instant, and no fault fits between them. Therefore the
//! whole program stands still for a moment before it changes a file for the second time at one instant.

use std::collections::BTreeMap;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use crate::system::Id;

const PAUSE_NANOS: u64 = 100;
/// Within a burst, a place has a pause at its first N visits, and then at each doubling. Each pause costs a step of the simulator.
const FIRST_VISITS: u64 = 4;
/// The further places of a burst count as one.
const PLACES_MAX: usize = 64;

/// The kind of a call that changes a file or a name.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ChangeKind {
    Write,
    Resize,
    Create,
    Remove,
    Rename,
    Link,
}

/// A hash of the kind of a call and of its path. It is the same for `log.1` and `log.2`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Signature(u64);

impl Signature {
    pub(crate) fn new(kind: ChangeKind, path: &Path) -> Self {
        let words = path.as_os_str().as_bytes().split(|byte| !byte.is_ascii_alphanumeric());
        let letters = words.flat_map(lasting_part).copied().filter(u8::is_ascii_alphabetic);
        Self(hash(std::iter::once(kind as u8).chain(letters)))
    }
}

/// Leaves out what programs draw or count: hexadecimal numbers, and the ends of temporary names.
fn lasting_part(word: &[u8]) -> &[u8] {
    const TEMPORARY: &[u8] = b"tmp";
    if word.iter().all(u8::is_ascii_hexdigit) && word.iter().any(u8::is_ascii_digit) {
        &[]
    } else if word.starts_with(TEMPORARY) {
        TEMPORARY
    } else {
        word
    }
}

/// FNV-1a. The hasher of the standard library may change with the compiler.
fn hash(bytes: impl Iterator<Item = u8>) -> u64 {
    const OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0100_0000_01b3;
    bytes.fold(OFFSET_BASIS, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(PRIME))
}

#[derive(Clone, Copy, Debug)]
struct Pause {
    until: u64,
    /// It was about to change a file, and continues first.
    thread: Id,
}

/// All times are those of the machine's steady clock. The program's own clock may be ahead of it by more than a pause.
#[derive(Debug, Default)]
pub(crate) struct Pauses {
    now: u64,
    /// The last change at this instant.
    previous: Option<Signature>,
    /// How often the present burst has come to each place. A burst lasts as long as only pauses let time pass.
    visits: BTreeMap<u16, u64>,
    further_visits: u64,
    pause: Option<Pause>,
    are_omitted: bool,
}

impl Pauses {
    pub(crate) const fn omit(&mut self) {
        self.are_omitted = true;
    }

    /// The end of the present pause. Until then no thread runs, so the pause does not change their order.
    pub(crate) fn until(&self) -> Option<u64> {
        self.pause.map(|pause| pause.until)
    }

    /// The program is about to run. If that ends a pause, returns the thread that continues first.
    pub(crate) fn begin_run(&mut self, now: u64) -> Option<Id> {
        let pause = self.pause.take();
        assert!(pause.is_none_or(|pause| pause.until <= now), "no thread runs during a pause");
        if now > self.now {
            self.previous = None;
            if pause.is_none() {
                self.visits.clear();
                self.further_visits = 0;
            }
        }
        self.now = now;
        pause.map(|pause| pause.thread)
    }

    /// A thread is about to make a change. If a pause begins instead, returns a fingerprint of the two calls around it.
    pub(crate) fn before_change(&mut self, thread: Id, next: Signature) -> Option<u16> {
        if self.are_omitted {
            return None;
        }
        let both = [self.previous?, next].into_iter().flat_map(|Signature(hash)| hash.to_le_bytes());
        let place = hash(both) as u16;
        let has_room = self.visits.len() < PLACES_MAX || self.visits.contains_key(&place);
        let visits = if has_room { self.visits.entry(place).or_default() } else { &mut self.further_visits };
        *visits += 1;
        if *visits > FIRST_VISITS && !visits.is_power_of_two() {
            return None;
        }
        self.pause = Some(Pause { until: self.now + PAUSE_NANOS, thread });
        Some(place)
    }

    pub(crate) const fn note_change(&mut self, change: Signature) {
        self.previous = Some(change);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write_to(path: &str) -> Signature {
        Signature::new(ChangeKind::Write, path.as_ref())
    }

    /// The pauses of a program that makes these changes without a wait.
    fn count_pauses(changes: impl Iterator<Item = Signature>) -> usize {
        let mut pauses = Pauses::default();
        let mut count = 0;
        for change in changes {
            if pauses.before_change(1, change).is_some() {
                count += 1;
                assert_eq!(pauses.begin_run(pauses.until().unwrap()), Some(1));
                assert_eq!(pauses.before_change(1, change), None);
            }
            pauses.note_change(change);
        }
        count
    }

    #[test]
    fn numbers_and_temporary_names_do_not_tell_places_apart() {
        assert_eq!(write_to("/node/wal/segment9.log"), write_to("/node/wal/segment10.log"));
        assert_eq!(write_to("/node/00af.tmpXk2"), write_to("/node/1b3c.tmpq9Z"));
        assert_ne!(write_to("/node/db"), write_to("/node/wal"));
        assert_ne!(write_to("/node/db"), Signature::new(ChangeKind::Remove, "/node/db".as_ref()));
    }

    #[test]
    fn a_long_burst_has_few_pauses() {
        // Before the visits 1, 2, 3, 4, 8, 16, ..., 32768.
        assert_eq!(count_pauses(std::iter::repeat_n(write_to("/node/log"), 60_000)), 17);
        let different = (0..60_000).map(|number| Signature(hash(u64::to_le_bytes(number).into_iter())));
        assert!(count_pauses(different) < 6 * PLACES_MAX);
    }
}

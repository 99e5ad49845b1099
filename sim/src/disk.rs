//! Simulated disks: each holds a log and blobs.
//!
//! New records are not durable until a sync has ended. One sync runs at a time, and covers everything that
//! was written before it began (group commit). After a crash, the log has all synced records, and perhaps
//! some that were written after them. Lazy records begin no sync: they go with the next write, or become durable
//! by themselves after a while. Records of `Context::write` begin none either, and wait until the node asks for one.
//!
//! The crash of a process changes nothing of this: the next life finds the unsynced records, and they are still unsynced.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use seedbed_contract::footprint::Footprint;
use seedbed_contract::{
    Blob, BlobId, BlobInput, BlobState, CommandId, Data, LAZY_DELAY, NodeId, Protocol, Restore, Store, Tag,
};
use serde::{Deserialize, Serialize};

use crate::distribution::Distribution;

/// The speed, size and faults of all disks of a world. By default, disks take no time and never fail.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DiskModel {
    /// The time to write the records of a sync, or to write or read a blob. The time for the bytes themselves
    /// follows from `throughput`.
    pub write: Option<Distribution>,
    /// The time that a sync takes in addition.
    pub sync: Option<Distribution>,
    /// The throughput in bytes per second. `None` means unlimited.
    pub throughput: Option<u64>,
    /// The size of the disk in bytes. `None` means unlimited.
    pub capacity: Option<u64>,
    /// If true, a node handles no inputs while its disk syncs.
    pub is_blocking: bool,
    /// The probability that a sync fails, in units of 2^-64.
    pub sync_error: u64,
}

impl DiskModel {
    /// Returns true if each write is durable at once.
    #[must_use]
    pub const fn is_instant(&self) -> bool {
        self.write.is_none() && self.sync.is_none() && self.throughput.is_none() && self.sync_error == 0
    }

    /// The time to read or write this many bytes, in nanoseconds.
    #[must_use]
    pub fn transfer(&self, bytes: u64) -> u64 {
        self.throughput.map_or(0, |rate| {
            u64::try_from(u128::from(bytes) * 1_000_000_000 / u128::from(rate.max(1))).unwrap_or(u64::MAX)
        })
    }
}

/// The data that a disk loses in a crash.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Loss {
    /// Everything that was not synced, as after a power failure.
    #[default]
    Unsynced,
    /// A random part of what was not synced. The first lost record was written only in part, and is cut off.
    Torn,
    /// Nothing, as when only the process is killed. What was not synced stays so.
    Nothing,
    /// Everything: the disk is replaced by an empty one.
    Everything,
}

/// The disk of one node.
#[derive(Clone, Debug)]
pub(crate) struct Disk<R> {
    synced: Vec<(Tag, R)>,
    tail: Vec<Write<R>>,
    /// The records after the tail, for which nobody has asked for a sync.
    lazy: Vec<(Tag, R)>,
    /// The number of leading records in `lazy` that are with the operating system. The last of those came from `Context::write`.
    cached: usize,
    /// The tail is from an earlier life, and nothing in this one has needed its sync yet.
    pub(crate) is_inherited: bool,
    /// When they become durable, unless a write takes them along.
    lazy_due: u64,
    /// Writes made so far. Lazy records do not count.
    pub(crate) written: u64,
    /// Writes that are durable.
    pub(crate) durable: u64,
    /// The sync that runs covers this many writes.
    pub(crate) syncing: Option<u64>,
    /// Counts syncs and transfers: the address of their draws.
    pub(crate) operations: u64,
    pub(crate) blobs: BTreeMap<BlobId, BlobEntry>,
    /// Bytes of records and blobs, with those on their way.
    used: u64,
    /// The device is busy until then.
    pub(crate) busy_until: u64,
    /// A fault keeps the device from answering until then.
    pub(crate) stalled_until: u64,
    /// What it would have answered meanwhile.
    pub(crate) stalled: Vec<DiskCompletion>,
    /// A fault says that it is full.
    pub(crate) is_full: bool,
    /// A fault lets the next sync fail.
    pub(crate) fails_next: bool,
    /// A record in the middle of the log is damaged.
    pub(crate) is_rotten: bool,
    /// A fault replaced it while the node was down.
    pub(crate) is_replaced: bool,
    /// The number of the node's starts that have found a replaced disk.
    pub(crate) replacements: u32,
    /// That fault put back a copy by hand.
    pub(crate) is_old_copy: bool,
    /// The latest restore, of which each start is told.
    pub(crate) restore: Option<Restore>,
    /// Copies of what was durable, to be put back.
    copies: Vec<DiskCopy<R>>,
    /// Whether records are dropped as soon as they are durable, because nothing in the run can read them.
    drops_durable_records: bool,
    has_dropped_records: bool,
}

/// The durable content of a disk at an earlier time.
#[derive(Clone, Debug)]
struct DiskCopy<R> {
    /// The address of its fault. `None` for that of a single action.
    fault: Option<u64>,
    synced: Vec<(Tag, R)>,
    blobs: BTreeMap<BlobId, BlobEntry>,
    used: u64,
    restore: Option<Restore>,
    way: CopyWay,
}

/// How a copy of a disk is put back.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CopyWay {
    /// As `seedbed restore` does it: the node is told.
    Restore,
    /// The node is not told.
    ByHand,
}

#[derive(Clone, Debug)]
pub(crate) struct BlobEntry {
    pub(crate) blob: Blob,
    pub(crate) is_damaged: bool,
    /// The write that has yet to bring it to the disk.
    writing: Option<u64>,
}

/// What a disk has done after a while.
#[derive(Clone, Debug)]
pub(crate) enum DiskCompletion {
    /// Made the first `upto` writes durable, or not.
    Sync { upto: u64, fails: bool },
    /// Stored a blob.
    Store { tag: Tag, id: BlobId, write: u64 },
    /// Found a blob, or not.
    Load(BlobInput),
}

#[derive(Clone, Debug)]
enum Write<R> {
    Append(Tag, R),
    Replace(Tag, Vec<R>),
    /// Durable with the next write of another kind.
    Lazy(Tag, R),
}

impl<R> Default for Disk<R> {
    fn default() -> Self {
        Self {
            synced: Vec::new(),
            tail: Vec::new(),
            lazy: Vec::new(),
            cached: 0,
            is_inherited: false,
            lazy_due: 0,
            written: 0,
            durable: 0,
            syncing: None,
            operations: 0,
            blobs: BTreeMap::new(),
            used: 0,
            busy_until: 0,
            stalled_until: 0,
            stalled: Vec::new(),
            is_full: false,
            fails_next: false,
            is_rotten: false,
            is_replaced: false,
            replacements: 0,
            is_old_copy: false,
            restore: None,
            copies: Vec::new(),
            drops_durable_records: false,
            has_dropped_records: false,
        }
    }
}

impl<R: Data> Disk<R> {
    pub(crate) fn new(drops_durable_records: bool) -> Self {
        Self { drops_durable_records, ..Self::default() }
    }

    fn drop_durable_records_if_asked(&mut self) {
        if self.drops_durable_records && !self.synced.is_empty() {
            self.synced.clear();
            self.has_dropped_records = true;
        }
    }

    /// The durable records, for whoever depends on all of them.
    fn durable_records(&self) -> &[(Tag, R)] {
        assert!(!self.has_dropped_records, "internal error: a run reads records that its disk has dropped");
        &self.synced
    }

    /// Whether `bytes` more would fit.
    pub(crate) fn has_room(&self, bytes: u64, model: &DiskModel) -> bool {
        !self.is_full && model.capacity.is_none_or(|capacity| self.used.saturating_add(bytes) <= capacity)
    }

    pub(crate) fn append(&mut self, tag: Tag, record: R, bytes: u64) {
        self.used = self.used.saturating_add(bytes);
        self.write(Write::Append(tag, record));
    }

    pub(crate) fn replace(&mut self, tag: Tag, records: Vec<R>) {
        self.write(Write::Replace(tag, records));
    }

    /// Appends a record that is not synced until somebody asks.
    pub(crate) fn append_unsynced(&mut self, tag: Tag, record: R, bytes: u64) {
        self.used = self.used.saturating_add(bytes);
        self.lazy.push((tag, record));
        self.cached = self.lazy.len();
    }

    /// The next sync covers all records that are with the operating system.
    pub(crate) fn ask_for_sync(&mut self) {
        self.is_inherited = false;
        if self.cached > 0 {
            self.written += self.cached as u64;
            self.tail.extend(self.lazy.drain(..self.cached).map(|(tag, record)| Write::Append(tag, record)));
            self.cached = 0;
        }
    }

    /// The node asks for a sync of all its records. The lazy ones at the end count as one write.
    pub(crate) fn sync_all(&mut self) {
        self.ask_for_sync();
        if let Some((tag, record)) = self.lazy.pop() {
            self.write(Write::Append(tag, record));
        }
    }

    /// Whether lazy records wait in the memory of the process.
    pub(crate) const fn has_lazy_records(&self) -> bool {
        self.lazy.len() > self.cached
    }

    /// The records of `Context::write` for which the node has not asked for a sync.
    pub(crate) const fn cached(&self) -> u64 {
        self.cached as u64
    }

    fn write(&mut self, write: Write<R>) {
        self.ask_for_sync();
        self.tail.extend(self.lazy.drain(..).map(|(tag, record)| Write::Lazy(tag, record)));
        self.tail.push(write);
        self.written += 1;
    }

    pub(crate) fn append_lazily(&mut self, tag: Tag, record: R, bytes: u64, now: u64) {
        self.write_back(now);
        if !self.has_lazy_records() {
            self.lazy_due = now.saturating_add(LAZY_DELAY.as_nanos());
        }
        self.used = self.used.saturating_add(bytes);
        self.lazy.push((tag, record));
    }

    /// Makes the lazy records durable that are due by now. That takes no event, so whoever looks at the log calls this first.
    pub(crate) fn write_back(&mut self, now: u64) {
        if !self.has_lazy_records() || now < self.lazy_due || self.is_full || now < self.stalled_until {
            return;
        }
        // No sync is under way for what an earlier life has left, so the lazy records take it along.
        if self.is_inherited && !self.tail.iter().any(|write| matches!(write, Write::Replace(..))) {
            self.commit(self.written, false);
        }
        if self.tail.is_empty() {
            self.synced.append(&mut self.lazy);
            self.cached = 0;
            self.drop_durable_records_if_asked();
        }
    }

    /// The length of the start of the tail that holds the given number of writes.
    fn tail_length(&self, writes: u64) -> usize {
        let mut counted = 0;
        let is_within = |write: &&Write<R>| {
            let is_within = counted < writes;
            counted += u64::from(!matches!(write, Write::Lazy(..)));
            is_within
        };
        self.tail.iter().take_while(is_within).count()
    }

    /// Everything written up to `upto` has reached the disk.
    pub(crate) fn commit(&mut self, upto: u64, measures_size: bool) {
        let count = upto.min(self.written).saturating_sub(self.durable);
        let length = self.tail_length(count);
        for write in self.tail.drain(..length) {
            match write {
                Write::Append(tag, record) | Write::Lazy(tag, record) => self.synced.push((tag, record)),
                Write::Replace(tag, records) => {
                    if measures_size {
                        let old = self.synced.iter().filter(|(other, _)| *other == tag);
                        let freed: u64 = old.map(|(_, record)| record_size(record)).sum();
                        let taken: u64 = records.iter().map(record_size).sum();
                        self.used = self.used.saturating_sub(freed).saturating_add(taken);
                    }
                    self.synced.retain(|(other, _)| *other != tag);
                    self.synced.extend(records.into_iter().map(|record| (tag, record)));
                }
            }
        }
        self.durable += count;
        debug_assert!(
            !(measures_size && self.drops_durable_records),
            "a checkpoint frees the sizes of older records"
        );
        self.drop_durable_records_if_asked();
    }

    /// The node has crashed: what was on its way is lost, or not. `draw` decides how much survives a torn
    /// write.
    pub(crate) fn crash(&mut self, loss: Loss, draw: u64, measures_size: bool) {
        if loss != Loss::Nothing {
            // The records that nobody has asked to sync share the fate of the others.
            self.ask_for_sync();
        }
        let unsynced = self.written - self.durable;
        let survive = match loss {
            Loss::Unsynced => 0,
            Loss::Torn => ((u128::from(draw) * u128::from(unsynced + 1)) >> 64) as u64,
            Loss::Nothing => return self.outlive_process(measures_size),
            Loss::Everything => {
                // Other faults keep their own ends.
                let Self { operations, is_full, stalled_until, copies, replacements, .. } =
                    std::mem::take(self);
                *self = Self {
                    operations,
                    is_full,
                    stalled_until,
                    copies,
                    is_replaced: true,
                    replacements,
                    ..Self::default()
                };
                return;
            }
        };
        self.commit(self.durable + survive, measures_size);
        let lazy = self.lazy.drain(..).map(|(tag, record)| Write::Lazy(tag, record));
        for write in self.tail.drain(..).chain(lazy) {
            if let Write::Append(_, record) | Write::Lazy(_, record) = write
                && measures_size
            {
                self.used = self.used.saturating_sub(record_size(&record));
            }
        }
        let lost = self.blobs.values().filter(|stored| stored.writing.is_some());
        self.used = self.used.saturating_sub(lost.map(|stored| stored.blob.length()).sum());
        self.blobs.retain(|_, stored| stored.writing.is_none());
        self.written = self.durable;
        self.forget_operations();
    }

    /// Only the process has crashed. It loses the lazy records that it has kept in its own memory.
    fn outlive_process(&mut self, measures_size: bool) {
        for (_, record) in self.lazy.drain(self.cached..).filter(|_| measures_size) {
            self.used = self.used.saturating_sub(record_size(&record));
        }
        for stored in self.blobs.values_mut() {
            stored.writing = None;
        }
        self.is_inherited = true;
        self.forget_operations();
    }

    fn forget_operations(&mut self) {
        self.syncing = None;
        self.stalled = Vec::new();
        self.fails_next = false;
    }

    /// Copies what is durable.
    pub(crate) fn save_copy(&mut self, way: CopyWay, fault: Option<u64>, now: u64) {
        self.write_back(now);
        let blobs = self.blobs.iter().filter(|(_, stored)| stored.writing.is_none());
        let blobs: BTreeMap<_, _> = blobs.map(|(id, stored)| (*id, stored.clone())).collect();
        let on_their_way = self.blobs.values().filter(|stored| stored.writing.is_some());
        let used = self.used.saturating_sub(on_their_way.map(|stored| stored.blob.length()).sum());
        self.copies.retain(|copy| copy.fault != fault);
        self.copies.push(DiskCopy {
            fault,
            synced: self.durable_records().to_vec(),
            blobs,
            used,
            restore: self.restore,
            way,
        });
    }

    /// Replaces the content by the copy of this fault, if there is one. The node must be down.
    pub(crate) fn restore_copy(&mut self, fault: Option<u64>, now: u64) {
        let Some(copy) = self.copies.extract_if(.., |copy| copy.fault == fault).next() else { return };
        (self.synced, self.blobs, self.used) = (copy.synced, copy.blobs, copy.used);
        (self.is_rotten, self.is_replaced) = (false, true);
        self.is_old_copy = copy.way == CopyWay::ByHand;
        self.restore = match copy.way {
            // As on a real machine, the floor is the time in microseconds.
            CopyWay::Restore => {
                Some(Restore { id: now, version_floor: (now / 1_000).min(Restore::FLOOR_MAX) })
            }
            CopyWay::ByHand => copy.restore,
        };
    }

    /// Damages a record in the middle of the log, if there is one, and one drawn blob.
    pub(crate) fn rot(&mut self, draw: u64) {
        self.is_rotten |= !self.durable_records().is_empty();
        let pick = draw % (self.blobs.len() as u64).max(1);
        if let Some(stored) = self.blobs.values_mut().nth(pick as usize) {
            stored.is_damaged = true;
        }
    }

    /// When the device can begin something new.
    pub(crate) fn free_at(&self, now: u64) -> u64 {
        self.busy_until.max(now)
    }

    /// The log as a new life finds it.
    pub(crate) fn log(&self) -> Vec<R> {
        let mut log: Vec<(&Tag, &R)> =
            self.durable_records().iter().map(|(tag, record)| (tag, record)).collect();
        for write in &self.tail {
            match write {
                Write::Append(tag, record) | Write::Lazy(tag, record) => log.push((tag, record)),
                Write::Replace(tag, records) => {
                    log.retain(|(other, _)| *other != tag);
                    log.extend(records.iter().map(|record| (tag, record)));
                }
            }
        }
        log.extend(self.lazy[..self.cached].iter().map(|(tag, record)| (tag, record)));
        log.into_iter().map(|(_, record)| record.clone()).collect()
    }

    /// Its synced records, and its blobs.
    pub(crate) fn footprint(&self) -> Footprint {
        Footprint {
            log_bytes: self.durable_records().iter().map(|(_, record)| record_size(record)).sum(),
            log_records: self.synced.len() as u64,
            blob_bytes: self.blobs.values().map(|stored| stored.blob.length()).sum(),
            ..Footprint::default()
        }
    }

    /// Gives a disk without a log these records, which are durable at once.
    pub(crate) fn fill_if_empty(&mut self, records: &[R]) {
        if self.durable_records().is_empty() && self.tail.is_empty() && self.lazy.is_empty() {
            self.synced = records.iter().map(|record| (Tag(0), record.clone())).collect();
            self.used += records.iter().map(record_size).sum::<u64>();
        }
    }

    /// Replaces the log by what a recorded life has found. The node must be down.
    pub(crate) fn set_log(&mut self, log: Vec<(Tag, R)>) {
        self.is_replaced = log.is_empty() && !self.synced.is_empty();
        self.synced = log;
        self.refuse_unsynced();
    }

    /// Forgets the writes that are on their way.
    pub(crate) fn refuse_unsynced(&mut self) {
        self.tail.clear();
        self.lazy.clear();
        self.cached = 0;
        self.written = self.durable;
    }

    /// Whether writes are on their way.
    pub(crate) fn has_unsynced(&self) -> bool {
        !self.tail.is_empty()
    }

    /// Begins to write a blob; gives the number of the write. Until it is over, the blob can be loaded but
    /// does not survive a crash.
    pub(crate) fn put_blob(&mut self, blob: &Blob) -> u64 {
        let write = self.operations + 1;
        match self.blobs.entry(blob.id()) {
            // What is written already is not written again, unless it has rotted.
            Entry::Occupied(stored) if !stored.get().is_damaged => {}
            place => {
                let stored = BlobEntry { blob: blob.clone(), is_damaged: false, writing: Some(write) };
                if matches!(place, Entry::Vacant(_)) {
                    self.used = self.used.saturating_add(blob.length());
                }
                place.insert_entry(stored);
            }
        }
        write
    }

    /// A blob's write is over.
    pub(crate) fn keep_blob(&mut self, id: BlobId, write: u64) {
        if let Some(stored) = self.blobs.get_mut(&id).filter(|stored| stored.writing == Some(write)) {
            stored.writing = None;
        }
    }

    pub(crate) fn drop_blob(&mut self, id: BlobId) {
        if let Some(stored) = self.blobs.remove(&id) {
            self.used = self.used.saturating_sub(stored.blob.length());
        }
    }
}

/// The bytes a record takes in the log: its encoding and eight bytes of frame.
pub(crate) fn record_size<R: Data>(record: &R) -> u64 {
    postcard::serialized_size(record).map_or(8, |size| size as u64 + 8)
}

/// Jobs find intact blobs only.
impl<R> Store for Disk<R> {
    fn blob(&self, id: BlobId) -> Option<Blob> {
        self.blobs.get(&id).filter(|stored| !stored.is_damaged).map(|stored| stored.blob.clone())
    }

    fn list(&self, after: Option<BlobId>, limit: usize) -> Option<Vec<(BlobId, u64)>> {
        let rest = self
            .blobs
            .range(after.unwrap_or(BlobId([0; 32]))..)
            .filter(|(id, stored)| Some(**id) != after && stored.writing.is_none());
        Some(rest.take(limit).map(|(id, stored)| (*id, stored.blob.length())).collect())
    }

    fn room(&self) -> Option<u64> {
        self.is_full.then_some(0)
    }
}

impl BlobEntry {
    pub(crate) const fn state(&self) -> BlobState {
        match self.writing {
            Some(_) => BlobState::Absent,
            None if self.is_damaged => BlobState::Damaged,
            None => BlobState::Intact,
        }
    }
}

/// An effect that waits until `needs` writes are durable.
#[derive(Clone)]
pub(crate) struct GatedEffect<P: Protocol> {
    pub(crate) needs: u64,
    pub(crate) effect: DurableEffect<P>,
}

/// A timer that fires when `needs` writes are durable.
#[derive(Clone)]
pub(crate) struct GatedTimer<T> {
    pub(crate) needs: u64,
    pub(crate) timer: T,
}

/// An effect that may leave the node only after the records before it are durable.
#[derive(Clone)]
pub(crate) enum DurableEffect<P: Protocol> {
    Send { to: NodeId, ordinal: u64, message: P::Message, blob: Option<Blob> },
    Reply { id: CommandId, reply: P::Reply },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disk(appends: u32, durable: u64) -> Disk<u32> {
        let mut disk = Disk::default();
        for record in 0..appends {
            disk.append(Tag(0), record, 1);
        }
        disk.commit(durable, false);
        disk
    }

    #[test]
    fn a_crash_keeps_a_prefix_that_holds_everything_synced() {
        for (loss, draw, left) in [
            (Loss::Unsynced, u64::MAX, 3),
            (Loss::Torn, 0, 3),
            (Loss::Torn, u64::MAX / 2, 5),
            (Loss::Nothing, 0, 8),
            (Loss::Everything, 0, 0),
        ] {
            let mut disk = disk(8, 3);
            disk.crash(loss, draw, true);
            assert_eq!(disk.log(), (0..left).collect::<Vec<u32>>(), "{loss:?}");
            assert_eq!(disk.has_unsynced(), loss == Loss::Nothing);
        }
    }

    #[test]
    fn what_outlives_a_process_is_still_lost_in_a_power_failure() {
        let mut disk = disk(2, 1);
        disk.append_unsynced(Tag(0), 2, 1);
        disk.append_lazily(Tag(0), 3, 1, 0);
        disk.crash(Loss::Nothing, 0, true);
        assert_eq!(disk.log(), [0, 1, 2]);
        let mut torn = disk.clone();
        torn.crash(Loss::Torn, u64::MAX, true);
        assert_eq!(torn.log(), [0, 1, 2]);
        disk.write_back(u64::MAX);
        disk.crash(Loss::Unsynced, 0, true);
        assert_eq!(disk.log(), [0]);
    }

    #[test]
    fn a_checkpoint_is_atomic_and_leaves_other_tags_alone() {
        let mut disk = disk(3, 3);
        disk.append(Tag(1), 7, 1);
        disk.replace(Tag(0), vec![9]);
        let mut lost = disk.clone();
        lost.crash(Loss::Unsynced, 0, true);
        assert_eq!(lost.log(), [0, 1, 2]);
        disk.commit(disk.written, true);
        assert_eq!(disk.log(), [7, 9]);
    }

    #[test]
    fn a_lazy_record_is_durable_with_the_next_write_or_after_its_delay() {
        let after_crash = |mut disk: Disk<u32>, now: u64| {
            disk.write_back(now);
            disk.crash(Loss::Unsynced, 0, true);
            disk.log()
        };
        let mut disk = disk(1, 1);
        disk.append_lazily(Tag(0), 7, 1, 0);
        assert!(!disk.has_unsynced());
        assert_eq!(after_crash(disk.clone(), LAZY_DELAY.as_nanos() - 1), [0]);
        assert_eq!(after_crash(disk.clone(), LAZY_DELAY.as_nanos()), [0, 7]);
        disk.append(Tag(0), 8, 1);
        disk.append_lazily(Tag(0), 9, 1, 1);
        assert_eq!(after_crash(disk.clone(), u64::MAX), [0]);
        disk.commit(disk.written, true);
        assert_eq!(after_crash(disk, 2), [0, 7, 8]);
    }

    #[test]
    #[should_panic(expected = "internal error")]
    fn dropped_records_never_read_as_an_empty_log() {
        let mut disk = Disk::new(true);
        disk.append(Tag(0), 7_u32, 1);
        disk.commit(1, false);
        disk.log();
    }

    #[test]
    fn a_full_disk_has_no_room() {
        let model = DiskModel { capacity: Some(10), ..DiskModel::default() };
        let disk = disk(8, 0);
        assert!(disk.has_room(2, &model) && !disk.has_room(3, &model));
    }
}

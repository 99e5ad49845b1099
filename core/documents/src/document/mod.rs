//! The state of a document. Two states can be merged: the join is idempotent, commutative and associative, with the
//! one exception that `removals.rs` describes.
//!
//! A document is a map from paths to registers. A scalar has a register, and so has an array or an atomic object as a whole. Any other
//! object has its own register, which only says that it is an object. A value covers everything below its
//! path that is older. So stamps decide if one replica replaces an object by a scalar, or creates it again;
//! of a removed object, only later writes remain. Of equal stamps, the greater writer wins, then the greater
//! hash.
//!
//! Fields of the collection's schema follow other rules. The values of *multi-value* fields and the elements
//! of *sets* have dots (writer, time). A dot disappears when a later writer has seen and removed it; the
//! document's vector of seen writes is the context (dotted version vectors, Preguica et al. 2010, and the
//! optimised observed-remove set of Bieniusa et al. 2012). The sums that writers have added to a
//! *counter* have dots, too: see `counter.rs`.
//!
//! If deletions win, a document lives in *epochs*, each identified by the stamp that started it. A deletion
//! starts an epoch, and so does a put if there is no document. The later epoch wins as a whole, whatever was
//! written in the earlier one. So the tombstone of an earlier life cannot undo a put, even if its writer did
//! not know the tombstone.
//!
//! If updates win over deletions, there is only one epoch. A deletion records the writes that it has seen.
//! The document exists as long as it holds a write that no deletion has seen.
//!
//! `epochs.rs` has the states of both kinds in one collection, and those that outlive the deletion of their collection.

mod correction;
mod counter;
mod encoding;
mod epochs;
mod fixed;
mod name;
mod patch;
mod register;
mod removals;
mod render;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

use seedbed_contract::Json;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use self::encoding::{Head, Parts};
use self::patch::Write;
use self::register::{Content, Register, merge};
use super::pointer::is_within;
use super::vector::ExactVector;
use super::{Deletes, DocumentId, FieldKind, Limits, Pointer, Refusal, Schema, Stamp, VersionVector};

/// The state of a document, alive or deleted, in canonical form: equal states have equal bytes.
#[derive(Clone, Eq, Hash, PartialEq)]
pub struct DocumentState(Arc<[u8]>);

/// The rules for a write, and its stamp.
#[derive(Clone, Copy, Debug)]
pub struct WriteContext<'s> {
    /// The id of the document.
    pub id: DocumentId,
    /// The schema of the collection.
    pub schema: &'s Schema,
    /// The limits of the store.
    pub limits: &'s Limits,
    /// The stamp of the write. It must exceed all stamps that the writer has seen; otherwise the write may be
    /// lost.
    pub stamp: Stamp,
    /// Whether the replica has all writes of its earlier lives. A counter then needs one contribution of it, and
    /// not one of each life.
    pub has_past: bool,
    /// Whether the write follows the rules of version 5 of the protocol.
    pub has_earlier_rules: bool,
    /// Whether a member may not read the totals and offsets of counters. A number then adds its difference to what the replica shows.
    pub has_earlier_counters: bool,
    /// The schema that a concurrent creation of the collection has replaced. Only a patch heeds it.
    pub replaced: Option<&'s Schema>,
}

impl DocumentState {
    /// Creates a document, or replaces the content of an existing one as a whole.
    ///
    /// # Errors
    /// If `body` is not an object, exceeds a limit, or does not fit the schema.
    pub fn put(old: Option<&Self>, body: &Json, writing: &WriteContext<'_>) -> Result<Self, Refusal> {
        let text = check_text(body, writing.limits)?;
        let mut parts = old.map(Self::parts).unwrap_or_default();
        // If updates win, a tombstone with an epoch stems from a schema that has lost against a concurrent one.
        if !parts.is_alive() && (writing.schema.deletes() == Deletes::Win || parts.epoch != Stamp::ZERO) {
            parts.begin(writing.stamp);
        } else if !parts.is_alive() && (writing.has_counters_with_totals() || parts.has_totals()) {
            parts.begin_totals(writing.stamp);
        }
        let mut write = writing.over(&parts, true);
        write.writes.push(Register::new("", writing.stamp, Content::Object));
        write.members(&mut String::new(), 0..0, text)?;
        let writes = write.writes;
        if writing.id.is_of_name() && !writes.iter().any(name::is_name) {
            return Err(Refusal::BadId);
        }
        // The root's new stamp covers all earlier registers.
        let nothing = ExactVector::default();
        parts.registers = merge((parts.registers, &nothing), (writes, &nothing));
        parts.finish(writing)
    }

    /// Applies a merge patch (RFC 7396).
    ///
    /// # Errors
    /// If the document is deleted, or if the patch is not an object, exceeds a limit, or does not fit the schema.
    pub fn patch(&self, patch: &Json, writing: &WriteContext<'_>) -> Result<Self, Refusal> {
        self.collect_and_patch(0, patch, writing)
    }

    /// Like [`patch`](Self::patch), but first drops the fields that were removed up to the time `settled`.
    pub(crate) fn collect_and_patch(
        &self,
        settled: u64,
        patch: &Json,
        writing: &WriteContext<'_>,
    ) -> Result<Self, Refusal> {
        let text = check_text(patch, writing.limits)?;
        let mut parts = self.parts();
        if !parts.is_alive() {
            return Err(Refusal::NoSuchDocument);
        }
        parts.collect_removals(settled);
        let mut write = writing.over(&parts, false);
        write.members(&mut String::new(), 0..parts.registers.len(), text)?;
        let Write { writes, dropped, .. } = write;
        let kept = parts.registers.into_iter().enumerate().filter(|(nth, _)| !dropped.contains(nth));
        let kept = kept.map(|(_, register)| register).collect();
        let nothing = ExactVector::default();
        parts.registers = merge((kept, &nothing), (writes, &nothing));
        parts.finish(writing)
    }

    /// Deletes the document.
    ///
    /// # Errors
    /// If it is already deleted.
    pub fn delete(&self, writing: &WriteContext<'_>) -> Result<Self, Refusal> {
        // A life with an epoch also absorbs the writes of states without one. Those must not keep it alive.
        let has_epoch = !writing.has_earlier_rules && self.epoch() != Stamp::ZERO;
        let begins_epoch = has_epoch || writing.schema.deletes() == Deletes::Win;
        self.delete_as_of(begins_epoch.then_some(writing.stamp), writing)
    }

    /// Deletes a document that has come back with an old copy of a disk, after its tombstone was removed.
    ///
    /// A client may have created the document anew since its deletion, on a replica that this one has not heard yet. So the
    /// tombstone must end this epoch and no later one: its own epoch follows directly. A life without an epoch gets a tombstone
    /// without one.
    pub(super) fn delete_again(&self, writing: &WriteContext<'_>) -> Result<Self, Refusal> {
        let begins_epoch = match writing.has_earlier_rules {
            true => writing.schema.deletes() == Deletes::Win,
            false => self.epoch() != Stamp::ZERO,
        };
        let next_epoch = Stamp { time: self.epoch().time.saturating_add(1), ..writing.stamp };
        self.delete_as_of(begins_epoch.then(|| next_epoch.min(writing.stamp)), writing)
    }

    /// What the put that has made this state would have made with another stamp. `None` if the state has further writes.
    pub(crate) fn restamped(&self, stamp: Stamp) -> Option<Self> {
        encoding::restamp(&self.0, stamp).map(|bytes| Self(bytes.into()))
    }

    /// Deletes the document. The tombstone begins this epoch. Without one, it yields to updates.
    fn delete_as_of(&self, epoch: Option<Stamp>, writing: &WriteContext<'_>) -> Result<Self, Refusal> {
        let mut parts = self.parts();
        if !parts.is_alive() {
            return Err(Refusal::NoSuchDocument);
        }
        parts.see(writing);
        match epoch {
            None => parts.deleted = parts.seen.clone(),
            Some(epoch) => {
                let name = parts.name().filter(|_| writing.id.is_of_name());
                let name = name.map(|name| Register { stamp: writing.stamp, ..name.clone() });
                parts.begin(epoch);
                if parts.registers.is_empty() {
                    parts.registers.extend(name);
                }
            }
        }
        Ok(parts.state())
    }

    /// If updates win over deletions: the latest write of each writer, unless a deletion has seen it.
    pub(super) fn undeleted_writes(&self) -> Vec<Stamp> {
        let Some(head) = Head::decode(&self.0).filter(|head| head.epoch == Stamp::ZERO) else {
            return Vec::new();
        };
        let seen = head.seen();
        if seen.has_unlisted() {
            let Parts { seen, deleted, .. } = self.parts();
            return seen.iter().filter(|write| !deleted.covers(*write)).collect();
        }
        seen.iter().filter(|write| !head.deleted.covers(*write)).collect()
    }

    /// Records that a deletion has seen these writes of the state, so that they do not keep the document alive.
    pub(super) fn with_deleted(&self, writes: &[Stamp]) -> Self {
        let mut parts = self.parts();
        writes.iter().for_each(|write| parts.deleted.add(*write));
        parts.state()
    }

    /// Merges another replica's state of the same document into this one. Returns whether this one changed.
    pub fn join(&mut self, other: &Self) -> bool {
        if self == other {
            return false;
        }
        let joined = Parts::join(self.parts(), other.parts()).state();
        let changed = joined != *self;
        *self = joined;
        changed
    }

    /// The state with short version vectors, which are the only ones in version 5 of the protocol.
    pub(crate) fn shortened(self) -> Self {
        if !self.seen().has_unlisted() {
            return self;
        }
        let parts = self.parts();
        let [seen, deleted]: [VersionVector; 2] = [parts.seen, parts.deleted].map(ExactVector::listing);
        Parts { seen: seen.listing(), deleted: deleted.listing(), ..parts }.state()
    }

    /// Checks that a merged state can be sent to other replicas.
    ///
    /// # Errors
    /// If it is longer, or has more writers, than `limits` allow.
    pub fn check_merged(&self, limits: &Limits) -> Result<(), Refusal> {
        self.check_size(limits.merged_state_bytes)?;
        // A writer takes at least two bytes, so small states need no closer check.
        let writers_max = limits.merged_writers;
        let may_be_many = self.0.len() as u64 / 2 > u64::from(writers_max);
        if may_be_many && self.seen().replicas() as u64 > u64::from(writers_max) {
            return Err(Refusal::TooManyWriters(writers_max));
        }
        Ok(())
    }

    fn check_size(&self, bytes_max: u32) -> Result<(), Refusal> {
        let bytes = self.0.len() as u64;
        if bytes > u64::from(bytes_max) { Err(Refusal::StateTooLarge { bytes, bytes_max }) } else { Ok(()) }
    }

    /// The greatest stamp of all merged writes. Two states with the same version may still differ; compare
    /// their hashes.
    #[must_use]
    pub fn version(&self) -> Stamp {
        self.seen().latest()
    }

    /// All writes that the state has merged, even if later ones replaced them.
    #[must_use]
    pub fn seen(&self) -> VersionVector {
        Head::decode(&self.0).map(|head| head.seen()).unwrap_or_default()
    }

    /// When the current life of the document started; for a tombstone, the stamp of the deletion.
    /// [`Stamp::ZERO`] if updates win over deletions.
    #[must_use]
    pub fn epoch(&self) -> Stamp {
        Head::decode(&self.0).map(|head| head.epoch).unwrap_or_default()
    }

    /// When the document was last written as a whole; [`Stamp::ZERO`] if it is deleted.
    #[must_use]
    pub(crate) fn put_at(&self) -> Stamp {
        self.parts().put_at()
    }

    /// Whether the document exists, and is not a tombstone.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        Head::decode(&self.0).is_some_and(|head| {
            if !head.has_root || head.deleted.is_empty() {
                return head.has_root;
            }
            // The vectors in the head may claim lives that the exact ones lack.
            let seen = head.seen();
            if seen.has_unlisted() { self.parts().is_alive() } else { !head.deleted.includes(&seen) }
        })
    }

    /// The document as readers see it, with its `_id`; `None` if it is deleted.
    #[must_use]
    pub fn body(&self, id: DocumentId) -> Option<Json> {
        let parts = self.parts();
        parts.is_alive().then(|| render::body(&parts.registers, id))
    }

    /// The canonical text of the value at a path; `None` if there is no value, or the document is deleted.
    #[must_use]
    pub(super) fn value(&self, path: &Pointer) -> Option<String> {
        let parts = self.parts();
        parts.is_alive().then(|| render::value(&parts.registers, path.path())).flatten()
    }

    /// The fields that hold several concurrent values, the one in the document's body first.
    #[must_use]
    pub fn siblings(&self) -> Vec<(Pointer, Vec<Json>)> {
        let parts = self.parts();
        if parts.is_alive() { render::siblings(&parts.registers) } else { Vec::new() }
    }

    /// The BLAKE3 hash of the state. Equal hashes mean equal states.
    #[must_use]
    pub fn hash(&self) -> [u8; 32] {
        *blake3::hash(&self.0).as_bytes()
    }

    /// The version that clients see: a hash of the registers and of the latest write. Unlike [`hash`](Self::hash), it stays the same if
    /// the state merges writes that it has replaced, such as the tombstone of an earlier life, which some replicas keep longer than others.
    #[must_use]
    pub fn tag(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.version().time.to_le_bytes());
        hasher.update(encoding::registers_of(&self.0).unwrap_or_default());
        *hasher.finalize().as_bytes()
    }

    /// Whether a client has got this version from this state. During an upgrade, some replicas still tell the hash.
    pub(crate) fn has_version(&self, version: &[u8; 32]) -> bool {
        self.tag() == *version || self.hash() == *version
    }

    /// The encoded state.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Reads a state from outside; `None` unless it is in canonical form.
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let parts = Parts::decode(bytes)?;
        (parts.is_sound() && parts.encode() == bytes).then(|| Self(bytes.into()))
    }

    /// The paths that the write with this stamp has set, except where a later write replaced them.
    #[must_use]
    pub fn written_at(&self, stamp: Stamp) -> Vec<Pointer> {
        let parts = self.parts();
        let mut paths: Vec<Pointer> = parts
            .registers
            .iter()
            .filter(|register| register.stamp == stamp && !name::is_name(register) && !register.is_total())
            .map(|register| Pointer::from_path(&register.path))
            .collect();
        paths.dedup();
        paths
    }

    /// The path and the stamp of each register for which the last writer wins.
    pub(crate) fn stamps(&self) -> Vec<(Pointer, Stamp)> {
        self.stamps_where(|register| register.is_value())
    }

    /// The path and the stamp of each other register: the sums that a counter shows, concurrent values, sets and their elements.
    pub(crate) fn dots(&self) -> Vec<(Pointer, Stamp)> {
        let mut dots = self.stamps_where(|register| !register.is_value() && !register.is_total());
        let totals: Vec<_> =
            self.counted_totals().into_iter().filter(|total| !dots.contains(total)).collect();
        dots.extend(totals);
        dots
    }

    fn stamps_where(&self, is_wanted: impl Fn(&Register<'_>) -> bool) -> Vec<(Pointer, Stamp)> {
        let registers = self.parts().registers.into_iter().filter(is_wanted);
        registers.map(|register| (Pointer::from_path(&register.path), register.stamp)).collect()
    }

    /// The latest write of a value at a path or above it.
    #[must_use]
    pub fn written_last(&self, path: &Pointer) -> Stamp {
        self.parts().written_last(path.path())
    }

    /// Whether the state holds this write, or a later one that replaced it. `epoch` is the document's epoch
    /// at the time of the write.
    #[must_use]
    pub fn holds(&self, schema: &Schema, epoch: Stamp, path: &Pointer, stamp: Stamp) -> bool {
        self.parts().holds(schema, epoch, path, stamp)
    }

    /// Whether the state has seen or replaced a write, and [`holds`](Self::holds) all its paths. It is decoded only once.
    pub(crate) fn holds_all(&self, schema: &Schema, epoch: Stamp, paths: &[Pointer], stamp: Stamp) -> bool {
        let parts = self.parts();
        let is_seen = parts.epoch > epoch || parts.put_at() >= stamp || parts.seen.covers(stamp);
        is_seen && paths.iter().all(|path| parts.holds(schema, epoch, path, stamp))
    }

    /// Whether a write still shows anywhere. Unlike [`written_at`](Self::written_at), it reads only the head.
    pub(crate) fn shows(&self, stamp: Stamp) -> bool {
        Head::decode(&self.0).is_some_and(|head| head.stamps.contains(&(stamp.writer, stamp.time)))
    }

    fn parts(&self) -> Parts<'_> {
        // The bytes are always valid: they were encoded here, or checked on arrival.
        Parts::decode(&self.0).unwrap_or_default()
    }
}

impl<'s> WriteContext<'s> {
    /// A write under the present rules, by a replica that may lack writes of its earlier lives.
    #[must_use]
    pub const fn new(id: DocumentId, schema: &'s Schema, limits: &'s Limits, stamp: Stamp) -> Self {
        Self {
            id,
            schema,
            limits,
            stamp,
            has_past: false,
            has_earlier_rules: false,
            has_earlier_counters: false,
            replaced: None,
        }
    }

    fn has_counters_with_totals(&self) -> bool {
        !self.has_earlier_counters && self.schema.fields().any(|(_, kind)| kind == FieldKind::Counter)
    }

    fn over<'a>(&self, parts: &'s Parts<'a>, null_is_value: bool) -> Write<'a, 's> {
        let stored = &parts.registers[..];
        let &Self { id, schema, limits, stamp, has_past, has_earlier_rules, has_earlier_counters, replaced } =
            self;
        Write {
            id,
            schema,
            has_earlier_rules,
            may_begin_totals: !has_earlier_counters,
            replaced,
            limits,
            stamp,
            has_past,
            stored,
            before: if null_is_value { &[] } else { stored },
            null_is_value,
            writes: Vec::with_capacity(16),
            dropped: Default::default(),
        }
    }
}

/// Checks the limits that concern only the text of a body or patch.
fn check_text<'j>(body: &'j Json, limits: &Limits) -> Result<&'j str, Refusal> {
    let text = body.as_str();
    let (depth, bytes) = (body.depth() as u32, text.len() as u64);
    match () {
        () if !text.starts_with('{') => Err(Refusal::NotAnObject),
        () if bytes > u64::from(limits.document_bytes) => {
            Err(Refusal::TooLarge { bytes, bytes_max: limits.document_bytes })
        }
        () if depth > limits.depth => Err(Refusal::TooDeep { depth, depth_max: limits.depth }),
        () => Ok(text),
    }
}

impl<'a> Parts<'a> {
    fn put_at(&self) -> Stamp {
        let root = self.registers.iter().find(|register| register.path.is_empty());
        root.map(|register| register.stamp).unwrap_or_default()
    }

    fn written_last(&self, path: &str) -> Stamp {
        let above = self.registers.iter().filter(|it| it.is_value() && is_within(path, &it.path));
        above.map(|register| register.stamp).max().unwrap_or_default()
    }

    fn holds(&self, schema: &Schema, epoch: Stamp, path: &Pointer, stamp: Stamp) -> bool {
        if self.epoch != epoch {
            return self.epoch > epoch;
        }
        let path = path.path();
        // Dots, contributions and removals may leave no register behind, so the vector of seen writes decides.
        let is_causal = schema.kind(path).is_some() || self.may_have_collected(stamp);
        let covers = |register: &Register<'_>| {
            register.is_value() && is_within(path, &register.path) && register.stamp >= stamp
        };
        // After its tombstone was removed, a new document does not know the writes of its earlier life.
        self.put_at() >= stamp || self.seen.covers(stamp) && (is_causal || self.registers.iter().any(covers))
    }

    fn is_alive(&self) -> bool {
        self.registers.first().is_some_and(|root| root.path.is_empty())
            && (self.deleted.is_empty() || !self.deleted.includes(&self.seen))
    }

    fn join(mut one: Self, mut other: Self) -> Self {
        let mut seen = one.seen.clone();
        seen.join(&other.seen);
        if one.epoch != other.epoch {
            return Self { seen, ..if one.epoch > other.epoch { one } else { other } };
        }
        let created = one.created.max(other.created);
        one.begin_totals(created);
        other.begin_totals(created);
        one.follow_collection(&other);
        other.follow_collection(&one);
        let collected = one.collected.max(other.collected);
        let mut deleted = one.deleted;
        deleted.join(&other.deleted);
        let registers = merge((one.registers, &one.seen), (other.registers, &other.seen));
        Self { epoch: one.epoch, created, seen, deleted, registers, collected }
    }

    /// Adds a write to the seen ones.
    fn see(&mut self, writing: &WriteContext<'_>) {
        self.seen.add(writing.stamp);
        if writing.has_past {
            self.seen.shorten(writing.stamp.writer.node());
        }
    }

    /// Starts an empty epoch. Has no effect if the clock has not seen the current one.
    fn begin(&mut self, stamp: Stamp) {
        if stamp > self.epoch {
            *self = Self { epoch: stamp, seen: std::mem::take(&mut self.seen), ..Self::default() };
        }
    }

    /// The state after a write, if it is within the limits.
    fn finish(mut self, writing: &WriteContext<'_>) -> Result<DocumentState, Refusal> {
        let Limits { document_bytes, fields: fields_max, state_bytes, .. } = *writing.limits;
        self.see(writing);
        let fields = self.registers.len().saturating_sub(1) as u64;
        if fields > u64::from(fields_max) {
            return Err(Refusal::TooManyFields { fields, fields_max });
        }
        let state = self.state();
        state.check_size(state_bytes)?;
        // The text is at most six times as long as the state (escaped control characters), so small states
        // need no closer check.
        if state.0.len() as u64 * 6 + 64 > u64::from(document_bytes) {
            let bytes = render::body(&self.registers, writing.id).as_str().len() as u64;
            if bytes > u64::from(document_bytes) {
                return Err(Refusal::TooLarge { bytes, bytes_max: document_bytes });
            }
        }
        Ok(state)
    }

    fn state(&self) -> DocumentState {
        DocumentState(self.encode().into())
    }
}

impl fmt::Debug for DocumentState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.parts().fmt(f)
    }
}

impl Serialize for DocumentState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for DocumentState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = bytes::Bytes::deserialize(deserializer)?;
        Self::from_bytes(&bytes)
            .ok_or_else(|| serde::de::Error::custom("no document state in canonical form"))
    }
}

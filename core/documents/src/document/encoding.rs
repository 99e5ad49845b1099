//! The encoding of a document's state: each state has exactly one encoding.
//!
//! It consists of `epoch, seen beyond the stamps, deleted, stamps, registers`, as postcard encodes them. A
//! register refers to its stamp by its index in the sorted list of stamps, so a document whose fields were
//! written together holds one stamp. The vector of seen writes is stored only as far as it does not follow
//! from the stamps. The epoch takes one byte if it is the first stamp, as it is until the document is
//! replaced.
//!
//! Since version 4 of the protocol, a leaf may be an object, and the time of the latest collected removal follows, if there is one.
//! Since version 6, the exact vectors follow that time if they list more lives than the vectors in front.
//! Since version 7, a register may be a total or an offset, and a state without an epoch may have its creation in the epoch's place.

use std::borrow::Cow;

use seedbed_contract::{DEPTH_MAX, Json};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::super::pointer::MARK;
use super::super::vector::{ExactVector, LIVES_LISTED};
use super::super::{Stamp, VersionVector, Writer};
use super::counter::is_in_range;
use super::name::is_name;
use super::register::{Content, Register, merge};

/// A decoded state.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct Parts<'a> {
    /// If deletions win: the stamp that started the current life of the document; for a tombstone, that of
    /// the deletion.
    pub(super) epoch: Stamp,
    /// If updates win and there are counters: the latest put that found no document, or a later deletion of the collection. The
    /// totals count from there.
    pub(super) created: Stamp,
    /// All writes that the state has merged, even if later ones replaced them.
    pub(super) seen: ExactVector,
    /// If updates win: the writes that deletions have seen.
    pub(super) deleted: ExactVector,
    pub(super) registers: Vec<Register<'a>>,
    /// The time of the latest removal whose register was dropped in this epoch; 0 if there is none.
    pub(super) collected: u64,
}

#[derive(Deserialize, Serialize)]
struct Layout<'a> {
    epoch: Epoch,
    seen_beyond: VersionVector,
    deleted: VersionVector,
    stamps: Vec<(Writer, u64)>,
    #[serde(borrow)]
    registers: Vec<(&'a str, u32, Slot<'a>)>,
}

#[derive(Deserialize, Serialize)]
enum Epoch {
    Zero,
    At(Writer, u64),
    /// The first of the stamps.
    First,
    /// No epoch, but [`Parts::created`].
    Created(Writer, u64),
    /// The same, and it is the first of the stamps.
    CreatedFirst,
}

impl Epoch {
    fn of(&Parts { epoch, created, .. }: &Parts<'_>, stamps: &[Stamp]) -> Self {
        match stamps.first() {
            Some(first) if created != Stamp::ZERO && created == *first => Self::CreatedFirst,
            _ if created != Stamp::ZERO => Self::Created(created.writer, created.time),
            _ if epoch == Stamp::ZERO => Self::Zero,
            Some(first) if epoch == *first => Self::First,
            _ => Self::At(epoch.writer, epoch.time),
        }
    }

    fn stamp(&self, stamps: &[(Writer, u64)]) -> Option<Stamp> {
        let (writer, time) = match *self {
            Self::Zero | Self::Created(..) | Self::CreatedFirst => return Some(Stamp::ZERO),
            Self::At(writer, time) => (writer, time),
            Self::First => *stamps.first()?,
        };
        Some(Stamp { time, writer })
    }

    fn created(&self, stamps: &[(Writer, u64)]) -> Option<Stamp> {
        match *self {
            Self::Zero | Self::At(..) | Self::First => Some(Stamp::ZERO),
            Self::Created(writer, time) => Some(Stamp { time, writer }),
            Self::CreatedFirst => Self::First.stamp(stamps),
        }
    }
}

#[derive(Deserialize, Serialize)]
enum Slot<'a> {
    Removed,
    Object,
    Leaf(&'a str),
    Set,
    Contribution(i64),
    Sibling(&'a str),
    Element(&'a str),
    Total(i128),
    /// An offset that has seen no totals.
    Number(i64),
    Offset(i64, i128),
}

/// The part before the registers, and whether they start with a root, as those of a document do.
pub(super) struct Head {
    pub(super) epoch: Stamp,
    seen_beyond: VersionVector,
    pub(super) deleted: VersionVector,
    pub(super) stamps: SmallVec<(Writer, u64), 4>,
    pub(super) has_root: bool,
}

impl Head {
    /// Decodes only this part. Each merge does so several times, so the usual head needs no allocation.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (epoch, rest): (Epoch, _) = postcard::take_from_bytes(bytes).ok()?;
        let (seen_beyond, rest) = take_vector(rest)?;
        let (deleted, rest) = take_vector(rest)?;
        let (count, mut rest): (usize, _) = postcard::take_from_bytes(rest).ok()?;
        let mut stamps: SmallVec<(Writer, u64), 4> = SmallVec::new();
        for _ in 0..count {
            let (stamp, after) = postcard::take_from_bytes(rest).ok()?;
            stamps.push(stamp);
            rest = after;
        }
        // The number of registers, then the length of the first path.
        let (registers, rest): (u32, _) = postcard::take_from_bytes(rest).ok()?;
        let has_root = registers > 0 && rest.first() == Some(&0);
        Some(Self { epoch: epoch.stamp(&stamps)?, seen_beyond, deleted, stamps, has_root })
    }

    /// [`Parts::seen`], with only the latest lives of each replica listed.
    pub(super) fn seen(&self) -> VersionVector {
        let stamps = self.stamps.iter().map(|&(writer, time)| Stamp { time, writer });
        let mut seen = implied(self.epoch, &self.deleted, stamps);
        seen.join(&self.seen_beyond);
        seen
    }
}

/// Decodes a vector from the front, and returns the rest. Most are empty.
#[inline]
fn take_vector(bytes: &[u8]) -> Option<(VersionVector, &[u8])> {
    match bytes {
        [0, rest @ ..] => Some((VersionVector::default(), rest)),
        _ => postcard::take_from_bytes(bytes).ok(),
    }
}

/// The part of an encoding that has the registers, with their stamps.
pub(super) fn registers_of(bytes: &[u8]) -> Option<&[u8]> {
    let (_, rest): (Epoch, _) = postcard::take_from_bytes(bytes).ok()?;
    let (_, from_stamps) = take_vector(take_vector(rest)?.1)?;
    let rest = skip_list::<(&str, u32, Slot<'_>)>(skip_list::<(Writer, u64)>(from_stamps)?)?;
    Some(&from_stamps[..from_stamps.len() - rest.len()])
}

fn skip_list<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<&'a [u8]> {
    let (count, rest): (usize, _) = postcard::take_from_bytes(bytes).ok()?;
    (0..count).try_fold(rest, |rest, _| Some(postcard::take_from_bytes::<T>(rest).ok()?.1))
}

/// The encoding of a state that one put has made, with another stamp for that put. Only the list of stamps names it.
pub(super) fn restamp(bytes: &[u8], stamp: Stamp) -> Option<Vec<u8>> {
    // Two empty vectors follow the epoch, and then the length of the list.
    let (Epoch::Zero | Epoch::First | Epoch::CreatedFirst, [0, 0, 1, list @ ..]) =
        postcard::take_from_bytes(bytes).ok()?
    else {
        return None;
    };
    let (_, registers) = postcard::take_from_bytes::<(Writer, u64)>(list).ok()?;
    let mut head = Vec::with_capacity(bytes.len() + size_of::<Stamp>());
    head.extend_from_slice(&bytes[..bytes.len() - list.len()]);
    let mut restamped = postcard::serialize_with_flavor(&(stamp.writer, stamp.time), head).ok()?;
    restamped.extend_from_slice(registers);
    Some(restamped)
}

impl<'a> Parts<'a> {
    /// Decodes a state that this module has encoded.
    pub(super) fn decode(bytes: &'a [u8]) -> Option<Self> {
        let (layout, rest) = postcard::take_from_bytes::<Layout<'a>>(bytes).ok()?;
        let (collected, rest) =
            if rest.is_empty() { (0, rest) } else { postcard::take_from_bytes(rest).ok()? };
        let stamp = |(writer, time)| Stamp { time, writer };
        let epoch = layout.epoch.stamp(&layout.stamps)?;
        let created = layout.epoch.created(&layout.stamps)?;
        let stamps = layout.stamps.iter().copied().map(stamp);
        let (seen, deleted) = if rest.is_empty() {
            let mut seen = implied(epoch, &layout.deleted, stamps);
            seen.join(&layout.seen_beyond);
            (seen.listing(), layout.deleted.listing())
        } else {
            let (mut seen, deleted): (ExactVector, ExactVector) = postcard::from_bytes(rest).ok()?;
            seen.join(&implied(epoch, &deleted, stamps));
            (seen, deleted)
        };
        let mut registers = Vec::with_capacity(layout.registers.len());
        for (path, nth, slot) in layout.registers {
            let stamp = layout.stamps.get(nth as usize).copied().map(stamp)?;
            let content = match slot {
                Slot::Removed => Content::Removed,
                Slot::Object => Content::Object,
                Slot::Leaf(text) => Content::Leaf(Cow::Borrowed(text)),
                Slot::Set => Content::Set,
                Slot::Contribution(sum) => Content::Contribution(sum),
                Slot::Total(sum) => Content::Total(sum),
                Slot::Number(number) => Content::Offset { number, seen: 0 },
                Slot::Offset(number, seen) => Content::Offset { number, seen },
                Slot::Sibling(text) => Content::Sibling(Cow::Borrowed(text)),
                Slot::Element(text) => Content::Element(Cow::Borrowed(text)),
            };
            registers.push(Register { path: Cow::Borrowed(path), stamp, content });
        }
        Some(Self { epoch, created, seen, deleted, registers, collected })
    }

    /// The only valid encoding of the state.
    pub(super) fn encode(&self) -> Vec<u8> {
        debug_assert!(
            self.epoch == Stamp::ZERO || self.created == Stamp::ZERO,
            "an epoch tells the creation"
        );
        let stamps = self.stamps();
        let [seen, deleted]: [VersionVector; 2] = [&self.seen, &self.deleted].map(|it| it.clone().listing());
        let implied = implied(self.epoch, &deleted, stamps.iter().copied());
        let seen_beyond = seen.iter().filter(|stamp| !implied.covers(*stamp)).collect();
        debug_assert!(seen.includes(&implied), "a state has seen all that it holds");
        let is_short = |exact: &ExactVector, short: &VersionVector| {
            exact.len() <= LIVES_LISTED || exact.iter().eq(short.iter())
        };
        let are_short = is_short(&self.seen, &seen) && is_short(&self.deleted, &deleted);
        let registers = self.registers.iter().map(|register| {
            let nth = stamps.binary_search(&register.stamp).unwrap_or_default();
            (&*register.path, nth as u32, Slot::from(&register.content))
        });
        let layout = Layout {
            epoch: Epoch::of(self, &stamps),
            seen_beyond,
            deleted,
            registers: registers.collect(),
            stamps: stamps.iter().map(|stamp| (stamp.writer, stamp.time)).collect(),
        };
        let register = |register: &Register<'_>| 4 + register.path.len() + register.content.text().len();
        let room = 64 + self.registers.iter().map(register).sum::<usize>();
        // Writing to memory fails only if there is none left.
        let bytes = postcard::serialize_with_flavor(&layout, Vec::with_capacity(room)).unwrap_or_default();
        if !are_short {
            postcard::serialize_with_flavor(&(self.collected, &self.seen, &self.deleted), bytes)
                .unwrap_or_default()
        } else if self.collected == 0 {
            bytes
        } else {
            postcard::serialize_with_flavor(&self.collected, bytes).unwrap_or_default()
        }
    }

    /// The stamps of all registers, sorted.
    fn stamps(&self) -> Vec<Stamp> {
        let mut stamps: Vec<Stamp> = Vec::with_capacity(4);
        for register in &self.registers {
            if stamps.last() != Some(&register.stamp) {
                stamps.push(register.stamp);
            }
        }
        stamps.sort_unstable();
        stamps.dedup();
        stamps
    }

    /// Checks that registers from another replica have a form that this replica could have produced: sorted,
    /// none covered, canonical values, and a document's root before all others.
    pub(super) fn is_sound(&self) -> bool {
        let mut registers = self.registers.iter();
        let rooted = registers.next().is_none_or(|first| {
            let is_root = first.path.is_empty() && first.content == Content::Object;
            is_root || self.registers.len() == 1 && is_name(first)
        });
        let is_listed = |stamp: Stamp| !stamp.writer.is_unlisted();
        rooted
            && is_listed(self.epoch)
            && self.registers.iter().all(|register| is_listed(register.stamp))
            && registers.all(|register| register.path.starts_with(MARK))
            && self.registers.iter().all(is_sound)
            && self.registers.is_sorted_by(|one, next| one.place(next).is_lt())
            && merge((self.registers.clone(), &self.seen), (Vec::new(), &ExactVector::default()))
                == self.registers
            && self.seen.includes(&self.deleted)
            && self.created <= self.seen.latest()
            && self.collected <= self.seen.latest().time
    }
}

/// Checks that a register's value is canonical, and not too deep for its path.
fn is_sound(register: &Register<'_>) -> bool {
    let above = register.path.matches(MARK).count();
    let (text, may_be_object) = match &register.content {
        Content::Sibling(text) => (text, false),
        Content::Leaf(text) | Content::Element(text) => (text, true),
        // The depth of a path is limited, because readers handle it recursively.
        Content::Removed | Content::Object | Content::Set | Content::Contribution(_) => {
            return above < DEPTH_MAX;
        }
        Content::Total(sum) | Content::Offset { seen: sum, .. } => {
            return above < DEPTH_MAX && is_in_range(*sum);
        }
    };
    (may_be_object || !text.starts_with('{'))
        && Json::parse(text).is_ok_and(|json| json.as_str() == text && above + json.depth() < DEPTH_MAX)
}

impl<'a> From<&'a Content<'_>> for Slot<'a> {
    fn from(content: &'a Content<'_>) -> Self {
        match content {
            Content::Removed => Self::Removed,
            Content::Object => Self::Object,
            Content::Leaf(text) => Self::Leaf(text),
            Content::Set => Self::Set,
            Content::Contribution(sum) => Self::Contribution(*sum),
            Content::Total(sum) => Self::Total(*sum),
            Content::Offset { number, seen: 0 } => Self::Number(*number),
            Content::Offset { number, seen } => Self::Offset(*number, *seen),
            Content::Sibling(text) => Self::Sibling(text),
            Content::Element(text) => Self::Element(text),
        }
    }
}

/// The writes that must have been seen, given the other parts.
fn implied<const LIVES: usize>(
    epoch: Stamp,
    deleted: &VersionVector<LIVES>,
    stamps: impl Iterator<Item = Stamp>,
) -> VersionVector<LIVES> {
    let mut implied: VersionVector<LIVES> = stamps.chain([epoch]).collect();
    implied.join(deleted);
    implied
}

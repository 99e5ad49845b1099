//! Registers, the parts of a document's state, and the merge of two sets of them.
//!
//! Registers are sorted by path, then by slot. Each path has at most one *value*: a register for which the
//! last writer wins. It covers all older registers below its path, and in other slots of the same path. The
//! other slots are for fields of the collection's schema: contributions to a counter, concurrent values of a
//! multi-value field, and elements of a set. Only the totals of a counter are never covered: see `counter.rs`.

use std::borrow::Cow;
use std::cmp::Ordering;

use super::super::Stamp;
use super::super::pointer::is_within;
use super::super::vector::ExactVector;

const VALUE_SLOT: u8 = 1;

/// A path in a document, with the content that was last written there, and its stamp.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Register<'a> {
    pub(super) path: Cow<'a, str>,
    pub(super) stamp: Stamp,
    pub(super) content: Content<'a>,
}

/// The content of a register. Texts are canonical JSON.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Content<'a> {
    /// A removed value.
    Removed,
    /// An object, whose members have their own registers.
    Object,
    /// A scalar, or an array or an atomic object as a whole.
    Leaf(Cow<'a, str>),
    /// Marks a set, which may be empty. Beside contributions, it says that the counter begins at the plain number of its path.
    Set,
    /// The sum that one writer has added to a counter since the last value that it has seen there, in millionths.
    Contribution(i64),
    /// The sum that one writer has added to a counter since the creation of the document. It shows nothing by itself.
    Total(i128),
    /// The number that a counter was set to, and the sum of the totals that the writer has seen. Their difference is the offset.
    Offset { number: i64, seen: i128 },
    /// One of several concurrent values. Its stamp is its dot.
    Sibling(Cow<'a, str>),
    /// An element of a set. Its stamp is its dot. An element that was added twice concurrently has two.
    Element(Cow<'a, str>),
}

impl<'a> Register<'a> {
    pub(super) fn new(path: &str, stamp: Stamp, content: Content<'a>) -> Self {
        Self { path: Cow::Owned(path.to_owned()), stamp, content }
    }

    /// Whether this is the value of its path, which covers older registers.
    pub(super) fn is_value(&self) -> bool {
        self.content.slot() == VALUE_SLOT
    }

    /// Whether causality decides about the register, and not its stamp: a state that has seen it, but does
    /// not hold it, has removed it.
    fn is_dot(&self) -> bool {
        matches!(
            self.content,
            Content::Sibling(_) | Content::Element(_) | Content::Contribution(_) | Content::Total(_)
        )
    }

    pub(super) const fn is_total(&self) -> bool {
        matches!(self.content, Content::Total(_))
    }

    /// Whether this marks a removed field.
    pub(super) fn is_removal(&self) -> bool {
        self.content == Content::Removed
    }

    /// Whether readers see this content, unless it is covered.
    pub(super) fn is_visible(&self) -> bool {
        !self.is_removal() && !self.is_total()
    }

    /// The order of registers. Two registers are equal if they have the same place.
    pub(super) fn place(&self, other: &Self) -> Ordering {
        self.path.cmp(&other.path).then_with(|| self.content.slot().cmp(&other.content.slot())).then_with(
            || match (&self.content, &other.content) {
                (Content::Contribution(_), Content::Contribution(_))
                | (Content::Total(_), Content::Total(_)) => self.stamp.writer.cmp(&other.stamp.writer),
                (Content::Sibling(one), Content::Sibling(two))
                | (Content::Element(one), Content::Element(two)) => {
                    self.stamp.cmp(&other.stamp).then_with(|| one.cmp(two))
                }
                _ => Ordering::Equal,
            },
        )
    }

    /// Whether `self` wins over another register at the same place: the later one wins. Of equal stamps,
    /// which only a faulty writer produces, the greater hash wins.
    fn outlasts(&self, other: &Self) -> bool {
        self.stamp.cmp(&other.stamp).then_with(|| {
            if self.content == other.content {
                Ordering::Equal
            } else {
                self.content.hash().cmp(&other.content.hash())
            }
        }) != Ordering::Less
    }
}

impl Content<'_> {
    fn slot(&self) -> u8 {
        match self {
            // The last register of a path decides what it shows, so totals come first.
            Content::Total(_) => 0,
            Content::Removed | Content::Object | Content::Leaf(_) | Content::Offset { .. } => VALUE_SLOT,
            Content::Set => 2,
            Content::Contribution(_) => 3,
            Content::Sibling(_) => 4,
            Content::Element(_) => 5,
        }
    }

    /// The JSON in the content; empty if there is none.
    pub(super) fn text(&self) -> &str {
        match self {
            Content::Leaf(text) | Content::Sibling(text) | Content::Element(text) => text,
            Content::Removed
            | Content::Object
            | Content::Set
            | Content::Contribution(_)
            | Content::Total(_)
            | Content::Offset { .. } => "",
        }
    }

    fn hash(&self) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        match self {
            Content::Removed => hasher.update(b"removed"),
            Content::Object => hasher.update(b"{}"),
            Content::Set => hasher.update(b"set"),
            Content::Contribution(sum) => hasher.update(&sum.to_le_bytes()),
            Content::Total(sum) => hasher.update(&sum.to_le_bytes()),
            Content::Offset { number, seen } => {
                hasher.update(&number.to_le_bytes()).update(&seen.to_le_bytes())
            }
            Content::Leaf(text) | Content::Sibling(text) | Content::Element(text) => {
                hasher.update(text.as_bytes())
            }
        };
        *hasher.finalize().as_bytes()
    }
}

/// Merges the registers of two states. At each place, the later one stays. A dot that only one state holds is
/// removed if the other state has seen it.
pub(super) fn merge<'a>(
    (ones, one_seen): (Vec<Register<'a>>, &ExactVector),
    (others, other_seen): (Vec<Register<'a>>, &ExactVector),
) -> Vec<Register<'a>> {
    let mut merged = Vec::with_capacity(ones.len().max(others.len()));
    let (mut ones, mut others) = (ones.into_iter().peekable(), others.into_iter().peekable());
    loop {
        let order = match (ones.peek(), others.peek()) {
            (Some(one), Some(other)) => one.place(other),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (None, None) => break,
        };
        match order {
            Ordering::Equal => {
                if let (Some(one), Some(other)) = (ones.next(), others.next()) {
                    merged.push(if one.outlasts(&other) { one } else { other });
                }
            }
            Ordering::Less => {
                merged.extend(ones.next().filter(|one| !(one.is_dot() && other_seen.covers(one.stamp))))
            }
            Ordering::Greater => {
                merged
                    .extend(others.next().filter(|other| !(other.is_dot() && one_seen.covers(other.stamp))));
            }
        }
    }
    uncovered(merged)
}

/// Removes registers that a later value covers, above them or at their own path. They cannot come back: any
/// value that replaces the covering one is later still.
fn uncovered(registers: Vec<Register<'_>>) -> Vec<Register<'_>> {
    if registers.iter().all(|register| register.stamp == registers[0].stamp) {
        return registers;
    }
    let mut kept: Vec<Register<'_>> = Vec::with_capacity(registers.len());
    // The values above the current path: the index of each in `kept`, and the latest stamp down to it.
    let mut above: Vec<(usize, Stamp)> = Vec::new();
    for register in registers {
        while above.last().is_some_and(|&(at, _)| !is_within(&register.path, &kept[at].path)) {
            above.pop();
        }
        let cover = above.last().map_or(Stamp::ZERO, |&(_, stamp)| stamp);
        if register.stamp < cover && !register.is_total() {
            continue;
        }
        if register.is_value() {
            above.push((kept.len(), cover.max(register.stamp)));
        }
        kept.push(register);
    }
    kept
}

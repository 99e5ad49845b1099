//! The names by which a custom protocol reports updates.

use std::fmt;
use std::ops::{BitOr, BitOrAssign};
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use crate::encoding::IDS_NAME;

/// Names a set of updates. Keep it wherever their effects go: in messages, where it costs no bytes, and in records. `|` joins two sets.
///
/// A protocol must not decide anything by it, because it is always empty on a deployed node.
#[derive(Clone, Default, Deserialize, Eq, Hash, PartialEq)]
#[serde(from = "Vec<Span>")]
pub struct UpdateIds(Arc<Vec<Span>>);

/// Consecutive updates of one writer. The spans of a set are sorted, and do not touch.
#[derive(Clone, Copy, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
struct Span {
    writer: u64,
    first: u64,
    last: u64,
}

/// Names one update. A writer numbers its updates from 1, across all keys.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(crate) struct Dot {
    pub(crate) writer: u64,
    pub(crate) number: u64,
}

impl UpdateIds {
    /// Its encoding.
    #[doc(hidden)]
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("plain data can be encoded")
    }

    /// The set with this encoding.
    #[doc(hidden)]
    #[must_use]
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes(bytes).ok()
    }

    /// Whether it has the update of this writer with this number.
    #[doc(hidden)]
    #[must_use]
    pub fn has_update(&self, writer: u64, number: u64) -> bool {
        self.contains(Dot { writer, number })
    }

    pub(crate) fn of(Dot { writer, number }: Dot) -> Self {
        Self(Arc::new(vec![Span { writer, first: number, last: number }]))
    }

    pub(crate) fn contains(&self, Dot { writer, number }: Dot) -> bool {
        self.ending_from(writer, number).next().is_some_and(|span| span.first <= number)
    }

    /// The updates of a version vector.
    pub(crate) fn of_counts(counts: impl Iterator<Item = (u64, u64)>) -> Self {
        Vec::from_iter(counts.map(|(writer, last)| Span { writer, first: 1, last })).into()
    }

    /// The updates that the other set has, too.
    pub(crate) fn within(&self, other: &Self) -> Self {
        let common = |&Span { writer, first, last }: &Span| {
            let overlapping = other.ending_from(writer, first).take_while(move |span| span.first <= last);
            overlapping.map(move |span| Span {
                writer,
                first: span.first.max(first),
                last: span.last.min(last),
            })
        };
        Self(Arc::new(self.0.iter().flat_map(common).collect()))
    }

    /// The updates that the other set lacks.
    pub(crate) fn without(&self, other: &Self) -> Vec<Dot> {
        let mut dots = Vec::new();
        // The probe asks after each step, and most steps leave the set untouched.
        if Arc::ptr_eq(&self.0, &other.0) {
            return dots;
        }
        for &Span { writer, first, last } in self.0.iter() {
            let mut next = first;
            for covered in other.ending_from(writer, first).take_while(|span| span.first <= last) {
                dots.extend((next..covered.first).map(|number| Dot { writer, number }));
                next = covered.last + 1;
            }
            dots.extend((next..=last).map(|number| Dot { writer, number }));
        }
        dots
    }

    /// The spans of a writer that end at this number or later.
    fn ending_from(&self, writer: u64, number: u64) -> impl Iterator<Item = &Span> {
        let place = self.0.partition_point(|span| (span.writer, span.last) < (writer, number));
        self.0[place..].iter().take_while(move |span| span.writer == writer)
    }
}

impl From<Vec<Span>> for UpdateIds {
    fn from(mut spans: Vec<Span>) -> Self {
        spans.sort();
        spans.dedup_by(|next, kept| {
            let touches = next.writer == kept.writer && next.first <= kept.last.saturating_add(1);
            if touches {
                kept.last = kept.last.max(next.last);
            }
            touches
        });
        Self(Arc::new(spans))
    }
}

impl BitOr for &UpdateIds {
    type Output = UpdateIds;

    fn bitor(self, other: Self) -> UpdateIds {
        [&self.0[..], &other.0[..]].concat().into()
    }
}

impl BitOrAssign<&Self> for UpdateIds {
    fn bitor_assign(&mut self, other: &Self) {
        *self = &*self | other;
    }
}

impl Serialize for UpdateIds {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_newtype_struct(IDS_NAME, &self.0[..])
    }
}

impl fmt::Debug for UpdateIds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lengths = self.0.iter().map(|span| span.last.saturating_sub(span.first).saturating_add(1));
        write!(f, "UpdateIds({})", lengths.fold(0, u64::saturating_add))
    }
}

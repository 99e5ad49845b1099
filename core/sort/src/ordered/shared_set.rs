//! An ordered set whose clones share what has not changed.

use std::ops::RangeFrom;

use serde::ser::SerializeSeq;
use serde::{Deserialize, Serialize, Serializer};

use super::SharedMap;

/// The set to a [`SharedMap`]. It is encoded like an [`OrderedSet`](super::OrderedSet).
#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[serde(from = "Vec<T>")]
pub struct SharedSet<T: Clone + Ord>(SharedMap<T, ()>);

impl<T: Clone + Ord> Default for SharedSet<T> {
    fn default() -> Self {
        Self(SharedMap::new())
    }
}

impl<T: Clone + Ord> SharedSet<T> {
    /// The number of members.
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the set has no member.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether this is a member.
    pub fn contains(&self, member: &T) -> bool {
        self.0.get(member).is_some()
    }

    /// The smallest member.
    pub fn first(&self) -> Option<&T> {
        self.0.first_key()
    }

    /// Returns whether the member is new.
    pub fn insert(&mut self, member: T) -> bool {
        self.0.insert(member, ()).is_none()
    }

    /// Returns whether it was a member.
    pub fn remove(&mut self, member: &T) -> bool {
        self.0.remove(member).is_some()
    }

    /// See [`SharedMap::shed`].
    pub fn shed(&mut self) -> bool {
        self.0.shed()
    }

    /// The members in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|(member, ())| member)
    }

    /// The members that are greater than this one.
    pub fn after(&self, last: T) -> impl Iterator<Item = &T> {
        self.range(last.clone()..).skip_while(move |member| **member == last)
    }

    /// The members from this value on, in ascending order.
    pub fn range(&self, from: RangeFrom<T>) -> impl Iterator<Item = &T> {
        self.0.range(&from.start).map(|(member, ())| member)
    }
}

impl<T: Clone + Ord> From<Vec<T>> for SharedSet<T> {
    fn from(members: Vec<T>) -> Self {
        let mut set = Self::default();
        for member in members {
            set.insert(member);
        }
        set
    }
}

impl<T: Clone + Ord + Serialize> Serialize for SharedSet<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.len()))?;
        self.iter().try_for_each(|member| list.serialize_element(member))?;
        list.end()
    }
}

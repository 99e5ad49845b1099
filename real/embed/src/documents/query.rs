//! Conditions and orders for the search in a collection.

use std::ops::{Bound, RangeBounds};

use seedbed_contract::Json;
use seedbed_core_documents::store::{self, Filter, Order, Test};
use serde::Serialize;
use serde_json::Value;

use super::json::{canonical, to_value};
use crate::Error;

/// Which documents [`Collection::find`](crate::Collection::find) returns, such as `Query::all().range("/age", 18..).limit(10)`.
///
/// A document must meet all conditions, of which there can be 32. Paths are JSON pointers, and `/_id` is the ID.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Query {
    conditions: Vec<(String, Condition)>,
    sort_by: Option<String>,
    is_descending: bool,
    pub(super) limit: Option<usize>,
}

#[derive(Clone, Debug)]
enum Condition {
    Equals(Operand),
    Range { start: Bound<Operand>, end: Bound<Operand> },
    StartsWith(String),
}

/// A value to compare with, or why it has no JSON form. `find` reports that.
#[derive(Clone, Debug)]
struct Operand(Result<Value, String>);

impl Query {
    /// All documents, in an order that is the same on all replicas.
    pub fn all() -> Self {
        Self::default()
    }

    /// Only those with this value at the path.
    pub fn equals(self, path: &str, value: impl Serialize) -> Self {
        self.with(path, Condition::Equals(Operand::of(&value)))
    }

    /// Only those whose value has the type of the bounds, and lies in the range. For an open end, write `0.5..`, not an infinity.
    pub fn range<V: Serialize>(self, path: &str, range: impl RangeBounds<V>) -> Self {
        let start = range.start_bound().map(Operand::of);
        let end = range.end_bound().map(Operand::of);
        self.with(path, Condition::Range { start, end })
    }

    /// Only those with a text that begins with the prefix.
    pub fn starts_with(self, path: &str, prefix: &str) -> Self {
        self.with(path, Condition::StartsWith(prefix.into()))
    }

    /// Sorts by the value at the path. Of a text other than the ID, the first 256 bytes count.
    pub fn sort_by(self, path: &str) -> Self {
        Self { sort_by: Some(path.into()), ..self }
    }

    /// Puts the highest value first.
    pub fn descending(self) -> Self {
        Self { is_descending: true, ..self }
    }

    /// Limits the result to at most `limit` documents.
    pub fn limit(self, limit: usize) -> Self {
        Self { limit: Some(limit), ..self }
    }

    fn with(mut self, path: &str, condition: Condition) -> Self {
        self.conditions.push((path.into(), condition));
        self
    }

    /// The query for the first page.
    pub(super) fn build(&self) -> Result<store::Query, Error> {
        let mut query = store::Query { descending: self.is_descending, ..store::Query::default() };
        if let Some(path) = &self.sort_by {
            query.order = Order::Field(path.parse().map_err(Error::invalid)?);
        }
        for (path, condition) in &self.conditions {
            let test = match condition {
                Condition::Equals(value) => Test::Equals(value.json()?),
                Condition::Range { start, end } => {
                    Test::Within(canonical_bound(start)?, canonical_bound(end)?)
                }
                Condition::StartsWith(prefix) => Test::StartsWith(prefix.clone()),
            };
            query.filters.push(Filter { path: path.parse().map_err(Error::invalid)?, test });
        }
        Ok(query)
    }
}

impl Operand {
    fn of(value: &impl Serialize) -> Self {
        Self(to_value(value).map_err(|error| error.to_string()))
    }

    fn json(&self) -> Result<Json, Error> {
        canonical(self.0.as_ref().map_err(Error::invalid)?)
    }
}

fn canonical_bound(bound: &Bound<Operand>) -> Result<Bound<Json>, Error> {
    Ok(match bound {
        Bound::Included(value) => Bound::Included(value.json()?),
        Bound::Excluded(value) => Bound::Excluded(value.json()?),
        Bound::Unbounded => Bound::Unbounded,
    })
}

//! Raw tables: one row for each thing that happened in a run, from which anyone can recompute its metrics.
//!
//! `seedbed replay --raw` asks [`Subject::raw_writer`](crate::Subject::raw_writer) for a second observer of the run.

use super::{Duration, NodeId, Observation, Protocol, RunEvent, Time, View};

/// Writes the raw tables of a protocol.
///
/// The rows check the probe, so a writer shares no code with it and aggregates nothing. It includes the warm-up. It writes a row as
/// soon as the row is complete, and the unfinished ones at [`Observation::End`], which it gets once. It sees Byzantine nodes as the
/// probe does.
pub trait RawWriter<P: Protocol>: Send {
    /// All tables of the writer. Each gets a file, even without rows. Seedbed itself writes `run`, `requests`, `nodes`, `links` and
    /// `messages`.
    fn tables(&self) -> Vec<RawTable>;

    /// Gets the commands of all workloads before the run, for tables that need what only these know, such as the names of users.
    fn set_loads(&mut self, loads: &[P::Load])
    where
        P: crate::Subject,
    {
        let _ = loads;
    }

    /// Handles what [`Probe::observe`](crate::Probe::observe) gets.
    fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, rows: &mut dyn Rows);

    /// Handles what [`Probe::on_event`](crate::Probe::on_event) gets, requests included.
    fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>, rows: &mut dyn Rows) {
        let _ = (event, view, rows);
    }
}

/// Declares a raw table.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct RawTable {
    /// The name of the table's file, without `.csv`: letters, digits and `_`.
    pub name: &'static str,
    /// The names of the table's columns. Those of times and durations end in `_ns`.
    pub columns: &'static [&'static str],
}

impl RawTable {
    /// A table with these columns.
    #[must_use]
    pub const fn new(name: &'static str, columns: &'static [&'static str]) -> Self {
        Self { name, columns }
    }
}

/// Takes the rows of a [`RawWriter`].
pub trait Rows {
    /// Appends a row.
    ///
    /// # Panics
    /// If the writer has not declared the table, or the row does not have one cell for each column.
    fn write(&mut self, table: &RawTable, row: &[Cell<'_>]);
}

/// One value of a row. Make it with `into()`: times become nanoseconds, and `None` an empty cell.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Cell<'a> {
    /// No value, such as the end of something that has not ended.
    Empty,
    /// A count, an ID, or nanoseconds.
    Integer(u64),
    /// Any other number.
    Number(f64),
    /// A truth value, written as `true` or `false`.
    Boolean(bool),
    /// A name or a reason.
    Text(&'a str),
}

macro_rules! cell_from {
    ($($type:ty: |$value:ident| $cell:expr;)*) => {$(
        impl<'a> From<$type> for Cell<'a> {
            fn from($value: $type) -> Self {
                $cell
            }
        }
    )*};
}

cell_from! {
    u32: |number| Self::Integer(number.into());
    u64: |number| Self::Integer(number);
    usize: |number| Self::Integer(number as u64);
    f64: |number| Self::Number(number);
    bool: |value| Self::Boolean(value);
    &'a str: |text| Self::Text(text);
    NodeId: |node| Self::Integer(node.0.into());
    Time: |time| Self::Integer(time.since(Time::ZERO).as_nanos());
    Duration: |duration| Self::Integer(duration.as_nanos());
}

impl<T: Into<Self>> From<Option<T>> for Cell<'_> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Empty, Into::into)
    }
}

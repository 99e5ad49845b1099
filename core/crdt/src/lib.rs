//! A state-based CRDT of your own. Implement [`Crdt`], and register [`Replica`] as a protocol. `seedbed new --crdt` writes an example.
//!
//! The replica stores each update before it acknowledges it, and gossips states as `documents` does. Each run checks the laws of merging
//! on the states that occur, and compares reads with a [model](models). The manual is `docs/cores/crdts.md`.
//!
//! For another mechanism than the gossip of states, see [`custom`].

mod calls;
pub mod custom;
mod data_type;
mod encoding;
mod experiment;
mod messages;
pub mod models;
mod native;
mod parameters;
mod replica;
mod sequence;
mod subject;
mod writer;

use std::fmt::Debug;

use seedbed_contract::{Dice, Metric, Time, Turn};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use replica::Replica;

/// A state that replicas update on their own, and merge in any order. It begins as its default.
///
/// The laws compare states with `==`, so that must ignore whatever carries no meaning, such as the order of a list.
pub trait Crdt: Clone + Debug + Default + PartialEq + Serialize + DeserializeOwned + 'static {
    /// Raise it after each change of the state's fields.
    const VERSION: u16 = 1;
    /// Says what [`read`](Self::read) must return. Without a model, the check `meaning` is not judged.
    const MODEL: Option<models::Model<Self>> = None;
    /// Whether it takes [`SequenceOperation`](models::SequenceOperation), and has the model of sequences instead of `MODEL`.
    /// [`read`](Self::read) must then return a `String` or a `Vec<char>`.
    const IS_SEQUENCE: bool = false;
    /// Each is summed over the objects of the first replica that is up at the end of a run.
    const METRICS: &'static [Measure<Self>] = &[];
    /// Whether the lists in what [`read`](Self::read) returns stand for sets. Otherwise, replicas must agree on their order.
    const UNORDERED_READS: bool = false;

    /// What clients ask for. The types in [`models`] take the workload of `documents`.
    type Operation: Debug + Serialize + DeserializeOwned;
    /// What clients see.
    type Value: Debug + PartialEq + Serialize;

    /// Carries out the operation of a client.
    fn update(&mut self, operation: Self::Operation, origin: Origin);

    /// Takes in the state of another replica.
    fn merge(&mut self, other: Self);

    /// The present value.
    fn read(&self) -> Self::Value;

    /// Draws the operation of a client. By default, clients send those operations of [`models`] that the type takes.
    fn draw(turn: Turn, dice: &mut Dice<'_>) -> Option<Self::Operation> {
        let _ = (turn, dice);
        None
    }
}

/// A metric of your own, such as the number of tombstones.
#[derive(Debug)]
pub struct Measure<State> {
    metric: Metric,
    of: fn(&State) -> f64,
}

impl<State> Measure<State> {
    /// The arguments are those of [`Metric::number`], and the function that measures a state.
    #[must_use]
    pub const fn new(
        name: &'static str,
        unit: &'static str,
        about: &'static str,
        of: fn(&State) -> f64,
    ) -> Self {
        Self { metric: Metric::number(name, unit, about), of }
    }
}

/// Who makes an update, and when.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Origin {
    /// The writer ID, or actor. A replica draws a new one at each start, because its disk may be empty or an old copy.
    pub writer: u64,
    /// The replica's wall clock, which may be wrong. It rises with each update of one writer.
    pub time: Time,
}

impl Origin {
    /// An update of this writer at this time.
    #[must_use]
    pub const fn new(writer: u64, time: Time) -> Self {
        Self { writer, time }
    }
}

/// For the other crates of this workspace only.
#[doc(hidden)]
pub mod __private {
    use crate::custom::UpdateIds;
    use crate::custom::ids::Dot;
    pub use crate::custom::intake::{Accepted, Intake};
    pub use crate::data_type::{DataType, Disagreement, Guest, ModelKind, Operations, shortened};
    pub use crate::experiment::judge::{self, Replicas, SyncJudge, Told};
    pub use crate::experiment::workload::Load;
    pub use crate::messages::{Command, Json};
    use crate::models::{Event, Past};
    pub use crate::native::typed_history;
    pub use crate::parameters::{Gossip, Parameters};
    pub use crate::sequence::resolve as resolve_edit;
    pub use crate::subject::{REQUEST_KINDS, command_kind, with_staleness};

    /// What the replica of an event had.
    #[derive(Debug)]
    pub enum SeenBy<'a> {
        /// The number of events of each writer, itself included.
        Counts(&'a std::collections::BTreeMap<u64, u64>),
        /// These updates. The event itself has this number.
        Reported { ids: &'a UpdateIds, number: u64 },
    }

    /// What the replica of this event had.
    pub fn seen_by<Operation>(event: &Event<Operation>) -> SeenBy<'_> {
        match &event.past {
            Past::Counted(seen) => SeenBy::Counts(&seen.0),
            Past::Reported(ids) => SeenBy::Reported { ids, number: event.number },
        }
    }

    /// The encoding of a set.
    #[must_use]
    pub fn ids_to_bytes(ids: &UpdateIds) -> Vec<u8> {
        postcard::to_allocvec(ids).expect("plain data can be encoded")
    }

    /// The set with this encoding.
    #[must_use]
    pub fn ids_from_bytes(bytes: &[u8]) -> Option<UpdateIds> {
        postcard::from_bytes(bytes).ok()
    }

    /// Whether the set has the update of this writer with this number.
    #[must_use]
    pub fn ids_contain(ids: &UpdateIds, writer: u64, number: u64) -> bool {
        ids.contains(Dot { writer, number })
    }
}

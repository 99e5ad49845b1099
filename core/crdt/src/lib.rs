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

// For the Python package, which has its own CRDTs and protocols.
#[doc(hidden)]
pub use self::{
    custom::intake::{Accepted, Intake},
    data_type::{DataType, Disagreement, Guest, ModelKind, Operations, shortened},
    experiment::judge::{self, Replicas, SyncJudge, Told},
    experiment::workload::Load,
    messages::{Command, Json},
    native::typed_history,
    parameters::{Gossip, Parameters},
    sequence::resolve as resolve_edit,
    subject::{REQUEST_KINDS, command_kind, with_staleness},
};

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

//! What the messages about waiting copies and their data hold.

use std::collections::VecDeque;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::Rate;
use serde::{Deserialize, Serialize};

use crate::hub::data::sources::{DataId, MissingData, Piece};
use crate::hub::{CopyId, Key, TaskId};
use crate::trust::Identity;

/// The maximum number of pieces that a node remembers, so that a late order does not bring one again.
const ARRIVED_MAX: usize = 65_536;

/// Data with their receiver.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Shipment {
    pub(crate) to: NodeId,
    pub(crate) cargo: Cargo,
}

/// Data with their rate: see `Wire::stream`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Cargo {
    pub(crate) piece: Piece,
    pub(crate) rate: Rate,
    pub(crate) is_reserved: bool,
}

/// The copies of a worker that do not compute.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Progress {
    pub(crate) worker: Identity,
    /// Those that wait for room or for data.
    pub(crate) delayed: Vec<CopyId>,
    /// Those whose outputs are on their way back.
    pub(crate) computed: Vec<CopyId>,
    /// Those whose data must be sent now.
    pub(crate) shortages: Vec<(CopyId, MissingData)>,
}

/// How a copy waits at its worker, and how its data travel.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Terms {
    /// Whether the copy joins the worker's line. Otherwise, the hub has kept room for it.
    pub(crate) is_ahead: bool,
    /// Whether its data come first, and it joins the line only then.
    pub(crate) is_offloaded: bool,
    pub(crate) shortage: MissingData,
    /// Whether the hub orders these data only when the worker asks.
    pub(crate) must_ask: bool,
    /// Its output, if that returns.
    pub(crate) output: Option<Shipment>,
    /// It has [a place of its own](crate::cluster::encoding) in the bytes.
    #[serde(skip)]
    pub(crate) upload: UploadTerms,
}

/// What a worker does when the input of an offloaded copy has arrived.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct UploadTerms {
    /// The copy joins the line behind all that have no higher key. Without a key, it joins the end.
    pub(crate) key: Option<(Key, TaskId)>,
    pub(crate) is_reported: bool,
}

impl Terms {
    /// Whether the copy may wait at its worker.
    pub(crate) const fn joins_line(&self) -> bool {
        self.is_ahead || self.is_offloaded
    }
}

/// The latest pieces that a node has received.
#[derive(Clone, Debug, Default)]
pub(in crate::cluster) struct Arrived {
    all: OrderedSet<DataId>,
    in_order: VecDeque<DataId>,
}

impl Arrived {
    /// Returns whether the piece is new.
    pub(in crate::cluster) fn insert(&mut self, id: DataId) -> bool {
        if !self.all.insert(id) {
            return false;
        }
        self.in_order.push_back(id);
        if self.in_order.len() > ARRIVED_MAX
            && let Some(oldest) = self.in_order.pop_front()
        {
            self.all.remove(&oldest);
        }
        true
    }

    pub(in crate::cluster) fn contains(&self, id: DataId) -> bool {
        self.all.contains(&id)
    }

    pub(in crate::cluster) fn has_output_of(&self, task: TaskId) -> bool {
        let output = |copy| DataId::Output { task, copy: CopyId(copy) };
        self.all.range(output(0)..=output(u64::MAX)).next().is_some()
    }
}

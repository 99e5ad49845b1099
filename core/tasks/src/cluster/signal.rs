//! What hubs and workers tell each other from version 8 on. [`Message`] is frozen, so these values travel inside it.
//!
//! ```text
//! hub: Ship --> a node with data: Data --> worker            worker: Progress --> hub: Resupply
//! worker: Data (an output) --> origin: Returned              origin: Forward --> hub: Awaited, ForwardReply
//! hub: Holders --> worker: Ship, Ping --> a holder: Pong     worker: Report --> hub
//! ```

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::__private::Stream;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Rate;
use seedbed_contract::{BlobId, CommandId, NodeId};
use serde::{Deserialize, Serialize};

use super::messages::{AssignedCopy, Command, JobOutcome, Message, Reply};
use super::parameters::USUAL_RATE;
use crate::call::Call;
use crate::hub::data::reports::DataReport;
use crate::hub::data::sources::{DataId, MissingData, Piece};
use crate::hub::{CopyId, Key, TaskId};
use crate::trust::Identity;

/// The module of a call that wraps another one, together with its [`Terms`].
const WRAPPER: BlobId = BlobId([0; 32]);
/// The maximum number of pieces that a node remembers, so that a late order does not bring one again.
const ARRIVED_MAX: usize = 65_536;

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) enum Signal {
    /// To a node that has data: it must send them.
    Ship(Vec<Shipment>),
    /// The data themselves.
    Data(Cargo),
    /// To a worker: the output of its copy has reached the node that has offloaded the task.
    Returned { task: TaskId, copy: CopyId },
    /// To the hub.
    Progress(Progress),
    /// To a worker: the source of some data is lost, so a copy has other needs.
    Resupply { copy: CopyId, shortage: MissingData },
    /// To the hub: a worker offloads the tasks of its own client.
    Forward { id: CommandId, command: Box<Command> },
    /// The hub's reply to that.
    ForwardReply { id: CommandId, reply: Reply },
    /// To an origin that has the output of a copy: its receipt may be lost.
    AskReceipt { task: TaskId, copy: CopyId },
    /// To the hub: this life of a worker has ended its runs, and stops.
    Shutdown { worker: Identity, begun: u64 },
    /// To the hub: this life of a worker has got some data.
    Report { worker: Identity, begun: u64, reports: Vec<DataReport> },
    /// To a worker: a node is lost, and may have been the source of its data.
    AskProgress,
    /// To a worker: these nodes have these data. It chooses one that it can reach. The holders are in these lives.
    Holders { choices: Vec<(Cargo, Vec<NodeId>)>, lives: OrderedMap<NodeId, Option<u64>> },
    /// To a holder: a worker wants to know whether it can be reached.
    Ping,
    /// The holder's answer.
    Pong,
    /// To an origin: its client has all that it waits for once the outputs of these tasks have returned.
    Awaited { id: CommandId, first: TaskId, count: u32, tasks: Vec<TaskId> },
}

/// Data with their receiver.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Shipment {
    pub(crate) to: NodeId,
    pub(crate) cargo: Cargo,
}

/// Data with their rate: see [`Stream`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Cargo {
    pub(crate) piece: Piece,
    pub(crate) rate: Rate,
    pub(crate) is_reserved: bool,
}

/// The copies of a worker that do not compute.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Progress {
    pub(crate) worker: Identity,
    /// Those that wait for room or for data.
    pub(crate) delayed: Vec<CopyId>,
    /// Those whose outputs are on their way back.
    pub(crate) computed: Vec<CopyId>,
    /// Those whose data must be sent now.
    pub(crate) shortages: Vec<(CopyId, MissingData)>,
}

impl Signal {
    /// In the order of the variants.
    pub(super) const KINDS: [&'static str; 15] = [
        "Ship",
        "Data",
        "Returned",
        "Progress",
        "Resupply",
        "Forward",
        "ForwardReply",
        "AskReceipt",
        "Shutdown",
        "Report",
        "AskProgress",
        "Holders",
        "Ping",
        "Pong",
        "Awaited",
    ];

    /// A signal is the result of a worker that does not exist.
    pub(crate) fn into_message(self) -> Message {
        let bytes = postcard::to_allocvec(&self).expect("a signal has an encoding");
        Message::Results {
            worker: Identity::HUB,
            results: vec![(CopyId(0), JobOutcome::Answered(bytes.into()))],
        }
    }

    #[inline]
    fn bytes_in(message: &Message) -> Option<&[u8]> {
        let Message::Results { worker: Identity::HUB, results } = message else { return None };
        if let [(_, JobOutcome::Answered(bytes))] = &results[..] { Some(bytes) } else { None }
    }

    /// Each message is asked, and few are signals. So only the test is inlined.
    #[inline]
    pub(crate) fn of(message: &Message) -> Option<Self> {
        Self::decode(Self::bytes_in(message)?)
    }

    #[inline(never)]
    fn decode(bytes: &[u8]) -> Option<Self> {
        postcard::from_bytes(bytes).ok()
    }

    /// An encoding begins with the number of the variant.
    pub(super) fn kind_of(message: &Message) -> Option<&'static str> {
        Self::KINDS.get(usize::from(*Self::bytes_in(message)?.first()?)).copied()
    }

    /// Data are a stream, and so are the signals that nobody repeats.
    #[inline]
    pub(super) fn stream_of(message: &Message) -> Option<Stream> {
        Self::stream_in(Self::bytes_in(message)?)
    }

    #[inline(never)]
    fn stream_in(encoded: &[u8]) -> Option<Stream> {
        let bytes = encoded.len() as u64;
        let itself = |key| Some(Stream { key, bytes, rate: USUAL_RATE, is_reserved: false });
        // Such a signal is not lost, and does not wait behind data.
        let urgent = |key| Some(Stream { key, bytes, rate: USUAL_RATE, is_reserved: true });
        match Self::decode(encoded)? {
            Self::Data(Cargo { piece, rate, is_reserved }) => {
                let key = match piece.id {
                    DataId::Input(task) => [0, task.0, 0],
                    DataId::Edge { to, from } => [1, to.0, from.0],
                    DataId::Check(copy) => [2, copy.0, 0],
                    DataId::Output { copy, .. } => [3, copy.0, 0],
                    DataId::File { job, file } => [8, job.0, file.into()],
                };
                Some(Stream { key, bytes: piece.bytes, rate, is_reserved })
            }
            Self::Returned { copy, .. } => urgent([4, copy.0, 0]),
            Self::Forward { id, .. } => itself([5, id.0, 0]),
            Self::ForwardReply { id, .. } => itself([6, id.0, 0]),
            Self::AskReceipt { copy, .. } => urgent([7, copy.0, 0]),
            Self::Ping => urgent([9, 0, 0]),
            Self::Pong => urgent([10, 0, 0]),
            Self::Awaited { id, .. } => urgent([11, id.0, 0]),
            Self::Report { reports, .. } => {
                let [kind, number, further] = reports.last().map_or([0; 3], |report| report.encode());
                urgent([12 + kind, number, further])
            }
            Self::Ship(_)
            | Self::Progress(_)
            | Self::Resupply { .. }
            | Self::Shutdown { .. }
            | Self::AskProgress
            | Self::Holders { .. } => None,
        }
    }
}

/// What the frozen [`AssignedCopy`] cannot say.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Terms {
    /// Whether the copy joins the worker's line. Otherwise, the hub has kept room for it.
    pub(crate) is_ahead: bool,
    /// Whether its data come first, and it joins the line only then.
    pub(crate) is_offloaded: bool,
    pub(crate) shortage: MissingData,
    /// Whether the hub orders these data only when the worker asks.
    pub(crate) must_ask: bool,
    /// Its output, if that returns.
    pub(crate) output: Option<Shipment>,
    /// Release 0.2.4 lacks this field. It comes after the call, and only if it is not the default.
    #[serde(skip)]
    pub(crate) upload: UploadTerms,
}

/// What a worker does when the input of an offloaded copy has arrived.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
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

    pub(super) fn wrap(&self, call: &Arc<Call>) -> Arc<Call> {
        if *self == Self::default() {
            return Arc::clone(call);
        }
        let encoded = match self.upload == UploadTerms::default() {
            true => postcard::to_allocvec(&(self, call)),
            false => postcard::to_allocvec(&(self, call, self.upload)),
        };
        let argument = encoded.expect("a call has an encoding").into();
        Arc::new(Call { module: Some(WRAPPER), argument, ..Call::default() })
    }

    /// The terms of a copy, and its true call; none if it has only the default terms.
    pub(crate) fn unwrap(assignment: &AssignedCopy) -> Option<(Self, Arc<Call>)> {
        let Call { module: Some(WRAPPER), argument, .. } = &*assignment.call else { return None };
        let ((terms, call), rest) = postcard::take_from_bytes(argument).ok()?;
        Some((Self { upload: postcard::from_bytes(rest).unwrap_or_default(), ..terms }, call))
    }
}

/// The latest pieces that a node has received.
#[derive(Clone, Debug, Default)]
pub(super) struct Arrived {
    all: OrderedSet<DataId>,
    in_order: VecDeque<DataId>,
}

impl Arrived {
    /// Returns whether the piece is new.
    pub(super) fn insert(&mut self, id: DataId) -> bool {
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

    pub(super) fn contains(&self, id: DataId) -> bool {
        self.all.contains(&id)
    }

    pub(super) fn has_output_of(&self, task: TaskId) -> bool {
        let output = |copy| DataId::Output { task, copy: CopyId(copy) };
        self.all.range(output(0)..=output(u64::MAX)).next().is_some()
    }
}

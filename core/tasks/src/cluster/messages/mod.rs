//! The messages, records and timers of hub and workers.

mod commands;
mod notices;

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::stream::Stream;
use seedbed_contract::{Blob, BlobId, CommandId, Duration, Lane, NodeId, Time, Wire, settings};
use seedbed_core_log as replication;
use seedbed_core_log::{SIGNAL_KIND, signal_kind};
use serde::{Deserialize, Serialize};

use super::in_flight::SHORT_MAX;
use super::machine::Change;
use super::parameters::USUAL_RATE;
use super::shipping::cargo::{Cargo, Progress, Shipment, Terms};
use crate::call::Call;
use crate::hub::data::sources::{DataId, MissingData};
use crate::hub::{Capacity, CopyId, DataReport, EarlierLives, Entry, TaskId};
use crate::trust::Identity;
pub use commands::{Command, Query, Refusal, Reply, Summary, TaskStatus, WorkerStatus};
pub use notices::{How, Notice};

/// A message between the hub and a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Message {
    /// To the hub: a worker registers. It keeps the copies that it got since it started.
    Join {
        /// The identity of the worker.
        worker: Identity,
        /// A random number that the worker drew when it started. If the hub receives the same number twice,
        /// it registers the worker once.
        begun: u64,
        /// The capacity of the worker.
        capacity: Capacity,
        /// What has happened before this life.
        #[serde(skip)]
        earlier: EarlierLives,
    },
    /// To the hub: a worker leaves.
    Leave {
        /// The identity of the worker.
        worker: Identity,
    },
    /// To the hub: the worker's sign of life.
    Heartbeat {
        /// The identity of the worker.
        worker: Identity,
        /// The copies that the worker runs, and those whose results the hub has not confirmed.
        running: Vec<CopyId>,
    },
    /// To the hub: the results of copies.
    Results {
        /// The identity of the worker.
        worker: Identity,
        /// The copies, each with its result.
        results: Vec<(CopyId, JobOutcome)>,
    },
    /// To the hub: a worker needs a module.
    Want {
        /// The content address of the module.
        module: BlobId,
    },
    /// To a worker: the hub has registered it.
    Welcome {
        /// The random number that the worker drew when it started.
        begun: u64,
    },
    /// To a worker: the hub does not know it, so it must register.
    Unknown {
        /// The identity of the worker.
        worker: Identity,
    },
    /// To a worker: it gets no work.
    Refused {
        /// The identity of the worker.
        worker: Identity,
        /// Whether the worker is blacklisted. If not, the hub is full, or the worker's capacity is invalid.
        is_barred: bool,
    },
    /// To a worker: copies to run.
    Assign {
        /// The random number that the worker drew when it started.
        begun: u64,
        /// The copies, in the order in which the worker should start them.
        assignments: Vec<AssignedCopy>,
    },
    /// To a worker: it must stop copies.
    Revoke {
        /// The copies to stop.
        copies: Vec<CopyId>,
    },
    /// To a worker: the hub has synced these results.
    Taken {
        /// The copies of the results.
        copies: Vec<CopyId>,
    },
    /// To a worker or another hub: a module that it needs, as the blob that is sent with this message. Without a
    /// blob, the hub has no such module.
    Module {
        /// The content address of the module.
        module: BlobId,
    },
    /// Between hubs: a message of their log.
    Log(Box<replication::Message<Arc<Change>, Query, Option<Reply>>>),
    /// To a worker, before version 10: the sender leads the hubs from now on.
    LeadsWithoutTerm,
    /// To another hub: a module to store, as the blob that is sent with this message.
    Keep {
        /// The content address of the module.
        module: BlobId,
    },
    /// To another hub: the module is on disk.
    Kept {
        /// The content address of the module.
        module: BlobId,
    },
    /// To a node that has data: it must send them.
    Ship(Vec<Shipment>),
    /// The data themselves.
    Data(Cargo),
    /// To a worker: the output of its copy has reached the node that has offloaded the task.
    Returned {
        /// The task.
        task: TaskId,
        /// The copy.
        copy: CopyId,
    },
    /// To the hub: the copies of a worker that do not compute.
    Progress(Progress),
    /// To a worker: the source of some data is lost, so a copy has other needs.
    Resupply {
        /// The copy.
        copy: CopyId,
        /// What it needs now.
        shortage: MissingData,
    },
    /// To the hub: a worker offloads the tasks of its own client.
    Forward {
        /// The worker's number for the command.
        id: CommandId,
        /// The submission.
        command: Box<Command>,
    },
    /// To that worker: the hub's reply.
    ForwardReply {
        /// The worker's number for the command.
        id: CommandId,
        /// The reply.
        reply: Reply,
    },
    /// To an origin that has the output of a copy: its receipt may be lost.
    AskReceipt {
        /// The task.
        task: TaskId,
        /// The copy.
        copy: CopyId,
    },
    /// To the hub: a worker has ended its runs, and stops.
    Shutdown {
        /// The identity of the worker.
        worker: Identity,
        /// The random number that the worker drew when it started.
        begun: u64,
    },
    /// To the hub: a worker has got some data.
    Report {
        /// The identity of the worker.
        worker: Identity,
        /// The random number that the worker drew when it started.
        begun: u64,
        /// What it has got.
        reports: Vec<DataReport>,
    },
    /// To a worker: a node is lost, and may have been the source of its data.
    AskProgress,
    /// To a worker: several nodes have its data. It chooses one that it can reach.
    Holders {
        /// The data, each with their holders.
        choices: Vec<(Cargo, Vec<NodeId>)>,
        /// The random number that each holder drew when it started.
        lives: OrderedMap<NodeId, Option<u64>>,
    },
    /// To a holder: a worker wants to know whether it can be reached.
    Ping,
    /// The holder's answer.
    Pong,
    /// To an origin: its client has all that it waits for once some outputs have returned.
    Awaited {
        /// The origin's number for the submission.
        id: CommandId,
        /// The first task of the submission.
        first: TaskId,
        /// The number of its tasks.
        count: u32,
        /// The tasks whose outputs return.
        tasks: Vec<TaskId>,
    },
    /// To a worker: the sender leads the hubs.
    Leads {
        /// The sender's term.
        term: u64,
        /// The question that this answers, if any.
        question: Option<Question>,
    },
    /// To a hub: a worker has got an order from it, and follows another one.
    WhoLeads {
        /// The answer repeats it.
        question: Question,
    },
    /// To the hub: a worker asks whether copies are still its own.
    AskPermit {
        /// The identity of the worker.
        worker: Identity,
        /// The answer repeats it.
        question: Question,
        /// The copies that the worker starts only with a permit.
        unconfirmed: Vec<CopyId>,
        /// The copies whose permits it wants to renew.
        permitted: Vec<CopyId>,
    },
    /// To a worker: for some time after its question, no other worker replaces these copies.
    Permit {
        /// The worker's question.
        question: Question,
        /// That time.
        length: Duration,
        /// The copies.
        granted: Vec<CopyId>,
        /// The copies that it must not start.
        refused: Vec<CopyId>,
    },
}

/// When a worker has asked something. An answer that repeats this was given afterwards.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Question {
    /// The random number that the worker drew when it started.
    pub begun: u64,
    /// The time of its steady clock.
    pub at: Time,
}

/// Names the variants of [`Message`].
macro_rules! kinds {
    (others: $($other:ident),*; signals: $($signal:ident),*) => {
        const KINDS: &[&str] = &[$(stringify!($other),)* $(stringify!($signal),)* SIGNAL_KIND];

        const fn variant_name(&self) -> &'static str {
            match self {
                $(Self::$other { .. } => stringify!($other),)*
                $(Self::$signal { .. } => stringify!($signal),)*
            }
        }

        /// Whether this is about waiting copies, data or a shutdown. The node handles those, whether it is a hub, a worker or both.
        pub(super) const fn is_signal(&self) -> bool {
            matches!(self, $(Self::$signal { .. })|*)
        }
    };
}

impl Message {
    kinds! {
        others: Join, Leave, Heartbeat, Results, Want, Welcome, Unknown, Refused, Assign, Revoke, Taken, Module, Log, LeadsWithoutTerm,
            Keep, Kept, Leads, WhoLeads, AskPermit, Permit;
        signals: Ship, Data, Returned, Progress, Resupply, Forward, ForwardReply, AskReceipt, Shutdown, Report, AskProgress, Holders,
            Ping, Pong, Awaited
    }

    /// Whether only the leading hub may send this, to a worker.
    pub(super) const fn is_order(&self) -> bool {
        matches!(
            self,
            Self::LeadsWithoutTerm
                | Self::Welcome { .. }
                | Self::Unknown { .. }
                | Self::Refused { .. }
                | Self::Assign { .. }
                | Self::Revoke { .. }
                | Self::Taken { .. }
                | Self::Permit { .. }
                | Self::Resupply { .. }
                | Self::AskProgress
                | Self::Holders { .. }
        )
    }
}

impl Wire for Message {
    /// Modules are larger than a control frame may be. Long arguments and answers would delay heartbeats.
    fn lane(&self) -> Lane {
        match self {
            Self::Module { .. } | Self::Keep { .. } => Lane::Bulk,
            Self::Assign { assignments, .. }
                if assignments.iter().any(|copy| copy.argument_length() > SHORT_MAX) =>
            {
                Lane::Bulk
            }
            Self::Results { results, .. }
                if results.iter().any(|(_, outcome)| outcome.length() > SHORT_MAX) =>
            {
                Lane::Bulk
            }
            Self::Log(message) => message.lane(),
            _ if self.is_signal() && self.bare_length() > SHORT_MAX => Lane::Bulk,
            _ => Lane::Control,
        }
    }

    fn kinds() -> Vec<&'static str> {
        Self::KINDS.to_vec()
    }

    #[inline]
    fn kind(&self, _: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
        let of_signal = if let Self::Log(_) = self { signal_kind(blob) } else { None };
        Some(of_signal.unwrap_or_else(|| self.variant_name()))
    }

    /// Data are a stream, and so are the messages that nobody repeats.
    #[inline]
    fn stream(&self) -> Option<Stream> {
        let itself = |key, is_reserved| {
            Some(Stream { key, bytes: self.bare_length() as u64, rate: USUAL_RATE, is_reserved })
        };
        // Such a message is not lost, and does not wait behind data.
        let urgent = |key| itself(key, true);
        match *self {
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
            Self::Forward { id, .. } => itself([5, id.0, 0], false),
            Self::ForwardReply { id, .. } => itself([6, id.0, 0], false),
            Self::AskReceipt { copy, .. } => urgent([7, copy.0, 0]),
            Self::Ping => urgent([9, 0, 0]),
            Self::Pong => urgent([10, 0, 0]),
            Self::Awaited { id, .. } => urgent([11, id.0, 0]),
            Self::Report { ref reports, .. } => {
                let [kind, number, further] = reports.last().map_or([0; 3], |report| report.to_numbers());
                urgent([12 + kind, number, further])
            }
            _ => None,
        }
    }
}

impl JobOutcome {
    /// The bytes of the answer or of the reason.
    pub(super) fn length(&self) -> usize {
        match self {
            Self::Answered(answer) => answer.len(),
            Self::Failed(reason) => reason.len(),
            Self::Stopped => 0,
        }
    }
}

/// A copy of a task, as the hub sends it to a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub struct AssignedCopy {
    /// The number of the copy, which the result repeats.
    pub copy: CopyId,
    /// The computation.
    pub call: Arc<Call>,
    /// The CPU time that the copy takes on one core of speed 1.
    pub work: Duration,
    /// The estimated amount of data that the worker must receive first, at its data rate.
    pub data: settings::Bytes,
    /// The number of cores that the copy occupies.
    pub cores: u32,
    /// The memory that the copy occupies.
    pub ram: settings::Bytes,
    /// How the copy waits, and how its data travel. Without terms, the hub has kept room for it, and no data are simulated.
    #[serde(skip)]
    pub terms: Option<Box<Terms>>,
}

/// The result of a computation.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum JobOutcome {
    /// The answer.
    Answered(Bytes),
    /// The computation failed, for this reason.
    Failed(String),
    /// The worker stopped the computation, because the hub revoked it.
    Stopped,
}

/// CPU work of a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Job {
    /// The copy that the work belongs to.
    pub copy: CopyId,
    /// The computation.
    pub call: Arc<Call>,
    /// The CPU time that it takes on one core of speed 1.
    pub work: Duration,
}

/// A record on the disk of a hub.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Record {
    /// Earlier versions: entries of the only hub.
    Entries {
        /// The time of the entries, by the hub's clock.
        at: Time,
        /// The entries.
        entries: Vec<Entry>,
    },
    /// Earlier versions: a part of a checkpoint of the only hub's state.
    State {
        /// The index of the part, from 0.
        nth: u32,
        /// The number of parts.
        of: u32,
        /// The bytes of the encoded state in this part.
        bytes: Bytes,
    },
    /// A record of the log that all hubs share.
    Log(replication::Record<Arc<Change>>),
    /// The records of an earlier version are superfluous: the shared log has begun with what they said.
    Converted,
    /// Never stored: tells a simulated node at its start how often its disk was replaced.
    ReplacedDisks(u32),
}

/// The timers of hub and workers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Timer {
    /// A hub: a timer of the log.
    Log(replication::Timer),
    /// The leading hub: look for silent workers.
    Silence,
    /// A hub: send modules again that other hubs have not stored.
    Modules,
    /// A hub: try again to convert the log of an earlier version.
    Convert,
    /// A worker: send a heartbeat, or register.
    Heartbeat,
    /// A worker: the estimated time for the data of a copy is over.
    Fetched(CopyId),
    /// A worker: report the copies that do not compute.
    Report,
    /// A worker: ask for the data of the copies that will begin soon.
    LookAhead,
    /// A simulated node: leave in order.
    Leave,
    /// A worker: look for holders that have not answered.
    CheckHolders,
    /// A worker: ask for permits.
    Permits,
}

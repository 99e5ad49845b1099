//! The messages, commands, records and notices of hub and workers.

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
use crate::call::{Call, MODULE_BYTES_MAX};
use crate::dag::Edge;
use crate::hub::data::sources::{DataId, MissingData};
use crate::hub::{
    Capacity, CopyId, DataReport, EarlierLives, Entry, Inputs, Profile, Rerun, Spec, TaskFailure,
    TaskHistory, TaskId, TaskStage, UserId,
};
use crate::program::Failure;
use crate::trust::{Fixed, Identity, Judgement, Reason};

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

/// A request of a client to the hub.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Command {
    /// Submits tasks. The hub accepts all of them, or none.
    Submit {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
        /// If true, the hub answers only when the last task has ended.
        wait: bool,
    },
    /// Cancels a task.
    Cancel {
        /// The user who owns the task.
        user: UserId,
        /// The task.
        task: TaskId,
    },
    /// Returns the status of a task.
    Status {
        /// The task.
        task: TaskId,
    },
    /// Returns the status of a task when it has ended.
    Await {
        /// The task.
        task: TaskId,
    },
    /// Lists the status of tasks, in the order of their numbers.
    List {
        /// The first task of the page.
        from: TaskId,
        /// The maximum number of tasks on the page.
        limit: u32,
        /// If set, only tasks of this user.
        user: Option<UserId>,
        /// If set, only tasks in the stage with this name.
        stage: Option<String>,
    },
    /// Lists the workers that the hub knows.
    Workers,
    /// Returns the numbers of tasks, workers and cores.
    Summary,
    /// Stores a module, for tasks that name it.
    Store {
        /// The bytes of the module.
        module: Bytes,
    },
    /// Submits tasks like [`Submit`](Self::Submit), but only once, even if the client repeats the command.
    SubmitOnce {
        /// The user who owns the tasks.
        user: UserId,
        /// The key of the submission, which the client chooses.
        key: String,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
    },
    /// Submits tasks of a published workflow or of a job log.
    SubmitProfiled {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`.
        edges: Vec<Edge>,
        /// What the workflow or the log tells of each task.
        profiles: Vec<Profile>,
        /// Where the inputs are, if they do not all come from the hub.
        #[serde(skip)]
        inputs: Option<Box<Inputs>>,
        /// If true, the hub answers only when the last task has ended.
        wait: bool,
    },
    /// An operator's command for the log of the hubs, such as a list of its members. The hub refuses changes of entries and of
    /// members.
    Log(replication::Command<Arc<Change>, Query>),
    /// Runs failed or cancelled tasks again, as [`Hub::rerun`](crate::hub::Hub::rerun) has prepared it.
    Rerun {
        /// The user who owns the tasks.
        user: UserId,
        /// The tasks and their successors.
        rerun: Rerun,
    },
    /// Makes the node that gets it end its runs, and take no more in this life. It replies `Cancelled` once it may stop.
    Drain,
}

/// A question about the hub's state.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// The status of a task.
    Status {
        /// The task.
        task: TaskId,
    },
    /// The status of tasks, as in [`Command::List`].
    List {
        /// The first task of the page.
        from: TaskId,
        /// The maximum number of tasks on the page.
        limit: u32,
        /// If set, only tasks of this user.
        user: Option<UserId>,
        /// If set, only tasks in the stage with this name.
        stage: Option<String>,
    },
    /// The workers that the hub knows.
    Workers,
    /// The numbers of tasks, workers and cores.
    Summary,
}

/// The hub's answer to a [`Command`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// The hub has accepted the tasks, and synced them. Their numbers are consecutive.
    Submitted {
        /// The number of the first task.
        first: TaskId,
        /// The number of tasks.
        count: u32,
    },
    /// The task is cancelled.
    Cancelled,
    /// The status of a task.
    Task(Box<TaskStatus>),
    /// A page of tasks.
    Tasks {
        /// The tasks, in the order of their numbers.
        tasks: Vec<TaskStatus>,
        /// The start of the next page, if there may be one.
        next: Option<TaskId>,
    },
    /// The workers that the hub knows.
    Workers(Vec<WorkerStatus>),
    /// The numbers of tasks, workers and cores.
    Summary(Summary),
    /// The hub has stored the module.
    Stored {
        /// The content address of the module.
        module: BlobId,
    },
    /// The hub refused the command, and changed nothing.
    Refused(Refusal),
    /// The members of the hubs' log.
    Log(Box<replication::GroupStatus>),
}

/// The reason why the hub refused a command.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum Refusal {
    /// The tasks are invalid, for this reason.
    #[error("{0}")]
    Submission(String),
    /// There is no such task, or the hub has forgotten it.
    #[error("there is no task {}; it may have been forgotten long after it ended, or lost in a restore", .0.0)]
    NoTask(TaskId),
    /// The task belongs to another user, or it has ended.
    #[error("task {} is another user's, or it has ended", .0.0)]
    NotYours(TaskId),
    /// There is no stage with this name.
    #[error(
        "there is no stage `{0}`: tasks are waiting, queued, running, resting, validated, failed or cancelled"
    )]
    NoStage(String),
    /// This node is not a hub.
    #[error("this node is a worker: ask a hub, such as a voter of the cloud, or else node 0")]
    NotTheHub,
    /// The hub's disk is full.
    #[error("the hub's disk is full: try again later")]
    Full,
    /// The hub cannot read its log from an earlier life.
    #[error("the hub cannot read its own log: it was written by another version, or is damaged")]
    Unreadable,
    /// The hub has too many tasks, for this reason.
    #[error("{0}; try again later")]
    Busy(String),
    /// Too many clients wait for tasks.
    #[error("too many clients wait for tasks to end")]
    Crowded,
    /// The module is empty or too long.
    #[error("a module has between 1 and {MODULE_BYTES_MAX} bytes")]
    Module,
    /// The user has submitted other tasks under this key.
    #[error("the key belongs to an earlier submission with other tasks: use a new key for new tasks")]
    KeyReused,
    /// The hubs could not agree.
    #[error(transparent)]
    Log(replication::Refusal),
    /// The cluster had this many hubs before, and has fewer now.
    #[error("this cluster has {0} hubs, and their number cannot be lowered: set `replicas = {0}`")]
    FewerHubs(usize),
}

impl From<replication::Refusal> for Refusal {
    fn from(refusal: replication::Refusal) -> Self {
        match refusal {
            replication::Refusal::Unreadable => Self::Unreadable,
            other => Self::Log(other),
        }
    }
}

/// The status of a task.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct TaskStatus {
    /// The number of the task.
    pub task: TaskId,
    /// The name that the user gave the task.
    pub name: String,
    /// The user who owns the task.
    pub user: UserId,
    /// The current stage.
    pub stage: TaskStage,
    /// The number of failed attempts.
    pub attempts: u32,
    /// When the task was submitted, by the hub's clock.
    pub submitted: Time,
    /// The accepted answer of a validated task. If the answer was too long to be stored, its digest.
    pub answer: Option<Bytes>,
    /// The times of day of the task, and the reason if a computation failed.
    pub history: TaskHistory,
}

impl TaskStatus {
    /// Why the task failed; none if it did not.
    #[must_use]
    pub fn reason(&self) -> Option<String> {
        let TaskStage::Failed(failure) = self.stage else { return None };
        if let Some(program) = self.history.error.as_deref().and_then(Failure::of) {
            // One failed copy ends the attempt of a program, so there was no vote to speak of.
            let is_the_cause = failure == TaskFailure::Invalid(Reason::Silent);
            return Some(if is_the_cause {
                program.to_string()
            } else {
                format!("{failure}; earlier, {program}")
            });
        }
        Some(match (&self.history.error, failure) {
            (Some(error), TaskFailure::Unclaimed) => format!("no worker could compute it: {error}"),
            (Some(error), TaskFailure::Invalid(_)) => format!("{failure}; a worker reported: {error}"),
            _ => failure.to_string(),
        })
    }
}

/// The hub's information about a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct WorkerStatus {
    /// The identity of the worker.
    pub worker: Identity,
    /// The capacity of the worker; none if it is not registered at the moment.
    pub capacity: Option<Capacity>,
    /// The number of copies that occupy the worker.
    pub copies: u32,
    /// The number of cores that no copy occupies.
    pub free_cores: u32,
    /// The trust in the worker, by DistriCloud's rule.
    pub trust: Fixed,
    /// The number of spot-checks that the worker has passed.
    pub passed: u32,
    /// The number of its valid answers.
    pub valid: u64,
    /// The number of its invalid answers and failed spot-checks.
    pub invalid: u64,
    /// Whether the worker is blacklisted, so that it gets no work.
    pub is_blacklisted: bool,
}

/// The numbers of tasks, workers and cores.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Summary {
    /// The number of tasks ever accepted from users.
    pub submitted: u64,
    /// The number of unfinished tasks.
    pub open: u32,
    /// The number of validated tasks.
    pub validated: u64,
    /// The number of failed tasks.
    pub failed: u64,
    /// The number of cancelled tasks.
    pub cancelled: u64,
    /// The number of registered workers.
    pub workers: u32,
    /// The number of their cores.
    pub cores: u64,
    /// The number of cores that no copy occupies.
    pub free_cores: u64,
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

/// How a worker ended a copy.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum How {
    /// With an answer.
    Answered,
    /// With a failure.
    Failed,
    /// The worker stopped it, because the hub revoked it.
    Stopped,
}

/// An event that the hub or a worker reports to observers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// A hub leads from now on, and knows everything that was decided before.
    Resumed {
        /// The number of tasks that it has ever accepted.
        tasks: u64,
    },
    /// A task has entered another stage.
    Task {
        /// The task.
        task: TaskId,
        /// The new stage.
        stage: TaskStage,
    },
    /// The hub has assigned a copy to a worker.
    Assigned {
        /// The task.
        task: TaskId,
        /// The number of failed attempts before this one; none for a spot-check.
        attempt: Option<u32>,
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
    },
    /// The hub has received the result of a copy.
    Returned {
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
        /// Whether the result is an answer.
        is_answer: bool,
    },
    /// The hub has judged a worker's answer.
    Judged {
        /// The worker.
        worker: Identity,
        /// The task.
        task: TaskId,
        /// The judgement.
        judgement: Judgement,
    },
    /// The hub has blacklisted a worker, which gets no more work.
    Blacklisted {
        /// The worker.
        worker: Identity,
    },
    /// The hub has registered a worker.
    Joined {
        /// The worker.
        worker: Identity,
    },
    /// The hub has removed a worker: it was silent, left, or started again.
    Lost {
        /// The worker.
        worker: Identity,
    },
    /// A worker has started a copy.
    Began {
        /// The copy.
        copy: CopyId,
    },
    /// A worker has ended a copy.
    Ended {
        /// The copy.
        copy: CopyId,
        /// How the worker ended it.
        how: How,
    },
    /// A saboteur has taken a new identity.
    Renamed {
        /// The new identity.
        worker: Identity,
    },
    /// A worker could not compute a copy.
    Failed {
        /// The copy.
        copy: CopyId,
        /// The worker.
        worker: Identity,
        /// The reason, in the words of the service.
        error: String,
    },
    /// The hub has accepted the tasks of a submission. Their numbers are consecutive.
    Accepted {
        /// The first task.
        first: TaskId,
        /// The number of tasks.
        count: u32,
    },
    /// An event of the log that the hubs share.
    Log(replication::Notice),
}

//! The entries of the hub's log, and its outputs.

use std::sync::Arc;

use seedbed_contract::settings::{Bytes, Rate, StoredValue};
use seedbed_contract::{CommandId, Duration, Time};
use serde::{Deserialize, Serialize};

use super::data::files::Inputs;
use super::data::reports::DataReport;
use super::lifecycle::rerun::Rerun;
use super::lifecycle::stage::TaskStage;
use super::state::profile::Profile;
use crate::call::{Call, NO_MODULE};
use crate::dag::{Edge, GraphError};
use crate::program::{IDEMPOTENT_PREFIX, TAG_PREFIX};
use crate::trust::{Fixed, Identity, Judgement, TaskAnswer, Validation};

/// The maximum number of tags of a task or a worker.
pub const TAGS_MAX: usize = 16;
/// The maximum number of tags of a worker. A program with declared values has a second tag, and an idempotent one a third.
pub(crate) const WORKER_TAGS_MAX: usize = 3 * TAGS_MAX;
/// The maximum length of a tag, in bytes.
pub(crate) const TAG_BYTES_MAX: usize = 64;
/// The maximum number of cores of a task or a worker.
pub const CORES_MAX: u32 = 1_000_000;
/// The maximum number of retries of a task.
pub(crate) const RETRIES_MAX: u32 = 1_000;
/// The maximum number of different needs among unfinished tasks. The time of each decision grows with it.
pub(crate) const NEEDS_MAX: usize = 10_000;

/// The number of a task, in the order of submission.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct TaskId(pub u64);

/// The number of a copy: one worker's attempt at a task, or a spot-check, which looks the same to the worker.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct CopyId(pub u64);

/// The user who owns a task.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct UserId(pub u64);

impl UserId {
    /// The user with this name, who is the same in every run and version. A name such as `7` is the user with that number.
    #[must_use]
    pub fn named(name: &str) -> Self {
        // With at most 15 digits, the number stays whole in spreadsheets and in JSON.
        const HASH_BYTES: usize = 6;
        if let Some(number) = name.parse::<u64>().ok().filter(|number| number.to_string() == name) {
            return Self(number);
        }
        let hash = blake3::hash(name.as_bytes());
        Self(hash.as_bytes()[..HASH_BYTES].iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }
}

/// The capacity that a task occupies at its worker.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Needs {
    /// The number of cores, at least one.
    pub cores: u32,
    /// The amount of memory.
    pub ram: Bytes,
    /// The tags that the worker must have, in ascending order, without duplicates.
    pub tags: Vec<String>,
}

/// A task as its user submits it.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Spec {
    /// The name of the task, unique in its submission.
    pub name: String,
    /// The capacity that the task occupies.
    pub needs: Needs,
    /// The computation.
    pub call: Arc<Call>,
    /// The CPU time that the task takes on one core of speed 1.
    pub work: Duration,
    /// The data that a worker must receive, in addition to the outputs of tasks that this one depends on.
    pub input: Bytes,
    /// The data that the task produces.
    pub output: Bytes,
    /// The minimum trust in a worker that gets the task.
    pub trust: Fixed,
    /// The validation policy of the task; `None` uses the hub's.
    #[serde(with = "validation_name")]
    pub validation: Option<Validation>,
    /// The number of workers that run the task, for policies that use it; `None` uses the hub's parameters.
    pub overlap: Option<u32>,
    /// The priority: higher values are more urgent.
    pub priority: u32,
    /// The time after the submission at which the task should be done. The queue policy `edf` uses it. A late task does not fail.
    pub deadline: Option<Duration>,
    /// The number of further attempts after a failed one.
    pub retries: u32,
}

/// The capacity of a worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Capacity {
    /// The number of cores.
    pub cores: u32,
    /// The amount of memory.
    pub ram: Bytes,
    /// The tags of the worker, in ascending order, without duplicates.
    pub tags: Vec<String>,
    /// The speed of a core: the CPU time at speed 1 that it does per second.
    pub speed: Fixed,
    /// The rate at which the worker receives data.
    pub rate: Rate,
}

/// What a worker tells of its earlier lives when it registers.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq)]
pub struct EarlierLives {
    /// Whether the last one has stopped in order. The hub may not have heard that.
    pub has_shut_down: bool,
    /// How often its simulated disk was replaced.
    pub replaced_disks: u32,
    /// The number of tags that followed that count when it was read, so that an entry is written back as it was.
    pub(crate) later_tags: u8,
}

/// An entry of the log.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Entry {
    /// A random number that the writer of the entry drew. All random draws that follow from the entry are functions of it.
    pub draw: u64,
    /// The event.
    pub event: Event,
}

/// An event that changes the state of a hub.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Event {
    /// A user submits tasks. The hub accepts all of them, or none.
    Submit {
        /// The number of the command, which the reply repeats.
        command: CommandId,
        /// Whether the hub keeps the job, although the entry with the latest rules may come later.
        #[serde(skip)]
        keeps_job: bool,
        /// The user.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, by their indexes in `tasks`: a directed graph without cycles.
        edges: Vec<Edge>,
    },
    /// A user cancels a task.
    Cancel {
        /// The number of the command, which the reply repeats.
        command: CommandId,
        /// The user, who must own the task.
        user: UserId,
        /// The task.
        task: TaskId,
    },
    /// Only in early logs: a worker registers, and its heartbeats follow in the log. Any copies that it had are lost.
    WorkerJoined {
        /// The worker.
        worker: Identity,
        /// The capacity of the worker.
        capacity: Capacity,
    },
    /// A worker leaves.
    WorkerLeft {
        /// The worker.
        worker: Identity,
    },
    /// Only in early logs: a worker sends a heartbeat.
    Heartbeat {
        /// The worker.
        worker: Identity,
        /// The copies that the worker has. A copy that the hub gave up, and that is not listed, no longer occupies the worker.
        running: Vec<CopyId>,
    },
    /// A worker has ended a copy.
    Result {
        /// The worker.
        worker: Identity,
        /// The copy.
        copy: CopyId,
        /// The result.
        outcome: CopyOutcome,
    },
    /// Time has passed: see [`Hub::wake_at`](super::Hub::wake_at). Only this event ends leases and detects
    /// silent workers, so an answer that was logged before it is in time.
    Tick,
    /// The hub's own node has finished a computation that the hub asked for with [`Compute`](Output::Compute).
    ReferenceComputed {
        /// The number of the reference run.
        copy: CopyId,
        /// The result.
        outcome: CopyOutcome,
    },
    /// The rules of all following entries, up to the next ones.
    Rules {
        /// The version of the decisions: see [`Rules`](super::Rules).
        decisions: u32,
        /// The parameters of the hub.
        hub: StoredValue,
        /// The parameters of the validation.
        trust: StoredValue,
    },
    /// The hub has restarted from its log, which may be an old backup. Workers may know later copies, so those numbers are skipped.
    Resumed {
        /// A lower bound for the number of the next copy.
        next_copy: CopyId,
    },
    /// The offset of the wall clock from the hub's clock has changed. The hub needs it to give users times of day.
    Clock {
        /// The wall clock when the hub's clock showed zero.
        epoch: Time,
    },
    /// A user submits tasks under a key. If the user repeats the submission, the hub answers as before.
    SubmitOnce {
        /// The number of the command, which the reply repeats.
        command: CommandId,
        /// As in [`Submit`](Self::Submit).
        #[serde(skip)]
        keeps_job: bool,
        /// The user.
        user: UserId,
        /// The key of the submission.
        key: String,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, as in [`Submit`](Self::Submit).
        edges: Vec<Edge>,
    },
    /// A user submits tasks of a published workflow or of a job log.
    SubmitProfiled {
        /// The number of the command, which the reply repeats.
        command: CommandId,
        /// As in [`Submit`](Self::Submit).
        #[serde(skip)]
        keeps_job: bool,
        /// The user.
        user: UserId,
        /// The tasks.
        tasks: Vec<Spec>,
        /// The dependencies between the tasks, as in [`Submit`](Self::Submit).
        edges: Vec<Edge>,
        /// The profile of each task, from the workflow or the job log.
        profiles: Vec<Profile>,
        /// Where the inputs are, if they do not all come from the hub.
        #[serde(skip)]
        inputs: Option<Box<Inputs>>,
    },
    /// A worker registers, and any copies that it had are lost. Its heartbeats are not in the log.
    Registered {
        /// The worker.
        worker: Identity,
        /// The capacity of the worker.
        capacity: Capacity,
    },
    /// A worker no longer has these copies, which the hub gave up before. So they no longer occupy it.
    Dropped {
        /// The worker.
        worker: Identity,
        /// The copies.
        copies: Vec<CopyId>,
    },
    /// A node becomes the leading hub. It takes over the failure detection of workers, and the previous leader's reference run is lost.
    Led,
    /// These copies are computed, and their outputs are on their way back.
    Computed {
        /// The copies.
        copies: Vec<CopyId>,
    },
    /// These copies wait at their worker for capacity or for data, so their leases are renewed.
    Delayed {
        /// The copies.
        copies: Vec<CopyId>,
    },
    /// An absent worker cannot return, because it is no longer a member.
    LeftForGood {
        /// The worker.
        worker: Identity,
    },
    /// A worker has ended its runs, and stops in order.
    Shutdown {
        /// The worker.
        worker: Identity,
        /// The random number that the worker drew when this life began.
        begun: u64,
    },
    /// A worker reports on its data.
    Data {
        /// The worker.
        worker: Identity,
        /// The report.
        report: DataReport,
    },
    /// A user runs failed or cancelled tasks again. If the user repeats that, the hub answers as before.
    Rerun {
        /// The number of the command, which the reply repeats.
        command: CommandId,
        /// As in [`Submit`](Self::Submit).
        #[serde(skip)]
        keeps_job: bool,
        /// The user.
        user: UserId,
        /// The tasks and their successors.
        rerun: Rerun,
    },
    /// Never in the log: the index of an entry shows that the log was restored before it.
    Restored {
        /// That index.
        index: u64,
    },
}

/// The result of a copy.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum CopyOutcome {
    /// An answer, as the hub's comparator reads it.
    Answered(TaskAnswer),
    /// The computation failed.
    Failed,
    /// The worker stopped the copy, because the hub revoked it.
    Stopped,
    /// The computation failed, for this reason.
    FailedWith(String),
}

/// An action that the node around the hub must carry out.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Output {
    /// Assign a copy to a worker.
    Assign {
        /// The worker.
        worker: Identity,
        /// The task. The copy may be a spot-check, whose answer the hub knows.
        task: TaskId,
        /// The number of failed attempts before this one; none for a spot-check.
        attempt: Option<u32>,
        /// The number of the copy, which the result repeats.
        copy: CopyId,
        /// The computation.
        call: Arc<Call>,
        /// The CPU time that it takes on one core of speed 1.
        work: Duration,
        /// The data that the worker must receive first: the input, and the outputs of dependencies that other workers computed.
        data: Bytes,
        /// The end of the lease, when the hub asks another worker.
        lease: Time,
    },
    /// Compute a task on the hub's own node, because the hub needs its answer for spot-checks.
    Compute {
        /// The number of the reference run, which [`ReferenceComputed`](Event::ReferenceComputed) repeats.
        copy: CopyId,
        /// The computation.
        call: Arc<Call>,
        /// The CPU time that it takes on one core of speed 1.
        work: Duration,
    },
    /// Tell a worker to stop a copy.
    Revoke {
        /// The worker.
        worker: Identity,
        /// The copy.
        copy: CopyId,
    },
    /// Report that a task has entered another stage.
    Notice {
        /// The task.
        task: TaskId,
        /// The new stage.
        stage: TaskStage,
    },
    /// Report the judgement of a worker's answer.
    Judged {
        /// The worker.
        worker: Identity,
        /// The task.
        task: TaskId,
        /// The judgement.
        judgement: Judgement,
    },
    /// Report a newly registered worker.
    Joined {
        /// The worker.
        worker: Identity,
    },
    /// Report that the hub has removed a worker.
    Lost {
        /// The worker.
        worker: Identity,
    },
    /// Report that a worker is blacklisted, and gets no more work.
    Blacklisted {
        /// The worker.
        worker: Identity,
    },
    /// Tell a worker that the hub does not register it: there are too many workers, its capacity is invalid, or it is shutting down.
    Unwelcome {
        /// The worker.
        worker: Identity,
    },
    /// Tell a worker that it is not registered and must register.
    Unknown {
        /// The worker.
        worker: Identity,
    },
    /// Answer a user's command.
    Reply {
        /// The number of the command.
        command: CommandId,
        /// The answer.
        reply: Reply,
    },
    /// Tell a worker that the result of a copy is in the log.
    Recorded {
        /// The worker.
        worker: Identity,
        /// The copy.
        copy: CopyId,
    },
    /// Report that a node has begun to lead the hub, and knows everything that was decided before.
    Resumed,
}

/// The hub's answer to a user.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Reply {
    /// The hub has accepted the tasks. Their numbers are consecutive.
    Submitted {
        /// The number of the first task.
        first: TaskId,
        /// The number of tasks.
        count: u32,
    },
    /// The task is cancelled.
    Cancelled,
    /// The hub refused the command, and changed nothing.
    Refused(RequestError),
}

/// The reason why the hub refused a command.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum RequestError {
    /// The dependencies are not a valid graph.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// There are too many unfinished tasks.
    #[error("the hub takes no more than {0} tasks at a time")]
    Tasks(u32),
    /// The unfinished tasks have too many different needs.
    #[error("the tasks that are not done may have {NEEDS_MAX} different needs")]
    Needs,
    /// A task is invalid.
    #[error("task {task}: {what}")]
    Spec {
        /// The index of the task in the submission.
        task: usize,
        /// The reason.
        what: &'static str,
    },
    /// There is no such task, it belongs to another user, or it has ended.
    #[error("there is no such task of this user that could be cancelled")]
    NoTask,
    /// The user has submitted other tasks under this key.
    #[error("the user has submitted other tasks with this key")]
    KeyReused,
}

impl Needs {
    /// The name of the native program that these needs ask for. It is empty for all built-in programs.
    pub(crate) fn program(&self) -> &str {
        self.tags.iter().find_map(|tag| tag.strip_prefix(TAG_PREFIX)).unwrap_or_default()
    }
}

impl Spec {
    /// The cost that counts towards the user's share, in core-nanoseconds.
    pub(super) fn cost(&self) -> u128 {
        u128::from(self.work.as_nanos()) * u128::from(self.needs.cores)
    }

    /// The reason why the task is invalid, if it is.
    pub(super) fn validation_error(&self) -> Option<&'static str> {
        if self.needs.cores == 0 || self.needs.cores > CORES_MAX {
            return Some("it must need between 1 and 1,000,000 cores");
        }
        if !are_valid_tags(&self.needs.tags, TAGS_MAX) {
            return Some("tags must be few, short, in ascending order, and each there once");
        }
        let flaw = match &*self.call {
            Call::Service(call) => call.flaw(),
            Call::Program(..) => None,
            Call::EndOfRun => Some(NO_MODULE),
        };
        if let Some(flaw) = flaw {
            return Some(flaw);
        }
        (self.retries > RETRIES_MAX).then_some("it may be tried again 1,000 times at most")
    }
}

impl Capacity {
    /// Whether this capacity has `cores` cores, and the memory and tags of these needs.
    pub(crate) fn fits(&self, needs: &Needs, cores: u32) -> bool {
        self.cores >= cores
            && self.ram >= needs.ram
            && needs.tags.iter().all(|tag| self.tags.binary_search(tag).is_ok())
    }

    /// Whether the worker's tags declare that runs of this program may overlap, or be stopped at any moment.
    pub(crate) fn is_idempotent(&self, program: &str) -> bool {
        self.tags.iter().any(|tag| tag.strip_prefix(IDEMPOTENT_PREFIX) == Some(program))
    }

    pub(crate) fn offers_programs(&self) -> bool {
        self.tags.iter().any(|tag| tag.starts_with(TAG_PREFIX))
    }

    /// The time that one core of this worker needs for `work`.
    #[must_use]
    pub fn takes(&self, work: Duration) -> Duration {
        let nanos = u128::from(work.as_nanos()) * u128::from(Fixed::ONE.0) / u128::from(self.speed.0.max(1));
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// The work that one core of this worker does in this time, rounded up.
    #[must_use]
    pub fn does(&self, time: Duration) -> Duration {
        let nanos = u128::from(time.as_nanos()) * u128::from(self.speed.0);
        Duration::from_nanos(u64::try_from(nanos.div_ceil(u128::from(Fixed::ONE.0))).unwrap_or(u64::MAX))
    }

    /// The amount of data that this worker receives in this time, rounded up.
    pub(super) fn bytes_received_in(&self, time: Duration) -> u64 {
        let bits = u128::from(time.as_nanos()) * u128::from(self.rate.0);
        u64::try_from(bits.div_ceil(8 * 1_000_000_000)).unwrap_or(u64::MAX)
    }

    /// The time that this worker needs to receive the data.
    #[must_use]
    pub fn receives(&self, bytes: u64) -> Duration {
        let nanos = u128::from(bytes) * 8 * 1_000_000_000 / u128::from(self.rate.0.max(1));
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }
}

/// Whether there are at most `count_max` tags, none too long, in strictly ascending order.
pub(super) fn are_valid_tags(tags: &[String], count_max: usize) -> bool {
    tags.len() <= count_max
        && tags.iter().all(|tag| tag.len() <= TAG_BYTES_MAX)
        && tags.windows(2).all(|pair| pair[0] < pair[1])
}

/// Serialises a validation policy as its name.
mod validation_name {
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

    use crate::trust::Validation;

    pub(super) fn serialize<S: Serializer>(
        validation: &Option<Validation>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        validation.map(Validation::name).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Validation>, D::Error> {
        let Some(name) = Option::<String>::deserialize(deserializer)? else { return Ok(None) };
        let found = Validation::ALL.iter().copied().find(|validation| validation.name() == name);
        found.map(Some).ok_or_else(|| de::Error::custom("no such policy of validation"))
    }
}

#[cfg(test)]
mod tests {
    use super::UserId;

    /// The BLAKE3 hash of `abc` begins with 6437b3ac3846.
    #[test]
    fn a_name_is_a_fixed_user_and_a_number_is_itself() {
        assert_eq!(UserId::named("abc"), UserId(0x6437_b3ac_3846));
        assert_eq!(UserId::named("7"), UserId(7));
        assert_ne!(UserId::named("007"), UserId(7));
    }
}

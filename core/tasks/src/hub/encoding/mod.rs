//! The bytes of the hub's log. Stored logs, recordings and the hubs of the previous release fix them.
//!
//! Some events have no bytes of their own. Each is written as a *carrier*: an older event with a value that is otherwise impossible.
//!
//! | value | carrier |
//! |:--|:--|
//! | `Computed`, `Delayed` | `Heartbeat`, `Dropped` of the worker [`Identity::HUB`] |
//! | `LeftForGood` | `Dropped` without copies |
//! | `Shutdown`, `Data` | `Dropped` with a mark and numbers in place of copies |
//! | `Rerun` | `SubmitOnce` with a key that names the failed tasks. No HTTP header can hold such a key. |
//! | the [`Inputs`] of a submission | further profiles after those of its tasks |
//! | `keeps_job` of a submission | the highest number of a command |
//! | the [`EarlierLives`](super::EarlierLives) and the [properties](tags::WorkerProperty) of a worker | tags of its capacity |
//! | [`Call::Program`], [`Call::EndOfRun`] | a call of `wasm` without a module, which no hub accepts from a user |
//!
//! A carrier that no release writes, such as a rerun's key with two spaces, may be written back in its usual form.
//!
//! A new event needs none of this: append it, and log it once the version of the decisions allows.

pub(crate) mod tags;

use std::fmt::Write;

use bytes::Bytes;
use seedbed_contract::settings::StoredValue;
use seedbed_contract::{CommandId, Duration, NodeId, Time};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::data::files::{Files, Inputs};
use super::data::reports::DataReport;
use super::lifecycle::rerun::{Predecessor, Rerun};
use super::lifecycle::submit::Submission;
use super::state::jobs::InputHolders;
use super::{CopyId, Event, Parameters, Profile, TaskId, Ties};
use crate::call::{Call, Limits, NO_MODULE, Service, ServiceCall};
use crate::trust::Identity;

const KEEPS_JOB: CommandId = CommandId(u64::MAX);
/// The origin of inputs that [await theirs](Inputs::awaits_origin).
const RECEIVER: NodeId = NodeId(u32::MAX);
const SHUTDOWN_MARK: CopyId = CopyId(u64::MAX);
const DATA_MARK: CopyId = CopyId(u64::MAX - 1);
const RERUN_PREFIX: &str = "\0rerun";
/// The start of the argument that holds a program's call. The last byte is the version of that encoding.
const PROGRAM_MARK: &[u8] = b"\0program\x01";
const END_OF_RUN: &[u8] = b"\0end of run";

/// A type of which some values are written as others.
pub(crate) trait Carried: Sized {
    /// The value that is written in place of this one. `None` if this one is written as it is.
    fn to_carrier(&self) -> Option<Self>;

    /// What a value that was read stands for.
    fn unpack(self) -> Self;
}

/// Implements the traits of serde for [`Carried`] types, around the functions that `#[serde(remote = "Self")]` derives.
macro_rules! serde_by_carrier {
    ($($type:ty),*) => {$(
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                <$type>::serialize(self.to_carrier().as_ref().unwrap_or(self), to)
            }
        }

        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                <$type>::deserialize(from).map(Self::unpack)
            }
        }
    )*};
}
pub(crate) use serde_by_carrier;

serde_by_carrier!(Event);

impl Carried for Event {
    fn to_carrier(&self) -> Option<Self> {
        let carrier = self.to_older_variant();
        if !Submission::from_event(self).is_some_and(|submission| submission.keeps_job) {
            return carrier;
        }
        let mut carrier = carrier.unwrap_or_else(|| self.clone());
        *carrier.submission_head().expect("a submission carries a submission").0 = KEEPS_JOB;
        Some(carrier)
    }

    fn unpack(self) -> Self {
        let mut event = self.into_own_variant();
        if let Some((command, keeps_job)) = event.submission_head()
            && *command == KEEPS_JOB
        {
            (*command, *keeps_job) = (CommandId(0), true);
        }
        event
    }
}

impl Event {
    /// The fields `command` and `keeps_job`, if this is a submission.
    const fn submission_head(&mut self) -> Option<(&mut CommandId, &mut bool)> {
        match self {
            Self::Submit { command, keeps_job, .. }
            | Self::SubmitOnce { command, keeps_job, .. }
            | Self::SubmitProfiled { command, keeps_job, .. }
            | Self::Rerun { command, keeps_job, .. } => Some((command, keeps_job)),
            _ => None,
        }
    }

    fn to_older_variant(&self) -> Option<Self> {
        Some(match *self {
            Self::Computed { ref copies } => {
                Self::Heartbeat { worker: Identity::HUB, running: copies.clone() }
            }
            Self::Delayed { ref copies } => Self::Dropped { worker: Identity::HUB, copies: copies.clone() },
            Self::LeftForGood { worker } => Self::Dropped { worker, copies: Vec::new() },
            Self::Shutdown { worker, begun } => {
                Self::Dropped { worker, copies: vec![SHUTDOWN_MARK, CopyId(begun)] }
            }
            Self::Data { worker, report } => {
                let copies = [DATA_MARK].into_iter().chain(report.to_numbers().map(CopyId)).collect();
                Self::Dropped { worker, copies }
            }
            Self::Rerun { command, keeps_job, user, ref rerun } => {
                let (tasks, edges) = (rerun.tasks.clone(), rerun.edges.clone());
                Self::SubmitOnce { command, keeps_job, user, key: rerun.key(), tasks, edges }
            }
            Self::SubmitProfiled {
                command,
                keeps_job,
                user,
                ref tasks,
                ref edges,
                ref profiles,
                inputs: Some(ref inputs),
            } => {
                let profiles = inputs.append_to(profiles, tasks.len());
                let (tasks, edges) = (tasks.clone(), edges.clone());
                Self::SubmitProfiled { command, keeps_job, user, tasks, edges, profiles, inputs: None }
            }
            _ => return None,
        })
    }

    fn into_own_variant(self) -> Self {
        match self {
            Self::Heartbeat { worker: Identity::HUB, running } => Self::Computed { copies: running },
            Self::Dropped { worker: Identity::HUB, copies } => Self::Delayed { copies },
            Self::Dropped { worker, copies } => match copies[..] {
                [] => Self::LeftForGood { worker },
                [SHUTDOWN_MARK, CopyId(begun)] => Self::Shutdown { worker, begun },
                [DATA_MARK, kind, first, second]
                    if let Some(report) = DataReport::from_numbers([kind.0, first.0, second.0]) =>
                {
                    Self::Data { worker, report }
                }
                _ => Self::Dropped { worker, copies },
            },
            Self::SubmitOnce { command, keeps_job, user, key, tasks, edges } => {
                match Rerun::failed_in(&key, tasks.len()) {
                    Some(failed) => {
                        Self::Rerun { command, keeps_job, user, rerun: Rerun { failed, tasks, edges } }
                    }
                    None => Self::SubmitOnce { command, keeps_job, user, key, tasks, edges },
                }
            }
            Self::SubmitProfiled { command, keeps_job, user, tasks, edges, mut profiles, .. } => {
                let inputs = Inputs::take_from(&mut profiles, tasks.len());
                Self::SubmitProfiled { command, keeps_job, user, tasks, edges, profiles, inputs }
            }
            plain => plain,
        }
    }
}

impl DataReport {
    /// Three numbers that distinguish the report from all others of its worker.
    pub(crate) fn to_numbers(self) -> [u64; 3] {
        match self {
            Self::Received { job, file } => [0, job.0, file.into()],
            Self::Uploaded(copy, at) => [1, copy.0, at.0],
            Self::Starved(copy) => [2, copy.0, 0],
            Self::ReplacedDisks(count) => [3, count, 0],
        }
    }

    const fn from_numbers(numbers: [u64; 3]) -> Option<Self> {
        Some(match numbers {
            [0, job, file] => Self::Received { job: TaskId(job), file: file as u32 },
            [1, copy, at] => Self::Uploaded(CopyId(copy), Time(at)),
            [2, copy, _] => Self::Starved(CopyId(copy)),
            [3, count, _] => Self::ReplacedDisks(count),
            _ => return None,
        })
    }
}

impl Rerun {
    /// The prefix, and for each failed task ` TASK` or ` TASK/CANCELLED`.
    pub(crate) fn key(&self) -> String {
        let mut key = String::from(RERUN_PREFIX);
        for Predecessor { task, cancelled_successor } in &self.failed {
            let _ = write!(key, " {}", task.0);
            if let Some(cancelled) = cancelled_successor {
                let _ = write!(key, "/{}", cancelled.0);
            }
        }
        key
    }

    /// The failed tasks, if this is the key of a rerun of `count` tasks.
    pub(crate) fn failed_in(key: &str, count: usize) -> Option<Vec<Predecessor>> {
        let words = key.strip_prefix(RERUN_PREFIX)?.split_whitespace();
        let failed = words.map(|word| {
            let mut tasks = word.split('/').map(|number| number.parse().ok().map(TaskId));
            Some(Predecessor { task: tasks.next()??, cancelled_successor: tasks.next().flatten() })
        });
        failed.collect::<Option<Vec<_>>>().filter(|failed| failed.len() == count)
    }
}

impl Inputs {
    /// One profile for each task, one whose times are the numbers of the holders, and one with a byte of the files in each time.
    pub(crate) fn append_to(&self, profiles: &[Profile], tasks: usize) -> Vec<Profile> {
        if profiles.len() > tasks {
            // `take_from` has left them in place.
            return profiles.to_vec();
        }
        let InputHolders { origin, is_from_hub, holders } = &self.holders;
        let origin = if self.awaits_origin { Some(RECEIVER) } else { *origin };
        let as_time = |node: &NodeId| Duration::from_nanos(node.0.into());
        let mut profiles = profiles.to_vec();
        profiles.resize(tasks, Profile::default());
        profiles.push(Profile {
            estimate: origin.as_ref().map(as_time),
            times: holders.iter().map(as_time).collect(),
            spans: *is_from_hub,
            in_workflow: false,
        });
        if let Some(files) = &self.files {
            let bytes = postcard::to_vec(files).expect("files have an encoding");
            let times = bytes.into_iter().map(|byte| Duration::from_nanos(byte.into())).collect();
            profiles.push(Profile { times, ..Profile::default() });
        }
        profiles
    }

    /// Reads the profiles after those of the tasks, and removes them. Those of a hand-written command stay if they hold more than
    /// inputs, because stored logs were decided with all that they say.
    pub(crate) fn take_from(profiles: &mut Vec<Profile>, tasks: usize) -> Option<Box<Self>> {
        let mut further = profiles.iter().skip(tasks);
        let &Profile { estimate, ref times, spans, .. } = further.next()?;
        let as_node = |time: Duration| NodeId(time.as_nanos() as u32);
        let origin = estimate.map(as_node);
        let awaits_origin = origin == Some(RECEIVER);
        let holders = InputHolders {
            origin: origin.filter(|_| !awaits_origin),
            is_from_hub: spans,
            holders: times.iter().copied().map(as_node).collect(),
        };
        let files = further.next().and_then(|profile| {
            let bytes: Vec<u8> = profile.times.iter().map(|time| time.as_nanos() as u8).collect();
            postcard::from_bytes::<Files>(&bytes).ok()
        });
        let inputs = Self { holders, awaits_origin, files };
        if inputs.append_to(&profiles[..tasks], tasks) == *profiles {
            profiles.truncate(tasks);
        }
        Some(Box::new(inputs))
    }
}

impl Call {
    /// The argument as it is stored and sent. That of a program is its whole call.
    pub(crate) fn argument(&self) -> Bytes {
        match self {
            Self::Service(call) => call.argument.clone(),
            // Writing to memory fails only if there is none left.
            Self::Program(program, _) => {
                postcard::serialize_with_flavor(program, PROGRAM_MARK.to_vec()).unwrap_or_default().into()
            }
            Self::EndOfRun => Bytes::from_static(END_OF_RUN),
        }
    }

    /// The length of the argument as it is stored and sent, in bytes.
    #[must_use]
    pub fn argument_length(&self) -> usize {
        match self {
            Self::Service(call) => call.argument.len(),
            Self::Program(program, _) => PROGRAM_MARK.len() + postcard::serialized_size(program).unwrap_or(0),
            Self::EndOfRun => END_OF_RUN.len(),
        }
    }
}

impl Serialize for Call {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if let Self::Service(call) = self {
            return call.serialize(to);
        }
        ServiceCall { service: Service::Wasm, argument: self.argument(), module: None, limits: self.limits() }
            .serialize(to)
    }
}

impl<'de> Deserialize<'de> for Call {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        // Users write text: raw commands and scenarios. Logs and messages are binary.
        let is_from_user = from.is_human_readable();
        let call = ServiceCall::deserialize(from)?;
        let ServiceCall { service: Service::Wasm, ref argument, module: None, limits } = call else {
            return Ok(Self::Service(call));
        };
        match argument.strip_prefix(PROGRAM_MARK).map(postcard::take_from_bytes) {
            Some(_) if is_from_user => Err(de::Error::custom(NO_MODULE)),
            Some(Ok((program, []))) => Ok(Self::Program(program, limits)),
            None if argument == END_OF_RUN && limits == Limits::default() => Ok(Self::EndOfRun),
            _ => Ok(Self::Service(call)),
        }
    }
}

impl Parameters {
    /// The parameters as [`Event::Rules`] holds them: `ties` comes first, and only if it is not the default.
    pub(super) fn to_stored(&self) -> StoredValue {
        let mut stored = StoredValue::of(&Self { ties: None, ..self.clone() });
        if let (Some(ties @ Ties::Lowest), StoredValue::Table(keys)) = (self.ties, &mut stored) {
            keys.insert(0, ("ties".into(), StoredValue::of(&ties)));
        }
        stored
    }
}

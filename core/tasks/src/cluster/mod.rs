//! The protocol `tasks`: a hub assigns tasks to workers, and decides which of their answers to accept.
//!
//! The first node is the hub, and all others are workers. With `replicas`, there are several hubs: they replicate the same
//! [`Hub`](crate::hub::Hub), the state machine that makes all decisions, and one of them leads. `machine` is the
//! hub as the log has it, and `hub_node` the node around it. A worker (`worker`) runs the copies that the hub assigns. An
//! untrusted worker is an unchanged one behind a wrapper that changes its inputs ([`Byzantine`]). `shipping` moves the data of tasks.
//!
//! ```text
//! worker: Join -->                 hub: Leads, Welcome, Refused, Unknown
//!         Heartbeat -->                 Assign, Revoke again, if they were lost
//!         Results --> Taken             Assign, Revoke
//!         WhoLeads --> Leads
//!         AskPermit --> Permit
//!         Want --> Module
//!         Progress --> Resupply
//!         Shutdown --> Refused
//! ```
//!
//! A majority of the hubs syncs an entry before anything follows from it, so they never forget what one of them has sent to
//! a client or worker. Lost messages are repeated: a worker repeats results until the hub has `Taken` them, and the hub
//! repeats assignments and revocations after the next heartbeat.
//!
//! With `hubs_compute`, a hub has a worker inside. With `any_hub`, every node is such a pair, and the members of the log decide
//! which half of it works (`hubs`).
//!
//! A worker that the hub gave up joins again at once, and keeps its copies. It starts no more copies than fit into its cores
//! and memory, because assignments that the hub considers lost may arrive late. While its disk is full, the hub refuses everything.

mod clients;
pub(crate) mod defect;
mod encoding;
pub(crate) mod hub_node;
mod hubs;
pub(crate) mod in_flight;
mod machine;
mod messages;
mod modules;
mod parameters;
pub(crate) mod policies;
mod questions;
mod shipping;
mod shutdown;
mod store;
mod upgrade;
mod worker;

use std::sync::Arc;

use seedbed_contract::{Context, Input, InputOf, NodeId, Occasion, Protocol, Time};
use seedbed_core_log::{self as replication, Embedded, EmbedsLog, MessageOf};
use serde::Serialize;

pub use crate::experiment::byzantine::Byzantine;
pub use crate::experiment::probe::ClusterProbe;
pub use crate::experiment::workload::load::{Load, Submissions, Workflow};
pub use crate::experiment::workload::work::WorkDistribution;
pub use hub_node::HubNode;
pub use machine::{Change, ReplicatedHub};
pub use messages::{
    AssignedCopy, Command, How, Job, JobOutcome, Message, Notice, Query, Question, Record, Refusal, Reply,
    Summary, TaskStatus, Timer, WorkerStatus,
};
pub use parameters::{Config, Flaw, Parameters, Sabotage, WorkerSpec};
pub(crate) use parameters::{KINDS_MAX, USUAL_RATE};
pub use worker::Worker;

/// The node of the hub. If there are several, it is the first.
pub const HUB: NodeId = NodeId(0);

pub(crate) type Cx<'a> = Context<'a, Cluster>;

/// A node of the cluster.
#[derive(Clone, Debug, Serialize)]
pub enum Cluster {
    /// The hub, which assigns tasks to workers.
    Hub(Box<HubNode>),
    /// A worker, which runs tasks.
    Worker(Box<Worker>),
    /// An untrusted worker.
    Byzantine(Box<Byzantine>),
}

impl Cluster {
    /// The hub's node, if this is the hub.
    #[must_use]
    pub fn hub(&self) -> Option<&HubNode> {
        match self {
            Self::Hub(hub_node) if hub_node.is_hub() => Some(hub_node),
            _ => None,
        }
    }

    /// The worker, if this node is one.
    #[must_use]
    pub fn worker(&self) -> Option<&Worker> {
        match self {
            Self::Hub(hub_node) => hub_node.worker.as_deref(),
            Self::Worker(worker) => Some(worker),
            Self::Byzantine(byzantine) => Some(byzantine.worker()),
        }
    }

    fn worker_mut(&mut self) -> Option<&mut Worker> {
        match self {
            Self::Hub(hub_node) => hub_node.worker.as_deref_mut(),
            Self::Worker(worker) => Some(worker),
            Self::Byzantine(byzantine) => Some(&mut byzantine.worker),
        }
    }
}

impl Protocol for Cluster {
    const VERSION: u16 = 10;
    const OLDEST: u16 = 9;
    const EARLIEST: u16 = 3;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Record;
    type Notice = Notice;
    type Job = Job;
    type Outcome = JobOutcome;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        match config.saboteur(me) {
            _ if config.is_hub(me) || config.parameters.any_hub => {
                Self::Hub(Box::new(HubNode::new(config, me)))
            }
            None => Self::Worker(Box::new(Worker::new(config, me))),
            Some(conduct) => Self::Byzantine(Box::new(Byzantine::new(config, me, conduct))),
        }
    }

    fn step(&mut self, mut input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        if let Input::Start { log } = &mut input {
            self.take_replaced_disks(log);
        }
        match (input, self) {
            (Input::Message { from, message, blob }, node) if message.is_signal() => {
                node.on_signal(from, message, blob.as_ref(), cx)
            }
            (Input::Command { id, command: Command::Drain }, node) => node.drain(Some(id), cx),
            (Input::Timer { timer: Timer::Leave }, node) => node.drain(None, cx),
            (input, Self::Hub(hub_node)) => hub_node.step_with_worker(input, cx),
            (input, Self::Worker(worker)) => worker.step(input, cx),
            (input, Self::Byzantine(byzantine)) => byzantine.step(input, cx),
        }
    }

    fn role(&self) -> &'static str {
        match self {
            Self::Hub(hub_node) if hub_node.log().halted().is_some() => "halted",
            Self::Hub(hub_node) if !hub_node.is_hub() => "worker",
            Self::Hub(hub_node) if !hub_node.is_replicated() || hub_node.log().leads() => "hub",
            Self::Hub(_) => "standby",
            Self::Worker(_) => "worker",
            Self::Byzantine(_) => "saboteur",
        }
    }

    fn wants_job(&self, job: &Job) -> bool {
        match self {
            Self::Hub(hub_node) => hub_node.wants_job(job),
            Self::Worker(worker) => worker.wants(job),
            Self::Byzantine(byzantine) => byzantine.worker().wants(job),
        }
    }

    fn job_permitted_until(&self, job: &Job) -> Option<Time> {
        self.worker()?.permitted_until(job.copy)
    }

    fn wants_stream(&self, message: &Message) -> bool {
        self.lacks(message)
    }

    fn record_of_replaced_disks(count: u32) -> Option<Record> {
        Some(Record::ReplacedDisks(count))
    }

    fn leave_timer() -> Option<Timer> {
        Some(Timer::Leave)
    }

    fn is_lazy(record: &Self::Record) -> bool {
        matches!(record, Record::Log(record) if record.is_note())
    }

    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        replication::Record::of_occasion(occasion).map(Record::Log)
    }
}

impl EmbedsLog for Cluster {
    type Machine = ReplicatedHub;

    fn embedded_log(&self) -> Option<&Embedded<ReplicatedHub, impl Sized>> {
        // With `any_hub`, a worker has a replica, too, which is not a member.
        if let Self::Hub(hub_node) = self { Some(&hub_node.log) } else { None }
    }

    fn wrap_message(message: MessageOf<ReplicatedHub>) -> Message {
        Message::Log(Box::new(message))
    }

    fn wrap_timer(timer: replication::Timer) -> Timer {
        Timer::Log(timer)
    }

    fn wrap_record(record: replication::Record<Arc<Change>>) -> Self::Record {
        Record::Log(record)
    }

    fn wrap_notice(notice: replication::Notice) -> Notice {
        Notice::Log(notice)
    }

    fn log_message(message: &Message) -> Option<&MessageOf<ReplicatedHub>> {
        if let Message::Log(message) = message { Some(message) } else { None }
    }

    fn log_notice(notice: &Notice) -> Option<&replication::Notice> {
        if let Notice::Log(notice) = notice { Some(notice) } else { None }
    }
}

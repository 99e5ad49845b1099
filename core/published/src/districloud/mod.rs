//! DistriCloud: a hub assigns tasks to nodes by fit and trust, and accepts the answer that the greatest trust
//! supports.
//!
//! This is a *faithful* model of the platform in the thesis "Components for a Decentralized Cloud" (Dragos),
//! including its flaws. Node 0 is the hub.
//!
//! Each other node works in rounds: it sends a heartbeat, asks the hub for a task, does it, returns the
//! output, and sleeps. It sends no heartbeats while it works. The hub keeps tasks and assignments on a
//! `Board`. A periodic orchestration `pass` moves a few tasks to the active queue, and assigns each to as
//! many nodes as it asks for. When all of them have answered, the hub accepts the answer with the greatest trust,
//! if that is at least 60 % of all. It then raises or lowers the trust in these nodes. Nodes that were silent
//! for too long lose their assignments. Clients only get the number of their task.
//!
//! [`Parameters`] has a switch for each flaw, on by default:
//!
//! - `unread_capacity`: heartbeats carry keys that the scheduler does not read. So after its first heartbeat,
//!   a node counts as having no free capacity, and all nodes fit a task equally well.
//! - `oldest_heartbeat`: the rule `fifo` prefers the node that was silent for the longest time, but working
//!   nodes are silent.
//! - `blind_fit`: a node that is too small counts as much as one that is too large by the same amount.
//! - `short_completion`: a task is complete when all its assignments have answers, even if a silent node lost
//!   its assignment before. Then answers are missing, and the hub never continues the task.
//!
//! The hub evaluates answers with the policy `districloud` of [`trust`](seedbed_core_tasks::trust), which is
//! the same rule. The rest has its own code here, because the hub of [`scheduler`](seedbed_core_tasks) reserves
//! capacity, and this one does not. [`Rule`] offers the original's two scheduling rules and some others, for
//! the same hub.
//!
//! Deviations from the original: its database outlives a crash of the hub; here the hub keeps everything in
//! memory, and is not meant to crash. The thesis does not say which assignments of a silent node are deleted:
//! here, those without an answer. The hub knows all nodes before their first heartbeat. A node that gets no
//! answer to its request sleeps, and continues with its next round.

mod board;
mod draw;
mod hub;
mod messages;
mod node;
mod parameters;
mod pass;
mod probe;
mod published;
mod subject;
mod task;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use seedbed_contract::{Context, InputOf, Never, NodeId, Protocol};
use serde::Serialize;

pub use board::{Board, Member};
pub use hub::Hub;
pub use messages::{Command, Message, Notice, Refusal, Reply, Spec, TaskId, Timer};
pub use node::CloudNode;
pub use parameters::{Config, Load, Parameters, Rule};
pub use probe::DistriCloudProbe;
pub use published::PublishedFigures;
pub use task::{Output, State, Task};

/// The hub, which keeps tasks and trust.
pub const HUB: NodeId = NodeId(0);
/// The maximum number of tasks that the hub keeps at the same time.
pub const TASKS_MAX: usize = 1 << 17;
/// The maximum number of nodes that a task may ask for.
pub const OVERLAP_MAX: u32 = 64;

type Cx<'a> = Context<'a, DistriCloud>;

/// The hub or a node of the cloud.
#[derive(Clone, Debug, Serialize)]
#[allow(clippy::large_enum_variant)] // There is one hub.
pub enum DistriCloud {
    /// The hub, node 0.
    Hub(Hub),
    /// Every other node.
    Node(CloudNode),
}

impl DistriCloud {
    /// The state of the hub, if this node is the hub.
    #[must_use]
    pub fn hub(&self) -> Option<&Hub> {
        match self {
            Self::Hub(hub) => Some(hub),
            Self::Node(_) => None,
        }
    }

    /// The state of the node, if this is not the hub.
    #[must_use]
    pub fn node(&self) -> Option<&CloudNode> {
        match self {
            Self::Hub(_) => None,
            Self::Node(node) => Some(node),
        }
    }
}

impl Protocol for DistriCloud {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = Never;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, me: NodeId) -> Self {
        match me {
            HUB => Self::Hub(Hub::new(config)),
            _ => Self::Node(CloudNode::new(config, me)),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match self {
            Self::Hub(hub) => hub.step(input, cx),
            Self::Node(node) => node.step(input, cx),
        }
    }

    fn role(&self) -> &'static str {
        match self {
            Self::Hub(_) => "hub",
            Self::Node(_) => "node",
        }
    }
}

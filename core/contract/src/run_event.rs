//! What a probe sees besides an [`Observation`](crate::Observation): steps, pauses, and requests as their clients see them.

use super::split::MetricPart;
use super::{BlobId, CommandId, Duration, NodeId, Protocol, Time};

/// An event for [`Probe::on_event`](crate::Probe::on_event). `seedbed explore` has no time and no clients, and sends none.
#[derive(Debug)]
#[non_exhaustive]
pub enum RunEvent<'a, P: Protocol> {
    /// The first event of a run, before any observation. A probe that does not get it gets no other `RunEvent` either, and should
    /// leave the metrics that need them without a value.
    Began {
        /// The end of the warm-up, or zero.
        measured_from: Time,
    },
    /// A node has taken a step, with or without effects. The view shows its new state, and the step's observations follow.
    Stepped {
        /// The node.
        node: NodeId,
    },
    /// A node is frozen. It keeps its state, and takes no step until it resumes or goes down.
    Paused {
        /// The node.
        node: NodeId,
    },
    /// A paused node runs again. A pause that ends with a crash has no such event.
    Resumed {
        /// The node.
        node: NodeId,
    },
    /// The outcome of a request of `[workload]` is certain. Only a probe with [`SEES_REQUESTS`](crate::Probe::SEES_REQUESTS) gets this.
    ///
    /// Each request has one such event; those that are still open come just before the end of the run. A reply may still be on its way
    /// to the client, so the events are not sorted by [`Request::ended`].
    RequestEnded {
        /// The request's client, times and outcome.
        request: &'a Request,
        /// What the client asked for.
        command: &'a P::Command,
        /// The last reply that reached the client.
        reply: Option<&'a P::Reply>,
    },
    /// Follows [`Began`](Self::Began) in the simulator, which alone sends the next two events.
    Simulated,
    /// A node is about to go down, and the view still has its state.
    Stopping {
        /// The node.
        node: NodeId,
    },
    /// [`View::blob`](crate::View::blob) may have another answer for this blob at some node. Faults have no such event.
    BlobChanged {
        /// The blob.
        id: BlobId,
    },
    /// A fault has erased or restored the disk of a node, which may have been down before.
    DiskReplaced {
        /// The node.
        node: NodeId,
    },
    /// A command of `[workload]` has reached its node.
    #[doc(hidden)]
    CommandArrived {
        /// The command.
        command: &'a P::Command,
        /// Where the command comes from.
        sender: Sender,
    },
    /// The scenario names parts of the protocol's metrics. This comes before any observation.
    #[doc(hidden)]
    PartsAsked {
        /// The parts. The findings declare each of them.
        parts: &'a [MetricPart],
    },
}

/// The client that has sent a command.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Sender {
    /// The position of the client's `[[workload]]`, from 0.
    pub workload: u32,
    /// The request of which the command is an attempt.
    pub request: crate::CommandId,
    /// Whether the client is one of a closed workload, and so has further requests.
    pub has_session: bool,
    /// The number of consecutive keys that a read of this workload stands for.
    pub keys_per_read: u32,
    /// The time that the command has taken from the client to its node.
    pub way_there: Duration,
    /// The time that a reply takes from the node to the client.
    pub way_back: Duration,
}

// A derive would demand `P: Copy`.
impl<P: Protocol> Clone for RunEvent<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for RunEvent<'_, P> {}

/// One operation of a client, with all its attempts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Request {
    /// The ID of the request's command. A client that retries gives each attempt another ID.
    pub id: CommandId,
    /// The position of the request's `[[workload]]`, from 0.
    pub workload: u32,
    /// The client within the request's workload, as in [`Turn::client`](crate::Turn::client).
    pub client: u64,
    /// The node to which the last attempt went.
    pub node: Option<NodeId>,
    /// When the client sent the request.
    pub began: Time,
    /// When the client learns the outcome, or gives up. For an open request, the end of the run.
    pub ended: Time,
    /// What became of the request.
    pub outcome: RequestOutcome,
    /// Whether the request is measured. False if it began in the warm-up, whenever it ended.
    pub is_measured: bool,
}

impl Request {
    /// An open, measured request of the first client.
    #[must_use]
    pub const fn new(id: CommandId, began: Time) -> Self {
        let outcome = RequestOutcome::Open;
        Self { id, workload: 0, client: 0, node: None, began, ended: began, outcome, is_measured: true }
    }
}

/// What became of a [`Request`].
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
#[non_exhaustive]
pub enum RequestOutcome {
    /// The client got what it asked for.
    Succeeded,
    /// A reply said that it failed, or a stateful client decided so.
    Failed,
    /// The node was down.
    NodeDown,
    /// `workload.to` selected no node.
    NoTarget,
    /// The client gave up waiting.
    TimedOut,
    /// The client was still waiting when the run ended.
    Open,
}

impl RequestOutcome {
    /// Whether the metric `failed` counts the request.
    #[must_use]
    pub const fn is_failure(self) -> bool {
        !matches!(self, Self::Succeeded | Self::Open)
    }
}

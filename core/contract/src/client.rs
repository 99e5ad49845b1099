//! Stateful clients: they see their replies, and may send several commands for one operation.

use super::ready::Claim;
use super::{Dice, Duration, NodeId, Protocol, Time, Turn};

/// A client as a state machine. [`Subject::client`](super::Subject::client) makes one.
///
/// The workload decides when an *operation* of the client begins. The operation lasts until the client
/// [finishes](ClientContext::finish) it, or until the workload's `timeout`. Latencies and the check `linearizable` count whole
/// operations. A client of a closed workload keeps its state from one operation to the next.
///
/// # Example
/// A client that asks one node after the other, until it gets a reply within 100 ms:
///
/// ```
/// use seedbed_contract::{Client, ClientContext, ClientInput, Duration, NodeId, Protocol};
///
/// #[derive(Clone, Default)]
/// struct InTurn {
///     node: u32,
/// }
///
/// impl<P: Protocol> Client<P> for InTurn {
///     fn step(&mut self, input: ClientInput<P::Reply>, cx: &mut ClientContext<'_, P>) {
///         match input {
///             ClientInput::Reply { reply, .. } => return cx.finish(reply),
///             ClientInput::Timer => self.node = (self.node + 1) % cx.nodes,
///             ClientInput::Begin => {}
///             ClientInput::Refused { .. } => return,
///         }
///         cx.send(NodeId(self.node), cx.command.clone());
///         cx.set(Duration::from_millis(100));
///     }
/// }
/// ```
pub trait Client<P: Protocol>: CloneClient<P> + Send {
    /// Handles one input. Like the step of a node, it must depend on nothing but its state and its arguments.
    fn step(&mut self, input: ClientInput<P::Reply>, cx: &mut ClientContext<'_, P>);
}

/// Lets a world be copied with its clients. Each client that is `Clone` has it.
pub trait CloneClient<P: Protocol> {
    /// A copy of the client.
    fn clone_client(&self) -> Box<dyn Client<P>>;
}

impl<P: Protocol, C: Client<P> + Clone + 'static> CloneClient<P> for C {
    fn clone_client(&self) -> Box<dyn Client<P>> {
        Box::new(self.clone())
    }
}

impl<P: Protocol> Clone for Box<dyn Client<P>> {
    fn clone(&self) -> Self {
        (**self).clone_client()
    }
}

/// What happens to a client during an operation.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ClientInput<R> {
    /// The operation begins.
    Begin,
    /// A node has replied to a command of this operation. It may reply several times to one command, which makes a stream.
    Reply {
        /// The node.
        from: NodeId,
        /// The node's reply.
        reply: R,
    },
    /// A command has found its node down, so it has had no effect.
    Refused {
        /// The node.
        by: NodeId,
    },
    /// The client's timer has fired.
    Timer,
}

/// What a step of a client may use, and what it has asked for.
#[derive(Debug)]
#[non_exhaustive]
pub struct ClientContext<'a, P: Protocol> {
    /// The time since the run began.
    pub now: Time,
    /// The number of nodes.
    pub nodes: u32,
    /// The nodes that the workload's key `to` selects at this moment. There may be none.
    pub targets: &'a [NodeId],
    /// The command that [`Subject::command`](super::Subject::command) has made for this operation.
    pub command: &'a P::Command,
    /// The numbers of the operation and of its client.
    pub turn: Turn,
    /// The random draws of this step.
    pub dice: Dice<'a>,
    /// What the step has asked for, in order.
    pub effects: Vec<ClientEffect<P>>,
}

/// What a step of a client can ask for. The methods of [`ClientContext`] describe each.
#[derive(Debug)]
pub enum ClientEffect<P: Protocol> {
    /// See [`ClientContext::send`].
    Send(NodeId, P::Command),
    /// See [`ClientContext::set`].
    SetTimer(Duration),
    /// See [`ClientContext::claim`].
    Claim(Claim),
    /// See [`ClientContext::finish`].
    Finish(P::Reply),
    /// See [`ClientContext::give_up`].
    GiveUp,
}

impl<'a, P: Protocol> ClientContext<'a, P> {
    /// Makes the context of one step. Only drivers and unit tests need this.
    pub const fn new(
        now: Time,
        nodes: u32,
        targets: &'a [NodeId],
        command: &'a P::Command,
        turn: Turn,
        dice: Dice<'a>,
    ) -> Self {
        Self { now, nodes, targets, command, turn, dice, effects: Vec::new() }
    }

    /// Sends a command to a node. For the check `linearizable`, the first command of an operation says what the operation is.
    pub fn send(&mut self, to: NodeId, command: P::Command) {
        self.effects.push(ClientEffect::Send(to, command));
    }

    /// Sets the client's only timer, in the place of an earlier one. It ends with the operation.
    pub fn set(&mut self, after: Duration) {
        self.effects.push(ClientEffect::SetTimer(after));
    }

    /// Tells the [built-in checks](super::ready) what the client has seen, such as the next position of a feed.
    pub fn claim(&mut self, claim: Claim) {
        self.effects.push(ClientEffect::Claim(claim));
    }

    /// Ends the operation with this reply as its result. Later replies do not reach the client.
    pub fn finish(&mut self, reply: P::Reply) {
        self.effects.push(ClientEffect::Finish(reply));
    }

    /// Ends the operation as failed. Nobody knows whether its commands have had an effect.
    pub fn give_up(&mut self) {
        self.effects.push(ClientEffect::GiveUp);
    }
}

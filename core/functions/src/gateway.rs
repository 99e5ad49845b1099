//! The calls of a node's clients, until each has its one answer.

#[cfg(test)]
mod tests;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::progress::MIN_PEER_RATE;
use seedbed_contract::{Blob, CommandId, Duration, NodeId, Time};
use seedbed_core_log::Command;
use seedbed_core_log::mesh::HEARTBEAT;
use serde::Serialize;

use super::node::Waiter;
use super::{Call, CallError, Cx, Function, FunctionNode, Header, Query, Reply};

/// The maximum number of open calls of a gateway, and of waiting calls of a worker.
pub(super) const OPEN_CALLS_MAX: usize = 4096;
/// The maximum number of bytes of inputs that a gateway or a worker holds.
pub(super) const OPEN_BYTES_MAX: u64 = 256 << 20;
/// How often a gateway sends the call of a repeatable function.
pub(super) const ATTEMPTS_MAX: u8 = 3;
/// A gateway waits this many heartbeats longer than a call may wait and run.
const GRACE_HEARTBEATS: u64 = 4;

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Gateway {
    /// The calls without an answer, by their numbers.
    open: OrderedMap<u64, Open>,
    /// The bytes of their inputs.
    bytes: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Open {
    id: CommandId,
    call: Call,
    input: Blob,
    attempts: u8,
    /// The latest attempt. There is none while the directory looks the function up.
    sent: Option<Attempt>,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct Attempt {
    function: Function,
    worker: NodeId,
    deadline: Time,
}

impl FunctionNode {
    /// Takes the call of a client. Only a function that is not built in needs the directory.
    pub(super) fn call(
        &mut self,
        id: CommandId,
        built_in: Option<Function>,
        call: Call,
        input: Blob,
        cx: &mut Cx<'_>,
    ) {
        if self.gateway.open.len() >= OPEN_CALLS_MAX || input.length() > OPEN_BYTES_MAX - self.gateway.bytes {
            return cx.reply_now(id, Reply::Refused(CallError::Busy));
        }
        let number = self.mesh.next_number();
        let name = call.name.clone();
        self.gateway.bytes += input.length();
        self.gateway.open.insert(number, Open { id, call, input, attempts: 0, sent: None });
        match built_in {
            Some(function) => self.dispatch(number, function, cx),
            None => self.ask(Waiter::Gateway(number), Command::Query(Query::Find(name)), cx),
        }
    }

    /// Draws some nodes, and sends the call to the one with the least load.
    pub(super) fn dispatch(&mut self, number: u64, function: Function, cx: &mut Cx<'_>) {
        let mut nodes = self.statuses(cx.me);
        let parameters = &self.config.parameters;
        let Some(open) = self.gateway.open.get_mut(&number) else { return };
        nodes.retain(|(node, _)| parameters.workers.is_none_or(|workers| node.0 < workers));
        cx.dice.shuffle(&mut nodes);
        let to = nodes
            .iter()
            .take(parameters.choices as usize)
            .min_by_key(|(_, status)| status.load)
            .map_or(cx.me, |(node, _)| *node);
        // The gateway counts the call itself, until the node reports its load again.
        if let Some(status) = self.mesh.status_mut(to) {
            status.load += 1;
        }
        // The open inputs may all be ahead of this one on a narrow link, and as many bytes of outputs may come back.
        let transfers = Duration::from_secs(2 * self.gateway.bytes / MIN_PEER_RATE);
        let deadline =
            cx.now + transfers + parameters.patience + function.limits.time + HEARTBEAT * GRACE_HEARTBEATS;
        open.sent = Some(Attempt { function, worker: to, deadline });
        open.attempts += 1;
        let header = Header::Input(number, open.call.clone(), function);
        let input = open.input.clone();
        self.send(to, header, input, cx);
    }

    /// Ends a call, unless it has ended already.
    pub(super) fn answer(&mut self, number: u64, reply: Reply, cx: &mut Cx<'_>) {
        if let Some(open) = self.gateway.open.remove(&number) {
            self.gateway.bytes -= open.input.length();
            // These refusals say that the function has not run, but an earlier attempt may have.
            let is_refused = matches!(reply, Reply::Refused(CallError::Busy | CallError::Log(_)));
            let reply = if is_refused && open.attempts > 1 { Reply::Refused(CallError::Lost) } else { reply };
            cx.reply_now(open.id, reply);
        }
    }

    /// Repeats or ends the calls at these nodes, and ends those that are late.
    pub(super) fn give_up(&mut self, lost: &[NodeId], cx: &mut Cx<'_>) {
        let mut ended = Vec::new();
        for (number, open) in self.gateway.open.iter() {
            let Some(Attempt { function, worker, deadline }) = open.sent else { continue };
            let is_lost = lost.contains(&worker);
            if is_lost || deadline <= cx.now {
                let may_repeat = is_lost && function.repeatable && open.attempts < ATTEMPTS_MAX;
                ended.push((*number, function, may_repeat));
            }
        }
        for (number, function, may_repeat) in ended {
            if may_repeat {
                self.dispatch(number, function, cx);
            } else {
                // No worker counts this call.
                self.worker.status.failed += 1;
                self.answer(number, Reply::Refused(CallError::Lost), cx);
            }
        }
    }
}

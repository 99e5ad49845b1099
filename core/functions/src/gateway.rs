//! The calls of a node's clients, until each has its one answer.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId, NodeId, Time};
use seedbed_core_log::Command;
use seedbed_core_log::mesh::HEARTBEAT;
use serde::Serialize;

use super::node::Waiter;
use super::{Call, CallError, Cx, Function, Header, Query, Reply, Services};

/// The open calls of a gateway or a worker, and the bytes of their inputs.
pub(super) const OPEN_MAX: (usize, u64) = (4096, 256 << 20);
pub(super) const ATTEMPTS_MAX: u8 = 3;

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Gateway {
    open: OrderedMap<u64, Open>,
    bytes: u64,
}

#[derive(Clone, Debug, Serialize)]
struct Open {
    id: CommandId,
    call: Call,
    input: Blob,
    attempts: u8,
    /// With its deadline.
    sent: Option<(Function, NodeId, Time)>,
}

impl Services {
    pub(super) fn call(
        &mut self,
        id: CommandId,
        built_in: Option<Function>,
        call: Call,
        input: Blob,
        cx: &mut Cx<'_>,
    ) {
        if self.gateway.open.len() >= OPEN_MAX.0 || input.length() > OPEN_MAX.1 - self.gateway.bytes {
            return cx.reply_now(id, Reply::Refused(CallError::Busy));
        }
        let (number, name) = (self.mesh.next_number(), call.name.clone());
        self.gateway.bytes += input.length();
        self.gateway.open.insert(number, Open { id, call, input, attempts: 0, sent: None });
        match built_in {
            Some(function) => self.dispatch(number, function, cx),
            None => self.ask(Waiter::Gateway(number), Command::Query(Query::Find(name)), cx),
        }
    }

    pub(super) fn dispatch(&mut self, number: u64, function: Function, cx: &mut Cx<'_>) {
        let (mut nodes, parameters) = (self.statuses(cx.me), &self.config.parameters);
        let Some(open) = self.gateway.open.get_mut(&number) else { return };
        nodes.retain(|(node, _)| parameters.workers.is_none_or(|workers| node.0 < workers));
        cx.dice.shuffle(&mut nodes);
        let to = nodes
            .iter()
            .take(parameters.choices as usize)
            .min_by_key(|(_, status)| status.load)
            .map_or(cx.me, |(node, _)| *node);
        // Until the node reports its load again.
        self.mesh.status_mut(to).into_iter().for_each(|status| status.load += 1);
        open.sent = Some((function, to, cx.now + parameters.patience + function.limits.time + HEARTBEAT * 4));
        open.attempts += 1;
        let (header, input) = (Header::Input(number, open.call.clone(), function), open.input.clone());
        self.send(to, header, input, cx);
    }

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
        let ended = self.gateway.open.iter().filter_map(|(number, open)| {
            let (function, to, _) =
                open.sent.filter(|(_, to, deadline)| lost.contains(to) || *deadline <= cx.now)?;
            Some((
                *number,
                (function.repeatable && lost.contains(&to) && open.attempts < ATTEMPTS_MAX)
                    .then_some(function),
            ))
        });
        for (number, again) in ended.collect::<Vec<_>>() {
            match again {
                Some(function) => self.dispatch(number, function, cx),
                None => {
                    // No worker counts this call.
                    self.worker.status.failed += 1;
                    self.answer(number, Reply::Refused(CallError::Lost), cx);
                }
            }
        }
    }
}

//! The calls that a node runs, first come first served.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, BlobId, NodeId, Time};
use seedbed_core_log::Command;
use serde::Serialize;

use super::gateway::{OPEN_BYTES_MAX, OPEN_CALLS_MAX};
use super::node::Waiter;
use super::{Call, CallError, Cx, Function, FunctionNode, Header, Job, Notice, Query, Status};

/// A worker keeps this many modules, so that it need not ask the directory for each call.
const MODULES_KEPT: usize = 8;

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Worker {
    pub(super) status: Status,
    waiting: VecDeque<Run>,
    /// The calls that have a slot, by this node's numbers for them.
    running: OrderedMap<u64, Run>,
    /// The bytes of the inputs of all these calls.
    bytes: u64,
    /// The last used first.
    modules: VecDeque<Module>,
}

#[derive(Clone, Debug, Serialize)]
struct Module {
    id: BlobId,
    pieces: Vec<Bytes>,
}

#[derive(Clone, Debug, Serialize)]
struct Run {
    gateway: NodeId,
    /// The gateway's number for the call.
    gateway_number: u64,
    call: Call,
    function: Function,
    input: Blob,
    arrived: Time,
}

impl FunctionNode {
    pub(super) fn accept(
        &mut self,
        gateway: NodeId,
        gateway_number: u64,
        call: Call,
        function: Function,
        input: Blob,
        cx: &mut Cx<'_>,
    ) {
        let worker = &mut self.worker;
        worker.status.load += 1;
        worker.status.accepted += 1;
        worker.bytes += input.length();
        let run = Run { gateway, gateway_number, call, function, input, arrived: cx.now };
        if worker.waiting.len() < OPEN_CALLS_MAX && worker.bytes <= OPEN_BYTES_MAX {
            worker.waiting.push_back(run);
        } else {
            self.finish(&run, Err(CallError::Busy), cx);
        }
    }

    /// Gives the free slots to the calls that have waited longest.
    pub(super) fn fill_slots(&mut self, cx: &mut Cx<'_>) {
        while self.worker.running.len() < self.config.parameters.slots as usize
            && let Some(run) = self.worker.waiting.pop_front()
        {
            let number = self.mesh.next_number();
            let function = run.function;
            let name = run.call.name.clone();
            self.worker.running.insert(number, run);
            let Some(id) = function.module else {
                // The function is a part of the program.
                self.run(number, function, Vec::new(), cx);
                continue;
            };
            match self.worker.modules.iter().find(|module| module.id == id) {
                Some(module) => self.run(number, function, module.pieces.clone(), cx),
                None => self.ask(Waiter::Worker(number), Command::Query(Query::Module(name)), cx),
            }
        }
    }

    /// If the function was replaced while the call waited, the new one may run.
    pub(super) fn run(&mut self, number: u64, function: Function, module: Vec<Bytes>, cx: &mut Cx<'_>) {
        let Worker { running, modules, .. } = &mut self.worker;
        let Some(Run { call, input, function: asked, .. }) = running.get(&number).cloned() else { return };
        if let Some(refusal) = self.log.halted() {
            return self.end_run(number, Err(CallError::Log(refusal)), cx);
        }
        if asked.repeatable && !function.repeatable {
            // The gateway would send the call again if this node fails.
            return self.end_run(number, Err(CallError::Busy), cx);
        }
        if let Some(id) = function.module {
            modules.retain(|other| other.id != id);
            modules.push_front(Module { id, pieces: module.clone() });
            modules.truncate(MODULES_KEPT);
        }
        cx.notify(Notice::Began(input.id(), function.repeatable));
        cx.run(Job::Run { number, call, function: function.into(), module, input });
    }

    pub(super) fn end_run(&mut self, number: u64, output: Result<Blob, CallError>, cx: &mut Cx<'_>) {
        if let Some(run) = self.worker.running.remove(&number) {
            self.finish(&run, output, cx);
        }
    }

    /// A function that hangs keeps its slot, because it keeps its thread.
    pub(super) fn refuse_late_calls(&mut self, cx: &mut Cx<'_>) {
        let (now, patience) = (cx.now, self.config.parameters.patience);
        while let Some(run) = self.worker.waiting.pop_front_if(|run| now.since(run.arrived) >= patience) {
            self.finish(&run, Err(CallError::Busy), cx);
        }
    }

    fn finish(&mut self, run: &Run, output: Result<Blob, CallError>, cx: &mut Cx<'_>) {
        let Worker { status, bytes, .. } = &mut self.worker;
        status.load -= 1;
        *bytes -= run.input.length();
        if output.is_ok() {
            status.completed += 1;
            status.total_us += cx.now.since(run.arrived).as_nanos() / 1000;
        } else {
            status.failed += 1;
        }
        let header = Header::Output(run.gateway_number, output.clone().err(), *status);
        self.send(run.gateway, header, output.unwrap_or_else(|_| Blob::new([])), cx);
    }
}

//! The raw tables that each run has, whatever its protocol: requests, nodes, links and messages.

use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{NodeCpu, NodeId, Observation, RequestOutcome, Subject, Time, View, Wire};
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Disturbance, TOTAL_LOSS};

use crate::common::raw_folder::RawFolder;
use crate::plan::Plan;
use crate::workload::ended::Ended;

const REQUESTS: RawTable = RawTable::new(
    "requests",
    &["request", "workload", "client", "node", "kind", "began_ns", "ended_ns", "outcome", "reason"],
);
const NODES: RawTable = RawTable::new("nodes", &["node", "state", "from_ns", "to_ns", "cores", "speed"]);
const LINKS: RawTable = RawTable::new("links", &["from", "to", "state", "from_ns", "to_ns"]);
const MESSAGES: RawTable = RawTable::new("messages", &["at_ns", "from", "to", "kind", "bytes", "true_kind"]);

const NODE_UP: &str = "up";
const NODE_PAUSED: &str = "paused";
const NODE_DOWN: &str = "down";
const LINK_CUT: &str = "cut";
const LINK_LOST: &str = "lost";
const LINK_DEGRADED: &str = "degraded";

pub(crate) struct RunTables {
    /// The [kind](Wire::kind) of the next message that is sent.
    pub(crate) next_kind: Option<&'static str>,
    folder: RawFolder,
    nodes: Vec<NodeInterval>,
    link_faults: Vec<LinkFault>,
}

#[derive(Clone, Copy)]
struct NodeInterval {
    state: &'static str,
    since: Time,
}

/// A link fault that is still active. Its pairs of nodes are expanded only when its rows are written, because they may be millions.
struct LinkFault {
    number: u64,
    from: Vec<NodeId>,
    to: Vec<NodeId>,
    state: &'static str,
    since: Time,
}

impl RunTables {
    pub(crate) fn new(plan: &Plan, mut folder: RawFolder) -> Self {
        [REQUESTS, NODES, LINKS, MESSAGES].iter().for_each(|table| folder.declare(table));
        folder.note_warm_up(Time::ZERO + plan.warmup);
        let network = &plan.setup.network;
        let nodes = || (0..plan.setup.nodes).map(NodeId);
        if network.has_dead_links() {
            for from in nodes() {
                for to in nodes().filter(|to| !network.carries_messages(from, *to)) {
                    folder.write(
                        &LINKS,
                        &[from.into(), to.into(), LINK_LOST.into(), Time::ZERO.into(), None::<Time>.into()],
                    );
                }
            }
        }
        let before_start = NodeInterval { state: NODE_DOWN, since: Time::ZERO };
        Self {
            next_kind: None,
            folder,
            nodes: nodes().map(|_| before_start).collect(),
            link_faults: Vec::new(),
        }
    }

    #[cold]
    pub(crate) fn observe<P: Subject>(&mut self, what: &Observation<'_, P>, view: &dyn View<P>) {
        let now = view.now();
        match *what {
            Observation::Sent { from, to, message } => {
                let kind = self.next_kind.take();
                let row =
                    [now.into(), from.into(), to.into(), kind.into(), message.size().into(), kind.into()];
                self.folder.write(&MESSAGES, &row);
            }
            Observation::Up { node, .. } => self.set_node_state(node, NODE_UP, now, view.node_cpu(node)),
            Observation::Down { node } => self.set_node_state(node, NODE_DOWN, now, view.node_cpu(node)),
            Observation::Healed => self.end_link_faults(&|_| true, Some(now)),
            Observation::End => {
                for node in (0..view.nodes()).map(NodeId) {
                    self.write_node_interval(node, None, view.node_cpu(node));
                }
                self.end_link_faults(&|_| true, None);
            }
            _ => {}
        }
    }

    /// Records the run's end time in the folder. Call it after all writers have seen the end.
    pub(crate) fn record_end(&self, end: Time) {
        self.folder.note_end(end);
    }

    pub(crate) fn set_paused(&mut self, node: NodeId, is_paused: bool, now: Time, cpu: Option<NodeCpu>) {
        self.set_node_state(node, if is_paused { NODE_PAUSED } else { NODE_UP }, now, cpu);
    }

    pub(crate) fn on_fault(&mut self, action: &Action, now: Time) {
        match action {
            Action::Disturb { number, from, to, how } => {
                let state = match how {
                    Disturbance::Cut => LINK_CUT,
                    Disturbance::Loss(TOTAL_LOSS) => LINK_LOST,
                    Disturbance::Loss(_) | Disturbance::Delay(_) => LINK_DEGRADED,
                };
                self.link_faults.push(LinkFault {
                    number: *number,
                    from: from.to_vec(),
                    to: to.to_vec(),
                    state,
                    since: now,
                });
            }
            Action::Calm { number } => self.end_link_faults(&|fault| fault.number == *number, Some(now)),
            _ => {}
        }
    }

    pub(crate) fn write_request(&mut self, Ended { request, kind, reason }: &Ended) {
        let outcome = match request.outcome {
            RequestOutcome::Succeeded => "succeeded",
            RequestOutcome::TimedOut => "timed-out",
            RequestOutcome::Open => "open",
            _ => "failed",
        };
        let row = [
            request.id.0.into(),
            request.workload.into(),
            request.client.into(),
            request.node.into(),
            (*kind).into(),
            request.began.into(),
            (request.outcome != RequestOutcome::Open).then_some(request.ended).into(),
            outcome.into(),
            reason.as_deref().into(),
        ];
        self.folder.write(&REQUESTS, &row);
    }

    fn set_node_state(&mut self, node: NodeId, state: &'static str, now: Time, cpu: Option<NodeCpu>) {
        // The second twin of a Byzantine node has no rows. A node with a damaged log goes down without having been up.
        if self.nodes.get(node.0 as usize).is_none_or(|interval| interval.state == state) {
            return;
        }
        let before = self.nodes[node.0 as usize];
        let is_start_at_zero = now == Time::ZERO && before.state == NODE_DOWN;
        let is_paused_start = state == NODE_PAUSED && before.since == now;
        if !is_start_at_zero && !is_paused_start {
            self.write_node_interval(node, Some(now), cpu);
        }
        self.nodes[node.0 as usize] = NodeInterval { state, since: now };
    }

    fn write_node_interval(&mut self, node: NodeId, end: Option<Time>, cpu: Option<NodeCpu>) {
        let NodeInterval { state, since } = self.nodes[node.0 as usize];
        let cores = cpu.map(|cpu| cpu.cores);
        let speed = cpu.map(|cpu| cpu.speed);
        self.folder.write(
            &NODES,
            &[node.into(), state.into(), since.into(), end.into(), cores.into(), speed.into()],
        );
    }

    fn end_link_faults(&mut self, is_over: &dyn Fn(&LinkFault) -> bool, end: Option<Time>) {
        for fault in self.link_faults.extract_if(.., |fault| is_over(fault)) {
            for &from in &fault.from {
                for &to in fault.to.iter().filter(|to| **to != from) {
                    self.folder.write(
                        &LINKS,
                        &[from.into(), to.into(), fault.state.into(), fault.since.into(), end.into()],
                    );
                }
            }
        }
    }
}

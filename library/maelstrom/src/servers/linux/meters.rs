//! The figures of a run that no check of the servers depends on: elections, output, scripts and writes.

use std::sync::Arc;

use seedbed_contract::{Findings, Metric, NodeId, Observation, RunEvent, Stopwatch, View};
use seedbed_library::opaque::{Notice, Opaque};

use super::cluster::Cluster;
use super::elections::Elections;
use super::model_limits::ModelLimits;
use super::node::ServerNode;
use super::onlooker::{EXITED, STARTED};
use super::output_metrics::{self, OutputMeter, Reading};
use super::server::Server;

const SCRIPT: Metric = Metric::samples(
    "script_ms",
    "ms",
    "from the start of each script to its exit; censored if the run or a crash came first",
);
const SERVER_WRITES: Metric = Metric::total(
    "server_writes",
    "",
    "writes and sends from one server to another; handshakes, acknowledgements, retransmissions and the traffic of clients \
     do not count",
);

/// Those that a scenario can have. Without a scenario, all.
pub(super) fn metrics(cluster: &Cluster) -> Vec<Metric> {
    let mut metrics = Elections::metrics(cluster);
    if cluster.is_for_listing() || cluster.nodes().any(|node| cluster.server(node).is_script) {
        metrics.push(SCRIPT);
    }
    metrics.push(SERVER_WRITES);
    metrics.extend(output_metrics::metrics(cluster));
    metrics
}

/// What a node has measured in its last step. Unlike a notice, it is no part of the digest.
#[derive(Debug, Default)]
pub(super) struct StepFigures {
    pub(super) readings: Vec<Reading>,
    /// The receiver of each write to another machine.
    pub(super) writes: Vec<NodeId>,
    /// Real CPU time, which differs from run to run. It may decide a warning, and nothing else.
    pub(super) computed: std::time::Duration,
}

/// A change of a node's program.
#[derive(Clone, Copy)]
pub(super) enum ProgramEvent {
    Started,
    /// The term is 0 if the pattern has none.
    TookRole {
        role: &'static str,
        term: u64,
    },
    Exited,
    /// Its node is down.
    Crashed,
}

impl ProgramEvent {
    pub(super) fn of(what: &Observation<'_, Opaque>, cluster: &Cluster) -> Option<(NodeId, Self)> {
        match *what {
            Observation::Down { node } => Some((node, Self::Crashed)),
            Observation::Notice { node, notice: Notice::Event { name, number } } => match name.as_str() {
                STARTED => Some((node, Self::Started)),
                EXITED => Some((node, Self::Exited)),
                role if cluster.roles.contains(&role) => Some((node, Self::TookRole { role, term: *number })),
                _ => None,
            },
            _ => None,
        }
    }
}

/// Those of the chosen nodes that are under test. They are the nodes that are no clients, if there are any. A library that
/// replicates within its process takes requests itself, and programs that all end are all scripts.
pub(super) fn nodes_under_test(cluster: &Cluster, is_chosen: impl Fn(&Server) -> bool) -> Vec<NodeId> {
    let preferences: [fn(&Server) -> bool; 3] = [|it| !it.is_client(), |it| !it.is_script, |_| true];
    let nodes = |is_preferred: fn(&Server) -> bool| -> Vec<NodeId> {
        let fits = |node: &NodeId| is_chosen(cluster.server(*node)) && is_preferred(cluster.server(*node));
        cluster.nodes().filter(fits).collect()
    };
    preferences.into_iter().map(nodes).find(|nodes| !nodes.is_empty()).unwrap_or_default()
}

#[derive(Clone)]
pub(super) struct Meters {
    cluster: Arc<Cluster>,
    /// Only with the role `leader`.
    elections: Option<Elections>,
    output: OutputMeter,
    limits: ModelLimits,
    scripts: Stopwatch<NodeId>,
    servers: Vec<NodeId>,
    server_writes: usize,
}

impl Meters {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        Self {
            elections: cluster.has_leaders().then(|| Elections::new(&cluster)),
            output: OutputMeter::new(&cluster),
            limits: ModelLimits::new(&cluster),
            scripts: Stopwatch::new(SCRIPT.name),
            servers: nodes_under_test(&cluster, |_| true),
            server_writes: 0,
            cluster,
        }
    }

    pub(super) fn observe(
        &mut self,
        what: &Observation<'_, Opaque>,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        let of_program = ProgramEvent::of(what, &self.cluster);
        if let Some(elections) = &mut self.elections {
            elections.observe(what, of_program, view, findings);
        }
        if let Some((node, event)) = of_program.filter(|(node, _)| self.cluster.server(*node).is_script) {
            match event {
                ProgramEvent::Started => self.scripts.begin(node, view.now(), findings),
                ProgramEvent::Exited => _ = self.scripts.end(&node, view.now(), findings),
                ProgramEvent::Crashed => self.scripts.give_up(&node, view.now(), findings),
                ProgramEvent::TookRole { .. } => {}
            }
        }
        match *what {
            Observation::Sent { from, to, message } => {
                self.limits.note_packet(from, to, message.as_ref().len(), &self.cluster, view);
            }
            Observation::End => {
                findings.number(SERVER_WRITES.name, self.server_writes as f64);
                self.output.finish(findings);
                self.limits.warn(&self.cluster, view.now(), findings);
            }
            _ => {}
        }
    }

    pub(super) fn on_event(
        &mut self,
        event: RunEvent<'_, Opaque>,
        view: &dyn View<Opaque>,
        findings: &mut Findings,
    ) {
        if let Some(elections) = &mut self.elections {
            elections.on_event(event, view, findings);
        }
        let RunEvent::Stepped { node } = event else { return };
        let instance = view.state(node).and_then(|state| state.instance()?.as_any()?.downcast_ref());
        let Some(StepFigures { readings, writes, computed }) = instance.map(ServerNode::figures) else {
            return;
        };
        readings.iter().for_each(|reading| self.output.note(reading, view.now(), findings));
        self.limits.note_computing(node, *computed);
        if self.servers.contains(&node) {
            self.server_writes += writes.iter().filter(|to| self.servers.contains(to)).count();
        }
    }
}

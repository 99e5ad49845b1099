//! Warns if a run meets a limit of the model that makes its figures too good: computing takes no time, and TCP has no congestion
//! control.

use std::time::{Duration, Instant};

use seedbed_contract::settings::Probability;
use seedbed_contract::{ActiveFault, FaultKind, Findings, NodeId, Time, View};
use seedbed_library::opaque::Opaque;
use seedbed_runner::common::remarks::warn_of_results;
use seedbed_runner::scenario::Scenario;
use seedbed_tracer::Machine;

use super::cluster::Cluster;

/// A transfer is large if N bytes leave at once. That is more than the first congestion window of Linux.
const LARGE_TRANSFER_BYTES: usize = 16 << 10;

/// What a program computes before its first packet arrives is its start-up, unless it is more than this.
const START_UP_MAX: Duration = Duration::from_secs(5);
/// A runtime still loads and compiles code for the first requests.
const WARM_UP: Duration = Duration::from_millis(500);
/// In real time. A look reads files in `/proc`, which would double the cost of a small step.
const BETWEEN_LOOKS: Duration = Duration::from_millis(50);

/// The settings of a scenario that decide whether a limit matters.
#[derive(Debug, Default)]
pub(super) struct ModelSettings {
    /// Whether some link loses some of its packets.
    has_loss: bool,
    has_step_for_all: bool,
    classes_with_step: Vec<String>,
}

impl ModelSettings {
    pub(super) fn of(scenario: &Scenario) -> Self {
        let is_partial = |loss: Probability| loss != Probability::NEVER && loss != Probability::ALWAYS;
        let network = &scenario.network;
        let with_step = scenario.class.iter().filter(|class| class.step.is_some());
        Self {
            has_loss: is_partial(network.loss)
                || is_partial(network.corrupt)
                || network.burst.is_some()
                || network.link.iter().any(|link| link.loss.is_some_and(is_partial) || link.burst.is_some()),
            has_step_for_all: scenario.cpu.step.is_some(),
            classes_with_step: with_step.map(|class| class.name.value.clone()).collect(),
        }
    }

    /// Whether each step of the nodes of a class takes simulated time.
    pub(super) fn has_step(&self, class: &str) -> bool {
        self.has_step_for_all || self.classes_with_step.iter().any(|name| name == class)
    }
}

#[derive(Clone)]
pub(super) struct ModelLimits {
    /// The real CPU time of each node.
    computed: Vec<Duration>,
    last_burst: Burst,
    has_lossy_transfer: bool,
}

/// The packets that a node has sent to another one at one instant.
#[derive(Clone, Copy, Default)]
struct Burst {
    from: NodeId,
    to: NodeId,
    at: Time,
    bytes: usize,
}

impl ModelLimits {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self {
            computed: cluster.nodes().map(|_| Duration::ZERO).collect(),
            last_burst: Burst::default(),
            has_lossy_transfer: false,
        }
    }

    pub(super) fn note_computing(&mut self, node: NodeId, time: Duration) {
        self.computed[node.0 as usize] += time;
    }

    pub(super) fn note_packet(
        &mut self,
        from: NodeId,
        to: NodeId,
        bytes: usize,
        cluster: &Cluster,
        view: &dyn View<Opaque>,
    ) {
        let (burst, at) = (&mut self.last_burst, view.now());
        if (burst.from, burst.to, burst.at) != (from, to, at) {
            *burst = Burst { from, to, at, bytes: 0 };
        }
        burst.bytes += bytes;
        if self.has_lossy_transfer || burst.bytes < LARGE_TRANSFER_BYTES || !view.delivers(from, to) {
            return;
        }
        let loses_packets = |fault: &ActiveFault| {
            matches!(fault, ActiveFault::Links { kind: FaultKind::Lossy, from: senders, to: receivers }
                if senders.contains(&from) && receivers.contains(&to))
        };
        self.has_lossy_transfer = cluster.model.has_loss || view.faults().iter().any(loses_packets);
    }

    /// No text has a measured time, so the runs of an experiment share their warnings.
    pub(super) fn warn(&self, cluster: &Cluster, end: Time, findings: &mut Findings) {
        if self.has_lossy_transfer {
            let text = "large transfers meet packet loss, and are faster than on a real network: the model has no congestion \
                        control, and draws loss once for each packet of up to 64 KiB";
            warn_of_results(findings, text.into());
        }
        let whole_run = Duration::from_nanos(end.since(Time::ZERO).as_nanos());
        for (node, computed) in cluster.nodes().zip(&self.computed) {
            let server = cluster.server(node);
            if *computed > whole_run && !cluster.model.has_step(&server.class) {
                let text = format!(
                    "{} has computed for longer than the run lasts, so one real core could not keep up. Computing takes no \
                     simulated time, which makes latency and throughput too good: `step` in its class charges for it",
                    server.subject()
                );
                warn_of_results(findings, text);
            }
        }
    }
}

/// Measures the CPU time of one start of a program, without its start-up.
///
/// Time in the kernel does not count, because most of it is the price of tracing. Nor does waiting for a core.
#[derive(Default)]
pub(super) struct CpuMeter {
    /// Known once the first packet has arrived.
    start_up: Option<Duration>,
    /// What [`take`](Self::take) has returned so far.
    taken: Duration,
    last_look: Option<Instant>,
}

impl CpuMeter {
    /// Call this before the program handles a packet.
    pub(super) fn note_packet(&mut self, machine: &Machine) {
        if self.start_up.is_none() && machine.is_running() {
            self.start_up = Some(machine.user_time().min(START_UP_MAX));
        }
    }

    /// What the program has computed since the last call, as far as that is known yet.
    pub(super) fn take(&mut self, machine: &Machine) -> Duration {
        if self.last_look.is_some_and(|look| look.elapsed() < BETWEEN_LOOKS) {
            return Duration::ZERO;
        }
        self.last_look = Some(Instant::now());
        let computed = machine.user_time().saturating_sub(self.start_up.unwrap_or(START_UP_MAX) + WARM_UP);
        // The sum lacks a child from its end until its parent has waited for it.
        let new = computed.saturating_sub(self.taken);
        self.taken += new;
        new
    }
}

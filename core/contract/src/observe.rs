//! Observing a run: probes turn events into metrics, timelines and violations.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::declared::{Usage, entry};
use super::{
    ActiveFault, Bar, BarNode, BlobId, BlobState, CommandId, Declared, Life, MetricKind, NodeId, Protocol,
    RunEvent, Time, unknown_condition,
};

/// The whole system at the present moment, as a probe sees it. No node can see this.
pub trait View<P: Protocol> {
    /// The time since the run began, by a true clock.
    fn now(&self) -> Time;
    /// The number of nodes, including those that are down.
    fn nodes(&self) -> u32;
    /// The state of a node, or `None` if it is down.
    fn state(&self, node: NodeId) -> Option<&P>;
    /// The steady clock of a node, as its steps see it.
    fn clock(&self, node: NodeId) -> Time;
    /// Returns true if no partition stops messages from `from` to `to`.
    fn linked(&self, from: NodeId, to: NodeId) -> bool;

    /// Returns true if a message from `from` can reach `to` now: they are [`linked`](Self::linked), neither is paused, and the link
    /// does not lose everything. Partial loss and delays do not count. Whether the nodes are up is for [`is_up`](Self::is_up) to say.
    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.linked(from, to)
    }

    /// Returns true if the node is up, but frozen by a fault.
    fn is_frozen(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// The CPU that runs the node's jobs. Only the simulator can tell.
    fn node_cpu(&self, node: NodeId) -> Option<NodeCpu> {
        let _ = node;
        None
    }

    /// Returns true if a fault has replaced the node's disk by an old copy or an empty one since its last start, so
    /// that writes may be gone. Read it when the node starts again.
    fn lost_data(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// Returns true if [`lost_data`](Self::lost_data) does, and the disk is a copy that was put back by hand. The node cannot
    /// tell such a disk from its own, as it can an empty or a restored one.
    fn has_old_copy(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// Returns true if [`lost_data`](Self::lost_data) does, and nothing has taken the place of the data. Only the simulator can tell.
    #[doc(hidden)]
    fn is_disk_erased(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// What the disk of a node has of a blob, also while the node is down. Only the simulator can tell.
    fn blob(&self, node: NodeId, id: BlobId) -> Option<BlobState> {
        let _ = (node, id);
        None
    }

    /// The bytes that a node has written to its disk as a blob, unless that is synthetic. Only the simulator can tell.
    fn bytes(&self, node: NodeId, id: BlobId) -> Option<&[u8]> {
        let _ = (node, id);
        None
    }

    /// How far the node's log is synced. Only the simulator can tell.
    #[doc(hidden)]
    fn log_writes(&self, node: NodeId) -> Option<LogWrites> {
        let _ = node;
        None
    }
    /// The share of its messages that a link loses by chance, and does not retransmit. A total loss counts as a cut, and gives 0.
    #[doc(hidden)]
    fn chance_of_drop(&self, from: NodeId, to: NodeId) -> f64 {
        let _ = (from, to);
        0.0
    }
    /// The faults that have begun and not ended. The call takes time for each node.
    fn faults(&self) -> Vec<ActiveFault> {
        (0..self.nodes()).map(NodeId).filter(|node| !self.is_up(*node)).map(ActiveFault::Down).collect()
    }

    /// The name of the node's class. Empty if it has none.
    fn class(&self, node: NodeId) -> &str {
        let _ = node;
        ""
    }
    /// Returns true if a Byzantine fault has marked the node. It stays marked for the rest of the run.
    fn is_byzantine(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }
    /// Returns true if the run has healed without this node, which stays down; or if the node has not joined yet, or has left.
    /// A condition must hold without such nodes.
    fn is_left_down(&self, node: NodeId) -> bool {
        let _ = node;
        false
    }

    /// Returns true if the node is up.
    fn is_up(&self, node: NodeId) -> bool {
        self.state(node).is_some()
    }
}

/// Counts of the writes to a log.
#[derive(Clone, Copy, Debug)]
pub struct LogWrites {
    /// All writes so far.
    pub made: u64,
    /// The writes that are synced.
    pub durable: u64,
}

/// The CPU of a simulated node.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct NodeCpu {
    /// The number of cores.
    pub cores: u32,
    /// The speed of each core. A job of one second takes half a second at speed 2.
    pub speed: f64,
}

impl NodeCpu {
    /// A CPU with `cores` cores of this speed.
    #[must_use]
    pub const fn new(cores: u32, speed: f64) -> Self {
        Self { cores, speed }
    }
}

/// Returns true if all correct nodes that are up name the same Byzantine node as their leader. A probe cannot look into such a
/// leader, so a condition that asks for a leader needs this.
pub fn all_follow_one_liar<P: Protocol>(
    view: &dyn View<P>,
    leader_of: impl Fn(&P) -> Option<NodeId>,
) -> bool {
    let correct = (0..view.nodes()).map(NodeId).filter(|node| !view.is_byzantine(*node));
    let mut leaders = correct.filter_map(|node| view.state(node)).map(leader_of);
    let first = leaders.next().flatten();
    first.is_some_and(|leader| view.is_byzantine(leader)) && leaders.all(|leader| leader == first)
}

/// An event of a run, as a probe sees it.
#[derive(Debug)]
#[non_exhaustive]
pub enum Observation<'a, P: Protocol> {
    /// A node reported an event with [`Context::notify`](super::Context::notify).
    Notice {
        /// The node that reported the event.
        node: NodeId,
        /// The event.
        notice: &'a P::Notice,
    },
    /// A node sent a message. The network may still lose it.
    Sent {
        /// The node that sent the message.
        from: NodeId,
        /// The node that should receive the message.
        to: NodeId,
        /// The message.
        message: &'a P::Message,
    },
    /// A command reached a node.
    Command {
        /// The node that received the command.
        node: NodeId,
        /// The number of the command.
        id: CommandId,
        /// The command.
        command: &'a P::Command,
    },
    /// A node replied to a command. The reply may still get lost on its way to the client.
    Reply {
        /// The node that replied.
        node: NodeId,
        /// The number of the command.
        id: CommandId,
        /// The reply.
        reply: &'a P::Reply,
    },
    /// A node started.
    Up {
        /// The node that started.
        node: NodeId,
        /// The number of its new life.
        life: Life,
    },
    /// A node stopped, and lost its state.
    Down {
        /// The node that stopped.
        node: NodeId,
    },
    /// A partition or another fault of links began or ended. See [`View::linked`].
    Links,
    /// All faults have ended, except that nodes may be [left down](View::is_left_down). From now on, the protocol must make progress.
    Healed,
    /// The run is over.
    End,
}

/// Observes one run of a protocol from outside, where it sees the states of all nodes. It fills in metrics
/// and reports violations. `()` is a probe that observes nothing.
///
/// A probe is cloned with the simulated world, so keep all that it remembers in its fields.
pub trait Probe<P: Protocol>: Clone + Send {
    /// Whether the probe sees Byzantine nodes. By default, a Byzantine node looks like one that has crashed and is left down, so
    /// that checks judge only the others. The probe then sees nothing of it but the commands that it gets. A probe that measures
    /// Byzantine nodes sets this to true, and asks [`View::is_byzantine`] before it judges a node.
    const SEES_LIARS: bool = false;

    /// Whether the probe gets [`RunEvent::RequestEnded`]. The run then keeps a copy of each command until its request ends.
    const SEES_REQUESTS: bool = false;

    /// Whether the probe gets this notice of a Byzantine node even without [`SEES_LIARS`](Self::SEES_LIARS), because it only measures.
    fn is_measurement(notice: &P::Notice) -> bool {
        let _ = notice;
        false
    }

    /// Makes the probe of a new run with this number of nodes.
    fn new(config: &P::Config, nodes: u32) -> Self;

    /// Handles one event, and puts metrics and violations into `findings`. The last event of each run is
    /// [`Observation::End`].
    ///
    /// `view` shows the system at that moment: for a command, before the node handles it; for notices,
    /// messages and replies, after the step that caused them.
    fn observe(&mut self, what: Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings);

    /// Handles steps, pauses and the ends of requests, on both engines. A probe that wraps another one must pass them on, and take
    /// over its [`SEES_REQUESTS`](Self::SEES_REQUESTS).
    #[inline]
    fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        let _ = (event, view, findings);
    }

    /// Tells the probe that a node has taken a step, whose events follow. A probe of a large cluster can then skip the nodes that
    /// have not changed.
    ///
    /// An engine reports either all steps or none, so no result may depend on these calls.
    #[inline]
    fn note_step(&mut self, node: NodeId) {
        let _ = node;
    }

    /// Returns true if a condition holds at this moment. It must handle each name that
    /// [`Subject::conditions`](super::Subject::conditions) declares, and pass any other name to
    /// [`unknown_condition`], which ends the run.
    fn holds(&self, condition: &str, view: &dyn View<P>) -> bool {
        let _ = view;
        unknown_condition(condition)
    }

    /// Gives the answer of [`holds`](Self::holds) faster, from what has changed. The simulator asks after each event. `None`, the default,
    /// leaves the question to `holds`. A debug build compares both answers in clusters of up to 128 nodes.
    ///
    /// `stepped` has the nodes that have taken steps since the last call for this condition. It is `None` at the first call, and
    /// whenever a fault or a change of members has come between. For blobs, see [`RunEvent::BlobChanged`].
    #[inline]
    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<P>,
    ) -> Option<bool> {
        let _ = (condition, stepped, view);
        None
    }

    /// Says why the run could not judge a check or a condition, such as "no write was acknowledged". Seedbed asks for each of
    /// them after [`Observation::End`]. A check with a reason has not held: it is *not judged*, unless it was violated.
    ///
    /// A probe that wraps another one must pass the question on.
    fn not_judged(&self, check: &str, view: &dyn View<P>) -> Option<String> {
        let _ = (check, view);
        None
    }

    /// How often a check or a condition could have failed in this run, such as the number of deletions for "nothing deleted returns".
    /// Seedbed asks after [`Observation::End`]. A probe that wraps another one must pass the question on.
    ///
    /// With 0 cases, a check has not held. It is *not judged* if the scenario names it, and otherwise *not exercised*, which is no
    /// warning. [`not_judged`](Self::not_judged) may say what was missing. `None` means that the probe does not count.
    fn cases(&self, check: &str) -> Option<u64> {
        let _ = check;
        None
    }

    /// What a reader of this run's results should know, such as a setting that had no effect. Seedbed asks after
    /// [`Observation::End`], and shows equal warnings of several runs once. A probe that wraps another one must pass the question on.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Hashes what the probe remembers and later verdicts depend on, such as who has voted for whom. `seedbed explore` merges
    /// two states only if these are equal, too. Leave out times and counters for metrics.
    fn memory(&self, hasher: &mut dyn std::hash::Hasher) {
        hasher.write(UNDECLARED_MEMORY);
    }
}

/// What a probe hashes that does not implement [`Probe::memory`]. That tells it from one that remembers nothing yet.
#[doc(hidden)]
pub const UNDECLARED_MEMORY: &[u8] = b"the memory of this probe is not declared";

/// The results that a probe collects in one run: metrics, violations, timelines.
///
/// Use a metric as [`Subject::metrics`](super::Subject::metrics) declares it: a metric declared with
/// `Metric::number` needs [`number`](Self::number) or [`add`](Self::add), and so on. If a probe uses a metric
/// in another way, or a name that the protocol does not declare, the method panics. That ends the run and
/// fails the experiment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Findings {
    /// The names that the protocol declares. If `None`, every name is allowed.
    pub declared: Option<Arc<Declared>>,
    /// The metrics with one number per run.
    pub numbers: BTreeMap<&'static str, f64>,
    /// Of the numbers that are ratios, both parts. See [`Findings::ratio`].
    pub ratios: BTreeMap<&'static str, (f64, f64)>,
    /// The metrics with one word per run.
    pub words: BTreeMap<&'static str, String>,
    /// The metrics with many numbers per run.
    pub samples: BTreeMap<&'static str, Vec<f64>>,
    /// The values that were unfinished when the run ended. See [`Findings::unfinished`].
    pub unfinished: BTreeMap<&'static str, Vec<f64>>,
    /// The metrics that change over time: each change with its time.
    pub series: BTreeMap<&'static str, Vec<(Time, f64)>>,
    /// The timeline: the state of each node over time. See [`Findings::span`].
    pub spans: Vec<StateSpan>,
    /// The bars of the Gantt chart. See [`Findings::bar`].
    pub bars: Vec<Bar>,
    /// The nodes of the Gantt chart. See [`Findings::lanes`].
    pub bar_nodes: BTreeMap<NodeId, BarNode>,
    /// The first ten violations of each check.
    pub violations: Vec<Violation>,
    /// The number of violations of each check.
    pub violated: BTreeMap<&'static str, u64>,
    /// For a violated check or condition, the commands that show it. The incident page opens at them.
    pub evidence: BTreeMap<&'static str, Vec<CommandId>>,
    /// The warnings, and the checks that could not be judged.
    #[doc(hidden)]
    pub remarks: crate::remarks::Remarks,
}

/// The number of violations of each check that are kept with their message.
const VIOLATIONS_MAX: u64 = 10;

/// The number of changes of each metric over time that are kept.
const SERIES_MAX: usize = 100_000;

/// A state of a node in the timeline of a run, such as `leader` from 2 s to 5 s.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct StateSpan {
    /// The node that was in this state.
    pub node: NodeId,
    /// The name of the state, such as `leader`.
    pub state: &'static str,
    /// The time at which the state began.
    pub from: Time,
    /// The time at which the state ended.
    pub to: Time,
}

/// A violation of a check.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Violation {
    /// The name of the check.
    pub check: &'static str,
    /// The time at which the probe saw the violation.
    pub at: Time,
    /// A description of what the probe saw.
    pub message: String,
}

impl Findings {
    /// Makes empty findings for a protocol that declares these names.
    #[must_use]
    pub fn of(declared: Declared) -> Self {
        Self { declared: Some(Arc::new(declared)), ..Self::default() }
    }

    /// Sets a metric that is declared with `Metric::number`.
    #[track_caller]
    pub fn number(&mut self, metric: &'static str, value: f64) {
        *entry(&mut self.numbers, metric, Usage::Metric(MetricKind::Number), self.declared.as_ref()) = value;
    }

    /// Sets a metric that is declared with `Metric::number` to one total divided by another, such as busy time by time. If
    /// the scenario has a warm-up, both count from its end. The metric has no value if the second one is 0.
    #[track_caller]
    pub fn ratio(&mut self, metric: &'static str, part: f64, whole: f64) {
        if whole > 0.0 {
            self.number(metric, part / whole);
        }
        // A warm-up may end with a part and no whole, such as messages before the first task. That part must be left out, too.
        self.ratios.insert(metric, (part, whole));
    }

    /// Adds to a metric that is declared with `Metric::number`. It starts at 0.
    #[track_caller]
    pub fn add(&mut self, metric: &'static str, value: f64) {
        *entry(&mut self.numbers, metric, Usage::Metric(MetricKind::Number), self.declared.as_ref()) += value;
    }

    /// Sets a metric that is declared with `Metric::word`.
    #[track_caller]
    pub fn word(&mut self, metric: &'static str, value: impl Into<String>) {
        *entry(&mut self.words, metric, Usage::Metric(MetricKind::Word), self.declared.as_ref()) =
            value.into();
    }

    /// Adds one value to a metric that is declared with `Metric::samples`. For durations, use a
    /// [`Stopwatch`](super::Stopwatch), which also counts those that never end.
    #[track_caller]
    pub fn sample(&mut self, metric: &'static str, value: f64) {
        entry(&mut self.samples, metric, Usage::Metric(MetricKind::Samples), self.declared.as_ref())
            .push(value);
    }

    /// Adds a duration whose end the probe did not see, such as the time without a leader if none follows, or that of
    /// a request that timed out: the true value is at least as large (right-censored). A [`Stopwatch`](super::Stopwatch)
    /// does that by itself. For a metric of `Metric::number`, it says that the run's number, if it has one, is only a lower bound.
    #[track_caller]
    pub fn unfinished(&mut self, metric: &'static str, value: f64) {
        let declared = self.declared.as_ref().and_then(|declared| declared.kind(metric));
        let kind = declared.filter(|kind| *kind == MetricKind::Number).unwrap_or(MetricKind::Samples);
        entry(&mut self.unfinished, metric, Usage::Metric(kind), self.declared.as_ref()).push(value);
    }

    /// Leaves a metric without a value in this run, because that value would be wrong. This also covers what is recorded later, and
    /// the parts of the metric, whose names end in `_METRIC`. Say why in [`Probe::warnings`].
    pub fn withhold(&mut self, metric: &'static str) {
        self.remarks.withheld.insert(metric);
    }

    /// Records that a metric, declared with `Metric::series`, has this value from `at` on. The first 100,000
    /// changes of each metric are kept.
    #[track_caller]
    pub fn series(&mut self, metric: &'static str, at: Time, value: f64) {
        let changes =
            entry(&mut self.series, metric, Usage::Metric(MetricKind::Series), self.declared.as_ref());
        if changes.len() < SERIES_MAX {
            changes.push((at, value));
        }
    }

    /// Adds a state to the timeline: the node was in `state` between two times. Does nothing if `to` is not
    /// after `from`.
    pub fn span(&mut self, node: NodeId, state: &'static str, from: Time, to: Time) {
        if from < to {
            self.spans.push(StateSpan { node, state, from, to });
        }
    }

    /// Reports a violation of a check, which fails the run unless the scenario expects it. `message`
    /// describes what the probe saw; it is called only for the first ten violations of each check.
    #[track_caller]
    pub fn violation(&mut self, check: &'static str, at: Time, message: impl FnOnce() -> String) {
        let count = entry(&mut self.violated, check, Usage::Check, self.declared.as_ref());
        *count += 1;
        if *count <= VIOLATIONS_MAX {
            self.violations.push(Violation { check, at, message: message() });
        }
    }
}

/// Observes nothing.
impl<P: Protocol> Probe<P> for () {
    fn new(_: &P::Config, _: u32) -> Self {}
    fn observe(&mut self, _: Observation<'_, P>, _: &dyn View<P>, _: &mut Findings) {}
}

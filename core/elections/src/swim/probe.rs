//! The probe of SWIM: how soon crashes are found, which live nodes are taken for dead, and what that costs.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    Check, Directions, Duration, Findings, Metric, NodeId, Observation, Probe, Stopwatch, Time, View, Wire,
    unknown_condition,
};

use super::opinions::Opinions;
use super::{Body, Config, Message, News, Notice, Standing, Swim};

pub(super) const METRICS: &[Metric] = &[
    Metric::samples("suspicion_ms", "ms", "from the crash of a node until another one suspects it"),
    Metric::samples("detection_ms", "ms", "from the crash of a node until another one takes it for dead"),
    Metric::samples(
        "dissemination_ms",
        "ms",
        "from the crash of a node until all that have been up since then take it for dead",
    ),
    Metric::total(
        "false_positives",
        "",
        "how often a node took another one for dead that was up and answered pings in time",
    ),
    Metric::total(
        "slow_positives",
        "",
        "how often a node took another one for dead that was up, but was paused, slow or out of reach",
    ),
    Metric::total("refutations", "", "how often a node refuted that it was suspected or dead"),
    Metric::number("node_messages", "1/s", "messages that each node sends per second in which it is up"),
    Metric::number("node_bytes", "B/s", "bytes that each node sends per second in which it is up"),
];

pub(super) fn directions() -> Directions {
    Directions::new()
        .lower(&[
            "suspicion_ms",
            "detection_ms",
            "dissemination_ms",
            "false_positives",
            "node_messages",
            "node_bytes",
        ])
        .neither(&["slow_positives", "refutations"])
}

pub(super) const CHECKS: &[Check] = &[
    Check {
        name: "crashes-are-found",
        about: "each node takes a crashed one for dead after a bounded number of its own periods, whatever messages \
                get lost",
    },
    Check {
        name: "incarnations-are-own",
        about: "no message names a higher incarnation of a node than the node itself has reached",
    },
];

pub(super) const CONDITIONS: &[Check] = &[Check {
    name: "members-known",
    about: "every live node takes exactly the nodes that are down for dead, and suspects nobody",
}];

/// Measures and checks the detection of failures.
#[derive(Clone, Debug)]
pub struct SwimProbe {
    interval: Duration,
    timeout: Duration,
    /// The periods in which each node must find a crash.
    periods_max: u64,
    nodes: Vec<Watched>,
    opinions: Opinions,
    crashes: OrderedMap<NodeId, Crash>,
    waits: Waits,
    /// The receiver and time of each ping that has no answer yet, by its [`ping_key`].
    pings: OrderedMap<u64, (NodeId, Time)>,
    sent: (u64, u64),
    /// The time that nodes have been down, without that of those that still are.
    downtime_s: f64,
}

/// A node as the others see it.
#[derive(Clone, Copy, Debug)]
struct Watched {
    state: &'static str,
    since: Time,
    /// The highest incarnation in all its lives.
    incarnation: u32,
    /// When it was first pinged after its last answer.
    asked: Option<Time>,
    /// Whether its last answer took longer than the timeout.
    was_late: bool,
    /// None of its deadlines for crashes is before this period.
    first_deadline: u64,
}

/// A crashed node.
#[derive(Clone, Debug)]
struct Crash {
    /// The nodes that have been up since the crash, and have not learned of it yet.
    unaware: OrderedSet<NodeId>,
    /// The live nodes that do not take it for dead, with the period in which they must. Among them are those that have started
    /// since the crash, and those that old news have misled.
    deadlines: OrderedMap<NodeId, u64>,
}

/// The times since each crash, by the crashed node.
#[derive(Clone, Debug)]
struct Waits {
    suspicion: Stopwatch<NodeId>,
    detection: Stopwatch<NodeId>,
    dissemination: Stopwatch<NodeId>,
    /// Whether there was a crash to be found.
    has_begun: bool,
    /// The crashes that all nodes have found.
    found: u64,
}

const DOWN: &str = "down";

impl Probe<Swim> for SwimProbe {
    fn new(config: &Config, nodes: u32) -> Self {
        let unseen = Watched {
            state: DOWN,
            since: Time::ZERO,
            incarnation: 0,
            asked: None,
            was_late: false,
            first_deadline: 0,
        };
        Self {
            interval: config.parameters.interval,
            timeout: config.parameters.timeout,
            periods_max: config.detection_periods(),
            nodes: vec![unseen; nodes as usize],
            opinions: Opinions::default(),
            crashes: OrderedMap::new(),
            waits: Waits {
                suspicion: Stopwatch::new("suspicion_ms"),
                detection: Stopwatch::new("detection_ms"),
                dissemination: Stopwatch::new("dissemination_ms"),
                has_begun: false,
                found: 0,
            },
            pings: OrderedMap::new(),
            sent: (0, 0),
            downtime_s: 0.0,
        }
    }

    fn observe(&mut self, what: Observation<'_, Swim>, view: &dyn View<Swim>, findings: &mut Findings) {
        match what {
            Observation::Sent { from, to, message } => self.sent(from, to, message, view, findings),
            Observation::Notice { node, notice: Notice::Changed { about, standing } } => {
                self.changed(node, *about, *standing, view, findings);
                self.look(*about, view, findings);
            }
            Observation::Notice { node, notice: Notice::Refuted { incarnation } } => {
                findings.add("refutations", 1.0);
                if let Some(watched) = self.nodes.get_mut(node.0 as usize) {
                    watched.incarnation = watched.incarnation.max(*incarnation);
                }
            }
            Observation::Up { node, .. } => {
                self.crashes.remove(&node);
                self.waits.cut_off(node, view.now(), findings);
                for crash in self.crashes.values_mut() {
                    crash.deadlines.insert(node, self.periods_max);
                }
                if let Some(watched) = self.nodes.get_mut(node.0 as usize) {
                    (watched.asked, watched.was_late) = (None, false);
                    watched.first_deadline = self.periods_max;
                }
                self.look(node, view, findings);
            }
            Observation::Down { node } => self.down(node, view, findings),
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    fn not_judged(&self, check: &str, _: &dyn View<Swim>) -> Option<String> {
        let reason = match check {
            "crashes-are-found" if self.waits.has_begun => {
                "no crash lasted until all nodes had found it, or had to"
            }
            "crashes-are-found" => "there was no crash to find",
            _ => "no node has sent a message",
        };
        (self.cases(check) == Some(0)).then(|| reason.into())
    }

    fn cases(&self, check: &str) -> Option<u64> {
        match check {
            "crashes-are-found" => Some(self.waits.found),
            "incarnations-are-own" => Some(self.sent.0),
            // A node can suspect another one in any run.
            "members-known" => Some(1),
            _ => None,
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<Swim>) -> bool {
        match condition {
            "members-known" => self.opinions.are_right(view),
            other => unknown_condition(other),
        }
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Swim>,
    ) -> Option<bool> {
        (condition == "members-known").then(|| self.opinions.are_right_again(stepped.is_some(), view))
    }
}

impl SwimProbe {
    fn sent(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: &Message,
        view: &dyn View<Swim>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        self.sent = (self.sent.0 + 1, self.sent.1 + message.size());
        match message.body {
            Body::Ping { number } => {
                self.pings.insert(ping_key(from, number), (to, now));
                if let Some(asked) = self.nodes.get_mut(to.0 as usize) {
                    asked.asked.get_or_insert(now);
                }
                self.forget_lost_pings(now);
                self.check_crashes(from, view, findings);
            }
            Body::Ack { number } => {
                // A helper passes on the answer of another node.
                if let Some(&(asked_node, asked)) = self.pings.get(&ping_key(to, number))
                    && asked_node == from
                    && let Some(watched) = self.nodes.get_mut(from.0 as usize)
                {
                    self.pings.remove(&ping_key(to, number));
                    (watched.asked, watched.was_late) = (None, now.since(asked) > self.timeout);
                }
            }
            Body::PingFor { .. } | Body::Nack { .. } | Body::Gossip => {}
        }
        for News { about, incarnation, .. } in &message.news {
            if self.nodes.get(about.0 as usize).is_some_and(|about| about.incarnation < *incarnation)
                && !view.is_byzantine(*about)
            {
                findings.violation("incarnations-are-own", now, || {
                    format!("{from} tells of incarnation {incarnation} of {about}, which it has not reached")
                });
            }
        }
    }

    /// Keeps the number of unanswered pings bounded.
    fn forget_lost_pings(&mut self, now: Time) {
        if self.pings.len() > 64 * (self.nodes.len() + 16) {
            let memory = self.interval * 32;
            self.pings.retain(|_, (_, sent)| now.since(*sent) < memory);
        }
    }

    /// Checks whether a node that begins a period knows of all crashes that it must know of by now.
    fn check_crashes(&mut self, node: NodeId, view: &dyn View<Swim>, findings: &mut Findings) {
        let Some(state) = view.state(node) else { return };
        let first_deadline = &mut self.nodes[node.0 as usize].first_deadline;
        let deadlines = self.crashes.values().filter_map(|crash| crash.deadlines.get(&node).copied());
        if state.periods() <= *first_deadline {
            debug_assert!(deadlines.min().is_none_or(|first| first >= *first_deadline));
            return;
        }
        // A deadline that is set from now on lies at least so far ahead.
        *first_deadline = deadlines.fold(state.periods() + self.periods_max, u64::min);
        for (crashed, crash) in self.crashes.iter_mut().filter(|(crashed, _)| !view.is_byzantine(**crashed)) {
            if crash.deadlines.get(&node).is_some_and(|last| state.periods() > *last) {
                crash.deadlines.remove(&node);
                crash.unaware.remove(&node);
                let periods = self.periods_max;
                findings.violation("crashes-are-found", view.now(), || {
                    format!("{node} does not know after {periods} periods that {crashed} has crashed")
                });
            }
        }
    }

    fn changed(
        &mut self,
        node: NodeId,
        about: NodeId,
        standing: Standing,
        view: &dyn View<Swim>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        self.opinions.set(about, node, standing);
        if let Some(crash) = self.crashes.get_mut(&about) {
            if standing != Standing::Alive {
                self.waits.suspicion.end(&about, now, findings);
            }
            if standing == Standing::Dead {
                self.waits.detection.end(&about, now, findings);
                if crash.learned(node) {
                    self.waits.all_know(about, now, findings);
                }
            } else if let Some(state) = view.state(node) {
                crash.deadlines.entry(node).or_insert(state.periods() + self.periods_max);
            }
        } else if standing == Standing::Dead
            && let Some(watched) = self.nodes.get(about.0 as usize)
        {
            // Somebody pings it about once an interval: a longer silence is its own.
            let is_silent = watched.asked.is_some_and(|asked| now.since(asked) > self.interval * 2);
            // It may answer each ping at once, over a link that loses the answers.
            let is_in_reach = view.delivers(node, about) && view.delivers(about, node);
            let is_slow = watched.was_late || is_silent || !is_in_reach;
            findings.add(if is_slow { "slow_positives" } else { "false_positives" }, 1.0);
        }
    }

    fn down(&mut self, node: NodeId, view: &dyn View<Swim>, findings: &mut Findings) {
        let changed = self.opinions.forget(node);
        for (crashed, crash) in self.crashes.iter_mut() {
            if crash.learned(node) {
                self.waits.all_know(*crashed, view.now(), findings);
            }
        }
        let last = |state: &Swim| state.periods() + self.periods_max;
        let deadlines = (0..view.nodes()).map(NodeId).filter_map(|other| {
            let state = view.state(other).filter(|state| state.standing(node) != Standing::Dead)?;
            Some((other, last(state)))
        });
        let deadlines: OrderedMap<_, _> = deadlines.collect();
        let unaware: OrderedSet<NodeId> = deadlines.keys().copied().collect();
        // A node that has turned Byzantine only looks down.
        if !view.is_byzantine(node) {
            // It may have been suspected or taken for dead before.
            let worst = self.opinions.worst(node);
            if worst == Standing::Alive {
                self.waits.suspicion.begin(node, view.now(), findings);
            }
            if worst != Standing::Dead {
                self.waits.detection.begin(node, view.now(), findings);
            }
            if !unaware.is_empty() {
                self.waits.dissemination.begin(node, view.now(), findings);
                self.waits.has_begun = true;
            }
            self.crashes.insert(node, Crash { unaware, deadlines });
        }
        self.crashes.retain(|crashed, _| {
            let is_liar = view.is_byzantine(*crashed);
            if is_liar {
                self.waits.cut_off(*crashed, view.now(), findings);
            }
            !is_liar
        });
        for node in changed.into_iter().chain([node]) {
            self.look(node, view, findings);
        }
    }

    /// Updates the timeline of a node after an event that concerns it.
    fn look(&mut self, node: NodeId, view: &dyn View<Swim>, findings: &mut Findings) {
        let state = match self.opinions.worst(node) {
            _ if !view.is_up(node) => DOWN,
            Standing::Alive => "alive",
            Standing::Suspect => "suspected",
            Standing::Dead => "taken for dead",
        };
        if let Some(watched) = self.nodes.get_mut(node.0 as usize)
            && watched.state != state
        {
            findings.span(node, watched.state, watched.since, view.now());
            if watched.state == DOWN {
                self.downtime_s += view.now().since(watched.since).as_secs_f64();
            }
            (watched.state, watched.since) = (state, view.now());
        }
    }

    fn finish(&mut self, view: &dyn View<Swim>, findings: &mut Findings) {
        let now = view.now();
        for (node, watched) in (0..).map(NodeId).zip(&self.nodes) {
            findings.span(node, watched.state, watched.since, now);
        }
        self.crashes.keys().for_each(|crashed| self.waits.cut_off(*crashed, now, findings));
        ["false_positives", "slow_positives", "refutations"]
            .into_iter()
            .for_each(|name| findings.add(name, 0.0));
        let counted_until = |watched: &Watched| if watched.state == DOWN { watched.since } else { now };
        let seconds = self.nodes.iter().map(|watched| counted_until(watched).since(Time::ZERO).as_secs_f64());
        let node_seconds = seconds.sum::<f64>() - self.downtime_s;
        findings.ratio("node_messages", self.sent.0 as f64, node_seconds);
        findings.ratio("node_bytes", self.sent.1 as f64, node_seconds);
    }
}

/// One number is faster to compare than a pair.
fn ping_key(sender: NodeId, number: u32) -> u64 {
    u64::from(sender.0) << u32::BITS | u64::from(number)
}

impl Waits {
    /// The node is back, or the run is over: what has not happened yet would have taken longer.
    fn cut_off(&mut self, crashed: NodeId, now: Time, findings: &mut Findings) {
        for stopwatch in [&mut self.suspicion, &mut self.detection, &mut self.dissemination] {
            stopwatch.give_up(&crashed, now, findings);
        }
    }

    /// No node is left that has to learn of a crash.
    fn all_know(&mut self, crashed: NodeId, now: Time, findings: &mut Findings) {
        if self.detection.began(&crashed).is_some() {
            // They all went down without having found it.
            self.dissemination.give_up(&crashed, now, findings);
        } else {
            self.dissemination.end(&crashed, now, findings);
            self.found += 1;
        }
    }
}

impl Crash {
    /// A node knows of the crash, or is down itself. Returns true if it was the last one that did not know.
    fn learned(&mut self, node: NodeId) -> bool {
        self.deadlines.remove(&node);
        self.unaware.remove(&node) && self.unaware.is_empty()
    }
}

//! The metrics of leader elections. The built-in elections, those of users and unmodified servers share them, so their figures compare.
//!
//! A probe decides which node is the *effective leader*: a live leader that reaches a majority. Any time without one counts as
//! unavailable, from the start of the run on. Such an interval is a *failover* if a crash, a pause or a link failure begins it. Time
//! in which two nodes believe that they lead counts as split-brain, whatever their terms.

pub mod census;
pub mod conditions;
pub(crate) mod following;
pub mod roles_table;
mod stretches;
pub mod terms;
mod trial;

use self::stretches::Stretches;
use self::trial::Trial;
use crate::{ActiveFault, Directions, FaultKind, Findings, Metric, NodeId, Protocol, Stopwatch, Time, View};

/// A leader and its term.
pub type Leader = (NodeId, u64);

/// Measures the times without a leader, and those with several.
#[derive(Clone, Debug)]
pub struct Leadership {
    effective: Option<Leader>,
    first_leader: Option<Time>,
    /// Runs since a leader crashed, while no other one is effective.
    election: Stopwatch<()>,
    unavailable: Stretches,
    failover: Stretches,
    split_brain: Stretches,
    trial: Option<Trial>,
}

/// The metrics of elections that any protocol can report, and which of their values win.
#[must_use]
pub fn election_metrics() -> (Vec<Metric>, Directions) {
    let times = [
        Leadership::UNAVAILABLE,
        Leadership::UNAVAILABLE_TOTAL,
        Leadership::FAILOVER,
        Leadership::ELECTION,
        Leadership::FIRST_LEADER,
        Leadership::SPLIT_BRAIN,
        Leadership::SPLIT_BRAIN_TOTAL,
        Leadership::SETTLED,
    ];
    let directions = Directions::new()
        .lower(&times.map(|metric| metric.name))
        .lower(&["terms_per_election", "split_vote_rate"])
        .higher(&[Leadership::AVAILABILITY.name])
        .neither(&["terms", "elections", "leader_changes"]);
    ([&times, terms::Terms::METRICS, &[Leadership::AVAILABILITY]].concat(), directions)
}

/// Adapts a metric to nodes that do not say whom they follow. It differs if it depends on whom a leader reaches.
#[must_use]
pub fn by_roles(metric: Metric) -> Metric {
    let about = match metric {
        Leadership::FIRST_LEADER => {
            "from the start of the run until the first leader has links to a majority"
        }
        Leadership::UNAVAILABLE => {
            "each interval without a leader that has links to a majority, the one before the first leader included; \
             partial loss and slow links do not count"
        }
        Leadership::UNAVAILABLE_TOTAL => {
            "total time without a leader that has links to a majority, the time before the first leader included; \
             partial loss and slow links do not count"
        }
        Leadership::AVAILABILITY => {
            "share of the run with a leader that has links to a majority; partial loss and slow links do not count"
        }
        Leadership::FAILOVER => {
            "each interval without a leader that has links to a majority, if a crash, a pause, a cut or total loss began it"
        }
        Leadership::OUTCOME => {
            "what follows the first link failure, until healing: stable, live, stuck or unstable, \
             by the leader that has links to a majority"
        }
        Leadership::SETTLED => {
            "from the first link failure, also in a warm-up, to the last change of the leader that has links to a majority; \
             censored if the outcome is stuck or unstable"
        }
        _ => metric.about,
    };
    Metric { about, ..metric }
}

#[expect(missing_docs, reason = "each describes itself")]
impl Leadership {
    pub const CAMPAIGNS: Metric = Metric::total("elections", "", "campaigns that nodes started");
    pub const LEADER_CHANGES: Metric =
        Metric::total("leader_changes", "", "how often a node became leader, not counting the first time");
    pub const LEADERS: Metric = Metric::series("leaders", "", "nodes that believe that they lead");
    pub const FIRST_LEADER: Metric = Metric::number(
        "first_leader_ms",
        "ms",
        "from the start of the run until the first leader reaches a majority",
    );
    pub const UNAVAILABLE: Metric = Metric::samples(
        "unavailable_ms",
        "ms",
        "each interval without a leader that reaches a majority, the one before the first leader included; partial loss \
         and slow links do not count",
    );
    pub const UNAVAILABLE_TOTAL: Metric = Metric::total(
        "unavailable_total_ms",
        "ms",
        "total time without a leader that reaches a majority, the time before the first leader included; partial loss \
         and slow links do not count",
    );
    pub const AVAILABILITY: Metric = Metric::number(
        "leader_availability",
        "ratio",
        "share of the run with a leader that reaches a majority; partial loss and slow links do not count",
    );
    pub const FAILOVER: Metric = Metric::samples(
        "failover_ms",
        "ms",
        "each interval without a leader that reaches a majority, if a crash, a pause, a cut or total loss began it",
    );
    pub const ELECTION: Metric = Metric::samples(
        "election_ms",
        "ms",
        "from the crash of a leader until the next node becomes leader, unless another leader takes its place",
    );
    pub const SPLIT_BRAIN: Metric = Metric::samples(
        "split_brain_ms",
        "ms",
        "each interval in which two or more nodes believe that they lead",
    );
    pub const SPLIT_BRAIN_TOTAL: Metric = Metric::total(
        "split_brain_total_ms",
        "ms",
        "total time in which two or more nodes believe that they lead",
    );
    pub const OUTCOME: Metric = Metric::word(
        "outcome",
        "what follows the first link failure, until healing: stable (the leader stays), live (a leader \
         settles in the first half of that time), stuck (no leader reaches a majority in the second half) or \
         unstable (the leader changes in the second half)",
    );
    pub const SETTLED: Metric = Metric::number(
        "settled_ms",
        "ms",
        "from the first link failure, also in a warm-up, to the last change of the leader that reaches a majority; censored if \
         the outcome is stuck or unstable",
    );
}

impl Default for Leadership {
    fn default() -> Self {
        Self {
            effective: None,
            first_leader: None,
            election: Stopwatch::new(Self::ELECTION.name),
            unavailable: Stretches::new(Self::UNAVAILABLE.name),
            failover: Stretches::new(Self::FAILOVER.name),
            split_brain: Stretches::new(Self::SPLIT_BRAIN.name),
            trial: None,
        }
    }
}

impl Leadership {
    /// The metrics that depend on whom a leader reaches.
    pub const OF_REACH: [Metric; 7] = [
        Self::UNAVAILABLE,
        Self::UNAVAILABLE_TOTAL,
        Self::AVAILABILITY,
        Self::FAILOVER,
        Self::FIRST_LEADER,
        Self::OUTCOME,
        Self::SETTLED,
    ];

    /// What a probe says once [`has_degraded_link`] was true of a leader that was deposed.
    pub const DEGRADED_WARNING: &str = "a leader with slow or partly lossy links was deposed: `unavailable_ms` and \
        `failover_ms` do not count the time until its followers gave it up";

    /// The effective leader.
    #[must_use]
    pub const fn effective(&self) -> Option<Leader> {
        self.effective
    }

    /// Sets or censors [`FIRST_LEADER`](Self::FIRST_LEADER) when the run is over.
    pub fn report_first_leader(&self, now: Time, findings: &mut Findings) {
        let name = Self::FIRST_LEADER.name;
        match self.first_leader {
            Some(first) => findings.number(name, first.since(Time::ZERO).as_millis_f64()),
            None => findings.unfinished(name, now.since(Time::ZERO).as_millis_f64()),
        }
    }

    /// Records that a run begins without a leader. Call this before each observation, because any may be the first.
    #[inline]
    pub fn begin(&mut self, findings: &mut Findings) {
        if self.first_leader.is_none() {
            self.unavailable.mark(true, Time::ZERO, findings);
        }
    }

    /// Records the number of nodes that believe that they lead from now on, and the effective leader.
    pub fn update(&mut self, leaders: usize, effective: Option<Leader>, now: Time, findings: &mut Findings) {
        self.split_brain.mark(leaders > 1, now, findings);
        if effective.is_some() {
            self.first_leader.get_or_insert(now);
            self.failover.mark(false, now, findings);
            // After a split brain, the other leader continues, and nobody waits for an election.
            self.election.cancel(&(), findings);
        } else {
            self.failover.continue_last(now, findings);
        }
        self.unavailable.mark(effective.is_none(), now, findings);
        if effective != self.effective {
            self.effective = effective;
            if let Some(trial) = self.trial.as_mut().filter(|trial| !trial.is_over) {
                trial.change(now, effective);
            }
        }
    }

    /// Notes that a node that believed that it leads has crashed. Call this before the [`update`](Self::update).
    pub fn note_crash_of_leader(&mut self, now: Time, findings: &mut Findings) {
        self.election.begin((), now, findings);
    }

    /// Notes that a node has become leader. Call this before the [`update`](Self::update).
    pub fn note_victory(&mut self, now: Time, findings: &mut Findings) {
        self.election.end(&(), now, findings);
    }

    /// Notes that the links have changed. Call this before the [`update`](Self::update).
    pub fn note_links<P: Protocol>(&mut self, view: &dyn View<P>) {
        if self.trial.is_none() && view.faults().iter().any(strikes_link) {
            let before = self.effective;
            self.trial = Some(Trial { cut: view.now(), before, changes: Vec::new(), is_over: false });
        }
    }

    /// Notes that a node or a link has failed. If that has cost the effective leader, a failover begins. Call this after the
    /// [`update`](Self::update).
    pub fn note_failure(&mut self, now: Time, findings: &mut Findings) {
        if self.first_leader.is_some() && self.unavailable.began() == Some(now) {
            self.failover.mark(true, now, findings);
        }
    }

    /// Reports how the first link failure ended. Does so once, at healing or at the end of the run.
    pub fn report_outcome(&mut self, now: Time, findings: &mut Findings) {
        let Some(trial) = self.trial.as_mut().filter(|trial| !trial.is_over) else { return };
        trial.end(now);
        findings.word(Self::OUTCOME.name, trial.outcome(now));
        let settled = Self::SETTLED.name;
        let last = trial.changes.last().map_or(trial.cut, |&(at, _)| at);
        match trial.leader() {
            Some(_) if trial.is_settled(now) => {
                findings.number(settled, last.since(trial.cut).as_millis_f64())
            }
            Some(_) => findings.unfinished(settled, last.since(trial.cut).as_millis_f64()),
            // The change to the next leader is still to come.
            None => findings.unfinished(settled, now.since(trial.cut).as_millis_f64()),
        }
    }

    /// Censors what has not ended when the run is over, and sets the totals.
    pub fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.report_outcome(now, findings);
        self.unavailable.cut_off(now, findings);
        self.failover.cut_off(now, findings);
        self.election.give_up_all(now, findings);
        self.split_brain.cut_off(now, findings);
        findings.number(Self::UNAVAILABLE_TOTAL.name, self.unavailable.total.as_millis_f64());
        findings.number(Self::SPLIT_BRAIN_TOTAL.name, self.split_brain.total.as_millis_f64());
        // An older election may list its metrics itself, or have one of its own with this name.
        let is_listed = |metrics: &[Metric]| {
            metrics.contains(&Self::AVAILABILITY) || metrics.contains(&by_roles(Self::AVAILABILITY))
        };
        if findings.declared.as_ref().is_none_or(|declared| is_listed(&declared.metrics)) {
            // Whole nanoseconds stay exact when the runner subtracts the warm-up.
            let whole = now.since(Time::ZERO);
            let available = whole.saturating_sub(self.unavailable.total);
            findings.ratio(Self::AVAILABILITY.name, available.as_nanos() as f64, whole.as_nanos() as f64);
        }
    }
}

/// Whether a fault strikes a link between two different nodes. A fault of links may strike none that a probe knows, such as one
/// that cuts off a second twin.
fn strikes_link(fault: &ActiveFault) -> bool {
    matches!(fault, ActiveFault::Links { from, to, .. } if from.iter().any(|one| to.iter().any(|other| one != other)))
}

/// Whether two nodes can exchange messages. A paused node does not even reach itself.
pub fn is_linked<P: Protocol>(view: &dyn View<P>, one: NodeId, other: NodeId) -> bool {
    if one == other { !view.is_frozen(one) } else { view.delivers(one, other) && view.delivers(other, one) }
}

/// Whether the node has a link that is slow or lossy, but still delivers.
pub fn has_degraded_link<P: Protocol>(node: NodeId, view: &dyn View<P>) -> bool {
    let reaches_any =
        |others: &[NodeId]| others.iter().any(|other| *other != node && is_linked(view, node, *other));
    view.faults().iter().any(|fault| match fault {
        ActiveFault::Links { kind: FaultKind::Lossy | FaultKind::Slow, from, to } => {
            from.contains(&node) && reaches_any(to) || to.contains(&node) && reaches_any(from)
        }
        _ => false,
    })
}

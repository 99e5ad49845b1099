//! What a protocol declares through [`Subject::declarations`](crate::Subject::declarations).

use std::fmt;

use crate::footprint::AdjustFootprint;
use crate::hardware::{FitToHardware, JobDemands};
use crate::leadership::conditions::{NO_TWO_LEASES, TERMS_NEVER_GO_BACK};
use crate::ready::Vote;
use crate::ready::votes::ONE_VOTE_PER_TERM;
use crate::request_kind::RequestKind;
use crate::retries::Retries;
use crate::split::Splittable;
use crate::step::StepRule;
use crate::unused_key::Readers;
use crate::{Check, Following, NodeId, Protocol, Step, Subject, Time};

/// The kind of algorithm that a user has written, if Seedbed supplies its workload and its checks.
#[derive(Clone, Copy, Debug, serde::Deserialize, Eq, PartialEq)]
#[serde(rename_all = "lowercase")]
pub enum Base {
    /// A replicated log.
    Consensus,
    /// A state-based CRDT.
    Crdt,
    /// Any other way to sync.
    Sync,
}

/// Finds the vote in a message.
pub type VoteIn<P> = fn(&<P as Protocol>::Message) -> Option<Vote>;

/// Whether a node takes these nodes for a quorum.
pub type IsQuorum<P> = fn(&P, &[NodeId]) -> bool;

/// Further facts about a protocol. Start from [`Default`], and add those that apply.
#[non_exhaustive]
pub struct Declarations<P: Subject> {
    /// Which values of the protocol's metrics win a comparison.
    pub directions: Directions,
    /// Whether a command exists only for scenarios, on either engine. A deployed node refuses it. By default, none does.
    pub is_only_for_scenarios: fn(&P::Command) -> bool,
    /// See [`with_following`](Self::with_following).
    #[doc(hidden)]
    pub following: Option<fn(&P) -> Option<Following>>,
    /// What a deployed node with this configuration tells its operator.
    #[doc(hidden)]
    pub warning_for_operator: fn(&P::Config) -> Option<&'static str>,
    /// See [`with_rule`](Self::with_rule).
    #[doc(hidden)]
    pub rules: Vec<(Check, Box<dyn StepRule<P>>)>,
    /// See [`with_votes`](Self::with_votes).
    #[doc(hidden)]
    pub votes: Option<VoteIn<P>>,
    /// See [`with_quorums`](Self::with_quorums).
    #[doc(hidden)]
    pub quorums: Option<IsQuorum<P>>,
    /// See [`with_leases`](Self::with_leases).
    #[doc(hidden)]
    pub leases: Option<fn(&P) -> Option<Time>>,
    /// See [`with_rising_terms`](Self::with_rising_terms).
    #[doc(hidden)]
    pub has_rising_terms: bool,
    /// The kind of algorithm that a user has written. The property test adapts its scenario to it.
    #[doc(hidden)]
    pub base: Option<Base>,
    /// The name of the encoding of the protocol's messages and records. `None` if no other protocol shares it.
    #[doc(hidden)]
    pub encoding: Option<&'static str>,
    /// Whether the commands of a workload are special to the user's type, so that no built-in protocol gets them.
    #[doc(hidden)]
    pub has_own_commands: fn(&P::Load) -> bool,
    /// The number of consecutive keys that a read of a workload stands for, such as the fields of a document.
    #[doc(hidden)]
    pub keys_per_read: fn(&P::Load) -> u32,
    /// Lets the protocol's parameters default to the machines of a scenario.
    #[doc(hidden)]
    pub fit_to_hardware: Option<FitToHardware<P>>,
    /// What a simulated CPU must know of the protocol's jobs. Without it, each simulated job takes one core, and runs to its end.
    #[doc(hidden)]
    pub job_demands: Option<JobDemands<P>>,
    /// The kinds of requests whose latency is a metric of its own. Without any, a scenario may ask for the latency of any kind.
    #[doc(hidden)]
    pub request_kinds: &'static [RequestKind],
    /// Why a request of this kind has failed, although its reply is final and right, as for the download of an absent file.
    #[doc(hidden)]
    pub miss: fn(&str, &P::Reply) -> Option<&'static str>,
    /// A low estimate of the bytes of memory that a run needs for the given number of commands of a workload.
    #[doc(hidden)]
    pub memory_needed: fn(&P::Load, &P::Config, u64) -> u64,
    /// Tells the check `bounded-state` what a node is meant to keep.
    #[doc(hidden)]
    pub footprint: AdjustFootprint<P>,
    /// The metrics that include the warm-up, although a reader may expect otherwise. A run with a warm-up names them in a note.
    #[doc(hidden)]
    pub whole_run_metrics: &'static [&'static str],
    /// Who reads a parameter, such as `log.lease`, given the configuration of node 0. `None` if each node follows its own value.
    #[doc(hidden)]
    pub readers: fn(&P::Config, &str) -> Option<Readers>,
    /// The metrics that a scenario can ask for by workload or by class. The probe gets `RunEvent::PartsAsked` then.
    #[doc(hidden)]
    pub splittable: fn() -> Vec<Splittable>,
    /// Names for the groups of [bars](crate::Bar) that only a load knows: each group as the probe calls it, with its name.
    #[doc(hidden)]
    pub names_of_bar_groups: fn(&P::Load) -> Vec<(String, String)>,
    /// The oldest version that simulated nodes may speak before `run.upgrade`. Hunts draw such runs. By default, there are none.
    #[doc(hidden)]
    pub oldest_simulated_version: fn(&P::Config) -> u16,
    /// Whether a reason of the probe for not judging `linearizable` also excuses a violation of it.
    #[doc(hidden)]
    pub may_excuse_history: bool,
    /// Refuses a configuration that has got its policies, if there are any. These say whether the nodes are deployed.
    #[doc(hidden)]
    pub verify_config: fn(&P::Config, &crate::policy::Policies) -> Result<(), String>,
    /// What a deployed node should log. It asks several times a second, and logs the lines that were not there the last time.
    #[doc(hidden)]
    pub log_lines: Option<fn(&P) -> Vec<LogLine>>,
    /// How clients can repeat its commands.
    #[doc(hidden)]
    pub retries: Retries<P>,
    /// Whether it gets the metric `throughput`. Each consensus protocol does.
    #[doc(hidden)]
    pub has_throughput: bool,
    /// Whether it repeats a lost message only after a long time, because its real nodes rely on TCP. `network.retransmit` is then on by
    /// default.
    #[doc(hidden)]
    pub needs_retransmissions: bool,
    /// Lets a plain run save memory if none of its faults restarts a node. A protocol that may halt itself must leave it at `None`,
    /// because the healing restarts such a node.
    #[doc(hidden)]
    pub savings: Option<ConfigWithSavings<P>>,
}

/// Makes the configuration with which nodes keep less in memory, if it differs. Its runs must have the same digests.
type ConfigWithSavings<P> = fn(&<P as Protocol>::Config) -> Option<<P as Protocol>::Config>;

/// A line for the log of a deployed node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LogLine {
    /// A sentence, without a full stop.
    pub text: String,
    /// Otherwise, it is information.
    pub is_warning: bool,
}

impl<P: Subject> Default for Declarations<P> {
    fn default() -> Self {
        Self {
            directions: Directions::new(),
            is_only_for_scenarios: |_| false,
            following: None,
            warning_for_operator: |_| None,
            rules: Vec::new(),
            votes: None,
            quorums: None,
            leases: None,
            has_rising_terms: false,
            base: None,
            encoding: Some("Rust"),
            has_own_commands: |_| false,
            keys_per_read: |_| 1,
            fit_to_hardware: None,
            job_demands: None,
            request_kinds: &[],
            miss: |_, _| None,
            memory_needed: |_, _, _| 0,
            footprint: |_, whole| Some(whole),
            whole_run_metrics: &[],
            readers: |_, _| None,
            splittable: Vec::new,
            names_of_bar_groups: |_| Vec::new(),
            oldest_simulated_version: |_| P::VERSION,
            may_excuse_history: false,
            verify_config: |_, _| Ok(()),
            log_lines: None,
            retries: Retries::default(),
            has_throughput: false,
            needs_retransmissions: false,
            savings: None,
        }
    }
}

impl<P: Subject> Declarations<P> {
    /// Sets the [`directions`](Self::directions).
    #[must_use]
    pub fn with_directions(self, directions: Directions) -> Self {
        Self { directions, ..self }
    }

    /// Says whom each node follows, or `None` for a node without a vote. Each protocol with the role `leader` gets the metrics of
    /// elections. With this, they have the same definitions as for Raft, so that a report can name a winner.
    #[must_use]
    pub fn with_following(self, following: fn(&P) -> Option<Following>) -> Self {
        Self { following: Some(following), ..self }
    }

    /// Adds a check that the simulator applies to each step. The rule returns whether the step is allowed. Each life of a node gets a
    /// fresh clone of the closure, which can remember earlier steps in its captured variables.
    #[must_use]
    pub fn with_rule(
        mut self,
        check: Check,
        rule: impl FnMut(&Step<'_, P>) -> bool + Clone + Send + 'static,
    ) -> Self {
        self.rules.push((check, Box::new(rule)));
        self
    }

    /// Adds the check `one-vote-per-term`. The function says which vote a message gives, if any.
    #[must_use]
    pub fn with_votes(self, vote_in: fn(&P::Message) -> Option<Vote>) -> Self {
        Self { votes: Some(vote_in), ..self }
    }

    /// Says which sets of nodes are enough for a leader to act and to commit. The function gets the state of the node that leads or
    /// commits, and a set in ascending order. The metrics of elections and `stored-by-majority` use it in the place of a majority.
    #[must_use]
    pub fn with_quorums(self, is_quorum: fn(&P, &[NodeId]) -> bool) -> Self {
        Self { quorums: Some(is_quorum), ..self }
    }

    /// Adds the check `no-two-leases`. The function says when the lease of a node ends by its own clock, if it has one.
    #[must_use]
    pub fn with_leases(self, lease_end: fn(&P) -> Option<Time>) -> Self {
        Self { leases: Some(lease_end), ..self }
    }

    /// Adds the check `terms-never-go-back` for the terms of [`with_following`](Self::with_following).
    #[must_use]
    pub fn with_rising_terms(self) -> Self {
        Self { has_rising_terms: true, ..self }
    }
}

/// [`Subject::checks`], and those that its declarations add.
#[must_use]
pub fn all_checks<P: Subject>() -> Vec<Check> {
    let Declarations { rules, votes, leases, has_rising_terms, .. } = P::declarations();
    let mut checks = P::checks();
    let of_elections = [
        votes.map(|_| ONE_VOTE_PER_TERM),
        leases.map(|_| NO_TWO_LEASES),
        has_rising_terms.then_some(TERMS_NEVER_GO_BACK),
    ];
    for added in rules.iter().map(|(check, _)| *check).chain(of_elections.into_iter().flatten()) {
        if checks.iter().all(|known| known.name != added.name) {
            checks.push(added);
        }
    }
    checks
}

impl<P: Subject> fmt::Debug for Declarations<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Declarations").field("directions", &self.directions).finish_non_exhaustive()
    }
}

/// Which values of a metric win a `[[comparison]]`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Better {
    /// Small values win, as of a latency.
    Lower,
    /// Large values win, as of a throughput.
    Higher,
    /// No value wins, as of a count that also grows with useful work.
    Neither,
}

/// Which values are [`Better`], by the names of metrics. A metric that is not named has no winner.
///
/// ```
/// use seedbed_contract::{Better, Directions};
///
/// let directions = Directions::new().lower(&["spread_ms"]).higher(&["reached"]);
/// assert_eq!(directions.of("spread_ms"), Some(Better::Lower));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Directions(Vec<(&'static str, Better)>);

impl Directions {
    /// Names no metric.
    #[must_use]
    pub const fn new() -> Self {
        Self(Vec::new())
    }

    /// Small values of these metrics win.
    #[must_use]
    pub fn lower(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Lower)
    }

    /// Large values of these metrics win.
    #[must_use]
    pub fn higher(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Higher)
    }

    /// These metrics have no winner, on purpose.
    #[must_use]
    pub fn neither(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Neither)
    }

    /// What was last declared for a metric.
    #[must_use]
    pub fn of(&self, metric: &str) -> Option<Better> {
        self.0.iter().rfind(|(name, _)| *name == metric).map(|(_, better)| *better)
    }

    fn with(mut self, metrics: &[&'static str], better: Better) -> Self {
        self.0.extend(metrics.iter().map(|name| (*name, better)));
        self
    }
}

//! The rules of a hub: its parameters, and the version of its decisions.
//!
//! The log holds events, not decisions. So it also holds each change of the rules, and an old log replays as it ran.

use std::sync::Arc;

use seedbed_contract::hardware::{Bandwidths, Latencies};
use seedbed_contract::settings::StoredValue;
use seedbed_contract::{Duration, Keys};
use seedbed_contract::{choice, settings};

use super::builtin::node::NodePolicy;
use super::builtin::queue::QueuePolicy;
use super::custom::PolicyFactories;
use super::dispatch::worker_queue::Binding;
use super::entry::{Event, TAGS_MAX, WORKER_TAGS_MAX};
use super::lifecycle::health::Health;
use super::planning::plan::DagPolicy;
use crate::call::Call;
use crate::trust::{self, Comparator, Fixed, Policy, Validation};

settings! {
    /// Parameters of a hub.
    pub struct Parameters {
        /// Queue policy: the order of waiting tasks.
        pub queue: QueuePolicy = QueuePolicy::Fifo;
        /// Node policy: the choice of a worker for a task.
        pub node: NodePolicy = NodePolicy::LeastLoaded;
        /// Policy for workflows: the order of their tasks, and the workers for them. Takes precedence over
        /// `queue` and `node`.
        pub dag: DagPolicy = DagPolicy::None;
        /// A task waits for its planned worker until this many times its planned end with all round trips, counted from
        /// the submission, and a second more.
        pub plan_times: u32 = 2, in 1..=1_000;
        /// The time at which the hub binds a task to a worker.
        pub binding: Binding = Binding::Late;
        /// Waiting time that makes up for one step of priority (`priority`).
        pub aging: Duration = Duration::from_secs(60);
        /// Number of tasks that the hub considers at a time (`districloud`).
        pub active: u32 = 10, in 1..=10_000;
        /// Number of random workers that the hub compares (`power-of-d`).
        pub choices: u32 = 2, in 1..=64;
        /// Number of workers that a custom node policy sees if it asks for a sample, or for the next ones in turn. All other
        /// policies choose among all workers.
        pub candidates: u32 = 64, in 1..=100_000;
        /// Minimum time that a worker has for a task before the hub asks another one.
        pub lease: Duration = Duration::from_secs(60);
        /// A worker has at least this many times the expected time for a task.
        pub lease_times: u32 = 4, in 1..=1_000;
        /// How the hub detects failed workers.
        pub health: Health = Health::Fixed;
        /// A silent worker counts as failed after this time at the latest.
        pub silence: Duration = Duration::from_secs(120);
        /// The hub detects failed workers at multiples of this time. If 0, it detects each one at once.
        pub check: Duration = Duration::ZERO;
        /// Certainty that is required before a worker counts as failed: the probability of a mistake is
        /// 10^-phi (`phi-accrual`).
        pub phi: u32 = 8, in 1..=16;
        /// Number of heartbeat intervals from which the hub computes their mean and deviation
        /// (`phi-accrual`).
        pub window: u32 = 100, in 2..=10_000;
        /// Minimum deviation that the hub assumes for heartbeat intervals (`phi-accrual`).
        pub deviation: Duration = Duration::from_millis(100);
        /// Additional delay of a heartbeat that the hub accepts without suspicion (`phi-accrual`).
        pub pause: Duration = Duration::ZERO;
        /// If no worker could take a task, even an idle one, its attempt fails after this time. The time begins anew when a
        /// suitable worker is lost.
        pub patience: Duration = Duration::from_secs(600), in Duration::from_millis(1)..=Duration::from_secs(31_536_000);
        /// Pause after the first failed attempt of a task. It doubles with each further one.
        pub backoff: Duration = Duration::from_secs(1);
        /// Maximum pause between two attempts of a task.
        pub backoff_max: Duration = Duration::from_secs(300);
        /// A copy that takes this many times the expected time is a straggler: the hub asks another worker,
        /// too. 0 turns this off.
        pub stragglers: u32 = 0, in 0..=1_000;
        /// Maximum number of unfinished tasks.
        pub tasks: u32 = 2_000_000, in 1..=10_000_000;
        /// Number of finished tasks that the hub remembers, for late answers and queries.
        pub remembered: u32 = 2_000_000, in 0..=10_000_000;
        /// Maximum number of workers.
        pub workers: u32 = 100_000, in 1..=1_000_000;
        /// DistriCloud's flaw (d): if true, the hub does not replace a copy that was lost with its worker
        /// once there is an answer. A task that needs more answers is then stuck for ever.
        pub forgets_lost_copies: bool = false;
        /// A deliberate bug: if true, the end of a lease also removes the worker's seat, so that the same
        /// worker may get the task again.
        pub seat_after_lease: bool = false;
        /// Which of equally good workers gets a task (`shortest-queue`, `least-loaded`, `power-of-d`). Default: `random`.
        pub ties: Option<Ties> = None;
        /// The longest round trip between a hub and a worker, which plans allow for. Default: that of a scenario's network, and
        /// else 100 ms.
        pub round_trip: Option<Duration> = None, in Duration::ZERO..=Duration::from_secs(86_400);
    }
}

choice! {
    /// The choice among equally good workers.
    pub enum Ties {
        /// A random one.
        Random,
        /// The one with the lowest number.
        Lowest,
    }
}

/// The latest version of the decisions. Any change in what the hub decides raises it, and older rules keep the earlier behaviour.
///
/// - 0: logs without rules.
/// - 1: the lease of a copy is longer than the time that its computation may take.
/// - 2: under `fifo`, no task overtakes another. The data of a planned task are on their way before it starts.
/// - 3: a task whose workers have been lost is tried again, even without `retries`.
/// - 4: a task that leaves its plan before its turn may go to the planned worker at once.
/// - 5: a task that has lost copies, and has no worker left, gets its next attempt without waiting for `patience`.
/// - 6: policies choose among all workers. Plans use all cores, and know wide tasks and other work. Tasks may be programs.
///   Obsolete timeouts cause no entries.
/// - 7: a worker returns with its copies, and `patience` counts from its loss. Tasks avoid workers that have failed them, and such
///   workers are quarantined. Failed tasks can be run again. Other finished tasks lose their input.
/// - 8: a native program has one run at a time. Cancelled tasks can be run again. No task waits for a revoked worker.
/// - 9: the tasks of a worker's queue are sent ahead to that worker, whose reports renew leases.
/// - 10: the jobs of version 9 are dropped. Graceful shutdowns of workers have a limit of their own. Only compared programs are judged.
///   Policies that balance load draw among ties. In a simulation, lost results are computed again, and uploads occupy no capacity.
/// - 11: the run of a native program keeps its lease while its worker is registered, and is killed if another has replaced it. After a
///   restore, the numbers of tasks jump, and programs wait for the runs that the hub has forgotten. Plans allow for round trips.
///   `fair`, `priority` and `edf` make reservations, and a task without one holds no workers.
pub(super) const LATEST_DECISIONS_VERSION: u32 = 11;
const PROTOCOL_9_DECISIONS_VERSION: u32 = 10;
const PROTOCOL_8_DECISIONS_VERSION: u32 = 9;
const PROTOCOL_7_DECISIONS_VERSION: u32 = 8;
const PROTOCOL_6_DECISIONS_VERSION: u32 = 7;
const PROTOCOL_5_DECISIONS_VERSION: u32 = 6;
const PROTOCOL_4_DECISIONS_VERSION: u32 = 5;
/// The latest version of the decisions that all supported releases know. They would treat a later version like this one, and diverge.
const COMPATIBLE_DECISIONS_VERSION: u32 = 4;

/// The default of `round_trip`: about that between two continents.
const USUAL_ROUND_TRIP: Duration = Duration::from_millis(100);
/// A step of a plan takes one round trip for its result and the next assignment, and one for its data or for the log.
const ROUND_TRIPS_PER_STEP: u64 = 2;

/// The rules by which a hub decides: its parameters, its policies and the version of its decisions.
#[derive(Clone, Debug)]
pub struct Rules {
    pub(super) hub: Parameters,
    trust_parameters: trust::Parameters,
    pub(super) decisions: u32,
    is_logged: bool,
    /// The validation policies, one for each of [`Validation::ALL`].
    policies: Vec<Policy>,
    validation: Validation,
    /// Whether `validation` yields to that of an existing log. This is no part of the log.
    pub(crate) keeps_validation: bool,
    pub(super) comparator: Comparator,
    /// The lowest and the highest trust.
    pub(super) trust: (Fixed, Fixed),
    /// The keys for random draws. They are not secret, because the unpredictable part of a draw is in the entries.
    pub(super) keys: Keys,
    /// The custom policies, which take the place of those that the parameters name.
    pub(super) factories: Option<Arc<PolicyFactories>>,
    pub(super) tariffs: Arc<[Tariff]>,
    pub(crate) topology: Topology,
}

/// A worker's power draw and price in a simulation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Tariff {
    pub(crate) idle_watts: f64,
    pub(crate) busy_watts: f64,
    pub(crate) price: f64,
}

/// The static facts about a fixed cluster, which all its hubs know without the log.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topology {
    /// The rates between nodes, if one rate for each worker cannot describe them.
    pub(crate) paths: Option<Bandwidths>,
    /// The latencies between nodes, for custom node policies.
    pub(crate) latencies: Option<Latencies>,
    /// Whether the data of tasks cross a simulated network.
    pub(crate) moves_data: bool,
    /// Whether transfers share the network's links, and files are tracked by name. Otherwise, data belong to edges, as in HEFT's model.
    pub(crate) has_named_files: bool,
    /// The number of workers that the cluster should have.
    pub(crate) workers: usize,
    /// Whether the hubs keep jobs that their checkpoints lack. Only for the replay of a recording of release 0.2.4, which did.
    pub(crate) keeps_unsaved_jobs: bool,
    /// Whether the hubs keep their finished tasks in encoded form. Only plain simulated runs ask for it.
    pub(crate) packs_finished_tasks: bool,
}

impl Rules {
    /// The rules that the parameters define, with the latest decisions. `comparator` decides which answers are equal.
    #[must_use]
    pub fn new(hub: &Parameters, trust: &trust::Parameters, comparator: Comparator) -> Self {
        let policy = |validation: &Validation| {
            Policy::new(&trust::Parameters { validation: *validation, ..trust.clone() })
        };
        Self {
            hub: hub.clone(),
            trust_parameters: trust.clone(),
            decisions: LATEST_DECISIONS_VERSION,
            is_logged: false,
            policies: Validation::ALL.iter().map(policy).collect(),
            validation: trust.validation,
            keeps_validation: false,
            comparator,
            trust: (Fixed::of(trust.lowest), Fixed::of(trust.highest.max(trust.lowest))),
            keys: Keys::from_seed(0),
            factories: None,
            tariffs: Arc::default(),
            topology: Topology::default(),
        }
    }

    /// Clones the rules with version 0 of the decisions, which applies to logs that hold no rules.
    #[must_use]
    pub fn of_early_logs(&self) -> Self {
        // Such a log names no policy, and was written under the default of its time.
        let validation = if self.keeps_validation { Validation::Credibility } else { self.validation };
        Self { decisions: 0, ..self.with_validation(validation) }
    }

    /// The policy for tasks that name none.
    pub(crate) const fn validation(&self) -> Validation {
        self.validation
    }

    /// Clones the rules with another policy for tasks that name none.
    pub(crate) fn with_validation(&self, validation: Validation) -> Self {
        let trust_parameters = trust::Parameters { validation, ..self.trust_parameters.clone() };
        Self { validation, trust_parameters, ..self.clone() }
    }

    pub(crate) const fn set_round_trip(&mut self, round_trip: Duration) {
        self.hub.round_trip = Some(round_trip);
    }

    /// The time that the messages of one step of a plan may take.
    pub(super) fn messages_per_step(&self) -> Duration {
        let round_trip = self.hub.round_trip.unwrap_or(USUAL_ROUND_TRIP);
        if self.decisions >= 11 { round_trip * ROUND_TRIPS_PER_STEP } else { Duration::ZERO }
    }

    /// Whether the first task in line gets a reservation under this queue policy.
    pub(super) const fn reserves_under(&self, queue: QueuePolicy) -> bool {
        match queue {
            QueuePolicy::Easy => true,
            QueuePolicy::Fair | QueuePolicy::Priority | QueuePolicy::Edf => self.decisions >= 11,
            _ => false,
        }
    }

    /// Whether a task holds the free workers if it can get no reservation, because a worker that it needs is away.
    pub(super) const fn holds_without_reservation(&self) -> bool {
        self.decisions < 11
    }

    /// Whether reservations count in whole seconds even for the tasks that take less than one.
    pub(super) const fn rounds_short_tasks(&self) -> bool {
        self.decisions < 11
    }

    /// Clones the rules with the version of the decisions that all supported releases know.
    pub(crate) fn as_compatible(&self) -> Self {
        Self { decisions: COMPATIBLE_DECISIONS_VERSION, ..self.clone() }
    }

    /// Clones the rules with the version of the decisions that belongs to a version of the protocol.
    pub(crate) fn for_protocol(&self, version: u16) -> Self {
        let decisions = match version {
            ..=3 => COMPATIBLE_DECISIONS_VERSION,
            4 => PROTOCOL_4_DECISIONS_VERSION,
            5 => PROTOCOL_5_DECISIONS_VERSION,
            6 => PROTOCOL_6_DECISIONS_VERSION,
            7 => PROTOCOL_7_DECISIONS_VERSION,
            8 => PROTOCOL_8_DECISIONS_VERSION,
            9 => PROTOCOL_9_DECISIONS_VERSION,
            _ => LATEST_DECISIONS_VERSION,
        };
        Self { decisions, ..self.clone() }
    }

    pub(crate) const fn decisions_version(&self) -> u32 {
        self.decisions
    }

    pub(super) const fn considers_all_workers(&self) -> bool {
        self.decisions >= 6
    }

    /// Whether snapshots have the [`Timing`](super::state::timing::Timing).
    pub(super) const fn saves_timing(&self) -> bool {
        self.decisions >= 6
    }

    pub(super) const fn prunes_alarms(&self) -> bool {
        self.decisions >= 6
    }

    pub(super) const fn runs_programs(&self) -> bool {
        self.decisions >= 6
    }

    /// Whether the state has [`WorkerIncidents`](super::state::incidents::WorkerIncidents), and the attempt histories of tasks.
    pub(crate) const fn tracks_incidents(&self) -> bool {
        self.decisions >= 7
    }

    pub(crate) const fn tracks_orphaned_runs(&self) -> bool {
        self.decisions >= 8
    }

    /// Whether the hub sends the tasks of a worker's queue to that worker in advance.
    pub(crate) const fn sends_ahead(&self) -> bool {
        self.decisions >= 9
    }

    /// Whether hubs may differ in their [jobs](super::state::jobs). Release 0.2.4 kept some that its earlier checkpoints lack.
    pub(crate) const fn replicas_may_hold_different_jobs(&self) -> bool {
        self.decisions == PROTOCOL_8_DECISIONS_VERSION
    }

    /// Whether the state counts the [graceful shutdowns](super::lifecycle::shutdown) of workers.
    pub(crate) const fn counts_shutdowns(&self) -> bool {
        self.decisions >= 10
    }

    /// Whether a worker has suspended a run by the time that the hub stops waiting for it.
    pub(super) const fn relies_on_permits(&self) -> bool {
        self.decisions >= 11
    }

    /// Whether the state has its [restores](super::state::restores).
    pub(super) const fn tracks_restores(&self) -> bool {
        self.decisions >= 11
    }

    /// Whether the hub tracks which nodes hold the [data](super::data) of tasks.
    pub(crate) const fn tracks_data(&self) -> bool {
        self.decisions >= 10 && self.topology.moves_data
    }

    pub(super) const fn breaks_ties_randomly(&self) -> bool {
        self.decisions >= 10 && !matches!(self.hub.ties, Some(Ties::Lowest))
    }

    pub(super) const fn searches_by_tag(&self) -> bool {
        self.decisions >= 10
    }

    /// Whether the first answer decides a task that names this validation.
    pub(super) fn is_unvalidated(&self, validation: Option<Validation>) -> bool {
        let has_custom = || self.custom_policies().any(|policy| policy.kind == "trust");
        validation.map_or_else(
            || self.validation == Validation::None && !has_custom(),
            |own| own == Validation::None,
        )
    }

    pub(super) const fn judges_only_compared_runs(&self) -> bool {
        self.decisions >= 10
    }

    /// Whether a waiting task keeps workers from later tasks under `fifo`. Before version 2 of the decisions, `fifo` acts like `first-fit`.
    pub(super) const fn has_strict_fifo(&self) -> bool {
        self.decisions >= 2
    }

    pub(super) const fn prefetches_data(&self) -> bool {
        self.decisions >= 2
    }

    /// Whether a task whose workers have been lost is tried again, even without `retries`.
    pub(super) const fn retries_lost_tasks(&self) -> bool {
        self.decisions >= 3
    }

    pub(super) const fn may_reuse_worker_of_abandoned_plan(&self) -> bool {
        self.decisions >= 4
    }

    pub(super) const fn worker_tags_max(&self) -> usize {
        match self.decisions {
            8.. => WORKER_TAGS_MAX,
            7 => 2 * TAGS_MAX,
            _ => TAGS_MAX,
        }
    }

    /// The version of the decisions that applies once the log names version `logged`. Each term opens with the compatible version, but a
    /// state that has reached version 6 never goes back.
    pub(super) fn effective_decisions_version(&self, logged: u32) -> u32 {
        if self.is_logged && self.decisions >= 6 { logged.max(self.decisions) } else { logged }
    }

    /// Whether a task that has lost copies, and has no worker left, is retried at once. That would hide DistriCloud's flaw.
    pub(super) const fn retries_stranded_at_once(&self) -> bool {
        self.decisions >= 5 && !self.hub.forgets_lost_copies
    }

    /// The length of the lease for a computation that should take this time.
    pub(super) fn lease_length(&self, expected: Duration, call: &Call) -> Duration {
        let lease = self.hub.lease.max(expected * u64::from(self.hub.lease_times));
        if self.decisions >= 1 && !call.is_stand_in() {
            // The worker stops the computation within its time limit, and its heartbeats show whether it has lost the copy.
            return lease.max(expected + call.limits().time + self.hub.lease);
        }
        lease
    }

    /// The rules as an event for the log.
    #[must_use]
    pub fn event(&self) -> Event {
        let hub = PolicyFactories::to_stored(self.factories.as_deref(), self.hub.to_stored());
        let trust = StoredValue::of(&self.trust_parameters);
        Event::Rules { decisions: self.decisions, hub, trust }
    }

    /// The rules in an event of the log. Returns `None` if they are invalid, or record other custom policies than these.
    pub(super) fn from_log(
        decisions: u32,
        hub: &StoredValue,
        trust: &StoredValue,
        factories: Option<Arc<PolicyFactories>>,
        topology: Topology,
    ) -> Option<Self> {
        let hub = PolicyFactories::parameters_if_policies_match(factories.as_deref(), hub)?;
        let (hub, trust): (Parameters, trust::Parameters) = (hub.read()?, trust.read()?);
        let comparator = Comparator::of(&trust);
        Some(Self { decisions, is_logged: true, factories, topology, ..Self::new(&hub, &trust, comparator) })
    }

    /// The validation policy with this name, or the hub's default one for `None`.
    pub(super) fn trust_policy(&self, validation: Option<Validation>) -> &Policy {
        &self.policies[validation.unwrap_or(self.validation) as usize]
    }
}

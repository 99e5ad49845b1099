//! The parameters of hub, workers and saboteurs.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::policy::Policies;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Probability, Rate};
use seedbed_contract::{Duration, FaultKind, NodeId, NodeTariff};
use seedbed_core_log as replication;

use crate::experiment::offers::Offers;
use crate::experiment::probe::Watts;
use crate::experiment::saboteurs::Saboteurs;
use crate::experiment::workload::recorded::RecordedJobs;
use crate::hub::encoding::tags::{WorkerProperty, is_network_tag};
use crate::hub::{self, CORES_MAX, Rules, WORKER_TAGS_MAX};
use crate::trust::{self, Comparator, Saboteur};

/// The maximum number of hubs.
const REPLICAS_MAX: u32 = 9;
/// The maximum number of kinds of workers, and of kinds of saboteurs.
pub(crate) const KINDS_MAX: usize = 1_000;
/// The rate of data on a path that a scenario does not limit.
pub(crate) const USUAL_RATE: Rate = Rate(1_000_000_000);

settings! {
    /// Parameters of a cluster that runs tasks: a hub and workers.
    pub struct Parameters {
        /// Parameters of the hub: the assignment of tasks, and the handling of slow and lost workers.
        pub hub: hub::Parameters, flat;
        /// Parameters of the validation of answers.
        pub trust: trust::Parameters, flat;
        /// If true, the hub logs each event before it sends anything that follows from it. If false, a hub
        /// that stops forgets everything.
        pub durable: bool = true;
        /// Number of hubs: the nodes from 0 on. Each keeps everything, and a majority of them is enough. All other nodes
        /// are workers.
        pub replicas: u32 = 1, in 1..=REPLICAS_MAX;
        /// If true, the hubs compute tasks, too. Then the cluster needs no other nodes.
        pub hubs_compute: bool = false;
        /// If true, all nodes are trusted, and an operator can make any of them a hub while the cluster runs. If all of them
        /// are hubs, they compute. Every cloud sets it.
        pub any_hub: bool = false;
        /// How the hubs agree.
        pub log: replication::Parameters = replication::Parameters::default();
        /// Time between two heartbeats of a worker.
        pub heartbeat: Duration = Duration::from_secs(10), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Kinds of workers. The first worker is of the first kind, the second of the second, and so on in
        /// turns. In a scenario, `cores`, `speed` and `rate` default to those of the machine and its network.
        pub worker: Vec<WorkerSpec> = vec![WorkerSpec::default()], in 1..=KINDS_MAX;
        /// Groups of untrusted workers.
        pub saboteur: Vec<Sabotage> = Vec::new(), in 0..=KINDS_MAX;
        /// If true, a worker can return under a new identity, as in a system that anybody may join. If false,
        /// its node is its identity.
        pub anonymous: bool = false;
        /// A deliberate bug, to test that checks find it.
        pub flaw: Flaw = Flaw::None;
        /// If true, `validation` applies only to a new log, and an existing one keeps its policy. A deployed node sets it if its file
        /// names no trust policy.
        pub keeps_validation: bool = false;
    }
    verify = Parameters::consistent;
}

choice! {
    /// A deliberate bug.
    pub enum Flaw {
        /// No bug.
        None,
        /// The hub answers before its log is on disk.
        AnswerEarly,
        /// When a lease expires, the hub forgets that the worker had the task. The same worker may get the
        /// task again, and its answer counts twice.
        SeatAfterLease,
    }
}

settings! {
    /// The capacity of a kind of workers.
    pub struct WorkerSpec {
        /// Number of cores. With `cores_to`, the minimum.
        pub cores: u32 = 1, in 1..=CORES_MAX;
        /// Maximum number of cores. The number is uniformly random from `cores` to this.
        pub cores_to: Option<u32> = None, in 1..=CORES_MAX;
        /// Amount of memory. With `ram_to`, the minimum.
        pub ram: Bytes = Bytes(8 << 30);
        /// Maximum amount of memory. The amount is a uniformly random multiple of `ram`.
        pub ram_to: Option<Bytes> = None;
        /// Tags of the worker, which tasks can require. In ascending order, without duplicates.
        pub tags: Vec<String> = Vec::new(), in 0..=WORKER_TAGS_MAX;
        /// Speed of a core: the work in seconds that it does per second.
        pub speed: f64 = 1.0, in 0.000_001..=1_000_000.0;
        /// Rate of each transfer of data to or from the worker. If set, transfers do not share links.
        pub rate: Rate = USUAL_RATE;
    }
}

settings! {
    /// A group of untrusted workers.
    pub struct Sabotage {
        /// Their behaviour.
        pub conduct: Saboteur, flat;
        /// Share of all workers that belong to the group, rounded to whole workers. The seed draws which ones.
        pub share: Probability = Probability::NEVER;
        /// Nodes of workers that belong to the group, in addition to `share`.
        pub nodes: Vec<u32> = Vec::new();
    }
}

/// All keys have defaults.
impl Default for Parameters {
    fn default() -> Self {
        Self {
            hub: hub::Parameters::default(),
            trust: trust::Parameters::default(),
            durable: true,
            replicas: 1,
            hubs_compute: false,
            any_hub: false,
            log: replication::Parameters::default(),
            heartbeat: Duration::from_secs(10),
            worker: vec![WorkerSpec::default()],
            saboteur: Vec::new(),
            anonymous: false,
            flaw: Flaw::None,
            keeps_validation: false,
        }
    }
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.replicas > 1 && !self.durable {
            return Err(("replicas", "must be 1 if the hub is not `durable`".into()));
        }
        if self.any_hub && !(self.durable && self.saboteur.is_empty()) {
            return Err(("any_hub", "needs a `durable` hub, and no `saboteur`".into()));
        }
        if self.heartbeat >= self.hub.silence {
            let silence = self.hub.silence;
            return Err(("heartbeat", format!("must be shorter than `silence` = {silence}")));
        }
        for spec in &self.worker {
            if spec.cores_to.is_some_and(|to| to < spec.cores) || spec.ram_to.is_some_and(|to| to < spec.ram)
            {
                return Err(("worker", "has a `cores_to` below `cores`, or a `ram_to` below `ram`".into()));
            }
            if !spec.tags.windows(2).all(|pair| pair[0] < pair[1]) {
                return Err(("worker", "must list its tags in ascending order, without duplicates".into()));
            }
        }
        let share: f64 = self.saboteur.iter().map(|group| group.share.value()).sum();
        if share > 1.0 {
            return Err(("saboteur", format!("has shares that add up to {share}, which is more than 1")));
        }
        Ok(())
    }
}

/// The configuration that all nodes of a cluster share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The rules of the hub's state machine.
    pub rules: Arc<Rules>,
    /// The configuration of the log that the hubs share.
    pub(super) log: Arc<replication::Config<Rules>>,
    pub(crate) saboteurs: Saboteurs,
    pub(crate) nodes: u32,
    pub(crate) recorded_jobs: RecordedJobs,
    /// The watts and prices by node. Empty if no class has any.
    pub(crate) tariffs: Arc<[NodeTariff]>,
    /// What follows from the machines of a scenario.
    pub(crate) offers: Arc<Offers>,
}

impl Config {
    /// The configuration of a cluster of `nodes` nodes: a hub and workers.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        let replicas = parameters.replicas;
        // With `any_hub`, a cloud may begin with its hubs alone, and get its workers later.
        let needs_worker = !parameters.hubs_compute && !parameters.any_hub;
        if nodes < replicas && !needs_worker {
            return Err(format!("needs at least {replicas} nodes, one for each hub"));
        }
        if nodes <= replicas && needs_worker {
            return Err(match replicas {
                1 => "needs at least 2 nodes: a hub and a worker; or set `hubs_compute = true`".into(),
                _ => format!(
                    "needs at least {} nodes: {replicas} hubs and a worker; or set `hubs_compute = true`",
                    replicas + 1
                ),
            });
        }
        parameters.consistent().map_err(|(key, problem)| format!("`{key}` {problem}"))?;
        let comparator = Comparator::of(&parameters.trust);
        let hub = hub::Parameters {
            seat_after_lease: parameters.flaw == Flaw::SeatAfterLease,
            ..parameters.hub.clone()
        };
        let mut rules = Rules::new(&hub, &parameters.trust, comparator);
        rules.keeps_validation = parameters.keeps_validation;
        if !parameters.any_hub {
            rules.topology.workers =
                nodes.saturating_sub(if parameters.hubs_compute { 0 } else { replicas }) as usize;
        }
        note_links(&mut rules, &parameters.worker);
        let log = log_config(parameters, nodes, &rules)?;
        Ok(Self {
            rules: Arc::new(rules),
            log: Arc::new(log),
            saboteurs: Saboteurs::new(&parameters.saboteur, replicas..nodes, None)?,
            parameters: parameters.clone(),
            nodes,
            recorded_jobs: RecordedJobs::default(),
            tariffs: Arc::default(),
            offers: Arc::default(),
        })
    }

    /// The configuration with the saboteurs that this seed draws; none if there are none to draw.
    pub(crate) fn of_run(&self, seed: u64) -> Option<Self> {
        if self.saboteurs.drawn().iter().all(|count| *count == 0) {
            return None;
        }
        let saboteurs =
            Saboteurs::new(&self.parameters.saboteur, self.parameters.replicas..self.nodes, Some(seed));
        Some(Self { saboteurs: saboteurs.ok()?, ..self.clone() })
    }

    /// The configuration for a simulated run in which no node restarts.
    pub(crate) fn with_savings(&self) -> Option<Self> {
        let mut rules = Rules::clone(&self.rules);
        rules.topology.packs_finished_tasks = true;
        let log = log_config(&self.parameters, self.nodes, &rules).ok()?.with_packed_entries();
        Some(Self { rules: Arc::new(rules), log: Arc::new(log), ..self.clone() })
    }

    pub(crate) fn set_policies(&mut self, policies: &Policies) -> Result<(), String> {
        super::policies::check(&self.parameters, policies)?;
        self.rules = Arc::new(self.rules.with_policies(policies));
        self.log = Arc::new(log_config(&self.parameters, self.nodes, &self.rules)?);
        Ok(())
    }

    pub(crate) fn set_tariffs(&mut self, tariffs: &[NodeTariff]) -> Result<(), String> {
        let for_policies = |tariff: &NodeTariff| {
            let Watts { idle, busy } = Watts::of(*tariff).unwrap_or_default();
            hub::Tariff { idle_watts: idle, busy_watts: busy, price: tariff.price.unwrap_or(0.0) }
        };
        self.tariffs = tariffs.into();
        self.rules = Arc::new(self.rules.with_tariffs(tariffs.iter().map(for_policies).collect()));
        self.log = Arc::new(log_config(&self.parameters, self.nodes, &self.rules)?);
        Ok(())
    }

    pub(crate) fn set_offers(&mut self, offers: &Arc<Offers>) -> Result<(), String> {
        if offers.by_node.iter().any(|offer| offer.tags.len() > WORKER_TAGS_MAX) {
            return Err(format!("here, a worker may have at most {} tags", WORKER_TAGS_MAX - 2));
        }
        self.offers = Arc::clone(offers);
        let rules = Arc::make_mut(&mut self.rules);
        if let Some(round_trip) = offers.round_trip {
            self.parameters.hub.round_trip = Some(round_trip);
            rules.set_round_trip(round_trip);
        }
        rules.topology.paths.clone_from(&offers.paths);
        rules.topology.latencies.clone_from(&offers.latencies);
        if !offers.by_node.is_empty() {
            // Hubs that do not compute have an offer, too. It says nothing about the workers.
            let first = if self.parameters.hubs_compute || self.parameters.any_hub {
                0
            } else {
                self.parameters.replicas
            };
            note_links(rules, &offers.by_node[first as usize..]);
        }
        self.log = Arc::new(log_config(&self.parameters, self.nodes, &self.rules)?);
        Ok(())
    }

    /// The configuration of the log for the replay of an earlier release's recording.
    pub(super) fn log_of_earlier_release(&self) -> Arc<replication::Config<Rules>> {
        let mut rules = Rules::clone(&self.rules);
        rules.topology.keeps_unsaved_jobs = true;
        Arc::new(
            log_config(&self.parameters, self.nodes, &rules).expect("the same parameters were valid before"),
        )
    }

    /// The behaviour of a node, if it is a saboteur.
    #[must_use]
    pub fn saboteur(&self, node: NodeId) -> Option<&Saboteur> {
        self.saboteurs.of(node)
    }

    /// The faults that this cluster tolerates.
    pub(crate) fn tolerated_faults(&self) -> Vec<FaultKind> {
        let replicas = self.parameters.replicas;
        let minority = (self.nodes - 1) / 2;
        let hubs_compute = self.parameters.hubs_compute || self.nodes == replicas;
        let mut faults = self.log.tolerated_faults();
        faults.retain(|fault| match fault {
            FaultKind::LostDisk => replicas > 1,
            // A minority of all nodes must leave a majority of the hubs, and a worker.
            FaultKind::MinorityDown => minority > 0 && 2 * minority < replicas && hubs_compute,
            _ => true,
        });
        faults
    }

    /// The kinds of all workers.
    pub(crate) fn workers(&self) -> impl Iterator<Item = &WorkerSpec> {
        self.worker_nodes().map(|node| self.worker(node))
    }

    /// The hubs with which the cluster begins.
    pub(crate) fn hubs(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.parameters.replicas).map(NodeId)
    }

    /// The nodes of the first workers. More can join.
    pub(crate) fn worker_nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        let first = if self.parameters.hubs_compute { 0 } else { self.parameters.replicas };
        (first..self.nodes).map(NodeId)
    }

    /// Whether a node is a hub.
    #[must_use]
    pub(crate) const fn is_hub(&self, node: NodeId) -> bool {
        node.0 < self.parameters.replicas
    }

    /// The nodes that may become hubs, among those with which the cluster begins.
    pub(crate) fn possible_hubs(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..if self.parameters.any_hub { self.nodes } else { self.parameters.replicas }).map(NodeId)
    }

    /// Whether the messages of a node may be those of a hub.
    pub(crate) const fn may_be_hub(&self, node: NodeId) -> bool {
        self.is_hub(node) || self.parameters.any_hub
    }

    /// Whether there may be more than one hub.
    pub(crate) const fn is_replicated(&self) -> bool {
        self.parameters.replicas > 1 || self.parameters.any_hub
    }

    /// Whether a node may be both a hub and a worker.
    pub(crate) const fn has_pairs(&self) -> bool {
        self.parameters.hubs_compute || self.parameters.any_hub
    }

    /// The kind of a worker, with the bounds of its random capacity.
    #[must_use]
    pub fn worker(&self, node: NodeId) -> &WorkerSpec {
        self.offers
            .by_node
            .get(node.0 as usize)
            .unwrap_or_else(|| &self.parameters.worker[self.kind_of(node)])
    }

    /// Whether the data of tasks cross a simulated network. All nodes of a cluster agree on that.
    pub(crate) fn is_networked(&self, node: NodeId) -> bool {
        self.worker(node).tags.iter().any(|tag| is_network_tag(tag))
    }

    /// The position of a node's entry in `params.worker`.
    pub(crate) fn kind_of(&self, node: NodeId) -> usize {
        node.0.saturating_sub(self.parameters.replicas) as usize % self.parameters.worker.len()
    }
}

/// Tells the hubs how the data of tasks reach these workers.
fn note_links(rules: &mut Rules, workers: &[WorkerSpec]) {
    rules.topology.moves_data = workers.iter().flat_map(|worker| &worker.tags).any(|tag| is_network_tag(tag));
    rules.topology.has_named_files =
        !workers.iter().any(|worker| WorkerProperty::OwnRate.is_in(&worker.tags));
}

/// The configuration of the log for hubs with these rules.
fn log_config(
    parameters: &Parameters,
    nodes: u32,
    rules: &Rules,
) -> Result<replication::Config<Rules>, String> {
    let replicas = parameters.replicas;
    let flaw = match parameters.flaw {
        Flaw::AnswerEarly => replication::Flaw::Unsynced,
        _ => parameters.log.flaw,
    };
    let log = replication::Parameters { flaw, ..parameters.log.clone() };
    // A new log begins with all hubs. An existing one may have fewer voters, because `replicas` can be raised.
    let log = replication::Config::new(&log, replicas, rules.as_compatible())?.growing_to(replicas);
    let log = log.revised_in(super::upgrade::TERMS_AND_PERMITS);
    let log = if parameters.any_hub { log.on_all_nodes().among(nodes) } else { log };
    Ok(if parameters.durable { log } else { log.volatile() })
}

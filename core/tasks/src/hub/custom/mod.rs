//! Custom [policies](crate::policy) inside the hub.
//!
//! A custom policy replaces a decision, and nothing around it: it uses the hub's random numbers, and takes as many steps as a built-in one.
//! Without state, it adds no byte to a snapshot. So a copy of a built-in policy gives the same run.

mod batch;
mod end_hooks;
mod factories;
mod node;
mod notifications;
mod queue;
mod records;
mod trust;
mod tuple_keys;
mod workflow;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::policy::{Call, Factory, Instance, Kind, Meter};
use seedbed_contract::{Dice, Life, NodeId, Time};

pub(super) use factories::PolicyFactories;
use tuple_keys::TupleKeys;
pub(super) use workflow::FinishedPlan;

use super::state::{Alarm, CopyState, State};
use super::{CopyId, Hub, NodePolicy, QueuePolicy, Rules, TaskId};
use crate::policy::{self, Overtaking, Search};
use crate::trust::Identity;

/// The instances of a hub's custom policies, and the hub's bookkeeping for them.
#[derive(Clone, Debug)]
pub(super) struct CustomPolicies {
    node: Option<Instance<dyn policy::NodePolicy>>,
    queue: Option<Instance<dyn policy::QueuePolicy>>,
    workflow: Option<Instance<dyn policy::WorkflowPolicy>>,
    trust: Option<Instance<dyn policy::TrustPolicy>>,
    batch: Option<Instance<dyn policy::BatchPolicy>>,
    /// The built-in policy whose search for workers the node policy shares.
    pub(super) builtin_search: Option<NodePolicy>,
    /// The built-in policy whose rule for overtaking the queue policy shares.
    pub(super) builtin_overtaking: Option<QueuePolicy>,
    has_dynamic_keys: bool,
    plans_bags: bool,
    checks_voters: bool,
    accepts_majority: bool,
    tuples: TupleKeys,
    /// Whether the latest key lost precision by rounding. Only a warning depends on it.
    was_key_coarse: bool,
    /// The assignment time of each copy under a lease. It is derived from the alarms, so snapshots leave it out.
    assigned_at: OrderedMap<CopyId, Time>,
    reconsider_at: OrderedMap<TaskId, Time>,
    wakes_at: Option<Time>,
    /// Whether keys have changed, or must be renewed, since the hub began to go through the queue.
    has_stale_keys: bool,
    /// Workers that are blacklisted in the trust book, but not yet excluded from work. Empty between events.
    newly_blacklisted: OrderedSet<Identity>,
    usage: PolicyUsage,
}

/// The warnings about custom policies since a replica started or loaded a snapshot. No decision depends on them.
#[derive(Clone, Debug, Default)]
pub(crate) struct PolicyUsage {
    /// The reasons why a decision was made without its policy, or differently from what its author may expect.
    pub(crate) warnings: OrderedSet<&'static str>,
}

impl CustomPolicies {
    /// Creates the custom policies of the rules in their initial state. `None` if the rules have none.
    fn new(rules: &Rules) -> Option<Box<Self>> {
        let factories = rules.factories.as_ref()?;
        let node = factories.node.as_ref().map(Factory::instance);
        let queue = factories.queue.as_ref().map(Factory::instance);
        let workflow = factories.workflow.as_ref().map(Factory::instance);
        let trust = factories.trust.as_ref().map(Factory::instance);
        let builtin_search = read_option(&node, rules, "search", |it| match it.search() {
            Search::Emptiest => NodePolicy::LeastLoaded,
            Search::Fullest => NodePolicy::BestFit,
            Search::Random => NodePolicy::Random,
            Search::Sample => NodePolicy::PowerOfD,
            Search::Next => NodePolicy::RoundRobin,
        });
        let builtin_overtaking = read_option(&queue, rules, "overtaking", |it| match it.overtaking() {
            Overtaking::Allowed => QueuePolicy::FirstFit,
            Overtaking::Never => QueuePolicy::Fifo,
            Overtaking::Backfill => QueuePolicy::Easy,
        });
        Some(Box::new(Self {
            builtin_search,
            builtin_overtaking,
            has_dynamic_keys: read_option(&queue, rules, "is_dynamic", |it| it.is_dynamic()).unwrap_or(false),
            plans_bags: read_option(&workflow, rules, "plans_bags", |it| it.plans_bags()).unwrap_or(false),
            checks_voters: read_option(&trust, rules, "checks_voters", |it| it.checks_voters())
                .unwrap_or(false),
            accepts_majority: read_option(&trust, rules, "accepts_majority", |it| it.accepts_majority())
                .unwrap_or(false),
            tuples: TupleKeys::default(),
            was_key_coarse: false,
            node,
            queue,
            workflow,
            trust,
            batch: factories.batch.as_ref().map(Factory::instance),
            wakes_at: None,
            assigned_at: OrderedMap::new(),
            reconsider_at: OrderedMap::new(),
            has_stale_keys: false,
            newly_blacklisted: OrderedSet::new(),
            usage: PolicyUsage::default(),
        }))
    }

    /// Rebuilds the assignment times of copies and the wake-up times of policies from the alarms. If the parameter `lease` has changed,
    /// the assignment times are off by that change, but equal on all replicas.
    pub(super) fn index_alarms(&mut self, rules: &Rules, state: &State) {
        let lease_of = |copy: CopyId| {
            let assignment =
                state.copies.get(&copy).filter(|it| it.slot == CopyState::Live && it.right.is_none())?;
            let output = state.tasks.get(&assignment.task)?.spec.output;
            let expected = state.expected_time(assignment, assignment.data.0.saturating_add(output.0));
            Some(rules.lease_length(expected * state.slowdown_max(assignment.worker), &assignment.call))
        };
        for &(at, alarm) in state.alarms.iter() {
            if let Alarm::Reconsider(task) = alarm {
                self.reconsider_at.insert(task, at);
            } else if alarm == Alarm::Wake {
                self.wakes_at = Some(at);
            } else if let Alarm::Lease(copy) = alarm
                && let Some(lease) = lease_of(copy)
            {
                self.record_lease(copy, at, lease);
            }
        }
    }
}

/// Reads an option that a policy declares through a method without input. `None` if there is no such policy.
fn read_option<K: Kind + ?Sized, T>(
    instance: &Option<Instance<K>>,
    rules: &Rules,
    method: &'static str,
    read: impl FnOnce(&K) -> T,
) -> Option<T> {
    let mut dice = Dice::new(&rules.keys, NodeId(0), Life(0), 0);
    Some(instance.as_ref()?.ask(Call::new(method, Time::ZERO, &()), &mut dice, |policy, _| read(policy)))
}

impl Hub {
    /// Creates the custom policies, unless they exist. That runs the user's code, so it waits for a step, which can fail.
    pub(super) fn start_policies(&mut self) {
        if self.custom.is_none() && self.rules.factories.is_some() {
            self.custom = CustomPolicies::new(&self.rules);
            if let Some(custom) = &mut self.custom {
                custom.index_alarms(&self.rules, &self.state);
            }
        }
    }

    /// Encodes the states of the custom policies, and keys that are tuples. The result is empty if there are none.
    pub(crate) fn save_policies(&self) -> Vec<u8> {
        fn save<K: ?Sized>(instance: &Option<Instance<K>>) -> Vec<u8> {
            instance.as_ref().map(Instance::save).unwrap_or_default()
        }
        let Some(custom) = &self.custom else { return Vec::new() };
        let states = [save(&custom.node), save(&custom.queue), save(&custom.workflow), save(&custom.trust)];
        let batch = save(&custom.batch);
        if states.iter().all(Vec::is_empty) && custom.tuples.is_empty() && batch.is_empty() {
            return Vec::new();
        }
        // Writing to memory fails only if there is none left.
        let mut bytes = postcard::to_vec(&(states, &custom.tuples)).unwrap_or_default();
        // The batch policy comes last, so that the other kinds keep the bytes of earlier releases.
        bytes.extend(batch);
        bytes
    }

    /// Restores the states that [`save_policies`](Self::save_policies) has encoded. Returns `None` if the policies cannot read them.
    pub(super) fn load_policies(&mut self, bytes: &[u8]) -> Option<()> {
        fn load<K: ?Sized>(instance: &mut Option<Instance<K>>, bytes: &[u8]) -> Option<()> {
            match instance {
                Some(instance) => instance.load(bytes).ok(),
                None if bytes.is_empty() => Some(()),
                // The snapshot has the state of a policy that this hub lacks.
                None => None,
            }
        }
        self.start_policies();
        // As above: saved state without a policy to read it is refused.
        let Some(custom) = &mut self.custom else { return bytes.is_empty().then_some(()) };
        let (([node, queue, workflow, trust], tuples), batch): (([&[u8]; 4], TupleKeys), &[u8]) =
            if bytes.is_empty() { Default::default() } else { postcard::take_from_bytes(bytes).ok()? };
        custom.tuples = tuples;
        load(&mut custom.node, node)?;
        load(&mut custom.queue, queue)?;
        load(&mut custom.workflow, workflow)?;
        load(&mut custom.trust, trust)?;
        load(&mut custom.batch, batch)
    }

    pub(crate) fn meters(&self) -> impl Iterator<Item = &Meter> {
        let meters = self.custom.iter().flat_map(|custom| {
            [
                custom.node.as_ref().map(Instance::meter),
                custom.queue.as_ref().map(Instance::meter),
                custom.workflow.as_ref().map(Instance::meter),
                custom.trust.as_ref().map(Instance::meter),
                custom.batch.as_ref().map(Instance::meter),
            ]
        });
        meters.flatten()
    }

    pub(crate) fn policy_usage(&self) -> Option<&PolicyUsage> {
        self.custom.as_ref().map(|custom| &custom.usage)
    }
}

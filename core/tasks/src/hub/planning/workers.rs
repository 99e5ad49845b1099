//! The workers for which a new workflow is planned, with its costs there and the work that they already have.

use std::cmp::Reverse;

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Rate;
use seedbed_sort::ColdSort;

use crate::cluster::hub_node::node;
use crate::dag::{
    Agenda, Costs, Demands, Execution, Host, Instance, Link, Network, Occupancy, PROCESSORS_MAX, Platform,
    Resources, Speed, TABLE_MAX, TaskGraph, upward_ranks,
};
use crate::hub::Transition;
use crate::hub::dispatch::overrides::Override;
use crate::hub::earlier::idle_platform;
use crate::hub::entry::{Needs, Spec};
use crate::hub::state::jobs::InputHolders;
use crate::hub::state::profile::Profile;
use crate::hub::state::workers::Worker;
use crate::trust::{Fixed, Identity};

#[derive(Clone, Copy)]
pub(in crate::hub) struct SubmittedTasks<'a> {
    pub(in crate::hub) tasks: &'a [Spec],
    pub(in crate::hub) profiles: &'a [Profile],
    pub(in crate::hub) holders: Option<&'a InputHolders>,
}

/// The workers for which a workflow is planned, the fastest first.
pub(in crate::hub) struct PlanWorkers<'a>(Vec<(Identity, &'a Worker)>);

/// A task's needs and minimum trust, which decide which workers can take it.
pub(in crate::hub) type Requirements<'a> = (&'a Needs, Fixed);

impl PlanWorkers<'_> {
    pub(in crate::hub) fn identities(&self) -> Vec<Identity> {
        self.0.iter().map(|(who, _)| *who).collect()
    }

    /// The tasks, in descending order of their upward rank. If the ranks cannot be computed, the order is topological.
    pub(in crate::hub) fn tasks_by_upward_rank(&self, graph: &TaskGraph) -> Vec<usize> {
        let costs = self.mean_costs();
        let mut order: Vec<usize> = graph.order().collect();
        if let Ok(instance) = Instance::new(graph, &costs) {
            let ranks = upward_ranks(&instance);
            order.cold_sort_by_key(|task| (Reverse(ranks[*task]), *task));
        }
        order
    }

    /// The costs on two processors of average speed, with a link of average bandwidth. That is enough to compute ranks.
    fn mean_costs(&self) -> Costs {
        let mean = |of: &dyn Fn(&Worker) -> u64, otherwise: u64| {
            let sum: u128 = self.0.iter().map(|(_, worker)| u128::from(of(worker))).sum();
            sum.checked_div(self.0.len() as u128).map_or(otherwise, |mean| mean as u64)
        };
        let per_millionth = Fixed::ONE.0 / Speed::ONE.0;
        let speed = Speed((mean(&|it| it.capacity.speed.0, Fixed::ONE.0) / per_millionth).max(1));
        let bandwidth = Rate(mean(&|it| it.capacity.rate.0, Rate::MAX.0));
        let link = Link { latency: Duration::ZERO, bandwidth };
        Costs { execution: Execution::Speeds(vec![speed; 2]), network: Network::Uniform(link) }
    }

    /// The time of each task on each of the first `count` workers, with the transfer of its input.
    fn task_times(&self, submitted: SubmittedTasks<'_>, count: usize) -> Vec<Vec<Duration>> {
        let workers = &self.0[..count];
        let is_equal = |one: &Worker, other: &Worker| {
            one.capacity.speed == other.capacity.speed && one.capacity.rate == other.capacity.rate
        };
        let homes = submitted.holders;
        let row = |(at, spec): (usize, &Spec)| {
            let mut row = Vec::with_capacity(count);
            let profile = submitted.profiles.get(at).filter(|profile| !profile.times.is_empty());
            if profile.is_some() || homes.is_some() {
                row.extend(workers.iter().map(|(who, worker)| {
                    let time = profile
                        .and_then(|profile| profile.time_on(*who))
                        .unwrap_or_else(|| worker.compute_time(spec.work));
                    let mut holders =
                        homes.iter().flat_map(|homes| homes.holders_at(at, submitted.tasks.len()));
                    if holders.any(|holder| holder == node(*who)) {
                        time
                    } else {
                        time + worker.transfer_time(spec.input.0)
                    }
                }));
                return row;
            }
            // Neighbouring workers are mostly equal, and the divisions are slow.
            for equals in workers.chunk_by(|one, other| is_equal(one.1, other.1)) {
                let worker = equals[0].1;
                row.resize(
                    row.len() + equals.len(),
                    worker.compute_time(spec.work) + worker.transfer_time(spec.input.0),
                );
            }
            row
        };
        submitted.tasks.iter().enumerate().map(row).collect()
    }
}

pub(in crate::hub) fn link_to(worker: &Worker) -> Link {
    Link { latency: Duration::ZERO, bandwidth: worker.capacity.rate }
}

impl Transition<'_> {
    /// The workers that could take one of these tasks.
    pub(in crate::hub) fn planning_workers(&self, tasks: &[Spec]) -> PlanWorkers<'_> {
        let all = &self.state.workers;
        let mut kinds: Vec<Requirements<'_>> = tasks.iter().map(|spec| (&spec.needs, spec.trust)).collect();
        kinds.cold_sort();
        kinds.dedup();
        let mut workers: Vec<(Identity, &Worker)>;
        if self.rules.considers_all_workers() {
            workers =
                all.iter().filter(|it| kinds.iter().any(|kind| self.worker_suits(*it, *kind))).collect();
        } else {
            workers = self.first_workers_suiting_all(&kinds);
        }
        workers.cold_sort_by_key(|(who, worker)| (Reverse(worker.capacity.speed), *who));
        PlanWorkers(workers)
    }

    pub(in crate::hub) fn worker_suits(
        &self,
        (who, worker): (Identity, &Worker),
        (needs, trust): Requirements<'_>,
    ) -> bool {
        worker.could_take(needs) && self.state.is_trusted(who, trust)
    }

    /// Builds the planner's model of a workflow on these workers, or returns why it cannot be planned.
    pub(in crate::hub) fn build_platform(
        &self,
        workers: &PlanWorkers<'_>,
        submitted: SubmittedTasks<'_>,
        graph: &TaskGraph,
    ) -> Result<Platform, Override> {
        if workers.0.is_empty() {
            return Err(Override::WithoutWorkers);
        }
        let (hosts, demands) = if self.rules.considers_all_workers() {
            if (graph.len() + graph.edges().count()).saturating_mul(workers.0.len()) > TABLE_MAX {
                return Err(Override::TooLarge);
            }
            (self.platform_hosts(workers, graph.len()), self.task_demands(workers, submitted.tasks)?)
        } else {
            idle_platform(&workers.0, graph)?
        };
        let times = workers.task_times(submitted, hosts.len());
        Platform::new(graph.clone(), times, hosts, demands).map_err(|_| Override::TooLarge)
    }

    fn platform_hosts(&self, workers: &PlanWorkers<'_>, tasks: usize) -> Vec<Host> {
        let cores: u64 = workers.0.iter().map(|(_, worker)| u64::from(worker.capacity.cores)).sum();
        // A worker offers the same placements if it has only one core for each task. Only the means differ then.
        let limit = if cores > PROCESSORS_MAX as u64 { tasks } else { usize::MAX };
        let host = |&(who, worker): &(Identity, &Worker)| Host {
            agenda: Agenda::new(
                limit.min(worker.capacity.cores as usize),
                Some(self.expected_occupancy(who, worker)),
            ),
            link: link_to(worker),
        };
        workers.0.iter().map(host).collect()
    }

    fn task_demands(&self, workers: &PlanWorkers<'_>, tasks: &[Spec]) -> Result<Demands, Override> {
        let mut demands = Demands::default();
        let mut kinds: OrderedMap<Requirements<'_>, usize> = OrderedMap::new();
        for spec in tasks {
            let needed = (&spec.needs, spec.trust);
            if !kinds.contains_key(&needed) {
                let fits: Vec<bool> = workers.0.iter().map(|it| self.worker_suits(*it, needed)).collect();
                if !fits.contains(&true) {
                    return Err(Override::WithoutWorkers);
                }
                kinds.insert(needed, demands.add_kind(spec.needs.resources(), fits));
            }
            demands.add_task(kinds[&needed]);
        }
        Ok(demands)
    }

    /// The cores and memory that a worker's running copies, its queue and earlier plans will occupy, from now on.
    fn expected_occupancy(&self, who: Identity, worker: &Worker) -> Occupancy {
        let state = &*self.state;
        let mut occupancy = Occupancy::new(Resources::new(worker.capacity.cores, worker.capacity.ram));
        for copy in &worker.copies {
            let Some((assignment, cores)) = state.copies.get(copy).zip(state.cores_on(*copy, who)) else {
                continue;
            };
            let remaining = state.remaining_time(*copy, state.expected_time(assignment, assignment.data.0));
            occupancy.occupy(Duration::ZERO, remaining, Resources::new(cores, assignment.needs.ram));
        }
        // Waiting tasks start in order, so one that is late delays those after it.
        let mut start = Duration::ZERO;
        let mut book = |needs: &Needs, since: Duration, length: Duration| {
            if worker.could_take(needs) {
                start = occupancy.earliest(start.max(since), length, needs.resources());
                occupancy.occupy(start, length, needs.resources());
            }
        };
        let turns = &state.timing.turns;
        for (_, id) in worker.line.iter().filter(|(_, id)| !turns.is_planned_on(*id, who)) {
            let task = &state.tasks[id];
            let length = worker.compute_time(state.work_at_unit_speed(*id, who))
                + worker.transfer_time(state.missing_bytes(*id, task, who, self.rules));
            book(&task.spec.needs, Duration::ZERO, length);
        }
        for turn in turns.on_worker(who) {
            book(&state.tasks[&turn.task].spec.needs, turn.start.since(state.now), turn.length);
        }
        occupancy
    }
}

impl Needs {
    pub(in crate::hub) fn resources(&self) -> Resources {
        Resources::new(self.cores, self.ram)
    }
}

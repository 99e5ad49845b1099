//! Follows the copies on the cores of workers, and checks the limits of their capacity.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{BAR_NODES_MAX, BARS_MAX, Bar, Ending, Findings, Lanes, NodeId, Time};

use super::WorldView;
use super::bills::Bills;
use super::utilisation::Utilisation;
use super::warnings::withhold_times;
use crate::cluster::{Cluster, How, hub_node};
use crate::hub::time_sharing::OVERCOMMITMENT_MAX;
use crate::hub::{CopyId, Hub, TaskId, UserId};
use crate::trust::Identity;

/// All workers of a run.
#[derive(Clone, Debug)]
pub(super) struct Machines {
    /// The copies on their way to a worker. When one begins, its hub may be down, or may have dropped it.
    sent: OrderedMap<(NodeId, CopyId), Order>,
    /// Boxed, because each beginning and end moves the entries beside it.
    running: OrderedMap<(NodeId, CopyId), Box<RunningCopy>>,
    lanes: Lanes,
    pub(super) utilisation: Utilisation,
    /// How often a copy has taken cores of a worker.
    pub(super) started: u64,
    pub(super) warnings: OrderedSet<String>,
}

/// What a hub knows of a copy.
#[derive(Clone, Debug, Default)]
struct Order {
    /// None for a spot-check. For a recomputation, the task that it computes again.
    task: Option<TaskId>,
    cores: u32,
    ram: u64,
    label: String,
    user: Option<UserId>,
    /// The cores that the copy occupies on further workers.
    further: Vec<(Identity, u32)>,
}

/// A copy that occupies cores of a worker.
#[derive(Clone, Debug)]
struct RunningCopy {
    order: Order,
    from: Time,
    /// The same moment, by the clock that stands still while the worker is paused.
    from_unpaused: Time,
    /// Empty if the Gantt chart has no room for its bars.
    lanes: Vec<u32>,
    /// If that is another node, this one only keeps cores free.
    computed_on: NodeId,
}

/// What a copy has cost, on all its workers.
#[derive(Clone, Copy, Debug)]
pub(super) struct CpuTime {
    pub(super) task: Option<TaskId>,
    pub(super) node: NodeId,
    pub(super) core_seconds: f64,
    pub(super) has_answered: bool,
}

/// The group of a user's bars in a Gantt chart.
pub(crate) fn bar_group(user: UserId) -> String {
    format!("user {}", user.0)
}

impl Order {
    fn of(hub: &Hub, copy: CopyId) -> Option<Self> {
        let (id, is_check) = hub.task_of(copy)?;
        let needs = hub.work(copy)?.needs;
        let task = hub.task(id);
        Some(Self {
            task: (!is_check).then_some(id.original()),
            cores: needs.cores,
            ram: needs.ram.0,
            label: task.map_or_else(String::new, |task| task.spec.name.clone()),
            user: task.map(|task| task.user),
            further: hub.further_cores(copy).to_vec(),
        })
    }
}

impl Machines {
    pub(super) fn new(bills: Bills) -> Self {
        Self {
            sent: OrderedMap::new(),
            running: OrderedMap::new(),
            lanes: Lanes::default(),
            utilisation: Utilisation::new(bills),
            started: 0,
            warnings: OrderedSet::new(),
        }
    }

    /// A hub sends a copy to its worker. Returns its task, unless it is a spot-check.
    pub(super) fn sent(&mut self, node: NodeId, copy: CopyId, hub: &Hub) -> Option<TaskId> {
        let order = Order::of(hub, copy)?;
        let task = order.task;
        self.sent.insert((node, copy), order);
        task
    }

    /// The hub has forgotten the tasks from this one on, and will give their numbers to new ones.
    pub(super) fn forget_tasks(&mut self, first: TaskId) {
        for order in self.sent.values_mut().chain(self.running.values_mut().map(|running| &mut running.order))
        {
            order.task.take_if(|task| *task >= first);
        }
    }

    pub(super) fn began(
        &mut self,
        node: NodeId,
        copy: CopyId,
        hub: Option<&Hub>,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let order = self.sent.remove(&(node, copy)).or_else(|| Order::of(hub?, copy));
        let mut order = order.unwrap_or_else(|| Order { cores: 1, ..Order::default() });
        if hub.is_some_and(|hub| hub.further_cores(copy).is_empty()) {
            // The hub has given these cores to others in the meantime.
            order.further.clear();
        }
        let further = std::mem::take(&mut order.further);
        for &(who, cores) in &further {
            self.occupy((hub_node::node(who), copy), Order { cores, ..order.clone() }, node, view, findings);
        }
        self.occupy((node, copy), Order { further, ..order }, node, view, findings);
    }

    fn occupy(
        &mut self,
        (node, copy): (NodeId, CopyId),
        order: Order,
        computed_on: NodeId,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        let Some(worker) = view.state(node).and_then(Cluster::worker) else { return };
        let capacity = worker.capacity();
        let needed = self.utilisation.of(node).busy + order.cores;
        findings.lanes(node, capacity.cores.max(needed.min(Lanes::MAX)));
        if capacity.is_time_shared() {
            if needed + order.cores > capacity.core_slots() {
                self.warnings.insert(format!("a worker has reached its limit of {OVERCOMMITMENT_MAX} shared cores beyond its own, so further tasks wait"));
            }
            if computed_on != node {
                self.warnings.insert("a job has spanned workers, and has shared only the CPU of the first one, so the times of tasks have no value".into());
                withhold_times(findings);
            }
        }
        let is_charted = findings.bars.len() < BARS_MAX && findings.bar_nodes[&node].place < BAR_NODES_MAX;
        self.started += 1;
        self.utilisation.change(node, now, findings, |cores| {
            cores.busy += order.cores;
            cores.busy_ram = cores.busy_ram.wrapping_add(order.ram);
        });
        let running = RunningCopy {
            from: now,
            from_unpaused: self.utilisation.of(node).clock(now),
            lanes: if is_charted { self.lanes.take(node, order.cores) } else { Vec::new() },
            computed_on,
            order,
        };
        self.running.insert((node, copy), Box::new(running));
        let (cores, ram) = self.copies_on(node).fold((0_u64, 0_u64), |(cores, ram), (_, running)| {
            (cores + u64::from(running.order.cores), ram.saturating_add(running.order.ram))
        });
        if cores > u64::from(capacity.core_slots()) || ram > capacity.ram.0 {
            findings.violation("capacity-is-respected", now, || {
                let (has, bytes) = (capacity.cores, capacity.ram.0);
                format!("{node} uses {cores} cores and {ram} bytes, but it has only {has} and {bytes}")
            });
        }
    }

    /// Ends a copy. Returns none if the worker did not run it.
    pub(super) fn ended(
        &mut self,
        node: NodeId,
        copy: CopyId,
        how: Option<How>,
        now: Time,
        findings: &mut Findings,
    ) -> Option<CpuTime> {
        let running = self.running.remove(&(node, copy))?;
        let order = &running.order;
        let time = self.utilisation.of(node).clock(now).since(running.from_unpaused);
        let mut core_seconds = f64::from(order.cores) * time.as_secs_f64();
        for (other, _) in &order.further {
            let part = self.ended(hub_node::node(*other), copy, how, now, findings);
            core_seconds += part.map_or(0.0, |part| part.core_seconds);
        }
        self.utilisation.change(node, now, findings, |cores| {
            cores.busy -= order.cores;
            cores.busy_ram = cores.busy_ram.wrapping_sub(order.ram);
        });
        self.lanes.free(node, &running.lanes);
        let end = match how {
            None => Ending::Lost,
            Some(How::Answered) => Ending::Done,
            Some(How::Failed) => Ending::Failed,
            Some(How::Stopped) => Ending::Stopped,
        };
        bars(node, &running, now, end, findings);
        Some(CpuTime { task: order.task, node, core_seconds, has_answered: how == Some(How::Answered) })
    }

    pub(super) fn paused(&mut self, node: NodeId, now: Time, findings: &mut Findings) {
        if self.copies_on(node).any(|(_, running)| running.computed_on != node) {
            self.warnings.insert("a job has spanned workers, and only a pause of the first one stops it, so the times of tasks have no value".into());
            withhold_times(findings);
        }
        self.utilisation.change(node, now, findings, |cores| cores.pause(now));
    }

    /// Ends all copies of a worker that has stopped.
    pub(super) fn down(&mut self, node: NodeId, now: Time, findings: &mut Findings) -> Vec<CpuTime> {
        let copies: Vec<CopyId> = self.copies_on(node).map(|(copy, _)| copy).collect();
        let lost =
            copies.into_iter().filter_map(|copy| self.ended(node, copy, None, now, findings)).collect();
        self.utilisation.change(node, now, findings, |cores| {
            (cores.offered, cores.ram) = (0, 0);
            cores.resume(now);
        });
        lost
    }

    /// The hub has removed a node. It so frees the further cores of each copy in which the node takes part.
    pub(super) fn removed(&mut self, node: NodeId, now: Time, findings: &mut Findings) -> Vec<CpuTime> {
        let mut parts = Vec::new();
        for (copy, running) in self.copies_on(node) {
            if let Some(computing) = self.running.get(&(running.computed_on, copy)) {
                parts.extend(computing.order.further.iter().map(|(who, _)| (hub_node::node(*who), copy)));
            }
        }
        parts.into_iter().filter_map(|(node, copy)| self.ended(node, copy, None, now, findings)).collect()
    }

    /// What the copies that still run have cost so far, on each of their workers.
    pub(super) fn running_costs(&self, now: Time) -> impl Iterator<Item = CpuTime> {
        self.running.iter().map(move |(&(node, _), running)| {
            let time = self.utilisation.of(node).clock(now).since(running.from_unpaused);
            let core_seconds = f64::from(running.order.cores) * time.as_secs_f64();
            CpuTime { task: running.order.task, node, core_seconds, has_answered: false }
        })
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        for ((node, _), running) in &self.running {
            bars(*node, running, now, Ending::Running, findings);
        }
        self.utilisation.finish(now, findings);
    }

    fn copies_on(&self, node: NodeId) -> impl Iterator<Item = (CopyId, &RunningCopy)> {
        let copies = self.running.range((node, CopyId(0))..=(node, CopyId(u64::MAX)));
        copies.map(|((_, copy), running)| (*copy, &**running))
    }
}

fn bars(node: NodeId, running: &RunningCopy, to: Time, end: Ending, findings: &mut Findings) {
    if running.lanes.is_empty()
        && let Some(row) = findings.bar_nodes.get_mut(&node)
    {
        // The chart says how many bars it leaves out.
        row.bars += u64::from(running.order.cores.min(Lanes::MAX));
    }
    for lane in &running.lanes {
        findings.bar(Bar {
            node,
            lane: *lane,
            from: running.from,
            to,
            label: running.order.label.clone(),
            group: running.order.user.map_or_else(String::new, bar_group),
            end,
        });
    }
}

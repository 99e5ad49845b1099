//! Measures the workers: the copies on each core, the utilisation, and the limits of their capacity.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Bar, Duration, Ending, Findings, Lanes, NodeId, Time};

use super::super::messages::How;
use super::super::{Cluster, hub_node};
use super::WorldView;
use crate::hub::{CopyId, Hub, TaskId};

/// A copy that a worker runs.
#[derive(Clone, Debug)]
struct RunningCopy {
    task: Option<TaskId>,
    cores: u32,
    ram: u64,
    from: Time,
    lanes: Vec<u32>,
    label: String,
    group: String,
    /// Further nodes on which the copy occupies cores.
    further: Vec<NodeId>,
    /// Whether the copy is computed on another node, for which this one keeps cores free.
    is_elsewhere: bool,
}

/// The CPU time that a copy took.
#[derive(Clone, Copy, Debug)]
pub(super) struct CpuTime {
    pub(super) task: Option<TaskId>,
    pub(super) time: Duration,
}

/// All workers of a run.
#[derive(Clone, Debug)]
pub(super) struct Machines {
    running: OrderedMap<(NodeId, CopyId), RunningCopy>,
    lanes: Lanes,
    /// The number of cores of each live worker.
    cores: OrderedMap<NodeId, u32>,
    /// The number of cores of all live workers, and of those that are busy.
    all: u64,
    busy: u64,
    /// Core-seconds of busy cores, and of all cores of live workers.
    worked: f64,
    there: f64,
    since: Time,
}

impl Machines {
    pub(super) fn new() -> Self {
        Self {
            running: OrderedMap::new(),
            lanes: Lanes::default(),
            cores: OrderedMap::new(),
            all: 0,
            busy: 0,
            worked: 0.0,
            there: 0.0,
            since: Time::ZERO,
        }
    }

    /// Adds the core-seconds since the last change.
    fn pass(&mut self, now: Time) {
        let seconds = now.since(self.since).as_secs_f64();
        self.worked += self.busy as f64 * seconds;
        self.there += self.all as f64 * seconds;
        self.since = now;
    }

    fn show(&self, now: Time, findings: &mut Findings) {
        if self.all > 0 {
            findings.series("utilisation_now", now, self.busy as f64 / self.all as f64);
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
        let further = hub.map_or(&[][..], |hub| hub.further_cores(copy));
        for (who, cores) in further {
            self.occupy((hub_node::node(*who), copy), Some(*cores), hub, view, findings);
        }
        self.occupy((node, copy), None, hub, view, findings);
        if let Some(running) = self.running.get_mut(&(node, copy)) {
            running.further = further.iter().map(|(who, _)| hub_node::node(*who)).collect();
        }
    }

    /// Occupies cores of a node: so many, or those that the copy has where it is computed.
    fn occupy(
        &mut self,
        (node, copy): (NodeId, CopyId),
        cores: Option<u32>,
        hub: Option<&Hub>,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        let now = view.now();
        self.pass(now);
        let Some(worker) = view.state(node).and_then(Cluster::worker) else { return };
        let capacity = worker.capacity();
        let before = self.cores.insert(node, capacity.cores).unwrap_or_default();
        self.all = self.all + u64::from(capacity.cores) - u64::from(before);
        findings.lanes(node, capacity.cores);
        let task = hub.and_then(|hub| hub.task_of(copy));
        let it = task.and_then(|(id, _)| Some((id, hub?.task(id)?)));
        let is_elsewhere = cores.is_some();
        let own = || hub.and_then(|hub| Some(hub.work(copy)?.needs.cores)).filter(|_| it.is_some());
        let cores = cores.or_else(own).unwrap_or(1);
        let running = RunningCopy {
            task: task.filter(|(_, is_check)| !is_check).map(|(id, _)| id),
            cores,
            ram: it.map_or(0, |(_, it)| it.spec.needs.ram.0),
            from: now,
            lanes: self.lanes.take(node, cores),
            label: it.map_or_else(String::new, |(_, it)| it.spec.name.clone()),
            group: it.map_or_else(String::new, |(_, it)| format!("user {}", it.user.0)),
            further: Vec::new(),
            is_elsewhere,
        };
        self.busy += u64::from(running.cores);
        self.running.insert((node, copy), running);
        let mine = self.running.range((node, CopyId(0))..=(node, CopyId(u64::MAX)));
        let (cores, ram) = mine.fold((0_u64, 0_u64), |(cores, ram), (_, running)| {
            (cores + u64::from(running.cores), ram.saturating_add(running.ram))
        });
        if cores > u64::from(capacity.cores) || ram > capacity.ram.0 {
            findings.violation("capacity-is-respected", now, || {
                let (has, bytes) = (capacity.cores, capacity.ram.0);
                format!("{node} uses {cores} cores and {ram} bytes, but it has only {has} and {bytes}")
            });
        }
        self.show(now, findings);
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
        self.pass(now);
        let running = self.running.remove(&(node, copy))?;
        for other in &running.further {
            self.ended(*other, copy, how, now, findings);
        }
        self.busy = self.busy.saturating_sub(running.cores.into());
        self.lanes.free(node, &running.lanes);
        let end = match how {
            None => Ending::Lost,
            Some(How::Answered) => Ending::Done,
            Some(How::Failed) => Ending::Failed,
            Some(How::Stopped) => Ending::Stopped,
        };
        bars(node, &running, now, end, findings);
        self.show(now, findings);
        Some(CpuTime { task: running.task, time: now.since(running.from) })
    }

    /// Ends all copies of a worker that has stopped.
    pub(super) fn down(&mut self, node: NodeId, now: Time, findings: &mut Findings) -> Vec<CpuTime> {
        let mine = self.running.range((node, CopyId(0))..=(node, CopyId(u64::MAX)));
        let copies: Vec<CopyId> = mine.map(|((_, copy), _)| *copy).collect();
        let lost =
            copies.into_iter().filter_map(|copy| self.ended(node, copy, None, now, findings)).collect();
        self.pass(now);
        self.all -= u64::from(self.cores.remove(&node).unwrap_or_default());
        lost
    }

    /// Frees the cores that a node keeps for copies of other nodes, because the hub has removed it.
    pub(super) fn removed(&mut self, node: NodeId, now: Time, findings: &mut Findings) {
        let mine = self.running.range((node, CopyId(0))..=(node, CopyId(u64::MAX)));
        let kept = mine.filter(|(_, running)| running.is_elsewhere).map(|((_, copy), _)| *copy);
        for copy in kept.collect::<Vec<_>>() {
            self.ended(node, copy, None, now, findings);
        }
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        self.pass(now);
        for ((node, _), running) in &self.running {
            bars(*node, running, now, Ending::Running, findings);
        }
        findings.ratio("utilisation", self.worked, self.there);
    }
}

fn bars(node: NodeId, running: &RunningCopy, to: Time, end: Ending, findings: &mut Findings) {
    for lane in &running.lanes {
        findings.bar(Bar {
            node,
            lane: *lane,
            from: running.from,
            to,
            label: running.label.clone(),
            group: running.group.clone(),
            end,
        });
    }
}

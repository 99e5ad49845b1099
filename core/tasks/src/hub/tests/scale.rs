//! Many tasks and many workers: what a decision costs must not grow with them.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::*;

/// All of `tasks` arrive at once, in batches; workers of 1 to 4 cores answer after the time that the work
/// takes.
fn run(workers: u64, tasks: usize, parameters: &Parameters) -> (Hub, Duration) {
    const BATCH: usize = 1_000;
    let mut bench = Bench::new(parameters, Validation::None);
    for worker in 0..workers {
        let capacity = capacity(1 + worker as u32 % 4);
        bench.apply_unseen(Event::Registered { worker: Identity(worker), capacity });
    }
    let task = |at: usize| {
        let needs = Needs { cores: 1 + at as u32 % 2, ram: Bytes(1 << (20 + at % 3)), tags: Vec::new() };
        Spec { needs, work: Duration::from_millis(1 + at as u64 * 7_919 % 20_000), ..spec(at) }
    };
    for first in (0..tasks).step_by(BATCH) {
        let tasks = (first..tasks.min(first + BATCH)).map(task).collect();
        bench.apply_unseen(Event::Submit {
            command: CommandId(0),
            keeps_job: false,
            user: UserId(0),
            tasks,
            edges: Vec::new(),
        });
    }
    let mut ends = BinaryHeap::new();
    let mut begin = |bench: &mut Bench| {
        for (copy, job) in std::mem::take(&mut bench.jobs) {
            let work = bench.hub.state().tasks[&job.task].spec.work;
            ends.push(Reverse((bench.at + work, copy, job.worker)));
        }
        bench.outputs.clear();
        bench.log.clear();
        ends.pop()
    };
    while let Some(Reverse((at, copy, worker))) = begin(&mut bench) {
        bench.at = at;
        bench.apply_unseen(Event::Result { worker, copy, outcome: answered("a") });
    }
    (bench.hub, bench.at.since(Time::ZERO))
}

#[test]
fn many_tasks_keep_many_workers_busy() {
    let (workers, tasks) = (100, 5_000);
    for (queue, node) in [(QueuePolicy::Sjf, NodePolicy::BestFit), (QueuePolicy::Fifo, NodePolicy::Spread)] {
        let (hub, makespan) = run(workers, tasks, &Parameters { queue, node, ..Parameters::default() });
        assert_eq!((hub.open(), hub.audit()), (0, Ok(())));
        // Work times cores over all cores is the minimum time that it can take.
        let done = hub.state().tasks.iter().map(|(_, task)| task.load());
        let work: u64 = done.map(|task| task.spec.work.as_nanos() * u64::from(task.spec.needs.cores)).sum();
        let least = work / (workers * 5 / 2);
        assert!(makespan.as_nanos() >= least && makespan.as_nanos() < least * 3 / 2, "{makespan} {least}");
    }
}

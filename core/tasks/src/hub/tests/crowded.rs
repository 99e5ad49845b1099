//! Plans for many cores, wide tasks, and workers that have other work.

use proptest::prelude::*;

use super::timed::{job, makespan};
use super::*;

const PLANNERS: [DagPolicy; 3] = [DagPolicy::Heft, DagPolicy::Cpop, DagPolicy::Peft];
const LONG: Duration = Duration::from_secs(10_000);

fn cluster(dag: DagPolicy, cores: &[u32]) -> Bench {
    let mut bench = Bench::new(&without_draws(Parameters { dag, ..Parameters::default() }), Validation::None);
    for (worker, cores) in (1..).zip(cores) {
        bench.apply(Event::Registered { worker: Identity(worker), capacity: capacity(*cores) });
    }
    bench
}

/// One task of 10 s, `width` tasks in parallel, and one again.
fn fork_join(bench: &mut Bench, width: u32, cores: u32) {
    let tasks = (0..width as usize + 2).map(|at| job(at, cores, 10)).collect();
    let edges = (1..=width).flat_map(|at| [(0, at), (at, width + 1)]);
    bench.submit(tasks, edges.map(|(from, to)| Edge { from, to, data: Bytes(0) }).collect());
}

#[test]
fn a_plan_uses_all_cores_and_knows_wide_tasks() {
    // CPOP keeps three tasks on one core, which costs nothing here.
    for (dag, (cores, width, wide)) in
        PLANNERS.into_iter().flat_map(|it| [(it, (32, 128, 1)), (it, (8, 8, 4))])
    {
        let mut bench = cluster(dag, &[cores; 4]);
        fork_join(&mut bench, width, wide);
        let mut ran = OrderedMap::new();
        bench.work_for(LONG, &mut ran);
        assert_eq!(makespan(&ran), 30, "{dag}, {wide}");
    }
}

#[test]
fn a_plan_avoids_a_worker_that_is_busy_for_long() {
    let mut bench = cluster(DagPolicy::Heft, &[1, 1]);
    bench.submit(vec![job(0, 1, 50)], Vec::new());
    let mut ran = OrderedMap::new();
    bench.work_for(SECOND * 35, &mut ran);
    fork_join(&mut bench, 2, 1);
    bench.work_for(LONG, &mut ran);
    // The first worker is free again at 50 s, in time for one of the parallel tasks.
    assert_eq!(ran.values().map(|it| it.worker).collect::<Vec<_>>(), [1, 2, 2, 1, 1]);
    assert_eq!(makespan(&ran), 70);
}

#[test]
fn tasks_that_the_plan_did_not_place_are_counted() {
    let mut bench = cluster(DagPolicy::Heft, &[]);
    fork_join(&mut bench, 2, 1);
    assert_eq!(bench.hub.override_count(Override::WithoutWorkers), 4);

    let mut bench = cluster(DagPolicy::Heft, &[1]);
    fork_join(&mut bench, 2, 1);
    bench.leave(1);
    assert_eq!(bench.hub.override_count(Override::LeftPlan), 3);

    let mut bench = cluster(DagPolicy::Heft, &[30_000; 3]);
    fork_join(&mut bench, 2, 1);
    assert!(Override::ALL.iter().all(|kind| bench.hub.override_count(*kind) == 0));
}

#[test]
fn an_overdue_task_that_is_not_ready_holds_up_no_later_workflow() {
    let mut bench = cluster(DagPolicy::Heft, &[8]);
    bench.submit(vec![job(0, 1, 10), job(1, 1, 10)], vec![edge(0, 1)]);
    bench.pass(SECOND * 45);
    bench.submit(vec![job(0, 1, 10), job(1, 1, 10)], vec![edge(0, 1)]);
    assert_eq!(bench.running(), [(1, 0), (1, 2)]);
}

#[test]
fn a_task_that_further_copies_decide_is_counted() {
    let mut bench = cluster(DagPolicy::Heft, &[1, 1, 1]);
    let fast = Capacity { speed: Fixed(100 * Fixed::ONE.0), ..capacity(1) };
    bench.apply(Event::Registered { worker: Identity(1), capacity: fast });
    bench.submit(vec![job(0, 1, 1)], Vec::new());
    let voted = Spec { validation: Some(Validation::Quorum), overlap: Some(3), ..job(0, 1, 100) };
    bench.submit(vec![voted, job(1, 1, 1)], vec![edge(0, 1)]);
    // The fast worker is busy with an earlier task, whose answer does not come.
    bench.answer(2, 1, "a");
    bench.answer(3, 1, "a");
    assert!(bench.is_valid(1));
    assert_eq!(bench.hub.override_count(Override::LeftPlan), 1);
}

#[test]
fn a_plan_of_earlier_decisions_ends_beside_a_new_one() {
    let mut bench = cluster(DagPolicy::Heft, &[1, 2]);
    let latest = Arc::clone(bench.hub.rules());
    bench.apply(latest.as_compatible().event());
    fork_join(&mut bench, 5, 1);
    let mut ran = OrderedMap::new();
    bench.work_for(SECOND * 15, &mut ran);
    bench.apply(latest.event());
    fork_join(&mut bench, 5, 1);
    bench.reload();
    bench.work_for(LONG, &mut ran);
    assert_eq!((ran.len(), bench.hub.open()), (14, 0));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Tasks differ in cores and memory, so that some fit only the large worker.
    #[test]
    fn overlapping_workflows_end_no_later_than_planned(
        dag in prop::sample::select(&PLANNERS[..]),
        workflows in prop::collection::vec(
            (0..20_u64, prop::collection::vec((1..5_u32, 0..3_u64, 1..9_u64, any::<u8>()), 2..9)),
            1..5,
        ),
    ) {
        let mut bench = cluster(dag, &[1, 2, 4]);
        let mut ran = OrderedMap::new();
        let mut planned = OrderedMap::new();
        for (pause, tasks) in workflows {
            let spec = |(at, (cores, ram, seconds, _)): (usize, &(u32, u64, u64, u8))| {
                Spec { needs: Needs { cores: *cores, ram: Bytes(ram << 29), tags: Vec::new() }, ..job(at, 1, *seconds) }
            };
            let edge = |(to, task): (u32, &(u32, u64, u64, u8))| {
                Edge { from: u32::from(task.3) % to, to, data: Bytes(u64::from(task.3) * 1_000_000) }
            };
            bench.submit(tasks.iter().enumerate().map(spec).collect(), (1..).zip(&tasks[1..]).map(edge).collect());
            for worker in 1..=3 {
                for turn in bench.hub.state().timing.turns.on_worker(Identity(worker)) {
                    planned.entry(turn.task).or_insert((worker, turn.start + turn.length));
                }
            }
            bench.reload();
            bench.work_for(SECOND * pause, &mut ran);
        }
        bench.work_for(LONG, &mut ran);
        prop_assert_eq!((bench.hub.open(), bench.hub.override_count(Override::LeftPlan)), (0, 0));
        for (task, (worker, end)) in planned {
            prop_assert_eq!(ran[&task].worker, worker);
            prop_assert!(ran[&task].end <= end + Duration::from_micros(1), "{:?}: {:?}, {}", task, ran[&task], end);
        }
    }
}

//! Batch policies, against schedules computed by hand.

use proptest::prelude::*;
use seedbed_contract::policy::Decision;

use super::*;
use crate::hub::tests::timed::{Ran, job, makespan};
use crate::policy::{Batch, BatchError, BatchPolicy, Part};

const LONG: Duration = Duration::from_secs(500);
const NAMES: [&str; 4] = ["min-min", "max-min", "sufferage", "conservative"];

fn cluster(name: &str, validation: Validation, cores: &[u32]) -> Bench {
    let mut built_in = policy::with_built_in(Decision::new::<dyn BatchPolicy>("")).ready_made;
    built_in.retain(|definition| definition.name == name);
    let mut bench = Bench::with_policies(&Parameters::default(), validation, &built_in);
    for (worker, cores) in (1..).zip(cores) {
        bench.apply(Event::Registered { worker: Identity(worker), capacity: capacity(*cores) });
    }
    bench
}

fn submit(bench: &mut Bench, tasks: Vec<Spec>, profiles: Vec<Profile>) {
    bench.apply(Event::SubmitProfiled {
        inputs: None,
        command: CommandId(1),
        keeps_job: false,
        user: UserId(0),
        tasks,
        edges: Vec::new(),
        profiles,
    });
}

fn starts(ran: &OrderedMap<TaskId, Ran>) -> Vec<u64> {
    ran.values().map(|it| it.start.0 / SECOND.as_nanos()).collect()
}

/// Jobs as cores, run time and estimate, one after the other.
fn submit_jobs(bench: &mut Bench, jobs: &[(u32, u64, u64)], spans: bool) {
    for (cores, seconds, estimate) in jobs {
        let profile = Profile { estimate: Some(SECOND * *estimate), spans, ..Profile::default() };
        submit(bench, vec![job(0, *cores, *seconds)], vec![profile]);
    }
}

#[test]
fn the_three_heuristics_map_a_matrix_each_in_its_way() {
    for (name, expected) in [("min-min", 10), ("max-min", 8), ("sufferage", 9)] {
        let mut bench = cluster(name, Validation::None, &[1, 1]);
        let times = [[9, 6], [2, 9], [1, 2], [6, 4]];
        let profiles =
            times.map(|row| Profile { times: row.map(Duration::from_secs).into(), ..Profile::default() });
        submit(&mut bench, (0..4).map(spec).collect(), profiles.into());
        let mut ran = OrderedMap::new();
        bench.work_for(LONG, &mut ran);
        assert_eq!(makespan(&ran), expected, "{name}");
    }
}

#[test]
fn single_arrivals_are_collected_for_the_interval_also_across_a_snapshot() {
    let mut bench = cluster("min-min", Validation::None, &[1]);
    submit_jobs(&mut bench, &[(1, 5, 5), (1, 3, 3)], false);
    bench.reload();
    let mut ran = OrderedMap::new();
    bench.work_for(LONG, &mut ran);
    assert_eq!(starts(&ran), [4, 1]);
}

#[test]
fn conservative_backfilling_delays_no_earlier_job() {
    // EASY would start the fourth job at once, and the third one only at 25 s.
    for (cores, spans) in [(&[4][..], false), (&[2, 2], true), (&[1, 3], true)] {
        let mut bench = cluster("conservative", Validation::None, cores);
        submit_jobs(&mut bench, &[(3, 10, 10), (2, 10, 10), (4, 10, 10), (1, 25, 25), (1, 5, 5)], spans);
        bench.reload();
        let mut ran = OrderedMap::new();
        bench.work_for(LONG, &mut ran);
        assert_eq!(starts(&ran), [0, 10, 20, 30, 0]);
    }
}

#[test]
fn reservations_move_up_after_an_early_end_and_slip_after_an_overrun() {
    for (seconds, expected) in [(4, [0, 4, 14]), (30, [0, 30, 40])] {
        let mut bench = cluster("conservative", Validation::None, &[2, 2]);
        submit_jobs(&mut bench, &[(3, seconds, 10), (4, 10, 10), (1, 15, 15)], true);
        let mut ran = OrderedMap::new();
        bench.work_for(LONG, &mut ran);
        assert_eq!(starts(&ran), expected);
    }
}

#[test]
fn reservations_move_up_once_a_cancelled_copy_has_stopped() {
    let mut bench = cluster("conservative", Validation::None, &[1]);
    submit_jobs(&mut bench, &[(1, 100, 100), (1, 10, 10)], false);
    bench.apply(Event::Cancel { command: CommandId(2), user: UserId(0), task: TaskId(0) });
    bench.outcome(bench.copy(1, 0).unwrap(), CopyOutcome::Stopped);
    assert_eq!(bench.running(), [(1, 1)]);
}

#[test]
fn a_job_does_not_wait_for_an_overrun_while_another_worker_is_idle() {
    let mut bench = cluster("conservative", Validation::None, &[2, 2]);
    submit_jobs(&mut bench, &[(2, 50, 5), (2, 10, 10), (2, 10, 10)], false);
    let mut ran = OrderedMap::new();
    bench.work_for(LONG, &mut ran);
    assert_eq!(starts(&ran), [0, 0, 10]);
}

#[derive(Clone, Default, Deserialize, Serialize)]
struct RefusesFirstWorker;

plain_policy!(RefusesFirstWorker);

impl policy::TrustPolicy for RefusesFirstWorker {
    fn draw(&mut self, _: &Task, _: &Votes, worker: &Worker, _: &mut Context<'_>) -> Draw {
        if worker.id == Identity(1) { Draw::Refuse } else { Draw::Work }
    }

    fn verdict(&mut self, _: &Task, _: &Votes, _: &mut Context<'_>) -> Verdict {
        Verdict::Need(1)
    }
}

#[test]
fn a_refused_assignment_is_counted_and_goes_to_another_worker() {
    for name in NAMES {
        let mut definitions = policy::with_built_in(Decision::new::<dyn BatchPolicy>("")).ready_made;
        definitions.retain(|definition| definition.name == name);
        definitions.push(Definition::of::<dyn policy::TrustPolicy, RefusesFirstWorker>());
        let mut bench = Bench::with_policies(&Parameters::default(), Validation::None, &definitions);
        bench.join(1, 1);
        bench.join(2, 1);
        bench.submit(vec![spec(0)], Vec::new());
        bench.pass(SECOND);
        assert_eq!(
            (bench.running(), bench.hub.override_count(Override::Refused)),
            (vec![(2, 0)], 1),
            "{name}"
        );
    }
}

#[test]
fn a_batch_refuses_wrong_decisions_and_follows_right_ones() {
    let wide = Task { cores: 2, ..Task::new(2) };
    let mut batch = Batch::new(vec![Task::new(0), Task::new(1), wide], vec![Worker::new(1), Worker::new(2)]);
    assert_eq!(batch.check_assign(3, 0), Err(BatchError::NoTask(3)));
    assert_eq!(batch.check_assign(0, 2), Err(BatchError::NoWorker(2)));
    assert_eq!(batch.check_assign(2, 0), Err(BatchError::Unfit { task: 2, worker: 0 }));
    assert_eq!(batch.check_start(2, &[Part::new(0, 1), Part::new(1, 1)]), Err(BatchError::Indivisible(2)));
    assert_eq!(batch.check_start(0, &[]), Err(BatchError::Parts(0)));
    batch.assign(0, 0);
    assert_eq!(batch.check_assign(0, 1), Err(BatchError::Placed(0)));
    assert_eq!(batch.check_start(1, &[Part::new(0, 1)]), Err(BatchError::NoRoom { task: 1, worker: 0 }));
    assert_eq!([0, 1].map(|worker| batch.completion_time(1, worker)), [SECOND * 2, SECOND]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn every_task_ends_whatever_happens_to_workers_and_a_snapshot_changes_nothing(
        name in prop::sample::select(&NAMES[..]),
        validation in prop::sample::select(&[Validation::None, Validation::Quorum, Validation::Credibility][..]),
        steps in prop::collection::vec((0..10_u8, 1..4_u32, 1..9_u64), 1..30),
    ) {
        let [plain, reloaded] = [false, true].map(|reloads| {
            let mut bench = cluster(name, validation, &[3, 3, 4, 3]);
            let mut ran = OrderedMap::new();
            for (kind, number, seconds) in steps.iter().copied() {
                match kind {
                    0 => {
                        bench.leave(number.into());
                        bench.apply(Event::Registered { worker: Identity(number.into()), capacity: capacity(3) });
                    }
                    1 => _ = bench.apply(Event::Cancel { command: CommandId(2), user: UserId(0), task: TaskId(seconds) }),
                    2 | 3 => bench.work_for(SECOND * seconds, &mut ran),
                    _ => submit_jobs(&mut bench, &[(number, seconds, 4)], kind % 2 == 0),
                }
                if reloads {
                    bench.reload();
                }
            }
            for _ in 0..40 {
                bench.compute_reference(|_| "a".into());
                if let Some(copy) = bench.jobs.keys().next().copied() {
                    bench.outcome(copy, answered("a"));
                }
                bench.work_for(LONG, &mut ran);
            }
            bench
        });
        prop_assert_eq!(&plain.outputs, &reloaded.outputs);
        prop_assert_eq!(plain.hub.open(), 0);
    }
}

//! Tasks whose workers have restarted.

use super::*;

/// Workers from 1 on, and one task.
fn started(rules: Arc<Rules>, workers: u64) -> Bench {
    let mut bench = Bench::with(rules);
    (1..=workers).for_each(|worker| bench.restart(worker));
    bench.submit(vec![spec(0)], vec![]);
    bench
}

fn usual(validation: Validation) -> Arc<Rules> {
    rules(&Parameters::default(), validation)
}

impl Bench {
    fn restart(&mut self, worker: u64) {
        self.jobs.retain(|_, job| job.worker != Identity(worker));
        self.apply(Event::Registered { worker: Identity(worker), capacity: capacity(1) });
    }
}

#[test]
fn the_next_attempt_begins_within_a_second_under_each_binding_and_plan() {
    for binding in [Binding::Late, Binding::Push] {
        for dag in DagPolicy::ALL.iter().copied() {
            let parameters = Parameters { binding, dag, backoff: SECOND * 60, ..Parameters::default() };
            let mut bench = Bench::new(&parameters, Validation::None);
            bench.restart(1);
            bench.submit(vec![spec(0), spec(1)], vec![edge(0, 1)]);
            bench.restart(1);
            bench.pass(SECOND);
            assert_eq!(bench.running(), [(1, 0)], "{binding:?}, {dag:?}");
        }
    }
}

#[test]
fn a_worker_that_returns_after_the_lease_gets_the_task_again() {
    let mut bench = started(usual(Validation::None), 1);
    bench.pass(SECOND * 90);
    bench.leave(1);
    assert_eq!(bench.stage(0), TaskStage::Queued);
    bench.restart(1);
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

#[test]
fn a_worker_that_never_received_its_copy_gets_the_task_again() {
    let mut bench = started(usual(Validation::None), 1);
    bench.pass(SECOND * 90);
    bench.apply(Event::Dropped { worker: Identity(1), copies: bench.jobs.keys().copied().collect() });
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

#[test]
fn the_attempt_ends_when_the_last_other_worker_leaves() {
    let mut bench = started(usual(Validation::None), 2);
    bench.submit(vec![spec(1)], vec![]);
    bench.restart(1);
    assert_eq!(bench.stage(0), TaskStage::Queued);
    bench.leave(2);
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

#[test]
fn a_copy_that_cannot_decide_the_task_is_not_awaited() {
    let mut bench = started(usual(Validation::MFirst), 2);
    bench.restart(1);
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

#[test]
fn copies_that_can_decide_the_task_are_awaited() {
    let trust =
        trust::Parameters { validation: Validation::Quorum, overlap: 3, ..trust::Parameters::default() };
    let mut bench = started(Arc::new(Rules::new(&Parameters::default(), &trust, Comparator::Exact)), 3);
    bench.restart(1);
    bench.answer(2, 0, "one");
    assert_eq!(bench.stage(0), TaskStage::Running);
    bench.answer(3, 0, "other");
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

#[test]
fn restarts_that_use_up_the_copies_do_not_fail_the_task() {
    let mut bench = started(usual(Validation::None), 40);
    (1..=40).for_each(|worker| bench.restart(worker));
    bench.pass(SECOND);
    assert_eq!(bench.stage(0), TaskStage::Running);
}

#[test]
fn a_task_that_crashes_its_workers_fails_after_four_attempts() {
    let mut bench = started(usual(Validation::None), 1);
    for _ in 0..4 {
        assert_eq!(bench.running(), [(1, 0)]);
        bench.restart(1);
        bench.pass(SECOND);
    }
    bench.pass(Parameters::default().patience);
    assert_eq!(bench.stage(0), TaskStage::Failed(TaskFailure::Unclaimed));
}

#[test]
fn under_the_previous_rules_the_task_waits_until_they_are_upgraded() {
    let latest = usual(Validation::None);
    let mut bench = started(Arc::new(latest.as_compatible()), 1);
    bench.restart(1);
    assert_eq!(bench.stage(0), TaskStage::Queued);
    bench.apply(latest.event());
    assert_eq!(bench.stage(0), TaskStage::Resting);
}

//! One run of a native program at a time.

use super::*;

const WAIT: Duration = Duration::from_secs(45);

impl Bench {
    /// Task 0 runs at worker 1, which the hub has just lost. Worker 2 is idle.
    fn with_a_lost_run(retries: u32) -> Self {
        let mut bench = Self::farm(&deployed(), 2);
        bench.array(1, retries);
        bench.cut_off(1);
        bench
    }

    fn revocations(&self) -> usize {
        self.outputs.iter().filter(|output| matches!(output, Output::Revoke { .. })).count()
    }

    fn warning(&self, task: u64) -> String {
        assert_eq!(self.reloaded().state(), self.hub.state());
        self.hub.task_details(TaskId(task)).unwrap().warning.unwrap_or_default()
    }

    fn is_permitted(&self, worker: u64, task: u64) -> bool {
        self.hub.permits_run(Identity(worker), self.copy(worker, task).unwrap())
    }

    fn cancel(&mut self, task: u64) {
        self.apply(Event::Cancel { command: CommandId(2), user: UserId(0), task: TaskId(task) });
    }

    fn assert_second_run_begins_after(&mut self, time: Duration) {
        self.pass(time - SECOND);
        assert_eq!((self.running().len(), self.hub.stuck().count()), (1, 0));
        self.pass(SECOND);
        assert_eq!(self.running().len(), 2);
    }
}

#[test]
fn a_short_cut_neither_stops_nor_repeats_a_program() {
    let mut bench = Bench::with_a_lost_run(0);
    for _ in 0..3 {
        bench.pass(WAIT - SECOND);
        assert_eq!(bench.wait(0), "its run at a worker that is away: n1");
        bench.reconnect(1);
        bench.cut_off(1);
    }
    assert_eq!(bench.drain(|_| None), [(1, 0)]);
    assert_eq!((bench.revocations(), bench.warning(0)), (0, String::new()));
}

#[test]
fn neither_a_restarted_worker_nor_an_idempotent_program_is_waited_for() {
    let mut bench = Bench::with_a_lost_run(0);
    bench.boot(1);
    assert_eq!((bench.running(), bench.warning(0)), (vec![(2, 0)], String::new()));

    let mut bench = Bench::new(&deployed(), Validation::None);
    let capacity = Capacity { tags: vec!["program:p".into(), "twice:p".into()], ..offer() };
    bench.apply(Event::Registered { worker: Identity(1), capacity });
    bench.array(1, 0);
    bench.boot(2);
    bench.cut_off(1);
    assert_eq!(bench.running(), [(1, 0), (2, 0)]);
}

#[test]
fn a_run_that_nobody_has_replaced_continues_however_long_it_was_away() {
    let mut bench = Bench::farm(&deployed(), 1);
    bench.array(1, 0);
    bench.cut_off(1);
    bench.pass(MINUTE * 600);
    assert!(!bench.is_permitted(1, 0));
    bench.reconnect(1);
    assert!(bench.is_permitted(1, 0));
    assert_eq!((bench.drain(|_| None), bench.revocations()), (vec![(1, 0)], 0));
}

#[test]
fn a_replaced_run_is_revoked_and_never_gets_a_permit_again() {
    let mut bench = Bench::with_a_lost_run(0);
    bench.assert_second_run_begins_after(WAIT);
    for revocations in 1..=2 {
        bench.reconnect(1);
        assert_eq!((bench.revocations(), bench.warning(0)), (revocations, String::new()));
        assert!(!bench.is_permitted(1, 0) && bench.is_permitted(2, 0));
        bench.cut_off(1);
    }
    bench.answer(2, 0, "done");
    assert!(bench.is_valid(0) && bench.warning(0).is_empty());
    assert!(bench.hub.is_copy_useless(bench.copy(1, 0).unwrap()));
}

#[test]
fn the_success_of_a_replaced_run_does_not_vouch_for_the_files_of_the_next() {
    let mut bench = Bench::with_a_lost_run(0);
    bench.pass(WAIT);
    bench.answer(1, 0, "done");
    assert_eq!(bench.stage(0), TaskStage::Running);
    bench.outcome(bench.copy(2, 0).unwrap(), exit_code());
    assert!(matches!(bench.stage(0), TaskStage::Failed(_)));
}

/// The logs of release 0.2.5 have such entries.
#[test]
fn before_permits_the_task_waits_for_both_runs() {
    let mut bench = Bench::with(Arc::new(rules(&deployed(), Validation::None).for_protocol(9)));
    bench.boot(1);
    bench.array(1, 0);
    bench.boot(2);
    bench.cut_off(1);
    bench.assert_second_run_begins_after(WAIT);
    bench.reconnect(1);
    bench.answer(1, 0, "done");
    assert_eq!(bench.stage(0), TaskStage::Running);
    bench.outcome(bench.copy(2, 0).unwrap(), exit_code());
    assert!(bench.is_valid(0) && bench.revocations() == 0 && bench.warning(0).contains("overlap"));
}

#[test]
fn after_a_restore_numbers_jump_and_programs_wait_for_forgotten_runs() {
    let mut bench = Bench::farm(&deployed(), 1);
    bench.array(2, 0);
    bench.apply(Event::Restored { index: 1_800_000_000_000_000 });
    bench.boot(2);
    assert!(!bench.is_permitted(1, 0));
    assert_eq!(bench.wait(1), "the end of any run that began after the backup");
    bench.assert_second_run_begins_after(WAIT);
    assert!(bench.is_permitted(1, 0));
    bench.array(1, 0);
    assert_eq!((bench.hub.submitted(), bench.hub.next_task()), (3, TaskId((1 << 52) + 18_000_000_000_001)));
    assert_eq!(bench.reloaded().state(), bench.hub.state());
}

#[test]
fn the_wait_begins_anew_after_each_outage_of_the_hub() {
    let outages: [fn(&mut Bench); 3] = [
        |bench| _ = bench.apply(Event::Led),
        |bench| {
            bench.at += MINUTE * 10;
            bench.apply(Event::Tick);
        },
        |bench| {
            bench.cut_off(2);
            bench.pass(MINUTE * 10);
            bench.reconnect(2);
        },
    ];
    for outage in outages {
        let mut bench = Bench::with_a_lost_run(0);
        bench.pass(SECOND * 40);
        outage(&mut bench);
        bench.assert_second_run_begins_after(WAIT);
    }
}

#[test]
fn a_run_at_a_registered_worker_keeps_its_lease() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.array(1, 0);
    bench.at += TIME_MAX * 2;
    bench.apply(Event::Tick);
    bench.pass(MINUTE * 10);
    assert!(bench.running() == [(1, 0)] && bench.is_permitted(1, 0));
}

#[test]
fn without_any_worker_the_wait_ends_with_patience() {
    let mut bench = Bench::farm(&Parameters::default(), 1);
    bench.array(1, 0);
    bench.cut_off(1);
    bench.pass(MINUTE * 70);
    assert_eq!(bench.stage(0), TaskStage::Failed(TaskFailure::Unclaimed));
}

#[test]
fn a_cancelled_task_runs_again_once_its_run_has_ended() {
    let mut bench = Bench::farm(&without_draws(deployed()), 2);
    bench.submit(vec![program(0, 0), program(1, 0)], vec![edge(0, 1)]);
    bench.cancel(0);
    let reply = bench.run_again([0, 1]);
    assert_eq!(bench.run_again([0, 1]), reply);
    assert_eq!(bench.hub.task(TaskId(2)).unwrap().spec, &program(0, 0));
    bench.pass(MINUTE);
    assert_eq!((bench.wait(2), bench.revocations()), ("the end of its run on n1".into(), 1));
    bench.outcome(bench.copy(1, 0).unwrap(), CopyOutcome::Stopped);
    assert_eq!(bench.drain(|_| None), [(1, 2), (1, 3)]);

    let mut bench = Bench::with_a_lost_run(0);
    bench.cancel(0);
    bench.run_again([0]).unwrap();
    bench.assert_second_run_begins_after(WAIT);
    let revocations = bench.revocations();
    bench.reconnect(1);
    assert_eq!((bench.revocations(), bench.warning(1)), (revocations + 1, String::new()));
    assert!(!bench.is_permitted(1, 0));
}

#[test]
fn a_task_that_has_lost_its_input_does_not_run_again() {
    let mut bench = Bench::before_strays(&deployed(), 0);
    bench.array(1, 0);
    bench.cancel(0);
    bench.apply(rules(&deployed(), Validation::None).event());
    assert_eq!(bench.run_again([0]), Err(RerunError::NoInput(TaskId(0))));
}

#[test]
fn a_revoked_worker_is_awaited_only_for_its_own_run() {
    let mut bench = Bench::with_a_lost_run(0);
    bench.array(1, 0);
    bench.outcome(bench.copy(2, 1).unwrap(), CopyOutcome::FailedWith(refusal("needs a value")));
    bench.pass(SECOND);
    assert!(bench.wait(1).starts_with("a worker that is away: n1"));
    bench.apply(Event::LeftForGood { worker: Identity(1) });
    bench.pass(SECOND);
    assert!(matches!(bench.stage(1), TaskStage::Failed(_)));
    bench.assert_second_run_begins_after(WAIT - SECOND * 2);
}

//! Batches of programs on workers that are away, return, or fail.

mod strays;

use super::*;
use crate::call::{Call, Limits, TIME_MAX};
use crate::program::{ProgramCall, failed_start, failure, refusal};

const MINUTE: Duration = Duration::from_secs(60);

fn deployed() -> Parameters {
    Parameters { patience: TIME_MAX * 30, silence: SECOND, ..Parameters::default() }
}

fn offer() -> Capacity {
    Capacity { tags: vec!["program:p".into()], ..capacity(1) }
}

fn program(name: usize, retries: u32) -> Spec {
    let values = [("index".into(), name.to_string())].into();
    let call = ProgramCall { name: "p".into(), values, input: vec![7; 1_000].into(), is_compared: false };
    let call = Arc::new(Call::Program(call, Limits { time: TIME_MAX, ..Limits::default() }));
    let needs = Needs { tags: offer().tags, ..spec(name).needs };
    Spec { call, needs, retries, validation: Some(Validation::None), ..spec(name) }
}

fn exit_code() -> CopyOutcome {
    CopyOutcome::FailedWith(failure("exited with code 1", b"\x1f"))
}

fn no_start() -> CopyOutcome {
    CopyOutcome::FailedWith(failed_start("could not start"))
}

impl Bench {
    /// Workers from 1 on, with one core each.
    fn farm(parameters: &Parameters, workers: u64) -> Self {
        let mut bench = Self::new(parameters, Validation::None);
        (1..=workers).for_each(|worker| bench.boot(worker));
        bench
    }

    /// The same with the decisions of 709f9ef, which replace a lost run at once.
    fn before_strays(parameters: &Parameters, workers: u64) -> Self {
        let mut bench = Self::with(Arc::new(rules(parameters, Validation::None).for_protocol(6)));
        (1..=workers).for_each(|worker| bench.boot(worker));
        bench
    }

    fn boot(&mut self, worker: u64) {
        self.jobs.retain(|_, job| job.worker != Identity(worker));
        self.apply(Event::Registered { worker: Identity(worker), capacity: offer() });
    }

    fn array(&mut self, count: usize, retries: u32) {
        self.submit((0..count).map(|name| program(name, retries)).collect(), vec![]);
    }

    fn cut_off(&mut self, worker: u64) {
        self.apply(Event::WorkerLeft { worker: Identity(worker) });
    }

    fn reconnect(&mut self, worker: u64) {
        let mut sliced = SlicedEvent::default();
        sliced.is_return = true;
        let event = Event::Registered { worker: Identity(worker), capacity: offer() };
        let mut outputs = Vec::new();
        assert!(sliced.advance(&mut self.hub, (self.at, 0), &event, &mut outputs, &mut { usize::MAX }));
        for output in &outputs {
            if let Output::Notice { task, stage } = *output {
                self.stages.insert(task, stage);
            } else if let Output::Assign { worker, task, copy, lease, .. } = *output {
                self.jobs.insert(copy, Job { worker, task, lease });
            }
        }
        self.outputs.extend(outputs);
    }

    /// Runs until no task is open. Failures take no time, and answers a second. Returns the worker and task of each run.
    fn drain(&mut self, fails: impl Fn(u64) -> Option<CopyOutcome>) -> Vec<(u64, u64)> {
        let mut runs = Vec::new();
        for _ in 0..50 {
            while let Some((copy, outcome)) = self
                .jobs
                .iter()
                .filter_map(|(copy, job)| Some((*copy, fails(job.worker.0)?)))
                .min_by_key(|it| it.0)
            {
                runs.push((self.jobs[&copy].worker.0, self.jobs[&copy].task.0));
                self.outcome(copy, outcome);
            }
            self.pass(SECOND);
            for (worker, task) in self.running().into_iter().filter(|(worker, _)| fails(*worker).is_none()) {
                runs.push((worker, task));
                self.answer(worker, task, "done");
            }
            assert_eq!(self.reloaded().state(), self.hub.state());
            if self.hub.open() == 0 {
                return runs;
            }
        }
        panic!("{} tasks do not end", self.hub.open());
    }

    fn reloaded(&self) -> Hub {
        let mut loader = HubLoader::default();
        let mut place = bytes::Bytes::new();
        loop {
            let page = self.hub.page(&place, || self.hub.rest(&()));
            if let Some((hub, ())) = loader.load(&page.bytes).unwrap() {
                return hub;
            }
            place = page.next.unwrap();
        }
    }

    fn rested(&self) -> Vec<String> {
        self.hub.describe_quarantined().collect()
    }

    fn wait(&self, task: u64) -> String {
        self.hub.task_details(TaskId(task)).unwrap().wait.unwrap().what
    }

    fn run_again(&mut self, tasks: impl IntoIterator<Item = u64>) -> Result<Output, RerunError> {
        let rerun = self.hub.rerun(UserId(0), &tasks.into_iter().map(TaskId).collect())?;
        let event = Event::Rerun { command: CommandId(1), keeps_job: false, user: UserId(0), rerun };
        Ok(self.apply(event).remove(0))
    }
}

#[test]
fn a_returning_worker_keeps_its_copy_and_gets_no_second_one() {
    let mut bench = Bench::farm(&deployed(), 1);
    bench.array(2, 0);
    bench.cut_off(1);
    bench.pass(MINUTE * 600);
    assert_eq!(bench.wait(1), "a worker that is away: n1");
    bench.reconnect(1);
    assert_eq!([bench.stage(0), bench.stage(1)], [TaskStage::Running, TaskStage::Queued]);
    assert_eq!(bench.drain(|_| None), [(1, 0), (1, 1)]);
}

#[test]
fn patience_counts_from_the_loss_of_the_last_suitable_worker() {
    let mut bench = Bench::farm(&Parameters::default(), 1);
    bench.array(2, 0);
    bench.pass(MINUTE * 9);
    bench.cut_off(1);
    bench.pass(MINUTE * 9);
    assert_eq!(bench.stage(1), TaskStage::Queued);
    bench.pass(MINUTE);
    assert_eq!(bench.stage(1), TaskStage::Failed(TaskFailure::Unclaimed));
}

#[test]
fn one_broken_worker_fails_no_task_under_any_policy_and_rests() {
    for binding in [Binding::Late, Binding::Push] {
        for (&queue, &node) in QueuePolicy::ALL.iter().cycle().zip(NodePolicy::ALL) {
            for (outcome, retries) in [(no_start(), 0), (exit_code(), 1)] {
                let mut bench = Bench::farm(&Parameters { binding, queue, node, ..deployed() }, 3);
                bench.array(24, retries);
                bench.drain(|worker| (worker == 1).then(|| outcome.clone()));
                assert_eq!(bench.hub.ended().validated, 24, "{binding:?} {queue:?} {node:?}");
                assert_eq!(bench.rested(), ["n1 (p)"], "{binding:?} {queue:?} {node:?}");
            }
        }
    }
}

#[test]
fn a_rested_worker_runs_other_programs_and_returns_by_a_trial() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.array(6, 0);
    bench.drain(|worker| (worker == 1).then(no_start));
    bench.cut_off(2);
    bench.submit(vec![program(0, 0), program(1, 0), spec(2)], vec![]);
    bench.answer(1, 8, "built in");
    assert_eq!(bench.running(), []);
    bench.pass(MINUTE);
    bench.outcome(bench.copy(1, 6).unwrap(), no_start());
    bench.pass(MINUTE);
    assert_eq!(bench.running(), []);
    bench.pass(MINUTE);
    bench.answer(1, 6, "repaired");
    assert_eq!(bench.rested(), [""; 0]);
    assert_eq!(bench.hub.worker_details(Identity(1)).failures, 6);
}

#[test]
fn tasks_that_fail_everywhere_end_soon_and_rest_nobody() {
    let refused = CopyOutcome::FailedWith(refusal("needs a value"));
    for (outcome, retries, runs_each) in
        [(exit_code(), 0, 1), (exit_code(), 4, 5), (refused, 4, 3), (no_start(), 0, 12)]
    {
        let mut bench = Bench::farm(&deployed(), 3);
        bench.array(10, retries);
        assert_eq!(bench.drain(|_| Some(outcome.clone())).len(), 10 * runs_each, "{outcome:?}");
        assert_eq!(bench.rested(), [""; 0]);
    }
    let mut bench = Bench::farm(&deployed(), 3);
    bench.submit(vec![spec(0)], vec![]);
    assert_eq!(bench.drain(|_| Some(CopyOutcome::Failed)).len(), 3);
}

#[test]
fn a_failed_start_finds_the_one_sound_worker_of_many() {
    let mut bench = Bench::farm(&without_draws(deployed()), 70);
    bench.array(1, 0);
    assert_eq!(bench.drain(|worker| (worker < 70).then(no_start)).len(), 70);
    assert!(bench.is_valid(0));
}

#[test]
fn a_retry_waits_for_a_busy_worker_and_briefly_for_a_lost_one() {
    let mut bench = Bench::before_strays(&deployed(), 2);
    bench.array(2, 1);
    bench.outcome(bench.copy(1, 0).unwrap(), exit_code());
    bench.pass(MINUTE);
    assert_eq!(bench.running(), [(2, 1)]);
    assert!(bench.wait(0).starts_with("room at a worker that has not failed it"));
    bench.leave(2);
    bench.pass(SECOND * 44);
    assert_eq!(bench.running(), [(1, 1)]);
    bench.answer(1, 1, "done");
    assert_eq!(bench.running(), []);
    bench.pass(SECOND);
    assert_eq!(bench.running(), [(1, 0)]);
}

#[test]
fn a_restart_costs_no_retry_and_a_failure_during_a_cut_does() {
    let mut bench = Bench::farm(&deployed(), 1);
    bench.array(1, 1);
    bench.boot(1);
    assert_eq!(bench.drain(|_| Some(exit_code())).len(), 2);
    bench.array(1, 0);
    bench.cut_off(1);
    bench.outcome(bench.copy(1, 1).unwrap(), exit_code());
    assert_eq!(bench.hub.ended().failed, 2);
}

#[test]
fn a_rerun_keeps_dependencies_avoids_the_failed_worker_and_happens_once() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.submit(vec![program(0, 0), program(1, 0)], vec![edge(0, 1)]);
    bench.drain(|worker| (worker == 1).then(exit_code));
    assert_eq!(bench.run_again([1]), Err(RerunError::Dependency(TaskId(1), TaskId(0))));
    let reply = bench.run_again([0, 1]);
    assert_eq!(bench.run_again([0, 1]), reply);
    assert_eq!(bench.running(), [(2, 2)]);
    assert_eq!(bench.wait(3), "task 2, which it depends on");
    assert_eq!(bench.hub.task(TaskId(2)).unwrap().spec, &program(0, 0));
    assert_eq!(bench.drain(|_| None).len(), 2);
    assert_eq!(bench.run_again([2]), Err(RerunError::NotFailed(TaskId(2))));
    assert_eq!(
        bench.hub.rerun(UserId(1), &[TaskId(0)].into_iter().collect()).err(),
        Some(RerunError::NoTask(TaskId(0)))
    );
}

#[test]
fn validated_tasks_lose_their_input_from_the_upgrade_on() {
    let latest = rules(&deployed(), Validation::None);
    let mut bench = Bench::with(Arc::new(latest.for_protocol(5)));
    let call = |bench: &Bench, task| Arc::clone(&bench.hub.task(TaskId(task)).unwrap().spec.call);
    bench.boot(1);
    bench.submit(vec![program(0, 0), Spec { call: Call::stand_in(vec![1; 1_000]), ..spec(1) }], vec![]);
    bench.answer(1, 0, "done");
    assert_eq!(call(&bench, 0), program(0, 0).call);
    bench.apply(latest.event());
    let kept = call(&bench, 0).program().unwrap().clone();
    assert!(kept.input.is_empty() && kept.values["index"] == "0");
    let right = Comparator::Exact.read(&crate::call::stand_in(&[1; 1_000]));
    bench.outcome(bench.copy(1, 1).unwrap(), CopyOutcome::Answered(right));
    assert!(call(&bench, 1).argument().is_empty() && bench.hub.has_stand_in_answer(TaskId(1)));
}

#[test]
fn nothing_piles_up_behind_a_task_that_waits() {
    let mut bench = Bench::farm(&Parameters { remembered: 5, ..deployed() }, 1);
    bench.submit(vec![Spec { needs: Needs { cores: 8, ..spec(0).needs }, ..spec(0) }], vec![]);
    for task in 1..=1_000 {
        bench.array(1, 0);
        bench.pass(SECOND);
        bench.answer(1, task, "done");
    }
    assert_eq!(bench.wait(0), "a worker with 8 cores: the largest suitable one has 1");
    assert!(properties::pages(&bench.hub).concat().len() < 3_000);
}

#[test]
fn a_program_that_fails_beside_its_replacement_gets_no_third_run() {
    let mut bench = Bench::before_strays(&deployed(), 3);
    bench.array(1, 0);
    bench.cut_off(1);
    bench.reconnect(1);
    assert_eq!([1, 2].map(|worker| bench.hub.is_superseded(bench.copy(worker, 0).unwrap())), [true, false]);
    bench.outcome(bench.copy(1, 0).unwrap(), exit_code());
    assert_eq!(bench.stage(0), TaskStage::Running);
    bench.leave(2);
    bench.pass(SECOND * 44);
    assert_eq!((bench.stage(0), bench.running()), (TaskStage::Queued, vec![]));
    bench.pass(SECOND);
    assert_eq!(bench.hub.ended().failed, 1);
}

#[test]
fn a_run_that_is_cut_off_outlasts_the_failure_of_its_replacement() {
    let mut bench = Bench::before_strays(&deployed(), 3);
    bench.array(1, 0);
    bench.cut_off(1);
    bench.outcome(bench.copy(2, 0).unwrap(), exit_code());
    for _ in 0..2 {
        bench.pass(SECOND * 30);
        assert!(bench.wait(0).starts_with("its run at a worker that is away: n1"));
        assert_eq!(bench.hub.stuck().count(), 0);
        bench.reconnect(1);
        bench.cut_off(1);
    }
    bench.reconnect(1);
    assert_eq!(bench.drain(|_| None), [(1, 0)]);
    assert!(bench.is_valid(0));
}

#[test]
fn a_refused_task_waits_for_an_absent_worker_with_another_list() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.leave(2);
    bench.array(1, 0);
    bench.outcome(bench.copy(1, 0).unwrap(), CopyOutcome::FailedWith(refusal("needs a value")));
    bench.pass(MINUTE * 600);
    assert!(bench.wait(0).starts_with("a worker that is away: n2"));
    bench.boot(2);
    assert_eq!(bench.drain(|_| None), [(2, 0)]);
}

#[test]
fn a_task_runs_again_after_its_rerun_was_cancelled() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.array(1, 0);
    bench.drain(|_| Some(exit_code()));
    bench.run_again([0]).unwrap();
    bench.drain(|_| Some(exit_code()));
    bench.run_again([1]).unwrap();
    bench.apply(Event::Cancel { command: CommandId(2), user: UserId(0), task: TaskId(2) });
    let reply = bench.run_again([0]);
    assert_eq!(bench.run_again([0]), reply);
    assert_eq!(bench.hub.submitted(), 4);
    assert_eq!(bench.hub.task_details(TaskId(0)).unwrap().rerun, Some(TaskId(3)));
    assert_eq!(bench.hub.task(TaskId(3)).unwrap().spec, &program(0, 0));
}

#[test]
fn tasks_that_succeed_after_a_repair_of_their_input_rest_nobody() {
    let mut bench = Bench::farm(&without_draws(deployed()), 2);
    bench.array(3, 1);
    bench.drain(|_| Some(exit_code()));
    for task in 0..3 {
        bench.run_again([task]).unwrap();
        assert_eq!(bench.drain(|_| None), [(1, task + 3)]);
    }
    assert_eq!(bench.rested(), [""; 0]);
}

/// Found by the hunt of `compute`.
#[test]
fn a_task_that_crashes_its_workers_does_not_wait_for_a_removed_one() {
    let mut bench = Bench::farm(&deployed(), 2);
    bench.leave(2);
    bench.array(1, 0);
    for _ in 0..=LOSS_RETRIES_MAX {
        bench.boot(1);
        bench.pass(SECOND);
    }
    bench.pass(MINUTE);
    assert_eq!(bench.stage(0), TaskStage::Failed(TaskFailure::Unclaimed));
}

#[test]
fn the_late_run_of_a_program_is_not_judged_and_makes_its_task_a_retried_one() {
    let mut bench = Bench::farm(&Parameters::default(), 2);
    bench.array(1, 0);
    let first = *bench.jobs.keys().next().unwrap();
    bench.cut_off(1);
    (0..50).for_each(|_| bench.pass(SECOND));
    let second = *bench.jobs.keys().next_back().unwrap();
    bench.reconnect(1);
    for (worker, copy) in [(1, first), (2, second)] {
        let outcome = CopyOutcome::Answered(TaskAnswer::Bytes(vec![worker as u8].into()));
        bench.apply(Event::Result { worker: Identity(worker), copy, outcome });
    }
    assert!(matches!(bench.stage(0), TaskStage::Validated(_)));
    assert_eq!([1, 2].map(|worker| bench.hub.book().standing(Identity(worker)).invalid), [0, 0]);
    let record = bench.hub.task_record(TaskId(0)).unwrap();
    assert_eq!((record.is_retried, record.is_replicated), (true, false));
}

#[test]
fn the_reason_of_a_failure_tells_restarts_from_crashes() {
    let reason = |shutdowns: u32, crashes: u32| {
        let mut bench = Bench::farm(&Parameters::default(), 1);
        bench.array(1, 0);
        for nth in 0..shutdowns + crashes {
            if nth < shutdowns {
                bench.apply(Event::Shutdown { worker: Identity(1), begun: 0 });
            }
            bench.boot(1);
            (0..5).for_each(|_| bench.pass(SECOND));
        }
        bench.hub.task(TaskId(0)).unwrap().history.error.as_deref().map(String::from)
    };
    assert_eq!(reason(5, 3), None);
    assert_eq!(
        reason(5, 4).unwrap(),
        "it was interrupted in 9 attempts, with 5 orderly restarts of its workers"
    );
    assert_eq!(reason(0, 4).unwrap(), "its workers have crashed or were lost in 4 attempts");
}

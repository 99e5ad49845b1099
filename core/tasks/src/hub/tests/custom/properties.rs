//! What holds of custom policies for every log.

use std::collections::BTreeMap;

use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;

use super::*;
use crate::hub::tests::properties::{deeds, paged, parameters};
use crate::policy::{CopyResult, Ending, Judgement, Overtaking, Search};

/// Copies of `power-of-d`, `easy`, `heft` and `m-first`.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Twin;
plain_policy!(Twin);

impl policy::NodePolicy for Twin {
    fn choose(&mut self, _: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice {
        let [one, other] = [(); 2].map(|()| &workers[cx.dice.below(workers.len() as u64) as usize]);
        Choice::Worker(if one.load <= other.load { one.id } else { other.id })
    }

    fn search(&self) -> Search {
        Search::Sample
    }
}

impl policy::QueuePolicy for Twin {
    fn key(&mut self, task: &Task, _: &mut Context<'_>) -> QueueKey {
        task.submitted.into()
    }

    fn overtaking(&self) -> Overtaking {
        Overtaking::Backfill
    }
}

impl policy::WorkflowPolicy for Twin {
    fn plan(&mut self, workflow: &Workflow, _: &mut Context<'_>) -> Plan {
        let mut plan = Plan::new(workflow);
        let by_rank = |a: &usize, b: &usize| workflow.upward_rank(*b).total_cmp(&workflow.upward_rank(*a));
        while let Some(task) = plan.ready().into_iter().min_by(by_rank) {
            let core = (0..workflow.cores().len()).min_by_key(|core| plan.earliest(task, *core).finish);
            plan.place(task, core.expect("a workflow has cores"));
        }
        plan
    }
}

impl policy::TrustPolicy for Twin {
    fn verdict(&mut self, _: &Task, votes: &Votes, _: &mut Context<'_>) -> Verdict {
        match votes.answers.first() {
            Some(best) if best.workers.len() >= 2 => Verdict::accept(best),
            Some(_) => Verdict::Need(1),
            None => Verdict::Need(2),
        }
    }
}

/// Copies of `random`, `sjf` and `quorum`.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Baseline;
plain_policy!(Baseline);

impl policy::NodePolicy for Baseline {
    fn choose(&mut self, _: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice {
        Choice::Worker(workers[cx.dice.below(workers.len() as u64) as usize].id)
    }

    fn search(&self) -> Search {
        Search::Random
    }
}

impl policy::QueuePolicy for Baseline {
    fn key(&mut self, task: &Task, _: &mut Context<'_>) -> QueueKey {
        [task.work.as_secs_f64()].into()
    }
}

impl policy::TrustPolicy for Baseline {
    fn verdict(&mut self, task: &Task, votes: &Votes, _: &mut Context<'_>) -> Verdict {
        let wanted = task.overlap.unwrap_or(3);
        let useful: u32 = votes.answers.iter().map(|answer| answer.workers.len() as u32).sum();
        match votes.answers.first() {
            Some(best) if best.workers.len() as u32 > wanted.max(useful) / 2 => Verdict::accept(best),
            _ if useful >= wanted => Verdict::Fail,
            _ => Verdict::Need(wanted - useful),
        }
    }

    fn accepts_majority(&self) -> bool {
        true
    }
}

/// Gives any legal answer, and checks the reports of copies.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Erratic {
    assigned_at: BTreeMap<(TaskId, Identity), Time>,
}
plain_policy!(Erratic);

impl policy::NodePolicy for Erratic {
    fn choose(&mut self, _: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice {
        match workers.get(cx.dice.below(workers.len() as u64 + 1) as usize) {
            Some(worker) => Choice::Worker(worker.id),
            None => Choice::Wait(SECOND * (1 + cx.dice.below(30))),
        }
    }

    fn on_assigned(&mut self, task: &Task, worker: Identity, cx: &mut Context<'_>) {
        assert_eq!(self.assigned_at.insert((task.id, worker), cx.now), None);
    }

    fn on_result(&mut self, task: &Task, result: &CopyResult, cx: &mut Context<'_>) {
        assert_eq!(
            self.assigned_at.remove(&(task.id, result.worker)).map(|at| cx.now.since(at)),
            Some(result.took)
        );
    }

    fn on_finished(&mut self, task: &Task, _: Ending, _: &mut Context<'_>) {
        assert!(self.assigned_at.keys().all(|(id, _)| *id != task.id), "a copy has no result");
    }
}

impl policy::QueuePolicy for Erratic {
    fn key(&mut self, _: &Task, cx: &mut Context<'_>) -> QueueKey {
        match cx.dice.below(9) {
            0 => QueueKey::LAST,
            number => [number as f64].into(),
        }
    }

    fn is_dynamic(&self) -> bool {
        true
    }
}

impl policy::WorkflowPolicy for Erratic {
    fn plan(&mut self, workflow: &Workflow, cx: &mut Context<'_>) -> Plan {
        let mut plan = Plan::new(workflow);
        for task in workflow.order() {
            plan.place(*task, cx.dice.below(workflow.cores().len() as u64) as usize);
        }
        plan
    }
}

impl policy::TrustPolicy for Erratic {
    fn verdict(&mut self, _: &Task, votes: &Votes, cx: &mut Context<'_>) -> Verdict {
        match votes.answers.last() {
            _ if cx.dice.chance(1, 15) => Verdict::Fail,
            Some(answer) if cx.dice.chance(1, 2) => Verdict::accept(answer),
            _ => Verdict::Need(1 + cx.dice.below(3) as u32),
        }
    }

    fn draw(&mut self, _: &Task, _: &Votes, _: &Worker, cx: &mut Context<'_>) -> Draw {
        [Draw::Work, Draw::Replicate(2), Draw::SpotCheck, Draw::Refuse][cx.dice.below(4) as usize]
    }

    fn settle(
        &mut self,
        _: &Task,
        _: &Votes,
        worker: &Worker,
        _: Judgement,
        cx: &mut Context<'_>,
    ) -> TrustChange {
        self.settle_check(worker, true, cx)
    }

    fn settle_check(&mut self, _: &Worker, _: bool, cx: &mut Context<'_>) -> TrustChange {
        [TrustChange::Default, TrustChange::Set(2.0), TrustChange::Blacklist][cx.dice.below(3) as usize]
    }
}

fn twin_parameters(others: &Parameters) -> Parameters {
    Parameters {
        node: NodePolicy::PowerOfD,
        queue: QueuePolicy::Easy,
        dag: DagPolicy::Heft,
        ..others.clone()
    }
}

#[test]
fn a_large_workflow_takes_as_many_steps_as_under_the_built_in_policy() {
    const TASKS: u32 = 600;
    let steps = |mut bench: Bench| {
        bench.join(1, 2);
        let tasks = (0..TASKS as usize).map(spec).collect();
        let edges = (1..TASKS).map(|to| edge(to - 1, to)).collect();
        let event = Event::Submit { command: CommandId(0), keeps_job: false, user: UserId(0), tasks, edges };
        let mut sliced = SlicedEvent::default();
        (1..100)
            .find(|_| {
                sliced.advance(&mut bench.hub, (Time::ZERO, 0), &event, &mut Vec::new(), &mut { STEP_BUDGET })
            })
            .expect("it ends")
    };
    let parameters = twin_parameters(&Parameters::default());
    let custom = Bench::with_policies(&parameters, Validation::MFirst, &of_all_kinds::<Twin>());
    assert_eq!(steps(custom), steps(Bench::new(&parameters, Validation::MFirst)));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn copies_decide_like_built_in_policies_whichever_the_parameters_name(
        (parameters, validation) in parameters(),
        deeds in deeds(),
    ) {
        let mut built_in = Bench::new(&twin_parameters(&parameters), Validation::MFirst);
        let mut custom = Bench::with_policies(&parameters, validation, &of_all_kinds::<Twin>());
        for deed in deeds {
            let event = built_in.event(deed);
            custom.at = built_in.at;
            prop_assert_eq!(custom.apply_unseen(event.clone()), built_in.apply_unseen(event));
        }
        prop_assert_eq!(custom.hub.state(), built_in.hub.state());
        prop_assert!(custom.hub.save_policies().is_empty());
    }

    #[test]
    fn copies_of_baselines_decide_like_them((others, validation) in parameters(), deeds in deeds()) {
        let parameters = Parameters { node: NodePolicy::Random, queue: QueuePolicy::Sjf, ..others.clone() };
        let mut built_in = Bench::new(&parameters, Validation::Quorum);
        let copies = [
            Definition::of::<dyn policy::NodePolicy, Baseline>(),
            Definition::of::<dyn policy::QueuePolicy, Baseline>(),
            Definition::of::<dyn policy::TrustPolicy, Baseline>(),
        ];
        let mut custom = Bench::with_policies(&others, validation, &copies);
        for deed in deeds {
            let event = built_in.event(deed);
            custom.at = built_in.at;
            prop_assert_eq!(custom.apply_unseen(event.clone()), built_in.apply_unseen(event));
        }
    }

    #[test]
    fn any_legal_answers_keep_the_hub_sound_and_its_snapshots_whole(
        (parameters, validation) in parameters(),
        deeds in deeds(),
    ) {
        let mut bench = Bench::with_policies(&parameters, validation, &of_all_kinds::<Erratic>());
        let mut replica = bench.hub.clone();
        for (nth, deed) in deeds.into_iter().enumerate() {
            let event = bench.event(deed);
            let outputs = bench.apply_unseen(event);
            prop_assert_eq!(bench.hub.audit(), Ok(()));
            let (at, entry) = &bench.log[nth];
            prop_assert_eq!(replica.apply(*at, entry), outputs);
            if nth % 10 == 9 {
                replica = paged(&replica);
            }
        }
        prop_assert_eq!(replica.state(), bench.hub.state());
        prop_assert_eq!(replica.save_policies(), bench.hub.save_policies());
    }
}

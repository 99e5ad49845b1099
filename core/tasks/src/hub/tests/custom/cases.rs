//! What custom policies can do beyond the built-in ones, and what they may not.

use std::collections::BTreeMap;
use std::panic::catch_unwind;

use seedbed_contract::policy::Failure;

use super::*;
use crate::hub::tests::properties::paged;
use crate::policy::Judgement;

fn bench(definition: Definition) -> Bench {
    Bench::with_policies(&Parameters::default(), Validation::None, &[definition])
}

/// Lets each task wait for five seconds.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Delay;
plain_policy!(Delay);

impl policy::NodePolicy for Delay {
    fn choose(&mut self, task: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice {
        let left = (task.submitted + SECOND * 5).since(cx.now);
        if left.is_zero() { Choice::Worker(workers[0].id) } else { Choice::Wait(left) }
    }
}

#[test]
fn a_task_that_waits_is_offered_again() {
    let mut bench = bench(Definition::of::<dyn policy::NodePolicy, Delay>());
    bench.join(1, 1);
    bench.apply_unseen(Event::Submit {
        command: CommandId(0),
        keeps_job: false,
        user: UserId(0),
        tasks: vec![spec(0)],
        edges: Vec::new(),
    });
    bench.pass(SECOND * 4);
    assert!(bench.running().is_empty());
    bench.pass(SECOND);
    assert_eq!(bench.running(), [(1, 0)]);
}

/// Prefers the user who has got the fewest copies.
#[derive(Clone, Default, Deserialize, Serialize)]
struct FairShare(BTreeMap<UserId, f64>);
plain_policy!(FairShare);

impl policy::QueuePolicy for FairShare {
    fn key(&mut self, task: &Task, _: &mut Context<'_>) -> QueueKey {
        self.0.get(&task.user).copied().unwrap_or_default().into()
    }

    fn is_dynamic(&self) -> bool {
        true
    }

    fn overtaking(&self) -> policy::Overtaking {
        policy::Overtaking::Never
    }

    fn on_assigned(&mut self, task: &Task, _: Identity, _: &mut Context<'_>) {
        *self.0.entry(task.user).or_default() += 1.0;
    }
}

#[test]
fn dynamic_keys_are_renewed_after_each_assignment() {
    // With different needs, the hub goes through the queue in another way.
    for needs in [spec(0).needs, Needs { ram: Bytes(1), ..spec(0).needs }] {
        let mut bench = bench(Definition::of::<dyn policy::QueuePolicy, FairShare>());
        bench.submit_of(0, (0..4).map(spec).collect(), Vec::new());
        bench.submit_of(1, (0..4).map(|at| Spec { needs: needs.clone(), ..spec(at) }).collect(), Vec::new());
        bench.join(1, 4);
        assert_eq!(bench.running(), [(1, 0), (1, 1), (1, 4), (1, 5)]);
    }
}

/// Task 0 is first, and then the latest one. So each new key halves the same gap.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Latest;
plain_policy!(Latest);

impl policy::QueuePolicy for Latest {
    fn key(&mut self, task: &Task, _: &mut Context<'_>) -> QueueKey {
        [task.id.0.min(1) as f64, 0.1, task.id.0 as f64 * -1e-300].into()
    }
}

#[test]
fn tuples_keep_their_exact_order_through_renumberings_and_snapshots() {
    let mut bench = bench(Definition::of::<dyn policy::QueuePolicy, Latest>());
    for _ in 0..2 {
        bench.submit((0..60).map(spec).collect(), Vec::new());
        bench.hub = paged(&bench.hub);
    }
    bench.join(1, 1);
    for task in [0].into_iter().chain((1..120).rev()) {
        assert_eq!(bench.running(), [(1, task)]);
        bench.answer(1, task, "right");
    }
    assert!(bench.hub.save_policies().is_empty(), "finished tasks leave no tuples");
}

/// Plans all tasks for the last core, the latest first.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Backwards;
plain_policy!(Backwards);

impl policy::WorkflowPolicy for Backwards {
    fn plan(&mut self, workflow: &Workflow, _: &mut Context<'_>) -> Plan {
        let mut plan = Plan::new(workflow);
        while let Some(task) = plan.ready().pop() {
            plan.place(task, workflow.cores().len() - 1);
        }
        plan
    }

    fn plans_bags(&self) -> bool {
        true
    }
}

#[test]
fn a_policy_can_plan_independent_tasks() {
    let mut bench = bench(Definition::of::<dyn policy::WorkflowPolicy, Backwards>());
    bench.join(1, 1);
    bench.join(2, 1);
    bench.submit((0..3).map(spec).collect(), Vec::new());
    assert_eq!(bench.running(), [(2, 2)]);
}

/// Takes the majority of three, and blacklists the minority.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Harsh;
plain_policy!(Harsh);

impl policy::TrustPolicy for Harsh {
    fn verdict(&mut self, _: &Task, votes: &Votes, _: &mut Context<'_>) -> Verdict {
        if votes.answered < 3 {
            Verdict::Need(3 - votes.answered)
        } else {
            Verdict::accept(&votes.answers[0])
        }
    }

    fn settle(
        &mut self,
        _: &Task,
        _: &Votes,
        worker: &Worker,
        judgement: Judgement,
        _: &mut Context<'_>,
    ) -> TrustChange {
        if judgement == Judgement::Refuted {
            TrustChange::Blacklist
        } else {
            TrustChange::Set(worker.trust + 2.0)
        }
    }
}

#[test]
fn a_worker_that_is_blacklisted_for_an_answer_is_replaced_in_its_other_tasks() {
    let mut bench = bench(Definition::of::<dyn policy::TrustPolicy, Harsh>());
    for worker in 1..=3 {
        bench.join(worker, 2);
    }
    bench.submit(vec![spec(0), spec(1)], Vec::new());
    bench.join(4, 1);
    bench.answer(1, 0, "wrong");
    bench.answer(2, 0, "right");
    assert_eq!(bench.copy(4, 1), None);
    assert!(bench.answer(3, 0, "right").contains(&Output::Blacklisted { worker: Identity(1) }));
    assert!(bench.copy(4, 1).is_some());
    assert_eq!(bench.hub.book().standing(Identity(2)).trust, Fixed::of(7.0));
}

/// Gives work only to workers that have passed a spot-check.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Probation;
plain_policy!(Probation);

impl policy::TrustPolicy for Probation {
    fn verdict(&mut self, _: &Task, votes: &Votes, _: &mut Context<'_>) -> Verdict {
        votes.answers.first().map_or(Verdict::Need(1), Verdict::accept)
    }

    fn draw(&mut self, _: &Task, _: &Votes, worker: &Worker, _: &mut Context<'_>) -> Draw {
        if worker.passed == 0 { Draw::SpotCheck } else { Draw::Work }
    }
}

#[test]
fn a_worker_gets_its_spot_check_as_soon_as_the_hub_knows_an_answer() {
    let mut bench = bench(Definition::of::<dyn policy::TrustPolicy, Probation>());
    bench.submit(vec![spec(0), spec(1)], Vec::new());
    bench.apply_unseen(Event::Registered { worker: Identity(1), capacity: capacity(1) });
    assert!(bench.running().is_empty());
    bench.compute_reference(|_| "right".into());
    bench.answer(1, 0, "right");
    assert_eq!(bench.running(), [(1, 1)]);
}

/// Breaks the rule that the name of the task selects.
#[derive(Clone, Default, Deserialize, Serialize)]
struct Illegal;
plain_policy!(Illegal);

impl policy::NodePolicy for Illegal {
    fn choose(&mut self, task: &Task, _: &[Worker], _: &mut Context<'_>) -> Choice {
        if task.name == "wait" { Choice::Wait(Duration::ZERO) } else { Choice::Worker(Identity(9)) }
    }
}

impl policy::QueuePolicy for Illegal {
    fn key(&mut self, task: &Task, _: &mut Context<'_>) -> QueueKey {
        match task.name.as_str() {
            "key" => f64::NAN.into(),
            "tuple" => [0.0].into(),
            _ => 0.0.into(),
        }
    }
}

impl policy::WorkflowPolicy for Illegal {
    fn plan(&mut self, workflow: &Workflow, _: &mut Context<'_>) -> Plan {
        let mut plan = Plan::new(workflow);
        plan.place(usize::from(workflow.tasks()[0].name == "order"), 0);
        plan
    }
}

impl policy::TrustPolicy for Illegal {
    fn verdict(&mut self, task: &Task, votes: &Votes, _: &mut Context<'_>) -> Verdict {
        match (task.name.as_str(), votes.answers.first()) {
            ("need", _) => Verdict::Need(0),
            ("answer", _) | ("confidence", Some(_)) => {
                Verdict::Accept { answer: Identity(1), confidence: Some(2.0) }
            }
            (_, answer) => answer.map_or(Verdict::Need(1), Verdict::accept),
        }
    }

    fn settle(&mut self, _: &Task, _: &Votes, _: &Worker, _: Judgement, _: &mut Context<'_>) -> TrustChange {
        TrustChange::Set(0.5)
    }
}

#[test]
fn an_illegal_answer_ends_the_step_with_its_reason_and_input() {
    let [node, queue, workflow, trust] = of_all_kinds::<Illegal>();
    let cases = [
        (&node, "worker", "worker 9 is not among the candidates [1]"),
        (&node, "wait", "must be positive"),
        (&queue, "key", "NaN"),
        (&workflow, "order", "task 1 is not ready"),
        (&workflow, "part", "does not place task 1"),
        (&trust, "need", "would never end"),
        (&trust, "answer", "no answer of worker 1"),
        (&trust, "confidence", "the confidence 2 is not"),
        (&trust, "trust", "`lowest` = 1 and `highest` = 10"),
    ];
    for (definition, name, reason) in cases {
        let run = catch_unwind(|| {
            let mut bench = bench(definition.clone());
            bench.join(1, 1);
            bench.submit(vec![Spec { name: name.into(), ..spec(0) }, spec(1)], vec![edge(0, 1)]);
            bench.answer(1, 0, "right");
        });
        let message = Failure::message_of(&*run.expect_err(name));
        assert!(message.contains(reason) && message.contains("cores: "), "{message}");
    }
}

#[test]
fn tuples_and_numbers_do_not_mix() {
    for names in [["tuple", "number"], ["number", "tuple"]] {
        let run = catch_unwind(|| {
            let tasks = names.map(|name| Spec { name: name.into(), ..spec(0) });
            bench(Definition::of::<dyn policy::QueuePolicy, Illegal>()).submit(tasks.into(), Vec::new());
        });
        assert!(Failure::message_of(&*run.expect_err("a violation")).contains("some keys are tuples"));
    }
}

#[test]
fn only_a_hub_with_the_same_policies_reads_a_deployed_log() {
    let built_in = rules(&Parameters::default(), Validation::None);
    let deployed = |definition| built_in.with_policies(&chosen(&[definition]).deployed());
    let first = Definition::of::<dyn policy::NodePolicy, Delay>();
    let mut second = first.clone();
    second.version += 1;
    let writer = deployed(first);
    let hub = Hub::new(Arc::new(writer.clone()));
    assert!(!writer.differs_in_policies(&paged(&hub).rules().event()));

    let page = |place: &[u8]| hub.page(place, || hub.rest(&()));
    for reader in [Rules::clone(&built_in), deployed(second)] {
        assert!(reader.differs_in_policies(&writer.event()) && writer.differs_in_policies(&reader.event()));
        let mut loader = HubLoader::with_policies_of(&reader);
        let mut pages = std::iter::successors(Some(page(&[])), |last| last.next.as_deref().map(page));
        assert!(pages.any(|page| loader.load::<()>(&page.bytes).is_err()));
    }
    // This is how earlier releases read the rules.
    assert!(matches!(writer.event(), Event::Rules { hub, .. } if hub.read::<Parameters>().is_none()));
}

//! In a cluster of more than `candidates` workers, each policy still chooses as if it had compared all.

use proptest::prelude::*;

use super::*;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn shortcuts_find_what_a_comparison_of_all_finds(
        node in prop::sample::select(NodePolicy::ALL),
        binding in prop::sample::select(Binding::ALL),
        steps in prop::collection::vec((0..8_u8, 0..1_000_usize), 1..120),
    ) {
        prop_assume!(!matches!(node, NodePolicy::Random | NodePolicy::PowerOfD));
        let [few, all] = [2, 1_000].map(|candidates| {
            // The two searches draw among ties in different ways.
            let parameters = without_draws(Parameters { node, binding, candidates, ..Parameters::default() });
            let mut bench = Bench::new(&parameters, Validation::None);
            (0..12).for_each(|worker| _ = bench.join(worker, 1 + worker as u32 % 3));
            for (kind, number) in &steps {
                let copy = bench.jobs.keys().nth(number % bench.jobs.len().max(1)).copied();
                match (kind, copy) {
                    (0, _) => bench.leave(*number as u64 % 16),
                    (1, _) => bench.join(*number as u64 % 16, 1 + *number as u32 % 4),
                    (2 | 3, Some(copy)) => bench.outcome(copy, answered("a")),
                    _ => {
                        let needs = Needs { cores: 1 + u32::from(number % 4 == 0), ..spec(0).needs };
                        bench.submit(vec![Spec { needs, ..spec(0) }], Vec::new())
                    }
                };
            }
            bench.outputs
        });
        prop_assert_eq!(few, all);
    }
}

/// The share of 300 workers that has no task after 300 were pushed. For one draw it is 1/e; for the better of two, 1 - tanh(1)
/// (Mitzenmacher, "Studying balanced allocations with differential equations", 1999).
#[test]
fn random_policies_draw_among_busy_workers_too() {
    for (node, expected) in [(NodePolicy::Random, 0.368), (NodePolicy::PowerOfD, 0.238)] {
        let parameters = Parameters { node, binding: Binding::Push, ..Parameters::default() };
        let mut registered = Bench::new(&parameters, Validation::None);
        for worker in 0..300 {
            registered
                .apply_unseen(Event::Registered { worker: Identity(worker * 7), capacity: capacity(1) });
        }
        let idle = |_| {
            // Each entry has another draw.
            registered.apply_unseen(Event::Tick);
            let mut bench = registered.clone();
            bench.submit((0..300).map(spec).collect(), Vec::new());
            1.0 - bench.jobs.len() as f64 / 300.0
        };
        // The standard error of this mean is below 0.005.
        let mean = (0..16).map(idle).sum::<f64>() / 16.0;
        assert!((mean - expected).abs() < 0.015, "{node}: {mean}");
    }
}

#[test]
fn a_task_that_an_answer_releases_is_offered_to_all_workers() {
    let parameters = Parameters { dag: DagPolicy::DynamicList, ..Parameters::default() };
    let mut bench = Bench::new(&parameters, Validation::None);
    bench.join(1, 1);
    bench.submit(vec![spec(0), spec(1)], vec![edge(0, 1)]);
    let fast = Capacity { speed: Fixed(4 * Fixed::ONE.0), ..capacity(1) };
    bench.apply(Event::Registered { worker: Identity(2), capacity: fast });
    bench.answer(1, 0, "a");
    assert_eq!(bench.running(), [(2, 1)]);
}

#[test]
fn logged_decisions_from_6_on_stay_when_a_term_opens_with_earlier_ones() {
    let latest = rules(&Parameters::default(), Validation::None);
    let mut bench = Bench::with(Arc::clone(&latest));
    let mut decisions_after = |rules: &Rules| {
        bench.apply(rules.event());
        bench.hub.rules().decisions_version()
    };
    let logged = [
        &latest.as_compatible(),
        &latest.for_protocol(4),
        &latest.as_compatible(),
        &latest,
        &latest.as_compatible(),
    ];
    assert_eq!(logged.map(&mut decisions_after), [4, 5, 4, 11, 11]);
}

#[test]
fn a_queue_policy_that_push_binding_passes_by_is_counted() {
    for (queue, expected) in [(QueuePolicy::Sjf, 2), (QueuePolicy::Fifo, 0)] {
        let parameters = Parameters { queue, binding: Binding::Push, ..Parameters::default() };
        let mut bench = Bench::new(&parameters, Validation::None);
        bench.join(1, 1);
        (0..4).for_each(|at| _ = bench.submit(vec![spec(at)], Vec::new()));
        assert_eq!(bench.hub.override_count(Override::LinedUp), expected);
    }
}

#[test]
fn a_search_through_the_queue_that_gives_up_is_counted() {
    for (tasks, is_cut_short) in [(300, false), (4_200, true)] {
        let mut bench = Bench::new(&Parameters::default(), Validation::Quorum);
        bench.join(1, 4_096);
        let tasks: Vec<Spec> = (0..tasks)
            .map(|at| Spec { needs: Needs { ram: Bytes(0), ..spec(0).needs }, ..spec(at) })
            .collect();
        let count = tasks.len();
        bench.apply_unseen(Event::Submit {
            command: CommandId(1),
            keeps_job: false,
            user: UserId(0),
            tasks,
            edges: Vec::new(),
        });
        assert_eq!(bench.jobs.len(), count.min(4_096));
        let copy = bench.copy(1, 0).unwrap();
        bench.apply_unseen(Event::Result { worker: Identity(1), copy, outcome: answered("a") });
        // The worker has had the first 4,096 tasks, so it gets the next one only just.
        let copy = bench.copy(1, 1).unwrap();
        bench.apply_unseen(Event::Result { worker: Identity(1), copy, outcome: answered("a") });
        assert_eq!(bench.hub.override_count(Override::CutShort) > 0, is_cut_short);
    }
}

#[test]
fn a_task_that_has_ended_leaves_no_timeout_that_would_cost_an_entry() {
    let mut bench = Bench::new(&Parameters::default(), Validation::None);
    bench.apply(Event::Registered { worker: Identity(1), capacity: capacity(2) });
    bench.submit(vec![spec(0), spec(1)], Vec::new());
    bench.answer(1, 0, "a");
    assert_eq!(bench.hub.wake_at(), Some(Time::ZERO + SECOND * 60));
    bench.answer(1, 1, "a");
    assert_eq!(bench.hub.wake_at(), None);
}

//! Large submissions in several steps.

use super::*;

#[test]
fn a_submission_in_slices_has_the_same_state_and_outputs_as_in_one_step() {
    for (&queue, &binding) in
        QueuePolicy::ALL.iter().flat_map(|queue| Binding::ALL.iter().map(move |binding| (queue, binding)))
    {
        let mut bench = Bench::new(
            &Parameters { queue, binding, node: NodePolicy::Random, ..Parameters::default() },
            Validation::None,
        );
        for worker in (1..4).map(Identity) {
            bench.apply(Event::WorkerJoined { worker, capacity: capacity(8) });
        }
        let (mut whole, mut sliced) = (bench.hub.clone(), bench.hub);
        // New tasks, the same again, other tasks under their key, and a cycle.
        for (key, edges) in [
            ("a", vec![edge(0, 1200)]),
            ("a", vec![edge(0, 1200)]),
            ("a", vec![]),
            ("b", vec![edge(0, 1), edge(1, 0)]),
        ] {
            let event = Event::SubmitOnce {
                command: CommandId(0),
                user: UserId(1),
                key: key.into(),
                tasks: (0..1300).map(spec).collect(),
                edges,
            };
            let (mut expected, mut outputs) = (Vec::new(), Vec::new());
            whole.decide(Time(5), 7, &event, &mut expected);
            let mut submission = SlicedSubmission::of(&event).unwrap();
            let steps = (0..20)
                .position(|_| submission.advance(&mut sliced, (Time(5), 7), &event, &mut outputs).is_some());
            assert!(
                steps > Some(0) && outputs == expected && sliced.state() == whole.state(),
                "{queue} {binding}"
            );
        }
        assert_eq!(sliced.open(), 1300);
    }
}

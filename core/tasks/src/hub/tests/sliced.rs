//! Large events in several steps.

use super::*;

/// Two equal hubs. One takes each event at once, the other with a small budget for each step.
struct Twins {
    whole: Hub,
    sliced: Hub,
    copies: Vec<(Identity, CopyId)>,
}

impl Twins {
    fn new(parameters: &Parameters) -> Self {
        let mut bench = Bench::new(parameters, Validation::None);
        for worker in (1..4).map(Identity) {
            bench.apply(Event::Registered { worker, capacity: capacity(8) });
        }
        Self { whole: bench.hub.clone(), sliced: bench.hub, copies: Vec::new() }
    }

    /// Returns the number of steps.
    fn take(&mut self, at: Time, event: &Event) -> usize {
        let (mut expected, mut outputs, mut sliced) = (Vec::new(), Vec::new(), SlicedEvent::default());
        self.whole.decide(at, 7, event, &mut expected);
        let steps =
            (0..1000).position(|_| sliced.advance(&mut self.sliced, (at, 7), event, &mut outputs, &mut 100));
        assert!(
            outputs == expected && self.sliced.state() == self.whole.state(),
            "{:?}",
            self.whole.rules.hub
        );
        assert_eq!(self.sliced.audit(), Ok(()));
        self.copies.extend(outputs.iter().filter_map(|output| match output {
            Output::Assign { worker, copy, .. } => Some((*worker, *copy)),
            _ => None,
        }));
        steps.expect("the event ends") + 1
    }
}

fn submission(key: &str, edges: Vec<Edge>) -> Event {
    let tasks = (0..1300).map(spec).collect();
    Event::SubmitOnce {
        command: CommandId(0),
        keeps_job: false,
        user: UserId(1),
        key: key.into(),
        tasks,
        edges,
    }
}

/// All tasks wait for the first one.
fn fan(key: &str) -> Event {
    submission(key, (1..1300).map(|to| edge(0, to)).collect())
}

#[test]
fn a_submission_in_slices_has_the_same_state_and_outputs_as_in_one_step() {
    for (&queue, &binding) in
        QueuePolicy::ALL.iter().flat_map(|queue| Binding::ALL.iter().map(move |binding| (queue, binding)))
    {
        let mut twins =
            Twins::new(&Parameters { queue, binding, node: NodePolicy::Random, ..Parameters::default() });
        // New tasks, the same again, other tasks under their key, and a cycle.
        for (key, edges) in [
            ("a", vec![edge(0, 1200)]),
            ("a", vec![edge(0, 1200)]),
            ("a", vec![]),
            ("b", vec![edge(0, 1), edge(1, 0)]),
        ] {
            assert!(twins.take(Time(5), &submission(key, edges)) > 1);
        }
        assert_eq!(twins.sliced.open(), 1300);
    }
}

#[test]
fn plans_dependent_tasks_and_timeouts_take_many_steps() {
    for &dag in DagPolicy::ALL {
        let mut twins = Twins::new(&Parameters { dag, remembered: 500, ..Parameters::default() });
        twins.take(Time(5), &fan("released"));
        let (worker, copy) = twins.copies[0];
        let outcome = CopyOutcome::Answered(Comparator::Exact.read(b"done"));
        assert!(twins.take(Time(6), &Event::Result { worker, copy, outcome }) > 12);
        twins.take(Time(7), &fan("cancelled"));
        let cancel = Event::Cancel { command: CommandId(1), user: UserId(1), task: TaskId(1300) };
        assert!(twins.take(Time(8), &cancel) > 12);
        assert_eq!(twins.sliced.open(), 1299);
        // The workers fall silent, and nobody takes the rest.
        assert!(twins.take(Time::ZERO + SECOND * 100_000, &Event::Tick) > 12);
    }
}

//! What holds of every log, whatever is in it.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seedbed_contract::ordered::OrderedSet;

use super::*;

/// One thing that happens, with numbers that are read as it needs them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deed {
    kind: u8,
    numbers: [u16; 3],
}

pub(super) fn deeds() -> impl Strategy<Value = Vec<Deed>> {
    let deed = (0_u8..20, any::<[u16; 3]>()).prop_map(|(kind, numbers)| Deed { kind, numbers });
    prop::collection::vec(deed, 1..60)
}

pub(super) fn parameters() -> impl Strategy<Value = (Parameters, Validation)> {
    let queue = prop::sample::select(QueuePolicy::ALL);
    let node = prop::sample::select(NodePolicy::ALL);
    let validation = prop::sample::select(Validation::ALL);
    let dag = prop::sample::select(DagPolicy::ALL);
    let binding = prop::sample::select(Binding::ALL);
    let health = prop::sample::select(Health::ALL);
    let policies = (queue, node, (dag, binding, health), validation);
    (policies, 0_u32..4, 1_u32..5).prop_map(
        |((queue, node, (dag, binding, health), validation), stragglers, active)| {
            let patience = SECOND * 90;
            (
                Parameters {
                    queue,
                    node,
                    dag,
                    binding,
                    health,
                    stragglers,
                    active,
                    patience,
                    ..Parameters::default()
                },
                validation,
            )
        },
    )
}

/// A worker's name: few of them, so that they meet.
fn worker(number: u16) -> Identity {
    Identity(u64::from(number % 6))
}

fn tasks(numbers: [u16; 3]) -> (Vec<Spec>, Vec<Edge>) {
    let [shape, many, ties] = numbers;
    let count = 1 + usize::from(many % 4);
    let task = |at: usize| {
        let bits = usize::from(shape).rotate_right(at as u32 * 3);
        Spec {
            needs: Needs {
                cores: 1 + bits as u32 % 4,
                ram: Bytes(((bits as u64 >> 2) % 3) << 29),
                tags: if bits % 16 == 7 { vec!["gpu".into()] } else { Vec::new() },
            },
            trust: if bits % 8 == 3 { Fixed::of(4.9) } else { Fixed::ZERO },
            overlap: (bits % 3 == 0).then_some(1 + bits as u32 % 3),
            validation: (bits % 5 == 0).then(|| Validation::ALL[bits % 7]),
            priority: bits as u32 % 3,
            deadline: (bits % 4 == 1).then_some(SECOND * 30),
            retries: bits as u32 % 3,
            work: SECOND * (1 + bits as u64 % 20),
            ..spec(at)
        }
    };
    let pairs = (0..count as u32).flat_map(|to| (0..to).map(move |from| (from, to)));
    let edges =
        pairs.enumerate().filter(|(nth, _)| ties >> nth & 1 == 1).map(|(_, (from, to))| edge(from, to));
    ((0..count).map(task).collect(), edges.collect())
}

impl Bench {
    pub(super) fn event(&mut self, Deed { kind, numbers }: Deed) -> Event {
        let [a, b, c] = numbers;
        let nth = self.jobs.keys().nth(usize::from(a) % self.jobs.len().max(1)).copied();
        match (kind, nth) {
            (0..4, _) => {
                let (tasks, edges) = tasks(numbers);
                let (command, user) = (CommandId(0), UserId(u64::from(c % 3)));
                if kind < 3 {
                    return Event::Submit { command, keeps_job: false, user, tasks, edges };
                }
                let profile = |at: usize| Profile {
                    estimate: (a % 3 > 0).then(|| SECOND * u64::from(a % 30)),
                    times: (0..u64::from(b % 4)).map(|nth| SECOND * (1 + nth)).collect(),
                    spans: c >> at & 1 == 1,
                    in_workflow: true,
                };
                let profiles = (0..tasks.len()).map(profile).collect();
                Event::SubmitProfiled {
                    command,
                    keeps_job: false,
                    user,
                    tasks,
                    edges,
                    profiles,
                    inputs: None,
                }
            }
            (4..7, _) => {
                let mut capacity = capacity(1 + u32::from(b % 5));
                if c % 3 == 0 {
                    capacity.tags.push("gpu".into());
                }
                self.jobs.retain(|_, job| job.worker != worker(a));
                if kind == 4 {
                    // As in the logs of the first release.
                    return Event::WorkerJoined { worker: worker(a), capacity };
                }
                Event::Registered { worker: worker(a), capacity }
            }
            (7, _) => {
                self.jobs.retain(|_, job| job.worker != worker(a) || b % 2 == 0);
                Event::WorkerLeft { worker: worker(a) }
            }
            (8, _) => {
                let mine = self.jobs.iter().filter(|(_, job)| job.worker == worker(a));
                Event::Heartbeat { worker: worker(a), running: mine.map(|(copy, _)| *copy).collect() }
            }
            (9, _) => {
                let task = TaskId(u64::from(a) % self.stages.len().max(1) as u64);
                Event::Cancel { command: CommandId(0), user: UserId(u64::from(b % 3)), task }
            }
            // From anybody, about anything.
            (10, _) => {
                let copy = CopyId(u64::from(b % 64));
                self.jobs.retain(|other, job| *other != copy || job.worker != worker(a));
                Event::Result { worker: worker(a), copy, outcome: answered("what") }
            }
            (11, _) if self.reference_run.is_some() && b % 2 == 0 => {
                let (copy, _) = self.reference_run.take().expect("there is one");
                Event::ReferenceComputed {
                    copy,
                    outcome: if c % 3 == 0 { CopyOutcome::Failed } else { answered("right") },
                }
            }
            // The order at a worker may differ from the hub's.
            (19, _) if let Some((&copy, job)) = self.ahead.iter().nth(usize::from(a % 3)) => {
                Event::Result { worker: job.worker, copy, outcome: answered("right") }
            }
            (11..13, _) | (_, None) => {
                self.at += SECOND * u64::from(a % 40);
                Event::Tick
            }
            (_, Some(copy)) => {
                let outcome = match b % 8 {
                    0 => CopyOutcome::Failed,
                    1 => answered(""),
                    2 => answered("wrong"),
                    _ => answered("right"),
                };
                let worker = self.jobs.remove(&copy).expect("it was found").worker;
                Event::Result { worker, copy, outcome }
            }
        }
    }

    /// Workers come back, others come, and all of them work honestly until there is nothing to do.
    fn settle_down(&mut self) {
        for worker in 0..16 {
            self.jobs.retain(|_, job| job.worker != Identity(worker));
            let capacity = Capacity { tags: vec!["gpu".into()], ..capacity(4) };
            self.apply(Event::Registered { worker: Identity(worker), capacity });
        }
        for _ in 0..20_000 {
            if self.hub.open() == 0 {
                return;
            }
            self.compute_reference(|_| "right".into());
            if let Some(copy) = self.jobs.first_key_value().map(|(copy, _)| *copy) {
                self.outcome(copy, answered("right"));
            } else if let Some(at) = self.hub.wake_at() {
                self.at = self.at.max(at);
                for worker in (0..16).map(Identity) {
                    self.apply_unseen(Event::Heartbeat { worker, running: Vec::new() });
                }
                self.apply(Event::Tick);
            }
        }
        panic!("{} tasks have not ended: {:?}", self.hub.open(), self.stages);
    }
}

/// Nobody gets a task again before a new attempt of it has begun, and nobody gets one that is decided, but as
/// a spot-check.
fn given_once(outputs: &[Output]) -> Result<(), TestCaseError> {
    let (mut had, mut ended) = (OrderedSet::new(), OrderedSet::new());
    for output in outputs {
        match output {
            Output::Notice { task, stage: TaskStage::Resting } => had.retain(|(other, _)| other != task),
            Output::Notice { task, stage } if stage.is_final() => {
                prop_assert!(ended.insert(*task), "{task:?} ended twice");
            }
            Output::Assign { task, worker, lease, .. } if *lease != NO_LEASE && !ended.contains(task) => {
                prop_assert!(had.insert((*task, *worker)), "{worker:?} got {task:?} twice");
            }
            _ => {}
        }
    }
    Ok(())
}

#[test]
fn a_task_that_is_given_twice_is_seen() {
    let assign = |copy| Output::Assign {
        worker: Identity(1),
        task: TaskId(0),
        copy: CopyId(copy),
        attempt: Some(0),
        call: Arc::default(),
        work: SECOND,
        data: Bytes(0),
        lease: Time::ZERO,
    };
    let notice = |stage| Output::Notice { task: TaskId(0), stage };
    assert!(given_once(&[assign(0), notice(TaskStage::Queued), assign(1)]).is_err());
    assert!(given_once(&[assign(0), notice(TaskStage::Resting), assign(1)]).is_ok());
    assert!(given_once(&[notice(TaskStage::Cancelled), notice(TaskStage::Cancelled)]).is_err());
}

/// The properties have found this log. The task waits for its turn in a plan, and is queued for a second copy.
#[test]
fn a_task_whose_plan_expires_may_go_to_its_planned_worker() {
    let parameters = Parameters {
        queue: QueuePolicy::Fifo,
        node: NodePolicy::Districloud,
        dag: DagPolicy::Cpop,
        binding: Binding::Push,
        health: Health::Fixed,
        stragglers: 0,
        active: 1,
        ..Parameters::default()
    };
    let deeds = [
        (4, [178, 41683, 13]),
        (4, [7217, 5676, 0]),
        (0, [44928, 18774, 242]),
        (3, [41085, 10503, 54668]),
        (13, [0, 0, 0]),
        (13, [47200, 31547, 0]),
        (13, [45949, 195, 0]),
        (13, [1032, 0, 0]),
        (11, [126, 0, 0]),
    ];
    let overlooked = |decisions| {
        let mut rules = Arc::unwrap_or_clone(rules(&parameters, Validation::Districloud));
        rules.decisions = decisions;
        let mut bench = Bench::with(Arc::new(rules));
        for (kind, numbers) in deeds {
            let event = bench.event(Deed { kind, numbers });
            bench.apply_unseen(event);
        }
        bench.overlooked()
    };
    assert_eq!([3, 4].map(overlooked), [Some((TaskId(6), Identity(4))), None]);
}

/// The copies that the hub has started fit their workers, after each deed.
fn capacities_hold(
    parameters: &Parameters,
    validation: Validation,
    deeds: Vec<Deed>,
) -> Result<(), TestCaseError> {
    let mut bench = Bench::new(parameters, validation);
    let mut capacities = OrderedMap::new();
    // A spot-check that follows a copy that was sent ahead waits at the worker, which starts it when it has room.
    let mut waiting_checks = OrderedSet::new();
    // What workers are not asked about is not known to them, nor is what is told in their name.
    for deed in deeds.into_iter().filter(|deed| !matches!(deed.kind, 7 | 10)) {
        let event = bench.event(deed);
        if let Event::WorkerJoined { worker, capacity } | Event::Registered { worker, capacity } = &event {
            capacities.insert(*worker, capacity.clone());
        }
        let has_copies_ahead: OrderedSet<Identity> = bench.ahead.values().map(|job| job.worker).collect();
        for output in bench.apply(event) {
            if let Output::Assign { worker, copy, attempt: None, .. } = output
                && has_copies_ahead.contains(&worker)
            {
                waiting_checks.insert(copy);
            }
        }
        for (who, capacity) in &capacities {
            let share = |(copy, job): (&CopyId, &Job)| {
                let work = bench.hub.work(*copy);
                // The hub has given it up, and with it the knowledge of how its cores were shared.
                if work.is_none() && bench.hub.profile(job.task).is_some_and(|profile| profile.spans) {
                    return None;
                }
                let needs = work.map_or(&bench.hub.state().tasks[&job.task].spec.needs, |work| work.needs);
                let further = bench.hub.further_cores(*copy).iter().find(|(other, _)| other == who);
                let cores = if job.worker == *who { Some(needs.cores) } else { further.map(|it| it.1) };
                cores.map(|cores| (cores, needs.ram.0))
            };
            let started = bench.jobs.iter().filter(|(copy, _)| !waiting_checks.contains(*copy));
            let shares: Vec<(u32, u64)> = started.filter_map(share).collect();
            prop_assert!(shares.iter().map(|share| share.0).sum::<u32>() <= capacity.cores);
            prop_assert!(shares.iter().map(|share| share.1).sum::<u64>() <= capacity.ram.0);
        }
    }
    Ok(())
}

/// `PROPTEST_RNG_SEED=806339427` found this false alarm. A spot-check of three cores follows a copy of two, at a worker with three.
#[test]
fn a_spot_check_may_wait_behind_a_copy_that_was_sent_ahead() {
    let parameters = Parameters {
        queue: QueuePolicy::Sjf,
        node: NodePolicy::Districloud,
        binding: Binding::Push,
        stragglers: 0,
        active: 1,
        ..Parameters::default()
    };
    let (submission, heartbeat) = ((0, [0; 3]), (8, [0; 3]));
    let deeds = [
        (0, [42, 1437, 0]),
        heartbeat,
        (0, [13, 0, 0]),
        (4, [0, 5, 0]),
        heartbeat,
        heartbeat,
        (4, [12395, 592, 0]),
        (0, [8197, 0, 0]),
        (11, [0, 17070, 1564]),
        submission,
        submission,
        heartbeat,
        submission,
        submission,
        submission,
        (13, [36648, 0, 0]),
    ];
    let deeds = deeds.map(|(kind, numbers)| Deed { kind, numbers }).to_vec();
    capacities_hold(&parameters, Validation::Credibility, deeds).unwrap();
}

pub(super) fn pages(hub: &Hub) -> Vec<bytes::Bytes> {
    let page = |place: &[u8]| hub.page(place, || hub.rest(&()));
    let all = std::iter::successors(Some(page(&[])), |last| last.next.as_deref().map(page));
    all.map(|page| page.bytes).collect()
}

/// The hub, after it was saved page by page and loaded again.
pub(super) fn paged(hub: &Hub) -> Hub {
    let (mut loader, mut place) = (HubLoader::with_policies_of(hub.rules()), Vec::new());
    loop {
        let page = hub.page(&place, || hub.rest(&7_u32));
        let loaded = loader.load(&page.bytes).expect("it is readable");
        match page.next {
            Some(next) => place = next.to_vec(),
            None => {
                let (hub, more): (Hub, u32) = loaded.expect("it was the last page");
                assert_eq!(more, 7);
                return hub;
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_task_is_lost_and_none_accepted_twice((parameters, validation) in parameters(), deeds in deeds()) {
        let mut bench = Bench::new(&parameters, validation);
        for deed in deeds {
            let event = bench.event(deed);
            bench.apply(event);
        }
        bench.settle_down();
        given_once(&bench.outputs)?;
        prop_assert!(bench.stages.values().all(|stage| stage.is_final()));
        prop_assert_eq!(bench.stages.len() as u64, bench.hub.state().next_task);
    }

    /// The other machines have this property in `scenarios/tests/experiments/checkpoints.rs`.
    #[test]
    fn a_loaded_copy_keeps_equal_pages_across_switches_of_the_decisions(
        (parameters, validation) in parameters(),
        deeds in deeds(),
        switches in prop::collection::vec((any::<prop::sample::Index>(), 0..=super::rules::LATEST_DECISIONS_VERSION), 1..4),
        first in 0..=super::rules::LATEST_DECISIONS_VERSION,
    ) {
        let logged = |decisions| {
            let mut rules = Arc::unwrap_or_clone(rules(&parameters, validation));
            rules.decisions = decisions;
            rules.event()
        };
        let mut bench = Bench::new(&parameters, validation);
        bench.apply_unseen(logged(first));
        let mut copies = Vec::new();
        for (nth, deed) in deeds.iter().enumerate() {
            copies.push(paged(&bench.hub));
            let switch = switches.iter().find(|(at, _)| at.index(deeds.len()) == nth);
            let event = switch.map_or_else(|| bench.event(*deed), |(_, decisions)| logged(*decisions));
            let outputs = bench.apply_unseen(event);
            let (at, entry) = bench.log.last().expect("it was just applied");
            for (cut, copy) in copies.iter_mut().enumerate() {
                prop_assert_eq!(&copy.apply(*at, entry), &outputs, "the copy from before deed {}", cut);
            }
        }
        let differing = copies.iter().position(|copy| pages(copy) != pages(&bench.hub));
        prop_assert_eq!(differing, None);
    }

    #[test]
    fn equal_logs_make_equal_hubs_also_from_a_stored_state(
        (parameters, validation) in parameters(),
        deeds in deeds(),
        cut in any::<prop::sample::Index>(),
    ) {
        let mut bench = Bench::new(&parameters, validation);
        for deed in deeds {
            let event = bench.event(deed);
            bench.apply_unseen(event);
        }
        let mut other = Hub::new(rules(&parameters, validation));
        let (cut, mut outputs) = (cut.index(bench.log.len()), Vec::new());
        for (nth, (at, entry)) in bench.log.iter().enumerate() {
            if nth == cut {
                let loaded = paged(&other);
                prop_assert_eq!(loaded.state(), other.state());
                other = loaded;
            }
            let logged = postcard::to_vec(entry).expect("it encodes");
            outputs.extend(other.apply(*at, &postcard::from_bytes(&logged).expect("it decodes")));
        }
        prop_assert_eq!(other.state(), bench.hub.state());
        prop_assert_eq!(outputs, bench.outputs);
    }

    #[test]
    fn a_checkpoint_in_one_piece_holds_the_state_of_the_decisions_of_its_time((parameters, validation) in parameters(), deeds in deeds()) {
        let mut bench = Bench::with(Arc::new(rules(&parameters, validation).for_protocol(7)));
        for deed in deeds {
            let event = bench.event(deed);
            bench.apply_unseen(event);
        }
        let stored = bench.hub.state().encode().expect("it encodes");
        prop_assert_eq!(&State::decode(&stored).expect("it decodes"), bench.hub.state());
    }

    #[test]
    fn a_worker_never_has_more_than_it_can_hold((parameters, validation) in parameters(), deeds in deeds()) {
        capacities_hold(&parameters, validation, deeds)?;
    }
}

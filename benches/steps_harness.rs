//! `steps_harness [CASE]`: the longest step of a replicated log under its hardest loads. The goal is 10 ms. Needs 10 GiB.
//!
//! The nodes are simulated, so a case takes the same steps each time. Each step counts with its shortest time of three runs,
//! which leaves out the pauses of the machine. In each case, a replica misses half of the load, and then catches up.

use std::collections::VecDeque;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Instant;

use seedbed_contract::settings::Bytes;
use seedbed_contract::{Answer, CommandId, Duration, EffectOf, Input, InputOf, NodeId, Subject};
use seedbed_core_kv as kv;
use seedbed_core_kv::Kv;
use seedbed_core_log as replication;
use seedbed_core_tasks::cluster::{self, Cluster, Command, WorkerSpec};
use seedbed_core_tasks::dag::Edge;
use seedbed_core_tasks::hub::{self, DagPolicy, Needs, Spec, TaskId, UserId};
use seedbed_core_tasks::trust::{self, Fixed, Validation};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{CpuModel, JobRunner, Loss, Setup, Watch, World};

/// As in the command `seedbed`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const GOAL: std::time::Duration = std::time::Duration::from_millis(10);
const USER: UserId = UserId(1);
/// Maximum number of tasks in a submission through the HTTP API.
const TASKS: u32 = 10_000;

type Times = Vec<std::time::Duration>;

/// Times the steps of the three replicas, but for those in which they start and read their logs.
#[derive(Default)]
struct Stopwatch {
    began: Option<Instant>,
    times: Times,
}

impl<P: Subject> Watch<P> for Stopwatch {
    fn reply(&mut self, _: &World<P>, _: NodeId, _: CommandId, reply: &P::Reply) {
        assert_eq!(P::answer(reply), Answer::Done, "{reply:?}");
    }

    fn step(&mut self, _: &World<P>, node: NodeId, input: &InputOf<P>) {
        self.began = (node.0 < 3 && !matches!(input, Input::Start { .. })).then(Instant::now);
    }

    fn stepped(&mut self, _: &World<P>, _: NodeId, _: &VecDeque<EffectOf<P>>) {
        self.times.extend(self.began.take().map(|began| began.elapsed()));
    }
}

/// Gives node 0 the commands, one after each pause.
fn run<P: Subject>(
    parameters: &P::Settings,
    nodes: u32,
    pause: Duration,
    commands: impl Iterator<Item = P::Command>,
) -> Times {
    let config = Arc::new(P::config(parameters, nodes).expect("sound parameters"));
    let latency = Distribution::constant(Duration::from_micros(200)).expect("a short time");
    let network = Network::uniform(Link::new(latency));
    let cpus = vec![CpuModel { cores: 128, ..CpuModel::default() }];
    let setup = Setup { nodes, network, cpus, ..Setup::default() };
    let (mut world, mut watch) =
        (World::<P>::new(config, setup, JobRunner::registered()), Stopwatch::default());
    let wait = |world: &mut World<P>, watch: &mut Stopwatch, time| world.run_until(world.now() + time, watch);
    world.start(&mut watch);
    wait(&mut world, &mut watch, Duration::from_secs(2));
    let half = commands.size_hint().0 as u64 / 2;
    for (number, command) in (0..).zip(commands) {
        if number == half {
            world.act(Action::Crash { node: NodeId(2), loss: Loss::default() }, &mut watch);
            wait(&mut world, &mut watch, Duration::from_secs(2));
        }
        world.command(world.now(), NodeId(0), CommandId(number), command);
        wait(&mut world, &mut watch, pause);
    }
    world.heal(&mut watch);
    wait(&mut world, &mut watch, Duration::from_secs(60));
    watch.times
}

fn keys(count: u64, bytes: usize) -> Times {
    let put = |number: u64| {
        let key = format!("{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15)).into();
        let entry = kv::Entry::Put { key, value: vec![7; bytes].into(), lease: None, expected: None };
        replication::Command::Change { entry, key: None }
    };
    run::<Kv>(&Default::default(), 3, Duration::from_micros(50 + bytes as u64 / 50), (0..count).map(put))
}

fn submission(tasks: u32, cores: u32, edges: impl IntoIterator<Item = (u32, u32)>) -> Command {
    let spec = |number| Spec {
        name: format!("t{number}"),
        needs: Needs { cores, ram: Bytes(0), tags: Vec::new() },
        call: Arc::default(),
        work: Duration::from_millis(1 + u64::from(number) % 7),
        input: Bytes(0),
        output: Bytes(0),
        trust: Fixed::ZERO,
        validation: None,
        overlap: None,
        priority: 0,
        deadline: None,
        retries: 0,
    };
    let edges = edges.into_iter().map(|(from, to)| Edge { from, to, data: Bytes(1000) }).collect();
    Command::Submit { user: USER, tasks: (0..tasks).map(spec).collect(), edges, wait: false }
}

fn hubs(dag: DagPolicy, patience: u64, commands: impl IntoIterator<Item = Command>) -> Times {
    let parameters = cluster::Parameters {
        hub: hub::Parameters { dag, patience: Duration::from_secs(patience), ..Default::default() },
        trust: trust::Parameters { validation: Validation::None, ..Default::default() },
        replicas: 3,
        worker: vec![WorkerSpec { cores: 128, ..WorkerSpec::default() }],
        heartbeat: Duration::from_secs(1),
        ..Default::default()
    };
    run::<Cluster>(&parameters, 5, Duration::from_millis(500), commands.into_iter())
}

/// All tasks wait for the first one. With 1,000 cores each, they fit no worker.
fn fan(cores: u32) -> Command {
    submission(TASKS, cores, (1..TASKS).map(|to| (0, to)))
}

/// The largest workflow that the hub plans.
fn planned(dag: DagPolicy) -> Times {
    let edges = (100..2000).flat_map(|to| (0..10).map(move |nth| (to - 1 - 9 * nth, to)));
    hubs(dag, 600, [submission(2000, 1, edges)])
}

/// More tasks than a hub remembers.
fn busy() -> Times {
    let module = |number: u8| Command::Store {
        module: [&b"\0asm\x01\0\0\0"[..], &vec![number; (4 << 20) - 8]].concat().into(),
    };
    let commands =
        (0..240).map(|number| if number % 12 == 0 { module(number) } else { submission(TASKS, 1, []) });
    hubs(DagPolicy::None, 10, commands)
}

type Case = (&'static str, fn() -> Times);

const CASES: [Case; 10] = [
    ("kv: 1,000,000 keys", || keys(1_000_000, 100)),
    ("kv: 4,000 values of 60 KiB", || keys(4_000, kv::VALUE_MAX)),
    ("hubs: 2,200,000 tasks, and modules of 4 MiB", busy),
    ("hubs: 300,000 tasks wait", || hubs(DagPolicy::None, 600, (0..30).map(|_| submission(TASKS, 1000, [])))),
    ("hubs: 10,000 tasks time out", || hubs(DagPolicy::None, 10, [submission(TASKS, 1000, [])])),
    ("hubs: 10,000 dependents start", || hubs(DagPolicy::DynamicList, 600, [fan(1)])),
    ("hubs: 10,000 dependents are cancelled", || {
        hubs(DagPolicy::None, 600, [fan(1000), Command::Cancel { user: USER, task: TaskId(0) }])
    }),
    ("hubs: a plan by heft", || planned(DagPolicy::Heft)),
    ("hubs: a plan by cpop", || planned(DagPolicy::Cpop)),
    ("hubs: a plan by peft", || planned(DagPolicy::Peft)),
];

fn main() -> ExitCode {
    let (wanted, mut is_met) = (std::env::args().nth(1).unwrap_or_default(), true);
    println!(
        "| load | steps | longest |
| :-- | --: | --: |"
    );
    for (name, case) in CASES.into_iter().filter(|(name, _)| name.contains(&wanted)) {
        let mut times = case();
        for again in [case(), case()] {
            assert_eq!(again.len(), times.len(), "a simulation repeats itself");
            times.iter_mut().zip(again).for_each(|(time, again)| *time = again.min(*time));
        }
        let longest = times.iter().max().copied().unwrap_or_default();
        println!("| {name} | {} | {:.1} ms |", times.len(), longest.as_secs_f64() * 1e3);
        is_met &= longest <= GOAL;
    }
    if is_met { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

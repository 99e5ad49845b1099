//! What the keys of `[workload.command]` make replicas do, and gossip along an overlay.

use std::collections::BTreeSet;
use std::sync::Arc;

use seedbed_contract::settings::{Node, Span, Table, Value};
use seedbed_contract::workload_keys::{read_generator, workload_setup};
use seedbed_contract::{
    CommandGenerator, CommandId, Dice, Keys, Life, NodeId, Overlay, Subject, Time, Turn, View,
};
use seedbed_core_documents::DocumentId;
use seedbed_core_documents::replica::{Command, Config, Message, Parameters, Record, Replica, Reply};
use seedbed_sim::fault::{Action, Schedule};
use seedbed_sim::{DiskModel, JobRunner, Loss, Setup, Watch, World};

use crate::ground::{at, cut, ms, secs, setup, uniform};

const NODES: u32 = 5;

/// Workloads with the log that they need.
struct Workloads {
    config: Arc<Config>,
    generators: Vec<Box<dyn CommandGenerator<Replica>>>,
    initial_log: Vec<Record>,
}

impl Workloads {
    fn new() -> Self {
        let config = Arc::new(Replica::config(&Parameters::default(), NODES).unwrap());
        Self { config, generators: Vec::new(), initial_log: Vec::new() }
    }

    fn with(mut self, keys: &[(&str, Value)]) -> Self {
        let mut table = Table::default();
        for (key, value) in keys {
            table.insert(key, Span::default(), Node::unwritten(value.clone()));
        }
        let table = Node::unwritten(Value::Table(table));
        let mut generator = read_generator(&Replica::workload_keys().unwrap(), Some(&table), None).unwrap();
        let no_files = |_: &str| Err(String::new());
        generator.prepare(workload_setup(&*self.config, &no_files, false, &mut self.initial_log)).unwrap();
        self.generators.push(generator);
        self
    }

    /// Adds a workload that only updates one document with one field.
    fn updating(self, field: &str) -> Self {
        self.with(&[
            ("field", Value::Text(field.into())),
            ("documents", Value::Integer(1)),
            ("fields", Value::Integer(1)),
            ("bytes", Value::Integer(1)),
            ("puts", Value::Number(0.0)),
            ("updates", Value::Number(1.0)),
        ])
    }

    /// The workloads take turns.
    fn command(&self, number: u64) -> Command {
        let generator = &self.generators[number as usize % self.generators.len()];
        let keys = Keys::from_seed(0);
        let mut dice = Dice::new(&keys, NodeId(0), Life(0), number);
        generator.command(&generator.load(), Turn { number, client: number, nth: 0 }, &mut dice).unwrap()
    }

    /// Sends `commands` commands, one each 10 ms and to each node in turn. Then heals the faults, and lets the replicas converge.
    fn run(&self, setup: Setup, faults: Schedule, commands: u64) -> Run {
        let mut world = World::new(self.config.clone(), setup, JobRunner::registered());
        let mut seen = Seen::default();
        world.set_initial_log(self.initial_log.clone().into());
        world.set_faults(faults);
        world.start(&mut seen);
        for number in 0..commands {
            let node = NodeId(number as u32 % NODES);
            world.command(Time::ZERO + ms(10 * number), node, CommandId(number), self.command(number));
        }
        world.run_until(Time::ZERO + ms(10 * commands), &mut seen);
        world.heal(&mut seen);
        world.run_until(world.now() + secs(20), &mut seen);
        let body = |node| {
            let store = world.state(NodeId(node)).unwrap().store();
            store.get("documents", DocumentId::numbered(0)).unwrap().body().value()
        };
        assert!((1..NODES).all(|node| body(node) == body(0)), "the replicas have converged");
        Run { seen, counter: body(0)["counter0"].as_u64(), set_is_array: body(0)["set0"].is_array() }
    }
}

struct Run {
    seen: Seen,
    counter: Option<u64>,
    set_is_array: bool,
}

#[derive(Default)]
struct Seen {
    /// The commands that have reached a replica.
    attempted: u64,
    acknowledged: u64,
    links: BTreeSet<(u32, u32)>,
}

impl Watch<Replica> for Seen {
    fn command(&mut self, _: &World<Replica>, _: NodeId, _: CommandId, _: &Command) {
        self.attempted += 1;
    }

    fn reply(&mut self, _: &World<Replica>, _: NodeId, _: CommandId, reply: &Reply) {
        self.acknowledged += u64::from(matches!(reply, Reply::Written { .. }));
    }

    fn sent(&mut self, _: &World<Replica>, from: NodeId, to: NodeId, _: u64, _: &Message) {
        self.links.insert((from.0.min(to.0), from.0.max(to.0)));
    }
}

#[test]
fn a_counter_ends_between_its_acknowledged_and_its_attempted_increments() {
    let workloads = Workloads::new().updating("counter");
    for seed in 0..5 {
        // The partition is there from the first moment, so nothing could have set up the counter on both sides.
        let mut faults = vec![at(0, cut(0, &[0, 1], &[2, 3, 4])), at(0, cut(1, &[2, 3, 4], &[0, 1]))];
        for (node, from) in (0..NODES).map(NodeId).zip((1_100..).step_by(300)) {
            faults.push(at(from, Action::Crash { node, loss: Loss::Torn }));
            faults.push(at(from + 100, Action::Restart { node }));
        }
        let disk = DiskModel { sync: Some(uniform(20_000, 120_000)), ..DiskModel::default() };
        let run = workloads.run(Setup { disk, ..setup(NODES, seed) }, Schedule::concrete(faults), 400);
        let Seen { attempted, acknowledged, .. } = run.seen;
        assert!((300..attempted).contains(&acknowledged), "{acknowledged} of {attempted}");
        assert!((acknowledged..=attempted).contains(&run.counter.unwrap()), "{:?}", run.counter);
    }
}

#[test]
fn a_replica_that_has_lost_its_disk_counts_on_before_it_reaches_the_others() {
    let node = NodeId(0);
    let others = [1, 2, 3, 4];
    let faults = vec![
        at(0, cut(0, &[0], &others)),
        at(0, cut(1, &others, &[0])),
        at(1, Action::Crash { node, loss: Loss::Everything }),
        at(2, Action::Restart { node }),
    ];
    let run = Workloads::new().updating("counter").run(setup(NODES, 0), Schedule::concrete(faults), 200);
    // The first command is lost in the crash.
    assert_eq!((run.seen.acknowledged, run.counter), (199, Some(199)));
}

#[test]
fn workloads_with_different_fields_share_their_documents() {
    let workloads =
        Workloads::new().updating("counter").updating("set").updating("multi-value").updating("counter");
    let run = workloads.run(setup(NODES, 0), Schedule::default(), 40);
    assert_eq!((run.seen.acknowledged, run.counter, run.set_is_array), (40, Some(20), true));
}

#[test]
fn documents_are_drawn_by_the_law_of_zipf() {
    const DRAWS: u64 = 10_000;
    let keys = [
        ("zipf", Value::Number(1.0)),
        ("documents", Value::Integer(3)),
        ("puts", Value::Number(0.0)),
        ("updates", Value::Number(0.0)),
    ];
    let workloads = Workloads::new().with(&keys);
    // The weights are 1, 1/2 and 1/3.
    for (document, expected) in [(0, 6.0 / 11.0), (1, 3.0 / 11.0), (2, 2.0 / 11.0)] {
        let wanted = DocumentId::numbered(document);
        let is_drawn = |number: &u64| matches!(workloads.command(*number), Command::GetDocument { id, .. } if id == wanted);
        let share = (0..DRAWS).filter(is_drawn).count() as f64 / DRAWS as f64;
        assert!((share - expected).abs() < 0.015, "document {document}: {share}");
    }
}

#[test]
fn replicas_talk_only_to_their_neighbours() {
    let line = [(0, 1), (1, 2), (2, 3), (3, 4)];
    let overlay = Overlay::new(NODES, &line.map(|(a, b)| [NodeId(a), NodeId(b)]));
    let mut setup = Setup { hints: Some(ms(5)), ..setup(NODES, 0) };
    setup.network = setup.network.with_overlay(overlay.into());
    let middle = NodeId(2);
    let faults = vec![
        at(205, Action::Crash { node: middle, loss: Loss::Unsynced }),
        at(600, Action::Restart { node: middle }),
    ];
    let run = Workloads::new().updating("counter").run(setup, Schedule::concrete(faults), 100);
    assert_eq!(run.seen.links, line.into());
    assert_eq!(run.counter, Some(run.seen.acknowledged));
}

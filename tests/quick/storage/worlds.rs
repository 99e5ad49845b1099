//! The store for files in a simulated world: a crash at each step of an upload, and a node that fills up.

use std::sync::Arc;

use seedbed_contract::settings::Bytes;
use seedbed_contract::{CommandId, Duration, NodeId, Probe, Subject};
use seedbed_core_files::{Answer, Assignment, Command, Entry, Files, FilesProbe, Parameters, Reply};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{DiskModel, JobRunner, Loss, Setup, Watch, World};

#[derive(Clone)]
struct LastReply(Option<Reply>);

impl Watch<Files> for LastReply {
    fn reply(&mut self, _: &World<Files>, _: NodeId, _: CommandId, reply: &Reply) {
        self.0 = Some(reply.clone());
    }
}

#[derive(Clone)]
struct Store {
    world: World<Files>,
    reply: LastReply,
}

impl Store {
    /// Four nodes with the file `a`.
    fn with(size: u64) -> Self {
        let time = Distribution::uniform(Duration::from_micros(200), Duration::from_millis(2)).unwrap();
        let disk = DiskModel { sync: Some(time.clone()), ..DiskModel::default() };
        let setup = Setup { nodes: 4, network: Network::uniform(Link::new(time)), disk, ..Setup::default() };
        let parameters = Parameters { keep_uploads: Duration::from_secs(10), ..Parameters::default() };
        let world =
            World::new(Arc::new(Files::config(&parameters, 4).unwrap()), setup, JobRunner::registered());
        let mut store = Self { world, reply: LastReply(None) };
        store.world.start(&mut store.reply);
        store.ask(Command::Upload("a".into(), 1, size), 10);
        store
    }

    fn pass(&mut self, seconds: u64) {
        self.world.run_until(self.world.now() + Duration::from_secs(seconds), &mut self.reply);
    }

    fn ask(&mut self, command: Command, seconds: u64) -> Option<Reply> {
        self.world.command(self.world.now(), NodeId(3), CommandId(self.world.now().0), command);
        self.pass(seconds);
        self.reply.0.take()
    }

    fn is_tidy(&self) -> bool {
        let probe = FilesProbe::new(self.world.config(), 4);
        ["all-files-whole", "repaired", "no-orphans"]
            .iter()
            .all(|condition| probe.holds(condition, &self.world))
    }
}

#[test]
fn a_crash_at_any_step_of_an_upload_leaves_the_old_or_the_new_file_and_no_orphans() {
    let (mut before, mut steps) = (Store::with(100_000), 0);
    before.ask(Command::Upload("a".into(), 2, 2_000_000), 0);
    while before.reply.0.is_none() {
        assert!(before.world.advance(before.world.now() + Duration::from_secs(1), &mut before.reply));
        steps += 1;
        for nodes in [0..1, 1..2, 2..3, 3..4, 0..4] {
            let mut store = before.clone();
            for node in nodes.clone().map(NodeId) {
                store.world.act(Action::Crash { node, loss: Loss::Torn }, &mut store.reply);
                store.world.act(Action::Restart { node }, &mut store.reply);
            }
            store.pass(30);
            let oldest =
                if matches!(store.reply.0, Some(Reply::Answer(Answer::Written(..)))) { 2 } else { 1 };
            let read = store.ask(Command::Download("a".into()), 1);
            assert!(
                matches!(read, Some(Reply::Downloaded(seed, _)) if seed >= oldest) && store.is_tidy(),
                "{nodes:?} at step {steps}: {read:?}"
            );
        }
    }
    assert!(steps > 30, "{steps}");
}

#[test]
fn a_node_that_is_too_full_gives_chunks_away_down_to_nine_tenths() {
    let mut store = Store::with(100 << 20);
    store.ask(
        Entry::Assign(NodeId(1), Assignment { capacity: Some(Bytes(50 << 20)), ..Assignment::default() })
            .into(),
        30,
    );
    let Some(Reply::Health(health)) = store.ask(Command::Health, 1) else { panic!("no health") };
    assert_eq!((health.nodes[&NodeId(1)].stored, &health.census.chunks[..]), (45, &[0, 0, 0, 100][..]));
    assert!(store.is_tidy());
}

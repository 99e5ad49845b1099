//! The store for files in a simulated world: a crash at each step of an upload, a node that fills up, shared chunks and shards.

use std::collections::VecDeque;

use seedbed_contract::settings::Bytes;
use seedbed_contract::{
    Blob, BlobId, BlobState, CommandId, Context, Dice, Duration, Effect, Input, Keys, Life, NodeId, Probe,
    Protocol, Subject, View,
};
use seedbed_core_files::{
    Answer, Assignment, Command, Entry, FileError, Files, FilesProbe, Message, Parameters, Piece, Query,
    Reply,
};
use seedbed_core_log::{EmbedsLog, Refusal};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{DiskModel, JobRunner, Loss, Setup, Watch, World};

use crate::policies::{Choice, chunker, code, configure, deduplication, policies};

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
        Self::with_policies(size, &[])
    }

    fn with_policies(size: u64, choices: &[Choice]) -> Self {
        let time = Distribution::uniform(Duration::from_micros(200), Duration::from_millis(2)).unwrap();
        let disk = DiskModel { sync: Some(time.clone()), ..DiskModel::default() };
        let setup = Setup { nodes: 4, network: Network::uniform(Link::new(time)), disk, ..Setup::default() };
        let parameters = Parameters { keep_uploads: Duration::from_secs(10), ..Parameters::default() };
        let world = World::new(configure(&parameters, 4, choices), setup, JobRunner::registered());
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

    /// Damages the only chunk on each of these nodes.
    fn rot(&mut self, nodes: impl Iterator<Item = u32>) {
        nodes.for_each(|node| self.world.act(Action::DiskRot { node: NodeId(node) }, &mut self.reply));
    }

    fn stored_chunks(&mut self) -> u64 {
        let Some(Reply::Health(health)) = self.ask(Command::Health, 1) else { panic!("no health") };
        health.nodes.values().map(|node| node.stored).sum()
    }

    fn first_chunk(&mut self, name: &str) -> BlobId {
        let Some(Reply::Answer(Answer::File(_, parts))) = self.ask(Query::Open(name.into()).into(), 1) else {
            panic!("no file")
        };
        parts[0].chunk.id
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

#[test]
fn equal_files_share_their_chunks_only_with_deduplication() {
    let fixed = chunker("fixed", "64KiB");
    for (choices, chunks) in [(vec![fixed.clone()], 20), (vec![fixed, deduplication("none")], 10)] {
        let mut store = Store::with_policies(640 << 10, &choices);
        store.ask(Command::Upload("b".into(), 1, 640 << 10), 30);
        assert_eq!(store.stored_chunks(), 3 * chunks);
    }
}

#[test]
fn one_gateway_writes_the_same_chunk_for_two_files_at_once() {
    let mut store = Store::with_policies(1, &[deduplication("none")]);
    store.world.command(store.world.now(), NodeId(3), CommandId(1), Command::Upload("b".into(), 2, 100_000));
    store.ask(Command::Upload("c".into(), 2, 100_000), 10);
    assert_eq!((store.first_chunk("b"), store.stored_chunks()), (store.first_chunk("c"), 3));
}

#[test]
fn writes_that_wait_for_one_of_the_same_chunk_fail_with_it() {
    let mut store = Store::with_policies(1, &[deduplication("none")]);
    for node in (0..3).map(NodeId) {
        store.world.act(Action::Pause { node }, &mut store.reply);
    }
    for id in 0..5 {
        store.world.command(
            store.world.now(),
            NodeId(3),
            CommandId(id),
            Command::Upload(id.to_string(), 2, 100_000),
        );
    }
    store.pass(15);
    assert_eq!(store.reply.0.take(), Some(Reply::Refused(FileError::TooFewNodes)));
    store.pass(60);
    assert_eq!(store.reply.0, None);
}

#[test]
fn a_node_with_a_new_policy_sends_no_chunk_until_all_members_are_upgraded() {
    for (choices, version, is_refused) in [
        (vec![deduplication("none")], 2, true),
        (vec![chunker("fixed", "64KiB")], 2, true),
        (vec![deduplication("none")], 3, false),
        (vec![], 2, false),
    ] {
        let store = Store::with_policies(1, &choices);
        let mut node = View::state(&store.world, NodeId(3)).unwrap().clone();
        let (keys, now, mut effects) = (Keys::from_seed(0), store.world.now(), VecDeque::new());
        let mut cx = Context::new(now, now, NodeId(3), Dice::new(&keys, NodeId(3), Life(0), 0), &mut effects);
        cx.version = version;
        node.step(
            Input::Command { id: CommandId(1), command: Command::Upload("b".into(), 2, 10_000) },
            &mut cx,
        );

        let too_new = Reply::Refused(FileError::Log(Refusal::TooNew));
        let refuses =
            effects.iter().any(|effect| matches!(effect, Effect::Reply { reply, .. } if *reply == too_new));
        let sends =
            effects.iter().any(|effect| matches!(effect, Effect::Send { message: Message::Store, .. }));
        assert_eq!((refuses, sends), (is_refused, !is_refused), "{choices:?} at version {version}");
    }
}

#[test]
fn an_upload_replaces_the_rotten_copies_of_a_shared_chunk() {
    let mut store = Store::with_policies(100_000, &[deduplication("none")]);
    let id = store.first_chunk("a");
    let copies = |store: &Store, state| {
        (0..4).filter(|node| View::blob(&store.world, NodeId(*node), id) == Some(state)).count()
    };
    store.rot(0..4);
    assert_eq!(copies(&store, BlobState::Damaged), 3);

    assert!(matches!(
        store.ask(Command::Upload("b".into(), 1, 100_000), 1),
        Some(Reply::Answer(Answer::Written(..)))
    ));
    assert_eq!(copies(&store, BlobState::Intact), 3);
    assert!(matches!(store.ask(Command::Download("a".into()), 1), Some(Reply::Downloaded(1, _))));
}

#[test]
fn a_last_piece_renews_a_fresh_receipt_but_none_for_an_old_copy() {
    let mut store = Store::with_policies(100_000, &[deduplication("none")]);
    let id = store.first_chunk("a");
    let holder = (0..3).map(NodeId).find(|node| View::blob(&store.world, *node, id).is_some()).unwrap();
    let gives_receipt = |store: &Store| {
        let mut node = View::state(&store.world, holder).unwrap().clone();
        let (keys, (now, wall), mut effects) =
            (Keys::from_seed(0), store.world.clocks(holder), VecDeque::new());
        let mut cx = Context::new(now, wall, holder, Dice::new(&keys, holder, Life(0), 0), &mut effects);
        let message = Message::StorePiece(Piece { id, total: 100_000, offset: 60_000 });
        let blob = Some(Blob::synthetic(id, 40_000));
        node.step(Input::Message { from: NodeId(3), message, blob }, &mut cx);
        effects.iter().any(|effect| matches!(effect, Effect::Send { message: Message::Stored(..), .. }))
    };
    store.ask(Command::Upload("b".into(), 1, 100_000), 0);
    store.world.run_until(store.world.now() + Duration::from_millis(100), &mut store.reply);
    assert!(gives_receipt(&store));
    store.pass(60);
    store.rot([holder.0].into_iter());
    assert!(!gives_receipt(&store));
}

/// A hunt has found this: the node was listed again, and another one deleted its copy as spare.
#[test]
fn a_receipt_from_before_the_loss_of_a_shared_chunk_lists_no_holder() {
    let mut store = Store::with_policies(100_000, &[deduplication("none")]);
    let id = store.first_chunk("a");
    let has_it =
        |store: &Store, node: u32| View::blob(&store.world, NodeId(node), id) == Some(BlobState::Intact);
    let victim = (0..3).find(|node| has_it(&store, *node)).unwrap();

    // The gateway stops with the receipts on their way to it.
    store.world.command(store.world.now(), NodeId(3), CommandId(1), Command::Upload("b".into(), 1, 100_000));
    store.world.run_until(store.world.now() + Duration::from_micros(100), &mut store.reply);
    store.world.act(Action::Pause { node: NodeId(3) }, &mut store.reply);
    store.world.run_until(store.world.now() + Duration::from_millis(20), &mut store.reply);

    // The victim finds its copy damaged, and takes no new one.
    store.rot([victim].into_iter());
    let full = Assignment { capacity: Some(Bytes(1)), ..Assignment::default() };
    for (entry, id) in [Entry::Assign(NodeId(victim), full), Entry::Scrub].into_iter().zip(2..) {
        store.world.command(store.world.now(), NodeId(victim), CommandId(id), entry.into());
    }
    store.world.run_until(store.world.now() + Duration::from_millis(600), &mut store.reply);
    assert_eq!(View::blob(&store.world, NodeId(victim), id), Some(BlobState::Absent));

    store.world.act(Action::Resume { node: NodeId(3) }, &mut store.reply);
    for _ in 0..100 {
        store.world.run_until(store.world.now() + Duration::from_millis(20), &mut store.reply);
        let catalogue =
            EmbedsLog::embedded_log(View::state(&store.world, NodeId(victim)).unwrap()).unwrap().machine();
        assert!(catalogue.needed_chunks().all(|(_, chunk)| !chunk.holders.contains(&NodeId(victim))));
    }
    assert_eq!(store.first_chunk("b"), id);
}

#[test]
fn a_code_is_read_from_any_two_of_its_four_nodes_and_not_from_one() {
    // The short file has bytes, so it is really decoded.
    for size in [10_000, 1 << 20] {
        let whole = Store::with_policies(size, &[code(2, 2)]);
        for kept in 1..16_u32 {
            let mut store = whole.clone();
            let expected = store.ask(Command::Download("a".into()), 1);
            assert!(matches!(expected, Some(Reply::Downloaded(1, _))));
            store.rot((0..4).filter(|node| kept >> node & 1 == 0));
            let read = store.ask(Command::Download("a".into()), 5);
            assert_eq!(
                read,
                if kept.count_ones() >= 2 { expected } else { Some(Reply::Refused(FileError::Unreadable)) }
            );
        }
    }
}

#[test]
fn a_code_is_refused_on_deployed_nodes_and_on_too_few_or_too_many() {
    let refusal = |nodes, policies| {
        Files::set_policies(&mut Files::config(&Parameters::default(), nodes).unwrap(), &policies)
    };
    let coded = || policies(&[code(4, 2)]);
    assert_eq!([6, 256].map(|nodes| refusal(nodes, coded())), [Ok(()), Ok(())]);
    assert!(refusal(6, coded().deployed()).unwrap_err().contains("only in the simulator"));
    assert!(refusal(5, coded()).unwrap_err().contains("needs 6 nodes"));
    assert!(refusal(257, coded()).unwrap_err().contains("allows 256 nodes"));
}

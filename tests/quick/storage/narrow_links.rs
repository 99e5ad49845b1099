//! The store for files on narrow and distant links. All times are simulated.

use std::sync::Arc;

use seedbed_contract::{Blob, BlobId, CommandId, Duration, NodeId, Probe, Subject, Time, View};
use seedbed_core_files::{
    CHUNK, Command, Condition, Entry, FileError, Files, FilesProbe, Message, Metadata, Parameters, Reply,
};
use seedbed_core_log::{EmbedsLog, Refusal};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Access, Link, Network, Sharing};
use seedbed_sim::{JobRunner, Loss, Setup, Watch, World};

use crate::outages::{disconnect, reconnect};

const GATEWAY: NodeId = NodeId(0);
const MIB: u64 = CHUNK as u64;
const MEGABIT: u64 = 1_000_000;

#[derive(Default)]
struct Seen {
    replies: Vec<(Time, Reply)>,
    /// The chunks that nodes have fetched from others.
    fetched: u64,
}

impl Watch<Files> for Seen {
    fn reply(&mut self, world: &World<Files>, _: NodeId, _: CommandId, reply: &Reply) {
        self.replies.push((world.now(), reply.clone()));
    }

    fn sent(&mut self, _: &World<Files>, from: NodeId, to: NodeId, _: u64, message: &Message) {
        self.fetched += u64::from(from != to && matches!(message, Message::Fetched(id) if id.0 != [0; 32]));
    }
}

struct Store {
    world: World<Files>,
    nodes: u32,
    seen: Seen,
    asked: u64,
}

#[derive(Debug)]
struct Answered {
    seconds: f64,
    error: Option<FileError>,
}

fn link(round_trip_ms: u64, bandwidth: Option<u64>) -> Link {
    let latency = Distribution::constant(Duration::from_micros(500 * round_trip_ms)).unwrap();
    Link { bandwidth, ..Link::new(latency) }
}

fn links(bandwidth: u64) -> Network {
    Network::uniform(link(40, Some(bandwidth)))
}

fn uplinks(bandwidth: u64) -> Network {
    let access = Access { uplink: Some(bandwidth), downlink: None, sharing: Sharing::Fair };
    Network::uniform(link(40, None)).with_access(access)
}

fn upload(number: u64, chunks: u64) -> Command {
    Command::Upload(format!("file-{number}"), number, chunks * MIB)
}

fn seconds_for(chunks: u64, bandwidth: u64) -> f64 {
    (8 * chunks * MIB) as f64 / bandwidth as f64
}

impl Store {
    /// The catalogue is on the gateway, so that faults of the others hit only chunks.
    fn on(network: Network, nodes: u32) -> Self {
        Self::with_voters(1, network, nodes)
    }

    fn with_voters(voters: u32, network: Network, nodes: u32) -> Self {
        let parameters =
            Parameters { voters, repair_after: Duration::from_secs(10), ..Parameters::default() };
        let config = Arc::new(Files::config(&parameters, nodes).unwrap());
        let world = World::new(config, Setup { nodes, network, ..Setup::default() }, JobRunner::registered());
        let mut store = Self { world, nodes, seen: Seen::default(), asked: 0 };
        store.world.start(&mut store.seen);
        store.pass(10);
        store
    }

    fn pass(&mut self, seconds: u64) {
        self.world.run_until(self.world.now() + Duration::from_secs(seconds), &mut self.seen);
    }

    fn begin(&mut self, node: NodeId, command: Command) {
        self.asked += 1;
        self.world.command(self.world.now(), node, CommandId(self.asked), command);
    }

    fn ask(&mut self, commands: impl IntoIterator<Item = Command>) -> Vec<Answered> {
        let began = self.world.now();
        let earlier = self.seen.replies.len();
        for command in commands {
            self.begin(GATEWAY, command);
        }
        while (self.seen.replies.len() as u64) < self.asked {
            assert!(self.world.advance(began + Duration::from_secs(1000), &mut self.seen), "a command hangs");
        }
        let answered = |(at, reply): &(Time, Reply)| Answered {
            seconds: at.since(began).as_millis() as f64 / 1000.0,
            error: if let Reply::Refused(error) = reply { Some(error.clone()) } else { None },
        };
        self.seen.replies[earlier..].iter().map(answered).collect()
    }

    #[track_caller]
    fn succeeds_within(&mut self, seconds: f64, commands: impl IntoIterator<Item = Command>) {
        for answered in self.ask(commands) {
            assert!(
                answered.error.is_none() && answered.seconds <= seconds,
                "{answered:?}, with {seconds} s"
            );
        }
    }

    fn term(&self) -> u64 {
        View::state(&self.world, GATEWAY).and_then(Files::embedded_log).expect("the gateway is up").term()
    }

    /// Lets the links of a node be up and down for `period` seconds each, until `is_done`. Returns the seconds for which they were up.
    #[track_caller]
    fn flap(&mut self, node: NodeId, period: u64, is_done: impl Fn(&Self) -> bool) -> f64 {
        for contacts in 1..=600 {
            reconnect().into_iter().for_each(|action| self.world.act(action, &mut self.seen));
            self.pass(period);
            if is_done(self) {
                return (period * contacts) as f64;
            }
            disconnect(node, self.nodes)
                .into_iter()
                .for_each(|action| self.world.act(action, &mut self.seen));
            self.pass(period);
        }
        panic!("contacts of {period} s bring no end");
    }

    fn is_repaired(&self) -> bool {
        FilesProbe::new(self.world.config(), self.nodes).holds("repaired", &self.world)
    }
}

#[test]
fn an_upload_fills_its_links_and_leaves_nothing_to_repair() {
    let far = Network::uniform(link(200, Some(100 * MEGABIT)));
    for (network, per_peer, chunks) in [
        (links(256_000), 256_000, 5),
        (uplinks(2 * MEGABIT), MEGABIT, 8),
        (links(10 * MEGABIT), 10 * MEGABIT, 16),
        (far, 100 * MEGABIT, 100),
    ] {
        let mut store = Store::on(network, 3);
        store.succeeds_within(seconds_for(chunks, per_peer) / 0.9, [upload(0, chunks)]);
        store.pass(5);
        assert!(store.is_repaired() && store.seen.fetched == 0, "at {per_peer} bit/s");
    }
}

#[test]
fn receipts_stay_valid_while_other_copies_wait_in_longer_queues() {
    let mut store = Store::on(uplinks(2 * MEGABIT), 6);
    store.succeeds_within(seconds_for(3 * 12, 2 * MEGABIT), [upload(0, 12)]);
    store.pass(5);
    assert!(store.is_repaired() && store.seen.fetched == 0);
}

#[test]
fn many_clients_of_a_workload_all_get_their_turn() {
    let mut store = Store::on(links(5 * MEGABIT), 3);
    store.succeeds_within(seconds_for(32 * 3, 5 * MEGABIT) / 0.9, (0..32).map(|number| upload(number, 3)));
}

#[test]
fn small_files_beside_a_large_one_succeed_without_an_election() {
    for node in (0..3).map(NodeId) {
        let mut store = Store::with_voters(3, uplinks(2 * MEGABIT), 3);
        let term = store.term();
        store.begin(node, upload(0, 8));
        for second in 0..40 {
            store.pass(1);
            // They are part of the catalogue, so their entries are long.
            for number in (1 + 8 * second..).take(if second % 4 == 0 { 8 } else { 0 }) {
                store.begin(node, Command::Upload(format!("small-{number}"), number, 4000));
            }
        }
        store.ask([]);
        let refused: Vec<_> =
            store.seen.replies.iter().filter(|(_, it)| matches!(it, Reply::Refused(_))).collect();
        assert!(
            refused.is_empty() && store.term() == term,
            "term {} after {term}, {refused:?}",
            store.term()
        );
    }
}

#[test]
fn overload_gives_quick_refusals_and_then_ends() {
    let put = |number: u8| {
        let entry = Entry::Put {
            name: number.to_string(),
            condition: Condition::None,
            metadata: Metadata { size: MIB, ..Metadata::default() },
            inline: Vec::new().into(),
            chunk: None,
        };
        Command::Write(Box::new(entry), Blob::synthetic(BlobId([number; 32]), MIB))
    };
    let mut store = Store::on(links(5 * MEGABIT), 3);
    let (stored, refused): (Vec<_>, Vec<_>) =
        store.ask((1..=64).map(put)).into_iter().partition(|it| it.error.is_none());
    assert!((10..16).contains(&stored.len()), "{stored:?}");
    assert!(
        refused.iter().all(|it| it.error == Some(Refusal::Busy.into()) && it.seconds < 3.0),
        "{refused:?}"
    );
    store.succeeds_within(2.0, [put(65)]);
}

#[test]
fn downloads_and_repair_fetch_each_chunk_once() {
    let mut store = Store::on(links(MEGABIT), 5);
    store.succeeds_within(seconds_for(12, MEGABIT) / 0.9, [upload(0, 12)]);
    store.ask([Command::Health]);
    let Some((_, Reply::Health(health))) = store.seen.replies.last().cloned() else { panic!("no health") };
    store.succeeds_within(seconds_for(12, MEGABIT), [Command::Download("file-0".into())]);
    assert_eq!(std::mem::take(&mut store.seen.fetched), 12 - health.nodes[&GATEWAY].stored);

    store.world.act(Action::Crash { node: NodeId(4), loss: Loss::Torn }, &mut store.seen);
    store.pass(90);
    assert_eq!(store.seen.fetched, health.nodes[&NodeId(4)].stored);
    assert!(store.is_repaired());
}

#[test]
fn silent_nodes_and_hung_disks_are_not_taken_for_narrow_links() {
    let faults: [fn(NodeId) -> Action; 2] =
        [|node| Action::Pause { node }, |node| Action::DiskStall { node, lasts: Duration::from_secs(900) }];
    for fault in faults {
        for nodes in [3, 4] {
            let mut store = Store::on(Network::uniform(link(2, None)), nodes);
            store.world.act(fault(NodeId(1)), &mut store.seen);
            store.world.act(fault(NodeId(2)), &mut store.seen);
            if nodes == 4 {
                store.succeeds_within(3.0, [upload(0, 12)]);
            } else {
                let answered = store.ask([upload(0, 12)]).remove(0);
                assert!(
                    answered.error == Some(FileError::TooFewNodes) && answered.seconds < 9.0,
                    "{answered:?}"
                );
            }
        }
    }
}

#[test]
fn lost_messages_are_not_taken_for_narrow_links() {
    let lossy = Link { loss: u64::MAX / 10, ..link(40, Some(10 * MEGABIT)) };
    let mut store = Store::on(Network::uniform(lossy), 3);
    store.succeeds_within(2.5 * seconds_for(40, 10 * MEGABIT), [upload(0, 40)]);
}

#[test]
fn one_narrow_link_does_not_set_the_pace() {
    let narrow =
        [1, 0].into_iter().flat_map(|other| [(NodeId(other), NodeId(2)), (NodeId(2), NodeId(other))]);
    let mut store = Store::on(links(100 * MEGABIT).with_exceptions(narrow, link(40, Some(MEGABIT))), 3);
    store.succeeds_within(4.0, [upload(0, 16)]);
    store.pass(150);
    assert!(store.is_repaired());
}

#[test]
fn repair_crosses_a_slow_link_that_flaps() {
    const CHUNKS: u64 = 4;
    for (bandwidth, period) in
        [(256_000, 5), (256_000, 10), (256_000, 15), (50_000, 5), (50_000, 10), (50_000, 15)]
    {
        let far = NodeId(2);
        let ends = [0, 1].map(NodeId).into_iter().flat_map(|near| [(near, far), (far, near)]);
        let mut store = Store::on(links(100 * MEGABIT).with_exceptions(ends, link(40, Some(bandwidth))), 3);
        store.world.act(Action::Crash { node: far, loss: Loss::Torn }, &mut store.seen);
        store.pass(5);
        store.succeeds_within(10.0, [upload(0, CHUNKS)]);
        store.world.act(Action::Restart { node: far }, &mut store.seen);
        let has_all = |store: &Store| {
            let facts = View::state(&store.world, far).expect("the node is up").facts();
            facts.contains(&("chunks", CHUNKS.to_string()))
        };
        let up = store.flap(far, period, has_all);
        assert!(up < 1.5 * seconds_for(CHUNKS, bandwidth), "{up} s at {bandwidth} bit/s, {period} s");
    }
}

/// The outages are shorter than a client's patience.
#[test]
fn uploads_cross_a_slow_link_that_flaps() {
    let mut store = Store::on(links(256_000), 3);
    for number in 0..3 {
        store.begin(GATEWAY, upload(number, 1));
        let up = store.flap(GATEWAY, 5, |store| store.seen.replies.len() as u64 == store.asked);
        let reply = store.seen.replies.last();
        assert!(matches!(reply, Some((_, Reply::Answer(_)))), "{reply:?}");
        assert!(up < 3.0 * seconds_for(1, 256_000), "{up} s");
    }
    // Pieces that reach hung disks do not keep a client waiting for ever.
    for node in [1, 2].map(NodeId) {
        store.world.act(Action::DiskStall { node, lasts: Duration::from_secs(5000) }, &mut store.seen);
    }
    assert_eq!(store.ask([upload(3, 1)])[0].error, Some(FileError::TooFewNodes));
}

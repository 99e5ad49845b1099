//! The log on narrow and distant links. All times are simulated.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{CommandId, Duration, NodeId, Time, View, Wire, settings};
use seedbed_core_log::{
    CommandOf, Config, Group, MemberChange, Message, MessageOf, Notice, Outcome, Parameters, Refusal,
};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Access, Link, Network, Sharing};
use seedbed_sim::{JobRunner, Loss, Setup, Watch, World};

use crate::ground::{cut, ms, secs};
use crate::outages::{disconnect, reconnect};
use crate::shelf::Shelf;

type Log = Group<Shelf>;
type Command = CommandOf<Shelf>;

const KIB: usize = 1 << 10;
const MEGABIT: u64 = 1_000_000;
const VOTERS: u32 = 3;
/// It is not a member at first.
const NEWCOMER: NodeId = NodeId(VOTERS);

#[derive(Default)]
struct Seen {
    replies: Vec<(Time, Outcome<Bytes>)>,
    /// The bytes of the messages that carry values.
    payload: u64,
    snapshots: u32,
}

impl Watch<Log> for Seen {
    fn reply(&mut self, world: &World<Log>, _: NodeId, _: CommandId, reply: &Outcome<Bytes>) {
        self.replies.push((world.now(), reply.clone()));
    }

    fn sent(&mut self, _: &World<Log>, _: NodeId, _: NodeId, _: u64, message: &MessageOf<Shelf>) {
        if let Message::Append { .. }
        | Message::Request { .. }
        | Message::Answer { .. }
        | Message::Page { .. }
        | Message::Piece { .. } = message
        {
            self.payload += message.size();
        }
    }

    fn notice(&mut self, _: &World<Log>, _: NodeId, notice: &Notice) {
        self.snapshots += u32::from(matches!(notice, Notice::Installed { .. }));
    }
}

#[derive(Debug)]
struct Answered {
    after: Duration,
    refusal: Option<Refusal>,
}

/// A group that has elected its leader.
struct Cluster {
    world: World<Log>,
    seen: Seen,
    asked: u64,
    leader: NodeId,
    term: u64,
}

fn link(round_trip_ms: u64) -> Link {
    Link::new(Distribution::constant(Duration::from_micros(500 * round_trip_ms)).unwrap())
}

fn uplinks(bandwidth: u64, link: Link) -> Network {
    Network::uniform(link).with_access(Access {
        uplink: Some(bandwidth),
        downlink: None,
        sharing: Sharing::Fair,
    })
}

fn put(key: u32, length: usize) -> Command {
    Command::Change { entry: (key, vec![7; length].into()), key: None }
}

fn time_for(bytes: usize, bandwidth: u64) -> Duration {
    ms(8_000 * bytes as u64 / bandwidth)
}

impl Cluster {
    fn on(network: Network) -> Self {
        Self::with(&Parameters::default(), network)
    }

    fn with(parameters: &Parameters, network: Network) -> Self {
        let nodes = VOTERS + 1;
        let config = Arc::new(Config::new(parameters, VOTERS, ()).unwrap().among(nodes));
        let mut world = World::new(config, Setup { nodes, network, ..Setup::default() }, JobRunner::none());
        let mut seen = Seen::default();
        world.start(&mut seen);
        world.run_until(Time::ZERO + secs(20), &mut seen);
        let first: &Log = View::state(&world, NodeId(0)).unwrap();
        let (leader, term) = (first.leader().expect("there is a leader"), first.term());
        Self { world, seen, asked: 0, leader, term }
    }

    fn state(&self, node: NodeId) -> &Log {
        View::state(&self.world, node).expect("the node is up")
    }

    /// The two followers take turns.
    fn follower(&self, turn: u32) -> NodeId {
        NodeId((self.leader.0 + 1 + turn % 2) % VOTERS)
    }

    fn pass(&mut self, time: Duration) {
        self.world.run_until(self.world.now() + time, &mut self.seen);
    }

    fn begin(&mut self, node: NodeId, command: Command) {
        self.asked += 1;
        self.world.command(self.world.now(), node, CommandId(self.asked), command);
    }

    /// Gives all commands at once. Returns the replies in their order, with those to commands that had begun before.
    fn ask(&mut self, commands: impl IntoIterator<Item = (NodeId, Command)>) -> Vec<Answered> {
        let began = self.world.now();
        let earlier = self.seen.replies.len();
        for (node, command) in commands {
            self.begin(node, command);
        }
        while (self.seen.replies.len() as u64) < self.asked {
            assert!(self.world.advance(began + secs(1000), &mut self.seen), "a command hangs");
        }
        let answered = |(at, reply): &(Time, Outcome<Bytes>)| Answered {
            after: at.since(began),
            refusal: if let Outcome::Refused(refusal) = reply { Some(*refusal) } else { None },
        };
        self.seen.replies[earlier..].iter().map(answered).collect()
    }

    /// Returns the time until the last reply.
    #[track_caller]
    fn succeed(&mut self, commands: impl IntoIterator<Item = (NodeId, Command)>) -> Duration {
        let answers = self.ask(commands);
        assert!(answers.iter().all(|it| it.refusal.is_none()), "{answers:?}");
        answers.last().expect("there are commands").after
    }

    fn act(&mut self, actions: impl IntoIterator<Item = Action>) {
        actions.into_iter().for_each(|action| self.world.act(action, &mut self.seen));
    }

    /// Lets the newcomer's links be up and down for `period` seconds each, until it has the first `values` values. Calls `meanwhile`
    /// in each outage. Returns the time for which the links were up.
    #[track_caller]
    fn flap(&mut self, period: u64, values: u32, meanwhile: impl Fn(&mut Self)) -> Duration {
        for contacts in 1..=400 {
            self.act(reconnect());
            self.pass(secs(period));
            if self.state(NEWCOMER).machine().values.contains_key(&(values - 1)) {
                return secs(period * contacts);
            }
            self.act(disconnect(NEWCOMER, VOTERS + 1));
            meanwhile(self);
            self.pass(secs(period));
        }
        panic!("the newcomer does not catch up with contacts of {period} s");
    }

    fn fill(&mut self, values: u32, length: usize) {
        for key in 0..values {
            self.succeed([(self.leader, put(key, length))]);
        }
        self.pass(secs(5));
        self.seen.payload = 0;
    }

    /// Checks that the links have carried little more than these bytes, also after a pause for repeats.
    #[track_caller]
    fn has_sent_once(&mut self, bytes: usize) {
        self.pass(secs(20));
        let sent = std::mem::take(&mut self.seen.payload);
        assert!((bytes as u64..bytes as u64 * 5 / 4).contains(&sent), "{sent} bytes for {bytes}");
    }

    #[track_caller]
    fn has_kept_its_leader(&self) {
        let leader = self.state(self.leader);
        assert!(leader.leads() && leader.term() == self.term, "term {} after {}", leader.term(), self.term);
    }
}

#[test]
fn long_changes_cause_no_election_and_travel_once() {
    for (bandwidth, round_trip) in
        [(512_000, 40), (2 * MEGABIT, 40), (2 * MEGABIT, 200), (100 * MEGABIT, 400)]
    {
        for (count, length) in [(1, 1024 * KIB), (2, 60 * KIB)] {
            let mut cluster = Cluster::on(uplinks(bandwidth, link(round_trip)));
            cluster.seen.payload = 0;
            let follower = cluster.follower(0);
            cluster.succeed((0..count).map(|key| (follower, put(key, length))));
            // To the leader, and from there to both followers.
            cluster.has_sent_once(3 * count as usize * length);
            cluster.has_kept_its_leader();
        }
    }
}

#[test]
fn long_answers_travel_once_and_may_outlast_the_patience() {
    for (count, length) in [(1, 1024 * KIB), (16, 60 * KIB)] {
        for member in [true, false] {
            let mut cluster = Cluster::on(uplinks(400_000, link(40)));
            cluster.fill(1, length);
            let node = if member { cluster.follower(0) } else { NEWCOMER };
            let took = cluster.succeed((0..count).map(|_| (node, Command::Query(0))));
            assert!(took > Parameters::default().patience);
            cluster.has_sent_once(count * length);
            cluster.has_kept_its_leader();
        }
    }
}

#[test]
fn lost_long_messages_are_sent_again_soon() {
    let lossy = Link { loss: u64::MAX / 20, ..link(40) };
    let mut cluster = Cluster::on(uplinks(100 * MEGABIT, lossy));
    cluster.fill(100, 60 * KIB);
    let follower = cluster.follower(0);
    let times: Vec<_> = (0..100).map(|key| cluster.succeed([(follower, Command::Query(key))])).collect();
    let longest = times.into_iter().max().unwrap();
    assert!((secs(2)..secs(6)).contains(&longest), "{longest:?}");
}

#[test]
fn crowds_of_short_requests_and_answers_cause_no_election() {
    for round_trip in [40, 200] {
        let mut cluster = Cluster::on(uplinks(2 * MEGABIT, link(round_trip)));
        cluster.fill(1, 1300);
        let reads: Vec<_> = (0..512).map(|turn| (cluster.follower(turn), Command::Query(0))).collect();
        cluster.succeed(reads);
        cluster.has_kept_its_leader();
        let writes: Vec<_> = (0..512).map(|turn| (cluster.follower(turn), put(turn, 1300))).collect();
        // Repeats would take the link from the acknowledgements.
        assert!(cluster.succeed(writes) < time_for(2 * 512 * 1300, 2 * MEGABIT) * 2);
        cluster.has_kept_its_leader();
    }
}

#[test]
fn requests_do_not_keep_a_leader_whose_heartbeats_reach_nobody() {
    let mut cluster = Cluster::on(Network::uniform(link(2)));
    let [leader, down, asker] = [cluster.leader, cluster.follower(0), cluster.follower(1)];
    cluster.world.act(Action::Crash { node: down, loss: Loss::Torn }, &mut cluster.seen);
    cluster.world.act(cut(0, &[leader.0], &[asker.0]), &mut cluster.seen);
    for _ in 0..80 {
        cluster.begin(asker, Command::Query(0));
        cluster.pass(ms(100));
    }
    assert!(!cluster.state(leader).leads());
    assert!(cluster.seen.replies.iter().all(|(_, reply)| matches!(reply, Outcome::Refused(_))));
}

/// The state has 6 MiB, and the followers get about 1 Mbit/s each.
fn with_large_state(before: impl FnOnce(&mut Cluster), round_trip: u64) -> Cluster {
    let parameters = Parameters { checkpoint: settings::Bytes(256 << 10), ..Parameters::default() };
    let mut cluster = Cluster::with(&parameters, uplinks(2 * MEGABIT, link(round_trip)));
    before(&mut cluster);
    cluster.fill(100, 60 * KIB);
    cluster
}

#[test]
fn a_snapshot_reaches_a_lagging_voter_while_clients_write() {
    for round_trip in [40, 200] {
        let crash = |cluster: &mut Cluster| {
            cluster
                .world
                .act(Action::Crash { node: cluster.follower(0), loss: Loss::Torn }, &mut cluster.seen);
        };
        let mut cluster = with_large_state(crash, round_trip);
        let lagging = cluster.follower(0);
        cluster.world.act(Action::Restart { node: lagging }, &mut cluster.seen);
        let deadline = cluster.world.now() + time_for(100 * 60 * KIB, 2 * MEGABIT) * 2;
        while cluster.seen.snapshots == 0 {
            assert!(cluster.world.now() < deadline, "the snapshot has not arrived");
            assert!(cluster.succeed([(cluster.leader, put(0, 20 * KIB))]) < secs(2));
            cluster.pass(ms(500));
        }
        cluster.pass(secs(20));
        assert_eq!(cluster.seen.snapshots, 1);
        assert!(cluster.state(lagging).machine().values == cluster.state(cluster.leader).machine().values);
        cluster.has_kept_its_leader();
    }
}

#[test]
fn a_join_lasts_as_long_as_its_snapshot_makes_progress() {
    for round_trip in [40, 200] {
        let mut cluster = with_large_state(|_| (), round_trip);
        let took = cluster.succeed([(cluster.follower(0), Command::Members(MemberChange::Add(NEWCOMER)))]);
        let bound = time_for(100 * 60 * KIB, 2 * MEGABIT);
        assert!((bound..bound + secs(6)).contains(&took), "{took:?}");
        assert_eq!(cluster.seen.snapshots, 1);
        cluster.has_sent_once(100 * 60 * KIB);
        cluster.has_kept_its_leader();
    }
}

#[test]
fn a_join_fails_when_the_newcomer_falls_silent() {
    let mut cluster = with_large_state(|_| (), 40);
    cluster.begin(cluster.leader, Command::Members(MemberChange::Add(NEWCOMER)));
    cluster.pass(secs(10));
    cluster.world.act(Action::Pause { node: NEWCOMER }, &mut cluster.seen);
    let answered = cluster.ask([]).remove(0);
    assert!(answered.refusal == Some(Refusal::Unknown) && answered.after < secs(20), "{answered:?}");
}

#[test]
fn hung_disks_are_not_taken_for_narrow_links() {
    let mut cluster = Cluster::on(uplinks(2 * MEGABIT, link(40)));
    for turn in 0..2 {
        cluster
            .world
            .act(Action::DiskStall { node: cluster.follower(turn), lasts: secs(900) }, &mut cluster.seen);
    }
    let answered = cluster.ask([(cluster.leader, put(0, 8 * KIB))]).remove(0);
    assert!(answered.refusal == Some(Refusal::Unknown) && answered.after < secs(9), "{answered:?}");
}

#[test]
fn overload_gives_quick_refusals_and_then_ends() {
    for at_leader in [true, false] {
        let mut cluster = Cluster::on(uplinks(2 * MEGABIT, link(40)));
        let node = if at_leader { cluster.leader } else { cluster.follower(0) };
        let alone = cluster.succeed([(node, put(0, 60 * KIB))]);

        let answers = cluster.ask((1..=256).map(|key| (node, put(key, 60 * KIB))));
        let (stored, refused): (Vec<_>, Vec<_>) = answers.iter().partition(|it| it.refusal.is_none());
        assert!(refused.iter().all(|it| it.refusal == Some(Refusal::Busy)), "{refused:?}");
        assert!(refused.iter().filter(|it| it.after < ms(100)).count() >= 180, "{refused:?}");
        let bound = time_for(2 * 60 * KIB * stored.len(), 2 * MEGABIT);
        assert!(answers.iter().all(|it| it.after < bound + secs(1)), "the link was idle: {answers:?}");

        assert!(cluster.succeed([(node, put(0, 60 * KIB))]) < alone * 2);
        assert_eq!(cluster.state(cluster.leader).machine().values.len(), 1 + stored.len());
        cluster.has_kept_its_leader();
    }
}

#[test]
fn short_changes_pass_a_crowd_of_long_ones() {
    let mut cluster = Cluster::on(uplinks(2 * MEGABIT, link(40)));
    for key in 1..=64 {
        cluster.begin(cluster.leader, put(key, 60 * KIB));
    }
    cluster.pass(secs(1));
    cluster.begin(cluster.follower(0), put(0, 10));
    cluster.pass(secs(2));
    assert!(cluster.state(cluster.leader).machine().values.contains_key(&0));
}

const FLAPPING_LINKS: [(u64, u64); 6] =
    [(256_000, 5), (256_000, 10), (256_000, 15), (50_000, 5), (50_000, 10), (50_000, 15)];

/// The newcomer takes a follower's vote, is cut off, and lacks `values` values. Its links have this bandwidth.
fn with_lagging_newcomer(bandwidth: u64, checkpoint: usize, values: u32, length: usize) -> Cluster {
    let parameters = Parameters { checkpoint: settings::Bytes(checkpoint as u64), ..Parameters::default() };
    let ends = (0..VOTERS).map(NodeId).flat_map(|voter| [(voter, NEWCOMER), (NEWCOMER, voter)]);
    let slow = Link { bandwidth: Some(bandwidth), ..link(40) };
    let mut cluster = Cluster::with(&parameters, Network::uniform(link(40)).with_exceptions(ends, slow));
    for change in [MemberChange::Add(NEWCOMER), MemberChange::Remove(cluster.follower(0))] {
        cluster.succeed([(cluster.leader, Command::Members(change))]);
    }
    cluster.pass(secs(1));
    cluster.act(disconnect(NEWCOMER, VOTERS + 1));
    cluster.fill(values, length);
    cluster
}

/// The state has 20 values of 60 KiB.
fn with_newcomer_behind_snapshot(bandwidth: u64) -> Cluster {
    let mut cluster = with_lagging_newcomer(bandwidth, 64 * KIB, 20, 60 * KIB);
    (0..3).for_each(|_| cluster.fill(20, 60 * KIB));
    cluster
}

#[test]
fn a_long_run_of_entries_crosses_a_slow_link_that_flaps() {
    for (bandwidth, period) in FLAPPING_LINKS {
        let mut cluster = with_lagging_newcomer(bandwidth, 4 << 20, 600, KIB);
        let up = cluster.flap(period, 600, |_| ());
        assert!(up < time_for(600 * KIB, bandwidth) * 2, "{up} at {bandwidth} bit/s, {period} s");
        assert_eq!(cluster.seen.snapshots, 0);
    }
}

#[test]
fn a_snapshot_crosses_a_slow_link_that_flaps_while_clients_write() {
    for (bandwidth, period) in FLAPPING_LINKS {
        let mut cluster = with_newcomer_behind_snapshot(bandwidth);
        let write = |cluster: &mut Cluster| (0..4).for_each(|_| cluster.begin(cluster.leader, put(0, KIB)));
        let up = cluster.flap(period, 20, write);
        assert!(up < time_for(20 * 60 * KIB, bandwidth) * 2, "{up} at {bandwidth} bit/s, {period} s");
        assert_eq!(cluster.seen.snapshots, 1);
    }
}

#[test]
fn a_snapshot_resumes_when_each_flap_costs_the_leader_its_term() {
    for (bandwidth, period) in FLAPPING_LINKS {
        let mut cluster = with_newcomer_behind_snapshot(bandwidth);
        cluster.act([Action::Crash { node: cluster.follower(1), loss: Loss::Torn }]);
        let up = cluster.flap(period, 20, |_| ());
        assert!(up < time_for(20 * 60 * KIB, bandwidth) * 2, "{up} at {bandwidth} bit/s, {period} s");
    }
}

#[test]
fn long_entries_arrive_when_each_flap_costs_the_leader_its_term() {
    for (bandwidth, period, length) in
        [(256_000, 5, 60 * KIB), (256_000, 10, 60 * KIB), (50_000, 5, KIB), (50_000, 15, 60 * KIB)]
    {
        let values = (600 * KIB / length) as u32;
        let mut cluster = with_lagging_newcomer(bandwidth, 4 << 20, values, length);
        cluster.act([Action::Crash { node: cluster.follower(1), loss: Loss::Torn }]);
        let up = cluster.flap(period, values, |_| ());
        assert!(up < time_for(600 * KIB, bandwidth) * 6, "{up} at {bandwidth} bit/s, {period} s");
    }
}

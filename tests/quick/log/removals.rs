//! A removed member learns of its removal, and is ready.

use std::sync::Arc;

use seedbed_contract::{CommandId, NodeId, View, settings};
use seedbed_core_log::{Command, CommandOf, Config, Group, MemberChange, Parameters};
use seedbed_sim::fault::Action;
use seedbed_sim::{JobRunner, Loss, World};

use crate::ground::{secs, setup};
use crate::outages::{disconnect, reconnect};
use crate::shelf::Shelf;

const NODES: u32 = 6;

struct Cluster {
    world: World<Group<Shelf>>,
    asked: u64,
}

impl Cluster {
    /// Three of the nodes vote. Returns their leader, too.
    fn start(seed: u64) -> (Self, NodeId) {
        let parameters = Parameters { checkpoint: settings::Bytes(64 << 10), ..Parameters::default() };
        let config = Arc::new(Config::new(&parameters, 3, ()).unwrap().among(NODES));
        let mut cluster = Self { world: World::new(config, setup(NODES, seed), JobRunner::none()), asked: 0 };
        cluster.world.start(&mut ());
        cluster.pass(2);
        let leader = cluster.state(NodeId(0)).leader().expect("there is a leader");
        (cluster, leader)
    }

    fn state(&self, node: NodeId) -> &Group<Shelf> {
        View::state(&self.world, node).expect("the node is up")
    }

    fn pass(&mut self, seconds: u64) {
        self.world.run_until(self.world.now() + secs(seconds), &mut ());
    }

    fn act(&mut self, actions: impl IntoIterator<Item = Action>) {
        actions.into_iter().for_each(|action| self.world.act(action, &mut ()));
    }

    fn ask(&mut self, node: NodeId, command: CommandOf<Shelf>) {
        self.asked += 1;
        self.world.command(self.world.now(), node, CommandId(self.asked), command);
        self.pass(2);
    }

    /// Checks that a node knows of its removal, and still does after a restart without a word from the others.
    #[track_caller]
    fn knows_of_removal(&mut self, node: NodeId) {
        for _ in 0..2 {
            let state = self.state(node);
            assert_eq!((state.members().contains(node), state.unready()), (false, None));
            self.act(disconnect(node, NODES));
            self.act([Action::Crash { node, loss: Loss::Torn }, Action::Restart { node }]);
            self.pass(1);
        }
    }
}

#[test]
fn a_follower_a_leader_and_the_last_but_one_voter_learn_at_once() {
    for seed in 0..4 {
        let (mut cluster, leader) = Cluster::start(seed);
        let mut removed = [leader, NodeId((leader.0 + 1) % 3)];
        removed.rotate_left(seed as usize % 2);
        for node in removed {
            cluster.ask(node, Command::Members(MemberChange::Remove(node)));
            cluster.knows_of_removal(node);
            cluster.act(reconnect());
        }
    }
}

#[test]
fn a_member_that_was_away_learns_from_a_later_leader() {
    for (seed, is_down, is_learner, writes) in [
        (0, true, false, 0),
        (1, false, false, 0),
        (2, true, true, 30),
        (3, false, true, 0),
        (4, false, false, 30),
    ] {
        let (mut cluster, leader) = Cluster::start(seed);
        let [away, other] = [1, 2].map(|turn| NodeId((leader.0 + turn) % 3));
        if is_learner {
            cluster.ask(leader, Command::Members(MemberChange::AddLearner(away)));
        }
        match is_down {
            true => cluster.act([Action::Crash { node: away, loss: Loss::Torn }]),
            false => cluster.act(disconnect(away, NODES)),
        }
        cluster.ask(leader, Command::Members(MemberChange::Remove(away)));
        // With these, the node needs a snapshot.
        for key in 0..writes {
            cluster.ask(leader, Command::Change { entry: (key, vec![7; 60 << 10].into()), key: None });
        }
        // The node has never heard of the next leader.
        cluster.ask(leader, Command::Members(MemberChange::Add(NodeId(3))));
        cluster.pass(20);
        cluster.ask(leader, Command::Transfer(NodeId(3)));
        assert_eq!(cluster.state(other).leader(), Some(NodeId(3)));
        cluster.act(reconnect());
        cluster.act(is_down.then_some(Action::Restart { node: away }));
        cluster.pass(20);
        assert_eq!(cluster.state(other).leader(), Some(NodeId(3)));
        cluster.knows_of_removal(away);
    }
}

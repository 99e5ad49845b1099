//! Tests of the protocol. Its checks hold in the scenario, as with `rumour run rumour.toml --quick`, and they
//! can fail. After any sequence of crashes, every node learns the acknowledged rumours.

use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seedbed::Referee;
use seedbed::contract::{CommandId, Duration, NodeId, Subject, View};
use seedbed::sim::distribution::Distribution;
use seedbed::sim::fault::Action;
use seedbed::sim::{DiskModel, JobRunner, Loss, Setup, Watch, World};

use crate::protocol::{Gossip, Parameters, Rumour};

#[test]
fn rumours_spread_and_answers_are_kept() {
    seedbed::check::<Gossip>("rumour.toml").quick().seeds(0..10);
}

#[test]
fn an_answer_does_not_outlive_its_disk() {
    let replaced = seedbed::check::<Gossip>("rumour.toml").set("fault.0.disk", "everything");
    replaced.set("check.0.expect", "violated").quick().seeds(0..10);
}

const NODES: u32 = 4;

/// An event of a random history: a command with the next rumour, or a crash.
#[derive(Clone, Copy, Debug)]
enum Event {
    Tell(NodeId),
    Crash(NodeId),
}

fn event() -> impl Strategy<Value = Event> {
    let node = || (0..NODES).prop_map(NodeId);
    prop_oneof![node().prop_map(Event::Tell), node().prop_map(Event::Crash)]
}

/// The latest rumour that any node has acknowledged.
#[derive(Default)]
struct Acknowledged(Rumour);

impl Watch<Gossip> for Acknowledged {
    fn reply(&mut self, _: &World<Gossip>, _: NodeId, _: CommandId, reply: &Rumour) {
        self.0 = self.0.max(*reply);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn every_node_learns_what_was_acknowledged(history in vec((0..50u64, event()), 1..20), seed: u64) {
        let sync = Distribution::constant(Duration::from_millis(5)).unwrap();
        let disk = DiskModel { sync: Some(sync), ..DiskModel::default() };
        let config = Gossip::config(&Parameters::default(), NODES).unwrap();
        let setup = Setup { nodes: NODES, seed, disk, ..Setup::default() };
        let mut world = World::<Gossip>::new(Arc::new(config), setup, JobRunner::registered());
        let mut watches = (Acknowledged::default(), Referee::new(&world));
        world.start(&mut watches);
        for (number, (pause, event)) in (1..).zip(history) {
            world.run_until(world.now() + Duration::from_millis(pause), &mut watches);
            match event {
                Event::Tell(node) => world.command(world.now(), node, CommandId(number), Rumour(number)),
                Event::Crash(node) => world.act(Action::Crash { node, loss: Loss::Unsynced }, &mut watches),
            }
        }
        world.heal(&mut watches);
        world.run_until(world.now() + Duration::from_secs(10), &mut watches);
        let (acknowledged, referee) = watches;
        referee.verdict(&world).map_err(TestCaseError::fail)?;
        for node in (0..NODES).map(NodeId) {
            prop_assert!(world.state(node).unwrap().latest >= acknowledged.0);
        }
    }
}

//! The first start of three hubs, and the growth from one hub to three.

use std::sync::Arc;

use seedbed_contract::{Members, NodeId, Subject, View};
use seedbed_core_tasks::cluster::{Cluster, Parameters, Reply, Submissions};
use seedbed_core_tasks::trust::{self, Validation};
use seedbed_sim::fault::Action;
use seedbed_sim::{Class, Classes, Loss};

use crate::bench::Bench;
use crate::ground::{cut, ms, secs, setup};

const NODES: u32 = 5;

fn parameters(replicas: u32) -> Parameters {
    let trust = trust::Parameters { validation: Validation::None, ..trust::Parameters::default() };
    Parameters { replicas, trust, heartbeat: secs(1), ..Parameters::default() }
}

impl Bench {
    fn isolate_node_0(&mut self) {
        self.act(cut(1, &[0], &[1, 2]));
        self.act(cut(2, &[1, 2], &[0]));
    }

    /// Submits a task to node 0, and returns whether it is acknowledged.
    fn accepts_a_task(&mut self) -> bool {
        self.ask(Submissions::default(), ms(1), 1);
        self.run_for(secs(10));
        matches!(self.eyes.replies.pop(), Some(Reply::Submitted { .. }))
    }

    fn leads(&self, node: u32) -> bool {
        self.world.state(NodeId(node)).and_then(Cluster::hub).is_some_and(|hub| hub.leads())
    }

    /// Restarts a node, and names the members as a deployment does.
    fn redeploy(&mut self, node: u32, loss: Loss) {
        let node = NodeId(node);
        self.act(Action::Crash { node, loss });
        self.act(Action::Restart { node });
        let members = Members { epoch: 1, voters: (0..NODES).map(NodeId).collect(), others: [].into() };
        self.world.members(self.world.now(), node, members);
    }
}

/// A cluster that has accepted a task with one hub, and has just started with three.
fn grown(seed: u64) -> Bench {
    let mut classes = Classes::default();
    classes.add(Class::default(), (0..NODES).map(NodeId));
    let mut setup = setup(NODES, seed);
    setup.network = setup.network.with_classes(Arc::new(classes));
    let mut bench = Bench::new(&parameters(1), setup);
    assert!(bench.accepts_a_task());
    let config = Cluster::config(&parameters(3), NODES).expect("valid parameters");
    bench.world.configure_classes(vec![Some(Arc::new(config))]);
    (0..NODES).for_each(|node| bench.redeploy(node, Loss::Nothing));
    bench
}

fn submitted(bench: &Bench) -> [Option<u64>; 3] {
    [0, 1, 2].map(|node| Some(bench.world.state(NodeId(node))?.hub()?.hub().submitted()))
}

#[test]
fn a_hub_that_is_cut_off_at_the_start_acknowledges_nothing() {
    for millis in [0, 2, 3, 4, 6, 10, 200, 250, 300] {
        let mut bench = Bench::new(&parameters(3), setup(NODES, millis));
        bench.run_for(ms(millis));
        bench.isolate_node_0();
        assert!(!bench.accepts_a_task(), "cut after {millis} ms");
        assert!([1, 2].into_iter().any(|hub| bench.leads(hub)), "cut after {millis} ms");
    }
}

#[test]
fn the_hubs_survive_a_lost_disk_at_the_start() {
    for millis in (0..10).chain([200, 250, 300]) {
        let mut bench = Bench::new(&parameters(3), setup(NODES, millis));
        bench.run_for(ms(millis));
        bench.redeploy(0, Loss::Everything);
        assert!(bench.accepts_a_task(), "lost after {millis} ms");
    }
}

#[test]
fn a_growing_cluster_neither_acknowledges_alone_nor_founds_a_second_log() {
    for millis in 0..12 {
        let mut bench = grown(millis);
        bench.run_for(ms(millis));
        bench.isolate_node_0();
        // They forget what node 0 has told them.
        bench.redeploy(1, Loss::Nothing);
        bench.redeploy(2, Loss::Nothing);
        assert!(!bench.accepts_a_task(), "cut after {millis} ms");
        bench.world.heal(&mut bench.eyes);
        assert!(bench.accepts_a_task(), "cut after {millis} ms");
        // The submission without a reply may have taken effect, too.
        let counts = submitted(&bench);
        assert!(counts[0] >= Some(2), "cut after {millis} ms");
        assert_eq!(counts, [counts[0]; 3], "cut after {millis} ms");
    }
}

#[test]
fn what_two_hubs_of_a_growing_cluster_acknowledge_survives_a_lost_disk() {
    let mut bench = grown(0);
    bench.act(Action::Crash { node: NodeId(2), loss: Loss::Nothing });
    assert!(bench.accepts_a_task());
    bench.redeploy(0, Loss::Everything);
    bench.redeploy(2, Loss::Nothing);
    assert!(bench.accepts_a_task());
    assert_eq!(submitted(&bench), [Some(3); 3]);
}

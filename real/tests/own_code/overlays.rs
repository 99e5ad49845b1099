//! A flood over overlays, with and without the bandwidth of nodes.

use seedbed::library::*;
use seedbed_runner::common::engine::Engine;

use crate::fixture::{Setting, with_library};

/// Node 0 has a block of 10 kB. Each node passes it on to all its neighbours, and tells when it has got it.
struct Flood {
    has_block: bool,
}

impl Flood {
    fn spread(&mut self, io: &mut Io) {
        if !std::mem::replace(&mut self.has_block, true) {
            io.neighbours().iter().for_each(|neighbour| io.send(*neighbour, vec![0; 10_000]));
        }
    }
}

impl Library for Flood {
    type Settings = ();
    const DESCRIPTION: Description =
        Description::new("floods").checks(&[Check { name: "told", about: "the last node has the block" }]);

    fn start(_: &(), _: Vec<Vec<u8>>, io: &mut Io) -> Self {
        let mut node = Self { has_block: false };
        if io.me.0 == 0 {
            node.spread(io);
        }
        node
    }

    fn step(&mut self, _: Event, io: &mut Io) {
        io.assert("told", self.has_block || io.me.0 + 1 < io.nodes, String::new);
        self.spread(io);
    }
}

/// The millisecond in which the last node gets the block. It takes 10 ms at 8 Mbit/s, and the latency is 1 ms.
fn last_node_ms(scenario: &str) -> u64 {
    Setting::of::<Flood>(scenario).run(Engine::Sim).findings.violations[0].at.0 / 1_000_000
}

#[test]
fn copies_share_an_uplink_but_not_the_bandwidth_of_links() {
    let with = |overlay: &str, network: &str| {
        last_node_ms(&format!("overlay = {overlay}\nnetwork.{network}\ncluster.nodes = 9"))
    };
    let (star, line) = ("{ kind = 'tree', children = 8 }", "{ kind = 'tree', children = 1 }");
    assert_eq!([with(star, "bandwidth = '8Mbit/s'"), with(line, "bandwidth = '8Mbit/s'")], [11, 88]);
    // The middle of the star sends eight copies at once. In the line, each node but the first sends two.
    assert_eq!([with(star, "uplink = '8Mbit/s'"), with(line, "uplink = '8Mbit/s'")], [81, 158]);
}

#[test]
fn runs_tell_their_overlay_and_their_traffic() {
    let scenario = "cluster.nodes = 9\noverlay = { kind = 'tree', children = 8 }\nnetwork.traffic = true";
    let findings = Setting::of::<Flood>(scenario).run(Engine::Sim).findings;
    let figures = ["degree_min", "degree_max", "components", "largest_component", "diameter"];
    assert_eq!(
        figures.map(|name| findings.numbers[format!("overlay_{name}").as_str()]),
        [1.0, 8.0, 1.0, 9.0, 2.0]
    );
    assert_eq!(findings.numbers["traffic_busiest_share"], 0.5);
    assert_eq!(findings.samples["node_messages_out"], [8.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0]);
    // The header of a frame has 23 bytes.
    assert_eq!(findings.numbers["traffic_bytes"], 16.0 * 10_023.0);
    let warmed_up =
        Setting::of::<Flood>(&format!("{scenario}\nrun.warmup = '500us'")).run(Engine::Sim).findings;
    assert_eq!(warmed_up.numbers["traffic_bytes"], 8.0 * 10_023.0);
}

#[test]
fn a_hunt_has_the_overlay_of_its_scenario() {
    let scenario =
        "cluster.nodes = 6\noverlay = { kind = 'random-regular', degree = 3 }\nnetwork.uplink = '8Mbit/s'";
    assert_eq!(Setting::of::<Flood>(scenario).hunt(20).unwrap().failure.check, "told");
}

#[test]
fn a_node_without_an_overlay_cannot_ask_for_neighbours() {
    let failure = Setting::of::<Flood>("").hunt(1).unwrap().failure;
    assert!(failure.message.contains("only a simulated scenario with an `[overlay]`"), "{failure}");
}

#[test]
fn an_overlay_must_fit_its_cluster() {
    for (overlay, message) in [
        ("{ kind = 'random-regular', degree = 3 }", "5 nodes cannot all have 3 neighbours"),
        ("{ kind = 'erdos-renyi' }", "either `degree` or `probability`"),
        ("{ kind = 'file', file = 'no-such.dot' }", "no-such.dot"),
    ] {
        let refusal =
            Setting::try_new(with_library::<Flood>(), &format!("overlay = {overlay}")).err().unwrap();
        assert!(refusal.contains(message), "{refusal}");
    }
}

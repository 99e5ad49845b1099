//! SWIM in simulated worlds: crashes are found in time, and live nodes do not count as dead without a reason.

use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seedbed_contract::{Duration, Findings, Life, NodeId, Observation, Probe, View};
use seedbed_core_elections::swim::{Config, Message, Notice, Parameters, Standing, Swim, SwimProbe};
use seedbed_sim::fault::{Action, Schedule};
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{Down, JobRunner, Loss, Setup, Watch, World};

use crate::ground::{at, cut, ms, secs, setup, uniform};

struct Bench {
    world: World<Swim>,
    eyes: Eyes,
}

/// Shows the world to the probe.
struct Eyes {
    probe: SwimProbe,
    findings: Findings,
    notices: usize,
}

impl Bench {
    fn new(parameters: &Parameters, setup: Setup) -> Self {
        let config = Config::new(parameters, setup.nodes).unwrap();
        let probe = SwimProbe::new(&config, setup.nodes);
        let mut eyes = Eyes { probe, findings: Findings::default(), notices: 0 };
        let mut world = World::new(Arc::new(config), setup, JobRunner::registered());
        world.start(&mut eyes);
        Self { world, eyes }
    }

    fn run_for(&mut self, time: Duration) {
        self.world.run_until(self.world.now() + time, &mut self.eyes);
    }

    fn act(&mut self, action: Action) {
        self.world.act(action, &mut self.eyes);
    }

    fn is_known(&self) -> bool {
        self.eyes.probe.holds("members-known", &self.world)
    }

    fn finish(mut self) -> Findings {
        self.eyes.show(&self.world, Observation::End);
        assert_eq!(self.eyes.findings.violations, []);
        self.eyes.findings
    }
}

impl Eyes {
    fn show(&mut self, world: &World<Swim>, what: Observation<'_, Swim>) {
        self.probe.observe(what, world, &mut self.findings);
    }
}

impl Watch<Swim> for Eyes {
    fn sent(&mut self, world: &World<Swim>, from: NodeId, to: NodeId, _: u64, message: &Message) {
        self.show(world, Observation::Sent { from, to, message });
    }
    fn notice(&mut self, world: &World<Swim>, node: NodeId, notice: &Notice) {
        self.notices += 1;
        self.show(world, Observation::Notice { node, notice });
    }
    fn up(&mut self, world: &World<Swim>, node: NodeId, life: Life) {
        self.show(world, Observation::Up { node, life });
    }
    fn down(&mut self, world: &World<Swim>, node: NodeId, _: Down) {
        self.show(world, Observation::Down { node });
    }
}

fn crash(node: u32) -> Action {
    Action::Crash { node: NodeId(node), loss: Loss::Unsynced }
}

fn parameters() -> impl Strategy<Value = Parameters> {
    (any::<[bool; 3]>(), prop::sample::select(vec![0, 3])).prop_map(
        |([awareness, dogpile, buddy], fanout)| Parameters {
            awareness,
            dogpile,
            buddy,
            fanout,
            ..Parameters::default()
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, rng_seed: RngSeed::Fixed(7), ..ProptestConfig::default() })]

    #[test]
    fn without_faults_nobody_is_suspected(parameters in parameters(), nodes in 1..24u32, seed: u64) {
        let network = Network::uniform(Link::new(uniform(0, 240_000)));
        let mut bench = Bench::new(&parameters, Setup { network, ..setup(nodes, seed) });
        bench.run_for(secs(60));
        prop_assert!(bench.is_known());
        prop_assert_eq!(bench.eyes.notices, 0);
    }

    #[test]
    fn every_node_finds_a_crash_by_itself_whatever_gets_lost(
        parameters in parameters(),
        nodes in 2..8u32,
        seed: u64,
        loss in 0..=100u64,
        before in 0..20_000u64,
    ) {
        let link = Link { loss: u64::MAX / 100 * loss, ..Link::new(uniform(500, 2_000)) };
        let mut bench = Bench::new(&parameters, Setup { network: Network::uniform(link), ..setup(nodes, seed) });
        bench.run_for(ms(before));
        bench.act(crash(0));
        let config = Config::new(&parameters, nodes).unwrap();
        let slowest = if parameters.awareness { u64::from(parameters.awareness_max) } else { 1 };
        bench.run_for(parameters.interval * ((config.detection_periods() + 1) * slowest));
        for node in (1..nodes).map(NodeId) {
            prop_assert_eq!(bench.world.state(node).unwrap().standing(NodeId(0)), Standing::Dead, "{}", node);
        }
        bench.finish();
    }

    /// A suspicion lasts at least four periods here. A node that is back after two refutes it, and everybody hears
    /// of that in the other two, because news go to all nodes here. With the default gossip, they can miss the suspected node
    /// itself, which is the reason for Lifeguard's buddy system.
    #[test]
    fn a_node_that_is_back_in_time_never_counts_as_dead(
        [awareness, dogpile, buddy] in any::<[bool; 3]>(),
        nodes in 3..24u32,
        seed: u64,
        pauses in prop::collection::vec((0..10_000u64, 0..2_000u64), 1..6),
    ) {
        let parameters = Parameters { awareness, dogpile, buddy, fanout: 100, retransmit: 100, ..Parameters::default() };
        let mut bench = Bench::new(&parameters, setup(nodes, seed));
        for (before, lasts) in pauses {
            bench.run_for(ms(before) + secs(8));
            bench.act(Action::Pause { node: NodeId(0) });
            bench.run_for(ms(lasts));
            bench.act(Action::Resume { node: NodeId(0) });
        }
        bench.run_for(secs(20));
        prop_assert!(bench.is_known());
        let findings = bench.finish();
        prop_assert_eq!((findings.numbers["false_positives"], findings.numbers["slow_positives"]), (0.0, 0.0));
    }

    #[test]
    fn after_a_partition_and_a_restart_all_find_each_other_again(
        parameters in parameters(),
        nodes in 4..12u32,
        seed: u64,
    ) {
        let mut bench = Bench::new(&parameters, setup(nodes, seed));
        let (one, other): (Vec<u32>, Vec<u32>) = (0..nodes).partition(|node| node % 2 == 0);
        bench.run_for(secs(5));
        bench.act(cut(1, &one, &other));
        bench.act(cut(1, &other, &one));
        bench.act(crash(0));
        bench.run_for(secs(240));
        prop_assert!(!bench.is_known());
        bench.act(Action::Calm { number: 1 });
        bench.act(Action::Restart { node: NodeId(0) });
        bench.run_for(secs(240));
        prop_assert!(bench.is_known());
        bench.finish();
    }
}

/// Nodes begin their periods at different times, so a node is pinged once a period on average, at random. A crash
/// thus waits one period for the first ping, and the suspicion comes at the end of another.
#[test]
fn a_crash_is_suspected_after_two_periods_on_average() {
    let mut times = Vec::new();
    for seed in 0..400 {
        let mut bench = Bench::new(&Parameters::default(), setup(20, seed));
        bench.world.set_faults(Schedule::concrete(vec![at(20_000 + seed * 7, crash((seed % 20) as u32))]));
        bench.run_for(secs(50));
        let findings = bench.finish();
        assert_eq!(findings.samples["dissemination_ms"].len(), 1);
        times.extend(&findings.samples["suspicion_ms"]);
    }
    let mean = times.iter().sum::<f64>() / times.len() as f64;
    // Five standard errors of an exponential distribution with a mean of 1 s.
    assert!((mean - 2_000.0).abs() < 250.0, "{mean}");
}

/// Section 3.1 of the paper: if a message arrives with the probability q, a probe with k helpers fails with (1 - q²)(1 - q⁴)ᵏ.
/// The round trip is 90 ms, so two of the timeouts expire at a helper before its answer comes.
#[test]
fn probes_fail_as_often_as_the_paper_says_with_any_timeout() {
    const NODES: u32 = 10;
    let arrives = 0.9_f64;
    for awareness in [false, true] {
        for (timeout, helpers) in [(40, 2), (100, 2), (100, 3), (120, 2), (500, 2)] {
            let parameters = Parameters { awareness, helpers, timeout: ms(timeout), ..Parameters::default() };
            let link = Link { loss: u64::MAX / 10, ..Link::new(uniform(44_999, 45_001)) };
            let mut bench =
                Bench::new(&parameters, Setup { network: Network::uniform(link), ..setup(NODES, timeout) });
            bench.run_for(secs(500));
            let probes: u64 = (0..NODES).map(|node| bench.world.state(NodeId(node)).unwrap().periods()).sum();
            let round_trip = arrives * arrives;
            let all_helpers_fail: f64 = (0..helpers).map(|_| 1.0 - round_trip * round_trip).product();
            let expected = probes as f64 * (1.0 - round_trip) * all_helpers_fail;
            let found = bench.finish().numbers["refutations"];
            // Four standard deviations of a Poisson count.
            assert!(
                (found - expected).abs() < 4.0 * expected.sqrt(),
                "{found} for {expected}: {parameters:?}"
            );
        }
    }
}

//! How much elections may say: bounded for any time-outs and delays, however wrong they are for each other.
//!
//! A repair that mistakes the slow for the dead answers its own echo. The ring once did: with round trips above
//! `hop_timeout` each late token went on twice, and five nodes sent a hundred thousand messages a second.

use std::collections::BTreeMap;

use proptest::prelude::*;
use seedbed_contract::{CommandId, Duration, NodeId, Observation, Probe, Time};
use seedbed_core_elections::bully::{self, Bully, Detection};
use seedbed_core_elections::raft::{self, Raft};
use seedbed_core_elections::ring::{self, Order, Ring};
use seedbed_core_elections::{Class, Command, Notice};
use seedbed_sim::fault::{Action, Schedule, Timed};
use seedbed_sim::network::{Link, Network};
use seedbed_sim::{Loss, Setup};

use crate::bench::{Bench, Subjected};
use crate::ground::{at, cut, ms, secs, setup, uniform};
use crate::situations::config;

/// How long a world runs. A storm is over as soon as it is seen.
const LENGTH: u64 = 10;
/// A ring that has exceeded the rate runs on until then. On links of a second, one with hops of milliseconds repeats each token
/// until it has learnt their time. That burst ends, and a storm does not (`PROPTEST_RNG_SEED=441193621`).
const LENGTH_AFTER_BURST: u64 = 30;
/// Messages of one node in a second, on the average: at most seven nodes, a heartbeat and a campaign every 50 ms at
/// most, up to three attempts, and a network that doubles some.
const RATE_MAX: u64 = 500;

/// Times that have nothing to do with each other: from a fiftieth of a millisecond to two seconds.
fn time() -> impl Strategy<Value = Duration> {
    (0..5u32, 2..20u64).prop_map(|(power, digits)| Duration::from_micros(10 * digits * 10u64.pow(power)))
}

/// A heartbeat, and the shortest and longest time-out.
fn rhythm() -> impl Strategy<Value = [Duration; 3]> {
    [50..500u64, 1..500, 0..500].prop_map(|[heartbeat, more, range]| {
        [ms(heartbeat), ms(heartbeat + more), ms(heartbeat + more + range)]
    })
}

fn detection() -> impl Strategy<Value = Detection> {
    prop_oneof![Just(Detection::Heartbeat), Just(Detection::Ping)]
}

fn bully() -> impl Strategy<Value = bully::Parameters> {
    (rhythm(), time(), time(), detection()).prop_map(
        |([heartbeat, timeout_min, timeout_max], answer_timeout, more, detection)| bully::Parameters {
            heartbeat,
            timeout_min,
            timeout_max,
            answer_timeout,
            coordinator_timeout: answer_timeout + ms(50) + more,
            detection,
        },
    )
}

fn ring() -> impl Strategy<Value = ring::Parameters> {
    let order = prop::sample::select(Order::ALL.to_vec());
    (rhythm(), time(), time(), detection(), order, 1..4u32).prop_map(
        |([heartbeat, timeout_min, timeout_max], hop_timeout, more, detection, order, attempts)| {
            ring::Parameters {
                heartbeat,
                timeout_min,
                timeout_max,
                hop_timeout,
                election_timeout: hop_timeout + ms(50) + more,
                attempts,
                detection,
                order,
                ..ring::Parameters::default()
            }
        },
    )
}

fn raft() -> impl Strategy<Value = raft::Parameters> {
    (rhythm(), any::<[bool; 3]>()).prop_map(
        |([heartbeat, timeout_min, timeout_max], [pre_vote, check_quorum, stickiness])| raft::Parameters {
            heartbeat,
            timeout_min,
            timeout_max,
            pre_vote,
            check_quorum,
            stickiness,
            ..raft::Parameters::default()
        },
    )
}

/// Links of any speed, some of them unreliable.
fn world() -> impl Strategy<Value = Setup> {
    (1..8u32, any::<u64>(), time(), time(), 0..=300u64, 0..=300u64).prop_map(
        |(nodes, seed, a, b, loss, duplicate)| {
            let share = |thousandths: u64| u64::MAX / 1_000 * thousandths;
            let micros = |time: Duration| time.as_nanos() / 1_000;
            let latency = uniform(micros(a.min(b)), micros(a.max(b)));
            let link = Link { loss: share(loss), duplicate: share(duplicate), ..Link::new(latency) };
            Setup { nodes, seed, network: Network::uniform(link), ..Setup::default() }
        },
    )
}

/// Crashes, restarts and cuts.
fn faults() -> impl Strategy<Value = Vec<Timed>> {
    let node = || (0..7u32).prop_map(NodeId);
    let some = || prop::collection::vec(0..7u32, 1..3);
    let action = prop_oneof![
        2 => node().prop_map(|node| Action::Crash { node, loss: Loss::Unsynced }),
        2 => node().prop_map(|node| Action::Restart { node }),
        1 => (0..4u64, some(), some()).prop_map(|(number, from, to)| cut(number, &from, &to)),
        1 => (0..4u64).prop_map(|number| Action::Calm { number }),
    ];
    prop::collection::vec((0..8_000u64, action).prop_map(|(millis, action)| at(millis, action)), 0..40)
}

/// Runs a world until its time is over or it storms. Gives the messages of a node in a second.
fn rate<P: Subjected>(
    parameters: &P::Settings,
    setup: Setup,
    faults: Vec<Timed>,
    longest: u64,
) -> (u64, BTreeMap<&'static str, u64>) {
    let nodes = u64::from(setup.nodes);
    let mut bench: Bench<P> = Bench::new(parameters, setup);
    bench.world.set_faults(Schedule::concrete(faults));
    let sent = |bench: &Bench<P>| bench.eyes.probe.sent_of(&[Class::Ask, Class::Answer, Class::Heartbeat]);
    let mut rate_until = |length: u64| {
        while bench.world.now() < Time::ZERO + secs(length) && sent(&bench) <= RATE_MAX * nodes * length {
            bench.run_for(ms(10));
        }
        sent(&bench) / nodes / length
    };
    let rate = match rate_until(LENGTH) {
        calm @ ..RATE_MAX => calm,
        _ => rate_until(longest),
    };
    (rate, bench.finish().violated)
}

macro_rules! is_bounded {
    ($name:ident, $protocol:ty, $parameters:expr, $longest:expr) => {
        proptest! {
            #![proptest_config(config(1_000))]
            #[test]
            fn $name(parameters in $parameters, setup in world(), faults in faults()) {
                let (rate, violated) = rate::<$protocol>(&parameters, setup, faults, $longest);
                prop_assert!(rate < RATE_MAX, "{rate} messages of a node in a second");
                prop_assert_eq!(violated, BTreeMap::new());
            }
        }
    };
}

is_bounded!(bully_does_not_storm, Bully, bully(), LENGTH);
is_bounded!(ring_does_not_storm, Ring, ring(), LENGTH_AFTER_BURST);
is_bounded!(raft_does_not_storm, Raft, raft(), LENGTH);

/// Where the storm was first seen: five regions up to 155 ms apart, and the ring as it is by default, with 50 ms for a
/// hop. It elects, too: after the first late acknowledgements hops are given the time that they take.
#[test]
fn a_ring_with_impatient_hops_is_quiet_and_elects() {
    for seed in 0..20 {
        let network = Network::uniform(Link::new(uniform(44_000, 155_000)));
        let mut bench: Bench<Ring> =
            Bench::new(&ring::Parameters::default(), Setup { nodes: 5, seed, network, ..Setup::default() });
        for _ in 0..300 {
            bench.run_for(ms(10));
            let sent = bench.eyes.probe.sent_of(&[Class::Ask, Class::Answer]);
            assert!(sent < 1_000, "{sent} messages within {}, seed {seed}", bench.world.now());
        }
        assert_eq!(bench.leaders(), [4], "seed {seed}");
        assert!(bench.has_one_leader(), "seed {seed}");
        assert_eq!(bench.finish().violated, BTreeMap::new(), "seed {seed}");
    }
}

/// The check itself: a node that campaigns again at once is found, one that was told to is not.
#[test]
fn campaigns_that_follow_each_other_too_closely_are_found() {
    let told = Command::Campaign;
    for (is_told, found) in [(false, 1), (true, 0)] {
        let mut bench: Bench<Ring> = Bench::new(&ring::Parameters::default(), setup(3, 1));
        bench.run_for(ms(10));
        let Bench { world, eyes } = &mut bench;
        if is_told {
            let (node, id) = (NodeId(0), CommandId(0));
            eyes.probe.observe(Observation::Command { node, id, command: &told }, world, &mut eyes.findings);
        }
        let notice = Notice::Campaigning { term: 0 };
        let again = Observation::Notice { node: NodeId(0), notice: &notice };
        eyes.probe.observe(again, world, &mut eyes.findings);
        assert_eq!(bench.finish().violated.get("bounded-messages").copied().unwrap_or(0), found);
    }
}

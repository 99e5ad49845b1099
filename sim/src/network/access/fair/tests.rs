//! Crowds against ports that visit each flow.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::countdown::{Countdown, Remaining};
use super::*;
use crate::network::access::Sharing;

const NODES: u32 = 60;

fn with_rates(rates: &[Option<u64>]) -> Fair {
    Fair::new(&mut rates.iter().map(|&rate| Access { uplink: rate, downlink: rate, sharing: Sharing::Fair }))
}

#[test]
fn a_busy_port_visits_few_flows_whichever_end_limits_them() {
    const CLIENTS: usize = 1_000;
    for client_rate in [None, Some(1_000), Some(10_000_000)] {
        let mut rates = vec![client_rate; CLIENTS + 1];
        rates[0] = Some(10_000_000);
        let mut fair = with_rates(&rates);
        for ticket in 1..=CLIENTS {
            let now = ticket as u64 * 1_000;
            fair.begin(
                now,
                Transfer {
                    ticket,
                    from: NodeId(0),
                    to: NodeId(ticket as u32),
                    lane: Lane::Bulk,
                    bytes: 100_000,
                },
            );
            assert_eq!(fair.pop_done(now), None);
        }
        let loose = fair.ports[0].crowd.as_ref().unwrap().loose.len();
        assert!(loose <= 2, "{loose} flows are not parked with {client_rate:?}");
    }
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Begin(Transfer),
    Abort(NodeId),
    Wait(u64),
}

/// Most transfers begin or end at node 0.
fn step() -> impl Strategy<Value = Step> {
    let server = prop_oneof![20 => Just(0), 2 => Just(1), 1 => 0..NODES];
    let bytes = prop_oneof![Just(1_024), 1_u64..20_000];
    let lane = prop_oneof![Just(Lane::Control), Just(Lane::Bulk)];
    let begin = (server, 1..NODES, any::<bool>(), lane, bytes).prop_map(
        |(server, distance, is_upload, lane, bytes)| {
            let client = (server + distance) % NODES;
            let [from, to] = if is_upload { [client, server] } else { [server, client] };
            Step::Begin(Transfer { ticket: 0, from: NodeId(from), to: NodeId(to), lane, bytes })
        },
    );
    prop_oneof![
        30 => begin,
        1 => (0..NODES).prop_map(|node| Step::Abort(NodeId(node))),
        15 => (0_u64..3_000_000).prop_map(Step::Wait),
    ]
}

/// Each time at which the transfers ask for a call, and each transfer that ends then.
fn history(mut fair: Fair, steps: &[Step]) -> Vec<(u64, Vec<Ticket>)> {
    let mut history = Vec::new();
    let mut now = 0;
    for (ticket, step) in steps.iter().chain(&[Step::Wait(u64::MAX / 2)]).enumerate() {
        match *step {
            Step::Begin(transfer) => fair.begin(now, Transfer { ticket, ..transfer }),
            Step::Abort(node) => history.push((now, fair.abort(node))),
            Step::Wait(time) => {
                let end = now + time;
                while let Some(at) = fair.next().filter(|at| *at <= end) {
                    now = now.max(at);
                    history.push((now, std::iter::from_fn(|| fair.pop_done(now)).collect()));
                }
                now = end;
            }
        }
    }
    history
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn crowds_change_no_time_and_no_order(
        steps in vec(step(), 300),
        mut rates in vec(prop_oneof![Just(None), Just(Some(300_000)), (100_000_u64..9_000_000).prop_map(Some)], NODES as usize),
        server_rate in prop_oneof![Just(6_000_000), 1_000_000_u64..50_000_000],
    ) {
        rates[0] = Some(server_rate);
        let is_unlimited = |node: NodeId| rates[node.0 as usize].is_none();
        let is_possible = |step: &Step| !matches!(step, Step::Begin(transfer) if is_unlimited(transfer.from) && is_unlimited(transfer.to));
        let steps: Vec<Step> = steps.into_iter().filter(is_possible).collect();
        let run = |crowd_min| history(Fair { crowd_min, ..with_rates(&rates) }, &steps);
        prop_assert_eq!(run(6), run(usize::MAX));
    }

    #[test]
    fn a_countdown_rounds_like_single_subtractions(rounds in vec((0.0..4_000.0, 0.0..100.0), 100)) {
        let mut countdown = Countdown::default();
        let mut values: Vec<f64> = Vec::new();
        for (flow, (bits, amount)) in rounds.into_iter().enumerate() {
            countdown.insert(Remaining { flow, bits });
            values.push(bits);
            countdown.subtract(amount);
            values.iter_mut().for_each(|value| *value = f64::max(*value - amount, 0.0));
            prop_assert_eq!(countdown.first().map(|first| first.bits), values.iter().copied().reduce(f64::min));
        }
        for (flow, value) in values.into_iter().enumerate() {
            prop_assert_eq!(countdown.remove(flow), Some(value));
        }
    }

    #[test]
    fn a_repeated_subtraction_rounds_like_a_loop(rest in 0.001_f64..10.0, amount in 0.001_f64..1.0, times in 0_u64..3_000) {
        let start = rest + amount * times as f64;
        prop_assert_eq!(subtract_repeatedly(start, amount, times), (0..times).fold(start, |value, _| value - amount));
    }
}

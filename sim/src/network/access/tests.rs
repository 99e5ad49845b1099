//! Transfers against closed formulas, and against a model that computes all rates anew at each moment.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const MS: u64 = 1_000_000;
/// A kilobyte takes a millisecond.
const RATE: u64 = 8_000_000;

/// A message with its size in kilobytes.
#[derive(Clone, Copy, Debug)]
struct Sending {
    at_ms: u64,
    from: u32,
    to: u32,
    kilobytes: u64,
}

const fn at_once(from: u32, to: u32, kilobytes: u64) -> Sending {
    Sending { at_ms: 0, from, to, kilobytes }
}

const NODES: u32 = 8;

/// The times in milliseconds at which the messages are complete. They must be in the order of their sending.
fn completions(access: Access, sendings: &[Sending]) -> Vec<f64> {
    let mut transfers = Transfers::new(access.sharing, &mut (0..NODES).map(|_| access));
    let mut ends = vec![f64::NAN; sendings.len()];
    let (mut now, mut waiting) = (0, sendings.iter().enumerate().peekable());
    loop {
        let next_sending = waiting.peek().map(|(_, sending)| sending.at_ms * MS);
        let Some(next) = transfers.next().into_iter().chain(next_sending).min() else { return ends };
        now = next.max(now);
        while let Some((ticket, sending)) = waiting.next_if(|(_, sending)| sending.at_ms * MS == now) {
            let (from, to, bytes) = (NodeId(sending.from), NodeId(sending.to), sending.kilobytes * 1_000);
            transfers.begin(now, Transfer { ticket, from, to, lane: Lane::Control, bytes });
        }
        while let Some(ticket) = transfers.pop_done(now) {
            ends[ticket] = now as f64 / MS as f64;
        }
    }
}

#[track_caller]
fn assert_near(found: &[f64], expected: &[f64]) {
    let is_near = |(found, expected): (&f64, &f64)| (found - expected).abs() <= 1e-4 * expected;
    assert!(
        found.len() == expected.len() && found.iter().zip(expected).all(is_near),
        "{found:?} != {expected:?}"
    );
}

const fn access(uplink: Option<u64>, downlink: Option<u64>, sharing: Sharing) -> Access {
    Access { uplink, downlink, sharing }
}

#[test]
fn a_single_message_takes_as_long_as_the_slower_end_needs() {
    for sharing in [Sharing::Fair, Sharing::InOrder] {
        for (uplink, downlink) in [(Some(RATE), None), (None, Some(RATE)), (Some(RATE), Some(RATE))] {
            assert_near(&completions(access(uplink, downlink, sharing), &[at_once(0, 1, 10)]), &[10.0]);
        }
        assert_near(&completions(access(Some(RATE), Some(RATE / 4), sharing), &[at_once(0, 1, 10)]), &[40.0]);
        assert_near(&completions(access(Some(RATE / 4), Some(RATE), sharing), &[at_once(0, 1, 10)]), &[40.0]);
    }
}

#[test]
fn in_order_the_kth_message_ends_after_the_first_k() {
    let both = access(Some(RATE), Some(RATE), Sharing::InOrder);
    assert_near(
        &completions(both, &[at_once(0, 1, 30), at_once(0, 2, 10), at_once(0, 3, 20)]),
        &[30.0, 40.0, 60.0],
    );
    assert_near(
        &completions(both, &[at_once(1, 0, 30), at_once(2, 0, 10), at_once(3, 0, 20)]),
        &[60.0, 10.0, 30.0],
    );
}

#[test]
fn an_aborted_transfer_takes_nothing_from_its_receiver() {
    for sharing in [Sharing::Fair, Sharing::InOrder] {
        let mut transfers =
            Transfers::new(sharing, &mut (0..NODES).map(|_| access(Some(RATE), Some(RATE), sharing)));
        let transfer = |ticket, from, bytes| Transfer {
            ticket,
            from: NodeId(from),
            to: NodeId(0),
            lane: Lane::Bulk,
            bytes,
        };
        transfers.begin(0, transfer(0, 1, 100_000_000));
        assert_eq!((transfers.pop_done(0), transfers.abort(NodeId(1))), (None, vec![0]));
        transfers.begin(MS, transfer(1, 2, 1_000));
        assert_eq!([MS, 2 * MS].map(|now| transfers.pop_done(now)), [None, Some(1)], "{sharing:?}");
    }
}

#[test]
fn in_order_a_slow_sender_does_not_block_a_fast_downlink() {
    let asymmetric = access(Some(RATE), Some(10 * RATE), Sharing::InOrder);
    assert_near(&completions(asymmetric, &[at_once(1, 0, 100), at_once(2, 0, 20)]), &[100.0, 20.0]);
}

/// In processor sharing, a job of size x ends after the sum of min(x, y) over all jobs y.
#[test]
fn fairly_shared_links_are_processor_sharing() {
    let both = access(Some(RATE), Some(RATE), Sharing::Fair);
    assert_near(
        &completions(both, &[at_once(0, 1, 30), at_once(0, 2, 10), at_once(0, 3, 20)]),
        &[60.0, 30.0, 50.0],
    );
    assert_near(
        &completions(both, &[at_once(1, 0, 30), at_once(2, 0, 10), at_once(3, 0, 20)]),
        &[60.0, 30.0, 50.0],
    );
}

#[test]
fn a_flow_takes_what_another_one_cannot_use() {
    // Node 4 gives a third to each of its senders. That leaves two thirds of the uplink of node 0 for node 5, not a half.
    let sendings = [at_once(0, 4, 100), at_once(1, 4, 100), at_once(2, 4, 100), at_once(0, 5, 100)];
    let ends = completions(access(Some(RATE), Some(RATE), Sharing::Fair), &sendings);
    assert_near(&ends, &[300.0, 300.0, 300.0, 150.0]);
}

#[test]
fn a_connection_keeps_its_order_and_has_one_share() {
    let sendings = [at_once(0, 1, 20), at_once(0, 1, 1), at_once(0, 2, 100)];
    assert_near(&completions(access(Some(RATE), None, Sharing::Fair), &sendings), &[40.0, 42.0, 121.0]);
}

/// Max-min fair rates in kilobytes per millisecond, by progressive filling: the port with the least to give is served first.
fn filled(access: Access, flows: &[(u32, u32)]) -> Vec<f64> {
    let ports_of = |(from, to): (u32, u32)| [(from, true), (to, false)];
    let capacity = |is_uplink| if is_uplink { access.uplink } else { access.downlink };
    let mut left: BTreeMap<(u32, bool), f64> = (flows.iter().copied().flat_map(ports_of))
        .map(|port| (port, capacity(port.1).map_or(f64::INFINITY, |rate| rate as f64 / RATE as f64)))
        .collect();
    let mut rates = vec![0.0; flows.len()];
    loop {
        let open = |port| -> Vec<usize> {
            (0..flows.len())
                .filter(|flow| rates[*flow] == 0.0 && ports_of(flows[*flow]).contains(&port))
                .collect()
        };
        let used = left.iter().map(|(port, left)| (left, open(*port))).filter(|(_, open)| !open.is_empty());
        let shares = used.map(|(left, open)| (left / open.len() as f64, open));
        let Some((share, open)) = shares.min_by(|one, other| one.0.total_cmp(&other.0)) else { return rates };
        for flow in open {
            rates[flow] = share;
            ports_of(flows[flow]).iter().for_each(|port| *left.get_mut(port).unwrap() -= share);
        }
    }
}

/// What [`completions`] must give for fair sharing.
fn modelled(access: Access, sendings: &[Sending]) -> Vec<f64> {
    let mut left: Vec<f64> = sendings.iter().map(|sending| sending.kilobytes as f64).collect();
    let (mut ends, mut now) = (vec![f64::NAN; sendings.len()], 0.0);
    while ends.iter().any(|end| end.is_nan()) {
        let pair = |index: usize| (sendings[index].from, sendings[index].to);
        let mut busy = BTreeSet::new();
        let is_open = |index: &usize| ends[*index].is_nan() && sendings[*index].at_ms as f64 <= now;
        let active: Vec<usize> =
            (0..sendings.len()).filter(is_open).filter(|index| busy.insert(pair(*index))).collect();
        let rates = filled(access, &active.iter().map(|index| pair(*index)).collect::<Vec<_>>());
        let finishes = active.iter().zip(&rates).map(|(index, rate)| now + left[*index] / rate);
        let starts = sendings.iter().map(|sending| sending.at_ms as f64).filter(|at| *at > now);
        let next = finishes.chain(starts).fold(f64::INFINITY, f64::min);
        for (index, rate) in active.into_iter().zip(rates) {
            left[index] -= rate * (next - now);
            if left[index] < 1e-9 {
                ends[index] = next;
            }
        }
        now = next;
    }
    ends
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn fair_rates_are_those_of_progressive_filling(
        drawn in proptest::collection::vec((0_u64..60, 0..NODES, 1..NODES, 1_u64..50), 1..40),
        downlink in proptest::option::weighted(0.9, prop_oneof![Just(RATE), RATE / 3..3 * RATE]),
    ) {
        let sending = |(at_ms, from, step, kilobytes)| Sending { at_ms, from, to: (from + step) % NODES, kilobytes };
        let mut sendings: Vec<Sending> = drawn.into_iter().map(sending).collect();
        sendings.sort_by_key(|sending| sending.at_ms);
        let access = access(Some(RATE), downlink, Sharing::Fair);
        assert_near(&completions(access, &sendings), &modelled(access, &sendings));
    }
}

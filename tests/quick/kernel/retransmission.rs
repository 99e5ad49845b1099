//! Loss as a connection sees it. Links take 10 ms, so the first timeout is 220 ms.

use seedbed_contract::{Context, Input, InputOf, NodeId};
use seedbed_sim::Loss;
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::{Disturbance, Link};

use crate::puppet::{Log, MS, Message, Puppet, at, constant, joined, ms, run, share, timed};
use crate::statistics::four_sigma;

/// Node 0 sends `count` numbered messages to node 1.
fn sent(loss: f64, every_ms: u64, count: u64, faults: Vec<Timed>) -> Log {
    let mut setup = joined(2, 1, Link { loss: share(loss), ..Link::new(constant(10)) });
    setup.network.begin_to_retransmit();
    let act = move |puppet: &mut Puppet, input: InputOf<Puppet>, cx: &mut Context<'_, Puppet>| {
        let number = puppet.numbers.len() as u64;
        if puppet.me == NodeId(0)
            && matches!(input, Input::Start { .. } | Input::Timer { .. })
            && number < count
        {
            puppet.numbers.push(0);
            cx.send(NodeId(1), Message::new(number));
            cx.set(0, ms(every_ms));
        }
    };
    run(setup, faults, at(every_ms * count + 1_000_000), act).1
}

fn latencies_ms(log: &Log, every_ms: u64) -> Vec<u64> {
    log.delivered(1).iter().map(|(at, number)| at / MS - number * every_ms).collect()
}

fn disturbed(how: Disturbance, until_ms: u64) -> Vec<Timed> {
    let disturb = Action::Disturb { number: 1, from: vec![NodeId(0)], to: vec![NodeId(1)], how };
    vec![timed(5, disturb), timed(until_ms, Action::Calm { number: 1 })]
}

#[test]
fn each_further_loss_doubles_the_wait() {
    const COUNT: u64 = 10_000;
    // The messages are too far apart to hold each other back.
    let latencies = latencies_ms(&sent(0.2, 200_000, COUNT, Vec::new()), 200_000);
    assert_eq!(latencies.len() as u64, COUNT);
    for (losses, latency) in [(0, 10), (1, 230), (2, 670), (3, 1_550)] {
        let found = latencies.iter().filter(|it| **it == latency).count() as f64 / COUNT as f64;
        let expected = 0.8 * 0.2_f64.powi(losses);
        assert!((found - expected).abs() < four_sigma(expected, COUNT as f64), "{losses} losses: {found}");
    }
}

#[test]
fn a_lost_message_holds_back_the_later_ones_and_its_fault_spares_the_retransmission() {
    let log = sent(0.0, 210, 3, disturbed(Disturbance::Loss(share(0.999)), 300));
    assert_eq!(latencies_ms(&log, 210), [10, 230, 20]);
}

#[test]
fn a_busy_lane_retransmits_after_a_gap_and_a_round_trip() {
    let log = sent(0.0, 8, 7, disturbed(Disturbance::Loss(share(0.999)), 10));
    assert_eq!(latencies_ms(&log, 8), [10, 38, 30, 22, 14, 10, 10]);
    assert!(log.delivered(1).iter().map(|(_, number)| *number).eq(0..7));
    // If that attempt is lost, too, the timeout follows.
    let log = sent(0.0, 100, 2, disturbed(Disturbance::Loss(share(0.999)), 300));
    assert_eq!(latencies_ms(&log, 100), [10, 350]);
}

#[test]
fn a_cut_and_a_total_loss_still_lose_messages() {
    for how in [Disturbance::Cut, Disturbance::Loss(u64::MAX)] {
        let log = sent(0.0, 50, 4, disturbed(how, 120));
        let arrived: Vec<u64> =
            log.delivered(1).iter().map(|(_, number)| *number).filter(|it| *it > 0).collect();
        assert_eq!(arrived, [3]);
    }
    assert_eq!(sent(1.0, 50, 4, Vec::new()).delivered(1), []);
}

#[test]
fn a_crash_of_either_end_loses_the_messages_that_wait_for_a_retransmission() {
    for node in [NodeId(0), NodeId(1)] {
        // The message of 210 ms would be sent again at 430 ms, and the one of 420 ms waits for it.
        let mut faults = disturbed(Disturbance::Loss(share(0.999)), 300);
        faults.extend([
            timed(422, Action::Crash { node, loss: Loss::Unsynced }),
            timed(423, Action::Restart { node }),
        ]);
        let log = sent(0.0, 210, 3, faults);
        assert!(log.delivered(1).iter().all(|(at, _)| *at != 440 * MS), "{:?}", log.delivered(1));
        assert_eq!(log.drops().len(), 2);
    }
}

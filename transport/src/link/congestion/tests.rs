//! Connections that share one FIFO queue without a limit, in simulated time.

use super::*;

const STEP: f64 = 0.001;
/// The clock of the senders at the beginning. Those of the receivers differ.
const CLOCK_ORIGIN: f64 = 1_000.3;
/// The senders are idle before this time.
const START: f64 = 1.0;
/// What a mark and the headers of its piece add on the wire.
const HEADERS: f64 = 68.0;

#[derive(Clone, Copy, Debug)]
struct Path {
    mbit: f64,
    round_trip: f64,
    senders: usize,
    /// The time between the starts of two senders.
    stagger: f64,
    /// Maximum extra delay of each mark and acknowledgement.
    jitter: f64,
    /// The size of a token bucket in bytes.
    bucket: f64,
    /// Delay that others cause at a time, for data and for acknowledgements.
    forward: fn(f64) -> f64,
    backward: fn(f64) -> f64,
    seconds: f64,
}

#[derive(Debug)]
struct Outcome {
    /// Delivered data, to what the link can carry.
    utilisation: f64,
    /// What the slowest sender delivered, to an equal share.
    share_min: f64,
    queue_max: f64,
    /// The longest time between the arrivals of heartbeats that are sent every 50 ms.
    gap_max: f64,
}

struct Ack {
    count: u64,
    arrived_at: f64,
    due: f64,
}

struct Sender {
    congestion: Controller,
    marks: u64,
    acks: VecDeque<Ack>,
}

fn path(mbit: f64, round_trip: f64, senders: usize) -> Path {
    Path {
        mbit,
        round_trip,
        senders,
        stagger: 0.0,
        jitter: 0.0,
        bucket: 0.0,
        forward: |_| 0.0,
        backward: |_| 0.0,
        seconds: 20.0,
    }
}

fn run(path: Path) -> Outcome {
    let rate = path.mbit * 125_000.0;
    let sender = |_| Sender { congestion: Controller::new(), marks: 0, acks: VecDeque::new() };
    let mut senders: Vec<Sender> = (0..path.senders).map(sender).collect();
    let mut seed = 7_u64;
    let mut jitter = || {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        path.jitter * (seed >> 40) as f64 / f64::from(1 << 24)
    };
    let mut free_at = 0.0_f64;
    let mut heartbeat_at = 0.0;
    let mut queue_max = 0.0_f64;
    let mut gap_max = 0.0_f64;
    for step in 0..((START + path.seconds + path.round_trip) / STEP) as u32 {
        let time = f64::from(step) * STEP;
        let now = CLOCK_ORIGIN + time;
        free_at = free_at.max(time - path.bucket / rate);
        for (nth, Sender { congestion, marks, acks }) in senders.iter_mut().enumerate() {
            while let Some(ack) = acks.pop_front_if(|ack| ack.due <= time) {
                let on_its_clock = ack.arrived_at * 1.000_1 + 77.7 * nth as f64;
                congestion.on_ack(ack.count, on_its_clock, now).unwrap();
            }
            loop {
                if congestion.record_mark_if_due(now, 1.0) {
                    *marks += 1;
                    free_at += HEADERS / rate;
                    let arrived_at =
                        free_at.max(time) + path.round_trip / 2.0 + (path.forward)(time) + jitter();
                    let arrived_at = acks.back().map_or(arrived_at, |last| last.arrived_at.max(arrived_at));
                    let due = arrived_at + path.round_trip / 2.0 + (path.backward)(time) + jitter();
                    acks.push_back(Ack { count: *marks, arrived_at, due });
                }
                if time < START + path.stagger * nth as f64 || congestion.can_send(now) != CanSend::Now {
                    break;
                }
                free_at += congestion.piece_size() as f64 / rate;
                congestion.on_sent(congestion.piece_size(), now);
            }
        }
        queue_max = queue_max.max(free_at - time);
        if step % 50 == 0 {
            gap_max = gap_max.max(free_at.max(time) - heartbeat_at);
            heartbeat_at = free_at.max(time);
        }
    }
    let delivered = || senders.iter().map(|sender| sender.congestion.acked as f64);
    let total: f64 = delivered().sum();
    let share_min = delivered().fold(total, f64::min) * path.senders as f64 / total;
    Outcome { utilisation: total / rate / path.seconds, share_min, queue_max, gap_max }
}

/// The shortest election timeout of a replicated log.
const ELECTION_TIMEOUT: f64 = 0.180;

#[track_caller]
fn check(path: Path, holds: fn(&Outcome) -> bool) {
    let outcome = run(path);
    assert!(holds(&outcome), "{outcome:?} on {path:?}");
}

#[test]
fn senders_fill_any_link_and_delay_no_heartbeat_into_an_election() {
    for (mbit, round_trip) in [(2.0, 0.001), (2.0, 0.04), (10.0, 0.04), (5.0, 0.2), (100.0, 0.2)] {
        for senders in [1, 4] {
            check(path(mbit, round_trip, senders), |it| {
                it.utilisation > 0.9 && it.share_min > 0.7 && it.gap_max < ELECTION_TIMEOUT
            });
        }
    }
}

#[test]
fn a_far_and_fast_link_is_full_after_about_a_second() {
    check(Path { seconds: 3.0, ..path(100.0, 0.2, 1) }, |it| it.utilisation > 0.6);
}

#[test]
fn latecomers_get_their_share_and_the_queue_does_not_creep_up() {
    check(Path { seconds: 120.0, stagger: 3.3, ..path(2.0, 0.04, 4) }, |it| {
        it.share_min > 0.8 && it.queue_max < 0.1
    });
    check(path(2.0, 0.04, 8), |it| it.queue_max < 0.2);
}

#[test]
fn the_burst_of_a_token_bucket_is_not_taken_for_bandwidth() {
    for round_trip in [0.001, 0.04] {
        check(Path { bucket: 64e3, ..path(2.0, round_trip, 2) }, |it| it.gap_max < ELECTION_TIMEOUT);
    }
}

#[test]
fn jitter_and_a_queue_in_the_other_direction_cost_little() {
    check(Path { jitter: 0.01, ..path(100.0, 0.04, 2) }, |it| it.utilisation > 0.9);
    check(Path { jitter: 0.04, ..path(10.0, 0.04, 2) }, |it| it.utilisation > 0.75);
    check(Path { backward: |time| time % 8.0 * 0.02, ..path(10.0, 0.04, 2) }, |it| it.utilisation > 0.9);
}

#[test]
fn delay_that_others_cause_starves_no_sender() {
    let plain = Path { seconds: 60.0, ..path(10.0, 0.04, 2) };
    let new_route = |time| if time > 5.0 { 0.1 } else { 0.0 };
    let foreign_queue = |time| time % 8.0 * 0.05;
    let busy_receiver = |time: f64| (0.06 - time % 0.083).max(0.0);
    check(Path { forward: new_route, ..plain }, |it| it.utilisation > 0.8);
    check(Path { forward: foreign_queue, ..plain }, |it| it.utilisation > 0.6);
    check(Path { forward: busy_receiver, ..plain }, |it| it.utilisation > 0.4);
}

//! The bandwidth of nodes in a world: with latency, crashes, pauses, copies and the meter.

use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::{Context, Input, InputOf, NodeId};
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::{Access, Link, Meter, Sharing, Volume};
use seedbed_sim::{Drop, Loss, Setup};

use crate::puppet::{Log, MS, Message, Puppet, Seen, at, begin, constant, joined, run};

/// Four nodes that are 5 ms apart. A kilobyte takes a millisecond on an uplink.
fn setup(sharing: Sharing) -> Setup {
    let setup = joined(4, 1, Link::new(constant(5)));
    let access = Access { uplink: Some(8_000_000), downlink: Some(80_000_000), sharing };
    Setup { network: setup.network.clone().with_access(access), ..setup }
}

/// Node 1 sends 10 kB to itself, and 10, 20 and 30 kB to the nodes 0, 2 and 3.
fn fan_out(puppet: &mut Puppet, input: InputOf<Puppet>, cx: &mut Context<'_, Puppet>) {
    if puppet.me == NodeId(1) && matches!(input, Input::Start { .. }) {
        for (to, bytes) in [(1, 10_000), (0, 10_000), (2, 20_000), (3, 30_000)] {
            cx.send(NodeId(to), Message { claims: Some(bytes - HEADER_SIZE as u64), ..Message::new(0) });
        }
    }
}

/// When which node got a message, in milliseconds.
fn arrivals(log: &Log) -> Vec<(u64, u32)> {
    let arrivals = log.pick(|seen| if let Seen::Delivered { to, .. } = seen { Some(to.0) } else { None });
    arrivals.into_iter().map(|(at, node)| ((at + MS / 2) / MS, node)).collect()
}

#[test]
fn a_message_takes_its_transfer_and_then_the_latency() {
    let arrive = |sharing| arrivals(&run(setup(sharing), Vec::new(), at(1_000), fan_out).1);
    assert_eq!(arrive(Sharing::InOrder), [(0, 1), (15, 0), (35, 2), (65, 3)]);
    assert_eq!(arrive(Sharing::Fair), [(0, 1), (35, 0), (55, 2), (65, 3)]);
}

#[test]
fn a_crash_loses_what_has_not_left_and_frees_the_uplink() {
    for (sharing, first, again) in [(Sharing::InOrder, 15, [15, 35, 65]), (Sharing::Fair, 35, [35, 55, 65])] {
        let (node, crash_ms) = (NodeId(1), first - 2);
        let faults = vec![
            Timed { at: at(crash_ms), action: Action::Crash { node, loss: Loss::Nothing } },
            Timed { at: at(crash_ms + 1), action: Action::Restart { node } },
        ];
        let (world, log) = run(setup(sharing), faults, at(1_000), fan_out);
        assert_eq!(log.drops(), [(crash_ms * MS, Drop::Down); 2]);
        let mut others = arrivals(&log);
        others.retain(|(_, node)| *node != 1);
        let later = again.map(|ms| crash_ms + 1 + ms);
        assert_eq!(others, [(first, 0), (later[0], 0), (later[1], 2), (later[2], 3)], "{sharing:?}");
        assert_eq!(world.under_way(), 0);
    }
}

#[test]
fn what_a_step_has_sent_before_its_node_ends_does_leave() {
    let (_, log) = run(setup(Sharing::InOrder), Vec::new(), at(1_000), |puppet, input, cx| {
        fan_out(puppet, input, cx);
        if puppet.me == NodeId(1) {
            cx.halt("done");
        }
    });
    assert_eq!(arrivals(&log), [(15, 0), (35, 2), (65, 3)]);
}

#[test]
fn transfers_go_on_while_nodes_are_paused_or_down() {
    let faults = vec![
        Timed { at: at(1), action: Action::Pause { node: NodeId(0) } },
        Timed { at: at(1), action: Action::Pause { node: NodeId(1) } },
        Timed { at: at(1), action: Action::Crash { node: NodeId(2), loss: Loss::Nothing } },
    ];
    let (_, log) = run(setup(Sharing::InOrder), faults, at(1_000), fan_out);
    assert_eq!(arrivals(&log), [(0, 1), (65, 3)]);
    assert_eq!(log.drops(), [(35 * MS, Drop::Down)]);
}

#[test]
fn a_copy_in_the_middle_of_transfers_has_the_same_future() {
    let (mut world, mut log) = begin(setup(Sharing::Fair), fan_out);
    world.run_until(at(40), &mut log);
    let (mut copy, mut log_of_copy) = (world.clone(), log.clone());
    world.run_until(at(1_000), &mut log);
    copy.run_until(at(1_000), &mut log_of_copy);
    assert_eq!((arrivals(&log).len(), world.digest(), &log), (4, copy.digest(), &log_of_copy));
}

#[test]
fn the_meter_counts_what_goes_to_other_nodes_and_changes_no_event() {
    let plain = joined(4, 1, Link::new(constant(5)));
    let metered = Setup { network: plain.network.clone().with_meter(Meter::new(4, &[])), ..plain.clone() };
    let [plain, metered] = [plain, metered].map(|setup| run(setup, Vec::new(), at(1_000), fan_out).0);
    assert_eq!(plain.digest(), metered.digest());
    let meter = metered.network().meter().unwrap();
    assert_eq!(meter.from[1], Volume { messages: 3, bytes: 60_000 });
    assert_eq!(meter.to.iter().map(|volume| volume.bytes).collect::<Vec<_>>(), [10_000, 0, 20_000, 30_000]);
}

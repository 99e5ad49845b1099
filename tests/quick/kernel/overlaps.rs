//! Faults that overlap, touch, or come before a node's start, against a plain model of intervals.

use std::ops::Range;

use proptest::prelude::*;
use seedbed_contract::{ActiveFault, CommandId, Context, Duration, Input, InputOf, NodeId, View};
use seedbed_sim::fault::{Action, Generator, Kind, Schedule, Selector, Timed, When};
use seedbed_sim::{CpuModel, CrashPoint, Discipline, Loss, Setup, World};

use crate::puppet::{Log, MS, Message, Puppet, Seen, at, constant, ms, plain, unstarted};
use crate::statistics::pinned;

const NODE: NodeId = NodeId(0);
const ONLY: Selector = Selector::Index(0);
const CRASH: Kind = Kind::Crash(ONLY, Loss::Unsynced);
const PAUSE: Kind = Kind::Pause(ONLY);
const FULL: Kind = Kind::DiskFull(ONLY);

type Act = fn(&mut Puppet, InputOf<Puppet>, &mut Context<'_, Puppet>);

/// The times of the faults are in milliseconds.
fn started(setup: Setup, faults: &[(Kind, Range<u64>)], act: Act) -> (World<Puppet>, Log) {
    let generator = |(kind, span): &(Kind, Range<u64>)| Generator {
        kind: kind.clone(),
        when: When::At(vec![at(span.start)]),
        lasts: Some(constant(span.end - span.start)),
    };
    let mut world = unstarted(setup, act);
    let mut log = Log::default();
    if faults.iter().any(|(kind, _)| matches!(kind, Kind::Join { .. })) {
        world.expect_newcomers(&[NODE]);
    }
    world.set_faults(Schedule::new(faults.iter().map(generator).collect(), world.keys()));
    world.start(&mut log);
    (world, log)
}

/// Stores each command, and tells at each start how many it has found. The command 0 is not synced.
fn diarist(_: &mut Puppet, input: InputOf<Puppet>, cx: &mut Context<'_, Puppet>) {
    match input {
        Input::Start { log } => {
            cx.notify(log.len() as u64);
            cx.send_now(NODE, Message::new(0));
        }
        Input::Command { command: 0, .. } => cx.write(0),
        Input::Command { command, .. } => cx.persist(command),
        _ => {}
    }
}

/// The time of each restart, and the records that it has found, after this command at 5, 15 and 25 ms.
fn restarts(command: u64, faults: &[(Kind, Range<u64>)]) -> Vec<(u64, u64)> {
    let (mut world, mut log) = started(plain(1), faults, diarist);
    for time in [5, 15, 25] {
        world.command(at(time), NODE, CommandId(time), command);
    }
    world.run_until(at(100), &mut log);
    log.notices(0)[1..].iter().map(|(time, records)| (time / MS, *records)).collect()
}

proptest! {
    #![proptest_config(pinned(1_000))]

    #[test]
    fn a_node_is_down_paused_or_full_while_any_such_fault_covers_it(
        start in 0..3_u64,
        faults in prop::collection::vec((prop::sample::select(vec![CRASH, PAUSE, FULL]), 0..6_u64, 0..4_u64), 1..7),
    ) {
        let faults: Vec<_> = faults.into_iter().map(|(kind, from, lasts)| (kind, from..from + lasts)).collect();
        let covers = |kind: Kind, time| faults.iter().any(|fault| fault.0 == kind && fault.1.contains(&time));
        let setup = Setup { start: Some(constant(start)), ..plain(1) };
        let (mut world, mut log) = started(setup.clone(), &faults, diarist);
        for time in 0..10 {
            world.run_until(at(time) + Duration::from_micros(1), &mut log);
            let is_up = time >= start && !covers(CRASH, time);
            prop_assert_eq!(world.is_up(NODE), is_up, "at {} ms", time);
            prop_assert_eq!(world.is_frozen(NODE), is_up && covers(PAUSE, time), "at {} ms", time);
            prop_assert_eq!(View::faults(&world).contains(&ActiveFault::DiskFull(NODE)), covers(FULL, time));
        }
        for (time, ()) in log.pick(|seen| matches!(seen, Seen::Sent { .. }).then_some(())) {
            prop_assert!(!covers(CRASH, time / MS) && !covers(PAUSE, time / MS), "it runs at {} ns", time);
        }

        let mut again = unstarted(setup, diarist);
        again.set_faults(Schedule::concrete(world.fault_trace().to_vec()));
        again.start(&mut ());
        again.run_until(world.now(), &mut ());
        prop_assert_eq!(again.digest(), world.digest());
    }
}

#[test]
fn a_crash_strikes_the_disk_of_a_node_that_is_down() {
    let kill = || (Kind::Crash(ONLY, Loss::Nothing), 10..60);
    assert_eq!(restarts(0, &[kill()]), [(60, 1)]);
    assert_eq!(restarts(0, &[kill(), (CRASH, 20..30)]), [(60, 0)]);
    assert_eq!(restarts(1, &[kill(), (CRASH, 20..30)]), [(60, 1)]);
    assert_eq!(restarts(1, &[kill(), (Kind::Crash(ONLY, Loss::Everything), 20..70)]), [(70, 0)]);
}

#[test]
fn each_restore_puts_back_its_own_copy() {
    let restore = |span| (Kind::Restore(ONLY), span);
    assert_eq!(restarts(1, &[restore(10..30), restore(20..40)]), [(30, 1), (40, 2)]);
    assert_eq!(restarts(1, &[restore(10..40), restore(20..30)]), [(30, 2), (40, 1)]);
}

#[test]
fn the_end_of_a_crash_does_not_mend_a_failed_disk() {
    assert_eq!(restarts(1, &[(Kind::DiskError(ONLY), 1..1), (CRASH, 20..30)]), []);
}

#[test]
fn a_crash_within_a_step_adds_up_with_the_others() {
    for (other, restart) in [(10..20, 35), (10..50, 50)] {
        let (mut world, mut log) = started(plain(1), &[(CRASH, other)], diarist);
        let lasts = Some(ms(30));
        world.crash_at(CrashPoint {
            node: NODE,
            from: at(1),
            step: 1,
            effects: 0,
            loss: Loss::Unsynced,
            lasts,
        });
        world.command(at(5), NODE, CommandId(0), 1);
        world.run_until(at(100), &mut log);
        assert_eq!(log.notices(0), [(0, 0), (restart * MS, 0)]);
    }
}

#[test]
fn an_explicit_restart_overrides_all_outages() {
    let (mut world, mut log) =
        started(plain(1), &[(CRASH, 10..80), (CRASH, 20..90), (CRASH, 40..50)], diarist);
    world.run_until(at(30), &mut log);
    world.act(Action::Restart { node: NODE }, &mut log);
    world.run_until(at(100), &mut log);
    assert_eq!(log.notices(0), [(0, 0), (30 * MS, 0), (50 * MS, 0)]);
}

/// Found by the relations with `LAW_SEED=894517945`.
#[test]
fn a_pause_holds_a_node_that_is_leaving() {
    let faults = [(Kind::Leave(ONLY, ms(20)), 10..10), (PAUSE, 20..50)];
    let (mut world, mut log) = started(plain(1), &faults, diarist);
    world.run_until(at(40), &mut log);
    assert!(world.is_frozen(NODE));
}

#[test]
fn only_an_outage_that_lasts_until_the_join_concerns_a_newcomer() {
    let run = |faults: &[(Kind, Range<u64>)]| {
        let join = (Kind::Join { nodes: vec![NODE].into(), groups: 1 }, 30..1_000);
        let (mut world, mut log) = started(plain(1), &[faults, &[join]].concat(), diarist);
        world.run_until(at(100), &mut log);
        (log.notices(0)[0].0 / MS, world.digest())
    };
    assert_eq!(run(&[(CRASH, 10..20), (PAUSE, 0..30)]), run(&[]));
    assert_eq!(run(&[(CRASH, 10..20), (CRASH, 15..50)]).0, 50);
}

#[test]
fn the_initial_log_can_rot_before_the_start() {
    let mut world = unstarted(plain(1), diarist);
    world.set_initial_log([7].into());
    world.set_faults(Schedule::concrete(vec![Timed { at: at(0), action: Action::DiskRot { node: NODE } }]));
    world.start(&mut ());
    assert!(!world.is_up(NODE));
}

#[test]
fn each_drift_keeps_its_own_end() {
    let drift = |percent: i64, span| (Kind::ClockDrift(ONLY, percent * 10_000_000), span);
    // 10 % of 400 ms and 5 % of 100 ms; 10 % of 100 ms and 5 % of 600 ms.
    for (later, gain_ms) in [(200..300, 45), (200..800, 40)] {
        let (mut world, mut log) = started(plain(1), &[drift(10, 100..600), drift(5, later)], diarist);
        let before = world.clock(NODE);
        world.run_until(at(1_000), &mut log);
        assert_eq!(world.clock(NODE).since(before), ms(1_000 + gain_ms));
    }
}

#[test]
fn a_pause_stops_the_jobs() {
    for (discipline, ends) in [(Discipline::FirstCome, [30, 90]), (Discipline::ProcessorSharing, [70, 90])] {
        let setup = Setup { cpus: vec![CpuModel { discipline, ..CpuModel::default() }], ..plain(1) };
        let (mut world, mut log) =
            started(setup, &[(PAUSE, 5..25), (PAUSE, 35..65)], |_, input, cx| match input {
                Input::Start { .. } => [10, 30].into_iter().for_each(|cost| cx.run(cost * MS)),
                Input::Ran { job, .. } => cx.notify(job / MS),
                _ => {}
            });
        world.run_until(at(200), &mut log);
        assert_eq!(log.notices(0), [(ends[0] * MS, 10), (ends[1] * MS, 30)]);
    }
}

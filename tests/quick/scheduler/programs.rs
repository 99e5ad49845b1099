//! A program acts once at a time, whichever hubs are paused, cut off or restored. The checks find what version 9 does instead.

use seedbed_contract::{Duration, NodeId, Probe, Protocol, RunEvent, View};
use seedbed_core_tasks::cluster::{Cluster, Parameters, Reply, Submissions, WorkDistribution, WorkerSpec};
use seedbed_core_tasks::hub;
use seedbed_sim::Loss;
use seedbed_sim::fault::Action;

use crate::bench::Bench;
use crate::ground::{cut, ms, secs, setup};

fn farm(version: u16, replicas: u32, workers: u32, seed: u64) -> Bench {
    let mut bench = farm_before_upgrade(version, replicas, workers, seed);
    bench.eyes.probe.judge_earlier_versions();
    bench
}

fn farm_before_upgrade(version: u16, replicas: u32, workers: u32, seed: u64) -> Bench {
    let parameters = Parameters {
        hub: hub::Parameters { silence: secs(5), ..hub::Parameters::default() },
        worker: vec![WorkerSpec { tags: vec!["program:p".into()], ..WorkerSpec::default() }],
        replicas,
        heartbeat: ms(500),
        ..Parameters::default()
    };
    let mut bench = Bench::speaking(version, &parameters, setup(replicas + workers, seed));
    bench.run_for(secs(3));
    bench
}

fn program(millis: u64) -> Submissions {
    let work = WorkDistribution::Constant { of: ms(millis) };
    Submissions { work, program: Some("p".into()), ..Submissions::default() }
}

impl Bench {
    fn has_one_run_at_a_time(&self) -> bool {
        self.eyes.probe.holds("one-run-at-a-time", &self.world)
    }

    fn busy_worker(&self) -> u32 {
        let worker = |node: &u32| self.world.state(NodeId(*node)).and_then(Cluster::worker);
        [1, 2].into_iter().find(|node| worker(node).is_some_and(|it| it.running() == 1)).unwrap()
    }

    fn is_judged(&self, check: &str) -> bool {
        self.eyes.probe.not_judged(check, &self.world).is_none()
    }

    /// Cuts the worker of a long run off until another has replaced it.
    fn lose_busy_worker(&mut self) {
        self.ask(program(200_000), ms(1), 1);
        self.run_for(secs(1));
        let busy = self.busy_worker();
        self.act(cut(1, &[0], &[busy]));
        self.act(cut(2, &[busy], &[0]));
        self.run_for(secs(60));
        assert!(self.settle(secs(300)));
    }

    fn begun_runs(&self) -> u64 {
        self.eyes.probe.cases("one-run-at-a-time").unwrap()
    }
}

/// The leader is paused between an entry and its commit, and continues after two elections.
fn after_a_paused_leader(mut bench: Bench, seed: u64) -> Bench {
    let first = NodeId(bench.leader(ms(0)));
    bench.ask(program(200), ms(1), 1);
    bench.run_for(Duration::from_micros(500 + 100 * (seed % 25)));
    bench.act(Action::Pause { node: first });
    bench.run_for(secs(3));
    let second = (0..3)
        .map(NodeId)
        .filter(|node| *node != first)
        .find(|node| bench.world.state(*node).and_then(Cluster::hub).is_some_and(|hub| hub.leads()));
    let second = second.unwrap();
    bench.act(Action::Pause { node: second });
    bench.run_for(secs(1));
    bench.act(Action::Resume { node: second });
    bench.run_for(secs(1));
    bench.act(Action::Resume { node: first });
    bench.run_for(secs(2));
    assert!(bench.settle(secs(60)));
    bench
}

fn violated_checks(bench: Bench) -> Vec<String> {
    bench.finish().violations.into_iter().map(|violation| violation.check.to_string()).collect()
}

#[test]
fn a_replaced_hub_starts_no_finished_program() {
    let found = |version| {
        let benches = (0..60).map(|seed| after_a_paused_leader(farm(version, 3, 1, seed), seed));
        benches.flat_map(violated_checks).collect::<Vec<_>>()
    };
    assert!(found(9).iter().any(|check| check == "no-double-assignment"));
    assert_eq!(found(Cluster::VERSION), Vec::<String>::new());
}

#[test]
fn a_run_has_no_permit_left_when_another_replaces_it() {
    for (version, is_safe) in [(9, false), (Cluster::VERSION, true)] {
        let mut bench = farm(version, 1, 2, 0);
        bench.lose_busy_worker();
        assert_eq!((bench.begun_runs(), bench.has_one_run_at_a_time()), (2, is_safe));
    }
}

#[test]
fn a_fault_from_before_an_upgrade_is_neither_a_violation_nor_has_its_check_held() {
    for (version, is_judged) in [(9, false), (Cluster::VERSION, true)] {
        let mut bench = farm_before_upgrade(version, 1, 2, 0);
        bench.lose_busy_worker();
        assert_eq!((bench.has_one_run_at_a_time(), bench.is_judged("one-run-at-a-time")), (true, is_judged));
    }
    for seed in 0..60 {
        let has_second_start = !violated_checks(after_a_paused_leader(farm(9, 3, 1, seed), seed)).is_empty();
        let bench = after_a_paused_leader(farm_before_upgrade(9, 3, 1, seed), seed);
        assert_eq!(bench.is_judged("no-double-assignment"), !has_second_start, "seed {seed}");
        assert_eq!(violated_checks(bench), Vec::<String>::new());
    }
}

/// The hub has written the loss of the worker, and cannot commit it. Later entries keep the wait for the run from showing a stall.
#[test]
fn a_hub_whose_disk_hangs_renews_no_permit() {
    let mut bench = farm(Cluster::VERSION, 1, 2, 0);
    bench.ask(program(200_000), ms(1), 1);
    bench.run_for(secs(1));
    let busy = bench.busy_worker();
    bench.act(Action::DiskStall { node: NodeId(0), lasts: secs(70) });
    bench.act(cut(1, &[busy], &[0]));
    bench.ask(Submissions { program: Some("unknown".into()), ..program(1) }, ms(100), 700);
    bench.run_for(secs(7));
    bench.act(Action::Calm { number: 1 });
    bench.run_for(secs(80));
    assert_eq!((bench.begun_runs(), bench.has_one_run_at_a_time()), (2, true));
}

#[test]
fn a_restored_hub_is_obeyed_and_uses_no_number_twice() {
    for replicas in [1, 3] {
        let mut bench = farm(Cluster::VERSION, replicas, 1, 0);
        let hubs = || (0..replicas).map(NodeId);
        let restart = |bench: &mut Bench| {
            hubs().for_each(|node| bench.act(Action::Crash { node, loss: Loss::Nothing }));
            hubs().for_each(|node| bench.act(Action::Restart { node }));
            bench.run_for(secs(5));
        };
        for _ in 0..2 {
            bench.ask(program(2_000), ms(1), 1);
            bench.run_for(secs(1));
            hubs().for_each(|node| bench.act(Action::DiskCopy { node }));
            // The worker ends that task and another one, and hears of terms that the copies lack.
            (0..3).for_each(|_| restart(&mut bench));
            bench.ask(program(100), ms(1), 1);
            assert!(bench.settle(secs(60)));
            for node in hubs() {
                bench.act(Action::Crash { node, loss: Loss::Nothing });
                bench.act(Action::DiskRestore { node });
                bench.eyes.probe.on_event(
                    RunEvent::DiskReplaced { node },
                    &bench.world,
                    &mut bench.eyes.findings,
                );
            }
            restart(&mut bench);
            // The hubs lack the result of the first task, so the worker runs it again.
            assert!(bench.settle(secs(120)));
        }
        assert_eq!(bench.begun_runs(), 6);
        let numbers: Vec<u64> = bench
            .eyes
            .replies
            .iter()
            .filter_map(|reply| if let Reply::Submitted { first, .. } = reply { Some(first.0) } else { None })
            .collect();
        assert!(numbers.len() == 4 && numbers.is_sorted_by(|earlier, later| earlier < later), "{numbers:?}");
    }
}

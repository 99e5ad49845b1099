//! Three hubs: what happens when the leading one is cut off, killed, or loses its disk.

use seedbed_contract::{Duration, NodeId, View};
use seedbed_core_tasks::cluster::{Parameters, Submissions, WorkDistribution};
use seedbed_core_tasks::hub;
use seedbed_core_tasks::trust::{self, Validation};
use seedbed_sim::Loss;
use seedbed_sim::fault::Action;

use crate::bench::Bench;
use crate::ground::{cut, ms, secs, setup};

const HUBS: [u32; 3] = [0, 1, 2];

fn bench(seed: u64) -> Bench {
    let parameters = Parameters {
        hub: hub::Parameters { silence: secs(5), ..hub::Parameters::default() },
        trust: trust::Parameters { validation: Validation::None, ..trust::Parameters::default() },
        replicas: 3,
        heartbeat: secs(1),
        ..Parameters::default()
    };
    let mut bench = Bench::new(&parameters, setup(8, seed));
    bench.run_for(secs(3));
    bench
}

fn tasks(tasks: u32, seconds: u64) -> Submissions {
    let work = WorkDistribution::Constant { of: secs(seconds) };
    Submissions { tasks, work, ..Submissions::default() }
}

impl Bench {
    pub(crate) fn act(&mut self, action: Action) {
        self.world.act(action, &mut self.eyes);
    }

    /// Runs for the time `after`, and returns the hub that leads then.
    pub(crate) fn leader(&mut self, after: Duration) -> u32 {
        self.run_for(after);
        let leads =
            |node: &u32| self.world.state(NodeId(*node)).and_then(|it| it.hub()).is_some_and(|it| it.leads());
        HUBS.into_iter().find(leads).expect("a hub that leads")
    }
}

/// A hub that led before must not judge workers by what it heard then.
#[test]
fn a_hub_that_leads_again_declares_no_worker_lost() {
    for seed in 0..5 {
        let mut bench = bench(seed);
        let first = bench.leader(ms(0));
        // Each worker computes one for a minute.
        bench.ask(tasks(5, 60), ms(1), 1);
        bench.run_for(secs(1));
        let others: Vec<u32> = HUBS.into_iter().filter(|hub| *hub != first).collect();
        bench.act(cut(1, &[first], &others));
        bench.act(cut(2, &others, &[first]));
        let second = bench.leader(secs(2));
        assert_ne!(second, first);
        bench.act(Action::Calm { number: 1 });
        bench.act(Action::Calm { number: 2 });
        bench.run_for(secs(20));
        // The third one cannot win without the first one's vote, nor the other way round: either may lead now.
        bench.act(Action::Crash { node: NodeId(second), loss: Loss::Nothing });
        bench.leader(secs(2));
        assert!(bench.settle(secs(100)));
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![]);
        assert_eq!(findings.numbers["workers_lost"], 0.0, "seed {seed}");
        assert_eq!(findings.numbers["jobs_per_task"], 1.0, "seed {seed}");
    }
}

/// Node 0 may have been the only hub once. If it has lost its disk, it must not begin another log.
#[test]
fn a_hub_with_an_empty_disk_begins_no_second_log() {
    for seed in 0..5 {
        let mut bench = bench(seed);
        bench.ask(tasks(10, 1), ms(100), 5);
        bench.run_for(secs(2));
        bench.act(Action::Crash { node: NodeId(0), loss: Loss::Everything });
        bench.act(cut(1, &[0], &[1]));
        bench.act(Action::Restart { node: NodeId(0) });
        bench.ask(tasks(10, 1), ms(100), 5);
        bench.run_for(secs(5));
        assert!(bench.settle(secs(100)));
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![]);
        assert_eq!(findings.numbers["submitted"], 100.0, "seed {seed}");
    }
}

/// All hubs stop, and start with an empty disk in the place of the first one's. The others must not take its log for newer.
#[test]
fn hubs_that_start_together_keep_their_log_although_the_first_has_lost_its_disk() {
    for seed in 0..10 {
        let mut bench = bench(seed);
        bench.ask(tasks(10, 1), ms(100), 5);
        bench.run_for(secs(2));
        for hub in HUBS {
            let loss = if hub == 0 { Loss::Everything } else { Loss::Unsynced };
            bench.act(Action::Crash { node: NodeId(hub), loss });
        }
        for hub in HUBS {
            bench.act(Action::Restart { node: NodeId(hub) });
        }
        bench.run_for(secs(5));
        assert!(bench.settle(secs(100)));
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![]);
        assert_eq!(findings.numbers["submitted"], 50.0, "seed {seed}");
    }
}

/// A hub with an empty disk may have been the only one beside the leader that had an entry.
#[test]
fn a_hub_that_has_lost_its_disk_does_not_vote_before_it_knows_what_it_had() {
    for seed in 0..40 {
        let mut bench = bench(seed);
        let leader = bench.leader(ms(0));
        let wiped = NodeId((leader + 1) % 3);
        let behind = (leader + 2) % 3;
        bench.act(cut(1, &[leader], &[behind]));
        bench.act(cut(2, &[behind], &[leader]));
        bench.run_for(secs(1));
        bench.ask(tasks(10, 1), ms(10), 5);
        bench.run_for(ms(150 + 7 * seed));
        bench.act(Action::Crash { node: wiped, loss: Loss::Everything });
        bench.act(Action::Restart { node: wiped });
        bench.run_for(secs(5));
        assert!(bench.settle(secs(100)));
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![], "seed {seed}");
    }
}

/// Such a submission takes several entries of the log.
#[test]
fn a_long_submission_is_accepted_as_a_whole_whoever_crashes() {
    for seed in 0..5 {
        let mut bench = bench(seed);
        bench.ask(tasks(5_000, 0), ms(1), 3);
        bench.run_for(ms(seed + 1));
        bench.act(Action::Crash { node: NodeId(0), loss: Loss::Torn });
        bench.run_for(secs(5));
        assert!(bench.settle(secs(100)));
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![]);
        assert_eq!(findings.numbers["submitted"] % 5_000.0, 0.0, "seed {seed}");
    }
}

/// The hub believes for a while that workers go on which have started again, too. A task that all of them have lost is tried
/// again.
#[test]
fn a_running_task_survives_a_restart_of_the_whole_cluster() {
    let parameters = Parameters {
        hub: hub::Parameters { silence: ms(1500), ..hub::Parameters::default() },
        trust: trust::Parameters {
            validation: Validation::MFirst,
            matches: 2,
            ..trust::Parameters::default()
        },
        heartbeat: ms(500),
        ..Parameters::default()
    };
    for seed in 0..10 {
        let mut bench = Bench::new(&parameters, setup(5, seed));
        bench.run_for(secs(3));
        bench.ask(tasks(1, 30), ms(1), 1);
        bench.run_for(secs(5));
        for node in 0..5 {
            bench.act(Action::Crash { node: NodeId(node), loss: Loss::Unsynced });
        }
        for node in 0..5 {
            bench.act(Action::Restart { node: NodeId(node) });
        }
        assert!(bench.settle(secs(65)), "seed {seed}: the hub waits for `patience`");
        let findings = bench.finish();
        assert_eq!(findings.violations, vec![]);
        assert_eq!(findings.numbers["validated"], 1.0, "seed {seed}");
    }
}

//! The search and `why` on a protocol of another crate, whose probabilities are known.

use std::sync::Arc;

use seedbed::contract::*;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::explain::why;
use seedbed_runner::hunt::{Search, Target};
use seedbed_runner::registry::Registry;

use crate::fixture::Fixture;

seedbed::settings! {
    /// The game.
    struct Odds {
        /// One throw in N wins.
        sides: u64 = 2;
        /// The node panics after N wins.
        wins: u64 = 2;
    }
}

/// Throws once a second, until it loses.
#[derive(Clone, serde::Serialize)]
struct Coins {
    sides: u64,
    left: u64,
}

impl Protocol for Coins {
    const VERSION: u16 = 1;
    type Config = Odds;
    type Message = Never;
    type Timer = ();
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = u64;
    type Job = Never;
    type Outcome = Never;

    fn boot(odds: &Arc<Odds>, _: NodeId) -> Self {
        Self { sides: odds.sides, left: odds.wins }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        if let Input::Timer { .. } = input {
            if !cx.dice.chance(1, self.sides) {
                return;
            }
            self.left -= 1;
            assert!(self.left > 0, "all throws have won");
            cx.notify(self.left);
        }
        cx.set((), Duration::from_secs(1));
    }
}

impl Subject for Coins {
    type Settings = Odds;
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "coins";

    fn config(odds: &Odds, _: u32) -> Result<Odds, String> {
        Ok(odds.clone())
    }
}

const GAME: &str = "protocol = 'coins'\ncluster.nodes = 1\nhunt.faults = []\n";

fn with_target<T>(sides: u64, wins: u64, act: impl FnOnce(&Target<'_>) -> T) -> T {
    let (fixture, registry) =
        (Fixture::new(&format!("coins-{sides}")), Registry::default().with::<Coins>("coins"));
    fixture.write("game.toml", format!("{GAME}params = {{ sides = {sides}, wins = {wins} }}"));
    let experiment =
        Experiment::load(&fixture.path("game.toml"), &registry, Request::default()).expect("a scenario");
    act(&Target::new(&experiment, &experiment.points[0], &registry).expect("a target"))
}

#[test]
fn four_unlikely_events_take_a_twentieth_of_the_runs_of_plain_seeds() {
    with_target(20, 4, |target| {
        for seed in 0..10 {
            let mut search = Search::new(target, seed);
            while search.advance(20_u64.pow(4) / 20) && search.findings.is_empty() {}
            assert_eq!(search.findings.len(), 1, "seed {seed}");
        }
    });
}

#[test]
fn two_coins_give_a_quarter_a_half_and_all() {
    let case = with_target(2, 2, |target| {
        (0..100).map(|seed| target.seed(seed)).find(|case| case.failure().is_some())
    });
    let mut quarters: Vec<_> =
        why(&case.unwrap(), 2000).unwrap().iter().map(|row| (row.failed + 50) / 100 * 5).collect();
    quarters.dedup();
    assert_eq!(quarters, [25, 50, 100]);
}

#[test]
#[should_panic(expected = "all throws have won")]
fn a_test_fails_with_the_shrunk_scenario() {
    seedbed::hunt::<Coins>(Fixture::new("coins").write("game.toml", GAME).path("game.toml"), 100);
}

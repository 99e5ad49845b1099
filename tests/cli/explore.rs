//! `explore` on Raft, and on a protocol whose numbers of states are published.

use std::sync::Arc;

use seedbed::contract::*;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::hunt::Target;
use seedbed_runner::registry::Registry;

use crate::fixture::Fixture;

seedbed::settings! {
    /// The game.
    struct Rally {
        /// Each node takes N messages.
        most: u64 = 1;
    }
}

/// Node 0 sends a number, node 1 sends it back, and node 0 sends the next one.
#[derive(Clone, serde::Serialize)]
struct PingPong {
    most: u64,
    taken: u64,
}

#[derive(Clone, Debug, serde::Deserialize, Eq, Hash, PartialEq, serde::Serialize)]
struct Ball(u64);
impl Wire for Ball {}

impl Protocol for PingPong {
    const VERSION: u16 = 1;
    type Config = Rally;
    type Message = Ball;
    type Timer = Never;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(rally: &Arc<Rally>, _: NodeId) -> Self {
        Self { most: rally.most, taken: 0 }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } if cx.me == NodeId(0) => cx.send(NodeId(1), Ball(0)),
            Input::Message { from, message: Ball(number), .. }
                if number == self.taken && number < self.most =>
            {
                self.taken += 1;
                cx.send(from, Ball(number + u64::from(from.0)));
            }
            _ => {}
        }
    }
}

impl Subject for PingPong {
    type Settings = Rally;
    type Load = ();
    type Probe = Umpire;
    const ABOUT: &'static str = "ping-pong";

    fn config(rally: &Rally, _: u32) -> Result<Rally, String> {
        Ok(rally.clone())
    }

    fn checks() -> Vec<Check> {
        vec![Check { name: "ends", about: "the rally is over when the run ends" }]
    }
}

/// Source: the tests of stateright's actor model. There, a boundary leaves out the state after the last message. Here, that
/// message is ignored, and so a network without duplicates has one state more than the published 11.
#[test]
fn ping_pong_has_the_states_that_stateright_counts() {
    let (fixture, registry) = (Fixture::new("ping-pong"), Registry::default().with::<PingPong>("ping-pong"));
    for (most, is_rough, states) in [(1, true, 14), (5, true, 4094), (5, false, 11 + 1)] {
        let bounds = format!("explore = {{ lossy = {is_rough}, duplicates = {is_rough} }}");
        fixture.write(
            "a.toml",
            format!("protocol = 'ping-pong'\ncluster.nodes = 2\nparams.most = {most}\n{bounds}"),
        );
        let experiment = Experiment::load(&fixture.path("a.toml"), &registry, Request::default()).unwrap();
        let found = Target::new(&experiment, &experiment.points[0], &registry).unwrap().explore().unwrap();
        assert_eq!((found.states, found.is_complete), (states, true));
        assert!(found.checks.is_empty(), "a promise about the end of a run is not judged");
    }
}

#[test]
fn a_vote_before_the_disk_needs_a_crash_and_has_a_short_counterexample() {
    let fixture = Fixture::new("explore");
    fixture.write(
        "a.toml",
        "protocol = 'raft'\ncluster.nodes = 3\nexplore = { timers = 2, crashes = 1, depth = 7 }\ncheck = [{ check = 'one-vote-per-term' }]",
    );
    let flaw = "params.flaw=vote-before-disk";
    for (sets, code, said) in [
        (
            &[flaw][..],
            1,
            "n1 crashes, and starts again\n    5  n1 gets the timeout Election\n    6  n1 syncs",
        ),
        (&[flaw, "explore.crashes=0"], 0, "one-vote-per-term"),
        (&[], 0, "incomplete, all runs of up to 7 events"),
        (&["explore.timers=1", "explore.crashes=0", "explore.depth=99"], 0, "no state is left"),
        (&["params.stickiness=true", "params.pre_vote=true"], 2, "depend on the clock"),
        (&["cluster.nodes=33"], 2, "at most 32 nodes"),
    ] {
        let done = fixture
            .seedbed(["explore", "a.toml"].into_iter().chain(sets.iter().flat_map(|set| ["--set", set])));
        assert!(
            done.code == code && (done.out.contains(said) || done.err.contains(said)),
            "{sets:?}: {done:?}"
        );
    }
}

#[test]
fn checks_that_are_not_judged_are_named_and_none_judged_is_a_failure() {
    let fixture = Fixture::new("unjudged");
    let others =
        "{ eventually = 'one-leader' }, { metric = 'sent < 9' }, { always = 'settles', from = '1s' }";
    for (first, code) in [("{ check = 'one-vote-per-term' }, ", 0), ("", 2)] {
        let start = "protocol = 'raft'\ncluster.nodes = 2\nrun.heal = '1s'\nexplore.timers = 1";
        fixture.write("a.toml", format!("{start}\ncheck = [{first}{others}]"));
        let told = fixture.seedbed(["explore", "a.toml"]);
        assert_eq!((told.code, told.err.contains("judged none")), (code, code == 2), "{told:?}");
        for check in ["eventually one-leader", "sent < 9", "always settles"] {
            assert!(told.out.contains(&format!("{check}: not judged")), "{told:?}");
        }
    }
}

/// Reports, when the run ends, a rally that is not over.
#[derive(Clone)]
struct Umpire;

impl Probe<PingPong> for Umpire {
    fn new(_: &Rally, _: u32) -> Self {
        Self
    }

    fn observe(
        &mut self,
        what: Observation<'_, PingPong>,
        view: &dyn View<PingPong>,
        findings: &mut Findings,
    ) {
        let is_over = view.state(NodeId(0)).is_some_and(|node| node.taken == node.most);
        if matches!(what, Observation::End) && !is_over {
            findings.violation("ends", view.now(), || "the rally is not over".into());
        }
    }
}

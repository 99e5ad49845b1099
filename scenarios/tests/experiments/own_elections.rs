//! Elections that a user writes in Rust: the template, the rules for steps and votes, and a world that a test drives.

#[path = "../../../framework/template/election/algorithm.rs"]
mod template;

use std::panic::{UnwindSafe, catch_unwind};
use std::sync::Arc;

use seedbed::Referee;
use seedbed::contract::ready::Vote;
use seedbed::contract::{
    Check, Context, Declarations, Duration, Effect, Input, InputOf, NodeId, Subject, Time, Wire,
};
use seedbed_core_elections::custom::{Config, Election, Node};
use seedbed_sim::{JobRunner, Setup, World};
use serde::{Deserialize, Serialize};

pub(crate) fn message_of(test: impl FnOnce() + UnwindSafe) -> String {
    *catch_unwind(test).expect_err("the test must fail").downcast().unwrap()
}

#[test]
fn the_template_passes_its_test_and_its_scenario() {
    type Mine = Node<template::MyAlgorithm>;
    seedbed::property_test::<Mine>("my-algorithm", 100);
    let registry = |name| seedbed_full::protocols::built_in().with::<Mine>(name);
    seedbed::Check::of_file("../framework/template/election/scenario.toml".as_ref(), registry)
        .quick()
        .seeds(0..2);
}

seedbed::settings! {
    /// The planted bugs.
    struct Bugs {
        /// Votes are not persisted.
        forgets: bool = false;
        /// A node leads without a majority.
        usurps: bool = false;
        /// A candidate sets no timer.
        sleeps: bool = false;
        /// A leader believes in a lease that never ends.
        clings: bool = false;
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Message {
    Ask(u64),
    Grant(u64),
    Beat(u64),
}

impl Wire for Message {}

/// A node votes for the first that tells it of a term.
#[derive(Clone, Default, Serialize)]
struct Voting {
    term: u64,
    /// A bit for each voter.
    votes: u64,
    leads: bool,
    leader: Option<NodeId>,
}

const KEEPS_TIMER: Check = Check { name: "keeps-timer", about: "a timer that fires is set again" };

impl Election for Voting {
    type Params = Bugs;
    type Message = Message;
    type Timer = ();
    type Record = u64;

    fn step(&mut self, input: InputOf<Node<Self>>, config: &Config<Bugs>, cx: &mut Context<'_, Node<Self>>) {
        let me = cx.me;
        let others = (0..config.nodes).map(NodeId).filter(|node| *node != me);
        match input {
            Input::Start { log } => {
                self.term = log.last().copied().filter(|_| !config.params.forgets).unwrap_or(0)
            }
            Input::Timer { .. } if self.leads => others.for_each(|to| cx.send(to, Message::Beat(self.term))),
            Input::Timer { .. } => {
                *self =
                    Self { term: self.term + 1, votes: 1 << me.0, leads: config.params.usurps, leader: None };
                cx.persist(self.term);
                others.filter(|_| !self.leads).for_each(|to| cx.send(to, Message::Ask(self.term)));
                if config.params.sleeps {
                    return;
                }
            }
            Input::Message { from, message: Message::Ask(term), .. } if term > self.term => {
                *self = Self { term, ..Self::default() };
                cx.persist(term);
                cx.send(from, Message::Grant(term));
            }
            Input::Message { from, message: Message::Grant(term), .. }
                if term == self.term && self.votes != 0 =>
            {
                self.votes |= 1 << from.0;
                self.leads = self.votes.count_ones() > config.nodes / 2;
            }
            Input::Message { from, message: Message::Beat(term), .. }
                if term >= self.term && !config.params.usurps =>
            {
                *self = Self { term, leader: Some(from), ..Self::default() };
            }
            _ => return,
        }
        let wait = Duration::from_millis(if self.leads { 30 } else { 150 });
        cx.set_within((), wait..wait * 2);
    }

    fn role(&self) -> &'static str {
        if self.leads { "leader" } else { "follower" }
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    fn term(&self) -> u64 {
        self.term
    }

    fn declarations() -> Declarations<Node<Self>> {
        Declarations::<Node<Self>>::default()
            .with_votes(|message| match *message {
                Message::Ask(term) => Some(Vote::ForSender { term }),
                Message::Grant(term) => Some(Vote::ForReceiver { term }),
                Message::Beat(_) => None,
            })
            .with_rising_terms()
            .with_quorums(|node, nodes| nodes.len() > node.configuration().nodes as usize / 2)
            .with_leases(|node| {
                (node.election.leads && node.configuration().params.clings).then_some(Time(u64::MAX))
            })
            .with_rule(KEEPS_TIMER, |step| {
                !matches!(step.input, Input::Timer { .. })
                    || step.effects.iter().any(|effect| matches!(effect, Effect::SetTimer { .. }))
            })
    }
}

/// Crashes cut off steps before their timers, and take back votes that wait for the disk.
#[test]
fn the_rules_give_no_false_alarm() {
    seedbed::property_test::<Node<Voting>>("voting", 300);
}

#[test]
fn one_call_finds_a_broken_rule_and_tells_its_story() {
    for (bug, check, other) in [
        ("params.forgets", "votes for", "terms-never-go-back"),
        ("params.forgets", "has restarted in term 0", "one-vote-per-term"),
        ("params.sleeps", "keeps-timer", "one-vote-per-term"),
        ("params.clings", "gets a lease while", "one-vote-per-term"),
    ] {
        let test = || {
            seedbed::Check::of_protocol::<Node<Voting>>("voting")
                .set(bug, true)
                .set(
                    "unchecked",
                    format!(r#"[{{ check = "one-leader-per-term" }}, {{ check = "{other}" }}]"#),
                )
                .hunt(100)
        };
        let message = message_of(test);
        assert!([check, "\n  1. ", " replay "].iter().all(|part| message.contains(part)), "{message}");
    }
}

#[test]
fn a_run_warns_that_nobody_names_a_leader_unless_faults_explain_it() {
    let registry = seedbed_full::protocols::built_in().with::<Node<Voting>>("voting");
    let warns = |faults: &str| {
        let scenario = "protocol = 'voting'\ncluster.nodes = 3\nrun.duration = '5s'\nparams.usurps = true";
        let experiment = crate::probes::experiment_with(&registry, scenario, &[("fault", faults)]);
        let tables = seedbed_runner::batch::run_all(&experiment, &|_| ()).tables;
        tables.warnings().any(|warning| warning.contains("named a leader"))
    };
    assert!(warns("[]"));
    assert!(warns(
        "[{ kind = 'pause', target = '0', at = '0s' }, { kind = 'cut', at = '3s', from = '1', to = '2' }]"
    ));
    assert!(!warns("[{ kind = 'partition', sides = ['0', '1'], at = '0s' }]"));
}

#[test]
fn a_referee_judges_a_world_that_a_test_drives() {
    let judged = |bugs: Bugs, seconds| {
        let config = Arc::new(Node::<Voting>::config(&bugs, 3).unwrap());
        let mut world = World::<Node<Voting>>::new(
            config,
            Setup { nodes: 3, ..Setup::default() },
            JobRunner::registered(),
        );
        let mut referee = Referee::new(&world);
        world.start(&mut referee);
        world.run_until(Time::ZERO + Duration::from_secs(seconds), &mut referee);
        (referee.holds("one-leader", &world), referee.verdict(&world))
    };
    assert_eq!(judged(Bugs::default(), 3), (true, Ok(vec!["no-two-leases"])));
    let without_cases =
        vec!["one-leader-per-term", "one-vote-per-term", "no-two-leases", "terms-never-go-back"];
    assert_eq!(judged(Bugs::default(), 0), (false, Ok(without_cases)));
    assert!(
        judged(Bugs { usurps: true, ..Bugs::default() }, 3).1.unwrap_err().starts_with("one-leader-per-term")
    );
    assert!(judged(Bugs { sleeps: true, ..Bugs::default() }, 3).1.unwrap_err().starts_with("keeps-timer"));
}

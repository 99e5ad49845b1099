//! Stateful clients, and the built-in checks of an ordinary protocol.

use std::sync::Arc;

use seedbed::Registration;
use seedbed::contract::ready::{self, Claim};
use seedbed::contract::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::registry::Registry;
use serde::{Deserialize, Serialize};

use crate::fixture::{Setting, run_until, violations};

seedbed::choice! {
    /// What a node does with a command.
    pub(crate) enum Habit {
        /// All nodes but the last send the client on to the next one.
        Redirect,
        /// Each node replies with the half of its number.
        Disagree,
        /// The node replies with the positions 1, 2 and 3.
        Stream,
        /// It leaves out position 2.
        Skip,
        /// The node replies only if it has heard from all nodes within the last 200 ms.
        NeedAll,
    }
}

seedbed::settings! {
    /// The nodes.
    pub(crate) struct Parameters {
        /// What they do.
        habit: Habit = Habit::Redirect;
    }
}

seedbed::settings! {
    /// The clients.
    pub(crate) struct Load {
        /// They read a stream.
        reads: bool = false;
    }
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Reply {
    Item(u64),
    Try(NodeId),
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Heartbeat;
impl Wire for Heartbeat {}

#[derive(Clone, Serialize)]
pub(crate) struct Server {
    #[serde(skip)]
    habit: Habit,
    heard: Vec<Time>,
    waiting: Vec<CommandId>,
}

impl Protocol for Server {
    const VERSION: u16 = 1;
    type Config = (Habit, u32);
    type Message = Heartbeat;
    type Timer = ();
    type Command = ();
    type Reply = Reply;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, _: NodeId) -> Self {
        Self { habit: config.0, heard: vec![Time::ZERO; config.1 as usize], waiting: Vec::new() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let nodes = self.heard.len() as u32;
        match (input, self.habit) {
            (Input::Command { id, .. }, Habit::Redirect) if cx.me.0 + 1 < nodes => {
                cx.reply(id, Reply::Try(NodeId(cx.me.0 + 1)))
            }
            (Input::Command { id, .. }, Habit::Redirect | Habit::Disagree) => {
                cx.reply(id, Reply::Item((cx.me.0 / 2).into()))
            }
            (Input::Command { id, .. }, Habit::Stream) => {
                (1..=3).for_each(|position| cx.reply(id, Reply::Item(position)))
            }
            (Input::Command { id, .. }, Habit::Skip) => {
                [1, 3].into_iter().for_each(|position| cx.reply(id, Reply::Item(position)))
            }
            (Input::Command { id, .. }, Habit::NeedAll) => self.waiting.push(id),
            (Input::Start { .. } | Input::Timer { .. }, Habit::NeedAll) => {
                (0..nodes).for_each(|node| cx.send(NodeId(node), Heartbeat));
                cx.set((), Duration::from_millis(100));
            }
            (Input::Message { from, .. }, _) => self.heard[from.0 as usize] = cx.now,
            _ => {}
        }
        if self.heard.iter().all(|heard| cx.now.since(*heard) < Duration::from_millis(200)) {
            self.waiting.drain(..).for_each(|id| cx.reply(id, Reply::Item(0)));
        }
    }
}

/// Reads a stream up to position 3.
#[derive(Clone)]
struct Reader;

impl Client<Server> for Reader {
    fn step(&mut self, input: ClientInput<Reply>, cx: &mut ClientContext<'_, Server>) {
        match input {
            ClientInput::Begin => cx.send(NodeId(0), ()),
            ClientInput::Reply { reply: Reply::Item(position), .. } => {
                cx.claim(Claim::Feed { reader: cx.turn.number, position });
                if position == 3 {
                    cx.finish(Reply::Item(position));
                }
            }
            _ => cx.give_up(),
        }
    }
}

impl Subject for Server {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ();
    const ABOUT: &'static str = "answers in several ways";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Self::Config, String> {
        Ok((parameters.habit, nodes))
    }
    fn checks() -> Vec<Check> {
        vec![ready::NO_GAPS]
    }
    fn conditions() -> Vec<Check> {
        vec![ready::ANSWERED, ready::PROGRESS]
    }
    fn command(_: &Load, _: Turn, _: &mut Dice<'_>) -> Option<()> {
        Some(())
    }
    fn client(load: &Load) -> Option<Box<dyn Client<Self>>> {
        load.reads.then(|| Box::new(Reader) as _)
    }
    fn answer(reply: &Reply) -> Answer {
        if matches!(reply, Reply::Item(_)) { Answer::Done } else { Answer::Failed }
    }
    fn redirect(reply: &Reply) -> Option<NodeId> {
        if let Reply::Try(node) = reply { Some(*node) } else { None }
    }
}

pub(crate) fn registry() -> Registry {
    Registration::<Server>::default().add_to(Registry::default(), "it")
}

/// Five operations in a cluster of three nodes, with these further keys of the workload.
fn five(habit: &str, keys: &str, more: &str) -> String {
    let workload = format!(
        "workload = {{ kind = 'constant', every = '10ms', start = '300ms', count = 5, timeout = '700ms', {keys} }}"
    );
    format!("cluster.nodes = 3\nrun.duration = '1200ms'\nparams.habit = '{habit}'\n{workload}\n{more}")
}

fn run_five(engine: Engine, habit: &str, keys: &str, more: &str) -> RunOutcome {
    run_until(engine, registry, &five(habit, keys, more), |outcome| {
        outcome.findings.numbers["answered"] >= 5.0
    })
}

fn answered(engine: Engine, habit: &str, keys: &str, more: &str) -> f64 {
    run_five(engine, habit, keys, more).findings.numbers["answered"]
}

#[test]
fn a_client_follows_redirects_as_far_as_its_attempts_reach() {
    assert_eq!(answered(Engine::Sim, "redirect", "to = '0', attempts = 2", ""), 0.0);
    for engine in [Engine::Sim, Engine::Real] {
        assert_eq!(answered(engine, "redirect", "to = '0', attempts = 3", ""), 5.0);
    }
}

#[test]
fn a_client_tries_again_after_silence_and_after_a_refusal() {
    let crash = "fault = [{ kind = 'crash', target = '0', at = '1ms', lasts = '500ms' }]";
    assert_eq!(answered(Engine::Sim, "disagree", "to = '0'", crash), 0.0);
    assert_eq!(answered(Engine::Sim, "disagree", "to = '0', attempts = 9", crash), 5.0);
    assert!(answered(Engine::Sim, "disagree", "loss = 0.6", "") < 5.0);
    assert_eq!(answered(Engine::Sim, "disagree", "loss = 0.6, attempts = 99, patience = '5ms'", ""), 5.0);
}

#[test]
fn a_quorum_needs_equal_replies_of_different_nodes() {
    assert_eq!(answered(Engine::Sim, "disagree", "to = 'all', quorum = 2", ""), 5.0);
    assert_eq!(
        answered(Engine::Sim, "disagree", "to = 'all', quorum = 3, attempts = 9, patience = '5ms'", ""),
        0.0
    );
    for keys in ["quorum = 2", "to = 'all', quorum = 4"] {
        assert!(Setting::try_new(registry(), &five("disagree", keys, "")).err().unwrap().contains("quorum"));
    }
}

#[test]
fn a_client_reads_a_stream_and_its_gap_is_a_violation() {
    for engine in [Engine::Sim, Engine::Real] {
        for (habit, gaps) in [("stream", 0), ("skip", 5)] {
            let outcome = run_five(engine, habit, "command.reads = true", "");
            assert_eq!(
                (outcome.findings.numbers["answered"], violations(&outcome).len()),
                (5.0, gaps),
                "{engine:?}"
            );
        }
    }
}

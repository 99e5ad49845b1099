//! A small protocol for the tests of Byzantine nodes and populations: one round of votes on the first command, and greetings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed::contract::ready::{self, Claim};
use seedbed::contract::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::registry::Registry;
use serde::{Deserialize, Serialize};

use crate::fixture::Setting;

seedbed::settings! {
    /// Its parameters.
    pub struct Parameters {
        /// The time until a node greets node 0. Default: it does not.
        greets_after: Option<RandomDuration> = None;
        /// Whether a node panics when it gets a proposal.
        panics: bool = false;
    }
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Message {
    Propose(u64),
    Vote(u64),
    Hello,
    Goodbye,
}

impl Wire for Message {
    fn size(&self) -> u64 {
        if *self == Self::Hello { 100_000 } else { 0 }
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Timer {
    Greet,
    Leave,
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Notice {
    Decided(u64),
    Got(NodeId, Message),
    Started { has_voted: bool },
}

/// Node 0 proposes its first command. Each node votes for the first proposal, and decides with more than two thirds of all votes.
/// That is safe while less than a third of the nodes lie.
#[derive(Clone, Serialize)]
pub(crate) struct Voting {
    #[serde(skip)]
    config: Arc<(Parameters, u32)>,
    has_proposed: bool,
    has_voted: bool,
    votes: BTreeMap<u64, BTreeSet<NodeId>>,
}

impl Protocol for Voting {
    const VERSION: u16 = 1;
    const LIES: &'static [&'static str] = &["parity"];
    type Config = (Parameters, u32);
    type Message = Message;
    type Timer = Timer;
    type Command = u64;
    type Reply = u64;
    type Record = Message;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, _: NodeId) -> Self {
        Self { config: config.clone(), has_proposed: false, has_voted: false, votes: BTreeMap::new() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let (parameters, nodes) = &*self.config;
        let broadcast = |cx: &mut Context<'_, Self>, message: Message| {
            cx.persist(message.clone());
            (0..*nodes).for_each(|to| cx.send(NodeId(to), message.clone()));
        };
        match input {
            Input::Start { log } => {
                self.has_proposed = log.iter().any(|record| matches!(record, Message::Propose(_)));
                self.has_voted = log.iter().any(|record| matches!(record, Message::Vote(_)));
                cx.notify(Notice::Started { has_voted: self.has_voted });
                if let Some(after) = &parameters.greets_after {
                    let after = cx.dice.draw(after);
                    cx.set(Timer::Greet, after);
                }
                if cx.is_newcomer() {
                    let contact = cx.contact().unwrap();
                    cx.send(contact, Message::Hello);
                }
            }
            Input::Timer { timer: Timer::Greet } => cx.send(NodeId(0), Message::Hello),
            Input::Timer { timer: Timer::Leave } => broadcast(cx, Message::Goodbye),
            Input::Command { id, command } => {
                if cx.me.0 == 0 && !std::mem::replace(&mut self.has_proposed, true) {
                    broadcast(cx, Message::Propose(command));
                }
                cx.reply(id, command);
            }
            Input::Message { from, message, .. } => {
                cx.notify(Notice::Got(from, message.clone()));
                match message {
                    Message::Propose(value) if !std::mem::replace(&mut self.has_voted, true) => {
                        assert!(!parameters.panics, "a proposal");
                        broadcast(cx, Message::Vote(value));
                    }
                    Message::Vote(value) => {
                        let voters = self.votes.entry(value).or_default();
                        if voters.insert(from) && voters.len() as u32 == 2 * nodes / 3 + 1 {
                            cx.notify(Notice::Decided(value));
                        }
                    }
                    _ => {}
                }
            }
            Input::Full { .. } => cx.halt("the disk is full"),
            _ => {}
        }
    }

    fn leave_timer() -> Option<Timer> {
        Some(Timer::Leave)
    }

    fn lie(&self, _: &str, to: NodeId, message: Message, _: &mut Dice<'_>) -> Vec<Message> {
        let parity = u64::from(to.0 % 2);
        match message {
            Message::Propose(_) => vec![Message::Propose(parity)],
            Message::Vote(_) => vec![Message::Vote(parity)],
            other => vec![other],
        }
    }
}

impl Subject for Voting {
    type Settings = Parameters;
    type Load = ();
    type Probe = Diary;
    const ABOUT: &'static str = "votes once";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Self::Config, String> {
        Ok((parameters.clone(), nodes))
    }
    fn metrics() -> Vec<Metric> {
        vec![Metric::word("diary", "all that the probe has seen")]
    }
    fn checks() -> Vec<Check> {
        vec![ready::AGREEMENT]
    }
    fn conditions() -> Vec<Check> {
        vec![Check { name: "all-voted", about: "each node that is not left down has voted" }]
    }
    fn claim(notice: &Notice) -> Option<Claim> {
        let Notice::Decided(value) = *notice else { return None };
        Some(Claim::Agree { topic: "round", key: 0, value })
    }
    fn command(_: &(), turn: Turn, _: &mut Dice<'_>) -> Option<u64> {
        Some(turn.number)
    }
}

/// Writes a line for each notice and for each end of a life, such as `1001ms n2 Decided(7)`.
#[derive(Clone, Default)]
pub(crate) struct Diary(String);

impl Probe<Voting> for Diary {
    fn new(_: &(Parameters, u32), _: u32) -> Self {
        Self::default()
    }

    fn observe(&mut self, what: Observation<'_, Voting>, view: &dyn View<Voting>, findings: &mut Findings) {
        let ms = view.now().since(Time::ZERO).as_millis();
        match what {
            Observation::Notice { node, notice: Notice::Got(from, message) } => {
                self.0 += &format!("{ms}ms {node} gets {message:?} from {from}\n");
            }
            Observation::Notice { node, notice } => self.0 += &format!("{ms}ms {node} {notice:?}\n"),
            Observation::Down { node } => self.0 += &format!("{ms}ms {node} is down\n"),
            Observation::End => findings.word("diary", self.0.clone()),
            _ => {}
        }
    }

    fn holds(&self, _: &str, view: &dyn View<Voting>) -> bool {
        let mut judged = (0..view.nodes()).map(NodeId).filter(|node| !view.is_left_down(*node));
        judged.all(|node| view.state(node).is_some_and(|state| state.has_voted))
    }
}

/// Unless the scenario says otherwise, syncs take no time, so the times of the diary are those of the network.
pub(crate) fn setting(scenario: &str) -> Result<Setting, String> {
    let disk = if scenario.contains("disk.sync") { "" } else { "disk.sync = '0s'\n" };
    Setting::try_new(Registry::default().with::<Voting>("it"), &format!("{disk}{scenario}"))
}

pub(crate) fn run(scenario: &str) -> RunOutcome {
    setting(scenario).unwrap_or_else(|report| panic!("{report}")).run(Engine::Sim)
}

/// The lines of the diary that contain this text.
pub(crate) fn lines<'a>(outcome: &'a RunOutcome, text: &str) -> Vec<&'a str> {
    outcome.findings.words["diary"].lines().filter(|line| line.contains(text)).collect()
}

pub(crate) fn assert_refused(scenario: &str, reason: &str) {
    let refusal = setting(scenario).err().unwrap_or_else(|| panic!("accepted: {scenario}"));
    assert!(refusal.contains(reason), "{refusal}");
}

//! An election of your own. Implement [`Election`], and register [`Node`] as a protocol. `seedbed new --election` writes an example.
//!
//! It gets the metrics, conditions and raw table of the built-in elections, and answers [`Command::WhoLeads`].

use std::sync::Arc;

use seedbed_contract::ready::{Claim, ONE_LEADER_PER_TERM};
use seedbed_contract::settings::{Problem, Setting, Span};
use seedbed_contract::{
    Answer, Check, Context, Data, Declarations, Dice, FaultKind, Following, Input, InputOf, Never, NodeId,
    Protocol, Subject, Turn, Wire,
};
use serde::Serialize;

use crate::{Ask, Command, Load, Notice, ROLES, Reply, leaderless_reason};

/// The state of one node, which begins each life as its default. The types mean what those of [`Protocol`] mean.
pub trait Election: Clone + Default + Serialize + Send + 'static {
    /// Raise it after each change of the messages or the records.
    const VERSION: u16 = 1;
    /// The keys of `[params]`, or `()`.
    type Params: Setting + Default + Clone + Send + Sync + 'static;
    /// What nodes send to each other.
    type Message: Wire;
    /// The names of the timers, or `()` for a single one.
    type Timer: Data + Copy;
    /// What a node must remember after a crash, or [`Never`].
    type Record: Data;

    /// Handles any input but a command.
    fn step(
        &mut self,
        input: InputOf<Node<Self>>,
        config: &Config<Self::Params>,
        cx: &mut Context<'_, Node<Self>>,
    );

    /// `leader`, `candidate` or `follower`.
    fn role(&self) -> &'static str;

    /// The leader that this node knows.
    fn leader(&self) -> Option<NodeId>;

    /// The node's term, from 1. The check `one-leader-per-term` then applies. By default, 0: the algorithm has no terms.
    fn term(&self) -> u64 {
        0
    }

    /// Its quorums, and further checks: of votes, terms, leases and single steps.
    fn declarations() -> Declarations<Node<Self>> {
        Declarations::default()
    }
}

/// What all nodes share.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config<Params> {
    /// The values of `[params]`.
    pub params: Params,
    /// The number of nodes.
    pub nodes: u32,
}

/// The protocol that runs an [`Election`].
#[derive(Clone, Serialize)]
#[serde(bound = "")]
#[non_exhaustive]
#[expect(missing_debug_implementations, reason = "an election needs none")]
pub struct Node<E: Election> {
    #[serde(skip)]
    config: Arc<Config<E::Params>>,
    #[serde(skip)]
    me: NodeId,
    /// The state of the algorithm.
    pub election: E,
}

impl<E: Election> Node<E> {
    /// The parameters and the number of nodes, for the functions of [`Election::declarations`].
    #[must_use]
    pub fn configuration(&self) -> &Config<E::Params> {
        &self.config
    }

    fn leader(&self) -> Option<NodeId> {
        if self.role() == "leader" { Some(self.me) } else { self.election.leader() }
    }

    /// The notice that describes the present state.
    fn standing(&self) -> Notice {
        let term = self.election.term();
        match (self.role(), self.election.leader()) {
            ("leader", _) => Notice::Leading { term },
            ("candidate", _) => Notice::Campaigning { term },
            ("follower", Some(leader)) => Notice::Following { leader, term },
            ("follower", None) => Notice::SteppedDown { term },
            (other, _) => panic!("`Election::role` returns `{other}`: expected one of {}", ROLES.join(", ")),
        }
    }
}

impl<E: Election> Protocol for Node<E> {
    const VERSION: u16 = E::VERSION;
    type Config = Config<E::Params>;
    type Message = E::Message;
    type Timer = E::Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = E::Record;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, me: NodeId) -> Self {
        Self { config: config.clone(), me, election: E::default() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let before = match input {
            Input::Command { id, command: Command::WhoLeads } => {
                return cx.reply_now(id, Reply::Leader(self.leader()));
            }
            Input::Command { id, command: Command::Campaign } => {
                return cx.reply_now(id, Reply::Campaigning(false));
            }
            Input::Start { .. } => None,
            _ => Some(self.standing()),
        };
        self.election.step(input, &self.config, cx);
        // Notices guide the hunt, and tell the story of an incident.
        let after = self.standing();
        if before != Some(after) {
            cx.notify(after);
        }
    }

    fn role(&self) -> &'static str {
        self.election.role()
    }
}

impl<E: Election> Subject for Node<E> {
    type Settings = E::Params;
    type Load = Load;
    type Probe = ();
    const ABOUT: &'static str = "a custom leader election";

    fn config(params: &E::Params, nodes: u32) -> Result<Self::Config, String> {
        Ok(Config { params: params.clone(), nodes })
    }

    fn declarations() -> Declarations<Self> {
        E::declarations().with_following(|node| Some(Following::new(node.leader(), node.election.term())))
    }

    fn checks() -> Vec<Check> {
        vec![ONE_LEADER_PER_TERM]
    }

    fn claim(notice: &Notice) -> Option<Claim> {
        if let Notice::Leading { term: term @ 1.. } = *notice { Some(Claim::Leader { term }) } else { None }
    }

    /// A full disk would refuse a vote that the algorithm already counts on. A scenario can still ask for that fault.
    fn bears(_: &Self::Config) -> Vec<FaultKind> {
        let mut kinds = FaultKind::usual_and(&[FaultKind::MinorityDown]);
        kinds.retain(|kind| *kind != FaultKind::DiskFull);
        kinds
    }

    fn roles() -> &'static [&'static str] {
        ROLES
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let leader = self.leader().map_or_else(|| "none".into(), |leader| leader.to_string());
        vec![("leader", leader), ("term", self.election.term().to_string())]
    }

    fn unready(&self) -> Option<String> {
        leaderless_reason(self.leader())
    }

    fn mismatch(_: &E::Params, load: &Load) -> Option<(&'static str, Problem)> {
        (load.ask == Ask::Campaign)
            .then(|| ("ask", Problem::new(Span::default(), "clients cannot make a custom election campaign")))
    }

    fn command(load: &Load, _: Turn, _: &mut Dice<'_>) -> Option<Command> {
        Some(load.command())
    }

    fn answer(reply: &Reply) -> Answer {
        reply.answer()
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        reply.failure_reason()
    }
}

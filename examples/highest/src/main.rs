//! The protocol that the README shows: by gossip, all nodes learn the highest node number.
//!
//! `cargo run --profile quick -p highest -- run examples/highest/highest.toml` runs its scenario.

use std::process::ExitCode;
use std::sync::Arc;

use seedbed::contract::ready::{self, Claim};
use seedbed::contract::{Check, Context, Duration, Input, InputOf, Never, NodeId, Protocol, Subject, Wire};
use serde::{Deserialize, Serialize};

/// The time between two messages of a node.
const ROUND: Duration = Duration::from_millis(100);

#[derive(Clone, Serialize)]
struct Gossip {
    nodes: u64,
    highest: Number,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
struct Number(u32);

impl Wire for Number {}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct NextRound;

impl Protocol for Gossip {
    const VERSION: u16 = 1;
    /// The number of nodes.
    type Config = u64;
    type Message = Number;
    type Timer = NextRound;
    type Notice = Number;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(nodes: &Arc<u64>, me: NodeId) -> Self {
        Self { nodes: **nodes, highest: Number(me.0) }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } | Input::Timer { .. } => {
                let peer = NodeId(cx.dice.below(self.nodes) as u32);
                cx.send(peer, self.highest);
                cx.set(NextRound, ROUND);
            }
            Input::Message { message, .. } => self.highest = self.highest.max(message),
            _ => {}
        }
        cx.notify(self.highest);
    }
}

impl Subject for Gossip {
    type Settings = ();
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "all nodes learn the highest node number by gossip";

    fn config((): &(), nodes: u32) -> Result<u64, String> {
        Ok(nodes.into())
    }

    fn conditions() -> Vec<Check> {
        vec![ready::CONVERGED]
    }

    /// `converged` holds when the last notices of all nodes are equal.
    fn claim(highest: &Number) -> Option<Claim> {
        Some(Claim::View(highest.0.into()))
    }
}

fn main() -> ExitCode {
    seedbed::cli().protocol::<Gossip>("highest").run()
}

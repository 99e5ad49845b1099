//! A protocol in Rust for the workload `g-set`, in a program that has `seedbed maelstrom`, too.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::Arc;

use seedbed_framework::contract::{
    Context, Duration, Input, InputOf, Never, NodeId, Protocol, Subject, Wire,
};
use serde::{Deserialize, Serialize};

const GOSSIP_EVERY: Duration = Duration::from_secs(1);

/// Each variant stands for a `type` of Maelstrom's requests.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Request {
    Add { element: u64 },
    Read,
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Reply {
    AddOk,
    ReadOk { value: Elements },
}

#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct Elements(BTreeSet<u64>);
impl Wire for Elements {}

/// A node that tells all others its whole set once a second.
#[derive(Clone, Serialize)]
struct GrowingSet {
    nodes: u32,
    elements: Elements,
}

impl Protocol for GrowingSet {
    const VERSION: u16 = 1;
    type Config = u32;
    type Message = Elements;
    type Timer = ();
    type Command = Request;
    type Reply = Reply;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(nodes: &Arc<u32>, _: NodeId) -> Self {
        Self { nodes: **nodes, elements: Elements::default() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } | Input::Timer { .. } => {
                (0..self.nodes).for_each(|node| cx.send(NodeId(node), self.elements.clone()));
                cx.set((), GOSSIP_EVERY);
            }
            Input::Message { message, .. } => self.elements.0.extend(message.0),
            Input::Command { id, command: Request::Add { element } } => {
                self.elements.0.insert(element);
                cx.reply(id, Reply::AddOk);
            }
            Input::Command { id, command: Request::Read } => {
                cx.reply(id, Reply::ReadOk { value: self.elements.clone() })
            }
            _ => {}
        }
    }
}

impl Subject for GrowingSet {
    type Settings = ();
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "a set that only grows, in memory";

    fn config((): &(), nodes: u32) -> Result<u32, String> {
        Ok(nodes)
    }
}

fn main() -> ExitCode {
    let cli = seedbed_framework::cli().protocol::<GrowingSet>("growing-set");
    cli.register(seedbed_maelstrom::register).commands::<seedbed_maelstrom::Command>().run()
}

//! Two-phase commit, as Gray and Lamport specify it (TwoPhase.tla), explored with 3 to 5 resource managers.
//!
//! `cargo run --release --example two_phase -- 8` explores it with eight.

use std::sync::Arc;
use std::time::Instant;

use seedbed::contract::*;
use seedbed::scenarios::hunt::Target;
use seedbed::scenarios::run::{Experiment, Registry, Request, Scratch};
use serde::{Deserialize, Serialize};

/// The state of a node, the message that announces it, and the timer by which a node chooses it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Phase {
    Working,
    Prepared,
    Committed,
    Aborted,
}
impl Wire for Phase {}

/// Node 0 is the transaction manager, and the others are resource managers.
#[derive(Clone, Serialize)]
struct TwoPhase {
    nodes: u32,
    phase: Phase,
    /// A bit for each node that the transaction manager knows to be prepared.
    prepared: u32,
}

const MANAGER: NodeId = NodeId(0);

impl Protocol for TwoPhase {
    const VERSION: u16 = 1;
    type Config = u32;
    type Message = Phase;
    type Timer = Phase;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(nodes: &Arc<u32>, _: NodeId) -> Self {
        Self { nodes: **nodes, phase: Phase::Working, prepared: 0 }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => {
                cx.set(Phase::Aborted, Duration::from_secs(1));
                if cx.me != MANAGER {
                    cx.set(Phase::Prepared, Duration::ZERO);
                }
            }
            Input::Message { from, .. } if cx.me == MANAGER && self.phase == Phase::Working => {
                self.prepared |= 1 << from.0;
                if self.prepared.count_ones() == self.nodes - 1 {
                    cx.set(Phase::Committed, Duration::ZERO);
                }
            }
            Input::Message { message, .. } if cx.me != MANAGER => self.enter(message, cx),
            Input::Timer { timer } => {
                self.enter(timer, cx);
                if cx.me == MANAGER {
                    (1..self.nodes).for_each(|node| cx.send(NodeId(node), timer));
                } else if timer == Phase::Prepared {
                    cx.send(MANAGER, timer);
                }
            }
            _ => {}
        }
    }
}

impl TwoPhase {
    fn enter(&mut self, phase: Phase, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        [Phase::Prepared, Phase::Committed, Phase::Aborted].into_iter().for_each(|timer| cx.cancel(timer));
    }
}

#[derive(Clone)]
struct Consistency;

impl Probe<TwoPhase> for Consistency {
    fn new(_: &u32, _: u32) -> Self {
        Self
    }

    fn observe(&mut self, _: Observation<'_, TwoPhase>, _: &dyn View<TwoPhase>, _: &mut Findings) {}

    fn holds(&self, _: &str, view: &dyn View<TwoPhase>) -> bool {
        let any = |phase| {
            (0..view.nodes()).any(|node| view.state(NodeId(node)).is_some_and(|it| it.phase == phase))
        };
        !(any(Phase::Committed) && any(Phase::Aborted))
    }
}

impl Subject for TwoPhase {
    type Settings = ();
    type Load = ();
    type Probe = Consistency;
    const ABOUT: &'static str = "two-phase commit";

    fn config((): &(), nodes: u32) -> Result<u32, String> {
        Ok(nodes)
    }

    fn conditions() -> Vec<Check> {
        vec![Check { name: "consistent", about: "no node has committed while another one has aborted" }]
    }
}

/// In the specification, a message that was sent can be received again and again.
const SCENARIO: &str = "protocol = 'two-phase'
explore = { duplicates = true, states = 100_000_000 }
check = [{ always = 'consistent' }]";

/// Pairs of a number of resource managers and the number of states that TLC and stateright find for it.
const PUBLISHED: [(u32, u64); 2] = [(3, 288), (5, 8832)];

fn main() -> anyhow::Result<()> {
    let registry = Registry::default().with::<TwoPhase>("two-phase");
    let folder = Scratch::new()?;
    let path = folder.path().join("two-phase.toml");
    let asked = std::env::args().nth(1).map(|count| count.parse::<u32>()).transpose()?;
    for managers in asked.map_or(3..=5, |count| count..=count) {
        std::fs::write(&path, format!("{SCENARIO}\ncluster.nodes = {}", managers + 1))?;
        let experiment = Experiment::load(&path, &registry, Request::default())?;
        let began = Instant::now();
        let target = Target::new(&experiment, &experiment.points[0], &registry);
        let found = target.and_then(|target| target.explore()).map_err(anyhow::Error::msg)?;
        println!(
            "{managers} resource managers: {} states, {} transitions, {:.2?}",
            found.states,
            found.transitions,
            began.elapsed()
        );
        assert!(found.is_complete && found.counterexample.is_none(), "{found:?}");
        assert!(PUBLISHED.iter().all(|(count, states)| *count != managers || *states == found.states));
    }
    Ok(())
}

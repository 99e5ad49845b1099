//! A flood over an overlay: node 0 tells its neighbours, and each node that hears the news for the first time tells its own.
//!
//! `flood_harness kernel NODES` runs it on the bare kernel, and prints the delivered messages and the seconds that they took. With
//! other arguments, the program is a Seedbed with the protocol `flood`. `benches/flood` compares both.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Instant;

use seedbed::contract::{
    Context, Duration, Findings, Input, InputOf, Metric, Never, NodeId, Observation, Probe, Protocol,
    Subject, Time, View, Wire,
};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::network::{Link, Network};
use seedbed_sim::overlay::Generator;
use seedbed_sim::{JobRunner, Setup, World};
use serde::{Deserialize, Serialize};

/// As in `flood.toml`.
const DEGREE: u32 = 8;
const MEAN_LATENCY: Duration = Duration::from_millis(10);

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct News;
impl Wire for News {}

#[derive(Clone, Serialize)]
struct Flood {
    knows: bool,
}

impl Protocol for Flood {
    const VERSION: u16 = 1;
    type Config = ();
    type Message = News;
    type Timer = Never;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = ();
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<()>, _: NodeId) -> Self {
        Self { knows: false }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let hears = matches!(input, Input::Message { .. }) || cx.me == NodeId(0);
        if hears && !std::mem::replace(&mut self.knows, true) {
            cx.neighbours().iter().for_each(|neighbour| cx.send(*neighbour, News));
            cx.notify(());
        }
    }
}

impl Subject for Flood {
    type Settings = ();
    type Load = ();
    type Probe = Arrivals;
    const ABOUT: &'static str = "floods one message over an overlay";

    fn config((): &(), _: u32) -> Result<(), String> {
        Ok(())
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::samples("arrival_ms", "ms", "until a node hears the news")]
    }
}

#[derive(Clone)]
struct Arrivals;

impl Probe<Flood> for Arrivals {
    fn new((): &(), _: u32) -> Self {
        Self
    }

    fn observe(&mut self, what: Observation<'_, Flood>, view: &dyn View<Flood>, findings: &mut Findings) {
        if let Observation::Notice { .. } = what {
            findings.sample("arrival_ms", view.now().since(Time::ZERO).as_millis_f64());
        }
    }
}

/// Only the events are timed: neither the overlay nor the start of the nodes is.
fn on_bare_kernel(nodes: u32) {
    let overlay = Generator::RandomRegular { degree: DEGREE }.draw(nodes, 0);
    let latency = Distribution::exponential(MEAN_LATENCY).expect("the mean is in range");
    let network = Network::uniform(Link::new(latency)).with_overlay(overlay.into());
    let mut world =
        World::<Flood>::new(Arc::new(()), Setup { nodes, network, ..Setup::default() }, JobRunner::none());
    world.start(&mut ());
    let began = Instant::now();
    world.run_until(Time::MAX, &mut ());
    println!("{} {}", world.traffic().delivered, began.elapsed().as_secs_f64());
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [mode, nodes] = &arguments[..]
        && mode == "kernel"
        && let Ok(nodes) = nodes.parse()
    {
        on_bare_kernel(nodes);
        return ExitCode::SUCCESS;
    }
    seedbed::cli().protocol::<Flood>("flood").run()
}

//! The check `linearizable`: a register that answers from an old copy is found, and the right one is not.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed::contract::{
    Answer, Context, Dice, Duration, Input, InputOf, Never, NodeId, Protocol, Subject, Turn,
};
use seedbed::history::{Action, Operation, Outcome};
use seedbed::settings;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::registry::Registry;
use serde::{Deserialize, Serialize};

settings! {
    /// What the register gets wrong.
    pub struct Parameters {
        /// Reads see a copy that is renewed so often; zero stands for the register itself.
        pub copy: Duration = Duration::ZERO;
    }
}

/// Reads, or writes a value.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Ask {
    Read,
    Write(u64),
}

/// One register on one node.
#[derive(Clone, Serialize)]
struct Register {
    #[serde(skip)]
    parameters: Arc<Parameters>,
    value: u64,
    copy: u64,
}

impl Protocol for Register {
    const VERSION: u16 = 1;
    type Config = Parameters;
    type Message = Never;
    type Timer = ();
    type Command = Ask;
    type Reply = Option<u64>;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(parameters: &Arc<Parameters>, _: NodeId) -> Self {
        Self { parameters: parameters.clone(), value: 0, copy: 0 }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let copies = !self.parameters.copy.is_zero();
        match input {
            Input::Start { .. } | Input::Timer { .. } if copies => {
                self.copy = self.value;
                cx.set((), self.parameters.copy);
            }
            Input::Command { id, command: Ask::Read } => {
                cx.reply(id, Some(if copies { self.copy } else { self.value }));
            }
            Input::Command { id, command: Ask::Write(value) } => {
                self.value = value;
                cx.reply(id, None);
            }
            _ => {}
        }
    }
}

impl Subject for Register {
    type Settings = Parameters;
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "a register";

    fn config(parameters: &Parameters, _: u32) -> Result<Parameters, String> {
        Ok(parameters.clone())
    }
    fn command(_: &(), Turn { number, .. }: Turn, dice: &mut Dice<'_>) -> Option<Ask> {
        Some(if dice.below(2) == 0 { Ask::Read } else { Ask::Write(number % 5) })
    }
    fn answer(_: &Option<u64>) -> Answer {
        Answer::Done
    }
    fn operation(command: &Ask, reply: Option<&Option<u64>>) -> Option<Operation> {
        let action = match command {
            Ask::Read => Action::Read,
            Ask::Write(value) => Action::Write((*value).into()),
        };
        let outcome = match reply {
            None => Outcome::Unknown,
            Some(None) => Outcome::DONE,
            Some(Some(value)) => Outcome::value(*value),
        };
        Some(Operation::new("x", action).with(outcome))
    }
}

/// Clients whose requests and answers take a while, and get lost now and then.
const CLIENTS: &str = "[workload]\nkind = \"closed\"\nclients = 4\nthink = \"5ms\"\nloss = 0.05\ntimeout = \"50ms\"\n\
                       access = { distribution = \"uniform\", from = \"1ms\", to = \"9ms\" }\n\
                       [[check]]\ncheck = \"linearizable\"\n";

fn load(name: &str, text: &str, engine: Engine) -> Result<Experiment, String> {
    let path: PathBuf = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("linearizable-{name}.toml"));
    std::fs::write(&path, text).expect("a file of the test");
    let registry = Registry::default().with::<seedbed_core_elections::raft::Raft>("raft");
    let registry = seedbed::Registration::<Register>::default().add_to(registry, "register");
    let request = Request { engine, ..Request::default() };
    Experiment::load(&path, &registry, request).map_err(|report| report.to_string())
}

/// The violations of a run, which has no others than those of the check.
fn violations(outcome: &RunOutcome) -> Vec<String> {
    assert_eq!(outcome.failure, None);
    assert!(outcome.findings.numbers["answered"] > 50.0, "{:?}", outcome.findings.numbers);
    let all = outcome.findings.violations.iter();
    all.inspect(|violation| assert_eq!(violation.check, "linearizable"))
        .map(|violation| violation.message.clone())
        .collect()
}

#[test]
fn an_old_copy_is_found_and_the_register_itself_is_right() {
    let run = |copy: &str, seed| {
        let text = format!(
            "protocol = \"register\"\ncluster.nodes = 1\nrun.duration = \"5s\"\nparams.copy = \"{copy}\"\n{CLIENTS}"
        );
        let experiment = load(copy, &text, Engine::Sim).unwrap_or_else(|report| panic!("{report}"));
        violations(&experiment.points[0].ready.run(seed, Options::default()))
    };
    for seed in 0..5 {
        assert_eq!(run("0s", seed), [""; 0], "{seed}");
        let found = run("200ms", seed);
        assert!(
            found.len() == 1 && found[0].contains("\"x\": read") && found[0].len() < 500,
            "{seed}: {found:?}"
        );
    }
}

#[test]
fn recording_changes_nothing_in_a_run() {
    let digest = |name, text: &str| {
        let text = format!("protocol = \"register\"\ncluster.nodes = 1\nrun.duration = \"2s\"\n{text}");
        load(name, &text, Engine::Sim).unwrap().points[0].ready.run(0, Options::default()).digest
    };
    let without = CLIENTS.split("[[check]]").next().unwrap();
    assert_eq!(digest("recorded", CLIENTS), digest("plain", without));
}

#[test]
fn the_real_engine_judges_what_clients_see() {
    let scenario = |copy: &str| {
        format!(
            "protocol = \"register\"\ncluster.nodes = 1\nrun.duration = \"2s\"\nparams.copy = \"{copy}\"\n{CLIENTS}"
        )
    };
    let run = |text: &str| {
        let experiment = load("real", text, Engine::Real).unwrap_or_else(|report| panic!("{report}"));
        let scratch = seedbed_runner::common::scratch::Scratch::new().expect("a folder for stores");
        violations(&experiment.points[0].ready.run_real(0, &scratch)).len()
    };
    assert_eq!(run(&scenario("0s")), 0);
    assert_eq!(crate::slow_motion::run_until(&scenario("300ms"), run, |found| *found > 0), 1);
}

#[test]
fn several_registers_are_not_one() {
    // Every node has a register of its own, and clients ask any of them.
    let text = format!("protocol = \"register\"\ncluster.nodes = 3\nrun.duration = \"5s\"\n{CLIENTS}");
    let experiment = load("several", &text, Engine::Sim).unwrap_or_else(|report| panic!("{report}"));
    assert_eq!(violations(&experiment.points[0].ready.run(0, Options::default())).len(), 1);
}

#[test]
fn who_names_no_operations_cannot_be_judged() {
    let check = "[[check]]\ncheck = \"linearizable\"\n";
    for (name, text, message) in [
        (
            "silent",
            format!("protocol = \"raft\"\n[workload]\nkind = \"constant\"\nevery = \"1s\"\n{check}"),
            "does not name",
        ),
        ("alone", format!("protocol = \"register\"\n{check}"), "there are no clients"),
    ] {
        let problem = load(name, &text, Engine::Sim).expect_err("a problem");
        assert!(problem.contains(message) && problem.contains("check = \"linearizable\""), "{problem}");
    }
}

//! Runs that come to no proper end: a protocol that panics, one that never stops talking, and one whose probe
//! uses names that it does not declare. Each is a violation with the seed and the command that shows it
//! again; the other runs continue.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed::contract::{
    Check, Context, Duration, Findings, Input, InputOf, Metric, Never, NodeId, Observation, Probe, Protocol,
    Subject, Time, View, Wire, unknown_condition,
};
use seedbed::{choice, settings};
use seedbed_runner::batch::run_all;
use seedbed_runner::common::run_failure::RunGuarantee;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::registry::Registry;
use serde::{Deserialize, Serialize};

settings! {
    /// How a node fails.
    pub struct Parameters {
        /// A node panics when it has drawn one of six.
        pub panics: bool = false;
        /// The number of messages that answer each message.
        pub answers: u32 = 1, in 0..=10;
        /// Its probe uses a name that is not declared.
        pub slip: Slip = Slip::None;
        /// A node keeps its peers in an order that differs from run to run.
        pub unordered: bool = false;
    }
}

choice! {
    /// What the probe calls by a wrong name.
    pub enum Slip {
        /// Nothing.
        None,
        /// Nothing, and it finds fault with the run.
        Right,
        /// A check.
        Check,
        /// A metric.
        Metric,
        /// A metric, by its right name, but it has one number per run, not many.
        Sort,
        /// The condition that is declared.
        Condition,
        /// What nodes are.
        Role,
    }
}

/// A message without content.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
struct Hello;
impl Wire for Hello {}

#[derive(Clone, Serialize)]
struct Bomb {
    #[serde(skip)]
    parameters: Arc<Parameters>,
    me: NodeId,
    peers: HashSet<u32>,
}

impl Protocol for Bomb {
    const VERSION: u16 = 1;
    type Config = Parameters;
    type Message = Hello;
    type Timer = ();
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(parameters: &Arc<Parameters>, me: NodeId) -> Self {
        let peers = if parameters.unordered { 0..100 } else { 0..0 };
        Self { parameters: parameters.clone(), me, peers: peers.collect() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        match input {
            Input::Start { .. } => cx.set((), Duration::from_secs(1)),
            Input::Timer { .. } => {
                assert!(!self.parameters.panics || cx.dice.below(6) != 0, "node {} drew a one", self.me);
                cx.send_now(NodeId(1 - self.me.0), Hello);
            }
            Input::Message { from, .. } => {
                (0..self.parameters.answers).for_each(|_| cx.send_now(from, Hello))
            }
            _ => {}
        }
    }

    fn role(&self) -> &'static str {
        if self.parameters.slip == Slip::Role { "bom" } else { "bomb" }
    }
}

/// Finds fault with every run, under the name that it is told.
#[derive(Clone)]
struct Careless(Slip);

impl Probe<Bomb> for Careless {
    fn new(parameters: &Parameters, _: u32) -> Self {
        Self(parameters.slip)
    }
    fn observe(&mut self, what: Observation<'_, Bomb>, _: &dyn View<Bomb>, findings: &mut Findings) {
        match self.0 {
            _ if !matches!(what, Observation::End) => {}
            Slip::Right => findings.violation("polite", Time::ZERO, || "it was rude".into()),
            Slip::Check => findings.violation("polight", Time::ZERO, || "it was rude".into()),
            Slip::Metric => findings.number("helos", 1.0),
            Slip::Sort => findings.sample("hellos", 1.0),
            Slip::None | Slip::Condition | Slip::Role => findings.number("hellos", 1.0),
        }
    }
    fn holds(&self, condition: &str, _: &dyn View<Bomb>) -> bool {
        match condition {
            "quiet" if self.0 != Slip::Condition => true,
            other => unknown_condition(other),
        }
    }
}

impl Subject for Bomb {
    type Settings = Parameters;
    type Load = ();
    type Probe = Careless;
    const ABOUT: &'static str = "fails as it is told";

    fn metrics() -> Vec<Metric> {
        vec![Metric::number("hellos", "", "greetings")]
    }
    fn checks() -> Vec<Check> {
        vec![Check { name: "polite", about: "nobody is rude" }]
    }
    fn conditions() -> Vec<Check> {
        vec![Check { name: "quiet", about: "nobody speaks" }]
    }
    fn roles() -> &'static [&'static str] {
        &["bomb"]
    }

    fn config(parameters: &Parameters, _: u32) -> Result<Parameters, String> {
        Ok(parameters.clone())
    }
}

fn scenario(name: &str, text: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.toml"));
    std::fs::write(&path, format!("protocol = \"bomb\"\ncluster.nodes = 2\n{text}"))
        .expect("a file of the test");
    path
}

fn load(path: &Path, sets: &[(&str, &str)], seeds: std::ops::Range<u64>) -> Experiment {
    let sets = sets.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let request = Request { sets, seeds: Some(Seeds(seeds)), ..Request::default() };
    let registry = seedbed::Registration::<Bomb>::default().add_to(Registry::default(), "bomb");
    Experiment::load(path, &registry, request).unwrap_or_else(|report| panic!("{report}"))
}

#[test]
fn a_panic_is_a_violation_and_the_other_runs_go_on() {
    let path = scenario("panics", "run.duration = \"2s\"\nnetwork.loss = 1.0\nparams.panics = true\n");
    let results = run_all(&load(&path, &[], 0..40), &|_| {});
    // Two throws of a die per run: 11 of 36 runs end early. 40 runs: 12.2, give or take five times 2.9.
    let broken = results.tally.broken_runs;
    assert!((1..=26).contains(&broken), "{broken}");
    assert_eq!((results.tally.runs, results.tables.violations.len()), (40, broken));
    let check = results.tables.checks.iter().find(|check| check.name == "no-panic").expect("it is listed");
    assert_eq!((check.holds, check.violated), (40 - broken as u64, broken as u64));
    for violation in &results.tables.violations {
        assert_eq!((violation.check.as_str(), violation.at_s), ("no-panic", Some(1.0)));
        assert!(violation.message.contains("drew a one, at ") && violation.message.contains("failures.rs"));
        assert!(violation.command.contains(&format!("panics.toml --seed {} --log -", violation.seed)));
        let experiment = load(&path, &[], violation.seed..violation.seed + 1);
        let outcome = experiment.points[0].ready.run(violation.seed, Options::default());
        assert_eq!(outcome.failure.as_ref().map(|failure| failure.owed), Some(RunGuarantee::NoPanic));
        let run = results.tables.runs.iter().find(|run| run.seed == violation.seed).expect("its run");
        assert_eq!(Some(run.digest.clone()), outcome.digest.map(|digest| format!("{digest:016x}")));
        let judged = experiment.judge(&experiment.points[0], &outcome);
        assert!(!judged.holds() && judged.to_string().contains("\u{2717} no-panic"), "{judged}");
    }
}

#[test]
fn a_storm_is_ended() {
    let path =
        scenario("storms", "run.duration = \"1h\"\n[[sweep]]\nkey = \"params.answers\"\nvalues = [1, 2]\n");
    let experiment = load(&path, &[("run.events_max", "200000")], 0..1);
    let results = run_all(&experiment, &|_| {});
    let told: Vec<_> = results.tables.violations.iter().map(|violation| &violation.message).collect();
    // One answer for each message continues for an hour; two double with every millisecond.
    assert_eq!(told, ["the run was ended after 200000 events: raise `run.events_max` if it needs more"; 2]);
    assert_eq!(results.tables.checks.last().expect("a check").name, "bounded-run");
    assert!(
        results.tables.violations[1]
            .command
            .ends_with("--set run.events_max=200000 --set params.answers=2 --log -")
    );
    let calm = load(&path, &[("params.answers", "0")], 0..3);
    assert_eq!(run_all(&calm, &|_| {}).tally.broken_runs, 0);
}

/// What each slip is told as.
const SLIPS: [(&str, &str); 5] = [
    ("check", "unknown check `polight`: expected `polite`"),
    ("metric", "unknown metric `helos`: expected `hellos`; did you mean `hellos`?"),
    ("sort", "metric `hellos` is declared with `Metric::number`"),
    ("condition", "`Probe::holds` does not handle the condition `quiet`"),
    ("role", "unknown role `bom`: expected `bomb`; did you mean `bomb`?"),
];

/// The scenario asks for the condition, and lists no other check: names are declared by the protocol.
const ASKED: &str = "run.duration = \"100ms\"\nparams.answers = 0\n[[check]]\nalways = \"quiet\"\n";

#[test]
fn a_name_that_the_protocol_does_not_declare_fails_the_run_and_is_told() {
    let path = scenario("slips", ASKED);
    assert_eq!(run_all(&load(&path, &[], 0..3), &|_| {}).tally.broken_runs, 0);
    for (slip, told) in SLIPS {
        let results = run_all(&load(&path, &[("params.slip", slip)], 4..6), &|_| {});
        assert_eq!(results.tally.broken_runs, 2, "{slip}");
        let violation = &results.tables.violations[0];
        assert!(violation.message.contains(told), "{}", violation.message);
        assert!(slip == "role" || violation.message.contains("failures.rs:"), "{}", violation.message);
        assert!(violation.command.contains("--seed 4 "), "{}", violation.command);
    }
}

#[test]
fn a_protocol_that_is_not_deterministic_is_found_out() {
    let path = scenario("unordered", "run.duration = \"5s\"\nparams.answers = 0\n");
    let broken = |unordered: &str| {
        let results = run_all(&load(&path, &[("params.unordered", unordered)], 7..10), &|_| {});
        assert_eq!(results.tables.runs.len(), 3);
        results.tables.violations
    };
    assert!(broken("false").is_empty());
    let found = broken("true");
    let [violation] = found.as_slice() else { panic!("one run is repeated, not {}", found.len()) };
    assert_eq!((violation.check.as_str(), violation.seed), ("deterministic", 7));
    assert!(violation.message.contains("iterates over a HashMap"), "{}", violation.message);
}

#[test]
fn a_known_flaw_names_a_run_that_shows_it_and_where_it_is() {
    let text = "run.duration = \"1s\"\nparams.answers = 0\n[[check]]\ncheck = \"polite\"\nexpect = \"violated\"\n\
                [[sweep]]\nkey = \"params.slip\"\nname = \"slip\"\nvalues = [\"none\", \"right\"]\n";
    let results = run_all(&load(&scenario("flaw", text), &[], 3..6), &|_| {});
    assert_eq!((results.tally.broken_runs, results.tally.broken_checks), (0, 0));
    let flaw = results.tables.checks[0].flaw().expect("a known flaw");
    assert_eq!(
        (flaw.name, flaw.seen),
        ("polite", "broken in 3 of 6 runs, as expected, only at slip = right; see seed 3:")
    );
    let command = flaw.command.expect("a command");
    assert!(command.ends_with("flaw.toml --seed 3 --set slip=right --log -"), "{command}");
}

#[test]
fn a_real_run_is_as_strict_with_names() {
    use seedbed_runner::batch::run_all_real;
    use seedbed_runner::common::scratch::Scratch;

    let scratch = Scratch::new().expect("a folder for stores");
    for (slip, told) in SLIPS {
        let run = |text: &str| {
            let path = scenario("real-slips", text);
            run_all_real(&load(&path, &[("params.slip", slip)], 4..5), &scratch, &|_| {})
        };
        let results = crate::slow_motion::run_until(ASKED, run, |results| results.tally.broken_runs > 0);
        let told_of = &results.tables.violations[0].message;
        assert!(results.tally.broken_runs == 1 && told_of.contains(told), "{told_of}");
    }
}

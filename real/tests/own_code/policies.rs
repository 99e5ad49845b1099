//! `[policy]` with a kind of policy that the framework has never heard of.

use std::path::Path;
use std::sync::Arc;

use seedbed::contract::policy::{Call, Decision, Factory, Instance, Key, Meter, Policies, Policy, Scope};
use seedbed::contract::*;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::execution::prepared_run::Options;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::hunt::shrink;
use seedbed_runner::registry::Registry;
use serde::{Deserialize, Serialize};

use crate::fixture::{Setting, run_until};

const ROUNDS: u32 = 3;
const PICK_MAX: u32 = 100;

trait Pick {
    fn pick(&mut self, round: u32, cx: &mut policy::Context<'_>) -> u32;
}
policy_kind!(Pick, "pick");

seedbed::contract::choice! {
    /// The built-in policies.
    enum Rule {
        /// Picks 0.
        Zero,
        /// Picks 1.
        One,
    }
}

seedbed::settings! {
    /// The parameters of the protocol.
    struct Parameters {
        /// The built-in policy.
        rule: Rule = Rule::Zero;
        /// Whether the nodes count as replicas of one log.
        replicated: bool = false;
    }
}

#[derive(Clone, Debug)]
struct Config {
    parameters: Parameters,
    factory: Option<Factory<dyn Pick>>,
}

/// Picks some numbers at each start, in a step without any effect.
#[derive(Clone, Serialize)]
struct Picker {
    picked: u32,
    is_replica: bool,
    policy: Option<Instance<dyn Pick>>,
}

impl Protocol for Picker {
    const VERSION: u16 = 1;
    type Config = Config;
    type Message = Never;
    type Timer = Never;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Config>, _: NodeId) -> Self {
        let Config { parameters, factory } = &**config;
        Self {
            picked: parameters.rule as u32,
            is_replica: parameters.replicated,
            policy: factory.as_ref().map(Factory::instance),
        }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let (Input::Start { .. }, Some(policy)) = (input, &mut self.policy) else { return };
        for round in 0..ROUNDS {
            let call = Call::new("pick", cx.now, &round);
            self.picked = policy.call(call, &mut cx.dice, |policy, cx| policy.pick(round, cx));
            if self.picked > PICK_MAX {
                policy.illegal(call, format_args!("{} is too large", self.picked));
            }
        }
    }
}

impl Subject for Picker {
    type Settings = Parameters;
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "picks numbers";

    fn config(parameters: &Parameters, _: u32) -> Result<Config, String> {
        Ok(Config { parameters: parameters.clone(), factory: None })
    }

    fn decisions() -> Vec<Decision> {
        vec![Decision::new::<dyn Pick>("which number").chosen_by::<Rule>(Key::Param("rule"))]
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.factory = policies.factory();
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(policy) = &self.policy {
            visit(if self.is_replica { Scope::Log } else { Scope::Life }, policy.meter());
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut policy::EndHooks<'_>) {
        let pickers = (0..view.nodes()).filter_map(|node| view.state(NodeId(node)));
        for picker in pickers {
            picker.policy.iter().for_each(|policy| hooks.call(policy, view.now()));
            if picker.is_replica {
                break;
            }
        }
    }
}

seedbed::settings! {
    /// The parameters of the policy.
    struct Stride {
        /// The distance between two picks.
        stride: u32 = 1, in 0..=1_000;
    }
}

/// A stride that is legal until the end of the run.
const FAILS_AT_END: u32 = 13;

#[derive(Clone, Deserialize, Serialize)]
struct Striding<const VERSION: u16>(u32);

impl<const VERSION: u16> Policy for Striding<VERSION> {
    const NAME: &'static str = "striding";
    const VERSION: u16 = VERSION;
    type Params = Stride;

    fn new(params: &Stride) -> Self {
        Self(params.stride)
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::total("walked", "", "the sum of all strides"),
            Metric::total("never", "", "nothing"),
            Metric::total("ends", "", "calls of the end hook"),
        ]
    }

    fn on_end(&mut self, cx: &mut policy::Context<'_>) {
        assert!(self.0 != FAILS_AT_END, "nothing to save");
        cx.add("ends", 1.0);
    }
}

impl<const VERSION: u16> Pick for Striding<VERSION> {
    fn pick(&mut self, round: u32, cx: &mut policy::Context<'_>) -> u32 {
        assert!(self.0 > 0, "no stride");
        cx.add("walked", self.0.into());
        round * self.0
    }
}

fn registry() -> Registry {
    seedbed::Registration::<Picker>::default()
        .add_to(Registry::default(), "it")
        .with_policy::<dyn Pick, Striding<1>>()
}

const SMALL: &str = "cluster.nodes = 2\nrun.duration = '100ms'\n";
const SWEEP: &str = "sweep = [{ key = 'policy.pick', values = ['one', 'striding'] }, { key = 'policy.params.pick.stride', values = [2, 5] }]
    chart = [{ name = 'walked', kind = 'bars', x = 'policy.pick', y = 'walked' }]";

fn read_with(text: &str, registry: &Registry, request: Request) -> Result<Experiment, String> {
    let document = Document::parse("test.toml", &format!("protocol = 'it'\n{SMALL}{text}")).unwrap();
    Experiment::read(&Source::of(document, Path::new("test.toml")), registry, request)
        .map_err(|report| report.render(false))
}

fn read(text: &str) -> Result<Experiment, String> {
    read_with(text, &registry(), Request::default())
}

fn run(text: &str) -> RunOutcome {
    read(text).unwrap().points[0].ready.run(0, Options::default())
}

fn walked(outcome: &RunOutcome) -> Option<f64> {
    outcome.findings.numbers.get("walked").copied()
}

#[test]
fn a_built_in_name_sets_the_older_parameter() {
    let digest = run("params.rule = 'one'").digest;
    assert_ne!(run("").digest, digest);
    assert_eq!(run("policy.pick = 'one'").digest, digest);
    for conflict in ["params.rule = 'zero'", "params.it.rule = 'zero'"] {
        let text = format!("policy.pick = 'one'\n{conflict}");
        assert_eq!(run(&text).digest, digest);
        assert_eq!(
            read(&text).unwrap().warnings(),
            ["`params.rule = \"zero\"` has no effect: `policy.pick` replaces it"]
        );
    }
}

#[test]
fn parameters_are_swept_beside_built_in_policies() {
    let experiment = read(SWEEP).unwrap();
    assert_eq!(experiment.warnings(), [""; 0]);
    let all: Vec<_> =
        experiment.points.iter().map(|point| walked(&point.ready.run(0, Options::default()))).collect();
    assert_eq!(all, [None, None, Some(12.0), Some(30.0)]);
    // `replay` chooses a point in this way. The file still names the parameter and the metric.
    let request = Request { sets: vec![("policy.pick".into(), "one".into())], ..Request::default() };
    assert_eq!(read_with(SWEEP, &registry(), request).unwrap().warnings(), [""; 0]);
}

#[test]
fn a_bound_on_a_metric_must_select_the_points_that_have_it() {
    let bound_at = |name: &str| {
        read(&format!("{SWEEP}\n[[check]]\nmetric = 'walked >= 1'\nonly.'policy.pick' = '{name}'"))
    };
    bound_at("striding").unwrap();
    assert!(bound_at("one").unwrap_err().contains("unknown figure `walked`"));
}

#[test]
fn measurements_count_for_each_life_and_once_for_a_log() {
    let text =
        "policy.pick = 'striding'\nrun.heal = '1s'\nfault = [{ kind = 'crash', target = '0', at = '50ms' }]";
    let of_three_lives = run(text);
    assert_eq!(walked(&of_three_lives), Some(9.0));
    assert_eq!(of_three_lives.findings.numbers["never"], 0.0);
    assert_eq!(walked(&run(&format!("{text}\nparams.replicated = true"))), Some(3.0));
}

#[test]
fn the_end_hook_measures_and_may_fail() {
    let ends = |text: &str| run(&format!("policy.pick = 'striding'\n{text}")).findings.numbers["ends"];
    assert_eq!(ends(""), 2.0);
    assert_eq!(ends("fault = [{ kind = 'crash', target = '0', at = '50ms' }]"), 1.0);
    assert_eq!(ends("params.replicated = true"), 1.0);
    let failed = run(&format!("policy = {{ pick = 'striding', params.pick.stride = {FAILS_AT_END} }}"));
    let message = failed.failure.expect("the hook panics").message;
    assert!(message.contains("nothing to save") && message.contains("`on_end`"), "{message}");
}

#[test]
fn wrong_tables_are_refused() {
    for (text, expected) in [
        ("policy = 'one'", "policy.KIND"),
        ("policy.pik = 'one'", "did you mean `pick`?"),
        ("policy.pick = 'stridin'", "did you mean `striding`?"),
        ("policy.pick = 'mine.py:Mine'", "no Python interpreter"),
        ("policy.params.stride = 1", "policy.params.KIND.PARAMETER"),
        (
            "policy = { pick = 'one', params.pick.stride = 1 }",
            "no pick policy of this scenario takes `stride`",
        ),
        ("policy = { pick = 'striding', params.pick.strid = 1 }", "did you mean `stride`?"),
        ("policy = { pick = 'striding', params.pick.stride = 1001 }", "between 0 and 1000"),
    ] {
        let report = read(text).unwrap_err();
        assert!(report.contains(expected) && report.contains("test.toml:4:"), "{text}: {report}");
    }
}

#[test]
fn a_failure_names_place_and_input_and_its_shrunk_file_keeps_the_policy() {
    for (stride, cause, input) in [(0, "no stride", 0), (60, "illegal answer: 120 is too large", 2)] {
        let text = format!("policy = {{ pick = 'striding', params.pick.stride = {stride} }}");
        let message = run(&text).failure.unwrap().message;
        assert!(message.contains(cause) && message.contains("own_code/policies.rs:"), "{message}");
        assert!(message.ends_with(&format!("`striding`, with the input {input}")), "{message}");
        let setting = Setting::new(registry(), &format!("{SMALL}{text}"));
        let found = setting.hunt(10).unwrap();
        let shrunk =
            shrink(&setting.target(), &found.case, &found.failure, &Default::default(), &|_| ()).text;
        let again = Setting::new(registry(), &shrunk.replace("protocol = \"it\"", ""));
        assert!(again.target().seed(0).failure().unwrap().message.contains(cause), "{shrunk}");
    }
}

#[test]
fn the_real_engine_runs_a_policy_in_rust_and_refuses_one_in_python() {
    let is_done = |outcome: &RunOutcome| walked(outcome) == Some(6.0);
    assert!(is_done(&run_until(
        Engine::Real,
        registry,
        &format!("{SMALL}policy.pick = 'striding'"),
        is_done
    )));
    let request = Request { engine: Engine::Real, ..Request::default() };
    let report = read_with("policy.pick = 'mine.py:Mine'", &registry(), request).unwrap_err();
    assert!(report.contains("runs only in the simulator"), "{report}");
}

#[test]
fn a_panic_on_the_real_engine_names_place_and_input() {
    let text = format!("{SMALL}policy = {{ pick = 'striding', params.pick.stride = 0 }}");
    let run = |text: &str| Setting::new(registry(), text).run_unchecked(Engine::Real);
    let outcome = crate::slow_motion::run_until(&text, run, |outcome| outcome.failure.is_some());
    let message = outcome.failure.unwrap().message;
    assert!(message.contains(&format!("no stride, at {}:", file!())), "{message}");
    assert!(message.ends_with("`striding`, with the input 0"), "{message}");
}

#[test]
fn a_recording_continues_only_with_its_own_policy() {
    let scratch = Scratch::new().unwrap();
    read("policy.pick = 'striding'").unwrap().points[0].ready.record(0, Engine::Sim, scratch.path()).unwrap();
    let past = format!("past = {{ recordings = '{}', at = '10ms' }}\n", scratch.path().display());
    let same = format!("{past}policy.pick = 'striding'");
    read(&same).unwrap();
    assert!(read(&past).unwrap_err().contains("cannot run with built-in policies"));
    let later = registry().with_policy::<dyn Pick, Striding<2>>();
    assert!(read_with(&same, &later, Request::default()).unwrap_err().contains("version 2"));
}

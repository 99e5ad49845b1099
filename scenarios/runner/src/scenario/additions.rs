//! The keys of a scenario file for which the frozen [`Scenario`] has no fields.

use std::collections::BTreeMap;

use seedbed_contract::settings::{Node, Problems, Setting, Shape, Span, Spanned, StoredValue, Table, Value};
use seedbed_contract::{Duration, settings};
use serde::{Deserialize, Serialize};

use super::{
    Check, ComparisonSpec, CpuSpec, HuntSpec, NODES_MAX, NetworkSpec, PolicySpec, Rule, RunSpec, Scenario,
};

/// The watchdog looks four times a second, so it cannot keep a shorter limit.
const STEP_LIMIT_MIN: Duration = Duration::from_secs(1);
const STEP_LIMIT_MAX: Duration = Duration::from_secs(86_400);

/// What these keys say at one point of a sweep.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Additions {
    /// Whether a violation of an unnamed safety check fails the experiment, and so does a named check that no run could judge.
    pub strict: bool,
    /// The safety checks that are left out.
    pub unchecked: Vec<String>,
    /// The maximum number of nodes that a hunt crashes, if the scenario names the fault model crash-stop.
    pub crash_stop: Option<u32>,
    /// The maximum number of different servers that a hunt crashes in a run.
    pub(crate) crash_at_most: Option<u32>,
    pub(crate) final_conditions: FinalConditions,
    /// The custom policies of `[policy]`. The built-in ones have become parameters.
    pub(crate) policy: Option<StoredValue>,
    /// The condition that ends the time before healing.
    pub(crate) end_when: Option<String>,
    /// How long a step may compute or be blocked, if the scenario says it.
    pub(crate) step_limit: Option<Duration>,
    /// The earlier version with which the nodes begin, and the time at which they leave it.
    pub(crate) upgrade: Option<(u16, Duration)>,
    /// Whether links send lost messages again.
    pub(crate) retransmit: bool,
    /// The metrics that have the latencies of some requests only.
    pub(crate) latencies: Vec<LatencyPart>,
    /// The parts of the protocol's metrics that the scenario names.
    pub(crate) splits: Vec<Split>,
}

/// The part of a protocol's metric that belongs to one workload or class.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Split {
    pub(crate) metric: String,
    /// The protocol's metric.
    pub(crate) whole: String,
    /// That of the workload or class.
    pub(crate) position: usize,
}

/// A part of `latency_ms` as a metric.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct LatencyPart {
    pub(crate) metric: String,
    pub(crate) requests: Requests,
}

/// Some of the requests of a run. Kinds are in snake case.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum Requests {
    Kinds(Vec<String>),
    /// The protocol does not declare its kinds, so this one may not exist.
    UndeclaredKind(String),
    /// By its position.
    Workload(usize),
}

/// The conditions that give a warning if they are false at the end of a run in which `eventually` holds.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct FinalConditions {
    pub(crate) names: Vec<String>,
    /// Whether a sound protocol may make them false for a moment after the healing. `converged` is false while a command is under
    /// way, and lost heartbeats can cause an election.
    pub(crate) may_flicker: bool,
}

/// A whole scenario file.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ScenarioFile {
    /// Most of its keys.
    pub scenario: Scenario,
    pub(crate) strict: bool,
    pub(crate) unchecked: Vec<Unchecked>,
    pub(crate) crash_stop: Option<u32>,
    pub(crate) crash_at_most: Option<u32>,
    pub(crate) policy: PolicySpec,
    pub(crate) comparison: Vec<ComparisonSpec>,
    pub(crate) label_prefix: String,
    pub(crate) end_when: Option<Spanned<String>>,
    pub(crate) step_limit: Option<Duration>,
    pub(crate) upgrade: Option<Spanned<Upgrade>>,
    pub(crate) retransmit: bool,
}

settings! {
    /// The end of a rolling upgrade.
    pub(crate) struct Upgrade {
        /// The earlier version of the protocol.
        pub(crate) from: u32, in 1..=65_535;
        /// The time at which the last member has the present one.
        pub(crate) at: Duration;
    }
}

impl Upgrade {
    pub(crate) const fn pair(&self) -> (u16, Duration) {
        (self.from as u16, self.at)
    }
}

settings! {
    /// A safety check that runs do not judge. The results name it.
    pub(crate) struct Unchecked {
        /// A safety check of the protocol, or `linearizable`.
        pub(crate) check: Spanned<String>;
        /// Why it is left out, for the report.
        pub(crate) reason: String = String::new(), in 0..=400;
        /// The protocols for which it is left out. Default: all.
        pub(crate) protocol: Vec<Spanned<String>> = Vec::new();
        /// The points of the sweep at which it is left out, by their labels. Default: all.
        pub(crate) only: BTreeMap<String, Spanned<String>> = BTreeMap::new();
    }
}

settings! {
    /// A scenario: one file, one experiment.
    struct RootKeys {
        /// The keys of the frozen type.
        scenario: Scenario, flat;
        /// Whether the experiment also fails on a violation of a safety check that it does not name, and on a named check that
        /// no run could judge.
        strict: bool = false;
        /// The safety checks that are left out. Runs judge all others, also those that `check` does not name.
        unchecked: Vec<Unchecked> = Vec::new(), in 0..=100;
        /// The policy for each decision of the protocol, such as `node = "mine.py:Mine"`, and its parameters in `params.KIND`.
        policy: PolicySpec = PolicySpec::default();
        /// The paired differences in the report.
        comparison: Vec<ComparisonSpec> = Vec::new(), in 0..=100;
        /// Replaces the file's name in the labels for LaTeX.
        label_prefix: String = String::new(), in 0..=60;
    }
}

settings! {
    /// A check of every run.
    struct CheckKeys {
        /// The keys of the frozen type.
        check: Check, flat;
        /// With `eventually`: whether the condition must also stay true, from `within` to the end of the run. The default of
        /// `within` is then half of `run.heal`.
        stays: bool = false;
    }
    verify = CheckKeys::consistent;
}

settings! {
    /// What `seedbed hunt` may vary.
    struct HuntKeys {
        /// The keys of the frozen type.
        hunt: HuntSpec, flat;
        /// Names the fault model crash-stop: at most this many nodes crash, and none restarts.
        crash_stop: Option<u32> = None, in 0..=NODES_MAX;
        /// With the protocol `servers`: at most this many different servers crash in a run. They restart, and may crash again.
        crash_at_most: Option<u32> = None, in 0..=NODES_MAX;
    }
}

settings! {
    /// How long a run lasts, and how often it is repeated.
    struct RunKeys {
        /// The keys of the frozen type.
        run: RunSpec, flat;
        /// A condition of the protocol, such as `all-done`. The run ends, or begins to heal, as soon as it holds and all commands are
        /// sent and answered. A run that reaches `duration` first gives a warning.
        end_when: Option<Spanned<String>> = None;
        /// The real time for which one step in Rust or Python may compute or be blocked. A longer one violates `no-hang`. Default: 10 s,
        /// and 8 s for a call of Python code.
        step_limit: Option<Duration> = None, in STEP_LIMIT_MIN..=STEP_LIMIT_MAX;
        /// With `tasks` or `documents`: lets all nodes behave as in an earlier version for a while, as deployed ones do during a rolling upgrade.
        upgrade: Option<Spanned<Upgrade>> = None;
    }
}

settings! {
    /// The network between the nodes.
    struct NetworkKeys {
        /// The keys of the frozen type.
        network: NetworkSpec, flat;
        /// Whether a lost message is sent again, as over TCP. It then arrives a round trip plus 200 ms later, or sooner on a busy
        /// lane, and holds back the later messages of its lane. Each further loss of it doubles that wait.
        retransmit: bool = false;
    }
}

settings! {
    /// The tables that have more keys than their frozen types.
    struct GrownTables {
        /// As in [`Scenario`].
        check: Vec<CheckKeys> = Vec::new(), in 0..=100;
        /// As in [`Scenario`].
        hunt: Option<HuntKeys> = None;
        /// As in [`Scenario`].
        run: Option<RunKeys> = None;
        /// As in [`Scenario`].
        network: Option<NetworkKeys> = None;
    }
}

const GROWN_TABLES: [&str; 4] = ["check", "hunt", "run", "network"];

impl CheckKeys {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        // Only `into_check` may make that pair, which does not mean that both are judged.
        if self.check.stays() {
            return Err(("eventually", "cannot be combined with `always`".into()));
        }
        match self.stays && self.check.eventually.is_none() {
            true => Err(("stays", "works only with `eventually`".into())),
            false => Ok(()),
        }
    }

    fn into_check(self) -> Check {
        let mut check = self.check;
        if self.stays {
            check.always.clone_from(&check.eventually);
            let label = format!("{}, and stays", check.label());
            check.name.get_or_insert(label);
        }
        check
    }
}

impl Setting for ScenarioFile {
    fn shape() -> Shape {
        let mut shape = RootKeys::shape();
        if let (Shape::Table(root), Shape::Table(grown)) = (&mut shape, GrownTables::shape()) {
            for table in grown.plain {
                root.find_mut(&table.name).expect("a table of the scenario").shape = table.shape;
            }
            super::report::allow_several_metrics(
                &mut root.find_mut("chart").expect("a table of the scenario").shape,
            );
        }
        shape
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let mut rest = node.clone();
        let mut grown = Table::default();
        if let Value::Table(root) = &mut rest.value {
            root.find_mut("chart")
                .into_iter()
                .for_each(|charts| super::report::join_metrics(charts, problems));
            for key in GROWN_TABLES {
                if let Some(table) = root.remove(key) {
                    grown.insert(key, table.span, table);
                }
            }
        }
        let root = RootKeys::read(&rest, problems);
        let grown = GrownTables::read(&Node { span: node.span, value: Value::Table(grown) }, problems)?;
        let RootKeys { mut scenario, strict, unchecked, policy, comparison, label_prefix } = root?;
        if let Some(cpu) = node.table().and_then(|root| root.find("cpu")?.table()) {
            scenario.cpu.keep_written_defaults(cpu);
        }
        scenario.check = grown.check.into_iter().map(CheckKeys::into_check).collect();
        let crash_stop = grown.hunt.as_ref().and_then(|keys| keys.crash_stop);
        let crash_at_most = grown.hunt.as_ref().and_then(|keys| keys.crash_at_most);
        scenario.hunt = grown.hunt.map(|keys| keys.hunt).unwrap_or_default();
        let end_when = grown.run.as_ref().and_then(|keys| keys.end_when.clone());
        let step_limit = grown.run.as_ref().and_then(|keys| keys.step_limit);
        let upgrade = grown.run.as_ref().and_then(|keys| keys.upgrade.clone());
        scenario.run = grown.run.map(|keys| keys.run).unwrap_or_default();
        let retransmit = grown.network.as_ref().is_some_and(|keys| keys.retransmit);
        scenario.network = grown.network.map(|keys| keys.network).unwrap_or_default();
        Some(Self {
            scenario,
            strict,
            unchecked,
            crash_stop,
            crash_at_most,
            policy,
            comparison,
            label_prefix,
            end_when,
            step_limit,
            upgrade,
            retransmit,
        })
    }

    fn write(&self) -> Option<Value> {
        let Self {
            scenario,
            strict,
            unchecked,
            crash_stop,
            crash_at_most,
            policy,
            comparison,
            label_prefix,
            end_when,
            step_limit,
            upgrade,
            retransmit,
        } = self.clone();
        let Value::Table(mut root) =
            RootKeys { scenario, strict, unchecked, policy, comparison, label_prefix }.write()?
        else {
            return None;
        };
        let end_when = end_when.map(|condition| condition.value);
        let upgrade = upgrade.map(|upgrade| upgrade.pair());
        Additions {
            crash_stop,
            crash_at_most,
            end_when,
            step_limit,
            upgrade,
            retransmit,
            ..Additions::default()
        }
        .write_into(&mut root);
        Some(Value::Table(root))
    }
}

impl Unchecked {
    /// Whether it is meant for the point with this protocol and these labels.
    pub(crate) fn applies(&self, protocol: &str, labels: &[(String, String)]) -> bool {
        (self.protocol.is_empty() || self.protocol.iter().any(|name| name.value == protocol))
            && super::check::selects(&self.only, labels)
    }
}

impl Additions {
    /// The custom policies, with the parameters that the scenario sets for them.
    #[must_use]
    pub fn policy(&self) -> PolicySpec {
        let read = |stored: &StoredValue| stored.read().expect("a `PolicySpec` has written this table");
        self.policy.as_ref().map(read).unwrap_or_default()
    }

    /// Whether a rule asks for a check that is left out.
    pub(crate) fn leaves_out(&self, rule: &Rule) -> bool {
        matches!(rule, Rule::Promise(name) | Rule::Always(name, _) if self.unchecked.contains(name))
    }

    /// Adds its keys to a written [`Scenario`], so that it can be read as a [`ScenarioFile`].
    pub fn write_into(&self, root: &mut Table) {
        if let Some(policy) = &self.policy {
            put(root, PolicySpec::KEY, policy.into());
        }
        if self.strict {
            put(root, "strict", Value::Bool(true));
        }
        if !self.unchecked.is_empty() {
            let entry = |name: &String| {
                let mut table = Table::default();
                put(&mut table, "check", Value::Text(name.clone()));
                Node::unwritten(Value::Table(table))
            };
            put(root, "unchecked", Value::List(self.unchecked.iter().map(entry).collect()));
        }
        if let Some(crashes) = self.crash_stop {
            put_below(root, "hunt", "crash_stop", Value::Integer(crashes.into()));
        }
        if let Some(servers) = self.crash_at_most {
            put_below(root, "hunt", "crash_at_most", Value::Integer(servers.into()));
        }
        if let Some(condition) = &self.end_when {
            put_below(root, "run", "end_when", Value::Text(condition.clone()));
        }
        if let Some(limit) = self.step_limit.and_then(|limit| limit.write()) {
            put_below(root, "run", "step_limit", limit);
        }
        if let Some(upgrade) = self.upgrade.and_then(|(from, at)| Upgrade { from: from.into(), at }.write()) {
            put_below(root, "run", "upgrade", upgrade);
        }
        if self.retransmit {
            put_below(root, "network", "retransmit", Value::Bool(true));
        }
        if let Some(Node { value: Value::Table(cpu), .. }) = root.find_mut("cpu") {
            CpuSpec::remove_defaults(cpu);
        }
        spell_stays(root);
    }
}

/// The frozen [`Check`] holds `stays` as one condition in both `always` and `eventually`. Writes `stays` for each such pair, and returns
/// whether there was one.
pub(crate) fn spell_stays(root: &mut Table) -> bool {
    let checks = match root.find_mut("check") {
        Some(Node { value: Value::List(checks), .. }) => checks.as_mut_slice(),
        Some(single) => std::slice::from_mut(single),
        None => return false,
    };
    let mut has_pair = false;
    for check in checks {
        if let Value::Table(check) = &mut check.value
            && let Some(condition) = check.find("eventually").and_then(Node::text)
            && check.find("always").and_then(Node::text) == Some(condition)
        {
            check.remove("always");
            put(check, "stays", Value::Bool(true));
            has_pair = true;
        }
    }
    has_pair
}

fn put_below(root: &mut Table, table: &str, key: &str, value: Value) {
    let mut inner = root.find(table).and_then(Node::table).cloned().unwrap_or_default();
    put(&mut inner, key, value);
    put(root, table, Value::Table(inner));
}

fn put(table: &mut Table, key: &str, value: Value) {
    table.insert(key, Span::default(), Node::unwritten(value));
}

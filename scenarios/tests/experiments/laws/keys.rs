//! Each key counts: for each core, it moves a figure, or the run says that it has no effect. `keys.toml` has an entry for each key,
//! and `parameters.toml` for each parameter that a class can set.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use seedbed_contract::settings::{Node, Setting, Shape, Table};
use seedbed_runner::batch::run_all;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request, Seeds};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;
use seedbed_runner::scenario::Scenario;

use super::{ELECTIONS, SCHEDULING, STORAGE, SYNC, figures};

const SECTIONS: [&str; 6] = ["cluster", "class", "cpu", "disk", "clocks", "network"];
/// A smaller change of a figure may only be that of a few control messages.
const LEAST_CHANGE: f64 = 0.05;
/// The simulator counts these itself, whatever a core does.
const NOT_OF_CORES: [&str; 6] = ["sent", "delivered", "dropped", "crashes", "halts", "records_lost"];

fn path() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/experiments/laws/keys.toml")
}

fn entries() -> Document {
    Document::parse("keys", &std::fs::read_to_string(path()).unwrap()).unwrap()
}

fn add_keys(path: &str, shape: &Shape, keys: &mut BTreeSet<String>) {
    match shape {
        Shape::Table(fields) => {
            fields
                .plain
                .iter()
                .for_each(|field| add_keys(&format!("{path}.{}", field.name), &field.shape, keys));
        }
        Shape::List { of, .. } => add_keys(path, of, keys),
        _ => _ = keys.insert(path.into()),
    }
}

#[test]
fn each_key_of_the_schema_has_an_entry() {
    let Shape::Table(root) = Scenario::shape() else { panic!("a scenario is a table") };
    let mut keys = BTreeSet::new();
    for section in root.plain.iter().filter(|field| SECTIONS.contains(&field.name.as_str())) {
        add_keys(&section.name, &section.shape, &mut keys);
    }
    let listed = entries().root().table().unwrap().entries().iter().map(|entry| entry.key.clone()).collect();
    assert_eq!(Vec::from_iter(keys.symmetric_difference(&listed)), [""; 0]);
}

type Sets = Vec<(String, String)>;
type Figures = BTreeMap<&'static str, f64>;

/// The runs of one core.
struct Core {
    scenario: &'static str,
    registry: Registry,
    /// Many keys have the same run to compare with.
    known: BTreeMap<Sets, Figures>,
}

impl Core {
    fn experiment(&self, sets: &Sets) -> Result<Experiment, String> {
        let source = Source::of(Document::parse("core", self.scenario).unwrap(), &path());
        let request = Request { sets: sets.clone(), seeds: Some(Seeds(0..1)), ..Request::default() };
        Experiment::read(&source, &self.registry, request).map_err(|report| report.to_string())
    }

    fn figures(&mut self, sets: &Sets) -> Result<Figures, String> {
        if !self.known.contains_key(sets) {
            let outcome = self.experiment(sets)?.points[0].ready.run(0, Default::default());
            assert_eq!(outcome.failure, None, "{sets:?}");
            self.known.insert(sets.clone(), figures(&outcome.findings));
        }
        Ok(self.known[sets].clone())
    }

    /// The warnings, or the refusal.
    fn says(&self, sets: &Sets) -> String {
        self.experiment(sets).map_or_else(
            |refusal| refusal,
            |experiment| run_all(&experiment, &|_| ()).tables.warnings().collect(),
        )
    }

    fn try_key(&mut self, key: &str, entry: &Table) -> Result<(), String> {
        let protocol = self.scenario.split('"').nth(1).unwrap();
        let own = entry.find(protocol).and_then(Node::table);
        let field = |name: &str| own.and_then(|own| own.find(name)).or(entry.find(name));
        let beside = field("with").and_then(Node::table).map_or(&[][..], Table::entries);
        let without: Sets = beside.iter().map(|set| (set.key.clone(), set.node.value.to_string())).collect();
        // In a list of tables, the first one changes.
        let path = ["class.", "cpu.node.", "network.link."]
            .iter()
            .fold(key.to_owned(), |key, list| key.replace(list, &format!("{list}0.")));
        let with = [without.clone(), vec![(path, field("value").unwrap().value.to_string())]].concat();
        if let Some(words) = field("says").and_then(Node::text).filter(|words| !words.is_empty()) {
            let text = self.says(&with);
            return if text.contains(words) {
                Ok(())
            } else {
                Err(format!("the run does not say {words:?}: {text}"))
            };
        }
        let before = self.figures(&without)?;
        let mut after = self.figures(&with)?;
        let figure = field("figure").and_then(Node::text);
        after.retain(|name, _| figure.map_or(!NOT_OF_CORES.contains(name), |figure| figure == *name));
        let has_moved = after.iter().any(|(name, new)| {
            before.get(name).is_none_or(|old| (new - old).abs() > LEAST_CHANGE * old.abs())
        });
        if has_moved { Ok(()) } else { Err("no figure has moved".into()) }
    }
}

fn assert_that_each_key_counts(scenario: &'static str) {
    let mut core = Core { scenario, registry: seedbed_full::protocols::built_in(), known: BTreeMap::new() };
    let mut silent = Vec::new();
    for entry in entries().root().table().unwrap().entries() {
        if let Err(fault) = core.try_key(&entry.key, entry.node.table().unwrap()) {
            silent.push(format!("{}: {fault}", entry.key));
        }
    }
    assert!(silent.is_empty(), "{}", silent.join("\n"));
}

#[test]
fn each_key_counts_for_elections() {
    assert_that_each_key_counts(ELECTIONS);
}

#[test]
fn each_key_counts_for_scheduling() {
    assert_that_each_key_counts(SCHEDULING);
}

#[test]
fn each_key_counts_for_sync() {
    assert_that_each_key_counts(SYNC);
}

#[test]
fn each_key_counts_for_storage() {
    assert_that_each_key_counts(STORAGE);
}

/// Tries each parameter in a class of the last two nodes, which are neither hubs nor voters of a catalogue.
fn assert_that_each_parameter_counts(protocol: &str, scenario: &'static str) {
    let text = std::fs::read_to_string(path().with_file_name("parameters.toml")).unwrap();
    let document = Document::parse("parameters", &text).unwrap();
    let entries = document.root().table().unwrap().find(protocol).and_then(Node::table).unwrap().entries();
    let mut core = Core { scenario, registry: seedbed_full::protocols::built_in(), known: BTreeMap::new() };

    let mut keys = BTreeSet::new();
    let (_, registered) = core.registry.entries().find(|(name, _)| *name == protocol).unwrap();
    let Shape::Table(fields) = registered.params() else { panic!("parameters are a table") };
    for field in &fields.plain {
        match field.shape {
            Shape::Table(_) => add_keys(&field.name, &field.shape, &mut keys),
            _ => _ = keys.insert(field.name.clone()),
        }
    }
    let listed = entries.iter().map(|entry| entry.key.clone()).collect();
    assert_eq!(Vec::from_iter(keys.symmetric_difference(&listed)), [""; 0]);

    let faults = entries.iter().filter_map(|entry| {
        let fault = core.try_parameter(protocol, &entry.key, &entry.node).err()?;
        Some(format!("{}: {fault}", entry.key))
    });
    let faults = Vec::from_iter(faults);
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

impl Core {
    fn try_parameter(&mut self, protocol: &str, key: &str, entry: &Node) -> Result<(), String> {
        let field = |name| entry.table()?.find(name);
        let beside = field("with").and_then(Node::table).map_or(&[][..], Table::entries);
        let sets = |first: &str, last: &str| -> Sets {
            let classes = format!(
                "[{{ name = 'first', count = 3, params = {{ {first} }} }}, {{ name = 'last', params = {{ {last} }} }}]"
            );
            let beside = beside.iter().map(|set| (set.key.clone(), set.node.value.to_string()));
            [("protocol".into(), protocol.into()), ("class".into(), classes)]
                .into_iter()
                .chain(beside)
                .collect()
        };
        let own = format!("{key} = {}", field("value").unwrap_or(entry).value);
        let of_all = self.experiment(&sets(&own, &own))?.warnings().concat();
        if of_all.contains("of the class") {
            return Err(format!("all nodes have the same value, but the run says: {of_all}"));
        }
        let warnings = self.experiment(&sets("", &own))?.warnings().to_vec();
        let warning = warnings.iter().find(|warning| warning.contains(&format!("params.{key}`")));
        if warning.map_or(field("unseen").is_some(), |warning| warning.contains("may have no effect")) {
            return Ok(());
        }
        let has_moved = self.figures(&sets("", ""))? != self.figures(&sets("", &own))?;
        match warning {
            Some(warning) if has_moved => Err(format!("a figure has moved, but the run says: {warning}")),
            None if !has_moved => Err("no figure has moved".into()),
            _ => Ok(()),
        }
    }
}

const KV: &str = r#"protocol = "kv"
run.duration = "8s"
network.latency = { distribution = "exponential", mean = "3ms" }
workload = { kind = "poisson", every = "50ms" }
fault = [{ kind = "crash", target = "0..1", at = "500ms", lasts = "2s" }, { kind = "crash", target = "leader", every = "1500ms", lasts = "700ms" }]
"#;

#[test]
fn each_parameter_of_a_class_counts_for_elections() {
    assert_that_each_parameter_counts("raft", ELECTIONS);
    assert_that_each_parameter_counts("bully", ELECTIONS);
    assert_that_each_parameter_counts("ring", ELECTIONS);
}

#[test]
fn each_parameter_of_a_class_counts_for_scheduling() {
    assert_that_each_parameter_counts("scheduler", SCHEDULING);
}

#[test]
fn each_parameter_of_a_class_counts_for_sync() {
    assert_that_each_parameter_counts("documents", SYNC);
}

#[test]
fn each_parameter_of_a_class_counts_for_storage() {
    assert_that_each_parameter_counts("files", STORAGE);
}

#[test]
fn each_parameter_of_a_class_counts_for_kv() {
    assert_that_each_parameter_counts("kv", KV);
}

#[test]
fn a_warning_says_where_the_parameter_of_a_class_belongs() {
    for (scenario, first, rest, expected) in [
        (
            SCHEDULING,
            "",
            "silence = '10s'",
            "`params.silence` of the class `rest` has no effect: only the hubs read it. Set it in `[params]`, or for node 0",
        ),
        (SCHEDULING, "", "tasks.silence = '10s'", "`params.silence` of the class `rest` has no effect"),
        (
            SCHEDULING,
            "heartbeat = '1s'",
            "",
            "only the workers read it. Set it in `[params]`, or for nodes 1 to 4",
        ),
        (SCHEDULING, "saboteur = [{ kind = 'whitewashing', nodes = [2] }]", "", "has no effect on node 2"),
        (STORAGE, "copies = 2", "", "the voters differ in it. Set it in `[params]`, or for nodes 0 to 2"),
        (KV, "lease = true", "drift_ppm = 9", "`class.1.params.drift_ppm` has no effect"),
        (SCHEDULING, "silence = '10s'", "heartbeat = '1s'", ""),
        (SCHEDULING, "anonymous = true", "saboteur = [{ kind = 'whitewashing', nodes = [2] }]", ""),
    ] {
        let classes = format!(
            "[{{ name = 'first', count = 1, params = {{ {first} }} }}, {{ name = 'rest', params = {{ {rest} }} }}]"
        );
        let said = crate::probes::experiment(scenario, &[("class", &classes)]).warnings().concat();
        assert!(said.contains(expected) && said.is_empty() == expected.is_empty(), "{classes}: {said}");
    }
}

#[test]
fn a_run_says_which_charted_figure_is_identical_along_an_axis() {
    // The hub does not see the way to its users.
    let scenario = r#"protocol = "tasks"
run = { duration = "9s", seeds = 2 }
policy.trust = "none"
workload = { kind = "constant", every = "1s", start = "1s", count = 4, command = { work = "200ms", deadline = "1s" } }
sweep = [{ name = "distance", key = "workload.access", values = ["5ms", "300ms"] }]"#;
    for (charted, warnings, notes) in [
        (&["late / submitted in %"][..], 1, 0),
        (&["response_s"], 1, 0),
        (&["response_s.p95"], 1, 0),
        (&["late / latency_ms.max"], 1, 0),
        (&["latency_ms"], 0, 0),
        (&["response_s.mean + distance"], 0, 0),
        (&["recovery_s"], 0, 0),
        (&["late", "latency_ms"], 0, 1),
    ] {
        let charts = charted
            .iter()
            .zip(0..)
            .map(|(y, nth)| format!("{{ name = 'c{nth}', kind = 'line', x = 'distance', y = '{y}' }}"));
        let experiment = crate::probes::experiment(scenario, &[("chart", &super::list(charts))]);
        let tables = run_all(&experiment, &|_| ()).tables;
        let said =
            tables.about.iter().filter(|row| row.value.contains("identical along the axis `distance`"));
        assert_eq!((tables.warnings().count(), said.count()), (warnings, warnings + notes), "{charted:?}");
    }
}

#[test]
fn probes_follow_the_class_of_the_nodes_that_decide() {
    use crate::probes::findings;
    let shared = findings(STORAGE, &[("params.copies", "1")]);
    let of_voters = findings(STORAGE, &[("class", "[{ name = 'a', count = 3, params.copies = 1 }]")]);
    assert_eq!(of_voters.violated, shared.violated);

    let of_hub = [
        ("policy", "{}"),
        ("params.validation", "none"),
        ("class", "[{ name = 'a', count = 1, params.validation = 'quorum' }]"),
    ];
    assert_eq!(findings(SCHEDULING, &of_hub).numbers.get("jobs_formula"), None);
}

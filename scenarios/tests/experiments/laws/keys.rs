//! Each key counts: for each core, it moves a figure, or the run says that it has no effect. `keys.toml` has an entry for each key.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use seedbed_core::contract::settings::{Node, Setting, Shape, Table};
use seedbed_scenarios::format::Document;
use seedbed_scenarios::run::{Experiment, Registry, Request, Seeds, Source, run_all};
use seedbed_scenarios::scenario::Scenario;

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
    let mut core = Core { scenario, registry: Registry::ours(), known: BTreeMap::new() };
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

//! The run of a drawn scenario, with its figures and raw tables.

use std::collections::BTreeMap;
use std::path::Path;

use seedbed_runner::batch::supervise::{Replay, replay};
use seedbed_runner::common::raw_folder::RawFolder;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;
use seedbed_runner::registry::Registry;

use super::drawn::{Drawn, scratch};

thread_local!(static REGISTRY: Registry = seedbed_full::protocols::built_in());

/// The run with the seed 0.
pub(super) struct Ran {
    pub(super) outcome: RunOutcome,
    /// Each number, and `.n`, `.sum`, `.max` and `.censored` of each metric with many values.
    pub(super) figures: BTreeMap<String, f64>,
    tables: BTreeMap<&'static str, Vec<Row>>,
}

#[derive(Debug)]
pub(super) struct Row(BTreeMap<String, String>);

impl Ran {
    pub(super) fn of(scenario: &Drawn) -> Self {
        Self::new(experiment(scenario).points[0].ready.run(0, Default::default()))
    }

    pub(super) fn with_tables(scenario: &Drawn) -> Self {
        let path = scratch().join("raw");
        let _ = std::fs::remove_dir_all(&path);
        let mut names = vec!["nodes", "requests", "messages"];
        if scenario.protocol == "tasks" {
            names.push("attempts");
        }
        let folder = RawFolder::create(&path, names.iter().map(|name| (*name).into()).collect()).unwrap();
        let point = &experiment(scenario).points[0];
        let (outcome, _) = replay(point, 0, Replay { raw: Some(folder.clone()), ..Replay::default() });
        folder.finish(0, &outcome).unwrap();
        let tables = names.into_iter().map(|name| (name, rows(&path.join(name).with_extension("csv"))));
        Self { tables: tables.collect(), ..Self::new(outcome) }
    }

    fn new(outcome: RunOutcome) -> Self {
        let findings = &outcome.findings;
        let mut figures: BTreeMap<String, f64> =
            findings.numbers.iter().map(|(name, number)| ((*name).into(), *number)).collect();
        for (name, values) in findings.samples.iter().filter(|(_, values)| !values.is_empty()) {
            figures.insert(format!("{name}.n"), values.len() as f64);
            figures.insert(format!("{name}.sum"), values.iter().sum());
            figures.insert(format!("{name}.max"), values.iter().copied().fold(f64::MIN, f64::max));
        }
        for (name, values) in findings.unfinished.iter().filter(|(_, values)| !values.is_empty()) {
            figures.insert(format!("{name}.censored"), values.iter().sum());
        }
        Self { outcome, figures, tables: BTreeMap::new() }
    }

    /// A figure without a value counts as 0.
    pub(super) fn figure(&self, name: &str) -> f64 {
        self.figures.get(name).copied().unwrap_or_default()
    }

    pub(super) fn table(&self, name: &str) -> &[Row] {
        self.tables.get(name).map_or(&[], Vec::as_slice)
    }

    /// The time that a row covers.
    pub(super) fn span(&self, row: &Row) -> std::ops::Range<u64> {
        row.number("from_ns")..row.text("to_ns").parse().unwrap_or(self.outcome.end.0)
    }
}

impl Row {
    pub(super) fn text(&self, column: &str) -> &str {
        &self.0[column]
    }

    pub(super) fn number(&self, column: &str) -> u64 {
        self.text(column).parse().unwrap()
    }
}

pub(super) fn experiment(scenario: &Drawn) -> Experiment {
    let source = Source::of(Document::parse("drawn", &scenario.to_string()).unwrap(), Path::new("drawn"));
    let experiment = REGISTRY.with(|registry| Experiment::read(&source, registry, Request::default()));
    experiment.unwrap_or_else(|report| panic!("{scenario}{report}"))
}

/// Whether two figures differ only by rounding.
pub(super) fn is_close(one: f64, other: f64) -> bool {
    const ROUNDING: f64 = 1e-9;
    (one - other).abs() <= ROUNDING * (1.0 + one.abs().max(other.abs()))
}

fn rows(file: &Path) -> Vec<Row> {
    csv::Reader::from_path(file).unwrap().deserialize().map(|cells| Row(cells.unwrap())).collect()
}

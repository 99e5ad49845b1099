//! What names in formulas stand for: metrics, swept keys and parameters, also those of the run with the same seed at
//! another point.

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use crate::data::Data;
use crate::formula::{Extent, Formula, Place, Unit};
use crate::quantity::Quantity;
use crate::rows::{Column, Role, Run, Value, Verdict};
use crate::stats::Pool;
use std::cell::OnceCell;

/// In a formula, this name is 1 for a run that broke a check, as expected or not, and 0 for any other run.
pub const BROKEN: &str = "broken";

/// Runs by seed and swept values.
type Index<'e> = OrderedMap<(u64, Vec<&'e str>), &'e Run>;

/// The names of an experiment.
pub(crate) struct Terms<'d, 'e> {
    data: &'d Data<'e>,
    /// Made when a formula compares points.
    runs: OnceCell<Index<'e>>,
    /// The runs that showed a known flaw, by point and seed. Made when a formula asks for them.
    flawed: OnceCell<OrderedSet<(u32, u64)>>,
}

impl<'d, 'e> Terms<'d, 'e> {
    pub(crate) fn new(data: &'d Data<'e>) -> Terms<'d, 'e> {
        Terms { data, runs: OnceCell::new(), flawed: OnceCell::new() }
    }

    /// What a formula gives for each run, in this unit.
    pub(crate) fn pool(&self, formula: &Formula, unit: &Unit, runs: &[&'e Run]) -> Pool {
        let values: Vec<Option<f64>> = runs.iter().map(|run| self.of_run(formula, unit, run)).collect();
        Pool::seeded(runs.iter().zip(&values).map(|(run, value)| (run.seed, value.as_slice(), &[][..])))
    }

    /// What a formula gives for one run, in this unit.
    pub(crate) fn of_run(&self, formula: &Formula, unit: &Unit, run: &'e Run) -> Option<f64> {
        formula.value(&|name, places| self.value(run, name, places)).map(|base| unit.shown(base))
    }

    /// The values that a formula can have for one run, in the base unit.
    pub(crate) fn extent(&self, formula: &Formula, run: &'e Run) -> Option<Extent> {
        let extent = formula.extent(&|name, places| match self.data.metric(name) {
            Some(column) => {
                self.extent_of(column, if places.is_empty() { run } else { self.other(run, places)? })
            }
            None => self.value(run, name, places).map(Extent::exactly),
        });
        // A division by zero has no value.
        extent.filter(|extent| !extent.is_exact() || extent.low.is_finite())
    }

    /// The same for a metric.
    pub(crate) fn extent_of(&self, column: &Column, run: &'e Run) -> Option<Extent> {
        let unit = Unit::named(&column.unit);
        Some(self.data.extent(run, &column.name)?.map(|value| unit.in_base(value)))
    }

    /// The runs from which a formula takes a name when it is computed for these runs, each once.
    pub(crate) fn sources(&self, formula: &Formula, name: &str, runs: &[&'e Run]) -> Vec<&'e Run> {
        let mut sources = OrderedMap::new();
        for places in formula.places_of(name) {
            let source = |run: &&'e Run| if places.is_empty() { Some(*run) } else { self.other(run, places) };
            sources.extend(runs.iter().filter_map(source).map(|run| ((run.point, run.seed), run)));
        }
        sources.into_values().collect()
    }

    /// The unit of a name, if it is a number.
    pub(crate) fn unit(&self, name: &str) -> Option<Unit> {
        let data = self.data;
        if let Some(column) = data.metric(name) {
            return Some(Unit::named(&column.unit));
        }
        if data.has_key(name) {
            let all: Vec<&Run> = data.experiment.runs.iter().collect();
            let levels = data.by_key(name, &all);
            Quantity::parse_all(levels.iter().map(|(level, _)| *level))?;
            return levels
                .first()
                .and_then(|(level, _)| Quantity::parse(level))
                .map(|first| Unit::of(&first));
        }
        let parameter = self.parameter(name).map(|quantity| Unit::of(&quantity));
        parameter.or_else(|| (name == BROKEN).then(Unit::default))
    }

    /// Whether a name is a parameter that has one value in the whole experiment.
    pub(crate) fn is_constant(&self, name: &str) -> bool {
        self.data.metric(name).is_none() && !self.data.has_key(name) && self.parameter(name).is_some()
    }

    /// The value of a name in a run, in the base unit. Of many values of a run it is their mean.
    fn value(&self, run: &'e Run, name: &str, places: &[Place]) -> Option<f64> {
        let run = if places.is_empty() { run } else { self.other(run, places)? };
        let Some(column) = self.data.metric(name) else {
            let quantity = match self.data.has_key(name) {
                true => Quantity::parse(self.data.key(run, name)),
                false => self.parameter(name),
            };
            let broken = || (name == BROKEN).then(|| f64::from(self.is_broken(run)));
            return quantity.map(|quantity| Unit::base(&quantity)).or_else(broken);
        };
        let mean = format!("{name}.mean");
        match self.data.value(run, if column.role == Role::Sample { &mean } else { name }) {
            Value::Number(number) => Some(Unit::named(&column.unit).in_base(*number)),
            _ => None,
        }
    }

    fn is_broken(&self, run: &Run) -> bool {
        let flaws = &self.data.experiment.flaws;
        let flawed = self.flawed.get_or_init(|| flaws.iter().map(|flaw| (flaw.point, flaw.seed)).collect());
        run.verdict == Verdict::Violated || flawed.contains(&(run.point, run.seed))
    }

    /// The run with the same seed where these keys have other values.
    fn other(&self, run: &'e Run, places: &[Place]) -> Option<&'e Run> {
        let runs = self.runs.get_or_init(|| {
            let at = |run: &'e Run| ((run.seed, run.keys.iter().map(String::as_str).collect()), run);
            self.data.experiment.runs.iter().map(at).collect()
        });
        let keys = self.data.experiment.columns_of(&[Role::Key]).zip(&run.keys);
        let wanted = keys.map(|(key, own)| {
            let place = places.iter().find(|place| place.key == key.name);
            place.map_or(own.as_str(), |place| place.value.as_str())
        });
        runs.get(&(run.seed, wanted.collect::<Vec<&str>>())).copied()
    }

    /// A parameter that has one value in the whole experiment.
    fn parameter(&self, name: &str) -> Option<Quantity> {
        let mut rows = self.data.experiment.parameters.iter().filter(|row| row.name == name);
        let first = rows.next()?;
        let quantity = Quantity::parse(first.value.trim_matches('"'));
        quantity.filter(|_| rows.all(|row| row.value == first.value))
    }

    /// Reads a formula, all names of which are known.
    pub(crate) fn read(&self, text: &str) -> Result<(Formula, Unit), String> {
        let formula = Formula::parse(text)?;
        if let Some(name) = formula.names().into_iter().find(|name| self.unit(name).is_none()) {
            return Err(format!("expected a metric, found `{name}`"));
        }
        if let Some(place) = formula.places().into_iter().find(|place| !self.data.has_key(&place.key)) {
            return Err(format!("expected a swept key, found `{}`", place.key));
        }
        let unit = formula.unit(&|name| self.unit(name))?;
        Ok((formula, unit))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Experiment;
    use crate::rows::Parameter;

    /// Two sizes with two seeds each: 10 and 20 nodes send `nodes * (seed + 1)` messages in 500 ms.
    fn experiment() -> Experiment {
        let column = |name: &str, role, unit: &str| Column {
            name: name.into(),
            role,
            unit: unit.into(),
            about: String::new(),
        };
        let run = |point: u32, seed: u64| {
            let nodes = 10 * (point + 1);
            let sent = f64::from(nodes) * (seed + 1) as f64;
            Run {
                point,
                keys: vec![nodes.to_string()],
                seed,
                digest: String::new(),
                verdict: Verdict::Holds,
                violated: Vec::new(),
                values: vec![Value::Number(sent), Value::Number(500.0)],
            }
        };
        let parameter = |name: &str, value: &str| Parameter {
            protocol: "raft".into(),
            name: name.into(),
            value: value.into(),
            set: true,
        };
        Experiment {
            columns: vec![
                column("nodes", Role::Key, ""),
                column("sent", Role::Metric, ""),
                column("took_ms", Role::Metric, "ms"),
            ],
            runs: vec![run(0, 0), run(0, 1), run(1, 0), run(1, 1)],
            parameters: vec![parameter("pause", "\"2s\""), parameter("patience", "\"1s\" / \"2s\"")],
            ..Experiment::default()
        }
    }

    #[test]
    fn formulas_are_computed_run_by_run() {
        let experiment = experiment();
        let data = Data::new(&experiment);
        let terms = Terms::new(&data);
        let larger: Vec<&Run> = experiment.runs.iter().filter(|run| run.point == 1).collect();
        for (text, unit, expected) in [
            ("sent / nodes", "", [1.0, 2.0]),
            ("pause - took_ms", "s", [1.5, 1.5]),
            ("sent - sent[nodes = 10]", "", [10.0, 20.0]),
            ("sent / sent[nodes = 10]", "", [2.0, 2.0]),
        ] {
            let (formula, found) = terms.read(text).unwrap();
            assert_eq!(
                (found.name(), terms.pool(&formula, &found, &larger).ascending()),
                (unit, &expected[..]),
                "{text}"
            );
        }
        let (formula, unit) = terms.read("sent[nodes = 30]").unwrap();
        assert_eq!(terms.pool(&formula, &unit, &larger).runs(), 0, "there is no such point");
        for (text, expected) in
            [("sent + patience", "patience"), ("sent[size = 1]", "size"), ("sent + took_ms", "a time")]
        {
            assert!(terms.read(text).is_err_and(|problem| problem.contains(expected)), "{text}");
        }
    }
}

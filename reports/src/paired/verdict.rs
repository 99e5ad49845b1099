//! Which side of a comparison has won, in words.

use seedbed_sort::ordered::OrderedMap;

use super::{Difference, Differences, Direction};
use crate::censored::MARK;
use crate::data::Data;
use crate::fairness::{Unlike, unlike};
use crate::grid::{Cell, Grid, SHORT_ROWS_MAX};
use crate::opening::Paragraph;
use crate::ranking::{listed, places_listed};
use crate::rows::Run;
use crate::stats::Standing;

/// How the candidate has come out against a baseline.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Outcome {
    Wins,
    Loses,
    /// Nobody has won, or it is not known who.
    Stands(Standing),
    /// The same for a figure that no seed changes, which needs no test.
    StandsInEachRun(Standing),
    /// The side that seems better, or either one if that is not known, has left clearly more of its work unfinished.
    Unfinished,
    /// The sides define the metric differently.
    Unlike,
    /// The sides got different workloads.
    OtherWorkload,
    /// One side has no value in any run.
    Unmeasured,
}

impl<'e> Differences<'e> {
    /// A paragraph for the answer of the report. `None` if nothing is compared.
    pub(crate) fn answer(&self, data: &Data<'e>) -> Option<Paragraph> {
        let (verdict, table) = (self.verdict(data)?, self.outcomes(data));
        let violations = self.sides_with(data, |side| side.violated > 0);
        let violations =
            violations.map_or_else(String::new, |names| format!(" Some runs of {names} violate a check."));
        let text = match &table {
            Some(table) => format!("{}.{violations}", table.title),
            None => format!("By the mean of {}, {verdict}{violations}", self.subject),
        };
        Some(Paragraph { text, table })
    }

    /// How the candidate has come out at each place of the other axes. `None` if that is the same at all of them.
    fn outcomes(&self, data: &Data<'e>) -> Option<Grid> {
        let axis = self.asked.axis.as_str();
        let runs: Vec<_> = self.rows.iter().map(|row| row.baseline.run).collect();
        let axes: Vec<&str> = data.varying(&runs).into_iter().filter(|key| *key != axis).collect();
        let baselines: Vec<&str> = data.by_key(axis, &runs).into_iter().map(|(level, _)| level).collect();
        let by_point: OrderedMap<u32, &Difference<'e>> =
            self.rows.iter().map(|row| (row.baseline.run.point, row)).collect();
        let mut places: Vec<(Vec<&Run>, Vec<String>)> = Vec::new();
        for runs in data.by_keys(&axes, &runs) {
            let words = |baseline: &&str| {
                let run = runs.iter().find(|run| data.key(run, axis) == *baseline);
                let row = run.map(|run| by_point[&run.point]);
                row.map_or_else(|| "–".into(), |row| self.outcome(row, data).words() + row.mark())
            };
            places.push((vec![runs[0]], baselines.iter().map(words).collect()));
        }
        if places.windows(2).all(|pair| pair[0].1 == pair[1].1) {
            return None;
        }
        let candidate = self.named(&self.asked.candidate);
        let title = format!(
            "By the mean of {}, {candidate} has these outcomes for each value of {}",
            self.subject,
            axes.join(" and ")
        );
        let against = baselines.iter().map(|baseline| format!("against {}", self.named(baseline)));
        let (keys, rows): (Vec<String>, Vec<Vec<String>>) = if places.len() <= SHORT_ROWS_MAX {
            let row = |(runs, words): (Vec<&'e Run>, Vec<String>)| {
                axes.iter().map(|key| data.key(runs[0], key).to_owned()).chain(words).collect()
            };
            (axes.iter().map(|key| (*key).to_owned()).collect(), places.into_iter().map(row).collect())
        } else {
            // Places with the same outcomes share a row, so that the table stays small and no outcome is left out.
            let mut alike: OrderedMap<Vec<String>, Vec<String>> = OrderedMap::new();
            for (runs, words) in places {
                let values: Vec<&str> = axes.iter().map(|key| data.key(runs[0], key)).collect();
                alike.entry(words).or_default().push(values.join(" / "));
            }
            let rows = alike.into_iter().map(|(words, names)| [vec![listed(&names, "and")], words].concat());
            (vec![axes.join(" / ")], rows.collect())
        };
        let rows = rows.into_iter().map(|row| row.into_iter().map(Cell::from).collect()).collect();
        Some(Grid {
            title,
            keys: keys.len(),
            header: keys.into_iter().chain(against).collect(),
            rows,
            note: String::new(),
        })
    }

    /// A sentence that begins with the candidate.
    pub(super) fn verdict(&self, data: &Data<'e>) -> Option<String> {
        let name = |row: &Difference<'e>| data.key(row.baseline.run, &self.asked.axis);
        let runs: Vec<_> = self.rows.iter().map(|row| row.baseline.run).collect();
        let mut baselines: OrderedMap<Outcome, Vec<String>> = OrderedMap::new();
        for (baseline, points) in data.by_key(&self.asked.axis, &runs) {
            let mut rows: OrderedMap<Outcome, Vec<&Difference<'e>>> = OrderedMap::new();
            for row in self.rows.iter().filter(|row| name(row) == baseline) {
                rows.entry(self.outcome(row, data)).or_default().push(row);
            }
            for (outcome, rows) in rows {
                let mark = rows.iter().map(|row| row.mark()).max().unwrap_or_default();
                let axes = data.varying(&points);
                let places: Vec<String> =
                    rows.iter().map(|row| data.labels(&axes, row.baseline.run)).collect();
                let place = if rows.len() == points.len() {
                    String::new()
                } else {
                    format!(" (at {})", places_listed(&places))
                };
                baselines.entry(outcome).or_default().push(self.named(baseline) + mark + &place);
            }
        }
        let clauses: Vec<String> =
            baselines.iter().map(|(outcome, names)| outcome.clause(&listed(names, "and"))).collect();
        (!clauses.is_empty())
            .then(|| format!("{} {}.", self.named(&self.asked.candidate), clauses.join("; it ")))
    }

    fn named(&self, level: &str) -> String {
        crate::chart::named(&self.asked.axis, level)
    }

    fn outcome(&self, row: &Difference<'e>, data: &Data<'e>) -> Outcome {
        match unlike(data.experiment, &self.asked.metric, &[row.candidate.run, row.baseline.run]) {
            Some(Unlike::Metric(_)) => return Outcome::Unlike,
            Some(Unlike::Workloads) => return Outcome::OtherWorkload,
            None => {}
        }
        if [row.candidate, row.baseline].iter().any(|side| side.is_unmeasured) && !row.censored.is_any() {
            return Outcome::Unmeasured;
        }
        let [has_baseline_dropped, has_candidate_dropped] = row.evidence.has_dropped_more;
        let (outcome, winner, has_winner_dropped) = match (row.standing, self.asked.better) {
            (Standing::Lower, Some(Direction::Lower)) | (Standing::Higher, Some(Direction::Higher)) => {
                (Outcome::Wins, row.candidate, has_candidate_dropped)
            }
            (Standing::Lower | Standing::Higher, Some(_)) => {
                (Outcome::Loses, row.baseline, has_baseline_dropped)
            }
            (Standing::Lower | Standing::Higher, None) => {
                (Outcome::Stands(row.standing), row.candidate, has_baseline_dropped || has_candidate_dropped)
            }
            (standing, _) => return Outcome::Stands(standing),
        };
        // A side may owe its figure to the very thing that it does wrong, such as refusing the slow requests.
        if has_winner_dropped {
            Outcome::Unfinished
        } else if winner.violated > 0 || row.censored.failed.is_some() {
            Outcome::Stands(row.standing)
        } else if row.evidence.is_fixed() {
            Outcome::StandsInEachRun(row.standing)
        } else {
            outcome
        }
    }
}

impl Difference<'_> {
    /// Unlike censored values, failed commands are not allowed for.
    fn mark(&self) -> &'static str {
        if self.censored.failed.is_some() { MARK } else { "" }
    }
}

impl Outcome {
    /// For a cell of a table.
    fn words(self) -> String {
        let words = match self {
            Self::Wins => "wins",
            Self::Loses => "loses",
            Self::Unlike => "not ranked: the definitions differ",
            Self::OtherWorkload => "not ranked: the workloads differ",
            Self::Unmeasured => "not ranked: one side has no value",
            Self::Unfinished => "not ranked: one side leaves more work unfinished",
            Self::StandsInEachRun(standing) => {
                return format!("{} in each run", Self::Stands(standing).words());
            }
            Self::Stands(Standing::Lower) => "is lower",
            Self::Stands(Standing::Higher) => "is higher",
            Self::Stands(Standing::Equal) => "ties",
            Self::Stands(Standing::Unclear) => "no clear difference",
            Self::Stands(Standing::SeenLower) => "lower mean, in too few runs",
            Self::Stands(Standing::SeenHigher) => "higher mean, in too few runs",
            Self::Stands(Standing::Open) => "not ranked: values are censored",
            Self::Stands(Standing::Untested) => "not ranked: too few runs",
        };
        words.into()
    }

    fn clause(self, baselines: &str) -> String {
        match self {
            Self::Wins => format!("wins against {baselines}"),
            Self::Unlike => format!("cannot be ranked against {baselines}, because the definitions differ"),
            Self::OtherWorkload => {
                format!("cannot be ranked against {baselines}, because the workloads differ")
            }
            Self::Unmeasured => {
                format!("cannot be ranked against {baselines}, because one side has no value")
            }
            Self::Unfinished => {
                format!(
                    "cannot be ranked against {baselines}, because one side leaves more of its work unfinished"
                )
            }
            Self::StandsInEachRun(standing) => {
                format!("{} in each run", Self::Stands(standing).clause(baselines))
            }
            Self::Loses => format!("loses to {baselines}"),
            Self::Stands(Standing::Lower) => format!("is lower than {baselines}"),
            Self::Stands(Standing::Higher) => format!("is higher than {baselines}"),
            Self::Stands(Standing::Equal) => format!("ties with {baselines}"),
            Self::Stands(Standing::Unclear) => format!("does not clearly differ from {baselines}"),
            Self::Stands(Standing::SeenLower) => {
                format!("had a lower mean than {baselines}, in too few runs for a ranking")
            }
            Self::Stands(Standing::SeenHigher) => {
                format!("had a higher mean than {baselines}, in too few runs for a ranking")
            }
            Self::Stands(Standing::Open) => {
                format!("cannot be ranked against {baselines}, because values are censored")
            }
            Self::Stands(Standing::Untested) => format!("has too few runs to be ranked against {baselines}"),
        }
    }
}

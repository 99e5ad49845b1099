//! Which side of a comparison has won, in words.

use seedbed_sort::ordered::OrderedMap;

use super::{Difference, Differences, Direction};
use crate::censored::MARK;
use crate::data::Data;
use crate::fairness::{Unlike, unlike};
use crate::ranking::listed;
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
    pub(crate) fn answer(&self, data: &Data<'e>) -> Option<String> {
        let mut text = format!("By the mean of {}, {}", self.subject, self.verdict(data)?);
        if let Some(names) = self.sides_with(data, |side| side.violated > 0) {
            text += &format!(" Some runs of {names} violate a check.");
        }
        Some(text)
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
                // Unlike censored values, failed commands are not allowed for.
                let mark = if rows.iter().any(|row| row.censored.failed.is_some()) { MARK } else { "" };
                let place = match rows.as_slice() {
                    all if all.len() == points.len() => String::new(),
                    [only] => format!(" (at {})", data.labels(&data.varying(&points), only.baseline.run)),
                    some => format!(" (at {} of {} points)", some.len(), points.len()),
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

impl Outcome {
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

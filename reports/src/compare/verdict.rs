//! In which metrics each side is lower or higher than the first, in words. Folders do not say which of the two is better.

use super::{Comparison, Row, Side};
use crate::censored::MARK;
use crate::grid::{Cell, Grid};
use crate::ranking::listed;
use crate::stats::Standing;

/// That one side is lower or higher than the first.
struct Claim {
    /// The place of that side among the differences of a row.
    at: usize,
    standing: Standing,
    has_dropped_more: [bool; 2],
    clause: String,
    /// What follows the metrics; may be empty.
    reservation: String,
}

impl Claim {
    fn is_true_of(&self, row: &Row) -> bool {
        row.standings[self.at] == self.standing
            && row.evidence[self.at].has_dropped_more == self.has_dropped_more
    }
}

impl Comparison {
    /// The only sentence, if the sides do not differ at all.
    pub(super) fn identity(&self) -> Option<String> {
        let paths: Vec<String> = self.sides.iter().map(|side| side.path.clone()).collect();
        let (paths, runs) = (listed(&paths, "and"), self.sides[0].runs);
        self.is_identical.then(|| {
            format!(
                "{paths} are identical: the digest and all figures of each run are equal ({runs} in all)."
            )
        })
    }

    /// For each side that has any, the checks that have not come out as expected.
    pub(super) fn violated(&self) -> impl Iterator<Item = String> {
        let sentence = |side: &Side| {
            Some(format!("{} in {}: {}.", side.alerts.heading, side.letter(), side.alerts.failed_as_text()?))
        };
        self.sides.iter().filter_map(sentence)
    }

    /// For each side that has any, what is unfinished or censored.
    pub(super) fn unfinished(&self) -> impl Iterator<Item = String> {
        let sides = self.sides.iter().filter(|side| !side.alerts.unfinished.is_empty());
        sides.map(|side| format!("In {}, {}", side.letter(), side.alerts.unfinished.join(" ")))
    }

    /// The differences that only some points show. `None` if there is none.
    pub(super) fn local_differences(&self) -> Option<Grid> {
        let (main_rows, mut rows) = (self.main_rows(), Vec::new());
        for at in 0..self.sides.len() - 1 {
            for claim in self.claims(at) {
                for points in main_rows.chunk_by(|a, b| a.metric == b.metric) {
                    let meant = points.iter().filter(|row| claim.is_true_of(row));
                    let places: Vec<String> = meant.map(|row| row.keys.join(" / ")).collect();
                    if (1..self.points).contains(&places.len()) {
                        let outcome = format!("{}{}", claim.clause, claim.reservation);
                        rows.push([name_of(points), outcome, listed(&places, "and")].map(Cell::from).into());
                    }
                }
            }
        }
        let header = vec!["metric".into(), "outcome".into(), format!("at {}", self.keys.join(" / "))];
        let grid =
            Grid { title: "Differences at some points".into(), header, rows, keys: 1, ..Grid::default() };
        (!grid.rows.is_empty()).then_some(grid)
    }

    /// All that can be said of the side with this place among the differences.
    fn claims(&self, at: usize) -> Vec<Claim> {
        let (first, letter) = (self.sides[0].letter(), self.sides[at + 1].letter());
        let mut claims = Vec::new();
        for (has_dropped_more, dropping) in
            [([false; 2], None), ([true, false], Some(first)), ([false, true], Some(letter))]
        {
            for (standing, word) in [(Standing::Lower, "lower"), (Standing::Higher, "higher")] {
                let reservation = dropping.map_or_else(String::new, |side| {
                    format!(", but {side} leaves more of its work unfinished, and gains nothing")
                });
                let clause = format!("{letter} is {word} than {first}");
                claims.push(Claim { at, standing, has_dropped_more, clause, reservation });
            }
        }
        claims
    }

    /// A few sentences for each side but the first.
    pub(super) fn verdicts(&self) -> Vec<String> {
        if let Some(sentence) = self.identity() {
            return vec![sentence];
        }
        let rows = self.main_rows();
        let first = self.sides[0].letter();
        let mut sentences = Vec::new();
        for (at, side) in self.sides[1..].iter().enumerate() {
            let before = sentences.len();
            let mut differs_locally = false;
            for claim in self.claims(at) {
                let mut metrics = Vec::new();
                for points in rows.chunk_by(|a, b| a.metric == b.metric) {
                    match points.iter().filter(|row| claim.is_true_of(row)).count() {
                        0 => {}
                        all if all == self.points => metrics.push(name_of(points)),
                        _ => differs_locally = true,
                    }
                }
                if !metrics.is_empty() {
                    sentences.push(format!(
                        "{} in {}{}.",
                        claim.clause,
                        listed(&metrics, "and"),
                        claim.reservation
                    ));
                }
            }
            if differs_locally {
                sentences.push(format!(
                    "For some metrics, how {} compares with {first} differs between the points.",
                    side.letter()
                ));
            }
            let is_only_seen = |row: &&Row| match row.standings[at] {
                Standing::Untested => row.differences[at].contrast.difference.value != 0.0,
                standing => matches!(standing, Standing::SeenLower | Standing::SeenHigher),
            };
            if rows.iter().any(is_only_seen) {
                sentences.push(format!(
                    "Some means of {} differ in too few runs to rule out chance.",
                    side.letter()
                ));
            } else if sentences.len() == before {
                sentences.push(format!(
                    "These runs show no clear difference between {} and {first}.",
                    side.letter()
                ));
            }
        }
        sentences
    }
}

/// The metric of some rows. Unlike censored values, failed commands are not allowed for, so they give it a mark.
fn name_of(points: &[&Row]) -> String {
    let has_failed = points.iter().flat_map(|row| &row.censored).any(|side| side.failed.is_some());
    format!("{}{}", points[0].metric, if has_failed { MARK } else { "" })
}

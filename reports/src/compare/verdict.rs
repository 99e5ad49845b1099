//! In which metrics each side is lower or higher than the first, in words. Folders do not say which of the two is better.

use super::{Comparison, Row};
use crate::censored::MARK;
use crate::ranking::listed;
use crate::stats::Standing;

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
            let letter = side.letter();
            for (has_dropped_more, dropping) in
                [([false; 2], None), ([true, false], Some(first)), ([false, true], Some(letter))]
            {
                let but = dropping.map_or_else(String::new, |side| {
                    format!(", but {side} leaves more of its work unfinished, and gains nothing")
                });
                for (wanted, word) in [(Standing::Lower, "lower"), (Standing::Higher, "higher")] {
                    let is_meant = |row: &Row| {
                        row.standings[at] == wanted && row.evidence[at].has_dropped_more == has_dropped_more
                    };
                    if let Some(metrics) = metrics_with(&rows, is_meant) {
                        sentences.push(format!("{letter} is {word} than {first} in {metrics}{but}."));
                    }
                }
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

/// The metrics of the rows that are meant, as a list. `None` if there are none.
fn metrics_with(rows: &[&Row], is_meant: impl Fn(&Row) -> bool) -> Option<String> {
    let mut metrics = Vec::new();
    for points in rows.chunk_by(|a, b| a.metric == b.metric) {
        let has_failed = points.iter().flat_map(|row| &row.censored).any(|side| side.failed.is_some());
        let name = format!("{}{}", points[0].metric, if has_failed { MARK } else { "" });
        match points.iter().filter(|row| is_meant(row)).count() {
            0 => {}
            all if all == points.len() => metrics.push(name),
            some => metrics.push(format!("{name} ({some} of {} points)", points.len())),
        }
    }
    (!metrics.is_empty()).then(|| listed(&metrics, "and"))
}

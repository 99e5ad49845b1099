//! In which metrics each side is lower or higher than the first, in words. Folders do not say which of the two is better.

use super::{Comparison, Row};
use crate::censored::MARK;
use crate::ranking::listed;
use crate::stats::{Evidence, Standing};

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
        let standings =
            Evidence::standings(&rows.iter().flat_map(|row| row.evidence.clone()).collect::<Vec<_>>());
        let rows: Vec<_> = rows.into_iter().zip(standings.chunks(self.sides.len() - 1)).collect();
        let first = self.sides[0].letter();
        let mut sentences = Vec::new();
        for (at, side) in self.sides[1..].iter().enumerate() {
            let before = sentences.len();
            for (wanted, word) in [(Standing::Lower, "lower"), (Standing::Higher, "higher")] {
                let mut metrics = Vec::new();
                for points in rows.chunk_by(|(a, _), (b, _)| a.metric == b.metric) {
                    let (row, _) = points[0];
                    let has_failed =
                        points.iter().flat_map(|(row, _)| &row.censored).any(|side| side.failed.is_some());
                    let name = format!("{}{}", row.metric, if has_failed { MARK } else { "" });
                    match points.iter().filter(|(_, standings)| standings[at] == wanted).count() {
                        0 => {}
                        all if all == points.len() => metrics.push(name),
                        some => metrics.push(format!("{name} ({some} of {} points)", points.len())),
                    }
                }
                if !metrics.is_empty() {
                    sentences.push(format!(
                        "{} is {word} than {first} in {}.",
                        side.letter(),
                        listed(&metrics, "and")
                    ));
                }
            }
            let is_only_seen = |(row, standings): &(&Row, &[Standing])| match standings[at] {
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

//! How an experiment has read its input files.

use seedbed_contract::distribution::{Reading, RowsUsed};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::Experiment;
use super::copy::Remembered;
use crate::plan::metrics::{COMMANDS_BY_WORKLOAD, Column};

/// How the points of an experiment have read its files.
#[derive(Clone, Debug, Default)]
pub(crate) struct Readings {
    /// By the name of the file, and then by the point.
    pub(crate) files: OrderedMap<String, OrderedMap<usize, Vec<Reading>>>,
    /// The number of points that are ready.
    points: usize,
}

impl Readings {
    pub(crate) fn of(files: &Remembered<'_>) -> Self {
        files.readings.take()
    }

    pub(crate) fn note(&mut self, name: &str, reading: Reading) {
        let known = self.files.entry(name.into()).or_default().entry(self.points).or_default();
        if !known.contains(&reading) {
            known.push(reading);
        }
    }

    /// Each reading of each point, with the name of its file.
    fn all(&self) -> impl Iterator<Item = (&String, &Reading)> {
        self.files
            .iter()
            .flat_map(|(name, points)| points.values().flatten().map(move |reading| (name, reading)))
    }

    /// Further readings are those of the next point.
    pub(crate) const fn end_point(&mut self) {
        self.points += 1;
    }

    /// The column that tells how far the clients have come, if they follow a trace.
    pub(crate) fn column(&self) -> Option<Column> {
        let mut all = self.files.values().flat_map(OrderedMap::values).flatten();
        all.any(|reading| matches!(reading.used, RowsUsed::Commands | RowsUsed::Arrivals))
            .then_some(Column::Word(COMMANDS_BY_WORKLOAD))
    }
}

impl Experiment {
    /// For `seedbed check`: a paragraph for each way in which a file is read.
    #[must_use]
    pub fn show_inputs(&self) -> String {
        let paragraph = |(name, reading): (&String, &Reading)| -> String {
            let details = reading.details.iter().map(|detail| format!("    {detail}"));
            let lines = std::iter::once(format!("  {name}: {reading}")).chain(details);
            // The cells of a file must not control the terminal.
            lines.map(|line| line.replace(char::is_control, " ") + "\n").collect()
        };
        self.readings.all().map(paragraph).collect::<OrderedSet<_>>().into_iter().collect()
    }

    /// The guesses of the readers that may be wrong.
    #[must_use]
    pub fn doubts_of_inputs(&self) -> OrderedSet<String> {
        let readings = self.readings.all();
        readings
            .flat_map(|(name, reading)| reading.doubts.iter().map(move |doubt| format!("{name}: {doubt}")))
            .collect()
    }
}

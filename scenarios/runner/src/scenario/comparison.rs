//! `[[comparison]]`: one value of an axis against all its others.

use seedbed_contract::settings::Spanned;
use seedbed_contract::{choice, settings};
use seedbed_reports::Direction;

use super::Several;

const METRICS_MAX: usize = 100;

settings! {
    /// The paired differences between one value of an axis and each of its other values.
    pub(crate) struct ComparisonSpec {
        /// The axis of the sweep.
        pub(crate) axis: Spanned<String>;
        /// The value that is compared with the others, by its label. Default: the first.
        pub(crate) candidate: Option<Spanned<String>> = None;
        /// A metric or a formula for each run, or a list of up to 100. Each gets a table.
        pub(crate) metric: Several<Spanned<String>>;
        /// Which values of these metrics win. Default: what the protocol or policy declares, if anything.
        better: Option<Better> = None;
        /// The name in `differences.csv` and in the labels for LaTeX. Default: that of the axis.
        pub(crate) name: Option<Spanned<String>> = None, in 1..=60;
    }
    verify = ComparisonSpec::consistent;
}

choice! {
    /// Which values of a metric win a comparison.
    enum Better {
        /// Small ones, as of a latency.
        Lower,
        /// Large ones, as of a throughput.
        Higher,
    }
}

impl ComparisonSpec {
    /// Which values win, if the scenario says so.
    pub(crate) fn better(&self) -> Option<Direction> {
        self.better.map(|better| match better {
            Better::Lower => Direction::Lower,
            Better::Higher => Direction::Higher,
        })
    }

    pub(crate) fn name(&self) -> &Spanned<String> {
        self.name.as_ref().unwrap_or(&self.axis)
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.metric.0.len() {
            1..=METRICS_MAX => Ok(()),
            _ => Err(("metric", format!("must name 1 to {METRICS_MAX} metrics"))),
        }
    }
}

//! Censored values, which are only lower bounds: how many a figure rests on, and the words under tables and charts.

use crate::chart::grouped;
use crate::failures::Failed;
use crate::figures::plain;

/// What follows a figure in a table or a chart if some of its values are censored, or missing because commands failed.
pub(crate) const MARK: &str = "*";

/// What censored values are, after their number.
const MEANING: &str =
    "they failed, timed out or had not ended when their run did, so they are only lower bounds";

/// Of how many values one must be censored, so that their mean says too little and the median takes its place.
const MUCH_ONE_IN: usize = 100;

/// How many of a metric's values are censored.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Censored {
    pub(crate) count: usize,
    /// The number of all values.
    pub(crate) all: usize,
    /// Whether `count` is an estimate from the part of the values that the folder keeps.
    pub(crate) is_estimated: bool,
    /// The failed commands, if they are many and the metric may lack their durations.
    pub(crate) failed: Option<Failed>,
}

impl Censored {
    pub(crate) fn is_any(self) -> bool {
        self.count > 0
    }

    pub(crate) fn is_marked(self) -> bool {
        self.is_any() || self.failed.is_some()
    }

    /// A figure, with the mark if it needs one.
    pub(crate) fn marked(self, figure: String) -> String {
        if self.is_marked() { figure + MARK } else { figure }
    }

    /// `12 of 300`.
    pub(crate) fn share(self) -> String {
        let about = if self.is_estimated { "about " } else { "" };
        format!("{about}{} of {}", grouped(&self.count.to_string()), grouped(&self.all.to_string()))
    }
}

/// A figure that censored values leave open, by its lower bound.
pub(crate) fn at_least(bound: &str) -> String {
    format!("≥ {bound}")
}

/// What stands for a difference whose sign censored values could reverse: its bound if they prove one.
pub(crate) fn withheld(bound: Option<f64>) -> String {
    let text = match bound {
        Some(bound) if bound > 0.0 => at_least(&plain(bound)),
        Some(bound) => format!("≤ \u{2212}{}", plain(-bound)),
        None => "open".into(),
    };
    text + MARK
}

/// Whether the censored values are too large a share for a mean to say enough.
pub(crate) fn is_much(censored: usize, all: usize) -> bool {
    censored > 0 && censored * MUCH_ONE_IN >= all
}

/// The sentences that say which of these metrics have censored values, and how many commands failed. `None` if nothing is marked.
pub(crate) fn note<N: AsRef<str>>(metrics: impl IntoIterator<Item = (N, Censored)>) -> Option<String> {
    let metrics: Vec<(N, Censored)> = metrics.into_iter().collect();
    let failed = Failed::worst(metrics.iter().filter_map(|(_, censored)| censored.failed));
    let sentences: Vec<String> = failed.map(Failed::note).into_iter().chain(counted(metrics)).collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn counted<N: AsRef<str>>(metrics: Vec<(N, Censored)>) -> Option<String> {
    let mut counts: Vec<String> = Vec::new();
    for (name, censored) in metrics.into_iter().filter(|(_, censored)| censored.is_any()) {
        let count = format!("{} values of {}", censored.share(), name.as_ref());
        if !counts.contains(&count) {
            counts.push(count);
        }
    }
    (!counts.is_empty()).then(|| {
        format!(
            "{} are censored: {MEANING}. Means leave them out, and may be far too low.",
            counts.join(", ")
        )
    })
}

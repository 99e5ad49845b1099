//! `[[check]]`: what must hold.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use seedbed_contract::Duration;
use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings;
use seedbed_contract::settings::Spanned;
use seedbed_contract::written;
use seedbed_reports::{Formula, Relation};

settings! {
    /// A check of every run: exactly one of `check`, `always`, `eventually` and `metric`.
    pub struct Check {
        /// The name of the check in reports.
        pub name: Option<String> = None, in 1..=100;
        /// A check of the protocol, which no run may violate.
        pub check: Option<Spanned<String>> = None;
        /// A condition of the protocol that must be true after every event.
        pub always: Option<Spanned<String>> = None;
        /// A condition of the protocol that must become true after healing.
        pub eventually: Option<Spanned<String>> = None;
        /// With `eventually`: the time after healing within which it must become true. Default: `run.heal`.
        pub within: Option<Spanned<Duration>> = None;
        /// With `always`: the time from which on it must be true.
        pub from: Duration = Duration::ZERO;
        /// A bound on a figure or a formula of each run: `unavailable_ms.p95 < 500`, `sent / commands <= 2 * nodes`.
        pub metric: Option<Spanned<Threshold>> = None;
        /// The protocols to which the check applies. Default: all.
        pub protocol: Vec<Spanned<String>> = Vec::new();
        /// The points of the sweep at which the check applies, by their labels. Default: all.
        pub only: BTreeMap<String, Spanned<String>> = BTreeMap::new();
        /// Whether the check must hold in every run, hold in every run that can judge it, or be violated in at least one.
        pub expect: Expect = Expect::Holds;
        /// With `eventually`: whether the condition must also stay true, from `within` to the end of the run. The default of
        /// `within` is then half of `run.heal`.
        pub stays: bool = false;
    }
    verify = Check::consistent;
}

settings! {
    /// A safety check that runs do not judge. The results name it.
    pub(crate) struct Unchecked {
        /// A safety check of the protocol, or `linearizable`.
        pub(crate) check: Spanned<String>;
        /// Why it is left out, for the report.
        pub(crate) reason: String = String::new(), in 0..=400;
        /// The protocols for which it is left out. Default: all.
        pub(crate) protocol: Vec<Spanned<String>> = Vec::new();
        /// The points of the sweep at which it is left out, by their labels. Default: all.
        pub(crate) only: BTreeMap<String, Spanned<String>> = BTreeMap::new();
    }
}

choice! {
    /// The expected result of a check.
    pub enum Expect {
        /// The check must hold in every run.
        Holds,
        /// No run may violate the check, and at least one must judge it. The faults are meant to exceed what the protocol tolerates,
        /// so the runs that cannot judge it give no warning.
        NotViolated,
        /// At least one run must violate the check: a known flaw that must be found.
        Violated,
    }
}

/// What a check asks.
#[derive(Clone, Debug, PartialEq)]
pub enum Rule {
    /// A safety property is never violated.
    Promise(String),
    /// A condition holds after every event from this time on.
    Always(String, Duration),
    /// A condition comes to hold after everything has been healed, within this time.
    Eventually(String, Option<Duration>),
    /// A figure keeps a bound.
    Metric(Threshold),
}

impl Check {
    /// The check that `check = "NAME"` alone stands for.
    pub(crate) fn of_promise(name: &str) -> Self {
        Self {
            name: None,
            check: Some(name.to_owned().into()),
            always: None,
            eventually: None,
            within: None,
            from: Duration::ZERO,
            metric: None,
            protocol: Vec::new(),
            only: BTreeMap::new(),
            expect: Expect::Holds,
            stays: false,
        }
    }

    fn consistent(&self) -> Result<(), (&'static str, String)> {
        let given: Vec<&'static str> = [
            ("check", self.check.is_some()),
            ("always", self.always.is_some()),
            ("eventually", self.eventually.is_some()),
            ("metric", self.metric.is_some()),
        ]
        .into_iter()
        .filter_map(|(name, given)| given.then_some(name))
        .collect();
        match given.as_slice() {
            [] => Err(("check", "is missing: write `check`, `always`, `eventually` or `metric`".into())),
            [_, second, ..] => Err((second, format!("cannot be combined with `{}`", given[0]))),
            [only] if *only != "eventually" && self.within.is_some() => {
                Err(("within", "works only with `eventually`".into()))
            }
            [only] if *only != "eventually" && self.stays => {
                Err(("stays", "works only with `eventually`".into()))
            }
            _ => Ok(()),
        }
    }

    /// Whether `only` selects the point with these labels.
    pub(crate) fn is_at(&self, labels: &[(String, String)]) -> bool {
        selects(&self.only, labels)
    }

    /// Whether it is meant for this protocol.
    #[must_use]
    pub fn is_for(&self, protocol: &str) -> bool {
        self.protocol.is_empty() || self.protocol.iter().any(|name| name.value == protocol)
    }

    /// What it asks.
    #[must_use]
    pub fn rule(&self) -> Option<Rule> {
        let text = |text: &Spanned<String>| text.value.clone();
        let within = self.within.as_ref().map(|within| within.value);
        (self.check.as_ref().map(|name| Rule::Promise(text(name))))
            .or_else(|| self.eventually.as_ref().map(|name| Rule::Eventually(text(name), within)))
            .or_else(|| self.always.as_ref().map(|name| Rule::Always(text(name), self.from)))
            .or_else(|| self.metric.as_ref().map(|threshold| Rule::Metric(threshold.value.clone())))
    }

    /// The name of the check in reports.
    #[must_use]
    pub fn label(&self) -> String {
        let stays = if self.stays { ", and stays" } else { "" };
        self.name.clone().or_else(|| self.rule().map(|rule| format!("{rule}{stays}"))).unwrap_or_default()
    }
}

impl Unchecked {
    /// Leaves a check out for all protocols and points, without a reason.
    pub(crate) const fn everywhere(check: Spanned<String>) -> Self {
        Self { check, reason: String::new(), protocol: Vec::new(), only: BTreeMap::new() }
    }

    /// Whether it is meant for the point with this protocol and these labels.
    pub(crate) fn applies(&self, protocol: &str, labels: &[(String, String)]) -> bool {
        (self.protocol.is_empty() || self.protocol.iter().any(|name| name.value == protocol))
            && selects(&self.only, labels)
    }
}

/// Whether the point with these labels has all that `only` asks for.
fn selects(only: &BTreeMap<String, Spanned<String>>, labels: &[(String, String)]) -> bool {
    only.iter().all(|(axis, label)| labels.iter().any(|(name, value)| name == axis && *value == label.value))
}

impl Rule {
    /// The name under which the protocol declares what it asks.
    pub(crate) fn name(&self) -> Option<&str> {
        match self {
            Self::Promise(name) | Self::Always(name, _) | Self::Eventually(name, _) => Some(name),
            Self::Metric(_) => None,
        }
    }

    /// Whether it is about what must never happen.
    pub(crate) const fn is_of_safety(&self) -> bool {
        matches!(self, Self::Promise(_) | Self::Always(..))
    }

    /// Whether its check or condition is among these.
    pub(crate) fn is_among(&self, names: &OrderedSet<String>) -> bool {
        self.name().is_some_and(|name| names.contains(name))
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Promise(name) => f.write_str(name),
            Self::Always(name, _) => write!(f, "always {name}"),
            Self::Eventually(name, None) => write!(f, "eventually {name}"),
            Self::Eventually(name, Some(within)) => write!(f, "{name} within {within}"),
            Self::Metric(threshold) => write!(f, "{threshold}"),
        }
    }
}

/// A bound on a figure: `name op number`, where the name is that of a column of `runs.csv`. Both sides may be formulas.
#[derive(Clone, Debug, PartialEq)]
pub struct Threshold {
    /// The column, or a formula.
    pub metric: String,
    /// How it is compared.
    pub comparison: Comparison,
    /// With what, in the unit of `metric`.
    pub bound: f64,
    /// A formula that takes the place of `bound`.
    pub formula: Option<String>,
}

/// How a figure is compared with its bound.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[allow(missing_docs)]
pub enum Comparison {
    Less,
    AtMost,
    More,
    AtLeast,
    Equal,
    NotEqual,
}

const COMPARISONS: [(&str, Comparison); 6] = [
    ("<=", Comparison::AtMost),
    (">=", Comparison::AtLeast),
    ("==", Comparison::Equal),
    ("!=", Comparison::NotEqual),
    ("<", Comparison::Less),
    (">", Comparison::More),
];

impl Threshold {
    /// Whether it computes something, and is more than a name and a number.
    pub(crate) fn has_formula(&self) -> bool {
        let is_name = |formula: Formula| formula.only_name() == Some(&self.metric);
        self.formula.is_some() || !Formula::parse(&self.metric).map_or(true, is_name)
    }

    /// Whether a figure keeps the bound.
    #[must_use]
    pub fn holds(&self, figure: f64) -> bool {
        match self.comparison {
            Comparison::Less => figure < self.bound,
            Comparison::AtMost => figure <= self.bound,
            Comparison::More => figure > self.bound,
            Comparison::AtLeast => figure >= self.bound,
            Comparison::Equal => figure == self.bound,
            Comparison::NotEqual => figure != self.bound,
        }
    }
}

impl FromStr for Threshold {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Relation { left, sign, right, .. } =
            Relation::split(text).ok_or("the bound has no comparison")?;
        let known = COMPARISONS.into_iter().find(|(known, _)| *known == sign.text());
        let (_, comparison) = known.ok_or("the bound has no comparison")?;
        // The name of a metric may have signs that a formula cannot have.
        if left.is_empty() || left.contains(char::is_whitespace) {
            Formula::parse(left)
                .map_err(|problem| format!("cannot read the part before the comparison: {problem}"))?;
        }
        let metric = left.into();
        match right.parse::<f64>() {
            Ok(bound) if bound.is_finite() => Ok(Self { metric, comparison, bound, formula: None }),
            Ok(_) => Err(format!("`{right}` is not a number")),
            Err(_) => match Formula::parse(right) {
                Ok(_) => Ok(Self { metric, comparison, bound: 0.0, formula: Some(right.into()) }),
                Err(problem) => Err(format!("`{right}` is neither a number nor a formula: {problem}")),
            },
        }
    }
}

impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = COMPARISONS.iter().find(|(_, comparison)| *comparison == self.comparison);
        write!(f, "{} {} ", self.metric, sign.map_or("", |(sign, _)| sign))?;
        match &self.formula {
            Some(formula) => f.write_str(formula),
            None => write!(f, "{}", self.bound),
        }
    }
}

written! { Threshold: "a bound such as `unavailable_ms.p95 < 500`" }

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_read_and_compare() {
        for (text, at_the_bound) in [
            ("a < 5", false),
            ("a<=5", true),
            ("a.p95 >= 5", true),
            ("a > 5", false),
            ("a == 5", true),
            ("a != 5", false),
        ] {
            let threshold: Threshold = text.parse().unwrap();
            assert_eq!(threshold.holds(5.0), at_the_bound, "{text}");
            assert_eq!(threshold.to_string().parse::<Threshold>().unwrap(), threshold);
        }
        for text in ["a / b < 5", "a < b", "a.p95 <= 2 * a[size = 1]", "a < 0.5 s"] {
            let threshold: Threshold = text.parse().unwrap();
            assert!(threshold.has_formula() && threshold.to_string() == text, "{text}");
        }
        for text in ["", "a", "a <", "a < 2 b", "a < b < c", "< 5", "a b < 5", "a < inf"] {
            assert!(text.parse::<Threshold>().is_err(), "{text}");
        }
    }
}

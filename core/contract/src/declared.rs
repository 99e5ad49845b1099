//! The names of metrics and checks that a protocol declares. A run ends if its probe uses an undeclared name:
//! no report would list such a check, so its violations would go unnoticed.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use super::{Check, Metric, MetricKind};
use crate::settings::{Problem, Span};

/// The metrics and checks that a protocol declares.
#[derive(Clone, Debug, PartialEq)]
pub struct Declared {
    /// The metrics from [`Subject::metrics`](super::Subject::metrics).
    pub metrics: Vec<Metric>,
    /// The checks from [`Subject::checks`](super::Subject::checks).
    pub checks: Vec<Check>,
}

/// The purpose for which a probe uses a name.
#[derive(Clone, Copy)]
pub(super) enum Usage {
    Check,
    Metric(MetricKind),
}

impl Declared {
    /// The kind of a metric.
    pub(super) fn kind(&self, name: &str) -> Option<MetricKind> {
        self.metrics.iter().find(|metric| metric.name == name).map(|metric| metric.yields)
    }

    #[track_caller]
    fn expect(&self, name: &str, usage: Usage) {
        let Usage::Metric(used) = usage else {
            let names = self.checks.iter().map(|check| check.name);
            return expect(name, names, "check", "Subject::checks");
        };
        expect(name, self.metrics.iter().map(|metric| metric.name), "metric", "Subject::metrics");
        if let Some(metric) = self.metrics.iter().find(|metric| metric.name == name && metric.yields != used)
        {
            let ((declared, right), (_, wrong)) = (sort(metric.yields), sort(used));
            panic!("metric `{name}` is declared with `{declared}`: set it with {right}, not with {wrong}");
        }
    }
}

/// The function that declares a metric of this kind, and the methods that fill it in.
const fn sort(yields: MetricKind) -> (&'static str, &'static str) {
    match yields {
        MetricKind::Number => ("Metric::number", "`Findings::number` or `add`"),
        MetricKind::Samples => ("Metric::samples", "`Findings::sample` or `unfinished`"),
        MetricKind::Word => ("Metric::word", "`Findings::word`"),
        MetricKind::Series => ("Metric::series", "`Findings::series`"),
    }
}

/// Ends a run whose protocol uses a name that it does not declare: ``unknown check `polight`: expected
/// `polite`; did you mean `polite`?``
#[track_caller]
fn expect<'a>(name: &str, declared: impl Iterator<Item = &'a str> + Clone, what: &str, place: &str) {
    if declared.clone().all(|known| known != name) {
        let problem = Problem::unknown(Span::default(), what, name, declared);
        panic!("{}", problem.help(format!("declare each {what} in `{place}`")));
    }
}

/// Checks that [`Subject::roles`](super::Subject::roles) declares the role of a node. Faults and clients can
/// select nodes only by declared roles.
///
/// # Panics
/// If the role is neither empty nor declared. That ends the run and fails the experiment.
pub fn expect_role(role: &str, declared: &[&str]) {
    if !role.is_empty() {
        expect(role, declared.iter().copied(), "role", "Subject::roles");
    }
}

/// Call this in [`Probe::holds`](super::Probe::holds) for a name that it does not handle. To return true or
/// false instead would hide that nothing checks the condition.
///
/// # Panics
/// Always. That ends the run and fails the experiment.
#[track_caller]
pub fn unknown_condition(name: &str) -> ! {
    panic!(
        "`Probe::holds` does not handle the condition `{name}`: it must handle each that `Subject::conditions` declares"
    )
}

/// The value of a name. A name that is new must be declared for this use, if the declared names are known.
#[track_caller]
pub(super) fn entry<'a, T: Default>(
    values: &'a mut BTreeMap<&'static str, T>,
    name: &'static str,
    usage: Usage,
    declared: Option<&Arc<Declared>>,
) -> &'a mut T {
    match values.entry(name) {
        Entry::Occupied(entry) => entry.into_mut(),
        Entry::Vacant(entry) => {
            if let Some(declared) = declared {
                declared.expect(name, usage);
            }
            entry.insert(T::default())
        }
    }
}

//! Fills in the [`Remarks`] of a run: which checks it could not judge, and its warnings.

use std::collections::BTreeMap;

use seedbed_contract::Findings;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::remarks::Remarks;
use serde::{Deserialize, Serialize};

use super::run_context::WARNINGS_MAX;

/// Maximum number of characters in a reason.
const REASON_MAX: usize = 1_000;

/// Why a check without a violation has not held in a run.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Gap {
    /// Nothing could have violated it. The text says what was missing.
    NoCase(String),
    /// It may have been violated unseen, for this reason.
    Doubt(String),
}

/// Notes the gaps of checks. The first gap of each counts, and a violation counts more.
pub(crate) fn note_gaps(findings: &mut Findings, gaps: Vec<(&str, Gap)>) {
    let remarks = &mut findings.remarks;
    for (check, gap) in gaps {
        if remarks.unjudged.contains_key(check) {
            continue;
        }
        if matches!(gap, Gap::NoCase(_)) {
            remarks.unexercised.insert(check.into());
        }
        let (Gap::NoCase(reason) | Gap::Doubt(reason)) = gap;
        remarks.unjudged.insert(check.into(), reason.chars().take(REASON_MAX).collect());
    }
}

/// Notes checks that have counted no case, and may report only violations. They pass, but no report says that they have held.
pub fn note_uncounted(findings: &mut Findings, checks: &[&str]) {
    findings.remarks.uncounted.extend(checks.iter().map(|it| (*it).into()));
}

/// Adds a warning to the findings of a run, on either engine.
pub(crate) fn add_warning(findings: &mut Findings, text: String) {
    if findings.remarks.warnings.len() < WARNINGS_MAX {
        findings.remarks.warnings.insert(text);
    }
}

/// Warns of something that a run has not done. A hunt's own faults can be the cause, so it shows the warning only if all its runs
/// give it.
pub fn warn_of_omission(findings: &mut Findings, text: String) {
    findings.remarks.omissions.insert(text.clone());
    add_warning(findings, text);
}

/// Warns the reader of a run's results. A hunt has no such reader, so there it is only a note, unless all runs give it.
pub fn warn_of_results(findings: &mut Findings, text: String) {
    findings.remarks.of_results.insert(text.clone());
    add_warning(findings, text);
}

/// Warns that the machine has not kept up with a real run.
pub fn warn_of_overload(findings: &mut Findings, text: String) {
    findings.remarks.overload = Some(text.clone());
    warn_of_results(findings, text);
}

/// Removes all values of the metrics whose names match.
pub(crate) fn remove_metrics(findings: &mut Findings, matches: impl Fn(&str) -> bool) {
    findings.numbers.retain(|name, _| !matches(name));
    findings.ratios.retain(|name, _| !matches(name));
    findings.words.retain(|name, _| !matches(name));
    findings.samples.retain(|name, _| !matches(name));
    findings.unfinished.retain(|name, _| !matches(name));
    findings.series.retain(|name, _| !matches(name));
}

/// Carries out [`Findings::withhold`], once the run has recorded everything. The `declared` metrics are no parts.
pub(crate) fn remove_withheld_metrics(findings: &mut Findings, declared: &[seedbed_contract::Metric]) {
    for metric in findings.remarks.withheld.clone() {
        let is_part = |name: &str| {
            name.strip_suffix(metric).is_some_and(|rest| rest.ends_with('_'))
                && declared.iter().all(|it| it.name != name)
        };
        remove_metrics(findings, |name| name == metric || is_part(name));
    }
}

/// The checks and conditions of which a run cannot say that they have held, without the violated ones. See [`Remarks`].
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Gaps {
    pub(crate) unjudged: BTreeMap<String, String>,
    pub(crate) unexercised: OrderedSet<String>,
    pub(crate) uncounted: OrderedSet<String>,
}

impl Gaps {
    pub(crate) fn of(findings: &Findings) -> Self {
        let Remarks { mut unjudged, mut unexercised, mut uncounted, .. } = findings.remarks.clone();
        for check in findings.violated.keys() {
            unjudged.remove(*check);
            unexercised.remove(*check);
            uncounted.remove(*check);
        }
        Self { unjudged, unexercised, uncounted }
    }
}

/// The checks and conditions that a run could not judge.
pub mod unjudged {
    use super::{BTreeMap, Findings, Gap, Gaps, note_gaps};

    /// Says that a check was not judged. The first reason counts, and a violation counts more.
    pub fn note(findings: &mut Findings, check: &str, reason: impl Into<String>) {
        note_gaps(findings, vec![(check, Gap::Doubt(reason.into()))]);
    }

    /// Their names, each with the reason.
    #[must_use]
    pub fn of(findings: &Findings) -> BTreeMap<String, String> {
        Gaps::of(findings).unjudged
    }
}

//! What a run says besides its metrics and violations: which checks it could not judge, and its warnings.

use std::collections::BTreeMap;

use seedbed_contract::Findings;
use seedbed_contract::ordered::OrderedSet;
use serde::{Deserialize, Serialize};

use super::hidden_metrics;
use super::run_context::WARNINGS_MAX;

/// Maximum number of characters in a reason.
const REASON_MAX: usize = 1_000;

#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Remarks {
    /// The checks and conditions that were not judged, each with the reason.
    pub(crate) unjudged: BTreeMap<String, String>,
    /// Those of them that had no case.
    #[serde(default, skip_serializing_if = "OrderedSet::is_empty")]
    pub(crate) unexercised: OrderedSet<String>,
    /// The checks that may count their cases but need not, and have counted none.
    #[serde(default, skip_serializing_if = "OrderedSet::is_empty")]
    pub(crate) uncounted: OrderedSet<String>,
    pub(crate) warnings: OrderedSet<String>,
    /// Those warnings that come from [`warn_of_omission`].
    #[serde(default, skip_serializing_if = "OrderedSet::is_empty")]
    pub(crate) omissions: OrderedSet<String>,
    /// Those that come from [`warn_of_results`].
    #[serde(default, skip_serializing_if = "OrderedSet::is_empty")]
    pub(crate) of_results: OrderedSet<String>,
    /// The warning of [`warn_of_overload`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) overload: Option<String>,
    /// Which timers have made the run slow. That is no warning, because its results are right.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) idle_timers: Option<String>,
    /// Whether `sent` includes messages that have used no link.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_messages_to_oneself: bool,
}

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
    if gaps.is_empty() {
        return;
    }
    Remarks::change(findings, |remarks| {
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
    });
}

/// Notes checks that have counted no case, and may report only violations. They pass, but no report says that they have held.
pub fn note_uncounted(findings: &mut Findings, checks: &[&str]) {
    if !checks.is_empty() {
        Remarks::change(findings, |remarks| remarks.uncounted.extend(checks.iter().map(|it| (*it).into())));
    }
}

/// Adds a warning to the findings of a run, on either engine.
pub(crate) fn add_warning(findings: &mut Findings, text: String) {
    Remarks::change(findings, |remarks| remarks.warn(text));
}

/// Warns of something that a run has not done. A hunt's own faults can be the cause, so it shows the warning only if all its runs
/// give it.
pub fn warn_of_omission(findings: &mut Findings, text: String) {
    Remarks::change(findings, |remarks| {
        remarks.omissions.insert(text.clone());
        remarks.warn(text);
    });
}

/// Warns the reader of a run's results. A hunt has no such reader, so there it is only a note, unless all runs give it.
pub fn warn_of_results(findings: &mut Findings, text: String) {
    Remarks::change(findings, |remarks| {
        remarks.of_results.insert(text.clone());
        remarks.warn(text);
    });
}

/// Warns that the machine has not kept up with a real run.
pub fn warn_of_overload(findings: &mut Findings, text: String) {
    Remarks::change(findings, |remarks| remarks.overload = Some(text.clone()));
    warn_of_results(findings, text);
}

pub(crate) fn note_idle_timers(findings: &mut Findings, text: String) {
    Remarks::change(findings, |remarks| remarks.idle_timers = Some(text));
}

pub(crate) fn note_messages_to_oneself(findings: &mut Findings) {
    Remarks::change(findings, |remarks| remarks.has_messages_to_oneself = true);
}

/// Adds the warnings that a run has left in its context.
pub(crate) fn add_warnings(findings: &mut Findings, mut warnings: OrderedSet<String>) {
    if !warnings.is_empty() {
        Remarks::change(findings, |remarks| remarks.warnings.append(&mut warnings));
    }
}

impl Remarks {
    pub(crate) fn of(findings: &Findings) -> Self {
        hidden_metrics::remarks(findings)
    }

    fn warn(&mut self, text: String) {
        if self.warnings.len() < WARNINGS_MAX {
            self.warnings.insert(text);
        }
    }

    fn change(findings: &mut Findings, change: impl FnOnce(&mut Self)) {
        let mut remarks = Self::of(findings);
        change(&mut remarks);
        hidden_metrics::set_remarks(findings, &remarks);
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
        let Remarks { mut unjudged, mut unexercised, mut uncounted, .. } = Remarks::of(findings);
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

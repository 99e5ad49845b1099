//! What a reader must know before any answer: the violated checks, and then what is unfinished or censored.

use crate::broken::CheckResult;
use crate::censored::{self, Censored};
use crate::chart::grouped;
use crate::data::Data;
use crate::html::prose;
use crate::markup::{Markup, put};
use crate::ranking::listed;
use crate::rows::{Run, Verdict, Violation};
use crate::{CheckRole, CheckVerdict, Verdicts, markdown};

/// The maximum number of checks that the opening names. The table of checks has all.
const CHECKS_NAMED_MAX: usize = 6;

const NEVER_JUDGED: &str = "was judged in no run";

/// Where the details of a check are.
#[derive(Clone, Copy, Debug)]
struct Details {
    /// The section of a report.
    section: &'static str,
    file: &'static str,
}

const VIOLATIONS: Details = Details { section: "violations", file: "violations.csv" };
const OTHER_VIOLATIONS: Details = Details { section: "other-violations", file: "run_verdicts.csv" };
const CHECKS: Details = Details { section: "checks", file: "verdicts.csv" };

/// The first lines of a page about some runs. Both lists are empty if all is well.
#[derive(Debug)]
pub(crate) struct Alerts {
    /// The word before the failed checks.
    pub(crate) heading: &'static str,
    failed: Vec<FailedCheck>,
    /// Sentences.
    pub(crate) unfinished: Vec<String>,
}

/// A check that has not come out as expected.
#[derive(Debug)]
struct FailedCheck {
    name: String,
    /// Such as `in 3 of 20 runs`.
    how: String,
    details: Details,
}

impl Alerts {
    /// `shown` are the metrics that the page rests on.
    pub(crate) fn new(data: &Data<'_>, verdicts: &Verdicts, shown: &[&str]) -> Self {
        let experiment = data.experiment;
        let named = experiment.checks.iter().map(|check| verdicts.of(check));
        let (of_gaps, checks): (Vec<CheckVerdict>, Vec<CheckVerdict>) =
            named.chain(verdicts.others().cloned()).partition(CheckVerdict::is_of_gaps);
        let fails_for_gaps = of_gaps.iter().any(|row| row.violated > 0);
        let earlier_violations = verdicts.violations();
        let failed = |check: &CheckVerdict| {
            let is_in = |violations: &[Violation]| violations.iter().any(|it| it.check == check.check);
            let (how, details) = match check.result() {
                CheckResult::Violated if is_in(&experiment.violations) => (share_of_runs(check), VIOLATIONS),
                CheckResult::Violated if is_in(&earlier_violations) => {
                    (share_of_runs(check), OTHER_VIOLATIONS)
                }
                // The list of violations has a limit.
                CheckResult::Violated => (share_of_runs(check), CHECKS),
                CheckResult::NotBroken => ("was expected to break, and did not".into(), CHECKS),
                CheckResult::NotJudged if fails_for_gaps && check.role == CheckRole::Named => {
                    (NEVER_JUDGED.into(), CHECKS)
                }
                _ => return None,
            };
            Some(FailedCheck { name: check.check.clone(), how, details })
        };
        let mut failed: Vec<FailedCheck> = checks.iter().filter_map(failed).collect();
        if failed.is_empty() && fails_for_gaps {
            // In strict mode, it is enough that no check had a case.
            let unexercised =
                checks.iter().filter(|check| check.held == 0 && check.role != CheckRole::Unchecked);
            failed.extend(unexercised.map(|it| FailedCheck {
                name: it.check.clone(),
                how: NEVER_JUDGED.into(),
                details: CHECKS,
            }));
        }
        let is_violated = checks.iter().any(|check| check.result() == CheckResult::Violated);
        let unfinished = [
            without_verdict(&experiment.runs),
            crate::unfinished::sentences(data),
            much_censored(data, shown),
        ];
        Self {
            heading: if is_violated { "Violated" } else { "Failed" },
            failed,
            unfinished: unfinished.into_iter().flatten().collect(),
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    /// The failed checks as a paragraph of a page. `section` replaces the targets of its links.
    pub(crate) fn failed_as_html(&self, heading: &str, section: Option<&str>) -> Markup {
        let mut line = Markup::default();
        if self.has_failed() {
            put!(line, "<p class=\"verdict bad\">{}: ", heading);
            for (nth, FailedCheck { name, how, details }) in self.named().iter().enumerate() {
                let gap = if nth == 0 { "" } else { "; " };
                let target = section.unwrap_or(details.section);
                put!(line, "{}<a href=\"#{}\"><code>{}</code></a> {}", gap, target, name, prose(how));
            }
            put!(line, "{}.</p>\n", self.rest());
        }
        line
    }

    pub(crate) fn failed_as_markdown(&self) -> Option<String> {
        let link = |FailedCheck { name, how, details }: &FailedCheck| {
            format!("[{}]({}) {}", crate::grid::markdown_text(name), details.file, markdown::prose(how))
        };
        let links: Vec<String> = self.named().iter().map(link).collect();
        self.has_failed().then(|| format!("**{}:** {}{}.", self.heading, links.join("; "), self.rest()))
    }

    pub(crate) fn failed_as_text(&self) -> Option<String> {
        let checks: Vec<String> = self.named().iter().map(|it| format!("{} {}", it.name, it.how)).collect();
        self.has_failed().then(|| checks.join("; ") + &self.rest())
    }

    fn named(&self) -> &[FailedCheck] {
        &self.failed[..self.failed.len().min(CHECKS_NAMED_MAX)]
    }

    fn rest(&self) -> String {
        match self.failed.len() - self.named().len() {
            0 => String::new(),
            more => format!("; and {more} more"),
        }
    }
}

fn share_of_runs(check: &CheckVerdict) -> String {
    let [violated, all] = [check.violated, check.runs()].map(|count| grouped(&count.to_string()));
    format!("in {violated} of {all} run{}", if check.runs() == 1 { "" } else { "s" })
}

fn without_verdict(runs: &[Run]) -> Option<String> {
    let count = runs.iter().filter(|run| run.verdict == Verdict::NotJudged).count();
    (count > 0).then(|| format!("{count} of {} runs are not judged, and have no figures.", runs.len()))
}

/// Each point is judged alone, so that the others cannot hide it.
fn much_censored(data: &Data<'_>, metrics: &[&str]) -> Option<String> {
    let points = data.points();
    let all = Vec::from_iter(&data.experiment.runs);
    let is_much = |Censored { count, all, .. }| censored::is_much(count, all);
    let mut counts = Vec::new();
    for metric in metrics.iter().filter(|it| points.values().any(|runs| is_much(data.censored(it, runs).1))) {
        let (name, values) = data.censored(metric, &all);
        let count = format!("{} values of `{name}`", values.share());
        if !counts.contains(&count) {
            counts.push(count);
        }
    }
    (!counts.is_empty())
        .then(|| format!("{} are censored, so they are only lower bounds.", listed(&counts, "and")))
}

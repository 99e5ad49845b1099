//! The checks on the page of a report.

use super::{names, safety_checks_held};
use crate::broken::CheckResult;
use crate::html::{mark, prose};
use crate::markup::{Markup, put};
use crate::{Check, CheckRole, CheckVerdict, Verdicts};

/// A table of the checks that deserve a look. The routine ones are folded into a line for each result.
pub(crate) fn section(checks: &[Check], verdicts: &Verdicts) -> Markup {
    let named =
        verdicts.shown(checks).map(|check| CheckVerdict { check: check.name.clone(), ..verdicts.of(check) });
    let all: Vec<CheckVerdict> = named.chain(verdicts.others().cloned()).collect();
    let (routine, asked): (Vec<_>, Vec<_>) = all.iter().partition(|check| check.is_routine());
    let (held, idle): (Vec<_>, Vec<_>) =
        routine.into_iter().partition(|check| check.result() == CheckResult::Held);
    let mut section = if asked.is_empty() { Markup::default() } else { table(&asked, verdicts) };
    let folds = [
        (safety_checks_held(held.len(), !asked.is_empty()), held),
        (format!("Not exercised: {}", names(&idle, CheckResult::NotExercised).join(", ")), idle),
    ];
    for (line, checks) in folds.into_iter().filter(|(_, checks)| !checks.is_empty()) {
        put!(section, "<details><summary>{}</summary>\n{}</details>\n", line, table(&checks, verdicts));
    }
    section
}

fn table(checks: &[&CheckVerdict], verdicts: &Verdicts) -> Markup {
    let mut list = Markup::default();
    // An older folder does not know which runs have judged a check.
    let outcomes = &["held", "violated", "not judged"][..if verdicts.checks.is_empty() { 2 } else { 3 }];
    put!(list, "<table class=\"checks\">\n<thead><tr><th></th><th scope=\"col\">check</th>");
    for outcome in outcomes {
        put!(list, "<th class=\"n\" scope=\"col\">{}</th>", *outcome);
    }
    put!(list, "</tr></thead>\n<tbody>\n");
    for check in checks {
        let sign = match check.result().is_right() {
            None if matches!(check.result(), CheckResult::NotExercised | CheckResult::Uncounted) => {
                Markup::constant(" <span role=\"img\" aria-label=\"no case\">–</span>")
            }
            None => Markup::constant(" <span role=\"img\" aria-label=\"not judged\">?</span>"),
            is_right => mark(is_right),
        };
        put!(
            list,
            "<tr><td>{}</td><th scope=\"row\"><code>{}</code><p>{}</p>",
            sign,
            check.check,
            prose(&check.about)
        );
        if check.role == CheckRole::Unnamed && !check.is_routine() {
            put!(list, "<p>A safety check that the scenario does not name.</p>");
        }
        if check.role == CheckRole::Unchecked {
            put!(list, "<p>Left out by <code>[[unchecked]]</code>. {}</p>", prose(&check.reason));
        } else if check.not_judged > 0 {
            put!(list, "<p>Not judged: {}.</p>", prose(&check.reason));
        }
        for (what, count) in [("Not exercised", check.not_exercised), ("No case counted", check.uncounted)] {
            if count > 0 {
                put!(list, "<p>{} in {} of {} runs.</p>", what, count, check.runs());
            }
        }
        if let Some(operations) = check.operations {
            put!(list, "<p>The histories have {} successful operations.</p>", operations);
        }
        put!(list, "</th>");
        for count in
            &[check.held.saturating_sub(check.uncounted), check.violated, check.not_judged][..outcomes.len()]
        {
            put!(list, "<td class=\"n\">{}</td>", count);
        }
        put!(list, "</tr>\n");
    }
    put!(list, "</tbody></table>\n");
    list
}

//! `diff.html`: how far two experiments are apart, and in what they were set up differently.

use super::{Comparison, Side};
use crate::chart::Figure;
use crate::grid::Grid;
use crate::html::{Part, charts, document, folded, prose, table};
use crate::markup::{Markup, put};
use crate::rows::{About, PARAMETERS_OF, Section};

const ROWS_MAX: usize = 1_000;

impl Comparison {
    pub(super) fn page(&self, grid: &Grid, all: &Grid, figures: &[Figure]) -> String {
        let title = self.sides.iter().map(|side| &side.label[3..]).collect::<Vec<_>>().join(" and ");
        let mut head = Markup::default();
        if let Some(experiment) = self.title() {
            put!(head, "<p class=\"question\">{}</p>\n", experiment);
        }
        let is_bad = self.sides.iter().any(|side| side.alerts.has_failed());
        put!(head, "<div class=\"answer{}\" id=\"answer\">\n", if is_bad { " bad" } else { "" });
        let mut violations = Markup::default();
        for side in &self.sides {
            let section = if side.violations.is_empty() { "sides" } else { "violations" };
            put!(
                head,
                "{}",
                side.alerts
                    .failed_as_html(&format!("{} in {}", side.alerts.heading, side.letter()), Some(section))
            );
            if !side.violations.is_empty() {
                put!(violations, "<h3>{}</h3>\n{}", side.label, side.violations);
            }
        }
        for sentences in self.unfinished() {
            put!(head, "<p class=\"warning\">{}</p>\n", prose(&sentences));
        }
        for warning in &self.cautions {
            put!(head, "<p class=\"warning\"><strong>Warning:</strong> {}.</p>\n", prose(warning));
        }
        for verdict in self.verdicts() {
            put!(head, "<p>{}</p>\n", verdict);
        }
        if let Some(grid) = self.local_differences() {
            put!(head, "{}", table(&grid));
        }
        put!(head, "</div>\n");
        let limited = |grid: &Grid| grid.clone().limited(ROWS_MAX, "diff.csv");
        let mut results = table(&limited(grid));
        for note in &self.notes {
            put!(results, "<p class=\"small\">{}</p>\n", note);
        }
        put!(results, "{}", folded(&limited(all)));
        let parts = [
            Part { id: "sides", name: "What is compared", body: self.differences() },
            Part { id: "results", name: "Results", body: results },
            Part { id: "violations", name: "Violations", body: violations },
            Part { id: "charts", name: "Charts", body: charts(figures) },
            Part { id: "how", name: "How to read this", body: Markup::constant(HOW) },
        ];
        document(&title, &head, &parts)
    }

    /// The title of the experiment, if it is one and the same.
    fn title(&self) -> Option<&str> {
        let mut titles = self.sides.iter().map(|side| side.about(Section::Head, "title"));
        let first = titles.next()??;
        titles.all(|title| title == Some(first)).then_some(first)
    }

    /// Folder and size of each side, then each part of the set-up that differs.
    fn differences(&self) -> Markup {
        let mut list = Markup::default();
        put!(list, "<dl class=\"facts sides\">\n");
        let mut add = |key: &str, values: &[&str]| {
            put!(list, "<div><dt>{}</dt>", key);
            for (side, value) in self.sides.iter().zip(values) {
                put!(list, "<dd><b>{}</b> {}</dd>", side.letter(), value);
            }
            put!(list, "</div>\n");
        };
        add("folder", &self.sides.iter().map(|side| side.path.as_str()).collect::<Vec<_>>());
        let sizes: Vec<String> = self.sides.iter().map(Side::size).collect();
        add("runs", &sizes.iter().map(String::as_str).collect::<Vec<_>>());
        for (key, values) in self.settings(true) {
            add(&key, &values);
        }
        put!(list, "</dl>\n<p class=\"small\">Only settings that differ are shown.</p>\n");
        list
    }

    /// What of the set-up is not the same: each key with the value of each side. Unless `is_whole`, without the parameters of
    /// protocols that some side does not run.
    pub(super) fn settings(&self, is_whole: bool) -> Vec<(String, Vec<&str>)> {
        // A folder of an earlier version has no table of parameters, only a line for each protocol.
        let is_split = self.sides.iter().all(|side| !side.parameters.is_empty());
        let is_shown = |protocol: &str| {
            is_whole
                || self.sides.iter().all(|side| side.parameters.iter().any(|row| row.protocol == protocol))
        };
        let facts: Vec<_> = self.sides.iter().map(|side| side.facts(is_split, &is_shown)).collect();
        let mut all: Vec<(String, Vec<&str>)> = Vec::new();
        for (key, _) in facts.iter().flatten() {
            let value = |facts: &Vec<(String, &'_ str)>| facts.iter().position(|fact| fact.0 == *key);
            if all.iter().all(|(known, _)| known != key) {
                let values = facts.iter().map(|facts| value(facts).map_or("–", |at| facts[at].1));
                all.push((key.clone(), values.collect()));
            }
        }
        all.retain(|(_, values)| values.windows(2).any(|pair| pair[0] != pair[1]));
        all
    }
}

impl Side {
    /// The set-up by key; with `is_split`, each parameter by itself.
    fn facts(&self, is_split: bool, shows_protocol: &dyn Fn(&str) -> bool) -> Vec<(String, &str)> {
        let is_whole = |row: &&About| !(is_split && row.key.starts_with(PARAMETERS_OF));
        let shown = |row: &&About| {
            [Section::Head, Section::Setup].contains(&row.section)
                && !crate::fairness::is_definitions_row(row)
        };
        let rows = self.about.iter().filter(shown).filter(is_whole);
        let rows = rows.map(|row| (row.key.clone(), row.value.as_str()));
        let parameters = self.parameters.iter().filter(|row| is_split && shows_protocol(&row.protocol));
        rows.chain(parameters.map(|row| (format!("{}: {}", row.protocol, row.name), row.value.as_str())))
            .collect()
    }

    fn about(&self, section: Section, key: &str) -> Option<&str> {
        let mut rows = self.about.iter().filter(|row| row.section == section && row.key == key);
        rows.next().map(|row| row.value.as_str())
    }
}

const HOW: &str = "<p class=\"small\">All intervals are 95 % confidence intervals. Means are over runs, each run with \
the same weight. Runs with the same seed have the same faults, latencies and arrivals, so their differences vary less than \
the runs themselves: where both sides have values for the same seeds, at least six, p is that of Student's t-test of \
these pairs. Otherwise it is that of Welch's t-test of all runs. A p below 0.05 stands only if a permutation test of the runs \
confirms it. With many comparisons, some p are small by chance; Holm's \
correction allows for that, so each p can be read on its own.</p>
<p class=\"small\">The distance is the largest gap between the two distribution functions, from 0 to 1 \
(Kolmogorov-Smirnov). It also shows differences that leave the mean as it is. With very many runs, p is small even for \
unimportant differences, so look at the difference and at the ratio.</p>
";

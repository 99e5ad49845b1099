//! `params.metrics`: numbers that programs print, and counts of their lines.

use std::collections::BTreeMap;

use seedbed_contract::settings::{Problem, Span, Spanned};
use seedbed_contract::{Findings, Metric, MetricKind, Time};
use seedbed_runner::common::remarks::{warn_of_omission, warn_of_results};
use seedbed_runner::experiment::server_figures::{no_line_warning, series_name};
use seedbed_runner::scenario::Several;

use super::cluster::{Cluster, lasting_text};
use super::pattern::Pattern;
use super::value_pattern::{Printed, VALUE, ValuePattern};

/// In a whole scenario.
const METRICS_MAX: usize = 32;
const NAME_LENGTH_MAX: usize = 40;
const PATTERNS_MAX: usize = 16;
const PATTERN_LENGTH_MAX: usize = 1000;
/// Maximum number of changes of a series that `Findings` keeps.
const CHANGES_MAX: u64 = 100_000;

/// The last words of names that stand for a unit. `min` is left out, because it is as often a minimum.
const ENDINGS: [(&str, &str); 13] = [
    ("ns", "ns"),
    ("us", "us"),
    ("ms", "ms"),
    ("s", "s"),
    ("seconds", "s"),
    ("bytes", "B"),
    ("kb", "kB"),
    ("mb", "MB"),
    ("gb", "GB"),
    ("kib", "KiB"),
    ("mib", "MiB"),
    ("gib", "GiB"),
    ("percent", "%"),
];
/// Before a unit, these words make a rate, as in `requests_per_s` and `ops_s`. So does another unit, as in `mb_s`.
const WORDS_OF_RATES: [&str; 6] = ["per", "ops", "req", "kbit", "mbit", "gbit"];

/// One metric of one node.
#[derive(Debug)]
pub(super) struct OutputMetric {
    metric: Metric,
    /// The same values over time.
    series: Metric,
    patterns: Patterns,
    span: Span,
}

#[derive(Debug)]
enum Patterns {
    Lines(Vec<Pattern>),
    Values(Vec<ValuePattern>),
}

/// What a line adds to a metric.
#[derive(Debug)]
pub(super) struct Reading {
    metric: &'static str,
    /// `None` if the metric counts lines.
    value: Option<Printed>,
}

impl OutputMetric {
    /// Reads one entry of `params.metrics`. `fill` replaces the placeholders of the node, which `of_node` describes.
    pub(super) fn new(
        name: &str,
        written: &Several<Spanned<String>>,
        of_node: Span,
        fill: impl Fn(&Spanned<String>) -> String,
    ) -> Result<Self, Problem> {
        let Some(first) = written.0.first() else {
            return Err(Problem::new(of_node, format!("the metric {name:?} has no pattern")));
        };
        check_name(name, first.span)?;
        let has_values = first.contains(VALUE);
        for (nth, text) in written.0.iter().enumerate() {
            let wrong = |why: String| Err(Problem::new(text.span, why));
            if nth == PATTERNS_MAX || text.len() > PATTERN_LENGTH_MAX {
                return wrong(format!(
                    "a metric has at most {PATTERNS_MAX} patterns of {PATTERN_LENGTH_MAX} bytes"
                ));
            }
            if text.contains(VALUE) != has_values {
                return wrong(format!("either all patterns of `{name}` have `{VALUE}`, or none"));
            }
        }
        let unit = unit_of(name);
        if !has_values && !unit.is_empty() {
            let problem =
                Problem::new(first.span, format!("this pattern counts lines, but `{name}` ends in a unit"));
            return Err(problem.help(format!("write `{VALUE}` instead of the number")));
        }
        let texts = written.0.iter();
        let name = lasting_text(name);
        let about =
            |what: &str| lasting_text(&format!("{what} lines of output that match {:?}", first.value));
        let (metric, patterns) = if has_values {
            let pattern = |text: &Spanned<String>| {
                ValuePattern::new(&fill(text), unit).map_err(|why| Problem::new(text.span, why))
            };
            let patterns = texts.map(pattern).collect::<Result<_, _>>()?;
            (Metric::samples(name, unit, about("the numbers in")), Patterns::Values(patterns))
        } else {
            let pattern =
                |text: &Spanned<String>| Pattern::new(fill(text)).map_err(|why| Problem::new(text.span, why));
            let patterns = texts.map(pattern).collect::<Result<_, _>>()?;
            (Metric::total(name, unit, about("the number of")), Patterns::Lines(patterns))
        };
        let series = Metric::series(lasting_text(&series_name(name)), unit, metric.about);
        Ok(Self { metric, series, patterns, span: first.span })
    }

    /// A line counts once, however many patterns match it. A pattern that can read its number beats one that cannot.
    pub(super) fn read(&self, line: &str) -> Option<Reading> {
        let value = match &self.patterns {
            Patterns::Lines(patterns) => {
                patterns.iter().find_map(|pattern| pattern.find(line)).map(|_| None)?
            }
            Patterns::Values(patterns) => {
                let found = patterns.iter().filter_map(|pattern| pattern.find(line));
                Some(found.min_by_key(|printed| matches!(printed, Printed::Unreadable(_)))?)
            }
        };
        Some(Reading { metric: self.metric.name, value })
    }
}

fn check_name(name: &str, span: Span) -> Result<(), Problem> {
    let is_word = name.starts_with(|letter: char| letter.is_ascii_lowercase())
        && name.chars().all(|letter| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '_');
    if is_word && name.len() <= NAME_LENGTH_MAX {
        return Ok(());
    }
    Err(Problem::new(span, format!("{name:?} cannot be the name of a metric")).expected(format!(
        "at most {NAME_LENGTH_MAX} lower-case letters, digits and `_`, such as `upload_ms`"
    )))
}

/// Empty if the name ends in none.
fn unit_of(name: &str) -> &'static str {
    let unit = |word: &str| ENDINGS.iter().find(|(ending, _)| *ending == word).map(|(_, unit)| *unit);
    let mut words = name.rsplit('_');
    match (words.next(), words.next()) {
        (Some(last), Some(before)) if !WORDS_OF_RATES.contains(&before) && unit(before).is_none() => {
            unit(last).unwrap_or_default()
        }
        _ => "",
    }
}

fn of_all_nodes(cluster: &Cluster) -> impl Iterator<Item = &OutputMetric> {
    cluster.nodes().flat_map(|node| &cluster.server(node).metrics)
}

/// Each metric as its first node has it. Nodes that share a name share the metric.
fn distinct(cluster: &Cluster) -> BTreeMap<&'static str, &OutputMetric> {
    let mut distinct = BTreeMap::new();
    for own in of_all_nodes(cluster) {
        distinct.entry(own.metric.name).or_insert(own);
    }
    distinct
}

/// Checks that the metrics of all classes fit together.
pub(super) fn check(cluster: &Cluster) -> Result<(), Problem> {
    let distinct = distinct(cluster);
    if let Some(excess) = distinct.values().nth(METRICS_MAX) {
        return Err(Problem::new(
            excess.span,
            format!("a scenario has at most {METRICS_MAX} metrics from output"),
        ));
    }
    match of_all_nodes(cluster).find(|own| own.metric.yields != distinct[own.metric.name].metric.yields) {
        Some(own) => {
            let message =
                format!("`{}` counts lines on some nodes, and takes `{VALUE}` on others", own.metric.name);
            Err(Problem::new(own.span, message).help("give the two metrics different names"))
        }
        None => Ok(()),
    }
}

pub(super) fn metrics(cluster: &Cluster) -> Vec<Metric> {
    distinct(cluster).into_values().flat_map(|own| [own.metric, own.series]).collect()
}

/// Puts the readings of a run into its findings.
#[derive(Clone)]
pub(super) struct OutputMeter(BTreeMap<&'static str, Tally>);

#[derive(Clone)]
struct Tally {
    metric: Metric,
    series: &'static str,
    /// The lines that have counted.
    lines: u64,
    first_unreadable: Option<String>,
}

impl OutputMeter {
    pub(super) fn new(cluster: &Cluster) -> Self {
        let tally = |own: &OutputMetric| Tally {
            metric: own.metric,
            series: own.series.name,
            lines: 0,
            first_unreadable: None,
        };
        Self(distinct(cluster).into_iter().map(|(name, own)| (name, tally(own))).collect())
    }

    pub(super) fn note(&mut self, reading: &Reading, now: Time, findings: &mut Findings) {
        let tally = self.0.get_mut(reading.metric).expect("each metric of a node has a tally");
        match &reading.value {
            None => {
                tally.lines += 1;
                findings.series(tally.series, now, tally.lines as f64);
            }
            Some(Printed::Number(number)) => {
                tally.lines += 1;
                findings.sample(reading.metric, *number);
                findings.series(tally.series, now, *number);
            }
            Some(Printed::Unreadable(text)) => _ = tally.first_unreadable.get_or_insert_with(|| text.clone()),
        }
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        for (name, Tally { metric, series, lines, first_unreadable, .. }) in &self.0 {
            if metric.yields == MetricKind::Number {
                findings.number(name, *lines as f64);
            }
            if let Some(text) = first_unreadable {
                let why = "Print plain numbers such as 1560, -0.5 or 1.5e3, all in one unit";
                warn_of_results(
                    findings,
                    format!("`{name}` has no value, because it cannot read some, such as {text:?}. {why}"),
                );
                [*name, *series].into_iter().for_each(|metric| findings.withhold(metric));
            } else if *lines == 0 {
                warn_of_omission(findings, no_line_warning(name));
            }
            if *lines > CHANGES_MAX {
                warn_of_results(
                    findings,
                    format!("a chart over time shows only the first {CHANGES_MAX} lines of `{name}`"),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_no_time() {
        assert_eq!(["upload_ms", "wait_s", "file_mib"].map(unit_of), ["ms", "s", "MiB"]);
        assert_eq!(
            ["requests_per_s", "speed_mb_s", "ops_s", "items", "ms", "wait_min"].map(unit_of),
            [""; 6]
        );
    }
}

//! The figures of a test.

use seedbed_contract::{Findings, Time};
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_sort::ColdSort;

use super::flags::Test;

/// The quantiles that Maelstrom prints, in hundredths.
const QUANTILES: [(&str, usize); 4] = [("median", 50), ("p95", 95), ("p99", 99), ("maximum", 100)];

pub(super) fn figures(test: &Test, seed: u64, outcome: &RunOutcome) -> String {
    let numbers = &outcome.findings.numbers;
    let number = |name| numbers.get(name).copied().unwrap_or_default();
    let digest =
        outcome.digest.map_or_else(|| "in real time".into(), |digest| format!("digest {digest:016x}"));
    let plural = if test.nodes() == 1 { "" } else { "s" };
    let rows = [
        Some(("time", format!("{:.1} s", outcome.end.since(Time::ZERO).as_secs_f64()))),
        Some(("requests", format!("{}, of which {} have succeeded", number("commands"), number("answered")))),
        numbers
            .get("messages_per_operation")
            .map(|messages| ("messages per operation", format!("{messages:.2}"))),
        quantiles(&outcome.findings, "latency_ms").map(|text| ("latency", text)),
        quantiles(&outcome.findings, "stable_latency_ms").map(|text| ("stable latency", text)),
    ];
    let rows: String =
        rows.into_iter().flatten().map(|(name, value)| format!("  {name:<24}{value}\n")).collect();
    format!("{} on {} node{plural}, seed {seed}, {digest}\n{rows}", test.workload, test.nodes())
}

/// A censored value counts with its time so far. So a quantile is only a lower bound if one lies at or below it.
fn quantiles(findings: &Findings, metric: &str) -> Option<String> {
    let censored = findings.unfinished.get(metric).map_or(&[][..], Vec::as_slice);
    let mut sorted = findings.samples.get(metric).cloned().unwrap_or_default();
    sorted.extend(censored);
    sorted.cold_sort_by(f64::total_cmp);
    let last = sorted.len().checked_sub(1)?;
    let told = |(name, share): (&str, usize)| {
        let value = sorted[(sorted.len() * share / 100).min(last)];
        let mark = if censored.iter().any(|bound| *bound <= value) { "*" } else { "" };
        format!("{name} {value:.*} ms{mark}", usize::from(value < 10.0))
    };
    let figures = QUANTILES.map(told).join(", ");
    Some(match censored.len() {
        0 => figures,
        count => format!("{figures} (* at least: {count} of {} values are censored)", sorted.len()),
    })
}

//! The figures of a test.

use seedbed_contract::Time;
use seedbed_runner::run::RunOutcome;
use seedbed_sort::ColdSort;

use super::flags::Test;

/// The quantiles that Maelstrom prints, in hundredths.
const QUANTILES: [(&str, usize); 4] = [("median", 50), ("p95", 95), ("p99", 99), ("maximum", 100)];

pub(super) fn figures(test: &Test, seed: u64, outcome: &RunOutcome) -> String {
    let (numbers, samples) = (&outcome.findings.numbers, &outcome.findings.samples);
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
        samples.get("latency_ms").and_then(|all| Some(("latency", quantiles(all)?))),
        samples.get("stable_latency_ms").and_then(|all| Some(("stable latency", quantiles(all)?))),
    ];
    let rows: String =
        rows.into_iter().flatten().map(|(name, value)| format!("  {name:<24}{value}\n")).collect();
    format!("{} on {} node{plural}, seed {seed}, {digest}\n{rows}", test.workload, test.nodes())
}

fn quantiles(milliseconds: &[f64]) -> Option<String> {
    let mut sorted = milliseconds.to_vec();
    sorted.cold_sort_by(f64::total_cmp);
    let last = sorted.len().checked_sub(1)?;
    let told = |(name, share): (&str, usize)| {
        let value = sorted[(sorted.len() * share / 100).min(last)];
        format!("{name} {value:.*} ms", usize::from(value < 10.0))
    };
    Some(QUANTILES.map(told).join(", "))
}

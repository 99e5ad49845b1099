//! Which values of a metric win a comparison.

use seedbed_contract::MetricKind;
use seedbed_reports::Direction::{Higher, Lower};

use crate::probes::experiment;

#[test]
fn every_built_in_metric_has_a_direction() {
    let mut missing = Vec::new();
    for (protocol, entry) in seedbed_full::protocols::built_in().entries() {
        for metric in entry.metrics() {
            if matches!(metric.yields, MetricKind::Number | MetricKind::Samples)
                && entry.directions().of(metric.name).is_none()
                // The runner owns these.
                && !entry.metrics_of_role().contains(&metric)
            {
                missing.push((protocol, metric.name));
            }
        }
    }
    assert_eq!(missing, []);
}

#[test]
fn a_comparison_takes_the_direction_from_the_owner_of_its_metric() {
    for (protocol, metric, better) in [
        ("tasks", "throughput", Some(Higher)),
        ("tasks", "wait_s.p95", Some(Lower)),
        ("tasks", "wait_s.n", None),
        ("raft", "split_brain_total_ms", Some(Lower)),
        ("raft", "latency_ms", Some(Lower)),
        ("raft", "sent", None),
        ("kv", "failover_ms", Some(Lower)),
        ("cache", "split_brain_total_ms", Some(Lower)),
        ("documents", "discarded", Some(Lower)),
    ] {
        let text = format!(
            r#"protocol = "{protocol}"
            run.duration = "1s"
            workload = {{ kind = "constant", every = "100ms" }}
            sweep = [{{ name = "loss", key = "network.loss", values = [0.0, 0.1] }}]
            comparison = [{{ axis = "loss", metric = "{metric}" }}]"#
        );
        assert_eq!(experiment(&text, &[]).comparisons()[0].better, better, "{metric}");
    }
}

//! The majority among clocks that are days apart.

use serde_json::json;

use super::*;

/// The first is this node's.
fn clocks(days_ahead: &[i64]) -> Clocks {
    let summary = |(node, days): (usize, &i64)| json!({ "node": node, "up": true, KEY: own_minute().saturating_add_signed(days * 1_440) });
    Clocks::of(&days_ahead.iter().enumerate().map(summary).collect::<Vec<_>>())
}

fn days_ahead(time: SystemTime) -> i64 {
    let minute = time.duration_since(UNIX_EPOCH).unwrap().as_secs() / 60;
    ((minute as f64 - own_minute() as f64) / 1_440.0).round() as i64
}

#[test]
fn the_majority_decides_the_time() {
    let agreed = |all: &[i64]| clocks(all).agreed().map(days_ahead);
    assert_eq!([agreed(&[0]), agreed(&[0, 0, 30]), agreed(&[0, -30, -30])], [Some(0), Some(0), Some(-30)]);
    assert_eq!([agreed(&[0, 30]), agreed(&[0, 0, 30, 30])], [None, None]);
    assert_eq!(days_ahead(clocks(&[0, 30]).latest()), 30);
    assert_eq!([0, 1, 2].map(|node| clocks(&[0, 0, 30]).is_wrong(node)), [false, false, true]);
}

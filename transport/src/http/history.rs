//! The requests that each service of a node has answered in the last hour.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use seedbed_contract::ordered::OrderedMap;
use serde::Serialize;
use serde_json::{Value, json};

/// The length of an interval in seconds, and the intervals of an hour.
const STEP: u64 = 10;
const KEPT: u64 = 360;

/// Intervals without requests take no room.
#[derive(Debug)]
pub(super) struct History {
    began: Instant,
    services: Mutex<OrderedMap<Arc<str>, VecDeque<Interval>>>,
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Interval {
    number: u64,
    requests: u64,
    /// Answers with a status from 500 on.
    failed: u64,
    total_us: u64,
    longest_us: u64,
}

impl Default for History {
    fn default() -> Self {
        Self { began: Instant::now(), services: Mutex::default() }
    }
}

impl History {
    fn number(&self, at: Instant) -> u64 {
        at.duration_since(self.began).as_secs() / STEP
    }

    pub(super) fn count(&self, service: &Arc<str>, began: Instant, status: StatusCode, took: Duration) {
        let number = self.number(began + took);
        let mut services = self.services.lock().unwrap_or_else(PoisonError::into_inner);
        let intervals = services.entry(Arc::clone(service)).or_default();
        if intervals.back().is_none_or(|last| last.number < number) {
            intervals.retain(|old| old.number + KEPT > number);
            intervals.push_back(Interval { number, ..Interval::default() });
        }
        if let Some(last) = intervals.back_mut() {
            last.requests += 1;
            last.failed += u64::from(status.is_server_error());
            last.total_us += took.as_micros() as u64;
            last.longest_us = last.longest_us.max(took.as_micros() as u64);
        }
    }

    pub(super) fn json(&self, now: Instant) -> Value {
        let mut told = json!({ "interval_s": STEP, "current": self.number(now), "services": {} });
        for (name, intervals) in &*self.services.lock().unwrap_or_else(PoisonError::into_inner) {
            let recent = intervals.iter().filter(|interval| interval.number + KEPT > self.number(now));
            told["services"][&**name] = recent.map(|interval| json!(interval)).collect();
        }
        told
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_summed_by_interval_and_forgotten_after_an_hour() {
        let history = History::default();
        let at = |seconds| history.began + Duration::from_secs(seconds);
        for (second, status, micros) in
            [(1, StatusCode::OK, 1), (11, StatusCode::NOT_FOUND, 5), (19, StatusCode::BAD_GATEWAY, 2)]
        {
            history.count(&"kv".into(), at(second), status, Duration::from_micros(micros));
        }
        let expected = json!([{ "number": 1, "requests": 2, "failed": 1, "total_us": 7, "longest_us": 5 }]);
        assert_eq!(history.json(at(3605))["services"]["kv"], expected);
    }
}

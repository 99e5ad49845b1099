//! Durations with a beginning and an end. Those that have not ended with their run become censored values.
//!
//! The runner cannot look into a probe, so each open duration also has a slot in the findings: its beginning, and the length of its
//! unit. [`Findings`] cannot get a new field. The slots are in its `series`, which a metric of durations does not use otherwise.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::declared::{Usage, entry};
use crate::{Duration, Findings, MetricKind, Time};

/// Measures the durations of one metric, each under a key of its own, such as the number of a request.
///
/// Keep it in a field of the probe. Declare the metric with `Metric::samples`, or with `Metric::number` if a run has only one
/// value. Its unit is `ns`, `us`, `ms`, `s`, `min`, `h` or `d`. Seedbed censors each duration that is still open when the run ends.
///
/// ```
/// use seedbed_contract::{Declared, Duration, Findings, Metric, Stopwatch, Time};
///
/// let metrics = vec![Metric::samples("wait_ms", "ms", "from a request to its response")];
/// let findings = &mut Findings::of(Declared { metrics, checks: Vec::new() });
/// let mut waits = Stopwatch::new("wait_ms");
/// waits.begin(7, Time::ZERO, findings);
/// waits.end(&7, Time::ZERO + Duration::from_secs(2), findings);
/// assert_eq!(findings.samples["wait_ms"], [2000.0]);
/// ```
#[derive(Clone, Debug)]
pub struct Stopwatch<K = ()> {
    metric: &'static str,
    open: BTreeMap<K, Open>,
    /// The slots whose durations have ended.
    free_slots: Vec<usize>,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    began: Time,
    unit_ns: f64,
    /// The slot of the duration in the findings. Findings that declare no metrics have no slots.
    slot: Option<usize>,
}

/// The unit of a slot that holds no duration.
const NO_UNIT: f64 = 0.0;

impl<K: Ord> Stopwatch<K> {
    /// Makes a stopwatch for a metric that the protocol declares.
    #[must_use]
    pub const fn new(metric: &'static str) -> Self {
        Self { metric, open: BTreeMap::new(), free_slots: Vec::new() }
    }

    /// Begins a duration. If one with this key is open already, that one continues.
    ///
    /// # Panics
    /// If the protocol does not declare the metric with a unit of time.
    #[track_caller]
    pub fn begin(&mut self, key: K, at: Time, findings: &mut Findings) {
        self.begin_relative(key, at, unit_of(self.metric, findings), findings);
    }

    /// Begins a duration that is measured in multiples of `unit`, as a slowdown is in multiples of the service time.
    ///
    /// # Panics
    /// If the protocol does not declare the metric, or `unit` is zero.
    #[track_caller]
    pub fn begin_relative(&mut self, key: K, at: Time, unit: Duration, findings: &mut Findings) {
        assert!(!unit.is_zero(), "a value of `{}` cannot be a multiple of no time", self.metric);
        let Entry::Vacant(vacant) = self.open.entry(key) else { return };
        let mut open = Open { began: at, unit_ns: unit.as_nanos() as f64, slot: None };
        if findings.declared.is_some() {
            let usage = Usage::Metric(kind_of(self.metric, findings));
            let slots = entry(&mut findings.series, self.metric, usage, findings.declared.as_ref());
            let slot = self.free_slots.pop().unwrap_or(slots.len());
            if slot >= slots.len() {
                slots.resize(slot + 1, (at, NO_UNIT));
            }
            slots[slot] = (at, open.unit_ns);
            open.slot = Some(slot);
        }
        vacant.insert(open);
    }

    /// Ends a duration, and adds it to the metric. Returns `None`, and adds nothing, if none with this key is open.
    pub fn end(&mut self, key: &K, now: Time, findings: &mut Findings) -> Option<Duration> {
        let open = self.open.remove(key)?;
        self.finish(open, now, findings);
        Some(now.since(open.began))
    }

    /// Ends all open durations.
    pub fn end_all(&mut self, now: Time, findings: &mut Findings) {
        while let Some((_, open)) = self.open.pop_first() {
            self.finish(open, now, findings);
        }
    }

    /// Stops waiting for the end of a duration, as after a timeout. Its length so far becomes a censored value.
    pub fn give_up(&mut self, key: &K, now: Time, findings: &mut Findings) {
        if let Some(open) = self.open.remove(key) {
            self.censor(open, now, findings);
        }
    }

    /// Gives up all open durations.
    pub fn give_up_all(&mut self, now: Time, findings: &mut Findings) {
        while let Some((_, open)) = self.open.pop_first() {
            self.censor(open, now, findings);
        }
    }

    /// Drops a duration that turns out not to belong to the metric. For one that takes too long, use [`give_up`](Self::give_up).
    pub fn cancel(&mut self, key: &K, findings: &mut Findings) {
        if let Some(open) = self.open.remove(key) {
            self.free(open, findings);
        }
    }

    /// When the open duration with this key began.
    #[must_use]
    pub fn began(&self, key: &K) -> Option<Time> {
        self.open.get(key).map(|open| open.began)
    }

    /// The keys of the open durations, in ascending order.
    pub fn open(&self) -> impl ExactSizeIterator<Item = &K> {
        self.open.keys()
    }

    fn finish(&mut self, open: Open, now: Time, findings: &mut Findings) {
        self.free(open, findings);
        match kind_of(self.metric, findings) {
            MetricKind::Number => findings.number(self.metric, open.value(now)),
            _ => findings.sample(self.metric, open.value(now)),
        }
    }

    fn censor(&mut self, open: Open, now: Time, findings: &mut Findings) {
        self.free(open, findings);
        findings.unfinished(self.metric, open.value(now));
    }

    fn free(&mut self, open: Open, findings: &mut Findings) {
        let Some(slot) = open.slot else { return };
        if let Some((_, unit_ns)) = findings.series.get_mut(self.metric).and_then(|slots| slots.get_mut(slot))
        {
            *unit_ns = NO_UNIT;
            self.free_slots.push(slot);
        }
    }
}

impl Open {
    fn value(self, now: Time) -> f64 {
        now.since(self.began).as_nanos() as f64 / self.unit_ns
    }
}

impl Findings {
    /// Censors the open durations of all [stopwatches](Stopwatch). The runner calls this when a run is over.
    pub fn censor_open_durations(&mut self, end: Time) {
        let Some(declared) = self.declared.clone() else { return };
        for metric in declared.metrics.iter().filter(|metric| metric.yields != MetricKind::Series) {
            for (began, unit_ns) in self.series.remove(metric.name).unwrap_or_default() {
                if unit_ns != NO_UNIT {
                    self.unfinished(metric.name, Open { began, unit_ns, slot: None }.value(end));
                }
            }
        }
    }
}

fn kind_of(metric: &str, findings: &Findings) -> MetricKind {
    match findings.declared.as_ref().and_then(|declared| declared.kind(metric)) {
        Some(MetricKind::Number) => MetricKind::Number,
        _ => MetricKind::Samples,
    }
}

/// The declared unit of a metric. Without a declaration, it is the one with which the name ends, or else `ms`.
#[track_caller]
fn unit_of(metric: &str, findings: &Findings) -> Duration {
    let mut all = findings.declared.iter().flat_map(|declared| &declared.metrics);
    let Some(declared) = all.find(|declared| declared.name == metric) else {
        return metric.rsplit('_').next().and_then(unit_named).unwrap_or(Duration::from_millis(1));
    };
    match unit_named(declared.unit) {
        Some(unit) => unit,
        None => {
            panic!("metric `{metric}` is a duration: declare it with the unit ns, us, ms, s, min, h or d")
        }
    }
}

fn unit_named(name: &str) -> Option<Duration> {
    Some(match name {
        "ns" => Duration::from_nanos(1),
        "us" | "µs" => Duration::from_micros(1),
        "ms" => Duration::from_millis(1),
        "s" => Duration::from_secs(1),
        "min" => Duration::from_secs(60),
        "h" => Duration::from_secs(3_600),
        "d" => Duration::from_secs(86_400),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Declared, Metric};

    fn at(seconds: u64) -> Time {
        Time::ZERO + Duration::from_secs(seconds)
    }

    fn findings_of(metric: Metric) -> Findings {
        Findings::of(Declared { metrics: vec![metric], checks: Vec::new() })
    }

    #[test]
    fn each_duration_is_finished_or_censored_once() {
        let findings = &mut findings_of(Metric::samples("wait", "s", ""));
        let mut waits = Stopwatch::new("wait");
        for key in 0..4 {
            waits.begin(key, at(key), findings);
        }
        waits.begin(0, at(4), findings);
        waits.end(&0, at(5), findings);
        waits.end(&0, at(6), findings);
        waits.give_up(&1, at(7), findings);
        waits.cancel(&2, findings);
        waits.begin_relative(9, at(8), Duration::from_secs(4), findings);
        findings.censor_open_durations(at(20));
        assert_eq!(findings.samples["wait"], [5.0]);
        assert_eq!(findings.unfinished["wait"], [6.0, 3.0, 17.0]);
        assert!(findings.series.is_empty());
    }

    #[test]
    #[should_panic(expected = "is a duration")]
    fn a_unit_must_be_a_time() {
        Stopwatch::new("size").begin((), at(0), &mut findings_of(Metric::samples("size", "B", "")));
    }
}

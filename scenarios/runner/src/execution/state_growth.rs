//! The check `bounded-state`: with constant live data and all nodes up, the state of each node stops growing.
//!
//! The time after the healing has four quarters. The first one is for recovery, and the sizes in the others are compared.
//!
//! A size violates the check if its median rises twice beyond the tolerance, and all its values in the last quarter exceed all
//! in the second. A change of role can do that, too, so its minimum must also rise twice, or it must still rise within the last
//! quarter. It is not judged if it rises only in the last quarter, by less than it fluctuates, or while it falls on other nodes.
//!
//! # Histories of the cores
//!
//! | core | live data | kept, and left out of the sizes | kept as a parameter says |
//! | :-- | :-- | :-- | :-- |
//! | elections | the members | Raft: 64 records of terms and votes | |
//! | `documents` | collections and documents | a log of 10,000 records, or four for each document | tombstones and removed fields, with `tombstones = "ttl"` or `"kept"`, or with an overlay |
//! | `files` | files and shares | the replicated log | old files for `keep_deleted`; unfinished uploads for `keep_uploads` |
//! | `tasks` | unfinished tasks | the replicated log; the numbers of a worker's last 4,096 copies | `remembered` finished tasks |
//!
//! A replicated log keeps the entries since its last checkpoint: `log.checkpoint` bytes, or twice the size of the state up to
//! 64 MiB. In memory, it also keeps 1 MiB of earlier ones. It remembers the answers to 100,000 requests with a key. On disk, the
//! check allows four times the size of the new entries and the state.
//!
//! Some small histories are not left out of the sizes. A log remembers 256 terms. A hub remembers the keys of 100,000
//! submissions, 32 answers for spot-checks, and each lost worker for at least `patience`. A replica of documents remembers 1,000
//! of its own lives, and keeps removed fields until a later patch of their document.

use std::fmt;

use seedbed_contract::footprint::{AdjustFootprint, Footprint};
use seedbed_contract::{Duration, Findings, NodeId, Subject, Time, View};
use seedbed_sim::{Watch, World};
use seedbed_sort::ColdSort;

use super::run::Run;
use crate::plan::checks::BOUNDED_STATE;

const SAMPLES_PER_QUARTER: usize = 16;
const SAMPLE_COUNT: usize = 3 * SAMPLES_PER_QUARTER;
/// Divides a size to give the growth that is tolerated, at least `TOLERANCE_BYTES`. Encoded counters get longer, and short lists fill.
const GROWTH_TOLERANCE_DIVISOR: u64 = 20;
const TOLERANCE_BYTES: u64 = 64;

const NOT_MEASURED_REASON: &str = "only a simulated run that lasts for all of `run.heal` measures the state";
const MISSING_NODE_REASON: &str = "a node is down or Byzantine after the healing";
const HIDDEN_STATE_REASON: &str = "the simulator cannot see the state of these nodes";
const NO_LOAD_REASON: &str =
    "no command has succeeded in a quarter of `run.heal`: let the workload continue to the end";
const LIVE_DATA_GREW_REASON: &str = "the state has grown, but so have the live data, or a history that a parameter limits: \
    raise `run.duration`, or lower that limit";

/// A part of a node's footprint that is judged by itself, so that the fluctuations of another part cannot hide its growth.
struct SizeComponent {
    name: &'static str,
    bytes: fn(&Footprint) -> u64,
}

const SIZE_COMPONENTS: [SizeComponent; 3] = [
    SizeComponent { name: "memory", bytes: |footprint| footprint.state_bytes },
    SizeComponent { name: "log", bytes: |footprint| footprint.log_bytes },
    SizeComponent { name: "blob store", bytes: |footprint| footprint.blob_bytes },
];

/// The checker of `bounded-state`, with the sampled sizes of all nodes in one run.
#[derive(Clone, Default)]
pub(super) struct GrowthChecker {
    has_clients: bool,
    /// The number of commands that have succeeded since the last sample.
    pub(super) successes: u64,
    samples: Vec<SizeSample>,
    pub(super) unjudged_reason: Option<String>,
}

#[derive(Clone)]
struct SizeSample {
    successes: u64,
    nodes: Vec<Footprint>,
}

impl<P: Subject> Run<'_, P> {
    /// Like [`until`](Self::until), but stops to sample the nodes' sizes. The run must have healed; `heal` is its time from then on.
    pub(super) fn sample_sizes_until(
        &mut self,
        limit: Time,
        heal: Duration,
        log: &mut Option<&mut dyn Watch<P>>,
    ) {
        let healed_at = self.healed_at.expect("the run has healed");
        while let Some(due) =
            self.observer.probe.growth.as_ref().and_then(|growth| growth.next_sample_offset(heal))
            && healed_at + due <= limit
        {
            self.until(healed_at + due, log);
            if self.world.now() < healed_at + due {
                // The run has ended early.
                return;
            }
            let nodes = measure_footprints(&self.world, self.prepared.description.declarations().footprint);
            self.observer.probe.growth.as_mut().expect("it has asked for the sample").add_sample(nodes);
        }
        self.until(limit, log);
    }
}

fn measure_footprints<P: Subject>(
    world: &World<P>,
    adjust: AdjustFootprint<P>,
) -> Result<Vec<Footprint>, &'static str> {
    let of_node = |node| match world.state(node) {
        Some(state) if !world.is_byzantine(node) => {
            world.footprint(node).and_then(|whole| adjust(state, whole)).ok_or(HIDDEN_STATE_REASON)
        }
        _ => Err(MISSING_NODE_REASON),
    };
    (0..world.nodes()).map(NodeId).map(of_node).collect()
}

impl GrowthChecker {
    pub(super) fn new(has_clients: bool) -> Self {
        Self { has_clients, ..Self::default() }
    }

    /// The time from the healing to the next sample. The last one is at the end of the run.
    fn next_sample_offset(&self, heal: Duration) -> Option<Duration> {
        let later = SAMPLE_COUNT.checked_sub(self.samples.len() + 1)? as u64;
        let interval = heal.as_nanos() / (4 * SAMPLES_PER_QUARTER as u64);
        self.unjudged_reason.is_none().then(|| Duration::from_nanos(heal.as_nanos() - later * interval))
    }

    fn add_sample(&mut self, nodes: Result<Vec<Footprint>, &'static str>) {
        let successes = std::mem::take(&mut self.successes);
        match nodes {
            Ok(nodes) => self.samples.push(SizeSample { successes, nodes }),
            Err(reason) => self.unjudged_reason = Some(reason.into()),
        }
    }

    pub(super) fn finish(&mut self, now: Time, findings: &mut Findings) {
        match self.find_violation() {
            Ok(Some(message)) => findings.violation(BOUNDED_STATE.name, now, || message),
            Ok(None) => {}
            Err(reason) => self.unjudged_reason = Some(reason),
        }
    }

    /// Describes the first size that keeps growing, if any. The error says why the run cannot tell.
    fn find_violation(&self) -> Result<Option<String>, String> {
        if self.samples.len() < SAMPLE_COUNT {
            return Err(self.unjudged_reason.as_deref().unwrap_or(NOT_MEASURED_REASON).into());
        }
        // The first sample also counts the commands of the time before.
        let mut quarters = self.samples[1..].rchunks(SAMPLES_PER_QUARTER);
        if self.has_clients && quarters.any(|quarter| quarter.iter().all(|sample| sample.successes == 0)) {
            return Err(NO_LOAD_REASON.into());
        }
        // A node may hold data that only another one lists, so the needs of all count.
        let needed = self.series(&|sample| sample.nodes.iter().map(|node| node.needed).sum());
        let needs_more = needed.median_rise() > 0;
        let mut verdict = Ok(None);
        for SizeComponent { name, bytes } in SIZE_COMPONENTS {
            let total = self.series(&|sample| sample.nodes.iter().map(bytes).sum());
            for node in 0..self.samples[0].nodes.len() {
                let sizes = self.series(&|sample| bytes(&sample.nodes[node]));
                match sizes.trend_net_of_moves(&total) {
                    Trend::Bounded => {}
                    _ if needs_more => return Err(LIVE_DATA_GREW_REASON.into()),
                    Trend::Unclear => {
                        verdict = Err(format!(
                            "the {name} of n{node} may grow or fluctuate: {sizes}. Raise that time"
                        ))
                    }
                    Trend::Growing => {
                        return Ok(Some(format!("the {name} of n{node} keeps growing: {sizes}")));
                    }
                }
            }
        }
        verdict
    }

    fn series(&self, size: &dyn Fn(&SizeSample) -> u64) -> SizeSeries {
        SizeSeries::of(self.samples.iter().map(size).collect())
    }
}

/// The statistics of one size in the last three quarters of the time after the healing.
struct SizeSeries {
    first: QuarterStats,
    middle: QuarterStats,
    last: QuarterStats,
}

struct QuarterStats {
    min: u64,
    lower_quartile: u64,
    median: u64,
    upper_quartile: u64,
    max: u64,
    /// The rise from the median of the quarter's first half to that of its second half.
    inner_rise: u64,
}

#[derive(Debug, Eq, PartialEq)]
enum Trend {
    Bounded,
    Unclear,
    Growing,
}

impl SizeSeries {
    fn of(mut sizes: Vec<u64>) -> Self {
        assert_eq!(sizes.len(), SAMPLE_COUNT);
        let mut quarter = |number: usize| {
            let sizes = &mut sizes[number * SAMPLES_PER_QUARTER..][..SAMPLES_PER_QUARTER];
            let (early, late) = sizes.split_at_mut(SAMPLES_PER_QUARTER / 2);
            early.cold_sort();
            late.cold_sort();
            let inner_rise = late[late.len() / 2].saturating_sub(early[early.len() / 2]);
            sizes.cold_sort();
            QuarterStats {
                inner_rise,
                min: sizes[0],
                lower_quartile: sizes[SAMPLES_PER_QUARTER / 4 - 1],
                median: sizes[SAMPLES_PER_QUARTER / 2],
                upper_quartile: sizes[3 * SAMPLES_PER_QUARTER / 4],
                max: sizes[SAMPLES_PER_QUARTER - 1],
            }
        };
        Self { first: quarter(0), middle: quarter(1), last: quarter(2) }
    }

    const fn median_rise(&self) -> u64 {
        self.last.median.saturating_sub(self.first.median)
    }

    /// A node's trend, lowered by one level if the cluster's total rose by less than half as much: data may only have moved to the node.
    fn trend_net_of_moves(&self, total: &Self) -> Trend {
        let may_have_moved = 2 * total.median_rise() < self.median_rise();
        match self.trend() {
            Trend::Growing if may_have_moved => Trend::Unclear,
            Trend::Unclear if may_have_moved => Trend::Bounded,
            trend => trend,
        }
    }

    fn trend(&self) -> Trend {
        let Self { first, middle, last } = self;
        let tolerance = |size: u64| TOLERANCE_BYTES.max(size / GROWTH_TOLERANCE_DIVISOR);
        let rises = |from: u64, to: u64| to > from + tolerance(from);
        if !rises(middle.median, last.median) || last.lower_quartile <= first.upper_quartile {
            return Trend::Bounded;
        }
        // A single rise may be a change of role, and a size that returns to an earlier one may be compacted now and then.
        let rises_twice = rises(first.median, middle.median) && last.min > first.max;
        // The middle median may lie within that single rise. Then the minimum rises only once, and the last quarter is flat.
        let minimum_rises = rises(first.min, middle.min) && rises(middle.min, last.min);
        let still_rises = last.min > middle.median && 2 * last.inner_rise > tolerance(middle.median);
        if rises_twice && (minimum_rises || still_rises) { Trend::Growing } else { Trend::Unclear }
    }
}

impl fmt::Display for SizeSeries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first, middle, last } = self;
        write!(
            f,
            "{}, {} and {} bytes in the last three quarters of `run.heal`",
            first.median, middle.median, last.median
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trend(size: fn(u64) -> u64) -> Trend {
        SizeSeries::of((0..SAMPLE_COUNT as u64).map(size).collect()).trend()
    }

    #[test]
    fn a_leak_shows_also_below_a_sawtooth() {
        assert_eq!(trend(|time| 1000 + 5 * time), Trend::Growing);
        assert_eq!(trend(|time| 100 * (time % 7) + 50 * time), Trend::Growing);
    }

    #[test]
    fn compaction_full_histories_and_longer_counters_are_bounded() {
        assert_eq!(trend(|time| 1000 * (time % 21)), Trend::Bounded);
        assert_eq!(trend(|time| 1000 * time.min(20)), Trend::Bounded);
        assert_eq!(trend(|time| 50 + time / 8), Trend::Bounded);
    }

    #[test]
    fn what_other_nodes_lose_is_no_proof_of_a_leak() {
        let node = SizeSeries::of((0..SAMPLE_COUNT as u64).map(|time| 100 * time).collect());
        assert_eq!(node.trend_net_of_moves(&node), Trend::Growing);
        assert_eq!(node.trend_net_of_moves(&SizeSeries::of(vec![10_000; SAMPLE_COUNT])), Trend::Unclear);
    }

    #[test]
    fn a_leak_may_begin_late_or_come_in_steps() {
        assert_eq!(trend(|time| 100 * time.max(20)), Trend::Growing);
        assert_eq!(trend(|time| 100 * (time / 16)), Trend::Growing);
    }

    #[test]
    fn a_change_of_role_is_no_leak_whenever_it_comes() {
        for begins in 0..SAMPLE_COUNT as u64 {
            for lasts in 1..=8 {
                let size = |time: u64| 22 + 1000 * time.saturating_sub(begins).min(lasts) / lasts;
                let series = SizeSeries::of((0..SAMPLE_COUNT as u64).map(size).collect());
                assert_ne!(series.trend(), Trend::Growing, "{begins}, {lasts}");
            }
        }
    }

    #[test]
    fn a_late_rise_is_unclear() {
        assert_eq!(trend(|time| 1000 * time.max(30)), Trend::Unclear);
    }
}

//! Whether the workloads of an experiment fit the memory. An allocation that fails would abort the process in the middle of a run.

use super::Experiment;
use crate::common::memory_limit::MemoryLimit;

/// Estimates are low: growing lists, replicas and the allocator may take this multiple.
const HEADROOM: u64 = 3;

impl Experiment {
    /// A warning if the memory may not suffice for runs on this number of threads.
    ///
    /// # Errors
    /// If it cannot suffice for a single run.
    pub fn check_memory(&self, threads: usize) -> Result<Option<String>, String> {
        let needed = self.points.iter().map(|point| point.ready.memory_needed()).max().unwrap_or(0);
        let Some(MemoryLimit { bytes, source }) = MemoryLimit::lowest() else { return Ok(None) };
        let facts = format!(
            "the workload of one run needs at least {} MiB of memory, and {source} allows {} MiB",
            needed >> 20,
            bytes >> 20
        );
        let advice = "use a part of the input, by `workload.count` or a shorter file";
        if needed > bytes {
            return Err(format!("{facts}: {advice}"));
        }
        let runs = (self.seeds.end - self.seeds.start).saturating_mul(self.points.len() as u64);
        let at_once = runs.min(threads as u64);
        let advice = if at_once > 1 { "do fewer runs at once with `--jobs`" } else { advice };
        let is_tight = needed.saturating_mul(at_once * HEADROOM) > bytes;
        Ok(is_tight.then(|| format!("{facts}, which may not be enough: {advice}")))
    }
}

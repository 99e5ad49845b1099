//! How fast the data of a workload are stored before its clients start.

use seedbed_contract::Duration;
use seedbed_contract::workload_keys::Preloading;
use seedbed_sim::DiskModel;

/// Maximum number of commands that wait for a reply.
pub(crate) const WINDOW: usize = 256;
/// The share of their time for which the items keep the disks busy. Nodes get unequal shares, so the disks need some slack.
const DISK_LOAD: f64 = 0.7;
/// The share of the allowed backlog that the first items may take at once.
const BURST_SHARE: f64 = 0.25;

/// What a workload stores, and how fast. An overloaded node would refuse its data, which would then lie elsewhere, and move during the run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PreloadPlan {
    pub(crate) items: u64,
    pub(crate) settling: Duration,
    /// The number of items that come at once, and the time between the others.
    pub(crate) burst: u64,
    pub(crate) interval: Duration,
}

impl PreloadPlan {
    pub(crate) fn new(preloading: Preloading, disk: &DiskModel) -> Self {
        let Preloading { items, settling, writes, bytes, backlog_bytes } = preloading;
        let of_write: u64 = disk.write.iter().chain(&disk.sync).map(|time| time.mean().as_nanos()).sum();
        let busy_nanos = writes * of_write as f64 + disk.transfer(bytes as u64) as f64;
        let burst = (BURST_SHARE * backlog_bytes as f64 / bytes) as u64;
        let interval = if burst < WINDOW as u64 { (busy_nanos / DISK_LOAD) as u64 } else { 0 };
        Self { items, settling, burst, interval: Duration::from_nanos(interval) }
    }
}

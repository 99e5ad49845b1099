//! The parameters of the nodes that run functions, and of the calls that simulated clients make.

use std::sync::Arc;

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_core_log as replication;

use super::BYTES_MAX;

settings! {
    /// Parameters of the nodes that run functions.
    pub struct Parameters {
        /// The calls that a node runs at once. On real nodes, `limits.jobs_max` must be as high.
        pub slots: u32 = 2, in 1..=1024;
        /// How long a call may wait for a slot.
        pub patience: Duration = Duration::from_secs(30), in Duration::from_millis(1)..=Duration::from_secs(60);
        /// The nodes among which a gateway chooses the least loaded.
        pub choices: u32 = 2, in 1..=1024;
        /// Only nodes with lower numbers run calls, unless none of them is up. Default: all nodes.
        pub workers: Option<u32> = None, in 1..=u32::MAX;
        /// In scenarios: the CPU time of a call.
        pub work: Duration = Duration::from_millis(5);
        /// In scenarios: the length of its output.
        pub output: Bytes = Bytes(1000), in Bytes(0)..=Bytes(BYTES_MAX as u64);
        /// The log of the directory. In scenarios, the first three nodes vote.
        pub log: replication::Parameters = replication::Parameters::default();
    }
}

settings! {
    /// The calls of clients.
    pub struct Load {
        /// The length of the input.
        pub input: Bytes = Bytes(1000), in Bytes(0)..=Bytes(BYTES_MAX as u64);
        /// Whether the function is repeatable.
        pub repeatable: bool = false;
        /// Each client stops after this many calls.
        pub calls: Option<u64> = None;
    }
}

/// What all nodes share.
#[derive(Debug)]
pub struct Config {
    /// As written.
    pub parameters: Parameters,
    pub(super) nodes: u32,
    pub(super) log: Arc<replication::Config<()>>,
}

//! The parameters of the store, and the commands of its clients.

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Probability, Rate};

settings! {
    /// Parameters of the gateway and the storage nodes. The defaults are those of the original system.
    pub struct Parameters {
        /// Time between two heartbeats of a storage node.
        pub heartbeat: Duration = Duration::from_secs(30), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Time between two searches of the gateway for silent nodes.
        pub monitor: Duration = Duration::from_secs(30), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// The gateway marks a node offline after a longer silence than this.
        pub offline_after: Duration = Duration::from_secs(60);
        /// The gateway gives up an upload or download after this time.
        pub request_timeout: Duration = Duration::from_secs(10), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Maximum length of a file.
        pub file_max: Bytes = Bytes(1 << 40), in Bytes(1)..=Bytes(1 << 50);
        /// Hash rate of a node of speed 1. The default is a measured rate: BLAKE3, one thread, 7.4 GB/s.
        pub hash_rate: Rate = Rate(59_200_000_000), in Rate(1_000)..=Rate::MAX;
        /// Flaw: if true, a storage node deletes its chunks when it restarts.
        pub wipe_on_restart: bool = true;
        /// Flaw: if true, a chunk is a third of the file, rounded down, so most files get a tiny fourth
        /// chunk.
        pub uneven_split: bool = true;
        /// Flaw: if true, each file starts at the first node that is online, so the last nodes stay empty.
        pub first_nodes_first: bool = true;
        /// Flaw: if true, the stored chunks of a failed upload stay on their nodes.
        pub leave_orphans: bool = true;
    }
}

settings! {
    /// The commands of clients: first uploads, then a mix of downloads and uploads.
    pub struct Load {
        /// Number of files that clients upload before the first download.
        pub files: u64 = 20, in 1..=1_000_000;
        /// Share of uploads among the commands after that. The rest are downloads of the first `files` files.
        pub uploads: Probability = Probability::NEVER;
        /// If true, these uploads try to replace the first `files` files, and do not take new names.
        pub replace: bool = false;
        /// If set, the downloads come from a user who may read only the names that begin with this. The names are
        /// `file-0`, `file-1` and so on.
        pub grant: Option<String> = None, in 0..=256;
        /// Lengths of the files, used in turn.
        pub sizes: Vec<Bytes> = vec![Bytes(3_000_000)], in 1..=1000;
    }
}

impl Default for Config {
    fn default() -> Self {
        Self { parameters: Parameters::default(), nodes: 5 }
    }
}

/// The configuration that all nodes of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The number of nodes, including the gateway.
    pub nodes: u32,
}

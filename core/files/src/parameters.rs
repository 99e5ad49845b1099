//! The parameters of the store, and the commands of its simulated clients.

use std::fmt;
use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::policy::Policies;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Probability, Rate};
use seedbed_contract::unused_key::Readers;
use seedbed_contract::{Blob, Duration, NodeId};
use seedbed_core_log as replication;

use super::chunking::Chunking;
use super::code::Code;
use super::{Assignment, FILE_MAX, Rules};
use crate::experiment::workload::FileSets;
use crate::experiment::workload::corpus::{Corpus, Edits, Generated};

const TIMES: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(1)..=Duration::from_secs(3_650 * 86_400);
/// The length of the shortest cluster key.
const KEY_MIN: usize = 32;

settings! {
    /// Parameters of the store for files.
    pub struct Parameters {
        /// Copies of each chunk.
        pub copies: u8 = 3, in 1..=9;
        /// A write is acknowledged when this many copies are on disk, or all if `copies` is smaller. One copy is enough while
        /// the store has a single voter, and no other node with a weight. With a code, it counts shards, and is at least
        /// `data + 1`.
        pub write_quorum: u8 = 2, in 1..=9;
        /// If true, the store may begin with fewer nodes than `copies`, because the others join later. A node then counts
        /// from its first start on.
        pub growing: bool = false;
        /// Zone, weight and capacity of node 0, node 1 and so on. Further nodes have the defaults. In a class, the entries apply
        /// to its nodes in turn.
        pub node: Vec<Assignment> = Vec::new(), in 0..=1024;
        /// Number of nodes that replicate the catalogue in a scenario, from node 0 on. In a cluster, its voters do.
        pub voters: u32 = 3, in 1..=9;
        /// Time between two heartbeats of a node. The leader marks a node down after six missing ones.
        pub heartbeat: Duration = Duration::from_millis(250), in TIMES;
        /// Time after which a node gives up on a silent peer or disk, and asks another node. A slow link may take longer.
        pub timeout: Duration = Duration::from_secs(2), in TIMES;
        /// Bytes of chunks in flight to a peer, and from it. On a fast link to a distant peer, up to twice as many are.
        pub window: Bytes = Bytes(3 << 20), in Bytes(1)..=Bytes(64 << 20);
        /// Time after which the copies of a silent node are replaced.
        pub repair_after: Duration = Duration::from_secs(60), in TIMES;
        /// Bandwidth of repair and migration, in the whole cluster.
        pub repair_rate: Rate = Rate(8 * (64 << 20)), in Rate(8_000)..=Rate::MAX;
        /// Time between two scrubs, in which a node reads and verifies all its chunks.
        pub scrub_every: Duration = Duration::from_secs(7 * 86_400), in TIMES;
        /// Bandwidth of the scrub of each node.
        pub scrub_rate: Rate = Rate(8 * (32 << 20)), in Rate(8_000)..=Rate::MAX;
        /// Time for which the chunks of a deleted or replaced file stay, so that its downloads can end.
        pub keep_deleted: Duration = Duration::from_secs(10), in TIMES;
        /// Time for which an interrupted upload can be resumed.
        pub keep_uploads: Duration = Duration::from_secs(86_400), in TIMES;
        /// Memory for the catalogue on each voter. Beyond it, the store refuses new content.
        pub catalogue_max: Bytes = Bytes(1 << 30), in Bytes(1 << 10)..=Bytes(1 << 40);
        /// The key that encrypts the keys of files, then any earlier ones, with spaces between. `seedbed up` takes them from
        /// the file `cluster-key` in the cluster's folder.
        pub cluster_key: String = String::new(), in 0..=1024;
        /// Parameters of the catalogue's log.
        pub log: replication::Parameters = replication::Parameters::default();
        /// A deliberate bug, to test that checks find it.
        pub flaw: Flaw = Flaw::None;
        /// Time after which a gateway also asks a second holder for a chunk. Default: never.
        pub hedge_after: Option<Duration> = None, in Duration::from_nanos(1)..=Duration::from_secs(120);
        /// Number of missing copies or shards at which the repair of a chunk begins. Default: 1, the only value for deployed nodes.
        pub repair_threshold: Option<u8> = None, in 1..=64;
    }
}

choice! {
    /// A deliberate bug.
    pub enum Flaw {
        /// No bug.
        None,
        /// A node gives the receipt for a chunk before it is on disk.
        Unsynced,
        /// A node deletes chunks that the catalogue does not know, although their upload may still commit.
        NoFence,
        /// The copies of a node count after its start, although its disk may be empty.
        TrustsDisk,
        /// A node deletes a chunk that belongs elsewhere before it has arrived there.
        EarlyDelete,
        /// Nobody verifies chunks that no client reads.
        NoScrub,
        /// A gateway stores simulated files in the clear. That shows for files of 16 B to 16 KiB.
        Unencrypted,
        /// The parts of a completed multipart upload still expire after `keep_uploads`.
        PartsExpire,
    }
}

settings! {
    /// The commands of clients: first uploads, then a mix in which the rest are downloads.
    pub struct Load {
        /// Number of files. The first commands upload each once. Later ones do not wait for that, unless `stored` is set.
        pub files: u64 = 20, in 1..=1_000_000;
        /// Sizes of the files, used in turn.
        pub sizes: Vec<Bytes> = vec![Bytes(3_000_000)], in 1..=1000;
        /// Share of uploads, each of which replaces a file.
        pub uploads: Probability = Probability::NEVER;
        /// Share of the uploads that are multipart uploads of S3. Unless it is 0, all names begin with `bucket/`.
        pub multipart: Probability = Probability::NEVER;
        /// If set, the downloads come from a user who may read only the names that begin with this. The names are
        /// `file-0`, `file-1` and so on.
        pub grant: Option<String> = None, in 0..=256;
        /// Share of deletions among the other commands.
        pub deletes: Probability = Probability::NEVER;
        /// Share of questions for the health of the store among the remaining commands.
        pub health: Probability = Probability::NEVER;
        /// Share of changes of a node's zone and weight among the then remaining commands.
        pub layouts: Probability = Probability::NEVER;
        /// The nodes that such changes choose from.
        pub nodes: Vec<u32> = vec![0], in 1..=1024;
        /// Instead of all that, clients share files for this many views, and ask for three times as many, with retries.
        pub views: Option<u32> = None, in 1..=super::VIEWS_MAX;
        /// Instead of `files` and `sizes`: your own files or folders, the oldest version first. Clients upload each file of each
        /// version once, as `versions/1/NAME` and so on. Then they stop, unless a share of other commands is set.
        pub versions: Vec<String> = Vec::new(), in 0..=10_000;
        /// The same with generated versions of one file.
        pub edits: Option<Edits> = None;
        /// If true, all files are stored before the clients start. That takes no bandwidth, and counts as no request.
        pub stored: bool = false;
        /// The exponent of Zipf's law, by which commands draw their files. With 0, all are equally popular.
        pub zipf: f64 = 0.0, in 0.0..=10.0;
    }
    verify = Load::consistent;
}

impl Load {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.sizes.iter().all(|size| size.0 <= FILE_MAX) {
            true => Ok(()),
            false => Err(("sizes", format!("must not exceed {}", Bytes(FILE_MAX)))),
        }
    }
}

/// The configuration that all nodes share.
#[derive(Clone)]
pub struct Config {
    /// The parameters.
    pub parameters: Parameters,
    /// The cluster keys, the present one first.
    pub keys: Vec<[u8; 32]>,
    pub(super) log: Arc<replication::Config<Parameters>>,
    /// The number of nodes at the start.
    pub(super) nodes: u32,
    /// Whether the long files of workloads have bytes, too. Real links and disks need them.
    pub(super) has_real_bytes: bool,
    pub(super) chunking: Option<Chunking>,
    /// With a code, `copies` and `write_quorum` of the parameters count shards.
    pub(super) code: Option<Code>,
    /// The contents of the files of workloads.
    pub(super) corpus: Option<Arc<Corpus>>,
    /// The throughput of simulated disks, if they take longer than `timeout` for the longest chunk.
    pub(super) slow_disk: Option<Rate>,
    pub(crate) file_sets: FileSets,
    pub(super) generated: Arc<Generated>,
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config").finish_non_exhaustive()
    }
}

impl Config {
    pub(super) fn new(parameters: &Parameters, nodes: u32) -> Result<Self, String> {
        if u32::from(parameters.copies) > nodes && !parameters.growing {
            return Err(format!(
                "`copies` = {} needs as many nodes, and there are {nodes}",
                parameters.copies
            ));
        }
        if parameters.cluster_key.split_whitespace().any(|key| key.len() < KEY_MIN) {
            return Err(format!("each `cluster_key` needs at least {KEY_MIN} random characters"));
        }
        let keys = super::cipher::cluster_keys(&parameters.cluster_key);
        let parameters = Parameters { cluster_key: String::new(), ..parameters.clone() };
        let log = parameters.log_among(nodes)?;
        Ok(Self {
            parameters,
            keys,
            log: Arc::new(log),
            nodes,
            has_real_bytes: false,
            chunking: None,
            code: None,
            corpus: None,
            slow_disk: None,
            file_sets: FileSets::default(),
            generated: Arc::default(),
        })
    }

    pub(super) fn set_policies(&mut self, policies: &Policies) -> Result<(), String> {
        self.chunking = Chunking::chosen(policies)?;
        self.code = Code::chosen(policies);
        if let Some(code) = self.code {
            code.check(policies, self.nodes)?;
            self.parameters.copies = code.shards();
            // As with two copies, an acknowledged chunk survives the loss of any one disk.
            self.parameters.write_quorum = self.parameters.write_quorum.max(code.data + 1);
        }
        self.log = Arc::new(self.parameters.log_among(self.nodes)?.with_policies(policies.clone()));
        Ok(())
    }

    pub(super) fn check_threshold(&self, policies: &Policies) -> Result<(), String> {
        let threshold = self.parameters.repair_threshold();
        let spare = usize::from(self.parameters.copies) - super::code::needed(self.code);
        if threshold > 1 && policies.are_deployed() {
            Err("lazy repair is only for experiments, and deployed nodes repair at once: remove `repair_threshold`".into())
        } else if usize::from(threshold) > spare.max(1) {
            Err(format!(
                "with `repair_threshold` = {threshold}, a chunk would be lost before its repair begins: use at most {}",
                spare.max(1)
            ))
        } else {
            Ok(())
        }
    }

    /// See `Declarations::readers`.
    pub(super) fn readers(&self, key: &str) -> Option<Readers> {
        let voters =
            Readers { name: "voters", nodes: 0..self.parameters.voters.min(self.nodes), must_agree: false };
        match key {
            "voters" => Some(Readers { name: "storage nodes", nodes: 0..self.nodes, must_agree: true }),
            // The leader of the catalogue applies these.
            "copies" | "write_quorum" | "growing" | "repair_after" | "repair_rate" | "keep_deleted"
            | "keep_uploads" | "catalogue_max" | "repair_threshold" | "log.checkpoint" => {
                Some(Readers { must_agree: true, ..voters })
            }
            // Each gateway waits for the log.
            "log.patience" => None,
            _ => key.starts_with("log.").then_some(voters),
        }
    }

    /// The bytes that a node stores of a chunk.
    pub(super) fn stored_length(&self, chunk: &Blob) -> u64 {
        self.code.map_or(chunk.length(), |code| code.shard_length(chunk))
    }

    /// What a node stores of a chunk: its shard, or all of it.
    pub(super) fn stored_on(&self, node: NodeId, chunk: &Blob) -> Blob {
        self.code.map_or_else(|| chunk.clone(), |code| code.shard(chunk, node))
    }

    pub(super) fn with_real_bytes(&self) -> Self {
        Self { has_real_bytes: true, ..self.clone() }
    }

    /// None if a node has neither a chunker nor deduplication.
    #[must_use]
    #[doc(hidden)]
    pub const fn chunking(&self) -> Option<&Chunking> {
        self.chunking.as_ref()
    }
}

impl Parameters {
    pub(super) fn repair_threshold(&self) -> u8 {
        self.repair_threshold.unwrap_or(1)
    }

    fn log_among(&self, nodes: u32) -> Result<replication::Config<Self>, String> {
        Ok(replication::Config::new(&self.log, self.voters.min(nodes), self.clone())?
            .among(nodes)
            .revised_in(crate::catalogue::WITH_PIECES))
    }

    pub(super) fn rules(&self) -> Rules {
        let Self { copies, keep_deleted, keep_uploads, .. } = *self;
        Rules { copies, write_quorum: self.write_quorum.min(copies), keep_deleted, keep_uploads }
    }

    pub(super) fn assignment(&self, node: NodeId) -> Assignment {
        self.node.get(node.0 as usize).cloned().unwrap_or_default()
    }

    /// A transfer that takes longer is slow. Its peer is then probed at this interval.
    pub(super) const fn probe_interval(&self) -> Duration {
        Duration::from_nanos(self.timeout.as_nanos() / 4)
    }

    /// The time for an answer that needs neither bandwidth nor a disk.
    pub(super) const fn grace(&self) -> Duration {
        Duration::from_nanos(self.timeout.as_nanos() / 2)
    }

    /// The bytes that a bandwidth allows within `timeout`.
    pub(super) fn per_timeout(&self, rate: Rate) -> u128 {
        u128::from(rate.0) * u128::from(self.timeout.as_nanos()) / 8_000_000_000
    }

    /// The bytes that a bandwidth allows between two heartbeats.
    pub(super) fn per_heartbeat(&self, rate: Rate) -> i64 {
        (u128::from(rate.0) * u128::from(self.heartbeat.as_nanos()) / 8_000_000_000).clamp(1, 1 << 50) as i64
    }
}

//! The keys of node and cluster files for which the frozen [`NodeFile`] and [`ClusterFile`] have no fields.

use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;

use super::placement::NodeTable;
use super::private_files::{failed, replace};
use super::{ClusterFile, ClusterPlan, HomeError, NodeFile, NodePlan, written};

/// The first line of the settings that a node hands to joined ones, if its reads are open. As a comment, it leaves the settings of
/// all voters equal, whatever each has chosen.
pub(super) const OPEN_READS_MARK: &str = "# private_reads = false\n";
/// The same line if they are private. Only nodes of release 0.2.5 need it, because their reads are open without it.
pub(super) const PRIVATE_READS_MARK: &str = "# private_reads = true\n";
pub(super) const OPEN_READS: &str = "private_reads = false\n";
const RECORD_SIZES: RangeInclusive<Bytes> = Bytes(64 << 10)..=Bytes(1 << 40);
const LOG_SIZES: RangeInclusive<Bytes> = Bytes(4 << 10)..=Bytes(1 << 40);

settings! {
    /// Keys that are the same in both files.
    pub struct Additions {
        /// If false, reads on loopback need no token, so every user of the machine can read all data. It has no effect with users,
        /// `hosts` or `origins`.
        pub private_reads: bool = true;
        /// Maximum size of all recordings of a node. Default: no bound.
        pub record_max: Option<Bytes> = None, in RECORD_SIZES;
        /// Maximum size of the files `log` and `log.old` in the folder of a node, together.
        pub log_max: Bytes = Bytes(16 << 20), in LOG_SIZES;
    }
}

settings! {
    /// One node of a cluster. Paths are relative to the folder of this file.
    pub struct NodeKeys {
        /// The keys of the frozen type.
        pub file: NodeFile, flat;
        /// The others.
        pub additions: Additions, flat;
    }
}

settings! {
    /// A cluster of processes on this machine.
    pub struct ClusterKeys {
        /// The keys of the frozen type.
        pub file: ClusterFile, flat;
        /// The others.
        pub additions: Additions, flat;
        /// The machine of each node, in the order of their numbers. With these tables, `nodes` may be left out.
        pub node: Vec<NodeTable> = Vec::new(), in 0..=64;
    }
}

impl Additions {
    /// Those of a node.
    #[must_use]
    pub const fn of_node(plan: &NodePlan) -> &Self {
        &plan.additions
    }

    /// Those of a cluster.
    #[must_use]
    pub const fn of_cluster(plan: &ClusterPlan) -> &Self {
        &plan.additions
    }

    /// The text of a node's file with these keys. It leaves out defaults.
    #[must_use]
    pub fn document(&self, file: &NodeFile) -> String {
        written::document(&written::table(self), &written::table(&Self::default())) + &file.document()
    }
}

/// Closes the reads in the file of a node that has just joined a cluster with open reads.
///
/// # Errors
/// If the file cannot be read or replaced.
pub fn set_private_reads(file: &Path) -> Result<(), HomeError> {
    let text = fs::read_to_string(file).map_err(|error| failed(file, error))?;
    replace(file, text.replacen(&format!("\n{OPEN_READS}"), "\n", 1).as_bytes())
}

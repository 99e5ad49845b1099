//! The backup of a whole cloud: a tar archive that one node streams while clients write.
//!
//! ```text
//! cloud.json            what it is of, and what it holds
//! cluster-key           only if the operator has asked for it
//! settings              the node's file without the cluster key, encrypted with that key if there is one
//! authority             the key of the certificate authority, encrypted with the secret in the settings
//! pages/SERVICE/N       the state of a replicated log after one entry
//! store/SERVICE/PATH    the store of the documents, as after a crash
//! modules/HASH          the modules of tasks
//! audit/FILE            the audit log
//! chunks/HASH           one copy of each chunk that the catalogue in `pages` needs, encrypted as on the disks
//! end.json              the BLAKE3 hash of the names, lengths and contents of all entries before it
//! ```

mod archive;
mod checking;
mod making;
mod restoring;

use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

pub(crate) use self::checking::{Findings, check};
pub(crate) use self::making::serve;
pub(crate) use self::restoring::unpack;

pub(crate) const BACKUP: &str = "/api/v1/cloud/backup";
const FORMAT: u32 = 1;

const CLUSTER_KEY: &str = "cluster-key";
const SETTINGS: &str = "settings";
const PAGES: &str = "pages";
const STORE: &str = "store";
const MODULES: &str = "modules";
const CHUNKS: &str = "chunks";

/// The first entry.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct About {
    format: u32,
    pub(crate) cluster: String,
    /// When it began.
    pub(crate) made: String,
    /// The version of Seedbed that has made it.
    version: String,
    pub(crate) has_cluster_key: bool,
    /// Whether the settings are encrypted.
    pub(crate) needs_cluster_key: bool,
    pub(crate) services: Vec<Part>,
    /// What the backup lacks, in words.
    pub(crate) warnings: Vec<String>,
    /// What no backup of that moment could have had, in words.
    #[serde(default)]
    pub(crate) notes: Vec<String>,
}

/// A service in a backup.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Part {
    pub(crate) name: String,
    protocol: String,
    /// For a replicated log, the entry after which its pages were taken.
    at: Option<Position>,
}

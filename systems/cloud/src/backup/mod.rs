//! The backup of a whole cloud: a tar archive that one node streams while clients write.
//!
//! ```text
//! cloud.json            what it is of, and what it holds
//! cluster-key           only if the operator has asked for it
//! settings              the node's file without the cluster key, encrypted with that key if there is one
//! authority             the key of the certificate authority, encrypted with the secret in the settings
//! token                 in format 2: the API token, encrypted like the settings
//! pages/SERVICE/N       the state of a replicated log after one entry
//! store/SERVICE/PATH    the store of the documents
//! modules/HASH          the modules of tasks
//! audit/FILE            the audit log
//! chunks/HASH           one copy of each chunk that the catalogue in `pages` needs, encrypted as on the disks
//! chunkers-need-a-later-seedbed
//!                       empty; before the first chunk that a chunker or deduplication has made
//! warning               something that it lacks, and that was not known at its beginning
//! end.json              the BLAKE3 hash of the names, lengths and contents of all entries before it
//! error                 in the place of `end.json`: why the backup has failed
//! ```

mod archive;
mod checking;
mod chunks;
mod gathering;
mod making;
mod reading;
mod restoring;
mod settings;
mod snapshots;
mod streaming;
mod without_key;
mod writing;

use std::time::SystemTime;

use seedbed_contract::NodeId;
use seedbed_core_elections::raft::Position;
use seedbed_real::deploy::NodeFile;
use serde::{Deserialize, Serialize};

pub(crate) use self::archive::{Aborted, Writer};
pub(crate) use self::making::{serve, serve_part};
pub(crate) use self::reading::{Findings, LeftOut, Purpose, read};
pub(crate) use self::restoring::{CannotWrite, Target, check_finished, unless_missing};
pub(crate) use self::settings::without_source;
pub(crate) use self::without_key::Substitute;
use crate::credentials::Credentials;

pub(crate) const BACKUP: &str = "/api/v1/cloud/backup";
/// The format in which the API token follows from the secret. Programs that know no other would bring a withdrawn token back.
const FIRST_FORMAT: u32 = 1;
const FORMAT: u32 = 2;
/// The number of the first machine of a restored cloud.
const FIRST: NodeId = NodeId(0);
const LOST_AUTHORITY: &str = "the key of the certificate authority is sealed with an earlier secret. A restore makes a new \
                              authority, so clients then need the new ca.pem";

const WARNING: &str = "warning";
const TOKEN: &str = "token";
const CLUSTER_KEY: &str = "cluster-key";
const SETTINGS: &str = "settings";
const PAGES: &str = "pages";
const STORE: &str = "store";
const MODULES: &str = "modules";
const CHUNKS: &str = "chunks";
/// Releases without chunkers would misread the catalogue, and delete shared chunks. They refuse an entry that they do not know, and
/// show its name. `format` cannot tell them, because it is written before another node may send its catalogue.
const WITH_CHUNKERS: &str = "chunkers-need-a-later-seedbed";

/// The first entry.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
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
    #[serde(default)]
    pub(crate) token: TokenOrigin,
    /// Whether it was made from the folders of stopped machines.
    #[serde(default)]
    pub(crate) rescued: bool,
    /// Whether the cloud has a certificate authority whose key it cannot open.
    #[serde(default)]
    has_lost_authority: bool,
}

/// Where the API token of a restored cloud comes from.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum TokenOrigin {
    /// It follows from the secret in the settings.
    #[default]
    Derived,
    /// An entry of the backup holds it.
    Entry,
    /// The restore draws a new one.
    New,
}

impl About {
    /// A backup that begins now, and has no services yet.
    pub(crate) fn new(file: &NodeFile, credentials: &Credentials, with_cluster_key: bool) -> Self {
        let needs_cluster_key =
            file.service.values().any(|service| *service.protocol == seedbed_core_files::NAME);
        let token = match credentials.token {
            None => TokenOrigin::New,
            Some(_) if credentials.has_derived_token() => TokenOrigin::Derived,
            Some(_) => TokenOrigin::Entry,
        };
        Self {
            format: if token == TokenOrigin::Derived { FIRST_FORMAT } else { FORMAT },
            cluster: file.cluster.value.clone(),
            made: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            version: env!("CARGO_PKG_VERSION").into(),
            has_cluster_key: with_cluster_key && needs_cluster_key,
            needs_cluster_key,
            token,
            has_lost_authority: credentials.has_lost_authority,
            ..Self::default()
        }
    }

    /// The name of the service with this protocol.
    fn service_with(&self, protocol: &str) -> Option<&str> {
        self.services.iter().find(|part| part.protocol == protocol).map(|part| part.name.as_str())
    }
}

/// A service in a backup.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Part {
    pub(crate) name: String,
    pub(crate) protocol: String,
    /// For a replicated log, the entry after which its pages were taken.
    pub(crate) at: Option<Position>,
    /// See [`NodePlan::agreed_policies`](seedbed_real::deploy::NodePlan::agreed_policies). The settings lack versions and defaults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) policies: Vec<String>,
}

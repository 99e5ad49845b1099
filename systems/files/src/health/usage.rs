//! How much the files of a store hold, and how much room they take.

use std::fmt;

use indicatif::HumanBytes;
use seedbed_contract::policy::Identity;
use seedbed_contract::settings::Value;
use seedbed_core_files::{Census, Chunking, NodeState};
use seedbed_transport::http::Problem;
use serde::{Deserialize, Serialize};

use super::Condition;
use crate::content::Api;

/// The bytes of a store, and the policies of the node that tells them.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Usage {
    /// The sizes of all files and unfinished uploads.
    logical_bytes: u64,
    /// One copy of all distinct content. Only a voter can tell.
    unique_bytes: Option<u64>,
    /// All copies of all chunks, on the nodes that are not given up.
    stored_bytes: u64,
    /// With its parameters, in words.
    chunker: Option<String>,
    /// The name of its scope.
    deduplication: Option<String>,
}

/// The usage at the time of a condition.
#[must_use]
pub const fn usage(condition: &Condition) -> &Usage {
    &condition.usage
}

impl Usage {
    pub(super) async fn of(api: &Api, census: &Census) -> Result<Self, Problem> {
        let nodes = census.layout.nodes.values().filter(|known| known.state != NodeState::Out);
        let policies = api.config().chunking();
        Ok(Self {
            logical_bytes: census.bytes,
            unique_bytes: api.inspect(seedbed_core_files::Files::unique_bytes).await?,
            stored_bytes: nodes.map(|known| known.holdings.bytes).sum(),
            chunker: policies.and_then(Chunking::chunker).map(in_words),
            deduplication: policies.and_then(Chunking::deduplication).map(|scope| scope.name.clone()),
        })
    }
}

fn in_words(policy: &Identity) -> String {
    match Value::from(&policy.params) {
        Value::Table(table) if table.is_empty() => policy.name.clone(),
        parameters => format!("{} {parameters}", policy.name),
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "logical: {}", HumanBytes(self.logical_bytes))?;
        if let Some(unique) = self.unique_bytes {
            write!(f, "; unique: {}", HumanBytes(unique))?;
        }
        write!(f, "; stored, with all copies: {}", HumanBytes(self.stored_bytes))?;
        if let Some(chunker) = &self.chunker {
            write!(f, "; chunker: {chunker}")?;
        }
        if let Some(scope) = &self.deduplication {
            write!(f, "; deduplication: {scope}")?;
        }
        Ok(())
    }
}

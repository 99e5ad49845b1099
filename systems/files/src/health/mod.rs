//! Whether files can be read and written: the facts behind `seedbed files health` and `seedbed cloud status`.

mod machines;
pub mod trouble;
pub(crate) mod undecryptable;
pub(crate) mod usage;

use std::time::Duration;

use bytes::Bytes;
use seedbed_contract::NodeId;
use seedbed_core_files::{CHUNK, Command, Entry, FileError, Files, Health, NodeState, Reply, Room};
use seedbed_transport::host::Handle;
use seedbed_transport::http::{ApiState, Problem};

pub(crate) use self::machines::machine;
pub use self::machines::{Machine, describe_machines};
use self::usage::Usage;
use crate::content::{Api, refusal};

/// How long [`condition`] waits for a new count of the undecryptable files.
const COUNT_TIMEOUT: Duration = Duration::from_millis(300);

/// What keeps a store from serving reads and writes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Condition {
    /// The chunks without a good copy on a node that responds.
    pub unavailable_chunks: u64,
    /// The files that no cluster key of this node opens; none until the first count has ended.
    pub undecryptable_files: Option<u64>,
    /// The bytes of the copies that repair still has to make.
    pub missing_bytes: u64,
    /// The nodes that are up, and have not compared their disks with the catalogue yet.
    pub checking: Vec<NodeId>,
    /// The number of nodes that respond and take new chunks.
    pub nodes_with_room: usize,
    /// The nodes that would take new chunks if they had room.
    pub full_nodes: Vec<NodeId>,
    /// The number of nodes that a write needs now.
    pub nodes_needed: usize,
    /// The copies that each chunk should have.
    pub copies: usize,
    /// Whether the catalogue has reached `catalogue_max`.
    pub is_catalogue_full: bool,
    /// Whether the disk of this node refuses the log of the catalogue.
    pub is_log_full: bool,
    pub(crate) usage: Usage,
}

impl Condition {
    /// Why files cannot be written, and what helps; none if they can.
    #[must_use]
    pub fn write_problem(&self) -> Option<&'static str> {
        if self.is_catalogue_full {
            Some("the catalogue is full: delete files, or raise `catalogue_max`")
        } else if self.is_log_full {
            Some("the disk of this node has no room for the catalogue: free some space")
        } else if self.nodes_with_room >= self.nodes_needed {
            None
        } else if self.full_nodes.is_empty() {
            Some("too few nodes take chunks: start the nodes that are down, or add a node")
        } else {
            Some("too few nodes have room: free some space, delete files, or add a node")
        }
    }

    pub(crate) async fn of(
        api: &Api,
        health: &Health,
        undecryptable_files: Option<u64>,
    ) -> Result<Self, Problem> {
        let census = &health.census;
        let own = api.inspect(Files::room).await?;
        let mut condition = Self {
            unavailable_chunks: census.chunks.first().copied().unwrap_or_default(),
            undecryptable_files,
            missing_bytes: census.missing,
            checking: Vec::new(),
            nodes_with_room: 0,
            full_nodes: Vec::new(),
            nodes_needed: census.layout.write_quorum().max(1).into(),
            copies: census.layout.copies.into(),
            is_catalogue_full: is_catalogue_full(api, own).await?,
            is_log_full: own.is_log_full,
            usage: Usage::of(api, census).await?,
        };
        for (&node, known) in &census.layout.nodes {
            if known.state != NodeState::Up || !health.nodes.contains_key(&node) {
                continue;
            }
            if !census.counted.contains(&node) {
                condition.checking.push(node);
            }
            let has_full_disk = node == own.node && own.is_disk_full;
            if known.accepts(CHUNK as u32) && !has_full_disk {
                condition.nodes_with_room += 1;
            } else if known.assignment.weight > 0 {
                condition.full_nodes.push(node);
            }
        }
        Ok(condition)
    }
}

/// Examines the store from any node. Its time does not grow with the number of files, and it may be cancelled.
///
/// # Errors
/// If the catalogue does not respond.
pub async fn condition(files: &Handle<Files>) -> Result<Condition, Problem> {
    let api = ApiState::internal(files.clone());
    let health = survey(&api).await?;
    // In a task of its own, so that a later call finds the result.
    let counting = tokio::spawn(undecryptable::count(api.clone()));
    let undecryptable_files = match tokio::time::timeout(COUNT_TIMEOUT, counting).await {
        Ok(Ok(count)) => Some(count?),
        _ => undecryptable::last_count(),
    };
    Condition::of(&api, &health, undecryptable_files).await
}

pub(crate) async fn survey(api: &Api) -> Result<Health, Problem> {
    match api.ask(Command::Health).await? {
        Reply::Health(health) => Ok(*health),
        other => Err(refusal(other)),
    }
}

async fn is_catalogue_full(api: &Api, own: Room) -> Result<bool, Problem> {
    if let Some(is_full) = own.is_catalogue_full {
        return Ok(is_full);
    }
    // No query tells it to a node without a replica. But the leader checks the room before it looks into a write, and a part
    // without a chunk changes nothing.
    let probe = Entry::Append { upload: 0, index: 0, size: 0, checksum: Bytes::new(), chunk: None };
    match api.ask(probe.into()).await? {
        Reply::Refused(FileError::CatalogueFull) => Ok(true),
        Reply::Refused(FileError::Invalid) => Ok(false),
        other => Err(refusal(other)),
    }
}

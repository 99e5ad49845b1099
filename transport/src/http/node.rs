//! The interface between the HTTP server and a node. All values are JSON or come from the node, so the server depends on no protocol.

use std::collections::BTreeMap;
use std::fmt::Debug;

use futures_util::future::BoxFuture;
use seedbed_contract::{Life, Members, NodeId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::app_state::AppState;
use super::error::NodeError;
use super::events::{Event, EventLog};
use super::figure::Figure;
use super::health::Health;
use super::keys::Keys;
use super::lanes::LaneStatus;
use super::resources::Routes;
use super::summary;
use super::verdict::Verdict;

/// A node as the HTTP server sees it.
pub trait Node: Debug + Send + Sync + 'static {
    /// All that a person wants to know at a glance.
    fn status(&self) -> Status;

    /// Why it should get no requests; none if it is ready.
    fn unready(&self) -> Option<String>;

    /// What it has found out by watching its disk and its replication.
    fn health(&self) -> Health {
        Health::default()
    }

    /// The trouble that its protocol finds when it is asked, such as files that cannot be read.
    fn examine(&self) -> BoxFuture<'_, Option<Verdict>> {
        Box::pin(std::future::ready(None))
    }

    /// All members at a glance, as this node knows them: see [`summary`](super::summary).
    fn cluster(&self) -> Vec<Value> {
        vec![summary::of(&self.status(), None)]
    }

    /// What has happened to it.
    fn events(&self) -> &EventLog;

    /// What it counts.
    fn figures(&self) -> Vec<Figure>;

    /// Gives it one of its protocol's commands and waits for the reply.
    fn command(&self, command: Value) -> BoxFuture<'_, Result<Value, NodeError>>;

    /// Whether it takes [`faults`](Self::faults).
    fn has_faults(&self) -> bool {
        false
    }

    /// Changes what its links suffer, and tells what they suffer now.
    ///
    /// # Errors
    /// If it does not take faults, or cannot make sense of these.
    fn faults(&self, faults: &Faults) -> Result<Vec<Cut>, NodeError> {
        let _ = faults;
        Err(NodeError::NotOffered)
    }

    /// Whoever knows the keys of its cluster, if it has any.
    fn keys(&self) -> Option<&dyn Keys> {
        None
    }

    /// The names of its services, if it is a node of a [`Cloud`](super::Cloud).
    fn services(&self) -> Vec<&str> {
        Vec::new()
    }

    /// One of them.
    fn service(&self, name: &str) -> Option<&dyn Node> {
        let _ = name;
        None
    }

    /// What can be asked of it besides what can be asked of all nodes.
    fn routes(&self, app: &AppState) -> Routes {
        let _ = app;
        Routes::default()
    }
}

/// All that a person wants to know of a node at a glance.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct Status {
    /// Its number.
    pub node: NodeId,
    /// What people call it.
    pub name: String,
    /// What its system is called.
    pub cluster: String,
    /// What it runs.
    pub protocol: String,
    /// The version of the program.
    pub version: String,
    /// Whether it is up.
    pub up: bool,
    /// Why it should get no requests; none if it is ready.
    #[serde(default)]
    pub unready: Option<String>,
    /// How often it has started before.
    pub life: Life,
    /// When this life began: RFC 3339, in UTC; none before the first.
    pub since: Option<String>,
    /// How long this life has lasted, in nanoseconds.
    pub uptime_ns: u64,
    /// The steps of this life.
    pub steps: u64,
    /// What it is at the moment; empty if its protocol knows no roles.
    pub role: String,
    /// What else it tells of itself, such as `leader` and `term`.
    pub facts: BTreeMap<String, String>,
    /// Who belongs to the system, as far as it was told.
    pub members: Option<Members>,
    /// Its connections with peers, by their numbers.
    pub links: Vec<LinkStatus>,
    /// What it keeps.
    pub disk: DiskStatus,
    /// The last things that happened to it, oldest first.
    pub events: Vec<Event>,
    /// Its services, if it is a node of a cloud.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<ServiceStatus>,
}

/// One service of a node.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct ServiceStatus {
    /// Its name.
    pub name: String,
    /// What it runs.
    pub protocol: String,
    /// Its role, or `up` if its protocol has none, or `down`.
    pub role: String,
    /// Why it should get no requests; none if it is ready.
    pub unready: Option<String>,
    /// What else it tells of itself.
    pub facts: BTreeMap<String, String>,
}

/// The connection with a peer.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct LinkStatus {
    /// The peer.
    pub peer: NodeId,
    /// Whether it seems reachable.
    pub up: bool,
    /// Its lanes, `control` and `bulk`, as far as the link tells.
    pub lanes: BTreeMap<String, LaneStatus>,
}

/// What a node keeps.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct DiskStatus {
    /// Records that it had when this life began.
    pub recovered: u64,
    /// Records that it has written in this life.
    pub written: u64,
    /// How often it has replaced its log by a shorter one in this life.
    pub checkpoints: u64,
    /// The size of the disk; 0 if it is unknown.
    #[serde(default)]
    pub size_bytes: u64,
    /// The free room on it.
    #[serde(default)]
    pub available_bytes: u64,
}

/// What the links of a node are to suffer from now on. First everything heals that is to heal.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Faults {
    /// Whether all cuts end.
    #[serde(default)]
    pub heal_all: bool,
    /// Cuts that end.
    #[serde(default)]
    pub heal: Vec<Cut>,
    /// Cuts that begin.
    #[serde(default)]
    pub cut: Vec<Cut>,
    /// The wall clock jumps by this number of milliseconds.
    #[serde(default)]
    pub clock_jump_ms: i64,
    /// Whether the disk has no room from now on. Without it, the disk stays as it is.
    #[serde(default)]
    pub disk_full: Option<bool>,
}

/// A peer with whom nothing is exchanged.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Cut {
    /// The peer.
    pub peer: NodeId,
    /// In which direction.
    #[serde(default)]
    pub way: Way,
}

/// In which direction nothing passes.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    /// To the peer.
    To,
    /// From the peer.
    From,
    /// Neither to it nor from it.
    #[default]
    Both,
}

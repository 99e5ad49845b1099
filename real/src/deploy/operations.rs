//! What the commands for clusters must know of a protocol, beyond its state machine.

use std::any::Any;
use std::io;
use std::net::SocketAddr;

use seedbed_contract::settings::Problems;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::axum::Router;
use seedbed_transport::http::verdict::{Examiner, Verdict};
use seedbed_transport::http::{BoxFuture, HostedNode, Inside, Token};
use seedbed_transport::store::StoreError;

use super::{Change, LogHook, Run, Site, StoredService, StoredVoters};

/// A protocol whose [secret](seedbed_contract::Subject::SECRET) has this name encrypts the data of users with it. `seedbed up`
/// keeps that secret in a file of its own, and other machines can reach the nodes only with TLS.
pub(crate) const CLUSTER_KEY_PARAMETER: &str = "cluster_key";

/// Looks at a service of a running node twice a second. What it finds reaches the verdict of every member.
pub trait ServiceWatch: Send {
    /// The worst trouble that the state of this node shows. It must be cheap, and send no request.
    fn look<'a>(&'a mut self, service: &'a HostedNode) -> BoxFuture<'a, Option<Verdict>>;
}

/// See [`Operations::kept_parameter`].
#[derive(Clone, Copy, Debug)]
pub struct KeptParameter {
    /// The name of the parameter.
    pub name: &'static str,
    /// The name of the flag.
    pub flag: &'static str,
}

/// The hooks of a protocol. Each has a default that suits a protocol without a replicated log.
pub trait Operations: Send + Sync {
    /// Whether its voters are the first nodes of the cluster, as many as its parameter `replicas` says. Otherwise, they are
    /// the voters of the cluster.
    fn has_hubs(&self) -> bool {
        false
    }

    /// Its replicated log. With it, backups, rescues and changes of members of a cloud include the protocol.
    fn log(&self) -> Option<&dyn LogHook> {
        None
    }

    /// The voters that the logs on the disks of a stopped cluster name. By default, those of its [`log`](Self::log).
    ///
    /// # Errors
    /// If no log can be read.
    fn voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError> {
        self.log().map_or(Ok(None), |log| log.stored_voters(stored))
    }

    /// Adds a problem if the data cannot do without the nodes that a change leaves out.
    ///
    /// # Errors
    /// If the data cannot be read.
    fn check_dropped_nodes(
        &self,
        _change: &Change<'_>,
        _stored: &StoredService,
        _problems: &mut Problems,
    ) -> Result<(), StoreError> {
        Ok(())
    }

    /// Refuses a cluster key that would make stored data unreadable.
    ///
    /// # Errors
    /// The reason, for the operator.
    fn check_cluster_key(&self, _change: &Change<'_>, _run: Run<'_>) -> Result<(), String> {
        Ok(())
    }

    /// The parameters that are true if it is a service of a cloud, unless the file sets them.
    fn flags_in_a_cloud(&self) -> &'static [&'static str] {
        &[]
    }

    /// A parameter whose default has changed, and the flag that lets existing data keep their value. A node sets that flag if its
    /// file lacks the parameter.
    fn kept_parameter(&self) -> Option<KeptParameter> {
        None
    }

    /// Whether a node of a cloud hears of a voter in its file whose keys are all revoked. A log that has never changed its
    /// members takes them from there, so it must.
    fn needs_revoked_voters(&self) -> bool {
        true
    }

    /// Whether a member whose keys are all revoked ceases to be one, also outside a cloud. A protocol that counts majorities must
    /// not say so: nodes hear of a revocation at different times, so their quorums might not overlap.
    fn forgets_revoked_members(&self) -> bool {
        false
    }

    /// Finds the troubles that only some of the nodes can know.
    fn watch(&self) -> Option<Box<dyn ServiceWatch>> {
        None
    }

    /// Finds the troubles that any node can ask for, whenever a cluster of this protocol alone needs a verdict.
    fn examiner(&self) -> Option<Examiner> {
        None
    }

    /// What answers at the node's port for S3, if it is this protocol.
    fn s3(&self, _site: &Site, _inside: &Inside) -> Option<Router> {
        None
    }

    /// Starts a proxy with a port of its own, once all `services` of the node run. `token` is that of the node's API.
    ///
    /// # Errors
    /// Why it cannot start.
    fn start_proxy(
        &self,
        _services: &[HostedNode],
        _token: Option<Token>,
    ) -> Result<Option<Proxy>, ProxyError> {
        Ok(None)
    }
}

/// The operations of a protocol that needs none.
#[derive(Clone, Copy, Debug)]
pub struct Plain;

impl Operations for Plain {}

/// The operations of the protocol of this name.
pub(super) fn operations_of(registry: &Registry, protocol: &str) -> &'static dyn Operations {
    crate::find(registry, protocol).map_or(&Plain, |entry| entry.operations())
}

/// An HTTP proxy that runs beside the API of a node.
#[derive(Debug)]
pub struct Proxy {
    /// What the node's log calls it.
    pub name: &'static str,
    /// Where it listens.
    pub address: SocketAddr,
    /// The proxy runs until this is dropped.
    pub server: Box<dyn Any>,
}

/// Why a proxy cannot start.
#[derive(Debug, thiserror::Error)]
pub enum ProxyError {
    /// The parameter `origin` is wrong.
    #[error("the `origin` of the cache {0}")]
    Origin(&'static str),
    /// The port is taken, for example.
    #[error("the cache cannot listen: {0}; see its parameter `listen`")]
    Listen(#[from] io::Error),
}

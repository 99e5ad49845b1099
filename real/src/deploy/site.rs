//! A running node as the systems see it, when they add something that concerns more than one service.

use std::sync::{Arc, OnceLock};

use seedbed_transport::http::{self, Cloud, Extension, HostedNode, Inside};
use seedbed_transport::identity::RosterService;

use super::NodePlan;
use super::log::Log;
use super::programs::{LifeHooks, folder_of_runs};

/// A running node. Clones are the same.
#[derive(Clone, Debug)]
pub struct Site {
    /// Its file.
    pub plan: Arc<NodePlan>,
    /// The members of its cluster.
    pub roster_service: RosterService,
    pub(super) hosts: Hosts,
    pub(super) log: Log,
    /// If one of its protocols runs programs.
    pub(super) hooks: Option<LifeHooks>,
}

/// The protocols of a running node.
#[derive(Clone, Debug)]
pub(super) enum Hosts {
    Single(Arc<HostedNode>),
    Cloud(Arc<Cloud>),
}

impl Site {
    /// Its services with their names. A node of a single protocol is its own service.
    #[must_use]
    pub fn services(&self) -> Vec<(&str, &HostedNode)> {
        match &self.hosts {
            Hosts::Single(node) => vec![(&node.about.protocol, node)],
            Hosts::Cloud(cloud) => {
                cloud.services.iter().map(|(name, service)| (name.as_str(), service)).collect()
            }
        }
    }

    /// The service that runs this protocol, with its name.
    #[must_use]
    pub fn service_with(&self, protocol: &str) -> Option<(&str, &HostedNode)> {
        self.services().into_iter().find(|(_, service)| service.about.protocol == protocol)
    }

    /// Writes a warning to the log of the node.
    pub fn warn(&self, text: &str) {
        self.log.warn(text);
    }

    pub(super) fn node(&self) -> Arc<dyn http::Node> {
        match &self.hosts {
            Hosts::Single(node) => node.clone(),
            Hosts::Cloud(cloud) => cloud.clone(),
        }
    }
}

/// Ends the runs of a node, and awaits their cleanups. It takes no task until it starts again.
pub async fn drain(site: &Site) {
    if let Some(hooks) = site.hooks {
        (hooks.drain)(site.clone(), folder_of_runs(&site.plan)).await;
    }
}

/// What a program adds to each node of a cloud, beside its services.
pub trait CloudExtension: Send + Sync {
    /// Refuses the start of a node, before it opens or creates any data.
    ///
    /// # Errors
    /// The reason, for the operator.
    fn check(&self, plan: &NodePlan) -> Result<(), String>;

    /// The services whose stores the node has lost, although it would begin their logs without the other members.
    ///
    /// # Errors
    /// Why that is unknown, for the operator.
    fn lost_services(&self, _plan: &NodePlan) -> Result<Vec<String>, String> {
        Ok(Vec::new())
    }

    /// Extends the API of a node whose services run.
    ///
    /// # Errors
    /// Why the node cannot continue, for the operator.
    fn attach(&self, site: &Site, inside: &Inside) -> Result<Extension, String>;
}

static EXTENSION: OnceLock<&'static dyn CloudExtension> = OnceLock::new();

/// Sets the extension of all clouds that this process runs. Only the first call has an effect.
pub fn extend_clouds(extension: &'static dyn CloudExtension) {
    EXTENSION.get_or_init(|| extension);
}

/// The extension for the node of this file.
pub(super) fn extension_of(plan: &NodePlan) -> Option<&'static dyn CloudExtension> {
    EXTENSION.get().copied().filter(|_| plan.is_cloud())
}

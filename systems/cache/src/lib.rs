//! The edge cache: the registration of the protocol `cache`, its HTTP proxy and its command.

mod commands;
pub mod proxy;

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_core_cache::{Cache, NAME};
use seedbed_real::Registration;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::{LogHook, Operations, Proxy, ProxyError};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};
use seedbed_transport::http::{HostedNode, Token};

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/cache/voters";

static LOG: LazyLock<ReplicatedLog> = LazyLock::new(|| LogAccess::<Cache, _>::embedded(Some).at(VOTERS));

/// Adds `cache` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .resources(proxy::resources())
        .views(VIEWS)
        .operations(&CacheOperations)
        .add_to(registry, NAME)
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Cache(commands::Cache),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Cache(command) => settle(command.execute()),
        }
    }
}

struct CacheOperations;

impl Operations for CacheOperations {
    fn log(&self) -> Option<&dyn LogHook> {
        Some(&*LOG)
    }

    fn start_proxy(
        &self,
        services: &[HostedNode],
        token: Option<Token>,
    ) -> Result<Option<Proxy>, ProxyError> {
        let server = proxy::CacheServer::start(services, token)?;
        Ok(server.map(|server| Proxy { name: NAME, address: server.address, server: Box::new(server) }))
    }
}

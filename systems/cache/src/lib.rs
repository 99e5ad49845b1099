//! The edge cache: the registration of the protocol `cache`, its HTTP proxy and its command.

mod commands;
pub mod proxy;

use clap::Subcommand;
use seedbed_contract::Protocol;
use seedbed_core_cache::{Cache, NAME};
use seedbed_real::Registration;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::{Operations, Proxy, ProxyError, StoredService, StoredVoters};
use seedbed_runner::run::Registry;
use seedbed_runtime::http::{HostedNode, Token};
use seedbed_runtime::store::StoreError;
use seedbed_system_log::stored::stored_voters;

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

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
    fn voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError> {
        stored_voters::<<Cache as Protocol>::Record, _>(stored, Some)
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

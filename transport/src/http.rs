//! The HTTP API of a node, as in [`seedbed_runtime::http`]. Here, the page has the views of all built-in services.

use std::net::SocketAddr;
use std::sync::Arc;

use seedbed_runtime::http;
pub use seedbed_runtime::http::*;

const VIEWS: &[&str] = &[
    seedbed_system_cache::VIEWS,
    seedbed_system_documents::VIEWS,
    seedbed_system_files::VIEWS,
    seedbed_system_functions::VIEWS,
    seedbed_system_kv::VIEWS,
    seedbed_system_tasks::VIEWS,
    seedbed_system_users::VIEWS,
];

/// A running HTTP server. Dropping it stops it without waiting for the requests under way; [`close`](Self::close) waits.
#[derive(Debug)]
pub struct HttpServer(http::HttpServer);

impl HttpServer {
    /// Starts the HTTP server of a node.
    ///
    /// # Errors
    /// If it cannot listen there, or must not without a token.
    pub async fn start(settings: Settings, node: Arc<dyn Node>) -> Result<Self, HttpServerError> {
        http::HttpServer::start_with_views(settings, node, VIEWS).await.map(Self)
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.0.address()
    }

    /// Takes no more requests, ends event streams, and gives requests under way their time to end.
    pub async fn close(self) {
        self.0.close().await;
    }
}

//! The client for programs without an async runtime.

use std::sync::Arc;

use tokio::runtime::{Builder, Runtime};

use crate::Error;

/// As [`crate::Client`], but each method waits for its answer. Async code must not use it.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) inner: crate::Client,
    pub(crate) runtime: Arc<Runtime>,
}

impl Client {
    /// See [`crate::Client::new`].
    pub fn new(nodes: &[impl AsRef<str>], token: &str) -> Result<Self, Error> {
        // Its thread notices between two requests that a node has closed a connection.
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        Ok(Self {
            inner: crate::Client::new(nodes, token)?,
            runtime: runtime.map_err(crate::connection::invalid)?.into(),
        })
    }
}

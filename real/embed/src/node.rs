//! A node in this process, from its start to its stop.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use seedbed_real::deploy::EmbeddedOptions;

use crate::supervisor::{self, KeepAlive, Life, Lives, Supervised};
use crate::{Builder, Error, System};

/// The time between two checks whether the node is ready.
const READY_POLL: Duration = Duration::from_millis(10);

/// A member of a cluster that runs in this process, on threads of its own. It takes no signals, and `seedbed down` leaves it alone.
///
/// Dropping it stops the node, and blocks until that is done; [`stop`](Self::stop) does not block. Its elections and collections
/// then return [`Error::Stopped`].
#[must_use = "the node stops when it is dropped"]
pub struct Node {
    first_life: Arc<Life>,
    lives: Lives,
    /// Taken to stop the node.
    keep_alive: Option<KeepAlive>,
    thread: Option<JoinHandle<()>>,
    #[cfg(feature = "kv")]
    pub(crate) leases: Option<crate::election::LeaseRuntime>,
}

impl Node {
    /// Starts an existing node from its folder or its `NODE.toml`. It does not wait for peers.
    ///
    /// The folder comes from [`create`](Self::create), [`join`](Self::join), `seedbed up --only`, `seedbed join --only` or
    /// `seedbed restore`.
    ///
    /// # Errors
    /// Mainly [`Error::NoSuchNode`], [`Error::InUse`], [`Error::Listen`] and [`Error::Unsupported`].
    pub async fn open(path: impl AsRef<Path>) -> Result<Self, Error> {
        Self::builder().open(path).await
    }

    /// Starts the first node of a new cluster. Other machines can reach it only with [`Builder::listen`].
    ///
    /// It is the only voter, so elections stop while it is down. `seedbed up kv --only` writes the folders of three voters.
    ///
    /// # Errors
    /// Mainly [`Error::NodeExists`] and [`Error::Listen`].
    pub async fn create(folder: impl AsRef<Path>, system: System) -> Result<Self, Error> {
        Self::builder().create(folder, system).await
    }

    /// Starts a new member of a running cluster, with a token from [`invite`](Self::invite) or `seedbed token new`. It waits up
    /// to ten seconds until the node is [ready](Self::ready). The member does not vote, but it can write and win elections.
    ///
    /// # Errors
    /// Mainly [`Error::NodeExists`], [`Error::JoinDenied`] and [`Error::Unavailable`]. After [`Error::Unsupported`], the folder
    /// holds a member that `seedbed node` can run.
    pub async fn join(folder: impl AsRef<Path>, invitation: &str) -> Result<Self, Error> {
        Self::builder().join(folder, invitation).await
    }

    /// Sets addresses or a log before one of these three starts.
    pub fn builder() -> Builder {
        Builder::new()
    }

    /// Returns a token with which one machine can join through this node. Keep it secret: a member can read and change all data.
    ///
    /// # Errors
    /// [`Error::InvalidArgument`] unless the lifetime is from 1 second to 7 days.
    pub async fn invite(&self, lifetime: Duration) -> Result<String, Error> {
        let life = self.lives.current().await?;
        let issued = tokio::task::spawn_blocking(move || life.plan.issue_token(lifetime)).await;
        Ok(issued.map_err(Error::failed)?.map_err(Error::of_admission)?.to_string())
    }

    /// Waits until the node has caught up with its cluster. A replica of documents that has data but reaches nobody is ready
    /// after five seconds. No other call needs this one first.
    ///
    /// # Errors
    /// If the node has failed.
    pub async fn ready(&self) -> Result<(), Error> {
        loop {
            let life = self.lives.current().await?;
            // Before its first step, the protocol has not said what it lacks.
            if life.view.snapshot().steps > 0 && life.view.unready().borrow().is_none() {
                return Ok(());
            }
            tokio::time::sleep(READY_POLL).await;
        }
    }

    /// The address of the HTTP API, for `seedbed status --api`. None if the node's file names none.
    #[must_use]
    pub fn api_address(&self) -> Option<SocketAddr> {
        self.first_life.api
    }

    /// Stops the node gracefully. Afterwards, its ports and its folder are free.
    ///
    /// Resign or drop a leadership first. Otherwise, the next leader must wait for the end of its lease.
    ///
    /// # Errors
    /// [`Error::Failed`] if the node had failed.
    pub async fn stop(mut self) -> Result<(), Error> {
        self.keep_alive = None;
        self.thread = None;
        self.lives.ended().await
    }

    pub(crate) async fn start(
        options: EmbeddedOptions,
        prepare: impl FnOnce() -> Result<PathBuf, Error> + Send + 'static,
    ) -> Result<Self, Error> {
        let Supervised { first_life, lives, keep_alive, thread } =
            supervisor::start(options, prepare).await?;
        Ok(Self {
            #[cfg(feature = "kv")]
            leases: if first_life.system == System::Kv {
                Some(crate::election::LeaseRuntime::start(&lives, &keep_alive)?)
            } else {
                None
            },
            first_life,
            lives,
            keep_alive: Some(keep_alive),
            thread: Some(thread),
        })
    }

    pub(crate) async fn ready_or_after(&self, limit: Duration) -> Result<(), Error> {
        tokio::time::timeout(limit, self.ready()).await.unwrap_or(Ok(()))
    }

    /// The lives of the node, if it runs this system.
    pub(crate) fn lives_of(&self, system: System) -> Result<Lives, Error> {
        if self.first_life.system == system {
            Ok(self.lives.clone())
        } else {
            Err(Error::NeedsSystem(system))
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.keep_alive = None;
        if let Some(thread) = self.thread.take() {
            // The panic hook has reported any panic.
            let _ = thread.join();
        }
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Life { system, plan, .. } = &*self.first_life;
        f.debug_struct("Node").field("system", system).field("folder", &plan.home).finish_non_exhaustive()
    }
}

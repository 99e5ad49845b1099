//! What the locks of `kv` need in order to run on an embedded node: a store, and a runtime for their renewals.

use std::sync::{Arc, Weak};

use seedbed_core_kv::Kv;
use seedbed_core_log::{Command, Outcome, Refusal};
use seedbed_system_kv::{Failure, Held, LockStore, Reply, Request};
use tokio::runtime;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use crate::Error;
use crate::supervisor::{KeepAlive, Lives};

/// Renews leases. The application's runtime may be busy, and that of the node ends with each life.
#[derive(Clone, Debug)]
pub(crate) struct LeaseRuntime {
    runtime: runtime::Handle,
    keep_alive: Weak<watch::Sender<()>>,
    pub(super) lives: Lives,
}

impl LeaseRuntime {
    /// Starts a thread that ends with the node.
    pub(crate) fn start(lives: &Lives, keep_alive: &KeepAlive) -> Result<Self, Error> {
        let runtime = runtime::Builder::new_current_thread().enable_time().build().map_err(Error::failed)?;
        let leases = Self {
            runtime: runtime.handle().clone(),
            keep_alive: Arc::downgrade(keep_alive),
            lives: lives.clone(),
        };
        let lives = lives.clone();
        let thread = std::thread::Builder::new().name("seedbed-leases".into());
        thread.spawn(move || runtime.block_on(lives.ended())).map_err(Error::failed)?;
        Ok(leases)
    }

    /// Runs a task there. Dropping the future cancels the task.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        task: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let mut tasks = JoinSet::new();
        tasks.spawn_on(task, &self.runtime);
        match tasks.join_next().await {
            Some(Ok(result)) => result,
            Some(Err(error)) if error.is_panic() => Err(Error::failed(error)),
            _ => self.lives.ended().await.and(Err(Error::Stopped)),
        }
    }

    /// Releases a lock. A stop of the node waits for that, so a leader that exits hands over at once.
    pub(super) fn release(&self, held: Held) -> JoinHandle<()> {
        let keep_alive = self.keep_alive.upgrade();
        self.runtime.spawn(async move {
            held.release().await;
            drop(keep_alive);
        })
    }
}

/// The store, as the local node serves it.
pub(super) struct LocalStore(pub(super) Lives);

impl LockStore for LocalStore {
    type Error = Error;

    async fn send(&self, _node: usize, request: Request) -> Result<Reply, Failure<Error>> {
        let life = self.0.current().await.map_err(Failure::Fatal)?;
        let command = match request {
            Request::Change(entry) => Command::Change { entry, key: None },
            Request::Query(query) => Command::Query(query),
            Request::Watch(query) => Command::ReadLocal(query),
        };
        match life.handle::<Kv>().command(command).await {
            Ok(Outcome::Done { index, answer }) => Ok(Reply { index, answer }),
            Ok(Outcome::Refused(
                refusal @ (Refusal::NoLeader | Refusal::Unknown | Refusal::Busy | Refusal::Repeated),
            )) => Err(Failure::Transient(Error::Unavailable(refusal.to_string()))),
            Ok(Outcome::Refused(refusal @ Refusal::TooLarge)) => Err(Failure::Fatal(Error::invalid(refusal))),
            Ok(Outcome::Refused(refusal)) => Err(Failure::Fatal(Error::failed(refusal))),
            Ok(Outcome::Status(_)) => Err(Failure::Fatal(Error::unexpected_reply())),
            // If the node has stopped, the next attempt finds that out.
            Err(error) => Err(Failure::Transient(Error::of_command(error))),
        }
    }
}

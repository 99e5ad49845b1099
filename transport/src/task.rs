//! Tasks that share one type, so that the scheduler of tokio is compiled for them once and not for each future.

use std::future::Future;

use tokio::task::JoinHandle;

pub use futures_util::future::BoxFuture;

/// Runs a future as a task of its own; `tokio::spawn` for code that is generic over a protocol.
///
/// # Panics
/// Outside a tokio runtime.
pub fn spawn(future: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    spawn_boxed(Box::pin(future))
}

fn spawn_boxed(future: BoxFuture<'static, ()>) -> JoinHandle<()> {
    tokio::spawn(future)
}

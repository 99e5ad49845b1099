//! The signal that ends a server and all that it has begun.

use tokio::sync::watch;

/// Tells when the server stops. Clones tell the same.
#[derive(Clone, Debug)]
pub(super) struct StopSignal(watch::Receiver<bool>);

impl StopSignal {
    /// The signal, and the sender that gives it once it sends true.
    pub(super) fn new() -> (watch::Sender<bool>, Self) {
        let (sender, receiver) = watch::channel(false);
        (sender, Self(receiver))
    }

    /// Returns once the server stops.
    pub(super) async fn given(&mut self) {
        let _ = self.0.wait_for(|stop| *stop).await;
    }
}

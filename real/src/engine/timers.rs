//! Precise sleeps for many tasks. Those of tokio end up to 2 ms late, and an [`Alarm`] for each task would cost a thread.

use std::io;
use std::time::Instant;

use seedbed_contract::ordered::OrderedMap;
use seedbed_transport::clock::Alarm;
use tokio::sync::{mpsc, oneshot};

/// A handle of one alarm: clones share it.
#[derive(Clone, Debug)]
pub(super) struct Timers(mpsc::UnboundedSender<Sleeper>);

#[derive(Debug)]
struct Sleeper {
    until: Instant,
    wake: oneshot::Sender<()>,
}

impl Timers {
    /// Starts a task on the current runtime, which ends with the last handle.
    pub(super) fn start() -> io::Result<Self> {
        let (sender, sleepers) = mpsc::unbounded_channel();
        tokio::spawn(wake_when_due(sleepers, Alarm::new()?));
        Ok(Self(sender))
    }

    pub(super) async fn sleep_until(&self, until: Instant) {
        if until > Instant::now() {
            let (wake, woken) = oneshot::channel();
            // Both fail only while the runtime shuts down.
            let _ = self.0.send(Sleeper { until, wake });
            let _ = woken.await;
        }
    }
}

async fn wake_when_due(mut sleepers: mpsc::UnboundedReceiver<Sleeper>, mut alarm: Alarm) {
    let mut waiting: OrderedMap<Instant, Vec<oneshot::Sender<()>>> = OrderedMap::new();
    loop {
        while let Some(first) = waiting.first_entry()
            && *first.key() <= Instant::now()
        {
            for wake in first.remove() {
                // Its connection may have ended.
                let _ = wake.send(());
            }
        }
        alarm.set(waiting.keys().next().copied());
        tokio::select! {
            sleeper = sleepers.recv() => match sleeper {
                Some(Sleeper { until, wake }) => waiting.entry(until).or_default().push(wake),
                None => return,
            },
            () = alarm.rang() => {}
        }
    }
}

//! Requests of the system, or of who sits at the terminal, to stop.

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

/// Hears SIGINT, SIGTERM and SIGHUP, which end this process no more.
#[derive(Debug)]
pub struct Signals(Receiver<i32>);

impl Signals {
    /// Begins to listen.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn listen() -> io::Result<Self> {
        let (said, heard) = channel();
        forward(said)?;
        Ok(Self(heard))
    }

    /// Waits for the next one, and gives its number; none if there can be none.
    #[must_use]
    pub fn next(&self) -> Option<i32> {
        self.0.recv().ok()
    }

    /// Waits for the next one, at most so long; says whether it came.
    #[must_use]
    pub fn wait(&self, limit: Duration) -> bool {
        match self.0.recv_timeout(limit) {
            Ok(_) => true,
            Err(RecvTimeoutError::Timeout) => false,
            // Without whoever listens there is only the time.
            Err(RecvTimeoutError::Disconnected) => {
                std::thread::sleep(limit);
                false
            }
        }
    }
}

#[cfg(unix)]
fn forward(sender: Sender<i32>) -> io::Result<()> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    let mut signals = signal_hook::iterator::Signals::new([SIGINT, SIGTERM, SIGHUP])?;
    let send_all = move || signals.forever().try_for_each(|signal| sender.send(signal));
    std::thread::Builder::new().name("signals".into()).spawn(send_all).map(drop)
}

/// Other systems have no such signals. There, Ctrl-C ends the process at once.
#[cfg(not(unix))]
fn forward(_: Sender<i32>) -> io::Result<()> {
    Ok(())
}

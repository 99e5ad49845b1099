//! Requests of the system, or of who sits at the terminal, to stop.

#[cfg(unix)]
pub mod nohup;

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

/// Hears SIGINT, SIGTERM and SIGHUP, which end this process no more. Under `nohup`, SIGHUP stays ignored.
#[derive(Debug)]
pub struct Signals(Receiver<i32>);

/// What becomes of SIGHUP.
#[derive(Clone, Copy, PartialEq)]
enum Hangup {
    Heard,
    LeftAlone,
}

impl Signals {
    /// Begins to listen.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn listen() -> io::Result<Self> {
        Self::listen_with(Hangup::Heard)
    }

    /// The same without SIGHUP, which keeps the effect that it has.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn listen_except_hangup() -> io::Result<Self> {
        Self::listen_with(Hangup::LeftAlone)
    }

    fn listen_with(hangup: Hangup) -> io::Result<Self> {
        let (said, heard) = channel();
        forward(said, hangup)?;
        Ok(Self(heard))
    }

    /// Waits for the next one, and gives its number; none if there can be none.
    #[must_use]
    pub fn next(&self) -> Option<i32> {
        self.0.recv().ok()
    }

    /// Waits at most `limit` for the next signal. Returns whether it came.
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
fn forward(sender: Sender<i32>, hangup: Hangup) -> io::Result<()> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

    // A handler would undo `nohup`, also for the children of this process. In contrast, a shell ignores SIGINT for each background
    // job of a script, and such scripts still use it to stop the job.
    let hears_hangup = hangup == Hangup::Heard && !nohup::is_under_nohup();
    let heard = [SIGINT, SIGTERM].into_iter().chain(hears_hangup.then_some(SIGHUP));
    let mut signals = signal_hook::iterator::Signals::new(heard)?;
    let send_all = move || signals.forever().try_for_each(|signal| sender.send(signal));
    std::thread::Builder::new().name("signals".into()).spawn(send_all).map(drop)
}

/// Other systems have no such signals. There, Ctrl-C ends the process at once.
#[cfg(not(unix))]
fn forward(_: Sender<i32>, _: Hangup) -> io::Result<()> {
    Ok(())
}

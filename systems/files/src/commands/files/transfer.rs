//! The course of an upload or a download: its progress bar, its failures and its summary.
//!
//! The transfer of a folder continues past a file that fails, as `cp -r` and `rsync` do. It ends early only if the store
//! itself stops answering, because then every further file would fail, too.

use std::cell::Cell;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Error, Result};
use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use seedbed_real::commands::client::ClientError;
use seedbed_real::commands::{Done, Verdict, print, tell};

use super::remote::Remote;

/// What a command transfers.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Extent {
    /// One file, whose error is that of the command.
    File,
    Folder,
}

/// What became of a file that did not fail.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Outcome {
    Transferred,
    /// The other side had the same content.
    Unchanged,
}

/// A transfer under way. Several threads may work on it.
pub(super) struct Transfer {
    extent: Extent,
    bar: ProgressBar,
    tally: Mutex<Tally>,
}

#[derive(Default)]
struct Tally {
    /// The files that are still to come.
    remaining: usize,
    transferred: usize,
    transferred_bytes: u64,
    unchanged: usize,
    failed: usize,
}

impl Transfer {
    /// Begins to transfer files of these sizes, with a bar on a terminal.
    pub(super) fn new(extent: Extent, sizes: impl ExactSizeIterator<Item = u64>) -> Result<Self> {
        let style = ProgressStyle::with_template("{wide_bar} {bytes} of {total_bytes}, {eta} left")?;
        let tally = Mutex::new(Tally { remaining: sizes.len(), ..Tally::default() });
        Ok(Self { extent, bar: ProgressBar::new(sizes.sum()).with_style(style), tally })
    }

    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Transfers the file with this name in the store. `work` reports how many of its bytes are done. An error ends the
    /// command.
    pub(super) fn file(
        &self,
        remote: &mut Remote,
        name: &str,
        size: u64,
        work: impl FnOnce(&mut Remote, &dyn Fn(u64)) -> Result<Outcome>,
    ) -> Result<()> {
        self.tally().remaining -= 1;
        let shown = Cell::new(0);
        let report = |done: u64| self.bar.inc(done.saturating_sub(shown.replace(done.max(shown.get()))));
        let outcome = work(remote, &report);
        report(size);
        match outcome {
            Ok(Outcome::Transferred) => {
                let mut tally = self.tally();
                tally.transferred += 1;
                tally.transferred_bytes += size;
            }
            Ok(Outcome::Unchanged) => self.tally().unchanged += 1,
            Err(error) if self.extent == Extent::File => return Err(error),
            Err(error) => {
                self.fail(&error);
                // A damaged file looks like a node in trouble. A question about its name tells them apart.
                if may_be_of_the_store(&error)
                    && let Err(cause) = remote.stat(name)
                    && may_be_of_the_store(&cause)
                {
                    return Err(cause.context(format!(
                        "the transfer ends, with {} files untried",
                        self.tally().remaining
                    )));
                }
            }
        }
        Ok(())
    }

    /// Names something that cannot be transferred.
    pub(super) fn fail(&self, error: &Error) {
        self.tally().failed += 1;
        self.bar.suspend(|| tell(error));
    }

    /// Prints the summary. `verb` is `uploaded` or `downloaded`.
    pub(super) fn finish(self, verb: &str) -> Done {
        self.bar.finish_and_clear();
        let Tally { transferred, transferred_bytes, unchanged, failed, .. } = *self.tally();
        let failures = if failed == 0 { String::new() } else { format!("; failed: {failed}") };
        print(&format!(
            "{verb}: {transferred} ({}); unchanged: {unchanged}{failures}\n",
            HumanBytes(transferred_bytes)
        ))?;
        Ok(if failed == 0 { Verdict::Holds } else { Verdict::Violated })
    }
}

/// Whether an error may be about all requests: no node answers, the key is wrong, or the store has no majority.
fn may_be_of_the_store(error: &Error) -> bool {
    error.downcast_ref::<ClientError>().is_some_and(|error| error.is_transient() || error.status == Some(401))
}

//! The course of an upload or a download: its progress bar, its failures and its summary.
//!
//! The transfer of a folder goes on past a file that fails, as `cp -r` and `rsync` do. It ends early only if the store
//! itself stops answering, because then every further file would fail, too.

use anyhow::{Error, Result};
use indicatif::{HumanBytes, ProgressBar, ProgressStyle};
use seedbed_real::commands::client::{ClientError, status_of};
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

/// A transfer under way.
pub(super) struct Transfer {
    extent: Extent,
    bar: ProgressBar,
    /// The files that are still to come.
    remaining: usize,
    /// The bytes of all earlier files, whatever became of them.
    position: u64,
    transferred: usize,
    transferred_bytes: u64,
    unchanged: usize,
    failed: usize,
}

impl Transfer {
    /// Begins to transfer files of these sizes, with a bar on a terminal.
    pub(super) fn new(extent: Extent, sizes: impl ExactSizeIterator<Item = u64>) -> Result<Self> {
        let style = ProgressStyle::with_template("{wide_bar} {bytes} of {total_bytes}, {eta} left")?;
        Ok(Self {
            extent,
            remaining: sizes.len(),
            bar: ProgressBar::new(sizes.sum()).with_style(style),
            position: 0,
            transferred: 0,
            transferred_bytes: 0,
            unchanged: 0,
            failed: 0,
        })
    }

    /// Transfers the file with this name in the store. `work` reports how many of its bytes are done. An error ends the
    /// command.
    pub(super) fn file(
        &mut self,
        remote: &mut Remote,
        name: &str,
        size: u64,
        work: impl FnOnce(&mut Remote, &dyn Fn(u64)) -> Result<Outcome>,
    ) -> Result<()> {
        let outcome = work(remote, &|done| self.bar.set_position(self.position + done));
        self.position += size;
        self.remaining -= 1;
        match outcome {
            Ok(Outcome::Transferred) => {
                self.transferred += 1;
                self.transferred_bytes += size;
            }
            Ok(Outcome::Unchanged) => self.unchanged += 1,
            Err(error) if self.extent == Extent::File => return Err(error),
            Err(error) => {
                self.fail(&error);
                // A damaged file looks like a node in trouble. A question about its name tells them apart.
                if may_be_of_the_store(&error)
                    && let Err(cause) = remote.stat(name)
                    && may_be_of_the_store(&cause)
                {
                    return Err(
                        cause.context(format!("the transfer ends, with {} files untried", self.remaining))
                    );
                }
            }
        }
        Ok(())
    }

    /// Names something that cannot be transferred.
    pub(super) fn fail(&mut self, error: &Error) {
        self.failed += 1;
        self.bar.suspend(|| tell(error));
    }

    /// Prints the summary. `verb` is `uploaded` or `downloaded`.
    pub(super) fn finish(self, verb: &str) -> Done {
        self.bar.finish_and_clear();
        let (files, bytes) = (self.transferred, HumanBytes(self.transferred_bytes));
        let failures = if self.failed == 0 { String::new() } else { format!("; failed: {}", self.failed) };
        print(&format!("{verb}: {files} ({bytes}); unchanged: {}{failures}\n", self.unchanged))?;
        Ok(if self.failed == 0 { Verdict::Holds } else { Verdict::Violated })
    }
}

/// Whether an error may be about all requests: no node answers, the key is wrong, or the store has no majority.
fn may_be_of_the_store(error: &Error) -> bool {
    error.is::<ClientError>() && matches!(status_of(error), None | Some(401 | 500..))
}

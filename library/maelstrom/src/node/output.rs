//! Cuts the standard output of a program into lines, within limits.

use seedbed_contract::{Duration, Time};

use super::failure::shown;
use crate::process::{Fault, FaultKind};

/// The longest line, in bytes.
const LINE_MAX: usize = 8 << 20;
/// Maximum number of lines and bytes within one second of the node's clock. Messages that multiply would else stop the time.
const LINES_PER_SECOND_MAX: u64 = 100_000;
const BYTES_PER_SECOND_MAX: usize = 256 << 20;
const SECOND: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Lines {
    unfinished: Vec<u8>,
    /// The lines of this life.
    number: u64,
    second: Second,
}

/// The output since a time.
#[derive(Debug, Default)]
struct Second {
    began: Time,
    lines: u64,
    bytes: usize,
}

impl Lines {
    /// Adds output, and returns all lines that are whole now.
    pub(crate) fn take(&mut self, output: &[u8], now: Time) -> Result<Vec<u8>, Fault> {
        if now.since(self.second.began) >= SECOND {
            self.second = Second { began: now, ..Second::default() };
        }
        self.second.bytes += output.len();
        if self.second.bytes > BYTES_PER_SECOND_MAX {
            return Err(FaultKind::Limit.with(format!(
                "floods its output with more than {} MiB in a second",
                BYTES_PER_SECOND_MAX >> 20
            )));
        }
        let (whole, rest) =
            output.split_at(output.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
        let mut lines = if whole.is_empty() { Vec::new() } else { std::mem::take(&mut self.unfinished) };
        lines.extend_from_slice(whole);
        self.unfinished.extend_from_slice(rest);
        let too_long = lines
            .split(|byte| *byte == b'\n')
            .chain([&self.unfinished[..]])
            .find(|line| line.len() > LINE_MAX);
        match too_long {
            Some(line) => Err(FaultKind::Limit.with(format!(
                "has printed a line of more than {} MiB: {}",
                LINE_MAX >> 20,
                shown(line)
            ))),
            None => Ok(lines),
        }
    }

    /// Counts a line that is not empty.
    pub(crate) fn count(&mut self) -> Result<(), Fault> {
        self.number += 1;
        self.second.lines += 1;
        match self.second.lines {
            ..=LINES_PER_SECOND_MAX => Ok(()),
            _ => Err(FaultKind::Limit
                .with(format!("floods its output with more than {LINES_PER_SECOND_MAX} lines in a second"))),
        }
    }

    pub(crate) const fn number(&self) -> u64 {
        self.number
    }

    pub(crate) fn unfinished(&self) -> &[u8] {
        &self.unfinished
    }
}

//! Ends a run with a message that says what a program has got, and what it has said last.

use seedbed_contract::NodeId;
use seedbed_runner::common::panics::Panic;
use seedbed_runner::common::run_failure::RunGuarantee;

use crate::process::{Fault, FaultKind};

/// Maximum number of bytes of standard error that are kept.
const TAIL_MAX: usize = 4096;
/// Maximum number of the kept lines that are shown.
const TAIL_LINES_MAX: usize = 20;
/// Maximum number of bytes of a line that are shown.
const SHOWN_MAX: usize = 300;

#[derive(Debug)]
pub(super) struct Witness {
    pub(super) node: NodeId,
    /// The last line that the program has got.
    pub(super) input: String,
    tail: Vec<u8>,
}

impl Default for Witness {
    fn default() -> Self {
        Self { node: NodeId(0), input: String::new(), tail: Vec::new() }
    }
}

impl Witness {
    /// The program has written to its standard error.
    pub(super) fn hear(&mut self, errors: &[u8]) {
        self.tail.extend_from_slice(&errors[errors.len().saturating_sub(TAIL_MAX)..]);
        self.tail.drain(..self.tail.len().saturating_sub(TAIL_MAX));
    }

    pub(super) fn fail(&self, fault: &Fault) -> ! {
        let mut message = format!("{} {}\n", self.node, fault.what);
        if !self.input.is_empty() {
            message += &format!("Its last input: {}\n", shown(self.input.trim_end().as_bytes()));
            let lines: Vec<&[u8]> =
                self.tail.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).collect();
            message += if lines.is_empty() {
                "It has written nothing to standard error.\n"
            } else {
                "Its last standard error:\n"
            };
            message.extend(
                lines[lines.len().saturating_sub(TAIL_LINES_MAX)..]
                    .iter()
                    .map(|line| format!("  {}\n", shown(line))),
            );
        }
        let owed = match fault.kind {
            FaultKind::CannotRun => RunGuarantee::Machine,
            FaultKind::Hang => RunGuarantee::NoHang,
            _ => RunGuarantee::NoPanic,
        };
        if owed != RunGuarantee::Machine {
            message += &format!("The run ends here, at {}", fault.kind.place());
        }
        Panic::new(message.trim_end()).at(fault.kind.place()).violating(owed).raise()
    }
}

/// The beginning of a line, without anything that would control a terminal.
pub(crate) fn shown(line: &[u8]) -> String {
    let more = if line.len() > SHOWN_MAX { "..." } else { "" };
    String::from_utf8_lossy(&line[..line.len().min(SHOWN_MAX)]).replace(char::is_control, " ") + more
}

//! Counts what shrinking tries to remove from a case.

use std::fmt;

use super::case::Case;
use super::line::Line;

/// The faults, commands and workloads of a case.
#[derive(Clone, Copy)]
pub(super) struct Contents {
    /// A lost or delayed message counts as one, and so does `leave_down`.
    faults: usize,
    commands: usize,
    workloads: usize,
}

impl Contents {
    pub(super) fn of(case: &Case) -> Self {
        let workload = case.scenario.workload_spec();
        let mut contents = Self {
            faults: case.scenario.fault.len() + workload.fault_kinds().len(),
            commands: 0,
            workloads: workload.client_groups(),
        };
        for line in &case.lines {
            match line {
                Line::Fault(..)
                | Line::Message(_)
                | Line::Crash(_)
                | Line::LossyCrash(_)
                | Line::LeaveDown(_) => {
                    contents.faults += 1;
                }
                Line::Command(_) => contents.commands += 1,
                Line::Draw(_) => {}
            }
        }
        contents
    }

    pub(super) const fn total(self) -> usize {
        self.faults + self.commands + self.workloads
    }
}

impl fmt::Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count: usize, noun: &str| match count {
            0 => format!("no {noun}s"),
            1 => format!("1 {noun}"),
            _ => format!("{count} {noun}s"),
        };
        f.write_str(&counted(self.faults, "fault"))?;
        for (count, noun) in [(self.commands, "command"), (self.workloads, "workload")] {
            if count > 0 {
                write!(f, ", {}", counted(count, noun))?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::Contents;

    #[test]
    fn commands_and_workloads_are_not_called_faults() {
        let text = |faults, commands, workloads| Contents { faults, commands, workloads }.to_string();
        assert_eq!(text(2, 0, 0), "2 faults");
        assert_eq!(text(1, 3, 0), "1 fault, 3 commands");
        assert_eq!(text(0, 0, 1), "no faults, 1 workload");
    }
}

//! Workers that fail every task on purpose, to test the hub. A scenario marks one with a tag.

use super::messages::JobOutcome;
use crate::hub::Capacity;
use crate::program::{failed_start, failure};

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Defect {
    /// As without the executable.
    CannotStart,
    /// As without a shared folder that the program needs.
    Fails,
}

impl Defect {
    pub(crate) fn of(capacity: &Capacity) -> Option<Self> {
        capacity.tags.iter().find_map(|tag| match tag.as_str() {
            "seedbed:cannot-start" => Some(Self::CannotStart),
            "seedbed:fails" => Some(Self::Fails),
            _ => None,
        })
    }

    pub(super) fn outcome(self) -> JobOutcome {
        JobOutcome::Failed(match self {
            Self::CannotStart => failed_start("a defective worker could not start the task"),
            Self::Fails => failure("the task has failed on a defective worker", b""),
        })
    }
}

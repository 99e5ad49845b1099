//! Workers that fail every task on purpose, to test the hub. A scenario marks one with a tag.

use super::messages::JobOutcome;
use crate::hub::Capacity;
use crate::hub::encoding::tags::WorkerProperty;
use crate::program::{failed_start, failure};

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Defect {
    CannotStart,
    Fails,
}

impl Defect {
    pub(crate) fn of(capacity: &Capacity) -> Option<Self> {
        capacity.tags.iter().find_map(|tag| match WorkerProperty::of(tag)? {
            WorkerProperty::CannotStart => Some(Self::CannotStart),
            WorkerProperty::Fails => Some(Self::Fails),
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

//! What logs, recordings and scenarios hold as tags of a worker.

use crate::hub::{Capacity, EarlierLives};

const REPLACED_DISKS_PREFIX: &str = "seedbed:replaced-disks:";

/// A property of a worker that is stored as a tag.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum WorkerProperty {
    /// Its data cross the shared links of a simulated network. Without this or `OwnRate`, it only waits for the estimated time.
    SharedLinks,
    /// Its data cross a simulated network at its own `rate` on every path.
    OwnRate,
    /// Its copies share its cores.
    TimeShared,
    /// It starts no task, as without the executable.
    CannotStart,
    /// It fails every task, as without a shared folder that the program needs.
    Fails,
    /// Its last life has stopped in order.
    AfterShutdown,
}

impl WorkerProperty {
    const fn tag(self) -> &'static str {
        match self {
            Self::SharedLinks => "seedbed:shared-links",
            Self::OwnRate => "seedbed:own-rate",
            Self::TimeShared => "seedbed:time-shared",
            Self::CannotStart => "seedbed:cannot-start",
            Self::Fails => "seedbed:fails",
            Self::AfterShutdown => "seedbed:after-shutdown",
        }
    }

    pub(crate) fn is_in(self, tags: &[String]) -> bool {
        tags.iter().any(|tag| tag == self.tag())
    }

    /// Adds the property to sorted tags, unless they have it.
    pub(crate) fn add_to(self, tags: &mut Vec<String>) {
        if let Err(place) = tags.binary_search_by(|other| other.as_str().cmp(self.tag())) {
            tags.insert(place, self.tag().into());
        }
    }

    /// The property that a tag stands for, if any.
    pub(crate) fn of(tag: &str) -> Option<Self> {
        [
            Self::SharedLinks,
            Self::OwnRate,
            Self::TimeShared,
            Self::CannotStart,
            Self::Fails,
            Self::AfterShutdown,
        ]
        .into_iter()
        .find(|property| property.tag() == tag)
    }
}

/// Whether a tag says that the data of a worker's copies cross a simulated network.
pub(crate) fn is_network_tag(tag: &str) -> bool {
    matches!(WorkerProperty::of(tag), Some(WorkerProperty::SharedLinks | WorkerProperty::OwnRate))
}

impl EarlierLives {
    /// The capacity with the tags for these facts. `None` if they need none.
    pub(crate) fn add_to(self, capacity: &Capacity) -> Option<Capacity> {
        if self == Self::default() {
            return None;
        }
        let mut tags = capacity.tags.clone();
        if self.has_shut_down {
            let tag = WorkerProperty::AfterShutdown.tag();
            tags.insert(tags.partition_point(|other| other.as_str() < tag), tag.into());
        }
        if self.replaced_disks > 0 {
            let place = tags.len().saturating_sub(self.later_tags.into());
            tags.insert(place, format!("{REPLACED_DISKS_PREFIX}{}", self.replaced_disks));
        }
        Some(Capacity { tags, ..*capacity })
    }

    /// Removes those tags from a capacity, and reads them.
    pub(crate) fn take_from(Capacity { tags, .. }: &mut Capacity) -> Self {
        let later_tags =
            tags.iter().rev().position(|tag| tag.starts_with(REPLACED_DISKS_PREFIX)).unwrap_or(0) as u8;
        let has_shut_down = tags.extract_if(.., |tag| tag == WorkerProperty::AfterShutdown.tag()).count() > 0;
        let disks = tags.extract_if(.., |tag| tag.starts_with(REPLACED_DISKS_PREFIX)).last();
        let replaced_disks = disks.and_then(|tag| tag[REPLACED_DISKS_PREFIX.len()..].parse().ok());
        Self { has_shut_down, replaced_disks: replaced_disks.unwrap_or(0), later_tags }
    }
}

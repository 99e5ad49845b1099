//! The claims about a position of a replicated log.

use seedbed_contract::ready::Claim;

#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryClaim {
    pub(crate) position: u64,
    pub(crate) value: u64,
    /// Otherwise, the node has only stored it.
    pub(crate) is_commit: bool,
}

impl EntryClaim {
    pub(crate) fn of(claim: &Claim) -> Option<Self> {
        match *claim {
            Claim::WithText { ref claim, .. } => Self::of(claim),
            Claim::Stored { position, value } => Some(Self { position, value, is_commit: false }),
            Claim::Committed { position, value, .. } | Claim::Entry { position, value } => {
                Some(Self { position, value, is_commit: true })
            }
            _ => None,
        }
    }
}

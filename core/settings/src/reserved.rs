//! The duration that the contract reserves. Only this crate can add a constant to [`Duration`]; the module `reserved` of
//! `seedbed-contract` encodes and decodes it.

use crate::Duration;

impl Duration {
    /// Makes an `Effect::SetTimer` stand for `Context::set_after_sync`.
    pub const AFTER_SYNC: Self = Self::from_nanos(u64::MAX - 0x5EED);
}

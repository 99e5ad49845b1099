//! How writes spread: by pushes while they are fresh, and by sessions that find what is missing.

pub(super) mod batch_limits;
pub(super) mod coverage;
pub(super) mod exchange;
pub(super) mod failures;
mod former_writers;
pub(super) mod handover;
pub(crate) mod open_sessions;
pub(crate) mod overlay;
pub(super) mod partners;
pub(super) mod pushing;
pub(crate) mod review;
pub(super) mod sessions;
pub(super) mod sweep;

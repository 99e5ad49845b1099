//! How writes spread: by pushes while they are fresh, and by sessions that find what is missing.

pub(super) mod exchange;
pub(super) mod handover;
pub(crate) mod overlay;
pub(super) mod partners;
pub(super) mod pushing;
pub(super) mod sessions;

//! What the clients of an experiment submit.

pub(crate) mod load;
pub(crate) mod recorded;
pub(crate) mod work;

//! Keys of a scenario that have no effect with its other settings.

use std::ops::Range;

/// A key that a protocol ignores: see [`Subject::unused_keys`](crate::Subject::unused_keys).
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct UnusedKey {
    /// The path of a key or a table in the scenario, such as `params.quorum` or `overlay`.
    pub path: &'static str,
    /// The cause, as a clause: "only `validation = \"adaptive\"` reads it".
    pub reason: String,
    /// Whether only the real engine ignores the key.
    pub is_only_real: bool,
    /// Keys outside `[params]` that may give the unused key an effect again. A scenario that sets one of them gets no warning. A key of
    /// `[policy]` counts only if it names a custom policy.
    pub unless: &'static [&'static str],
}

impl UnusedKey {
    /// A key that has no effect on either engine.
    #[must_use]
    pub fn new(path: &'static str, reason: impl Into<String>) -> Self {
        Self { path, reason: reason.into(), is_only_real: false, unless: &[] }
    }

    /// A key that has an effect only in the simulator.
    #[must_use]
    pub fn on_real_engine(path: &'static str, reason: impl Into<String>) -> Self {
        Self { path, reason: reason.into(), is_only_real: true, unless: &[] }
    }
}

/// The nodes that read a parameter. In a class of other nodes, it has no effect.
#[derive(Clone, Debug)]
pub struct Readers {
    /// What a warning calls the nodes, such as `hubs`.
    pub name: &'static str,
    /// The numbers of the nodes.
    pub nodes: Range<u32>,
    /// Whether one value applies to the whole system, such as that of the present leader.
    pub must_agree: bool,
}

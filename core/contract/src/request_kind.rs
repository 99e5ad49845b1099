//! The kinds of requests whose latency is a metric of its own.

/// The metric `NAME_latency_ms`.
#[derive(Clone, Copy, Debug)]
pub struct RequestKind {
    /// A [kind of command](crate::Subject::command_kind), or the name of several.
    pub name: &'static str,
    /// The further kinds of commands that `name` stands for.
    pub includes: &'static [&'static str],
    /// Whether runs have the metric even if their scenario does not name it.
    pub is_always_measured: bool,
}

impl RequestKind {
    /// A kind of request that each run with clients measures.
    #[must_use]
    pub const fn always(name: &'static str, includes: &'static [&'static str]) -> Self {
        Self { name, includes, is_always_measured: true }
    }

    /// A kind of request that a scenario must name.
    #[must_use]
    pub const fn on_demand(name: &'static str) -> Self {
        Self { name, includes: &[], is_always_measured: false }
    }
}

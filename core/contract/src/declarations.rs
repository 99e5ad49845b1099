//! What a protocol declares through [`Subject::declarations`](crate::Subject::declarations).

use std::fmt;

use crate::{Following, Protocol};

/// Further facts about a protocol. Start from [`Default`], and add those that apply.
#[non_exhaustive]
pub struct Declarations<P: Protocol> {
    /// Which values of its metrics win a comparison.
    pub directions: Directions,
    /// Whether a command exists only for scenarios, on either engine. A deployed node refuses it. By default, none does.
    pub is_only_for_scenarios: fn(&P::Command) -> bool,
    /// See [`with_following`](Self::with_following).
    #[doc(hidden)]
    pub following: Option<fn(&P) -> Option<Following>>,
    /// What a deployed node with this configuration tells its operator.
    #[doc(hidden)]
    pub warning_for_operator: fn(&P::Config) -> Option<&'static str>,
}

impl<P: Protocol> Default for Declarations<P> {
    fn default() -> Self {
        Self {
            directions: Directions::new(),
            is_only_for_scenarios: |_| false,
            following: None,
            warning_for_operator: |_| None,
        }
    }
}

impl<P: Protocol> Declarations<P> {
    /// Sets the [`directions`](Self::directions).
    #[must_use]
    pub fn with_directions(self, directions: Directions) -> Self {
        Self { directions, ..self }
    }

    /// Says whom each node follows, or `None` for a node without a vote. Each protocol with the role `leader` gets the metrics of
    /// elections. With this, they have the same definitions as for Raft, so that a report can name a winner.
    #[must_use]
    pub fn with_following(self, following: fn(&P) -> Option<Following>) -> Self {
        Self { following: Some(following), ..self }
    }
}

impl<P: Protocol> fmt::Debug for Declarations<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Declarations").field("directions", &self.directions).finish_non_exhaustive()
    }
}

/// Which values of a metric win a `[[comparison]]`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Better {
    /// Small ones, as of a latency.
    Lower,
    /// Large ones, as of a throughput.
    Higher,
    /// None, as of a count that also grows with useful work.
    Neither,
}

/// Which values are [`Better`], by the names of metrics. A metric that is not named has no winner.
///
/// ```
/// use seedbed_contract::{Better, Directions};
///
/// let directions = Directions::new().lower(&["spread_ms"]).higher(&["reached"]);
/// assert_eq!(directions.of("spread_ms"), Some(Better::Lower));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Directions(Vec<(&'static str, Better)>);

impl Directions {
    /// Names no metric.
    #[must_use]
    pub const fn new() -> Self {
        Self(Vec::new())
    }

    /// Small values of these metrics win.
    #[must_use]
    pub fn lower(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Lower)
    }

    /// Large values of these metrics win.
    #[must_use]
    pub fn higher(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Higher)
    }

    /// These metrics have no winner, on purpose.
    #[must_use]
    pub fn neither(self, metrics: &[&'static str]) -> Self {
        self.with(metrics, Better::Neither)
    }

    /// What was last declared for a metric.
    #[must_use]
    pub fn of(&self, metric: &str) -> Option<Better> {
        self.0.iter().rfind(|(name, _)| *name == metric).map(|(_, better)| *better)
    }

    fn with(mut self, metrics: &[&'static str], better: Better) -> Self {
        self.0.extend(metrics.iter().map(|name| (*name, better)));
        self
    }
}

//! What follows from the kind of a workload alone, whatever its settings are.

use seedbed_contract::Metric;

use super::maelstrom::checks::METRICS;

const CLIENTS_TABLE: &str = "workload";
const MAELSTROM_TABLE: &str = "maelstrom";

/// Which table of a scenario generates its requests.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) enum WorkloadKind {
    /// Commands come only from `[[command]]`, or from recordings.
    #[default]
    None,
    /// `[workload]`.
    Clients,
    /// `[maelstrom]`.
    Maelstrom,
}

impl WorkloadKind {
    /// The kind in a file that has not been read as a scenario yet.
    pub(crate) fn of_tables(has_table: impl Fn(&'static str) -> bool) -> Self {
        if has_table(MAELSTROM_TABLE) {
            Self::Maelstrom
        } else if has_table(CLIENTS_TABLE) {
            Self::Clients
        } else {
            Self::None
        }
    }

    /// Whether runs measure the requests of clients.
    pub(crate) const fn has_clients(self) -> bool {
        !matches!(self, Self::None)
    }

    /// What it measures in addition to the metrics of all clients.
    pub(crate) const fn metrics(self) -> &'static [Metric] {
        match self {
            Self::None | Self::Clients => &[],
            Self::Maelstrom => &METRICS,
        }
    }

    /// Whether it keeps and judges a history itself. The built-in check `linearizable` then sees no operations.
    pub(crate) const fn has_own_history(self) -> bool {
        matches!(self, Self::Maelstrom)
    }

    /// The name of its table, if the real engine, recordings and `explore` must refuse it.
    pub(crate) const fn simulation_only_table(self) -> Option<&'static str> {
        match self {
            Self::None | Self::Clients => None,
            Self::Maelstrom => Some(MAELSTROM_TABLE),
        }
    }
}

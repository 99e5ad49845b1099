//! What ends a run before its time: a panic, or no end in sight.

use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use super::panics::Panic;

/// A run that came to no proper end: it violates a check that every run owes.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RunFailure {
    /// Which.
    pub owed: RunGuarantee,
    /// When, if the run had begun.
    pub at: Option<Time>,
    /// What was seen.
    pub message: String,
}

impl RunFailure {
    pub(crate) fn of_panic(at: Option<Time>, panic: Panic) -> Self {
        Self { owed: panic.owed, at, message: panic.message }
    }
}

/// What every run owes, whatever its scenario asks.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub enum RunGuarantee {
    /// No protocol panics, whatever it is told.
    NoPanic,
    /// It ends, and fits in memory.
    BoundedRun,
    /// The machine gives a run what it needs.
    Machine,
    /// Every step returns.
    NoHang,
    /// The same scenario and seed come to the same digest.
    Deterministic,
    /// The nodes share no state, so the run can show something of the protocol.
    ValidRun,
}

impl RunGuarantee {
    pub(crate) const ALL: [Self; 6] =
        [Self::NoPanic, Self::BoundedRun, Self::Machine, Self::NoHang, Self::Deterministic, Self::ValidRun];

    /// Whether a run that breaks it says nothing about the protocol, and so has no verdict.
    #[must_use]
    pub const fn voids_verdict(self) -> bool {
        matches!(self, Self::Machine | Self::ValidRun)
    }

    /// The one that reports call so.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|guarantee| guarantee.name() == name)
    }

    /// What reports call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NoPanic => "no-panic",
            Self::BoundedRun => "bounded-run",
            Self::Machine => "machine",
            Self::NoHang => "no-hang",
            Self::Deterministic => "deterministic",
            Self::ValidRun => "valid-run",
        }
    }

    /// One line.
    #[must_use]
    pub const fn about(self) -> &'static str {
        match self {
            Self::NoPanic => "every run ends without a panic",
            Self::BoundedRun => "every run ends within `run.events_max` events and in bounded memory",
            Self::Machine => {
                "the machine gives a run the CPU time, sockets, threads and disk space that it needs"
            }
            Self::NoHang => "every step of a node returns within seconds",
            Self::Deterministic => "the same scenario and seed give the same digest when a run is repeated",
            Self::ValidRun => "nodes and policies share no state, and keep none outside of themselves",
        }
    }
}

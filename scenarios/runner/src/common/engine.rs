//! The two engines that run a scenario.

/// What runs a scenario.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub enum Engine {
    /// The simulator.
    #[default]
    Sim,
    /// Real sockets, disks and clocks, on this machine.
    Real,
}

impl Engine {
    /// What it is called.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sim => "sim",
            Self::Real => "real",
        }
    }
}

//! Runs a scenario: every point of its sweep with every seed.

#[cfg(all(feature = "real", unix))]
mod real;
#[cfg(any(test, not(all(feature = "real", unix))))]
mod simulated;

#[cfg(all(feature = "real", unix))]
pub use seedbed_real::Entry;
use seedbed_runner::run;
pub use seedbed_runner::run::*;

/// The protocols that scenarios can name, with the built-in scenarios. One registration makes a protocol known to every
/// engine of the program. All functions that take the registry of the runner take a reference to this one, too.
#[derive(Debug)]
pub struct Registry(run::Registry);

impl Default for Registry {
    fn default() -> Self {
        Self(run::Registry::default().with_library(crate::library::LIBRARY))
    }
}

impl std::ops::Deref for Registry {
    type Target = run::Registry;

    fn deref(&self) -> &run::Registry {
        &self.0
    }
}

impl Registry {
    /// Changes the framework's registry within it, for example to add a library.
    #[must_use]
    pub fn register(self, register: impl FnOnce(run::Registry) -> run::Registry) -> Self {
        Self(register(self.0))
    }
}

impl From<Registry> for run::Registry {
    fn from(registry: Registry) -> Self {
        registry.0
    }
}

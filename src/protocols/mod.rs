//! The built-in protocols, for the engines that this build has.

#[cfg(all(feature = "real", unix))]
mod real;
#[cfg(any(test, not(all(feature = "real", unix))))]
mod simulated;

use seedbed_runner::registry::Registry;

#[cfg(all(feature = "real", unix))]
use self::real::add_built_in;
#[cfg(not(all(feature = "real", unix)))]
use self::simulated::add_built_in;

/// A registry with the built-in protocols and scenarios.
#[must_use]
pub fn built_in() -> Registry {
    add_built_in(Registry::default().with_library(seedbed_scenarios::LIBRARY))
}

//! The command line and the tests of a crate whose protocols also run on real machines.

use std::path::Path;
use std::sync::Arc;

use seedbed_contract::Subject;
use seedbed_framework::Check;
use seedbed_library::opaque::Opaque;
use seedbed_runner::execution::driver::Driver;
use seedbed_runner::registry::Registry;
use seedbed_transport::host::JobRunner;
use seedbed_transport::http::Resources;

use crate::Registration;
use crate::commands;

/// The `seedbed` command with the real engine, and with the protocols that it can run.
#[derive(Debug)]
pub struct Cli(seedbed_framework::Cli);

/// The `seedbed` command with the real engine, and without any protocol.
#[must_use]
pub fn cli() -> Cli {
    Cli(commands::add_to(seedbed_framework::cli()))
}

impl Cli {
    seedbed_library::cli_methods!(add_protocol, Some(opaque_driver()));

    /// Adds a protocol under this name, with REST resources for its nodes and runners for its jobs.
    ///
    /// The module [`http::rest`](seedbed_transport::http::rest) shows how to write resources. A protocol without resources and
    /// job runners of its own takes [`Resources::none`] and [`JobRunner::registered`].
    #[must_use]
    pub fn protocol_with<P: Subject>(
        self,
        name: &'static str,
        resources: Resources<P>,
        jobs: JobRunner<P>,
    ) -> Self {
        self.register(|registry| {
            Registration::default().resources(resources).jobs(jobs).add_to(registry, name)
        })
    }
}

/// The real engine for libraries and other opaque nodes, for [`Program::add_to`](seedbed_library::opaque::Program::add_to).
#[doc(hidden)]
// Not inlined, so that it is compiled once, in this crate.
#[inline(never)]
#[must_use]
pub fn opaque_driver() -> Arc<dyn Driver<Opaque>> {
    Arc::new(Registration::<Opaque>::default())
}

/// Tests a protocol with the scenario of a file.
///
/// The path is relative to the folder of the package. The scenario's key `protocol` sets the name of the protocol.
pub fn check<P: Subject>(file: impl AsRef<Path>) -> Check {
    Check::of_file(file.as_ref(), registry_with::<P>)
}

/// Tests a protocol with a scenario that is given as text.
pub fn check_str<P: Subject>(scenario: &str) -> Check {
    Check::of_text(scenario, registry_with::<P>)
}

/// Does what `seedbed hunt FILE --runs N` does, at every point of the scenario. Short for `check(file).hunt(runs)`.
///
/// # Panics
/// If a check is violated. The message contains the shrunk scenario.
#[track_caller]
pub fn hunt<P: Subject>(file: impl AsRef<Path>, runs: u64) {
    check::<P>(file).hunt(runs);
}

fn registry_with<P: Subject>(name: &'static str) -> Registry {
    add_protocol::<P>(Registry::default(), name)
}

fn add_protocol<P: Subject>(registry: Registry, name: &'static str) -> Registry {
    Registration::<P>::default().add_to(registry, name)
}

//! The command line and the tests of a crate whose protocols also run on real machines.

use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use seedbed_contract::Subject;
use seedbed_contract::policy::{KindOf, Policy};
use seedbed_framework::Check;
use seedbed_library::Library;
use seedbed_library::opaque::{Opaque, Program};
use seedbed_runner::run::Registry;
use seedbed_runner::run::driver::Driver;
use seedbed_runtime::host::JobRunner;
use seedbed_runtime::http::Resources;

use crate::Registration;
use crate::commands::{self, Commands};

/// The `seedbed` command with the real engine, and with the protocols that it can run.
#[derive(Debug)]
pub struct Cli(seedbed_framework::Cli);

/// The `seedbed` command with the real engine, and without any protocol.
#[must_use]
pub fn cli() -> Cli {
    Cli(commands::add_to(seedbed_framework::cli()))
}

impl Cli {
    /// Adds a protocol under this name.
    #[must_use]
    pub fn protocol<P: Subject>(self, name: &'static str) -> Self {
        self.register(|registry| Registration::<P>::default().add_to(registry, name))
    }

    /// Adds a protocol under this name, with REST resources for its nodes and runners for its jobs.
    ///
    /// The module [`http::rest`](seedbed_runtime::http::rest) shows how to write resources. A protocol without resources and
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

    /// Adds the policy `P` of the kind `K`, which is a trait object. `[policy]` can then name it by [`Policy::NAME`].
    #[must_use]
    #[track_caller]
    pub fn policy<K: KindOf<P> + ?Sized, P: Policy>(self) -> Self {
        Self(self.0.policy::<K, P>())
    }

    /// Adds a library under this name.
    #[must_use]
    pub fn library<L: Library + Send>(self, name: &'static str) -> Self {
        self.program(name, Program::of::<L>())
    }

    /// Adds nodes of any opaque kind under this name, such as a library whose clocks are simulated.
    #[must_use]
    pub fn program(self, name: &'static str, program: Program) -> Self {
        self.register(|registry| program.add_to(registry, name, Some(opaque_driver())))
    }

    /// Adds the protocols of a system: `register` is the function of that name in its crate.
    #[must_use]
    pub fn register(self, register: impl FnOnce(Registry) -> Registry) -> Self {
        Self(self.0.register(register))
    }

    /// Adds subcommands.
    #[must_use]
    pub fn commands<C: Commands>(self) -> Self {
        Self(self.0.commands::<C>())
    }

    /// Runs the subcommand in the arguments of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        self.0.run()
    }
}

/// The real engine for libraries and other opaque nodes, for [`Program::add_to`].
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
    Registration::<P>::default().add_to(Registry::default(), name)
}

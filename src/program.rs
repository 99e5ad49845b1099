//! The command line and the tests of a crate that has all built-in protocols in addition to its own.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use seedbed_core::contract::Subject;
use seedbed_core::contract::policy::{Definition, KindOf, Policy};
use seedbed_core::replication::{Group, MachineSubject};
use seedbed_framework::Check;
use seedbed_library::Library;
use seedbed_library::opaque::Program;
use seedbed_scenarios::run::Registry;
use seedbed_scenarios::run::guests::Loader;
#[cfg(all(feature = "real", unix))]
use seedbed_system_log::{hook::LogAccess, voters::Replicated};
#[cfg(all(feature = "real", unix))]
use seedbed_transport::{host::JobRunner, http::Resources};

/// The `seedbed` command, with the protocols that it can run.
#[derive(Debug)]
pub struct Cli {
    registry: Registry,
}

/// The `seedbed` command with the built-in protocols.
#[must_use]
pub fn cli() -> Cli {
    Cli { registry: Registry::ours().register(seedbed_maelstrom::register) }
}

impl Cli {
    /// Adds a protocol under this name.
    #[must_use]
    pub fn protocol<P: Subject>(mut self, name: &'static str) -> Self {
        self.registry = self.registry.with::<P>(name);
        self
    }

    /// Adds a state machine that Raft replicates, under this name.
    ///
    /// As a service of a cloud, it is part of backups, restores, rescues, the status and changes of members.
    #[must_use]
    pub fn machine<M: MachineSubject>(self, name: &'static str) -> Self {
        #[cfg(all(feature = "real", unix))]
        {
            self.protocol_with_log::<Group<M>, M, ()>(
                name,
                LogAccess::machine(),
                Resources::none(),
                JobRunner::registered(),
            )
        }
        #[cfg(not(all(feature = "real", unix)))]
        {
            self.protocol::<Group<M>>(name)
        }
    }

    /// Like [`protocol_with`](Self::protocol_with), for a protocol with a replicated log. Clouds treat that log like the one of a
    /// [`machine`](Self::machine).
    #[cfg(all(feature = "real", unix))]
    #[must_use]
    pub fn protocol_with_log<P: Replicated<Owner>, M: seedbed_core::contract::Machine, Owner: 'static>(
        self,
        name: &'static str,
        log: LogAccess<P, M>,
        resources: Resources<P>,
        jobs: JobRunner<P>,
    ) -> Self {
        Self {
            registry: self
                .registry
                .register(|registry| log.register::<Owner>(registry, name, resources, jobs)),
        }
    }

    /// Adds the policy `P` of the kind `K`, which is a trait object. `[policy]` can then name it by [`Policy::NAME`].
    #[must_use]
    #[track_caller]
    pub fn policy<K: KindOf<P> + ?Sized, P: Policy>(self) -> Self {
        let definition = Definition::of::<K, P>();
        Self { registry: self.registry.register(|registry| registry.with_policy_definition(definition)) }
    }

    /// Adds a library under this name.
    #[must_use]
    pub fn library<L: Library + Send>(self, name: &'static str) -> Self {
        self.program(name, Program::of::<L>())
    }

    /// Adds nodes of any opaque kind under this name, such as a library whose clocks are simulated.
    #[must_use]
    pub fn program(self, name: &'static str, program: Program) -> Self {
        #[cfg(all(feature = "real", unix))]
        let driver = Some(seedbed_real::opaque_driver());
        #[cfg(not(all(feature = "real", unix)))]
        let driver = None;
        Self { registry: self.registry.register(|registry| program.add_to(registry, name, driver)) }
    }

    /// Adds a protocol under this name, with REST resources for its nodes and services for its jobs.
    ///
    /// The module [`http::rest`](seedbed_transport::http::rest) shows how to write resources. A protocol
    /// without resources and job runners of its own takes [`Resources::none`] and [`JobRunner::registered`].
    #[cfg(all(feature = "real", unix))]
    #[must_use]
    pub fn protocol_with<P: Subject>(
        mut self,
        name: &'static str,
        resources: Resources<P>,
        services: JobRunner<P>,
    ) -> Self {
        self.registry = self.registry.with_services(name, resources, services);
        self
    }

    /// Sets the functions of this program that `seedbed call` can run. All nodes of the cloud need the same ones.
    ///
    /// ```no_run
    /// use seedbed::transport::services::{Functions, Repeat};
    ///
    /// let functions = Functions::default().with("shout", Repeat::Allowed, |input| Ok(input.bytes.to_ascii_uppercase()));
    /// let exit_code = seedbed::cli().functions(functions).run();
    /// ```
    #[cfg(all(feature = "real", unix))]
    #[must_use]
    pub fn functions(self, functions: seedbed_transport::services::Functions) -> Self {
        Self { registry: self.registry.with_functions(functions) }
    }

    /// Runs the subcommand in the arguments of this process, and returns its exit code.
    pub fn run(self) -> ExitCode {
        self.run_with(std::env::args_os().collect()).into()
    }

    /// The same with these arguments. The first one is the name of the program.
    #[must_use]
    pub fn run_with(self, arguments: Vec<OsString>) -> u8 {
        commands().register(|_| self.registry.into()).run_with(arguments)
    }

    /// Lets scenario and cluster files name code in another language.
    #[must_use]
    pub fn loader(self, loader: Arc<dyn Loader>) -> Self {
        Self { registry: self.registry.register(|registry| registry.with_loader(loader)) }
    }
}

/// The subcommands that need no real engine.
fn simulator() -> seedbed_framework::Cli {
    seedbed_framework::cli().commands::<seedbed_maelstrom::Command>()
}

/// All subcommands, without any protocol.
#[cfg(all(feature = "real", unix))]
pub(crate) fn commands() -> seedbed_framework::Cli {
    seedbed_system_cloud::extend_nodes();
    seedbed_real::commands::add_to(simulator())
        .commands::<seedbed_system_cloud::Command>()
        .commands::<seedbed_system_log::Command>()
        .commands::<seedbed_system_kv::Command>()
        .commands::<seedbed_system_documents::Command>()
        .commands::<seedbed_system_files::Command>()
        .commands::<seedbed_system_tasks::Command>()
        .commands::<seedbed_system_functions::Command>()
        .commands::<seedbed_system_cache::Command>()
        .commands::<seedbed_system_users::Command>()
}

#[cfg(not(all(feature = "real", unix)))]
fn commands() -> seedbed_framework::Cli {
    simulator().lacking(seedbed_framework::__private::REAL_COMMANDS)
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

fn registry_with<P: Subject>(name: &'static str) -> seedbed_framework::scenarios::run::Registry {
    Registry::ours().with::<P>(name).into()
}

#[cfg(all(test, feature = "real", unix))]
mod tests {
    #[test]
    fn a_program_without_the_real_engine_knows_which_commands_it_lacks() {
        let (all, simulator) = (super::commands().arguments(), super::simulator());
        let names = all.get_subcommands().map(|command| command.get_name());
        let mut lacking: Vec<_> = names.filter(|name| simulator.heading_of(name).is_none()).collect();
        lacking.sort_unstable();
        assert_eq!(lacking, seedbed_framework::__private::REAL_COMMANDS);
    }
}

//! The command line and the tests of a crate that has all built-in protocols in addition to its own.

use std::path::Path;
use std::sync::Arc;

use seedbed_contract::Subject;
use seedbed_core_log::{Group, MachineSubject};
use seedbed_framework::Check;
#[cfg(all(feature = "real", unix))]
use seedbed_real::Registration;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::Loader;
#[cfg(all(feature = "real", unix))]
use seedbed_system_log::{hook::LogAccess, voters::Replicated};
#[cfg(all(feature = "real", unix))]
use seedbed_transport::{host::JobRunner, http::Resources};

use crate::protocols;

/// The `seedbed` command, with the protocols that it can run.
#[derive(Debug)]
pub struct Cli(seedbed_framework::Cli);

/// The `seedbed` command with the built-in protocols.
#[must_use]
pub fn cli() -> Cli {
    Cli(commands().register(|_| seedbed_maelstrom::register(protocols::built_in())))
}

impl Cli {
    #[cfg(all(feature = "real", unix))]
    seedbed_library::cli_methods!(add_protocol, Some(seedbed_real::opaque_driver()));
    #[cfg(not(all(feature = "real", unix)))]
    seedbed_library::cli_methods!(add_protocol, None);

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
    pub fn protocol_with_log<P: Replicated<Owner>, M: seedbed_contract::Machine, Owner: 'static>(
        self,
        name: &'static str,
        log: LogAccess<P, M>,
        resources: Resources<P>,
        jobs: JobRunner<P>,
    ) -> Self {
        self.register(|registry| log.register::<Owner>(registry, name, resources, jobs))
    }

    /// Adds a protocol under this name, with REST resources for its nodes and runners for its jobs.
    ///
    /// The module [`http::rest`](seedbed_transport::http::rest) shows how to write resources. A protocol
    /// without resources and job runners of its own takes [`Resources::none`] and [`JobRunner::registered`].
    #[cfg(all(feature = "real", unix))]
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
    pub fn functions(self, functions: seedbed_system_functions::rest::Functions) -> Self {
        self.register(|registry| seedbed_system_functions::register_with(registry, functions))
    }

    /// Lets scenario and cluster files name code in another language.
    #[doc(hidden)]
    #[must_use]
    pub fn loader(self, loader: Arc<dyn Loader>) -> Self {
        self.register(|registry| registry.with_loader(loader))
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
    simulator().lacking(seedbed_framework::program::REAL_COMMANDS)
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
    add_protocol::<P>(protocols::built_in(), name)
}

fn add_protocol<P: Subject>(registry: Registry, name: &'static str) -> Registry {
    cfg_select! {
        all(feature = "real", unix) => Registration::<P>::default().add_to(registry, name),
        _ => registry.with::<P>(name),
    }
}

#[cfg(all(test, feature = "real", unix))]
mod tests {
    #[test]
    fn a_program_without_the_real_engine_knows_which_commands_it_lacks() {
        let (all, simulator) = (super::commands().arguments(), super::simulator());
        let names = all.get_subcommands().map(|command| command.get_name());
        let mut lacking: Vec<_> = names.filter(|name| simulator.heading_of(name).is_none()).collect();
        lacking.sort_unstable();
        assert_eq!(lacking, seedbed_framework::program::REAL_COMMANDS);
    }
}

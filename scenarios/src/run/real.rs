//! The registry of a program with the real engine.

use seedbed_core::contract::Subject;
use seedbed_real::{Entry, Registration};
use seedbed_runtime::host::JobRunner;
use seedbed_runtime::http::Resources;
use seedbed_system_functions::rest::Functions;

use super::Registry;

impl Registry {
    /// Our own protocols.
    #[must_use]
    pub fn ours() -> Self {
        let systems = [
            seedbed_system_cache::register,
            seedbed_system_documents::register,
            seedbed_system_elections::register,
            seedbed_system_files::register,
            seedbed_system_functions::register,
            seedbed_system_kv::register,
            seedbed_system_published::register,
            seedbed_system_tasks::register,
            seedbed_system_users::register,
        ];
        Self(systems.into_iter().fold(Self::default().0, |registry, register| register(registry)))
    }

    /// Sets the functions that the protocol `services` has built in.
    #[must_use]
    pub fn with_functions(self, functions: Functions) -> Self {
        Self(seedbed_system_functions::register_with(self.0, functions))
    }

    /// Knows one more; a name given before means this one from now on.
    #[must_use]
    pub fn with<P: Subject>(self, name: &'static str) -> Self {
        Self(Registration::<P>::default().add_to(self.0, name))
    }

    /// Knows one more, which has REST resources of its own.
    #[must_use]
    pub fn with_resources<P: Subject>(self, name: &'static str, resources: Resources<P>) -> Self {
        self.with_services(name, resources, JobRunner::registered())
    }

    /// Knows one more, whose jobs these runners do where they are real: in deployed nodes, and in the engine `real`. It may
    /// have REST resources of its own.
    #[must_use]
    pub fn with_services<P: Subject>(
        self,
        name: &'static str,
        resources: impl Into<Option<Resources<P>>>,
        services: JobRunner<P>,
    ) -> Self {
        Self(Registration::default().resources(resources).jobs(services).add_to(self.0, name))
    }

    /// All protocols with their names.
    pub fn entries(&self) -> impl Iterator<Item = (&'static str, &dyn Entry)> {
        self.names().filter_map(|name| Some((name, self.find(name)?)))
    }

    /// The protocol with this name or alias.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&dyn Entry> {
        seedbed_real::find(&self.0, self.stored_name(name))
    }
}

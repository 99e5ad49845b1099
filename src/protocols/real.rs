//! The built-in protocols of a program with the real engine.

use super::Registry;

pub(super) fn add_built_in(registry: Registry) -> Registry {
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
    systems.into_iter().fold(registry, |registry, register| register(registry))
}

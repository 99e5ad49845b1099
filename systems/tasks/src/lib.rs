//! Tasks: the registration of the protocol `scheduler`, its REST resources, its command, and the programs that compute tasks.

mod commands;
pub mod compute;
mod health;
mod programs;
pub mod rest;

use std::sync::LazyLock;

use clap::Subcommand;
use seedbed_core_tasks::cluster::{Cluster, Record};
use seedbed_loop_tasks as _; // Only a crate that is named lends its optimised code.
use seedbed_real::Registration;
use seedbed_real::commands::{Cli, Commands, Done, Heading};
use seedbed_real::deploy::{LogHook, Operations, ServiceWatch};
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::{LogAccess, ReplicatedLog};

/// The script that adds this system's views to the page of a cloud.
pub const VIEWS: &str = include_str!("page.js");

/// The REST resource for the members of the log.
const VOTERS: &str = "/api/v1/hubs/voters";

static LOG: LazyLock<ReplicatedLog> = LazyLock::new(|| {
    let log_record = |record| match record {
        Record::Log(record) => Some(record),
        _ => None,
    };
    LogAccess::<Cluster, _>::embedded(log_record).at(VOTERS)
});

/// Adds `scheduler` to a registry.
#[must_use]
#[inline(never)] // Otherwise, each crate that calls this compiles the engines again.
pub fn register(registry: Registry) -> Registry {
    Registration::default()
        .programs(programs::HOOKS)
        .resources(rest::resources())
        .views(VIEWS)
        .jobs(rest::services())
        .operations(&HubOperations)
        .alias("tasks")
        .add_to(registry, "scheduler")
}

/// The commands of this system.
#[derive(Debug, Subcommand)]
#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
pub enum Command {
    Task(commands::Tasks),
}

impl Commands for Command {
    const HEADING: Heading = Heading::Services;

    fn execute(self, _: &Cli) -> Done {
        match self {
            Self::Task(command) => command.execute(),
        }
    }
}

struct HubOperations;

impl Operations for HubOperations {
    fn log(&self) -> Option<&dyn LogHook> {
        Some(&*LOG)
    }

    fn has_hubs(&self) -> bool {
        true
    }

    fn watch(&self) -> Option<Box<dyn ServiceWatch>> {
        Some(Box::new(health::HubWatch::default()))
    }

    fn flags_in_a_cloud(&self) -> &'static [&'static str] {
        &["any_hub"]
    }

    fn kept_parameter(&self) -> Option<seedbed_real::deploy::KeptParameter> {
        Some(seedbed_real::deploy::KeptParameter { name: "validation", flag: "keeps_validation" })
    }

    fn needs_revoked_voters(&self) -> bool {
        false
    }

    /// The quorums of the hubs come from their log, and not from this list.
    fn forgets_revoked_members(&self) -> bool {
        true
    }
}

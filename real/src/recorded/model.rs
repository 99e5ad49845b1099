//! The model version of a recorded run. A recording stores it as a comment after its parameters.

use seedbed_transport::recording::About;

const PREFIX: &str = "# model: ";

/// Before recordings named their model, these protocols had the same configuration for all seeds.
const ONCE_UNSEEDED: [&str; 4] = ["districloud", "documents", "scheduler", "tasks"];

/// The parameters of a recording that this version makes.
pub(crate) fn after_params(params: &str) -> String {
    format!("{params}\n{PREFIX}{}", seedbed_sim::MODEL_VERSION)
}

/// The seed that has drawn the configuration of the recorded nodes, if one has.
pub(super) fn seed_of_config(about: &About) -> Option<u64> {
    let names_model = about.params.lines().any(|line| line.starts_with(PREFIX));
    if names_model || !ONCE_UNSEEDED.contains(&about.protocol.as_str()) {
        about.seed_of_nodes()
    } else {
        None
    }
}

//! The custom policies of a recording. It stores them as comments after its parameters, and its seeds before them.

use seedbed_contract::policy::{Identity, Policies};
use seedbed_runner::scenario::PolicySpec;
use seedbed_transport::recording::About;

const PREFIX: &str = "# policy: ";

/// The parameters of a recording with these policies.
pub(crate) fn after_params(mut params: String, policies: &Policies) -> String {
    for identity in policies.identities() {
        params += &format!(
            "\n{PREFIX}{}",
            serde_json::to_string(identity).expect("an identity can be written as JSON")
        );
    }
    params
}

/// The `[policy]` that replays a recording.
pub(crate) fn spec(about: &About) -> Result<PolicySpec, String> {
    let spec = PolicySpec::of(&identities(about)?);
    // `whatif` puts the table into a scenario, and a recording must not select code.
    spec.refuse_guests().map_err(|problem| problem.to_string())?;
    Ok(spec)
}

/// Checks that a recording was made with these policies.
pub(super) fn check(about: &About, policies: &Policies) -> Result<(), String> {
    let recorded = identities(about)?;
    if recorded.iter().eq(policies.identities()) {
        return Ok(());
    }
    Err(format!(
        "the recording was made with {}, and cannot run with {}",
        listed(recorded.iter()),
        listed(policies.identities())
    ))
}

fn identities(about: &About) -> Result<Vec<Identity>, String> {
    let read = |json: &str| {
        serde_json::from_str(json).map_err(|error| format!("a recorded policy is invalid: {error}"))
    };
    about.params.lines().filter_map(|line| line.strip_prefix(PREFIX)).map(read).collect()
}

fn listed<'a>(identities: impl Iterator<Item = &'a Identity>) -> String {
    let all: Vec<String> = identities.map(|identity| format!("the {identity}")).collect();
    if all.is_empty() { "built-in policies".into() } else { all.join(" and ") }
}

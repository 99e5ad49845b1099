//! What a running cloud calls its services. One that is named after its protocol answers to both names of that protocol.

use std::collections::BTreeMap;

use seedbed_runner::registry::Registry;

use super::client::Endpoint;

/// The cloud's name for the service that a user calls `name`. A service with exactly that name wins.
///
/// # Errors
/// If the node must be asked, and does not answer.
pub fn resolve(endpoint: &Endpoint, name: &str, registry: &Registry) -> anyhow::Result<String> {
    let Some(other) = registry.other_name(name) else { return Ok(name.to_owned()) };
    let protocols = protocols(endpoint)?;
    let is_other = protocols.get(other).is_some_and(|protocol| protocol == registry.stored_name(name));
    Ok(if is_other && !protocols.contains_key(name) { other } else { name }.to_owned())
}

/// The protocols of a node, by the names of its services.
///
/// # Errors
/// If the node does not answer.
pub fn protocols(endpoint: &Endpoint) -> anyhow::Result<BTreeMap<String, String>> {
    let response = endpoint.client()?.get("/api/v1/whoami")?;
    let services = response["services"].as_array().into_iter().flatten();
    Ok(services
        .filter_map(|it| Some((it["name"].as_str()?.to_owned(), it["protocol"].as_str()?.to_owned())))
        .collect())
}

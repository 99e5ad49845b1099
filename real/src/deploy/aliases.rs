//! The aliases of protocols in cluster and node files. They are resolved when a file is read, so nodes never see them.
//!
//! The name of a service is stored, too: in its folder, its frames and its grants. A service that is named after its protocol
//! answers to both of the protocol's names, and keeps the one that its data have.

use seedbed_contract::settings::{Node, Problem, Problems, Spanned};
use seedbed_contract::users;
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;

use super::ServiceTable;

/// Replaces the aliases in what has been read from `document` by stored names.
pub(super) fn resolve(
    protocol: &mut Spanned<String>,
    services: &mut ServiceTable,
    document: &Document,
    registry: &Registry,
) {
    for name in services.values_mut().map(|service| &mut service.protocol).chain([protocol]) {
        name.value = registry.stored_name(&name.value).to_owned();
    }
    // In a table without `protocol`, the name is that of the protocol. The service that keeps users has no choice of name.
    rename(services, registry, |name, other| {
        let is_implied = service_in(document, name).is_some_and(|table| protocol_of(table).is_none());
        other == registry.stored_name(name) && (is_implied || other == users::SERVICE)
    });
}

/// Gives services the names under which they already have data. `has_data` takes the names of a service and of its protocol.
pub(super) fn keep_names(
    services: &mut ServiceTable,
    registry: &Registry,
    has_data: impl Fn(&str, &str) -> bool,
) {
    rename(services, registry, |name, other| {
        let protocol = registry.stored_name(name);
        !has_data(name, protocol) && has_data(other, protocol)
    });
}

/// Refuses the services that [`keep_names`] would rename. A single node must not decide that by its own disk: another node with
/// the same file and an empty disk would use the other name, and their frames would not match.
pub(super) fn check_names(
    services: &ServiceTable,
    registry: &Registry,
    has_data: impl Fn(&str, &str) -> bool,
) -> Problems {
    let mut stored = services.clone();
    keep_names(&mut stored, registry, has_data);
    let mut problems = Problems::default();
    for (name, service) in stored.iter().filter(|(name, _)| !services.contains_key(*name)) {
        let message = format!("this node stores the service under the name `{name}`");
        let help = format!(
            "on all nodes, name its table `[service.{name}]`, with `protocol = \"{}\"`",
            service.protocol.value
        );
        problems.push(Problem::new(service.protocol.span, message).help(help));
    }
    problems
}

/// Gives each service that is named after its protocol the other name, if `is_wanted(name, other)`.
fn rename(services: &mut ServiceTable, registry: &Registry, is_wanted: impl Fn(&str, &str) -> bool) {
    let names: Vec<String> = services.keys().cloned().collect();
    for name in &names {
        // If the file has both names, both stay: `service::check` refuses two services of one protocol.
        if let Some(other) = registry.other_name(name)
            && services[name].protocol.value == registry.stored_name(name)
            && !services.contains_key(other)
            && is_wanted(name, other)
            && let Some(service) = services.remove(name)
        {
            services.insert(other.to_owned(), service);
        }
    }
}

/// Applies `--set`. A key `service.NAME` reaches the service that the file has under the protocol's other name.
pub(super) fn set(
    document: &mut Document,
    sets: &[(String, String)],
    registry: &Registry,
) -> Result<(), Report> {
    // A later argument may give the name a protocol of its own, which makes it a new service.
    let mut literal = document.clone();
    for (key, value) in sets {
        // The second pass reports a wrong argument.
        let _ = literal.set(key, value);
    }
    let is_named_after_protocol = |document: &Document, name: &str| {
        service_in(document, name).is_some_and(|table| {
            registry.stored_name(protocol_of(table).unwrap_or(name)) == registry.stored_name(name)
        })
    };
    for (key, value) in sets {
        let mut parts: Vec<&str> = key.split('.').collect();
        if let ["service", name, ..] = parts[..]
            && let Some(other) = registry.other_name(name)
            && service_in(document, name).is_none()
            && is_named_after_protocol(document, other)
            && is_named_after_protocol(&literal, name)
        {
            parts[1] = other;
        }
        document.set(&parts.join("."), value)?;
    }
    Ok(())
}

fn service_in<'a>(document: &'a Document, name: &str) -> Option<&'a Node> {
    document.root().table()?.find("service")?.table()?.find(name)
}

fn protocol_of(service: &Node) -> Option<&str> {
    service.table()?.find("protocol")?.text()
}

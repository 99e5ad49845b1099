//! What this crate keeps in the folder of a node, and reads from its `NODE.toml`.

use seedbed_contract::settings::{Node, Table, Value};
use seedbed_real::deploy::{NodeFile, Service, ServiceTable};

pub(crate) const NODE_FILE: &str = "NODE.toml";
/// The private key of the cloud's certificate authority, encrypted with the secret of the members.
pub(crate) const AUTHORITY: &str = "authority";
/// On the first machine: the services whose logs it has begun.
pub(crate) const FOUNDED: &str = "founded";
/// On a machine that has joined: it is still to find out whether the cloud needs its vote.
pub(crate) const SEEKS_VOTE: &str = "seeks-vote";
/// In the node's data: the audit log.
pub(crate) const AUDIT: &str = "audit";

pub(crate) const DOCUMENTS: &str = "documents";
pub(crate) const SCHEDULER: &str = "scheduler";

/// The text of a parameter of the service with this protocol.
pub(crate) fn parameter<'a>(file: &'a NodeFile, protocol: &str, name: &str) -> Option<&'a str> {
    let service = file.service.values().find(|service| service.protocol.value == protocol)?;
    service.params.as_ref()?.table()?.find(name)?.text()
}

/// The secret from which the keys of users follow, if the cloud has users.
pub(crate) fn members_secret(file: &NodeFile) -> Option<&str> {
    parameter(file, seedbed_core_users::NAME, "secret")
}

pub(crate) fn service_with<'a>(services: &'a mut ServiceTable, protocol: &str) -> Option<&'a mut Service> {
    services.values_mut().find(|service| service.protocol.value == protocol)
}

pub(crate) fn has_parameter(service: &Service, name: &str) -> bool {
    service.params.as_ref().and_then(Node::table).is_some_and(|table| table.find(name).is_some())
}

/// Sets a parameter, or with none removes it.
pub(crate) fn set_parameter(service: &mut Service, name: &str, value: Option<Value>) {
    let params = service.params.get_or_insert_with(|| Node::unwritten(Value::Table(Table::default())));
    if let Value::Table(table) = &mut params.value {
        table.remove(name);
        if let Some(value) = value {
            table.insert(name, params.span, Node::unwritten(value));
        }
    }
}

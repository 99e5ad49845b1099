//! The services of a cloud, as the files of clusters and nodes have them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Span, Spanned, Table, Value};
use seedbed_contract::users;
use seedbed_runner::registry::Registry;
use seedbed_transport::http::{CLUSTER, Cloud};

use super::node::check_protocol;

const SERVICES_MAX: usize = 16;
const NAME_MAX: usize = 32;

settings! {
    /// One service of a cloud. Every node runs it, with a log and a folder of its own.
    pub struct Service {
        /// The protocol of the service: see `seedbed list`.
        pub protocol: Spanned<String>;
        /// Parameters of the protocol.
        pub params: Option<Node> = None;
    }
}

/// The services of a cloud, by their names.
///
/// A table without `protocol` runs the protocol of its name, and its other keys are parameters.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceTable(BTreeMap<String, Service>);

impl std::ops::Deref for ServiceTable {
    type Target = BTreeMap<String, Service>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl std::ops::DerefMut for ServiceTable {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl Setting for ServiceTable {
    fn shape() -> Shape {
        BTreeMap::<String, Service>::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let Some(table) = node.table() else { return Setting::read(node, problems).map(Self) };
        let mut entries = table.entries().to_vec();
        for entry in &mut entries {
            if let Value::Table(service) = &mut entry.node.value {
                spell_out(service, &entry.key, entry.span);
            }
        }
        Setting::read(&Node { span: node.span, value: Value::Table(Table::from_entries(entries)) }, problems)
            .map(Self)
    }

    fn write(&self) -> Option<Value> {
        self.0.write()
    }
}

/// Leaves just the keys `protocol` and `params`.
fn spell_out(service: &mut Table, name: &str, span: Span) {
    let protocol = service.remove("protocol").unwrap_or(Node { span, value: Value::Text(name.into()) });
    let mut params = service.remove("params");
    for entry in std::mem::take(service).entries() {
        if let Value::Table(table) =
            &mut params.get_or_insert(Node { span, value: Value::Table(Table::default()) }).value
        {
            table.insert(&entry.key, entry.span, entry.node.clone());
        }
    }
    service.insert("protocol", span, protocol);
    params.into_iter().for_each(|params| service.insert("params", span, params));
}

/// A protocol that the nodes of a cluster run: its only one, or a service.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    /// Its name in the cloud, if it is a service.
    pub service: Option<&'a str>,
    /// The name of the protocol.
    pub protocol: &'a str,
    /// Its parameters, as the file has them.
    pub params: Option<&'a Node>,
}

impl<'a> Run<'a> {
    fn all(
        protocol: &'a str,
        params: Option<&'a Node>,
        services: &'a ServiceTable,
    ) -> impl Iterator<Item = Self> {
        let only = services.is_empty().then_some(Self { service: None, protocol, params });
        let services = services.iter().map(|(name, service)| Self {
            service: Some(name),
            protocol: &service.protocol.value,
            params: service.params.as_ref(),
        });
        only.into_iter().chain(services)
    }

    /// What messages call it.
    pub(super) fn name(self) -> &'a str {
        self.service.unwrap_or(self.protocol)
    }

    pub(super) fn has_cluster_key(self, registry: &Registry) -> bool {
        registry.find(self.protocol).and_then(|entry| entry.secret()) == Some(super::CLUSTER_KEY_PARAMETER)
    }

    /// The secret of the members, if the protocol has one and the parameters hold it.
    #[must_use]
    pub fn secret(self, registry: &Registry) -> Option<String> {
        let key = registry.find(self.protocol)?.secret()?;
        let params = registry.params(self.protocol, self.params);
        Some(params.table()?.find(key)?.text()?.to_owned())
    }
}

impl super::ClusterFile {
    pub(super) fn protocols(&self) -> impl Iterator<Item = Run<'_>> {
        Run::all(&self.protocol.value, self.params.as_ref(), &self.service)
    }
}

impl super::NodeFile {
    pub(super) fn protocols(&self) -> impl Iterator<Item = Run<'_>> {
        Run::all(&self.protocol.value, self.params.as_ref(), &self.service)
    }

    pub(super) fn has_users(&self) -> bool {
        self.service.contains_key(users::SERVICE)
    }
}

/// The protocol of a file that names none.
pub(super) fn cloud() -> Spanned<String> {
    String::from(Cloud::PROTOCOL).into()
}

/// The folder of a service, in the data of its node.
pub(super) fn folder(data: &Path, name: &str) -> PathBuf {
    data.join("services").join(name)
}

/// The number in the frames of a service, never 0. It does not depend on the other services, which may differ for a while.
pub(super) fn number(name: &str, protocol: &str) -> u16 {
    (crc32c::crc32c(format!("{name} {protocol}").as_bytes()) as u16).max(1)
}

/// Checks what a file lets its nodes run: one protocol, or services.
pub(super) fn check(
    (protocol, params): (&Spanned<String>, Option<&Node>),
    services: &ServiceTable,
    nodes: u32,
    registry: &Registry,
    problems: &mut Problems,
) {
    let is_cloud = protocol.value == Cloud::PROTOCOL;
    if services.is_empty() && is_cloud && registry.find(protocol).is_none() {
        let problem = Problem::new(protocol.span, "missing key `protocol`");
        return problems.push(problem.expected("a protocol of `seedbed list`, or tables `[service.NAME]`"));
    }
    if services.is_empty() {
        return check_protocol(protocol, params, nodes, registry, problems);
    }
    if !is_cloud || params.is_some() {
        let span = params.filter(|_| is_cloud).map_or(protocol.span, |params| params.span);
        let problem = Problem::new(span, "a cluster with services has no protocol or parameters of its own");
        problems.push(problem.help("write them in `[service.NAME]` and `[service.NAME.params]`"));
    }
    for (nth, (name, Service { protocol, params })) in services.iter().enumerate() {
        check_protocol(protocol, params.as_ref(), nodes, registry, problems);
        if nth == SERVICES_MAX {
            return problems
                .push(Problem::new(protocol.span, format!("a cloud has at most {SERVICES_MAX} services")));
        }
        if let Some(message) = wrong_name(name, protocol).or_else(|| clash(name, protocol, services)) {
            problems.push(Problem::new(protocol.span, message));
        }
    }
}

fn wrong_name(name: &str, protocol: &str) -> Option<String> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_valid = name.starts_with(is_plain) && name.chars().all(|letter| is_plain(letter) || letter == '-');
    if !is_valid || name.len() > NAME_MAX || name == CLUSTER {
        return Some(format!(
            "a service cannot be called `{name}`: expected up to {NAME_MAX} of a to z, 0 to 9 and `-`, other than `{CLUSTER}`"
        ));
    }
    ((name == users::SERVICE) != (protocol == users::SERVICE))
        .then(|| "the service that keeps users has both the name and the protocol `access`".into())
}

/// What is wrong between a service and one before it.
fn clash(name: &str, protocol: &str, services: &ServiceTable) -> Option<String> {
    services.iter().take_while(|(other, _)| *other != name).find_map(|(other, service)| {
        if service.protocol.value == protocol {
            return Some(format!(
                "the service `{other}` runs `{protocol}` already: both would have the same routes"
            ));
        }
        (number(name, protocol) == number(other, &service.protocol))
            .then(|| format!("the names `{name}` and `{other}` have the same hash: choose another one"))
    })
}

/// Without a secret, anybody could compute the keys of all users.
pub(super) fn check_secret(services: &ServiceTable, registry: &Registry, problems: &mut Problems) {
    let Some(service) = services.get(users::SERVICE) else { return };
    let params = registry.params(users::SERVICE, service.params.as_ref());
    let secret = params.table().and_then(|table| table.find("secret")?.text());
    if secret.is_none_or(|secret| secret.len() < users::SECRET_MIN) {
        let problem = Problem::new(service.protocol.span, "the service `access` needs `params.secret`");
        problems.push(
            problem
                .expected(format!("at least {} random characters, the same on all nodes", users::SECRET_MIN)),
        );
    }
}

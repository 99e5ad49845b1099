//! What the host of a URL may be: a node, a class, or a loopback address.

use std::net::{Ipv4Addr, SocketAddrV4};

use seedbed_contract::NodeId;
use seedbed_contract::settings::nearest;
use seedbed_runner::registry::servers::NodeSpec;

use super::request::Url;

#[derive(Debug, Default)]
pub(crate) struct Directory(Vec<Entry>);

#[derive(Debug)]
struct Entry {
    node: NodeId,
    name: String,
    class: String,
    address: Ipv4Addr,
    has_program: bool,
}

impl Entry {
    fn answers_to(&self, host: &str) -> bool {
        let is_it = |name: &str| name.eq_ignore_ascii_case(host);
        is_it(&self.name) || is_it(&self.node.to_string()) || host.parse() == Ok(self.address)
    }
}

impl Directory {
    pub(crate) fn add(&mut self, spec: &NodeSpec, address: Ipv4Addr, has_program: bool) {
        let (name, class) = (spec.name.clone(), spec.class.clone());
        self.0.push(Entry { node: spec.node, name, class, address, has_program });
    }

    /// The nodes without a program.
    pub(crate) fn clients(&self) -> Vec<NodeId> {
        self.0.iter().filter(|entry| !entry.has_program).map(|entry| entry.node).collect()
    }

    pub(super) fn resolve(&self, url: &Url) -> Option<SocketAddrV4> {
        let ip = match self.0.iter().find(|entry| entry.answers_to(&url.host)) {
            Some(entry) => entry.address,
            None if url.host.eq_ignore_ascii_case("localhost") => Ipv4Addr::LOCALHOST,
            None => url.host.parse().ok().filter(|ip: &Ipv4Addr| matches!(ip.octets(), [127, 0, ..]))?,
        };
        Some(SocketAddrV4::new(ip, url.port))
    }

    /// The hosts that a URL of a scenario stands for: its own, or those of a class.
    pub(super) fn hosts_of(&self, url: &Url) -> Result<Vec<String>, String> {
        let host = &url.host;
        let servers = || self.0.iter().filter(|entry| entry.has_program);
        if self.0.iter().any(|entry| !entry.has_program && (entry.answers_to(host) || entry.class == *host)) {
            return Err(format!("`{host}` has no program: it is a client of the load"));
        }
        if self.resolve(url).is_some() {
            return Ok(vec![host.clone()]);
        }
        let members: Vec<String> =
            servers().filter(|entry| entry.class == *host).map(|it| it.name.clone()).collect();
        if !members.is_empty() {
            return Ok(members);
        }
        let names = servers().flat_map(|entry| [entry.name.as_str(), &entry.class]);
        let advice = nearest(host, names).map_or_else(
            || "Requests never leave the simulation".into(),
            |name| format!("There is `{name}`"),
        );
        Err(format!("`{host}` is neither a node nor a class with nodes. {advice}"))
    }
}

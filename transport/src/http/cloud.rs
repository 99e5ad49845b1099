//! Several services of one node behind one HTTP API.

use futures_util::future::BoxFuture;
use serde_json::Value;

use super::events::EventLog;
use super::{Cut, Faults, Figure, Health, HostedNode, Keys, Node, NodeError, ServiceStatus, Status};

/// Metrics whose names begin so describe the whole node: all services have the same values.
const OF_THE_NODE: [&str; 8] = [
    "process_",
    "seedbed_link_",
    "seedbed_events_total",
    "seedbed_events_unwritten",
    "seedbed_disk_available",
    "seedbed_disk_size",
    "seedbed_disk_hangs",
    "seedbed_replication_stalled",
];

/// A node with several services. They share its link, its keys and its events.
pub struct Cloud {
    /// The services with their names: one at least.
    pub services: Vec<(String, HostedNode)>,
    /// The keys of the cluster.
    pub keys: Box<dyn Keys>,
}

impl std::fmt::Debug for Cloud {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cloud").field("services", &self.services).finish_non_exhaustive()
    }
}

impl Cloud {
    /// What a cloud has in the place of a protocol's name.
    pub const PROTOCOL: &str = "cloud";

    /// A service that can tell of what all share. One that has ended hears no news of links.
    fn any(&self) -> &HostedNode {
        let running = self.services.iter().find(|(_, service)| service.observed.is_up());
        &running.unwrap_or(&self.services[0]).1
    }
}

impl Node for Cloud {
    fn status(&self) -> Status {
        let mut all = Status {
            protocol: Self::PROTOCOL.into(),
            unready: self.unready(),
            role: String::new(),
            facts: Default::default(),
            steps: 0,
            ..self.any().status()
        };
        (all.disk.recovered, all.disk.written, all.disk.checkpoints) = (0, 0, 0);
        // A member without a key has left permanently.
        let members = self.keys.members().members;
        all.links.retain(|link| members.get(&link.peer).is_none_or(|member| !member.keys.is_empty()));
        for (name, service) in &self.services {
            let Status { protocol, up, unready, role, facts, steps, disk, .. } = service.status();
            let role = match up {
                false => "down".into(),
                true if role.is_empty() => "up".into(),
                true => role,
            };
            all.steps += steps;
            all.disk.recovered += disk.recovered;
            all.disk.written += disk.written;
            all.disk.checkpoints += disk.checkpoints;
            all.facts.insert(name.clone(), role.clone());
            all.services.push(ServiceStatus { name: name.clone(), protocol, role, unready, facts });
        }
        all
    }

    fn unready(&self) -> Option<String> {
        let of_service = |(name, service): &(String, HostedNode)| match service.observed.is_up() {
            true => Some(format!("{name}: {}", service.unready()?)),
            false => Some(format!("{name}: the service does not run; see the log of the node")),
        };
        let of_node =
            self.keys.refusal().map(Into::into).or_else(|| self.any().observed.findings().hung_disk);
        of_node.or_else(|| self.services.iter().find_map(of_service))
    }

    fn health(&self) -> Health {
        self.any().health()
    }

    fn cluster(&self) -> Vec<Value> {
        self.any().cluster_with(&self.status())
    }

    fn events(&self) -> &EventLog {
        self.any().events()
    }

    fn figures(&self) -> Vec<Figure> {
        let is_shared = |figure: &Figure| OF_THE_NODE.iter().any(|start| figure.name.starts_with(start));
        let mut figures = self.any().figures();
        figures.retain(is_shared);
        for (name, service) in &self.services {
            let own = service.figures().into_iter().filter(|figure| !is_shared(figure));
            figures.extend(own.map(|figure| figure.with("service", name)));
        }
        figures
    }

    fn command(&self, _: Value) -> BoxFuture<'_, Result<Value, NodeError>> {
        let detail = format!("name the `service` that is to get the command: {}", self.services().join(", "));
        Box::pin(std::future::ready(Err(NodeError::Unreadable(detail))))
    }

    fn has_faults(&self) -> bool {
        self.any().has_faults()
    }

    fn faults(&self, faults: &Faults) -> Result<Vec<Cut>, NodeError> {
        self.services.iter().try_fold(Vec::new(), |_, (_, service)| service.faults(faults))
    }

    fn keys(&self) -> Option<&dyn Keys> {
        Some(&*self.keys)
    }

    fn services(&self) -> Vec<&str> {
        self.services.iter().map(|(name, _)| name.as_str()).collect()
    }

    fn service(&self, name: &str) -> Option<&dyn Node> {
        Some(&self.services.iter().find(|(known, _)| known == name)?.1)
    }
}

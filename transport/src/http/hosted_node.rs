//! A node that runs on a host, as the HTTP server sees it.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use data_encoding::BASE64;
use futures_util::future::BoxFuture;
use seedbed_contract::{Gauge, GaugeValue, NodeId, Subject, Time};
use seedbed_sort::ColdSort;
use serde_json::Value;
use tokio::sync::watch;

use super::app_state::AppState;
use super::error::NodeError;
use super::events::{EventLog, NodeView};
use super::figure::Figure;
use super::health::{Health, Room};
use super::keys::Keys;
use super::lanes::Lanes;
use super::node::{Cut, DiskStatus, Faults, LinkStatus, Node, Status, Way};
use super::process;
use super::resources::{Resources, Routes};
use super::summary;
use super::verdict::{Leadership, Verdict};
use crate::host::{self, Handle, LifeHandle};
use crate::link::fault_injection::{self, Cuts};
use crate::link::{Count, Counters, Peers};

/// How many of the last events a status shows.
const EVENTS_SHOWN: usize = 10;

/// One life of a node, and what is known about it.
pub struct HostedNode {
    /// Its names.
    pub about: About,
    /// Its life.
    pub life: LifeHandle,
    /// What its protocol takes and answers: see [`typed_api`].
    pub api: Box<dyn TypedApi>,
    /// What its [`Observer`](super::events::Observer) sees.
    pub observed: NodeView,
    /// What its observer tells.
    pub events: EventLog,
    /// What its link tells, if that was given it.
    pub lanes: Lanes,
    /// What its link counts, if it does.
    pub counters: Option<Arc<Counters>>,
    /// Where links are cut, if its configuration allows that over HTTP.
    pub cuts: Option<Cuts>,
    /// Whoever knows the keys of its cluster, if it has any.
    pub keys: Option<Box<dyn Keys>>,
    /// The folder of its data, if it has one.
    pub data: Option<PathBuf>,
    /// Its peers, if they tell of themselves.
    pub peers: Option<Peers>,
}

/// The part of a node's API that depends on its protocol's types. All else is compiled once for all
/// protocols.
pub trait TypedApi: Any + Send + Sync {
    /// Gives the node a command as JSON, and waits for the reply.
    fn command(&self, command: Value) -> BoxFuture<'_, Result<Value, NodeError>>;
    /// The REST resources of its protocol.
    fn routes(&self, durable: &watch::Receiver<u64>, app: &AppState) -> Routes;
}

/// The API of a node of protocol `P`, with the REST resources that this has.
pub fn typed_api<P: Subject>(handle: Handle<P>, resources: Option<Resources<P>>) -> Box<dyn TypedApi> {
    Box::new(ApiOf { handle, resources, is_of_scenario: false })
}

/// The API of a node that runs for a scenario. It takes all commands, and each command and reply is a [`scenario_value`].
pub fn scenario_api<P: Subject>(handle: Handle<P>) -> Box<dyn TypedApi> {
    Box::new(ApiOf { handle, resources: None, is_of_scenario: true })
}

/// A value in the encoding of recordings, as a text in Base64. Plain JSON cannot hold every value, such as a map with pairs as keys.
pub fn scenario_value(value: &impl serde::Serialize) -> Value {
    // The reader refuses the empty text, unless the value has no content.
    BASE64.encode(&postcard::to_vec(value).unwrap_or_default()).into()
}

/// The value behind a [`scenario_value`].
#[must_use]
pub fn value_of_scenario<T: serde::de::DeserializeOwned>(text: &Value) -> Option<T> {
    postcard::from_bytes(&BASE64.decode(text.as_str()?.as_bytes()).ok()?).ok()
}

struct ApiOf<P: Subject> {
    handle: Handle<P>,
    resources: Option<Resources<P>>,
    is_of_scenario: bool,
}

impl<P: Subject> TypedApi for ApiOf<P> {
    fn command(&self, command: Value) -> BoxFuture<'_, Result<Value, NodeError>> {
        Box::pin(async move {
            let limit = self.handle.cap_timeout(std::time::Duration::MAX);
            if self.is_of_scenario {
                let unreadable =
                    || NodeError::Unreadable("this node takes only the commands of its scenario".into());
                let command = value_of_scenario(&command).ok_or_else(unreadable)?;
                return Ok(scenario_value(&self.handle.send_command(limit, command).await?));
            }
            let command = serde_json::from_value(command).map_err(|error| {
                NodeError::Unreadable(format!("invalid command for this protocol: {error}"))
            })?;
            if (P::declarations().is_only_for_scenarios)(&command) {
                let reason = "this command exists only for scenarios: use the commands or REST resources of the service";
                return Err(NodeError::Unreadable(reason.into()));
            }
            let reply = self.handle.send_command(limit, command).await?;
            Ok(super::events::value(&reply))
        })
    }

    fn routes(&self, durable: &watch::Receiver<u64>, app: &AppState) -> Routes {
        self.resources.map_or_else(Routes::default, |own| own.bind(&self.handle, durable, app))
    }
}

/// The names of a node.
#[derive(Clone, Debug, Default)]
pub struct About {
    /// Its number.
    pub node: NodeId,
    /// What people call it.
    pub name: String,
    /// What its system is called.
    pub cluster: String,
    /// What it runs.
    pub protocol: String,
}

impl fmt::Debug for HostedNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HostedNode").field("about", &self.about).finish_non_exhaustive()
    }
}

impl Node for HostedNode {
    fn status(&self) -> Status {
        let snapshot = self.observed.snapshot();
        let facts = snapshot.facts.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let room = self.observed.findings().room.or_else(|| process::room(self.data.as_deref()?));
        let Room { size: size_bytes, available: available_bytes } = room.unwrap_or_default();
        Status {
            node: self.about.node,
            name: self.about.name.clone(),
            cluster: self.about.cluster.clone(),
            protocol: self.about.protocol.clone(),
            version: env!("CARGO_PKG_VERSION").into(),
            up: snapshot.up,
            unready: self.unready(),
            life: snapshot.life,
            since: snapshot.since.map(|(wall, _)| humantime::format_rfc3339_millis(wall).to_string()),
            uptime_ns: u64::try_from(self.observed.uptime().as_nanos()).unwrap_or(u64::MAX),
            steps: snapshot.steps,
            role: snapshot.role.into(),
            facts,
            links: self.links(&snapshot.links, snapshot.members.as_ref()),
            members: snapshot.members,
            disk: DiskStatus {
                recovered: snapshot.recovered,
                written: snapshot.written,
                checkpoints: snapshot.checkpoints,
                size_bytes,
                available_bytes,
            },
            events: self.events.last(EVENTS_SHOWN),
            services: Vec::new(),
        }
    }

    fn unready(&self) -> Option<String> {
        if let Some(refusal) = self.keys().and_then(Keys::refusal) {
            Some(refusal.into())
        } else if self.observed.is_up() {
            let findings = self.observed.findings();
            // Before its first step, a protocol has not said what it lacks.
            let own = match self.observed.has_stepped() {
                true => self.observed.unready().borrow().clone(),
                false => Some("the node is reading its log".into()),
            };
            let own = own.or_else(|| self.missing_leader(findings.leadership.as_ref()?));
            // A voter knows best whether it has a leader. What other nodes tell changes only its reason.
            findings.hung_disk.or_else(|| own.map(|own| findings.better_reason.unwrap_or(own)))
        } else {
            Some(NodeError::Down.to_string())
        }
    }

    fn health(&self) -> Health {
        self.observed.findings().health
    }

    fn examine(&self) -> BoxFuture<'_, Option<Verdict>> {
        Box::pin(async { self.observed.findings().examiner?(self).await })
    }

    fn cluster(&self) -> Vec<Value> {
        self.cluster_with(&self.status())
    }

    fn events(&self) -> &EventLog {
        &self.events
    }

    fn figures(&self) -> Vec<Figure> {
        let snapshot = self.observed.snapshot();
        let mut figures = vec![
            Figure::gauge(
                "seedbed_up",
                "1 if the node is up, otherwise 0.",
                f64::from(u8::from(snapshot.up)),
            ),
            Figure::gauge(
                "seedbed_ready",
                "1 if the node is ready for requests, otherwise 0.",
                f64::from(u8::from(self.unready().is_none())),
            ),
            Figure::gauge("seedbed_life", "Number of earlier starts of the node.", snapshot.life.0.into()),
            Figure::gauge(
                "seedbed_uptime_seconds",
                "Time since the node started.",
                self.observed.uptime().as_secs_f64(),
            ),
            Figure::gauge("seedbed_node_info", "Always 1. The labels describe the node.", 1.0)
                .with("node", self.about.node.to_string())
                .with("cluster", &self.about.cluster)
                .with("protocol", &self.about.protocol)
                .with("version", env!("CARGO_PKG_VERSION"))
                .with("role", snapshot.role),
            Figure::counter(
                "seedbed_events_total",
                "Recorded events of the node.",
                *self.events.newest().borrow(),
            ),
            Figure::counter(
                "seedbed_events_unwritten_total",
                "Events that could not be written to the event file.",
                self.events.unwritten(),
            ),
        ];
        figures.push(Figure::counter(
            "seedbed_events_routine_total",
            "Events of routine work, which are counted and not kept.",
            snapshot.routine,
        ));
        let passed = snapshot.gauged.map_or(0.0, |(_, at)| at.elapsed().as_secs_f64());
        let told =
            |gauge: &Gauge| figure_of(gauge, snapshot.gauged.map_or(Time::ZERO, |(now, _)| now), passed);
        figures.extend(snapshot.gauges.iter().map(told));
        let counters = self.life.counters();
        figures.extend(of_host(&counters));
        figures.extend(process::figures());
        let findings = self.observed.findings();
        figures.extend(self.data.iter().flat_map(|data| process::disk(data, &findings)));
        figures.extend(of_health(&findings.health));
        for (name, count) in counters.each() {
            figures.push(
                Figure::counter(
                    "seedbed_host_total",
                    "Operations of the host since the node started. They have different units: for sums, use the metrics of \
                     their own, such as seedbed_messages_total.",
                    count,
                )
                .with("what", name),
            );
        }
        for (count, value) in self.counters.iter().flat_map(|counters| counters.all()) {
            figures.extend(of_link(count, value));
        }
        for (peer, up) in snapshot.links {
            let figure = Figure::gauge(
                "seedbed_link_up",
                "1 if the peer is connected, otherwise 0.",
                f64::from(u8::from(up)),
            );
            figures.push(figure.with("peer", peer.to_string()));
        }
        figures
    }

    fn command(&self, command: Value) -> BoxFuture<'_, Result<Value, NodeError>> {
        self.api.command(command)
    }

    fn has_faults(&self) -> bool {
        self.cuts.is_some()
    }

    fn faults(&self, faults: &Faults) -> Result<Vec<Cut>, NodeError> {
        let cuts = self.cuts.as_ref().ok_or(NodeError::NotOffered)?;
        if let Some(cut) = faults.cut.iter().find(|cut| !self.knows(cut.peer)) {
            return Err(NodeError::Unreadable(format!("{} is not a peer of this node", cut.peer)));
        }
        if faults.heal_all {
            cuts.heal_all();
        }
        if faults.clock_jump_ms != 0 {
            self.life.jump(faults.clock_jump_ms.saturating_mul(1_000_000));
        }
        if let Some(is_full) = faults.disk_full {
            self.life.fill_disk(is_full);
        }
        faults.heal.iter().for_each(|cut| cuts.heal(cut.peer, cut.way.into()));
        faults.cut.iter().for_each(|cut| cuts.cut(cut.peer, cut.way.into()));
        Ok(cuts.list().into_iter().map(|(peer, way)| Cut { peer, way: way.into() }).collect())
    }

    fn keys(&self) -> Option<&dyn Keys> {
        self.keys.as_deref()
    }

    fn routes(&self, app: &AppState) -> Routes {
        self.api.routes(&self.observed.durable(), app)
    }
}

impl HostedNode {
    /// The handle of its host, if it runs this protocol.
    #[must_use]
    pub fn handle<P: Subject>(&self) -> Option<Handle<P>> {
        (&*self.api as &dyn Any).downcast_ref::<ApiOf<P>>().map(|api| api.handle.clone())
    }

    /// Why it is not ready, if it has no vote and reaches no leader.
    fn missing_leader(&self, leadership: &Leadership) -> Option<String> {
        let peers = self.peers.as_ref()?;
        leadership.unready(self.observed.role(), || {
            let links = self.observed.snapshot().links;
            let heard = |(node, summary): (NodeId, Arc<[u8]>)| {
                summary::heard(node.0, Some(&summary), links.get(&node) == Some(&true))
            };
            peers.summaries().into_iter().map(heard).collect()
        })
    }

    /// All members at a glance, with this status for the node itself.
    pub(super) fn cluster_with(&self, status: &Status) -> Vec<Value> {
        let told = self.peers.as_ref().map(Peers::summaries).unwrap_or_default();
        let other = |link: &LinkStatus| {
            summary::heard(link.peer.0, told.get(&link.peer).map(|summary| &**summary), link.up)
        };
        let mut nodes: Vec<Value> = status.links.iter().map(other).collect();
        nodes.push(summary::with_health(summary::of(status, None), self.health()));
        for summary in &mut nodes {
            let node = NodeId(summary["node"].as_u64().unwrap_or_default() as u32);
            if let Some(address) = self.peers.as_ref().and_then(|peers| peers.recent_duplicate(node)) {
                summary["duplicate"] = address.into();
            }
        }
        nodes.cold_sort_by_key(|node| node["node"].as_u64());
        nodes
    }

    /// Every peer that was seen or is a member.
    fn links(
        &self,
        seen: &BTreeMap<NodeId, bool>,
        members: Option<&seedbed_contract::Members>,
    ) -> Vec<LinkStatus> {
        let members = members.into_iter().flat_map(|members| members.voters.iter().chain(&*members.others));
        let mut links: BTreeMap<NodeId, LinkStatus> = members
            .chain(seen.keys())
            .filter(|peer| **peer != self.about.node)
            .map(|&peer| (peer, LinkStatus { peer, ..LinkStatus::default() }))
            .collect();
        for (peer, lanes) in self.lanes.all() {
            if let Some(link) = links.get_mut(&peer) {
                link.lanes = lanes;
            }
        }
        for (peer, link) in &mut links {
            link.up = seen.get(peer).copied().unwrap_or(false);
        }
        links.into_values().collect()
    }

    /// Whether it is a member, so that the list of cuts is bounded.
    fn knows(&self, peer: NodeId) -> bool {
        let snapshot = self.observed.snapshot();
        let is_member = |members: &seedbed_contract::Members| {
            members.voters.contains(&peer) || members.others.contains(&peer)
        };
        let is_of_link = self.peers.as_ref().is_some_and(|peers| peers.nodes().contains(&peer));
        is_of_link
            || snapshot.links.contains_key(&peer)
            || snapshot.members.is_some_and(|members| is_member(&members))
    }
}

/// A number that the protocol has told at `now`, `passed` seconds ago.
fn figure_of(gauge: &Gauge, now: Time, passed: f64) -> Figure {
    let &Gauge { name, about, .. } = gauge;
    let figure = match gauge.value {
        GaugeValue::Number(value) if name.ends_with("_total") => Figure::counter(name, about, value),
        GaugeValue::Number(value) => Figure::gauge(name, about, value as f64),
        GaugeValue::Since(at) => Figure::gauge(name, about, now.since(at).as_secs_f64() + passed),
    };
    match &gauge.label {
        Some((label, value)) => figure.with(label, value),
        None => figure,
    }
}

fn of_health(health: &Health) -> [Figure; 2] {
    let hangs = "1 if an operation on the disk of the node does not return, otherwise 0.";
    let stalled = "1 if replication from this node makes no progress, otherwise 0.";
    [
        Figure::gauge("seedbed_disk_hangs", hangs, f64::from(u8::from(health.disk_hangs))),
        Figure::gauge("seedbed_replication_stalled", stalled, f64::from(u8::from(!health.stalls.is_empty()))),
    ]
}

/// What the host has done, in metrics whose sums make sense.
fn of_host(counters: &host::Counters) -> Vec<Figure> {
    let messages = "Messages of the protocol, by direction.";
    let dropped = "Messages that were not sent, by reason.";
    let message =
        |way: &str, count| Figure::counter("seedbed_messages_total", messages, count).with("direction", way);
    let drop = |why: &str, count| {
        Figure::counter("seedbed_messages_dropped_total", dropped, count).with("reason", why)
    };
    let mut figures = vec![
        message("sent", counters.sent),
        message("received", counters.received),
        drop("unconnected", counters.unconnected),
        drop("overflowed", counters.overflowed),
        drop("too_long", counters.too_long),
        Figure::gauge(
            "seedbed_step_longest_seconds",
            "CPU time of the longest step of the protocol since the node started.",
            counters.longest_step.as_secs_f64(),
        ),
        Figure::counter("seedbed_commands_total", "Commands of clients.", counters.commands),
        Figure::counter(
            "seedbed_disk_full_total",
            "Records for which the disk had no room.",
            counters.refused,
        ),
    ];
    let about = "Time that the disk took to sync records.";
    figures.extend(Figure::histogram("seedbed_disk_sync_seconds", about, &[], &counters.sync_durations));
    figures
}

/// A count of the link, together with those of other units, and alone if its sum makes sense.
fn of_link(count: Count, value: u64) -> Vec<Figure> {
    let all = Figure::counter(
        "seedbed_link_total",
        "Operations, frames or bytes of the link since the node started. They have different units: for sums, use \
         seedbed_link_bytes_total or seedbed_link_connections_total.",
        value,
    );
    let (name, about, direction) = match count {
        Count::BytesSent => ("seedbed_link_bytes_total", "Bytes of the link, by direction.", "sent"),
        Count::BytesReceived => ("seedbed_link_bytes_total", "Bytes of the link, by direction.", "received"),
        Count::Connected => ("seedbed_link_connections_total", "Connections with peers, by event.", "made"),
        Count::Disconnected => {
            ("seedbed_link_connections_total", "Connections with peers, by event.", "ended")
        }
        _ => return vec![all.with("what", count.name())],
    };
    let label = if name.ends_with("bytes_total") { "direction" } else { "event" };
    vec![all.with("what", count.name()), Figure::counter(name, about, value).with(label, direction)]
}

impl From<Way> for fault_injection::Way {
    fn from(way: Way) -> Self {
        match way {
            Way::To => Self::To,
            Way::From => Self::From,
            Way::Both => Self::Both,
        }
    }
}

impl From<fault_injection::Way> for Way {
    fn from(way: fault_injection::Way) -> Self {
        match way {
            fault_injection::Way::To => Self::To,
            fault_injection::Way::From => Self::From,
            fault_injection::Way::Both => Self::Both,
        }
    }
}

//! The monitor of a deployed node: it finds a disk that hangs and replication that stalls.
//!
//! A hung disk is the node's own fault, so the node is not ready. A stall may have its cause anywhere, and all nodes may
//! see one at once. So it shows only in the status, and no load balancer drops all nodes for it.

mod disk;
mod probe;
mod replication;
mod services;

use std::io;
use std::time::{Duration, Instant};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{GaugeValue, NodeId};
use seedbed_transport::background_errors::take_background_errors;
use seedbed_transport::http::events::NodeSnapshot;
use seedbed_transport::http::health::Findings;
use seedbed_transport::http::verdict::Verdict;
use seedbed_transport::http::{Health, Stall};
use seedbed_transport::link::Peers;

use self::disk::DiskWatch;
use self::probe::Probe;
use self::replication::{BusyLinks, StallWatch};
use self::services::WatchedService;
use super::{Operations, Site};

/// The time between two looks.
const TICK: Duration = Duration::from_millis(500);
/// No more time counts between two looks. If the process was frozen, its disk and its peers had no chance to act.
const COUNTED_MAX: Duration = Duration::from_secs(1);
/// The metric that says that a log is not ready only because it has no leader.
const LEADERLESS: &str = "seedbed_log_leaderless";

/// Watches a running node.
pub(super) struct Monitor {
    site: Site,
    peers: Peers,
    probe: Probe,
    disk: DiskWatch,
    stalls: StallWatch,
    busy_links: BusyLinks,
    /// In the order of the site's services.
    watched: Vec<WatchedService>,
    /// What it has found at its last look.
    health: Health,
}

impl Monitor {
    pub(super) fn new(site: Site, peers: Peers, operations: &[&dyn Operations]) -> io::Result<Self> {
        let mut disk = DiskWatch::default();
        let mut folders = Vec::new();
        for (_, service) in site.services() {
            let folder = service.data.clone().unwrap_or_default();
            for activity in service.life.disk_activities() {
                disk.add(activity, folder.clone());
            }
            folders.push(folder);
        }
        let probe = Probe::start(folders, &mut disk)?;
        let stalls = StallWatch::default();
        let busy_links = BusyLinks::default();
        let start =
            |(index, operations): (usize, &&dyn Operations)| WatchedService::start(&site, index, *operations);
        let watched = operations.iter().enumerate().map(start).collect();
        Ok(Self { site, peers, probe, disk, stalls, busy_links, watched, health: Health::default() })
    }

    /// Runs until the runtime of the node ends.
    pub(super) async fn run(mut self) {
        let mut looked = Instant::now();
        loop {
            let passed = std::mem::replace(&mut looked, Instant::now()).elapsed();
            self.look(passed.min(COUNTED_MAX));
            take_background_errors().iter().for_each(|error| self.site.log.warn(error));
            tokio::time::sleep(TICK).await;
        }
    }

    fn look(&mut self, passed: Duration) {
        let hung_disk = self.disk.look(passed);
        let services = self.site.services();
        let snapshots: Vec<NodeSnapshot> = services.iter().map(|(_, it)| it.observed.snapshot()).collect();
        let others = self.health_of_others(&snapshots);
        let hung_peers: Vec<NodeId> =
            others.iter().filter(|(_, it)| it.disk_hangs).map(|(node, _)| *node).collect();
        let waiting = self.peers.bulk_lane_stall_times();

        let mut health = Health::default();
        health.disk_hangs = hung_disk.is_some();
        let concerns = self.watched.iter().zip(&snapshots).flat_map(|(it, snapshot)| it.concerns(snapshot));
        health.concern = concerns.reduce(Verdict::and);
        health.link_busy = self.busy_links.look(&waiting, passed);
        if health.disk_hangs || !hung_peers.is_empty() {
            // The disk is the cause, and the status names it. Replication gets its whole time once the disk works again.
            self.stalls = StallWatch::default();
        } else {
            let is_cloud = self.site.plan.is_cloud();
            let backlogs = services.iter().zip(&snapshots).flat_map(|((name, service), snapshot)| {
                replication::backlogs(service.about.node, is_cloud.then_some(*name), snapshot)
            });
            let is_busy = health.link_busy || others.values().any(|other| other.link_busy);
            health.stalls = self.stalls.look(&waiting, backlogs.collect(), passed, is_busy);
        }

        for (index, ((_, service), snapshot)) in services.iter().zip(&snapshots).enumerate() {
            let findings = Findings {
                health: health.clone(),
                hung_disk: hung_disk.clone(),
                better_reason: leaderless_reason(snapshot, &hung_peers),
                room: self.probe.room(index),
                leadership: self.watched[index].leadership.clone(),
                examiner: self.watched[index].examiner,
            };
            service.observed.set_findings(findings);
        }
        self.log_changes(&health, hung_disk.as_deref());
        self.health = health;
    }

    /// What the connected members tell of themselves.
    fn health_of_others(&self, snapshots: &[NodeSnapshot]) -> OrderedMap<NodeId, Health> {
        let is_connected =
            |node: &NodeId| snapshots.iter().any(|it| it.up && it.links.get(node) == Some(&true));
        let summaries = self.peers.summaries().into_iter().filter(|(node, _)| is_connected(node));
        summaries.filter_map(|(node, summary)| Some((node, serde_json::from_slice(&summary).ok()?))).collect()
    }

    fn log_changes(&self, health: &Health, hung_disk: Option<&str>) {
        let log = &self.site.log;
        let before = &self.health;
        match (before.disk_hangs, hung_disk) {
            (false, Some(reason)) => log.warn(format_args!("not ready: {reason}")),
            (true, None) => log.info("the disk works again"),
            (false, None) | (true, Some(_)) => {}
        }
        let describe =
            |stall: &Stall| stall.describe(self.site.roster_service.node(), |node| node.to_string());
        for stall in health.stalls.iter().filter(|stall| !before.stalls.contains(stall)) {
            log.warn(describe(stall));
        }
        if health.stalls.is_empty() && !before.stalls.is_empty() {
            log.info("the stall of replication is over");
        }
    }
}

/// A voter whose disk hangs casts no vote. The log itself cannot tell that from a voter that it does not reach.
fn leaderless_reason(snapshot: &NodeSnapshot, hung_peers: &[NodeId]) -> Option<String> {
    let is_leaderless =
        snapshot.gauges.iter().any(|it| it.name == LEADERLESS && it.value == GaugeValue::Number(1));
    if !is_leaderless {
        return None;
    }
    let (last, others) = hung_peers.split_last()?;
    let others: Vec<String> = others.iter().map(ToString::to_string).collect();
    Some(match others.as_slice() {
        [] => format!("there is no leader, and the disk of {last} hangs"),
        _ => format!("there is no leader, and the disks of {} and {last} hang", others.join(", ")),
    })
}

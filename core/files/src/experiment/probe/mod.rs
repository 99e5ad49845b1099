//! Watches the store from outside. It judges by what the disks really hold, not by what the nodes believe.

mod availability;
mod cases;
mod conditions;
pub(crate) mod ledger;
mod losses;
mod needed;
mod outage;
mod rebuilding;
mod space;
mod write_offs;

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    BlobId, BlobState, Check, CommandId, Directions, Findings, Metric, NodeId, Observation, Probe, RunEvent,
    Stopwatch, Time, View,
};
use seedbed_core_log::LogProbe;

use self::availability::Availability;
use self::cases::Cases;
use self::conditions::Conditions;
use self::outage::Outage;
use self::rebuilding::Rebuilding;
use self::space::Space;
use super::tally::{DOWNLOAD_FAILED, DOWNLOADS, Tally, Transfer, TransferEnd, UPLOAD_FAILED, UPLOADS};
use super::workload::content::{Content, Keyed};
use crate::catalogue::NODES_MAX;
use crate::policy::PlacementPolicy;
use crate::shared_metrics::{FORBIDDEN_DOWNLOADS, READABLE_FILES, STORED_BYTES, reveals};
use crate::{
    Answer, Catalogue, Command, Config, Entry, FileError, Files, Health, Message, NodeState, Notice,
    ObjectEntry, Query, Reply, Rules, code,
};
use ledger::Ledger;

pub(crate) fn metrics() -> Vec<Metric> {
    [METRICS, &replaceable_metrics()].concat()
}

/// Policies may be older than these metrics, and have their own of the same names.
pub(crate) fn replaceable_metrics() -> Vec<Metric> {
    [&space::METRICS[..], &rebuilding::METRICS, &[availability::METRIC, losses::METRIC]].concat()
}

const METRICS: &[Metric] = &[
    UPLOADS,
    UPLOAD_FAILED,
    DOWNLOADS,
    DOWNLOAD_FAILED,
    Metric::number(
        "files_lost",
        "ratio",
        "share of files at the end that have lost all copies of a chunk, too many of its shards, or their catalogue",
    ),
    Metric::number("orphans", "", "chunks that belong to no file, on nodes that are up at the end"),
    Metric::number("imbalance", "", "chunks on the fullest storage node at the end, divided by the mean"),
    Metric::total("copied_bytes", "B", "bytes of the copies or shards that repair and migration have made"),
    Metric::total("views", "", "views of shared files that clients were granted"),
    Metric::total("damaged", "", "damaged copies that nodes have found"),
    Metric::samples("first_copy_ms", "ms", "from the crash of a node until the first chunk is copied"),
    Metric::samples(
        "repair_ms",
        "ms",
        "from the crash of a node until all chunks that reach `repair_threshold` have all copies again",
    ),
    Metric::samples("detection_ms", "ms", "from the crash of a node until the store marks it down"),
    FORBIDDEN_DOWNLOADS,
    READABLE_FILES,
    STORED_BYTES,
    Metric::series(
        "degraded",
        "",
        "chunks with too few good copies, also below `repair_threshold`, as the store tells its clients",
    ),
    Metric::series(
        "endangered",
        "",
        "chunks that cannot spare a good copy or shard, as the store tells its clients",
    ),
];

pub(crate) fn directions() -> Directions {
    Directions::new()
        .lower(&[
            "upload_failed",
            "download_failed",
            "files_lost",
            "files_with_lost_chunks",
            "orphans",
            "imbalance",
            "first_copy_ms",
            "repair_ms",
            "detection_ms",
            "forbidden_downloads",
            "readable_files",
            "chunk_unavailability",
            "repair_read_bytes",
            "migration_read_bytes",
            "unique_bytes",
            "inline_bytes",
            "catalogue_bytes",
            "new_bytes",
        ])
        .higher(&["deduplication_ratio"])
        .neither(&[
            "uploads",
            "downloads",
            "copied_bytes",
            "views",
            "damaged",
            "stored_bytes",
            "repaired_bytes",
            "logical_bytes",
            "unique_chunks",
            "chunk_size",
        ])
}

pub(crate) const PROMISES: &[Check] = &[
    Check {
        name: "acknowledged-is-stored",
        about: "each chunk of an upload is on a write quorum of disks before the reply",
    },
    Check {
        name: "deletes-only-spare",
        about: "no deletion leaves a chunk of a file on less than a write quorum",
    },
    Check {
        name: "no-file-lost",
        about: "no file loses a chunk, unless faults destroy as many copies as were acknowledged",
    },
    Check {
        name: "encrypted-at-rest",
        about: "no file of 16 B to 16 KiB is stored in the clear; longer ones have no bytes",
    },
    Check { name: "views-are-limited", about: "no share grants more views than it has" },
    Check { name: "downloads-are-right", about: "each download returns the content that was uploaded" },
    Check {
        name: "health-is-true",
        about: "health counts only copies that exist, on nodes that were up after the question",
    },
];

pub(crate) const CONDITIONS: &[Check] = &[
    Check { name: "all-files-whole", about: "each chunk of each file is intact on a node that is up" },
    Check {
        name: "repaired",
        about: "each chunk that is not lost is intact on just the nodes that should have it, or waits for `repair_threshold`",
    },
    Check { name: "no-orphans", about: "all chunks on the nodes that are up belong to files" },
];

/// Why `no-file-lost` does not blame the store for a loss.
const DESTROYED: &str = "files were lost, but to more faults than the store tolerates: see `files_lost`";

/// A node that gives up the same chunk this many times, while no node changes, shows that the placement is unstable.
const RESTLESS_DELETIONS: u32 = 3;
const RESTLESS: &str = "chunks moved back and forth between nodes: a placement policy that looks at how full nodes are \
    should keep `chunk.holders`";

const SLOW_DISK: &str = "one chunk takes a disk longer than `params.timeout`, so the store may take working disks for \
    failed ones: raise `params.timeout`";

type World<'a> = &'a dyn View<Files>;

/// Watches the store.
#[derive(Clone, Debug)]
pub struct FilesProbe {
    /// None in a probe that [`Default`] has made.
    config: Option<Arc<Config>>,
    rules: Rules,
    asked: OrderedMap<CommandId, (Time, Command)>,
    /// The sizes of all uploads, by name and seed.
    sizes: OrderedMap<(String, u64), OrderedSet<u64>>,
    /// Since when each node is down.
    down: OrderedMap<NodeId, Time>,
    /// Runs for those that the store has not marked down yet.
    detection: Stopwatch<NodeId>,
    ledger: Ledger,
    /// The copies that their nodes have found damaged, and when.
    damaged: OrderedMap<(BlobId, NodeId), Time>,
    outage: Outage,
    started: OrderedSet<NodeId>,
    conditions: Conditions,
    space: Space,
    availability: Availability,
    rebuilding: Rebuilding,
    cases: Cases,
    tally: Tally,
    shares: OrderedMap<u64, Granted>,
    /// Whether a file is lost by more faults than the store tolerates.
    has_destroyed_file: bool,
    /// How often each node has deleted each chunk since a node last changed, if the placement is a custom one.
    deletions: Option<OrderedMap<(BlobId, NodeId), u32>>,
    is_restless: bool,
    /// Whether a chunk has taken a disk longer than `timeout`.
    has_slow_chunk: bool,
    /// Whether there are nodes for which the catalogue has no room. Set at the end.
    has_refused_nodes: bool,
    log: LogProbe<Catalogue>,
}

impl Default for FilesProbe {
    fn default() -> Self {
        Self {
            config: None,
            rules: Rules::default(),
            asked: OrderedMap::new(),
            sizes: OrderedMap::new(),
            down: OrderedMap::new(),
            detection: Stopwatch::new("detection_ms"),
            ledger: Ledger::default(),
            damaged: OrderedMap::new(),
            outage: Outage::default(),
            started: OrderedSet::new(),
            conditions: Conditions::default(),
            space: Space::default(),
            availability: Availability::default(),
            rebuilding: Rebuilding::default(),
            cases: Cases::default(),
            tally: Tally::default(),
            shares: OrderedMap::new(),
            has_destroyed_file: false,
            deletions: None,
            is_restless: false,
            has_slow_chunk: false,
            has_refused_nodes: false,
            log: LogProbe::default(),
        }
    }
}

/// The limit of a share, and the ids of the views that it has granted.
#[derive(Clone, Debug, Default)]
struct Granted {
    limit: u32,
    views: OrderedSet<u64>,
}

fn live(view: World<'_>) -> impl Iterator<Item = (NodeId, &Files)> {
    (0..view.nodes()).map(NodeId).filter_map(|node| Some((node, view.state(node)?)))
}

/// Whether the engine shows what disks hold.
fn sees_disks(view: World<'_>) -> bool {
    (0..view.nodes()).any(|node| view.blob(NodeId(node), BlobId([0; 32])).is_some())
}

/// Whether the disk of a node has a chunk intact. If the engine cannot tell, whether the node believes so.
fn is_intact(view: World<'_>, node: NodeId, id: BlobId) -> bool {
    match view.blob(node, id) {
        Some(state) => state == BlobState::Intact,
        None => view.state(node).is_some_and(|state| state.inventory.has(id)),
    }
}

fn intact(view: World<'_>, id: BlobId) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId).filter(move |node| is_intact(view, *node, id))
}

/// All nodes, beginning with the listed holders of a chunk. Those nearly always suffice, which saves a look at every other disk.
fn holders_first<'a>(
    id: BlobId,
    catalogue: &'a Catalogue,
    view: World<'_>,
) -> impl Iterator<Item = NodeId> + use<'a> {
    let holders = catalogue.chunks.all.get(&id).map_or(&[][..], |chunk| &chunk.holders);
    holders.iter().copied().chain((0..view.nodes()).map(NodeId).filter(|node| !holders.contains(node)))
}

/// Whether these nodes have a copy of a chunk, or enough of its shards.
fn suffice(nodes: impl Iterator<Item = NodeId>, catalogue: &Catalogue) -> bool {
    let needed = catalogue.chunks.needed();
    nodes.take(needed).count() == needed
}

/// A node without weight is meant to be empty, so it counts only while it still has chunks.
fn imbalance(catalogue: &Catalogue, view: World<'_>) -> Option<f64> {
    let weight = |node, state: &Files| match catalogue.layout().nodes.get(&node) {
        Some(known) => known.assignment.weight,
        None => state.config.parameters.assignment(node).weight,
    };
    let storing =
        live(view).filter(|(node, state)| state.inventory.holdings.chunks > 0 || weight(*node, state) > 0);
    let held: Vec<u64> = storing.map(|(_, state)| state.inventory.holdings.chunks).collect();
    let fullest = *held.iter().max()?;
    (fullest > 0).then(|| (fullest * held.len() as u64) as f64 / held.iter().sum::<u64>() as f64)
}

fn orphans(catalogue: &Catalogue, view: World<'_>) -> usize {
    let needed: OrderedSet<BlobId> = catalogue
        .files
        .iter()
        .flat_map(|(_, file)| catalogue.chunks_of(file.object))
        .map(|(_, chunk)| chunk.id)
        .collect();
    live(view).flat_map(|(_, state)| state.inventory.chunks.keys()).filter(|id| !needed.contains(*id)).count()
}

impl Probe<Files> for FilesProbe {
    const SEES_REQUESTS: bool = true;

    fn new(config: &Config, _: u32) -> Self {
        let deletions = config.log.policies().factory::<dyn PlacementPolicy>().map(|_| OrderedMap::new());
        Self {
            config: Some(Arc::new(config.clone())),
            rules: config.parameters.rules(),
            deletions,
            ..Self::default()
        }
    }

    fn observe(&mut self, what: Observation<'_, Files>, view: World<'_>, findings: &mut Findings) {
        self.log.observe(&what, view, findings);
        if let Some(deletions) = &mut self.deletions
            && changes_a_node(&what)
        {
            deletions.clear();
        }
        match what {
            Observation::Sent { from: node, .. }
            | Observation::Notice { node, .. }
            | Observation::Reply { node, .. } => {
                self.follow_catalogue(node, view, findings);
                // A store of one node lowers its quorum, and the chunks of that time stay.
                if let Some(state) = view.state(node)
                    && state.log.members().voters.len() == 1
                    && state.log.machine().layout().write_quorum == 1
                {
                    self.rules.write_quorum = 1;
                }
            }
            Observation::Up { node, .. } if view.lost_data(node) => self.ledger.on_disk_replaced(node, view),
            Observation::End => {
                for node in 0..view.nodes() {
                    self.ledger.look(NodeId(node), view);
                }
            }
            _ => {}
        }
        match what {
            Observation::Command { id, command, .. } => {
                if let Command::Upload(name, seed, size) | Command::UploadInParts { name, seed, size } =
                    command
                {
                    self.sizes.entry((name.clone(), *seed)).or_default().insert(*size);
                }
                if let Some(Entry::Share(id, share)) = entry(command) {
                    self.shares.entry(*id).or_default().limit = share.views;
                }
                self.cases.real_reads += u64::from(matches!(
                    command,
                    Command::Read(_) | Command::Log(seedbed_core_log::Command::Query(Query::Open(_)))
                ));
                self.asked.insert(id, (view.now(), command.clone()));
            }
            Observation::Reply { id, reply, .. } => {
                if let Some((asked, command)) = self.asked.remove(&id) {
                    if self.tally.counts_reply(id, asked)
                        && let Some(transfer) = transfer(&command)
                    {
                        Tally::count(transfer, transfer_end(reply), findings);
                    }
                    if let (Some(&Entry::View(share, id, _)), Reply::Answer(Answer::Viewed(_))) =
                        (entry(&command), reply)
                    {
                        self.viewed(share, id, view.now(), findings);
                    }
                    self.replied(asked, command, reply, view, findings);
                }
            }
            Observation::Notice { node, notice } => self.noticed(node, notice, view, findings),
            Observation::Sent { from, to, message: Message::Copy(chunks) } => {
                if let Some(leader) = view.state(from) {
                    self.rebuilding.on_orders(leader, to, chunks);
                }
            }
            Observation::Sent {
                from,
                to,
                message: Message::Fetched(id) | Message::FetchedPiece(crate::Piece { id, offset: 0, .. }),
            } => {
                self.rebuilding.on_fetched(from, to, *id, view, findings);
            }
            Observation::Down { node } => {
                self.down.entry(node).or_insert(view.now());
                let catalogue = self.ledger.catalogue(1, view);
                // The store cannot mark a node that it does not know, or that it takes for down already.
                if catalogue.is_some_and(|it| {
                    it.chunks.layout.count(&[node], |known| known.state == NodeState::Up) > 0
                }) {
                    self.detection.begin(node, view.now(), findings);
                }
                self.availability.survey(catalogue, view);
                // A node that an outage has kept from starting takes no copy away.
                if self.started.contains(&node) {
                    self.outage.on_down(view.now(), findings);
                }
                self.outage.survey(catalogue, self.rules.copies, view, findings);
            }
            Observation::Up { node, .. } => {
                self.started.insert(node);
                self.down.remove(&node);
                self.detection.give_up(&node, view.now(), findings);
                self.availability.survey(self.ledger.catalogue(1, view), view);
                self.outage.survey(self.ledger.catalogue(1, view), self.rules.copies, view, findings);
            }
            Observation::End => {
                self.finish(view, findings);
                self.count_losses(view, findings);
            }
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Files>, view: World<'_>, findings: &mut Findings) {
        match event {
            RunEvent::Began { measured_from } => {
                self.tally.begin(measured_from);
                self.availability.begin(measured_from);
            }
            RunEvent::Stepped { node } => self.follow_catalogue(node, view, findings),
            RunEvent::Simulated => self.ledger.hears_of_stops = true,
            RunEvent::BlobChanged { id } => self.conditions.on_blob_changed(id),
            RunEvent::Stopping { node } => self.ledger.on_stopping(node, view),
            RunEvent::RequestEnded { request, command, reply } => {
                if let Some(transfer) = transfer(command) {
                    Tally::count_request(transfer, request, reply.map(transfer_end), findings);
                }
            }
            _ => {}
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        self.cases.of(check).map(|counted| counted.cases).or_else(|| self.log.cases(check))
    }

    fn not_judged(&self, check: &str, view: World<'_>) -> Option<String> {
        if CONDITIONS.iter().any(|own| own.name == check)
            && let Some(reason) = self.log.not_judged("has-leader")
        {
            return Some(reason);
        }
        if check == "repaired" && (self.conditions.has_waived_repair || conditions::lacks_nodes(view)) {
            return Some("fewer nodes with a weight are left than a chunk needs".into());
        }
        let Some(counted) = self.cases.of(check) else { return self.log.not_judged(check) };
        let reason = match check {
            "no-file-lost" if self.has_destroyed_file => DESTROYED,
            _ if counted.cases == 0 => counted.missing,
            "downloads-are-right" if self.cases.real_reads > 0 => {
                "the probe cannot follow the downloads of a real gateway"
            }
            "no-file-lost" if self.ledger.catalogue(1, view).is_none() => {
                "no node that is up has the catalogue"
            }
            // The check knows only the files that the catalogue still has.
            "no-file-lost" => return self.log.not_judged("nothing-lost"),
            _ => return None,
        };
        Some(reason.into())
    }

    fn warnings(&self) -> Vec<String> {
        let of_timers = self.config.iter().flat_map(|config| self.rebuilding.warnings(&config.parameters));
        let of_placement = self.is_restless.then(|| RESTLESS.into());
        let of_size = self.has_refused_nodes.then(|| {
            format!(
                "the catalogue takes only the first {NODES_MAX} nodes that register. The others store no chunks, and `detection_ms` \
                 has no value: lower `cluster.nodes`"
            )
});
        let of_disks = self.has_slow_chunk.then(|| SLOW_DISK.into());
        of_size
            .into_iter()
            .chain(of_placement)
            .chain(of_disks)
            .chain(of_timers)
            .chain(self.space.warnings.clone())
            .collect()
    }

    fn holds(&self, condition: &str, view: World<'_>) -> bool {
        if CONDITIONS.iter().all(|own| own.name != condition) {
            return self.log.holds(condition, view);
        }
        // The store owes nothing while its log owes no leader. The condition is then reported as not judged.
        self.log.not_judged("has-leader").is_some() || conditions::is_met(condition, view)
    }

    fn holds_again(&mut self, condition: &str, stepped: Option<&[NodeId]>, view: World<'_>) -> Option<bool> {
        Some(match self.conditions.holds(condition, stepped, view) {
            Some(holds) => holds || self.log.not_judged("has-leader").is_some(),
            None => self.log.holds_again(condition, stepped, view),
        })
    }
}

fn changes_a_node(what: &Observation<'_, Files>) -> bool {
    match what {
        Observation::Notice { notice, .. } => matches!(notice, Notice::Storage { .. } | Notice::Damaged(_)),
        Observation::Command { command, .. } => matches!(entry(command), Some(Entry::Assign(..))),
        _ => false,
    }
}

fn entry(command: &Command) -> Option<&Entry> {
    if let Command::Log(seedbed_core_log::Command::Change { entry, .. }) = command {
        Some(entry)
    } else {
        None
    }
}

/// Whether this is the last command of an upload through a real gateway.
fn completes_upload(command: &Command) -> bool {
    let entry = if let Command::Write(entry, _) = command { Some(&**entry) } else { entry(command) };
    matches!(
        entry,
        Some(
            Entry::Put { .. }
                | Entry::Finish { .. }
                | Entry::Object(
                    ObjectEntry::Put { .. } | ObjectEntry::Finish { .. } | ObjectEntry::Complete { .. }
                )
        )
    )
}

fn transfer(command: &Command) -> Option<Transfer> {
    match command {
        Command::Upload(..) | Command::UploadInParts { .. } => Some(Transfer::Upload),
        Command::Download(_) => Some(Transfer::Download),
        Command::DownloadAs(name, grant) => {
            Some(Transfer::DownloadAs { is_allowed: name.starts_with(grant.names.stem()) })
        }
        _ => completes_upload(command).then_some(Transfer::Upload),
    }
}

const fn transfer_end(reply: &Reply) -> TransferEnd {
    match reply {
        Reply::Answer(Answer::Written(..)) | Reply::Downloaded(..) => TransferEnd::Done,
        Reply::Refused(FileError::NoFile) | Reply::Forbidden => TransferEnd::Declined,
        _ => TransferEnd::Failed,
    }
}

impl FilesProbe {
    /// The content of a simulated upload.
    fn content(&self, seed: u64, size: u64) -> Content {
        self.config
            .as_ref()
            .map_or_else(|| Content::plain(seed, size), |config| Content::new(config, seed, size))
    }

    /// Takes the catalogue of a node if it is the latest. A replica that catches up repeats old news, so its notices do not count.
    fn follow_catalogue(&mut self, node: NodeId, view: World<'_>, findings: &mut Findings) {
        if !self.ledger.look(node, view) {
            return;
        }
        // The class of a leader may have other rules than `[params]`. Chunks of the lowest quorum so far may still exist.
        if let Some(leader) = view.state(node).filter(|state| state.log.leads()) {
            let rules = leader.config.parameters.rules();
            self.rules.copies = rules.copies;
            self.rules.write_quorum = self.rules.write_quorum.min(rules.write_quorum);
        }
        let Some(catalogue) = self.ledger.catalogue(1, view) else { return };
        self.availability.follow(catalogue, view);
        // With a short `repair_after`, a node goes straight from `up` to `out`.
        let is_marked =
            |node: &NodeId| catalogue.layout().count(&[*node], |known| known.state != NodeState::Up) > 0;
        let detected: Vec<NodeId> = self.detection.open().copied().filter(is_marked).collect();
        for node in detected {
            self.detection.end(&node, view.now(), findings);
        }
        self.outage.look(Some(catalogue), view.now(), findings);
    }

    fn viewed(&mut self, share: u64, id: u64, now: Time, findings: &mut Findings) {
        let Granted { limit, views } = self.shares.entry(share).or_default();
        self.cases.views += 1;
        findings.add("views", views.insert(id).into());
        if views.len() > *limit as usize {
            findings.violation("views-are-limited", now, || {
                format!("share {share} has granted {} of {limit} views", views.len())
            });
        }
    }

    /// Looks at the disks when a client learns that its file is stored. Only of simulated uploads, it knows name and content.
    fn uploaded(
        &mut self,
        known: Option<(&str, &Content)>,
        version: u64,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        self.cases.acknowledged += 1;
        let Some(catalogue) = self.ledger.catalogue(version, view) else { return };
        let found = match known {
            Some((name, _)) => catalogue.files.get(name).map(|file| (name, file)),
            None => catalogue
                .files
                .iter()
                .map(|(name, file)| (&**name, file))
                .find(|(_, file)| file.version == version),
        };
        // A late reply may be about a file that is gone again.
        let Some((name, file)) = found.filter(|(_, file)| file.version == version) else { return };
        let chunks: Vec<BlobId> = catalogue.chunks_of(file.object).map(|(_, chunk)| chunk.id).collect();
        // A real node may be killed between a write and its notice.
        let copies = |id: &BlobId| match self.ledger.acknowledgeable(*id) {
            made if made >= self.rules.write_quorum.into() => made,
            made => made.max(intact(view, *id).count()),
        };
        let needed = known.map_or(chunks.len(), |(_, content)| content.chunks() as usize);
        self.cases.with_chunks += u64::from(needed > 0);
        let least = (0..needed).map(|index| chunks.get(index).map_or(0, copies)).min();
        if let Some(copies) = least.filter(|copies| *copies < self.rules.write_quorum.into()) {
            findings.violation("acknowledged-is-stored", view.now(), || {
                format!("{name} is acknowledged with {copies} copies of a chunk")
            });
        }
        if !sees_disks(view) {
            return;
        }
        let Some(plain) = known.and_then(|(_, content)| content.part(0).into_bytes()) else { return };
        let on_disks =
            chunks.iter().flat_map(|id| intact(view, *id).filter_map(|node| view.bytes(node, *id)));
        let Some(is_readable) = reveals(on_disks.chain([&file.inline[..]]), &plain) else { return };
        self.cases.searched += 1;
        self.tally.count_search(is_readable, view.now(), findings);
        if is_readable {
            findings.violation("encrypted-at-rest", view.now(), || format!("a disk has {name} in the clear"));
        }
    }

    fn replied(
        &mut self,
        asked: Time,
        command: Command,
        reply: &Reply,
        view: World<'_>,
        findings: &mut Findings,
    ) {
        match (command, reply) {
            (
                Command::Upload(name, seed, size) | Command::UploadInParts { name, seed, size },
                Reply::Answer(Answer::Written(version, _)),
            ) => {
                if let Some(config) = &self.config {
                    self.space.on_acknowledged(&name, config);
                }
                self.uploaded(Some((&name, &self.content(seed, size))), *version, view, findings);
            }
            (command, Reply::Answer(Answer::Written(version, _))) if completes_upload(&command) => {
                self.uploaded(None, *version, view, findings);
            }
            (Command::Download(name) | Command::DownloadAs(name, _), &Reply::Downloaded(seed, digest)) => {
                self.cases.downloads += 1;
                let mut sizes = self.sizes.get(&(name.clone(), seed)).into_iter().flat_map(OrderedSet::iter);
                if !sizes.any(|size| self.content(seed, *size).digest() == digest) {
                    findings.violation("downloads-are-right", view.now(), || {
                        format!("nobody has uploaded this content as {name}")
                    });
                }
            }
            (_, Reply::Health(health)) => {
                let below = |copies: u8| health.census.chunks.iter().take(copies.into()).sum::<u64>() as f64;
                let needed = code::needed(self.config.as_ref().and_then(|config| config.code));
                findings.series("endangered", view.now(), below(needed as u8 + 1));
                findings.series("degraded", view.now(), below(self.rules.copies));
                if let Some(message) = self.untruth(asked, health, view) {
                    findings.violation("health-is-true", view.now(), || message);
                }
            }
            _ => {}
        }
    }

    /// What a health report claims beyond the truth.
    fn untruth(&mut self, asked: Time, health: &Health, view: World<'_>) -> Option<String> {
        let census = &health.census;
        if let Some(node) =
            census.counted.iter().find(|node| self.down.get(*node).is_some_and(|since| *since < asked))
        {
            return Some(format!("{node} counts, although it was down all the time"));
        }
        // The disks can be compared with the report only if the catalogue has not changed since.
        let log = live(view)
            .map(|(_, state)| &state.log)
            .find(|log| log.leads() && log.applied() == census.index)?;
        if self.ledger.catalogue(census.index + 1, view).is_some() {
            return None;
        }
        self.cases.reports += u64::from(!log.machine().chunks.all.is_empty());
        let mut truth = vec![0; census.chunks.len()];
        for (id, _) in log.machine().chunks.all.iter() {
            let had_it = |node: &&NodeId| {
                let has_crashed = view.state(**node).is_none_or(|state| {
                    state.reporting.incarnation != health.nodes.get(*node).and_then(|it| it.incarnation)
                });
                has_crashed
                    || view.blob(**node, *id) != Some(BlobState::Absent)
                    || self.damaged.get(&(*id, **node)).is_some_and(|at| asked <= *at)
            };
            truth[census.counted.iter().filter(had_it).count().min(census.chunks.len() - 1)] += 1;
        }
        let claims_more = (0..truth.len())
            .any(|least| census.chunks[least..].iter().sum::<u64>() > truth[least..].iter().sum());
        claims_more
            .then(|| format!("the chunks by their copies are {truth:?}, and health says {:?}", census.chunks))
    }

    fn noticed(&mut self, node: NodeId, notice: &Notice, view: World<'_>, findings: &mut Findings) {
        if let Notice::Stored(id) | Notice::Damaged(id) | Notice::Deleted(id, _) = *notice {
            self.availability.on_copy(id, self.ledger.catalogue(1, view), view);
        }
        match *notice {
            Notice::Stored(id) if view.blob(node, id) != Some(BlobState::Absent) => {
                if let Some(Files { config, inventory, .. }) = view.state(node)
                    && let Some((rate, held)) = config.slow_disk.zip(inventory.chunks.get(&id))
                {
                    self.has_slow_chunk |= config.parameters.per_timeout(rate) < held.length.into();
                }
                self.ledger.on_stored(id, node);
                self.rebuilding.on_stored(node, id, findings);
                self.cases.stored_copies += 1;
                self.outage.on_stored(id, self.ledger.catalogue(1, view), view, findings);
            }
            Notice::Damaged(id) => {
                findings.add("damaged", 1.0);
                self.damaged.insert((id, node), view.now());
                self.ledger.on_damaged(id, node);
            }
            Notice::Deleted(id, index) => {
                if let Some(deletions) = &mut self.deletions {
                    let count = deletions.entry((id, node)).or_default();
                    *count += 1;
                    self.is_restless |= *count >= RESTLESS_DELETIONS;
                }
                self.cases.deleted_copies += 1;
                self.ledger.on_deleted(id, node);
                for holder in intact(view, id) {
                    self.ledger.on_stored(id, holder);
                }
                let copies = self.ledger.believed(id, index);
                // The late copy of a chunk may be deleted as an orphan just before the chunk commits without it.
                if copies < self.rules.write_quorum.into()
                    && self.ledger.catalogue(index, view).is_some_and(|it| it.chunks.all.get(&id).is_some())
                {
                    findings.violation("deletes-only-spare", view.now(), || {
                        format!("{node} deletes {id:?}, and leaves {copies} copies")
                    });
                }
            }
            Notice::Copied(length) => {
                findings.add("copied_bytes", length.into());
                self.outage.on_copied(view.now(), findings);
            }
            // A real node shows its chunks only when it has listed its disk, which it does before it registers.
            Notice::Storage { state: NodeState::Up, .. } if !sees_disks(view) => {
                self.outage.recount(self.ledger.catalogue(1, view), view, findings);
            }
            _ => {}
        }
    }

    fn count_losses(&mut self, view: World<'_>, findings: &mut Findings) {
        let files = if sees_disks(view) { losses::report_chunks(&self.ledger, view, findings) } else { 0 };
        if files > 0 && self.config.as_ref().is_some_and(|config| losses::is_catalogue_erased(config, view)) {
            self.has_destroyed_file = true;
            findings.number("files_lost", 1.0);
        }
    }

    fn finish(&mut self, view: World<'_>, findings: &mut Findings) {
        self.detection.give_up_all(view.now(), findings);
        self.outage.finish(self.ledger.catalogue(1, view), self.rules.copies, view, findings);
        findings.add("copied_bytes", 0.0);
        findings.add("damaged", 0.0);
        self.tally.finish(UPLOADS, UPLOAD_FAILED, findings);
        if self.cases.real_reads == 0 {
            self.tally.finish(DOWNLOADS, DOWNLOAD_FAILED, findings);
        }
        let sees_disks = sees_disks(view);
        self.cases.is_blind = !sees_disks;
        Rebuilding::finish(findings);
        if sees_disks {
            let has_forgotten =
                self.ledger.catalogue(1, view).is_none_or(|it| self.ledger.forgotten_files(it) > 0);
            self.availability.finish(view.now(), has_forgotten, findings);
        }
        if let Some(config) = &self.config {
            self.space.finish(self.ledger.catalogue(1, view), config, findings);
        }
        let bytes = live(view).map(|(_, state)| state.inventory.holdings.bytes);
        let is_any_up = live(view).next().is_some();
        if is_any_up {
            findings.number(STORED_BYTES.name, bytes.sum::<u64>() as f64);
        }
        let Some(catalogue) = self.ledger.catalogue(1, view) else { return };
        self.has_refused_nodes =
            catalogue.layout().nodes.len() >= NODES_MAX && view.nodes() as usize > NODES_MAX;
        if self.has_refused_nodes {
            findings.withhold("detection_ms");
        }
        let forgotten = self.ledger.forgotten_files(catalogue);
        self.has_destroyed_file = forgotten > 0;
        self.cases.files = forgotten as u64;
        let mut lost = forgotten as f64;
        for (name, file) in catalogue.files.iter() {
            let chunks = || catalogue.chunks_of(file.object).map(|(_, chunk)| chunk.id);
            let keyed = self.config.as_ref().and_then(|config| Keyed::of(&file.metadata, config));
            // The file of a real gateway has at least as many chunks as this content.
            let content = keyed.map_or_else(|| Content::plain(0, file.metadata.size), |keyed| keyed.content);
            let needed = content.chunks() as usize;
            self.cases.files += u64::from(needed > 0);
            if chunks().count() < needed || !catalogue.lists_all_chunks(file) {
                findings.violation("no-file-lost", view.now(), || {
                    format!("the catalogue has freed chunks of {name}")
                });
                lost += 1.0;
                continue;
            }
            let gone = chunks().filter(|id| sees_disks && !suffice(intact(view, *id), catalogue));
            let Some(destroyed) = gone.map(|id| self.ledger.made(id)).min() else { continue };
            lost += 1.0;
            if destroyed < self.rules.write_quorum.into() {
                findings.violation("no-file-lost", view.now(), || {
                    format!("{name} is lost, although faults destroyed only {destroyed} copies")
                });
            } else {
                self.has_destroyed_file = true;
            }
        }
        // These describe the end, so they are no `ratio`, from whose parts a warm-up would be subtracted.
        let files = catalogue.files.len() + forgotten;
        if sees_disks && files > 0 {
            findings.number("files_lost", lost / files as f64);
        }
        if is_any_up {
            findings.number("orphans", orphans(catalogue, view) as f64);
        }
        if let Some(imbalance) = imbalance(catalogue, view) {
            findings.number("imbalance", imbalance);
        }
    }
}

//! Watches the store from outside. It judges by what the disks really hold, not by what the nodes believe.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    BlobId, BlobState, Check, CommandId, Findings, Metric, NodeId, Observation, Probe, Time, View,
    unknown_condition,
};
use seedbed_core_log::LogProbe;

use super::content::Content;
use super::ledger::Ledger;
use super::shared_metrics::{FORBIDDEN_DOWNLOADS, READABLE_FILES, STORED_BYTES, reveals};
use super::{
    Answer, Catalogue, Command, Config, Entry, FileError, Files, Health, NodeState, Notice, Reply, Rules,
};

pub(super) const METRICS: &[Metric] = &[
    Metric::number("uploads", "", "files stored"),
    Metric::number("upload_failed", "", "uploads that failed"),
    Metric::number("downloads", "", "files downloaded"),
    Metric::number("download_failed", "", "downloads of stored files that failed"),
    Metric::number("files_lost", "ratio", "share of files with a chunk that no disk has intact at the end"),
    Metric::number("orphans", "", "chunks that belong to no file, on nodes that are up at the end"),
    Metric::number("imbalance", "", "chunks on the fullest node at the end, divided by the mean"),
    Metric::total("copied_bytes", "B", "bytes that repair and migration have copied"),
    Metric::total("views", "", "views of shared files that clients were granted"),
    Metric::total("damaged", "", "damaged copies that nodes have found"),
    Metric::samples("first_copy_ms", "ms", "from the crash of a node until the first chunk is copied"),
    Metric::samples("repair_ms", "ms", "from the crash of a node until all chunks have enough copies again"),
    Metric::samples("detection_ms", "ms", "from the crash of a node until the store marks it down"),
    FORBIDDEN_DOWNLOADS,
    READABLE_FILES,
    STORED_BYTES,
    Metric::series("degraded", "", "chunks with too few good copies, as the store tells its clients"),
    Metric::series("endangered", "", "chunks with at most one good copy, as the store tells its clients"),
];

pub(super) const PROMISES: &[Check] = &[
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

pub(super) const CONDITIONS: &[Check] = &[
    Check { name: "all-files-whole", about: "each chunk of each file is intact on a node that is up" },
    Check {
        name: "repaired",
        about: "each chunk that is not lost is intact on just the nodes that should have it",
    },
    Check { name: "no-orphans", about: "all chunks on the nodes that are up belong to files" },
];

type World<'a> = &'a dyn View<Files>;

/// Watches the store.
#[derive(Clone, Debug, Default)]
pub struct FilesProbe {
    rules: Rules,
    asked: OrderedMap<CommandId, (Time, Command)>,
    /// The sizes of all uploads, by name and seed.
    sizes: OrderedMap<(String, u64), u64>,
    /// Since when each node is down.
    down: OrderedMap<NodeId, Time>,
    /// Those that the store has marked down since.
    detected: OrderedSet<NodeId>,
    ledger: Ledger,
    /// The copies that their nodes have found damaged, and when.
    damaged: OrderedMap<(BlobId, NodeId), Time>,
    /// None while all is well.
    outage: Option<Outage>,
    shares: OrderedMap<u64, Granted>,
    log: LogProbe<Catalogue>,
}

/// The time from a crash until repair has ended.
#[derive(Clone, Copy, Debug)]
struct Outage {
    /// The first crash since all was well.
    since: Time,
    /// Whether a chunk has been copied since.
    has_copied: bool,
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

/// The nodes whose disks have a chunk intact.
fn intact(view: World<'_>, id: BlobId) -> impl Iterator<Item = NodeId> {
    (0..view.nodes()).map(NodeId).filter(move |node| view.blob(*node, id) == Some(BlobState::Intact))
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
    fn new(config: &Config, _: u32) -> Self {
        Self { rules: config.parameters.rules(), ..Self::default() }
    }

    fn observe(&mut self, what: Observation<'_, Files>, view: World<'_>, findings: &mut Findings) {
        self.log.observe(&what, view, findings);
        match what {
            Observation::Sent { from: node, .. }
            | Observation::Notice { node, .. }
            | Observation::Reply { node, .. } => {
                self.ledger.look(node, view);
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
                    self.sizes.insert((name.clone(), *seed), *size);
                }
                if let Some(Entry::Share(id, share)) = entry(command) {
                    self.shares.entry(*id).or_default().limit = share.views;
                }
                self.asked.insert(id, (view.now(), command.clone()));
            }
            Observation::Reply { id, reply, .. } => {
                if let Some((asked, command)) = self.asked.remove(&id) {
                    if let (Some(&Entry::View(share, id, _)), Reply::Answer(Answer::Viewed(_))) =
                        (entry(&command), reply)
                    {
                        self.viewed(share, id, view.now(), findings);
                    }
                    self.replied(asked, command, reply, view, findings);
                }
            }
            Observation::Notice { node, notice } => self.noticed(node, notice, view, findings),
            Observation::Down { node } => {
                self.down.entry(node).or_insert(view.now());
                self.outage.get_or_insert(Outage { since: view.now(), has_copied: false });
            }
            Observation::Up { node, .. } => {
                self.down.remove(&node);
                self.detected.remove(&node);
            }
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    fn holds(&self, condition: &str, view: World<'_>) -> bool {
        if CONDITIONS.iter().all(|own| own.name != condition) {
            return self.log.holds(condition, view);
        }
        let leader = live(view)
            .filter(|(_, state)| state.log.leads() && state.log.committed() > 0)
            .max_by_key(|(_, state)| state.log.term());
        let Some(catalogue) = leader.map(|(_, state)| state.log.machine()) else { return false };
        let mut chunks = catalogue
            .files
            .iter()
            .flat_map(|(_, file)| catalogue.chunks_of(file.object))
            .map(|(_, chunk)| chunk);
        match condition {
            "all-files-whole" => chunks.all(|chunk| intact(view, chunk.id).any(|node| view.is_up(node))),
            "repaired" => chunks.all(|chunk| {
                let mut targets = catalogue.chunks.layout.targets(&chunk, &|_| true);
                targets.sort_unstable();
                intact(view, chunk.id).next().is_none()
                    || catalogue.chunks.layout.is_settled(&chunk, &targets)
                        && intact(view, chunk.id).filter(|node| view.is_up(*node)).eq(targets)
            }),
            "no-orphans" => catalogue.expiring.is_empty() && orphans(catalogue, view) == 0,
            other => unknown_condition(other),
        }
    }
}

fn entry(command: &Command) -> Option<&Entry> {
    if let Command::Log(seedbed_core_log::Command::Change { entry, .. }) = command {
        Some(entry)
    } else {
        None
    }
}

impl FilesProbe {
    fn viewed(&mut self, share: u64, id: u64, now: Time, findings: &mut Findings) {
        let Granted { limit, views } = self.shares.entry(share).or_default();
        findings.add("views", views.insert(id).into());
        if views.len() > *limit as usize {
            findings.violation("views-are-limited", now, || {
                format!("share {share} has granted {} of {limit} views", views.len())
            });
        }
    }

    /// Looks at the disks when a client learns that its file is stored.
    fn uploaded(&self, name: &str, content: Content, version: u64, view: World<'_>, findings: &mut Findings) {
        let Some(catalogue) = self.ledger.catalogue(version) else { return };
        // A late reply may be about a file that is gone again.
        let Some(file) = catalogue.files.get(name).filter(|file| file.version == version) else { return };
        let chunks: Vec<BlobId> = catalogue.chunks_of(file.object).map(|(_, chunk)| chunk.id).collect();
        let copies = |index| chunks.get(index as usize).map_or(0, |id| self.ledger.made(*id));
        let least = (0..content.chunks()).map(copies).min();
        if let Some(copies) = least.filter(|copies| *copies < self.rules.write_quorum.into()) {
            findings.violation("acknowledged-is-stored", view.now(), || {
                format!("{name} is acknowledged with {copies} copies of a chunk")
            });
        }
        let Some(plain) = content.part(0).into_bytes() else { return };
        let on_disks =
            chunks.iter().flat_map(|id| intact(view, *id).filter_map(|node| view.bytes(node, *id)));
        let Some(is_readable) = reveals(on_disks.chain([&file.inline[..]]), &plain) else { return };
        findings.add("readable_files", is_readable.into());
        if is_readable {
            findings.violation("encrypted-at-rest", view.now(), || format!("a disk has {name} in the clear"));
        }
    }

    fn replied(
        &self,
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
                findings.add("uploads", 1.0);
                self.uploaded(&name, Content { seed, size }, *version, view, findings);
            }
            (Command::Upload(..) | Command::UploadInParts { .. }, _) => findings.add("upload_failed", 1.0),
            (Command::DownloadAs(name, grant), _) => {
                let is_served = matches!(reply, Reply::Downloaded(..));
                let is_allowed = name.starts_with(&grant.prefix);
                findings.add("forbidden_downloads", (is_served && !is_allowed).into());
                if is_served || is_allowed {
                    self.replied(asked, Command::Download(name), reply, view, findings);
                }
            }
            (Command::Download(name), &Reply::Downloaded(seed, digest)) => {
                findings.add("downloads", 1.0);
                if self
                    .sizes
                    .get(&(name.clone(), seed))
                    .is_none_or(|&size| Content { seed, size }.digest() != digest)
                {
                    findings.violation("downloads-are-right", view.now(), || {
                        format!("nobody has uploaded this content as {name}")
                    });
                }
            }
            (Command::Download(_), Reply::Refused(FileError::NoFile)) => {}
            (Command::Download(_), _) => findings.add("download_failed", 1.0),
            (_, Reply::Health(health)) => {
                let degraded = health.census.chunks.iter().take(self.rules.copies.into());
                findings.series("endangered", view.now(), degraded.clone().take(2).sum::<u64>() as f64);
                findings.series("degraded", view.now(), degraded.sum::<u64>() as f64);
                if let Some(message) = self.untruth(asked, health, view) {
                    findings.violation("health-is-true", view.now(), || message);
                }
            }
            _ => {}
        }
    }

    /// What a health report claims beyond the truth.
    fn untruth(&self, asked: Time, health: &Health, view: World<'_>) -> Option<String> {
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
        if self.ledger.catalogue(census.index + 1).is_some() {
            return None;
        }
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
        match *notice {
            Notice::Stored(id) if view.blob(node, id) != Some(BlobState::Absent) => {
                self.ledger.on_stored(id, node);
            }
            Notice::Damaged(id) => {
                findings.add("damaged", 1.0);
                self.damaged.insert((id, node), view.now());
                self.ledger.on_damaged(id, node);
            }
            Notice::Deleted(id, index) => {
                self.ledger.on_deleted(id, node);
                for holder in intact(view, id) {
                    self.ledger.on_stored(id, holder);
                }
                let copies = self.ledger.believed(id, index);
                // The late copy of a chunk may be deleted as an orphan just before the chunk commits without it.
                if copies < self.rules.write_quorum.into()
                    && self.ledger.catalogue(index).is_some_and(|it| it.chunks.all.get(&id).is_some())
                {
                    findings.violation("deletes-only-spare", view.now(), || {
                        format!("{node} deletes {id:?}, and leaves {copies} copies")
                    });
                }
            }
            Notice::Copied(length) => {
                findings.add("copied_bytes", length.into());
                if let Some(Outage { since, has_copied: has_copied @ false }) = &mut self.outage {
                    *has_copied = true;
                    findings.sample("first_copy_ms", view.now().since(*since).as_millis_f64());
                }
            }
            Notice::Storage { node, state: NodeState::Down } => {
                if let Some(since) = self.down.get(&node).filter(|_| self.detected.insert(node)) {
                    findings.sample("detection_ms", view.now().since(*since).as_millis_f64());
                }
            }
            Notice::RepairEnded => {
                if let Some(Outage { since, .. }) = self.outage.take() {
                    findings.sample("repair_ms", view.now().since(since).as_millis_f64());
                }
            }
            _ => {}
        }
    }

    fn finish(&self, view: World<'_>, findings: &mut Findings) {
        for metric in ["uploads", "upload_failed", "downloads", "download_failed", "copied_bytes", "damaged"]
        {
            findings.add(metric, 0.0);
        }
        let bytes = live(view).map(|(_, state)| state.inventory.holdings.bytes);
        findings.number(STORED_BYTES.name, bytes.sum::<u64>() as f64);
        let Some(catalogue) = self.ledger.catalogue(1) else { return };
        let mut lost = 0.0;
        for (name, file) in catalogue.files.iter() {
            let chunks = || catalogue.chunks_of(file.object).map(|(_, chunk)| chunk.id);
            if chunks().count() < (Content { seed: 0, size: file.metadata.size }).chunks() as usize {
                findings.violation("no-file-lost", view.now(), || {
                    format!("the catalogue has freed chunks of {name}")
                });
            }
            let gone = chunks().filter(|id| intact(view, *id).next().is_none());
            let Some(destroyed) = gone.map(|id| self.ledger.made(id)).min() else { continue };
            lost += 1.0;
            if destroyed < self.rules.write_quorum.into() {
                findings.violation("no-file-lost", view.now(), || {
                    format!("{name} is lost, although faults destroyed only {destroyed} copies")
                });
            }
        }
        findings.ratio("files_lost", lost, catalogue.files.len() as f64);
        findings.number("orphans", orphans(catalogue, view) as f64);
        let held: Vec<u64> = live(view).map(|(_, state)| state.inventory.holdings.chunks).collect();
        findings.ratio(
            "imbalance",
            (held.iter().max().unwrap_or(&0) * held.len() as u64) as f64,
            held.iter().sum::<u64>() as f64,
        );
    }
}

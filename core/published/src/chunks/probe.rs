//! The probe of the store.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    Blob, BlobId, BlobState, CommandId, Findings, NodeId, Observation, Probe, RunEvent, Stopwatch, Time,
    View, unknown_condition,
};
use seedbed_core_files::shared_metrics::{STORED_BYTES, reveals};
use seedbed_core_files::{DOWNLOAD_FAILED, DOWNLOADS, Tally, Transfer, TransferEnd, UPLOAD_FAILED, UPLOADS};

use super::{
    Chunks, Command, Config, File, GATEWAY, Gateway, Notice, Placed, Refusal, Reply, Storage, blobs, digest,
};

/// Measures availability, losses and failure detection. It compares the states of all nodes, which no node
/// can see.
#[derive(Clone, Debug)]
pub struct ChunksProbe {
    uneven_split: bool,
    asked: OrderedMap<CommandId, Asked>,
    tally: Tally,
    /// The digests of the stored files, by name.
    digests: OrderedMap<String, BlobId>,
    /// Runs from the crash of a node until the gateway marks it offline.
    detection: Stopwatch<NodeId>,
    /// The nodes that are marked so.
    offline: OrderedSet<NodeId>,
    downloads: u64,
    /// Whether a file was downloaded whose upload was never confirmed.
    has_unknown_download: bool,
    lost: OrderedSet<(NodeId, BlobId)>,
    samples: Samples,
}

/// A command that the gateway has not answered yet.
#[derive(Clone, Debug)]
struct Asked {
    command: Command,
    at: Time,
}

/// Samples taken at each download. If downloads arrive as a Poisson process, the samples give time averages.
#[derive(Clone, Debug, Default)]
struct Samples {
    whole: u64,
    nodes_up: u64,
    nodes: u64,
    /// How many of these files are spread over each number of nodes.
    spread: OrderedMap<usize, u64>,
}

type WorldView<'a> = &'a dyn View<Chunks>;

impl Probe<Chunks> for ChunksProbe {
    const SEES_REQUESTS: bool = true;

    fn new(config: &Config, _nodes: u32) -> Self {
        Self {
            uneven_split: config.parameters.uneven_split,
            asked: OrderedMap::new(),
            tally: Tally::default(),
            digests: OrderedMap::new(),
            detection: Stopwatch::new("detection_ms"),
            offline: OrderedSet::new(),
            downloads: 0,
            has_unknown_download: false,
            lost: OrderedSet::new(),
            samples: Samples::default(),
        }
    }

    fn observe(&mut self, what: Observation<'_, Chunks>, view: WorldView<'_>, findings: &mut Findings) {
        match what {
            Observation::Command { node: GATEWAY, id, command } => {
                if let Command::Download { name } | Command::DownloadAs { name, .. } = command
                    && self.tally.is_measured(view.now())
                {
                    self.samples.take(name, view);
                }
                self.asked.insert(id, Asked { command: command.clone(), at: view.now() });
            }
            Observation::Reply { node: GATEWAY, id, reply } => {
                if let Some(Asked { command, at }) = self.asked.remove(&id) {
                    if self.tally.counts_reply(id, at)
                        && let Some(transfer) = transfer(&command)
                    {
                        Tally::count(transfer, transfer_end(reply), findings);
                    }
                    self.answered(&command, reply, view, findings);
                }
            }
            Observation::Down { node: GATEWAY } => self.offline.clear(),
            Observation::Down { node } if !self.offline.contains(&node) => {
                self.detection.begin(node, view.now(), findings);
            }
            Observation::Up { node, .. } => {
                self.detection.give_up(&node, view.now(), findings);
            }
            Observation::Notice { node, notice } => self.noticed(node, notice, view, findings),
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Chunks>, _: WorldView<'_>, findings: &mut Findings) {
        match event {
            RunEvent::Began { measured_from } => self.tally.begin(measured_from),
            RunEvent::RequestEnded { request, command, reply } => {
                if let Some(transfer) = transfer(command) {
                    Tally::count_request(transfer, request, reply.map(transfer_end), findings);
                }
            }
            _ => {}
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        match check {
            "no-silent-loss" | "all-files-whole" => Some(self.digests.len() as u64),
            "downloads-are-right" => Some(self.downloads),
            _ => None,
        }
    }

    fn not_judged(&self, check: &str, view: WorldView<'_>) -> Option<String> {
        match check {
            "no-silent-loss" if !sees_all_chunks(view) => {
                Some("the gateway, or a node with chunks, is down at the end".into())
            }
            "no-silent-loss" | "all-files-whole" if self.digests.is_empty() => {
                Some("no upload was acknowledged".into())
            }
            "downloads-are-right" if self.downloads == 0 => Some("no file was downloaded".into()),
            "downloads-are-right" if self.has_unknown_download => {
                Some("a file was downloaded whose upload was never confirmed".into())
            }
            _ => None,
        }
    }

    fn holds(&self, condition: &str, view: WorldView<'_>) -> bool {
        match condition {
            "all-files-whole" => gateway(view).is_some_and(|gateway| {
                gateway.catalogue().files().all(|(_, filed)| is_whole(&filed.file, view))
            }),
            other => unknown_condition(other),
        }
    }
}

impl ChunksProbe {
    fn answered(&mut self, command: &Command, reply: &Reply, view: WorldView<'_>, findings: &mut Findings) {
        match (command, reply) {
            (Command::Upload { name, seed, length }, Reply::Uploaded { .. }) => {
                let blobs = blobs(*seed, *length, self.uneven_split);
                self.digests.insert(name.clone(), digest(&blobs));
                let first = gateway(view).and_then(|it| it.catalogue().file(name)?.file.chunks.first());
                let stored = first.and_then(|chunk| view.bytes(chunk.node, chunk.id));
                if let Some((stored, content)) = stored.zip(blobs.first().and_then(Blob::bytes))
                    && let Some(is_readable) = reveals([stored].into_iter(), content)
                {
                    self.tally.count_search(is_readable, view.now(), findings);
                }
            }
            (
                Command::Download { name } | Command::DownloadAs { name, .. },
                Reply::Downloaded { digest, .. },
            ) => {
                self.downloads += 1;
                // A file can exist although its upload was never confirmed.
                self.has_unknown_download |= !self.digests.contains_key(name);
                if self.digests.get(name).is_some_and(|stored| stored != digest) {
                    findings.violation("downloads-are-right", view.now(), || {
                        format!("{name} was downloaded with the wrong content {digest:?}")
                    });
                }
            }
            _ => {}
        }
    }

    fn noticed(&mut self, node: NodeId, notice: &Notice, view: WorldView<'_>, findings: &mut Findings) {
        match notice {
            Notice::Offline { node, silence } => {
                findings.sample("silence_ms", silence.as_millis_f64());
                self.detection.end(node, view.now(), findings);
                self.offline.insert(*node);
            }
            Notice::Started { .. } => self.look_for_losses(Some(node), view, findings),
            Notice::Ignored { .. } => findings.add("ignored", 1.0),
            Notice::Online { node, .. } => _ = self.offline.remove(node),
        }
    }

    /// Compares the gateway's catalogue with the chunks of one node, or of all nodes that are up.
    fn look_for_losses(&mut self, only: Option<NodeId>, view: WorldView<'_>, findings: &mut Findings) {
        let Some(gateway) = gateway(view) else { return };
        let mut losses: OrderedMap<NodeId, u64> = OrderedMap::new();
        for Placed { node, id, .. } in
            placed(gateway).filter(|placed| only.is_none_or(|node| node == placed.node))
        {
            let lost = has_chunk(view, *node, *id) == Some(false);
            if lost && self.lost.insert((*node, *id)) {
                *losses.entry(*node).or_default() += 1;
            }
        }
        for (node, count) in losses {
            findings.add("silent_losses", count as f64);
            findings.violation("no-silent-loss", view.now(), || {
                format!("{node} no longer has {count} chunks that the gateway still lists")
            });
        }
    }

    fn finish(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        self.look_for_losses(None, view, findings);
        self.tally.finish(UPLOADS, UPLOAD_FAILED, findings);
        self.tally.finish(DOWNLOADS, DOWNLOAD_FAILED, findings);
        findings.add("ignored", 0.0);
        self.detection.give_up_all(view.now(), findings);
        if sees_all_chunks(view) {
            findings.add("silent_losses", 0.0);
        } else if !self.lost.is_empty() {
            findings.unfinished("silent_losses", self.lost.len() as f64);
        }
        if let Some(gateway) = gateway(view) {
            findings.number("orphans", orphans(gateway, view) as f64);
        }
        let held = (1..view.nodes()).filter_map(|node| Some(storage(view, NodeId(node))?.chunks().len()));
        let fullest = held.clone().max().unwrap_or_default();
        if fullest > 0 {
            findings
                .number("imbalance", (fullest * held.clone().count()) as f64 / held.sum::<usize>() as f64);
        }
        let bytes = (1..view.nodes()).filter_map(|node| Some(storage(view, NodeId(node))?.bytes()));
        if let Some(bytes) = bytes.reduce(|sum, bytes| sum + bytes) {
            findings.number(STORED_BYTES.name, bytes as f64);
        }
        self.samples.finish(findings);
    }
}

impl Samples {
    fn take(&mut self, name: &str, view: WorldView<'_>) {
        let Some(filed) = gateway(view).and_then(|gateway| gateway.catalogue().file(name)) else { return };
        let file = &filed.file;
        let is_served = |chunk: &Placed| {
            is_reachable(chunk.node, view) && view.blob(chunk.node, chunk.id) != Some(BlobState::Damaged)
        };
        self.whole += u64::from(is_whole(file, view) && file.chunks.iter().all(is_served));
        let storage = 1..view.nodes();
        self.nodes += storage.len() as u64;
        self.nodes_up += storage.filter(|&node| is_reachable(NodeId(node), view)).count() as u64;
        let spread = file.chunks.iter().map(|placed| placed.node).collect::<OrderedSet<_>>().len();
        *self.spread.entry(spread).or_default() += 1;
    }

    fn finish(&self, findings: &mut Findings) {
        let taken: u64 = self.spread.values().sum();
        if taken == 0 {
            return;
        }
        let p = self.nodes_up as f64 / self.nodes as f64;
        let there =
            |(&nodes, &count): (&usize, &u64)| (0..nodes).fold(count as f64, |product, _| product * p);
        findings.ratio("available", self.whole as f64, taken as f64);
        findings.ratio("node_availability", self.nodes_up as f64, self.nodes as f64);
        findings.number("availability_formula", self.spread.iter().map(there).sum::<f64>() / taken as f64);
    }
}

fn transfer(command: &Command) -> Option<Transfer> {
    match command {
        Command::Upload { .. } => Some(Transfer::Upload),
        Command::Download { .. } => Some(Transfer::Download),
        Command::DownloadAs { name, grant } => {
            Some(Transfer::DownloadAs { is_allowed: name.starts_with(grant) })
        }
        _ => None,
    }
}

const fn transfer_end(reply: &Reply) -> TransferEnd {
    match reply {
        Reply::Refused(Refusal::NotFound) => TransferEnd::Declined,
        Reply::Refused(_) => TransferEnd::Failed,
        _ => TransferEnd::Done,
    }
}

fn is_reachable(node: NodeId, view: WorldView<'_>) -> bool {
    view.is_up(node) && view.delivers(GATEWAY, node) && view.delivers(node, GATEWAY)
}

fn gateway<'a>(view: WorldView<'a>) -> Option<&'a Gateway> {
    view.state(GATEWAY)?.gateway()
}

fn storage<'a>(view: WorldView<'a>, node: NodeId) -> Option<&'a Storage> {
    view.state(node)?.storage()
}

fn placed(gateway: &Gateway) -> impl Iterator<Item = &Placed> {
    gateway.catalogue().files().flat_map(|(_, filed)| &filed.file.chunks)
}

/// Whether a node has a chunk. For one that is down, its disk tells, if the engine shows it.
fn has_chunk(view: WorldView<'_>, node: NodeId, id: BlobId) -> Option<bool> {
    match storage(view, node) {
        Some(storage) => Some(storage.has(id)),
        None if view.is_byzantine(node) => None,
        None => view.blob(node, id).map(|state| state != BlobState::Absent),
    }
}

fn sees_all_chunks(view: WorldView<'_>) -> bool {
    gateway(view).is_some_and(|gateway| placed(gateway).all(|it| has_chunk(view, it.node, it.id).is_some()))
}

/// Whether the node of each chunk is up and has the chunk.
fn is_whole(file: &File, view: WorldView<'_>) -> bool {
    file.chunks.iter().all(|placed| storage(view, placed.node).is_some_and(|storage| storage.has(placed.id)))
}

/// The number of chunks on live nodes that belong to no file and to no upload in progress.
fn orphans(gateway: &Gateway, view: WorldView<'_>) -> usize {
    let wanted: OrderedSet<_> = placed(gateway).map(|placed| (placed.node, placed.id)).collect();
    let nodes = (1..view.nodes()).map(NodeId).filter_map(|node| Some((node, storage(view, node)?)));
    let held = nodes.flat_map(|(node, storage)| storage.chunks().map(move |id| (node, id)));
    held.filter(|&(node, id)| !wanted.contains(&(node, id)) && !gateway.awaits(node, id)).count()
}

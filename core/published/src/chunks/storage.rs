//! A storage node: stores chunks, returns them, and sends heartbeats.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Blob, BlobId, BlobInput, Context, Input, InputOf, Time};
use serde::Serialize;

use super::{
    CHUNKS_MAX, Chunks, Config, GATEWAY, Job, Message, Notice, Part, REQUESTS_MAX, Record, Refusal, Reply,
    Timer,
};

/// A storage node: any node but node 0.
///
/// The node records a chunk before it stores it, so its log names every chunk that its disk may hold.
#[derive(Clone, Debug, Serialize)]
pub struct Storage {
    #[serde(skip)]
    config: Arc<Config>,
    chunks: OrderedMap<BlobId, ChunkOwners>,
    /// The number of owners of all chunks.
    #[serde(skip)]
    owners: usize,
    /// The uploads that wait until their chunk is stored and read back.
    storing: OrderedMap<BlobId, PendingLoad>,
    /// The downloads that wait for the disk.
    loading: OrderedMap<BlobId, PendingLoad>,
    records: usize,
}

/// A chunk and the uploads that stored it: more than one if files share content.
#[derive(Clone, Debug, Serialize)]
struct ChunkOwners {
    length: u64,
    owners: OrderedSet<Part>,
    /// Whether the node has read the chunk back in this life.
    verified: bool,
}

#[derive(Clone, Debug, Serialize)]
struct PendingLoad {
    since: Time,
    parts: OrderedSet<Part>,
}

type Cx<'a> = Context<'a, Chunks>;

impl Storage {
    pub(super) fn new(config: &Arc<Config>) -> Self {
        Self {
            config: Arc::clone(config),
            chunks: OrderedMap::new(),
            owners: 0,
            storing: OrderedMap::new(),
            loading: OrderedMap::new(),
            records: 0,
        }
    }

    /// Whether the node lists this chunk as stored.
    #[must_use]
    pub fn has(&self, id: BlobId) -> bool {
        self.chunks.contains_key(&id)
    }

    /// All chunks that the node lists as stored.
    pub fn chunks(&self) -> impl ExactSizeIterator<Item = BlobId> {
        self.chunks.keys().copied()
    }

    /// The length of all its chunks together.
    pub(super) fn bytes(&self) -> u64 {
        self.chunks.values().map(|chunk| chunk.length).sum()
    }

    pub(super) fn step(&mut self, input: InputOf<Chunks>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { log } => self.start(log, cx),
            Input::Timer { timer: Timer::Heartbeat } => self.heartbeat(cx),
            Input::Message { from: GATEWAY, message, blob } => self.message(message, blob, cx),
            Input::Message { from, .. } => cx.notify(Notice::Ignored { from }),
            Input::Command { id, .. } => cx.reply_now(id, Reply::Refused(Refusal::NotTheGateway)),
            Input::Blob(news) => self.blob(news, cx),
            Input::Ran { job: Job::Hash { id, .. }, outcome } => self.hashed(id, outcome, cx),
            Input::Full { record: Record::Kept { id, .. } } => self.unrecorded(id, cx),
            Input::Full { .. }
            | Input::Timer { timer: Timer::Monitor | Timer::Deadline(_) }
            | Input::Members(_)
            | Input::Link { .. } => {}
        }
    }

    fn start(&mut self, log: Vec<Record>, cx: &mut Cx<'_>) {
        *self = Self::new(&self.config);
        self.records = log.len();
        for record in log {
            match record {
                Record::Kept { part, id, length } => self.own(part, id, length),
                Record::Dropped { part, id } => {
                    self.disown(part, id);
                }
                Record::Entry { .. } => {}
            }
        }
        let (chunks, wiped) = (self.chunks.len() as u64, self.config.parameters.wipe_on_restart);
        if wiped && self.records > 0 {
            for (id, _) in std::mem::take(&mut self.chunks) {
                cx.drop_blob(id);
            }
            self.owners = 0;
            cx.checkpoint(Vec::new());
            self.records = 0;
        }
        cx.notify(Notice::Started { chunks, wiped });
        self.heartbeat(cx);
    }

    /// Sends a heartbeat and cleans up: drops requests that have waited for longer than any request lasts,
    /// and replaces a log that is much longer than necessary.
    fn heartbeat(&mut self, cx: &mut Cx<'_>) {
        cx.send_now(GATEWAY, Message::Heartbeat);
        cx.set(Timer::Heartbeat, self.config.parameters.heartbeat);
        let patience = self.config.parameters.request_timeout * 2;
        self.storing.retain(|_, waiting| cx.now.since(waiting.since) <= patience);
        self.loading.retain(|_, waiting| cx.now.since(waiting.since) <= patience);
        if self.records > 64 && self.records > 2 * self.owners {
            let records: Vec<_> = self.kept().collect();
            self.records = records.len();
            cx.checkpoint(records);
        }
    }

    /// The shortest log that lists all chunks with their owners.
    fn kept(&self) -> impl Iterator<Item = Record> {
        let kept = |(&id, chunk): (&BlobId, &ChunkOwners)| {
            let length = chunk.length;
            chunk.owners.clone().into_iter().map(move |part| Record::Kept { part, id, length })
        };
        self.chunks.iter().flat_map(kept)
    }

    /// Removes a chunk with all its owners.
    fn forget(&mut self, id: BlobId) -> Option<ChunkOwners> {
        let chunk = self.chunks.remove(&id)?;
        self.owners -= chunk.owners.len();
        Some(chunk)
    }

    fn message(&mut self, message: Message, blob: Option<Blob>, cx: &mut Cx<'_>) {
        match (message, blob) {
            (Message::Store { part }, Some(blob)) => self.store(part, blob, cx),
            (Message::Fetch { part, id }, _) => self.fetch(part, id, cx),
            (Message::Drop { part, id }, _) => self.drop(part, id, cx),
            _ => cx.notify(Notice::Ignored { from: GATEWAY }),
        }
    }

    /// Records a chunk, stores it, hashes it, and then confirms it.
    fn store(&mut self, part: Part, blob: Blob, cx: &mut Cx<'_>) {
        let (id, length) = (blob.id(), blob.length());
        let owners = self.chunks.get(&id).map_or(0, |chunk| chunk.owners.len());
        if self.chunks.len() >= CHUNKS_MAX || owners >= CHUNKS_MAX {
            return cx.send_now(GATEWAY, Message::Unstored { part });
        }
        self.own(part, id, length);
        self.record(Record::Kept { part, id, length }, cx);
        if self.chunks.get(&id).is_some_and(|chunk| chunk.verified) {
            return cx.send(GATEWAY, Message::Stored { part, id });
        }
        if wait(&mut self.storing, id, part, cx.now) {
            cx.store(blob);
        }
    }

    fn fetch(&mut self, part: Part, id: BlobId, cx: &mut Cx<'_>) {
        let asked = self.loading.get(&id).map_or(0, |waiting| waiting.parts.len());
        if !self.has(id) || asked >= REQUESTS_MAX {
            return cx.send_now(GATEWAY, Message::Gone { part });
        }
        if wait(&mut self.loading, id, part, cx.now) {
            cx.load(id);
        }
    }

    fn drop(&mut self, part: Part, id: BlobId, cx: &mut Cx<'_>) {
        if !self.disown(part, id) {
            return;
        }
        self.record(Record::Dropped { part, id }, cx);
        if let Some(waiting) = self.storing.get_mut(&id) {
            waiting.parts.remove(&part);
        }
        if !self.has(id) {
            self.storing.remove(&id);
            cx.drop_blob(id);
        }
    }

    fn blob(&mut self, news: BlobInput, cx: &mut Cx<'_>) {
        match news {
            BlobInput::Stored { id, .. } => match self.chunks.get(&id) {
                Some(chunk) if self.storing.contains_key(&id) => {
                    cx.run(Job::Hash { id, length: chunk.length });
                }
                Some(_) => {}
                None => cx.drop_blob(id),
            },
            BlobInput::Loaded { blob, .. } => {
                for part in answered(&mut self.loading, blob.id()) {
                    cx.send_blob(GATEWAY, Message::Fetched { part }, blob.clone());
                }
            }
            BlobInput::Refused { id, .. } => self.lose(id, cx),
            BlobInput::Missing { id, .. } | BlobInput::Damaged { id, .. } => self.lose(id, cx),
        }
    }

    fn hashed(&mut self, id: BlobId, digest: BlobId, cx: &mut Cx<'_>) {
        if digest != id {
            return self.lose(id, cx);
        }
        if let Some(chunk) = self.chunks.get_mut(&id) {
            chunk.verified = true;
        }
        for part in answered(&mut self.storing, id) {
            cx.send(GATEWAY, Message::Stored { part, id });
        }
    }

    /// Forgets a chunk that is missing or damaged on the disk, and informs the requests that wait for it.
    fn lose(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        let Some(ChunkOwners { owners, .. }) = self.forget(id) else { return };
        for part in owners {
            self.record(Record::Dropped { part, id }, cx);
        }
        cx.drop_blob(id);
        self.deny(id, cx);
    }

    /// Removes a chunk whose record did not fit on the disk. A confirmed chunk has its record: there, the
    /// disk refused a checkpoint, and the longer log stays.
    fn unrecorded(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        if self.storing.contains_key(&id) {
            self.forget(id);
            cx.drop_blob(id);
            self.deny(id, cx);
        }
    }

    fn deny(&mut self, id: BlobId, cx: &mut Cx<'_>) {
        for part in answered(&mut self.storing, id) {
            cx.send_now(GATEWAY, Message::Unstored { part });
        }
        for part in answered(&mut self.loading, id) {
            cx.send_now(GATEWAY, Message::Gone { part });
        }
    }

    fn own(&mut self, part: Part, id: BlobId, length: u64) {
        let chunk = self.chunks.entry(id).or_insert_with(|| ChunkOwners {
            length,
            owners: OrderedSet::new(),
            verified: false,
        });
        self.owners += usize::from(chunk.owners.insert(part));
    }

    /// Removes an upload from the owners of a chunk, and the chunk with its last owner. Returns false if the
    /// upload did not own it.
    fn disown(&mut self, part: Part, id: BlobId) -> bool {
        let Some(chunk) = self.chunks.get_mut(&id) else { return false };
        let owned = chunk.owners.remove(&part);
        self.owners -= usize::from(owned);
        if chunk.owners.is_empty() {
            self.chunks.remove(&id);
        }
        owned
    }

    fn record(&mut self, record: Record, cx: &mut Cx<'_>) {
        self.records += 1;
        cx.persist(record);
    }
}

/// Adds a request that waits for this chunk. Returns true if it is the first.
fn wait(waiting: &mut OrderedMap<BlobId, PendingLoad>, id: BlobId, part: Part, now: Time) -> bool {
    let first = !waiting.contains_key(&id);
    let waiting = waiting.entry(id).or_insert_with(|| PendingLoad { since: now, parts: OrderedSet::new() });
    waiting.parts.insert(part);
    first
}

/// Removes and returns the requests that wait for this chunk.
fn answered(waiting: &mut OrderedMap<BlobId, PendingLoad>, id: BlobId) -> OrderedSet<Part> {
    waiting.remove(&id).map(|waiting| waiting.parts).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use seedbed_contract::InputOf;
    use seedbed_contract::testing::Bench;

    fn input() -> impl Strategy<Value = InputOf<Chunks>> {
        let part = || (0..3u64, 0..2u32).prop_map(|(request, index)| Part { request, index });
        let blob = || (0..3u8).prop_map(|byte| Blob::new([byte]));
        let message = |message, blob| Input::Message { from: GATEWAY, message, blob };
        let kept =
            || (part(), blob()).prop_map(|(part, blob)| Record::Kept { part, id: blob.id(), length: 1 });
        prop_oneof![
            6 => (part(), blob()).prop_map(move |(part, blob)| message(Message::Store { part }, Some(blob))),
            3 => (part(), blob()).prop_map(move |(part, blob)| message(Message::Drop { part, id: blob.id() }, None)),
            1 => blob().prop_map(|blob| Input::Ran { job: Job::Hash { id: blob.id(), length: 1 }, outcome: blob.id() }),
            1 => blob().prop_map(|blob| Input::Ran { job: Job::Hash { id: blob.id(), length: 1 }, outcome: BlobId([0; 32]) }),
            1 => kept().prop_map(|record| Input::Full { record }),
            1 => prop::collection::vec(kept(), 0..4).prop_map(|log| Input::Start { log }),
            1 => Just(Input::Timer { timer: Timer::Heartbeat }),
        ]
    }

    proptest! {
        #[test]
        fn owners_are_counted_whatever_happens(wipe: bool, inputs in prop::collection::vec(input(), 0..40)) {
            let mut config = Config::default();
            config.parameters.wipe_on_restart = wipe;
            let mut bench: Bench<Chunks> = Bench::new(config, 1);
            for input in inputs {
                bench.step(input);
                let storage = bench.node.storage().expect("it is a storage node");
                prop_assert_eq!(storage.owners, storage.kept().count());
            }
        }
    }
}

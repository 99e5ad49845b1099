//! WebAssembly modules: blobs that hubs store, and send to workers.
//!
//! Modules are too long for the log. A client learns the ID of its module once a majority of the hubs has it on disk. So every
//! task that names it comes later, and no hub that leads afterwards lacks it without another one to ask.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Blob, BlobId, BlobInput, CommandId, Duration, NodeId, Time};

use seedbed_core_log as replication;
use serde::Serialize;

use super::Cx;
use super::hub_node::HubNode;
use super::in_flight::InFlight;
use super::messages::{Message, Refusal, Reply, Timer};

/// The time after which a hub sends a module again to those that have not stored it.
const REPEAT: Duration = Duration::from_secs(1);
/// The time after which a hub counts on no answer of another one.
const SILENCE: Duration = Duration::from_secs(3);
/// The maximum number of modules that clients store at the same time.
const STORING_MAX: usize = 64;

/// The modules that are on their way.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Modules {
    /// The modules that clients have sent.
    storing: OrderedMap<BlobId, Storing>,
    /// The hubs for whose clients this one stores a module.
    for_others: OrderedMap<BlobId, OrderedSet<NodeId>>,
    /// The nodes that wait for a module.
    wanted: OrderedMap<BlobId, OrderedSet<NodeId>>,
    /// The hubs that were asked for a module and have not answered yet, and when they were asked.
    asked: OrderedMap<BlobId, (Time, OrderedSet<NodeId>)>,
    #[serde(skip_serializing_if = "InFlight::is_empty")]
    pub(super) in_flight: InFlight<Delivery>,
}

/// Why a module travels. Only a hub that is to keep it confirms it.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
pub(super) enum Delivery {
    ToKeep(BlobId),
    Wanted(BlobId),
}

#[derive(Clone, Debug, Serialize)]
struct Storing {
    blob: Blob,
    since: Time,
    clients: Vec<CommandId>,
    /// The hubs that have it on disk.
    stored: OrderedSet<NodeId>,
}

impl Modules {
    pub(super) fn is_wanted(&self, module: BlobId) -> bool {
        self.wanted.contains_key(&module)
    }
}

impl HubNode {
    /// A client stores a module.
    pub(super) fn keep(&mut self, id: CommandId, module: &bytes::Bytes, cx: &mut Cx<'_>) {
        if self.modules.storing.len() >= STORING_MAX {
            let busy = Refusal::Busy("too many modules are being stored".into());
            return cx.reply_now(id, Reply::Refused(busy));
        }
        let (blob, since) = (Blob::from_bytes(module.clone()), cx.now);
        let new = || Storing { blob: blob.clone(), since, clients: Vec::new(), stored: OrderedSet::new() };
        self.modules.storing.entry(blob.id()).or_insert_with(new).clients.push(id);
        cx.store(blob);
        self.send_modules(cx);
    }

    /// Sends the modules of clients to the hubs that have not stored them, and gives up those that took too long.
    pub(super) fn send_modules(&mut self, cx: &mut Cx<'_>) {
        let hubs: Vec<NodeId> = self.other_hubs(cx.me).collect();
        let mut patience = self.config.parameters.log.patience;
        // Without a majority, more time would not help.
        if self.log.leader().is_some() {
            patience +=
                time_at_min_rate(self.modules.storing.values().map(|storing| storing.blob.length()).sum());
        }
        self.modules.storing.retain(|_, storing| {
            let is_late = cx.now.since(storing.since) >= patience;
            for id in storing.clients.iter().filter(|_| is_late) {
                // Some hubs have the module, so tasks may find it.
                cx.reply_now(*id, Reply::Refused(replication::Refusal::Unknown.into()));
            }
            !is_late
        });
        for (module, storing) in &self.modules.storing {
            for hub in hubs.iter().filter(|hub| !storing.stored.contains(*hub)) {
                if self.modules.in_flight.begin(
                    *hub,
                    Delivery::ToKeep(*module),
                    storing.blob.length() as usize,
                    cx.now,
                ) {
                    cx.send_blob(*hub, Message::Keep { module: *module }, storing.blob.clone());
                }
            }
        }
        if !hubs.is_empty() && !self.modules.storing.is_empty() {
            cx.set(Timer::Modules, REPEAT);
        }
    }

    /// Another hub has a module for this one.
    pub(super) fn store_for(&mut self, from: NodeId, module: BlobId, blob: Option<Blob>, cx: &mut Cx<'_>) {
        if let Some(blob) = blob.filter(|blob| blob.id() == module) {
            self.modules.for_others.entry(module).or_default().insert(from);
            cx.store(blob);
        }
    }

    /// A hub has a module on disk. Once a majority has it, the clients learn its ID.
    pub(super) fn is_stored(&mut self, module: BlobId, hub: NodeId, cx: &mut Cx<'_>) {
        self.modules.in_flight.confirm(hub, |delivery| delivery == Delivery::ToKeep(module), cx.now);
        let keepers = self.keepers();
        let Some(storing) = self.modules.storing.get_mut(&module) else { return };
        storing.stored.insert(hub);
        if keepers.is_quorum(|hub| storing.stored.contains(&hub))
            && let Some(storing) = self.modules.storing.remove(&module)
        {
            for id in storing.clients {
                cx.reply(id, Reply::Stored { module });
            }
        }
    }

    /// A node needs a module. It asks again until it has an answer.
    pub(super) fn want(&mut self, from: NodeId, module: BlobId, cx: &mut Cx<'_>) {
        self.modules.wanted.entry(module).or_default().insert(from);
        match self.modules.asked.get(&module) {
            Some((since, silent)) if cx.now.since(*since) >= SILENCE => {
                // A majority has every module whose ID a client knows.
                let lacks = |hub| !silent.contains(&hub);
                match self.keepers().is_quorum(lacks) {
                    true => self.give(module, None, cx),
                    false => cx.load(module),
                }
            }
            Some(_) if from == cx.me || !self.keepers().contains(from) => {}
            _ => cx.load(module),
        }
    }

    /// Another hub has answered whether it has a module.
    pub(super) fn fetched(&mut self, from: NodeId, module: BlobId, blob: Option<Blob>, cx: &mut Cx<'_>) {
        if let Some(blob) = blob.filter(|blob| blob.id() == module && blob.is_intact()) {
            self.give(module, Some(&blob), cx);
            return cx.store(blob);
        }
        let Some((_, asked)) = self.modules.asked.get_mut(&module) else { return };
        asked.remove(&from);
        if asked.is_empty() {
            self.give(module, None, cx);
        }
    }

    /// Sends a module to the nodes that wait for it, or tells them that there is none.
    fn give(&mut self, module: BlobId, blob: Option<&Blob>, cx: &mut Cx<'_>) {
        self.modules.asked.remove(&module);
        for to in self.modules.wanted.remove(&module).unwrap_or_default() {
            let Some(blob) = blob else {
                cx.send_now(to, Message::Module { module });
                continue;
            };
            if to == cx.me
                || self.modules.in_flight.begin(to, Delivery::Wanted(module), blob.length() as usize, cx.now)
            {
                cx.send_blob(to, Message::Module { module }, blob.clone());
            }
        }
    }

    /// The disk has answered.
    pub(super) fn module(&mut self, news: BlobInput, cx: &mut Cx<'_>) {
        match news {
            BlobInput::Stored { id: module, .. } => {
                for hub in self.modules.for_others.remove(&module).unwrap_or_default() {
                    cx.send(hub, Message::Kept { module });
                }
                self.is_stored(module, cx.me, cx);
            }
            BlobInput::Refused { id: module, .. } => {
                self.modules.for_others.remove(&module);
                if let Some(storing) = self.modules.storing.remove(&module) {
                    for id in storing.clients {
                        cx.reply_now(id, Reply::Refused(Refusal::Full));
                    }
                }
            }
            BlobInput::Loaded { blob, .. } => self.give(blob.id(), Some(&blob), cx),
            BlobInput::Missing { id: module, .. } | BlobInput::Damaged { id: module, .. } => {
                let hubs: OrderedSet<NodeId> = self.other_hubs(cx.me).collect();
                let Some(waiting) = self.modules.wanted.get_mut(&module) else { return };
                // A hub that asks is told, and asks the next one itself.
                for hub in hubs.iter().filter(|hub| waiting.remove(*hub)) {
                    cx.send_now(*hub, Message::Module { module });
                }
                if hubs.is_empty() || waiting.is_empty() {
                    return self.give(module, None, cx);
                }
                hubs.iter().for_each(|hub| cx.send_now(*hub, Message::Want { module }));
                self.modules.asked.insert(module, (cx.now, hubs));
            }
        }
    }
}

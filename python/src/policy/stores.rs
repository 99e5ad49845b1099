//! The policies of caches, files and documents, with their records. `seedbed/policy/_stores.py` has the base classes.

use std::sync::Arc;

use pyo3::prelude::*;
use pyo3::types::PyBytes;
use seedbed_contract::NodeId;
use seedbed_contract::policy::Context;
use seedbed_core_cache::policy::{self as cache, EvictionPolicy};
use seedbed_core_documents::policy::{self as documents, PeerPolicy};
use seedbed_core_files::policy::{self as files, ChunkerPolicy, PlacementPolicy};

use super::field::{FromPython, ToPython, whole_number};
use super::object::{Answer, PythonPolicy, method};
use super::record::record;
use crate::interpreter::follow_step_limit;

impl EvictionPolicy for PythonPolicy {
    fn hit(&mut self, item: &cache::Item, cx: &mut Context<'_>) {
        self.tell(method!("hit"), cx, &[item]);
    }

    fn admit(&mut self, item: &cache::Item, usage: &cache::Usage, cx: &mut Context<'_>) -> bool {
        self.call_optional(method!("admit"), cx, &[item, usage]).unwrap_or(true)
    }

    fn evict(&mut self, item: &cache::Item, usage: &cache::Usage, cx: &mut Context<'_>) -> u64 {
        self.call::<Evicted>(method!("evict"), cx, &[item, usage]).key
    }

    fn insert(&mut self, item: &cache::Item, cx: &mut Context<'_>) {
        self.tell(method!("insert"), cx, &[item]);
    }

    fn remove(&mut self, item: &cache::Item, cx: &mut Context<'_>) {
        self.tell(method!("remove"), cx, &[item]);
    }
}

impl PlacementPolicy for PythonPolicy {
    fn place(
        &self,
        chunk: &files::Chunk,
        candidates: &[files::Server],
        nodes: &[files::Server],
        cx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        self.ask(method!("place"), cx, &[chunk, &candidates, &nodes])
    }
}

impl ChunkerPolicy for PythonPolicy {
    fn cut(&self, data: &[u8], cx: &mut Context<'_>) -> usize {
        if !self.setup.class.is_imported {
            // Such a command only checks that the files can be read, and keeps no cut.
            return data.len();
        }
        follow_step_limit();
        self.ask::<ChunkLength>(method!("cut"), cx, &[&Content(data)]).0
    }
}

/// Python gets a copy. A view would dangle if the policy kept a slice or an array of it.
struct Content<'a>(&'a [u8]);

impl ToPython for Content<'_> {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        Ok(PyBytes::new(py, self.0).into_any())
    }
}

struct ChunkLength(usize);

impl Answer for ChunkLength {
    const EXPECTED: &'static str = "an integer from 1 to `len(data)`";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        whole_number(value).map(Self)
    }
}

impl PeerPolicy for PythonPolicy {
    fn choose(
        &mut self,
        round: &documents::Round,
        peers: &[documents::Peer],
        cx: &mut Context<'_>,
    ) -> NodeId {
        self.call(method!("choose"), cx, &[round, &peers])
    }

    fn synced(&mut self, session: &documents::Session, cx: &mut Context<'_>) {
        self.tell(method!("synced"), cx, &[session]);
    }
}

impl Answer for bool {
    const EXPECTED: &'static str = "True or False";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        value.extract().ok()
    }
}

struct Evicted {
    key: u64,
}

impl Answer for Evicted {
    const EXPECTED: &'static str = "a stored item or its `key`";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        let key = value.cast::<Item>().map_or_else(|_| whole_number(value), |item| Some(item.get().0.key))?;
        Some(Self { key })
    }
}

impl Answer for Vec<NodeId> {
    const EXPECTED: &'static str = "a list of candidates or of their ids";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        let id = |node: &Bound<'_, PyAny>| {
            node.cast::<Server>().map_or_else(|_| whole_number(node), |it| Some(it.get().0.id))
        };
        value.extract::<Vec<Bound<'_, PyAny>>>().ok()?.iter().map(id).collect()
    }
}

impl Answer for NodeId {
    const EXPECTED: &'static str = "one of the peers or its `id`";

    fn read(value: &Bound<'_, PyAny>) -> Option<Self> {
        value.cast::<Peer>().map_or_else(|_| whole_number(value), |peer| Some(peer.get().0.id))
    }
}

record! {
    /// An object that clients ask for.
    Item(cache::Item) = cache::Item::new(0, 1);
    fields:
        /// Identifies it. In the protocol `cache`, this is a hash of the path.
        key,
        /// The room that it takes: bytes in the protocol `cache`, and 1 in `edges`.
        size,
        /// Its path and query. Empty in `edges`.
        path,
        /// Whether another node owns it, so that a miss goes there and not to the origin.
        is_copy;
    times: ;
}

record! {
    /// How full a cache is, in the unit of `Item.size`.
    Usage(cache::Usage) = cache::Usage::new(0);
    fields:
        /// The room for objects.
        capacity,
        /// The sum of the sizes of the stored objects.
        used,
        /// The number of the stored objects.
        items;
    times: ;
}

record! {
    /// A chunk that needs its places.
    Chunk(files::Chunk) = files::Chunk::new(0, 0, 1);
    fields:
        /// 64 uniform bits of its hash.
        id,
        /// Its length in bytes.
        size,
        /// The number of nodes to choose: the parameter `copies`, or the number of candidates if that is less.
        copies,
        /// The nodes that have a copy, in ascending order. Empty during the upload.
        holders;
    times: ;
    /// A hash of the chunk and a node's `id`. Rendezvous hashing takes the nodes with the smallest distance per weight.
    fn distance(&self, node: u32) -> u64 {
        self.0.distance(NodeId(node))
    }
}

record! {
    /// What the catalogue knows of a storage node.
    Server(files::Server) = files::Server::new(NodeId(0));
    fields:
        /// The node.
        id,
        /// What may fail together, such as a rack or a region. If it is empty, the node is a zone of its own.
        zone,
        /// Its share of the chunks, relative to other nodes.
        weight,
        /// Maximum number of bytes of chunks that the node can hold, if there is a limit.
        capacity,
        /// The bytes of its chunks. For a holder, they include the chunk in question.
        used,
        /// The number of its chunks.
        chunks,
        /// Whether the leader hears it. A silent holder stays a candidate until `repair_after` has passed.
        is_up;
    times: ;
}

record! {
    /// A round of anti-entropy.
    Round(documents::Round) = documents::Round::new(NodeId(0), 1);
    fields:
        /// Counts the rounds since the replica has started, from 1.
        number,
        /// The replica that chooses.
        me;
    times: ;
}

record! {
    /// What a replica has learnt of another member since it has started.
    Peer(documents::Peer) = documents::Peer::new(NodeId(0));
    fields:
        /// The member.
        id,
        /// The sessions with it that are under way.
        sessions;
    times:
        /// The time since a session with it left no difference, whoever opened it, in seconds. None if none has.
        since_synced / since_synced_ns,
        /// The time since the policy chose it, in seconds. None if it has not.
        since_chosen / since_chosen_ns;
}

record! {
    /// How a session has ended.
    Session(documents::Session) = documents::Session::new(NodeId(0));
    fields:
        /// The other side.
        peer,
        /// False if the peer was silent or has declined, or the connection has broken.
        is_complete,
        /// The documents that it has transferred.
        documents,
        /// The bytes of the documents that it has transferred.
        bytes;
    times:
        /// The time since it was opened, in seconds.
        took / took_ns;
}

impl ToPython for Arc<str> {
    fn to_python<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        (**self).to_python(py)
    }
}

impl FromPython for Arc<str> {
    fn from_python(value: &Bound<'_, PyAny>) -> PyResult<Self> {
        String::from_python(value).map(Self::from)
    }
}

//! The parameters of replicas, and the commands of their clients.

use seedbed_contract::Duration;
use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Probability};

use crate::experiment::workload::copies::WriteCopies;
use crate::experiment::workload::field::Field;
use crate::reconcile::{Method, Order};
use crate::{Deletes, Name};

choice! {
    /// The choice of the member that a replica syncs with.
    pub enum Peers {
        /// A random member for each round.
        Random,
        /// The neighbours in a ring of node ids, in turns; now and then any member.
        Neighbours,
    }
}

choice! {
    /// The time at which replicas remove tombstones.
    pub enum Tombstones {
        /// When every member has confirmed that it has them.
        Acknowledged,
        /// After a fixed time. A replica that was away for longer brings deleted documents back.
        Ttl,
        /// Never.
        Kept,
    }
}

choice! {
    /// A deliberate bug, to test that checks find it.
    pub enum Flaw {
        /// No bug.
        None,
        /// A replica makes stamps from its own clock alone, even if it has read later ones.
        OwnClock,
        /// A replica removes a tombstone as soon as one other member has it.
        CollectEarly,
        /// If two states have the same version, each replica keeps its own.
        EqualVersions,
        /// A replica answers clients before the write is on disk.
        AnswerEarly,
        /// Fingerprints are the exclusive or of hashes, instead of keyed hashes of their sums.
        XorFingerprints,
        /// Replicas push each write once, and never compare what they have.
        PushOnly,
        /// A replica compacts its log early and in place: it empties the log, and writes its state record by record.
        CompactsInPlace,
    }
}

settings! {
    /// Parameters of replicas.
    pub struct Parameters {
        /// Method by which replicas find their differences.
        pub method: Method = Method::Auto;
        /// Order of the index that replicas compare. With `time`, the method `range` finds recent differences
        /// cheaply.
        pub order: Order = Order::Time;
        /// Mean time between two rounds of anti-entropy. Each pause is random, from half to one and a half
        /// times this.
        pub every: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Choice of the member for each round.
        pub peers: Peers = Peers::Random;
        /// Number of members that get a fresh write at once. Each of them sends it to as many in turn.
        pub push: u32 = 2, in 0..=64;
        /// Time that a fresh write waits, to be sent together with others.
        pub linger: Duration = Duration::from_millis(5), in Duration::ZERO..=Duration::from_secs(60);
        /// Maximum number of simultaneous sessions per replica. Even with 1, it accepts one beside one that it has opened.
        pub sessions: u32 = 8, in 1..=1024;
        /// Time that a session waits for an answer before it repeats a message. It gives up after three
        /// attempts.
        pub patience: Duration = Duration::from_secs(2), in Duration::from_millis(1)..=Duration::from_secs(3600);
        /// When replicas remove tombstones.
        pub tombstones: Tombstones = Tombstones::Acknowledged;
        /// Age at which tombstones are removed with `tombstones = "ttl"`.
        pub ttl: Duration = Duration::from_secs(864_000);
        /// Maximum time by which another replica's clock may be ahead.
        pub ahead: Duration = Duration::from_secs(60);
        /// Memory for documents. At this limit, a replica takes no more documents, from clients or from others, until some
        /// are deleted. With 0, a real node uses a third of the memory of its machine, and a simulated one has no limit.
        pub memory: Bytes = Bytes(0);
        /// If true, a replica without data is ready before its first sync. `seedbed node --alone` sets it.
        pub alone: bool = false;
        /// Time after a client's write in which the replica starts no sync. It applies to all methods. Distri
        /// uses it with `overwrite`.
        pub hold_off: Duration = Duration::ZERO;
        /// If true, and two different databases have the same version, the one with the greater fingerprint
        /// replaces the other (for `overwrite`). Distri does not do so, and never converges.
        pub break_ties: bool = true;
        /// Collections that exist from the start.
        pub collections: Vec<String> = vec![String::from("documents")], in 0..=100;
        /// If true, a document stays if one replica updates it while another one deletes it. If false, it is
        /// deleted.
        pub updates_win: bool = false;
        /// Number of documents in the first collection that every replica has from the start.
        pub preload: u64 = 0, in 0..=10_000_000;
        /// Number of documents in the first collection that only one replica has from the start, distributed
        /// in turns.
        pub differ: u64 = 0, in 0..=1_000_000;
        /// Length of the only field of such a document, in bytes.
        pub preload_bytes: u32 = 100, in 0..=100_000;
        /// If true, the documents of `differ` were written after all others. If false, they are spread among
        /// them, at places that the seed draws.
        pub recent: bool = false;
        /// If true, an attacker who knows the secret has chosen the documents of `differ`, such that the
        /// exclusive or of their hashes is zero on each replica.
        pub forged: bool = false;
        /// A deliberate bug, to test that checks find it.
        pub flaw: Flaw = Flaw::None;
        /// Secret that all members share. It is the key of the fingerprints, so that nobody else can forge
        /// them. `seedbed up` draws a random one. Each run of a scenario mixes its seed into it.
        pub secret: String = String::from("seedbed"), in 1..=256;
    }
    verify = Parameters::consistent;
}

choice! {
    /// A command of a client.
    pub enum Ask {
        /// Create or replace a whole document.
        Put,
        /// Update one field.
        Update,
        /// Delete a document.
        Delete,
        /// Read a document.
        Get,
        /// Read the first page of the collection.
        Page,
    }
}

settings! {
    /// The commands of clients. Either random commands on random documents, with a given share of each kind;
    /// the rest are reads. If the shares exceed 1, the defaults give way. Or a script, where each client has its own document.
    pub struct Load {
        /// Name of the collection.
        pub collection: String = String::from("documents"), in 1..=64;
        /// Commands that each client sends for its own document, one after the other. Then it stops. If set,
        /// the shares have no effect, and `documents` only says how many `field` creates.
        pub script: Vec<Ask> = Vec::new(), in 0..=1000;
        /// Number of documents. Each command concerns a random one.
        pub documents: u64 = 100, in 1..=10_000_000;
        /// Number of fields of a document. An update writes a random one.
        pub fields: u32 = 4, in 1..=100;
        /// Length of each field's value, in bytes.
        pub bytes: u32 = 16, in 1..=100_000;
        /// Share of commands that write a whole document.
        pub puts: Probability = Probability::of(0.2);
        /// Share of commands that update one field.
        pub updates: Probability = Probability::of(0.4);
        /// Share of commands that delete a document.
        pub deletes: Probability = Probability::NEVER;
        /// Number of replicas that must have a write or a deletion on disk before its answer. The replica that the client
        /// asks is one of them. With `"majority"`, a write waits for a majority while one can be reached, as in a cluster.
        pub write_copies: WriteCopies = WriteCopies::Named(1);
        /// Number of replicas whose states a read of a document merges. The replica that the client asks is one of them.
        pub read_copies: u32 = 1, in 1..=10_000;
        /// The exponent of Zipf's law, by which commands draw their documents. With 0, all are equally popular.
        pub zipf: f64 = 0.0, in 0.0..=10.0;
        /// The kind of the fields. If set, the collection and its `documents` exist from the start. Otherwise, fields are
        /// registers, and a document exists once a client has put it.
        pub field: Option<Field> = None;
    }
    verify = Load::consistent;
}

impl Parameters {
    /// The rule of the collections that exist from the start.
    pub(crate) const fn deletes(&self) -> Deletes {
        if self.updates_win { Deletes::YieldToUpdates } else { Deletes::Win }
    }

    /// Checks the names of the collections, and that the initial documents have one.
    pub(crate) fn consistent(&self) -> Result<(), (&'static str, String)> {
        let wrong = |message| Err(("collections", message));
        let mut known = OrderedSet::new();
        for name in &self.collections {
            if let Err(refusal) = name.parse::<Name>() {
                return wrong(format!("holds `{name}`: {refusal}"));
            }
            if !known.insert(name) {
                return wrong(format!("holds `{name}` twice"));
            }
        }
        match self.collections.is_empty() && (self.preload > 0 || self.differ > 0) {
            true => wrong("must not be empty, because `preload` and `differ` need a collection".into()),
            false => Ok(()),
        }
    }
}

impl Load {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        /// The tolerance for rounding errors in the sum of shares.
        const SLACK: f64 = 1e-9;
        if let Err(refusal) = self.collection.parse::<Name>() {
            return Err(("collection", format!("is not a valid collection name: {refusal}")));
        }
        let mut sum = self.puts.value();
        for (key, share) in [("updates", self.updates), ("deletes", self.deletes)] {
            sum += share.value();
            if sum > 1.0 + SLACK {
                let Self { puts, updates, deletes, .. } = self;
                let shares = format!(
                    "`puts` = {}, `updates` = {}, `deletes` = {}",
                    puts.value(),
                    updates.value(),
                    deletes.value()
                );
                return Err((
                    key,
                    format!("is too large: the shares of all commands add up to more than 1: {shares}"),
                ));
            }
        }
        Ok(())
    }
}

/// The configuration that all replicas of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The number of nodes.
    pub nodes: u32,
}

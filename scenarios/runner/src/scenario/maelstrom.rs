//! `[maelstrom]`: one of the workloads of Jepsen's Maelstrom, with its clients, services, faults and checks.

use seedbed_contract::history::Isolation;
use seedbed_contract::settings::Spanned;
use seedbed_contract::{Duration, choice, settings};
use seedbed_sim::fault::Selector;

const DAY: Duration = Duration::from_secs(86_400);

settings! {
    /// A workload of Maelstrom, in the place of `[workload]`. It brings its own checks.
    #[non_exhaustive]
    pub struct MaelstromSpec {
        /// The workload.
        pub workload: Spanned<MaelstromWorkload>;
        /// The nodes that get the requests, such as a class of clients. Default: all.
        pub to: Option<Spanned<Selector>> = None;
        /// The requests of all clients per second. With 0, there are only those of `[[command]]`, and the final reads.
        pub rate: f64 = 5.0, in 0.0..=100_000.0;
        /// The number of clients. Each stays with one node, and has one request open. Default: `clients_per_node` for each node.
        pub clients: Option<u32> = None, in 1..=10_000;
        /// The number of clients of each node.
        pub clients_per_node: u32 = 1, in 1..=1000;
        /// How long a client waits for a reply.
        pub timeout: Duration = Duration::from_secs(5), in Duration::from_millis(1)..=DAY;
        /// For sets, counters and `kafka`: the time from the healing to the final reads.
        pub quiet: Duration = Duration::from_secs(10), in Duration::ZERO..=DAY;
        /// For `broadcast`: the neighbours that the nodes are told.
        pub topology: Topology = Topology::Grid;
        /// For transactions: the level that they must keep.
        pub isolation: Isolation = Isolation::StrictSerializable;
        /// The share of the requests that must succeed, among those whose node is neither down nor paused.
        pub availability: Option<f64> = None, in 0.0..=1.0;
        /// For transactions and `kafka`: the number of keys in use at one time.
        pub key_count: u32 = 10, in 1..=10_000;
        /// For transactions: the maximum number of operations in each.
        pub max_txn_length: u32 = 4, in 1..=1000;
        /// For transactions and `kafka`: after this many writes, a new key takes the place of the old one.
        pub max_writes_per_key: u32 = 16, in 1..=1_000_000;
        /// The faults that come and go at random.
        pub nemesis: Vec<Nemesis> = Vec::new(), in 0..=3;
        /// The mean length of such a fault, and of the time between two.
        pub nemesis_interval: Duration = Duration::from_secs(10), in Duration::from_millis(1)..=DAY;
        /// The first of these faults comes this much later, which gives programs the time to start.
        pub nemesis_delay: Option<Duration> = None, in Duration::ZERO..=DAY;
    }
    verify = MaelstromSpec::consistent;
}

choice! {
    /// What the clients of `[maelstrom]` ask.
    pub enum MaelstromWorkload {
        /// A node returns what it gets.
        Echo,
        /// No node returns an id that any node has returned before.
        UniqueIds,
        /// A message to one node reaches all of them.
        Broadcast,
        /// A set that only grows.
        GSet = "g-set",
        /// A counter that only grows.
        GCounter = "g-counter",
        /// A counter that grows and shrinks.
        PnCounter,
        /// A linearizable store with reads, writes, and compare and set.
        LinKv,
        /// Logs of messages with offsets.
        Kafka,
        /// Transactions that read lists and append to them.
        TxnListAppend,
        /// Transactions that read and write registers.
        TxnRwRegister,
    }
}

choice! {
    /// The neighbours that the workload `broadcast` tells its nodes.
    pub enum Topology {
        /// A square grid, whose last row may be shorter.
        Grid,
        /// A line.
        Line,
        /// Each node has all others.
        Total,
        /// The same as `tree2`.
        Tree,
        /// A tree in which each node has two children.
        Tree2 = "tree2",
        /// One with three.
        Tree3 = "tree3",
        /// One with four.
        Tree4 = "tree4",
    }
}

choice! {
    /// A fault of `[maelstrom]`.
    pub enum Nemesis {
        /// Partitions isolate one node, less than a third or a minority, or form a ring of majorities.
        Partition,
        /// The processes of some nodes are killed, and start again.
        Kill,
        /// Some nodes pause.
        Pause,
    }
}

impl MaelstromSpec {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match self.clients {
            Some(_) if self.clients_per_node != 1 => {
                Err(("clients_per_node", "cannot be combined with `clients`".into()))
            }
            _ => Ok(()),
        }
    }

    /// The least `run.heal` in which the final reads fit. Zero if the workload has none.
    #[must_use]
    pub(crate) fn time_for_final_reads(&self) -> Duration {
        if self.workload.has_final_reads() { self.quiet + self.timeout } else { Duration::ZERO }
    }
}

impl MaelstromWorkload {
    /// Whether a run ends with healing, a time of quiet, and final reads.
    #[must_use]
    pub const fn has_final_reads(self) -> bool {
        matches!(self, Self::Broadcast | Self::GSet | Self::GCounter | Self::PnCounter | Self::Kafka)
    }
}

use seedbed_contract::choice;
use seedbed_contract::policy::Factory;
use seedbed_contract::settings;
use seedbed_contract::settings::Probability;
use seedbed_contract::{Duration, NodeId};
use seedbed_core_cache::Policy;
use seedbed_core_cache::policy::EvictionPolicy;

const TIMES: std::ops::RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_secs(3600);

settings! {
    /// Parameters of the edges. The defaults are those of the original.
    pub struct Parameters {
        /// How often a follower pings the leader.
        pub ping: Duration = Duration::from_secs(2), in TIMES;
        /// A follower starts an election after a longer time without an answer.
        pub silence: Duration = Duration::from_secs(6), in TIMES;
        /// How long an edge waits for an answer.
        pub timeout: Duration = Duration::from_secs(2), in TIMES;
        /// How long a losing candidate waits for the winner.
        pub wait: Duration = Duration::from_secs(5), in TIMES;
        /// How clients choose an edge. Flaw: with `modulo`, one more edge moves nearly all keys.
        pub routing: Routing = Routing::Modulo;
        /// Until this time, clients do not use the last edge.
        pub grow_at: Option<Duration> = None;
        /// The share of requests that the origin answers with an error.
        pub origin_errors: Probability = Probability::NEVER;
        /// The images that an edge keeps. Default: all.
        pub capacity: Option<u64> = None, in 1..=1_000_000_000;
        /// Which image leaves a full edge.
        pub policy: Policy = Policy::S3Fifo;
        /// Flaw: after a miss of a follower, both it and the leader ask the origin, and each follower pulls twice. If false,
        /// the follower asks the leader.
        pub double_fetch: bool = true;
        /// Flaw: edges store and replicate an error of the origin as if it were the image.
        pub cache_errors: bool = true;
        /// Flaw: each election message starts another election. If false, an edge runs one at a time.
        pub repeated_elections: bool = true;
        /// Flaw: a candidate remembers the old leader, and takes it for the winner.
        pub keep_old_leader: bool = true;
        /// Flaw: leaders have no terms, and announce themselves once. If false, they repeat it, and the higher term wins.
        pub no_terms: bool = true;
    }
}

choice! {
    /// How clients choose an edge.
    pub enum Routing {
        /// The id of the image modulo the number of edges.
        Modulo,
        /// The healthy edges in turn.
        RoundRobin,
        /// Rendezvous hashing, which the original does not have.
        Rendezvous,
    }
}

/// What all nodes share.
#[derive(Clone, Debug)]
pub struct Config {
    pub(super) parameters: Parameters,
    pub(super) edges: u32,
    pub(super) eviction: Option<Factory<dyn EvictionPolicy>>,
}

impl Config {
    pub(super) const fn origin(&self) -> NodeId {
        NodeId(self.edges)
    }

    pub(super) const fn clients(&self) -> NodeId {
        NodeId(self.edges + 1)
    }

    pub(super) fn others(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.edges).map(NodeId).filter(move |edge| *edge != me)
    }
}

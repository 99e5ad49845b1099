//! Leader election: the nodes agree on one leader, although nodes crash and links fail.
//!
//! A scenario chooses one of three algorithms by its name:
//!
//! - [`raft`]: terms and votes. There is at most one leader per term, whatever happens. Once a majority of
//!   the nodes can communicate, they elect a leader.
//! - [`bully`]: the highest node that is up becomes leader. It needs a synchronous, reliable network.
//! - [`ring`]: nodes send their ids around a ring, and the highest id wins. It needs the same kind of
//!   network.
//!
//! All three share the commands and [`Notice`]s, the limits on timeouts ([`check_timing`]), the membership
//! ([`Voters`]), and one [`ElectionProbe`], which measures and checks them through [`Elector`].
//!
//! # Read first
//!
//! 1. `raft/messages.rs`: what the nodes tell each other.
//! 2. `raft/mod.rs`: the steps of an election.
//! 3. `bully/mod.rs`: the shortest algorithm. For one of your own, see [`custom`].
//!
//! Only experiments need the files named `probe`, `opinions` and `raw`. Each `subject.rs` connects them with a protocol.
//!
//! # Example
//!
//! A node does no I/O, so a test can play its network. Here, one of three Raft nodes campaigns, and wins with a second vote.
//!
//! ```
//! use seedbed_contract::testing::{Bench, notices, sends};
//! use seedbed_contract::{CommandId, Input};
//! use seedbed_core_elections::raft::{Config, Message, Parameters, Raft};
//! use seedbed_core_elections::{Command, Notice};
//!
//! let parameters = Parameters { pre_vote: false, ..Parameters::default() };
//! let mut node = Bench::<Raft>::new(Config::new(&parameters, 3)?, 0);
//! node.start(Vec::new());
//!
//! let effects = node.step(Input::Command { id: CommandId(0), command: Command::Campaign });
//! let requests = sends::<Raft>(&effects);
//! assert!(matches!(requests[..], [(1, Message::RequestVote { .. }), (2, Message::RequestVote { .. })]));
//!
//! let effects = node.hear(1, Message::Vote { term: 1, granted: true });
//! assert!(notices::<Raft>(&effects).contains(&Notice::Leading { term: 1 }));
//! # Ok::<(), String>(())
//! ```
//!
//! The manual has experiments with whole clusters, in `docs/cores/elections.md`.

pub mod bully;
pub mod custom;
mod detection;
pub mod policy;
mod probe;
pub mod raft;
mod raw;
pub mod ring;
pub mod swim;
#[cfg(test)]
pub(crate) mod testing;
mod timeouts;
mod voters;

use seedbed_contract::leadership::census::Belief;
use seedbed_contract::leadership::election_metrics;
use seedbed_contract::settings;
use seedbed_contract::{Answer, Duration, Metric, NodeId, Protocol, Time, UnusedKey};
use seedbed_contract::{Directions, choice};
use serde::{Deserialize, Serialize};

pub use probe::{CONDITIONS, ElectionProbe, METRICS, PROMISES, TERM_METRICS, TERM_PROMISES};
pub use voters::Voters;

/// An event of an election that a node reports to observers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Notice {
    /// The node asks the others whether it could win. This does not change their terms (pre-vote).
    Polling {
        /// The term of the election that would follow.
        term: u64,
    },
    /// The node starts an election with itself as the candidate.
    Campaigning {
        /// The term of the election; 0 if the algorithm has no terms.
        term: u64,
    },
    /// The node has become leader.
    Leading {
        /// The term in which it leads; 0 if the algorithm has no terms.
        term: u64,
    },
    /// The node follows a new leader.
    Following {
        /// The new leader.
        leader: NodeId,
        /// The term of the leader; 0 if the algorithm has no terms.
        term: u64,
    },
    /// The node has stopped leading, campaigning or following, and knows no leader.
    SteppedDown {
        /// The node's term after this change; 0 if the algorithm has no terms.
        term: u64,
    },
    /// The node leads and has acquired a lease that it did not hold before.
    Leased {
        /// The term of the lease.
        term: u64,
    },
}

/// A request of a client to a node.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Command {
    /// Asks which node leads.
    WhoLeads,
    /// Makes the node start an election now.
    Campaign,
}

/// The answer of a node to a [`Command`].
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Reply {
    /// Answers [`Command::WhoLeads`]: the leader that this node knows, if any.
    Leader(Option<NodeId>),
    /// Answers [`Command::Campaign`]: true if the node has started an election.
    Campaigning(bool),
}

impl Reply {
    /// Whether the client got what it asked for.
    #[must_use]
    pub const fn answer(&self) -> Answer {
        match self {
            Self::Leader(Some(_)) | Self::Campaigning(true) => Answer::Done,
            Self::Leader(None) | Self::Campaigning(false) => Answer::Failed,
        }
    }

    fn failure_reason(self) -> Option<String> {
        match self {
            Self::Leader(None) => Some("the node knows no leader".into()),
            Self::Campaigning(false) => Some("the node may not campaign now".into()),
            Self::Leader(Some(_)) | Self::Campaigning(true) => None,
        }
    }
}

choice! {
    /// The command that clients send.
    pub enum Ask {
        /// Ask the node which node leads.
        WhoLeads,
        /// Make the node start an election now.
        Campaign,
    }
}

settings! {
    /// The commands of clients.
    pub struct Load {
        /// The command that clients send.
        pub ask: Ask = Ask::WhoLeads;
    }
}

impl Load {
    /// The command that this load sends.
    #[must_use]
    pub const fn command(&self) -> Command {
        match self.ask {
            Ask::WhoLeads => Command::WhoLeads,
            Ask::Campaign => Command::Campaign,
        }
    }
}

/// An election protocol as [`ElectionProbe`] sees it.
pub trait Elector: Protocol<Notice = Notice, Command = Command, Reply = Reply> {
    /// The kinds of messages that the protocol sends.
    const KINDS: &'static [Kind];

    /// Whether the probe fills in the [`TERM_METRICS`], which the protocol must then declare. Its notices must have terms.
    const COUNTS_TERMS: bool = false;

    /// The index in [`KINDS`](Self::KINDS) of a message's kind.
    fn kind(message: &Self::Message) -> usize;

    /// The leader that the node follows; the node itself if it leads.
    fn leader(&self) -> Option<NodeId>;

    /// Whether the node leads.
    fn leads(&self) -> bool;

    /// The node's current term; 0 if the algorithm has no terms.
    fn term(&self) -> u64 {
        0
    }

    /// Whether the node holds a valid lease when its steady clock shows `now`.
    fn holds_lease(&self, now: Time) -> bool {
        let _ = now;
        false
    }

    /// The sender's term, if the message states it.
    fn spoken_term(message: &Self::Message) -> Option<u64> {
        let _ = message;
        None
    }

    /// The vote that a message carries, if any: its term, and the candidate that gets it.
    fn vote(from: NodeId, to: NodeId, message: &Self::Message) -> Option<(u64, NodeId)> {
        let _ = (from, to, message);
        None
    }

    /// The maximum number of messages of [`Class::Ask`] that one campaign or poll can cause among `nodes`
    /// nodes.
    fn asks_max(config: &Self::Config, nodes: u64) -> u64;

    /// The minimum time between two campaigns, or two polls, that a node starts on its own.
    fn campaign_gap(config: &Self::Config) -> Duration;

    /// What a reader of the results should know of this node.
    #[doc(hidden)]
    fn warning(&self) -> Option<&'static str> {
        None
    }
}

fn belief_of(elector: &impl Elector) -> Belief {
    Belief { role: elector.role(), leads: elector.leads(), term: elector.term(), leader: elector.leader() }
}

/// The leader that a node knows, as a row of its status page.
fn leader_fact(elector: &impl Elector) -> (&'static str, String) {
    ("leader", elector.leader().map_or_else(|| "none".into(), |leader| leader.to_string()))
}

/// Why a node cannot name a leader to its clients; none if it can.
fn leaderless_reason(leader: Option<NodeId>) -> Option<String> {
    leader.is_none().then(|| "there is no leader".into())
}

/// The metrics of all elections, one for each kind of message of this one, and those of its terms.
fn metrics_of<E: Elector>() -> Vec<Metric> {
    let of_kinds = E::KINDS.iter().map(|kind| &kind.metric);
    let of_terms = if E::COUNTS_TERMS { TERM_METRICS } else { &[] };
    METRICS.iter().chain(of_kinds).chain(of_terms).copied().collect()
}

/// Counts have no winner: an election that never replaces its leader would have the lowest.
fn directions_of<E: Elector>() -> Directions {
    let (_, shared) = election_metrics();
    let of_kinds: Vec<&str> = E::KINDS.iter().map(|kind| kind.metric.name).collect();
    shared.neither(&["messages", "heartbeats"]).neither(&of_kinds)
}

/// The keys that no protocol of this crate uses.
fn unused_by_all() -> Vec<UnusedKey> {
    vec![
        UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
        UnusedKey::new(
            "clocks.skew",
            "the protocol never reads the wall clock. `clocks.drift_ppm` changes its timers",
        ),
        UnusedKey::new("network.hints", "the protocol detects failures only by its own timeouts"),
        UnusedKey::new("fault.grace", "a node that leaves tells nobody, and hands nothing over"),
    ]
}

/// The same for those that store nothing.
fn unused_without_disk() -> Vec<UnusedKey> {
    let of_disk = UnusedKey::new("fault.disk", "the protocol stores nothing on disk");
    unused_by_all().into_iter().chain([of_disk]).collect()
}

/// A kind of message, with the metric that counts it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Kind {
    /// The metric that counts these messages.
    pub metric: Metric,
    /// The purpose of these messages.
    pub class: Class,
}

/// The purpose of a message.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Class {
    /// A request or an announcement in an election.
    Ask,
    /// An answer to a request in an election.
    Answer,
    /// A sign of life of a leader or of a follower.
    Heartbeat,
}

impl Kind {
    // The messages with which bully and ring detect a failed leader.
    const HEARTBEAT: Self = Self::new(Class::Heartbeat, "sent_heartbeat", "heartbeats of leaders");
    const PING: Self = Self::new(Class::Heartbeat, "sent_ping", "pings of followers");
    const PONG: Self = Self::new(Class::Heartbeat, "sent_pong", "answers to pings");

    const fn new(class: Class, name: &'static str, about: &'static str) -> Self {
        Self { metric: Metric::total(name, "", about), class }
    }
}

/// The roles of a node in every election.
const ROLES: &[&str] = &["leader", "candidate", "follower"];

/// Checks that these parameters fit together.
///
/// # Errors
/// The key that is wrong, and the reason.
pub fn check_timing(
    heartbeat: Duration,
    timeout_min: Duration,
    timeout_max: Duration,
) -> Result<(), (&'static str, String)> {
    if timeout_max < timeout_min {
        return Err(("timeout_max", format!("must not be below timeout_min = {timeout_min}")));
    }
    if heartbeat >= timeout_min {
        return Err(("heartbeat", format!("must be shorter than timeout_min = {timeout_min}")));
    }
    Ok(())
}

/// Checks that one timeout is longer than another. Each comes with its key.
fn check_longer(
    (key, timeout): (&'static str, Duration),
    (shorter_key, shorter): (&str, Duration),
) -> Result<(), (&'static str, String)> {
    if timeout <= shorter {
        return Err((key, format!("must be longer than {shorter_key} = {shorter}")));
    }
    Ok(())
}

/// The lower bound of all times in the parameters.
const SHORTEST: Duration = Duration::from_micros(1);
/// The upper bound of all times in the parameters.
const LONGEST: Duration = Duration::from_secs(86_400);

//! The parameters of a group.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::policy::Policies;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Duration, FaultKind, NodeId};
use seedbed_core_elections::{Voters, raft};

settings! {
    /// How the replicas of a group replicate their log.
    pub struct Parameters {
        /// Time between two heartbeats of the leader.
        pub heartbeat: Duration = Duration::from_millis(50), in Duration::from_micros(1)..=Duration::from_secs(3_600);
        /// Lower end of the election timeout: after this time without a heartbeat, a follower campaigns.
        pub timeout_min: Duration = Duration::from_millis(180), in Duration::from_micros(1)..=Duration::from_secs(3_600);
        /// Upper end of the election timeout.
        pub timeout_max: Duration = Duration::from_millis(300), in Duration::from_micros(1)..=Duration::from_secs(3_600);
        /// If true, the leader answers reads for a while after each round of heartbeats without asking the others. That is
        /// faster, and right only while all clocks run at nearly the same rate.
        pub lease: bool = false;
        /// Maximum error of a clock's rate, in parts per million. Leases are shorter by this margin.
        pub drift_ppm: u32 = 200, in 0..=400_000;
        /// A follower that is slower than the quorum gets its entries in batches, at most this much later. That saves it most
        /// syncs. If a faster one stalls, a write takes this much longer, once. With 0, all get each entry at once.
        pub linger: Duration = Duration::from_millis(3), in Duration::ZERO..=Duration::from_secs(1);
        /// After this many bytes of new entries, the replicas save their state and forget the entries. If the state is large, they
        /// wait for twice as many bytes as it has, up to 64 MiB.
        pub checkpoint: Bytes = Bytes(4 << 20), in Bytes(1 << 10)..=Bytes(1 << 30);
        /// Time without progress after which a client learns that there is no answer.
        pub patience: Duration = Duration::from_secs(8), in Duration::from_millis(1)..=Duration::from_secs(3_600);
        /// A deliberate bug, to test that checks find it.
        pub flaw: Flaw = Flaw::None;
    }
    verify = Parameters::check_timeouts;
}

choice! {
    /// A deliberate bug.
    pub enum Flaw {
        /// No bug.
        None,
        /// A leader commits entries of earlier terms by counting their replicas (Raft paper, figure 8).
        OldTerms,
        /// A node sends its vote before the vote is on disk.
        VoteBeforeDisk,
        /// New members count only when their entry is applied, not as soon as it is in the log.
        LateMembers,
        /// A leader answers reads without asking whether it still leads.
        StaleReads,
        /// A node acknowledges entries before they are on disk.
        Unsynced,
        /// A leader whose disk refuses entries removes them, and continues with others at the same index in the same term.
        ReusedIndex,
        /// A repeated request is carried out again.
        Repeats,
        /// A node that starts takes part at once, although its disk may hold an old copy.
        TrustsDisk,
        /// Voters change one at a time without a joint step, also before the leader has committed an entry of its own.
        SingleChanges,
        /// A leader continues taking entries while it transfers the lead, and does not wait until its successor has them.
        BusyTransfer,
        /// A leader that brings a follower up to date tells it that all these entries are committed.
        SyncCommits,
        /// A checkpoint names the last applied entry, although its state is from an earlier one.
        EarlyIndex,
        /// A node that has voted in a later term still takes the entries of its old leader.
        Unfenced,
        /// Only the leader applies changes to its machine.
        LeaderApplies,
        /// In `kv`, a replica that is behind a reader tells it to continue from the replica's own version.
        FeedRewinds,
        /// In `kv`, a replica that is behind a reader sends it changes that it has seen.
        FeedRepeats,
        /// A voter with an empty or restored disk takes part as soon as a majority has answered, of which it is one itself.
        HastyRecovery,
        /// A checkpoint writes the record that completes it before its last page.
        MarkerFirst,
        /// A checkpoint removes the earlier log before it writes the record that completes it.
        DropFirst,
        /// A follower removes its log when it begins to receive a snapshot, and not when the snapshot is on disk.
        InstallDropsFirst,
        /// A compaction removes the records of term and vote, and then writes the last one again.
        VotesCleared,
    }
}

impl Parameters {
    fn check_timeouts(&self) -> Result<(), (&'static str, String)> {
        seedbed_core_elections::check_timing(self.heartbeat, self.timeout_min, self.timeout_max)
    }

    /// The parameters of the election, with check-quorum, and with pre-vote and leader stickiness unless they would hide a flaw.
    fn election_parameters(&self) -> raft::Parameters {
        // The other precautions would hide these bugs.
        let is_careful = !matches!(self.flaw, Flaw::VoteBeforeDisk | Flaw::Unfenced | Flaw::SingleChanges);
        let is_early = self.flaw == Flaw::VoteBeforeDisk;
        raft::Parameters {
            heartbeat: self.heartbeat,
            timeout_min: self.timeout_min,
            timeout_max: self.timeout_max,
            pre_vote: is_careful,
            check_quorum: true,
            stickiness: is_careful,
            lease: self.lease && is_careful,
            log_lag: 0,
            drift_ppm: self.drift_ppm,
            flaw: if is_early { raft::Flaw::VoteBeforeDisk } else { raft::Flaw::None },
        }
    }
}

/// The configuration that all nodes of a group share.
#[derive(Debug)]
pub struct Config<R> {
    /// The parameters.
    pub parameters: Parameters,
    /// The initial voters, unless the driver names others.
    pub voters: Arc<[NodeId]>,
    /// All nodes that may become voters, if the log begins with one alone. When that one starts, it asks them first: the group
    /// may have continued without it.
    pub(super) hosts: Voters,
    /// Whether nodes other than the hosts run a replica, too, and may become members.
    pub(super) is_on_all_nodes: bool,
    /// The number of nodes that run a replica, unless the driver names them.
    pub(super) replicas: u32,
    pub(super) election: Arc<raft::Config>,
    /// The configuration of the state machine.
    pub rules: Arc<R>,
    policies: Policies,
    /// Whether the only voter keeps nothing on disk: it forgets everything when it stops.
    pub(super) is_volatile: bool,
    /// Whether the only replica [packs](super::log::Log::pack_upto) the entries that it has applied.
    pub(super) packs_entries: bool,
    /// See [`Config::revised_in`].
    pub(super) revised_in: u16,
}

impl<R> Config<R> {
    /// The configuration of a group whose first voters are the nodes from 0 on.
    ///
    /// # Errors
    /// The parameter that is wrong, and the reason.
    pub fn new(parameters: &Parameters, voters: u32, rules: R) -> Result<Self, String> {
        parameters.check_timeouts().map_err(|(key, problem)| format!("{key} {problem}"))?;
        let election = raft::Config::new(&parameters.election_parameters(), voters)?;
        Ok(Self {
            parameters: parameters.clone(),
            voters: election.voters.clone(),
            election: Arc::new(election),
            hosts: Voters::of(Arc::new([])),
            rules: Arc::new(rules),
            policies: Policies::default(),
            is_volatile: false,
            packs_entries: false,
            is_on_all_nodes: false,
            replicas: voters,
            revised_in: 0,
        })
    }

    /// Configures a log that may have begun with one voter, and grows to `voters` voters, from node 0 on.
    #[must_use]
    pub fn growing_to(self, voters: u32) -> Self {
        Self { hosts: Voters::first(voters), ..self }
    }

    /// Lets any other node join a [growing](Self::growing_to) group. Its probe then watches all nodes.
    #[must_use]
    pub fn on_all_nodes(self) -> Self {
        Self { is_on_all_nodes: true, ..self }
    }

    /// Sets the number of nodes that run a replica, and may get a vote later.
    #[must_use]
    pub fn among(self, nodes: u32) -> Self {
        Self { replicas: nodes, ..self }
    }

    /// Names the first version of the protocol whose log tells removed members of their removal, and resumes snapshots after a loss.
    /// A log has no version of its own, and nodes of release 0.2.5 do not read the messages for that. By default, all versions do it.
    #[must_use]
    pub fn revised_in(self, version: u16) -> Self {
        Self { revised_in: version, ..self }
    }

    /// Sets the policies for [`Machine::equip`](seedbed_contract::Machine::equip).
    #[must_use]
    pub fn with_policies(self, policies: Policies) -> Self {
        Self { policies, ..self }
    }

    /// The policies that each new machine gets.
    #[must_use]
    pub const fn policies(&self) -> &Policies {
        &self.policies
    }

    /// Configures a group of one node that keeps nothing on disk.
    #[must_use]
    pub fn volatile(self) -> Self {
        Self { is_volatile: true, ..self }
    }

    /// The faults that the log tolerates. A protocol around it returns them from
    /// [`Subject::bears`](seedbed_contract::Subject::bears), if its other parts tolerate them too.
    #[must_use]
    pub fn tolerated_faults(&self) -> Vec<FaultKind> {
        FaultKind::usual_and(match self.parameters.flaw {
            _ if self.is_volatile => &[],
            Flaw::None => &[FaultKind::LostDisk, FaultKind::MinorityDown],
            Flaw::HastyRecovery => &[FaultKind::LostDisk],
            // Any other planted bug switches off the recovery from lost disks.
            _ => &[],
        })
    }

    /// Lets a single replica pack its applied entries, for a simulated run in which no node restarts. Nobody needs those again.
    #[must_use]
    #[doc(hidden)]
    pub fn with_packed_entries(&self) -> Self {
        let has_one_replica = self.replicas == 1 && self.hosts.ids().len() <= 1 && !self.is_on_all_nodes;
        Self {
            parameters: self.parameters.clone(),
            voters: Arc::clone(&self.voters),
            hosts: self.hosts.clone(),
            election: Arc::clone(&self.election),
            rules: Arc::clone(&self.rules),
            policies: self.policies.clone(),
            packs_entries: has_one_replica && self.parameters.flaw == Flaw::None && !self.is_volatile,
            ..*self
        }
    }
}

//! Raft's election as a subject of experiments.

use seedbed_contract::policy::{Decision, EndHooks, Meter, Policies, Scope};
use seedbed_contract::raw::RawWriter;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Duration, FaultKind, Metric, NodeId, Subject, Time, Turn, UnusedKey,
    View,
};

use super::{Config, Message, Parameters, Raft, Role};
use crate::policy::TimeoutPolicy;
use crate::raw::ElectionWriter;
use crate::{
    CONDITIONS, Class, Command, ElectionProbe, Elector, Kind, Load, PROMISES, ROLES, Reply, TERM_PROMISES,
    directions_of, leader_fact, leaderless_reason, metrics_of, unused_by_all,
};

const LACKS_CHECK_QUORUM: &str = "`pre_vote` is set without `check_quorum`: under a partial partition, a leader that has lost its \
    majority can keep all others from being elected. Set `check_quorum = true`";

const SLOW_NETWORK: &str = "A round trip takes longer than Raft's default timeout, so campaigns end before their votes arrive. Raise \
    `timeout_min` and `timeout_max`.";

impl Subject for Raft {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ElectionProbe<Self>;
    const ABOUT: &'static str =
        "Raft's leader election: terms and votes rule out two leaders in the same term";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = unused_by_all();
        if !parameters.lease {
            keys.push(UnusedKey::new("params.drift_ppm", "only `lease = true` reads it"));
        }
        keys
    }

    fn metrics() -> Vec<Metric> {
        metrics_of::<Self>()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = Declarations::default().with_directions(directions_of::<Self>());
        declarations.footprint = |_, whole| Some(whole.without_short_log(super::RECORDS_MAX.into()));
        declarations.fit_to_hardware = Some(|hardware, configs: &[&Config], _| {
            let mut fitting = crate::timeouts::fitting(
                hardware,
                "timeout_min",
                configs[0].parameters.timeout_min,
                SLOW_NETWORK,
            );
            let has_leases = configs.iter().any(|config| config.parameters.lease);
            fitting.remarks.inapplicable_checks.extend((!has_leases).then_some("no-two-leases"));
            fitting
        });
        declarations.warning_for_operator = |config: &Config| {
            (config.parameters.pre_vote && !config.parameters.check_quorum).then_some(LACKS_CHECK_QUORUM)
        };
        declarations
    }

    fn decisions() -> Vec<Decision> {
        let mut decision = Decision::new::<dyn TimeoutPolicy>("how long a node waits before it campaigns");
        decision.takes_real_guests = true;
        vec![decision.with_built_in("uniform", "A random time from `timeout_min` to `timeout_max`.").local()]
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.timeout_policy = policies.factory();
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(custom) = &self.custom_timeouts {
            visit(Scope::Life, custom.policy.meter());
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        for node in (0..view.nodes()).map(NodeId) {
            if let Some(custom) = view.state(node).and_then(|raft| raft.custom_timeouts.as_ref()) {
                hooks.call(&custom.policy, view.clock(node));
            }
        }
    }

    fn raw_writer(_: &Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::new(ElectionWriter::new(nodes)))
    }

    fn checks() -> Vec<Check> {
        PROMISES.iter().chain(TERM_PROMISES).copied().collect()
    }

    fn conditions() -> Vec<Check> {
        CONDITIONS.to_vec()
    }

    fn bears(_: &Self::Config) -> Vec<FaultKind> {
        FaultKind::usual_and(&[FaultKind::MinorityDown])
    }

    fn roles() -> &'static [&'static str] {
        ROLES
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let voters: Vec<String> = self.voters.ids().iter().map(ToString::to_string).collect();
        vec![leader_fact(self), ("term", self.term.to_string()), ("voters", voters.join(" "))]
    }

    fn unready(&self) -> Option<String> {
        leaderless_reason(self.leader())
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "A node that loses its disk forgets its votes. Then two leaders in the same term are possible.",
            "Partial partitions need pre_vote, stickiness and check_quorum together. Without them, a node \
             that can reach only some others may depose leaders again and again, or a leader that can reach \
             no one may stay.",
            "Without a lease, a leader that was cut off believes that it leads until it receives a later \
             term, or until check_quorum stops it. Two leaders of different terms at the same time are not a \
             violation.",
        ]
    }

    fn command(load: &Load, _: Turn, _: &mut Dice<'_>) -> Option<Command> {
        Some(load.command())
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        reply.failure_reason()
    }

    fn answer(reply: &Reply) -> Answer {
        reply.answer()
    }
}

impl Elector for Raft {
    const KINDS: &'static [Kind] = &[
        Kind::new(Class::Ask, "sent_request_pre_vote", "requests for a pre-vote"),
        Kind::new(Class::Answer, "sent_pre_vote", "answers to requests for a pre-vote"),
        Kind::new(Class::Ask, "sent_request_vote", "requests for a vote"),
        Kind::new(Class::Answer, "sent_vote", "answers to requests for a vote"),
        Kind::new(Class::Heartbeat, "sent_heartbeat", "heartbeats of leaders"),
        Kind::new(Class::Heartbeat, "sent_heartbeat_ack", "answers to heartbeats"),
    ];
    const COUNTS_TERMS: bool = true;

    fn kind(message: &Message) -> usize {
        match message {
            Message::RequestPreVote { .. } => 0,
            Message::PreVote { .. } => 1,
            Message::RequestVote { .. } => 2,
            Message::Vote { .. } => 3,
            Message::Heartbeat { .. } => 4,
            Message::HeartbeatAck { .. } => 5,
            Message::TakeOver { .. } => 2,
        }
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    fn leads(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    fn term(&self) -> u64 {
        self.term
    }

    fn holds_lease(&self, now: Time) -> bool {
        match &self.role {
            Role::Leader(leadership) => {
                self.config.parameters.lease && leadership.is_leased(now, self.config.lease)
            }
            _ => false,
        }
    }

    fn spoken_term(message: &Message) -> Option<u64> {
        match *message {
            Message::RequestPreVote { .. } | Message::PreVote { granted: true, .. } => None,
            Message::PreVote { term, .. }
            | Message::RequestVote { term, .. }
            | Message::Vote { term, .. }
            | Message::Heartbeat { term, .. }
            | Message::HeartbeatAck { term, .. }
            | Message::TakeOver { term, .. } => Some(term),
        }
    }

    fn vote(from: NodeId, to: NodeId, message: &Message) -> Option<(u64, NodeId)> {
        match *message {
            Message::RequestVote { term, .. } | Message::TakeOver { term, .. } => Some((term, from)),
            Message::Vote { term, granted: true } => Some((term, to)),
            _ => None,
        }
    }

    /// A candidate sends one request to every other node.
    fn asks_max(_: &Config, nodes: u64) -> u64 {
        nodes.saturating_sub(1)
    }

    fn campaign_gap(config: &Config) -> Duration {
        if config.timeout_policy.is_some() { Duration::ZERO } else { config.parameters.timeout_min }
    }

    fn warning(&self) -> Option<&'static str> {
        self.custom_timeouts.as_ref()?.warning()
    }
}

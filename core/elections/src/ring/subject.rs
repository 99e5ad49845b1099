//! The ring election as a subject of experiments.

use seedbed_contract::raw::RawWriter;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Duration, FaultKind, Metric, NodeId, Subject, Turn, UnusedKey,
};

use super::raw::RingWriter;
use super::{Config, Leg, Message, Order, Parameters, Phase, Ring};
use crate::raw::ElectionWriter;
use crate::{
    CONDITIONS, Class, Command, ElectionProbe, Elector, Kind, Load, PROMISES, ROLES, Reply, directions_of,
    leader_fact, leaderless_reason, metrics_of, unused_without_disk,
};

const SLOW_NETWORK: &str = "A round trip takes longer than the ring's default timeout, so nodes repeat tokens and skip live successors. \
    Raise `hop_timeout` and `election_timeout` in `[params.ring]`.";

impl Subject for Ring {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ElectionProbe<Self>;
    const ABOUT: &'static str =
        "the ring election of Chang and Roberts: node ids travel around a ring, and the highest wins";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        config.of_run(seed)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = unused_without_disk();
        if parameters.order != Order::Random {
            keys.push(UnusedKey::new("params.ring_seed", "only `order = \"random\"` reads it"));
        }
        keys
    }

    fn metrics() -> Vec<Metric> {
        metrics_of::<Self>()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = Declarations::default().with_directions(directions_of::<Self>());
        declarations.fit_to_hardware = Some(|hardware, configs: &[&Config], _| {
            crate::timeouts::fitting(hardware, "hop_timeout", configs[0].parameters.hop_timeout, SLOW_NETWORK)
        });
        declarations
    }

    fn raw_writer(_: &Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::new(RingWriter(ElectionWriter::new(nodes))))
    }

    fn checks() -> Vec<Check> {
        PROMISES.to_vec()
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
        vec![leader_fact(self)]
    }

    fn unready(&self) -> Option<String> {
        leaderless_reason(self.leader())
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "Under a partition, each side closes its own ring and elects a leader: there are no terms and no \
             majorities. After healing, detection by heartbeats makes the lower leader step down at the \
             first heartbeat of the higher one. With pings, both stay until a node campaigns.",
            "While a higher node takes over, the old leader believes that it leads until the announcement \
             reaches it: up to N hops.",
            "The ring skips a node that is slow to acknowledge. So an election can miss the highest node, \
             which then starts another.",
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

impl Elector for Ring {
    const KINDS: &'static [Kind] = &[
        Kind::new(
            Class::Ask,
            "sent_election",
            "messages of the kind `Election`: requests to higher nodes in bully, and hops of candidates in ring",
        ),
        Kind::new(Class::Ask, "sent_elected", "announcements of a leader, counted at each hop"),
        Kind::new(Class::Answer, "sent_ack", "acknowledgements of hops"),
        Kind::HEARTBEAT,
        Kind::PING,
        Kind::PONG,
    ];

    fn kind(message: &Message) -> usize {
        match message {
            Message::Pass(token) if token.leg == Leg::Election => 0,
            Message::Pass(_) => 1,
            Message::Ack(_) => 2,
            Message::Heartbeat => 3,
            Message::Ping => 4,
            Message::Pong => 5,
        }
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    fn leads(&self) -> bool {
        self.phase == Phase::Leading
    }

    /// One tour of the candidate's id, and one announcement by each node that becomes leader or is asked
    /// while it leads. Each node passes on each tour once, and tries every other node up to `attempts` times.
    fn asks_max(config: &Config, nodes: u64) -> u64 {
        (1 + nodes) * nodes * nodes.saturating_sub(1) * u64::from(config.parameters.attempts)
    }

    fn campaign_gap(config: &Config) -> Duration {
        config.campaign_gap()
    }
}

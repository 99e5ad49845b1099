//! The bully algorithm as a subject of experiments.

use seedbed_contract::raw::RawWriter;
use seedbed_contract::unused_key::Readers;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Duration, FaultKind, Metric, NodeId, Subject, Turn, UnusedKey,
};

use super::{Bully, Config, Message, Parameters, Phase};
use crate::raw::ElectionWriter;
use crate::{
    CONDITIONS, Class, Command, ElectionProbe, Elector, Kind, Load, PROMISES, ROLES, Reply, directions_of,
    leader_fact, leaderless_reason, metrics_of, unused_without_disk,
};

const SLOW_NETWORK: &str = "A round trip takes longer than bully's default timeout, so nodes take higher ones for dead. Raise \
    `answer_timeout` and `coordinator_timeout` in `[params.bully]`.";

impl Subject for Bully {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ElectionProbe<Self>;
    const ABOUT: &'static str =
        "the bully algorithm of Garcia-Molina: the highest node that is up becomes leader";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn unused_keys(_: &Parameters, _: u32) -> Vec<UnusedKey> {
        unused_without_disk()
    }

    fn metrics() -> Vec<Metric> {
        metrics_of::<Self>()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = Declarations::default().with_directions(directions_of::<Self>());
        declarations.fit_to_hardware = Some(|hardware, configs: &[&Config], _| {
            crate::timeouts::fitting(
                hardware,
                "answer_timeout",
                configs[0].parameters.answer_timeout,
                SLOW_NETWORK,
            )
        });
        declarations.readers = |config: &Config, key| {
            // The highest node waits for nobody.
            let nodes = 0..config.voters.last()?.0;
            matches!(key, "answer_timeout" | "coordinator_timeout").then_some(Readers {
                name: "lower nodes",
                nodes,
                must_agree: false,
            })
        };
        declarations
    }

    fn raw_writer(_: &Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::new(ElectionWriter::new(nodes)))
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
            "Under a partition, each side elects its own leader: there are no terms and no majorities. After \
             healing, detection by heartbeats makes the lower leader step down at the first heartbeat of the \
             higher one. With pings, both stay until a node starts an election.",
            "While a higher node takes over, the old leader believes that it leads until the announcement \
             arrives. This takes one message delay, even in a perfect network.",
            "A node whose answer is lost, or takes longer than answer_timeout, counts as down: then two \
             nodes can lead.",
            "If the highest node is slow or restarts often, it takes over again and again.",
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

impl Elector for Bully {
    const KINDS: &'static [Kind] = &[
        Kind::new(
            Class::Ask,
            "sent_election",
            "messages of the kind `Election`: requests to higher nodes in bully, and hops of candidates in ring",
        ),
        Kind::new(Class::Answer, "sent_answer", "answers of higher nodes"),
        Kind::new(Class::Ask, "sent_coordinator", "announcements of a leader"),
        Kind::HEARTBEAT,
        Kind::PING,
        Kind::PONG,
    ];

    fn kind(message: &Message) -> usize {
        match message {
            Message::Election => 0,
            Message::Answer => 1,
            Message::Coordinator => 2,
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

    /// The candidate asks every higher node once, and announces itself to every lower one once. A leader that
    /// is asked also answers with an announcement, or with two if the network duplicates the request.
    fn asks_max(_: &Config, nodes: u64) -> u64 {
        4 * nodes.saturating_sub(1)
    }

    fn campaign_gap(config: &Config) -> Duration {
        config.campaign_gap()
    }
}

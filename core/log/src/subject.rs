//! A replicated machine as a subject of experiments and clusters.

use seedbed_contract::history::Operation;
use seedbed_contract::settings::Setting;
use seedbed_contract::unused_key::Readers;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Directions, FaultKind, Gauge, Machine, Metric, Never, Subject, Turn,
    UnusedKey,
};

use super::{
    CONDITIONS, Command, Config, Group, GroupProbe, METRICS, Notice, Outcome, PROMISES, Parameters, ROLES,
    Refusal,
};

/// Describes a machine to Seedbed. [`Group<Self>`](Group) is then a [`Subject`] with the safety properties, metrics and roles
/// of the log, which scenarios and clusters can name. Items with the name of one of [`Subject`] mean the same.
///
/// The machine has no outputs, because no protocol is around it that could act on them.
pub trait MachineSubject: Machine<Output = Never> {
    /// The parameters in `[params]`: [`Parameters`], or settings that contain them.
    type Settings: Setting + Default + Clone + Send + Sync + 'static;
    /// The kind of commands that clients send, or `()`.
    type Load: Setting + Default + Clone + Send + Sync + 'static;
    /// One line about the machine.
    const ABOUT: &'static str;
    /// The machine's known limits, in whole sentences.
    const CAVEATS: &'static [&'static str] = &[];
    /// The machine's safety properties for the answers to reads: see [`judge`](Self::judge).
    const PROMISES: &'static [Check] = &[];
    /// The name of the parameter that holds a secret of the members.
    const SECRET: Option<&'static str> = None;
    /// The machine's version for [`Config::revised_in`].
    const LOG_REVISED_IN: u16 = 0;

    /// The parameters of the log, and the rules of the machine.
    fn rules(settings: &Self::Settings) -> (&Parameters, Self::Rules);

    /// The keys that have no effect with these parameters, besides those of the log.
    fn unused_keys(settings: &Self::Settings) -> Vec<UnusedKey> {
        let _ = settings;
        Vec::new()
    }

    /// Names and values for the status of a node, besides those of the log.
    fn facts(&self) -> Vec<(&'static str, String)> {
        Vec::new()
    }

    /// Metrics of a node, besides those of the log.
    fn gauges(&self) -> Vec<Gauge> {
        Vec::new()
    }

    /// Makes the next command of a client. By default, clients send none.
    fn command(
        load: &Self::Load,
        turn: Turn,
        dice: &mut Dice<'_>,
    ) -> Option<Command<Self::Entry, Self::Query>> {
        let _ = (load, turn, dice);
        None
    }

    /// Names the operation that a command is, for the check `linearizable`.
    fn operation(
        command: &Command<Self::Entry, Self::Query>,
        reply: Option<&Outcome<Self::Answer>>,
    ) -> Option<Operation> {
        let _ = (command, reply);
        None
    }

    /// Whether the [operations](Self::operation) of this load are linearizable. By default, that is not promised.
    fn promises_linearizability(load: &Self::Load) -> bool {
        let _ = load;
        false
    }

    /// The name of the safety property that this answer violates, if any, and what the node does wrong.
    fn judge(query: &Self::Query, answer: &Self::Answer) -> Option<(&'static str, String)> {
        let _ = (query, answer);
        None
    }

    /// Whether the answer to this query can violate this safety property. By default, each one can.
    fn is_case(check: &str, query: &Self::Query) -> bool {
        let _ = (check, query);
        true
    }

    /// Why an answer is a [failure](Self::is_failure), in a few words without names and numbers.
    fn failure_reason(answer: &Self::Answer) -> Option<String> {
        let _ = answer;
        None
    }

    /// Whether an answer means failure to the client. By default, none does.
    fn is_failure(answer: &Self::Answer) -> bool {
        let _ = answer;
        false
    }
}

impl<M: MachineSubject> Subject for Group<M> {
    type Settings = M::Settings;
    type Load = M::Load;
    type Probe = GroupProbe<M>;

    const ABOUT: &'static str = M::ABOUT;
    const SECRET: Option<&'static str> = M::SECRET;
    const TELLS_RECORDS: bool = false;
    const HAS_SHORT_STEPS: bool = true;

    fn config(settings: &M::Settings, nodes: u32) -> Result<Self::Config, String> {
        let (parameters, rules) = M::rules(settings);
        Ok(Config::new(parameters, nodes, rules)?.revised_in(M::LOG_REVISED_IN))
    }

    fn unused_keys(settings: &M::Settings, _: u32) -> Vec<UnusedKey> {
        let (parameters, _) = M::rules(settings);
        let mut keys = vec![
            UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
            UnusedKey::new("fault.grace", "a node that leaves tells nobody, and hands nothing over"),
        ];
        if !parameters.lease {
            keys.push(UnusedKey::new("params.drift_ppm", "only `lease = true` reads it"));
        }
        keys.extend(M::unused_keys(settings));
        keys
    }

    fn metrics() -> Vec<Metric> {
        METRICS.to_vec()
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new().lower(&["election_ms", "unavailable_ms"]).neither(&[
            "elections",
            "leader_changes",
            "messages",
            "committed",
            "checkpoints",
            "installed",
        ]);
        let mut declarations =
            Declarations::default().with_directions(directions).with_following(Self::followed_leader);
        declarations.may_excuse_history = true;
        declarations.has_throughput = true;
        // Any node of the cluster may become a member, and would then need the entries.
        declarations.savings = Some(|_| None);
        declarations.retries.with_key = Command::with_key;
        declarations.retries.key_of = Command::key;
        declarations.retries.is_definite_failure =
            |reply| matches!(reply, Outcome::Refused(refusal) if refusal.is_certain());
        declarations.whole_run_metrics = &["committed"];
        declarations.readers = |config: &Self::Config, key| {
            // The leader orders checkpoints, and refuses the entries that exceed the `size` of a machine.
            matches!(key, "checkpoint" | "size").then_some(Readers {
                name: "replicas",
                nodes: 0..config.replicas,
                must_agree: true,
            })
        };
        declarations.footprint = |group, whole| Some(group.without_retained_entries(whole));
        declarations
    }

    fn checks() -> Vec<Check> {
        [PROMISES, M::PROMISES].concat()
    }

    fn conditions() -> Vec<Check> {
        CONDITIONS.to_vec()
    }

    fn roles() -> &'static [&'static str] {
        ROLES
    }

    fn bears(config: &Self::Config) -> Vec<FaultKind> {
        config.tolerated_faults()
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = self.group_facts();
        facts.extend(self.machine().facts());
        facts
    }

    fn unready(&self) -> Option<String> {
        Self::unready(self)
    }

    fn gauges(&self) -> Vec<Gauge> {
        let mut gauges = self.group_gauges();
        gauges.extend(self.machine().gauges());
        gauges
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Checkpoint { .. })
    }

    fn caveats() -> &'static [&'static str] {
        M::CAVEATS
    }

    fn command(load: &M::Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Self::Command> {
        M::command(load, turn, dice)
    }

    fn may_repeat(command: &Self::Command) -> bool {
        command.may_repeat()
    }

    fn operation(command: &Self::Command, reply: Option<&Self::Reply>) -> Option<Operation> {
        M::operation(command, reply)
    }

    fn promises_linearizability(_: &Self::Config, load: &M::Load) -> bool {
        M::promises_linearizability(load)
    }

    fn command_kind(command: &Self::Command) -> Option<&'static str> {
        Some(match command {
            Command::Change { .. } => "write",
            Command::Query(_) => "read",
            Command::ReadLocal(_) => "local-read",
            Command::Members(_) => "members",
            Command::Status => "status",
            Command::Transfer(_) => "transfer",
        })
    }

    fn failure_reason(reply: &Self::Reply) -> Option<String> {
        match reply {
            Outcome::Refused(refusal) => Some(short_reason(*refusal).into()),
            Outcome::Done { answer, .. } => {
                M::failure_reason(answer).or_else(|| Some("the state machine has refused it".into()))
            }
            _ => None,
        }
    }

    fn answer(reply: &Self::Reply) -> Answer {
        match reply {
            Outcome::Refused(_) => Answer::Failed,
            Outcome::Done { answer, .. } if M::is_failure(answer) => Answer::Failed,
            _ => Answer::Done,
        }
    }
}

/// The cause of a refusal, without the advice that its message gives to an operator.
const fn short_reason(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::NoLeader => "no majority can be reached",
        Refusal::Unknown => "no majority has answered in time",
        Refusal::TooLarge => "the request is too large",
        Refusal::Busy => "too many requests are under way",
        Refusal::Repeated => "the answer to a repeated request is forgotten",
        Refusal::Members(_) => "the members cannot be changed so",
        Refusal::TooNew => "some members run an earlier version",
        Refusal::Diverged | Refusal::Unreadable | Refusal::Contradicted | Refusal::OtherLog => {
            "the replica has halted"
        }
    }
}

impl<E, Q> Command<E, Q> {
    /// Gives a change this idempotency key, unless it has one.
    #[doc(hidden)]
    pub fn with_key(self, new: u64) -> Self {
        match self {
            Self::Change { entry, key } => Self::Change { entry, key: key.or(Some(new)) },
            other => other,
        }
    }

    /// The idempotency key of a change.
    #[doc(hidden)]
    pub const fn key(&self) -> Option<u64> {
        if let Self::Change { key, .. } = self { *key } else { None }
    }

    /// Whether a client may repeat the command, because it cannot have a second effect.
    #[doc(hidden)]
    pub const fn may_repeat(&self) -> bool {
        !matches!(self, Self::Change { key: None, .. } | Self::Members(_) | Self::Transfer(_))
    }
}

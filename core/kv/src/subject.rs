//! Replicated keys and values as a subject of experiments and clusters.

use seedbed_contract::history::Operation;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Check, Dice, Gauge, Turn, UnusedKey};
use seedbed_core_log::{self as replication, Command, MachineSubject, Outcome};

use super::store::Rules;
use super::{Answer, Entry, Load, Query, Store};

const FORWARD: &str = "changes-go-forward";
const SIZE: Bytes = Bytes(256 << 20);

settings! {
    /// Parameters of replicated keys and values.
    pub struct Parameters {
        /// Parameters of the log.
        pub log: replication::Parameters, flat;
        /// The maximum size of all keys and values. Each replica holds them in memory.
        pub size: Bytes = SIZE, in Bytes(1 << 10)..=Bytes(1 << 40);
    }
}

impl Default for Parameters {
    fn default() -> Self {
        Self { log: replication::Parameters::default(), size: SIZE }
    }
}

impl MachineSubject for Store {
    type Settings = Parameters;
    type Load = Load;

    const LOG_REVISED_IN: u16 = super::store::LOG_REVISED_IN;
    const ABOUT: &'static str =
        "keys and values, replicated with Raft: versions, conditions, leases, changes";
    const CAVEATS: &'static [&'static str] = &[
        "A majority of the voters must be up and reach each other. Otherwise, the store answers only reads \
         that may be old.",
        "Each replica holds all keys and values in memory.",
    ];

    const PROMISES: &'static [Check] = &[Check {
        name: FORWARD,
        about: "a reader of changes gets only later versions than it has seen, from any replica",
    }];

    fn rules(parameters: &Parameters) -> (&replication::Parameters, Rules) {
        (&parameters.log, Rules { size: parameters.size.0, flaw: parameters.log.flaw })
    }

    fn unused_keys(_: &Parameters) -> Vec<UnusedKey> {
        let needs_members = |path| {
            let mut key = UnusedKey::new(path, "it needs `members`");
            key.unless = &["workload.command.members"];
            key
        };
        ["workload.command.changes", "workload.command.transfers"].map(needs_members).into()
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        vec![("keys", self.len().to_string())]
    }

    fn gauges(&self) -> Vec<Gauge> {
        vec![
            Gauge::number("seedbed_kv_keys", "Keys.", self.len() as u64),
            Gauge::number("seedbed_kv_bytes", "Bytes of all keys and values.", self.size()),
            Gauge::number("seedbed_kv_leases", "Leases.", self.leases() as u64),
        ]
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command<Entry, Query>> {
        Some(load.command(turn, dice))
    }

    fn operation(command: &Command<Entry, Query>, reply: Option<&Outcome<Answer>>) -> Option<Operation> {
        super::operation::named(command, reply)
    }

    fn promises_linearizability(_: &Load) -> bool {
        true
    }

    fn judge(query: &Query, answer: &Answer) -> Option<(&'static str, String)> {
        let (Query::Changes { after, .. }, Answer::Changes { changes, upto }) = (query, answer) else {
            return None;
        };
        let wrong = match changes.iter().find(|change| change.version <= *after) {
            Some(old) => format!("sends the change {} to a reader that is at version {after}", old.version),
            None if upto < after => format!("sends a reader back from version {after} to {upto}"),
            None => return None,
        };
        Some((FORWARD, wrong))
    }

    fn is_case(_: &str, query: &Query) -> bool {
        matches!(query, Query::Changes { .. })
    }

    fn failure_reason(answer: &Answer) -> Option<String> {
        let Answer::Refused(limit) = answer else { return None };
        Some(limit.to_string())
    }

    fn is_failure(answer: &Answer) -> bool {
        matches!(answer, Answer::Refused(_))
    }
}

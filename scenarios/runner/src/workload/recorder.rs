//! The check `linearizable`: what clients asked and were told, judged when the run is over.

use seedbed_contract::history::{Action, History, Operation, Outcome, Verdict, Violation};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{Check, CommandId, Dice, Findings, Keys, Life, NodeId, Subject, Time, Turn};

use super::generators::{CommandSource, Generators};
use super::repeats::Repeats;
use crate::common::remarks::{Gap, note_gaps, unjudged};
use crate::common::run_context::note_anomaly;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::plan::Plan;
use crate::plan::metrics::JUDGED_OPERATIONS;
use crate::scenario::{Rule, Scenario};

/// Maximum number of operations of a run that are recorded.
const OPERATIONS_MAX: usize = 1_000_000;
/// Maximum memory for the recorded operations, in bytes.
const MEMORY_MAX: usize = 256 << 20;
/// The commands that are looked at to see whether a protocol names its operations.
const SAMPLE: u64 = 100;
const REPEATED_WRITE: &str = "a write that its client has repeated takes effect more than once: ";

/// Records the operations of one run.
#[derive(Clone)]
pub struct Recorder<P: Subject> {
    history: History,
    /// The commands whose clients wait for an answer.
    waiting: OrderedMap<CommandId, Waiting<P>>,
    /// The commands of each operation, with its number.
    commands: Vec<(u32, CommandId)>,
    /// Whether there were more operations than are recorded.
    is_full: bool,
    /// The operations that have read or written something.
    succeeded: u64,
    /// The operations whose answers could contradict others.
    cases: u64,
    /// Whether the scenario names the check. A history that is too large for a verdict then fails its run.
    is_named: bool,
    /// How faults have gone beyond what the protocol promises, if they have.
    pub(crate) excuse: Option<String>,
    repeats: Repeats<P>,
    /// Whether clients repeat commands, although the guarantee covers only commands that are sent once or with a key.
    excuses_repeats: bool,
    key_of: fn(&P::Command) -> Option<u64>,
    /// The operations with an idempotency key, by that key.
    keyed: OrderedMap<u64, Keyed>,
}

#[derive(Clone)]
struct Waiting<P: Subject> {
    /// That of its operation in the history.
    number: u32,
    called: Time,
    command: P::Command,
}

/// An operation whose commands have one idempotency key.
#[derive(Clone)]
struct Keyed {
    number: u32,
    /// Its commands that have not failed for certain.
    undecided: u32,
    answer: Option<Outcome>,
}

impl Plan {
    /// Whether the scenario asks for the check, and not for one of the protocol's own with the same name.
    pub(crate) fn is_recorded(&self, checks: &[Check]) -> bool {
        !self.workload.spec().kind().has_own_history()
            && self.rules.iter().any(is_asked)
            && checks.iter().all(|check| *check == LINEARIZABLE || check.name != LINEARIZABLE.name)
    }
}

/// Whether a rule is the check `linearizable`.
pub(crate) fn is_asked(rule: &Rule) -> bool {
    matches!(rule, Rule::Promise(name) if name == LINEARIZABLE.name)
}

/// Whether the runs of a scenario can have a history.
pub(crate) fn has_operations<P: Subject>(
    scenario: &Scenario,
    loads: &[P::Load],
    generators: &Generators<P>,
) -> bool {
    let mut commands =
        scenario.script.command.iter().filter_map(|spec| super::agenda::command::<P>(spec).ok());
    scenario.past.is_some()
        || commands.any(|command| P::operation(&command, None).is_some())
        // If making a command panics, the runs will show that.
        || crate::common::panics::caught(|| is_named::<P>(loads, generators)).unwrap_or(true)
}

/// Whether the protocol names what these commands are.
pub(crate) fn is_named<P: Subject>(loads: &[P::Load], generators: &Generators<P>) -> bool {
    let keys = Keys::from_seed(0);
    let command = |source: &CommandSource<'_, P>, nth| {
        let turn = Turn { number: nth, client: 0, nth };
        source.command(turn, &mut Dice::new(&keys, NodeId(u32::MAX), Life(0), nth))
    };
    CommandSource::all(loads, generators).any(|source| {
        let mut commands = (0..SAMPLE).map_while(|nth| command(&source, nth));
        commands.any(|command| P::operation(&command, None).is_some())
    })
}

/// The commands of the operations that contradict each other.
fn commands_of(violation: &Violation, history: &History, commands: &[(u32, CommandId)]) -> Vec<CommandId> {
    let numbers: Vec<usize> =
        violation.operations.iter().filter_map(|shown| history.number_of(shown)).collect();
    commands.iter().filter(|(number, _)| numbers.contains(&(*number as usize))).map(|(_, id)| *id).collect()
}

/// Whether its answer tells something of the key. Any order explains a history of blind writes.
const fn can_contradict(operation: &Operation) -> bool {
    match operation.outcome {
        Outcome::Unknown | Outcome::Failed => false,
        Outcome::Done { version: None } => {
            !matches!(operation.action, Action::Write(_) | Action::Append(_) | Action::Delete)
        }
        Outcome::Refused | Outcome::Value { .. } | Outcome::Done { .. } => true,
    }
}

impl<P: Subject> Recorder<P> {
    pub(crate) fn new(plan: &Plan, checks: &[Check]) -> Self {
        let is_named = plan.rules[..plan.named_rules()].iter().any(is_asked);
        let has_repeats = plan.clients.iter().any(|clients| clients.persistence.needs_memory());
        let excuses_repeats = has_repeats && !is_named && !checks.contains(&LINEARIZABLE);
        Self { is_named, excuses_repeats, ..Self::named() }
    }

    /// For commands that are sent once, and a check that somebody has asked for.
    pub(crate) fn named() -> Self {
        Self {
            history: History::default(),
            waiting: OrderedMap::new(),
            commands: Vec::new(),
            is_full: false,
            succeeded: 0,
            cases: 0,
            is_named: true,
            excuse: None,
            repeats: Repeats::new(),
            excuses_repeats: false,
            key_of: P::declarations().retries.key_of,
            keyed: OrderedMap::new(),
        }
    }

    pub(crate) const fn has_cases(&self) -> bool {
        self.succeeded > 0 && self.cases > 0
    }

    /// A client sends a command.
    pub(crate) fn sent(&mut self, client: String, id: CommandId, at: Time, command: &P::Command) {
        let Some(operation) = P::operation(command, None) else { return };
        self.is_full |= self.history.len() >= OPERATIONS_MAX || self.history.memory() > MEMORY_MAX;
        if self.is_full {
            return;
        }
        let mut call = || self.history.call(client.as_str(), at, &operation);
        let number = match (self.key_of)(command) {
            None => call(),
            Some(key) => {
                let first = || Keyed { number: call(), undecided: 0, answer: None };
                let keyed = self.keyed.entry(key).or_insert_with(first);
                keyed.undecided += 1;
                keyed.number
            }
        };
        self.waiting.insert(id, Waiting { number, called: at, command: command.clone() });
        self.commands.push((number, id));
    }

    /// A stateful client sends a command for the operation that it has begun under another number.
    pub(super) fn attempted(&mut self, operation: CommandId, id: CommandId, command: &P::Command) {
        let Some(first) = self.waiting.get(&operation) else { return };
        self.commands.push((first.number, id));
        if *command == first.command {
            self.repeats.attempted(first.number, id, first.called, command);
        }
    }

    /// Such a command has got a reply, or else has found no node.
    pub(crate) fn attempt_ended(&mut self, id: CommandId, reply: Option<&P::Reply>) {
        self.repeats.ended(id, reply);
    }

    /// The answer reaches the client.
    pub(crate) fn answered(&mut self, id: CommandId, at: Time, reply: &P::Reply) {
        if let Some(waiting) = self.waiting.remove(&id)
            && let Some(operation) = P::operation(&waiting.command, Some(reply))
        {
            self.end(&waiting, at, &operation);
        }
    }

    /// The client learns that no node has got the command.
    pub(crate) fn refused(&mut self, id: CommandId, at: Time) {
        if let Some(waiting) = self.waiting.remove(&id)
            && let Some(operation) = P::operation(&waiting.command, None)
        {
            self.end(&waiting, at, &operation.with(Outcome::Failed));
        }
    }

    fn end(&mut self, waiting: &Waiting<P>, at: Time, operation: &Operation) {
        let number = match (self.key_of)(&waiting.command) {
            Some(key) => self.end_keyed(key, waiting, &operation.outcome),
            None => Some(waiting.number),
        };
        let Some(number) = number else { return };
        self.succeeded +=
            u64::from(matches!(operation.outcome, Outcome::Value { .. } | Outcome::Done { .. }));
        self.cases += u64::from(can_contradict(operation));
        self.history.answer(number, at, operation);
    }

    /// An operation with a key ends with its first result, or when all its commands have failed. Returns the number of the operation
    /// that ends.
    fn end_keyed(&mut self, key: u64, waiting: &Waiting<P>, outcome: &Outcome) -> Option<u32> {
        let keyed = self.keyed.get_mut(&key)?;
        match (outcome, &keyed.answer) {
            (Outcome::Unknown, _) | (Outcome::Failed, Some(_)) => None,
            (Outcome::Failed, None) => {
                keyed.undecided -= 1;
                // A later command with this key is a new operation.
                (keyed.undecided == 0).then(|| self.keyed.remove(&key))?.map(|keyed| keyed.number)
            }
            (_, None) => {
                keyed.answer = Some(outcome.clone());
                Some(keyed.number)
            }
            (_, Some(first)) if first == outcome => None,
            // The system has forgotten the key, as it may after a long time.
            (_, Some(_)) => {
                keyed.answer = Some(outcome.clone());
                let operation = P::operation(&waiting.command, None)?;
                Some(self.history.call(format!("key {key}").as_str(), waiting.called, &operation))
            }
        }
    }

    /// The client waits no longer. It will never know what has happened.
    pub(crate) fn gave_up(&mut self, id: CommandId) {
        self.waiting.remove(&id);
    }

    /// Judges what was recorded. A failure says why there is no verdict.
    pub(crate) fn finish(mut self, findings: &mut Findings) -> Option<RunFailure> {
        let name = LINEARIZABLE.name;
        findings.numbers.entry(JUDGED_OPERATIONS.name).or_insert(self.succeeded as f64);
        if let Some(why) = self.excuse {
            note_gaps(findings, vec![(name, Gap::Doubt(why))]);
            return None;
        }
        let mut verdict = self.history.judge();
        let mut hint = "";
        // Writes without an answer make the search slow, so they are added only if the history needs them.
        if matches!(verdict, Verdict::Violation(_)) && self.repeats.add_to(&mut self.history) {
            let with_repeats = self.history.judge();
            // A key is the promise of a single effect.
            if self.excuses_repeats && self.keyed.is_empty() {
                verdict = with_repeats;
            } else if matches!(with_repeats, Verdict::Linearizable) {
                hint = REPEATED_WRITE;
            }
        }
        let why = match verdict {
            Verdict::Violation(violation) => {
                findings.violation(name, violation.at, || format!("{hint}{}", violation.line()));
                note_anomaly(name, &violation);
                findings.evidence.insert(name, commands_of(&violation, &self.history, &self.commands));
                return None;
            }
            _ if self.succeeded == 0 => {
                note_gaps(
                    findings,
                    vec![(name, Gap::NoCase("the history has no successful operation".into()))],
                );
                return None;
            }
            _ if self.cases == 0 && !self.is_full => {
                note_gaps(findings, vec![(name, Gap::NoCase("no operation has read anything".into()))]);
                return None;
            }
            Verdict::Linearizable if !self.is_full => return None,
            Verdict::Linearizable => format!("the run has more than {} operations", self.history.len()),
            Verdict::Undecided { why } => why,
        };
        unjudged::note(findings, name, why.as_str());
        let message = format!(
            "the check `{name}` has no verdict: {why}. Shorten the run, or use fewer clients for each key"
        );
        self.is_named.then_some(RunFailure { owed: RunGuarantee::BoundedRun, at: None, message })
    }
}

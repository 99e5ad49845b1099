//! The way in which a run fails. Two bugs may violate the same check, and shrinking must not trade one for the other.

use seedbed_contract::leadership::conditions::ELECTION_CONDITIONS;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::ready::{AGREEMENT, CONVERGED, SAME_ENTRIES};
use seedbed_contract::{FaultKind, NodeId, Time};
use seedbed_sim::network::names;

use super::failure::FailureKind;
use super::line::kind_of;
use super::{Case, Failure, Line};
use crate::execution::prepared_run::Encoding;
use crate::execution::trial::{Happening, Listener};

/// The first N words of a message say what is wrong. Later ones often tell of the data.
const WORDS_MAX: usize = 8;

/// What two failing runs have in common if they most likely show the same bug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Way {
    /// The message of the check without its numbers and data.
    words: Vec<String>,
    /// The kind of the input in whose step the violation shows. A violation that shows at the end of the run has none.
    last_input: Option<String>,
}

/// Remembers the kind of the last input.
#[derive(Default)]
struct LastInput {
    sort: &'static str,
    kind: String,
}

impl Listener for LastInput {
    fn hear(&mut self, _: Time, _: NodeId, what: Happening<'_>) {
        if let Happening::Step(sort, _, input) = what {
            self.sort = sort;
            drop(names(input, &mut self.kind));
        }
    }
}

/// What is wrong, without the numbers and data of one run.
fn gist(failure: &Failure) -> Vec<String> {
    match &failure.kind {
        FailureKind::History { anomaly } => words(anomaly, WORDS_MAX),
        // These messages show the values of claims, which may be any words.
        FailureKind::Condition { name } if name == CONVERGED.name => Vec::new(),
        FailureKind::Probe if [SAME_ENTRIES.name, AGREEMENT.name].contains(&&*failure.check) => {
            words(&failure.message, 1)
        }
        // After the leaders come the nodes that are down and the followers, which change with each fault that is removed.
        FailureKind::Condition { name } if ELECTION_CONDITIONS.iter().any(|known| known.name == name) => {
            words(failure.message.split(';').next().unwrap_or_default(), usize::MAX)
        }
        FailureKind::Condition { .. } => words(&failure.message, usize::MAX),
        // Users write these messages, so this is a guess.
        FailureKind::Probe | FailureKind::Run { .. } => words(&failure.message, WORDS_MAX),
    }
}

fn words(statement: &str, count: usize) -> Vec<String> {
    let before_data = statement.split(['{', '(', '[', '"']).next().unwrap_or_default();
    let is_word = |word: &&str| !word.is_empty() && word.chars().all(char::is_alphabetic);
    before_data.split(|c: char| !c.is_alphanumeric()).filter(is_word).take(count).map(String::from).collect()
}

impl Way {
    /// The way of a run that is known to show this failure.
    pub(super) fn of(case: &Case, failure: &Failure) -> Self {
        let listen = || case.listen(Some(LastInput::default()), Encoding::AsConfigured).listener;
        let last = if failure.is_late || failure.ends_search() || !case.strategy.has_telling_inputs {
            None
        } else {
            listen()
        };
        Self { words: gist(failure), last_input: last.map(|last| format!("{} {}", last.sort, last.kind)) }
    }

    /// Whether another run fails in this way. It is repeated only if its words are the same.
    pub(super) fn is_that_of(&self, case: &Case, failure: &Failure) -> bool {
        self.words == gist(failure) && *self == Self::of(case, failure)
    }
}

impl Case {
    /// The fault kinds among its lines and in its file.
    pub(super) fn kinds(&self) -> OrderedSet<FaultKind> {
        let of_file = self.scenario.fault.iter().filter_map(|fault| kind_of(&fault.what));
        let of_workload = self.scenario.workload_spec().fault_kinds();
        self.lines.iter().flat_map(Line::kinds).chain(of_file).chain(of_workload).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::run_failure::RunGuarantee;

    fn gist_of(kind: FailureKind, message: &str) -> Vec<String> {
        gist(&Failure { kind, ..Failure::of_run(RunGuarantee::NoPanic, None, message.into()) })
    }

    #[test]
    fn numbers_nodes_and_data_do_not_count_and_other_words_do() {
        let words = |message| gist_of(FailureKind::Probe, message);
        assert_eq!(words("n1 votes for n0 in term 17"), words("n2 votes for n12 in term 3"));
        assert_eq!(words("n1 has lost Put { key: \"a\" }"), words("n1 has lost Put { value: 1 }"));
        let stale = |message| gist_of(FailureKind::History { anomaly: "a read is stale".into() }, message);
        assert_eq!(stale("one read"), stale("two writes"));
        assert_ne!(words("n1 has lost entry 3"), words("n1 has changed entry 3"));
        let condition = || FailureKind::Condition { name: "progress".into() };
        let late = |why| {
            gist_of(condition(), &format!("progress did not become true within 5s after healing: {why}"))
        };
        assert_ne!(late("n1 has not replied"), late("all commands have failed"));
        let unled = |why| gist_of(FailureKind::Condition { name: "one-leader".into() }, why);
        assert_eq!(
            unled("leaders: none; down: n0 and n3"),
            unled("leaders: none; down: n0; following n0: n1")
        );
        assert_ne!(unled("leaders: none; down: n0"), unled("leaders: n1 and n2; down: n0"));
    }
}

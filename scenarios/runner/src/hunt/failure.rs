//! The violations of a run, as values that a hunt can compare.

use std::fmt;

use seedbed_contract::{CommandId, Time};
use serde::{Deserialize, Serialize};

use crate::common::description::Nature;
use crate::common::run_failure::RunGuarantee;
use crate::execution::ready::Ready;
use crate::execution::trial::Examined;
use crate::scenario::Rule;

/// Maximum number of characters of a message in one line.
const LINE_MAX: usize = 400;
/// The same for servers, whose messages quote a line of their output.
const LINE_OF_SERVERS_MAX: usize = 4000;

/// A violated check.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Failure {
    /// Its name.
    pub check: String,
    /// The simulated time.
    pub at: Time,
    /// What is wrong.
    pub message: String,
    pub(super) kind: FailureKind,
    /// The scenario does not name the check.
    pub(crate) is_unnamed: bool,
    /// Only the end of the run has shown it.
    pub(crate) is_late: bool,
    /// The commands that show it, if the check names any.
    pub(crate) evidence: Vec<CommandId>,
    /// The position of a log at which it shows, if the check names one.
    pub(crate) position: Option<u64>,
    /// What a program has printed before its failure has ended the run.
    #[serde(default)]
    pub(crate) last_output: Vec<String>,
    /// The nodes of its run are servers.
    pub(super) is_of_servers: bool,
}

/// Who has found a violation, and what is known of it besides its message.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum FailureKind {
    /// A probe, or a built-in check of claims.
    Probe,
    /// The checker of histories.
    History { anomaly: String },
    /// `always` or `eventually`.
    Condition { name: String },
    /// The run has come to no proper end.
    Run { owed: RunGuarantee, place: Option<String> },
}

impl Failure {
    /// A violation of what every run owes, at no particular time.
    pub(super) fn of_run(owed: RunGuarantee, place: Option<String>, message: String) -> Self {
        Self {
            check: owed.name().into(),
            at: Time::ZERO,
            message,
            kind: FailureKind::Run { owed, place },
            is_unnamed: false,
            is_late: false,
            evidence: Vec::new(),
            position: None,
            last_output: Vec::new(),
            is_of_servers: false,
        }
    }

    /// The first violation of each check in a trial. Those of unnamed checks come last.
    pub(super) fn all_of(examined: &Examined, ready: &dyn Ready) -> Vec<Self> {
        let Examined { outcome, details, is_cut_short, .. } = examined;
        let rules = ready.rules();
        let is_of_servers = ready.nature() == Nature::Servers;
        let of_rule = |rule: usize, name: &str, at, message: &str, kind| Self {
            check: rules[rule].to_string(),
            at,
            message: message.into(),
            kind,
            is_unnamed: rule >= ready.named_rules(),
            is_late: !is_cut_short && outcome.failure.is_none(),
            evidence: outcome.findings.evidence.get(name).cloned().unwrap_or_default(),
            position: details.output.positions.get(name).copied(),
            last_output: Vec::new(),
            is_of_servers,
        };
        let promises = outcome.findings.violations.iter().filter_map(|it| {
            let rule =
                rules.iter().position(|rule| matches!(rule, Rule::Promise(name) if name == it.check))?;
            let anomaly = details.output.anomalies.get(it.check).cloned();
            let kind = anomaly.map_or(FailureKind::Probe, |anomaly| FailureKind::History { anomaly });
            Some(of_rule(rule, it.check, it.at, &it.message, kind))
        });
        let conditions = outcome.broken.iter().map(|it| {
            let name = rules[it.rule].name().unwrap_or_default();
            let kind = FailureKind::Condition { name: name.into() };
            of_rule(it.rule, name, it.at.unwrap_or(outcome.end), &it.message, kind)
        });
        let of_run = outcome.failure.as_ref().map(|it| Self {
            at: it.at.unwrap_or(outcome.end),
            last_output: details.output.last_output.clone(),
            is_of_servers,
            ..Self::of_run(it.owed, details.place.clone(), it.message.clone())
        });
        // What the checks say of a run that the machine has failed may be a mere consequence of that.
        if of_run.as_ref().is_some_and(Self::lacks_verdict) {
            return Vec::from_iter(of_run);
        }
        let mut failures: Vec<Self> = Vec::new();
        for failure in promises.chain(conditions).chain(of_run) {
            if failures.iter().all(|known| known.check != failure.check) {
                let place = failures.partition_point(|known| known.is_unnamed <= failure.is_unnamed);
                failures.insert(place, failure);
            }
        }
        failures
    }

    pub(super) const fn owed(&self) -> Option<RunGuarantee> {
        if let FailureKind::Run { owed, .. } = self.kind { Some(owed) } else { None }
    }

    /// Where the run has panicked.
    pub(super) fn place(&self) -> Option<&str> {
        match &self.kind {
            FailureKind::Run { owed: RunGuarantee::NoPanic, place } => place.as_deref(),
            _ => None,
        }
    }

    /// Whether both are of one kind: the same check, or a panic at the same place.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.check == other.check && self.place() == other.place()
    }

    fn lacks_verdict(&self) -> bool {
        self.owed().is_some_and(RunGuarantee::voids_verdict)
    }

    /// Tells a violation by the protocol from a failure of the machine.
    ///
    /// # Errors
    /// The machine has failed the run, or it is invalid. So it has no verdict.
    pub fn ensure_verdict(&self) -> Result<(), String> {
        if self.lacks_verdict() { Err(format!("a run has no verdict: {}", self.message)) } else { Ok(()) }
    }

    /// Whether nothing more may run after it. Each step that hangs keeps a core busy for ever, and a machine that fails runs would
    /// make the result depend on its load.
    pub(super) fn ends_search(&self) -> bool {
        self.owed() == Some(RunGuarantee::NoHang) || self.lacks_verdict()
    }

    /// The message in one line of a limited length. That of a panic keeps its place.
    #[must_use]
    pub fn line(&self) -> String {
        let first = self.message.lines().next().unwrap_or_default();
        // After a line with the place comes a traceback. Otherwise, as with `assert_eq!`, the further lines hold the values.
        // When a server ends, the first line has the cause, and the further ones have its last output.
        let has_place = |place: &str| self.is_of_servers || first.contains(place);
        let is_first_enough = self.place().map_or(self.owed().is_some(), has_place);
        let text = if is_first_enough { first } else { &self.message };
        let mut line = String::new();
        for part in text.lines().map(str::trim).filter(|part| !part.is_empty()) {
            if !line.is_empty() {
                line += if line.ends_with(['.', ':', ',', '{', '[', '(']) { " " } else { "; " };
            }
            line += &part.replace(char::is_control, " ");
        }
        let line =
            crate::common::text::cut(line, if self.is_of_servers { LINE_OF_SERVERS_MAX } else { LINE_MAX });
        match self.place() {
            Some(place) if !line.contains(place) && !place.contains(char::is_control) => {
                format!("{line}, at {place}")
            }
            _ => line,
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}: {}", self.check, self.at.since(Time::ZERO), self.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn panic(message: &str, place: &str) -> Failure {
        Failure::of_run(RunGuarantee::NoPanic, Some(place.into()), message.into())
    }

    #[test]
    fn panics_are_alike_by_their_places_whatever_they_say() {
        assert!(panic("late, at noon", "a.rs:1").is_like(&panic("early, at dawn", "a.rs:1")));
        assert!(!panic("late", "a.rs:1").is_like(&panic("late", "a.rs:2")));
    }

    #[test]
    fn the_line_of_a_panic_has_its_values_and_its_place_and_no_traceback() {
        let line = |message: &str| panic(message, "a.rs:1").line();
        assert_eq!(
            line("not equal\n  left: 1\n right: 2, at a.rs:1"),
            "not equal; left: 1; right: 2, at a.rs:1"
        );
        assert_eq!(line("KeyError in a.rs:1\n  File a.rs"), "KeyError in a.rs:1");
        assert!(line(&"word ".repeat(LINE_MAX)).ends_with("word\u{2026}, at a.rs:1"));
    }
}

//! Where a check was broken: in which runs, and at which points of the sweep alone.

use seedbed_sort::ordered::OrderedSet;

use crate::rows::Check;
use crate::{CheckRole, CheckVerdict, Verdicts};

/// The maximum number of values of one key that are listed.
const VALUES_MAX: usize = 3;

/// How the name of a known flaw ends if some run showed it, and if none did.
const SEEN: &str = ": broken, as expected";
const UNSEEN: &str = ": expected to break";
const PREFIX: &str = "a known flaw that must be seen: ";

/// A known flaw, which must be seen in some run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Flaw<'a> {
    /// The name of the check that it breaks.
    pub name: &'a str,
    /// How often it did, and where.
    pub seen: &'a str,
    /// The command that shows it.
    pub command: Option<&'a str>,
}

impl Flaw<'_> {
    /// Its row in `checks.csv`, where `broken` of `runs` runs have shown it.
    pub fn check(&self, broken: u64, runs: u64) -> Check {
        let command = self.command.map_or_else(String::new, |command| format!(" `{command}`"));
        Check {
            name: format!("{}{}", self.name, if broken > 0 { SEEN } else { UNSEEN }),
            about: format!("{PREFIX}{}{command}", self.seen),
            holds: runs.saturating_sub(broken),
            violated: broken,
        }
    }
}

impl Check {
    /// The known flaw that must break it, if it is there for that.
    pub fn flaw(&self) -> Option<Flaw<'_>> {
        let name = self.name.strip_suffix(SEEN).or(self.name.strip_suffix(UNSEEN))?;
        let seen = self.about.strip_prefix(PREFIX)?;
        let (seen, command) = match seen.split_once(" `") {
            Some((seen, command)) => (seen, command.strip_suffix('`')),
            None => (seen, None),
        };
        Some(Flaw { name, seen, command })
    }

    /// Whether it fails its experiment: it was violated, or it is a known flaw that no run showed.
    pub fn is_unexpected(&self) -> bool {
        self.flaw().is_some() != (self.violated > 0)
    }

    /// Gives a known flaw its true counts. The formats 1 and 2 count the runs that showed it under `holds`, and all runs
    /// under `violated` if none did. Its description has the true counts in all formats.
    pub(crate) fn upgrade(&mut self) {
        let Some(flaw) = self.flaw().filter(|_| self.name.ends_with(SEEN)) else { return };
        let words: Vec<&str> = flaw.seen.split(' ').collect();
        let (broken, runs) = match words[..] {
            ["broken", "in", broken, "of", runs, ..] => (broken, runs),
            ["held", "in", "all", runs, ..] => ("0", runs),
            _ => return,
        };
        if let (Ok(broken), Ok(runs)) = (broken.parse(), runs.parse()) {
            *self = flaw.check(broken, runs);
        }
    }
}

/// What a check came to, over all runs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum CheckResult {
    Held,
    BrokenAsExpected,
    Violated,
    /// A known flaw that no run showed.
    NotBroken,
    /// It has held in some runs, and the others have not judged it.
    PartlyJudged,
    NotJudged,
    NotExercised,
    /// It has reported neither a case nor a violation.
    Uncounted,
    Unchecked,
}

impl CheckResult {
    /// Whether it is as it should be. `None` if nobody can say.
    pub(crate) fn is_right(self) -> Option<bool> {
        match self {
            Self::Held | Self::BrokenAsExpected => Some(true),
            Self::Violated | Self::NotBroken => Some(false),
            Self::PartlyJudged | Self::NotJudged | Self::NotExercised | Self::Uncounted | Self::Unchecked => {
                None
            }
        }
    }
}

impl CheckVerdict {
    pub(crate) fn result(&self) -> CheckResult {
        match self.role {
            CheckRole::Unchecked => CheckResult::Unchecked,
            CheckRole::Expected if self.violated > 0 => CheckResult::BrokenAsExpected,
            CheckRole::Expected => CheckResult::NotBroken,
            _ if self.violated > 0 => CheckResult::Violated,
            _ if self.not_exercised > 0 && self.not_exercised == self.runs() => CheckResult::NotExercised,
            _ if self.held == 0 => CheckResult::NotJudged,
            _ if self.not_judged > 0 => CheckResult::PartlyJudged,
            _ if self.uncounted == self.held => CheckResult::Uncounted,
            _ => CheckResult::Held,
        }
    }

    /// Whether it is no check, but the row of `checks.csv` that fails an experiment because checks were never judged.
    pub(crate) fn is_of_gaps(&self) -> bool {
        ["judged", "strict"].contains(&self.check.as_str())
    }

    /// Whether nobody has asked for it, and nothing is wrong with it. Such checks share their lines.
    pub(crate) fn is_routine(&self) -> bool {
        (self.implied || self.role == CheckRole::Unnamed)
            && matches!(self.result(), CheckResult::Held | CheckResult::NotExercised)
    }
}

/// How many checks came to each result: `7 held, 2 broken as expected`. Other safety checks are counted apart only if one of
/// them needs attention.
pub(crate) fn results(checks: &[Check], verdicts: &Verdicts) -> String {
    let result = |check: &CheckVerdict| (!check.is_of_gaps()).then(|| check.result());
    let named: Vec<CheckResult> =
        verdicts.shown(checks).filter_map(|check| result(&verdicts.of(check))).collect();
    let others: Vec<CheckResult> = verdicts.others().filter_map(result).collect();
    if named.is_empty() || verdicts.others().all(CheckVerdict::is_routine) {
        counted(&[named, others].concat())
    } else {
        format!("{}; other safety checks: {}", counted(&named), counted(&others))
    }
}

fn counted(results: &[CheckResult]) -> String {
    let names = [
        (CheckResult::Held, "held"),
        (CheckResult::BrokenAsExpected, "broken as expected"),
        (CheckResult::Violated, "violated"),
        (CheckResult::NotBroken, "expected to break but unbroken"),
        (CheckResult::PartlyJudged, "not judged in some runs"),
        (CheckResult::NotJudged, "not judged"),
        (CheckResult::NotExercised, "not exercised"),
        (CheckResult::Uncounted, "with no case counted"),
        (CheckResult::Unchecked, "left out"),
    ];
    let counted = names.into_iter().filter_map(|(result, name)| {
        let count = results.iter().filter(|other| **other == result).count();
        (count > 0).then(|| format!("{count} {name}"))
    });
    counted.collect::<Vec<_>>().join(", ")
}

/// Which keys had only some of their values in the runs that broke a check: `, only at flaw = own-value`. Each run is given with
/// its values and whether it did.
pub fn only_at<'a>(names: &[&str], runs: impl Iterator<Item = (Vec<&'a str>, bool)>) -> String {
    let mut values = vec![(OrderedSet::new(), OrderedSet::new()); names.len()];
    for (keys, is_broken) in runs {
        for ((all, broken), key) in values.iter_mut().zip(keys) {
            all.insert(key);
            if is_broken {
                broken.insert(key);
            }
        }
    }
    let narrow = names
        .iter()
        .zip(values)
        .filter(|(_, (all, broken))| broken.len() < all.len() && (1..=VALUES_MAX).contains(&broken.len()));
    let narrow = narrow.map(|(name, (_, broken))| {
        format!("{name} = {}", broken.into_iter().collect::<Vec<_>>().join(" | "))
    });
    let narrow: Vec<String> = narrow.collect();
    if narrow.is_empty() { String::new() } else { format!(", only at {}", narrow.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flaw_reads_as_it_was_written() {
        let seen = "broken in 4 of 40 runs, as expected; see seed 2:";
        let flaw = Flaw { name: "one-value", seen, command: Some("seedbed replay 'a `b`.toml' --seed 2") };
        let check = flaw.check(4, 40);
        assert_eq!((check.holds, check.violated, check.flaw()), (36, 4, Some(flaw)));
        let earlier = Check { about: format!("{PREFIX}broken in 4 of 40 runs"), ..check.clone() };
        assert_eq!(earlier.flaw().and_then(|flaw| flaw.command), None);
        assert_eq!(Check { about: "what must hold".into(), ..check }.flaw(), None);
        assert!(Flaw { command: None, ..flaw }.check(0, 40).is_unexpected());
    }

    #[test]
    fn the_keys_that_matter_are_told() {
        let runs = ["none 3", "none 5", "own-value 3", "own-value 5"].map(|run| run.split(' ').collect());
        let only = |broken: [bool; 4]| only_at(&["flaw", "nodes"], runs.clone().into_iter().zip(broken));
        assert_eq!(only([false, false, true, true]), ", only at flaw = own-value");
        assert_eq!(only([false, false, false, true]), ", only at flaw = own-value, nodes = 5");
        assert_eq!(only([true; 4]), "");
        assert_eq!(only([false; 4]), "");
    }
}

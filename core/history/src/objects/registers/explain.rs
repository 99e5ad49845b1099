//! Puts a cycle of transactions on registers into words.

use super::{Registers, Version};
use crate::Isolation;
use crate::dependencies::{Cycle, Dependency, Grounds, Named};
use crate::objects::Row;
use crate::verdict::Violation;

impl Registers<'_> {
    /// Shows the transactions of a cycle, and after them those whose reads give the order of its versions. No lower level of
    /// isolation may be violated.
    pub(super) fn violation(&self, cycle: &Cycle) -> Violation {
        let mut shown = cycle.transactions();
        let mut has_witness = false;
        let reasons = cycle.reasons(|from, why, to| {
            let Some(version) = self.version_between(from.number, why, to.number) else {
                return String::new();
            };
            let told = self.reason(from, why, to, version);
            let Some(witness) = self.witness(version, to.number).filter(|_| why != Dependency::Read) else {
                return told;
            };
            has_witness = true;
            let place = shown.iter().position(|number| *number == witness).unwrap_or_else(|| {
                shown.push(witness);
                shown.len() - 1
            });
            format!("{told}, as the reads of T{} demand", place + 1)
        });
        let needs_real_time = self.isolation == Isolation::StrictSerializable;
        let why = cycle.why_on(Grounds { has_witness, needs_real_time });
        let rows: Vec<&Row> = shown.into_iter().map(|number| self.row(number)).collect();
        self.all.violation(why, &rows, reasons)
    }

    /// The version by which one transaction comes before another.
    fn version_between(&self, from: u32, why: Dependency, to: u32) -> Option<Version> {
        let reads_of = |number: u32| self.reads.iter().filter(move |read| read.reader == number);
        let earlier: Vec<Version> = match why {
            Dependency::Read => {
                return reads_of(to).find(|read| read.writer == Some(from)).map(|read| read.version);
            }
            Dependency::Anti => reads_of(from).map(|read| read.version).collect(),
            Dependency::Write | Dependency::Time => {
                self.steps(from).iter().filter_map(|step| self.left_by(from, step.key)).collect()
            }
        };
        let overwritten = earlier.into_iter().filter(|version| self.later_than(*version).contains(&to));
        overwritten.min_by_key(|version| self.witness(*version, to))
    }

    /// The transaction without which nobody would know that `writer` has written a later version.
    fn witness(&self, version: Version, writer: u32) -> Option<u32> {
        self.successors.get(&version)?.iter().filter(|it| it.writer == writer).map(|it| it.witness).min()?
    }

    fn reason(&self, from: &Named, why: Dependency, to: &Named, version: Version) -> String {
        let (earlier, later) = (&from.name, &to.name);
        let [key, value] = [version.key, version.value].map(|id| self.all.texts.show(id));
        match why {
            Dependency::Read => format!("{later} read {value} in {key}, which {earlier} had written"),
            Dependency::Anti => format!("{earlier} read {value} in {key}, which {later} overwrote"),
            Dependency::Write | Dependency::Time => {
                format!("{later} overwrote {value} of {earlier} in {key}")
            }
        }
    }
}

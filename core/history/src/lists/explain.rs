//! Judges transactions, and says why each in a cycle comes before the next.

use super::check::{UNREAD, Writers};
use super::{Step, Transactions, What};
use crate::Isolation;
use crate::dependencies::{Dependency, Named};
use crate::verdict::{Assessment, Verdict};

impl Transactions {
    /// Whether the transactions keep their level of isolation, as far as their reads tell. That is strict serializability, unless
    /// the [`Hints`](crate::Hints) of their reader have named another.
    #[must_use]
    pub fn judge(&self) -> Verdict {
        self.assess().verdict
    }

    pub(crate) fn assess(&self) -> Assessment {
        let writers = match self.check_reads() {
            Ok(writers) => writers,
            Err(verdict) => return verdict.into(),
        };
        let (isolation, mut dependencies) = (self.isolation(), self.dependencies(&writers));
        if let Some(cycle) = dependencies.cycle(isolation) {
            let reasons = cycle.reasons(|from, why, to| self.reason(&writers, from, why, to));
            return Verdict::Violation(self.violation(cycle.why(), &cycle.transactions(), reasons)).into();
        }
        // At the other levels, any order that extends the dependencies explains all reads.
        let is_proven = self.odd.is_empty()
            && (isolation != Isolation::SnapshotIsolation || {
                self.guess_order_of_unread(&writers, &mut dependencies);
                dependencies.cycle(isolation).is_none()
            });
        Assessment { is_proven, ..Verdict::Linearizable.into() }
    }

    /// Why one transaction came before another.
    fn reason(&self, writers: &Writers, from: &Named, why: Dependency, to: &Named) -> String {
        let (earlier, later) = (&from.name, &to.name);
        let of_step = |(nth, step): (usize, &Step)| {
            let (list, of) = (&self.lists[step.list as usize], &writers.of[step.list as usize]);
            let key = self.texts.show(list.key);
            let last_of_earlier = |length: u32| {
                let place = of[..length as usize].iter().rposition(|writer| *writer == from.number)?;
                Some(self.texts.show(list.longest[place]))
            };
            let place = match writers.place(self, to.number, nth) {
                UNREAD => of.len() as u32,
                place => place,
            };
            match (why, step.what) {
                (Dependency::Read, What::Read(length)) => Some(format!(
                    "{later} read {} in {key}, which {earlier} had appended",
                    last_of_earlier(length)?
                )),
                (Dependency::Write, What::Append(value)) => {
                    let (value, before) = (self.texts.show(value), last_of_earlier(place)?);
                    Some(format!("{later} appended {value} to {key} after {before} of {earlier}"))
                }
                (Dependency::Anti, What::Append(value)) => {
                    let misses = |read: &Step| read.list == step.list && read.what == What::Read(place);
                    let told = format!(
                        "{earlier} read {key} without {}, which {later} appended",
                        self.texts.show(value)
                    );
                    self.steps(from.number).iter().any(misses).then_some(told)
                }
                _ => None,
            }
        };
        self.steps(to.number).iter().enumerate().find_map(of_step).unwrap_or_default()
    }
}

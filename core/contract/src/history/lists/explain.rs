//! Judges transactions, and says why each in a cycle comes before the next.

use super::check::{UNREAD, Writers};
use super::{Transactions, What, cycle};
use crate::history::record::Fate;
use crate::history::verdict::Verdict;

impl Transactions {
    /// Whether the transactions are strictly serializable, as far as their reads tell.
    #[must_use]
    pub fn judge(&self) -> Verdict {
        let writers = match self.writers() {
            Ok(writers) => writers,
            Err(verdict) => return verdict,
        };
        if let Err(verdict) = self.agree(&writers) {
            return verdict;
        }
        let mut numbers = cycle::find(&self.graph(&writers));
        if numbers.is_empty() {
            return Verdict::Linearizable;
        }
        let first = (0..numbers.len()).min_by_key(|at| numbers[*at]).unwrap_or(0);
        numbers.rotate_left(first);
        let pairs = (0..numbers.len()).map(|at| (at, (at + 1) % numbers.len()));
        let reason = |(from, to): (usize, usize)| {
            let names = (format!("T{}", from + 1), format!("T{}", to + 1));
            format!(
                "{} before {}: {}",
                names.0,
                names.1,
                self.reason(&writers, (numbers[from], &names.0), (numbers[to], &names.1))
            )
        };
        let reasons = pairs.map(reason).collect();
        let why = "each of these must have happened before the next, and the last before the first".into();
        Verdict::Violation(self.violation(why, &numbers, reasons))
    }

    /// Why one transaction came before another.
    fn reason(
        &self,
        writers: &Writers,
        (from, from_name): (u32, &str),
        (to, to_name): (u32, &str),
    ) -> String {
        let element =
            |list: u32, place: u32| self.texts.show(self.lists[list as usize].longest[place as usize]);
        let key = |list: u32| self.texts.show(self.lists[list as usize].key);
        let wrote = |list: u32, place: Option<u32>, number: u32| {
            place.filter(|place| writers.of[list as usize].get(*place as usize) == Some(&number))
        };
        for (nth, step) in self.steps(to).iter().enumerate() {
            let list = step.list;
            match step.what {
                What::Read(length) => {
                    if let Some(place) = wrote(list, length.checked_sub(1), from) {
                        return format!(
                            "{to_name} read {} in {}, which {from_name} had appended",
                            element(list, place),
                            key(list)
                        );
                    }
                }
                What::Append(value) => {
                    let place = writers.place(self, to, nth);
                    let length = writers.of[list as usize].len() as u32;
                    let before = if place == UNREAD { length.checked_sub(1) } else { place.checked_sub(1) };
                    let (value, key) = (self.texts.show(value), key(list));
                    if let Some(before) = wrote(list, before, from) {
                        return format!(
                            "{to_name} appended {value} to {key} behind {} of {from_name}",
                            element(list, before)
                        );
                    }
                    let read =
                        |step: &super::Step| step.list == list && step.what == What::Read(place.min(length));
                    if self.rows[from as usize].fate == Fate::Done && self.steps(from).iter().any(read) {
                        return format!("{from_name} read {key} without {value}, which {to_name} appended");
                    }
                }
                What::Lost => {}
            }
        }
        format!("{from_name} had ended before {to_name} began")
    }
}

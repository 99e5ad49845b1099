//! What must have happened before what.

use super::check::Writers;
use super::{Transactions, What};
use crate::Isolation;
use crate::dependencies::{Dependencies, Dependency, Span};
use crate::record::Fate;

impl Transactions {
    pub(super) fn dependencies(&self, writers: &Writers) -> Dependencies {
        let mut all = Dependencies::among(self.rows.len() as u32);
        let is_done = |number: &u32| self.rows[*number as usize].fate == Fate::Done;
        // Where reads may see failed transactions, an element that was read does not prove that its transaction has succeeded.
        let counts = |number: &u32| self.isolation() > Isolation::ReadUncommitted || is_done(number);
        let mut tails = Vec::with_capacity(self.lists.len());
        for (list, of) in (0..).zip(&writers.of) {
            let tail = Tail { list, junction: all.junction(writers.unread_of(list)) };
            let order = of.iter().copied().filter(counts);
            for (earlier, later) in order.clone().zip(order.clone().skip(1)) {
                all.add(earlier, Dependency::Write, later);
            }
            if let Some(last) = order.clone().next_back() {
                tail.add(&mut all, writers, last, Dependency::Write);
            }
            tails.push(tail);
        }
        for number in (0..self.rows.len() as u32).filter(is_done) {
            for step in self.steps(number) {
                let What::Read(length) = step.what else { continue };
                let of = &writers.of[step.list as usize];
                if let Some(last) = length.checked_sub(1) {
                    all.add(of[last as usize], Dependency::Read, number);
                }
                match of.get(length as usize) {
                    // No cycle with an anti-dependency is forbidden, and lost updates could need one for each pair.
                    _ if self.isolation() < Isolation::SnapshotIsolation => {}
                    Some(writer) => all.add(number, Dependency::Anti, *writer),
                    None => tails[step.list as usize].add(&mut all, writers, number, Dependency::Anti),
                }
            }
        }
        if self.isolation() == Isolation::StrictSerializable {
            all.add_real_time(self.rows.iter().map(|row| Span {
                call: row.call,
                end: row.end,
                fate: row.fate,
            }));
        }
        all
    }

    /// Puts the appends that nobody has read in the order of their answers. The history allows this order, and does not prove it.
    pub(super) fn guess_order_of_unread(&self, writers: &Writers, all: &mut Dependencies) {
        for list in 0..self.lists.len() as u32 {
            let mut unread: Vec<u32> = writers.unread_of(list).collect();
            // Those whose earlier appends were read come first.
            let last_read = writers.of[list as usize].last();
            unread.sort_by_key(|number| (Some(number) != last_read, self.rows[*number as usize].end));
            unread.windows(2).for_each(|pair| all.add(pair[0], Dependency::Write, pair[1]));
        }
    }
}

/// The end of a list. After it come the appends that nobody has read.
struct Tail {
    list: u32,
    junction: u32,
}

impl Tail {
    /// A transaction comes before all those appends, except its own.
    fn add(&self, all: &mut Dependencies, writers: &Writers, number: u32, why: Dependency) {
        if writers.unread.binary_search(&(self.list, number)).is_ok() {
            writers.unread_of(self.list).for_each(|writer| all.add(number, why, writer));
        } else {
            all.add(number, why, self.junction);
        }
    }
}

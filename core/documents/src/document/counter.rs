//! Counters: what they show, and the registers that a write of one makes. All amounts are in millionths.
//!
//! A plain number replaces all additions that its write has seen, and no others. So each writer keeps the *total* of its additions,
//! and the number is stored as an *offset* from the sum of the totals. Of concurrent offsets, the latest wins. No value covers a total:
//! a later number may yet arrive that has subtracted it, or that has not seen it.
//!
//! A counter may have no offset: it has begun with an addition, or a removal has replaced the offset. It then shows the sum of its
//! *contributions*. These are covered like any other register, so that a removed counter begins at zero again.
//!
//! Totals belong to one creation of the document. If deletions win, its epoch sees to that. If updates win, a tombstone keeps its totals
//! for a concurrent update, and they would return into a document that another replica has created after removing that tombstone. So
//! such a state names its latest creation, and a merge drops the totals of earlier ones. A number that was written for an earlier
//! creation stays, and has seen none of the present totals.

use std::ops::Range;

use super::super::{FieldKind, Pointer, Refusal, Stamp};
use super::patch::{Write, operations};
use super::register::{Content, Register};
use super::{DocumentState, Parts, fixed, render};

/// Whether a total or an offset is so small that no sum of them overflows. A state has far fewer than 2^30 registers.
pub(super) const fn is_in_range(amount: i128) -> bool {
    amount.unsigned_abs() < 1 << 96
}

fn sum_of_totals(own: &[Register<'_>]) -> i128 {
    own.iter().map(|register| if let Content::Total(total) = register.content { total } else { 0 }).sum()
}

pub(super) fn offset(own: &[Register<'_>]) -> Option<i128> {
    own.iter().find_map(|register| {
        if let Content::Offset { number, seen } = register.content {
            Some(i128::from(number) - seen)
        } else {
            None
        }
    })
}

/// The value of a counter with these registers at its path.
pub(super) fn value(own: &[Register<'_>]) -> i128 {
    if let Some(offset) = offset(own) {
        return offset + sum_of_totals(own);
    }
    let begins_at_number = own.iter().any(|register| register.content == Content::Set);
    let contributions = own.iter().map(|register| match &register.content {
        Content::Contribution(sum) => i128::from(*sum),
        Content::Leaf(text) if begins_at_number => fixed::read(text).map_or(0, i128::from),
        _ => 0,
    });
    contributions.sum()
}

impl DocumentState {
    /// The path and the stamp of each total beside an offset. A concurrent number has not defeated the additions in such a total.
    pub(crate) fn counted_totals(&self) -> Vec<(Pointer, Stamp)> {
        let registers = self.parts().registers;
        let counters =
            registers.chunk_by(|one, next| one.path == next.path).filter(|own| offset(own).is_some());
        let totals = counters.flatten().filter(|register| register.is_total());
        totals.map(|total| (Pointer::from_path(&total.path), total.stamp)).collect()
    }
}

impl Parts<'_> {
    /// Drops the totals from before a creation, unless the state knows that one or a later one.
    pub(super) fn begin_totals(&mut self, created: Stamp) {
        if created <= self.created {
            return;
        }
        self.created = created;
        self.registers.retain(|register| !register.is_total());
        for register in &mut self.registers {
            if let Content::Offset { seen, .. } = &mut register.content {
                *seen = 0;
            }
        }
    }

    /// Whether the state has anything that only the readers of totals read.
    pub(super) fn has_totals(&self) -> bool {
        let is_of_totals =
            |it: &Register<'_>| matches!(it.content, Content::Total(_) | Content::Offset { .. });
        self.created != Stamp::ZERO || self.registers.iter().any(is_of_totals)
    }
}

impl Write<'_, '_> {
    /// Writes a number or `$add` to a counter.
    pub(super) fn counter(&mut self, path: &str, at: Range<usize>, text: &str) -> Result<(), Refusal> {
        let wrong = || Refusal::WrongKind { path: Pointer::from_path(path), kind: FieldKind::Counter };
        let overflow = || Refusal::CounterOverflow(Pointer::from_path(path));
        // Unlike `at`, this has the totals even if the write replaces an object above them.
        let stored_at = render::at(self.stored, path);
        let (stored, own) = (&self.stored[stored_at.clone()], &self.before[at.clone()]);
        // A state with totals proves that all members read them.
        let has_totals =
            self.may_begin_totals || offset(stored).is_some() || stored.iter().any(Register::is_total);
        let plain = self.plain_start(&at, FieldKind::Counter);
        let added = if text.starts_with('{') {
            plain.map_err(|()| wrong())?;
            operations(text, ["$add"]).and_then(|[number]| fixed::read(number?)).ok_or_else(wrong)?.into()
        } else {
            let number = fixed::read(text).ok_or_else(wrong)?;
            if has_totals {
                let seen = Some(sum_of_totals(stored)).filter(|it| is_in_range(*it)).ok_or_else(overflow)?;
                self.put(path, Content::Offset { number, seen });
                return Ok(());
            }
            i128::from(number)
                - plain.ok().flatten().and_then(fixed::read).map_or_else(|| value(own), i128::from)
        };
        if has_totals {
            let total = added
                + self.take_own_sum(stored_at, self.stored, |content| {
                    if let Content::Total(total) = *content { Some(total) } else { None }
                });
            if !is_in_range(total) || offset(own).is_some() && i64::try_from(value(own) + added).is_err() {
                return Err(overflow());
            }
            self.put(path, Content::Total(total));
        }
        // The number stays in its register. As a contribution, it would count once for each replica that continues from it.
        if matches!(plain, Ok(Some(_))) {
            self.put(path, Content::Set);
        }
        let contribution = added
            + self.take_own_sum(at, self.before, |content| {
                if let Content::Contribution(sum) = *content { Some(sum.into()) } else { None }
            });
        self.put(path, Content::Contribution(i64::try_from(contribution).map_err(|_| overflow())?));
        Ok(())
    }

    /// The amount that the writer's next register continues. A patch also takes over those of the replica's earlier lives if it has
    /// all their writes, so that a counter does not grow with each start.
    fn take_own_sum(
        &mut self,
        at: Range<usize>,
        registers: &[Register<'_>],
        amount: fn(&Content<'_>) -> Option<i128>,
    ) -> i128 {
        let writer = self.stamp.writer;
        let mut sum = 0;
        for nth in at {
            let Register { stamp, content, .. } = &registers[nth];
            let Some(amount) = amount(content) else { continue };
            if stamp.writer == writer {
                sum += amount;
            } else if self.has_past && !self.null_is_value && stamp.writer.node() == writer.node() {
                sum += amount;
                self.dropped.insert(nth);
            }
        }
        sum
    }
}

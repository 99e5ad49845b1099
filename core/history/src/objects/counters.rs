//! Counters. If some reads are final, the counter may be eventually consistent, and only those are judged. Otherwise each read must
//! lie between the minimum and the maximum sum of its time.

use std::ops::RangeInclusive;

use super::{Act, Operations, Row};
use crate::record::Fate;
use crate::verdict::Verdict;

/// The maximum number of steps that the sums of one history may take.
const STEPS_MAX: usize = 200_000_000;
/// The maximum number of ranges of possible sums. If they do not merge, each addition doubles them.
const RANGES_MAX: usize = 1 << 20;

/// An addition that has not failed.
#[derive(Clone, Copy)]
struct Addition {
    call: u64,
    /// The greatest number, if nobody has acknowledged it.
    end: u64,
    delta: i128,
}

pub(super) fn check(all: &Operations) -> Result<(), Verdict> {
    let has_final_reads = all.rows.iter().any(|row| row.is_final && !matches!(row.act, Act::Add(_)));
    let (mut steps, mut unread) = (STEPS_MAX, None);
    for (key, rows) in all.by_key() {
        let mut is_judged = false;
        let addition = |row: &&Row| {
            let Act::Add(delta) = row.act else { return None };
            let addition = Addition { call: row.call, end: row.end, delta: delta.as_number()?.into() };
            (row.fate != Fate::Failed).then_some(addition)
        };
        let additions: Vec<Addition> = rows.iter().filter_map(addition).collect();
        let (begun, acknowledged) =
            (Totals::new(&additions, |it| it.call), Totals::new(&additions, |it| it.end));
        for row in rows.iter().filter(|row| row.is_final == has_final_reads) {
            let Act::ReadCounter(count) = row.act else { continue };
            let (possible, certain) = (begun.before(row.end + 1), acknowledged.before(row.call));
            let bounds = certain.gains + possible.losses..=possible.gains + certain.losses;
            let count = i128::from(count);
            if !bounds.contains(&count) || row.is_final && !is_sum(&additions, row, count, &mut steps)? {
                let allowed = match bounds.into_inner() {
                    (least, greatest) if least == greatest => format!("add up to {least}"),
                    (least, greatest) => format!("allow only some of the sums from {least} to {greatest}"),
                };
                return Err(all.wrong(
                    format!("wrong-sum: the additions {allowed}, and a read has returned {count}"),
                    &[row],
                ));
            }
            is_judged = true;
        }
        unread = unread.or((!is_judged).then_some(key));
    }
    let Some(key) = unread else { return Ok(()) };
    let which = if has_final_reads { "final read" } else { "read" };
    Err(Verdict::Undecided { why: format!("no {which}{} has succeeded", all.of_key(key)) })
}

/// The sums of the positive and of the negative deltas.
#[derive(Clone, Copy, Default)]
struct Total {
    gains: i128,
    losses: i128,
}

/// The total after each of the times of additions.
struct Totals(Vec<(u64, Total)>);

impl Totals {
    fn new(additions: &[Addition], time: fn(&Addition) -> u64) -> Self {
        let mut sorted = additions.to_vec();
        sorted.sort_by_key(time);
        let mut total = Total::default();
        let add = |addition: &Addition| {
            total.gains += addition.delta.max(0);
            total.losses += addition.delta.min(0);
            (time(addition), total)
        };
        Self(sorted.iter().map(add).collect())
    }

    fn before(&self, time: u64) -> Total {
        let count = self.0.partition_point(|(at, _)| *at < time);
        count.checked_sub(1).map_or_else(Total::default, |last| self.0[last].1)
    }
}

/// Whether a count is the sum of all additions that were acknowledged before a read, and of some others that had begun.
fn is_sum(additions: &[Addition], read: &Row, count: i128, steps: &mut usize) -> Result<bool, Verdict> {
    let mut sums: Vec<RangeInclusive<i128>> = vec![RangeInclusive::new(0, 0)];
    let mut certain = 0;
    for addition in additions.iter().filter(|addition| addition.call <= read.end) {
        let too_many =
            || Verdict::Undecided { why: "the additions without an answer allow too many sums".into() };
        if addition.end < read.call {
            *steps = steps.checked_sub(1).ok_or_else(too_many)?;
            certain += addition.delta;
            continue;
        }
        *steps = steps.checked_sub(sums.len()).filter(|_| sums.len() <= RANGES_MAX).ok_or_else(too_many)?;
        let shifted: Vec<_> =
            sums.iter().map(|it| it.start() + addition.delta..=it.end() + addition.delta).collect();
        sums.extend(shifted);
        sums.sort_by_key(|range| *range.start());
        sums.dedup_by(|next, range| {
            let touches = *next.start() <= range.end() + 1;
            if touches {
                *range = *range.start()..=*range.end().max(next.end());
            }
            touches
        });
    }
    Ok(sums.iter().any(|range| range.contains(&(count - certain))))
}

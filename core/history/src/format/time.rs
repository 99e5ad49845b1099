//! The times of events, and of whole operations.

use super::data::Item;
use super::event::{Event, Stage};
use super::meaning::{Decimal, integer, whole};
use crate::record::{Clock, DECIMALS, NONE, ONE};

/// The times of a history, as they are read.
#[derive(Clone, Debug, Default)]
pub(super) struct Times {
    events: u64,
    /// The field `time` of each event, in nanoseconds; and the field `index` of events without a time.
    nanos: Stamps,
    indexes: Stamps,
    /// Whether some time has a fraction. Then all are seconds.
    is_in_seconds: bool,
    /// Of each operation that came as a whole: call and return, multiplied by [`ONE`].
    spans: Vec<[i128; 2]>,
    /// Whether some of them has the field `return`.
    has_returns: bool,
}

/// A field that numbers the events.
#[derive(Clone, Debug, Default)]
struct Stamps {
    /// Of each event up to the last that has the field. An event without it has the number before.
    all: Vec<u64>,
    /// How many events of clients have the field, and how many lack it.
    present: u64,
    missing: u64,
    /// The number of the latest event of a client that has one.
    last: u64,
    /// The first line at which the numbers of clients' events fall.
    falls_at: Option<u64>,
}

/// Another order of the events than that of the file.
#[derive(Debug)]
pub(super) struct OtherOrder {
    /// The field that tells it, and the first line that is out of order.
    pub(super) field: &'static str,
    pub(super) line: u64,
    /// The place of each event in this order.
    pub(super) places: Vec<u64>,
}

/// An operation that has not returned.
const NEVER: i128 = i128::MAX;
const NANOS_PER_SECOND: u64 = 1_000_000_000;

impl Times {
    /// Another event. Returns its number.
    pub(super) fn event(&mut self, event: &Event<'_>, line: u64, is_of_client: bool) -> Result<u64, String> {
        let number = self.events;
        self.events += 1;
        if is_of_client && event.call.is_none() {
            let nanos = event.time.map(|time| self.nanos(time)).transpose()?;
            self.nanos.add(number, nanos, line);
            let index = event.index.filter(|_| nanos.is_none()).and_then(whole);
            self.indexes.add(number, index.and_then(|index| index.try_into().ok()), line);
        }
        Ok(number)
    }

    /// The time of an event: nanoseconds as long as all are whole numbers, and else seconds.
    fn nanos(&mut self, item: Item<'_>) -> Result<u64, String> {
        if let Some(nanos) = integer(item).filter(|_| !self.is_in_seconds) {
            return Ok(nanos.max(0) as u64);
        }
        if !std::mem::replace(&mut self.is_in_seconds, true) {
            for time in self.nanos.all.iter_mut().chain([&mut self.nanos.last]) {
                *time = time.saturating_mul(NANOS_PER_SECOND);
            }
        }
        let nanos = decimal(item)? / (ONE / i128::from(NANOS_PER_SECOND));
        Ok(nanos.clamp(0, u64::MAX.into()) as u64)
    }

    /// Notes the times of an operation that comes as a whole, after `before` others. Says whether it does.
    pub(super) fn span(&mut self, event: &Event<'_>, stage: Stage, before: usize) -> Result<bool, String> {
        let end = event.end.and_then(Item::some);
        let Some(call) = event.call else {
            let is_event = self.spans.is_empty() && end.is_none();
            return if is_event { Ok(false) } else { Err("this operation has no `call`".into()) };
        };
        if self.spans.len() < before {
            return Err("this operation has its own times, and events before it do not".into());
        }
        let (call, end) = (decimal(call)?, end.map(decimal).transpose()?);
        match (stage, end) {
            (Stage::Call, _) => {
                return Err("an operation with `call` is whole: its type is not invoke".into());
            }
            (Stage::Done | Stage::Refused, None) => {
                return Err("this operation has an answer, and so it needs `return`".into());
            }
            (_, Some(end)) if end < call => return Err("this operation returns before its call".into()),
            _ => {}
        }
        self.has_returns |= event.end.is_some();
        self.spans.push([call, end.filter(|_| stage != Stage::Unknown).unwrap_or(NEVER)]);
        Ok(true)
    }

    pub(super) fn has_whole_operations(&self) -> bool {
        !self.spans.is_empty()
    }

    /// Whether the operations are whole, and none says when it returned, or that it did not.
    pub(super) fn lacks_returns(&self) -> bool {
        self.has_whole_operations() && !self.has_returns
    }

    /// The order that the times or the indexes tell, if all events have them, and the file is in another order.
    pub(super) fn other_order(&self) -> Option<OtherOrder> {
        let (field, stamps) =
            if self.nanos.present > 0 { ("time", &self.nanos) } else { ("index", &self.indexes) };
        let line = stamps.falls_at.filter(|_| stamps.missing == 0)?;
        let mut events: Vec<usize> = (0..stamps.all.len()).collect();
        events.sort_by_key(|event| stamps.all[*event]);
        let mut places = vec![0; events.len()];
        for (place, event) in (0..).zip(events) {
            places[event] = place;
        }
        Some(OtherOrder { field, line, places })
    }

    /// The clock of the history. If the operations are whole, also the call and the return of each by this clock.
    pub(super) fn finish(self) -> (Clock, Vec<[u64; 2]>) {
        if self.spans.is_empty() {
            let mut nanos = self.nanos.all;
            let Some(&last) = nanos.last() else { return (Clock::Events, Vec::new()) };
            nanos.resize(self.events as usize, last);
            return (Clock::Timed(nanos), Vec::new());
        }
        let mut times: Vec<i128> =
            self.spans.iter().flatten().copied().filter(|time| *time != NEVER).collect();
        times.sort_unstable();
        times.dedup();
        let place = |time: i128| times.binary_search(&time).map_or(NONE, |place| place as u64);
        let spans = self.spans.iter().map(|span| span.map(place)).collect();
        (Clock::Plain(times), spans)
    }
}

impl Stamps {
    fn add(&mut self, event: u64, stamp: Option<u64>, line: u64) {
        let Some(stamp) = stamp else {
            self.missing += 1;
            return;
        };
        if stamp < self.last {
            self.falls_at.get_or_insert(line);
        }
        self.all.resize(event as usize, self.last);
        self.all.push(stamp);
        self.last = stamp;
        self.present += 1;
    }
}

/// A number with or without a fraction, multiplied by [`ONE`].
fn decimal(item: Item<'_>) -> Result<i128, String> {
    if let Some(whole) = integer(item) {
        return Ok(i128::from(whole) * ONE);
    }
    let time = str::from_utf8(item.bytes()).ok().and_then(read_decimal);
    time.ok_or_else(|| {
        format!("a time must be a number between 1e-18 and 1e20, or 0, and not {}", item.written())
    })
}

fn read_decimal(text: &str) -> Option<i128> {
    let Decimal { is_negative, digits, exponent } = Decimal::read(text)?;
    if digits.is_empty() {
        return Some(0);
    }
    let shift = exponent + DECIMALS as i64;
    let kept = digits.len().checked_sub(shift.min(0).unsigned_abs() as usize)?;
    let power = 10_i128.checked_pow(shift.max(0).try_into().ok()?)?;
    let time = digits[..kept].parse::<i128>().ok()?.checked_mul(power)?;
    Some(if is_negative { -time } else { time })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_keep_eighteen_digits_behind_the_point() {
        for (text, time) in [
            ("12", Some(12 * ONE)),
            ("-1.5", Some(-3 * ONE / 2)),
            ("1.0000000000000000019", Some(ONE + 1)),
            ("1.25e3", Some(1250 * ONE)),
            ("5e-16", Some(500)),
            ("0.0", Some(0)),
            ("", None),
            ("1.2.3", None),
            ("x", None),
            ("1e99", None),
            ("1e-19", None),
        ] {
            assert_eq!(read_decimal(text), time, "{text}");
        }
    }
}

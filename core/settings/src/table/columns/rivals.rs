//! A second look at the column that was chosen. One word of a title proves little: `request_time` is a duration, and
//! `response_code` is not a time at all. So the values, and the other columns, must agree.

use super::super::unit::has_any;
use super::super::{Table, TableError, Unit, Wanted, is_no_time, words};
use super::{Body, COUNTERS, Facts};

/// Words of titles for how long something took.
const DURATIONS: [&str; 25] = [
    "request",
    "response",
    "upstream",
    "service",
    "processing",
    "exec",
    "execution",
    "run",
    "runtime",
    "cpu",
    "wait",
    "waiting",
    "queue",
    "taken",
    "total",
    "duration",
    "elapsed",
    "latency",
    "delay",
    "rtt",
    "inter",
    "interarrival",
    "iat",
    "gap",
    "delta",
];
/// Words of titles that leave no doubt that numbers are points in time, in whatever order.
const ARRIVALS: [&str; 10] = [
    "submit",
    "submitted",
    "submission",
    "arrival",
    "arrivals",
    "arrived",
    "start",
    "timestamp",
    "ts",
    "ankunft",
];
/// Words that make a time between arrivals of one of those.
const GAPS: [&str; 5] = ["inter", "gap", "delta", "delay", "interval"];
/// Words of titles for a later moment than an arrival.
const ENDS: [&str; 10] = [
    "end",
    "ended",
    "finish",
    "finished",
    "completion",
    "completed",
    "stop",
    "updated",
    "modified",
    "expires",
];
/// Words of titles for the time within the day of another column.
const PARTS_OF_DAYS: [&str; 8] = ["time", "offset", "hour", "minute", "second", "seconds", "zeit", "uhrzeit"];
/// Words that make something else than a duration of `response` or `ping`.
const PROPERTIES: [&str; 10] =
    ["code", "status", "size", "bytes", "length", "id", "seq", "count", "loss", "timestamp"];

/// Whether a title such as `response_code` names something else than the duration of its first word.
pub(super) fn is_property(title: &str) -> bool {
    matches!(words(title)[..], [_, last] if has_any(&[last], &PROPERTIES))
}

impl Facts {
    /// Whether the values are dates, or as large as times since 1970.
    const fn is_calendar(&self) -> bool {
        self.moments > self.texts + self.numbers || self.is_epoch
    }

    /// A log has its lines in the order of their ends, so its times of arrival may step back a little.
    const fn rises(&self) -> bool {
        const TREND_ROWS_MIN: usize = 5;
        const UP_PER_DOWN: f64 = 3.0;
        self.varies && (self.climbs || self.numbers >= TREND_ROWS_MIN && self.up >= UP_PER_DOWN * self.down)
    }
}

impl Table<'_> {
    /// The chosen column, or the one that is plainly meant instead. `all` are the facts of the candidates.
    pub(super) fn reconsider(
        &self,
        body: &Body,
        wanted: &Wanted<'_>,
        all: &[Facts],
        column: usize,
    ) -> Result<usize, TableError> {
        let chosen =
            all.iter().find(|facts| facts.column == column).expect("the choice is among the candidates");
        let is_rival = |facts: &&Facts| {
            let title = body.title(facts.column);
            let is_other =
                is_no_time(title) || has_any(&words(title), &COUNTERS) || facts.counts && title.is_empty();
            facts.column != column && facts.numbers + facts.moments > facts.texts && !is_other
        };
        let rivals: Vec<&Facts> = all.iter().filter(is_rival).collect();
        let settled = if wanted.is_moment {
            self.column_of_moments(body, wanted, chosen, &rivals)
        } else {
            (!is_property(body.title(column)) || rivals.is_empty()).then_some(column)
        };
        settled.ok_or_else(|| {
            const NAMED_MAX: usize = 10;
            let name = body.name(column);
            let others: Vec<String> =
                rivals.iter().take(NAMED_MAX).map(|facts| body.name(facts.column)).collect();
            let advice = match others.as_slice() {
                [] => String::new(),
                others => format!(", or name another one (found {})", others.join(", ")),
            };
            let what = if wanted.is_moment { "the times of arrival" } else { wanted.what };
            let problem = format!(
                "the column {name} does not seem to hold {what}: say `column = {name}` if it does{advice}"
            );
            self.wrong(body.first.saturating_sub(1), column, problem)
        })
    }

    /// `None` if the user must decide.
    fn column_of_moments(
        &self,
        body: &Body,
        wanted: &Wanted<'_>,
        chosen: &Facts,
        rivals: &[&Facts],
    ) -> Option<usize> {
        let says = |facts: &Facts, known: &[&str]| has_any(&words(body.title(facts.column)), known);
        let lacks_clock = |facts: &Facts| facts.is_day() && self.halves(body, facts.column).is_none();
        // Large numbers in no order may be keys or addresses.
        let is_clock = |facts: &&Facts| {
            facts.is_calendar() && (facts.climbs || says(facts, &ARRIVALS) || says(facts, wanted.words))
        };
        let clocks: Vec<&Facts> = rivals.iter().copied().filter(is_clock).collect();
        if chosen.is_calendar() {
            let has_better = |facts: &&Facts| facts.is_calendar() || says(facts, &ARRIVALS);
            let is_within_day = |facts: &&Facts| says(facts, &PARTS_OF_DAYS) && !says(facts, &DURATIONS);
            let is_doubtful = (says(chosen, &ENDS) || lacks_clock(chosen)) && rivals.iter().any(has_better)
                || lacks_clock(chosen) && rivals.iter().any(is_within_day);
            return (!is_doubtful).then_some(chosen.column);
        }
        let title = words(body.title(chosen.column));
        let is_plain = !title.is_empty()
            && title.iter().all(|word| has_any(&[word], wanted.words) || Unit::named(word).is_some());
        if says(chosen, &ARRIVALS) && !says(chosen, &GAPS) || is_plain && chosen.rises() {
            return Some(chosen.column);
        }
        let is_duration = says(chosen, &DURATIONS) || says(chosen, &GAPS);
        match clocks[..] {
            [] => {}
            // Such a date is that of the object, and not of the request.
            [only] if chosen.rises() && says(only, &["modified", "expires"]) => {}
            [only] if (is_duration || !chosen.rises()) && !lacks_clock(only) && !says(only, &ENDS) => {
                return Some(only.column);
            }
            _ => return None,
        }
        let has_better = rivals.iter().any(|facts| facts.rises() && !facts.counts || says(facts, &ARRIVALS));
        let is_doubtful = if chosen.rises() {
            (is_duration || says(chosen, &ENDS)) && has_better
        } else {
            // A constant, such as a status, never goes back either.
            let is_constant =
                !chosen.varies && !is_plain && rivals.iter().any(|facts| facts.varies && !facts.counts);
            is_duration || has_better || is_constant
        };
        (!is_doubtful).then_some(chosen.column)
    }
}

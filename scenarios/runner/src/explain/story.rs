//! Tells an incident in a few sentences.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seedbed_contract::Duration;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};

use super::causes::Reason;
use super::event::{DeedKind, Event, Sort};
use super::trace::{Trace, cut};
use crate::hunt::Failure;

/// With the sentence on the violation, that makes ten.
const CAUSES_MAX: usize = 9;
/// So many faults are told, however many there are, so that the steps keep some room.
const FAULTS_MAX: usize = 4;
const DEEDS_MAX: usize = 3;
const VALUE_MAX: usize = 90;
const VIOLATION_MAX: usize = 400;

/// One sentence of the story.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Sentence {
    pub(super) text: String,
    /// The index of its event among those of the trace.
    event: Option<usize>,
}

/// A time, to the microsecond.
fn time(nanos: u64) -> Duration {
    Duration::from_micros(nanos / 1000)
}

/// `a`, `a and b`, or `a, b, and c`.
fn enumeration(parts: &[String]) -> String {
    match parts {
        [] => String::new(),
        [only] => only.clone(),
        [first, second] => format!("{first}, and {second}"),
        [earlier @ .., last] => format!("{}, and {last}", earlier.join(", ")),
    }
}

fn of_step(event: &Event) -> String {
    let value = cut(event.text.clone(), VALUE_MAX);
    let mut parts = vec![match (&event.sort, event.from) {
        (_, Some(from)) => format!("gets {value} from n{from}"),
        (Sort::Timer, _) => format!("handles the timer {value}"),
        (Sort::Command, _) => format!("gets the command {value}"),
        (Sort::Sync, _) => format!("ends a sync, which {value}"),
        _ if event.kind == "Start" => "starts".into(),
        _ => format!("gets {value}"),
    }];
    // Replies and early messages say the most, and losses the least.
    let rank = |kind| {
        [DeedKind::Reply, DeedKind::Role, DeedKind::Write, DeedKind::Early, DeedKind::Notice]
            .iter()
            .position(|it| *it == kind)
    };
    let mut deeds: Vec<_> = event.deeds.iter().enumerate().collect();
    deeds.cold_sort_by_key(|(_, deed)| rank(deed.kind).unwrap_or(usize::MAX));
    deeds.dedup_by_key(|(_, deed)| deed.kind);
    deeds.truncate(DEEDS_MAX);
    deeds.cold_sort_by_key(|(place, _)| *place);
    parts.extend(deeds.into_iter().map(|(_, deed)| cut(deed.text.clone(), VALUE_MAX)));
    format!("n{} {}", event.node, enumeration(&parts))
}

fn of_fault(events: &[Event], index: usize) -> String {
    let event = &events[index];
    let is_two_way = events.get(index + 1).is_some_and(|next| is_way_back(event, next));
    let ways = if is_two_way { ", as are those back" } else { "" };
    // Both directions of a link end together.
    let end = events[index..].iter().find(|later| later.sort == Sort::Fault && later.origin == Some(index));
    let until = match end {
        Some(end) if event.text == "crash" => format!("; it starts again at {}", time(end.at)),
        Some(end) => format!(", until {}", time(end.at)),
        None => String::new(),
    };
    format!("{}{ways}{until}", event.told)
}

/// Whether the second event cuts the links of the first one in the other direction.
fn is_way_back(first: &Event, second: &Event) -> bool {
    let ends = |event: &'_ Event| {
        Some(event.text.strip_prefix("cut from ")?.split_once(" to "))
            .flatten()
            .map(|(a, b)| (a.to_owned(), b.to_owned()))
    };
    first.at == second.at
        && ends(first).zip(ends(second)).is_some_and(|(there, back)| there.0 == back.1 && there.1 == back.0)
}

/// The most important causes in their order, and then the violation.
pub(super) fn tell(trace: &Trace, causes: BTreeMap<usize, Reason>, failure: &Failure) -> Vec<Sentence> {
    let events = &trace.events;
    let is_told_elsewhere = |index: usize| {
        let event = &events[index];
        event.sort == Sort::Fault
            && (event.told.is_empty() || index > 0 && is_way_back(&events[index - 1], event))
    };
    let mut chosen: Vec<(usize, Reason)> =
        causes.into_iter().filter(|(index, _)| !is_told_elsewhere(*index)).collect();
    chosen.cold_sort_by_key(|(index, reason)| (*reason, Reverse(*index)));
    let mut faults = 0;
    chosen.retain(|(_, reason)| {
        faults += usize::from(*reason == Reason::Fault);
        *reason != Reason::Fault || faults <= FAULTS_MAX
    });
    chosen.truncate(CAUSES_MAX);
    chosen.cold_sort();
    let sentence = |(index, _): (usize, Reason)| {
        let event = &events[index];
        let what = if event.sort == Sort::Fault { of_fault(events, index) } else { of_step(event) };
        Sentence { text: format!("At {}, {what}.", time(event.at)), event: Some(index) }
    };
    let message =
        cut(failure.message.lines().next().unwrap_or_default().trim_end_matches('.').into(), VIOLATION_MAX);
    let event = trace.focus.and_then(|focus| focus.checked_sub(trace.first));
    let last = Sentence { text: format!("This violates {}: {message}.", failure.check), event };
    chosen.into_iter().map(sentence).chain([last]).collect()
}

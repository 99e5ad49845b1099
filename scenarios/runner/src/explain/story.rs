//! Tells an incident in a few sentences.

use std::cmp::Reverse;

use seedbed_contract::Duration;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_sim::network::Disturbance;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};

use super::causes::Reason;
use super::event::{Deed, DeedKind, Event, FaultShape, Sort};
use super::position::{self, Claimed};
use super::trace::Trace;
use crate::common::text::cut;
use crate::hunt::Failure;

/// With the sentence on the violation, that makes ten. The history of a position takes some of their room.
const CAUSES_MAX: usize = 9;
/// Maximum number of faults that are told, however many there are, so that the steps keep some room.
const FAULTS_MAX: usize = 4;
const DEEDS_MAX: usize = 3;
const VALUE_MAX: usize = 90;
/// Maximum number of receivers of a lost message that are named.
const RECEIVERS_MAX: usize = 4;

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

/// The clause of a deed. That of a lost message names all receivers of the step that miss it for the same reason.
fn of_deed(deed: &Deed, event: &Event, is_witness: impl Fn(usize) -> bool) -> String {
    let Some(lost) = &deed.lost else { return cut(deed.text.clone(), VALUE_MAX) };
    let mut receivers: Vec<usize> =
        event.deeds.iter().filter(|it| it.lost == deed.lost).filter_map(|it| it.to).collect();
    receivers.cold_sort_by_key(|node| (!is_witness(*node), *node));
    receivers.dedup();
    let mut names: Vec<String> =
        receivers.iter().take(RECEIVERS_MAX).map(|node| format!("n{node}")).collect();
    if receivers.len() > RECEIVERS_MAX {
        names.push(format!("{} more", receivers.len() - RECEIVERS_MAX));
    }
    lost.told(&if names.len() == 2 { names.join(" and ") } else { enumeration(&names) }, VALUE_MAX)
}

/// `witnesses` are the nodes at which the violation shows.
fn of_step(event: &Event, witnesses: &OrderedSet<usize>) -> String {
    let value = cut(event.text.clone(), VALUE_MAX);
    let mut parts = vec![match (&event.sort, event.from) {
        (_, Some(from)) => format!("gets {value} from n{from}"),
        (Sort::Timer, _) if event.is_internal => "continues".into(),
        (Sort::Timer, _) => format!("handles the timer {value}"),
        (Sort::Command, _) => format!("gets the command {value}"),
        (Sort::Sync, _) => format!("ends a sync, which {value}"),
        _ if event.kind == "Start" => "starts".into(),
        _ => format!("gets {value}"),
    }];
    // Replies and early messages say most, and losses least.
    let rank = |kind| {
        [DeedKind::Reply, DeedKind::Role, DeedKind::Write, DeedKind::Early, DeedKind::Notice]
            .iter()
            .position(|it| *it == kind)
    };
    let is_witness = |node| witnesses.contains(&node);
    let mut deeds: Vec<_> = event.deeds.iter().enumerate().collect();
    deeds.cold_sort_by_key(|(_, deed)| {
        (rank(deed.kind).unwrap_or(usize::MAX), !deed.to.is_some_and(is_witness))
    });
    deeds.dedup_by_key(|(_, deed)| deed.kind);
    deeds.truncate(DEEDS_MAX);
    deeds.cold_sort_by_key(|(place, _)| *place);
    parts.extend(deeds.into_iter().map(|(_, deed)| of_deed(deed, event, is_witness)));
    if event.sort == Sort::Timer && event.is_internal && parts.len() > 1 {
        parts.remove(0);
    }
    format!("n{} {}", event.node, enumeration(&parts))
}

fn of_fault(trace: &Trace, index: usize) -> String {
    let event = &trace.events[index];
    let is_two_way = trace.events.get(index + 1).is_some_and(|next| is_way_back(event, next));
    let ways = match event.fault {
        _ if !is_two_way => "",
        FaultShape::Links { how: Disturbance::Cut, .. } => ", as are those back",
        _ => ", as do those back",
    };
    let until = match event.ends_at {
        _ if event.fault == FaultShape::SelfContained => String::new(),
        Some(end) if event.is_stop() => format!("; it starts again at {}", time(end)),
        Some(end) if trace.healing.is_some_and(|healing| healing.at == end) => {
            format!(", until the run heals at {}", time(end))
        }
        Some(end) => format!(", until {}", time(end)),
        None if event.is_stop() && trace.healing.is_some() => "; it stays down".into(),
        None => String::new(),
    };
    format!("{}{ways}{until}", event.told)
}

/// Whether the second event does the same to the links of the first one, in the other direction.
fn is_way_back(first: &Event, second: &Event) -> bool {
    let FaultShape::Links { from, to, how } = first.fault.clone() else { return false };
    (first.at, first.ends_at) == (second.at, second.ends_at)
        && second.fault == FaultShape::Links { from: to, to: from, how }
}

/// Tells the history of the violated position of a log if there is one, the main causes in their order, and then the violation.
pub(super) fn tell(
    trace: &Trace,
    causes: OrderedMap<usize, Reason>,
    entries: &[Claimed],
    failure: &Failure,
) -> Vec<Sentence> {
    let events = &trace.events;
    let of_claim = |(Claimed { at, step, .. }, what): (Claimed, String)| Sentence {
        text: format!("At {}, {what}.", time(at.0)),
        event: step.checked_sub(trace.first).filter(|index| *index < events.len()),
    };
    let of_position = failure.position.into_iter().flat_map(|it| position::clauses(entries, it));
    let of_position: Vec<Sentence> = of_position.map(of_claim).collect();
    let is_told_elsewhere = |index: usize| {
        let event = &events[index];
        event.sort == Sort::Fault
            && (event.told.is_empty() || index > 0 && is_way_back(&events[index - 1], event))
    };
    let roots = causes.iter().filter(|(_, reason)| **reason == Reason::Root);
    let witnesses: OrderedSet<usize> = roots.map(|(index, _)| events[*index].node).collect();
    let mut chosen: Vec<(usize, Reason)> =
        causes.into_iter().filter(|(index, _)| !is_told_elsewhere(*index)).collect();
    chosen.retain(|&(index, reason)| {
        reason == Reason::Root || !events[index].is_internal || !events[index].deeds.is_empty()
    });
    chosen.cold_sort_by_key(|(index, reason)| (*reason, Reverse(*index)));
    let mut faults = 0;
    chosen.retain(|(_, reason)| {
        faults += usize::from(*reason == Reason::Fault);
        *reason != Reason::Fault || faults <= FAULTS_MAX
    });
    chosen.truncate(CAUSES_MAX - of_position.len() / 2);
    chosen.cold_sort();
    let sentence = |(index, _): (usize, Reason)| {
        let event = &events[index];
        let what =
            if event.sort == Sort::Fault { of_fault(trace, index) } else { of_step(event, &witnesses) };
        Sentence { text: format!("At {}, {what}.", time(event.at)), event: Some(index) }
    };
    let line = failure.line();
    let message = line.trim_end_matches('.');
    let event = trace.focus.and_then(|focus| focus.checked_sub(trace.first));
    let last = Sentence { text: format!("This violates {}: {message}.", failure.check), event };
    of_position.into_iter().chain(chosen.into_iter().map(sentence)).chain([last]).collect()
}

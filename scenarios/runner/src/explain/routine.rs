//! Finds the heartbeats and ticks that have changed nothing, so that the page can fold them.
//!
//! No protocol says which steps those are. A step is routine if steps of its kind are frequent, and if it has done nothing but
//! send messages, set timers, and change values that such steps change all the time, such as the time of the last contact.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::event::{DeedKind, Event, Sort};

/// A kind of step is frequent from this number on.
const FREQUENT: usize = 4;
/// A value changes all the time if at least one in N steps of a kind changes it.
const ALL_THE_TIME: usize = 3;

/// What the steps of one kind do.
#[derive(Default)]
struct Habit {
    steps: usize,
    /// For each value, the steps that change it.
    changes: OrderedMap<String, usize>,
}

/// The paths that an event changes, without the places in lists and the keys that are numbers.
fn changed(event: &Event) -> OrderedSet<String> {
    event.changes.keys().map(|path| path.replace(|c: char| c.is_ascii_digit(), "")).collect()
}

pub(super) fn mark(events: &mut [Event]) {
    let kind_of = |event: &Event| (event.sort == Sort::Timer, event.kind.clone());
    let is_plain = |event: &Event| {
        matches!(event.sort, Sort::Timer | Sort::Message)
            && event.deeds.iter().all(|deed| deed.kind == DeedKind::Lost)
    };
    let mut habits: OrderedMap<_, Habit> = OrderedMap::new();
    for event in events.iter().filter(|event| is_plain(event)) {
        let habit = habits.entry(kind_of(event)).or_default();
        habit.steps += 1;
        changed(event).into_iter().for_each(|path| *habit.changes.entry(path).or_default() += 1);
    }
    // The first message that each link loses after a fault shows what the fault does.
    let mut losing_links = OrderedSet::new();
    for event in events.iter_mut() {
        if event.sort == Sort::Fault {
            losing_links.clear();
        }
        let known_links = losing_links.len();
        losing_links.extend(event.deeds.iter().filter_map(|deed| Some((event.node, deed.to?))));
        let is_habit = |habit: &Habit| {
            let is_noise = |path: &String| {
                habit.changes[path] * ALL_THE_TIME >= habit.steps.max(FREQUENT * ALL_THE_TIME)
            };
            habit.steps >= FREQUENT && changed(event).iter().all(is_noise)
        };
        event.is_routine =
            is_plain(event) && losing_links.len() == known_links && is_habit(&habits[&kind_of(event)]);
    }
    // An arrow to a step that matters needs its beginning.
    let senders: Vec<usize> =
        events.iter().filter(|event| !event.is_routine).filter_map(|event| event.origin).collect();
    senders.into_iter().for_each(|sender| events[sender].is_routine = false);
}

/// Between servers, a bare acknowledgement of TCP is routine, however rare it is.
pub(super) fn mark_acknowledgements(events: &mut [Event]) {
    for event in events.iter_mut().filter(|event| event.sort == Sort::Message && event.kind == "Ack") {
        event.is_routine |= event.deeds.is_empty();
    }
}

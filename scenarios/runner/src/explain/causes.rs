//! Chooses the few events that explain a violation.
//!
//! Nearly every event of a run happens before its violation in Lamport's sense, because nodes talk all the time. So that order
//! only says which events may count. Among them, this file takes those that a person looks for first.
//!
//! The page opens at the last of the events in which the violation shows:
//!
//! - For `linearizable`, those are the commands and replies of the operations that contradict each other.
//! - For `eventually` and other checks at the end of the run, it is the oldest command without a reply. If there is none, they
//!   are the last notable steps of the nodes that the message names, or else of all nodes.
//! - Otherwise they are the last event of the run, and the last notice or reply of each node that the message names.
//!
//! The causes are the messages that lead to those events, for two hops, the faults before them, and each node's last write before
//! a crash. Each node's last change of role counts, too, and the last two other commands with their replies, if they happened
//! before those events.

use seedbed_contract::CommandId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::event::{DeedKind, Event, Sort};
use super::trace::Trace;
use super::tracer::Exchange;
use crate::hunt::Failure;

/// Maximum number of hops for which the messages that lead to a root are followed back.
const HOPS_MAX: usize = 2;
/// The latest N commands before a violation count.
const COMMANDS_MAX: usize = 2;

/// Why an event is a cause. An earlier variant is the better reason.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Reason {
    /// The violation shows in it.
    Root,
    Fault,
    /// It is the last write of a node before a crash.
    LastWrite,
    /// It gives a node the last role that the node has before the violation.
    LastRole,
    Command,
    /// It sends a message that leads to a root.
    Sending,
}

/// The events in which a violation shows, by their numbers in the whole run.
pub(super) struct Roots {
    all: Vec<usize>,
    /// The one at which the page opens.
    pub(super) focus: Option<usize>,
    /// The step that has replied to each command, by the step in which the command has arrived.
    replies: OrderedMap<usize, usize>,
}

/// The nodes that a check names in its message, as `n0`, `n1` and so on. A probe has no other way to name them.
fn named_nodes(message: &str) -> OrderedSet<usize> {
    let words = message.split(|c: char| !c.is_alphanumeric());
    words.filter_map(|word| word.strip_prefix('n')?.parse().ok()).collect()
}

impl Roots {
    pub(super) fn of(failure: &Failure, trace: &Trace, exchanges: &OrderedMap<CommandId, Exchange>) -> Self {
        let replies = exchanges.values().filter_map(|it| Some((it.arrival, it.reply?))).collect();
        let evidence = failure.evidence.iter().filter_map(|id| exchanges.get(id));
        let mut all: Vec<usize> = evidence.flat_map(|it| [Some(it.arrival), it.reply]).flatten().collect();
        let mut named = named_nodes(&failure.message);
        let has_replies = exchanges.values().any(|it| it.reply.is_some());
        if all.is_empty() && failure.is_late && named.is_empty() && has_replies {
            // Progress is missing, and the oldest command without a reply shows that best.
            let unanswered = exchanges.values().filter(|it| it.reply.is_none() && !it.is_cut_off);
            all.extend(unanswered.map(|it| it.arrival).min());
        }
        if !all.is_empty() {
            return Self { focus: all.iter().copied().max(), all, replies };
        }
        let last_of = |node: usize, wanted: fn(&Event) -> bool| {
            trace
                .events
                .iter()
                .rposition(|event| event.node == node && event.sort != Sort::Fault && wanted(event))
                .map(|it| trace.first + it)
        };
        if failure.is_late {
            // The end of the run is quiet. What counts is the last thing that each node has done.
            if named.is_empty() {
                named.extend(0..trace.nodes.len());
            }
            all.extend(named.into_iter().filter_map(|node| {
                last_of(node, |event| event.deeds.iter().any(|deed| deed.kind != DeedKind::Lost))
            }));
            return Self { focus: all.iter().copied().max(), all, replies };
        }
        // A check may look at any node, so the last word of each named node counts, too.
        let speaks = |event: &Event| event.does(DeedKind::Notice) || event.does(DeedKind::Reply);
        all.extend(named.into_iter().filter_map(|node| last_of(node, speaks)));
        let focus = trace.marks.len().checked_sub(1);
        all.extend(focus);
        Self { all, focus, replies }
    }
}

/// For each event, whether it happens before one of the roots, in Lamport's sense.
fn past_of(events: &[Event], roots: &[usize]) -> Vec<bool> {
    let (mut is_past, mut reached_nodes) = (vec![false; events.len()], OrderedSet::new());
    roots.iter().for_each(|root| is_past[*root] = true);
    for (index, event) in events.iter().enumerate().rev() {
        if is_past[index] {
            reached_nodes.insert(event.node);
        }
        is_past[index] = reached_nodes.contains(&event.node);
        if let Some(sending) = event.origin.filter(|_| is_past[index] && event.from.is_some()) {
            is_past[sending] = true;
        }
    }
    is_past
}

/// Marks the causes. Returns each by its index among the events, with its best reason.
pub(super) fn mark(trace: &mut Trace, roots: &Roots) -> OrderedMap<usize, Reason> {
    let (events, first) = (&trace.events, trace.first);
    let index_of = |number: usize| number.checked_sub(first).filter(|index| *index < events.len());
    let in_window: Vec<usize> = roots.all.iter().copied().filter_map(index_of).collect();
    let is_past = past_of(events, &in_window);
    let mut causes: OrderedMap<usize, Reason> = OrderedMap::new();
    let mut add = |index: usize, reason: Reason| {
        _ = causes.entry(index).and_modify(|known| *known = reason.min(*known)).or_insert(reason)
    };
    for &root in &in_window {
        add(root, Reason::Root);
        let sending = |index: &usize| events[*index].origin.filter(|_| events[*index].from.is_some());
        std::iter::successors(sending(&root), sending)
            .take(HOPS_MAX)
            .for_each(|index| add(index, Reason::Sending));
    }
    // A fault matters by what it prevents, so it counts at any node. If progress is missing, later faults count, too.
    let is_waiting = in_window
        .iter()
        .any(|root| events[*root].sort == Sort::Command && !roots.replies.contains_key(&(first + root)));
    let end =
        if is_waiting { events.len() } else { in_window.iter().max().map_or(events.len(), |last| last + 1) };
    let mut last_writes: OrderedMap<usize, usize> = OrderedMap::new();
    let mut last_roles: OrderedMap<usize, usize> = OrderedMap::new();
    for (index, event) in events[..end].iter().enumerate() {
        if event.sort == Sort::Fault {
            add(index, Reason::Fault);
            if event.is_stop()
                && let Some(write) = last_writes.remove(&event.node)
            {
                add(write, Reason::LastWrite);
            }
        } else if event.does(DeedKind::Write) {
            last_writes.insert(event.node, index);
        }
        if event.does(DeedKind::Role) && is_past[index] {
            last_roles.insert(event.node, index);
        }
    }
    last_roles.into_values().for_each(|index| add(index, Reason::LastRole));
    let is_other_command = |index: &usize| {
        is_past[*index]
            && events[*index].sort == Sort::Command
            && !events[*index].is_internal
            && !in_window.contains(index)
    };
    for command in (0..end).rev().filter(is_other_command).take(COMMANDS_MAX) {
        add(command, Reason::Command);
        if let Some(reply) =
            roots.replies.get(&(first + command)).copied().and_then(index_of).filter(|reply| *reply < end)
        {
            add(reply, Reason::Command);
        }
    }
    for index in causes.keys() {
        (trace.events[*index].is_cause, trace.events[*index].is_routine) = (true, false);
    }
    causes
}

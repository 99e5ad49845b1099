//! The first event in which two runs differ.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::fmt::Write;
use std::ops::Range;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::event::Sort;
use super::trace::{EVENTS_MAX, FORMAT, Gist, Trace};
use crate::execution::trial::Listener;
use crate::hunt::Case;

const DIFFERENCES_MAX: usize = 20;
/// A trace continues for N events after the one at which its page opens.
const EVENTS_AFTER_FOCUS: usize = EVENTS_MAX / 4;

/// One of two runs.
#[expect(missing_debug_implementations, reason = "protocols have none")]
pub enum Side<'a> {
    /// This program runs it.
    Run(Case),
    /// Any version on any machine has saved it.
    Saved(Cow<'a, Trace>),
    /// Its nodes have recorded it, on any engine.
    Recorded(Box<dyn RecordedRun + 'a>),
}

/// A run that its nodes have recorded.
pub trait RecordedRun: Sync {
    /// The number of its nodes.
    fn nodes(&self) -> u32;

    /// Replays the recordings in one order.
    ///
    /// # Errors
    /// If the recordings cannot be used.
    fn replay(&self, listener: &mut dyn Listener) -> Result<(), String>;
}

impl Side<'_> {
    /// Its last events, or those around the commands that show its violation.
    ///
    /// # Errors
    /// The run is too large, or a step hangs.
    pub fn end(&self) -> Result<Trace, String> {
        let whole = self.trace(0..0)?;
        let end = whole
            .focus
            .map_or(usize::MAX, |focus| (focus + EVENTS_AFTER_FOCUS).max(EVENTS_MAX))
            .min(whole.marks.len());
        self.up_to(end)
    }

    /// Its last events in any case.
    pub(super) fn tail(&self) -> Result<Trace, String> {
        self.up_to(self.trace(0..0)?.marks.len())
    }

    fn up_to(&self, end: usize) -> Result<Trace, String> {
        self.trace(end.saturating_sub(EVENTS_MAX)..end).map(Cow::into_owned)
    }

    const fn is_recorded(&self) -> bool {
        !matches!(self, Self::Run(_) | Self::Saved(_))
    }

    fn trace(&self, window: Range<usize>) -> Result<Cow<'_, Trace>, String> {
        match self {
            Self::Run(case) => Trace::window(case, window).map(Cow::Owned),
            Self::Recorded(run) => Trace::recorded(&**run, window).map(Cow::Owned),
            Self::Saved(trace) if trace.format == FORMAT => Ok(Cow::Borrowed(trace)),
            Self::Saved(trace) => {
                Err(format!("the trace has format {}, and this version reads format {FORMAT}", trace.format))
            }
        }
    }
}

/// Returns how many events are equal, and the first difference in words.
///
/// # Errors
/// A run is too large, or a trace has another format.
pub fn diverge(a: &Side<'_>, b: &Side<'_>) -> Result<(usize, Option<String>), String> {
    let (first, second) = rayon::join(|| a.trace(0..0), || b.trace(0..0));
    let (first, second) = (first?, second?);
    let (equal, places) = if a.is_recorded() || b.is_recorded() {
        node_by_node(&first, &second)?
    } else {
        let equal = first.marks.iter().zip(&second.marks).take_while(|(a, b)| a == b).count();
        (equal, (first.marks != second.marks).then_some((equal, equal)))
    };
    let Some((in_a, in_b)) = places else { return Ok((equal, None)) };
    let (a, b, mut text) = (a.trace(in_a..in_a + 1)?, b.trace(in_b..in_b + 1)?, String::new());
    if let (Some((node, left)), Some((other, right))) =
        (describe("A", &a, in_a, &mut text), describe("B", &b, in_b, &mut text))
    {
        let paths: OrderedSet<_> =
            left.keys().chain(right.keys()).filter(|path| left.get(*path) != right.get(*path)).collect();
        let _ = writeln!(text, "the state of n{node} in A | of n{other} in B: {} values differ", paths.len());
        for path in paths.into_iter().take(DIFFERENCES_MAX) {
            let _ = writeln!(
                text,
                "    {path}: {} | {}",
                left.get(path).unwrap_or(&"-"),
                right.get(path).unwrap_or(&"-")
            );
        }
    }
    Ok((equal, Some(text)))
}

/// Real nodes have no common order. Returns how many events of A are equal to those of the same node in B, and the numbers of
/// the first two that are not. A node's events count as far as both runs go.
fn node_by_node(a: &Trace, b: &Trace) -> Result<(usize, Option<(usize, usize)>), String> {
    if a.gists.len() < a.marks.len() || b.gists.len() < b.marks.len() {
        return Err(
            "compare recordings with a scenario or with other recordings, not with a saved trace".into()
        );
    }
    let mut of_nodes_in_b: OrderedMap<usize, VecDeque<(usize, Gist)>> = OrderedMap::new();
    for (in_b, gist) in numbered_gists(b) {
        of_nodes_in_b.entry(gist.node).or_default().push_back((in_b, gist));
    }
    let mut equal = 0;
    for (in_a, gist) in numbered_gists(a) {
        match of_nodes_in_b.get_mut(&gist.node).and_then(VecDeque::pop_front) {
            Some((in_b, other)) if other.hash != gist.hash => return Ok((equal, Some((in_a, in_b)))),
            Some(_) => equal += 1,
            None => {}
        }
    }
    Ok((equal, None))
}

/// The gists of a run, each with the number of its event.
fn numbered_gists(trace: &Trace) -> impl Iterator<Item = (usize, Gist)> {
    trace.gists.iter().enumerate().filter_map(|(number, gist)| Some((number, (*gist)?)))
}

/// Returns the event's node, and its state after a step.
fn describe<'a>(
    name: &str,
    trace: &'a Trace,
    number: usize,
    text: &mut String,
) -> Option<(usize, OrderedMap<&'a str, &'a str>)> {
    let Some(events @ [.., event]) =
        number.checked_sub(trace.first).and_then(|index| trace.events.get(..=index))
    else {
        let why = if number < trace.marks.len() {
            "the trace holds only later events in full: save a shorter run"
        } else {
            "the run has ended"
        };
        let _ = writeln!(text, "{name}: {why}");
        return None;
    };
    let _ = writeln!(text, "{name}: {event}");
    text.extend(event.effects.iter().map(|effect| format!("    {effect}\n")));
    let state: OrderedMap<_, _> =
        events.iter().filter(|it| it.node == event.node).flat_map(|it| &it.changes).collect();
    let state = state.into_iter().filter_map(|(path, value)| Some((path.as_str(), value.as_deref()?)));
    (event.sort != Sort::Fault).then(|| (event.node, state.collect()))
}

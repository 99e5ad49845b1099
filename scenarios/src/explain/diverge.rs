//! The first event in which two runs differ.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::ops::Range;

use super::trace::{FORMAT, Trace};
use crate::hunt::Case;

const DIFFERENCES_MAX: usize = 20;

/// One of two runs.
#[derive(Debug)]
pub enum Side {
    /// This program runs it.
    Run(Case),
    /// Any version on any machine has saved it.
    Saved(Trace),
}

impl Side {
    fn trace(&self, window: Range<usize>) -> Result<Cow<'_, Trace>, String> {
        match self {
            Self::Run(case) => Trace::window(case, window).map(Cow::Owned),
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
pub fn diverge(a: &Side, b: &Side) -> Result<(usize, Option<String>), String> {
    let (first, second) = rayon::join(|| a.trace(0..0), || b.trace(0..0));
    let (first, second) = (first?, second?);
    let equal = first.marks.iter().zip(&second.marks).take_while(|(a, b)| a == b).count();
    if first.marks == second.marks {
        return Ok((equal, None));
    }
    let (a, b, mut text) = (a.trace(equal..equal + 1)?, b.trace(equal..equal + 1)?, String::new());
    if let (Some((node, left)), Some((other, right))) =
        (describe("A", &a, equal, &mut text), describe("B", &b, equal, &mut text))
    {
        let paths: BTreeSet<_> =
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

/// Returns the event's node, and its state after a step.
fn describe<'a>(
    name: &str,
    trace: &'a Trace,
    number: usize,
    text: &mut String,
) -> Option<(usize, BTreeMap<&'a str, &'a str>)> {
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
    let state: BTreeMap<_, _> =
        events.iter().filter(|it| it.node == event.node).flat_map(|it| &it.changes).collect();
    let state = state.into_iter().filter_map(|(path, value)| Some((path.as_str(), value.as_deref()?)));
    (event.sort != "fault").then(|| (event.node, state.collect()))
}

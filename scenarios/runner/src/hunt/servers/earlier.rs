//! Moves a crash between two changes of files to an earlier visit of the same place.
//!
//! Such a crash needs its exact time, which changes if any request before it is removed. So shrinking moves the crash instead, and then
//! removes the requests after it.

use std::fmt::Debug;

use seedbed_contract::{Duration, NodeId, Time};

use super::timeline::AT_ONCE;
use crate::common::program_event::ProgramEvent;
use crate::execution::prepared_run::Encoding;
use crate::execution::trial::{Happening, Listener};
use crate::hunt::line::Part;
use crate::hunt::{Case, Line};

/// All moments of a run between two changes of files.
#[derive(Default)]
struct Gaps(Vec<Gap>);

struct Gap {
    /// When a crash strikes in it.
    at: Duration,
    node: NodeId,
    /// It is the same for like places.
    place: u64,
}

impl Listener for Gaps {
    fn is_coarse(&self) -> bool {
        true
    }

    fn hear(&mut self, _: Time, _: NodeId, _: Happening<'_>) {}

    fn program_event(&mut self, now: Time, node: NodeId, event: ProgramEvent, _: &dyn Debug) {
        if let ProgramEvent::BetweenChanges(place) = event {
            self.0.push(Gap { at: now.since(Time::ZERO) + AT_ONCE, node, place });
        }
    }
}

/// The case with its first such crash at the visits 1, 2, 4, 8, and so on, as far as they are earlier.
pub(in crate::hunt) fn with_earlier_crash(case: &Case) -> Vec<Case> {
    if !case.lines.iter().any(Line::is_crash) {
        return Vec::new();
    }
    let Gaps(gaps) = case.listen(Some(Gaps::default()), Encoding::AsConfigured).listener.unwrap_or_default();
    let strikes = |line: &Line, gap: &Gap| line.is_crash() && line.at() == gap.at;
    let Some(struck) = gaps.iter().find(|gap| case.lines.iter().any(|line| strikes(line, gap))) else {
        return Vec::new();
    };
    let moved_to = |gap: &Gap| {
        let mut case = case.clone();
        let crashes = case.lines.iter_mut().filter(|line| strikes(line, struck));
        crashes.filter_map(|line| line.duration_mut(Part::At)).for_each(|at| *at = gap.at);
        case
    };
    let earlier =
        gaps.iter().filter(|gap| gap.at < struck.at && gap.node == struck.node && gap.place == struck.place);
    earlier.zip(1_u64..).filter(|(_, visit)| visit.is_power_of_two()).map(|(gap, _)| moved_to(gap)).collect()
}

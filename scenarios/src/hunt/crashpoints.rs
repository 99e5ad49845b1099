//! A crash at every effect of a run.

use std::collections::BTreeMap;

use rayon::prelude::*;
use seedbed_core::contract::{Duration, NodeId, Time};

use super::search::{hangs, note};
use super::{Case, Finding, Line};
use crate::run::trial::{Happening, Listener};
use crate::scenario::{CrashSpec, DiskLoss};

const POINTS_MAX: usize = 5_000_000;

#[derive(Default)]
struct Points {
    all: Vec<CrashSpec>,
    /// The time of each node's last step, and its steps at that time.
    steps: BTreeMap<NodeId, (Time, u64)>,
}

impl Listener for Points {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let (Happening::Stepped(after), ..POINTS_MAX) = (what, self.all.len()) else { return };
        let last = self.steps.entry(node).or_default();
        *last = (now, if last.0 == now { last.1 + 1 } else { 1 });
        for (effects, is_unsynced) in after.crash_points() {
            let losses = [DiskLoss::Unsynced, DiskLoss::Torn, DiskLoss::Nothing]
                .into_iter()
                .take(if is_unsynced { 3 } else { 1 });
            self.all.extend(losses.map(|disk| CrashSpec {
                target: node.0.into(),
                at: now.since(Time::ZERO),
                step: last.1,
                effects,
                disk,
                lasts: None,
            }));
        }
    }
}

/// Repeats the run with a crash after each effect, and a restart after `down`. Returns the number of runs, and what they found.
/// `progress` gets the runs that are done, and all runs.
///
/// # Errors
/// The run fails as it is, or is too long.
pub fn crashpoints(
    case: &Case,
    down: Duration,
    progress: &mut dyn FnMut(usize, usize),
) -> Result<(u64, Vec<Finding>), String> {
    let ran = case.listen(Some(Points::default()), false);
    if let Some(failure) = ran.failures.first() {
        return Err(format!("even without a crash, this run violates {failure}"));
    }
    let mut points = ran.listener.unwrap_or_default().all;
    if points.len() >= POINTS_MAX {
        return Err(format!("the run has more than {POINTS_MAX} crash points: shorten `run.duration`"));
    }
    points.retain(|point| point.at < case.duration);
    let crashed = |point: &CrashSpec| {
        case.with([&case.lines[..], &[Line::Crash(CrashSpec { lasts: Some(down), ..*point })]].concat())
    };
    let (mut runs, mut findings) = (0, Vec::new());
    for some in points.chunks(64) {
        for (failures, case) in
            some.par_iter().map(crashed).map(|case| (case.run().failures, case)).collect::<Vec<_>>()
        {
            runs += 1;
            note(&mut findings, &case, failures, runs);
        }
        progress(runs as usize, points.len());
        if hangs(&findings) {
            break;
        }
    }
    Ok((runs, findings))
}

//! A crash at every effect of a run.

use rayon::prelude::*;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};

use super::tally::Reach;
use super::vet::{must_end, note, take_machine_failure};
use super::{Case, Finding, Line, Tally};
use crate::execution::prepared_run::Encoding;
use crate::execution::trial::{BranchEnd, Happening, Listener};
use crate::scenario::{CrashSpec, DiskLoss};

const POINTS_MAX: usize = 5_000_000;
/// The number of crashes that branch from one repetition of the run.
const TOGETHER: usize = 256;
/// The number of crashes between two reports of progress.
const ROUND: usize = 8 * TOGETHER;

#[derive(Default)]
struct Points {
    nodes: u32,
    all: Vec<CrashSpec>,
    last_steps: OrderedMap<NodeId, LastStep>,
}

#[derive(Default)]
struct LastStep {
    at: Time,
    /// Its number among the node's steps at that time, from 1.
    nth: u64,
}

impl Listener for Points {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let Happening::Stepped(after) = what else { return };
        // A `[[crash]]` cannot name a second twin, which is Byzantine anyway.
        if self.all.len() >= POINTS_MAX || node.0 >= self.nodes {
            return;
        }
        let last = self.last_steps.entry(node).or_default();
        *last = LastStep { at: now, nth: if last.at == now { last.nth + 1 } else { 1 } };
        for (effects, is_unsynced) in after.crash_points() {
            // If all is synced, every kind of loss leaves the same disk.
            let losses: &[DiskLoss] = if is_unsynced {
                &[DiskLoss::Unsynced, DiskLoss::Torn, DiskLoss::Nothing]
            } else {
                &[DiskLoss::Unsynced]
            };
            self.all.extend(losses.iter().map(|&disk| CrashSpec {
                target: node.0.into(),
                at: now.since(Time::ZERO),
                step: last.nth,
                effects,
                disk,
                lasts: None,
            }));
        }
    }
}

/// Branches from the run with a crash after each effect, a restart after `down`, and healing after `length`. A branch that
/// fails is repeated as a whole run. Returns the number of branches, and what they found.
/// `progress` gets the runs that are done, and all runs.
///
/// # Errors
/// The run fails as it is or is too long, or copies of its nodes are not true copies.
pub fn crashpoints(
    case: &Case,
    (down, length): (Duration, Duration),
    progress: &mut dyn FnMut(usize, usize),
) -> Result<(u64, Vec<Finding>), String> {
    try_crashpoints(case, down, length, progress).map(|crashed| (crashed.tally.runs(), crashed.findings))
}

/// What the crashes at all points of a run have come to.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Crashed {
    /// One for each violated check.
    pub findings: Vec<Finding>,
    /// The number of branches, and the checks that they have not judged.
    pub tally: Tally,
}

/// [`crashpoints`] with a fuller result. Under crash-stop, no node restarts, whatever `down` is.
///
/// # Errors
/// Those of [`crashpoints`], or the machine fails a run, or the fault model allows no further crash.
pub fn try_crashpoints(
    case: &Case,
    down: Duration,
    length: Duration,
    progress: &mut dyn FnMut(usize, usize),
) -> Result<Crashed, String> {
    if case.crashes_left(case.duration) == 0 {
        return Err(
            "crash-stop allows no further crash: raise `hunt.crash_stop`, or remove crashes from the file"
                .into(),
        );
    }
    let mut case = case.clone();
    if case.is_crash_stop() {
        case.leave_crashed_down();
    }
    let ran = case.listen(
        Some(Points { nodes: case.scenario.cluster.nodes, ..Points::default() }),
        Encoding::AsConfigured,
    );
    if let Some(failure) = ran.failures.first() {
        failure.ensure_verdict()?;
        return Err(format!("even without a crash, this run violates {failure}"));
    }
    case.refuse_faked_copies()?;
    let mut points = ran.listener.unwrap_or_default().all;
    if points.len() >= POINTS_MAX {
        return Err(format!("the run has more than {POINTS_MAX} crash points: shorten `run.duration`"));
    }
    points.retain(|point| point.at < case.duration);
    for point in &mut points {
        point.lasts = (!case.is_crash_stop()).then_some(down);
    }
    if points.is_empty() {
        return Err("no node takes a step before the run heals, so there is no crash point".into());
    }
    let mut crashed = Crashed::default();
    for round in points.chunks(ROUND) {
        let ends: Vec<BranchEnd> =
            round.par_chunks(TOGETHER).flat_map_iter(|some| case.branches(some, length)).collect();
        let mut suspects = Vec::new();
        for ((run, point), end) in (crashed.tally.runs() + 1..).zip(round).zip(ends) {
            match end {
                BranchEnd::Suspect => suspects.push((run, point)),
                BranchEnd::Passed { gaps } => crashed.tally.add(&case, &case, &Reach::of_branch(gaps), true),
            }
        }
        for some in suspects.chunks(16) {
            let whole = some.par_iter().map(|(run, point)| {
                let case = case.with([&case.lines[..], &[Line::Crash((*point).clone())]].concat());
                (case.run_fully(None), case, *run)
            });
            for (ran, case, run) in whole.collect::<Vec<_>>() {
                crashed.tally.add(&case, &case, &ran.reach, ran.failures.is_empty());
                note(&mut crashed.findings, &case, &case, ran.failures, run);
            }
            if must_end(&crashed.findings) {
                return take_machine_failure(&mut crashed.findings).map_or(Ok(crashed), Err);
            }
        }
        progress(crashed.tally.runs() as usize, points.len());
    }
    Ok(crashed)
}

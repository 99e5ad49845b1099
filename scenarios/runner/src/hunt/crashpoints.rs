//! A crash at every effect of a run.

use rayon::prelude::*;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, FaultKind, NodeId, Time};
use seedbed_sim::fault::Selector;

use super::tally::Reach;
use super::variants::{Invented, constant};
use super::vet::{must_end, note, take_machine_failure};
use super::{Case, Finding, Line, Tally, Target};
use crate::execution::prepared_run::Encoding;
use crate::execution::trial::{Aftermath, BranchEnd, Happening, Listener, Risk, RiskKind};
use crate::scenario::{CrashSpec, DiskLoss, What};

const POINTS_MAX: usize = 5_000_000;
/// The number of crashes that branch from one repetition of the run.
const TOGETHER: usize = 256;
/// The number of crashes between two reports of progress.
const ROUND: usize = 8 * TOGETHER;
/// Many round trips of a usual network, and still short enough for usual timeouts.
const SLOW_SYNC: Duration = Duration::from_millis(50);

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
    crashed.try_all(&case, &case, &points, Aftermath { length, is_deaf: false }, progress)?;
    Ok(crashed)
}

impl Crashed {
    /// Branches from `case` at each of these crashes. `file` is the run with the settings of the file.
    fn try_all(
        &mut self,
        file: &Case,
        case: &Case,
        points: &[CrashSpec],
        aftermath: Aftermath,
        progress: &mut dyn FnMut(usize, usize),
    ) -> Result<(), String> {
        let all = self.tally.runs() as usize + points.len();
        for round in points.chunks(ROUND) {
            let ends: Vec<BranchEnd> =
                round.par_chunks(TOGETHER).flat_map_iter(|some| case.branches(some, aftermath)).collect();
            let mut suspects = Vec::new();
            for ((run, point), end) in (self.tally.runs() + 1..).zip(round).zip(ends) {
                match end {
                    BranchEnd::Suspect => suspects.push((run, point)),
                    BranchEnd::Passed { gaps } => self.tally.add(case, case, &Reach::of_branch(gaps), true),
                }
            }
            for some in suspects.chunks(16) {
                let whole = some.par_iter().map(|(run, point)| {
                    let case = with_crash(case, point, aftermath);
                    (case.run_fully(None), case, *run)
                });
                for (ran, case, run) in whole.collect::<Vec<_>>() {
                    self.tally.add(&case, &case, &ran.reach, ran.failures.is_empty());
                    note(&mut self.findings, file, &case, ran.failures, run);
                }
                if must_end(&self.findings) {
                    return take_machine_failure(&mut self.findings).map_or(Ok(()), Err);
                }
            }
            progress(self.tally.runs() as usize, all);
        }
        Ok(())
    }
}

/// The whole run of a branch.
fn with_crash(case: &Case, crash: &CrashSpec, aftermath: Aftermath) -> Case {
    let mut lines = [&case.lines[..], &[Line::Crash(crash.clone())]].concat();
    if aftermath.is_deaf {
        let to = Selector::Index(crash.point().node.0).into();
        let cut = What::Cut { from: Selector::All.into(), to, both: false };
        lines.push(Line::Fault(cut.into(), Aftermath::deaf_from(crash), Some(aftermath.length)));
    }
    case.with(lines)
}

/// The crashes just after each message or reply that leaves before the node's writes are synced.
#[derive(Default)]
struct EarlySends(Vec<CrashSpec>);

impl Listener for EarlySends {
    fn hear(&mut self, _: Time, _: NodeId, _: Happening<'_>) {}

    fn risk(&mut self, now: Time, node: NodeId, risk: Risk<'_>) {
        if risk.kind == RiskKind::Unsynced && self.0.len() < POINTS_MAX {
            self.0.push(CrashSpec {
                target: node.0.into(),
                at: now.since(Time::ZERO),
                step: risk.step,
                effects: risk.effects + 1,
                disk: DiskLoss::Unsynced,
                lasts: None,
            });
        }
    }

    fn is_coarse(&self) -> bool {
        true
    }
}

impl Target<'_> {
    /// [`try_crashpoints`] for the run with this seed. If that finds nothing, the same run follows on a slow disk, with a crash after
    /// each message or reply that leaves before a sync. So a fast disk hides no such bug.
    ///
    /// # Errors
    /// Those of [`try_crashpoints`].
    pub fn crashpoints(
        &self,
        seed: u64,
        down: Duration,
        length: Duration,
        progress: &mut dyn FnMut(usize, usize),
    ) -> Result<Crashed, String> {
        let file = self.seed(seed);
        let mut crashed = try_crashpoints(&file, down, length, progress)?;
        // A node that never restarts cannot act on what it has forgotten.
        if !crashed.findings.is_empty() || file.is_crash_stop() {
            return Ok(crashed);
        }
        let slow = self.on_slow_disk(&file).ok_or("the scenario is not valid with a slow disk")?;
        let ran = slow.listen(Some(EarlySends::default()), Encoding::AsConfigured);
        if !ran.failures.is_empty() {
            note(&mut crashed.findings, &file, &slow, ran.failures, crashed.tally.runs() + 1);
            return take_machine_failure(&mut crashed.findings).map_or(Ok(crashed), Err);
        }
        let mut points = ran.listener.unwrap_or_default().0;
        points.retain(|point| point.at < slow.duration);
        points.iter_mut().for_each(|point| point.lasts = Some(down));
        let may_cut = slow.scenario.cluster.nodes > 1 && self.added_faults().contains(&FaultKind::Cut);
        for is_deaf in [false, true] {
            if crashed.findings.is_empty() && (may_cut || !is_deaf) {
                crashed.try_all(&file, &slow, &points, Aftermath { length, is_deaf }, progress)?;
            }
        }
        Ok(crashed)
    }

    /// The case with syncs of at least [`SLOW_SYNC`]. Nobody has promised progress with those, so only safety is judged.
    fn on_slow_disk(&self, case: &Case) -> Option<Case> {
        let is_fast = case.scenario.disk.sync_or_default().build(&self.files).ok()?.mean() < SLOW_SYNC;
        let mut slow = self.changed(case, |it| {
            it.check.retain(|check| check.check.is_some() || check.always.is_some());
            if is_fast {
                it.disk.sync = constant(SLOW_SYNC);
            }
        })?;
        slow.invented.extend(is_fast.then_some(Invented::Sync));
        Some(slow)
    }
}

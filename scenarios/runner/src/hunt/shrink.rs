//! From a failing run to a short scenario.
//!
//! A run that depends on many draws seldom still fails with constant latencies. So the same violation is also searched for in
//! small worlds without chance, with the fault kinds that the reduced run needs. A shorter run that fails in another way may
//! show another bug, so it never takes the place of the first one.

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{Dice, Duration, FaultKind, Keys, Life, NodeId};

use super::contents::Contents;
use super::line::kind_of;
use super::reduce::{Reducer, Watcher};
use super::swarm::{EVEN, Odds};
use super::variants::{FEW_NODES, resize};
use super::{Case, Failure, Line, Search, Target};
use crate::common::run_failure::RunGuarantee;

/// The numbers of events that a shrinking may simulate.
#[derive(Clone, Copy)]
struct Budget {
    /// For reducing one run.
    reducing: u64,
    /// For all searches with their reductions.
    searching: u64,
}

impl Budget {
    const USUAL: Self = Self { reducing: 6_000_000, searching: 8_000_000 };
    /// An event in Python takes about ten times as long. The search pays least, so it is cut most.
    const OF_PYTHON: Self = Self { reducing: 2_000_000, searching: 1_000_000 };

    fn of(case: &Case) -> Self {
        if case.ready.encoding() == Some("Python") { Self::OF_PYTHON } else { Self::USUAL }
    }
}

/// For servers, this is all. It makes a few minutes of CPU time.
const REDUCING_SERVERS: u64 = 1_500_000;
/// A case without a seed and with at most N lines is short enough.
const FEW_LINES: usize = 9;
const SMALL_WORLDS: u32 = 64;
/// A small world has few nodes.
const SHRINKS_CLUSTER: Odds = Odds { part: 2, of: 3 };

/// A scenario that violates a check.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// Its file.
    pub text: String,
    /// What it shows.
    pub failure: Failure,
    /// Its faults, messages, commands and workloads.
    pub lines: usize,
    /// Whether it holds a seed, so that it may pass with another version.
    pub has_seed: bool,
    /// Whether shrinking ended within its budget: then no single line can go.
    pub is_minimal: bool,
    /// The settings of the file that the hunt has changed for it, and that the failure needs.
    pub changes: Vec<String>,
    /// A still shorter scenario that violates the same check in another way. It may show another bug.
    pub other_way: Option<Box<Shrunk>>,
    /// The run that the file describes.
    pub case: Case,
}

impl fmt::Display for Shrunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seed = if self.has_seed { "with a seed" } else { "no seed" };
        let caveat = if self.is_minimal { "" } else { ", perhaps not minimal" };
        write!(f, "{}, {seed}{caveat}", Contents::of(&self.case))
    }
}

/// How large a case is. The order of the fields matters: any case without a seed is smaller than one with a seed.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Size {
    has_seed: bool,
    /// Its faults, messages, commands and workloads.
    lines: usize,
}

fn size(case: &Case) -> Size {
    Size { has_seed: case.lines.iter().any(|line| line.is_draw()), lines: Contents::of(case).total() }
}

impl Size {
    const fn is_short(self) -> bool {
        !self.has_seed && self.lines <= FEW_LINES
    }
}

/// The shortest run that a shrinking has found so far.
#[derive(Debug)]
pub struct BestSoFar<'a> {
    target: &'a Target<'a>,
    case: &'a Case,
    failure: &'a Failure,
}

impl BestSoFar<'_> {
    /// The number of its faults, messages, commands and workloads.
    #[must_use]
    pub fn lines(&self) -> usize {
        size(self.case).lines
    }

    /// Its scenario, without the comments that describe a failure.
    #[must_use]
    pub fn text(&self) -> String {
        let text = self.target.text(self.case, self.failure);
        Vec::from_iter(text.lines().skip_while(|line| line.starts_with('#') || line.is_empty())).join("\n")
    }
}

impl fmt::Display for BestSoFar<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Contents::of(self.case).fmt(f)
    }
}

/// Shrinks a run that shows the failure, on rayon's threads, and calls `progress` after each run. Soon after `stop` is set, it returns the
/// shortest run so far.
#[must_use]
pub fn shrink(
    target: &Target<'_>,
    case: &Case,
    failure: &Failure,
    stop: &AtomicBool,
    progress: &(dyn Fn(&BestSoFar<'_>) + Sync),
) -> Shrunk {
    let budget = Budget::of(case);
    // A run in a small world is longer at first than the best one.
    let shortest = Mutex::new(None::<Case>);
    let tried = |case: &Case| {
        let mut shortest = shortest.lock().unwrap_or_else(PoisonError::into_inner);
        // Written out, a workload has more lines than before.
        let rank = |case: &Case| (case.scenario.workload_spec().client_groups(), size(case).lines);
        shortest.take_if(|shortest| rank(case) < rank(shortest));
        progress(&BestSoFar { target, case: shortest.get_or_insert_with(|| case.clone()), failure });
    };
    let watcher = Watcher { stop, tried: &tried };
    if failure.owed().is_some_and(|owed| owed != RunGuarantee::NoPanic) {
        // Each further try would hang, exhaust its limits, or depend on luck.
        return Shrunk::of(target, case.clone(), failure.clone(), false);
    }
    let case = alone(target, case, failure).unwrap_or_else(|| case.showing(failure));
    // Without the other checks, the run may continue for longer and end otherwise.
    let failure =
        case.run().failures.into_iter().find(|it| it.is_like(failure)).unwrap_or_else(|| failure.clone());
    let mut best = Reducer::new(target, case.clone(), failure, watcher);
    if case.strategy.follows_timelines {
        best.reduce_servers(REDUCING_SERVERS);
        return Shrunk::of(target, best.case, best.failure, best.budget > 0);
    }
    best.reduce(budget.reducing);
    let mut other = None;
    if !size(&best.case).is_short() {
        other = search(&mut best, &case);
    }
    if best.budget == 0 && may_go_on(&best) {
        best.reduce(3 * budget.reducing);
    }
    if other.is_none() && !size(&best.case).is_short() && may_go_on(&best) {
        let mut lenient =
            Reducer { way: None, ..Reducer::new(target, best.case.clone(), best.failure.clone(), watcher) };
        lenient.reduce(budget.reducing);
        other = keep_shorter(&mut best, lenient);
    }
    let other_way = other.filter(|other| size(&other.case) < size(&best.case));
    let finished = |it: Reducer<'_>| Shrunk::of(target, it.case, it.failure, it.budget > 0);
    Shrunk { other_way: other_way.map(|other| finished(other).into()), ..finished(best) }
}

impl Shrunk {
    fn of(target: &Target<'_>, case: Case, failure: Failure, is_minimal: bool) -> Self {
        let Size { has_seed, lines } = size(&case);
        let (text, changes) = (target.text(&case, &failure), target.changes(&case));
        Self { text, failure, lines, has_seed, is_minimal, changes, other_way: None, case }
    }
}

fn may_go_on(reducer: &Reducer<'_>) -> bool {
    !reducer.has_hung && !reducer.watcher.stop.load(Ordering::Relaxed)
}

/// Lets a shorter run take the place of the best one if it fails in the same way, and needs the same fault kinds. Returns a
/// shorter run that does not.
fn keep_shorter<'a>(best: &mut Reducer<'a>, next: Reducer<'a>) -> Option<Reducer<'a>> {
    best.has_hung |= next.has_hung;
    let (new, old) = (size(&next.case), size(&best.case));
    // A small world that fails all by itself shows something else.
    if new >= old || new.lines == 0 {
        return None;
    }
    let is_same_way = best.way.as_ref().is_some_and(|way| way.is_that_of(&next.case, &next.failure));
    if !is_same_way || harms(&next.case) != harms(&best.case) {
        return Some(next);
    }
    *best = Reducer { way: best.way.take(), ..next };
    None
}

/// What the faults of a run do to it. A bug that needs lost messages does not mind how they get lost.
fn harms(case: &Case) -> OrderedSet<FaultKind> {
    let harm = |kind| match kind {
        FaultKind::Cut | FaultKind::Lossy | FaultKind::Slow | FaultKind::Message | FaultKind::Pause => {
            FaultKind::Partition
        }
        FaultKind::TornWrite | FaultKind::CrashInStep | FaultKind::ProcessCrash | FaultKind::DiskStall => {
            FaultKind::Crash
        }
        other => other,
    };
    case.kinds().into_iter().map(harm).collect()
}

/// Searches small worlds for a shorter run than the best one. Returns the shortest that fails in another way.
fn search<'a>(best: &mut Reducer<'a>, whole: &Case) -> Option<Reducer<'a>> {
    let budget = Budget::of(whole);
    let worlds = small_worlds(best, whole);
    if worlds.is_empty() {
        return None;
    }
    let (mut search, mut other) = (Search::among(best.target, worlds, 0), None::<Reducer<'a>>);
    let mut reported = 0;
    while may_go_on(best)
        && !size(&best.case).is_short()
        && search.cost < budget.searching
        && search.advance(u64::MAX)
    {
        (reported..search.runs).for_each(|_| (best.watcher.tried)(&best.case));
        reported = search.runs;
        let Some(found) = search.findings.drain(..).find(|it| it.failure.is_like(&best.failure)) else {
            continue;
        };
        let mut next = Reducer::new(best.target, found.case, found.failure, best.watcher);
        let is_too_small = best.is_stalled_by_faults && !next.is_stalled_by_faults;
        if is_too_small || next.way != best.way && other.is_some() {
            continue;
        }
        next.reduce(budget.reducing);
        search.cost += budget.reducing - next.budget;
        other = other.into_iter().chain(keep_shorter(best, next)).min_by_key(|it| size(&it.case));
    }
    best.has_hung |= search.ensure_verdict().is_err();
    other
}

/// The case with no check but the violated one.
fn alone(target: &Target<'_>, case: &Case, failure: &Failure) -> Option<Case> {
    let check = case.check_of(failure)?;
    Some(Case { ignores_unnamed: true, ..target.changed(case, |it| it.check = vec![check])? })
}

/// Worlds without chance, which have the clients of the whole run, and the settings and the fault kinds of the reduced one.
fn small_worlds(reduced: &Reducer<'_>, whole: &Case) -> Vec<Case> {
    const COMMANDS_MIN: u64 = 4;
    const DOUBLINGS_OF_COMMANDS: u64 = 10;
    const HALVINGS_OF_LENGTH: u64 = 4;
    let (target, keys) = (reduced.target, Keys::from_seed(0));
    let dice = &mut Dice::new(&keys, NodeId(0), Life(0), 0);
    let needs_time = reduced.failure.is_late && reduced.failure.check != LINEARIZABLE.name;
    let mut base = whole.only(|line| matches!(line, Line::Command(_)));
    for setting in whole.invented.iter().filter(|setting| !reduced.case.invented.contains(setting)) {
        base = target.reverted(&base, setting).unwrap_or(base);
    }
    // Shrinking writes out random losses as single messages, and a run that has had none must get none.
    let (kinds, kinds_of_whole) = (reduced.case.kinds(), whole.kinds());
    let is_needed = |kind: &FaultKind| kinds.contains(kind) && kinds_of_whole.contains(kind);
    let world = |_| {
        let mut case = target.changed(&base, |it| {
            target.plain(it, dice);
            it.hunt.faults.retain(is_needed);
            if !reduced.case.has_added_liars() {
                it.hunt.liars = 0;
            }
            it.fault.retain(|fault| {
                base.scenario.defines_liars(fault)
                    || kind_of(&fault.what).is_none_or(|kind| is_needed(&kind)) && EVEN.draw(dice)
            });
            it.workload_spec_mut().limit_requests(&mut || COMMANDS_MIN << dice.below(DOUBLINGS_OF_COMMANDS));
            if !needs_time && base.may_resize() && SHRINKS_CLUSTER.draw(dice) {
                resize(it, it.cluster.nodes.min(FEW_NODES));
            }
        })?;
        if !needs_time && !case.must_heal() {
            case.duration =
                Duration::from_millis((case.duration.as_millis() >> dice.below(HALVINGS_OF_LENGTH)).max(1));
            case.heal = Duration::ZERO;
        }
        Some(case)
    };
    (0..SMALL_WORLDS).filter_map(world).collect()
}

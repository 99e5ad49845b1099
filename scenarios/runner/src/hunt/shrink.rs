//! From a failing run to a short scenario.
//!
//! A run that depends on many draws seldom still fails with constant latencies. So the same violation is also searched for in
//! small worlds without chance, and the shortest result wins.

use std::collections::BTreeMap;
use std::fmt;

use seedbed_contract::settings::Spanned;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId};

use super::reduce::Reducer;
use super::variants::resize;
use super::{Case, Failure, Line, Search, Target};
use crate::run::RunGuarantee;
use crate::scenario::{Check, Expect};

/// Events for reducing one run, and for all searches with their reductions.
const REDUCING: u64 = 6_000_000;
const SEARCHING: u64 = 40_000_000;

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
}

impl fmt::Display for Shrunk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (plural, seed) =
            (if self.lines == 1 { "" } else { "s" }, if self.has_seed { "with a seed" } else { "no seed" });
        write!(
            f,
            "{} line{plural}, {seed}{}",
            self.lines,
            if self.is_minimal { "" } else { ", perhaps not minimal" }
        )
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
    let lines = case.lines.iter().filter(|line| !line.is_draw()).count();
    Size {
        has_seed: lines < case.lines.len(),
        lines: lines + case.scenario.fault.len() + case.scenario.workload.len(),
    }
}

/// Shrinks a run that shows the failure.
#[must_use]
pub fn shrink(target: &Target<'_>, case: &Case, failure: &Failure) -> Shrunk {
    let case = &alone(target, case, failure).unwrap_or_else(|| case.clone());
    let mut best = Reducer::new(target, case.clone(), failure.clone());
    if !matches!(RunGuarantee::named(&failure.check), Some(RunGuarantee::NoHang | RunGuarantee::BoundedRun)) {
        best.reduce(REDUCING);
        search(&mut best, small_worlds(target, case, failure));
        if best.budget == 0 && !best.has_hung {
            best.reduce(3 * REDUCING);
        }
    }
    let Size { has_seed, lines } = size(&best.case);
    Shrunk {
        text: target.text(&best.case, &best.failure),
        failure: best.failure,
        lines,
        has_seed,
        is_minimal: best.budget > 0,
    }
}

fn search(best: &mut Reducer<'_>, worlds: Vec<Case>) {
    if worlds.is_empty() {
        return;
    }
    let mut search = Search::among(best.target, worlds, 0);
    // The shorter the best one is, the less a still shorter one is worth.
    let budget = |best: &Case| match size(best) {
        Size { has_seed: false, lines: ..=2 } => 0,
        Size { has_seed: false, lines: ..=5 } => SEARCHING / 10,
        _ => SEARCHING,
    };
    while !best.has_hung && search.cost < budget(&best.case) && search.advance(u64::MAX) {
        let Some(found) = search.findings.drain(..).find(|it| it.failure.is_like(&best.failure)) else {
            continue;
        };
        let mut next = Reducer::new(best.target, found.case, found.failure);
        next.reduce(REDUCING);
        best.has_hung |= next.has_hung;
        search.cost += REDUCING - next.budget;
        let (new, old) = (size(&next.case), size(&best.case));
        // A small world that fails all by itself shows something else.
        if new < old && (new.lines > 0 || old.lines == 0) {
            *best = next;
        }
    }
}

/// The case with no check but the violated one.
fn alone(target: &Target<'_>, case: &Case, failure: &Failure) -> Option<Case> {
    let written = case.scenario.check.iter().find(|check| check.label() == failure.check).cloned();
    let check = written.unwrap_or_else(|| Check {
        name: None,
        check: Some(Spanned::from(failure.check.clone())),
        always: None,
        eventually: None,
        within: None,
        from: Duration::ZERO,
        metric: None,
        protocol: Vec::new(),
        only: BTreeMap::new(),
        expect: Expect::Holds,
    });
    target.changed(case, |it| it.check = vec![check])
}

fn small_worlds(target: &Target<'_>, case: &Case, failure: &Failure) -> Vec<Case> {
    let keys = Keys::from_seed(0);
    let dice = &mut Dice::new(&keys, NodeId(0), Life(0), 0);
    let needs_time = failure.is_late && failure.check != "linearizable";
    let case = case.only(|line| matches!(line, Line::Command(_)));
    let world = |_| {
        let varied = if dice.chance(1, 2) { target.varied(&case, dice) } else { None };
        let mut case = target.changed(varied.as_ref().unwrap_or(&case), |it| {
            target.plain(it, dice);
            it.fault.retain(|_| dice.chance(1, 2));
            for workload in &mut it.workload.0 {
                workload.count = workload.count.min(4 << dice.below(10));
            }
            if !needs_time && dice.chance(2, 3) {
                resize(it, it.cluster.nodes.min(3));
            }
        })?;
        if !needs_time && case.scenario.check.iter().all(|check| check.eventually.is_none()) {
            (case.duration, case.heal) =
                (Duration::from_millis((case.duration.as_millis() >> dice.below(4)).max(1)), Duration::ZERO);
        }
        Some(case)
    };
    (0..64).filter_map(world).collect()
}

//! What the runs of a search rest on: the faults that have struck, and the checks that were not judged.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::remarks::Remarks;
use seedbed_contract::{Duration, FaultKind, Time};
use seedbed_sim::fault::{Action, Timed};
use seedbed_sim::network::Disturbance;
use serde::{Deserialize, Serialize};

use super::line::{kind_of, kind_of_crash};
use super::servers::crashes::is_out_of_crashes;
use super::servers::has_server_with_step;
use super::servers::timeline::Timeline;
use super::swarm::is_crash;
use super::{Case, Failure, Line, Target, concrete};
use crate::common::remarks::Gaps;
use crate::common::run_failure::RunFailure;
use crate::execution::trial::Examined;
use crate::experiment::Point;
use crate::registry::servers::{READY_METRIC, SCRIPTS_PASS};
use crate::scenario::{Check, DiskLoss, Expect, Rule};

/// These kinds do nothing of their own to nodes that use no disk.
const OF_DISKS: [FaultKind; 4] =
    [FaultKind::DiskStall, FaultKind::DiskFull, FaultKind::TornWrite, FaultKind::LostDisk];
const WARNINGS_MAX: usize = 20;
const INVENTED: &str = "the hunt has changed the settings (see `hunt.params`)";
const SCRIPTS_SPARED: &str = "no fault has struck while a script ran";

/// What the file of a target asks for.
#[derive(Clone, Debug)]
pub(super) struct Scope {
    /// The labels of the rules that some run must judge.
    required: Vec<String>,
    /// The labels of the rules that `[[check]]` asks for.
    written: Vec<String>,
}

impl Scope {
    /// `checks` are those of the file that apply to the point.
    pub(super) fn of(point: &Point, checks: &[Check]) -> Self {
        let is_required = |rule: &&Rule| {
            let is_it =
                |check: &Check| check.expect != Expect::Violated && check.rule().as_ref() == Some(*rule);
            point.scenario.strict && point.scenario.check.is_empty() || checks.iter().any(is_it)
        };
        let named = point.ready.rules().iter().take(point.ready.named_rules());
        Self {
            required: named.filter(is_required).map(Rule::to_string).collect(),
            written: checks.iter().filter_map(Check::rule).map(|rule| rule.to_string()).collect(),
        }
    }
}

/// What one run has tested.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(crate) struct Reach {
    /// A bit for each fault kind that has struck.
    struck: u32,
    has_used_disk: bool,
    gaps: Gaps,
    /// When it has ended, unless it is a branch.
    end: Option<Time>,
    /// When its servers have first shown that they work.
    pub(super) ready_at: Option<Duration>,
    /// Whether a fault has lasted while a script ran. `None` if nobody has looked.
    has_struck_script: Option<bool>,
    warnings: OrderedSet<String>,
    /// Those of them that concern the results of the run.
    of_results: OrderedSet<String>,
    /// Further warnings, which count only if all runs give them.
    omissions: OrderedSet<String>,
}

const fn bit(kind: FaultKind) -> u32 {
    1 << kind as u32
}

impl Reach {
    /// `undecided` says why the history has no verdict.
    pub(super) fn of(case: &Case, examined: &Examined, undecided: Option<RunFailure>) -> Self {
        let Examined { outcome, details, .. } = examined;
        let is_before_healing = |fault: &&Timed| outcome.healed.is_none_or(|healed| fault.at < healed);
        let mut kinds: OrderedSet<FaultKind> = outcome
            .faults
            .iter()
            .take_while(is_before_healing)
            .filter_map(|fault| case.kind_of(fault))
            .collect();
        for disk in &details.crashes_in_steps {
            kinds.extend([FaultKind::CrashInStep, kind_of_crash(*disk)]);
        }
        if details.has_changed_message {
            kinds.insert(FaultKind::Message);
        }
        let leaves_down = case.lines.iter().any(|line| matches!(line, Line::LeaveDown(_)));
        if leaves_down && outcome.healed.is_some() && !case.is_crash_stop() {
            kinds.insert(FaultKind::MinorityDown);
        }
        kinds.retain(|kind| details.has_used_disk || !OF_DISKS.contains(kind));
        let mut gaps = Gaps::of(&outcome.findings);
        if let Some(undecided) = undecided {
            gaps.unjudged.entry(LINEARIZABLE.name.into()).or_insert(undecided.message);
        }
        let Remarks { warnings, omissions, of_results, .. } = outcome.findings.remarks.clone();
        Self {
            struck: kinds.into_iter().map(bit).sum(),
            has_used_disk: details.has_used_disk,
            gaps,
            end: Some(outcome.end),
            ready_at: outcome.findings.numbers.get(READY_METRIC).map(|ms| Duration::from_millis(*ms as u64)),
            has_struck_script: None,
            warnings: warnings.difference(&omissions).cloned().collect(),
            of_results,
            omissions,
        }
    }

    /// Notes that the run has not judged the check with this label.
    pub(super) fn excuse(&mut self, label: String, reason: &str) {
        self.gaps.unjudged.insert(label, reason.into());
    }

    /// Adds what only the timeline of servers shows.
    pub(super) fn add_timeline(&mut self, case: &Case, timeline: &Timeline, faults: &[Timed]) {
        if timeline.has_crashed_between_changes {
            self.struck |= bit(FaultKind::CrashInStep);
        }
        let meets_script = |fault: &Line| {
            let end = if matches!(fault, Line::Fault(_, _, None)) { Duration::MAX } else { fault.end() };
            timeline.scripts.iter().any(|life| fault.at() < life.end && life.start < end)
        };
        self.has_struck_script = Some(concrete::faults(case, faults).iter().any(meets_script));
    }

    pub(super) fn of_branch(gaps: Gaps) -> Self {
        Self { gaps, ..Self::default() }
    }

    /// Why the run has not judged a rule.
    pub(crate) fn why_unjudged(&self, rule: &Rule) -> Option<&str> {
        if matches!(rule, Rule::Always(_, from) if self.end.is_some_and(|end| end <= Time::ZERO + *from)) {
            return Some("the run has ended before `from`");
        }
        self.gaps.unjudged.get(rule.name()?).map(String::as_str)
    }
}

impl Case {
    /// The kind of a fault that begins in its run.
    fn kind_of(&self, fault: &Timed) -> Option<FaultKind> {
        Some(match &fault.action {
            Action::Crash { loss, .. } => {
                kind_of_crash(*DiskLoss::ALL.iter().find(|disk| disk.loss() == *loss)?)
            }
            Action::Pause { .. } => FaultKind::Pause,
            Action::DiskStall { .. } => FaultKind::DiskStall,
            Action::DiskFull { full: true, .. } => FaultKind::DiskFull,
            Action::ClockJump { .. } => FaultKind::ClockJump,
            Action::Disturb { from, to, .. } if from.is_empty() || to.is_empty() => return None,
            Action::Disturb { how: Disturbance::Loss(_), .. } => FaultKind::Lossy,
            Action::Disturb { how: Disturbance::Delay(_), .. } => FaultKind::Slow,
            Action::Disturb { how: Disturbance::Cut, from, to, .. } => {
                self.kind_of_cut(fault.at, from.len() + to.len())
            }
            _ => return None,
        })
    }

    /// The simulator makes cut links of three kinds. This tells them apart by the line of that time, or else by the file.
    fn kind_of_cut(&self, at: Time, nodes: usize) -> FaultKind {
        let of_line =
            self.lines.iter().filter(|line| Time::ZERO + line.at() == at).find_map(|line| match line {
                Line::LossyCrash(_) => Some(FaultKind::CrashInStep),
                Line::Fault(what, ..) => {
                    kind_of(what).filter(|kind| matches!(kind, FaultKind::Cut | FaultKind::Partition))
                }
                _ => None,
            });
        let has = |kind| self.scenario.fault.iter().any(|fault| kind_of(&fault.what) == Some(kind));
        let is_split = has(FaultKind::Partition) && nodes == self.scenario.cluster.nodes as usize;
        of_line.unwrap_or(if is_split || !has(FaultKind::Cut) {
            FaultKind::Partition
        } else {
            FaultKind::Cut
        })
    }

    /// A clause for each check of which its run says nothing.
    pub(crate) fn gaps(&self, reach: &Reach) -> Vec<String> {
        let unjudged = |rule| Some(format!("{rule} is not judged: {}", reach.why_unjudged(rule)?));
        let unchecked = self.unchecked().into_iter().map(|name| format!("{name} is unchecked"));
        let matters = |rule: &&Rule| {
            !rule.is_among(&reach.gaps.unexercised)
                || self.scenario.check.iter().any(|check| check.rule().as_ref() == Some(*rule))
        };
        let bounds =
            self.bounds.iter().map(|bound| format!("{bound} is not judged: only `run` measures metrics"));
        let has_judged_none =
            self.ready.rules().iter().all(|rule| reach.why_unjudged(rule).is_some() && !matters(&rule));
        self.ready
            .rules()
            .iter()
            .filter(matters)
            .filter_map(unjudged)
            .chain(has_judged_none.then(|| "no check is exercised".into()))
            .chain(bounds)
            .chain(unchecked)
            .collect()
    }

    fn unchecked(&self) -> Vec<String> {
        self.scenario.unchecked.iter().map(|entry| entry.check.value.clone()).collect()
    }
}

/// Counts over the runs of a search.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    runs: u64,
    /// The runs without a violation. The others end early, so they say nothing of further checks.
    passed: u64,
    /// The runs that have failed only because the protocol needs a node that has crashed for good.
    pub(super) needed_nodes: u64,
    /// For each fault kind, the runs in which it has struck.
    struck: OrderedMap<FaultKind, u64>,
    has_used_disk: bool,
    /// By the label of the rule.
    unjudged: OrderedMap<String, Unjudged>,
    /// The same without the runs that had no case.
    doubted: OrderedMap<String, Unjudged>,
    /// The runs in which a check has passed without counting a case.
    uncounted: OrderedMap<String, u64>,
    /// The runs that have violated each check.
    violated: OrderedMap<String, u64>,
    /// The runs whose scripts have passed in spite of a fault. `None` if nobody has looked.
    scripts_under_faults: Option<u64>,
    /// The runs that have no verdict at all.
    without_verdict: Option<Unjudged>,
    warnings: OrderedSet<String>,
    /// For those that concern the results of a run, how many runs have given them.
    of_results: OrderedMap<String, u64>,
    /// Those that all runs so far have in common.
    omissions: OrderedSet<String>,
}

#[derive(Clone, Debug, Default)]
struct Unjudged {
    runs: u64,
    /// That of the first run. One that a probe gives is preferred to [`INVENTED`].
    reason: String,
}

impl Unjudged {
    fn add(&mut self, reason: &str) {
        if self.runs == 0 || self.reason == INVENTED {
            reason.clone_into(&mut self.reason);
        }
        self.runs += 1;
    }
}

impl Tally {
    /// A line for each warning of the runs. One about the results of only some runs becomes a note.
    #[must_use]
    pub fn warning_lines(&self) -> Vec<String> {
        let line = |text| match self.of_results.get(text) {
            Some(runs) if *runs < self.runs => format!("note: in {runs} of {} runs, {text}", self.runs),
            _ => format!("warning: {text}"),
        };
        self.warnings().map(line).collect()
    }

    /// Lines that name the checks without a case in any run. Unlike [`Tally::gaps`], they are no reason to act.
    #[must_use]
    pub fn checks_without_cases(&self, target: &Target<'_>) -> Vec<String> {
        let uncounted = self.uncounted.iter().filter(|(_, runs)| **runs == self.passed);
        let groups = [
            ("not exercised", self.not_exercised(target)),
            ("no case counted", uncounted.map(|(label, _)| label.as_str()).collect()),
        ];
        let filled = groups.into_iter().filter(|(_, labels)| !labels.is_empty());
        filled.map(|(what, labels)| format!("{what}: {}", labels.join(", "))).collect()
    }

    /// Counts a run. `file` is any case with the checks of the file.
    pub(super) fn add(&mut self, file: &Case, case: &Case, reach: &Reach, has_passed: bool) {
        self.runs += 1;
        self.omissions = if self.runs == 1 {
            reach.omissions.clone()
        } else {
            self.omissions.intersection(&reach.omissions).cloned().collect()
        };
        self.warnings.extend(reach.warnings.iter().take(WARNINGS_MAX - self.warnings.len()).cloned());
        for text in reach.of_results.intersection(&self.warnings) {
            *self.of_results.entry(text.clone()).or_default() += 1;
        }
        self.has_used_disk |= reach.has_used_disk;
        for kind in FaultKind::ALL.iter().filter(|kind| reach.struck & bit(**kind) != 0) {
            *self.struck.entry(*kind).or_default() += 1;
        }
        if !has_passed {
            return;
        }
        self.passed += 1;
        if let Some(has_struck) = reach.has_struck_script {
            let have_ended = !reach.gaps.unjudged.contains_key(SCRIPTS_PASS);
            *self.scripts_under_faults.get_or_insert(0) += u64::from(has_struck && have_ended);
        }
        // A file may name a check twice.
        let rules: OrderedMap<String, &Rule> =
            file.ready.rules().iter().map(|rule| (rule.to_string(), rule)).collect();
        for (label, rule) in rules {
            let reason =
                if case.ready.rules().contains(rule) { reach.why_unjudged(rule) } else { Some(INVENTED) };
            if let Some(reason) = reason {
                if !rule.is_among(&reach.gaps.unexercised) {
                    self.doubted.entry(label.clone()).or_default().add(reason);
                }
                self.unjudged.entry(label).or_default().add(reason);
            } else if rule.is_among(&reach.gaps.uncounted) {
                *self.uncounted.entry(label).or_default() += 1;
            }
        }
    }

    /// Counts the violations of the run that was added last.
    pub(super) fn note_violations(&mut self, failures: &[Failure]) {
        failures.iter().for_each(|failure| *self.violated.entry(failure.check.clone()).or_default() += 1);
    }

    /// Says why the run that was added last has no verdict.
    pub(super) fn note_no_verdict(&mut self, reason: &str) {
        self.without_verdict.get_or_insert_default().add(reason);
    }

    /// The number of runs.
    #[must_use]
    pub const fn runs(&self) -> u64 {
        self.runs
    }

    /// The first different warnings of the runs.
    pub fn warnings(&self) -> impl Iterator<Item = &String> {
        self.warnings.iter().chain(&self.omissions)
    }

    /// The number of runs in which a fault of this kind has struck.
    #[must_use]
    pub fn struck(&self, kind: FaultKind) -> u64 {
        self.struck.get(&kind).copied().unwrap_or(0)
    }

    /// Lines that say which fault kinds have struck, and which claimed or requested ones never have. For servers, they also say in
    /// how many runs each check was judged.
    #[must_use]
    pub fn faults(&self, target: &Target<'_>) -> Vec<String> {
        let case = &target.case;
        let mut lines = Vec::new();
        if let Some(crashes_max) = target.crash_stop() {
            let nodes = case.scenario.cluster.nodes;
            let crashes_max = crashes_max.min(nodes);
            lines.push(format!("fault model: crash-stop, with at most {crashes_max} of {nodes} nodes"));
            if case.crashed_nodes(case.duration).is_none_or(|nodes| !nodes.is_empty()) {
                let left = case.crashes_left(case.duration);
                lines.push(format!("the file's own crashes apply as written, and leave {left} to the hunt"));
            }
        }
        let counts: Vec<String> =
            self.struck.iter().map(|(kind, runs)| format!("{} {runs}", kind.name())).collect();
        lines.push(match counts.is_empty() {
            true => "no fault that a hunt can add struck in any run".into(),
            false => format!("runs in which a fault struck: {}", counts.join(", ")),
        });
        if self.needed_nodes > 0 {
            lines.push(format!("not judged after the healing: {} of {} runs, in which a node that the protocol needs stayed down", self.needed_nodes, self.runs));
        }
        let claimed = case.ready.bears();
        let mut missing: OrderedMap<&str, Vec<&str>> = OrderedMap::new();
        for &kind in
            FaultKind::ALL.iter().filter(|kind| self.struck(**kind) == 0 && **kind != FaultKind::Claimed)
        {
            let is_added = target.added_faults().contains(&kind);
            let why = match kind {
                _ if !is_added && !claimed.contains(&kind) => continue,
                _ if !is_added
                    && case.is_crash_stop()
                    && !is_crash(kind)
                    && kind != FaultKind::CrashInStep =>
                {
                    " (outside the fault model)"
                }
                _ if !is_added && target.crash_stop() == Some(0) => " (the fault model allows no crash)",
                _ if !is_added => " (not in `hunt.faults`)",
                _ if (OF_DISKS.contains(&kind)
                    || !case.strategy.crashes_between_sends && kind == FaultKind::CrashInStep)
                    && !self.has_used_disk =>
                {
                    " (no node uses its disk)"
                }
                _ if (is_crash(kind) || kind == FaultKind::CrashInStep) && is_out_of_crashes(case) => {
                    " (`hunt.crash_at_most` leaves none; the file's own crashes count, and must name nodes by number)"
                }
                FaultKind::MinorityDown if case.heal.is_zero() => " (needs `run.heal`)",
                FaultKind::Message if case.scenario.network.ordered => " (the network is ordered)",
                _ => "",
            };
            missing.entry(why).or_default().push(kind.name());
        }
        lines.extend(
            missing.into_iter().map(|(why, kinds)| format!("never struck: {}{why}", kinds.join(", "))),
        );
        if case.strategy.follows_timelines {
            if self.has_used_disk && has_server_with_step(case) {
                lines.push("not tested: crashes between changes of files, on servers with a `step`".into());
            }
            if case.heal > case.scenario.run.heal {
                let (own, file) = (case.heal, case.scenario.run.heal);
                lines.push(format!(
                    "runs heal for up to {own} and not {file}, so that the servers can recover"
                ));
            }
            lines.extend(self.judged_line(target));
        }
        lines
    }

    /// A run that violates one check says nothing of the others.
    fn judged_line(&self, target: &Target<'_>) -> Option<String> {
        let labels: OrderedSet<String> = target.rules().iter().map(Rule::to_string).collect();
        let count = |label: &String| {
            let violated = self.violated.get(label).copied().unwrap_or(0);
            let held = match self.scripts_under_faults {
                Some(runs) if label == SCRIPTS_PASS => runs,
                _ => self.passed - self.unjudged.get(label).map_or(0, |unjudged| unjudged.runs),
            };
            format!("{label} {}", held + violated)
        };
        let counts: Vec<String> = labels.iter().map(count).collect();
        (!counts.is_empty()).then(|| format!("runs in which a check was judged: {}", counts.join(", ")))
    }

    /// Whether scripts have passed, but never under a fault. That shows no more than `run` does.
    fn has_spared_scripts(&self, target: &Target<'_>) -> bool {
        self.scripts_under_faults == Some(0)
            && target.rules().contains(&Rule::Promise(SCRIPTS_PASS.into()))
            && !self.violated.contains_key(SCRIPTS_PASS)
            && !self.is_never_judged(SCRIPTS_PASS)
    }

    /// A line for each check that some runs or all have not judged. Only if there is none, and no finding, every exercised
    /// check holds.
    #[must_use]
    pub fn gaps(&self, target: &Target<'_>) -> Vec<String> {
        let which = if self.passed == self.runs { "runs" } else { "runs without a violation" };
        let unjudged = |(label, Unjudged { runs, reason }): (&String, &Unjudged)| {
            format!("{label}: not judged in {runs} of {} {which}: {reason}", self.passed)
        };
        let that_matter =
            self.unjudged.iter().filter_map(|(label, all)| match self.is_asked(label, target) {
                true => Some((label, all)),
                false => self.doubted.get_key_value(label),
            });
        let mut lines: Vec<String> = that_matter.map(unjudged).collect();
        if self.has_spared_scripts(target) {
            let or_ended =
                if self.unjudged.contains_key(SCRIPTS_PASS) { ", or the script has not ended" } else { "" };
            lines.push(format!("{SCRIPTS_PASS}: not judged: {SCRIPTS_SPARED}{or_ended}"));
        }
        if let Some(Unjudged { runs, reason }) = &self.without_verdict {
            lines.push(format!("{runs} of {} runs are not judged: {reason}", self.runs));
        }
        lines.extend(
            target
                .case
                .bounds
                .iter()
                .map(|bound| format!("{bound}: not judged: only `run` measures metrics")),
        );
        lines
            .extend(target.unchecked().iter().map(|name| format!("{name}: unchecked, as the scenario asks")));
        if target.case.ready.rules().is_empty() {
            lines.push("there is no check to judge, so only panics and hangs count".into());
        } else if self.passed > 0 && !target.rules().iter().any(|rule| self.has_judged_safety_by(rule)) {
            lines.push("no safety check was judged, so a wrong state would go unnoticed".into());
        }
        lines
    }

    /// A line for each [required check](Target::required_checks) that no run has judged.
    #[must_use]
    pub fn never_judged(&self, target: &Target<'_>) -> Vec<String> {
        let ended = self.runs - self.needed_nodes - self.without_verdict.as_ref().map_or(0, |it| it.runs);
        let not_exercised = self.not_exercised(target);
        // A scenario with `hunt.faults = []` asks only for other seeds and orders of threads.
        let lacks_faults = self.has_spared_scripts(target) && !target.added_faults().is_empty();
        let is_never_judged = |label: &&String| {
            let is_unjudged = self.unjudged.get(*label).is_some_and(|it| it.runs == ended);
            is_unjudged && !not_exercised.contains(&label.as_str()) || lacks_faults && *label == SCRIPTS_PASS
        };
        let failure = |label| format!("{label}: no run has judged it");
        target.required_checks().iter().filter(is_never_judged).map(failure).collect()
    }

    fn has_judged_safety_by(&self, rule: &Rule) -> bool {
        let label = rule.to_string();
        rule.is_of_safety() && (self.violated.contains_key(&label) || !self.is_never_judged(&label))
    }

    fn is_never_judged(&self, label: &str) -> bool {
        self.unjudged.get(label).is_some_and(|it| it.runs == self.passed)
    }

    /// Whether a run without a case leaves a gap: `[[check]]` asks for the check, or the search has judged nothing at all.
    fn is_asked(&self, label: &String, target: &Target<'_>) -> bool {
        target.scope.written.contains(label)
            || target.rules().iter().all(|rule| self.is_never_judged(&rule.to_string()))
    }

    fn not_exercised(&self, target: &Target<'_>) -> Vec<&str> {
        let is_meant = |label: &&String| {
            self.is_never_judged(label) && !self.doubted.contains_key(*label) && !self.is_asked(label, target)
        };
        self.unjudged.keys().filter(is_meant).map(String::as_str).collect()
    }
}

impl Target<'_> {
    /// The checks that must not stay unjudged: those of `[[check]]` that are expected to hold, or in strict mode all named ones.
    #[must_use]
    pub fn required_checks(&self) -> &[String] {
        &self.scope.required
    }

    /// The checks that the scenario leaves out.
    #[must_use]
    pub fn unchecked(&self) -> Vec<String> {
        self.case.unchecked()
    }

    /// What its runs judge.
    #[must_use]
    pub fn rules(&self) -> &[Rule] {
        self.case.ready.rules()
    }
}

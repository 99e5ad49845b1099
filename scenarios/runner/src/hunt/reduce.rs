//! Makes one failing run smaller, by changes after which the same check still fails in the same way.

use std::sync::atomic::{AtomicBool, Ordering};

use rayon::prelude::*;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::settings::Probability;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId, Time};
use seedbed_sim::fault::Selector;
use seedbed_sort::ColdSort;

use super::concrete::{self, Traffic};
use super::crash_stop::has_restart;
use super::failure_signature::Way;
use super::lasting;
use super::liars::union;
use super::line::{Part, kind_of, left_down};
use super::servers::with_earlier_crash;
use super::variants::{FEW_NODES, Invented, resize};
use super::{Case, Failure, Line, Target};
use crate::execution::prepared_run::Encoding;
use crate::scenario::{ClockSpec, DiskLoss, DiskSpec, Fault, NodeDice, Scenario, What};

/// The number of seeds with which a run without `[[draw]]` must fail.
const SEEDS: u64 = 20;
const SECOND: Duration = Duration::from_secs(1);
/// Maximum number of times that all kinds of change are tried. One kind may open the way for another.
const PASSES_MAX: u32 = 4;
/// The number of sets of constant delays that are tried in the place of random ones.
const PLAIN_WORLDS: u64 = 4;
/// The times of a longer run of servers are not worth rounding.
const ROUNDED_LINES_MAX: usize = 8;
/// Maximum numbers of faults, of rules for messages, and of commands in a scenario file.
const FAULTS_MAX: usize = 1000;
const MESSAGES_MAX: usize = 1000;
const COMMANDS_MAX: usize = 10_000;

pub(super) struct Reducer<'a> {
    pub(super) target: &'a Target<'a>,
    pub(super) case: Case,
    pub(super) failure: Failure,
    /// If there is one, a smaller run counts only if it fails in this way.
    pub(super) way: Option<Way>,
    /// Whether the run makes progress without its faults. A smaller run must do so, too: one without clients never does.
    pub(super) is_stalled_by_faults: bool,
    /// The events that it may still simulate.
    pub(super) budget: u64,
    pub(super) has_hung: bool,
    /// Whether the run is one of crash-stop. A smaller run must be so, too.
    pub(super) forbids_restarts: bool,
    pub(super) watcher: Watcher<'a>,
}

/// Whoever waits for a shrinking.
#[derive(Clone, Copy)]
pub(super) struct Watcher<'a> {
    /// Once this is set, nothing more is tried.
    pub(super) stop: &'a AtomicBool,
    /// Gets the shortest case so far, after each run.
    pub(super) tried: &'a (dyn Fn(&Case) + Sync),
}

/// What has come of a smaller run.
struct Tried {
    cost: u64,
    has_hung: bool,
    /// Its failure, if that is the one to keep.
    failure: Option<Failure>,
}

fn fails_by_itself(case: &Case, failure: &Failure) -> bool {
    case.run_without_faults().failures.iter().any(|it| it.is_like(failure))
}

impl<'a> Reducer<'a> {
    pub(super) fn new(target: &'a Target<'a>, case: Case, failure: Failure, watcher: Watcher<'a>) -> Self {
        let way = Some(Way::of(&case, &failure));
        let is_stalled_by_faults = failure.is_about_progress() && !fails_by_itself(&case, &failure);
        let forbids_restarts = case.is_crash_stop() && !has_restart(&case.run().faults);
        Self {
            target,
            case,
            failure,
            way,
            is_stalled_by_faults,
            budget: 0,
            has_hung: false,
            forbids_restarts,
            watcher,
        }
    }

    pub(super) fn reduce(&mut self, budget: u64) {
        self.budget = budget;
        self.keep_named_commands();
        self.shorten(SECOND);
        self.write_out_faults();
        self.remove_lines();
        self.revert_settings();
        for _ in 0..PASSES_MAX {
            let before = self.case.lines.clone();
            self.write_out_traffic();
            self.remove_lines();
            self.revert_settings();
            self.simplify_world();
            self.simplify_faults();
            self.merge_cuts();
            self.close_gaps();
            self.shorten(SECOND);
            self.round();
            if self.case.lines == before {
                break;
            }
        }
        self.shorten(Duration::ZERO);
        // In a simpler and shorter world, some may never strike.
        self.remove_faults_of_file();
        self.remove_lines();
        self.name_stopped_nodes();
        // Without a line that says otherwise, all these runs had seed 0.
        let has_seed = self.case.lines.iter().any(|line| line.is_draw() && line.at().is_zero());
        let fails = |seed| self.case.seeded(seed).run().failures.iter().any(|it| it.is_like(&self.failure));
        if !has_seed && (self.has_hung || !(1..SEEDS).into_par_iter().all(fails)) {
            self.case = self.case.seeded(0);
        }
    }

    /// Each try of servers takes a second or more. So the changes that make later tries cheaper come first, and single segments and
    /// simpler worlds are left out. The seed stays, because their timeouts depend on it.
    pub(super) fn reduce_servers(&mut self, budget: u64) {
        self.budget = budget;
        self.shorten(SECOND);
        self.write_out_faults();
        self.remove_lines();
        self.revert_settings();
        self.attempt_any(with_earlier_crash(&self.case).into_iter());
        self.keep_named_commands();
        self.shorten(SECOND);
        if self.has_clients() {
            let ran = self.case.listen(Some(Traffic::new(&self.case.scenario)), Encoding::AsConfigured);
            self.replace_commands(ran.listener.unwrap_or_default().commands);
        }
        self.remove_lines();
        self.shorten(Duration::ZERO);
        self.simplify_faults();
        // The run is short enough by now, so it counts as minimal even if the budget ends while its times are rounded.
        let left = self.budget;
        if self.case.lines.len() <= ROUNDED_LINES_MAX {
            self.round();
        }
        if !self.has_hung && !self.watcher.stop.load(Ordering::Relaxed) {
            self.budget = left;
        }
        if !self.case.lines.iter().any(Line::is_draw) {
            self.case = self.case.seeded(0);
        }
    }

    fn try_out(&self, case: &Case) -> Tried {
        let mut ran = case.run();
        if !ran.left_down.is_empty() && lasting::may_need_any_node(&self.target.case) {
            lasting::excuse(case, &mut ran);
        }
        let has_hung = ran.failures.iter().any(|it| it.ends_search() && !case.is_unjudged_by(it));
        if self.forbids_restarts && has_restart(&ran.faults) {
            return Tried { cost: ran.cost, has_hung, failure: None };
        }
        let failure = ran.failures.into_iter().find(|it| it.is_like(&self.failure));
        let failure = failure.filter(|it| self.way.as_ref().is_none_or(|way| way.is_that_of(case, it)));
        let failure = failure.filter(|it| !(self.is_stalled_by_faults && fails_by_itself(case, it)));
        // A file may be invalid without a line: `linearizable` needs a command.
        Tried {
            cost: ran.cost,
            has_hung,
            failure: failure.filter(|_| self.target.changed(case, |_| ()).is_some()),
        }
    }

    fn pay(&mut self, cost: u64, has_hung: bool) {
        (self.watcher.tried)(&self.case);
        self.has_hung |= has_hung;
        let is_over = self.has_hung || self.watcher.stop.load(Ordering::Relaxed);
        self.budget = if is_over { 0 } else { self.budget.saturating_sub(cost) };
    }

    /// Continues with the first of these cases that still shows the failure, and returns its place.
    ///
    /// Each thread tries one of them. What the threads have tried after the first success does not count, not even for the
    /// budget, so the result is that of a single thread.
    fn attempt_any(&mut self, mut cases: impl Iterator<Item = Case>) -> Option<usize> {
        let mut place = 0;
        while self.budget > 0 {
            let some: Vec<Case> = cases.by_ref().take(rayon::current_num_threads()).collect();
            if some.is_empty() {
                break;
            }
            let tried: Vec<Tried> = some.par_iter().with_max_len(1).map(|case| self.try_out(case)).collect();
            for (case, Tried { cost, has_hung, failure }) in some.into_iter().zip(tried) {
                if self.budget == 0 {
                    break;
                }
                self.pay(cost, has_hung);
                if let Some(failure) = failure {
                    (self.case, self.failure) = (case, failure);
                    return Some(place);
                }
                place += 1;
            }
        }
        None
    }

    /// Continues with this case if it still shows the failure. Returns whether it does.
    fn attempt(&mut self, case: Case) -> bool {
        self.attempt_any(std::iter::once(case)).is_some()
    }

    fn fails_without_faults(&mut self, case: &Case) -> bool {
        let ran = case.calm().run();
        self.pay(ran.cost, ran.failures.iter().any(Failure::ends_search));
        ran.failures.iter().any(|it| it.is_like(&self.failure))
    }

    /// A world that is too small or too short may fail without any fault, and that would be another failure.
    fn attempt_world(&mut self, case: Case) -> bool {
        // For servers, these further runs cost too much. `is_stalled_by_faults` covers the usual case.
        self.budget > 0
            && (!case.strategy.tries_without_faults
                || !self.fails_without_faults(&case)
                || self.fails_without_faults(&self.case.clone()))
            && self.attempt(case)
    }

    fn change(&mut self, change: impl FnOnce(&mut Scenario)) -> bool {
        self.target.changed(&self.case, change).is_some_and(|case| self.attempt_world(case))
    }

    /// Puts lines in the place of others, and of a part of the scenario. A scenario file holds at most `max` of them.
    fn replace(
        &mut self,
        old: fn(&Line) -> bool,
        new: Vec<Line>,
        max: usize,
        change: fn(&mut Scenario),
    ) -> bool {
        if new.len() > max {
            return false;
        }
        let mut case = self.case.only(|line| !old(line));
        case.lines.extend(new);
        self.target.changed(&case, change).is_some_and(|case| self.attempt(case))
    }

    fn write_out_faults(&mut self) {
        let faults = concrete::faults(&self.case, &self.case.run().faults);
        self.replace(
            |line| matches!(line, Line::Fault(..) | Line::LossyCrash(_)),
            faults,
            FAULTS_MAX,
            |it| {
                // A join also says which nodes are absent at the start, so it is not written out.
                let is_kept =
                    |fault: &&Fault| matches!(fault.what, What::Join { .. }) || it.defines_liars(fault);
                it.fault = it.fault.iter().filter(is_kept).cloned().collect();
                it.class.iter_mut().for_each(|class| class.churn = None);
                it.workload_spec_mut().remove_faults();
            },
        );
        self.remove_faults_of_file();
    }

    fn remove_faults_of_file(&mut self) {
        for index in (0..self.case.scenario.fault.len()).rev() {
            if !self.case.scenario.defines_liars(&self.case.scenario.fault[index]) {
                self.change(|it| drop(it.fault.remove(index)));
            }
        }
    }

    fn write_out_traffic(&mut self) {
        let Traffic { commands, lost, .. } = self
            .case
            .listen(Some(Traffic::new(&self.case.scenario)), Encoding::AsConfigured)
            .listener
            .unwrap_or_default();
        let loses = |line: &Line| match line {
            Line::Fault(what, ..) => matches!(**what, What::Lossy { .. }),
            other => matches!(other, Line::Message(message) if message.rule().delay.is_none()),
        };
        self.replace(loses, lost, MESSAGES_MAX, |it| {
            (it.network.loss, it.network.burst) = (Probability::NEVER, None)
        });
        if self.has_clients() && self.can_write_commands() {
            self.replace_commands(commands);
        }
    }

    fn has_clients(&self) -> bool {
        self.case.scenario.workload_spec().client_groups() > 0
    }

    /// Written commands have no client that tries again, and that joins its attempts into one operation. A run must not fail only for
    /// lack of that.
    fn can_write_commands(&self) -> bool {
        if !(self.has_clients() && self.case.has_clients_with_memory()) {
            return true;
        }
        let needs_clients = || self.case.ready.command_samples().iter().any(|sample| sample.needs_client);
        !self.failure.is_about_progress() && (self.failure.check != LINEARIZABLE.name || !needs_clients())
    }

    fn replace_commands(&mut self, commands: Vec<Line>) -> bool {
        self.replace(
            |line| matches!(line, Line::Command(_)),
            commands,
            COMMANDS_MAX,
            |it| it.workload_spec_mut().remove_clients(),
        )
    }

    /// Tries the run with only the commands that its violation names, and then also with those between them. If that works, each
    /// further try is much cheaper.
    fn keep_named_commands(&mut self) {
        if self.failure.evidence.is_empty() || !self.can_write_commands() {
            return;
        }
        let ran = self.case.listen(Some(Traffic::new(&self.case.scenario)), Encoding::AsConfigured);
        let Traffic { commands, ids, .. } = ran.listener.unwrap_or_default();
        let named: Vec<usize> =
            (0..ids.len()).filter(|place| self.failure.evidence.contains(&ids[*place])).collect();
        let Some((&first, &last)) = named.first().zip(named.last()) else { return };
        let with_those_between = &commands[first..=last];
        if !self.replace_commands(named.iter().map(|place| commands[*place].clone()).collect())
            && with_those_between.len() > named.len()
        {
            self.replace_commands(with_those_between.to_vec());
        }
    }

    /// Under crash-stop, lets `run.leave_down` name its nodes, which is easier to read.
    fn name_stopped_nodes(&mut self) {
        if self.forbids_restarts
            && left_down(&self.case.lines).is_some()
            && let Some(nodes) = self.case.crashed_nodes(self.case.duration).filter(|nodes| !nodes.is_empty())
        {
            let mut case = self.case.clone();
            case.leave_down(union(nodes.into_iter().map(Selector::Index).collect()));
            self.attempt(case);
        }
    }

    /// Delta debugging: it ends when no single line can go.
    fn remove_lines(&mut self) {
        let mut size = self.case.lines.len();
        while size > 0 && self.budget > 0 {
            let before = self.case.lines.len();
            // The chunks go from the last to the first, so that a removal moves no line that is still to be tried.
            let mut ends: Vec<usize> = (1..=before).rev().step_by(size).collect();
            loop {
                let case = self.case.clone();
                let without = |end: &usize| {
                    case.with([&case.lines[..end.saturating_sub(size)], &case.lines[*end..]].concat())
                };
                let Some(place) = self.attempt_any(ends.iter().map(without)) else { break };
                ends.drain(..=place);
            }
            let has_removed = self.case.lines.len() < before;
            if size > 1 {
                size /= 2;
            } else if !has_removed {
                // Single lines are tried until none goes, because a line may have been needed only for one that is gone.
                break;
            }
        }
    }

    /// Takes back the settings that the hunt has invented and the failure does not need.
    fn revert_settings(&mut self) {
        for setting in self.case.invented.clone() {
            if let Some(case) = self.target.reverted(&self.case, &setting) {
                self.attempt(case);
            }
        }
    }

    fn simplify_world(&mut self) {
        let (target, keys) = (self.target, Keys::from_seed(0));
        for nth in 0..PLAIN_WORLDS {
            if self.change(|it| target.plain(it, &mut Dice::new(&keys, NodeId(0), Life(0), nth))) {
                break;
            }
        }
        if self.change(|it| it.disk = DiskSpec::default()) {
            self.case.invented.retain(|setting| *setting != Invented::Sync);
        }
        self.change(|it| it.clocks = ClockSpec::default());
        self.change(|it| it.network.reorder = None);
        self.change(|it| it.run.dice = NodeDice::Staggered);
        for last in (FEW_NODES..self.case.scenario.cluster.nodes).rev() {
            if !self.case.may_resize()
                || self.case.lines.iter().any(|line| line.names(last))
                || !self.change(|it| resize(it, last))
            {
                break;
            }
        }
    }

    /// Replaces faults by simpler ones of the kinds that the run has.
    fn simplify_faults(&mut self) {
        let kinds = self.case.kinds();
        for index in 0..self.case.lines.len() {
            let Line::Fault(what, at, lasts) = self.case.lines[index].clone() else { continue };
            let simpler = match *what {
                What::Crash { target, disk } if disk != DiskLoss::Unsynced => {
                    What::Crash { target, disk: DiskLoss::Unsynced }
                }
                What::Lossy { from, to, .. }
                | What::Slow { from, to, .. }
                | What::Cut { from, to, both: false } => What::Cut { from, to, both: true },
                _ => continue,
            };
            if kind_of(&simpler).is_some_and(|kind| kinds.contains(&kind)) {
                let mut case = self.case.clone();
                case.lines[index] = Line::Fault(simpler.into(), at, lasts);
                self.attempt(case);
            }
        }
    }

    /// Several cuts may together keep one node from the others, and none can go alone. In some workloads, a node that is cut off
    /// is the usual cause of a loss, so this tries that in their place.
    fn merge_cuts(&mut self) {
        let loses_messages = |line: &Line| match line {
            Line::Fault(what, ..) => {
                matches!(**what, What::Partition { .. } | What::Cut { .. } | What::Lossy { .. })
            }
            other => matches!(other, Line::Message(message) if message.rule().delay.is_none()),
        };
        if !self.case.scenario.workload_spec().suspects_isolated_node()
            || self.case.lines.iter().filter(|line| loses_messages(line)).count() < 2
        {
            return;
        }
        let rest = self.case.only(|line| !loses_messages(line));
        let isolated = |node| {
            let partition = What::Partition { sides: vec![Selector::Index(node).into()] };
            rest.with([&rest.lines[..], &[Line::Fault(partition.into(), Duration::ZERO, None)]].concat())
        };
        self.attempt_any((0..rest.scenario.cluster.nodes).map(isolated));
    }

    /// Ends the run soon after its failure, or heals it soon after its last line.
    fn shorten(&mut self, slack: Duration) {
        let last = self.case.lines.iter().map(Line::at).max().unwrap_or_default();
        let failed = self.failure.at.since(Time::ZERO);
        for end in if self.failure.is_late { vec![last, last + SECOND, failed] } else { vec![failed] } {
            let duration = Duration::from_millis(((end + slack).as_millis() / 100 + 1) * 100);
            let mut case = self.case.only(|line| line.at() < duration);
            (case.duration, case.heal) =
                (duration, if self.failure.is_late { case.heal } else { Duration::ZERO });
            if case.must_heal() {
                case.heal = self.case.heal;
            }
            if case.duration + case.heal < self.case.duration + self.case.heal && self.attempt_world(case) {
                return;
            }
        }
    }

    /// Cuts time out of the stretches in which no line begins or ends.
    fn close_gaps(&mut self) {
        let mut times: Vec<_> =
            self.case.lines.iter().flat_map(|line| [line.at(), line.end()]).chain([Duration::ZERO]).collect();
        times.cold_sort();
        for pair in times.windows(2).rev() {
            let (gap_start, gap_end) = (pair[0], pair[1]);
            let gap_ms = (gap_end - gap_start).as_millis();
            // Whole periods of timers are likeliest to go unnoticed.
            let cuts = [1, 300, 1000, gap_ms / 2]
                .map(|left_ms| Duration::from_millis(gap_ms.saturating_sub(left_ms) / 100 * 100));
            let case = self.case.clone();
            self.attempt_any(
                cuts.into_iter().filter(|cut| !cut.is_zero()).map(|cut| cut_out(&case, cut, gap_end)),
            );
        }
    }

    /// Rounds each duration of each line down or up, to the coarsest unit from seconds to microseconds that still fails.
    fn round(&mut self) {
        for index in 0..self.case.lines.len() {
            for part in [Part::At, Part::Lasts, Part::Delay] {
                self.round_part(index, part);
            }
        }
    }

    fn round_part(&mut self, index: usize, part: Part) {
        let mut case = self.case.clone();
        let Some(nanos) = case.lines[index].duration_mut(part).map(|value| value.as_nanos()) else { return };
        let units =
            (3..=9).rev().map(|power| 10_u64.pow(power)).take_while(|unit| !nanos.is_multiple_of(*unit));
        let values = units
            .filter(|unit| nanos > *unit)
            .flat_map(|unit| [nanos / unit * unit, nanos.next_multiple_of(unit)]);
        self.attempt_any(values.filter_map(|nanos| {
            *case.lines[index].duration_mut(part)? = Duration::from_nanos(nanos);
            Some(case.clone())
        }));
    }
}

/// The case with `cut` less time before `gap_end`. Later lines come earlier, and those that span the gap get shorter.
fn cut_out(case: &Case, cut: Duration, gap_end: Duration) -> Case {
    let mut case = case.clone();
    for line in &mut case.lines {
        let part = if line.at() >= gap_end {
            Part::At
        } else if line.end() >= gap_end {
            Part::Lasts
        } else {
            continue;
        };
        if let Some(value) = line.duration_mut(part) {
            *value = *value - cut;
        }
    }
    case
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Command::{Panic, Take, Tell};
    use crate::testing::{CHECK, target};

    static NEVER: AtomicBool = AtomicBool::new(false);

    fn reducer<'a>(target: &'a Target<'a>) -> Reducer<'a> {
        let failure = target.case.failure().expect("the run fails");
        Reducer {
            budget: u64::MAX,
            ..Reducer::new(target, target.case.clone(), failure, Watcher { stop: &NEVER, tried: &|_| () })
        }
    }

    fn times_ms(case: &Case) -> Vec<u64> {
        case.lines.iter().map(|line| line.at().as_millis()).collect()
    }

    /// A target in which each mark N from 1 to 13 is taken at N milliseconds.
    fn thirteen_marks(forbidden: &[u32]) -> Target<'static> {
        let commands: Vec<_> = (1..=13).map(|mark| (mark.into(), 0, Take(mark))).collect();
        target(forbidden, &commands, "")
    }

    #[test]
    fn remove_lines_keeps_exactly_the_lines_that_the_failure_needs() {
        for needed in [&[1][..], &[13], &[6, 7], &[1, 5, 13], &[2, 4, 6, 8, 10, 12]] {
            let target = thirteen_marks(needed);
            let mut reducer = reducer(&target);
            reducer.remove_lines();
            assert_eq!(times_ms(&reducer.case), Vec::from_iter(needed.iter().copied().map(u64::from)));
        }
    }

    #[test]
    fn the_commands_that_a_violation_names_are_tried_first() {
        for (needed, kept) in [(&[4, 7][..], &[4, 7][..]), (&[4, 5, 7], &[4, 5, 6, 7])] {
            let target = thirteen_marks(needed);
            let mut reducer = reducer(&target);
            let traffic =
                target.case.listen(Some(Traffic::new(&target.case.scenario)), Encoding::AsConfigured);
            let ids = traffic.listener.unwrap().ids;
            reducer.failure.evidence = vec![ids[3], ids[6]];
            reducer.keep_named_commands();
            assert_eq!(times_ms(&reducer.case), kept);
        }
    }

    #[test]
    fn remove_lines_tries_a_line_again_after_another_has_gone() {
        // The first message from n0 to n1 is lost. Mark 2 arrives only after mark 1, until the rule for that loss is gone.
        let commands = [(1, 0, Tell { to: 1, mark: 1 }), (2, 0, Tell { to: 1, mark: 2 })];
        let target = target(&[2], &commands, "message = [{ from = 0, to = 1, nth = 1, fate = \"lose\" }]");
        let mut reducer = reducer(&target);
        assert!(matches!(reducer.case.lines[0], Line::Message(_)), "the rule is tried last");
        reducer.remove_lines();
        assert_eq!(times_ms(&reducer.case), [2]);
    }

    #[test]
    fn remove_lines_does_not_trade_the_failure_for_another() {
        let target = target(&[1], &[(1, 0, Take(1)), (2, 0, Panic)], "");
        let mut reducer = reducer(&target);
        assert!(
            !reducer.attempt(target.case.with(target.case.lines[1..].to_vec())),
            "a panic is another failure"
        );
        reducer.remove_lines();
        assert_eq!((times_ms(&reducer.case), reducer.failure.check.as_str()), (vec![1], CHECK));
    }

    #[test]
    fn remove_lines_does_not_trade_one_way_to_violate_a_check_for_another() {
        // The mark comes first in a message. Without that, it would come later in a command.
        let target = target(&[1], &[(1, 0, Tell { to: 1, mark: 1 }), (9, 0, Take(1))], "");
        let (mut strict, mut lenient) = (reducer(&target), Reducer { way: None, ..reducer(&target) });
        let other_way = target.case.with(target.case.lines[1..].to_vec());
        assert!(!strict.attempt(other_way.clone()) && lenient.attempt(other_way));
    }

    #[test]
    fn the_result_and_the_budget_are_the_same_on_any_number_of_threads() {
        let target = thirteen_marks(&[2, 7, 11]);
        let on = |threads| {
            let mut reducer = reducer(&target);
            rayon::ThreadPoolBuilder::new()
                .num_threads(threads)
                .build()
                .unwrap()
                .install(|| reducer.reduce(1_000_000));
            (reducer.case.lines, reducer.budget)
        };
        assert_eq!(on(1), on(5));
    }

    #[test]
    fn remove_lines_runs_nothing_after_its_budget_is_spent() {
        let target = thirteen_marks(&[1]);
        let mut reducer = Reducer { budget: 1, ..reducer(&target) };
        reducer.remove_lines();
        assert_eq!((reducer.case.lines.len(), reducer.budget), (13, 0));
    }

    #[test]
    fn cut_out_moves_later_lines_and_shortens_those_that_span_the_gap() {
        let ms = Duration::from_millis;
        let pause = |at, lasts| {
            let what = What::Pause { target: seedbed_sim::fault::Selector::Index(0).into() };
            Line::Fault(what.into(), ms(at), Some(ms(lasts)))
        };
        let case = target(&[], &[], "").case.with(vec![pause(10, 20), pause(20, 500), pause(520, 30)]);
        assert_eq!(cut_out(&case, ms(400), ms(520)).lines, [pause(10, 20), pause(20, 100), pause(120, 30)]);
    }

    #[test]
    fn round_takes_the_coarsest_unit_that_leaves_a_time_above_zero() {
        let target = target(&[1, 2], &[(37, 0, Take(1)), (456, 0, Take(2))], "");
        let mut reducer = reducer(&target);
        reducer.round();
        assert_eq!(times_ms(&reducer.case), [30, 400]);
    }

    #[test]
    fn reduce_drops_needless_faults_and_the_seed_and_ends_the_run_soon_after_the_failure() {
        let fault = "fault = [{ kind = \"pause\", target = \"n2\", at = \"5ms\", lasts = \"5ms\" }]";
        let target = target(&[2], &[(1, 0, Take(1)), (700, 1, Take(2))], fault);
        let mut reducer = Reducer { case: target.seed(7), ..reducer(&target) };
        reducer.reduce(1_000_000);
        assert!(matches!(reducer.case.lines[..], [Line::Command(_)]), "{:?}", reducer.case);
        assert!(reducer.case.scenario.fault.is_empty());
        assert!(reducer.case.duration <= Duration::from_millis(200), "{}", reducer.case.duration);
        assert_eq!(reducer.case.failure(), Some(reducer.failure));
    }
}

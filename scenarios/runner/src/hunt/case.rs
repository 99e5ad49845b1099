//! One run as a value, and its verdict.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use seedbed_contract::settings::read;
use seedbed_contract::{Duration, FaultKind, Time};
use seedbed_sim::distribution::Files;
use seedbed_sim::fault::Timed;
use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};

use super::crash_stop;
use super::failure::{Failure, FailureKind};
use super::line::{self, Line};
use super::novelty::Coverage;
use super::remote::{SentCase, faults_as_json};
use super::strategy::Strategy;
use super::tally::{Reach, Scope};
use super::variants::Invented;
use crate::batch::ARBITRARY;
use crate::batch::supervise::{run_trial, run_trial_first_part};
use crate::batch::workers::transcript::AuditExtent;
use crate::batch::workers::{AuditedRun, WorkerPool};
use crate::common::description::Nature;
use crate::common::run_failure::RunGuarantee;
use crate::execution::branches::CLONE_DIVERGES_ERROR;
use crate::execution::prepared_run::Encoding;
use crate::execution::ready::Ready;
use crate::execution::trial::{Aftermath, BranchEnd, Branches, Examined, Listener, Trial};
use crate::experiment::{Experiment, Point};
use crate::format::Document;
use crate::plan::checks::BOUNDED_STATE;
use crate::registry::{Registry, summaries};
use crate::scenario::{Check, CrashSpec, Expect, Fault, NodeDice, Rule, Scenario, Unchecked};

/// One point of a scenario, with all that it takes to vary it.
#[derive(Debug)]
pub struct Target<'a> {
    pub(super) registry: &'a Registry,
    pub(super) files: Loaded,
    /// The scenario beside which its files are. For the copy in a folder of results, this is the original.
    pub(super) path: PathBuf,
    pub(super) case: Case,
    /// The checks that the file expects to be violated at this point.
    pub planted: Vec<String>,
    pub(super) scope: Scope,
    retransmits_by_default: bool,
}

/// The files that a scenario names.
#[derive(Debug, Default)]
pub(super) struct Loaded(pub(super) BTreeMap<String, String>);

impl Files for Loaded {
    fn read(&self, name: &str) -> Result<String, String> {
        self.0.get(name).cloned().ok_or_else(|| format!("the scenario does not name {name}"))
    }

    fn summary(&self, name: &str, _: &mut summaries::Make<'_>) -> Result<String, String> {
        summaries::read(self, name)
    }
}

/// A run that needs no seed besides.
#[derive(Clone)]
pub struct Case {
    pub(crate) scenario: Arc<Scenario>,
    pub(super) ready: Arc<dyn Ready>,
    pub(crate) strategy: &'static Strategy,
    /// They replace the scenario's script, and add to its faults.
    pub(crate) lines: Vec<Line>,
    pub(super) duration: Duration,
    pub(super) heal: Duration,
    /// The settings that the hunt has invented.
    pub(super) invented: Vec<Invented>,
    /// The processes that do its runs, if its protocol is a guest.
    pub(super) workers: Option<Arc<WorkerPool>>,
    /// Whether only the checks that its scenario names count.
    pub(super) ignores_unnamed: bool,
    /// The labels of the file's bounds on metrics, which a case does not judge.
    pub(super) bounds: Arc<[String]>,
}

/// How a run of a case differs from the usual one.
#[derive(Clone, Copy, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum Variation {
    None,
    /// The digest covers the contents of messages.
    Audit,
    WithoutFaultsOfFile,
    /// It lasts until its finite workloads are done.
    Extended,
}

impl fmt::Debug for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Case").field("lines", &self.lines).finish_non_exhaustive()
    }
}

#[derive(Deserialize, Serialize)]
pub(crate) struct Ran<L> {
    pub(crate) failures: Vec<Failure>,
    /// `None` after a step that hangs.
    pub(crate) listener: Option<L>,
    #[serde(with = "faults_as_json")]
    pub(super) faults: Vec<Timed>,
    /// The search for a linearization has given up.
    pub(super) is_undecided: bool,
    pub(crate) reach: Reach,
    /// In events.
    pub(super) cost: u64,
    pub(super) digest: Option<u64>,
    /// When `run.end_when` has ended the time before healing.
    pub(super) early_end: Option<Duration>,
    /// The time before healing, which an [extended](Variation::Extended) run may have raised.
    pub(super) duration: Duration,
    /// The nodes that stay down after the healing.
    pub(super) left_down: Vec<u32>,
}

const GUEST_COPIES_DIFFER: &str = "a node behaves differently when it gets the same inputs again, so this command would give wrong \
    answers. Keep all state in the attributes of `self`, and draw random numbers from `cx` or from the module `random`";
const EXPLORED_NODES_MAX: u32 = 32;
/// `explore` first tries the copies of nodes in a simulated run of at most this length.
const COPIED_RUN_MAX: Duration = Duration::from_secs(10);
/// The time to set up a run, as a number of events that take about as long.
const COST_OF_SETUP: u64 = 300;
/// The time that each line adds, in the same unit.
const COST_OF_LINE: u64 = 5;
/// A run of processes counts N times. It takes far longer still, but a shrinking needs some hundred runs.
const COST_OF_PROCESSES: u64 = 10;
const NO_REPEATS: &str =
    "a run in real time does not repeat, so this command cannot use it: remove `pace = \"real\"`";
const NO_SERVERS: &str =
    "`hunt.crash_at_most` works only with the protocol `servers`: remove it, or see `hunt.crash_stop`";
const NO_COPIES: &str = "this command copies nodes, and nobody can copy the process of a program: use `hunt`";

impl<'a> Target<'a> {
    /// Takes the checks that apply to the point, except bounds on metrics: those hold only for the faults of the file.
    ///
    /// # Errors
    /// The scenario is not valid without the other checks, or its runs do not repeat.
    pub fn new(experiment: &Experiment, point: &Point, registry: &'a Registry) -> Result<Self, String> {
        let (scenario, ready) = (Arc::new(point.scenario.clone()), Arc::clone(&point.ready));
        if !ready.nature().repeats() {
            return Err(NO_REPEATS.into());
        }
        if scenario.hunt.crash_at_most.is_some() && ready.nature() != Nature::Servers {
            return Err(NO_SERVERS.into());
        }
        let mut case = Case {
            bounds: Arc::default(),
            strategy: Strategy::of(ready.nature()),
            lines: line::of(&scenario),
            invented: Vec::new(),
            workers: experiment.workers_of(point).cloned(),
            ignores_unnamed: false,
            duration: scenario.duration(),
            heal: scenario.run.heal,
            scenario,
            ready,
        };
        let mut checks = point.scenario.check.clone();
        checks.retain(|check| {
            let applies = check
                .only
                .iter()
                .all(|(axis, label)| point.labels.contains(&(axis.clone(), label.value.clone())));
            applies && check.is_for(&point.scenario.protocol)
        });
        let scope = Scope::of(point, &checks);
        case.bounds = checks.iter().filter(|check| check.metric.is_some()).map(Check::label).collect();
        checks.retain(|check| check.metric.is_none());
        let planted = checks
            .iter()
            .filter(|it| it.expect == Expect::Violated)
            .filter_map(|it| Some(it.rule()?.to_string()))
            .collect();
        for check in &mut checks {
            check.name = None;
            check.only.clear();
            check.protocol.clear();
            check.expect = Expect::Holds;
        }
        let target = Self {
            registry,
            files: Loaded(experiment.files.clone()),
            path: experiment.copy_of.as_ref().unwrap_or(&experiment.path).clone(),
            case,
            planted,
            scope,
            retransmits_by_default: point.retransmits_by_default,
        };
        let case = target.changed(&target.case, |it| {
            it.params = Some(registry.params(&it.protocol, it.params.as_ref()));
            it.check = checks;
            it.unchecked = it.unchecked.drain(..).map(|entry| Unchecked::everywhere(entry.check)).collect();
            it.unchecked.cold_sort_by_key(|entry| entry.check.value.clone());
            it.run.leave_down = None;
            if point.retransmits_by_default {
                // A finding must say so, or its own `lossy` faults would turn the retransmissions on.
                it.network.retransmit.get_or_insert(false);
            }
            if it.hunt.faults.contains(&FaultKind::Claimed) {
                let tolerated = point.ready.bears();
                it.hunt.faults.extend(if target.case.is_crash_stop() {
                    crash_stop::claimed(tolerated)
                } else {
                    tolerated
                });
            }
            if let Some(crashes_max) = point.ready.crash_stop() {
                crash_stop::fit(&mut it.hunt.faults, crashes_max);
            }
            it.hunt.faults.retain(|kind| *kind != FaultKind::Claimed);
            it.hunt.faults.cold_sort();
            it.hunt.faults.dedup();
            it.run.warmup = Duration::ZERO;
            // A hunt writes no report.
            it.title.clear();
            it.question.clear();
            it.answer.0.clear();
            it.numbers.clear();
            it.notes.clear();
            it.chart.clear();
            it.table.clear();
            it.comparison.clear();
        });
        let mut case = case.ok_or("the scenario is not valid without its bounds on metrics")?;
        if case.strategy.follows_timelines {
            case.heal = super::servers::heal(&case);
        }
        Ok(Self { case, ..target })
    }

    /// Tries all orders of events within the bounds of `[explore]`.
    ///
    /// # Errors
    /// The world is too large, the protocol needs a clock, blobs or jobs, or copies of its nodes are not true copies.
    pub fn explore(&self) -> Result<crate::explore::Explored, String> {
        let Case { scenario, ready, .. } = &self.case;
        if scenario.cluster.nodes > EXPLORED_NODES_MAX {
            return Err(format!("`explore` takes at most {EXPLORED_NODES_MAX} nodes: lower `cluster.nodes`"));
        }
        if let Some(table) = scenario.workload_spec().kind().simulation_only_table() {
            return Err(format!("`explore` does not support `[{table}]`: use `hunt`"));
        }
        if !scenario.class.is_empty() || scenario.has_turnover() || scenario.has_liars() {
            return Err(
                "`explore` does not support classes, newcomers, leavers or Byzantine nodes: use `hunt`"
                    .into(),
            );
        }
        let short = Case {
            duration: self.case.duration.min(COPIED_RUN_MAX),
            heal: Duration::ZERO,
            ..self.case.clone()
        };
        short.refuse_faked_copies()?;
        // The first call notes the state from before the search.
        ready.change_of_shared_state();
        let explored = crate::explore::explore(&mut *ready.model(&scenario.explore), &scenario.explore);
        ready.change_of_shared_state().map_or(explored, Err)
    }

    /// The run of the file with this seed.
    #[must_use]
    pub fn seed(&self, seed: u64) -> Case {
        let case = self.beginning(seed);
        Case { duration: case.extended_duration(), ..case }
    }

    /// The same without the time that an open-ended run adds.
    pub(crate) fn beginning(&self, seed: u64) -> Case {
        self.case.seeded(seed)
    }

    /// What a search varies. It lasts as long as the file's first run, and its links drop messages unless the file says otherwise.
    pub(super) fn searched(&self) -> Case {
        let drop_messages = |it: &mut Scenario| it.network.retransmit = Some(false);
        let retransmits = self.retransmits_by_default && self.case.scenario.network.retransmits();
        let case = retransmits.then(|| self.changed(&self.case, drop_messages)).flatten();
        Case { duration: self.seed(0).duration, ..case.unwrap_or_else(|| self.case.clone()) }
    }

    /// The fault kinds that a hunt adds.
    #[must_use]
    pub fn added_faults(&self) -> &[FaultKind] {
        &self.case.scenario.hunt.faults
    }

    /// The same target, in which only the checks count that the scenario names.
    #[must_use]
    pub fn with_named_checks_only(mut self) -> Self {
        self.case.ignores_unnamed = true;
        self
    }

    /// Maximum number of crashes in a run, if the fault model is crash-stop.
    #[must_use]
    pub fn crash_stop(&self) -> Option<u32> {
        self.case.ready.crash_stop()
    }

    /// The same target with the fixed faults of `generic.toml` besides its own: what plain seeds can do without a hunt.
    ///
    /// # Errors
    /// The scenario cannot take these faults.
    pub fn with_generic_faults(&self) -> Result<Self, String> {
        let document = Document::parse("generic.toml", include_str!("generic.toml"))
            .map_err(|report| report.render(false))?;
        let faults = document.root().table().and_then(|root| root.find("fault")).map(read::<Vec<Fault>>);
        let faults = faults.and_then(Result::ok).ok_or("the generic faults are invalid")?;
        let is_borne = |fault: &Fault| {
            line::kind_of(&fault.what).is_some_and(|kind| self.added_faults().contains(&kind))
        };
        let case = self.changed(&self.case, |it| it.fault.extend(faults.into_iter().filter(is_borne)));
        Ok(Self {
            registry: self.registry,
            files: Loaded(self.files.0.clone()),
            path: self.path.clone(),
            case: case.ok_or("the scenario is not valid with the generic faults")?,
            planted: self.planted.clone(),
            scope: self.scope.clone(),
            retransmits_by_default: self.retransmits_by_default,
        })
    }

    /// The case with another scenario, if that is valid.
    pub(super) fn changed(&self, case: &Case, change: impl FnOnce(&mut Scenario)) -> Option<Case> {
        let mut scenario = (*case.scenario).clone();
        change(&mut scenario);
        scenario.script = line::split(&case.lines).0;
        let bound = self.registry.bind(self.registry.entry_of(&scenario)?, &scenario.policy).ok()?;
        let mut ready = bound.entry().prepare(&scenario, scenario.params.as_ref()?, &self.files).ok()?;
        ready.set_measurements(case.ready.measurements());
        Some(Case { scenario: scenario.into(), ready: ready.into(), ..case.clone() })
    }
}

impl Case {
    /// Runs it, and returns the first violation of a check that the scenario names, or else of any other.
    #[must_use]
    pub fn failure(&self) -> Option<Failure> {
        let failures = self.run().failures;
        let hidden = self.past_unnamed(&failures).and_then(|case| case.failure());
        hidden.or_else(|| failures.into_iter().next())
    }

    /// A run ends at its first violation. If that is one of an unnamed check, it may hide what the scenario is about. This then
    /// returns the case that continues.
    pub(crate) fn past_unnamed(&self, failures: &[Failure]) -> Option<Self> {
        let may_hide = failures.iter().any(|it| it.is_unnamed && !it.is_late);
        (may_hide && !failures.iter().any(Failure::ends_search))
            .then(|| Self { ignores_unnamed: true, ..self.clone() })
    }

    /// The case whose run continues until it shows this failure of it.
    pub(crate) fn showing(&self, failure: &Failure) -> Self {
        Self { ignores_unnamed: !failure.is_unnamed, ..self.clone() }
    }

    /// The `[[check]]` that a failure violates. `None` for what every run owes.
    pub(super) fn check_of(&self, failure: &Failure) -> Option<Check> {
        let is_violated = |check: &&Check| check.rule().is_some_and(|rule| rule.to_string() == failure.check);
        if let Some(written) = self.scenario.check.iter().find(is_violated) {
            return Some(written.clone());
        }
        match self.ready.rules().iter().find(|rule| rule.to_string() == failure.check)? {
            Rule::Promise(name) => Some(Check::of_promise(name)),
            Rule::Always(name, _) => {
                Some(Check { check: None, always: Some(name.clone().into()), ..Check::of_promise(name) })
            }
            Rule::Eventually(..) | Rule::Metric(_) => None,
        }
    }

    pub(crate) fn with(&self, lines: Vec<Line>) -> Self {
        Self {
            scenario: self.scenario.clone(),
            ready: self.ready.clone(),
            lines,
            invented: self.invented.clone(),
            workers: self.workers.clone(),
            bounds: Arc::clone(&self.bounds),
            ..*self
        }
    }

    pub(crate) fn only(&self, keep: impl Fn(&Line) -> bool) -> Self {
        self.with(self.lines.iter().filter(|line| keep(line)).cloned().collect())
    }

    /// Without the faults among its lines.
    pub(super) fn calm(&self) -> Self {
        self.only(|line| matches!(line, Line::Command(_) | Line::Draw(_)))
    }

    pub(super) fn has_clients_with_memory(&self) -> bool {
        self.ready.has_clients_with_memory()
    }

    /// Whether its scenario is invalid without a healing.
    pub(super) fn must_heal(&self) -> bool {
        let is_of_growth =
            |check: &Check| check.check.as_ref().is_some_and(|name| name.value == BOUNDED_STATE.name);
        self.scenario.check.iter().any(|check| check.eventually.is_some() || is_of_growth(check))
            || self.scenario.workload_spec().needs_healing()
    }

    /// Whether its nodes are the processes of a program.
    pub(crate) fn has_programs(&self) -> bool {
        self.ready.nature() != Nature::Values
    }

    /// Whether a failure leaves its run without a verdict, while other runs may have one: the model could not follow a server. A
    /// failure without a place comes from the real machine instead.
    pub(super) fn is_unjudged_by(&self, failure: &Failure) -> bool {
        self.strategy.may_exceed_model
            && matches!(failure.kind, FailureKind::Run { owed: RunGuarantee::Machine, place: Some(_) })
    }

    pub(crate) fn has_seeded_nodes(&self) -> bool {
        self.scenario.run.dice == NodeDice::Seeded
    }

    pub(super) fn seeded(&self, seed: u64) -> Self {
        self.with([&[Line::draw(Duration::ZERO, seed, self.has_seeded_nodes())], &self.lines[..]].concat())
    }

    /// Its duration if it goes on until its finite workloads are done, or until its first violation.
    fn extended_duration(&self) -> Duration {
        match self.scenario.is_open_ended() {
            true => self.vary(Variation::Extended, None).duration.max(self.duration),
            false => self.duration,
        }
    }

    pub(crate) fn run(&self) -> Ran<impl Sized + use<>> {
        self.vary(Variation::None, None)
    }

    /// Runs it, in a worker if it has any. With a seed for that, it also notes the coverage.
    pub(super) fn vary(&self, variation: Variation, coverage_seed: Option<u64>) -> Ran<Coverage> {
        self.judge_in_worker(variation, coverage_seed).unwrap_or_else(|| {
            let trial = Trial {
                is_audit: variation == Variation::Audit,
                may_extend: variation == Variation::Extended,
                uses_fault_generators: variation != Variation::WithoutFaultsOfFile,
                ..self.trial(Encoding::AsConfigured)
            };
            let mut ran = self.judge(trial, coverage_seed.map(|seed| Coverage::of(self, seed)));
            if let Some(timeline) = ran.listener.as_ref().and_then(|coverage| coverage.timeline.as_ref()) {
                ran.reach.add_timeline(self, timeline, &ran.faults);
            }
            ran
        })
    }

    /// Runs it in this process. Returns its digest with the contents of messages, and the listener.
    pub(crate) fn audit<L: Listener + Send + 'static>(
        &self,
        extent: AuditExtent,
        listener: Option<L>,
    ) -> (Option<u64>, Option<L>) {
        let trial = Trial { is_audit: true, ..self.trial(Encoding::AsConfigured) };
        let (examined, listener) = match extent {
            AuditExtent::FirstPart => run_trial_first_part(&self.ready, trial, listener),
            AuditExtent::Whole => run_trial(&self.ready, trial, listener),
        };
        // The run itself reports a step that hangs. To wait for it in a second process would show nothing more.
        let hangs = examined.outcome.failure.is_some_and(|failure| failure.owed == RunGuarantee::NoHang);
        (examined.outcome.digest.filter(|_| !hangs), listener)
    }

    fn trial(&self, encoding: Encoding) -> Trial {
        let (script, faults) = line::split(&self.lines);
        let faults =
            faults.iter().filter_map(|fault| fault.generator(&[], &Loaded::default()).ok()).collect();
        Trial {
            script,
            faults,
            duration: self.duration,
            may_extend: false,
            heal: self.heal,
            leave_down: line::left_down(&self.lines),
            encoding,
            is_audit: false,
            uses_fault_generators: true,
            ignores_unnamed: self.ignores_unnamed,
            branches: Branches::None,
        }
    }

    /// For each crash, what comes of the run with it and its aftermath.
    pub(super) fn branches(&self, crashes: &[CrashSpec], aftermath: Aftermath) -> Vec<BranchEnd> {
        if let Some(ends) = self.branch_in_worker(crashes, aftermath) {
            return ends;
        }
        let branches = Branches::Crashes { crashes: crashes.to_vec(), aftermath };
        let trial = Trial { branches, ..self.trial(Encoding::AsConfigured) };
        let (examined, _) = run_trial::<()>(&self.ready, trial, None);
        let mut ends = examined.branches;
        // A branch that has not run is a suspect, too.
        ends.resize(crashes.len(), BranchEnd::Suspect);
        ends
    }

    /// Runs it without any fault, also without those of its file.
    pub(super) fn run_without_faults(&self) -> Ran<Coverage> {
        self.calm().vary(Variation::WithoutFaultsOfFile, None)
    }

    /// Runs it twice. Returns its failures if both runs are the same, down to the contents of their messages.
    pub(super) fn repeated(&self) -> Option<Vec<Failure>> {
        let is_last = |ran: &Ran<Coverage>| ran.failures.iter().any(Failure::ends_search);
        let (first, second) = match self.audit_in_workers() {
            Some([first, second]) => (first, Some(second)),
            None => (self.vary(Variation::Audit, None), None),
        };
        if is_last(&first) {
            return Some(first.failures);
        }
        let second = second.unwrap_or_else(|| self.vary(Variation::Audit, None));
        let lacks_verdict = second.failures.iter().any(|it| it.ensure_verdict().is_err());
        (lacks_verdict || first.digest == second.digest).then_some(second.failures)
    }

    /// What is known of a run that differs when it is repeated.
    pub(super) fn why_unrepeatable(&self) -> String {
        let difference =
            |workers: &Arc<WorkerPool>| workers.find_divergence(&AuditedRun::Case(SentCase::of(self).into()));
        self.workers.as_ref().and_then(difference).unwrap_or_else(|| ARBITRARY.into())
    }

    /// Lets copies of the run continue to its end, from its start and from later times. Each must end like the run itself.
    pub(super) fn refuse_faked_copies(&self) -> Result<(), String> {
        if self.ready.nature() != Nature::Values {
            return Err(NO_COPIES.into());
        }
        let times = [0, 1, 4].map(|eighths| Duration::from_nanos(self.duration.as_nanos() / 8 * eighths));
        let trial = Trial {
            is_audit: true,
            branches: Branches::Copies(times.into()),
            ..self.trial(Encoding::AsConfigured)
        };
        let (Examined { copies, outcome, .. }, _) = run_trial::<()>(&self.ready, trial, None);
        if let Some(failure) = &outcome.failure {
            Failure::of_run(failure.owed, None, failure.message.clone()).ensure_verdict()?;
        }
        // A copy of a run that exhausts its limits may stop at another event.
        let is_exhausted = outcome.failure.as_ref().is_some_and(|it| it.owed == RunGuarantee::BoundedRun);
        match is_exhausted || copies.iter().all(|digest| Some(*digest) == outcome.digest) {
            true => Ok(()),
            false if self.repeated().is_none() => {
                Err(format!("this run differs when it is repeated. {}", self.why_unrepeatable()))
            }
            false if self.workers.is_some() => Err(GUEST_COPIES_DIFFER.into()),
            false => Err(CLONE_DIVERGES_ERROR.into()),
        }
    }

    pub(crate) fn listen<L: Listener + Send + 'static>(
        &self,
        listener: Option<L>,
        encoding: Encoding,
    ) -> Ran<L> {
        self.judge(self.trial(encoding), listener)
    }

    fn judge<L: Listener + Send + 'static>(&self, trial: Trial, listener: Option<L>) -> Ran<L> {
        let (mut examined, listener) = run_trial(&self.ready, trial, listener);
        let undecided =
            examined.outcome.failure.take_if(|it| it.owed == RunGuarantee::BoundedRun && it.at.is_none());
        let is_undecided = undecided.is_some();
        let mut failures = Failure::all_of(&examined, &*self.ready);
        failures.retain(|failure| !(self.ignores_unnamed && failure.is_unnamed));
        let mut reach = Reach::of(self, &examined, undecided);
        if self.has_erased_only_copy(&examined) {
            // No protocol keeps its promises after that. It still must not panic or hang.
            for excused in failures.extract_if(.., |failure| failure.owed().is_none()) {
                reach.excuse(excused.check, "a fault has erased the only copy of the data");
            }
        }
        let cost = self.cost_of(&examined);
        let early_end = examined.details.early_end.map(|at| at.since(Time::ZERO));
        let outcome = examined.outcome;
        Ran {
            failures,
            reach,
            listener,
            early_end,
            duration: examined.details.duration,
            left_down: examined.details.left_down,
            faults: outcome.faults,
            is_undecided,
            digest: outcome.digest,
            cost,
        }
    }

    /// Whether a disk that the hunt has erased was the only copy at that time. The hunt cannot know that when it draws the fault,
    /// because other faults decide which changes of members succeed.
    fn has_erased_only_copy(&self, examined: &Examined) -> bool {
        let erases = |line: &Line| matches!(line, Line::Fault(..)) && line.kinds() == [FaultKind::LostDisk];
        examined.outcome.findings.remarks.has_erased_only_copy && self.lines.iter().any(erases)
    }

    fn cost_of(&self, examined: &Examined) -> u64 {
        let of_simulator = examined.events + COST_OF_SETUP + COST_OF_LINE * self.lines.len() as u64;
        match self.ready.nature() {
            Nature::Values => of_simulator,
            Nature::Servers => of_simulator + super::servers::cost_of_starts(self, &examined.outcome.faults),
            _ => of_simulator * COST_OF_PROCESSES,
        }
    }
}

//! From a file to an experiment: its points, each checked and ready, and its seeds.

mod advice;
pub(crate) mod charts;
mod comparisons;
pub mod copy;
pub(crate) mod fingerprint;
pub(crate) mod ignored;
pub(crate) mod invariants;
pub mod machines;
pub(crate) mod memory;
mod model_remarks;
pub(crate) mod named_check;
mod of_servers;
mod policies;
pub(crate) mod readings;
pub(crate) mod references;
pub mod result_folders;
mod retransmission;
pub mod server_figures;
pub(crate) mod sets;
pub mod source;
mod spelling;
pub(crate) mod stored;
mod unused_keys;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;

use seedbed_contract::Metric;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Problem, Problems, Setting, Spanned, Value};
use seedbed_sim::distribution::Files;

use self::copy::{Asked, Remembered};
use self::fingerprint::Fingerprint;
use self::ignored::Ignored;
use self::machines::OnMachines;
use self::named_check::NamedCheck;
use self::policies::NamedPolicies;
use self::readings::Readings;
use self::references::Labels;
use self::server_figures::TakenNames;
use self::sets::{Assigned, Set};
use self::source::{STANDARD_INPUT, Source};
use self::spelling::Spelling;
use crate::batch::workers::{SentExperiment, WorkerPool};
use crate::common::engine::Engine;
use crate::common::run_context::RunContext;
use crate::execution::ready::Ready;
use crate::format::{self, Axis, Document, NOWHERE, Report, expand_beside};
use crate::plan::checks;
use crate::plan::metrics::{self, Column, Measured};
use crate::plan::prepare::unknown_figure;
use crate::plan::{Measurements, WorkloadKind, latencies, splits};
use crate::registry::Registry;
use crate::registry::entry::declarations;
use crate::registry::guests::GuestName;
use crate::registry::mixed::Mix;
use crate::registry::policies::refuse_outside_simulator;
use crate::scenario::{Rule, RunSpec, SEEDS_MAX, Scenario};

/// Which seeds: `N` for 0 to N-1, or `A..B`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Seeds(pub Range<u64>);

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number =
            |text: &str| text.trim().parse::<u64>().map_err(|_| format!("`{text}` is not an integer"));
        let range = match text.split_once("..") {
            Some((first, end)) => number(first)?..number(end)?,
            None => 0..number(text)?,
        };
        match range.end.saturating_sub(range.start) {
            0 => Err("the range contains no seed: write N of at least 1, or A..B with A below B".into()),
            1..=SEEDS_MAX => Ok(Self(range)),
            _ => Err(format!("expected at most {SEEDS_MAX} seeds")),
        }
    }
}

/// What a user asks in addition to the file.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// `--set key=value`, in order.
    pub sets: Vec<Set>,
    /// The sizes of `[quick]`.
    pub is_quick: bool,
    /// Other seeds than the file's.
    pub seeds: Option<Seeds>,
    /// What is to run it: it must be able to.
    pub engine: Engine,
    /// What the command is called in reports, with any quotes that a shell needs; `seedbed`, if nothing is said.
    pub program: String,
    /// What reports call the file, if not by its path.
    pub file: Option<PathBuf>,
}

/// A scenario file, read, checked, and ready to run.
pub struct Experiment {
    /// The file.
    pub path: PathBuf,
    /// What it says, as it was written.
    pub text: Arc<str>,
    /// What was asked in addition to it.
    pub request: Request,
    /// What was set in addition to the axes of its sweep.
    pub plain_sets: Vec<Set>,
    /// What `--quick` has set.
    pub(crate) quick: crate::format::Assignments,
    /// The names of the axes of its sweep.
    pub axes: Vec<String>,
    /// All points, in order: at least one.
    pub points: Vec<Point>,
    /// With which seeds each is run.
    pub seeds: Range<u64>,
    /// The columns of all its protocols.
    pub(crate) columns: Vec<Column>,
    /// The files that it names, with their texts.
    pub(crate) files: BTreeMap<String, String>,
    /// The file of which the scenario is a copy, as the command named it then.
    pub copy_of: Option<PathBuf>,
    /// Whether a release before 0.3.0 has stored the scenario, so that it has the defaults of that time.
    pub(crate) has_earlier_defaults: bool,
    warnings: Vec<String>,
    /// The keys of which these warnings say that the protocol does not use them.
    pub(crate) unused_keys: Vec<String>,
    /// The keys of the sweep that these warnings are about.
    pub(crate) ignored_swept_keys: OrderedSet<String>,
    /// What the terminal says of the time that servers compute.
    pub note_on_computing: Option<&'static str>,
    /// The limits of the model that bear on its figures.
    pub(crate) model_notes: Vec<&'static str>,
    /// The checks that cannot apply at any point that has them.
    pub(crate) inapplicable_checks: Vec<&'static str>,
    /// How it has read these files.
    pub(crate) readings: Readings,
    /// The metrics of its protocols that have given their columns to those of policies.
    pub(crate) replaced_metrics: Vec<&'static str>,
    /// The processes for the runs of its guests, if it has any.
    pub(crate) workers: Option<Arc<WorkerPool>>,
    /// None unless its nodes run on the machines of a cluster file.
    pub(crate) machines: Option<OnMachines>,
}

/// One point of the sweep.
pub struct Point {
    /// Each axis with this point's label.
    pub labels: Vec<(String, String)>,
    /// The arguments that choose it.
    pub(crate) arguments: Vec<Set>,
    /// The keys that the sweep sets here.
    pub(crate) overlay: Vec<Set>,
    /// The scenario here. Its `unchecked` has only the entries for this point, and its `policy` only the custom policies.
    pub scenario: Scenario,
    /// Ready to run.
    pub ready: Arc<dyn Ready>,
    /// What its rules are called, in the order of [`Ready::rules`].
    pub(crate) checks: Vec<NamedCheck>,
    /// What the protocol cannot keep.
    pub(crate) caveats: &'static [&'static str],
    /// Whether the protocol has the condition `all-done`.
    pub(crate) can_end_when_done: bool,
    /// Whether its links retransmit under loss, although the scenario does not say so.
    pub(crate) retransmits_by_default: bool,
    pub(crate) fingerprint: Fingerprint,
    /// The names of the user's classes and policies that run here.
    pub(crate) users_code: Vec<String>,
}

impl Point {
    /// Whether its protocol or one of its policies is a [guest](crate::registry::guests).
    #[must_use]
    pub fn has_guests(&self) -> bool {
        GuestName::parse(&self.scenario.protocol).is_some() || self.scenario.policy.guest().is_some()
    }
}

impl std::fmt::Debug for Experiment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Experiment")
            .field("path", &self.path)
            .field("points", &self.points.len())
            .finish_non_exhaustive()
    }
}

impl std::fmt::Debug for Point {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Point").field("labels", &self.labels).finish_non_exhaustive()
    }
}

impl Experiment {
    /// Reads a file and all that it names, and checks every point of its sweep.
    ///
    /// # Errors
    /// All that is wrong, with the places.
    pub fn load(path: &Path, registry: &Registry, request: Request) -> Result<Self, Report> {
        Self::read(&Source::open(path)?, registry, request)
    }

    /// The same for one that has been read.
    ///
    /// # Errors
    /// All that is wrong, with the places.
    pub fn read(source: &Source, registry: &Registry, request: Request) -> Result<Self, Report> {
        Self::read_for(source, registry, request, None)
    }

    /// The same, perhaps for the machines with this identity.
    fn read_for(
        source: &Source,
        registry: &Registry,
        request: Request,
        cluster: Option<&str>,
    ) -> Result<Self, Report> {
        let mut document = source.document(registry.library())?;
        let text: Arc<str> = copy::original(&copy::with_line_feeds(&document.text())).into();
        let asked = part::<Asked>(&document, copy::KEY)?;
        document.remove(copy::KEY);
        let copy_of = asked.as_ref().map(|asked| PathBuf::from(&asked.file));
        let is_stored = asked.is_some() || text.starts_with(stored::FINDING);
        let has_earlier_defaults = asked.as_ref().is_some_and(|asked| asked.release.is_none())
            || stored::is_finding_without_release(&text);
        let mut has_old_stays = false;
        let copies = asked.as_ref().map_or_else(Vec::new, |asked| asked.files.clone());
        let request = match asked {
            Some(asked) => asked.then(&request).map_err(|problem| document.report(problem.into()))?,
            None => request,
        };
        let files = Remembered::new(&source.files, copies);
        let (mut labels, mut measured) = (Labels::new(), Vec::new());
        let written = part::<Vec<Axis>>(&document, "sweep")?.unwrap_or_default();
        note_labels(&mut labels, &written);
        let mut guests = OrderedSet::new();
        let mut load_guest = |name: &Spanned<String>| match GuestName::parse(name) {
            Some(guest) if !guests.contains(name.as_str()) => {
                registry.load_guest_from(name, guest, &source.files.folder, &files)?;
                guests.insert(name.value.clone());
                Ok::<(), Problem>(())
            }
            _ => Ok(()),
        };
        let mut notes_of_advice = OrderedSet::new();
        for node in written.iter().flat_map(|axis| axis.values_of("protocol")) {
            // Charts may name the metrics of a guest that `--set` leaves out. If it does run, its point tells what is wrong.
            let _ = node.text().map(|name| load_guest(&name.to_owned().into()));
        }
        note_columns(&mut measured, &document, &written, registry);
        let mut policies = NamedPolicies::new(registry, &source.files.folder, &files);
        policies.note_written(&document, &written);
        let mut needs_retransmissions = retransmission::is_needed(&document, &written, registry);
        let mut document = registry.accept_aliases(document, &request.sets)?;
        let assigned = Assigned::new(&mut document, &request.sets, request.is_quick, registry)?;
        // `--set` and `--quick` may have written another sweep, and then chosen one of its points.
        policies.note_written(&document, &part::<Vec<Axis>>(&document, "sweep")?.unwrap_or_default());
        needs_retransmissions |= retransmission::is_needed(&document, &assigned.axes, registry);
        let spelling = Spelling::new(&assigned.axes, &written, &document, registry);
        let mut ignored = Ignored::new(&assigned, request.sets.len(), request.is_quick);
        note_labels(&mut labels, &assigned.axes);
        of_servers::check_variables(&document, &assigned.axes)
            .map_err(|problem| document.report(problem.into()))?;
        let expanded =
            expand_beside(&assigned.axes, &assigned.arguments, |key| of_servers::braces_of(&document, key))
                .map_err(|problems| document.report(problems))?;
        refuse_common(&expanded).map_err(|problems| document.report(problems))?;
        // They have been read: no point needs a copy.
        ["sweep", "quick"].iter().for_each(|key| document.remove(key));
        let (mut points, mut columns) = (Vec::new(), Vec::new());
        // A point keeps only its own entries, but those for no point at all must be checked, too.
        let mut unchecked = None;
        let mut mixes = OrderedSet::new();
        let mut at = |point: &format::Point| {
            let mut document = assigned.at(&document, point, registry)?;
            document.edit(|root| spelling.apply(root))?;
            of_servers::complete(&mut document, &assigned.axes, point)?;
            document.edit(|root| {
                stored::rename_keys(root, is_stored);
                has_old_stays |= is_stored && stored::renew_stays(root);
                if has_earlier_defaults {
                    stored::set_earlier_defaults(root);
                }
                Ok(())
            })?;
            let mut scenario = document.read::<Scenario>()?;
            let retransmits_by_default = needs_retransmissions && scenario.network.retransmit.is_none();
            if retransmits_by_default {
                retransmission::apply(&mut scenario, &mut document)?;
            }
            unchecked.get_or_insert_with(|| scenario.unchecked.clone());
            load_guest(&scenario.protocol).map_err(|problem| document.report(problem.into()))?;
            if let Some(mix) = Mix::of(&scenario)
                && !mixes.contains(&mix)
            {
                registry
                    .load_mix(&scenario, &source.files.folder, &files)
                    .map_err(|problem| document.report(problem.into()))?;
                mixes.insert(mix);
            }
            if request.engine == Engine::Real {
                if let Some(entry) = registry.find(&scenario.protocol)
                    && !scenario.policy.suits_real_experiment(entry)
                {
                    refuse_outside_simulator(registry, entry, &scenario.policy)
                        .map_err(|problem| document.report(problem.into()))?;
                }
                if let Some(condition) = &scenario.run.end_when {
                    let problem = Problem::new(condition.span, "the real engine cannot end a run early");
                    let help = "remove the key, or run the scenario with `--engine sim`";
                    return Err(document.report(problem.help(help).into()));
                }
                crate::registry::refuse::refuse(&scenario, document.root(), registry, cluster.is_some())
                    .map_err(|problems| document.report(problems))?;
            }
            if cluster.is_some() {
                // The clients are as far from the nodes as the command is.
                scenario.workload.groups.iter_mut().for_each(|workload| workload.access = None);
            }
            notes_of_advice.extend(advice::notes(&scenario, point, &document, registry));
            policies
                .resolve(&mut scenario, &mut ignored)
                .map_err(|problem| document.report(problem.into()))?;
            let of_policies = policies.metrics.iter().copied().map(Column::of);
            let of_all_points: Vec<Column> = measured.iter().copied().chain(of_policies).collect();
            let made = make(scenario, point, &document, registry, &files, &of_all_points, &mut columns)
                .map_err(|problems| document.report(problems))?;
            if let Some((key, why)) = made.ready.unreal().filter(|_| request.engine == Engine::Real) {
                let problem = crate::registry::refuse::refuse_workload(document.root(), key, &why);
                return Err(document.report(problem.into()));
            }
            ignored.look_at_assignments(&assigned, point, &document);
            ignored.look(&made, &document, registry, request.engine);
            Ok::<Point, Report>(Point { retransmits_by_default, ..made })
        };
        for point in &expanded {
            let made = at(point).map_err(|report| {
                // What is wrong at the other end of the sweep, too, is not wrong because of the point.
                let other = if point.index == 0 { expanded.len() - 1 } else { 0 };
                let elsewhere = if other == point.index { None } else { at(&expanded[other]).err() };
                report.at_point(&point.labels, elsewhere.as_ref())
            });
            points.push(made?);
            files.readings.borrow_mut().end_point();
        }
        if cluster.is_some() {
            machines::refuse_idle_sweep(&points).map_err(|problem| document.report(problem.into()))?;
        }
        policies.refuse_unknown_params().map_err(|problems| document.report(problems))?;
        let replaced_metrics =
            policies::replace_columns(&policies.metrics, &points, [&mut columns, &mut measured]);
        add_columns(&mut measured, policies.metrics.into_iter().map(Column::of));
        let of_verdicts = columns_of_verdicts(&points, &columns);
        add_columns(&mut columns, of_verdicts);
        server_figures::label_packets(&points, &mut columns);
        let first: &Scenario = &points[0].scenario;
        add_columns(&mut measured, columns.iter().copied());
        // A misspelt name may be meant for one of these.
        for point in &points {
            let splittable =
                registry.entry_of(&point.scenario).map_or_else(Vec::new, |entry| entry.splittable());
            let possible = splits::possible(&point.scenario, &splittable);
            add_columns(&mut measured, possible.iter().map(|split| split.column(&splittable)));
        }
        for axis in &assigned.axes {
            metrics::give_way_to_axis(&mut columns, axis.name());
            metrics::give_way_to_axis(&mut measured, axis.name());
        }
        let unchecked = unchecked.unwrap_or_default();
        references::check(first, &unchecked, &assigned.axes, &labels, &points, &measured, registry)
            .map_err(|problems| document.report(problems))?;
        let seeds = seeds(&document, &request, &first.run, points.len())
            .map_err(|problem| document.report(problem.into()))?;
        let axes = assigned.axes.iter().map(|axis| axis.name().to_owned()).collect();
        let path = request.file.clone().unwrap_or_else(|| source.path.clone());
        let readings = Readings::of(&files);
        add_columns(&mut columns, readings.column());
        let files = files.into_read();
        let unused_keys = ignored.add_unused_keys();
        let ignored_swept_keys = ignored.swept_keys();
        let (plain_sets, warnings) = (assigned.plain, ignored.warnings());
        let of_model = model_remarks::of(&points, registry);
        let warnings = warnings
            .into_iter()
            .chain(of_model.warnings)
            .chain(has_old_stays.then(|| stored::OLD_STAYS.into()))
            .collect();
        let sent = || SentExperiment {
            text: copy::for_workers(&text, copy_of.is_some(), has_earlier_defaults),
            path: path.clone().into(),
            folder: source.files.folder.clone().into(),
            files: files.clone(),
            sets: request.sets.clone(),
            is_quick: request.is_quick,
            program: request.program.clone(),
        };
        let loader = registry.loader().filter(|_| points.iter().any(Point::has_guests));
        let workers = loader.map(|loader| Arc::new(WorkerPool::new(loader.clone(), sent())));
        let machines = cluster.map(|cluster| OnMachines {
            cluster: cluster.into(),
            sent: sent(),
            measured: String::new().into(),
        });
        Ok(Self {
            note_on_computing: server_figures::note_on_computing(&points),
            model_notes: of_model
                .notes
                .into_iter()
                .chain(notes_of_advice)
                .chain(cluster.map(|_| machines::NOTE))
                .collect(),
            machines,
            path,
            text,
            request,
            plain_sets,
            quick: assigned.quick,
            axes,
            points,
            seeds,
            columns,
            files,
            copy_of,
            has_earlier_defaults,
            warnings,
            unused_keys,
            ignored_swept_keys,
            inapplicable_checks: of_model.inapplicable_checks,
            readings,
            replaced_metrics,
            workers,
        })
    }

    /// The processes that do the simulated runs of a point. `None` if this process does them.
    pub(crate) fn workers_of(&self, point: &Point) -> Option<&Arc<WorkerPool>> {
        if point.has_guests() { self.workers.as_ref() } else { None }
    }

    /// One sentence for each key that every point ignores. The tables of its runs have these warnings, and further ones.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Reads the copy of a scenario in a folder of results. `is_whole` leaves out what the command set at that time: the
    /// request says it all.
    ///
    /// # Errors
    /// All that is wrong, with the places.
    pub fn of_copy(
        path: &Path,
        registry: &Registry,
        request: Request,
        is_whole: bool,
    ) -> Result<Self, Report> {
        let mut source = Source::open(path)?;
        if is_whole {
            for key in ["set", "seeds", "quick", "engine"] {
                source.forget_asked(key);
            }
        }
        Self::read(&source, registry, request)
    }

    /// Whether a key of `--set` is an axis of the sweep, of which it chooses a value.
    #[must_use]
    pub fn is_axis(&self, key: &str) -> bool {
        !self.plain_sets.iter().any(|(plain, _)| plain == key)
    }

    /// Whether all its input files have the same content as those of another experiment.
    #[must_use]
    pub fn has_files_of(&self, other: &Self) -> bool {
        self.files.iter().all(|(name, text)| {
            other
                .files
                .get(name)
                .is_none_or(|known| copy::with_line_feeds(known) == copy::with_line_feeds(text))
        })
    }

    /// See [`Scenario::strict`].
    #[must_use]
    pub(crate) fn is_strict(&self) -> bool {
        self.scenario().strict
    }

    /// The scenario at its first point.
    #[must_use]
    pub fn scenario(&self) -> &Scenario {
        &self.points[0].scenario
    }

    /// The name of its results: that of the file, without its ending.
    #[must_use]
    pub fn name(&self) -> String {
        let path = self.copy_of.as_ref().unwrap_or(&self.path);
        if path == Path::new(STANDARD_INPUT) {
            return "stdin".into();
        }
        path.file_stem().map_or_else(|| "scenario".into(), |stem| stem.to_string_lossy().into_owned())
    }
}

/// Adds what the values of these axes are called: a file may name those that `--quick` or `--set` leave out.
fn note_labels(labels: &mut Labels, axes: &[Axis]) {
    for axis in axes {
        let known = labels.entry(axis.name().to_owned()).or_default();
        let new: Vec<String> = axis.labels().into_iter().filter(|label| !known.contains(label)).collect();
        known.extend(new);
    }
}

/// Adds what the protocols of a file measure: it may name metrics of those that `--set` leaves out.
fn note_columns(columns: &mut Vec<Column>, document: &Document, axes: &[Axis], registry: &Registry) {
    let root = |key| document.root().table().and_then(|root| root.find(key));
    let of_network = |key: &&str| root("network").and_then(|network| network.table()?.find(key)).is_some();
    let measured = Measured {
        workload: WorkloadKind::of_tables(|key| root(key).is_some()),
        kinds: &[],
        has_traffic: ["uplink", "downlink", "traffic"].iter().any(of_network),
        has_overlay: root("overlay").is_some(),
        has_turnover: false,
        has_later_commands: false,
    };
    let plain = root("protocol").cloned();
    let mut request_kinds = Vec::new();
    for node in axes.iter().flat_map(|axis| axis.values_of("protocol")).chain(plain) {
        if let Value::Text(name) = &node.value
            && let Some(entry) = registry.find(name)
        {
            let listed = metrics::columns(&declarations(entry), measured);
            request_kinds.extend(entry.request_kinds());
            add_columns(
                columns,
                listed.into_iter().filter(|column| server_figures::is_certain(name, column)),
            );
        }
    }
    if root("workload").is_some() {
        add_columns(
            columns,
            request_kinds
                .iter()
                .map(|kind: &RequestKind| latencies::column(&format!("{}{}", kind.name, latencies::SUFFIX))),
        );
    }
}

/// The columns that say what the verdict of a run rests on. They come last, so that older columns keep their places.
fn columns_of_verdicts(points: &[Point], others: &[Column]) -> Vec<Column> {
    let has_history = |point: &Point| {
        !point.scenario.workload_spec().kind().has_own_history()
            && point.ready.rules().iter().any(crate::workload::recorder::is_asked)
    };
    let list = |metric| Column::Word(Metric { name: metrics::free_name(metric, others), ..metric });
    let mut columns = vec![list(metrics::NOT_JUDGED), list(metrics::ALSO_VIOLATED)];
    if points.iter().any(has_history) {
        columns.push(Column::Number(metrics::JUDGED_OPERATIONS));
    }
    columns.extend([list(metrics::NOT_EXERCISED), list(metrics::UNCOUNTED)]);
    columns
}

fn add_columns(columns: &mut Vec<Column>, more: impl IntoIterator<Item = Column>) {
    for column in more {
        if columns.iter().all(|known| known.metric().name != column.metric().name) {
            columns.push(column);
        }
    }
}

/// One top-level part of a document, read on its own.
pub(crate) fn part<T: Setting>(document: &Document, key: &str) -> Result<Option<T>, Report> {
    let node = document.root().table().and_then(|table| table.find(key));
    node.map(|node| seedbed_contract::settings::read(node))
        .transpose()
        .map_err(|problems| document.report(problems))
}

/// The top-level keys that say something about the whole experiment, besides those of the report.
const COMMON: [&str; 3] = ["strict", "sweep", "quick"];

/// What is said about the whole experiment cannot vary from point to point.
fn refuse_common(points: &[format::Point]) -> Result<(), Problems> {
    let is_common = |key: &str| {
        let top = key.split('.').next().unwrap_or(key);
        key == "run.seeds" || COMMON.contains(&top) || fingerprint::OF_REPORT.contains(&top)
    };
    match points.iter().flat_map(|point| &point.overlay).find(|(key, _)| is_common(key)) {
        None => Ok(()),
        Some((key, _)) => {
            let problem = Problem::new(key.span, format!("a sweep cannot vary `{}`", key.value));
            Err(problem.expected("a key that can differ between points").into())
        }
    }
}

/// With which seeds: as asked, or as the file says; not more runs than a machine can hold.
fn seeds(
    document: &Document,
    request: &Request,
    run: &RunSpec,
    points: usize,
) -> Result<Range<u64>, Problem> {
    let seeds = request.seeds.clone().map_or(0..run.seeds, |seeds| seeds.0);
    let runs = (seeds.end - seeds.start).saturating_mul(points as u64);
    if runs <= RUNS_MAX {
        return Ok(seeds);
    }
    let written = document.root().table().and_then(|root| root.find("run")?.table()?.find("seeds"));
    let span = written.filter(|_| request.seeds.is_none()).map_or(NOWHERE, |node| node.span);
    let message = format!("{points} points with {} seeds are {runs} runs", seeds.end - seeds.start);
    Err(Problem::new(span, message).expected(format!("at most {RUNS_MAX} runs")))
}

/// The maximum number of runs of an experiment: what they came to is kept until all are done.
pub const RUNS_MAX: u64 = 1_000_000;

fn make(
    mut scenario: Scenario,
    point: &format::Point,
    document: &Document,
    registry: &Registry,
    files: &dyn Files,
    of_all_points: &[Column],
    columns: &mut Vec<Column>,
) -> Result<Point, Problems> {
    let protocol = &scenario.protocol;
    let Some(entry) = registry.entry_of(&scenario) else {
        let unknown = Problem::unknown(protocol.span, "protocol", protocol, registry.names_and_aliases());
        if protocol.ends_with(".py") {
            return Err(unknown
                .expected(format!("a file with a class, such as `{}:Gossip`", protocol.value))
                .into());
        }
        return Err(crate::library::with_advice(unknown, registry.library().elsewhere()).into());
    };
    let bound = registry.bind(entry, &scenario.policy)?;
    let entry = bound.entry();
    let params = registry.params(protocol, scenario.params.as_ref());
    for own in scenario.class.iter_mut().filter_map(|class| class.params.as_mut()) {
        *own = registry.params(protocol, Some(own));
    }
    invariants::add_to(&mut scenario, entry);
    // A policy may be asked already, such as a chunker that cuts the files of the scenario.
    let real_limit = scenario.run.step_limit.map(|limit| std::time::Duration::from_nanos(limit.as_nanos()));
    let _context = RunContext { step_limit: real_limit, ..RunContext::default() }.enter();
    let unchecked_anywhere = scenario.unchecked.clone();
    let mut left_out = OrderedSet::new();
    scenario.unchecked.retain(|it| {
        it.applies(&scenario.protocol, &point.labels) && left_out.insert(it.check.value.clone())
    });
    let mut ready = entry.prepare(&scenario, &params, files)?;
    let is_left_out = |name: &str| unchecked_anywhere.iter().any(|it| it.check.value == name);
    if crate::registry::servers::name_asked_checks(&mut scenario, &*ready, is_left_out) {
        ready = entry.prepare(&scenario, &params, files)?;
    }
    crate::registry::servers::add_timeline(&mut scenario, &*ready);
    let declared = declarations(entry);
    checks::refuse_unknown(&scenario, &declared)?;
    if let Some(condition) = &scenario.run.end_when {
        checks::refuse_end_when(condition, &scenario, &declared)?;
    }
    let versions = ready.earlier_versions();
    if let Some(upgrade) = scenario.run.upgrade.as_ref().filter(|upgrade| !versions.contains(&upgrade.from)) {
        let problem =
            Problem::new(upgrade.span, format!("this scenario cannot run as version {}", upgrade.from));
        return Err(match versions.is_empty() {
            true => problem
                .help("only `documents` can, and `tasks` unless the data of its tasks cross the network")
                .into(),
            false => {
                problem.expected(format!("`from` between {} and {}", versions.start, versions.end - 1)).into()
            }
        });
    }
    let listed = metrics::columns(&declared, Measured::of(&scenario));
    TakenNames { listed: &listed, labels: &point.labels, of_earlier_points: columns }
        .refuse(&scenario, &params, &*ready)?;
    let mut own_columns = server_figures::columns(&*ready, listed, &point.labels);
    policies::refuse_taken_metrics(entry, &scenario.policy, &own_columns)?;
    let mut latencies = latencies::parts(&scenario, document.root(), entry.request_kinds());
    // A protocol's or a policy's own metric keeps its name.
    let is_free = |name: &str| {
        let mut known = own_columns.iter().chain(of_all_points).chain(columns.iter());
        known.all(|column| column.metric().name != name || column.is_part())
    };
    latencies.retain(|part| is_free(&part.metric));
    let words = latencies::words_of_readers(document.root());
    let (splits, unnamed): (Vec<_>, Vec<_>) = splits::possible(&scenario, &declared.splittable)
        .into_iter()
        .filter(|split| is_free(&split.metric))
        .partition(|split| words.contains(&split.metric.as_str()));
    own_columns.extend(latencies.iter().map(|part| latencies::column(&part.metric)));
    own_columns.extend(splits.iter().map(|split| split.column(&declared.splittable)));
    let unnamed_parts: Vec<Column> = unnamed.iter().map(|split| split.column(&declared.splittable)).collect();
    let valid = [&own_columns[..], &unnamed_parts].concat();
    let mut checks_here =
        scenario.check.iter().filter(|it| it.is_for(&scenario.protocol) && it.is_at(&point.labels));
    if let Some(problem) = checks_here.find_map(|check| unknown_figure(check.metric.as_ref()?, &valid)) {
        return Err(problem.into());
    }
    add_columns(columns, own_columns);
    let final_conditions = checks::final_conditions(&scenario, &point.labels);
    ready.set_measurements(Measurements { final_conditions, latencies, splits });
    let (labels, arguments) = (point.labels.clone(), point.arguments.clone());
    // `--set` may have replaced what the sweep sets.
    let overlay = point
        .overlay
        .iter()
        .filter_map(|(key, _)| Some((key.value.clone(), document.find(key)?.value.to_string())));
    let overlay = overlay.collect();
    let checks = named_check::named(&scenario, &declared, &*ready, &labels);
    // Labels choose the checks of a point, and a formula may compute with them. Nothing else in a run depends on them.
    let roles: Vec<_> = checks.iter().map(|check| (&check.label, check.role)).collect();
    let left_out: Vec<&str> = scenario.unchecked.iter().map(|it| it.check.as_str()).collect();
    let has_formula =
        ready.rules().iter().any(|rule| matches!(rule, Rule::Metric(bound) if bound.has_formula()));
    let of_labels = format!("{roles:?} {left_out:?} {:?}", has_formula.then_some(&labels));
    let fingerprint = Fingerprint::of(document.root(), &of_labels);
    let classes = scenario.class.iter().filter_map(|class| class.protocol.as_ref());
    let guests = classes.chain([&scenario.protocol]).filter(|name| GuestName::parse(name).is_some());
    let mut users_code: Vec<String> = guests.map(|name| name.value.clone()).collect();
    let ready_made = || entry.decisions().into_iter().flat_map(|decision| decision.ready_made);
    let is_custom = |name: &str| {
        ready.policies().identities().any(|it| it.name == name) && ready_made().all(|it| it.name != name)
    };
    for name in scenario.policy.names() {
        if GuestName::parse(name).is_some() || is_custom(name) {
            users_code.push(name.value.clone());
        }
    }
    Ok(Point {
        users_code,
        labels,
        arguments,
        overlay,
        ready: ready.into(),
        checks,
        caveats: entry.caveats(),
        can_end_when_done: declared.conditions.iter().any(|condition| condition.name == "all-done"),
        retransmits_by_default: false,
        fingerprint,
        scenario,
    })
}

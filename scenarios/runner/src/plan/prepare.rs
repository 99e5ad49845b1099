//! Turns a scenario into a [`Plan`]. Its errors are found here, before any run.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::settings::{Problem, Problems, Span, Spanned};
use seedbed_contract::{Duration, NodeId, import};
use seedbed_reports::requests::shows_requests;
use seedbed_reports::sample_columns;
use seedbed_sim::clock::Clocks;
use seedbed_sim::distribution::{Distribution, DistributionSpec, Files, Reading, RowsUsed};
use seedbed_sim::fault::{Generator, Kind, Scene, Selector, When};
use seedbed_sim::network::{Access, Link, Network};
use seedbed_sim::table::{ARRIVALS_MAX, Columns};
use seedbed_sim::topology::{Map, TopologyError};
use seedbed_sim::{Class, Classes, DiskModel, Setup, table};

use super::WorkloadPlan;
use super::checks::is_bounded_state;
use super::client_plan::{ArrivalPlan, ClientPlan, Persistence};
use super::declarations::Declarations;
use super::layout::Layout;
use super::metrics::{self, Column, Measured};
use super::parts::Parts;
use super::{Measurements, Plan, byzantine};
use crate::scenario::{
    Arrivals, ChartSpec, ClassSpec, ConductSpec, Exception, Fault, OverlayPlan, Rule, Scenario, Threshold,
    Ties, What, distribution, latency, members,
};

/// Collects problems while values are built.
struct Builder<'a> {
    files: &'a dyn Files,
    problems: Problems,
}

/// The times of a workload's commands, if these are the rows of its trace.
type RowTimes = Option<Result<Arc<[Duration]>, String>>;

/// `row_times` takes the position of a workload and the file of its trace.
pub(crate) fn prepare(
    scenario: &Scenario,
    declared: &Declarations,
    files: &dyn Files,
    row_times: &dyn Fn(usize, &str) -> RowTimes,
) -> Result<Plan, Problems> {
    let mut builder = Builder { files, problems: Problems::default() };
    let members = builder.sound(members(&scenario.class, scenario.cluster.nodes)).unwrap_or_default();
    let classes = Arc::new(builder.classes(scenario, &members));
    let (network, regions) = builder.network(scenario, &members, &classes);
    // Even if the network is wrong, the selectors are checked.
    let known = network.clone().unwrap_or_else(|| Network::default().with_classes(classes));
    let layout = &Layout { cluster: &scenario.cluster, network: &known, regions: &regions };
    let mut fault_of = Vec::new();
    let generators = builder.faults(scenario, declared, layout, &mut fault_of);
    builder.sound(byzantine::check_hunt(scenario, declared.lies));
    scenario.script.check(scenario.cluster.nodes, &mut builder.problems);
    if let Some(nodes) = &scenario.run.leave_down {
        builder.target(nodes, declared, layout);
    }
    if scenario.run.warmup >= scenario.duration_max() {
        let message =
            format!("`run.warmup` must be shorter than the run, which lasts {}", scenario.duration());
        builder.problems.push(Problem::new(scenario.protocol.span, message).help("set `run.duration`"));
    }
    if scenario.network.hints.is_some() && scenario.cluster.nodes > HINTED_NODES_MAX {
        let message = format!(
            "with `network.hints`, each of the {} nodes would hear of the start of each other one",
            scenario.cluster.nodes
        );
        builder.problems.push(
            Problem::new(scenario.protocol.span, message)
                .expected(format!("at most {HINTED_NODES_MAX} nodes")),
        );
    }
    let overlay = scenario.overlay.as_ref();
    let overlay = overlay.and_then(|spec| builder.sound(OverlayPlan::new(spec, &scenario.cluster, files)));
    let rules = builder.rules(scenario, declared);
    let clients = scenario.workload.iter().enumerate().filter_map(|(position, workload)| {
        let times = match &workload.arrivals {
            Arrivals::Trace { file, .. } => row_times(position, file),
            _ => None,
        };
        builder.clients(position, times, scenario, declared, layout)
    });
    let clients = clients.collect();
    let workload = WorkloadPlan::of(scenario, files, &mut builder.problems);
    // A scenario with problems may select more links than are allowed.
    let setup = builder.setup(scenario, network).filter(|_| builder.problems.is_empty());
    let plan = setup.zip(workload).map(|(setup, workload)| Plan {
        parts: Parts::new(scenario, fault_of, &setup.network),
        protocol: scenario.protocol.value.clone(),
        setup,
        overlay,
        counted_kinds: scenario.counts_traffic().then(|| declared.message_kinds.clone()),
        newcomers: newcomers(&generators),
        counts_turnover: scenario.has_turnover(),
        generators,
        duration: scenario.duration(),
        is_open_ended: scenario.is_open_ended(),
        heal: scenario.run.heal,
        leave_down: scenario.run.leave_down.as_ref().map(|nodes| nodes.value.clone()),
        warmup: scenario.run.warmup,
        events_max: scenario.run.events_max,
        origins: Vec::new(),
        safety: Vec::new(),
        measurements: Measurements::default(),
        end_when: scenario.run.end_when.as_ref().map(|condition| condition.value.clone()),
        step_limit: scenario.run.step_limit,
        upgrade: scenario.run.upgrade.as_ref().map(|upgrade| upgrade.value.clone()),
        crash_stop: scenario.hunt.crash_stop,
        has_guest_policy: scenario.policy.guest().is_some(),
        rules,
        clients,
        workload,
        request_charts: scenario.chart.iter().map(ChartSpec::chart).filter(shows_requests).collect(),
        script: scenario.script.clone(),
        dice: scenario.run.dice,
    });
    plan.ok_or(builder.problems)
}

fn newcomers(generators: &[Generator]) -> Vec<NodeId> {
    let joining = |generator: &Generator| match &generator.kind {
        Kind::Join { nodes, .. } => nodes.to_vec(),
        _ => Vec::new(),
    };
    generators.iter().flat_map(joining).collect()
}

impl Builder<'_> {
    fn distribution(&mut self, spec: Option<&Spanned<DistributionSpec>>) -> Option<Distribution> {
        self.sound(distribution(spec?, self.files))
    }

    fn latency(&mut self, spec: Option<&Spanned<DistributionSpec>>) -> Option<Distribution> {
        self.sound(latency(spec?, self.files))
    }

    fn sound<T>(&mut self, built: Result<T, Problem>) -> Option<T> {
        built.map_err(|problem| self.problems.push(problem)).ok()
    }

    fn checked<T>(&mut self, built: Result<T, impl ToString>, span: Span) -> Option<T> {
        self.sound(built.map_err(|error| Problem::new(span, error.to_string())))
    }

    fn setup(&mut self, scenario: &Scenario, network: Option<Network>) -> Option<Setup> {
        let (disk, clocks) = (&scenario.disk, &scenario.clocks);
        Some(Setup {
            nodes: scenario.cluster.nodes,
            names: scenario.cluster.names.clone(),
            seed: 0,
            disk: DiskModel {
                write: self.distribution(disk.write.as_ref()),
                // A disk without a time for its syncs needs no events.
                sync: self
                    .distribution(Some(&disk.sync_or_default()))
                    .filter(|sync| !sync.longest().is_zero()),
                throughput: disk.throughput.map(|rate| rate.0 / 8),
                capacity: disk.capacity.map(|bytes| bytes.0),
                is_blocking: disk.blocking,
                sync_error: disk.sync_error.parts(),
            },
            clocks: Clocks {
                skew: self.distribution(clocks.skew.as_ref()),
                drift_ppb: u64::from(clocks.drift_ppm) * 1000,
                slack: self.distribution(clocks.slack.as_ref()),
            },
            step_cost: self.distribution(scenario.cpu.step.as_ref()),
            cpus: scenario.cpu.models(),
            start: self.distribution(scenario.cluster.start.as_ref()),
            is_wire: scenario.run.wire,
            is_audit: false,
            shuffles_ties: scenario.run.ties == Ties::Keyed,
            hints: scenario.network.hints,
            network: network?,
        })
    }

    /// `members` has the nodes of each of the `classes`.
    fn network(
        &mut self,
        scenario: &Scenario,
        members: &[Vec<NodeId>],
        classes: &Arc<Classes>,
    ) -> (Option<Network>, Vec<String>) {
        let spec = &scenario.network;
        let Some(usual) = self.sound(spec.link(self.files)) else {
            return (None, Vec::new());
        };
        let (network, regions) = match &spec.map {
            None => {
                let of_classes = scenario.class.iter().flat_map(|class| &class.region.0);
                for named in spec.regions.iter().chain(&scenario.cluster.place).chain(of_classes) {
                    let problem = Problem::new(named.span, "there are no regions: they need a `network.map`");
                    self.problems.push(problem);
                }
                (Network::uniform(usual.clone()), Vec::new())
            }
            Some(map) => match self.regions(scenario, members, map, &usual) {
                None => return (None, Vec::new()),
                Some(found) => found,
            },
        };
        let mut network = network.with_classes(classes.clone());
        let plain = network.clone();
        let layout = &Layout { cluster: &scenario.cluster, network: &plain, regions: &regions };
        for exception in &spec.link {
            // What the exception does not say stays as it is between these regions.
            let mut alike: OrderedMap<(&str, &str), Vec<(NodeId, NodeId)>> = OrderedMap::new();
            for (from, to) in self.ends(exception, layout) {
                alike.entry((plain.region(from), plain.region(to))).or_default().push((from, to));
            }
            for ends in alike.into_values() {
                let (from, to) = ends[0];
                let latency = usual.latency.clone().shifted(plain.map_latency(from, to));
                if let Some(link) = self.sound(exception.link(&Link { latency, ..usual.clone() }, self.files))
                {
                    network = network.with_exceptions(ends, link);
                }
            }
        }
        if let Some(overhead) = self.latency(spec.overhead.as_ref()) {
            network = network.with_overhead(overhead);
        }
        if spec.retransmits() {
            network.begin_to_retransmit();
        }
        let access = spec.access().unwrap_or(Access { uplink: None, downlink: None, sharing: spec.sharing });
        (Some(network.with_access(access)), regions)
    }

    /// The links that an exception is about.
    fn ends(&mut self, exception: &Exception, layout: &Layout<'_>) -> Vec<(NodeId, NodeId)> {
        let (from, to) = (self.fixed(&exception.from, layout), self.fixed(&exception.to, layout));
        if from.len().saturating_mul(to.len()) > EXCEPTIONS_MAX {
            let message = format!("these are {} x {} links", from.len(), to.len());
            let problem = Problem::new(exception.from.span, message);
            self.problems.push(problem.expected(format!("at most {EXCEPTIONS_MAX} in one `network.link`")));
            return Vec::new();
        }
        let there = from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to)));
        let apart = there.filter(|(from, to)| from != to);
        if exception.both {
            apart.flat_map(|(from, to)| [(from, to), (to, from)]).collect()
        } else {
            apart.collect()
        }
    }

    fn regions(
        &mut self,
        scenario: &Scenario,
        members: &[Vec<NodeId>],
        map: &Spanned<String>,
        usual: &Link,
    ) -> Option<(Network, Vec<String>)> {
        let (files, spec) = (self.files, &scenario.network);
        let told = |error: TopologyError| Problem::new(map.span, format!("{}: {error}", map.value));
        let source = format!("{:?} {:?}", map.value, spec.keys);
        let parse = || Map::parse(&text(map, files)?, &spec.keys).map(Arc::new).map_err(told);
        let file = self.sound(files.shared(&source, parse))?;
        let names: Vec<&str> = file.regions().iter().map(String::as_str).collect();
        let mut index = |name: &Spanned<String>, among: &[&str]| {
            let found = among.iter().position(|known| *known == name.value);
            if found.is_none() {
                self.problems.push(Problem::unknown(name.span, "region", name, among.iter().copied()));
            }
            found
        };
        let used: Vec<usize> = if scenario.network.regions.is_empty() {
            (0..names.len()).collect()
        } else {
            scenario.network.regions.iter().filter_map(|name| index(name, &names)).collect()
        };
        let used_names: Vec<&str> = used.iter().map(|&region| names[region]).collect();
        let place: Vec<usize> =
            scenario.cluster.place.iter().filter_map(|name| index(name, &used_names)).collect();
        let places_of =
            |class: &ClassSpec| class.region.0.iter().filter_map(|name| index(name, &used_names)).collect();
        let places_of_classes: Vec<Vec<usize>> = scenario.class.iter().map(places_of).collect();
        if used.is_empty() || place.len() < scenario.cluster.place.len() {
            return None;
        }
        let of = (0..scenario.cluster.nodes as usize).map(|node| match place.as_slice() {
            [] => (node % used.len()) as u16,
            place => place[node % place.len()] as u16,
        });
        let mut of: Vec<u16> = of.collect();
        for (nodes, places) in members.iter().zip(&places_of_classes) {
            for (node, place) in nodes.iter().zip(places.iter().cycle()) {
                of[node.0 as usize] = *place as u16;
            }
        }
        let inhabited: OrderedSet<usize> = of.iter().map(|region| used[usize::from(*region)]).collect();
        let key = format!("{source} {used:?} {:?}", file.needs_local().then_some(spec.local));
        let matrix =
            self.sound(files.shared(&key, || file.matrix(&used, spec.local).map(Arc::new).map_err(told)))?;
        let names = matrix.regions.clone();
        let pairs = (0..names.len()).flat_map(|to| (0..to).map(move |from| (from, to)));
        let pairs = pairs.map(|(from, to)| {
            let there = matrix.between(from, to);
            format!("{} to {} takes {there}, and back {}", names[from], names[to], matrix.between(to, from))
        });
        let mut reading = file.reading().with_use(RowsUsed::Chosen(inhabited.len() as u64));
        reading.details.extend(Reading::new("", 0, "pair").with_first_rows(pairs).details);
        files.note(map, reading);
        Some((Network::on_map(matrix, of, spec.local, usual.clone()), names))
    }

    fn fixed(&mut self, selector: &Spanned<Selector>, layout: &Layout<'_>) -> Vec<NodeId> {
        self.sound(layout.fixed(selector)).unwrap_or_default()
    }

    /// A selector that is resolved during the run.
    fn target(&mut self, selector: &Spanned<Selector>, declared: &Declarations, layout: &Layout<'_>) {
        self.problems.extend(layout.problems(selector, declared.roles));
    }

    /// The classes, with the nodes of each.
    fn classes(&mut self, scenario: &Scenario, members: &[Vec<NodeId>]) -> Classes {
        let mut classes = Classes::default();
        for (spec, nodes) in
            scenario.class.iter().zip(members.iter().map(Vec::as_slice).chain(std::iter::repeat(&[][..])))
        {
            let class = Class {
                name: spec.name.value.clone(),
                uplink: spec.uplink.map(|rate| rate.0),
                downlink: spec.downlink.map(|rate| rate.0),
                step_cost: self.distribution(spec.step.as_ref()),
            };
            classes.add(class, nodes.iter().copied());
        }
        classes
    }

    /// The generators of the scenario's faults, and then those of the churn of its classes. Adds to `fault_of`, for each of the
    /// former, the index of its fault.
    fn faults(
        &mut self,
        scenario: &Scenario,
        declared: &Declarations,
        layout: &Layout<'_>,
        fault_of: &mut Vec<usize>,
    ) -> Vec<Generator> {
        let mut generators = Vec::new();
        for (index, fault) in scenario.fault.iter().enumerate() {
            generators.extend(self.generators(fault, declared, layout));
            fault_of.resize(generators.len(), index);
        }
        for churn in scenario.class.iter().filter_map(ClassSpec::churn) {
            generators.extend(self.generators(&churn, declared, layout));
        }
        generators
    }

    fn generators(&mut self, fault: &Fault, declared: &Declarations, layout: &Layout<'_>) -> Vec<Generator> {
        for selector in fault.selectors() {
            self.target(selector, declared, layout);
        }
        if let What::Byzantine { conduct: ConductSpec { lie: Some(lie), .. }, .. } = &fault.what {
            self.sound(byzantine::check_lie(lie, declared.lies));
        }
        let nodes =
            fault.target().filter(|_| fault.is_by_node()).map_or_else(Vec::new, |it| self.fixed(it, layout));
        let generator = self.sound(fault.generator_with_names(&nodes, &layout.cluster.names, self.files));
        // Without nodes, the fault strikes nobody, or it has been told why.
        let Some(generator) = generator.filter(|_| !fault.is_by_node() || !nodes.is_empty()) else {
            return Vec::new();
        };
        self.strikes_in_time(fault, &generator);
        let generator = Generator { when: fault.delayed(generator.when), ..generator };
        if fault.each {
            nodes.into_iter().map(|node| generator.at_node(node)).collect()
        } else {
            vec![generator]
        }
    }

    /// Time must pass between two strikes, and a trace must strike somebody.
    fn strikes_in_time(&mut self, fault: &Fault, generator: &Generator) {
        match (&generator.when, &fault.what, &fault.every) {
            (When::Repeatedly { gap: distribution, .. }, _, Some(span))
            | (When::Alternating { up: distribution, .. }, What::Churn { up: Some(span), .. }, _)
                if distribution.longest().is_zero() =>
            {
                let problem = Problem::new(span.span, "the fault would occur endlessly at the same time");
                self.problems.push(problem.expected("a time above 0s"));
            }
            (When::Recorded(outages), What::ChurnTrace { file, .. }, _) if outages.is_empty() => {
                let message =
                    format!("{}: the trace has no outages for these nodes and this time", file.value);
                self.problems.push(Problem::new(file.span, message).help("check `target` and `from`"));
            }
            _ => {}
        }
    }

    fn rules(&mut self, scenario: &Scenario, declared: &Declarations) -> Vec<Rule> {
        let mut rules = Vec::new();
        let workload = scenario.workload_spec();
        let checks = workload.checks(declared.checks.clone());
        let is_ready =
            |name: &Spanned<String>| name.value == LINEARIZABLE.name && !workload.kind().has_own_history();
        for check in scenario.check.iter().filter(|check| check.is_for(&scenario.protocol)) {
            let known = |problems: &mut Problems, name: &Spanned<String>, what, all: Vec<&'static str>| {
                if !all.contains(&name.as_str()) {
                    problems.push(Problem::unknown(name.span, what, name, all));
                }
            };
            let of_growth = check.check.as_ref().filter(|name| is_bounded_state(name, &checks));
            if let Some(name) = &check.check
                && !is_ready(name)
                && of_growth.is_none()
            {
                let all = checks.iter().map(|check| check.name).collect();
                known(&mut self.problems, name, "check of this protocol", all);
            }
            if let Some(name) = check.always.as_ref().or(check.eventually.as_ref()) {
                let all = declared.conditions.iter().map(|condition| condition.name).collect();
                known(&mut self.problems, name, "condition of this protocol", all);
            }
            if let Some(name) = check.eventually.as_ref().or(of_growth)
                && scenario.run.heal.is_zero()
            {
                let message = "the run ends without healing: `run.heal` is zero";
                self.problems
                    .push(Problem::new(name.span, message).help("set `run.heal`, such as `heal = \"10s\"`"));
            }
            if let Some(within) = check.within.as_ref().filter(|within| within.value > scenario.run.heal) {
                let problem =
                    Problem::new(within.span, format!("{} is longer than `run.heal`", within.value));
                self.problems.push(problem.expected(format!("at most {}", scenario.run.heal)));
            }
            if let Some(within) = check.within.as_ref().filter(|within| within.value == scenario.run.heal)
                && check.stays
            {
                let problem =
                    Problem::new(within.span, "this leaves no time in which the condition could stay true");
                self.problems.push(problem.expected(format!("less than `run.heal` = {}", scenario.run.heal)));
            }
            // A plan does not know its point. A bound for other points may name the metric of another policy.
            // The point also adds the latencies by kind, and the parts of metrics.
            if check.only.is_empty()
                && let Some(bound) = &check.metric
                && !bound.metric.contains(super::latencies::SUFFIX)
                && !declared
                    .splittable
                    .iter()
                    .any(|it| bound.metric.contains(&format!("_{}", it.metric.name)))
            {
                let mut columns = metrics::columns(declared, Measured::of(scenario));
                // A misspelt name may be meant for one of these.
                let parts = super::splits::possible(scenario, &declared.splittable);
                columns.extend(parts.iter().map(|part| part.column(&declared.splittable)));
                self.problems.extend(unknown_figure(bound, &columns));
            }
            rules.extend(check.rule());
        }
        if scenario.check.is_empty() {
            rules.extend(checks.iter().map(|check| Rule::Promise(check.name.into())));
        }
        rules
    }

    fn clients(
        &mut self,
        position: usize,
        row_times: RowTimes,
        scenario: &Scenario,
        declared: &Declarations,
        layout: &Layout<'_>,
    ) -> Option<ClientPlan> {
        let workload = &scenario.workload[position];
        let to = workload.target();
        self.target(&to, declared, layout);
        if to.has(&|part| matches!(part, Selector::Twin(_))) {
            let message = "clients know only identities: each command reaches one of two twins at random";
            self.problems
                .push(Problem::new(to.span, message).help("write a `[[command]]` with `twin = true`"));
        }
        if workload.quorum > 1 && matches!(&to.value, Selector::One(name) if !layout.has_class(name)) {
            let message = "`quorum` is more than the nodes that `to` selects: write `to = \"all\"`";
            self.problems.push(Problem::new(to.span, message));
        }
        if workload.quorum > scenario.cluster.nodes {
            let message = format!(
                "`quorum` is {}, but the cluster has {} nodes",
                workload.quorum, scenario.cluster.nodes
            );
            self.problems.push(Problem::new(to.span, message));
        }
        let sends_rows = row_times.is_some();
        let arrivals = match &workload.arrivals {
            Arrivals::Constant { every } => {
                ArrivalPlan::Open(self.checked(Distribution::constant(every.value), every.span)?)
            }
            Arrivals::Poisson { every } => {
                ArrivalPlan::Open(self.checked(Distribution::exponential(every.value), every.span)?)
            }
            Arrivals::Trace { file, columns } if sends_rows => {
                if *columns != Columns::default() {
                    let message = "`column`, `unit` and `decimal` do not apply to the file of the commands";
                    let help =
                        "remove them: the keys of `command`, such as `command.columns`, say how it is read";
                    self.problems.push(Problem::new(file.span, message).help(help));
                }
                ArrivalPlan::Trace(self.checked(row_times?, file.span)?)
            }
            Arrivals::Trace { file, columns } => {
                let files = self.files;
                let times = files.shared_reading(file, &format!("{:?} {columns:?}", file.value), || {
                    let (times, reading) = arrival_times(file, &text(file, files)?, columns)
                        .map_err(|error| Problem::new(file.span, error))?;
                    Ok((Arc::from(times), reading.with_use(RowsUsed::Arrivals)))
                });
                ArrivalPlan::Trace(self.sound(times)?)
            }
            Arrivals::Closed { clients, think } => {
                ArrivalPlan::Closed(*clients, self.distribution(Some(think))?)
            }
        };
        Some(ClientPlan {
            arrivals,
            sends_rows,
            preloading: None,
            to: match &to.value {
                // `any` draws other nodes, so it can replace `random(1)` only where no seed of an earlier version would change.
                Selector::Random(1) if scenario.has_population() => Selector::Any,
                to => to.clone(),
            },
            access: self.latency(workload.access.as_ref()),
            loss: workload.loss.parts(),
            timeout: workload.timeout,
            start: workload.start,
            stop: workload.stop.unwrap_or(Duration::MAX),
            count: workload.count,
            is_finite: workload.is_finite(),
            persistence: Persistence {
                attempts: workload.attempts,
                patience: workload.patience,
                backoff: workload.backoff,
                quorum: workload.quorum,
                repeat_writes: workload.repeat_writes,
            },
        })
    }
}

/// The text of a file that the scenario names.
fn text(name: &Spanned<String>, files: &dyn Files) -> Result<String, Problem> {
    files
        .read(name)
        .map_err(|error| Problem::new(name.span, error).expected("a file, relative to the scenario's folder"))
}

/// Maximum number of nodes with `network.hints`, whose events grow with the square of the nodes.
const HINTED_NODES_MAX: u32 = 10_000;

/// Maximum number of links that one exception may be about.
const EXCEPTIONS_MAX: usize = 1_000_000;

/// The problem with a bound whose figure is not among these columns.
pub(crate) fn unknown_figure(bound: &Spanned<Threshold>, columns: &[Column]) -> Option<Problem> {
    let figures = figures(columns);
    // Formulas may name axes of the sweep, so they are checked together with those of charts.
    if bound.has_formula() || figures.contains(&bound.metric) {
        return None;
    }
    let problem = Problem::unknown(bound.span, "figure", &bound.metric, figures.iter().map(String::as_str));
    let mean = format!("{}.mean", bound.metric);
    Some(match figures.contains(&mean) {
        true => Problem { nearest: None, ..problem }.help(format!(
            "it has many values per run: set the bound for one of its figures, such as `{mean}`"
        )),
        false => problem,
    })
}

/// The figures that a threshold can name: the number columns of `runs.csv`.
pub(crate) fn figures(columns: &[Column]) -> Vec<String> {
    let mut names = Vec::new();
    for column in columns {
        match column {
            Column::Number(metric) => names.push(metric.name.to_owned()),
            Column::Samples(metric) => {
                names.extend(
                    sample_columns(&metrics::row(metric, seedbed_reports::Role::Sample))
                        .into_iter()
                        .map(|column| column.name),
                );
            }
            Column::Word(_) | Column::Series(_) => {}
        }
    }
    names
}

/// The times of a file: of a log in the Standard Workload Format, those at which jobs were submitted; else those of a
/// table.
fn arrival_times(file: &str, text: &str, columns: &Columns) -> Result<(Vec<Duration>, Reading), String> {
    if !is_job_log(text) {
        return table::arrivals_with_reading(text, columns).map_err(|error| format!("{file}, {error}"));
    }
    let (jobs, reading) = import::swf_with_reading(text).map_err(|error| format!("{file}: {error}"))?;
    if jobs.is_empty() || jobs.len() > ARRIVALS_MAX || !jobs.is_sorted_by_key(|job| job.submit) {
        return Err(format!("{file}: expected 1 to {ARRIVALS_MAX} jobs in the order in which they came"));
    }
    Ok((jobs.iter().map(|job| job.submit).collect(), reading))
}

/// Whether a text is in the Standard Workload Format: it begins with a comment after `;`, or with 18 numbers.
fn is_job_log(text: &str) -> bool {
    let line = text.lines().map(str::trim_start).find(|line| !line.is_empty()).unwrap_or_default();
    line.starts_with(';') || line.split_whitespace().filter(|word| word.parse::<f64>().is_ok()).count() == 18
}

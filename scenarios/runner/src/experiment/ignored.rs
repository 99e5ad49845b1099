//! Keys that are written and ignored because of others, which is known before anything runs.
//!
//! A key gives a warning only if it is ignored at every point of the sweep that has it.

use std::collections::BTreeSet;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::{Node, Setting, Shape, Span};
use seedbed_contract::{Duration, MetricKind};
use seedbed_sim::distribution::DistributionSpec;
use seedbed_sim::fault::Selector;
use seedbed_sim::topology::MapKeys;

use super::Point;
use super::sets::{Assigned, is_within};
use super::unused_keys::UnusedKeys;
use crate::common::engine::Engine;
use crate::format::{self, Document};
use crate::plan::layout::fixed_without_map;
use crate::registry::Registry;
use crate::scenario::{Behaviour, Fault, Kind, Scenario, What, members};

/// What the points so far have done with the keys that can be ignored.
#[derive(Default)]
pub(crate) struct Ignored {
    /// By the place of the key's value, and by what a warning calls the key.
    keys: OrderedMap<(Span, String), Fate>,
    /// Whether `--set` or `--quick` leaves out points of the file. What is meant for other points is then no mistake.
    is_narrowed: bool,
    unused: UnusedKeys,
    /// For each key of the sweep, the places of the key, of its values, and of the tables around them.
    swept: OrderedMap<String, BTreeSet<Span>>,
}

enum Fate {
    /// Some point uses the key.
    Used,
    /// All points ignore it, the first one for this reason.
    Ignored(String),
}

impl Ignored {
    pub(super) fn new(assigned: &Assigned, sets: usize, is_quick: bool) -> Self {
        let chooses = |key: &str| key == "protocol" || is_within(key, "sweep");
        let is_narrowed = assigned.plain.len() < sets
            || assigned.plain.iter().any(|(key, _)| chooses(key))
            || assigned.quick.0.iter().any(|(key, _)| chooses(key));
        let mut ignored = Self { is_narrowed, ..Self::default() };
        for (key, _) in assigned.plain.iter().filter(|(key, _)| is_within(key, "quick")) {
            ignored.note(format::NOWHERE, format!("`--set {key}`"), !is_quick, "it needs `--quick`");
        }
        ignored
    }

    /// Looks at one point, which was read from this document.
    pub(crate) fn look(&mut self, point: &Point, document: &Document, registry: &Registry, engine: Engine) {
        self.unused.look(point, document, registry, engine);
        let mut keys = Keys { ignored: self, document, scenario: &point.scenario };
        keys.parameters(registry);
        keys.network();
        keys.machines();
        keys.events();
        keys.population();
        keys.checks(point);
        keys.charts();
        keys.tables(registry);
    }

    /// Looks at what `[quick]` and the sweep have set at a point: something that was set later may have replaced it.
    pub(super) fn look_at_assignments(
        &mut self,
        assigned: &Assigned,
        point: &format::Point,
        document: &Document,
    ) {
        let is_kept =
            |key: &str, node: &Node| document.find(key).is_some_and(|found| found.span == node.span);
        let is_set = |key: &str| {
            let source = document.find(key).map(|found| found.span.source);
            assigned.arguments.iter().any(|(_, node)| Some(node.span.source) == source)
        };
        // `[quick]` holds defaults for a short run, which `--set` is meant to replace.
        for (key, node) in assigned.quick.0.iter().filter(|(key, _)| !is_within(key, "sweep") && !is_set(key))
        {
            self.note(
                key.span,
                format!("`{}` of `[quick]`", key.value),
                !is_kept(key, node),
                "the sweep replaces it",
            );
        }
        for (key, node) in &point.overlay {
            let tables = key.value.match_indices('.').filter_map(|(end, _)| document.find(&key.value[..end]));
            let places = tables.map(|table| table.span).chain([key.span, node.span]);
            self.swept.entry(key.value.clone()).or_default().extend(places);
            // A value that `--set` has chosen for an axis must not be lost at any point.
            if is_argument(node) && is_kept(key, node) {
                continue;
            }
            let why = if is_set(key) { "`--set` replaces it" } else { "a later axis or case replaces it" };
            self.note(key.span, format!("`{}` of the sweep", key.value), !is_kept(key, node), why);
        }
    }

    /// After the last point, adds the keys that no point's protocol uses, unless they are ignored for another reason. Returns them.
    pub(super) fn add_unused_keys(&mut self) -> Vec<String> {
        let mut added = Vec::new();
        for (key, found) in std::mem::take(&mut self.unused).finish() {
            let is_for_others = self.is_narrowed && found.may_serve_others;
            if !is_for_others && !self.ignored_places().any(|place| place == found.place) {
                self.keys.insert((found.place, format!("`{key}`")), Fate::Ignored(found.reason));
                added.push(key);
            }
        }
        added
    }

    /// The keys of the sweep that have a warning, or lie in a table that has one.
    pub(super) fn swept_keys(&self) -> OrderedSet<String> {
        let ignored: BTreeSet<Span> = self.ignored_places().collect();
        self.swept
            .iter()
            .filter(|(_, places)| !places.is_disjoint(&ignored))
            .map(|(key, _)| key.clone())
            .collect()
    }

    fn ignored_places(&self) -> impl Iterator<Item = Span> {
        self.keys.iter().filter(|(_, fate)| matches!(fate, Fate::Ignored(_))).map(|((place, _), _)| *place)
    }

    /// One sentence for each key that all points ignore, in the order of the file.
    pub(crate) fn warnings(self) -> Vec<String> {
        let mut warnings = Vec::new();
        for ((_, name), fate) in self.keys {
            let Fate::Ignored(why) = fate else { continue };
            let warning = format!("{name} has no effect: {why}");
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        warnings
    }

    /// Like [`note`](Self::note), for a value that may be meant for the points that `--set` or `--quick` leave out.
    pub(super) fn note_for_other_points(&mut self, value: &Node, name: String, is_ignored: bool, why: &str) {
        if !self.is_narrowed || is_argument(value) {
            self.note(value.span, name, is_ignored, why);
        }
    }

    pub(super) fn note(&mut self, place: Span, name: String, is_ignored: bool, why: &str) {
        if is_ignored {
            self.keys.entry((place, name)).or_insert_with(|| Fate::Ignored(why.into()));
        } else {
            self.keys.insert((place, name), Fate::Used);
        }
    }
}

/// The keys of one point.
struct Keys<'a> {
    ignored: &'a mut Ignored,
    document: &'a Document,
    scenario: &'a Scenario,
}

impl Keys<'_> {
    /// Notes whether this point ignores a key, if the key is written.
    fn key(&mut self, key: &str, is_ignored: bool, why: &str) {
        if let Some(node) = self.document.find(key) {
            self.ignored.note(node.span, format!("`{key}`"), is_ignored, why);
        }
    }

    fn parameters(&mut self, registry: &Registry) {
        let Some(params) = self.scenario.params.as_ref().and_then(Node::table) else { return };
        let protocol = crate::registry::guests::table_name(&self.scenario.protocol);
        for entry in params.entries() {
            let key = format!("params.{}", entry.key);
            let Some(table) = entry
                .node
                .table()
                .filter(|_| registry.is_table_name_for(&self.scenario.protocol, &entry.key))
            else {
                let own = format!("params.{protocol}.{}", entry.key);
                // `--set` of a shared parameter sets the protocol's own one, too.
                let is_hidden =
                    self.document.find(&own).is_some_and(|own| !is_same_argument(own, &entry.node));
                if is_hidden || !is_argument(&entry.node) {
                    self.key(&key, is_hidden, &format!("`{own}` replaces it"));
                }
                continue;
            };
            let why = format!("no point runs `{}`", entry.key);
            if !self.ignored.is_narrowed {
                self.key(&key, entry.key != protocol, &why);
                continue;
            }
            for parameter in table.entries().iter().filter(|parameter| is_argument(&parameter.node)) {
                self.key(&format!("{key}.{}", parameter.key), entry.key != protocol, &why);
            }
        }
    }

    fn network(&mut self) {
        let (network, cluster) = (&self.scenario.network, &self.scenario.cluster);
        let Shape::Table(of_map) = MapKeys::shape() else { return };
        for name in of_map.plain.iter().map(|field| field.name.as_str()).chain(["local"]) {
            self.key(&format!("network.{name}"), network.map.is_none(), "it needs a `network.map`");
        }
        let has_bandwidth = self.scenario.limits_links();
        self.key("network.queue", !has_bandwidth, "messages wait only on a link with a `bandwidth`");
        self.key(
            "network.sharing",
            !self.scenario.limits_bandwidth(),
            "it needs an `uplink` or a `downlink`",
        );
        for (index, link) in network.link.iter().enumerate() {
            let is_empty = link.latency.is_none()
                && link.loss.is_none()
                && link.bandwidth.is_none()
                && link.burst.is_none();
            // An empty entry takes back what earlier ones have set.
            self.key(
                &format!("network.link.{index}"),
                is_empty && index == 0,
                "it changes nothing about its links",
            );
        }
        self.entries_of_nodes("cluster.place", cluster.place.len());
        for (index, region) in network.regions.iter().enumerate() {
            let has_node = match cluster.place.is_empty() {
                true => index < cluster.nodes as usize,
                false => cluster.place.iter().any(|place| place.value == region.value),
            };
            let why = format!("no node is in `{}`", region.value);
            self.key(&format!("network.regions.{index}"), !has_node, &why);
        }
    }

    /// A list with one entry for each node in turn may be longer than there are nodes.
    fn entries_of_nodes(&mut self, list: &str, length: usize) {
        let nodes = self.scenario.cluster.nodes as usize;
        for index in 0..length {
            self.key(&format!("{list}.{index}"), index >= nodes, &format!("there are only {nodes} nodes"));
        }
    }

    fn machines(&mut self) {
        let Scenario { cpu, disk, fault, .. } = self.scenario;
        self.entries_of_nodes("cpu.node", cpu.node.len());
        for key in ["cores", "speed"] {
            let is_written = |entry| self.document.find(&format!("cpu.node.{entry}.{key}")).is_some();
            let is_hidden = !cpu.node.is_empty() && (0..cpu.node.len()).all(is_written);
            self.key(&format!("cpu.{key}"), is_hidden, "every entry of `cpu.node` has its own");
        }
        let takes_time = disk.write.is_some()
            || *disk.sync_or_default() != DistributionSpec::constant(Duration::ZERO)
            || disk.throughput.is_some()
            || fault.iter().any(|fault| matches!(fault.what, What::DiskStall { .. }));
        self.key("disk.blocking", disk.blocking && !takes_time, "a sync takes no time");
    }

    fn events(&mut self) {
        let Scenario { run, fault, script, workload, .. } = self.scenario;
        let duration = self.scenario.duration_max();
        for (index, fault) in fault.iter().enumerate() {
            self.key(&format!("fault.{index}.count"), fault.at.is_some(), "it works only with `every`");
            let is_nothing = match &fault.what {
                What::Lossy { loss, .. } => loss.parts() == 0,
                What::Slow { by, .. } | What::ClockJump { by, .. } => by.is_zero(),
                _ => false,
            };
            self.key(&format!("fault.{index}"), is_nothing, "its `loss` or `by` is zero");
            // If none of the times is due, the runs tell that of the whole fault.
            let times = fault.at.as_ref().map_or(&[][..], |at| at.as_slice());
            let is_due = times.iter().any(|time| *time < duration);
            for (nth, time) in times.iter().enumerate() {
                let why = format!("{time} is not within `run.duration` = {duration}");
                self.key(&format!("fault.{index}.at.{nth}"), is_due && *time >= duration, &why);
            }
        }
        let end = duration + run.heal;
        for (index, draw) in script.draw.iter().enumerate() {
            self.key(&format!("draw.{index}"), draw.at >= end, &format!("the run ends at {end}"));
        }
        for (index, workload) in workload.iter().enumerate() {
            for key in ["patience", "backoff", "repeat_writes"] {
                // A single workload is a table, and not a list.
                for key in [format!("workload.{key}"), format!("workload.{index}.{key}")] {
                    self.key(
                        &key,
                        workload.attempts == 1,
                        "a client sends each command once without `attempts`",
                    );
                }
            }
            let to = workload.target();
            let selected = match &to.value {
                Selector::Random(count) | Selector::RandomOf(count, _) => *count as usize,
                to => fixed_without_map(self.scenario, to).map_or(1, |nodes| nodes.len()),
            };
            let name = format!("all but one node of `to = \"{}\"` in a workload", to.value);
            let why = "each command goes only to the selected node with the lowest index";
            self.ignored.note(
                to.span,
                name,
                selected > 1 && workload.quorum == 1 && workload.attempts == 1,
                why,
            );
        }
    }

    fn population(&mut self) {
        let scenario = self.scenario;
        let members = members(&scenario.class, scenario.cluster.nodes).unwrap_or_default();
        for (class, nodes) in scenario.class.iter().zip(members) {
            let name = format!("the class `{}`", class.name.value);
            self.ignored.note(class.name.span, name, nodes.is_empty(), "it has no nodes");
        }
        self.key("hunt.behaviours", scenario.hunt.liars == 0, "it needs `hunt.liars`");
        let makes_twins = |fault: &Fault| matches!(&fault.what, What::Byzantine { conduct, .. } if conduct.behaviour == Some(Behaviour::Twins));
        let has_twins = scenario.fault.iter().any(makes_twins);
        for fault in &scenario.fault {
            for selector in
                fault.selectors().into_iter().filter(|it| it.has(&|part| matches!(part, Selector::Twin(_))))
            {
                let name = format!("`twin(..)` in `{}`", selector.value);
                self.ignored.note(selector.span, name, !has_twins, "no fault has `behaviour = \"twins\"`");
            }
            self.newcomers(fault);
        }
    }

    /// Joins by rate end when all newcomers have joined. Under churn, the system then shrinks.
    fn newcomers(&mut self, fault: &Fault) {
        let (What::Join { target }, Some(every), false) = (&fault.what, &fault.every, fault.each) else {
            return;
        };
        let Some(newcomers) = fixed_without_map(self.scenario, target).map(|nodes| nodes.len() as u64) else {
            return;
        };
        let Ok(gap) = every.build(&|_: &str| Err(String::new())) else { return };
        let start =
            fault.first.map_or(fault.start.unwrap_or_default(), |first| first.saturating_sub(gap.mean()));
        let last = start + gap.mean() * (newcomers + 1);
        let end = fault.until.map_or(self.scenario.duration(), |until| until.min(self.scenario.duration()));
        let name = format!("`every` of the fault `{}` from about {last} on", fault.label());
        let why = format!(
            "its {newcomers} newcomers have joined by then. Add more of them, or say `count = {newcomers}`"
        );
        self.ignored.note(every.span, name, fault.count > newcomers && last < end, &why);
    }

    fn checks(&mut self, point: &Point) {
        let end = self.scenario.duration_max() + self.scenario.run.heal;
        for (index, check) in self.scenario.check.iter().enumerate() {
            self.key(&format!("check.{index}.from"), check.always.is_none(), "it works only with `always`");
            let Some(written) = self.document.find(&format!("check.{index}")) else { continue };
            let name = format!("the check `{}`", check.label());
            if point.checks.iter().any(|named| named.index == Some(index)) {
                let is_late = check.always.is_some() && check.from >= end;
                let why = format!("`from` is not before the end of the run at {end}");
                self.ignored.note(written.span, name, is_late, &why);
            } else if !self.ignored.is_narrowed && point.scenario.unchecked.is_empty() {
                self.ignored.note(written.span, name, true, "no point fits its `protocol` and `only`");
            }
        }
    }

    fn charts(&mut self) {
        for chart in &self.scenario.chart {
            let ignored: &[&str] = match chart.kind {
                Kind::Line | Kind::Scatter => &[],
                Kind::Box | Kind::Bars => &["log_x"],
                Kind::Cdf | Kind::Histogram => &["x", "log_y"],
                Kind::Timeline => &["x", "y", "log_y", "y_label", "reference"],
                Kind::Gantt => &["log_x", "log_y", "y_label", "reference"],
            };
            for key in ignored {
                self.key(
                    &format!("chart.{}.{key}", chart.name.value),
                    true,
                    "this kind of chart does not use it",
                );
            }
        }
    }

    fn tables(&mut self, registry: &Registry) {
        let metrics = registry.find(&self.scenario.protocol).map_or_else(Vec::new, |entry| entry.metrics());
        for (index, table) in self.scenario.table.iter().enumerate() {
            let is_word =
                metrics.iter().any(|it| it.name == table.cell.value && it.yields == MetricKind::Word);
            self.key(
                &format!("table.{index}.baseline"),
                is_word,
                "its cells are words, which have no differences",
            );
        }
    }
}

/// Whether a value comes from `--set`: the file is the first source of a document.
pub(super) const fn is_argument(node: &Node) -> bool {
    node.span.source > 0
}

/// Whether a protocol's own parameter has got its value, or a part of it, from the `--set` of the shared one.
fn is_same_argument(own: &Node, shared: &Node) -> bool {
    is_argument(shared) && (own.span == shared.span || own.table().is_some())
}

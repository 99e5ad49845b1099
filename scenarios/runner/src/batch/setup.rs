//! Describes an experiment's setup for its report: the settings that differ from the defaults, with all values of the sweep.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::Identity;
use seedbed_contract::settings::{Fields, Node, Setting, Shape, Table, Value};
use seedbed_reports::{About, PARAMETERS_OF, Parameter, Section};
use seedbed_sort::ColdSort;

use crate::common::engine::Engine;
use crate::experiment::{Experiment, Point};
use crate::scenario::{ClassSpec, Fault, Scenario};

const SHOWN_VALUES_MAX: usize = 8;
const VALUE_CHARS_MAX: usize = 200;

pub(crate) fn setup_rows(experiment: &Experiment) -> Vec<About> {
    let points = &experiment.points;
    let mut rows = Vec::new();
    let mut add = |key: &str, value: String| {
        rows.push(About { section: Section::Setup, key: key.into(), value });
    };
    // The labels for LaTeX follow from this name, so a copy keeps that of its original.
    add("scenario", experiment.copy_of.as_ref().unwrap_or(&experiment.path).display().to_string());
    let protocols = protocols(experiment);
    add("protocols", protocols.join(", "));
    for protocol in &protocols {
        let rows = parameter_rows(experiment, protocol);
        let all = rows.iter().map(|row| format!("{} = {}", row.name, row.value));
        add(&format!("{PARAMETERS_OF}{protocol}"), all.collect::<Vec<_>>().join(", "));
    }
    add("nodes", distinct_values(points, |scenario| scenario.cluster.nodes.to_string()));
    let further = [
        ("cluster", describe_section(points, &["nodes"], |scenario| Some(&scenario.cluster))),
        ("classes", describe_classes(points)),
        ("network", describe_network(points)),
        ("overlay", describe_section(points, &[], |scenario| scenario.overlay.as_ref())),
        ("disks", describe_section(points, &[], |scenario| Some(&scenario.disk))),
        ("clocks", describe_section(points, &[], |scenario| Some(&scenario.clocks))),
        ("CPUs", describe_section(points, &[], |scenario| Some(&scenario.cpu))),
        ("workload", describe_section(points, &["repeat_writes"], |scenario| scenario.workload.first())),
        ("maelstrom", describe_section(points, &[], |scenario| scenario.maelstrom.as_ref())),
        (
            "run",
            describe_section(
                points,
                &["duration", "heal", "seeds", "end_when", "step_limit", "upgrade"],
                |scenario| Some(&scenario.run),
            ),
        ),
    ];
    let is_shown = |(section, text): &&(&str, String)| match *section {
        "network" | "disks" if experiment.machines.is_some() => false,
        _ => *section == "network" || !text.is_empty(),
    };
    for (section, text) in further.iter().filter(is_shown) {
        add(section, if text.is_empty() { "1ms between all nodes".into() } else { text.clone() });
    }
    for (label, text) in describe_faults(points) {
        add(&label, text);
    }
    let time = match experiment.request.engine {
        Engine::Sim => "simulated time per run",
        Engine::Real => {
            match &experiment.machines {
                None => add("engine", "real: sockets, disks and clocks of one machine".into()),
                Some(machines) => {
                    add(
                        "engine",
                        "real: one process for each node, on the machines of a cluster file".into(),
                    );
                    add("measured", machines.measured.lock().map(|text| text.clone()).unwrap_or_default());
                }
            }
            "real time per run"
        }
    };
    add(time, distinct_values(points, describe_duration));
    let conditions: OrderedSet<String> =
        points.iter().filter_map(|point| Some(point.scenario.run.end_when.clone()?.value)).collect();
    if !conditions.is_empty() {
        add("a run ends earlier when", Vec::from_iter(conditions).join(" / "));
    }
    let seeds = &experiment.seeds;
    add("seeds per point", format!("{} ({}..{})", seeds.end - seeds.start, seeds.start, seeds.end));
    add("points", points.len().to_string());
    let version = env!("CARGO_PKG_VERSION");
    add("version", format!("seedbed {version}, model {}", seedbed_sim::MODEL_VERSION));
    rows
}

pub(crate) fn protocols(experiment: &Experiment) -> Vec<&str> {
    let mut protocols: Vec<&str> =
        experiment.points.iter().map(|point| point.scenario.protocol.as_str()).collect();
    protocols.cold_sort();
    protocols.dedup();
    protocols
}

/// The distinct values of each key, in the order of points. `None` stands for a point that does not set the key.
#[derive(Default)]
struct ValuesByKey {
    keys: Vec<(String, Vec<Option<String>>)>,
    table_count: usize,
}

impl ValuesByKey {
    fn add_table(&mut self, table: &[(String, String)]) {
        for (key, _) in table {
            if !self.keys.iter().any(|(known, _)| known == key) {
                // Earlier tables did not set this key.
                self.keys.push((key.clone(), vec![None; self.table_count.min(1)]));
            }
        }
        for (key, values) in &mut self.keys {
            let value = table.iter().find(|(known, _)| known == key).map(|(_, value)| value.clone());
            if !values.contains(&value) && values.len() <= SHOWN_VALUES_MAX {
                values.push(value);
            }
        }
        self.table_count += 1;
    }

    fn describe(&self, except: &[&str], shape: &Shape) -> String {
        let keys = self.joined_values(shape).filter(|(key, _)| !except.contains(key));
        keys.map(|(key, values)| format!("{key} = {values}")).collect::<Vec<_>>().join(", ")
    }

    /// Each key with its values, joined by ` / `. An unset value shows as its default in `shape`.
    fn joined_values(&self, shape: &Shape) -> impl Iterator<Item = (&str, String)> {
        self.keys.iter().map(move |(key, values)| {
            let shown = values.iter().take(SHOWN_VALUES_MAX);
            let shown = shown.map(|value| value.clone().unwrap_or_else(|| default_value(shape, key)));
            let more = if values.len() > SHOWN_VALUES_MAX { " / ..." } else { "" };
            (key.as_str(), format!("{}{more}", shown.collect::<Vec<_>>().join(" / ")))
        })
    }
}

fn default_value(shape: &Shape, key: &str) -> String {
    let Shape::Table(fields) = shape else { return "none".into() };
    let field = fields.plain.iter().find(|field| field.name == key);
    field.and_then(|field| field.default.clone()).unwrap_or_else(|| "none".into())
}

fn distinct_values(points: &[Point], what: impl Fn(&Scenario) -> String) -> String {
    let mut all: Vec<String> = Vec::new();
    for text in points.iter().map(|point| what(&point.scenario)) {
        if all.len() <= SHOWN_VALUES_MAX && !all.contains(&text) {
            all.push(text);
        }
    }
    if all.len() > SHOWN_VALUES_MAX {
        all[SHOWN_VALUES_MAX] = "...".into();
    }
    all.join(" / ")
}

/// `retransmit` shows only if some point has it on. A stored scenario of an earlier release has it off without saying so.
fn describe_network(points: &[Point]) -> String {
    let retransmits = points.iter().any(|point| point.scenario.network.retransmits());
    describe_section(points, if retransmits { &[] } else { &["retransmit"] }, |scenario| {
        Some(&scenario.network)
    })
}

fn describe_duration(scenario: &Scenario) -> String {
    let extension = if scenario.is_open_ended() { ", or until the workload is done" } else { "" };
    match scenario.run.heal {
        heal if heal.is_zero() => format!("{}{extension}", scenario.duration()),
        heal => format!("{}{extension} and {heal} after healing", scenario.duration()),
    }
}

fn describe_section<T: Setting>(
    points: &[Point],
    except: &[&str],
    section: impl Fn(&Scenario) -> Option<&T>,
) -> String {
    let mut by_key = ValuesByKey::default();
    points
        .iter()
        .filter_map(|point| section(&point.scenario))
        .for_each(|section| by_key.add_table(&non_defaults(section)));
    if by_key.keys.is_empty() { String::new() } else { by_key.describe(except, &T::shape()) }
}

fn describe_classes(points: &[Point]) -> String {
    let braced = |class: &ClassSpec| format!("{{ {} }}", settings_text(class));
    distinct_values(points, |scenario| scenario.class.iter().map(braced).collect::<Vec<_>>().join(", "))
}

/// Describes each fault under its name. If any fault has no name, one row lists all faults.
fn describe_faults(points: &[Point]) -> Vec<(String, String)> {
    let all = || points.iter().flat_map(|point| &point.scenario.fault);
    if all().next().is_none() {
        return vec![("faults".into(), "none".into())];
    }
    if all().any(|fault| fault.name.is_none()) {
        let braced = |fault: &Fault| format!("{{ {} }}", settings_text(fault));
        let list = |scenario: &Scenario| match scenario.fault.as_slice() {
            [] => "none".to_owned(),
            faults => faults.iter().map(braced).collect::<Vec<_>>().join(", "),
        };
        return vec![("faults".into(), distinct_values(points, list))];
    }
    let mut by_key: Vec<(&str, ValuesByKey)> = Vec::new();
    for fault in all() {
        let keys = non_defaults(fault);
        match by_key.iter_mut().find(|(label, _)| *label == fault.label()) {
            Some((_, by_key)) => by_key.add_table(&keys),
            None => {
                let mut first = ValuesByKey::default();
                first.add_table(&keys);
                by_key.push((fault.label(), first));
            }
        }
    }
    by_key
        .into_iter()
        .map(|(label, by_key)| (format!("fault {label}"), by_key.describe(&["name"], &Fault::shape())))
        .collect()
}

fn non_defaults<T: Setting>(section: &T) -> Vec<(String, String)> {
    let Some(Value::Table(table)) = section.write().map(|value| without_defaults(&value, &T::shape())) else {
        return Vec::new();
    };
    let text = |entry: &seedbed_contract::settings::Entry| (entry.key.clone(), truncated(&entry.node.value));
    table.entries().iter().map(text).collect()
}

/// Formats a section's non-default keys and their values as one line.
pub(crate) fn settings_text<T: Setting>(section: &T) -> String {
    non_defaults(section).iter().map(|(key, value)| format!("{key} = {value}")).collect::<Vec<_>>().join(", ")
}

fn truncated(value: &Value) -> String {
    let text = value.to_string();
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

fn without_defaults(value: &Value, shape: &Shape) -> Value {
    match (value, shape) {
        (Value::Table(table), Shape::Table(fields)) => Value::Table(table_without_defaults(table, fields)),
        (Value::Table(table), Shape::Either(shapes)) => {
            // A constant distribution is shown in its short form.
            let is_constant = table.find("distribution").and_then(Node::text) == Some("constant");
            let whole = shapes.iter().find(|shape| matches!(shape, Shape::Table(_)));
            match (table.find("value"), whole) {
                (Some(short), _) if is_constant => short.value.clone(),
                (_, Some(shape)) => without_defaults(value, shape),
                (_, None) => value.clone(),
            }
        }
        (Value::List(nodes), Shape::List { of, .. }) => {
            Value::List(nodes.iter().map(|node| Node::unwritten(without_defaults(&node.value, of))).collect())
        }
        _ => value.clone(),
    }
}

fn table_without_defaults(table: &Table, fields: &Fields) -> Table {
    let chosen = fields.tagged.iter().filter_map(|tagged| {
        let name = table.find(&tagged.tag)?.text()?;
        tagged.variants.iter().find(|variant| variant.name == name)
    });
    let fields: Vec<_> =
        fields.plain.iter().chain(chosen.flat_map(|variant| &variant.fields.plain)).collect();
    let mut beyond = Table::default();
    for entry in table.entries() {
        let field = fields.iter().find(|field| field.name == entry.key);
        let default = field.and_then(|field| field.default.as_deref());
        if default == Some(entry.node.value.to_string().as_str()) {
            continue;
        }
        let value = field.map_or_else(
            || entry.node.value.clone(),
            |field| without_defaults(&entry.node.value, &field.shape),
        );
        beyond.insert(&entry.key, entry.node.span, Node::unwritten(value));
    }
    beyond
}

/// Every parameter of a protocol, with all values that the sweep gives it.
pub(crate) fn parameter_rows(experiment: &Experiment, protocol: &str) -> Vec<Parameter> {
    let points = || experiment.points.iter().filter(|point| point.scenario.protocol.as_str() == protocol);
    let mut by_key = ValuesByKey::default();
    for point in points() {
        let lines = point.ready.parameters().lines();
        let pair = |line: &str| line.split_once(" = ").map(|(key, value)| (key.to_owned(), value.to_owned()));
        by_key.add_table(&lines.filter_map(pair).collect::<Vec<_>>());
    }
    let row = |(name, value): (&str, String)| Parameter {
        protocol: protocol.into(),
        name: name.into(),
        value,
        set: points().any(|point| sets_parameter(&point.scenario, name)),
    };
    by_key.joined_values(&Shape::Any).map(row).chain(policy_parameter_rows(experiment, protocol)).collect()
}

/// The custom policies of a protocol, and their parameters, with all values that the sweep gives them.
fn policy_parameter_rows(experiment: &Experiment, protocol: &str) -> Vec<Parameter> {
    #[derive(Default)]
    struct PolicyKey {
        by_key: ValuesByKey,
        is_set: bool,
    }
    // Each key has its own `ValuesByKey`, because a point without the key has no default for it.
    let mut keys = std::collections::BTreeMap::<String, PolicyKey>::new();
    let mut add = |name: String, value: String, is_set: bool| {
        let key = keys.entry(name.clone()).or_default();
        key.by_key.add_table(&[(name, value)]);
        key.is_set |= is_set;
    };
    for point in experiment.points.iter().filter(|point| point.scenario.protocol.as_str() == protocol) {
        let written = &point.scenario.policy;
        for Identity { kind, name, version, params, .. } in point.ready.policies().identities() {
            add(format!("policy.{kind}"), format!("{name}, version {version}"), true);
            let Value::Table(params) = Value::from(params) else { continue };
            for entry in params.entries() {
                let is_set =
                    written.params.find(kind).and_then(|own| own.table()?.find(&entry.key)).is_some();
                add(format!("policy.params.{kind}.{}", entry.key), truncated(&entry.node.value), is_set);
            }
        }
    }
    let mut rows = Vec::new();
    for key in keys.values() {
        for (name, value) in key.by_key.joined_values(&Shape::Any) {
            rows.push(Parameter { protocol: protocol.into(), name: name.into(), value, set: key.is_set });
        }
    }
    rows
}

/// Whether a scenario sets a parameter, for every protocol or for its own.
fn sets_parameter(scenario: &Scenario, name: &str) -> bool {
    let shared = scenario.params.as_ref().and_then(Node::table);
    let own = shared.and_then(|table| table.find(scenario.protocol.as_str())).and_then(Node::table);
    [shared, own].into_iter().flatten().any(|table| table.find(name).is_some())
}

//! `[policy]` across the points of a sweep.
//!
//! One axis compares policies with different parameters. So each point gets only those that its policy takes, and a parameter is
//! wrong only if no policy of the file takes it.

use std::path::Path;

use seedbed_contract::Metric;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::policy::{Decision, Definition, Key};
use seedbed_contract::settings::{Fields, Node, Problem, Problems, Shape, Span, Spanned, Table, Value};
use seedbed_sim::distribution::Files;

use super::Point;
use super::ignored::Ignored;
use super::references::RESERVED;
use crate::format::{self, Axis, Document};
use crate::plan::metrics::Column;
use crate::registry::Registry;
use crate::registry::entry::Entry;
use crate::registry::guests::{GuestName, table_name};
use crate::registry::policies::{decision_of, help_on_unused_params};
use crate::scenario::{PolicyChoice, PolicySpec, Scenario};

/// The policies that an experiment has named so far.
pub(super) struct NamedPolicies<'a> {
    registry: &'a Registry,
    folder: &'a Path,
    files: &'a dyn Files,
    /// For each kind, the guests that this experiment has loaded. The registry may have older code under their names.
    loaded: OrderedMap<&'static str, OrderedSet<String>>,
    /// For each kind, the parameters that some policy takes.
    taken: OrderedMap<&'static str, OrderedSet<String>>,
    /// By their kind.
    left_out: OrderedMap<&'static str, LeftOut>,
    /// The metrics of all policies, one of each name.
    pub(super) metrics: Vec<Metric>,
}

/// The parameters of one decision that some point has left out.
struct LeftOut {
    places: OrderedMap<String, Span>,
    /// The advice if no policy of the scenario takes any.
    help: String,
}

impl<'a> NamedPolicies<'a> {
    pub(super) fn new(registry: &'a Registry, folder: &'a Path, files: &'a dyn Files) -> Self {
        Self {
            registry,
            folder,
            files,
            loaded: OrderedMap::new(),
            taken: OrderedMap::new(),
            left_out: OrderedMap::new(),
            metrics: Vec::new(),
        }
    }

    /// Notes the policies of the file as it is written. It may name the metrics and parameters of those that `--set` leaves out.
    pub(super) fn note_written(&mut self, document: &Document, axes: &[Axis]) {
        let values_of = |key: &str| -> Vec<Node> {
            axes.iter().flat_map(|axis| axis.values_of(key)).chain(document.find(key).cloned()).collect()
        };
        let tables = values_of(PolicySpec::KEY);
        let registry = self.registry;
        let protocols = values_of("protocol");
        for decision in
            protocols.iter().filter_map(|name| registry.find(name.text()?)).flat_map(Entry::decisions)
        {
            let swept = values_of(&format!("{}.{}", PolicySpec::KEY, decision.kind));
            let in_tables = tables.iter().filter_map(|table| table.table()?.find(decision.kind));
            for name in swept.iter().chain(in_tables).filter_map(Node::text) {
                // If the policy does run, its point tells what is wrong.
                let _ = self.find(&decision, &name.to_owned().into());
            }
        }
    }

    /// Applies the built-in policies of a point to its scenario. Only the custom ones stay in `[policy]`, with their own parameters.
    pub(super) fn resolve(&mut self, scenario: &mut Scenario, ignored: &mut Ignored) -> Result<(), Problem> {
        // An unknown protocol is reported when the point is made.
        let Some(entry) = self.registry.find(&scenario.protocol) else { return Ok(()) };
        let written = std::mem::take(&mut scenario.policy);
        let of_params =
            written.params.entries().iter().map(|it| Spanned { span: it.span, value: it.key.clone() });
        for kind in written.choices.iter().map(|choice| choice.kind.clone()).chain(of_params) {
            decision_of(entry, &kind)?;
        }
        for decision in entry.decisions() {
            let choice = written.choice(decision.kind);
            let mut taken = OrderedSet::new();
            if let Some(choice) = choice
                && let Some(definition) = self.find(&decision, &choice.name)?
            {
                taken = keys_of(&definition.params);
                scenario.policy.choices.push(choice.clone());
            }
            if let Some(params) = written.params.find(decision.kind) {
                let own = self.own_params(&decision, params, &taken, ignored);
                if !own.is_empty() {
                    scenario.policy.params.insert(
                        decision.kind,
                        params.span,
                        Node { span: params.span, value: Value::Table(own) },
                    );
                }
            }
            apply_to_parameters(&decision, choice, scenario, ignored)?;
        }
        Ok(())
    }

    /// Checks, after the last point, that some policy takes each parameter.
    pub(super) fn refuse_unknown_params(&self) -> Result<(), Problems> {
        let mut problems = Problems::default();
        for (kind, left_out) in &self.left_out {
            let taken = self.taken.get(kind).cloned().unwrap_or_default();
            for (key, span) in left_out.places.iter().filter(|(key, _)| !taken.contains(*key)) {
                problems.push(match taken.is_empty() {
                    true => Problem::new(*span, format!("no {kind} policy of this scenario takes `{key}`"))
                        .help(left_out.help.clone()),
                    false => Problem::unknown(*span, "parameter", key, taken.iter().map(String::as_str)),
                });
            }
        }
        if problems.is_empty() { Ok(()) } else { Err(problems) }
    }

    /// The policy that a name means, or `None` for a built-in one.
    fn find(&mut self, decision: &Decision, name: &Spanned<String>) -> Result<Option<Definition>, Problem> {
        let loaded = self.loaded.entry(decision.kind).or_default();
        if let Some(guest) = GuestName::parse(name)
            && !decision.is_closed
            && !loaded.contains(name.as_str())
        {
            self.registry.load_policy(decision.kind, name, guest, self.folder, self.files)?;
            loaded.insert(name.value.clone());
        }
        let Some(definition) = self.registry.find_policy(decision, name)? else { return Ok(None) };
        self.taken.entry(decision.kind).or_default().extend(keys_of(&definition.params));
        for metric in &definition.metrics {
            match self.metrics.iter().find(|known| known.name == metric.name) {
                None => self.metrics.push(*metric),
                Some(known) if known.yields == metric.yields && known.unit == metric.unit => {}
                Some(_) => {
                    let message =
                        format!("another policy has a metric `{}` of another type or unit", metric.name);
                    return Err(Problem::new(name.span, message)
                        .help("rename one of them: they would share a column"));
                }
            }
        }
        Ok(Some(definition))
    }

    fn own_params(
        &mut self,
        decision: &Decision,
        params: &Node,
        taken: &OrderedSet<String>,
        ignored: &mut Ignored,
    ) -> Table {
        let kind = decision.kind;
        let mut own = Table::default();
        for entry in params.table().into_iter().flat_map(Table::entries) {
            let is_taken = taken.contains(&entry.key);
            if is_taken {
                own.insert(&entry.key, entry.span, entry.node.clone());
            } else {
                let none = || LeftOut { places: OrderedMap::new(), help: help_on_unused_params(decision) };
                let left_out = self.left_out.entry(kind).or_insert_with(none);
                left_out.places.entry(entry.key.clone()).or_insert(entry.span);
            }
            let name = format!("`policy.params.{kind}.{}`", entry.key);
            ignored.note_for_other_points(&entry.node, name, !is_taken, "the chosen policy does not take it");
        }
        own
    }
}

/// Gives the columns of replaceable metrics to the policies that declare the same names, at all points, so that no column mixes two
/// meanings. Returns those names.
pub(super) fn replace_columns(
    of_policies: &[Metric],
    points: &[Point],
    lists: [&mut Vec<Column>; 2],
) -> Vec<&'static str> {
    let is_replaceable = |metric: &&Metric| {
        points.iter().any(|point| point.ready.replaceable_metrics().contains(&metric.name))
    };
    let replacing: Vec<&Metric> = of_policies.iter().filter(is_replaceable).collect();
    for column in lists.into_iter().flatten() {
        if let Some(metric) = replacing.iter().find(|metric| metric.name == column.metric().name) {
            *column = Column::of(**metric);
        }
    }
    replacing.into_iter().map(|metric| metric.name).collect()
}

/// Checks that the metrics of a point's policies have columns of their own.
pub(super) fn refuse_taken_metrics(
    entry: &dyn Entry,
    spec: &PolicySpec,
    columns: &[Column],
) -> Result<(), Problem> {
    let is_taken = |name: &str| {
        RESERVED.contains(&name) || columns.iter().filter(|it| it.metric().name == name).count() > 1
    };
    let policies = entry.policies();
    let Some(metric) = policies.metrics().find(|metric| is_taken(metric.name)) else { return Ok(()) };
    let span = spec.names().next().map_or(format::NOWHERE, |name| name.span);
    let message = format!(
        "a policy declares the metric `{}`, but these runs already have one of that name",
        metric.name
    );
    Err(Problem::new(span, message).help("rename the policy's metric"))
}

/// Writes the name of a built-in policy to the key that chooses it, and notes which keys `[policy]` leaves without effect.
fn apply_to_parameters(
    decision: &Decision,
    choice: Option<&PolicyChoice>,
    scenario: &mut Scenario,
    ignored: &mut Ignored,
) -> Result<(), Problem> {
    let name = choice.map(|choice| &choice.name);
    let built_in = name.filter(|name| decision.is_built_in(name));
    let why = format!("`policy.{}` replaces it", decision.kind);
    for key in decision.key.iter().chain(&decision.tuned_by) {
        let (Key::Param(path) | Key::Command(path)) = *key else { continue };
        let to_write = if decision.key == Some(*key) { built_in } else { None };
        if let Some(name) = to_write {
            add_tables(scenario, *key, name.span);
        }
        let tables = tables_with(scenario, *key);
        if let Some(name) = to_write {
            ignored.note(
                name.span,
                format!("`policy.{}`", decision.kind),
                tables.is_empty(),
                "it needs a `[workload]`",
            );
        }
        for table in tables {
            if let Some(written) = format::find_path(table, path) {
                let is_replaced = match to_write {
                    Some(name) => written.text() != Some(name.as_str()),
                    None => name.is_some() && built_in.is_none(),
                };
                // Under its bare name, the key counts as used, because no table of the protocol hides it.
                let setting = format!("`{key} = {}`", written.value);
                match decision.key == Some(*key) {
                    true => ignored.note(written.span, setting, is_replaced, &why),
                    false => ignored.note_for_other_points(written, setting, is_replaced, &why),
                }
            }
            if let Some(name) = to_write {
                format::set_path(table, path, name)?;
            }
        }
    }
    Ok(())
}

/// Adds `[params]` or `[workload.command]`, if the scenario leaves it out.
fn add_tables(scenario: &mut Scenario, key: Key, span: Span) {
    let add = |table: &mut Option<Node>| {
        _ = table.get_or_insert_with(|| Node { span, value: Value::Table(Table::default()) })
    };
    match key {
        Key::Param(_) => add(&mut scenario.params),
        _ => scenario.workload.groups.iter_mut().for_each(|workload| add(&mut workload.command)),
    }
}

/// The tables of a scenario from which the protocol would read this key.
fn tables_with<'s>(scenario: &'s mut Scenario, key: Key) -> Vec<&'s mut Node> {
    let Key::Param(path) = key else {
        return scenario
            .workload
            .groups
            .iter_mut()
            .filter_map(|workload| workload.command.as_mut())
            .collect();
    };
    // The table of a protocol or a class replaces a shared parameter as a whole.
    let parameter = path.split('.').next().unwrap_or(path);
    let has_parameter = |table: &Node| format::find_path(table, parameter).is_some();
    let protocol = table_name(&scenario.protocol);
    let in_force = |params: &'s mut Node| -> Option<&'s mut Node> {
        if !params.table()?.find(protocol).is_some_and(has_parameter) {
            return Some(params);
        }
        let Value::Table(shared) = &mut params.value else { return None };
        shared.find_mut(protocol)
    };
    let of_classes = scenario.class.iter_mut().filter_map(|class| in_force(class.params.as_mut()?));
    scenario
        .params
        .as_mut()
        .and_then(in_force)
        .into_iter()
        .chain(of_classes.filter(|table| has_parameter(table)))
        .collect()
}

/// All keys that a table of this shape may have.
fn keys_of(shape: &Shape) -> OrderedSet<String> {
    match shape {
        Shape::Table(fields) => names_in(fields),
        Shape::Either(shapes) => shapes.iter().flat_map(keys_of).collect(),
        _ => OrderedSet::new(),
    }
}

fn names_in(fields: &Fields) -> OrderedSet<String> {
    let plain = fields.plain.iter().map(|field| &field.name);
    let tags = fields.tagged.iter().map(|tagged| &tagged.tag);
    let variants = fields.tagged.iter().flat_map(|tagged| &tagged.variants);
    plain.chain(tags).cloned().chain(variants.flat_map(|variant| names_in(&variant.fields))).collect()
}

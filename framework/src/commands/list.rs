//! `seedbed list`: the built-in scenarios and clusters, and what scenarios can name.

use std::io::IsTerminal;
use std::path::Path;

use anyhow::{anyhow, bail};
use clap::Args;
use seedbed_contract::policy::Definition;
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::settings::{Fields, Setting, Shape, nearest};
use seedbed_contract::{Check, Metric, MetricKind};
use seedbed_runner::format::listing;
use seedbed_runner::library;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::entry::Entry;
use seedbed_runner::registry::guests::GuestName;
use seedbed_runner::scenario::{Arrivals, What};
use seedbed_sim::distribution::DistributionSpec;

use super::columns::aligned;
use super::{Done, Verdict, print};

const TIMEOUT: &str = "  With each kind, a client gives up after `workload.timeout`, by default 10s.\n";

/// List protocols, their parameters, and built-in scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed list
  seedbed list scenarios
  seedbed list raft
  seedbed list faults")]
pub(super) struct List {
    /// What to list: the name of a protocol, a Python class such as `gossip.py:Gossip`, or `faults`, `distributions`, `workloads`, `policies`, `clusters` or
    /// `scenarios`. Default: an index. Unless the output is a terminal, all sections follow.
    name: Option<String>,
}

impl List {
    pub(super) fn execute(&self, cli: &crate::Cli) -> Done {
        let registry = cli.registry();
        if let Some(name) = &self.name
            && let Some(guest) = GuestName::parse(name)
        {
            let loaded = registry.load_guest(&name.clone().into(), guest, Path::new(""));
            if loaded.is_err()
                && let Some(definition) = registry.load_any_policy(guest, Path::new(""))
            {
                print(&format!(
                    "policy.{} = \"{name}\"\n{}",
                    definition.kind,
                    indented(&policy(&definition))
                ))?;
                return Ok(Verdict::Holds);
            }
            loaded.map_err(|problem| anyhow!("{problem}"))?;
        }
        let library = registry.library();
        let mut files = Vec::new();
        if cli.has_real_engine() && !library.clusters.is_empty() {
            files.push((
                "clusters",
                built_in(&format!("Clusters: {} up ...", super::program()), library.clusters)?,
            ));
        }
        if !library.scenarios.is_empty() {
            let head = format!("Scenarios: {} run ...", super::program());
            files.push(("scenarios", built_in(&head, library.scenarios)?));
        }
        let sections: Vec<(&str, String)> = registry
            .entries()
            .map(|(name, entry)| (name, protocol(name, entry, registry)))
            .chain([
                ("faults", tagged("Faults: [[fault]] kind = ...", &What::shape())),
                (
                    "distributions",
                    tagged("Distributions: { distribution = ... }", &DistributionSpec::shape()),
                ),
                ("workloads", tagged("Workloads: [workload] kind = ...", &Arrivals::shape()) + TIMEOUT),
            ])
            .chain(all_policies(registry).map(|text| ("policies", text)))
            .chain(files)
            .collect();
        let text = match &self.name {
            None => {
                let topics: Vec<&str> =
                    sections.iter().skip(registry.names().count()).map(|(name, _)| *name).collect();
                let index = index(registry, &topics);
                // All sections would scroll the index away. Scripts search them, and get them.
                if std::io::stdout().is_terminal() {
                    index
                } else {
                    let texts: Vec<&str> = sections.iter().map(|(_, text)| text.as_str()).collect();
                    format!("{index}\n{}", texts.join("\n"))
                }
            }
            Some(name) => match sections.iter().find(|(known, _)| *known == registry.stored_name(name)) {
                Some((_, text)) => text.clone(),
                None => {
                    let mut names: Vec<&str> = sections.iter().map(|(name, _)| *name).collect();
                    names.extend(registry.names().filter_map(|name| registry.alias(name)));
                    let hint = nearest(name, names.iter().copied())
                        .map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
                    let advice =
                        library.elsewhere().map_or_else(String::new, |advice| format!("\nhelp: {advice}"));
                    bail!("unknown name `{name}`: expected one of {}{hint}{advice}", names.join(", "));
                }
            },
        };
        print(&text)?;
        Ok(Verdict::Holds)
    }
}

/// One line for each protocol, and the names of the other sections.
fn index(registry: &Registry, topics: &[&str]) -> String {
    let rows = registry.entries().map(|(name, entry)| {
        let names = registry.alias(name).map_or_else(|| name.to_owned(), |alias| format!("{name}, {alias}"));
        vec![names, entry.about().to_owned()]
    });
    format!(
        "Index: `{} list NAME` prints one section\n  protocols\n{}  other sections\n{}",
        super::program(),
        indented(&aligned(&rows.collect::<Vec<_>>())),
        indented(&line(topics))
    )
}

/// What the program holds, with titles.
fn built_in(head: &str, texts: &[library::Builtin]) -> anyhow::Result<String> {
    let titles = texts.iter().map(library::Builtin::title).collect::<Result<Vec<_>, _>>()?;
    let rows = texts.iter().zip(&titles).map(|(text, title)| vec![text.name.to_owned(), title.clone()]);
    Ok(format!("{head}\n{}", indented(&aligned(&rows.collect::<Vec<_>>()))))
}

fn protocol(name: &str, entry: &dyn Entry, registry: &Registry) -> String {
    let mut text = format!("{name}: {}\n", entry.about());
    if let Some(alias) = registry.alias(name) {
        text.push_str(&format!("  also called `{alias}`\n"));
    }
    let mut section = |title: &str, body: String| {
        if !body.is_empty() {
            text.push_str(&format!("  {title}\n{}", indented(&body)));
        }
    };
    section("parameters: [params]", fields(&entry.params()));
    section("commands: [workload.command]", fields(&entry.load()));
    section("policies: [policy]", policies(entry, registry));
    section("roles", line(entry.roles()));
    section("lies: [[fault]] kind = \"byzantine\", behaviour = \"lie\", lie = ...", line(entry.lies()));
    section("metrics", metrics(&entry.metrics()));
    let latencies: Vec<String> =
        entry.request_kinds().iter().map(|kind| format!("{}_latency_ms", kind.name)).collect();
    section(
        "metrics: `latency_ms` by kind of request",
        line(&latencies.iter().map(String::as_str).collect::<Vec<_>>()),
    );
    let mut promises = entry.checks();
    if promises.iter().all(|check| check.name != LINEARIZABLE.name) && entry.names_operations() {
        promises.push(LINEARIZABLE);
    }
    section("checks: [[check]] check = ...", checks(&promises));
    section("conditions: [[check]] always = ... or eventually = ...", checks(&entry.conditions()));
    section("invariants: [[check]] check = ...", checks(&entry.invariants()));
    section("limitations", entry.caveats().iter().map(|caveat| format!("{caveat}\n")).collect());
    text
}

/// The decisions of all protocols, if they have any.
fn all_policies(registry: &Registry) -> Option<String> {
    let mut text = String::new();
    for (name, entry) in registry.entries().filter(|(_, entry)| !entry.decisions().is_empty()) {
        text += &format!(
            "  of {}\n{}",
            registry.alias(name).unwrap_or(name),
            indented(&policies(entry, registry))
        );
    }
    (!text.is_empty()).then(|| format!("Policies: [policy] KIND = ...\n{text}"))
}

/// The decisions of a protocol, each with the policies that it can have.
fn policies(entry: &dyn Entry, registry: &Registry) -> String {
    let mut text = String::new();
    for decision in entry.decisions() {
        let built_in = decision.built_in.iter().map(|it| format!("{}: {}\n", it.name, it.about));
        let all: String = built_in.chain(registry.policies_for(&decision).map(policy)).collect();
        let closed = decision.is_closed.then(|| "(takes no policy of your own)\n".to_owned());
        let simulated = decision.only_simulated.map(|reason| {
            let others = if decision.built_in.is_empty() { "" } else { " but the default" };
            format!("(all{others} run only in the simulator: {reason})\n")
        });
        let all: String = [Some(all), closed, simulated].into_iter().flatten().collect();
        text += &format!("{}: {}\n{}", decision.kind, decision.about, indented(&all));
    }
    text
}

fn policy(definition: &Definition) -> String {
    let Definition { kind, name, about, .. } = definition;
    let mut text = if about.is_empty() { format!("{name}\n") } else { format!("{name}: {about}\n") };
    let params = fields(&definition.params);
    if !params.is_empty() {
        text += &format!("  parameters: [policy.params.{kind}]\n{}", indented(&params));
    }
    if !definition.metrics.is_empty() {
        text += &format!("  metrics\n{}", indented(&metrics(&definition.metrics)));
    }
    text
}

fn fields(shape: &Shape) -> String {
    match shape {
        Shape::Table(fields) => listing(fields),
        _ => String::new(),
    }
}

/// The variants of a tagged table, each with its keys.
fn tagged(title: &str, shape: &Shape) -> String {
    let all: Vec<&Fields> = match shape {
        Shape::Table(fields) => vec![fields],
        Shape::Either(shapes) => shapes
            .iter()
            .filter_map(|shape| match shape {
                Shape::Table(fields) => Some(fields),
                _ => None,
            })
            .collect(),
        _ => Vec::new(),
    };
    let mut text = format!("{title}\n");
    for variant in all.into_iter().flat_map(|fields| &fields.tagged).flat_map(|tagged| &tagged.variants) {
        text.push_str(&format!(
            "  {}: {}\n{}",
            variant.name,
            variant.about,
            indented(&listing(&variant.fields))
        ));
    }
    text
}

fn line(words: &[&str]) -> String {
    if words.is_empty() { String::new() } else { format!("{}\n", words.join(", ")) }
}

fn metrics(metrics: &[Metric]) -> String {
    let kind = |metric: &Metric| match metric.yields {
        MetricKind::Number if metric.unit.is_empty() => "number".to_owned(),
        MetricKind::Number => metric.unit.to_owned(),
        MetricKind::Samples => format!("{}, many per run", metric.unit),
        MetricKind::Word => "word".to_owned(),
        MetricKind::Series => "over time".to_owned(),
    };
    let rows =
        metrics.iter().map(|metric| vec![metric.name.to_owned(), kind(metric), metric.about.to_owned()]);
    aligned(&rows.collect::<Vec<_>>())
}

fn checks(checks: &[Check]) -> String {
    let rows = checks.iter().map(|check| vec![check.name.to_owned(), check.about.to_owned()]);
    aligned(&rows.collect::<Vec<_>>())
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("    {line}\n")).collect()
}

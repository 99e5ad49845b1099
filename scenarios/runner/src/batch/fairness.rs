//! Reports where the protocols of a sweep are not measured or judged alike.

use seedbed_contract::Metric;
use seedbed_contract::leadership::by_roles;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports::About;
use seedbed_reports::answer::ranked_formulas;
use seedbed_reports::fairness::{definitions_row, metrics_in, no_safety_row, not_judged_row, workloads_row};
use seedbed_reports::model_notes::model_note;
use seedbed_reports::ranking::listed;

use super::runs::FinishedRun;
use crate::execution::command_sample::CommandSample;
use crate::experiment::{Experiment, Point, charts};
use crate::plan::metrics::EVERY_RUN;
use crate::scenario::Rule;

/// The maximum number of checks that a note lists by name. If there are more, the note gives only their count.
const CHECKS_NAMED_MAX: usize = 3;
const BYTES_UNIT: &str = "B";

/// A protocol with its custom policies, which declare metrics too.
#[derive(Clone)]
struct ProtocolVariant<'e> {
    first_point: &'e Point,
    name: String,
    metrics: Vec<Metric>,
}

/// Protocols that the report shows side by side, and the metrics by which it compares them.
struct View<'e> {
    variants: Vec<ProtocolVariant<'e>>,
    metrics: OrderedSet<String>,
}

pub(super) fn fairness_notes(experiment: &Experiment, runs: &[FinishedRun]) -> Vec<About> {
    let mut variants: Vec<ProtocolVariant<'_>> = Vec::new();
    let mut variant_of_point = Vec::new();
    for point in &experiment.points {
        let policies = point.ready.policies();
        let name =
            policies.identities().fold(format!("`{}`", point.scenario.protocol.value), |name, policy| {
                format!("{name} with `{}`", policy.name)
            });
        variant_of_point.push(variants.iter().position(|it| it.name == name).unwrap_or_else(|| {
            variants.push(ProtocolVariant { first_point: point, name, metrics: point.ready.metrics() });
            variants.len() - 1
        }));
    }
    let safety = Vec::from_iter(lacks_safety_verdict(experiment, runs).then(no_safety_row));
    if variants.len() < 2 {
        return safety;
    }
    let views = views(experiment, &variants, &variant_of_point);
    let compared: OrderedSet<String> = views.iter().flat_map(|view| view.metrics.iter().cloned()).collect();
    let of_views = |rows_of: &dyn Fn(&View<'_>) -> Vec<About>| {
        let mut rows = Vec::new();
        for row in views.iter().flat_map(rows_of) {
            if !rows.contains(&row) {
                rows.push(row);
            }
        }
        rows
    };
    [
        unjudged_check_rows(experiment, runs),
        metric_definition_warnings(experiment, &variants, &variant_of_point, &compared),
        of_views(&|view| missing_metric_warnings(&view.variants, &view.metrics)),
        workload_warnings(experiment),
        client_retry_note(experiment),
        of_views(&|view| encoding_note(experiment, &view.variants, &view.metrics)),
        self_message_note(experiment, runs, &compared),
        safety,
    ]
    .concat()
}

impl ProtocolVariant<'_> {
    fn metric(&self, name: &str) -> Option<&Metric> {
        self.metrics.iter().find(|metric| metric.name == name)
    }

    fn protocol(&self) -> &str {
        &self.first_point.scenario.protocol
    }
}

/// The view of all points, and one for each chart whose `only` leaves several protocols.
fn views<'e>(
    experiment: &Experiment,
    variants: &[ProtocolVariant<'e>],
    variant_of_point: &[usize],
) -> Vec<View<'e>> {
    let mut views = vec![View { variants: variants.to_vec(), metrics: compared_metrics(experiment) }];
    for chart in charts::drawn(experiment).filter(|chart| !chart.only.is_empty()) {
        let points = experiment.points.iter().zip(variant_of_point);
        let shown: OrderedSet<usize> =
            points.filter(|(point, _)| chart.selects(&point.labels)).map(|(_, variant)| *variant).collect();
        if shown.len() > 1 {
            views.push(View {
                variants: shown.iter().map(|variant| variants[*variant].clone()).collect(),
                metrics: chart.y.0.iter().flat_map(|y| metrics_in(y)).collect(),
            });
        }
    }
    views
}

/// The metrics by which the scenario's answer, comparisons and charts compare all points.
fn compared_metrics(experiment: &Experiment) -> OrderedSet<String> {
    let ranked = experiment.scenario().answer.0.iter().flat_map(|part| ranked_formulas(&part.answer()));
    let paired = experiment.comparisons().into_iter().map(|comparison| comparison.metric);
    let charted = charts::drawn(experiment)
        .filter(|chart| chart.only.is_empty())
        .flat_map(|chart| chart.y.0.iter().map(|y| y.value.clone()));
    ranked.chain(paired).chain(charted).flat_map(|formula| metrics_in(&formula)).collect()
}

/// Whether no run has judged a safety check or an invariant.
fn lacks_safety_verdict(experiment: &Experiment, runs: &[FinishedRun]) -> bool {
    !runs.iter().any(|run| {
        let rules = experiment.points[run.run.point as usize].ready.rules();
        rules.iter().zip(&run.held).any(|(rule, held)| rule.is_of_safety() && held.is_some())
    })
}

/// Warns if protocols get different commands: each has its own reading and default of `[workload.command]`. A swept workload is fine.
fn workload_warnings(experiment: &Experiment) -> Vec<About> {
    let points = &experiment.points;
    let protocol = |point: usize| points[point].scenario.protocol.as_str();
    if (0..points.len()).all(|point| protocol(point) == protocol(0)) {
        return Vec::new();
    }
    let samples: Vec<Vec<CommandSample>> = points.iter().map(|point| point.ready.command_samples()).collect();
    let mut warnings: OrderedMap<[&str; 2], About> = OrderedMap::new();
    // Each point joins the first group that has no point with a different workload.
    let mut groups: Vec<Option<usize>> = Vec::new();
    for other in 0..points.len() {
        let mut barred = OrderedSet::new();
        for one in (0..other).filter(|one| protocol(*one) != protocol(other)) {
            let axes =
                points[one].labels.iter().zip(&points[other].labels).filter(|(one, other)| one != other);
            let mut workloads = samples[one].iter().zip(&samples[other]);
            let Some(sides) =
                workloads.find(|(one, other)| one.differs_from(other)).filter(|_| axes.count() <= 1)
            else {
                continue;
            };
            barred.extend(groups[one]);
            let pair = [protocol(one), protocol(other)];
            warnings.entry(pair).or_insert_with(|| About::warning(format!(
                "`{}` {}, and `{}` {}. The workloads differ, so no winner is named between them: let `[workload.command]` give both \
                 the same commands",
                pair[0],
                describe_commands(sides.0),
                pair[1],
                describe_commands(sides.1)
            )));
        }
        groups.push((0..=other).find(|group| !barred.contains(group)));
    }
    let row = (!warnings.is_empty()).then(|| workloads_row(&groups));
    warnings.values().cloned().chain(row).collect()
}

/// Notes if only some protocols' clients retry writes. Such a client fails less often, and waits less for a crashed node.
fn client_retry_note(experiment: &Experiment) -> Vec<About> {
    let (mut repeating, mut others) = (OrderedSet::new(), OrderedSet::new());
    let has_attempts = |point: &&Point| point.scenario.workload.iter().any(|workload| workload.attempts > 1);
    for point in experiment.points.iter().filter(has_attempts) {
        for repeats in point.ready.command_samples().iter().filter_map(|sample| sample.repeats_writes) {
            let side = if repeats { &mut repeating } else { &mut others };
            side.insert(format!("`{}`", point.scenario.protocol.value));
        }
    }
    // A protocol on both sides has a sweep of `repeat_writes`.
    let others: Vec<String> = others.iter().filter(|it| !repeating.contains(*it)).cloned().collect();
    if repeating.is_empty() || others.is_empty() {
        return Vec::new();
    }
    vec![model_note(&format!(
        "The clients of {} repeat a write whose outcome is unknown, and those of {} do not. Under faults, that changes failures and \
         latencies. `workload.repeat_writes = false` gives both sides the same client.",
        listed(&repeating.into_iter().collect::<Vec<_>>(), "and"),
        listed(&others, "and")
    ))]
}

fn self_message_note(
    experiment: &Experiment,
    runs: &[FinishedRun],
    compared: &OrderedSet<String>,
) -> Vec<About> {
    let counts: Vec<String> = ["sent", "delivered"]
        .into_iter()
        .filter(|name| compared.contains(*name))
        .map(|name| format!("`{name}`"))
        .collect();
    let protocol = |run: &FinishedRun| {
        format!("`{}`", experiment.points[run.run.point as usize].scenario.protocol.value)
    };
    let senders: OrderedSet<String> =
        runs.iter().filter(|run| run.has_messages_to_oneself).map(protocol).collect();
    if counts.is_empty() || senders.is_empty() {
        return Vec::new();
    }
    vec![model_note(&format!(
        "For {}, messages of a node to itself count in {}. With `network.traffic = true`, `node_messages_out` has only those on the \
         network.",
        listed(&senders.into_iter().collect::<Vec<_>>(), "and"),
        listed(&counts, "and")
    ))]
}

fn describe_commands(sample: &CommandSample) -> String {
    match (sample.own, sample.read_share) {
        (Some(_), _) => "gets commands of its own".into(),
        (None, Some(share)) => format!("gets a mix with about {:.0} % reads", share * 100.0),
        (None, None) => "gets its usual commands".into(),
    }
}

/// Notes if byte metrics are compared across encodings. A message's size depends on the language, which may change a ranking.
fn encoding_note(
    experiment: &Experiment,
    variants: &[ProtocolVariant<'_>],
    compared: &OrderedSet<String>,
) -> Vec<About> {
    let metrics = experiment.columns.iter().map(|column| column.metric());
    let of_bytes = metrics.filter(|metric| metric.unit == BYTES_UNIT && compared.contains(metric.name));
    let names: Vec<String> = of_bytes.map(|metric| format!("`{}`", metric.name)).collect();
    let mut users: OrderedMap<String, OrderedSet<String>> = OrderedMap::new();
    for variant in variants {
        let protocol = format!("`{}`", variant.protocol());
        let shared = variant.first_point.ready.encoding().map(|language| format!("that for {language}"));
        users.entry(shared.unwrap_or_else(|| format!("that of {protocol}"))).or_default().insert(protocol);
    }
    if names.is_empty() || users.len() < 2 {
        return Vec::new();
    }
    let sides = users.iter().map(|(encoding, protocols)| {
        format!("{encoding} in {}", listed(&protocols.iter().cloned().collect::<Vec<_>>(), "and"))
    });
    vec![model_note(&format!(
        "The sides have different encodings: {}. That affects {}, so a difference in bytes may not be one between the algorithms.",
        sides.collect::<Vec<_>>().join("; "),
        listed(&names, "and")
    ))]
}

/// Lists the checks that judged only some protocols. A check that has held says nothing about the protocols that lack it.
fn unjudged_check_rows(experiment: &Experiment, runs: &[FinishedRun]) -> Vec<About> {
    let mut judged: OrderedMap<&str, OrderedSet<&str>> = OrderedMap::new();
    // Explicit checks are left out: their author knows which protocols they skip.
    let mut of_all = OrderedSet::new();
    for run in runs {
        let point = &experiment.points[run.run.point as usize];
        let labels = judged.entry(point.scenario.protocol.as_str()).or_default();
        for (place, (check, _)) in
            point.checks.iter().zip(&run.held).enumerate().filter(|(_, (_, held))| held.is_some())
        {
            // A scenario may give a check another name at some of its points.
            let label = match point.ready.rules().get(place) {
                Some(Rule::Promise(name)) => name.as_str(),
                _ => check.label.as_str(),
            };
            labels.insert(label);
            of_all.extend((!check.is_written()).then_some(label));
        }
    }
    let mut rows = Vec::new();
    let mut by_gap: OrderedMap<Vec<String>, Vec<String>> = OrderedMap::new();
    for (protocol, labels) in &judged {
        if labels.is_empty() && judged.values().any(|others| !others.is_empty()) {
            rows.push(not_judged_row(format!("no check has judged {protocol}")));
        } else {
            let gap =
                of_all.iter().filter(|label| !labels.contains(**label)).map(|label| (*label).to_owned());
            by_gap.entry(gap.collect()).or_default().push((*protocol).to_owned());
        }
    }
    for (gap, protocols) in by_gap.iter().filter(|(gap, _)| !gap.is_empty()) {
        let checks = match gap.len() {
            all if all == of_all.len() && all > 1 => format!("the {all} safety checks"),
            ..=CHECKS_NAMED_MAX => listed(gap, "and"),
            many => format!("{many} of the safety checks"),
        };
        rows.push(not_judged_row(format!("{checks} did not judge {}", protocols.join(", "))));
    }
    rows
}

/// Warns of metrics that the protocols define differently. Seedbed knows only a metric's description, unit and kind.
fn metric_definition_warnings(
    experiment: &Experiment,
    variants: &[ProtocolVariant<'_>],
    variant_of_point: &[usize],
    compared: &OrderedSet<String>,
) -> Vec<About> {
    let mut rows = Vec::new();
    // These share one warning, because they have one cause.
    let mut by_roles_alone: OrderedMap<String, Vec<String>> = OrderedMap::new();
    // A replaced metric has no values beside those of the policy that has taken its name.
    let names = experiment.columns.iter().map(|column| column.metric().name);
    for name in names.filter(|name| !experiment.replaced_metrics.contains(name)) {
        let mut definitions: Vec<&Metric> = Vec::new();
        for metric in variants.iter().filter_map(|variant| variant.metric(name)) {
            if !definitions.contains(&metric) {
                definitions.push(metric);
            }
        }
        if definitions.len() < 2 {
            continue;
        }
        let number =
            |variant: &usize| definitions.iter().position(|it| Some(*it) == variants[*variant].metric(name));
        rows.push(definitions_row(name, &variant_of_point.iter().map(number).collect::<Vec<_>>()));
        let owners = |metric: &Metric| {
            let owners = variants.iter().filter(|variant| variant.metric(name) == Some(metric));
            listed(&owners.map(|variant| variant.name.clone()).collect::<Vec<_>>(), "and")
        };
        if let [one, other] = definitions[..]
            && by_roles(*one) == by_roles(*other)
        {
            // Such metrics are measured by default, even in an experiment on something else.
            if compared.is_empty() || compared.contains(name) {
                by_roles_alone.entry(owners(&by_roles(*one))).or_default().push(format!("`{name}`"));
            }
            continue;
        }
        // Other definitions mislead nobody either, if the experiment compares other metrics.
        if !compared.is_empty() && !compared.contains(name) {
            continue;
        }
        let describe = |metric: &&Metric| {
            let is_ambiguous = definitions.iter().filter(|other| other.about == metric.about).count() > 1;
            let form = if is_ambiguous { describe_kind_and_unit(metric) } else { String::new() };
            format!("For {}: \"{}\"{form}", owners(metric), metric.about)
        };
        let all: Vec<String> = definitions.iter().map(describe).collect();
        rows.push(About::warning(format!(
            "`{name}` has {} definitions, so it names no winner among them. {}",
            all.len(),
            all.join(". ")
        )));
    }
    rows.extend(by_roles_alone.iter().map(|(owners, names)| {
        About::warning(format!(
            "for {owners}, a leader counts as soon as it has links to a majority, because no node reports whom it follows. For the \
             others, it counts once a majority follows it, which is later. So no winner is named by {}. To report it, see \
             docs/metrics/elections.md",
            listed(names, "or")
        ))
    }));
    rows
}

fn describe_kind_and_unit(metric: &Metric) -> String {
    let kind = if metric.is_total { "total".into() } else { format!("{:?}", metric.yields).to_lowercase() };
    format!(" ({kind}, unit \"{}\")", metric.unit)
}

/// Warns of compared metrics that a whole protocol lacks. One policy is not expected to have the metrics of another.
fn missing_metric_warnings(variants: &[ProtocolVariant<'_>], compared: &OrderedSet<String>) -> Vec<About> {
    let warning = |name: &String| {
        let owners: OrderedSet<&str> =
            variants.iter().filter(|it| it.metric(name).is_some()).map(ProtocolVariant::protocol).collect();
        let others =
            variants.iter().map(ProtocolVariant::protocol).filter(|protocol| !owners.contains(protocol));
        let others: OrderedSet<String> = others.map(|protocol| format!("`{protocol}`")).collect();
        // A protocol may declare what the runner measures for all.
        if owners.is_empty() || others.is_empty() || EVERY_RUN.iter().any(|metric| metric.name == name) {
            return None;
        }
        let others = listed(&others.into_iter().collect::<Vec<_>>(), "or");
        Some(About::warning(format!(
            "`{name}` is not a metric of {others}, so its charts and rankings have only the other protocols"
        )))
    };
    compared.iter().filter_map(warning).collect()
}

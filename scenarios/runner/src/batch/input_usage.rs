//! Reports on an experiment's input files: how each was parsed, and how much of it the runs used.

use seedbed_contract::Time;
use seedbed_contract::distribution::{Reading, RowsUsed};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::{Node, Value};
use seedbed_reports::{self as reports, About};

use super::runs::{FinishedRun, value_columns};
use crate::experiment::Experiment;
use crate::plan::metrics::{COMMANDS_BY_WORKLOAD, ENDED_OTHERWISE, OF_LATER_COMMANDS};
use crate::registry::programs;
use crate::registry::summaries::Summary;
use crate::scenario::{Arrivals, Scenario, Workload};

/// The maximum number of usages that are reported for one file. The same limit applies to the file's warnings.
const REPORTED_USAGES_MAX: usize = 4;

/// One report line for each input file that is not code, and a warning for each trace that is cut short.
pub(crate) fn input_notes(experiment: &Experiment, runs: &[FinishedRun]) -> Vec<About> {
    let mut lines = streamed_input_notes(experiment);
    for (name, text) in experiment.files.iter().filter(|(name, text)| Summary::of(name, text).is_none()) {
        let Some(points) = experiment.readings.files.get(name) else {
            let is_code = name.starts_with(programs::PREFIX) || name.ends_with(".py");
            if !is_code {
                let reading = Reading::new("text", text.lines().count(), "line");
                lines.push(About::input(format!("{name}: {reading}; the protocol got all of it")));
            }
            continue;
        };
        let usages = file_usages(name, points, experiment, runs);
        let mut described: Vec<String> = usages
            .iter()
            .take(REPORTED_USAGES_MAX)
            .map(|usage| format!("{}; {}", usage.description, usage.describe_used_rows()))
            .collect();
        if usages.len() > REPORTED_USAGES_MAX {
            described.push(format!("in {} more ways", usages.len() - REPORTED_USAGES_MAX));
        }
        lines.push(About::input(format!("{name}: {}", described.join("; also "))));
        let doubts = points
            .values()
            .flatten()
            .flat_map(|reading| &reading.doubts)
            .map(|doubt| format!("{name}: {doubt}"));
        let warnings: OrderedSet<String> =
            usages.iter().filter_map(|usage| usage.truncation_warning(name)).chain(doubts).collect();
        lines.extend(warnings.into_iter().take(REPORTED_USAGES_MAX).map(About::warning));
    }
    lines.extend(recorded_command_outcomes_note(experiment, runs));
    lines
}

/// One report line for each streamed file or folder, however many settings stream it, plus the protocol's warnings about it.
fn streamed_input_notes(experiment: &Experiment) -> Vec<About> {
    let mut streamed = OrderedSet::new();
    let mut warnings = OrderedSet::new();
    for summary in experiment.files.iter().filter_map(|(name, text)| Summary::of(name, text)) {
        for walk in &summary.walks {
            streamed.insert(format!("{walk}; the results keep a summary, and none of the content"));
            let noted = [summary.name, &walk.path].map(|name| experiment.readings.files.get(name));
            let readings = noted.into_iter().flatten().flat_map(OrderedMap::values).flatten();
            warnings
                .extend(readings.flat_map(|it| &it.doubts).map(|doubt| format!("{}: {doubt}", walk.path)));
        }
    }
    streamed.into_iter().map(About::input).chain(warnings.into_iter().map(About::warning)).collect()
}

/// One way in which an input file was parsed, and how many of its rows the runs used.
struct FileUsage<'e> {
    reading: &'e Reading,
    description: String,
    rows_used: OrderedSet<u64>,
    /// The scenario keys that kept runs from using all rows.
    limits: OrderedSet<&'static str>,
}

fn file_usages<'e>(
    name: &str,
    points: &'e OrderedMap<usize, Vec<Reading>>,
    experiment: &Experiment,
    runs: &[FinishedRun],
) -> Vec<FileUsage<'e>> {
    let column = value_columns(experiment).iter().position(|name| name == COMMANDS_BY_WORKLOAD.name);
    // For each point, the distinct lists of command counts by workload among its runs.
    let mut sent: OrderedMap<usize, OrderedSet<Vec<u64>>> = OrderedMap::new();
    for run in runs {
        let counts = match column.map(|column| &run.run.values[column]) {
            Some(reports::Value::Text(list)) => {
                list.split(';').map_while(|count| count.parse().ok()).collect()
            }
            _ => Vec::new(),
        };
        sent.entry(run.run.point as usize).or_default().insert(counts);
    }
    let mut usages: Vec<FileUsage<'e>> = Vec::new();
    for (point, readings) in points {
        for reading in readings {
            let description = reading.to_string();
            let place = usages.iter().position(|it| it.description == description).unwrap_or_else(|| {
                usages.push(FileUsage {
                    reading,
                    description,
                    rows_used: OrderedSet::new(),
                    limits: OrderedSet::new(),
                });
                usages.len() - 1
            });
            for counts in sent.get(point).into_iter().flatten() {
                usages[place].add_run(name, &reading.used, &experiment.points[*point].scenario, counts);
            }
        }
    }
    usages
}

impl FileUsage<'_> {
    /// Adds a run whose workloads have sent these numbers of commands.
    fn add_run(&mut self, name: &str, used: &RowsUsed, scenario: &Scenario, sent: &[u64]) {
        let rows = self.reading.rows;
        let workloads = scenario.workload.iter().zip(sent.iter().copied());
        match used {
            RowsUsed::Chosen(count) => _ = self.rows_used.insert(*count),
            // Such a run ends with its work, at a time that no table has. So later faults are not cut short.
            RowsUsed::Faults(times)
                if scenario.is_open_ended()
                    && times.iter().any(|at| *at >= Time::ZERO + scenario.duration()) => {}
            RowsUsed::Faults(times) => {
                let due = times.iter().filter(|at| **at < Time::ZERO + scenario.duration()).count();
                self.rows_used.insert(due as u64);
                self.limits.extend((due < times.len()).then_some("`run.duration`"));
                self.limits
                    .extend(((times.len() as u64) < rows).then_some("the fault's `target` and `from`"));
            }
            RowsUsed::Arrivals => {
                for (workload, count) in workloads {
                    if matches!(&workload.arrivals, Arrivals::Trace { file, .. } if file.value == name) {
                        self.rows_used.insert(count.min(rows));
                        self.limits.extend((count < rows).then(|| limiting_keys(workload, count)));
                    }
                }
            }
            RowsUsed::Commands => {
                // The commands of all workloads are numbered together, so no two of them take the same row.
                let own = workloads.filter(|(workload, _)| {
                    workload.command.as_ref().is_some_and(|command| mentions_file(command, name))
                });
                let Some(count) = own.clone().map(|(_, count)| count).reduce(|sum, count| sum + count) else {
                    return;
                };
                self.rows_used.insert(count.min(rows));
                if sent.iter().sum::<u64>() < rows {
                    self.limits.extend(own.map(|(workload, count)| limiting_keys(workload, count)));
                } else if count < rows {
                    self.limits.insert("the other workloads, each of whose commands skips a row");
                }
            }
            _ => _ = self.rows_used.insert(rows),
        }
    }

    fn describe_used_rows(&self) -> String {
        let Reading { rows, noun, .. } = *self.reading;
        // Rounded down, so that 100 % means all.
        let percent = |count: u64| (count * 1000 / rows.max(1)) as f64 / 10.0;
        match self.rows_used.first().copied().zip(self.rows_used.last().copied()) {
            None => "no run says how much it used".into(),
            Some((least, _)) if least >= rows => "the runs used 100 %".into(),
            Some((least, most)) if least == most => {
                format!("the runs used {least} of {rows} {noun}s ({} %)", percent(least))
            }
            Some((least, most)) => format!(
                "the runs used {least} to {most} of {rows} {noun}s ({} to {} %)",
                percent(least),
                percent(most)
            ),
        }
    }

    fn truncation_warning(&self, name: &str) -> Option<String> {
        let limits = Vec::from_iter(self.limits.iter().copied()).join("; ");
        (!limits.is_empty()).then(|| {
            format!(
                "{name} is cut short: {}, so the figures are not those of the whole trace: check {limits}",
                self.describe_used_rows()
            )
        })
    }
}

fn limiting_keys(workload: &Workload, sent: u64) -> &'static str {
    match workload.stop {
        _ if sent >= workload.count => "`workload.count`",
        Some(_) => "`workload.stop` and `run.duration`",
        None => "`run.duration`",
    }
}

fn mentions_file(node: &Node, file: &str) -> bool {
    match &node.value {
        Value::Table(table) => table.entries().iter().any(|entry| mentions_file(&entry.node, file)),
        Value::List(items) => items.iter().any(|item| mentions_file(item, file)),
        _ => node.text() == Some(file),
    }
}

/// Reports how the recorded later commands ended in the simulated futures. The row is a warning if any differs from its recording.
fn recorded_command_outcomes_note(experiment: &Experiment, runs: &[FinishedRun]) -> Option<About> {
    let columns = value_columns(experiment);
    let [recorded, otherwise] = OF_LATER_COMMANDS.map(|metric| -> Vec<u64> {
        let column = columns.iter().position(|name| name == metric.name);
        let number = |run: &FinishedRun| match run.run.values[column?] {
            reports::Value::Number(number) => Some(number as u64),
            _ => None,
        };
        runs.iter().filter_map(number).collect()
    });
    let commands = recorded.into_iter().max().filter(|commands| *commands > 0)?;
    let differing = otherwise.iter().filter(|count| **count > 0);
    Some(match differing.clone().max() {
        None => {
            About::input(format!("recordings: 0 of {commands} later commands ended otherwise than recorded"))
        }
        Some(most) => About::warning(format!(
            "up to {most} of {commands} later commands ended otherwise than recorded, in {} of {} futures: see the column `{}` of runs.csv",
            differing.count(),
            otherwise.len(),
            ENDED_OTHERWISE.name
        )),
    })
}

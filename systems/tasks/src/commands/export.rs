//! `seedbed task export`: the tasks of a hub as a job table, which a scenario can replay.

use std::io::Write;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use seedbed_contract::table::guarded;
use seedbed_real::commands::client::plain;
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use serde::Deserialize;

use super::{Endpoints, Selection};

const HEADER: &str =
    "arrival,duration,cores,ram,user,priority,task,name,program,stage,waited,retried,replicated\n";

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed task export --out jobs.csv
  seedbed task export --from 100 --to 199 > jobs.csv

Times are in seconds, and memory is in bytes. A task that has not run to its end has no duration.")]
pub(super) struct Export {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    tasks: Selection,
    /// The CSV file to write. Default: standard output.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// A task as `GET /api/v1/jobs` has it.
#[derive(Debug, Default, Deserialize)]
struct Row {
    task: u64,
    name: String,
    program: String,
    user: u64,
    stage: String,
    cores: u32,
    ram_bytes: u64,
    priority: u32,
    ready_ns: u64,
    waited_ns: Option<u64>,
    duration_ns: Option<u64>,
    is_retried: bool,
    is_replicated: bool,
}

impl Export {
    pub(super) fn execute(&self) -> Done {
        let mut rows = Vec::new();
        let mut hubs = Nodes::new(&self.hubs)?;
        self.tasks.visit(&mut hubs, "/api/v1/jobs", |task| rows.push(Row::deserialize(task)))?;
        let mut rows: Vec<Row> =
            rows.into_iter().collect::<Result<_, _>>().context("cannot read the hub's answer")?;
        let table = table(&mut rows);
        match &self.out {
            Some(file) => {
                std::fs::write(file, table).with_context(|| format!("cannot write {}", file.display()))?
            }
            None => print(&table)?,
        }
        // Nobody may be listening.
        let _ = std::io::stderr().write_all(summary(&rows).as_bytes());
        self.tasks.note_unseen(&mut hubs, rows.len())?;
        Ok(Verdict::Holds)
    }
}

/// The rows in the order of their arrival, which begins at 0.
fn table(rows: &mut [Row]) -> String {
    rows.sort_by_key(|row| (row.ready_ns, row.task));
    let start = rows.first().map_or(0, |row| row.ready_ns);
    let line = |row: &Row| {
        let cells = [
            seconds(row.ready_ns - start),
            row.duration_ns.map(seconds).unwrap_or_default(),
            row.cores.to_string(),
            row.ram_bytes.to_string(),
            row.user.to_string(),
            row.priority.to_string(),
            row.task.to_string(),
            cell(&row.name),
            cell(&row.program),
            cell(&row.stage),
            row.waited_ns.map(seconds).unwrap_or_default(),
            u8::from(row.is_retried).to_string(),
            u8::from(row.is_replicated).to_string(),
        ];
        cells.join(",") + "\n"
    };
    HEADER.to_owned() + &rows.iter().map(line).collect::<String>()
}

/// What the table holds, and which of its rows a simulation would misread.
fn summary(rows: &[Row]) -> String {
    let count = |is_such: fn(&Row) -> bool| rows.iter().filter(|row| is_such(row)).count();
    let start = rows.iter().map(|row| row.ready_ns).min().unwrap_or_default();
    let ends = rows.iter().filter_map(|row| Some(row.ready_ns + row.waited_ns? + row.duration_ns?));
    let makespan = ends.max().map(|end| format!(", with a makespan of {:.3} s", (end - start) as f64 / 1e9));
    let mut text = format!("exported {} tasks{}\n", rows.len(), makespan.unwrap_or_default());
    for (count, remark) in [
        (count(|row| row.duration_ns.is_none()), "did not run to their end: they have no duration"),
        (count(|row| row.is_retried), "were retried: their durations include the earlier tries"),
        (count(|row| row.is_replicated), "ran on several workers: each has one row"),
    ] {
        text.extend((count > 0).then(|| format!("{count} of them {remark}\n")));
    }
    text
}

fn seconds(nanos: u64) -> String {
    format!("{}.{:06}", nanos / 1_000_000_000, nanos % 1_000_000_000 / 1_000)
}

/// A user's text as one cell, which no spreadsheet takes for a formula.
fn cell(text: &str) -> String {
    // The table may go to a terminal, and its readers expect one task in each line.
    let text = guarded(&plain(text)).into_owned();
    if text.contains([',', ';', '"', '#']) { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_starts_at_zero_and_keeps_text_as_text() {
        let open = Row { task: 1, name: "=1+1".into(), ready_ns: 7_500_000_000, cores: 1, ..Row::default() };
        let done = Row {
            task: 2,
            name: "a,\"b\"\n".into(),
            ready_ns: 5_000_000_000,
            waited_ns: Some(1_000_000_000),
            duration_ns: Some(250_000_000),
            cores: 2,
            is_retried: true,
            ..Row::default()
        };
        let mut rows = [open, done];
        let expected = "0.000000,0.250000,2,0,0,0,2,\"a,\"\"b\"\"\u{fffd}\",,,1.000000,1,0\n2.500000,,1,0,0,0,1,'=1+1,,,,0,0\n";
        assert_eq!(table(&mut rows), format!("{HEADER}{expected}"));
        assert_eq!(["-1", "'a"].map(cell), ["-1", "''a"]);
        let summary = summary(&rows);
        assert!(
            summary.starts_with("exported 2 tasks, with a makespan of 1.250 s\n1 of them did not run"),
            "{summary}"
        );
    }
}

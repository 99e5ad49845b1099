//! `seedbed explain`, `diverge` and `why`.

use std::path::PathBuf;

use anyhow::{Context, Error, anyhow};
use clap::Args;
use seedbed_runner::batch::tables::replay_command;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::explain::{Side, Trace, diverge, why};
use seedbed_runner::input;
use seedbed_runner::registry::Registry;

use super::Chosen;
use crate::Cli;
use crate::commands::{Done, Verdict, assignment, print, program};

const TRACE_MAX: u64 = 512 << 20;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed explain small.toml --out incident.html
  seedbed explain small.toml --mermaid")]
pub(in crate::commands) struct Explain {
    #[command(flatten)]
    chosen: Chosen,
    /// Write the HTML page to this file. Default without any other output: incident.html
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Print a sequence diagram for Mermaid
    #[arg(long)]
    mermaid: bool,
    /// Write a trace for Perfetto
    #[arg(long, value_name = "FILE")]
    perfetto: Option<PathBuf>,
    /// Write a log for ShiViz
    #[arg(long, value_name = "FILE")]
    shiviz: Option<PathBuf>,
    /// Write the messages for Wireshark
    #[arg(long, value_name = "FILE")]
    pcapng: Option<PathBuf>,
    /// Write the events for `seedbed diverge`
    #[arg(long, value_name = "FILE.json")]
    trace: Option<PathBuf>,
}

impl Explain {
    pub(super) fn execute(self, cli: &Cli) -> Done {
        let (side, command) = side(&self.chosen, cli)?;
        let trace = side.end().map_err(Error::msg)?;
        eprintln!("{}", trace.summary());
        for (sentence, number) in trace.story().zip(1..) {
            eprintln!("{number:3}. {}", sentence.replace(char::is_control, " "));
        }
        let mut files = Vec::from_iter(self.perfetto.map(|path| (path, trace.perfetto())));
        files.extend(self.shiviz.map(|path| (path, trace.shiviz().into())));
        files.extend(self.pcapng.map(|path| (path, trace.pcapng())));
        if let Some(path) = self.trace {
            files.push((path, serde_json::to_vec(&trace)?));
        }
        let page = self.out.or_else(|| (files.is_empty() && !self.mermaid).then(|| "incident.html".into()));
        files.extend(page.map(|path| (path, trace.html(&command).into())));
        for (path, bytes) in files {
            self.chosen.save(&path, &bytes)?;
            eprintln!("wrote {} ({} kB)", path.display(), bytes.len().div_ceil(1000));
        }
        if self.mermaid {
            print(&trace.mermaid())?;
        }
        Ok(Verdict::Holds)
    }
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed diverge small.toml small.toml --set-b params.flaw=none
  seedbed diverge small.toml old-version.json
  seedbed diverge small.toml recordings/")]
pub(in crate::commands) struct Diverge {
    #[command(flatten)]
    chosen: Chosen,
    /// The second run, B. Either run may be a `.json` file of `seedbed explain --trace`, or a folder of recordings
    other: PathBuf,
    /// Override a key for B alone
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set_b: Vec<(String, String)>,
}

impl Diverge {
    pub(super) fn execute(self, cli: &Cli) -> Done {
        let other =
            Chosen { file: self.other, set: [self.chosen.set.clone(), self.set_b].concat(), ..self.chosen };
        match diverge(&side(&self.chosen, cli)?.0, &side(&other, cli)?.0).map_err(Error::msg)? {
            (equal, None) => print(&format!("equal in all {equal} events\n")).map(|()| Verdict::Holds),
            (equal, Some(text)) => {
                print(&format!("equal for {equal} events, then:\n{text}")).map(|()| Verdict::Violated)
            }
        }
    }
}

/// The run that a file or folder stands for, and the command that repeats it.
fn side<'a>(chosen: &Chosen, cli: &'a Cli) -> anyhow::Result<(Side<'a>, String)> {
    let registry = cli.registry();
    if chosen.file.is_dir() {
        let run = cli.recording_tools()?.open(&chosen.file, registry)?;
        let command = format!("{} replay {}", program(), quoted(&chosen.file.to_string_lossy()));
        return Ok((Side::Recorded(run), command));
    }
    // No scenario begins with a brace.
    let mut first = [0];
    let _ = std::fs::File::open(&chosen.file).and_then(|mut file| std::io::Read::read(&mut file, &mut first));
    if first != *b"{" && chosen.file.extension().is_none_or(|ending| ending != "json") {
        let (experiment, target) = chosen.load(registry)?;
        return Ok((
            Side::Run(target.seed(chosen.seed)),
            replay_command(&experiment, &experiment.points[0], chosen.seed),
        ));
    }
    let name = chosen.file.display();
    let file = std::fs::File::open(&chosen.file).with_context(|| format!("cannot read {name}"))?;
    let text = input::text(file, TRACE_MAX).map_err(|problem| anyhow!("{name} {problem}"))?;
    serde_json::from_str::<Trace>(&text)
        .map(|trace| (Side::Saved(std::borrow::Cow::Owned(trace)), String::new()))
        .with_context(|| format!("{name} is not a file of `seedbed explain --trace`"))
}

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed why kv-flaws --set flaw=old-terms --seed 2")]
pub(in crate::commands) struct Why {
    #[command(flatten)]
    chosen: Chosen,
    /// The number of runs that continue from each moment
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u64).range(10..=100_000))]
    branches: u64,
}

impl Why {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let rows =
            why(&self.chosen.load(registry)?.1.seed(self.chosen.seed), self.branches).map_err(Error::msg)?;
        if rows[0].failed == self.branches {
            return print("the run fails with any draws: `explain` shows how\n").map(|()| Verdict::Holds);
        }
        for row in rows {
            print(&format!("{:>4} of {} runs fail {:.150}\n", row.failed, self.branches, row.moment))?;
        }
        Ok(Verdict::Holds)
    }
}

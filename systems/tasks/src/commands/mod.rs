//! `seedbed task`: tasks for the workers of a hub, over the hub's HTTP API.

mod array;
mod batch;
mod collect;
mod export;
mod progress;
mod ranges;
mod show;
mod submit;
mod wait;
mod workflow;

use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Subcommand};
use seedbed_core_tasks::call::MODULE_BYTES_MAX;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::settle;
use seedbed_real::commands::client::{ClientError, Endpoints, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::Value;

/// Submit tasks to the scheduler, and read their results.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Tasks {
    #[command(subcommand)]
    verb: Verb,
}

const EXAMPLES: &str = "Examples, with the hub and workers that `seedbed up compute` starts:
  export SEEDBED_API=http://127.0.0.1:7300 SEEDBED_TOKEN_FILE=.seedbed/compute/token
  seedbed task submit --program primes --argument 1000000 --wait
  seedbed task submit --program encode --each-line names.txt
  seedbed task progress --wait
  seedbed task submit --file tasks.json
  seedbed task submit --workflow montage.json --scale 0.01 --wait
  seedbed task module program.wasm
  seedbed task list --stage running
  seedbed task retry 0-99 --wait
  seedbed task result 0-99
  seedbed events --follow

With several hubs, as in --api http://127.0.0.1:7300 --api http://127.0.0.1:7301, the next one is asked if one is
down.

Exit codes:
  0  done
  1  the task failed or was cancelled, does not exist, or has no answer yet;
     or the hub is down, or did not answer in time
  2  the request is invalid, or no hub can be reached";

#[derive(Debug, Subcommand)]
enum Verb {
    /// Submit tasks, and print their numbers, or, with --wait, their results.
    Submit(Box<submit::Submit>),
    /// Print the stage of a task, and all that the hub knows of it.
    Status(TaskTarget),
    /// Print tasks, one per line.
    List(show::List),
    /// Print how many tasks are in each stage, and why tasks have failed.
    Progress(progress::Progress),
    /// Write the tasks as a table of jobs, which a scenario can replay under other policies.
    Export(export::Export),
    /// Cancel tasks, and all tasks that depend on them.
    Cancel(batch::Cancel),
    /// Run the failed and cancelled ones of these tasks again, and print their new numbers.
    Retry(batch::Retry),
    /// Print the accepted answers of tasks, byte for byte, in the order of their numbers. Fails unless all have one.
    Result(collect::Collect),
    /// Print the workers, one per line, with their trust and free cores.
    Workers(show::Workers),
    /// Store a WebAssembly module at the hub, and print its ID for --module.
    Module(Module),
}

#[derive(Args, Debug)]
struct TaskTarget {
    #[command(flatten)]
    hubs: Endpoints,
    /// Number of the task.
    task: u64,
    /// Wait until the task has ended. The exit code is 0 even if it has failed: in scripts, use `progress --wait`.
    #[arg(long)]
    wait: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// A range of tasks.
#[derive(Args, Clone, Debug)]
struct Selection {
    /// Number of the first task.
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    from: u64,
    /// Number of the last task. Default: the latest one.
    #[arg(long, value_name = "NUMBER")]
    to: Option<u64>,
    /// Only the tasks of the user with this number.
    #[arg(long, value_name = "NUMBER")]
    user: Option<u64>,
}

impl Selection {
    fn is_all(&self) -> bool {
        self.from == 0 && self.to.is_none() && self.user.is_none()
    }

    /// Says how many tasks of the range are not among those that were seen, if the hub has forgotten any. Returns that number.
    fn note_unseen(&self, hubs: &mut Nodes, seen: usize) -> Result<u64, ClientError> {
        let summary = wait::Waiter::new(hubs).read(|hubs| hubs.get("/api/v1/summary"))?;
        if summary["forgotten"].is_null() {
            return Ok(0);
        }
        let submitted = summary["submitted"].as_u64().unwrap_or_default();
        let skipped: Vec<(u64, u64)> = serde_json::from_value(summary["skipped"].clone()).unwrap_or_default();
        let tasks_below = |number: u64| {
            let skipped_below = skipped.iter().map(|(start, end)| number.min(*end).saturating_sub(*start));
            submitted.min(number.saturating_sub(skipped_below.sum()))
        };
        let end = self.to.map_or(submitted, |to| tasks_below(to.saturating_add(1)));
        let unseen = end.saturating_sub(tasks_below(self.from)).saturating_sub(seen as u64);
        if unseen > 0 {
            wait::note(&format!(
                "{unseen} tasks of this range are not counted: the hub has forgotten them, or they are another user's"
            ));
        }
        Ok(unseen)
    }

    /// Reads the pages of a route, and passes on each selected task.
    fn visit(&self, hubs: &mut Nodes, route: &str, mut visit: impl FnMut(&Value)) -> Result<(), ClientError> {
        let user = self.user.map_or_else(String::new, |user| format!("&user={user}"));
        let is_selected = |task: &u64| self.to.is_none_or(|to| *task <= to);
        let mut next = Some(self.from);
        while let Some(from) = next.filter(is_selected) {
            let page = hubs.get(&format!("{route}?from={from}&limit={}{user}", show::PAGE))?;
            let tasks = page["tasks"].as_array().into_iter().flatten();
            tasks.filter(|task| task["task"].as_u64().as_ref().is_some_and(is_selected)).for_each(&mut visit);
            next = page["next"].as_u64();
        }
        Ok(())
    }
}

#[derive(Args, Debug)]
struct Module {
    #[command(flatten)]
    hubs: Endpoints,
    /// A WebAssembly module in the binary format, without imports.
    file: PathBuf,
}

impl Tasks {
    pub(crate) fn execute(&self) -> Done {
        settle(match &self.verb {
            Verb::Submit(submit) => submit.execute(),
            Verb::Status(status) => status.execute(),
            Verb::List(list) => list.execute(),
            Verb::Progress(progress) => progress.execute(),
            Verb::Export(export) => export.execute(),
            Verb::Cancel(cancel) => cancel.execute(),
            Verb::Retry(retry) => retry.execute(),
            Verb::Result(answer) => answer.execute(),
            Verb::Workers(workers) => workers.execute(),
            Verb::Module(module) => module.execute(),
        })
    }
}

impl TaskTarget {
    fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let mut task = hubs.get(&format!("/api/v1/tasks/{}", self.task))?;
        if self.wait {
            task = wait::Waiter::new(&mut hubs).ended(self.task)?;
        }
        match self.json {
            true => print(&format!("{task}\n"))?,
            false => {
                if let Some(workers) = show::workers(&task) {
                    task["workers"] = workers.into();
                }
                print(&show::lines(&task))?;
            }
        }
        Ok(Verdict::Holds)
    }
}

impl Module {
    fn execute(&self) -> Done {
        let module = fs::read(&self.file).with_context(|| format!("cannot read {}", self.file.display()))?;
        // A hub ends the connection as soon as a body is too long.
        if module.len() > MODULE_BYTES_MAX {
            let most = MODULE_BYTES_MAX >> 20;
            anyhow::bail!("{} is too long: a module has at most {most} MiB", self.file.display());
        }
        let headers = [("Content-Type", "application/wasm")];
        let answer = Nodes::new(&self.hubs)?
            .ask(|hub| hub.send_bytes(Method::POST, "/api/v1/modules", &headers, &module))?;
        print(&format!("{}\n", plain(answer.json()?["module"].as_str().unwrap_or_default())))?;
        Ok(Verdict::Holds)
    }
}

/// The stages in which a task's life is over.
const FINAL: [&str; 3] = ["validated", "failed", "cancelled"];

//! `seedbed task cancel`, `retry` and `result`: each for one task, or for a whole array.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Write, stdout};
use std::path::PathBuf;

use anyhow::{Context, anyhow, ensure};
use axum::http::StatusCode;
use clap::Args;
use seedbed_core_tasks::hub::TaskStage;
use seedbed_real::commands::client::{ClientError, Endpoints, Method};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print, tell};
use serde_json::json;

use super::ranges::{Found, Ranges, Run, as_ranges};
use super::wait::{Accepted, Waiter, note};
use crate::rest::SUBMITTED_MAX;

/// Concurrent cancellations share a sync of the hub's log.
const CONNECTIONS: usize = 16;

#[derive(Args, Debug)]
pub(super) struct Cancel {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    tasks: Ranges,
    /// Number of the user who submitted the tasks.
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    user: u64,
}

#[derive(Args, Debug)]
pub(super) struct Retry {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    tasks: Ranges,
    /// Number of the user who submitted the tasks.
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    user: u64,
    /// Wait until all the named tasks have ended, and print one line for each that had no answer.
    #[arg(long)]
    wait: bool,
}

#[derive(Args, Debug)]
pub(super) struct Collect {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    tasks: Ranges,
    /// The file to write. Default: standard output.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write each answer to a file NUMBER.out in this folder.
    #[arg(long, value_name = "FOLDER", conflicts_with = "out")]
    dir: Option<PathBuf>,
}

/// Tells these errors, if there are any.
fn verdict(errors: impl IntoIterator<Item = String>) -> Verdict {
    let mut verdict = Verdict::Holds;
    for error in errors {
        tell(&anyhow!(error));
        verdict = Verdict::Violated;
    }
    verdict
}

/// Whether the task has ended, or is another user's.
fn is_conflict(error: &ClientError) -> bool {
    error.status == Some(StatusCode::CONFLICT.as_u16())
}

impl Cancel {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let found = self.tasks.find(&mut hubs)?;
        if let Some(task) = self.tasks.single() {
            return self.cancel_one(&mut hubs, found.latest(task));
        }
        // Dependent tasks come first, or they would fail. Running ones come last, or queued ones would take their cores.
        for stage in ["waiting", "resting", "queued", "running"] {
            let tasks: BTreeSet<u64> =
                found.runs.values().filter(|run| run.stage == stage).map(|run| run.task).collect();
            self.cancel_all(&tasks)?;
        }
        let after = self.tasks.find(&mut hubs)?;
        let cancelled = after.runs.values().filter(|run| run.stage == "cancelled").count();
        print(&format!("{cancelled} of {} tasks are cancelled\n", after.runs.len()))?;
        let open: Vec<u64> =
            after.runs.iter().filter(|(_, run)| run.is_open()).map(|(task, _)| *task).collect();
        let foreign = as_ranges(&open)
            .map(|tasks| format!("these tasks belong to another user, whom --user must name: {tasks}"));
        Ok(verdict(found.gaps().into_iter().chain(foreign)))
    }

    fn request(&self, hubs: &mut Nodes, task: u64) -> Result<(), ClientError> {
        let path = format!("/api/v1/tasks/{task}?user={}", self.user);
        hubs.ask(|hub| hub.send(Method::DELETE, &path, &[], "")).map(drop)
    }

    fn cancel_one(&self, hubs: &mut Nodes, task: u64) -> Done {
        let answer = self.request(hubs, task);
        if hubs.has_repeated() && answer.as_ref().is_err_and(is_conflict) {
            // The first request may have cancelled it, and its answer got lost with the hub.
            let task = hubs.get(&format!("/api/v1/tasks/{task}"))?;
            if task["stage"] == "cancelled" && (self.user == 0 || task["user"] == self.user) {
                return Ok(Verdict::Holds);
            }
        }
        answer?;
        Ok(Verdict::Holds)
    }

    /// Begins with the first tasks, because workers would get these next.
    fn cancel_all(&self, tasks: &BTreeSet<u64>) -> anyhow::Result<()> {
        let cancel_share = |share: usize| {
            let mut hubs = Nodes::new(&self.hubs)?;
            for task in tasks.iter().skip(share).step_by(CONNECTIONS) {
                let is_forgotten = |error: &ClientError| error.status == Some(StatusCode::NOT_FOUND.as_u16());
                match self.request(&mut hubs, *task) {
                    Err(error) if is_conflict(&error) || is_forgotten(&error) => {}
                    answer => answer?,
                }
            }
            Ok(())
        };
        std::thread::scope(|scope| {
            let threads: Vec<_> = (0..CONNECTIONS.min(tasks.len()))
                .map(|share| scope.spawn(move || cancel_share(share)))
                .collect();
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })
    }
}

impl Retry {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let found = self.tasks.find(&mut hubs)?;
        if let Some(gaps) = found.gaps() {
            return Ok(verdict([gaps]));
        }
        let mut failed: BTreeSet<u64> =
            found.runs.values().filter(|run| run.stage == "failed").map(|run| run.task).collect();
        // A cancelled rerun leaves its task failed.
        let mut replaced = BTreeSet::new();
        for (task, run) in
            found.runs.iter().filter(|(task, run)| run.stage == "cancelled" && run.task != **task)
        {
            failed.insert(*task);
            replaced.insert(run.task);
        }
        let lacks_answer = |run: &&Run| {
            !["validated", "failed"].contains(&run.stage.as_str()) && !replaced.contains(&run.task)
        };
        // They include the reruns of an earlier call that was interrupted.
        let mut awaited: BTreeSet<u64> =
            found.runs.values().filter(lacks_answer).map(|run| run.task).collect();
        if failed.is_empty() {
            note("none of these tasks has failed in its latest run");
        } else {
            let accepted = self.submit(&mut hubs, &failed)?;
            awaited.extend(accepted.numbers());
            if self.wait {
                accepted.announce();
            } else {
                print(&format!("{accepted}\n"))?;
            }
        }
        if self.wait { Waiter::new(&mut hubs).print_ends(&awaited) } else { Ok(Verdict::Holds) }
    }

    fn submit(&self, hubs: &mut Nodes, failed: &BTreeSet<u64>) -> anyhow::Result<Accepted> {
        ensure!(
            failed.len() <= SUBMITTED_MAX,
            "more than {SUBMITTED_MAX} of these tasks have failed: name fewer at once"
        );
        let path = format!("/api/v1/reruns?user={}", self.user);
        let body = json!({ "tasks": failed }).to_string();
        let answer =
            hubs.ask(|hub| hub.send(Method::POST, &path, &[("Content-Type", "application/json")], &body))?;
        Accepted::of(answer.json()?, hubs)
    }
}

impl Collect {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let found = self.tasks.find(&mut hubs)?;
        let mut download = |task: u64| hubs.ask(|hub| hub.download(&format!("/api/v1/tasks/{task}/result")));
        let single = self.tasks.single();
        // A part of the answers would look like all of them.
        let lacking = lacking_answers(&found);
        if !lacking.is_empty() {
            if let Some(task) = single {
                download(found.latest(task))?;
            }
            return Ok(verdict(lacking));
        }
        if let Some(folder) = &self.dir {
            fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
            for (task, run) in &found.runs {
                let file = folder.join(format!("{task}.out"));
                fs::write(&file, download(run.task)?)
                    .with_context(|| format!("cannot write {}", file.display()))?;
            }
            return Ok(Verdict::Holds);
        }
        ensure!(
            single.is_some() || found.runs.values().all(|run| run.service.is_some() || run.program.is_some()),
            "the hub does not say what these tasks have run, so their answers could run together: use --dir, or ask an \
             upgraded hub that is up to date"
        );
        let failed = || match &self.out {
            Some(file) => format!("cannot write {}", file.display()),
            None => "cannot write the answer to standard output".into(),
        };
        let mut sink: Box<dyn Write> = match &self.out {
            Some(file) => Box::new(File::create(file).with_context(failed)?),
            None => Box::new(stdout().lock()),
        };
        for run in found.runs.values() {
            sink.write_all(&download(run.task)?).with_context(failed)?;
            // The answers of built-in programs have no end of their own.
            if single.is_none() && run.service.is_some() {
                sink.write_all(b"\n").with_context(failed)?;
            }
        }
        sink.flush().with_context(failed)?;
        Ok(Verdict::Holds)
    }
}

/// Sentences that name the tasks without an answer.
fn lacking_answers(found: &Found) -> Vec<String> {
    let of_stage = |stage: &&str| {
        let tasks: Vec<u64> =
            found.runs.iter().filter(|(_, run)| run.stage == *stage).map(|(task, _)| *task).collect();
        Some(format!("these {stage} tasks have no answer: {}", as_ranges(&tasks)?))
    };
    let unanswered = TaskStage::NAMES.iter().filter(|stage| **stage != "validated").filter_map(of_stage);
    found.gaps().into_iter().chain(unanswered).collect()
}

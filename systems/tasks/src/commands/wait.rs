//! Waits for tasks, also while their hub is away.

use std::collections::BTreeSet;
use std::io::{IsTerminal, Write, stderr, stdout};
use std::ops::RangeInclusive;

use rustix::fs::fstat;
use seedbed_real::commands::Backoff;
use seedbed_real::commands::client::{ClientError, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::Value;

use super::{FINAL, show};

/// Hubs that have answered before, so that an outage is no mistake in their address.
pub(super) struct Waiter<'a> {
    hubs: &'a mut Nodes,
    /// A note that is due once the wait turns out to be long.
    deferred: Option<String>,
    /// What a blocked task has last waited for.
    obstacle: Value,
    /// The awaited task with the highest number, as it was when the wait began.
    newest: Option<Value>,
}

/// Writes a line to standard error, because standard output is for results.
pub(super) fn note(text: &str) {
    let _ = writeln!(stderr(), "{}", plain(text));
}

/// Notes the warning of a task whose answer is the output, if it has one.
pub(super) fn warn(task: u64, warning: Option<&str>) {
    if let Some(warning) = warning {
        note(&format!("warning: task {task}: {warning}"));
    }
}

impl<'a> Waiter<'a> {
    pub(super) const fn new(hubs: &'a mut Nodes) -> Self {
        Self { hubs, deferred: None, obstacle: Value::Null, newest: None }
    }

    /// Names a task whose answer will be the whole output. A script that captures both streams still gets a quick answer alone.
    pub(super) fn announce(&mut self, task: u64) {
        self.deferred = Some(format!("waiting for task {task}"));
        let files = fstat(stdout()).ok().zip(fstat(stderr()).ok());
        let are_merged = files.is_some_and(|(out, err)| out.st_dev == err.st_dev && out.st_ino == err.st_ino);
        if !are_merged || stderr().is_terminal() {
            self.note_deferred();
        }
    }

    fn note_deferred(&mut self) {
        if let Some(text) = self.deferred.take() {
            note(&text);
        }
    }

    /// Repeats a read until a hub answers it.
    pub(super) fn read<T>(
        &mut self,
        read: impl Fn(&mut Nodes) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let mut outage: Option<Backoff> = None;
        loop {
            let error = match read(self.hubs) {
                Err(error)
                    if error.is_transient() || self.hubs.may_repeat() && error.fails_over_if_idempotent() =>
                {
                    error
                }
                answer => return answer,
            };
            if outage.is_none() {
                self.note_deferred();
                note(&format!("still waiting, although {error}"));
            }
            outage.get_or_insert_default().pause_after(&error);
        }
    }

    fn status(&mut self, task: &impl std::fmt::Display) -> Result<Value, ClientError> {
        self.read(|hubs| hubs.get(&format!("/api/v1/tasks/{task}")))
    }

    /// A hub whose disk was put back by hand gives the numbers of lost tasks to others. If it still has the newest awaited task, it
    /// has all earlier ones.
    fn ensure_awaited(&mut self, status: &Value) -> anyhow::Result<()> {
        let Some(newest) = self.newest.clone() else { return Ok(()) };
        let is_same = |other: &Value| other["submitted"] == newest["submitted"];
        anyhow::ensure!(
            is_same(status) || is_same(&self.status(&newest["task"])?),
            "the hub has lost task {}, and has given its number to another task: was it restored from a backup?",
            newest["task"]
        );
        Ok(())
    }

    /// Waits for the end of a task.
    pub(super) fn ended(&mut self, task: u64) -> anyhow::Result<Value> {
        if self.newest.is_none() {
            self.newest = Some(self.status(&task)?);
        }
        loop {
            let status = self.read(|hubs| hubs.get(&format!("/api/v1/tasks/{task}?wait=true")))?;
            self.ensure_awaited(&status)?;
            match status["stage"].as_str() {
                Some(stage) if FINAL.contains(&stage) => return Ok(status),
                Some(_) => self.note_deferred(),
                None => anyhow::bail!(
                    "the answer of {} has no stage for task {task}: check that the address is that of a hub",
                    self.hubs.base()
                ),
            }
            if status["is_blocked"] == true && self.obstacle != status["waits_for"] {
                self.obstacle = status["waits_for"].clone();
                note(show::line(&status).trim_end());
            }
        }
    }

    /// Prints a line for each task, once it has ended.
    pub(super) fn print_ends(&mut self, tasks: &BTreeSet<u64>) -> Done {
        self.newest = tasks.last().map(|task| self.status(task)).transpose()?;
        let mut verdict = Verdict::Holds;
        for task in tasks {
            let status = self.ended(*task)?;
            print(&show::line(&status))?;
            if status["stage"] != "validated" {
                verdict = Verdict::Violated;
            }
        }
        Ok(verdict)
    }
}

/// The tasks of a submission.
#[derive(Clone, Copy, serde::Deserialize)]
pub(super) struct Accepted {
    pub(super) first: u64,
    pub(super) count: u64,
}

impl Accepted {
    pub(super) fn of(answer: Value, hubs: &Nodes) -> anyhow::Result<Self> {
        serde_json::from_value(answer).map_err(|_| {
            anyhow::anyhow!(
                "the answer of {} has no task numbers: check that the address is that of a hub",
                hubs.base()
            )
        })
    }

    pub(super) fn announce(self) {
        note(&format!("waiting for task{} {self}", if self.count == 1 { "" } else { "s" }));
    }

    pub(super) const fn numbers(self) -> RangeInclusive<u64> {
        self.first..=self.last()
    }

    const fn last(self) -> u64 {
        self.first.saturating_add(self.count.saturating_sub(1))
    }
}

impl std::fmt::Display for Accepted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.count == 1 {
            write!(f, "{}", self.first)
        } else {
            write!(f, "{} to {}", self.first, self.last())
        }
    }
}

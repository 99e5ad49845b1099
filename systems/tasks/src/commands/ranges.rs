//! The tasks that `cancel`, `retry` and `result` name. A task that was run again stands for its latest run.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use clap::Args;
use seedbed_real::commands::client::{ClientError, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_transport::http::rest::excerpt;
use serde::Deserialize;
use serde_json::Value;

use super::wait::Waiter;
use super::{FINAL, array, show};

const NAMED_MAX: usize = 1_000_000;
/// Maximum number of ranges that a message lists.
const LISTED_MAX: usize = 100;

#[derive(Args, Debug)]
pub(super) struct Ranges {
    /// Numbers of tasks, such as 7, 0-99 or 1,4,7-9; or `0 to 99`, as `submit` prints them.
    #[arg(required = true)]
    tasks: Vec<String>,
}

/// The latest run of a task.
#[derive(Clone, Deserialize)]
pub(super) struct Run {
    pub(super) task: u64,
    pub(super) stage: String,
    /// The name of its built-in program.
    pub(super) service: Option<String>,
    /// The name of its native program.
    pub(super) program: Option<String>,
    pub(super) warning: Option<String>,
    rerun_as: Option<u64>,
}

/// What the hub knows of some tasks.
pub(super) struct Found {
    /// By the numbers that the user has given.
    pub(super) runs: BTreeMap<u64, Run>,
    missing: Vec<u64>,
}

#[derive(Deserialize)]
struct Page {
    tasks: Vec<Run>,
    next: Option<u64>,
}

impl Ranges {
    /// The task, if the argument is a plain number. Its errors are then those of the hub.
    pub(super) fn single(&self) -> Option<u64> {
        self.tasks.join(" ").parse().ok()
    }

    pub(super) fn find(&self, hubs: &mut Nodes) -> anyhow::Result<Found> {
        let numbers = self.numbers()?;
        let mut has_answered = false;
        // The first answer shows that the address is right. From then on, an outage is worth waiting for.
        let mut get = |path: &str| match std::mem::replace(&mut has_answered, true) {
            true => Waiter::new(hubs).read(|hubs| hubs.get(path)),
            false => hubs.get(path),
        };
        let mut runs = read(&mut get, &numbers)?;
        let reruns = read(&mut get, &runs.values().filter_map(|run| run.rerun_as).collect())?;
        for run in runs.values_mut() {
            if let Some(latest) = run.rerun_as.and_then(|task| reruns.get(&task)) {
                run.clone_from(latest);
            }
        }
        let missing = numbers.into_iter().filter(|task| !runs.contains_key(task)).collect();
        Ok(Found { runs, missing })
    }

    fn numbers(&self) -> anyhow::Result<BTreeSet<u64>> {
        let mut numbers = BTreeSet::new();
        for range in self.tasks.join(" ").replace(" to ", "-").replace(',', " ").split_whitespace() {
            let more = array::numbers(range).with_context(|| {
                format!(
                    "invalid tasks `{}`: expected numbers such as 7, 0-99 or 1,4,7-9",
                    plain(excerpt(range))
                )
            })?;
            let (count, _) = more.size_hint();
            ensure!(count <= NAMED_MAX - numbers.len(), "a command takes at most {NAMED_MAX} tasks");
            numbers.extend(more);
        }
        ensure!(!numbers.is_empty(), "no task is named");
        Ok(numbers)
    }
}

/// Those of these tasks that the hub shows.
fn read(
    get: &mut impl FnMut(&str) -> Result<Value, ClientError>,
    numbers: &BTreeSet<u64>,
) -> anyhow::Result<BTreeMap<u64, Run>> {
    let mut runs = BTreeMap::new();
    let mut next = numbers.first();
    let limit = show::PAGE.min(numbers.len() as u64);
    while let Some(from) = next {
        let page: Page = serde_json::from_value(get(&format!("/api/v1/tasks?from={from}&limit={limit}"))?)
            .context("the answer has no tasks: check that the address is that of a hub")?;
        runs.extend(
            page.tasks.into_iter().filter(|run| numbers.contains(&run.task)).map(|run| (run.task, run)),
        );
        next = page.next.and_then(|next| numbers.range(next..).next());
    }
    Ok(runs)
}

impl Run {
    pub(super) fn is_open(&self) -> bool {
        !FINAL.contains(&self.stage.as_str())
    }
}

impl Found {
    /// The latest run of a task, or the task itself if the hub does not show it.
    pub(super) fn latest(&self, task: u64) -> u64 {
        self.runs.get(&task).map_or(task, |run| run.task)
    }

    /// A sentence that names the tasks that the hub does not show.
    pub(super) fn gaps(&self) -> Option<String> {
        let tasks = as_ranges(&self.missing)?;
        Some(format!(
            "the hub has forgotten these tasks (see its parameter `remembered`), or you never had them: {tasks}"
        ))
    }
}

/// Ascending numbers in the form `1,4,7-9`, if there are any.
pub(super) fn as_ranges(numbers: &[u64]) -> Option<String> {
    let mut runs = numbers.chunk_by(|one, next| one + 1 == *next);
    let range = |run: &[u64]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    let listed: Vec<String> = runs.by_ref().take(LISTED_MAX).map(range).collect();
    let more = match runs.flatten().count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    (!listed.is_empty()).then(|| listed.join(",") + &more)
}

//! `seedbed task list` and `workers`: what there is, a line for each.

use clap::Args;
use seedbed_contract::NodeId;
use seedbed_core_tasks::program::{LACKS_PREFIX, TAG_PREFIX};
use seedbed_real::commands::client::{plain, words};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::Value;

use super::Endpoints;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed task list --api http://127.0.0.1:7300
  seedbed task list --stage failed --user 3 --api http://127.0.0.1:7300
  seedbed task list --json --api http://127.0.0.1:7300 | jq .stage

Each line shows the task's number, its stage, its name, and its workers or the reason why it has none.")]
pub(super) struct List {
    #[command(flatten)]
    hubs: Endpoints,
    /// Number of the first task to print.
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    from: u64,
    /// Maximum number of tasks to print. Default: no limit.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
    limit: Option<u64>,
    /// Print only the tasks of the user with this number.
    #[arg(long, value_name = "NUMBER")]
    user: Option<u64>,
    /// Print only tasks in this stage.
    #[arg(long, value_parser = ["waiting", "queued", "running", "resting", "validated", "failed", "cancelled"])]
    stage: Option<String>,
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,
}

#[derive(Args, Debug)]
pub(super) struct Workers {
    #[command(flatten)]
    hubs: Endpoints,
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,
}

/// Tasks of a page.
pub(super) const PAGE: u64 = 500;

impl List {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let user = self.user.map_or_else(String::new, |user| format!("&user={user}"));
        let stage = self.stage.as_ref().map_or_else(String::new, |stage| format!("&stage={stage}"));
        let (mut from, mut left) = (Some(self.from), self.limit.unwrap_or(u64::MAX));
        while let Some(first) = from.filter(|_| left > 0) {
            let limit = left.min(PAGE);
            let page = hubs.get(&format!("/api/v1/tasks?from={first}&limit={limit}{user}{stage}"))?;
            let tasks = page["tasks"].as_array().map_or(&[][..], Vec::as_slice);
            for task in tasks {
                print(&if self.json { format!("{task}\n") } else { line(task) })?;
            }
            left -= limit.min(tasks.len() as u64);
            from = page["next"].as_u64();
        }
        Ok(Verdict::Holds)
    }
}

impl Workers {
    pub(super) fn execute(&self) -> Done {
        let answer = Nodes::new(&self.hubs)?.get("/api/v1/workers")?;
        for worker in answer["workers"].as_array().into_iter().flatten() {
            print(&if self.json { format!("{worker}\n") } else { about(worker) })?;
        }
        Ok(Verdict::Holds)
    }
}

/// A task in a line.
pub(super) fn line(task: &Value) -> String {
    let word = |name: &str| plain(&words(&task[name]));
    let reason = match task["reason"].as_str() {
        Some(reason) => format!(": {}", plain(reason)),
        None if task["is_blocked"] == true => format!(": waits for {}", word("waits_for")),
        None => String::new(),
    };
    let rerun =
        task["rerun_as"].as_u64().map_or_else(String::new, |rerun| format!(" (run again as task {rerun})"));
    let workers = workers(task).map_or_else(String::new, |workers| format!(" on {workers}"));
    let warning =
        task["warning"].as_str().map_or_else(String::new, |text| format!(" (warning: {})", plain(text)));
    format!("{} {} {}{workers}{reason}{rerun}{warning}\n", word("task"), word("stage"), word("name"))
}

/// The names of the nodes that run a task.
pub(super) fn workers(task: &Value) -> Option<String> {
    // The lower half of a worker's number is that of its node.
    let nodes =
        task["workers"].as_array()?.iter().filter_map(Value::as_u64).map(|worker| NodeId(worker as u32));
    Some(nodes.map(|node| node.to_string()).collect::<Vec<_>>().join(", "))
}

/// All that is known of a task, or of anything else, a line for each key.
pub(super) fn lines(value: &Value) -> String {
    let pairs = value.as_object().into_iter().flatten();
    // The values of a program may have spaces, so they keep their quotes.
    let text = |value: &Value| if value.is_object() { value.to_string() } else { words(value) };
    let line = |(name, value): (&String, &Value)| {
        format!("{} {}\n", plain(name), plain(text(value).trim_end_matches(['\r', '\n'])))
    };
    pairs.map(line).collect()
}

/// The tags of a worker that have this prefix, without it.
pub(super) fn tags<'a>(worker: &'a Value, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    texts(&worker["tags"]).filter_map(move |tag| tag.strip_prefix(prefix))
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// `, runs a b`, or nothing without programs.
fn clause<'a>(verb: &str, programs: impl Iterator<Item = &'a str>) -> String {
    let programs: Vec<&str> = programs.collect();
    if programs.is_empty() { String::new() } else { format!(", {verb} {}", plain(&programs.join(" "))) }
}

fn about(worker: &Value) -> String {
    let word = |name: &str| plain(&words(&worker[name]));
    let state = match (worker["is_blacklisted"] == true, worker["is_there"] == true) {
        (true, _) => "blacklisted".to_owned(),
        (_, false) => "gone".to_owned(),
        _ => format!("{} of {} cores free", word("free_cores"), word("cores")),
    };
    let (valid, invalid) = (word("valid"), word("invalid"));
    let failures = worker["failures"].as_u64().filter(|count| *count > 0);
    let runs = [
        failures.map_or_else(String::new, |count| format!(", {count} failed")),
        clause("runs", tags(worker, TAG_PREFIX)),
        clause("cannot start", tags(worker, LACKS_PREFIX)),
        clause("rested from", texts(&worker["rested"])),
    ]
    .concat();
    format!(
        "{} {state}, trust {}, {valid} valid and {invalid} invalid answers{runs}\n",
        word("worker"),
        word("trust")
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tasks_and_workers_are_told_in_a_line() {
        let failed =
            json!({ "task": 3, "stage": "failed", "name": "a\u{1b}", "reason": "no worker could take it" });
        assert_eq!(line(&failed), "3 failed a\u{fffd}: no worker could take it\n");
        assert_eq!(line(&json!({ "task": 4, "stage": "queued", "name": "b" })), "4 queued b\n");
        let twins =
            json!({ "task": 5, "stage": "running", "name": "c", "workers": [1, 3], "warning": "look" });
        assert_eq!(line(&twins), "5 running c on n1, n3 (warning: look)\n");
        let mut worker = json!({
            "worker": 2, "is_there": true, "is_blacklisted": false, "free_cores": 1, "cores": 2, "trust": 5.1,
            "valid": 7, "invalid": 0,
        });
        assert_eq!(about(&worker), "2 1 of 2 cores free, trust 5.1, 7 valid and 0 invalid answers\n");
        worker["is_there"] = false.into();
        assert_eq!(about(&worker), "2 gone, trust 5.1, 7 valid and 0 invalid answers\n");
        worker["is_blacklisted"] = true.into();
        assert_eq!(about(&worker), "2 blacklisted, trust 5.1, 7 valid and 0 invalid answers\n");
    }
}

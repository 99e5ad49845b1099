//! `seedbed task submit`: tasks from the command line, from a file, or from a published workflow.

use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::{ArgGroup, Args};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::plain;
use seedbed_real::commands::nodes::{Nodes, random};
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::{Map, Value, json};

use super::{Endpoints, ended, show, workflow};

#[derive(Args, Debug)]
#[command(
    group(ArgGroup::new("what").required(true).args(["service", "file", "workflow"])),
    after_help = "Examples:
  seedbed task submit --program sha256 --argument 'some text' --wait
  seedbed task submit --program primes --argument '1000 2000' --overlap 3 --validation quorum
  seedbed task submit --program wasm --module $ID --argument abc --time 2s --memory 16MiB --wait
  seedbed task submit --program stand-in --work 3s
  seedbed task submit --file tasks.json --wait
  seedbed task submit --workflow montage.json --scale 0.01 --wait

A file holds a task or a list of them:
  [{ \"name\": \"first\", \"service\": \"primes\", \"argument\": \"1000000\", \"limits\": { \"time\": \"10s\" } },
   { \"name\": \"second\", \"service\": \"sha256\", \"argument\": \"text\", \"after\": [\"first\"] }]
The hub describes all keys in /api/v1/openapi.json, under WantedTask."
)]
pub(super) struct Submit {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    one: One,
    /// A JSON file with a task or a list of tasks, or `-` to read standard input.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// A workflow in the format of WfCommons. Each of its tasks becomes a `stand-in` that takes the published
    /// time. The data that tasks pass on are not sent.
    #[arg(long, value_name = "FILE")]
    workflow: Option<PathBuf>,
    /// Factor for the published times of the workflow's tasks.
    #[arg(long, value_name = "FACTOR", default_value_t = 1.0, requires = "workflow")]
    scale: f64,
    /// Number of the user who submits the tasks.
    #[arg(long, value_name = "NUMBER", default_value_t = 0)]
    user: u64,
    /// An idempotency key, new for each submission. If the answer was lost, submit the same tasks again with the same
    /// key: the hub accepts them only once.
    #[arg(long, value_name = "TEXT")]
    key: Option<String>,
    /// Wait until all tasks have ended. Print the answer of a single task, or one line for each of several.
    #[arg(long)]
    wait: bool,
}

/// A task, option by option.
#[derive(Args, Debug)]
struct One {
    /// The program that computes the task.
    #[arg(long = "program", alias = "service", value_name = "PROGRAM", value_parser = ["stand-in", "sha256", "primes", "wasm"])]
    service: Option<String>,
    /// Argument for the program.
    #[arg(long, value_name = "TEXT", requires = "service", allow_hyphen_values = true)]
    argument: Option<String>,
    /// With the program `wasm`: the ID of the module to run, as printed by `seedbed task module`.
    #[arg(long, value_name = "ID", requires = "service")]
    module: Option<String>,
    /// Name of the task.
    #[arg(long, requires = "service")]
    name: Option<String>,
    /// CPU time that the task needs on a core of speed 1, such as 3s.
    #[arg(long, value_name = "TIME", requires = "service")]
    work: Option<String>,
    /// Maximum running time, such as 10s. A task that takes longer fails.
    #[arg(long, value_name = "TIME", requires = "service")]
    time: Option<String>,
    /// Maximum memory of a WebAssembly module, such as 64MiB.
    #[arg(long, value_name = "SIZE", requires = "service")]
    memory: Option<String>,
    /// Maximum number of instructions of a WebAssembly module.
    #[arg(long, value_name = "NUMBER", requires = "service")]
    fuel: Option<u64>,
    /// Maximum size of the answer, such as 4KiB.
    #[arg(long, value_name = "SIZE", requires = "service")]
    output: Option<String>,
    /// Number of cores that the task occupies at its worker.
    #[arg(long, value_name = "NUMBER", requires = "service")]
    cores: Option<u32>,
    /// Memory that the task occupies at its worker, such as 1GiB.
    #[arg(long, value_name = "SIZE", requires = "service")]
    ram: Option<String>,
    /// A tag that the worker must have. Repeat the option for more tags.
    #[arg(long = "tag", value_name = "TAG", requires = "service")]
    tags: Vec<String>,
    /// Policy by which the hub accepts an answer. Default: the policy of the cluster.
    #[arg(long, value_name = "POLICY", requires = "service")]
    validation: Option<String>,
    /// Number of workers that compute the task.
    #[arg(long, value_name = "NUMBER", requires = "service")]
    overlap: Option<u32>,
    /// Priority of the task. Higher numbers run first.
    #[arg(long, value_name = "NUMBER", requires = "service")]
    priority: Option<u32>,
    /// Number of retries after a failed attempt.
    #[arg(long, value_name = "NUMBER", requires = "service")]
    retries: Option<u32>,
}

impl One {
    fn json(&self) -> Value {
        let limits = [
            ("time", self.time.clone().map(Value::from)),
            ("memory", self.memory.clone().map(Value::from)),
            ("fuel", self.fuel.map(Value::from)),
            ("output", self.output.clone().map(Value::from)),
        ];
        let limits = said(limits);
        let keys = [
            ("service", self.service.clone().map(Value::from)),
            ("argument", self.argument.clone().map(Value::from)),
            ("module", self.module.clone().map(Value::from)),
            ("name", self.name.clone().map(Value::from)),
            ("work", self.work.clone().map(Value::from)),
            ("limits", (!limits.is_empty()).then(|| limits.into())),
            ("cores", self.cores.map(Value::from)),
            ("ram", self.ram.clone().map(Value::from)),
            ("tags", (!self.tags.is_empty()).then(|| json!(self.tags))),
            ("validation", self.validation.clone().map(Value::from)),
            ("overlap", self.overlap.map(Value::from)),
            ("priority", self.priority.map(Value::from)),
            ("retries", self.retries.map(Value::from)),
        ];
        said(keys).into()
    }
}

/// The keys that have a value.
fn said<const N: usize>(keys: [(&str, Option<Value>); N]) -> Map<String, Value> {
    keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}

impl Submit {
    pub(super) fn execute(&self) -> Done {
        let body = match (&self.file, &self.workflow) {
            (Some(file), _) => text(file)?,
            (None, Some(file)) => workflow::tasks(&text(file)?, self.scale)
                .with_context(|| format!("cannot convert the workflow {} to tasks", file.display()))?
                .to_string(),
            (None, None) => self.one.json().to_string(),
        };
        let mut hubs = Nodes::new(&self.hubs)?;
        let path = format!("/api/v1/tasks?user={}", self.user);
        let (key, headers) =
            (self.key.clone().unwrap_or_else(random), [("Content-Type", "application/json")]);
        let answer = hubs.change_once(&key, Method::POST, &path, &headers, body.as_bytes())?.json()?;
        let (Some(first), Some(count)) = (answer["first"].as_u64(), answer["count"].as_u64()) else {
            anyhow::bail!(
                "the answer of {} has no task numbers: check that the address is that of a hub",
                hubs.base()
            );
        };
        let last = first.saturating_add(count.saturating_sub(1));
        match (self.wait, count) {
            (true, 1) => wait_for_one(&mut hubs, first),
            (true, _) => wait_for_all(&mut hubs, first, last),
            (false, 1) => print(&format!("{first}\n")).map(|()| Verdict::Holds),
            (false, _) => print(&format!("{first} to {last}\n")).map(|()| Verdict::Holds),
        }
    }
}

fn text(file: &Path) -> anyhow::Result<String> {
    if file == Path::new("-") {
        let mut text = String::new();
        std::io::stdin().lock().read_to_string(&mut text).context("cannot read standard input")?;
        return Ok(text);
    }
    std::fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))
}

fn wait_for_one(hubs: &mut Nodes, task: u64) -> Done {
    let status = ended(hubs, task)?;
    match status["answer"].as_str().or(status["answer_base64"].as_str()) {
        Some(answer) => {
            print(&format!("{}\n", plain(answer)))?;
            Ok(Verdict::Holds)
        }
        None => {
            print(&show::line(&status))?;
            Ok(if status["stage"] == "validated" { Verdict::Holds } else { Verdict::Violated })
        }
    }
}

fn wait_for_all(hubs: &mut Nodes, first: u64, last: u64) -> Done {
    let mut verdict = Verdict::Holds;
    for task in first..=last {
        let status = ended(hubs, task)?;
        print(&show::line(&status))?;
        if status["stage"] != "validated" {
            verdict = Verdict::Violated;
        }
    }
    Ok(verdict)
}

//! `seedbed task submit`: tasks from the command line, from a file, or from a published workflow.

use std::collections::BTreeSet;
use std::io::{IsTerminal, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::{ArgGroup, Args};
use data_encoding::BASE64;
use seedbed_contract::settings::nearest;
use seedbed_core_tasks::call::{ARGUMENT_BYTES_MAX, Service};
use seedbed_core_tasks::program::{LACKS_PREFIX, TAG_PREFIX, values_tag};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::plain;
use seedbed_real::commands::nodes::{Nodes, random};
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::{Map, Value, json};

use super::array::{self, Element, LINE};
use super::wait::{Accepted, Waiter, note, warn};
use super::{Endpoints, show, workflow};
use crate::programs::INDEX;

/// The longest file of `--each-line`, in bytes.
const LINES_BYTES_MAX: usize = 8 << 20;
/// Maximum number of bytes of its line that the name of a task has.
const LINE_IN_NAME_MAX: usize = 255;

#[derive(Args, Debug)]
#[command(
    group(ArgGroup::new("what").required(true).args(["program", "file", "workflow"])),
    after_help = "Examples:
  seedbed task submit --program sha256 --argument 'some text' --wait
  seedbed task submit --program primes --argument '1000 2000' --overlap 3 --validation quorum
  seedbed task submit --program wasm --module $ID --argument abc --time 2s --memory 16MiB --wait
  seedbed task submit --program stand-in --work 3s
  seedbed task submit --program encode --value name=holiday --wait
  seedbed task submit --program simulate --array 1-100
  ls in | seedbed task submit --program compress --each-line -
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
    /// Wait until all tasks have ended, even if the hub restarts. Print the answer of a single task, or one line for each of several.
    #[arg(long)]
    wait: bool,
}

/// A task, option by option.
#[derive(Args, Debug)]
struct One {
    /// The program that computes the task: stand-in, sha256, primes, wasm, or one that workers list in their `programs.toml`.
    #[arg(long, value_name = "PROGRAM")]
    program: Option<String>,
    /// Argument for a built-in program, or standard input for a listed one.
    #[arg(long, value_name = "TEXT", requires = "program", allow_hyphen_values = true)]
    argument: Option<String>,
    /// A file with the argument or standard input, or `-` to pass on standard input.
    #[arg(long, value_name = "FILE", requires = "program", conflicts_with = "argument")]
    stdin: Option<PathBuf>,
    /// The text for `{NAME}` in the command of a listed program. Repeat the option for more values.
    #[arg(long = "value", value_name = "NAME=TEXT", requires = "program")]
    values: Vec<String>,
    /// Submit a task for each number of ranges such as 1-100, 0-90:10 or 1,4,7-9. The number is its value `index`.
    #[arg(long, value_name = "RANGES", requires = "program")]
    array: Option<String>,
    /// Submit a task for each line of a file, or of standard input with `-`. The line is its value `line`, and the line's
    /// number its `index`.
    #[arg(long, value_name = "FILE", requires = "program", conflicts_with = "array")]
    each_line: Option<PathBuf>,
    /// With the program `wasm`: the ID of the module to run, as printed by `seedbed task module`.
    #[arg(long, value_name = "ID", requires = "program")]
    module: Option<String>,
    /// Name of the task.
    #[arg(long, requires = "program")]
    name: Option<String>,
    /// CPU time that the task needs on a core of speed 1, such as 3s.
    #[arg(long, value_name = "TIME", requires = "program")]
    work: Option<String>,
    /// Maximum running time, such as 10s. A task that takes longer fails.
    #[arg(long, value_name = "TIME", requires = "program")]
    time: Option<String>,
    /// Maximum memory of a WebAssembly module, such as 64MiB.
    #[arg(long, value_name = "SIZE", requires = "program")]
    memory: Option<String>,
    /// Maximum number of instructions of a WebAssembly module.
    #[arg(long, value_name = "NUMBER", requires = "program")]
    fuel: Option<u64>,
    /// Maximum size of the answer, such as 4KiB.
    #[arg(long, value_name = "SIZE", requires = "program")]
    output: Option<String>,
    /// Number of cores that the task occupies at its worker.
    #[arg(long, value_name = "NUMBER", requires = "program")]
    cores: Option<u32>,
    /// Memory that the task occupies at its worker, such as 1GiB.
    #[arg(long, value_name = "SIZE", requires = "program")]
    ram: Option<String>,
    /// A tag that the worker must have. Repeat the option for more tags.
    #[arg(long = "tag", value_name = "TAG", requires = "program")]
    tags: Vec<String>,
    /// Policy by which the hub accepts an answer. Default: the policy of the cluster, and `none` for a listed program.
    #[arg(long, value_name = "POLICY", requires = "program")]
    validation: Option<String>,
    /// Number of workers that compute the task.
    #[arg(long, value_name = "NUMBER", requires = "program")]
    overlap: Option<u32>,
    /// Priority of the task. Higher numbers run first.
    #[arg(long, value_name = "NUMBER", requires = "program")]
    priority: Option<u32>,
    /// Number of retries after a failed attempt.
    #[arg(long, value_name = "NUMBER", requires = "program")]
    retries: Option<u32>,
}

impl One {
    /// The name of the program, unless it is built in.
    fn listed(&self) -> Option<&str> {
        self.program.as_deref().filter(|name| Service::ALL.iter().all(|service| service.name() != *name))
    }

    /// The task, or those of an array. `has_kinds` says whether a worker declares kinds of values for the program.
    fn tasks(&self, has_kinds: bool) -> anyhow::Result<Value> {
        let mut task = self.json();
        let is_standard_input = |file: &Option<PathBuf>| file.as_deref() == Some(Path::new("-"));
        ensure!(
            !(is_standard_input(&self.stdin) && is_standard_input(&self.each_line)),
            "only one of --stdin and --each-line can read standard input"
        );
        if let Some(file) = &self.stdin {
            task["argument_base64"] = BASE64.encode(&bytes(file, ARGUMENT_BYTES_MAX)?).into();
        }
        let Some(program) = self.listed() else {
            ensure!(
                self.values.is_empty() && self.array.is_none() && self.each_line.is_none(),
                "--value, --array and --each-line need a program that workers list; a built-in one takes --argument"
            );
            return Ok(task);
        };
        for pair in &self.values {
            let (name, text) =
                pair.split_once('=').with_context(|| format!("--value {pair}: expected NAME=TEXT"))?;
            set_value(&mut task, name, text)?;
        }
        let elements = match (&self.array, &self.each_line) {
            (Some(ranges), _) => array::of_ranges(ranges)?,
            (None, Some(file)) => array::of_lines(&bytes(file, LINES_BYTES_MAX)?, has_kinds)
                .with_context(|| format!("cannot make tasks of {}", file.display()))?,
            (None, None) => return Ok(task),
        };
        let name = self.name.as_deref().unwrap_or(program);
        elements.iter().map(|element| element_task(task.clone(), name, element)).collect()
    }

    fn json(&self) -> Value {
        let limits = [
            ("time", self.time.clone().map(Value::from)),
            ("memory", self.memory.clone().map(Value::from)),
            ("fuel", self.fuel.map(Value::from)),
            ("output", self.output.clone().map(Value::from)),
        ];
        let limits = said(limits);
        let keys = [
            (
                if self.listed().is_some() { "program" } else { "service" },
                self.program.clone().map(Value::from),
            ),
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

/// One task of an array.
fn element_task(mut task: Value, name: &str, element: &Element) -> anyhow::Result<Value> {
    let index = element.index.to_string();
    set_value(&mut task, INDEX, &index)?;
    task["name"] = format!("{name}[{index}]").into();
    if let Some(line) = &element.line {
        set_value(&mut task, LINE, line)?;
        task["name"] =
            format!("{name}[{index}]:{}", &line[..line.floor_char_boundary(LINE_IN_NAME_MAX)]).into();
    }
    Ok(task)
}

fn set_value(task: &mut Value, name: &str, text: &str) -> anyhow::Result<()> {
    let value = &mut task["values"][name];
    ensure!(value.is_null(), "the value `{name}` is given twice");
    *value = text.into();
    Ok(())
}

/// Refuses a program that no worker lists, which is most likely misspelt. While a worker is away, nobody can tell.
fn check_listed(workers: &[Value], program: &str) -> anyhow::Result<()> {
    let mut known: BTreeSet<&str> =
        workers.iter().flat_map(|worker| show::tags(worker, TAG_PREFIX)).collect();
    if known.contains(program) || workers.is_empty() {
        return Ok(());
    }
    if workers.iter().any(|worker| worker["is_there"] == false) {
        note(&format!("no connected worker offers the program `{program}`, so its tasks wait"));
        return Ok(());
    }
    ensure!(
        !has_tag(workers, &format!("{LACKS_PREFIX}{program}")),
        "no worker can start the program `{program}`: the logs of their nodes say why"
    );
    known.extend(Service::ALL.iter().map(|service| service.name()));
    let meant = nearest(program, known.iter().copied());
    let meant = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
    let known = Vec::from_iter(known).join("`, `");
    anyhow::bail!(plain(&format!(
        "no worker lists the program `{program}`: expected one of `{known}`{meant}"
    )))
}

fn has_tag(workers: &[Value], tag: &str) -> bool {
    workers.iter().flat_map(|worker| show::tags(worker, "")).any(|own| own == tag)
}

/// The keys that have a value.
fn said<const N: usize>(keys: [(&str, Option<Value>); N]) -> Map<String, Value> {
    keys.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect()
}

impl Submit {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let mut has_kinds = false;
        if let Some(program) = self.one.listed() {
            let answer = hubs.get("/api/v1/workers")?;
            let workers = answer["workers"].as_array().map_or(&[][..], Vec::as_slice);
            check_listed(workers, program)?;
            has_kinds = has_tag(workers, &values_tag(program));
        }
        let body = match (&self.file, &self.workflow) {
            (Some(file), _) => text(file)?,
            (None, Some(file)) => workflow::tasks(&text(file)?, self.scale)
                .with_context(|| format!("cannot convert the workflow {} to tasks", file.display()))?
                .to_string(),
            (None, None) => self.one.tasks(has_kinds)?.to_string(),
        };
        let path = format!("/api/v1/tasks?user={}", self.user);
        let (key, headers) =
            (self.key.clone().unwrap_or_else(random), [("Content-Type", "application/json")]);
        let answer = hubs.change_once(&key, Method::POST, &path, &headers, body.as_bytes())?.json()?;
        let accepted = Accepted::of(answer, &hubs)?;
        match (self.wait, accepted.count) {
            (true, 1) => wait_for_one(Waiter::new(&mut hubs), accepted.first, self.one.listed().is_some()),
            (true, _) => {
                accepted.announce();
                Waiter::new(&mut hubs).print_ends(&accepted.numbers().collect())
            }
            (false, _) => print(&format!("{accepted}\n")).map(|()| Verdict::Holds),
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

/// The content of a file, or of standard input for `-`.
fn bytes(file: &Path, most: usize) -> anyhow::Result<Vec<u8>> {
    let read = || {
        let source: Box<dyn Read> = if file == Path::new("-") {
            Box::new(std::io::stdin())
        } else {
            Box::new(std::fs::File::open(file)?)
        };
        let mut bytes = Vec::new();
        source.take(most as u64 + 1).read_to_end(&mut bytes).map(|_| bytes)
    };
    let bytes = read().with_context(|| format!("cannot read {}", file.display()))?;
    ensure!(bytes.len() <= most, "{} is too long: expected at most {} KiB", file.display(), most >> 10);
    Ok(bytes)
}

/// Prints the answer. That of a listed program keeps its lines on a terminal, and all its bytes elsewhere.
fn wait_for_one(mut waiter: Waiter<'_>, task: u64, has_lines: bool) -> Done {
    waiter.announce(task);
    let status = waiter.ended(task)?;
    if status["stage"] == "validated" {
        warn(task, status["warning"].as_str());
    }
    if has_lines && status["stage"] == "validated" {
        if !std::io::stdout().is_terminal() {
            let answer =
                waiter.read(|hubs| hubs.ask(|hub| hub.download(&format!("/api/v1/tasks/{task}/result"))))?;
            std::io::stdout()
                .lock()
                .write_all(&answer)
                .context("cannot write the answer to standard output")?;
            return Ok(Verdict::Holds);
        }
        if status["answer_base64"].is_string() {
            print(&format!("the answer is not text: `seedbed task result {task} --out FILE` saves it\n"))?;
            return Ok(Verdict::Holds);
        }
    }
    match status["answer"].as_str().or(status["answer_base64"].as_str()) {
        Some(answer) if has_lines => {
            let line = |line: &str| line.split('\t').map(plain).collect::<Vec<_>>().join("\t") + "\n";
            print(&answer.lines().map(line).collect::<String>())?;
            Ok(Verdict::Holds)
        }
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

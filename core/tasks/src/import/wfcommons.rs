//! Task graphs of WfCommons: executions of real workflows in WfFormat.

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;
use serde::Deserialize;

use super::early::{self, EarlyTask};
use super::files::{Listed, Listing, at, bytes, cores, nanos};
use super::{ImportError, Workflow, excerpt, shortened};
use crate::dag::TaskGraph;

/// The supported versions of the format. Up to 1.4, tasks hold their own files and run times.
pub const SCHEMA_VERSIONS: [&str; 7] = ["1.0", "1.1", "1.2", "1.3", "1.4", "1.5", "1.6"];

#[derive(Deserialize)]
struct Document {
    #[serde(rename = "schemaVersion")]
    schema_version: String,
    workflow: Content,
}

#[derive(Deserialize)]
struct Content {
    specification: Option<Specification>,
    execution: Option<Execution>,
    #[serde(alias = "jobs")]
    tasks: Option<Vec<EarlyTask>>,
}

#[derive(Deserialize)]
struct Specification {
    tasks: Vec<TaskSpecification>,
    #[serde(default)]
    files: Vec<File>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TaskSpecification {
    id: String,
    parents: Vec<String>,
    children: Vec<String>,
    #[serde(default)]
    input_files: Vec<String>,
    #[serde(default)]
    output_files: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct File {
    id: String,
    size_in_bytes: u64,
}

#[derive(Deserialize)]
struct Execution {
    tasks: Vec<TaskExecution>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TaskExecution {
    id: String,
    runtime_in_seconds: f64,
    core_count: Option<f64>,
    memory_in_bytes: Option<f64>,
}

const TASKS: &str = "workflow.specification.tasks";
const FILES: &str = "workflow.specification.files";
const EXECUTED: &str = "workflow.execution.tasks";

/// Reads the graph of a workflow in WfFormat 1.0 to 1.6: see [`workflow`](super::workflow()).
///
/// # Errors
/// The first mistake: by line and column if the text is not such a document, otherwise by its path.
pub fn wfcommons(text: &str) -> Result<TaskGraph, ImportError> {
    read(text).map(|workflow| workflow.graph)
}

/// Reads a workflow in WfFormat. The name of a task is its `id`, and its work is its `runtimeInSeconds`, to the
/// nanosecond. There is an edge from each parent to each child, even if only one of the two lists the other.
pub(super) fn read(text: &str) -> Result<Workflow, ImportError> {
    let document: Document = serde_json::from_str(text).map_err(|error| syntax(&error))?;
    if !SCHEMA_VERSIONS.contains(&document.schema_version.as_str()) {
        let [first, .., last] = SCHEMA_VERSIONS;
        let problem = format!("{}, expected `{first}` to `{last}`", excerpt(&document.schema_version));
        return Err(ImportError::json("schemaVersion", problem));
    }
    match document.workflow {
        Content { specification: Some(specification), execution, .. } => specified(specification, execution),
        Content { tasks: Some(tasks), .. } => early::read(tasks),
        _ => Err(ImportError::json("workflow", "there is neither `specification` nor `tasks`")),
    }
}

fn specified(specification: Specification, execution: Option<Execution>) -> Result<Workflow, ImportError> {
    let Specification { tasks: specified, files } = specification;
    let ids = index(specified.iter().map(|task| task.id.as_str()), TASKS)?;
    let executed = executed(execution, &specified, &ids)?;
    let file_ids = index(files.iter().map(|file| file.id.as_str()), FILES)?;
    let (mut tasks, mut pairs) = (Vec::new(), Vec::new());
    for (place, (task, Executed { work, cores, memory })) in specified.iter().zip(executed).enumerate() {
        let find = |key, names| places(names, &ids, TASKS, place, key);
        pairs.extend(find("parents", &task.parents)?.into_iter().map(|parent| (parent, place)));
        pairs.extend(find("children", &task.children)?.into_iter().map(|child| (place, child)));
        let find = |key, names| places(names, &file_ids, FILES, place, key);
        let (inputs, outputs) =
            (find("inputFiles", &task.input_files)?, find("outputFiles", &task.output_files)?);
        tasks.push(Listed { name: task.id.clone(), work, cores, memory, inputs, outputs });
    }
    let sizes = files.iter().map(|file| file.size_in_bytes).collect();
    Listing { tasks, pairs, sizes, place: TASKS }.assemble()
}

fn syntax(error: &serde_json::Error) -> ImportError {
    let problem = error.to_string();
    let place = format!(" at line {} column {}", error.line(), error.column());
    let problem = problem.strip_suffix(&place).unwrap_or(&problem);
    // The message may quote a word of the document, of any length.
    ImportError::text(error.line(), error.column(), shortened(problem))
}

/// The index of each item, by its `id`.
fn index<'a>(
    ids: impl Iterator<Item = &'a str>,
    path: &str,
) -> Result<OrderedMap<&'a str, usize>, ImportError> {
    let mut places = OrderedMap::new();
    for (place, id) in ids.enumerate() {
        if let Some(first) = places.insert(id, place) {
            let problem = format!("{} is the id of {path}[{first}] already, expected another", excerpt(id));
            return Err(ImportError::json(format!("{path}[{place}].id"), problem));
        }
    }
    Ok(places)
}

/// What a task needed when it was executed.
#[derive(Clone)]
struct Executed {
    work: Duration,
    cores: Option<u32>,
    memory: Option<Bytes>,
}

/// What each task needed.
fn executed(
    execution: Option<Execution>,
    specified: &[TaskSpecification],
    ids: &OrderedMap<&str, usize>,
) -> Result<Vec<Executed>, ImportError> {
    let executed = execution.map(|execution| execution.tasks).unwrap_or_default();
    let mut found = vec![None; specified.len()];
    for (place, task) in executed.iter().enumerate() {
        let wrong = |key, problem| ImportError::json(format!("{EXECUTED}[{place}].{key}"), problem);
        let Some(&index) = ids.get(task.id.as_str()) else {
            return Err(wrong("id", format!("{}, expected the id of one of {TASKS}", excerpt(&task.id))));
        };
        let Some(work) = nanos(task.runtime_in_seconds) else {
            let problem = format!("{}, expected seconds, at least 0", task.runtime_in_seconds);
            return Err(wrong("runtimeInSeconds", problem));
        };
        let (cores, memory) = (task.core_count.and_then(cores), task.memory_in_bytes.and_then(bytes));
        let needs = Executed { work, cores, memory };
        if found[index].replace(needs).is_some() {
            return Err(wrong("id", format!("{} comes twice, expected once", excerpt(&task.id))));
        }
    }
    if let Some(task) = found.iter().position(Option::is_none) {
        let problem =
            format!("there is no runtime of {}, expected one of each task", excerpt(&specified[task].id));
        return Err(ImportError::json(EXECUTED, problem));
    }
    Ok(found.into_iter().flatten().collect())
}

/// The indexes of the items that a task names.
fn places(
    names: &[String],
    ids: &OrderedMap<&str, usize>,
    listed: &str,
    task: usize,
    key: &str,
) -> Result<Vec<usize>, ImportError> {
    let find = |(nth, name): (usize, &String)| {
        ids.get(name.as_str()).copied().ok_or_else(|| {
            let problem = format!("{}, expected the id of one of {listed}", excerpt(name));
            ImportError::json(format!("{}.{key}[{nth}]", at(TASKS, task)), problem)
        })
    };
    names.iter().enumerate().map(find).collect()
}

//! Reads published workloads from text: workflows, task graphs, and logs and tables of jobs.
//!
//! The texts come from outside, so every mistake in them is an error that states its place and the expected
//! form. Reading takes memory and time in proportion to the text; the caller must limit its length.

mod braun;
mod dax;
mod dot;
mod early;
mod files;
pub(crate) mod jobs;
mod sheet;
mod stg;
mod table;
mod wfcommons;

#[cfg(test)]
mod tests;

use seedbed_contract::Duration;
use seedbed_contract::distribution::Reading;
use seedbed_contract::import::{excerpt, shortened, text};
use seedbed_contract::settings::Bytes;

use crate::dag::TaskGraph;
use crate::hub::data::files::Files;

pub(crate) use braun::MatrixKeys;
pub use files::COMPARISONS_MAX;
pub use seedbed_contract::import::{ARRIVALS_MAX, Arrival, ImportError, swf};
pub use stg::stg;
pub use table::times;
pub(crate) use table::{independent_tasks, times_with_reading};
pub use wfcommons::{SCHEMA_VERSIONS, wfcommons};

/// A published workflow.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Workflow {
    /// The tasks and their dependencies.
    pub graph: TaskGraph,
    /// What each task needs, by its index.
    pub needs: Vec<TaskNeeds>,
    /// Empty if its format names no files.
    pub(crate) files: Files,
    /// For each task, the size of the files that it writes and no other task reads. Empty likewise.
    pub(crate) outputs: Vec<Bytes>,
    /// What may have been read otherwise than its author meant.
    doubts: Vec<String>,
}

/// What a task of a published workflow needs besides time.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct TaskNeeds {
    /// The number of cores.
    pub cores: Option<u32>,
    /// The memory that it used.
    pub memory: Option<Bytes>,
    /// The size of the files that it reads and that no task writes.
    pub input: Bytes,
}

impl From<TaskGraph> for Workflow {
    /// A workflow whose tasks need nothing but time.
    fn from(graph: TaskGraph) -> Self {
        let needs = vec![TaskNeeds::default(); graph.len()];
        Self { graph, needs, files: Files::default(), outputs: Vec::new(), doubts: Vec::new() }
    }
}

/// Reads a workflow. Its beginning tells the format:
///
/// | begins with | format |
/// |---|---|
/// | `{` | WfFormat of WfCommons, versions 1.0 to 1.6 |
/// | `<` | DAX of Pegasus, with run times |
/// | `digraph` | DOT, as daggen writes it |
/// | a number alone on its line | Standard Task Graph Set |
/// | other cells | a table of dependencies: CSV |
///
/// `unit` is the length of a time unit in the formats without seconds: all but the first two. In DAX, negative run times and sizes
/// count as 0.
///
/// # Errors
/// The first mistake and its place.
pub fn workflow(text: &str, unit: Duration) -> Result<Workflow, ImportError> {
    workflow_with_reading(text, unit).map(|(workflow, _)| workflow)
}

/// The same, with the way in which it was read.
pub(crate) fn workflow_with_reading(text: &str, unit: Duration) -> Result<(Workflow, Reading), ImportError> {
    let begins = |with: &str| text.trim_start().starts_with(with);
    let first = text::lines(text, '#').next();
    let (workflow, form) = if begins("{") {
        (wfcommons::read(text)?, "WfCommons")
    } else if begins("<") {
        (dax::read(text)?, "DAX")
    } else if ["digraph", "strict", "/*", "//"].into_iter().any(begins)
        || seedbed_contract::import::dot::is_dot(text)
    {
        (dot::read(text, unit)?, "DOT")
    } else if first.is_some_and(|line| line.words().count() > 1 || line.has([',', ';', '\t'])) {
        (table::dependencies(text, unit)?, "table of dependencies")
    } else {
        (stg(text, unit)?.into(), "Standard Task Graph Set")
    };
    let mut reading = Reading::new(form, workflow.graph.len(), "task")
        .with_remark(format!("{} dependencies", workflow.graph.edges().count()))
        .with_first_rows(workflow.graph.tasks().map(|task| format!("{:?} takes {}", task.name, task.work)));
    reading.doubts.clone_from(&workflow.doubts);
    Ok((workflow, reading))
}

//! Puts the graph of a published workflow together from its tasks, their files and their dependencies.

use seedbed_contract::Duration;
use seedbed_contract::settings::Bytes;
use seedbed_sort::ColdSort;

use super::{ImportError, TaskNeeds, Workflow};
use crate::dag::{Edge, Task, TaskGraph};
use crate::hub::CORES_MAX;

/// The maximum number of comparisons between files of tasks. The tasks of real workflows have few files each.
pub const COMPARISONS_MAX: usize = 1 << 26;

/// A task as a workflow lists it.
#[derive(Debug, Default)]
pub(super) struct Listed {
    pub(super) name: String,
    pub(super) work: Duration,
    pub(super) cores: Option<u32>,
    pub(super) memory: Option<Bytes>,
    /// The indexes of the files that the task reads and writes.
    pub(super) inputs: Vec<usize>,
    pub(super) outputs: Vec<usize>,
}

/// The tasks and files of a workflow.
pub(super) struct Listing<'a> {
    pub(super) tasks: Vec<Listed>,
    /// The dependencies, as indexes: the task that comes first, and the one that needs it.
    pub(super) pairs: Vec<(usize, usize)>,
    /// The sizes of the files, in bytes.
    pub(super) sizes: Vec<u64>,
    /// The place of all tasks in the text, for messages.
    pub(super) place: &'a str,
}

impl Listing<'_> {
    /// The workflow. The data of an edge are the files that the first task writes and the second one reads. Files that
    /// no task writes come from outside.
    pub(super) fn assemble(mut self) -> Result<Workflow, ImportError> {
        for task in &mut self.tasks {
            for files in [&mut task.inputs, &mut task.outputs] {
                files.cold_sort();
                files.dedup();
            }
        }
        self.pairs.cold_sort();
        self.pairs.dedup();
        let comparisons: usize = self.pairs.iter().map(|(from, to)| self.files(*from, *to).0.len()).sum();
        if comparisons > COMPARISONS_MAX {
            let problem = format!("{comparisons} files to compare, expected at most {COMPARISONS_MAX}");
            return Err(ImportError::json(self.place, problem));
        }
        let edge = |(from, to): &(usize, usize)| {
            let data = self.between(*from, *to)?;
            Ok(Edge { from: *from as u32, to: *to as u32, data })
        };
        let edges = self.pairs.iter().map(edge).collect::<Result<_, ImportError>>()?;
        let needs = self.needs()?;
        let tasks = self.tasks.into_iter().map(|task| Task { name: task.name, work: task.work }).collect();
        let graph = TaskGraph::new(tasks, edges).map_err(|error| {
            let place = error.task().map_or_else(|| self.place.to_owned(), |task| at(self.place, task));
            ImportError::json(place, error.to_string())
        })?;
        Ok(Workflow { graph, needs })
    }

    /// The files that one task writes and the files that another reads, the shorter list first.
    fn files(&self, from: usize, to: usize) -> (&[usize], &[usize]) {
        let (given, taken) = (self.tasks[from].outputs.as_slice(), self.tasks[to].inputs.as_slice());
        if given.len() < taken.len() { (given, taken) } else { (taken, given) }
    }

    /// The amount of data that one task passes on to another.
    fn between(&self, from: usize, to: usize) -> Result<Bytes, ImportError> {
        let (few, many) = self.files(from, to);
        self.sum(to, few.iter().filter(|file| many.binary_search(file).is_ok()))
    }

    fn needs(&self) -> Result<Vec<TaskNeeds>, ImportError> {
        let mut writers = vec![0_usize; self.sizes.len()];
        for file in self.tasks.iter().flat_map(|task| &task.outputs) {
            writers[*file] += 1;
        }
        let needs = |(place, task): (usize, &Listed)| {
            // A file that only its reader writes must have been there before.
            let is_from_outside =
                |file: &&usize| writers[**file] == usize::from(task.outputs.binary_search(file).is_ok());
            let input = self.sum(place, task.inputs.iter().filter(is_from_outside))?;
            Ok(TaskNeeds { cores: task.cores, memory: task.memory, input })
        };
        self.tasks.iter().enumerate().map(needs).collect()
    }

    fn sum<'a>(&self, task: usize, files: impl Iterator<Item = &'a usize>) -> Result<Bytes, ImportError> {
        let sum = files.map(|file| self.sizes[*file]).try_fold(0_u64, u64::checked_add).map(Bytes);
        sum.ok_or_else(|| {
            let problem = "the files together are larger than can be counted, expected less than 16 EiB";
            ImportError::json(at(self.place, task), problem)
        })
    }
}

/// The place of one of several items.
pub(super) fn at(place: &str, index: usize) -> String {
    format!("{place}[{index}]")
}

/// Seconds, rounded to the nearest nanosecond; none if the number is negative, not a number, or too large.
pub(super) fn nanos(seconds: f64) -> Option<Duration> {
    let nanos = (seconds * 1e9).round();
    // The bound is a power of two, so it is exact as a floating-point number.
    (0.0..u64::MAX as f64).contains(&nanos).then_some(Duration::from_nanos(nanos as u64))
}

/// A number of cores, rounded up; none if it is not at least one.
pub(super) fn cores(count: f64) -> Option<u32> {
    (count > 0.0).then(|| count.ceil().min(f64::from(CORES_MAX)) as u32)
}

/// A number of bytes; none if it is not positive.
pub(super) fn bytes(count: f64) -> Option<Bytes> {
    (count > 0.0).then_some(Bytes(count as u64))
}

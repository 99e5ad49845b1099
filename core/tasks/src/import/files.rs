//! Puts the graph of a published workflow together from its tasks, their files and their dependencies.

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::Bytes;
use seedbed_sort::ColdSort;

use super::{ImportError, TaskNeeds, Workflow};
use crate::dag::{Edge, Task, TaskGraph};
use crate::hub::CORES_MAX;
use crate::hub::data::files::{File, Files};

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
        let (needs, files, outputs) = (self.needs()?, self.named_files(), self.outputs()?);
        let tasks = self.tasks.into_iter().map(|task| Task { name: task.name, work: task.work }).collect();
        let graph = TaskGraph::new(tasks, edges).map_err(|error| {
            let place = error.task().map_or_else(|| self.place.to_owned(), |task| at(self.place, task));
            ImportError::json(place, error.to_string())
        })?;
        Ok(Workflow { graph, needs, files, outputs, doubts: Vec::new() })
    }

    /// The files that one task writes and the files that another reads, the shorter list first.
    fn files(&self, from: usize, to: usize) -> (&[usize], &[usize]) {
        let (given, taken) = (self.tasks[from].outputs.as_slice(), self.tasks[to].inputs.as_slice());
        if given.len() < taken.len() { (given, taken) } else { (taken, given) }
    }

    /// The files that one task passes on to another.
    fn passed_on(&self, from: usize, to: usize) -> impl Iterator<Item = &usize> {
        let (few, many) = self.files(from, to);
        few.iter().filter(|file| many.binary_search(file).is_ok())
    }

    /// The amount of data that one task passes on to another.
    fn between(&self, from: usize, to: usize) -> Result<Bytes, ImportError> {
        self.sum(to, self.passed_on(from, to))
    }

    /// For each task, those of its `own` files that no other task has among its `opposite` ones.
    fn unmatched(&self, own: fn(&Listed) -> &[usize], opposite: fn(&Listed) -> &[usize]) -> Vec<Vec<usize>> {
        let mut matches = vec![0_usize; self.sizes.len()];
        for file in self.tasks.iter().flat_map(opposite) {
            matches[*file] += 1;
        }
        let of_task = |task: &Listed| {
            let is_unmatched =
                |file: &usize| matches[*file] == usize::from(opposite(task).binary_search(file).is_ok());
            own(task).iter().copied().filter(is_unmatched).collect()
        };
        self.tasks.iter().map(of_task).collect()
    }

    /// The files that each task reads from outside. One that only its reader writes must have been there before.
    fn outside_files(&self) -> Vec<Vec<usize>> {
        self.unmatched(|task| &task.inputs, |task| &task.outputs)
    }

    fn needs(&self) -> Result<Vec<TaskNeeds>, ImportError> {
        let needs = |(place, (task, inputs)): (usize, (&Listed, Vec<usize>))| {
            Ok(TaskNeeds { cores: task.cores, memory: task.memory, input: self.sum(place, inputs.iter())? })
        };
        self.tasks.iter().zip(self.outside_files()).enumerate().map(needs).collect()
    }

    /// For each task, the size of the files that it writes and that no other task reads.
    fn outputs(&self) -> Result<Vec<Bytes>, ImportError> {
        let unread = self.unmatched(|task| &task.outputs, |task| &task.inputs);
        unread.iter().enumerate().map(|(place, files)| self.sum(place, files.iter())).collect()
    }

    /// The files that tasks read, without empty ones. Each writer of a name makes a file of its own.
    fn named_files(&self) -> Files {
        let mut files = Files { all: Vec::new(), reads: vec![Vec::new(); self.tasks.len()] };
        let mut positions: OrderedMap<(Option<usize>, usize), u32> = OrderedMap::new();
        let outside = self.outside_files().into_iter().enumerate();
        let outside =
            outside.flat_map(|(reader, names)| names.into_iter().map(move |name| (None, name, reader)));
        let written = self
            .pairs
            .iter()
            .flat_map(|&(from, to)| self.passed_on(from, to).map(move |name| (Some(from), *name, to)));
        for (writer, name, reader) in outside.chain(written).filter(|(_, name, _)| self.sizes[*name] > 0) {
            let position = positions.entry((writer, name)).or_insert_with(|| {
                files.all.push(File { writer: writer.map(|writer| writer as u32), bytes: self.sizes[name] });
                files.all.len() as u32 - 1
            });
            files.reads[reader].push(*position);
        }
        files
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

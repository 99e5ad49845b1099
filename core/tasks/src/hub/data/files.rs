//! The named files of a submission. If two tasks write the same name, those are two different files.

use serde::{Deserialize, Serialize};

use crate::hub::state::jobs::InputHolders;

/// The inputs of a simulated submission: the nodes that have them from the start, and the files that they consist of.
#[derive(Clone, Debug, Default, Eq, Hash, PartialEq)]
pub struct Inputs {
    pub(crate) holders: InputHolders,
    /// Whether the node that receives the command becomes the origin of its tasks.
    pub(crate) awaits_origin: bool,
    pub(crate) files: Option<Files>,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct Files {
    pub(crate) all: Vec<File>,
    /// For each task, the positions in `all` of the files that it reads.
    pub(crate) reads: Vec<Vec<u32>>,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct File {
    /// The position of the task that writes the file. `None` for an external file, which is part of its readers' input.
    pub(crate) writer: Option<u32>,
    pub(crate) bytes: u64,
}

impl Files {
    /// Whether these can be the files of this number of tasks. A script can submit any.
    pub(in crate::hub) fn fit(&self, tasks: usize) -> bool {
        self.reads.len() == tasks
            && self.reads.iter().flatten().all(|file| (*file as usize) < self.all.len())
            && self.all.iter().filter_map(|file| file.writer).all(|writer| (writer as usize) < tasks)
    }

    /// The files that a task reads, each with its position.
    pub(super) fn read_by(&self, task: usize) -> impl Iterator<Item = (u32, File)> {
        self.reads[task].iter().map(|position| (*position, self.all[*position as usize]))
    }
}

//! The named files of a submission. If two tasks write the same name, those are two different files.

use seedbed_contract::Duration;
use serde::{Deserialize, Serialize};

use crate::hub::Profile;

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Files {
    pub(crate) all: Vec<File>,
    /// For each task, the positions in `all` of the files that it reads.
    pub(crate) reads: Vec<Vec<u32>>,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct File {
    /// The position of the task that writes the file. `None` for an external file, which is part of its readers' input.
    pub(crate) writer: Option<u32>,
    pub(crate) bytes: u64,
}

impl Files {
    /// Encodes the files as an extra profile after that of the [input holders](crate::hub::state::jobs::InputHolders), because commands
    /// and events are frozen. Each time in that profile holds one byte of the encoding.
    pub(crate) fn append_to(&self, profiles: &mut Vec<Profile>) {
        let bytes = postcard::to_allocvec(self).expect("files have an encoding");
        let times = bytes.into_iter().map(|byte| Duration::from_nanos(byte.into())).collect();
        profiles.resize(self.reads.len() + 1, Profile::default());
        profiles.push(Profile { times, ..Profile::default() });
    }

    /// Decodes the files that [`append_to`](Self::append_to) has encoded, and validates them, because a script can submit any profiles.
    pub(in crate::hub) fn from_profiles(profiles: &[Profile], tasks: usize) -> Option<Self> {
        let bytes: Vec<u8> =
            profiles.get(tasks + 1)?.times.iter().map(|time| time.as_nanos() as u8).collect();
        let files: Self = postcard::from_bytes(&bytes).ok()?;
        let is_sound = files.reads.len() == tasks
            && files.reads.iter().flatten().all(|file| (*file as usize) < files.all.len())
            && files.all.iter().filter_map(|file| file.writer).all(|writer| (writer as usize) < tasks);
        is_sound.then_some(files)
    }

    /// The files that a task reads, each with its position.
    pub(super) fn read_by(&self, task: usize) -> impl Iterator<Item = (u32, File)> {
        self.reads[task].iter().map(|position| (*position, self.all[*position as usize]))
    }
}

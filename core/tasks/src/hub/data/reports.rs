//! The reports of workers about their data, and their encoding in the log.

use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use crate::hub::{CopyId, Event, TaskId, Transition};
use crate::trust::Identity;

/// The prefix of the tag that says how often the disk of a worker was replaced. The hub removes the tag.
pub(crate) const DISK_TAG: &str = "seedbed:replaced-disks:";
/// The copy id that marks an [`Event::Dropped`] as a data report. No real copy has it.
const MARKER: CopyId = CopyId(u64::MAX - 1);

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) enum DataReport {
    /// The worker has received a file of the job that begins with this task.
    Received { job: TaskId, file: u32 },
    /// The input of this offloaded copy has arrived. A worker reports distinct times, which give the order of its queue.
    Uploaded(CopyId, Time),
    /// This copy lacks data that no registered worker has.
    Starved(CopyId),
    /// The worker's disk has been replaced this many times. If the count has grown, the worker has lost all its data.
    ReplacedDisks(u64),
}

impl DataReport {
    /// Encodes the report as three numbers, which distinguish it from all other reports of its worker.
    pub(crate) fn encode(self) -> [u64; 3] {
        match self {
            Self::Received { job, file } => [0, job.0, file.into()],
            Self::Uploaded(copy, at) => [1, copy.0, at.0],
            Self::Starved(copy) => [2, copy.0, 0],
            Self::ReplacedDisks(count) => [3, count, 0],
        }
    }

    /// Encodes the report as an [`Event::Dropped`] with pseudo copy ids, because [`Event`] is frozen.
    pub(crate) fn into_event(self, worker: Identity) -> Event {
        Event::Dropped { worker, copies: [MARKER].into_iter().chain(self.encode().map(CopyId)).collect() }
    }

    /// Decodes a report from the copy ids that [`into_event`](Self::into_event) has put into an event.
    pub(in crate::hub) fn from_copies(copies: &[CopyId]) -> Option<Self> {
        match *copies {
            [MARKER, CopyId(0), CopyId(job), CopyId(file)] => {
                Some(Self::Received { job: TaskId(job), file: file as u32 })
            }
            [MARKER, CopyId(1), copy, CopyId(at)] => Some(Self::Uploaded(copy, Time(at))),
            [MARKER, CopyId(2), copy, _] => Some(Self::Starved(copy)),
            [MARKER, CopyId(3), CopyId(count), _] => Some(Self::ReplacedDisks(count)),
            _ => None,
        }
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn apply_data_report(&mut self, who: Identity, report: DataReport) {
        match report {
            DataReport::Received { job, file } => {
                self.state.catalogue.add_receiver(job, file, who);
                self.resume_tasks_with_data();
            }
            DataReport::Uploaded(copy, at) => self.on_upload_done(copy, at),
            DataReport::Starved(copy) => self.on_missing_data(copy),
            DataReport::ReplacedDisks(count) => self.replace_disk(who, count),
        }
    }
}

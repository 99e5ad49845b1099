//! The reports of workers about their data.

use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use crate::hub::{CopyId, TaskId, Transition};
use crate::trust::Identity;

/// What a worker tells the hub about its data.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum DataReport {
    /// The worker has received a file.
    Received {
        /// The first task of the submission.
        job: TaskId,
        /// The position of the file there.
        file: u32,
    },
    /// The input of this offloaded copy has arrived. A worker reports distinct times, which give the order of its queue.
    Uploaded(CopyId, Time),
    /// This copy lacks data that no registered worker has.
    Starved(CopyId),
    /// The worker's disk has been replaced this many times. If the count has grown, the worker has lost all its data.
    ReplacedDisks(u64),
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

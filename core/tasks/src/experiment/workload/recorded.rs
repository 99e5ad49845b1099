//! Recorded commands and jobs in another future.

use std::mem::discriminant;

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::fingerprint;
use seedbed_core_log as replication;

use crate::cluster::{Command, Job, JobOutcome, Query, Reply};

/// What real workers have made of calls, by the fingerprints of the calls. The simulator cannot run their programs, and the
/// answer of a stand-in would contradict the copies that were done in the past.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordedJobs(OrderedMap<u64, RecordedJob>);

#[derive(Clone, Debug)]
pub(crate) struct RecordedJob {
    pub(crate) outcome: JobOutcome,
    pub(crate) took: Duration,
}

impl RecordedJobs {
    /// The first answer counts, or else the last failure.
    pub(crate) fn add(&mut self, job: &Job, outcome: &JobOutcome, took: Duration) {
        let has_answer = self.find(job).is_some_and(|known| matches!(known.outcome, JobOutcome::Answered(_)));
        if !job.call.is_stand_in() && !has_answer {
            self.0.insert(fingerprint(&job.call), RecordedJob { outcome: outcome.clone(), took });
        }
    }

    pub(crate) fn find(&self, job: &Job) -> Option<&RecordedJob> {
        if self.0.is_empty() { None } else { self.0.get(&fingerprint(&job.call)) }
    }
}

/// Tasks are numbered in the order in which the hub accepts them.
pub(crate) fn issued_numbers(reply: &Reply) -> Vec<u64> {
    match reply {
        Reply::Submitted { first, count } => (first.0..).take(*count as usize).collect(),
        _ => Vec::new(),
    }
}

pub(crate) fn visit_numbers(command: &mut Command, visit: &mut dyn FnMut(&mut u64)) {
    if let Command::Cancel { task, .. }
    | Command::Status { task }
    | Command::Await { task }
    | Command::Log(replication::Command::Query(Query::Status { task })) = command
    {
        visit(&mut task.0);
    }
}

pub(crate) fn is_same_result(recorded: &Reply, reply: &Reply) -> bool {
    match (recorded, reply) {
        // How far an open task has come is a matter of time.
        (Reply::Task(recorded), Reply::Task(task)) if recorded.stage.is_final() => {
            discriminant(&recorded.stage) == discriminant(&task.stage) && recorded.answer == task.answer
        }
        _ => discriminant(recorded) == discriminant(reply),
    }
}

//! What the leading hub adds to the verdict on its cluster: missing or banned workers, and tasks that have just failed.

use std::time::{Duration, SystemTime};

use seedbed_contract::Time;
use seedbed_core_tasks::cluster::Cluster;
use seedbed_core_tasks::hub::{Hub, TaskId, TaskStage};
use seedbed_real::deploy::ServiceWatch;
use seedbed_transport::http::verdict::{Verdict, listed};
use seedbed_transport::http::{BoxFuture, HostedNode};

/// A failed task is worth a warning for so long.
const FAILURE_RECENT: Duration = Duration::from_mins(10);
/// The workers of a hub that has just started have this long to register.
const REGISTERING: Duration = Duration::from_secs(3);

/// Remembers the latest failure, because finding it takes a look at every task.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HubWatch {
    /// The number of failed tasks at the last search.
    failed: u64,
    /// The task that had failed last by then, and its time of day.
    latest: Option<(Time, TaskId)>,
}

impl ServiceWatch for HubWatch {
    fn look<'a>(&'a mut self, service: &'a HostedNode) -> BoxFuture<'a, Option<Verdict>> {
        Box::pin(async move {
            // The state of a standby may be behind, and the leading hub tells all members what it finds.
            if service.observed.role() != "hub" {
                return None;
            }
            let (mut watch, is_starting) = (*self, service.observed.uptime() < REGISTERING);
            let inspect = move |node: &Cluster| {
                let hub = node.hub()?.hub();
                let found =
                    workers(hub, is_starting).into_iter().chain(watch.failure(hub)).reduce(Verdict::and);
                Some((watch, found))
            };
            let (watch, found) = service.handle::<Cluster>()?.inspect(inspect).await??;
            *self = watch;
            found
        })
    }
}

impl HubWatch {
    fn failure(&mut self, hub: &Hub) -> Option<Verdict> {
        // While one failure is recent, further ones change nothing. So even a batch that keeps failing causes few searches.
        if self.recent().is_none() && hub.ended().failed != self.failed {
            let failure = |id| {
                let task = hub.task(id).filter(|task| matches!(task.stage, TaskStage::Failed(_)))?;
                Some((task.history.ended, id))
            };
            self.failed = hub.ended().failed;
            self.latest = hub.tasks(TaskId(0)).filter_map(failure).max();
        }
        let TaskId(task) = self.recent()?;
        Some(Verdict::warning(format!("Task {task} has failed: see `seedbed task status {task}`.")))
    }

    fn recent(&self) -> Option<TaskId> {
        let (ended, task) = self.latest?;
        let is_recent =
            SystemTime::UNIX_EPOCH + Duration::from_nanos(ended.0) + FAILURE_RECENT > SystemTime::now();
        is_recent.then_some(task)
    }
}

fn workers(hub: &Hub, is_starting: bool) -> Option<Verdict> {
    let has_worker = hub.workers().any(|(worker, _)| !hub.book().standing(worker).blacklisted);
    let lack = match hub.open() {
        _ if has_worker || is_starting => None,
        0 => Some(Verdict::warning("No worker is connected, so new tasks cannot run. Start a worker.")),
        1 => Some(Verdict::bad("No worker is connected, so 1 task cannot run. Start a worker.")),
        open => {
            Some(Verdict::bad(format!("No worker is connected, so {open} tasks cannot run. Start a worker.")))
        }
    };
    // A banned worker that has left needs no more care.
    let banned =
        hub.workers().map(|(worker, _)| worker).filter(|worker| hub.book().standing(*worker).blacklisted);
    let banned: Vec<String> = banned.map(|worker| format!("n{}", worker.0)).collect();
    let ban = (!banned.is_empty()).then(|| {
        Verdict::warning(format!(
            "Check or replace {}: banned from tasks for wrong answers.",
            listed(&banned)
        ))
    });
    lack.into_iter().chain(ban).reduce(Verdict::and)
}

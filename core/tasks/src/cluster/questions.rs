//! The hub's answers to questions, and its refusals.

use super::messages::{Query, Refusal, Reply, Summary, TaskStatus, WorkerStatus};
use crate::hub::{Event, Hub, TaskId, TaskView};

/// The maximum number of tasks on one page.
const PAGE_MAX: u32 = 1_000;
/// The maximum number of tasks that the hub examines for one page, whether they match or not. The next page
/// continues from there.
const LOOKED_AT_MAX: usize = 100_000;

pub(super) fn answer(hub: &Hub, query: &Query) -> Reply {
    match query {
        Query::Status { task } => status(hub, *task),
        Query::List { from, limit, user, stage } => page(hub, *from, *limit, |task| {
            user.is_none_or(|user| task.user == user)
                && stage.as_ref().is_none_or(|name| task.stage.name() == name)
        }),
        Query::Workers => Reply::Workers(workers(hub)),
        Query::Summary => Reply::Summary(summary(hub)),
    }
}

/// Why the hub does not cancel a task.
pub(super) fn refusal(hub: &Hub, event: &Event) -> Option<Refusal> {
    let Event::Cancel { user, task, .. } = event else { return None };
    match hub.task(*task) {
        None => Some(Refusal::NoTask(*task)),
        Some(it) if it.user != *user || it.stage.is_final() => Some(Refusal::NotYours(*task)),
        Some(_) => None,
    }
}

pub(super) fn status(hub: &Hub, id: TaskId) -> Reply {
    match hub.task(id) {
        Some(task) => Reply::Task(Box::new(told(hub, id, task))),
        None => Reply::Refused(Refusal::NoTask(id)),
    }
}

/// A page of the matching tasks, starting with `from`.
pub(super) fn page(hub: &Hub, from: TaskId, limit: u32, is_asked: impl Fn(&TaskView<'_>) -> bool) -> Reply {
    let limit = limit.clamp(1, PAGE_MAX) as usize;
    let (mut tasks, mut next) = (Vec::new(), None);
    for (nth, id) in hub.tasks(from).enumerate() {
        if tasks.len() == limit || nth == LOOKED_AT_MAX {
            next = Some(id);
            break;
        }
        let task = hub.task(id).filter(&is_asked);
        tasks.extend(task.map(|task| told(hub, id, task)));
    }
    Reply::Tasks { tasks, next }
}

fn told(hub: &Hub, id: TaskId, task: TaskView<'_>) -> TaskStatus {
    TaskStatus {
        task: id,
        name: task.spec.name.clone(),
        user: task.user,
        stage: task.stage,
        attempts: task.attempts,
        submitted: task.submitted,
        answer: hub.answer(id).map(Hub::text),
        history: task.history.clone(),
    }
}

fn workers(hub: &Hub) -> Vec<WorkerStatus> {
    let there: seedbed_contract::ordered::OrderedMap<_, _> = hub.workers().collect();
    let known = hub.book().standings().map(|(who, _)| who).chain(hub.absent_workers());
    let names: seedbed_contract::ordered::OrderedSet<_> = known.chain(there.keys().copied()).collect();
    let of = |worker| {
        let (view, standing) = (there.get(&worker), hub.book().standing(worker));
        WorkerStatus {
            worker,
            capacity: view.map(|view| view.capacity.clone()),
            copies: view.map_or(0, |view| view.copies),
            free_cores: view.map_or(0, |view| view.free_cores),
            trust: standing.trust,
            passed: standing.passed,
            valid: standing.valid,
            invalid: standing.invalid,
            is_blacklisted: standing.blacklisted,
        }
    };
    names.into_iter().map(of).take(WORKERS_MAX).collect()
}

/// The maximum number of workers in one reply.
const WORKERS_MAX: usize = 10_000;

fn summary(hub: &Hub) -> Summary {
    let ended = hub.ended();
    let there = hub.workers();
    let (workers, cores, free_cores) = there.fold((0, 0, 0), |(workers, cores, free), (_, view)| {
        (workers + 1, cores + u64::from(view.capacity.cores), free + u64::from(view.free_cores))
    });
    Summary {
        submitted: hub.submitted(),
        open: hub.open(),
        validated: ended.validated,
        failed: ended.failed,
        cancelled: ended.cancelled,
        workers,
        cores,
        free_cores,
    }
}

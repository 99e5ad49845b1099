//! The rows of tasks, their dependencies and their assignments.

use std::ops::Range;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{Duration, NodeId, Time};

use crate::cluster::{AssignedCopy, hub_node};
use crate::experiment::senders::{Client, Senders};
use crate::hub::{CopyId, Hub, TaskId, TaskStage, UserId};

pub(super) const TABLES: &[RawTable] =
    &[TASKS, DEPENDENCIES, RUN_TIMES, ASSIGNMENTS, DISPATCHES, SUPPORTERS, HOLDERS];
const TASKS: RawTable = RawTable::new(
    "tasks",
    &[
        "task",
        "name",
        "workflow",
        "user",
        "cores",
        "work_ns",
        "deadline_ns",
        "submitted_ns",
        "ready_ns",
        "assigned_ns",
        "ended_ns",
        "outcome",
        "answer",
        "user_name",
        "job",
        "workload",
        "sent_ns",
        "origin",
        "dispatched_ns",
        "line_from_ns",
        "line_to_ns",
        "returned_ns",
        "way_back_ns",
        "input_bytes",
        "output_bytes",
        "travel_ns",
    ],
);
const DEPENDENCIES: RawTable = RawTable::new("dependencies", &["task", "needs", "bytes"]);
const RUN_TIMES: RawTable = RawTable::new("run_times", &["task", "column", "time_ns"]);
const SUPPORTERS: RawTable = RawTable::new("supporters", &["task", "node"]);
const HOLDERS: RawTable = RawTable::new("holders", &["task", "node"]);
const ASSIGNMENTS: RawTable = RawTable::new("assignments", &["copy", "task", "node", "at_ns"]);
const DISPATCHES: RawTable = RawTable::new("dispatches", &["copy", "task", "node", "at_ns"]);

/// The tasks that have not ended.
#[derive(Default)]
pub(super) struct Tasks {
    open: OrderedMap<TaskId, Row>,
    /// The hub's number for its next task.
    next: u64,
    /// How many numbers hubs have forgotten, and use again. The tables count on instead.
    forgotten: u64,
    /// The hub knows users only by their numbers.
    pub(super) user_names: OrderedMap<UserId, String>,
    pub(super) senders: Senders,
    /// The copies that are in the line of a worker or on their way there, each with its task and the time of its first sending.
    in_lines: OrderedMap<(NodeId, CopyId), (TaskId, Time)>,
}

struct Row {
    number: u64,
    name: String,
    workflow: Option<u64>,
    user: UserId,
    user_name: String,
    cores: u32,
    work: Duration,
    input: u64,
    output: u64,
    deadline: Option<Time>,
    submitted: Time,
    ready: Option<Time>,
    assigned: Option<Time>,
    job: u64,
    client: Option<Client>,
    origin: Option<NodeId>,
    dispatch: Option<Dispatch>,
    /// When the output of each worker has first reached the origin.
    outputs: OrderedMap<NodeId, Time>,
    /// That time for the accepted answer.
    returned: Option<Time>,
    /// If the run ends before it leaves the line of a worker: the time that it and its input have spent on their way there.
    travel: Option<Duration>,
}

/// The first copy of a task that needed no line, or has left one.
struct Dispatch {
    at: Time,
    in_line: Option<Range<Time>>,
}

impl Tasks {
    /// The hub has accepted the tasks of one submission.
    pub(super) fn accept(&mut self, numbers: Range<u64>, hub: &Hub, now: Time, rows: &mut dyn Rows) {
        if numbers.start < self.next {
            return;
        }
        self.accept_unreported(numbers.start, hub, now, rows);
        self.next = numbers.end;
        let is_workflow = numbers.clone().map(TaskId).any(|id| {
            hub.dependencies(id).next().is_some()
                || hub.profile(id).is_some_and(|profile| profile.in_workflow)
        });
        let job = numbers.start + self.forgotten;
        let workflow = is_workflow.then_some(job);
        let client = self.senders.take(TaskId(numbers.start), hub);
        for id in numbers.map(TaskId) {
            let Some(task) = hub.task(id) else { continue };
            let number = id.0 + self.forgotten;
            for (needed, data) in hub.dependencies(id) {
                rows.write(
                    &DEPENDENCIES,
                    &[number.into(), (needed.0 + self.forgotten).into(), data.0.into()],
                );
            }
            for (column, &time) in hub.profile(id).into_iter().flat_map(|profile| &profile.times).enumerate()
            {
                rows.write(&RUN_TIMES, &[number.into(), column.into(), time.into()]);
            }
            for holder in hub.holders_of(id) {
                rows.write(&HOLDERS, &[number.into(), holder.into()]);
            }
            let row = Row {
                number,
                name: task.spec.name.clone(),
                workflow,
                user: task.user,
                user_name: self
                    .user_names
                    .get(&task.user)
                    .cloned()
                    .unwrap_or_else(|| task.user.0.to_string()),
                cores: task.spec.needs.cores,
                work: task.spec.work,
                input: task.spec.input.0,
                output: task.spec.output.0,
                deadline: task.spec.deadline.map(|deadline| now + deadline),
                submitted: now,
                ready: None,
                assigned: None,
                job,
                client,
                origin: hub.origin_of(id),
                dispatch: None,
                outputs: OrderedMap::new(),
                returned: None,
                travel: None,
            };
            self.open.insert(id, row);
        }
    }

    pub(super) fn enter(&mut self, id: TaskId, stage: TaskStage, hub: &Hub, now: Time, rows: &mut dyn Rows) {
        if stage.is_ready()
            && let Some(row) = self.open.get_mut(&id)
        {
            row.ready.get_or_insert(now);
        } else if stage.is_final()
            && let Some(mut row) = self.open.remove(&id)
        {
            if let TaskStage::Validated(accepted) = stage {
                row.returned = row.outputs.get(&hub_node::node(accepted.answer)).copied();
            }
            row.write(Some(now), stage.name(), answer(id, hub), rows);
            for worker in hub.supporters(id).into_iter().flatten() {
                rows.write(&SUPPORTERS, &[row.number.into(), hub_node::node(worker).into()]);
            }
        }
    }

    /// The hub has assigned a copy of a task, or a spot-check.
    pub(super) fn assign(
        &mut self,
        id: Option<TaskId>,
        copy: CopyId,
        node: NodeId,
        now: Time,
        rows: &mut dyn Rows,
    ) {
        if let Some(row) = id.and_then(|id| self.open.get_mut(&id)) {
            row.assigned.get_or_insert(now);
            // Only its message tells whether an offloaded copy joins a line.
            if row.origin.is_none() && !self.in_lines.contains_key(&(node, copy)) {
                row.dispatch.get_or_insert(Dispatch { at: now, in_line: None });
            }
        }
        rows.write(
            &ASSIGNMENTS,
            &[copy.0.into(), id.map(|id| self.number(id)).into(), node.into(), now.into()],
        );
    }

    /// A hub sends a copy, which its predecessor may have assigned without a report. Returns the task's number in the tables.
    pub(super) fn sent(
        &mut self,
        id: TaskId,
        assignment: &AssignedCopy,
        node: NodeId,
        now: Time,
        rows: &mut dyn Rows,
    ) -> u64 {
        let copy = assignment.copy;
        rows.write(&DISPATCHES, &[copy.0.into(), self.number(id).into(), node.into(), now.into()]);
        let terms = assignment.terms.as_deref();
        if terms.is_some_and(|terms| terms.joins_line()) {
            self.in_lines.entry((node, copy)).or_insert_with(|| (id, now));
        }
        // The hub assigns a copy that it sends ahead only later, or never.
        if terms.is_none_or(|terms| !terms.is_ahead)
            && self.open.get(&id).is_some_and(|row| row.assigned.is_none())
        {
            self.assign(Some(id), copy, node, now, rows);
        }
        if !self.in_lines.contains_key(&(node, copy))
            && let Some(row) = self.open.get_mut(&id)
        {
            row.dispatch.get_or_insert(Dispatch { at: now, in_line: None });
        }
        self.number(id)
    }

    /// A copy begins, perhaps after some time in the line of its worker.
    pub(super) fn leave_line(&mut self, node: NodeId, copy: CopyId, waited: Option<Duration>, now: Time) {
        if let Some((id, at)) = self.in_lines.remove(&(node, copy))
            && let Some(row) = self.open.get_mut(&id)
        {
            let joined = Time(now.0 - waited.unwrap_or_default().as_nanos());
            row.dispatch.get_or_insert(Dispatch { at, in_line: Some(joined..now) });
        }
    }

    /// A copy is still at a worker at the end of the run, and has `waited` in its line.
    pub(super) fn stay_in_line(&mut self, node: NodeId, copy: CopyId, waited: Duration, now: Time) {
        if let Some(&(id, sent)) = self.in_lines.get(&(node, copy))
            && let Some(row) = self.open.get_mut(&id).filter(|row| row.dispatch.is_none())
        {
            row.travel.get_or_insert(now.since(sent + waited));
        }
    }

    pub(super) fn recall(&mut self, node: NodeId, copy: CopyId) {
        self.in_lines.remove(&(node, copy));
    }

    pub(super) fn output_returned(&mut self, id: TaskId, worker: NodeId, now: Time) {
        if let Some(row) = self.open.get_mut(&id) {
            row.outputs.entry(worker).or_insert_with(|| now);
        }
    }

    /// A hub begins to lead, and may know more or less than was reported.
    pub(super) fn catch_up(&mut self, hub: &Hub, now: Time, rows: &mut dyn Rows) {
        let first_lost = self.open.keys().copied().find(|id| !hub.has_accepted(*id));
        for row in self.open.split_off(&first_lost.unwrap_or_else(|| hub.next_task())).into_values() {
            row.write(Some(now), "forgotten", None, rows);
        }
        self.in_lines.retain(|_, (id, _)| hub.has_accepted(id.original()));
        let next_task = hub.next_task().0;
        self.forgotten += self.next.saturating_sub(next_task);
        self.accept_unreported(next_task, hub, now, rows);
        self.next = next_task;
        let stages: Vec<_> = self.open.keys().filter_map(|id| Some((*id, hub.stage(*id)?))).collect();
        for (id, stage) in stages {
            self.enter(id, stage, hub, now, rows);
        }
    }

    pub(super) fn finish(&self, rows: &mut dyn Rows) {
        self.open.values().for_each(|row| row.write(None, "open", None, rows));
    }

    fn accept_unreported(&mut self, until: u64, hub: &Hub, now: Time, rows: &mut dyn Rows) {
        loop {
            self.next = hub.first_unskipped(TaskId(self.next)).0;
            if self.next >= until {
                return;
            }
            self.accept(self.next..hub.end_of_job(TaskId(self.next)).0.min(until), hub, now, rows);
        }
    }

    /// A recomputation has the number of the task that it computes again.
    fn number(&self, id: TaskId) -> u64 {
        self.open.get(&id).map_or(id.original().0 + self.forgotten, |row| row.number)
    }
}

impl Row {
    fn write(&self, ended: Option<Time>, outcome: &str, answer: Option<&str>, rows: &mut dyn Rows) {
        let in_line = self.dispatch.as_ref().and_then(|dispatch| dispatch.in_line.as_ref());
        let row = [
            self.number.into(),
            self.name.as_str().into(),
            self.workflow.into(),
            self.user.0.into(),
            self.cores.into(),
            self.work.into(),
            self.deadline.into(),
            self.submitted.into(),
            self.ready.into(),
            self.assigned.into(),
            ended.into(),
            outcome.into(),
            answer.into(),
            self.user_name.as_str().into(),
            self.job.into(),
            self.client.map(|client| client.workload).into(),
            self.client.map(|client| client.sent).into(),
            self.origin.into(),
            self.dispatch.as_ref().map(|dispatch| dispatch.at).into(),
            in_line.map(|times| times.start).into(),
            in_line.map(|times| times.end).into(),
            self.returned.into(),
            self.client.map(|client| client.way_back).into(),
            self.input.into(),
            self.output.into(),
            self.travel.into(),
        ];
        rows.write(&TASKS, &row);
    }
}

/// Whether the accepted answer is right. Nobody knows the right answer of a real service.
fn answer(id: TaskId, hub: &Hub) -> Option<&'static str> {
    let call = &hub.task(id)?.spec.call;
    hub.answer(id)?;
    if hub.has_stand_in_answer(id) {
        return Some("right");
    }
    call.is_stand_in().then_some("wrong")
}

//! The clients of a hub: what they ask for, and who waits for tasks to end.
//!
//! Any hub takes commands. The log brings them to the leading hub, which answers. But each hub tells its own clients when a
//! task has ended, because all hubs apply the same log.

use std::sync::Arc;

use seedbed_contract::CommandId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_core_log::{self as replication, CommandOf, Outcome};
use serde::Serialize;

use super::hub_node::HubNode;
use super::machine::{Change, ReplicatedHub};
use super::messages::{Command, Message, Query, Refusal, Reply};
use super::shipping::{Forwarded, claim_origin};
use super::upgrade::JOBS_ALWAYS_SAVED;
use super::{Cx, questions};
use crate::call::MODULE_BYTES_MAX;
use crate::hub::{Event, Hub, TaskId, TaskStage};

/// The maximum number of clients that wait for tasks to end.
const WAITING_MAX: usize = 100_000;
/// The log does not say which client has sent a command: numbers of commands mean something at one node only.
const NOBODY: CommandId = CommandId(0);

/// The clients that wait for an answer.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Clients {
    /// The clients that wait for a task to end.
    waiting: OrderedSet<(TaskId, CommandId)>,
    /// The submissions whose clients wait for the last task, by their first tasks.
    batches: OrderedMap<TaskId, Batch>,
    /// The submissions among them that the hub has yet to accept.
    submitting: OrderedSet<CommandId>,
    /// The clients that want to wait for a task that this node does not know yet.
    asking: OrderedMap<CommandId, TaskId>,
    #[serde(skip)]
    pub(super) forwarded: Forwarded,
}

/// Tasks that one client submitted together, and whose end it waits for.
#[derive(Clone, Copy, Debug, Serialize)]
struct Batch {
    command: CommandId,
    count: u32,
    /// The number of tasks that have not ended.
    open: u32,
}

impl Clients {
    /// Forgets the client that waits for the submission that begins with this task. Returns whether there was one.
    pub(super) fn stop_waiting(&mut self, first: TaskId) -> bool {
        self.batches.remove(&first).is_some()
    }

    fn has_room(&self) -> bool {
        self.waiting.len() + self.batches.len() + self.submitting.len() < WAITING_MAX
    }
}

impl HubNode {
    fn reply(&mut self, id: CommandId, reply: Reply, cx: &mut Cx<'_>) {
        match self.clients.forwarded.take(id) {
            Some((worker, id)) => cx.send_now(worker, Message::ForwardReply { id, reply }),
            None => cx.reply_now(id, reply),
        }
    }

    pub(super) fn command(&mut self, id: CommandId, mut command: Command, cx: &mut Cx<'_>) {
        claim_origin(&mut command, self.me, true);
        // An operator must reach the log also if it is full or has halted.
        let is_for_log = matches!(command, Command::Log(_)) && self.has_log();
        if !self.is_hub() && !is_for_log {
            return self.reply(id, Reply::Refused(Refusal::NotTheHub), cx);
        }
        if let Some(refusal) = self.unavailable().filter(|_| !is_for_log) {
            return self.reply(id, Reply::Refused(refusal), cx);
        }
        let keeps_job = cx.version >= JOBS_ALWAYS_SAVED && !self.hub().rules().sends_ahead();
        match command {
            Command::Submit { user, tasks, edges, wait } => {
                self.submit(id, Event::Submit { command: NOBODY, keeps_job, user, tasks, edges }, wait, cx);
            }
            Command::SubmitProfiled { user, tasks, edges, profiles, inputs, wait } => {
                let event = Event::SubmitProfiled {
                    command: NOBODY,
                    keeps_job,
                    user,
                    tasks,
                    edges,
                    profiles,
                    inputs,
                };
                self.submit(id, event, wait, cx);
            }
            Command::SubmitOnce { user, key, tasks, edges } => {
                self.submit(
                    id,
                    Event::SubmitOnce { command: NOBODY, keeps_job, user, key, tasks, edges },
                    false,
                    cx,
                );
            }
            Command::Rerun { user, rerun } => {
                self.submit(id, Event::Rerun { command: NOBODY, keeps_job, user, rerun }, false, cx)
            }
            Command::Cancel { user, task } => {
                self.submit(id, Event::Cancel { command: NOBODY, user, task }, false, cx);
            }
            Command::Status { task } => self.query(id, Query::Status { task }, cx),
            Command::List { stage: Some(name), .. } if !TaskStage::NAMES.contains(&name.as_str()) => {
                self.reply(id, Reply::Refused(Refusal::NoStage(name)), cx);
            }
            Command::List { from, limit, user, stage } => {
                self.query(id, Query::List { from, limit, user, stage }, cx);
            }
            Command::Workers => self.query(id, Query::Workers, cx),
            Command::Summary => self.query(id, Query::Summary, cx),
            Command::Await { task } if self.hub().stage(task).is_some() => self.wait(id, task, cx),
            Command::Await { task } => {
                self.clients.asking.insert(id, task);
                self.query(id, Query::Status { task }, cx);
            }
            Command::Store { module } if (1..=MODULE_BYTES_MAX).contains(&module.len()) => {
                self.keep(id, &module, cx);
            }
            Command::Store { .. } => self.reply(id, Reply::Refused(Refusal::Module), cx),
            Command::Log(command) => self.operate(id, command, cx),
            Command::Drain => {
                self.reply(id, Reply::Refused(Refusal::Submission("a node drains only itself".into())), cx)
            }
        }
    }

    /// Passes an operator's command to the log.
    fn operate(&mut self, id: CommandId, command: CommandOf<ReplicatedHub>, cx: &mut Cx<'_>) {
        use replication::Command::{Change, Members, Query, ReadLocal};
        let reason = match command {
            Change { .. } | Query(_) | ReadLocal(_) => {
                "only the hubs themselves read and write the entries of their log"
            }
            Members(change) if self.config.parameters.any_hub => {
                return self.ask(id, Members(self.lasting(change)), cx);
            }
            Members(_) => "the hubs are the first `replicas` nodes: raise that parameter to add one",
            command => return self.ask(id, command, cx),
        };
        self.reply(id, Reply::Refused(Refusal::Submission(reason.into())), cx);
    }

    fn ask(&mut self, id: CommandId, command: CommandOf<ReplicatedHub>, cx: &mut Cx<'_>) {
        let stepped = self.log.ask(id.0, id, command, cx);
        self.on_log(stepped, cx);
    }

    fn submit(&mut self, id: CommandId, event: Event, wait: bool, cx: &mut Cx<'_>) {
        if wait && !self.clients.has_room() {
            return self.reply(id, Reply::Refused(Refusal::Crowded), cx);
        }
        if wait {
            self.clients.submitting.insert(id);
        }
        let entry = Arc::new(Change::Events(vec![event]));
        self.ask(id, replication::Command::Change { entry, key: None }, cx);
    }

    fn query(&mut self, id: CommandId, query: Query, cx: &mut Cx<'_>) {
        self.ask(id, replication::Command::Query(query), cx);
    }

    /// The log has an answer for a client of this node.
    pub(super) fn answered(&mut self, id: CommandId, outcome: Outcome<Option<Reply>>, cx: &mut Cx<'_>) {
        let reply = match outcome {
            Outcome::Done { answer: Some(reply), .. } => reply,
            Outcome::Refused(refusal) => Reply::Refused(refusal.into()),
            Outcome::Status(status) => Reply::Log(status),
            Outcome::Done { answer: None, .. } => return,
        };
        let waits_for_all = self.clients.submitting.remove(&id);
        let asked = self.clients.asking.remove(&id);
        match (&reply, asked) {
            (Reply::Submitted { first, count }, _) if waits_for_all && *count > 0 => {
                self.await_outputs(id, *first, *count, cx);
                self.wait_for_all(id, *first, *count, cx);
            }
            (Reply::Task(status), Some(task)) if !status.stage.is_final() => self.wait(id, task, cx),
            _ => self.reply(id, reply, cx),
        }
    }

    /// Lets a client wait for the last task of a submission. This hub may know of some of their ends already.
    fn wait_for_all(&mut self, command: CommandId, first: TaskId, count: u32, cx: &mut Cx<'_>) {
        let ids = (first.0..).map(TaskId).take(count as usize);
        let open = ids.filter(|id| !self.hub().stage(*id).is_some_and(TaskStage::is_final)).count() as u32;
        if open == 0 {
            return self.reply(command, questions::page(self.hub(), first, count, |_| true), cx);
        }
        self.clients.batches.insert(first, Batch { command, count, open });
    }

    /// Lets a client wait for the end of a task. If too many clients wait, the oldest one gets the current
    /// status of its task, so that clients that gave up long ago do not block others.
    fn wait(&mut self, id: CommandId, task: TaskId, cx: &mut Cx<'_>) {
        if self.hub().stage(task).is_some_and(TaskStage::is_final) {
            return self.reply(id, questions::status(self.hub(), task), cx);
        }
        if !self.clients.has_room()
            && let Some((oldest, command)) = self.clients.waiting.pop_first()
        {
            self.reply(command, questions::status(self.hub(), oldest), cx);
        }
        if self.clients.has_room() {
            self.clients.waiting.insert((task, id));
        } else {
            self.reply(id, Reply::Refused(Refusal::Crowded), cx);
        }
    }

    /// The log has halted, so this hub will not learn of the end of any task.
    pub(super) fn dismiss_waiting(&mut self, cx: &mut Cx<'_>) {
        let Some(refusal) = self.unavailable() else { return };
        for (_, command) in std::mem::take(&mut self.clients.waiting) {
            self.reply(command, Reply::Refused(refusal.clone()), cx);
        }
        // These tasks were accepted, so the refusal must not say that nothing has happened.
        for (_, batch) in std::mem::take(&mut self.clients.batches) {
            self.reply(batch.command, Reply::Refused(replication::Refusal::Unknown.into()), cx);
        }
    }

    /// This hub has got its state from another one, which reports no ends of tasks.
    pub(super) fn look_for_ended(&mut self, cx: &mut Cx<'_>) {
        let next_task = self.hub().next_task();
        let has_ended = |hub: &Hub, task: TaskId| match hub.stage(task) {
            Some(stage) => stage.is_final(),
            None => task < next_task,
        };
        for (task, command) in std::mem::take(&mut self.clients.waiting) {
            match has_ended(self.hub(), task) {
                true => self.reply(command, questions::status(self.hub(), task), cx),
                false => _ = self.clients.waiting.insert((task, command)),
            }
        }
        for (first, Batch { command, count, .. }) in std::mem::take(&mut self.clients.batches) {
            self.wait_for_all(command, first, count, cx);
        }
    }

    /// Answers the clients that wait for this task.
    pub(super) fn ended(&mut self, task: TaskId, cx: &mut Cx<'_>) {
        while let Some((_, command)) = self.clients.waiting.range((task, CommandId(0))..).next().copied()
            && self.clients.waiting.remove(&(task, command))
        {
            self.reply(command, questions::status(self.hub(), task), cx);
        }
        let Some((first, batch)) = self.clients.batches.floor_mut(&task) else { return };
        let first = *first;
        if task.0 - first.0 >= u64::from(batch.count) {
            return;
        }
        batch.open -= 1;
        let Batch { command, count, open } = *batch;
        if open == 0 {
            self.clients.batches.remove(&first);
            self.reply(command, questions::page(self.hub(), first, count, |_| true), cx);
        }
    }
}

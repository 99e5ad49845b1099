//! The hub's state: tasks, nodes and trust.

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Dice, Duration, NodeId, Time};
use seedbed_core_tasks::trust::{Comparator, Draw, Fixed, TaskAnswer, TrustBook, Verdict, Votes};
use serde::Serialize;

use super::draw;
use super::messages::{Notice, Refusal, Spec, TaskId};
use super::parameters::{Config, Parameters};
use super::task::{Output, State, Task};
use super::{OVERLAP_MAX, TASKS_MAX};

/// The tasks, the nodes and their trust. Methods that change them return the notices for observers, in order.
#[derive(Clone, Debug, Serialize)]
pub struct Board {
    #[serde(skip)]
    pub(super) config: Arc<Config>,
    pub(super) members: OrderedMap<NodeId, Member>,
    pub(super) tasks: OrderedMap<TaskId, Task>,
    pub(super) book: TrustBook,
    next: u64,
}

/// A node, as the hub knows it.
#[derive(Clone, Debug, Serialize)]
pub struct Member {
    /// The number of its cores.
    pub cpu: u32,
    /// The amount of its memory.
    pub ram: u32,
    /// When its last heartbeat arrived; before the first one, when the hub started.
    pub heard: Time,
    /// Whether a heartbeat has arrived.
    pub has_been_heard: bool,
    /// Whether the hub may assign tasks to the node.
    pub active: bool,
    /// Its assignments without an answer, oldest first.
    pub queue: VecDeque<TaskId>,
}

impl Board {
    pub(super) fn new(config: &Arc<Config>) -> Self {
        Self {
            config: Arc::clone(config),
            members: OrderedMap::new(),
            tasks: OrderedMap::new(),
            book: config.policy.book(),
            next: 0,
        }
    }

    /// Registers all nodes, with random capacities and with the trust that the parameters set or leave to a
    /// draw.
    pub(super) fn open(&mut self, now: Time, dice: &mut Dice<'_>) {
        let config = Arc::clone(&self.config);
        let Parameters { trust, malicious_trust, .. } = config.parameters;
        for node in config.members() {
            let (cpu, ram) = draw::capacity(dice);
            let drawn = draw::trust(dice);
            let set = if config.is_malicious(node) { malicious_trust.or(trust) } else { trust };
            config.policy.introduce(&mut self.book, node.into(), set.map_or(drawn, Fixed::of));
            let queue = VecDeque::new();
            let member = Member { cpu, ram, heard: now, has_been_heard: false, active: true, queue };
            self.members.insert(node, member);
        }
    }

    /// The tasks on the board, oldest first.
    pub fn tasks(&self) -> impl Iterator<Item = (TaskId, &Task)> {
        self.tasks.iter().map(|(id, task)| (*id, task))
    }

    /// A task on the board.
    #[must_use]
    pub fn task(&self, id: TaskId) -> Option<&Task> {
        self.tasks.get(&id)
    }

    /// The nodes.
    pub fn members(&self) -> impl ExactSizeIterator<Item = (NodeId, &Member)> {
        self.members.iter().map(|(node, member)| (*node, member))
    }

    /// The trust in a node.
    #[must_use]
    pub fn trust(&self, node: NodeId) -> Fixed {
        self.book.standing(node.into()).trust
    }

    /// The nodes that may get a task: active, trusted enough, and without an assignment of this task.
    pub fn candidates<'a>(&'a self, task: &'a Task) -> impl Iterator<Item = (NodeId, &'a Member)> {
        self.members().filter(|(node, member)| {
            member.active && self.trust(*node) >= task.required && !task.assignments.contains_key(node)
        })
    }

    /// Adds a task of a client.
    ///
    /// # Errors
    /// If there are too many tasks, or if the task asks for no node or for too many.
    pub(super) fn submit(
        &mut self,
        spec: Spec,
        now: Time,
        dice: &mut Dice<'_>,
    ) -> Result<(TaskId, Notice), Refusal> {
        if !(1..=OVERLAP_MAX).contains(&spec.overlap) {
            return Err(Refusal::Overlap);
        }
        if self.tasks.len() >= TASKS_MAX {
            return Err(Refusal::Full);
        }
        let trusts: Vec<Fixed> = self.members.keys().map(|&node| self.trust(node)).collect();
        let required = spec.trust.unwrap_or_else(|| draw::required(&trusts, spec.overlap, dice));
        let (state, assignments) = (State::Pending, OrderedMap::new());
        let task = Task { spec, required, created: now, state, stale: 0, assignments };
        let id = TaskId(self.next);
        self.next += 1;
        self.tasks.insert(id, task);
        Ok((id, Notice::Submitted(id)))
    }

    pub(super) fn hear(&mut self, node: NodeId, now: Time) {
        if let Some(member) = self.members.get_mut(&node) {
            (member.heard, member.has_been_heard, member.active) = (now, true, true);
        }
    }

    /// The next task of a node, and the time that it takes.
    #[must_use]
    pub fn work(&self, node: NodeId) -> Option<(TaskId, Duration)> {
        let id = *self.members.get(&node)?.queue.front()?;
        Some((id, self.tasks.get(&id)?.spec.work))
    }

    /// Marks nodes inactive that were silent for too long, and removes their assignments.
    pub(super) fn look(&mut self, now: Time) -> Vec<Notice> {
        let limit = self.config.parameters.inactive_after;
        let mut told = Vec::new();
        for (&node, member) in &mut self.members {
            if !member.active || now.since(member.heard) <= limit {
                continue;
            }
            member.active = false;
            told.push(Notice::Inactive(node));
            for id in member.queue.drain(..) {
                let Some(task) = self.tasks.get_mut(&id) else { continue };
                task.assignments.remove(&node);
                let nobody_has_it = task.assignments.is_empty();
                task.state = if nobody_has_it { State::InQueue } else { State::InProgress };
                told.push(Notice::Deleted(id, node));
            }
        }
        told
    }

    /// Handles the answer of a node.
    pub(super) fn answer(
        &mut self,
        id: TaskId,
        node: NodeId,
        output: Output,
        dice: &mut Dice<'_>,
    ) -> Vec<Notice> {
        let assignment = self.tasks.get_mut(&id).and_then(|task| task.assignments.get_mut(&node));
        let Some(assignment @ None) = assignment else { return vec![Notice::Late(id, node)] };
        *assignment = Some(output);
        if let Some(member) = self.members.get_mut(&node) {
            member.queue.retain(|&open| open != id);
        }
        let mut told = vec![Notice::Answered(id, node)];
        told.extend(self.complete(id, dice));
        told
    }

    /// Completes a task if all nodes that have it have answered. With the flaw `short_completion`, these may
    /// be fewer than the task asks for.
    fn complete(&mut self, id: TaskId, dice: &mut Dice<'_>) -> Option<Notice> {
        let is_enough = self.config.parameters.short_completion;
        let task = self.tasks.get_mut(&id)?;
        let is_answered = task.answers() == task.assignments.len();
        if !is_answered || !(is_enough || task.wanting() == 0) {
            return None;
        }
        task.state = State::Completed;
        self.validate(id, dice)
    }

    /// Asks the trust policy for a verdict. If answers are missing, the policy asks for more, but the hub
    /// does not act on that.
    fn validate(&mut self, id: TaskId, dice: &mut Dice<'_>) -> Option<Notice> {
        const COMPARATOR: Comparator = Comparator::Exact;
        let config = Arc::clone(&self.config);
        let task = self.tasks.get_mut(&id)?;
        let mut votes = Votes::new(Some(task.spec.overlap));
        for (&node, output) in &task.assignments {
            let drawn = config.policy.draw(&mut self.book, &mut votes, node.into(), 0, dice);
            let answer = match output.flatten() {
                Some(output) => COMPARATOR.read(&output.to_le_bytes()),
                None => TaskAnswer::Nothing,
            };
            if drawn == Draw::Work {
                let _ = votes.record(node.into(), answer); // It was asked just now.
            }
        }
        match config.policy.verdict(&self.book, &votes, &COMPARATOR) {
            Verdict::Ask(_) => None,
            Verdict::Fail(_) => {
                task.state = State::Failed;
                Some(Notice::Failed(id))
            }
            Verdict::Accept(accepted) => {
                config.policy.settle(&mut self.book, &mut votes, accepted, &COMPARATOR);
                let believed = task.assignments.iter().find(|(node, _)| accepted.answer == (**node).into());
                let output = believed.and_then(|(_, output)| output.flatten()).unwrap_or_default();
                self.tasks.remove(&id);
                Some(Notice::Validated { task: id, output, support: accepted.confidence })
            }
        }
    }
}

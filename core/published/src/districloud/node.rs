//! A node: in each round, it asks the hub for a task, does it, returns the output, and sleeps.

use std::sync::Arc;

use seedbed_contract::{Duration, Input, InputOf, NodeId};
use serde::Serialize;

use super::messages::{Message, Notice, Refusal, Reply, TaskId, Timer};
use super::parameters::{Config, Parameters};
use super::{Cx, DistriCloud, HUB};

/// The state of a node.
#[derive(Clone, Debug, Serialize)]
pub struct CloudNode {
    #[serde(skip)]
    config: Arc<Config>,
    is_malicious: bool,
    phase: Phase,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Phase {
    Asleep,
    Asking,
    Working(TaskId),
}

impl CloudNode {
    pub(super) fn new(config: &Arc<Config>, me: NodeId) -> Self {
        Self { config: Arc::clone(config), is_malicious: config.is_malicious(me), phase: Phase::Asleep }
    }

    /// The task that the node is working on.
    #[must_use]
    pub fn working(&self) -> Option<TaskId> {
        match self.phase {
            Phase::Working(task) => Some(task),
            Phase::Asleep | Phase::Asking => None,
        }
    }

    pub(super) fn step(&mut self, input: InputOf<DistriCloud>, cx: &mut Cx<'_>) {
        match input {
            Input::Start { .. } => {
                self.phase = Phase::Asleep;
                self.round(cx);
            }
            Input::Timer { timer: Timer::Round } => match self.phase {
                Phase::Asking => self.sleep(cx),
                Phase::Asleep => self.round(cx),
                Phase::Working(_) => {}
            },
            Input::Timer { timer: Timer::Heartbeat } if self.working().is_none() => self.beat(cx),
            Input::Timer { timer: Timer::Done } => self.hand_in(cx),
            Input::Message { from: HUB, message: Message::Work(work), .. } if self.phase == Phase::Asking => {
                match work {
                    Some((task, takes)) => self.work(task, takes, cx),
                    None => self.sleep(cx),
                }
            }
            Input::Command { id, .. } => cx.reply_now(id, Reply::Refused(Refusal::NotTheHub)),
            _ => {}
        }
    }

    fn round(&mut self, cx: &mut Cx<'_>) {
        self.beat(cx);
        cx.send_now(HUB, Message::Poll);
        self.phase = Phase::Asking;
        cx.set(Timer::Round, self.config.parameters.patience);
    }

    fn beat(&self, cx: &mut Cx<'_>) {
        cx.send_now(HUB, Message::Heartbeat);
        cx.set(Timer::Heartbeat, self.config.parameters.heartbeat);
    }

    /// Starts to work. Until it is done, the node does nothing else, and sends no heartbeats.
    fn work(&mut self, task: TaskId, takes: Duration, cx: &mut Cx<'_>) {
        self.phase = Phase::Working(task);
        cx.cancel(Timer::Round);
        cx.cancel(Timer::Heartbeat);
        cx.set(Timer::Done, takes);
        cx.notify(Notice::Began(task));
    }

    fn hand_in(&mut self, cx: &mut Cx<'_>) {
        let Some(task) = self.working() else { return };
        let lies = self.is_malicious && self.config.parameters.lies.happens(cx.dice.below(u64::MAX));
        let output = if lies { task.wrong() } else { task.right() };
        cx.send_now(HUB, Message::Submit { task, output: Some(output) });
        cx.notify(Notice::Ended(task));
        cx.set(Timer::Heartbeat, self.config.parameters.heartbeat);
        self.sleep(cx);
    }

    fn sleep(&mut self, cx: &mut Cx<'_>) {
        let Parameters { sleep, .. } = self.config.parameters;
        self.phase = Phase::Asleep;
        cx.set(Timer::Round, sleep);
    }
}

//! What has become of the recorded commands and jobs. A recording has only inputs, so it takes a replay to learn the replies.

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{CommandId, Duration, Effect, EffectOf, Input, InputOf, NodeId, Subject, Time};
use seedbed_runner::workload::later_commands::RecordedCommand;
use seedbed_sim::{Down, Watch, World};

/// A job that a recorded node has done.
pub(super) struct DoneJob<P: Subject> {
    pub(super) job: P::Job,
    pub(super) outcome: P::Outcome,
    pub(super) took: Duration,
}

/// Looks on at the replay of whole recordings.
pub(super) struct Outcomes<P: Subject> {
    /// The time of the futures.
    futures: std::ops::Range<Time>,
    /// The commands that are open in that time, by their numbers in the order of arrival.
    pub(super) commands: OrderedMap<usize, RecordedCommand<P>>,
    arrived: OrderedSet<(NodeId, CommandId)>,
    /// The numbers of those without a reply.
    open: OrderedMap<(NodeId, CommandId), usize>,
    pub(super) jobs: Vec<DoneJob<P>>,
    /// When the running jobs began, by their nodes and fingerprints.
    running: OrderedMap<(NodeId, u64), Time>,
}

impl<P: Subject> Outcomes<P> {
    pub(super) const fn new(futures: std::ops::Range<Time>) -> Self {
        Self {
            futures,
            commands: OrderedMap::new(),
            arrived: OrderedSet::new(),
            open: OrderedMap::new(),
            jobs: Vec::new(),
            running: OrderedMap::new(),
        }
    }

    /// Adds a command, unless it is known or comes too late.
    pub(super) fn add(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command) {
        if at < self.futures.end && self.arrived.insert((node, id)) {
            self.open.insert((node, id), self.arrived.len());
            self.commands.insert(self.arrived.len(), RecordedCommand::new(at, node, id, command));
        }
    }
}

impl<P: Subject> Watch<P> for Outcomes<P> {
    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        self.add(world.now(), node, id, command.clone());
    }

    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        let Some(number) = self.open.remove(&(node, id)) else { return };
        if world.now() < self.futures.start {
            self.commands.remove(&number);
        } else if let Some(command) = self.commands.get_mut(&number) {
            command.set_reply(world.now(), reply.clone());
        }
    }

    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        if let Input::Ran { job, outcome } = input
            && let Some(began) = self.running.remove(&(node, fingerprint(job)))
        {
            self.jobs.push(DoneJob {
                job: job.clone(),
                outcome: outcome.clone(),
                took: world.now().since(began),
            });
        }
    }

    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        for effect in effects {
            if let Effect::Run { job } = effect {
                self.running.entry((node, fingerprint(job))).or_insert(world.now());
            }
        }
    }

    fn down(&mut self, _: &World<P>, node: NodeId, _: Down) {
        self.running.retain(|(other, _), _| *other != node);
    }
}

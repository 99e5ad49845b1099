//! The raw tables of hub and workers, which `docs/metrics/scheduler.md` describes. They check the probe, so they share no code with it.

mod registrations;
mod tasks;
mod workers;

use std::sync::Arc;

use seedbed_contract::raw::{RawTable, RawWriter, Rows};
use seedbed_contract::{NodeId, NodeTariff, Observation, RunEvent, View};

use crate::cluster::hub_node::node;
use crate::cluster::{Cluster, Config, Message, Notice};
use crate::experiment::workload::load::Load;
use registrations::Registrations;
use tasks::Tasks;
use workers::Workers;

const TARIFFS: RawTable = RawTable::new("tariffs", &["node", "idle_watts", "busy_watts", "price"]);

/// Writes the raw tables of one run.
#[derive(Default)]
pub(crate) struct ClusterWriter {
    tasks: Tasks,
    workers: Workers,
    registrations: Registrations,
    /// The latest term in which a hub has begun to lead.
    term: u64,
    tariffs: Arc<[NodeTariff]>,
}

impl RawWriter<Cluster> for ClusterWriter {
    fn set_loads(&mut self, loads: &[Load]) {
        self.tasks.user_names = loads.iter().flat_map(Load::user_names).collect();
    }

    fn tables(&self) -> Vec<RawTable> {
        [tasks::TABLES, workers::TABLES, registrations::TABLES, &[TARIFFS]].concat()
    }

    fn observe(&mut self, what: &Observation<'_, Cluster>, view: &dyn View<Cluster>, rows: &mut dyn Rows) {
        let now = view.now();
        match *what {
            Observation::Notice { node, notice: &Notice::Began { copy } } => {
                let worker = view.state(node).and_then(Cluster::worker);
                self.tasks.leave_line(node, copy, worker.and_then(|worker| worker.wait_of(copy)), now);
                self.workers.begin(node, copy, now);
            }
            Observation::Notice { node, notice: &Notice::Ended { copy, how } } => {
                self.workers.end(node, copy, how, now, rows);
            }
            Observation::Notice { node, notice } => self.hear_hub(node, notice, view, rows),
            Observation::Sent { from, to, message: Message::Assign { assignments, .. } } => {
                let Some(sender) = view.state(from).and_then(Cluster::hub) else { return };
                for assignment in assignments {
                    let task = match sender.hub().task_of(assignment.copy) {
                        Some((task, false)) => Some(self.tasks.sent(task, assignment, to, now, rows)),
                        _ => None,
                    };
                    self.workers.expect(to, assignment, task, sender.hub().further_cores(assignment.copy));
                }
            }
            Observation::Sent { to, message: Message::Revoke { copies }, .. } => {
                copies.iter().for_each(|copy| self.tasks.recall(to, *copy));
            }
            Observation::Sent { to, message: &Message::Returned { task, .. }, .. } => {
                self.tasks.output_returned(task, to, now)
            }
            Observation::Down { node } => self.workers.stop(node, now, rows),
            Observation::End => {
                for node in (0..view.nodes()).map(NodeId) {
                    let worker = view.state(node).and_then(Cluster::worker);
                    for (copy, waited) in
                        worker.into_iter().flat_map(|worker| worker.times_in_line(view.clock(node)))
                    {
                        self.tasks.stay_in_line(node, copy, waited, now);
                    }
                }
                self.tasks.finish(rows);
                self.workers.finish(rows);
                self.registrations.finish(rows);
                for (node, tariff) in self.tariffs.iter().enumerate() {
                    rows.write(
                        &TARIFFS,
                        &[
                            node.into(),
                            tariff.idle_watts.into(),
                            tariff.busy_watts.into(),
                            tariff.price.into(),
                        ],
                    );
                }
            }
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Cluster>, view: &dyn View<Cluster>, rows: &mut dyn Rows) {
        match event {
            RunEvent::Stepped { node } => self.workers.look_at(node, view, rows),
            RunEvent::CommandArrived { command, sender } => {
                self.tasks.senders.note(command, sender, view.now())
            }
            _ => {}
        }
    }
}

impl ClusterWriter {
    pub(crate) fn new(config: &Config) -> Self {
        Self { tariffs: config.tariffs.clone(), ..Self::default() }
    }

    /// Every hub repeats what the leader has reported, so only the leader is heard.
    fn hear_hub(&mut self, from: NodeId, notice: &Notice, view: &dyn View<Cluster>, rows: &mut dyn Rows) {
        let Some(sender) = view.state(from).and_then(Cluster::hub) else { return };
        if sender.is_replicated() && !sender.log().leads() {
            return;
        }
        let hub = sender.hub();
        let now = view.now();
        match *notice {
            // After a pause, a hub may lead for a moment although it has a successor.
            Notice::Resumed { .. } if sender.is_replicated() && sender.log().term() < self.term => {}
            Notice::Resumed { .. } => {
                self.term = sender.log().term();
                self.tasks.catch_up(hub, now, rows);
                self.registrations.catch_up(hub, view, rows);
            }
            Notice::Accepted { first, count } => {
                self.tasks.accept(first.0..first.0 + u64::from(count), hub, now, rows)
            }
            Notice::Task { task, stage } => self.tasks.enter(task, stage, hub, now, rows),
            Notice::Assigned { task, attempt, copy, worker } => {
                self.tasks.assign(attempt.map(|_| task), copy, node(worker), now, rows);
            }
            Notice::Joined { worker } => self.registrations.begin(worker, hub, view),
            Notice::Lost { worker } => {
                self.registrations.end(worker, Some(now), "removed", rows);
                self.workers.release(node(worker), now, rows);
            }
            Notice::Blacklisted { worker } => registrations::blacklist(worker, now, rows),
            _ => {}
        }
    }
}

//! The clients and services of one run: a value, like the world.

mod servers;

use std::collections::{BTreeSet, VecDeque};

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{CommandId, Dice, Duration, Findings, Keys, Life, NodeId, Time};
use serde_json::Value;

use self::servers::ForServers;
use super::json::Body;
use super::judge::Judge;
use super::opening::Opening;
use super::operation::{Moment, Operation, Outcome, Remarks, TEMPORARILY_UNAVAILABLE};
use super::request_id::{Purpose, RequestId};
use super::requests::Requests;
use super::services::Services;
use super::topology;
use crate::common::description::Nature;
use crate::common::run_failure::RunFailure;
use crate::plan::maelstrom::{MaelstromPlan, WORKLOAD};
use crate::scenario::MaelstromWorkload as Workload;
use crate::workload::ended::Ended;

/// Keep the draws of clients and of services apart.
const OF_CLIENTS: Life = Life(2);
const OF_SERVICES: Life = Life(3);

/// A command that a node must get now.
#[derive(Clone, Debug)]
pub(super) struct Outgoing {
    pub(super) node: NodeId,
    pub(super) id: RequestId,
    pub(super) body: Value,
}

#[derive(Clone, Debug)]
enum Due {
    Topology(NodeId),
    FollowUp {
        client: u32,
        node: NodeId,
        request: Value,
    },
    FinalReads,
    /// A request leaves a node for a service, reaches the service, and its reply reaches the node.
    ServiceIsAsked {
        node: NodeId,
        request: Value,
    },
    ServiceAnswers {
        node: NodeId,
        request: Value,
    },
    AnswerArrives {
        node: NodeId,
        reply: Value,
    },
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Phase {
    Requests,
    /// The run has healed, and the final reads are still to come.
    Quiet,
    /// The last requests are under way.
    Last,
}

/// The workload of one run.
#[derive(Clone, Debug)]
pub(crate) struct MaelstromRun {
    plan: MaelstromPlan,
    phase: Phase,
    pub(super) opening: Opening,
    requests: Requests,
    services: Services,
    judge: Judge,
    /// The next request of a client is due at this time, or as soon after it as a client is idle.
    next_request: Time,
    idle: Vec<u32>,
    /// For each client, the number of its commands so far.
    sent: OrderedMap<u32, u32>,
    /// The place of each open operation among those of the judge.
    open: OrderedMap<CommandId, usize>,
    deadlines: OrderedSet<(Time, CommandId)>,
    due: OrderedMap<Moment, Due>,
    paused: BTreeSet<NodeId>,
    serial: u64,
    /// Counts the draws of clients.
    turns: u64,
    /// `None` unless the nodes are unmodified servers and their clients.
    servers: Option<ForServers>,
    /// All requests, from the end of the run until the observer takes them.
    pub(crate) ended: VecDeque<Ended>,
}

impl MaelstromRun {
    pub(crate) fn new(plan: &MaelstromPlan, keys: &Keys, nature: Nature) -> Self {
        let mut run = Self {
            plan: plan.clone(),
            phase: Phase::Requests,
            opening: Opening::new(nature),
            requests: Requests::new(&plan.spec),
            services: Services::default(),
            judge: Judge::new(plan, nature),
            next_request: Time::MAX,
            idle: (RequestId::FIRST_CLIENT..).take(plan.clients as usize).collect(),
            sent: OrderedMap::new(),
            open: OrderedMap::new(),
            deadlines: OrderedSet::new(),
            due: OrderedMap::new(),
            paused: BTreeSet::new(),
            serial: 0,
            turns: 0,
            servers: (nature == Nature::Servers).then(|| ForServers::new(plan)),
            ended: VecDeque::new(),
        };
        run.plan_request(Time::ZERO, &mut Dice::new(&keys.of_clients(), WORKLOAD, OF_CLIENTS, 0));
        run
    }

    /// A hunt has added faults to the run, under which a kind of request need not succeed.
    pub(crate) const fn excuse_failures(&mut self) {
        self.judge.needs_successes = false;
    }

    /// When the workload does something next.
    pub(crate) fn next(&self) -> Time {
        let request = match &self.servers {
            Some(servers) => self.next_of_load(servers),
            None if self.can_ask() => self.next_request,
            None => Time::MAX,
        };
        let deadline = self.deadlines.first().map_or(Time::MAX, |(at, _)| *at);
        request.min(deadline).min(self.due.first_key_value().map_or(Time::MAX, |(at, _)| at.time))
    }

    /// The first request waits until each node that takes requests has answered `init` and `topology`, or is down or paused.
    fn can_ask(&self) -> bool {
        let is_setting_up = |place: &usize| {
            let operation = &self.judge.operations[*place];
            operation.id.purpose == Purpose::Setup && !operation.is_excused
        };
        let are_ready = || {
            self.opening.awaited().all(|node| self.paused.contains(node))
                && !self.open.values().any(is_setting_up)
        };
        !self.idle.is_empty() && (self.turns > 0 || are_ready())
    }

    /// Whether all requests have been sent, and have ended.
    pub(crate) fn is_over(&self) -> bool {
        let is_to_send = |due: &Due| matches!(due, Due::FollowUp { .. });
        self.phase == Phase::Last && self.open.is_empty() && !self.due.values().any(is_to_send)
    }

    /// Does one thing that is due by now.
    pub(super) fn act(&mut self, now: Time, keys: &Keys, findings: &mut Findings) -> Option<Outgoing> {
        let keys = keys.of_clients();
        if let Some(first) = self.due.first_entry().filter(|first| first.key().time <= now) {
            let serial = first.key().serial;
            let due = first.remove();
            return self.carry_out(due, now, &mut Dice::new(&keys, WORKLOAD, OF_SERVICES, serial));
        }
        if let Some(&(_, id)) = self.deadlines.first().filter(|(at, _)| *at <= now) {
            self.end(id, now, Outcome::Unanswered, findings);
            return None;
        }
        if self.servers.is_some() {
            return self.act_on_load(now, &keys);
        }
        if self.next_request > now || !self.can_ask() {
            return None;
        }
        self.turns += 1;
        let dice = &mut Dice::new(&keys, WORKLOAD, OF_CLIENTS, self.turns);
        self.plan_request(now, dice);
        self.ask(now, dice)
    }

    /// An idle client sends its next request.
    fn ask(&mut self, now: Time, dice: &mut Dice<'_>) -> Option<Outgoing> {
        let client = self.idle.swap_remove(dice.below(self.idle.len() as u64) as usize);
        let mut request = self.requests.next(client, dice);
        if let Some(servers) = &self.servers {
            servers.rereads.steer(&mut request, self.plan.spec.workload.value, dice);
        }
        let node = self.plan.request_nodes.of_client(client - RequestId::FIRST_CLIENT);
        self.send(client, node, request, now, false)
    }

    /// The gaps between the requests of all clients are uniform.
    fn plan_request(&mut self, now: Time, dice: &mut Dice<'_>) {
        if self.plan.spec.rate > 0.0 {
            let longest = Duration::from_nanos((2e9 / self.plan.spec.rate) as u64);
            self.next_request =
                Time(now.0.saturating_add(dice.within(Duration::from_nanos(1)..longest).as_nanos()));
        }
    }

    fn carry_out(&mut self, due: Due, now: Time, dice: &mut Dice<'_>) -> Option<Outgoing> {
        let later = now + Duration::from_nanos(self.plan.service_latency.draw(dice.below(u64::MAX)));
        match due {
            Due::Topology(node) => {
                let request = topology::request(self.plan.spec.topology, &self.plan.request_nodes);
                return self.send(RequestId::SETUP_CLIENT, node, request, now, true);
            }
            Due::FollowUp { client, node, request } => {
                let is_first = !self.sent.contains_key(&client);
                return self.send(client, node, request, now, !is_first);
            }
            Due::FinalReads if self.servers.is_some() => {
                self.phase = Phase::Last;
                self.begin_final_requests(now);
            }
            Due::FinalReads => {
                self.phase = Phase::Last;
                let nodes = self.plan.request_nodes.clone();
                for &node in nodes.as_slice() {
                    let client = RequestId::FINAL_CLIENT + node.0;
                    let request = self.requests.final_read(client, &self.judge.operations);
                    self.schedule(now, Due::FollowUp { client, node, request });
                }
            }
            Due::ServiceIsAsked { node, request } => {
                self.schedule(later, Due::ServiceAnswers { node, request })
            }
            Due::ServiceAnswers { node, request } => {
                let reply = self.services.answer(node, &request, dice);
                self.judge.messages += 1;
                self.schedule(later, Due::AnswerArrives { node, reply });
            }
            Due::AnswerArrives { node, reply } => {
                return Some(Outgoing { node, id: self.next_id(0), body: reply });
            }
        }
        None
    }

    const fn moment(&mut self, time: Time) -> Moment {
        self.serial += 1;
        Moment { time, serial: self.serial }
    }

    fn schedule(&mut self, at: Time, due: Due) {
        let at = self.moment(at);
        self.due.insert(at, due);
    }

    fn next_id(&mut self, client: u32) -> RequestId {
        let sent = self.sent.entry(client).or_default();
        *sent = sent.wrapping_add(1);
        RequestId::new(client, *sent)
    }

    fn send(
        &mut self,
        client: u32,
        node: NodeId,
        request: Value,
        now: Time,
        is_follow_up: bool,
    ) -> Option<Outgoing> {
        let id = self.next_id(client);
        let body = request.clone();
        self.begin(id, node, request, now, is_follow_up)?;
        self.deadlines.insert((now + self.plan.spec.timeout, id.command()));
        Some(Outgoing { node, id, body })
    }

    /// `None` if the history is full.
    fn begin(
        &mut self,
        id: RequestId,
        node: NodeId,
        request: Value,
        now: Time,
        is_follow_up: bool,
    ) -> Option<()> {
        let (call, is_excused) = (self.moment(now), self.paused.contains(&node));
        let operation = Operation {
            id,
            node,
            request,
            call,
            due: now,
            end: None,
            outcome: Outcome::Unanswered,
            is_follow_up,
            is_excused,
            has_found_node_down: false,
            remarks: Remarks::default(),
        };
        self.open.insert(id.command(), self.judge.add(operation)?);
        Some(())
    }

    /// The client of an operation stops waiting.
    fn end(&mut self, id: CommandId, now: Time, outcome: Outcome, findings: &mut Findings) {
        let Some(place) = self.open.remove(&id) else { return };
        let at = self.moment(now);
        self.judge.end(place, at, outcome, findings);
        let operation = &self.judge.operations[place];
        self.deadlines.remove(&(operation.call.time + self.plan.spec.timeout, id));
        let (client, node) = (operation.id.client, operation.node);
        match self.requests.follow_up(operation) {
            Some(request) => self.schedule(now, Due::FollowUp { client, node, request }),
            None if (RequestId::FIRST_CLIENT..RequestId::FINAL_CLIENT).contains(&client) => {
                self.idle.push(client)
            }
            None => {}
        }
        self.follow_up_for_servers(place, now);
    }

    /// A command of `[[command]]` has reached its node.
    pub(super) fn written(&mut self, id: CommandId, node: NodeId, request: Body, now: Time) {
        let _ = self.begin(RequestId::of(id), node, request.into(), now, false);
    }

    /// Whether a client waits for the reply to this command.
    pub(super) fn waits_for(&self, id: CommandId) -> bool {
        self.open.contains_key(&id)
    }

    /// Some node has replied.
    pub(super) fn replied(&mut self, id: CommandId, reply: &Body, now: Time, findings: &mut Findings) {
        let Some(place) = self.open.get(&id) else { return };
        let outcome = self.judge.outcome_of(*place, reply, now, findings);
        self.end(id, now, outcome, findings);
    }

    /// A command has found its node down.
    pub(crate) fn refused(&mut self, id: CommandId, now: Time, findings: &mut Findings) {
        if let Some(place) = self.open.get(&id) {
            self.judge.operations[*place].is_excused = true;
            self.judge.operations[*place].has_found_node_down = true;
            self.end(id, now, Outcome::Failed { code: TEMPORARILY_UNAVAILABLE }, findings);
        }
    }

    pub(super) fn up(&mut self, node: NodeId, now: Time) {
        // Any other node may not speak the protocol of Maelstrom, so clients must not wait for its set-up.
        if !self.plan.request_nodes.contains(node) {
            return;
        }
        self.opening.up(node);
        if self.plan.spec.workload.value == Workload::Broadcast {
            self.schedule(now, Due::Topology(node));
        }
    }

    /// Whether a node that has started has yet to get its topology. No other command may come first.
    pub(crate) fn must_set_up(&self, now: Time) -> bool {
        self.due.iter().take_while(|(at, _)| at.time <= now).any(|(_, due)| matches!(due, Due::Topology(_)))
    }

    /// A node stops or pauses, so its open requests need not succeed.
    fn excuse(&mut self, node: NodeId) {
        for place in self.open.values() {
            let operation = &mut self.judge.operations[*place];
            operation.is_excused |= operation.node == node;
        }
    }

    pub(crate) fn set_paused(&mut self, node: NodeId, is_paused: bool) {
        if is_paused {
            self.paused.insert(node);
        } else {
            self.paused.remove(&node);
        }
        self.excuse(node);
    }

    pub(super) fn count_message(&mut self) {
        self.judge.messages += u64::from(!self.is_after_load());
    }

    /// A node sends a request in JSON to a service.
    pub(super) fn ask_service(&mut self, node: NodeId, request: &str, now: Time) {
        self.count_message();
        self.schedule(
            now,
            Due::ServiceIsAsked { node, request: serde_json::from_str(request).unwrap_or_default() },
        );
    }

    /// What was measured so far is left out.
    pub(crate) const fn warm_up(&mut self, now: Time) {
        (self.judge.measured_from, self.judge.messages) = (now, 0);
    }

    /// The faults have ended, and so do the requests of the clients.
    pub(crate) fn stop_clients(&mut self, now: Time) {
        (self.next_request, self.phase) = (Time::MAX, Phase::Last);
        self.stop_load(now);
        if self.plan.spec.workload.has_final_reads() {
            self.phase = Phase::Quiet;
            // Replicas cannot catch up while their connections are silent. Only servers have outages.
            self.schedule(self.judge.outages.silent_until().max(now) + self.plan.spec.quiet, Due::FinalReads);
        } else if self.servers.is_some() {
            self.phase = Phase::Quiet;
            self.schedule(now, Due::FinalReads);
        }
    }

    /// The run has come to its proper end, unless it has failed before its final reads.
    pub(super) fn close(&mut self, now: Time) {
        self.judge.has_unread_logs = self.requests.has_unread_logs();
        self.judge.is_complete = self.phase == Phase::Last || !self.plan.spec.workload.has_final_reads();
        self.close_for_servers(now);
    }

    pub(crate) fn close_requests(&mut self, end: Time) {
        self.ended = self.judge.load(end).into();
    }

    /// Measures and judges a run that was planned until `end`. `open` names the metric that counts open requests.
    /// A failure says why there is no verdict.
    pub(crate) fn finish(self, end: Time, open: &'static str, findings: &mut Findings) -> Option<RunFailure> {
        let end = self.end_of_overtime().unwrap_or(end);
        self.judge.finish(end, open, findings)
    }
}

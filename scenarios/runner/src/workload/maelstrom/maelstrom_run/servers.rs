//! What the workload does only for unmodified servers. All other protocols stay comparable with Maelstrom.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Dice, Duration, Keys, Life, NodeId, Time};
use seedbed_sim::fault::Action;

use super::{Due, MaelstromRun, Outgoing, Phase};
use crate::plan::maelstrom::{MaelstromPlan, WORKLOAD};
use crate::workload::maelstrom::backlog::{Backlog, Unsent};
use crate::workload::maelstrom::final_requests::{Ending, FinalRequests, Next};
use crate::workload::maelstrom::outages::{Change, Outage, RECOVERY};
use crate::workload::maelstrom::rereads::Rereads;

/// Keeps the draws of arrivals apart from those of clients, services and the nemesis. So the load does not depend on the servers.
const OF_ARRIVALS: Life = Life(5);
const OF_UNSENT: Life = Life(6);
/// Servers without faults violate `served` if a final request fails for this long. Leases and sessions often last up to 30 s.
const PATIENCE: Duration = Duration::from_secs(40);

#[derive(Clone, Debug)]
pub(super) struct ForServers {
    backlog: Backlog,
    /// The requests that have been due so far.
    arrivals: u64,
    pub(super) rereads: Rereads,
    final_requests: Option<FinalRequests>,
    /// When the clients have stopped.
    end_of_load: Option<Time>,
    /// Whether the scenario has a `run.heal`, and so says how long the servers have for their recovery.
    has_healed: bool,
    /// When each node has last replied to a request that had timed out.
    late_replies: OrderedMap<NodeId, Time>,
    end_of_overtime: Option<Time>,
}

impl ForServers {
    pub(super) fn new(plan: &MaelstromPlan) -> Self {
        Self {
            backlog: Backlog::new(plan.clients),
            arrivals: 0,
            rereads: Rereads::default(),
            final_requests: None,
            end_of_load: None,
            has_healed: false,
            late_replies: OrderedMap::new(),
            end_of_overtime: None,
        }
    }
}

/// The open load.
impl MaelstromRun {
    /// When a request is next due, sent or given up.
    pub(super) fn next_of_load(&self, servers: &ForServers) -> Time {
        // The load begins when the clients have started.
        let arrival = if servers.arrivals > 0 || self.can_ask() { self.next_request } else { Time::MAX };
        let waiting =
            if self.idle.is_empty() { servers.backlog.deadline() } else { servers.backlog.oldest() };
        arrival.min(waiting.unwrap_or(Time::MAX))
    }

    /// Does one of these things, if it is due by now.
    pub(super) fn act_on_load(&mut self, now: Time, keys: &Keys) -> Option<Outgoing> {
        if self.next_of_load(self.servers.as_ref()?) > now {
            return None;
        }
        let servers = self.servers.as_mut()?;
        if !self.idle.is_empty()
            && let Some(due) = servers.backlog.pop()
        {
            self.turns += 1;
            let outgoing = self.ask(now, &mut Dice::new(keys, WORKLOAD, super::OF_CLIENTS, self.turns))?;
            self.judge.operations[self.open[&outgoing.id.command()]].due = due;
            return Some(outgoing);
        }
        if servers.backlog.deadline().is_some_and(|deadline| deadline <= now) {
            let due = servers.backlog.pop()?;
            let kind = self.requests.next_kind(&mut Dice::new(keys, WORKLOAD, OF_UNSENT, due.0));
            let is_excused = self.open.values().all(|place| self.judge.operations[*place].is_excused);
            self.judge.add_unsent(Unsent { kind, due, given_up: now, is_excused });
            return None;
        }
        servers.arrivals += 1;
        servers.backlog.push(now);
        let dice = &mut Dice::new(keys, WORKLOAD, OF_ARRIVALS, servers.arrivals);
        self.plan_request(now, dice);
        None
    }

    /// The end of the time that charts of requests show, in a run that is over at `end`.
    pub(crate) fn end_of_load(&self, end: Time) -> Time {
        self.servers.as_ref().and_then(|servers| servers.end_of_load).unwrap_or(end)
    }
}

/// Faults, and what follows them.
impl MaelstromRun {
    pub(crate) fn note_action(&mut self, action: &Action, now: Time) {
        if let Some(change) = Change::of(action) {
            self.note_change(change, now);
        }
    }

    pub(in crate::workload::maelstrom) fn note_change(&mut self, change: Change, now: Time) {
        let Some(servers) = &mut self.servers else { return };
        servers.has_healed |= matches!(change, Change::Heals);
        if self.judge.outages.apply(change, now) {
            servers.rereads.note_fault(now);
        }
    }

    /// Whether its final requests come also without a healing, and may take longer than that.
    pub(crate) const fn needs_overtime(&self) -> bool {
        self.servers.is_some()
    }

    /// The figures show the requests as they are now, whatever becomes of the open ones in the overtime.
    pub(crate) fn end_figures(&mut self, now: Time) {
        self.judge.load_at_planned_end = Some(self.judge.load(now));
    }

    pub(super) fn end_of_overtime(&self) -> Option<Time> {
        self.servers.as_ref()?.end_of_overtime
    }

    pub(in crate::workload::maelstrom) fn note_reply(&mut self, node: NodeId, id: CommandId, now: Time) {
        if let Some(servers) = &mut self.servers
            && !self.open.contains_key(&id)
        {
            servers.late_replies.insert(node, now);
        }
    }

    pub(super) fn stop_load(&mut self, now: Time) {
        let Some(servers) = &mut self.servers else { return };
        servers.end_of_load = Some(now);
        // These few have not yet waited for long, so they have neither failed nor begun.
        servers.backlog.clear();
    }

    pub(super) fn begin_final_requests(&mut self, now: Time) {
        let Some(servers) = &mut self.servers else { return };
        let (final_requests, first) = FinalRequests::begin(&self.plan, &self.judge.operations, now);
        servers.final_requests = Some(final_requests);
        self.schedule_final_requests(first, now);
    }

    /// Whether the messages between nodes no longer belong to the load.
    pub(super) fn is_after_load(&self) -> bool {
        self.servers.is_some() && (self.phase == Phase::Last || self.judge.load_at_planned_end.is_some())
    }

    /// The operation at this place of the history has ended.
    pub(super) fn follow_up_for_servers(&mut self, place: usize, now: Time) {
        let Some(servers) = &mut self.servers else { return };
        let history = &self.judge.operations;
        match &mut servers.final_requests {
            Some(final_requests) if history[place].is_final() => {
                let next = final_requests.follow_up(history, place, now);
                self.schedule_final_requests(next, now);
            }
            _ => servers.rereads.note(&history[place], self.plan.spec.workload.value),
        }
    }

    fn schedule_final_requests(&mut self, all: Vec<Next>, now: Time) {
        for Next { client, node, request, pause } in all {
            self.schedule(now + pause, Due::FollowUp { client, node, request });
        }
    }

    /// Until when the run must continue for the final requests, as far as is known now. Each success moves that time.
    pub(crate) fn overtime_until(&self, now: Time) -> Time {
        let Some(final_requests) = self.servers.as_ref().and_then(|servers| servers.final_requests.as_ref())
        else {
            // They are about to begin.
            return now + self.plan.spec.timeout;
        };
        let (progress, timeout) = (final_requests.last_progress, self.plan.spec.timeout);
        let patience = PATIENCE.max(timeout * 2);
        match self.judge.outages.last() {
            // Only the slower nodes are left, and they stop by themselves.
            _ if !final_requests.is_pending() => progress + patience,
            None => progress + patience,
            // The servers may still fail over, but their failure would show nothing.
            Some(outage) if outage.until > now => progress + timeout,
            // Final reads that have waited for silent connections may have begun only just now.
            Some(outage) if self.is_healing_too_short(outage, now) => {
                if self.plan.spec.workload.has_final_reads() { progress + timeout } else { now }
            }
            Some(outage) => progress.max(outage.silent_until()) + patience,
        }
    }

    fn is_healing_too_short(&self, outage: Outage, now: Time) -> bool {
        let workload = self.plan.spec.workload.value;
        let mut since = self.judge.operations.iter().rev().take_while(|it| it.call.time >= outage.until);
        self.servers.as_ref().is_some_and(|servers| servers.has_healed)
            && now < outage.until + RECOVERY
            && !since.any(|operation| operation.is_served(workload))
    }

    pub(super) fn close_for_servers(&mut self, now: Time) {
        if let Some(servers) = &mut self.servers {
            servers.end_of_overtime = Some(now);
        }
        let Some(final_requests) = self.servers.as_ref().and_then(|servers| servers.final_requests.as_ref())
        else {
            return;
        };
        self.judge.has_unread_logs = final_requests.has_unread_logs();
        self.judge.has_unread_data = final_requests.has_unread_data();
        self.judge.ending = Some(match (self.excuse_for_servers(now), final_requests.failure()) {
            _ if final_requests.is_served() => Ending::Served,
            (Some(excuse), _) => {
                Ending::Unjudged(format!("the final requests have not succeeded, but {excuse}"))
            }
            (None, Some(failure)) => Ending::Unserved { failure },
            (None, None) => Ending::Unjudged("the run has ended before its final requests".into()),
        });
    }

    /// Why sound servers, too, might not serve by now.
    fn excuse_for_servers(&self, now: Time) -> Option<String> {
        let outages = &self.judge.outages;
        let outage = outages.last()?;
        Some(if let Some(node) = outages.down() {
            format!("{node} stays down")
        } else if outage.until > now {
            "a fault lasts beyond the end of the run: set `run.heal`".into()
        } else if self.is_healing_too_short(outage, now) {
            format!("the healing is too short for a recovery: raise `run.heal` to {RECOVERY}")
        } else if outages.has_lost_disk {
            "a node has lost its disk, after which servers may need an operator".into()
        } else if self.are_clients_stuck(outage) {
            "no client has returned from a call that has met a fault: give each call a timeout below `maelstrom.timeout`".into()
        } else {
            return None;
        })
    }

    /// A client without timeouts can wait for ever for a machine that has lost its power. It then asks the servers nothing more.
    fn are_clients_stuck(&self, outage: Outage) -> bool {
        let is_stuck = |node| {
            let of_node = self.judge.operations.iter().rev().filter(|operation| operation.node == node);
            let first_unanswered = of_node.take_while(|operation| !operation.has_reply()).last();
            // A client whose timeout is longer than that of the workload does return, only too late.
            let late_reply = self.servers.as_ref().and_then(|servers| servers.late_replies.get(&node));
            first_unanswered.is_some_and(|operation| operation.call.time < outage.until)
                && late_reply.is_none_or(|at| *at < outage.until)
        };
        // A node that is itself a server has no such excuse.
        self.plan.has_nodes_without_requests()
            && self.plan.request_nodes.as_slice().iter().copied().all(is_stuck)
    }
}

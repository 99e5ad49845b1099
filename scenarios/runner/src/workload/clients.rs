//! Clients: they send commands to nodes, wait for answers, and measure how long that takes.
//!
//! A client is not a node: its commands reach a node after a delay, and may get lost. Where clients speak a protocol of
//! their own, a node is their machine, as in `distri`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seedbed_contract::run_event::Sender;
use seedbed_contract::{
    Answer, CommandId, Dice, Duration, Findings, Keys, Life, NodeId, Purpose, Request, RequestOutcome,
    Subject, Time, Turn,
};
use seedbed_sim::fault::{Impact, Scene, identities};

use super::client_target::ClientTarget;
use super::ended::{Ended, Exchange, command_kind};
use super::generators::{CommandSource, Generators};
use super::latencies::{self, Latencies, Latency};
use super::persistent::Persistent;
use super::preload::Preload;
use super::recorder::Recorder;
use super::sessions::Sessions;
use crate::common::remarks::warn_of_results;
use crate::plan::client_plan::{ArrivalPlan, ClientPlan};
use crate::plan::latencies::LatencyPart;
use crate::plan::metrics::COMMANDS_BY_WORKLOAD;

/// All clients of a run: a value, like the world. Those of one `[workload]` are a group.
#[derive(Clone, Debug)]
pub struct Clients {
    groups: Vec<Group>,
    /// Commands of all groups so far.
    sent: u64,
    /// No client starts while this lasts.
    preload: Option<Box<Preload>>,
    has_started_late: bool,
    latency_parts: Vec<LatencyPart>,
    /// The end of the warm-up.
    measured_from: Time,
    /// For each workload. See `Declarations::keys_per_read`.
    pub(crate) keys_per_read: Vec<u32>,
}

/// The commands in the recorded past of a run.
#[derive(Clone, Debug, Default)]
pub struct Earlier {
    /// Whether they came from these same workloads.
    pub is_simulated: bool,
    count: u64,
    /// By group: how many ids they have used.
    used: BTreeMap<u64, u64>,
}

impl Earlier {
    /// Counts a recorded command, so that no later one gets its id.
    pub fn note(&mut self, id: CommandId) {
        if Preload::has_sent(id) {
            return;
        }
        let used = self.used.entry(id.0 >> GROUP).or_default();
        (*used, self.count) = ((*used).max(id.0 % (1 << GROUP) % ATTEMPT + 1), self.count + 1);
    }
}

/// The clients of one workload.
#[derive(Clone, Debug)]
struct Group {
    plan: ClientPlan,
    /// The identity of its first command: those of other groups are far away.
    base: u64,
    /// Who sends a command when.
    arrivals: BTreeSet<(Time, u64)>,
    /// Commands that wait for an answer, each as it would end if its client gave up now.
    waiting: BTreeMap<u64, Ended>,
    /// When their clients give up.
    deadlines: BTreeSet<(Time, u64)>,
    /// For commands whose clients have given up, when their requests began. A paused node may still handle them.
    given_up: BTreeMap<u64, Time>,
    /// How often each client that waits for its answers has asked; of the others, each asks once.
    asked: Vec<u64>,
    sent: u64,
    /// The commands that stateful clients have sent. For them, `sent` counts operations.
    attempts: u64,
    /// Whether its commands have found nodes to go to.
    impact: Impact,
    measured: Measured,
    /// The requests that have ended, until the observer takes them.
    ended: VecDeque<Ended>,
}

/// What became of the commands that were sent since the warm-up.
#[derive(Clone, Debug, Default)]
struct Measured {
    sent: u64,
    answered: u64,
    failed: u64,
    latencies: Latencies,
    /// The successes that have reached their clients since the warm-up and before `stop`, whenever they were sent.
    completed: u64,
    /// When the last request has ended.
    last_end: Time,
}

/// In which draws of a command's address: arrivals, delays and losses are apart.
const ARRIVAL: u64 = 0;
const THERE: u64 = 1;
const BACK: u64 = 2;
const LOST_THERE: u64 = 3;
const LOST_BACK: u64 = 4;
/// The further replies of a stream continue after `LOST_BACK`, so these are far away.
const LINKS_THERE: u64 = u64::MAX - 1;
const LINKS_BACK: u64 = u64::MAX - 2;
/// Keeps the addresses at which targets are drawn apart from those of commands.
const TARGET: u64 = 1 << 62;
/// Keeps the commands of stateful clients apart from the numbers of their operations.
const ATTEMPT: u64 = 1 << 46;
/// Commands of different groups differ in the bits from here on.
const GROUP: u32 = 48;
/// The shortest time for which a client thinks: one that asks at once, and is answered at once, would stop the world's
/// clock. After a failure it is longer: a client backs off from a node that fails.
const PAUSE: Duration = Duration::from_micros(1);
const PAUSE_FAILED: Duration = Duration::from_millis(1);
/// Not a node: whose dice clients throw.
pub(super) const CLIENTS: NodeId = NodeId(u32::MAX);
/// Clients that wait longer than this for their data have waited for more than the start of the cluster.
const PRELOAD_WAIT_MAX: Duration = Duration::from_secs(5);

/// A way between a client and a node.
#[derive(Clone, Copy)]
pub(crate) enum Way {
    There,
    /// `nth` tells several replies to one command apart.
    Back {
        nth: u64,
    },
}

/// What the [`Sessions`] ask of the group of an operation or command.
impl Clients {
    pub(super) const fn group_of(id: u64) -> usize {
        (id >> GROUP) as usize
    }

    /// The name of a client in a history.
    pub(crate) fn name(id: u64, turn: Turn) -> String {
        match Self::group_of(id) {
            0 => turn.client.to_string(),
            group => format!("{}/{}", group + 1, turn.client),
        }
    }

    /// The draws of a step of a client, which are apart from those that make commands.
    pub(super) const fn dice_of_step(keys: &Keys, serial: u64) -> Dice<'_> {
        Dice::new(keys, CLIENTS, Life(1), serial)
    }

    /// Whether the client of this operation is one of `[workload]` that retries, and waits for no quorum.
    pub(crate) fn believes_one_reply(&self, id: u64) -> bool {
        let persistence = self.groups[Self::group_of(id)].plan.persistence;
        persistence.needs_memory() && persistence.quorum == 1
    }

    pub(super) fn has_lasting_clients(&self, id: u64) -> bool {
        !self.groups[Self::group_of(id)].asked.is_empty()
    }

    /// The nodes that `to` selects in the step with this serial number.
    pub(super) fn targets(&mut self, id: u64, serial: u64, scene: &dyn Scene, keys: &Keys) -> Vec<NodeId> {
        self.groups[Self::group_of(id)].targets(ATTEMPT | serial, scene, keys)
    }

    pub(super) fn next_attempt(&mut self, id: u64, node: NodeId) -> CommandId {
        let group = &mut self.groups[Self::group_of(id)];
        if let Some(Ended { request, .. }) = group.waiting.get_mut(&id) {
            request.node = Some(node);
            // What kept an earlier attempt from its node says nothing of this one.
            request.outcome = RequestOutcome::Failed;
        }
        group.attempts += 1;
        CommandId(group.base | ATTEMPT | group.attempts)
    }

    pub(super) fn is_lost(&self, keys: &Keys, id: CommandId, way: Way) -> bool {
        let what = match way {
            Way::There => LOST_THERE,
            Way::Back { nth } => LOST_BACK + nth,
        };
        keys.roll(Purpose::Workload).at(id.0, what) < self.groups[Self::group_of(id.0)].plan.loss
    }

    /// The draw for the part of a way that leads over the links between two nodes.
    pub(super) const fn draw_on_links(keys: &Keys, id: CommandId, way: Way) -> u64 {
        keys.roll(Purpose::Workload)
            .at(id.0, if matches!(way, Way::There) { LINKS_THERE } else { LINKS_BACK })
    }

    /// The client of a command that a node handles now, as an attempt of `request`. None if no group has sent it.
    pub(crate) fn sender(&self, keys: &Keys, id: CommandId, request: u64, now: Time) -> Option<Sender> {
        let workload = Self::group_of(id.0);
        let group = self.groups.get(workload)?;
        let waiting = group.waiting.get(&request).map(|waiting| waiting.request.began);
        // Earlier attempts and the wait for a paused or busy node are part of the way.
        let began = waiting.or_else(|| group.given_up.get(&id.0).copied());
        let way_there = began.map_or_else(|| group.access(keys, id.0, THERE), |began| now.since(began));
        Some(Sender {
            workload: workload as u32,
            request: CommandId(request),
            has_session: !group.asked.is_empty(),
            keys_per_read: self.keys_per_read.get(workload).copied().unwrap_or(1),
            way_there,
            way_back: group.access(keys, id.0, BACK),
        })
    }

    pub(super) fn delay(&self, keys: &Keys, id: CommandId, way: Way) -> Duration {
        self.groups[Self::group_of(id.0)].access(
            keys,
            id.0,
            if matches!(way, Way::There) { THERE } else { BACK },
        )
    }

    /// Says why the latest attempt of a request has failed. The request still waits, or has just ended.
    pub(super) fn note_failure(
        &mut self,
        id: u64,
        outcome: RequestOutcome,
        reason: Option<Cow<'static, str>>,
    ) {
        let group = &mut self.groups[Self::group_of(id)];
        let just_ended = group.ended.back_mut().filter(|last| last.request.id.0 == id);
        if let Some(failed) = group.waiting.get_mut(&id).or(just_ended) {
            failed.request.outcome = outcome;
            failed.reason = reason;
        }
    }

    /// The kind of a request that still waits.
    pub(super) fn kind_of(&self, id: u64) -> Option<&'static str> {
        Some(self.groups.get(Self::group_of(id))?.waiting.get(&id)?.kind)
    }

    /// An operation has its result.
    pub(super) fn conclude(&mut self, keys: &Keys, id: u64, answer: Answer, now: Time) {
        self.groups[Self::group_of(id)].conclude(keys, id, answer, now);
    }
}

impl Clients {
    /// The clients of these workloads, before their first command.
    pub fn new(plans: &[ClientPlan], keys: &Keys) -> Self {
        let groups = plans.iter().zip(0..).map(|(plan, group)| Group::new(plan, group << GROUP, keys));
        Self {
            groups: groups.collect(),
            sent: 0,
            preload: Preload::of(plans).map(Box::new),
            has_started_late: false,
            latency_parts: Vec::new(),
            measured_from: Time::ZERO,
            keys_per_read: Vec::new(),
        }
    }

    /// The same with further metrics.
    pub(crate) fn measuring(self, parts: &[LatencyPart], measured_from: Time) -> Self {
        Self { latency_parts: parts.into(), measured_from, ..self }
    }

    /// Continues at this time, after the commands of a recorded past. No id comes twice.
    pub(crate) fn resume(&mut self, at: Time, earlier: &Earlier) {
        // Only a command of a client shows that all data were stored.
        if earlier.is_simulated && earlier.count > 0 {
            self.preload = None;
        }
        self.preload.iter_mut().for_each(|preload| preload.resume(at));
        for (group, number) in self.groups.iter_mut().zip(0..) {
            match earlier.is_simulated {
                true => group.sent = earlier.used.get(&number).copied().unwrap_or_default(),
                false => group.base |= 1 << (GROUP - 1),
            }
            group.resume(at);
        }
        self.sent = earlier.count.max(self.groups.iter().map(|group| group.sent).sum());
    }

    /// When a client does something next.
    pub fn next(&self) -> Time {
        if let Some(preload) = &self.preload {
            return preload.next();
        }
        self.groups.iter().map(Group::next).min().unwrap_or(Time::MAX)
    }

    /// Whether no client waits for a reply, or will send another command.
    pub(crate) fn are_done(&self) -> bool {
        self.groups.iter().all(Group::is_done)
    }

    /// Whether a workload that will come to an end has not done so yet.
    pub(crate) fn has_finite_work_left(&self) -> bool {
        self.groups.iter().any(|group| group.plan.is_finite && !group.is_done())
    }

    pub(crate) const fn is_preloading(&self) -> bool {
        self.preload.is_some()
    }

    /// Does what is due by now. Each group has commands of its own kind.
    pub(crate) fn act<P: Subject>(
        &mut self,
        loads: &[P::Load],
        generators: &Generators<P>,
        system: &mut dyn ClientTarget<P>,
        sessions: &mut Sessions<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        if let Some(preload) = &mut self.preload {
            preload.act(generators, system, recorder);
            system.set_preloading(!preload.is_done());
            if !preload.is_done() {
                return;
            }
            self.preload = None;
            for group in &mut self.groups {
                self.has_started_late |= group.postpone_start(system.now()) > PRELOAD_WAIT_MAX;
            }
        }
        for (group, source) in self.groups.iter_mut().zip(CommandSource::all(loads, generators)) {
            group.act(&source, &mut self.sent, system, sessions, recorder);
        }
        sessions.act(self, system, recorder);
    }

    /// A node answered. The answer still has to reach its client: returns when it does, if it does.
    pub fn replied(&mut self, keys: &Keys, id: CommandId, answer: Answer, now: Time) -> Option<Time> {
        if Preload::has_sent(id) {
            self.preload.as_mut()?.ended(id, answer, now);
            return Some(now);
        }
        self.groups.get_mut((id.0 >> GROUP) as usize)?.replied(keys, id, answer, now)
    }

    /// The node was down: the client's connection is refused. Returns when the client knows it.
    pub fn refused(&mut self, keys: &Keys, id: CommandId, now: Time) -> Option<Time> {
        if Preload::has_sent(id) {
            return self.replied(keys, id, Answer::Failed, now);
        }
        let group = self.groups.get_mut((id.0 >> GROUP) as usize)?;
        let at = now + group.access(keys, id.0, BACK);
        group.settle(keys, id.0, RequestOutcome::NodeDown, at);
        Some(at)
    }

    pub(super) fn pop_ended(&mut self) -> Option<Ended> {
        self.groups.iter_mut().find_map(|group| group.ended.pop_front())
    }

    /// Reports the requests that still wait as open. They stay, for [`finish`](Self::finish) to count.
    pub(super) fn close_requests(&mut self, end: Time) {
        for group in &mut self.groups {
            group
                .ended
                .extend(group.waiting.values().map(|open| open.clone().conclude(RequestOutcome::Open, end)));
        }
    }

    /// No client sends anything from this time on.
    pub(crate) fn stop(&mut self, at: Duration) {
        self.groups.iter_mut().for_each(|group| group.plan.stop = group.plan.stop.min(at));
    }

    /// How many values have been measured.
    pub fn measured(&self) -> usize {
        self.groups
            .iter()
            .map(|group| group.measured.latencies.finished.len() + group.measured.latencies.censored.len())
            .sum()
    }

    /// For each workload, whether it has sent a command to a node.
    pub(crate) fn impacts(&self) -> impl Iterator<Item = Impact> {
        self.groups.iter().map(|group| group.impact)
    }

    /// Leaves out the commands that were sent so far, also those that still wait: the warm-up is over.
    pub fn warm_up(&mut self) {
        for group in &mut self.groups {
            group.measured = Measured::default();
            group.waiting.values_mut().for_each(|command| command.request.is_measured = false);
        }
    }

    /// The successes per second of the time in which clients were at work. A backlog that is answered after `stop` does not count.
    pub(crate) fn throughput(&self, end: Time) -> Option<f64> {
        let start = self.groups.iter().map(|group| Time::ZERO + group.plan.start).min()?;
        let stop = self.groups.iter().map(|group| group.end_of_work(end)).max()?;
        let seconds = stop.since(start.max(self.measured_from).min(stop)).as_secs_f64();
        let completed: u64 = self.groups.iter().map(|group| group.measured.completed).sum();
        (seconds > 0.0).then(|| completed as f64 / seconds)
    }

    /// Puts what was measured among the findings, for a run that is over at `end`. `open` names the metric that counts
    /// the commands that still wait.
    pub fn finish(self, end: Time, open: &'static str, findings: &mut Findings) {
        let sent: Vec<String> = self.groups.iter().map(|group| group.sent.to_string()).collect();
        findings.words.insert(COMMANDS_BY_WORKLOAD.name, sent.join(";"));
        let count = |of: &dyn Fn(&Group) -> u64| self.groups.iter().map(of).sum::<u64>() as f64;
        findings.number("commands", count(&|group| group.measured.sent));
        findings.number("answered", count(&|group| group.measured.answered));
        findings.number("failed", count(&|group| group.measured.failed));
        findings.number(open, count(&|group| group.open().count() as u64));
        if self.preload.is_some() {
            warn_of_results(findings, "no client has started, because the data of `stored` were never all stored: check `run.duration`, the room on the disks, and the faults".into());
        } else if self.has_started_late {
            warn_of_results(
                findings,
                format!(
                    "clients have waited more than {PRELOAD_WAIT_MAX} for the data of `stored`: raise `workload.start`"
                ),
            );
        }
        let latencies: Vec<Latencies> =
            self.groups.into_iter().map(|group| group.into_latencies(end)).collect();
        latencies::report(&latencies, &self.latency_parts, findings);
    }
}

impl Group {
    fn new(plan: &ClientPlan, base: u64, keys: &Keys) -> Self {
        let mut group = Self {
            plan: plan.clone(),
            base,
            arrivals: BTreeSet::new(),
            waiting: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            given_up: BTreeMap::new(),
            asked: Vec::new(),
            sent: 0,
            attempts: 0,
            impact: Impact::NotDue,
            measured: Measured::default(),
            ended: VecDeque::new(),
        };
        let start = Time::ZERO + plan.start;
        match &plan.arrivals {
            ArrivalPlan::Open(gap) => group.arrive(start + draw(keys, gap, base, ARRIVAL), 0),
            ArrivalPlan::Trace(times) => group.arrive(start + times[0], 0),
            ArrivalPlan::Closed(count, think) => {
                group.asked = vec![0; *count as usize];
                for client in 0..u64::from(*count) {
                    group.arrive(start + draw(keys, think, !(base | client), ARRIVAL), client);
                }
            }
        }
        group
    }

    fn resume(&mut self, at: Time) {
        let (start, each) = (Time::ZERO + self.plan.start, self.sent / self.asked.len().max(1) as u64);
        self.asked.fill(each);
        self.attempts = self.sent;
        self.arrivals = match &self.plan.arrivals {
            ArrivalPlan::Trace(times) => {
                self.sent = self.sent.max(times.partition_point(|time| start + *time < at) as u64);
                times.get(self.sent as usize).map(|time| (start + *time, self.sent)).into_iter().collect()
            }
            _ => self.arrivals.iter().map(|(first, client)| (*first + at.since(start), *client)).collect(),
        };
    }

    /// The measured commands whose clients still wait.
    fn open(&self) -> impl Iterator<Item = &Request> {
        self.waiting.values().map(|command| &command.request).filter(|request| request.is_measured)
    }

    /// The requests that still wait are censored.
    fn into_latencies(self, end: Time) -> Latencies {
        let mut latencies = self.measured.latencies;
        for Ended { request, kind, .. } in self.waiting.values().filter(|open| open.request.is_measured) {
            latencies.censored.push(Latency {
                kind,
                milliseconds: end.since(request.began).min(self.plan.timeout).as_millis_f64(),
            });
        }
        latencies
    }

    /// Lets the clients start no sooner than now. Returns their delay.
    fn postpone_start(&mut self, now: Time) -> Duration {
        let delay = now.since(Time::ZERO + self.plan.start);
        self.plan.start += delay;
        self.arrivals = self.arrivals.iter().map(|(at, client)| (*at + delay, *client)).collect();
        delay
    }

    /// Clients that have run out of commands stop with their last request.
    fn end_of_work(&self, end: Time) -> Time {
        let is_trace = matches!(self.plan.arrivals, ArrivalPlan::Trace(_));
        let has_run_out = self.waiting.is_empty()
            && (self.sent >= self.plan.count || (is_trace && self.arrivals.is_empty()));
        let end = if has_run_out { self.measured.last_end.min(end) } else { end };
        Time::ZERO + self.plan.stop.min(end.since(Time::ZERO))
    }

    fn is_done(&self) -> bool {
        let is_due = |(at, _): &(Time, u64)| at.since(Time::ZERO) < self.plan.stop;
        self.waiting.is_empty()
            && (self.sent >= self.plan.count || !self.arrivals.first().is_some_and(is_due))
    }

    fn next(&self) -> Time {
        let first = |all: &BTreeSet<(Time, u64)>| all.first().map_or(Time::MAX, |(at, _)| *at);
        first(&self.arrivals).min(first(&self.deadlines))
    }

    fn act<P: Subject>(
        &mut self,
        source: &CommandSource<'_, P>,
        sent: &mut u64,
        system: &mut dyn ClientTarget<P>,
        sessions: &mut Sessions<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        let now = system.now();
        while let Some(&(at, id)) = self.deadlines.first()
            && at <= now
        {
            self.deadlines.pop_first();
            if let Some(Ended { request, .. }) = self.waiting.get(&id) {
                let commands = sessions.commands_of(id).iter().map(|command| command.0).chain([id]);
                self.given_up.extend(commands.map(|command| (command, request.began)));
                if let Some(recorder) = recorder {
                    recorder.gave_up(CommandId(id));
                }
                sessions.close(id, Answer::Failed, !self.asked.is_empty());
                self.settle(system.keys(), id, RequestOutcome::TimedOut, now);
            }
        }
        while let Some(&(at, client)) = self.arrivals.first()
            && at <= now
        {
            self.arrivals.pop_first();
            self.send(client, source, sent, system, sessions, recorder);
        }
    }

    /// `number` counts the commands of all groups.
    fn send<P: Subject>(
        &mut self,
        client: u64,
        source: &CommandSource<'_, P>,
        number: &mut u64,
        system: &mut dyn ClientTarget<P>,
        sessions: &mut Sessions<P>,
        recorder: &mut Option<Recorder<P>>,
    ) {
        let now = system.now();
        if self.sent >= self.plan.count || now.since(Time::ZERO) >= self.plan.stop {
            return;
        }
        let id = self.base | self.sent;
        let keys = system.keys().of_clients();
        let mut dice = Dice::new(&keys, CLIENTS, Life(0), id);
        let turn = self.turn(client, *number);
        // A protocol without commands has nothing for clients to do.
        let Some(mut command) = source.command(turn, &mut dice) else { return };
        P::fit_to_members(source.load, &mut command, &|node| system.is_member(node), &mut dice);
        let persistence = self.plan.persistence;
        let command = persistence.with_key(command, id, &sessions.retries);
        (self.sent, *number) = (self.sent + 1, *number + 1);
        self.measured.sent += 1;
        if let Some(asked) = self.asked.get_mut(client as usize) {
            *asked += 1;
        }
        self.next_arrival(&keys, now, id);
        if let Some(exchanges) = &mut sessions.exchanges {
            exchanges.insert(id, Exchange { command: command.clone(), reply: None });
        }
        let kind = command_kind::<P>(&command);
        self.measured.latencies.kinds.insert(kind);
        let with_memory = sessions
            .take_idle(Clients::group_of(id), client)
            .or_else(|| P::client(source.load))
            .or_else(|| {
                persistence
                    .needs_memory()
                    .then(|| Box::new(Persistent::new(persistence, sessions.retries)) as _)
            });
        if let Some(with_memory) = with_memory {
            self.wait(id, turn, kind, None, now);
            return sessions.begin(id, with_memory, turn, command, now);
        }
        let target = self.targets(id, &*system, &keys).first().copied();
        self.wait(id, turn, kind, target, now);
        let Some(target) = target else {
            return self.settle(&keys, id, RequestOutcome::NoTarget, now);
        };
        if let Some(recorder) = recorder {
            recorder.sent(Clients::name(id, turn), CommandId(id), now, &command);
        }
        if keys.roll(Purpose::Workload).at(id, LOST_THERE) >= self.plan.loss {
            let delay = self.access(&keys, id, THERE);
            system.command(now + delay, target, CommandId(id), command);
        }
    }

    /// A client begins to wait for the outcome of a request.
    fn wait(&mut self, id: u64, turn: Turn, kind: &'static str, node: Option<NodeId>, now: Time) {
        let mut request = Request::new(CommandId(id), now);
        request.workload = Clients::group_of(id) as u32;
        request.client = turn.client;
        request.node = node;
        request.outcome = RequestOutcome::Failed;
        self.waiting.insert(id, Ended { request, kind, reason: None });
        self.deadlines.insert((now + self.plan.timeout, id));
    }

    /// The nodes that `to` selects now, with the draws at this address.
    fn targets(&mut self, address: u64, scene: &dyn Scene, keys: &Keys) -> Vec<NodeId> {
        let targets = self.plan.to.resolve(scene, keys.roll(Purpose::Workload), TARGET | address << 8);
        let targets = identities(targets, scene);
        self.impact = self.impact.max(if targets.is_empty() { Impact::NoTarget } else { Impact::Struck });
        targets
    }

    fn turn(&self, client: u64, number: u64) -> Turn {
        match self.asked.get(client as usize) {
            Some(&nth) => Turn { number, client, nth },
            None if self.plan.sends_rows => Turn { number: self.sent, client: self.sent, nth: 0 },
            None => Turn { number, client: number, nth: 0 },
        }
    }

    fn replied(&mut self, keys: &Keys, id: CommandId, answer: Answer, now: Time) -> Option<Time> {
        if keys.roll(Purpose::Workload).at(id.0, LOST_BACK) < self.plan.loss {
            return None;
        }
        let began = self.waiting.get(&id.0)?.request.began;
        let at = now + self.access(keys, id.0, BACK);
        if at >= began + self.plan.timeout {
            return None;
        }
        self.conclude(keys, id.0, answer, at);
        Some(at)
    }

    /// The result of a command reaches its client at this time.
    fn conclude(&mut self, keys: &Keys, id: u64, answer: Answer, at: Time) {
        let outcome = match answer {
            Answer::Done => RequestOutcome::Succeeded,
            Answer::Failed => self.waiting.get(&id).map_or(RequestOutcome::Failed, |it| it.request.outcome),
        };
        self.settle(keys, id, outcome, at);
    }

    /// Ends a request and measures it, unless its client has given up before.
    fn settle(&mut self, keys: &Keys, id: u64, outcome: RequestOutcome, at: Time) {
        let Some(waiting) = self.waiting.remove(&id) else { return };
        let Request { client, began, is_measured, .. } = waiting.request;
        self.deadlines.remove(&(began + self.plan.timeout, id));
        self.think(keys, client, id, at, if outcome.is_failure() { PAUSE_FAILED } else { PAUSE });
        let latency = |time: Duration| Latency { kind: waiting.kind, milliseconds: time.as_millis_f64() };
        self.measured.completed += u64::from(!outcome.is_failure() && at.since(Time::ZERO) <= self.plan.stop);
        self.measured.last_end = self.measured.last_end.max(at);
        if is_measured && outcome.is_failure() {
            self.measured.failed += 1;
            if outcome == RequestOutcome::TimedOut {
                self.measured.latencies.censored.push(latency(self.plan.timeout));
            }
        } else if is_measured {
            self.measured.answered += 1;
            self.measured.latencies.finished.push(latency(at.since(began)));
        }
        self.ended.push_back(waiting.conclude(outcome, at));
    }

    /// A client that waited for its answer thinks, and asks again.
    fn think(&mut self, keys: &Keys, client: u64, id: u64, at: Time, least: Duration) {
        if let ArrivalPlan::Closed(_, think) = &self.plan.arrivals {
            let pause = draw(keys, think, id, ARRIVAL).max(least);
            self.arrive(at + pause, client);
        }
    }

    fn next_arrival(&mut self, keys: &Keys, now: Time, id: u64) {
        match &self.plan.arrivals {
            ArrivalPlan::Open(gap) => {
                let gap = draw(keys, gap, id + 1, ARRIVAL).as_nanos().max(1);
                self.arrive(now + Duration::from_nanos(gap), 0);
            }
            ArrivalPlan::Trace(times) => {
                let next = id - self.base + 1;
                if let Some(&time) = times.get(next as usize) {
                    self.arrive(Time::ZERO + self.plan.start + time, next);
                }
            }
            ArrivalPlan::Closed(..) => {}
        }
    }

    fn arrive(&mut self, at: Time, client: u64) {
        self.arrivals.insert((at, client));
    }

    fn access(&self, keys: &Keys, id: u64, way: u64) -> Duration {
        self.plan.access.as_ref().map_or(Duration::ZERO, |distribution| draw(keys, distribution, id, way))
    }
}

fn draw(keys: &Keys, distribution: &seedbed_sim::distribution::Distribution, id: u64, what: u64) -> Duration {
    Duration::from_nanos(distribution.draw(keys.roll(Purpose::Workload).at(id, what)))
}

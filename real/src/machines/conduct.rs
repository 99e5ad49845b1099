//! The first pass of a run on machines: starts, faults and clients, in real time.

use std::time::{Duration as Span, Instant};

use anyhow::Result;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Duration, Keys, Life, NodeId, Purpose, Time};
use seedbed_runner::common::run_failure::{RunFailure, RunGuarantee};
use seedbed_runner::execution::conditions::Conditions;
use seedbed_runner::plan::left_down;
use seedbed_sim::fault::{self, Action, Heal, Lasting, Scene, Schedule};
use serde_json::Value;

use super::api::{Answer, Faults, LifeApi};
use super::folders::Access;
use super::journal::{Entry, Journal, Known, SentSignal};
use super::launcher::{Launched, News};
use super::measured::{Distances, median};
use super::protocol::{Ending, Order, Report, Signal};
use super::typed::{Clients, OnMachines, Outgoing, keys_of};
use crate::deploy::placement::Placement;
use crate::deploy::scenario_node::Start;

/// The commands have left late if they did so by this time on average, or one of them by `LATEST_MAX`.
const LATE_MEAN_MAX: Span = Span::from_millis(5);
const LATEST_MAX: Span = Span::from_secs(1);
/// A node may take this time to start, and this many round trips to connect, first to its peers and then to the command.
const START_MAX: Span = Span::from_secs(1);
const HANDSHAKES: u32 = 10;
/// The API of a running node may be silent for this time.
const API_SILENCE_MAX: Span = Span::from_secs(15);

const LATE: &str = "commands have left late, because the machine of this command is overloaded. Use a lower rate, or an optimised build";
const SLOW: &str = "a machine is overloaded: its node took over a second to connect or to answer. Use fewer nodes on it, or an optimised build";
const OVERLOADED: &str = "a node has turned commands away, because more than 256 were open at it";

/// Something that is planned for a time.
enum Due {
    FirstStart(NodeId),
    Command(Outgoing<Value>),
    Note(Entry),
    /// The duration is over, unless clients extend it.
    Duration,
    Heal,
    End,
}

enum Phase {
    /// Its first start is planned for this time.
    Late(Time),
    Down,
    /// It starts when its pause ends.
    Waiting,
    Up {
        life: Life,
        api: LifeApi,
        is_paused: bool,
        heard: Instant,
    },
}

struct Member {
    phase: Phase,
    lives: u32,
    signals: usize,
    faults: Faults,
    first_role: &'static str,
}

struct Conductor<'a> {
    point: &'a dyn OnMachines,
    launched: &'a mut Launched,
    placements: &'a [Placement],
    access: Access,
    runtime: tokio::runtime::Handle,
    keys: Keys,
    clients: Box<dyn Clients + 'a>,
    faults: Schedule,
    lasting: Lasting,
    known: Known<'a>,
    members: Vec<Member>,
    agenda: OrderedMap<(Time, u64), Due>,
    planned: u64,
    now: Time,
    /// About how long a fault takes to reach an API.
    way_to_apis: Duration,
    /// How long a node may take to connect to its peers, or to tell its status.
    patience: Span,
    /// How many commands have left, and how late they were in all.
    left: (u32, Span),
    journal: Journal,
    is_over: bool,
}

pub(super) fn run(
    point: &dyn OnMachines,
    seed: u64,
    launched: &mut Launched,
    placements: &[Placement],
    access: Access,
    distances: &Distances,
) -> Result<Journal> {
    // Each open command has a connection.
    seedbed_transport::open_files::raise_file_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let (plan, keys) = (point.plan(), keys_of(point.plan(), seed));
    let member = |first_role| Member {
        phase: Phase::Down,
        lives: 0,
        signals: 0,
        faults: Faults::default(),
        first_role,
    };
    let mut conductor = Conductor {
        point,
        launched,
        placements,
        access,
        runtime: runtime.handle().clone(),
        clients: point.clients(seed),
        faults: Schedule::new(plan.generators_of(&keys, plan.duration), &keys),
        keys,
        lasting: Lasting::default(),
        known: Known::new(plan),
        members: point.first_roles(seed).into_iter().map(member).collect(),
        agenda: OrderedMap::new(),
        planned: 0,
        now: Time::ZERO,
        way_to_apis: Duration::from_nanos(median(distances.from_command.clone()).as_nanos() as u64 / 2),
        patience: START_MAX + HANDSHAKES * distances.longest(),
        left: (0, Span::ZERO),
        is_over: false,
        journal: Journal {
            entries: Vec::new(),
            end: Time::ZERO,
            commands: 0,
            impacts: Vec::new(),
            signalled: vec![Vec::new(); placements.len()],
            work: vec![(Span::ZERO, 0); placements.len()],
            has_written: false,
            halted: Default::default(),
            failure: None,
            overload: None,
            began: Instant::now(),
        },
    };
    conductor.play()?;
    let Conductor { mut journal, now, faults, left: (commands, late), .. } = conductor;
    if late > LATE_MEAN_MAX * commands {
        journal.overload = Some(LATE);
    }
    runtime.shutdown_background();
    Ok(Journal { end: now, impacts: faults.impacts().into(), ..journal })
}

impl Conductor<'_> {
    fn play(&mut self) -> Result<()> {
        let plan = self.point.plan();
        let roll = self.keys.roll(Purpose::Layout).clone();
        for node in 0..plan.setup.nodes {
            let start =
                Time(plan.setup.start.as_ref().map_or(0, |delay| delay.draw(roll.at(node.into(), 1))));
            self.members[node as usize].phase = Phase::Late(start);
            self.plan(start, Due::FirstStart(NodeId(node)));
        }
        for from in Conditions::new(plan).beginnings() {
            self.plan(from, Due::Note(Entry::Look));
        }
        if !plan.warmup.is_zero() {
            self.plan(Time::ZERO + plan.warmup, Due::Note(Entry::WarmedUp));
        }
        self.plan(Time::ZERO + plan.duration, Due::Duration);
        let mut waiting = None;
        while !self.is_over {
            let planned = self.agenda.first_key_value().map_or(Time::MAX, |((at, _), _)| *at);
            let fault =
                Some(self.faults.next()).filter(|at| *at < plan.latest_healing()).unwrap_or(Time::MAX);
            let next = fault.min(planned).min(self.clients.next());
            if waiting.is_none() {
                waiting = self
                    .launched
                    .next(Span::from_nanos(next.0).saturating_sub(self.journal.began.elapsed()))?;
            }
            // All happens in the order of its planned or true time. So if this thread is late, the arrivals do not slow down, and
            // the delay counts in their latencies.
            if let Some(news) = waiting.take_if(|news| self.time_of(news) <= next) {
                self.now = self.now.max(self.time_of(&news));
                self.take(news)?;
            } else if self.time(Instant::now()) >= next {
                self.now = self.now.max(next);
                // At the same time, faults come first and clients last.
                if next == fault {
                    self.strike();
                } else if next == planned {
                    let (_, due) = self.agenda.pop_first().expect("something is planned");
                    self.carry_out(due);
                } else {
                    self.let_clients_act();
                }
            }
            self.check_apis()?;
        }
        Ok(())
    }

    fn time(&self, at: Instant) -> Time {
        Time((at - self.journal.began).as_nanos() as u64)
    }

    /// Only the news for clients need their exact time.
    fn time_of(&self, news: &News) -> Time {
        match news {
            News::Api(_, Answer::Reply(_, _, at) | Answer::Refused { at, .. }) => self.time(*at),
            _ => self.now,
        }
    }

    fn strike(&mut self) {
        for ((node, member), start) in (0..).map(NodeId).zip(&self.members).zip(&mut self.known.starts) {
            let (is_due, next) = match member.phase {
                // The faults of the time zero choose among all nodes.
                Phase::Late(at) => (at <= self.now || self.now == Time::ZERO, at),
                Phase::Down => (false, Time::MAX),
                Phase::Waiting => (true, Time::ZERO),
                Phase::Up { .. } => (false, Time::ZERO),
            };
            *start = (member.first_role, is_due && !self.lasting.keeps_down(node), next);
        }
        self.faults.pop_for_engine(&self.known, &self.keys).into_iter().for_each(|action| self.act(action));
    }

    fn plan(&mut self, at: Time, due: Due) {
        self.planned += 1;
        self.agenda.insert((at, self.planned), due);
    }

    fn note(&mut self, entry: Entry) {
        self.journal.entries.push((self.now, entry));
    }

    fn let_clients_act(&mut self) {
        self.note(Entry::ClientsAct);
        for outgoing in self.clients.act(&self.known, self.now) {
            self.journal.commands += 1;
            self.plan(outgoing.at, Due::Command(outgoing));
        }
    }

    fn carry_out(&mut self, due: Due) {
        match due {
            Due::FirstStart(node) => {
                if matches!(self.members[node.0 as usize].phase, Phase::Late(_)) {
                    self.members[node.0 as usize].phase = Phase::Down;
                    if self.lasting.keeps_down(node) {
                        self.note(Entry::KeptDown(node));
                    }
                    self.start(node);
                }
            }
            Due::Command(Outgoing { at, node, id, command }) => match self.members.get(node.0 as usize) {
                Some(Member { phase: Phase::Up { api, .. }, .. }) => {
                    api.command(id, &command, self.journal.began + Span::from_nanos(at.0));
                }
                _ => self.refuse(id),
            },
            Due::Note(entry) => self.note(entry),
            // Only the replay sees the states of nodes, so only the clients can tell here that work is left.
            Due::Duration if self.point.plan().is_open_ended && self.clients.is_sending_finite_work() => {
                self.plan(self.now + Duration::from_secs(1), Due::Duration);
            }
            Due::Duration => {
                self.carry_out(if self.point.plan().heal.is_zero() { Due::End } else { Due::Heal })
            }
            Due::Heal => {
                let plan = self.point.plan();
                let down = left_down(plan.leave_down.as_ref(), &self.known, &self.keys);
                self.faults.clear();
                self.lasting = Lasting::healed_except(&down);
                self.journal.entries.push((self.now + self.way_to_apis, Entry::Healing(down.clone())));
                fault::heal_except(self, &down);
                self.send_faults();
                self.note(Entry::Healed);
                // The healing takes a moment to reach the nodes.
                self.plan(self.now + self.way_to_apis + plan.heal, Due::End);
            }
            Due::End => self.is_over = true,
        }
    }

    fn refuse(&mut self, id: CommandId) {
        self.note(Entry::Refused(id));
        self.clients.refused(id, self.now);
    }

    fn take(&mut self, news: News) -> Result<()> {
        match news {
            News::Api(_, Answer::Left(late)) => {
                self.left = (self.left.0 + 1, self.left.1 + late);
                self.journal.overload = self.journal.overload.or((late > LATEST_MAX).then_some(LATE));
            }
            News::Api(_, Answer::Reply(id, reply, _)) => {
                self.clients.replied(id, &reply, self.now)?;
                self.note(Entry::Reply(id, reply));
            }
            News::Api(_, Answer::Refused { id, is_overloaded, .. }) => {
                self.journal.overload = self.journal.overload.or(is_overloaded.then_some(OVERLOADED));
                self.refuse(id);
            }
            News::Api(node, Answer::Status { life: of, role, has_written }) => {
                self.journal.has_written |= has_written;
                if let Phase::Up { life, heard, .. } = &mut self.members[node.0 as usize].phase
                    && *life == of
                {
                    *heard = Instant::now();
                    let role = self.point.roles().iter().find(|known| **known == role);
                    self.set_role(node, Some(role.copied().unwrap_or_default()));
                }
            }
            News::Api(node, Answer::Work(cpu, steps)) => {
                let work = &mut self.journal.work[node.0 as usize];
                *work = (work.0 + cpu, work.1 + steps);
            }
            News::Api(node, Answer::Invalid(why)) => {
                return Err(self.launched.failure(node, &format!("a request to its node has failed: {why}")));
            }
            News::Report(node, Report::Signalled { wall }) => {
                self.journal.signalled[node.0 as usize].push(wall)
            }
            News::Report(node, Report::Ended(ended, Ending::Halted)) => {
                self.journal.halted.insert((node, ended));
                if matches!(self.members[node.0 as usize].phase, Phase::Up { life, .. } if life == ended) {
                    self.set_down(node);
                }
            }
            News::Report(node, Report::Ended(_, Ending::Panicked(message))) => {
                let message = format!("{node}: {message}");
                self.now = self.time(Instant::now());
                self.journal.failure =
                    Some(RunFailure { owed: RunGuarantee::NoPanic, at: Some(self.now), message });
                self.is_over = true;
            }
            News::Report(..) | News::Greeted(..) | News::Gone(_) => {}
        }
        Ok(())
    }

    /// Without this, a machine that stalls or a broken way to an API would look like a fault of the protocol.
    fn check_apis(&mut self) -> Result<()> {
        for (node, member) in (0..).map(NodeId).zip(&self.members) {
            let Phase::Up { is_paused: false, heard, .. } = member.phase else { continue };
            if heard.elapsed() > API_SILENCE_MAX {
                return Err(self.launched.failure(node, "the API of its node does not answer"));
            } else if heard.elapsed() > self.patience {
                self.journal.overload.get_or_insert(SLOW);
            }
        }
        Ok(())
    }

    fn set_role(&mut self, node: NodeId, role: Option<&'static str>) {
        if std::mem::replace(&mut self.known.roles[node.0 as usize], role) != role {
            self.note(Entry::Role(node, role));
        }
    }

    fn set_down(&mut self, node: NodeId) {
        self.members[node.0 as usize].phase = Phase::Down;
        self.set_role(node, None);
    }

    /// Starts a node that is down, unless a fault covers it.
    fn start(&mut self, node: NodeId) {
        let is_here = |peer: &NodeId| {
            let is_late =
                matches!(self.members[peer.0 as usize].phase, Phase::Late(start) if start > self.now);
            *peer != node && !is_late && !self.lasting.keeps_stopped(*peer)
        };
        let peers = (0..self.known.nodes()).map(NodeId).filter(is_here).collect();
        let member = &mut self.members[node.0 as usize];
        if matches!(member.phase, Phase::Up { .. }) || self.lasting.keeps_down(node) {
            return;
        }
        if self.lasting.keeps_stopped(node) {
            member.phase = Phase::Waiting;
            return;
        }
        let (life, role) = (Life(member.lives), member.first_role);
        member.lives += 1;
        self.launched.order(
            node,
            Order::Start(Start {
                life,
                cut: member.faults.cut.iter().copied().collect(),
                peers,
                patience: self.patience,
            }),
        );
        let (address, tell) = (&self.placements[node.0 as usize].api, self.launched.tell.clone());
        let api =
            LifeApi::begin((node, life), address, &self.access, member.faults.clone(), &self.runtime, tell);
        member.phase = Phase::Up { life, api, is_paused: false, heard: Instant::now() };
        self.set_role(node, Some(role));
    }

    /// Signals a node, if it is up.
    fn signal(&mut self, node: NodeId, signal: Signal) -> Option<SentSignal> {
        for member in &mut self.members {
            // A node that is starting may now wait for this one in vain.
            if let Phase::Up { heard, .. } = &mut member.phase {
                *heard = Instant::now() + self.patience;
            }
        }
        let member = &mut self.members[node.0 as usize];
        let Phase::Up { life, is_paused, .. } = &mut member.phase else { return None };
        *is_paused = matches!(signal, Signal::Pause);
        self.launched.order(node, Order::Signal(signal));
        member.signals += 1;
        Some(SentSignal { node, life: *life, number: member.signals - 1 })
    }

    /// Tells each node which of its links are cut, and its other faults.
    fn send_faults(&mut self) {
        let cuts = self.known.cuts(&self.lasting);
        for (node, member) in (0..).map(NodeId).zip(&mut self.members) {
            member.faults.cut = cuts.iter().filter(|(from, _)| *from == node).map(|(_, to)| *to).collect();
            if let Phase::Up { api, .. } = &member.phase {
                api.set_faults(member.faults.clone());
            }
        }
    }
}

impl Heal for Conductor<'_> {
    fn nodes(&self) -> u32 {
        self.known.nodes()
    }
    fn heal_links(&mut self) {
        self.send_faults();
    }
    fn heal_syncs(&mut self) {}
    fn heal_clock(&mut self, _: NodeId) {}
    fn heal_disk(&mut self, node: NodeId) {
        self.members[node.0 as usize].faults.is_full = false;
    }
    fn is_paused(&self, node: NodeId) -> bool {
        matches!(self.members[node.0 as usize].phase, Phase::Up { is_paused: true, .. })
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.known.is_up(node)
    }

    /// Does one thing that a fault or the healing does.
    fn act(&mut self, action: Action) {
        self.lasting.note(&action, self.now);
        let mut signal = None;
        match action {
            Action::Crash { node, .. } => {
                signal = self.signal(node, Signal::Kill);
                if signal.is_some() {
                    self.set_down(node);
                }
            }
            Action::Restart { node } => self.start(node),
            Action::Pause { node } => signal = self.signal(node, Signal::Pause),
            Action::Resume { node } if matches!(self.members[node.0 as usize].phase, Phase::Waiting) => {
                self.start(node)
            }
            Action::Resume { node } => signal = self.signal(node, Signal::Resume),
            Action::ClockJump { node, by } => self.members[node.0 as usize].faults.jump_ms += by / 1_000_000,
            Action::DiskFull { node, full } => self.members[node.0 as usize].faults.is_full = full,
            // `lasting` has the cuts. All other kinds were refused before the run.
            _ => {}
        }
        self.send_faults();
        let at = if signal.is_some() { self.now } else { self.now + self.way_to_apis };
        self.journal.entries.push((at, Entry::Fault(action, signal)));
    }
}

//! The second pass of a run on machines: the nodes take their recorded steps, the clients act again, and the probe observes both.
//!
//! The journal has the command's clock, and each recording that of its machine. Where their offsets would put an effect before its
//! cause, the cause goes first: a command leaves before it arrives, a reply before it is received, and a life ends before its crash.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration as Span;

use seedbed_contract::ready::fingerprint;
use seedbed_contract::{
    ActiveFault, BlobId, BlobState, CommandId, Duration, EffectOf, Input, Keys, Life, NodeId, Observation,
    Subject, Time, View,
};
use seedbed_runner::common::panics::caught;
use seedbed_runner::common::remarks::warn_of_results;
use seedbed_runner::common::run_failure::{RunFailure, RunGuarantee};
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::conditions::Conditions;
use seedbed_runner::execution::no_effect::Evidence;
use seedbed_runner::execution::prepared_run::PreparedRun;
use seedbed_sim::fault::{Action, Lasting, Timed};
use seedbed_sim::network::Traffic;
use seedbed_sim::{Down, JobRunner, RecordedLife, Replaying, Setup, Tally, Watch, World};
use seedbed_transport::recording::timeline::open_with_offsets;
use seedbed_transport::recording::{Recorded, Recordings, Timeline};

use super::journal::{Entry, Journal, Known, SentSignal};
use super::typed::{Clients, TypedClients, config_of};
use crate::engine::streams::Streams;

/// The timers of a machine that keeps up are less late on average.
const LATE_MEAN_MAX: Duration = Duration::from_millis(20);

const LATE_TIMERS: &str = "a machine is overloaded: the timers of the nodes were over 20 ms late on average. Use fewer nodes on it, or an optimised build";
const FURTHER_REPLIES: &str =
    "a node has answered one command several times. On machines, a client gets only the first reply";

/// All that a run has left.
pub(super) struct RecordedRun {
    pub(super) seed: u64,
    pub(super) journal: Journal,
    pub(super) recordings: Recordings,
    /// The greatest of all clocks.
    pub(super) uncertainty: Span,
}

/// Replays a run with these wall clocks of the nodes at its time zero. None of them is wrong by more than twice the uncertainty.
pub(super) fn run<P: Subject>(
    prepared: &PreparedRun<P>,
    run: &RecordedRun,
    offsets: &[i128],
) -> Result<RunOutcome, String> {
    let &RecordedRun { seed, ref journal, ref recordings, uncertainty } = run;
    let (plan, config) = (&prepared.plan, config_of(prepared, seed));
    let setup = Setup { nodes: plan.setup.nodes, ..Setup::default() };
    let mut world = World::new(Arc::clone(&config), setup, JobRunner::none());
    world.set_policies(prepared.description.policies());
    let mut replay = Replay {
        timeline: open_with_offsets(recordings, offsets).map_err(|error| error.to_string())?,
        replaying: Replaying::new(world),
        witness: Witness {
            clients: TypedClients::new(prepared, &config, seed),
            faults: Faults::default(),
            streams: Streams::default(),
            answered: BTreeSet::new(),
            traffic: Traffic::default(),
        },
        config,
        journal,
        entries: &journal.entries,
        known: Known::new(plan),
        conditions: Conditions::new(plan),
        lives: vec![Life(0); plan.setup.nodes as usize],
        // Causes may shift a life further than its offset, by at most the error of each other node.
        slack: Duration::from_nanos(4 * uncertainty.as_nanos() as u64) + Duration::from_millis(10),
        last_resume: Time::ZERO,
        timers: (0, 0),
        commands: 0,
        tally: Tally::default(),
        outcome: RunOutcome { end: journal.end, failure: journal.failure.clone(), ..RunOutcome::default() },
    };
    match caught(|| replay.play()) {
        Ok(played) => played?,
        Err(message) => {
            let at = Some(replay.replaying.world().now());
            replay.outcome.failure = Some(RunFailure { owed: RunGuarantee::NoPanic, at, message });
        }
    }
    let is_late = replay.timers.1 > replay.timers.0 * LATE_MEAN_MAX.as_nanos();
    let Replay {
        witness: Witness { clients: TypedClients { observer, .. }, mut traffic, .. },
        conditions,
        tally,
        mut outcome,
        ..
    } = replay;
    traffic.unheard = traffic.sent.saturating_sub(traffic.delivered);
    let evidence = Evidence { generators: &journal.impacts, messages: &[], sent: traffic.sent, usage: None };
    let unused = plan.unused(&evidence, &observer);
    let RunOutcome { mut findings, requests, failure: undecided, .. } =
        observer.finish(outcome.end, traffic, tally);
    unused.into_iter().for_each(|unused| unused.note(&mut findings));
    // Nobody has counted them.
    findings.numbers.remove("records_lost");
    let broken = conditions.finish(outcome.failure.is_none());
    let failure = outcome.failure.take().or(undecided);
    let mut outcome = RunOutcome { findings, requests, broken, failure, ..outcome };
    if let Some(warning) = journal.overload.or(is_late.then_some(LATE_TIMERS)) {
        crate::engine::note_overload(&mut outcome, &plan.rules, warning.into());
    }
    Ok(outcome)
}

struct Replay<'a, P: Subject> {
    timeline: Timeline<P>,
    replaying: Replaying<P>,
    witness: Witness<'a, P>,
    config: Arc<P::Config>,
    journal: &'a Journal,
    /// The rest of the journal.
    entries: &'a [(Time, Entry)],
    known: Known<'a>,
    conditions: Conditions<'a>,
    /// The latest life of each node.
    lives: Vec<Life>,
    /// How much later than its effect a cause may seem to be.
    slack: Duration,
    /// The timers that were due before this may have waited for the end of a pause.
    last_resume: Time,
    /// How many others have fired, and by how many nanoseconds they were late in all.
    timers: (u64, u64),
    commands: u64,
    tally: Tally,
    outcome: RunOutcome,
}

impl<P: Subject> Replay<'_, P> {
    fn play(&mut self) -> Result<(), String> {
        while let Some((at, entry)) = self.entries.first().filter(|(at, _)| *at <= self.journal.end) {
            let has_stepped = match *entry {
                Entry::Reply(id, _) if !self.witness.answered.contains(&id) => self.step(*at + self.slack)?,
                Entry::Fault(Action::Crash { .. }, Some(SentSignal { node, life, .. }))
                    if self.timeline.has_entries_of(node, life) =>
                {
                    self.step(Time::MAX)?
                }
                _ => self.step(*at)?,
            };
            if !has_stepped {
                self.take_entry()?;
            }
        }
        while self.step(self.journal.end)? {}
        if self.commands != self.journal.commands {
            return Err(
                "the clients have acted differently the second time, so they are not deterministic".into()
            );
        }
        self.replaying.advance(self.journal.end);
        self.outcome.end = self.replaying.world().now();
        let (observer, view) =
            (&mut self.witness.clients.observer, self.witness.faults.view(self.replaying.world()));
        self.conditions.end(&observer.probe, &view, &mut observer.findings);
        observer.observe(Observation::End, &view);
        Ok(())
    }

    /// Takes the next entry of the recordings, if one comes before `limit`.
    fn step(&mut self, limit: Time) -> Result<bool, String> {
        let Some((at, node, entry)) = self.timeline.next(limit).map_err(|error| error.to_string())? else {
            return Ok(false);
        };
        if let Recorded::Step(_, Input::Command { command, .. }) = &entry {
            let command = fingerprint(command);
            while !self.witness.streams.is_on_its_way(node, command)
                && self
                    .entries
                    .first()
                    .is_some_and(|(next, _)| *next <= (at + self.slack).min(self.journal.end))
            {
                self.take_entry()?;
            }
        }
        self.replaying.advance(at);
        let witness = &mut self.witness;
        match entry {
            Recorded::Began(life, _, key) => {
                self.lives[node.0 as usize] = life;
                let life = RecordedLife {
                    life,
                    keys: Keys::new(key),
                    config: Arc::clone(&self.config),
                    changed: None,
                };
                self.replaying.begin(node, life, witness);
                // Its first step makes it known to the probe.
                return Ok(true);
            }
            Recorded::Step(step, input) => {
                if let (Input::Timer { .. }, Some(due)) = (&input, self.replaying.next_timer(node))
                    && due > self.last_resume
                    && !witness.faults.lasting.keeps_stopped(node)
                {
                    self.timers = (self.timers.0 + 1, self.timers.1 + at.0.saturating_sub(due.0));
                }
                witness.traffic.delivered += u64::from(matches!(input, Input::Message { .. }));
                let effects = self.replaying.step(node, (step.clocks, step.version), input, witness);
                if !self.timeline.check(node, &step, effects) {
                    return Err(format!(
                        "step {} of {node} has other effects here, so the protocol is not deterministic",
                        step.number
                    ));
                }
                self.replaying.carry_out(node, witness);
            }
            Recorded::Durable(step) => self.replaying.sync(node, step, witness),
            Recorded::Ended(_) if self.journal.halted.contains(&(node, self.lives[node.0 as usize])) => {
                self.tally.halts += 1;
                witness.streams.restart(node);
                self.replaying.end(node, witness);
            }
            // The journal knows when it was killed.
            Recorded::Ended(_) => {}
        }
        self.look();
        Ok(true)
    }

    /// Takes the next entry of the journal. The clients get its own time, even if the nodes are ahead.
    fn take_entry(&mut self) -> Result<(), String> {
        let ((at, entry), rest) = self.entries.split_first().expect("the caller has seen an entry");
        self.entries = rest;
        self.replaying.advance(*at);
        let (now, witness) = (self.replaying.world().now(), &mut self.witness);
        match entry {
            Entry::ClientsAct => {
                for outgoing in witness.clients.commands(&self.known, *at) {
                    self.commands += 1;
                    witness.streams.sent(outgoing.node, fingerprint(&outgoing.command), outgoing.id);
                }
            }
            Entry::Reply(id, reply) => {
                witness.clients.replied(*id, reply, *at).map_err(|error| error.to_string())?
            }
            Entry::Refused(id) => {
                witness.streams.refused(*id);
                witness.clients.refused(*id, *at);
            }
            Entry::Role(node, role) => self.known.roles[node.0 as usize] = *role,
            Entry::KeptDown(node) => {
                self.tally.crashes += 1;
                witness.observe(Observation::Down { node: *node }, self.replaying.world());
            }
            Entry::Fault(action, signal) => self.apply_fault(action, *signal),
            Entry::Healing(down) => {
                witness.faults = Faults { lasting: Lasting::healed_except(down), ..Faults::default() }
            }
            Entry::Healed => {
                self.outcome.healed = Some(now);
                witness.observe(Observation::Healed, self.replaying.world());
                self.conditions.heal(now);
            }
            Entry::WarmedUp => {
                let traffic = Traffic {
                    unheard: witness.traffic.sent.saturating_sub(witness.traffic.delivered),
                    ..witness.traffic
                };
                witness.clients.observer.warm_up(
                    &witness.faults.view(self.replaying.world()),
                    traffic,
                    self.tally,
                );
            }
            Entry::Look => {}
        }
        self.look();
        Ok(())
    }

    fn apply_fault(&mut self, action: &Action, signal: Option<SentSignal>) {
        let (now, witness) = (self.replaying.world().now(), &mut self.witness);
        self.outcome.faults.push(Timed { at: now, action: action.clone() });
        witness.faults.lasting.note(action, now);
        match (action, signal) {
            (Action::Crash { .. }, Some(SentSignal { node, life, .. })) => {
                self.tally.crashes += 1;
                // After a short outage, the next life may seem to have begun already.
                if self.lives[node.0 as usize] <= life {
                    witness.streams.restart(node);
                    self.replaying.end(node, witness);
                }
            }
            (Action::Resume { .. }, _) => self.last_resume = now + self.slack,
            (Action::Disturb { .. } | Action::Calm { .. }, _) => {
                witness.faults.cuts = self.known.cuts(&witness.faults.lasting);
                witness.observe(Observation::Links, self.replaying.world());
            }
            _ => {}
        }
        witness.clients.observer.on_fault(action, &witness.faults.view(self.replaying.world()));
    }

    fn look(&mut self) {
        let view = self.witness.faults.view(self.replaying.world());
        self.witness.clients.observer.drain_ended_requests(Some(&view));
        self.conditions.look(&self.witness.clients.observer.probe, &view);
    }
}

/// Tells the observer what the nodes do.
struct Witness<'a, P: Subject> {
    clients: TypedClients<'a, P>,
    faults: Faults,
    streams: Streams,
    /// The commands whose replies have left their nodes.
    answered: BTreeSet<CommandId>,
    traffic: Traffic,
}

impl<P: Subject> Witness<'_, P> {
    fn observe(&mut self, what: Observation<'_, P>, world: &World<P>) {
        self.clients.observer.observe(what, &self.faults.view(world));
    }
}

impl<P: Subject> Watch<P> for Witness<'_, P> {
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.observe(Observation::Up { node, life }, world);
    }
    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        self.observe(Observation::Down { node }, world);
    }
    fn stepped(&mut self, world: &World<P>, node: NodeId, _: &VecDeque<EffectOf<P>>) {
        self.clients.observer.read_meters(node, &self.faults.view(world));
    }
    fn next_message(&mut self, message: &P::Message, from: NodeId, blob: Option<&seedbed_contract::Blob>) {
        self.clients.observer.next_message(message, from, blob);
    }
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        self.traffic.sent += 1;
        self.observe(Observation::Sent { from, to, message }, world);
    }
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.observe(Observation::Notice { node, notice }, world);
    }
    fn command(&mut self, world: &World<P>, node: NodeId, own: CommandId, command: &P::Command) {
        let id = self.streams.arrived(node, fingerprint(command), own);
        self.clients.observer.tell_sender(&self.clients.keys, id, command, &self.faults.view(world));
        self.observe(Observation::Command { node, id, command }, world);
    }
    fn reply(&mut self, world: &World<P>, node: NodeId, own: CommandId, reply: &P::Reply) {
        let id = self.streams.id_of(node, own);
        if !self.answered.insert(id) && self.clients.observer.is_of_client_with_memory(id) {
            warn_of_results(&mut self.clients.observer.findings, FURTHER_REPLIES.into());
        }
        self.observe(Observation::Reply { node, id, reply }, world);
    }
}

/// The faults that last.
#[derive(Default)]
struct Faults {
    lasting: Lasting,
    cuts: BTreeSet<(NodeId, NodeId)>,
}

impl Faults {
    const fn view<'a, P: Subject>(&'a self, world: &'a World<P>) -> WithFaults<'a, P> {
        WithFaults { world, faults: self }
    }
}

/// The replayed world, which itself knows of no faults, as the probe sees it.
struct WithFaults<'a, P: Subject> {
    world: &'a World<P>,
    faults: &'a Faults,
}

impl<P: Subject> View<P> for WithFaults<'_, P> {
    fn now(&self) -> Time {
        self.world.now()
    }
    fn nodes(&self) -> u32 {
        self.world.nodes()
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        View::state(self.world, node)
    }
    fn clock(&self, node: NodeId) -> Time {
        View::clock(self.world, node)
    }
    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        !self.faults.cuts.contains(&(from, to))
    }
    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.linked(from, to) && !self.is_frozen(from) && !self.is_frozen(to)
    }
    fn is_frozen(&self, node: NodeId) -> bool {
        self.state(node).is_some() && self.faults.lasting.keeps_stopped(node)
    }
    fn blob(&self, node: NodeId, id: BlobId) -> Option<BlobState> {
        View::blob(self.world, node, id)
    }
    fn bytes(&self, node: NodeId, id: BlobId) -> Option<&[u8]> {
        View::bytes(self.world, node, id)
    }
    fn faults(&self) -> Vec<ActiveFault> {
        self.faults.lasting.active(self.world, self.now())
    }
    fn is_left_down(&self, node: NodeId) -> bool {
        self.faults.lasting.is_left_down(node)
    }
}

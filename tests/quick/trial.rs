//! A random world with faults, and its run under the probe of any protocol.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestCaseResult, TestError, TestRunner};
use seedbed_contract::{
    CommandId, EffectOf, Findings, InputOf, Life, NodeId, Observation, Probe, Subject, Time,
};
use seedbed_sim::fault::{Action, Schedule, Timed};
use seedbed_sim::network::{Link, Network, Reorder};
use seedbed_sim::{DiskModel, Down, JobRunner, Loss, Setup, Watch, World};

use crate::ground::{at, cut, ms, secs, setup, uniform};
use crate::situations::config;

/// Faults and requests come within this time.
pub(crate) const STORM_MS: u64 = 4_000;
/// The simulated time in which a healed cluster must reach a condition, or reply.
const RECOVERY_SECONDS: u64 = 60;

/// Machines and links, and what happens to them.
#[derive(Clone, Debug)]
pub(crate) struct Storm {
    pub(crate) nodes: u32,
    seed: u64,
    latency_micros_max: u64,
    sync_micros_max: u64,
    /// The share of messages that are lost, and also of those that are duplicated.
    loss_percent: u64,
    /// The share of messages that take up to two seconds longer.
    pub(crate) late_percent: u64,
    outages: Vec<Outage>,
    /// Faults that a test adds.
    pub(crate) further_faults: Vec<Timed>,
}

#[derive(Clone, Debug)]
struct Outage {
    kind: OutageKind,
    node: u32,
    from_ms: u64,
    lasts_ms: u64,
}

#[derive(Clone, Copy, Debug)]
enum OutageKind {
    Crash(Loss),
    /// All nodes lose their power at once.
    Blackout,
    Isolation,
    Pause,
    FullDisk,
    StalledDisk,
}

prop_compose! {
    /// No fault destroys synced data, so every acknowledged write must survive.
    pub(crate) fn storm()(
        nodes in 3..=5_u32,
        seed in any::<u64>(),
        latency_micros_max in 200..20_000_u64,
        sync_micros_max in 200..40_000_u64,
        loss_percent in 0..=5_u64,
        outages in prop::collection::vec(outage(), 0..8),
    ) -> Storm {
        Storm { nodes, seed, latency_micros_max, sync_micros_max, loss_percent, late_percent: 0, outages, further_faults: Vec::new() }
    }
}

prop_compose! {
    fn outage()(
        kind in prop::sample::select(vec![
            OutageKind::Crash(Loss::Unsynced),
            OutageKind::Crash(Loss::Torn),
            OutageKind::Blackout,
            OutageKind::Isolation,
            OutageKind::Pause,
            OutageKind::FullDisk,
            OutageKind::StalledDisk,
        ]),
        node in 0..5_u32,
        from_ms in 0..STORM_MS,
        lasts_ms in 1..1_200_u64,
    ) -> Outage {
        Outage { kind, node, from_ms, lasts_ms }
    }
}

impl Storm {
    fn setup(&self) -> Setup {
        let loss = u64::MAX / 100 * self.loss_percent;
        let late = Reorder { share: u64::MAX / 100 * self.late_percent, by: uniform(0, 2_000_000) };
        let reorder = (self.late_percent > 0).then_some(late);
        let link =
            Link { loss, duplicate: loss, reorder, ..Link::new(uniform(100, self.latency_micros_max)) };
        let disk = DiskModel { sync: Some(uniform(100, self.sync_micros_max)), ..DiskModel::default() };
        Setup { network: Network::uniform(link), disk, ..setup(self.nodes, self.seed) }
    }

    fn faults(&self) -> Vec<Timed> {
        let mut faults = self.further_faults.clone();
        for (outage, number) in self.outages.iter().zip(0..) {
            let node = NodeId(outage.node % self.nodes);
            let mut during = |begin: Action, end: Action| {
                faults.push(at(outage.from_ms, begin));
                faults.push(at(outage.from_ms + outage.lasts_ms, end));
            };
            match outage.kind {
                OutageKind::Crash(loss) => during(Action::Crash { node, loss }, Action::Restart { node }),
                OutageKind::Blackout => {
                    for node in (0..self.nodes).map(NodeId) {
                        during(Action::Crash { node, loss: Loss::Unsynced }, Action::Restart { node });
                    }
                }
                OutageKind::Isolation => {
                    let others: Vec<u32> = (0..self.nodes).filter(|other| *other != node.0).collect();
                    // A cut has one direction.
                    let outward = 2 * number;
                    let inward = outward + 1;
                    during(cut(outward, &[node.0], &others), Action::Calm { number: outward });
                    during(cut(inward, &others, &[node.0]), Action::Calm { number: inward });
                }
                OutageKind::Pause => during(Action::Pause { node }, Action::Resume { node }),
                OutageKind::FullDisk => {
                    during(Action::DiskFull { node, full: true }, Action::DiskFull { node, full: false });
                }
                OutageKind::StalledDisk => {
                    faults.push(at(outage.from_ms, Action::DiskStall { node, lasts: ms(outage.lasts_ms) }));
                }
            }
        }
        faults
    }
}

/// Whether one of the first `cases` cases violates a property.
pub(crate) fn is_refuted<S: Strategy>(
    cases: u32,
    strategy: S,
    property: impl Fn(S::Value) -> TestCaseResult,
) -> bool {
    // With a fresh seed, these few cases may miss a planted bug.
    let rng_seed = RngSeed::Fixed(1);
    let mut runner =
        TestRunner::new(ProptestConfig { cases, rng_seed, max_shrink_iters: 0, ..config(cases) });
    matches!(runner.run(&strategy, property), Err(TestError::Fail(..)))
}

/// A request, as its client saw it.
pub(crate) struct Call<P: Subject> {
    pub(crate) sent: Time,
    pub(crate) command: P::Command,
    pub(crate) response: Option<Response<P>>,
}

pub(crate) struct Response<P: Subject> {
    pub(crate) received: Time,
    pub(crate) reply: P::Reply,
}

/// One run. `W` sees each step.
pub(crate) struct Trial<P: Subject, W = ()> {
    pub(crate) world: World<P>,
    pub(crate) observer: Observer<P, W>,
}

impl<P: Subject> Trial<P> {
    #[allow(dead_code, reason = "some tests watch the steps, or choose policies")]
    pub(crate) fn new(settings: &P::Settings, storm: &Storm) -> Self {
        Self::watched(settings, storm, ())
    }
}

impl<P: Subject, W: Watch<P>> Trial<P, W> {
    pub(crate) fn watched(settings: &P::Settings, storm: &Storm, step_watch: W) -> Self {
        Self::configured(
            Arc::new(P::config(settings, storm.nodes).expect("valid settings")),
            storm,
            step_watch,
        )
    }

    pub(crate) fn configured(config: Arc<P::Config>, storm: &Storm, step_watch: W) -> Self {
        let probe = P::Probe::new(&config, storm.nodes);
        let mut observer = Observer { probe, findings: Findings::default(), calls: Vec::new(), step_watch };
        let mut world = World::new(config, storm.setup(), JobRunner::registered());
        world.start(&mut observer);
        world.set_faults(Schedule::concrete(storm.faults()));
        Self { world, observer }
    }

    /// Plans a request. The number of the node wraps around.
    pub(crate) fn request(&mut self, after_ms: u64, node: u32, command: P::Command) {
        let sent = self.world.now() + ms(after_ms);
        let id = CommandId(self.observer.calls.len() as u64);
        self.world.command(sent, NodeId(node % self.world.nodes()), id, command.clone());
        self.observer.calls.push(Call { sent, command, response: None });
    }

    /// Runs to the end of the storm, and ends all faults.
    pub(crate) fn weather_storm(&mut self) {
        self.world.run_until(Time::ZERO + ms(STORM_MS), &mut self.observer);
        self.observer.show(&self.world, Observation::Healed);
        self.world.heal(&mut self.observer);
    }

    /// Runs until all these conditions of the probe hold at once.
    pub(crate) fn reach(&mut self, conditions: &[&str]) -> TestCaseResult {
        let missing =
            |trial: &Self| conditions.iter().find(|name| !trial.observer.probe.holds(name, &trial.world));
        self.run_until(|trial| missing(trial).is_none());
        prop_assert_eq!(missing(self), None, "a condition does not come to hold");
        Ok(())
    }

    /// Sends a request now, and waits for its reply.
    pub(crate) fn call(&mut self, node: u32, command: P::Command) -> Option<P::Reply> {
        let index = self.observer.calls.len();
        self.request(0, node, command);
        self.run_until(|trial| trial.observer.calls[index].response.is_some());
        self.observer.calls[index].response.as_ref().map(|response| response.reply.clone())
    }

    /// Fails if the probe has seen a violation. Returns all requests.
    pub(crate) fn finish(mut self) -> Result<Vec<Call<P>>, TestCaseError> {
        self.observer.show(&self.world, Observation::End);
        let findings = self.observer.findings;
        prop_assert_eq!(findings.violated, BTreeMap::new(), "{:?}", findings.violations);
        Ok(self.observer.calls)
    }

    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.world.now() + secs(RECOVERY_SECONDS);
        while !is_done(self) && self.world.now() < deadline {
            self.world.run_until(self.world.now() + ms(100), &mut self.observer);
        }
    }
}

/// Shows the world to the probe, and records the replies.
pub(crate) struct Observer<P: Subject, W> {
    probe: P::Probe,
    findings: Findings,
    calls: Vec<Call<P>>,
    pub(crate) step_watch: W,
}

impl<P: Subject, W> Observer<P, W> {
    fn show(&mut self, world: &World<P>, what: Observation<'_, P>) {
        self.probe.observe(what, world, &mut self.findings);
    }
}

impl<P: Subject, W: Watch<P>> Watch<P> for Observer<P, W> {
    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        self.step_watch.step(world, node, input);
    }

    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        self.step_watch.stepped(world, node, effects);
    }

    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        self.show(world, Observation::Sent { from, to, message });
    }

    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.show(world, Observation::Notice { node, notice });
    }

    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        self.show(world, Observation::Command { node, id, command });
    }

    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        self.calls[id.0 as usize].response = Some(Response { received: world.now(), reply: reply.clone() });
        self.show(world, Observation::Reply { node, id, reply });
    }

    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.show(world, Observation::Up { node, life });
    }

    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        self.show(world, Observation::Down { node });
    }

    fn fault(&mut self, world: &World<P>, action: &Action) {
        if matches!(action, Action::Disturb { .. } | Action::Calm { .. }) {
            self.show(world, Observation::Links);
        }
    }
}

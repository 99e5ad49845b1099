//! Records a run of a scenario on either engine, as deployed nodes record themselves.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::{CommandId, Effect, EffectOf, Input, InputOf, Life, NodeId, Subject, Time};
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::execution::prepared_run::{Encoding, Options, PreparedRun};
use seedbed_sim::{Down, Watch, World};
use seedbed_transport::host::JobRunner;
use seedbed_transport::host::{Moment, Watch as Records};
use seedbed_transport::recording::{About, Meter, Recorder};

use crate::recorded::RECORDED_NODES_MAX;

pub(crate) fn record<P: Subject>(
    prepared: &PreparedRun<P>,
    jobs: &JobRunner<P>,
    seed: u64,
    engine: Engine,
    folder: &Path,
) -> Result<RunOutcome, String> {
    let plan = &prepared.plan;
    if plan.setup.nodes > RECORDED_NODES_MAX {
        return Err(format!("a recording holds at most {RECORDED_NODES_MAX} nodes"));
    }
    if prepared.past.is_some() || plan.script.draw.iter().any(|draw| draw.nodes) {
        return Err("a recording has one key for each life, so the scenario must have no `[past]`, and no `[[draw]]` for its nodes".into());
    }
    if plan.has_guest_policy {
        return Err("a run with a policy in Python cannot be recorded, because a recording holds no code: replay its seed".into());
    }
    if seedbed_runner::execution::ready::Ready::is_configured_by_workload(prepared) {
        return Err("this run cannot be recorded, because its nodes know the files of its workload, which a recording does not hold: replay its seed".into());
    }
    let (of_nodes, key) = plan.seed_of_nodes(seed);
    let about = About {
        protocol: plan.protocol.clone(),
        nodes: plan.setup.nodes,
        params: crate::recorded::policies::after_params(
            crate::recorded::model::after_params(&prepared.parameters),
            &prepared.description.policies(),
        ),
    };
    if engine == Engine::Real {
        let scratch = Scratch::new().map_err(|error| format!("cannot create a temporary folder: {error}"))?;
        let about = about.seeded(None, of_nodes);
        return Ok(crate::engine::run(prepared, jobs, seed, scratch.path(), Some((folder.into(), about))));
    }
    let lives = (0..plan.setup.nodes).map(|_| None).collect();
    let about = about.seeded(Some(seed), of_nodes);
    let mut watch = Recording { folder, about, key, lives, origin: None, meters: Vec::new(), error: None };
    // Only encoded messages carry their addresses.
    let outcome = prepared
        .execute(seed, Encoding::Always, Options::default(), None, Some(&mut watch), &Arc::default())
        .outcome;
    for mut life in watch.lives.drain(..).flatten() {
        life.recorder.at(outcome.end);
    }
    match watch.error.or_else(|| Some(watch.meters.iter().find_map(Meter::error)?.to_string())) {
        Some(error) => Err(format!("cannot write the recordings to {}: {error}", folder.display())),
        None => Ok(outcome),
    }
}

struct Recording<'a> {
    folder: &'a Path,
    about: About,
    key: [u8; 32],
    lives: Vec<Option<Living>>,
    /// Of the message that arrives next.
    origin: Option<(Life, u64)>,
    meters: Vec<Meter>,
    error: Option<String>,
}

struct Living {
    recorder: Recorder,
    /// Of the last step.
    moment: Moment,
    steps: u64,
    /// Oldest first.
    unsynced: VecDeque<UnsyncedStep>,
}

/// A step whose writes are not durable yet.
struct UnsyncedStep {
    step: u64,
    /// The number of the node's writes up to the end of the step.
    writes: u64,
}

impl Recording<'_> {
    /// The life of a node, after noting the time and the syncs that have ended.
    fn life<P: Subject>(&mut self, world: &World<P>, node: NodeId) -> Option<&mut Living> {
        let life = self.lives.get_mut(node.0 as usize)?.as_mut()?;
        life.recorder.at(world.now());
        let (_, durable) = world.writes(node);
        while let Some(UnsyncedStep { step, .. }) = life.unsynced.pop_front_if(|it| it.writes <= durable) {
            Records::<P>::durable(&mut life.recorder, step);
        }
        Some(life)
    }
}

impl<P: Subject> Watch<P> for Recording<'_> {
    fn up(&mut self, _: &World<P>, node: NodeId, life: Life) {
        let mut recorder = match Recorder::create(self.folder, node, life, self.about.clone()) {
            Ok(recorder) => recorder,
            Err(error) => return self.error = Some(error.to_string()),
        };
        self.meters.push(recorder.meter());
        Records::<P>::up(&mut recorder, node, life, &self.key);
        let moment = Moment {
            node,
            life,
            step: 0,
            now: Time::ZERO,
            wall: Time::ZERO,
            version: P::VERSION,
            origin: None,
        };
        self.lives[node.0 as usize] = Some(Living { recorder, moment, steps: 0, unsynced: VecDeque::new() });
    }

    fn decoded(&mut self, life: Life, ordinal: u64) {
        self.origin = Some((life, ordinal));
    }

    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        let origin = self.origin.take().filter(|_| matches!(input, Input::Message { .. }));
        let Some(life) = self.life(world, node) else { return };
        let (now, wall) = world.clocks(node);
        life.moment = Moment { step: life.steps, now, wall, origin, ..life.moment };
        life.steps += 1;
        if matches!(input, Input::Full { .. }) {
            life.unsynced.clear();
        }
        Records::<P>::input(&mut life.recorder, life.moment, input);
    }

    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        let (Some(life), Some(state)) =
            (&mut self.lives[node.0 as usize], seedbed_contract::View::state(world, node))
        else {
            return;
        };
        life.recorder.stepped(life.moment, state, effects);
        // Unsynced records count as writes once a sync or a later write takes them along.
        let (mut writes, mut cached) = (0, world.cached_records(node));
        let mut has_lazy = world.has_lazy_records(node);
        for effect in effects {
            match effect {
                Effect::Write { record, .. } | Effect::Persist { record, .. } if P::is_lazy(record) => {
                    has_lazy = true
                }
                Effect::Write { .. } => cached += 1,
                Effect::Sync => {
                    writes += std::mem::take(&mut cached) + u64::from(std::mem::take(&mut has_lazy));
                }
                Effect::Persist { .. } | Effect::Checkpoint { .. } => {
                    has_lazy = false;
                    writes += std::mem::take(&mut cached) + 1
                }
                _ => {}
            }
        }
        if writes > 0 {
            // The world carries out the effects only after this call.
            let (written, _) = world.writes(node);
            life.unsynced.push_back(UnsyncedStep { step: life.moment.step, writes: written + writes });
        }
    }

    fn sent(&mut self, world: &World<P>, from: NodeId, _: NodeId, _: u64, _: &P::Message) {
        self.life(world, from);
    }

    fn reply(&mut self, world: &World<P>, node: NodeId, _: CommandId, _: &P::Reply) {
        self.life(world, node);
    }

    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        if let Some(mut life) = self.lives[node.0 as usize].take() {
            life.recorder.at(world.now());
            Records::<P>::down(&mut life.recorder, node, life.moment.life);
        }
    }
}

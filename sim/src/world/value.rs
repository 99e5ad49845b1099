//! A world is a value: a clone has the same future, and neither sees the other.

use std::fmt;

use seedbed_contract::Protocol;

use super::World;

/// Clones the world. It is written by hand, because a derive would require `P::Config: Clone`. Clones share the configuration.
impl<P: Protocol> Clone for World<P> {
    fn clone(&self) -> Self {
        Self {
            config: self.config.clone(),
            deployed: self.deployed.clone(),
            class_configs: self.class_configs.clone(),
            policies: self.policies.clone(),
            initial_log: std::panic::AssertUnwindSafe(self.initial_log.0.clone()),
            drops_durable_records: self.drops_durable_records,
            job_runner: self.job_runner,
            jobs_max: self.jobs_max,
            job_demands: self.job_demands,
            is_preloading: self.is_preloading,
            setup: self.setup.clone(),
            keys: self.keys.clone(),
            now: self.now,
            queue: self.queue.clone(),
            slots: self.slots.clone(),
            rare: self.rare.clone(),
            network: self.network.clone(),
            outgoing: self.outgoing.clone(),
            roster: self.roster.clone(),
            role_index: self.role_index.clone(),
            liars: self.liars.clone(),
            stage: self.stage.clone(),
            faults: self.faults.clone(),
            crash_points: self.crash_points.clone(),
            usage: self.usage.clone(),
            trace: self.trace.clone(),
            lasting: self.lasting.clone(),
            effects: self.effects.clone(),
            digest: self.digest,
            traffic: self.traffic,
            tally: self.tally,
            tie: self.tie,
            modes: self.modes,
        }
    }
}

impl<P: Protocol> fmt::Debug for World<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World")
            .field("now", &self.now())
            .field("nodes", &self.slots.len())
            .field("under_way", &self.queue.len())
            .field("digest", &format_args!("{:016x}", self.digest.value()))
            .finish_non_exhaustive()
    }
}

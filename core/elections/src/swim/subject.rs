//! SWIM as a subject of experiments.

use seedbed_contract::{Check, Declarations, Dice, FaultKind, Metric, Subject, Turn, UnusedKey};

use super::probe::{CHECKS, CONDITIONS, METRICS, directions};
use super::{Command, Config, Parameters, Standing, Swim, SwimProbe};
use crate::unused_without_disk;

impl Subject for Swim {
    type Settings = Parameters;
    type Load = ();
    type Probe = SwimProbe;
    const ABOUT: &'static str =
        "failure detection by SWIM, with Lifeguard's switches: random probes, and news that travel with them";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = unused_without_disk();
        if !parameters.awareness {
            keys.push(UnusedKey::new("params.awareness_max", "only `awareness = true` reads it"));
        }
        if !parameters.dogpile {
            keys.push(UnusedKey::new("params.suspicion_max", "only `dogpile = true` reads it"));
            keys.push(UnusedKey::new("params.confirmations", "only `dogpile = true` reads it"));
        }
        if parameters.fanout == 0 {
            keys.push(UnusedKey::new("params.gossip", "with `fanout = 0`, news travel only with probes"));
        }
        keys
    }

    fn metrics() -> Vec<Metric> {
        METRICS.to_vec()
    }

    fn declarations() -> Declarations<Self> {
        Declarations::default().with_directions(directions())
    }

    fn checks() -> Vec<Check> {
        CHECKS.to_vec()
    }

    fn conditions() -> Vec<Check> {
        CONDITIONS.to_vec()
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let count = |standing| self.members.of(standing).count().to_string();
        vec![("suspected", count(Standing::Suspect)), ("dead", count(Standing::Dead))]
    }

    fn bears(_: &Self::Config) -> Vec<FaultKind> {
        FaultKind::usual_and(&[FaultKind::MinorityDown])
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "Nodes can disagree for a while about who is alive. SWIM elects no leader and decides nothing.",
            "A node that is paused, slow or cut off for longer than the time for a refutation counts as dead, until \
             it answers again.",
            "A slow node can take healthy ones for dead, and all others believe it. Lifeguard's switches make that \
             rare.",
        ]
    }

    fn command(_: &(), _: Turn, _: &mut Dice<'_>) -> Option<Command> {
        Some(Command::Members)
    }
}

//! The commands that the clients of a workload send.

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{self, Node, Probability, Problem, Problems, Setting, Shape, Spanned};
use seedbed_contract::{Dice, NodeId, Turn};

use super::Command;
use crate::opaque::Commands;

/// The number of an act is below this bound.
const ACT_NUMBERS: u64 = 1000;
/// A swap expects the value of one of the N commands before it, so that some swaps succeed.
const RECENT_VALUES: u64 = 4;

seedbed_contract::settings! {
    /// The commands of the clients. Those that are not acts, reads or swaps are writes.
    pub struct MixSettings {
        /// The number of keys.
        keys: u64 = 1, in 1..=1_000_000;
        /// The share of the library's own acts among all commands, if it has any.
        acts: Probability = Probability::of(0.1);
        /// The acts that clients send. Default: all.
        only: Vec<Spanned<String>> = Vec::new(), in 0..=100;
        /// The share of reads among the other commands.
        reads: Probability = Probability::of(0.5);
        /// The share of swaps among the commands that are left then.
        swaps: Probability = Probability::NEVER;
    }
}

/// A workload, with what it needs to know of its library.
#[derive(Clone, Debug, Default)]
pub struct Mix {
    settings: MixSettings,
    acts: Vec<&'static str>,
    pub(crate) nodes: u32,
    /// The commands of a guest, in the place of all others.
    own: Option<Arc<dyn Commands>>,
}

impl Mix {
    /// Reads `[workload.command]` for a library with these acts.
    pub(crate) fn of(command: Option<&Node>, acts: &[&'static str]) -> Result<Self, Problems> {
        let settings: MixSettings = command.map_or_else(|| Ok(MixSettings::default()), settings::read)?;
        if let Some(name) = settings.only.iter().find(|name| !acts.contains(&name.as_str())) {
            return Err(Problem::unknown(name.span, "act", name, acts.iter().copied()).into());
        }
        let is_sent =
            |act: &&str| settings.only.is_empty() || settings.only.iter().any(|name| name.value == *act);
        Ok(Self { acts: acts.iter().copied().filter(is_sent).collect(), settings, ..Self::default() })
    }

    pub(crate) fn of_guest(commands: Arc<dyn Commands>) -> Self {
        Self { own: Some(commands), ..Self::default() }
    }

    pub(crate) fn command(&self, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        match &self.own {
            Some(own) => own.command(turn, self.nodes, dice),
            None => Some(self.command_of_library(turn, dice)),
        }
    }

    pub(crate) fn has_users_own_commands(&self) -> bool {
        self.own.as_ref().is_some_and(|own| own.are_users_own())
    }

    pub(crate) fn keys_per_read(&self) -> u32 {
        self.own.as_ref().map_or(1, |own| own.keys_per_read())
    }

    pub(crate) fn serving_nodes(&self) -> Option<Vec<NodeId>> {
        self.own.as_ref()?.serving_nodes()
    }

    fn command_of_library(&self, turn: Turn, dice: &mut Dice<'_>) -> Command {
        let MixSettings { keys, acts, reads, swaps, .. } = self.settings;
        let (key, value) = (dice.below(keys), turn.number + 1);
        let [is_act, is_read, is_swap] =
            [acts, reads, swaps].map(|share| dice.below(u64::MAX) < share.parts());
        if is_act && let Some(name) = self.acts.get(dice.below(self.acts.len() as u64) as usize) {
            Command::Act {
                name: (*name).into(),
                node: NodeId(dice.below(self.nodes.into()) as u32),
                number: dice.below(ACT_NUMBERS),
            }
        } else if is_read {
            Command::Read { key }
        } else if is_swap {
            Command::Swap { key, expected: turn.number.saturating_sub(dice.below(RECENT_VALUES)), value }
        } else {
            Command::Write { key, value }
        }
    }
}

/// [`Mix::of`] reads the workloads of scenarios. Without its library, a workload has no acts.
impl Setting for Mix {
    fn shape() -> Shape {
        MixSettings::shape()
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        Some(Self { settings: MixSettings::read(node, problems)?, ..Self::default() })
    }
    fn write(&self) -> Option<settings::Value> {
        self.settings.write()
    }
    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        self.own = self.own.as_ref().map(|own| own.with_files(files, problems));
    }
}

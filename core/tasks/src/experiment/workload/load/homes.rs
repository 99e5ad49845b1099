//! Places the inputs of tasks on the node that offloads them, or on workers.

use seedbed_contract::{Dice, NodeId};

use super::Load;
use crate::cluster::Command;
use crate::hub::state::jobs::InputHolders;

impl Load {
    pub(crate) const fn offloads(&self) -> bool {
        self.submissions.offload
    }

    pub(crate) const fn holders(&self) -> u32 {
        self.submissions.holders
    }

    pub(crate) const fn has_homes(&self) -> bool {
        self.offloads() || self.holders() > 0
    }

    pub(super) fn with_homes(&self, command: Command, dice: &mut Dice<'_>) -> Command {
        let (user, tasks, edges, profiles, inputs, wait) = match command {
            Command::Submit { user, tasks, edges, wait } => (user, tasks, edges, Vec::new(), None, wait),
            Command::SubmitProfiled { user, tasks, edges, profiles, inputs, wait } => {
                (user, tasks, edges, profiles, inputs, wait)
            }
            other => return other,
        };
        let worker = |nth| NodeId(self.first_worker + nth);
        let holders = tasks.iter().flat_map(|_| self.draw_holders(self.workers, worker, dice)).collect();
        let mut inputs = inputs.unwrap_or_default();
        inputs.holders = InputHolders { origin: None, is_from_hub: false, holders };
        inputs.awaits_origin = self.offloads();
        Command::SubmitProfiled { user, tasks, edges, profiles, inputs: Some(inputs), wait }
    }

    /// Draws the holders of a command anew, if it names nodes that have not joined or have left.
    pub(crate) fn fit_to_members(
        &self,
        command: &mut Command,
        is_member: &dyn Fn(NodeId) -> bool,
        dice: &mut Dice<'_>,
    ) {
        let Command::SubmitProfiled { tasks, inputs: Some(inputs), .. } = command else { return };
        let homes = &mut inputs.holders;
        if homes.holders.iter().copied().all(is_member) {
            return;
        }
        let workers = (self.first_worker..).map(NodeId).take(self.workers as usize);
        let members: Vec<NodeId> = workers.filter(|node| is_member(*node)).collect();
        let member = |nth: u32| members[nth as usize];
        homes.holders =
            tasks.iter().flat_map(|_| self.draw_holders(members.len() as u32, member, dice)).collect();
    }

    /// Different ones of `count` workers, in random order.
    fn draw_holders(&self, count: u32, worker: impl Fn(u32) -> NodeId, dice: &mut Dice<'_>) -> Vec<NodeId> {
        let mut holders = Vec::new();
        while holders.len() < self.holders().min(count) as usize {
            let drawn = worker(dice.below(count.into()) as u32);
            if !holders.contains(&drawn) {
                holders.push(drawn);
            }
        }
        holders
    }
}

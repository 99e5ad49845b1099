//! Turns a fault into the actions that begin and end it.

use seedbed_contract::{Duration, Keys, NodeId, Purpose};

use super::{Action, Groups, Kind, Scene, Selector};
use crate::network::Disturbance;

impl Kind {
    /// The actions that begin the fault with this address.
    pub(super) fn actions(
        &self,
        address: u64,
        lasts: Option<Duration>,
        scene: &dyn Scene,
        keys: &Keys,
    ) -> Vec<Action> {
        let roll = keys.roll(Purpose::Fault);
        let pick = |selector: &Selector| selector.resolve(scene, roll, address);
        let each = |nodes: Vec<NodeId>, begin: &dyn Fn(NodeId) -> Action| -> Vec<Action> {
            nodes.into_iter().map(begin).collect()
        };
        match self {
            Self::Crash(who, loss) => each(pick(who), &|node| Action::Crash { node, loss: *loss }),
            Self::Pause(who) => each(pick(who), &|node| Action::Pause { node }),
            Self::Partition(groups) => partition(groups, address, scene, &pick),
            Self::Links(from, to, both, how) => {
                let from = pick(from);
                let to = other_end(&from, |attempt| to.resolve(scene, roll, address | OTHER_END | attempt));
                links(address, &from, &to, *both, *how)
            }
            Self::DiskStall(who) => {
                let lasts = lasts.unwrap_or(Duration::MAX);
                each(pick(who), &|node| Action::DiskStall { node, lasts })
            }
            Self::DiskFull(who) => each(pick(who), &|node| Action::DiskFull { node, full: true }),
            Self::DiskError(who) => each(pick(who), &|node| Action::DiskError { node }),
            Self::DiskRot(who) => each(pick(who), &|node| Action::DiskRot { node }),
            Self::Restore(who) => each(pick(who), &|node| Action::DiskCopy { node }),
            Self::OldCopy(who) => each(pick(who), &|node| Action::DiskCopyByHand { node }),
            Self::ClockJump(who, by) => each(pick(who), &|node| Action::ClockJump { node, by: *by }),
            Self::ClockDrift(who, ppb) => each(pick(who), &|node| Action::ClockDrift { node, ppb: *ppb }),
            Self::Join { nodes, .. } => each(nodes.to_vec(), &|node| Action::Join { node }),
            Self::Leave(who, grace) => {
                let members = identities(pick(who), scene).into_iter().filter(|node| scene.is_member(*node));
                each(members.collect(), &|node| Action::Leave { node, grace: *grace })
            }
            Self::Byzantine(who, conduct) => {
                let receivers =
                    |to: &Selector| identities(to.resolve(scene, roll, address | OTHER_END), scene);
                conduct.actions(&identities(pick(who), scene), address, &receivers)
            }
        }
    }

    /// Whether the roles of the nodes decide whom it strikes.
    pub(super) fn aims_at_role(&self, scene: &dyn Scene) -> bool {
        let is_role = |part: &Selector| match part {
            Selector::One(name) => !scene.has_class(name) && scene.named(name).is_none(),
            _ => matches!(part, Selector::Role(_)),
        };
        match self {
            Self::Join { .. } => false,
            Self::Partition(sides) => sides.iter().any(|side| side.has(&is_role)),
            Self::Links(from, to, ..) => from.has(&is_role) || to.has(&is_role),
            Self::Crash(who, _)
            | Self::Pause(who)
            | Self::DiskStall(who)
            | Self::DiskFull(who)
            | Self::DiskError(who)
            | Self::DiskRot(who)
            | Self::Restore(who)
            | Self::OldCopy(who)
            | Self::ClockJump(who, _)
            | Self::ClockDrift(who, _)
            | Self::Leave(who, _)
            | Self::Byzantine(who, _) => who.has(&is_role),
        }
    }
}

/// The same nodes in ascending order, with each second twin replaced by the first.
pub fn identities(mut nodes: Vec<NodeId>, scene: &dyn Scene) -> Vec<NodeId> {
    let count = scene.nodes();
    if nodes.last().is_some_and(|last| last.0 >= count) {
        nodes.iter_mut().for_each(|node| node.0 %= count);
        nodes.sort_unstable();
        nodes.dedup();
    }
    nodes
}

/// Set in the address of a fault for the draws of a link's other end.
const OTHER_END: u64 = 1 << 7;
/// The largest number of such draws, until one finds a node that is not the first end.
const ATTEMPTS: u64 = 1 << 6;

/// Draws the other end of a link. It must differ from the first end, because no node has a link to itself.
fn other_end(from: &[NodeId], draw: impl Fn(u64) -> Vec<NodeId>) -> Vec<NodeId> {
    let apart = |mut to: Vec<NodeId>| {
        if let [only] = from {
            to.retain(|node| node != only);
        }
        to
    };
    (0..ATTEMPTS).map(draw).map(apart).find(|to| !to.is_empty()).unwrap_or_default()
}

/// Returns the action that ends the effect of another one, if there is one.
#[must_use]
pub fn end_of(action: &Action) -> Option<Action> {
    match *action {
        Action::Crash { node, .. } => Some(Action::Restart { node }),
        Action::Pause { node } => Some(Action::Resume { node }),
        Action::Disturb { number, .. } => Some(Action::Calm { number }),
        Action::DiskFull { node, full: true } => Some(Action::DiskFull { node, full: false }),
        Action::ClockDrift { node, .. } => Some(Action::ClockDrift { node, ppb: 0 }),
        Action::DiskCopy { node } | Action::DiskCopyByHand { node } => Some(Action::DiskRestore { node }),
        Action::Join { node } => Some(Action::Leave { node, grace: Duration::ZERO }),
        Action::Misbehave { number, node, .. } => Some(Action::Behave { number, node }),
        // These know their duration, or have none.
        Action::DiskStall { .. }
        | Action::Byzantine { .. }
        | Action::Twin { .. }
        | Action::Forget { .. }
        | Action::DiskError { .. }
        | Action::DiskRot { .. }
        | Action::ClockJump { .. } => None,
        // These are ends themselves.
        Action::Restart { .. }
        | Action::Resume { .. }
        | Action::Calm { .. }
        | Action::Leave { .. }
        | Action::Behave { .. }
        | Action::DiskRestore { .. }
        | Action::DiskFull { full: false, .. } => None,
    }
}

/// Begins a fault of the links from some nodes to others, and of those in the other direction if `both` is
/// true. No link is affected twice.
fn links(number: u64, from: &[NodeId], to: &[NodeId], both: bool, how: Disturbance) -> Vec<Action> {
    let mut ways = vec![(from.to_vec(), to.to_vec())];
    if both {
        let is_shared = |node: &NodeId| from.binary_search(node).is_ok() && to.binary_search(node).is_ok();
        let (shared, only_to): (Vec<NodeId>, Vec<NodeId>) = to.iter().copied().partition(is_shared);
        if how == Disturbance::Cut || shared.len() < 2 {
            // Cutting a link twice does no harm, and a single node has no link to itself.
            ways.push((to.to_vec(), from.to_vec()));
        } else {
            // Links between nodes that are on both sides are already included.
            let only_from = from.iter().copied().filter(|node| !is_shared(node)).collect();
            ways.extend([(only_to, from.to_vec()), (shared, only_from)]);
            ways.retain(|(from, to)| !from.is_empty() && !to.is_empty());
        }
    }
    (number..).zip(ways).map(|(number, (from, to))| Action::Disturb { number, from, to, how }).collect()
}

/// Cuts the links between each side and all others.
fn partition(
    groups: &Groups,
    address: u64,
    scene: &dyn Scene,
    pick: &dyn Fn(&Selector) -> Vec<NodeId>,
) -> Vec<Action> {
    let mut rest: Vec<NodeId> = (0..scene.nodes()).map(NodeId).chain(scene.twins()).collect();
    let mut sides: Vec<Vec<NodeId>> = Vec::new();
    for group in groups {
        let (side, left): (Vec<_>, Vec<_>) = {
            let picked = pick(group);
            rest.into_iter().partition(|node| picked.binary_search(node).is_ok())
        };
        sides.push(side);
        rest = left;
    }
    sides.push(rest);
    sides.retain(|side| !side.is_empty());
    let cut = |index: usize| {
        let others = sides
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != index)
            .flat_map(|(_, side)| side.iter().copied());
        Action::Disturb {
            number: address + index as u64,
            from: sides[index].clone(),
            to: others.collect(),
            how: Disturbance::Cut,
        }
    };
    if sides.len() < 2 { Vec::new() } else { (0..sides.len()).map(cut).collect() }
}

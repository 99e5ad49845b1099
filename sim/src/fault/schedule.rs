//! The schedule of a run's faults. Generators make the faults one at a time, when they begin.

use std::collections::BTreeMap;

use seedbed_contract::{Duration, Keys, NodeId, Purpose, Time};
use seedbed_sort::ColdSort;

use super::{Action, Generator, Groups, Kind, Outage, Scene, Selector, Timed, When};
use crate::network::Disturbance;

/// What a generator has done so far. A later variant says more than an earlier one.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Impact {
    /// None of its faults has been due.
    NotDue,
    /// Its faults were due, and found no node or link to affect.
    NoTarget,
    /// One of its faults has affected a node or a link.
    Struck,
}

/// All faults of a run. By default, there are none.
#[derive(Clone, Debug)]
pub struct Schedule {
    generators: Vec<Generator>,
    /// The address of each generator's random draws.
    addresses: Vec<u64>,
    /// What each generator has done.
    impacts: Vec<Impact>,
    /// The next fault of each generator, and the ends of those that have begun.
    due: BTreeMap<(Time, u64), DueFault>,
    /// Orders what happens at the same time.
    order: u64,
    /// The time of the first of them, which the world compares with every event.
    next: Time,
}

#[derive(Clone, Debug)]
enum DueFault {
    Fire {
        generator: usize,
        nth: u64,
    },
    /// The `nth` fault of a node with [`When::Alternating`].
    Strike {
        generator: usize,
        nth: u64,
        node: NodeId,
    },
    Act(Action),
}

/// No faults.
impl Default for Schedule {
    fn default() -> Self {
        Self {
            generators: Vec::new(),
            addresses: Vec::new(),
            impacts: Vec::new(),
            due: BTreeMap::new(),
            order: 0,
            next: Time::MAX,
        }
    }
}

impl Schedule {
    /// Makes the schedule of a run from generators and the keys of the run's random draws.
    #[must_use]
    pub fn new(mut generators: Vec<Generator>, keys: &Keys) -> Self {
        let mut starts = Vec::with_capacity(generators.len());
        for generator in &mut generators {
            starts.push(generator.when.take_start());
            if let When::At(times) = &mut generator.when {
                times.cold_sort();
            }
        }
        let addresses = addresses(&generators);
        let impacts = vec![Impact::NotDue; generators.len()];
        let mut schedule = Self { generators, addresses, impacts, ..Self::default() };
        for (generator, start) in starts.into_iter().enumerate() {
            schedule.plan(generator, 0, start, keys);
            if let When::Alternating { nodes, .. } = &schedule.generators[generator].when {
                for node in nodes.clone() {
                    schedule.plan_strike(generator, node, 0, start, keys);
                }
            }
        }
        schedule
    }

    /// Makes a schedule of exactly these actions, such as the trace of an earlier run.
    #[must_use]
    pub fn concrete(list: Vec<Timed>) -> Self {
        let mut schedule = Self::default();
        for timed in list {
            schedule.act(timed.at, timed.action);
        }
        schedule
    }

    /// The time at which the next fault begins or ends. [`Time::MAX`] if there is none.
    #[inline]
    #[must_use]
    pub const fn next(&self) -> Time {
        self.next
    }

    /// What each generator has done so far, in the order in which [`new`](Self::new) got them.
    #[must_use]
    pub fn impacts(&self) -> &[Impact] {
        &self.impacts
    }

    /// Leaves out the faults that begin before this time.
    pub fn skip(&mut self, to: Time, scene: &dyn Scene, keys: &Keys) {
        let impacts = self.impacts.clone();
        while self.next < to {
            self.pop(scene, keys);
        }
        self.impacts = impacts;
    }

    /// Removes all faults that have not begun, and the ends of those that have.
    pub fn clear(&mut self) {
        self.due.clear();
        self.next = Time::MAX;
    }

    /// Takes the next fault, or the end of one, and returns its actions. The caller must carry them out now,
    /// in this order.
    pub fn pop(&mut self, scene: &dyn Scene, keys: &Keys) -> Vec<Action> {
        let Some(((at, _), due)) = self.due.pop_first() else { return Vec::new() };
        self.actions(at, due, scene, keys)
    }

    /// Takes the Byzantine faults of the very first moment, and returns their actions. They come before the nodes start, so
    /// that a Byzantine node lies from its first step on.
    pub(crate) fn pop_first_liars(&mut self, scene: &dyn Scene, keys: &Keys) -> Vec<Action> {
        let generators = &self.generators;
        let is_byzantine = |_: &(Time, u64), due: &mut DueFault| match due {
            DueFault::Fire { generator, .. } => matches!(generators[*generator].kind, Kind::Byzantine(..)),
            DueFault::Act(action) => action.is_byzantine(),
            DueFault::Strike { .. } => false,
        };
        let first: Vec<_> = self.due.extract_if(..=(Time::ZERO, u64::MAX), is_byzantine).collect();
        first.into_iter().flat_map(|((at, _), due)| self.actions(at, due, scene, keys)).collect()
    }

    /// The actions that are planned, such as the ends of the faults that have begun.
    pub(crate) fn planned(&self) -> impl Iterator<Item = &Action> {
        self.due.values().filter_map(|due| if let DueFault::Act(action) = due { Some(action) } else { None })
    }

    /// The actions of what has just been taken from the schedule.
    fn actions(&mut self, at: Time, due: DueFault, scene: &dyn Scene, keys: &Keys) -> Vec<Action> {
        self.next = self.due.first_key_value().map_or(Time::MAX, |((at, _), _)| *at);
        match due {
            DueFault::Act(action) => vec![action],
            DueFault::Fire { generator, nth } => {
                if !self.generators[generator].kind.has(nth) {
                    return Vec::new();
                }
                self.plan(generator, nth + 1, at, keys);
                let actions = self.fire(generator, nth, at, scene, keys);
                self.note_impact(generator, &actions);
                actions
            }
            DueFault::Strike { generator, nth, node } => {
                let source = &self.generators[generator];
                let kind = source.kind.at_node(node);
                let draw =
                    keys.roll(Purpose::Fault).at(self.address(generator, nth), LASTS | u64::from(node.0));
                let lasts =
                    source.lasts.as_ref().map(|distribution| Duration::from_nanos(distribution.draw(draw)));
                if let Some(lasts) = lasts {
                    self.plan_strike(generator, node, nth + 1, at + lasts, keys);
                }
                let actions = self.begin(&kind, self.address(generator, nth), at, lasts, scene, keys);
                self.note_impact(generator, &actions);
                actions
            }
        }
    }

    fn note_impact(&mut self, generator: usize, actions: &[Action]) {
        let impact = if actions.iter().any(Action::has_target) { Impact::Struck } else { Impact::NoTarget };
        self.impacts[generator] = self.impacts[generator].max(impact);
    }

    /// Plans the `nth` fault of a generator, whose last one began at `last`.
    fn plan(&mut self, generator: usize, nth: u64, last: Time, keys: &Keys) {
        let draw = keys.roll(Purpose::Fault).at(self.address(generator, nth), u64::MAX);
        let at = match &self.generators[generator].when {
            When::At(times) => times.get(nth as usize).copied(),
            When::Recorded(outages) => outages.get(nth as usize).map(|outage| outage.from.max(last)),
            When::Alternating { .. } | When::From(..) => None,
            When::Repeatedly { count, .. } if nth >= *count => None,
            When::Repeatedly { first: Some(first), .. } if nth == 0 => Some(*first),
            // With a gap of zero, time would stand still.
            When::Repeatedly { gap, .. } => Some(last + Duration::from_nanos(gap.draw(draw).max(1))),
        };
        let until = match &self.generators[generator].when {
            When::Repeatedly { until, .. } => *until,
            _ => Time::MAX,
        };
        if let Some(at) = at.filter(|at| *at < until) {
            self.insert(at, DueFault::Fire { generator, nth });
        }
    }

    /// Plans the `nth` fault of a node with [`When::Alternating`], which is up since `since`.
    fn plan_strike(&mut self, generator: usize, node: NodeId, nth: u64, since: Time, keys: &Keys) {
        let When::Alternating { up, .. } = &self.generators[generator].when else { return };
        let draw = keys.roll(Purpose::Fault).at(self.address(generator, nth), UP | u64::from(node.0));
        let at = since + Duration::from_nanos(up.draw(draw).max(1));
        self.insert(at, DueFault::Strike { generator, nth, node });
    }

    fn fire(&mut self, index: usize, nth: u64, at: Time, scene: &dyn Scene, keys: &Keys) -> Vec<Action> {
        let address = self.address(index, nth);
        let generator = &self.generators[index];
        if let When::Recorded(outages) = &generator.when {
            let Outage { node, until, .. } = outages[nth as usize];
            let kind = generator.kind.at_node(node);
            return self.begin(&kind, address, at, Some(until.since(at)), scene, keys);
        }
        let (kind, lengths) = (generator.kind.clone(), generator.lasts.clone());
        let lasts = |which: u64| {
            let draw = keys.roll(Purpose::Fault).at(address, which);
            lengths.as_ref().map(|distribution| Duration::from_nanos(distribution.draw(draw)))
        };
        if let Kind::Join { nodes, groups } = &kind {
            // Each newcomer of a group has a session of its own.
            let start_of = |nth: u64| (nodes.len() as u64 * nth).div_ceil(*groups as u64) as usize;
            let join = |node: &NodeId| {
                self.begin(&kind.at_node(*node), address, at, lasts(LASTS | u64::from(node.0)), scene, keys)
            };
            return nodes[start_of(nth)..start_of(nth + 1)].iter().flat_map(join).collect();
        }
        let lasts = lasts(u64::MAX - 1);
        self.begin(&kind, address, at, lasts, scene, keys)
    }

    /// Begins a fault with this address and plans its end. Returns its actions.
    fn begin(
        &mut self,
        kind: &Kind,
        address: u64,
        at: Time,
        lasts: Option<Duration>,
        scene: &dyn Scene,
        keys: &Keys,
    ) -> Vec<Action> {
        let roll = keys.roll(Purpose::Fault);
        let pick = |selector: &Selector| selector.resolve(scene, roll, address);
        let up = |node: &NodeId| scene.is_up(*node);
        let each = |nodes: Vec<NodeId>, begin: &dyn Fn(NodeId) -> Action| -> Vec<Action> {
            nodes.into_iter().map(begin).collect()
        };
        let actions = match kind {
            Kind::Crash(who, loss) => {
                let nodes = pick(who).into_iter().filter(up).collect();
                each(nodes, &|node| Action::Crash { node, loss: *loss })
            }
            Kind::Pause(who) => {
                each(pick(who).into_iter().filter(up).collect(), &|node| Action::Pause { node })
            }
            Kind::Partition(groups) => partition(groups, address, scene, &pick),
            Kind::Links(from, to, both, how) => {
                let from = pick(from);
                let to = other_end(&from, |attempt| to.resolve(scene, roll, address | OTHER_END | attempt));
                links(address, &from, &to, *both, *how)
            }
            Kind::DiskStall(who) => {
                let lasts = lasts.unwrap_or(Duration::MAX);
                each(pick(who), &|node| Action::DiskStall { node, lasts })
            }
            Kind::DiskFull(who) => each(pick(who), &|node| Action::DiskFull { node, full: true }),
            Kind::DiskError(who) => each(pick(who), &|node| Action::DiskError { node }),
            Kind::DiskRot(who) => each(pick(who), &|node| Action::DiskRot { node }),
            Kind::Restore(who) => each(pick(who), &|node| Action::DiskCopy { node }),
            Kind::OldCopy(who) => each(pick(who), &|node| Action::DiskCopyByHand { node }),
            Kind::ClockJump(who, by) => each(pick(who), &|node| Action::ClockJump { node, by: *by }),
            Kind::ClockDrift(who, ppb) => each(pick(who), &|node| Action::ClockDrift { node, ppb: *ppb }),
            Kind::Join { nodes, .. } => each(nodes.to_vec(), &|node| Action::Join { node }),
            Kind::Leave(who, grace) => {
                let members = identities(pick(who), scene).into_iter().filter(|node| scene.is_member(*node));
                each(members.collect(), &|node| Action::Leave { node, grace: *grace })
            }
            Kind::Byzantine(who, conduct) => {
                let receivers =
                    |to: &Selector| identities(to.resolve(scene, roll, address | OTHER_END), scene);
                conduct.actions(&identities(pick(who), scene), address, &receivers)
            }
        };
        if let Some(lasts) = lasts {
            for action in &actions {
                if let Some(end) = end_of(action) {
                    self.act(at + lasts, end);
                }
            }
        }
        actions
    }

    /// The address of a fault. The 256 numbers from it on are the numbers of its faults of links.
    fn address(&self, generator: usize, nth: u64) -> u64 {
        self.addresses[generator] | nth << 8
    }

    /// Adds one action.
    pub fn act(&mut self, at: Time, action: Action) {
        self.insert(at, DueFault::Act(action));
    }

    fn insert(&mut self, at: Time, due: DueFault) {
        self.order += 1;
        self.next = self.next.min(at);
        self.due.insert((at, self.order), due);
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

/// The addresses of generators. Each depends on the generator's kind, and on its position among those of the
/// same kind. So removing a generator does not change the draws of other kinds, or of earlier generators.
fn addresses(generators: &[Generator]) -> Vec<u64> {
    let mut counts: BTreeMap<u64, u64> = BTreeMap::new();
    let address = |generator: &Generator| {
        let kind = generator.kind.number();
        let count = counts.entry(kind).or_default();
        *count += 1;
        // There may be millions of generators, one for each node. The low bits are for the faults of links.
        kind << 56 | (*count & 0xFFFF) << 40 | *count >> 16
    };
    generators.iter().map(address).collect()
}

/// Mark the two draws of a node with [`When::Alternating`]. The node's number stands beside them in the
/// address, so that no draw depends on the other nodes.
const UP: u64 = 1 << 32;
const LASTS: u64 = 1 << 33;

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

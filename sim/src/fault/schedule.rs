//! The schedule of a run's faults. Generators make the faults one at a time, when they begin.

use std::collections::{BTreeMap, BTreeSet};

use seedbed_contract::{Duration, Keys, NodeId, Purpose, Time};
use seedbed_sort::ColdSort;

use super::active_faults::ActiveFaults;
use super::targets::Targets;
use super::{Action, Generator, Kind, Outage, Scene, Timed, When, end_of};
use crate::digest::Digest;
use crate::disk::Loss;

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
///
/// The faults of generators add up: a node is down, paused or full while any of them covers it. At one moment, their ends precede
/// their beginnings, and two that touch leave no gap. Single [actions](Self::act) happen just as they are given.
#[derive(Clone, Debug)]
pub struct Schedule {
    generators: Vec<Generator>,
    /// The address of each generator's random draws.
    addresses: Vec<u64>,
    /// What each generator has done.
    impacts: Vec<Impact>,
    /// The next fault of each generator, and the ends of those that have begun.
    due: BTreeMap<Moment, DueFault>,
    covers: ActiveFaults,
    /// The crashes and pauses of nodes that have not joined. Only those that last until the join concern the run.
    latent: BTreeMap<NodeId, Vec<Latent>>,
    upcoming: Upcoming,
    /// Orders what happens at the same time.
    order: u64,
    /// The time of the first of them, which the world compares with every event.
    next: Time,
}

/// What the faults of one moment will begin, once an end or a join of that moment has asked for it.
#[derive(Clone, Debug, Default)]
struct Upcoming {
    at: Option<Time>,
    conditions: BTreeSet<Condition>,
    strikes_newcomer: bool,
}

#[derive(Clone, Debug)]
struct Latent {
    action: Action,
    until: Time,
    generator: usize,
}

/// The `nth` fault of a generator.
#[derive(Clone, Copy)]
struct Occurrence {
    generator: usize,
    nth: u64,
    at: Time,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Moment {
    at: Time,
    phase: Phase,
    order: u64,
}

const AFTER_STARTS: Moment = Moment { at: Time(1), phase: Phase::End, order: 0 };

/// The order within one moment.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Phase {
    End,
    /// An end after which a node takes steps. These must not meet the other faults that are over.
    Return,
    Beginning,
    /// The end of a fault that another one continues. In a gap between the two, a node would take steps and send messages.
    Handover,
    /// A join whose node is struck at the same moment. Before the handovers, its first messages would meet two faults for one.
    Join,
}

/// What one fault can take over from another.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Condition {
    Stopped(NodeId),
    Full(NodeId),
    Drifting(NodeId),
    Links { fingerprint: u64 },
}

impl Condition {
    fn begun_by(action: &Action) -> Option<Self> {
        Some(match action {
            Action::Crash { node, .. } | Action::Pause { node } => Self::Stopped(*node),
            Action::DiskFull { node, .. } => Self::Full(*node),
            Action::ClockDrift { node, .. } => Self::Drifting(*node),
            Action::Disturb { from, to, how, .. } => {
                let mut digest = Digest::new(0);
                digest.encode(&(from, to, how));
                Self::Links { fingerprint: digest.value() }
            }
            _ => return None,
        })
    }
}

/// The beginning or the end of one fault.
#[derive(Default)]
pub(crate) struct Step {
    /// The address of the fault, if a generator has made it.
    pub(crate) fault: Option<u64>,
    pub(crate) actions: Vec<Action>,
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
    /// The end of what this action has begun.
    End {
        begun: Action,
        fault: Option<u64>,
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
            covers: ActiveFaults::default(),
            latent: BTreeMap::new(),
            upcoming: Upcoming::default(),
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

    /// When the fault of links with this number ends. [`Time::MAX`] if it has no end of its own.
    pub(crate) fn end_of_disturbance(&self, wanted: u64) -> Time {
        let is_end = |due: &DueFault| match due {
            DueFault::End { begun: Action::Disturb { number, .. }, .. }
            | DueFault::Act(Action::Calm { number }) => *number == wanted,
            _ => false,
        };
        self.due.iter().find(|(_, due)| is_end(due)).map_or(Time::MAX, |(moment, _)| moment.at)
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
        self.covers = ActiveFaults::default();
        self.latent.clear();
    }

    /// Removes all faults that have not begun, and the ends of those that have.
    pub fn clear(&mut self) {
        self.due.clear();
        self.covers = ActiveFaults::default();
        self.latent.clear();
        self.next = Time::MAX;
    }

    /// Takes the next fault, or the end of one, and returns its actions. The caller must carry them out now,
    /// in this order.
    pub fn pop(&mut self, scene: &dyn Scene, keys: &Keys) -> Vec<Action> {
        self.pop_step(&Targets { scene, starts: &() }, keys).actions
    }

    /// [`pop`](Self::pop) for an engine that knows when its nodes start.
    #[doc(hidden)]
    pub fn pop_for_engine(&mut self, engine: &(impl Scene + super::Starts), keys: &Keys) -> Vec<Action> {
        self.pop_step(&Targets { scene: engine, starts: engine }, keys).actions
    }

    pub(crate) fn pop_step(&mut self, targets: &Targets<'_>, keys: &Keys) -> Step {
        while let Some((moment, due)) = self.due.pop_first() {
            if moment.phase < Phase::Handover && self.must_wait(&due, moment.at, targets, keys) {
                let phase = if matches!(due, DueFault::End { .. }) { Phase::Handover } else { Phase::Join };
                self.due.insert(Moment { phase, ..moment }, due);
            } else {
                return self.step(moment.at, due, targets, keys);
            }
        }
        Step::default()
    }

    /// Whether a fault that begins at this time continues the one that ends, or strikes a node that joins.
    fn must_wait(&mut self, due: &DueFault, at: Time, targets: &Targets<'_>, keys: &Keys) -> bool {
        match due {
            DueFault::End { begun, .. } => {
                let upcoming = &self.upcoming(at, targets, keys).conditions;
                !upcoming.is_empty() && Condition::begun_by(begun).is_some_and(|it| upcoming.contains(&it))
            }
            DueFault::Fire { generator, .. }
                if matches!(self.generators[*generator].kind, Kind::Join { .. }) =>
            {
                self.upcoming(at, targets, keys).strikes_newcomer
            }
            _ => false,
        }
    }

    fn upcoming(&mut self, at: Time, targets: &Targets<'_>, keys: &Keys) -> &Upcoming {
        if self.upcoming.at != Some(at) {
            let first = Moment { at, phase: Phase::Beginning, order: 0 };
            let beginnings = self.due.range(first..Moment { phase: Phase::Handover, ..first });
            let mut upcoming = Upcoming { at: Some(at), ..Upcoming::default() };
            for action in beginnings.flat_map(|(_, due)| self.foresee(due, at, targets, keys)) {
                let Some(condition) = Condition::begun_by(&action) else { continue };
                upcoming.conditions.insert(condition);
                upcoming.strikes_newcomer |= match &action {
                    Action::Disturb { from, to, .. } => {
                        from.iter().chain(to).any(|it| targets.starts.is_awaited(*it))
                    }
                    _ => action.node().is_some_and(|node| targets.starts.is_awaited(node)),
                };
            }
            self.upcoming = upcoming;
        }
        &self.upcoming
    }

    /// The actions with which a fault will begin at this time, as far as they can be told before the ends of this moment.
    fn foresee(&self, due: &DueFault, at: Time, targets: &Targets<'_>, keys: &Keys) -> Vec<Action> {
        let (generator, nth) = match due {
            DueFault::Fire { generator, nth } | DueFault::Strike { generator, nth, .. } => (*generator, *nth),
            DueFault::Act(action) => return vec![action.clone()],
            DueFault::End { .. } => return Vec::new(),
        };
        let Generator { kind, when, .. } = &self.generators[generator];
        let actions = |kind: &Kind| kind.actions(self.address(generator, nth), None, targets, keys);
        match (due, when) {
            (DueFault::Strike { node, .. }, _) => actions(&kind.at_node(*node)),
            (_, When::Recorded(outages)) => {
                let now = outages[nth as usize..].iter().take_while(|outage| outage.from <= at);
                now.flat_map(|outage| actions(&kind.at_node(outage.node))).collect()
            }
            // A leader that resumes may learn that it is none any more.
            _ if matches!(kind, Kind::Join { .. }) || kind.aims_at_role(targets) => Vec::new(),
            _ => actions(kind),
        }
    }

    /// Lets the faults of the time 0 that aim at a role wait a nanosecond, for the starts.
    pub(crate) fn postpone_faults_of_roles(&mut self, scene: &dyn Scene) {
        let generators = &self.generators;
        let aims_at_role = |_: &Moment, due: &mut DueFault| matches!(*due, DueFault::Fire { generator, .. } if generators[generator].kind.aims_at_role(scene));
        for (moment, due) in Vec::from_iter(self.due.extract_if(..AFTER_STARTS, aims_at_role)) {
            self.due.insert(Moment { at: AFTER_STARTS.at, ..moment }, due);
        }
        self.find_next();
    }

    /// Takes the Byzantine faults of the very first moment, and returns their actions. They come before the other faults, which
    /// may name the twins.
    pub(crate) fn pop_first_liars(&mut self, targets: &Targets<'_>, keys: &Keys) -> Vec<Action> {
        let generators = &self.generators;
        let is_byzantine = |_: &Moment, due: &mut DueFault| match due {
            DueFault::Fire { generator, .. } => matches!(generators[*generator].kind, Kind::Byzantine(..)),
            DueFault::Act(action) => action.is_byzantine(),
            DueFault::Strike { .. } | DueFault::End { .. } => false,
        };
        let first: Vec<_> = self.due.extract_if(..AFTER_STARTS, is_byzantine).collect();
        first.into_iter().flat_map(|(moment, due)| self.step(moment.at, due, targets, keys).actions).collect()
    }

    /// Clears the schedule. Returns the actions that were planned, such as the ends of the faults that have begun.
    pub(crate) fn take_planned(&mut self) -> Vec<Action> {
        let planned = std::mem::take(&mut self.due).into_iter().filter_map(|(moment, due)| match due {
            DueFault::Act(action) => Some(action),
            DueFault::End { begun, .. } => self.covers.end(&begun, moment.at),
            DueFault::Fire { .. } | DueFault::Strike { .. } => None,
        });
        let planned = planned.collect();
        self.clear();
        planned
    }

    /// Notes a crash that no generator has made, and plans its end.
    pub(crate) fn add_outage(&mut self, node: NodeId, loss: Loss, until: Time) {
        self.covers.keep_down(node, until);
        self.insert(until, DueFault::End { begun: Action::Crash { node, loss }, fault: None });
    }

    /// The actions of what has just been taken from the schedule.
    fn step(&mut self, at: Time, due: DueFault, targets: &Targets<'_>, keys: &Keys) -> Step {
        self.find_next();
        match due {
            DueFault::Act(action) => {
                if let Action::Crash { node, .. } = action {
                    // The list has its own restart.
                    self.covers.keep_down(node, Time::MAX);
                }
                let mut actions = Vec::new();
                self.begin_latent(&action, at, targets, &mut actions);
                actions.push(action);
                Step { fault: None, actions }
            }
            DueFault::End { begun, fault } => {
                Step { fault, actions: Vec::from_iter(self.covers.end(&begun, at)) }
            }
            DueFault::Fire { generator, nth } => {
                if !self.generators[generator].kind.has(nth) {
                    return Step::default();
                }
                self.plan(generator, nth + 1, at, keys);
                let actions = self.fire(Occurrence { generator, nth, at }, targets, keys);
                self.note_impact(generator, &actions);
                Step { fault: Some(self.address(generator, nth)), actions }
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
                let actions = self.begin(&kind, Occurrence { generator, nth, at }, lasts, targets, keys);
                self.note_impact(generator, &actions);
                Step { fault: Some(self.address(generator, nth)), actions }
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

    fn fire(&mut self, fault: Occurrence, targets: &Targets<'_>, keys: &Keys) -> Vec<Action> {
        let Occurrence { generator: index, nth, at } = fault;
        let address = self.address(index, nth);
        let generator = &self.generators[index];
        if let When::Recorded(outages) = &generator.when {
            let Outage { node, until, .. } = outages[nth as usize];
            let kind = generator.kind.at_node(node);
            return self.begin(&kind, fault, Some(until.since(at)), targets, keys);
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
                self.begin(&kind.at_node(*node), fault, lasts(LASTS | u64::from(node.0)), targets, keys)
            };
            return nodes[start_of(nth)..start_of(nth + 1)].iter().flat_map(join).collect();
        }
        let lasts = lasts(u64::MAX - 1);
        self.begin(&kind, fault, lasts, targets, keys)
    }

    /// Begins a fault and plans its end. Returns its actions.
    fn begin(
        &mut self,
        kind: &Kind,
        Occurrence { generator, nth, at }: Occurrence,
        lasts: Option<Duration>,
        targets: &Targets<'_>,
        keys: &Keys,
    ) -> Vec<Action> {
        let address = self.address(generator, nth);
        let until = lasts.map_or(Time::MAX, |lasts| at + lasts);
        let mut actions = Vec::new();
        for begun in kind.actions(address, lasts, targets, keys) {
            if let Action::Crash { node, .. } | Action::Pause { node } = begun
                && targets.starts.is_awaited(node)
            {
                let latent = self.latent.entry(node).or_default();
                latent.retain(|earlier| earlier.until > at);
                latent.push(Latent { action: begun.clone(), until, generator });
            } else {
                self.begin_latent(&begun, at, targets, &mut actions);
                self.covers.begin(&begun, until, targets, &mut actions);
            }
            if lasts.is_some() && end_of(&begun).is_some() {
                self.insert(until, DueFault::End { begun, fault: Some(address) });
            }
        }
        actions
    }

    /// If this action is a join, begins the crashes and pauses that still cover its node.
    fn begin_latent(&mut self, action: &Action, now: Time, targets: &Targets<'_>, out: &mut Vec<Action>) {
        let Action::Join { node } = action else { return };
        for latent in self.latent.remove(node).into_iter().flatten().filter(|latent| latent.until > now) {
            self.covers.begin(&latent.action, latent.until, targets, out);
            self.impacts[latent.generator] = Impact::Struck;
        }
    }

    /// The address of a fault. The 256 numbers from it on are the numbers of its faults of links.
    fn address(&self, generator: usize, nth: u64) -> u64 {
        self.addresses[generator] | nth << 8
    }

    /// Adds one action.
    pub fn act(&mut self, at: Time, action: Action) {
        self.insert(at, DueFault::Act(action));
    }

    fn find_next(&mut self) {
        self.next = self.due.keys().next().map_or(Time::MAX, |first| first.at);
    }

    fn insert(&mut self, at: Time, due: DueFault) {
        self.order += 1;
        self.next = self.next.min(at);
        let phase = match &due {
            DueFault::End { begun, .. } => match begun {
                Action::Crash { .. }
                | Action::Pause { .. }
                | Action::DiskCopy { .. }
                | Action::DiskCopyByHand { .. } => Phase::Return,
                _ => Phase::End,
            },
            _ => Phase::Beginning,
        };
        self.due.insert(Moment { at, phase, order: self.order }, due);
    }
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

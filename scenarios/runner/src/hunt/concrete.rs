//! Writes out what chance has chosen in a run: its faults, its commands and its lost messages.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Probability, Spanned};
use seedbed_contract::{CommandId, Duration, FaultKind, NodeId, Time};
use seedbed_sim::fault::{Action, Selector, Timed, end_of};
use seedbed_sim::network::{Disturbance, Labelled, names};

use super::sends::LossyCrash;
use super::{Case, Line};
use crate::execution::trial::{Happening, Listener};
use crate::plan::WorkloadKind;
use crate::scenario::{
    Behaviour, CommandSpec, ConductSpec, DiskLoss, Json, MessageFate, MessageSpec, Scenario, What,
};

/// The faults of a run before its healing, each with its nodes and times.
pub(super) fn faults(case: &Case, all: &[Timed]) -> Vec<Line> {
    let mut lines = Vec::new();
    let has_partitions = case.kinds().contains(&FaultKind::Partition);
    let mut instances = Instances { nodes: case.scenario.cluster.nodes, twins: 0 };
    for (index, Timed { at, action }) in
        all.iter().enumerate().take_while(|(_, it)| it.at < Time::ZERO + case.duration)
    {
        instances.twins += usize::from(matches!(action, Action::Twin { .. }));
        let lasts = match action {
            Action::DiskStall { lasts, .. } => Some(*lasts),
            _ => end_of(action)
                .and_then(|end| all[index + 1..].iter().find(|it| it.action == end))
                .map(|end| end.at.since(*at)),
        };
        let is_mirror = |other: &Timed| {
            matches!((action, &other.action),
            (Action::Disturb { from, to, how, .. }, Action::Disturb { from: back, to: forth, how: same, .. }) if (from, to, how, at) == (forth, back, same, &other.at))
        };
        if all[..index].last().is_some_and(is_mirror)
            || (lasts.is_none() && matches!(action, Action::DiskCopy { .. } | Action::DiskCopyByHand { .. }))
        {
            continue;
        }
        let what = what(action, all.get(index + 1).is_some_and(is_mirror), instances, has_partitions);
        lines.extend(what.map(|what| Line::Fault(what.into(), at.since(Time::ZERO), lasts)));
    }
    LossyCrash::join_parts(&mut lines, case.scenario.cluster.nodes);
    lines
}

/// The nodes of a run, and the number of second twins so far.
#[derive(Clone, Copy)]
struct Instances {
    nodes: u32,
    twins: usize,
}

impl Instances {
    const fn count(self) -> usize {
        self.nodes as usize + self.twins
    }

    /// A selector of exactly these nodes.
    fn named(self, some: &[NodeId]) -> Spanned<Selector> {
        /// Fewer consecutive nodes are named one by one.
        const RANGE_MIN: usize = 4;
        let one = |node: &NodeId| match node.0.checked_sub(self.nodes) {
            None => Selector::Index(node.0),
            Some(first) => Selector::Twin(Selector::Index(first).into()),
        };
        let parts = |run: &[NodeId]| match run {
            [first, .., last] if run.len() >= RANGE_MIN => vec![Selector::Range(first.0, last.0)],
            _ => run.iter().map(one).collect(),
        };
        let runs = some.chunk_by(|node, next| node.0 + 1 == next.0 && next.0 < self.nodes);
        let mut parts: Vec<Selector> = runs.flat_map(parts).collect();
        Spanned::from(match parts.len() {
            _ if some.len() > 1 && some.len() == self.count() => Selector::All,
            1 => parts.swap_remove(0),
            _ => Selector::Union(parts),
        })
    }
}

/// `None` for an action that ends a fault, and for a join.
fn what(action: &Action, both: bool, instances: Instances, has_partitions: bool) -> Option<What> {
    let named = |some: &[NodeId]| instances.named(some);
    let target = named(action.node().as_slice());
    Some(match action {
        Action::Leave { grace, .. } => What::Leave { target, grace: *grace },
        Action::Byzantine { .. } => What::Byzantine { target, conduct: ConductSpec::default() },
        Action::Twin { .. } => What::Byzantine { target, conduct: ConductSpec::of(Behaviour::Twins) },
        Action::Forget { .. } => What::Byzantine { target, conduct: ConductSpec::of(Behaviour::Forget) },
        Action::Misbehave { to, how, .. } if to.as_ref().is_none_or(|to| !to.is_empty()) => {
            What::Byzantine { target, conduct: ConductSpec::misbehaving(to.as_deref().map(named), how) }
        }
        Action::Crash { loss, .. } => {
            What::Crash { target, disk: *DiskLoss::ALL.iter().find(|it| it.loss() == *loss)? }
        }
        Action::Pause { .. } => What::Pause { target },
        Action::DiskStall { .. } => What::DiskStall { target },
        Action::DiskFull { full: true, .. } => What::DiskFull { target },
        Action::DiskError { .. } => What::DiskError { target },
        Action::DiskRot { .. } => What::DiskRot { target },
        Action::DiskCopy { .. } => What::Restore { target },
        Action::DiskCopyByHand { .. } => What::OldCopy { target },
        Action::ClockJump { by, .. } => {
            What::ClockJump { target, by: Duration::from_nanos(by.unsigned_abs()), back: *by < 0 }
        }
        Action::ClockDrift { ppb, .. } if *ppb != 0 => What::ClockDrift { target, ppm: ppb / 1000 },
        Action::Disturb { from, to, how, .. } if !from.is_empty() && !to.is_empty() => {
            let is_split = both
                && from.len() + to.len() == instances.count()
                && from.iter().all(|node| !to.contains(node));
            let (from, to) = (named(from), named(to));
            match how {
                Disturbance::Cut if is_split && has_partitions => What::Partition { sides: vec![from] },
                Disturbance::Cut => What::Cut { from, to, both },
                Disturbance::Loss(parts) => {
                    What::Lossy { from, to, both, loss: Probability::of(*parts as f64 / u64::MAX as f64) }
                }
                Disturbance::Delay(by) => What::Slow { from, to, both, by: *by },
            }
        }
        _ => return None,
    })
}

/// Notes the commands of a run, and the messages that it loses.
#[derive(Default)]
pub(super) struct Traffic {
    /// The label of the message that is heard next.
    next_label: Option<&'static str>,
    /// A higher number is that of a second twin.
    nodes: u32,
    workload: WorkloadKind,
    pub(super) commands: Vec<Line>,
    /// The number that each of them has in the run.
    pub(super) ids: Vec<CommandId>,
    pub(super) lost: Vec<Line>,
    queued: OrderedMap<CommandId, Time>,
    sent: OrderedMap<(NodeId, NodeId, Option<String>), u64>,
    last: Option<MessageSpec>,
    /// Messages by sender and ordinal, if they wait for the bandwidth of their nodes. Those are lost later than they are sent.
    under_way: Option<OrderedMap<(NodeId, u64), MessageSpec>>,
    /// The ordinal of the message that such a loss means.
    named: Option<u64>,
}

impl Traffic {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            nodes: scenario.cluster.nodes,
            workload: scenario.workload_spec().kind(),
            under_way: scenario.limits_bandwidth().then(OrderedMap::new),
            ..Self::default()
        }
    }
}

impl Listener for Traffic {
    fn label(&mut self, label: &'static str) {
        self.next_label = Some(label);
    }

    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        let label = self.next_label.take();
        match what {
            Happening::Queued(id) => drop(self.queued.entry(id).or_insert(now)),
            Happening::Command(id, _) if self.workload.is_automatic(id) => {}
            Happening::Command(id, json) => {
                let at = self.queued.remove(&id).unwrap_or(now).since(Time::ZERO);
                self.ids.push(id);
                self.commands.push(Line::Command(CommandSpec {
                    at,
                    to: (node.0 % self.nodes).into(),
                    twin: node.0 >= self.nodes,
                    what: Json(json().into()).into(),
                }));
            }
            Happening::Sent(to, ordinal, message) if to != node => {
                let kind =
                    names(&Labelled(label, message), &mut String::new()).take(2).last().map(String::from);
                let nth = self.sent.entry((node, to, kind.clone())).or_default();
                *nth += 1;
                self.named = None;
                self.last = Some(MessageSpec {
                    from: node.0.into(),
                    to: to.0.into(),
                    kind,
                    nth: *nth,
                    fate: MessageFate::Lose,
                    by: Duration::ZERO,
                });
                if let Some(under_way) = &mut self.under_way {
                    under_way.extend(self.last.clone().map(|spec| ((node, ordinal), spec)));
                }
            }
            Happening::Decoded(_, ordinal) => self.named = Some(ordinal),
            Happening::Lost => {
                let late = self
                    .under_way
                    .as_mut()
                    .and_then(|under_way| under_way.remove(&(node, self.named.take()?)));
                self.lost.extend(late.or_else(|| self.last.take()).map(Line::Message));
            }
            _ => {}
        }
    }
}

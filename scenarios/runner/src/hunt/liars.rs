//! Random Byzantine faults, for a scenario that allows Byzantine nodes.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Dice, Duration, FaultKind};
use seedbed_sim::fault::Selector;
use seedbed_sort::ColdSort;

use super::swarm::{EVEN, Odds, one_side, pick, spread};
use super::{Case, Line};
use crate::plan::byzantine::of_file;
use crate::scenario::{Behaviour, ConductSpec, What};

/// A fresh run has Byzantine nodes. The others may have faults that cannot be combined with Byzantine nodes, such as lost disks.
const HAS_LIARS: Odds = Odds { part: 7, of: 8 };
/// It has as many as it may.
const HAS_ALL_LIARS: Odds = Odds { part: 3, of: 4 };
/// They are the nodes with the lowest numbers, which lead first in many protocols.
const TAKES_FIRST_NODES: Odds = Odds { part: 1, of: 3 };
/// A run has twins, if it may. They stand for all kinds of equivocation.
const HAS_TWINS: Odds = Odds { part: 2, of: 3 };
/// A misbehaviour lasts for the whole run.
const IS_LASTING: Odds = Odds { part: 1, of: 2 };
/// Maximum number of faults of each behaviour that a Byzantine node has.
const MISDEEDS_MAX: u64 = 7;
/// Maximum number of times that the twins of a run are put on new sides.
const SPLITS_MAX: u64 = 15;
const DELAY_MS_MAX: u64 = 4000;
/// Maximum number of correct nodes that a side names, so that it fits into a file.
const NAMED_MAX: u32 = 64;

impl Case {
    /// Whether its file or its lines have Byzantine faults, or a hunt may add some.
    pub(super) fn may_have_liars(&self) -> bool {
        self.scenario.has_liars() || self.has_added_liars()
    }

    pub(super) fn has_added_liars(&self) -> bool {
        self.byzantine_lines().next().is_some()
    }

    fn byzantine_lines(&self) -> impl Iterator<Item = (&Selector, &ConductSpec)> {
        self.lines.iter().filter_map(|line| match line {
            Line::Fault(what, ..) if let What::Byzantine { target, conduct } = &**what => {
                Some((&target.value, conduct))
            }
            _ => None,
        })
    }

    /// The nodes that its lines mark with a conduct that passes the test.
    fn added_liars(&self, test: impl Fn(&ConductSpec) -> bool) -> OrderedSet<u32> {
        let node = |(target, conduct): (&Selector, &ConductSpec)| match target {
            Selector::Index(node) if test(conduct) => Some(*node),
            _ => None,
        };
        self.byzantine_lines().filter_map(node).collect()
    }
}

/// Adds Byzantine faults from this time on. Only a run from its beginning gets new Byzantine nodes.
pub(super) fn add_liars(dice: &mut Dice<'_>, case: &mut Case, from: Duration) {
    if case.scenario.hunt.liars == 0 {
        return;
    }
    let mut liars = case.added_liars(|_| true);
    liars.extend(of_file(&case.scenario).into_iter().flatten().map(|node| node.0));
    let mut behaviours = case.scenario.hunt.behaviours.clone();
    behaviours.retain(|behaviour| *behaviour != Behaviour::Lie || !case.ready.lies().is_empty());
    // As in swarm testing, a run has only some of the behaviours.
    let certain = pick(dice, &behaviours).copied();
    behaviours.retain(|it| {
        Some(*it) == certain || if *it == Behaviour::Twins { HAS_TWINS } else { EVEN }.draw(dice)
    });
    if from.is_zero() && HAS_LIARS.draw(dice) {
        choose(dice, case, &mut liars);
        let conduct = ConductSpec {
            behaviour: behaviours.iter().copied().find(|it| *it == Behaviour::Twins),
            ..Default::default()
        };
        case.lines.extend(liars.iter().map(|liar| byzantine(*liar, conduct.clone(), Duration::ZERO, None)));
    }
    for &liar in &liars {
        for &behaviour in behaviours.iter().filter(|behaviour| **behaviour != Behaviour::Twins) {
            add_misdeeds(dice, case, liar, behaviour, from);
        }
    }
    add_splits(dice, case, &liars, from);
}

/// Adds nodes to the Byzantine nodes of the file, as far as the scenario allows.
fn choose(dice: &mut Dice<'_>, case: &Case, liars: &mut OrderedSet<u32>) {
    let (allowed, nodes) = (u64::from(case.scenario.hunt.liars), case.scenario.cluster.nodes);
    let count = if HAS_ALL_LIARS.draw(dice) { allowed } else { 1 + dice.below(allowed) };
    let mut first_nodes = 0..if TAKES_FIRST_NODES.draw(dice) { nodes } else { 0 };
    while (liars.len() as u64) < count {
        liars.insert(first_nodes.next().unwrap_or_else(|| dice.below(nodes.into()) as u32));
    }
}

fn byzantine(liar: u32, conduct: ConductSpec, at: Duration, lasts: Option<Duration>) -> Line {
    Line::Fault(What::Byzantine { target: Selector::Index(liar).into(), conduct }.into(), at, lasts)
}

fn add_misdeeds(dice: &mut Dice<'_>, case: &mut Case, liar: u32, behaviour: Behaviour, from: Duration) {
    let changes_messages = ConductSpec::of(behaviour).changes_messages();
    let is_lasting = changes_messages && IS_LASTING.draw(dice);
    for _ in 0..if is_lasting { 1 } else { spread(dice, MISDEEDS_MAX) } {
        let mut conduct = ConductSpec::of(behaviour);
        conduct.to = (changes_messages && EVEN.draw(dice)).then(|| one_side(dice, case).into());
        match behaviour {
            Behaviour::Delay | Behaviour::Replay => {
                conduct.by = Some(Duration::from_millis(spread(dice, DELAY_MS_MAX)))
            }
            Behaviour::Lie => conduct.lie = pick(dice, case.ready.lies()).map(|lie| (*lie).to_owned().into()),
            Behaviour::Silent | Behaviour::Forget | Behaviour::Twins => {}
        }
        let at = if is_lasting { from } else { dice.within(from..case.duration) };
        let lasts = Duration::from_millis(spread(dice, case.duration.as_millis()));
        case.lines.push(byzantine(liar, conduct, at, (changes_messages && !is_lasting).then_some(lasts)));
    }
}

/// Divides the time into rounds. In each, the two twins of a node are on different sides, and talk only to the correct nodes of
/// their own side. Only if the hunt may add partitions, the correct nodes of the two sides may be cut off from each other, too.
fn add_splits(dice: &mut Dice<'_>, case: &mut Case, liars: &OrderedSet<u32>, from: Duration) {
    let twinned = case.added_liars(|conduct| conduct.behaviour == Some(Behaviour::Twins));
    if twinned.is_empty() {
        return;
    }
    let mut times: Vec<Duration> =
        (1..spread(dice, SPLITS_MAX)).map(|_| dice.within(from..case.duration)).collect();
    times.extend([from, case.duration]);
    times.cold_sort();
    times.dedup();
    let cuts_correct_nodes = case.scenario.hunt.faults.contains(&FaultKind::Partition) && EVEN.draw(dice);
    for round in times.windows(2) {
        let mut correct = some_correct_nodes(dice, case, liars);
        dice.shuffle(&mut correct);
        correct.truncate(1 + dice.below(correct.len().saturating_sub(1) as u64) as usize);
        correct.cold_sort();
        let correct: Vec<Selector> = correct.into_iter().map(Selector::Index).collect();
        let (mut near, mut far) = (Vec::new(), Vec::new());
        for &liar in &twinned {
            let mut pair = [Selector::Index(liar), Selector::Twin(Selector::Index(liar).into())];
            dice.shuffle(&mut pair);
            let [one, other] = pair;
            near.push(one);
            far.push(other);
        }
        let side = union([&near[..], &correct[..]].concat());
        let cut = |from: Vec<Selector>, to: Selector| What::Cut {
            from: union(from).into(),
            to: to.into(),
            both: true,
        };
        let faults = match cuts_correct_nodes {
            true => vec![What::Partition { sides: vec![side.into()] }],
            false => vec![cut(near, Selector::Except(side.into())), cut(far, union(correct))],
        };
        case.lines.extend(
            faults.into_iter().map(|what| Line::Fault(what.into(), round[0], Some(round[1] - round[0]))),
        );
    }
}

/// All correct nodes of a small cluster, or some of a large one. There is at least one.
fn some_correct_nodes(dice: &mut Dice<'_>, case: &Case, liars: &OrderedSet<u32>) -> Vec<u32> {
    let nodes = case.scenario.cluster.nodes;
    let first = dice.below(nodes.into()) as u32;
    (first..nodes).chain(0..first).filter(|node| !liars.contains(node)).take(NAMED_MAX as usize).collect()
}

pub(super) fn union(mut parts: Vec<Selector>) -> Selector {
    if parts.len() == 1 { parts.swap_remove(0) } else { Selector::Union(parts) }
}

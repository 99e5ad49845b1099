//! Faults for unmodified servers.
//!
//! Servers take seconds to start and to fail over, and a hunt has only tens of runs. So a run gets few faults, which begin when
//! the servers work, and last long enough for a failover.

use seedbed_contract::{Dice, Duration, FaultKind, NodeId};
use seedbed_sim::fault::{Action, Selector, Timed};

use super::liars::union;
use super::novelty::Sighting;
use super::swarm::{self, EVEN, Odds, Role, Wanted, is_crash, pick_role, pick_weighted, spread};
use super::{Case, Line};

/// The faults of a fresh run.
const FAULTS_MAX: u64 = 3;
/// A branch adds no fault to a run that has so many.
const FAULTS_OF_BRANCH_MAX: usize = 6;
/// A further fault comes soon after the beginning or the end of the one before, and so meets the recovery.
const FOLLOWS_CLOSELY: Odds = Odds { part: 1, of: 2 };
const CLOSE_GAP_MS_MAX: u64 = 2000;
/// A crash strikes all servers, so that none keeps what the others lose.
const CRASHES_ALL: Odds = Odds { part: 1, of: 4 };
/// A crashed server is back before a failover, and before the clients move on to other keys.
const CRASH_IS_SHORT: Odds = Odds { part: 1, of: 2 };
const SHORT: std::ops::Range<Duration> = Duration::from_millis(20)..Duration::from_millis(500);
const LONG: std::ops::Range<Duration> = Duration::from_secs(1)..Duration::from_secs(10);
/// A fault strikes up to half of the servers, and not just one.
const STRIKES_SEVERAL: Odds = Odds { part: 1, of: 4 };
/// If no run has shown when the servers are ready, the faults leave out this part of the run.
const START_IS_ONE_IN: u64 = 10;
/// A program starts in about the time of so many events.
const COST_OF_START: u64 = 1500;

/// What a search knows of the servers.
#[derive(Clone, Copy)]
pub(super) struct Aim<'a> {
    pub(super) ready_at: Option<Duration>,
    pub(super) roles: &'a [Role],
}

impl Aim<'_> {
    /// The time of the earliest fault.
    fn begin(self, case: &Case) -> Duration {
        let guess = Duration::from_nanos(case.duration.as_nanos() / START_IS_ONE_IN);
        self.ready_at.filter(|ready_at| *ready_at < case.duration).unwrap_or(guess)
    }
}

/// The cost of starting the programs of a run with these faults, in events.
pub(super) fn cost_of_starts(case: &Case, faults: &[Timed]) -> u64 {
    let restarts = faults.iter().filter(|fault| matches!(fault.action, Action::Restart { .. })).count();
    COST_OF_START * (u64::from(case.scenario.cluster.nodes) + restarts as u64)
}

pub(super) fn add_faults(dice: &mut Dice<'_>, case: &mut Case, aim: Aim<'_>) {
    let known = case.lines.len();
    let times = aim.begin(case)..case.duration;
    let mut previous: Option<Line> = None;
    for _ in 0..=dice.below(FAULTS_MAX) {
        let Some(kind) = pick_kind(dice, case, |_| true) else { break };
        let close = previous.take().filter(|_| FOLLOWS_CLOSELY.draw(dice)).map(|line| {
            let from = if EVEN.draw(dice) { line.at() } else { line.end() };
            from + Duration::from_millis(spread(dice, CLOSE_GAP_MS_MAX))
        });
        let at = close.filter(|at| times.contains(at)).unwrap_or_else(|| dice.within(times.clone()));
        let target = victims(dice, case, aim.roles);
        previous = fault(dice, case, kind, target, at);
        case.lines.extend(previous.clone());
    }
    case.confine_crashes(dice, known);
}

/// The earlier run up to a moment, and then a fault at the moment's node. `None` if the moment does not suit.
pub(super) fn branch(dice: &mut Dice<'_>, earlier: &Case, moment: &Sighting, aim: Aim<'_>) -> Option<Case> {
    let mut case = earlier.up_to(moment.at, false);
    let faults = case.lines.iter().filter(|line| matches!(line, Line::Fault(..))).count();
    if moment.at < aim.begin(&case)
        || faults >= FAULTS_OF_BRANCH_MAX
        || !servers(&case).contains(&moment.node)
    {
        return None;
    }
    let known = case.lines.len();
    // At a danger, a message has left before a sync. Only a crash does harm there, and only at once.
    let is_danger = moment.danger.is_some();
    let kind = pick_kind(dice, &case, |kind| !is_danger || is_crash(kind))?;
    let delay = match is_danger {
        true => Duration::from_nanos(1),
        false => Duration::from_millis(spread(dice, CLOSE_GAP_MS_MAX)),
    };
    let line = fault(dice, &case, kind, Selector::Index(moment.node.0), moment.at + delay)?;
    case.lines.push(line);
    case.confine_crashes(dice, known);
    Some(case)
}

fn pick_kind(dice: &mut Dice<'_>, case: &Case, suits: impl Fn(FaultKind) -> bool) -> Option<FaultKind> {
    let weight = |kind: &FaultKind| match kind {
        _ if !suits(*kind) => 0,
        FaultKind::Partition => 6,
        FaultKind::Crash => 4,
        FaultKind::ProcessCrash | FaultKind::TornWrite | FaultKind::Pause => 2,
        // These are not faults with a time and a length.
        FaultKind::CrashInStep | FaultKind::MinorityDown | FaultKind::Message | FaultKind::Claimed => 0,
        _ => 1,
    };
    pick_weighted(dice, &case.scenario.hunt.faults, weight).copied()
}

/// The nodes that are not clients. If all nodes take requests, each is a server, too.
fn servers(case: &Case) -> Vec<NodeId> {
    let clients = case.ready.client_nodes();
    let all = (0..case.scenario.cluster.nodes).map(NodeId);
    let servers: Vec<NodeId> = all.clone().filter(|node| !clients.contains(node)).collect();
    if servers.is_empty() { all.collect() } else { servers }
}

fn named(nodes: &[NodeId]) -> Selector {
    union(nodes.iter().map(|node| Selector::Index(node.0)).collect())
}

/// A role, one server, or several.
fn victims(dice: &mut Dice<'_>, case: &Case, roles: &[Role]) -> Selector {
    if let Some(role) = pick_role(dice, roles).filter(|_| EVEN.draw(dice)) {
        return role;
    }
    let mut servers = servers(case);
    dice.shuffle(&mut servers);
    let count = if STRIKES_SEVERAL.draw(dice) { 1 + dice.below(servers.len() as u64 / 2) } else { 1 };
    servers.truncate(count as usize);
    servers.sort_unstable();
    named(&servers)
}

fn fault(dice: &mut Dice<'_>, case: &Case, kind: FaultKind, target: Selector, at: Duration) -> Option<Line> {
    let servers = servers(case);
    let target = match kind {
        // The one node that may lose its disk must not be a client.
        FaultKind::LostDisk => Selector::Index(swarm::pick(dice, &servers)?.0),
        _ if is_crash(kind) && CRASHES_ALL.draw(dice) => named(&servers),
        // Clients on both sides of a partition show what each side believes.
        FaultKind::Partition => {
            let clients = case.ready.client_nodes().into_iter().filter(|node| !servers.contains(node));
            let companions = clients.filter(|_| EVEN.draw(dice)).map(|node| Selector::Index(node.0));
            let own = if let Selector::Union(parts) = target { parts } else { vec![target] };
            union(own.into_iter().chain(companions).collect())
        }
        _ => target,
    };
    let lengths = if is_crash(kind) && CRASH_IS_SHORT.draw(dice) { SHORT } else { LONG };
    let lasts = Duration::from_millis(dice.within(lengths).as_millis());
    swarm::fault(dice, case, Wanted { kind, target, peers: None, at, lasts })
}

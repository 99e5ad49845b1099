//! Faults for unmodified servers.
//!
//! Servers take seconds to start and to fail over, and a hunt has only tens of runs. So a run gets few faults, which last long
//! enough for a failover. They come while the servers work and the scripts run, or at a place that the [`Guide`] has chosen.
//!
//! The first run is the scenario itself, and shows when the servers are ready and when the scripts run. Then, of 20 runs:
//!
//! - 6 get up to three faults at random times, which last up to 10 s;
//! - 5 get a kill or a power failure between two calls that change files (`crash-in-step`), rare places first;
//! - 4 get a crash during the first start;
//! - 3 get a power failure of all servers or of a majority, just after a write has been acknowledged;
//! - 2 get a fault at a rare change of roles, at a write, or at a message that has left before a sync.
//!
//! Half of the aimed crashes are followed by random faults. Shrinking has a budget, and saves the best file so far. It tries the
//! end of the run first, then the faults, then the requests.

pub(crate) mod crashes;
mod earlier;
mod guide;
pub(crate) mod timeline;

use std::ops::Range;

use seedbed_contract::settings::{Node, Value};
use seedbed_contract::{Dice, Duration, FaultKind, NodeId};
use seedbed_sim::fault::{Action, Selector, Timed};

use self::crashes::Budget;
pub(super) use self::earlier::with_earlier_crash;
pub(super) use self::guide::{Guide, Tactic};
use self::timeline::{AT_ONCE, Visit};
use super::liars::union;
use super::line::left_down;
use super::novelty::Sighting;
use super::swarm::{self, EVEN, Odds, Role, Wanted, is_crash, pick_role, pick_weighted, spread};
use super::{Case, Line};
use crate::registry::servers::nodes_of;
use crate::workload::maelstrom::RECOVERY;

/// The faults of a fresh run.
const FAULTS_MAX: u64 = 3;
/// A branch adds no fault to a run that has N added faults already.
const FAULTS_OF_BRANCH_MAX: usize = 6;
/// A further fault comes soon after the beginning or the end of the one before, and so meets the recovery.
const FOLLOWS_CLOSELY: Odds = Odds { part: 1, of: 2 };
const CLOSE_GAP_MS_MAX: u64 = 2000;
/// Random faults follow an aimed crash, so that its run can find other bugs, too.
const FOLLOWS_AIMED_CRASH: Odds = Odds { part: 1, of: 2 };
/// A crash strikes all servers, so that none keeps what the others lose.
const CRASHES_ALL: Odds = Odds { part: 1, of: 4 };
/// A crashed server is back before a failover, and before the clients move on to other keys.
const CRASH_IS_SHORT: Odds = Odds { part: 1, of: 2 };
/// An aimed crash has done its harm at once.
const AIMED_CRASH_IS_SHORT: Odds = Odds { part: 3, of: 4 };
/// An aimed power failure is a torn write.
const TEARS: Odds = Odds { part: 1, of: 4 };
const SHORT: Range<Duration> = Duration::from_millis(20)..Duration::from_millis(500);
const LONG: Range<Duration> = Duration::from_secs(1)..Duration::from_secs(10);
/// In a run that does not heal, a fault leaves this part of the remaining time to the recovery.
const RECOVERY_IS_ONE_IN: u64 = 4;
/// A fault strikes up to half of the servers, and not just one.
const STRIKES_SEVERAL: Odds = Odds { part: 1, of: 4 };
/// With `minority-down`, a run with random faults leaves servers down when it heals.
const LEAVES_MINORITY_DOWN: Odds = Odds { part: 1, of: 2 };
/// A fault comes within the life of a script. The others may fall between two scripts, of which one writes and the other reads.
const IS_WITHIN_SCRIPT: Odds = Odds { part: 3, of: 4 };
/// If no run has shown when the servers are ready, the faults leave out this part of the run.
const START_IS_ONE_IN: u64 = 10;
/// The time to start a program, as a number of events that take about as long.
const COST_OF_START: u64 = 1500;
/// The key of `[params]` that makes a program a script.
const SCRIPT_KEY: &str = "script";

/// What a search knows of the servers.
#[derive(Clone, Copy)]
pub(super) struct Aim<'a> {
    ready_at: Option<Duration>,
    /// The lives of the scripts in the first run, in the order of their starts.
    scripts: &'a [Range<Duration>],
    roles: &'a [Role],
}

/// The crash that suits a place best. Another one takes its place if `hunt.faults` does not allow it.
#[derive(Clone, Copy)]
enum Harm {
    Kill,
    PowerFailure,
}

/// Whom a fault strikes.
enum Victims {
    Role(Selector),
    /// If not all of them may crash, the earlier ones do.
    Servers(Vec<NodeId>),
}

impl Aim<'_> {
    /// Adds faults at random times.
    pub(super) fn add_faults(self, dice: &mut Dice<'_>, case: &mut Case) {
        let known = case.lines.len();
        self.add_faults_after(dice, case, None);
        case.confine_crashes(dice, known);
        self.leave_minority_down(dice, case);
    }

    /// The earlier run up to a moment, and then a fault at the moment's node. `None` if the moment does not suit.
    pub(super) fn branch(self, dice: &mut Dice<'_>, earlier: &Case, moment: &Sighting) -> Option<Case> {
        let mut case = earlier.up_to(moment.at, false);
        if moment.at < self.span(&case).start
            || added_faults(&case) >= FAULTS_OF_BRANCH_MAX
            || !servers(&case).contains(&moment.node)
        {
            return None;
        }
        let known = case.lines.len();
        // At a danger, a message has left before a sync. Only a crash does harm there, and only at once.
        let is_danger = moment.danger.is_some();
        let kind = pick_kind(dice, &case, |kind| !is_danger || is_crash(kind))?;
        let delay = if is_danger { AT_ONCE } else { Duration::from_millis(spread(dice, CLOSE_GAP_MS_MAX)) };
        let line = random_fault(dice, &case, kind, Victims::Servers(vec![moment.node]), moment.at + delay)?;
        case.lines.push(line);
        case.confine_crashes(dice, known);
        Some(case)
    }

    /// Crashes a server just after its step at this time, and sometimes all others with it.
    fn crash_node(self, dice: &mut Dice<'_>, case: &mut Case, visit: Visit, harm: Harm) -> Option<()> {
        let mut victims = vec![visit.node];
        if CRASHES_ALL.draw(dice) {
            victims.extend(shuffled_servers(dice, case).into_iter().filter(|node| *node != visit.node));
        }
        self.crash(dice, case, victims, visit.at, harm)
    }

    /// Cuts the power of all servers or of a majority, just after their steps at this time.
    fn crash_most(
        self,
        dice: &mut Dice<'_>,
        case: &mut Case,
        at: Duration,
        spares_minority: bool,
    ) -> Option<()> {
        let mut victims = shuffled_servers(dice, case);
        if spares_minority {
            victims.truncate(victims.len() / 2 + 1);
        }
        self.crash(dice, case, victims, at, Harm::PowerFailure)
    }

    fn crash(
        self,
        dice: &mut Dice<'_>,
        case: &mut Case,
        victims: Vec<NodeId>,
        after: Duration,
        harm: Harm,
    ) -> Option<()> {
        let known = case.lines.len();
        let kind = harm.kind(dice, case)?;
        let lengths = if AIMED_CRASH_IS_SHORT.draw(dice) { SHORT } else { LONG };
        let line = fault(dice, case, kind, Victims::Servers(victims), after + AT_ONCE, lengths)?;
        case.lines.push(line.clone());
        if FOLLOWS_AIMED_CRASH.draw(dice) {
            self.add_faults_after(dice, case, Some(line));
        }
        case.confine_crashes(dice, known);
        Some(())
    }

    /// No fault comes before an aimed one, because the run must reach the place of that one.
    fn add_faults_after(self, dice: &mut Dice<'_>, case: &mut Case, aimed: Option<Line>) {
        let earliest = aimed.as_ref().map_or(Duration::ZERO, Line::at);
        let span = self.span(case);
        let times = span.start.max(earliest)..span.end;
        let mut previous = aimed;
        for _ in 0..=dice.below(FAULTS_MAX) {
            let Some(kind) = pick_kind(dice, case, |_| true) else { break };
            let close = previous.take().filter(|_| FOLLOWS_CLOSELY.draw(dice)).map(|line| {
                let from = if EVEN.draw(dice) { line.at() } else { line.end() };
                from + Duration::from_millis(spread(dice, CLOSE_GAP_MS_MAX))
            });
            let at = close.filter(|at| times.contains(at)).unwrap_or_else(|| self.random_time(dice, case));
            let at = if at > earliest { at } else { dice.within(times.clone()) };
            let victims = self.victims(dice, case, kind);
            previous = random_fault(dice, case, kind, victims, at);
            case.lines.extend(previous.clone());
        }
    }

    /// The time in which faults can make a check fail.
    fn span(self, case: &Case) -> Range<Duration> {
        let guess = Duration::from_nanos(case.duration.as_nanos() / START_IS_ONE_IN);
        let ready_at = self.ready_at.filter(|ready_at| *ready_at < case.duration);
        let Some(first) = self.scripts.first() else { return ready_at.unwrap_or(guess)..case.duration };
        match ready_at {
            // The servers have roles, or other clients, which go on beside the scripts.
            Some(ready_at) => ready_at.min(first.start)..case.duration,
            None => first.start..self.scripts.iter().map(|life| life.end).fold(first.end, Duration::max),
        }
    }

    fn random_time(self, dice: &mut Dice<'_>, case: &Case) -> Duration {
        let life = swarm::pick(dice, self.scripts).filter(|_| IS_WITHIN_SCRIPT.draw(dice));
        dice.within(life.cloned().unwrap_or_else(|| self.span(case)))
    }

    /// A role, one server, or several.
    fn victims(self, dice: &mut Dice<'_>, case: &Case, kind: FaultKind) -> Victims {
        let may_name_role = !(is_crash(kind) && crashes::are_counted(case));
        if let Some(role) = pick_role(dice, self.roles).filter(|_| may_name_role && EVEN.draw(dice)) {
            return Victims::Role(role);
        }
        let mut servers = shuffled_servers(dice, case);
        let count = if STRIKES_SEVERAL.draw(dice) { 1 + dice.below(servers.len() as u64 / 2) } else { 1 };
        servers.truncate(count as usize);
        Victims::Servers(servers)
    }

    fn leave_minority_down(self, dice: &mut Dice<'_>, case: &mut Case) {
        // A server that has lost its disk may need all others for its recovery.
        let may = case.scenario.hunt.faults.contains(&FaultKind::MinorityDown)
            && !case.heal.is_zero()
            && left_down(&case.lines).is_none()
            && !case.scenario.has_turnover()
            && !case.kinds().contains(&FaultKind::LostDisk);
        let minority = (servers(case).len() - 1) / 2;
        if !may || minority == 0 || !LEAVES_MINORITY_DOWN.draw(dice) {
            return;
        }
        let nodes = match self.victims(dice, case, FaultKind::Crash) {
            Victims::Role(role) => Some(role),
            Victims::Servers(mut nodes) => {
                nodes.truncate(minority);
                named(Budget::of(case).allowed(nodes))
            }
        };
        case.lines.extend(nodes.map(Line::LeaveDown));
    }
}

impl Harm {
    /// `None` if the hunt may add no crash.
    fn kind(self, dice: &mut Dice<'_>, case: &Case) -> Option<FaultKind> {
        let preferred = match self {
            Self::Kill => [FaultKind::ProcessCrash, FaultKind::TornWrite, FaultKind::Crash],
            Self::PowerFailure if TEARS.draw(dice) => {
                [FaultKind::TornWrite, FaultKind::Crash, FaultKind::ProcessCrash]
            }
            Self::PowerFailure => [FaultKind::Crash, FaultKind::TornWrite, FaultKind::ProcessCrash],
        };
        let allows = |kind: &FaultKind| case.scenario.hunt.faults.contains(kind);
        // Without any other kind of crash, `crash-in-step` stands for all three.
        preferred.into_iter().find(allows).or_else(|| allows(&FaultKind::CrashInStep).then_some(preferred[0]))
    }
}

/// How long the runs of a hunt may heal. A fault may last until the healing, after which `served` is judged only if the servers have
/// had time to recover. A run ends as soon as they have served, so this costs little.
pub(super) fn heal(file: &Case) -> Duration {
    // The length of the healing is the deadline of `eventually`. A run without a healing waits for the servers anyway.
    let is_fixed = file.heal.is_zero() || file.scenario.check.iter().any(|check| check.eventually.is_some());
    if file.scenario.maelstrom.is_none() || is_fixed { file.heal } else { file.heal.max(RECOVERY) }
}

/// The cost of starting the programs of a run with these faults, in events.
pub(super) fn cost_of_starts(case: &Case, faults: &[Timed]) -> u64 {
    let restarts = faults.iter().filter(|fault| matches!(fault.action, Action::Restart { .. })).count();
    COST_OF_START * (u64::from(case.scenario.cluster.nodes) + restarts as u64)
}

fn added_faults(case: &Case) -> usize {
    case.lines.iter().filter(|line| matches!(line, Line::Fault(..))).count()
}

/// How often a kind is chosen for a random time.
const fn weight(kind: FaultKind) -> u64 {
    match kind {
        FaultKind::Partition => 6,
        FaultKind::Crash => 4,
        FaultKind::ProcessCrash | FaultKind::TornWrite | FaultKind::Pause => 2,
        // These are not faults with a time and a length.
        FaultKind::CrashInStep | FaultKind::MinorityDown | FaultKind::Message | FaultKind::Claimed => 0,
        _ => 1,
    }
}

/// Whether the hunt may add any fault at a random time.
fn has_timed_kinds(case: &Case) -> bool {
    case.scenario.hunt.faults.iter().any(|kind| weight(*kind) > 0)
}

fn pick_kind(dice: &mut Dice<'_>, case: &Case, suits: impl Fn(FaultKind) -> bool) -> Option<FaultKind> {
    pick_weighted(dice, &case.scenario.hunt.faults, |kind| if suits(*kind) { weight(*kind) } else { 0 })
        .copied()
}

/// The nodes that are not clients. If all nodes take requests, each is a server, too.
fn servers(case: &Case) -> Vec<NodeId> {
    let clients = case.ready.client_nodes();
    let all = (0..case.scenario.cluster.nodes).map(NodeId);
    let servers: Vec<NodeId> = all.clone().filter(|node| !clients.contains(node)).collect();
    if servers.is_empty() { all.collect() } else { servers }
}

fn shuffled_servers(dice: &mut Dice<'_>, case: &Case) -> Vec<NodeId> {
    let mut servers = servers(case);
    dice.shuffle(&mut servers);
    servers
}

/// The nodes for which a switch of `[params]` is on.
fn nodes_with(case: &Case, key: &str) -> Vec<NodeId> {
    let Some(params) = &case.scenario.params else { return Vec::new() };
    let is_on = |params: &Node| {
        params.table().and_then(|table| table.find(key)).is_some_and(|it| it.value == Value::Bool(true))
    };
    let specs = nodes_of(&case.scenario, params).expect("the scenario of a case is valid");
    specs.into_iter().filter(|spec| is_on(&spec.params)).map(|spec| spec.node).collect()
}

/// Whether `step` charges some server, which then does not pause between its changes of files.
pub(super) fn has_server_with_step(case: &Case) -> bool {
    let scenario = &case.scenario;
    let Some(params) = &scenario.params else { return false };
    let has_step = |name: &str| {
        scenario.cpu.step.is_some()
            || scenario.class.iter().any(|class| class.name.value == name && class.step.is_some())
    };
    let servers = servers(case);
    let specs = nodes_of(scenario, params).expect("the scenario of a case is valid");
    specs.iter().any(|spec| servers.contains(&spec.node) && has_step(&spec.class))
}

fn scripts(case: &Case) -> Vec<NodeId> {
    nodes_with(case, SCRIPT_KEY)
}

/// `None` for no nodes.
fn named(mut nodes: Vec<NodeId>) -> Option<Selector> {
    nodes.sort_unstable();
    (!nodes.is_empty()).then(|| union(nodes.iter().map(|node| Selector::Index(node.0)).collect()))
}

/// A fault with a random length. A crash may spread to all servers.
fn random_fault(
    dice: &mut Dice<'_>,
    case: &Case,
    kind: FaultKind,
    victims: Victims,
    at: Duration,
) -> Option<Line> {
    let victims = match kind {
        // The one node that may lose its disk must not be a client.
        FaultKind::LostDisk => Victims::Servers(vec![*swarm::pick(dice, &servers(case))?]),
        _ if is_crash(kind) && CRASHES_ALL.draw(dice) => Victims::Servers(shuffled_servers(dice, case)),
        _ => victims,
    };
    let lengths = if is_crash(kind) && CRASH_IS_SHORT.draw(dice) { SHORT } else { LONG };
    fault(dice, case, kind, victims, at, lengths)
}

/// `None` if the run has healed by then, or may crash none of the victims.
fn fault(
    dice: &mut Dice<'_>,
    case: &Case,
    kind: FaultKind,
    victims: Victims,
    at: Duration,
    lengths: Range<Duration>,
) -> Option<Line> {
    if at >= case.duration {
        return None;
    }
    let mut target = match victims {
        Victims::Role(role) => role,
        // Crash-stop counts single nodes, and would replace several by any one, even by a client.
        Victims::Servers(nodes) if is_crash(kind) && case.is_crash_stop() => {
            Selector::Index(nodes.first()?.0)
        }
        Victims::Servers(nodes) if is_crash(kind) => named(Budget::of(case).allowed(nodes))?,
        Victims::Servers(nodes) => named(nodes)?,
    };
    // Clients on both sides of a partition show what each side believes.
    if kind == FaultKind::Partition {
        let servers = servers(case);
        let clients = case.ready.client_nodes().into_iter().filter(|node| !servers.contains(node));
        let companions = clients.filter(|_| EVEN.draw(dice)).map(|node| Selector::Index(node.0));
        let own = if let Selector::Union(parts) = target { parts } else { vec![target] };
        // With all nodes on one side, nothing would be cut.
        let side = own.into_iter().chain(companions).take((case.scenario.cluster.nodes as usize - 1).max(1));
        target = union(side.collect());
    }
    let mut lasts_ms = dice.within(lengths).as_millis();
    if case.heal.is_zero() {
        let left_ms = (case.duration - at).as_millis();
        lasts_ms = lasts_ms.min(left_ms - left_ms / RECOVERY_IS_ONE_IN).max(1);
    }
    swarm::fault(dice, case, Wanted { kind, target, peers: None, at, lasts: Duration::from_millis(lasts_ms) })
}

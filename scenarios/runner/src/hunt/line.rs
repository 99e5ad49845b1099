//! The parts of a run that a search adds and that shrinking takes out.

use seedbed_contract::{Duration, FaultKind};
use seedbed_sim::fault::Selector;

use super::sends::LossyCrash;
use super::swarm::is_crash;
use crate::scenario::{
    CommandSpec, CrashSpec, DiskLoss, DrawSpec, Fault, MessageSpec, Scenario, Script, What,
};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Line {
    /// With its beginning and its length.
    Fault(Box<What>, Duration, Option<Duration>),
    Message(MessageSpec),
    Command(CommandSpec),
    Crash(CrashSpec),
    LossyCrash(LossyCrash),
    Draw(DrawSpec),
    /// The nodes that stay down when the run heals.
    LeaveDown(Selector),
}

/// One of the durations that a line may have.
#[derive(Clone, Copy)]
pub(super) enum Part {
    /// Its time.
    At,
    /// Its length.
    Lasts,
    /// The delay of messages, or the jump of a clock.
    Delay,
}

impl Line {
    pub(crate) const fn draw(at: Duration, seed: u64, nodes: bool) -> Self {
        Self::Draw(DrawSpec { at, seed, nodes })
    }

    pub(crate) const fn is_draw(&self) -> bool {
        matches!(self, Self::Draw(_))
    }

    pub(super) fn is_crash(&self) -> bool {
        self.kinds().into_iter().any(is_crash)
    }

    pub(crate) const fn at(&self) -> Duration {
        match self {
            Self::Message(_) | Self::LeaveDown(_) => Duration::ZERO,
            Self::Fault(_, at, _)
            | Self::Command(CommandSpec { at, .. })
            | Self::Crash(CrashSpec { at, .. })
            | Self::LossyCrash(LossyCrash { at, .. })
            | Self::Draw(DrawSpec { at, .. }) => *at,
        }
    }

    pub(super) fn end(&self) -> Duration {
        match self {
            Self::Fault(_, at, Some(lasts)) => *at + *lasts,
            other => other.at(),
        }
    }

    /// One of its durations, if it has that one.
    pub(super) fn duration_mut(&mut self, part: Part) -> Option<&mut Duration> {
        match (part, self) {
            (
                Part::At,
                Self::Fault(_, at, _)
                | Self::Command(CommandSpec { at, .. })
                | Self::Crash(CrashSpec { at, .. })
                | Self::LossyCrash(LossyCrash { at, .. })
                | Self::Draw(DrawSpec { at, .. }),
            ) => Some(at),
            (
                Part::Lasts,
                Self::Fault(_, _, lasts)
                | Self::Crash(CrashSpec { lasts, .. })
                | Self::LossyCrash(LossyCrash { lasts, .. }),
            ) => lasts.as_mut(),
            (Part::Delay, Self::Fault(what, ..)) => match &mut **what {
                What::Slow { by, .. } | What::ClockJump { by, .. } => Some(by),
                What::Byzantine { conduct, .. } => conduct.by.as_mut(),
                _ => None,
            },
            (Part::Delay, Self::Message(message)) => Some(&mut message.by),
            _ => None,
        }
    }

    pub(super) fn names(&self, node: u32) -> bool {
        let has = |selector: &Selector| {
            selector.has(&|part| matches!(part, Selector::Index(it) | Selector::Range(_, it) if *it == node))
        };
        match self {
            Self::Fault(what, at, _) => {
                Fault::once((**what).clone(), *at, None).selectors().iter().any(|it| has(it))
            }
            Self::Message(message) => [*message.from, *message.to].contains(&node),
            Self::Command(CommandSpec { to: own, .. }) | Self::Crash(CrashSpec { target: own, .. }) => {
                **own == node
            }
            Self::LossyCrash(crash) => crash.node == node || crash.reached.contains(&node),
            // With fewer nodes, these might be no minority any more.
            Self::LeaveDown(nodes) => has(nodes) || matches!(nodes, Selector::Union(_)),
            Self::Draw(_) => false,
        }
    }

    /// Its fault kinds.
    pub(super) fn kinds(&self) -> Vec<FaultKind> {
        match self {
            Self::Fault(what, ..) => kind_of(what).into_iter().collect(),
            Self::Crash(CrashSpec { disk, .. }) | Self::LossyCrash(LossyCrash { disk, .. }) => {
                vec![FaultKind::CrashInStep, kind_of_crash(*disk)]
            }
            Self::Message(_) => vec![FaultKind::Message],
            Self::LeaveDown(_) => vec![FaultKind::MinorityDown],
            Self::Command(_) | Self::Draw(_) => Vec::new(),
        }
    }
}

pub(super) const fn kind_of_crash(disk: DiskLoss) -> FaultKind {
    match disk {
        DiskLoss::Unsynced => FaultKind::Crash,
        DiskLoss::Torn => FaultKind::TornWrite,
        DiskLoss::Nothing => FaultKind::ProcessCrash,
        DiskLoss::Everything => FaultKind::LostDisk,
    }
}

/// `None` for a fault that is of none of the kinds in `hunt.faults`.
pub(super) const fn kind_of(what: &What) -> Option<FaultKind> {
    Some(match what {
        What::Crash { disk, .. } | What::Churn { disk, .. } | What::ChurnTrace { disk, .. } => {
            kind_of_crash(*disk)
        }
        What::Pause { .. } => FaultKind::Pause,
        What::Partition { .. } => FaultKind::Partition,
        What::Cut { .. } => FaultKind::Cut,
        What::Lossy { .. } => FaultKind::Lossy,
        What::Slow { .. } => FaultKind::Slow,
        What::DiskStall { .. } => FaultKind::DiskStall,
        What::DiskFull { .. } => FaultKind::DiskFull,
        What::ClockJump { .. } => FaultKind::ClockJump,
        _ => return None,
    })
}

pub(super) fn left_down(lines: &[Line]) -> Option<Selector> {
    lines.iter().find_map(|line| if let Line::LeaveDown(nodes) = line { Some(nodes.clone()) } else { None })
}

pub(super) fn of(scenario: &Scenario) -> Vec<Line> {
    let script = scenario.script.clone();
    let first = script.draw.into_iter().map(Line::Draw).chain(script.message.into_iter().map(Line::Message));
    first
        .chain(script.command.into_iter().map(Line::Command))
        .chain(script.crash.into_iter().map(Line::Crash))
        .chain(scenario.run.leave_down.iter().map(|nodes| Line::LeaveDown(nodes.value.clone())))
        .collect()
}

pub(super) fn split(lines: &[Line]) -> (Script, Vec<Fault>) {
    let (mut script, mut faults) = (Script::default(), Vec::with_capacity(lines.len()));
    for line in lines.iter().cloned() {
        match line {
            Line::Fault(what, at, lasts) => faults.push(Fault::once(*what, at, lasts)),
            Line::Message(message) => script.message.push(message),
            Line::Command(command) => script.command.push(command),
            Line::Crash(crash) => script.crash.push(crash),
            Line::LossyCrash(crash) => faults.extend(split(&crash.parts()).1),
            Line::Draw(draw) => script.draw.push(draw),
            Line::LeaveDown(_) => {}
        }
    }
    (script, faults)
}

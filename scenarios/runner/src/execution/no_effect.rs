//! The parts of a scenario that had no effect in one run, such as a fault that found no target.
//!
//! A run lists them in the column `no_effect` of `runs.csv`, as `fault.0:no-target;message.2:no-match`. So they are kept
//! wherever the run is: in a journal, a shard, or a folder that gets more seeds. `crate::batch::unused_parts` reads them there.

use std::fmt;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Findings, Subject, Time};
use seedbed_sim::fault::{Impact, Kind};
use seedbed_sim::{DiskModel, Usage};

use super::observer::Observer;
use crate::plan::Plan;
use crate::plan::metrics::NO_EFFECT;
use crate::workload::agenda::FIRST_ID;

/// A part of a scenario that had no effect, and why.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Unused {
    pub(crate) part: Part,
    pub(crate) reason: Reason,
}

/// A section of a scenario, or an element of a list with its index.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Part {
    Fault(usize),
    Message(usize),
    Command(usize),
    Crash(usize),
    Workload(usize),
    Check(usize),
    Link(usize),
    Network,
    Disk,
    Cpu,
}

/// The reason why a part of a scenario had no effect.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Reason {
    /// The part's time never came.
    NotDue,
    /// The part found no node or link to act on.
    NoTarget,
    /// The message or step that the part names never came.
    NoMatch,
    /// The nodes never used the network, disk or CPU that the part describes.
    NotUsed,
    /// The metric that the check bounds had no value.
    Undefined,
}

/// An engine's record of a finished run, which shows the parts of the scenario that had no effect.
pub struct Evidence<'a> {
    /// The impact of each fault generator. Empty if a list of faults replaced the generators.
    pub generators: &'a [Impact],
    /// For each `[[message]]` rule, whether it has matched a message.
    pub messages: &'a [bool],
    /// The number of messages that nodes sent.
    pub sent: u64,
    /// The nodes' use of disks and CPUs. Only the simulator knows it.
    pub usage: Option<&'a Usage>,
}

impl Plan {
    /// The parts of the scenario that had no effect in a finished run.
    pub fn unused<P: Subject>(&self, evidence: &Evidence<'_>, observer: &Observer<P>) -> Vec<Unused> {
        let workloads = observer.clients.iter().flat_map(|clients| clients.impacts()).collect();
        self.unused_parts(evidence, workloads, &observer.delivered)
    }

    fn unused_parts(
        &self,
        evidence: &Evidence<'_>,
        workloads: Vec<Impact>,
        delivered: &OrderedSet<CommandId>,
    ) -> Vec<Unused> {
        let mut unused = self.unused_faults(evidence);
        let mut add = |part, reason| unused.push(Unused { part, reason });
        for index in 0..self.script.message.len() {
            if evidence.messages.get(index) != Some(&true) {
                add(Part::Message(index), Reason::NoMatch);
            }
        }
        for (index, command) in self.script.command.iter().enumerate() {
            if !delivered.contains(&CommandId(FIRST_ID + index as u64 + 1)) {
                let is_due = command.at < self.duration + self.heal;
                add(Part::Command(index), if is_due { Reason::NoTarget } else { Reason::NotDue });
            }
        }
        for (index, crash) in self.script.crash.iter().enumerate() {
            if Time::ZERO + crash.at >= self.latest_healing() {
                add(Part::Crash(index), Reason::NotDue);
            } else if evidence.usage.is_some_and(|usage| !usage.has_crashed_at(&crash.point())) {
                add(Part::Crash(index), Reason::NoMatch);
            }
        }
        for (index, impact) in workloads.into_iter().enumerate() {
            if let Some(reason) = Reason::of(impact) {
                add(Part::Workload(index), reason);
            }
        }
        for index in &self.parts.unused_links {
            add(Part::Link(*index), Reason::NoTarget);
        }
        if self.parts.describes_network
            && evidence.sent == 0
            && !evidence.usage.is_some_and(|usage| usage.has_used_hints())
        {
            add(Part::Network, Reason::NotUsed);
        }
        if let Some(usage) = evidence.usage {
            if self.parts.describes_disk && self.setup.disk != DiskModel::default() && !usage.has_used_disk()
            {
                add(Part::Disk, Reason::NotUsed);
            }
            if self.parts.describes_cores && !usage.has_used_cpu() {
                add(Part::Cpu, Reason::NotUsed);
            }
        }
        unused
    }

    fn unused_faults(&self, evidence: &Evidence<'_>) -> Vec<Unused> {
        if evidence.generators.len() < self.generators.len() {
            return Vec::new();
        }
        // A fault has one generator for each node with `each`, and none if its fixed target is empty.
        let mut impacts: Vec<Option<Impact>> = vec![None; self.parts.faults];
        let mut needs_disk = vec![false; self.parts.faults];
        for ((fault, generator), impact) in
            self.parts.fault_of.iter().zip(&self.generators).zip(evidence.generators)
        {
            impacts[*fault] = impacts[*fault].max(Some(*impact));
            needs_disk[*fault] = matches!(
                generator.kind,
                Kind::DiskStall(_) | Kind::DiskFull(_) | Kind::DiskError(_) | Kind::DiskRot(_)
            );
        }
        let is_disk_unused = evidence.usage.is_some_and(|usage| !usage.has_used_disk());
        let unused = |(index, impact): (usize, Option<Impact>)| {
            let disk_unused = (needs_disk[index] && is_disk_unused).then_some(Reason::NotUsed);
            let reason = Reason::of(impact.unwrap_or(Impact::NoTarget)).or(disk_unused)?;
            Some(Unused { part: Part::Fault(index), reason })
        };
        impacts.into_iter().enumerate().filter_map(unused).collect()
    }
}

impl Unused {
    /// Appends this part and its reason to the run's column `no_effect`.
    pub fn note(self, findings: &mut Findings) {
        let list = findings.words.entry(NO_EFFECT.name).or_default();
        let separator = if list.is_empty() { "" } else { ";" };
        *list += &format!("{separator}{}:{}", self.part, self.reason.name());
    }

    pub(crate) fn parse_list(text: &str) -> impl Iterator<Item = Self> {
        text.split(';').filter_map(|item| {
            let (part, reason) = item.split_once(':')?;
            let reason = Reason::ALL.into_iter().find(|known| known.name() == reason)?;
            Some(Self { part: Part::parse(part)?, reason })
        })
    }
}

impl Part {
    fn parse(name: &str) -> Option<Self> {
        let Some((list, index)) = name.rsplit_once('.') else {
            return [Self::Network, Self::Disk, Self::Cpu].into_iter().find(|part| part.to_string() == name);
        };
        let index = index.parse().ok()?;
        match list {
            "fault" => Some(Self::Fault(index)),
            "message" => Some(Self::Message(index)),
            "command" => Some(Self::Command(index)),
            "crash" => Some(Self::Crash(index)),
            "workload" => Some(Self::Workload(index)),
            "check" => Some(Self::Check(index)),
            "network.link" => Some(Self::Link(index)),
            _ => None,
        }
    }
}

/// Writes the part's key, as `--set` takes it.
impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(index) => write!(f, "fault.{index}"),
            Self::Message(index) => write!(f, "message.{index}"),
            Self::Command(index) => write!(f, "command.{index}"),
            Self::Crash(index) => write!(f, "crash.{index}"),
            Self::Workload(index) => write!(f, "workload.{index}"),
            Self::Check(index) => write!(f, "check.{index}"),
            Self::Link(index) => write!(f, "network.link.{index}"),
            Self::Network => f.write_str("network"),
            Self::Disk => f.write_str("disk"),
            Self::Cpu => f.write_str("cpu"),
        }
    }
}

impl Reason {
    const ALL: [Self; 5] = [Self::NotDue, Self::NoTarget, Self::NoMatch, Self::NotUsed, Self::Undefined];

    const fn of(impact: Impact) -> Option<Self> {
        match impact {
            Impact::NotDue => Some(Self::NotDue),
            Impact::NoTarget => Some(Self::NoTarget),
            Impact::Struck => None,
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::NotDue => "not-due",
            Self::NoTarget => "no-target",
            Self::NoMatch => "no-match",
            Self::NotUsed => "not-used",
            Self::Undefined => "undefined",
        }
    }
}

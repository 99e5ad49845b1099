//! Compares the claims of one run.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};

use super::text::{Claimed, ValueText};
use super::{AGREEMENT, ANSWERED, CONVERGED, Claim, NO_GAPS, ONE_LEADER_PER_TERM, PROGRESS, SAME_ENTRIES};
use crate::cached_condition::{CachedCondition, Scan, Summary};
use crate::{Answer, Check, CommandId, Findings, NodeId, Time};

/// The maximum number of keys of a run whose values are compared. They take about 100 bytes each.
const KEYS_MAX: usize = 5_000_000;
/// The maximum number of keys that keep the text of their first value.
const TEXTS_MAX: usize = 500_000;

/// What the built-in checks remember of a run. Seedbed keeps one beside each probe.
#[derive(Clone, Debug, Default)]
pub struct Judge {
    /// Which of the built-in conditions the protocol declares.
    has_converged: bool,
    has_answered: bool,
    has_progress: bool,
    decided: BTreeMap<Key, Decided>,
    /// The highest position that each reader has got.
    feeds: BTreeMap<u64, u64>,
    /// The view of each node that has claimed one in its present life.
    views: BTreeMap<NodeId, Claimed>,
    converged: CachedCondition,
    open: BTreeMap<CommandId, OpenCommand>,
    is_healed: bool,
    is_asked_after_healing: bool,
    has_progressed: bool,
    cases: Cases,
}

/// How often each built-in check could have failed. The first value of a key and the first item of a reader cannot be wrong.
#[derive(Clone, Copy, Debug, Default)]
struct Cases {
    compared_entries: u64,
    compared_values: u64,
    leaders: u64,
    later_items: u64,
    commands_before_healing: u64,
}

/// Something that has one permanent value.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
enum Key {
    Position(u64),
    Term(u64),
    Other { key: u64, topic: &'static str },
}

/// The first claim about a key.
#[derive(Clone, Debug)]
struct Decided {
    value: Claimed,
    by: Claimant,
}

/// A node, or else a client.
#[derive(Clone, Copy, Debug)]
struct Claimant(Option<NodeId>);

impl fmt::Display for Claimant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(node) => node.fmt(f),
            None => f.write_str("a client"),
        }
    }
}

/// A command without a reply, at a node that is up.
#[derive(Clone, Copy, Debug)]
struct OpenCommand {
    node: NodeId,
    since: Time,
    is_after_healing: bool,
}

impl Judge {
    /// The judge for a protocol that declares these conditions. It leaves other ones of the same name to the probe.
    #[must_use]
    pub fn new(conditions: &[Check]) -> Self {
        Self {
            has_converged: conditions.contains(&CONVERGED),
            has_answered: conditions.contains(&ANSWERED),
            has_progress: conditions.contains(&PROGRESS),
            ..Self::default()
        }
    }

    /// Takes the claim of a node, or else of a client.
    ///
    /// # Panics
    /// If the protocol does not declare the check that judges the claim, or the run has too many keys.
    pub fn claim(&mut self, node: Option<NodeId>, claim: Claim, now: Time, findings: &mut Findings) {
        self.judge(node, claim, None, now, findings);
    }

    fn judge(
        &mut self,
        node: Option<NodeId>,
        claim: Claim,
        text: Option<ValueText>,
        now: Time,
        findings: &mut Findings,
    ) {
        let by = Claimant(node);
        let claimed = |number| Claimed { number, text };
        match claim {
            Claim::WithText { claim, text } => self.judge(node, *claim, Some(text), now, findings),
            Claim::Entry { position, value } => {
                self.decide(Key::Position(position), Decided { value: claimed(value), by }, now, findings)
            }
            Claim::Leader { term } => {
                let value = node.map_or(u64::MAX, |node| node.0.into());
                self.decide(Key::Term(term), Decided { value: claimed(value), by }, now, findings);
            }
            Claim::Agree { topic, key, value } => {
                self.decide(Key::Other { key, topic }, Decided { value: claimed(value), by }, now, findings)
            }
            Claim::Feed { reader, position } => {
                self.cases.later_items += u64::from(self.feeds.contains_key(&reader));
                let highest = self.feeds.entry(reader).or_insert(position);
                if position > highest.saturating_add(1) {
                    findings.violation(NO_GAPS.name, now, || {
                        format!("reader {reader} at {by} gets position {position} after position {highest}")
                    });
                }
                *highest = position.max(*highest);
            }
            Claim::View(view) => self.views.extend(node.map(|node| (node, claimed(view)))),
            Claim::AsksService(_) | Claim::Initialised => {}
            // The runner judges these, because it sees the disks.
            Claim::Stored { .. } | Claim::Committed { .. } => {}
            Claim::Violated { check, why } => findings.violation(check, now, || format!("{by}: {why}")),
        }
    }

    fn decide(&mut self, key: Key, new: Decided, now: Time, findings: &mut Findings) {
        assert!(
            self.decided.len() < KEYS_MAX,
            "the built-in checks compare at most {KEYS_MAX} keys: shorten the run"
        );
        let keeps_text = self.decided.len() < TEXTS_MAX;
        let mut is_compared = true;
        let first = &*self.decided.entry(key).or_insert_with(|| {
            is_compared = false;
            let text = if keeps_text { new.value.text.clone() } else { None };
            Decided { value: Claimed { number: new.value.number, text }, by: new.by }
        });
        match key {
            Key::Position(_) => self.cases.compared_entries += u64::from(is_compared),
            Key::Other { .. } => self.cases.compared_values += u64::from(is_compared),
            // In a correct run, each term is claimed only once.
            Key::Term(_) => self.cases.leaders += 1,
        }
        if first.value == new.value {
            return;
        }
        let values = || {
            let is = new.value.beside(Some(&first.value));
            let was = first.value.beside(Some(&new.value));
            format!("is {is} at {}, but was {was} at {}", new.by, first.by)
        };
        match key {
            Key::Position(position) => {
                findings.violation(SAME_ENTRIES.name, now, || format!("entry {position} {}", values()))
            }
            Key::Other { key, topic } => {
                findings.violation(AGREEMENT.name, now, || format!("{topic} {key} {}", values()))
            }
            Key::Term(term) => findings.violation(ONE_LEADER_PER_TERM.name, now, || {
                format!("{} leads in term {term}, in which {} has led", new.by, first.by)
            }),
        }
    }

    /// Why a built-in check of claims has had nothing to judge so far. `None` for any other check.
    #[must_use]
    pub fn not_judged(&self, check: &Check) -> Option<&'static str> {
        let lacks = |is_its: fn(&Key) -> bool| !self.decided.keys().any(is_its);
        if *check == SAME_ENTRIES {
            lacks(|key| matches!(key, Key::Position(_))).then_some("no node has decided an entry")
        } else if *check == ONE_LEADER_PER_TERM {
            lacks(|key| matches!(key, Key::Term(_))).then_some("no node has claimed to lead")
        } else if *check == AGREEMENT {
            lacks(|key| matches!(key, Key::Other { .. })).then_some("no node has named a value")
        } else {
            (*check == NO_GAPS && self.feeds.is_empty()).then_some("no reader has got an item")
        }
    }

    /// Notes that a command has reached a node.
    pub fn command(&mut self, node: NodeId, id: CommandId, now: Time) {
        let is_needed =
            if self.is_healed { self.has_progress && !self.has_progressed } else { self.has_answered };
        self.is_asked_after_healing |= self.is_healed;
        self.cases.commands_before_healing += u64::from(!self.is_healed);
        if is_needed {
            self.open.insert(id, OpenCommand { node, since: now, is_after_healing: self.is_healed });
        }
    }

    /// Like [`command`](Self::command), for a command whose success would not show progress.
    pub fn minor_command(&mut self, node: NodeId, id: CommandId, now: Time) {
        if !self.is_healed {
            self.command(node, id, now);
        }
    }

    /// Notes that a node has replied to a command.
    pub fn reply(&mut self, id: CommandId, answer: Answer) {
        if let Some(command) = self.open.remove(&id) {
            self.has_progressed |= command.is_after_healing && answer == Answer::Done;
        }
    }

    /// Notes that a command needs no reply any more, because its client has got one to another attempt.
    pub fn withdraw(&mut self, id: CommandId) {
        self.open.remove(&id);
    }

    /// Notes that a node has stopped. Its view and its connections to clients are gone.
    pub fn down(&mut self, node: NodeId) {
        self.views.remove(&node);
        self.open.retain(|_, command| command.node != node);
    }

    /// Notes that the run has healed.
    pub const fn heal(&mut self) {
        self.is_healed = true;
    }

    /// Whether a condition holds for the nodes that are `judged`. `None` if it is not a built-in condition of the protocol.
    pub fn holds(&self, condition: &str, judged: &mut dyn Iterator<Item = NodeId>) -> Option<bool> {
        if self.has_converged && condition == CONVERGED.name {
            let mut views = judged.map(|node| self.views.get(&node));
            let first = views.next().flatten();
            Some(first.is_some() && views.all(|view| view == first))
        } else if self.has_answered && condition == ANSWERED.name {
            Some(self.open.values().all(|command| command.is_after_healing))
        } else {
            (self.has_progress && condition == PROGRESS.name).then_some(self.has_progressed)
        }
    }

    /// Says why a built-in condition does not hold, and notes the command that shows it.
    pub fn why_not(
        &self,
        condition: &str,
        judged: &mut dyn Iterator<Item = NodeId>,
        findings: &mut Findings,
    ) -> Option<String> {
        if self.has_converged && condition == CONVERGED.name {
            let first = judged.next()?;
            let has = |node, other: Option<NodeId>| match self.views.get(&node) {
                Some(view) => format!(
                    "{node} has the view {}",
                    view.beside(other.and_then(|other| self.views.get(&other)))
                ),
                None => format!("{node} has no view"),
            };
            let mut others = judged.skip_while(|node| self.views.get(node) == self.views.get(&first));
            let other = others.next();
            return Some(other.map_or_else(
                || has(first, None),
                |other| format!("{}, and {}", has(first, Some(other)), has(other, Some(first))),
            ));
        }
        let declared = [(ANSWERED, self.has_answered), (PROGRESS, self.has_progress)];
        let (check, _) =
            declared.into_iter().find(|(check, is_declared)| *is_declared && check.name == condition)?;
        let counted = self.open.iter().filter(|(_, command)| command.is_after_healing == (check == PROGRESS));
        let Some((id, command)) = counted.min_by_key(|(_, command)| command.since) else {
            let why = match self.is_asked_after_healing {
                true => "all commands since then have failed",
                false => "no command has reached a node since then",
            };
            return (check == PROGRESS).then(|| why.into());
        };
        findings.evidence.insert(check.name, vec![*id]);
        Some(format!(
            "{} has not replied to the command that it got at {}",
            command.node,
            command.since.since(Time::ZERO)
        ))
    }

    /// Hashes what later verdicts of `seedbed explore` depend on.
    pub fn memory(&self, mut hasher: &mut dyn Hasher) {
        self.decided.iter().for_each(|(key, decided)| (key, decided.value.number).hash(&mut hasher));
        self.feeds.iter().for_each(|feed| feed.hash(&mut hasher));
        self.views.iter().for_each(|(node, view)| (node, view.number).hash(&mut hasher));
        self.open.keys().for_each(|id| id.hash(&mut hasher));
    }

    /// How often a built-in check or condition could have failed so far. `None` if the protocol, which declares these checks, has no
    /// built-in one of that name.
    #[must_use]
    #[doc(hidden)]
    pub fn cases_of(&self, name: &str, declared: &[Check]) -> Option<u64> {
        let Judge { cases, has_converged, has_answered, has_progress, .. } = *self;
        match declared.iter().find(|check| check.name == name) {
            Some(&SAME_ENTRIES) => Some(cases.compared_entries),
            Some(&AGREEMENT) => Some(cases.compared_values),
            Some(&ONE_LEADER_PER_TERM) => Some(cases.leaders),
            Some(&NO_GAPS) => Some(cases.later_items),
            _ if has_answered && name == ANSWERED.name => Some(cases.commands_before_healing),
            // These two are false until something happens, so each run can violate them.
            _ if has_converged && name == CONVERGED.name => Some(1),
            _ if has_progress && name == PROGRESS.name => Some(1),
            _ => None,
        }
    }

    /// [`Judge::holds`] in the way of [`Probe::holds_again`](crate::Probe::holds_again). A node that claims a view counts as `stepped`.
    #[inline]
    #[doc(hidden)]
    pub fn holds_again(
        &mut self,
        condition: &str,
        nodes: u32,
        stepped: Option<&[NodeId]>,
        is_judged: &dyn Fn(NodeId) -> bool,
    ) -> Option<bool> {
        let mut judged = (0..nodes).map(NodeId).filter(|node| is_judged(*node));
        if !self.has_converged || condition != CONVERGED.name {
            return self.holds(condition, &mut judged);
        }
        let views = &self.views;
        let summary =
            |node| views.get(&node).map(|view| Summary { leads: false, values: [view.number, 0, 0] });
        Some(self.converged.holds(nodes, stepped, summary, |_| {
            let Some(first) = judged.next() else { return Scan::Fails };
            let Some(view) = views.get(&first) else { return Scan::FailsAt(vec![first]) };
            judged
                .rfind(|node| views.get(node) != Some(view))
                .map_or(Scan::Holds, |other| Scan::FailsAt(vec![first, other]))
        }))
    }
}

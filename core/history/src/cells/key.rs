//! The operations on one key as the search sees them: times are places in a row of events, and a state is one number.
//!
//! A state is the value of the key in its upper half, and its version in the lower half. Only values and versions that
//! some operation has seen have numbers; all others are 0, so that states which nobody can tell apart are one.

use std::collections::BTreeMap;

use super::epochs;
use super::text::{ReadTexts, UNREAD};
use crate::History;
use crate::record::{Fate, Kind, NONE, Row};
use crate::value::Id;

/// One operation on the key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Item {
    /// Its row in the history.
    pub(super) row: u32,
    /// The places of its call and of its answer among all events of the key.
    pub(super) call: u32,
    pub(super) end: u32,
    pub(super) need: Need,
    pub(super) effect: Effect,
    /// The operations before it that certainly happened, if their order is known; or [`ANY_TURN`].
    pub(super) turn: u32,
    /// Whether it may as well not have happened.
    pub(super) is_loose: bool,
}

pub(super) const ANY_TURN: u32 = u32::MAX;

/// What an operation needs of the state: that some of its bits are these, or that they are not.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Need {
    mask: u64,
    bits: u64,
    is_met: bool,
}

const VALUE: u64 = !0 << 32;
const VERSION: u64 = !VALUE;
/// The version of a write that has told none: any that nobody else has made.
const ANY_VERSION: u64 = VERSION;

impl Need {
    pub(super) const NOTHING: Self = Self { mask: 0, bits: 0, is_met: true };
    const IMPOSSIBLE: Self = Self { mask: 0, bits: 0, is_met: false };

    #[inline]
    pub(super) const fn holds(self, state: u64) -> bool {
        (state & self.mask == self.bits) == self.is_met
    }

    /// The value that must be there, if it is all that is needed.
    pub(super) const fn value(self) -> Option<u64> {
        if self.is_met && self.mask & VALUE != 0 { Some(self.bits >> 32) } else { None }
    }

    pub(super) fn set_value(&mut self, bits: u64) {
        self.bits = bits;
    }

    /// Whether this version is needed.
    pub(super) const fn is_of_version(self, state: u64) -> bool {
        self.is_met && self.mask & VERSION == VERSION && state & VERSION != 0 && self.holds(state)
    }

    /// Whether one value or one version is needed, and not any other than one.
    pub(super) const fn is_one(self) -> bool {
        self.is_met
    }

    pub(super) fn is_nothing(self) -> bool {
        self == Self::NOTHING
    }
}

/// What an operation does to the state.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Effect {
    Keep,
    Set(u64),
    Append(Id),
}

/// One operation that the search is to look at.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    pub(super) row: u32,
    /// Its answer does not count: it may have happened later, or never.
    pub(super) is_open: bool,
    /// It may have happened between its call and its answer, or never.
    pub(super) is_loose: bool,
}

/// The place of an operation without an answer among those that have the same need and the same effect. The search spends
/// them in the order of their calls.
#[derive(Clone, Copy, Debug)]
pub(super) struct Equals {
    pub(super) first: u32,
    /// The next one, or [`u32::MAX`].
    pub(super) next: u32,
}

/// All operations on one key.
#[derive(Debug)]
pub(super) struct Key<'a> {
    /// Those that have happened, in the order of their calls.
    pub(super) items: Vec<Item>,
    /// Those of which nobody knows, in the same order.
    pub(super) open: Vec<Item>,
    pub(super) equals: Vec<Equals>,
    /// Which of them write each value, and which append. The first of equal ones stands for all.
    writers: Vec<(u64, u32)>,
    /// Those that have made a known version all the same: their answers do not count.
    versioned: Vec<(u64, u32)>,
    pub(super) appends: Vec<u32>,
    /// The versions that nobody is known to have made, each with its value if somebody has read it.
    orphans: Vec<(u64, Option<u64>)>,
    /// Those that have happened and have a known order, in this order.
    pub(super) order: Vec<u32>,
    /// Calls and answers of `items`, in their order: the item, and whether it is the answer.
    pub(super) events: Vec<(u32, bool)>,
    /// The states that the key can have at first.
    pub(super) starts: Vec<u64>,
    /// If texts are appended.
    pub(super) texts: Option<ReadTexts<'a>>,
    /// Whether some operation has seen that the key did not hold something.
    pub(super) is_refused: bool,
    /// The number of values, if each read can have seen every write of its value.
    pub(super) values: u32,
    /// The first answer that has seen a value which no write can have put there.
    pub(super) unexplained: Option<u32>,
}

impl<'a> Key<'a> {
    /// `first` is what the key holds at first; `None` stands for anything.
    pub(super) fn new(history: &'a History, first: Option<Id>, parts: &[Part]) -> Self {
        let row = |part: &Part| &history.rows[part.row as usize];
        // What changes nothing counts by its answer alone.
        let counts = |part: &&Part| match (row(part).kind, row(part).fate) {
            (_, Fate::Failed) | (Kind::Read, Fate::Open) => false,
            (Kind::Read, _) | (_, Fate::Refused) => !part.is_open && !part.is_loose,
            _ => true,
        };
        let parts: Vec<Part> = parts.iter().filter(counts).copied().collect();
        let rows = || parts.iter().map(row);
        let states = States::new(history, rows());
        let (mut items, mut open) = (Vec::with_capacity(parts.len()), Vec::new());
        let orphans = states.orphans();
        let is_refused = rows().any(|row| row.fate == Fate::Refused);
        let may_be_seen = orphans.iter().any(|(_, value)| value.is_none());
        for part in &parts {
            let row = row(part);
            let (need, effect) = (states.need(row), states.effect(row));
            let item = Item {
                row: part.row,
                call: 0,
                end: 0,
                need,
                effect,
                turn: ANY_TURN,
                is_loose: part.is_loose,
            };
            // What nobody sees need not have happened, unless somebody has seen that something else is gone.
            let is_unseen = matches!(effect, Effect::Set(0 | ANY_VERSION)) && !is_refused;
            if row.fate == Fate::Open || part.is_open {
                open.extend((may_be_seen || !is_unseen).then_some(Item { is_loose: true, ..item }));
            } else if !(part.is_loose && is_unseen) || (may_be_seen && row.version == NONE) {
                items.push(item);
            }
        }
        let events = place(history, &mut items, &mut open);
        let order = turns(history, &mut items, states.is_versioned);
        let starts = match first {
            Some(first) => vec![states.state(first, 0)],
            None => states.all(),
        };
        let is_plain = !states.is_versioned && states.texts.is_none() && !is_refused;
        let (writers, versioned, appends) = (Vec::new(), Vec::new(), Vec::new());
        let texts = states.texts;
        let mut key = Self {
            items,
            open,
            order,
            writers,
            versioned,
            appends,
            orphans,
            events,
            starts,
            texts,
            is_refused,
            values: 0,
            equals: Vec::new(),
            unexplained: None,
        };
        if is_plain {
            epochs::split(&mut key);
        }
        key.sort_open();
        key
    }

    fn sort_open(&mut self) {
        let mut latest: BTreeMap<(Need, Effect), u32> = BTreeMap::new();
        for (item, index) in self.open.iter().zip(0..) {
            let before = latest.insert((item.need, item.effect), index);
            let first = before.map_or(index, |before| self.equals[before as usize].first);
            self.equals.push(Equals { first, next: u32::MAX });
            if let Some(before) = before {
                self.equals[before as usize].next = index;
                continue;
            }
            match item.effect {
                Effect::Set(state) => {
                    self.writers.push((state >> 32, index));
                    if !matches!(state & VERSION, 0 | ANY_VERSION) {
                        self.versioned.push((state >> 32, index));
                    }
                }
                Effect::Append(_) => self.appends.push(index),
                Effect::Keep => {}
            }
        }
        self.writers.sort_unstable();
    }

    /// The operations without an answer that may bring about what another one needs.
    pub(super) fn writers(&self, need: Need) -> &[(u64, u32)] {
        if need.is_met && need.bits & VERSION != 0 && self.orphan(need).is_none() {
            return &self.versioned;
        }
        match need.value().or_else(|| self.orphan(need).flatten()) {
            None => &self.writers,
            Some(value) => {
                let first = self.writers.partition_point(|(other, _)| *other < value);
                let count = self.writers[first..].partition_point(|(other, _)| *other == value);
                &self.writers[first..first + count]
            }
        }
    }

    /// The value of the version that is needed, if nobody is known to have made this version.
    fn orphan(&self, need: Need) -> Option<Option<u64>> {
        let found = self.orphans.binary_search_by_key(&(need.bits & VERSION), |(version, _)| *version);
        found.ok().filter(|_| need.is_met).map(|at| self.orphans[at].1)
    }

    /// The state if an operation finds what it needs: it can tell the version of a write that has none yet.
    pub(super) fn found(&self, state: u64, need: Need) -> Option<u64> {
        if need.holds(state) {
            return Some(state);
        }
        if state & VERSION != ANY_VERSION {
            return None;
        }
        let is_its = self.orphan(need)?.is_none_or(|value| value == state >> 32);
        let told = state & VALUE | need.bits & VERSION;
        (is_its && need.holds(told)).then_some(told)
    }

    pub(super) fn after(&self, state: u64, effect: Effect) -> u64 {
        match (effect, &self.texts) {
            (Effect::Set(state), _) => state,
            (Effect::Append(text), Some(texts)) => texts.appended(state, text),
            (Effect::Append(_), None) | (Effect::Keep, _) => state,
        }
    }
}

/// Gives every operation its places among the events. At one moment, calls come before answers: operations that touch
/// overlap.
fn place(history: &History, items: &mut [Item], open: &mut [Item]) -> Vec<(u32, bool)> {
    let row = |item: &Item| &history.rows[item.row as usize];
    let mut events: Vec<(u64, bool, u32)> = Vec::with_capacity(2 * items.len() + open.len());
    for (item, index) in items.iter().zip(0..) {
        events.push((row(item).call, false, index));
        events.push((row(item).end, true, index));
    }
    let known = items.len() as u32;
    events.extend(open.iter().zip(known..).map(|(item, index)| (row(item).call, false, index)));
    events.sort_unstable();
    for (&(_, is_end, index), at) in events.iter().zip(1..) {
        match (items.get_mut(index as usize), is_end) {
            (Some(item), false) => item.call = at,
            (Some(item), true) => item.end = at,
            (None, _) => open[(index - known) as usize].call = at,
        }
    }
    open.sort_by_key(|item| item.call);
    open.iter_mut().for_each(|item| item.end = u32::MAX);
    events.into_iter().map(|(_, is_end, index)| (index, is_end)).collect()
}

/// Puts the operations whose order is known into it: by their positions, or else by their versions. Returns those that
/// certainly happened.
fn turns(history: &History, items: &mut [Item], is_versioned: bool) -> Vec<u32> {
    let row = |item: &Item| &history.rows[item.row as usize];
    let has_positions = items.iter().any(|item| row(item).position != NONE);
    if !has_positions && !is_versioned {
        return Vec::new();
    }
    let place = |item: &Item| if has_positions { row(item).position } else { row(item).version };
    let mut order: Vec<(u64, bool, u32, u32)> = Vec::new();
    for (item, index) in items.iter().zip(0..) {
        if place(item) != NONE {
            order.push((place(item), item.effect == Effect::Keep, item.call, index));
        }
    }
    order.sort_unstable();
    let (mut known, mut last) = (Vec::new(), None);
    for (place, is_read, _, index) in order {
        let item = &mut items[index as usize];
        item.turn = known.len() as u32;
        // What may not have happened has a turn, too, but nobody waits for it.
        known.extend((!item.is_loose).then_some(index));
        // Two writes cannot have one place.
        if !is_read && last == Some(place) {
            item.need = Need::IMPOSSIBLE;
        }
        last = Some(place);
    }
    known
}

/// Whether versions are a part of the state: if some operation has one, and every write tells its own. Conditions cannot be
/// judged without them. So where there are conditions, a delete may lack its version, as in stores that tell none for a
/// missing key.
pub(super) fn is_versioned<'r>(mut rows: impl Iterator<Item = &'r Row> + Clone) -> bool {
    let has_conditions = rows.clone().any(|row| row.kind == Kind::WriteIf);
    (has_conditions || rows.clone().any(|row| row.version != NONE))
        && rows.all(|row| !row.has_written() || row.version != NONE || (has_conditions && row.is_delete))
}

/// The numbers of the values and versions that some operation has seen.
struct States<'a> {
    values: Vec<Id>,
    versions: Vec<u64>,
    is_versioned: bool,
    /// Versions that somebody has seen, and nobody is known to have made; with the value, if it is known.
    orphans: Vec<(u64, Option<Id>)>,
    texts: Option<ReadTexts<'a>>,
}

impl<'a> States<'a> {
    fn new<'r>(history: &'a History, rows: impl Iterator<Item = &'r Row> + Clone) -> Self {
        let seen = |row: &Row| match row.kind {
            Kind::Read => Some(row.value),
            Kind::Swap => Some(Id(row.expected)),
            _ => None,
        };
        let mut values: Vec<Id> = rows.clone().filter_map(seen).collect();
        let appends = rows.clone().filter(|row| row.kind == Kind::Append).count();
        if appends > 0 {
            let texts = Some(ReadTexts::new(&history.texts, values, appends));
            return Self { values: vec![], versions: vec![], is_versioned: false, orphans: vec![], texts };
        }
        let made = |row: &&Row| row.has_written() && row.version != NONE;
        let is_versioned = is_versioned(rows.clone());
        // If no delete tells a version, a deleted key may have version 0 again.
        let deletes = || rows.clone().filter(|row| row.is_delete && row.may_have_written());
        let may_restart = is_versioned
            && rows.clone().any(|row| row.kind == Kind::WriteIf && row.expected == 0)
            && deletes().all(|row| row.version == NONE);
        let deleted = deletes().next().filter(|_| may_restart).map(|row| row.value);
        values.extend(deleted);
        values.sort_unstable();
        values.dedup();
        let (mut versions, mut orphans) = (Vec::new(), Vec::new());
        if is_versioned {
            for row in rows.clone() {
                match row.kind {
                    Kind::Read if row.version != NONE => orphans.push((row.version, Some(row.value))),
                    Kind::WriteIf => orphans.push((row.expected, None)),
                    _ => {}
                }
            }
            versions.extend(orphans.iter().map(|(version, _)| *version));
            versions.sort_unstable();
            versions.dedup();
            let mut known: Vec<u64> = rows.filter(made).map(|row| row.version).collect();
            known.push(0);
            known.sort_unstable();
            orphans.retain(|(version, _)| known.binary_search(version).is_err());
            orphans.extend(deleted.map(|value| (0, Some(value))));
            // Of each version, the value that was read counts.
            orphans.sort_unstable_by_key(|(version, value)| (*version, value.is_none(), *value));
            orphans.dedup_by_key(|(version, _)| *version);
        }
        Self { values, versions, is_versioned, orphans, texts: None }
    }

    /// All states that earlier operations can have left: any value, with the version of an unknown write or with version 0.
    fn all(&self) -> Vec<u64> {
        let mut versions = vec![self.version(NONE), self.version(0)];
        versions.dedup();
        let values = 0..=self.values.len() as u64;
        values.flat_map(|value| versions.iter().map(move |version| value << 32 | version)).collect()
    }

    /// The state with this value and this version.
    fn state(&self, value: Id, version: u64) -> u64 {
        if let Some(texts) = &self.texts {
            return texts.written(value);
        }
        let value = self.values.binary_search(&value).map_or(0, |at| at as u64 + 1);
        value << 32 | self.version(version)
    }

    fn version(&self, version: u64) -> u64 {
        if version == NONE && self.is_versioned {
            return ANY_VERSION;
        }
        self.versions.binary_search(&version).map_or(0, |at| at as u64 + 1)
    }

    fn need(&self, row: &Row) -> Need {
        let is_met = row.fate != Fate::Refused;
        match row.kind {
            Kind::Read if self.is_versioned && row.version != NONE => {
                Need { mask: !0, bits: self.state(row.value, row.version), is_met }
            }
            Kind::Read | Kind::Swap => {
                let value = if row.kind == Kind::Read { row.value } else { Id(row.expected) };
                let mask = if self.texts.is_some() { !0 } else { VALUE };
                Need { mask, bits: self.state(value, NONE) & mask, is_met }
            }
            Kind::WriteIf if self.is_versioned => {
                Need { mask: VERSION, bits: self.version(row.expected), is_met }
            }
            Kind::Write | Kind::Append | Kind::WriteIf => Need::NOTHING,
        }
    }

    fn effect(&self, row: &Row) -> Effect {
        match row.kind {
            _ if row.fate == Fate::Refused => Effect::Keep,
            Kind::Read => Effect::Keep,
            Kind::Append if self.texts.as_ref().is_some_and(|texts| texts.may_have(row.value)) => {
                Effect::Append(row.value)
            }
            Kind::Append => Effect::Set(UNREAD),
            Kind::Write | Kind::Swap | Kind::WriteIf => Effect::Set(self.state(row.value, row.version)),
        }
    }

    /// The numbers of the versions that nobody is known to have made, and of their values.
    fn orphans(&self) -> Vec<(u64, Option<u64>)> {
        let number = |value: Id| self.state(value, NONE) >> 32;
        self.orphans.iter().map(|(version, value)| (self.version(*version), value.map(number))).collect()
    }
}

//! Looks for an order of the operations that explains all answers.
//!
//! After Wing and Gong, *Testing and Verifying Concurrent Objects* (1993), with Lowe's memory of what has been tried
//! (*Testing for Linearizability*, 2017). The search takes one operation after the other, always one that was called
//! before any other had ended. If none is left that fits, it goes back. Three rules keep it short:
//!
//! - What fits and changes nothing is taken at once: it can never fit better later.
//! - Of equal operations, the one that ended first is taken.
//! - What may not have happened is tried last, and only where it makes a difference.
//!
//! If some operations have no answer, a first search lets each of them happen any number of times. It need not remember
//! which it has spent, so it has few points. If even this search finds no order, there is none.

mod lookahead;
mod unanswered;
mod visited;

use self::visited::Visited;
use super::key::{ANY_TURN, Effect, Key, Need};
use crate::hash;

/// What a search came to.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Found {
    /// There is an order.
    Order,
    /// There is none: the event that no order reaches.
    Nothing(u32),
    /// The search took too long: the latest event that it has reached.
    Undecided(u32),
}

/// How long searches may take, in points.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    /// What is left for all of them.
    pub(super) steps: u64,
    /// What one of them may try without reaching a later event.
    pub(super) patience: u64,
}

impl Budget {
    /// A budget of `steps` points, wherever the search spends them.
    pub(super) const fn of(steps: u64) -> Self {
        Self { steps, patience: u64::MAX }
    }
}

/// How often an operation without an answer may happen.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Unanswered {
    Once,
    Repeatedly,
}

/// The state of a search.
struct Search<'a> {
    key: &'a Key<'a>,
    /// The events of operations that have not been taken, in a ring; 0 is its beginning and end.
    next: Vec<u32>,
    previous: Vec<u32>,
    now: Point,
    /// What was taken, the latest last.
    taken: Vec<Taken>,
    frames: Vec<Frame>,
    choices: Vec<Choice>,
    /// What the operations that have been called want to read, and when they end.
    waiting: Vec<(u64, u32)>,
    unanswered: Unanswered,
    /// For the first of equal operations without an answer: the first of them that is not spent.
    unspent: Vec<u32>,
    values: Vec<Value>,
    visited: Visited,
    /// The latest answer that has been the next event.
    reached: u32,
    /// The event that no order has reached so far.
    furthest: u32,
    /// How many operations without an answer have been looked at since the last point.
    work: u64,
}

/// What is left to be done with a value.
#[derive(Clone, Copy, Default)]
struct Value {
    /// The operations that still need it, and those that may.
    needs: u32,
    hopes: u32,
    /// The operations that can still write it.
    writes: u32,
    /// The latest call of one that needs it, or [`u32::MAX`] if one of them writes something else at the same time.
    last_call: u32,
    /// The latest answer of one that needs it.
    last_end: u32,
}

/// How far the search is.
#[derive(Clone, Copy)]
struct Point {
    state: u64,
    /// The exclusive-or of the hashes of the answered operations that were taken.
    set: u128,
    turn: u32,
    taken: u32,
}

#[derive(Clone, Copy)]
enum Taken {
    Known(u32),
    Open(u32),
}

/// A point from which there are several ways.
struct Frame {
    point: Point,
    /// Its choices are those from here on.
    first: u32,
    /// The first answer that has not been taken: what was called later must wait.
    barrier: u32,
    /// How many kinds of operations without an answer have been added to its choices.
    tried: u8,
}

#[derive(Clone, Copy)]
struct Choice {
    /// The smallest is tried first: what ends first, or what somebody waits for whose operation ends first. A text that
    /// nobody reads is tried after others.
    order: u64,
    what: Taken,
    effect: Effect,
    /// Choices that can stand for each other have the same.
    kind: (Need, Effect, bool, u32),
}

/// A point among texts takes as long as this many others.
pub(super) const TEXT_STEPS: u64 = 8;
/// Looking at this many operations without an answer takes as long as a point.
const WORK: u64 = 100;

/// Looks for an order, and takes the points that it has tried from the budget.
pub(super) fn search(key: &Key<'_>, budget: &mut Budget) -> Found {
    if let Some(event) = key.unexplained {
        return Found::Nothing(event);
    }
    if !key.open.is_empty() {
        // The first search has a budget of its own, so that it never keeps the second from finding an order.
        let mut own = Budget { steps: budget.steps / 2, ..*budget };
        if let Found::Nothing(event) = search_all(key, Unanswered::Repeatedly, &mut own) {
            budget.steps -= budget.steps / 2 - own.steps;
            return Found::Nothing(event);
        }
    }
    search_all(key, Unanswered::Once, budget)
}

/// Searches from each state that the key can have at first.
fn search_all(key: &Key<'_>, unanswered: Unanswered, budget: &mut Budget) -> Found {
    let mut search = Search::new(key, unanswered);
    for &state in &key.starts {
        search.back_to(Point { state, set: 0, turn: 0, taken: 0 });
        match search.run(budget) {
            Found::Nothing(_) => {}
            found => return found,
        }
    }
    Found::Nothing(search.furthest)
}

impl<'a> Search<'a> {
    fn new(key: &'a Key<'a>, unanswered: Unanswered) -> Self {
        let count = key.events.len() + 1;
        let (mut next, mut previous) = (vec![0; count], vec![0; count]);
        let mut last = 0;
        for (&(item, _), at) in key.events.iter().zip(1_u32..) {
            if (item as usize) < key.items.len() {
                (next[last as usize], previous[at as usize]) = (at, last);
                last = at;
            }
        }
        previous[0] = last;
        let values = vec![Value::default(); if key.values == 0 { 0 } else { key.values as usize + 1 }];
        let mut search = Self {
            key,
            next,
            previous,
            now: Point { state: 0, set: 0, turn: 0, taken: 0 },
            taken: Vec::new(),
            frames: Vec::new(),
            choices: Vec::new(),
            unanswered,
            unspent: (0..key.open.len() as u32).collect(),
            values,
            visited: Visited::new(key.open.len()),
            reached: 0,
            waiting: Vec::new(),
            furthest: 0,
            work: 0,
        };
        for item in key.items.iter().chain(&key.open) {
            search.count(item, 1);
            if let Some(value) = item.need.value().and_then(|value| search.values.get_mut(value as usize)) {
                let call = if item.effect == Effect::Keep { item.call } else { u32::MAX };
                value.last_call = value.last_call.max(call);
                value.last_end = value.last_end.max(if item.is_loose { 0 } else { item.end });
            }
        }
        search
    }

    /// Searches from the present point.
    fn run(&mut self, budget: &mut Budget) -> Found {
        self.take_what_fits();
        self.open_frame();
        let mut steps_at_progress = budget.steps;
        while self.next[0] != 0 {
            let Some(frame) = self.frames.last() else { return Found::Nothing(self.furthest) };
            let (point, first) = (frame.point, frame.first as usize);
            self.back_to(point);
            let choice = if self.choices.len() > first { self.choices.pop() } else { None };
            let Some(choice) = choice else {
                if !self.try_open() {
                    self.frames.pop();
                }
                continue;
            };
            self.take(choice.what, choice.effect);
            self.take_what_fits();
            let hash = self.now.set ^ hash::wide(self.now.state ^ 1 << 63);
            if !self.visited.visit(hash, &mut self.work) {
                continue;
            }
            if budget.steps == 0 || steps_at_progress - budget.steps > budget.patience {
                return Found::Undecided(self.reached);
            }
            let cost = if self.key.texts.is_some() { TEXT_STEPS } else { 1 };
            budget.steps = budget.steps.saturating_sub(cost + std::mem::take(&mut self.work) / WORK);
            let reached = self.reached;
            self.open_frame();
            if self.reached > reached {
                steps_at_progress = budget.steps;
            }
        }
        Found::Order
    }

    /// Takes all operations that fit and change nothing.
    fn take_what_fits(&mut self) {
        let mut at = self.next[0];
        while at != 0 {
            let (index, is_end) = self.key.events[at as usize - 1];
            if is_end {
                return;
            }
            let item = &self.key.items[index as usize];
            // What nobody will read changes nothing either, where nothing is that somebody will read.
            let is_lost = item.effect == Effect::Set(0) && self.now.state == 0 && !self.key.is_refused;
            let fits = (item.effect == Effect::Keep || is_lost) && item.need.holds(self.now.state);
            if fits && (item.turn == ANY_TURN || item.turn == self.now.turn) {
                self.take(Taken::Known(index), Effect::Keep);
                if item.turn != ANY_TURN {
                    at = self.next[0];
                    continue;
                }
            }
            at = self.next[at as usize];
        }
    }

    /// Lists what can be taken next.
    fn open_frame(&mut self) {
        let (first, mut at) = (self.choices.len(), self.next[0]);
        self.waiting.clear();
        while at != 0 {
            let (index, is_end) = self.key.events[at as usize - 1];
            let item = &self.key.items[index as usize];
            if is_end {
                // What may not have happened is left out when nothing else can continue.
                if item.is_loose {
                    let kind = (item.need, item.effect, true, index);
                    let what = Taken::Known(index);
                    self.choices.push(Choice { order: u64::MAX, what, effect: Effect::Keep, kind });
                }
                break;
            }
            let is_its_turn = item.turn == ANY_TURN || item.turn == self.now.turn;
            let found = self.key.found(self.now.state, item.need).filter(|_| is_its_turn);
            let effect = match (item.effect, found) {
                (Effect::Keep, Some(found)) => Some(Effect::Set(found)),
                (effect, Some(_)) => (!self.is_lost_by(item)).then_some(effect),
                (_, None) => None,
            };
            if let Some(effect) = effect {
                let what = Taken::Known(index);
                let kind = (item.need, effect, item.is_loose, item.turn);
                let is_unread = self.key.texts.is_some() && self.key.after(self.now.state, effect) == 0;
                let first = if is_unread { u32::MAX } else { item.end };
                let order = u64::from(first) << 32 | u64::from(item.end);
                self.choices.push(Choice { order, what, effect, kind });
            } else if item.effect == Effect::Keep {
                self.waiting.extend(item.need.value().map(|value| (value, item.end)));
            }
            at = self.next[at as usize];
        }
        self.furthest = self.furthest.max(at);
        self.reached = self.reached.max(at);
        let is_safe = |choice: &&Choice| match choice.what {
            Taken::Known(index) => self.is_safe(&self.key.items[index as usize], at),
            Taken::Open(_) => false,
        };
        let safe = self.choices[first..].iter().find(is_safe).copied();
        if let Some(safe) = safe {
            self.choices.truncate(first);
            self.choices.push(safe);
        } else {
            for choice in &mut self.choices[first..] {
                let Effect::Set(state) = choice.effect else { continue };
                let reads = self.waiting.iter().filter(|(value, _)| *value == state >> 32);
                let first = reads.map(|(_, end)| *end).min().unwrap_or(u32::MAX);
                choice.order = choice.order.min(u64::from(first) << 32 | choice.order & u64::from(u32::MAX));
            }
            // The last choice is tried first.
            self.choices[first..].sort_unstable_by_key(|choice| std::cmp::Reverse(choice.order));
            self.leave_out_equals(first);
        }
        let frame = Frame {
            point: self.now,
            first: first as u32,
            barrier: at,
            tried: if safe.is_some() { 2 } else { 0 },
        };
        self.frames.push(frame);
    }

    /// Of equal choices, keeps the one that is tried first.
    fn leave_out_equals(&mut self, first: usize) {
        let mut at = first;
        while at + 1 < self.choices.len() {
            let kind = self.choices[at].kind;
            if self.choices[at + 1..].iter().any(|other| other.kind == kind) {
                self.choices.remove(at);
            } else {
                at += 1;
            }
        }
    }

    fn take(&mut self, what: Taken, effect: Effect) {
        self.now.state = self.key.after(self.now.state, effect);
        self.now.taken += 1;
        self.taken.push(what);
        match what {
            Taken::Known(index) => {
                let item = &self.key.items[index as usize];
                self.count(item, -1);
                self.now.set ^= hash::wide(index.into());
                self.now.turn += u32::from(item.turn != ANY_TURN && !item.is_loose);
                // The answer first: the call before it still knows where the ring continues.
                self.remove(item.end);
                self.remove(item.call);
            }
            Taken::Open(_) if self.unanswered == Unanswered::Repeatedly => {}
            Taken::Open(index) => {
                let equals = self.key.equals[index as usize];
                self.unspent[equals.first as usize] = equals.next;
                self.count(&self.key.open[index as usize], -1);
                self.visited.spend(index);
            }
        }
    }

    fn back_to(&mut self, point: Point) {
        while self.taken.len() > point.taken as usize {
            match self.taken.pop() {
                Some(Taken::Known(index)) => {
                    let item = &self.key.items[index as usize];
                    self.put_back(item.call);
                    self.put_back(item.end);
                    self.count(item, 1);
                }
                Some(Taken::Open(index)) if self.unanswered == Unanswered::Once => {
                    self.unspent[self.key.equals[index as usize].first as usize] = index;
                    self.count(&self.key.open[index as usize], 1);
                    self.visited.take_back();
                }
                Some(Taken::Open(_)) | None => {}
            }
        }
        self.now = point;
    }

    fn remove(&mut self, at: u32) {
        let (previous, next) = (self.previous[at as usize], self.next[at as usize]);
        (self.next[previous as usize], self.previous[next as usize]) = (next, previous);
    }

    fn put_back(&mut self, at: u32) {
        let (previous, next) = (self.previous[at as usize], self.next[at as usize]);
        (self.next[previous as usize], self.previous[next as usize]) = (at, at);
    }
}

//! Operations without an answer: they are tried where they make a difference.

use std::collections::BTreeSet;

use super::{Choice, Search, Taken};
use crate::cells::key::{ANY_TURN, Effect, Need};

impl<'a> Search<'a> {
    /// Adds to the latest frame operations without an answer: what helps one that can be next, or then any other that can
    /// make a difference. False if there is nothing more.
    pub(super) fn try_open(&mut self) -> bool {
        let first = self.choices.len();
        while let Some(frame) =
            self.frames.last_mut().filter(|frame| frame.tried < 2 && first == self.choices.len())
        {
            frame.tried += 1;
            let (barrier, is_direct, key) = (frame.barrier, frame.tried == 1, self.key);
            if key.texts.is_some() {
                // Any text may help, because others can be appended to it.
                frame.tried = 2;
                self.offer_writers(first, barrier, Need::NOTHING);
                for &index in &key.appends {
                    if key.after(self.now.state, key.open[index as usize].effect) != self.now.state {
                        self.offer(first, barrier, index);
                    }
                }
                continue;
            }
            let (of_one, of_others): (Vec<Need>, Vec<Need>) =
                self.missing(barrier).into_iter().partition(|need| need.is_one());
            for &need in if is_direct { &of_one } else { &of_others } {
                self.offer_writers(first, barrier, need);
            }
            if !is_direct {
                self.offer_chains(first, barrier, of_one);
            }
        }
        self.choices.len() > first
    }

    /// What the answered operations that can be next need, and do not find.
    fn missing(&self, barrier: u32) -> BTreeSet<Need> {
        let ring = std::iter::successors(Some(self.next[0]), |at| Some(self.next[*at as usize]));
        let called = ring.take_while(|at| *at != barrier).map(|at| self.key.events[at as usize - 1].0);
        let needs = called.map(|index| self.key.items[index as usize].need);
        needs.filter(|need| self.key.found(self.now.state, *need).is_none()).collect()
    }

    /// The operations without an answer that change the state to one with what is needed; of equal ones the first.
    fn writers(&mut self, need: Need) -> impl Iterator<Item = u32> + use<'a> {
        let (key, state) = (self.key, self.now.state);
        self.work += 1 + key.writers(need).len() as u64;
        key.writers(need).iter().map(|(_, index)| *index).filter(move |index| {
            let effect = key.open[*index as usize].effect;
            matches!(effect, Effect::Set(written) if written != state && key.found(written, need).is_some())
        })
    }

    fn offer_writers(&mut self, first: usize, barrier: u32, need: Need) {
        for index in self.writers(need) {
            self.offer(first, barrier, index);
        }
    }

    /// Offers the operations that begin a chain to one of these needs: each writes what the next one needs. The shortest
    /// chains are tried first, because they leave more operations for later needs than longer ones do.
    fn offer_chains(&mut self, first: usize, barrier: u32, mut needs: Vec<Need>) {
        let (before, direct) = (self.choices.len(), needs.len());
        let mut known: BTreeSet<Need> = needs.iter().copied().collect();
        let mut next = 0;
        while let Some(&need) = needs.get(next) {
            for index in self.writers(need) {
                let own = self.key.open[index as usize].need;
                if self.key.found(self.now.state, own).is_some() {
                    // What meets a direct need has been offered before.
                    if next >= direct {
                        self.offer(first, barrier, index);
                    }
                } else if self.next_equal(index, barrier).is_some() && known.insert(own) {
                    needs.push(own);
                }
            }
            next += 1;
        }
        // The last choice is tried first.
        self.choices[before..].reverse();
    }

    /// Of the operations without an answer that equal this first one, the next that is not spent, if it has been called.
    fn next_equal(&self, first: u32, barrier: u32) -> Option<u32> {
        let index = self.unspent[first as usize];
        self.key.open.get(index as usize).filter(|item| item.call < barrier).map(|_| index)
    }

    /// Adds one of some equal operations without an answer to the choices from `first` on, if it can be next.
    fn offer(&mut self, first: usize, barrier: u32, first_equal: u32) {
        let Some(index) = self.next_equal(first_equal, barrier) else { return };
        let item = &self.key.open[index as usize];
        let effect = item.effect;
        let is_found = self.key.found(self.now.state, item.need).is_some();
        let kind = (item.need, effect, true, ANY_TURN);
        let is_known = self.choices[first..].iter().any(|other| other.kind == kind);
        if is_found && !is_known && !self.is_lost_by(item) {
            self.choices.push(Choice { order: u64::MAX, what: Taken::Open(index), effect, kind });
        }
    }
}

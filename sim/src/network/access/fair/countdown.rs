//! Many subtractions of floats at once, with the same bits as if each were done by itself.
//!
//! The usual way to share a link among many flows is a virtual clock. It rounds differently, so a result would depend on whether a
//! flow was part of a crowd. This module uses a property of rounding instead. Floats with the same exponent are evenly spaced, so
//! subtracting one amount moves each of them by the same number of steps, as long as it keeps its exponent. The exception is a
//! result halfway between two floats, which goes to the even one. So even and odd floats are kept apart.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use super::FlowId;

const FRACTION_BITS: u32 = f64::MANTISSA_DIGITS - 1;

/// The bits that each of many flows has left. No value is negative.
#[derive(Clone, Debug, Default)]
pub(super) struct Countdown {
    /// In the order of their classes, which differ. None is empty.
    groups: Vec<Group>,
    /// The key of each flow in its group. It is never iterated, so its order cannot matter.
    keys: HashMap<FlowId, u128, foldhash::fast::FixedState>,
}

/// A flow with its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remaining {
    pub(super) flow: FlowId,
    pub(super) bits: f64,
}

/// Floats of one class round alike.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Class {
    exponent: u64,
    is_odd: bool,
}

#[derive(Clone, Debug)]
struct Group {
    class: Class,
    /// The steps by which the group has moved down. The key of a member is the encoding of its value plus this.
    moved: u128,
    members: BTreeSet<(u128, FlowId)>,
}

impl Countdown {
    pub(super) fn len(&self) -> usize {
        self.keys.len()
    }

    /// A flow with the smallest value.
    pub(super) fn first(&self) -> Option<Remaining> {
        // At most two groups have the smallest exponent.
        self.groups
            .iter()
            .take(2)
            .filter_map(Group::first)
            .min_by(|one, other| one.bits.total_cmp(&other.bits))
    }

    pub(super) fn insert(&mut self, Remaining { flow, bits }: Remaining) {
        let class = Class::of(bits);
        let place = self.groups.binary_search_by_key(&class, |group| group.class).unwrap_or_else(|place| {
            self.groups.insert(place, Group { class, moved: 0, members: BTreeSet::new() });
            place
        });
        let group = &mut self.groups[place];
        let key = u128::from(bits.to_bits()) + group.moved;
        group.members.insert((key, flow));
        self.keys.insert(flow, key);
    }

    /// Removes a flow, and returns its value.
    pub(super) fn remove(&mut self, flow: FlowId) -> Option<f64> {
        let key = self.keys.remove(&flow)?;
        let place = self.groups.iter_mut().position(|group| group.members.remove(&(key, flow)))?;
        let bits = self.groups[place].value(key);
        if self.groups[place].members.is_empty() {
            self.groups.remove(place);
        }
        Some(bits)
    }

    /// Replaces each value by `(value - amount).max(0.0)`.
    pub(super) fn subtract(&mut self, amount: f64) {
        if amount == 0.0 {
            return;
        }
        let mut displaced = Vec::new();
        self.groups.retain_mut(|group| {
            group.subtract(amount, &mut displaced);
            !group.members.is_empty()
        });
        // The two groups of an exponent may have swapped their classes, or now have the same one.
        self.groups.dedup_by(|later, earlier| {
            let is_same = later.class == earlier.class;
            if later.class < earlier.class || (is_same && later.members.len() > earlier.members.len()) {
                std::mem::swap(later, earlier);
            }
            if is_same {
                displaced.extend(
                    later.members.iter().map(|&(key, flow)| Remaining { flow, bits: later.value(key) }),
                );
            }
            is_same
        });
        displaced.into_iter().for_each(|remaining| self.insert(remaining));
    }
}

impl Group {
    const fn value(&self, key: u128) -> f64 {
        f64::from_bits((key - self.moved) as u64)
    }

    fn first(&self) -> Option<Remaining> {
        self.members.first().map(|&(key, flow)| Remaining { flow, bits: self.value(key) })
    }

    /// Members that may lose their exponent go to `displaced`, with their new values.
    fn subtract(&mut self, amount: f64, displaced: &mut Vec<Remaining>) {
        while let Some(Remaining { flow, bits }) = self.first() {
            let after = (bits - amount).max(0.0);
            if after > power_of_two_below(bits) {
                self.moved += u128::from(bits.to_bits() - after.to_bits());
                self.class = Class::of(after);
                return;
            }
            self.members.pop_first();
            displaced.push(Remaining { flow, bits: after });
        }
    }
}

impl Class {
    const fn of(value: f64) -> Self {
        Self { exponent: value.to_bits() >> FRACTION_BITS, is_odd: value.to_bits() % 2 == 1 }
    }
}

/// The smallest float with the exponent of this positive one.
const fn power_of_two_below(value: f64) -> f64 {
    f64::from_bits((value.to_bits() >> FRACTION_BITS) << FRACTION_BITS)
}

/// Subtracts `amount` from `value`, `times` times, with a few operations for each exponent on the way. The result must be positive.
pub(super) fn subtract_repeatedly(mut value: f64, amount: f64, mut times: u64) -> f64 {
    while times > 0 {
        let floor = power_of_two_below(value);
        value -= amount;
        times -= 1;
        // If results lie halfway between two floats, the value is now even and stays so. Hence all further steps are equal.
        let next = value - amount;
        if times > 0 && next > floor {
            let step = value.to_bits() - next.to_bits();
            let room = value.to_bits() - floor.to_bits() - 1;
            let steps = room.checked_div(step).map_or(times, |steps| steps.min(times));
            value = f64::from_bits(value.to_bits() - steps * step);
            times -= steps;
        }
    }
    value
}

//! Registers in which every value is written once: an answer in almost linear time.
//!
//! After Gibbons and Korach, *Testing Shared Memories* (1997). The operations on one value, its write and its reads, are
//! a cluster. If one of them ends before another begins, the register must hold the value from that end to that
//! beginning: a *forward* zone. Otherwise there is a span in which all of them overlap, a *backward* zone, and one
//! moment of it is enough. The operations are linearizable exactly if no two forward zones overlap, and no backward zone
//! lies within a forward one.

use super::key::{ANY_TURN, Effect, Item, Key};

/// The first answer and the last call of a cluster, as places among the events.
#[derive(Clone, Copy)]
struct Zone {
    first_end: u32,
    last_call: u32,
    /// The answer to the last call.
    last_end: u32,
}

impl Zone {
    const EMPTY: Self = Self { first_end: u32::MAX, last_call: 0, last_end: 0 };

    fn add(&mut self, item: &Item) {
        self.first_end = self.first_end.min(item.end);
        if item.call > self.last_call {
            (self.last_call, self.last_end) = (item.call, item.end);
        }
    }

    const fn is_forward(&self) -> bool {
        self.first_end < self.last_call
    }
}

/// Whether the operations are linearizable; if not, the event by which that is certain. `None` if the rule above does not
/// apply.
pub(super) fn check(key: &Key<'_>) -> Option<Result<(), u32>> {
    let mut writes = writes(key)?;
    let mut zones = vec![Zone::EMPTY; writes.len()];
    let start = (key.starts[0] >> 32) as usize;
    if start > 0 {
        (zones[start].first_end, writes[start]) = (0, Some(0));
    }
    // Writes that nobody reads have a zone each.
    let mut backward = Vec::new();
    for item in &key.items {
        match (item.effect, item.need.value()) {
            (Effect::Set(0), _) => {
                let mut zone = Zone::EMPTY;
                zone.add(item);
                backward.push(zone);
            }
            (Effect::Set(state), _) => zones[(state >> 32) as usize].add(item),
            // The value must have been written before the answer.
            (_, Some(value)) if writes[value as usize].is_none_or(|call| item.end < call) => {
                return Some(Err(item.end));
            }
            (_, Some(value)) => zones[value as usize].add(item),
            (_, None) => {}
        }
    }
    // A write without an answer has happened if it was read: after its call, and before the first answer of a read.
    for item in &key.open {
        if let Effect::Set(state) = item.effect {
            let zone = &mut zones[(state >> 32) as usize];
            if zone.last_call > 0 {
                zone.add(&Item { end: zone.first_end, ..*item });
            }
        }
    }
    let known = zones.into_iter().filter(|zone| zone.last_call > 0);
    let (mut forward, rest): (Vec<Zone>, Vec<Zone>) = known.partition(Zone::is_forward);
    backward.extend(rest);
    forward.sort_unstable_by_key(|zone| zone.first_end);
    Some(match conflict(&forward, &backward) {
        None => Ok(()),
        Some(zones) => Err(zones.map(|zone| zone.last_end).into_iter().max().unwrap_or(u32::MAX)),
    })
}

/// For each value, when its write was called. `None` if a value has two writes, or if some operation is neither a plain
/// read nor a plain write.
fn writes(key: &Key<'_>) -> Option<Vec<Option<u32>>> {
    let start = key.starts[0] >> 32;
    let highest = |item: &Item| match item.effect {
        Effect::Set(state) => state >> 32,
        _ => item.need.value().unwrap_or(0),
    };
    let values = key.items.iter().chain(&key.open).map(highest).max().unwrap_or(0).max(start);
    let mut writes = vec![None; values as usize + 1];
    let known = key.items.iter().map(|item| (item, !item.is_loose && item.turn == ANY_TURN));
    for (item, is_plain) in known.chain(key.open.iter().map(|item| (item, true))) {
        match item.effect {
            Effect::Set(0) if is_plain && item.need.is_nothing() => {}
            Effect::Set(state) if is_plain && item.need.is_nothing() && state as u32 == 0 => {
                let write = &mut writes[(state >> 32) as usize];
                if state >> 32 == start || write.is_some() {
                    return None;
                }
                *write = Some(item.call);
            }
            Effect::Keep if is_plain && item.need.value().is_some() => {}
            _ => return None,
        }
    }
    Some(writes)
}

/// Two zones that cannot both be, if there are any. Forward zones come in the order of their beginnings.
fn conflict(forward: &[Zone], backward: &[Zone]) -> Option<[Zone; 2]> {
    if let Some(pair) = forward.windows(2).find(|pair| pair[1].first_end < pair[0].last_call) {
        return Some([pair[0], pair[1]]);
    }
    backward.iter().find_map(|inner| {
        let before = forward.partition_point(|outer| outer.first_end < inner.last_call);
        let outer = forward[..before].last()?;
        (inner.first_end < outer.last_call).then_some([*outer, *inner])
    })
}

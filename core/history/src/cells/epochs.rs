//! Tells writes of equal values apart by what each read can have seen.
//!
//! A read cannot have seen a write if another one certainly lies between them. So a value that is written again and again
//! falls into parts: no read of one part can have seen a write of another. Each part becomes a value of its own, and what
//! nobody can have seen becomes no value. Most histories then have one write for each value, which [`zones`](super::zones)
//! judges, and the others have fewer orders.

use super::key::{Effect, Item, Key};

/// Writes and reads, joined if one can have seen the other.
struct Parts(Vec<u32>);

impl Parts {
    fn root(&mut self, mut node: u32) -> u32 {
        while self.0[node as usize] != node {
            let parent = self.0[node as usize];
            self.0[node as usize] = self.0[parent as usize];
            node = parent;
        }
        node
    }

    fn join(&mut self, a: u32, b: u32) {
        let (a, b) = (self.root(a), self.root(b));
        self.0[a as usize] = b;
    }
}

/// A write or a read of a value: its value, its call, its answer, and its node.
type Touch = (u64, u32, u32, u32);

/// Gives the parts of each value their own numbers. The key has no versions, and no operation has seen that a value was
/// not there.
pub(super) fn split(key: &mut Key<'_>) {
    let overwritten = overwritten(key);
    // Every operation has a node as a read, and one as a write; the last nodes are what can be there at first.
    let known = key.items.len();
    let all = || key.items.iter().chain(&key.open).zip((0..).step_by(2));
    let count = 2 * (known + key.open.len()) as u32;
    let mut parts = Parts((0..count + key.starts.len() as u32).collect());
    let first = key.starts.iter().zip(count..).map(|(state, node)| (state >> 32, 0, 0, node));
    let (mut writes, mut reads): (Vec<Touch>, Vec<Touch>) = (first.collect(), Vec::new());
    let mut unanswered: Vec<Touch> = Vec::new();
    for (item, node) in all() {
        reads.extend(item.need.value().map(|value| (value, item.call, item.end, node)));
        if let Effect::Set(state) = item.effect {
            let list = if item.end == u32::MAX { &mut unanswered } else { &mut writes };
            list.push((state >> 32, item.call, item.end, node + 1));
        }
    }
    let mut has_source = join_unanswered(&mut parts, unanswered, &reads);
    writes.sort_unstable();
    // The latest answer among the writes of the same value up to each.
    let mut latest: Vec<u32> = writes.iter().map(|(_, _, end, _)| *end).collect();
    for at in 1..writes.len() {
        if writes[at].0 == writes[at - 1].0 {
            latest[at] = latest[at].max(latest[at - 1]);
        }
    }
    for (&(value, call, end, node), has_source) in reads.iter().zip(&mut has_source) {
        let since = overwritten[call as usize];
        let after = writes.partition_point(|write| (write.0, write.1) < (value, end));
        for at in (0..after).rev() {
            if writes[at].0 != value || latest[at] < since {
                break;
            }
            if writes[at].2 >= since {
                parts.join(node, writes[at].3);
                *has_source = true;
            }
        }
    }
    let without_source = reads.iter().zip(has_source).filter(|(_, has_source)| !has_source);
    let items = without_source.filter_map(|((.., node), _)| key.items.get(*node as usize / 2));
    key.unexplained = items.filter(|item| !item.is_loose).map(|item| item.end).min();
    number(key, &mut parts, &reads, count);
    leave_out_unseen(key);
}

/// Joins each read with the writes of its value that have no answer, and were called before it ended. Nothing overwrites
/// them for certain. Tells for each read whether there is such a write.
fn join_unanswered(parts: &mut Parts, mut writes: Vec<Touch>, reads: &[Touch]) -> Vec<bool> {
    writes.sort_unstable();
    // For the first write of each value: the writes before this place are joined with it.
    let mut joined: Vec<usize> = (0..writes.len()).collect();
    let join = |&(value, _, end, node): &Touch| {
        let first = writes.partition_point(|write| write.0 < value);
        let after = writes.partition_point(|write| (write.0, write.1) < (value, end));
        if first == after {
            return false;
        }
        parts.join(node, writes[first].3);
        for write in writes.get(joined[first]..after).unwrap_or_default() {
            parts.join(write.3, node);
        }
        joined[first] = joined[first].max(after);
        true
    };
    reads.iter().map(join).collect()
}

/// Leaves out the operations without an answer that nobody can have seen: they need not have happened. An operation is
/// seen if an answered one needs its value, or another that is seen.
fn leave_out_unseen(key: &mut Key<'_>) {
    let written = |item: &Item| if let Effect::Set(state) = item.effect { state >> 32 } else { 0 };
    // The value that each cas writes, and the one that it needs.
    let mut swaps: Vec<(u64, u64)> =
        key.open.iter().filter_map(|item| Some((written(item), item.need.value()?))).collect();
    swaps.sort_unstable();
    let mut is_needed = vec![false; key.values as usize + 1];
    let mut left: Vec<u64> = key.items.iter().filter_map(|item| item.need.value()).collect();
    while let Some(value) = left.pop() {
        if !std::mem::replace(&mut is_needed[value as usize], true) {
            let first = swaps.partition_point(|(written, _)| *written < value);
            left.extend(
                swaps[first..].iter().take_while(|(written, _)| *written == value).map(|(_, need)| need),
            );
        }
    }
    key.open.retain(|item| is_needed[written(item) as usize]);
}

/// For each event, the latest call of a write that had certainly ended before: what ended earlier than this call is
/// overwritten.
fn overwritten(key: &Key<'_>) -> Vec<u32> {
    let mut latest = vec![0; key.events.len() + 2];
    let is_certain = |item: &&Item| item.effect != Effect::Keep && !item.is_loose;
    for item in key.items.iter().filter(is_certain) {
        latest[item.end as usize + 1] = item.call;
    }
    for at in 1..latest.len() {
        latest[at] = latest[at].max(latest[at - 1]);
    }
    latest
}

/// Puts the numbers of the parts in the place of the values. Parts without a read have none.
fn number(key: &mut Key<'_>, parts: &mut Parts, reads: &[Touch], first: u32) {
    let mut numbers = vec![0_u64; parts.0.len()];
    let mut last = 0;
    for (.., node) in reads {
        let number = &mut numbers[parts.root(*node) as usize];
        if *number == 0 {
            last += 1;
            *number = last;
        }
    }
    let mut of = |node: u32| numbers[parts.root(node) as usize] << 32;
    key.starts.iter_mut().zip(first..).for_each(|(state, node)| *state = of(node));
    key.starts.sort_unstable();
    key.starts.dedup();
    for (item, node) in key.items.iter_mut().chain(&mut key.open).zip((0..).step_by(2)) {
        if item.need.value().is_some() {
            item.need.set_value(of(node));
        }
        if let Effect::Set(state) = &mut item.effect {
            *state = of(node + 1);
        }
    }
    key.values = last as u32;
}

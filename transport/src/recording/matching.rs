//! Pairs each message that a recorded node has received with the step that has sent it.

use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

use seedbed_contract::{Effect, EffectOf, Life, NodeId, Protocol};

use crate::host::SEND_INDEX_BITS;

/// The sender of a message, its life, and the ordinal of the message.
type Address = (NodeId, Life, u64);

/// The messages between nodes in the recordings that were replayed so far, each as a hash of its receiver and content.
#[derive(Debug, Default)]
pub struct Messages {
    sent: HashMap<Address, u64>,
    received: Vec<(Address, u64)>,
    /// The number of replayed steps in each life.
    steps: HashMap<(NodeId, Life), u64>,
    unaddressed: u64,
}

/// What has become of the messages.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Matched {
    /// Received as they were sent.
    pub matched: u64,
    /// Sent, and received in no recording: lost, or under way at the end.
    pub lost: u64,
    /// Received from a step that was not replayed, such as one of the last steps of a node that was killed.
    pub unrecorded: u64,
    /// Received in a recording of the first release, which does not say which message it was.
    pub unaddressed: u64,
    /// Received, although the step of the sender has sent something else.
    pub unexplained: u64,
}

fn hash(to: NodeId, message: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    (to, message).hash(&mut hasher);
    hasher.finish()
}

/// The messages among the effects of a step, each with its receiver.
pub(super) fn sent<P: Protocol>(
    effects: &VecDeque<EffectOf<P>>,
) -> impl Iterator<Item = (NodeId, &P::Message)> {
    effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, message, .. } => Some((*to, message)),
        _ => None,
    })
}

impl Messages {
    /// Notes a step with its messages, in order.
    pub(super) fn stepped<'a, M: Hash + 'a>(
        &mut self,
        (from, life, step): Address,
        sent: impl Iterator<Item = (NodeId, &'a M)>,
    ) {
        self.steps.insert((from, life), step + 1);
        let others = (step << SEND_INDEX_BITS..).zip(sent).filter(|(_, (to, _))| *to != from);
        self.sent.extend(others.map(|(ordinal, (to, message))| ((from, life, ordinal), hash(to, message))));
    }

    pub(super) fn received(
        &mut self,
        (from, to): (NodeId, NodeId),
        origin: Option<(Life, u64)>,
        message: &impl Hash,
    ) {
        match origin {
            _ if from == to => {}
            Some((life, ordinal)) => self.received.push(((from, life, ordinal), hash(to, message))),
            None => self.unaddressed += 1,
        }
    }

    /// Pairs them.
    #[must_use]
    pub fn pair(mut self) -> Matched {
        let mut counts =
            Matched { unaddressed: self.unaddressed, lost: self.sent.len() as u64, ..Matched::default() };
        self.received.sort_unstable();
        // The network may have doubled some.
        for copies in self.received.chunk_by(PartialEq::eq) {
            let (address @ (from, life, ordinal), content) = copies[0];
            let is_replayed =
                self.steps.get(&(from, life)).is_some_and(|steps| ordinal >> SEND_INDEX_BITS < *steps);
            *if self.sent.get(&address) == Some(&content) {
                counts.lost -= 1;
                &mut counts.matched
            } else if is_replayed {
                &mut counts.unexplained
            } else {
                &mut counts.unrecorded
            } += copies.len() as u64;
        }
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_message_is_counted_by_what_has_become_of_it() {
        let (mut messages, [a, b], life) = (Messages::default(), [0, 1].map(NodeId), Life(2));
        messages.stepped((a, life, 3), [(a, &"own"), (b, &"twice"), (b, &"lost"), (b, &"sent")].into_iter());
        let first = 3 << SEND_INDEX_BITS;
        for (ordinal, text) in
            [(first + 1, "twice"), (first + 1, "twice"), (first + 3, "other"), (4 << SEND_INDEX_BITS, "late")]
        {
            messages.received((a, b), Some((life, ordinal)), &text);
        }
        messages.received((a, a), None, &"own");
        messages.received((a, b), None, &"old");
        assert_eq!(
            messages.pair(),
            Matched { matched: 2, lost: 2, unrecorded: 1, unaddressed: 1, unexplained: 1 }
        );
    }
}

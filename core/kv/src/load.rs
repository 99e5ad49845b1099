//! The commands of simulated clients.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::settings;
use seedbed_contract::settings::Probability;
use seedbed_contract::{Dice, Machine, NodeId, Turn};
use seedbed_core_log::{Command, MemberChange};

use super::{Entry, Query, Store};

settings! {
    /// Reads and writes of single keys.
    pub struct Load {
        /// Number of keys.
        pub keys: u32 = 10, in 1..=10_000_000;
        /// Size of each value in bytes, eight at least.
        pub value: u32 = 16, in 8..=61_440;
        /// Share of the commands that read.
        pub reads: Probability = Probability::of(0.5);
        /// Share of the writes that happen only if the key has not changed since the client read it last.
        pub conditional: Probability = Probability::NEVER;
        /// Share of the writes that delete the key.
        pub deletes: Probability = Probability::NEVER;
        /// Share of the commands that add one of `members` to the voters, or remove it.
        pub changes: Probability = Probability::NEVER;
        /// Share of the commands that transfer the lead to one of `members`.
        pub transfers: Probability = Probability::NEVER;
        /// Share of the commands that ask their node for its changes. The reader may be ahead of that node.
        pub feeds: Probability = Probability::NEVER;
        /// The nodes that come and go as voters, or get the lead.
        pub members: Vec<u32> = Vec::new(), in 0..=64;
    }
}

impl Load {
    fn member(&self, dice: &mut Dice<'_>) -> NodeId {
        NodeId(self.members[dice.below(self.members.len() as u64) as usize])
    }

    /// The next command. Each value that a client writes differs from all others.
    pub(super) fn command(
        &self,
        turn: Turn,
        dice: &mut Dice<'_>,
    ) -> Command<Entry, <Store as Machine>::Query> {
        if !self.members.is_empty() && self.changes.happens(dice.below(u64::MAX)) {
            let node = self.member(dice);
            let is_added = dice.below(2) == 0;
            return Command::Members(if is_added {
                MemberChange::Add(node)
            } else {
                MemberChange::Remove(node)
            });
        }
        // Without such commands, there is no draw for them.
        let mut happens =
            |share: Probability| share != Probability::NEVER && share.happens(dice.below(u64::MAX));
        match (!self.members.is_empty() && happens(self.transfers), happens(self.feeds)) {
            (true, _) => return Command::Transfer(self.member(dice)),
            (_, true) => {
                let after = turn.number / 2 + dice.below(2);
                return Command::ReadLocal(Query::Changes { prefix: "".into(), after, limit: 100 });
            }
            _ => {}
        }
        let key: Arc<str> = format!("k{}", dice.below(self.keys.into())).into();
        if self.reads.happens(dice.below(u64::MAX)) {
            return Command::Query(Query::Get { key });
        }
        let expected = self.conditional.happens(dice.below(u64::MAX)).then(|| dice.below(turn.number + 2));
        let entry = if self.deletes.happens(dice.below(u64::MAX)) {
            Entry::Delete { key, expected }
        } else {
            let mut value = turn.number.to_be_bytes().to_vec();
            value.resize(self.value as usize, 0);
            Entry::Put { key, value: Bytes::from(value), lease: None, expected }
        };
        Command::Change { entry, key: None }
    }
}

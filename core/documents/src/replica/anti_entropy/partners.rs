//! The choice of the partner for a round of anti-entropy, by a built-in rule or a custom policy.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Call, Instance};
use seedbed_contract::{Context, NodeId, Time};
use serde::Serialize;

use super::exchange::Exchange;
use crate::Name;
use crate::policy::{Peer, PeerPolicy, Round, Session};
use crate::replica::{Peers, Replica};

/// A replica that syncs with its neighbours chooses any member once in this many rounds.
const FAR_EVERY: u64 = 5;

/// A custom policy, and what the replica remembers only for it.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Chooser {
    pub(crate) policy: Instance<dyn PeerPolicy>,
    /// When the policy last chose each member.
    chosen: OrderedMap<NodeId, Time>,
    /// When the replica opened its latest session with a member about a collection. There is one at a time.
    opened: OrderedMap<(NodeId, Name), Time>,
}

impl Chooser {
    pub(in crate::replica) fn new(policy: Instance<dyn PeerPolicy>) -> Self {
        Self { policy, chosen: OrderedMap::new(), opened: OrderedMap::new() }
    }

    pub(in crate::replica) fn on_opened(&mut self, peer: NodeId, collection: &Name, now: Time) {
        self.opened.insert((peer, collection.clone()), now);
    }

    pub(in crate::replica) fn on_ended(
        &mut self,
        exchange: &Exchange,
        is_complete: bool,
        cx: &mut Context<'_, Replica>,
    ) {
        let Exchange { peer, documents, bytes, .. } = *exchange;
        let opened = self.opened.remove(&(peer, exchange.collection.clone())).unwrap_or(cx.now);
        let session = Session { peer, is_complete, took: cx.now.since(opened), documents, bytes };
        let call = Call::of_hook("synced", cx.now, &session);
        self.policy.call(call, &mut cx.dice, |policy, cx| policy.synced(&session, cx));
    }

    fn choose(&mut self, round: Round, peers: &[Peer], cx: &mut Context<'_, Replica>) -> NodeId {
        let input = (round, peers);
        let call = Call::new("choose", cx.now, &input);
        let chosen = self.policy.call(call, &mut cx.dice, |policy, cx| policy.choose(&round, peers, cx));
        if peers.iter().all(|peer| peer.id != chosen) {
            self.policy.illegal(call, format!("node {} is not among the peers", chosen.0));
        }
        self.chosen.insert(chosen, cx.now);
        chosen
    }
}

impl Replica {
    /// Counts a round and chooses its partner, unless the replica is alone.
    pub(in crate::replica) fn partner(&mut self, cx: &mut Context<'_, Self>) -> Option<NodeId> {
        if self.peers().is_empty() {
            return None;
        }
        self.rounds += 1;
        let Some(chooser) = &self.chooser else { return Some(self.built_in_partner(cx)) };
        let peer = |id: NodeId| Peer {
            id,
            since_synced: self.synced.get(&id).map(|at| cx.now.since(*at)),
            since_chosen: chooser.chosen.get(&id).map(|at| cx.now.since(*at)),
            sessions: self.exchanges.values().filter(|exchange| exchange.peer == id).count() as u32,
        };
        let peers: Vec<Peer> = self.peers().iter().map(peer).collect();
        Some(self.chooser.as_mut()?.choose(Round::new(self.me, self.rounds), &peers, cx))
    }

    fn built_in_partner(&self, cx: &mut Context<'_, Self>) -> NodeId {
        let count = self.peers().len() as u64;
        let chosen = match self.config.parameters.peers {
            Peers::Neighbours if !self.rounds.is_multiple_of(FAR_EVERY) => {
                let after = self.peers().rank_of(self.me) as u64;
                // The next node in the ring of ids, then the previous one.
                if self.rounds.is_multiple_of(2) { after % count } else { (after + count - 1) % count }
            }
            // A random member: to learn what every member has, a replica needs a session with each of them.
            _ => cx.dice.below(count),
        };
        self.peers().nth(chosen as usize)
    }
}

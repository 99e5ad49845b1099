//! With which peer a replica syncs next. The manual explains this kind of policy in `docs/policies/peer.md`.

use seedbed::contract::policy::{Context, Policy};
use seedbed::contract::{Duration, Metric, NodeId};
use seedbed::scenarios::run::Registry;
use seedbed_core_documents::policy::{Peer, PeerPolicy, Round, Session};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[policy.params.peer]`.
    pub(crate) struct Params {
        /// The number of peers that are compared.
        choices: u32 = 4, in 1..=1000;
    }
}

/// Of a few random peers, takes the one with the longest time since the last contact.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct MyPolicy {
    choices: usize,
}

impl Policy for MyPolicy {
    const NAME: &'static str = "my-policy";
    type Params = Params;

    fn new(params: &Params) -> Self {
        Self { choices: params.choices as usize }
    }

    fn metrics() -> Vec<Metric> {
        vec![Metric::total("idle_sessions", "", "sessions that transferred no document")]
    }
}

impl PeerPolicy for MyPolicy {
    fn choose(&mut self, _round: &Round, peers: &[Peer], cx: &mut Context<'_>) -> NodeId {
        let mut drawn: Vec<&Peer> = peers.iter().collect();
        cx.dice.shuffle(&mut drawn);
        drawn.truncate(self.choices);
        // An attempt counts as a contact. Otherwise, a peer that is down would get every round.
        let since_contact = |peer: &&Peer| {
            peer.since_synced.into_iter().chain(peer.since_chosen).min().unwrap_or(Duration::MAX)
        };
        drawn.into_iter().max_by_key(since_contact).expect("there is at least one peer").id
    }

    fn synced(&mut self, session: &Session, cx: &mut Context<'_>) {
        if session.documents == 0 {
            cx.add("idle_sessions", 1.0);
        }
    }
}

/// Lets scenarios name the policy.
pub(crate) fn register(registry: Registry) -> Registry {
    registry.with_policy::<dyn PeerPolicy, MyPolicy>()
}

#[cfg(test)]
mod tests {
    use seedbed::contract::policy::Bench;

    use super::*;

    #[test]
    fn a_peer_that_has_not_answered_waits_for_its_turn() {
        let mut policy = MyPolicy::new(&Params::default());
        let mut bench = Bench::of::<MyPolicy>(0);
        let mut silent = Peer::new(NodeId(1));
        silent.since_chosen = Some(Duration::from_secs(1));
        let mut stale = Peer::new(NodeId(2));
        stale.since_synced = Some(Duration::from_secs(5));
        assert_eq!(
            policy.choose(&Round::new(NodeId(0), 1), &[silent, stale], &mut bench.context()),
            stale.id
        );
    }
}

//! What Byzantine nodes do.

use std::sync::Arc;

use seedbed_contract::{Duration, NodeId};
use serde::{Deserialize, Serialize};

use super::{Action, Selector};

/// What a Byzantine fault makes its nodes do, besides marking them.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Conduct {
    /// Nothing: they follow the protocol.
    Marked,
    /// They lose their memory and their disk, and continue at once.
    Forget,
    /// Each gets a twin.
    Twins,
    /// They change what they send while the fault lasts.
    Misbehave {
        /// The receivers that are affected. `None` means all nodes and all clients.
        to: Option<Selector>,
        /// What happens to the messages.
        how: Misbehaviour,
    },
}

/// What a Byzantine node does to its own messages.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Misbehaviour {
    /// It does not send them.
    Silent,
    /// They arrive this much later.
    Delay(Duration),
    /// They arrive a second time, this much later.
    Replay(Duration),
    /// The protocol rewrites them, with its [lie](seedbed_contract::Protocol::lie) of this name.
    Lie(Arc<str>),
}

impl Conduct {
    /// The actions of the fault with this number. `resolve` selects the receivers.
    pub(super) fn actions(
        &self,
        liars: &[NodeId],
        number: u64,
        resolve: &dyn Fn(&Selector) -> Vec<NodeId>,
    ) -> Vec<Action> {
        let mut actions: Vec<Action> = liars.iter().map(|&node| Action::Byzantine { node }).collect();
        match self {
            Self::Marked => {}
            Self::Forget => actions.extend(liars.iter().map(|&node| Action::Forget { node })),
            Self::Twins => actions.extend(liars.iter().map(|&node| Action::Twin { node })),
            Self::Misbehave { to, how } => {
                let to: Option<Arc<[NodeId]>> = to.as_ref().map(|to| resolve(to).into());
                let begin = |&node| Action::Misbehave { number, node, to: to.clone(), how: how.clone() };
                actions.extend(liars.iter().map(begin));
            }
        }
        actions
    }
}

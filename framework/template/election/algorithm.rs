//! A leader election. The manual is `docs/tutorial/election.md`.

use seedbed::contract::{Context, Duration, Input, InputOf, Never, NodeId, Wire};
use seedbed_core_elections::custom::{Config, Election, Node};
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// The keys of `[params]`.
    pub(crate) struct Params {
        /// The time between two heartbeats.
        heartbeat: Duration = Duration::from_millis(50);
        /// The shortest time for which a follower waits for one.
        timeout_min: Duration = Duration::from_millis(150);
        /// The longest such time.
        timeout_max: Duration = Duration::from_millis(300);
    }
}

#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) enum Message {
    Heartbeat,
}

impl Wire for Message {}

/// A node that misses the leader takes the lead. Of two leaders, the lower one yields.
#[derive(Clone, Default, Serialize)]
pub(crate) struct MyAlgorithm {
    leads: bool,
    leader: Option<NodeId>,
}

impl Election for MyAlgorithm {
    type Params = Params;
    type Message = Message;
    type Timer = ();
    type Record = Never;

    fn step(
        &mut self,
        input: InputOf<Node<Self>>,
        config: &Config<Params>,
        cx: &mut Context<'_, Node<Self>>,
    ) {
        let Params { heartbeat, timeout_min, timeout_max } = config.params;
        let me = cx.me;
        match input {
            Input::Start { .. } => cx.set_within((), timeout_min..timeout_max),
            Input::Timer { .. } => {
                self.leads = true;
                for other in (0..config.nodes).map(NodeId).filter(|node| *node != me) {
                    cx.send(other, Message::Heartbeat);
                }
                cx.set((), heartbeat);
            }
            Input::Message { from, .. } if !self.leads || from > me => {
                self.leads = false;
                self.leader = Some(from);
                cx.set_within((), timeout_min..timeout_max);
            }
            _ => {}
        }
    }

    fn role(&self) -> &'static str {
        if self.leads { "leader" } else { "follower" }
    }

    fn leader(&self) -> Option<NodeId> {
        self.leader
    }
}

//! The index of roles, against a look at all nodes.

use std::sync::Arc;

use seedbed_contract::{Context, Input, InputOf, Never, NodeId, Protocol};
use seedbed_sim::fault::{Action, Scene, Schedule};
use seedbed_sim::{JobRunner, Loss, Setup, World};
use serde::Serialize;

use crate::puppet::{at, constant, ms, plain, timed};

/// Draws its role anew from time to time.
#[derive(Clone, Serialize)]
struct Fickle(u64);

const ROLES: [&str; 2] = ["leader", "follower"];

impl Protocol for Fickle {
    const VERSION: u16 = 1;
    type Config = ();
    type Message = Never;
    type Timer = u8;
    type Command = Never;
    type Reply = Never;
    type Record = Never;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(_: &Arc<()>, _: NodeId) -> Self {
        Self(0)
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        if matches!(input, Input::Timer { .. }) {
            self.0 = cx.dice.below(2);
        }
        cx.set_within(0, ms(5)..ms(50));
    }

    fn role(&self) -> &'static str {
        ROLES[self.0 as usize]
    }
}

#[test]
fn the_index_follows_steps_crashes_joins_and_leaves() {
    for step_cost in [None, Some(constant(1))] {
        let mut world =
            World::<Fickle>::new(Arc::new(()), Setup { step_cost, ..plain(50) }, JobRunner::none());
        world.expect_newcomers(&[NodeId(7)]);
        world.set_faults(Schedule::concrete(vec![
            timed(20, Action::Crash { node: NodeId(3), loss: Loss::Nothing }),
            timed(40, Action::Join { node: NodeId(7) }),
            timed(60, Action::Restart { node: NodeId(3) }),
            timed(79, Action::Pause { node: NodeId(9) }),
            timed(80, Action::Leave { node: NodeId(9), grace: ms(30) }),
        ]));
        world.start(&mut ());
        while world.advance(at(200), &mut ()) {
            for role in ROLES {
                let expected: Vec<NodeId> =
                    (0..50).map(NodeId).filter(|node| world.role(*node) == role).collect();
                assert_eq!(world.with_role(role), expected, "before the update");
                world.index_role(role);
                assert_eq!(world.with_role(role), expected, "after the update");
            }
        }
    }
}

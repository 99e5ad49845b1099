//! A program that has started gets `init`, then its topology, and only then anything else. In Maelstrom, nothing else is under way
//! by then. Here, a restart or a pause can change that, so other inputs wait.

use seedbed_contract::{CommandId, Duration};
use seedbed_sort::ColdSort;
use serde_json::Value;

/// The wait for an answer is a number of short ones, so a pause of any length uses up only one of them.
pub(super) const WAIT: Duration = Duration::from_secs(1);
/// The number of waits after which a program has failed to answer `init`.
const INIT_WAITS: u32 = 10;
/// The number of waits after which a program may be waiting for another node, or may not answer its topology at all.
const HOLDING_WAITS: u32 = 2;

/// What a program gets from clients and from nodes.
pub(super) enum Input {
    Topology { id: CommandId, body: Value },
    Request { id: CommandId, body: Value },
    Message { src: String, body: String },
}

/// The request that a program has yet to answer.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Awaited {
    Init,
    Topology,
}

/// The wait for that answer.
pub(super) struct Setup {
    pub(super) awaited: Awaited,
    waits: u32,
    /// Whether the program has sent a message to another node, whose answer it may need first.
    pub(super) has_asked_a_node: bool,
    held: Vec<Input>,
}

impl Setup {
    pub(super) const fn new(awaited: Awaited) -> Self {
        Self { awaited, waits: 0, has_asked_a_node: false, held: Vec::new() }
    }

    /// Counts one [`WAIT`]. Returns whether that was the last.
    pub(super) const fn has_waited(&mut self) -> bool {
        self.waits += 1;
        match self.awaited {
            Awaited::Init => self.waits >= INIT_WAITS,
            Awaited::Topology => self.waits >= HOLDING_WAITS,
        }
    }

    pub(super) fn holds(&self, input: &Input) -> bool {
        !matches!(input, Input::Message { .. }) || self.holds_messages()
    }

    const fn holds_messages(&self) -> bool {
        !self.has_asked_a_node && self.waits < HOLDING_WAITS
    }

    pub(super) fn hold(&mut self, input: Input) {
        self.held.push(input);
    }

    /// Takes the messages that need not wait any longer.
    pub(super) fn freed(&mut self) -> Vec<Input> {
        let are_free = !self.holds_messages();
        self.held.extract_if(.., |input| are_free && matches!(input, Input::Message { .. })).collect()
    }

    /// All that has waited, with the topology first.
    pub(super) fn end(mut self) -> Vec<Input> {
        self.held.cold_sort_by_key(|input| !matches!(input, Input::Topology { .. }));
        self.held
    }
}

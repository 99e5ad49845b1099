//! What happens to the operating system of a node that is down.

use crate::{Duration, NodeId};

/// An input of [`Protocol::step_operating_system`](crate::Protocol::step_operating_system).
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum SystemInput<Message> {
    /// The node's process has ended, and its machine still runs.
    ProcessCrash,
    /// The machine has lost its power, and with it all that was not synced.
    PowerFailure,
    /// The machine has lost its power in the middle of a write.
    TornWrite {
        /// Random bits that decide which part of the unsynced data survives.
        draw: u64,
    },
    /// The machine has stopped, and has lost its disk.
    LostDisk,
    /// The time has passed that an earlier [`SystemOutput`] has asked for.
    Timer,
    /// A message has arrived while the node is down.
    Message {
        /// The sender of the message.
        from: NodeId,
        /// The message.
        message: Message,
    },
}

impl<Message> SystemInput<Message> {
    /// Converts the input's message into another form.
    pub fn map<Other>(self, convert: impl FnOnce(Message) -> Other) -> SystemInput<Other> {
        match self {
            Self::ProcessCrash => SystemInput::ProcessCrash,
            Self::PowerFailure => SystemInput::PowerFailure,
            Self::TornWrite { draw } => SystemInput::TornWrite { draw },
            Self::Timer => SystemInput::Timer,
            Self::LostDisk => SystemInput::LostDisk,
            Self::Message { from, message } => SystemInput::Message { from, message: convert(message) },
        }
    }
}

/// What the operating system does in return.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SystemOutput<Message> {
    /// What the operating system sends, such as the messages that close and refuse connections.
    pub messages: Vec<(NodeId, Message)>,
    /// The time after which the operating system gets [`SystemInput::Timer`], if the node is still down. Earlier timers stay set.
    pub timer: Option<Duration>,
}

impl<Message> SystemOutput<Message> {
    /// Makes an output with these messages and this timer.
    #[must_use]
    pub const fn new(messages: Vec<(NodeId, Message)>, timer: Option<Duration>) -> Self {
        Self { messages, timer }
    }
}

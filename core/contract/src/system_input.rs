//! What happens to the operating system of a node that is down.

use crate::NodeId;

/// An input of [`Protocol::step_operating_system`](crate::Protocol::step_operating_system).
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum SystemInput<Message> {
    /// The node's process has ended, and its machine still runs.
    ProcessCrash,
    /// The machine has lost its power, and with it all that was not synced.
    PowerFailure,
    /// The same in the middle of a write.
    TornWrite {
        /// Random bits that decide which part of the unsynced data survives.
        draw: u64,
    },
    /// The machine has stopped, and has lost its disk.
    LostDisk,
    /// A message has arrived while the node is down.
    Message {
        /// Its sender.
        from: NodeId,
        /// The message.
        message: Message,
    },
}

impl<Message> SystemInput<Message> {
    /// The same input with another form of its message.
    pub fn map<Other>(self, convert: impl FnOnce(Message) -> Other) -> SystemInput<Other> {
        match self {
            Self::ProcessCrash => SystemInput::ProcessCrash,
            Self::PowerFailure => SystemInput::PowerFailure,
            Self::TornWrite { draw } => SystemInput::TornWrite { draw },
            Self::LostDisk => SystemInput::LostDisk,
            Self::Message { from, message } => SystemInput::Message { from, message: convert(message) },
        }
    }
}

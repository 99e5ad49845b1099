//! All that the glue of a library needs: write `use seedbed::library::*`.

mod commands;
mod data;
mod description;
pub(crate) mod io;
mod mix;
mod outcomes;

use std::fmt::Debug;

pub use commands::{Command, Reply};
pub use data::Data;
pub use description::Description;
pub(crate) use io::{Entropy, Shown};
pub use io::{Io, Timer};
pub(crate) use mix::Mix;
use seedbed_contract::settings::Setting;
pub use seedbed_contract::{Check, CommandId, Duration, FaultKind, NodeId, Time, ready};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// One life of one node of code that was not written for Seedbed.
///
/// Seedbed never looks into the value. It knows the node by the list of its inputs, and copies it by giving these inputs to a new
/// value. So a step must depend on nothing but the earlier steps, its event and its [`Io`].
///
/// # Example
/// A register on one node:
///
/// ```
/// use seedbed_library::library::*;
///
/// struct Register(Option<u64>);
///
/// impl Library for Register {
///     type Settings = ();
///     const DESCRIPTION: Description = Description::new("a register").checks(&[ready::LINEARIZABLE]);
///
///     fn start(_: &(), log: Vec<Vec<u8>>, _: &mut Io) -> Self {
///         Self(log.last().and_then(|record| decode(record)))
///     }
///
///     fn step(&mut self, event: Event, io: &mut Io) {
///         match event {
///             Event::Command { id, command: Command::Write { value, .. } } => {
///                 self.0 = Some(value);
///                 io.persist(encode(&value));
///                 io.reply(id, Reply::Done);
///             }
///             Event::Command { id, command: Command::Read { .. } } => io.reply(id, Reply::Value(self.0)),
///             Event::Command { id, .. } => io.reply_now(id, Reply::Failed),
///             Event::Message { .. } | Event::Timer { .. } | Event::Link { .. } => {}
///         }
///     }
/// }
/// ```
pub trait Library: Sized + 'static {
    /// The parameters that a scenario sets in `[params]`. Declare them with [`settings!`](crate::settings!), or use `()`.
    type Settings: Setting + Send + Sync + 'static;
    /// Its roles, its checks, and the faults that it tolerates.
    const DESCRIPTION: Description;

    /// Begins a life. `log` has the records that have survived the earlier lives, oldest first.
    fn start(settings: &Self::Settings, log: Vec<Vec<u8>>, io: &mut Io) -> Self;

    /// Handles one event.
    fn step(&mut self, event: Event, io: &mut Io);

    /// A message in words, for logs and the incident page. The first word is its kind, which `[[message]]` can name. For a type
    /// with serde, [`describe`] does it.
    fn describe_message(bytes: &[u8]) -> String {
        format!("Bytes {}", bytes.escape_ascii())
    }

    /// The same for a record. The hunt aims its crashes at each kind of record.
    fn describe_record(bytes: &[u8]) -> String {
        format!("Bytes {}", bytes.escape_ascii())
    }
}

/// What happens to a node after its start. A full disk halts the node, so it is not an event.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub enum Event {
    /// A message has arrived.
    Message {
        /// Its sender.
        from: NodeId,
        /// Its content.
        bytes: Vec<u8>,
    },
    /// A [`Timer`] has fired.
    Timer {
        /// Its name.
        name: &'static str,
        /// Its number, or 0 if it has none.
        number: u64,
    },
    /// A client has sent a command.
    Command {
        /// The number of the command, for [`Io::reply`].
        id: CommandId,
        /// The command.
        command: Command,
    },
    /// A connection has come up or gone down. Simulated nodes hear of it only with `network.hints`.
    Link {
        /// The node at the other end.
        peer: NodeId,
        /// Whether the connection has come up.
        up: bool,
    },
}

/// The bytes of a value, for a message or a record.
///
/// # Panics
/// If the value's `Serialize` fails.
#[track_caller]
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).expect("the value can be encoded")
}

/// The value of bytes from [`encode`]. `None` if they are not of this type.
#[must_use]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}

/// The `Debug` text of bytes from [`encode`].
#[must_use]
pub fn describe<T: DeserializeOwned + Debug>(bytes: &[u8]) -> String {
    decode::<T>(bytes)
        .map_or_else(|| format!("Unreadable {}", bytes.escape_ascii()), |value| format!("{value:?}"))
}

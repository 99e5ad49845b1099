//! What the command and an agent say to each other, over the standard streams of the launcher.
//!
//! The agent begins with a line of text that names its build. Only equal builds continue, so the format of the later frames is free to
//! change: a length of four bytes, and a value in postcard.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use seedbed_contract::{Life, NodeId};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::deploy::scenario_node::Start;

/// The start of the agent's first line. A login script may print other lines before it.
pub(super) const GREETING: &str = "seedbed agent of build ";
/// Each side gives up if the other is silent for this time.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The time between two pings.
pub(super) const PING_EVERY: Duration = Duration::from_millis(100);

/// The build of this program, which includes the version of its Python.
pub(super) fn build() -> String {
    seedbed_framework::commands::repeated::build().map_or_else(|| "unknown".into(), |hash| hash.to_string())
}

/// From the command to an agent.
#[derive(Deserialize, Serialize)]
pub(super) enum Order {
    /// Make a folder with these files, and a process for the node. The answer is [`Report::Prepared`].
    Prepare(Vec<(String, Vec<u8>)>),
    /// The answer is a [`Report::Pong`] with the same number.
    Ping(u64),
    /// Measure the disk, and the round trips to these nodes at these addresses.
    Measure(Vec<(NodeId, String)>),
    /// Begin a life of the node.
    Start(Start),
    /// The answer is [`Report::Signalled`].
    Signal(Signal),
    /// Kill the node, and send its recordings. The last answer is [`Report::Finished`].
    Finish,
}

#[derive(Clone, Copy, Deserialize, Serialize)]
pub(super) enum Signal {
    Kill,
    Pause,
    Resume,
}

/// From an agent to the command. `wall` is the wall clock of its machine, in nanoseconds.
#[derive(Deserialize, Serialize)]
pub(super) enum Report {
    Alive,
    /// The node's process has read the scenario, and waits for its start.
    Prepared,
    Pong {
        number: u64,
        wall: u64,
    },
    Measured {
        round_trips: Vec<Duration>,
        sync: Duration,
    },
    Signalled {
        wall: u64,
    },
    /// A life has ended by itself.
    Ended(Life, Ending),
    /// The next part of the recording of a life.
    Recording(Life, Vec<u8>),
    Finished,
    /// The agent or its node cannot continue.
    Failed(String),
}

/// How the protocol has ended a life.
#[derive(Deserialize, Serialize)]
pub(super) enum Ending {
    Halted,
    Panicked(String),
}

pub(super) fn send(to: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let mut frame = postcard::serialize_with_flavor(value, vec![0; 4]).map_err(io::Error::other)?;
    let length = u32::try_from(frame.len() - 4).map_err(io::Error::other)?;
    frame[..4].copy_from_slice(&length.to_le_bytes());
    to.write_all(&frame)?;
    to.flush()
}

pub(super) fn receive<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<T> {
    let mut length = [0; 4];
    from.read_exact(&mut length)?;
    // The buffer grows only with the bytes that arrive, whatever the length says.
    let mut frame = Vec::new();
    from.take(u32::from_le_bytes(length).into()).read_to_end(&mut frame)?;
    postcard::from_bytes(&frame).map_err(io::Error::other)
}

/// A stream that notes when its last bytes have arrived. One large frame may take longer than [`SILENCE_MAX`].
pub(super) struct Watched<R> {
    pub(super) stream: R,
    pub(super) heard: LastHeard,
}

/// Clones share the time.
#[derive(Clone)]
pub(super) struct LastHeard(Arc<Mutex<Instant>>);

impl LastHeard {
    pub(super) fn now() -> Self {
        Self(Arc::new(Instant::now().into()))
    }

    pub(super) fn silence(&self) -> Duration {
        self.0.lock().map_or(Duration::MAX, |heard| heard.elapsed())
    }
}

impl<R: Read> Read for Watched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.stream.read(buffer)?;
        if let Ok(mut heard) = self.heard.0.lock() {
            *heard = Instant::now();
        }
        Ok(length)
    }
}

//! Recordings: every input of a node, and the fingerprint of what it did, so that its lives can be lived again.
//!
//! Steps are pure and draws are addressed, so inputs, clocks and the run key of a life are enough to repeat it exactly.
//! Each life has a file of its own, `node-K.life-L.rec`, readable by its owner alone, for it holds the run key:
//!
//! ```text
//! "seedrec1" | entry ...          an entry: length u32 | CRC-32C u32 | postcard of an `Entry`
//! ```
//! Integers are little-endian; length and checksum speak of what follows them. The first entry tells [`About`] the
//! life. A step writes two: its input before it is handled, so that the last input before a crash is there, and the
//! fingerprint of its effects. A torn or damaged entry is the end of a recording.
//!
//! A node writes to the file once for all steps of a turn. `host_harness` in `benches/` measures what that costs.

pub mod bound;
mod cluster;
mod effects;
mod encode;
pub mod entry;
mod matching;
mod reader;
mod recorder;
mod replay;
pub mod timeline;

pub use cluster::Recordings;
pub use entry::About;
pub use matching::{Matched, Messages};
pub use reader::{RecordingError, about, lives, nodes};
pub use recorder::{Meter, Recorder};
pub use replay::{Difference, ReplayReport, Verdict, replay};
pub use timeline::{Recorded, Step, Timeline};

//! Writes a recording while its node runs.

use std::collections::VecDeque;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use seedbed_contract::{EffectOf, InputOf, Life as LifeNumber, NodeId, Protocol, Time};
use serde::Serialize;

use super::effects::digest;
use super::entry::{About, ENTRY_HEADER, Entry, Life, MAGIC, append_entry, path};
use crate::host::{Moment, Watch};

/// The bytes of the entry that ends a recording.
const LAST_ENTRY: usize = ENTRY_HEADER + 1;

/// Records one life of a node. It writes each step to its file before the step's messages leave, so a process that is killed
/// loses none that others have heard of. It does not sync the file.
#[derive(Debug)]
pub struct Recorder {
    about: About,
    file: File,
    meter: Meter,
    /// The entries that are not in the file yet.
    waiting: Vec<u8>,
    /// The version that all members read.
    version: u16,
    /// The true time of the last entry, in a simulation.
    time: Option<Time>,
    /// The greatest length of the file.
    pub(super) bytes_max: u64,
}

/// Tells how a recording fares.
#[derive(Clone, Debug, Default)]
pub struct Meter(Arc<(AtomicU64, OnceLock<Arc<io::Error>>)>);

impl Recorder {
    /// What may wait to be written, in bytes; a single step may have more.
    pub const WAITING_MAX: usize = 256 << 10;

    /// Makes the file for this life of a node, and the folder if need be. To be given to
    /// [`host::start`](crate::host::start).
    ///
    /// # Errors
    /// If the file is there already, or cannot be made.
    pub fn create(dir: &Path, node: NodeId, life: LifeNumber, about: About) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let file = path(dir, node, life);
        let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file)?;
        file.write_all(MAGIC)?;
        Ok(Self {
            about,
            file,
            meter: Meter::default(),
            waiting: Vec::new(),
            version: 0,
            time: None,
            bytes_max: u64::MAX,
        })
    }

    /// Tells how the recording fares; it may outlive it.
    #[must_use]
    pub fn meter(&self) -> Meter {
        self.meter.clone()
    }

    /// Notes the true time of what follows, which only a simulator knows.
    pub fn at(&mut self, time: Time) {
        if self.time.replace(time) != Some(time) {
            self.record(&Entry::<()>::At { time });
        }
    }

    fn record(&mut self, entry: &Entry<impl Serialize>) {
        if self.has_ended() {
            return;
        }
        if let Err(error) = self.append(entry) {
            self.write();
            self.meter.fail(error);
            // It may have held the whole log of the node.
            self.waiting = Vec::new();
        }
    }

    fn has_ended(&self) -> bool {
        self.meter.0.1.get().is_some()
    }

    fn append(&mut self, entry: &Entry<impl Serialize>) -> io::Result<()> {
        let start = self.waiting.len();
        append_entry(entry, &mut self.waiting)?;
        let length = self.meter.bytes() + (MAGIC.len() + self.waiting.len() + LAST_ENTRY) as u64;
        // No reader opens a file without its first entry, and the last one has its room.
        if length <= self.bytes_max || matches!(entry, Entry::Life(_) | Entry::Down) {
            return Ok(());
        }
        self.waiting.truncate(start);
        append_entry(&Entry::<()>::Full, &mut self.waiting)?;
        Err(io::Error::other("it has filled its share of `record_max`"))
    }

    fn write(&mut self) {
        if !self.waiting.is_empty() && self.meter.error().is_none() {
            match self.file.write_all(&self.waiting) {
                Ok(()) => _ = self.meter.0.0.fetch_add(self.waiting.len() as u64, Ordering::Relaxed),
                Err(error) => self.meter.fail(error),
            }
        }
        self.waiting.clear();
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        // With the input that made the node panic, if it did.
        self.write();
    }
}

impl<P: Protocol> Watch<P> for Recorder {
    fn up(&mut self, node: NodeId, life: LifeNumber, key: &[u8; 32]) {
        self.version = P::VERSION;
        let (about, program) = (self.about.clone(), env!("CARGO_PKG_VERSION").into());
        let life = Life { about, version: P::VERSION, program, node, life, key: *key };
        self.record(&Entry::<()>::Life(life));
        self.write();
    }

    fn input(&mut self, moment: Moment, input: &InputOf<P>) {
        let Moment { step: seq, now, wall, version, .. } = moment;
        if version != self.version {
            self.version = version;
            self.record(&Entry::<()>::Speaks { version });
        }
        self.record(&match moment.origin {
            Some((life, ordinal)) => Entry::Received { seq, now, wall, life, ordinal, input },
            None => Entry::Step { seq, now, wall, input },
        });
    }

    fn stepped(&mut self, moment: Moment, _: &P, effects: &VecDeque<EffectOf<P>>) {
        if self.has_ended() {
            return;
        }
        let digest = digest::<P>(effects, &mut self.waiting);
        self.record(&Entry::<()>::Effects { seq: moment.step, digest });
        if self.waiting.len() >= Self::WAITING_MAX {
            self.write();
        }
    }

    fn flush(&mut self) {
        self.write();
    }

    fn durable(&mut self, seq: u64) {
        self.record(&Entry::<()>::Durable { seq });
    }

    fn down(&mut self, _: NodeId, _: LifeNumber) {
        // After a panic there is a step without effects, and nobody who could say that this was all.
        if !std::thread::panicking() {
            self.record(&Entry::<()>::Down);
        }
    }
}

impl Meter {
    /// Bytes recorded so far.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.0.0.load(Ordering::Relaxed)
    }

    /// Why the recording ended too soon, if it did. The node continues.
    #[must_use]
    pub fn error(&self) -> Option<Arc<io::Error>> {
        self.0.1.get().cloned()
    }

    fn fail(&self, error: io::Error) {
        self.0.1.get_or_init(|| Arc::new(error));
    }
}

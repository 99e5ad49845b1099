//! The data of each node in a world: one or two cache lines that every event needs, and the rest stored
//! apart.

use std::collections::VecDeque;

use seedbed_contract::{EffectOf, Keys, Life, NodeId, Protocol};

use crate::clock::{Clock, Origin};
use crate::cpu::Cpu;
use crate::disk::{Disk, GatedEffect, GatedTimer};
use crate::timers::Timers;
use crate::world::Event;

/// The data of a node that every event needs.
#[derive(Clone)]
#[repr(align(64))]
pub(crate) struct Slot<P: Protocol> {
    pub(crate) state: P,
    pub(crate) timers: Timers<P::Timer>,
    /// Steps taken in this life.
    pub(crate) steps: u64,
    /// The origin of the node's steady clock in this life.
    pub(crate) origin: Origin,
    /// The number of the life, at most [`LIVES_MAX`].
    pub(crate) life: u16,
    pub(crate) is_up: bool,
    /// True if the node has a [`Rare`].
    pub(crate) is_rare: bool,
}

/// The largest number of a life. A node does not start again after it, because messages carry the life in 16
/// bits.
pub(crate) const LIVES_MAX: u16 = u16::MAX;

impl<P: Protocol> Slot<P> {
    /// The slot of a node that has not started yet.
    pub(crate) fn new(state: P, keys: &Keys, node: NodeId) -> Self {
        let origin = Origin::new(keys, node, 0);
        Self { state, timers: Timers::default(), steps: 0, origin, life: 0, is_up: false, is_rare: false }
    }

    pub(crate) const fn life(&self) -> Life {
        Life(self.life as u32)
    }

    /// Returns true if the node has ever started.
    pub(crate) const fn has_lived(&self) -> bool {
        self.life > 0 || self.steps > 0
    }
}

/// The data that only some nodes have.
#[derive(Clone)]
pub(crate) struct Rare<P: Protocol> {
    pub(crate) clock: Option<Clock>,
    pub(crate) disk: Option<Disk<P::Record>>,
    /// The effects that wait for the disk.
    pub(crate) gated: VecDeque<GatedEffect<P>>,
    /// The timers that wait for the disk.
    pub(crate) gated_timers: VecDeque<GatedTimer<P::Timer>>,
    /// The inputs that came while the node could not handle them.
    pub(crate) inbox: VecDeque<Event<P>>,
    pub(crate) held: HoldReasons,
    /// When its latest pause began.
    pub(crate) paused_at: u64,
    /// The length of all pauses from which it has resumed.
    pub(crate) paused_for: u64,
    /// The effects of the step that is still being computed.
    pub(crate) computed: VecDeque<EffectOf<P>>,
    /// The time at which that step ends.
    pub(crate) computed_at: u64,
    /// The CPU that runs the jobs of this life. `None` before the first job.
    pub(crate) cpu: Option<Box<Cpu<P::Job>>>,
}

/// The reasons why a node handles no inputs at the moment.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct HoldReasons {
    /// A fault paused it.
    pub(crate) paused: bool,
    /// It waits for its blocking disk.
    pub(crate) syncing: bool,
    /// Its last step is still being computed.
    pub(crate) computing: bool,
    /// The disk refused a record, and the node must learn this first.
    pub(crate) refused: bool,
}

impl HoldReasons {
    pub(crate) const fn any(self) -> bool {
        self.paused || self.syncing || self.computing || self.refused
    }
}

impl<P: Protocol> Default for Rare<P> {
    fn default() -> Self {
        Self {
            clock: None,
            disk: None,
            gated: VecDeque::new(),
            gated_timers: VecDeque::new(),
            inbox: VecDeque::new(),
            held: HoldReasons::default(),
            computed: VecDeque::new(),
            computed_at: 0,
            paused_at: 0,
            paused_for: 0,
            cpu: None,
        }
    }
}

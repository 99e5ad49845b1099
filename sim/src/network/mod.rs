//! The simulated network: the links between nodes, and the faults of links.

mod access;
mod cuts;
mod label;
mod link;
mod meter;
mod retransmission;
mod scripted;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedbed_contract::{Duration, Lane, NodeId, Overlay, Roll, Time};
use serde::{Deserialize, Serialize};

pub use access::{Access, Sharing};
pub(crate) use access::{Fair, StreamFlow, Ticket, Transfer, Transfers};
pub use cuts::{Disturbance, NodeSet};
pub use label::{Labelled, label_of, labelled};
pub use link::{Burst, Link, Passage, Reorder};
pub use meter::{Meter, Volume};
pub use scripted::{MessageRule, names};

use crate::class::Classes;
use crate::distribution::Distribution;
use crate::fault::Schedule;
use crate::topology::Matrix;
use crate::watch::Drop;
use cuts::Disturbances;
use link::LinkState;

/// A probability of loss of 1.
#[doc(hidden)]
pub const TOTAL_LOSS: u64 = u64::MAX;

/// The time that a message from a node to itself takes, in nanoseconds: 1 us.
const LOOPBACK: u64 = 1_000;

/// The links of a world. They are the same for all pairs of nodes, or depend on the regions of the nodes.
/// Single links can differ.
#[derive(Clone, Debug)]
pub struct Network {
    links: Arc<[Link]>,
    /// A copy of the only link, if all pairs of nodes have the same one and there is no map. It saves each message the search.
    only_link: Option<Link>,
    regions: Option<Arc<Regions>>,
    places: Option<Arc<Places>>,
    exceptions: Arc<BTreeMap<(NodeId, NodeId), u32>>,
    is_simple: bool,
    overhead: Option<Arc<Distribution>>,
    access: Access,
    classes: Arc<Classes>,
    /// The number of nodes, once there are twins. A higher number is that of a twin.
    twins_from: u32,
    overlay: Option<Arc<Overlay>>,
    meter: Option<Box<Meter>>,
    disturbances: Disturbances,
    scripted: scripted::Scripted,
    states: BTreeMap<(NodeId, NodeId), LinkState>,
    is_retransmitting: bool,
    /// Empty unless it retransmits.
    connections: BTreeMap<(NodeId, NodeId, Lane), retransmission::Connection>,
    /// The sender, receiver and arrival of messages whose connections were closed before their retransmission.
    abandoned: BTreeSet<(NodeId, NodeId, u64)>,
    /// When all faults will end, as far as is known.
    pub(crate) heals_at: u64,
}

/// The region of each node, and the links between regions.
#[derive(Clone, Debug, Eq, PartialEq)]
struct Regions {
    names: Vec<String>,
    of: Vec<u16>,
    /// The index of the link from each region (row) to each region (column), row by row.
    table: Vec<u32>,
}

/// The place of each node on a map, whose latencies add to those of the usual link.
#[derive(Debug)]
struct Places {
    matrix: Arc<Matrix>,
    /// The region of each node, as an index into the matrix.
    of: Vec<u16>,
    /// The latency where the matrix has zero.
    local: Duration,
}

/// The way in which a message will arrive, decided when it is sent.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Fate {
    /// The time that the message takes, in nanoseconds.
    pub delay: u64,
    /// True if the message will arrive damaged.
    pub is_damaged: bool,
    /// The time after which the message will arrive a second time, in nanoseconds. `None` if it arrives only
    /// once.
    pub again: Option<u64>,
}

impl Network {
    /// Makes a network with the same link between all pairs of nodes.
    #[must_use]
    pub fn uniform(link: Link) -> Self {
        Self {
            is_simple: link.is_simple(),
            only_link: Some(link.clone()),
            links: Arc::new([link]),
            regions: None,
            places: None,
            exceptions: Arc::default(),
            overhead: None,
            access: Access::UNLIMITED,
            classes: Arc::default(),
            twins_from: u32::MAX,
            overlay: None,
            meter: None,
            disturbances: Disturbances::default(),
            states: BTreeMap::new(),
            scripted: Default::default(),
            is_retransmitting: false,
            connections: BTreeMap::new(),
            abandoned: BTreeSet::new(),
            heals_at: u64::MAX,
        }
    }

    /// Makes a network with regions. `names` are the names of the regions, and `of` has the region of each
    /// node, as an index into `names`. `links` has the link from each region (row) to each region (column),
    /// row by row.
    ///
    /// # Panics
    /// If there is not exactly one link for each pair of regions, or `of` has a region that does not exist.
    #[must_use]
    pub fn regions(names: Vec<String>, of: Vec<u16>, links: Vec<Link>) -> Self {
        let count = names.len();
        assert!(count * count == links.len() && of.iter().all(|&region| usize::from(region) < count));
        let table = (0..links.len() as u32).collect();
        Self {
            is_simple: links.iter().all(Link::is_simple),
            only_link: None,
            links: links.into(),
            regions: Some(Arc::new(Regions { names, of, table })),
            places: None,
            exceptions: Arc::default(),
            overhead: None,
            access: Access::UNLIMITED,
            classes: Arc::default(),
            twins_from: u32::MAX,
            overlay: None,
            meter: None,
            disturbances: Disturbances::default(),
            states: BTreeMap::new(),
            scripted: Default::default(),
            is_retransmitting: false,
            connections: BTreeMap::new(),
            abandoned: BTreeSet::new(),
            heals_at: u64::MAX,
        }
    }

    /// Makes a network in which a message takes the latency of `matrix` between the regions of its ends, or `local` where
    /// that is zero, and then passes `link`. `of` has the region of each node. Many networks can share one matrix.
    ///
    /// # Panics
    /// If `of` has a region that does not exist.
    #[must_use]
    pub fn on_map(matrix: Arc<Matrix>, of: Vec<u16>, local: Duration, link: Link) -> Self {
        assert!(of.iter().all(|&region| usize::from(region) < matrix.regions.len()));
        Self { places: Some(Arc::new(Places { matrix, of, local })), only_link: None, ..Self::uniform(link) }
    }

    /// Adds a delay to every message, for the time that machines need to send a message and to start its
    /// receiver.
    #[must_use]
    pub fn with_overhead(mut self, overhead: Distribution) -> Self {
        self.overhead = Some(Arc::new(overhead));
        self
    }

    /// Limits the bandwidth of each node. Only a [`World`](crate::World) follows this: [`send`](Self::send) decides about the
    /// link that a message takes afterwards.
    #[must_use]
    pub fn with_access(mut self, access: Access) -> Self {
        self.access = access;
        self.is_simple &= self.access().is_none();
        self
    }

    /// The bandwidth of the nodes whose class sets none. `None` if no node has a limit.
    #[must_use]
    pub fn access(&self) -> Option<Access> {
        let mut of_classes = self.classes.all().iter().map(|class| class.uplink.or(class.downlink));
        let is_limited =
            self.access.uplink.or(self.access.downlink).is_some() || of_classes.any(|rate| rate.is_some());
        is_limited.then_some(self.access)
    }

    /// The bandwidth of one node.
    #[must_use]
    pub fn access_of(&self, node: NodeId) -> Access {
        let Some(class) = self.classes.of(node) else { return self.access };
        let (uplink, downlink) =
            (class.uplink.or(self.access.uplink), class.downlink.or(self.access.downlink));
        Access { uplink, downlink, ..self.access }
    }

    /// Puts nodes into classes.
    #[must_use]
    pub fn with_classes(mut self, classes: Arc<Classes>) -> Self {
        self.classes = classes;
        self.is_simple &= self.access().is_none();
        self
    }

    /// The classes of the nodes.
    #[must_use]
    pub fn classes(&self) -> &Classes {
        &self.classes
    }

    /// Lets the links send lost messages again.
    #[doc(hidden)]
    pub const fn begin_to_retransmit(&mut self) {
        self.is_retransmitting = true;
        self.forgo_fast_path();
    }

    /// For another engine than the simulator: notes the end of a fault of links that has just begun, and that of all faults.
    #[doc(hidden)]
    pub fn plan_end_of_fault(&mut self, number: u64, faults: &Schedule, healing: Time) {
        self.heals_at = healing.0;
        self.plan_end(number, faults);
    }

    /// Notes when a fault of links will end, if that matters.
    pub(crate) fn plan_end(&mut self, number: u64, faults: &Schedule) {
        if self.is_retransmitting {
            self.disturbances.plan_end(number, faults.end_of_disturbance(number).0);
        }
    }

    /// From now on, each message needs a closer look.
    pub(crate) const fn forgo_fast_path(&mut self) {
        self.is_simple = false;
    }

    /// Gives a twin the links of its node, with their present faults.
    pub(crate) fn add_twin(&mut self, node: NodeId, twin: NodeId) {
        self.twins_from = twin.0 - node.0;
        self.disturbances.extend_to(node, twin);
    }

    /// The node itself, or the node whose twin it is.
    #[inline]
    pub(crate) const fn identity(&self, node: NodeId) -> NodeId {
        if node.0 < self.twins_from { node } else { NodeId(node.0 - self.twins_from) }
    }

    /// Gives nodes their neighbours. They can still send to any node.
    #[must_use]
    pub fn with_overlay(self, overlay: Arc<Overlay>) -> Self {
        Self { overlay: Some(overlay), ..self }
    }

    /// The neighbours of nodes, if they have any.
    #[inline(always)]
    #[must_use]
    pub fn overlay(&self) -> Option<&Overlay> {
        self.overlay.as_deref()
    }

    /// Lets a world count its messages in this meter, which must be one for all its nodes. That changes no event.
    #[must_use]
    pub fn with_meter(self, meter: Meter) -> Self {
        Self { meter: Some(Box::new(meter)), is_simple: false, ..self }
    }

    /// What has been counted, if the network has a meter.
    #[must_use]
    pub fn meter(&self) -> Option<&Meter> {
        self.meter.as_deref()
    }

    pub(crate) fn meter_mut(&mut self) -> Option<&mut Meter> {
        self.meter.as_deref_mut()
    }

    /// Replaces the links between these pairs of nodes, from the first to the second node, by copies of
    /// `link`. Many links of the same kind are cheap, but each call adds a kind.
    #[must_use]
    pub fn with_exceptions(mut self, ends: impl IntoIterator<Item = (NodeId, NodeId)>, link: Link) -> Self {
        self.is_simple &= link.is_simple();
        let mut links = self.links.to_vec();
        let index = links.len() as u32;
        Arc::make_mut(&mut self.exceptions).extend(ends.into_iter().map(|ends| (ends, index)));
        links.push(link);
        (self.links, self.only_link) = (links.into(), None);
        self
    }

    /// The name of a node's region. Empty if there are no regions.
    #[must_use]
    pub fn region(&self, node: NodeId) -> &str {
        if let Some(places) = &self.places {
            let region = places.of.get(node.0 as usize);
            return region.map_or("", |region| &places.matrix.regions[usize::from(*region)]);
        }
        self.regions
            .as_ref()
            .and_then(|regions| regions.names.get(usize::from(*regions.of.get(node.0 as usize)?)))
            .map_or("", String::as_str)
    }

    #[inline(always)]
    fn link_index(&self, from: NodeId, to: NodeId) -> usize {
        if self.links.len() == 1 {
            return 0;
        }
        if !self.exceptions.is_empty()
            && let Some(&index) = self.exceptions.get(&(from, to))
        {
            return index as usize;
        }
        match &self.regions {
            None => 0,
            Some(regions) => {
                let (from, to) = (regions.of[from.0 as usize], regions.of[to.0 as usize]);
                regions.table[usize::from(from) * regions.names.len() + usize::from(to)] as usize
            }
        }
    }

    /// The latency that the [map](Self::on_map) adds to the link from one node to another. Links that were replaced have
    /// none.
    #[inline(always)]
    #[must_use]
    pub fn map_latency(&self, from: NodeId, to: NodeId) -> Duration {
        match &self.places {
            Some(places) if self.link_index(from, to) == 0 => {
                let (from, to) = (places.of[from.0 as usize], places.of[to.0 as usize]);
                let latency = places.matrix.between(from.into(), to.into());
                if latency.is_zero() { places.local } else { latency }
            }
            _ => Duration::ZERO,
        }
    }

    /// The link from one node to another, without the [latency of a map](Self::map_latency).
    #[inline]
    #[must_use]
    pub fn link(&self, from: NodeId, to: NodeId) -> &Link {
        &self.links[self.link_index(from, to)]
    }

    /// Returns true if the size of messages matters, for a bandwidth or for the meter.
    pub(crate) fn measures_size(&self, from: NodeId, to: NodeId) -> bool {
        let from = self.identity(from);
        !self.is_simple
            && (self.meter.is_some()
                || self.needs_access(from, to)
                || self.link(from, to).bandwidth.is_some())
    }

    /// Returns true if a message must wait for the uplink of its sender, or for the downlink of its receiver.
    pub(crate) fn needs_access(&self, from: NodeId, to: NodeId) -> bool {
        from != to && (self.access_of(from).uplink.is_some() || self.access_of(to).downlink.is_some())
    }

    /// The time that a message with the first random draw `draw` takes, or `None` if it gets lost. Only for
    /// networks that [have a fast path](Self::has_fast_path); [`send`](Self::send) works for all.
    #[inline(always)]
    pub(crate) fn fast_path(&self, roll: &Roll, draw: u64, from: NodeId, to: NodeId) -> Option<u64> {
        if from == to {
            return Some(LOOPBACK);
        }
        // A closure would not be inlined here, which slows every message down.
        let (link, on_map) = match &self.only_link {
            Some(link) => (link, Duration::ZERO),
            None => (self.link(from, to), self.map_latency(from, to)),
        };
        if link.loss != 0 && roll.next(draw) < link.loss {
            return None;
        }
        Some(link.latency.draw(draw) + on_map.as_nanos())
    }

    /// Returns true if links have only latency and independent loss, and no fault.
    #[inline(always)]
    pub(crate) fn has_fast_path(&self) -> bool {
        self.is_simple && self.overhead.is_none() && self.disturbances.is_empty()
    }

    /// Sends a message whose first random draw is `draw`, and decides how it will arrive. Messages of a node
    /// to itself use no link, and always arrive.
    ///
    /// # Errors
    /// The reason why the message will not arrive.
    pub fn send(&mut self, roll: &Roll, draw: u64, passage: Passage) -> Result<Fate, Drop> {
        if passage.from == passage.to {
            return Ok(Fate { delay: LOOPBACK, is_damaged: false, again: None });
        }
        let retransmits = self.retransmits(passage.from, passage.to);
        let (extra, is_lost_by_fault) = match self.disturbances.pass(roll, draw, passage.from, passage.to) {
            Err(Drop::Lost) if retransmits => (self.disturbances.delay(passage.from, passage.to), true),
            passed => (passed?, false),
        };
        let (from, to) = (self.identity(passage.from), self.identity(passage.to));
        let extra = extra.saturating_add(self.delay_beside_link(roll, draw, from, to));
        let index = self.link_index(from, to);
        let link = &self.links[index];
        let state = link.has_state().then(|| self.states.entry((passage.from, passage.to)).or_default());
        let fate = match link.pass(roll, draw, extra, passage, state, retransmits)? {
            (fate, is_lost) if retransmits => {
                self.retransmit(roll, draw, &passage, fate, is_lost || is_lost_by_fault)?
            }
            (_, true) => return Err(Drop::Lost),
            (fate, false) => fate,
        };
        self.scripted.change(&passage, fate)
    }

    /// The time that a client at one node needs to reach another one, or `None` if its message is lost. It takes no bandwidth, and
    /// changes the fate of no other message.
    #[doc(hidden)]
    #[must_use]
    pub fn client_delay(
        &self,
        roll: &Roll,
        draw: u64,
        [from, to]: [NodeId; 2],
        now: Time,
    ) -> Option<Duration> {
        self.client_way(roll, draw, from, to, now.0).map(Duration::from_nanos)
    }

    fn client_way(&self, roll: &Roll, draw: u64, from: NodeId, to: NodeId, at: u64) -> Option<u64> {
        let hold = self.link(self.identity(from), self.identity(to)).hold(roll, roll.next(roll.next(draw)));
        let latency = self.latency(roll, draw, from, to).saturating_add(hold);
        if !self.carries_messages(from, to) {
            None
        } else if self.gets_through(roll.next(draw), from, to, at) {
            Some(latency)
        } else if self.is_retransmitting {
            Some(latency.saturating_add(self.time_to_retransmit(roll, draw, [from, to], at, None)?))
        } else {
            None
        }
    }

    /// The time on the way between two different nodes, without any waiting.
    fn latency(&self, roll: &Roll, draw: u64, from: NodeId, to: NodeId) -> u64 {
        let slowness = self.disturbances.delay(from, to);
        let (from, to) = (self.identity(from), self.identity(to));
        let of_link = self.link(from, to).latency.draw(draw);
        of_link.saturating_add(self.delay_beside_link(roll, draw, from, to)).saturating_add(slowness)
    }

    /// The mean time that a short message takes from one node to another, without faults.
    #[doc(hidden)]
    #[must_use]
    pub fn mean_latency(&self, from: NodeId, to: NodeId) -> Duration {
        if from == to {
            return Duration::ZERO;
        }
        let overhead = self.overhead.as_ref().map_or(Duration::ZERO, |overhead| overhead.mean());
        self.link(from, to).latency.mean() + self.map_latency(from, to) + overhead
    }

    /// See `View::chance_of_drop`.
    #[doc(hidden)]
    pub fn chance_of_drop(&self, from: NodeId, to: NodeId) -> f64 {
        let (from, to) = (self.identity(from), self.identity(to));
        if self.is_retransmitting || !self.carries_messages(from, to) {
            0.0
        } else {
            1.0 - self.delivery(from, to)
        }
    }

    /// The latency of the map and the overhead, in nanoseconds.
    #[inline]
    fn delay_beside_link(&self, roll: &Roll, draw: u64, from: NodeId, to: NodeId) -> u64 {
        // Links continue with the draws after `draw`.
        let overhead = self.overhead.as_ref().map_or(0, |overhead| overhead.draw(roll.next(!draw)));
        overhead.saturating_add(self.map_latency(from, to).as_nanos())
    }

    /// Decides when the last bit of a stream arrives. Only a [rule](Self::script) can lose it.
    pub(crate) fn send_last_bit(&mut self, roll: &Roll, draw: u64, passage: &Passage) -> Result<Fate, Drop> {
        let (from, to) = (self.identity(passage.from), passage.to);
        let parts = [
            self.link(from, to).latency.draw(draw),
            self.link(from, to).hold(roll, roll.next(draw)),
            self.delay_beside_link(roll, draw, from, to),
            self.disturbances.delay(from, to),
        ];
        let delay = if from == to { LOOPBACK } else { parts.into_iter().fold(0, u64::saturating_add) };
        self.scripted.change(passage, Fate { delay, is_damaged: false, again: None })
    }

    /// The share of all messages from one node to another that arrive intact, in the long run.
    pub(crate) fn delivery(&self, from: NodeId, to: NodeId) -> f64 {
        if from == to {
            1.0
        } else {
            self.link(from, to).delivery() * self.disturbances.delivery(from, to, 0)
        }
    }

    /// Returns true if no partition stops messages from one node to the other.
    #[inline]
    #[must_use]
    pub fn is_linked(&self, from: NodeId, to: NodeId) -> bool {
        self.disturbances.is_empty() || !self.disturbances.is_cut(from, to)
    }

    /// Returns true if the link is not cut, and neither it nor a fault loses all messages.
    #[doc(hidden)]
    pub fn carries_messages(&self, from: NodeId, to: NodeId) -> bool {
        let is_dead = self.link(self.identity(from), self.identity(to)).loss == TOTAL_LOSS;
        from == to || !(is_dead || self.disturbances.stops_all(from, to))
    }

    /// Whether some link loses all its messages without a fault.
    #[doc(hidden)]
    pub fn has_dead_links(&self) -> bool {
        self.links.iter().any(|link| link.loss == TOTAL_LOSS)
    }

    /// Begins a fault of all links from `from` to `to`. It lasts until you call [`heal`](Self::heal) with the
    /// same number.
    pub fn disturb(&mut self, number: u64, from: NodeSet, to: NodeSet, how: Disturbance) {
        self.disturbances.add(number, from, to, how);
    }

    /// Ends the fault with this number. Returns false if there is none.
    pub fn heal(&mut self, number: u64) -> bool {
        self.disturbances.remove(number)
    }

    /// Ends all faults of links.
    pub fn heal_all(&mut self) {
        self.disturbances = Disturbances::default();
        self.scripted.clear();
    }
}

/// Counts the messages of a run, and what became of them.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Traffic {
    /// The messages that nodes sent.
    pub sent: u64,
    /// The messages that nodes received.
    pub delivered: u64,
    /// The messages that the network lost.
    pub lost: u64,
    /// The messages that a partition stopped.
    pub cut: u64,
    /// The messages that were lost because the queue of a link was full.
    pub overflowed: u64,
    /// The messages that arrived damaged, so that the receiver refused them.
    pub damaged: u64,
    /// The messages whose receiver was down, or had too many inputs waiting.
    pub unheard: u64,
    /// The messages that the network duplicated.
    pub duplicated: u64,
}

impl Traffic {
    /// Counts a message that did not arrive, by its reason.
    pub fn count(&mut self, why: Drop) {
        *match why {
            Drop::Lost => &mut self.lost,
            Drop::Cut => &mut self.cut,
            Drop::Overflow => &mut self.overflowed,
            Drop::Damaged => &mut self.damaged,
            Drop::Down => &mut self.unheard,
        } += 1;
    }
}

impl Default for Network {
    /// Links with a latency of 1 ms between all nodes, and no faults.
    fn default() -> Self {
        let latency =
            Distribution::constant(Duration::from_millis(1)).expect("a millisecond is a usable constant");
        Self::uniform(Link::new(latency))
    }
}

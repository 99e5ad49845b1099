//! `[network]`: latency, loss and bandwidth, for all links, by regions, and for single links.

use seedbed_contract::Duration;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Node, Probability, Problem, Rate, Spanned, Table, Value};
use seedbed_sim::distribution::{DistributionSpec, Files};
use seedbed_sim::fault::Selector;
use seedbed_sim::network::{Access, Burst, Link, Reorder, Sharing};
use seedbed_sim::topology::MapKeys;

use super::distribution;

settings! {
    /// The network between the nodes.
    pub struct NetworkSpec {
        /// How long a message takes. With a `map`: the jitter in addition to the map's latency.
        pub latency: Option<Spanned<DistributionSpec>> = None;
        /// A file with the latency between regions: a matrix, a list of pairs, or a topology in GraphML or GML.
        pub map: Option<Spanned<String>> = None;
        /// How to read the map.
        pub keys: MapKeys, flat;
        /// The regions of the map to use, in this order. Default: all.
        pub regions: Vec<Spanned<String>> = Vec::new();
        /// How long a message takes within a region of the map, and at least between two places whose latency follows from
        /// a distance.
        pub local: Duration = Duration::from_micros(500);
        /// The probability that a message is lost.
        pub loss: Probability = Probability::NEVER;
        /// Loss in bursts (Gilbert-Elliott model).
        pub burst: Option<BurstSpec> = None;
        /// The probability that a message arrives twice.
        pub duplicate: Probability = Probability::NEVER;
        /// Delays some messages, so that others overtake them.
        pub reorder: Option<ReorderSpec> = None;
        /// The probability that a message is damaged on the way. The receiver refuses it.
        pub corrupt: Probability = Probability::NEVER;
        /// The bits per second of each link. The control lane takes precedence over the bulk lane.
        pub bandwidth: Option<Rate> = None, in Rate(1)..=Rate::MAX;
        /// The bytes that can wait for the bandwidth of a link. Further messages are lost.
        pub queue: Bytes = Bytes(16 << 20);
        /// The bits per second that each node can send, to all others together.
        pub uplink: Option<Rate> = None, in Rate(1)..=Rate::MAX;
        /// The bits per second that each node can receive, from all others together.
        pub downlink: Option<Rate> = None, in Rate(1)..=Rate::MAX;
        /// How messages share an uplink or a downlink.
        pub sharing: Sharing = Sharing::Fair;
        /// Whether runs count messages and bytes by node and by kind. They always do with an `uplink` or a `downlink`.
        pub traffic: bool = false;
        /// The time that the machines add to every message. `seedbed calibrate` measures it.
        pub overhead: Option<Spanned<DistributionSpec>> = None;
        /// Whether the messages of one lane keep their order, as over a connection.
        pub ordered: bool = false;
        /// The time after which nodes learn that another node has stopped or started, for up to 10,000 nodes.
        /// Default: they do not.
        pub hints: Option<Duration> = None;
        /// Links that differ from the others.
        pub link: Vec<Exception> = Vec::new(), in 0..=10_000;
        /// Whether a lost message is sent again, as over TCP. It then arrives a round trip plus 200 ms later, or sooner on a busy
        /// lane, and holds back the later messages of its lane. Each further loss of it doubles that wait. Default: true in an
        /// experiment with the scheduler, and else false.
        pub retransmit: Option<bool> = None;
    }
}

settings! {
    /// Loss in bursts: a link is good or bad, and may change at each message. It begins in its steady state.
    pub struct BurstSpec {
        /// The probability that a good link turns bad.
        pub begin: Probability;
        /// The probability that a bad link turns good.
        pub end: Probability;
        /// The probability that a message is lost on a good link.
        pub loss_good: Probability = Probability::NEVER;
        /// The probability that a message is lost on a bad link.
        pub loss_bad: Probability = Probability::ALWAYS;
    }
}

settings! {
    /// Messages held back.
    pub struct ReorderSpec {
        /// The probability that a message is held back.
        pub share: Probability;
        /// How long the message is held back.
        pub by: Spanned<DistributionSpec>;
    }
}

settings! {
    /// Links that differ from the others. Missing keys have the same values as for all links.
    pub struct Exception {
        /// The senders.
        pub from: Spanned<Selector>;
        /// The receivers.
        pub to: Spanned<Selector>;
        /// Whether the entry also applies to the opposite direction.
        pub both: bool = true;
        /// How long a message takes. It replaces the latency of a map, too.
        pub latency: Option<Spanned<DistributionSpec>> = None;
        /// The probability that a message is lost.
        pub loss: Option<Probability> = None;
        /// The bits per second of the link.
        pub bandwidth: Option<Rate> = None, in Rate(1)..=Rate::MAX;
        /// Loss in bursts, as in `[network.burst]`.
        pub burst: Option<BurstSpec> = None;
    }
}

impl Default for NetworkSpec {
    fn default() -> Self {
        settings::read(&Node::unwritten(Value::Table(Table::default()))).expect("no key is required")
    }
}

impl NetworkSpec {
    /// The latency of a network that has neither `latency` nor `map`.
    pub(crate) const LATENCY: Duration = Duration::from_millis(1);

    pub(crate) fn retransmits(&self) -> bool {
        self.retransmit == Some(true)
    }

    /// The bandwidth of each node, if it is limited.
    #[must_use]
    pub fn access(&self) -> Option<Access> {
        let (uplink, downlink) = (self.uplink.map(|rate| rate.0), self.downlink.map(|rate| rate.0));
        uplink.or(downlink).map(|_| Access { uplink, downlink, sharing: self.sharing })
    }

    /// Whether runs count messages and bytes by node and by kind.
    #[must_use]
    pub fn counts_traffic(&self) -> bool {
        self.traffic || self.access().is_some()
    }

    /// The link that all others are made from.
    ///
    /// # Errors
    /// If a file of samples cannot be read.
    pub fn link(&self, files: &dyn Files) -> Result<Link, Problem> {
        let built = |spec: &Spanned<DistributionSpec>| distribution(spec, files);
        let latency = match &self.latency {
            Some(latency) => super::latency(latency, files)?,
            None if self.map.is_some() => built(&DistributionSpec::constant(Duration::ZERO).into())?,
            None => built(&DistributionSpec::constant(Self::LATENCY).into())?,
        };
        let reorder = match &self.reorder {
            None => None,
            Some(reorder) => Some(Reorder { share: reorder.share.parts(), by: built(&reorder.by)? }),
        };
        Ok(Link {
            loss: self.loss.parts(),
            burst: self.burst.as_ref().map(BurstSpec::burst),
            duplicate: self.duplicate.parts(),
            reorder,
            corrupt: self.corrupt.parts(),
            bandwidth: self.bandwidth.map(|rate| rate.0),
            queue: self.queue.0,
            is_ordered: self.ordered,
            ..Link::new(latency)
        })
    }
}

impl BurstSpec {
    fn burst(&self) -> Burst {
        Burst {
            begin: self.begin.parts(),
            end: self.end.parts(),
            loss_good: self.loss_good.parts(),
            loss_bad: self.loss_bad.parts(),
        }
    }
}

impl Exception {
    /// This link as an exception to `usual`.
    ///
    /// # Errors
    /// If a file of samples cannot be read.
    pub fn link(&self, usual: &Link, files: &dyn Files) -> Result<Link, Problem> {
        let mut link = usual.clone();
        if let Some(latency) = &self.latency {
            link.latency = super::latency(latency, files)?;
        }
        if let Some(loss) = self.loss {
            link.loss = loss.parts();
        }
        if let Some(bandwidth) = self.bandwidth {
            link.bandwidth = Some(bandwidth.0);
        }
        if let Some(burst) = &self.burst {
            link.burst = Some(burst.burst());
        }
        Ok(link)
    }
}

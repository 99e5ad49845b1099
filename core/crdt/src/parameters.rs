//! The parameters of the replicas. They have the names, meanings and defaults of those of `documents`.
#![expect(missing_debug_implementations, reason = "they hold the user's type")]

use std::sync::Arc;

use seedbed_contract::settings::{Node, Problems, Setting, Shape, Table, Value};
use seedbed_contract::{Duration, NodeId, settings};

use crate::data_type::DataType;

settings! {
    /// How replicas gossip.
    pub struct Gossip {
        /// Mean time between two rounds, in which a replica exchanges all states with a random peer. Each pause is random, from half to
        /// one and a half times this.
        pub every: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(86_400);
        /// Number of peers that get a fresh state at once. Each of them sends it to as many in turn.
        pub push: u32 = 2, in 0..=64;
        /// Time that a fresh state waits, to be sent together with others.
        pub linger: Duration = Duration::from_millis(5), in Duration::ZERO..=Duration::from_secs(60);
    }
}

/// All of `[params]`.
#[derive(Clone, Default)]
pub struct Parameters {
    /// Those of the replica.
    pub gossip: Gossip,
    /// A type of another language, which has read its own parameters.
    pub guest: Option<Arc<dyn DataType>>,
    /// Those parameters, for reports and recordings.
    pub of_guest: Table,
}

impl Setting for Parameters {
    fn shape() -> Shape {
        Gossip::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        Some(Self { gossip: Gossip::read(node, problems)?, ..Self::default() })
    }

    fn write(&self) -> Option<Value> {
        let Value::Table(mut all) = self.gossip.write()? else { return None };
        self.of_guest
            .entries()
            .iter()
            .for_each(|entry| all.insert(&entry.key, entry.span, entry.node.clone()));
        Some(Value::Table(all))
    }
}

pub struct Config {
    pub(crate) gossip: Gossip,
    pub(crate) members: Arc<[NodeId]>,
    pub(crate) data_type: Arc<dyn DataType>,
}

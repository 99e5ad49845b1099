//! A node for tests of REST resources.

use std::sync::Arc;

use seedbed_contract::{NodeId, Subject};

use super::events::{EventLog, Observer};
use super::hosted_node::{About, HostedNode, typed_api};
use super::lanes::Lanes;
use super::resources::Resources;
use crate::Limits;
use crate::host::{self, Handle, Setup};
use crate::link::Config;
use crate::link::memory::Net;
use crate::store::memory::Memory;

impl HostedNode {
    /// Starts a node without peers that keeps its records in memory: for tests of its REST resources.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    pub fn alone<P: Subject>(config: P::Config, resources: Resources<P>) -> (Self, Handle<P>) {
        let (me, events, lanes) = (NodeId(0), EventLog::new(), Lanes::default());
        let (observer, observed) = Observer::new(events.clone());
        let opened = Memory::new().open();
        let link = Config {
            me,
            life: opened.life,
            cluster: String::new(),
            protocol: String::new(),
            version: P::VERSION,
            oldest: P::OLDEST,
            limits: Limits::default(),
            bulk_runtime: None,
        };
        let link = Net::default().join(link, [], Arc::new(lanes.clone()));
        let handle = host::start(Setup::<P>::new(me, Arc::new(config)), link, opened, observer);
        let (about, life) = (About::default(), handle.life().clone());
        let api = typed_api(handle.clone(), Some(resources));
        let node = Self {
            about,
            life,
            api,
            observed,
            events,
            lanes,
            counters: None,
            cuts: None,
            keys: None,
            data: None,
            peers: None,
        };
        (node, handle)
    }
}

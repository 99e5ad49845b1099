//! The parameters of the cache, and the checks that they fit together.

use std::net::SocketAddr;
use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::policy::Factory;
use seedbed_contract::settings;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{Dice, Duration};
use seedbed_core_log as replication;

use super::policy::{Directory, EvictionPolicy};
use super::{Cached, Store};

settings! {
    /// Parameters of the cache.
    pub struct Parameters {
        /// What real nodes serve: `http://HOST/PATH`, `https://HOST/PATH`, or `files:FOLDER` of the same cloud. Leave it out in
        /// scenarios.
        pub origin: String = String::new(), in 0..=2048;
        /// The address by which clients know the site, such as `https://www.example.org`. The origin gets it as `Host` and
        /// `X-Forwarded-Proto`. Default: it gets its own host.
        pub public_url: Option<String> = None, in 1..=300;
        /// Where node 0 listens. The other nodes add their numbers to the port. With port 0, each takes a free one.
        pub listen: String = "127.0.0.1:7700".into(), in 1..=64;
        /// The memory for responses on each node. A simulated object has 4 KiB, unless the workload gives sizes.
        pub size: Bytes = Bytes(256 << 20), in Bytes(4 << 10)..=Bytes(1 << 40);
        /// Larger responses pass without being stored.
        pub object_max: Bytes = Bytes(15 << 20), in Bytes(0)..=Bytes(15 << 20);
        /// How long a response stays fresh if the origin does not say. Default: a tenth of the time since `Last-Modified`, up to
        /// a day.
        pub ttl: Option<Duration> = None;
        /// The same for errors such as 404.
        pub negative_ttl: Duration = Duration::from_secs(5);
        /// Whether to store responses with `Set-Cookie`. Then all clients get the same cookie.
        pub store_cookies: bool = false;
        /// How long the origin may be silent.
        pub timeout: Duration = Duration::from_secs(30), in Duration::from_millis(1)..=Duration::from_secs(600);
        /// How long a node serves stored responses without hearing from the voters, and so how long a purge waits for it.
        pub lease: Duration = Duration::from_secs(2), in Duration::from_secs(1)..=Duration::from_secs(60);
        /// In scenarios: how long the origin takes to answer.
        pub origin_time: Duration = Duration::from_millis(50);
        /// The log of purges. In scenarios, the first three nodes vote.
        pub log: replication::Parameters = replication::Parameters::default();
        /// A deliberate bug, to see that checks find it.
        pub flaw: Flaw = Flaw::None;
    }
    verify = Parameters::consistent;
}

choice! {
    /// A deliberate bug.
    pub enum Flaw {
        /// No bug.
        None,
        /// A purge does not wait for nodes that are cut off.
        NoWait,
        /// A node stores a response that was on its way during a purge.
        LateFill,
    }
}

impl Parameters {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.listen.parse::<SocketAddr>().is_err() {
            return Err(("listen", "must be an IP address with a port, such as 127.0.0.1:7700".into()));
        }
        let is_host = |host: &str| {
            !host.is_empty() && host.bytes().all(|it| it.is_ascii_alphanumeric() || b"-.:[]".contains(&it))
        };
        let is_site = |url: &String| matches!(url.trim_end_matches('/').split_once("://"), Some(("http" | "https", host)) if is_host(host));
        if !self.public_url.iter().all(is_site) {
            return Err((
                "public_url",
                "must be a scheme and a host, such as https://www.example.org".into(),
            ));
        }
        if self.origin.strip_prefix("files:").is_some_and(|folder| folder.trim_matches('/').is_empty()) {
            return Err((
                "origin",
                "must name a folder, such as `files:site`: the cache makes its files public".into(),
            ));
        }
        let has_scheme = ["http://", "https://", "files:"].iter().any(|start| self.origin.starts_with(start));
        if !self.origin.is_empty() && !has_scheme {
            return Err(("origin", "must begin with `http://`, `https://` or `files:`".into()));
        }
        Ok(())
    }
}

/// What all nodes share.
#[derive(Debug)]
pub struct Config {
    /// As written.
    pub parameters: Parameters,
    pub(super) nodes: u32,
    pub(super) log: Arc<replication::Config<()>>,
    pub(super) eviction: Option<Factory<dyn EvictionPolicy>>,
}

impl Config {
    /// An empty store with the configured size and policy. The policy's draws follow from `dice`.
    #[must_use]
    pub fn store<V: Cached>(&self, dice: &Dice<'_>) -> Store<V> {
        let capacity = self.parameters.size.0;
        match &self.eviction {
            Some(policy) => Store::with_policy(Directory::new(policy, capacity, dice)),
            None => Store::new(capacity),
        }
    }
}

//! Nodes of some protocol, with the protocol's own REST resources.

use std::sync::Arc;

use seedbed_contract::{NodeId, Subject};
use seedbed_transport::Limits;
use seedbed_transport::host::{self, Handle, Setup};
use seedbed_transport::http::events::{EventLog, Observer};
use seedbed_transport::http::{About, HostedNode, HttpServer, Lanes, Resources, Settings, Token, typed_api};
use seedbed_transport::link::Config;
use seedbed_transport::link::memory::Net;
use seedbed_transport::store::memory::Memory;

use super::fixture::TOKEN;

pub(crate) async fn alone<P: Subject>(
    config: P::Config,
    resources: Resources<P>,
    change: impl FnOnce(&mut Settings),
) -> (HttpServer, Handle<P>) {
    let (node, handle) = HostedNode::alone(config, resources);
    (serve(node, change).await, handle)
}

/// One of several on a net.
pub(crate) async fn among<P: Subject>(
    net: &Net,
    setup: Setup<P>,
    peers: &[NodeId],
    resources: Resources<P>,
    change: impl FnOnce(&mut Settings),
) -> (HttpServer, Handle<P>) {
    let log = EventLog::new();
    let (observer, observed) = Observer::new(log.clone());
    let opened = Memory::new().open();
    let link = Config {
        me: setup.me,
        life: opened.life,
        cluster: "some".into(),
        protocol: "some".into(),
        version: 1,
        oldest: 1,
        limits: Limits::default(),
        bulk_runtime: None,
    };
    let link = net.join(link, peers.iter().copied(), Arc::new(Lanes::default()));
    let handle = host::start(setup, link, opened, observer);
    let hosted = HostedNode {
        about: About::default(),
        life: handle.life().clone(),
        api: typed_api(handle.clone(), Some(resources)),
        observed,
        events: log,
        lanes: Lanes::default(),
        counters: None,
        cuts: None,
        keys: None,
        data: None,
        peers: None,
    };
    (serve(hosted, change).await, handle)
}

async fn serve(node: HostedNode, change: impl FnOnce(&mut Settings)) -> HttpServer {
    let mut settings = Settings::new("127.0.0.1:0".parse().unwrap()).with_token(Token::new(TOKEN).unwrap());
    change(&mut settings);
    HttpServer::start(settings, Arc::new(node)).await.unwrap()
}

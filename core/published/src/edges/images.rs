//! The images of an edge, and their replication by the leader.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, NodeId};
use seedbed_core_cache::policy::{Directory, Item};
use seedbed_core_cache::{Eviction, Request};
use serde::Serialize;

use super::{Config, Content, Cx, Message, Notice, Parameters};

#[derive(Clone, Debug, Serialize)]
pub(super) struct Images {
    held: OrderedMap<u64, Content>,
    eviction: Option<Eviction>,
    waiting: OrderedMap<u64, Vec<Waiter>>,
    /// A custom policy, which takes the place of `eviction`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) directory: Option<Box<Directory>>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Waiter {
    Client(CommandId),
    Follower(NodeId),
    /// The leader's handler for the miss of a follower, which replicates once more.
    Replication,
}

impl Images {
    pub(super) fn new(parameters: &Parameters) -> Self {
        let eviction = parameters.capacity.map(|capacity| Eviction::new(parameters.policy, capacity));
        Self { held: OrderedMap::new(), eviction, waiting: OrderedMap::new(), directory: None }
    }

    pub(super) fn start(&mut self, config: &Config, cx: &Cx<'_>) {
        if let (Some(policy), Some(capacity)) = (&config.eviction, config.parameters.capacity) {
            self.directory = Some(Box::new(Directory::new(policy, capacity, &cx.dice)));
            self.eviction = None;
        }
    }

    pub(super) fn receive(
        &mut self,
        config: &Config,
        leader: Option<NodeId>,
        from: NodeId,
        message: Message,
        cx: &mut Cx<'_>,
    ) {
        if let Some(directory) = &mut self.directory {
            directory.advance_to(cx.now);
        }
        let (request, waiter) = match message {
            Message::Get(id, request) => (request, Waiter::Client(id)),
            Message::Fetch(request) => (request, Waiter::Follower(from)),
            Message::Missed(request) => (request, Waiter::Replication),
            Message::Replicate(request) => return cx.send_now(from, Message::Fetch(request)),
            Message::Fetched(request, content) => {
                return self.fetched(
                    config,
                    leader.filter(|_| from == config.origin()),
                    request,
                    content,
                    cx,
                );
            }
            _ => return,
        };
        let is_client = matches!(waiter, Waiter::Client(_));
        if let Some(&content) = self.held.get(&request.key) {
            if is_client {
                cx.notify(Notice::Hit);
                self.hit(request);
            }
            return answer(config, waiter, request, content, cx);
        }
        if is_client {
            cx.notify(Notice::Miss(request.key));
        }
        self.waiting.entry(request.key).or_default().push(waiter);
        let source = leader.filter(|leader| is_client && *leader != cx.me && !config.parameters.double_fetch);
        cx.send_now(source.unwrap_or(config.origin()), Message::Fetch(request));
    }

    fn hit(&mut self, request: Request) {
        if let Some(directory) = &mut self.directory {
            directory.hit(request.key);
        } else if let Some(eviction) = &mut self.eviction {
            eviction.hit(request.key, request.next);
        }
    }

    /// Removes what the policy gives up for a new image, which may be that image itself.
    fn make_room(&mut self, request: Request) {
        if let Some(directory) = &mut self.directory {
            let admission = directory.offer(Item::new(request.key, 1));
            for item in admission.evicted {
                self.held.remove(&item.key);
            }
            if !admission.is_stored {
                self.held.remove(&request.key);
            }
        } else if let Some(eviction) = &mut self.eviction
            && let Some(evicted) = eviction.admit(request.key, request.next)
        {
            self.held.remove(&evicted);
        }
    }

    /// `leader` is the edge that must replicate the image, if it is new.
    fn fetched(
        &mut self,
        config: &Config,
        leader: Option<NodeId>,
        request: Request,
        mut content: Content,
        cx: &mut Cx<'_>,
    ) {
        if content == Content::Error && config.parameters.cache_errors {
            content = Content::ErrorAsImage;
        }
        let waiters = self.waiting.remove(&request.key).unwrap_or_default();
        waiters.iter().for_each(|waiter| answer(config, *waiter, request, content, cx));
        if content == Content::Error || self.held.insert(request.key, content).is_some() {
            return;
        }
        self.make_room(request);
        // A pull of an evicted image must not start its replication again, or that would never end.
        let is_pull = |waiter: &Waiter| matches!(waiter, Waiter::Follower(_));
        match leader {
            _ if config.parameters.capacity.is_some() && waiters.iter().all(is_pull) => {}
            Some(leader) if leader == cx.me => {
                let lacking =
                    config.others(leader).filter(|edge| !waiters.contains(&Waiter::Follower(*edge)));
                lacking.for_each(|edge| cx.send_now(edge, Message::Replicate(request)));
            }
            Some(leader) => cx.send_now(leader, Message::Missed(request)),
            None => {}
        }
    }
}

fn answer(config: &Config, waiter: Waiter, request: Request, content: Content, cx: &mut Cx<'_>) {
    match waiter {
        Waiter::Client(id) => cx.send_now(config.clients(), Message::Got(id, content)),
        Waiter::Follower(edge) => cx.send_now(edge, Message::Fetched(request, content)),
        Waiter::Replication if content == Content::Error => {}
        Waiter::Replication => {
            config.others(cx.me).for_each(|edge| cx.send_now(edge, Message::Replicate(request)))
        }
    }
}

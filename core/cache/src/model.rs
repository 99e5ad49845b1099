//! The edge of a simulated node: the store, the owners and the leases of a real one, with objects that never expire.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Blob, CommandId};
use serde::{Deserialize, Serialize};

use super::sizes::{size_of_path, stated_size};
use super::{Cache, Cached, Config, Cx, Flaw, Header, Notice, Reply, Store, Ticket, Timer, owner};

#[derive(Clone, Debug, Serialize)]
pub(super) struct Model {
    pub(super) store: Store<Content>,
    misses: OrderedMap<u64, Miss>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Content {
    /// The number of the request to the origin that has brought it.
    fetch: u64,
    /// It follows from the path, so it is set when the content is stored.
    #[serde(skip)]
    size: u64,
}

impl Cached for Content {
    fn size(&self) -> u64 {
        self.size
    }

    fn has_tag(&self, _: &str) -> bool {
        false
    }
}

#[derive(Clone, Debug, Serialize)]
struct Miss {
    path: String,
    /// The purges that the store had applied when the miss began.
    version: u64,
    is_forwarded: bool,
    waiters: Vec<Waiter>,
}

#[derive(Clone, Copy, Debug, Serialize)]
enum Waiter {
    Client(CommandId),
    Edge(Ticket),
}

impl Model {
    pub(super) fn new(config: &Config) -> Self {
        Self { store: Store::new(config.parameters.size.0), misses: OrderedMap::new() }
    }
}

impl Cache {
    pub(super) fn on_get(&mut self, id: CommandId, path: String, cx: &mut Cx<'_>) {
        self.look_up(Waiter::Client(id), path, cx);
    }

    pub(super) fn on_request(&mut self, ticket: Ticket, request: &Blob, cx: &mut Cx<'_>) {
        self.look_up(
            Waiter::Edge(ticket),
            String::from_utf8_lossy(request.bytes().unwrap_or_default()).into(),
            cx,
        );
    }

    fn look_up(&mut self, waiter: Waiter, path: String, cx: &mut Cx<'_>) {
        let is_leased = cx.now < self.lease_end;
        let version = self.model.store.version();
        if is_leased && let Some(&content) = self.model.store.get(&path) {
            return self.respond(waiter, content, version, cx);
        }
        let may_forward = is_leased && matches!(waiter, Waiter::Client(_));
        let owner = owner(path.as_bytes(), self.owners(cx.me)).filter(|owner| may_forward && *owner != cx.me);
        let is_same = |miss: &&mut Miss| {
            miss.path == path && miss.version == version && miss.is_forwarded == owner.is_some()
        };
        if is_leased && let Some(miss) = self.model.misses.values_mut().find(is_same) {
            return miss.waiters.push(waiter);
        }
        let number = self.mesh.next_number();
        let request = Blob::new(path.as_bytes());
        self.model
            .misses
            .insert(number, Miss { path, version, is_forwarded: owner.is_some(), waiters: vec![waiter] });
        match owner {
            Some(owner) => self.forward(None, number, owner, request, cx),
            None => self.on_response(number, None, cx),
        }
    }

    /// Without a response that is current, the node asks the origin itself.
    pub(super) fn on_response(&mut self, number: u64, response: Option<&Blob>, cx: &mut Cx<'_>) {
        let Some(miss) = self.model.misses.get(&number) else { return };
        match response.and_then(|blob| postcard::from_bytes(blob.bytes()?).ok()) {
            Some((content, version)) if self.model.store.is_current(&miss.path, &content, version) => {
                self.fill(number, content, cx)
            }
            _ => {
                cx.notify(Notice::Fetched(number));
                cx.set(Timer::Origin(number), self.config.parameters.origin_time);
            }
        }
    }

    pub(super) fn on_origin(&mut self, number: u64, cx: &mut Cx<'_>) {
        self.fill(number, Content { fetch: number, size: 0 }, cx);
    }

    fn fill(&mut self, number: u64, content: Content, cx: &mut Cx<'_>) {
        let Some(Miss { path, version, is_forwarded, waiters }) = self.model.misses.remove(&number) else {
            return;
        };
        let parameters = &self.config.parameters;
        let is_current =
            self.model.store.is_current(&path, &content, version) || parameters.flaw == Flaw::LateFill;
        if is_current && stated_size(&path).is_none_or(|size| size <= parameters.object_max.0) {
            self.model.store.insert(&path, Content { size: size_of_path(&path), ..content }, is_forwarded);
        }
        for waiter in waiters {
            self.respond(waiter, content, version, cx);
        }
    }

    fn respond(&mut self, waiter: Waiter, content: Content, version: u64, cx: &mut Cx<'_>) {
        match waiter {
            Waiter::Client(id) => cx.reply_now(id, Reply::Content(content.fetch)),
            Waiter::Edge((to, number)) => {
                let response = Blob::new(postcard::to_vec(&(content, version)).unwrap_or_default());
                self.mesh.send(to, Header::Response(number), response, cx);
            }
        }
    }
}

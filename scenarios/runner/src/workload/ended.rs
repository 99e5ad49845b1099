//! Requests whose outcome is certain, on their way from the clients to probes, reports and raw tables.

use std::borrow::Cow;
use std::collections::BTreeMap;

use seedbed_contract::variant;
use seedbed_contract::{Answer, Request, RequestOutcome, Subject, Time};

use super::clients::Clients;

/// A request, without the types of its protocol.
#[derive(Clone, Debug)]
pub(crate) struct Ended {
    pub(crate) request: Request,
    pub(crate) kind: &'static str,
    /// Each failure has one.
    pub(crate) reason: Option<Cow<'static, str>>,
}

impl Ended {
    /// Sets the end, and the reason of a failure that no reply has explained.
    pub(super) fn conclude(mut self, outcome: RequestOutcome, at: Time) -> Self {
        self.request.outcome = outcome;
        self.request.ended = at;
        self.reason = match outcome {
            RequestOutcome::Failed => self.reason.or(Some("the client gave up".into())),
            RequestOutcome::NodeDown => Some("the node was down".into()),
            RequestOutcome::NoTarget => Some("no node was there to take it".into()),
            RequestOutcome::TimedOut => Some(seedbed_reports::failures::TIMED_OUT.into()),
            _ => None,
        };
        self
    }
}

pub(super) fn command_kind<P: Subject>(command: &P::Command) -> &'static str {
    P::command_kind(command).or_else(|| variant::name_of(command)).unwrap_or("command")
}

/// A reply reaches the client of this request.
pub(super) fn note_reply<P: Subject>(
    clients: &mut Clients,
    exchanges: &mut Option<Exchanges<P>>,
    request: u64,
    reply: &P::Reply,
) {
    if let Some(reason) = failure_reason::<P>(reply) {
        clients.note_failure(request, RequestOutcome::Failed, Some(reason));
    }
    if let Some(exchange) = exchanges.as_mut().and_then(|all| all.get_mut(&request)) {
        exchange.reply = Some(reply.clone());
    }
}

/// Gives a request that has just ended the reason of its [miss](super::sessions::Sessions::miss), if it is one.
pub(super) fn note_miss(clients: &mut Clients, request: u64, miss: Option<&'static str>) {
    if let Some(reason) = miss {
        clients.note_failure(request, RequestOutcome::Failed, Some(reason.into()));
    }
}

/// `None` if the reply is a success.
fn failure_reason<P: Subject>(reply: &P::Reply) -> Option<Cow<'static, str>> {
    let by_default = || variant::name_of(reply).unwrap_or("refused").into();
    (P::answer(reply) == Answer::Failed).then(|| P::failure_reason(reply).map_or_else(by_default, Cow::Owned))
}

/// What a request has asked, and the last reply that has reached its client.
#[derive(Clone)]
pub(crate) struct Exchange<P: Subject> {
    pub(crate) command: P::Command,
    pub(crate) reply: Option<P::Reply>,
}

/// The exchanges under way, by the numbers of their requests.
pub(super) type Exchanges<P> = BTreeMap<u64, Exchange<P>>;

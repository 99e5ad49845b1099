//! The probe of the database.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{
    CommandId, Duration, Findings, NodeId, Observation, Probe, RunEvent, Stopwatch, Time, View,
    unknown_condition,
};

use super::database::Database;
use super::messages::{Body, Command, Content, Message, Notice, RequestFailure};
use super::published::PublishedRun;
use super::{Config, Distri, Service};

/// Compares the confirmations that clients received with the documents on the servers, and counts failures.
#[derive(Clone, Debug)]
pub struct DistriProbe {
    servers: u32,
    /// The end of the warm-up. Earlier requests add nothing to the times.
    measured_from: Time,
    /// The client of each open request, and when it sent the request.
    waiting: OrderedMap<CommandId, (u32, Time)>,
    requests: Stopwatch<CommandId>,
    /// For each client, the sum of its response times.
    waited: OrderedMap<u32, Duration>,
    /// For each document, the last revision that a server confirmed to its client.
    acknowledged: OrderedMap<u64, u32>,
    /// Whether clients ask for `encrypt`.
    encrypts: bool,
    /// When each port of the clients has asked for it.
    asked: OrderedMap<u32, Time>,
    /// For each server, the images that it has sent, and the time since their requests.
    served: OrderedMap<NodeId, (u32, Duration)>,
}

type WorldView<'a> = &'a dyn View<Distri>;

/// The metrics that start at zero.
const COUNTS: [&str; 11] = [
    "no_answer",
    "not_taken",
    "no_result",
    "wrong_sender",
    "nameless",
    "syncs",
    "overwritten",
    "overflowed",
    "expired",
    "waited_in_vain",
    "acknowledged",
];

impl Probe<Distri> for DistriProbe {
    fn new(config: &Config, _: u32) -> Self {
        Self {
            servers: config.servers().count() as u32,
            measured_from: Time::ZERO,
            waiting: OrderedMap::new(),
            requests: Stopwatch::new("request_s"),
            waited: OrderedMap::new(),
            acknowledged: OrderedMap::new(),
            encrypts: false,
            asked: OrderedMap::new(),
            served: OrderedMap::new(),
        }
    }

    fn observe(&mut self, what: Observation<'_, Distri>, view: WorldView<'_>, findings: &mut Findings) {
        match what {
            Observation::Notice { notice, .. } => self.noticed(notice, findings),
            Observation::Command { id, command: Command { client, .. }, .. }
                if view.now() >= self.measured_from =>
            {
                self.waiting.insert(id, (*client, view.now()));
                if self.encrypts {
                    self.requests.begin(id, view.now(), findings);
                }
            }
            Observation::Sent {
                message: Message { from, body: Body::Request(Service::Encrypt), .. },
                ..
            } => {
                // Commands do not name their service, so the first ones are known as requests to `encrypt` only now.
                if !std::mem::replace(&mut self.encrypts, true) {
                    for (id, (_, since)) in &self.waiting {
                        self.requests.begin(*id, *since, findings);
                    }
                }
                self.asked.insert(*from, view.now());
            }
            Observation::Sent {
                from,
                message: Message { to, body: Body::Final { content: Content::Image, .. }, .. },
                ..
            } => {
                if let Some(asked) = self.asked.remove(to).filter(|asked| *asked >= self.measured_from) {
                    let (count, time) = self.served.entry(from).or_default();
                    (*count, *time) = (*count + 1, *time + view.now().since(asked));
                }
            }
            Observation::Reply { id, .. } => {
                if let Some((client, since)) = self.waiting.remove(&id) {
                    let waited = self.waited.entry(client).or_default();
                    *waited += view.now().since(since);
                    self.requests.end(&id, view.now(), findings);
                }
            }
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Distri>, _: WorldView<'_>, _: &mut Findings) {
        if let RunEvent::Began { measured_from } = event {
            self.measured_from = measured_from;
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        matches!(check, "nothing-acknowledged-is-lost" | "converged")
            .then_some(self.acknowledged.len() as u64)
    }

    fn not_judged(&self, check: &str, _: WorldView<'_>) -> Option<String> {
        (self.cases(check) == Some(0)).then(|| "no write was acknowledged".into())
    }

    fn holds(&self, condition: &str, view: WorldView<'_>) -> bool {
        match condition {
            "converged" => self.diverged(view) == Some(0),
            other => unknown_condition(other),
        }
    }
}

impl DistriProbe {
    fn noticed(&mut self, notice: &Notice, findings: &mut Findings) {
        match *notice {
            Notice::Acknowledged { id, revision } => {
                findings.add("acknowledged", 1.0);
                let last = self.acknowledged.entry(id).or_default();
                *last = revision.max(*last);
            }
            Notice::Failed(failure) => findings.add(name(failure), 1.0),
            Notice::Synced { overwritten } => {
                findings.add("syncs", 1.0);
                findings.add("overwritten", f64::from(overwritten));
            }
            Notice::Overflowed => findings.add("overflowed", 1.0),
            Notice::Expired => findings.add("expired", 1.0),
            Notice::WaitedInVain => findings.add("waited_in_vain", 1.0),
        }
    }

    fn finish(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        COUNTS.iter().for_each(|metric| findings.add(metric, 0.0));
        let latest = self.databases(view).max_by_key(|(node, database)| (database.version(), !node.0));
        if let Some((_, database)) = latest {
            findings.number("documents", database.len() as f64);
        }
        if let Some(diverged) = self.diverged(view) {
            findings.number("diverged", diverged as f64);
            findings.number("converged", f64::from(u8::from(diverged == 0)));
        }
        self.look_for_losses(view, findings);
        self.requests.give_up_all(view.now(), findings);
        self.sum_responses(view.now(), findings);
        if self.encrypts {
            self.finish_load_test(view, findings);
        } else if let Some(published) = PublishedRun::of(self.servers, self.waited.len() as u32) {
            findings.number("published_documents", f64::from(published.entries));
            findings.number("published_failed", f64::from(published.failed));
            findings.number("published_response_ms", published.response_ms);
        }
    }

    /// Reports the time of all requests of each client. It is censored if one of them is open.
    fn sum_responses(&self, now: Time, findings: &mut Findings) {
        let mut finished = self.waited.clone();
        let mut open = OrderedMap::new();
        for (client, since) in self.waiting.values() {
            *open.entry(*client).or_insert_with(|| finished.remove(client).unwrap_or_default()) +=
                now.since(*since);
        }
        finished.values().for_each(|waited| findings.sample("response_ms", waited.as_millis_f64()));
        open.values().for_each(|waited| findings.unfinished("response_ms", waited.as_millis_f64()));
    }

    fn finish_load_test(&self, view: WorldView<'_>, findings: &mut Findings) {
        for server in (0..self.servers).filter_map(|node| view.state(NodeId(node))?.server()) {
            findings.sample("server_received", server.received as f64);
            findings.sample("server_accepted", server.accepted as f64);
            findings.sample("server_completed", server.completed as f64);
        }
        self.served.values().for_each(|(count, time)| {
            findings.sample("server_time_s", time.as_secs_f64() / f64::from(*count))
        });
        if let Some((seconds, failed)) = super::published::load_test(self.servers, self.waited.len()) {
            findings.number("published_request_s", seconds);
            findings.number("published_failed", failed.into());
        }
    }

    /// The databases of the servers that are up.
    fn databases<'a>(&self, view: WorldView<'a>) -> impl Iterator<Item = (NodeId, &'a Database)> {
        let server = move |node| Some((node, view.state(node)?.server()?.database()));
        (0..self.servers).map(NodeId).filter_map(server)
    }

    /// The number of documents that differ between servers; none unless all servers are up.
    fn diverged(&self, view: WorldView<'_>) -> Option<usize> {
        let databases: Vec<&Database> = self.databases(view).map(|(_, database)| database).collect();
        let is_alike =
            |id: u64| databases.iter().all(|other| other.revision(id) == databases[0].revision(id));
        let ids: OrderedSet<u64> = databases.iter().flat_map(|database| database.ids()).collect();
        (databases.len() == self.servers as usize)
            .then(|| ids.into_iter().filter(|&id| !is_alike(id)).count())
    }

    /// Counts the documents that clients were told are saved, but that no server has.
    fn look_for_losses(&self, view: WorldView<'_>, findings: &mut Findings) {
        let is_held = |id: u64, revision: u32| {
            self.databases(view)
                .any(|(_, database)| database.revision(id).is_some_and(|held| held >= revision))
        };
        let lost = self.acknowledged.iter().filter(|&(&id, &revision)| !is_held(id, revision)).count();
        findings.number("lost", lost as f64);
        // Servers keep nothing on disk, so one that is down has no documents.
        if lost > 0 {
            findings.violation("nothing-acknowledged-is-lost", view.now(), || {
                format!(
                    "{lost} documents were saved according to the servers' replies, but no server has them"
                )
            });
        }
    }
}

fn name(failure: RequestFailure) -> &'static str {
    match failure {
        RequestFailure::NoAnswer => "no_answer",
        RequestFailure::NotTaken => "not_taken",
        RequestFailure::NoResult => "no_result",
        RequestFailure::WrongSender => "wrong_sender",
        RequestFailure::Nameless | RequestFailure::NoClient => "nameless",
    }
}

//! The cache as a subject of experiments and clusters, and its probe.

use seedbed_contract::distribution::Files;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Decision, EndHooks, Meter, Policies, Scope};
use seedbed_contract::{
    Answer, Check, CommandId, Declarations, Dice, Directions, FaultKind, Findings, Gauge, Metric, NodeId,
    Observation, Probe, RequestOutcome, RunEvent, Stopwatch, Subject, Time, Turn, UnusedKey, View,
};
use seedbed_core_log::{self as replication, LogProbe};

use super::{Cache, Command, Config, Load, Notice, Parameters, Purge, Purges, Reply, policy};

impl Subject for Cache {
    type Settings = Parameters;
    type Load = Load;
    type Probe = CacheProbe;
    const ABOUT: &'static str = "an HTTP cache on every node, with an owner for each key, and purges on Raft";
    const TELLS_RECORDS: bool = false;
    const HAS_SHORT_STEPS: bool = true;

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Ok(Config {
            parameters: parameters.clone(),
            nodes,
            log: replication::Config::new(&parameters.log, nodes.min(3), ())?
                .among(nodes)
                .revised_in(crate::node::LOG_REVISED_IN)
                .into(),
            eviction: None,
        })
    }

    fn unused_keys(_: &Parameters, _: u32) -> Vec<UnusedKey> {
        let of_http = [
            "params.ttl",
            "params.negative_ttl",
            "params.store_cookies",
            "params.public_url",
            "params.listen",
        ];
        of_http
            .into_iter()
            .map(|path| UnusedKey::new(path, "scenarios have no HTTP, and their objects never expire"))
            .chain([UnusedKey::new("overlay", "the protocol never asks for its neighbours")])
            .collect()
    }

    fn decisions() -> Vec<Decision> {
        let about = "S3-FIFO, once for the keys that the node owns and once for copies.";
        vec![policy::with_classics(policy::decision().with_built_in("s3-fifo", about))]
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.eviction = policies.factory();
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(directory) = &self.model.store.directory {
            visit(Scope::Life, directory.meter());
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        let caches = (0..view.nodes()).filter_map(|node| view.state(NodeId(node)));
        caches
            .filter_map(|cache| cache.model.store.directory.as_ref())
            .for_each(|directory| directory.end(hooks));
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::total("origin_fetches", "", "requests to the origin"),
            Metric::number(
                "offload",
                "ratio",
                "one minus the requests to the origin for each answer to a client",
            ),
            Metric::samples("purge_ms", "ms", "time until a purge is complete; censored if it fails"),
        ]
    }

    fn declarations() -> Declarations<Self> {
        let directions =
            Directions::new().lower(&["purge_ms"]).higher(&["offload"]).neither(&["origin_fetches"]);
        let mut declarations = Declarations::default()
            .with_directions(directions)
            .with_following(|node: &Self| node.log.followed_leader());
        declarations.retries.is_definite_failure = |reply| matches!(reply, Reply::Log(replication::Outcome::Refused(refusal)) if refusal.is_certain());
        declarations
    }

    fn checks() -> Vec<Check> {
        let own = Check {
            name: "purged-is-gone",
            about: "no request that begins after a purge has ended gets content from before it",
        };
        [[own].as_slice(), replication::PROMISES].concat()
    }

    fn conditions() -> Vec<Check> {
        replication::CONDITIONS.to_vec()
    }

    fn bears(config: &Config) -> Vec<FaultKind> {
        if config.parameters.flaw == super::Flaw::None {
            config.log.tolerated_faults()
        } else {
            FaultKind::USUAL.into()
        }
    }

    fn roles() -> &'static [&'static str] {
        replication::ROLES
    }

    fn caveats() -> &'static [&'static str] {
        &["A node that cannot reach a majority of the voters passes all requests to the origin."]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = self.log.group_facts();
        facts.push(("address", self.status.address.clone()));
        facts
    }

    fn unready(&self) -> Option<String> {
        self.log.unready().or_else(|| {
            (!self.status.leased).then(|| "the node has no lease, so all requests go to the origin".into())
        })
    }

    fn gauges(&self) -> Vec<Gauge> {
        let mut gauges = vec![
            Gauge::number("seedbed_cache_requests_total", "Requests of clients.", self.status.requests),
            Gauge::number(
                "seedbed_cache_hits_total",
                "Requests that this node answered from its store.",
                self.status.hits,
            ),
            Gauge::number("seedbed_cache_fetches_total", "Requests to the origin.", self.status.fetches),
            Gauge::number("seedbed_cache_bytes", "Memory of the stored responses.", self.status.bytes),
        ];
        gauges.extend(self.log.group_gauges());
        gauges
    }

    fn supply_shared(load: &mut Load, files: &dyn Files) -> Result<(), (&'static str, String)> {
        load.supply_shared(files)
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let path = load.path(load.request_of_run(turn.number, dice)?.key);
        Some(if load.written.purges.happens(dice.below(u64::MAX)) {
            Command::Purge(Purge::Path(path))
        } else {
            Command::Get(path)
        })
    }

    fn may_repeat(command: &Command) -> bool {
        !matches!(command, Command::Purge(_))
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        match command {
            Command::Get(_) => Some("get"),
            Command::Purge(_) => Some("purge"),
            _ => None,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Log(replication::Outcome::Refused(refusal)) = reply else { return None };
        Some(match refusal {
            replication::Refusal::NoLeader => "the log of purges has no leader".into(),
            replication::Refusal::Unknown => "the log of purges did not answer in time".into(),
            other => other.to_string(),
        })
    }

    fn answer(reply: &Reply) -> Answer {
        if matches!(reply, Reply::Log(replication::Outcome::Refused(_))) {
            Answer::Failed
        } else {
            Answer::Done
        }
    }
}

/// Compares the age of each answer with the purges that were complete before its request.
#[derive(Clone, Debug)]
pub struct CacheProbe {
    fetched: OrderedMap<u64, Time>,
    /// For each path, when the latest complete purge began.
    purged: OrderedMap<String, Time>,
    /// The same for prefixes.
    purged_prefixes: OrderedMap<String, Time>,
    open: OrderedMap<CommandId, Open>,
    purging: Stopwatch<CommandId>,
    answers: u64,
    answers_after_purge: u64,
    log: LogProbe<Purges>,
}

impl Default for CacheProbe {
    fn default() -> Self {
        Self {
            fetched: OrderedMap::new(),
            purged: OrderedMap::new(),
            purged_prefixes: OrderedMap::new(),
            open: OrderedMap::new(),
            purging: Stopwatch::new("purge_ms"),
            answers: 0,
            answers_after_purge: 0,
            log: LogProbe::default(),
        }
    }
}

/// A command without an answer.
#[derive(Clone, Debug)]
enum Open {
    Purge {
        purge: Purge,
        began: Time,
    },
    /// With the time of the oldest content that it may get.
    Get {
        path: String,
        purged: Time,
    },
}

impl CacheProbe {
    /// When the latest complete purge of a path began.
    fn purged(&self, path: &str) -> Time {
        let prefixes = self.purged_prefixes.iter().filter(|(prefix, _)| path.starts_with(prefix.as_str()));
        prefixes.map(|(_, began)| began).chain(self.purged.get(path)).max().copied().unwrap_or_default()
    }
}

impl Probe<Cache> for CacheProbe {
    const SEES_REQUESTS: bool = true;

    fn new(_: &Config, _: u32) -> Self {
        Self::default()
    }

    fn observe(&mut self, what: Observation<'_, Cache>, view: &dyn View<Cache>, findings: &mut Findings) {
        self.log.observe(&what, view, findings);
        match what {
            Observation::Notice { notice: Notice::Fetched(number), .. } => {
                self.fetched.insert(*number, view.now());
            }
            Observation::Command { id, command: Command::Get(path), .. } => {
                let purged = self.purged(path);
                self.open.insert(id, Open::Get { path: path.clone(), purged });
            }
            Observation::Command { id, command: Command::Purge(purge), .. } => {
                self.open.insert(id, Open::Purge { purge: purge.clone(), began: view.now() });
                self.purging.begin(id, view.now(), findings);
            }
            Observation::Reply { node, id, reply } => match (self.open.remove(&id), reply) {
                (Some(Open::Purge { purge, began }), Reply::Done) => {
                    self.purging.end(&id, view.now(), findings);
                    let latest = match purge {
                        Purge::Path(path) => self.purged.entry(path).or_default(),
                        Purge::Prefix(prefix) => self.purged_prefixes.entry(prefix).or_default(),
                        // Simulated content has no tags.
                        Purge::Tag(_) => return,
                    };
                    *latest = began.max(*latest);
                }
                (Some(Open::Purge { .. }), _) => {
                    self.purging.give_up(&id, view.now(), findings);
                }
                (Some(Open::Get { path, purged }), Reply::Content(number)) => {
                    self.answers += 1;
                    self.answers_after_purge += u64::from(purged > Time::ZERO);
                    if let Some(at) = self.fetched.get(number).filter(|at| **at < purged) {
                        findings.violation("purged-is-gone", view.now(), || {
                            format!("{node} serves {path} of {at}, purged at {purged}")
                        });
                    }
                }
                _ => {}
            },
            Observation::End => {
                self.purging.give_up_all(view.now(), findings);
                let (fetches, answers) = (self.fetched.len() as f64, self.answers as f64);
                findings.number("origin_fetches", fetches);
                findings.ratio("offload", answers - fetches, answers);
            }
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Cache>, _: &dyn View<Cache>, findings: &mut Findings) {
        // Such a purge has reached no node, so the stopwatch does not know it.
        if let RunEvent::RequestEnded { request, command: Command::Purge(_), .. } = event
            && matches!(request.outcome, RequestOutcome::NodeDown | RequestOutcome::NoTarget)
            && !self.open.contains_key(&request.id)
        {
            findings.unfinished("purge_ms", request.ended.since(request.began).as_millis_f64());
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        if check == "purged-is-gone" { Some(self.answers_after_purge) } else { self.log.cases(check) }
    }

    fn not_judged(&self, check: &str, _: &dyn View<Cache>) -> Option<String> {
        if check == "purged-is-gone" && self.answers_after_purge == 0 {
            return Some("no request was answered after a purge of its path".into());
        }
        self.log.not_judged(check)
    }

    fn holds(&self, condition: &str, view: &dyn View<Cache>) -> bool {
        self.log.holds(condition, view)
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Cache>,
    ) -> Option<bool> {
        Some(self.log.holds_again(condition, stepped, view))
    }
}

use seedbed_contract::distribution::Files;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::policy::{Decision, EndHooks, Key, Meter, Policies, Scope};
use seedbed_contract::settings::{Probability, Problem, Span};
use seedbed_contract::{
    Answer, Declarations, Dice, Directions, Findings, Metric, NodeId, Observation, Probe, Protocol, Subject,
    Turn, UnusedKey, View,
};
use seedbed_core_cache::{Load, Policy, Request, policy};

use super::{Config, Content, Edges, Message, Notice, Parameters};

impl Subject for Edges {
    type Settings = Parameters;
    type Load = Load;
    type Probe = EdgesProbe;
    const ABOUT: &'static str =
        "edge caches with a leader by Bully, as published; the last two nodes are the origin and the clients";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        let edges =
            nodes.checked_sub(3).ok_or("needs at least 3 nodes: an edge, the origin and the clients")? + 1;
        Ok(Config { parameters: parameters.clone(), edges, eviction: None })
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = vec![
            UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
            UnusedKey::new("workload.command.purges", "`edges` cannot remove an image"),
        ];
        if parameters.capacity.is_none() {
            keys.push(UnusedKey::new("params.policy", "without `capacity`, edges keep all images"));
        }
        if parameters.origin_errors == Probability::NEVER {
            keys.push(UnusedKey::new(
                "params.cache_errors",
                "without `origin_errors`, the origin never fails",
            ));
        }
        keys
    }

    fn decisions() -> Vec<Decision> {
        vec![policy::decision().chosen_by::<Policy>(Key::Param("policy"))]
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.eviction = policies.factory();
        if config.eviction.is_some() && config.parameters.capacity.is_none() {
            return Err(
                "an eviction policy needs `params.capacity`: without it, edges keep all images".into()
            );
        }
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(directory) = &self.images.directory {
            visit(Scope::Life, directory.meter());
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        let edges = (0..view.nodes()).filter_map(|node| view.state(NodeId(node)));
        edges.filter_map(|edge| edge.images.directory.as_ref()).for_each(|directory| directory.end(hooks));
    }

    fn mismatch(_: &Parameters, load: &Load) -> Option<(&'static str, Problem)> {
        let why = "all images of `edges` have one size: use the protocol `cache`";
        Some((load.key_of_sizes()?, Problem::new(Span::default(), why)))
    }

    fn metrics() -> Vec<Metric> {
        vec![
            Metric::number(
                "hit_percent",
                "",
                "of the requests that reached an edge, those in its cache, in per cent",
            ),
            Metric::number("fetches_per_miss", "", "requests to the origin for each miss of a follower"),
            Metric::number("pulls_per_miss", "", "pulls from the leader for each miss of a follower"),
            Metric::total("errors_as_images", "", "errors of the origin that clients got as images"),
            Metric::total("elections", "", "campaigns that nodes started"),
            Metric::total("early_returns", "", "losing candidates that did not wait for a winner"),
            Metric::number("leaders_left", "", "edges that lead at the end"),
            Metric::number(
                "keys_moved",
                "ratio",
                "share of the images that clients ask another edge for after `grow_at`, also in a warm-up",
            ),
            Metric::total("origin_fetches", "", "requests to the origin"),
            Metric::number(
                "offload",
                "ratio",
                "one minus the requests to the origin for each answer to a client",
            ),
        ]
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new()
            .lower(&["fetches_per_miss", "errors_as_images", "keys_moved"])
            .higher(&["hit_percent", "offload"])
            .neither(&["pulls_per_miss", "elections", "early_returns", "leaders_left", "origin_fetches"]);
        let mut declarations = Declarations::default().with_directions(directions);
        declarations.whole_run_metrics = &["keys_moved"];
        declarations
    }

    fn roles() -> &'static [&'static str] {
        &["leader", "follower", "origin", "clients"]
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "Only the node with the role `clients` takes commands.",
            "Images never expire, and nobody can remove one.",
        ]
    }

    fn supply_shared(load: &mut Load, files: &dyn Files) -> Result<(), (&'static str, String)> {
        load.supply_shared(files)
    }

    fn fit_to_nodes(load: &mut Load, configs: &[&Config], _: &dyn Files) {
        if configs.iter().any(|config| config.parameters.policy == Policy::Belady) {
            load.look_ahead();
        }
    }

    fn load_of_run(load: &Load, dice: &Dice<'_>) -> Option<Load> {
        load.drawn_ahead(dice)
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Request> {
        load.request_of_run(turn.number, dice)
    }

    fn serving_nodes(config: &Config, _: &Load, _: u32) -> Option<Vec<NodeId>> {
        Some(vec![config.clients()])
    }

    fn command_kind(_: &Request) -> Option<&'static str> {
        Some("get")
    }

    fn failure_reason(reply: &Content) -> Option<String> {
        match reply {
            Content::Image => None,
            Content::Error => Some("the origin failed, or no edge was asked".into()),
            Content::ErrorAsImage => Some("an error of the origin came as the image".into()),
        }
    }

    fn answer(reply: &Content) -> Answer {
        if *reply == Content::Image { Answer::Done } else { Answer::Failed }
    }
}

/// Counts what each flaw costs.
#[derive(Clone, Debug, Default)]
pub struct EdgesProbe {
    origin: NodeId,
    grows: bool,
    requests: f64,
    hits: f64,
    /// Hits and misses. A miss gets no answer while the origin is down.
    lookups: f64,
    fetches: f64,
    /// The images whose latest miss was at a follower, the number of such misses, and the pulls and fetches that followed.
    missed: OrderedSet<u64>,
    misses: f64,
    costs: [f64; 2],
    /// The edge of each image before and after the growth.
    routes: OrderedMap<u64, [Option<NodeId>; 2]>,
}

fn leads(view: &dyn View<Edges>, node: NodeId) -> bool {
    view.state(node).is_some_and(|state| state.role() == "leader")
}

impl Probe<Edges> for EdgesProbe {
    fn new(config: &Config, _: u32) -> Self {
        Self { origin: config.origin(), grows: config.parameters.grow_at.is_some(), ..Self::default() }
    }

    fn observe(&mut self, what: Observation<'_, Edges>, view: &dyn View<Edges>, findings: &mut Findings) {
        if matches!(what, Observation::Notice { notice: Notice::Hit | Notice::Miss(_), .. }) {
            self.lookups += 1.0;
        }
        match what {
            Observation::Notice { node, notice } => match *notice {
                Notice::Hit => self.hits += 1.0,
                Notice::Miss(key) if leads(view, node) => _ = self.missed.remove(&key),
                Notice::Miss(key) => {
                    self.missed.insert(key);
                    self.misses += 1.0;
                }
                Notice::Election => findings.add("elections", 1.0),
                Notice::EarlyReturn => findings.add("early_returns", 1.0),
            },
            Observation::Sent { to, message: Message::Fetch(request), .. } => {
                self.fetches += f64::from(to == self.origin);
                self.costs[usize::from(to == self.origin)] += f64::from(self.missed.contains(&request.key));
            }
            Observation::Sent { from, to, message: Message::Get(_, request) } if self.grows => {
                let has_grown = view.state(from).is_some_and(|state| state.clients.edges == self.origin.0);
                self.routes.entry(request.key).or_default()[usize::from(has_grown)] = Some(to);
            }
            Observation::Sent { message: Message::Got(..), .. } => self.requests += 1.0,
            Observation::Reply { reply: Content::ErrorAsImage, .. } => findings.add("errors_as_images", 1.0),
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }
}

impl EdgesProbe {
    fn finish(&self, view: &dyn View<Edges>, findings: &mut Findings) {
        ["errors_as_images", "elections", "early_returns"]
            .into_iter()
            .for_each(|metric| findings.add(metric, 0.0));
        findings.ratio("hit_percent", 100.0 * self.hits, self.lookups);
        findings.ratio("pulls_per_miss", self.costs[0], self.misses);
        findings.ratio("fetches_per_miss", self.costs[1], self.misses);
        findings.number("origin_fetches", self.fetches);
        findings.ratio("offload", self.requests - self.fetches, self.requests);
        findings.number(
            "leaders_left",
            (0..view.nodes()).filter(|node| leads(view, NodeId(*node))).count() as f64,
        );
        let moves: Vec<bool> =
            self.routes.values().filter_map(|[before, after]| Some((*before)? != (*after)?)).collect();
        if !moves.is_empty() {
            let moved = moves.iter().filter(|moved| **moved).count();
            findings.number("keys_moved", moved as f64 / moves.len() as f64);
        }
    }
}

//! Replicas as a subject of experiments.

use seedbed_contract::policy::{Decision, EndHooks, Key, Meter, Policies, Scope};
use seedbed_contract::raw::RawWriter;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Problem, Span};
use seedbed_contract::unused_key::Readers;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, FaultKind, Gauge, Metric, NodeId, Place, Protocol, Subject, Time,
    Turn, UnusedKey, View, WorkloadKeys,
};

use crate::Refusal;
use crate::experiment::raw::ReplicaTables;
use crate::experiment::workload::forge::ENOUGH;
use crate::experiment::workload::preload::mix_in_seed;
use crate::experiment::workload::{self, Workload};
use crate::policy::{PeerPolicy, ReconcilePolicy};
use crate::reconcile::{Method, SessionOutcome};
use crate::replica::{
    Command, Config, Load, Notice, Parameters, Peers, Replica, ReplicaProbe, Reply, Tombstones,
};

const REQUEST_KINDS: &[RequestKind] = &[
    RequestKind::always("read", &["get", "page"]),
    RequestKind::always("write", &["put", "update", "delete"]),
    RequestKind::on_demand("get"),
    RequestKind::on_demand("page"),
    RequestKind::on_demand("put"),
    RequestKind::on_demand("update"),
    RequestKind::on_demand("delete"),
];

impl Subject for Replica {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ReplicaProbe;
    const ABOUT: &'static str =
        "replicated documents: every replica accepts writes, and they sync by merging";
    const TELLS_RECORDS: bool = false;
    const SECRET: Option<&'static str> = Some("secret");

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        parameters.consistent().map_err(|(key, message)| format!("`{key}` {message}"))?;
        let each = parameters.differ / u64::from(nodes.max(1));
        if parameters.forged && (each < ENOUGH || each * u64::from(nodes) != parameters.differ) {
            return Err(format!(
                "`forged` needs the same number of `differ` documents for each node, at least {ENOUGH}"
            ));
        }
        Ok(Config { parameters: parameters.clone(), nodes })
    }

    /// The cost of `riblt` and other methods depends on the hashes of the documents. Those of clients differ from seed to seed, but
    /// preloaded ones do not, so the seed must draw the key of their hashes. It also draws which of them differ: the cost
    /// of `merkle` and `range` depends on that.
    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        // Also without `preload`: another class of nodes may have it, and all need the same key.
        let mut config = config.clone();
        mix_in_seed(&mut config.parameters, seed);
        Some(config)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let &Parameters { method, push, tombstones, preload, differ, .. } = parameters;
        let mut unused = Vec::new();
        let mut add_if = |is_unused: bool, path, reason: &str| {
            if is_unused {
                unused.push(UnusedKey::new(path, reason));
            }
        };
        add_if(push == 0, "params.linger", "with `push = 0`, replicas push nothing");
        add_if(tombstones != Tombstones::Ttl, "params.ttl", "only `tombstones = \"ttl\"` reads it");
        add_if(method != Method::Overwrite, "params.break_ties", "only `method = \"overwrite\"` reads it");
        add_if(preload + differ == 0, "params.preload_bytes", "`preload` and `differ` are 0");
        add_if(preload == 0 || differ == 0, "params.recent", "it needs both `preload` and `differ`");
        let mut hold_off = UnusedKey::new("params.hold_off", "no client writes");
        hold_off.unless = &["workload", "command"];
        unused.push(hold_off);
        unused
    }

    fn decisions() -> Vec<Decision> {
        let decision = Decision::new::<dyn PeerPolicy>("with which peer a replica syncs next");
        let method = Decision::new::<dyn ReconcilePolicy>("how two replicas find their differences").chosen_by::<Method>(Key::Param("method")).simulated_only("real replicas must prove that they hold the same documents, and a custom method proves nothing");
        vec![decision.chosen_by::<Peers>(Key::Param("peers")).local(), method]
    }

    /// The configuration has only public fields, so it cannot take the policy. Each replica gets it in `equip`.
    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        if config.parameters.method == Method::Overwrite
            && policies.factory::<dyn ReconcilePolicy>().is_some()
        {
            return Err("with `method = \"overwrite\"`, replicas look for no differences: remove it, or `policy.reconcile`".into());
        }
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(chooser) = &self.chooser {
            visit(Scope::Life, chooser.policy.meter());
        }
        if let Some(reconciler) = &self.reconciler {
            visit(Scope::Life, reconciler.meter());
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        for node in (0..view.nodes()).map(NodeId) {
            if let Some(chooser) = view.state(node).and_then(|replica| replica.chooser.as_ref()) {
                hooks.call(&chooser.policy, view.clock(node));
            }
            if let Some(reconciler) = view.state(node).and_then(|replica| replica.reconciler.as_ref()) {
                hooks.call(reconciler, view.clock(node));
            }
        }
    }

    fn adapt(parameters: &mut Parameters, place: &Place) {
        if parameters.memory.0 == 0 {
            // A checkpoint and a start need as much again as the documents, and some room must be left.
            parameters.memory.0 = place.memory / 3;
        }
        parameters.alone |= place.alone;
    }

    fn metrics() -> Vec<Metric> {
        crate::experiment::metrics::all()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations =
            Declarations::default().with_directions(crate::experiment::metrics::directions());
        declarations.whole_run_metrics = &["lost", "destroyed", "resurrected", "unchecked"];
        declarations.readers = |config: &Config, key| {
            // Replicas merge the rules of a collection, and only one remains.
            (key == "updates_win").then_some(Readers {
                name: "replicas",
                nodes: 0..config.nodes,
                must_agree: true,
            })
        };
        declarations.retries.is_definite_failure = |reply| matches!(reply, Reply::Refused(_));
        declarations.log_lines = Some(Self::log_lines);
        declarations.savings = Some(|_| None);
        // Replicas of still earlier versions differ only in what scenarios do not do.
        declarations.oldest_simulated_version = |_| Self::VERSION - 1;
        declarations.request_kinds = REQUEST_KINDS;
        declarations.footprint = |replica: &Self, whole| Some(replica.adjust_footprint(whole));
        declarations
    }

    fn replaceable_metrics() -> Vec<&'static str> {
        crate::experiment::metrics::replaceable().iter().map(|metric| metric.name).collect()
    }

    fn raw_writer(_: &Config, _: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::<ReplicaTables>::default())
    }

    fn checks() -> Vec<Check> {
        let check = |name, about| Check { name, about };
        vec![
            check(
                "nothing-acknowledged-is-lost",
                "if all replicas are up at the end, at least one holds each acknowledged write, or a later \
                 one that replaced it; if no client writes, each preloaded document",
            ),
            check(
                "no-resurrection",
                "if all replicas have converged at the end, documents that were deleted and not written \
                 again do not exist",
            ),
            check(
                "writes-exceed-reads",
                "the stamp of a write exceeds those of all earlier writes that its replica has shown of the \
                 document",
            ),
            check(
                "monotone-reads",
                "repeated reads of a document at one replica return the same write, or a later one",
            ),
        ]
    }

    fn conditions() -> Vec<Check> {
        vec![Check {
            name: "converged",
            about: "all replicas that are not left down are up and hold the same documents",
        }]
    }

    fn bears(config: &Config) -> Vec<FaultKind> {
        if config.parameters.flaw == crate::replica::Flaw::None {
            FaultKind::usual_and(&[FaultKind::LostDisk, FaultKind::MinorityDown])
        } else {
            FaultKind::USUAL.into()
        }
    }

    fn roles() -> &'static [&'static str] {
        &["replica"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let counts = self.store().collections().map(|(name, _)| self.store().count(name.as_str()));
        let (entries, tombstones) = counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1));
        let facts = [
            ("collections", self.store().collections().count().to_string()),
            ("documents", (entries - tombstones).to_string()),
            ("tombstones", tombstones.to_string()),
        ];
        let troubles: Vec<String> = self.unreported_refusals().into_iter().chain(self.held_back()).collect();
        let sentences = [("trouble", troubles.join("; ")), ("warning", self.warnings().join("; "))];
        facts.into_iter().chain(sentences.into_iter().filter(|(_, text)| !text.is_empty())).collect()
    }

    fn unready(&self) -> Option<String> {
        self.obstacle().map(|refusal| refusal.to_string())
    }

    fn gauges(&self) -> Vec<Gauge> {
        let counts = self.store().collections().map(|(name, _)| self.store().count(name.as_str()));
        let (entries, tombstones) = counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1));
        let mut gauges = vec![
            Gauge::number("seedbed_documents", "Documents.", (entries - tombstones) as u64),
            Gauge::number(
                "seedbed_documents_tombstones",
                "Deleted documents whose tombstones are still needed.",
                tombstones as u64,
            ),
            Gauge::number(
                "seedbed_documents_memory_bytes",
                "Estimated memory of all documents.",
                self.store().memory(),
            ),
            Gauge::number(
                "seedbed_documents_memory_limit_bytes",
                "Memory at which the replica takes no more documents; 0 stands for no limit.",
                self.configuration().parameters.memory.0,
            ),
            Gauge::number(
                "seedbed_documents_refused_total",
                "Messages and batches of other replicas that this one has refused.",
                self.refused,
            ),
        ];
        let age = |(peer, at): (&NodeId, &Time)| {
            let about = "Time since the last sync with this replica that left no difference.";
            Gauge::since("seedbed_documents_sync_age_seconds", about, *at).with("peer", peer.0.to_string())
        };
        gauges.extend(self.synced.iter().map(age));
        gauges.extend(self.failure_gauges());
        gauges
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Reconciled { outcome: Some(SessionOutcome::Equal), .. })
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        workload::command(load, None, turn, dice)
    }

    fn workload_keys() -> Option<WorkloadKeys<Self>> {
        Some(WorkloadKeys::of::<Workload>())
    }

    fn mismatch(parameters: &Parameters, load: &Load) -> Option<(&'static str, Problem)> {
        let known = parameters.collections.iter().map(String::as_str);
        let is_known = parameters.collections.contains(&load.collection);
        let problem = || Problem::unknown(Span::default(), "collection", &load.collection, known);
        (!is_known).then(|| ("collection", problem()))
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        match command.without_copies() {
            Command::PutDocument { .. } | Command::AddDocument { .. } | Command::WriteDocuments { .. } => {
                Some("put")
            }
            Command::UpdateDocument { .. } => Some("update"),
            Command::DeleteDocument { .. } | Command::DeleteMatching { .. } => Some("delete"),
            Command::GetDocument { .. } => Some("get"),
            Command::ReadCollection { .. } => Some("page"),
            _ => None,
        }
    }

    fn may_repeat(command: &Command) -> bool {
        command.is_read()
    }

    fn answer(reply: &Reply) -> Answer {
        match reply.of_coordinator() {
            Reply::Refused(Refusal::NoSuchDocument) => Answer::Done,
            Reply::Refused(_) | Reply::FewerCopies { .. } => Answer::Failed,
            Reply::WrittenEach(results) if results.iter().any(Result::is_err) => Answer::Failed,
            _ => Answer::Done,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        match reply.of_coordinator() {
            Reply::Refused(refusal) => Some(reason_of(refusal)),
            Reply::WrittenEach(results) => {
                results.iter().find_map(|result| result.as_ref().err()).map(reason_of)
            }
            Reply::FewerCopies { .. } => Some("too few replicas answered".into()),
            _ => None,
        }
    }

    /// An absent document is an answer, but another one than the document.
    fn is_same_result(recorded: &Reply, reply: &Reply) -> bool {
        matches!(recorded, Reply::Refused(_)) == matches!(reply, Reply::Refused(_))
    }
}

/// The text of a refusal, without what differs from command to command.
fn reason_of(refusal: &Refusal) -> String {
    match refusal {
        Refusal::Clock(_) | Refusal::OwnClock(_) => "a clock is too far ahead".into(),
        Refusal::NoMemory { .. } => "the replica has no memory for more documents".into(),
        Refusal::TooLarge { .. }
        | Refusal::StateTooLarge { .. }
        | Refusal::TooManyFields { .. }
        | Refusal::TooDeep { .. } => "the document is too large".into(),
        Refusal::WrongKind { .. } | Refusal::CounterOverflow(_) => "a value does not fit its field".into(),
        other => other.to_string(),
    }
}

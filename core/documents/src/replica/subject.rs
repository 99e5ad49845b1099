//! Replicas as a subject of experiments.

use seedbed_contract::policy::{Decision, Key, Meter, Policies, Scope};
use seedbed_contract::settings::{Probability, Problem, Span};
use seedbed_contract::{
    Answer, Check, Dice, FaultKind, Gauge, Json, Metric, NodeId, Place, Subject, Time, Turn,
};

use super::forge::ENOUGH;
use super::messages::{Command, Notice, Reply};
use super::parameters::{Ask, Load};
use super::{Config, Parameters, Peers, Replica, ReplicaProbe};
use crate::policy::PeerPolicy;
use crate::reconcile::SessionOutcome;
use crate::store::Query;
use crate::{DocumentId, Name};

/// The number of documents on a page that clients read.
const PAGE: u32 = 100;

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

    fn decisions() -> Vec<Decision> {
        let decision = Decision::new::<dyn PeerPolicy>("with which peer a replica syncs next");
        vec![decision.chosen_by::<Peers>(Key::Param("peers")).local()]
    }

    /// The configuration has only public fields, so it cannot take the policy. Each replica gets it in `equip`.
    fn set_policies(_: &mut Config, _: &Policies) -> Result<(), String> {
        Ok(())
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(chooser) = &self.chooser {
            visit(Scope::Life, chooser.policy.meter());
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
        let (metric, total) = (Metric::number, Metric::total);
        vec![
            total("writes", "", "acknowledged puts and updates"),
            total("deletions", "", "acknowledged deletions"),
            total("reads", "", "documents that clients read"),
            total("refused", "", "commands that replicas refused"),
            metric(
                "lost",
                "",
                "acknowledged writes that no replica holds at the end, unless a later write replaced them or faults destroyed all their disks",
            ),
            metric(
                "superseded",
                "",
                "acknowledged writes that lost at least one path to a concurrent write by the end",
            ),
            metric(
                "outdated",
                "",
                "acknowledged writes that lost paths only to later writes that had seen them",
            ),
            metric(
                "unchecked",
                "",
                "acknowledged writes that are not checked at the end, because there are too many",
            ),
            metric(
                "buried",
                "",
                "acknowledged writes with an older stamp than a value that their replica had already shown, \
                 so that they were lost at once",
            ),
            metric(
                "resurrected",
                "",
                "documents that exist at the end, although their deletion was acknowledged",
            ),
            metric("converged", "", "1 if all replicas hold the same documents at the end, else 0"),
            metric("documents", "", "documents at the end, on the first replica that is up"),
            metric("tombstones", "", "tombstones at the end, on the first replica that is up"),
            total("collected", "", "tombstones removed, summed over all replicas"),
            total("sessions", "", "finished sessions, counted by the replica that opened them"),
            total("given_up", "", "sessions that replicas gave up"),
            total("session_bytes", "B", "bytes of all sessions, with frames but without documents"),
            total("document_bytes", "B", "bytes of documents that sessions transferred"),
            total("documents_moved", "", "documents that sessions transferred"),
            total("items_touched", "", "entries, ranges and cells that sessions examined"),
            total("refused_from_peers", "", "messages and documents of peers that replicas refused"),
            total("sent", "", "messages sent between replicas"),
            metric(
                "reunion_ms",
                "ms",
                "from healing until all replicas hold the same documents, checked when sessions end",
            ),
            metric(
                "reunion_bytes",
                "B",
                "bytes of sessions and their documents, from healing until all replicas hold the same",
            ),
            Metric::samples(
                "settle_ms",
                "ms",
                "from a write, or a change of links or nodes, until all replicas hold the same documents; \
                 censored if another write or change comes first",
            ),
            Metric::samples(
                "sync_bytes",
                "B",
                "bytes of each session that found a difference, without documents",
            ),
            Metric::samples(
                "sync_all_bytes",
                "B",
                "bytes of each session that found a difference, with documents",
            ),
            Metric::samples("sync_round_trips", "", "round trips of each session that found a difference"),
        ]
    }

    fn checks() -> Vec<Check> {
        let check = |name, about| Check { name, about };
        vec![
            check(
                "nothing-acknowledged-is-lost",
                "if all replicas are up at the end, at least one holds each acknowledged write, or a later \
                 one that replaced it",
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
        if config.parameters.flaw == super::Flaw::None {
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
        vec![
            ("collections", self.store().collections().count().to_string()),
            ("documents", (entries - tombstones).to_string()),
            ("tombstones", tombstones.to_string()),
        ]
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
                self.config.parameters.memory.0,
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
        gauges
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Reconciled { outcome: Some(SessionOutcome::Equal), .. })
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let collection: Name = load.collection.parse().ok()?;
        let (id, ask) = if load.script.is_empty() {
            (dice.below(load.documents), drawn(load, dice))
        } else {
            (turn.client, *load.script.get(usize::try_from(turn.nth).ok()?)?)
        };
        let id = DocumentId::numbered(id);
        Some(match ask {
            Ask::Put => {
                let fields: Vec<String> =
                    (0..u64::from(load.fields)).map(|nth| field(nth, load, dice)).collect();
                let document = Json::parse(&format!("{{{}}}", fields.join(","))).ok()?;
                Command::PutDocument { collection, id, document, expected: None }
            }
            Ask::Update => {
                let nth = dice.below(u64::from(load.fields));
                let patch = Json::parse(&format!("{{{}}}", field(nth, load, dice))).ok()?;
                Command::UpdateDocument { collection, id, patch, expected: None }
            }
            Ask::Delete => Command::DeleteDocument { collection, id, expected: None },
            Ask::Get => Command::GetDocument { collection, id },
            Ask::Page => {
                Command::ReadCollection { collection, query: Query { limit: PAGE, ..Query::default() } }
            }
        })
    }

    fn mismatch(parameters: &Parameters, load: &Load) -> Option<(&'static str, Problem)> {
        let known = parameters.collections.iter().map(String::as_str);
        let is_known = parameters.collections.contains(&load.collection);
        let problem = || Problem::unknown(Span::default(), "collection", &load.collection, known);
        (!is_known).then(|| ("collection", problem()))
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Refused(_) => Answer::Failed,
            _ => Answer::Done,
        }
    }
}

/// Draws a command, by the shares of their kinds.
fn drawn(load: &Load, dice: &mut Dice<'_>) -> Ask {
    let kind = dice.below(u64::MAX);
    let within = |share: f64| Probability::new(share.min(1.0)).is_some_and(|share| share.happens(kind));
    let (puts, updates, deletes) = (load.puts.value(), load.updates.value(), load.deletes.value());
    match () {
        () if within(puts) => Ask::Put,
        () if within(puts + updates) => Ask::Update,
        () if within(puts + updates + deletes) => Ask::Delete,
        () => Ask::Get,
    }
}

/// A field with a random value.
fn field(nth: u64, load: &Load, dice: &mut Dice<'_>) -> String {
    let mut text = format!("{:016x}", dice.below(u64::MAX));
    while text.len() < load.bytes as usize {
        text.push('.');
    }
    text.truncate(load.bytes as usize);
    format!("\"f{nth}\":\"{text}\"")
}

//! The store as a subject of experiments and clusters.

use std::sync::Arc;

use seedbed_contract::footprint::Footprint;
use seedbed_contract::history::{Action, Operation, Outcome, Value};
use seedbed_contract::policy::{Decision, EndHooks, Meter, Policies, Scope};
use seedbed_contract::raw::RawWriter;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::Bytes;
use seedbed_contract::{
    self as contract, Check, Declarations, Dice, FaultKind, Gauge, Metric, NodeId, Store, Subject, Turn,
    UnusedKey, View, WorkloadKeys,
};
use seedbed_core_log as replication;

use super::policy::PlacementPolicy;
use super::{
    Answer, CLUSTER_KEY, Command, Condition, Config, Entry, FileError, Files, FilesProbe, Job, JobOutcome,
    Load, NodeState, Notice, Parameters, Reply, code,
};
use crate::experiment::raw::FilesWriter;
use crate::experiment::workload::recorded;
use crate::experiment::{probe, workload, zones};

/// The chunks that one job lists.
const LISTED_MAX: usize = 8192;
/// The bytes in all files of a workload on the real engine, whose nodes share one temporary folder.
const REAL_BYTES_MAX: u64 = 2 << 30;

const CATALOGUE_IS_BEHIND: &str = "the catalogue has lost changes that it had confirmed, so this node deletes no chunks: \
    put the voters' latest data back, or restart this node to accept the loss";

const REQUEST_KINDS: &[RequestKind] = &[
    RequestKind::always("upload", &[]),
    RequestKind::always("download", &[]),
    RequestKind::on_demand("delete"),
    RequestKind::on_demand("health"),
    RequestKind::on_demand("layout"),
    RequestKind::on_demand("share"),
    RequestKind::on_demand("view"),
];

impl Subject for Files {
    type Settings = Parameters;
    type Load = Load;
    type Probe = FilesProbe;

    const ABOUT: &'static str =
        "files in replicated chunks, with repair, scrub and migration; the catalogue is on Raft";
    const SECRET: Option<&'static str> = Some(CLUSTER_KEY);
    const TELLS_RECORDS: bool = false;
    const HAS_SHORT_STEPS: bool = true;
    const PACKS_BLOBS: bool = true;

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        let mut keys = vec![
            UnusedKey::new("params.cluster_key", "the files of a workload have a key of their own"),
            UnusedKey::new("overlay", "the protocol never asks for its neighbours"),
            UnusedKey::new(
                "fault.grace",
                "a node that leaves hands no chunk over. To drain it first, give it the weight 0",
            ),
            UnusedKey::new(
                "clocks.skew",
                "no figure depends on the wall clock. `clocks.drift_ppm` changes the timers",
            ),
        ];
        let of_jobs = ["cpu.cores", "cpu.speed", "cpu.node", "cpu.discipline", "class.cores", "class.speed"];
        keys.extend(
            of_jobs.map(|path| UnusedKey::new(path, "the store's jobs take no time: use `cpu.step`")),
        );
        if parameters.copies == 1 && parameters.write_quorum > 1 {
            keys.push(UnusedKey::new(
                "params.write_quorum",
                "with `copies = 1`, each write waits for that copy",
            ));
        }
        if parameters.flaw == super::Flaw::NoScrub {
            let scrub = ["params.scrub_every", "params.scrub_rate"];
            keys.extend(scrub.map(|path| UnusedKey::new(path, "`flaw = \"no-scrub\"` turns the scrub off")));
        }
        keys
    }

    fn decisions() -> Vec<Decision> {
        let decision = Decision::new::<dyn PlacementPolicy>("where the copies of a chunk go");
        let placement = decision.with_built_in(
            "rendezvous",
            "Weighted rendezvous hashing across zones, which avoids nearly full nodes.",
        );
        [placement].into_iter().chain(super::chunking::decisions()).chain([code::decision()]).collect()
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.set_policies(policies)
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        if let Some(meter) = self.placement.meter() {
            visit(Scope::Life, meter);
        }
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        (0..view.nodes())
            .filter_map(|node| view.state(NodeId(node)))
            .for_each(|node| node.placement.end(hooks));
    }

    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        let corpus = config.corpus.as_ref()?.of_run(config.chunking.as_ref(), seed)?;
        Some(Config { corpus: Some(Arc::new(corpus)), ..config.clone() })
    }

    fn config_for_real_engine(config: &Config) -> Option<Config> {
        Some(config.with_real_bytes())
    }

    fn promises_linearizability(_: &Config, load: &Load) -> bool {
        // Views of shares are not operations.
        load.views.is_none()
    }

    fn metrics() -> Vec<Metric> {
        probe::metrics()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = Declarations::default()
            .with_directions(probe::directions())
            .with_following(|node: &Self| node.log.followed_leader());
        declarations.fit_to_hardware = Some(zones::fit);
        declarations.may_excuse_history = true;
        declarations.verify_config = Config::check_threshold;
        declarations.savings = Some(|_| None);
        declarations.retries.with_key = |command, key| match command {
            Command::Log(command) => Command::Log(command.with_key(key)),
            other => other,
        };
        declarations.retries.key_of = |command| {
            if let Command::Log(command) = command { command.key() } else { None }
        };
        declarations.retries.is_definite_failure =
            |reply| matches!(reply, Reply::Refused(FileError::Log(refusal)) if refusal.is_certain());
        declarations.whole_run_metrics = &["files_lost", "files_with_lost_chunks", "new_bytes"];
        declarations.readers = Config::readers;
        declarations.request_kinds = REQUEST_KINDS;
        declarations.footprint = |node, whole| {
            let needed = node.log.machine().needed_items();
            Some(Footprint { needed, ..node.log.without_retained_entries(whole) })
        };
        declarations.miss = |kind, reply| match reply {
            Reply::Refused(FileError::NoFile) if kind == "download" => Some("the file is absent"),
            Reply::Forbidden => Some("the user may not read the file"),
            _ => None,
        };
        // The simulated client has a key of its own, so no real one could read its files.
        declarations.is_only_for_scenarios = |command| {
            matches!(
                command,
                Command::Upload(..)
                    | Command::UploadInParts { .. }
                    | Command::Download(_)
                    | Command::DownloadAs(..)
            )
        };
        declarations
    }

    fn replaceable_metrics() -> Vec<&'static str> {
        probe::replaceable_metrics().iter().map(|metric| metric.name).collect()
    }

    fn raw_writer(config: &Config, nodes: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::new(FilesWriter::new(config, nodes)))
    }

    fn checks() -> Vec<Check> {
        [probe::PROMISES, replication::PROMISES].concat()
    }

    fn conditions() -> Vec<Check> {
        [probe::CONDITIONS, replication::CONDITIONS].concat()
    }

    fn bears(config: &Config) -> Vec<FaultKind> {
        let parameters = &config.parameters;
        if parameters.flaw != super::Flaw::None {
            return FaultKind::USUAL.into();
        }
        let mut kinds = config.log.tolerated_faults();
        // A chunk may have only the copies of its write quorum, and one of them must remain, or enough shards.
        let quorum = parameters.write_quorum.min(parameters.copies);
        let spare = u32::from(quorum) - code::needed(config.code) as u32;
        kinds.retain(|kind| match kind {
            FaultKind::LostDisk => spare > 0 && config.log.voters.len() > 1,
            FaultKind::MinorityDown => spare >= config.nodes.saturating_sub(1) / 2,
            _ => true,
        });
        kinds
    }

    fn roles() -> &'static [&'static str] {
        replication::ROLES
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "Reads and writes need a majority of the voters, each of which holds the whole catalogue in memory.",
            "A damaged copy counts as good until a read or a scrub finds it.",
        ]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let mut facts = self.log.group_facts();
        facts.push(("chunks", self.inventory.holdings.chunks.to_string()));
        facts
    }

    fn unready(&self) -> Option<String> {
        if self.reporting.is_foreign {
            return Some(FileError::Foreign.to_string());
        }
        if self.reporting.is_catalogue_behind() && self.log.halted().is_none() {
            return Some(CATALOGUE_IS_BEHIND.into());
        }
        self.log.unready().or_else(|| {
            self.reporting
                .incarnation
                .is_none()
                .then(|| "the node has not registered with the catalogue yet".into())
        })
    }

    fn gauges(&self) -> Vec<Gauge> {
        let (own, chunks) = (&self.inventory, &self.log.machine().chunks);
        let mut gauges = vec![
            Gauge::number("seedbed_files_chunks", "Chunks on this node.", own.holdings.chunks),
            Gauge::number(
                "seedbed_files_chunk_bytes",
                "Bytes of the chunks on this node.",
                own.holdings.bytes,
            ),
            Gauge::number(
                "seedbed_files_damaged_total",
                "Damaged or lost copies that this node has found.",
                own.damaged,
            ),
        ];
        gauges.extend(self.log.group_gauges());
        gauges.extend(self.coordinator.iter().flat_map(|coordinator| coordinator.gauges()));
        if self.log.leads() {
            let below = |copies: u8| {
                let groups = chunks.groups().filter(|(holders, _)| {
                    chunks.layout.count(holders, |node| node.state == NodeState::Up) < copies.into()
                });
                groups.map(|(_, group)| group.chunks).sum()
            };
            gauges.push(Gauge::number(
                "seedbed_files_degraded_chunks",
                "Chunks with too few copies.",
                below(chunks.layout.copies),
            ));
            gauges.push(Gauge::number(
                "seedbed_files_unavailable_chunks",
                "Chunks on no node that is up.",
                below(1),
            ));
        }
        gauges
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(
            notice,
            Notice::Stored(_)
                | Notice::Deleted(..)
                | Notice::Copied(_)
                | Notice::Log(replication::Notice::Checkpoint { .. })
        )
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        workload::command(load, 0, None, turn.number, dice)
    }

    fn may_repeat(command: &Command) -> bool {
        match command {
            Command::Log(command) => command.may_repeat(),
            Command::Write(..) | Command::Upload(..) | Command::UploadInParts { .. } => false,
            Command::Read(_) | Command::Health | Command::Download(_) | Command::DownloadAs(..) => true,
        }
    }

    fn workload_keys() -> Option<WorkloadKeys<Self>> {
        Some(WorkloadKeys::of::<workload::Workload>())
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(match command {
            Command::Upload(..) | Command::UploadInParts { .. } => "upload",
            Command::Download(_) | Command::DownloadAs(..) => "download",
            Command::Health => "health",
            Command::Log(replication::Command::Change { entry, .. }) => match **entry {
                Entry::Delete(..) => "delete",
                Entry::Assign(..) => "layout",
                Entry::Share(..) => "share",
                Entry::View(..) => "view",
                _ => return None,
            },
            _ => return None,
        })
    }

    fn unreal(load: &Load) -> Option<(&'static str, String)> {
        let sizes = load.sizes.iter().map(|size| size.0);
        let first = sizes.clone().cycle().take(load.files as usize).fold(0, u64::saturating_add);
        // A later upload may have any of the sizes.
        let bytes = sizes.fold(first, u64::max);
        (load.views.is_none() && bytes > REAL_BYTES_MAX).then(|| {
            (
                "sizes",
                format!(
                    "these files have {} together: use fewer or smaller ones, with at most {}",
                    Bytes(bytes),
                    Bytes(REAL_BYTES_MAX)
                ),
            )
        })
    }

    fn issued_numbers(reply: &Reply) -> Vec<u64> {
        recorded::issued_numbers(reply)
    }

    fn visit_numbers(command: &mut Command, visit: &mut dyn FnMut(&mut u64)) {
        recorded::visit_numbers(command, visit);
    }

    fn is_same_result(recorded: &Reply, reply: &Reply) -> bool {
        recorded::is_same_result(recorded, reply)
    }

    fn answer(reply: &Reply) -> contract::Answer {
        match reply {
            Reply::Refused(error) if *error != FileError::NoFile => contract::Answer::Failed,
            _ => contract::Answer::Done,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        if let Reply::Refused(error) = reply { Some(error.reason()) } else { None }
    }

    fn operation(command: &Command, reply: Option<&Reply>) -> Option<Operation> {
        let (name, action) = match command {
            Command::Upload(name, seed, _) | Command::UploadInParts { name, seed, .. } => {
                (name, Action::Write((*seed).into()))
            }
            Command::Download(name) | Command::DownloadAs(name, _) => (name, Action::Read),
            Command::Log(replication::Command::Change { entry, .. }) => match &**entry {
                Entry::Delete(name, Condition::None) => (name, Action::Delete),
                _ => return None,
            },
            _ => return None,
        };
        let outcome = match reply {
            Some(Reply::Downloaded(seed, _)) => Outcome::value(*seed),
            Some(Reply::Refused(FileError::NoFile)) if action == Action::Read => {
                Outcome::value(Value::Absent)
            }
            Some(Reply::Answer(Answer::Written(..) | Answer::Done) | Reply::Refused(FileError::NoFile)) => {
                Outcome::DONE
            }
            Some(Reply::Refused(FileError::Log(refusal))) if !refusal.is_certain() => Outcome::Unknown,
            Some(_) => Outcome::Failed,
            None => Outcome::Unknown,
        };
        Some(Operation::new(name.as_str(), action).with(outcome))
    }

    fn perform(_: &Config, job: &Job, store: &dyn Store) -> Option<JobOutcome> {
        match job {
            Job::List(after) => store.list(*after, LISTED_MAX).map(JobOutcome::Listed),
            Job::Room => Some(JobOutcome::Room(store.room())),
        }
    }
}

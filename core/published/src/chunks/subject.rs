//! The store as a subject of experiments.

use seedbed_contract::{
    Answer, BlobId, Check, Declarations, Dice, Directions, Duration, Metric, NodeId, Store, Subject, Turn,
    UnusedKey,
};
use seedbed_core_files::shared_metrics;
use seedbed_core_files::{DOWNLOAD_FAILED, DOWNLOADS, UPLOAD_FAILED, UPLOADS};

use super::content::REAL_MAX;
use super::{Chunks, ChunksProbe, Command, Config, GATEWAY, Job, Load, Parameters, Refusal, Reply};

impl Subject for Chunks {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ChunksProbe;
    const ABOUT: &'static str =
        "cloud store with one gateway: files split into chunks, with one copy of each chunk";

    fn unused_keys(_: &Parameters, _: u32) -> Vec<UnusedKey> {
        vec![UnusedKey::new("overlay", "the protocol never asks for its neighbours")]
    }

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        if nodes < 2 {
            return Err("needs at least 2 nodes: a gateway and a storage node".into());
        }
        Ok(Config { parameters: parameters.clone(), nodes })
    }

    fn metrics() -> Vec<Metric> {
        let metric = Metric::number;
        vec![
            UPLOADS,
            UPLOAD_FAILED,
            DOWNLOADS,
            DOWNLOAD_FAILED,
            metric(
                "available",
                "ratio",
                "share of downloads at the gateway for which it could reach all chunks intact",
            ),
            metric(
                "node_availability",
                "ratio",
                "share of storage nodes that the gateway could reach, sampled at each download",
            ),
            metric(
                "availability_formula",
                "ratio",
                "p^c, the expected availability: p is the node availability, c the number of nodes of the \
                 file",
            ),
            metric(
                "silent_losses",
                "",
                "chunks that the gateway lists although their node has lost them, also in a warm-up",
            ),
            metric("orphans", "", "chunks that belong to no file, on nodes that are up at the end"),
            metric("imbalance", "", "chunks on the fullest storage node at the end, divided by the mean"),
            Metric::samples("detection_ms", "ms", "from the crash of a node until the store marks it down"),
            Metric::samples(
                "silence_ms",
                "ms",
                "from the last heartbeat of a node until the gateway marks it offline",
            ),
            Metric::total("ignored", "", "messages from a wrong sender, and answers to no current request"),
            shared_metrics::FORBIDDEN_DOWNLOADS,
            shared_metrics::READABLE_FILES,
            shared_metrics::STORED_BYTES,
        ]
    }

    fn declarations() -> Declarations<Self> {
        let directions = Directions::new()
            .lower(&[
                "upload_failed",
                "download_failed",
                "silent_losses",
                "orphans",
                "imbalance",
                "detection_ms",
                "forbidden_downloads",
                "readable_files",
            ])
            .higher(&["available"])
            .neither(&[
                "uploads",
                "downloads",
                "node_availability",
                "availability_formula",
                "silence_ms",
                "ignored",
                "stored_bytes",
            ]);
        let mut declarations = Declarations::default().with_directions(directions);
        declarations.retries.is_definite_failure =
            |reply| matches!(reply, Reply::Refused(refusal) if *refusal != Refusal::TimedOut);
        declarations.whole_run_metrics = &["silent_losses"];
        declarations
    }

    fn checks() -> Vec<Check> {
        let check = |name, about| Check { name, about };
        vec![
            check("no-silent-loss", "each node has every chunk that the gateway lists for it"),
            check("downloads-are-right", "each download returns the content that was uploaded"),
        ]
    }

    fn conditions() -> Vec<Check> {
        vec![Check {
            name: "all-files-whole",
            about: "the node of every chunk of every file is up and has the chunk",
        }]
    }

    fn roles() -> &'static [&'static str] {
        &["gateway", "storage"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Gateway(gateway) => {
                let catalogue = gateway.catalogue();
                let online = catalogue.nodes().filter(|(_, is_online)| *is_online).count();
                vec![
                    ("files", catalogue.files().len().to_string()),
                    ("nodes online", format!("{online} of {}", catalogue.nodes().len())),
                ]
            }
            Self::Storage(storage) => vec![("chunks", storage.chunks().len().to_string())],
        }
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "There is one copy of each chunk: a file is available only while all its nodes are up.",
            "A storage node deletes its chunks when it restarts, but the gateway still lists them.",
            "The gateway marks a node offline 60-90 s after its last heartbeat, so 30-90 s after its crash.",
            "The gateway is a single point of failure.",
        ]
    }

    fn command(load: &Load, Turn { number, .. }: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let name = |number: u64| format!("file-{number}");
        if number >= load.files && !load.uploads.happens(dice.below(u64::MAX)) {
            let name = name(dice.below(load.files));
            return Some(match load.grant.clone() {
                Some(grant) => Command::DownloadAs { name, grant },
                None => Command::Download { name },
            });
        }
        let length = load.sizes.get(number as usize % load.sizes.len().max(1))?.0;
        let file = if load.replace && number >= load.files { dice.below(load.files) } else { number };
        Some(Command::Upload { name: name(file), seed: number, length })
    }

    fn may_repeat(command: &Command) -> bool {
        !matches!(command, Command::Upload { .. })
    }

    fn serving_nodes(_: &Config, _: &Load, _: u32) -> Option<Vec<NodeId>> {
        Some(vec![GATEWAY])
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        match command {
            Command::Upload { .. } => Some("upload"),
            Command::Download { .. } | Command::DownloadAs { .. } => Some("download"),
            _ => None,
        }
    }

    fn unreal(load: &Load) -> Option<(&'static str, String)> {
        let is_large = load.sizes.iter().any(|size| size.0 > REAL_MAX);
        let why = || {
            format!("files above {} KiB have a length and a content address, but no bytes", REAL_MAX >> 10)
        };
        is_large.then(|| ("sizes", why()))
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Refused(_) => Answer::Failed,
            _ => Answer::Done,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Refused(refusal) = reply else { return None };
        let reason = match refusal {
            Refusal::NotTheGateway => "the node is not the gateway",
            Refusal::BadName => "the name is invalid",
            Refusal::NameTaken => "the name is taken",
            Refusal::EmptyFile => "the file is empty",
            Refusal::TooLong => "the file is too long",
            Refusal::Busy => "the gateway has too many files or requests",
            Refusal::NoNodes => "no storage node is online",
            Refusal::NotFound => "there is no such file",
            Refusal::Offline => "the node of a chunk is offline",
            Refusal::Gone => "a node has lost its chunk",
            Refusal::Damaged => "a chunk is damaged",
            Refusal::NoRoom => "a disk is full",
            Refusal::TimedOut => "a storage node did not answer in time",
        };
        Some(reason.into())
    }

    fn cost(config: &Config, Job::Hash { length, .. }: &Job) -> Duration {
        let nanos =
            u128::from(*length) * 8 * 1_000_000_000 / u128::from(config.parameters.hash_rate.0.max(1));
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    fn perform(_: &Config, Job::Hash { id, .. }: &Job, store: &dyn Store) -> Option<BlobId> {
        let blob = store.blob(*id)?;
        Some(blob.bytes().map_or(blob.id(), |bytes| BlobId(*blake3::hash(bytes).as_bytes())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::settings::{Bytes, Probability};
    use seedbed_contract::{Keys, Life};

    #[test]
    fn hashing_costs_time_by_length() {
        let config = Config::default();
        let cost = |length| Chunks::cost(&config, &Job::Hash { id: BlobId([0; 32]), length });
        assert_eq!(cost(7_400_000_000), Duration::from_secs(1));
        assert!(cost(u64::MAX) > Duration::from_secs(86_400));
    }

    #[test]
    fn uploads_come_first_then_the_mix() {
        let load = Load {
            files: 3,
            uploads: Probability::of(0.25),
            sizes: vec![Bytes(9), Bytes(10)],
            ..Load::default()
        };
        let keys = Keys::from_seed(1);
        let command = |number| {
            let mut dice = Dice::new(&keys, NodeId(0), Life(0), number);
            Chunks::command(&load, Turn { number, client: number, nth: 0 }, &mut dice).unwrap()
        };
        let upload =
            |number: u64, length| Command::Upload { name: format!("file-{number}"), seed: number, length };
        assert_eq!([0, 1, 2].map(command), [upload(0, 9), upload(1, 10), upload(2, 9)]);
        let later = (3..1003).map(command);
        let uploads = later.filter(|command| matches!(command, Command::Upload { .. })).count();
        // A quarter of 1,000, give or take five standard deviations of 13.7.
        assert!(uploads.abs_diff(250) < 69, "{uploads}");
    }

    #[test]
    fn a_system_needs_a_storage_node() {
        assert!(Chunks::config(&Parameters::default(), 1).is_err());
        assert!(Chunks::config(&Parameters::default(), 2).is_ok());
    }
}

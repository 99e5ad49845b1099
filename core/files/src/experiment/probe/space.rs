//! The space that the files take at the end, with and without what they share.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{BlobId, Findings, Metric, NodeId};

use crate::experiment::workload::content::Keyed;
use crate::experiment::workload::corpus::{Corpus, CorpusFile};
use crate::layout::Nodes;
use crate::{Catalogue, Config, File, cipher};

pub(super) const METRICS: [Metric; 8] = [
    Metric::number("logical_bytes", "B", "sizes of all files at the end"),
    Metric::number(
        "unique_bytes",
        "B",
        "one copy of their distinct chunks at the end, and `inline_bytes`, before encryption",
    ),
    Metric::number(
        "inline_bytes",
        "B",
        "sizes of the files up to 4 KiB at the end, which the catalogue holds, and never shares",
    ),
    Metric::number(
        "catalogue_bytes",
        "B",
        "memory for the entries of all files at the end in one replica of the catalogue",
    ),
    Metric::number("deduplication_ratio", "", "`logical_bytes` divided by `unique_bytes`, at the end"),
    Metric::number("unique_chunks", "", "distinct chunks of all files at the end"),
    Metric::samples(
        "chunk_size",
        "B",
        "length of each distinct chunk at the end, with a chunker, deduplication, `versions` or `edits`",
    ),
    Metric::samples(
        "new_bytes",
        "B",
        "what each version after the first adds to `unique_bytes` at the end, unless a file was replaced or deleted",
    ),
];

/// Follows which files of `versions` or `edits` have been stored.
#[derive(Clone, Debug, Default)]
pub(super) struct Space {
    acknowledged: OrderedSet<String>,
    /// Why the figures are not what the scenario has asked for.
    pub(super) warnings: Vec<String>,
}

/// The files that have been counted.
#[derive(Default)]
struct Totals {
    logical: u64,
    unique: u64,
    inline: u64,
    catalogue: u64,
    parts: usize,
    /// The distinct chunks, with their lengths.
    chunks: OrderedMap<BlobId, u64>,
}

impl Totals {
    fn add(&mut self, name: &str, file: &File, catalogue: &Catalogue, config: &Config) {
        let size = file.metadata.size;
        let content = Keyed::of(&file.metadata, config).map(|file| file.content);
        let mut parts = 0;
        for (_, chunk) in catalogue.chunks_of(file.object) {
            // The catalogue knows only what a node stores, which encryption or a code has changed.
            let length = match &content {
                Some(content) => content.offset(parts + 1) - content.offset(parts),
                None => u64::from(chunk.length).saturating_sub(cipher::OVERHEAD as u64),
            };
            if self.chunks.insert(chunk.id, length).is_none() {
                self.unique += length;
            }
            parts += 1;
        }
        if !file.inline.is_empty() {
            self.inline += size;
            self.unique += size;
        }
        self.logical += size;
        self.parts += parts as usize;
        self.catalogue += catalogue.memory_of(name, file);
    }
}

impl Space {
    pub(super) fn on_acknowledged(&mut self, name: &str, config: &Config) {
        if config.corpus.is_some() {
            self.acknowledged.insert(name.into());
        }
    }

    pub(super) fn finish(&mut self, catalogue: Option<&Catalogue>, config: &Config, findings: &mut Findings) {
        let is_complete = config.corpus.as_ref().is_none_or(|corpus| self.check_stored(corpus, catalogue));
        let Some(catalogue) = catalogue else { return };
        // After later uploads or deletions, a name no longer tells the version of its content.
        let is_listed = |file: &CorpusFile| {
            let listed = catalogue.files.get(file.name.as_str());
            listed
                .and_then(|it| Keyed::of(&it.metadata, config))
                .is_some_and(|it| it.content.seed == file.seed)
        };
        let is_unchanged = config.corpus.iter().all(|corpus| corpus.files.iter().all(is_listed));
        let mut totals = Totals::default();
        let mut counted = OrderedSet::new();
        let files = config
            .corpus
            .iter()
            .flat_map(|corpus| corpus.files.chunk_by(|one, next| one.version == next.version));
        for version in files {
            let before = totals.unique;
            for name in version.iter().map(|file| file.name.as_str()) {
                counted.insert(name);
                catalogue
                    .files
                    .get(name)
                    .into_iter()
                    .for_each(|file| totals.add(name, file, catalogue, config));
            }
            if is_unchanged && version[0].version > 1 {
                findings.sample("new_bytes", (totals.unique - before) as f64);
            }
        }
        for (name, file) in catalogue.all_files().filter(|(name, _)| !counted.contains(name)) {
            totals.add(name, file, catalogue, config);
        }
        totals.report(is_complete, config, findings);

        let parameters = &config.parameters;
        let storing =
            (0..config.nodes).filter(|node| parameters.assignment(NodeId(*node)).weight > 0).count();
        let is_short = |(holders, _): (&Nodes, _)| holders.len() < parameters.copies.into();
        if storing < parameters.copies.into()
            && !parameters.growing
            && catalogue.chunks.groups().any(is_short)
        {
            self.warnings.push(format!(
                "a chunk should have {} copies or shards, but only {storing} nodes have a weight, so it has fewer: add nodes",
                parameters.copies
            ));
        }
        let may_share = config.chunking.as_ref().is_some_and(|chunking| chunking.deduplication().is_some());
        if !may_share && totals.parts > totals.chunks.len() {
            let warning = "files with equal seeds share their chunks, although deduplication is off: give each its own seed";
            for metric in ["unique_bytes", "unique_chunks", "deduplication_ratio", "new_bytes"] {
                findings.withhold(metric);
            }
            self.warnings.push(warning.into());
        }
    }

    /// Whether each file has been in the store. A client may have given up on an upload that ended well.
    fn check_stored(&mut self, corpus: &Corpus, catalogue: Option<&Catalogue>) -> bool {
        let is_listed = |name: &str| catalogue.is_some_and(|catalogue| catalogue.files.get(name).is_some());
        let is_complete =
            corpus.files.iter().all(|file| self.acknowledged.contains(&file.name) || is_listed(&file.name));
        if !is_complete {
            self.warnings.push(format!(
                "not all {} files of `{}` were stored, so `logical_bytes` and `unique_bytes` are only lower bounds: see \
                 `upload_failed`, or give the clients more time and commands",
                corpus.files.len(),
                corpus.key()
            ));
        }
        is_complete
    }
}

impl Totals {
    fn report(&self, is_complete: bool, config: &Config, findings: &mut Findings) {
        let numbers = [
            ("logical_bytes", self.logical),
            ("unique_bytes", self.unique),
            ("inline_bytes", self.inline),
            ("catalogue_bytes", self.catalogue),
            ("unique_chunks", self.chunks.len() as u64),
        ];
        for (metric, value) in numbers {
            match is_complete {
                true => findings.number(metric, value as f64),
                false => findings.unfinished(metric, value as f64),
            }
        }
        if is_complete && self.unique > 0 {
            findings.number("deduplication_ratio", self.logical as f64 / self.unique as f64);
        }
        // Otherwise, nearly all chunks have one size, and would only fill the table of samples.
        if config.chunking.is_some() || config.corpus.is_some() {
            self.chunks.values().for_each(|length| findings.sample("chunk_size", *length as f64));
        }
    }
}

//! The commands of clients.

pub(crate) mod assembly;
pub(crate) mod client;
pub(crate) mod content;
pub(crate) mod corpus;
pub(crate) mod download;
pub(crate) mod recorded;
pub(crate) mod turns;

use std::sync::Arc;

use seedbed_contract::popularity::Popularity;
use seedbed_contract::settings::{Bytes, Node, Probability, Problem, Problems, Setting, Shape, Span, Value};
use seedbed_contract::users::{Grant, Level, Names};
use seedbed_contract::workload_keys::Preloading;
use seedbed_contract::{CommandGenerator, Dice, NodeId, Turn, WorkloadSetup};

use crate::chunking::Chunking;
use crate::{
    Assignment, CHUNK, Command, Condition, Config, Entry, Files, Load, Query, Share, Viewer, check_name,
};
use corpus::{Corpus, CorpusFile, Generated, Manifest, Pieces, SEED_BITS};

/// A chunker is tried on this many bytes before the runs, so that most of its mistakes are errors of the scenario.
const TRIED_BYTES: u64 = 2 * CHUNK as u64;
/// The top folder of all names, if there are multipart uploads.
const BUCKET: &str = "bucket";
/// Otherwise, that of the files of `versions` and `edits`.
const FOLDER: &str = "versions";
/// A node registers at its next heartbeat once there is a leader, and the gateways hear of it at theirs.
const HEARTBEATS_TO_REGISTER: u64 = 4;

/// The commands of one workload.
#[derive(Default)]
pub(crate) struct Workload {
    load: Load,
    /// None with `files` and `sizes`.
    corpus: Option<Arc<Corpus>>,
    /// None if all files are equally popular.
    popularity: Option<Popularity>,
    /// See [`FileSets`].
    set: usize,
}

/// Workloads share their files. Beside `stored` ones, those with other `sizes` get a set of their own, since they would overwrite them.
#[derive(Clone, Debug, Default)]
pub(crate) struct FileSets {
    /// By the number of the set.
    sizes: Vec<Vec<Bytes>>,
    has_stored: bool,
}

/// A key, and what is wrong with it.
type KeyProblem = (&'static str, Box<Problem>);

impl Setting for Workload {
    fn shape() -> Shape {
        Load::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let load = Load::read(node, problems)?;
        let written = |key: &&str| node.table().is_some_and(|table| table.find(key).is_some());
        let source =
            if load.versions.is_empty() { load.edits.as_ref().map(|_| "edits") } else { Some("versions") };
        if let Some(source) = source
            && let Some(other) =
                ["edits", "files", "sizes", "views"].into_iter().filter(written).find(|key| *key != source)
        {
            let message = format!("`{source}` and `{other}` both say which files there are");
            problems.push(Problem::new(node.span, message).help("remove one of the two keys"));
            return None;
        }
        if load.views.is_some() && (load.stored || load.zipf > 0.0) {
            problems.push(
                Problem::new(node.span, "with `views`, there are no files for `stored` or `zipf`")
                    .help("remove these keys"),
            );
            return None;
        }
        Some(Self { load, corpus: None, popularity: None, set: 0 })
    }

    fn write(&self) -> Option<Value> {
        self.load.write()
    }
}

impl CommandGenerator<Files> for Workload {
    fn load(&self) -> Load {
        let load = self.load.clone();
        let Some(corpus) = &self.corpus else { return load };
        // The real engine judges by these two keys whether the files fit on its disk.
        Load { files: 1, sizes: vec![Bytes(corpus.files.iter().map(|file| file.size).sum())], ..load }
    }

    fn prepare(&mut self, setup: WorkloadSetup<'_, Files>) -> Result<(), KeyProblem> {
        let FileSets { sizes, has_stored } = &setup.config.file_sets;
        if self.load.stored || *has_stored {
            self.set = sizes.iter().position(|known| *known == self.load.sizes).unwrap_or(sizes.len());
        }
        self.read_files(setup)?;
        self.popularity = (self.load.zipf > 0.0).then(|| Popularity::new(self.files(), self.load.zipf));
        Ok(())
    }

    fn configure(&self, config: &mut Config) -> bool {
        // Only later workloads read this.
        config.file_sets.has_stored |= self.load.stored;
        if self.set == config.file_sets.sizes.len() {
            config.file_sets.sizes.push(self.load.sizes.clone());
        }
        let Some(corpus) = &self.corpus else { return false };
        config.corpus = Some(Arc::clone(corpus));
        true
    }

    fn command(&self, load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        if self.load.stored {
            return self.numbered(load, self.files() + turn.number, dice);
        }
        let only_uploads =
            self.corpus.is_some() && shares(load).iter().all(|(_, share)| *share == Probability::NEVER);
        if only_uploads && turn.number >= self.files() {
            None
        } else {
            self.numbered(load, turn.number, dice)
        }
    }

    fn preloading(&self, config: &Config) -> Option<Preloading> {
        let sizes = &self.load.sizes;
        let mean = |of_size: fn(u64) -> u64| {
            sizes.iter().map(|size| of_size(size.0) as f64).sum::<f64>() / sizes.len() as f64
        };
        let holders = config.code.map_or(config.parameters.copies, crate::code::Code::shards);
        let share = (f64::from(holders) / f64::from(config.nodes)).min(1.0);
        self.load.stored.then(|| Preloading {
            items: self.files(),
            settling: config.parameters.heartbeat * HEARTBEATS_TO_REGISTER,
            writes: share * mean(|size| size.div_ceil(crate::CHUNK as u64)),
            bytes: share * mean(|size| size) / crate::code::needed(config.code) as f64,
            backlog_bytes: crate::storage::inventory::STORING_MAX,
        })
    }

    fn preload_command(&self, item: Option<u64>, dice: &mut Dice<'_>) -> Option<Command> {
        match item {
            Some(file) => self.numbered(&self.load, file, dice),
            // Any question needs a leader.
            None => Some(Query::Parts(0, 0).into()),
        }
    }
}

impl Workload {
    fn read_files(&mut self, setup: WorkloadSetup<'_, Files>) -> Result<(), KeyProblem> {
        let load @ Load { versions, edits, .. } = &self.load;
        let chunking = setup.config.chunking.as_ref();
        let folder = if load.multipart == Probability::NEVER { FOLDER } else { BUCKET };
        let corpus = match edits {
            Some(edits) => {
                try_chunker(chunking, edits.size, "edits")?;
                Corpus::of_edits(folder, edits)
            }
            None if versions.is_empty() => return check_sizes(chunking, load),
            None => read_versions(folder, versions, &setup)?,
        };
        if let Some(earlier) = &setup.config.corpus {
            let message = format!(
                "an earlier workload has `{}`, and these files would replace its files",
                earlier.key()
            );
            return Err(problem(corpus.key(), message, "list all versions in one workload"));
        }
        self.corpus = Some(Arc::new(corpus));
        Ok(())
    }

    fn files(&self) -> u64 {
        self.corpus.as_ref().map_or(self.load.files, |corpus| corpus.files.len() as u64)
    }

    /// The first numbers are those of the uploads of all files.
    fn numbered(&self, load: &Load, number: u64, dice: &mut Dice<'_>) -> Option<Command> {
        let popularity = self.popularity.as_ref();
        match &self.corpus {
            Some(corpus) => command_on_corpus(load, &corpus.files, popularity, number, dice),
            None => command(load, self.set, popularity, number, dice),
        }
    }
}

fn draw_file(files: u64, popularity: Option<&Popularity>, dice: &mut Dice<'_>) -> u64 {
    match popularity {
        Some(popularity) => popularity.draw(dice),
        None => dice.below(files),
    }
}

fn read_versions(
    folder: &str,
    paths: &[String],
    setup: &WorkloadSetup<'_, Files>,
) -> Result<Corpus, KeyProblem> {
    let read = |path: &String| Manifest::read(path, setup.config.chunking.as_ref(), setup.files);
    let manifests = paths.iter().map(read).collect::<Result<Vec<_>, _>>();
    let manifests =
        manifests.map_err(|message| ("versions", Problem::new(Span::default(), message).into()))?;
    if let Some((path, _)) = paths.iter().zip(&manifests).find(|(_, manifest)| manifest.is_empty()) {
        return Err(problem(
            "versions",
            format!("{path} has no regular files"),
            "links in a folder are skipped",
        ));
    }
    let corpus = Corpus::of_manifests(folder, &manifests);
    for CorpusFile { name, .. } in corpus.files.iter() {
        if let Err(error) = check_name(name) {
            let message = format!("the store cannot have a file {name:?}: {error}");
            return Err(problem("versions", message, "rename the file, or leave it out"));
        }
    }
    Ok(corpus)
}

fn check_sizes(chunking: Option<&Chunking>, load: &Load) -> Result<(), KeyProblem> {
    let largest = load.sizes.iter().copied().max().filter(|_| load.views.is_none());
    let Some(largest) = largest.filter(|_| chunking.and_then(Chunking::chunker).is_some()) else {
        return Ok(());
    };
    if largest > Generated::SIZE_MAX {
        let message =
            format!("with a chunker, files have bytes, so they may have at most {}", Generated::SIZE_MAX);
        return Err(problem("sizes", message, "use more files, and smaller ones"));
    }
    try_chunker(chunking, largest, "sizes")
}

fn try_chunker(chunking: Option<&Chunking>, size: Bytes, key: &'static str) -> Result<(), KeyProblem> {
    match Pieces::cut(chunking, &mut Generated::bytes(0, size.0.min(TRIED_BYTES))) {
        Ok(_) => Ok(()),
        Err(message) => Err((key, Problem::new(Span::default(), message).into())),
    }
}

fn problem(key: &'static str, message: impl Into<String>, help: &str) -> KeyProblem {
    (key, Problem::new(Span::default(), message).help(help).into())
}

#[derive(Clone, Copy)]
enum Ask {
    Upload,
    Delete,
    Health,
    Layout,
    Download,
}

const fn shares(load: &Load) -> [(Ask, Probability); 4] {
    [
        (Ask::Upload, load.uploads),
        (Ask::Delete, load.deletes),
        (Ask::Health, load.health),
        (Ask::Layout, load.layouts),
    ]
}

fn draw_ask(load: &Load, dice: &mut Dice<'_>) -> Ask {
    let drawn = shares(load).into_iter().find(|(_, share)| share.happens(dice.below(u64::MAX)));
    drawn.map_or(Ask::Download, |(ask, _)| ask)
}

/// The command with this number, for `files` and `sizes`.
pub(crate) fn command(
    load: &Load,
    set: usize,
    popularity: Option<&Popularity>,
    number: u64,
    dice: &mut Dice<'_>,
) -> Option<Command> {
    if let Some(views) = load.views {
        return Some(sharing(views, number, dice).into());
    }
    let is_first = number < load.files;
    let mut name =
        format!("file-{}", if is_first { number } else { draw_file(load.files, popularity, dice) });
    if set > 0 {
        name = format!("{name}-of-set-{set}");
    }
    if load.multipart != Probability::NEVER {
        name = format!("{BUCKET}/{name}");
    }
    let ask = if is_first { Ask::Upload } else { draw_ask(load, dice) };
    let size = load.sizes.get(number as usize % load.sizes.len().max(1))?.0;
    command_of(ask, load, name, |dice| Upload { seed: dice.below(1 << SEED_BITS), size }, dice)
}

/// The same for `versions` and `edits`. A later upload gives a file the content of any of them.
fn command_on_corpus(
    load: &Load,
    files: &[CorpusFile],
    popularity: Option<&Popularity>,
    number: u64,
    dice: &mut Dice<'_>,
) -> Option<Command> {
    let content_of = |file: &CorpusFile| Upload { seed: file.seed, size: file.size };
    if let Some(file) = files.get(usize::try_from(number).ok()?) {
        return command_of(Ask::Upload, load, file.name.clone(), |_| content_of(file), dice);
    }
    let any_file = |dice: &mut Dice<'_>| &files[dice.below(files.len() as u64) as usize];
    let name = files[draw_file(files.len() as u64, popularity, dice) as usize].name.clone();
    command_of(draw_ask(load, dice), load, name, |dice| content_of(any_file(dice)), dice)
}

struct Upload {
    seed: u64,
    size: u64,
}

fn command_of(
    ask: Ask,
    load: &Load,
    name: String,
    content: impl FnOnce(&mut Dice<'_>) -> Upload,
    dice: &mut Dice<'_>,
) -> Option<Command> {
    Some(match ask {
        Ask::Upload => {
            let Upload { seed, size } = content(dice);
            match load.multipart != Probability::NEVER && load.multipart.happens(dice.below(u64::MAX)) {
                true => Command::UploadInParts { name, seed, size },
                false => Command::Upload(name, seed, size),
            }
        }
        Ask::Delete => Entry::Delete(name, Condition::None).into(),
        Ask::Health => Command::Health,
        Ask::Layout => {
            let node = NodeId(*load.nodes.get(dice.below(load.nodes.len() as u64) as usize)?);
            let zone = format!("zone-{}", dice.below(3));
            Entry::Assign(node, Assignment { zone, weight: dice.below(4) as u32, capacity: None }).into()
        }
        Ask::Download => match load.grant.clone() {
            Some(prefix) => Command::DownloadAs(
                name,
                Grant { service: crate::NAME.into(), level: Level::Read, names: Names::Prefix(prefix) }
                    .into(),
            ),
            None => Command::Download(name),
        },
    })
}

/// Clients move on to new shares, so that some have views left at each fault.
fn sharing(views: u32, number: u64, dice: &mut Dice<'_>) -> Entry {
    let id = number / (8 * u64::from(views)) + dice.below(3);
    if dice.chance(3, 4) {
        return Entry::View(id, dice.below(3 * u64::from(views)), 0);
    }
    let viewer = Viewer::Link([0; 32]);
    let share =
        Share { file: format!("file-{id}"), object: 0, owner: None, viewer, views, since: 0, until: 1 };
    Entry::Share(id, share.into())
}

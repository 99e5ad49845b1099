//! `seedbed new`: a scenario, a protocol, a policy or the glue of a library to start from.

mod algorithm;
mod gitignore;
mod own_crate;
mod policy;
mod python;
mod servers;
mod textbook;

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::{ArgAction, Args, ValueEnum};
use seedbed_contract::settings::nearest;
use seedbed_runner::common::shell::quoted;
use seedbed_runner::library::{self, Builtin, Library};
use seedbed_runner::registry::Registry;

use self::own_crate::Example;
use self::textbook::Chapter;
use super::{Done, Verdict, print, program};

/// Start a scenario, a policy, an algorithm or a test.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed new first.toml
  seedbed new regions.toml --from quickstart
  seedbed new --policy node mine
  seedbed new --policy eviction mine --language rust
  seedbed new --election mine
  seedbed new --consensus mine
  seedbed new --crdt mine
  seedbed new --sync delta mine
  seedbed new --python gossip
  seedbed new --servers store
  seedbed new --protocol paxos
  seedbed new --protocol my-ring --from chord
  seedbed new --library my-raft")]
pub(super) struct New {
    /// The file to write. The command never overwrites a file.
    #[arg(required_unless_present_any = ["crate", "python", "servers"], conflicts_with = "crate")]
    file: Option<PathBuf>,
    /// The built-in scenario or cluster to copy, with the data files that it needs. `seedbed list` shows all.
    /// Default: `template`. With `--protocol`, the protocol of the textbook to start from: `chord`, `plumtree`, `pbft` or
    /// `nakamoto`.
    #[arg(long, value_name = "NAME")]
    from: Option<String>,
    /// Write a folder with this name instead: a small protocol in Python, a scenario and a test.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["file", "from", "crate"])]
    python: Option<String>,
    /// Write a folder with this name instead: a small server with sockets, files and a bug, a client and a scenario.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["file", "from", "crate", "python"])]
    servers: Option<String>,
    /// Write a crate with this name instead, into a folder of the same name: a small protocol, a scenario and
    /// tests.
    #[arg(long, value_name = "NAME", group = "crate")]
    protocol: Option<String>,
    /// Write a crate with this name that tests code which was not written for Seedbed: glue and a scenario.
    #[arg(long, value_name = "NAME", conflicts_with = "from", group = "crate")]
    library: Option<String>,
    /// Write a folder with a policy, its tests, and a scenario that compares it with the built-in ones. KIND is `node`, `queue`,
    /// `workflow`, `batch`, `trust`, `eviction`, `placement`, `chunker`, `peer`, `reconcile` or `timeout`.
    #[arg(long, num_args = 2, value_names = ["KIND", "NAME"], action = ArgAction::Set, conflicts_with = "from", group = "crate")]
    policy: Vec<String>,
    /// Write a folder with a leader election, a scenario that compares it with Raft, bully and ring, a property test and a cluster file.
    #[arg(long, value_name = "NAME", conflicts_with = "from", group = "crate")]
    election: Option<String>,
    /// The same for a small Raft with a log, which the scenario compares with `kv`.
    #[arg(long, value_name = "NAME", conflicts_with = "from", group = "crate")]
    consensus: Option<String>,
    /// The same for a state-based CRDT, which the scenario compares with `documents`.
    #[arg(long, value_name = "NAME", conflicts_with = "from", group = "crate")]
    crdt: Option<String>,
    /// The same for a sync protocol. KIND is `delta` or `rumour`.
    #[arg(long, num_args = 2, value_names = ["KIND", "NAME"], action = ArgAction::Set, conflicts_with = "from", group = "crate")]
    sync: Vec<String>,
    /// The language of the policy or the algorithm. Default: `python` if this command comes from the Python wheel,
    /// and otherwise `rust`.
    #[arg(long, requires = "crate", conflicts_with_all = ["file", "python", "servers", "protocol", "library"])]
    language: Option<Language>,
    /// The source of seedbed for the crate's dependency. Default: the source of this program.
    #[arg(long, value_name = "FOLDER|URL", requires = "crate")]
    seedbed: Option<String>,
}

/// The language of a new policy or algorithm.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum Language {
    Python,
    Rust,
}

impl Language {
    fn chosen(asked: Option<Self>, seedbed: Option<&str>, registry: &Registry) -> anyhow::Result<Self> {
        let language = asked.unwrap_or(if registry.loader().is_some() { Self::Python } else { Self::Rust });
        ensure!(
            language == Self::Rust || seedbed.is_none(),
            "only a crate needs --seedbed: remove it, or add `--language rust`"
        );
        Ok(language)
    }
}

impl New {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        if let Some(name) = &self.python {
            return python::write(name, registry);
        }
        if let Some(name) = &self.servers {
            return servers::write(name);
        }
        if let [kind, name] = self.policy.as_slice() {
            return policy::write(kind, name, self.language, self.seedbed.as_deref(), registry);
        }
        if let [kind, name] = self.sync.as_slice() {
            return algorithm::of_sync(kind)?.write(name, self.language, self.seedbed.as_deref(), registry);
        }
        for (name, template) in [
            (&self.election, &algorithm::ELECTION),
            (&self.consensus, &algorithm::CONSENSUS),
            (&self.crdt, &algorithm::CRDT),
        ] {
            if let Some(name) = name {
                return template.write(name, self.language, self.seedbed.as_deref(), registry);
            }
        }
        match (&self.protocol, &self.library, &self.file) {
            (Some(name), ..) => {
                let chapter = self.from.as_deref().map(Chapter::named).transpose()?;
                let example = chapter.map_or(Example::Template(&own_crate::PROTOCOL), Example::Textbook);
                own_crate::write(example, name, self.seedbed.as_deref(), registry)
            }
            (_, Some(name), _) => own_crate::write(
                Example::Template(&own_crate::LIBRARY),
                name,
                self.seedbed.as_deref(),
                registry,
            ),
            (.., Some(file)) => self.copy(file, registry.library()),
            (None, None, None) => bail!("name a file to write, or a crate with --protocol or --library"),
        }
    }

    fn copy(&self, path: &Path, library: &Library) -> Done {
        let from = self.from.as_deref().unwrap_or("template");
        let known = |texts| library::find(texts, from);
        let (text, verb) = match (known(library.scenarios), known(library.clusters)) {
            (Some(scenario), _) => (scenario, "run"),
            (None, Some(_)) if !cfg!(unix) => {
                bail!("`{from}` is a cluster, and the real engine needs Linux or macOS")
            }
            (None, Some(cluster)) => (cluster, "up"),
            (None, None) if Chapter::named(from).is_ok() => {
                bail!(
                    "`{from}` is a protocol of the textbook: write `{} new --protocol NAME --from {from}`",
                    program()
                )
            }
            (None, None) => bail!("{}", unknown(from, library)),
        };
        let folder = path.parent().unwrap_or(Path::new(""));
        let beside = text.data().filter(|data| !is_there(&folder.join(data.name), data));
        let files: Vec<_> = beside
            .map(|data| (folder.join(data.name), data.text))
            .chain([(path.to_path_buf(), text.text)])
            .collect();
        write(&files)?;
        let file = path.display();
        let argument = quoted(&path.to_string_lossy());
        print(&format!("wrote {file}. Edit it, then run: {} {verb} {argument}\n", program()))?;
        Ok(Verdict::Holds)
    }
}

fn unknown(name: &str, library: &Library) -> String {
    if library.scenarios.is_empty() {
        return format!("this program has no built-in scenarios: {}", library.larger_program);
    }
    let names = library.scenarios.iter().chain(library.clusters).map(|text| text.name);
    let hint =
        nearest(name, names.clone()).map_or_else(String::new, |near| format!("; did you mean `{near}`?"));
    let names = names.collect::<Vec<_>>().join(", ");
    let advice = library.elsewhere().map_or_else(String::new, |advice| format!("\nhelp: {advice}"));
    format!("unknown built-in scenario or cluster `{name}`: expected one of {names}{hint}{advice}")
}

/// Whether the file has been written before, with the same text.
fn is_there(path: &Path, text: &Builtin) -> bool {
    fs::read(path).is_ok_and(|there| there == text.text.as_bytes())
}

/// Writes the files of a project, whose paths begin with its `folder`, and its `.gitignore`.
fn write_project(folder: &str, files: &[(PathBuf, impl AsRef<[u8]>)]) -> anyhow::Result<()> {
    write(files)?;
    gitignore::write(Path::new(folder))
}

/// Writes files and the folders that they are in; if one exists, none is written.
fn write(files: &[(PathBuf, impl AsRef<[u8]>)]) -> anyhow::Result<()> {
    if let Some((path, _)) = files.iter().find(|(path, _)| path.symlink_metadata().is_ok()) {
        bail!(
            "{} exists already, and nothing was written: choose another name, or remove it",
            path.display()
        );
    }
    for (path, text) in files {
        let cannot = || format!("cannot write {}", path.display());
        path.parent().map_or(Ok(()), fs::create_dir_all).with_context(cannot)?;
        let mut file = File::create_new(path).with_context(cannot)?;
        file.write_all(text.as_ref()).with_context(cannot)?;
    }
    Ok(())
}

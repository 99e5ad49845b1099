//! `seedbed files`: the store for files, over the HTTP API of any node.

mod admin;
mod collisions;
mod conflicts;
mod download;
mod remote;
mod share;
mod transfer;
mod upload;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use axum::http::StatusCode;
use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use seedbed_real::commands::client::Method;
use seedbed_transport::http::rest::escaped;
use seedbed_transport::http::s3_credentials;

use self::conflicts::Obstacles;
use self::remote::{Remote, folder};
pub(crate) use self::share::{Share, Shares};
use seedbed_real::commands::client::settle;
use seedbed_real::commands::client::{Endpoints, plain};
use seedbed_real::commands::{Done, Verdict, print};

/// Store, fetch and manage files.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Files {
    #[command(subcommand)]
    verb: Verb,
}

const EXAMPLES: &str = "Examples, with the nodes that `seedbed up cloud --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  seedbed files put thesis.pdf papers/
  seedbed files ls papers
  seedbed files get papers/thesis.pdf copy.pdf
  seedbed files sync photos backup/photos
  seedbed files health

To resume an interrupted transfer, repeat the command. The transfer of a folder continues past a file that fails, and
names it.

Exit codes:
  0  done
  1  there is no such file, a condition does not hold, the store is full or degraded, or some files of a folder failed
  2  the request is invalid, or no node can be reached";

#[derive(Debug, Subcommand)]
enum Verb {
    /// Upload a file, or all files of a folder.
    Put {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The file or folder on this machine, or `-` for standard input.
        path: PathBuf,
        /// Its name in the store, or a folder with a slash at its end. Default: its own name.
        name: Option<String>,
        /// Write only if the stored file has this version; 0 stands for a file that does not exist.
        #[arg(long, value_name = "VERSION")]
        expect: Option<u64>,
    },
    /// Download a file, or all files of a folder.
    Get {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The file or folder in the store.
        name: String,
        /// Its path on this machine, or `-` for standard output. Default: its own name.
        path: Option<PathBuf>,
    },
    /// List a folder.
    Ls {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The folder. Default: the top.
        name: Option<String>,
        /// List the files of all folders below, too.
        #[arg(long, short)]
        recursive: bool,
    },
    /// Delete a file.
    Rm {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The file.
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        name: String,
        /// Delete all files of the folder with this name.
        #[arg(long, short)]
        recursive: bool,
        /// Do not ask before deleting all files of the store.
        #[arg(long, short)]
        yes: bool,
    },
    /// Rename a file, or all files of a folder one after another.
    Mv {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The file or folder.
        name: String,
        /// Its new name, or a folder with a slash at its end.
        to: String,
    },
    /// Print the size, version, time and checksum of a file, as JSON.
    Stat {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The file.
        name: String,
    },
    /// Upload the files of a folder that are missing or different in the store. Nothing is deleted.
    Sync {
        #[command(flatten)]
        endpoints: Endpoints,
        /// The folder on this machine.
        path: PathBuf,
        /// The folder in the store.
        name: String,
        /// The other way: download those that are missing or different on this machine.
        #[arg(long)]
        down: bool,
    },
    /// Print a user key or the API token as the two variables that clients of S3 read.
    S3Key {
        /// The file with the key or the token.
        #[arg(long, value_name = "FILE", env = "SEEDBED_TOKEN_FILE", hide_env_values = true)]
        token_file: PathBuf,
    },
    #[command(flatten)]
    Admin(admin::Verb),
}

impl Files {
    pub(crate) fn execute(&self) -> Done {
        settle(self.run())
    }

    fn run(&self) -> Done {
        match &self.verb {
            Verb::Put { endpoints, path, name, expect } if path.as_os_str() == "-" => {
                let name = name
                    .as_deref()
                    .filter(|name| !names_folder(name))
                    .context("standard input needs a name in the store")?;
                return upload::put_input(&mut Remote::new(endpoints)?, name, *expect);
            }
            Verb::Put { endpoints, path, name, expect } => {
                let own = path.file_name().unwrap_or_default();
                let given = name.as_deref().unwrap_or_default();
                if own.to_str().is_none() && names_folder(given) {
                    bail!(
                        "the name of {} is not UTF-8: give it another name in the store",
                        upload::shown(path)
                    );
                }
                let name = target(given, &own.to_string_lossy());
                return upload::put(endpoints, path, &name, *expect, None);
            }
            Verb::Get { endpoints, name, path } => {
                return download::get(&mut Remote::new(endpoints)?, name, path.as_deref());
            }
            Verb::Sync { endpoints, path, name, down: true } => {
                return download::get(&mut Remote::new(endpoints)?, &folder(name), Some(path));
            }
            Verb::Sync { endpoints, path, name, .. } => {
                let stored = Remote::new(endpoints)?.list(&folder(name), false)?.files;
                return upload::put(endpoints, path, name, None, Some(&stored));
            }
            Verb::Ls { endpoints, name, recursive } => {
                list(&mut Remote::new(endpoints)?, name.as_deref().unwrap_or_default(), *recursive)?
            }
            Verb::Rm { endpoints, name, recursive, yes } => {
                remove(&mut Remote::new(endpoints)?, name, *recursive, *yes)?
            }
            Verb::S3Key { token_file } => print_s3_key(token_file)?,
            Verb::Mv { endpoints, name, to } => {
                rename(&mut Remote::new(endpoints)?, name, &target(to, last_part(name)))?
            }
            Verb::Stat { endpoints, name } => {
                for file in Remote::new(endpoints)?.find(name)? {
                    print(&(serde_json::to_string(&file)? + "\n"))?;
                }
            }
            Verb::Admin(verb) => return verb.execute(),
        }
        Ok(Verdict::Holds)
    }
}

fn last_part(name: &str) -> &str {
    name.trim_end_matches('/').rsplit('/').next().unwrap_or_default()
}

/// The given name, or the own one in the given folder.
fn target(given: &str, own: &str) -> String {
    if names_folder(given) { folder(given) + own } else { given.into() }
}

fn names_folder(given: &str) -> bool {
    given.is_empty() || given.ends_with('/')
}

fn print_s3_key(file: &Path) -> anyhow::Result<()> {
    let text = std::fs::read_to_string(file)
        .with_context(|| format!("cannot read the token file {}", file.display()))?;
    let credentials = s3_credentials(&text)
        .with_context(|| format!("{} has no user key and no API token", file.display()))?;
    print(&credentials.as_variables())
}

fn remove(remote: &mut Remote, name: &str, is_recursive: bool, is_confirmed: bool) -> anyhow::Result<()> {
    let files = remote.find(name)?;
    if !is_recursive && files.iter().any(|file| file.name != name) {
        bail!("{} is a folder: add --recursive to delete all its files", plain(name));
    }
    if folder(name).is_empty() && !files.is_empty() && !is_confirmed {
        eprint!("Delete all {} files of the store? Type yes: ", files.len());
        let mut answer = String::new();
        std::io::stdin().read_line(&mut answer)?;
        if !["yes", "y"].contains(&answer.trim().to_lowercase().as_str()) {
            bail!("nothing is deleted; --yes deletes all files without a question");
        }
    }
    files.iter().try_for_each(|file| {
        remote.0.change(Method::DELETE, &remote::path("files", &file.name), &[], &[]).map(drop)
    })?;
    Ok(())
}

fn rename(remote: &mut Remote, name: &str, to: &str) -> anyhow::Result<()> {
    let files = remote.find(name)?;
    let sources: Vec<String> = files.iter().map(|file| file.name.clone()).collect();
    let targets = sources
        .iter()
        .map(|source| source.strip_prefix(&folder(name)).map_or(to.into(), |rest| folder(to) + rest));
    if let Some(both) = targets.clone().find(|target| sources.binary_search(target).is_ok()) {
        bail!("{} would be both moved and replaced: choose another name", plain(&both));
    }
    let obstacles = Obstacles::of(remote, to)?.without(&sources);
    targets.clone().try_for_each(|target| obstacles.check(&target))?;
    for (file, target) in files.iter().zip(targets) {
        let source = &file.name;
        let route = format!("{}?to={}", remote::path("storage/moves", source), escaped(&target));
        match remote.0.change(Method::POST, &route, &[], &[]) {
            Err(error) if file.is_folder_marker() && error.status == Some(StatusCode::CONFLICT.as_u16()) => {
                remote.0.change(Method::DELETE, &remote::path("files", source), &[], &[])?;
                eprintln!("dropped {}: only a folder within a bucket can have a marker", plain(source));
            }
            // Its name may not be a path. The files must still move.
            Err(error)
                if file.is_folder_marker() && error.status == Some(StatusCode::BAD_REQUEST.as_u16()) =>
            {
                eprintln!("skipped {}: the node cannot move this folder marker", plain(source));
            }
            moved => drop(moved?),
        }
    }
    Ok(())
}

fn list(remote: &mut Remote, name: &str, is_recursive: bool) -> anyhow::Result<()> {
    let mut all = remote.list(&folder(name), !is_recursive)?;
    if all.files.is_empty() && all.folders.is_empty() {
        all.files = remote.find(name)?;
    }
    let folders = all.folders.iter().map(|name| format!("{:35}{}\n", "", plain(name)));
    let files = all.files.iter().map(|file| {
        format!(
            "{:>11}  {}  {}\n",
            HumanBytes(file.size).to_string(),
            plain(&file.modified),
            plain(&file.name)
        )
    });
    print(&folders.chain(files).collect::<String>())
}

fn checksum(mut file: impl std::io::Read) -> std::io::Result<String> {
    let (mut hasher, mut buffer) = (blake3::Hasher::new(), vec![0; 64 << 10]);
    while let length @ 1.. = file.read(&mut buffer)? {
        hasher.update(&buffer[..length]);
    }
    Ok(hasher.finalize().to_string())
}

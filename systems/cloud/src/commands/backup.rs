//! `seedbed cloud backup` and `seedbed cloud verify`.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, IsTerminal, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_real::commands::client::{Endpoints, Method, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};

use crate::backup::{BACKUP, Findings, check};

/// The buffers between the network, the check and the disk, in bytes.
const BUFFER: usize = 256 << 10;
/// The longest file with cluster keys, in bytes.
const KEYS_MAX: u64 = 4096;

/// Back up the whole cloud through the API of any node, while clients write, and check the backup.
#[derive(Args, Debug)]
pub(super) struct Backup {
    #[command(flatten)]
    endpoints: Endpoints,
    /// The new file, or `-` for standard output.
    file: PathBuf,
    /// Put the cluster key into the backup. Whoever has the backup can then read all files, and act as any user.
    #[arg(long)]
    with_cluster_key: bool,
}

/// Check a backup without a cluster: that it is whole, and that it has each chunk of each file.
#[derive(Args, Debug)]
pub(super) struct Verify {
    #[command(flatten)]
    source: Source,
}

/// A backup that a command reads.
#[derive(Args, Debug)]
pub(super) struct Source {
    /// The backup, or `-` for standard input.
    file: PathBuf,
    /// The file with the cluster key, unless the backup holds it. With the key, the command also decrypts every file.
    #[arg(long, value_name = "FILE")]
    cluster_key: Option<PathBuf>,
}

impl Source {
    /// Gives `take` the backup and the cluster key.
    pub(super) fn read<T>(&self, take: impl FnOnce(&mut dyn Read, Option<String>) -> Result<T>) -> Result<T> {
        let cluster_key = self.cluster_key.as_deref().map(read_cluster_key).transpose()?;
        let opened: io::Result<Box<dyn Read>> = if self.file == Path::new("-") {
            Ok(Box::new(io::stdin()))
        } else {
            File::open(&self.file).map(|file| Box::new(file) as _)
        };
        let taken = opened
            .map_err(Into::into)
            .and_then(|file| take(&mut BufReader::with_capacity(BUFFER, file), cluster_key));
        taken.with_context(|| format!("cannot use the backup {}", self.file.display()))
    }
}

fn read_cluster_key(path: &Path) -> Result<String> {
    let mut text = String::new();
    let read = File::open(path).and_then(|file| file.take(KEYS_MAX).read_to_string(&mut text));
    read.with_context(|| format!("cannot read the cluster key in {} as UTF-8", path.display()))?;
    Ok(text.trim_start_matches('\u{feff}').split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Writes all that is read.
struct Tee<R, W> {
    from: R,
    to: W,
    /// Why writing has failed. The reader of a backup would take that for damage.
    failure: Option<io::Error>,
}

impl<R: Read, W: Write> Read for Tee<R, W> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.from.read(buffer)?;
        self.to.write_all(&buffer[..length]).map_err(|error| self.failure.insert(error).kind())?;
        Ok(length)
    }
}

impl Backup {
    pub(super) fn execute(&self) -> Done {
        if self.file == Path::new("-") {
            ensure!(!io::stdout().is_terminal(), "a backup is not for a terminal: name a file, or a pipe");
            let findings = self.fetch(io::stdout().lock())?;
            eprint!("{}", summary(&findings));
            return Ok(verdict(&findings));
        }
        let shown = self.file.display();
        ensure!(self.file.symlink_metadata().is_err(), "{shown} exists already: choose another name");
        // The backup gets its name once it is whole.
        let partial = self.file.with_added_extension("partial");
        let out = File::options().write(true).create(true).truncate(false).mode(0o600).open(&partial);
        let out = out.with_context(|| format!("cannot create {}", partial.display()))?;
        out.try_lock().with_context(|| format!("another backup writes to {shown}"))?;
        let written =
            out.set_len(0).map_err(Into::into).and_then(|()| self.fetch(&out)).and_then(|findings| {
                out.sync_all()?;
                fs::rename(&partial, &self.file)?;
                File::open(std::path::absolute(&self.file)?.with_file_name("."))?.sync_all()?;
                Ok(findings)
            });
        let findings = written.inspect_err(|_| drop(fs::remove_file(&partial)))?;
        print(&format!("{shown}: {}", summary(&findings)))?;
        Ok(verdict(&findings))
    }

    fn fetch(&self, out: impl Write) -> Result<Findings> {
        let path = format!("{BACKUP}?cluster_key={}", self.with_cluster_key);
        let answer =
            Nodes::new(&self.endpoints)?.ask(|client| client.asked(Method::POST, &path, &[], &[]))?;
        let tee = Tee { from: answer.into_body(), to: BufWriter::with_capacity(BUFFER, out), failure: None };
        let mut stream = BufReader::with_capacity(BUFFER, tee);
        let checked = check(&mut stream, None)
            .and_then(|findings| Ok(io::copy(&mut stream, &mut io::sink()).map(|_| findings)?));
        let Tee { mut to, failure, .. } = stream.into_inner();
        failure.map_or_else(|| to.flush(), Err).context("cannot write the backup")?;
        checked.context("the backup has not arrived whole: see the log of the node, and try again")
    }
}

impl Verify {
    pub(super) fn execute(&self) -> Done {
        let findings = self.source.read(|from, cluster_key| check(from, cluster_key))?;
        print(&summary(&findings))?;
        if findings.unreadable.is_empty() {
            print(match findings.cluster_key {
                Some(_) => "The backup is whole, and the cluster key decrypts every file.\n",
                None => "The backup is whole.\n",
            })?;
        }
        Ok(verdict(&findings))
    }
}

fn summary(findings: &Findings) -> String {
    let Findings { about, files, bytes, .. } = findings;
    let services: Vec<&str> = about.services.iter().map(|part| part.name.as_str()).collect();
    let key = match (about.needs_cluster_key, about.has_cluster_key) {
        (true, false) => {
            "It does not hold the cluster key, which a restore needs: keep that key in another place."
        }
        (true, true) => "It holds the cluster key, so whoever has it can read all files and act as any user.",
        (false, _) => "It holds the secrets of the cloud, so whoever has it can act as any user.",
    };
    let content = format!(
        "the cloud `{}` as of {}, with {}; {files} files of {bytes} bytes",
        about.cluster,
        about.made,
        services.join(", ")
    );
    let notes =
        about.notes.iter().map(|note| format!("note: {}\n", plain(note))).collect::<Vec<_>>().concat();
    format!("{}\n{key}\n{notes}{}", plain(&content), shortcomings(findings))
}

/// A line for each thing that a backup lacks.
pub(super) fn shortcomings(findings: &Findings) -> String {
    let warnings = findings.about.warnings.iter().map(|warning| format!("warning: {}\n", plain(warning)));
    warnings
        .chain(findings.unreadable.iter().map(|name| format!("cannot be read: {}\n", plain(name))))
        .collect()
}

fn verdict(findings: &Findings) -> Verdict {
    if shortcomings(findings).is_empty() { Verdict::Holds } else { Verdict::Violated }
}

//! `seedbed cloud backup` and `seedbed cloud verify`.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, IsTerminal, Read, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_real::commands::client::{Endpoints, Method, plain};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict, print};
use seedbed_runner::registry::Registry;

use crate::backup::{self, Aborted, BACKUP, CannotWrite, Findings, Purpose};

/// The buffers between the network, the check and the disk, in bytes.
const BUFFER: usize = 256 << 10;
/// The longest file with cluster keys, in bytes.
const KEYS_MAX: u64 = 4096;
/// The shortest cluster key that a node accepts, in bytes.
const KEY_MIN: usize = 32;
const NOT_ARRIVED: &str = "the backup has not arrived whole: see the log of the node, and try again";
const NOT_WRITTEN: &str = "cannot write the backup";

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

/// Check a backup without a cluster: that it is complete, and that it has each chunk of each file.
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
    pub(super) fn read(&self, registry: &Registry, purpose: Purpose<'_>) -> Result<Findings> {
        let cluster_key = self.cluster_key.as_deref().map(read_cluster_key).transpose()?;
        let opened: io::Result<Box<dyn Read>> = if self.file == Path::new("-") {
            Ok(Box::new(io::stdin()))
        } else {
            File::open(&self.file).map(|file| Box::new(file) as _)
        };
        let findings = opened.map_err(Into::into).and_then(|file| {
            backup::read(&mut BufReader::with_capacity(BUFFER, file), cluster_key, registry, purpose)
        });
        match findings {
            Err(error) if error.is::<CannotWrite>() => Err(error),
            findings => findings.with_context(|| format!("cannot use the backup {}", self.file.display())),
        }
    }
}

fn read_cluster_key(path: &Path) -> Result<String> {
    let mut text = String::new();
    let read = File::open(path).and_then(|file| file.take(KEYS_MAX + 1).read_to_string(&mut text));
    read.with_context(|| format!("cannot read the cluster key in {} as UTF-8", path.display()))?;
    ensure!(
        text.len() as u64 <= KEYS_MAX,
        "{} has more than {KEYS_MAX} bytes, which is too long for cluster keys",
        path.display()
    );
    let text = text.trim_start_matches('\u{feff}');
    for (index, line) in text.lines().enumerate() {
        ensure!(
            line.split_whitespace().all(|key| key.len() >= KEY_MIN),
            "line {} of {} is not a cluster key: the file must hold only keys of at least {KEY_MIN} characters, and no comments",
            index + 1,
            path.display()
        );
    }
    Ok(text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Writes all that is read.
struct Tee<R, W> {
    from: R,
    to: W,
    /// Why reading or writing has failed. The reader of a backup would take that for damage.
    failure: Option<anyhow::Error>,
}

impl<R, W> Tee<R, W> {
    fn fail(&mut self, error: io::Error, context: &'static str) -> io::Error {
        let kind = error.kind();
        if kind != io::ErrorKind::Interrupted {
            self.failure = Some(anyhow::Error::new(error).context(context));
        }
        kind.into()
    }
}

impl<R: Read, W: Write> Read for Tee<R, W> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.from.read(buffer).map_err(|error| self.fail(error, NOT_ARRIVED))?;
        self.to.write_all(&buffer[..length]).map_err(|error| self.fail(error, NOT_WRITTEN))?;
        Ok(length)
    }
}

impl Backup {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let path = format!("{BACKUP}?cluster_key={}", self.with_cluster_key);
        save(&self.file, registry, || {
            Ok(Nodes::new(&self.endpoints)?
                .ask(|client| client.asked(Method::POST, &path, &[], &[]))?
                .into_body())
        })
    }
}

/// Writes the backup that `open` begins to a new file or to `-`, checks it meanwhile, and prints what it holds.
pub(super) fn save<R: Read>(file: &Path, registry: &Registry, open: impl FnOnce() -> Result<R>) -> Done {
    if file == Path::new("-") {
        ensure!(!io::stdout().is_terminal(), "a backup is not for a terminal: name a file, or a pipe");
        let findings = copy_checked(&mut open()?, &mut io::stdout().lock(), registry)?;
        eprint!("{}", summary(&findings));
        return Ok(verdict(&findings));
    }
    let shown = file.display();
    ensure!(file.symlink_metadata().is_err(), "{shown} exists already: choose another name");
    // The backup gets its name once it is whole.
    let partial = file.with_added_extension("partial");
    let mut options = File::options();
    options.write(true).create(true).truncate(false).mode(0o600);
    let out = options.custom_flags(rustix::fs::OFlags::NOFOLLOW.bits().cast_signed()).open(&partial);
    let out = out.with_context(|| format!("cannot create {}", partial.display()))?;
    // In a shared folder such as /tmp, another user may have made the file, to read the backup.
    let is_own = out.metadata()?.uid() == rustix::process::geteuid().as_raw();
    ensure!(is_own, "{} belongs to another user: choose another name", partial.display());
    out.try_lock().with_context(|| format!("another backup writes to {shown}"))?;
    let written = out.set_len(0).context(NOT_WRITTEN).and_then(|()| {
        let findings = copy_checked(&mut open()?, &mut &out, registry)?;
        out.sync_all().context(NOT_WRITTEN)?;
        fs::rename(&partial, file).context(NOT_WRITTEN)?;
        File::open(std::path::absolute(file)?.with_file_name("."))?.sync_all()?;
        Ok(findings)
    });
    let findings = written.inspect_err(|_| drop(fs::remove_file(&partial)))?;
    seedbed_real::commands::warn_of_git(file);
    print(&format!("{shown}: {}", summary(&findings)))?;
    Ok(verdict(&findings))
}

fn copy_checked(from: &mut dyn Read, out: &mut dyn Write, registry: &Registry) -> Result<Findings> {
    let tee = Tee { from, to: BufWriter::with_capacity(BUFFER, out), failure: None };
    let mut stream = BufReader::with_capacity(BUFFER, tee);
    let checked = backup::read(&mut stream, None, registry, Purpose::Save)
        .and_then(|findings| Ok(io::copy(&mut stream, &mut io::sink()).map(|_| findings)?));
    let Tee { mut to, failure, .. } = stream.into_inner();
    failure.map_or_else(|| to.flush().context(NOT_WRITTEN), Err)?;
    match checked {
        Err(error) if error.is::<Aborted>() => Err(error),
        checked => checked.context("the new backup has failed its check"),
    }
}

impl Verify {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let findings = self.source.read(registry, Purpose::Verify)?;
        print(&summary(&findings))?;
        if is_whole(&findings) {
            let has_decrypted = findings.settings.is_some() && findings.about.needs_cluster_key;
            print(if has_decrypted {
                "The backup is whole, and the cluster key decrypts every file.\n"
            } else {
                "The backup is whole.\n"
            })?;
        }
        if findings.settings.is_none() {
            print(
                "Not checked without --cluster-key: that you have the right key, the content of the files, the settings, and the \
                 credentials. Only a check with that key shows that a restore will succeed.\n",
            )?;
        }
        Ok(verdict(&findings))
    }
}

fn summary(findings: &Findings) -> String {
    let Findings { about, files, .. } = findings;
    let services: Vec<&str> = about.services.iter().map(|part| part.name.as_str()).collect();
    let key = match (about.needs_cluster_key, about.has_cluster_key) {
        (true, false) => {
            "It does not hold the cluster key, which a whole restore needs: keep that key in another place."
        }
        (true, true) => "It holds the cluster key, so whoever has it can read all files and act as any user.",
        (false, _) => "It holds the secrets of the cloud, so whoever has it can act as any user.",
    };
    let content = format!(
        "the cloud `{}` as of {}, with {}; {} files of {} bytes",
        about.cluster,
        about.made,
        services.join(", "),
        files.count,
        files.bytes
    );
    format!("{}\n{key}\n{}", plain(&content), remarks(findings))
}

/// A line for each note on a backup, and for each thing that it lacks.
pub(super) fn remarks(Findings { about, files, cautions, .. }: &Findings) -> String {
    let notes = about.notes.iter().map(|note| format!("note: {}\n", plain(note)));
    let warnings =
        cautions.iter().chain(&about.warnings).map(|warning| format!("warning: {}\n", plain(warning)));
    let unreadable = files.unreadable.iter().map(|name| format!("cannot be read: {}\n", plain(name)));
    let advice = (files.without_key > 0).then(|| {
        format!(
            "warning: {} of these files need another cluster key. Put the earlier keys on further lines of the file for --cluster-key\n",
            files.without_key
        )
    });
    notes.chain(warnings).chain(unreadable).chain(advice).collect()
}

fn is_whole(findings: &Findings) -> bool {
    findings.about.warnings.is_empty() && findings.files.unreadable.is_empty()
}

fn verdict(findings: &Findings) -> Verdict {
    if is_whole(findings) { Verdict::Holds } else { Verdict::Violated }
}

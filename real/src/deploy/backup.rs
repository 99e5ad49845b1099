//! Backups of a cluster on this machine, or of one node, as a tar archive.
//!
//! ```text
//! backup.toml        what it is of, and which secrets it holds
//! token, secret      of a cluster
//! n0/NODE.toml, n0/key, n0/data/...      of each node
//! ```
//! The nodes may run: each store is copied as after a crash, with all that it had promised before. Events, logs and
//! recordings are left out.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use seedbed_contract::Restore;
use seedbed_contract::settings;
use seedbed_contract::settings::Value;
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;
use seedbed_transport::durable::create_folder;
use seedbed_transport::store::StoreError;
use seedbed_transport::store::log as store;
use seedbed_transport::store::pack::{self, Pinned};

use super::certificates::{AUTHORITY_KEY, CA_FILE, CERTIFICATE, CERTIFICATE_KEY};
use super::home::{CLUSTER_KEY, NODE_FILE};
use super::keyring::KeyFiles;
use super::private_files::{GITIGNORE, create_secrets_folder, hide_from_git};
use super::returning::Doubt;
use super::{Home, HomeError, NodePlan, node_backup, restored, service};

const ABOUT: &str = "backup.toml";
const FORMAT: u64 = 1;
/// The first entry of a backup that a cloud has made through its API.
pub const CLOUD_BACKUP: &str = "cloud.json";
/// Files of a node's data beside its store.
const DATA: [&str; 8] = [
    "epoch",
    "format",
    "roster.json",
    "addresses.json",
    "names.json",
    restored::NAME,
    Doubt::Unconfirmed.name(),
    Doubt::Outdated.name(),
];
/// In a node's data: the audit log of a cloud.
const AUDIT: &str = "audit";
/// An archive ends with two empty blocks of this size.
const BLOCK: usize = 512;
/// In the folder where a backup is put together: the copied files, and the archive until it is whole.
const FILES: &str = "files";
const UNFINISHED: &str = "unfinished";
/// The longest description of a backup, in bytes.
const ABOUT_MAX: u64 = 64 << 10;

settings! {
    /// The description of a backup.
    pub struct BackupInfo {
        /// Version of the archive.
        pub format: u64;
        /// Name of the cluster.
        pub cluster: String;
        /// Version of the list of voters.
        pub epoch: u64;
        /// The protocol of the nodes.
        pub protocol: String;
        /// Folders of the nodes in the archive; `.` for a single node.
        pub nodes: Vec<String>;
        /// When the backup was made.
        pub made: String;
        /// Version of Seedbed that made it.
        pub version: String;
        /// The folder from which it was made.
        pub from: String;
        /// The secrets in the archive.
        pub secrets: Vec<String>;
    }
}

/// Why there is no backup, or nothing was restored from it.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// A file of a node.
    #[error(transparent)]
    Wrong(#[from] Report),
    /// The folder of the cluster.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// A node's store.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// There are no nodes.
    #[error("{} contains no node: name the folder of a cluster, such as .seedbed/documents, or that of a node", .0.display())]
    Nothing(PathBuf),
    /// The archive is none, or holds something else.
    #[error("{} is not a backup of Seedbed: {what}", path.display())]
    Invalid {
        /// The archive.
        path: PathBuf,
        /// What was found.
        what: String,
    },
    /// A later version made it.
    #[error("a later version of Seedbed made {}: restore it with that version", .0.display())]
    Later(PathBuf),
    /// Something is there already.
    #[error("{} exists already: choose another name", .0.display())]
    There(PathBuf),
    /// The node would exist twice.
    #[error("the node in {} runs: a copy of it would harm the cluster. Stop it first, or let this machine join as a new node", .0.display())]
    Lives(PathBuf),
    /// The system refuses.
    #[error("{}: {error}", path.display())]
    Failed {
        /// What was to be read or written.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
}

pub(super) fn failed(path: &Path) -> impl FnOnce(io::Error) -> BackupError {
    move |error| BackupError::Failed { path: path.to_owned(), error }
}

/// Writes a backup of the cluster or node in a folder to a new file, which only its owner can read.
///
/// # Errors
/// If there is no node, or something cannot be read or written.
pub fn backup(folder: &Path, out: &Path, registry: &Registry) -> Result<BackupInfo, BackupError> {
    if out.symlink_metadata().is_ok() {
        return Err(BackupError::There(out.to_owned()));
    }
    let mut name = out.file_name().unwrap_or_default().to_os_string();
    name.push(".partial");
    let stage = out.with_file_name(name);
    let _lock = claim_stage(&stage)?;
    let done = gather(folder, &stage, registry).and_then(|info| {
        pack_stage(&stage).map_err(failed(out))?;
        publish(&stage.join(UNFINISHED), out)?;
        Ok(info)
    });
    // The next backup removes whatever is left of it.
    let _ = fs::remove_dir_all(&stage);
    done
}

/// Makes the folder where a backup is put together, or empties one that an interrupted backup has left. Returns its lock.
fn claim_stage(stage: &Path) -> Result<File, BackupError> {
    match fs::DirBuilder::new().mode(0o700).create(stage) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(failed(stage)(error)),
        _ => {}
    }
    // In a shared folder such as /tmp, another user may have made it, to read what is put there.
    let is_own = |found: fs::Metadata| found.is_dir() && found.uid() == rustix::process::geteuid().as_raw();
    let is_own_folder = stage.symlink_metadata().is_ok_and(is_own);
    let lock = File::open(stage).map_err(failed(stage))?;
    if !is_own_folder || matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
        return Err(BackupError::There(stage.to_owned()));
    }
    let left: Vec<_> =
        fs::read_dir(stage).and_then(Iterator::collect::<io::Result<_>>).map_err(failed(stage))?;
    if !left
        .iter()
        .all(|entry| [ABOUT, FILES, UNFINISHED, GITIGNORE].iter().any(|own| entry.file_name() == *own))
    {
        return Err(BackupError::There(stage.to_owned()));
    }
    for path in left.iter().map(fs::DirEntry::path) {
        let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        removed.map_err(failed(&path))?;
    }
    lock.set_permissions(fs::Permissions::from_mode(0o700)).map_err(failed(stage))?;
    hide_from_git(stage)?;
    Ok(lock)
}

/// Writes the archive, beside what it holds.
fn pack_stage(stage: &Path) -> io::Result<()> {
    let archive = OpenOptions::new().write(true).create_new(true).mode(0o600).open(stage.join(UNFINISHED))?;
    let mut tar = tar::Builder::new(archive);
    // With the modes of the files, so that `tar` restores them for their owner alone, too.
    tar.mode(tar::HeaderMode::Complete);
    tar.append_path_with_name(stage.join(ABOUT), ABOUT)?;
    tar.append_dir_all("", stage.join(FILES))?;
    tar.into_inner()?.sync_all()
}

/// Gives the whole archive its name, unless a file has got that name in the meantime.
fn publish(archive: &Path, out: &Path) -> Result<(), BackupError> {
    if fs::hard_link(archive, out).is_err() {
        if out.symlink_metadata().is_ok() {
            return Err(BackupError::There(out.to_owned()));
        }
        // Some file systems have no links.
        fs::rename(archive, out).map_err(failed(out))?;
    }
    let whole = std::path::absolute(out).map_err(failed(out))?;
    let folder = whole.parent().unwrap_or(&whole);
    File::open(folder).and_then(|folder| folder.sync_all()).map_err(failed(folder))
}

/// Copies all that belongs into the backup to a folder.
fn gather(folder: &Path, stage: &Path, registry: &Registry) -> Result<BackupInfo, BackupError> {
    let files = stage.join(FILES);
    make(&files)?;
    let mut secrets = Vec::new();
    let nodes = match folder.join(NODE_FILE) {
        file if file.exists() => vec![(".".to_owned(), NodePlan::load(&file, registry)?)],
        _ => {
            for (name, what) in [
                ("token", "the API token"),
                ("secret", "the secret of the members"),
                (CLUSTER_KEY, "the cluster key"),
                (AUTHORITY_KEY, "the key of the certificate authority"),
            ] {
                if copy(&folder.join(name), &files.join(name))? {
                    secrets.push(what.to_owned());
                }
            }
            if files.join(AUTHORITY_KEY).exists() {
                copy(&folder.join(CA_FILE), &files.join(CA_FILE))?;
            }
            node_backup::copy_credentials(&folder.join("token"), &files)?;
            let nodes = Home::at(folder).nodes(registry)?;
            nodes.into_iter().map(|node| (format!("n{}", *node.file.node), node)).collect()
        }
    };
    let Some((_, first)) = nodes.first() else { return Err(BackupError::Nothing(folder.to_owned())) };
    let (cluster, protocol) = (first.file.cluster.value.clone(), first.file.protocol.value.clone());
    let epoch = first.file.epoch;
    // The file of a single node holds what a cluster keeps in files of their own.
    let is_node = nodes.iter().any(|(name, _)| name == ".");
    if is_node && first.has_cluster_key {
        secrets.push("the cluster key".into());
    }
    if is_node && first.file.has_users() {
        secrets.push("the secret of the members".into());
    }
    if first.file.has_users() {
        secrets.push("the keys of all users".into());
    }
    let packs = pin_packs(&nodes, &files)?;
    // The last nodes first, because learners are mostly among them. A learner whose copy were later than those of all voters
    // would stop after a restore.
    for (name, plan) in nodes.iter().rev() {
        let to = files.join(name);
        gather_node(plan, &to)?;
        secrets.push(format!("the secret key of node {}", *plan.file.node));
        if name != "." {
            for name in [NODE_FILE, CA_FILE, CERTIFICATE, CERTIFICATE_KEY] {
                copy(&plan.path(name), &to.join(name))?;
            }
        } else {
            secrets.extend(node_backup::gather(plan, &to)?);
        }
    }
    // After all catalogues, so that each chunk which one of them lists is there.
    packs.iter().try_for_each(|(pack, to)| pack.copy(to))?;
    let from = fs::canonicalize(folder).map_err(failed(folder))?;
    let info = BackupInfo {
        format: FORMAT,
        cluster,
        epoch,
        protocol,
        nodes: nodes.into_iter().map(|(name, _)| name).collect(),
        made: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
        version: env!("CARGO_PKG_VERSION").into(),
        from: from.display().to_string(),
        secrets,
    };
    let about = stage.join(ABOUT);
    let head = "# A backup of Seedbed. Keep it secret: who has it can control the cluster.\n";
    write(&about, format!("{head}{}", written(&info)).as_bytes())?;
    Ok(info)
}

/// The packs of all nodes, each with the folder for its copy.
fn pin_packs(nodes: &[(String, NodePlan)], files: &Path) -> Result<Vec<(Pinned, PathBuf)>, BackupError> {
    let mut packs = Vec::new();
    for (name, plan) in nodes {
        let services = plan.file.service.keys().map(|service| service::folder(Path::new(""), service));
        for folder in services.chain([PathBuf::new()]).map(|folder| folder.join(pack::FOLDER)) {
            let from = plan.path(&plan.file.data).join(&folder);
            if from.exists() {
                packs.push((Pinned::new(&from)?, files.join(name).join("data").join(folder)));
            }
        }
    }
    Ok(packs)
}

fn gather_node(plan: &NodePlan, to: &Path) -> Result<(), BackupError> {
    make(&to.join("data"))?;
    let (key, data) = (plan.path(&plan.file.key), plan.path(&plan.file.data));
    copy_required(&key, &to.join("key"))?;
    copy(&KeyFiles::at(key).next_path(), &to.join("key.next"))?;
    for name in plan.file.service.keys() {
        let folder = service::folder(&data, name);
        let store = folder.join("store");
        if folder.with_extension("created").exists() && !store.exists() {
            return Err(incomplete(&store));
        }
        gather_data(&folder, &service::folder(&to.join("data"), name))?;
    }
    copy_files(&data.join(AUDIT), &to.join("data").join(AUDIT))?;
    gather_data(&data, &to.join("data"))
}

/// Copies the data of a node, or of one of its services.
fn gather_data(data: &Path, to: &Path) -> Result<(), BackupError> {
    make(to)?;
    if data.join("store").exists() {
        store::copy(&data.join("store"), &to.join("store"))?;
    }
    // The store comes first: what these say must not be older than it.
    for name in DATA {
        copy(&data.join(name), &to.join(name))?;
    }
    Ok(())
}

/// Copies the files in a folder, if it exists.
fn copy_files(from: &Path, to: &Path) -> Result<(), BackupError> {
    let entries = match fs::read_dir(from) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(failed(from))?,
    };
    make(to)?;
    for entry in entries {
        let entry = entry.map_err(failed(from))?;
        if entry.path().is_file() {
            copy(&entry.path(), &to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

fn incomplete(missing: &Path) -> BackupError {
    failed(missing)(io::Error::new(
        io::ErrorKind::NotFound,
        "it is missing, so the backup would be incomplete",
    ))
}

/// Copies a file without which the node cannot start.
pub(super) fn copy_required(from: &Path, to: &Path) -> Result<(), BackupError> {
    if copy(from, to)? { Ok(()) } else { Err(incomplete(from)) }
}

/// Copies a file for its owner alone; false if there is none.
pub(super) fn copy(from: &Path, to: &Path) -> Result<bool, BackupError> {
    let text = match fs::read(from) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        text => text.map_err(failed(from))?,
    };
    write(to, &text)?;
    Ok(true)
}

/// Writes a new file for its owner alone.
pub(super) fn write(path: &Path, text: &[u8]) -> Result<(), BackupError> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(text)).map_err(failed(path))
}

fn make(folder: &Path) -> Result<(), BackupError> {
    create_folder(folder).map_err(failed(folder))
}

fn written(info: &BackupInfo) -> String {
    use seedbed_contract::settings::Setting;
    let Some(Value::Table(table)) = info.write() else { return String::new() };
    let lines = table.entries().iter().map(|entry| format!("{} = {}\n", entry.key, entry.node.value));
    lines.collect()
}

/// What was restored.
#[derive(Debug)]
pub struct Restored {
    /// The description of the backup.
    pub info: BackupInfo,
    /// Whether the nodes get new keys at their next start.
    pub has_new_keys: bool,
}

/// Unpacks a backup into a folder, which must be empty or absent.
///
/// If the original cluster runs on this machine, or `new_keys` is set, the nodes get new keys and addresses, so that they do
/// not mix with the original ones.
///
/// If all voters are restored, their versions continue above the time in microseconds since 1970, and above
/// `version_floor`, which counts up to [`Restore::FLOOR_MAX`].
///
/// # Errors
/// If the file is not a backup, the folder is in use, or something cannot be written.
pub(crate) fn restore(
    archive: &Path,
    folder: &Path,
    new_keys: bool,
    version_floor: u64,
) -> Result<Restored, BackupError> {
    let invalid = |what: &str| BackupError::Invalid { path: archive.to_owned(), what: what.into() };
    let file = File::open(archive).map_err(failed(archive))?;
    let mut tar = tar::Archive::new(&file);
    let mut entries = tar.entries().map_err(failed(archive))?;
    let first = entries.next().ok_or_else(|| invalid("it is empty"))?;
    let mut first = first.map_err(|error| invalid(&error.to_string()))?;
    if first.path().map_err(failed(archive))? == Path::new(CLOUD_BACKUP) {
        let advice = io::Error::other("it is the backup of a whole cloud: use `seedbed cloud restore`");
        return Err(failed(archive)(advice));
    }
    if first.path().map_err(failed(archive))? != Path::new(ABOUT) {
        return Err(invalid("it does not begin with a description"));
    }
    let mut text = String::new();
    first.by_ref().take(ABOUT_MAX).read_to_string(&mut text).map_err(failed(archive))?;
    let info = described(&text).ok_or_else(|| invalid("its description is invalid"))?;
    let is_folder =
        |name: &String| name.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok());
    if info.nodes != ["."] && !info.nodes.iter().all(is_folder) {
        return Err(invalid("its description names other folders than those of nodes"));
    }
    if info.format > FORMAT {
        return Err(BackupError::Later(archive.to_owned()));
    }
    if fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(BackupError::There(folder.to_owned()));
    }
    let original = Path::new(&info.from);
    let is_node = info.nodes == ["."];
    let lives = match is_node {
        true => Home::at(original.parent().unwrap_or(original)).running()?.iter().any(|(index, _)| {
            original.file_name().is_some_and(|name| name.to_str() == Some(&format!("n{index}")))
        }),
        false => !Home::at(original).live_nodes()?.is_empty(),
    };
    if is_node && lives {
        return Err(BackupError::Lives(original.to_owned()));
    }
    let has_new_keys = !is_node && (new_keys || lives);
    // A folder that is not whole must not look like a cluster.
    let folder = std::path::absolute(folder).map_err(failed(folder))?;
    let mut name = folder.file_name().unwrap_or_default().to_os_string();
    name.push(".partial");
    let stage = folder.with_file_name(name);
    if stage.exists() {
        return Err(BackupError::There(stage));
    }
    let unpacked = unpack(entries, &stage, archive)
        // The entries end at the first empty block, but also where a file was cut between two of them.
        .and_then(|()| (&file).read_exact(&mut [0; BLOCK]).map_err(|_| invalid("its end is missing")))
        .and_then(|()| if is_node { node_backup::fit(&stage, original, &folder) } else { Ok(()) })
        .and_then(|()| if has_new_keys { forget_keys(&stage, &info) } else { Ok(()) })
        .and_then(|()| mark_restored(&stage, &info, version_floor))
        .and_then(|()| fs::rename(&stage, &folder).map_err(failed(&folder)));
    unpacked.inspect_err(|_| drop(fs::remove_dir_all(&stage)))?;
    Ok(Restored { info, has_new_keys })
}

fn unpack(entries: tar::Entries<'_, &File>, folder: &Path, archive: &Path) -> Result<(), BackupError> {
    let invalid = |what: &str| BackupError::Invalid { path: archive.to_owned(), what: what.into() };
    create_secrets_folder(folder)?;
    for entry in entries {
        let mut entry = entry.map_err(failed(archive))?;
        let name = entry.path().map_err(failed(archive))?.into_owned();
        if !name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            return Err(invalid("it names a file outside of its folder"));
        }
        // No backup has this file. An archive that someone has added it to must not choose what this machine runs.
        if name.file_name().is_some_and(|name| name.eq_ignore_ascii_case(super::programs::PROGRAMS_FILE)) {
            return Err(invalid("it holds a list of programs"));
        }
        if name.iter().zip(name.iter().skip(1)).any(|(folder, part)| {
            folder.eq_ignore_ascii_case("programs") && part.eq_ignore_ascii_case(super::programs::CLEANUPS)
        }) {
            return Err(invalid("it holds cleanup commands"));
        }
        let path = folder.join(name);
        match entry.header().entry_type() {
            tar::EntryType::Directory => make(&path)?,
            tar::EntryType::Regular | tar::EntryType::GNUSparse => {
                path.parent().map_or(Ok(()), make)?;
                let out = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
                let written = out.and_then(|mut out| {
                    io::copy(&mut entry, &mut out)?;
                    if let Some(time) = segment_time(&path, entry.header()) {
                        // The data are sound on a file system that refuses this.
                        let _ = out.set_modified(time);
                    }
                    out.sync_all()
                });
                written.map_err(failed(&path))?;
            }
            _ => return Err(invalid("it holds something else than files and folders")),
        }
    }
    Ok(())
}

/// When a file was last written, if it is a segment of a log. A rescue reports that as the age of the data.
fn segment_time(path: &Path, header: &tar::Header) -> Option<SystemTime> {
    if path.extension()? != "log" {
        return None;
    }
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(header.mtime().ok()?))
}

/// Marks each store, so that its node knows that it lacks whatever came after the backup.
fn mark_restored(folder: &Path, info: &BackupInfo, version_floor: u64) -> Result<(), BackupError> {
    let mut folders = Vec::new();
    for node in &info.nodes {
        let data = folder.join(node).join("data");
        match fs::read_dir(service::folder(&data, "")) {
            Ok(services) => {
                for service in services {
                    folders.push(service.map_err(failed(&data))?.path());
                }
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(failed(&data)(error)),
        }
        folders.push(data);
    }
    folders.retain(|data| data.join("store").is_dir());
    let mut earlier: Vec<Restore> = Vec::new();
    for data in &folders {
        earlier.extend(restored::read(data).map_err(failed(&data.join(restored::NAME)))?);
    }
    let text = restored::text(restored::now(&earlier, version_floor));
    for data in &folders {
        super::private_files::replace(&data.join(restored::NAME), text.as_bytes())?;
    }
    Ok(())
}

/// Marks the store in the folder of one service as restored now, so that its versions continue above all earlier ones.
///
/// # Errors
/// If the mark cannot be written.
pub fn mark_store_restored(folder: &Path, version_floor: u64) -> Result<(), HomeError> {
    let text = restored::text(restored::now(&[], version_floor));
    super::private_files::replace(&folder.join(restored::NAME), text.as_bytes())
}

fn described(text: &str) -> Option<BackupInfo> {
    Document::parse(ABOUT, text).ok()?.read().ok()
}

/// Removes what ties the nodes to the original cluster. `seedbed up` makes it anew.
fn forget_keys(folder: &Path, info: &BackupInfo) -> Result<(), BackupError> {
    let ties = ["key", "key.next", NODE_FILE, "data/roster.json", "data/addresses.json"];
    let ties = info.nodes.iter().flat_map(|node| ties.map(|name| folder.join(node).join(name)));
    for path in ties.chain(["token", AUTHORITY_KEY, CA_FILE].map(|name| folder.join(name))) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(&path)(error)),
            _ => {}
        }
    }
    Ok(())
}

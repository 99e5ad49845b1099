//! The folder of a cluster on this machine: what `seedbed up` settles once and finds again the next time.
//!
//! ```text
//! lock          held while nodes are started or stopped
//! token         what the requests to the nodes must show
//! secret        what the members alone know, if their protocol has such a parameter
//! cluster-key   the keys that wrap the keys of files
//! ca.pem        what clients trust, if `up` signs the certificates of the APIs; its key is `authority.key`
//! n0/NODE.toml  everything about node 0, written anew at each start
//! n0/programs.toml  the programs that its worker may run, if there are any
//! n0/key        its secret key, kept
//! n0/first-versions  those of its protocols when the cluster was new
//! n0/data/      what it has promised, kept
//! n0/log        what it has told, kept with `log.old` up to `log_max`
//! n0/pid        its process, unless it runs inside an application
//! ```

use std::cmp::Reverse;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use seedbed_contract::NodeId;
use seedbed_contract::settings::{Node, Problem, Problems, Table, Value};
use seedbed_runner::format::Report;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::entry::Entry;
use seedbed_sort::ColdSort;
use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::identity::KeyFileError;

use super::change::Change;
use super::cluster_tls::ClusterTls;
use super::ports::Ports;
use super::private_files::{create_secrets_folder, failed, hide_from_git, kept_key, kept_secret, replace};
use super::running::locked_store;
use super::stored::StoredService;
use super::{Address, Api, ClusterPlan, Member, NodeFile, NodePlan, Process};

/// The folder of a cluster on this machine.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Home {
    path: PathBuf,
}

/// The place of one node.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct NodeFolder {
    /// Its number.
    pub index: u32,
    /// Its folder.
    pub folder: PathBuf,
    /// Where it listens for its peers.
    pub listen: Address,
    /// The address of its HTTP API.
    pub api: Address,
}

/// What can be wrong with the folder of a cluster.
#[derive(Debug, thiserror::Error)]
pub enum HomeError {
    /// What its files say, or what the cluster's file says about them.
    #[error(transparent)]
    Wrong(#[from] Report),
    /// A key.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// Another program starts or stops nodes here.
    #[error("another `seedbed up` or `seedbed down` uses {}: wait until it ends", .0.display())]
    Locked(PathBuf),
    /// A node runs already.
    #[error(
        "the cluster is running already: node {index} is process {pid}; `{} down --dir {}` stops it",
        seedbed_framework::commands::program(),
        seedbed_runner::common::shell::quoted(&home.to_string_lossy())
    )]
    Running {
        /// Which.
        index: u32,
        /// Its process.
        pid: u32,
        /// Where.
        home: PathBuf,
    },
    /// Nobody can listen there.
    #[error("cannot listen on {host}: {error}; expected a host name or an IP address of this machine")]
    Host {
        /// Where.
        host: String,
        /// What the system says.
        error: io::Error,
    },
    /// There are not enough ports.
    #[error("{0} has no free ports: stop other programs that listen there")]
    Ports(String),
    /// The system refuses.
    #[error("{}: {error}", path.display())]
    Failed {
        /// What was to be read or written.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
}

/// Nobody else starts or stops nodes while this lives.
#[derive(Debug)]
pub struct HomeLock(#[allow(dead_code)] File);

/// The name of the file that describes a node, in its folder.
pub const NODE_FILE: &str = "NODE.toml";
/// Holds the folders of the clusters for which `up` was given none.
pub(crate) const USUAL_HOMES: &str = ".seedbed";
pub(super) const TOKEN: &str = "token";
/// Follows the name of a token file, for the file in which a cloud keeps its current token and secret.
pub const CREDENTIALS_SUFFIX: &str = ".credentials";
const SECRET: &str = "secret";
/// The file with the keys that wrap the keys of stored files.
pub(super) const CLUSTER_KEY: &str = "cluster-key";

impl Home {
    /// The cluster in this folder, which need not be there yet.
    pub fn at(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    /// The folder.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether anything is there.
    #[must_use]
    pub fn exists(&self) -> bool {
        self.path.join("lock").exists()
    }

    /// The file with the token.
    #[must_use]
    pub(crate) fn token_path(&self) -> PathBuf {
        self.path.join(TOKEN)
    }

    /// Makes the folder, if it is not there, and keeps others from starting or stopping nodes in it.
    ///
    /// # Errors
    /// If somebody does that already, or the system refuses.
    pub fn lock(&self) -> Result<HomeLock, HomeError> {
        create_secrets_folder(&self.path)?;
        let path = self.path.join("lock");
        let file = OpenOptions::new().create(true).truncate(false).write(true).open(&path);
        let file = file.map_err(|error| failed(&path, error))?;
        match file.try_lock() {
            Ok(()) => Ok(HomeLock(file)),
            Err(TryLockError::WouldBlock) => Err(HomeError::Locked(self.path.clone())),
            Err(TryLockError::Error(error)) => Err(failed(&path, error)),
        }
    }

    /// The nodes that have been settled here, in ascending order.
    ///
    /// # Errors
    /// If one of their files cannot be read.
    pub fn nodes(&self, registry: &Registry) -> Result<Vec<NodePlan>, HomeError> {
        let mut nodes = Vec::new();
        for folder in self.folders()? {
            let file = folder.join(NODE_FILE);
            if file.exists() {
                nodes.push(NodePlan::load(&file, registry)?);
            }
        }
        nodes.cold_sort_by_key(|node| *node.file.node);
        Ok(nodes)
    }

    /// The processes that run here, by the numbers of their nodes.
    ///
    /// # Errors
    /// If the folder cannot be read.
    pub fn running(&self) -> Result<Vec<(u32, Process)>, HomeError> {
        let process = |folder: PathBuf| {
            let index = index_of(&folder)?;
            let process = Process::read(&pid_path(&folder)).filter(Process::is_alive)?;
            is_node_process(&process, &folder).then_some((index, process))
        };
        let mut running: Vec<_> = self.folders()?.into_iter().filter_map(process).collect();
        running.cold_sort_by_key(|(index, _)| *index);
        Ok(running)
    }

    /// Removes the notes of processes that do not run their nodes. Returns the live ones among them, with the nodes' numbers.
    pub(crate) fn forget_stale_processes(&self) -> Result<Vec<(u32, Process)>, HomeError> {
        let mut strangers = Vec::new();
        for folder in self.folders()? {
            let Some(process) = Process::read(&pid_path(&folder)) else { continue };
            if !process.is_alive() {
                forget_process(&folder);
            } else if !is_node_process(&process, &folder) {
                forget_process(&folder);
                strangers.extend(index_of(&folder).map(|index| (index, process)));
            }
        }
        Ok(strangers)
    }

    /// The numbers of the nodes that run inside applications. Their processes are not noted, so that no command signals them.
    pub(crate) fn embedded(&self) -> Result<Vec<u32>, HomeError> {
        let mut folders = self.folders()?;
        folders.retain(|folder| !pid_path(folder).exists() && locked_store(&folder.join("data")).is_some());
        let mut embedded: Vec<u32> = folders.iter().filter_map(|folder| index_of(folder)).collect();
        embedded.cold_sort();
        Ok(embedded)
    }

    /// The numbers of the nodes that run, as processes of their own or inside applications.
    pub(crate) fn live_nodes(&self) -> Result<Vec<u32>, HomeError> {
        Ok(self.running()?.into_iter().map(|(index, _)| index).chain(self.embedded()?).collect())
    }

    /// The nodes of this cluster that do not run. None if the folder holds another cluster, or another epoch of it.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn stopped(&self, plan: &ClusterPlan, registry: &Registry) -> Result<Vec<NodeFolder>, HomeError> {
        let running = self.live_nodes()?;
        let mut nodes = self.nodes(registry)?;
        nodes.retain(|node| *node.file.node < *plan.file.nodes);
        let is_same = |node: &NodePlan| {
            let file = &node.file;
            let protocol = file.protocol.value == plan.file.protocol.value;
            file.cluster.value == plan.name && protocol && file.epoch == *plan.file.epoch
        };
        if !nodes.iter().all(is_same) {
            return Ok(Vec::new());
        }
        let folder = |node: NodePlan| {
            let index = *node.file.node;
            let api = node.file.api.listen.clone()?;
            let is_stopped = !running.contains(&index);
            is_stopped.then(|| NodeFolder {
                index,
                folder: self.folder(index),
                listen: node.file.listen.clone(),
                api,
            })
        };
        Ok(nodes.into_iter().filter_map(folder).collect())
    }

    /// Refuses if a node runs.
    ///
    /// # Errors
    /// If one does.
    pub(crate) fn refuse_running(&self) -> Result<(), HomeError> {
        if let Some(index) = self.embedded()?.first() {
            let why = "this node runs inside an application: stop that first";
            return Err(failed(&self.folder(*index), io::Error::new(io::ErrorKind::ResourceBusy, why)));
        }
        match self.running()?.first() {
            None => Ok(()),
            Some((index, process)) => {
                Err(HomeError::Running { index: *index, pid: process.pid(), home: self.path.clone() })
            }
        }
    }

    /// Makes what a cluster needs to run: keys, a token, addresses and a file for each node. What is there
    /// already is kept, but for the files of the nodes, which say again what the cluster's file says.
    ///
    /// # Errors
    /// If what is there is of another cluster, protocol or later epoch; if who votes has changed and the
    /// epoch has not; if the file contradicts the logs of the nodes, or would make stored files unreadable; if
    /// a secret is missing; if the system refuses.
    pub fn settle(&self, plan: &ClusterPlan, registry: &Registry) -> Result<Vec<NodeFolder>, HomeError> {
        self.settle_warning(plan, registry, &mut |_| {})
    }

    /// The same as [`settle`](Self::settle), and tells `warn` of what is odd but does no harm.
    ///
    /// # Errors
    /// As for `settle`.
    pub(crate) fn settle_warning(
        &self,
        plan: &ClusterPlan,
        registry: &Registry,
        warn: &mut dyn FnMut(&str),
    ) -> Result<Vec<NodeFolder>, HomeError> {
        let before = self.nodes(registry)?;
        // The folders of nodes that have left keep the files of their time.
        let last = before.iter().map(|node| &node.file).min_by_key(|file| (Reverse(file.epoch), *file.node));
        let mut plan = plan.clone();
        super::aliases::keep_names(&mut plan.file.service, registry, |name, protocol| {
            last.and_then(|last| last.service.get(name))
                .is_some_and(|service| service.protocol.value == protocol)
        });
        let plan = &plan;
        self.check_change(plan, last)?;
        self.check_secrets(plan, last, registry)?;
        if let Some(last) = last {
            let warnings = self.change(plan, last, registry).check_nodes();
            warnings.map_err(|problems| plan.report(problems))?.iter().for_each(|warning| warn(warning));
        }
        let plan = &self.with_secrets(plan, registry)?;
        if let Some(last) = last {
            let refused = |why| failed(&self.path.join(CLUSTER_KEY), io::Error::other(why));
            let change = self.change(plan, last, registry);
            change.check_cluster_key().map_err(refused)?;
            if change.changes_secret_of_users() && !self.has_replaced_secret() {
                warn("the secret differs from that of the last start, so the keys of all users are invalid");
            }
        }
        kept_secret(&self.token_path())?;
        let known = |index: u32| before.iter().find(|node| *node.file.node == index);
        let addresses = |node: &NodePlan| {
            let Api { listen: api, s3, .. } = &node.file.api;
            [Some(&node.file.listen), api.as_ref(), s3.as_ref()].map(|address| address.map(Address::port))
        };
        let mut ports = Ports::of(&plan.file.host, before.iter().flat_map(addresses).flatten().collect());
        let (mut node_folders, mut members) = (Vec::new(), Vec::new());
        for index in 0..*plan.file.nodes {
            let folder = self.folder(index);
            create_secrets_folder(&folder)?;
            // An earlier release or a restore may have made the folder.
            hide_from_git(&folder)?;
            let key = kept_key(&folder.join("key"))?;
            let last = known(index).map(|node| &node.file);
            let (address, listen, api) = match plan.placements.get(index as usize) {
                Some(placed) => (placed.address.clone(), placed.listen.clone(), placed.api.clone()),
                None => {
                    let listen = ports.settle(*plan.file.port, index, last.map(|file| &file.listen))?;
                    let last_api = last.and_then(|file| file.api.listen.as_ref());
                    (listen.clone(), listen, ports.settle(*plan.file.api_port, index, last_api)?)
                }
            };
            members.push(Member {
                index: index.into(),
                address,
                keys: vec![key.public().to_string().into()],
                voter: plan.voters().contains(&index),
            });
            node_folders.push(NodeFolder { index, folder, listen, api });
        }
        let tls = ClusterTls::choose(&self.path, plan, &node_folders, known(0), warn)?;
        for node_folder in &node_folders {
            let last = known(node_folder.index).and_then(|node| node.file.api.s3.as_ref());
            let s3 = plan
                .file
                .first_s3_port()
                .map(|first| match plan.placements.get(node_folder.index as usize) {
                    Some(placed) => Ok(placed.s3(*first, node_folder.index)),
                    None => ports.settle(*first, node_folder.index, last),
                })
                .transpose()?;
            let file = node_file(plan, node_folder, s3, &members, &tls)?;
            // Before the node's file, whose presence says that the cluster is not new.
            if before.is_empty() {
                super::record_first_versions(&node_folder.folder, &file, registry)?;
            }
            let head = "# Written by `seedbed up`, which overwrites this file at each start.\n";
            replace(&node_folder.node_path(), format!("{head}{}", file.document()).as_bytes())?;
            super::programs::write_programs(plan, &node_folder.folder)?;
        }
        Ok(node_folders)
    }

    /// Whether `seedbed cloud new-token --secret` has run. The keys of users then no longer follow from the parameter, and the
    /// nodes themselves refuse a secret that was edited.
    fn has_replaced_secret(&self) -> bool {
        let text = fs::read(self.path.join(format!("{TOKEN}{CREDENTIALS_SUFFIX}"))).unwrap_or_default();
        serde_json::from_slice::<serde_json::Value>(&text)
            .is_ok_and(|file| !file["record"]["secret"].is_null())
    }

    /// The plan with the members' secret among the parameters of all protocols that need it.
    fn with_secrets(&self, plan: &ClusterPlan, registry: &Registry) -> Result<ClusterPlan, HomeError> {
        let mut plan = plan.clone();
        plan.file.params = self.params(&plan.file.protocol, plan.file.params.as_ref(), registry)?;
        for service in plan.file.service.values_mut() {
            service.params = self.params(&service.protocol, service.params.as_ref(), registry)?;
        }
        Ok(plan)
    }

    /// The parameters as they are written, with the members' secret if they have one and none is written.
    fn params(
        &self,
        name: &str,
        written: Option<&Node>,
        registry: &Registry,
    ) -> Result<Option<Node>, HomeError> {
        let Some(key) = registry.find(name).and_then(Entry::secret) else { return Ok(written.cloned()) };
        if registry.params(name, written).table().is_some_and(|table| table.find(key).is_some()) {
            return Ok(written.cloned());
        }
        let secret = Node::unwritten(Value::Text(kept_secret(&self.secret_path(key))?));
        let mut params = written.cloned().unwrap_or_else(|| Node::unwritten(Value::Table(Table::default())));
        if let Value::Table(table) = &mut params.value {
            table.insert(key, params.span, secret);
        }
        Ok(Some(params))
    }

    /// The file for the parameter that holds a secret.
    fn secret_path(&self, key: &str) -> PathBuf {
        self.path.join(if key == super::CLUSTER_KEY_PARAMETER { CLUSTER_KEY } else { SECRET })
    }

    /// Refuses to draw a secret in the place of one that the nodes have used: that would overwrite its last copies.
    fn check_secrets(
        &self,
        plan: &ClusterPlan,
        last: Option<&NodeFile>,
        registry: &Registry,
    ) -> Result<(), HomeError> {
        let folders = self.numbered_folders(0..*plan.file.nodes);
        for run in plan.file.protocols().filter(|run| run.secret(registry).is_none()) {
            let Some(key) = registry.find(run.protocol).and_then(Entry::secret) else { continue };
            let path = self.secret_path(key);
            let text = match fs::read_to_string(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
                text => text.map_err(|error| failed(&path, error))?,
            };
            if !text.trim().is_empty() {
                continue;
            }
            let earlier =
                last.and_then(|last| last.protocols().find(|earlier| earlier.protocol == run.protocol));
            let source = match (last, earlier) {
                (Some(last), Some(earlier)) if earlier.secret(registry).is_some() => {
                    format!("from `{key}` in n{}/{NODE_FILE}, or from a backup", *last.node)
                }
                (_, None) if StoredService::find(run, &folders).exists() => "from a backup".to_owned(),
                _ => continue,
            };
            let what =
                if path.ends_with(CLUSTER_KEY) { "the cluster key" } else { "the secret of the members" };
            let help = format!("{what} is missing, and `{}` needs it: copy it {source}", run.name());
            return Err(failed(&path, io::Error::other(help)));
        }
        Ok(())
    }

    fn change<'a>(&self, plan: &'a ClusterPlan, last: &'a NodeFile, registry: &'a Registry) -> Change<'a> {
        let folders = self.numbered_folders(last.member.iter().map(|member| *member.index));
        Change { plan, last, folders, registry }
    }

    fn numbered_folders(&self, nodes: impl Iterator<Item = u32>) -> Vec<(NodeId, PathBuf)> {
        nodes.map(|index| (NodeId(index), self.folder(index))).collect()
    }

    fn check_change(&self, plan: &ClusterPlan, last: Option<&NodeFile>) -> Result<(), HomeError> {
        let Some(last) = last else { return Ok(()) };
        let there = format!("the folder {}", self.path.display());
        let mut problems = Problems::default();
        if last.cluster.value != plan.name {
            let span = plan.file.name.as_ref().map_or(plan.file.protocol.span, |name| name.span);
            let message = format!("{there} belongs to the cluster `{}`", last.cluster.value);
            problems.push(Problem::new(span, message).help("choose another folder with --dir"));
        } else if last.protocol.value != plan.file.protocol.value {
            let message = format!("{there} contains data of the protocol `{}`", last.protocol.value);
            problems.push(
                Problem::new(plan.file.protocol.span, message).help("choose another folder with --dir"),
            );
        } else if *plan.file.epoch < last.epoch {
            let message =
                format!("epoch {} is out of date: {there} has epoch {}", *plan.file.epoch, last.epoch);
            let problem = Problem::new(plan.file.epoch.span, message);
            problems.push(problem.expected(format!("at least {}", last.epoch)));
        } else if *plan.file.epoch == last.epoch && plan.voters() != voters(last) {
            let message = format!("the voters differ from those of epoch {}", last.epoch);
            let place = plan.file.voters.first().map_or(plan.file.nodes.span, |voter| voter.span);
            let help = format!("write `epoch = {}` to change the voters", last.epoch.saturating_add(1));
            problems.push(Problem::new(place, message).help(help));
        }
        match problems.is_empty() {
            true => Ok(()),
            false => Err(plan.report(problems).into()),
        }
    }

    fn folder(&self, index: u32) -> PathBuf {
        self.path.join(format!("n{index}"))
    }

    /// Those of nodes, in any order.
    fn folders(&self) -> Result<Vec<PathBuf>, HomeError> {
        let entries = match fs::read_dir(&self.path) {
            Ok(entries) => entries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(error) => return Err(failed(&self.path, error)),
        };
        let mut folders = Vec::new();
        for entry in entries {
            let path = entry.map_err(|error| failed(&self.path, error))?.path();
            if index_of(&path).is_some() {
                folders.push(path);
            }
        }
        Ok(folders)
    }
}

impl NodeFolder {
    /// The file that describes the node.
    #[must_use]
    pub(crate) fn node_path(&self) -> PathBuf {
        self.folder.join(NODE_FILE)
    }

    /// What the node has told.
    #[must_use]
    pub fn log_path(&self) -> PathBuf {
        self.folder.join(super::log_file::LOG_FILE)
    }

    /// Remembers the node's process, for whoever is to stop it.
    ///
    /// # Errors
    /// If the system refuses.
    pub(crate) fn note_process(&self, process: &Process) -> Result<(), HomeError> {
        note_process(&self.folder, process)
    }

    /// The node's process is gone.
    pub(crate) fn forget_process(&self) {
        forget_process(&self.folder);
    }
}

/// Notes this process as that of the node whose file is in `folder`, if the folder belongs to a cluster of
/// `seedbed up`. So `seedbed down` stops it, whoever started it.
pub(super) fn note_this_process(folder: &Path) {
    let here = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let Ok(folder) = &fs::canonicalize(here) else { return };
    let is_home = folder.parent().is_some_and(|home| home.join("lock").exists() && home.join(TOKEN).exists());
    if let Some(process) = Process::of(std::process::id()).filter(|_| is_home)
        && Process::read(&pid_path(folder)) != Some(process)
        && let Err(error) = note_process(folder, &process)
    {
        note_background_error(format!("`seedbed down` will not find this process: {error}"));
    }
}

fn note_process(folder: &Path, process: &Process) -> Result<(), HomeError> {
    let path = pid_path(folder);
    match replace(&path, format!("{process}\n").as_bytes()) {
        // `seedbed up` and its node write the same note, and the other one may have renamed their temporary file.
        Err(_) if Process::read(&path) == Some(*process) => Ok(()),
        written => written,
    }
}

/// Whether a live process that is noted in this folder is its node. Without a start time, the number may be a stranger's by now.
/// But whoever locks the node's store also renews the note, so the note is right while the store is locked.
fn is_node_process(process: &Process, folder: &Path) -> bool {
    process.has_start_time() || locked_store(&folder.join("data")).is_some()
}

/// Removes the note of a process that has run the node in `folder`.
pub(super) fn forget_process(folder: &Path) {
    // What is left is found to be dead.
    let _ = fs::remove_file(pid_path(folder));
}

/// The number in the name of a node's folder.
pub(super) fn index_of(folder: &Path) -> Option<u32> {
    folder.file_name()?.to_str()?.strip_prefix('n')?.parse().ok()
}

fn pid_path(folder: &Path) -> PathBuf {
    folder.join("pid")
}

/// Who votes, in ascending order.
pub(super) fn voters(file: &NodeFile) -> Vec<u32> {
    let voters = file.member.iter().filter(|member| member.voter);
    let mut voters: Vec<u32> = voters.map(|member| *member.index).collect();
    voters.cold_sort();
    voters
}

/// The file of a node. It also writes what that file names into the node's folder.
fn node_file(
    plan: &ClusterPlan,
    node_folder: &NodeFolder,
    s3: Option<Address>,
    members: &[Member],
    tls: &ClusterTls,
) -> Result<NodeFile, HomeError> {
    let mut file = NodeFile {
        epoch: *plan.file.epoch,
        protocol: plan.file.protocol.value.clone().into(),
        params: plan.file.params.clone(),
        service: plan.file.service.clone(),
        api: Api {
            listen: Some(node_folder.api.clone()),
            s3,
            token: Some(format!("../{TOKEN}")),
            ..plan.api()
        },
        limits: plan.file.limits.clone(),
        record: plan.file.record.then(|| "recording".into()),
        faults: plan.file.faults,
        log: plan.file.log,
        private_reads: plan.file.private_reads,
        record_max: plan.file.record_max,
        log_max: plan.file.log_max,
        ..NodeFile::new(&plan.name, node_folder.index, node_folder.listen.clone(), members.to_vec())
    };
    tls.name_given_certificate(&mut file.api);
    if let Some(placement) = plan.placements.get(node_folder.index as usize) {
        placement.complete_folder(&node_folder.folder, &mut file.api)?;
    }
    tls.sign(node_folder, &mut file.api)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn home(name: &str) -> Home {
        let path = std::env::temp_dir().join(format!("seedbed-home-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&path);
        Home::at(path)
    }

    fn plan(home: &Home, text: &str) -> ClusterPlan {
        let path = home.path().join("trio.toml");
        fs::write(&path, format!("protocol = \"raft\"\n{text}")).unwrap();
        ClusterPlan::load(&path, &[], &crate::registration::with_raft()).unwrap()
    }

    fn settle(home: &Home, text: &str) -> Result<Vec<NodeFolder>, String> {
        home.settle(&plan(home, text), &crate::registration::with_raft()).map_err(|error| error.to_string())
    }

    #[test]
    fn up_and_its_node_may_note_the_process_at_the_same_moment() {
        let (home, process) = (home("notes"), Process::of(std::process::id()).unwrap());
        let _lock = home.lock().unwrap();
        let node = settle(&home, "nodes = 1").unwrap().remove(0);
        for _ in 0..30 {
            node.forget_process();
            std::thread::scope(|scope| {
                scope.spawn(|| note_this_process(&node.folder));
                node.note_process(&process).unwrap();
            });
            assert!(Process::read(&pid_path(&node.folder)) == Some(process));
        }
        fs::remove_dir_all(home.path()).unwrap();
    }

    #[test]
    fn what_is_settled_stays_so() {
        use std::os::unix::fs::PermissionsExt;
        let (home, registry) = (home("stays"), crate::registration::with_raft());
        let _lock = home.lock().unwrap();
        let node_folders = settle(&home, "nodes = 3").unwrap();
        let files: Vec<_> = home.nodes(&registry).unwrap().into_iter().map(|node| node.file).collect();
        assert_eq!(files.len(), 3);
        assert_eq!(files[0].member, files[2].member);
        let mut addresses: Vec<_> =
            node_folders.iter().flat_map(|node_folder| [&node_folder.listen, &node_folder.api]).collect();
        addresses.sort();
        addresses.dedup();
        assert_eq!(addresses.len(), 6);
        for secret in [home.token_path(), home.path().join("n1/key")] {
            assert_eq!(fs::metadata(secret).unwrap().permissions().mode() & 0o777, 0o600);
        }
        let token = fs::read(home.token_path()).unwrap();
        assert_eq!(settle(&home, "nodes = 3\nfaults = true").unwrap(), node_folders);
        let again: Vec<_> = home.nodes(&registry).unwrap().into_iter().map(|node| node.file).collect();
        assert_eq!((&again[1].member, again[1].faults), (&files[1].member, true));
        assert_eq!(fs::read(home.token_path()).unwrap(), token);
        fs::remove_dir_all(home.path()).unwrap();
    }

    #[test]
    fn who_votes_changes_with_the_epoch_only_and_never_goes_back() {
        let home = home("epoch");
        let lock = home.lock().unwrap();
        assert!(matches!(home.lock(), Err(HomeError::Locked(_))));
        settle(&home, "nodes = 3").unwrap();
        let refused = |text: &str, told: &str| {
            let error = settle(&home, text).unwrap_err();
            assert!(error.contains(told) && error.contains("trio.toml:"), "{text}: {error}");
        };
        refused("nodes = 4", "write `epoch = 2` to change the voters");
        refused("nodes = 3\nvoters = [0, 1]", "the voters differ from those of epoch 1");
        refused("nodes = 3\nname = \"other\"", "belongs to the cluster `trio`");
        settle(&home, "nodes = 4\nvoters = [0, 1, 2]").unwrap();
        settle(&home, "nodes = 4\nepoch = 2").unwrap();
        refused("nodes = 3", "epoch 1 is out of date");
        drop(lock);
        fs::remove_dir_all(home.path()).unwrap();
    }

    #[test]
    fn a_file_of_a_node_says_only_what_is_not_as_usual() {
        let home = home("sparse");
        let _lock = home.lock().unwrap();
        settle(&home, "nodes = 1\nlimits.bulk_credits = 3\nparams.heartbeat = \"20ms\"").unwrap();
        let text = fs::read_to_string(home.path().join("n0/NODE.toml")).unwrap();
        assert!(
            text.contains("\n[limits]\nbulk_credits = 3\n")
                && text.contains("[params]\nheartbeat = \"20ms\"")
        );
        assert!(!text.contains("log =") && !text.contains("ping"), "{text}");
        fs::remove_dir_all(home.path()).unwrap();
    }
}

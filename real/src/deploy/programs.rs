//! `programs.toml`: the native programs that a worker may run.
//!
//! The list is local. Voters overwrite the file of a node that has joined, so the list is a file of its own, beside that one. Only
//! the machine's operator writes it, by hand or through a cluster file. No join, backup, scenario or recording supplies it.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::Pin;

use seedbed_contract::settings::{Bytes, Node, Problem, Problems, Span, Spanned};
use seedbed_contract::{Duration, NodeId, Subject, settings, variants};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;
use seedbed_transport::host::JobRunner;

use super::private_files::{failed, replace};
use super::{ClusterFile, ClusterPlan, HomeError, NodePlan, Run, Site, written};

/// The name of the list, in the folder of a node's file.
pub(super) const PROGRAMS_FILE: &str = "programs.toml";
/// The key of the programs, also in a cluster file.
const KEY: &str = "program";
/// The first line of a list that comes from a cluster file. Any other list is the operator's own.
const HEAD: &str =
    "# Written by Seedbed from the cluster file. `seedbed up` overwrites or removes it at each start.\n";
const WRITABLE_BY_ALL: u32 = 0o002;
const WORDS_MAX: usize = 1_000;
const DAY: Duration = Duration::from_secs(86_400);
const OUTPUT_MAX: Bytes = Bytes(64 << 10);

settings! {
    /// What a worker offers.
    pub struct ProgramList {
        /// Number of the worker's cores. Default: as in the parameter `worker`.
        pub cores: Option<u32> = None, in 1..=4_096;
        /// Amount of the worker's memory. Default: as in the parameter `worker`.
        pub ram: Option<Bytes> = None;
        /// The programs by name.
        pub program: BTreeMap<String, Program> = BTreeMap::new();
    }
}

settings! {
    /// A program that tasks may run.
    pub struct Program {
        /// The absolute path of the executable, and its arguments. `{NAME}` in an argument stands for a value of the task.
        pub command: Spanned<Vec<Spanned<String>>>;
        /// The kinds of the values that need not have the strict form, by name.
        pub values: BTreeMap<String, Spanned<ValueKind>> = BTreeMap::new();
        /// Maximum running time. A task may only lower it.
        pub time: Duration = Duration::from_secs(3_600), in Duration::from_millis(1)..=DAY;
        /// If true, the standard output is the task's answer. If false, it goes to the log, and the answer is empty.
        pub answer: bool = true;
        /// Maximum size of the answer. A task may only lower it.
        pub output: Bytes = OUTPUT_MAX, in Bytes(0)..=OUTPUT_MAX;
        /// If true, the same values and input always give the same output, so the hub may compare those of several workers.
        pub deterministic: bool = false;
        /// If true, runs of one task may overlap or be killed without harm, so the hub does not wait for a lost worker.
        pub idempotent: bool = false;
        /// Environment variables.
        pub env: BTreeMap<String, String> = BTreeMap::new();
        /// Time from SIGTERM to SIGKILL, and the maximum time of `cleanup`.
        pub grace: Duration = Duration::from_secs(5), in Duration::from_millis(1)..=Duration::from_secs(600);
        /// A command that runs after each run, however that ends.
        pub cleanup: Vec<Spanned<String>> = Vec::new(), in 0..=WORDS_MAX;
    }
}

variants! {
    /// What a value of a program may be.
    pub enum ValueKind by "kind" {
        /// A decimal number, such as `-0.5` or `1e+5`.
        Number {}
        /// Any text that does not begin with `-`. It can name any file or URL.
        Text {}
        /// A path in a folder. It need not exist yet.
        Path {
            /// The absolute path of the folder.
            below: String;
        }
    }
}

/// The folder of the cleanups that are due, in that of the runs.
pub const CLEANUPS: &str = "cleanups";

/// The list of a node, and its place.
#[derive(Clone, Debug)]
pub struct LocalPrograms {
    /// What the file says.
    pub list: ProgramList,
    /// The node.
    pub node: NodeId,
    /// Whether it is a member of a cloud.
    pub is_in_cloud: bool,
    /// An absolute path for working folders and logs, which need not exist yet.
    pub folder: PathBuf,
}

/// What a node needs to run its programs.
#[derive(Debug)]
pub struct ProgramJobs<P: Subject> {
    /// Does all jobs of the node.
    pub jobs: JobRunner<P>,
    /// The host's limits must allow this.
    pub needs: JobNeeds,
}

/// The minimum values of the limits for the jobs of a node.
#[derive(Clone, Copy, Debug, Default)]
pub struct JobNeeds {
    /// The number of concurrent jobs.
    pub running: usize,
    /// The time of a job.
    pub time: Duration,
}

/// Makes a node offer its programs: changes its parameters, and returns its jobs.
pub type OfferPrograms<P> =
    fn(&mut <P as Subject>::Settings, LocalPrograms) -> Result<ProgramJobs<P>, Problems>;

/// How a protocol takes part in the programs of a node. Each path is [their folder](LocalPrograms::folder), even without a list.
#[derive(Debug)]
pub struct ProgramHooks<P: Subject> {
    /// Only for a node with a list.
    pub offer: OfferPrograms<P>,
    /// Tells the parameters how the last life has ended. The node does not own its data yet.
    pub recall: fn(&mut P::Settings, &Path),
    /// For the start and the end of a life.
    pub life: LifeHooks,
}

type Recover = fn(&Path, Duration, &dyn Fn(&str));
type Drain = fn(Site, PathBuf) -> Pin<Box<dyn Future<Output = ()> + Send>>;

/// The part of [`ProgramHooks`] without the protocol's types.
#[derive(Clone, Copy, Debug)]
pub struct LifeHooks {
    /// Finishes what the last life has left, before the protocol starts. It gets the longest `grace` of the list, and the log.
    pub recover: Recover,
    /// Ends the runs, and awaits their cleanups. No run begins afterwards.
    pub drain: Drain,
}

/// The folder for the runs of a node.
pub(crate) fn folder_of_runs(plan: &NodePlan) -> PathBuf {
    let folder = plan.path(&plan.file.data).join("programs");
    std::path::absolute(&folder).unwrap_or(folder)
}

/// The time that the node in this folder may need to end its runs: one `grace` until SIGKILL, and one for the cleanup.
pub(crate) fn time_to_drain(folder: &Path) -> std::time::Duration {
    let list =
        Document::load(&folder.join(PROGRAMS_FILE)).and_then(|document| document.read::<ProgramList>());
    list.map_or(Duration::ZERO, |list| list.longest_grace() * 2).into()
}

impl ProgramList {
    pub(super) fn longest_grace(&self) -> Duration {
        self.program.values().map(|program| program.grace).max().unwrap_or_default()
    }
}

impl LocalPrograms {
    /// Reads and checks the list beside the file of a node, if there is one.
    pub(super) fn load(plan: &NodePlan, registry: &Registry) -> Result<Option<Self>, Report> {
        let path = plan.path(PROGRAMS_FILE);
        if path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            return Ok(None);
        }
        let document = Document::load(&path)?;
        let span = document.root().span;
        let refuse = |message: String| document.report(Problem::new(span, message).into());
        if path.metadata().is_ok_and(|found| found.permissions().mode() & WRITABLE_BY_ALL != 0) {
            return Err(refuse("every user may change this list of programs: run `chmod o-w` on it".into()));
        }
        let programs = Self {
            list: document.read()?,
            node: NodeId(*plan.file.node),
            is_in_cloud: plan.is_cloud(),
            folder: folder_of_runs(plan),
        };
        check(&programs, span, plan.file.protocols(), registry)
            .map_err(|problems| document.report(problems))?;
        Ok(Some(programs))
    }
}

/// The `[program]` tables of a cluster file.
#[derive(Clone, Debug)]
pub(super) struct ClusterPrograms {
    list: ProgramList,
    /// As the user wrote them.
    tables: Node,
}

impl ClusterPrograms {
    pub(super) fn read(tables: &Node) -> Result<Self, Problems> {
        let list = ProgramList { cores: None, ram: None, program: settings::read(tables)? };
        Ok(Self { list, tables: tables.clone() })
    }

    /// Checks them as the nodes will, so that a mistake is shown in the cluster file.
    pub(super) fn check(&self, file: &ClusterFile, registry: &Registry) -> Result<(), Problems> {
        let is_in_cloud = !file.service.is_empty();
        let programs =
            LocalPrograms { list: self.list.clone(), node: NodeId(0), is_in_cloud, folder: PathBuf::new() };
        check(&programs, self.tables.span, file.protocols(), registry)
    }

    fn text(&self) -> String {
        let programs = self.tables.table().map_or(&[][..], |table| table.entries());
        let table = |entry: &settings::Entry| {
            let keys = entry.node.table().map_or(&[][..], |table| table.entries());
            let lines: String =
                keys.iter().map(|key| format!("{} = {}\n", key.key, key.node.value)).collect();
            format!("\n[{KEY}.{}]\n{lines}", written::key(&entry.key))
        };
        format!("{HEAD}{}", programs.iter().map(table).collect::<String>())
    }
}

/// Checks that one of a node's protocols runs programs, and accepts these. `span` is the place of the whole list.
fn check<'a>(
    programs: &LocalPrograms,
    span: Span,
    runs: impl Iterator<Item = Run<'a>>,
    registry: &Registry,
) -> Result<(), Problems> {
    for run in runs {
        let Some(entry) = registry.find(run.protocol) else { continue };
        let mut params = registry.params(run.protocol, run.params);
        super::policies::bind(entry, &mut params, registry)?;
        if let Some(checked) = crate::registration::check_programs(entry, &params, programs) {
            return checked;
        }
    }
    Err(Problem::new(span, "only the workers of the protocol `tasks` run programs").into())
}

/// Gives the node in this folder the programs of a cluster file. If that has none, a list that the operator has written stays.
///
/// # Errors
/// If the system refuses.
pub fn write_programs(plan: &ClusterPlan, folder: &Path) -> Result<(), HomeError> {
    let path = folder.join(PROGRAMS_FILE);
    match &plan.programs {
        Some(programs) => replace(&path, programs.text().as_bytes()),
        None if fs::read(&path).is_ok_and(|text| text.starts_with(HEAD.as_bytes())) => {
            fs::remove_file(&path).map_err(|error| failed(&path, error))
        }
        None => Ok(()),
    }
}

//! `seedbed up`: a cluster of real processes on this machine.

pub(crate) mod fleet;
mod poller;
mod view;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, bail};
use clap::Args;
use seedbed_contract::ordered::OrderedMap;
use seedbed_runner::registry::Registry;

use super::{Done, Verdict, assignment, print};
use crate::deploy::certificates::{CA_FILE, is_signed_by_seedbed};
use crate::deploy::private_files::hide_from_git;
use crate::deploy::{
    ClusterPlan, Home, HomeError, NodeFolder, NodePlan, Signals, USUAL_HOMES, require_files_for_members,
};
pub(super) use fleet::STOP;
use fleet::{Fleet, ending};
pub(super) use poller::StatusPoller;
use view::{Row, View};

/// Run a cluster on this machine, with one process per node.
#[derive(Args, Debug)]
#[command(after_help = "It creates the keys and addresses of the nodes.

Examples:
  seedbed up elections
  seedbed up elections --detach
  seedbed down elections")]
pub(super) struct Up {
    /// The file that describes the cluster, or the name of a built-in one (see `list clusters`).
    file: PathBuf,
    /// Folder for keys, data and logs. Default: .seedbed/NAME.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Return when all nodes are ready, or after ten seconds when they are up, and keep them running. `seedbed down`
    /// stops them.
    #[arg(long)]
    detach: bool,
    /// Restart nodes that exit.
    #[arg(long, conflicts_with = "detach")]
    restart: bool,
    /// Write the folders of the nodes, but do not run them. `seedbed node` or an application can then run each.
    #[arg(long, conflicts_with_all = ["detach", "restart"])]
    only: bool,
    /// Set a key of the cluster file.
    #[arg(long, value_name = "KEY=VALUE", value_parser = assignment)]
    set: Vec<(String, String)>,
}

/// How long the nodes may take to be ready.
const READY: Duration = Duration::from_secs(30);
/// How long nodes that are up may take to be ready, before they are shown as not ready.
const SETTLED: Duration = Duration::from_secs(10);
/// Between two looks at a cluster.
const LOOK: Duration = Duration::from_millis(100);
/// Between two questions whether nodes are ready.
const ASK: Duration = Duration::from_millis(20);
/// The lines of a log that are shown when a node has ended.
const LAST_WORDS: usize = 10;

impl Up {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let plan = ClusterPlan::load(&self.file, &self.set, registry)?;
        if !self.only && plan.placements.iter().any(|placement| !placement.launcher.is_empty()) {
            bail!(
                "`up` starts nodes only on this machine, and the file has launchers. With --only, it writes a folder for each \
                 machine, where `seedbed node` can run it"
            );
        }
        let home = Home::at(self.dir.clone().unwrap_or_else(|| usual_home(&plan.name)));
        // The nodes inherit the limit. This process needs as many files to choose their ports.
        require_files_for_members(*plan.file.nodes as usize)?;
        // Heard from now on, so that no node is left behind.
        let signals = Signals::listen().context("cannot listen for signals")?;
        let _lock = home.lock()?;
        if self.dir.is_none() {
            // This folder is Seedbed's, even if an earlier release has made it.
            hide_from_git(home.path())?;
        }
        // Nodes of a detached cluster that have ended join those that still run.
        let stopped = if self.detach { home.stopped(&plan, registry).map_err(told)? } else { Vec::new() };
        let joins = !stopped.is_empty() && !home.live_nodes()?.is_empty();
        let folders = if joins {
            stopped
        } else {
            home.refuse_running()?;
            home.settle_warning(&plan, registry, &mut warn).map_err(told)?
        };
        let nodes = home.nodes(registry).map_err(told)?;
        for warning in nodes.first().map(|node| node.flaw_warnings(registry)).unwrap_or_default() {
            warn(&warning);
        }
        super::warn_of_git(&home.token_path());
        if let Some(node) = nodes.first() {
            note(access_note(&home, node));
        }
        let poller = StatusPoller::of(&home, nodes.first());
        let start = SystemTime::now();
        let services = plan.file.service.keys().cloned().collect::<Vec<_>>().join(" + ");
        let head = format!(
            "{}: {} nodes of {}, epoch {}, in {}",
            plan.name,
            *plan.file.nodes,
            if services.is_empty() { &plan.file.protocol.value } else { &services },
            *plan.file.epoch,
            home.path().display()
        );
        if self.only {
            let line = |node: &NodeFolder| {
                format!("n{}  {}://{}  {}\n", node.index, poller.scheme, node.api, node.node_path().display())
            };
            print(&format!("{head}; not started\n{}", folders.iter().map(line).collect::<String>()))?;
            return Ok(Verdict::Holds);
        }
        let fleet = Fleet::start(folders, plan.code())?;
        if let Some(text) = seedbed_framework::commands::unoptimised::note_for_nodes() {
            // The nodes say it only in their logs.
            note(text);
        }
        let head = match joins {
            true => format!(
                "{}: started {} of {} nodes again; the others run on",
                plan.name,
                fleet.members.len(),
                *plan.file.nodes
            ),
            false => head,
        };
        match self.detach {
            true => detach(fleet, &poller, start, &signals, &head),
            false => self.watch(fleet, &poller, &signals, &head),
        }
    }

    /// Shows the cluster until somebody wants it to stop, or there is nothing left to show.
    fn watch(&self, mut fleet: Fleet, poller: &StatusPoller, signals: &Signals, head: &str) -> Done {
        let folders: Vec<NodeFolder> = fleet.members.iter().map(|member| member.folder.clone()).collect();
        let (seen, mut view) = (watch_nodes(&folders, poller), View::new());
        view.say(&format!("{head}; Ctrl-C stops it"));
        let mut rows: OrderedMap<u32, Row> = OrderedMap::new();
        while !signals.wait(LOOK) {
            for (index, status) in fleet.look() {
                view.say(&format!("n{index} {}{}", ending(status), last_line(&folders, index)));
            }
            if self.restart {
                for index in fleet.restart()? {
                    view.say(&format!("n{index} restarted"));
                }
            } else if fleet.is_over() {
                view.say("all nodes have ended");
                let is_clean =
                    fleet.members.iter().all(|member| member.ended.is_some_and(|ended| ended.success()));
                return Ok(if is_clean { Verdict::Holds } else { Verdict::Violated });
            }
            rows.extend(seen.try_iter().map(|row| (row.node, row)));
            let row = |member: &fleet::Member| {
                let last = rows.get(&member.folder.index).cloned().unwrap_or_default();
                let role = member.ended.map_or(last.role.clone(), ending);
                let links = last.links.filter(|_| member.ended.is_none());
                Row { node: member.folder.index, role, links, ..last }
            };
            view.show(&fleet.members.iter().map(row).collect::<Vec<_>>());
        }
        view.say("stopping");
        stop(fleet, signals);
        Ok(Verdict::Holds)
    }
}

/// How to get into the cluster in this folder, of which this node is one.
fn access_note(home: &Home, node: &NodePlan) -> String {
    let token = home.token_path();
    let mut text =
        format!("to use a console, open a node's address, and sign in with the token in {}", token.display());
    if is_signed_by_seedbed(&node.file.api) {
        text += &format!("; browsers and other clients must trust {}", home.path().join(CA_FILE).display());
    }
    text
}

/// Where the cluster of this name lives if nobody says otherwise.
pub(super) fn usual_home(name: &str) -> PathBuf {
    Path::new(USUAL_HOMES).join(name)
}

pub(super) fn note(text: impl std::fmt::Display) {
    // Nobody may be listening.
    let _ = writeln!(std::io::stderr(), "note: {text}");
}

pub(super) fn warn(warning: &str) {
    // Nobody may be listening.
    let _ = writeln!(std::io::stderr(), "warning: {warning}");
}

/// What is wrong in a file is shown where it is wrong.
pub(crate) fn told(error: HomeError) -> anyhow::Error {
    match error {
        HomeError::Wrong(report) => report.into(),
        other => other.into(),
    }
}

/// Waits until all are ready, and lets them run.
fn detach(mut fleet: Fleet, poller: &StatusPoller, start: SystemTime, signals: &Signals, head: &str) -> Done {
    let (end, settled) = (Instant::now() + READY, Instant::now() + SETTLED);
    let mut waiting: Vec<NodeFolder> = fleet.members.iter().map(|member| member.folder.clone()).collect();
    let mut unready = waiting.clone();
    while !waiting.is_empty() {
        if let Some((index, status)) = fleet.look().first() {
            let member = fleet.members.iter().find(|member| member.folder.index == *index);
            let words = member.map(|member| last_words(&member.folder)).unwrap_or_default();
            let code = status.code();
            stop(fleet, signals);
            match code {
                Some(1) => {
                    super::tell(&anyhow::anyhow!(
                        "n{index} {}; its log ends with:\n{words}",
                        ending(*status)
                    ));
                    return Ok(Verdict::Violated);
                }
                _ => bail!("n{index} {}; its log ends with:\n{words}", ending(*status)),
            }
        }
        waiting.retain(|folder| !poller.is_up(&folder.api, start));
        if waiting.is_empty() && Instant::now() < settled {
            // All are there. Most are ready as soon as they have found each other.
            unready.retain(|folder| poller.unready(&folder.api).is_some());
            waiting.clone_from(&unready);
        }
        if Instant::now() >= end {
            let late =
                waiting.iter().map(|folder| format!("n{}", folder.index)).collect::<Vec<_>>().join(", ");
            stop(fleet, signals);
            bail!(
                "not ready after {} s: {late}; the nodes that this command started are stopped. Look for the reason in the file `log` of their folders",
                READY.as_secs()
            );
        }
        if signals.wait(if waiting.is_empty() { Duration::ZERO } else { ASK }) {
            stop(fleet, signals);
            bail!("interrupted: the nodes that this command started are stopped again");
        }
    }
    let mut text = format!("{head}\n");
    for member in &fleet.members {
        text += &format!("n{}  {}://{}", member.folder.index, poller.scheme, member.folder.api);
        if let Some(row) = poller.row(&member.folder) {
            let links = row.links.map_or_else(String::new, |(up, all)| format!("  links {up}/{all}"));
            text += &format!("  {}{links}", row.role);
        }
        let unready = poller.unready(&member.folder.api);
        text += &unready.map_or_else(|| "\n".into(), |why| format!("  not ready: {why}\n"));
    }
    fleet.let_go();
    print(&text)?;
    Ok(Verdict::Holds)
}

/// Stops all; a second signal kills those that are left.
fn stop(fleet: Fleet, signals: &Signals) {
    for index in fleet.stop(|| signals.wait(Duration::ZERO)) {
        super::tell(&anyhow::anyhow!("n{index} did not stop and was killed"));
    }
}

/// Looks at all nodes now and then.
fn watch_nodes(folders: &[NodeFolder], poller: &StatusPoller) -> Receiver<Row> {
    let (said, heard) = channel();
    for folder in folders {
        let (folder, said, poller) = (folder.clone(), said.clone(), poller.clone());
        std::thread::spawn(move || {
            loop {
                if let Some(row) = poller.row(&folder)
                    && said.send(row).is_err()
                {
                    return;
                }
                std::thread::sleep(LOOK);
            }
        });
    }
    heard
}

/// What a node's log ends with, if it says anything.
fn last_line(folders: &[NodeFolder], index: u32) -> String {
    let words = folders.iter().find(|folder| folder.index == index).map(last_words).unwrap_or_default();
    match words.lines().last().map(str::trim) {
        None | Some("") => String::new(),
        Some(line) => format!("; its last line: {line}"),
    }
}

/// The end of a node's log.
fn last_words(folder: &NodeFolder) -> String {
    let text = fs::read(folder.log_path()).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LAST_WORDS)..].join("\n")
}

/// Which cluster a command means: that of a folder, or of a file.
pub(super) fn home_of(file: Option<&Path>, dir: Option<&Path>, registry: &Registry) -> Result<Home> {
    match (dir, file) {
        (Some(dir), _) => Ok(Home::at(dir)),
        (None, Some(file)) => Ok(Home::at(usual_home(&ClusterPlan::name_in(file, registry)?))),
        (None, None) => bail!("name the file of the cluster, or its folder with --dir"),
    }
}

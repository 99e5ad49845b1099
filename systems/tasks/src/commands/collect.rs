//! `seedbed task result`: the answers of one task, or of a whole array.

use std::fs::{self, File};
use std::io::{Write, stdout};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use seedbed_core_tasks::hub::TaskStage;
use seedbed_real::commands::client::{ClientError, Endpoints};
use seedbed_real::commands::nodes::Nodes;
use seedbed_real::commands::{Done, Verdict};

use super::batch::verdict;
use super::ranges::{Found, Ranges, as_ranges};
use super::wait::{Waiter, warn};

#[derive(Args, Debug)]
pub(super) struct Collect {
    #[command(flatten)]
    hubs: Endpoints,
    #[command(flatten)]
    tasks: Ranges,
    /// The file to write. Default: standard output.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Write each answer that exists to a file NUMBER.out in this folder.
    #[arg(long, value_name = "FOLDER", conflicts_with = "out")]
    dir: Option<PathBuf>,
}

impl Collect {
    pub(super) fn execute(&self) -> Done {
        let mut hubs = Nodes::new(&self.hubs)?;
        let found = self.tasks.find(&mut hubs)?;
        let single = self.tasks.single();
        let lacking = lacking_answers(&found);
        if let Some(task) = single.filter(|_| !lacking.is_empty()) {
            // The hub says best why one task has no answer.
            download(&mut hubs, found.latest(task))?;
        }
        found.runs.values().for_each(|run| warn(run.task, run.warning.as_deref()));
        if let Some(folder) = &self.dir {
            fs::create_dir_all(folder).with_context(|| format!("cannot create {}", folder.display()))?;
            for (task, run) in found.runs.iter().filter(|(_, run)| run.stage == "validated") {
                let answer = download(&mut hubs, run.task)?;
                replace(&folder.join(format!("{task}.out")), |file| Ok(file.write_all(&answer)?))?;
            }
            return Ok(verdict(lacking));
        }
        // In one stream, a part of the answers would look like all of them.
        if !lacking.is_empty() {
            return Ok(verdict(lacking));
        }
        ensure!(
            single.is_some() || found.runs.values().all(|run| run.service.is_some() || run.program.is_some()),
            "the hub does not say what these tasks have run, so their answers could run together: use --dir, or ask an \
             upgraded hub that is up to date"
        );
        let mut write_all = |sink: &mut dyn Write| {
            for run in found.runs.values() {
                sink.write_all(&download(&mut hubs, run.task)?)?;
                // The answers of built-in programs have no end of their own.
                if single.is_none() && run.service.is_some() {
                    sink.write_all(b"\n")?;
                }
            }
            Ok(sink.flush()?)
        };
        match &self.out {
            Some(file) => replace(file, write_all)?,
            None => write_all(&mut stdout().lock())
                .map_err(|error| of_sink(error, "the answer to standard output"))?,
        }
        Ok(Verdict::Holds)
    }
}

fn download(hubs: &mut Nodes, task: u64) -> Result<Vec<u8>, ClientError> {
    Waiter::new(hubs).read(|hubs| hubs.ask(|hub| hub.download(&format!("/api/v1/tasks/{task}/result"))))
}

/// Gives a file its new content as a whole, or leaves it as it was.
fn replace(path: &Path, write: impl FnOnce(&mut dyn Write) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let replaced = || {
        let earlier = fs::metadata(path).ok();
        // A pipe, a device or a new link must stay what it is, and a descriptor such as `/dev/stdout` must keep its file.
        let is_special = earlier.as_ref().map_or_else(|| path.is_symlink(), |earlier| !earlier.is_file());
        if is_special
            || ["/dev/stdout", "/dev/stderr", "/dev/fd", "/proc"].iter().any(|it| path.starts_with(it))
        {
            return write(&mut File::create(path)?);
        }
        // A link stays, and its target is replaced.
        let target = fs::canonicalize(path).unwrap_or_else(|_| path.into());
        let partial =
            target.with_file_name(format!(".seedbed-{}.partial", seedbed_real::commands::nodes::random()));
        let mut file = File::create_new(&partial)?;
        let written = (|| {
            if let Some(earlier) = earlier {
                file.set_permissions(earlier.permissions())?;
            }
            write(&mut file)?;
            Ok(fs::rename(&partial, &target)?)
        })();
        written.inspect_err(|_| drop(fs::remove_file(&partial)))
    };
    replaced().map_err(|error| of_sink(error, &path.display().to_string()))
}

/// Names the sink in an error, unless that is one of the hub.
fn of_sink(error: anyhow::Error, sink: &str) -> anyhow::Error {
    if error.is::<std::io::Error>() { error.context(format!("cannot write {sink}")) } else { error }
}

/// Sentences that name the tasks without an answer.
fn lacking_answers(found: &Found) -> Vec<String> {
    let of_stage = |stage: &&str| {
        let tasks: Vec<u64> =
            found.runs.iter().filter(|(_, run)| run.stage == *stage).map(|(task, _)| *task).collect();
        Some(format!("these {stage} tasks have no answer: {}", as_ranges(&tasks)?))
    };
    let unanswered = TaskStage::NAMES.iter().filter(|stage| **stage != "validated").filter_map(of_stage);
    found.gaps().into_iter().chain(unanswered).collect()
}

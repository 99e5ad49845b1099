//! Native programs: a worker runs those that its own `programs.toml` lists.
//!
//! In a cloud, any member can send an assignment. So the worker trusts nothing in a call: it checks the name, every value and the
//! limits itself. `template` makes the command, `process` runs it, `guardian` ends what is left of it, and `folders` keeps its logs.
//! `watchdog` suspends a run that has no permit, `cleanup` records what must follow a run, and `life` looks after the runs when the node
//! stops and starts.

mod cleanup;
mod folders;
mod guardian;
mod life;
mod process;
mod scripts;
mod startable;
mod template;
#[cfg(test)]
mod tests;
mod values;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::sync::{Mutex, MutexGuard, PoisonError};

use seedbed_contract::settings::{Problem, Problems, Span};
use seedbed_contract::{Duration, NodeId, Store};
use seedbed_core_tasks::call::{Call, Service};
use seedbed_core_tasks::cluster::{Cluster, Job, JobOutcome, Parameters};
use seedbed_core_tasks::hub::{CopyId, TAGS_MAX};
use seedbed_core_tasks::program::{
    IDEMPOTENT_PREFIX, LACKS_PREFIX, NAME_FORM, ProgramCall, TAG_PREFIX, VALUES_MAX, failed_start, failure,
    is_name, refusal, tag, values_tag,
};
use seedbed_real::deploy::{
    JobNeeds, LifeHooks, LocalPrograms, Program, ProgramHooks, ProgramJobs, ProgramList, ValueKind,
    is_asked_to_stop,
};
use seedbed_transport::background_errors::note_background_error;
use seedbed_transport::host::JobRunner;

use folders::Folders;
pub(crate) use folders::log_path;
use process::{Ending, Launch};
use template::{Blanks, Template};
use watchdog::Watchdog;

/// The value that numbers the tasks of an array. A command need not use it.
pub(crate) const INDEX: &str = "index";
/// What a job may take beyond the times of its program, for starting it and for removing its folder.
const SPARE: Duration = Duration::from_secs(600);
/// A run can be suspended for as long as the hubs are away, so the host must not end its job. This is 34 years.
const SUSPENSION_MAX: Duration = Duration::from_secs(1 << 30);
/// Between two looks at a cancelled run.
const LOOK: std::time::Duration = std::time::Duration::from_millis(5);

pub(crate) const HOOKS: ProgramHooks<Cluster> = ProgramHooks {
    offer,
    recall: life::recall,
    life: LifeHooks { recover: life::recover, drain: life::drain },
};

/// Gives the node's worker the tags and the capacity of its list, and returns the jobs that run the programs.
fn offer(parameters: &mut Parameters, local: LocalPrograms) -> Result<ProgramJobs<Cluster>, Problems> {
    let programs = Programs::new(&local)?;
    let list = &local.list;
    let span = list.program.values().next().map_or_else(Span::default, |program| program.command.span);
    if parameters.any_hub && !local.is_in_cloud && !list.program.is_empty() {
        let problem =
            Problem::new(span, "with `any_hub`, every machine that joins could start these programs");
        return Err(problem.help("remove `any_hub`, or use a cloud, which trusts all its members").into());
    }
    let tags = tags(list);
    for worker in &mut parameters.worker {
        worker.tags.retain(|tag| !tag.starts_with(TAG_PREFIX));
        if worker.tags.len() + list.program.len() > TAGS_MAX {
            let message = format!("a worker has at most {TAGS_MAX} programs and tags together");
            return Err(Problem::new(span, message).into());
        }
        worker.tags.extend_from_slice(&tags);
        worker.tags.sort();
        worker.tags.dedup();
        if let Some(cores) = list.cores {
            (worker.cores, worker.cores_to) = (cores, None);
        }
        if let Some(ram) = list.ram {
            (worker.ram, worker.ram_to) = (ram, None);
        }
    }
    let others = crate::rest::services();
    let jobs = JobRunner::none().with("perform", move |config, job: &Job, store| match &*job.call {
        Call::Program(call, _) => {
            let answer = programs.run(job, call, store);
            // The signal may have reached the program, too, so its exit code says nothing.
            (!is_asked_to_stop()).then_some(answer)
        }
        Call::EndOfRun => Some(programs.await_end(job.copy, store)),
        Call::Service(_) => others.perform(config, job, store),
    });
    Ok(ProgramJobs { jobs, needs: job_needs(parameters, list) })
}

/// The tags that offer the programs that can start, and name the others.
fn tags(list: &ProgramList) -> Vec<String> {
    let mut tags = Vec::new();
    for (name, program) in &list.program {
        match startable::check(program) {
            Ok(()) => {
                tags.push(tag(name));
                tags.extend((!program.values.is_empty()).then(|| values_tag(name)));
                tags.extend(program.idempotent.then(|| format!("{IDEMPOTENT_PREFIX}{name}")));
            }
            Err(cause) => {
                note_background_error(format!(
                    "the program `{name}` is not offered: {cause}; correct that, and restart the node"
                ));
                tags.push(format!("{LACKS_PREFIX}{name}"));
            }
        }
    }
    tags
}

fn job_needs(parameters: &Parameters, list: &ProgramList) -> JobNeeds {
    let cores = parameters.worker.iter().map(|worker| worker.cores_to.unwrap_or(worker.cores)).max();
    // One `grace` until SIGKILL, and one for the cleanup.
    let time_of = |program: &Program| {
        if program.idempotent { program.time + program.grace * 2 } else { SUSPENSION_MAX }
    };
    let longest = list.program.values().map(time_of).max();
    JobNeeds {
        // On each core, a revoked program may still be ending while the next job runs, or waits for it. A hub adds its reference run.
        running: 2 * cores.unwrap_or_default() as usize + 1,
        time: longest.map_or(Duration::ZERO, |longest| longest + SPARE),
    }
}

/// The programs of one worker.
struct Programs {
    listed: BTreeMap<String, Listed>,
    node: NodeId,
    folders: Folders,
    watchdog: Watchdog,
    running: Mutex<BTreeSet<CopyId>>,
}

/// A program, with its commands ready to be filled in.
struct Listed {
    program: Program,
    command: Template,
    cleanup: Option<Template>,
}

/// Why a run has no answer. All who may read events see the texts.
enum Failure {
    /// The call does not fit the list. The text completes a sentence that begins with the program's name.
    Refused(String),
    /// The cause lies in this machine.
    NotStarted(String),
    /// `what` completes such a sentence, too.
    Ran { what: String, stderr: Vec<u8> },
}

impl Programs {
    fn new(local: &LocalPrograms) -> Result<Self, Problems> {
        let mut problems = Problems::default();
        let mut listed = BTreeMap::new();
        for (name, program) in &local.list.program {
            match Listed::new(name, program) {
                Ok(program) => _ = listed.insert(name.clone(), program),
                Err(problem) => problems.push(problem),
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        Ok(Self {
            listed,
            node: local.node,
            folders: Folders::at(local.folder.clone()),
            watchdog: Watchdog::of_runs_in(&local.folder),
            running: Mutex::default(),
        })
    }

    fn running(&self) -> MutexGuard<'_, BTreeSet<CopyId>> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns once the processes of a cancelled run have ended, and its cleanup, too.
    fn await_end(&self, copy: CopyId, store: &dyn Store) -> JobOutcome {
        while self.running().contains(&copy) && !store.is_cancelled() {
            std::thread::sleep(LOOK);
        }
        JobOutcome::Stopped
    }

    fn run(&self, job: &Job, call: &ProgramCall, store: &dyn Store) -> JobOutcome {
        if let Some(flaw) = call.flaw() {
            return JobOutcome::Failed(refusal(&format!("{} refuses the call: {flaw}", self.node)));
        }
        let sentence = |what: &str| format!("`{}` on {} {what}", call.name, self.node);
        let logged = |what: &str| {
            self.folders.keep_log(&call.name, job.copy, format!("{}\n", sentence(what)).as_bytes());
            sentence(what)
        };
        self.running().insert(job.copy);
        let counted = life::CountedRun::in_folder(&self.folders.root);
        // Only now, because nobody waits for a run before it is noted.
        let answer = (!store.is_cancelled()).then(|| self.answer(job, call, store));
        drop(counted);
        self.running().remove(&job.copy);
        let Some(answer) = answer else { return JobOutcome::Stopped };
        JobOutcome::Failed(match answer {
            Ok(answer) => return JobOutcome::Answered(answer.into()),
            Err(Failure::Refused(what)) => refusal(&logged(&what)),
            Err(Failure::NotStarted(cause)) => failed_start(&logged(&format!("could not start: {cause}"))),
            Err(Failure::Ran { what, stderr }) => failure(&sentence(&what), &stderr),
        })
    }

    fn answer(&self, job: &Job, call: &ProgramCall, store: &dyn Store) -> Result<Vec<u8>, Failure> {
        let listed = self
            .listed
            .get(&call.name)
            .ok_or_else(|| Failure::Refused("is not in `programs.toml`".into()))?;
        listed.check(call).map_err(Failure::Refused)?;
        let program = &listed.program;
        startable::check(program).map_err(Failure::NotStarted)?;
        let folders = self
            .folders
            .make(job.copy)
            .map_err(|error| Failure::NotStarted(format!("it got no working folder: {error}")))?;
        let lock = File::create(self.folders.root.join(folders::LOCK))
            .map_err(|error| Failure::NotStarted(format!("it got no lock: {error}")))?;
        // A file system without locks only costs the wait after a restart.
        let _ = lock.try_lock_shared();
        let blanks = Blanks { values: &call.values, run: &folders.run, folder: &folders.work };
        let output_max = program.output.min(job.call.limits().output).0 as usize;
        let launch = Launch {
            command: listed.command.fill(&blanks)?,
            cleanup: listed.cleanup.as_ref().map(|cleanup| cleanup.fill(&blanks)).transpose()?,
            env: &program.env,
            run: &folders.run,
            folder: &folders.work,
            temporary: &folders.temporary,
            lock: &lock,
            root: &self.folders.root,
            watchdog: &self.watchdog,
            input: call.input.clone(),
            output_max: program.answer.then_some(output_max),
            time: program.time.min(job.call.limits().time),
            grace: program.grace,
        };
        let ran = launch.run(store)?;
        self.folders.keep_log(&call.name, job.copy, &launch.log(&ran));
        match ran.ending {
            Ending::Exited(status) if status.success() && program.answer => Ok(ran.stdout),
            Ending::Exited(status) if status.success() => Ok(Vec::new()),
            ending => Err(Failure::Ran { what: ending.to_string(), stderr: ran.stderr }),
        }
    }
}

impl Listed {
    fn new(name: &str, program: &Program) -> Result<Self, Problem> {
        let span = program.command.span;
        if !is_name(name) {
            return Err(
                Problem::new(span, format!("a program cannot be called `{name}`")).expected(NAME_FORM)
            );
        }
        if Service::ALL.iter().any(|service| service.name() == name) {
            return Err(
                Problem::new(span, format!("`{name}` is a built-in program")).expected("another name")
            );
        }
        let is_variable = |(name, text): (&String, &String)| {
            !name.is_empty() && !name.contains(['=', '\0']) && !text.contains('\0')
        };
        if !program.env.iter().all(is_variable) {
            return Err(Problem::new(span, "`env` has an empty name, a name with `=`, or a null character"));
        }
        let listed = Self {
            command: Template::parse(&program.command, &program.values, span)?,
            cleanup: (!program.cleanup.is_empty())
                .then(|| Template::parse(&program.cleanup, &program.values, span))
                .transpose()?,
            program: program.clone(),
        };
        if listed.names().collect::<BTreeSet<_>>().len() > VALUES_MAX {
            return Err(Problem::new(span, format!("a program takes at most {VALUES_MAX} values")));
        }
        for (name, kind) in &program.values {
            if listed.names().all(|used| used != name) {
                return Err(Problem::new(kind.span, format!("the command has no `{{{name}}}`")));
            }
            if matches!(&kind.value, ValueKind::Path { below } if !below.starts_with('/')) {
                return Err(Problem::new(kind.span, "`below` needs an absolute path"));
            }
        }
        Ok(listed)
    }

    /// The values that it takes.
    fn names(&self) -> impl Iterator<Item = &str> {
        self.command.names().chain(self.cleanup.iter().flat_map(Template::names))
    }

    /// Checks that a call fits this program.
    fn check(&self, call: &ProgramCall) -> Result<(), String> {
        if let Some(missing) = self.names().find(|name| !call.values.contains_key(*name)) {
            return Err(format!("needs the value `{missing}`"));
        }
        // The submitter expects it to have an effect.
        let is_unused = |given: &&String| *given != INDEX && !self.names().any(|name| name == *given);
        if let Some(unused) = call.values.keys().find(is_unused) {
            return Err(format!("takes no value `{unused}`"));
        }
        for (name, text) in &call.values {
            values::check(name, text, self.program.values.get(name).map(|kind| &kind.value))?;
        }
        if call.is_compared && !self.program.deterministic {
            return Err("is not listed as `deterministic`, so its `validation` must be `none`".into());
        }
        Ok(())
    }
}

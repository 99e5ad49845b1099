//! The submissions of clients in an experiment: independent tasks, generated workflows, or workflows and jobs
//! from files.

mod fit;
mod homes;
mod memory;
mod sizes;

use std::sync::Arc;

use seedbed_contract::distribution::{Distribution, Files, Reading, RowsUsed};
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Node, Problems, Setting, Shape, Spanned, Value};
use seedbed_contract::variants;
use seedbed_contract::{Dice, Duration, Turn};

use super::work::WorkDistribution;
use crate::call::{Call, Limits, TIME_MAX};
use crate::cluster::Command;
use crate::dag::{EDGES_MAX, Edge};
use crate::hub::{CORES_MAX, Inputs, Needs, Profile, RETRIES_MAX, Spec, TAGS_MAX, UserId};
use crate::import::jobs::{self, Job, JobColumns, JobName, Jobs, TASKS_MAX};
use crate::import::{self, MatrixKeys};
use crate::program::{NAME_FORM, ProgramCall, is_name};
use crate::trust::{Fixed, Validation};
use sizes::Size;

/// The maximum work of a task, in nanoseconds.
const WORK_MAX: f64 = 1e18;
/// The maximum number of workers that have the input of one task.
const HOLDERS_MAX: u32 = 100;

settings! {
    /// The submissions of clients.
    pub struct Submissions {
        /// Number of independent tasks in each submission. Not used with `workflow` or `jobs`.
        pub tasks: u32 = 1, in 1..=TASKS_MAX;
        /// Submit workflows: tasks that depend on each other.
        pub workflow: Option<Workflow> = None;
        /// Submit the jobs of a table, or of a log in the Standard Workload Format, in the order of their arrival: one job
        /// per submission. With the same file in a workload of the kind `trace`, each job arrives at its own time.
        pub jobs: Option<Spanned<String>> = None;
        /// Number of users, who take turns.
        pub users: u32 = 1, in 1..=1_000_000;
        /// CPU time of a task on a core of speed 1. Workflows from files have their own times, and this is a
        /// factor for them: `"2s"` doubles all, and a distribution with the mean `"1s"` spreads them. Jobs have
        /// their own times, too; this applies to jobs whose time is missing.
        pub work: WorkDistribution = WorkDistribution::Constant { of: Duration::from_secs(1) };
        /// Cores that a task needs. With `cores_to`, the minimum. Not used for tasks of files that tell it.
        pub cores: u32 = 1, in 1..=CORES_MAX;
        /// Maximum number of cores that a task needs. The number is uniformly random from `cores` to this.
        pub cores_to: Option<u32> = None, in 1..=CORES_MAX;
        /// Memory that a task needs. With `ram_to`, the minimum. Not used for tasks of files that tell it.
        pub ram: Bytes = Bytes(0);
        /// Maximum memory that a task needs. The amount is a uniformly random multiple of `ram`.
        pub ram_to: Option<Bytes> = None;
        /// Tags that a worker must have for the task.
        pub tags: Vec<String> = Vec::new(), in 0..=TAGS_MAX;
        /// Data that the worker must receive before it starts the task.
        pub input: Size = Size::Fixed(Bytes(0));
        /// Data that the task produces.
        pub output: Size = Size::Fixed(Bytes(0));
        /// Minimum trust in a worker that gets the task.
        pub trust: f64 = 0.0, in 0.0..=1000.0;
        /// Validation policy of the tasks. If not set, the hub's policy.
        pub validation: Option<Validation> = None;
        /// Number of workers that run the task. If not set, the number from the hub's parameters.
        pub overlap: Option<u32> = None, in 1..=64;
        /// Highest priority of a task. The priority is uniformly random from 0 to this; see `fixed_priority`.
        pub priority: u32 = 0, in 0..=1_000_000;
        /// Time after its submission at which a task should be done.
        pub deadline: Option<Duration> = None;
        /// Number of times that the hub tries a task again after a failed attempt.
        pub retries: u32 = 0, in 0..=RETRIES_MAX;
        /// If true, the hub answers a submission when all its tasks have ended. If false, when it has
        /// accepted them.
        pub wait: bool = false;
        /// The name of the user who submits. With `users` above 1, they are `NAME-0`, `NAME-1`, and so on. Without it, all
        /// workloads have the same users. The user of a job in a file takes precedence.
        pub user: Option<String> = None, in 1..=200;
        /// How to read a table in `jobs`, where its titles leave it open.
        pub columns: Option<JobColumns> = None;
        /// How to read `workflow.times`, where the file leaves it open.
        pub matrix: Option<MatrixKeys> = None;
        /// Whether one of the `jobs` may take its cores on several workers at once.
        pub spans: bool = true;
        /// The hub treats the tasks as runs of the native program of this name: only workers with the tag `program:NAME` get them,
        /// and a failure ends the attempt. They still only take their `work` in time.
        pub program: Option<String> = None;
        /// If true, all tasks of a submission have the same `work`, which is drawn once. Not used with files.
        pub same_work: bool = false;
        /// The priority of all tasks, in place of a random one.
        pub fixed_priority: Option<u32> = None, in 0..=1_000_000;
        /// If true, each task's `input` starts at the node that gets the command, which may be a worker, and its `output` returns
        /// there. Response times and deadlines then count from the client and back.
        pub offload: bool = false;
        /// Number of workers that have a task's `input` from the start, drawn for each task. With 0, the hub has it.
        pub holders: u32 = 0, in 0..=HOLDERS_MAX;
    }
    verify = Submissions::consistent;
}

impl Submissions {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        if self.program.as_ref().is_some_and(|name| !is_name(name)) {
            return Err(("program", format!("must have {NAME_FORM}")));
        }
        if self.fixed_priority.is_some() && self.priority > 0 {
            return Err((
                "fixed_priority",
                "cannot be combined with `priority`, which draws a priority for each task".into(),
            ));
        }
        if let Some(problem) = self.workflow.as_ref().and_then(Workflow::excess) {
            return Err(("workflow", problem));
        }
        match (&self.workflow, &self.jobs) {
            (_, None) if self.columns.is_some() => Err(("columns", "needs a table in `jobs`".into())),
            (Some(Workflow::File { file, times: None, .. }), _) if file.is_empty() => {
                Err(("workflow", "needs a `file`, or `times` of independent tasks".into()))
            }
            (Some(Workflow::File { times: Some(_), .. }), _) => Ok(()),
            _ if self.matrix.is_some() => Err(("matrix", "needs a file in `workflow.times`".into())),
            _ => Ok(()),
        }
    }
}

variants! {
    /// A workflow: tasks that depend on each other.
    pub enum Workflow by "shape" {
        /// A chain of tasks, one after the other.
        Chain {
            /// Number of tasks.
            length: u32, in 1..=10_000;
            /// Data that each task passes on.
            data: Bytes = Bytes(0);
        }
        /// One task, then many in parallel, then one again, and so on.
        ForkJoin {
            /// Number of parallel tasks.
            width: u32, in 1..=10_000;
            /// Number of parallel stages.
            stages: u32 = 1, in 1..=1_000;
            /// Data that each task passes on.
            data: Bytes = Bytes(0);
        }
        /// Layers of tasks. Each task depends on some tasks of the previous layer.
        Layers {
            /// Number of layers.
            layers: u32, in 1..=1_000;
            /// Number of tasks in each layer.
            width: u32, in 1..=1_000;
            /// Number of tasks in the previous layer that each task depends on, chosen at random for each
            /// submission.
            needs: u32 = 2, in 1..=1_000;
            /// Data that each task passes on.
            data: Bytes = Bytes(0);
        }
        /// A published workflow: WfCommons, DAX of Pegasus, DOT of daggen, the Standard Task Graph Set, or a table
        /// of dependencies as CSV. Tasks need the cores and the memory that the file tells, but no more than the
        /// largest worker has. Files that no task writes come from outside: a worker receives them first.
        File {
            /// The file, relative to the scenario's folder. Without it, the rows of `times` are independent tasks.
            file: Spanned<String> = String::new().into();
            /// A table with the time of each task on each worker, as CSV: a row for each task, and a column for
            /// each worker. If there are more workers, the columns apply in turns.
            times: Option<Spanned<String>> = None;
            /// Length of one time unit, in files that do not count seconds.
            unit: Duration = Duration::from_secs(1);
            /// Factor for the work of all tasks.
            scale: f64 = 1.0, in 0.000_001..=1_000_000.0;
        }
    }
}

impl Workflow {
    /// The limit of a graph that a generated one exceeds.
    fn excess(&self) -> Option<String> {
        let (tasks, edges) = match *self {
            Self::ForkJoin { width, stages, .. } => {
                let (width, stages) = (width as usize, stages as usize);
                (stages * (width + 1) + 1, 2 * stages * width)
            }
            Self::Layers { layers, width, needs, .. } => (
                layers as usize * width as usize,
                (layers as usize - 1) * width as usize * needs.min(width) as usize,
            ),
            Self::Chain { .. } | Self::File { .. } => return None,
        };
        let counts = [(tasks, crate::dag::TASKS_MAX, "tasks"), (edges, EDGES_MAX, "edges")];
        let (count, limit, what) = counts.into_iter().find(|(count, limit, _)| count > limit)?;
        Some(format!("has {count} {what}, which is more than the maximum of {limit}"))
    }
}

/// The submissions of clients, with the contents of the files that they name.
#[derive(Clone, Debug, Default)]
pub struct Load {
    pub(crate) submissions: Submissions,
    /// The work of tasks, if it is drawn from a table.
    work: Option<Distribution>,
    workflow: Option<Arc<import::Workflow>>,
    /// For each task of the workflow, its time on each worker.
    times: Arc<Vec<Vec<Duration>>>,
    /// How the times were read.
    times_reading: Reading,
    jobs: Arc<Jobs>,
    /// How the jobs were read.
    jobs_reading: Option<Reading>,
    /// The node of the first worker.
    first_worker: u32,
    /// The number of workers.
    workers: u32,
    /// The cores and the memory of each kind of workers.
    kinds: Vec<(u32, Bytes)>,
    /// For each size of memory, the cores of all workers that have it, if a job may span them.
    cores: OrderedMap<Bytes, u64>,
}

impl Setting for Load {
    fn shape() -> Shape {
        Submissions::shape()
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        Some(Self { submissions: Submissions::read(node, problems)?, ..Self::default() })
    }
    fn write(&self) -> Option<Value> {
        self.submissions.write()
    }
}

impl Load {
    /// Submissions that name no files.
    #[must_use]
    pub fn of(submissions: Submissions) -> Self {
        let mut load = Self { submissions, ..Self::default() };
        // Without files, only an empirical distribution could fail.
        let _ = load.supply_shared(&|_: &str| Err("there are no files".into()));
        load
    }

    /// Reads the files that the submissions name, once for all points of a sweep.
    ///
    /// # Errors
    /// The key that names the file, and the reason.
    pub(crate) fn supply_shared(&mut self, files: &dyn Files) -> Result<(), (&'static str, String)> {
        if let WorkDistribution::Other(spec) = &self.submissions.work {
            self.work = Some(spec.build(files).map_err(|error| ("work", error.to_string()))?);
        }
        if let Some(Workflow::File { file, times, unit, .. }) = &self.submissions.workflow {
            let matrix = self.submissions.matrix.clone().unwrap_or_default();
            let source = format!("{:?} {unit:?}", file.value);
            let wrong = |name: &str, problem: String| ("workflow", format!("{name}: {problem}"));
            let workflow = match times {
                Some(times) if file.is_empty() => {
                    let tasks = || independent_tasks(&files.read(times)?, *unit, &matrix);
                    files
                        .shared(&format!("tasks of {:?} {unit:?} {matrix:?}", times.value), tasks)
                        .map_err(|problem| wrong(times, problem))?
                }
                _ => {
                    let workflow = || published_workflow(&files.read(file)?, *unit);
                    files.shared_reading(file, &source, workflow).map_err(|problem| wrong(file, problem))?
                }
            };
            if let Some(times) = times {
                let read = files.shared(&format!("{source} {:?} {matrix:?}", times.value), || {
                    let text = files.read(times)?;
                    let read =
                        import::times_with_reading(&text, &workflow.graph, *unit, &matrix, file.is_empty());
                    read.map(|(times, reading)| (Arc::new(times), reading)).map_err(|error| error.to_string())
                });
                (self.times, self.times_reading) = read.map_err(|problem| wrong(times, problem))?;
                files.note(times, self.times_reading.clone());
            }
            self.workflow = Some(workflow);
        }
        if let Some(file) = &self.submissions.jobs {
            let columns = self.submissions.columns.as_ref();
            let read = files.shared(&format!("{:?} {columns:?}", file.value), || {
                jobs::read(&files.read(file)?, columns).map(|(jobs, reading)| (Arc::new(jobs), reading))
            });
            let (jobs, reading) = read.map_err(|problem| ("jobs", format!("{}: {problem}", file.value)))?;
            let mut reading = reading.with_use(RowsUsed::Commands);
            if jobs.lacks_cores {
                let cores = fit::cores_in_words(self.submissions.cores.max(1));
                reading.remarks.push(format!("each job takes {cores} unless `columns.cores` names a column"));
            }
            files.note(file, reading.clone());
            self.jobs_reading = Some(reading);
            self.jobs = jobs;
        }
        Ok(())
    }

    /// The times of the jobs, if they are those of this file.
    pub(crate) fn arrivals(&self, file: &str) -> Option<Result<Arc<[Duration]>, String>> {
        self.submissions.jobs.as_ref().filter(|jobs| jobs.value == file)?;
        Some(if self.jobs.list.is_empty() {
            Err(format!("{file} has no jobs"))
        } else if self.jobs.has_arrivals {
            Ok(self.jobs.list.iter().map(|job| job.arrival).collect())
        } else {
            Err(format!("{file}: no column tells when the jobs arrive: name it by `command.columns.arrival`"))
        })
    }

    /// The next submission of a client; none when the log of jobs has ended.
    pub(crate) fn command(&self, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let command = self.submission(turn, dice)?;
        Some(if self.has_homes() { self.with_homes(command, dice) } else { command })
    }

    fn submission(&self, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let user = self.user(turn);
        let wait = self.submissions.wait;
        if self.submissions.jobs.is_some() {
            let job = self.jobs.list.get(usize::try_from(turn.number).ok()?)?;
            let (tasks, profiles) = (0..job.tasks).map(|nth| self.job(job, nth, dice)).unzip();
            let user = job.user.unwrap_or(user);
            return Some(Command::SubmitProfiled {
                user,
                tasks,
                edges: Vec::new(),
                profiles,
                inputs: None,
                wait,
            });
        }
        if let (Some(Workflow::File { scale, .. }), Some(published)) =
            (&self.submissions.workflow, &self.workflow)
        {
            let graph = &published.graph;
            let tasks = (0..graph.len()).map(|at| self.published(published, at, *scale, turn.number, dice));
            let (tasks, profiles) = tasks.unzip();
            let has_files = !published.files.all.is_empty();
            let inputs = has_files
                .then(|| Box::new(Inputs { files: Some(published.files.clone()), ..Inputs::default() }));
            let edges = graph.edges().collect();
            return Some(Command::SubmitProfiled { user, tasks, edges, profiles, inputs, wait });
        }
        let (mut tasks, edges): (Vec<Spec>, _) = match &self.submissions.workflow {
            None => {
                let tasks =
                    (0..self.submissions.tasks).map(|nth| self.task(turn.number, nth.to_string(), dice));
                (tasks.collect(), Vec::new())
            }
            Some(workflow) => self.workflow(workflow, turn.number, dice),
        };
        if let ([first, others @ ..], true) = (&mut tasks[..], self.submissions.same_work) {
            others.iter_mut().for_each(|task| task.work = first.work);
        }
        if self.submissions.workflow.is_some() && edges.is_empty() {
            let profiles = vec![Profile { in_workflow: true, ..Profile::default() }; tasks.len()];
            return Some(Command::SubmitProfiled { user, tasks, edges, profiles, inputs: None, wait });
        }
        Some(Command::Submit { user, tasks, edges, wait })
    }

    /// Whether a key or a column gives tasks an input.
    pub(crate) fn has_inputs(&self) -> bool {
        !self.submissions.input.is_zero()
            || self.submissions.columns.as_ref().is_some_and(JobColumns::has_inputs)
    }

    pub(crate) fn has_outputs_of_jobs(&self) -> bool {
        self.jobs.list.iter().any(|job| job.output.is_some())
    }

    /// The user whose turn it is.
    fn user(&self, turn: Turn) -> UserId {
        let nth = turn.client % u64::from(self.submissions.users);
        self.user_name(nth).map_or(UserId(nth), |name| UserId::named(&name))
    }

    fn user_name(&self, nth: u64) -> Option<String> {
        let name = self.submissions.user.as_ref()?;
        Some(if self.submissions.users == 1 { name.clone() } else { format!("{name}-{nth}") })
    }

    /// The users that the keys or the file name.
    pub(crate) fn user_names(&self) -> OrderedMap<UserId, String> {
        let mut names = self.jobs.user_names.clone();
        let of_keys = (0..self.submissions.users).map_while(|nth| self.user_name(nth.into()));
        names.extend(of_keys.map(|name| (UserId::named(&name), name)));
        names
    }

    fn workflow(&self, workflow: &Workflow, number: u64, dice: &mut Dice<'_>) -> (Vec<Spec>, Vec<Edge>) {
        let (count, edges) = match workflow {
            Workflow::Chain { length, data } => {
                let edges = (1..*length).map(|to| Edge { from: to - 1, to, data: *data });
                (*length, edges.collect())
            }
            Workflow::ForkJoin { width, stages, data } => {
                (stages * (width + 1) + 1, forks(*width, *stages, *data))
            }
            Workflow::Layers { layers, width, needs, data } => {
                let mut edges = Vec::new();
                for layer in 1..*layers {
                    for nth in 0..*width {
                        let mut before: Vec<u32> = (0..*width).collect();
                        dice.shuffle(&mut before);
                        let (first, to) = ((layer - 1) * width, layer * width + nth);
                        let dependencies = before.iter().take(*needs as usize);
                        edges.extend(dependencies.map(|dependency| Edge {
                            from: first + dependency,
                            to,
                            data: *data,
                        }));
                    }
                }
                (layers * width, edges)
            }
            // Without its contents, it has no tasks.
            Workflow::File { .. } => (0, Vec::new()),
        };
        ((0..count).map(|nth| self.task(number, nth.to_string(), dice)).collect(), edges)
    }

    fn task(&self, number: u64, name: String, dice: &mut Dice<'_>) -> Spec {
        let submissions = &self.submissions;
        let cores_to = submissions.cores_to.unwrap_or(submissions.cores).max(submissions.cores);
        let steps = submissions.ram_to.map_or(1, |to| to.0 / submissions.ram.0.max(1)).max(1);
        let spec = Spec {
            call: Call::stand_in(format!("{number}/{name}")),
            name,
            needs: Needs {
                cores: submissions.cores + dice.below(u64::from(cores_to - submissions.cores) + 1) as u32,
                ram: Bytes(submissions.ram.0.saturating_mul(1 + dice.below(steps))),
                tags: submissions.tags.clone(),
            },
            work: submissions.work.draw(self.work.as_ref(), dice),
            trust: Fixed::of(submissions.trust),
            validation: submissions.validation,
            overlap: submissions.overlap,
            priority: dice.below(u64::from(submissions.priority) + 1) as u32
                + self.submissions.fixed_priority.unwrap_or(0),
            deadline: submissions.deadline,
            retries: submissions.retries,
            input: submissions.input.draw(dice),
            output: submissions.output.draw(dice),
        };
        match &self.submissions.program {
            Some(name) => as_program(spec, name),
            None => spec,
        }
    }

    /// A task of a job from a file. Values that the file lacks come from the keys.
    fn job(&self, job: &Job, nth: u32, dice: &mut Dice<'_>) -> (Spec, Profile) {
        let drawn = match job.name {
            JobName::Number(number) => self.task(number, "job".into(), dice),
            JobName::Line(line) if job.tasks == 1 => self.task(line.into(), format!("line-{line}"), dice),
            JobName::Line(line) => self.task(line.into(), format!("line-{line}-{nth}"), dice),
        };
        let cores = job.cores.map_or(drawn.needs.cores, |cores| cores.clamp(1, CORES_MAX));
        let ram = job.ram.map_or(drawn.needs.ram, |ram| self.ram_on_each_worker(ram, cores));
        let spans = self.may_span(cores, ram);
        let spec = Spec {
            work: job.run.unwrap_or(drawn.work),
            needs: Needs { cores, ram, ..drawn.needs },
            input: job.input.unwrap_or(drawn.input),
            output: job.output.unwrap_or(drawn.output),
            priority: job.priority.unwrap_or(drawn.priority),
            deadline: job.deadline.or(drawn.deadline),
            ..drawn
        };
        (spec, Profile { estimate: job.estimate, spans, ..Profile::default() })
    }

    /// A task of a workflow from a file. What the file lacks is random.
    fn published(
        &self,
        workflow: &import::Workflow,
        at: usize,
        scale: f64,
        number: u64,
        dice: &mut Dice<'_>,
    ) -> (Spec, Profile) {
        let (task, needs) = (workflow.graph.task(at), &workflow.needs[at]);
        let mut spec = self.task(number, task.name.clone(), dice);
        let factor = spec.work.as_secs_f64() * scale;
        let scaled =
            |time: &Duration| Duration::from_nanos((time.as_nanos() as f64 * factor).min(WORK_MAX) as u64);
        let mut times: Vec<Duration> = self.times.get(at).into_iter().flatten().map(scaled).collect();
        // A profile gives its first time to node 1, and a table its first column to the first worker.
        if let Some(shift) =
            (self.first_worker as usize + times.len()).saturating_sub(1).checked_rem(times.len())
        {
            times.rotate_right(shift);
        }
        let sum: Duration = times.iter().fold(Duration::ZERO, |sum, time| sum + *time);
        let mean = sum.as_nanos().checked_div(times.len() as u64).map(Duration::from_nanos);
        spec.work = mean.unwrap_or_else(|| scaled(&task.work));
        let told = (needs.cores.unwrap_or(spec.needs.cores), needs.memory.unwrap_or(spec.needs.ram));
        if (needs.cores, needs.memory) != (None, None) {
            (spec.needs.cores, spec.needs.ram) = self.within(told);
        }
        spec.input = Bytes(spec.input.0.saturating_add(needs.input.0));
        if self.offloads() {
            // The key `output` counts only for the last tasks.
            let of_key = if workflow.graph.successors(at).next().is_none() { spec.output.0 } else { 0 };
            spec.output = Bytes(of_key.saturating_add(workflow.outputs.get(at).map_or(0, |unread| unread.0)));
        }
        (spec, Profile { times, in_workflow: true, ..Profile::default() })
    }

    /// The cores and the memory that a published task gets: if no worker has as much, all of the largest worker.
    fn within(&self, told: (u32, Bytes)) -> (u32, Bytes) {
        let fits = |kind: &(u32, Bytes)| kind.0 >= told.0 && kind.1 >= told.1;
        match self.kinds.iter().max() {
            Some(largest) if !self.kinds.iter().any(fits) => (told.0.min(largest.0), told.1.min(largest.1)),
            _ => told,
        }
    }
}

/// A task as `task submit` would give it to a native program.
fn as_program(mut spec: Spec, name: &str) -> Spec {
    let is_compared = *spec.validation.get_or_insert(Validation::None) != Validation::None;
    let input = spec.call.argument();
    let program = ProgramCall { name: name.into(), input, is_compared, ..ProgramCall::default() };
    if let Err(place) = spec.needs.tags.binary_search(&program.tag()) {
        spec.needs.tags.insert(place, program.tag());
    }
    Spec { call: Arc::new(Call::Program(program, Limits { time: TIME_MAX, ..Limits::default() })), ..spec }
}

/// The workflow of a text.
fn published_workflow(text: &str, unit: Duration) -> Result<(Arc<import::Workflow>, Reading), String> {
    let (workflow, reading) = import::workflow_with_reading(text, unit).map_err(|error| error.to_string())?;
    Ok((for_one_submission(workflow)?, reading))
}

/// The tasks of a table of run times.
fn independent_tasks(text: &str, unit: Duration, keys: &MatrixKeys) -> Result<Arc<import::Workflow>, String> {
    for_one_submission(import::independent_tasks(text, unit, keys).map_err(|error| error.to_string())?)
}

fn for_one_submission(published: import::Workflow) -> Result<Arc<import::Workflow>, String> {
    let count = published.graph.len();
    if count > TASKS_MAX as usize {
        return Err(format!("has {count} tasks, which is more than the maximum of {TASKS_MAX}"));
    }
    Ok(Arc::new(published))
}

/// The edges of a fork-join workflow: one task, `width` tasks that depend on it, one that depends on those,
/// and so on.
fn forks(width: u32, stages: u32, data: Bytes) -> Vec<Edge> {
    let mut edges = Vec::new();
    for stage in 0..stages {
        let fork = stage * (width + 1);
        let join = fork + width + 1;
        for at in fork + 1..join {
            edges.push(Edge { from: fork, to: at, data });
            edges.push(Edge { from: at, to: join, data });
        }
    }
    edges
}

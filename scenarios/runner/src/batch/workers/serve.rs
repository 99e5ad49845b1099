//! The worker's side: it reads the experiment, and carries out orders.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, channel};

use serde::Serialize;

use super::dependencies::Dependencies;
use super::observation::SideEffect;
use super::transcript::{AuditExtent, StepRecorder, Transcript};
use super::{AuditedRun, Greeting, SentExperiment, WorkOrder, WorkerAnswer, fixed_seeds, pipe, warm_pool};
use crate::batch::runs::FinishedRun;
use crate::batch::{self, Job, supervise};
use crate::experiment::source::Source;
use crate::experiment::{Experiment, Request, Seeds};
use crate::format::Document;
use crate::hunt::{CaseReceiver, Target};
use crate::registry::{Registry, guests};

/// The pipes between a worker and its parent.
#[derive(Debug)]
pub struct Parent {
    orders: File,
    answers: File,
}

impl Parent {
    /// Duplicates standard input and output. The caller should then redirect both, so that no guest can use them.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn of_standard_streams() -> io::Result<Self> {
        #[cfg(unix)]
        let (orders, answers) = {
            use std::os::fd::AsFd;
            (io::stdin().as_fd().try_clone_to_owned()?, io::stdout().as_fd().try_clone_to_owned()?)
        };
        #[cfg(windows)]
        let (orders, answers) = {
            use std::os::windows::io::AsHandle;
            (io::stdin().as_handle().try_clone_to_owned()?, io::stdout().as_handle().try_clone_to_owned()?)
        };
        Ok(Self { orders: orders.into(), answers: answers.into() })
    }
}

/// Executes the parent process's orders. When the parent has no more orders or has ended, this process ends, even in the midst of a run.
///
/// # Errors
/// If a pipe fails.
pub fn serve(registry: &Registry, parent: Parent) -> io::Result<()> {
    serve_each(parent, || Ok(Start::new(registry, BTreeMap::new())))
}

/// The registry and the files with which a worker starts an experiment.
#[derive(Debug)]
pub struct Start<R> {
    registry: R,
    files: BTreeMap<String, String>,
}

impl<R> Start<R> {
    /// Bundles a registry with the `files` of a [`Shipment`](super::executor::Shipment). A local parent sends its files in the greeting.
    pub const fn new(registry: R, files: BTreeMap<String, String>) -> Self {
        Self { registry, files }
    }
}

/// Executes orders like [`serve`], but calls `start` before each experiment, so that nothing of an earlier one remains.
///
/// # Errors
/// If a pipe fails.
pub fn serve_each<R: Borrow<Registry>>(
    Parent { orders, mut answers }: Parent,
    start: impl Fn() -> Result<Start<R>, String>,
) -> io::Result<()> {
    // A worker prints no warnings.
    guests::take_warnings();
    let mut orders = BufReader::new(orders);
    let WorkOrder::Read(first) = pipe::receive(&mut orders)? else {
        return Err(io::Error::other("an order has come before its experiment"));
    };
    let (sender, receiver) = channel::<WorkOrder>();
    std::thread::Builder::new().name("orders".into()).spawn(move || {
        while pipe::receive(&mut orders).is_ok_and(|order| sender.send(order).is_ok()) {}
        std::process::exit(0)
    })?;
    let mut next = Some(first);
    while let Some(mut greeting) = next {
        warm_pool::reset_process_state();
        let Start { registry, files } = match start() {
            Ok(start) => start,
            Err(problem) => return answer_greeting(&mut answers, Err(problem)),
        };
        greeting.experiment.files.extend(files);
        next = serve_experiment(registry.borrow(), greeting, &receiver, &mut answers)?;
    }
    Ok(())
}

/// Loads an experiment and executes its orders. Returns the greeting of the next experiment, if one arrives.
fn serve_experiment(
    registry: &Registry,
    Greeting { experiment: sent, is_copy }: Greeting,
    receiver: &Receiver<WorkOrder>,
    answers: &mut File,
) -> io::Result<Option<Greeting>> {
    if is_copy {
        crate::experiment::result_folders::note_result_folder(Path::new(&sent.folder));
    }
    let mut experiment = match read_experiment(sent, registry) {
        Ok(experiment) => experiment,
        Err(problem) => return answer_greeting(answers, Err(problem)).map(|()| None),
    };
    // The parent has loaded the same code, and has printed these itself.
    let warnings_of_load = guests::take_warnings();
    answer_greeting(answers, Ok(()))?;
    let mut cases = CaseReceiver::new(registry, experiment.files.clone());
    for order in receiver {
        match order {
            WorkOrder::Read(next) => return Ok(Some(next)),
            WorkOrder::Simulate { point, seed, seeds } => {
                experiment.seeds = seeds;
                send_answer(answers, Ok(batch::run_here(&experiment, Job { point, seed })))
            }
            WorkOrder::Run { point, seed, seeds, difference } => {
                experiment.seeds = seeds;
                let mut run = run_with_warnings(&experiment, Job { point, seed }, difference);
                run.warnings.splice(..0, warnings_of_load.iter().cloned());
                send_answer(answers, Ok(run))
            }
            WorkOrder::Case(case, order) => send_answer(answers, Ok(cases.carry_out(&case, &order))),
            WorkOrder::Audit { run, has_steps } => {
                let compared = match run {
                    AuditedRun::Point { point, seed } => Some((&experiment.points[point], seed)),
                    AuditedRun::Case(_) => None,
                };
                let (case, extent) = match run {
                    AuditedRun::Case(case) => (cases.case(&case), AuditExtent::Whole),
                    AuditedRun::Point { point, seed } => {
                        let target = Target::new(&experiment, &experiment.points[point], registry);
                        (target.ok().map(|target| target.beginning(seed)), AuditExtent::FirstPart)
                    }
                };
                let transcript = case.map(|case| {
                    fixed_seeds::take_noted_seeds();
                    let (digest, recorder) = case.audit(extent, has_steps.then(StepRecorder::default));
                    let mut transcript = Transcript::new(digest, recorder);
                    if let Some((point, seed)) = compared
                        && batch::is_audited_first(point)
                        && digest.is_some()
                    {
                        transcript.seed_warnings = fixed_seeds::warnings_after_audit(&point.ready, seed);
                    }
                    transcript
                });
                // The audited run itself gives the same warnings.
                guests::take_warnings();
                send_answer(answers, Ok(transcript))
            }
        }?;
    }
    Ok(None)
}

fn run_with_warnings(experiment: &Experiment, job: Job, difference: Option<String>) -> FinishedRun {
    fixed_seeds::take_noted_seeds();
    SideEffect::take();
    let mut run = batch::run_for_parent(experiment, job, difference);
    run.side_effect = SideEffect::take();
    run.warnings.extend(guests::take_warnings());
    let point = &experiment.points[job.point];
    if job.seed == experiment.seeds.start && run.failed.is_none() && !batch::is_audited_first(point) {
        run.warnings.extend(fixed_seeds::warnings_after_run(&point.ready, job.seed));
        // The second run is not part of the experiment, so its warnings are dropped.
        guests::take_warnings();
    }
    run
}

fn read_experiment(sent: SentExperiment, registry: &Registry) -> Result<Experiment, String> {
    let SentExperiment { text, path, folder, files, sets, is_quick, program } = sent;
    let path = PathBuf::from(path);
    // Each order has its own seeds.
    let request = Request { sets, is_quick, program, seeds: Some(Seeds(0..1)), ..Request::default() };
    let experiment = Document::parse(&path.to_string_lossy(), &text).and_then(|document| {
        Experiment::read(&Source::with_files(document, &path, Path::new(&folder), files), registry, request)
    });
    let mut experiment = experiment.map_err(|report| report.render(false))?;
    experiment.workers = None;
    Ok(experiment)
}

/// Answers a greeting. The import's dependencies go with the next answer, as only that reaches the command from another machine.
fn answer_greeting(to: &mut File, result: Result<(), String>) -> io::Result<()> {
    pipe::send(
        to,
        &WorkerAnswer {
            is_worker_unusable: result.is_err(),
            result,
            warnings: Vec::new(),
            dependencies: Dependencies::default(),
        },
    )
}

fn send_answer<T: Serialize>(to: &mut File, result: Result<T, String>) -> io::Result<()> {
    pipe::send(
        to,
        &WorkerAnswer {
            result,
            warnings: guests::take_warnings(),
            dependencies: Dependencies::take_pending(),
            is_worker_unusable: supervise::has_abandoned_thread(),
        },
    )
}

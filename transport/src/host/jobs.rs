//! Jobs: work that takes CPU time, done by services on threads of their own.

use std::collections::VecDeque;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use seedbed_contract::{Protocol, Store, Subject};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use super::disk::JobBlobs;
use super::job_permits::JobPermits;
use crate::background_errors::note_job_without_thread;
use crate::task;

/// A function that runs a job, given the configuration and the node's blobs. `None` ends the job without an outcome.
pub type Service<P> = dyn Fn(&<P as Protocol>::Config, &<P as Protocol>::Job, &dyn Store) -> Option<<P as Protocol>::Outcome>
    + Send
    + Sync;

/// A node's job services by name, and the function that chooses the service for a job.
pub struct JobRunner<P: Protocol> {
    services: Vec<(&'static str, Arc<Service<P>>)>,
    choose: fn(&P::Job) -> &'static str,
}

impl<P: Protocol> Clone for JobRunner<P> {
    fn clone(&self) -> Self {
        Self { services: self.services.clone(), choose: self.choose }
    }
}

impl<P: Protocol> fmt::Debug for JobRunner<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.services.iter().map(|(name, _)| name)).finish()
    }
}

/// The name of the service that runs [`Subject::perform`].
const DEFAULT_SERVICE: &str = "perform";

impl<P: Subject> JobRunner<P> {
    /// Creates a runner that does every job with the protocol's own [`Subject::perform`], under the name `perform`.
    #[must_use]
    pub fn registered() -> Self {
        Self::none().with(DEFAULT_SERVICE, P::perform)
    }
}

impl<P: Protocol> JobRunner<P> {
    /// Creates a runner without services, which never does a job.
    #[must_use]
    pub fn none() -> Self {
        Self { services: Vec::new(), choose: |_| DEFAULT_SERVICE }
    }

    /// Adds a service, which replaces any earlier one of the same name.
    #[must_use]
    pub fn with(
        mut self,
        name: &'static str,
        service: impl Fn(&P::Config, &P::Job, &dyn Store) -> Option<P::Outcome> + Send + Sync + 'static,
    ) -> Self {
        self.services.retain(|(other, _)| *other != name);
        self.services.push((name, Arc::new(service)));
        self
    }

    /// Sets the function that names the service for a job. By default, every job goes to `perform`.
    #[must_use]
    pub fn choosing(mut self, choose: fn(&P::Job) -> &'static str) -> Self {
        self.choose = choose;
        self
    }

    /// Runs a job on this thread. Returns `None` if it fails, or if there is no service for it.
    pub fn perform(&self, config: &P::Config, job: &P::Job, store: &dyn Store) -> Option<P::Outcome> {
        self.service_for(job)?(config, job, store)
    }

    fn service_for(&self, job: &P::Job) -> Option<Arc<Service<P>>> {
        let name = (self.choose)(job);
        self.services.iter().find(|(other, _)| *other == name).map(|(_, service)| Arc::clone(service))
    }
}

/// The running and queued jobs of one life. Each running job has a thread, and `limits` bounds their number. An abandoned job keeps its
/// slot until it really ends, because a thread cannot be stopped from outside, only asked to end.
pub(super) struct Jobs<P: Protocol> {
    services: JobRunner<P>,
    config: Arc<P::Config>,
    limits: JobLimits,
    running: usize,
    awaited: Vec<RunningJob<P::Job>>,
    pub(super) permits: JobPermits<P>,
    waiting: VecDeque<(Arc<Service<P>>, P::Job, JobBlobs)>,
    /// The events of running jobs. The channel needs no bound, because each job sends at most two.
    events: UnboundedReceiver<JobEvent<P>>,
    event_sender: UnboundedSender<JobEvent<P>>,
}

/// A running job whose outcome the node awaits. Dropping this cancels the job.
struct RunningJob<J> {
    job: J,
    is_cancelled: Arc<AtomicBool>,
}

impl<J> Drop for RunningJob<J> {
    fn drop(&mut self) {
        self.is_cancelled.store(true, Ordering::Relaxed);
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct JobLimits {
    pub(super) running_max: usize,
    pub(super) waiting_max: usize,
    pub(super) timeout: Duration,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum JobAdmission {
    Accepted,
    QueueFull,
    NoService,
}

pub(super) enum JobEvent<P: Protocol> {
    Done {
        job: P::Job,
        outcome: P::Outcome,
    },
    Failed,
    TimedOut,
    /// A job that had timed out or was cancelled has ended, so its slot is free.
    SlotFreed,
}

impl<P: Protocol> Jobs<P> {
    pub(super) fn new(services: JobRunner<P>, config: Arc<P::Config>, limits: JobLimits) -> Self {
        let (event_sender, events) = unbounded_channel();
        Self {
            services,
            config,
            limits,
            running: 0,
            awaited: Vec::new(),
            permits: JobPermits::new(),
            waiting: VecDeque::new(),
            events,
            event_sender,
        }
    }

    /// Starts a job, or queues it if the maximum number of jobs is running.
    pub(super) fn submit(&mut self, job: P::Job, blobs: JobBlobs) -> JobAdmission {
        let Some(service) = self.services.service_for(&job) else { return JobAdmission::NoService };
        if self.running < self.limits.running_max.max(1) {
            self.spawn_job(service, job, blobs);
        } else if self.waiting.len() < self.limits.waiting_max {
            self.waiting.push_back((service, job, blobs));
        } else {
            return JobAdmission::QueueFull;
        }
        JobAdmission::Accepted
    }

    pub(super) fn cancel_unwanted(&mut self, state: &P) {
        self.waiting.retain(|(_, job, _)| state.wants_job(job));
        self.awaited.retain(|it| !it.is_cancelled.load(Ordering::Relaxed) && state.wants_job(&it.job));
    }

    pub(super) async fn next_event(&mut self) -> JobEvent<P> {
        match self.events.recv().await {
            Some(event) => event,
            // This is unreachable, because `self` holds a sender.
            None => std::future::pending().await,
        }
    }

    /// Frees the slot of a job that has ended, and starts the next queued job. It must be called with every event.
    pub(super) fn on_event(&mut self, event: &JobEvent<P>) {
        if matches!(event, JobEvent::TimedOut) {
            return;
        }
        self.running = self.running.saturating_sub(1);
        if let Some((service, job, blobs)) = self.waiting.pop_front() {
            self.spawn_job(service, job, blobs);
        }
    }

    fn spawn_job(&mut self, service: Arc<Service<P>>, job: P::Job, blobs: JobBlobs) {
        self.running += 1;
        let is_cancelled = Arc::clone(&blobs.is_cancelled);
        self.awaited.push(RunningJob { job: job.clone(), is_cancelled: Arc::clone(&is_cancelled) });
        let (config, (done, ended)) = (Arc::clone(&self.config), oneshot::channel());
        let work: Box<dyn FnOnce() + Send> = Box::new(move || {
            let outcome = catch_unwind(AssertUnwindSafe(|| service(&config, &job, &blobs)));
            let _ = done.send(outcome.ok().flatten().map(|outcome| (job, outcome)));
        });
        // If no thread starts, the sender is dropped, and the job counts as failed.
        if let Err(error) = thread::Builder::new().name("job".into()).spawn(work) {
            note_job_without_thread(&error);
        }
        task::spawn(supervise_job(ended, self.limits.timeout, is_cancelled, self.event_sender.clone()));
    }
}

/// Waits for a job to end, and sends its event. After `limit`, cancels the job and sends a timeout first.
async fn supervise_job<P: Protocol>(
    mut ended: oneshot::Receiver<Option<(P::Job, P::Outcome)>>,
    limit: Duration,
    is_cancelled: Arc<AtomicBool>,
    event_sender: UnboundedSender<JobEvent<P>>,
) {
    let result = tokio::time::timeout(limit, &mut ended).await;
    // Nobody waits for it from now on. That stops a job that has timed out, and lets `Jobs` forget one that has ended.
    let was_cancelled = is_cancelled.swap(true, Ordering::Relaxed);
    let event = match result {
        // Whatever a cancelled job returns is not its true outcome.
        Ok(_) if was_cancelled => JobEvent::SlotFreed,
        Ok(Ok(Some((job, outcome)))) => JobEvent::Done { job, outcome },
        Ok(_) => JobEvent::Failed,
        Err(_) => {
            let _ = event_sender.send(JobEvent::TimedOut);
            let _ = ended.await;
            JobEvent::SlotFreed
        }
    };
    let _ = event_sender.send(event);
}

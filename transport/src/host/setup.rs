//! Starts a life of a node: builds the node from its setup, link and store, and spawns its task.

use std::collections::{HashMap, VecDeque};
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use ring::rand::{SecureRandom, SystemRandom};
use seedbed_contract::policy::Policies;
use seedbed_contract::{Keys, Members, NodeId, Protocol, Subject};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::AbortHandle;

use super::disk::DiskThread;
use super::handle::{ExitReason, Handle, LifeHandle};
use super::jobs::{JobLimits, JobRunner, Jobs};
use super::lazy_records::LazyRecords;
use super::node::{Inbox, Node, WatchGuard};
use super::sync_barrier::SyncBarrier;
use super::timers::Timers;
use super::{Counters, Watch};
use crate::Limits;
use crate::clock::{Alarm, Clock, Skew};
use crate::link::Link;
use crate::store::{OpenedStore, Store};

/// The settings with which a host starts a node.
pub struct Setup<P: Protocol> {
    /// The id of the node.
    pub me: NodeId,
    /// The protocol's configuration.
    pub config: Arc<P::Config>,
    /// The members of the system, if the node is to be told them at the start of its life.
    pub members: Option<Members>,
    /// The limits and timeouts of the host.
    pub limits: Limits,
    /// The run key of this life, from which its random draws follow. If none is given, the operating system provides one.
    pub key: Option<[u8; 32]>,
    /// The services that run the node's jobs.
    pub services: JobRunner<P>,
    /// The error that is injected into the node's clocks.
    pub skew: Skew,
    /// The version of the protocol that all members read.
    pub version: u16,
    /// The custom policies of the node: see [`Protocol::equip`].
    pub policies: Policies,
}

impl<P: Subject> Setup<P> {
    /// Creates a setup with the protocol's own services, the default limits, a key from the operating system and no clock skew.
    #[must_use]
    pub fn new(me: NodeId, config: Arc<P::Config>) -> Self {
        let (limits, services, skew) = (Limits::default(), JobRunner::registered(), Skew::default());
        Self {
            me,
            config,
            members: None,
            limits,
            key: None,
            services,
            skew,
            version: P::VERSION,
            policies: Policies::default(),
        }
    }
}

impl<P: Protocol> std::fmt::Debug for Setup<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Omit the configuration, which need not be printable, and the key, which is a secret.
        f.debug_struct("Setup").field("me", &self.me).field("limits", &self.limits).finish_non_exhaustive()
    }
}

/// Starts a life of a node. An error at the start ends the life at once: see [`LifeHandle::ended`].
///
/// # Panics
/// Outside a tokio runtime.
pub fn start<P: Protocol>(
    setup: Setup<P>,
    link: impl Link,
    opened: OpenedStore<impl Store>,
    watch: impl Watch<P>,
) -> Handle<P> {
    let OpenedStore { store, log, life } = opened;
    start_boxed(setup, Box::new(link), OpenedStore { store: Box::new(store), log, life }, Box::new(watch))
}

/// Starts a life with a boxed link, store and observer, so that this code is compiled only once for each protocol.
fn start_boxed<P: Protocol>(
    setup: Setup<P>,
    link: Box<dyn Link>,
    opened: OpenedStore<Box<dyn Store>>,
    watch: Box<dyn Watch<P>>,
) -> Handle<P> {
    let (control, controls) = mpsc::unbounded_channel();
    let (request_tx, requests) = mpsc::channel(setup.limits.inbox_max.max(1));
    let (ended, is_ended) = watch::channel(None);
    let counters = Arc::new(Mutex::new(Counters::default()));
    let inbox = Inbox { controls, requests, _control_tx: control.clone(), _request_tx: request_tx.clone() };
    let handle = Handle::new(
        LifeHandle::new(control, counters, is_ended),
        request_tx,
        setup.limits.command.into(),
        Arc::clone(&setup.config),
    );
    match build_node(setup, link, opened, watch, inbox, handle.life()) {
        Err(end) => drop(ended.send(Some(end))),
        Ok((node, log, closed)) => {
            handle.set_abort_handle(spawn_node_task(Box::pin(node.run(log)), closed, ended))
        }
    }
    handle
}

/// Spawns a life as a task, and publishes its exit reason on `ended`.
fn spawn_node_task(
    life: Pin<Box<dyn Future<Output = ExitReason> + Send>>,
    closed: oneshot::Receiver<()>,
    ended: watch::Sender<Option<ExitReason>>,
) -> AbortHandle {
    let task = tokio::spawn(life);
    let abort = task.abort_handle();
    tokio::spawn(async move {
        let end = task.await.unwrap_or_else(ExitReason::from_join_error);
        // Wait for the store to close before announcing the end, so that the next life can open it.
        let _ = closed.await;
        let _ = ended.send(Some(end));
    });
    abort
}

/// Encodes the record of [`Protocol::start_record`] as a store holds it, for the end of [`OpenedStore::log`].
#[must_use]
pub fn encoded_start_record<P: Protocol>(occasion: seedbed_contract::Occasion) -> Option<Vec<u8>> {
    postcard::to_vec(&P::start_record(occasion)?).ok()
}

type PreparedNode<P> = (Node<P>, Vec<<P as Protocol>::Record>, oneshot::Receiver<()>);

fn build_node<P: Protocol>(
    setup: Setup<P>,
    link: Box<dyn Link>,
    opened: OpenedStore<Box<dyn Store>>,
    mut watch: Box<dyn Watch<P>>,
    inbox: Inbox<P>,
    handle: &LifeHandle,
) -> Result<PreparedNode<P>, ExitReason> {
    let Setup { me, config, members, limits, key, services, skew, version, policies } = setup;
    let OpenedStore { store, log, life } = opened;
    // Each record's bytes are freed once it is decoded, so that a long log takes no more memory than necessary.
    let log = log
        .into_iter()
        .enumerate()
        .map(|(place, (_, record))| {
            postcard::from_bytes(&record).map_err(|_| ExitReason::Undecodable { place })
        })
        .collect::<Result<Vec<P::Record>, _>>()?;
    let key = key.map_or_else(random_run_key, Ok)?;
    let keys = Keys::new(key);
    let alarm = Alarm::new().map_err(|error| ExitReason::Equipment(Arc::new(error)))?;
    let (disk, closed) = DiskThread::new(store, handle.activities.clone())
        .map_err(|error| ExitReason::Equipment(Arc::new(error)))?;
    let job_limits = JobLimits {
        running_max: limits.jobs_max,
        waiting_max: limits.jobs_waiting_max,
        timeout: limits.job.into(),
    };
    watch.up(me, life, &key);
    let node = Node {
        protocol_id: link.protocol(),
        link,
        state: policies.boot(&config, me),
        me,
        life,
        clock: Clock::new(&keys, me, life, skew),
        keys,
        members,
        limits,
        steps: 0,
        now: seedbed_contract::Time::ZERO,
        effects: VecDeque::new(),
        timers: Timers::default(),
        turn_start: seedbed_contract::Time::ZERO,
        previous_turn_start: seedbed_contract::Time::ZERO,
        alarm,
        barrier: SyncBarrier::default(),
        lazy: LazyRecords::default(),
        disk,
        loopback: VecDeque::new(),
        pending_replies: HashMap::new(),
        prune_replies_at: 0,
        last_command: 0,
        jobs: Jobs::new(services, config, job_limits),
        counters: Counters::default(),
        shared_counters: Arc::clone(&handle.counters),
        inbox,
        is_paused: false,
        halt_reason: None,
        version,
        origin: None,
        watch: WatchGuard::new(watch, me, life),
    };
    Ok((node, log, closed))
}

fn random_run_key() -> Result<[u8; 32], ExitReason> {
    let mut key = [0; 32];
    SystemRandom::new().fill(&mut key).map_err(|_| {
        ExitReason::Equipment(Arc::new(std::io::Error::other(
            "the operating system provides no random bytes",
        )))
    })?;
    Ok(key)
}

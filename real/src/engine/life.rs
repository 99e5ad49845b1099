//! How the lives of nodes begin.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Duration as Span;

use seedbed_contract::policy::Policies;
use seedbed_contract::{Duration, Keys, Life, NodeId, Occasion, Purpose, Subject, Tag};
use seedbed_runner::common::panics::caught;
use seedbed_sim::distribution::Distribution;
use seedbed_transport::Limits;
use seedbed_transport::clock::Skew;
use seedbed_transport::host::{self, ExitReason, JobRunner, Setup};
use seedbed_transport::link::fault_injection::{Cuts, FaultyLink};
use seedbed_transport::recording::{About, Recorder};
use seedbed_transport::store::faulty::{Faults, FaultyStore, Settings};
use seedbed_transport::store::log::{Log, Options};
use seedbed_transport::store::pack::Pack;
use seedbed_transport::store::{OpenedStore, Store, StoreError};
use seedbed_transport::task;
use tokio::runtime::Runtime;
use tokio::sync::watch;

use super::blobs::with_listing;
use super::conduct::{Event, NodeEvent};
use super::fault_policy::{SimulatedFaults, SimulatedNetwork};
use super::links::Links;
use super::machine::{OnFailure, WatchedStore};
use super::pause::PauseFlag;
use super::run_clock::RunClock;
use super::sending::SendingLink;
use super::watcher::Watcher;

/// What all lives of all nodes of a run share.
pub(super) struct Lives<P: Subject> {
    pub(super) runtime: Runtime,
    pub(super) folder: PathBuf,
    /// Where the nodes record their inputs, and what they say of themselves there.
    pub(super) record: Option<(PathBuf, About)>,
    pub(super) config: Arc<P::Config>,
    pub(super) policies: Policies,
    /// The encoded records that a node finds on a new disk.
    pub(super) initial_log: Arc<[Vec<u8>]>,
    pub(super) keys: Keys,
    /// What the keys of this run are made from.
    pub(super) key: [u8; 32],
    pub(super) clock: RunClock,
    /// How many nodes of the time zero are not connected yet.
    pub(super) unconnected: watch::Sender<u32>,
    pub(super) network: SimulatedNetwork,
    pub(super) hints: Option<Duration>,
    pub(super) links: Arc<Links>,
    pub(super) news: Sender<NodeEvent>,
    pub(super) on_failure: OnFailure,
    pub(super) limits: Limits,
    /// Who does jobs, and how many a node does at once: the nodes take these numbers in turn.
    pub(super) services: JobRunner<P>,
    pub(super) cores: Vec<usize>,
    /// How disks behave; each has a seed of its own.
    pub(super) disk: Settings,
    /// See [`can_pack`](super::blobs::can_pack).
    pub(super) packs_blobs: bool,
}

impl<P: Subject> Lives<P> {
    /// The folder of a node's store.
    pub(super) fn store(&self, node: NodeId) -> PathBuf {
        self.folder.join(node.to_string())
    }

    /// Begins a life of a node, at least its `number`-th, once it is connected with these peers: in a simulation nobody
    /// has to connect. What becomes of it is told as news.
    pub(super) fn begin(
        &self,
        node: NodeId,
        number: u32,
        occasion: Occasion,
        skew: Skew,
        peers: BTreeSet<NodeId>,
        pause: PauseFlag,
    ) {
        let (store, links, news) = (self.store(node), self.links.clone(), self.news.clone());
        let policy = self.network.faults(node, &self.keys, self.clock.clone(), self.hints);
        let jobs_max = (node.0 as usize).checked_rem(self.cores.len()).map_or(1, |nth| self.cores[nth]);
        let setup = Setup {
            limits: Limits { jobs_max, ..self.limits.clone() },
            key: Some(self.key),
            services: with_listing(
                pause.hold(self.services.clone()),
                store.clone(),
                node,
                self.on_failure.clone(),
            ),
            skew,
            policies: self.policies.clone(),
            ..Setup::new(node, self.config.clone())
        };
        let seed = self.keys.roll(Purpose::Disk).at(u64::from(node.0), u64::from(number));
        let disk = Settings { seed, ..self.disk.clone() };
        let initial_log = self.initial_log.clone();
        let limits = setup.limits.clone();
        let on_failure = self.on_failure.clone();
        let unconnected = (!self.clock.is_started()).then(|| self.unconnected.clone());
        if let Some(unconnected) = &unconnected {
            unconnected.send_modify(|count| *count += 1);
        }
        let foundation = Foundation {
            store,
            packs_blobs: self.packs_blobs,
            initial_log,
            links,
            on_failure,
            disk,
            node,
            number,
            limits,
            policy,
            peers,
            unconnected,
        };
        let (network, record) = (self.network.clone(), self.record.clone());
        let start_record =
            (occasion != Occasion::default()).then(|| host::encoded_start_record::<P>(occasion)).flatten();
        let future = async move {
            let tell = |life, event| {
                // The run may be over.
                let _ = news.send(NodeEvent::now::<P>(node, life, event));
            };
            let (link, mut opened, faults) = match foundation.lay().await {
                Ok(parts) => parts,
                Err(error) => return tell(Life(number), Event::NotBegun(error)),
            };
            opened.log.extend(start_record.map(|record| (Tag(0), record)));
            let life = opened.life;
            let recorder = record.map(|(folder, about)| Recorder::create(&folder, node, life, about));
            let watch = match recorder.transpose() {
                Ok(recorder) => (Watcher::new(node, life, news.clone(), network), recorder),
                Err(error) => return tell(life, Event::NotBegun(BeginError::Machine(error.to_string()))),
            };
            // This runs the user's code, such as the constructor of a policy.
            let handle = match caught(|| host::start(setup, link, opened, watch)) {
                Ok(handle) => handle,
                Err(message) => return tell(life, Event::Ended(ExitReason::Panicked(message))),
            };
            tell(life, Event::Begun(handle.clone(), faults));
            let end = handle.ended().await;
            tell(life, Event::Ended(end));
        };
        let _inside = self.runtime.enter();
        task::spawn(future);
    }
}

/// The parts of a life that do not depend on its protocol.
struct Foundation {
    store: PathBuf,
    packs_blobs: bool,
    initial_log: Arc<[Vec<u8>]>,
    links: Arc<Links>,
    on_failure: OnFailure,
    disk: Settings,
    node: NodeId,
    number: u32,
    limits: Limits,
    policy: SimulatedFaults,
    peers: BTreeSet<NodeId>,
    /// [`Lives::unconnected`], if the node starts at the time zero.
    unconnected: Option<watch::Sender<u32>>,
}

/// Why a life did not begin.
#[derive(Debug)]
pub(super) enum BeginError {
    /// Its store could not be opened.
    Store(StoreError),
    /// The machine lacks what it needs.
    Machine(String),
}

type Parts = (FaultyLink<SendingLink, SimulatedFaults>, OpenedStore<FaultyStore<WatchedStore>>, Disk);

impl Foundation {
    /// The compiler makes the code of a future where it is polled. In a box, that is here, and not in each system's crate.
    #[inline(never)]
    fn lay(self) -> Pin<Box<dyn Future<Output = Result<Parts, BeginError>> + Send>> {
        Box::pin(self.open_and_connect())
    }

    async fn open_and_connect(self) -> Result<Parts, BeginError> {
        let Self {
            store,
            packs_blobs,
            initial_log,
            links,
            on_failure,
            disk,
            node,
            number,
            limits,
            policy,
            peers,
            unconnected,
        } = self;
        let machine = |error: std::io::Error| BeginError::Machine(error.to_string());
        let opened = tokio::task::spawn_blocking(move || open_store(&store, &initial_log, packs_blobs)).await;
        let opened = opened.map_err(|error| BeginError::Machine(error.to_string()))?;
        let opened = WatchedStore::around(opened.map_err(BeginError::Store)?, node, on_failure);
        let (mut opened, faults) = FaultyStore::around(opened, disk);
        // One whose disk was replaced counts its lives from zero, but addresses must not come again.
        opened.life = Life(opened.life.0.max(number));
        let link = links.join(node, opened.life, &limits).map_err(machine)?;
        let link = SendingLink { link, faults: policy.clone() };
        let mut link = FaultyLink::new(link, policy, Cuts::default()).map_err(machine)?;
        if let Some(unconnected) = unconnected {
            // No fault strikes while the run's clock stands still, so each peer will come. The conductor limits the wait.
            link.meet(peers).await;
            // The first nodes start together. Otherwise, the timers of some would run while the run's clock stands still.
            unconnected.send_modify(|count| *count -= 1);
            unconnected.subscribe().wait_for(|count| *count == 0).await.expect("this task holds a sender");
        } else {
            // Whoever cannot be reached then may never be.
            let _ = tokio::time::timeout(MEETING, link.meet(peers)).await;
        }
        Ok((link, opened, faults))
    }
}

/// Opens the store of a node. An empty one gets these records.
fn open_store(
    folder: &Path,
    initial_log: &[Vec<u8>],
    packs_blobs: bool,
) -> Result<OpenedStore<Log>, StoreError> {
    let mut opened = Log::open(folder, Options { create: true, ..Options::default() })?;
    if packs_blobs {
        opened.store.set_pack(Pack::open(&folder.with_extension("pack"))?);
    }
    fill_empty_store(&mut opened, initial_log)?;
    Ok(opened)
}

/// Gives a store these records, if it has none.
pub(crate) fn fill_empty_store(
    opened: &mut OpenedStore<Log>,
    initial_log: &[Vec<u8>],
) -> Result<(), StoreError> {
    if opened.log.is_empty() && !initial_log.is_empty() {
        opened.store.checkpoint(Tag(0), initial_log)?;
        opened.store.sync()?;
        opened.log = initial_log.iter().map(|record| (Tag(0), record.clone())).collect();
    }
    Ok(())
}

/// How long a node that starts during the run tries to reach the others before it begins to live.
const MEETING: Span = Span::from_secs(1);

/// A distribution as a table of values, each as likely.
pub(super) fn table(distribution: Option<&Distribution>) -> Vec<Span> {
    const STEPS: u64 = 512;
    let value = |step| {
        Span::from_nanos(
            distribution
                .map_or(0, |distribution| distribution.draw((2 * step + 1) * (u64::MAX / (2 * STEPS)))),
        )
    };
    if distribution.is_none() { Vec::new() } else { (0..STEPS).map(value).collect() }
}

/// What a life has its disk's faults from.
pub(super) type Disk = Faults<WatchedStore>;

/// Whether a store that cannot be opened is damaged, which halts its node and nothing else.
pub(super) const fn is_damage(error: &StoreError) -> bool {
    matches!(error, StoreError::Damaged { .. })
}

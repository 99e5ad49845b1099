//! One node as a process: its key, its peers, its store, its link, its host, its HTTP server, until it is
//! asked to stop.

use std::fs;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed_core::contract::{Life, Members, NodeId, Subject};
use seedbed_core::settings::Problem;
use seedbed_transport::Limits;
use seedbed_transport::host::{self, ExitReason, LifeHandle, Services, Setup};
use seedbed_transport::http::events::{EventLog, Observer};
use seedbed_transport::http::{
    self, HttpServer, HttpServerError, Lanes, Resources, Settings, Token, TypedApi, typed_api,
};
use seedbed_transport::identity::{
    KeyFileError, Node, PeerAcceptor, RosterService, RosterServiceError, SecretKey,
};
use seedbed_transport::link::fault_injection::{Cuts, FaultyLink};
use seedbed_transport::link::tls::Tls;
use seedbed_transport::link::{BulkRuntime, Config, Link, StreamLink};
use seedbed_transport::recording::{About, Recorder};
use seedbed_transport::store::log::{Log as StoreLog, Options};
use seedbed_transport::store::{OpenedStore, StoreError};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinHandle;

use super::background::{
    follow, follow_roster, log_readiness, log_refusal, membership, tell_summary, upgrade,
};
use super::epoch::{EpochError, Epochs};
use super::format::{DataFormat, FormatError};
use super::home::note_this_process;
use super::keyring::{KeyFiles, Keyring};
use super::link_log::LinkLog;
use super::log::Log;
use super::reconfigure::reconfigured;
use super::{Address, NodePlan};
use crate::format::Report;

/// Runs a node until it is asked to stop: see [`Entry::host`](crate::run::Entry::host).
pub struct NodeRunner {
    begin: Begin,
    /// The oldest and the newest version of the protocol that it reads.
    versions: (u16, u16),
    has_short_steps: bool,
    about: About,
    plan: NodePlan,
}

/// Begins a life. This alone depends on the protocol's types; all else in this file is compiled once for all
/// protocols.
type Begin = Box<dyn FnOnce(Foundation) -> (LifeHandle, Box<dyn TypedApi>) + Send>;

/// The parts that a life needs.
struct Foundation {
    me: NodeId,
    members: Members,
    limits: Limits,
    link: Box<dyn Link>,
    opened: OpenedStore<StoreLog>,
    observer: Observer,
    recorder: Option<Recorder>,
    version: u16,
}

impl std::fmt::Debug for NodeRunner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeRunner").field("about", &self.about).finish_non_exhaustive()
    }
}

impl NodeRunner {
    /// A node of this protocol, ready to be run.
    pub(crate) fn new<P: Subject>(
        config: P::Config,
        about: About,
        resources: Option<Resources<P>>,
        services: Services<P>,
        plan: &NodePlan,
    ) -> Self {
        let begin = move |foundation| {
            let Foundation { me, members, limits, link, opened, observer, recorder, version } = foundation;
            let setup = Setup::new(me, Arc::new(config));
            let setup = Setup { members: Some(members), limits, services, version, ..setup };
            let handle = host::start(setup, link, opened, (observer, recorder));
            (handle.life().clone(), typed_api(handle, resources))
        };
        Self {
            begin: Box::new(begin),
            versions: (P::OLDEST, P::VERSION),
            has_short_steps: P::HAS_SHORT_STEPS,
            about,
            plan: plan.clone(),
        }
    }

    /// Runs it, until SIGINT or SIGTERM stops it in good order. A second signal ends the process at once.
    ///
    /// # Errors
    /// What kept it from starting, or how its life ended otherwise.
    pub fn serve(self) -> Result<(), ServeError> {
        // Of two cores, the disk's thread and the kernel keep one busy.
        let is_small = std::thread::available_parallelism().is_ok_and(|cores| cores.get() <= 2);
        let mut builder = match self.has_short_steps && is_small {
            true => tokio::runtime::Builder::new_current_thread(),
            false => tokio::runtime::Builder::new_multi_thread(),
        };
        let runtime = builder.enable_all().build();
        let runtime = runtime.map_err(|error| ServeError::System(error.to_string()))?;
        runtime.block_on(live(self))
    }
}

/// Why a node does not run, or runs no more.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// Its file does not fit to its key.
    #[error(transparent)]
    Wrong(#[from] Report),
    /// Its key.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// Its store.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// What it knows of who joined.
    #[error(transparent)]
    Roster(#[from] RosterServiceError),
    /// Its data.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// It would go back in time.
    #[error(transparent)]
    Epoch(#[from] EpochError),
    /// Its HTTP server.
    #[error(transparent)]
    Http(#[from] HttpServerError),
    /// Its token file holds no token.
    #[error("{} contains no valid token: expected one line with at least 16 letters and digits", .0.display())]
    Token(PathBuf),
    /// It cannot listen for its peers.
    #[error("cannot listen on {address}: {error}")]
    Listen {
        /// Where.
        address: Address,
        /// What the system says.
        error: io::Error,
    },
    /// The system refuses.
    #[error("{}: {error}", path.display())]
    Failed {
        /// What was to be read or written.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
    /// The system does not give what a program needs.
    #[error("cannot run the node: {0}")]
    System(String),
    /// The cluster has a new configuration, which is in the file of the node now.
    #[error("the cluster has a new configuration: start the node again")]
    Reconfigured,
    /// Its life ended by itself.
    #[error("the node failed: {0}")]
    Life(ExitReason),
}

impl ServeError {
    /// Whether it may pass by itself, so that it is worthwhile to start the node again: an address in use or not there
    /// yet, a store in use, a full disk.
    #[must_use]
    pub fn is_temporary(&self) -> bool {
        let is_full = |error: &io::Error| {
            matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        };
        match self {
            Self::Listen { .. }
            | Self::Reconfigured
            | Self::Http(HttpServerError::Listen { .. })
            | Self::Store(StoreError::Full | StoreError::InUse { .. }) => true,
            Self::Failed { error, .. } | Self::Store(StoreError::Failed { error, .. }) => is_full(error),
            _ => false,
        }
    }

    /// Whether it lived, and ended otherwise than it should: what it was given could be used.
    #[must_use]
    pub const fn is_end_of_life(&self) -> bool {
        matches!(self, Self::Life(ended) if !matches!(ended, ExitReason::Undecodable { .. }))
    }
}

/// The longest file of events; there may be two.
const EVENTS_FILE_MAX: u64 = 16 << 20;

async fn live(node: NodeRunner) -> Result<(), ServeError> {
    let log = Log::new(node.plan.file.log);
    let mut stop = Stop::listen().map_err(|error| ServeError::System(error.to_string()))?;
    let plan = node.plan.clone();
    let Running { life, server, tasks, bulk_runtime: _bulk_runtime, roster_service } =
        start(node, &log).await?;
    let mut is_reconfigured = false;
    let ended = tokio::select! {
        ended = life.ended() => ended,
        () = reconfigured(plan, roster_service, log.clone()) => {
            tokio::select! {
                ended = life.stop() => {
                    is_reconfigured = true;
                    ended
                }
                // Then the node does not start again.
                () = stop.asked() => life.ended().await,
            }
        }
        () = stop.asked() => {
            log.info("stopping");
            tokio::select! {
                ended = life.stop() => ended,
                () = stop.asked() => {
                    log.warn("stopping at once, after a second signal");
                    life.kill();
                    life.ended().await
                }
            }
        }
    };
    tasks.iter().for_each(JoinHandle::abort);
    if let Some(server) = server {
        server.close().await;
    }
    match ended {
        ExitReason::Stopped if is_reconfigured => Err(ServeError::Reconfigured),
        ExitReason::Stopped | ExitReason::Killed => {
            log.info("stopped");
            Ok(())
        }
        ended => Err(ServeError::Life(ended)),
    }
}

/// A node that lives.
struct Running {
    life: LifeHandle,
    server: Option<HttpServer>,
    tasks: Vec<JoinHandle<()>>,
    /// Carries the bulk lanes as long as it is held.
    bulk_runtime: BulkRuntime,
    roster_service: RosterService,
}

/// What a node has on its disk.
struct Data {
    path: PathBuf,
    format: DataFormat,
    files: KeyFiles,
    /// The key that is to replace that of the node, if that was begun.
    next_key: Option<SecretKey>,
    roster_service: RosterService,
    store: OpenedStore<StoreLog>,
}

impl Data {
    /// Opens it, and checks that this node can use it.
    fn open(plan: &NodePlan, versions: (u16, u16)) -> Result<Self, ServeError> {
        let files = KeyFiles::at(plan.path(&plan.file.key));
        let path = plan.path(&plan.file.data);
        // Everything that the node stores is for its owner alone.
        let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(&path);
        created.map_err(|error| ServeError::Failed { path: path.clone(), error })?;
        let format = DataFormat::check(&path, &plan.file.protocol, versions)?;
        let epochs = Epochs::check(&path, &plan.file)?;
        let (roster_service, next_key) = roster_service(plan, &files, &path)?;
        let options = Options { create: !epochs.is_known(), ..Options::default() };
        let store = StoreLog::open(&path.join("store"), options)?;
        epochs.remember()?;
        format.save()?;
        Ok(Self { path, format, files, next_key, roster_service, store })
    }

    fn events(&self) -> Result<EventLog, ServeError> {
        let path = self.path.join("events.jsonl");
        EventLog::open(&path, EVENTS_FILE_MAX).map_err(|error| ServeError::Failed { path, error })
    }
}

/// The connections of a node to its peers.
struct Connections {
    link: StreamLink,
    lanes: Lanes,
    acceptor: PeerAcceptor,
    /// Carries the bulk lanes as long as it is held.
    bulk_runtime: BulkRuntime,
}

impl Connections {
    fn start(
        plan: &NodePlan,
        data: &Data,
        listener: TcpListener,
        newest: u16,
        log: &Log,
    ) -> Result<Self, ServeError> {
        let bulk_runtime = BulkRuntime::start().map_err(|error| ServeError::System(error.to_string()))?;
        let (file, roster_service) = (&plan.file, &data.roster_service);
        let config = Config {
            me: NodeId(*file.node),
            life: data.store.life,
            // Nodes of different epochs count different voters: they must not talk.
            cluster: format!("{} (epoch {})", *file.cluster, file.epoch),
            protocol: file.protocol.value.clone(),
            version: newest,
            // Members write kinds of this version already.
            oldest: data.format.agreed,
            limits: file.limits.clone(),
            bulk_runtime: bulk_runtime.handle(),
        };
        let tls = Tls::new(listener, roster_service.key(), roster_service.roster().clone());
        let tls = tls.map_err(|error| ServeError::System(error.to_string()))?;
        let tls = tls.with_others(membership(roster_service.clone(), log.clone()));
        let (lanes, acceptor) = (Lanes::default(), tls.acceptor());
        let events = LinkLog::new(log.clone(), lanes.clone(), roster_service.clone());
        let link = StreamLink::start(config, tls, Arc::new(events));
        // At once: a member that connects before the link knows it would be refused as a stranger.
        follow_roster(roster_service, &link.peers());
        Ok(Self { link, lanes, acceptor, bulk_runtime })
    }
}

/// Puts a node together, from its key to its HTTP server.
async fn start(node: NodeRunner, log: &Log) -> Result<Running, ServeError> {
    let NodeRunner { begin, versions, about, ref plan, .. } = node;
    let (file, me) = (&plan.file, NodeId(*plan.file.node));
    let data = Data::open(plan, versions)?;
    note_this_process(&plan.path(""));
    let settings = http_settings(plan).await?;
    let listener = listen(&file.listen).await?;
    let Connections { link, lanes, acceptor, bulk_runtime } =
        Connections::start(plan, &data, listener, versions.1, log)?;
    let events = data.events()?;
    let Data { path, format, files, next_key, roster_service, store } = data;
    let number = store.life;
    let keyring = Keyring::new(files, roster_service.clone(), acceptor, log.clone(), next_key);
    let (peers, counters, cuts) = (link.peers(), link.counters(), file.faults.then(Cuts::default));
    let (observer, observed) = Observer::new(events.clone());
    let recordings = plan.record.clone().or_else(|| file.record.as_ref().map(|dir| plan.path(dir)));
    let recorder = recordings.map(|dir| record(&dir, me, number, about)).transpose()?;
    let (life, api) = begin(Foundation {
        me,
        members: roster_service.roster().membership(),
        limits: file.limits.clone(),
        link: match &cuts {
            None => Box::new(link),
            Some(cuts) => Box::new(FaultyLink::with_cuts(link, cuts.clone())),
        },
        opened: store,
        observer,
        recorder,
        version: format.agreed,
    });
    let (roster, unready) = (roster_service.clone(), observed.unready());
    let mut tasks = vec![
        tokio::spawn(follow(roster.clone(), peers.clone(), life.clone())),
        tokio::spawn(upgrade(roster.clone(), peers.clone(), life.clone(), (format, versions.1), log.clone())),
        tokio::spawn(log_readiness(unready, log.clone())),
        tokio::spawn(log_refusal(roster.clone(), log.clone())),
        tokio::spawn(async move { roster.spread().await }),
    ];
    let node: Arc<dyn http::Node> = Arc::new(http::HostedNode {
        about: http::About {
            node: me,
            name: file.name.clone().unwrap_or_else(|| me.to_string()),
            cluster: file.cluster.value.clone(),
            protocol: file.protocol.value.clone(),
        },
        life: life.clone(),
        api,
        observed,
        events,
        lanes,
        counters: Some(counters),
        cuts,
        keys: Some(Box::new(keyring)),
        data: Some(path),
        peers: Some(peers.clone()),
    });
    let server = match settings {
        Some(settings) => Some(HttpServer::start(settings, Arc::clone(&node)).await?),
        None => None,
    };
    let api = server.as_ref().map(HttpServer::address);
    tasks.push(tokio::spawn(tell_summary(node, peers, api)));
    log.info(format_args!(
        "{me} of {} runs {}, epoch {}, life {}; it listens on {}{}",
        *file.cluster,
        *file.protocol,
        file.epoch,
        number.0,
        file.listen,
        api.map_or_else(String::new, |api| format!(", its HTTP API is http://{api}")),
    ));
    Ok(Running { life, server, tasks, bulk_runtime, roster_service })
}

fn record(dir: &Path, me: NodeId, life: Life, about: About) -> Result<Recorder, ServeError> {
    Recorder::create(dir, me, life, about).map_err(|error| ServeError::Failed { path: dir.into(), error })
}

/// Who belongs: as the file has it, and as was heard since; and the key that is to replace the node's, if
/// that was begun. The key must be one of this node's own.
fn roster_service(
    plan: &NodePlan,
    files: &KeyFiles,
    data: &Path,
) -> Result<(RosterService, Option<SecretKey>), ServeError> {
    let key = files.load()?;
    let members = plan.members();
    let mine = members.iter().find(|member| member.node.0 == *plan.file.node);
    let is_mine = mine.is_some_and(|mine| mine.keys.iter().any(|validity| validity.key == key.public()));
    let this = Node {
        cluster: plan.file.cluster.value.clone(),
        node: NodeId(*plan.file.node),
        key: key.clone(),
        members,
        settings: plan.file.shared(),
    };
    let roster_service = RosterService::open(this, &data.join("roster.json"))?;
    let (node, next) = (roster_service.node(), files.next(&roster_service)?);
    // A key may have been changed since the file was written, and revoked since then.
    let is_in_use = roster_service.roster().node_of(&key.public()) == Some(node);
    let is_mine = is_mine || next.is_some() || is_in_use || roster_service.refusal().is_some();
    if !is_mine {
        let message = format!("the key in {} does not belong to node {}", plan.file.key, *plan.file.node);
        let problem = Problem::new(plan.file.node.span, message);
        let problem = problem.help(format!(
            "use the key file of this node, or add the public key {} to its member entry",
            key.public()
        ));
        return Err(plan.report(problem.into()).into());
    }
    Ok((roster_service, next))
}

async fn listen(address: &Address) -> Result<TcpListener, ServeError> {
    let listener = TcpListener::bind(address.to_string()).await;
    listener.map_err(|error| ServeError::Listen { address: address.clone(), error })
}

async fn http_settings(plan: &NodePlan) -> Result<Option<Settings>, ServeError> {
    let Some(address) = &plan.file.api.listen else { return Ok(None) };
    let unresolved = |error| ServeError::Listen { address: address.clone(), error };
    let found = tokio::net::lookup_host(address.to_string()).await.map_err(unresolved)?.next();
    let socket = found.ok_or_else(|| unresolved(io::Error::other("the host name is unknown")))?;
    let mut settings = Settings::new(socket);
    settings.names.push(address.host().into());
    let api = &plan.file.api;
    settings.names.extend(api.hosts.iter().map(|host| host.value.clone()));
    settings.origins = api.origins.iter().map(|origin| origin.value.clone()).collect();
    settings.is_shared = !(api.hosts.is_empty() && api.origins.is_empty());
    if let Some(name) = &plan.file.api.token {
        settings = settings.with_token(token(&plan.path(name))?);
    }
    Ok(Some(settings))
}

fn token(path: &Path) -> Result<Token, ServeError> {
    let text = fs::read_to_string(path).map_err(|error| ServeError::Failed { path: path.into(), error })?;
    Token::new(&text).ok_or_else(|| ServeError::Token(path.into()))
}

/// Requests to stop.
struct Stop {
    signals: [tokio::signal::unix::Signal; 2],
}

impl Stop {
    fn listen() -> io::Result<Self> {
        Ok(Self { signals: [signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?] })
    }

    /// Returns at the next one.
    async fn asked(&mut self) {
        let [interrupt, terminate] = &mut self.signals;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    }
}

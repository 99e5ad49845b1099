//! One deployed node: its key, its peers, its store, its link, its host, its HTTP server, until it is
//! asked to stop.

use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use seedbed_contract::policy::Policies;
use seedbed_contract::settings::Problem;
use seedbed_contract::{NodeId, Subject};
use seedbed_runner::format::Report;
use seedbed_runner::registry::Registry;
use seedbed_transport::durable::create_folder;
use seedbed_transport::host::{ExitReason, JobRunner, LifeHandle};
use seedbed_transport::http::events::{EventLog, open_spooled_events};
use seedbed_transport::http::{
    CertificateError, Cloud, HostedNode, HttpServer, HttpServerError, Inside, Lanes, Resources,
};
use seedbed_transport::identity::member_link::start_member_link;
use seedbed_transport::identity::{
    AddressBook, KeyFileError, PeerAcceptor, RosterService, RosterServiceError, SecretKey,
};
use seedbed_transport::link::fault_injection::{Cuts, FaultyLink};
use seedbed_transport::link::tls::Tls;
use seedbed_transport::link::{BulkRuntime, Config, Link, Multiplexer, StreamLink};
use seedbed_transport::open_files::require_open_files;
use seedbed_transport::recording::About;
use seedbed_transport::store::StoreError;
use tokio::net::TcpListener;

use super::background::{follow_roster, log_refusal, membership, tell_summary};
use super::epoch::{EpochError, Epochs};
use super::format::{DataFormat, FormatError};
use super::health::Monitor;
use super::keyring::{KeyFiles, Keyring};
use super::link_log::LinkLog;
use super::log::Log;
use super::node_backup::missing_certificate;
use super::owner::{OwnProcess, Owner};
use super::policies::protocol_in_hello;
use super::programs::{JobNeeds, LifeHooks, folder_of_runs};
use super::reconfigure::reconfigured;
use super::refusals::Refusals;
use super::returning::{self, OnOldCopy};
use super::runner::{Opened, Runner, Shared};
use super::scenario_node::ScenarioLife;
use super::site::{Hosts, Site, drain, extension_of};
use super::{Address, NodePlan, Operations, Proxy, ProxyError, api, duplicate};

/// Runs a node until it is asked to stop: see [`Entry::host`](crate::Entry::host).
pub struct NodeRunner {
    /// Its protocol, or the services of a cloud in the order of their names.
    pub(super) services: Vec<Runner>,
    /// The operations of each of them.
    pub(super) operations: Vec<&'static dyn Operations>,
    /// The scripts of the page.
    pub(super) views: Vec<&'static str>,
    pub(super) plan: NodePlan,
}

impl std::fmt::Debug for NodeRunner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeRunner").field("protocol", &self.plan.file.protocol.value).finish_non_exhaustive()
    }
}

impl NodeRunner {
    /// A node of this protocol, ready to be run.
    pub(crate) fn new<P: Subject>(
        config: Arc<P::Config>,
        policies: Policies,
        about: About,
        resources: Option<Resources<P>>,
        services: JobRunner<P>,
        operations: &'static dyn Operations,
        plan: &NodePlan,
    ) -> Self {
        Self {
            services: vec![Runner::new::<P>(config, policies, about, resources, services)],
            operations: vec![operations],
            views: Vec::new(),
            plan: plan.clone(),
        }
    }

    /// Raises the limits for its jobs, and lets it look after their runs.
    pub(crate) fn with_programs(mut self, needs: JobNeeds, hooks: Option<LifeHooks>) -> Self {
        self.services.iter_mut().for_each(|runner| (runner.job_needs, runner.hooks) = (needs, hooks));
        self
    }

    /// Runs it, until SIGINT or SIGTERM stops it gracefully. A second signal ends the process at once.
    ///
    /// # Errors
    /// What kept it from starting, or how its life ended otherwise.
    pub fn serve(self) -> Result<(), ServeError> {
        self.serve_with(None)
    }

    /// The same. With a registry, the node adopts no configuration whose policies it could not start with.
    pub(crate) fn serve_with(self, registry: Option<&Registry>) -> Result<(), ServeError> {
        // With pages of 2 MiB, buffers that come and go take three times the memory.
        #[cfg(target_os = "linux")]
        let _ = rustix::thread::disable_transparent_huge_pages(true);
        // Of two cores, the disk's thread and the kernel keep one busy.
        let is_small = std::thread::available_parallelism().is_ok_and(|cores| cores.get() <= 2);
        // In a cloud, services with long steps have threads of their own.
        let has_short_steps = self.plan.is_cloud() || self.services[0].has_short_steps;
        let mut builder = match has_short_steps && is_small {
            true => tokio::runtime::Builder::new_current_thread(),
            false => tokio::runtime::Builder::new_multi_thread(),
        };
        let runtime = builder.enable_all().build();
        let runtime = runtime.map_err(|error| ServeError::System(error.to_string()))?;
        runtime.block_on(async {
            let mut owner = OwnProcess::listen().map_err(|error| ServeError::System(error.to_string()))?;
            let log = Log::of_process(&self.plan);
            live(self, registry, log, &mut owner).await
        })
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
    /// The cache cannot start.
    #[error(transparent)]
    Cache(#[from] ProxyError),
    /// The certificate of its HTTP server.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// Secrets would cross the network as plain text.
    #[error(
        "other machines can reach the HTTP API at {0} without TLS: set `cert` and `key` in `[api]`, or `plain = true` if \
         a proxy or the network encrypts the traffic. `seedbed up` makes certificates if it starts the whole cluster; its keys \
         are `api_cert`, `api_key` and `api_plain`"
    )]
    Unencrypted(Address),
    /// Nobody could use its API.
    #[error(
        "the HTTP API needs a token: write one with `(umask 077; openssl rand -hex 32 > token)` in the folder of the node, and \
         add `token = \"token\"` to `[api]` in its file"
    )]
    NoToken,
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
    pub(crate) fn is_temporary(&self) -> bool {
        let is_full = |error: &io::Error| {
            matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
        };
        match self {
            Self::Listen { .. }
            | Self::Reconfigured
            | Self::Cache(ProxyError::Listen(_))
            | Self::Http(HttpServerError::Listen { .. })
            | Self::Store(StoreError::Full | StoreError::InUse { .. }) => true,
            Self::Failed { error, .. } | Self::Store(StoreError::Failed { error, .. }) => is_full(error),
            _ => false,
        }
    }

    /// Whether it lived, and ended otherwise than it should: what it was given could be used.
    #[must_use]
    pub(crate) const fn is_end_of_life(&self) -> bool {
        matches!(self, Self::Life(ended) if !matches!(ended, ExitReason::Undecodable { .. }))
    }
}

/// The version of what the services of a cloud share.
const CLOUD_VERSION: u16 = 1;
/// The longest file of events; there may be two.
const EVENTS_FILE_MAX: u64 = 16 << 20;

/// Runs one life of a node. It leaves tasks behind, so each life needs a runtime of its own.
pub(super) async fn live(
    node: NodeRunner,
    registry: Option<&Registry>,
    log: Log,
    owner: &mut dyn Owner,
) -> Result<(), ServeError> {
    let plan = node.plan.clone();
    require_files_for_members(plan.file.member.len())
        .map_err(|error| ServeError::System(error.to_string()))?;
    if plan.is_cloud()
        && let Some(advice) = missing_certificate(&plan.file, &plan.home)
    {
        return Err(ServeError::System(advice));
    }
    // Before anything is written, also for another service.
    let data = plan.path(&plan.file.data);
    node.services.iter().try_for_each(|runner| runner.check_policies(&data)).map_err(ServeError::System)?;
    let on_old_copy = tokio::select! {
        biased;
        checked = returning::check(&plan, &log) => checked?,
        () = owner.stop_requested() => return Ok(()),
    };
    let Running { lives, servers, multiplexer, bulk_runtime: _bulk_runtime, mut proxies, roster_service } =
        start(node, on_old_copy, &log, owner).await?;
    let mut is_reconfigured = false;
    let mut outdated = None;
    let ended = tokio::select! {
        ended = lives.ended() => ended,
        never = end_work_if_retired(&lives.site, &mut proxies) => match never {},
        member = roster_service.until_refused_as_duplicate() => {
            outdated = Some(duplicate::refused_by(member));
            lives.stop().await
        }
        () = roster_service.until_outdated() => {
            outdated = Some(returning::note_outdated(&plan, &log));
            lives.stop().await
        }
        () = reconfigured(plan.clone(), roster_service.clone(), registry, log.clone()) => {
            owner.restarting();
            tokio::select! {
                ended = lives.stop() => {
                    is_reconfigured = true;
                    ended
                }
                // Then the node does not start again.
                () = owner.stop_requested() => lives.stop().await,
            }
        }
        () = owner.stop_requested() => {
            log.info("stopping");
            tokio::select! {
                ended = lives.stop() => ended,
                () = owner.stop_requested() => {
                    log.warn("stopping at once, after a second signal");
                    lives.handles().for_each(|life| life.kill());
                    lives.ended().await
                }
            }
        }
    };
    if let Some(multiplexer) = multiplexer.filter(|_| matches!(ended, ExitReason::Stopped)) {
        multiplexer.close().await;
    }
    servers.close().await;
    if let Some(error) = outdated {
        return Err(error);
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

/// Raises the limit on open files, and checks that it lets a node reach all members of its cluster.
pub(crate) fn require_files_for_members(members: usize) -> io::Result<()> {
    /// A connection for each lane, and one to exchange rosters.
    const PER_MEMBER: u64 = 3;
    /// For stores, listeners and runtimes.
    const OWN: u64 = 32;
    require_open_files(OWN + PER_MEMBER * members as u64, &format!("a node in a cluster of {members}"))
}

/// A retired node of a cloud serves no data, not even from its cache. Others will run its tasks again.
async fn end_work_if_retired(site: &Site, proxies: &mut Vec<Proxy>) -> Infallible {
    let mut changes = site.roster_service.roster().changes();
    loop {
        if is_retired(&site.plan, &site.roster_service) {
            proxies.clear();
            drain(site).await;
        }
        changes.next().await;
    }
}

fn is_retired(plan: &NodePlan, roster_service: &RosterService) -> bool {
    plan.is_cloud() && roster_service.refusal().is_some()
}

/// A node that lives.
struct Running {
    proxies: Vec<Proxy>,
    lives: Lives,
    servers: api::Servers,
    multiplexer: Option<Multiplexer>,
    /// Carries the bulk lanes as long as it is held.
    bulk_runtime: BulkRuntime,
    roster_service: RosterService,
}

/// The lives of a node's protocols.
struct Lives {
    site: Site,
}

impl Lives {
    fn handles(&self) -> impl Iterator<Item = LifeHandle> {
        self.site.services().into_iter().map(|(_, service)| service.life.clone())
    }

    /// Waits until all have ended. Returns the first reason that is not a graceful stop.
    async fn ended(&self) -> ExitReason {
        let mut reason = ExitReason::Stopped;
        for life in self.handles() {
            let ended = life.ended().await;
            if matches!(reason, ExitReason::Stopped) {
                reason = ended;
            }
        }
        reason
    }

    async fn stop(&self) -> ExitReason {
        // First, because the worker needs its connections to tell the hub.
        drain(&self.site).await;
        for life in self.handles() {
            tokio::spawn(async move { life.stop().await });
        }
        self.ended().await
    }
}

/// What a node has on its disk.
struct Data {
    path: PathBuf,
    format: DataFormat,
    files: KeyFiles,
    /// The key that is to replace that of the node, if that was begun.
    next_key: Option<SecretKey>,
    roster_service: RosterService,
    services: Vec<Opened>,
}

impl Data {
    /// Opens it, and checks that this node can use it.
    fn open(plan: &NodePlan, versions: (u16, u16), services: Vec<Runner>) -> Result<Self, ServeError> {
        extension_of(plan).map_or(Ok(()), |extension| extension.check(plan)).map_err(ServeError::System)?;
        let files = KeyFiles::at(plan.path(&plan.file.key));
        let path = plan.path(&plan.file.data);
        make_secrets_folder(plan, &path)?;
        let mut format = DataFormat::check(&path, &plan.file.protocol, versions)?;
        let epochs = Epochs::check(&path, &plan.file)?;
        let (roster_service, next_key) = roster_service(plan, &files, &path)?;
        let services = services.into_iter().map(|runner| runner.open(path.clone(), epochs.is_known()));
        let mut services: Vec<Opened> = services.collect::<Result<_, _>>()?;
        plan.scenario.iter().try_for_each(|life| services[0].prepare_for(life))?;
        epochs.remember()?;
        // So a release without policies refuses a cloud's folder before it opens any of its services.
        format.policies.0 = services.iter().flat_map(|service| service.policies().0.clone()).collect();
        format.save()?;
        Ok(Self { path, format, files, next_key, roster_service, services })
    }

    fn events(&self) -> Result<EventLog, ServeError> {
        let path = self.path.join("events.jsonl");
        open_spooled_events(&path, EVENTS_FILE_MAX).map_err(|error| ServeError::Failed { path, error })
    }
}

/// Makes a folder for its owner alone, and syncs the one above it: a power cut must not take it away with its store.
/// Makes the folder for a node's data or recordings, and keeps it out of git.
pub(super) fn make_secrets_folder(plan: &NodePlan, path: &Path) -> Result<(), ServeError> {
    // The recording of a scenario's node goes into the results, and its secrets end with the run.
    if plan.scenario.is_some() {
        return make_folder(path);
    }
    super::private_files::create_secrets_folder_of(&plan.home, path).map_err(|error| match error {
        super::HomeError::Failed { path, error } => ServeError::Failed { path, error },
        other => ServeError::System(other.to_string()),
    })
}

pub(super) fn make_folder(path: &Path) -> Result<(), ServeError> {
    create_folder(path).map_err(|error| ServeError::Failed { path: path.into(), error })
}

/// The connections of a node to its peers.
struct Connections {
    link: StreamLink,
    lanes: Lanes,
    acceptor: PeerAcceptor,
    /// Where the HTTP requests of other members go, once it is set.
    api_for_members: Arc<OnceLock<Inside>>,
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
            life: data.services[0].life(),
            // Nodes of different epochs count different voters: they must not talk.
            cluster: format!("{} (epoch {})", *file.cluster, file.epoch),
            protocol: protocol_in_hello(&file.protocol, &data.format.policies),
            version: newest,
            // Members write kinds of this version already.
            oldest: data.format.agreed,
            limits: file.limits.clone(),
            bulk_runtime: bulk_runtime.handle(),
        };
        let tls = Tls::new(listener, roster_service.key(), roster_service.roster().clone());
        let tls = tls.map_err(|error| ServeError::System(error.to_string()))?;
        let api_for_members = Arc::default();
        let refusals = Refusals::new(roster_service.roster().clone(), log.clone());
        let others =
            membership(roster_service.clone(), Arc::clone(&api_for_members), refusals.clone(), log.clone());
        let tls = tls.with_others(others);
        let (lanes, acceptor) = (Lanes::default(), tls.acceptor());
        if plan.is_cloud() || returning::is_founder(plan) {
            acceptor.accept_introductions();
        }
        let events = LinkLog::new(log.clone(), lanes.clone(), roster_service.clone(), refusals);
        let services = data.services.iter().filter(|_| plan.is_cloud()).map(Opened::versions).collect();
        let on_duplicate = duplicate::logger(log.clone());
        let link = start_member_link(config, services, tls, Arc::new(events), roster_service, on_duplicate);
        // At once: a member that connects before the link knows it would be refused as a stranger.
        follow_roster(roster_service, &link.peers());
        Ok(Self { link, lanes, acceptor, api_for_members, bulk_runtime })
    }
}

/// Puts a node together, from its key to its HTTP server.
async fn start(
    node: NodeRunner,
    on_old_copy: OnOldCopy,
    log: &Log,
    owner: &mut dyn Owner,
) -> Result<Running, ServeError> {
    let NodeRunner { mut services, operations, views, ref plan } = node;
    let file = &plan.file;
    services.iter_mut().try_for_each(|runner| runner.take_first_version(plan))?;
    let versions = if plan.is_cloud() { (CLOUD_VERSION, CLOUD_VERSION) } else { services[0].versions };
    let hooks = services.iter().find_map(|runner| runner.hooks);
    let data = Data::open(plan, versions, services)?;
    owner.opened(&plan.path(""));
    if plan.alone {
        log.warn(
            "--alone: if this node has lost its data, it continues without the members that do not answer. Acknowledged \
             writes that only they hold are then lost. Leave the option out at the next start",
        );
    }
    if on_old_copy == OnOldCopy::Stop {
        data.roster_service.detect_old_copy();
    }
    if plan.is_cloud() {
        // Before this node listens, so that nodes which start together do not wait for each other.
        data.roster_service.exchange_with_all().await;
    }
    if let Some(member) = data.roster_service.refused_as_duplicate() {
        return Err(duplicate::refused_by(member));
    }
    if data.roster_service.is_outdated() {
        return Err(returning::note_outdated(plan, log));
    }
    let settings = api::settings(plan).await?;
    let listener = listen(&file.listen).await?;
    if let Some(hooks) = hooks {
        // This late, because a start that fails must not forget how the last life has ended. No peer waits for this node yet.
        let grace = plan.programs.as_ref().map(|programs| programs.list.longest_grace());
        (hooks.recover)(&folder_of_runs(plan), grace.unwrap_or_default(), &|line| log.info(line));
    }
    let Connections { link, lanes, acceptor, api_for_members, bulk_runtime } =
        Connections::start(plan, &data, listener, versions.1, log)?;
    let events = data.events()?;
    let Data { files, next_key, roster_service, services, .. } = data;
    let number = services[0].life();
    let keys = Box::new(Keyring::new(files, roster_service.clone(), acceptor, log.clone(), next_key));
    let cuts = plan.scenario.as_ref().map(ScenarioLife::cuts).or_else(|| file.faults.then(Cuts::default));
    let (peers, counters) = (link.peers(), link.counters());
    let shared = Shared { plan, log, roster_service: &roster_service, events, lanes, peers, counters, cuts };
    let link: Box<dyn Link> = match (shared.cuts.clone(), &plan.scenario) {
        (None, _) => Box::new(link),
        (Some(cuts), None) => Box::new(FaultyLink::with_cuts(link, cuts)),
        (Some(cuts), Some(life)) => life.meet_peers(link, cuts).await,
    };
    let (mut hosted, multiplexer) = start_services(services, link, &shared)?;
    let token = settings.as_ref().and_then(|settings| settings.token.clone());
    let mut proxies = Vec::new();
    if !is_retired(plan, &roster_service) {
        for operations in &operations {
            proxies.extend(operations.start_proxy(&hosted, token.clone())?);
        }
    }
    for Proxy { name, address, .. } in &proxies {
        log.info(format_args!("the {name} is at http://{address}"));
    }
    let hosts = match plan.is_cloud() {
        true => Hosts::Cloud(Arc::new(Cloud {
            services: file.service.keys().cloned().zip(hosted).collect(),
            keys,
        })),
        false => Hosts::Single(Arc::new(HostedNode { keys: Some(keys), ..hosted.remove(0) })),
    };
    let site = Site {
        plan: Arc::new(plan.clone()),
        roster_service: roster_service.clone(),
        hosts,
        log: log.clone(),
        hooks,
    };
    let lives = Lives { site: site.clone() };
    let monitor = Monitor::new(site.clone(), shared.peers.clone(), &operations);
    tokio::spawn(monitor.map_err(|error| ServeError::System(error.to_string()))?.run());
    let roster = roster_service.clone();
    tokio::spawn(duplicate::log_earlier_copy(roster.clone(), log.clone()));
    tokio::spawn(log_refusal(roster.clone(), log.clone()));
    tokio::spawn(async move { roster.spread().await });
    if let Some(certificate) = settings.as_ref().and_then(|settings| settings.certificate.clone()) {
        tokio::spawn(api::renew(certificate, log.clone()));
    }
    let servers = match api::Servers::start(settings, &site, &views, &operations).await {
        Ok(servers) => servers,
        Err(error) => {
            // This closes the stores, so that the same process can try again.
            lives.stop().await;
            return Err(error);
        }
    };
    // Only a cloud trusts every member.
    if let Some(inside) = servers.api.as_ref().and_then(HttpServer::inside).filter(|_| plan.is_cloud()) {
        api_for_members.get_or_init(|| inside.clone());
    }
    let api = servers.api.as_ref().map(HttpServer::address);
    tokio::spawn(tell_summary(site.node(), shared.peers, api));
    if let Some(note) = seedbed_framework::commands::unoptimised::note_for_nodes() {
        log.info(format_args!("{note}"));
    }
    log.info(format_args!(
        "n{} of {} runs {}, epoch {}, life {}; it listens on {}{}",
        *file.node,
        *file.cluster,
        *file.protocol,
        file.epoch,
        number.0,
        file.listen,
        api.map_or_else(String::new, |api| format!(", its HTTP API is {}://{api}", file.api.scheme())),
    ));
    owner.started(&site, api);
    Ok(Running { proxies, lives, servers, multiplexer, bulk_runtime, roster_service })
}

/// Starts a single protocol on the link itself, or the services of a cloud on a share of it each.
fn start_services(
    services: Vec<Opened>,
    link: Box<dyn Link>,
    shared: &Shared<'_>,
) -> Result<(Vec<HostedNode>, Option<Multiplexer>), ServeError> {
    let (multiplexer, links) = if shared.plan.is_cloud() {
        let numbers: Vec<u16> = services.iter().map(|service| service.versions().protocol).collect();
        let (multiplexer, links) = Multiplexer::start(link, &numbers);
        (Some(multiplexer), links)
    } else {
        (None, vec![link])
    };
    let started = services
        .into_iter()
        .zip(links)
        .enumerate()
        .map(|(nth, (service, link))| service.start(link, nth == 0, shared));
    Ok((started.collect::<Result<_, _>>()?, multiplexer))
}

/// Who belongs: as the file has it, and as was heard since; and the key that is to replace the node's, if
/// that was begun. The key must be one of this node's own.
pub(super) fn roster_service(
    plan: &NodePlan,
    files: &KeyFiles,
    data: &Path,
) -> Result<(RosterService, Option<SecretKey>), ServeError> {
    let key = files.load()?;
    let members = plan.members();
    let mine = members.iter().find(|member| member.node.0 == *plan.file.node);
    let is_mine = mine.is_some_and(|mine| mine.keys.iter().any(|validity| validity.key == key.public()));
    let roster_service = returning::open_own_roster(plan, key.clone(), data)?;
    if plan.is_cloud() {
        roster_service.trust_every_member();
        roster_service.follow_addresses(AddressBook::open(data)?);
    } else {
        roster_service.follow_joined_addresses(AddressBook::open(data)?);
    }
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

pub(super) async fn listen(address: &Address) -> Result<TcpListener, ServeError> {
    let listener = TcpListener::bind(address.to_string()).await;
    listener.map_err(|error| ServeError::Listen { address: address.clone(), error })
}

//! One protocol of a node, from its store to its host. A node has one, or one for each service of a cloud.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use seedbed_contract::policy::Policies;
use seedbed_contract::{Life, Members, NodeId, Occasion, Restore, Subject, Tag};
use seedbed_transport::Limits;
use seedbed_transport::host::{self, ExitReason, JobRunner, LifeHandle, Setup};
use seedbed_transport::http::events::{EventLog, Observer};
use seedbed_transport::http::hosted_node::scenario_api;
use seedbed_transport::http::{self, HostedNode, Lanes, Resources, TypedApi, typed_api};
use seedbed_transport::identity::RosterService;
use seedbed_transport::link::fault_injection::Cuts;
use seedbed_transport::link::{Counters, Link, Peers, ServiceVersions};
use seedbed_transport::recording::bound::bounded_recorder;
use seedbed_transport::recording::{About, Meter, Recorder};
use seedbed_transport::store::OpenedStore;
use seedbed_transport::store::log::{Log as StoreLog, Options};
use seedbed_transport::store::pack::{self, Pack};

use super::background::{Revoked, follow, log_damage, log_lines, log_readiness, members_of, upgrade};
use super::first_versions::first_version;
use super::format::{DataFormat, FormatError};
use super::log::Log;
use super::policies::AgreedPolicies;
use super::programs::{JobNeeds, LifeHooks};
use super::scenario_node::ScenarioLife;
use super::{NodePlan, ServeError, flaws, service};

/// A protocol that is ready to run.
pub(super) struct Runner {
    /// The name of its service, in a cloud.
    name: Option<String>,
    begin: Begin,
    /// The oldest and the newest version of the protocol that it reads.
    pub(super) versions: (u16, u16),
    pub(super) has_short_steps: bool,
    packs_blobs: bool,
    /// Encodes [`Protocol::start_record`](seedbed_contract::Protocol::start_record).
    start_record: fn(Occasion) -> Option<Vec<u8>>,
    about: About,
    /// The deliberate bugs in its parameters.
    pub(super) flaws: Option<String>,
    /// What the protocol has against its configuration.
    warning: Option<&'static str>,
    pub(super) revoked: Revoked,
    policies: AgreedPolicies,
    /// What its programs need of the limits for jobs.
    pub(super) job_needs: JobNeeds,
    pub(super) hooks: Option<LifeHooks>,
}

/// Begins a life. This alone depends on the protocol's types; all else in this file is compiled once for all
/// protocols.
type Begin = Box<dyn FnOnce(Foundation) -> (LifeHandle, Box<dyn TypedApi>) + Send>;

/// The parts that a life needs.
struct Foundation {
    me: NodeId,
    /// None if the node runs for a scenario.
    members: Option<Members>,
    limits: Limits,
    link: Box<dyn Link>,
    opened: OpenedStore<StoreLog>,
    observer: Observer,
    recorder: Option<Recorder>,
    version: u16,
    log: Log,
}

/// A protocol with its store.
pub(super) struct Opened {
    runner: Runner,
    path: PathBuf,
    format: DataFormat,
    store: OpenedStore<StoreLog>,
    /// The latest restore of that store.
    restore: Option<Restore>,
    /// Segments of chunks that the disk could not read.
    unreadable: Vec<PathBuf>,
}

/// What all protocols of a node share.
pub(super) struct Shared<'a> {
    pub(super) plan: &'a NodePlan,
    pub(super) log: &'a Log,
    pub(super) roster_service: &'a RosterService,
    pub(super) events: EventLog,
    pub(super) lanes: Lanes,
    pub(super) peers: Peers,
    pub(super) counters: Arc<Counters>,
    pub(super) cuts: Option<Cuts>,
}

impl Runner {
    pub(super) fn new<P: Subject>(
        config: Arc<P::Config>,
        policies: Policies,
        about: About,
        resources: Option<Resources<P>>,
        services: JobRunner<P>,
    ) -> Self {
        let agreed = AgreedPolicies::of(&policies, &P::decisions());
        let warning = (P::declarations().warning_for_operator)(&config);
        let begin = move |foundation| {
            let Foundation { me, members, limits, link, opened, observer, recorder, version, log } =
                foundation;
            let setup = Setup::new(me, config);
            let is_of_scenario = members.is_none();
            let setup = Setup { members, limits, services, version, policies, ..setup };
            let handle = host::start(setup, link, opened, (observer, recorder));
            if let Some(lines) = P::declarations().log_lines {
                tokio::spawn(log_lines(handle.clone(), lines, log));
            }
            (
                handle.life().clone(),
                if is_of_scenario { scenario_api(handle) } else { typed_api(handle, resources) },
            )
        };
        Self {
            name: None,
            begin: Box::new(begin),
            versions: (P::OLDEST, P::VERSION),
            has_short_steps: P::HAS_SHORT_STEPS,
            packs_blobs: P::PACKS_BLOBS,
            start_record: host::encoded_start_record::<P>,
            about,
            flaws: None,
            warning,
            revoked: Revoked::Stay,
            policies: agreed,
            job_needs: JobNeeds::default(),
            hooks: None,
        }
    }

    /// The same as a service of a cloud.
    pub(super) fn named(self, name: &str, protocol: &str) -> Self {
        Self { name: Some(name.into()), about: About { protocol: protocol.into(), ..self.about }, ..self }
    }

    /// Checks that its part of the node's data was written with its policies.
    pub(super) fn check_policies(&self, data: &Path) -> Result<(), String> {
        self.policies.check(&self.folder_in(data), &self.about.protocol)
    }

    fn folder_in(&self, data: &Path) -> PathBuf {
        self.name.as_ref().map_or_else(|| data.to_owned(), |name| service::folder(data, name))
    }

    /// Lets a node without data begin with the version of its cluster's founding. Data say themselves what all members read.
    pub(super) fn take_first_version(&mut self, plan: &NodePlan) -> Result<(), FormatError> {
        if DataFormat::is_in(&self.folder_in(&plan.path(&plan.file.data))) {
            return Ok(());
        }
        let (oldest, newest) = self.versions;
        match first_version(&plan.home, &self.about.protocol)? {
            Some(first) if first > newest => return Err(FormatError::Later(plan.path("."))),
            Some(first) => self.versions = (oldest.max(first), newest),
            None => {}
        }
        Ok(())
    }

    /// Opens its store in the data of the node. One that has run before must find it.
    pub(super) fn open(self, mut path: PathBuf, mut has_run: bool) -> Result<Opened, ServeError> {
        // Beside the folder of a service, which may be a disk that is not mounted.
        let marker = self.name.as_ref().map(|name| service::folder(&path, name).with_extension("created"));
        if let Some(name) = &self.name {
            path = service::folder(&path, name);
            has_run = DataFormat::is_in(&path) || marker.as_ref().is_some_and(|marker| marker.exists());
            path.parent().into_iter().chain([&*path]).try_for_each(super::serve::make_folder)?;
        }
        let mut format = DataFormat::check(&path, &self.about.protocol, self.versions)?;
        format.policies = self.policies.clone();
        let mut store =
            StoreLog::open(&path.join("store"), Options { create: !has_run, ..Options::default() })?;
        let mut unreadable = Vec::new();
        if self.packs_blobs {
            let pack = Pack::open(&path.join(pack::FOLDER))?;
            unreadable = pack.unreadable();
            store.store.set_pack(pack);
        }
        format.save()?;
        if let Some(path) = marker {
            std::fs::write(&path, "").map_err(|error| ServeError::Failed { path, error })?;
        }
        let restore = super::restored::read(&path)
            .map_err(|error| ServeError::Failed { path: path.join(super::restored::NAME), error })?;
        Ok(Opened { runner: self, path, format, store, restore, unreadable })
    }
}

impl Opened {
    pub(super) const fn life(&self) -> Life {
        self.store.life
    }

    pub(super) fn prepare_for(&mut self, life: &ScenarioLife) -> Result<(), ServeError> {
        self.format.agreed = self.runner.versions.1;
        Ok(life.prepare(&mut self.store)?)
    }

    pub(super) const fn policies(&self) -> &AgreedPolicies {
        &self.runner.policies
    }

    pub(super) fn versions(&self) -> ServiceVersions {
        let Runner { name, about, versions, .. } = &self.runner;
        let protocol = name.as_ref().map_or(0, |name| service::number(name, &about.protocol));
        ServiceVersions { protocol, oldest: self.format.agreed, newest: versions.1 }
    }

    fn warn_of_unreadable(&self, log: &Log) {
        for path in &self.unreadable {
            log.warn(format_args!(
                "the disk could not read {}, so the node runs without its chunks: remove the file once `seedbed files health` succeeds",
                path.display()
            ));
        }
    }

    /// Lets the protocol know of a restore, of the option `--alone`, and that only a scenario vouches for an empty disk.
    fn tell_occasion(&mut self, plan: &NodePlan) {
        let occasion =
            Occasion { restore: self.restore, is_alone: plan.alone, may_be_erased: plan.scenario.is_none() };
        if occasion != Occasion::default() {
            self.store.log.extend((self.runner.start_record)(occasion).map(|record| (Tag(0), record)));
        }
    }

    /// Starts its host, and the tasks beside it, which end with the runtime.
    pub(super) fn start(
        mut self,
        link: Box<dyn Link>,
        is_first: bool,
        shared: &Shared<'_>,
    ) -> Result<HostedNode, ServeError> {
        self.tell_occasion(shared.plan);
        let versions = self.versions();
        self.warn_of_unreadable(shared.log);
        let Self {
            runner:
                Runner {
                    name,
                    begin,
                    has_short_steps,
                    packs_blobs,
                    about,
                    flaws,
                    warning,
                    revoked,
                    job_needs,
                    ..
                },
            path,
            format,
            store,
            ..
        } = self;
        let Shared { plan, roster_service, peers, .. } = shared;
        let (file, me) = (&plan.file, NodeId(*plan.file.node));
        let names = http::About {
            node: me,
            name: file.name.clone().unwrap_or_else(|| me.to_string()),
            cluster: file.cluster.value.clone(),
            protocol: about.protocol.clone(),
        };
        let log = name.as_ref().map_or_else(|| shared.log.clone(), |name| shared.log.of(name));
        let (mut observer, observed) = Observer::new(shared.events.clone());
        if let Some(warning) = warning {
            log.warn(warning);
        }
        if let Some(planted) = flaws {
            log.warn(flaws::warning(&planted));
            observer = observer.with_fact(flaws::FLAW, planted);
        }
        let foundation = Foundation {
            me,
            members: plan.scenario.is_none().then(|| members_of(roster_service, revoked)),
            limits: Limits {
                jobs_max: file.limits.jobs_max.max(job_needs.running),
                job: file.limits.job.max(job_needs.time),
                ..file.limits.clone()
            },
            link,
            recorder: recorder(plan, name.as_deref(), store.life, about, &log)?,
            opened: store,
            observer: observer.of_service(name.clone(), is_first),
            version: format.agreed,
            log: log.clone(),
        };
        let (life, api) = match &name {
            Some(name) if !has_short_steps => on_own_thread(name, begin, foundation)
                .map_err(|error| ServeError::System(error.to_string()))?,
            _ => begin(foundation),
        };
        if plan.scenario.is_none() {
            tokio::spawn(follow((*roster_service).clone(), peers.clone(), life.clone(), revoked));
            tokio::spawn(upgrade(
                (*roster_service).clone(),
                peers.clone(),
                life.clone(),
                (format, versions),
                log.clone(),
            ));
        }
        tokio::spawn(log_readiness(observed.unready(), log.clone()));
        if packs_blobs {
            tokio::spawn(log_damage(observed.clone(), log.clone()));
        }
        if name.is_some() {
            tokio::spawn(log_failure(life.clone(), log));
        }
        Ok(HostedNode {
            about: names,
            life,
            api,
            observed,
            events: shared.events.clone(),
            lanes: shared.lanes.clone(),
            counters: Some(Arc::clone(&shared.counters)),
            cuts: shared.cuts.clone(),
            keys: None,
            data: Some(path),
            peers: Some(peers.clone()),
        })
    }
}

/// Begins a life on a thread that ends with it, so that its long steps delay no heartbeat of another service.
fn on_own_thread(
    name: &str,
    begin: Begin,
    foundation: Foundation,
) -> std::io::Result<(LifeHandle, Box<dyn TypedApi>)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    let entered = runtime.enter();
    let (life, api) = begin(foundation);
    drop(entered);
    let awaited = life.clone();
    std::thread::Builder::new().name(name.into()).spawn(move || runtime.block_on(awaited.ended()))?;
    Ok((life, api))
}

async fn log_failure(life: LifeHandle, log: Log) {
    match life.ended().await {
        ExitReason::Stopped | ExitReason::Killed => {}
        ended => log.error(format_args!("the service is down until the node starts again: {ended}")),
    }
}

fn recorder(
    plan: &NodePlan,
    service: Option<&str>,
    life: Life,
    about: About,
    log: &Log,
) -> Result<Option<Recorder>, ServeError> {
    let folder = plan.record.clone().or_else(|| plan.file.record.as_ref().map(|dir| plan.path(dir)));
    let Some(mut path) = folder else { return Ok(None) };
    super::serve::make_secrets_folder(plan, &path)?;
    path.extend(service);
    let node = NodeId(*plan.file.node);
    let services = plan.file.service.len().max(1) as u64;
    let recorder = match plan.file.record_max {
        Some(bytes) => bounded_recorder(&path, node, life, about, bytes.0 / services),
        None => Recorder::create(&path, node, life, about),
    };
    let recorder = recorder.map_err(|error| ServeError::Failed { path, error })?;
    tokio::spawn(watch_recording(recorder.meter(), log.clone(), plan.scenario.is_some()));
    Ok(Some(recorder))
}

/// Logs the end of a recording. If it `is_needed`, the process ends with it.
async fn watch_recording(meter: Meter, log: Log, is_needed: bool) {
    const POLL: Duration = Duration::from_millis(250);
    loop {
        if let Some(reason) = meter.error() {
            if is_needed {
                eprintln!("cannot record: {reason}");
                std::process::exit(2);
            }
            return log.warn(format_args!("the recording has ended until the node starts again: {reason}"));
        }
        tokio::time::sleep(POLL).await;
    }
}

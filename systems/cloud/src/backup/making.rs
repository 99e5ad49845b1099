//! A node makes a backup.
//!
//! It first asks the catalogue to free no chunk. Then it clones the state of each log, which is cheap because a clone shares what
//! does not change. So each service is as of one moment, and the chunks of that moment stay until the backup has read them.

use std::collections::{BTreeSet, VecDeque};
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::http::{Extensions, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use futures_util::future::join_all;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_contract::Blob;
use seedbed_core_elections::raft::Position;
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_core_files::{self as files, Catalogue, Command, Files, Location, Reply};
use seedbed_core_log::{EmbedsLog, Snapshot};
use seedbed_runtime::http::{ApiState, AuditRecord, Caller, FromMember, HostedNode, Problem, rest};
use seedbed_runtime::store::log as store;
use seedbed_system_log::voters::path_of;
use serde::Deserialize;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::archive::Writer;
use super::{About, BACKUP, CHUNKS, CLUSTER_KEY, FORMAT, MODULES, PAGES, Part, SETTINGS, STORE};
use crate::files::{AUDIT, AUTHORITY, DOCUMENTS, parameter, service_with, set_parameter};
use crate::logs::{Pages, log_of};
use crate::node::members::check_versions;
use crate::node::peers::PATIENCE;
use crate::node::{CloudNode, failed, unavailable};

/// The catalogue frees nothing for so long after each renewal, and the time between two renewals.
const HOLD: seedbed_contract::Duration = seedbed_contract::Duration::from_secs(30);
const RENEW_EVERY: Duration = Duration::from_secs(3);
/// The time in which this node must have caught up with a leader, and the time between two looks.
const CATCHING_UP: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(20);
/// The chunks that are read ahead, and how often the node tries each.
const READ_AHEAD: usize = 4;
const ATTEMPTS: usize = 2;
/// The pieces of the stream that wait for the client, and their length.
const PIECES: usize = 8;
const PIECE: usize = 256 << 10;

/// All that a backup has settled before its first byte.
struct Plan {
    node: Arc<CloudNode>,
    about: About,
    logs: Vec<(String, Pages)>,
    catalogue: Option<(ApiState<Files>, Snapshot<Catalogue>)>,
    /// The task that renews the hold. It ends with this.
    holding: JoinSet<()>,
}

pub(crate) async fn serve(
    State(node): State<Arc<CloudNode>>,
    caller: Caller,
    extensions: Extensions,
    RawQuery(query): RawQuery,
) -> Result<Response, Problem> {
    let asked = rest::pairs(query.as_deref(), &["cluster_key"])?.pop();
    let with_key = asked.map_or(Ok(false), |(name, value)| rest::flag(&name, &value))?;
    if with_key && caller.user().is_some() {
        return Err(Problem::new(StatusCode::FORBIDDEN, "a backup with the cluster key needs the API token"));
    }
    let target = format!("{BACKUP}?cluster_key={with_key}");
    // A member has chosen this node already, and has recorded the request.
    if extensions.get::<FromMember>().is_some() {
        return stream(node, with_key).await;
    }
    let overview = node.overview().await;
    check_versions(&overview)?;
    let voters = overview
        .nodes
        .iter()
        .filter(|it| overview.services.iter().all(|service| service.working.contains(&it.node)));
    let voter = voters.filter(|it| it.up).max_by_key(|it| (it.unready.is_none(), it.node == node.me()));
    let voter = voter.ok_or_else(|| {
        unavailable("no node that votes in all services answers: see `seedbed cloud status`")
    })?;
    let response = node.send(voter.node, Method::POST, &target, None).await?;
    if response.status().is_success() {
        let user = caller.user().map(|user| user.name.clone());
        node.record(AuditRecord {
            user,
            action: format!("POST {target}"),
            detail: String::new(),
            status: StatusCode::OK,
        });
    }
    let (mut head, body) = response.into_parts();
    // These were about the connection between the two nodes.
    for name in ["connection", "transfer-encoding"] {
        head.headers.remove(name);
    }
    Ok(Response::from_parts(head, body))
}

async fn stream(node: Arc<CloudNode>, with_key: bool) -> Result<Response, Problem> {
    // The backup before this one may have just lost its client.
    let turn = tokio::time::timeout(Duration::from_secs(2), Arc::clone(&node.backup_turn).lock_owned()).await;
    let turn = turn.map_err(|_| {
        Problem::new(StatusCode::CONFLICT, "this node makes another backup: wait for its end")
    })?;
    let plan = Plan::make(node, with_key).await?;
    let (sender, mut receiver) = mpsc::channel(PIECES);
    let runtime = Handle::current();
    // A thread of its own, because the node would wait for a blocking task of its runtime before it stops.
    let thread = std::thread::Builder::new().name("backup".into()).spawn(move || {
        let site = plan.node.site.clone();
        if let Err(error) = plan.write(BufWriter::with_capacity(PIECE, Pieces(sender.clone())), &runtime) {
            site.warn(&format!("a backup has broken off: {error}"));
            let _ = sender.blocking_send(Err(error));
        }
        drop(turn);
    });
    thread.map_err(failed)?;
    let body = Body::from_stream(futures_util::stream::poll_fn(move |cx| receiver.poll_recv(cx)));
    Ok(([("content-type", "application/x-tar")], body).into_response())
}

/// The way to the client. It blocks while the client is behind.
struct Pieces(mpsc::Sender<io::Result<Bytes>>);

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let piece = &bytes[..bytes.len().min(PIECE)];
        self.0
            .blocking_send(Ok(Bytes::copy_from_slice(piece)))
            .map_err(|_| io::Error::other("the client has left"))?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// How far the leader of a log has committed.
#[derive(Deserialize)]
struct Committed {
    term: u64,
    committed: u64,
}

impl Plan {
    async fn make(node: Arc<CloudNode>, with_key: bool) -> Result<Self, Problem> {
        let needs_cluster_key = node.site.service_with(files::NAME).is_some();
        let about = About {
            format: FORMAT,
            cluster: node.site.plan.file.cluster.value.clone(),
            made: humantime::format_rfc3339_seconds(SystemTime::now()).to_string(),
            version: env!("CARGO_PKG_VERSION").into(),
            has_cluster_key: with_key && needs_cluster_key,
            needs_cluster_key,
            services: Vec::new(),
            warnings: Vec::new(),
            notes: Vec::new(),
        };
        let mut plan = Self {
            node: Arc::clone(&node),
            about,
            logs: Vec::new(),
            catalogue: None,
            holding: JoinSet::new(),
        };
        let lacks = async |peer| (!node.await_documents(peer).await).then_some(peer);
        for peer in join_all(node.connected().into_iter().map(lacks)).await.into_iter().flatten() {
            plan.about
                .warnings
                .push(format!("the latest documents of {} may be missing", node.name_of(peer)));
        }
        if node.site.service_with(DOCUMENTS).is_some() {
            for down in node.overview().await.nodes.iter().filter(|it| !it.up) {
                plan.about.notes.push(format!(
                    "{} is down, so documents that it had not passed on are missing",
                    down.name
                ));
            }
        }
        for (name, service) in node.site.services() {
            let protocol = service.about.protocol.clone();
            let at = plan.add_log(name, service).await?;
            match at.is_some() || protocol == DOCUMENTS {
                true => plan.about.services.push(Part { name: name.into(), protocol, at }),
                false => plan
                    .about
                    .warnings
                    .push(format!("it lacks the service `{name}`, whose protocol is not built in")),
            }
        }
        // After the state of the tasks, so that each module which they name is there.
        node.gather_modules().await?;
        node.gossip().await;
        Ok(plan)
    }

    /// Takes the state of a service, if it has a log.
    async fn add_log(&mut self, name: &str, service: &HostedNode) -> Result<Option<Position>, Problem> {
        let Some(log) = log_of(&service.about.protocol) else { return Ok(None) };
        let files = service.handle::<Files>();
        if let Some(api) = files.clone().map(ApiState::internal) {
            hold(&api).await?;
            self.holding.spawn(async move {
                loop {
                    tokio::time::sleep(RENEW_EVERY).await;
                    // If the hold ends, a chunk may be missing, and the check of the backup says so.
                    let _ = hold(&api).await;
                }
            });
        }
        let leader: Committed =
            self.node.get(self.node.me(), path_of(&service.about.protocol), PATIENCE).await?;
        let after = Position { term: leader.term, index: leader.committed };
        let pages = match files {
            None => caught_up(name, || log.pages(service, after)).await?,
            Some(files) => {
                let look = move |node: &Files| node.embedded_log()?.snapshot_after(after.term, after.index);
                let snapshot = caught_up(name, || async { files.inspect(look).await? }).await?;
                self.catalogue = Some((ApiState::internal(files), snapshot.clone()));
                snapshot.into()
            }
        };
        let at = pages.at;
        self.logs.push((name.into(), pages));
        Ok(Some(at))
    }

    fn write(mut self, out: impl Write, runtime: &Handle) -> io::Result<()> {
        let mut archive = Writer::begin(out, &self.about)?;
        self.write_settings(&mut archive)?;
        for (name, log) in std::mem::take(&mut self.logs) {
            for (number, page) in log.pages.enumerate() {
                archive.add(&format!("{PAGES}/{name}/{number}"), &page)?;
            }
        }
        self.write_documents(&mut archive)?;
        if let Some(folder) = self.node.module_store() {
            for id in store::blob_ids(&folder).map_err(io::Error::other)? {
                let module = store::read_blob(&folder, id).map_err(io::Error::other)?;
                module.iter().try_for_each(|module| add_blob(&mut archive, MODULES, module))?;
            }
        }
        for (name, length) in self.node.audit.lengths()? {
            archive.copy(
                &format!("{AUDIT}/{name}"),
                length,
                File::open(self.node.audit.folder.join(&name))?,
            )?;
        }
        if let Some((api, snapshot)) = &mut self.catalogue {
            write_chunks(&mut archive, &self.node, api, snapshot.machine(), runtime)?;
        }
        archive.finish()
    }

    fn write_settings(&self, archive: &mut Writer<impl Write>) -> io::Result<()> {
        let plan = &self.node.site.plan;
        let (mut file, keys) =
            (plan.file.clone(), parameter(&plan.file, files::NAME, files::CLUSTER_KEY).unwrap_or_default());
        if let Some(service) = service_with(&mut file.service, files::NAME) {
            set_parameter(service, files::CLUSTER_KEY, None);
        }
        if self.about.has_cluster_key {
            archive.add(CLUSTER_KEY, keys.as_bytes())?;
        }
        let mut settings = Bytes::from(file.document());
        if self.about.needs_cluster_key {
            // They hold the secret from which all user keys follow.
            let mut nonce = [0; ring::aead::NONCE_LEN];
            let key = cipher::cluster_keys(keys)
                .into_iter()
                .next()
                .filter(|_| SystemRandom::new().fill(&mut nonce).is_ok());
            let sealed = key.and_then(|key| cipher::seal(&key, Purpose::Envelope, nonce, settings.into()));
            settings = sealed.ok_or_else(|| io::Error::other("the node cannot encrypt its settings"))?;
        }
        archive.add(SETTINGS, &settings)?;
        match fs::read(plan.path(AUTHORITY)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            sealed => archive.add(AUTHORITY, &sealed?),
        }
    }

    /// The store changes while it is read, so a sound copy of it must be on the disk first.
    fn write_documents(&self, archive: &mut Writer<impl Write>) -> io::Result<()> {
        let Some((name, _)) = self.node.site.service_with(DOCUMENTS) else { return Ok(()) };
        let copy = self.node.data().join("backup.partial");
        if copy.exists() {
            fs::remove_dir_all(&copy)?;
        }
        let copied = store::copy(&self.node.site.plan.service_folder(name).join("store"), &copy)
            .map_err(io::Error::other);
        let written = copied.and_then(|()| add_folder(archive, &format!("{STORE}/{name}"), &copy));
        written.and(fs::remove_dir_all(&copy))
    }
}

async fn hold(api: &ApiState<Files>) -> Result<(), Problem> {
    match api.ask(files::Entry::Hold(HOLD).into()).await? {
        Reply::Refused(error) => Err(seedbed_system_files::rest::problem(error)),
        _ => Ok(()),
    }
}

async fn caught_up<T, F: Future<Output = Option<T>>>(
    service: &str,
    look: impl Fn() -> F,
) -> Result<T, Problem> {
    let began = Instant::now();
    while began.elapsed() < CATCHING_UP {
        match look().await {
            Some(state) => return Ok(state),
            None => tokio::time::sleep(LOOK).await,
        }
    }
    Err(unavailable(format!("this node is behind in `{service}`: try again, or ask another one")))
}

fn add_folder(archive: &mut Writer<impl Write>, name: &str, folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let (name, found) = (format!("{name}/{}", entry.file_name().display()), entry.metadata()?);
        match found.is_dir() {
            true => add_folder(archive, &name, &entry.path())?,
            false => archive.copy(&name, found.len(), File::open(entry.path())?)?,
        }
    }
    Ok(())
}

fn add_blob(archive: &mut Writer<impl Write>, kind: &str, blob: &Blob) -> io::Result<()> {
    archive.add(&format!("{kind}/{}", HEXLOWER.encode(&blob.id().0)), blob.bytes().unwrap_or_default())
}

/// A chunk that no node has is left out. The rest of the backup is still worth having, and its check names the file.
fn write_chunks(
    archive: &mut Writer<impl Write>,
    node: &CloudNode,
    api: &ApiState<Files>,
    catalogue: &Catalogue,
    runtime: &Handle,
) -> io::Result<()> {
    let (mut chunks, mut reading) = (catalogue.needed_chunks().map(|(_, chunk)| chunk), VecDeque::new());
    // The holders of chunks that could not be read. While they are down, no further chunk waits for them.
    let mut failed = BTreeSet::new();
    loop {
        let is_hopeless = |chunk: &Location| {
            chunk.holders.iter().all(|holder| {
                failed.contains(holder) && *holder != node.me() && !node.connected().contains(holder)
            })
        };
        while reading.len() < READ_AHEAD
            && let Some(chunk) = chunks.find(|chunk| !is_hopeless(chunk))
        {
            reading.push_back((chunk.holders.clone(), runtime.spawn(read_chunk(api.clone(), chunk))));
        }
        let Some((holders, read)) = reading.pop_front() else { return Ok(()) };
        match runtime.block_on(read)?.map_err(|problem| io::Error::other(problem.detail))? {
            Some(chunk) => add_blob(archive, CHUNKS, &chunk)?,
            None => failed.extend(holders.iter().copied()),
        }
    }
}

async fn read_chunk(api: ApiState<Files>, chunk: Location) -> Result<Option<Blob>, Problem> {
    for _ in 0..ATTEMPTS {
        if let Reply::Chunk(blob) = api.ask(Command::Read(chunk.clone())).await? {
            return Ok(Some(blob));
        }
    }
    Ok(None)
}

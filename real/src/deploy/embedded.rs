//! A node inside the process of an application, for the package `seedbed-embed`.
//!
//! The process is not ours: the node takes no signals, changes no setting of the process, and does not note its number.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::pin::Pin;
use std::time::{Duration, Instant};

use seedbed_runner::registry::Registry;
use tokio::sync::watch;

pub use super::home::NODE_FILE;
use super::home::{TOKEN, forget_process};
use super::log::Log;
pub use super::log::LogSink;
use super::owner::Owner;
use super::private_files::{create_secrets_folder, kept_key, kept_secret, replace};
use super::serve::live;
use super::{Address, Api, HomeError, Member, NodeFile, NodePlan, ServeError, Site, ports};

/// With two, a long step of the protocol delays no ping and no HTTP request.
const WORKER_THREADS: usize = 2;
/// How long a stopped node waits for its port to be free, and the time between two attempts.
const PORT_WAIT: Duration = Duration::from_secs(2);
const PORT_POLL: Duration = Duration::from_millis(2);

/// What an application decides for its node, beside the node's file.
#[derive(Clone, Debug)]
pub struct EmbeddedOptions {
    /// Where the log goes.
    pub log: LogSink,
    /// Whether reads need the token, whatever the file says.
    pub private_reads: bool,
}

/// Follows the lives of an embedded node.
pub trait Application {
    /// A life takes commands.
    fn started(&mut self, site: &Site, api: Option<SocketAddr>);
    /// That life ends, and another one follows.
    fn restarting(&mut self);
}

/// Runs the node of a file, also through new configurations, until the sender of `stop` is dropped. Blocks meanwhile.
///
/// # Errors
/// Why the node cannot start, or has failed.
pub fn serve_embedded(
    file: &Path,
    registry: &Registry,
    options: &EmbeddedOptions,
    stop: &watch::Receiver<()>,
    application: &mut dyn Application,
) -> Result<(), ServeError> {
    loop {
        let mut plan = NodePlan::load(file, registry)?;
        plan.file.private_reads |= options.private_reads;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(WORKER_THREADS)
            .thread_name("seedbed-worker")
            .enable_all()
            .build()
            .map_err(|error| ServeError::System(error.to_string()))?;
        let log = Log::with_sink(plan.file.log, options.log.clone());
        let mut owner = Embedded { stop: Some(stop.clone()), application, has_started: false };
        let ended = runtime.block_on(live(plan.host(registry)?, Some(registry), log.clone(), &mut owner));
        drop(runtime);
        if owner.has_started {
            wait_until_free(&plan.file.listen);
        }
        match ended {
            Err(ServeError::Reconfigured) => {}
            Err(error) if owner.has_started => {
                log.error(&error);
                return Err(error);
            }
            ended => return ended,
        }
    }
}

/// Writes the folder of the only voter of a new cluster, which has the name of its protocol.
///
/// # Errors
/// If the folder cannot be written.
pub fn create_cluster(folder: &Path, protocol: &str, listen: Address, api: Address) -> Result<(), HomeError> {
    create_secrets_folder(folder)?;
    let key = kept_key(&folder.join("key"))?;
    kept_secret(&folder.join(TOKEN))?;
    let keys = vec![key.public().to_string().into()];
    let mut api = Api { listen: Some(api), token: Some(TOKEN.into()), ..Api::default() };
    super::certificates::protect(folder, protocol, &mut api)?;
    let member = Member { index: 0u32.into(), address: listen.clone(), keys, voter: true };
    let file = NodeFile {
        protocol: protocol.to_owned().into(),
        api,
        ..NodeFile::new(protocol, 0, listen, vec![member])
    };
    replace(&folder.join(NODE_FILE), file.document().as_bytes())
}

/// The address with a free port in the place of port 0, because a node must have the same address at each start.
///
/// # Errors
/// If the host is not this machine.
pub fn with_fixed_port(address: Address) -> Result<Address, HomeError> {
    if address.port() == 0 { ports::free(address.host(), &[]) } else { Ok(address) }
}

/// The bulk thread ends in the background, and its tasks share the listener.
fn wait_until_free(address: &Address) {
    let deadline = Instant::now() + PORT_WAIT;
    let is_in_use =
        || TcpListener::bind(address.to_string()).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
    while is_in_use() && Instant::now() < deadline {
        std::thread::sleep(PORT_POLL);
    }
}

struct Embedded<'a> {
    /// None after the one request to stop that an application can make.
    stop: Option<watch::Receiver<()>>,
    application: &'a mut dyn Application,
    has_started: bool,
}

impl Owner for Embedded<'_> {
    fn stop_requested(&mut self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(async {
            let Some(stop) = &mut self.stop else { return std::future::pending().await };
            while stop.changed().await.is_ok() {}
            self.stop = None;
        })
    }

    fn opened(&mut self, folder: &Path) {
        // Commands know an embedded node by a locked store without a noted process.
        forget_process(folder);
    }

    fn started(&mut self, site: &Site, api: Option<SocketAddr>) {
        self.has_started = true;
        self.application.started(site, api);
    }

    fn restarting(&mut self) {
        self.application.restarting();
    }
}

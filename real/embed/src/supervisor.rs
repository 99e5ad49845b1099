//! The thread that runs a node, and the view that handles have of it.
//!
//! A joined node starts again whenever its cluster gets a new configuration. So handles keep no host: they ask [`Lives`] for the
//! current one at each call.

use std::any::Any;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};

use seedbed_contract::Protocol;
use seedbed_real::deploy::{Application, EmbeddedOptions, NodeFile, NodePlan, Site, serve_embedded};
use seedbed_runner::format::Document;
use seedbed_transport::host::Handle;
use seedbed_transport::http::events::NodeView;
use tokio::sync::{oneshot, watch};

use crate::{Error, System};

/// The node runs as long as a clone of this exists.
pub(crate) type KeepAlive = Arc<watch::Sender<()>>;

/// A node that has started.
#[derive(Debug)]
pub(crate) struct Supervised {
    pub(crate) first_life: Arc<Life>,
    pub(crate) lives: Lives,
    pub(crate) keep_alive: KeepAlive,
    pub(crate) thread: JoinHandle<()>,
}

/// Starts a node on a new thread. `prepare` runs there first, and returns the node's file.
pub(crate) async fn start(
    options: EmbeddedOptions,
    prepare: impl FnOnce() -> Result<PathBuf, Error> + Send + 'static,
) -> Result<Supervised, Error> {
    seedbed_real::opaque::check_deployment().map_err(Error::failed)?;
    let (keep_alive, stop) = watch::channel(());
    let (state, states) = watch::channel(State::Starting);
    let (opener, opened) = oneshot::channel();
    let run = move || {
        let mut supervisor = Supervisor { state, opener: Some(opener) };
        let ended = prepare().and_then(|file| supervisor.serve(&file, &options, &stop));
        supervisor.end(ended);
    };
    let thread = thread::Builder::new().name("seedbed-node".into()).spawn(run).map_err(Error::failed)?;
    let first_life = opened.await.map_err(|_| panicked())??;
    Ok(Supervised { first_life, lives: Lives(states), keep_alive: Arc::new(keep_alive), thread })
}

/// One life of a node. It holds no port and no store, so it may outlive the node.
#[derive(Debug)]
pub(crate) struct Life {
    pub(crate) system: System,
    pub(crate) plan: Arc<NodePlan>,
    pub(crate) api: Option<SocketAddr>,
    pub(crate) view: NodeView,
    handle: Box<dyn Any + Send + Sync>,
}

impl Life {
    pub(crate) fn handle<P: Protocol>(&self) -> &Handle<P> {
        self.handle.downcast_ref().expect("a node makes handles only for its own system")
    }
}

/// Follows the lives of a node.
#[derive(Clone, Debug)]
pub(crate) struct Lives(watch::Receiver<State>);

impl Lives {
    /// The current life. During a restart, it waits for the next one.
    pub(crate) async fn current(&self) -> Result<Arc<Life>, Error> {
        self.wait_for(|_| true).await
    }

    /// Waits for a later life than this one.
    #[cfg(feature = "documents")]
    pub(crate) async fn after(&self, life: &Arc<Life>) -> Result<Arc<Life>, Error> {
        self.wait_for(|other| !Arc::ptr_eq(life, other)).await
    }

    /// Waits until the node has ended, and has freed its ports and its store.
    pub(crate) async fn ended(&self) -> Result<(), Error> {
        match self.wait_for(|_| false).await {
            Ok(_) | Err(Error::Stopped) => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    #[cfg(feature = "kv")]
    pub(crate) fn has_ended(&self) -> bool {
        matches!(*self.0.borrow(), State::Stopped | State::Failed(_))
    }

    async fn wait_for(&self, is_wanted: impl Fn(&Arc<Life>) -> bool) -> Result<Arc<Life>, Error> {
        let mut states = self.0.clone();
        loop {
            match &*states.borrow_and_update() {
                State::Running(life) if is_wanted(life) => return Ok(Arc::clone(life)),
                State::Running(_) | State::Starting => {}
                State::Stopped => return Err(Error::Stopped),
                State::Failed(reason) => return Err(Error::failed(reason)),
            }
            states.changed().await.map_err(|_| panicked())?;
        }
    }
}

#[derive(Debug)]
enum State {
    Starting,
    Running(Arc<Life>),
    Stopped,
    Failed(String),
}

struct Supervisor {
    state: watch::Sender<State>,
    /// The caller that waits for the first life.
    opener: Option<oneshot::Sender<Result<Arc<Life>, Error>>>,
}

impl Supervisor {
    fn serve(
        &mut self,
        file: &Path,
        options: &EmbeddedOptions,
        stop: &watch::Receiver<()>,
    ) -> Result<(), Error> {
        // The application may change its working directory.
        let file = std::path::absolute(file).map_err(Error::failed)?;
        let protocol = read_node_file(&file)?.protocol.value;
        let system = System::of_protocol(&protocol).ok_or(Error::Unsupported(protocol))?;
        serve_embedded(&file, &system.registry(), options, stop, self).map_err(Error::of_serve)
    }

    fn end(self, ended: Result<(), Error>) {
        self.state.send_replace(match &ended {
            Ok(()) => State::Stopped,
            Err(error) => State::Failed(error.to_string()),
        });
        if let (Some(opener), Err(error)) = (self.opener, ended) {
            // The caller may have given up.
            let _ = opener.send(Err(error));
        }
    }
}

impl Application for Supervisor {
    fn started(&mut self, site: &Site, api: Option<SocketAddr>) {
        let (protocol, host) = site.services()[0];
        let system = System::of_protocol(protocol).expect("the registry has only the node's system");
        let handle = system.handle(host).expect("a system registers its own protocol");
        let life =
            Arc::new(Life { system, plan: Arc::clone(&site.plan), api, view: host.observed.clone(), handle });
        self.state.send_replace(State::Running(Arc::clone(&life)));
        if let Some(opener) = self.opener.take() {
            // A caller that has given up has also asked the node to stop.
            let _ = opener.send(Ok(life));
        }
    }

    fn restarting(&mut self) {
        self.state.send_replace(State::Starting);
    }
}

pub(crate) fn read_node_file(file: &Path) -> Result<NodeFile, Error> {
    Document::load(file)
        .and_then(|document| document.read())
        .map_err(|report| Error::InvalidFile(report.to_string()))
}

fn panicked() -> Error {
    Error::failed("the thread of the node has panicked")
}

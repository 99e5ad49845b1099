//! The three ways to start a node, and their options.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seedbed_real::deploy::{
    Address, EmbeddedOptions, Joiner, LogSink, NODE_FILE, Token, create_cluster, set_private_reads,
    with_fixed_port,
};

use crate::supervisor::read_node_file;
use crate::{Error, LogLevel, Node, System};

/// A free port that only this machine can reach.
const LOOPBACK: &str = "127.0.0.1:0";
/// The folder for the store of a new node.
const DATA: &str = "data";
/// How long `join` waits for the data of the cluster.
const CATCH_UP: Duration = Duration::from_secs(10);

/// Starts a [`Node`] with options: see [`Node::builder`]. All other settings are in the node's `NODE.toml`.
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    listen: Option<String>,
    api: Option<String>,
    options: EmbeddedOptions,
}

impl Builder {
    pub(crate) fn new() -> Self {
        let options = EmbeddedOptions { log: LogSink::standard_error(LogLevel::Warn), private_reads: false };
        Self { listen: None, api: None, options }
    }

    /// Sets `HOST:PORT` at which the peers reach a new node. Port 0 chooses a free port, which the node keeps.
    ///
    /// By default, `create` uses 127.0.0.1, and `join` the address of this machine that leads to the cluster.
    pub fn listen(self, address: impl Into<String>) -> Self {
        Self { listen: Some(address.into()), ..self }
    }

    /// Sets `HOST:PORT` of a new node's HTTP API. The default is a free port on 127.0.0.1. Off loopback, the node signs a
    /// certificate, and clients trust the file `ca.pem` of its folder.
    pub fn api(self, address: impl Into<String>) -> Self {
        Self { api: Some(address.into()), ..self }
    }

    /// Lets reads of the HTTP API need the node's token, even if the node's file or the cluster that it joins has
    /// `private_reads = false`. Without such a line, they need the token anyway.
    pub fn private_reads(self) -> Self {
        Self { options: EmbeddedOptions { private_reads: true, ..self.options }, ..self }
    }

    /// Passes the node's log to a function, up to the level `log` of its file. The function runs on the node's threads, and
    /// must not block. By default, warnings and errors go to standard error.
    pub fn log(self, write: impl Fn(LogLevel, &str) + Send + Sync + 'static) -> Self {
        Self { options: EmbeddedOptions { log: LogSink::new(write), ..self.options }, ..self }
    }

    /// Does [`Node::open`] with these options.
    ///
    /// # Errors
    /// Also [`Error::InvalidArgument`] if an address differs from that in the node's file.
    pub async fn open(self, path: impl AsRef<Path>) -> Result<Node, Error> {
        let path = path.as_ref().to_owned();
        Node::start(self.options.clone(), move || self.find_node(path)).await
    }

    /// Does [`Node::create`] with these options.
    ///
    /// # Errors
    /// Also [`Error::InvalidArgument`] if peers could not dial the address, as with 0.0.0.0.
    pub async fn create(self, folder: impl AsRef<Path>, system: System) -> Result<Node, Error> {
        let folder = folder.as_ref().to_owned();
        Node::start(self.options.clone(), move || self.write_first_node(&folder, system)).await
    }

    /// Does [`Node::join`] with these options.
    ///
    /// # Errors
    /// As for that function.
    pub async fn join(self, folder: impl AsRef<Path>, invitation: &str) -> Result<Node, Error> {
        let folder = folder.as_ref().to_owned();
        let token: Token = invitation.parse().map_err(Error::invalid)?;
        let node = Node::start(self.options.clone(), move || self.write_joined_node(folder, &token)).await?;
        node.ready_or_after(CATCH_UP).await?;
        Ok(node)
    }

    fn find_node(&self, path: PathBuf) -> Result<PathBuf, Error> {
        let path = if path.is_dir() { path.join(NODE_FILE) } else { path };
        if matches!(path.try_exists(), Ok(false)) {
            return Err(Error::NoSuchNode(path));
        }
        let file = read_node_file(&path)?;
        for (wanted, stored) in [(&self.listen, Some(file.listen)), (&self.api, file.api.listen)] {
            let Some(wanted) = wanted else { continue };
            let wanted: Address = wanted.parse().map_err(Error::invalid)?;
            let fits =
                |stored: Address| stored == wanted || wanted.port() == 0 && stored.host() == wanted.host();
            if !stored.is_some_and(fits) {
                return Err(Error::invalid(format!(
                    "{} has another address than {wanted}: change it there",
                    path.display()
                )));
            }
        }
        Ok(path)
    }

    fn write_first_node(&self, folder: &Path, system: System) -> Result<PathBuf, Error> {
        let file = new_node_file(folder)?;
        let mut ports = Reserved::default();
        let listen = self.listen.as_deref().unwrap_or(LOOPBACK);
        if listen.parse::<std::net::SocketAddr>().is_ok_and(|address| address.ip().is_unspecified()) {
            return Err(Error::invalid(format!(
                "peers cannot dial {listen}: expected a host name or an IP address of this machine"
            )));
        }
        let listen = ports.reserve(listen)?;
        let api = ports.reserve(self.api.as_deref().unwrap_or(LOOPBACK))?;
        create_cluster(folder, system.protocol(), listen, api).map_err(Error::of_home)?;
        self.keep_options(file)
    }

    fn write_joined_node(&self, dir: PathBuf, token: &Token) -> Result<PathBuf, Error> {
        new_node_file(&dir)?;
        let mut ports = Reserved::default();
        let listen = self.listen.as_deref().map(|address| ports.reserve(address)).transpose()?;
        let api = self.api.as_deref().map(|address| ports.reserve(address)).transpose()?;
        self.keep_options(Joiner { dir, listen, api }.join(token).map_err(Error::of_admission)?.file)
    }

    fn keep_options(&self, file: PathBuf) -> Result<PathBuf, Error> {
        if self.options.private_reads {
            set_private_reads(&file).map_err(Error::of_home)?;
        }
        Ok(file)
    }
}

fn new_node_file(folder: &Path) -> Result<PathBuf, Error> {
    let file = folder.join(NODE_FILE);
    if file.exists() {
        return Err(Error::NodeExists(file));
    }
    // A program may create a node whenever it finds no file. That must not turn a member into a cluster of its own.
    let data = folder.join(DATA);
    if data.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(Error::invalid(format!(
            "{} is not empty: restore the {NODE_FILE} of its node, or choose another folder",
            data.display()
        )));
    }
    Ok(file)
}

/// Holds the ports of a new node. So an unusable address shows before it is stored, and before an invitation is spent.
#[derive(Default)]
struct Reserved(Vec<TcpListener>);

impl Reserved {
    fn reserve(&mut self, address: &str) -> Result<Address, Error> {
        let address = with_fixed_port(address.parse().map_err(Error::invalid)?).map_err(Error::of_home)?;
        let listener = TcpListener::bind(address.to_string());
        self.0.push(listener.map_err(|error| Error::Listen { address: address.to_string(), error })?);
        Ok(address)
    }
}

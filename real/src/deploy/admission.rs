//! How a machine becomes part of a running cluster: a member issues a token, the machine joins with it, and
//! gets the file of a node.

use std::fmt::Write;
use std::io;
use std::net::{IpAddr, ToSocketAddrs, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

use seedbed_contract::NodeId;
use seedbed_contract::settings::Value;
use seedbed_transport::identity::{
    self, Configuration, JoinError, KeyFileError, LIFETIME_MAX, SecretKey, Token, TokenParseError, Welcome,
};

use super::certificates::protect;
use super::home::{HomeError, NODE_FILE};
use super::open_reads::{OPEN_READS, OPEN_READS_MARK, PRIVATE_READS_MARK};
use super::private_files::{create_secrets_folder, kept_key, kept_secret, make_folder, replace};
use super::{Address, AddressError, Api, NodePlan, ports, written};

/// The file with the API token of a node that has joined.
const TOKEN_FILE: &str = "token";

/// Why a token cannot be issued, or a machine cannot join.
#[derive(Debug, thiserror::Error)]
pub enum AdmissionError {
    /// The node's key.
    #[error(transparent)]
    Key(#[from] KeyFileError),
    /// The line is not one that a member printed.
    #[error(transparent)]
    Token(#[from] TokenParseError),
    /// An address in it.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// The folder.
    #[error(transparent)]
    Home(#[from] HomeError),
    /// There is a node already.
    #[error("{} exists already: run this node with `seedbed node`, or choose another folder with --dir", .0.display())]
    There(PathBuf),
    /// The node that issued the token says no, or cannot be reached.
    #[error("{address}: {error}")]
    Join {
        /// Where it should be.
        address: String,
        /// What went wrong.
        error: JoinError,
    },
    /// The system refuses.
    #[error("{what}: {error}")]
    Failed {
        /// What was tried.
        what: String,
        /// What the system says.
        error: io::Error,
    },
}

impl NodePlan {
    /// A token that lets one machine join through this node, which need not run now, but when it is used.
    ///
    /// # Errors
    /// If the node's key cannot be read or is revoked, or the lifetime is shorter than a second or longer than [`LIFETIME_MAX`].
    pub fn issue_token(&self, lifetime: Duration) -> Result<Token, AdmissionError> {
        let refused = |error| AdmissionError::Failed { what: "cannot create a token".into(), error };
        if !(Duration::from_secs(1)..=LIFETIME_MAX).contains(&lifetime) {
            let why = "its lifetime must be from 1 s to 7 days";
            return Err(refused(io::Error::new(io::ErrorKind::InvalidInput, why)));
        }
        let key = SecretKey::load(&self.path(&self.file.key))?;
        // The node checks that again when the token is used, so data that this user cannot read are not an obstacle.
        if self.stored_roster().is_ok_and(|roster| roster.is_revoked(&key.public())) {
            let why = "this node is retired, and its key is revoked: run the command on another member";
            return Err(refused(io::Error::other(why)));
        }
        let me = self.file.member.iter().find(|member| *member.index == *self.file.node);
        let address = me.map_or(&self.file.listen, |me| &me.address);
        Token::issue(&key, address.to_string(), self.file.cluster.value.clone(), lifetime).map_err(refused)
    }
}

/// A machine that is about to join.
#[derive(Clone, Debug)]
pub struct Joiner {
    /// The folder of its node: key, file and data.
    pub dir: PathBuf,
    /// Where it will listen for its peers; otherwise at a free port, at the address that leads to the
    /// cluster.
    pub listen: Option<Address>,
    /// The address of its HTTP API; otherwise a free port on loopback. Off loopback, the node gets a certificate.
    pub api: Option<Address>,
}

/// A machine that has joined.
#[derive(Clone, Debug)]
pub struct JoinedNode {
    /// What it is called now.
    pub node: NodeId,
    /// The file of its node.
    pub file: PathBuf,
}

impl Joiner {
    /// Makes a key, unless there is one, joins, and writes what the node needs to run. After an interruption, it can be repeated with
    /// the same token and folder.
    ///
    /// # Errors
    /// If the machine is not let in, or what it needs cannot be written.
    pub fn join(&self, token: &Token) -> Result<JoinedNode, AdmissionError> {
        let file = self.dir.join(NODE_FILE);
        if file.exists() {
            return Err(AdmissionError::There(file));
        }
        create_secrets_folder(&self.dir)?;
        let key = kept_key(&self.dir.join("key"))?;
        let listen = match &self.listen {
            Some(listen) => listen.clone(),
            None => ports::free(&way_to(&token.address)?, &[])?,
        };
        let api = match &self.api {
            Some(api) => api.clone(),
            None => ports::free("127.0.0.1", &[listen.port()])?,
        };
        // Before the token is spent, because this can fail.
        let mut api = Api { listen: Some(api), ..Api::default() };
        protect(&self.dir, &token.grant.cluster, &mut api)?;
        let failed = |error| AdmissionError::Failed { what: "cannot join".into(), error };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
        let place = listen.to_string();
        let joining = identity::join(token, &key, &place);
        let refused = |error| AdmissionError::Join { address: token.address.clone(), error };
        let welcome = runtime.block_on(joining).map_err(refused)?;
        // An interrupted attempt may have chosen another free port, which the members know by now. If the operator has named
        // another address since, the node announces that at its start.
        let listen = match admitted_address(&welcome) {
            Some(admitted) if self.listen.is_none() => admitted.parse()?,
            _ => listen,
        };
        self.settle(&file, &token.grant.cluster, &listen, &api, &welcome)?;
        Ok(JoinedNode { node: welcome.node, file })
    }

    /// Writes down what was told, first who belongs and last the file that makes a node of it.
    fn settle(
        &self,
        file: &Path,
        cluster: &str,
        listen: &Address,
        api: &Api,
        welcome: &Welcome,
    ) -> Result<(), AdmissionError> {
        let data = self.dir.join("data");
        make_folder(&data)?;
        let roster = data.join("roster.json");
        identity::remember(cluster, &welcome.statements, &welcome.revoked, &roster)
            .map_err(|error| AdmissionError::Failed { what: roster.display().to_string(), error })?;
        // A token that is in the folder already may be another node's, so this node neither uses nor replaces it.
        let token = if self.dir.join(TOKEN_FILE).exists() {
            format!("{TOKEN_FILE}-{}", welcome.node)
        } else {
            TOKEN_FILE.to_owned()
        };
        let text = node_file(cluster, listen, api, &token, welcome)?;
        kept_secret(&self.dir.join(token))?;
        Ok(replace(file, text.as_bytes())?)
    }
}

/// The address in the first admission of the new member.
fn admitted_address(welcome: &Welcome) -> Option<&str> {
    welcome.statements.iter().find_map(|signed| match &signed.statement {
        identity::Statement::Admission { node, address, .. } if *node == welcome.node => {
            Some(address.as_str())
        }
        _ => None,
    })
}

/// The file of a node that has joined. What the server told about the cluster stands in it as it was told.
fn node_file(
    cluster: &str,
    listen: &Address,
    api: &Api,
    token_file: &str,
    welcome: &Welcome,
) -> Result<String, AdmissionError> {
    let configuration =
        Configuration { members: welcome.members.clone(), settings: welcome.settings.clone() };
    let settings = settings_file(cluster, welcome.node.0, listen, &configuration)?;
    let mut file = format!("# Written by `seedbed join`.\n{settings}");
    // Writing into memory does not fail.
    let api = Api { token: Some(token_file.into()), ..api.clone() };
    let _ = write!(
        file,
        "\n[api]\n{}",
        written::document(&written::table(&api), &written::table(&Api::default()))
    );
    // Its own admission is among the statements; here it stands because every node's file names itself.
    let own = welcome.statements.iter().find_map(|signed| match &signed.statement {
        identity::Statement::Admission { node, key, .. } if *node == welcome.node => Some(key),
        _ => None,
    });
    if let Some(key) = own {
        let _ = writeln!(file, "\n[[member]]\nindex = {}\naddress = {}", welcome.node.0, text(listen));
        let _ = writeln!(file, "keys = [{}]\nvoter = false", text(key));
    }
    Ok(file)
}

fn text(text: &dyn ToString) -> Value {
    Value::Text(text.to_string())
}

/// The part of a node's file that follows from the configuration of the cluster.
pub(super) fn settings_file(
    cluster: &str,
    node: u32,
    listen: &Address,
    configuration: &Configuration,
) -> Result<String, AddressError> {
    let mut file = format!("cluster = {}\nnode = {node}\n", text(&cluster));
    let settings = match configuration.settings.strip_prefix(OPEN_READS_MARK) {
        Some(rest) => format!("{OPEN_READS}{rest}"),
        None => configuration.settings.trim_start_matches(PRIVATE_READS_MARK).into(),
    };
    let _ = writeln!(file, "listen = {}\n{}", text(listen), settings.trim_end());
    for member in &configuration.members {
        let address: Address = member.address.parse()?;
        let keys: Vec<Value> = member.keys.iter().map(|validity| text(&validity.key)).collect();
        let keys = keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let _ = writeln!(file, "\n[[member]]\nindex = {}\naddress = {}", member.node.0, text(&address));
        let _ = writeln!(file, "keys = [{keys}]\nvoter = {}", member.votes);
    }
    Ok(file)
}

/// The address of this machine from which that one is reached. Nothing is sent.
///
/// # Errors
/// If there is no route.
pub fn way_to(address: &str) -> Result<String, AdmissionError> {
    let failed = |error| AdmissionError::Failed { what: format!("cannot find a route to {address}"), error };
    let there = address.to_socket_addrs().map_err(failed)?.next();
    let there = there.ok_or_else(|| failed(io::Error::other("the host name is unknown")))?;
    let any: IpAddr = match there.ip() {
        IpAddr::V4(_) => std::net::Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => std::net::Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind((any, 0)).map_err(failed)?;
    let here = socket.connect(there).and_then(|()| socket.local_addr()).map_err(failed)?.ip();
    Ok(if here.is_ipv6() { format!("[{here}]") } else { here.to_string() })
}

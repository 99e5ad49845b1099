//! The running node behind an address, if its folder is near the current one and belongs to the user. A command that was given no
//! key takes the token of that node.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use seedbed_client::http::Uri;
use seedbed_runner::format::Document;
use seedbed_runner::scenario::PolicySpec;

use super::certificates::{CA_FILE, is_signed_by_seedbed};
use super::home::{NODE_FILE, USUAL_HOMES, index_of};
use super::running::locked_store;
use super::{Address, NodeFile};

/// A node of this user that runs on this machine.
#[derive(Debug)]
pub(crate) struct LocalNode {
    /// The URL at which it is safe to show the token.
    pub(crate) base: String,
    pub(crate) token_file: PathBuf,
    /// The authority of its certificate, if Seedbed has signed that.
    pub(crate) ca_file: Option<PathBuf>,
}

impl LocalNode {
    /// The node whose API has this URL. Its folder, or its cluster's, is the current one, or lies in it or in `.seedbed`.
    pub(crate) fn find(base: &str) -> Option<Self> {
        let uri: Uri = base.parse().ok()?;
        let here = Path::new(".");
        let near = subfolders(Path::new(USUAL_HOMES)).chain([here.to_owned()]).chain(subfolders(here));
        near.filter(|folder| is_own(folder))
            .flat_map(node_folders)
            .find_map(|folder| Self::in_folder(&folder, &uri))
    }

    fn in_folder(folder: &Path, uri: &Uri) -> Option<Self> {
        // Another user's file could name any secret of this user as its token, and any server as its API.
        let path = folder.join(NODE_FILE);
        if !is_own(folder) || !is_own(&path) {
            return None;
        }
        let mut document = Document::load(&path).ok()?;
        document.remove(PolicySpec::KEY);
        let file: NodeFile = document.read().ok()?;
        let listen = file.api.listen.as_ref()?;
        let usual_port = if file.api.cert.is_some() { 443 } else { 80 };
        if uri.scheme_str()? != file.api.scheme() || uri.port_u16().unwrap_or(usual_port) != listen.port() {
            return None;
        }
        let socket = socket_named_by(listen, uri.host()?)?;
        // While the node is down, anybody may listen at its port, and would get the token.
        let store = locked_store(&folder.join(&file.data))?;
        let token_file = folder.join(file.api.token.as_ref()?);
        if !is_own(&store) || !is_own(&token_file) {
            return None;
        }
        // `localhost` may lead to ::1 first, where somebody else can have the same port. With TLS, the certificate shows that.
        let base = match file.api.cert {
            Some(_) => format!("https://{}", uri.authority()?),
            None => format!("http://{socket}"),
        };
        let ca_file =
            Some(folder.join(CA_FILE)).filter(|path| is_signed_by_seedbed(&file.api) && is_own(path));
        Some(Self { base, token_file, ca_file })
    }
}

/// The socket of a node that listens at `listen`, if `host` names it. No other host name is looked up, because its owner could
/// let it lead here once, and elsewhere the next time.
fn socket_named_by(listen: &Address, host: &str) -> Option<SocketAddr> {
    let mut socket = listen.socket()?;
    match socket.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => socket.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => socket.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    let is_named = host.eq_ignore_ascii_case(listen.host())
        || host.trim_matches(['[', ']']).parse() == Ok(socket.ip())
        || host.eq_ignore_ascii_case("localhost") && socket.ip().is_loopback();
    is_named.then_some(socket)
}

/// The folder itself, or those of its nodes if it is a cluster's.
fn node_folders(folder: PathBuf) -> Vec<PathBuf> {
    if super::Home::at(&folder).exists() {
        subfolders(&folder).filter(|node| index_of(node).is_some()).collect()
    } else {
        vec![folder]
    }
}

fn subfolders(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_file())).map(|entry| entry.path())
}

fn is_own(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.uid() == rustix::process::geteuid().as_raw())
}

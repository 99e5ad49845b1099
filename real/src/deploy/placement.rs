//! The tables `[[node]]` of a cluster file: where each node runs, and how a command gets there.

use std::net::IpAddr;
use std::path::Path;

use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problem, Problems, Spanned, Value};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::scenario::PolicySpec;

use super::cluster::S3_OFFSET;
use super::home::TOKEN;
use super::ports::Ports;
use super::private_files::{failed, replace};
use super::{Address, AddressError, Api, ClusterFile, HomeError};

/// The ports of node 0, if the file names none. Nobody here can look for free ones on another machine.
const PEER_PORT: u16 = 7000;
const API_PORT: u16 = 8000;

settings! {
    /// The machine of one node.
    pub struct NodeTable {
        /// Where its peers reach the node: HOST or HOST:PORT. Default port: `port` or 7000, plus the node's number.
        pub address: Spanned<String>, in 1..=261;
        /// Where clients reach its HTTP API. Default: the same host, and `api_port` or 8000, plus the node's number.
        pub api: Option<Spanned<String>> = None, in 1..=261;
        /// Where it listens for its peers, if that differs, as behind NAT.
        pub listen: Option<Spanned<String>> = None, in 1..=261;
        /// Where its HTTP API listens, if that differs. Default host: that of `listen`, if it is set.
        pub api_listen: Option<Spanned<String>> = None, in 1..=261;
        /// The words that run a program on its machine, such as `["ssh", "a"]`. Default: this machine.
        pub launcher: Vec<String> = Vec::new(), in 0..=64;
        /// The words that start Seedbed there. Default: the absolute path of the running program.
        pub program: Vec<String> = Vec::new(), in 0..=64;
    }
}

/// A [`NodeTable`] with all defaults filled in, apart from the program.
#[derive(Clone, Debug)]
pub(crate) struct Placement {
    pub(crate) address: Address,
    pub(crate) api: Address,
    pub(crate) listen: Address,
    pub(crate) api_listen: Address,
    pub(crate) launcher: Vec<String>,
    pub(crate) program: Vec<String>,
}

impl Placement {
    /// Where its node serves S3, if that of node 0 has the port `first`.
    pub(super) fn s3(&self, first: u16, index: u32) -> Address {
        let port = match first {
            0 => self.api_listen.port().saturating_add(S3_OFFSET),
            first => first.saturating_add(index as u16),
        };
        Address::new(self.api_listen.host(), port).expect("the host was checked")
    }

    /// Copies the files of a node's API into its folder, which then works on any machine.
    pub(super) fn complete_folder(&self, folder: &Path, api: &mut Api) -> Result<(), HomeError> {
        api.listen = Some(self.api_listen.clone());
        let is_name = self.api.host().trim_matches(['[', ']']).parse::<IpAddr>().is_err();
        if is_name && self.api.host() != self.api_listen.host() {
            api.hosts.push(self.api.host().to_owned().into());
        }
        let certificate = api.cert.iter_mut().chain(&mut api.key).map(|name| &mut name.value);
        for (name, copy) in
            api.token.iter_mut().chain(certificate).zip([TOKEN, "api-cert.pem", "api-key.pem"])
        {
            let original = folder.join(std::mem::replace(name, copy.into()));
            replace(
                &folder.join(copy),
                &std::fs::read(&original).map_err(|error| failed(&original, error))?,
            )?;
        }
        Ok(())
    }
}

/// Lets `nodes` default to the number of tables.
pub(super) fn count_nodes(document: &mut Document) -> Result<(), Report> {
    let Some(root) = document.root().table() else { return Ok(()) };
    match (root.find("nodes"), root.find("node")) {
        (None, Some(Node { span, value: Value::List(tables) })) => {
            let count = Node { span: *span, value: Value::Integer(tables.len() as _) };
            document.set_node(&String::from("nodes").into(), count)
        }
        _ => Ok(()),
    }
}

/// The placements of the first `nodes` tables. None if the file has no tables.
pub(super) fn read(file: &ClusterFile, problems: &mut Problems) -> Vec<Placement> {
    let tables = &file.node;
    if !tables.is_empty() && tables.len() < *file.nodes as usize {
        let message = format!("only {} of the {} nodes have a table `[[node]]`", tables.len(), *file.nodes);
        problems.push(Problem::new(file.nodes.span, message).help("leave out `nodes`"));
    }
    let mut placements: Vec<Placement> = Vec::new();
    for (index, table) in (0..).zip(tables).take(*file.nodes as usize) {
        match placement(file, table, index) {
            Ok(new) => {
                let is_taken =
                    |address| placements.iter().any(|it| [&it.address, &it.api].contains(&address));
                if new.address == new.api || is_taken(&new.address) || is_taken(&new.api) {
                    problems.push(Problem::new(
                        table.address.span,
                        "two addresses of nodes or their APIs are the same",
                    ));
                }
                placements.push(new);
            }
            Err(problem) => problems.push(problem),
        }
    }
    placements
}

fn placement(file: &ClusterFile, table: &NodeTable, index: u16) -> Result<Placement, Problem> {
    let port = |first: u16, usual: u16| if first == 0 { usual } else { first }.saturating_add(index);
    let resolve = |written: Option<&Spanned<String>>, host: &str, port: u16| {
        let Some(written) = written else {
            return Ok(Address::new(host, port).expect("the host was checked"));
        };
        match Address::new(written, port).or_else(|_| written.parse()) {
            Ok(address) if address.port() == 0 => Err(AddressError::Port("0".into())),
            address => address,
        }
        .map_err(|error| Problem::new(written.span, error.to_string()).expected("HOST or HOST:PORT"))
    };
    let address = resolve(Some(&table.address), "", port(*file.port, PEER_PORT))?;
    let api = resolve(table.api.as_ref(), address.host(), port(*file.api_port, API_PORT))?;
    let listen = resolve(table.listen.as_ref(), address.host(), address.port())?;
    let api_host = if table.listen.is_some() { listen.host() } else { api.host() };
    let api_listen = resolve(table.api_listen.as_ref(), api_host, api.port())?;
    Ok(Placement {
        address,
        api,
        listen,
        api_listen,
        launcher: table.launcher.clone(),
        program: table.program.clone(),
    })
}

/// What `seedbed run --cluster` takes from a cluster file. The scenario names the protocol and its parameters.
#[derive(Debug)]
pub(crate) struct MachinesFile {
    pub(crate) file: ClusterFile,
    pub(crate) placements: Vec<Placement>,
    /// A hash of the addresses. A corrected launcher leads to the same machines.
    pub(crate) identity: String,
}

impl MachinesFile {
    pub(crate) fn load(path: &Path) -> Result<Self, HomeError> {
        let mut document = Document::load(path)?;
        document.remove(PolicySpec::KEY);
        count_nodes(&mut document)?;
        let file: ClusterFile = document.read()?;
        let mut problems = Problems::default();
        let mut placements = read(&file, &mut problems);
        if !problems.is_empty() {
            return Err(document.report(problems).into());
        }
        let addresses: Vec<String> =
            placements.iter().map(|placement| placement.address.to_string()).collect();
        let identity = blake3::hash(addresses.join(" ").as_bytes()).to_string();
        // Without tables, all nodes are processes on this machine.
        let mut ports = Ports::of(&file.host, Vec::new());
        for index in placements.len() as u32..*file.nodes {
            let (address, api) =
                (ports.settle(*file.port, index, None)?, ports.settle(*file.api_port, index, None)?);
            let (listen, api_listen) = (address.clone(), api.clone());
            placements.push(Placement {
                address,
                api,
                listen,
                api_listen,
                launcher: Vec::new(),
                program: Vec::new(),
            });
        }
        Ok(Self { file, placements, identity })
    }
}

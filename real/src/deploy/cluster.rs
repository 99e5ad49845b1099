//! The file that describes a cluster to be run on this machine.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Node, Problem, Problems, Spanned, Table, Value};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::library;
use seedbed_runner::registry::Registry;
use seedbed_runner::scenario::PolicySpec;
use seedbed_sort::ColdSort;

use super::node::{DEFAULT_LOG_MAX, LOG_SIZES, NAMES_MAX, RECORD_SIZES, check_names};
use super::operations::operations_of;
use super::placement::{self, NodeTable, Placement};
use super::programs::ClusterPrograms;
use super::service::{self, ServiceTable};
use super::{Api, Limits, LogLevel};

/// Maximum number of nodes in a cluster on one machine.
const NODES_MAX: u32 = 64;

settings! {
    /// A cluster of processes on this machine.
    pub struct ClusterFile {
        /// Description of the cluster.
        pub about: String = String::new(), in 0..=4000;
        /// Name of the cluster. Default: the name of its file.
        pub name: Option<Spanned<String>> = None, in 1..=64;
        /// Version of the list of voters. To change the voters, stop the cluster, raise `epoch` by one, and
        /// start it again. A replicated log ignores this: change its voters with `seedbed members` first.
        pub epoch: Spanned<u64> = 1u64.into(), in 1..=EPOCH_MAX;
        /// The protocol that the nodes run: see `seedbed list`. Required, unless the file has services.
        pub protocol: Spanned<String> = service::cloud();
        /// Parameters of the protocol.
        pub params: Option<Node> = None;
        /// The services of a cloud by name, instead of `protocol` and `params`.
        pub service: ServiceTable = ServiceTable::default();
        /// Number of nodes.
        pub nodes: Spanned<u32>, in 1..=NODES_MAX;
        /// Number of hubs, from node 0 on, for a protocol that has the parameter `replicas`. It can be raised later, and not
        /// lowered.
        pub replicas: Option<Spanned<u32>> = None;
        /// Numbers of the nodes that vote. Default: all nodes vote.
        pub voters: Vec<Spanned<u32>> = Vec::new(), in 0..=NODES_MAX as usize;
        /// Host name or IP address of this machine, at which the nodes listen.
        pub host: Spanned<String> = String::from("127.0.0.1").into(), in 1..=255;
        /// Port of node 0 for its peers. The other nodes use the next ports. With 0, each node uses a free
        /// port.
        pub port: Spanned<u16> = 0u16.into();
        /// Port of node 0 for its HTTP API. The other nodes use the next ports. With 0, each node uses a free
        /// port.
        pub api_port: Spanned<u16> = 0u16.into();
        /// If true, the nodes also serve their files through S3.
        pub s3: bool = false;
        /// Port of node 0 for S3. The other nodes use the next ports. Default: 70 above `api_port`, or free ports if that is 0.
        pub s3_port: Option<Spanned<u16>> = None;
        /// Host names by which clients reach the HTTP APIs through a reverse proxy.
        pub api_hosts: Vec<Spanned<String>> = Vec::new(), in 0..=NAMES_MAX;
        /// Origins whose pages may use the HTTP APIs, such as `https://app.example.org`.
        pub api_origins: Vec<Spanned<String>> = Vec::new(), in 0..=NAMES_MAX;
        /// PEM file with the certificate chain of the HTTP APIs, relative to this file. With it, they speak HTTPS only.
        /// Default: that of the last start; else off loopback, one that the cluster signs itself.
        pub api_cert: Option<Spanned<String>> = None, in 1..=4096;
        /// PEM file with the private key of that certificate.
        pub api_key: Option<Spanned<String>> = None, in 1..=4096;
        /// If true, the HTTP APIs do without TLS, unless `api_cert` is set.
        pub api_plain: bool = false;
        /// Limits and timeouts of the nodes.
        pub limits: Limits = Limits::default();
        /// If true, the nodes record every input, for `seedbed replay`.
        pub record: bool = false;
        /// If true, the nodes accept faults over HTTP, such as cut links, for tests.
        pub faults: bool = false;
        /// Log level of the nodes.
        pub log: LogLevel = LogLevel::Info;
        /// If false, reads on loopback need no token, so every user of the machine can read all data. It has no effect with users,
        /// `hosts` or `origins`.
        pub private_reads: bool = true;
        /// Maximum size of all recordings of a node. Default: no bound.
        pub record_max: Option<Bytes> = None, in RECORD_SIZES;
        /// Maximum size of the files `log` and `log.old` in the folder of a node, together.
        pub log_max: Bytes = DEFAULT_LOG_MAX, in LOG_SIZES;
        /// The machine of each node, in the order of their numbers. With these tables, `nodes` may be left out.
        pub node: Vec<NodeTable> = Vec::new(), in 0..=NODES_MAX as usize;
        /// The native programs that workers may run, by name.
        pub program: Option<Node> = None;
    }
}

/// The distance from the port of a node's API to that for S3. It is more than there are nodes.
pub(super) const S3_OFFSET: u16 = 70;

impl ClusterFile {
    /// The port of node 0 for S3, if the nodes serve it. 0 stands for free ports.
    pub(super) fn first_s3_port(&self) -> Option<Spanned<u16>> {
        let offset = if *self.api_port == 0 { 0 } else { S3_OFFSET };
        let mut usual = self.api_port;
        usual.value = usual.value.saturating_add(offset);
        self.s3_port.or(self.s3.then_some(usual))
    }
}

/// The last epoch that can be written.
const EPOCH_MAX: u64 = i64::MAX as u64;

/// A cluster's file, read and found to be consistent.
#[derive(Clone, Debug)]
pub struct ClusterPlan {
    /// What it says.
    pub file: ClusterFile,
    /// What it is called.
    pub name: String,
    /// The folder of the file.
    pub(super) folder: PathBuf,
    pub(super) programs: Option<ClusterPrograms>,
    /// One for each node, or none if the file has no `[[node]]`.
    pub(crate) placements: Vec<Placement>,
    document: Document,
}

/// Reads a file, or the built-in cluster of this name.
fn document(path: &Path, registry: &Registry) -> Result<Document, Report> {
    let library = registry.library();
    let mut document = match path.metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => {
            library::document(path, "cluster", library.clusters, library.elsewhere())?
        }
        _ => Document::load(path)?,
    };
    placement::count_nodes(&mut document)?;
    Ok(document)
}

fn stem(path: &Path) -> String {
    path.file_stem().map_or_else(String::new, |stem| stem.to_string_lossy().into_owned())
}

/// A cluster has the name of its file, unless that gives it another one.
fn name(file: &ClusterFile, stem: &str) -> Result<String, Problem> {
    let name = file.name.clone().unwrap_or_else(|| stem.to_owned().into());
    if !is_name(&name) {
        let problem = Problem::new(name.span, format!("`{}` is not a valid name for a cluster", name.value));
        return Err(problem.expected("letters, digits, `-`, `_` and `.`, beginning with a letter or digit"));
    }
    Ok(name.value)
}

impl ClusterPlan {
    /// Reads a file, or the built-in cluster of this name where no such file exists, with some
    /// keys set otherwise.
    ///
    /// # Errors
    /// All that is wrong with it, each with line and column.
    pub fn load(path: &Path, sets: &[(String, String)], registry: &Registry) -> Result<Self, Report> {
        let mut document = registry.accept_aliases(document(path, registry)?, sets)?;
        super::aliases::set(&mut document, sets, registry)?;
        super::policies::move_into_params(&mut document)?;
        let file: ClusterFile = document.read()?;
        let programs = file.program.as_ref().map(ClusterPrograms::read).transpose();
        let programs = programs.map_err(|problems| document.report(problems))?;
        let folder = std::path::absolute(path).unwrap_or_default().with_file_name("");
        let loaded = super::code::load_for_cluster(&file, &folder, registry);
        loaded.map_err(|problem| document.report(problem.into()))?;
        let plan = Self { folder, programs, ..Self::read(document, &stem(path), registry)? };
        if let Some(programs) = &plan.programs {
            programs.check(&plan.file, registry).map_err(|problems| plan.report(problems))?;
        }
        Ok(plan)
    }

    /// The name of the cluster of a file. A cluster must stop even if somebody has broken the code that its file names.
    pub(crate) fn name_in(path: &Path, registry: &Registry) -> Result<String, Report> {
        let mut document = document(path, registry)?;
        document.remove(PolicySpec::KEY);
        name(&document.read()?, &stem(path)).map_err(|problem| document.report(problem.into()))
    }

    fn read(document: Document, stem: &str, registry: &Registry) -> Result<Self, Report> {
        let mut file: ClusterFile = document.read()?;
        super::aliases::resolve(&mut file.protocol, &mut file.service, &document, registry);
        let mut problems = Problems::default();
        set_replicas(&mut file, registry);
        service::check(
            (&file.protocol, file.params.as_ref()),
            &file.service,
            *file.nodes,
            registry,
            &mut problems,
        );
        check_voters(&file, &mut problems);
        check_names(&file.api_hosts, &file.api_origins, &mut problems);
        super::api::check_pair(file.api_cert.as_ref(), file.api_key.as_ref(), &mut problems);
        check_ports(&file, &mut problems);
        let placements = placement::read(&file, &mut problems);
        let name = name(&file, stem).map_err(|problem| problems.push(problem)).unwrap_or_default();
        match problems.is_empty() {
            true => Ok(Self { file, name, folder: PathBuf::new(), programs: None, placements, document }),
            false => Err(document.report(problems)),
        }
    }

    /// What the HTTP APIs of all nodes have in common.
    pub(super) fn api(&self) -> Api {
        let file = &self.file;
        let api = Api {
            hosts: file.api_hosts.clone(),
            origins: file.api_origins.clone(),
            cert: file.api_cert.clone(),
            key: file.api_key.clone(),
            plain: file.api_plain,
            ..Api::default()
        };
        api.with_certificate_in(&self.folder)
    }

    /// Which nodes vote, in ascending order.
    #[must_use]
    pub fn voters(&self) -> Vec<u32> {
        match self.file.voters.as_slice() {
            [] => (0..*self.file.nodes).collect(),
            voters => {
                let mut voters: Vec<u32> = voters.iter().map(|voter| voter.value).collect();
                voters.cold_sort();
                voters
            }
        }
    }

    /// Problems with what the file says, ready to be shown.
    #[must_use]
    pub fn report(&self, problems: Problems) -> Report {
        self.document.report(problems)
    }
}

/// `replicas` is a parameter of the protocol that can also stand beside the number of nodes.
fn set_replicas(file: &mut ClusterFile, registry: &Registry) {
    let Some(replicas) = &file.replicas else { return };
    let hubs =
        file.service.values_mut().find(|service| operations_of(registry, &service.protocol).has_hubs());
    let params = hubs.map_or(&mut file.params, |service| &mut service.params);
    let params = params.get_or_insert_with(|| Node::unwritten(Value::Table(Table::default())));
    if let Value::Table(table) = &mut params.value {
        let value = Value::Integer(replicas.value.into());
        table.insert("replicas", replicas.span, Node { span: replicas.span, value });
    }
}

/// A name that can be that of a folder, too.
fn is_name(name: &str) -> bool {
    name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
}

fn check_voters(file: &ClusterFile, problems: &mut Problems) {
    let mut seen: Vec<u32> = Vec::new();
    for voter in &file.voters {
        if voter.value >= *file.nodes {
            let message = format!("there is no node {}: the cluster has {}", voter.value, *file.nodes);
            let expected = format!("a node from 0 to {}", file.nodes.saturating_sub(1));
            problems.push(Problem::new(voter.span, message).expected(expected));
        } else if seen.contains(voter) {
            problems
                .push(Problem::new(voter.span, format!("node {} appears twice in `voters`", voter.value)));
        }
        seen.push(voter.value);
    }
}

/// Ports that were chosen must exist, and must not be those of both sides.
fn check_ports(file: &ClusterFile, problems: &mut Problems) {
    let nodes = *file.nodes;
    let last = |first: u16| u32::from(first) + nodes - 1;
    let s3 = file.first_s3_port();
    for port in
        [&file.port, &file.api_port].into_iter().chain(&s3).filter(|port| last(port.value) > u16::MAX.into())
    {
        let problem = Problem::new(
            port.span,
            format!("there are not enough ports for {nodes} nodes from port {} on", port.value),
        );
        problems.push(problem.expected(format!("at most {}", u32::from(u16::MAX) + 1 - nodes)));
    }
    let (peers, apis) = (file.port.value, file.api_port.value);
    let overlap = u32::from(peers) <= last(apis) && u32::from(apis) <= last(peers);
    if peers != 0 && apis != 0 && overlap {
        let problem = Problem::new(file.api_port.span, "the ports of the HTTP APIs and of the peers overlap");
        problems.push(problem.expected(format!("a port that is {nodes} or more away from port = {peers}")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<ClusterPlan, Report> {
        ClusterPlan::read(Document::parse("trio.toml", text)?, "trio", &crate::registration::with_raft())
    }

    #[test]
    fn a_cluster_is_read_with_its_defaults() {
        let plan = read("protocol = \"raft\"\nnodes = 3").unwrap();
        assert_eq!((plan.name.as_str(), plan.voters(), *plan.file.epoch), ("trio", vec![0, 1, 2], 1));
        assert_eq!((plan.file.host.as_str(), *plan.file.port, *plan.file.api_port), ("127.0.0.1", 0, 0));
        let some = read("protocol = \"raft\"\nnodes = 3\nname = \"x\"\nvoters = [2, 0]").unwrap();
        assert_eq!((some.name.as_str(), some.voters()), ("x", vec![0, 2]));
    }

    #[test]
    fn what_is_wrong_is_shown_where_it_is() {
        for (line, told) in [
            ("nodes = 0", "an integer between 1 and 64"),
            ("nodes = 3\nvoters = [3]", "there is no node 3: the cluster has 3"),
            ("nodes = 3\nvoters = [1, 1]", "node 1 appears twice in `voters`"),
            ("nodes = 3\nport = 65534", "at most 65533"),
            ("nodes = 3\nport = 7000\napi_port = 7002", "of the peers overlap"),
            ("nodes = 3\nname = \"../x\"", "is not a valid name for a cluster"),
            ("nodes = 3\nepohc = 2", "did you mean `epoch`?"),
            ("nodes = 3\nreplicas = 3", "replicas"),
        ] {
            let report = read(&format!("protocol = \"raft\"\n{line}")).unwrap_err().to_string();
            assert!(report.contains(told) && report.contains("trio.toml:"), "{line}: {report}");
        }
    }
}

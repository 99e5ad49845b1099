//! The file that describes one node: who it is, whom it knows, where its things lie.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings;
use seedbed_contract::settings::{Bytes, Node, Problem, Problems, Spanned};
use seedbed_contract::{NodeId, Place};
use seedbed_runner::format::{Document, Report};
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::GuestName;
use seedbed_transport::http::axum::http::uri::Authority;
use seedbed_transport::identity::{
    self, FIRST_JOINED, PublicKey, Roster, RosterService, SecretKey, Validity,
};

use super::background::Revoked;
use super::log_hook::{LogHooks, add_cloud_flags};
use super::open_reads::{OPEN_READS_MARK, PRIVATE_READS_MARK};
use super::policies::{self, AgreedPolicies};
use super::programs::LocalPrograms;
use super::service::{self, ServiceTable};
use super::{Address, Limits, NodeRunner, ServeError};

/// Maximum number of members that a cluster may have.
pub const MEMBERS_MAX: usize = 1_024;
/// Maximum number of keys that a member may have: more than the old and the new one are not needed.
pub const KEYS_MAX: usize = identity::KEYS_MAX;
/// The default of the key `log_max`.
pub const DEFAULT_LOG_MAX: Bytes = Bytes(16 << 20);
pub(super) const LOG_SIZES: RangeInclusive<Bytes> = Bytes(4 << 10)..=Bytes(1 << 40);
pub(super) const RECORD_SIZES: RangeInclusive<Bytes> = Bytes(64 << 10)..=Bytes(1 << 40);

settings! {
    /// One node of a cluster. Paths are relative to the folder of this file.
    pub struct NodeFile {
        /// Name of the cluster. The node refuses connections from nodes of other clusters.
        pub cluster: Spanned<String>, in 1..=64;
        /// Version of the list of voters. All nodes of a cluster must have the same epoch.
        pub epoch: u64, in 1..=EPOCH_MAX;
        /// Number of this node, as in its `[[member]]` entry.
        pub node: Spanned<u32>;
        /// Name of the node in its status. Default: its number, such as n0.
        pub name: Option<String> = None, in 1..=64;
        /// The protocol that the node runs: see `seedbed list`. Required, unless the file has services.
        pub protocol: Spanned<String> = service::cloud();
        /// Parameters of the protocol.
        pub params: Option<Node> = None;
        /// The services of a cloud by name, instead of `protocol` and `params`.
        pub service: ServiceTable = ServiceTable::default();
        /// File with the secret key of the node. Only its owner may have access to it.
        pub key: String = "key".into(), in 1..=4096;
        /// Folder for the records, blobs and events of the node.
        pub data: String = "data".into(), in 1..=4096;
        /// Address at which the node listens for its peers.
        pub listen: Address;
        /// The HTTP API of the node.
        pub api: Api = Api::default();
        /// All members of the cluster, including this node.
        pub member: Vec<Member>, in 1..=MEMBERS_MAX;
        /// Limits and timeouts of the node.
        pub limits: Limits = Limits::default();
        /// Folder in which the node records every input, for `seedbed replay`. Default: no recording.
        pub record: Option<String> = None, in 1..=4096;
        /// If true, the node accepts faults over HTTP, such as cut links, for tests.
        pub faults: bool = false;
        /// Log level of the node.
        pub log: LogLevel = LogLevel::Info;
        /// If false, reads on loopback need no token, so every user of the machine can read all data. It has no effect with users,
        /// `hosts` or `origins`.
        pub private_reads: bool = true;
        /// Maximum size of all recordings of a node. Default: no bound.
        pub record_max: Option<Bytes> = None, in RECORD_SIZES;
        /// Maximum size of the files `log` and `log.old` in the folder of a node, together.
        pub log_max: Bytes = DEFAULT_LOG_MAX, in LOG_SIZES;
    }
}

impl NodeFile {
    /// The file of a node in the first epoch, with the defaults of all other keys.
    #[must_use]
    pub fn new(cluster: &str, node: u32, listen: Address, member: Vec<Member>) -> Self {
        Self {
            cluster: cluster.to_owned().into(),
            epoch: 1,
            node: node.into(),
            name: None,
            protocol: service::cloud(),
            params: None,
            service: ServiceTable::default(),
            key: "key".into(),
            data: "data".into(),
            listen,
            api: Api::default(),
            member,
            limits: Limits::default(),
            record: None,
            faults: false,
            log: LogLevel::Info,
            private_reads: true,
            record_max: None,
            log_max: DEFAULT_LOG_MAX,
        }
    }
}

/// The last epoch that can be written.
const EPOCH_MAX: u64 = i64::MAX as u64;

settings! {
    /// The HTTP API of a node.
    pub struct Api {
        /// Address of the HTTP API. Port 0 lets the operating system choose a port. Default: no HTTP API.
        pub listen: Option<Address> = None;
        /// Address at which the node serves its files through S3, with the certificate of the API. Default: no S3.
        pub s3: Option<Address> = None;
        /// File with the API token, which requests must show. Required with `listen`.
        pub token: Option<String> = None, in 1..=4096;
        /// Host names by which clients reach the API through a reverse proxy.
        pub hosts: Vec<Spanned<String>> = Vec::new(), in 0..=NAMES_MAX;
        /// Origins whose pages may use the API, such as `https://app.example.org`.
        pub origins: Vec<Spanned<String>> = Vec::new(), in 0..=NAMES_MAX;
        /// PEM file with the certificate chain. With it, the API speaks HTTPS only. The node reads it again when it changes.
        pub cert: Option<Spanned<String>> = None, in 1..=4096;
        /// PEM file with the private key of that certificate.
        pub key: Option<Spanned<String>> = None, in 1..=4096;
        /// If true, the API may do without TLS on another address than loopback. Otherwise, such a node does not start.
        pub plain: bool = false;
    }
}

/// Maximum number of host names of an API, and of its origins.
pub(super) const NAMES_MAX: usize = 64;

/// Checks the names of an API.
pub(super) fn check_names(hosts: &[Spanned<String>], origins: &[Spanned<String>], problems: &mut Problems) {
    let is_host = |text: &str| {
        text.parse::<Authority>().is_ok_and(|host| host.as_str() == host.host()) && !text.contains('*')
    };
    for host in hosts.iter().filter(|host| !is_host(host)) {
        let problem = Problem::new(host.span, format!("`{}` is not a host name", host.value));
        problems.push(problem.expected("a name without scheme, port and path, such as docs.example.org"));
    }
    let is_origin = |text: &str| {
        let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
        rest.is_some_and(|rest| {
            rest.parse::<Authority>().is_ok_and(|host| !host.as_str().contains(['@', '*']))
        })
    };
    for origin in origins.iter().filter(|origin| !is_origin(origin)) {
        let problem = Problem::new(origin.span, format!("`{}` is not an origin", origin.value));
        let problem =
            problem.expected("scheme, host and port without a path, such as https://app.example.org");
        problems.push(problem.help("name each origin: `*` would let every page in the world use the API"));
    }
}

settings! {
    /// A member of a cluster.
    pub struct Member {
        /// Number of the member.
        pub index: Spanned<u32>;
        /// Address at which the member listens for its peers.
        pub address: Address;
        /// Public keys of the member: one, or the old and the new key during a replacement.
        pub keys: Vec<Spanned<String>>, in 1..=KEYS_MAX;
        /// If true, the member votes.
        pub voter: bool = true;
    }
}

choice! {
    /// Log level of a node.
    pub enum LogLevel {
        /// Only errors that end the node.
        Error,
        /// Also warnings about problems.
        Warn,
        /// Also changes of state, such as new connections.
        Info,
        /// Also details for debugging.
        Debug,
    }
}

/// A node's file, read and found to be consistent.
#[derive(Clone, Debug)]
pub struct NodePlan {
    /// What it says.
    pub file: NodeFile,
    /// The folder that its paths are named from.
    pub home: PathBuf,
    /// Whether the node should serve requests without the other members.
    pub alone: bool,
    /// The folder for recordings, instead of the one in the file.
    pub record: Option<PathBuf>,
    /// Whether one of its protocols encrypts the data of users.
    pub(super) has_cluster_key: bool,
    /// The hooks of its protocols that have a replicated log.
    pub(super) logs: LogHooks,
    /// By the names of its services.
    pub(super) policies: OrderedMap<String, AgreedPolicies>,
    /// Whether it was read from a file. Only then can a `programs.toml` lie beside it.
    is_on_disk: bool,
    /// That list, once the node is about to run.
    pub(crate) programs: Option<LocalPrograms>,
    /// None unless the node runs for a scenario.
    pub(crate) scenario: Option<super::scenario_node::ScenarioLife>,
    /// To show what is wrong.
    document: Document,
}

impl NodePlan {
    /// Reads a file.
    ///
    /// # Errors
    /// All that is wrong with it, each with line and column.
    pub fn load(path: &Path, registry: &Registry) -> Result<Self, Report> {
        let document = Document::load(path)?;
        let home = path.parent().unwrap_or(Path::new("")).to_path_buf();
        Ok(Self { is_on_disk: true, ..Self::read(document, home, registry)? })
    }

    /// Reads the text of a file whose paths are relative to `home`.
    ///
    /// # Errors
    /// As for [`load`](Self::load).
    pub fn read(document: Document, home: PathBuf, registry: &Registry) -> Result<Self, Report> {
        let mut document = registry.accept_aliases(document, &[])?;
        policies::move_into_params(&mut document)?;
        let mut file: NodeFile = document.read()?;
        super::aliases::resolve(&mut file.protocol, &mut file.service, &document, registry);
        let data = home.join(&file.data);
        let mut problems = super::aliases::check_names(&file.service, registry, |name, protocol| {
            super::format::DataFormat::is_of(&service::folder(&data, name), protocol)
        });
        check_members(&file, &mut problems);
        super::api::check_pair(file.api.cert.as_ref(), file.api.key.as_ref(), &mut problems);
        check_names(&file.api.hosts, &file.api.origins, &mut problems);
        service::check(
            (&file.protocol, file.params.as_ref()),
            &file.service,
            nodes(&file),
            registry,
            &mut problems,
        );
        let has_cluster_key = file.protocols().any(|run| run.has_cluster_key(registry));
        let logs = LogHooks::of(&file, registry);
        let policies = file.policies_by_service(registry);
        match problems.is_empty() {
            true => Ok(Self {
                scenario: None,
                file,
                home,
                alone: false,
                record: None,
                has_cluster_key,
                logs,
                policies,
                is_on_disk: false,
                programs: None,
                document,
            }),
            false => Err(document.report(problems)),
        }
    }

    /// Reads the file of a node that runs for a scenario. The scenario has checked the protocol, and the file has no parameters.
    pub(crate) fn load_for_scenario(path: &Path) -> Result<Self, Report> {
        let document = Document::load(path)?;
        let file: NodeFile = document.read()?;
        Ok(Self {
            logs: LogHooks::of(&file, &Registry::default()),
            file,
            home: path.with_file_name(""),
            alone: false,
            record: None,
            has_cluster_key: false,
            policies: OrderedMap::new(),
            is_on_disk: true,
            programs: None,
            scenario: None,
            document,
        })
    }

    /// Makes its node ready to be run.
    ///
    /// # Errors
    /// What is wrong with its parameters.
    pub fn host(&self, registry: &Registry) -> Result<NodeRunner, Report> {
        // Not earlier: a cluster must stop even if somebody has broken its list of programs.
        let programs = if self.is_on_disk { LocalPrograms::load(self, registry)? } else { None };
        Self { programs, ..self.clone() }.host_services(registry)
    }

    fn host_services(&self, registry: &Registry) -> Result<NodeRunner, Report> {
        // Anybody can read the page's script. So it has the views of all protocols, and does not tell which of them run.
        let views = registry.names().filter_map(|name| Some(crate::find(registry, name)?.views())).collect();
        if !self.is_cloud() {
            let node = self.host_protocol(&self.file.protocol, self.file.params.as_ref(), registry)?;
            return Ok(NodeRunner { views, ..node });
        }
        let mut problems = Problems::default();
        service::check_secret(&self.file.service, registry, &mut problems);
        if !problems.is_empty() {
            return Err(self.report(problems));
        }
        let mut services = Vec::new();
        let mut operations = Vec::new();
        for (name, service) in self.file.service.iter() {
            let alone = self.host_protocol(&service.protocol, service.params.as_ref(), registry)?;
            operations.extend(alone.operations);
            services.extend(alone.services.into_iter().map(|runner| runner.named(name, &service.protocol)));
        }
        Ok(NodeRunner { services, operations, views, plan: self.clone() })
    }

    fn host_protocol(
        &self,
        protocol: &Spanned<String>,
        params: Option<&Node>,
        registry: &Registry,
    ) -> Result<NodeRunner, Report> {
        let entry = crate::find(registry, protocol).ok_or_else(|| {
            self.report(Problem::unknown(protocol.span, "protocol", protocol, registry.names()).into())
        })?;
        let mut params = registry.params(protocol, params);
        if self.is_cloud() {
            add_cloud_flags(&mut params, protocol, registry);
        }
        // Policies can have flaws, too, and binding takes them out of the parameters.
        let flaws = super::flaws::planted(&params);
        let bound = policies::bind(entry, &mut params, registry).map_err(|problems| self.report(problems))?;
        // Binding has turned the built-in policies into parameters.
        super::log_hook::keep_unwritten_parameter(&mut params, protocol, registry);
        let entry = crate::registration::with_policies(bound.entry());
        let mut node =
            entry.host(&params, nodes(&self.file), self).map_err(|problems| self.report(problems))?;
        for runner in &mut node.services {
            runner.flaws.clone_from(&flaws);
            runner.revoked = Revoked::of(entry.operations(), self.is_cloud());
        }
        Ok(node)
    }

    pub(super) fn is_cloud(&self) -> bool {
        !self.file.service.is_empty()
    }

    /// The members, as a roster takes them.
    pub(super) fn members(&self) -> Vec<identity::Member> {
        let keys = |member: &Member| {
            let keys = member.keys.iter().filter_map(|key| key.parse().ok());
            keys.map(|key| Validity { key, until: None }).collect()
        };
        let member = |member: &Member| identity::Member {
            node: NodeId(*member.index),
            address: member.address.to_string(),
            votes: member.voter,
            epoch: 0,
            keys: keys(member),
        };
        self.file.member.iter().map(member).collect()
    }

    /// The node as its roster service takes it.
    pub(super) fn identity(&self, key: SecretKey) -> identity::Node {
        let mark = match self.file.private_reads {
            false => OPEN_READS_MARK,
            // With users, no release has open reads. The mark would only make all earlier nodes restart at once.
            true if self.file.has_users() => "",
            true => PRIVATE_READS_MARK,
        };
        identity::Node {
            cluster: self.file.cluster.value.clone(),
            node: NodeId(*self.file.node),
            key,
            members: self.members(),
            settings: format!("{mark}{}", self.file.shared()),
        }
    }

    /// The members that the node has on its disk. Reading them changes nothing, so the node may run.
    ///
    /// # Errors
    /// If its key or its list of members cannot be read.
    pub fn stored_roster(&self) -> Result<Roster, ServeError> {
        let key = SecretKey::load(&self.path(&self.file.key))?;
        let file = self.path(&self.file.data).join("roster.json");
        Ok(RosterService::open(self.identity(key), &file)?.roster().clone())
    }

    /// The place where the node runs, for its protocol.
    pub(crate) fn place(&self) -> Place {
        Place { memory: super::memory::available(), alone: self.alone }
    }

    /// The folder with the data of one of its services.
    #[must_use]
    pub fn service_folder(&self, name: &str) -> PathBuf {
        service::folder(&self.path(&self.file.data), name)
    }

    /// A path of the file, from where the program runs.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.home.join(name)
    }

    /// Problems with what the file says, ready to be shown.
    #[must_use]
    pub fn report(&self, problems: Problems) -> Report {
        self.document.report(problems)
    }
}

/// A protocol that nobody knows, or parameters that it does not take.
pub(super) fn check_protocol(
    name: &Spanned<String>,
    params: Option<&Node>,
    nodes: u32,
    registry: &Registry,
    problems: &mut Problems,
) {
    match registry.find(name) {
        // Only the command that runs the node knows the code.
        None if GuestName::parse(name).is_some() => {}
        None => problems.push(Problem::unknown(name.span, "protocol", name, registry.names_and_aliases())),
        Some(entry) => {
            let mut params = registry.params(name, params);
            let bound = policies::bind(entry, &mut params, registry);
            if let Err(found) = bound.and_then(|bound| bound.entry().accepts(&params, nodes)) {
                problems.extend(found.list().iter().cloned());
            }
        }
    }
}

/// How many nodes a system has to begin with: those that join later are called otherwise.
pub(super) fn nodes(file: &NodeFile) -> u32 {
    let first = file.member.iter().map(|member| *member.index).filter(|index| *index < FIRST_JOINED);
    first.max().map_or(1, |last| last + 1)
}

fn check_members(file: &NodeFile, problems: &mut Problems) {
    let mut seen: Vec<u32> = Vec::new();
    for member in &file.member {
        if seen.contains(&member.index) {
            let message = format!("two members have the number {}", member.index.value);
            problems.push(Problem::new(member.index.span, message).expected("another number"));
        }
        seen.push(*member.index);
    }
    if !seen.contains(&file.node) {
        let message = format!("no member has the number {}", file.node.value);
        let known = seen.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        problems.push(Problem::new(file.node.span, message).expected(format!("one of {known}")));
    }
    if !file.member.iter().any(|member| member.voter) {
        let problem = Problem::new(file.node.span, "no member votes");
        problems.push(problem.help("set `voter = true` for the members that vote"));
    }
    let mut keys: Vec<&Spanned<String>> = Vec::new();
    for key in file.member.iter().flat_map(|member| &member.keys) {
        if let Err(error) = key.parse::<PublicKey>() {
            problems.push(Problem::new(key.span, format!("invalid key: {error}")));
        }
        if keys.contains(&key) {
            problems
                .push(Problem::new(key.span, "two members have the same key").expected("a key of its own"));
        }
        keys.push(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RIGHT: &str = r#"
cluster = "elections"
epoch = 1
node = 0
protocol = "raft"
listen = "127.0.0.1:7100"

[api]
listen = "127.0.0.1:7200"
token = "token"

[params]
heartbeat = "20ms"

[[member]]
index = 0
address = "127.0.0.1:7100"
keys = ["a"]

[[member]]
index = 1
address = "127.0.0.1:7101"
keys = ["b", "c"]
voter = false
"#;

    fn read(text: &str) -> Result<NodePlan, Report> {
        let key = |letter: u8| PublicKey([letter; 32]).to_string();
        let text = text.replace("\"a\"", &format!("\"{}\"", key(1)));
        let text = text.replace("\"b\"", &format!("\"{}\"", key(2)));
        let text = text.replace("\"c\"", &format!("\"{}\"", key(3)));
        NodePlan::read(
            Document::parse("NODE.toml", &text)?,
            PathBuf::new(),
            &crate::registration::with_raft(),
        )
    }

    #[test]
    fn a_node_is_read_with_its_defaults() {
        let plan = read(RIGHT).unwrap();
        assert_eq!((plan.file.key.as_str(), plan.file.log, plan.file.faults), ("key", LogLevel::Info, false));
        assert_eq!(plan.file.limits, Limits::default());
        let voters: Vec<bool> = plan.file.member.iter().map(|member| member.voter).collect();
        assert_eq!(voters, [true, false]);
    }

    #[test]
    fn what_is_wrong_is_shown_where_it_is() {
        for (right, wrong, told) in [
            ("node = 0", "node = 7", "no member has the number 7"),
            ("index = 1", "index = 0", "two members have the number 0"),
            ("\"b\"", "\"a\"", "two members have the same key"),
            ("\"b\"", "\"x\"", "invalid key"),
            ("\"raft\"", "\"rafd\"", "did you mean `raft`?"),
            ("heartbeat =", "heartbaet =", "did you mean `heartbeat`?"),
            ("\"20ms\"", "\"20s\"", "must be shorter than timeout_min"),
            ("listen = \"127.0.0.1:7100\"", "listen = \"127.0.0.1\"", "is not of the form HOST:PORT"),
            ("epoch = 1", "epoch = 0", "an integer of at least 1"),
            ("voter = false", "votes = false", "did you mean `voter`?"),
            ("node = 0\n", "", "missing key `node`"),
        ] {
            let text = RIGHT.replacen(right, wrong, 1);
            let report = read(&text).unwrap_err().to_string();
            assert!(report.contains(told), "{wrong}: {report}");
            assert!(report.contains("NODE.toml:"), "{report}");
        }
    }
}

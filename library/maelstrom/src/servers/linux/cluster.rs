//! All machines of a scenario, and the roles and checks that follow from their parameters.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::distribution::Files;
use seedbed_contract::ready::ONE_LEADER_PER_TERM;
use seedbed_contract::settings::{self, Node, Problem, Problems};
use seedbed_contract::{Check, NodeId};
use seedbed_runner::registry::programs::locate_folder;
use seedbed_runner::registry::servers::{NodeSpec, nodes_of};
use seedbed_runner::scenario::{Scenario, Workloads};
use seedbed_tracer::Host;

use super::http::{Directory, SERVED};
use super::lists::{self, Member};
use super::model_limits::ModelSettings;
use super::onlooker::{NEVER_PRINTED, SCRIPTS_PASS};
use super::output_metrics;
use super::placeholders::Placeholders;
use super::server::Server;
use crate::servers::params::Params;

/// The role to which the checks of elections apply.
pub(super) const LEADER: &str = "leader";
const ROLES_MAX: usize = 16;
const ROLE_LENGTH_MAX: usize = 40;
/// Selectors and the timeline have a meaning for these words.
const RESERVED_ROLES: [&str; 7] = ["all", "any", "random", "minority", "majority", "up", "down"];

#[derive(Debug, Default)]
pub(super) struct Cluster {
    servers: Vec<Server>,
    pub(super) hosts: Vec<Host>,
    pub(super) directory: Directory,
    pub(super) workloads: Workloads,
    pub(super) roles: &'static [&'static str],
    pub(super) checks: &'static [Check],
    pub(super) model: ModelSettings,
}

impl Cluster {
    /// Without a scenario, there are no nodes, and all checks that a scenario can have.
    pub(super) fn for_listing() -> Self {
        Self {
            roles: &[LEADER],
            checks: &[ONE_LEADER_PER_TERM, NEVER_PRINTED, SCRIPTS_PASS, SERVED],
            ..Self::default()
        }
    }

    pub(super) fn of(scenario: &Scenario, shared: &Node, files: &dyn Files) -> Result<Self, Problems> {
        let folder = settings::read::<Params>(shared)?.folder;
        let real_folder = locate_folder(&folder, files).map_err(|why| Problem::new(folder.span, why))?;
        let mut cluster = Self { workloads: scenario.workload.clone(), ..Self::default() };
        let mut addresses = BTreeSet::new();
        let mut members = Vec::new();
        for spec in nodes_of(scenario, shared)? {
            let mut params: Params = settings::read(&spec.params)?;
            let sends_http = sends_http(scenario, &spec, &params);
            params.run = match sends_http {
                true => Some(String::new().into()),
                false => params.run.filter(|run| !run.is_empty()),
            };
            if params.folder != folder {
                return Err(Problem::new(params.folder.span, "a class cannot have its own `folder`").into());
            }
            let mut values = Placeholders {
                index: spec.node.0,
                member: spec.member,
                nodes: scenario.cluster.nodes,
                name: spec.name.clone(),
                folder: real_folder.display().to_string(),
                ..Placeholders::default()
            };
            let address = address_of(&spec, &params, &values)?;
            if !addresses.insert(address) {
                let span = params.address.0.first().map_or(spec.span, |text| text.span);
                let problem = Problem::new(span, format!("two nodes have the address {address}"));
                return Err(problem
                    .help("write one for each node, or one such as \"10.0.0.{1+index}\"")
                    .into());
            }
            values.address = address.to_string();
            check_roles(&params, &spec)?;
            cluster.hosts.push(host(&spec, &params, address)?);
            cluster.directory.add(&spec, address, !sends_http);
            members.push(Member { spec, params, values });
        }
        let classes: Vec<&str> = scenario.class.iter().map(|class| class.name.as_str()).collect();
        for member in &members {
            let values =
                Placeholders { lists: lists::of(member, &members, &classes)?, ..member.values.clone() };
            cluster.servers.push(Server::of(&member.spec, &member.params, &values, files)?);
        }
        let roles: BTreeSet<&'static str> =
            cluster.servers.iter().flat_map(|server| &server.roles).map(|sign| sign.role).collect();
        if roles.len() > ROLES_MAX {
            return Err(Problem::new(
                scenario.protocol.span,
                format!("there are more than {ROLES_MAX} roles"),
            )
            .into());
        }
        output_metrics::check(&cluster)?;
        cluster.model = ModelSettings::of(scenario);
        cluster.roles = lasting_roles(roles.into_iter().collect());
        cluster.checks = lasting_checks(cluster.needed_checks());
        Ok(cluster)
    }

    fn needed_checks(&self) -> Vec<Check> {
        let mut signs = self.servers.iter().flat_map(|server| &server.roles);
        let has_terms = signs.any(|sign| sign.role == LEADER && sign.pattern.has_term());
        let has_never = self.servers.iter().any(|server| !server.never.is_empty());
        let has_scripts = self.servers.iter().any(|server| server.is_script);
        let checks = [
            has_terms.then_some(ONE_LEADER_PER_TERM),
            has_never.then_some(NEVER_PRINTED),
            has_scripts.then_some(SCRIPTS_PASS),
            self.has_http_clients().then_some(SERVED),
        ];
        checks.into_iter().flatten().collect()
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.servers.len() as u32).map(NodeId)
    }

    pub(super) fn server(&self, node: NodeId) -> &Server {
        &self.servers[node.0 as usize]
    }

    pub(super) const fn is_for_listing(&self) -> bool {
        self.servers.is_empty()
    }

    pub(super) fn has_http_clients(&self) -> bool {
        self.servers.iter().any(|server| server.sends_http)
    }

    pub(super) fn has_leaders(&self) -> bool {
        self.roles.contains(&LEADER)
    }
}

/// Whether a node has no program on purpose. Without requests to send, or without a class, its command was rather forgotten.
fn sends_http(scenario: &Scenario, spec: &NodeSpec, params: &Params) -> bool {
    let has_requests = !(scenario.workload.is_empty() && scenario.script.command.is_empty());
    let is_implied = has_requests && !spec.class.is_empty();
    scenario.maelstrom.is_none() && params.run.as_ref().map_or(is_implied, |run| run.is_empty())
}

fn address_of(spec: &NodeSpec, params: &Params, values: &Placeholders) -> Result<Ipv4Addr, Problem> {
    let text = match &params.address.0[..] {
        [] => return Ok(Ipv4Addr::from_bits(Ipv4Addr::new(127, 1, 0, 1).to_bits() + spec.node.0)),
        [only] => only,
        all @ [first, ..] => all
            .get(spec.member)
            .ok_or_else(|| Problem::new(first.span, format!("this list has no address for {}", spec.name)))?,
    };
    let address: Ipv4Addr =
        values.fill(text).parse().map_err(|_| Problem::new(text.span, "this is not an IPv4 address"))?;
    match address.octets() {
        [127, 0, ..] => Err(Problem::new(text.span, "127.0.0.0/16 is the loopback of each node")
            .help("programs that differ by their ports or their addresses there need no `address`")),
        [0 | 224.., ..] | [.., 255, 255] => Err(Problem::new(text.span, "no machine can have this address")),
        _ => Ok(address),
    }
}

/// A node answers to `n0`, `n1` and so on, also if it has a name.
fn host(spec: &NodeSpec, params: &Params, address: Ipv4Addr) -> Result<Host, Problem> {
    let is_host_name =
        spec.name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
    if !is_host_name {
        let problem = Problem::new(spec.span, format!("{:?} cannot be the name of a host", spec.name));
        return Err(problem.help("use letters, digits, `-`, `_` and `.` in `cluster.names`"));
    }
    let alias = Some(spec.node.to_string()).filter(|alias| *alias != spec.name);
    let mut host = match params.one_computer {
        true => {
            Host::new("localhost".into(), [spec.name.clone()].into_iter().chain(alias).collect(), address)
        }
        false => Host::new(spec.name.clone(), alias.into_iter().collect(), address),
    };
    if params.private_loopback {
        host.make_loopback_private();
    }
    Ok(host)
}

fn check_roles(params: &Params, spec: &NodeSpec) -> Result<(), Problem> {
    let is_word = |role: &str| {
        role.starts_with(|letter: char| letter.is_ascii_lowercase())
            && role.chars().all(|letter| letter.is_ascii_lowercase() || letter == '-')
            && role.len() <= ROLE_LENGTH_MAX
    };
    params.roles.iter().try_for_each(|(role, patterns)| {
        let span = patterns.0.first().map_or(spec.span, |pattern| pattern.span);
        if !is_word(role) || RESERVED_ROLES.contains(&role.as_str()) {
            return Err(Problem::new(span, format!("{role:?} cannot be the name of a role"))
                .expected("a word in lower case, such as `leader` or `follower`"));
        }
        match patterns.0.is_empty() {
            true => Err(Problem::new(span, format!("the role `{role}` has no pattern"))),
            false => Ok(()),
        }
    })
}

/// Descriptions borrow their names for ever. A hunt reads its scenario many times, so equal values share their memory.
fn lasting<T: PartialEq + ?Sized>(known: &Mutex<Vec<&'static T>>, value: Box<T>) -> &'static T {
    let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(equal) = known.iter().find(|it| ***it == *value) {
        return equal;
    }
    let leaked = Box::leak(value);
    known.push(leaked);
    leaked
}

pub(super) fn lasting_text(text: &str) -> &'static str {
    static KNOWN: Mutex<Vec<&str>> = Mutex::new(Vec::new());
    lasting(&KNOWN, text.into())
}

fn lasting_roles(roles: Vec<&'static str>) -> &'static [&'static str] {
    static KNOWN: Mutex<Vec<&[&str]>> = Mutex::new(Vec::new());
    lasting(&KNOWN, roles.into())
}

fn lasting_checks(checks: Vec<Check>) -> &'static [Check] {
    static KNOWN: Mutex<Vec<&[Check]>> = Mutex::new(Vec::new());
    lasting(&KNOWN, checks.into())
}

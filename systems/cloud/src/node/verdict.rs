//! The state of a cloud in a few sentences: what is wrong, and what to do.

use seedbed_real::deploy::duplicate_warning;
use seedbed_system_files::health::trouble::StorageTrouble;
use seedbed_transport::http::Stall;
use seedbed_transport::http::verdict::{Level, Verdict, listed};

use super::overview::{NodeState, Overview, ServiceState};
use super::storage;

/// The number of voters with which a cloud survives a failure.
pub(crate) const VOTERS_MIN: usize = 3;

/// The worst thing about the nodes of a cloud.
enum Trouble<'a> {
    Revoked,
    HungDisks(Vec<&'a NodeState>),
    /// A service has no majority without these nodes.
    Stopped(Vec<&'a NodeState>),
    /// No running node is ready. This is the one that was asked.
    NoneReady(&'a NodeState),
    /// A service has just a majority without these nodes.
    AtRisk(Vec<&'a NodeState>),
    FewVoters(usize),
    Down(Vec<&'a NodeState>),
    Unready(&'a NodeState),
    /// This node has the name of another one.
    Namesake(&'a NodeState),
}

fn trouble<'a>(overview: &'a Overview, asked: &'a NodeState) -> Option<Trouble<'a>> {
    let down: Vec<_> = overview.nodes.iter().filter(|node| !node.up).collect();
    if asked.revoked {
        return Some(Trouble::Revoked);
    }
    // Such a node casts no vote, and its services may not answer. What follows would blame the network for that.
    let hung = overview.hung_nodes();
    if !hung.is_empty() {
        return Some(Trouble::HungDisks(hung));
    }
    let unready = overview.nodes.iter().find(|node| node.unready.is_some()).map(Trouble::Unready);
    let is_none_ready = overview.nodes.iter().filter(|node| node.up).all(|node| node.unready.is_some());
    // During a replacement, one log lacks a voter. The dead voter in the other logs is the cause.
    let strength =
        |service: &&ServiceState| (service.spare_voters(), service.working.len() == service.voters.len());
    if let Some(weakest) = overview.services.iter().min_by_key(strength) {
        let lacking = overview.failed_voters(weakest);
        match weakest.spare_voters() {
            ..0 => return Some(Trouble::Stopped(if lacking.is_empty() { down } else { lacking })),
            _ if is_none_ready => {}
            0 if lacking.is_empty() => {
                // A small cloud always has too few voters, which must not hide a service that has stopped.
                return unready.or(Some(Trouble::FewVoters(weakest.voters.len())));
            }
            0 => return Some(Trouble::AtRisk(lacking)),
            1.. => {}
        }
    }
    if is_none_ready {
        return Some(Trouble::NoneReady(asked));
    }
    if !down.is_empty() {
        return Some(Trouble::Down(down));
    }
    // The nodes are in the order of their names.
    let namesakes = overview.nodes.windows(2).find(|pair| pair[0].name == pair[1].name);
    unready.or(namesakes.map(|pair| Trouble::Namesake(&pair[1])))
}

/// The troubles of files and disks that are worth a sentence beside that of the nodes.
fn storage_troubles(overview: &Overview, of_nodes: Option<&Trouble<'_>>) -> Vec<StorageTrouble> {
    let mut troubles = storage::troubles(overview);
    match of_nodes {
        Some(Trouble::Revoked) => troubles.clear(),
        Some(_) => troubles.retain(|trouble| !trouble.kind.is_symptom()),
        None => {}
    }
    troubles
}

/// For an operator, who has asked this node.
pub(crate) fn for_operators(overview: &Overview, asked: &NodeState) -> Verdict {
    let trouble = trouble(overview, asked);
    let of_storage = storage_troubles(overview, trouble.as_ref()).into_iter().map(Verdict::from);
    let of_nodes = trouble.map(|trouble| of_nodes(overview, asked, &trouble));
    let of_duplicates = overview.nodes.iter().filter_map(of_duplicate);
    of_stalls(overview)
        .into_iter()
        .chain(of_storage)
        .chain(of_nodes.or_else(|| overview.broken_link.clone()))
        .chain(concerns(overview).cloned())
        .chain(of_duplicates)
        .chain(of_clocks(overview))
        .reduce(Verdict::and)
        .unwrap_or_else(|| good(overview))
}

/// One stall is enough for a verdict. The status of each node has all of its own.
fn of_stalls(overview: &Overview) -> Option<Verdict> {
    let (node, stall) = first_stall(overview)?;
    Some(stall.verdict(node.node, |node| overview.name_of(node)))
}

fn of_clocks(overview: &Overview) -> Option<Verdict> {
    let wrong: Vec<&NodeState> = overview.nodes.iter().filter(|node| node.has_wrong_clock).collect();
    let text = format!("Check the clock of {}: it is more than 10 minutes off the others.", names(&wrong));
    (!wrong.is_empty()).then_some(Verdict { level: Level::Warning, text })
}

fn of_duplicate(node: &NodeState) -> Option<Verdict> {
    let warning = duplicate_warning(&node.name, node.duplicate.as_deref()?);
    Some(Verdict { level: Level::Warning, text: format!("{warning}.") })
}

fn of_nodes(overview: &Overview, asked: &NodeState, trouble: &Trouble<'_>) -> Verdict {
    let text = match trouble {
        Trouble::Revoked => format!("{} has left the cloud. Ask another node.", asked.name),
        Trouble::HungDisks(nodes) => {
            let down: Vec<_> = overview.nodes.iter().filter(|it| !it.up && !it.health.disk_hangs).collect();
            let hang = match nodes.as_slice() {
                [node] => format!("The disk of {} hangs, so that node is not ready. Check it", node.name),
                _ => format!("The disks of {} hang, so these nodes are not ready. Check them", names(nodes)),
            };
            let also = if down.is_empty() { String::new() } else { format!(" {}.", absence(&down)) };
            format!("{hang}: a node continues by itself once its disk answers.{also}")
        }
        Trouble::Stopped(nodes) => format!(
            "The cloud has stopped, because too few voters work{}. Start the nodes, or check the network. If they are lost, \
                 make a backup from the remaining disks with `seedbed cloud rescue`, and use `seedbed cloud restore`.",
            if nodes.is_empty() { String::new() } else { format!(": {}", absence(nodes)) }
        ),
        Trouble::AtRisk(nodes) => {
            format!("{}, so the next failure stops the cloud. {}", absence(nodes), remedy(nodes))
        }
        Trouble::FewVoters(voters) => format!(
            "The cloud has {voters} of the {VOTERS_MIN} voters that it needs, so the next failure stops the cloud. {}",
            match overview.nodes.iter().find(|node| node.up && node.votes.len() < overview.services.len()) {
                Some(node) => format!("Add one with `seedbed cloud promote {}`.", node.name),
                None => "Add a machine with `seedbed cloud invite`.".into(),
            }
        ),
        Trouble::Down(nodes) => format!("{}. {}", absence(nodes), remedy(nodes)),
        Trouble::Namesake(node) => format!(
            "Two nodes have the name {}. Change `name` in the file NODE.toml of {}, and restart that node.",
            node.name, node.node
        ),
        Trouble::NoneReady(node) => {
            let down: Vec<_> = overview.nodes.iter().filter(|it| !it.up).collect();
            let also = if down.is_empty() { String::new() } else { format!(" {}.", absence(&down)) };
            let reason = node.unready.as_deref().unwrap_or_default();
            format!(
                "No node can take all requests. {} is not ready: {reason}.{also} Read the logs if that lasts.",
                node.name
            )
        }
        Trouble::Unready(node) => {
            format!(
                "{} is not ready: {}. Read its log if that lasts.",
                node.name,
                node.unready.as_deref().unwrap_or_default()
            )
        }
    };
    Verdict { level: trouble.level(), text }
}

/// For a user who may not see the nodes.
pub(crate) fn for_users(overview: &Overview, asked: &NodeState) -> Verdict {
    let of_nodes = trouble(overview, asked);
    let of_storage = storage_troubles(overview, of_nodes.as_ref());
    let of_storage =
        of_storage.iter().map(|it| Verdict { level: it.kind.level(), text: it.kind.text_for_users().into() });
    let of_stalls = first_stall(overview).map(|_| Verdict {
        level: Level::Bad,
        text: "New data does not reach all machines of the cloud.".into(),
    });
    // A lesser concern may be the failed task of another user.
    let of_services = concerns(overview).find(|it| it.level == Level::Bad);
    let of_services = of_services.map(|_| Verdict::bad("A service of the cloud has stopped."));
    let all = of_stalls
        .into_iter()
        .chain(of_services)
        .chain(of_storage)
        .chain(of_nodes.as_ref().map(of_nodes_for_users));
    match all.max_by_key(|it| it.level) {
        Some(Verdict { level, text }) => Verdict { level, text: format!("{text} Tell your administrator.") },
        None => Verdict { level: Level::Good, text: "The cloud works.".into() },
    }
}

fn of_nodes_for_users(trouble: &Trouble<'_>) -> Verdict {
    let text = match trouble {
        Trouble::Revoked => "This node has left the cloud.",
        Trouble::HungDisks(_) => "A disk of the cloud hangs, so requests may fail.",
        Trouble::Stopped(_) => "The cloud has stopped, because too few of its machines work.",
        Trouble::NoneReady(_) => "A service of the cloud has stopped.",
        Trouble::AtRisk(_) | Trouble::FewVoters(_) => {
            "Too few machines are left over, so the next failure stops the cloud."
        }
        Trouble::Down(_) | Trouble::Unready(_) | Trouble::Namesake(_) => {
            "The cloud works, but one of its machines needs care."
        }
    };
    Verdict { level: trouble.level(), text: text.into() }
}

fn good(overview: &Overview) -> Verdict {
    let survives = match overview.services.iter().map(ServiceState::spare_voters).min() {
        None => String::new(),
        Some(1) => ", and the cloud survives the failure of one voter".into(),
        Some(spare) => format!(", and the cloud survives the failure of {spare} voters"),
    };
    Verdict { level: Level::Good, text: format!("All {} nodes are ready{survives}.", overview.nodes.len()) }
}

/// What the running nodes have found in their own services.
fn concerns(overview: &Overview) -> impl Iterator<Item = &Verdict> {
    overview.nodes.iter().filter(|node| node.up).filter_map(|node| node.health.concern.as_ref())
}

impl Trouble<'_> {
    const fn level(&self) -> Level {
        if matches!(self, Self::Revoked | Self::HungDisks(_) | Self::Stopped(_) | Self::NoneReady(_)) {
            Level::Bad
        } else {
            Level::Warning
        }
    }
}

/// A stall, and the node that reports it.
fn first_stall(overview: &Overview) -> Option<(&NodeState, &Stall)> {
    overview.nodes.iter().find_map(|node| Some((node, node.health.stalls.first()?)))
}

pub(crate) fn names(nodes: &[&NodeState]) -> String {
    listed(&nodes.iter().map(|node| &node.name).collect::<Vec<_>>())
}

pub(super) fn absence(nodes: &[&NodeState]) -> String {
    let what = if nodes.iter().any(|node| node.up) { "run all services" } else { "answer" };
    format!("{} {} not {what}", names(nodes), if nodes.len() == 1 { "does" } else { "do" })
}

pub(super) fn remedy(nodes: &[&NodeState]) -> String {
    match nodes {
        [node] if node.up => "Read its log, and start it again.".into(),
        [node] if node.votes.is_empty() => {
            format!("Start it again, or remove it with `seedbed cloud retire {}`.", node.name)
        }
        [node] => format!("Start it again, or replace it with `seedbed cloud replace {} NEW`.", node.name),
        _ => "Start them again, or replace them with `seedbed cloud replace`.".into(),
    }
}

#[cfg(test)]
mod tests {
    use seedbed_contract::NodeId;

    use super::*;

    /// A cloud of three voters, on `working` of which the service answers.
    fn cloud(working: u32) -> Overview {
        let node = |number| NodeState {
            node: NodeId(number),
            name: format!("m{number}"),
            up: true,
            ..NodeState::default()
        };
        let (voters, working) = ((0..3).map(NodeId).collect(), (0..working).map(NodeId).collect());
        let services = vec![ServiceState { voters, working, ..ServiceState::default() }];
        Overview { nodes: (0..3).map(node).collect(), services, ..Overview::default() }
    }

    #[test]
    fn hung_disks_are_named_in_the_place_of_their_symptoms() {
        let mut overview = cloud(1);
        overview.nodes[0].unready = Some("there is no leader".into());
        overview.nodes[1..].iter_mut().for_each(|node| node.health.disk_hangs = true);
        let Verdict { level, text } = for_operators(&overview, &overview.nodes[0]);
        assert_eq!(level, Level::Bad);
        assert!(text.starts_with("The disks of m1 and m2 hang") && !text.contains("network"), "{text}");
    }

    #[test]
    fn a_stall_is_bad_and_names_both_nodes() {
        let mut overview = cloud(3);
        assert_eq!(for_operators(&overview, &overview.nodes[0]).level, Level::Good);
        overview.nodes[1].health.stalls.push(Stall::new(Some(NodeId(2)), Some("kv"), "why"));
        let Verdict { level, text } = for_operators(&overview, &overview.nodes[0]);
        assert!(text.starts_with("The replication of kv from m1 to m2 has stalled: why."), "{text}");
        assert_eq!([level, for_users(&overview, &overview.nodes[0]).level], [Level::Bad; 2]);
    }
}

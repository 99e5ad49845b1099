//! Moves the chunks of a node that leaves. Repair does the work; this decides whether it may begin, and when it has ended.

use seedbed_contract::NodeId;
use seedbed_core_files::{Answer, CHUNK, Census, Command, Files, NAME, NodeState as Storage, Query, Reply};
use seedbed_system_log::guard::Margin;
use seedbed_transport::host::Handle;
use seedbed_transport::http::{ApiState, Problem};
use serde_json::json;

use super::CloudNode;
use super::members::refused;
use super::overview::{NodeState, Overview};
use super::steps::{Step, Steps};

/// The chunks of a cloud without one of its nodes.
pub(super) struct Drain {
    /// It counts only the copies on the other nodes that are up.
    census: Census,
    /// How many of those take chunks.
    takers: usize,
}

async fn census(files: &Handle<Files>, query: Query) -> Result<Census, Problem> {
    match ApiState::internal(files.clone()).ask(Command::from(query)).await? {
        Reply::Answer(Answer::Census(census)) => Ok(*census),
        Reply::Refused(error) => Err(seedbed_system_files::rest::problem(error)),
        _ => Err(Problem::unexpected_reply()),
    }
}

impl Drain {
    /// Refuses if the other nodes cannot take over. Returns none if the node stores no chunks, and never has.
    pub(super) async fn check(
        cloud: &CloudNode,
        overview: &Overview,
        node: &NodeState,
        margin: Margin,
    ) -> Result<Option<Self>, Problem> {
        let Some(files) = cloud.site.service_with(NAME).and_then(|(_, service)| service.handle::<Files>())
        else {
            return Ok(None);
        };
        let layout = census(&files, Query::Census(Vec::new())).await?.layout;
        if !layout.nodes.contains_key(&node.node) {
            return Ok(None);
        }
        let stays = |other| other != node.node && overview.find(other).is_some_and(|other| other.up);
        let census = census(&files, layout.census_of(stays)).await?;
        let takes = |known: &seedbed_core_files::StorageNode| {
            // A full node is good enough if it needs no further chunk.
            let is_complete = census.chunks.iter().take(layout.copies.into()).all(|chunks| *chunks == 0);
            known.accepts(CHUNK as u32)
                || is_complete && known.state == Storage::Up && known.assignment.weight > 0
        };
        let takers = layout.nodes.iter().filter(|(other, known)| stays(**other) && takes(known)).count();
        let (name, copies, lacking) = (&node.name, usize::from(layout.copies), census.chunks[0]);
        if takers == 0 {
            return Err(refused(format!(
                "no other node has room for the chunks of {name}: let another machine join first"
            )));
        }
        if !node.up && !node.revoked && lacking > 0 && layout.nodes[&node.node].holdings.chunks > 0 {
            return Err(refused(format!(
                "{name} may have the last copy of {lacking} chunks: start it or the other nodes, or delete the files that \
                 `seedbed files health --damaged` names"
            )));
        }
        // Such as a machine that has failed just after joining: the cloud loses nothing with it.
        let is_unused = !node.up
            && node.votes.len() < overview.services.len()
            && layout.nodes[&node.node].holdings.chunks == 0;
        if takers < copies && margin == Margin::Needed && !node.revoked && !is_unused {
            return Err(refused(format!(
                "without {name}, {takers} nodes would have room for files, and each chunk should have {copies} copies: let another \
                 machine join first, or add --force"
            )));
        }
        Ok(Some(Self { census, takers }))
    }

    /// Says what it waits for; none once the other nodes have all copies.
    pub(super) async fn step(self, steps: &Steps<'_>, me: NodeId, node: &NodeState) -> Step {
        let Self { census, takers } = self;
        let own = &census.layout.nodes[&node.node];
        if own.assignment.weight > 0 {
            steps.post(me, "/api/v1/storage/nodes", &json!({ "node": node.node, "weight": 0 })).await?;
            return Ok(Some(format!("{} takes no further chunks", node.name)));
        }
        let copies = usize::from(census.layout.copies);
        let lacking: u64 = census.chunks.iter().take(copies.min(takers)).sum();
        // While clients write, there are always fresh chunks whose last copy is on its way. `missing` leaves them out.
        let is_done =
            lacking == 0 || census.missing == 0 && census.chunks[0] == 0 || own.holdings.chunks == 0;
        let all: u64 = census.chunks.iter().sum();
        Ok((!is_done && !node.revoked)
            .then(|| format!("{lacking} of {all} chunks still need copies on the other nodes")))
    }
}

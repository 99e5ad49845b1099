//! The steps of a change of members, and its one record in the audit log.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use futures_util::future::try_join_all;
use seedbed_contract::NodeId;
use seedbed_system_log::guard::Margin;
use seedbed_transport::http::{AuditRecord, Problem};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::audit::{self, Line};
use super::draining::Drain;
use super::members::refused;
use super::overview::{NodeState, Overview, ServiceState};
use super::routes::{CLOSE, SETTLE};
use super::succession::{Move, Succession};
use super::verdict::VOTERS_MIN;
use super::votes::{check_addition, check_candidate, check_removal};
use super::{CloudNode, failed, unavailable};
use crate::files::SCHEDULER;
use crate::logs::log_in;

/// What a step has done or waits for; none if nothing was left to do.
pub(super) type Step = Result<Option<String>, Problem>;

/// A change of members, and the state of the cloud from which its next step follows.
pub(super) struct Steps<'a> {
    cloud: &'a CloudNode,
    overview: &'a Overview,
    /// The whole change, as the audit log shows it.
    action: String,
    detail: Detail,
}

/// The detail of the audit record. Unlike a name, a number is never used again.
#[derive(Deserialize, Eq, PartialEq, Serialize)]
struct Detail {
    members: BTreeSet<NodeId>,
}

/// The body of a request that changes one log.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum LogChange {
    Add(NodeId),
    AddLearner(NodeId),
    Remove(NodeId),
}

impl<'a> Steps<'a> {
    pub(super) fn new(
        cloud: &'a CloudNode,
        overview: &'a Overview,
        action: String,
        members: &[NodeId],
    ) -> Self {
        Self { cloud, overview, action, detail: Detail { members: members.iter().copied().collect() } }
    }

    /// Sends a request that changes the cloud. The record comes first, so that no interruption hides a change.
    pub(super) async fn post(&self, node: NodeId, path: &str, body: &Value) -> Result<(), Problem> {
        self.record_once().await?;
        self.cloud.post(node, path, body).await.map(drop)
    }

    /// Records the change, unless an earlier step has done so on any node.
    async fn record_once(&self) -> Result<(), Problem> {
        let members = self.detail.members.clone();
        let concerns_members = move |line: &Line| {
            // After a change of a single log, the same command is a new change.
            line.action.ends_with("/voters")
                || serde_json::from_str::<Detail>(&line.detail)
                    .is_ok_and(|other| !other.members.is_disjoint(&members))
        };
        let files = self.cloud.audit.recent_files();
        let search = tokio::task::spawn_blocking(move || audit::last_in(&files, concerns_members));
        let last = search.await.map_err(failed)?;
        let detail = json!(self.detail).to_string();
        if !last.is_some_and(|line| line.action == self.action && line.detail == detail) {
            self.cloud.record(AuditRecord {
                user: None,
                action: self.action.clone(),
                detail,
                status: StatusCode::ACCEPTED,
            });
        }
        Ok(())
    }

    async fn change_log(&self, service: &ServiceState, change: LogChange) -> Result<(), Problem> {
        let (LogChange::Add(node) | LogChange::AddLearner(node) | LogChange::Remove(node)) = change;
        let me = self.cloud.me();
        let log = log_in(&self.cloud.site.plan, &service.protocol).ok_or_else(Problem::unexpected_reply)?;
        // A voter that stays knows the leader, and lives to see the end of the change.
        let voter = service.working.iter().copied().min_by_key(|voter| (*voter == node, *voter != me));
        match self.post(voter.unwrap_or(me), log.voters_path(), &json!(change)).await {
            // The leader may not have heard of a new node yet, or another change is under way.
            Err(problem) if problem.status == StatusCode::CONFLICT => Err(unavailable(problem.detail)),
            response => response,
        }
    }

    async fn give_vote(&self, service: &ServiceState, node: &NodeState) -> Step {
        check_addition(self.overview, service, node)?;
        if service.protocol == SCHEDULER {
            self.cloud.post(node.node, SETTLE, &json!({ "modules": true })).await?;
        }
        self.change_log(service, LogChange::Add(node.node)).await?;
        Ok(Some(format!("{} votes in {}", node.name, service.name)))
    }

    async fn take_vote(&self, service: &ServiceState, node: &NodeState) -> Step {
        if service.protocol == SCHEDULER {
            // Only a majority of the hubs has each module.
            let others = service.working.iter().filter(|voter| **voter != node.node);
            let body = json!({ "modules": true });
            try_join_all(others.map(|voter| self.cloud.post(*voter, SETTLE, &body))).await?;
        }
        // As a learner, the node keeps its replica, so it can get its vote back at once.
        self.change_log(service, LogChange::AddLearner(node.node)).await?;
        Ok(Some(format!("{} no longer votes in {}", node.name, service.name)))
    }

    /// Cancels a vote that a dead node was about to get. The leader would grant it unchecked when that node returns.
    async fn cancel_pending_vote(&self) -> Step {
        for service in &self.overview.services {
            let mut joining = service.joining.iter().filter_map(|node| self.overview.find(*node));
            if let Some(node) = joining.find(|node| !node.up) {
                self.change_log(service, LogChange::AddLearner(node.node)).await?;
                return Ok(Some(format!("{} no longer waits for a vote in {}", node.name, service.name)));
            }
        }
        Ok(None)
    }

    /// Brings all logs to a node before any vote changes.
    async fn catch_up(&self, node: &NodeState) -> Step {
        let mut services =
            self.overview.services.iter().filter(|service| !service.voters.contains(&node.node));
        if let Some(service) = services.clone().find(|service| !service.learners.contains(&node.node)) {
            self.change_log(service, LogChange::AddLearner(node.node)).await?;
            return Ok(Some(format!("{} is a learner in {}", node.name, service.name)));
        }
        match services.find(|service| !service.caught_up.contains(&node.node)) {
            Some(service) => {
                Err(unavailable(format!("{} has not caught up in {} yet", node.name, service.name)))
            }
            None => Ok(None),
        }
    }

    pub(super) async fn promote(&self, node: &NodeState) -> Step {
        check_candidate(node)?;
        let lacking: Vec<&ServiceState> =
            self.overview.services.iter().filter(|service| !service.voters.contains(&node.node)).collect();
        let Some(first) = lacking.first() else { return Ok(None) };
        for service in &lacking {
            check_addition(self.overview, service, node)?;
        }
        if let Some(step) = self.cancel_pending_vote().await? {
            return Ok(Some(step));
        }
        self.give_vote(first, node).await
    }

    pub(super) async fn demote(&self, node: &NodeState) -> Step {
        let has_vote = |service: &&ServiceState| {
            service.voters.contains(&node.node) || service.joining.contains(&node.node)
        };
        match self.overview.services.iter().find(has_vote) {
            Some(service) => self.take_vote(service, node).await,
            None => Ok(None),
        }
    }

    pub(super) async fn retire(&self, node: &NodeState, drain: Option<Drain>) -> Step {
        let me = self.cloud.me();
        if let Some(step) = self.demote(node).await? {
            return Ok(Some(step));
        }
        if let Some(drain) = drain
            && let Some(step) = drain.step(self, me, node).await?
        {
            return Ok(Some(step));
        }
        // The hubs drop a learner by themselves when it leaves the cloud.
        let learns =
            |service: &&ServiceState| service.protocol != SCHEDULER && service.learners.contains(&node.node);
        if let Some(service) = self.overview.services.iter().find(learns) {
            self.change_log(service, LogChange::Remove(node.node)).await?;
            return Ok(Some(format!("{} has left {}", node.name, service.name)));
        }
        if node.up {
            // Documents and the audit log are first on the node that has taken them.
            self.record_once().await?;
            if !self.cloud.post(node.node, CLOSE, &json!({})).await?.is_empty() {
                return Ok(Some(format!("{} is ending its programs", node.name)));
            }
            let others =
                self.overview.nodes.iter().filter(|it| it.up && it.node != node.node && !it.votes.is_empty());
            let body = json!({ "from": node.node });
            try_join_all(
                others.map(|it| it.node).chain([me]).map(|other| self.cloud.post(other, SETTLE, &body)),
            )
            .await?;
        }
        if !node.revoked {
            self.post(me, "/api/v1/keys/revoke", &json!({ "node": node.node })).await?;
        }
        Ok(None)
    }

    pub(super) async fn replace(&self, dead: &NodeState, new: &NodeState) -> Step {
        if dead.up {
            return Err(refused(format!(
                "{0} is up: promote {1}, and then run `seedbed cloud retire {0}`",
                dead.name, new.name
            )));
        }
        // With an even number of voters, the new node was promoted in advance.
        let would_shrink = |service: &ServiceState| {
            let has_extra_voter = service.voters.len() > VOTERS_MIN && service.voters.len().is_multiple_of(2);
            !has_extra_voter && [dead, new].iter().all(|it| service.voters.contains(&it.node))
        };
        if self.overview.services.iter().any(would_shrink) {
            return Err(refused(format!(
                "{} is a voter already: name a node that has no vote, or run `seedbed cloud retire {}`",
                new.name, dead.name
            )));
        }
        check_candidate(new)?;
        // The new node brings the room that the dead one had, so no more can be asked.
        let drain = Drain::check(self.cloud, self.overview, dead, Margin::Waived).await?;
        let succession = Succession { overview: self.overview, dead, new };
        let Some(next) = succession.next_move() else { return self.retire(dead, drain).await };
        if let Some(step) = self.cancel_pending_vote().await? {
            return Ok(Some(step));
        }
        if let Some(step) = self.catch_up(new).await? {
            return Ok(Some(step));
        }
        match next {
            Move::GiveVote { service } => self.give_vote(service, new).await,
            Move::TakeVote { service, from } => {
                check_removal(self.overview, from, Margin::Waived)?;
                self.take_vote(service, from).await
            }
        }
    }
}

//! Changes of members, in all services at once.
//!
//! A change keeps no state of its own. Each request looks at the cloud, checks that the whole change is safe, makes the next
//! step, and says how far it is. So a client repeats the request until it is done, also after an interruption.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::try_join_all;
use seedbed_contract::NodeId;
use seedbed_runtime::http::Problem;
use seedbed_runtime::identity::Statement;
use seedbed_system_log::voters::path_of;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::draining::Drain;
use super::overview::{NodeState, Overview, ServiceState, spare_voters};
use super::routes::{CLOSE, MEMBERS, SETTLE};
use super::verdict::{VOTERS_MIN, names};
use super::{CloudNode, failed, unavailable};
use crate::files::{SCHEDULER, SEEKS_VOTE};

const VOTERS_MAX: usize = 9;
/// The time between two steps of a node that seeks a vote.
const PAUSE: Duration = Duration::from_millis(200);

/// What an operator wants. Nodes have their names or their numbers.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case", tag = "change")]
pub(crate) enum Change {
    Promote {
        node: String,
    },
    Demote {
        node: String,
        #[serde(default)]
        force: bool,
    },
    Retire {
        node: String,
        #[serde(default)]
        force: bool,
    },
    Replace {
        node: String,
        with: String,
    },
}

#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Progress {
    pub(crate) state: ChangeState,
    pub(crate) text: String,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ChangeState {
    Going,
    /// A step has failed for a reason that may pass, such as an election.
    Waiting,
    Done,
}

/// What a step has done or waits for; none if nothing was left to do.
type Step = Result<Option<String>, Problem>;

/// Whether an operator accepts a cloud that survives no further failure.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Margin {
    Needed,
    Waived,
}

/// Which of two nodes with the same name an operator means.
#[derive(Clone, Copy)]
enum Preference {
    Up,
    /// One that is still in the cloud, and of these one that is down.
    Leaving,
    /// One that is down, even if it has left the cloud.
    Dead,
}

pub(super) fn refused(detail: String) -> Problem {
    Problem::new(StatusCode::CONFLICT, detail)
}

impl CloudNode {
    pub(super) async fn change_members(&self, change: &Change) -> Result<Progress, Problem> {
        // A node that has just joined lacks the name of a dead one.
        self.gossip().await;
        let overview = self.overview().await;
        if let Some(me) = overview.find(self.me()).filter(|me| me.revoked) {
            return match change {
                Change::Retire { node, .. } if *node == me.name || *node == me.node.to_string() => {
                    Ok(Progress { state: ChangeState::Done, text: retired(me) })
                }
                _ => Err(Problem::new(
                    StatusCode::MISDIRECTED_REQUEST,
                    "this node has left the cloud: ask another one",
                )),
            };
        }
        check_cloud(&overview)?;
        let margin = |force: bool| if force { Margin::Waived } else { Margin::Needed };
        let (step, done) = match change {
            Change::Promote { node } => {
                let node = self.resolve(&overview, node, Preference::Up)?;
                (
                    self.promote(&overview, &node, |_| true).await?,
                    format!("{} votes in all services", node.name),
                )
            }
            Change::Demote { node, force } => {
                let node = self.resolve(&overview, node, Preference::Leaving)?;
                check_votes(&overview, &node, margin(*force))?;
                (self.demote(&overview, &node).await?, format!("{} votes in no service", node.name))
            }
            Change::Retire { node, force } => {
                let node = self.resolve(&overview, node, Preference::Leaving)?;
                check_votes(&overview, &node, margin(*force))?;
                if node.node == self.me() {
                    return self.hand_over(&overview, *force).await;
                }
                let drain = Drain::check(self, &overview, &node, margin(*force)).await?;
                (self.retire(&overview, &node, drain).await?, retired(&node))
            }
            Change::Replace { node, with } => {
                let (dead, new) = (
                    self.resolve(&overview, node, Preference::Dead)?,
                    self.resolve(&overview, with, Preference::Up)?,
                );
                (
                    self.replace(&overview, &dead, &new).await?,
                    format!("{} has replaced {}, whose key is revoked", new.name, dead.name),
                )
            }
        };
        Ok(Progress {
            state: if step.is_none() { ChangeState::Done } else { ChangeState::Going },
            text: step.unwrap_or(done),
        })
    }

    /// The node with this name or number. It may have left the cloud already.
    fn resolve(&self, overview: &Overview, text: &str, preference: Preference) -> Result<NodeState, Problem> {
        let members = self.site.roster_service.roster().members();
        let gone = |node| NodeState { node, name: self.name_of(node), revoked: true, ..NodeState::default() };
        let all = members
            .iter()
            .map(|member| overview.find(member.node).cloned().unwrap_or_else(|| gone(member.node)));
        let mut found: Vec<NodeState> =
            all.filter(|it| it.name == text || it.node.to_string() == text).collect();
        let rank = |it: &NodeState| match preference {
            Preference::Up => (it.up, !it.revoked),
            Preference::Leaving => (overview.find(it.node).is_some(), !it.up),
            Preference::Dead => (!it.up, overview.find(it.node).is_some()),
        };
        let best = found.iter().map(rank).max();
        found.retain(|it| Some(rank(it)) == best);
        match &found[..] {
            [] => {
                let known = names(&overview.nodes.iter().collect::<Vec<_>>());
                Err(Problem::bad_request(format!("the cloud has no node {text:?}: it has {known}")))
            }
            [first, others @ ..] if others.is_empty() || overview.find(first.node).is_none() => {
                Ok(first.clone())
            }
            several => {
                let numbers: Vec<String> = several.iter().map(|it| it.node.to_string()).collect();
                Err(Problem::bad_request(format!(
                    "several nodes have that name: choose one of {}",
                    numbers.join(", ")
                )))
            }
        }
    }

    /// Lets another node go on with the retirement of this one, which cannot revoke its own key.
    async fn hand_over(&self, overview: &Overview, force: bool) -> Result<Progress, Problem> {
        let other =
            overview.nodes.iter().filter(|it| it.up && it.node != self.me()).max_by_key(|it| it.votes.len());
        let other = other.ok_or_else(|| refused("no other node is up".into()))?;
        let change = json!(Change::Retire { node: self.me().to_string(), force });
        serde_json::from_slice(&self.post(other.node, MEMBERS, &change).await?).map_err(failed)
    }

    async fn change_log(&self, service: &ServiceState, change: Value) -> Result<(), Problem> {
        // A voter that stays knows the leader, and lives to see the end of the change.
        let is_concerned =
            |voter: &&NodeId| change.as_object().is_some_and(|it| it.values().any(|node| *node == voter.0));
        let voter = service.working.iter().find(|voter| !is_concerned(voter)).or(service.working.first());
        match self.post(voter.copied().unwrap_or(self.me()), path_of(&service.protocol), &change).await {
            // The leader may not have heard of a new node yet, or another change is under way.
            Err(problem) if problem.status == StatusCode::CONFLICT => Err(unavailable(problem.detail)),
            answer => answer.map(drop),
        }
    }

    async fn promote(
        &self,
        overview: &Overview,
        node: &NodeState,
        is_wanted: impl Fn(&ServiceState) -> bool,
    ) -> Step {
        if node.revoked {
            return Err(refused(format!(
                "the key of {} is revoked: let its machine join as a new node",
                node.name
            )));
        }
        if !node.up {
            return Err(refused(format!("{} does not answer: start it first", node.name)));
        }
        let lacks_it = |service: &&ServiceState| is_wanted(service) && !service.voters.contains(&node.node);
        let Some(service) = overview.services.iter().find(lacks_it) else { return Ok(None) };
        if service.working.len() >= VOTERS_MAX {
            return Err(refused(format!("a cloud has at most {VOTERS_MAX} voters")));
        }
        if service.protocol == SCHEDULER {
            self.post(node.node, SETTLE, &json!({ "modules": true })).await?;
        }
        self.change_log(service, json!({ "add": node.node })).await?;
        Ok(Some(format!("{} votes in {}", node.name, service.name)))
    }

    async fn demote(&self, overview: &Overview, node: &NodeState) -> Step {
        let Some(service) = overview.services.iter().find(|service| service.voters.contains(&node.node))
        else {
            return Ok(None);
        };

        if service.protocol == SCHEDULER {
            // Only a majority of the hubs has each module.
            let others = service.working.iter().filter(|voter| **voter != node.node);
            let body = json!({ "modules": true });
            try_join_all(others.map(|voter| self.post(*voter, SETTLE, &body))).await?;
        }
        // A removed node may never learn of that, and would wait for a leader. As a learner, it goes on serving its clients.
        self.change_log(service, json!({ "add_learner": node.node })).await?;
        Ok(Some(format!("{} no longer votes in {}", node.name, service.name)))
    }

    async fn retire(&self, overview: &Overview, node: &NodeState, drain: Option<Drain>) -> Step {
        if let Some(step) = self.demote(overview, node).await? {
            return Ok(Some(step));
        }
        if let Some(drain) = drain
            && let Some(step) = drain.step(self, node).await?
        {
            return Ok(Some(step));
        }
        // The hubs drop a learner by themselves when it leaves the cloud.
        let learns =
            |service: &&ServiceState| service.protocol != SCHEDULER && service.learners.contains(&node.node);
        if let Some(service) = overview.services.iter().find(learns) {
            self.change_log(service, json!({ "remove": node.node })).await?;
            return Ok(Some(format!("{} has left {}", node.name, service.name)));
        }
        if node.up {
            // Documents and the audit log are first on the node that has taken them.
            self.post(node.node, CLOSE, &json!({})).await?;
            let others =
                overview.nodes.iter().filter(|it| it.up && it.node != node.node && !it.votes.is_empty());
            let body = json!({ "from": node.node });
            try_join_all(
                others.map(|it| it.node).chain([self.me()]).map(|other| self.post(other, SETTLE, &body)),
            )
            .await?;
        }
        if !node.revoked {
            self.post(self.me(), "/api/v1/keys/revoke", &json!({ "node": node.node })).await?;
        }
        Ok(None)
    }

    async fn replace(&self, overview: &Overview, dead: &NodeState, new: &NodeState) -> Step {
        if dead.up {
            return Err(refused(format!(
                "{0} is up: promote {1}, and then run `seedbed cloud retire {0}`",
                dead.name, new.name
            )));
        }
        let would_shrink = |service: &ServiceState| {
            service.voters.len() <= VOTERS_MIN
                && [dead, new].iter().all(|it| service.voters.contains(&it.node))
        };
        if overview.services.iter().any(would_shrink) {
            return Err(refused(format!("{} is a voter already: name a node that has no vote", new.name)));
        }
        // The new node brings the room that the dead one had, so no more can be asked.
        let drain = Drain::check(self, overview, dead, Margin::Waived).await?;
        match self.promote(overview, new, |service| service.voters.contains(&dead.node)).await? {
            Some(step) => Ok(Some(step)),
            None => self.retire(overview, dead, drain).await,
        }
    }
}

fn retired(node: &NodeState) -> String {
    format!("{} is retired, and its key is revoked. Its machine may be switched off", node.name)
}

pub(crate) fn check_versions(overview: &Overview) -> Result<(), Problem> {
    // A node that has just started or stopped looks the same for a moment.
    match overview.nodes.iter().find(|node| node.outdated) {
        None => Ok(()),
        Some(node) => Err(unavailable(format!(
            "{} tells nothing of its votes: upgrade it if it runs an earlier version",
            node.name
        ))),
    }
}

fn check_cloud(overview: &Overview) -> Result<(), Problem> {
    check_versions(overview)?;
    match overview.services.iter().find(|service| service.spare_voters() < 0) {
        None => Ok(()),
        Some(service) => Err(refused(format!(
            "`{}` has no majority, so its members cannot change: start its voters, or restore a backup",
            service.name
        ))),
    }
}

/// Refuses to take the votes of a node if any service would suffer.
fn check_votes(overview: &Overview, node: &NodeState, margin: Margin) -> Result<(), Problem> {
    for service in overview.services.iter().filter(|service| service.voters.contains(&node.node)) {
        let works = service.working.contains(&node.node);
        let (working, voters) = (service.working.len() - usize::from(works), service.voters.len() - 1);
        let left = format!(
            "without {}, `{}` would have {working} of {voters} voters that work",
            node.name, service.name
        );
        match spare_voters(working, voters) {
            ..0 => {
                return Err(refused(format!(
                    "{left}, which is no majority: start or promote another node first"
                )));
            }
            0 if works && margin == Margin::Needed => {
                return Err(refused(format!(
                    "{left}, and the next failure would stop it: promote another node first, or add --force"
                )));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Makes a node that has just joined a voter, if the cloud has too few to survive a failure.
pub(super) async fn seek_vote(node: Arc<CloudNode>) {
    let marker = node.site.plan.path(SEEKS_VOTE);
    while marker.exists() {
        tokio::time::sleep(PAUSE).await;
        let overview = node.overview().await;
        let Some(me) = overview.find(node.me()).filter(|_| check_cloud(&overview).is_ok()) else { continue };
        // Those that have joined before this node may be about to get their votes.
        let admitted =
            node.site.roster_service.statements().into_iter().filter_map(|signed| match signed.statement {
                Statement::Admission { node, .. } => Some(node),
                Statement::Rotation { .. } => None,
            });
        let earlier: Vec<NodeId> = admitted.take_while(|other| *other != me.node).collect();
        let voters =
            overview.nodes.iter().filter(|it| !it.votes.is_empty() || it.up && earlier.contains(&it.node));
        let is_needed = !me.votes.is_empty() || voters.count() < VOTERS_MIN;
        let is_done = !is_needed || matches!(node.promote(&overview, me, |_| true).await, Ok(None));
        if is_done && let Err(error) = std::fs::remove_file(&marker) {
            return node.site.warn(&format!("cannot remove {}: {error}", marker.display()));
        }
    }
}

//! Changes of members, in all services at once.
//!
//! A change keeps no state of its own. Each request looks at the cloud, checks that the whole change is safe, makes the next
//! step, and says how far it is. So a client repeats the request until it is done, also after an interruption.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use seedbed_contract::NodeId;
use seedbed_system_log::guard::Margin;
use seedbed_transport::http::Problem;
use seedbed_transport::identity::Statement;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::draining::Drain;
use super::overview::{NodeState, Overview};
use super::routes::MEMBERS;
use super::steps::Steps;
use super::verdict::{VOTERS_MIN, absence, names, remedy};
use super::votes::check_removal;
use super::{CloudNode, failed, old_disk, unavailable};
use crate::files::SEEKS_VOTE;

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
    /// Further lines for the operator, once the change is done.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) notes: Vec<String>,
    /// While the change waits: a number that changes as long as a learner catches up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) learned: Option<u64>,
}

impl Progress {
    pub(crate) const fn new(state: ChangeState, text: String) -> Self {
        Self { state, text, notes: Vec::new(), learned: None }
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ChangeState {
    Going,
    /// A step has failed for a reason that may pass, such as an election.
    Waiting,
    Done,
}

/// Which of two nodes with the same name an operator means.
#[derive(Clone, Copy)]
enum Preference {
    Up,
    /// One that is still in the cloud. Of two, the operator must choose: a repeated command would otherwise remove both.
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
                    Ok(Progress {
                        state: ChangeState::Done,
                        text: retired(me),
                        notes: old_disk::warning(&self.site, &me.name),
                        learned: None,
                    })
                }
                _ => Err(Problem::new(
                    StatusCode::MISDIRECTED_REQUEST,
                    "this node has left the cloud: ask another one",
                )),
            };
        }
        check_cloud(&overview)?;
        let margin = |force: bool| if force { Margin::Waived } else { Margin::Needed };
        let steps = |verb: &str, node: &NodeState, force: bool| {
            let option = if force { " --force" } else { "" };
            Steps::new(self, &overview, format!("cloud {verb} {}{option}", node.name), &[node.node])
        };
        let mut notes = overview.notes.clone();
        let done;
        let step = match change {
            Change::Promote { node } => {
                let node = self.resolve(&overview, node, Preference::Up)?;
                done = format!("{} votes in all services", node.name);
                steps("promote", &node, false).promote(&node).await?
            }
            Change::Demote { node, force } => {
                let node = self.resolve(&overview, node, Preference::Leaving)?;
                check_removal(&overview, &node, margin(*force))?;
                done = format!("{} votes in no service", node.name);
                steps("demote", &node, *force).demote(&node).await?
            }
            Change::Retire { node, force } => {
                let node = self.resolve(&overview, node, Preference::Leaving)?;
                check_removal(&overview, &node, margin(*force))?;
                if node.node == self.me() {
                    return self.hand_over(&overview, *force).await;
                }
                let drain = Drain::check(self, &overview, &node, margin(*force)).await?;
                done = retired(&node);
                notes.extend(self.notes_after_removal(&overview, &node));
                steps("retire", &node, *force).retire(&node, drain).await?
            }
            Change::Replace { node, with } => {
                let dead = self.resolve(&overview, node, Preference::Dead)?;
                let new = self.resolve(&overview, with, Preference::Up)?;
                done = format!("{} has replaced {}, whose key is revoked", new.name, dead.name);
                if new.votes.is_empty() {
                    notes.push(format!("{} has no vote, because {} had none left.", new.name, dead.name));
                }
                notes.extend(self.notes_after_removal(&overview, &dead));
                let action = format!("cloud replace {} {}", dead.name, new.name);
                Steps::new(self, &overview, action, &[dead.node, new.node]).replace(&dead, &new).await?
            }
        };
        Ok(match step {
            Some(text) => Progress::new(ChangeState::Going, text),
            None => Progress { state: ChangeState::Done, text: done, notes, learned: None },
        })
    }

    /// The progress of a change whose step has failed for now.
    pub(super) async fn waiting(&self, reason: String) -> Progress {
        let overview = self.recent_overview().await;
        let learned = overview.services.iter().map(|service| service.learned).fold(0, u64::wrapping_add);
        Progress { learned: Some(learned), ..Progress::new(ChangeState::Waiting, reason) }
    }

    /// What is left to do: for the disk of this node, and for other dead nodes, such as a replacement that has failed.
    fn notes_after_removal(&self, overview: &Overview, node: &NodeState) -> Vec<String> {
        let mut notes = old_disk::warning(&self.site, &node.name);
        let dead = overview.nodes.iter().filter(|other| !other.up && other.node != node.node);
        notes.extend(dead.map(|other| format!("{}. {}", absence(&[other]), remedy(&[other]))));
        notes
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
            Preference::Leaving => (overview.find(it.node).is_some(), true),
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
                let describe =
                    |it: &NodeState| format!("{} ({})", it.node, if it.up { "up" } else { "down" });
                let numbers: Vec<String> = several.iter().map(describe).collect();
                Err(Problem::bad_request(format!(
                    "several nodes have that name: choose one of {}",
                    numbers.join(", ")
                )))
            }
        }
    }

    /// Lets another node continue with the retirement of this one, which cannot revoke its own key.
    async fn hand_over(&self, overview: &Overview, force: bool) -> Result<Progress, Problem> {
        let other =
            overview.nodes.iter().filter(|it| it.up && it.node != self.me()).max_by_key(|it| it.votes.len());
        let other = other.ok_or_else(|| refused("no other node is up".into()))?;
        let change = json!(Change::Retire { node: self.me().to_string(), force });
        serde_json::from_slice(&self.post(other.node, MEMBERS, &change).await?).map_err(failed)
    }
}

fn retired(node: &NodeState) -> String {
    format!("{} is retired, and its key is revoked. Its machine may be switched off", node.name)
}

/// A node that does not answer may only be slow, and must not be given up as dead while it is connected.
pub(crate) fn check_responsive(overview: &Overview) -> Result<(), Problem> {
    match overview.nodes.iter().find(|node| node.unresponsive) {
        None => Ok(()),
        Some(node) => Err(unavailable(format!("{} is connected, but does not answer", node.name))),
    }
}

fn check_cloud(overview: &Overview) -> Result<(), Problem> {
    check_responsive(overview)?;
    match overview.services.iter().find(|service| service.spare_voters() < 0) {
        None => Ok(()),
        Some(service) => Err(refused(format!(
            "`{}` has no majority, so its members cannot change: start its voters, or see `seedbed cloud rescue --help`",
            service.name
        ))),
    }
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
        let steps = Steps::new(&node, &overview, format!("{} becomes a voter", me.name), &[me.node]);
        let is_done = !is_needed || matches!(steps.promote(me).await, Ok(None));
        if is_done && let Err(error) = std::fs::remove_file(&marker) {
            return node.site.warn(&format!("cannot remove {}: {error}", marker.display()));
        }
    }
}

//! Measures the elections of any protocol with the role `leader`, by inspecting each node after each of its steps.
//!
//! If the protocol says whom its nodes follow, a leader *reaches* its followers, as in the built-in elections. Otherwise, it reaches
//! each node that is up, has a link to it, and does not lead itself. It is effective if it reaches a quorum: by default, a majority.

mod erased_view;
pub(crate) mod metric_set;
mod tracker;

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::declarations::IsQuorum;
use seedbed_contract::leadership::census::Belief;
use seedbed_contract::leadership::roles_table::RolesTable;
use seedbed_contract::{
    Answer, Declarations, Findings, Following, NodeId, Observation, RunEvent, Subject, View,
};
use seedbed_reports::ranking::listed;

use self::erased_view::ErasedView;
use self::metric_set::ElectionMetricSet;
use self::tracker::{ElectionTracker, NodeStatus};
use super::raw_tables::NoneOnClone;
use crate::common::raw_folder::RawFolder;

const LEADER_ROLE: &str = "leader";
const ONE_LEADER: &str = "one-leader";
const MAJORITY_LED: &str = "majority-led";
/// Maximum number of leaders whose followers a message lists.
const LISTED_LEADERS_MAX: usize = 5;

/// The probe that measures elections. Only this part knows the protocol's type, so the rest is compiled only once.
#[derive(Clone)]
pub(super) struct ElectionProbe<P> {
    metric_set: Arc<ElectionMetricSet>,
    following: Option<fn(&P) -> Option<Following>>,
    quorums: Option<IsQuorum<P>>,
    /// The state of the measurement. `None` in `seedbed explore`, which reports no steps.
    tracker: Option<Box<ElectionTracker>>,
    raw: NoneOnClone<RolesWriter>,
    /// Whether the scenario has clients, whose latencies then show what a slow leader costs.
    pub(super) has_clients: bool,
}

struct RolesWriter {
    table: RolesTable,
    folder: RawFolder,
}

impl<P: Subject> ElectionProbe<P> {
    pub(super) fn of(metric_set: &Arc<ElectionMetricSet>, declarations: &Declarations<P>) -> Option<Self> {
        let is_needed = !(metric_set.metrics.is_empty() && metric_set.conditions.is_empty());
        is_needed.then(|| Self {
            metric_set: metric_set.clone(),
            following: declarations.following,
            quorums: declarations.quorums,
            tracker: None,
            raw: NoneOnClone(None),
            has_clients: false,
        })
    }

    pub(super) fn write_roles_to(&mut self, folder: RawFolder, nodes: u32) {
        folder.declare(&RolesTable::TABLE);
        self.raw.0 = Some(Box::new(RolesWriter { table: RolesTable::new(nodes), folder }));
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        let Some(tracker) = &mut self.tracker else { return };
        match *what {
            Observation::Up { node, .. } => tracker.on_up(node, view.lost_data(node)),
            Observation::Down { node } => self.set_status(node, None, view),
            Observation::Links => tracker.on_links_changed(&ErasedView { view, quorums: self.quorums }),
            Observation::Healed => tracker.on_healed(&ErasedView { view, quorums: self.quorums }),
            Observation::Reply { reply, .. } => tracker.has_served_client |= P::answer(reply) == Answer::Done,
            Observation::End => {
                tracker.finish(&self.metric_set, self.has_clients, view.now(), findings);
                self.raw.0.iter_mut().for_each(|raw| raw.table.finish(&mut raw.folder));
            }
            _ => {}
        }
    }

    #[inline(never)]
    pub(super) fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>) {
        match (event, &mut self.tracker) {
            (RunEvent::Stepped { node }, _) => self.set_status(node, self.status(node, view), view),
            (RunEvent::Began { measured_from }, tracker) => {
                *tracker =
                    Some(ElectionTracker::new(view.nodes(), self.following.is_some(), measured_from).into());
            }
            (RunEvent::Paused { node } | RunEvent::Resumed { node }, Some(tracker)) => {
                tracker.on_pause_change(node, &ErasedView { view, quorums: self.quorums })
            }
            _ => {}
        }
    }

    pub(super) fn end_warm_up(&mut self) {
        self.tracker.iter_mut().for_each(|tracker| tracker.end_warm_up());
    }

    /// Evaluates an election condition. Returns `None` if the runner has not added this condition to the protocol.
    pub(super) fn holds(&self, condition: &str, view: &dyn View<P>) -> Option<bool> {
        if !self.has_condition(condition) {
            return None;
        }
        if let Some(tracker) = &self.tracker {
            return Some(tracker.holds(condition, &ErasedView { view, quorums: self.quorums }));
        }
        assert!(
            [ONE_LEADER, MAJORITY_LED].contains(&condition),
            "`explore` cannot judge `{condition}`, which depends on the past"
        );
        let mut tracker = ElectionTracker::new(view.nodes(), self.following.is_some(), view.now());
        (0..view.nodes()).map(NodeId).for_each(|node| {
            tracker.set_status(node, self.status(node, view), &ErasedView { view, quorums: self.quorums })
        });
        Some(tracker.holds(condition, &ErasedView { view, quorums: self.quorums }))
    }

    /// Like [`holds`](Self::holds), but with a cache, for the simulator, which asks after each event.
    pub(super) fn holds_cached(&mut self, condition: &str, view: &dyn View<P>) -> Option<bool> {
        self.has_condition(condition)
            .then(|| {
                Some(
                    self.tracker
                        .as_mut()?
                        .holds_cached(condition, &ErasedView { view, quorums: self.quorums }),
                )
            })?
            .or_else(|| self.holds(condition, view))
    }

    pub(super) fn has_condition(&self, name: &str) -> bool {
        self.metric_set.conditions.iter().any(|condition| condition.name == name)
    }

    /// How often an election condition could have failed: once per run for `one-leader` and `majority-led`, else once per election won.
    pub(super) fn case_count(&self, condition: &str) -> u64 {
        match condition {
            ONE_LEADER | MAJORITY_LED => 1,
            _ => self.tracker.as_ref().map_or(0, |tracker| tracker.elections_won),
        }
    }

    fn status(&self, node: NodeId, view: &dyn View<P>) -> Option<NodeStatus> {
        let state = view.state(node)?;
        let role = state.role();
        let reported = self.following.map_or(Some(Following::default()), |following| following(state));
        let Following { leader, term, voters, .. } = reported.unwrap_or_default();
        let leads = role == LEADER_ROLE;
        let belief = Belief { role, leads, term, leader: if leads { Some(node) } else { leader } };
        Some(NodeStatus { belief, is_voter: reported.is_some(), voters })
    }

    fn set_status(&mut self, node: NodeId, status: Option<NodeStatus>, view: &dyn View<P>) {
        if let Some(tracker) = &mut self.tracker {
            tracker.set_status(node, status, &ErasedView { view, quorums: self.quorums });
        }
        if let Some(raw) = &mut self.raw.0 {
            raw.table.change(node, status.map(|it| it.belief), view.now(), &mut raw.folder);
        }
    }

    /// Lists the leaders, the nodes that are down, and whom the others follow, for the message of a condition that does not hold.
    pub(super) fn describe_leaders(&self, view: &dyn View<P>) -> String {
        let statuses = (0..view.nodes()).map(|node| self.status(NodeId(node), view));
        describe_statuses(&statuses.collect::<Vec<_>>(), self.following.is_some())
    }
}

fn describe_statuses(statuses: &[Option<NodeStatus>], knows_followers: bool) -> String {
    let (mut leaders, mut down) = (Vec::new(), Vec::new());
    let mut followers: BTreeMap<Option<NodeId>, Vec<String>> = BTreeMap::new();
    for (node, status) in (0..).map(NodeId).zip(statuses) {
        match status {
            None => down.push(node.to_string()),
            Some(status) if status.belief.leads => leaders.push(node.to_string()),
            Some(status) if status.is_voter && knows_followers => {
                followers.entry(status.belief.leader).or_default().push(node.to_string());
            }
            Some(_) => {}
        }
    }
    let named = |names: &[String]| if names.is_empty() { "none".into() } else { listed(names, "and") };
    let mut text = format!("leaders: {}; down: {}", named(&leaders), named(&down));
    for (leader, names) in followers.iter().rev().take(LISTED_LEADERS_MAX) {
        let leader = leader.map_or_else(|| "nobody".into(), |leader| leader.to_string());
        text += &format!("; following {leader}: {}", named(names));
    }
    text
}

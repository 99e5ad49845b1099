//! Measures the elections of any protocol with the role `leader`, by a look at each node after each of its steps.
//!
//! If the protocol says whom its nodes follow, a leader *reaches* its followers, as in the built-in elections. Otherwise, it reaches
//! each node that is up, has a link to it, and does not lead itself. It is effective if it reaches a quorum: by default, a majority.

mod links;
pub(crate) mod offer;
mod record;

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::__private::{Belief, IsQuorum, RolesTable};
use seedbed_contract::{
    Answer, Declarations, Findings, Following, NodeId, Observation, RunEvent, Subject, View,
};
use seedbed_reports::__private::listed;

use self::links::Links;
use self::offer::ElectionOffer;
use self::record::{ElectionRecord, Standing};
use super::raw::OnlyInOriginal;
use crate::common::raw_folder::RawFolder;

const LEADER: &str = "leader";
const ONE_LEADER: &str = "one-leader";
const MAJORITY_LED: &str = "majority-led";
/// A message names the followers of at most this many nodes.
const FOLLOWED_NAMED_MAX: usize = 5;

/// The part that knows the protocol's type. All else is compiled only once.
#[derive(Clone)]
pub(super) struct Elections<P> {
    offer: Arc<ElectionOffer>,
    following: Option<fn(&P) -> Option<Following>>,
    quorums: Option<IsQuorum<P>>,
    /// `None` in `seedbed explore`, which reports no steps.
    record: Option<Box<ElectionRecord>>,
    raw: OnlyInOriginal<RawRoles>,
    /// A system with clients has their latencies to show what a slow leader costs.
    pub(super) has_clients: bool,
}

struct RawRoles {
    table: RolesTable,
    folder: RawFolder,
}

impl<P: Subject> Elections<P> {
    pub(super) fn of(offer: &Arc<ElectionOffer>, declarations: &Declarations<P>) -> Option<Self> {
        let is_needed = !(offer.metrics.is_empty() && offer.conditions.is_empty());
        is_needed.then(|| Self {
            offer: offer.clone(),
            following: declarations.following,
            quorums: declarations.quorums,
            record: None,
            raw: OnlyInOriginal(None),
            has_clients: false,
        })
    }

    pub(super) fn write_roles_to(&mut self, folder: RawFolder, nodes: u32) {
        folder.declare(&RolesTable::TABLE);
        self.raw.0 = Some(Box::new(RawRoles { table: RolesTable::new(nodes), folder }));
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        let Some(record) = &mut self.record else { return };
        match *what {
            Observation::Up { node, .. } => record.on_up(node, view.lost_data(node)),
            Observation::Down { node } => self.change(node, None, view),
            Observation::Links => record.on_links(&Links { view, quorums: self.quorums }),
            Observation::Healed => record.on_healed(&Links { view, quorums: self.quorums }),
            Observation::Reply { reply, .. } => record.has_served |= P::answer(reply) == Answer::Done,
            Observation::End => {
                record.finish(&self.offer, self.has_clients, view.now(), findings);
                self.raw.0.iter_mut().for_each(|raw| raw.table.finish(&mut raw.folder));
            }
            _ => {}
        }
    }

    #[inline(never)]
    pub(super) fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>) {
        match (event, &mut self.record) {
            (RunEvent::Stepped { node }, _) => self.change(node, self.standing(node, view), view),
            (RunEvent::Began { measured_from }, record) => {
                *record =
                    Some(ElectionRecord::new(view.nodes(), self.following.is_some(), measured_from).into());
            }
            (RunEvent::Paused { node } | RunEvent::Resumed { node }, Some(record)) => {
                record.on_pause(node, &Links { view, quorums: self.quorums })
            }
            _ => {}
        }
    }

    pub(super) fn end_warm_up(&mut self) {
        self.record.iter_mut().for_each(|record| record.end_warm_up());
    }

    /// `None` unless the condition is one of those that the protocol has got.
    pub(super) fn holds(&self, condition: &str, view: &dyn View<P>) -> Option<bool> {
        if !self.has_condition(condition) {
            return None;
        }
        if let Some(record) = &self.record {
            return Some(record.holds(condition, &Links { view, quorums: self.quorums }));
        }
        assert!(
            [ONE_LEADER, MAJORITY_LED].contains(&condition),
            "`explore` cannot judge `{condition}`, which depends on the past"
        );
        let mut record = ElectionRecord::new(view.nodes(), self.following.is_some(), view.now());
        (0..view.nodes()).map(NodeId).for_each(|node| {
            record.change(node, self.standing(node, view), &Links { view, quorums: self.quorums })
        });
        Some(record.holds(condition, &Links { view, quorums: self.quorums }))
    }

    /// The same for the simulator, which asks after each event.
    pub(super) fn holds_again(&mut self, condition: &str, view: &dyn View<P>) -> Option<bool> {
        self.has_condition(condition)
            .then(|| {
                Some(self.record.as_mut()?.holds_again(condition, &Links { view, quorums: self.quorums }))
            })?
            .or_else(|| self.holds(condition, view))
    }

    pub(super) fn has_condition(&self, name: &str) -> bool {
        self.offer.conditions.iter().any(|condition| condition.name == name)
    }

    /// How often one of its conditions could have failed. Two of them fail without a leader, so each run is a case.
    pub(super) fn cases(&self, condition: &str) -> u64 {
        match condition {
            ONE_LEADER | MAJORITY_LED => 1,
            _ => self.record.as_ref().map_or(0, |record| record.victories),
        }
    }

    fn standing(&self, node: NodeId, view: &dyn View<P>) -> Option<Standing> {
        let state = view.state(node)?;
        let role = state.role();
        let reported = self.following.map_or(Some(Following::default()), |following| following(state));
        let Following { leader, term, voters, .. } = reported.unwrap_or_default();
        let leads = role == LEADER;
        let belief = Belief { role, leads, term, leader: if leads { Some(node) } else { leader } };
        Some(Standing { belief, is_voter: reported.is_some(), voters })
    }

    fn change(&mut self, node: NodeId, standing: Option<Standing>, view: &dyn View<P>) {
        if let Some(record) = &mut self.record {
            record.change(node, standing, &Links { view, quorums: self.quorums });
        }
        if let Some(raw) = &mut self.raw.0 {
            raw.table.change(node, standing.map(|it| it.belief), view.now(), &mut raw.folder);
        }
    }

    /// The leaders, the nodes that are down, and whom the others follow, for the message of a condition that does not hold.
    pub(super) fn who_leads(&self, view: &dyn View<P>) -> String {
        let standings = (0..view.nodes()).map(|node| self.standing(NodeId(node), view));
        describe(&standings.collect::<Vec<_>>(), self.following.is_some())
    }
}

fn describe(standings: &[Option<Standing>], knows_followers: bool) -> String {
    let (mut leaders, mut down) = (Vec::new(), Vec::new());
    let mut followers: BTreeMap<Option<NodeId>, Vec<String>> = BTreeMap::new();
    for (node, standing) in (0..).map(NodeId).zip(standings) {
        match standing {
            None => down.push(node.to_string()),
            Some(standing) if standing.belief.leads => leaders.push(node.to_string()),
            Some(standing) if standing.is_voter && knows_followers => {
                followers.entry(standing.belief.leader).or_default().push(node.to_string());
            }
            Some(_) => {}
        }
    }
    let named = |names: &[String]| if names.is_empty() { "none".into() } else { listed(names, "and") };
    let mut text = format!("leaders: {}; down: {}", named(&leaders), named(&down));
    for (leader, names) in followers.iter().rev().take(FOLLOWED_NAMED_MAX) {
        let leader = leader.map_or_else(|| "nobody".into(), |leader| leader.to_string());
        text += &format!("; following {leader}: {}", named(names));
    }
    text
}

//! Judges the conditions `has-leader` and `caught-up`.

use seedbed_contract::cached_condition::{CachedCondition, Scan, Summary};
use seedbed_contract::{Machine, NodeId, View, all_follow_one_liar, unknown_condition};

use super::group::Group;
use super::probe::live_replicas;

#[derive(Clone, Debug, Default)]
pub(super) struct CachedConditions {
    has_leader: CachedCondition,
    caught_up: CachedCondition,
}

impl CachedConditions {
    /// Whether a condition holds, scanning all nodes only if the cached verdict may be stale: see [`CachedCondition::holds`].
    pub(super) fn holds<M: Machine>(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Group<M>>,
        scan: impl FnOnce(u32) -> Scan,
    ) -> bool {
        let (cached, reads_entries) = match condition {
            "has-leader" => (&mut self.has_leader, false),
            "caught-up" => (&mut self.caught_up, true),
            other => unknown_condition(other),
        };
        let summary = |node| {
            let state = view.state(node)?;
            // Only the members that a leader knows count. It only appends, so their entry identifies them.
            let of_role = if state.leads() {
                state.members.current_index()
            } else {
                state.leader().map_or(u64::MAX, |leader| leader.0.into())
            };
            let applied = if reads_entries { state.applied() } else { 0 };
            Some(Summary { leads: state.leads(), values: [state.term(), of_role, applied] })
        };
        cached.holds(view.nodes(), stepped, summary, scan)
    }
}

/// Evaluates a condition as [`is_met`] does. If it fails, names nodes that keep it failing, such as a member that is behind.
pub(super) fn evaluate_with_blockers<M: Machine>(condition: &str, view: &dyn View<Group<M>>) -> Scan {
    if is_met(condition, view) {
        return Scan::Holds;
    }
    // Until this node changes, not all nodes follow a Byzantine leader, which the probe cannot see.
    let follows_no_liar = |state: &Group<M>| state.leader().is_none_or(|leader| !view.is_byzantine(leader));
    let Some((unmisled, _)) =
        live_replicas(view).find(|(node, state)| !view.is_byzantine(*node) && follows_no_liar(state))
    else {
        return Scan::Fails;
    };
    let behind = latest_leader(view).and_then(|(leader, leading)| {
        let is_behind = |node, state: &Group<M>| match condition {
            "caught-up" => state.applied() != leading.applied(),
            _ => {
                (state.leader(), state.term()) != (Some(leader), leading.term())
                    && view.delivers(leader, node)
                    && view.delivers(node, leader)
            }
        };
        live_replicas(view).rfind(|&(node, state)| is_behind(node, state) && leading.members().contains(node))
    });
    Scan::FailsAt(behind.map(|(node, _)| node).into_iter().chain([unmisled]).collect())
}

/// Whether one of the [`CONDITIONS`](super::CONDITIONS) holds.
pub(super) fn is_met<M: Machine>(condition: &str, view: &dyn View<Group<M>>) -> bool {
    match condition {
        "has-leader" => has_leader(view),
        "caught-up" if all_follow_one_liar(view, Group::leader) => {
            let mut applied = live_replicas(view).map(|(_, state)| state.applied());
            applied.next().is_some_and(|first| applied.all(|other| other == first))
        }
        "caught-up" => latest_leader(view).is_some_and(|(_, leading)| {
            live_replicas(view)
                .filter(|(node, _)| leading.members().contains(*node))
                .all(|(_, state)| state.applied() == leading.applied())
        }),
        other => unknown_condition(other),
    }
}

fn latest_leader<M: Machine>(view: &dyn View<Group<M>>) -> Option<(NodeId, &Group<M>)> {
    live_replicas(view).filter(|(_, state)| state.leads()).max_by_key(|(_, state)| state.term())
}

fn has_leader<M: Machine>(view: &dyn View<Group<M>>) -> bool {
    latest_leader(view).is_some_and(|(leader, leading)| {
        !view.is_frozen(leader)
            && live_replicas(view)
                .filter(|(node, _)| {
                    leading.members().contains(*node)
                        && view.delivers(leader, *node)
                        && view.delivers(*node, leader)
                })
                .all(|(_, state)| state.leader() == Some(leader) && state.term() == leading.term())
    }) || all_follow_one_liar(view, Group::leader)
}

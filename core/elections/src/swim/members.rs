//! What a node knows of the members.

use std::sync::Arc;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Members, NodeId, Time};
use serde::Serialize;

use super::{News, Standing};

/// The members, and the latest news of each.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Roster {
    /// The epoch of the membership; none for the initial members.
    epoch: Option<u64>,
    /// All members, in ascending order, without duplicates.
    ids: Arc<[NodeId]>,
    /// The members that there were news of. All others are alive, in their first incarnation.
    known: OrderedMap<NodeId, Known>,
    /// Those of them that are dead, in ascending order.
    #[serde(skip)]
    dead: Vec<NodeId>,
}

#[derive(Clone, Debug, Default, Serialize)]
struct Known {
    incarnation: u32,
    standing: Standing,
    /// The nodes that suspect it, and when this node heard of the first.
    suspicion: Option<(Time, OrderedSet<NodeId>)>,
}

/// What news changed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Learned {
    /// Nothing: they were old.
    Nothing,
    /// One more node suspects the member.
    Confirmed,
    /// They are newer than what was known. Holds the former opinion.
    Newer(Standing),
}

impl Roster {
    pub(super) fn new(ids: Arc<[NodeId]>) -> Self {
        Self { epoch: None, ids, known: OrderedMap::new(), dead: Vec::new() }
    }

    /// Adopts a newer membership. Returns false if it is not newer.
    pub(super) fn update(&mut self, members: &Members) -> bool {
        if self.epoch.is_some_and(|epoch| members.epoch <= epoch) {
            return false;
        }
        let all: OrderedSet<NodeId> = members.voters.iter().chain(members.others.iter()).copied().collect();
        self.known.retain(|member, _| all.contains(member));
        self.dead.retain(|member| all.contains(member));
        (self.epoch, self.ids) = (Some(members.epoch), all.into_iter().collect());
        true
    }

    pub(super) fn ids(&self) -> &[NodeId] {
        &self.ids
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        // Until a member leaves, each is at the place of its number.
        self.ids.get(node.0 as usize) == Some(&node) || self.ids.binary_search(&node).is_ok()
    }

    pub(super) fn standing(&self, node: NodeId) -> Standing {
        self.known.get(&node).map_or(Standing::Alive, |known| known.standing)
    }

    /// The members of this standing, of those that there were news of.
    pub(super) fn of(&self, standing: Standing) -> impl Iterator<Item = NodeId> {
        self.known.iter().filter(move |(_, known)| known.standing == standing).map(|(node, _)| *node)
    }

    pub(super) fn dead(&self) -> &[NodeId] {
        debug_assert!(self.of(Standing::Dead).eq(self.dead.iter().copied()));
        &self.dead
    }

    /// News by this node: its opinion of the latest incarnation of a member that it knows.
    pub(super) fn judge(&self, about: NodeId, standing: Standing, by: NodeId) -> News {
        let incarnation = self.known.get(&about).map_or(0, |known| known.incarnation);
        News { about, incarnation, standing, by }
    }

    /// When the member came under suspicion, and how many further nodes have confirmed it since.
    pub(super) fn suspicion(&self, node: NodeId) -> Option<(Time, usize)> {
        let (since, by) = self.known.get(&node)?.suspicion.as_ref()?;
        Some((*since, by.len() - 1))
    }

    /// Takes in news of a member. `confirmations` is the maximum number of confirmations of a suspicion.
    pub(super) fn learn(&mut self, news: News, confirmations: usize, now: Time) -> Learned {
        let known = self.known.entry(news.about).or_default();
        let (new, old) = ((news.incarnation, news.standing), (known.incarnation, known.standing));
        if new == old
            && let Some((_, by)) = &mut known.suspicion
            && by.len() <= confirmations
            && by.insert(news.by)
        {
            return Learned::Confirmed;
        }
        if new <= old {
            return Learned::Nothing;
        }
        let suspicion = (news.standing == Standing::Suspect).then(|| (now, OrderedSet::from([news.by])));
        *known = Known { incarnation: news.incarnation, standing: news.standing, suspicion };
        match (self.dead.binary_search(&news.about), news.standing == Standing::Dead) {
            (Err(place), true) => self.dead.insert(place, news.about),
            (Ok(place), false) => _ = self.dead.remove(place),
            _ => {}
        }
        Learned::Newer(old.1)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn news() -> impl Strategy<Value = News> {
        let standing = prop::sample::select(vec![Standing::Alive, Standing::Suspect, Standing::Dead]);
        (0..3u32, 0..4u32, standing, 0..5u32).prop_map(|(about, incarnation, standing, by)| News {
            about: NodeId(about),
            incarnation,
            standing,
            by: NodeId(by),
        })
    }

    proptest! {
        #[test]
        fn the_order_of_news_does_not_matter(
            (one, other) in prop::collection::vec(news(), 0..12)
                .prop_flat_map(|all| (Just(all.clone()), Just(all).prop_shuffle()))
        ) {
            let roster = |all: Vec<News>| {
                let mut roster = Roster::new((0..3).map(NodeId).collect());
                all.into_iter().for_each(|news| _ = roster.learn(news, 3, Time(0)));
                [0, 1, 2].map(|node| roster.judge(NodeId(node), roster.standing(NodeId(node)), NodeId(0)))
            };
            prop_assert_eq!(roster(one), roster(other));
        }
    }

    #[test]
    fn suspicions_are_confirmed_by_different_nodes_and_not_for_ever() {
        let mut roster = Roster::new((0..9).map(NodeId).collect());
        let mut learn = |by, standing| {
            roster.learn(News { about: NodeId(0), incarnation: 0, standing, by: NodeId(by) }, 2, Time(5))
        };
        assert_eq!(learn(1, Standing::Suspect), Learned::Newer(Standing::Alive));
        let further = [1, 2, 2, 3, 4].map(|by| learn(by, Standing::Suspect));
        let (no, yes) = (Learned::Nothing, Learned::Confirmed);
        assert_eq!(further, [no, yes, no, yes, no]);
        assert_eq!(learn(1, Standing::Alive), no);
        assert_eq!(roster.suspicion(NodeId(0)), Some((Time(5), 2)));
    }
}

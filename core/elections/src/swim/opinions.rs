//! For the probe: the opinions of live nodes that somebody is not alive.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, View};

use super::{Standing, Swim};

#[derive(Clone, Debug, Default)]
pub(super) struct Opinions {
    /// None of them is empty.
    about: OrderedMap<NodeId, Reputation>,
    /// The last answer of [`Self::are_right_again`], until an opinion changes.
    are_right: Option<bool>,
    population: Population,
}

/// The opinions about one node.
#[derive(Clone, Debug, Default)]
struct Reputation {
    by: OrderedMap<NodeId, Standing>,
    /// How many of them are `Dead`.
    dead: usize,
}

/// The nodes that are not Byzantine.
#[derive(Clone, Copy, Debug, Default)]
struct Population {
    live: usize,
    down: usize,
}

impl Population {
    fn of(view: &dyn View<Swim>) -> Self {
        let live = (0..view.nodes()).filter(|node| view.is_up(NodeId(*node))).count();
        let liars = (0..view.nodes()).filter(|node| view.is_byzantine(NodeId(*node))).count();
        Self { live, down: view.nodes() as usize - live - liars }
    }
}

impl Opinions {
    pub(super) fn set(&mut self, about: NodeId, by: NodeId, standing: Standing) {
        self.are_right = None;
        let reputation = self.about.entry(about).or_default();
        let before = match standing {
            Standing::Alive => reputation.by.remove(&by),
            _ => reputation.by.insert(by, standing),
        };
        reputation.dead += usize::from(standing == Standing::Dead);
        reputation.dead -= usize::from(before == Some(Standing::Dead));
        if reputation.by.is_empty() {
            debug_assert_eq!(reputation.dead, 0, "the count follows the opinions");
            self.about.remove(&about);
        }
    }

    /// Forgets the opinions of a node. Returns whom they were about.
    pub(super) fn forget(&mut self, by: NodeId) -> Vec<NodeId> {
        let known = self.about.iter().filter(|(_, reputation)| reputation.by.contains_key(&by));
        let changed: Vec<NodeId> = known.map(|(about, _)| *about).collect();
        changed.iter().for_each(|about| self.set(*about, by, Standing::Alive));
        changed
    }

    /// What the live node with the worst opinion of this one thinks of it.
    pub(super) fn worst(&self, about: NodeId) -> Standing {
        let Some(reputation) = self.about.get(&about) else { return Standing::Alive };
        let worst = if reputation.dead > 0 { Standing::Dead } else { Standing::Suspect };
        debug_assert_eq!(reputation.by.values().max(), Some(&worst));
        worst
    }

    /// Whether every live node takes exactly the nodes that are down for dead. It looks at each opinion.
    pub(super) fn are_right(&self, view: &dyn View<Swim>) -> bool {
        self.fit(Population::of(view), view, |reputation| {
            reputation.by.values().all(|standing| *standing == Standing::Dead)
        })
    }

    /// The same from counts.
    pub(super) fn are_right_again(&mut self, are_nodes_unchanged: bool, view: &dyn View<Swim>) -> bool {
        if !are_nodes_unchanged {
            self.population = Population::of(view);
            self.are_right = None;
        }
        let count = || self.fit(self.population, view, |reputation| reputation.dead == reputation.by.len());
        let are_right = self.are_right.unwrap_or_else(count);
        *self.are_right.insert(are_right)
    }

    fn fit(
        &self,
        Population { live, down }: Population,
        view: &dyn View<Swim>,
        are_all_dead: impl Fn(&Reputation) -> bool,
    ) -> bool {
        // A Byzantine node may be taken for anything.
        let mut judged = self.about.iter().filter(|(about, _)| !view.is_byzantine(**about));
        let right = judged.try_fold(0, |count, (about, reputation)| {
            (reputation.by.len() == live && !view.is_up(*about) && are_all_dead(reputation))
                .then_some(count + live)
        });
        right == Some(live * down)
    }
}

//! The nodes of a scenario before any run: their names, regions and classes. Selectors are checked against them.

use seedbed_contract::NodeId;
use seedbed_contract::settings::{Problem, Span, Spanned};
use seedbed_sim::fault::{Scene, Selector};
use seedbed_sim::network::Network;
use seedbed_sim::{Class, Classes};

use crate::scenario::{Cluster, Scenario, members};

/// A cluster in which nothing has happened yet.
pub(crate) struct Layout<'a> {
    pub(crate) cluster: &'a Cluster,
    /// It knows the region and the class of each node.
    pub(crate) network: &'a Network,
    /// The names of all regions.
    pub(crate) regions: &'a [String],
}

impl Scene for Layout<'_> {
    fn nodes(&self) -> u32 {
        self.cluster.nodes
    }
    fn is_up(&self, _: NodeId) -> bool {
        true
    }
    fn role(&self, _: NodeId) -> &'static str {
        ""
    }
    fn region(&self, node: NodeId) -> &str {
        self.network.region(node)
    }
    fn name(&self, node: NodeId) -> &str {
        self.cluster.names.get(node.0 as usize).map_or("", String::as_str)
    }
    fn class(&self, node: NodeId) -> &str {
        self.network.classes().name_of(node)
    }
    fn has_class(&self, name: &str) -> bool {
        self.network.classes().has(name)
    }
}

impl Layout<'_> {
    /// The nodes of a selector that does not depend on the moment.
    pub(super) fn fixed(&self, selector: &Spanned<Selector>) -> Result<Vec<NodeId>, Problem> {
        self.fit(selector, selector.span)?;
        selector.fixed_in(self).ok_or_else(|| {
            Problem::new(selector.span, format!("the nodes of `{}` can change during a run", selector.value)).expected(
                "a fixed choice of nodes: an index, a range, a name, a class, `all`, `region(..)` or `except(..)`",
            )
        })
    }

    /// All that is wrong with a selector that is resolved during the run, for a protocol with these roles.
    pub(crate) fn problems(&self, selector: &Spanned<Selector>, roles: &[&str]) -> Vec<Problem> {
        let mut problems = Vec::from_iter(self.fit(selector, selector.span).err());
        let names = self.cluster.names.iter().map(String::as_str);
        let known: Vec<&str> = roles.iter().copied().chain(names).chain(self.class_names()).collect();
        for name in selector.roles() {
            if !known.contains(&name) {
                let valid = known.iter().chain(&["all", "minority", "majority"]).copied();
                problems.push(Problem::unknown(selector.span, "role or selector", name, valid));
            } else if roles.contains(&name) && self.cluster.names.iter().any(|known| known == name) {
                let message = format!("`{name}` is both a role and a name in `cluster.names`");
                problems.push(Problem::new(selector.span, message).expected("another name for the node"));
            } else if self.has_class(name)
                && !roles.contains(&name)
                && selector.has(&|part| *part == Selector::Role(name.into()))
            {
                let message = format!("`{name}` is a class, and no role");
                problems.push(Problem::new(selector.span, message).expected(format!("`class({name})`")));
            } else if known.iter().filter(|known| **known == name).count() > 1
                && selector.has(&|part| *part == Selector::One(name.into()))
            {
                let message = format!("`{name}` is a class, and also a role or the name of a node");
                problems.push(
                    Problem::new(selector.span, message)
                        .expected(format!("`class({name})`, or another name")),
                );
            }
        }
        problems
    }

    fn class_names(&self) -> impl Iterator<Item = &str> + Clone {
        self.network.classes().all().iter().map(|class| class.name.as_str())
    }

    /// Whether a selector can mean something in this cluster; if not, what could.
    fn fit(&self, selector: &Selector, span: Span) -> Result<(), Problem> {
        let (nodes, regions) = (self.cluster.nodes, self.regions);
        selector.parts().iter().try_for_each(|part| self.fit(part, span))?;
        match selector {
            Selector::Index(index) | Selector::Range(_, index) if *index >= nodes => {
                let problem =
                    Problem::new(span, format!("there is no node {index}: the cluster has {nodes}"));
                let problem = problem.expected(format!("a node from 0 to {}", nodes.saturating_sub(1)));
                Err(if matches!(selector, Selector::Range(..)) {
                    problem.help("a range includes both of its ends")
                } else {
                    problem
                })
            }
            Selector::Region(name) if !regions.is_empty() && !regions.contains(name) => {
                Err(Problem::unknown(span, "region", name, regions.iter().map(String::as_str)))
            }
            Selector::Class(_) if self.network.classes().all().is_empty() => {
                Err(Problem::new(span, "this scenario has no classes").help("add a `[[class]]`"))
            }
            Selector::Class(name) if !self.has_class(name) => {
                Err(Problem::unknown(span, "class", name, self.class_names()))
            }
            other => other.check(nodes, regions).map_err(|error| Problem::new(span, error.to_string())),
        }
    }
}

/// The nodes that a selector of a valid scenario always selects, as far as that is known without reading a map.
pub(crate) fn fixed_without_map(scenario: &Scenario, selector: &Selector) -> Option<Vec<NodeId>> {
    if selector.has(&|part| matches!(part, Selector::Region(_))) {
        return None;
    }
    let mut classes = Classes::default();
    for (spec, nodes) in scenario.class.iter().zip(members(&scenario.class, scenario.cluster.nodes).ok()?) {
        classes.add(Class { name: spec.name.value.clone(), ..Class::default() }, nodes);
    }
    let network = Network::default().with_classes(classes.into());
    selector.fixed_in(&Layout { cluster: &scenario.cluster, network: &network, regions: &[] })
}

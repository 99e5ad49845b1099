//! The placeholders that list nodes: `{peers}`, and those of `params.lists`.

use std::collections::BTreeMap;

use seedbed_contract::settings::{Problem, Spanned};
use seedbed_runner::registry::servers::NodeSpec;

use super::placeholders::{self, Placeholders};
use crate::servers::params::{List, Params};

const PEERS: &str = "peers";
const LISTS_MAX: usize = 100;

/// A node with the values of its other placeholders.
pub(super) struct Member {
    pub(super) spec: NodeSpec,
    pub(super) params: Params,
    pub(super) values: Placeholders,
}

/// The text of each list for one node. At a point of a sweep, some of the `classes` may have no node.
pub(super) fn of(me: &Member, all: &[Member], classes: &[&str]) -> Result<BTreeMap<String, String>, Problem> {
    if me.params.lists.len() > LISTS_MAX {
        return Err(Problem::new(me.spec.span, format!("there are more than {LISTS_MAX} lists")));
    }
    let mut texts = BTreeMap::from([(PEERS.to_owned(), text(&List::default(), me, all))]);
    for (name, list) in &me.params.lists {
        check(name, list, me, classes)?;
        texts.insert(name.clone(), text(list, me, all));
    }
    Ok(texts)
}

fn text(list: &List, me: &Member, all: &[Member]) -> String {
    let class = list.class.as_ref().map_or(&me.spec.class, |class| &class.value);
    let listed = all
        .iter()
        .filter(|other| other.spec.class == *class && (list.itself || other.spec.node != me.spec.node));
    listed.map(|other| other.values.fill(&list.each)).collect::<Vec<_>>().join(&list.separator)
}

fn check(name: &str, list: &Spanned<List>, me: &Member, classes: &[&str]) -> Result<(), Problem> {
    if !placeholders::is_free_name(name) {
        return Err(Problem::new(list.span, format!("{name:?} cannot be the name of a list"))
            .expected("a word that is no other placeholder, such as `followers`"));
    }
    if let Some(why) = placeholders::doubt(&me.values.fill(&list.each), &me.values) {
        return Err(Problem::new(list.span, why));
    }
    match &list.class {
        Some(class) if !classes.contains(&class.as_str()) => {
            Err(Problem::unknown(class.span, "class", class, classes.iter().copied()))
        }
        _ => Ok(()),
    }
}

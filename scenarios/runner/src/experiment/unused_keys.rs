//! Finds the keys of a scenario that its protocol [does not use](seedbed_contract::Subject::unused_keys).

use seedbed_contract::UnusedKey;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::{Node, Span, Value};

use super::Point;
use super::ignored::is_argument;
use crate::common::engine::Engine;
use crate::format::Document;
use crate::registry::guests::table_name;
use crate::registry::{Registry, servers};

/// These protocols run other people's programs, which cannot ask for their neighbours.
const OF_PROGRAMS: [&str; 2] = ["program", servers::PROTOCOL];

const NO_CPU_MODEL: &str =
    "the programs of servers compute in no simulated time. `step` charges for each packet and timer";
/// The keys that do not reach the programs of servers, each with the reason.
const UNUSED_BY_SERVERS: [(&str, &str); 8] = [
    ("class.speed", NO_CPU_MODEL),
    ("class.cores", NO_CPU_MODEL),
    ("cpu.speed", NO_CPU_MODEL),
    ("cpu.cores", NO_CPU_MODEL),
    ("cpu.discipline", NO_CPU_MODEL),
    ("cpu.node", NO_CPU_MODEL),
    (
        "disk.throughput",
        "the model does not count the bytes that a program writes. `disk.sync` sets the time of a sync",
    ),
    ("network.hints", "a program learns of its peers only through its sockets"),
];

/// What the protocols of the points so far have done with the written keys.
#[derive(Default)]
pub(super) struct UnusedKeys {
    /// The keys that some point does not use.
    unused: OrderedMap<String, Finding>,
    /// The keys that some point may use. A protocol names only the others, and the first point to name one may be the last.
    used: OrderedSet<String>,
}

/// A key at the first point that does not use it.
pub(super) struct Finding {
    pub(super) place: Span,
    pub(super) reason: String,
    /// Whether it may be meant for the points that `--set` or `--quick` leave out.
    pub(super) may_serve_others: bool,
}

impl UnusedKeys {
    /// Looks at one point, which was read from this document.
    pub(super) fn look(&mut self, point: &Point, document: &Document, registry: &Registry, engine: Engine) {
        let protocol = point.scenario.protocol.as_str();
        let mut keys = point.ready.unused_keys();
        let applies = |key: &UnusedKey| {
            (!key.is_only_real || engine == Engine::Real)
                && !key.unless.iter().any(|path| is_set(path, point, document))
        };
        keys.retain(applies);
        if OF_PROGRAMS.contains(&protocol) {
            keys.push(UnusedKey::new("overlay", "a program cannot ask for its neighbours"));
        }
        if protocol == servers::PROTOCOL {
            keys.extend(UNUSED_BY_SERVERS.map(|(path, reason)| UnusedKey::new(path, reason)));
        }
        let mut unused: Vec<(&Node, &UnusedKey)> = Vec::new();
        for key in &keys {
            let written = spellings(key.path, protocol)
                .into_iter()
                .flat_map(|path| find_below(document, String::new(), &path));
            unused.extend(written.map(|node| (node, key)));
        }
        let by_class = point.ready.model_remarks().unused_by_class;
        for (position, keys) in by_class.iter().enumerate() {
            for key in keys.iter().filter(|key| key.path.starts_with("params.") && applies(key)) {
                let written = spellings(key.path, protocol)
                    .into_iter()
                    .flat_map(|path| find_below(document, format!("class.{position}."), &path));
                unused.extend(written.map(|node| (node, key)));
            }
        }
        let mut open = children("", document.root());
        while let Some((name, node)) = open.pop() {
            let is_of_other =
                |table| table != table_name(protocol) && registry.is_table_name_for(protocol, table);
            if node.table().is_some() && name.strip_prefix("params.").is_some_and(is_of_other) {
                continue;
            }
            if let Some((_, key)) = unused.iter().find(|(other, _)| std::ptr::eq(*other, node)) {
                let may_serve_others = !key.is_only_real && !has_argument(node);
                let finding = || Finding { place: node.span, reason: key.reason.clone(), may_serve_others };
                self.unused.entry(name).or_insert_with(finding);
            } else {
                open.extend(children(&format!("{name}."), node));
                self.used.insert(name);
            }
        }
    }

    /// The keys that no point uses.
    pub(super) fn finish(mut self) -> OrderedMap<String, Finding> {
        self.unused.retain(|name, _| !self.used.contains(name));
        self.unused
    }
}

/// Whether a point sets one of the keys in [`UnusedKey::unless`].
fn is_set(path: &str, point: &Point, document: &Document) -> bool {
    match path.strip_prefix("policy.") {
        // Only custom policies are left here: the names of built-in ones have become parameters.
        Some(kind) => point.scenario.policy.choice(kind).is_some(),
        None => !find_below(document, String::new(), path).is_empty(),
    }
}

/// A parameter may also stand in the table of its protocol.
fn spellings(path: &str, protocol: &str) -> Vec<String> {
    let Some(parameter) = path.strip_prefix("params.") else { return vec![path.into()] };
    let own = format!("params.{}.{parameter}", table_name(protocol));
    vec![path.into(), own]
}

/// The values at a path below a prefix such as `class.0.`. The path leads through all elements of each list.
fn find_below<'a>(document: &'a Document, prefix: String, path: &str) -> Vec<&'a Node> {
    let Some((parents, last)) = path.rsplit_once('.') else {
        return Vec::from_iter(document.find(&(prefix + path)));
    };
    let mut prefixes = vec![prefix];
    for part in parents.split('.') {
        let below = |key: String| match document.find(&key).map(|node| &node.value) {
            Some(Value::List(nodes)) => (0..nodes.len()).map(|index| format!("{key}.{index}.")).collect(),
            Some(_) => vec![format!("{key}.")],
            None => Vec::new(),
        };
        prefixes = prefixes.into_iter().map(|prefix| prefix + part).flat_map(below).collect();
    }
    prefixes.into_iter().filter_map(|prefix| document.find(&(prefix + last))).collect()
}

/// The entries of a table, or the tables of a list, each with its whole key.
fn children<'a>(prefix: &str, node: &'a Node) -> Vec<(String, &'a Node)> {
    match &node.value {
        Value::Table(table) => {
            table.entries().iter().map(|entry| (format!("{prefix}{}", entry.key), &entry.node)).collect()
        }
        Value::List(nodes) => {
            let tables = nodes.iter().enumerate().filter(|(_, node)| node.table().is_some());
            tables.map(|(index, node)| (format!("{prefix}{index}"), node)).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether a value, or a part of it, comes from `--set`.
fn has_argument(node: &Node) -> bool {
    is_argument(node) || children("", node).into_iter().any(|(_, child)| has_argument(child))
}

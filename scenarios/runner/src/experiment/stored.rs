//! Scenarios that Seedbed has stored, perhaps in an earlier release: saved findings, and the copies in result folders.

use seedbed_contract::settings::{Node, Span, Table, Value};

use super::Experiment;
use crate::registry::servers;

/// A saved finding begins with this, and the name of its check.
pub(crate) const FINDING: &str = "# Violates ";

/// The line of a saved finding that names its release begins with this.
pub(crate) const FOUND_BY: &str = "# Found by release ";
/// The release that new findings and result folders record. Those from before 0.3.0 record none.
pub(crate) const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// Whether a text is a finding from before release 0.3.0.
pub(super) fn is_finding_without_release(text: &str) -> bool {
    text.starts_with(FINDING) && !text.lines().any(|line| line.starts_with(FOUND_BY))
}

/// Sets the keys whose defaults release 0.3.0 has changed to their earlier defaults, unless the scenario sets them.
pub(super) fn set_earlier_defaults(root: &mut Node) {
    let Value::Table(root) = &mut root.value else { return };
    set_default(root, "disk", "sync", Value::Text("0s".into()));
    set_default(root, "run", "duration", Value::Text("1min".into()));
    set_default(root, "network", "retransmit", Value::Bool(false));
    root.nodes_mut().for_each(keep_round_trips_whole);
    match root.find("protocol").and_then(Node::text) {
        Some("tasks" | "scheduler") if !names_trust_policy(root) => {
            set_default(root, "params", "validation", Value::Text("credibility".into()));
        }
        Some(servers::PROTOCOL) => set_default(root, "params", "lose_unsynced_names", Value::Bool(false)),
        Some("cache" | "edges") => {
            for workload in tables_of(root, "workload") {
                set_default(workload, "command", "per_seed", Value::Bool(false));
            }
        }
        _ => {}
    }
}

/// Earlier releases have taken measured round trips for latencies, unless `rtt` was set.
fn keep_round_trips_whole(node: &mut Node) {
    match &mut node.value {
        Value::List(items) => items.iter_mut().for_each(keep_round_trips_whole),
        Value::Table(table) => {
            for key in ["latency", "overhead", "access"] {
                let distribution =
                    table.find(key).and_then(Node::table).and_then(|table| table.find("distribution"));
                if distribution.and_then(Node::text) == Some("empirical") {
                    set_default(table, key, "rtt", Value::Bool(false));
                }
            }
            table.nodes_mut().for_each(keep_round_trips_whole);
        }
        _ => {}
    }
}

fn names_trust_policy(root: &Table) -> bool {
    let table = |name| root.find(name).and_then(Node::table);
    let own_params =
        ["tasks", "scheduler"].into_iter().filter_map(|name| table("params")?.find(name)?.table());
    table("policy").is_some_and(|policy| policy.find("trust").is_some())
        || own_params.into_iter().any(|params| params.find("validation").is_some())
}

/// Sets a key of the table `name` within `outer`, unless it is set.
pub(super) fn set_default(outer: &mut Table, name: &str, key: &str, value: Value) {
    if outer.find(name).is_none() {
        outer.insert(name, Span::default(), Node::unwritten(Value::Table(Table::default())));
    }
    if let Some(Node { value: Value::Table(table), .. }) = outer.find_mut(name)
        && table.find(key).is_none()
    {
        table.insert(key, Span::default(), Node::unwritten(value));
    }
}

/// The tables under a key that takes one table, or a list of them.
fn tables_of<'a>(root: &'a mut Table, key: &str) -> impl Iterator<Item = &'a mut Table> {
    let nodes = match root.find_mut(key) {
        Some(Node { value: Value::List(nodes), .. }) => nodes.as_mut_slice(),
        Some(single) => std::slice::from_mut(single),
        None => &mut [],
    };
    nodes
        .iter_mut()
        .filter_map(|node| if let Value::Table(table) = &mut node.value { Some(table) } else { None })
}

pub(super) const OLD_STAYS: &str = "a check has both `always` and `eventually`. This stored scenario reads that as `eventually` with \
                                    `stays = true`, and does not judge `always`: write two checks to judge both";

/// The keys that `work` once had: the distribution, the old name, and today's.
const OLD_KEYS_OF_WORK: [(&str, &str, &str); 6] = [
    ("constant", "of", "value"),
    ("normal", "deviation", "sd"),
    ("normal", "least", "min"),
    ("pareto", "least", "scale"),
    ("pareto", "shape", "alpha"),
    ("pareto", "most", "cap"),
];

/// Gives the keys of distributions today's names. The manual offers `law` to any scenario; the other old names count only in a stored one.
pub(super) fn rename_keys(node: &mut Node, is_stored: bool) {
    match &mut node.value {
        Value::List(items) => items.iter_mut().for_each(|item| rename_keys(item, is_stored)),
        Value::Table(table) => {
            if is_stored && let Some(Node { value: Value::Table(work), .. }) = table.find_mut("work") {
                rename_keys_of_work(work);
            }
            // Its `distribution` is a plain key, so the reader of distributions does not see it.
            if table.find("kind").and_then(Node::text) == Some("churn") {
                rename(table, "law", "distribution");
            }
            table.nodes_mut().for_each(|inner| rename_keys(inner, is_stored));
        }
        _ => {}
    }
}

fn rename_keys_of_work(work: &mut Table) {
    let Some(name) = work.find("distribution").or(work.find("law")).and_then(Node::text) else { return };
    let name = name.to_owned();
    rename(work, "law", "distribution");
    let had_least = work.find("least").is_some();
    for (_, old, new) in OLD_KEYS_OF_WORK.into_iter().filter(|(distribution, ..)| *distribution == name) {
        rename(work, old, new);
    }
    // Under the old names, the longest time was a day.
    if name == "pareto" && had_least && work.find("cap").is_none() {
        work.insert("cap", Span::default(), Node::unwritten(Value::Text("24h".into())));
    }
}

/// A table that has both names stays as it is, so that reading it reports the old one.
fn rename(table: &mut Table, old: &str, new: &str) {
    if table.find(new).is_none() {
        let mut entries = table.entries().to_vec();
        entries.iter_mut().filter(|entry| entry.key == old).for_each(|entry| entry.key = new.into());
        *table = Table::from_entries(entries);
    }
}

/// Earlier releases have read `always` beside `eventually` as `stays`. Rewrites such checks, and returns whether there were any.
pub(super) fn renew_stays(root: &mut Node) -> bool {
    let Value::Table(root) = &mut root.value else { return false };
    let mut has_pair = false;
    for check in tables_of(root, "check") {
        if let Some(condition) = check.find("eventually").and_then(Node::text)
            && check.find("always").and_then(Node::text) == Some(condition)
        {
            check.remove("always");
            check.insert("stays", Span::default(), Node::unwritten(Value::Bool(true)));
            has_pair = true;
        }
    }
    has_pair
}

const OTHER_COUNTING: &str = " Before release 0.3.0, the `nth` of a `[[message]]` also counted other kinds that were encoded as its kind.";

impl Experiment {
    /// What to tell the user if the scenario is a saved finding whose check is not among the `violated` ones.
    pub(crate) fn note_on_finding(&self, mut violated: impl Iterator<Item = String>) -> Option<String> {
        let heading = self.text.strip_prefix(FINDING)?;
        if violated.any(|check| heading.starts_with(&format!("{check} at "))) {
            return None;
        }
        let program = if self.request.program.is_empty() { "seedbed" } else { &self.request.program };
        let counting = if self.text.contains("[[message]]") { OTHER_COUNTING } else { "" };
        Some(format!(
            "this saved finding no longer shows its bug. The bug may be fixed, or the model (now version {}) may differ from the one \
             that found it.{counting} To search again, run `{program} hunt FILE` with this file or its original scenario",
            seedbed_sim::MODEL_VERSION
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Document;

    fn renamed(text: &str, is_stored: bool) -> String {
        let mut root = Document::parse("a.toml", text).unwrap().root().clone();
        rename_keys(&mut root, is_stored);
        root.value.to_string()
    }

    #[test]
    fn a_stored_scenario_may_have_the_old_keys_of_work() {
        for (old, new) in [
            ("law = 'constant', of = '2s'", "distribution = 'constant', value = '2s'"),
            (
                "law = 'normal', mean = '9s', deviation = '2s', least = '1s'",
                "distribution = 'normal', mean = '9s', sd = '2s', min = '1s'",
            ),
            (
                "distribution = 'pareto', least = '1s', shape = 0.5",
                "distribution = 'pareto', scale = '1s', alpha = 0.5, cap = '24h'",
            ),
        ] {
            let [old, new] = [old, new].map(|keys| format!("workload = [{{ command.work = {{ {keys} }} }}]"));
            assert_eq!(renamed(&old, true), renamed(&new, false));
            assert_ne!(renamed(&old, false), renamed(&new, false));
        }
    }

    #[test]
    fn a_scenario_of_an_earlier_release_gets_the_earlier_defaults_of_the_keys_that_it_does_not_set() {
        let completed = |text: &str| {
            let mut root = Document::parse("a.toml", text).unwrap().root().clone();
            set_earlier_defaults(&mut root);
            root.value.to_string()
        };
        let of_all = "disk.sync = '0s'\nrun.duration = '1min'\nnetwork.retransmit = false";
        let written = "protocol = 'raft'\ndisk.sync = '5ms'\nrun.duration = '5s'\nnetwork.retransmit = true";
        for (stored, meant) in [
            ("protocol = 'raft'", "protocol = 'raft'\nOF_ALL"),
            (written, written),
            ("protocol = 'servers'", "protocol = 'servers'\nOF_ALL\nparams.lose_unsynced_names = false"),
            ("protocol = 'tasks'", "protocol = 'tasks'\nOF_ALL\nparams.validation = 'credibility'"),
            (
                "protocol = 'tasks'\npolicy.trust = 'none'",
                "protocol = 'tasks'\npolicy.trust = 'none'\nOF_ALL",
            ),
            (
                "protocol = 'cache'\nworkload = [{ command.per_seed = true }, {}]",
                "protocol = 'cache'\nworkload = [{ command.per_seed = true }, { command.per_seed = false }]\nOF_ALL",
            ),
        ] {
            assert_eq!(completed(stored), renamed(&meant.replace("OF_ALL", of_all), false));
        }
    }

    #[test]
    fn law_means_distribution_also_for_numbers_and_the_later_key_counts() {
        use seedbed_contract::{RandomNumber, settings::read};

        let number =
            |text: &str| read::<RandomNumber>(Document::parse("a.toml", text).unwrap().root()).unwrap();
        let expected = number("distribution = 'exponential'\nmean = 3");
        assert_eq!(number("law = 'exponential'\nmean = 3"), expected);
        assert_eq!(number("law = 'normal'\nmean = 3\ndistribution = 'exponential'"), expected);
        assert_eq!(number("distribution = 'normal'\nmean = 3\nlaw = 'exponential'"), expected);
        let churn = "fault = [{ kind = 'churn', law = 'gamma' }]";
        assert_eq!(renamed(churn, false), renamed(&churn.replace("law", "distribution"), false));
        assert!(renamed("params = { law = 'normal' }", true).contains("law"));
    }
}

//! Settings as a file that a person can read and change.

use std::fmt::Write;

use seedbed_contract::settings::{Node, Setting, Table, Value};

use super::NodeFile;

/// A document: plain keys first, then tables, then lists of tables. What is the same in `usual` is left out.
pub(super) fn document(table: &Table, usual: &Table) -> String {
    let mut text = String::new();
    let (mut plain, mut tables, mut lists) = (Vec::new(), Vec::new(), Vec::new());
    for entry in table.entries() {
        let usual = usual.find(&entry.key);
        if usual.is_some_and(|usual| usual.value == entry.node.value) {
            continue;
        }
        match &entry.node.value {
            Value::Table(inner) => tables.push((&entry.key, inner, usual.and_then(Node::table))),
            Value::List(nodes) if !nodes.is_empty() && nodes.iter().all(|node| node.table().is_some()) => {
                lists.push((&entry.key, nodes));
            }
            value => plain.push((&entry.key, value)),
        }
    }
    plain.into_iter().for_each(|(key, value)| line(&mut text, key, value));
    for (name, table, usual) in tables {
        let is_usual = |key: &str, value: &Value| {
            usual.and_then(|usual| usual.find(key)).is_some_and(|usual| usual.value == *value)
        };
        let written = table.entries().iter().filter(|entry| !is_usual(&entry.key, &entry.node.value));
        let mut written = written.peekable();
        if written.peek().is_some() {
            let _ = writeln!(text, "\n[{}]", key(name));
            written.for_each(|entry| line(&mut text, &entry.key, &entry.node.value));
        }
    }
    for (name, nodes) in lists {
        for table in nodes.iter().filter_map(Node::table) {
            let _ = writeln!(text, "\n[[{}]]", key(name));
            table.entries().iter().for_each(|entry| line(&mut text, &entry.key, &entry.node.value));
        }
    }
    text
}

fn line(text: &mut String, name: &str, value: &Value) {
    let _ = writeln!(text, "{} = {value}", key(name));
}

/// A key as it is written: in quotes where it needs them.
pub(super) fn key(name: &str) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    match !name.is_empty() && name.chars().all(bare) {
        true => name.into(),
        false => Value::Text(name.into()).to_string(),
    }
}

/// The keys of a setting that is a table.
pub(crate) fn table(setting: &impl Setting) -> Table {
    match setting.write() {
        Some(Value::Table(table)) => table,
        _ => Table::default(),
    }
}

/// What a machine that joins is handed: the keys that are the same on all nodes.
const SHARED: &[&str] = &["epoch", "protocol", "params", "service", "limits", "faults"];
/// The keys that a written file begins with, unless they have their defaults.
const LEADING: &[&str] = &["private_reads", "record_max", "log_max"];

impl NodeFile {
    /// As a file that a person can read; what is as usual is left out.
    #[must_use]
    pub fn document(&self) -> String {
        let (leading, others): (Vec<_>, Vec<_>) =
            table(self).entries().iter().cloned().partition(|entry| LEADING.contains(&entry.key.as_str()));
        document(&Table::from_entries([leading, others].concat()), &self.usual())
    }

    /// What is the same on all nodes, as a part of such a file.
    #[must_use]
    pub fn shared(&self) -> String {
        let entries = table(self).entries().to_vec();
        let shared = entries.into_iter().filter(|entry| SHARED.contains(&entry.key.as_str()));
        document(&Table::from_entries(shared.collect()), &self.usual())
    }

    /// Keys that need not be written, with their values.
    fn usual(&self) -> Table {
        let mut usual = table(&Self::new("", 0, self.listen.clone(), Vec::new()));
        for always_written in ["epoch", "node", "protocol", "key", "data", "listen"] {
            usual.remove(always_written);
        }
        usual
    }
}

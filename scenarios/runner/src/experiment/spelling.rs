//! A scenario may call a protocol by its alias in one place, and by its stored name in another.
//!
//! Results label axes and their values as the sweep writes them. So all that refers to the sweep is rewritten to the sweep's
//! spelling before it is read, and every other name of a protocol to the stored name. Later stages know no aliases.

use std::collections::BTreeMap;

use seedbed_contract::settings::{Node, Problem, Spanned, Table, Value};

use crate::format::{Axis, Document, TableAliases};
use crate::registry::Registry;

/// How a sweep spells its axes, its keys and its protocols.
pub(super) struct Spelling<'a> {
    registry: &'a Registry,
    tables: TableAliases,
    /// The names of the axes and the keys that they set, by their spelling with stored names.
    names: BTreeMap<String, String>,
    /// For each axis over protocols, its labels by their other spelling.
    labels: BTreeMap<String, BTreeMap<String, String>>,
}

impl<'a> Spelling<'a> {
    /// `written` are the axes of the file, of which `--quick` and `--set` have made `axes`.
    pub(super) fn new(axes: &[Axis], written: &[Axis], document: &Document, registry: &'a Registry) -> Self {
        let tables = document.table_aliases().clone();
        let mut names = BTreeMap::new();
        for axis in axes {
            names.extend(
                keys(&mut axis.clone()).map(|key| (tables.stored_key(&key.value, false), key.value.clone())),
            );
        }
        names.extend(axes.iter().map(|axis| (tables.stored_key(axis.name(), false), axis.name().to_owned())));
        let mut labels = BTreeMap::new();
        for axis in axes {
            let versions = written.iter().filter(|it| it.name() == axis.name()).chain([axis]);
            let versions: Vec<Vec<String>> =
                versions.filter(|it| it.values_of("protocol").next().is_some()).map(Axis::labels).collect();
            let mut by_other_name = BTreeMap::new();
            for label in versions.iter().flatten() {
                let Some(other) = registry.other_name(label).map(str::to_owned) else { continue };
                // An axis that has both names as labels means two different points.
                if !versions.iter().any(|all| all.contains(label) && all.contains(&other)) {
                    by_other_name.remove(label);
                    by_other_name.insert(other, label.clone());
                }
            }
            labels.insert(axis.name().to_owned(), by_other_name);
        }
        Self { registry, tables, names, labels }
    }

    /// The sweep's spelling of an axis or a key.
    pub(super) fn name(&self, name: &str) -> String {
        self.names.get(&self.tables.stored_key(name, false)).map_or(name, String::as_str).to_owned()
    }

    /// The sweep's spelling of a value of an axis.
    pub(super) fn label(&self, axis: &str, label: &str) -> String {
        self.labels.get(axis).and_then(|labels| labels.get(label)).map_or(label, String::as_str).to_owned()
    }

    /// Gives each key one spelling in all axes and their expressions, so that the sweep notices two axes that set it.
    pub(super) fn unify(axes: &mut [Axis], document: &Document, registry: &'a Registry) {
        let spelling = Self::new(axes, &[], document, registry);
        for axis in axes {
            keys(axis).for_each(|key| key.value = spelling.name(&key.value));
            let of_cases =
                axis.cases.iter_mut().flat_map(|cases| &mut cases.value).flat_map(|case| &mut case.set.0);
            let assigned = axis.set.0.iter_mut().chain(of_cases).map(|(_, node)| node);
            for node in assigned.chain(axis.values.iter_mut().flat_map(|values| &mut values.value)) {
                rewrite(Some(node), &|text| spelling.in_braces(text));
            }
        }
    }

    /// Rewrites the document of one point.
    ///
    /// # Errors
    /// If a table has both spellings of a key.
    pub(super) fn apply(&self, root: &mut Node) -> Result<(), Problem> {
        let stored = |name: &str| self.registry.stored_name(name).to_owned();
        rewrite(child(root, "protocol"), &stored);
        for section in ["check", "unchecked"] {
            for check in elements(root, section) {
                rewrite(child(check, "protocol"), &stored);
                rewrite(child(check, "metric"), &|text| self.formula(text));
                self.only(check)?;
            }
        }
        for part in elements(root, "answer") {
            rewrite(child(part, "when"), &|text| self.formula(text));
            rewrite(Some(part), &|text| self.in_braces(text));
        }
        rewrite(child(root, "numbers"), &|text| self.formula(text));
        for comparison in elements(root, "comparison") {
            let axis = self.axis(comparison, "axis").unwrap_or_default();
            rewrite(child(comparison, "candidate"), &|label| self.label(&axis, label));
            rewrite(child(comparison, "metric"), &|text| self.formula(text));
        }
        elements(root, "chart").iter_mut().try_for_each(|chart| self.chart(chart))?;
        elements(root, "table").iter_mut().try_for_each(|table| self.table(table))
    }

    fn only(&self, owner: &mut Node) -> Result<(), Problem> {
        rewrite_entries(child(owner, "only"), &|axis, label| {
            let axis = self.name(axis);
            rewrite(Some(label), &|label| self.label(&axis, label));
            Ok(axis)
        })
    }

    fn chart(&self, chart: &mut Node) -> Result<(), Problem> {
        let x = self.axis(chart, "x").unwrap_or_default();
        let group = self.axis(chart, "group").unwrap_or_default();
        self.axis(chart, "panels");
        for key in ["x", "y"] {
            rewrite(child(chart, key), &|text| self.formula(text));
        }
        for reference in elements(chart, "reference") {
            rewrite(child(reference, "group"), &|label| self.label(&group, label));
            rewrite_entries(child(reference, "points"), &|label, _| Ok(self.label(&x, label)))?;
            let value = if reference.table().is_some() { child(reference, "value") } else { Some(reference) };
            rewrite(value, &|text| self.formula(text));
        }
        self.only(chart)
    }

    fn table(&self, table: &mut Node) -> Result<(), Problem> {
        let rows = self.axis(table, "rows").unwrap_or_default();
        let columns = self.axis(table, "columns");
        rewrite(child(table, "cell"), &|text| self.formula(text));
        rewrite(child(table, "baseline"), &|label| self.label(columns.as_ref().unwrap_or(&rows), label));
        rewrite_entries(child(table, "expected"), &|row, cells| {
            if let Some(columns) = &columns {
                rewrite_entries(Some(cells), &|column, _| Ok(self.label(columns, column)))?;
            }
            Ok(self.label(&rows, row))
        })
    }

    /// Rewrites a key whose value names an axis, and returns that name.
    fn axis(&self, owner: &mut Node, key: &str) -> Option<String> {
        rewrite(child(owner, key), &|name| self.name(name));
        child(owner, key)?.text().map(str::to_owned)
    }

    /// Rewrites the formulas in braces, and leaves the prose around them.
    fn in_braces(&self, text: &str) -> String {
        let piece = |piece: &str| match piece.split_once('{') {
            Some((prose, formula)) => format!("{prose}{{{}", self.formula(formula)),
            None => piece.to_owned(),
        };
        text.split_inclusive('}').map(piece).collect()
    }

    /// Rewrites the names in a formula, and the labels in its selections such as `[protocol = NAME]`.
    fn formula(&self, text: &str) -> String {
        let is_separator = |letter: char| !letter.is_alphanumeric() && !"_.".contains(letter);
        let word = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            self.name(word) + &piece[word.len()..]
        };
        let selection = |piece: &str| {
            let Some((left, right)) = piece.split_once('=') else { return piece.to_owned() };
            let axis = left.trim().trim_matches('`');
            let label = right.trim_end_matches([',', ']']).trim().trim_matches('"');
            format!("{left}={}", right.replacen(label, &self.label(axis, label), 1))
        };
        let text: String = text.split_inclusive(is_separator).map(word).collect();
        text.split_inclusive(['[', ',', ']']).map(selection).collect()
    }
}

/// All keys that an axis sets.
fn keys(axis: &mut Axis) -> impl Iterator<Item = &mut Spanned<String>> {
    let of_cases = axis.cases.iter_mut().flat_map(|cases| &mut cases.value).flat_map(|case| &mut case.set.0);
    axis.key.iter_mut().chain(axis.set.0.iter_mut().chain(of_cases).map(|(key, _)| key))
}

fn child<'n>(owner: &'n mut Node, key: &str) -> Option<&'n mut Node> {
    match &mut owner.value {
        Value::Table(table) => table.find_mut(key),
        _ => None,
    }
}

/// The values of a key that takes one value or a list.
fn elements<'n>(owner: &'n mut Node, key: &str) -> &'n mut [Node] {
    match child(owner, key) {
        Some(Node { value: Value::List(nodes), .. }) => nodes,
        Some(node) => std::slice::from_mut(node),
        None => &mut [],
    }
}

/// Replaces every text within a value.
fn rewrite(node: Option<&mut Node>, respell: &dyn Fn(&str) -> String) {
    match node.map(|node| &mut node.value) {
        Some(Value::Text(text)) => *text = respell(text),
        Some(Value::List(nodes)) => nodes.iter_mut().for_each(|node| rewrite(Some(node), respell)),
        Some(Value::Table(table)) => {
            let mut entries = table.entries().to_vec();
            entries.iter_mut().for_each(|entry| rewrite(Some(&mut entry.node), respell));
            *table = Table::from_entries(entries);
        }
        _ => {}
    }
}

/// Replaces the keys of a table by what `respell` returns, which may also change their values.
fn rewrite_entries(
    node: Option<&mut Node>,
    respell: &impl Fn(&str, &mut Node) -> Result<String, Problem>,
) -> Result<(), Problem> {
    let Some(Node { value: Value::Table(table), .. }) = node else { return Ok(()) };
    let mut entries = table.entries().to_vec();
    for entry in &mut entries {
        let key = respell(&entry.key, &mut entry.node)?;
        if key != entry.key && table.find(&key).is_some() {
            let message = format!("`{}` and `{key}` mean the same", entry.key);
            return Err(Problem::new(entry.span, message).help("remove one of them"));
        }
        entry.key = key;
    }
    *table = Table::from_entries(entries);
    Ok(())
}

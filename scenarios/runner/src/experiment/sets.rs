//! `--set`: what it sets wins over the file, its `[quick]` table and its sweep, or it is refused.

use seedbed_contract::settings::{Node, Problem, Value};

use super::part;
use super::spelling::Spelling;
use crate::format::{self, Assignments, Axis, Document, Report};
use crate::registry::Registry;

/// A key and its value, as `--set` takes them.
pub(crate) type Set = (String, String);

/// What a command asks in addition to the file, laid over the file's document.
pub(super) struct Assigned {
    /// The axes of the sweep. One that `--set` names has only that value.
    pub(crate) axes: Vec<Axis>,
    /// What was set in addition to the axes, as it was typed.
    pub(crate) plain: Vec<Set>,
    /// The keys that are set at every point, in order.
    pub(crate) arguments: Vec<(String, Node)>,
    /// What `--quick` has set.
    pub(crate) quick: Assignments,
}

impl Assigned {
    /// Lays `[quick]`, if asked, and then `--set` over a document.
    pub(crate) fn new(
        document: &mut Document,
        sets: &[Set],
        is_quick: bool,
        registry: &Registry,
    ) -> Result<Self, Report> {
        for (key, value) in sets.iter().filter(|(key, _)| is_within(key, "quick")) {
            document.set(key, value)?;
        }
        let mut quick = Assignments::default();
        if is_quick {
            quick = part(document, "quick")?.unwrap_or_default();
            *document = document.with(&quick.0)?;
        }
        let written: Vec<Axis> = part(document, "sweep")?.unwrap_or_default();
        let spelling = Spelling::new(&written, &[], document, registry);
        let is_meant = |axis: &Axis, key: &str| axis.is_meant(key) || axis.is_meant(&spelling.name(key));
        let is_axis = |set: &Set| written.iter().any(|axis| is_meant(axis, &set.0));
        let (chosen, plain): (Vec<Set>, Vec<Set>) = sets.iter().cloned().partition(is_axis);
        let mut arguments = Vec::new();
        for (key, value) in plain.iter().filter(|(key, _)| !is_within(key, "quick")) {
            if is_within(key, "sweep") {
                document.set(key, value)?;
                continue;
            }
            let key = spelling.name(key);
            let node = document.argument(&key, value)?;
            // The sweep may build on the value. But the key may also lead to something that only the sweep adds, so
            // it is refused only if it leads nowhere at a point.
            let _ = document.set_argument(&key, node.clone());
            arguments.push((key, node));
        }
        let mut axes: Vec<Axis> = part(document, "sweep")?.unwrap_or_default();
        for axis in &mut axes {
            if let Some((key, value)) = chosen.iter().rfind(|(key, _)| is_meant(axis, key)) {
                let label = value.trim().trim_matches(['"', '\'']);
                let value = &value.replacen(label, &spelling.label(axis.name(), label), 1);
                let node = document.argument(key, value)?;
                axis.narrow(value, node).map_err(|problem| document.report(problem.into()))?;
            }
        }
        Spelling::unify(&mut axes, document, registry);
        Ok(Self { axes, plain, arguments, quick })
    }

    /// The document at a point of the sweep.
    ///
    /// # Errors
    /// If a key leads nowhere, or `--set` would replace the value of an axis, whose label would then be false.
    pub(crate) fn at(
        &self,
        document: &Document,
        point: &format::Point,
        registry: &Registry,
    ) -> Result<Document, Report> {
        let mut document = document.with(&point.overlay)?;
        for (key, node) in &self.arguments {
            if !document.find(key).is_some_and(|found| found.span == node.span && contains(found, node)) {
                self.replace(&mut document, key, node, point)?;
            }
        }
        // Only now is the protocol known, whose own table of parameters would hide a shared one.
        for (key, node) in &self.arguments {
            if let Some(own) = self.hiding_key(&document, key, node, registry) {
                self.replace(&mut document, &own, node, point)?;
            }
        }
        Ok(document)
    }

    fn replace(
        &self,
        document: &mut Document,
        key: &str,
        node: &Node,
        point: &format::Point,
    ) -> Result<(), Report> {
        let has_value = |document: &Document, axis: &Axis| {
            let Some(key) = &axis.key else { return false };
            let swept = point.overlay.iter().find(|(set, _)| set.value == key.value);
            swept.zip(document.find(key)).is_some_and(|((_, swept), found)| contains(found, swept))
        };
        let intact: Vec<&Axis> = self.axes.iter().filter(|axis| has_value(document, axis)).collect();
        document.set_argument(key, node.clone())?;
        let Some(axis) = intact.into_iter().find(|axis| !has_value(document, axis)) else { return Ok(()) };
        let problem =
            Problem::new(node.span, format!("this would replace the values of the axis `{}`", axis.name()));
        let help = format!("choose one value of the axis with `--set {}=VALUE`", axis.name());
        Err(document.report(problem.help(help).into()))
    }

    /// `params.raft.heartbeat` for `params.heartbeat`, if Raft runs and its table has that key from the file.
    fn hiding_key(&self, document: &Document, key: &str, node: &Node, registry: &Registry) -> Option<String> {
        let protocol =
            crate::registry::guests::table_name(registry.stored_name(document.find("protocol")?.text()?));
        // A key that leads into a protocol's table is not a shared parameter, even if one is called like the alias.
        let key = document.table_aliases().stored_key(key, node.table().is_some());
        let parameter = key.strip_prefix("params.")?;
        let name = parameter.split('.').next()?;
        let hiding = document.find(&format!("params.{protocol}.{name}"))?;
        let is_argument = self.arguments.iter().any(|(_, node)| node.span.source == hiding.span.source);
        (!is_argument).then(|| format!("params.{protocol}.{parameter}"))
    }
}

/// Whether a key is this top-level key, or leads into it.
pub(super) fn is_within(key: &str, top: &str) -> bool {
    key.split('.').next() == Some(top)
}

/// Whether a value says all that another one says. Its tables may have further keys.
fn contains(whole: &Node, part: &Node) -> bool {
    match (&whole.value, &part.value) {
        (Value::Table(whole), Value::Table(part)) => part
            .entries()
            .iter()
            .all(|entry| whole.find(&entry.key).is_some_and(|found| contains(found, &entry.node))),
        (Value::List(whole), Value::List(part)) => {
            whole.len() == part.len() && whole.iter().zip(part).all(|(whole, part)| contains(whole, part))
        }
        (whole, part) => whole == part,
    }
}

//! A run as a scenario file, without the keys that have their defaults.

use std::fmt::Write;

use seedbed_contract::Time;
use seedbed_contract::settings::{Node, Setting, Span, Table, Value, read};

use super::{Case, Failure, Target, line};
use crate::experiment::stored::{FINDING, FOUND_BY, RELEASE};
use crate::registry::guests::GuestName;
use crate::registry::programs;
use crate::registry::servers::FOLDER_KEY;
use crate::registry::summaries::Summary;
use crate::scenario::{HuntSpec, Scenario};

impl Target<'_> {
    /// The scenario file that repeats a failing run.
    #[must_use]
    pub fn text(&self, case: &Case, failure: &Failure) -> String {
        let (mut scenario, (script, faults)) = ((*case.scenario).clone(), line::split(&case.lines));
        scenario.fault.extend(faults);
        scenario.script = script;
        // The fault model also holds for a further hunt.
        let HuntSpec { crash_stop, crash_at_most, .. } = scenario.hunt;
        scenario.hunt = HuntSpec { crash_stop, crash_at_most, ..HuntSpec::default() };
        scenario.explore = Default::default();
        (scenario.run.duration, scenario.run.heal, scenario.run.seeds) = (Some(case.duration), case.heal, 1);
        scenario.run.leave_down =
            line::left_down(&case.lines).filter(|_| !case.heal.is_zero()).map(Into::into);
        // A run of a hunt does not end at the violation of an unnamed check if it may still violate a named one.
        if failure.is_unnamed {
            scenario.check.extend(case.check_of(failure));
        }
        let at = failure.at.since(Time::ZERO);
        let mut text = format!("{FINDING}{} at {at}: {}\n", failure.check, failure.line());
        let _ = writeln!(text, "{FOUND_BY}{RELEASE}");
        for change in self.changes(case) {
            let _ = writeln!(text, "# The hunt has changed {change}");
        }
        if let Some(note) = case.note_on_crashes() {
            let _ = writeln!(text, "# Note: {note}");
        }
        let _ = writeln!(text, "protocol = {}", Value::Text(self.located(&scenario.protocol)));
        for protocol in scenario.class.iter_mut().filter_map(|class| class.protocol.as_mut()) {
            protocol.value = self.located(protocol);
        }
        for choice in &mut scenario.policy.choices {
            choice.name.value = self.located(&choice.name);
        }
        if case.strategy.names_folder {
            self.name_folder(&mut scenario);
        }
        let mut blocks = String::new();
        let Some(Value::Table(mut root)) = scenario.write() else { return text };
        prune_all(&mut root);
        self.locate_streams(&mut root);
        for (key, value) in root.entries().iter().map(|entry| (&entry.key, &entry.node.value)) {
            match value {
                Value::Table(table) if table.is_empty() => {}
                Value::Table(_) | Value::Bool(true) => _ = writeln!(text, "{key} = {value}"),
                Value::List(items) => {
                    for table in items.iter().filter_map(Node::table) {
                        let _ = writeln!(blocks, "\n[[{key}]]");
                        for entry in table.entries() {
                            let _ = writeln!(blocks, "{} = {}", entry.key, literal(&entry.node.value));
                        }
                    }
                }
                _ => {}
            }
        }
        // The new file may lie in another folder than the files that it names.
        self.files.0.iter().fold(text + &blocks, |text, (name, content)| {
            let quoted = |text: &str| Value::Text(text.into()).to_string();
            match (programs::located(name, content), dunce::canonicalize(self.path.with_file_name(name))) {
                (Some(_), _) if case.strategy.names_folder => text,
                // A program may well have the name of its workload.
                (Some((program, path)), _) => {
                    let located = |line: &str| match line.starts_with("params = ") {
                        true => line.replace(&quoted(program), &quoted(path)),
                        false => line.into(),
                    };
                    text.split_inclusive('\n').map(located).collect()
                }
                (None, Ok(path)) => text.replace(&quoted(name), &quoted(&path.display().to_string())),
                (None, Err(_)) => text,
            }
        })
    }

    /// Makes the paths of streamed files and folders hold in any folder.
    fn locate_streams(&self, root: &mut Table) {
        let summaries = self.files.0.iter().filter_map(|(name, stored)| Summary::of(name, stored));
        for walk in summaries.flat_map(|summary| summary.walks) {
            // A link stays as it is, because a single file is known by the name that the scenario gives it.
            let Ok(whole) = std::path::absolute(self.path.with_file_name("").join(&walk.path)) else {
                continue;
            };
            if let Some(workloads) = root.find_mut("workload") {
                locate_in_commands(workloads, &walk.path, &whole.display().to_string());
            }
        }
    }

    /// Lets the servers of a scenario find their files from any folder.
    fn name_folder(&self, scenario: &mut Scenario) {
        let Some(Node { value: Value::Table(params), .. }) = &mut scenario.params else { return };
        let written = params.find(FOLDER_KEY).and_then(Node::text).unwrap_or(".");
        if let Ok(folder) = programs::locate_folder(written, &self.files) {
            let folder = Value::Text(folder.display().to_string());
            params.insert(FOLDER_KEY, Span::default(), Node::unwritten(folder));
        }
    }

    /// The name of a protocol or policy that holds in any folder.
    fn located(&self, protocol: &str) -> String {
        let located = GuestName::parse(protocol).and_then(|GuestName { file, class }| {
            let path = dunce::canonicalize(self.path.with_file_name("").join(file)).ok()?;
            Some(format!("{}:{class}", path.display()))
        });
        located.unwrap_or_else(|| protocol.into())
    }
}

/// Replaces a path below the key `command` of workloads. A folder's name is often a plain word, which other keys may have, too.
fn locate_in_commands(workloads: &mut Node, path: &str, whole: &str) {
    match &mut workloads.value {
        Value::List(all) => all.iter_mut().for_each(|workload| locate_in_commands(workload, path, whole)),
        Value::Table(workload) => {
            if let Some(command) = workload.find_mut("command") {
                replace_text(command, path, whole);
            }
        }
        _ => {}
    }
}

fn replace_text(node: &mut Node, old: &str, new: &str) {
    match &mut node.value {
        Value::Text(text) if text == old => *text = new.into(),
        Value::List(items) => items.iter_mut().for_each(|item| replace_text(item, old, new)),
        Value::Table(table) => table.nodes_mut().for_each(|value| replace_text(value, old, new)),
        _ => {}
    }
}

/// JSON is easier to read between single quotes.
fn literal(value: &Value) -> String {
    match value {
        Value::Text(text) if text.contains('"') && !text.contains(|c: char| c == '\'' || c.is_control()) => {
            format!("'{text}'")
        }
        other => other.to_string(),
    }
}

/// Removes the keys that have their defaults from all tables of a scenario.
fn prune_all(root: &mut Table) {
    let whole = std::mem::take(root);
    for entry in whole.entries() {
        let item =
            |table| Node::unwritten(Value::Table(pruned(&entry.key, table, |node| Value::List(vec![node]))));
        let value = match &entry.node.value {
            Value::Table(table) => Value::Table(pruned(&entry.key, table, |node| node.value)),
            Value::List(items) => Value::List(items.iter().filter_map(Node::table).map(item).collect()),
            Value::Bool(true) => Value::Bool(true),
            _ => continue,
        };
        root.insert(&entry.key, entry.span, Node::unwritten(value));
    }
}

fn pruned(key: &str, whole: &Table, wrap: fn(Node) -> Value) -> Table {
    let meaning = |table: &Table| {
        let mut root = Table::default();
        root.insert("protocol", Span::default(), Node::unwritten(Value::Text("any".into())));
        root.insert(
            key,
            Span::default(),
            Node::unwritten(wrap(Node::unwritten(Value::Table(table.clone())))),
        );
        read::<Scenario>(&Node::unwritten(Value::Table(root))).ok()
    };
    let meant = meaning(whole);
    let mut whole = whole.clone();
    for entry in whole.entries().to_vec() {
        // A constant distribution is written as its value.
        let Some(value) = entry.node.table().and_then(|it| it.find("value")) else { continue };
        let mut shorter = whole.clone();
        shorter.insert(&entry.key, entry.span, value.clone());
        if meant.is_some() && meaning(&shorter) == meant {
            whole = shorter;
        }
    }
    whole.entries().iter().fold(whole.clone(), |table, entry| {
        let mut shorter = table.clone();
        shorter.remove(&entry.key);
        if meant.is_some() && meaning(&shorter) == meant { shorter } else { table }
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::Command::Take;
    use crate::testing::target;

    #[test]
    fn a_finding_has_the_keys_that_its_run_depends_on() {
        let more = "strict = true\nlabel_prefix = 'x'\nunchecked = [{ check = 'linearizable', reason = 'why' }]\n\
                    run.step_limit = '20s'\nnetwork.retransmit = true\ncpu.cores = 1\nhunt = { crash_stop = 1, params = false }";
        let target = target(&[1], &[(5, 0, Take(1))], more);
        let case = target.seed(0);
        let text = target.text(&case, &case.failure().unwrap());
        let (_, keys) = text.split_once("run = ").unwrap();
        let expected = r#"{ duration = "1s", seeds = 1, step_limit = "20s" }
cluster = { nodes = 3 }
network = { latency = "1ms", retransmit = true }
disk = { sync = "10ms" }
cpu = { cores = 1 }
hunt = { crash_stop = 1 }
strict = true
"#;
        assert!(keys.starts_with(expected), "{text}");
        assert!(keys.ends_with("[[unchecked]]\ncheck = \"linearizable\"\n"), "{text}");
    }
}

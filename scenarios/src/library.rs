//! The library of scenarios and clusters as part of the program, which needs no checkout to run them.

use std::path::Path;

use seedbed_core::settings::{Problem, Span, Value};

use crate::format::{Document, Report};

/// A file that the program holds.
#[derive(Clone, Copy, Debug)]
pub struct Builtin {
    /// Its name: that of a scenario or cluster without its ending, that of data as scenarios write it.
    pub name: &'static str,
    /// All of it.
    pub text: &'static str,
}

macro_rules! texts {
    ($folder:literal: $($name:literal)*) => {
        &[$(Builtin { name: $name, text: include_str!(concat!($folder, $name, ".toml")) }),*]
    };
}

/// Every scenario of the library, in the order of their names.
pub const SCENARIOS: &[Builtin] = texts![
    "../":
    "cache-faults"
    "cache-policies"
    "cache-scale"
    "chunks-faithful"
    "chunks-silent-loss"
    "dag-churn-trust"
    "dag-workflows"
    "distri-db"
    "distri-flaws"
    "distri-load"
    "districloud-distribution"
    "districloud-flaws"
    "districloud-trust"
    "edges-flaws"
    "election-partitions"
    "election-raft-figure-16"
    "election-raft-timeouts"
    "files-durability"
    "files-faults"
    "files-published"
    "files-repair"
    "hub-failover"
    "kv-faults"
    "kv-figure-16"
    "kv-flaws"
    "kv-old-copies"
    "quickstart"
    "scheduler-scale"
    "services-faults"
    "shares-faults"
    "swim-lifeguard"
    "sync-bytes"
    "sync-flaws"
    "sync-forged"
    "sync-old-copies"
    "sync-partition"
    "sync-skew"
    "sync-tombstones"
    "template"
    "trust-saboteurs"
    "trust-whitewash"
];

/// The files that these scenarios name.
const DATA: &[Builtin] =
    &[Builtin { name: "data/aws-one-way-ms.csv", text: include_str!("../data/aws-one-way-ms.csv") }];

/// Every cluster of the library, in the order of their names.
pub const CLUSTERS: &[Builtin] =
    texts!["../clusters/": "cloud" "compute" "documents" "elections" "files" "kv"];

/// Of some texts the one of this name.
#[must_use]
pub fn find<'t>(texts: &'t [Builtin], name: &str) -> Option<&'t Builtin> {
    texts.iter().find(|text| text.name == name)
}

/// What `path` names where no such file exists: one of these texts, each `what`.
pub(crate) fn document(path: &Path, what: &str, texts: &[Builtin]) -> Result<Document, Report> {
    let shown = path.display().to_string();
    if let Some(known) = find(texts, &shown) {
        return Document::parse(&shown, known.text);
    }
    let problem = match path.file_stem().and_then(|stem| find(texts, stem.to_str()?)) {
        // Without folder and ending it can only have been meant as a name.
        None if path.extension().is_none() && path.components().count() == 1 => {
            let names = texts.iter().map(|text| text.name);
            let problem = Problem::unknown(Span::default(), what, &shown, names);
            Problem { message: format!("{}, and no file has this name", problem.message), ..problem }
        }
        known => {
            let help = |known: &Builtin| format!("this {what} is built in: use the name `{}`", known.name);
            let problem = Problem::new(Span::default(), "cannot be read: the file does not exist");
            Problem { help: known.map(help), ..problem.expected("an existing file") }
        }
    };
    Err(Document::parse(&shown, "")?.report(problem.into()))
}

/// The file that scenarios of the library call so.
pub(crate) fn data(name: &str) -> Option<&'static str> {
    find(DATA, name).map(|file| file.text)
}

impl Builtin {
    /// What it says of itself in a line: the title of a scenario, and what a cluster is about.
    ///
    /// # Errors
    /// If it is not TOML.
    pub fn title(&self) -> Result<String, Report> {
        let document = Document::parse(self.name, self.text)?;
        let said = |key| document.root().table().and_then(|root| root.find(key));
        Ok(match said("title").or_else(|| said("about")).map(|title| &title.value) {
            Some(Value::Text(title)) => title.clone(),
            _ => String::new(),
        })
    }

    /// The files that this scenario names, which must stand beside a copy of it.
    pub fn data(&self) -> impl Iterator<Item = &'static Builtin> {
        let text = self.text;
        DATA.iter().filter(move |file| text.contains(&format!("\"{}\"", file.name)))
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    /// The names of the files in a folder of this crate that end in `.toml`, but for its manifest.
    fn there(folder: &str) -> Vec<String> {
        let entries = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
        let paths =
            entries.expect("the folder is there").map(|entry| entry.expect("it can be listed").path());
        let is_meant = |path: &PathBuf| {
            path.extension().is_some_and(|end| end == "toml") && !path.ends_with("Cargo.toml")
        };
        let names = paths.filter(is_meant).filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()));
        let mut names: Vec<String> = names.collect();
        names.sort();
        names
    }

    fn names(texts: &[Builtin]) -> Vec<&str> {
        texts.iter().map(|text| text.name).collect()
    }

    #[test]
    fn the_program_holds_every_scenario_and_cluster_of_the_folder() {
        assert_eq!(names(SCENARIOS), there("."));
        assert_eq!(names(CLUSTERS), there("clusters"));
    }
}

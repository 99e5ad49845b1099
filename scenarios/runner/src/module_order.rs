//! Tests that each module of this crate imports only earlier ones.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// All modules that are not only for tests. `run` is last, so no import can take a detour through its re-exports.
const ORDER: &[&str] = &[
    "signals",
    "input",
    "format",
    "library",
    "scenario",
    "common",
    "plan",
    "workload",
    "execution",
    "registry",
    "experiment",
    "batch",
    "explore",
    "hunt",
    "explain",
];
const UNORDERED: [&str; 3] = ["lib", "module_order", "testing"];

/// A file that imports a later module.
#[derive(Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Import<'a> {
    file: &'a str,
    module: &'a str,
}

const EXCEPTIONS: [Import<'_>; 4] = [
    // `Ready::model` returns a model, which needs the protocol's type. No later module knows that type.
    Import { file: "execution/ready.rs", module: "explore" },
    // An experiment owns its worker processes, so that they outlive one batch and also serve hunts.
    Import { file: "experiment/mod.rs", module: "batch" },
    // The same workers run the cases of hunts. One file sends these, and the other receives them.
    Import { file: "batch/workers/mod.rs", module: "hunt" },
    Import { file: "batch/workers/serve.rs", module: "hunt" },
];
const _: () = assert!(EXCEPTIONS.len() <= 5, "move an item down instead of adding an exception");

#[test]
fn each_module_imports_only_earlier_ones() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let paths = rust_files(&root);
    let mut found = BTreeSet::new();
    for path in &paths {
        let file = path.strip_prefix(&root).unwrap().to_str().unwrap();
        let own = file.split(['/', '.']).next().unwrap();
        if UNORDERED.contains(&own) {
            continue;
        }
        let place =
            ORDER.iter().position(|module| *module == own).unwrap_or_else(|| panic!("`ORDER` lacks `{own}`"));
        let imported = imported_modules(file, &fs::read_to_string(path).unwrap());
        let later = ORDER[place + 1..].iter().filter(|module| imported.contains(**module));
        found.extend(later.map(|module| Import { file, module }));
    }
    // An exception that is no longer needed fails the test, too.
    assert_eq!(found, BTreeSet::from(EXCEPTIONS));
}

#[test]
fn every_form_of_import_is_seen() {
    let source = "
        /// See [`crate::comment`].
        use crate::plain::Item;
        use crate::{
            first::{Inner, nested},
            second as renamed,
        };
        use super::sibling::Item;
        fn call() { super::super::inline::call() }";
    assert_eq!(
        Vec::from_iter(imported_modules("plan/layout.rs", source)),
        ["first", "inline", "plain", "second"]
    );
    assert!(imported_modules("plan/mod.rs", source).contains("sibling"));
}

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// The names that a file takes from the root of the crate. Comments and the unit tests at its end do not count.
fn imported_modules(file: &str, source: &str) -> BTreeSet<String> {
    let source = source.split("\nmod tests {").next().unwrap();
    let code: String =
        source.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("//")).collect();
    let depth = file.trim_end_matches("/mod.rs").split('/').count();
    let code = code.replace(&"super::".repeat(depth), "crate::");
    code.split("crate::").skip(1).flat_map(leading_names).collect()
}

/// The first name of the path at the start of a text, or that of each path if the text starts with a group.
fn leading_names(text: &str) -> Vec<String> {
    let name = |path: &str| {
        path.trim_start().chars().take_while(|it| it.is_alphanumeric() || *it == '_').collect::<String>()
    };
    let Some(group) = text.strip_prefix('{') else {
        return vec![name(text)];
    };
    let mut names = vec![name(group)];
    let mut depth = 0;
    for (position, character) in group.char_indices() {
        match character {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => names.push(name(&group[position + 1..])),
            _ => {}
        }
    }
    // A group may end with a comma.
    names.retain(|name| !name.is_empty());
    names
}

//! The manual stays short. Its budgets are raised only on purpose.

use std::fs;
use std::path::{Path, PathBuf};

use crate::fixture::Fixture;

const MANUAL_MAX: usize = 124_000;
/// The concepts, a core's main page and its recipes.
const PATH_TO_A_CORE_MAX: usize = 3_400;
/// Pages outside the manual, relative to it.
const OTHER_PAGES_MAX: [(&str, usize); 2] = [("../CONTRIBUTING.md", 1_200), ("../benches/README.md", 1_500)];

fn docs(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(path)
}

/// The words of a page or a folder, without the generated commands and tables of keys.
fn written_words(path: &Path) -> usize {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().map(|entry| written_words(&entry.unwrap().path())).sum();
    }
    if path.extension().is_none_or(|ending| ending != "md") || path.ends_with("reference/commands.md") {
        return 0;
    }
    let page = fs::read_to_string(path).unwrap();
    let written = page.split("<!-- end of keys -->").filter_map(|part| part.split("<!-- keys of ").next());
    written.map(|text| text.split_whitespace().count()).sum()
}

#[test]
fn the_manual_keeps_its_budget() {
    for (path, budget) in OTHER_PAGES_MAX.into_iter().chain([("", MANUAL_MAX)]) {
        let words = written_words(&docs(path));
        assert!(words <= budget, "docs/{path} has {words} words, and a budget of {budget}");
    }
}

#[test]
fn the_path_to_each_core_is_short() {
    for core in ["scheduling", "elections", "sync", "storage"] {
        let pages = ["concepts.md".into(), format!("cores/{core}.md"), format!("cores/{core}-recipes.md")];
        let words: usize = pages.iter().map(|page| written_words(&docs(page))).sum();
        assert!(words <= PATH_TO_A_CORE_MAX, "{core}: {words} words");
    }
}

#[test]
fn the_help_has_one_line_for_each_command() {
    let help = Fixture::new("help-lines").seedbed(["--help"]).out;
    let (commands, _) = help.split_once("\nOptions:").unwrap();
    let lines: Vec<&str> = commands.lines().filter(|line| line.starts_with("  ")).collect();
    assert!(lines.len() > 10, "{help}");
    for line in lines {
        assert!(!line.starts_with("   ") && line.len() <= 80, "{line}");
    }
}

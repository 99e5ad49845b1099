//! The manual is true: its links lead somewhere, and the commands of the pages on finding bugs print what they show.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::fixture::Fixture;

/// The text of a page outside its blocks of code, and the blocks, each with its language.
fn parts(page: &str) -> (String, Vec<(&str, &str)>) {
    let (mut text, mut blocks) = (String::new(), Vec::new());
    for (nth, part) in page.split("\n```").enumerate() {
        match nth % 2 {
            0 => text += part,
            _ => blocks.push(part.split_once('\n').expect("a block begins with its language")),
        }
    }
    (text, blocks)
}

/// The anchors of a page's headings, as GitHub names them.
fn anchors(page: &Path) -> BTreeSet<String> {
    let page = fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()));
    let headings = parts(&page).0;
    let headings = headings.lines().filter(|line| line.starts_with('#'));
    let anchor = |heading: &str| -> String {
        let heading = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        heading.chars().filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter)).collect()
    };
    headings.map(anchor).collect()
}

/// All Markdown files of the project.
fn pages_below(folder: &Path) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        let name = path.file_name().expect("a name").to_string_lossy();
        let is_generated = name.starts_with('.') || ["target", "results", "found"].contains(&&*name);
        if path.is_dir() && !is_generated {
            pages.extend(pages_below(&path));
        } else if name.ends_with(".md") {
            pages.push(path);
        }
    }
    pages
}

#[test]
fn every_link_between_pages_leads_somewhere() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let pages = pages_below(root);
    let mut links = 0;
    for page in pages {
        let text = parts(&fs::read_to_string(&page).expect("a page")).0;
        for link in text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0)) {
            if link.contains("://") {
                continue;
            }
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => page.clone(),
                file => page.parent().expect("a folder").join(file),
            };
            assert!(target.exists(), "{}: {link} does not exist", page.display());
            let is_known = anchor.is_empty() || anchors(&target).contains(anchor);
            assert!(is_known, "{}: {link} is no heading", page.display());
            links += 1;
        }
    }
    assert!(links > 50, "only {links} links were found");
}

/// What a shell prints for these commands, with `seedbed` in its path.
fn typed(fixture: &Fixture, commands: &str) -> String {
    let folder = Path::new(env!("CARGO_BIN_EXE_seedbed")).parent().expect("a folder of programs");
    let mut path = OsString::from(folder);
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    let run =
        Command::new("bash").args(["-c", commands]).env("PATH", path).current_dir(fixture.path("")).output();
    String::from_utf8(run.expect("a shell").stdout).expect("text")
}

#[test]
fn the_page_on_debugging_leads_to_the_cause() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/simulate/explaining.md");
    let page = fs::read_to_string(page).expect("the page is there");
    // The sections before it need a shrunk scenario. Then come clusters, on ports that others may have.
    let (_, lesson) = page.split_once("\n## The event log").expect("a section");
    let (simulated, _) = lesson.split_once("\n## A recorded cluster").expect("a section");
    assert!(followed(simulated, "lost.toml").has("gantt.svg"));
}

#[test]
fn the_page_on_hunting_leads_to_a_fixed_bug() {
    let (lesson, _) =
        include_str!("../../docs/simulate/hunting.md").split_once("\n## Keep it fixed").expect("a section");
    assert!(followed(lesson, "votes.toml").has("incident.html"));
}

/// Saves the page's scenario, types its commands, and compares their output.
fn followed(page: &str, scenario: &str) -> Fixture {
    let fixture = Fixture::new(scenario);
    let (mut printed, mut shown) = (String::new(), 0);
    for (language, text) in parts(page).1 {
        match language {
            "toml" => {
                fixture.write(scenario, text);
            }
            "sh" => printed = typed(&fixture, text),
            "text" => {
                // What is left out at the end of a line is `...`.
                for line in text.lines().map(|line| line.trim_end_matches("...").trim_end()) {
                    assert!(printed.contains(line), "the page shows `{line}`:\n{printed}");
                    shown += 1;
                }
            }
            other => panic!("a block of {other}"),
        }
    }
    assert!(shown >= 10, "the page shows {shown} lines only");
    fixture
}

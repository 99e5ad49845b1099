//! The README's `step` is that of this program, and the README's scenario runs with it.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

const README: &str = include_str!("../../../README.md");
const WORDS_LIMIT: usize = 900;

fn snippet(language: &str) -> &'static str {
    let (_, rest) = README.split_once(&format!("```{language}\n")).expect("the README has such a block");
    let (snippet, _) = rest.split_once("```").expect("the block has an end");
    snippet
}

fn run_scenario(name: &str, options: &[&str]) -> Output {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("readme.toml"), snippet("toml")).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_highest"));
    command.current_dir(folder).args(["run", "readme.toml"]).args(options).output().unwrap()
}

#[test]
fn the_snippets_are_those_of_the_example() {
    let indented: String = snippet("rust").lines().map(|line| format!("    {line}\n")).collect();
    assert!(include_str!("../src/main.rs").contains(&indented), "the example lacks:\n{indented}");
    assert_eq!(snippet("toml"), include_str!("../highest.toml"));
}

#[test]
fn the_nodes_converge() {
    let output = run_scenario("highest-converges", &[]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("held in 30 runs"), "{output:?}");
}

#[test]
fn the_check_fails_if_no_message_arrives() {
    let output = run_scenario("highest-is-cut-off", &["--seeds", "1", "--set", "network.loss=1"]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
}

#[test]
fn the_readme_is_short() {
    let words = README.split_whitespace().count();
    assert!(words < WORDS_LIMIT, "it has {words} words");
}

//! Habits of Windows that reach any system: its line ends, its paths, and spaces in the names of folders.

use std::process::Command;

use crate::fixture::Fixture;

const SCENARIO: &str = r#"protocol = "raft"
cluster.nodes = 3
network.latency = { distribution = "empirical", file = "delays.csv", unit = "ms" }
run = { seeds = 2, duration = "2s" }
"#;
const DELAYS: &str = "1\n2\n3\n";

fn with_crlf(text: &str) -> String {
    text.replace('\n', "\r\n")
}

/// Runs a command that must end with this exit code, and returns its standard error.
fn errors_of(fixture: &Fixture, command: &str, code: i32) -> String {
    let output = fixture.command(command.split(' ')).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{command}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn line_ends_make_no_other_experiment() {
    let fixture = Fixture::new("line-ends");
    fixture.write("a.toml", SCENARIO).write("delays.csv", DELAYS);
    fixture.run("a.toml", "whole", &["--no-report"]);
    fixture.run("a.toml", "unix", &["--no-report", "--shard", "0/2"]);
    fixture.write("a.toml", with_crlf(SCENARIO)).write("delays.csv", with_crlf(DELAYS));
    fixture.run("a.toml", "windows", &["--no-report", "--shard", "1/2"]);
    errors_of(&fixture, "merge unix windows --out merged", 0);
    assert_eq!(fixture.read("merged/runs.csv"), fixture.read("whole/runs.csv"));

    // Git converts the texts of the result folder, too.
    for folder in ["unix", "unix/files"] {
        let paths = std::fs::read_dir(fixture.path(folder)).unwrap().map(|entry| entry.unwrap().path());
        for path in paths.filter(|path| path.is_file() && !path.ends_with("runs.cache")) {
            std::fs::write(&path, with_crlf(&std::fs::read_to_string(&path).unwrap())).unwrap();
        }
    }
    errors_of(&fixture, "merge unix windows --out converted", 0);
    assert_eq!(fixture.read("converted/runs.csv"), fixture.read("whole/runs.csv"));

    fixture.run("a.toml", "whole", &["--no-report", "--seeds", "3"]);
    assert_eq!(fixture.table("whole/runs.csv").len(), 3);

    fixture.write("delays.csv", "1\r\n2\r\n4\r\n");
    fixture.run("a.toml", "other", &["--no-report", "--shard", "1/2"]);
    assert!(errors_of(&fixture, "merge unix other --out mixed", 2).contains("other input files"));
}

#[test]
fn a_path_with_backslashes_gets_help() {
    let fixture = Fixture::new("backslashes");
    for path in [r"data\map.csv", r"C:\Users\map.csv", r"data\trace.csv"] {
        fixture.write("a.toml", SCENARIO.replace("delays.csv", path));
        let errors = errors_of(&fixture, "check a.toml", 2);
        assert!(errors.contains("use `/` in a path"), "{errors}");
    }
}

#[test]
fn a_suggested_command_works_if_the_path_of_the_program_has_a_space() {
    let fixture = Fixture::new("program-with-space");
    fixture
        .write("a.toml", format!("{SCENARIO}check = [{{ metric = \"elections < 0\" }}]"))
        .write("delays.csv", DELAYS);
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_seedbed"), fixture.path("my seedbed")).unwrap();
    let typed = |line: &str| {
        let output =
            Command::new("/bin/sh").args(["-c", line]).current_dir(fixture.path("")).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let results = typed("'./my seedbed' run a.toml --no-report");
    typed(results.lines().find(|line| line.contains(" replay ")).expect("a suggested command"));
}

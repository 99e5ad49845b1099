//! The program as it is after an install: in an empty folder, with only its built-in scenarios.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_seedbed-cores");

fn empty_folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cores").join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// All that the program prints, with single spaces in place of line breaks.
fn printed(folder: &Path, arguments: &str, code: i32) -> String {
    let output = Command::new(PROGRAM).current_dir(folder).args(arguments.split(' ')).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{arguments}: {text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn exactly_the_scenarios_that_it_can_run_are_built_in() {
    let listed = printed(&empty_folder("list"), "list scenarios", 0);
    assert!(listed.contains(" quickstart "), "{listed}");
    for entry in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios")).unwrap() {
        let file = entry.unwrap().path();
        if file.extension().is_some_and(|ending| ending == "toml") {
            let name = file.file_stem().unwrap().to_str().unwrap();
            let can_run = Command::new(PROGRAM).arg("check").arg(&file).output().unwrap().status.success();
            assert_eq!(listed.contains(&format!(" {name} ")), can_run, "{name}");
        }
    }
    for entry in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios/recipes")).unwrap() {
        let file = entry.unwrap().path();
        let can_run = Command::new(PROGRAM).arg("check").arg(&file).output().unwrap().status.success();
        let name = format!(" recipe-{} ", file.file_stem().unwrap().display());
        assert_eq!(listed.contains(&name), can_run, "{name}");
        assert_eq!(can_run, name != " recipe-commit-by-size ", "only this recipe needs `kv`");
    }
}

#[test]
#[cfg(unix)]
fn it_names_the_command_that_has_what_it_lacks() {
    let folder = empty_folder("lacking");
    fs::write(folder.join("kv.toml"), "protocol = 'kv'").unwrap();
    for arguments in ["up files", "run kv.toml", "run kv-faults", "list kv", "run quickstart --engine real"] {
        let text = printed(&folder, arguments, 2);
        assert!(text.contains("`cargo run --profile quick --`"), "{text}");
    }
    assert_eq!(printed(&folder, "list tasks", 0), printed(&folder, "list scheduler", 0));
}

#[test]
fn a_preview_has_an_answer_one_count_and_the_command_for_the_whole() {
    let folder = empty_folder("preview");
    let text = printed(&folder, "run sync-bytes --quick --set differences=scattered --out out", 0);
    let whole = " run sync-bytes --set differences=scattered";
    assert!(text.contains(" 2 held") && !text.contains(" 1 held"), "{text}");
    assert!(text.contains(&format!("cargo run --release -p seedbed-cores --{whole} ")), "{text}");
    let [markdown, page] =
        ["report.md", "report.html"].map(|file| fs::read_to_string(folder.join("out").join(file)).unwrap());
    assert!(markdown.split_once("](charts/").unwrap().1.starts_with("with-documents.svg"));
    let page_without_tags: String =
        page.split('<').filter_map(|part| Some(part.split_once('>')?.1)).collect();
    let of_copy = printed(&folder, "run out/scenario.toml --no-report", 0);
    for text in [text, markdown, page_without_tags, of_copy] {
        for part in ["Preview:", "params.preload = 500", whole, "a session sends"] {
            assert!(text.contains(part), "{part}: {text}");
        }
        assert!(!text.contains("wins against"), "{text}");
    }
}

#[test]
fn one_seed_names_a_winner_only_if_it_is_the_whole_experiment() {
    let folder = empty_folder("winner");
    let scenario = "protocol = 'raft'
        answer = ['Fewest messages: {lowest: sent}.', { text = 'Raft is talkative.', when = 'sent > 0' }]
        run = { seeds = 1, duration = '2s' }
        sweep = [{ key = 'cluster.nodes', values = [3, 5] }]";
    fs::write(folder.join("whole.toml"), scenario).unwrap();
    fs::write(folder.join("short.toml"), format!("{scenario}\nquick.run.duration = '1s'")).unwrap();
    // Without a table `[quick]`, the option shortens nothing.
    let whole = printed(&folder, "run whole.toml --quick --no-report", 0);
    assert!(whole.contains("3 leads so far). Raft is talkative.") && !whole.contains("Preview"), "{whole}");
    let short = printed(&folder, "run short.toml --quick --no-report", 0);
    assert!(
        short.contains("5 (too few runs to tell; ")
            && short.contains("3 leads so far).")
            && !short.contains("talkative"),
        "{short}"
    );
}

#[test]
fn long_runs_with_a_rhythm_keep_their_percentiles_also_after_a_merge() {
    let folder = empty_folder("rhythm");
    // Tasks alternate between a fast worker and one that takes 40 to 80 ms. So 10 % of all take more than 72 ms, plus 2 ms of messages and a sync.
    let scenario = "protocol = 'tasks'
        answer = 'The p90 is {p90: response_s in ms}.'
        cluster.nodes = 3
        run = { duration = '1h', end_when = 'all-done' }
        policy = { trust = 'none', node = 'round-robin' }
        params = { binding = 'push', worker = [{ speed = 4.0 }, { speed = 1.0 }] }
        [workload]
        kind = 'constant'
        every = '100ms'
        start = '1s'
        count = 10100
        command.work = { distribution = 'uniform', from = '40ms', to = '80ms' }";
    fs::write(folder.join("a.toml"), scenario).unwrap();
    for arguments in ["run a.toml --seeds 1 --no-report --out a", "merge a --out b"] {
        let text = printed(&folder, arguments, 0);
        let p90: f64 = text.split_once("The p90 is ").unwrap().1.split(' ').next().unwrap().parse().unwrap();
        assert!((p90 - 75.0).abs() < 1.0 && !text.contains("warning"), "{text}");
    }
}

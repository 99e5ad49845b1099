//! The command in an empty folder: what it holds itself, and what it writes to start from.

use std::io::Write;
use std::process::Stdio;

use crate::fixture::{CommandOutput, Fixture, SMALL};

/// The command with this text on its standard input.
fn piped(fixture: &Fixture, arguments: &str, text: &str) -> CommandOutput {
    let mut command = fixture.command(arguments.split(' '));
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("it starts");
    child.stdin.take().expect("a pipe").write_all(text.as_bytes()).expect("it reads");
    let ended = child.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("it is text");
    CommandOutput {
        code: ended.status.code().expect("by itself"),
        out: text(ended.stdout),
        err: text(ended.stderr),
    }
}

#[test]
fn a_built_in_scenario_runs_by_its_name_and_is_replayed_by_it() {
    let fixture = Fixture::new("built-in");
    let told = fixture.run("quickstart", "out", &["--quick", "--seeds", "1"]);
    assert!(told.out.contains("one-leader"), "{}", told.out);
    let about = fixture.read("out/about.csv");
    assert!(about.contains("replay quickstart --seed 0 --quick"), "{about}");
    let replay = "replay quickstart --seed 0 --quick --set protocol=raft";
    assert_eq!(fixture.seedbed(replay.split(' ')).code, 0);
    let told = fixture.seedbed(["check", "quickstart", "template"]);
    assert_eq!((told.code, told.out.matches(": valid").count()), (0, 2), "{}", told.err);
    // A file of that name comes first.
    fixture.write("quickstart", SMALL);
    assert!(fixture.seedbed(["check", "quickstart"]).out.contains("3 points x 3 seeds"));
}

#[test]
fn a_name_that_is_unknown_or_has_a_folder_too_many_is_explained() {
    let fixture = Fixture::new("not-built-in");
    for (name, message) in [
        ("quikstart", "did you mean `quickstart`?"),
        ("nonsense", "unknown scenario `nonsense`, and no file has this name"),
        ("scenarios/quickstart.toml", "this scenario is built in: use the name `quickstart`"),
        ("mine.toml", "cannot be read"),
    ] {
        let told = fixture.seedbed(["run", name]);
        assert_eq!(told.code, 2, "{told:?}");
        assert!(told.err.contains(message) && !fixture.has("results"), "{name}: {}", told.err);
    }
}

#[test]
fn a_new_scenario_is_ready_to_run_and_never_overwrites() {
    let fixture = Fixture::new("new");
    let told = fixture.seedbed(["new", "mine.toml"]);
    assert_eq!((told.code, told.err.as_str()), (0, ""));
    assert!(told.out.contains("seedbed run mine.toml"), "{}", told.out);
    fixture.run("mine.toml", "out", &["--quick"]);

    fixture.write("mine.toml", "my own");
    let told = fixture.seedbed(["new", "mine.toml"]);
    assert_eq!((told.code, told.err.contains("mine.toml exists already")), (2, true), "{told:?}");
    assert_eq!(fixture.read("mine.toml"), "my own");

    // The map that it names comes along, and two scenarios share it.
    for file in ["maps/first.toml", "maps/second.toml"] {
        assert_eq!(fixture.seedbed(["new", file, "--from", "quickstart"]).code, 0);
        assert_eq!(fixture.seedbed(["check", file]).code, 0);
    }
    fixture.write("maps/data/aws-one-way-ms.csv", "another map");
    let told = fixture.seedbed(["new", "maps/third.toml", "--from", "quickstart"]);
    assert_eq!((told.code, told.err.contains("aws-one-way-ms.csv exists already")), (2, true), "{told:?}");
    assert!(!fixture.has("maps/third.toml"));

    let told = fixture.seedbed(["new", "other.toml", "--from", "quikstart"]);
    assert_eq!((told.code, told.err.contains("did you mean `quickstart`?")), (2, true), "{told:?}");
}

#[test]
fn a_new_protocol_is_a_crate_of_that_name() {
    let fixture = Fixture::new("new-protocol");
    let source = env!("CARGO_MANIFEST_DIR");
    let new = |name| fixture.seedbed(["new", "--protocol", name, "--seedbed", source]);
    let told = new("paxos");
    assert_eq!((told.code, told.err.as_str()), (0, ""));
    let manifest: toml::Table = fixture.read("paxos/Cargo.toml").parse().expect("it is TOML");
    assert_eq!(manifest["package"]["name"].as_str(), Some("paxos"));
    assert_eq!(manifest["dependencies"]["seedbed"]["path"].as_str(), Some(&*format!("{source}/framework")));
    assert!(manifest.contains_key("workspace"), "it belongs to no workspace around it");
    assert!(fixture.read("paxos/paxos.toml").contains("protocol = \"paxos\""));
    assert!(
        fixture.read("paxos/Cargo.lock").contains("name = \"rustls\""),
        "it begins with the tested versions"
    );
    let program = fixture.read("paxos/src/main.rs");
    assert!(program.contains("\"paxos\"") && !program.contains("\"rumour\""), "{program}");
    for (name, message) in [
        ("paxos", "paxos/Cargo.toml exists already"),
        ("raft", "`raft` is a built-in protocol"),
        ("Paxos 2", "is not a valid crate name"),
    ] {
        let told = new(name);
        assert_eq!((told.code, told.err.contains(message)), (2, true), "{told:?}");
    }
    let told = fixture.seedbed(["new", "--protocol", "other", "--seedbed", "paxos"]);
    assert_eq!((told.code, told.err.contains("does not hold the crate `seedbed`")), (2, true), "{told:?}");
}

#[test]
fn a_scenario_comes_through_a_pipe() {
    let fixture = Fixture::new("piped");
    fixture.write("small.toml", SMALL);
    fixture.run("small.toml", "file", &[]);
    // Shells give `<(command)` as a file that is a pipe.
    for file in ["-", "/dev/stdin"] {
        let told = piped(&fixture, &format!("run {file} --out pipe"), SMALL);
        assert_eq!(told.code, 0, "{}", told.err);
        assert_eq!(fixture.read("pipe/runs.csv"), fixture.read("file/runs.csv"));
        assert!(fixture.read("pipe/about.csv").contains("replay - --seed 0"));
        assert_eq!(piped(&fixture, &format!("check {file}"), SMALL).code, 0);
    }
    assert_eq!(piped(&fixture, "replay - --seed 1 --set heartbeat=50ms", SMALL).code, 0);
    let told = piped(&fixture, "run -", "protocl = \"raft\"");
    assert_eq!((told.code, told.err.contains("<stdin>:1:1")), (2, true), "{told:?}");
}

#[test]
fn of_several_scenarios_each_has_its_title_above_its_results() {
    let fixture = Fixture::new("titles");
    fixture
        .write("one.toml", SMALL)
        .write("two.toml", SMALL.replace("A small scenario", "Another\\u001b[31m"));
    let told = fixture.seedbed("run one.toml two.toml --quick".split(' '));
    let titles: Vec<&str> = told.out.lines().filter(|line| line.ends_with(".toml)")).collect();
    assert_eq!(titles, ["A small scenario (one.toml)", "Another [31m (two.toml)"], "{}", told.out);
    assert!(!fixture.seedbed("run one.toml --quick".split(' ')).out.contains("(one.toml)"));
}

#[test]
fn shells_and_man_know_the_command() {
    let fixture = Fixture::new("completions");
    for shell in ["bash", "zsh", "fish"] {
        let told = fixture.seedbed(["completions", shell]);
        assert!(told.code == 0 && told.out.contains("replay"), "{shell}: {told:?}");
    }
    let told = fixture.seedbed(["man"]);
    assert!(told.code == 0 && told.out.contains(".TH seedbed 1"), "{told:?}");
    std::fs::create_dir(fixture.path("man1")).expect("a folder");
    assert_eq!(fixture.seedbed(["man", "--dir", "man1"]).code, 0);
    assert!(fixture.read("man1/seedbed-run.1").contains("quick"));
    assert_eq!(fixture.seedbed(["man", "--dir", "none"]).code, 2);
}

#[cfg(feature = "real")]
#[test]
fn a_real_run_says_how_long_it_takes_and_cleans_up_when_it_is_ended() {
    use rustix::process::{Pid, Signal, kill_process};
    use std::io::{BufRead, BufReader};
    let fixture = Fixture::new("ended");
    fixture.write("long.toml", SMALL.replace("duration = \"20s\"", "duration = \"5min\""));
    std::fs::create_dir(fixture.path("tmp")).expect("a folder");
    let folders = || std::fs::read_dir(fixture.path("tmp")).expect("a folder").flatten();
    // The nodes have their folders once the command listens for signals.
    let has_nodes =
        || folders().any(|run| std::fs::read_dir(run.path()).is_ok_and(|mut all| all.next().is_some()));
    for (signal, code) in [(Signal::TERM, 143), (Signal::INT, 130)] {
        let run = "run long.toml --engine real --seeds 1 --set heartbeat=50ms --out out";
        let mut command = fixture.command(run.split(' '));
        command.env("TMPDIR", fixture.path("tmp")).stderr(Stdio::piped()).stdout(Stdio::null());
        let mut child = command.spawn().expect("it starts");
        let mut said = String::new();
        BufReader::new(child.stderr.take().expect("a pipe")).read_line(&mut said).expect("it says something");
        assert_eq!(said, "long: 1 run in real time: about 5 min\n");
        while !has_nodes() {
            assert!(child.try_wait().expect("a child").is_none(), "it ended by itself");
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        kill_process(Pid::from_raw(child.id() as i32).expect("a number"), signal).expect("it runs");
        assert_eq!(child.wait().expect("it ends").code(), Some(code));
        assert_eq!(folders().count(), 0);
    }
}

#[test]
fn each_new_project_ignores_its_results() {
    let fixture = Fixture::new("new-ignored");
    let source = ["--seedbed", env!("CARGO_MANIFEST_DIR")];
    let mut kinds = vec![vec!["--python"], vec!["--protocol"], vec!["--library"]];
    if cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        kinds.push(vec!["--servers"]);
    }
    for kind in
        [&["--policy", "node"][..], &["--election"], &["--consensus"], &["--crdt"], &["--sync", "delta"]]
    {
        kinds.extend(["python", "rust"].map(|language| [&["--language", language], kind].concat()));
    }
    for (number, kind) in kinds.iter().enumerate() {
        let name = format!("mine{number}");
        let is_crate = ["--protocol", "--library", "rust"].iter().any(|word| kind.contains(word));
        let source = if is_crate { source.as_slice() } else { &[] };
        let told = fixture.seedbed(["new"].iter().chain(kind).chain(&[name.as_str()]).chain(source).copied());
        assert_eq!(told.code, 0, "{kind:?}: {}", told.err);
        assert!(fixture.read(&format!("{name}/.gitignore")).contains("/results\n"), "{kind:?}");
    }

    // A new repository often has such a file already.
    std::fs::create_dir(fixture.path("cloned")).unwrap();
    fixture.write("cloned/.gitignore", "/target\n*.log");
    assert_eq!(fixture.seedbed(["new", "--python", "cloned"]).code, 0);
    assert!(fixture.read("cloned/.gitignore").starts_with("/target\n*.log\n/results\n"));
}

//! `seedbed run --reuse` makes only the runs that are missing, and its results are those of a fresh run.
//!
//! `REUSE_EDITS=500 cargo test --test cli reuse::drawn` tries 500 drawn edits, and `REUSE_SEED` draws others.

use seedbed::contract::{Dice, Keys, Life, NodeId};

use crate::fixture::{Fixture, SMALL};

const EDITS: u64 = 24;
/// After this many edits, the next scenario begins.
const EDITS_IN_A_ROW: u64 = 6;

/// What an edit costs.
#[derive(Clone, Copy, PartialEq)]
enum Cost {
    /// Only the runs that the folder has not had.
    New,
    /// Also some runs that have not recorded enough.
    Several,
    All,
}

/// A part of a scenario with its variants.
struct Part(Cost, &'static [&'static str]);

const COMMON: [Part; 8] = [
    Part(Cost::New, &["", "title = 'One'", "title = 'Two'\nnotes = ['Why.'] # A comment."]),
    Part(Cost::New, &["run.seeds = 2", "run.seeds = 1", "run.seeds = 3"]),
    Part(Cost::New, &["", "table = [{ name = 't', rows = 'a', cell = 'sent' }]", "answer = 'It is {sent}.'"]),
    Part(Cost::New, &["", "comparison = [{ axis = 'a', metric = 'sent' }]"]),
    Part(
        Cost::All,
        &["run.duration = '3s'", "run.duration = '4s'", "run.duration = '3s'\nrun.warmup = '1s'"],
    ),
    Part(Cost::All, &["", "disk.sync = '2ms'", "network.loss = 0.1"]),
    Part(Cost::All, &["", "fault = [{ kind = 'crash', target = '1', at = '1s', lasts = '1s' }]"]),
    Part(
        Cost::All,
        &["", "check = [{ metric = 'sent < 100' }]", "check = [{ metric = 'sent < 2 * sent[a = x]' }]"],
    ),
];

const ELECTIONS: [Part; 3] = [
    Part(Cost::All, &["protocol = 'raft'"]),
    Part(
        Cost::New,
        &[
            "sweep = [{ name = 'a', cases = [{ label = 'x', set = {} }, { label = 'y', set.cluster.nodes = 3 }] }]",
            "sweep = [{ name = 'a', cases = [{ label = 'z', set.protocol = 'swim' }, { label = 'x', set = {} }] }]",
            "sweep = [{ name = 'a', cases = [{ label = 'y', set.cluster.nodes = 3 }, { label = 'w', set.protocol = 'bully' }, { label = 'x', set = {} }] }]",
        ],
    ),
    Part(
        Cost::New,
        &[
            "",
            "chart = [{ name = 'c', kind = 'timeline' }]",
            "chart = [{ name = 'c', kind = 'bars', x = 'a', y = 'sent', y_label = 'mail' }]",
        ],
    ),
];

const SWEEPS: Part = Part(
    Cost::New,
    &[
        "sweep = [{ name = 'a', cases = [{ label = 'x', set = {} }, { label = 'y', set.cluster.nodes = 3 }] }]",
        "sweep = [{ name = 'a', cases = [{ label = 'z', set.cluster.nodes = 4 }, { label = 'y', set.cluster.nodes = 3 }, { label = 'x', set = {} }] }]",
    ],
);

const TASKS: [Part; 3] = [
    Part(
        Cost::All,
        &[
            "protocol = 'tasks'\npolicy.trust = 'none'\nworkload = { name = 'w', kind = 'trace', file = 'times.csv', command.work = '300ms' }",
        ],
    ),
    SWEEPS,
    Part(
        Cost::Several,
        &[
            "",
            "chart = [{ name = 'c', kind = 'gantt' }]",
            "chart = [{ name = 'c', kind = 'gantt', only.a = 'y' }]",
            "chart = [{ name = 'c', kind = 'bars', x = 'a', y = ['w_wait_s', 'response_s'] }]",
        ],
    ),
];

const STORE: [Part; 3] = [
    Part(Cost::All, &["protocol = 'kv'\nworkload = { name = 'w', kind = 'trace', file = 'times.csv' }"]),
    SWEEPS,
    Part(
        Cost::Several,
        &[
            "",
            "chart = [{ name = 'c', kind = 'line', x = 't_s', y = 'answered', group = 'a' }]",
            "chart = [{ name = 'd', kind = 'scatter', x = 't_s', y = 'latency_ms' }, { name = 'c', kind = 'line', x = 't_s', y = 'answered', to = '2s' }]",
            "chart = [{ name = 'c', kind = 'cdf', y = 'w_latency_ms' }]",
        ],
    ),
];

const TIMES: [&str; 2] = ["time\n0.5\n1.0\n1.5\n2.0\n", "time\n0.5\n1.1\n1.5\n2.0\n"];

/// The number of runs that a command has made.
fn runs_made(out: &str) -> usize {
    let last = out.lines().rfind(|line| line.contains("; results in ")).expect(out);
    last.split(' ').next().unwrap().parse().unwrap()
}

#[track_caller]
fn assert_same_files(fixture: &Fixture, one: &str, other: &str, context: &str) {
    let [one, other] = [one, other].map(|dir| fixture.files(dir));
    let names = |files: &[(String, Vec<u8>)]| Vec::from_iter(files.iter().map(|(name, _)| name.clone()));
    assert_eq!(names(&one), names(&other), "{context}");
    for ((name, bytes), (_, fresh)) in one.iter().zip(&other) {
        assert!(bytes == fresh, "{name} differs {context}");
    }
}

#[test]
fn drawn_edits_give_the_results_of_a_fresh_run() {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let (seed, edits) = (number("REUSE_SEED").unwrap_or(0), number("REUSE_EDITS").unwrap_or(EDITS));
    let keys = Keys::from_seed(seed);
    let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
    for round in 0..edits.div_ceil(EDITS_IN_A_ROW) {
        let fixture = Fixture::new("reuse-drawn");
        let own = [&ELECTIONS, &TASKS, &STORE][round as usize % 3];
        let parts: Vec<&Part> = own.iter().chain(&COMMON).collect();
        let mut chosen: Vec<usize> =
            parts.iter().map(|part| dice.below(part.1.len() as u64) as usize).collect();
        // Charts take most of the time.
        let report = if round % 4 == 1 { "--jobs=1" } else { "--no-report" };
        let (mut times, mut before, mut known) = (0, String::new(), Vec::new());
        for _ in 0..=EDITS_IN_A_ROW {
            // The sweep and the charts get half of the edits. The place of the protocol stands for the file of times.
            let among = if dice.below(2) == 0 { own.len() } else { parts.len() };
            let at = dice.below(among as u64) as usize;
            let Part(cost, variants) = parts[at];
            if at == 0 {
                times = 1 - times;
            } else {
                chosen[at] =
                    (chosen[at] + 1 + dice.below(variants.len() as u64 - 1) as usize) % variants.len();
            }
            let text: String =
                parts.iter().zip(&chosen).map(|(part, at)| format!("{}\n", part.1[*at])).collect();
            fixture.write("drawn.toml", &text).write("times.csv", TIMES[times]);
            let _ = std::fs::remove_dir_all(fixture.path("fresh"));
            let fresh = fixture.seedbed(["run", "drawn.toml", report, "--out", "fresh"]);
            let reused = fixture.seedbed(["run", "drawn.toml", report, "--out", "kept", "--reuse", "kept"]);
            let context =
                format!("with REUSE_SEED={seed} after\n{before}\nin\n{text}\n{}{}", reused.out, reused.err);
            assert!(fresh.code < 2 && reused.code == fresh.code, "{context}{}", fresh.err);
            assert_same_files(&fixture, "kept", "fresh", &context);

            let rows = fixture.table("kept/runs.csv");
            let runs = Vec::from_iter(rows.iter().map(|row| format!("{} {}", row.get("a"), row.get("seed"))));
            let new = runs.iter().filter(|run| !known.contains(*run)).count();
            let is_unread = at == 0 && !text.contains("times.csv");
            let expected = match cost {
                Cost::All if !is_unread => runs.len()..=runs.len(),
                Cost::Several => new..=runs.len(),
                // A Gantt chart, or one of requests, shows the first point.
                _ if at == 1 && parts[2].0 == Cost::Several && chosen[2] > 0 => new..=new + 1,
                _ => new..=new,
            };
            assert!(expected.contains(&runs_made(&reused.out)), "expected {expected:?} runs {context}");
            (before, known) = (text, runs);
        }
    }
}

#[test]
fn the_command_says_what_it_has_reused_or_why_nothing() {
    let fixture = Fixture::new("reuse-says");
    fixture.write("small.toml", SMALL);
    let run = |more: &[&str]| {
        let told =
            fixture.seedbed(["run", "small.toml", "--no-report"].into_iter().chain(more.iter().copied()));
        assert_eq!(told.code, 0, "{told:?}");
        (told.out.lines().next().unwrap().to_owned(), runs_made(&told.out))
    };
    let reuse = |more: &[&str]| run(&[&["--reuse", "results/small/latest"], more].concat());
    assert_eq!(
        reuse(&[]),
        ("reused no runs from results/small/latest: it has no finished results".into(), 9)
    );
    assert_eq!(run(&[]).1, 9, "only on request");
    assert_eq!(reuse(&["--seeds", "4"]), ("reused 9 of 12 runs from results/small/latest".into(), 3));
    assert_eq!(reuse(&["--set", "sweep.heartbeat.values=['20ms', '100ms']"]).1, 3);
    let (line, runs) = reuse(&["--set", "heartbeat=100ms", "--set", "cluster.nodes=5"]);
    assert!(line.ends_with(": `cluster` has changed") && runs == 3, "{line}");

    run(&["--out", "other"]);
    let note = fixture.read("other/run.json");
    fixture.write("other/run.json", note.replace("\"cache\": \"", "\"cache\": \"0"));
    assert!(run(&["--reuse", "other"]).0.contains("another build"));
    fixture.write("other/run.json", note);
    let mut bytes = std::fs::read(fixture.path("other/runs.cache")).unwrap();
    bytes[40] ^= 1;
    fixture.write("other/runs.cache", bytes);
    assert!(run(&["--reuse", "other"]).0.ends_with("damaged"));
    let real = [
        "--engine",
        "real",
        "--seeds",
        "1",
        "--set",
        "heartbeat=50ms",
        "--set",
        "run.duration=1ms",
        "--set",
        "run.heal=0s",
    ];
    assert!(reuse(&real).0.ends_with("runs of the real engine are never reused"));
}

#[test]
fn runs_follow_their_keys_to_other_labels() {
    let fixture = Fixture::new("reuse-labels");
    let scenario = |axis: &str, [three, five]: [&str; 2]| {
        format!(
            "protocol = 'raft'\nrun = {{ duration = '2s', seeds = 2 }}\ncheck = [{{ metric = 'sent < 100' }}]\nsweep = [{{ name = '{axis}', \
             cases = [{{ label = '{three}', set.cluster.nodes = 3 }}, {{ label = '{five}', set.cluster.nodes = 5 }}] }}]"
        )
    };
    let edits = [
        ("size", ["a", "b"], 4),
        ("size", ["b", "a"], 0),
        ("Size", ["few", "many"], 0),
        ("unavailable_ms", ["a", "b"], 4),
    ];
    for (nth, (axis, labels, runs)) in edits.into_iter().enumerate() {
        let fresh = format!("fresh-{nth}");
        fixture.write("a.toml", scenario(axis, labels)).seedbed([
            "run",
            "a.toml",
            "--no-report",
            "--out",
            &fresh,
        ]);
        let told = fixture.seedbed(["run", "a.toml", "--no-report", "--out", "kept", "--reuse", "kept"]);
        assert_eq!(runs_made(&told.out), runs, "{told:?}");
        assert_same_files(&fixture, "kept", &fresh, axis);
    }
}

#[test]
fn merged_parts_can_be_reused() {
    let fixture = Fixture::new("reuse-merged");
    fixture.write("small.toml", SMALL);
    fixture.run("small.toml", "first", &["--seeds", "0..2", "--no-report"]);
    fixture.run("small.toml", "second", &["--seeds", "2..3", "--no-report"]);
    assert_eq!(fixture.seedbed(["merge", "first", "second", "--out", "merged"]).code, 0);
    assert_eq!(runs_made(&fixture.run("small.toml", "again", &["--reuse", "merged", "--no-report"]).out), 0);
}

#[test]
fn a_trial_never_replaces_the_folder_that_it_reuses() {
    let fixture = Fixture::new("reuse-trial");
    fixture.write("small.toml", SMALL).write("other.toml", SMALL);
    let update = ["--out", "thesis", "--reuse", "thesis", "--no-report"];
    let run = |more: &[&str]| fixture.seedbed(["run"].iter().chain(more).chain(&update).copied());
    assert_eq!(run(&["small.toml"]).code, 0);
    let files = fixture.files("thesis");
    for trial in [
        &["small.toml", "--quick"][..],
        &["small.toml", "--seeds", "1"],
        &["small.toml", "--set", "run.seeds=1"],
        &["small.toml", "--set", "cluster.nodes=5"],
        &["small.toml", "--set", "heartbeat=50ms"],
        &["other.toml"],
    ] {
        let told = run(trial);
        assert!(told.code == 2 && told.err.contains("are not replaced by"), "{trial:?}: {told:?}");
        assert!(files == fixture.files("thesis"), "{trial:?}");
    }
    assert_eq!(runs_made(&run(&["small.toml", "--seeds", "4"]).out), 3);
    assert_eq!(run(&["small.toml"]).code, 2, "without the option, it would lose a seed");
    assert!(!fixture.has("results"), "`latest` stays where it is");
}

#[test]
fn a_command_with_until_works_twice_and_after_an_edit() {
    let fixture = Fixture::new("reuse-until");
    let update = |timeout_max: &str| {
        let text = format!(
            "protocol = 'raft'\nrun.duration = '2s'\nparams = {{ timeout_min = '300ms', timeout_max = '{timeout_max}' }}"
        );
        let options = ["--no-report", "--reuse", "kept", "--until", "first_leader_ms = 4%"];
        let made = runs_made(&fixture.write("a.toml", text).run("a.toml", "kept", &options).out);
        (made, fixture.table("kept/runs.csv").len())
    };
    let (made, seeds) = update("900ms");
    assert!(made == seeds && seeds > 30, "{seeds}");
    assert_eq!(update("900ms"), (0, seeds));
    assert_eq!(update("400ms"), (30, 30), "a fresh folder would have one round");
}

#[test]
#[cfg(feature = "real")]
fn an_interrupted_update_loses_no_run() {
    const RUNS: usize = 60;
    let fixture = Fixture::new("reuse-interrupted");
    let write = |latency: &str, title: &str| {
        let text = format!(
            "protocol = 'raft'\ntitle = '{title}'\nrun = {{ duration = '2min', seeds = {RUNS} }}\nnetwork.latency = '{latency}'"
        );
        fixture.write("a.toml", text);
    };
    let update = ["run", "a.toml", "--no-report", "--jobs", "1", "--out", "kept", "--reuse", "kept"];
    let kill_update = |older_journal: Option<&str>| {
        let mut child =
            fixture.command(update).stdout(std::process::Stdio::null()).spawn().expect("it starts");
        // The first line of a journal is shorter than that, and a run is written at once.
        let has_run = || fixture.path("kept/runs.journal").metadata().is_ok_and(|file| file.len() > 500);
        while !(older_journal.is_none_or(|name| fixture.has(name)) && has_run()) {
            assert!(child.try_wait().expect("a child").is_none(), "it is to be killed");
            std::thread::sleep(std::time::Duration::from_millis(1));
        }
        child.kill().and_then(|()| child.wait()).expect("it ends");
    };
    write("1ms", "First");
    assert_eq!(runs_made(&fixture.seedbed(update).out), RUNS);
    write("9ms", "First");
    kill_update(None);
    write("1ms", "First");
    assert_eq!(runs_made(&fixture.seedbed(update).out), 0, "the edit is undone");

    write("2ms", "First");
    kill_update(None);
    write("9ms", "First");
    kill_update(Some("kept/runs.journal.1"));
    write("2ms", "Second");
    assert!((1..RUNS).contains(&runs_made(&fixture.seedbed(update).out)), "the first journal still counts");
    fixture.run("a.toml", "fresh", &["--no-report"]);
    assert_same_files(&fixture, "kept", "fresh", "after two interruptions");
}

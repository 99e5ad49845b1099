//! Workers run the native programs of their own lists, and nobody gets them to run any other.

use std::fs;

use rustix::process::{Pid, Signal, kill_process};
use seedbed_real::deploy::NodePlan;
use serde_json::{Value, json};

use crate::cloud::{ADMIN, Client};
use crate::command::signal;
use crate::fixture::{Fixture, within};

pub(crate) const FARM: &str = r#"
name = "farm"
protocol = "tasks"
nodes = 3

[params]
heartbeat = "100ms"
silence = "2s"
validation = "m-first"
compare = "tolerance"
worker = [{ cores = 3 }]
"#;

/// `hold` notes its processes, of which one leaves the group, and runs until the file `open` exists.
const PROGRAMS: &str = r#"
[program.say]
command = ["/bin/echo", "{word}"]
deterministic = true

[program.show]
command = ["/bin/cat", "{line}"]
values.line = { kind = "path", below = "FOLDER/held" }

[program.fail]
command = ["/bin/sh", "-c", "echo confidential >&2; exit 7"]

[program.hold]
command = ["/bin/sh", "-c", '''
    setsid sleep 1000 >/dev/null 2>&1 &
    echo $$ $! >FOLDER/held/{index}-{@run}
    until [ -e FOLDER/open ]; do sleep 0.05; done
    kill $!''']
cleanup = ["/bin/sh", "-c", ": >FOLDER/cleaned/{index}-{@run}"]
idempotent = true
"#;

/// It writes in place, until the file `open` exists. Like gzip, it removes its output if it is stopped, but it takes its time.
const WRITER: &str = r#"
[program.write]
command = ["/bin/sh", "-c", '''
    trap 'sleep 1; rm FOLDER/held/out; exit 1' TERM
    echo $$ >FOLDER/held/run-{@run}
    echo first >FOLDER/held/out
    until [ -e FOLDER/open ]; do sleep 0.05; done
    echo last >>FOLDER/held/out''']

[program.rename]
command = ["/bin/sh", "-c", '''
    echo first >>FOLDER/held/part; : >FOLDER/held/run-{@run}
    until [ -e FOLDER/open ]; do sleep 0.05; done
    mv FOLDER/held/part FOLDER/held/out''']
cleanup = ["/bin/sh", "-c", "rm -f FOLDER/held/part; : >FOLDER/cleaned/{@run}"]
"#;

pub(crate) const TOKEN: &str = "farm/token";

pub(crate) fn up(name: &str, cluster: &'static str, file: &str) -> Fixture {
    let fixture = Fixture::of(name, cluster, seedbed::protocols::built_in());
    for folder in ["held", "cleaned"] {
        fs::create_dir(fixture.path(folder)).expect("a folder of the test");
    }
    let file = format!("{file}{PROGRAMS}").replace("FOLDER/", &fixture.path("").display().to_string());
    fixture.write_cluster(&format!("{cluster}.toml"), &file);
    fixture.succeed(&["up", &format!("{cluster}.toml"), "--dir", cluster, "--detach"]);
    fixture
}

/// Waits until there are `count` workers, and returns them.
pub(crate) fn workers(client: &Client<'_>, count: usize) -> Vec<Value> {
    within("the workers", || {
        let (_, answer) = client.send("GET /api/v1/workers", "");
        answer["workers"].as_array().filter(|workers| workers.len() == count).cloned()
    })
}

/// The files in a folder of the test that have this start, by their names.
pub(crate) fn files(fixture: &Fixture, folder: &str, start: &str) -> Vec<String> {
    let entries = fs::read_dir(fixture.path(folder)).expect("a folder of the test");
    let names = entries.map(|entry| entry.expect("a file").file_name().to_string_lossy().into_owned());
    let mut names: Vec<String> = names.filter(|name| name.starts_with(start)).collect();
    names.sort();
    names
}

/// The number of live processes of the runs of `hold` whose names have this start.
fn alive(fixture: &Fixture, start: &str) -> usize {
    let noted: String =
        files(fixture, "held", start).iter().map(|run| fixture.read(&format!("held/{run}"))).collect();
    // That of a zombie is empty.
    let is_alive = |pid: &&str| fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| !line.is_empty());
    noted.split_whitespace().filter(is_alive).count()
}

fn await_alive(fixture: &Fixture, start: &str, count: usize) {
    within(&format!("{count} processes of `{start}`"), || (alive(fixture, start) == count).then_some(()));
}

#[test]
fn programs_answer_fail_and_are_exported() {
    let fixture = up("programs", "farm", &format!("policy.batch = \"min-min\"{FARM}"));
    let hub = Client::of(&fixture, 0, TOKEN);
    assert_eq!(
        workers(&hub, 2)[0]["tags"],
        json!(["program:fail", "program:hold", "program:say", "program:show", "twice:hold", "values:show"])
    );
    // The cluster compares numbers, but this answer is not compared.
    assert_eq!(hub.done("task submit --program say --value word=hello --wait"), "hello");
    assert_eq!(hub.done("task submit --program say --value word=12 --validation m-first --wait"), "12");

    let failed = hub.run("task submit --program fail --name =oops --wait");
    assert_eq!(failed.code, Some(1));
    assert!(failed.out.starts_with("2 failed =oops: `fail` on n"), "{failed:?}");
    assert!(failed.out.ends_with(" exited with code 7: confidential\n"), "{failed:?}");
    let events = within("the event", || {
        fixture.text(0, "/api/v1/events?follow=false").filter(|events| events.contains("exited with code 7"))
    });
    assert!(!events.contains("confidential"));

    let progress = hub.run("task progress");
    assert_eq!(progress.code, Some(1));
    assert_eq!(progress.out, format!("3 of 3 tasks have ended: 2 validated, 1 failed\n{}", failed.out));
    let table = hub.done("task export --from 1");
    let rows: Vec<Vec<&str>> = table.lines().map(|line| line.split(',').collect()).collect();
    let column = |title| {
        let at = rows[0].iter().position(|other| *other == title).expect("a column");
        rows[1..].iter().map(|row| row[at]).collect::<Vec<_>>()
    };
    assert_eq!((column("replicated"), column("retried")), (vec!["1", "0"], vec!["0", "0"]), "{table}");
    assert_eq!((column("name"), column("program")), (vec!["0", "'=oops"], vec!["say", "fail"]));
    assert!(column("duration").iter().all(|time| time.parse::<f64>().is_ok()), "{table}");

    for (line, told) in [
        ("task submit --program sai", "did you mean `say`?"),
        ("task submit --program say --value word=../key", "the value `word` is `../key`"),
        ("task submit --program say --value word=a --time 2d", "longer than a day"),
        ("task progress --from 100 --wait", "has no task that matches"),
    ] {
        let refused = hub.run(line);
        assert!(refused.code == Some(2) && refused.err.contains(told), "{line}: {refused:?}");
    }
}

#[cfg_attr(not(target_os = "linux"), ignore = "it finds processes in /proc")]
#[test]
fn no_task_is_lost_and_no_process_is_left() {
    let mut fixture = up("programs-left", "farm", FARM);
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    hub.done("task submit --program hold --array 10");
    await_alive(&fixture, "10-", 2);
    hub.done("task cancel 0");
    await_alive(&fixture, "10-", 0);
    assert!(
        hub.run("task submit --program hold --array 11 --time 300ms --wait")
            .out
            .contains("time limit of 300ms")
    );
    await_alive(&fixture, "11-", 0);

    // More than a host runs by default: three programs on each worker.
    hub.done("task submit --program hold --array 20-25");
    await_alive(&fixture, "2", 12);
    fixture.kill(1);
    await_alive(&fixture, "2", 6);
    fixture.kill(0);
    fixture.restart(0);
    fixture.write("open", "");
    within("the hub", || fixture.ask(0, "/api/v1/summary"));
    let hub = Client::of(&fixture, 0, TOKEN);
    assert!(hub.done("task progress --from 2 --wait").ends_with("6 of 6 tasks have ended: 6 validated"));
    await_alive(&fixture, "", 0);
    let cleaned = || files(&fixture, "cleaned", "2");
    within("a cleanup for each run", || (cleaned() == files(&fixture, "held", "2")).then_some(()));
    assert!(cleaned().len() >= 9);
    assert!(hub.done("task export --from 2").lines().filter(|row| row.ends_with(",1,0")).count() >= 3);
}

#[cfg_attr(not(target_os = "linux"), ignore = "it finds processes in /proc")]
#[test]
fn a_cancellation_reaches_a_worker_that_the_hub_has_given_up() {
    let fixture = up("programs-given-up", "farm", &format!("faults = true{FARM}"));
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    hub.done("task submit --program hold --array 30");
    await_alive(&fixture, "30-", 2);
    let await_workers = |count: u64| {
        within("the registered workers", || {
            fixture.ask(0, "/api/v1/summary").filter(|it| it["workers"] == count)
        })
    };
    fixture.cut(0, &[1, 2]);
    await_workers(0);
    hub.done("task cancel 0");
    fixture.cut(0, &[]);
    await_alive(&fixture, "30-", 0);
    await_workers(2);
}

#[cfg_attr(not(target_os = "linux"), ignore = "it finds processes in /proc")]
#[test]
fn a_batch_and_its_waiting_client_outlast_a_cut_and_a_restart_of_the_hub() {
    let mut fixture = up("programs-cut", "farm", &format!("faults = true{FARM}"));
    workers(&Client::of(&fixture, 0, TOKEN), 2);
    let line = format!(
        "task submit --program hold --array 40-47 --wait --token-file {TOKEN} --api {}",
        fixture.api(0).expect("an HTTP API")
    );
    let waiting = fixture.spawn(line.split(' '), "waiting");
    await_alive(&fixture, "4", 12);
    for (peers, count) in [(&[1, 2][..], 0), (&[], 2)] {
        fixture.cut(0, peers);
        within("the workers", || fixture.ask(0, "/api/v1/summary").filter(|it| it["workers"] == count));
    }
    assert!(Client::of(&fixture, 0, TOKEN).done("task progress").ends_with("2 queued, 6 running"));
    assert_eq!(files(&fixture, "held", "4").len(), 6);

    fixture.kill(0);
    within("the note", || fixture.read("waiting").contains("still waiting").then_some(()));
    fixture.restart(0);
    fixture.write("open", "");
    fixture.end(waiting);
    let printed = fixture.read("waiting");
    assert!(
        printed.starts_with("waiting for tasks 0 to 7\n") && printed.matches(" validated ").count() == 8,
        "{printed}"
    );
}

#[test]
fn neither_a_cut_nor_a_retry_damages_the_file_of_a_program() {
    let fixture = up("programs-once", "farm", &format!("faults = true{FARM}{WRITER}"));
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    let await_runs =
        |count| within("the runs", || (files(&fixture, "held", "run").len() == count).then_some(()));
    hub.done("task submit --program write");
    await_runs(1);
    let worker = hub.send("GET /api/v1/tasks/0", "").1["workers"][0].as_u64().expect("its worker") as u32;
    assert!(hub.done("task status 0").contains(&format!("workers n{worker}")));
    fixture.cut(0, &[worker]);
    within("the wait", || {
        hub.done("task progress").contains("its run at a worker that is away").then_some(())
    });
    fixture.cut(0, &[]);
    within("the return", || hub.done("task progress").ends_with("1 running").then_some(()));
    assert_eq!(files(&fixture, "held", "run").len(), 1);

    hub.done("task cancel 0");
    assert_eq!(hub.done("task retry 0"), "1");
    await_runs(2);
    assert!(alive(&fixture, "run") <= 1);
    fixture.write("open", "");
    assert_eq!(hub.done("task retry 0 --wait").lines().filter(|line| line.contains("warning")).count(), 0);
    assert_eq!(fixture.read("held/out"), "first\nlast\n");
}

#[cfg_attr(not(target_os = "linux"), ignore = "it finds processes in /proc")]
#[test]
fn the_run_of_a_frozen_worker_is_suspended_before_another_replaces_it() {
    let fixture = up("programs-frozen", "farm", &format!("{FARM}{WRITER}"));
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    hub.done("task submit --program write");
    let first = within("the run", || {
        let pid = fixture.read(&format!("held/{}", files(&fixture, "held", "run").pop()?));
        pid.strip_suffix('\n').map(|pid| format!("/proc/{pid}/status"))
    });
    let worker = hub.send("GET /api/v1/tasks/0", "").1["workers"][0].as_u64().expect("its worker") as u32;
    let pid = Pid::from_raw(fixture.process(worker).expect("it runs").pid() as i32).expect("a number");
    kill_process(pid, Signal::STOP).expect("it runs");
    within("the second run", || files(&fixture, "held", "run").get(1).cloned());
    // The first run would see this file, and append a line.
    fixture.write("open", "");
    let progress = hub.done("task progress --wait");
    kill_process(pid, Signal::CONT).expect("it runs");
    // With SIGTERM, it would remove the output.
    within("the end of the first run", || (!fs::exists(&first).expect("a path")).then_some(()));
    assert_eq!(fixture.read("held/out"), "first\nlast\n");
    assert!(!progress.contains("warning"), "{progress}");
}

#[test]
fn the_cleanup_of_a_killed_worker_ends_before_the_next_run() {
    let mut fixture = up("programs-cleaned", "farm", &format!("{FARM}{WRITER}"));
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    hub.done("task submit --program rename");
    within("the run", || files(&fixture, "held", "run").pop());
    let worker = hub.send("GET /api/v1/tasks/0", "").1["workers"][0].as_u64().expect("its worker") as u32;
    fixture.kill(worker);
    fixture.restart(worker);
    within("the next run", || files(&fixture, "held", "run").get(1).cloned());
    assert_eq!(files(&fixture, "cleaned", "").len(), 1);
    fixture.write("open", "");
    Client::of(&fixture, 0, TOKEN).done("task progress --wait");
    assert_eq!(fixture.read("held/out"), "first\n");
}

#[test]
fn no_task_waits_for_a_revoked_worker() {
    let mut fixture = up("programs-revoked-worker", "farm", &format!("{FARM}patience = \"30d\"\n"));
    workers(&Client::of(&fixture, 0, TOKEN), 2);
    fixture.kill(2);
    let hub = Client::of(&fixture, 0, TOKEN);
    hub.done("task submit --program show --value line=../outside");
    within("the wait", || hub.done("task status 0").contains("a worker that is away: n2").then_some(()));
    hub.done("key revoke n2");
    assert!(hub.done("task status 0 --wait").contains("stage failed"));
}

#[test]
fn collecting_outlasts_a_restart_of_the_hub_and_leaves_no_fragment() {
    let mut fixture = up("programs-collected", "farm", FARM);
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    hub.done("task submit --program say --value word=a --array 1-100 --wait");
    fixture.write("all", "earlier");
    let line = format!(
        "task result 0-99 --out all --token-file {TOKEN} --api {}",
        fixture.api(0).expect("an HTTP API")
    );
    let collecting = fixture.spawn(line.split(' '), "collecting");
    // It may be quicker than this test, which then shows less.
    while files(&fixture, "", ".seedbed-").is_empty() && fixture.read("all") == "earlier" {
        assert_eq!(fixture.read("collecting"), "");
        std::thread::yield_now();
    }
    fixture.kill(0);
    assert!(["earlier".into(), "a\n".repeat(100)].contains(&fixture.read("all")));
    fixture.restart(0);
    assert_eq!(fixture.end(collecting), Some(0));
    assert_eq!(fixture.read("all"), "a\n".repeat(100));
}

#[test]
fn an_array_is_run_again_collected_and_cancelled() {
    let fixture = up("programs-array", "farm", &format!("{FARM}remembered = 60\n"));
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    fixture.write("lines", "./a 1\ncafé\nc\n");
    fixture.write("held/a 1", "one,");
    fixture.write("held/c", "three");
    assert_eq!(hub.run("task submit --program show --each-line lines --wait").code, Some(1));
    let (_, task) = hub.send("GET /api/v1/tasks/1", "");
    assert_eq!(task["values"], json!({ "index": "2", "line": "café" }));
    let log =
        fixture.read(&format!("farm/n{}/data/{}", task["log_worker"], task["log"].as_str().expect("a log")));
    assert!(log.contains("No such file"), "{log}");
    let assert_lacks = |told: &str| {
        let output = hub.run("task result 0-2");
        assert!(output.code == Some(1) && output.out.is_empty() && output.err.contains(told), "{output:?}");
    };
    assert_lacks("failed tasks have no answer: 1");
    fixture.write("held/café", "two,");
    assert_eq!(hub.run("task result 0-2 --dir some").code, Some(1));
    assert_eq!(files(&fixture, "some", ""), ["0.out", "2.out"]);
    assert_eq!(hub.done("task retry 0 to 2 --wait"), "3 validated show[2]:café");
    assert_eq!(hub.done("task retry 0-2"), "");
    assert_eq!(hub.done("task result 0-2"), "one,two,three");
    assert!(
        hub.run("task submit --program show --value line=../lines --wait").out.contains("cannot have `..`")
    );

    assert_eq!(hub.done("task submit --program hold --array 1-60 --cores 8"), "5 to 64");
    assert!(
        hub.done("task status 5").contains("waits_for a worker with 8 cores: the largest suitable one has 3")
    );
    assert_eq!(hub.run("task cancel 5-64 --user 9").code, Some(1));
    assert_eq!(hub.done("task cancel 5-64"), "60 of 60 tasks are cancelled");
    assert_lacks("or you never had them: 0-2");
    assert!(hub.run("task progress --to 64").err.starts_with("5 tasks of this range are not counted"));
    assert!(hub.run("task export").err.contains("5 tasks of this range are not counted"));
}

#[test]
fn a_wait_refuses_the_task_of_a_hub_that_was_restored() {
    let mut fixture = up("programs-reused", "farm", FARM);
    workers(&Client::of(&fixture, 0, TOKEN), 2);
    fixture.back_up();
    // These are too large to start.
    let submit = "task submit --program hold --array 1-2 --cores 8";
    let line = format!("{submit} --wait --token-file {TOKEN} --api {}", fixture.api(0).expect("an HTTP API"));
    let waiting = fixture.spawn(line.split(' '), "waiting");
    within("the numbers", || fixture.read("waiting").contains("0 to 1").then_some(()));
    Client::of(&fixture, 0, TOKEN).done("task cancel 0");
    within("the first line", || fixture.read("waiting").contains("0 cancelled").then_some(()));
    signal(&fixture, waiting, Signal::STOP);
    fixture.restore();
    let hub = Client::of(&fixture, 0, TOKEN);
    // The numbers jump, so that the lost ones stay unknown.
    let first: u64 =
        hub.done("task submit --program primes --argument 10 --validation none").parse().expect("a number");
    assert!(first > 1 && hub.run("task result 1").code == Some(1), "{first}");
    assert!(hub.done("task progress --wait").ends_with("1 of 1 tasks have ended: 1 validated"));
    assert_eq!(hub.send("GET /api/v1/summary", "").1["skipped"], json!([[0, first]]));
    signal(&fixture, waiting, Signal::CONT);
    assert_eq!(fixture.end(waiting), Some(1));
    assert!(fixture.read("waiting").contains("lost in a restore"), "{}", fixture.read("waiting"));
}

#[test]
fn a_failed_task_runs_again_after_its_rerun_was_cancelled() {
    let fixture = up("programs-again", "farm", FARM);
    let hub = Client::of(&fixture, 0, TOKEN);
    workers(&hub, 2);
    assert_eq!(hub.run("task submit --program show --value line=pipe --wait").code, Some(1));
    // Reading it blocks until the task is cancelled.
    let pipe = fixture.path("held/pipe");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("mkfifo runs").success());
    assert_eq!(hub.done("task retry 0"), "1");
    hub.done("task cancel 0");
    fs::remove_file(pipe).expect("it is there");
    fixture.write("held/pipe", "mended");
    assert!(hub.done("task retry 0-1 --wait").starts_with("2 validated"));
    assert_eq!(hub.done("task result 0"), "mended");
}

#[test]
fn the_status_names_a_broken_worker_and_no_task_fails() {
    let mut fixture = up("programs-broken", "farm", FARM);
    fixture.kill(2);
    fixture.write(
        "farm/n2/programs.toml",
        "program.say.command = ['/usr/bin/false', '{word}']\nprogram.fail.command = ['/no/such']",
    );
    fixture.restart(2);
    let hub = Client::of(&fixture, 0, TOKEN);
    within("its list", || {
        (workers(&hub, 2)[1]["tags"] == json!(["lacks:fail", "program:say"])).then_some(())
    });
    assert!(hub.done("status").contains("warning: listed programs cannot start on n2 (fail)"));
    hub.done("task submit --program say --value word=a --array 1-20 --retries 1 --wait");
    let status = hub.run("status");
    assert!(status.code == Some(1) && status.out.contains("succeed elsewhere: n2 (say)"), "{status:?}");
    assert!(hub.done("task workers").ends_with("failed, runs say, cannot start fail, rested from say"));
}

#[test]
fn a_cancelled_computation_frees_its_core() {
    let file = FARM.replace("cores = 3", "cores = 1").replace("nodes = 3", "nodes = 2")
        + "[limits]\njobs_max = 1\njob = \"1d\"\n";
    let fixture = Fixture::up_with("programs-revoked", "farm", &file, &[]);
    let hub = Client::of(&fixture, 0, TOKEN);
    let module = |name: &str, body: &str| {
        let text = format!(
            r#"(module (memory (export "memory") 1) (func (export "alloc") (param i32) (result i32) (i32.const 0))
               (func (export "run") (param i32 i32) (result i64) {body} (i64.const 0)))"#
        );
        fs::write(fixture.path(name), wat::parse_str(text).expect("a module")).expect("a file of the test");
        hub.done(&format!("task module {name}"))
    };
    let endless = format!("wasm --module {} --fuel {}", module("endless", "(loop (br 0))"), u64::MAX);
    let empty = format!("task submit --program wasm --module {} --wait", module("empty", ""));
    for (nth, program) in
        [&endless, "primes --argument 100000000000000", "stand-in --work 1d"].iter().enumerate()
    {
        let task = hub.done(&format!("task submit --program {program} --time 1d --validation none"));
        within("the job", || {
            let metrics = fixture.text(1, "/metrics")?;
            metrics.contains(&format!("seedbed_host_total{{what=\"jobs\"}} {}\n", 2 * nth + 1)).then_some(())
        });
        hub.done(&format!("task cancel {task}"));
        // An empty answer is an answer, also in a vote.
        assert_eq!(hub.done(&format!("{empty} --validation quorum --overlap 1")), "");
    }
}

/// The argument by which a call names the program `say` with the value `word=x`.
const ENCODED: &[u8] = b"\0program\x01\x03say\x01\x04word\x01x\0\0";

#[test]
fn neither_a_module_less_task_nor_an_old_grant_starts_a_program() {
    let file = include_str!("../../scenarios/clusters/cloud.toml").replace("api_port = 7500", "");
    let fixture = up("programs-cloud", "cloud", &file);
    let admin = Client::of(&fixture, 0, ADMIN);
    workers(&admin, 2);
    let say = r#"{"program": "say", "values": {"word": "x"}}"#;
    let others = "tasks:write tasks:write:program:sa tasks:write:program:says";
    for (name, grants) in [("writer", "tasks:write"), ("chief", "tasks:admin"), ("other", others)] {
        let user = admin.user(name, grants);
        let (status, problem) = user.send("POST /api/v1/tasks", &format!("[{{}}, {say}]"));
        assert_eq!(status, 403, "{grants}: {problem}");
    }
    assert!(admin.run("user add any tasks:write:program:").err.contains("the whole name of one program"));

    let argument = String::from_utf8_lossy(ENCODED);
    let task =
        json!({ "service": "wasm", "argument": argument, "tags": ["program:say"], "validation": "none" });
    let (status, problem) = admin.send("POST /api/v1/tasks", &task.to_string());
    assert!(status == 400 && problem.to_string().contains("needs a module"), "{problem}");
    fixture.write("task.json", &task.to_string());
    fs::write(fixture.path("argument"), ENCODED).expect("a file of the test");
    for line in ["--file task.json", "--program wasm --stdin argument --tag program:say --validation none"] {
        assert!(admin.run(&format!("task submit {line}")).err.contains("needs a module"), "{line}");
    }
    let limits = seedbed_core_tasks::call::Limits::default();
    let spec =
        json!({ "call": { "service": "Wasm", "argument": ENCODED, "module": null, "limits": limits } });
    for kind in ["Submit", "SubmitOnce", "SubmitProfiled"] {
        let command = json!({ kind: { "user": 0, "tasks": [spec] } });
        let refused = admin.run(&format!("ask --service tasks {command}"));
        assert!(refused.err.contains("needs a module"), "{kind}: {refused:?}");
    }
    assert_eq!(admin.send("GET /api/v1/summary", "").1["submitted"], 0);

    let ada = admin.user("ada", "tasks:write tasks:write:program:say");
    assert_eq!(ada.done("task submit --program say --value word=x --wait"), "x");
    assert_eq!(ada.run("task submit --program fail").code, Some(2));
    admin.done("task submit --program say --value word=y --wait");
    assert_eq!(ada.done("task export").lines().count(), 2);

    // A rerun needs the grant of its program, and ranges reach no tasks of others.
    let number = ada.send("GET /api/v1/tasks/0", "").1["user"].clone();
    assert_eq!(admin.run(&format!("task submit --program fail --user {number} --wait")).code, Some(1));
    assert_eq!(admin.run("task submit --program fail --wait").code, Some(1));
    assert!(ada.run("task retry 2").err.contains("lacks the grant `tasks:write:program:fail`"));
    assert_eq!(ada.send("POST /api/v1/reruns", r#"{"tasks": [3]}"#).0, 404);
    let collected = ada.run("task result 0-1");
    assert!(collected.code == Some(1) && collected.out.is_empty(), "{collected:?}");
}

#[test]
fn no_join_backup_or_scenario_supplies_a_list() {
    let mut fixture = up("programs-local", "farm", FARM);
    let token = fixture.succeed(&["token", "new", "farm/n0/NODE.toml"]);
    let joined = fixture.spawn(["join", &token, "--dir", "new"], "log");
    let tags = |fixture: &Fixture| workers(&Client::of(fixture, 0, TOKEN), 3)[2]["tags"].clone();
    assert_eq!(tags(&fixture), json!([]));
    assert!(!fixture.path("new/programs.toml").exists() && !fixture.read("new/NODE.toml").contains("/bin/"));
    // It has an API token of its own, which neither its node nor the hub takes tasks with.
    let plan =
        NodePlan::load(&fixture.path("new/NODE.toml"), &seedbed::protocols::built_in()).expect("its file");
    let own = plan.file.api.listen.expect("an HTTP API").to_string();
    within("its API", || fixture.ask_joined("new", "/api/v1/status"));
    fixture.write("task.json", r#"{"program": "say", "values": {"word": "x"}}"#);
    for (api, told) in [(own, "this node is a worker"), (fixture.api(0).expect("an HTTP API"), "token")] {
        let refused = fixture.seedbed([
            "task",
            "submit",
            "--file",
            "task.json",
            "--api",
            &api,
            "--token-file",
            "new/token",
        ]);
        assert!(refused.code != Some(0) && refused.err.contains(told), "{refused:?}");
    }

    // Its operator gives it a list of its own.
    fixture.child(joined).ask_to_stop();
    fixture.end(joined);
    fixture.write("new/programs.toml", "cores = 5\nprogram.own.command = ['/bin/echo', 'mine']");
    fixture.spawn(["node", &fixture.path("new/NODE.toml").display().to_string()], "log");
    within("its program", || (tags(&fixture) == json!(["program:own"])).then_some(()));
    let hub = Client::of(&fixture, 0, TOKEN);
    assert_eq!(hub.done("task submit --program own --cores 5 --wait"), "mine");

    fixture.back_up();
    fixture.succeed(&["restore", "copy.tar", "restored"]);
    assert!(fixture.path("restored/n1/data").exists() && !fixture.path("restored/n1/programs.toml").exists());

    fixture.write("scenario.toml", "protocol = 'tasks'\nprogram.say.command = ['/bin/echo']");
    assert!(fixture.seedbed(["check", "scenario.toml"]).err.contains("unknown key `program`"));

    // The list goes with its tables in the cluster file.
    fixture.succeed(&["down", "--dir", "farm"]);
    fixture.write_cluster("farm.toml", FARM);
    fixture.succeed(&["up", "farm.toml", "--dir", "farm", "--only"]);
    assert!(!fixture.path("farm/n1/programs.toml").exists());
}

#[test]
fn each_hub_runs_a_task_again_that_it_has_just_cancelled() {
    let fixture =
        up("programs-standby", "farm", &format!("{}replicas = 3\n", FARM.replace("nodes = 3", "nodes = 4")));
    fixture.ready(&[0, 1, 2]);
    // This waits until the hubs have their latest rules.
    assert_eq!(Client::of(&fixture, 0, TOKEN).send("POST /api/v1/reruns", r#"{"tasks": [0]}"#).0, 404);
    for hub in (0..9).map(|nth| Client::of(&fixture, nth % 3, TOKEN)) {
        // No worker has this tag, so the task waits.
        let task =
            hub.send("POST /api/v1/tasks", r#"{"service": "sha256", "tags": ["absent"]}"#).1["first"].clone();
        assert_eq!(hub.status(&format!("DELETE /api/v1/tasks/{task}")), 204);
        let (status, answer) = hub.send("POST /api/v1/reruns", &format!(r#"{{"tasks": [{task}]}}"#));
        assert_eq!(status, 201, "{answer}");
    }
}

//! A worker's programs, run as real processes.

#[cfg(target_os = "linux")]
mod suspensions;

use std::fs;
use std::sync::Arc;

use seedbed_contract::{Blob, BlobId};
use seedbed_core_tasks::call::Limits;
use seedbed_core_tasks::hub::CopyId;
use seedbed_runner::common::scratch::Scratch;
use seedbed_runner::format::Document;

use super::*;

/// A worker with the one program `it`.
struct Bench {
    programs: Programs,
    scratch: Scratch,
}

/// Cancels a run once this file exists.
struct CancelledBy(std::path::PathBuf);

impl Store for CancelledBy {
    fn blob(&self, _: BlobId) -> Option<Blob> {
        None
    }

    fn is_cancelled(&self) -> bool {
        self.0.exists()
    }
}

fn local(text: &str, folder: &std::path::Path) -> LocalPrograms {
    let list = Document::parse("programs.toml", text).unwrap().read().unwrap();
    LocalPrograms { list, node: NodeId(1), is_in_cloud: false, folder: folder.into() }
}

fn call(values: &[(&str, &str)]) -> ProgramCall {
    let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    ProgramCall { name: "it".into(), values, ..ProgramCall::default() }
}

impl Bench {
    /// `$OUT` is the scratch folder.
    fn new(keys: &str) -> Self {
        let scratch = Scratch::new().unwrap();
        let text = format!("[program.it]\nenv.OUT = {:?}\n{keys}", scratch.path());
        Self { programs: Programs::new(&local(&text, scratch.path())).unwrap(), scratch }
    }

    fn of_script(script: &str, keys: &str) -> Self {
        Self::new(&format!("command = ['/bin/sh', '-c', '''{script} ''']\n{keys}"))
    }

    fn run_within(&self, call: &ProgramCall, limits: Limits) -> Result<String, String> {
        let job = Job {
            copy: CopyId(7),
            call: Arc::new(Call::Program(call.clone(), limits)),
            work: Duration::ZERO,
        };
        match self.programs.run(&job, call, &CancelledBy(self.scratch.path().join("cancel"))) {
            JobOutcome::Answered(answer) => Ok(String::from_utf8_lossy(&answer).into()),
            JobOutcome::Failed(reason) => Err(reason),
            JobOutcome::Stopped => unreachable!("only a worker stops a copy"),
        }
    }

    fn run(&self, call: &ProgramCall) -> Result<String, String> {
        let output = seedbed_contract::settings::Bytes(64 << 10);
        self.run_within(call, Limits { output, time: Duration::from_secs(86_400), ..Limits::default() })
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.scratch.path().join(name)).unwrap_or_default()
    }

    fn files(&self, folder: &str) -> Vec<std::path::PathBuf> {
        let entries = fs::read_dir(self.scratch.path().join(folder)).into_iter().flatten();
        entries.map(|entry| entry.unwrap().path()).collect()
    }

    /// Waits for the death of the processes in the file `pids`, and returns their number.
    #[cfg(target_os = "linux")]
    fn dead(&self) -> usize {
        let end = std::time::Instant::now() + std::time::Duration::from_secs(60);
        for pid in self.read("pids").lines() {
            // That of a zombie is empty.
            while fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| !line.is_empty()) {
                assert!(std::time::Instant::now() < end, "process {pid} is left");
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
        }
        self.read("pids").lines().count()
    }
}

#[test]
fn values_become_arguments_and_nothing_else_does() {
    let bench = Bench::new("command = ['/bin/echo', '<{a}.{b}>', '{{a}}', '$HOME *']");
    assert_eq!(
        bench.run(&call(&[("a", "x-1"), ("b", "a"), ("index", "3")])).unwrap(),
        "<x-1.a> {a} $HOME *\n"
    );
    let voted = ProgramCall { is_compared: true, ..call(&[("a", "1"), ("b", "2")]) };
    for (call, reason) in [
        (call(&[("a", "1")]), "`it` on n1 needs the value `b`"),
        (call(&[("a", "1"), ("b", "2"), ("c", "3")]), "takes no value `c`"),
        (call(&[("a", "1"), ("b", "../x")]), "n1 refuses the value `b`"),
        (call(&[("a", "1"), ("b", "-n")]), "n1 refuses the value `b`"),
        (ProgramCall { name: "i".into(), ..call(&[]) }, "`i` on n1 is not in `programs.toml`"),
        (voted, "not listed as `deterministic`"),
    ] {
        let error = bench.run(&call).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_run_has_its_input_a_cleared_environment_and_a_fresh_folder() {
    let printed = Bench::new("command = ['/usr/bin/env']").run(&call(&[])).unwrap();
    let mut names: Vec<&str> = printed.lines().map(|line| line.split('=').next().unwrap()).collect();
    names.sort_unstable();
    assert_eq!(names, ["HOME", "OUT", "PATH", "SEEDBED_RUN", "TMPDIR"]);

    let bench = Bench::of_script("ls -A; mkdir a; touch a/b; chmod 0 a; cat", "");
    let input = "x".repeat(64 << 10);
    for _ in 0..2 {
        assert!(bench.run(&ProgramCall { input: input.clone().into(), ..call(&[]) }).unwrap() == input);
    }
    assert!(bench.files("work").is_empty());
    assert_eq!(fs::read(&bench.files("logs")[0]).unwrap(), b"");
}

#[cfg(target_os = "linux")]
#[test]
fn a_program_and_its_cleanup_have_the_huge_pages_that_the_node_has_turned_off() {
    if !fs::exists("/sys/kernel/mm/transparent_hugepage").unwrap() {
        return;
    }
    rustix::thread::disable_transparent_huge_pages(true).unwrap();
    let look = "grep THP_enabled /proc/self/status";
    let bench = Bench::of_script(look, &format!("cleanup = ['/bin/sh', '-c', '{look} >$OUT/cleaned']"));
    assert_eq!([bench.run(&call(&[])).unwrap(), bench.read("cleaned")], ["THP_enabled:\t1\n"; 2]);
    // Other tests may be starting their programs.
    let end = std::time::Instant::now() + std::time::Duration::from_secs(60);
    while !rustix::thread::transparent_huge_pages_are_disabled().unwrap() {
        assert!(std::time::Instant::now() < end, "the node keeps its huge pages");
        std::thread::sleep(std::time::Duration::from_millis(5));
    }
}

#[test]
fn a_failure_tells_the_code_or_signal_and_the_end_of_stderr() {
    let bench = Bench::of_script("seq 200000 >&2; printf 'no\\033 file\\n' >&2; exit 3", "");
    let reason = bench.run(&call(&[])).unwrap_err();
    assert!(reason.starts_with("`it` on n1 exited with code 3"), "{reason}");
    assert!(reason.ends_with("199999 200000 no file") && reason.len() <= 300, "{reason}");
    let log = fs::read_to_string(&bench.files("logs")[0]).unwrap();
    assert!(log.contains("\n199999\n") && log.len() < 66 << 10);
    for (bench, reason) in [
        (Bench::of_script("kill -9 $$", ""), "was killed by signal 9"),
        (Bench::of_script("yes", ""), "exceeded its `output` limit of 65536 bytes"),
        (Bench::of_script("echo 1234", "output = '4B'"), "exceeded its `output` limit of 4 bytes"),
        (Bench::new("command = ['/no/such/program']"), "could not start: /no/such/program: No such file"),
    ] {
        let error = bench.run(&call(&[])).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
    assert_eq!(Bench::of_script("seq 100000", "answer = false").run(&call(&[])).unwrap(), "");
}

#[test]
fn a_task_only_lowers_the_limits() {
    let bench = Bench::of_script("sleep 1000", "time = '30ms'");
    assert!(bench.run(&call(&[])).unwrap_err().contains("time limit of 30ms"));
    let lower = Limits { time: Duration::from_millis(10), ..Limits::default() };
    assert!(bench.run_within(&call(&[]), lower).unwrap_err().contains("time limit of 10ms"));
}

#[cfg(target_os = "linux")]
#[test]
fn no_process_outlives_its_run() {
    // One child ignores SIGTERM, and one has left the process group.
    let children = "(trap '' TERM; exec sleep 1000) & echo $! >$OUT/pids
        setsid sh -c 'echo $$ >>$OUT/pids; exec sleep 1000' &
        until [ $(wc -l <$OUT/pids) = 2 ]; do sleep 0.01; done";
    let keys = "grace = '200ms'\ncleanup = ['/bin/sh', '-c', 'echo $0 >$OUT/cleaned', '{@run}']";
    for (end, outcome) in
        [("touch $OUT/cancel; wait", "was cancelled"), ("exit 1", "code 1"), ("echo fine", "fine")]
    {
        let bench = Bench::of_script(&format!("{children}; {end}"), keys);
        let (Ok(told) | Err(told)) = bench.run(&call(&[]));
        assert!(told.contains(outcome), "{told}");
        assert_eq!(bench.dead(), 2);
        assert!(bench.read("cleaned").starts_with("7-"));
    }
}

#[test]
fn an_answer_has_what_a_child_writes_after_the_end_of_the_program() {
    let bench = Bench::of_script("echo early; (sleep 0.3; echo late) &", "grace = '60s'");
    assert_eq!(bench.run(&call(&[])).as_deref(), Ok("early\nlate\n"));
}

#[test]
fn a_cancelled_program_gets_sigterm_first() {
    let script = "trap 'echo saved >$OUT/state; exit' TERM; touch $OUT/cancel; while :; do sleep 0.01; done";
    let bench = Bench::of_script(script, "grace = '60s'");
    assert!(bench.run(&call(&[])).is_err());
    assert_eq!(bench.read("state"), "saved\n");
}

#[test]
fn only_the_latest_logs_stay() {
    let bench = Bench::of_script("echo newest >&2", "");
    fs::create_dir(bench.scratch.path().join("logs")).unwrap();
    for old in 0..folders::LOGS_MAX {
        fs::write(bench.scratch.path().join(format!("logs/{old}.log")), "old").unwrap();
    }
    bench.run(&call(&[])).unwrap();
    let logs = bench.files("logs");
    assert_eq!(logs.len(), folders::LOGS_MAX);
    assert!(logs.iter().any(|log| fs::read_to_string(log).unwrap().ends_with("newest\n")));
}

#[test]
fn a_wrong_list_is_refused() {
    let refusal = |text: &str, mut parameters: Parameters| {
        offer(&mut parameters, local(text, "unused".as_ref())).map(drop).unwrap_err().to_string()
    };
    let many: String = (0..17).map(|nth| format!("program.p{nth}.command = ['/bin/true']\n")).collect();
    for (text, told) in [
        ("program.a.command = []", "the command is empty"),
        ("program.a.command = ['gzip -k']", "absolute path"),
        ("program.a.command = ['/bin/{tool}']", "cannot have a placeholder"),
        ("program.a.command = ['/bin/awk', '{ print }']", "belongs to no placeholder"),
        ("program.a.command = ['/bin/echo', 'a}']", "belongs to no placeholder"),
        ("program.wasm.command = ['/bin/true']", "built-in"),
        ("program.'a b'.command = ['/bin/true']", "cannot be called"),
        (&many, "at most 16 programs and tags"),
    ] {
        let refusal = refusal(text, Parameters::default());
        assert!(refusal.contains(told), "{text}: {refusal}");
    }
    let open = Parameters { any_hub: true, ..Parameters::default() };
    assert!(refusal("program.a.command = ['/bin/true']", open).contains("every machine that joins"));
}

#[test]
fn tmpdir_is_short_private_and_removed_even_after_a_crash() {
    let bench = Bench::of_script("touch $TMPDIR/a; ls -ld $TMPDIR", "");
    let crashed =
        std::mem::ManuallyDrop::new(Folders::at(bench.scratch.path().into()).make(CopyId(1)).unwrap());
    assert!(crashed.temporary.exists());
    let line = bench.run(&call(&[])).unwrap();
    let path = line.split_whitespace().last().unwrap();
    assert!(line.starts_with("drwx------") && path.len() <= 45, "{line}");
    assert!(!fs::exists(path).unwrap() && !crashed.temporary.exists());
}

#[test]
fn numbers_and_texts_arrive_as_they_are() {
    for (kind, good, bad) in [
        ("number", &["-0.5", "1e+5", "+3", ".5"][..], &["", "-inf", "-e5", "--1", "1,2", "1 "][..]),
        ("text", &["", "My café (1).jpg", "s3://b/k", "$(id) {v}", "a\tb"], &["-n", "--help", "a\nb", "a\0"]),
    ] {
        let command = r#"['/bin/sh', '-c', 'printf %s "$1"', 'sh', '{v}']"#;
        let bench = Bench::new(&format!("command = {command}\nvalues.v.kind = '{kind}'"));
        for text in good {
            assert_eq!(bench.run(&call(&[("v", text)])).as_deref(), Ok(*text));
        }
        for text in bad {
            assert!(bench.run(&call(&[("v", text)])).unwrap_err().contains("refuses the"), "{text}");
        }
    }
}

#[test]
fn a_path_arrives_absolute_and_stays_in_its_folder() {
    let scratch = Scratch::new().unwrap();
    let top = scratch.path().canonicalize().unwrap().display().to_string();
    fs::create_dir_all(format!("{top}/data/in")).unwrap();
    for (link, target) in [
        ("alias", "data"),
        ("data/near", "in"),
        ("data/up", ".."),
        ("data/broken", "../new"),
        ("data/x.gz", ".."),
    ] {
        std::os::unix::fs::symlink(target, format!("{top}/{link}")).unwrap();
    }
    let bench = Bench::new(&format!(
        "command = ['/bin/echo', '{{p}}', '--to={{p}}.gz']\nvalues.p = {{ kind = 'path', below = '{top}/alias' }}"
    ));
    for (text, path) in
        [("./in/a b", "in/a b"), ("near/new/a", "in/new/a"), (&format!("{top}/alias/-a"), "-a")]
    {
        assert_eq!(
            bench.run(&call(&[("p", text)])).unwrap(),
            format!("{top}/data/{path} --to={top}/data/{path}.gz\n")
        );
    }
    for text in [
        "",
        "-a",
        "../a",
        "new/../../a",
        "up/a",
        "broken",
        "broken/",
        "x",
        &format!("{top}/data"),
        &format!("{top}/data2/a"),
    ] {
        assert!(bench.run(&call(&[("p", text)])).unwrap_err().contains("refuses the value `p`"), "{text}");
    }
    fs::write(format!("{top}/data/file"), "").unwrap();
    assert!(bench.run(&call(&[("p", "file/a")])).unwrap_err().contains("refuses the value `p`"));
}

#[test]
fn a_link_arrives_as_a_link_if_it_and_its_target_are_in_the_folder() {
    let scratch = Scratch::new().unwrap();
    let top = scratch.path().canonicalize().unwrap().display().to_string();
    fs::create_dir_all(format!("{top}/data/in")).unwrap();
    fs::write(format!("{top}/data/in/run"), "").unwrap();
    for (link, target) in [
        ("alias", "data"),
        ("outer", "data/in/run"),
        ("data/in/latest", "run"),
        ("data/chain", "in/latest"),
        ("data/near", "in"),
        ("data/here", "."),
        ("data/up", ".."),
        ("data/far", "up"),
    ] {
        std::os::unix::fs::symlink(target, format!("{top}/{link}")).unwrap();
    }
    let run = |program: &str, text: &str| {
        let kind = format!("{{ kind = 'path', below = '{top}/alias' }}");
        Bench::new(&format!("command = ['{program}', '{{p}}']\nvalues.p = {kind}")).run(&call(&[("p", text)]))
    };
    for (text, path) in [
        ("chain", "chain"),
        ("near/latest", "in/latest"),
        ("near", "near"),
        ("near/", "near/"),
        ("near/.", "in"),
        ("here", "here"),
        ("here/.", ""),
        (&format!("{top}/alias"), ""),
        (&format!("{top}/alias/chain"), "chain"),
    ] {
        assert_eq!(run("/bin/echo", text), Ok(format!("{top}/data/{path}\n")), "{text}");
    }
    for text in ["up", "up/", "up/.", "far", "up/outer", &format!("{top}/outer")] {
        assert!(run("/bin/rm", text).unwrap_err().contains("refuses the value `p`"), "{text}");
    }
    run("/bin/rm", "in/latest").unwrap();
    let is_there = |name| fs::symlink_metadata(format!("{top}/data/in/{name}")).is_ok();
    assert!(is_there("run") && !is_there("latest"));
}

#[test]
fn texts_and_paths_stand_only_where_they_are_data() {
    for kind in ["kind = 'text'", "kind = 'path', below = '/srv'"] {
        let is_taken = |command: &str| {
            let words: Vec<&str> = command.split(' ').collect();
            Programs::new(&local(
                &format!("[program.a]\ncommand = {words:?}\nvalues.v = {{ {kind} }}"),
                "unused".as_ref(),
            ))
            .is_ok()
        };
        for good in [
            "/a {v}",
            "/a --to={v}",
            "/bin/sh -c x sh {v}",
            "/bin/bash /x.sh -c {v}",
            "/a sh {v}",
            "/bin/python3 -O /x.py {v}",
            "/a --mode parallel {v}",
            "/bin/nice gzip -c {v}",
            "/bin/sed -e x {v}",
            "/bin/python3 -c x {v}",
        ] {
            assert!(is_taken(good), "{good}");
        }
        for bad in [
            "/a",
            "/a x{v}",
            "/a -{v}",
            "/a --{v}",
            "/a {v};x",
            "/a {v}{v}",
            "/a --{w}={v}",
            "/bin/sh -c {v}",
            "/bin/sh -c -- {v}",
            "/bin/sh {v}",
            "/bin/bash -euo pipefail -c {v}",
            "/usr/bin/env A=b bash -lc --x={v}",
            "/a run image sh -c {v}",
            "/bin/ssh host ls {v}",
            "/bin/flock /x -c {v}",
            "/bin/env -S {v}",
            "/bin/env bash {v}",
            "/bin/python3 -W ignore -c {v}",
            "/bin/perl -e x -e {v}",
            "/bin/awk {v}",
            "/bin/python3.12 -c {v}",
        ] {
            assert!(!is_taken(bad), "{bad}");
        }
    }
}

#[test]
fn a_worker_offers_only_what_it_can_start() {
    let scratch = Scratch::new().unwrap();
    let mut text =
        String::from("program.good = { command = ['/bin/echo', '{v}'], values.v.kind = 'text' }\n");
    text += "program.data = { command = ['/bin/echo', '{v}'], values.v = { kind = 'path', below = '/no/such/folder' } }\n";
    text += "program.folder.command = ['/bin']\nprogram.missing.command = ['/no/such/program']\n";
    text += "program.nice.command = ['/usr/bin/nice', '-n', '5', '/usr/bin/timeout', '10s', '/no/such/program']\n";
    text += "program.script.command = ['/usr/bin/env', 'A=1', 'sh', '/no/such/script']\n";
    text += "program.writes.command = ['/usr/bin/nice', '/bin/sh', '-c', 'date >$0', '/no/such/output']\n";
    for (name, line, mode) in [
        ("crlf", "#!/bin/sh\r\n", 0o755),
        ("env", "#!/usr/bin/env no-such\n", 0o755),
        ("mode", "#!/bin/sh\n", 0o644),
    ] {
        let file = scratch.path().join(name);
        fs::write(&file, line).unwrap();
        fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(mode)).unwrap();
        text += &format!("program.{name}.command = [{file:?}]\n");
    }
    let mut parameters = Parameters::default();
    offer(&mut parameters, local(&text, scratch.path())).unwrap();
    let expected = "lacks:crlf lacks:data lacks:env lacks:folder lacks:missing lacks:mode lacks:nice lacks:script \
         program:good program:writes values:good";
    assert_eq!(parameters.worker[0].tags.join(" "), expected);
}

//! Programs that break the rules, and a command that is killed.

use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;
use std::time::Duration;

use crate::Folder;

#[test]
fn a_program_that_breaks_the_rules_is_shown_with_its_line_and_its_last_words() {
    let folder = Folder::new("rules");
    let to = |dest| format!(r#"echo '{{"src":"n0","dest":"{dest}","body":{{}}}}'"#);
    for (script, parts) in [
        ("echo hello", ["something else than one JSON object", "Its line 1: hello"]),
        (&to("n7"), ["has named an unknown node as `dest`", r#""dest":"n7""#]),
        ("exit 3", ["has ended (exit status: 3)", r#""type":"init""#]),
        ("true", ["has not answered `init`", "flush"]),
        ("printf '{'", ["has not answered `init`", "lacks the end of this line: {"]),
        ("head -c 9000000 /dev/zero", ["a line of more than 8 MiB", "a limit"]),
        (
            &format!("{} | {{ read line; yes \"$line\" | head -n 200000; }}", to("n1")),
            ["floods its output", "a limit"],
        ),
        ("while :; do sleep 100 & done", ["has more than 1024 threads", "a limit"]),
    ] {
        let script = format!("echo last words >&2; {script}; cat >/dev/null");
        let ran = folder
            .run_with("maelstrom test -w echo --node-count 2 --time-limit 2 --bin sh -- -c", &[&script]);
        ran.expect(1, &parts).expect(1, &[": n0 ", "  last words\n"]);
    }
}

#[test]
fn a_program_that_cannot_run_is_no_verdict() {
    let folder = Folder::new("missing");
    folder.run("maelstrom test --bin ./nothing").expect(2, &["./nothing cannot be read"]);
    folder.write("text", "");
    folder.run("maelstrom test --bin text").expect(2, &["is not executable"]);
    assert!(!folder.0.join("store").exists());
    folder.write("script", "#!/no/such/interpreter\n");
    std::fs::set_permissions(folder.0.join("script"), std::fs::Permissions::from_mode(0o755)).unwrap();
    folder.run("maelstrom test --bin script").expect(2, &["check the interpreter in its first line"]);
    folder.test("listener -w echo").expect(2, &["the system call `bind`", "--pace real"]);
}

/// The processes whose command lines have this text.
fn processes(marked: &str) -> usize {
    let lines = std::fs::read_dir("/proc")
        .unwrap()
        .flatten()
        .filter_map(|entry| std::fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| line.starts_with(marked.as_bytes())).count()
}

fn wait_until(what: &str, holds: impl Fn() -> bool) {
    let has_held = (0..3000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        holds()
    });
    assert!(has_held, "{what}");
}

#[test]
fn a_killed_test_leaves_no_process_and_no_folder() {
    for pace in ["virtual", "real"] {
        let folder = Folder::new(&format!("killed-{pace}"));
        // The second process would not notice the end of its input.
        std::os::unix::fs::symlink("/bin/sh", folder.0.join("shell")).unwrap();
        let marked = folder.0.display().to_string();
        let script = format!("{marked}/shell -c 'sleep 99999; sleep 1' & {marked}/node echo");
        let line = format!(
            "maelstrom test -w echo --node-count 2 --time-limit 80000 --rate 10 --pace {pace} --bin sh -- -c"
        );
        let mut test =
            folder.command(&line, &[&script]).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        wait_until("the nodes start", || processes(&marked) == 4);
        test.kill().unwrap();
        test.wait().unwrap();
        wait_until("the nodes end", || processes(&marked) == 0);
        wait_until("their folders go", || folder.0.join("tmp").read_dir().unwrap().next().is_none());
    }
}

//! What the program suggests: commands that work as printed, and a release build for long experiments.

use std::process::Command;

use crate::fixture::{Fixture, SMALL};

#[test]
fn a_suggested_command_works_if_another_seedbed_or_none_is_installed() {
    let fixture = Fixture::new("suggested");
    fixture.write("a.toml", format!("{SMALL}\n[[check]]\nmetric = \"elections < 1\"\n"));
    fixture.write("seedbed", "another program");
    for path in [fixture.path(""), fixture.path("nothing")] {
        let output_of = |command: &mut Command| {
            let output = command.current_dir(fixture.path("")).env("PATH", &path).output().unwrap();
            assert_eq!(output.status.code(), Some(1), "{output:?}");
            String::from_utf8(output.stdout).unwrap()
        };
        let results =
            output_of(Command::new(env!("CARGO_BIN_EXE_seedbed")).args(["run", "a.toml", "--quick"]));
        let suggested = results.lines().find(|line| line.contains(" replay ")).expect("a suggested command");
        let replayed = output_of(Command::new("/bin/sh").args(["-c", suggested]));
        assert!(replayed.contains("elections < 1"), "{replayed}");
    }
}

#[cfg(debug_assertions)]
#[test]
fn a_debug_build_recommends_release_for_a_long_experiment() {
    use std::io::{BufRead, BufReader};
    use std::process::Stdio;

    let fixture = Fixture::new("long-experiment");
    fixture.write("a.toml", SMALL);
    // Both take hours, and the test waits only for the note.
    for arguments in
        ["run a.toml --jobs 1 --seeds 30000 --set run.duration=1h", "hunt a.toml --jobs 1 --for 3h"]
    {
        let mut command = fixture.command(arguments.split(' '));
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let stderr = BufReader::new(child.stderr.take().unwrap());
        let (sender, receiver) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            sender.send(stderr.lines().map_while(Result::ok).any(|line| line.contains("`--release`")))
        });
        let has_note = receiver.recv_timeout(std::time::Duration::from_secs(120));
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(has_note, Ok(true), "{arguments}");
    }
}

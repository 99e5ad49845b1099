//! The log of system calls, and the calls whose model is subtle: the vDSO, terminals, clocks, restarts, and long work.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::process::Command;
use std::sync::LazyLock;

use crate::{Folder, Ran, SEEDBED};

const REPLAY: &str = "replay script.toml --seed 0 --log -";
const PRELUDE: &str = "import ctypes, errno, os, signal, struct, sys, threading, time
libc = ctypes.CDLL(None, use_errno=True)
";

/// The interpreter itself. `python3` may be a script of a version manager, which takes a second to start under the tracer.
static PYTHON: LazyLock<String> = LazyLock::new(|| {
    Ran::of(Command::new("python3").args(["-c", "import sys; print(sys.executable, end='')"])).text
});

/// A folder with a scenario whose only node runs this Python code as a script.
fn script(name: &str, code: &str, rest: &str) -> Folder {
    let folder = Folder::new(name);
    folder.write("script.py", &format!("{PRELUDE}{code}"));
    let head =
        "protocol = 'servers'\nstrict = true\ncluster.nodes = 1\nrun.duration = '100s'\nparams.script = true";
    folder.write("script.toml", &format!("{head}\nparams.run = '\"{}\" -S script.py'\n{rest}", *PYTHON));
    folder
}

#[track_caller]
fn expect_pass(ran: &Ran) {
    assert!(!ran.expect(0, &["\u{2713} scripts-pass"]).text.contains("warning"), "{}", ran.text);
}

fn syscalls(ran: &Ran) -> Vec<&str> {
    ran.text.lines().filter(|line| line.split_whitespace().nth(2) == Some("syscall")).collect()
}

/// It names files, threads and memory by their real numbers.
const REVEALING: &str = r#"
file = os.open(b"odd\x1b\n\xff", os.O_CREAT | os.O_WRONLY)
os.write(file, b"abc")
os.path.exists(os.path.realpath("x" * 250))
def in_thread():
    libc.pthread_self.restype = ctypes.c_void_p
    time.sleep(0.25)
    libc.pthread_setname_np(main, b"name")
    libc.pthread_kill(main, signal.SIGURG)
main = ctypes.c_void_p(threading.get_ident())
thread = threading.Thread(target=in_thread)
thread.start()
thread.join()
os.write(os.pipe()[1], b"x")
libc.shmat(libc.shmget(0, 4096, 0o600), None, 0)
libc.read(99, None, 1)
"#;

#[test]
fn the_log_of_a_server_repeats_and_leaves_its_digest() {
    let folder = script("log-of-server", &format!("{REVEALING}os.fsync(file)"), "");
    let logged = folder.run("replay script.toml --seed 0 --syscalls");
    let file = r"(3</node/odd\x1b\n\xff>";
    logged.expect(
        0,
        &[
            r#"openat("odd\x1b\n\xff") = 3"#,
            &format!("write{file}, 3) "),
            &format!("fsync{file}) waits\n"),
            &format!("fsync{file}) resumes: = 0\n"),
            &format!("{}\") = -1 ENOENT", "x".repeat(250)),
            "clock_nanosleep() waits at most 0.2",
            "<pipe>, 1) = 1",
            "shmat() = an address",
            "read(99, 1) = -1 EBADF",
            "passed to Linux",
        ],
    );
    assert_eq!(syscalls(&logged), syscalls(&folder.run("replay script.toml --seed 0 --syscalls")));
    let plain = folder.run(REPLAY);
    assert!(syscalls(&plain).is_empty());
    assert_eq!(plain.word_after("digest"), logged.word_after("digest"));
}

#[test]
fn the_log_of_a_program_repeats_and_leaves_its_digest() {
    let folder = Folder::new("log-of-program");
    let code = format!("{PRELUDE}{REVEALING}");
    folder.write("node.py", include_str!("node.py"));
    let test = "maelstrom test -w echo --node-count 1 --time-limit 1 --no-repeat --bin";
    folder.run_with(test, &[&PYTHON, "node.py", &code]).expect(0, &[]);
    let replay = |options: &str| folder.run(&format!("replay store/latest/echo.toml --seed 0{options}"));
    let logged = replay(" --syscalls");
    logged.expect(0, &["read(0<pipe>", "/comm\")", "signal 23) = 0"]);
    assert_eq!(syscalls(&logged), syscalls(&replay(" --syscalls")));
    assert_eq!(replay("").word_after("digest"), logged.word_after("digest"));
    assert!(!logged.text.contains("nothing to show"));
    replay(" --syscalls --log log --set params.pace=real").expect(0, &["--syscalls has nothing to show"]);
}

#[test]
fn the_vdso_has_all_functions_of_linux() {
    let code = r#"
vdso = ctypes.CDLL("linux-vdso.so.1")
libc.dlvsym.restype = ctypes.c_void_p
def function(name, result=ctypes.c_int):
    address = libc.dlvsym(ctypes.c_void_p(vdso._handle), name.encode(), b"LINUX_2.6")
    assert address, name
    return ctypes.CFUNCTYPE(result, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_void_p)(address)
for prefix in "__vdso_", "":
    words, now = (ctypes.c_long * 2)(), time.time()
    assert function(prefix + "clock_gettime")(0, words, None) == 0 and abs(words[0] + words[1] / 1e9 - now) < 0.01
    assert function(prefix + "gettimeofday")(words, None, None) == 0 and abs(words[0] + words[1] / 1e6 - now) < 0.01
    seconds, words[0] = function(prefix + "time", ctypes.c_long), 0
    assert seconds(words, None, None) == words[0] == seconds(None, None, None) == int(now)
    assert function(prefix + "clock_getres")(1, words, None) == 0 and list(words) == [0, 1]
    assert function(prefix + "clock_getres")(99, words, None) == -errno.EINVAL
    core, node = (ctypes.c_int * 2)(7, 7), (ctypes.c_int * 2)(7, 7)
    assert function(prefix + "getcpu")(core, node, None) == 0 and list(core) == list(node) == [0, 7]
    assert function(prefix + "getcpu")(None, None, None) == 0
# A loop that waits for the next second gets there.
while libc.time(None) == int(now): pass
"#;
    expect_pass(&script("vdso", code, "").run(REPLAY));
}

#[test]
fn standard_output_is_a_terminal_for_each_struct_of_settings() {
    let code = r#"
import fcntl
for get, put, size in (0x5405, 0x5406, 18), (0x5401, 0x5402, 36), (0x802C542A, 0x402C542B, 44):
    settings = fcntl.ioctl(1, get, b"x" * 64)
    assert settings.count(b"x") == 64 - size
    for when in range(3):
        fcntl.ioctl(1, put + when, settings)
"#;
    expect_pass(&script("terminal", code, "").run(REPLAY));
}

/// Each wait is for 10 s, and the wall clock jumps after 2 s. It prints after how many seconds of the steady clock each has ended.
const WAITS: &str = r#"
WALL, STEADY, ABSOLUTE, CANCEL_ON_SET = 0, 1, 1, 2
began = time.monotonic()
def at(clock, flags): return struct.pack("qq", *divmod((time.clock_gettime_ns(clock) if flags else 0) + 10**10, 10**9))
def sleep(clock, flags): libc.clock_nanosleep(clock, flags, at(clock, flags), None)
def futex(clock, flags): libc.sem_clockwait(ctypes.create_string_buffer(32), clock, at(clock, flags))
def timerfd(clock, flags):
    file = libc.timerfd_create(clock, 0)
    libc.timerfd_settime(file, flags, bytes(16) + at(clock, flags), None)
    return libc.read(file, ctypes.create_string_buffer(8), 8) < 0 and errno.errorcode[ctypes.get_errno()]
def timer(clock, flags):
    number, timer = signal.SIGRTMIN + 2 * clock + flags, ctypes.c_void_p()
    libc.timer_create(clock, struct.pack("qii48x", 0, number, 0), ctypes.byref(timer))
    libc.timer_settime(timer, flags, bytes(16) + at(clock, flags), None)
    signal.sigwait([number])
signal.pthread_sigmask(signal.SIG_BLOCK, range(signal.SIGRTMIN, signal.SIGRTMIN + 4))
def measure(wait, clock, flags):
    error = wait(clock, flags)
    print(f"{wait.__name__} {clock} {flags}: {error or 'ends'} after {time.monotonic() - began:.0f} s")
cases = [(wait, clock, ABSOLUTE) for wait in (sleep, futex, timerfd, timer) for clock in (WALL, STEADY)]
cases += [(wait, WALL, 0) for wait in (sleep, timerfd, timer)] + [(timerfd, WALL, ABSOLUTE | CANCEL_ON_SET)]
for case in cases:
    threading.Thread(target=measure, args=case).start()
"#;

#[test]
fn only_absolute_deadlines_on_the_wall_clock_follow_its_jumps() {
    for (jump, seconds) in [("by = '20s', back = true", 30), ("by = '3s'", 7), ("by = '5000s'", 2)] {
        let fault = format!("fault = [{{ kind = 'clock-jump', target = 0, at = '2s', {jump} }}]");
        let ran = script("jumps", WAITS, &fault).run(REPLAY);
        for wait in ["sleep", "futex", "timerfd", "timer"] {
            ran.expect(
                0,
                &[&format!("{wait} 0 1: ends after {seconds} s"), &format!("{wait} 1 1: ends after 10 s")],
            );
        }
        for wait in ["sleep", "timerfd", "timer"] {
            ran.expect(0, &[&format!("{wait} 0 0: ends after 10 s")]);
        }
        ran.expect(0, &["timerfd 0 3: ECANCELED after 2 s"]);
    }
}

#[test]
fn a_program_inherits_nothing_from_the_shell() {
    let code = r#"
import resource
ignored = [number for number in signal.valid_signals() if signal.getsignal(number) == signal.SIG_IGN]
print("ignored", sorted(set(map(int, ignored)) - {signal.SIGPIPE, signal.SIGXFSZ}))
print("blocked", sorted(signal.pthread_sigmask(signal.SIG_BLOCK, [])))
print("umask", oct(os.umask(0)), "descriptor", os.open(".", 0))
print("modes", *(oct(os.stat(path).st_mode)[-3:] for path in ("/node", "given", "/etc/hosts", "/proc/self/stat", "given/text")))
print("limits", *(resource.getrlimit(it)[0] for it in (resource.RLIMIT_STACK, resource.RLIMIT_CORE, resource.RLIMIT_NOFILE)))
"#;
    let odd_shell = r#"
import os, resource, signal, sys
for number in signal.SIGINT, signal.SIGHUP, signal.SIGTERM, signal.SIGRTMAX:
    signal.signal(number, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGALRM])
os.umask(0o077)
os.set_inheritable(os.open(".", 0), True)
for limit, value in (resource.RLIMIT_STACK, 4 << 20), (resource.RLIMIT_NOFILE, 200):
    resource.setrlimit(limit, (value, resource.getrlimit(limit)[1]))
os.execv(sys.argv[1], sys.argv[1:])
"#;
    let folder = script("inherits", code, "params.files = { 'given/text' = 'x' }");
    let mut command = Command::new(&*PYTHON);
    command.args(["-c", odd_shell, SEEDBED]).args(REPLAY.split(' '));
    let odd = Ran::of(command.current_dir(&folder.0).env("TMPDIR", folder.0.join("tmp")));
    odd.expect(
        0,
        &[
            "ignored []",
            "blocked []",
            "umask 0o22 descriptor 3",
            "modes 755 755 644 644 644",
            "limits 8388608 0 ",
        ],
    );
    assert_eq!(odd.text, folder.run(REPLAY).text);
}

#[test]
fn a_wait_at_a_futex_begins_again_as_on_linux() {
    let code = r#"
signal.signal(signal.SIGALRM, lambda *_: None)
for restarts, has_timeout, expected in (True, False, 0), (False, False, -1), (True, True, -1):
    semaphore = ctypes.create_string_buffer(32)
    signal.siginterrupt(signal.SIGALRM, not restarts)
    poster = threading.Timer(2, libc.sem_post, [semaphore])
    poster.start()
    signal.alarm(1)
    deadline = struct.pack("qq", int(time.time()) + 9, 0)
    assert (libc.sem_timedwait(semaphore, deadline) if has_timeout else libc.sem_wait(semaphore)) == expected
    poster.join()
"#;
    expect_pass(&script("restarts", code, "").run(REPLAY));
}

#[test]
fn long_work_takes_next_to_no_time_and_only_polling_is_slowed_down() {
    let work = r#"
began, file = time.monotonic(), os.open("log", os.O_RDWR | os.O_CREAT)
for _ in range(31_000): os.write(file, b"x")
os.lseek(file, 0, 0)
while os.read(file, 1): pass
for number in range(31_000): os.access(f"/usr/{number}", os.R_OK)
assert time.monotonic() - began < 0.1
"#;
    expect_pass(&script("works", work, "").run("replay script.toml --seed 0"));
    let polling = r#"
threading.Timer(1, os.mkdir, ["ready"]).start()
file = os.open("log", os.O_RDONLY | os.O_CREAT)
while not os.read(file, 1) and not os.path.exists("ready"): pass
"#;
    script("polls", polling, "")
        .run("replay script.toml --seed 0")
        .expect(0, &["\u{2713} scripts-pass", "polls without ever waiting"]);
}

#[test]
fn a_program_can_forbid_core_dumps_without_privileges() {
    let code = r#"
GET, SET = 3, 4
assert libc.prctl(GET) == 1 and libc.prctl(SET, ctypes.c_long(2)) == -1
assert libc.prctl(SET, ctypes.c_long(0)) == 0 and libc.prctl(GET) == 0
if os.fork() == 0:
    assert libc.prctl(GET) == 0
    os.execv(sys.executable, [sys.executable, "-Sc", "import ctypes; print('after exec', ctypes.CDLL(None).prctl(3))"])
assert os.wait()[1] == 0
"#;
    let folder = script("dumps", code, "");
    let mut command = folder.command(REPLAY, &[]);
    // Root can trace a process that is not dumpable. Another user may reach neither our build nor our Python.
    if folder.0.metadata().unwrap().uid() == 0 {
        const NOBODY: u32 = 65534;
        std::fs::set_permissions(folder.0.join("tmp"), PermissionsExt::from_mode(0o777)).unwrap();
        let copy = folder.0.join("seedbed");
        assert!(Command::new("cp").arg(SEEDBED).arg(&copy).status().unwrap().success());
        command = Command::new(copy);
        command.args(REPLAY.split(' ')).args(["--set", "params.run=python3 -S script.py"]);
        command.current_dir(&folder.0).env("TMPDIR", folder.0.join("tmp"));
        std::os::unix::process::CommandExt::uid(&mut command, NOBODY)
            .env("PATH", "/usr/local/bin:/usr/bin:/bin");
    }
    expect_pass(Ran::of(&mut command).expect(0, &["after exec 1"]));
}

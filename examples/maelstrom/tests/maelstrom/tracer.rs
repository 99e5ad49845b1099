//! What a program can do under the tracer, and what it cannot reach.

use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::net::UnixDatagram;
use std::process::Command;

use crate::{Folder, Ran, SEEDBED};

const ECHO: &str = "-w echo --node-count 1 --time-limit 3 --no-repeat";

#[test]
fn no_datagram_reaches_a_real_socket() {
    let folder = Folder::new("datagrams");
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    let path = folder.0.join("socket");
    let unix = UnixDatagram::bind(&path).unwrap();
    let port = udp.local_addr().unwrap().port();
    let code = format!(
        r#"
import contextlib, os
from socket import *
udp = socket(AF_INET, SOCK_DGRAM)
assert udp.sendto(b"one", ("127.0.0.1", {port})) == 3
assert udp.sendmsg([b"one", b"two"], [], 0, ("127.0.0.1", {port})) == 6
os.symlink({path:?}, "link")
for name in {path:?}, "link":
    with contextlib.suppress(ConnectionRefusedError):
        socket(AF_UNIX, SOCK_DGRAM).sendto(b"one", name)
# Its own socket does get one.
_, own_port = udp.getsockname()
socket(AF_INET, SOCK_DGRAM).sendto(b"own", ("127.0.0.1", own_port))
assert udp.recv(9) == b"own"
"#
    );
    folder.python(ECHO, &code).expect(0, &[&format!("sends UDP to 127.0.0.1:{port}")]);
    udp.set_nonblocking(true).unwrap();
    unix.set_nonblocking(true).unwrap();
    assert_eq!(udp.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(unix.recv(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_send_opens_no_connection() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let code = format!("from socket import *; socket().sendto(b'one', MSG_FASTOPEN, ('127.0.0.1', {port}))");
    Folder::new("fast-open").python(ECHO, &code).expect(2, &["`sendto` for a network"]);
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn processes_share_semaphores_and_unix_sockets() {
    let code = r#"
import ctypes, mmap, os, time
from socket import *
libc = ctypes.CDLL(None)
semaphore = (ctypes.c_char * 64).from_buffer(mmap.mmap(-1, 64))
libc.sem_init(semaphore, 1, 0)
server = socket(AF_UNIX)
server.bind("server")
server.listen()
if os.fork() == 0:
    time.sleep(0.1)
    libc.sem_post(semaphore)
    time.sleep(0.1)
    socket(AF_UNIX).connect("server")
    time.sleep(100)
libc.sem_wait(semaphore)
server.accept()
"#;
    Folder::new("processes").python(ECHO, code).expect(0, &[]);
}

#[test]
fn vectors_are_read_and_written_at_the_current_position() {
    let code = r#"
import os
os.pwritev(2, [b"one", b"two"], -1)
buffer = bytearray(4096)
lines = iter(lambda: buffer[: os.preadv(0, [buffer], -1)], b"")
"#;
    let folder = Folder::new("vectors");
    folder.python(ECHO, code).expect(0, &[]);
    assert_eq!(folder.read("store/latest/node-logs/n0.log"), "onetwo");
}

/// Runs a test of `echo` as the arguments of a script.
fn behind(folder: &Folder, interpreter: &str, script: &str) -> Ran {
    let line = "maelstrom test -w echo --node-count 20 --time-limit 1 --no-repeat --bin ./node echo";
    let mut command = Command::new(interpreter);
    command.args(["-c", script, SEEDBED]).args(line.split(' '));
    Ran::of(command.current_dir(&folder.0).env("TMPDIR", folder.0.join("tmp")))
}

#[test]
fn only_the_hard_limit_on_open_files_counts() {
    let folder = Folder::new("files");
    behind(&folder, "sh", r#"ulimit -Sn 20; exec "$0" "$@""#).expect(0, &[]);
    behind(&folder, "sh", r#"ulimit -n 64; exec "$0" "$@""#).expect(2, &["`ulimit -n`"]);
}

#[test]
fn a_call_that_a_container_refuses_is_named_with_the_option() {
    let folder = Folder::new("container");
    for (name, number) in [("`personality`", 135), ("`pidfd_getfd`", 438)] {
        let script = format!(
            r#"
import ctypes, os, struct, sys
# A filter of seccomp: load the number of the call, compare it, and return EPERM or allow it.
rules = struct.pack("HBBI" * 4, 0x20, 0, 0, 0, 0x15, 0, 1, {number}, 6, 0, 0, 0x50001, 6, 0, 0, 0x7FFF0000)
rules = ctypes.create_string_buffer(rules)
NO_NEW_PRIVS, SET_SECCOMP, FILTER = 38, 22, 2
prctl = ctypes.CDLL(None).prctl
prctl(NO_NEW_PRIVS, 1, 0, 0, 0)
prctl(SET_SECCOMP, FILTER, struct.pack("HP", 4, ctypes.addressof(rules)), 0, 0)
os.execv(sys.argv[1], sys.argv[1:])
"#
        );
        behind(&folder, "python3", &script)
            .expect(2, &[name, "kernel.yama.ptrace_scope", "--security-opt seccomp=unconfined"]);
    }
}

#[test]
fn a_program_that_is_blocked_in_the_kernel_hangs() {
    Folder::new("blocked")
        .python(ECHO, "import os; os.mkfifo('pipe'); open('pipe')")
        .expect(1, &["\u{2717} no-hang", "has been blocked"]);
}

#[test]
fn no_two_programs_start_in_the_same_millisecond() {
    let code = r#"
import random, time
dice = random.Random(time.time_ns() // 1_000_000)
handle = lambda body: {"id": dice.getrandbits(60)}
"#;
    let folder = Folder::new("starts");
    folder.python("-w unique-ids --node-count 3 --time-limit 3 --no-repeat", code).expect(0, &[]);
    folder
        .run("replay store/latest/unique-ids.toml --seed 0 --set params.start_gap=0s")
        .expect(1, &["returned twice"]);
}

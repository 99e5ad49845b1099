//! The protocol `servers`: roles, clients, sockets, files, and who is blamed for a failure.

use std::io::ErrorKind;
use std::net::{TcpListener, UdpSocket};

use crate::{Folder, Ran};

const HEAD: &str = "protocol = \"servers\"\nnetwork.latency = \"1ms\"\ndisk.sync = \"5ms\"\n";
const THREE_SECONDS: &str = "run = { duration = \"3s\", seeds = 1 }\n";

impl Folder {
    /// Writes a scenario whose nodes run this Python code, and replays it with its log.
    fn servers(&self, nodes: u32, code: &str, rest: &str) -> Ran {
        self.write("node.py", &format!("import errno, os, socket, sys, time\nme = int(sys.argv[1])\n{code}"));
        let run = if rest.starts_with("run") { "" } else { THREE_SECONDS };
        let program = "params.run = \"python3 -S node.py {index}\"";
        self.write("it.toml", &format!("{HEAD}{run}cluster.nodes = {nodes}\n{program}\n{rest}"));
        self.run("replay it.toml --seed 0 --log -")
    }
}

fn crash(target: &str, disk: &str) -> String {
    format!(
        "[[fault]]\nkind = \"crash\"\ntarget = {target}\ndisk = \"{disk}\"\nat = \"1s\"\nlasts = \"1s\"\n"
    )
}

#[test]
fn no_program_reaches_a_real_socket() {
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    let (tcp_port, udp_port) = (tcp.local_addr().unwrap().port(), udp.local_addr().unwrap().port());
    let code = format!(
        "socket.socket(type=socket.SOCK_DGRAM).sendto(b'out', ('127.0.0.1', {udp_port}))
print('connect', errno.errorcode[socket.socket().connect_ex(('127.0.0.1', {tcp_port}))])
socket.create_server(('127.0.0.1', {tcp_port}))
print('the port is free')"
    );
    Folder::new("no-real-socket")
        .servers(1, &code, "")
        .expect(0, &["connect ECONNREFUSED", "the port is free"]);
    tcp.set_nonblocking(true).unwrap();
    udp.set_nonblocking(true).unwrap();
    assert_eq!(tcp.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(udp.recv(&mut [0; 8]).unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_killed_process_refuses_connections_and_a_machine_without_power_is_silent() {
    let code = "
if me == 0:
    listener = socket.create_server(('127.0.0.1', 7000))
    held = listener.accept()
    time.sleep(100)
time.sleep(0.5)
old = socket.create_connection(('localhost', 7000), timeout=0.1)
time.sleep(0.7)
for name, call in ('old', lambda: old.recv(1)), ('new', lambda: socket.create_connection(('localhost', 7000), timeout=0.1)):
    try:
        print(name, 'gives', call())
    except OSError as error:
        print(name, 'gives', type(error).__name__)";
    let folder = Folder::new("silence");
    folder
        .servers(2, code, &crash("0", "nothing"))
        .expect(0, &["old gives b''", "new gives ConnectionRefusedError"]);
    folder
        .servers(2, code, &crash("0", "unsynced"))
        .expect(0, &["old gives TimeoutError", "new gives TimeoutError"]);
}

#[test]
fn the_machine_of_a_killed_process_sends_the_end_of_a_stream_again() {
    let code = "
if me == 0:
    held = socket.create_server(('', 7000)).accept()
    time.sleep(100)
time.sleep(0.5)
print('reads', socket.create_connection(('n0', 7000)).recv(1))";
    let faults = r#"fault = [
    { kind = "partition", sides = [0], at = "1s", lasts = "1s" },
    { kind = "crash", target = 0, disk = "nothing", at = "1900ms" },
]"#;
    Folder::new("again").servers(2, code, faults).expect(0, &["reads b''"]);
}

#[test]
fn a_stream_arrives_whole_through_loss_and_a_partition() {
    let code = "
data = bytes(range(251)) * 4000
if me == 0:
    got = socket.create_server(('', 7000)).accept()[0].makefile('rb').read()
    sys.exit(got != data)
time.sleep(0.1)
socket.create_connection(('store', 7000)).sendall(data)";
    let rest = "run = { duration = \"60s\", seeds = 1 }\nnetwork.loss = 0.1\nparams.script = true\ncluster.names = [\"store\", \"b\"]
[[fault]]\nkind = \"partition\"\nsides = [0]\nat = \"120ms\"\nlasts = \"2s\"";
    Folder::new("stream").servers(2, code, rest).expect(0, &["✓ scripts-pass", " again"]);
}

#[test]
fn only_a_power_failure_loses_writes_and_only_those_without_a_sync() {
    let code = "
import ctypes, mmap
libc = ctypes.CDLL(None)
names = 'fsync fdatasync o_sync o_dsync rwf_sync rwf_dsync sync syncfs msync renamed range ms_async none'.split()
if os.path.exists('none'):
    print('kept:', *(name for name in names if open(name, 'rb').read() == b'data'), '.')
    time.sleep(100)
def write(name, flags=0):
    file = os.open(name, os.O_RDWR | os.O_CREAT | flags)
    os.write(file, b'....' if name.startswith(('ms', 'rwf')) else b'data')
    return file
for name in ('sync', 'syncfs') if LAST == 'syncfs' else ('syncfs', 'sync'):
    file = write(name)
    os.sync() if name == 'sync' else libc.syncfs(file)
os.pwritev(write('rwf_sync'), [b'data'], 0, os.RWF_SYNC)
os.pwritev(write('rwf_dsync'), [b'data'], 0, os.RWF_DSYNC)
WAIT_AND_WRITE_AND_WAIT, MS_ASYNC = 7, 1
assert libc.sync_file_range(write('range'), 0, 0, WAIT_AND_WRITE_AND_WAIT) == 0
lazy = mmap.mmap(write('ms_async'), 4)
lazy[:] = b'data'
assert libc.msync(ctypes.byref(ctypes.c_char.from_buffer(lazy)), 4, MS_ASYNC) == 0
os.fsync(write('fsync'))
os.fdatasync(write('fdatasync'))
write('o_sync', os.O_SYNC)
write('o_dsync', os.O_DSYNC)
mapped = mmap.mmap(write('msync'), 4)
mapped[:] = b'data'
mapped.flush()
os.fsync(write('temporary'))
os.rename('temporary', 'renamed')
write('none')
os.fsync(os.open('.', os.O_RDONLY))
time.sleep(100)";
    let folder = Folder::new("files");
    let synced = "kept: fsync fdatasync o_sync o_dsync rwf_sync rwf_dsync sync syncfs msync renamed";
    // Each of the two calls that sync all files would hide a failure of an earlier one.
    let [code, other] = ["sync", "syncfs"].map(|last| format!("LAST = '{last}'{code}"));
    for code in [&code, &other] {
        folder.servers(1, code, &crash("0", "unsynced")).expect(0, &[&format!("{synced} .")]);
    }
    folder.servers(1, &code, &crash("0", "nothing")).expect(0, &[&format!("{synced} range ms_async none .")]);
    assert!(!folder.servers(1, &code, &crash("0", "everything")).expect(0, &[]).text.contains("kept:"));
}

#[test]
fn each_node_has_its_own_files_and_input() {
    let folder = Folder::new("layout");
    folder.write("peers.txt", "copied");
    let code = "
open('peers.txt', 'a').write(str(me))
open('/data/new', 'x'), open('/tmp/new', 'x')
print('has', open('peers.txt').read(), open('/data/a/id').read(), input(), os.environ['PORT'], socket.gethostbyname('n1'))";
    let rest = r#"params.copy = ["peers.txt"]
params.folders = ["/data"]
params.files = { "/data/a/id" = "{1+index}" }
params.input = "{name}"
params.env = ["PORT={8000+index}"]
params.address = "127.9.0.{5+index}"
"#;
    folder
        .servers(2, code, rest)
        .expect(0, &["has copied0 1 n0 8000 127.9.0.6", "has copied1 2 n1 8001 127.9.0.6"]);
    assert_eq!(folder.read("peers.txt"), "copied");
}

#[test]
fn a_program_is_not_blamed_for_what_the_model_refuses() {
    let folder = Folder::new("blame");
    let write = "open(os.path.dirname(__file__) + '/outside', 'w')";
    folder.servers(1, write, "").expect(2, &["after Seedbed refused it a write to", "`folders`"]);
    let tolerant = format!("try:\n    {write}\nexcept OSError:\n    time.sleep(9)");
    folder.servers(1, &tolerant, "").expect(0, &["Seedbed refuses a program a write to"]);
    assert!(!folder.0.join("outside").exists());
    folder
        .servers(1, "socket.create_connection(('127.9.9.9', 80))", "")
        .expect(2, &["127.9.9.9, which is not that of a node"]);
    let in_thread = "import threading\nthreading.Thread(target=lambda: socket.socket(socket.AF_INET6)).start()\ntime.sleep(9)";
    folder.servers(1, in_thread, "params.never = [\"Traceback\"]").expect(2, &["IPv6"]);
    folder.servers(1, "socket.socket(socket.AF_INET6)", "").expect(2, &["IPv6"]);
    folder.servers(1, "print('boom'); sys.exit(3)", "").expect(1, &["no-panic", "exit status: 3", "boom"]);
    let restarted = folder.servers(1, "print('boom'); sys.exit(3)", "params.restart = \"1s\"");
    assert_eq!(restarted.expect(0, &["`restart` starts it again"]).text.matches("boom").count(), 3);
}

#[test]
fn patterns_give_roles_and_one_that_never_matches_judges_nothing() {
    let folder = Folder::new("roles");
    // Node 0 leads in term 1, and node 1 takes over in the term of the first argument.
    let code = |term: u32| {
        format!(
            "print('\\x1b[1mleads\\x1b[0m term 1' if me == 0 and not os.path.exists('was') else 'follows')
open('was', 'w')
os.sync()
time.sleep(1.5)
if me == 1: print('leads term {term}')
time.sleep(100)"
        )
    };
    let rest = |leader: &str, follower: &str| {
        let roles =
            format!("params.roles = {{ leader = \"{leader} term {{term}}\", follower = \"{follower}\" }}");
        let crash = crash("\"leader\"", "unsynced");
        format!(
            "run = {{ duration = \"3s\", heal = \"1s\", seeds = 1 }}\n{roles}\n{crash}[[check]]\neventually = \"one-leader\""
        )
    };
    folder
        .servers(3, &code(2), &rest("leads", "follows"))
        .expect(0, &["✓ eventually one-leader", "✓ one-leader-per-term"]);
    folder.run("run it.toml --out out").expect(0, &["failover"]);
    assert!(folder.read("out/charts/timeline.svg").contains("follower"));
    folder.servers(3, &code(1), &rest("leads", "follows")).expect(1, &["✗ one-leader-per-term"]);
    folder.run("run it.toml --no-report").expect(1, &["one-leader-per-term"]);
    let misspelt = folder.servers(3, &code(1), &rest("laeds", "follows"));
    misspelt.expect(0, &["not judged", "no pattern of the role `leader` has matched"]);
    assert!(!misspelt.text.contains('✓'), "{}", misspelt.text);
    folder
        .servers(3, &code(2), &rest("leads", "folows"))
        .expect(0, &["no pattern of the role `follower` has matched"]);
    let mixed =
        folder.servers(1, "print('follows', file=sys.stderr); print('leads term 1'); time.sleep(9)", "");
    assert!(mixed.text.find("follows").unwrap() < mixed.text.find("leads").unwrap(), "{}", mixed.text);
    let never = "params.never = [\"Trace*ck\"]\n[[check]]\nmetric = \"crashes == 0\"";
    folder.servers(1, "print('Traceback', end=''); time.sleep(9)", never).expect(1, &["✗ never-printed"]);
}

#[test]
fn a_script_passes_fails_or_is_not_judged() {
    let folder = Folder::new("scripts");
    let script = "params.script = true";
    let with_helper = "if os.fork() == 0:\n    time.sleep(1)\n    sys.exit(1)";
    folder.servers(1, with_helper, script).expect(0, &["✓ scripts-pass"]);
    folder.servers(1, "sys.exit(2)", &format!("{script}\nparams.restart = \"1s\"")).expect(1, &["no-panic"]);
    folder.servers(1, "time.sleep(1)", script).expect(0, &["✓ scripts-pass"]);
    folder
        .servers(1, "assert False, 'stale'", script)
        .expect(1, &["✗ scripts-pass", "AssertionError: stale"]);
    folder.servers(1, "time.sleep(100)", script).expect(0, &["the script of n0 has not ended"]);
}

#[test]
fn the_module_for_clients_serves_the_workloads() {
    let folder = Folder::new("clients");
    let workloads = [
        ("echo", "echo=lambda text: text"),
        ("unique-ids", "generate=itertools.count().__next__"),
        ("broadcast", "broadcast=items.append, read=lambda: items"),
        ("g-set", "add=items.append, read=lambda: set(items)"),
        ("pn-counter", "add=items.append, read=lambda: sum(items)"),
    ];
    let client = |handlers: &str| {
        format!("import itertools, seedbed_client\nitems = []\nseedbed_client.serve({handlers})")
    };
    for (workload, handlers) in workloads {
        let rest = format!(
            "run = {{ duration = \"2s\", heal = \"15s\", seeds = 1 }}\nmaelstrom.workload = \"{workload}\""
        );
        let ran = folder.servers(1, &client(handlers), &rest);
        assert!(!ran.expect(0, &["✓ served"]).text.contains("not judged"), "{}", ran.text);
    }
    let only_writes = client("write=lambda key, value: None");
    folder
        .servers(1, &only_writes, "maelstrom.workload = \"lin-kv\"")
        .expect(0, &["no request has read anything"]);
    let echo = "maelstrom.workload = \"echo\"";
    folder.servers(1, &client("echo=lambda text: 'other'"), echo).expect(1, &["✗ echo"]);
    folder
        .servers(1, &client("echo=lambda text: 1 / 0"), echo)
        .expect(1, &["no request has succeeded", "ZeroDivisionError"]);
    let not_awaited = format!("async def echo(text): pass\n{}", client("echo=echo"));
    folder.servers(1, &not_awaited, echo).expect(1, &["has returned before its request has ended"]);
    folder.servers(1, "time.sleep(100)", echo).expect(2, &["has not answered `init`"]);
}

#[test]
fn what_would_not_be_tested_is_refused() {
    let folder = Folder::new("refused");
    for (nodes, rest, why) in [
        (33, "", "more than 32 nodes"),
        (1, "[[fault]]\nkind = \"disk-rot\"\ntarget = 0\nat = \"1s\"", "no model of this fault"),
        (2, "params.address = \"127.9.0.1\"", "two nodes have the address"),
        (1, "params.files = { \"../x\" = \"\" }", "not within the node's folders"),
        (1, "params.copy = [\"missing\"]", "cannot be read"),
        (1, "params.roles = { Leader = \"x\" }", "cannot be the name of a role"),
    ] {
        folder.servers(nodes, "", rest).expect(2, &[why]);
    }
}

#[test]
fn a_hunt_varies_how_a_stream_is_cut_and_the_order_of_threads() {
    let folder = Folder::new("varied");
    let one_read = "
if me == 0:
    peer = socket.create_server(('', 7000)).accept()[0]
    sys.exit(any(peer.recv(100) != b'a whole message' for _ in range(20)))
peer = socket.create_connection(('n0', 7000))
for _ in range(20):
    time.sleep(0.05)
    peer.sendall(b'a whole message')";
    let lost_update = "
import threading
count = 0
def add():
    global count
    for _ in range(20):
        seen = count
        os.write(1, b'')
        count = seen + 1
threads = [threading.Thread(target=add) for _ in range(2)]
[thread.start() for thread in threads], [thread.join() for thread in threads]
sys.exit(count != 40)";
    let rest = "params.script = true\nhunt.faults = []";
    for (nodes, code, key) in [(2, one_read, "cut_reads = true"), (1, lost_update, "shuffle_threads = true")]
    {
        folder.servers(nodes, code, rest).expect(0, &["✓ scripts-pass"]);
        folder.run("hunt it.toml --runs 40 --first --no-shrink").expect(1, &["scripts-pass"]);
        assert!(folder.read("found/it-scripts-pass.toml").contains(key));
        folder.run("replay found/it-scripts-pass.toml --seed 0").expect(1, &["scripts-pass"]);
        std::fs::remove_dir_all(folder.0.join("found")).unwrap();
    }
}

/// Its first life leaves a file, on which each later one fails.
const FAILS_AT_RESTART: &str = "
def try_ipv6():
    try:
        socket.socket(socket.AF_INET6)
    except OSError:
        print('IPv6 is not available', flush=True)
if os.path.exists('lived'):
    try_ipv6()
    sys.exit(3)
open('lived', 'w').close()
os.sync()
";

#[test]
fn a_refusal_that_an_earlier_life_has_outlived_hides_no_bug() {
    let code = format!("{FAILS_AT_RESTART}try_ipv6()\ntime.sleep(1000)");
    Folder::new("outlived").servers(1, &code, &crash("0", "nothing")).expect(1, &["✗ no-panic"]);
}

#[test]
fn a_hunt_saves_a_doubtful_run_and_continues() {
    let folder = Folder::new("doubtful");
    folder
        .servers(1, &format!("{FAILS_AT_RESTART}time.sleep(1000)"), "hunt.faults = [\"crash\"]")
        .expect(0, &[]);
    folder.run("hunt it.toml --runs 8").expect(0, &["of 8 runs are not judged", "no violation in 8 runs"]);
    folder.run("replay found/it-not-judged.toml --seed 0").expect(2, &["refused it a socket of IPv6"]);
}

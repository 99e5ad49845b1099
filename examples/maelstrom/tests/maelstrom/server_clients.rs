//! `[maelstrom]` with servers: what is read again, when servers must serve, what the figures count, and concurrent clients.

use crate::{Folder, Ran};

/// A store on a journal. Its arguments plant bugs, and set times in seconds.
const STORE: &str = r#"
import json, os, socket, sys, time, _thread
flags = dict(word.partition("=")[::2] for word in sys.argv[1:])
is_restart = os.path.exists("journal")
journal = open("journal", "a+")
os.fsync(os.open(".", os.O_RDONLY))
journal.seek(0)
entries = [] if "forgets" in flags else [json.loads(line) for line in journal]
if "drops-last" in flags:
    del entries[-1:]
if is_restart:
    time.sleep(float(flags.get("recovers", 0)))
seen = set()

def apply(ticket, key, value):
    if ticket in seen:
        return "repeated"
    seen.add(ticket)
    if is_restart and "deadlocks" in flags:
        time.sleep(1000)
    if value is not None:
        if is_restart and "read-only" in flags:
            return "read-only"
        entries.append([key, value])
        print(json.dumps(entries[-1]), file=journal, flush=True)
    found = [value for other, value in entries if other == key]
    time.sleep(float(flags.get("reads" if value is None else "writes", 0)))
    return found

def handle(peer):
    for line in peer.makefile():
        peer.sendall(json.dumps(apply(*json.loads(line))).encode() + b"\n")

listener = socket.create_server(("", 7000))
print("leading", flush=True)
while True:
    _thread.start_new_thread(handle, (listener.accept()[0],))
"#;

/// It has one connection and one session, which neither threads nor plain copies of the process could share.
const CLIENT: &str = r#"
import json, os, socket, sys, time
from seedbed_client import serve
session, count, stream = os.urandom(8).hex(), 0, None
timeout = None if "patient" in sys.argv else 8 if "slow" in sys.argv else 0.5
if "early" in sys.argv:
    held = socket.socket()

def ask(key, value=None):
    global count, stream
    count += 1
    if "flaky" in sys.argv and count % 9 < 5:
        raise ValueError("odd")
    if "broken" in sys.argv and count % 10:
        raise ValueError("broken")
    try:
        stream = stream or socket.create_connection(("n0", 7000), timeout).makefile("rw")
        print(json.dumps([f"{session}/{count}", key, value]), file=stream, flush=True)
        answer = json.loads(stream.readline())
    except Exception:
        stream = None
        raise
    if isinstance(answer, str):
        raise RuntimeError(answer)
    return answer

def step(action, key, value):
    found = ask(key, value)
    return [action, key, found if action == "r" else value]

if "threads" in sys.argv:
    serve(concurrency="threads", echo=lambda text: time.sleep(0.1) or text)
if "counts" in sys.argv:
    numbers = iter(range(10**6))
    serve(concurrency=sys.argv[-1], generate=lambda: time.sleep(0.05) or next(numbers))
if "g-set" in sys.argv:
    serve(add=lambda element: ask("set", element), read=lambda: ask("set"))
if "kafka" in sys.argv:
    serve(
        send=lambda key, message: len(ask(key, message)) - 1,
        poll=lambda offsets: {key: list(enumerate(ask(key)))[offset:] for key, offset in offsets.items()},
        commit_offsets=lambda offsets: None,
        list_committed_offsets=lambda keys: {},
    )
serve(read=lambda key: (ask(key) or [None])[-1], write=ask, txn=lambda steps: [step(*each) for each in steps])
"#;

const TWO_SECONDS: &str = "run = { duration = \"2s\", seeds = 1 }\n";
const REGISTERS: &str = "workload = \"lin-kv\", rate = 20";

impl Folder {
    /// Replays a store and its client, each with these arguments. `rest` may begin with another `run`.
    fn store(&self, [store, client]: [&str; 2], maelstrom: &str, rest: &str) -> Ran {
        self.write("store.py", STORE);
        self.write("client.py", CLIENT);
        let run = if rest.starts_with("run") { "" } else { TWO_SECONDS };
        let roles = if store.contains("leads") { ", params.roles.leader = \"leading\"" } else { "" };
        let scenario = format!(
            r#"protocol = "servers"
cluster.nodes = 2
network.latency = "1ms"
maelstrom = {{ to = "client", {maelstrom} }}
class = [
    {{ name = "store", count = 1, params.run = "python3 -S store.py {store}"{roles} }},
    {{ name = "client", count = 1, params.run = "python3 -S client.py {client}" }},
]
{run}{rest}"#
        );
        self.write("it.toml", &scenario);
        self.run("replay it.toml --seed 0")
    }
}

impl Ran {
    fn metric(&self, name: &str) -> f64 {
        self.word_after(&format!("\n{name} ")).parse().unwrap()
    }
}

fn kill(times: &str) -> String {
    format!("fault = [{{ kind = \"crash\", target = 0, disk = \"nothing\", {times} }}]\n")
}

/// No request of the load comes after this fault.
fn last_kill() -> String {
    kill("at = \"1999ms\", lasts = \"5s\"")
}

#[test]
fn the_final_reads_show_a_loss_also_without_a_healing() {
    let folder = Folder::new("final-reads");
    let healthy = folder.store(["", ""], REGISTERS, &last_kill());
    healthy.expect(0, &["✓ linearizable", "✓ served"]);
    folder.store(["forgets", ""], REGISTERS, &last_kill()).expect(1, &["✗ linearizable", "n1/final"]);
    let lists = "workload = \"txn-list-append\", max_txn_length = 1";
    folder.store(["forgets", ""], lists, &last_kill()).expect(1, &["✗ isolation", "n1/final"]);
    let weak = format!("{lists}, isolation = \"read-committed\"");
    folder.store(["", ""], &weak, &last_kill()).expect(0, &["✓ isolation", "✓ served"]);
    folder
        .store(["forgets", ""], &weak, &last_kill())
        .expect(1, &["✗ isolation", "lacks an acknowledged write"]);
}

#[test]
fn a_key_is_read_after_a_fault_before_it_is_overwritten() {
    let folder = Folder::new("rereads");
    folder.store(["", ""], REGISTERS, &kill("at = \"1s\", lasts = \"100ms\"")).expect(0, &[]);
    let log = folder.run("replay it.toml --seed 0 --log -").text;
    let (_, after_crash) = log.split_once(" down ").unwrap();
    let of_first_key = |line: &&str| line.contains(" command ") && line.contains(r#""key":0"#);
    let kinds: Vec<bool> =
        after_crash.lines().filter(of_first_key).map(|line| line.contains("read")).collect();
    // One read may meet the outage, and one the stale connection. Later, the key takes writes again.
    assert!(kinds.starts_with(&[true, true]) && kinds.contains(&false), "{log}");
}

#[test]
fn servers_must_serve_each_kind_again_unless_a_fault_or_a_short_healing_prevents_it() {
    let folder = Folder::new("serves-again");
    let brief = kill("at = \"1s\", lasts = \"100ms\"");
    folder.store(["recovers=1000", ""], REGISTERS, &brief).expect(1, &["✗ served", "ConnectionRefusedError"]);
    folder.store(["read-only", ""], REGISTERS, &brief).expect(1, &["✗ served", "RuntimeError: read-only"]);
    folder.store(["recovers=20", ""], REGISTERS, &brief).expect(0, &["✓ served"]);
    let healed =
        |heal: &str| format!("run = {{ duration = \"2s\", seeds = 1, {heal} }}\n{}", kill("at = \"1s\""));
    folder
        .store(["recovers=3", ""], REGISTERS, &healed("heal = \"1s\""))
        .expect(0, &["? served", "the healing is too short"]);
    folder
        .store(["", ""], REGISTERS, &healed("heal = \"15s\", leave_down = 0"))
        .expect(0, &["? served", "n0 stays down", "? linearizable", "not read again"]);
    let power_failure = "fault = [{ kind = \"crash\", target = 0, at = \"1500ms\", lasts = \"100ms\" }]";
    folder
        .store(["reads=0.3 writes=0.3", "patient"], REGISTERS, power_failure)
        .expect(0, &["? served", "give each call a timeout"]);
}

#[test]
fn a_hunt_finds_servers_that_never_serve_again() {
    let folder = Folder::new("hunted-recovery");
    folder
        .store(["recovers=1000", ""], REGISTERS, "hunt.faults = [\"process-crash\"]")
        .expect(0, &["✓ served"]);
    folder.run("hunt it.toml --runs 10 --first --no-shrink --jobs 1").expect(1, &["found/it-served.toml"]);
}

#[test]
fn a_final_read_is_repeated_after_a_stale_connection() {
    let folder = Folder::new("stale");
    let rest = format!("run = {{ duration = \"2s\", heal = \"3s\", seeds = 1 }}\n{}", last_kill());
    for (workload, check) in [("g-set", "nothing-lost"), ("kafka", "logs-agree")] {
        let maelstrom = format!("workload = \"{workload}\", quiet = \"1s\", timeout = \"1s\", rate = 10");
        let sound = folder.store(["", workload], &maelstrom, &rest);
        assert!(
            !sound.expect(0, &["✓ served", &format!("✓ {check}")]).text.contains("censored"),
            "{}",
            sound.text
        );
        folder.store(["drops-last", workload], &maelstrom, &rest).expect(1, &[&format!("✗ {check}")]);
    }
}

#[test]
fn a_set_without_an_element_is_judged_by_a_last_addition() {
    let rest = "run = { duration = \"1s\", heal = \"3s\", seeds = 1 }";
    let maelstrom = "workload = \"g-set\", quiet = \"1s\", timeout = \"1s\", rate = 0";
    Folder::new("empty-set").store(["", "g-set"], maelstrom, rest).expect(0, &["✓ served", "✓ nothing-lost"]);
}

#[test]
fn failures_without_a_fault_give_a_warning() {
    Folder::new("flaky")
        .store(["", "flaky"], REGISTERS, "")
        .expect(0, &["at least 50 % of the requests fail", "ValueError: odd", "✓ served"]);
}

#[test]
fn an_outage_of_half_the_run_fails_half_the_load_however_the_requests_fail() {
    let folder = Folder::new("outage");
    for disk in ["nothing", "unsynced"] {
        let rest = format!("fault = [{{ kind = \"crash\", target = 0, disk = \"{disk}\", at = \"1s\" }}]");
        let ran = folder.store(["", ""], "workload = \"lin-kv\", rate = 200, availability = 0.9", &rest);
        ran.expect(1, &["✗ available"]);
        // Two thirds of 400 requests, because the client has no `cas`.
        assert!((230.0..300.0).contains(&ran.metric("commands")), "{}", ran.text);
        for kind in ["", "read_"] {
            let share = ran.metric(&format!("{kind}answered")) / ran.metric(&format!("{kind}commands"));
            assert!((0.4..0.6).contains(&share), "{}", ran.text);
        }
    }
    folder.run("replay it.toml --seed 0 --raw raw --tables requests").expect(1, &[]);
    assert!(folder.read("raw/requests.csv").matches("not sent").count() > 100);
}

#[test]
fn each_kind_has_its_figures_and_timeouts_are_censored() {
    let folder = Folder::new("kinds");
    let load = format!("{REGISTERS}, clients = 8, availability = 1.0");
    let ran = folder.store(["writes=0.1", ""], &load, "");
    ran.expect(0, &["✓ available", "does not support `cas`"]);
    // The round trip takes 2 ms, and a new connection as much again.
    assert!((2.0..4.1).contains(&ran.metric("read_latency_ms.max")), "{}", ran.text);
    assert!((102.0..104.1).contains(&ran.metric("write_latency_ms.p50")), "{}", ran.text);
    assert_eq!(ran.text.matches("warning").count(), 1, "{}", ran.text);
    folder
        .store(["writes=3", ""], &load, "check = [{ metric = \"write_latency_ms.p50 < 400\" }]")
        .expect(1, &["write_latency_ms.p50 is at least 50"]);
}

#[test]
fn the_clients_of_a_node_are_concurrent_or_a_warning_says_why_not() {
    let folder = Folder::new("concurrent");
    let load = "workload = \"lin-kv\", rate = 40, clients_per_node = 8";
    let slow = "reads=0.1 writes=0.1";
    let ran = folder.store([slow, ""], load, "");
    ran.expect(0, &["✓ linearizable", "✓ served"]);
    assert!(ran.metric("latency_ms.max") < 105.0 && ran.metric("failed") == 0.0, "{}", ran.text);
    folder
        .store([slow, "early"], load, "")
        .expect(0, &["queue within the client program", "open sockets", "of the load is never sent"]);
    let ran = folder.store(["", "early threads"], "workload = \"echo\", rate = 40, clients_per_node = 8", "");
    assert!(ran.expect(0, &["✓ echo"]).metric("latency_ms.max") < 101.0, "{}", ran.text);
}

#[test]
fn the_figures_end_at_the_planned_end() {
    let folder = Folder::new("planned-end");
    let rest = kill("at = \"1s\", lasts = \"60s\"")
        + "check = [{ metric = \"failover_ms.max < 1\" }, { metric = \"unavailable_total_ms < 1100\" }]";
    // The overtime restarts the store at 2 s, and it leads again at 5 s.
    let ran = folder.store(["leads recovers=3", ""], REGISTERS, &rest);
    ran.expect(1, &["✓ served", "failover_ms.max is at least 1000", "✓ unavailable_total_ms"]);

    let pause = "fault = [{ kind = \"pause\", target = 0, at = \"1500ms\", lasts = \"60s\" }]";
    folder.store(["", "patient"], REGISTERS, pause).expect(0, &["✓ served"]);
    folder.run("replay it.toml --seed 0 --raw raw --tables requests").expect(0, &[]);
    assert_eq!(folder.read("raw/requests.csv").matches(",open,").count(), 1);
    assert!(folder.read("raw/run.csv").contains(",2000000000,true"));
}

#[test]
fn an_early_fault_hides_no_lasting_failures_and_a_recovery_gives_no_warning() {
    let folder = Folder::new("early-fault");
    let rest =
        format!("run = {{ duration = \"8s\", seeds = 1 }}\n{}", kill("at = \"300ms\", lasts = \"1s\""));
    folder.store(["", "broken"], REGISTERS, &rest).expect(0, &["of the requests fail", "ValueError: broken"]);
    let sound = folder.store(["recovers=3", ""], REGISTERS, &rest);
    assert!(!sound.expect(0, &[]).text.contains("at least"), "{}", sound.text);
}

#[test]
fn data_is_judged_only_if_it_is_read_again() {
    let folder = Folder::new("unread");
    let for_good = kill("at = \"1s\"");
    folder.store(["", ""], REGISTERS, &for_good).expect(0, &["? linearizable", "not read again"]);
    folder.store(["", ""], "workload = \"txn-list-append\"", &for_good).expect(0, &["? isolation"]);
    // The store can be read, although this fault never ends.
    let slow = "fault = [{ kind = \"slow\", from = 0, to = 1, at = \"1s\", by = \"5ms\" }]";
    folder.store(["", ""], REGISTERS, slow).expect(0, &["✓ linearizable"]);
}

#[test]
fn the_wait_for_a_client_counts_as_latency_only_around_a_fault() {
    let folder = Folder::new("backlog");
    let pause = "fault = [{ kind = \"pause\", target = 0, at = \"500ms\", lasts = \"900ms\" }]";
    let ran =
        folder.store(["", "patient"], "workload = \"txn-list-append\", max_txn_length = 1, rate = 5", pause);
    // Of about ten requests, about four are due during the pause. The client sends only the first of them before its end.
    assert!(ran.expect(0, &[]).metric("latency_ms.mean") > 130.0, "{}", ran.text);
    let ran = folder.store(["reads=0.1 writes=0.1", ""], REGISTERS, "");
    assert!(ran.expect(0, &[]).metric("latency_ms.max") < 105.0, "{}", ran.text);
}

#[test]
fn a_violation_names_the_way_to_keep_one_process() {
    let folder = Folder::new("copies");
    let load = "workload = \"unique-ids\", rate = 15, clients_per_node = 2";
    folder.store(["", "counts processes"], load, "").expect(1, &["✗ unique-ids", "concurrency=\"none\""]);
    folder.store(["", "counts none"], load, "").expect(0, &["✓ unique-ids"]);
}

#[test]
fn a_client_that_replies_late_is_no_excuse() {
    let power_failure = "fault = [{ kind = \"crash\", target = 0, at = \"1500ms\", lasts = \"100ms\" }]";
    Folder::new("late")
        .store(["deadlocks reads=0.3 writes=0.3", "slow"], REGISTERS, power_failure)
        .expect(1, &["✗ served"]);
}

#[test]
fn the_final_reads_wait_for_silent_connections() {
    let folder = Folder::new("silent");
    let rest = format!("run = {{ duration = \"4s\", heal = \"3s\", seeds = 1 }}\n{}", kill("at = \"1s\""));
    let maelstrom = "workload = \"g-set\", quiet = \"1s\", timeout = \"1s\", rate = 5";
    folder.store(["", "g-set"], maelstrom, &rest).expect(0, &["✓ nothing-lost", "✓ served"]);
    // The fault lasts for 3 s and ends at 4 s, so they come at 8 s.
    folder.store(["forgets", "g-set"], maelstrom, &rest).expect(1, &["n1/final, 8"]);
}

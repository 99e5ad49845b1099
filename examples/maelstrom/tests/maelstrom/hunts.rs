//! Hunts on servers: where they strike, and what their summaries say. Also the checks of an election.

use crate::{Folder, Ran};

const HEAD: &str = "protocol = \"servers\"\nstrict = true\ndisk.sync = \"2ms\"\n";
const ONE_SHELL: &str =
    "cluster.nodes = 1\nrun = { duration = \"5s\", seeds = 1 }\nparams.run = \"sh node.sh\"\n";

impl Folder {
    fn hunt(&self, scenario: &str, flags: &str) -> Ran {
        self.write("it.toml", &format!("{HEAD}{scenario}"));
        self.run(&format!("hunt it.toml --jobs 1 --no-shrink {flags}"))
    }

    /// Hunts one server, which is this script of the shell.
    fn hunt_shell(&self, code: &str, keys: &str, flags: &str) -> Ran {
        self.write("node.sh", code);
        self.hunt(&format!("{ONE_SHELL}{keys}"), flags)
    }
}

#[test]
fn faults_strike_while_a_script_runs_or_it_is_not_judged() {
    // The script has a thousandth of the run.
    let scenario = r#"cluster.nodes = 2
run = { duration = "1000s", seeds = 1 }
class = [
    { name = "server", count = 1, params.run = "sleep 2000" },
    { name = "test", params = { run = "sleep 1", script = true, start = "2s" } },
]
"#;
    let folder = Folder::new("hunt-script");
    let hunt = folder.hunt(scenario, "--runs 8");
    hunt.expect(0, &["✓ every check holds in 8 runs"]);
    assert_eq!(hunt.word_after("runs in which a check was judged: scripts-pass"), "7");
    let spared = ["scripts-pass: not judged: no fault has struck while a script ran", "no run has judged it"];
    folder.hunt(&format!("{scenario}hunt.faults = [\"crash-in-step\"]"), "--runs 3").expect(1, &spared);
}

#[test]
fn a_hunt_crashes_the_first_start_at_its_changes_and_at_random() {
    let folder = Folder::new("hunt-first-start");
    let empty_file = "[ -e id ] || { echo 7 > id; sync; }\n[ -s id ] && exec sleep 100";
    folder
        .hunt_shell(empty_file, "hunt.faults = [\"crash-in-step\"]", "--runs 8 --first")
        .expect(1, &["✗ no-panic"]);
    // No two changes are at one instant here, so only a random time can fall between them.
    let half_done = "[ -e one ] || { mkdir one; sleep 0.2; mkdir two; }\n[ -e two ] && exec sleep 100";
    folder
        .hunt_shell(half_done, "hunt.faults = [\"process-crash\"]", "--runs 40 --first")
        .expect(1, &["✗ no-panic"]);
}

#[test]
fn a_hunt_crashes_between_a_removal_and_a_rename() {
    let code = |removal| {
        format!(
            "[ -e saved ] && [ ! -e state ] && exit 3
while sleep 2; do echo data > new; sync; {removal} mv new state; : >> saved; done"
        )
    };
    let folder = Folder::new("hunt-between");
    folder.hunt_shell(&code("rm -f state;"), "", "--runs 30 --first").expect(1, &["✗ no-panic"]);
    folder.run("replay found/it-no-panic.toml --seed 0").expect(1, &["exit status: 3"]);
    let keys = "hunt.faults = [\"crash-in-step\"]\n";
    folder.hunt_shell(&code(""), keys, "--runs 4").expect(0, &["crash-in-step 3"]);
    let with_step = r#"class = [{ name = "slow", step = "1ms" }]"#;
    folder.hunt_shell(&code(""), with_step, "--runs 1").expect(0, &["not tested: crashes between changes"]);
}

/// Appends each element to a file, which it never syncs.
const REPLICA: &str = "
import socket
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(('', 7000))
while True:
    element, client = udp.recvfrom(99)
    with open('set', 'ab') as file:
        file.write(element and element + b' ')
    udp.sendto(open('set', 'rb').read(), client)
";

/// Writes to all replicas, and reads from all.
const CLIENT_OF_REPLICAS: &str = "
import socket
from seedbed_client import serve
def ask(element=''):
    elements = set()
    for host in 'n0', 'n1', 'n2':
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(0.1)
            udp.sendto(str(element).encode(), (host, 7000))
            elements.update(map(int, udp.recv(9999).split()))
    return list(elements)
serve(add=ask, read=ask)
";

#[test]
fn a_power_failure_of_all_replicas_finds_a_missing_sync_unless_a_majority_is_spared() {
    let scenario = r#"cluster.nodes = 4
run = { duration = "2s", heal = "2s", seeds = 1 }
maelstrom = { workload = "g-set", rate = 5, quiet = "500ms", timeout = "1s", to = "client" }
class = [
    { name = "replica", count = 3, params.run = "python3 -S replica.py" },
    { name = "client", params.run = "python3 -S client.py" },
]
"#;
    let folder = Folder::new("hunt-replicas");
    folder.write("replica.py", REPLICA);
    folder.write("client.py", CLIENT_OF_REPLICAS);
    let note = "all 3 servers are down at once. If they need not survive that, `hunt.crash_at_most = 1` spares a majority";
    let hunt = folder.hunt(scenario, "--runs 2");
    hunt.expect(1, &[note]);
    assert!(folder.read(hunt.word_after("saved as")).contains(note));
    folder
        .hunt(&format!("{scenario}hunt.crash_at_most = 1"), "--runs 8")
        .expect(0, &["a fault struck: crash"]);
}

#[test]
fn a_call_without_a_model_ends_a_hunt_only_if_no_run_has_a_verdict() {
    let folder = Folder::new("hunt-unjudged");
    let at_restart = "[ -e lived ] && kill -STOP $$\nmkdir lived; sync; exec sleep 100";
    let told = ["of 6 runs are not judged", "SIGSTOP", "no violation in 6 runs, as far as"];
    folder.hunt_shell(at_restart, "hunt.faults = [\"process-crash\"]", "--runs 6").expect(0, &told);
    folder.run("replay found/it-not-judged.toml --seed 0").expect(2, &["SIGSTOP"]);
    folder.hunt_shell("kill -STOP $$", "", "--runs 1000").expect(2, &["a run has no verdict", "SIGSTOP"]);
}

#[test]
fn the_summary_has_the_whole_cause_and_a_finding_says_when_its_bug_is_gone() {
    let cause = format!("FATAL: {}cannot load its settings", "very ".repeat(30));
    let folder = Folder::new("hunt-cause");
    let code = format!("echo {cause}; for frame in $(seq 30); do echo '\tat some.frame'; done; exit 1");
    let hunt = folder.hunt_shell(&code, "", "--runs 1");
    assert!(!hunt.expect(1, &[&cause]).text.contains("some.frame"), "{}", hunt.text);
    folder.write("node.sh", "exec sleep 100");
    for command in ["run found/it-no-panic.toml", "replay found/it-no-panic.toml --seed 0"] {
        folder.run(command).expect(0, &["no longer shows its bug", "may differ"]);
    }
}

/// The lowest node that was heard in the last second leads. An argument plants a bug.
const ELECTION: &str = "
import socket, sys, time
me, flaw = int(sys.argv[1]), sys.argv[2]
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(('', 7000))
udp.setblocking(False)
heard, leader = dict.fromkeys(range(me), time.monotonic()), None
while True:
    for peer in range(me + 1, 3):
        udp.sendto(bytes([me]), (f'n{peer}', 7000))
    try:
        while True:
            heard[udp.recv(1)[0]] = time.monotonic()
    except BlockingIOError:
        pass
    alive = [peer for peer, at in heard.items() if flaw == 'never-takes-over' or time.monotonic() < at + 1]
    if leader != min(alive + [me]) and not (flaw == 'never-steps-down' and leader == me):
        leader = min(alive + [me])
        print('I am the leader' if leader == me else f'new coordinator is {leader}', flush=True)
    time.sleep(0.3)
";

fn election(flaw: &str, rest: &str) -> String {
    format!(
        r#"cluster.nodes = 3
run = {{ duration = "10s", heal = "6s", seeds = 1 }}
params.run = "python3 -S elect.py {{index}} {flaw}"
params.roles = {{ leader = "I am the leader", follower = "new coordinator is" }}
{rest}"#
    )
}

#[test]
fn eventually_fails_for_a_condition_that_is_false_at_the_end() {
    let folder = Folder::new("relapse");
    folder.write("elect.py", ELECTION);
    // The old leader returns at the healing. Its program starts a moment later.
    let rest = "fault = [{ kind = \"crash\", target = \"leader\", at = \"5s\" }]\ncheck = [{ eventually = \"one-leader\" }]";
    for (flaw, code, words) in
        [("never-steps-down", 1, "is false at the end of the run"), ("none", 0, "✓ eventually one-leader")]
    {
        folder.write("it.toml", &format!("{HEAD}{}", election(flaw, rest)));
        folder.run("replay it.toml --seed 0").expect(code, &[words]);
    }
}

#[test]
fn an_election_must_take_back_its_old_leader_and_do_without_it() {
    let rest = r#"fault = [{ kind = "crash", target = "leader", at = "3s", lasts = "4s" }]
check = [{ eventually = "one-leader", stays = true }]
sweep = [{ key = "run.leave_down", values = ["follower", "leader"] }]
"#;
    let folder = Folder::new("election");
    folder.write("elect.py", ELECTION);
    for (flaw, left_down, code) in [
        ("never-steps-down", "follower", 1),
        ("never-takes-over", "leader", 1),
        ("none", "follower", 0),
        ("none", "leader", 0),
    ] {
        folder.write("it.toml", &format!("{HEAD}{}", election(flaw, rest)));
        folder
            .run(&format!("replay it.toml --seed 0 --set run.leave_down={left_down}"))
            .expect(code, &["and stays"]);
    }
    for (flaw, code) in [("never-steps-down", 1), ("never-takes-over", 1), ("none", 0)] {
        folder.hunt(&election(flaw, rest), "--runs 2 --first").expect(code, &[]);
    }
}

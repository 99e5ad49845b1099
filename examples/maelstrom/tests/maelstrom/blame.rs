//! Servers get the blame for their own failures, and none for the model: for the backoff of TCP, for refusals, or for pauses.

use crate::{Folder, Ran};

fn replay(folder: &Folder, code: &str, rest: &str) -> Ran {
    folder.write("node.py", &format!("import os, socket, sys, time\n{code}"));
    folder.write("it.toml", &format!("protocol = 'servers'\nnetwork.latency = '1ms'\n{rest}"));
    folder.run("replay it.toml --seed 0 --log -")
}

fn alone(folder: &Folder, code: &str, rest: &str) -> Ran {
    let node = "run = { duration = '3s', seeds = 1 }\ncluster.nodes = 1\nparams.run = 'python3 -S node.py'";
    replay(folder, code, &format!("{node}\n{rest}"))
}

/// A server that does `work` for one request after the other, under two requests a second. `run` has keys of `[run]`.
fn under_load(folder: &Folder, work: &str, run: &str, timeout: &str, rest: &str) -> Ran {
    let code = format!(
        r"listener = socket.create_server(('', 80), backlog=999)
for number in range(999):
    peer = listener.accept()[0]
    peer.recv(999)
    {work}
    peer.sendall(b'HTTP/1.0 200 OK\r\n\r\n')
    peer.close()"
    );
    let scenario = format!(
        "run = {{ seeds = 1, {run} }}
class = [{{ name = 'server', count = 1, params.run = 'python3 -S node.py' }}, {{ name = 'client', count = 1 }}]
workload = {{ kind = 'constant', every = '500ms', timeout = '{timeout}', command.url = 'http://n0/' }}
{rest}"
    );
    replay(folder, &code, &scenario)
}

#[test]
fn after_each_kind_of_fault_servers_get_as_long_as_it_has_lasted() {
    let folder = Folder::new("blame-backoff");
    // The clocks begin at a full hour.
    let work = "if 3 < time.time() % 3600 < 55: continue";
    for kind in ["'crash'", "'pause'"] {
        let fault = format!("fault = [{{ kind = {kind}, target = 0, at = '2s', lasts = '30s' }}]");
        under_load(&folder, work, "duration = '50s'", "1s", &fault).expect(0, &["? served"]);
        under_load(&folder, work, "duration = '60s'", "1s", &fault).expect(0, &["✓ served"]);
    }
    let partition = "fault = [{ kind = 'partition', sides = [0], at = '2s' }]";
    under_load(&folder, work, "duration = '32s', heal = '18s'", "1s", partition).expect(0, &["? served"]);
}

#[test]
fn servers_that_stop_violate_the_check_and_overloaded_ones_leave_it_open() {
    let folder = Folder::new("blame-stall");
    let run = "duration = '20s'";
    let deadlock = "time.sleep(999 * number)";
    under_load(&folder, deadlock, run, "1s", "")
        .expect(1, &["no `GET /` has succeeded since 50", "timed out"]);
    under_load(&folder, deadlock, run, "60s", "").expect(0, &["no `GET /` succeeds after 1s"]);
    under_load(&folder, "time.sleep(0.8)", run, "2s", "").expect(0, &["? served", "overloaded or stuck"]);
    let sound = under_load(&folder, "time.sleep(0.4)", run, "2s", "");
    assert!(!sound.expect(0, &["✓ served"]).text.contains("warning"), "{}", sound.text);
}

#[test]
fn changes_of_files_cost_no_further_steps() {
    let folder = Folder::new("blame-step");
    let changes = "file = os.open('new', os.O_CREAT | os.O_WRONLY)
os.write(file, b'a'), os.write(file, b'b'), os.rename('new', 'old')";
    let timed = format!("begun = time.monotonic()\n{changes}\nsys.exit(time.monotonic() - begun > 0.0005)");
    alone(&folder, &timed, "params.script = true\ncpu.step = '1ms'").expect(0, &["✓ scripts-pass"]);
    let refused = format!("os.path.exists('/proc/vmstat')\n{changes}\nos._exit(1)");
    alone(&folder, &refused, "cpu.step = '1ms'").expect(2, &["refused it the file /proc/vmstat"]);
}

#[test]
fn a_hidden_file_that_ends_a_program_is_named() {
    let folder = Folder::new("blame-hidden");
    alone(&folder, "open('/proc/sys/kernel/random/uuid')", "")
        .expect(2, &["refused it the file /proc/sys/kernel/random/uuid"]);
    let probe = alone(&folder, "open('/sys/fs/cgroup/cpu.max')", "");
    probe.expect(1, &["had refused it the file /sys/fs/cgroup/cpu.max"]);
    assert!(!probe.text.contains("`copy`"), "{}", probe.text);
    alone(
        &folder,
        "assert os.getpid() < int(open('/proc/sys/kernel/pid_max').read())",
        "params.script = true",
    )
    .expect(0, &["✓ scripts-pass"]);
}

#[test]
fn a_refusal_is_outlived_even_if_its_name_differs_in_each_life() {
    let folder = Folder::new("blame-outlived");
    let code = "os.path.exists(f'/proc/{os.getpid()}/io')
try:
    open('/no-such-folder/' + os.urandom(8).hex(), 'w')
except OSError:
    pass
assert not os.path.exists('lived')
open('lived', 'w').close()
time.sleep(99)";
    let kill = "fault = [{ kind = 'crash', target = 0, disk = 'nothing', at = '1s', lasts = '1s' }]";
    alone(&folder, code, kill).expect(1, &["✗ no-panic"]);
}

#[test]
fn a_link_gives_no_way_to_replace_what_the_machine_itself_writes() {
    let code = "import errno
os.symlink('..', 'up')
for change in [
    lambda: os.remove('up/proc/uptime'),
    lambda: os.rename('up/dev', 'moved'),
    lambda: os.rename('/dev/shm', 'moved'),
    lambda: os.symlink('node', 'up/new'),
]:
    try:
        sys.exit(change() or 'changed')
    except OSError as error:
        assert error.errno == errno.EROFS, error
os.mkdir('up/tmp/fine')
os.rmdir('/data'), os.mkdir('/data')
print('all', 'done')";
    alone(&Folder::new("blame-links"), code, "params.script = true\nparams.folders = ['/data']")
        .expect(0, &["all done", "✓ scripts-pass"]);
}

//! Which node a connection reaches, if programs were written for one computer or for several.

use crate::{Folder, Ran};

const PRELUDE: &str = "
import os, select, socket, sys, threading, time
me = int(sys.argv[1])
def serve(host):
    listener = socket.create_server((host, 7000))
    def greet():
        while True:
            listener.accept()[0].sendall(b'%d' % me)
    threading.Thread(target=greet, daemon=True).start()
def ask(host):
    try:
        print(me, 'asks', host, 'and gets', socket.create_connection((host, 7000)).recv(1).decode())
    except ConnectionRefusedError:
        print(me, 'asks', host, 'in vain')
";

/// Replays two nodes that run this code, and then wait.
fn replay(folder: &Folder, code: &str, rest: &str) -> Ran {
    folder.write("node.py", &format!("{PRELUDE}{code}\ntime.sleep(100)"));
    let head = "protocol = 'servers'\nrun = { duration = '3s', seeds = 1 }\ncluster.nodes = 2";
    folder.write("it.toml", &format!("{head}\nparams.run = 'python3 -S node.py {{index}}'\n{rest}"));
    folder.run("replay it.toml --seed 0 --log -")
}

#[track_caller]
fn expect_no_warning(ran: &Ran) {
    assert!(!ran.text.contains("warning"), "{}", ran.text);
}

#[test]
fn nodes_with_one_port_differ_by_their_loopback_addresses() {
    let code = "serve(f'127.0.0.{me + 1}')\ntime.sleep(1)\nask(f'127.0.0.{2 - me}')\nask('127.0.0.9')";
    let answers = ["0 asks 127.0.0.2 and gets 1", "1 asks 127.0.0.1 and gets 0", "1 asks 127.0.0.9 in vain"];
    expect_no_warning(replay(&Folder::new("aliases"), code, "").expect(0, &answers));
}

#[test]
fn the_own_host_name_leads_to_another_node_only_on_one_computer() {
    let folder = Folder::new("own-name");
    let code = "time.sleep(me)\n(ask if me else serve)(socket.gethostname())";
    replay(&folder, code, "").expect(0, &["1 asks n1 in vain", "n0 has that port", "params.one_computer"]);
    expect_no_warning(
        replay(&folder, code, "params.one_computer = true").expect(0, &["1 asks localhost and gets 0"]),
    );
}

#[test]
fn a_node_whose_own_server_is_down_reaches_no_other() {
    let code = "
if me == 0:
    serve('')
if me == 1:
    ask('n1')
    socket.create_server(('', 7000)).close()
    ask('localhost')";
    let answers = ["1 asks n1 in vain", "1 asks localhost in vain"];
    expect_no_warning(replay(&Folder::new("own-server"), code, "").expect(0, &answers));
}

#[test]
fn a_failure_after_loopback_has_reached_another_node_names_the_key_that_prevents_it() {
    let folder = Folder::new("private-loopback");
    let code =
        "assert socket.socket().connect_ex(('127.0.0.1', 7000)), 'the port is taken'\nserve('127.0.0.1')";
    replay(&folder, code, "").expect(1, &["reached n0 through 127.0.0.1:7000", "params.private_loopback"]);
    expect_no_warning(replay(&folder, code, "params.private_loopback = true").expect(0, &[]));
}

#[test]
fn a_connected_socket_gets_the_datagrams_of_its_peer() {
    let code = "
def bound(port):
    it = socket.socket(type=socket.SOCK_DGRAM)
    it.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    it.bind(('', port))
    return it
connected, general, peer = bound(53), bound(53), bound(0)
connected.connect(('127.0.0.1', peer.getsockname()[1]))
peer.sendto(b'?', ('127.0.0.1', 53))
assert select.select([connected, general], [], [], 1)[0] == [connected]";
    replay(&Folder::new("connected-udp"), code, "").expect(0, &[]);
}

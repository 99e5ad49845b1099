//! The HTTP load of `servers`: what servers get, and what counts as a success.

use std::io::ErrorKind;
use std::net::TcpListener;

use crate::{Folder, Ran};

/// Prints each request, and lets `answer(connection, method, path)` reply. If that returns true, it reads a further request.
const SERVER: &str = r#"
import os, socket, threading, time
def talk(connection, number):
    stream = connection.makefile('rb')
    while line := stream.readline():
        method, path, _ = line.decode().split()
        headers = dict(it.decode().strip().split(': ') for it in iter(stream.readline, b'\r\n'))
        body = stream.read(int(headers.get('Content-Length', 0))).decode()
        print('on', number, 'comes', method, path, headers, body)
        if not answer(connection, method, path):
            break
    connection.shutdown(socket.SHUT_WR)
def say(connection, status, more=''):
    connection.sendall(f'HTTP/1.1 {status} X\r\n{more}Content-Length: 0\r\n\r\n'.encode())
    return True
listener = socket.create_server(('', 80))
def serve():
    for number in range(10000):
        threading.Thread(target=talk, args=(listener.accept()[0], number)).start()
"#;
const ALWAYS_OK: &str = "return say(connection, 200)";
/// Ten requests, from 1.1 s to 2 s.
const TEN: &str = "kind = 'constant', every = '100ms', start = '1s', count = 10";

/// Writes a scenario with a server and a client. `answer` is the body of the server's function.
fn write(folder: &Folder, answer: &str, rest: &str) {
    let answer = answer.replace('\n', "\n    ");
    folder
        .write("server.py", &format!("{SERVER}def answer(connection, method, path):\n    {answer}\nserve()"));
    let run = if rest.starts_with("run") { "" } else { "run = { duration = '4s', seeds = 1 }" };
    let classes =
        "{ name = 'server', count = 1, params.run = 'python3 -S server.py' }, { name = 'client', count = 1 }";
    folder.write(
        "it.toml",
        &format!(
            "protocol = 'servers'\nstrict = true\nnetwork.latency = '1ms'\nclass = [{classes}]\n{run}\n{rest}"
        ),
    );
}

fn replay(folder: &Folder, answer: &str, rest: &str) -> Ran {
    write(folder, answer, rest);
    folder.run("replay it.toml --seed 0 --log -")
}

fn ten_of(command: &str) -> String {
    format!("workload = {{ {TEN}, command = {{ {command} }} }}\n")
}

fn bounds(bounds: &[&str]) -> String {
    bounds.iter().map(|bound| format!("[[check]]\nmetric = '{bound}'\n")).collect()
}

#[test]
fn a_server_gets_the_request_of_the_scenario_and_its_connection_is_used_again() {
    let folder = Folder::new("http-request");
    let command = r#"method = 'POST', url = 'http://server/kv/{key}', keys = 1, body = '{"n": {number}}', headers.X-Id = 'r{number}'"#;
    let ran = replay(&folder, ALWAYS_OK, &ten_of(command));
    let last = r#"on 0 comes POST /kv/0 {'Host': 'n0', 'Content-Type': 'application/json', 'Content-Length': '8', 'X-Id': 'r9'} {"n": 9}"#;
    assert!(!ran.expect(0, &[last, "✓ served"]).text.contains("warning"), "{}", ran.text);
    replay(&folder, ALWAYS_OK, &ten_of("url = 'http://n0', keep_alive = false"))
        .expect(0, &["on 9 comes GET / "]);
}

/// A handshake and an exchange take two round trips of 2 ms, and the server 950 ms.
#[test]
fn requests_do_not_wait_for_each_other_and_end_with_their_last_byte() {
    let folder = Folder::new("http-framing");
    let checks = bounds(&["answered >= 10", "latency_ms.mean > 953.9", "latency_ms.max < 954.5"]);
    for (first, last) in [
        (r"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na", "b"),
        (r"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n", r"0\r\n\r\n"),
        (r"HTTP/1.0 200 OK\r\n\r\na", ""),
    ] {
        let answer =
            format!("connection.sendall(b'{first}')\ntime.sleep(0.95)\nconnection.sendall(b'{last}')");
        replay(&folder, &answer, &(ten_of("url = 'http://n0/'") + &checks)).expect(0, &[]);
    }
}

#[test]
fn each_failure_has_its_reason_and_a_load_without_success_is_not_green() {
    let folder = Folder::new("http-failures");
    for (answer, url, reason) in [
        ("return say(connection, 404)", "http://n0/", "HTTP status 404"),
        (ALWAYS_OK, "http://n0:81/", "connection refused"),
        (r"connection.sendall(b'+PONG\r\n')", "http://n0/", "not HTTP"),
        (
            r"connection.sendall(b'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\na')",
            "http://n0/",
            "connection closed",
        ),
        (r"return say(connection, 307, 'Location: again\r\n')", "http://n0/", "too many redirects"),
    ] {
        replay(&folder, answer, &ten_of(&format!("url = '{url}'")))
            .expect(1, &["no `GET /` has succeeded", reason]);
    }
    replay(&folder, "return say(connection, 404)", &ten_of("url = 'http://n0/', expect = [200, 404]"))
        .expect(0, &[]);
}

#[test]
fn a_redirect_is_followed_with_its_body() {
    let answer =
        r"return say(connection, 200) if path == '/b' else say(connection, 307, 'Location: ../b\r\n')";
    replay(
        &Folder::new("http-redirect"),
        answer,
        &ten_of("method = 'PUT', url = 'http://n0/in/a', body = 'x'"),
    )
    .expect(0, &["PUT /b {'Host': 'n0', 'Content-Type': 'text/plain', 'Content-Length': '1'} x"]);
}

#[test]
fn a_url_without_success_and_many_open_requests_give_warnings() {
    let folder = Folder::new("http-warnings");
    let urls =
        "workload = { kind = 'constant', every = '100ms', command.url = ['http://n0/', 'http://n0:81/'] }";
    replay(&folder, ALWAYS_OK, urls).expect(0, &["no request to n0:81 succeeds"]);
    replay(&folder, "time.sleep(2.5)\nreturn say(connection, 200)", &ten_of("url = 'http://n0/'"))
        .expect(0, &["still wait at the end"]);
}

#[test]
fn a_timeout_is_censored_and_closes_its_connection() {
    let answer =
        "if path == '/3':\n    print('the client sends', connection.recv(1))\nreturn say(connection, 200)";
    let workload =
        format!("workload = {{ {TEN}, timeout = '500ms', command.url = 'http://n0/{{number}}' }}\n");
    let checks = bounds(&["answered >= 9", "failed >= 1", "latency_ms.max > 499"]);
    replay(&Folder::new("http-timeout"), answer, &(workload + &checks)).expect(0, &["the client sends b''"]);
}

#[test]
fn a_server_must_serve_again_after_the_last_fault() {
    let folder = Folder::new("http-recovery");
    let rest = "run = { duration = '14s', seeds = 1 }
fault = [{ kind = 'crash', target = 0, disk = 'nothing', at = '2s', lasts = '1s' }]
workload = { kind = 'constant', every = '500ms', command.url = 'http://n0/' }";
    let locked = "if not hasattr(answer, 'status'):
    answer.status = 503 if os.path.exists('lock') else 200
    open('lock', 'w').close()
return say(connection, answer.status)";
    replay(&folder, ALWAYS_OK, rest).expect(0, &["✓ served"]);
    replay(&folder, locked, rest).expect(1, &["since the last fault has ended at 3s", "HTTP status 503"]);
    replay(&folder, locked, &rest.replace("14s", "5s"))
        .expect(0, &["? served", "too soon after the last fault"]);
    replay(&folder, ALWAYS_OK, &rest.replace(", lasts = '1s'", ""))
        .expect(0, &["? served", "lasts until the end"]);
}

#[test]
fn no_request_reaches_a_real_socket() {
    let real = TcpListener::bind("127.0.0.1:0").unwrap();
    let command = format!("url = 'http://{}/'", real.local_addr().unwrap());
    replay(&Folder::new("http-no-real-socket"), ALWAYS_OK, &ten_of(&command))
        .expect(1, &["connection refused"]);
    real.set_nonblocking(true).unwrap();
    assert_eq!(real.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_wrong_request_is_refused_before_the_run() {
    let folder = Folder::new("http-refusals");
    for (command, why) in [
        ("url = 'https://n0/'", "no TLS"),
        ("url = 'http://servr/'", "There is `server`"),
        ("url = 'http://client/'", "has no program"),
        ("url = 'http://n0/a b'", "percent-encoding"),
        ("url = 'http://n{index}/'", "placeholders of a URL"),
        ("url = 'http://n0/', body = '{keys}'", "not a placeholder"),
        ("url = 'http://n0/', method = 'FETCH'", "not one of the methods"),
        (r#"url = 'http://n0/', headers.A = "b\r\nC: d""#, "line break"),
        ("url = 'http://n0/', headers.content-length = '1'", "only the client sets"),
    ] {
        write(&folder, ALWAYS_OK, &ten_of(command));
        folder.run("check it.toml").expect(2, &[why]);
    }
}

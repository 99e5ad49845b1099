//! The cache in front of an origin that numbers its answers.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, RwLock};
use std::thread;

use crate::cloud::{ADMIN, Client, fetch};
use crate::fixture::{Fixture, within};

#[derive(Default)]
struct Origin {
    requests: Mutex<Vec<String>>,
    /// The origin waits while a test holds this, and fails while it is true.
    gate: RwLock<bool>,
}

impl Origin {
    fn count(&self) -> usize {
        self.requests.lock().unwrap().len()
    }

    /// The client says in `x-answer` which fields the answer has.
    fn serve(&self, mut stream: TcpStream) {
        let lines: Vec<String> = BufReader::new(&stream)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty())
            .collect();
        let number = self.requests.lock().map(|mut all| (all.push(lines.join("\n")), all.len())).unwrap().1;
        let fields = lines
            .iter()
            .find_map(|line| line.strip_prefix("x-answer: "))
            .unwrap_or("cache-control: max-age=999|cache-tag: a, news");
        let status = if lines[0].starts_with("GET") && *self.gate.read().unwrap() { 500 } else { 200 };
        let status = if lines.iter().any(|line| line.starts_with("if-match")) { 412 } else { status };
        let padding = " ".repeat(if lines[0].contains("large") { 200_000 } else { 0 });
        let _ = write!(
            stream,
            "HTTP/1.1 {status} X\r\nconnection: close\r\n{}\r\n\r\n{number}{padding}",
            fields.replace('|', "\r\n")
        );
    }
}

/// The addresses of three edges, once they all hear each other.
pub(crate) fn edges(fixture: &Fixture, token: &str) -> Vec<String> {
    let heard = |node| {
        let (_, status) = Client::of(fixture, node, token).send("GET /api/v1/cache", "");
        let leased = |nth: usize| {
            status["nodes"][nth]["address"]
                .as_str()
                .filter(|_| status["nodes"][nth]["leased"] == true)
                .map(String::from)
        };
        (0..3).map(leased).collect::<Option<Vec<_>>>()
    };
    within("three edges", || heard(0).and(heard(1)).and(heard(2)))
}

fn up(name: &str) -> (Fixture, Arc<Origin>, Vec<String>) {
    let (listener, origin) = (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::<Origin>::default());
    let service = format!(
        "origin = 'http://{}/site'\nlisten = '127.0.0.1:0'\nlease = '6s'\nobject_max = '100kB'",
        listener.local_addr().unwrap()
    );
    let served = std::iter::repeat(Arc::clone(&origin));
    thread::spawn(move || {
        listener
            .incoming()
            .flatten()
            .zip(served)
            .for_each(|(stream, origin)| _ = thread::spawn(move || origin.serve(stream)))
    });
    let fixture = Fixture::up_with(
        name,
        "cloud",
        &format!("nodes = 3\nfaults = true\n[service.cache]\n{service}"),
        &[],
    );
    let edges = edges(&fixture, ADMIN);
    (fixture, origin, edges)
}

/// The different answers that 30 clients get at once.
fn crowd(edges: &[String], line: &str, headers: &[(&str, &str)]) -> std::collections::BTreeSet<usize> {
    thread::scope(|scope| {
        let clients: Vec<_> =
            edges.iter().cycle().take(30).map(|edge| scope.spawn(|| fetch(edge, line, headers).1)).collect();
        clients.into_iter().map(|client| client.join().unwrap().trim().parse().unwrap()).collect()
    })
}

#[test]
fn a_cold_key_is_fetched_once_and_a_purge_reaches_a_node_that_is_cut_off() {
    let (fixture, origin, edges) = up("cache-purges");
    let admin = Client::of(&fixture, 0, ADMIN);
    for (number, target) in (1..).zip(["/a/b", "/a/*", "news"]) {
        assert_eq!((crowd(&edges, "GET /a/b?c", &[]), origin.count()), ([number].into(), number));
        admin.done(&format!("cache purge {target}"));
    }
    thread::scope(|scope| {
        let _gate = origin.gate.write();
        scope.spawn(|| fetch(&edges[1], "GET /a", &[]));
        within("a response on its way", || (origin.count() == 4).then_some(()));
        admin.done("cache purge /a");
    });
    assert!(!crowd(&edges, "GET /a", &[]).contains(&4));
    thread::scope(|scope| {
        let (_gate, before) = (origin.gate.write(), origin.count());
        scope.spawn(|| fetch(&edges[1], "GET /changed", &[]));
        within("a response on its way", || (origin.count() > before).then_some(()));
        fetch(&edges[0], "DELETE /changed", &[]);
    });
    let before = origin.count();
    assert_eq!(crowd(&edges, "GET /changed", &[]), [before + 1].into());
    assert_eq!(fetch(&edges[0], "GET /changed", &[("if-match", "\"old\"")]).0, 412);
    // These responses are too large to be stored. The owner of a URL asks the origin without the condition.
    for nth in 0..10 {
        assert_eq!(fetch(&edges[0], &format!("GET /large-{nth}"), &[("if-match", "\"old\"")]).0, 412);
    }
    fixture.cut(2, &[0, 1]);
    admin.done("cache purge /a");
    assert!(crowd(&edges, "GET /a", &[]).first() > Some(&before));
}

#[test]
fn private_answers_and_secrets_stay_where_they_belong() {
    let (fixture, origin, edges) = up("cache-private");
    for (path, fields) in (0..).zip([
        "cache-control: Private, max-age=99",
        "cache-control: public, max-age=99|set-cookie: a=b",
        "etag: \"a\"",
        "last-modified: Wed, 01 Jan 2020 00:00:00 GMT",
    ]) {
        assert_eq!(
            crowd(&edges, &format!("GET /{path}"), &[("x-answer", fields), ("cookie", "a=b")]).len(),
            30,
            "{fields}"
        );
    }
    let token = fixture.token();
    let headers = [
        ("authorization", &*format!("Bearer {token}")),
        ("cookie", &format!("a=Bearer%20{token}; b=c")),
        ("host", "other.invalid"),
        ("x-forwarded-host", "other.invalid"),
    ];
    for (line, status) in
        [("GET /a", 200), ("DELETE /a", 200), ("GET /%2e%2e/a", 400), (&format!("GET /a?key={token}"), 400)]
    {
        assert_eq!(fetch(&edges[0], line, &headers).0, status, "{line}");
    }
    assert!(
        origin
            .requests
            .lock()
            .unwrap()
            .iter()
            .all(|it| it.contains(" /site/") && !it.contains(&token) && !it.contains("other.invalid"))
    );
    assert!(edges.iter().all(|edge| fetch(edge, "GET /large", &[]).1.len() > 200_000));
}

#[test]
fn stale_answers_bridge_a_slow_or_failing_origin() {
    let (_fixture, origin, edges) = up("cache-stale");
    let get = |edge: &str, name| {
        fetch(
            edge,
            &format!("GET /{name}"),
            &[("x-answer", &format!("age: 9|cache-control: max-age=5, {name}=999"))],
        )
    };
    let names = ["stale-if-error", "stale-while-revalidate"];
    let old = names.map(|name| get(&edges[0], name));
    let strict = "must-revalidate,stale-if-error";
    assert_eq!(get(&edges[0], strict).0, 200);
    *origin.gate.write().unwrap() = true;
    assert_eq!(get(&edges[0], strict).0, 500);
    assert!(edges.iter().all(|edge| get(edge, names[0]) == old[0] && get(edge, "other").0 == 500));
    let mut gate = origin.gate.write().unwrap();
    assert!(edges.iter().all(|edge| get(edge, names[1]) == old[1]));
    *gate = false;
    drop(gate);
    within("the new answer", || edges.iter().all(|edge| get(edge, names[1]) != old[1]).then_some(()));
}

#[test]
fn a_client_with_a_cookie_takes_nothing_from_the_others() {
    let (_fixture, origin, edges) = up("cache-cookie");
    let guessed = ("x-answer", "last-modified: Wed, 01 Jan 2020 00:00:00 GMT");
    let reload = || {
        let headers = [guessed, ("cookie", "a=b"), ("cache-control", "max-age=0")];
        edges.iter().for_each(|edge| drop(fetch(edge, "GET /a", &headers)));
        origin.count()
    };
    let first = reload() + 1;
    assert_eq!(crowd(&edges, "GET /a", &[guessed]), [first].into());
    reload();
    assert_eq!(crowd(&edges, "GET /a", &[guessed]), [first].into());
    let events = ("x-answer", "content-type: text/event-stream|cache-control: max-age=99");
    assert_eq!(crowd(&edges, "GET /events", &[events]).len(), 30);
}

#[test]
fn a_cache_of_an_https_origin_does_not_start_without_root_certificates() {
    let fixture = Fixture::of("cache-roots", "cloud", seedbed::protocols::built_in());
    let cache = "[service.cache.params]\norigin = 'https://127.0.0.1:1'\nlisten = '127.0.0.1:0'";
    fixture.write_cluster("cloud.toml", &format!("nodes = 1\n{cache}"));
    fixture.write("no-roots.pem", "");
    let mut up = fixture.command(["up", "cloud.toml", "--dir", "cloud", "--detach"]);
    let ended =
        up.env("SSL_CERT_FILE", fixture.path("no-roots.pem")).env_remove("SSL_CERT_DIR").output().unwrap();
    let told = String::from_utf8_lossy(&ended.stderr).into_owned() + &fixture.read("cloud/n0/log");
    assert!(!ended.status.success() && told.contains("no root certificates"), "{told}");
}

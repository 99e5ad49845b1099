//! The rules of HTTP that all services share: conditions, slow and refused bodies, and the statuses 503 and 504.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::thread;

use crate::cloud::{ADMIN, Client};
use crate::fixture::{Fixture, LIMIT, within};

const ONE_NODE: &str = "nodes = 1
[service.access]
[service.kv]
[service.documents]
[service.files]
params.copies = 1";
const MIB: usize = 1 << 20;
const EARLY: &str = "Sat, 01 Jan 2000 00:00:00 GMT";
const LATE: &str = "Fri, 01 Jan 2100 00:00:00 GMT";
/// A key, a file and a document, each with a slash in its name.
const RESOURCES: [&str; 3] = ["kv/shop/a", "files/shop/a", "collections/shop/documents/x/a"];

/// A cloud of one node that takes files, and has the collection `shop`.
pub(crate) fn one_node(name: &str) -> Fixture {
    let fixture = Fixture::up_with(name, "cloud", ONE_NODE, &[]);
    let admin = Client::of(&fixture, 0, ADMIN);
    within("room for files", || {
        (admin.send("PUT /api/v1/files/first", &"x".repeat(5000)).0 < 300).then_some(())
    });
    admin.done("docs create shop");
    fixture
}

/// A request whose body the test sends when it likes.
struct Request(TcpStream);

struct Answer {
    status: u16,
    text: String,
}

impl Request {
    /// Sends the head. `line` is a method and a path below `/api/v1`, and `fields` are separated by `|`.
    fn begin(fixture: &Fixture, key_file: &str, line: &str, fields: &str, length: usize) -> Self {
        let mut stream = TcpStream::connect(fixture.api(0).unwrap()).unwrap();
        stream.set_read_timeout(Some(LIMIT)).unwrap();
        let (method, path) = line.split_once(' ').unwrap();
        let mut head =
            format!("{method} /api/v1/{path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
        head += &format!("Authorization: Bearer {}\r\n", fixture.read(key_file).trim());
        head += &format!("Content-Type: application/json\r\nContent-Length: {length}\r\n");
        for field in fields.split_terminator('|') {
            head += &format!("{field}\r\n");
        }
        stream.write_all((head + "\r\n").as_bytes()).unwrap();
        Self(stream)
    }

    /// Waits until the handler reads the body of a request with `Expect: 100-continue`. So the guard has let it in.
    fn await_continue(&self) {
        let lines = BufReader::new(&self.0).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        assert_eq!(head, ["HTTP/1.1 100 Continue"]);
    }

    fn end(mut self, body: &str) -> Answer {
        self.0.write_all(body.as_bytes()).expect("the node reads the whole body");
        let mut text = String::new();
        self.0.read_to_string(&mut text).unwrap();
        Answer { status: text[9..12].parse().unwrap(), text }
    }
}

impl Answer {
    fn field(&self, name: &str) -> &str {
        let value = self.text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        value.unwrap_or_else(|| panic!("no {name} in {}", self.text))
    }
}

fn ask(fixture: &Fixture, line: &str, fields: &str, body: &str) -> Answer {
    Request::begin(fixture, ADMIN, line, fields, body.len()).end(body)
}

/// The statuses of eight equal writes at once, in ascending order.
fn race(fixture: &Fixture, path: &str, fields: &str, padding: usize) -> Vec<u16> {
    let body = |nth| format!("{{\"n\":{nth},\"padding\":\"{}\"}}", " ".repeat(padding));
    let mut statuses: Vec<u16> = thread::scope(|scope| {
        let write =
            |nth| scope.spawn(move || ask(fixture, &format!("PUT {path}"), fields, &body(nth)).status);
        let writers: Vec<_> = (0..8).map(write).collect();
        writers.into_iter().map(|writer| writer.join().unwrap()).collect()
    });
    statuses.sort_unstable();
    statuses
}

#[test]
fn keys_files_and_documents_follow_the_same_conditions() {
    let fixture = one_node("requests-conditions");
    for path in RESOURCES {
        let tag =
            || ask(&fixture, &format!("GET {}", path.replace("/a", "%2Fa")), "", "").field("etag").to_owned();
        for (nth, (method, fields, status)) in [
            ("PUT", "If-Match: *", 412),
            ("PUT", "If-None-Match: *", 201),
            ("PUT", "If-None-Match: *", 412),
            ("PUT", "If-Match: W/TAG", 412),
            ("PUT", "If-Match: \"0\", \"x,y\"", 412),
            ("PUT", "If-None-Match: \"0\", W/TAG", 412),
            ("PUT", "If-Match: TAG|If-None-Match: TAG", 412),
            ("PUT", "If-None-Match: 7", 400),
            ("PUT", "If-Match: \"1\", TAG", 200),
            ("PUT", "If-Match: \"1\"|If-Match: TAG", 200),
            ("PUT", "If-Match: *|If-None-Match: \"1\"", 200),
            ("PUT", "If-Match: TAG|If-Unmodified-Since: EARLY", 200),
            ("PUT", "If-Unmodified-Since: LATE|If-Modified-Since: LATE", 200),
            ("GET", "If-Match: W/TAG", 412),
            ("GET", "If-Match: \"1\"|If-None-Match: TAG", 412),
            ("GET", "If-Match: TAG|If-None-Match: \"1\", W/TAG", 304),
            ("GET", "If-None-Match: \"1\"|If-Modified-Since: LATE", 200),
            ("DELETE", "If-None-Match: TAG", 412),
        ]
        .into_iter()
        .enumerate()
        {
            let fields = if fields.contains("TAG") { fields.replace("TAG", &tag()) } else { fields.into() };
            let fields = fields.replace("EARLY", EARLY).replace("LATE", LATE);
            let body = if method == "PUT" { format!("{{\"row\":{nth}}}") } else { String::new() };
            let answer = ask(&fixture, &format!("{method} {path}"), &fields, &body);
            assert_eq!(answer.status, status, "{method} {path} {fields}: {}", answer.text);
        }
        for padding in [0, 5000] {
            let statuses = race(&fixture, path, &format!("If-Match: \"1\", {}", tag()), padding);
            assert_eq!(statuses, [200, 412, 412, 412, 412, 412, 412, 412], "{path}");
            assert_eq!(
                race(&fixture, path, "If-Match: *|If-None-Match: \"1\"", padding + 1),
                [200; 8],
                "{path}"
            );
        }
    }

    let repeated =
        || ask(&fixture, "PUT kv/shop/a", "If-Match: *|Idempotency-Key: once", "1").field("etag").to_owned();
    assert_eq!(repeated(), repeated());

    let file = ask(&fixture, "GET files/shop/a", "", "");
    let (tag, modified, large) = (file.field("etag"), file.field("last-modified"), "x".repeat(MIB + 1));
    for (line, fields, body, status) in [
        ("GET files/shop/a", format!("If-Modified-Since: {modified}"), "", 304),
        ("GET files/shop/a", format!("If-Modified-Since: {EARLY}"), "", 200),
        ("GET files/shop/a", "If-Unmodified-Since: yesterday".into(), "", 200),
        ("GET files/shop/a", format!("If-Unmodified-Since: {EARLY}"), "", 412),
        ("GET files/shop/a", format!("Range: bytes=0-0|If-Range: {tag}"), "", 206),
        ("GET files/shop/a", format!("Range: bytes=0-0|If-Range: {modified}"), "", 206),
        ("GET files/shop/a", format!("Range: bytes=0-0|If-Range: W/{tag}"), "", 200),
        ("GET files/shop/a", format!("Range: bytes=0-0|If-Range: {LATE}"), "", 200),
        ("PUT files/shop/a", format!("If-Unmodified-Since: {EARLY}"), "small", 412),
        ("PUT files/shop/a", format!("If-Unmodified-Since: {EARLY}"), &large, 412),
        ("DELETE files/shop/a", format!("If-Unmodified-Since: {EARLY}"), "", 412),
        ("POST storage/moves/first?to=shop/a", format!("If-Unmodified-Since: {EARLY}"), "", 412),
        ("PUT files/shop/a", format!("If-Unmodified-Since: {modified}"), &large, 200),
    ] {
        assert_eq!(ask(&fixture, line, &fields, body).status, status, "{line} {fields}");
    }
}

#[test]
fn a_slow_body_is_refused_if_its_key_or_grant_has_gone_meanwhile() {
    let fixture = one_node("requests-slow");
    let admin = Client::of(&fixture, 0, ADMIN);
    let large = "x".repeat(2 * MIB);
    let checksum = format!("X-Checksum-Blake3: {}", blake3::hash(large.as_bytes()));
    let mut waiting = Vec::new();
    for (user, status) in [("removed", 401), ("demoted", 403)] {
        admin.user(user, "kv:write:shop/ files:write:shop/ documents:write:shop");
        let line = format!("POST storage/uploads/shop/{user}?size={}", large.len());
        let begun = Request::begin(&fixture, user, &line, &checksum, 0).end("").text;
        let upload: serde_json::Value = serde_json::from_str(begun.lines().last().unwrap()).unwrap();
        let resumed = format!("files/shop/{user}?upload={}&offset=0", upload["upload"]);
        let uploads = [("files/shop/large", &*large), (&resumed, &large)];
        for (path, body) in RESOURCES.map(|path| (path, "{}")).into_iter().chain(uploads) {
            let request =
                Request::begin(&fixture, user, &format!("PUT {path}"), "Expect: 100-continue", body.len());
            request.await_continue();
            let (start, last) = body.split_at(body.len() - 1);
            (&request.0).write_all(start.as_bytes()).unwrap();
            waiting.push((path.to_owned(), request, last.to_owned(), status));
        }
    }
    admin.done("user remove removed");
    for grant in ["kv:read:shop/", "files:read:shop/", "documents:read:shop"] {
        admin.done(&format!("user grant demoted {grant}"));
    }
    within("the end of key and grants", || {
        let status =
            |user| Client::of(&fixture, 0, user).status("DELETE /api/v1/collections/shop/documents/none");
        (status("removed") == 401 && status("demoted") == 403).then_some(())
    });
    for (path, request, last, status) in waiting {
        assert_eq!(request.end(&last).status, status, "{path}");
        assert_eq!(admin.status(&format!("GET /api/v1/{}", path.split('?').next().unwrap())), 404, "{path}");
    }
}

#[test]
fn clients_get_the_reason_for_a_refusal_and_the_name_of_a_download() {
    let fixture = one_node("requests-refusals");
    let large = "x".repeat(40 * MIB);
    for (key_file, line, status) in
        [("none", "PUT files/a", 401), (ADMIN, "PUT kv/a", 413), (ADMIN, "PUT none", 404)]
    {
        assert_eq!(Request::begin(&fixture, key_file, line, "", large.len()).end(&large).status, status);
    }
    let unsent = Request::begin(&fixture, "none", "PUT files/a", "Expect: 100-continue", large.len());
    assert_eq!(unsent.end("").status, 401);
    for path in RESOURCES {
        let packed =
            Request::begin(&fixture, ADMIN, &format!("PUT {path}"), "Transfer-Encoding: gzip, chunked", 0);
        assert_eq!(packed.end("2\r\n{}\r\n0\r\n\r\n").status, 501, "{path}");
    }
    assert_eq!(ask(&fixture, "PUT files/a/%C3%A4%22%20b.txt", "", "text").status, 201);
    assert_eq!(
        ask(&fixture, "GET files/a/%C3%A4%22%20b.txt", "", "").field("content-disposition"),
        "attachment; filename=\"__ b.txt\"; filename*=UTF-8''%C3%A4%22%20b.txt"
    );
    let admin = Client::of(&fixture, 0, ADMIN);
    admin.done("user add shop");
    for low_order in ["AAAA", "AQAA"] {
        let key = format!("{{\"encryption_key\":\"{low_order}{}=\"}}", "A".repeat(39));
        assert!(ask(&fixture, "PUT users/shop/encryption-key", "", &key).text.contains("low order"));
    }
    admin.done("kv put -1 -5.5");
    assert_eq!(admin.done("kv get -1"), "-5.5");
    assert_eq!(admin.run("kv put a --misspelt").code, Some(2));
}

#[test]
fn a_write_that_a_stopping_node_has_taken_gets_504() {
    let mut fixture = Fixture::up_with("requests-stop", "cloud", "nodes = 2\n[service.documents]", &[]);
    let admin = Client::of(&fixture, 0, ADMIN);
    within("a collection", || (admin.status("PUT /api/v1/collections/shop?copies=1") == 201).then_some(()));
    fixture.kill(1);
    thread::scope(|scope| {
        // It waits for a second copy, which cannot come.
        let write = scope.spawn(|| ask(&fixture, "PUT collections/shop/documents/a?copies=2", "", "{}"));
        within("the write", || {
            (ask(&fixture, "GET collections/shop/documents/a", "", "").status == 200).then_some(())
        });
        fixture.process(0).unwrap().ask_to_stop();
        let answer = write.join().unwrap();
        assert_eq!(answer.status, 504, "{}", answer.text);
    });
}

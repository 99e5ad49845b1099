//! Transfers of files when something is in the way: links, bad names, and nodes whose answers get lost.

use std::ffi::OsStr;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::thread;

use seedbed_client::{Error, blocking};

use crate::cloud::{ADMIN, Client};
use crate::requests::one_node;

#[test]
fn a_download_never_replaces_a_link() {
    let fixture = one_node("transfers-links");
    let admin = Client::of(&fixture, 0, ADMIN);
    for name in ["a", "z"] {
        admin.send(&format!("PUT /api/v1/files/d/{name}"), "new");
    }
    fixture.write("behind", "old");
    fs::create_dir(fixture.path("out")).unwrap();
    let links = [("link", "behind"), ("dangling", "nothing"), ("loop", "loop"), ("out/a", "../behind")];
    for (link, target) in links {
        symlink(target, fixture.path(link)).unwrap();
    }
    for (line, code) in [("d/a dangling", 2), ("d/a loop", 2), ("d/a out", 2), ("d out", 1)] {
        let refused = admin.run(&format!("files get {line}"));
        assert!(refused.code == Some(code) && refused.err.contains("symbolic link"), "{line}: {refused:?}");
    }
    assert_eq!([fixture.read("behind"), fixture.read("out/z")], ["old", "new"]);
    admin.done("files get d/a link");
    assert_eq!(fixture.read("behind"), "new");
    assert!(links.iter().all(|(link, _)| fixture.path(link).is_symlink()));
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "macOS refuses such long paths, and names that are not UTF-8")]
fn the_transfer_of_a_folder_goes_on_past_bad_files() {
    let fixture = one_node("transfers-folders");
    let admin = Client::of(&fixture, 0, ADMIN);
    let deep = format!("in/{}", format!("{}/", "d".repeat(250)).repeat(5));
    fs::create_dir_all(fixture.path(&deep)).unwrap();
    fs::write(fixture.path("in").join(OsStr::from_bytes(b"caf\xe9")), "Latin-1").unwrap();
    for name in ["in/b", "in/z", &format!("{deep}long")] {
        fixture.write(name, "small");
    }
    fixture.write("in/large", &"x".repeat(100_000));
    admin.done("files quota in 50kB");
    let upload = admin.run("files put in");
    assert_eq!((upload.code, upload.out.trim()), (Some(1), "uploaded: 2 (10 B); unchanged: 0; failed: 3"));
    for name in ["in/caf\\xe9", "d/long", "in/large"] {
        assert!(upload.err.contains(name), "{name}: {upload:?}");
    }

    let long = "n".repeat(300);
    for name in ["b/c", &long] {
        assert_eq!(admin.send(&format!("PUT /api/v1/files/in/{name}"), "small").0, 201);
    }
    admin.done("files mv first in/damaged");
    let chunks = fixture.path("cloud/n0/data/services/files/chunks/0000000001.pack");
    fs::File::options().write(true).open(chunks).unwrap().write_all(&vec![7; 1 << 20]).unwrap();
    let download = admin.run("files get in out");
    assert_eq!(
        (download.code, download.out.trim()),
        (Some(1), "downloaded: 2 (10 B); unchanged: 0; failed: 3")
    );
    for name in ["in/b/c", &long, "in/damaged"] {
        assert!(download.err.contains(name), "{name}: {download:?}");
    }
    assert_eq!(
        (fixture.read("out/z"), fs::read_dir(fixture.path("out")).unwrap().count()),
        ("small".into(), 2)
    );
}

#[test]
fn a_file_that_became_a_folder_is_named_and_nothing_is_deleted() {
    let fixture = one_node("transfers-conflicts");
    let admin = Client::of(&fixture, 0, ADMIN);
    let refused = |line: &str, code: i32, told: &str| {
        let output = admin.run(&format!("files {line}"));
        assert!(output.code == Some(code) && output.err.contains(told), "{line}: {output:?}");
    };
    // In the order of bytes, `d.txt` stands between `d` and `d/a`.
    for folder in ["old/d", "new/f/deep"] {
        fs::create_dir_all(fixture.path(folder)).unwrap();
    }
    for name in ["old/f", "old/d/a", "old/d.txt", "new/f/deep/a", "new/d", "new/other"] {
        fixture.write(name, name);
    }
    admin.done("files sync old w");
    for (line, code, told) in [
        ("sync new w", 1, "w/f is a file in the store"),
        ("sync new w", 1, "w/d/ is a folder in the store"),
        ("put new w", 1, "w/f is a file in the store"),
        ("sync new/f w/f", 1, "w/f is a file in the store"),
        ("sync new/d w/d", 2, "w/d/ is a folder in the store"),
        ("put new/d w/f/x/", 2, "w/f is a file in the store"),
        ("mv w/other w/d", 2, "w/d/ is a folder in the store"),
        ("mv w/d w/f", 2, "w/f is a file in the store"),
        ("sync --down new w", 1, "a folder has its name"),
        ("sync --down out w/f", 2, "w/f is a file in the store, not a folder"),
        ("get w new", 1, "a file has the name of its folder d"),
    ] {
        refused(line, code, told);
    }
    assert!(admin.pipe("files put - w/d", "new/d", "told").unwrap_err().contains("w/d/ is a folder"));
    let listing = admin.done("files ls -r w");
    let names: Vec<&str> = listing.lines().filter_map(|line| line.rsplit(' ').next()).collect();
    assert_eq!(names, ["w/d.txt", "w/d/a", "w/f", "w/other"]);

    for line in [
        "PUT /api/v1/files/w/f/deep/a?tree=true",
        "PUT /api/v1/files/w/d?tree=true",
        "POST /api/v1/storage/moves/w/other?to=w/d&tree=true",
        "POST /api/v1/storage/moves/w/other?to=w/f/a&tree=true",
    ] {
        assert_eq!(admin.send(line, "").0, 409, "{line}");
    }

    // Without that parameter, REST can write both, like S3. Either side can then be replaced.
    assert_eq!(admin.send("PUT /api/v1/files/w/f/deep/a", "").0, 201);
    assert_eq!(admin.send("PUT /api/v1/files/w/f/deep/a?tree=true", "new/f/deep/a").0, 200);
    refused("sync new/f w/f", 1, "w/f is a file in the store");
    refused("get w/f -", 0, "skipped the folder w/f/");
    // A file that moves is not in its own way.
    for line in
        ["rm w/f", "rm -r w/d/", "sync new w", "mv w/other w/other/x", "mv w/other/x w/other", "get w copy"]
    {
        admin.done(&format!("files {line}"));
    }
    for name in ["f/deep/a", "d", "other"] {
        assert_eq!(fixture.read(&format!("copy/{name}")), format!("new/{name}"));
    }
    admin.user("app", "files:write:w/f/").done("files sync new/f w/f");
}

/// Starts a server that gives each connection to `serve`, and returns its address.
fn server(serve: impl Fn(TcpStream) + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || listener.incoming().flatten().for_each(serve));
    address
}

/// A request with a text as its body, changed so that the node closes the connection after it.
fn read_request(stream: &TcpStream) -> String {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> =
        (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut request = head.join("\r\n") + "\r\nconnection: close\r\n\r\n";
    reader.take(length.unwrap_or(0)).read_to_string(&mut request).unwrap();
    request
}

fn exchange(api: &str, request: &str) -> String {
    let (mut node, mut answer) = (TcpStream::connect(api).unwrap(), String::new());
    node.write_all(request.as_bytes()).unwrap();
    node.read_to_string(&mut answer).unwrap();
    answer
}

fn refusal(status: u16) -> String {
    format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 15\r\n\r\n{{\"detail\":\"no\"}}")
}

#[test]
fn a_write_with_an_unknown_outcome_has_at_most_one_effect() {
    let fixture = one_node("transfers-unknown");
    let (admin, api) = (Client::of(&fixture, 0, ADMIN), fixture.api(0).unwrap());
    // It passes each write on, and answers 504. Under a name with `raced`, somebody else writes after that.
    let (node, token) = (api.clone(), fixture.token());
    let forgetful = server(move |mut stream| {
        let request = read_request(&stream);
        let mut answer = exchange(&node, &request);
        if request.starts_with("PUT") {
            answer = refusal(504);
            if let Some(line) = request.lines().next().filter(|line| line.contains("raced")) {
                let head = format!("host: localhost\r\nauthorization: Bearer {token}\r\nconnection: close");
                exchange(&node, &format!("{line}\r\n{head}\r\ncontent-length: 5\r\n\r\nlater"));
            }
        }
        stream.write_all(answer.as_bytes()).unwrap();
    });
    fixture.write("mine", "mine");
    let run = |line: &str| admin.run(&format!("{line} --api {forgetful}"));
    assert_eq!(run("files put mine").code, Some(0));
    let raced = run("files put mine raced");
    assert!(raced.code == Some(1) && raced.err.contains("may have been carried out"), "{raced:?}");
    assert_eq!(run("kv put raced mine").code, Some(0));
    assert_eq!([admin.done("files get raced -"), admin.done("kv get raced")], ["later", "later"]);

    let client =
        |first: &str| blocking::Client::new(&[first, &format!("http://{api}")], &fixture.token()).unwrap();
    let unknown = client(&forgetful).put_file("raced", "mine");
    assert!(matches!(unknown, Err(Error::Refused { status: 504, .. })), "{unknown:?}");
    assert_eq!(admin.done("files get raced -"), "later");

    // These two cannot have carried out the write, so the client asks the next node.
    let busy = server(|mut stream| {
        read_request(&stream);
        stream.write_all(refusal(503).as_bytes()).unwrap();
    });
    let hanging_up = server(|mut stream| stream.read_exact(&mut [0; 1000]).unwrap());
    assert_eq!(client(&busy).put_file("a", "mine").unwrap().size, 4);
    assert_eq!(client(&hanging_up).put_file("b", vec![0; 16 << 20]).unwrap().size, 16 << 20);
}

/// A client whose first node always gives this response, and whose second node accepts everything.
fn client_after(response: &str) -> blocking::Client {
    let responses = [response, "HTTP/1.1 204 X\r\nconnection: close\r\n\r\n"].map(str::to_owned);
    let nodes = responses.map(|response| {
        server(move |mut stream| {
            read_request(&stream);
            stream.write_all(response.as_bytes()).unwrap();
        })
    });
    blocking::Client::new(&nodes, "token").unwrap()
}

#[test]
fn after_the_503_of_a_proxy_the_client_repeats_only_reads() {
    let response = "HTTP/1.1 503 X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
    client_after(response).get_file("a").expect("the second node answers");
    let client = client_after(response);
    let unknown = client.delete_file("a");
    assert!(matches!(unknown, Err(Error::NoAnswer(_))), "{unknown:?}");
    client.delete_file("a").expect("the next request begins at the second node");
}

#[test]
fn a_misdirected_write_goes_to_the_next_node() {
    client_after(&refusal(421)).delete_file("a").expect("the second node answers");
}

//! The HTTP API with a certificate, and without one where it needs one.

use crate::fixture::{Fixture, within};

#[test]
fn the_api_speaks_tls_and_takes_a_renewed_certificate() {
    let fixture = Fixture::new("tls");
    let [first, second] =
        [(); 2].map(|()| rcgen::generate_simple_self_signed([fixture.host().to_string()]).unwrap());
    fixture.write("first.pem", &first.cert.pem());
    fixture.write("cert.pem", &first.cert.pem());
    fixture.write("key.pem", &first.signing_key.serialize_pem());
    fixture.write_cluster(
        "five.toml",
        "protocol = 'kv'\nnodes = 1\napi_cert = 'cert.pem'\napi_key = 'key.pem'\n",
    );
    assert!(fixture.succeed(&["up", "five.toml", "--dir", "five", "--detach"]).contains("https://"));
    let api = fixture.api(0).expect("an HTTP API");
    let ask = |scheme, trusted| {
        fixture.seedbed(["status", "--api", &format!("{scheme}://{api}"), "--ca-file", trusted])
    };
    assert!(ask("http", "first.pem").err.contains("this port speaks TLS"));

    fixture.write("cert.pem", &second.cert.pem());
    within("a warning of half a renewal", || fixture.read("five/n0/log").find("keeps its certificate"));
    assert_eq!(ask("https", "first.pem").code, Some(0));
    fixture.write("key.pem", &second.signing_key.serialize_pem());
    within("the new certificate", || ask("https", "cert.pem").code.filter(|code| *code == 0));
    assert!(ask("https", "first.pem").err.contains("--ca-file"));
}

#[test]
fn beyond_loopback_the_api_has_a_certificate_unless_it_is_to_be_plain() {
    let fixture = Fixture::alone("tls-signed");
    fixture.write("five.toml", "protocol = 'kv'\nnodes = 1\nhost = '0.0.0.0'\n");
    let up = |more: &[&str]| {
        fixture.succeed(&["down", "--dir", "five"]);
        let told = fixture.seedbed(["up", "five.toml", "--dir", "five", "--detach"].iter().chain(more));
        assert_eq!(told.code, Some(0), "{told:?}");
        told
    };
    assert!(up(&[]).err.contains("five/ca.pem"));
    let port = fixture.api(0).expect("an HTTP API").replace("0.0.0.0", "");
    let (secure, plain) = (format!("https://localhost{port}"), format!("http://localhost{port}"));
    fixture.succeed(&["kv", "put", "a", "b", "--api", &secure]);
    assert!(fixture.seedbed(["kv", "get", "a", "--api", &plain]).err.contains("this port speaks TLS"));

    // Clients keep their copy of the authority through a restore, and even on loopback TLS stays on.
    fixture.write("trusted.pem", &fixture.read("five/ca.pem"));
    fixture.back_up();
    fixture.restore();
    assert!(!up(&["--set", "host=127.0.0.1"]).err.contains("warning"));
    let secure = format!("https://{}", fixture.api(0).expect("an HTTP API"));
    assert_eq!(fixture.succeed(&["kv", "get", "a", "--api", &secure, "--ca-file", "trusted.pem"]), "b");

    let told = up(&["--set", "api_plain=true"]);
    assert!(told.err.contains("`api_plain` turns it off") && told.out.contains("http://"), "{told:?}");
    fixture.succeed(&["down", "--dir", "five"]);
    let file = fixture.read("five/n0/NODE.toml");
    for (line, cure) in
        [("plain = true", "without TLS: set `cert`"), ("token = \"../token\"", "needs a token")]
    {
        fixture.write("five/n0/NODE.toml", &file.replace(line, ""));
        let refused = fixture.seedbed(["node", "five/n0/NODE.toml"]);
        assert!(refused.code == Some(2) && refused.err.contains(cure), "{refused:?}");
    }
}

#[test]
fn a_second_start_keeps_the_certificate_of_the_first() {
    let fixture = Fixture::new("tls-kept");
    let own = rcgen::generate_simple_self_signed([fixture.host().to_string()]).unwrap();
    fixture.write("cert.pem", &own.cert.pem());
    fixture.write("key.pem", &own.signing_key.serialize_pem());
    fixture.write_cluster("five.toml", "protocol = 'kv'\nnodes = 1\n");
    fixture.succeed(&[
        "up",
        "five.toml",
        "--dir",
        "five",
        "--only",
        "--set=api_cert=cert.pem",
        "--set=api_key=key.pem",
    ]);
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--detach"]);
    let api = format!("https://{}", fixture.api(0).expect("an HTTP API"));
    fixture.succeed(&["status", "--api", &api, "--ca-file", "cert.pem"]);
}

#[test]
fn a_joined_node_beyond_loopback_signs_its_own_certificate() {
    let mut fixture = Fixture::alone("tls-joined");
    fixture.write_cluster("five.toml", "protocol = 'kv'\nnodes = 1\n");
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--detach"]);
    let token = fixture.succeed(&["token", "new", "five/n0/NODE.toml"]);
    let port = std::net::TcpListener::bind("0.0.0.0:0").unwrap().local_addr().unwrap().port();
    fixture.spawn(["join", &token, "--dir", "new", "--api", &format!("0.0.0.0:{port}")], "log");
    let api = format!("https://127.0.0.1:{port}");
    let list = ["kv", "list", "--api", &api, "--ca-file", "new/ca.pem", "--token-file", "new/token"];
    within("an answer over TLS", || fixture.seedbed(list).code.filter(|code| *code == 0));
}

#[test]
fn an_expired_certificate_is_named_in_the_log_and_by_the_command() {
    let fixture = Fixture::new("tls-expired");
    let mut terms = rcgen::CertificateParams::new([fixture.host().to_string()]).unwrap();
    terms.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let key = rcgen::KeyPair::generate().unwrap();
    fixture.write("cert.pem", &terms.self_signed(&key).unwrap().pem());
    fixture.write("key.pem", &key.serialize_pem());
    fixture.write_cluster(
        "five.toml",
        "protocol = 'kv'\nnodes = 1\napi_cert = 'cert.pem'\napi_key = 'key.pem'\n",
    );
    fixture.succeed(&["up", "five.toml", "--dir", "five", "--detach"]);
    within("the line", || fixture.read("five/n0/log").contains("HTTP API has expired").then_some(()));
    let api = format!("https://{}", fixture.api(0).expect("an HTTP API"));
    let told = fixture.seedbed(["status", "--api", &api, "--ca-file", "cert.pem"]).err;
    assert!(told.contains("renew the certificate") && !told.contains("--ca-file"), "{told}");
}

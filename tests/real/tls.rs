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
fn users_need_tls_beyond_loopback() {
    let fixture = Fixture::alone("tls-plain");
    let up = |name: &str, file: &str| {
        fixture.write("open.toml", &format!("nodes = 1\nhost = '0.0.0.0'\n{file}"));
        let code = fixture.seedbed(["up", "open.toml", "--dir", name, "--detach"]).code;
        (code, fixture.read(&format!("{name}/n0/log")).contains("without TLS"))
    };
    assert_eq!(up("refused", "service.access.protocol = 'access'"), (Some(2), true));
    assert_eq!(up("plain", "service.access.protocol = 'access'\napi_plain = true"), (Some(0), false));
    assert_eq!(up("warned", "protocol = 'kv'"), (Some(0), true));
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

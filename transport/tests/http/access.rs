//! Who may come in.

use seedbed_transport::http::{HttpServer, HttpServerError, Settings, Token};

use crate::fixture::{Fixture, Puppet, TOKEN};

#[tokio::test]
async fn reads_need_the_token_unless_they_are_opened_on_loopback() {
    // A server at all addresses listens on loopback, too.
    for (listen, has_open_reads, status) in
        [("127.0.0.1:0", false, 401), ("127.0.0.1:0", true, 200), ("0.0.0.0:0", true, 401)]
    {
        let fixture = Fixture::with(Puppet::default(), |settings| {
            settings.listen = listen.parse().unwrap();
            settings.has_open_reads |= has_open_reads;
        })
        .await;
        for path in ["/", "/healthz", "/readyz"] {
            assert_eq!(fixture.get_with(path, "").await.status, 200, "{path}");
        }
        for path in ["/metrics", "/api/v1/status", "/api/v1/events?follow=false"] {
            assert_eq!(fixture.get_with(path, "").await.status, status, "{listen} {path}");
            assert_eq!(fixture.get(path).await.status, 200, "{listen} {path}");
        }
        assert_eq!(fixture.post_with("/api/v1/commands", "", "{}").await.status, 401);
    }
}

#[tokio::test]
async fn whatever_changes_state_needs_the_token() {
    let fixture = Fixture::with(Puppet { takes_faults: true, ..Puppet::default() }, |_| {}).await;
    let wrong = [
        String::new(),
        "Authorization: Bearer sesame-sesame-sesamf\r\n".into(),
        format!("Authorization: Basic {TOKEN}\r\n"),
        format!("Authorization: {TOKEN}\r\n"),
        format!("Authorization: Bearer {}\r\n", &TOKEN[1..]),
        format!("Authorization: Bearer {TOKEN}x\r\n"),
        format!("Authorization: Bearer {TOKEN}\r\nAuthorization: Bearer {TOKEN}\r\n"),
        format!("Cookie: {TOKEN}\r\n"),
    ];
    for path in ["/api/v1/commands", "/api/v1/faults"] {
        for headers in &wrong {
            let answer = fixture.post_with(path, headers, "{}").await;
            assert_eq!(
                (answer.status, answer.header("www-authenticate")),
                (401, Some("Bearer")),
                "{headers}"
            );
            assert!(answer.detail().contains("Authorization: Bearer TOKEN"));
        }
        assert_ne!(fixture.post(path, "{}").await.status, 401);
        let lowercase = format!("authorization: bearer {TOKEN}\r\n");
        assert_ne!(fixture.post_with(path, &lowercase, "{}").await.status, 401);
    }
}

#[tokio::test]
async fn a_node_that_the_others_refuse_takes_no_commands() {
    let fixture = Fixture::with(Puppet { refused: true, ..Puppet::default() }, |_| {}).await;
    let answer = fixture.post("/api/v1/commands", "\"Hi\"").await;
    assert_eq!((answer.status, answer.detail().as_str()), (503, "nobody takes its messages"));
    assert_eq!(fixture.get("/api/v1/status").await.status, 200);
    assert_eq!(fixture.post("/api/v1/keys/revoke", "{}").await.status, 200);
}

#[tokio::test]
async fn without_a_token_nobody_may_change_anything() {
    let fixture = Fixture::with(Puppet::default(), |settings| settings.token = None).await;
    let answer = fixture.post("/api/v1/commands", "\"Hi\"").await;
    assert_eq!(answer.status, 403);
    assert!(answer.detail().contains("the server has none"));
}

#[tokio::test]
async fn a_public_server_without_a_token_does_not_start() {
    let settings = Settings::new("0.0.0.0:0".parse().unwrap());
    let error = HttpServer::start(settings, std::sync::Arc::new(Puppet::default())).await.unwrap_err();
    assert!(matches!(error, HttpServerError::NeedsToken { .. }));
    assert!(error.to_string().contains("listen on 127.0.0.1"));
}

#[tokio::test]
async fn an_address_in_use_is_named() {
    let fixture = Fixture::new().await;
    let settings = Settings::new(fixture.server.address());
    let error = HttpServer::start(settings, std::sync::Arc::new(Puppet::default())).await.unwrap_err();
    assert!(error.to_string().contains(&fixture.server.address().to_string()), "{error}");
}

#[tokio::test]
async fn requests_must_be_addressed_to_the_server() {
    let fixture =
        Fixture::with(Puppet::default(), |settings| settings.names.push("node.example".into())).await;
    for (host, status) in [
        ("Host: localhost", 200),
        ("Host: LOCALHOST:80", 200),
        ("Host: 127.0.0.1:7200", 200),
        ("Host: [::1]:7200", 200),
        ("Host: Node.example", 200),
        ("Host: attacker.example", 421),
        ("Host: localhost.attacker.example", 421),
        ("Host: 127.0.0.1.attacker.example", 421),
        ("Host: user@127.0.0.1", 400),
        ("Host: local host", 400),
        ("Host: ", 400),
        ("Host: localhost\r\nHost: localhost", 400),
        ("X-Host: localhost", 400),
    ] {
        let answer = fixture.send(format!("GET /healthz HTTP/1.1\r\n{host}\r\n\r\n")).await;
        assert_eq!(answer.status, status, "{host}: {answer:?}");
    }
    let request = "GET http://attacker.example/healthz HTTP/1.1\r\nHost: localhost\r\n\r\n";
    assert_eq!(fixture.send(request).await.status, 421);
}

#[tokio::test]
async fn other_pages_are_not_let_in_by_browsers() {
    let fixture = Fixture::new().await;
    let request = "GET /api/v1/status HTTP/1.1\r\nHost: localhost\r\nOrigin: http://attacker.example\r\n\r\n";
    let answer = fixture.send(request).await;
    assert_eq!(answer.header("access-control-allow-origin"), None);
    assert_eq!(answer.header("cross-origin-resource-policy"), Some("same-origin"));
    assert_eq!(answer.header("x-content-type-options"), Some("nosniff"));
    assert_eq!(answer.header("cache-control"), Some("no-store"));
    assert!(fixture.get("/").await.header("content-security-policy").unwrap().contains("default-src 'none'"));
}

#[test]
fn a_token_is_long_printable_and_never_shown() {
    for short in ["", "sesame", "fifteen letters", "with spaces inside it", "no\u{0}nul-here-please"] {
        assert!(Token::new(short).is_none(), "{short}");
    }
    let token = Token::new(&format!(" {TOKEN}\n")).unwrap();
    assert!(!format!("{token:?}").contains("sesame"));
}

#[tokio::test]
async fn pages_and_proxies_that_are_named_may_use_the_api() {
    let fixture = Fixture::with(Puppet::default(), |settings| {
        settings.names = vec!["cloud.example.org".into()];
        settings.origins = vec!["https://app.example.org".into()];
    })
    .await;
    let token = format!("Authorization: Bearer {TOKEN}\r\n");
    let get = |host: &str, headers: &str| {
        fixture.send(format!("GET /api/v1/status HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n"))
    };
    assert_eq!(get("cloud.example.org", &token).await.status, 200);
    assert_eq!(get("cloud.example.com", &token).await.status, 421);
    // The proxy is on this machine, too, and whoever uses it may not be.
    assert_eq!(get("cloud.example.org", "").await.status, 401);
    assert_eq!(get("127.0.0.1", "").await.status, 401);

    let allowed = "access-control-allow-origin";
    for (origin, is_allowed) in
        [("https://app.example.org", true), ("https://app.example.com", false), ("null", false)]
    {
        let headers = format!("Origin: {origin}\r\n{token}");
        let answer = get("127.0.0.1", &headers).await;
        assert_eq!(answer.header(allowed), is_allowed.then_some(origin));
        assert_eq!(answer.header("vary"), Some("origin"));
        // A browser asks without the token before it sends a request with it.
        let asks = format!(
            "OPTIONS /api/v1/commands HTTP/1.1\r\nHost: 127.0.0.1\r\nOrigin: {origin}\r\n\
             Access-Control-Request-Method: POST\r\nAccess-Control-Request-Headers: authorization\r\n\r\n"
        );
        let answer = fixture.send(asks).await;
        assert_eq!(
            (answer.status, answer.header(allowed)),
            (if is_allowed { 204 } else { 403 }, is_allowed.then_some(origin))
        );
    }
}

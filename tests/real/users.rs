//! Users of a cloud can do what their grants allow, as long as their keys are valid.

use serde_json::json;

use crate::cloud::{ADMIN, Client, up};
use crate::fixture::within;

#[test]
fn every_route_needs_a_key_and_a_grant() {
    let fixture = up("users-routes");
    let admin = Client::of(&fixture, 0, ADMIN);
    let (stranger, without_grants) = (Client::of(&fixture, 0, "none"), admin.user("none-granted", ""));
    let reader = admin.user(
        "reader",
        "access:read documents:read files:read kv:read services:read tasks:read cluster:admin",
    );
    let (mut public, mut for_users) = (Vec::new(), Vec::new());
    for (path, methods) in admin.send("GET /api/v1/openapi.json", "").1["paths"].as_object().expect("paths") {
        for method in methods.as_object().expect("methods").keys() {
            let parts: Vec<&str> =
                path.split('/').map(|part| if part.starts_with('{') { "1" } else { part }).collect();
            let line = format!("{} {}", method.to_uppercase(), parts.join("/"));
            let is_confidential = path == "/api/v1/cloud/audit" || path.starts_with("/api/v1/cloud/peer");
            assert_eq!(reader.status(&line) == 403, method != "get" || is_confidential, "{line}");
            if stranger.status(&line) != 401 {
                public.push(path.clone());
            } else if without_grants.status(&line) != 403 {
                for_users.push(path.clone());
            }
        }
    }
    assert_eq!(
        public,
        [
            "/",
            "/api/v1/openapi.json",
            "/api/v1/shared",
            "/api/v1/storage/downloads/{link}",
            "/healthz",
            "/page.css",
            "/page.js",
            "/readyz"
        ]
    );
    assert_eq!(
        for_users,
        [
            "/api/v1/cloud/verdict",
            "/api/v1/collections",
            "/api/v1/services",
            "/api/v1/shares",
            "/api/v1/shares/{id}",
            "/api/v1/users/{user}/encryption-key",
            "/api/v1/whoami"
        ]
    );
}

#[test]
fn users_see_their_own_keys_collections_and_tasks() {
    let fixture = up("users-grants");
    let admin = Client::of(&fixture, 1, ADMIN);
    let shop = admin.user("shop", "kv:write:shop/ documents:write:shop-* tasks:write");
    let submit = "task submit --program primes --argument 100 --wait";
    for line in ["docs create shop-orders", "docs create wages", "kv put other 1", submit] {
        admin.done(line);
    }
    for line in ["docs add shop-orders {}", "kv put shop/ä+b 1", submit, "task result 1"] {
        shop.done(line);
    }
    assert_eq!(shop.done("docs list"), "shop-orders");
    assert_eq!(shop.send("GET /api/v1/kv?prefix=shop/&after=a", "").1["items"][0]["key"], "shop/ä+b");
    assert_eq!(shop.send("GET /api/v1/tasks", "").1["tasks"][0]["task"], 1);
    for (status, line) in [
        (403, "GET /api/v1/kv/other"),
        (403, "GET /api/v1/kv"),
        (403, "GET /api/v1/kv?prefix=shop"),
        (403, "GET /api/v1/kv-changes?prefix=shop/&prefix="),
        (403, "PUT /api/v1/kv/shop%2Fa?lease=1"),
        (403, "DELETE /api/v1/leases/1"),
        (403, "GET /api/v1/collections/wages/documents"),
        (403, "DELETE /api/v1/collections/shop-orders"),
        (403, "GET /api/v1/tasks?user=2"),
        (404, "GET /api/v1/tasks/0"),
        (404, "GET /api/v1/tasks/0/result"),
    ] {
        assert_eq!(shop.status(line), status, "{line}");
    }
    assert!(admin.run("user grant shop kw:read").err.contains("no service `kw`"));
    assert!(admin.run("user grant shop tasks:read:a").err.contains("has no name"));
}

#[test]
fn wrong_expired_and_removed_keys_are_refused() {
    let fixture = up("users-keys");
    let admin = Client::of(&fixture, 0, ADMIN);
    admin.user("app", "kv:read");
    let refusal = |file, reason| {
        let client = Client::of(&fixture, 4, file);
        within(reason, || client.run("kv list").err.find(reason));
    };
    let key = fixture.read("app");
    let (head, _) = key.rsplit_once('-').expect("a secret");
    fixture.write("forged", &format!("{head}-{}", "0".repeat(64)));
    refusal("forged", "the key is wrong");
    admin.done("user add-key app short --lifetime 1s");
    refusal("short", "has expired");

    // Node 4 has no replica of the users.
    let app = Client::of(&fixture, 4, "app");
    let mut stream = app.open("GET /api/v1/kv-changes", "");
    assert_eq!(stream.status(), 200);
    admin.done("user revoke app kv:read");
    stream.body_mut().read_to_string().expect("the stream ends with its grant");
    app.done(&format!("user remove-key app {}", head.trim_start_matches("seedbed-user-secret-")));
    refusal("app", "was removed");
}

#[test]
fn only_the_public_half_of_an_encryption_key_is_registered() {
    let fixture = up("users-encryption");
    let admin = Client::of(&fixture, 0, ADMIN);
    let (sender, receiver) = (admin.user("sender", ""), admin.user("receiver", ""));
    // The first pair of RFC 7748, section 6.1.
    fixture.write("private", "dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=\r\n");
    receiver.done("user encryption-key receiver private");
    assert!(sender.run("user encryption-key receiver another").err.contains("no grant"));
    let public = json!({ "encryption_key": "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=" });
    assert_eq!(sender.send("GET /api/v1/users/receiver/encryption-key", ""), (200, public));
}

#[test]
fn commands_know_a_service_by_the_alias_of_its_protocol() {
    let fixture = up("users-aliases");
    let admin = Client::of(&fixture, 0, ADMIN);
    admin.done("user add ada functions:read");
    assert!(admin.done("user list").contains("services:read"));
    admin.done("user revoke ada functions:read");
    assert!(!admin.done("user list").contains(":read"));
    admin.done("members list --service users");
    assert_eq!(admin.run("ask --service users 0").err, admin.run("ask --service access 0").err);
}

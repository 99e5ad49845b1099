//! A share grants its views to its viewer, and no more.

use std::thread;

use crate::cloud::{ADMIN, Client, fetch};
use crate::fixture::{Fixture, within};

fn up(name: &str) -> Fixture {
    let fixture = Fixture::up_with(name, "cloud", "nodes = 3\n[service.access]\n[service.files]", &[]);
    fixture.write("picture", "0123456789");
    fixture
}

#[test]
fn a_link_has_its_views_on_all_nodes_together() {
    let fixture = up("shares-link");
    let link = Client::of(&fixture, 0, ADMIN).done("share picture --views 4 --until 2d");
    let secret = ("x-share-secret", link.split_once("#share=").unwrap().1);
    let apis = [0, 1, 2].map(|node| format!("http://{}/api/v1/shared", fixture.api(node).unwrap()));
    let view = |id: usize, line, range| {
        fetch(&apis[id % 3], line, &[secret, ("idempotency-key", &id.to_string()), ("range", range)])
    };
    assert_eq!(fetch(&apis[0], "GET ", &[(secret.0, &format!("{}0", secret.1))]).0, 404);
    assert_eq!((view(1, "HEAD ", "bytes=0-").0, view(2, "GET ", "bytes=99-").0), (206, 416));
    assert_eq!(
        (view(0, "GET ", "bytes=0-3").1, fixture.succeed(&["view", &link])),
        ("0123".into(), "0123456789".into())
    );
    let granted = thread::scope(|scope| {
        let clients: Vec<_> =
            (10..40).map(|id| scope.spawn(move || view(id, "GET ", "bytes=0-").0)).collect();
        clients.into_iter().map(|client| client.join().unwrap()).filter(|status| *status != 410).count()
    });
    assert_eq!((granted, &*view(0, "GET ", "bytes=4-").1), (2, "456789"));
    fixture.back_up();
    fixture.restore();
    assert!(Client::of(&fixture, 1, ADMIN).run(&format!("view {link}")).err.contains("no views left"));
}

#[test]
fn a_share_is_for_one_user_and_one_content_until_its_end() {
    let fixture = up("shares-users");
    let admin = Client::of(&fixture, 0, ADMIN);
    let [owner, shop, other] =
        [("owner", "files:write"), ("shop", ""), ("other", "")].map(|(name, grant)| admin.user(name, grant));
    let public = shop.done("user encryption-key shop shop.private");
    let [first, second, short] = ["shop", &public, "shop --until 1s"]
        .map(|with| owner.done(&format!("share picture --views 999 --with {with}")));
    let refuses =
        |client: &Client<'_>, link: &str, cause| client.run(&format!("view {link}")).err.contains(cause);
    assert_eq!(shop.done(&format!("view {second}")), "0123456789");
    assert_eq!(
        [&admin, &owner, &shop, &other].map(|client| client.done("shares").lines().count()),
        [4, 4, 4, 1]
    );
    within("the end", || refuses(&shop, &short, "expired").then_some(()));
    let remove = format!("shares --remove {}", second.split_once('=').unwrap().1);
    assert_eq!([&shop, &owner].map(|client| client.run(&remove).code), [Some(2), Some(0)]);
    owner.done("files put shop.private picture");
    assert!(
        refuses(&other, &first, "somebody else")
            && refuses(&shop, &second, "no such share")
            && refuses(&shop, &first, "replaced")
    );
    let states = || {
        let listing = admin.done("shares");
        let mut states: Vec<_> =
            listing.lines().skip(1).filter_map(|line| line.split_whitespace().last()).collect();
        states.sort_unstable();
        states.join(" ")
    };
    assert_eq!(states(), "expired file_replaced");
    owner.done("files mv picture stored");
    for with in ["shop", "other"] {
        owner.done(&format!("share stored --with {with}"));
    }
    assert_eq!(states(), "expired file_missing live live");
    shop.done(&format!("view {}", owner.done("share stored --with shop")));
    admin.done("user remove other");
    assert_eq!(states(), "expired file_missing live used_up viewer_removed");
    admin.done("user remove owner");
    assert_eq!(states(), "expired file_missing owner_lost_grant owner_lost_grant used_up");
    assert!(refuses(&shop, &first, "lost the grant"));
}

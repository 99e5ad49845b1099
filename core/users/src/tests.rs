use std::sync::Arc;

use seedbed_contract::{Machine, Moment};

use super::*;

fn directory() -> Directory {
    Directory::new(&Arc::new([7; 32]))
}

/// Always with the same draw, so that ids of keys count from 0.
fn change(directory: &mut Directory, user: &str, change: Change) -> Answer {
    directory.apply(Moment::default(), &Entry { user: user.into(), change }, &mut Vec::new())
}

fn credential(directory: &Directory, id: u64) -> Option<Box<Credential>> {
    let Answer::Key(credential) = directory.query(&Query::Key(id), true)? else { return None };
    Some(credential)
}

#[test]
fn a_grant_covers_lower_levels_of_its_service() {
    let grant: Grant = "kv:write:a:b/".parse().unwrap();
    assert_eq!(grant.to_string(), "kv:write:a:b/");
    assert!(grant.allows("kv", Level::Read, "a:b/") && grant.allows("kv", Level::Write, "a:b/c"));
    assert!(!grant.allows("kv", Level::Admin, "a:b/c") && !grant.allows("kv", Level::Read, "a:b"));
    assert!(!grant.allows("tasks", Level::Read, "a:b/c") && "kv".parse::<Grant>().is_err());
}

#[test]
fn a_grant_covers_its_name_and_what_lies_below_it() {
    let names = ["", "test", "test/", "test/a", "test*", "testimonials", "tes"];
    for (text, covered) in [
        ("test", &["test", "test/", "test/a"][..]),
        ("test/", &["test/", "test/a"]),
        ("test/*", &["test/", "test/a"]),
        ("test*", &["test", "test/", "test/a", "test*", "testimonials"]),
        ("test**", &["test*"]),
        ("*", &names),
        ("", &names),
    ] {
        let grant: Grant = format!("kv:read:{text}").parse().unwrap();
        let allowed: Vec<&str> =
            names.into_iter().filter(|name| grant.allows("kv", Level::Read, name)).collect();
        assert_eq!(allowed, covered, "{text}");
        assert_eq!(grant.to_string().parse().as_ref(), Ok(&grant));
        assert_eq!(postcard::from_bytes::<Grant>(&postcard::to_vec(&grant).unwrap()).unwrap(), grant);
    }
    let grant: Grant = "kv:read:test".parse().unwrap();
    assert!(grant.allows_all("kv", Level::Read, "test/") && !grant.allows_all("kv", Level::Read, "test"));
}

#[test]
fn a_grant_of_version_1_stays_a_prefix() {
    let stored = b"\x02kv\x01\x04app-";
    let grant: Grant = postcard::from_bytes(stored).unwrap();
    assert_eq!(grant.to_string(), "kv:write:app-*");
    assert_eq!(postcard::to_vec(&grant).unwrap(), stored);
}

#[test]
fn only_exact_names_wait_for_version_2() {
    for (text, version) in [("kv:read", 1), ("kv:read:a/", 1), ("kv:read:a*", 1), ("kv:read:a", 2)] {
        let grant: Grant = text.parse().unwrap();
        let revoke = Change::revoke(grant.service.clone(), grant.names.clone());
        for change in [Change::Add(vec![grant.clone()]), Change::Grant(grant), revoke] {
            assert_eq!(Directory::entry_version(&Entry { user: "app".into(), change }), version, "{text}");
        }
    }
}

#[test]
fn a_name_and_a_prefix_of_the_same_text_are_revoked_separately() {
    let mut directory = directory();
    change(&mut directory, "app", Change::Add(vec!["kv:read:a*".parse().unwrap()]));
    let mut revoke = |names: &str| change(&mut directory, "app", Change::revoke("kv".into(), names.into()));
    assert_eq!(revoke("a"), Answer::Refused(AccessError::NoGrant));
    assert_eq!(revoke("a*"), Answer::Changed);
}

#[test]
fn a_new_user_of_an_old_name_inherits_nothing() {
    let mut directory = directory();
    change(&mut directory, "app", Change::Add(vec!["kv:read".parse().unwrap()]));
    change(&mut directory, "app", Change::AddKey { expires: None });
    assert_eq!(credential(&directory, 0).unwrap().user.number, 1);
    change(&mut directory, "app", Change::Remove);
    change(&mut directory, "app", Change::Add(Vec::new()));
    assert_eq!(credential(&directory, 0), None);
    assert_eq!(directory.users.get("app"), Some(&User { name: "app".into(), number: 2, ..User::default() }));
}

#[test]
fn names_grants_and_keys_have_limits() {
    let mut directory = directory();
    for name in ["", "App", "..", "a/b", "ä", &"a".repeat(NAME_MAX + 1)] {
        assert_eq!(change(&mut directory, name, Change::Add(Vec::new())), Answer::Refused(AccessError::Name));
    }
    let grants = (0..=GRANTS_MAX).map(|nth| format!("kv:read:{nth}").parse().unwrap()).collect();
    let too_many = Answer::Refused(AccessError::TooMany);
    assert_eq!(change(&mut directory, "app", Change::Add(grants)), too_many);
    assert_eq!(change(&mut directory, "app", Change::Add(Vec::new())), Answer::Changed);
    let refused =
        (0..99).position(|_| change(&mut directory, "app", Change::AddKey { expires: None }) == too_many);
    assert_eq!(refused, Some(KEYS_MAX));
}

#[test]
fn pages_hold_everything_but_secrets() {
    let (mut first, mut second) = (directory(), directory());
    for name in (0..400).map(|nth| format!("app{nth}")) {
        change(&mut first, &name, Change::Add(vec![format!("kv:read:{name:200}").parse().unwrap()]));
        change(&mut first, &name, Change::AddKey { expires: Some(5) });
    }
    let secret = credential(&first, 9).unwrap().secret;
    let (mut place, mut pages) = (Some(bytes::Bytes::new()), 0);
    while let Some(page) = place.map(|place| first.page(&place)) {
        assert!(
            second.load(&page.bytes)
                && page.bytes.windows(32).all(|bytes| bytes != secret && bytes != [7; 32])
        );
        (place, pages) = (page.next, pages + 1);
    }
    assert!(pages > 1);
    assert_eq!(postcard::to_vec(&first), postcard::to_vec(&second));
    assert_eq!(credential(&second, 9).unwrap().secret, secret);
    assert_ne!(credential(&second, 8).unwrap().secret, secret);
}

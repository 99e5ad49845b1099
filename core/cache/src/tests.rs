//! Tests of the eviction policies, the owners of keys, and the store.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;

use super::*;

impl Cached for &str {
    fn size(&self) -> u64 {
        100
    }

    fn has_tag(&self, tag: &str) -> bool {
        *self == tag
    }
}

fn hits(load: &Load, policy: Policy, capacity: u64) -> u64 {
    let (mut eviction, mut held, mut hits) = (Eviction::new(policy, capacity), OrderedSet::new(), 0);
    for Request { key, next } in (0..).map_while(|number| load.request(number)) {
        if held.insert(key) {
            let evicted = eviction.admit(key, next);
            assert_eq!(
                held.len() as u64 > capacity,
                evicted.is_some_and(|key| held.remove(&key)),
                "{policy}"
            );
        } else {
            eviction.hit(key, next);
            hits += 1;
        }
    }
    hits
}

/// The OLTP trace of Megiddo and Modha (FAST 2003), with 1,000 pages. The figures are those of an independent simulation.
#[test]
#[expect(clippy::disallowed_methods, reason = "reads public data")]
#[ignore = "needs public data, in the folder that SEEDBED_TEST_DATA names"]
fn hit_ratios_on_the_oltp_trace() {
    let folder =
        std::env::var_os("SEEDBED_TEST_DATA").expect("SEEDBED_TEST_DATA names the folder of the public data");
    let folder = std::path::Path::new(&folder);
    let (packed, mut load) = (std::fs::read(folder.join("cache/arc-OLTP.lis.zst")).unwrap(), Load::default());
    load.written.trace = Some(String::new());
    load.supply_shared(&|_: &str| {
        Ok(std::io::read_to_string(ruzstd::decoding::StreamingDecoder::new(&packed[..]).unwrap()).unwrap())
    })
    .unwrap();
    let policies = Policy::ALL.iter().filter(|policy| **policy != Policy::WTinylfu);
    let found: Vec<_> =
        policies.map(|policy| format!("{:.2}", hits(&load, *policy, 1000) as f64 / 9141.45)).collect();
    assert_eq!(found, ["28.53", "32.83", "33.27", "13.83", "32.56", "40.84", "38.94", "53.61"]);
}

#[test]
fn each_policy_fills_its_capacity_and_none_beats_belady() {
    for (sample, capacity) in (0..).zip([1, 2, 3, 9, 10, 50, 101]) {
        let mut load = Load::default();
        (load.written.sample, load.written.keys, load.written.requests) = (Some(sample), 4 * capacity, 3000);
        load.supply_shared(&|_: &str| unreachable!()).unwrap();
        let hits = |policy| hits(&load, policy, capacity);
        assert_eq!(Policy::ALL.iter().copied().map(hits).max(), Some(hits(Policy::Belady)));
    }
}

#[test]
fn a_new_node_takes_its_share_and_moves_no_other_key() {
    let owners =
        (0..30_000u32).map(|key| [5, 6].map(|nodes| owner(&key.to_le_bytes(), (0..nodes).map(NodeId))));
    let moved: Vec<_> = owners.filter(|[before, after]| before != after).collect();
    assert!((4800..5200).contains(&moved.len()) && moved.iter().all(|[_, after]| *after == Some(NodeId(5))));
}

#[test]
fn purges_remove_what_they_cover_and_forgotten_ones_everything() {
    let (mut store, mut history) = (Store::new(1000), History::default());
    for key in ["/a", "/%61?b", "/ab", "/ab/c", "/d", "/e", "/"] {
        store.insert(key, key, false);
    }
    for (purge, left) in [
        (Purge::Path("/index.html".into()), 6),
        (Purge::Path("/a".into()), 4),
        (Purge::Prefix("/a".into()), 2),
        (Purge::Tag("/d".into()), 1),
    ] {
        history.push(purge);
        store.purge(&Arc::new(history.clone()));
        assert_eq!(store.used().0, left);
    }
    assert!(!store.is_current("/ab", &"", 2) && store.is_current("/ab", &"", 3));
    (0..99).for_each(|_| history.push(Purge::Tag("other".into())));
    store.purge(&Arc::new(history));
    assert_eq!((store.used(), store.is_current("/e", &"", 3)), ((0, 0), false));
}

#[test]
fn a_scan_of_copies_leaves_the_owned_keys() {
    let mut store = Store::new(10_400);
    (0..999).for_each(|key| store.insert(&format!("/{key:03}"), "", key >= 90));
    assert!(store.used() == (100, 10_400) && (0..90).all(|key| store.peek(&format!("/{key:03}")).is_some()));
}

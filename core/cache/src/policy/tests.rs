//! Tests of custom eviction, alone and in a store.

use std::panic::catch_unwind;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::policy::{self, Definition, Failure, Policies};
use seedbed_contract::settings::{Bytes, Node, Table, Value};
use seedbed_contract::table::ColumnName;
use seedbed_contract::{Dice, Keys, Life, NodeId};
use serde::Deserialize;

use super::classic::{Clock, Fifo, Lfu, Lru, Sieve};
use super::*;
use crate::sizes::size_of_path;
use crate::{Eviction, History, Load, Policy, Purge, Store};

fn directory<P: policy::Policy + EvictionPolicy>(capacity: u64) -> Directory {
    let mut policies = Policies::default();
    let params = Node::unwritten(Value::Table(Table::default()));
    policies.choose(&Definition::of::<dyn EvictionPolicy, P>(), &params).unwrap();
    Directory::new(
        &policies.factory().unwrap(),
        capacity,
        &Dice::new(&Keys::from_seed(0), NodeId(0), Life(0), 0),
    )
}

fn keys(admission: &Admission) -> Vec<u64> {
    admission.evicted.iter().map(|item| item.key).collect()
}

/// Refuses copies, and always evicts the key 7.
#[derive(Clone, Deserialize, Serialize)]
struct Seven;

impl policy::Policy for Seven {
    const NAME: &'static str = "seven";
    type Params = ();

    fn new((): &()) -> Self {
        Self
    }
}

impl EvictionPolicy for Seven {
    fn admit(&mut self, item: &Item, _: &Usage, _: &mut Context<'_>) -> bool {
        !item.is_copy
    }

    fn evict(&mut self, _: &Item, _: &Usage, _: &mut Context<'_>) -> u64 {
        7
    }

    fn insert(&mut self, _: &Item, _: &mut Context<'_>) {}

    fn remove(&mut self, _: &Item, _: &mut Context<'_>) {}
}

#[test]
fn the_classics_evict_what_their_namesakes_for_equal_sizes_do() {
    const CAPACITY: u64 = 20;
    let mut load = Load::default();
    load.written.requests = 1000;
    load.supply_shared(&|_: &str| unreachable!()).unwrap();
    for (policy, mut directory) in [
        (Policy::Fifo, directory::<Fifo>(CAPACITY)),
        (Policy::Lru, directory::<Lru>(CAPACITY)),
        (Policy::Clock, directory::<Clock>(CAPACITY)),
        (Policy::Lfu, directory::<Lfu>(CAPACITY)),
        (Policy::Sieve, directory::<Sieve>(CAPACITY)),
    ] {
        let mut eviction = Eviction::new(policy, CAPACITY);
        let mut held = OrderedSet::new();
        for request in (0..).map_while(|number| load.request(number)) {
            if held.insert(request.key) {
                let expected = Vec::from_iter(eviction.admit(request.key, request.next));
                assert_eq!(keys(&directory.offer(Item::new(request.key, 1))), expected, "{policy}");
                held.retain(|key| !expected.contains(key));
            } else {
                eviction.hit(request.key, request.next);
                directory.hit(request.key);
            }
        }
    }
}

#[test]
fn a_large_object_evicts_several_and_an_oversized_one_none() {
    let mut directory = directory::<Lru>(10);
    for key in 0..5 {
        directory.offer(Item::new(key, 2));
    }
    assert_eq!(directory.offer(Item::new(8, 11)), Admission::default());
    assert_eq!(keys(&directory.offer(Item::new(9, 5))), [0, 1, 2]);
    assert_eq!(directory.usage(), Usage { capacity: 10, used: 9, items: 3 });
}

#[test]
fn sieve_continues_after_the_key_under_its_hand_is_removed() {
    let mut directory = directory::<Sieve>(3);
    for key in 0..3 {
        directory.offer(Item::new(key, 1));
    }
    directory.hit(0);
    assert_eq!(keys(&directory.offer(Item::new(3, 1))), [1]);
    directory.remove(2);
    directory.remove(3);
    assert_eq!(keys(&directory.offer(Item::new(4, 3))), [0]);
}

#[test]
fn evicting_an_absent_key_is_illegal() {
    for (key, why) in [(2, "7 is not in the cache"), (7, "only `admit` can refuse")] {
        let mut directory = directory::<Seven>(1);
        directory.offer(Item::new(1, 1));
        let payload = catch_unwind(move || directory.offer(Item::new(key, 1))).unwrap_err();
        let message = Failure::message_of(&*payload);
        assert!(message.contains(why) && message.contains("capacity: 1"), "{message}");
    }
}

#[test]
fn a_store_tells_its_policy_of_hits_and_purges() {
    let mut store = Store::with_policy(directory::<Lru>(306));
    for key in ["/a", "/b", "/c"] {
        store.insert(key, "", false);
    }
    let mut history = History::default();
    history.push(Purge::Path("/a".into()));
    store.purge(&Arc::new(history));
    store.get("/b");
    store.insert("/d", "", false);
    store.insert("/e", "", false);
    assert!(store.peek("/b").is_some() && store.peek("/c").is_none());
    store.remove("/d");
    assert_eq!(store.used(), (2, 204));
}

#[test]
fn a_refused_replacement_leaves_no_old_value() {
    let mut store = Store::with_policy(directory::<Seven>(1000));
    store.insert("/a", "old", false);
    store.insert("/a", "new", true);
    assert_eq!(store.used(), (0, 0));
}

#[test]
fn objects_get_their_sizes_from_a_list_or_a_column() {
    let mut load = Load::default();
    load.written.sizes = Some(vec![Bytes(10), Bytes(20)]);
    let small = (0..1000).filter(|key| size_of_path(&load.path(*key)) == 10).count();
    assert!((450..550).contains(&small), "{small}");

    load.written.trace = Some("trace".into());
    load.written.trace_keys.size_column = Some(ColumnName::Title("size".into()));
    let table = "key,size\n1,100\n2,5\n1,300\n";
    assert_eq!(load.supply_shared(&|_: &str| Ok(table.into())).unwrap_err().0, "sizes");
    load.written.sizes = None;
    load.supply_shared(&|_: &str| Ok(table.into())).unwrap();
    assert_eq!([1, 2].map(|key| size_of_path(&load.path(key))), [300, 5]);
    for (text, why) in [("key,size\n1,big\n", "line 2"), ("key,bytes\n1,2\n", "no column")] {
        assert!(load.supply_shared(&|_: &str| Ok(text.into())).unwrap_err().1.contains(why));
    }
}

/// The requests of a seed, each drawn with the dice of another step.
fn requests_of_seed(mut load: Load, seed: u64) -> Vec<crate::Request> {
    load.written.requests = 200;
    load.supply_shared(&|_: &str| Ok(String::new())).unwrap();
    let keys = Keys::from_seed(seed);
    let load = load.drawn_ahead(&Dice::new(&keys, NodeId(1), Life(0), 0)).unwrap_or(load);
    let request = |number| load.request_of_run(number, &Dice::new(&keys, NodeId(0), Life(0), 3 * number));
    (0..300).filter_map(request).collect()
}

#[test]
fn each_seed_draws_its_own_requests_unless_the_load_fixes_them() {
    let differ = |per_seed, sample| {
        let mut load = Load::default();
        (load.written.per_seed, load.written.sample) = (per_seed, sample);
        requests_of_seed(load.clone(), 1) != requests_of_seed(load, 2)
    };
    assert!(differ(None, None) && differ(Some(true), None));
    assert!(!differ(Some(false), None) && !differ(None, Some(0)) && !differ(None, Some(1)));
}

#[test]
fn a_load_that_looks_ahead_has_the_same_requests_and_knows_each_next_one() {
    let mut ahead = Load::default();
    ahead.look_ahead();
    for seed in [1, 2, 1] {
        let keys: Vec<u64> = requests_of_seed(Load::default(), seed).iter().map(|it| it.key).collect();
        let next = |number: usize| (number + 1..keys.len()).find(|later| keys[*later] == keys[number]);
        let expected = (0..200).map(|number| crate::Request {
            key: keys[number],
            next: next(number).map_or(u64::MAX, |it| it as u64),
        });
        assert_eq!(requests_of_seed(ahead.clone(), seed), expected.collect::<Vec<_>>());
    }
}

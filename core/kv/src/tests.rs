use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Duration, Machine, Moment, Time};
use seedbed_core_log::Flaw;

use super::store::{Rules, Store};
use super::{Answer, Change, Entry, Limit, Query, VALUE_MAX};

/// A store that gets one entry after another, a second apart.
struct Bench {
    store: Store,
    index: u64,
    now: Time,
}

impl Bench {
    fn new(size: u64) -> Self {
        Self { store: Store::new(&Arc::new(Rules { size, flaw: Flaw::None })), index: 0, now: Time(0) }
    }

    fn apply(&mut self, entry: Entry) -> Answer {
        let moment = self.pass(1);
        self.store.apply(moment, &entry, &mut Vec::new())
    }

    fn pass(&mut self, seconds: u64) -> Moment {
        self.index += 1;
        self.now += Duration::from_secs(seconds);
        let moment = Moment { index: self.index, now: self.now, draw: 0 };
        self.store.advance(moment, &mut Vec::new());
        moment
    }

    fn put(&mut self, key: &str, value: &str, lease: Option<u64>, expected: Option<u64>) -> Answer {
        self.apply(Entry::Put {
            key: key.into(),
            value: Bytes::copy_from_slice(value.as_bytes()),
            lease,
            expected,
        })
    }

    fn version(&self, key: &str) -> Option<u64> {
        match self.store.query(&Query::Get { key: key.into() }, true) {
            Some(Answer::Item(item)) => item.map(|item| item.version),
            other => panic!("{other:?}"),
        }
    }

    fn changes(&self, after: u64, is_last: bool) -> Option<Vec<(u64, String, bool)>> {
        let query = Query::Changes { prefix: "".into(), after, limit: 100 };
        let shown = |change: Change| (change.version, change.key.to_string(), change.value.is_some());
        match self.store.query(&query, is_last)? {
            Answer::Changes { changes, .. } => Some(changes.into_iter().map(shown).collect()),
            other => panic!("{other:?}"),
        }
    }
}

const ROOM: u64 = 1 << 20;

#[test]
fn a_write_can_expect_a_version() {
    let mut bench = Bench::new(ROOM);
    assert_eq!(bench.put("a", "1", None, Some(0)), Answer::Written { version: 1, is_new: true });
    assert_eq!(bench.put("a", "2", None, Some(0)), Answer::Conflict { version: 1 });
    assert_eq!(bench.put("a", "2", None, Some(1)), Answer::Written { version: 3, is_new: false });
    assert_eq!(
        bench.apply(Entry::Delete { key: "a".into(), expected: Some(1) }),
        Answer::Conflict { version: 3 }
    );
    assert_eq!(
        bench.apply(Entry::Delete { key: "a".into(), expected: Some(3) }),
        Answer::Deleted { existed: true }
    );
    assert_eq!(bench.put("a", "2", None, Some(3)), Answer::Conflict { version: 0 });
    assert_eq!((bench.version("a"), bench.store.size()), (None, 0));
}

#[test]
fn the_keys_of_a_lease_go_when_it_ends() {
    let mut bench = Bench::new(ROOM);
    let Answer::Lease { lease, .. } = bench.apply(Entry::Grant { time: Duration::from_secs(8) }) else {
        panic!()
    };
    bench.put("a", "1", Some(lease), None);
    bench.put("b", "1", None, None);
    bench.pass(2);
    assert!(matches!(bench.apply(Entry::Renew { lease }), Answer::Lease { .. }));
    bench.pass(4);
    assert_eq!(bench.version("a"), Some(2));
    // A key that is written without the lease stays.
    bench.put("c", "1", Some(lease), None);
    bench.put("c", "2", None, None);
    bench.pass(2);
    assert_eq!((bench.version("a"), bench.version("b"), bench.version("c")), (None, Some(3), Some(8)));
    assert_eq!(bench.apply(Entry::Renew { lease }), Answer::NoLease);
    assert_eq!(bench.put("a", "1", Some(lease), None), Answer::NoLease);
}

#[test]
fn changes_are_told_once_and_in_order() {
    let mut bench = Bench::new(ROOM);
    let Answer::Lease { lease, .. } = bench.apply(Entry::Grant { time: Duration::from_secs(3) }) else {
        panic!()
    };
    bench.put("a", "1", Some(lease), None);
    bench.put("b", "1", Some(lease), None);
    bench.pass(9);
    let told = |version, key: &str, exists| (version, key.to_owned(), exists);
    let all = [told(2, "a", true), told(3, "b", true), told(4, "a", false), told(4, "b", false)];
    assert_eq!(bench.changes(0, false).unwrap(), all);
    assert_eq!(bench.changes(3, false).unwrap(), all[2..]);
    assert_eq!((bench.changes(4, false), bench.changes(4, true)), (None, Some(vec![])));
}

#[test]
fn what_is_out_of_bounds_is_refused() {
    let mut bench = Bench::new(400);
    assert_eq!(bench.put("", "1", None, None), Answer::Refused(Limit::Key));
    assert_eq!(bench.put("a", &"x".repeat(VALUE_MAX + 1), None, None), Answer::Refused(Limit::Value));
    assert!(matches!(bench.put("a", &"x".repeat(200), None, None), Answer::Written { .. }));
    let entry = |value: usize| Entry::Put {
        key: "b".into(),
        value: vec![0; value].into(),
        lease: None,
        expected: None,
    };
    assert_eq!(bench.store.refuse(&entry(200)), Some(Answer::Refused(Limit::Size)));
    assert_eq!(bench.store.refuse(&entry(2)), None);
    assert!(matches!(bench.put("a", "x", None, None), Answer::Written { .. }));
    assert_eq!(
        bench.apply(Entry::Grant { time: Duration::from_millis(1) }),
        Answer::Refused(Limit::LeaseTime)
    );
}

/// Otherwise, a replica that was restored from pages would differ from the others.
#[test]
fn a_store_is_what_its_pages_say() {
    let mut bench = Bench::new(ROOM);
    for number in 0..300 {
        let lease = match bench.apply(Entry::Grant { time: Duration::from_secs(1000) }) {
            Answer::Lease { lease, .. } if number % 3 == 0 => Some(lease),
            _ => None,
        };
        bench.put(&format!("k{}", number * 7 % 100), &"x".repeat(number * 10), lease, None);
    }
    let (mut place, mut copy, mut pages) =
        (Vec::new(), Store::new(&Arc::new(Rules { size: ROOM, flaw: Flaw::None })), 0);
    loop {
        let page = bench.store.page(&place);
        assert!(page.bytes.len() < (64 << 10) + VALUE_MAX + 2000, "{}", page.bytes.len());
        assert!(copy.load(&page.bytes));
        pages += 1;
        match page.next {
            Some(next) => place = next.to_vec(),
            None => break,
        }
    }
    assert!(pages > 5);
    let encoded = |store: &Store| postcard::to_vec(store).unwrap();
    assert_eq!(encoded(&copy), encoded(&bench.store));
}

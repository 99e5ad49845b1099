use std::collections::BTreeMap;

use proptest::prelude::*;

use super::{Entry, OrderedMap, OrderedSet};

/// A value so large that a run has few entries, and splits and joins soon.
type Large = [u64; 30];

fn large(value: u64) -> Large {
    [value; 30]
}

/// Does one thing to a map and to the standard library's, and compares what they say.
fn act(map: &mut OrderedMap<u16, Large>, model: &mut BTreeMap<u16, Large>, (what, key, to): (u8, u16, u16)) {
    let value = large(u64::from(to));
    match what % 12 {
        0..4 => assert_eq!(map.insert(key, value), model.insert(key, value)),
        4..6 => assert_eq!(map.remove(&key), model.remove(&key)),
        6 => assert_eq!(*map.entry(key).or_insert(value), *model.entry(key).or_insert(value)),
        7 => assert_eq!((map.pop_first(), map.pop_last()), (model.pop_first(), model.pop_last())),
        8 => {
            let (from, to) = (key.min(to), key.max(to));
            assert!(map.range(from..to).eq(model.range(from..to)));
            assert!(map.range(from..=to).rev().eq(model.range(from..=to).rev()));
            assert!(map.range(..to).eq(model.range(..to)) && map.range(from..).eq(model.range(from..)));
        }
        9 if to % 8 == 0 => {
            let (mut rest, others) = (map.split_off(&key), model.split_off(&key));
            assert!(rest.iter().eq(&others) && rest.len() == others.len());
            if to % 16 == 0 {
                map.append(&mut rest);
                model.extend(others);
            }
        }
        10 if to % 8 == 0 => {
            map.retain(|kept, _| kept % 3 != key % 3);
            model.retain(|kept, _| kept % 3 != key % 3);
        }
        _ => match map.entry(key) {
            Entry::Occupied(entry) => assert_eq!(Some(entry.remove()), model.remove(&key)),
            Entry::Vacant(entry) => assert_eq!(*entry.key(), key),
        },
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn a_map_does_what_the_standard_library_s_does(steps in proptest::collection::vec((0..12_u8, 0..300_u16, any::<u16>()), 0..400)) {
        let (mut map, mut model) = (OrderedMap::new(), BTreeMap::new());
        for step in steps {
            act(&mut map, &mut model, step);
            prop_assert_eq!(map.len(), model.len());
            prop_assert!(map.runs.all().iter().all(|run| !run.is_empty()));
            prop_assert_eq!(map.first_key_value(), model.first_key_value());
            prop_assert_eq!(map.last_key_value(), model.last_key_value());
        }
        prop_assert!(map.iter().eq(&model) && map.iter().rev().eq(model.iter().rev()));
        prop_assert_eq!(postcard::to_vec(&map).unwrap(), postcard::to_vec(&model).unwrap());
        prop_assert!(map.into_iter().eq(model));
    }
}

#[test]
fn they_read_back_what_the_standard_library_has_written() {
    let model: BTreeMap<u64, String> = (0..1000).map(|key| (key * 7919 % 1000, key.to_string())).collect();
    let map: OrderedMap<u64, String> = postcard::from_bytes(&postcard::to_vec(&model).unwrap()).unwrap();
    assert!(map.iter().eq(&model));
    assert_eq!(serde_json::to_string(&map).unwrap(), serde_json::to_string(&model).unwrap());
    let keys: std::collections::BTreeSet<u64> = model.into_keys().collect();
    let set: OrderedSet<u64> = postcard::from_bytes(&postcard::to_vec(&keys).unwrap()).unwrap();
    assert!(set.iter().eq(&keys));
    assert_eq!(format!("{set:?}"), format!("{keys:?}"));
}

#[test]
fn entries_that_come_in_order_fill_their_runs() {
    let map: OrderedMap<u64, u64> = (0..100_000).map(|key| (key, key)).collect();
    assert!(map.runs.all().len() <= 100_000 / 200, "{} runs", map.runs.all().len());
    assert_eq!(map.get(&99_999), Some(&99_999));
}

#[test]
fn descending_keys_after_a_full_run_share_their_runs() {
    let map: OrderedMap<u32, ()> = (0..256).chain((256..10_000).rev()).map(|key| (key, ())).collect();
    assert!(map.keys().copied().eq(0..10_000));
    assert!(map.runs.all().len() < 100, "{} runs", map.runs.all().len());
}

#[test]
fn a_small_map_is_as_small_as_a_list() {
    assert_eq!(size_of::<OrderedMap<u64, u64>>(), size_of::<Vec<u64>>());
}

use proptest::prelude::*;
use seedbed_contract::ordered::OrderedMap;

use super::*;
use crate::testing::cases;

/// The methods that find and check.
const EXACT: [Method; 5] = [Method::Digest, Method::Merkle, Method::Range, Method::Riblt, Method::Auto];

fn orders() -> impl Strategy<Value = Order> {
    prop_oneof![Just(Order::Id), Just(Order::Time), Just(Order::Hash)]
}

/// Documents of both sides: for each its id, its time on either side, and who has it.
fn pairs() -> impl Strategy<Value = [Vec<Entry>; 2]> {
    let document =
        (0..600_u64, 0..40_u64, prop_oneof![8 => Just(0), 1 => Just(1), 1 => Just(2), 1 => Just(3)]);
    let skewed = prop_oneof![Just(None), Just(Some(0_usize)), Just(Some(1))];
    (prop::collection::vec(document, 0..400), skewed).prop_map(|(documents, emptied)| {
        let mut sides = [OrderedMap::new(), OrderedMap::new()];
        for (id, time, kind) in documents {
            for (side, held) in sides.iter_mut().enumerate() {
                held.remove(&id);
                // Both alike, both in different versions, or one alone.
                let time = if kind == 1 { time + side as u64 } else { time };
                if kind < 2 || kind == side + 2 {
                    held.insert(id, entry(id, time, 0));
                }
            }
        }
        if let Some(emptied) = emptied {
            sides[emptied].retain(|id, _| id % 37 == 0);
        }
        sides.map(|held| held.into_values().collect())
    })
}

fn check(method: Method, order: Order, sides: &[Vec<Entry>; 2]) -> Result<(), TestCaseError> {
    let mut sets = [set_of(order, &sides[0]), set_of(order, &sides[1])];
    let found = quiet(method, &mut sets);
    if sets[0].total() == sets[1].total() {
        prop_assert_eq!(found[0].session.ended(), Some(SessionOutcome::Equal));
    } else if found[0].give_all {
        prop_assert!(found[1].give_all && method == Method::Auto);
        return Ok(());
    } else {
        prop_assert_eq!(found[0].session.ended(), Some(SessionOutcome::Converged));
        prop_assert_eq!(found[0].restarts, 0);
    }
    for (me, other) in [(0, 1), (1, 0)] {
        let lacks = |entry: &&Entry| !sides[other].contains(entry);
        let lacking: Vec<&Entry> = sides[me].iter().filter(lacks).collect();
        let ids: OrderedSet<_> = lacking.iter().map(|entry| entry.id).collect();
        prop_assert_eq!(&found[me].give, &ids, "what {} gives by {:?}", me, method);
        let wanted: OrderedSet<_> = lacking
            .iter()
            .map(|entry| {
                let by_id = WantedEntry::Document(entry.id);
                if found[other].want.contains(&by_id) { by_id } else { WantedEntry::Short(entry.short()) }
            })
            .collect();
        // Who gives cells is not told what comes.
        let may_not_know = other == 1 && matches!(method, Method::Riblt | Method::Auto);
        if !(may_not_know && found[other].want.is_empty()) {
            prop_assert_eq!(&found[other].want, &wanted, "what {} wants by {:?}", other, method);
        }
    }
    Ok(())
}

proptest! {
    #![proptest_config(cases(50))]

    #[test]
    fn every_method_finds_exactly_the_differences(sides in pairs(), order in orders()) {
        for method in EXACT {
            check(method, order, &sides)?;
        }
    }

    #[test]
    fn a_set_that_changes_meanwhile_gives_no_wrong_result(
        sides in pairs(),
        changes in prop::collection::vec((0..2_usize, 0..600_u64, any::<bool>()), 1..40),
    ) {
        for method in EXACT {
            let mut sets = [set_of(Order::Id, &sides[0]), set_of(Order::Id, &sides[1])];
            let found = talk(method, &mut sets, [Options::default(); 2], |nth, sets| {
                for &(side, id, inserts) in changes.iter().skip(nth % 3).step_by(3) {
                    if inserts {
                        sets[side].insert(&entry(id, 1_000 + nth as u64, 0), &[]);
                    } else {
                        sets[side].remove(entry(id, 0, 0).id);
                    }
                }
            });
            prop_assert_ne!(found[0].session.ended(), Some(SessionOutcome::Failed));
            // Another session finds the rest.
            let held = [0, 1].map(|side: usize| sets[side].entries(Key::MIN, None));
            check(method, Order::Id, &held)?;
        }
    }
}

#[test]
fn equal_sets_cost_a_hundred_bytes_at_most() {
    let entries: Vec<_> = (0..1_000).map(|id| entry(id, id, 0)).collect();
    for method in EXACT {
        let mut sets = [set_of(Order::Time, &entries), set_of(Order::Time, &entries)];
        let [opener, _] = quiet(method, &mut sets);
        assert_eq!(opener.session.ended(), Some(SessionOutcome::Equal));
        assert!(opener.session.counters().bytes <= 100, "{method:?}: {:?}", opener.session.counters());
    }
}

#[test]
fn larger_sets_with_one_side_nearly_empty() {
    let many: Vec<_> = (0..9_000).map(|id| entry(id, id, 0)).collect();
    let few: Vec<_> = many.iter().step_by(1_500).copied().chain([entry(90_000, 5, 1)]).collect();
    for (a, b) in [(&many, &few), (&few, &many)] {
        for method in EXACT {
            check(method, Order::Time, &[a.clone(), b.clone()]).expect("exact");
        }
    }
}

#[test]
fn lists_longer_than_a_message_go_in_parts() {
    let many: Vec<_> = (0..70_000).map(|id| entry(id, id, 0)).collect();
    let few: Vec<_> = (0..70_000).filter(|id| id % 100 == 0).map(|id| entry(id, id, 0)).collect();
    check(Method::Digest, Order::Id, &[many.clone(), few.clone()]).expect("exact");
    check(Method::Digest, Order::Id, &[few, many]).expect("exact");
}

#[test]
fn overwrite_goes_by_the_version_of_the_whole() {
    let sides = [vec![entry(1, 1, 0), entry(2, 2, 0)], vec![entry(1, 1, 0), entry(3, 3, 1)]];
    for (versions, replaced) in [([2, 1], [false, true]), ([1, 2], [true, false]), ([2, 2], [false, false])] {
        let mut sets = [set_of(Order::Id, &sides[0]), set_of(Order::Id, &sides[1])];
        let options = versions.map(|db_version| Options { db_version, ..Options::default() });
        let found = talk(Method::Overwrite, &mut sets, options, |_, _| ());
        assert_eq!([found[0].replace, found[1].replace], replaced);
        assert_eq!([found[1].give_all, found[0].give_all], replaced);
        // The flaw: different states with equal versions count as equal.
        let same = found[0].session.ended() == Some(SessionOutcome::Equal);
        assert_eq!(same, versions[0] == versions[1]);
    }
}

#[test]
fn full_merge_hands_over_everything() {
    let mut sets = [set_of(Order::Id, &[entry(1, 1, 0)]), set_of(Order::Id, &[entry(2, 1, 0)])];
    assert!(quiet(Method::FullMerge, &mut sets).iter().all(|side| side.give_all));
}

proptest! {
    #![proptest_config(cases(600))]

    /// Three writers; each side has a prefix of what each wrote, and some writes beyond. Later versions win.
    #[test]
    fn delta_gives_all_that_is_unknown_and_nothing_else(
        writes in prop::collection::vec((0..60_u64, 0..3_u32), 1..200),
        versions in any::<[[u8; 3]; 2]>(),
        extras in prop::collection::vec((0..2_usize, 0..200_usize), 0..20),
        method in prop_oneof![Just(Method::Delta), Just(Method::Auto)],
    ) {
        let writes: Vec<_> =
            writes.into_iter().enumerate().map(|(time, (id, node))| entry(id, time as u64 + 1, node)).collect();
        let newest = |chosen: &mut dyn Iterator<Item = &Entry>| {
            let mut held = OrderedMap::new();
            chosen.for_each(|entry| { held.insert(entry.id, *entry); });
            held
        };
        let mut sets = [EntrySet::new(Order::Time), EntrySet::new(Order::Time)];
        for (side, set) in sets.iter_mut().enumerate() {
            let chosen = |at: usize, entry: &Entry| {
                entry.version.time <= u64::from(versions[side][entry.version.writer.node().0 as usize])
                    || extras.contains(&(side, at))
            };
            let mut chosen = writes.iter().enumerate().filter(|(at, entry)| chosen(*at, entry)).map(|(_, entry)| entry);
            newest(&mut chosen).values().for_each(|entry| { set.insert(entry, &[]); });
            (0..3).for_each(|node| set.learn(stamp(versions[side][node as usize].into(), node)));
        }
        let before = [0, 1].map(|side: usize| sets[side].entries(Key::MIN, None));
        let found = quiet(method, &mut sets);
        if found[0].session.ended() != Some(SessionOutcome::Unchecked) {
            return Ok(());
        }
        for (me, other) in [(0, 1), (1, 0)] {
            for id in &found[me].give {
                let given = sets[me].entry(*id).expect("what is given is held");
                prop_assert!(!before[other].contains(&given), "the peer has it already");
            }
        }
        let given = [0, 1].map(|me: usize| {
            found[me].give.iter().filter_map(|id| sets[me].entry(*id)).collect::<Vec<_>>()
        });
        for (other, set) in sets.iter_mut().enumerate() {
            for entry in &given[1 - other] {
                if set.entry(entry.id).is_none_or(|held| held.version < entry.version) {
                    set.insert(entry, &[]);
                }
            }
        }
        prop_assert_eq!(sets[0].total(), sets[1].total());
    }
}

#[test]
fn delta_falls_back_where_writes_were_dropped() {
    let entries: Vec<_> = (0..200).map(|id| entry(id, id + 1, 0)).collect();
    let mut sets = [set_of(Order::Time, &entries[..150]), set_of(Order::Time, &entries)];
    sets[0].learn(stamp(150, 0));
    sets[1].learn(stamp(200, 0));
    let found = quiet(Method::Delta, &mut sets);
    assert_eq!((found[1].give.len(), found[0].session.ended()), (50, Some(SessionOutcome::Unchecked)));
    assert_eq!(found[0].peer.as_ref().map(|peer| peer.versions.latest()), Some(stamp(200, 0)));
    sets[1].truncate(stamp(180, 0));
    let found = quiet(Method::Delta, &mut sets);
    assert_eq!((found[1].give.len(), found[0].session.ended()), (50, Some(SessionOutcome::Converged)));
    assert_eq!([found[0].restarts, found[1].restarts], [1, 1]);
}

/// As many as a forger may name: what is known of them does not fit into a message.
#[test]
fn delta_falls_back_where_there_are_too_many_writers() {
    let entries: Vec<_> = (0..200).map(|id| entry(id, id + 1, 0)).collect();
    let mut sets = [set_of(Order::Time, &entries[..150]), set_of(Order::Time, &entries)];
    for method in [Method::Delta, Method::Auto] {
        for crowded in 0..2 {
            (0..5_000).for_each(|node| sets[crowded].learn(stamp(150, node)));
            let found = quiet(method, &mut sets);
            assert_eq!(
                (found[1].give.len(), found[0].session.ended()),
                (50, Some(SessionOutcome::Converged))
            );
        }
    }
}

#[test]
fn knowledge_that_is_wrong_is_not_believed_twice() {
    let entries: Vec<_> = (0..100).map(|id| entry(id, id + 1, 0)).collect();
    let mut sets = [set_of(Order::Time, &entries), set_of(Order::Time, &entries[1..])];
    sets.iter_mut().for_each(|set| set.learn(stamp(100, 0)));
    for method in [Method::Delta, Method::Auto] {
        let found = quiet(method, &mut sets);
        assert_eq!(
            (found[0].give.len(), found[0].session.ended()),
            (1, Some(SessionOutcome::Converged)),
            "{method:?}"
        );
    }
}

#[test]
fn a_message_that_was_lost_is_sent_again() {
    let entries: Vec<_> = (0..500).map(|id| entry(id, id, 0)).collect();
    let sets = [set_of(Order::Id, &entries[..400]), set_of(Order::Id, &entries[5..])];
    let (mut opener, first) = Session::open(Method::Range, KEY, 1, &sets[0], Options::default());
    let (mut other, step) = Session::accept(KEY, &sets[1], Options::default(), &first).expect("honest");
    let mut message = step.messages[0].clone();
    let mut given = 0;
    for nth in 0.. {
        let (to, from, set) = if nth % 2 == 0 {
            (&mut opener, &mut other, &sets[0])
        } else {
            (&mut other, &mut opener, &sets[1])
        };
        let step = to.receive(set, &message).expect("honest");
        // The answer is lost, the sender asks again, and nothing is found twice.
        let again = to.receive(set, from.last()).expect("a repeated message");
        assert_eq!((again.messages, again.give), (step.messages.clone(), vec![]));
        given += step.give.len();
        let Some(next) = step.messages.into_iter().next() else { break };
        message = next;
        if to.ended().is_some() && from.ended().is_some() {
            break;
        }
    }
    assert_eq!(given, 105);
}

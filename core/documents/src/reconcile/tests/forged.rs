//! Whoever may choose hashes can make sets that differ and have equal sums, or equal exclusive ors.

use proptest::prelude::*;

use super::*;
use crate::reconcile::entry::Aggregate;
use crate::testing::cases;

const EXACT: [Method; 5] = [Method::Digest, Method::Merkle, Method::Range, Method::Riblt, Method::Auto];

/// An entry with a hash of the forger's choice.
fn forged(id: u64, hash: [u8; 32]) -> Entry {
    Entry { hash, ..entry(id, 1, 0) }
}

fn with(low: u8) -> [u8; 32] {
    let mut hash = [0x55; 32];
    (hash[0], hash[31]) = (low, low);
    hash
}

/// The planted bug: a fingerprint by exclusive or, without a key.
fn xor_fingerprint(entries: &[Entry]) -> [u8; 32] {
    let mut sum = [0; 32];
    entries.iter().for_each(|entry| sum.iter_mut().zip(entry.hash).for_each(|(sum, byte)| *sum ^= byte));
    sum
}

/// The other planted bug: a sum alone, without key and count.
fn sum_fingerprint(entries: &[Entry]) -> [u64; 4] {
    let mut sum = Aggregate::default();
    entries.iter().for_each(|entry| sum.add(&Aggregate::of(&entry.hash)));
    sum.sum
}

/// Four hashes whose exclusive or is that of the other four.
fn equal_xors() -> [Vec<Entry>; 2] {
    let a = (0..4).map(|nth| forged(nth, with([1, 2, 4, 8][nth as usize]))).collect();
    let b = (0..4).map(|nth| forged(nth + 10, with([3, 5, 9, 0][nth as usize]))).collect();
    [a, b]
}

/// Two against three with the same sum: the last has the hash zero.
fn equal_sums() -> [Vec<Entry>; 2] {
    let a = vec![forged(1, with(10)), forged(2, with(30))];
    let b = vec![forged(11, with(15)), forged(12, with(25)), forged(13, [0; 32])];
    [a, b]
}

#[test]
fn equal_xors_and_sums_do_not_converge_falsely() {
    assert_eq!(xor_fingerprint(&equal_xors()[0]), xor_fingerprint(&equal_xors()[1]), "the test can fail");
    assert_eq!(sum_fingerprint(&equal_sums()[0]), sum_fingerprint(&equal_sums()[1]), "the test can fail");
    for sides in [equal_xors(), equal_sums()] {
        for method in [Method::Digest, Method::Merkle, Method::Range, Method::Riblt] {
            let mut sets = [set_of(Order::Id, &sides[0]), set_of(Order::Id, &sides[1])];
            let found = quiet(method, &mut sets);
            assert_eq!(found[0].session.ended(), Some(SessionOutcome::Converged), "{method:?}");
            assert_eq!([found[0].give.len(), found[1].give.len()], [sides[0].len(), sides[1].len()]);
        }
    }
}

/// Same documents, same sum, same count: only hashes that nobody can choose protect against this.
#[test]
fn what_shares_sum_and_count_needs_the_secret_key() {
    let ids = [1, 2, 3, 4].map(|id| entry(id, 1, 0).id);
    let sums = [CollectionKey([1; 32]), CollectionKey([2; 32])].map(|key| {
        let mut sum = Aggregate::default();
        ids.iter().for_each(|&id| sum.add(&Aggregate::of(&key.hash(id, b"state"))));
        sum
    });
    assert_ne!(sums[0], sums[1], "hashes depend on the key");
    let keys = [KEY.session(1), KEY.session(2), CollectionKey([1; 32]).session(1)];
    let prints = keys.map(|key| key.fingerprint(&sums[0]));
    assert!(
        prints[0] != prints[1] && prints[0] != prints[2],
        "fingerprints depend on session and collection"
    );
}

/// Shorts that collide hide a difference from `range` and `riblt`; the root check sees it, and lists with
/// fresh hashes find it.
#[test]
fn a_false_convergence_is_found_and_repaired() {
    let shared: Vec<_> = (0..300).map(|id| entry(id, id, 0)).collect();
    let twin = |byte| {
        forged(900 + u64::from(byte), {
            let mut hash = [9; 32];
            hash[31] = byte;
            hash
        })
    };
    for method in [Method::Range, Method::Riblt, Method::Merkle] {
        let mut sets = [set_of(Order::Hash, &shared), set_of(Order::Hash, &shared)];
        sets[0].insert(&twin(1), &[]);
        sets[1].insert(&twin(2), &[]);
        sets[1].insert(&entry(2_000, 1, 0), &[]);
        let found = quiet(method, &mut sets);
        assert_eq!(found[0].session.ended(), Some(SessionOutcome::Converged));
        assert_eq!([found[0].give.len(), found[1].give.len()], [1, 2], "{method:?}");
        assert_eq!(found[0].restarts, 1);
    }
}

proptest! {
    #![proptest_config(cases(200))]

    /// Two sets that share nothing, with equal sums of what a forger may choose: of a hash without a key.
    /// Taken as hashes, these pass for the same set. Under the key that the forger does not know, each method
    /// finds every difference; and where sums are exclusive ors, the key of the session alone does not help.
    #[test]
    fn forged_sets_with_equal_unkeyed_sums_do_not_converge_falsely(
        pairs in prop::collection::vec(any::<[[u64; 4]; 2]>(), 1..12),
        shared in 0..60_u64,
        is_xor: bool,
    ) {
        let part = |sum: [u64; 4]| Aggregate { sum, count: 1, is_xor };
        let mut sides = [0, 1].map(|side: usize| pairs.iter().map(|pair| part(pair[side])).collect::<Vec<_>>());
        let total = |parts: &[Aggregate]| {
            let mut total = Aggregate::default();
            parts.iter().for_each(|part| total.add(part));
            total
        };
        // The last one makes up for all others.
        sides[1].pop();
        let mut last = total(&sides[0]);
        last.subtract(&total(&sides[1]));
        sides[1].push(part(last.sum));
        let entries = |is_keyed: bool| {
            [0, 1].map(|side: usize| {
                let own = sides[side].iter().enumerate().map(|(nth, part)| {
                    let mut chosen = [0; 32];
                    chosen.as_chunks_mut::<8>().0.iter_mut().zip(part.sum).for_each(|(bytes, word)| *bytes = word.to_le_bytes());
                    let entry = entry((1_000 + 1_000 * side + nth) as u64, 5, side as u32);
                    Entry { hash: if is_keyed { KEY.hash(entry.id, &chosen) } else { chosen }, ..entry }
                });
                own.chain((0..shared).map(|id| entry(id, id, 0))).collect::<Vec<_>>()
            })
        };
        let sets = |entries: [Vec<Entry>; 2]| {
            entries.map(|entries| {
                let set = EntrySet::new(Order::Id);
                let mut set = if is_xor { set.with_exclusive_or() } else { set };
                entries.iter().for_each(|entry| { set.insert(entry, &[]); });
                set
            })
        };
        for method in EXACT {
            let [opener, _] = quiet(method, &mut sets(entries(false)));
            prop_assert_eq!(opener.session.ended(), Some(SessionOutcome::Equal), "the flaw shows");
            let found = quiet(method, &mut sets(entries(true)));
            if found[0].give_all {
                continue;
            }
            prop_assert_eq!(found[0].session.ended(), Some(SessionOutcome::Converged));
            prop_assert_eq!([found[0].give.len(), found[1].give.len()], [pairs.len(); 2], "{:?}", method);
        }
    }
}

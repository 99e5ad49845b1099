//! The fence between the deletion of chunks and the uploads that name them.

use super::*;

#[test]
fn a_receipt_at_the_fence_is_void_and_a_later_one_counts() {
    let mut store = Fixture::new();
    store.raise_fence(0, 1, 100);
    assert_eq!(store.put_chunk("a", store.stored(1)), Err(FileError::Stale));
    assert_eq!(store.version_of("a"), None);
    let renewed = chunk(1, &[store.receipt(0, 101), store.receipt(1, 100)]);
    assert!(store.put_chunk("a", renewed).is_ok());
}

#[test]
fn a_node_with_a_void_receipt_is_no_holder() {
    let mut store = Fixture::new();
    store.raise_fence(1, 1, 100);
    let receipts = [2, 1, 0].map(|node| store.receipt(node, 100));
    store.put_chunk("a", chunk(1, &receipts)).unwrap();
    assert_eq!(store.catalogue.chunks.location(id(1)).unwrap().holders[..], [NodeId(0), NodeId(2)]);
}

#[test]
fn a_fence_never_moves_back() {
    let mut store = Fixture::new();
    store.raise_fence(0, 1, 100);
    store.raise_fence(0, 2, 50);
    assert_eq!(store.put_chunk("a", store.stored(1)), Err(FileError::Stale));
}

#[test]
fn a_slow_upload_cannot_commit_a_chunk_that_was_called_spare() {
    let mut store = Fixture::new();
    let upload = store.begin("a", None);
    let report = Report { chunks: vec![(id(1), true)], ..store.report(0, 1, 100) };
    let answer = store.apply(Entry::Report(report));
    assert_eq!(answer, Ok(Answer::Spare(store.index, vec![0])));
    assert_eq!(store.append(upload, 0, 10, 1), Err(FileError::Stale));
}

#[test]
fn a_chunk_that_commits_before_the_report_is_not_spare() {
    let mut store = Fixture::new();
    store.put_chunk("a", store.stored(1)).unwrap();
    let report = Report { chunks: vec![(id(1), true), (id(2), true)], ..store.report(0, 1, 100) };
    let answer = store.apply(Entry::Report(report));
    assert_eq!(answer, Ok(Answer::Spare(store.index, vec![1])));
}

#[test]
fn a_restart_voids_the_receipts_of_the_earlier_incarnation() {
    let mut store = Fixture::new();
    let earlier = store.stored(1);
    store.register(0);
    assert_eq!(store.put_chunk("a", earlier), Err(FileError::Stale));
}

#[test]
fn a_new_incarnation_begins_without_a_fence() {
    let mut store = Fixture::new();
    store.raise_fence(0, 1, 1000);
    store.register(0);
    assert!(store.put_chunk("a", store.stored(1)).is_ok());
}

#[test]
fn two_receipts_of_one_node_are_no_quorum() {
    let mut store = Fixture::new();
    let twice = chunk(1, &[store.receipt(0, 100), store.receipt(0, 101)]);
    assert_eq!(store.put_chunk("a", twice), Err(FileError::Stale));
}

#[test]
fn a_late_or_repeated_report_has_no_effect() {
    let mut store = Fixture::new();
    store.raise_fence(0, 2, 0);
    for number in [1, 2] {
        assert_eq!(store.apply(Entry::Report(store.report(0, number, 100))), Err(FileError::Stale));
    }
    assert!(store.put_chunk("a", store.stored(1)).is_ok());
}

#[test]
fn a_report_of_an_earlier_incarnation_is_refused() {
    let mut store = Fixture::new();
    let earlier = store.report(0, 1, 100);
    store.register(0);
    assert_eq!(store.apply(Entry::Report(earlier)), Err(FileError::Stale));
}

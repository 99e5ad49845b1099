//! Shares and their views.

use super::*;

#[test]
fn a_share_needs_a_number_of_views_within_the_limits() {
    let mut store = Fixture::new();
    for views in [0, VIEWS_MAX + 1] {
        assert_eq!(store.share(1, Share { views, ..share_between(1, 2) }), Err(FileError::Invalid));
    }
    assert!(store.share(1, Share { views: VIEWS_MAX, ..share_between(1, 2) }).is_ok());
}

#[test]
fn a_second_share_with_the_same_id_brings_no_new_views() {
    let mut store = Fixture::new();
    store.share(1, share_between(1, 2)).unwrap();
    assert_eq!(store.apply(Entry::View(1, 7, 0)), Ok(Answer::Viewed(0)));
    assert_eq!(store.share(1, share_between(1, 2)), Err(FileError::Invalid));
    assert_eq!(store.apply(Entry::View(1, 8, 0)), Err(FileError::NoViews));
}

#[test]
fn a_removed_share_ends_a_view_that_has_begun() {
    let mut store = Fixture::new();
    store.share(1, share_between(1, 2)).unwrap();
    store.apply(Entry::View(1, 7, 0)).unwrap();
    store.apply(Entry::Unshare(1)).unwrap();
    assert_eq!(store.apply(Entry::View(1, 7, VIEW_SECONDS - 1)), Err(FileError::NoShare));
}

#[test]
fn a_user_sees_only_the_shares_from_and_for_them() {
    let mut store = Fixture::new();
    store.share(10, share_between(1, 2)).unwrap();
    store.share(11, share_between(2, 3)).unwrap();
    store.share(12, share_between(3, 1)).unwrap();
    assert_eq!(store.shares_of(Some(1)), [10, 12]);
    assert_eq!(store.shares_of(None), [10, 11, 12]);
}

#[test]
fn an_expired_share_is_listed_for_a_week() {
    let mut store = Fixture::new();
    store.share(1, share_between(1, 2)).unwrap();
    let from = |since| Share { since, until: u64::MAX, ..share_between(1, 2) };
    store.share(2, from(8 * 86_400)).unwrap();
    assert_eq!(store.shares_of(None), [1, 2]);
    store.share(3, from(8 * 86_400 + 1)).unwrap();
    assert_eq!(store.shares_of(None), [2, 3]);
}

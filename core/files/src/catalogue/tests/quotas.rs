//! Quotas of users.

use super::*;

fn exceeded(folder: &str, limit: u64) -> Option<FileError> {
    Some(FileError::Quota(folder.into(), settings::Bytes(limit)))
}

#[test]
fn a_folder_takes_its_quota_and_no_byte_more() {
    let mut store = Fixture::new();
    store.put("team/old", 60).unwrap();
    store.set_quota("team/", 100);
    assert_eq!(store.put("team/deep/new", 41).err(), exceeded("team/", 100));
    assert!(store.put("team/deep/new", 40).is_ok());
}

#[test]
fn a_quota_does_not_cover_a_folder_whose_name_begins_alike() {
    let mut store = Fixture::new();
    store.set_quota("team/", 0);
    assert!(store.put("teams/a", 1).is_ok());
}

#[test]
fn the_quota_of_the_whole_store_holds_within_a_larger_one() {
    let mut store = Fixture::new();
    store.set_quota("", 10);
    store.set_quota("team/", 100);
    assert_eq!(store.put("team/a", 11).err(), exceeded("", 10));
}

#[test]
fn a_replaced_or_deleted_file_frees_its_bytes() {
    let mut store = Fixture::new();
    store.set_quota("", 100);
    store.put("a", 100).unwrap();
    assert!(store.put("a", 100).is_ok());
    store.apply(Entry::Delete("a".into(), Condition::None)).unwrap();
    assert!(store.put("b", 100).is_ok());
}

#[test]
fn a_move_needs_room_only_in_the_folders_that_it_enters() {
    let mut store = Fixture::new();
    store.set_quota("team/", 100);
    store.put("team/a", 100).unwrap();
    store.put("outside", 1).unwrap();
    assert!(store.rename("team/a", "team/b", Condition::None).is_ok());
    assert_eq!(store.rename("outside", "team/c", Condition::None).err(), exceeded("team/", 100));
}

#[test]
fn the_parts_of_an_upload_count_until_it_is_aborted() {
    let mut store = Fixture::new();
    store.set_quota("", 100);
    let upload = store.begin("a", None);
    store.append(upload, 0, 100, 1).unwrap();
    assert_eq!(store.append(upload, 1, 1, 2).err(), exceeded("", 100));
    store.apply(Entry::Abort(upload)).unwrap();
    assert!(store.put("b", 100).is_ok());
}

#[test]
fn a_quota_needs_a_folder_of_at_most_three_levels() {
    let mut store = Fixture::new();
    let mut set = |folder: &str| store.apply(Entry::Quota(folder.into(), Some(1)));
    assert_eq!(set("a/b/c/"), Ok(Answer::Done));
    assert_eq!(set("a/b/c/d/"), Err(FileError::Folder));
    assert_eq!(set("a"), Err(FileError::Folder));
    assert_eq!(set("../"), Err(FileError::Name));
}

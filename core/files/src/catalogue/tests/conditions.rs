//! Writes and deletions that expect a version.

use super::*;

#[test]
fn absent_lets_only_the_first_writer_win() {
    let mut store = Fixture::new();
    let first = store.write("a", Condition::Absent, 1, None).unwrap();
    assert_eq!(store.write("a", Condition::Absent, 1, None), Err(FileError::Version(first)));
}

#[test]
fn present_creates_no_file() {
    let mut store = Fixture::new();
    assert_eq!(store.write("a", Condition::Present, 1, None), Err(FileError::Absent));
    store.put("a", 1).unwrap();
    assert!(store.write("a", Condition::Present, 1, None).is_ok());
}

#[test]
fn a_version_holds_for_one_change() {
    let mut store = Fixture::new();
    let read = Condition::Version(store.put("a", 1).unwrap());
    let second = store.write("a", read, 1, None).unwrap();
    assert_eq!(store.write("a", read, 1, None), Err(FileError::Version(second)));
    assert_eq!(store.apply(Entry::Delete("a".into(), read)), Err(FileError::Version(second)));
    assert_eq!(store.version_of("a"), Some(second));
}

#[test]
fn the_condition_of_a_move_is_about_the_new_name() {
    let mut store = Fixture::new();
    let source = store.put("a", 1).unwrap();
    let target = store.put("b", 1).unwrap();
    assert_eq!(store.rename("a", "b", Condition::Version(source)), Err(FileError::Version(target)));
    let moved = store.rename("a", "b", Condition::Version(target));
    assert_eq!(moved, Ok(Answer::Written(store.index, false)));
    assert_eq!(store.version_of("a"), None);
}

#[test]
fn a_refused_write_lists_no_chunk() {
    let mut store = Fixture::new();
    assert_eq!(store.write("a", Condition::Present, 1, Some(store.stored(1))), Err(FileError::Absent));
    assert_eq!(store.catalogue.chunks.location(id(1)), None);
}

#[test]
fn an_upload_checks_its_condition_when_it_finishes() {
    let mut store = Fixture::new();
    let upload = store.begin("a", None);
    store.append(upload, 0, 10, 1).unwrap();
    let meanwhile = store.put("a", 1).unwrap();
    assert_eq!(store.finish(upload, Condition::Absent, 10), Err(FileError::Version(meanwhile)));
}

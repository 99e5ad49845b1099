//! Buckets, listings and multipart uploads.

use std::collections::BTreeSet;

use super::*;
use crate::{Bucket, Chosen, FirstSegment, ObjectAnswer, ObjectEntry, ObjectError, ObjectQuery, Segment};

const NAME: &str = "bucket/large";

impl Fixture {
    fn with_bucket() -> Self {
        let mut store = Self::new();
        store
            .change(ObjectEntry::CreateBucket(Bucket {
                name: "bucket".into(),
                created: 1,
                region: String::new(),
            }))
            .unwrap();
        store
    }

    fn change(&mut self, entry: ObjectEntry) -> Result<Answer, FileError> {
        self.apply(Entry::Object(entry))
    }

    fn ask(&self, query: ObjectQuery) -> Answer {
        self.catalogue.answer(&Query::Object(query)).unwrap()
    }

    fn put_object(&mut self, name: &str) -> Result<Answer, FileError> {
        let (condition, metadata) = (Condition::None, sized(0));
        self.change(ObjectEntry::Put {
            name: name.into(),
            condition,
            metadata,
            inline: Bytes::new(),
            chunk: None,
        })
    }

    fn begin_multipart(&mut self) -> u64 {
        self.change(ObjectEntry::BeginMultipart { name: NAME.into(), metadata: sized(0) }).unwrap();
        self.index
    }

    /// Uploads a segment of one chunk, whose size is the number of that chunk.
    fn attach(&mut self, multipart: u64, number: u16, chunk: u8) -> Chosen {
        let size = u64::from(chunk);
        self.change(ObjectEntry::Begin { name: NAME.into(), condition: Condition::None, size }).unwrap();
        let object = self.index;
        self.append(object, 0, chunk.into(), chunk).unwrap();
        let segment = Segment { object, size, modified: 0, checksums: Bytes::new() };
        self.change(ObjectEntry::Attach { multipart, number, segment }).unwrap();
        Chosen { number, object }
    }

    fn complete(&mut self, multipart: u64, chosen: &[Chosen], size: u64) -> Result<Answer, FileError> {
        self.change(ObjectEntry::Complete {
            multipart,
            chosen: chosen.into(),
            condition: Condition::None,
            metadata: sized(size),
        })
    }

    /// All chunks that are freed after this time.
    fn freed_after(&mut self, time: Duration) -> BTreeSet<u8> {
        self.wait(time);
        self.wait(Duration::ZERO);
        self.freed.iter().map(|id| id.0[0]).collect()
    }
}

#[test]
fn the_later_segment_wins_and_completion_frees_what_it_leaves_out() {
    let mut store = Fixture::with_bucket();
    let multipart = store.begin_multipart();
    let last = store.attach(multipart, 9, 10);
    let replaced = store.attach(multipart, 2, 20);
    let first = store.attach(multipart, 2, 30);
    store.attach(multipart, 5, 40);

    assert_eq!(store.complete(multipart, &[replaced, last], 30), Err(ObjectError::WrongSegment.into()));
    assert_eq!(store.complete(multipart, &[last, first], 40), Err(FileError::Invalid));
    store.complete(multipart, &[first, last], 40).unwrap();
    assert_eq!(store.freed_after(store.parameters.keep_uploads * 2), [20, 40].into());

    let found = store.ask(ObjectQuery::Segments { multipart, first: FirstSegment::Containing(30), limit: 9 });
    let Answer::Object(ObjectAnswer::Segments(segments)) = found else { panic!("{found:?}") };
    assert_eq!(segments.iter().map(|it| (it.number, it.start)).collect::<Vec<_>>(), [(9, 30)]);

    store.put_object(NAME).unwrap();
    assert_eq!(store.freed_after(store.parameters.keep_deleted * 2), [10, 20, 30, 40].into());
}

#[test]
fn each_segment_gives_its_upload_a_new_lifetime_and_no_upload_ends_another() {
    let mut store = Fixture::with_bucket();
    let (idle, busy) = (store.begin_multipart(), store.begin_multipart());
    let almost = store.parameters.keep_uploads - Duration::from_secs(1);
    let forgotten = store.attach(idle, 1, 10);
    store.wait(almost);
    let kept = store.attach(busy, 1, 20);
    assert_eq!(store.freed_after(almost), [10].into());
    assert_eq!(store.complete(idle, &[forgotten], 10), Err(ObjectError::NoMultipart.into()));
    store.complete(busy, &[kept], 20).unwrap();
}

#[test]
fn only_an_empty_bucket_can_go_and_takes_its_uploads_along() {
    let mut store = Fixture::with_bucket();
    let multipart = store.begin_multipart();
    store.attach(multipart, 1, 10);
    store.put("bucket-2/a", 0).unwrap();
    store.put_object("bucket/../a//").unwrap();
    let deletion = || ObjectEntry::DeleteBucket("bucket".into());
    assert_eq!(store.change(deletion()), Err(ObjectError::BucketNotEmpty.into()));
    let name = "bucket/../a//".into();
    store.change(ObjectEntry::Delete(vec![crate::Deletion { name, condition: Condition::None }])).unwrap();
    store.change(deletion()).unwrap();
    assert_eq!(store.put_object("bucket/a"), Err(ObjectError::NoBucket.into()));
    assert_eq!(store.freed_after(Duration::from_secs(1)), [10].into());
}

#[test]
fn pages_of_any_length_list_each_object_and_each_common_prefix_once() {
    let keys = [
        "a",
        "a/",
        "a//b",
        "a/b",
        "a/b/c",
        "a0",
        "ab/c",
        "abab",
        "b",
        "b\u{10ffff}",
        "b\u{10ffff}c",
        "c/\u{d7ff}d",
    ];
    let mut store = Fixture::with_bucket();
    for key in keys {
        store.put_object(&format!("bucket/{key}")).unwrap();
    }
    for delimiter in ["", "/", "ab", "b", "\u{10ffff}", "\u{d7ff}"] {
        for prefix in ["", "a", "a/", "z"] {
            let shown = |rest: &str| match rest.find(delimiter).filter(|_| !delimiter.is_empty()) {
                Some(at) => format!("bucket/{prefix}{}{delimiter}", &rest[..at]),
                None => format!("bucket/{prefix}{rest}"),
            };
            let expected: BTreeSet<_> =
                keys.iter().filter_map(|key| key.strip_prefix(prefix)).map(shown).collect();
            for limit in 1..=4 {
                let (mut listed, mut next) = (Vec::new(), Some(String::new()));
                while let Some(after) = next {
                    let query = ObjectQuery::List {
                        prefix: format!("bucket/{prefix}"),
                        after,
                        delimiter: delimiter.into(),
                        limit,
                    };
                    let Answer::Listing(page) = store.ask(query) else { panic!("no listing") };
                    listed.extend(page.files.into_iter().map(|(name, _)| name).chain(page.folders));
                    next = page.next;
                }
                listed.sort();
                assert_eq!(listed, Vec::from_iter(expected.clone()), "{prefix:?} {delimiter:?} {limit}");
            }
        }
    }
}

#[test]
fn a_hold_keeps_the_chunks_of_deleted_files_until_it_ends() {
    let mut store = Fixture::with_bucket();
    let hold = store.parameters.keep_deleted * 4;
    store.put_chunk("a", store.stored(10)).unwrap();
    store.apply(Entry::Hold(hold)).unwrap();
    store.put("a", 0).unwrap();
    assert_eq!(store.freed_after(store.parameters.keep_deleted * 2), [].into());
    assert_eq!(store.freed_after(hold), [10].into());
}

#[test]
fn the_pages_restore_buckets_and_multipart_uploads() {
    let mut store = Fixture::with_bucket();
    let (finished, open) = (store.begin_multipart(), store.begin_multipart());
    let chosen = store.attach(finished, 3, 10);
    store.complete(finished, &[chosen], 10).unwrap();
    store.attach(open, 1, 20);
    store.apply(Entry::Hold(Duration::from_secs(30))).unwrap();
    let mut loaded = Catalogue::default();
    assert!(checkpoints::pages(&mut store.catalogue).iter().all(|page| loaded.load(page)));
    assert!(postcard::to_vec(&loaded) == postcard::to_vec(&store.catalogue));
}

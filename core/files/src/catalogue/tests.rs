//! The rules of the catalogue, one test for each. The tests apply entries by hand, as the log would.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{BlobId, Duration, Machine, Moment, NodeId, Time, settings};

use super::{
    Answer, Catalogue, Condition, Entry, FileError, Metadata, NewChunk, Output, Query, Receipt, Report,
    Share, VIEW_SECONDS, VIEWS_MAX, Viewer,
};
use crate::{Assignment, CHUNK, Holdings, NodeState, Parameters};

/// As many nodes as a chunk has copies. Two receipts are a write quorum.
const NODES: u32 = 3;
const WHOLE_PART: u32 = CHUNK as u32;

/// A catalogue with registered nodes, and what its log would know.
struct Fixture {
    catalogue: Catalogue,
    parameters: Arc<Parameters>,
    index: u64,
    now: Time,
    /// The latest incarnation of each node.
    incarnations: [u64; NODES as usize],
    /// The chunks that the catalogue has freed.
    freed: Vec<BlobId>,
}

impl Fixture {
    fn new() -> Self {
        let parameters = Arc::new(Parameters::default());
        let mut fixture = Self {
            catalogue: Catalogue::new(&parameters),
            parameters,
            index: 0,
            now: Time::ZERO,
            incarnations: [0; NODES as usize],
            freed: Vec::new(),
        };
        fixture.apply(Entry::Rules(fixture.parameters.rules())).unwrap();
        for node in 0..NODES {
            fixture.register(node);
        }
        fixture
    }

    /// Lets time pass, as an entry without a change does.
    fn wait(&mut self, time: Duration) -> Moment {
        self.index += 1;
        self.now += time;
        let moment = Moment { index: self.index, now: self.now, draw: 7 };
        let mut outputs = Vec::new();
        self.catalogue.advance(moment, &mut outputs);
        for output in outputs {
            if let Output::Freed(chunk) = output {
                self.freed.push(chunk.id);
            }
        }
        moment
    }

    fn apply(&mut self, entry: Entry) -> Result<Answer, FileError> {
        let moment = self.wait(Duration::ZERO);
        match self.catalogue.apply(moment, &Arc::new(entry), &mut Vec::new()) {
            Answer::Refused(error) => Err(error),
            answer => Ok(answer),
        }
    }

    /// A node starts with an empty disk.
    fn register(&mut self, node: u32) {
        let answer = self.apply(Entry::Register {
            node: NodeId(node),
            catalogue: None,
            assignment: Assignment::default(),
            holdings: Holdings::default(),
        });
        let Ok(Answer::Registered(_, incarnation)) = answer else { panic!("{answer:?}") };
        self.incarnations[node as usize] = incarnation;
    }

    fn receipt(&self, node: u32, at: u64) -> Receipt {
        Receipt { node: NodeId(node), incarnation: self.incarnations[node as usize], at: Time(at) }
    }

    /// A chunk that the nodes 0 and 1 have stored at the time 100.
    fn stored(&self, number: u8) -> NewChunk {
        chunk(number, &[self.receipt(0, 100), self.receipt(1, 100)])
    }

    /// A report of a node's latest incarnation that names no chunks.
    fn report(&self, node: u32, number: u64, fence: u64) -> Report {
        Report {
            node: NodeId(node),
            incarnation: self.incarnations[node as usize],
            number,
            fence: Time(fence),
            chunks: Vec::new(),
            disk: None,
            is_verified: false,
        }
    }

    fn raise_fence(&mut self, node: u32, number: u64, fence: u64) {
        self.apply(Entry::Report(self.report(node, number, fence))).unwrap();
    }

    /// Returns the version of the file.
    fn write(
        &mut self,
        name: &str,
        condition: Condition,
        size: u64,
        chunk: Option<NewChunk>,
    ) -> Result<u64, FileError> {
        let entry =
            Entry::Put { name: name.into(), condition, metadata: sized(size), inline: Bytes::new(), chunk };
        match self.apply(entry)? {
            Answer::Written(version, _) => Ok(version),
            answer => panic!("{answer:?}"),
        }
    }

    fn put(&mut self, name: &str, size: u64) -> Result<u64, FileError> {
        self.write(name, Condition::None, size, None)
    }

    fn put_chunk(&mut self, name: &str, chunk: NewChunk) -> Result<u64, FileError> {
        self.write(name, Condition::None, chunk.length.into(), Some(chunk))
    }

    fn rename(&mut self, from: &str, to: &str, condition: Condition) -> Result<Answer, FileError> {
        self.apply(Entry::Move(from.into(), to.into(), condition))
    }

    fn set_quota(&mut self, folder: &str, limit: u64) {
        self.apply(Entry::Quota(folder.into(), Some(limit))).unwrap();
    }

    /// Returns the number of the upload.
    fn begin(&mut self, name: &str, tag: Option<[u8; 16]>) -> u64 {
        match self.apply(Entry::Begin {
            name: name.into(),
            condition: Condition::None,
            metadata: sized(0),
            tag,
        }) {
            Ok(Answer::Upload(upload, _)) => upload,
            answer => panic!("{answer:?}"),
        }
    }

    fn append(&mut self, upload: u64, index: u32, size: u32, number: u8) -> Result<Answer, FileError> {
        let chunk = Some(self.stored(number));
        self.apply(Entry::Append { upload, index, size, checksum: vec![number].into(), chunk })
    }

    fn finish(&mut self, upload: u64, condition: Condition, size: u32) -> Result<Answer, FileError> {
        self.apply(Entry::Finish { upload, condition, metadata: sized(size.into()) })
    }

    fn set_state(&mut self, node: u32, state: NodeState) {
        self.apply(Entry::State(NodeId(node), self.incarnations[node as usize], state)).unwrap();
    }

    fn share(&mut self, id: u64, share: Share) -> Result<Answer, FileError> {
        self.apply(Entry::Share(id, Arc::new(share)))
    }

    fn has_upload(&self, upload: u64) -> bool {
        self.catalogue.answer(&Query::Upload(upload)).is_ok()
    }

    fn version_of(&self, name: &str) -> Option<u64> {
        self.catalogue.files.get(name).map(|file| file.version)
    }

    fn chunks_of(&self, name: &str) -> Vec<BlobId> {
        match self.catalogue.answer(&Query::Open(name.into())) {
            Ok(Answer::File(_, parts)) => parts.iter().map(|part| part.chunk.id).collect(),
            answer => panic!("{answer:?}"),
        }
    }

    fn shares_of(&self, user: Option<u64>) -> Vec<u64> {
        match self.catalogue.answer(&Query::Shares([0, u64::MAX], user)) {
            Ok(Answer::Shares(shares, None)) => shares.iter().map(|(id, ..)| *id).collect(),
            answer => panic!("{answer:?}"),
        }
    }
}

const fn id(number: u8) -> BlobId {
    BlobId([number; 32])
}

fn chunk(number: u8, receipts: &[Receipt]) -> NewChunk {
    NewChunk { id: id(number), length: 5000, receipts: receipts.to_vec() }
}

fn sized(size: u64) -> Metadata {
    Metadata { size, ..Metadata::default() }
}

/// A share from one user for another, with one view, for the first day.
fn share_between(owner: u64, viewer: u64) -> Share {
    Share {
        file: "a".into(),
        object: 1,
        owner: Some((owner, format!("user-{owner}"))),
        viewer: Viewer::User((viewer, format!("user-{viewer}"))),
        views: 1,
        since: 0,
        until: 86_400,
    }
}

mod fence {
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
}

mod quotas {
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
}

mod conditions {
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
}

mod uploads {
    use super::*;

    const TAG: Option<[u8; 16]> = Some([1; 16]);

    #[test]
    fn parts_may_come_in_any_order_and_the_file_needs_all() {
        let mut store = Fixture::new();
        let upload = store.begin("a", None);
        store.append(upload, 1, 10, 2).unwrap();
        assert_eq!(store.finish(upload, Condition::None, 10), Err(FileError::Incomplete));
        store.append(upload, 0, WHOLE_PART, 1).unwrap();
        assert_eq!(store.finish(upload, Condition::None, WHOLE_PART + 11), Err(FileError::Incomplete));
        store.finish(upload, Condition::None, WHOLE_PART + 10).unwrap();
        assert_eq!(store.chunks_of("a"), [id(1), id(2)]);
    }

    #[test]
    fn a_repeated_part_keeps_the_first_chunk() {
        let mut store = Fixture::new();
        let upload = store.begin("a", None);
        store.append(upload, 0, 10, 1).unwrap();
        store.append(upload, 0, 10, 2).unwrap();
        store.finish(upload, Condition::None, 10).unwrap();
        assert_eq!(store.chunks_of("a"), [id(1)]);
    }

    #[test]
    fn a_chunk_belongs_to_one_file() {
        let mut store = Fixture::new();
        store.put_chunk("a", store.stored(1)).unwrap();
        let upload = store.begin("b", None);
        assert_eq!(store.append(upload, 0, 10, 1), Err(FileError::Invalid));
    }

    #[test]
    fn only_the_same_name_and_tag_resume_an_upload() {
        let mut store = Fixture::new();
        let tagged = store.begin("a", TAG);
        assert_eq!(store.begin("a", TAG), tagged);
        assert_ne!(store.begin("b", TAG), tagged);
        assert_ne!(store.begin("a", Some([2; 16])), tagged);
        assert_ne!(store.begin("c", None), store.begin("c", None));
    }

    #[test]
    fn an_idle_upload_without_a_tag_ends_and_frees_only_its_own_chunks() {
        let mut store = Fixture::new();
        let (untagged, tagged) = (store.begin("a", None), store.begin("b", TAG));
        store.append(untagged, 3, 10, 1).unwrap();
        store.append(tagged, 0, 10, 2).unwrap();
        store.wait(Duration::from_secs(119));
        assert!(store.has_upload(untagged));
        store.wait(Duration::from_secs(1));
        assert!(!store.has_upload(untagged) && store.has_upload(tagged));
        assert_eq!(store.freed, [id(1)]);
    }

    #[test]
    fn other_content_ends_an_upload_of_the_same_name_only_if_that_is_idle() {
        let mut store = Fixture::new();
        let first = store.begin("a", TAG);
        store.wait(Duration::from_secs(9));
        store.begin("a", None);
        assert!(store.has_upload(first));
        store.wait(Duration::from_secs(1));
        store.begin("a", None);
        assert!(!store.has_upload(first));
    }

    #[test]
    fn an_upload_waits_for_holders_that_are_down_and_ends_when_they_are_out() {
        let mut store = Fixture::new();
        let upload = store.begin("a", None);
        store.append(upload, 0, 10, 1).unwrap();
        store.set_state(0, NodeState::Out);
        store.set_state(1, NodeState::Down);
        assert_eq!(store.finish(upload, Condition::None, 10), Err(FileError::TooFewNodes));
        store.set_state(1, NodeState::Out);
        assert_eq!(store.finish(upload, Condition::None, 10), Err(FileError::NoUpload));
        assert!(!store.has_upload(upload));
    }

    #[test]
    fn the_chunks_of_a_deleted_file_stay_for_its_downloads() {
        let mut store = Fixture::new();
        store.put_chunk("a", store.stored(1)).unwrap();
        store.apply(Entry::Delete("a".into(), Condition::None)).unwrap();
        let half = Duration::from_nanos(store.parameters.keep_deleted.as_nanos() / 2);
        store.wait(half);
        assert_eq!(store.freed, []);
        store.wait(half);
        assert_eq!(store.freed, [id(1)]);
    }
}

mod shares {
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
}

mod checkpoints {
    use super::*;

    /// A catalogue with two items of each kind. Each file is longer than a page.
    fn with_every_kind_of_item() -> Catalogue {
        let mut store = Fixture::new();
        for number in 1..=2 {
            store.set_quota(&format!("folder-{number}/"), 1 << 30);
            let upload = store.begin(&format!("upload-{number}"), None);
            store.append(upload, number.into(), 10, number).unwrap();
            store.share(number.into(), share_between(1, 2)).unwrap();
            store.apply(Entry::View(number.into(), 7, 9)).unwrap();
            let (name, inline) = (format!("file-{number}"), vec![number; 50 << 10].into());
            store
                .apply(Entry::Put {
                    name,
                    condition: Condition::None,
                    metadata: sized(1),
                    inline,
                    chunk: None,
                })
                .unwrap();
        }
        store.catalogue
    }

    fn pages(catalogue: &mut Catalogue) -> Vec<Bytes> {
        let mut pages = Vec::new();
        let mut place = Some(Bytes::new());
        while let Some(at) = place {
            let page = catalogue.page(&at);
            pages.push(page.bytes);
            place = page.next;
        }
        pages
    }

    #[test]
    fn the_pages_restore_the_whole_catalogue() {
        let mut saved = with_every_kind_of_item();
        let pages = pages(&mut saved);
        assert_eq!(pages.len(), 3);
        let mut loaded = Catalogue::default();
        assert!(pages.iter().all(|page| loaded.load(page)));
        assert!(postcard::to_allocvec(&loaded) == postcard::to_allocvec(&saved));
    }

    /// Disks hold these bytes, and replicas with different programs compare their hash.
    #[test]
    fn the_bytes_of_the_pages_stay_the_same() {
        let hash = blake3::hash(&pages(&mut with_every_kind_of_item()).concat());
        assert_eq!(&hash.to_hex()[..16], "c3a6bc51adabf9fe");
    }
}

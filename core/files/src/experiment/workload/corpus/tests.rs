//! Known values of FastCDC, generated edits, and the text of manifests.

use seedbed_contract::distribution::{StreamVisitor, Streams};
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::Bytes;

use super::edits::EditKind;
use super::*;
use crate::chunking::tests::{chunking_of, random_bytes};
use crate::{CHUNK, INLINE_MAX};

fn cut(chunking: &Chunking, mut bytes: &[u8]) -> Pieces {
    Pieces::cut(Some(chunking), &mut bytes).unwrap()
}

/// The bytes in the chunks that `old` lacks.
fn added(old: &[Pieces], new: &[Pieces]) -> u64 {
    let blobs = |all: &[Pieces]| {
        all.iter().flat_map(|pieces| (0..pieces.count()).map(|index| pieces.blob(index))).collect::<Vec<_>>()
    };
    let mut known: OrderedSet<_> = blobs(old).iter().map(seedbed_contract::Blob::id).collect();
    blobs(new).iter().filter(|blob| known.insert(blob.id())).map(seedbed_contract::Blob::length).sum()
}

/// The figures are from the crate `fastcdc` 5.0.0 alone.
#[test]
fn one_inserted_byte_adds_one_chunk_of_fastcdc_and_all_chunks_of_fixed() {
    const SEGMENT: usize = 8 * CHUNK;
    let old = random_bytes(64 * CHUNK);
    let new = [&old[..1000], b"x", &old[1000..]].concat();
    let fastcdc = chunking_of("fastcdc", "64KiB", None);
    let before = cut(&fastcdc, &old);
    assert_eq!(before.count(), 863);
    assert_eq!([0, 1, 2].map(|index| before.blob(index).length()), [32_798, 100_912, 40_249]);
    assert_eq!(added(&[before], &[cut(&fastcdc, &new)]), 32_799);

    let in_segments =
        |bytes: &[u8]| bytes.chunks(SEGMENT).map(|segment| cut(&fastcdc, segment)).collect::<Vec<_>>();
    assert_eq!(added(&in_segments(&old), &in_segments(&new)), 1_163_646);

    let fixed = Chunking::default();
    assert_eq!(added(&[cut(&fixed, &old)], &[cut(&fixed, &new)]), new.len() as u64);
}

/// The mean length follows from the masks: no cut before size / 4, one in 2 × size bytes up to size, and one in size / 2 after it.
#[test]
fn chunks_have_1_22_times_the_size_and_an_insertion_adds_1_55_times() {
    const SIZE: f64 = 4096.0;
    const RUNS: u64 = 1000;
    let chunking = chunking_of("fastcdc", "4KiB", None);
    let long = cut(&chunking, &random_bytes(16 * CHUNK));
    let mean = long.size() as f64 / f64::from(long.count()) / SIZE;
    assert!((mean - 1.22).abs() < 0.03, "{mean}");

    let corpus = Corpus::of_edits("v", &Edits { size: Bytes(256 << 10), ..Edits::default() });
    let added_in = |seed| {
        let corpus = corpus.of_run(Some(&chunking), seed).unwrap();
        let [old, new] =
            [0, 1].map(|at| corpus.pieces(corpus.files[at].seed, corpus.files[at].size).unwrap());
        added(&[old], &[new])
    };
    let mean = (0..RUNS).map(added_in).sum::<u64>() as f64 / RUNS as f64 / SIZE;
    assert!((mean - 1.55).abs() < 0.1, "{mean}");
}

fn is_subsequence(short: &[u8], long: &[u8]) -> bool {
    let mut rest = long.iter();
    short.iter().all(|byte| rest.any(|other| other == byte))
}

#[test]
fn each_kind_of_edit_changes_just_so_many_bytes() {
    for seed in 0..50 {
        let versions = |kind| {
            let edits = Edits { size: Bytes(100), versions: 2, count: 9, length: Bytes(10), kind };
            let mut versions = edits.generate(seed);
            [(); 2].map(|()| versions.next_version().to_vec())
        };
        let [old, new] = versions(EditKind::Insert);
        assert!(new.len() == 190 && is_subsequence(&old, &new) && !new.starts_with(&old));
        let [old, new] = versions(EditKind::Append);
        assert!(new.len() == 190 && new.starts_with(&old));
        let [old, new] = versions(EditKind::Delete);
        assert!(new.len() == 10 && is_subsequence(&new, &old));
        let [old, new] = versions(EditKind::Overwrite);
        assert_eq!((new.len(), old.iter().zip(&new).filter(|(old, new)| old != new).count()), (100, 90));
    }
}

struct Folder(Vec<(&'static str, Vec<u8>)>);

impl Streams for Folder {
    fn walk(&self, _: &str, visit: &mut StreamVisitor<'_>) -> Result<u64, String> {
        self.0.iter().try_for_each(|(name, bytes)| visit(name, &mut &bytes[..])).map(|()| 2)
    }
}

#[test]
fn a_manifest_keeps_any_name_and_cuts_no_file_that_the_catalogue_holds() {
    let sizes = [("empty", 0), ("file a\\n\nb\r", INLINE_MAX), (" é ", INLINE_MAX + 1), ("whole", CHUNK)];
    let folder = Folder(sizes.map(|(name, size)| (name, random_bytes(size))).into());
    let manifest = Manifest::cut("v1", Some(&chunking_of("fixed", "4KiB", None)), &folder).unwrap();
    assert_eq!(manifest.files.iter().map(|(_, pieces)| pieces.count()).collect::<Vec<_>>(), [1, 1, 2, 256]);

    let text = manifest.to_text();
    assert_eq!(Manifest::parse(&text), Some(manifest));
    for damaged in
        [text.replace("chunks 1", "chunks 2"), text.replace("4096 ", "9999999 "), text + "file cut off\n"]
    {
        assert_eq!(Manifest::parse(&damaged), None);
    }
}

//! Checkpoints of the catalogue.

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
            .apply(Entry::Put { name, condition: Condition::None, metadata: sized(1), inline, chunk: None })
            .unwrap();
    }
    store.catalogue
}

pub(super) fn pages(catalogue: &mut Catalogue) -> Vec<Bytes> {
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
    assert!(postcard::to_vec(&loaded) == postcard::to_vec(&saved));
}

/// Disks hold these bytes, and replicas with different programs compare their hash.
#[test]
fn the_bytes_of_the_pages_stay_the_same() {
    let hash = blake3::hash(&pages(&mut with_every_kind_of_item()).concat());
    assert_eq!(&hash.to_hex()[..16], "c3a6bc51adabf9fe");
}

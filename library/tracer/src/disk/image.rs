//! What a disk has of one file, as a value.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

pub(crate) const PAGE_BYTES: u64 = 4096;
pub(super) const ALL_PAGES: Range<u64> = 0..u64::MAX;
/// The number of bytes that a disk writes wholly or not at all.
const SECTOR_BYTES: u64 = 512;

pub(super) type Page = Arc<[u8; PAGE_BYTES as usize]>;

const ZEROS: [u8; PAGE_BYTES as usize] = [0; PAGE_BYTES as usize];

#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(super) struct Image {
    pub(super) length: u64,
    /// By their numbers. Those that have only zeros are left out, and all bytes beyond the length are zeros.
    pub(super) pages: BTreeMap<u64, Page>,
}

/// What has happened to a file between two moments.
#[derive(Debug)]
pub(super) struct Change {
    /// The shortest length to which the file was cut in between.
    pub(super) shortest: u64,
    /// Within these numbers, the pages that `pages` lacks have only zeros. Elsewhere, those are unchanged.
    pub(super) replaced: Range<u64>,
    pub(super) length: u64,
    pub(super) pages: BTreeMap<u64, Page>,
}

impl Image {
    pub(super) fn apply(&mut self, change: &Change) {
        self.cut(change.shortest.min(change.length));
        self.pages.extract_if(change.replaced.clone(), |_, _| true).for_each(drop);
        for (number, page) in &change.pages {
            self.put(*number, page.clone());
        }
        self.length = change.length;
    }

    fn put(&mut self, number: u64, page: Page) {
        match *page == ZEROS {
            true => self.pages.remove(&number),
            false => self.pages.insert(number, page),
        };
    }

    fn page(&self, number: u64) -> &[u8; PAGE_BYTES as usize] {
        self.pages.get(&number).map_or(&ZEROS, |page| page)
    }

    fn cut(&mut self, length: u64) {
        if length >= self.length {
            return;
        }
        self.length = length;
        self.pages.split_off(&length.div_ceil(PAGE_BYTES));
        let mut last = *self.page(length / PAGE_BYTES);
        last[(length % PAGE_BYTES) as usize..].fill(0);
        self.put(length / PAGE_BYTES, last.into());
    }

    /// What is left if the power fails while the disk writes these changes: none of them, or the first changed sectors.
    pub(super) fn torn(&self, changes: &[Change], draw: u64) -> Self {
        let mut latest = self.clone();
        changes.iter().for_each(|change| latest.apply(change));
        // A file system records a cut before it writes anything new.
        let mut torn = self.clone();
        torn.cut(changes.iter().map(|change| change.shortest.min(change.length)).min().unwrap_or(u64::MAX));
        let changed = torn.sectors_unlike(&latest);
        let Some(kept) = (draw % (changed.len() as u64 + 2)).checked_sub(1) else { return self.clone() };
        if kept as usize == changed.len() {
            return latest;
        }
        for &offset in &changed[..kept as usize] {
            let number = offset / PAGE_BYTES;
            let sector = (offset % PAGE_BYTES) as usize..(offset % PAGE_BYTES + SECTOR_BYTES) as usize;
            let mut page = *torn.page(number);
            page[sector.clone()].copy_from_slice(&latest.page(number)[sector]);
            torn.put(number, page.into());
            torn.length = torn.length.max(latest.length.min(offset + SECTOR_BYTES));
        }
        torn
    }

    /// The offsets of the sectors in which two images differ, in ascending order.
    fn sectors_unlike(&self, other: &Self) -> Vec<u64> {
        let numbers: BTreeSet<u64> = self.pages.keys().chain(other.pages.keys()).copied().collect();
        let of_page = |number: u64| {
            let sectors = self
                .page(number)
                .chunks(SECTOR_BYTES as usize)
                .zip(other.page(number).chunks(SECTOR_BYTES as usize));
            let offsets = (number * PAGE_BYTES..).step_by(SECTOR_BYTES as usize);
            offsets.zip(sectors).filter(|(_, (own, other))| own != other).map(|(offset, _)| offset)
        };
        numbers.into_iter().flat_map(of_page).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn change_to(bytes: &[u8], shortest: usize) -> Change {
        let page =
            |piece: &[u8]| Page::new(std::array::from_fn(|place| piece.get(place).copied().unwrap_or(0)));
        let pages = (0..).zip(bytes.chunks(PAGE_BYTES as usize).map(page)).collect();
        Change { shortest: shortest as u64, replaced: 0..0, length: bytes.len() as u64, pages }
    }

    fn image_of(bytes: &[u8]) -> Image {
        let mut image = Image::default();
        image.apply(&change_to(bytes, 0));
        image
    }

    fn bytes_of(image: &Image) -> Vec<u8> {
        (0..image.length).map(|at| image.page(at / PAGE_BYTES)[(at % PAGE_BYTES) as usize]).collect()
    }

    fn content() -> impl Strategy<Value = Vec<u8>> {
        prop::collection::vec(1..=u8::MAX, 0..10_000)
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(0), failure_persistence: None, ..Default::default() })]

        #[test]
        fn a_torn_append_keeps_the_synced_bytes_and_a_prefix_of_the_others(synced in content(), added in content(), draw: u64) {
            let all = [&synced[..], &added].concat();
            let left = bytes_of(&image_of(&synced).torn(&[change_to(&all, usize::MAX)], draw));
            prop_assert!(left.starts_with(&synced) && all.starts_with(&left));
        }

        #[test]
        fn a_file_that_is_written_anew_never_mixes_both_contents(old in content(), new in content(), draw: u64) {
            let left = bytes_of(&image_of(&old).torn(&[change_to(&new, 0)], draw));
            prop_assert!(left == old || new.starts_with(&left));
        }

        #[test]
        fn a_file_that_is_cut_and_extended_has_zeros_there(old in content(), cut in 0..10_000_usize) {
            let mut image = image_of(&old);
            image.apply(&Change { shortest: cut as u64, replaced: 0..0, length: old.len() as u64, pages: BTreeMap::new() });
            let mut expected = old.clone();
            expected[cut.min(old.len())..].fill(0);
            prop_assert!(bytes_of(&image) == expected);
        }
    }

    #[test]
    fn a_write_can_be_torn_at_each_sector() {
        let lengths: BTreeSet<u64> =
            (0..100).map(|draw| Image::default().torn(&[change_to(&[1; 1500], 0)], draw).length).collect();
        assert_eq!(lengths, [0, 512, 1024, 1500].into());
    }

    /// Saved findings depend on what a draw leaves. If this test must change, the model needs a new version.
    #[test]
    fn a_torn_image_is_pinned() {
        let old = [1; 5000];
        let new = [&[1; 600][..], &[2; 100], &[1; 3500], &[3; 2000]].concat();
        // The sectors 1 and 8 to 12 differ, so there are 8 outcomes. The draw leaves 4, which keeps three sectors.
        let torn = image_of(&old).torn(&[change_to(&new, usize::MAX)], 8 * 1000 + 4);
        assert_eq!(bytes_of(&torn), new[..10 * 512]);
    }
}

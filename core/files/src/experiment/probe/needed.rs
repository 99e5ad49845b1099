//! The chunks of all files. It follows a catalogue by the differences from a clone, which shares all that has not changed.

use std::sync::Arc;

use seedbed_contract::BlobId;
use seedbed_contract::ordered::OrderedMap;

use crate::{Catalogue, File};

#[derive(Clone, Debug)]
pub(super) struct Needed {
    pub(super) catalogue: Catalogue,
    /// How many parts of files have each chunk.
    pub(super) chunks: OrderedMap<BlobId, u32>,
    /// How many files have each object.
    objects: OrderedMap<u64, u32>,
    /// False if the catalogue has freed a chunk of a file.
    pub(super) are_all_listed: bool,
}

impl Needed {
    pub(super) fn of(catalogue: &Catalogue) -> Self {
        let mut needed = Self {
            catalogue: catalogue.clone(),
            chunks: OrderedMap::new(),
            objects: OrderedMap::new(),
            are_all_listed: true,
        };
        catalogue.files.iter().for_each(|(_, file)| needed.add(file, catalogue, &mut |_| ()));
        needed
    }

    /// Moves on to a later state of the catalogue, and names each chunk whose files or holders have changed. `None` if a file that
    /// stays has changed its chunks. Only a flaw does that, so it is not worth following.
    pub(super) fn follow(mut self, new: &Catalogue, changed: &mut dyn FnMut(BlobId)) -> Option<Self> {
        let old = std::mem::replace(&mut self.catalogue, new.clone());
        for file in files_only_in(&old, new) {
            old.with_segments(file.object).try_for_each(|object| release(&mut self.objects, object))?;
            for (_, chunk) in old.chunks_of(file.object) {
                release(&mut self.chunks, chunk.id)?;
                changed(chunk.id);
            }
        }
        if !self.are_all_listed
            || old
                .objects_unlike(new)
                .chain(new.objects_unlike(&old))
                .any(|object| self.objects.contains_key(&object))
        {
            return None;
        }
        for (id, before) in old.chunks.all.unshared(&new.chunks.all) {
            match new.chunks.all.get(id) {
                None if self.chunks.contains_key(id) => return None,
                Some(after) if after.holders != before.holders => changed(*id),
                _ => {}
            }
        }
        files_only_in(new, &old).for_each(|file| self.add(file, new, changed));
        Some(self)
    }

    fn add(&mut self, file: &File, catalogue: &Catalogue, changed: &mut dyn FnMut(BlobId)) {
        self.are_all_listed &= catalogue.lists_all_chunks(file);
        for object in catalogue.with_segments(file.object) {
            *self.objects.entry(object).or_default() += 1;
        }
        for (_, chunk) in catalogue.chunks_of(file.object) {
            *self.chunks.entry(chunk.id).or_default() += 1;
            changed(chunk.id);
        }
    }
}

fn files_only_in<'a>(one: &'a Catalogue, other: &'a Catalogue) -> impl Iterator<Item = &'a File> {
    let unshared = one.files.unshared(&other.files);
    unshared
        .filter(|(name, file)| other.files.get(*name).is_none_or(|it| !Arc::ptr_eq(it, file)))
        .map(|(_, file)| &**file)
}

fn release<K: Clone + Ord>(counts: &mut OrderedMap<K, u32>, key: K) -> Option<()> {
    let count = counts.get_mut(&key)?;
    *count -= 1;
    if *count == 0 {
        counts.remove(&key);
    }
    Some(())
}

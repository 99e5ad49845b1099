//! Pages of objects and of multipart uploads.

use bytes::Bytes;

use super::ListedMultipart;
use crate::{Catalogue, File, Listing};

/// The maximum number of items of a page.
pub(super) const LISTED_MAX: u32 = 1000;
/// A page of objects takes no further item once its names and descriptions have this many bytes.
const PAGE_BYTES: usize = 1 << 20;

impl Catalogue {
    pub(super) fn list_objects(&self, prefix: &str, after: &str, delimiter: &str, limit: u32) -> Listing {
        let mut listing = Listing::default();
        let mut files = self.files.range(prefix.max(after));
        let (mut last, mut bytes) = (after, 0);
        while let Some((name, file)) = files.next()
            && let Some(rest) = name.strip_prefix(prefix)
        {
            let folder_length = rest.find(delimiter).filter(|_| !delimiter.is_empty());
            let folder = folder_length.map(|length| &name[..prefix.len() + length + delimiter.len()]);
            let item = folder.unwrap_or(name);
            if item > after {
                let listed = listing.files.len() + listing.folders.len();
                if listed >= limit.min(LISTED_MAX) as usize || bytes >= PAGE_BYTES {
                    listing.next = Some(last.into());
                    break;
                }
                last = item;
                bytes += item.len() + file.metadata.envelope.len();
                match folder {
                    Some(folder) => listing.folders.push(folder.into()),
                    None => {
                        listing.files.push((item.into(), File { inline: Bytes::new(), ..File::clone(file) }))
                    }
                }
            }
            if let Some(folder) = folder {
                files = self.files.range(past(folder).as_str());
            }
        }
        listing
    }

    pub(super) fn list_multiparts(
        &self,
        prefix: &str,
        after_name: &str,
        after_id: u64,
    ) -> Vec<ListedMultipart> {
        let mut found: Vec<_> = self
            .objects
            .multiparts
            .iter()
            .filter(|(id, it)| {
                it.name.starts_with(prefix) && (it.name.as_str(), **id) > (after_name, after_id)
            })
            .collect();
        found.sort_unstable_by_key(|(id, it)| (it.name.as_str(), **id));
        let page = found.into_iter().take(LISTED_MAX as usize);
        page.map(|(id, it)| ListedMultipart { name: it.name.clone(), id: *id, began: it.metadata.modified })
            .collect()
    }
}

/// The smallest text that is greater than all names with this prefix. UTF-8 orders texts as their characters do.
fn past(prefix: &str) -> String {
    // The slash after the bucket has a successor, so the text does not become empty.
    let mut text = prefix.trim_end_matches(char::MAX).to_owned();
    let successor = text.pop().and_then(|last| (last..=char::MAX).nth(1));
    text.extend(successor);
    text
}

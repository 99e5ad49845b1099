//! Questions to the catalogue, and its answers.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};

use super::{
    BUCKET_MAX, Catalogue, File, FileError, Location, NAME_MAX, ObjectAnswer, ObjectQuery, PartKey, Quota,
    Upload,
};
use crate::layout::Nodes;
use crate::{CHUNK, Layout};

/// The parts in one answer.
const PARTS_MAX: usize = 256;
/// The files and folders in one answer.
const LISTED_MAX: u32 = 1000;

/// A question to the catalogue.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// A file with its first parts.
    Open(String),
    /// Further parts of an object.
    ///
    /// - `0`: the object: see [`File::object`].
    /// - `1`: the number of the first part.
    Parts(u64, u32),
    /// A page of files, in the order of their names' bytes.
    List {
        /// The start of their names.
        prefix: String,
        /// The first name.
        from: String,
        /// The maximum number of files and folders.
        limit: u32,
        /// Whether a folder stands for all files below it.
        folders: bool,
    },
    /// An upload.
    Upload(u64),
    /// All quotas.
    Quotas,
    /// The copies on these incarnations of nodes.
    Census(Vec<(NodeId, u64)>),
    /// A page of shares.
    ///
    /// - `0`: the lowest and the highest id.
    /// - `1`: the number of a user, to list only the shares from and for that user.
    Shares([u64; 2], Option<u64>),
    /// A question about buckets and objects.
    Object(ObjectQuery),
}

/// The result of a change or a question.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The change is made.
    Done,
    /// It is not.
    Refused(FileError),
    /// A file is written.
    ///
    /// - `0`: its version.
    /// - `1`: whether its name is new. Otherwise it has replaced a file.
    Written(u64, bool),
    /// An upload.
    ///
    /// - `0`: its number, by which later entries name it.
    /// - `1`: its state.
    Upload(u64, Box<Upload>),
    /// A file.
    ///
    /// - `0`: its description.
    /// - `1`: its first parts. [`Query::Parts`] brings the others.
    File(Arc<File>, Vec<Part>),
    /// Consecutive parts; none if the object is gone.
    Parts(Vec<Part>),
    /// A page of files.
    Listing(Listing),
    /// All quotas.
    Quotas(Vec<Quota>),
    /// The numbers of copies.
    Census(Box<Census>),
    /// A node is registered.
    ///
    /// - `0`: the identity of the catalogue.
    /// - `1`: the new incarnation of the node.
    Registered(u64, u64),
    /// A report is taken.
    ///
    /// - `0`: the index of its entry.
    /// - `1`: the places, in the report's list, of the chunks that the node may delete.
    Spare(u64, Vec<u16>),
    /// A page of shares.
    ///
    /// - `0`: for each share its id, the share, and the number of views that are left.
    /// - `1`: the id at which the next page begins, if there is one.
    Shares(Vec<(u64, Arc<super::Share>, u32)>, Option<u64>),
    /// The view may continue. Holds the number of views that are left.
    Viewed(u32),
    /// An answer about buckets and objects.
    Object(ObjectAnswer),
}

/// A part of a file.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Part {
    /// Its chunk.
    pub chunk: Location,
    /// What the gateway needs for the checksum of the file.
    pub checksum: Bytes,
}

/// A page of files.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Listing {
    /// The files by name, without content.
    pub files: Vec<(String, File)>,
    /// The folders, each with a slash at its end.
    pub folders: Vec<String>,
    /// Where the next page begins.
    pub next: Option<String>,
}

/// What the store holds, at one entry of the log.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Census {
    /// The entry.
    pub index: u64,
    /// The number of files.
    pub files: u64,
    /// Their bytes, with those of unfinished uploads.
    pub bytes: u64,
    /// The number of unfinished uploads.
    pub uploads: u64,
    /// The numbers of chunks with no good copy, with one, and so on. The last one counts those that have enough.
    pub chunks: Vec<u64>,
    /// The bytes of the missing copies that repair can make. The last copies of fresh chunks are not missing: they are on
    /// their way from the gateway.
    pub missing: u64,
    /// The nodes whose copies count.
    pub counted: Vec<NodeId>,
    /// All nodes.
    pub layout: Layout,
}

impl Catalogue {
    pub(super) fn answer(&self, query: &Query) -> Result<Answer, FileError> {
        Ok(match query {
            Query::Open(name) => {
                let file = self.files.get(name.as_str()).ok_or(FileError::NoFile)?;
                Answer::File(Arc::clone(file), self.parts(file.object, 0).take(PARTS_MAX).collect())
            }
            Query::Parts(object, from) => Answer::Parts(self.parts(*object, *from).take(PARTS_MAX).collect()),
            Query::List { prefix, .. } if prefix.len() > BUCKET_MAX + 1 + NAME_MAX => {
                return Err(FileError::Name);
            }
            Query::List { prefix, from, limit, folders } => {
                Answer::Listing(self.list(prefix, from, *limit, *folders))
            }
            Query::Upload(id) => {
                Answer::Upload(*id, Box::new(self.uploads.get(id).ok_or(FileError::NoUpload)?.clone()))
            }
            Query::Shares(ids, user) => self.list_shares(*ids, *user),
            Query::Object(query) => return self.answer_about_objects(query),
            Query::Quotas => Answer::Quotas(self.usage.quotas().collect()),
            Query::Census(nodes) => Answer::Census(Box::new(self.census(nodes))),
        })
    }

    /// The consecutive parts of an object from this number on.
    pub(crate) fn parts(&self, object: u64, from: u32) -> impl Iterator<Item = Part> {
        let parts = self.parts.range(&PartKey { object, index: from });
        parts.zip(from..=u32::MAX).map_while(move |((key, part), index)| {
            if *key != (PartKey { object, index }) {
                // The object ends here, or has a gap.
                return None;
            }
            Some(Part { chunk: self.chunks.location(part.chunk)?, checksum: part.checksum.clone() })
        })
    }

    fn list(&self, prefix: &str, from: &str, limit: u32, folders: bool) -> Listing {
        let mut listing = Listing::default();
        let mut files = self.files.range(prefix.max(from));
        while let Some((name, file)) = files.next()
            && let Some(rest) = name.strip_prefix(prefix)
        {
            if listing.files.len() + listing.folders.len() >= limit.clamp(1, LISTED_MAX) as usize {
                listing.next = Some(name.to_string());
                break;
            }
            match rest.split_once('/').filter(|_| folders) {
                Some((folder, _)) => {
                    listing.folders.push(format!("{prefix}{folder}/"));
                    // `0` is the character after the slash.
                    files = self.files.range(format!("{prefix}{folder}0").as_str());
                }
                None => {
                    listing.files.push((name.to_string(), File { inline: Bytes::new(), ..File::clone(file) }))
                }
            }
        }
        listing
    }

    fn census(&self, nodes: &[(NodeId, u64)]) -> Census {
        let layout = self.chunks.layout.clone();
        let counted = layout
            .nodes
            .iter()
            .filter(|(node, known)| known.is_good() && nodes.contains(&(**node, known.incarnation)));
        let counted: Vec<NodeId> = counted.map(|(node, _)| *node).collect();
        let wanted = usize::from(layout.copies);
        let (mut chunks, mut missing) = (vec![0; wanted + 1], 0);
        for (holders, group) in self.chunks.groups() {
            let good = holders.iter().filter(|node| counted.binary_search(node).is_ok()).count().min(wanted);
            chunks[good] += group.chunks;
            if (self.chunks.needed()..wanted).contains(&good)
                && !self.are_copies_on_their_way(holders, &counted)
            {
                missing += group.bytes * (wanted - good) as u64;
            }
        }
        let (files, uploads) = (self.files.len() as u64, self.uploads.len() as u64);
        Census {
            index: self.index,
            files,
            bytes: self.usage.of(""),
            uploads,
            chunks,
            missing,
            counted,
            layout,
        }
    }

    /// Whether all chunks with just these holders are fresh, and can get their other copies from their gateways. Their age is
    /// that at the latest entry.
    fn are_copies_on_their_way(&self, holders: &Nodes, counted: &[NodeId]) -> bool {
        let layout = &self.chunks.layout;
        let others: Nodes = counted.iter().filter(|node| !holders.contains(node)).copied().collect();
        let takers = layout.count(&others, |node| node.accepts(CHUNK as u32));
        let is_fresh = |id| {
            self.chunks
                .all
                .get(&id)
                .is_some_and(|chunk| self.now.since(chunk.added()) < self.parameters.timeout)
        };
        holders.iter().all(|node| counted.contains(node))
            && holders.len() >= layout.write_quorum.into()
            && holders.len() + takers >= layout.copies.into()
            && self.chunks.group(holders).all(is_fresh)
    }
}

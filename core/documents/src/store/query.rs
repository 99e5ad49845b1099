//! Reads of a collection: filters, orders, pages, and the change feed.

use std::cmp::Ordering;
use std::ops::Bound;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Json, NodeId};
use serde::{Deserialize, Serialize};

use super::deletions::Deletion;
use super::index::{CollectionIndex, IndexEntry};
use super::{Store, StoredDocument, token};
use crate::collection::ID_FIELD;
use crate::pointer::MARK;
use crate::text::{compare, is_one_type, push_string, string};
use crate::{DocumentId, DocumentState, Pointer, Refusal, Stamp, Writer};

/// A query of a collection.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Query {
    /// The conditions that a document must meet, all of them.
    pub filters: Vec<Filter>,
    /// The order of the documents.
    pub order: Order,
    /// Whether the order is reversed.
    pub descending: bool,
    /// The maximum number of documents on a page. 0, or more than the store's limit, means that limit.
    pub limit: u32,
    /// The token of the previous page.
    pub after: Option<String>,
}

/// An order of documents. Documents that are equal in it are ordered by id.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Order {
    /// By id, which is roughly the order of creation. The ids of names are hashes, so to sort these, use the path `/_id`.
    #[default]
    Id,
    /// By the latest write.
    Written,
    /// By the value at a path: null and missing values, false, true, numbers, strings, arrays, objects. Only
    /// the first 256 bytes of strings other than `_id` count, and longer arrays and objects count as empty. Examines all
    /// documents.
    Field(Pointer),
}

/// A condition on the value at a path. A document without a value there does not meet it.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Filter {
    /// The path of the value; `/_id` is the document's id.
    pub path: Pointer,
    /// The condition on the value.
    pub test: Test,
}

/// A condition on a value.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Test {
    /// The value equals this one.
    Equals(Json),
    /// The value has the same type as the bounds, and is between them.
    Within(Bound<Json>, Bound<Json>),
    /// The value is a string that starts with this text.
    StartsWith(String),
}

/// A part of the result of a query.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Page {
    /// The documents, in order.
    pub documents: Vec<StoredDocument>,
    /// The token of the next page, if there is one.
    ///
    /// With the order by id or `/_id`, every document that exists throughout is on exactly one page. With any other
    /// order, later pages omit documents that changed since the first page, so that none is on two pages. The
    /// change feed from [`changes`](Self::changes) on reports them, or refuses the token if it no longer
    /// knows all deletions.
    pub next: Option<String>,
    /// The position in the change feed at which the first page was read.
    pub changes: String,
}

/// A part of the change feed.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Feed {
    /// The latest change of each document, in the order in which this replica applied them.
    pub changes: Vec<FeedItem>,
    /// The token for the next part, even if there are no changes yet.
    pub next: String,
}

/// The latest change of a document.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct FeedItem {
    /// The id of the document.
    pub id: DocumentId,
    /// The hash of its state.
    pub hash: [u8; 32],
    /// Its latest write.
    pub stamp: Stamp,
    /// Its state; none if it was deleted.
    pub state: Option<DocumentState>,
    /// Its name, if its `_id` is not its id.
    pub name: Option<String>,
    /// The token for the changes after this one.
    pub token: String,
}

/// The position at which a page ends, in its order.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
enum Key {
    Id,
    Written(Stamp),
    Field(String),
}

/// The content of a page's token.
#[derive(Deserialize, Serialize)]
struct Position {
    /// The hash of the query, so that the token cannot be used with another one.
    query: u64,
    snapshot: Snapshot,
    key: Key,
    id: DocumentId,
    /// The life of the replica at the first page.
    life: Writer,
}

/// The content of a page's token without a life, as earlier versions made it.
#[derive(Deserialize)]
struct EarlyPosition {
    query: u64,
    snapshot: Snapshot,
    key: Key,
    id: DocumentId,
}

impl Position {
    /// Reads a token.
    fn open(token: &str) -> Result<Self, Refusal> {
        token::open(token).or_else(|refusal| {
            let EarlyPosition { query, snapshot, key, id } = token::open(token).map_err(|_| refusal)?;
            Ok(Self { query, snapshot, key, id, life: Writer::first(snapshot.replica) })
        })
    }
}

/// The moment of the first page: exact on the replica that returned it, and by stamp on another one.
#[derive(Clone, Copy, Deserialize, Serialize)]
struct Snapshot {
    replica: NodeId,
    incarnation: u32,
    arrival: u64,
    stamp: Stamp,
}

/// The content of a token of the change feed.
#[derive(Deserialize, Serialize)]
struct Place {
    replica: NodeId,
    incarnation: u32,
    epoch: Stamp,
    /// The last change that the reader has received.
    arrival: u64,
    /// The change at which the reader started without any documents. It needs no deletions before that.
    began: u64,
    /// The life of the replica in which the last of these changes arrived.
    life: Writer,
}

/// A token of the change feed without a life, as earlier versions made it.
#[derive(Deserialize)]
struct EarlyPlace {
    replica: NodeId,
    incarnation: u32,
    epoch: Stamp,
    arrival: u64,
    began: u64,
}

impl Place {
    /// The reader needs all deletions after this change.
    fn had(&self) -> u64 {
        self.arrival.max(self.began)
    }

    /// Reads a token.
    fn open(token: &str) -> Result<Self, Refusal> {
        token::open(token).or_else(|refusal| {
            let early = token::open(token).map_err(|_| refusal)?;
            let EarlyPlace { replica, incarnation, epoch, arrival, began } = early;
            Ok(Self { replica, incarnation, epoch, arrival, began, life: Writer::first(replica) })
        })
    }
}

/// The maximum size of the states on a page, or in a part of the change feed, in bytes. A larger state comes
/// alone.
const PAGE_BYTES: usize = 4 << 20;

impl Store {
    /// Returns one page of a query.
    ///
    /// # Errors
    /// If the collection does not exist, the query exceeds a limit, or the token belongs to another query.
    pub fn find(&self, name: &str, query: &Query) -> Result<Page, Refusal> {
        let (state, index) = self.index(name)?;
        let filters_max = self.limits.filters;
        if query.filters.len() > filters_max as usize {
            return Err(Refusal::TooManyFilters { filters_max });
        }
        let hash = hash((name, state.epoch, &query.filters, &query.order, query.descending));
        let position: Option<Position> = query.after.as_deref().map(Position::open).transpose()?;
        if position
            .as_ref()
            .is_some_and(|position| position.query != hash || !query.order.fits(&position.key))
        {
            return Err(Refusal::BadToken);
        }
        let (replica, incarnation) = (self.node, self.incarnation);
        let stamp = self.clock.latest(self.writer);
        let now = Snapshot { replica, incarnation, arrival: self.arrivals, stamp };
        let snapshot = position.as_ref().map_or(now, |position| position.snapshot);
        let life = position.as_ref().map_or_else(|| self.life_at(self.arrivals), |position| position.life);
        let asked =
            if query.limit == 0 { self.limits.page } else { query.limit.min(self.limits.page) } as usize;
        let is_wanted = |id: DocumentId, entry: &IndexEntry| {
            let is_old = query.order.is_fixed() || position.is_none() || self.is_before(snapshot, entry);
            is_old
                && entry.state.is_alive()
                && query.filters.iter().all(|filter| filter.holds(id, &entry.state))
        };
        let after = position.as_ref().map(|position| (&position.key, position.id));
        let mut hits = query.order.hits(index, after, query.descending, asked + 1, is_wanted);
        let sizes = hits.iter().map(|(_, _, entry)| entry.state.as_bytes().len());
        let fitting = fitting(sizes).min(asked);
        let more = hits.len() > fitting;
        hits.truncate(fitting);
        let next = hits.last().filter(|_| more).map(|(key, id, _)| {
            token::seal(&Position { query: hash, snapshot, key: key.clone(), id: *id, life })
        });
        let documents = hits
            .into_iter()
            .map(|(_, id, entry)| StoredDocument { id, state: entry.state.clone() })
            .collect();
        let Snapshot { replica, incarnation, arrival, .. } = snapshot;
        let place = Place { replica, incarnation, epoch: state.epoch, arrival, began: arrival, life };
        Ok(Page { documents, next, changes: token::seal(&place) })
    }

    /// Whether a document has not changed since the first page.
    fn is_before(&self, snapshot: Snapshot, entry: &IndexEntry) -> bool {
        if (snapshot.replica, snapshot.incarnation) == (self.node, self.incarnation) {
            entry.arrival <= snapshot.arrival
        } else {
            entry.state.version() <= snapshot.stamp
        }
    }

    /// The changes since the token `after`, or all changes. Deletions are included if the reader may have the
    /// document.
    ///
    /// # Errors
    /// If the collection does not exist, or if the token is not one of the feed, belongs to another replica,
    /// to this one before it lost its disk, or to the collection before it was deleted, or is so old that
    /// later deletions are forgotten.
    pub fn changes(&self, name: &str, after: Option<&str>, limit: u32) -> Result<Feed, Refusal> {
        let (collection, index) = self.index(name)?;
        let (replica, incarnation, epoch) = (self.node, self.incarnation, collection.epoch);
        let life = self.life_at(self.arrivals);
        let start = Place { replica, incarnation, epoch, arrival: 0, began: self.arrivals, life };
        let place: Place = after.map_or(Ok(start), Place::open)?;
        let is_ours = (place.replica, place.incarnation, place.epoch) == (replica, incarnation, epoch)
            && place.life == self.life_at(place.had());
        let is_known = (index.deletions().since()..=self.arrivals).contains(&place.had());
        if !is_ours || !is_known {
            return Err(Refusal::StaleToken);
        }
        let asked = if limit == 0 { self.limits.page } else { limit.min(self.limits.page) } as usize;
        let token = |arrival: u64| {
            let life = self.life_at(arrival.max(place.began));
            token::seal(&Place { arrival, life, ..place })
        };
        let here = index.arrived_after(place.arrival).take(asked);
        let here = here.map(|(id, entry)| (entry.arrival, FeedSource::Here(id, entry)));
        let gone = index.deletions().after(place.had()).take(asked);
        let gone = gone.map(|(arrival, deletion)| {
            (arrival, FeedSource::Gone(deletion, index.deletions().name_of(deletion.id)))
        });
        let mut found: Vec<(u64, FeedSource<'_>)> = here.chain(gone).collect();
        found.sort_unstable_by_key(|(arrival, _)| *arrival);
        found.truncate(asked);
        let fitting = fitting(found.iter().map(|(_, latest)| latest.size()));
        let fitted = found.into_iter().take(fitting);
        let changes: Vec<FeedItem> = fitted.map(|(arrival, latest)| latest.item(token(arrival))).collect();
        let next = changes.last().map_or_else(|| token(place.arrival), |last| last.token.clone());
        Ok(Feed { changes, next })
    }
}

/// The source of a change in the feed.
enum FeedSource<'s> {
    /// A document or tombstone in the index.
    Here(DocumentId, &'s IndexEntry),
    /// A deletion whose tombstone was removed.
    Gone(&'s Deletion, Option<String>),
}

impl FeedSource<'_> {
    fn size(&self) -> usize {
        match self {
            Self::Here(_, entry) => entry.state.as_bytes().len(),
            Self::Gone(..) => size_of::<Deletion>(),
        }
    }

    fn item(self, token: String) -> FeedItem {
        match self {
            Self::Here(id, IndexEntry { state, .. }) => {
                let (hash, stamp, name) = (state.hash(), state.version(), state.name(id));
                FeedItem { id, hash, stamp, state: state.is_alive().then(|| state.clone()), name, token }
            }
            Self::Gone(&Deletion { id, stamp, hash }, name) => {
                FeedItem { id, hash, stamp, state: None, name, token }
            }
        }
    }
}

/// The number of items that fit into a page; at least one.
fn fitting(sizes: impl Iterator<Item = usize>) -> usize {
    let mut bytes = 0usize;
    let fits = |size: &usize| {
        let is_first = bytes == 0;
        bytes = bytes.saturating_add(*size);
        is_first || bytes <= PAGE_BYTES
    };
    sizes.take_while(fits).count()
}

impl Order {
    /// Whether no write can move a document to another place.
    fn is_fixed(&self) -> bool {
        match self {
            Self::Id => true,
            Self::Written => false,
            Self::Field(path) => is_id(path),
        }
    }

    fn fits(&self, key: &Key) -> bool {
        matches!(
            (self, key),
            (Self::Id, Key::Id) | (Self::Written, Key::Written(_)) | (Self::Field(_), Key::Field(_))
        )
    }

    /// The first `count` matching documents after a position.
    fn hits<'s>(
        &self,
        index: &'s CollectionIndex,
        after: Option<(&Key, DocumentId)>,
        descending: bool,
        count: usize,
        is_wanted: impl Fn(DocumentId, &IndexEntry) -> bool,
    ) -> Vec<(Key, DocumentId, &'s IndexEntry)> {
        match self {
            Self::Id => {
                let found = index.by_id(after.map(|(_, id)| id), descending);
                found
                    .filter(|(id, entry)| is_wanted(*id, entry))
                    .take(count)
                    .map(|(id, entry)| (Key::Id, id, entry))
                    .collect()
            }
            Self::Written => {
                let after = after.and_then(|(key, id)| match key {
                    Key::Written(stamp) => Some((*stamp, id)),
                    _ => None,
                });
                let found =
                    index.by_version(after, descending).filter(|(_, id, entry)| is_wanted(*id, entry));
                found.take(count).map(|(stamp, id, entry)| (Key::Written(stamp), id, entry)).collect()
            }
            // The text of a UUID sorts as the id does, so the index saves a look at all documents.
            Self::Field(path)
                if is_id(path) && !index.has_names() && after.is_none_or(|(_, id)| !id.is_of_name()) =>
            {
                let hits = Self::Id.hits(index, after, descending, count, is_wanted).into_iter();
                hits.map(|(_, id, entry)| (Key::Field(sort_key(path, id, &entry.state)), id, entry)).collect()
            }
            Self::Field(path) => by_field(path, index, after, descending, count, is_wanted),
        }
    }
}

fn is_id(path: &Pointer) -> bool {
    path.path().strip_prefix(MARK) == Some(ID_FIELD)
}

/// Examines all documents, and keeps the first ones.
fn by_field<'s>(
    path: &Pointer,
    index: &'s CollectionIndex,
    after: Option<(&Key, DocumentId)>,
    descending: bool,
    count: usize,
    is_wanted: impl Fn(DocumentId, &IndexEntry) -> bool,
) -> Vec<(Key, DocumentId, &'s IndexEntry)> {
    let mut first: OrderedMap<SortKey, &IndexEntry> = OrderedMap::new();
    let after = after.and_then(|(key, id)| match key {
        Key::Field(text) => Some(SortKey { text: text.clone(), id, descending }),
        _ => None,
    });
    for (id, entry) in index.by_id(None, false).filter(|(id, entry)| is_wanted(*id, entry)) {
        let ranked = SortKey { text: sort_key(path, id, &entry.state), id, descending };
        let is_beyond = after.as_ref().is_none_or(|after| ranked > *after);
        let is_early = first.len() < count || first.last_key_value().is_some_and(|(last, _)| ranked < *last);
        if is_beyond && is_early {
            first.insert(ranked, entry);
            if first.len() > count {
                first.pop_last();
            }
        }
    }
    first.into_iter().map(|(ranked, entry)| (Key::Field(ranked.text), ranked.id, entry)).collect()
}

/// The position of a document in the order of a field.
#[derive(Clone, Eq, PartialEq)]
struct SortKey {
    text: String,
    id: DocumentId,
    descending: bool,
}

impl Ord for SortKey {
    fn cmp(&self, other: &Self) -> Ordering {
        let order = compare(&self.text, &other.text).then_with(|| self.id.cmp(&other.id));
        if self.descending { order.reverse() } else { order }
    }
}

impl PartialOrd for SortKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The text by which a document is sorted, short enough for a token.
fn sort_key(path: &Pointer, id: DocumentId, state: &DocumentState) -> String {
    const BYTES: usize = 256;
    let text = value(path, id, state).unwrap_or_else(|| "null".to_owned());
    match text.as_bytes() {
        _ if text.len() <= BYTES || is_id(path) => text,
        [b'[', ..] => "[]".to_owned(),
        [b'{', ..] => "{}".to_owned(),
        _ => {
            let whole = string(&text).unwrap_or_default();
            let mut start = String::new();
            push_string(&mut start, &whole[..whole.floor_char_boundary(BYTES)]);
            start
        }
    }
}

impl Filter {
    fn holds(&self, id: DocumentId, state: &DocumentState) -> bool {
        let Some(value) = value(&self.path, id, state) else { return false };
        match &self.test {
            Test::Equals(wanted) => value == wanted.as_str(),
            Test::Within(from, to) => {
                let above = match from {
                    Bound::Unbounded => true,
                    Bound::Included(from) => {
                        is_one_type(&value, from.as_str()) && compare(&value, from.as_str()).is_ge()
                    }
                    Bound::Excluded(from) => {
                        is_one_type(&value, from.as_str()) && compare(&value, from.as_str()).is_gt()
                    }
                };
                above
                    && match to {
                        Bound::Unbounded => true,
                        Bound::Included(to) => {
                            is_one_type(&value, to.as_str()) && compare(&value, to.as_str()).is_le()
                        }
                        Bound::Excluded(to) => {
                            is_one_type(&value, to.as_str()) && compare(&value, to.as_str()).is_lt()
                        }
                    }
            }
            Test::StartsWith(start) => string(&value).is_some_and(|value| value.starts_with(start)),
        }
    }
}

/// The canonical text of the value at a path.
fn value(path: &Pointer, id: DocumentId, state: &DocumentState) -> Option<String> {
    match path.path().strip_prefix(MARK) {
        Some(ID_FIELD) if !id.is_of_name() => state.is_alive().then(|| format!("\"{id}\"")),
        Some(_) => state.value(path),
        None => state.body(id).map(|body| body.as_str().to_owned()),
    }
}

fn hash(content: impl Serialize) -> u64 {
    let bytes = postcard::to_vec(&content).unwrap_or_default();
    let hash = blake3::hash(&bytes);
    hash.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}

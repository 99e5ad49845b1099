//! The read that precedes a deletion by content: which documents have that content at a majority?
//!
//! A member sends its own matches, and its states of the coordinator's. Of five replicas, one member may bring a match that another
//! knows to be outdated. So new matches take a second round.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Context, Json, NodeId};

use crate::replica::Replica;
use crate::replica::messages::{Command, MatchingRequest, SessionId};
use crate::{DocumentId, Name};

/// The maximum number of matches that a request names. It then has about 1 MB.
const MATCHES_MAX: usize = 20_000;

/// The documents that a coordinator asks about.
#[derive(Clone, Debug)]
pub(super) struct Matches {
    content: Json,
    /// In ascending order.
    ids: Vec<DocumentId>,
    pub(super) is_second_round: bool,
}

impl Matches {
    pub(super) const fn are_too_many(&self) -> bool {
        self.ids.len() > MATCHES_MAX
    }

    pub(super) fn include(&self, other: &Self) -> bool {
        other.ids.iter().all(|id| self.ids.binary_search(id).is_ok())
    }
}

impl Replica {
    /// The documents that a command would delete by their content now. `None` for other commands.
    pub(super) fn matches_of(&self, command: &Command) -> Option<Matches> {
        let Command::DeleteMatching { collection, document } = command else { return None };
        // If the deletion is invalid, it is refused after the read.
        let ids = self.store.matching(collection.as_str(), document).unwrap_or_default();
        Some(Matches { content: document.clone(), ids, is_second_round: false })
    }

    pub(super) fn matching_request(&self, collection: &Name, matches: &Matches) -> MatchingRequest {
        let with_hash = |id: &DocumentId| Some((*id, self.store.state(collection.as_str(), *id)?.hash()));
        MatchingRequest {
            collection: collection.clone(),
            catalogue: self.catalogue,
            content: matches.content.clone(),
            known: matches.ids.iter().filter_map(with_hash).collect(),
        }
    }

    pub(in crate::replica) fn on_matching_read(
        &mut self,
        from: NodeId,
        read: SessionId,
        MatchingRequest { collection, catalogue, content, known }: MatchingRequest,
        cx: &mut Context<'_, Self>,
    ) {
        let own = self
            .readable_store()
            .and_then(|store| store.matching(collection.as_str(), &content))
            .unwrap_or_default();
        let mut documents: OrderedMap<_, _> = own.into_iter().map(|id| (id, None)).collect();
        documents.extend(known.into_iter().map(|(id, hash)| (id, Some(hash))));
        self.answer_read(from, read, (&collection, catalogue), documents, cx);
    }
}

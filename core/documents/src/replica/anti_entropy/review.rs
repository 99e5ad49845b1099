//! The review of a member that may have been away while this replica forgot removals.
//!
//! A former member is not waited for, so tombstones and the markers of removed fields go without it. If it is let in again, it may
//! bring writes that are older than those. Mostly the replica can still [tell](Replica::is_undecidable) what they mean. Where it
//! cannot, either choice might lose a document or bring back a removed one, so the two must not sync.
//!
//! No record tells who was away. So a replica that has forgotten such removals exchanges no documents over a new connection until it
//! has asked the member:
//!
//! 1. It names the time of the latest such removal in each collection, its *horizon*.
//! 2. A member that has synced since then says so, which ends the review after one round trip.
//! 3. Any other member shows its unsynced documents, page by page. The replica only looks at them.
//! 4. If one is undecidable, it tells the member, which then is not ready and takes no writes. The review goes on, because the
//!    member may be able to sync with another one that remembers more.
//!
//! An empty member has nothing to show, and no horizon of its own. It could pass, and then relay the documents of the one that has
//! returned. So whoever has missed a horizon *borrows* it, and reviews all other members with it. It cannot judge their documents,
//! and waits for those that show any: until they have synced elsewhere, or until it has [all that the lender knows](super::former_writers).
//! The lender is the member that has named the horizon, which may have borrowed it itself. Three rules keep members from waiting for ever:
//!
//! - A replica that is still catching up lends nothing. All members would seem to have missed its horizon.
//! - A loan ends when the lender is out of reach. The lender reviews the borrower again on their next connection.
//! - A replica takes each horizon at second hand only once, so loans form no cycle.
//!
//! A borrower does not review its lender. So a replica that may be the returning one lends no horizon on.
//!
//! A scenario never changes the members, so its replicas review nobody.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Context, NodeId};

use super::handover::{BATCH_BYTES, BATCH_MAX};
use crate::replica::messages::{Horizon, ReviewPage, ReviewRequest};
use crate::replica::{Message, Replica, SessionId};
use crate::store::Change;
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// Why a replica that has failed its review is not ready, and takes no writes. The status at other nodes shows only its start.
pub const REFUSED_BY_MEMBERS: &str = "this replica does not sync: the others have forgotten removals that may concern its writes. \
    Run `seedbed docs export` here, then `seedbed docs compare` at another member, and import what you choose. The documents \
    here stay as they are. See \"Readmit a replica\" in docs/cloud/documents.md";

/// The owner of a horizon that nobody may borrow. No release borrows from a node that is not a member.
const NO_LENDER: NodeId = NodeId(u32::MAX);
/// A member that has had to wait in N rounds appears in the status.
const WAITS_REPORTED: u32 = 3;

/// The reviews by this replica, and of it.
#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct Reviews {
    open: OrderedMap<NodeId, Review>,
    /// The members that run an earlier release.
    declined: OrderedSet<NodeId>,
    /// For each collection, the latest horizon of another replica that this one has missed.
    borrowed: OrderedMap<Name, Loan>,
    /// For each collection, the time of the latest horizon that this life has borrowed.
    once_borrowed: OrderedMap<Name, u64>,
    /// The members that review this replica, or have done so, each with its latest request.
    reviewers: OrderedMap<NodeId, SessionId>,
    /// Those of them that refuse it.
    refused_by: OrderedSet<NodeId>,
}

#[derive(Clone, Debug)]
struct Loan {
    horizon: Horizon,
    lender: NodeId,
    /// A borrower trusts its lender. So a replica with unsynced writes from before the horizon, which may be the one that has
    /// returned, does not lend it on.
    may_lend: bool,
}

#[derive(Clone, Debug)]
struct Review {
    /// Identifies the latest request.
    id: SessionId,
    stage: Stage,
    /// How often the member has shown documents that this replica cannot judge yet.
    waits: u32,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The documents up to this one are decidable.
    Reading(Option<(Name, DocumentId)>),
    /// A document of this collection is not.
    Refused(Name),
}

impl Loan {
    /// Whether a member is reviewed with this horizon.
    fn concerns(&self, member: NodeId) -> bool {
        member != self.lender && member != self.horizon.owner
    }
}

impl Reviews {
    /// Whether no documents may pass between this replica and a member.
    pub(in crate::replica) fn separate(&self, member: NodeId) -> bool {
        // A member that asks nothing may be new. It would take the documents that the others refuse, and pass them on.
        self.is_open(member) || !self.refused_by.is_empty() && !self.reviewers.contains_key(&member)
    }

    /// Whether a message to or from a member must be dropped.
    pub(in crate::replica) fn block(&self, member: NodeId, message: &Message) -> bool {
        self.separate(member)
            && !matches!(
                message,
                Message::Review { .. }
                    | Message::ReviewAnswer { .. }
                    | Message::LinkProbe { .. }
                    | Message::Announcement
                    | Message::Clock { .. }
                    | Message::Closed { .. }
                    | Message::Kept { .. }
            )
    }

    /// Whether this replica refuses a member for a document of this collection.
    pub(in crate::replica) fn refuse(&self, member: NodeId, collection: &Name) -> bool {
        matches!(self.open.get(&member), Some(Review { stage: Stage::Refused(name), .. }) if name == collection)
    }

    /// Whether a member has yet to pass its review by this replica.
    pub(super) fn is_open(&self, member: NodeId) -> bool {
        self.open.contains_key(&member)
    }

    /// The replica whose horizon this one has borrowed for a collection.
    pub(super) fn lender(&self, collection: &Name) -> Option<NodeId> {
        self.borrowed.get(collection).map(|loan| loan.lender)
    }

    /// This replica knows as much as the lender now, and judges by itself.
    pub(super) fn give_back(&mut self, collection: &Name) {
        self.borrowed.remove(collection);
    }

    /// A member opens no session with a replica that it refuses.
    pub(in crate::replica) fn on_session(&mut self, opener: NodeId) {
        self.refused_by.remove(&opener);
    }

    /// The member may return with an empty disk, and then knows no reason to refuse this replica.
    pub(in crate::replica) fn on_link_changed(&mut self, member: NodeId) {
        self.reviewers.remove(&member);
        self.open.get_mut(&member).into_iter().for_each(|review| review.waits = 0);
    }

    /// Forgets all but these members, which are in ascending order.
    pub(in crate::replica) fn retain(&mut self, members: &[NodeId]) {
        self.open.retain(|member, _| members.binary_search(member).is_ok());
        self.declined.retain(|member| members.binary_search(member).is_ok());
        self.borrowed.retain(|_, loan| members.binary_search(&loan.lender).is_ok());
        self.reviewers.retain(|member, _| members.binary_search(member).is_ok());
        self.refused_by.retain(|member| members.binary_search(member).is_ok());
    }

    /// A replica that cannot sync must not acknowledge further writes.
    pub(in crate::replica) fn check_accepted(&self) -> Result<(), Refusal> {
        // This is the only refusal that carries its own reason.
        if self.refused_by.is_empty() { Ok(()) } else { Err(Refusal::BadJson(REFUSED_BY_MEMBERS.into())) }
    }
}

impl Replica {
    /// Names the refused members that run an earlier release, because these cannot report it themselves.
    pub(crate) fn unreported_refusals(&self) -> Option<String> {
        let is_refused = |member: &&NodeId| {
            self.reviews.open.get(member).is_some_and(|it| matches!(it.stage, Stage::Refused(_)))
        };
        let members: Vec<String> =
            self.reviews.declined.iter().filter(is_refused).map(ToString::to_string).collect();
        (!members.is_empty()).then(|| {
            format!(
                "no sync with {}: see \"Readmit a replica\" in docs/cloud/documents.md",
                members.join(", ")
            )
        })
    }

    /// Names all members that this replica refuses.
    pub(in crate::replica) fn refused_members(&self) -> impl Iterator<Item = String> + '_ {
        self.reviews.open.iter().filter_map(|(member, review)| {
            let Stage::Refused(collection) = &review.stage else { return None };
            Some(format!(
                "no sync with {member}: its review has found writes in `{collection}` that may be older than a forgotten removal. \
                 See \"Readmit a replica\" in docs/cloud/documents.md"
            ))
        })
    }

    /// Names the members that wait for a borrowed horizon.
    pub(crate) fn held_back(&self) -> Option<String> {
        let waiting = self.reviews.open.iter().filter(|(_, review)| review.waits >= WAITS_REPORTED);
        let members: Vec<String> = waiting.map(|(member, _)| member.to_string()).collect();
        let lender = self.reviews.borrowed.values().next().filter(|_| !members.is_empty())?.lender;
        let me = self.me;
        Some(format!(
            "a review holds back the sync of {me} with {}, until {me} has caught up with {lender}",
            members.join(", ")
        ))
    }

    /// Whether members can leave and return.
    pub(super) fn expects_returns(&self) -> bool {
        self.are_members_told && self.is_upgraded
    }

    /// Begins the review of a member, if this replica has forgotten anything that the member may not know.
    pub(in crate::replica) fn review(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        if self.expects_returns() && (self.reviews.is_open(member) || !self.horizons(member).is_empty()) {
            self.drop_exchanges(|_, exchange, _| exchange.peer == member, cx);
            self.reviews.declined.remove(&member);
            self.enter_stage(member, Stage::Reading(None), cx);
        }
    }

    /// Repeats the requests that have no answer yet.
    pub(in crate::replica) fn continue_reviews(&mut self, cx: &mut Context<'_, Self>) {
        if self.is_mended {
            self.check_loans(cx);
        }
        let members: Vec<NodeId> = self.reviews.open.keys().copied().collect();
        for member in members {
            if !self.channel(member).is_delayed(0, cx.now) {
                self.send_review(member, cx);
            }
        }
    }

    /// Ends the loans whose lenders are out of reach, and asks the other lenders for a session.
    fn check_loans(&mut self, cx: &mut Context<'_, Self>) {
        for (collection, Loan { lender, .. }) in self.reviews.borrowed.clone() {
            if self.channel(lender).is_moving(cx.now) {
                self.probe(lender, cx);
                self.ask_soon(lender, collection);
            } else {
                self.reviews.give_back(&collection);
            }
        }
    }

    fn enter_stage(&mut self, member: NodeId, stage: Stage, cx: &mut Context<'_, Self>) {
        let id = SessionId { opener: self.me, number: self.next_mark() };
        self.reviews.open.insert(member, Review { id, stage, waits: 0 });
        self.send_review(member, cx);
    }

    fn send_review(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let Some(Review { id, stage, .. }) = self.reviews.open.get(&member).cloned() else { return };
        let mut horizons = self.horizons(member);
        let Some(collection) = horizons.first().map(|horizon| horizon.collection.clone()) else {
            return self.end_review(member, cx);
        };
        let request = match stage {
            Stage::Reading(after) => ReviewRequest { horizons, after, is_refused: false },
            Stage::Refused(collection) => {
                horizons.retain(|horizon| horizon.collection == collection);
                ReviewRequest { horizons, after: None, is_refused: true }
            }
        };
        self.channel(member).may_have_lent = self.is_mended;
        cx.send_now(member, Message::Review { id, collection, catalogue: self.catalogue, request });
    }

    /// The horizons for the review of a member, in the order of their collections.
    fn horizons(&mut self, member: NodeId) -> Vec<Horizon> {
        let mut horizons = OrderedMap::new();
        for (name, index) in self.indexes.iter_mut() {
            let fields = self.store.latest_collected_field(name, index.scanned_up_to);
            index.latest_collected_field = index.latest_collected_field.max(fields);
            index.scanned_up_to = self.store.arrivals();
            let documents =
                index.uncertain_up_to().map_or(0, |time| time.max(self.store.latest_deletion(name)));
            let (fields, document) = index.latest_collected_field;
            let time = fields.max(documents);
            if time > 0 {
                let (collection, versions) = (name.clone(), index.set.versions().clone());
                // A replica that has only copied the document claims none of the writes since the removal.
                let is_claimed = |write: Stamp| {
                    let is_former =
                        write.writer.node() != self.me && !self.others.contains(write.writer.node());
                    write.time >= fields && (versions.time(write.writer) >= fields || is_former)
                };
                let is_copied = |state: &DocumentState| !state.seen().iter().any(is_claimed);
                let is_catching_up =
                    fields > documents && self.store.state(name.as_str(), document).is_some_and(is_copied);
                let owner = if self.is_mended && (is_catching_up || versions.is_empty()) {
                    NO_LENDER
                } else {
                    self.me
                };
                let horizon = Horizon { owner, collection, epoch: index.epoch, time, versions };
                horizons.insert(name.clone(), horizon);
            }
        }
        // A later removal has waited for this replica, so it has caught up.
        self.reviews
            .borrowed
            .retain(|name, it| horizons.get(name).is_none_or(|own| own.time <= it.horizon.time));
        for (name, loan) in self.reviews.borrowed.iter().filter(|(_, loan)| loan.concerns(member)) {
            let owner = if loan.may_lend { loan.horizon.owner } else { NO_LENDER };
            horizons.insert(name.clone(), Horizon { owner, ..loan.horizon.clone() });
        }
        horizons.into_values().collect()
    }

    /// Shows a member the next documents that it has to look at.
    pub(in crate::replica) fn on_review(
        &mut self,
        from: NodeId,
        id: SessionId,
        ReviewRequest { horizons, after, is_refused }: ReviewRequest,
        cx: &mut Context<'_, Self>,
    ) {
        self.borrow_missed(from, &horizons, cx);
        let is_repeated = self.reviews.reviewers.insert(from, id) == Some(id);
        let mut missed = horizons.iter().filter(|horizon| self.was_away_at(horizon));
        if is_refused && missed.clone().next().is_some() {
            self.reviews.refused_by.insert(from);
            return;
        }
        let page = missed.find_map(|horizon| self.unsynced_page(horizon, after.as_ref()));
        if is_repeated && page.is_some() && !self.channel(from).has_room_for_answer(cx.now) {
            // The first answer may still be on the link. The member asks again.
            return self.probe(from, cx);
        }
        self.channel(from).long_answer_end = self.transmit(from, Message::ReviewAnswer { id, page }, cx);
    }

    /// Reviews the other members anew if this replica has missed one of these horizons.
    fn borrow_missed(&mut self, from: NodeId, horizons: &[Horizon], cx: &mut Context<'_, Self>) {
        for horizon in horizons {
            let Horizon { collection, owner, time, versions, .. } = horizon;
            // If a former member made the last write, even the owner claims none that is as late as the horizon.
            let reachable = Horizon { time: versions.latest().time.min(*time), ..horizon.clone() };
            let is_missed = !self.indexes.contains_key(collection) || self.was_away_at(&reachable);
            // The owner's word replaces a loan at second hand, whose lender has not been reviewed.
            let is_nearer = |known: &Loan| from == *owner && known.lender != known.horizon.owner;
            let is_later = self.reviews.borrowed.get(collection).is_none_or(|known| {
                known.horizon.time < *time || known.horizon.time == *time && is_nearer(known)
            });
            let is_returning = from != *owner && self.reviews.once_borrowed.get(collection) >= Some(time);
            // Earlier releases lend even before their first session.
            let is_void = self.is_mended && (is_returning || versions.is_empty());
            if is_missed && is_later && !is_void && self.others.contains(*owner) {
                // A later patch hides the earlier writes of its writer, but not the epoch.
                let is_old =
                    |write: Stamp| write != Stamp::ZERO && write.time <= *time && !versions.lists(write);
                let is_suspect =
                    |state: &DocumentState| state.seen().writes().chain([state.epoch()]).any(is_old);
                let may_lend = !self.is_mended
                    || !self.store.entries_after(collection, None).any(|(_, it)| is_suspect(it));
                let lender = if self.is_mended { from } else { *owner };
                let loan = Loan { horizon: horizon.clone(), lender, may_lend };
                self.reviews.borrowed.insert(collection.clone(), loan.clone());
                self.reviews.once_borrowed.insert(collection.clone(), *time);
                for member in self.others.to_vec().into_iter().filter(|member| loan.concerns(*member)) {
                    self.review(member, cx);
                }
            }
        }
    }

    /// Whether this replica has finished no session since the horizon. Otherwise, it has handed over its earlier writes.
    fn was_away_at(&self, horizon: &Horizon) -> bool {
        self.indexes.get(&horizon.collection).is_some_and(|index| {
            let shared = |theirs: Stamp| theirs.time.min(index.set.versions().time(theirs.writer));
            index.epoch == horizon.epoch
                && horizon.versions.iter().all(|theirs| shared(theirs) < horizon.time)
        })
    }

    /// The next documents with writes that a member may lack; none if the collection has no more.
    fn unsynced_page(&self, horizon: &Horizon, after: Option<&(Name, DocumentId)>) -> Option<ReviewPage> {
        let collection = horizon.collection.clone();
        let after = match after {
            Some((name, _)) if *name > collection => return None,
            Some((name, id)) if *name == collection => Some(*id),
            _ => None,
        };
        let is_unsynced =
            |state: &DocumentState| state.seen().writes().any(|write| !horizon.versions.lists(write));
        let (mut documents, mut bytes) = (Vec::new(), 0);
        for (id, state) in
            self.store.entries_after(&collection, after).filter(|(_, state)| is_unsynced(state))
        {
            bytes += state.as_bytes().len();
            if !documents.is_empty() && (bytes > BATCH_BYTES || documents.len() == BATCH_MAX) {
                break;
            }
            documents.push((id, state.clone()));
        }
        (!documents.is_empty()).then_some(ReviewPage { collection, documents })
    }

    /// Looks at the documents that a member shows.
    pub(in crate::replica) fn on_review_answer(
        &mut self,
        from: NodeId,
        id: SessionId,
        page: Option<ReviewPage>,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(review) = self.reviews.open.get_mut(&from).filter(|review| review.id == id) else { return };
        let stage = match page {
            // The member has synced that collection with another one. The later collections are still unread.
            None if matches!(review.stage, Stage::Refused(_)) => Stage::Reading(None),
            None => return self.end_review(from, cx),
            // This replica cannot judge yet, and asks again in each round.
            Some(page) if self.reviews.borrowed.get(&page.collection).is_some_and(|it| it.concerns(from)) => {
                review.waits = review.waits.saturating_add(1);
                return;
            }
            Some(ReviewPage { collection, documents }) => {
                if !documents
                    .iter()
                    .all(|(id, state)| self.check_decidable(from, &collection, *id, state, cx))
                {
                    return;
                }
                Stage::Reading(documents.last().map(|(id, _)| (collection, *id)))
            }
        };
        self.enter_stage(from, stage, cx);
    }

    /// Refuses a member unless its document is decidable, and returns whether it is.
    fn check_decidable(
        &mut self,
        member: NodeId,
        collection: &Name,
        id: DocumentId,
        state: &DocumentState,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        if !self.is_undecidable(collection, id, state) {
            return true;
        }
        let name = state.name(id).unwrap_or_else(|| id.to_string());
        let why = format!(
            "its document {name} in `{collection}` may be older than a forgotten removal: no sync with it"
        );
        self.note_refusal(member, why, cx);
        self.drop_exchanges(|_, exchange, _| exchange.peer == member, cx);
        self.enter_stage(member, Stage::Refused(collection.clone()), cx);
        false
    }

    /// An earlier release declines a review. Its documents are then checked as they arrive.
    pub(in crate::replica) fn on_review_declined(
        &mut self,
        from: NodeId,
        id: SessionId,
        cx: &mut Context<'_, Self>,
    ) {
        let is_awaited = |review: &Review| review.id == id && matches!(review.stage, Stage::Reading(_));
        if self.reviews.open.get(&from).is_some_and(is_awaited) {
            self.reviews.declined.insert(from);
            self.end_review(from, cx);
        }
    }

    /// Checks the documents in a message of a member that has declined its review. Returns whether they may be merged.
    pub(in crate::replica) fn screen(
        &mut self,
        from: NodeId,
        message: &Message,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        match message {
            _ if !self.reviews.declined.contains(&from) => true,
            Message::Push { changes } | Message::Keep { changes, .. } => {
                changes.iter().all(|change| match change {
                    Change::Document { collection, id, state, .. } => {
                        self.check_decidable(from, collection, *id, state, cx)
                    }
                    Change::Collection { .. } => true,
                })
            }
            Message::Documents { session, documents, .. } => {
                let Some(collection) = self.exchanges.get(session).map(|it| it.collection.clone()) else {
                    return true;
                };
                documents.iter().all(|(id, state)| self.check_decidable(from, &collection, *id, state, cx))
            }
            Message::Sweep { request, .. } => {
                let (collection, documents) = request.given();
                documents.iter().all(|(id, state)| self.check_decidable(from, collection, *id, state, cx))
            }
            Message::Swept { id, answer } => {
                let Some(collection) = self.sweeps.collection_of(from, *id).cloned() else { return true };
                answer
                    .documents()
                    .iter()
                    .all(|(id, state)| self.check_decidable(from, &collection, *id, state, cx))
            }
            _ => true,
        }
    }

    fn end_review(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        self.reviews.open.remove(&member);
        self.waiting.retain(|(waiting, _)| *waiting != member);
        self.waiting.extend(self.synced_collections().into_iter().map(|name| (member, name)));
        self.open_next(cx);
    }
}

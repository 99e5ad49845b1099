//! Files that others may view a number of times. Each view is an entry of the log, so no fault can add one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Answer, Catalogue, FileError};

/// The maximum number of views of a share.
pub const VIEWS_MAX: u32 = 1000;
/// For this many seconds, requests with the same id are the same view.
pub const VIEW_SECONDS: u64 = 3600;
/// The maximum number of shares of all users together.
pub(super) const SHARES_MAX: usize = 10_000;
/// The maximum number of shares of one user.
pub(super) const SHARES_OF_A_USER_MAX: usize = 1000;
/// A share is listed for this many seconds after its end.
const KEPT_SECONDS: u64 = 7 * 86_400;
/// The maximum number of shares in one answer, and of old ones that a new share removes.
const LISTED_MAX: usize = 100;

/// The number and the name of a user.
pub type Person = (u64, String);

/// Who may view a shared file.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Viewer {
    /// This user.
    User(Person),
    /// Whoever has the secret with this hash.
    Link([u8; 32]),
}

/// Who shares what with whom. Times are seconds since 1970, because the log's clock stops while the cluster is down.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Share {
    /// The name of the file.
    pub file: String,
    /// Its content: see [`File::object`](super::File::object).
    pub object: u64,
    /// None for the API token.
    pub owner: Option<Person>,
    /// Who may view it.
    pub viewer: Viewer,
    /// How often.
    pub views: u32,
    /// From when.
    pub since: u64,
    /// Until when.
    pub until: u64,
}

impl Share {
    /// Whether the user with this number has shared it.
    #[must_use]
    pub fn is_from(&self, user: u64) -> bool {
        self.owner.as_ref().is_some_and(|(owner, _)| *owner == user)
    }

    /// Whether it is for the user with this number.
    #[must_use]
    pub fn is_for(&self, user: u64) -> bool {
        matches!(self.viewer, Viewer::User((viewer, _)) if viewer == user)
    }
}

/// A share, and the views that it has granted, the oldest first.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(super) struct Shared {
    share: Arc<Share>,
    views: Vec<View>,
}

#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
struct View {
    id: u64,
    /// In seconds since 1970.
    began: u64,
}

impl View {
    const fn is_over(&self, now: u64) -> bool {
        now.saturating_sub(self.began) >= VIEW_SECONDS
    }
}

impl Shared {
    fn views_left(&self) -> u32 {
        self.share.views - self.views.len() as u32
    }

    pub(super) fn is_within_limit(&self) -> bool {
        self.views.len() <= self.share.views as usize
    }

    fn is_used_up(&self) -> bool {
        self.views.len() >= self.share.views as usize
    }

    /// Whether no view can begin or continue any more.
    fn has_ended(&self, now: u64) -> bool {
        now >= self.share.until
            || self.is_used_up() && self.views.last().is_some_and(|view| view.is_over(now))
    }
}

impl Catalogue {
    pub(super) fn share(&mut self, id: u64, share: &Arc<Share>) -> Result<(), FileError> {
        if !(1..=VIEWS_MAX).contains(&share.views) || self.shares.get(&id).is_some() {
            return Err(FileError::Invalid);
        }
        // The catalogue has no time of day, so the start of the new share stands for it.
        let now = share.since;
        self.forget_old_shares(now);
        let is_own = |other: &Shared| other.share.owner == share.owner;
        let owner_has_room =
            self.shares.iter().filter(|(_, other)| is_own(other)).count() < SHARES_OF_A_USER_MAX;
        if self.shares.len() >= SHARES_MAX || !owner_has_room {
            // A share that has ended gives way. If the owner's limit is reached, only one of the same owner helps.
            let gives_way = |old: &Shared| (owner_has_room || is_own(old)) && old.has_ended(now);
            let ended = self.shares.iter().find(|(_, old)| gives_way(old)).map(|(id, _)| *id);
            self.shares.remove(&ended.ok_or(FileError::TooManyShares)?);
        }
        self.shares.insert(id, Shared { share: Arc::clone(share), views: Vec::new() });
        Ok(())
    }

    /// Removes some of the shares that have expired more than [`KEPT_SECONDS`] ago.
    fn forget_old_shares(&mut self, now: u64) {
        let old = self.shares.iter().filter(|(_, old)| old.share.until < now.saturating_sub(KEPT_SECONDS));
        let ids: Vec<u64> = old.map(|(id, _)| *id).take(LISTED_MAX).collect();
        for id in ids {
            self.shares.remove(&id);
        }
    }

    pub(super) fn view(&mut self, share_id: u64, view_id: u64, now: u64) -> Result<Answer, FileError> {
        let shared = self.shares.get_mut(&share_id).ok_or(FileError::NoShare)?;
        if now >= shared.share.until {
            return Err(FileError::ShareEnded);
        }
        match shared.views.iter().find(|view| view.id == view_id) {
            Some(view) if view.is_over(now) => return Err(FileError::ViewEnded),
            Some(_) => {}
            None if shared.is_used_up() => return Err(FileError::NoViews),
            None => shared.views.push(View { id: view_id, began: now }),
        }
        Ok(Answer::Viewed(shared.views_left()))
    }

    pub(super) fn list_shares(&self, [lowest, highest]: [u64; 2], user: Option<u64>) -> Answer {
        let is_listed = |share: &Share| user.is_none_or(|user| share.is_from(user) || share.is_for(user));
        let in_range = self.shares.range(&lowest).take_while(|(id, _)| **id <= highest);
        let mut listed = in_range.filter(|(_, shared)| is_listed(&shared.share));
        let page = listed.by_ref().take(LISTED_MAX);
        let page = page.map(|(id, shared)| (*id, Arc::clone(&shared.share), shared.views_left())).collect();
        Answer::Shares(page, listed.next().map(|(id, _)| *id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_contract::Machine;

    #[test]
    fn a_share_that_has_ended_makes_room_for_a_new_one() {
        let mut catalogue = Catalogue::default();
        let share = |since| {
            let viewer = Viewer::Link([0; 32]);
            Arc::new(Share { file: "a".into(), object: 1, owner: None, viewer, views: 1, since, until: 9000 })
        };
        for id in 0..SHARES_OF_A_USER_MAX as u64 {
            catalogue.share(id, &share(0)).unwrap();
        }
        catalogue.view(5, 1, 0).unwrap();
        assert_eq!(catalogue.share(2000, &share(VIEW_SECONDS - 1)), Err(FileError::TooManyShares));
        assert_eq!(catalogue.share(2000, &share(VIEW_SECONDS)), Ok(()));
        assert_eq!(catalogue.view(5, 2, VIEW_SECONDS), Err(FileError::NoShare));
        assert_eq!(catalogue.share(2001, &share(VIEW_SECONDS)), Err(FileError::TooManyShares));
    }

    #[test]
    fn views_count_once_outlast_a_checkpoint_and_end() {
        let mut first = Catalogue::default();
        let mut second = Catalogue::default();
        let share = Share {
            file: "a".into(),
            object: 1,
            owner: None,
            viewer: Viewer::Link([0; 32]),
            views: 2,
            since: 0,
            until: 9000,
        };
        first.share(1, &share.into()).unwrap();
        assert_eq!(first.view(1, 7, 0), Ok(Answer::Viewed(1)));
        assert!(second.load(&first.page(&[]).bytes));
        for (view, now, left) in [
            (7, 3599, Ok(1)),
            (7, 3600, Err(FileError::ViewEnded)),
            (8, 8000, Ok(0)),
            (9, 8000, Err(FileError::NoViews)),
            (8, 8999, Ok(0)),
            (8, 9000, Err(FileError::ShareEnded)),
        ] {
            assert_eq!(second.view(1, view, now), left.map(Answer::Viewed));
        }
    }
}

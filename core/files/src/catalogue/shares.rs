//! Files that others may view a number of times. Each view is an entry of the log, so no fault can add one.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Answer, Catalogue, FileError};

/// The most views of a share.
pub const VIEWS_MAX: u32 = 1000;
/// For so many seconds, requests with the same id are the same view.
pub const VIEW_SECONDS: u64 = 3600;
/// The shares of all users, and of one.
pub(super) const SHARES_MAX: (usize, usize) = (10_000, 1000);
/// A share is listed for so many seconds after its end.
const KEPT_SECONDS: u64 = 7 * 86_400;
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

/// A share, with the id and the time of each view.
pub(super) type Shared = (Arc<Share>, Vec<(u64, u64)>);

/// Whether no view can begin or go on any more.
fn has_ended((share, views): &Shared, now: u64) -> bool {
    let is_over = |(_, began): &(u64, u64)| now.saturating_sub(*began) >= VIEW_SECONDS;
    now >= share.until || views.len() >= share.views as usize && views.last().is_some_and(is_over)
}

impl Catalogue {
    pub(super) fn share(&mut self, id: u64, share: &Arc<Share>) -> Result<(), FileError> {
        if !(1..=VIEWS_MAX).contains(&share.views) || self.shares.get(&id).is_some() {
            return Err(FileError::Invalid);
        }
        let ended =
            self.shares.iter().filter(|(_, (old, _))| old.until < share.since.saturating_sub(KEPT_SECONDS));
        for id in ended.map(|(id, _)| *id).take(LISTED_MAX).collect::<Vec<_>>() {
            self.shares.remove(&id);
        }
        let is_own = |other: &Share| other.owner == share.owner;
        let has_room = self.shares.iter().filter(|(_, (other, _))| is_own(other)).count() < SHARES_MAX.1;
        if self.shares.len() >= SHARES_MAX.0 || !has_room {
            let mut spare = self
                .shares
                .iter()
                .filter(|(_, old)| (has_room || is_own(&old.0)) && has_ended(old, share.since));
            let id = spare.next().map(|(id, _)| *id).ok_or(FileError::TooManyShares)?;
            drop(spare);
            self.shares.remove(&id);
        }
        self.shares.insert(id, (Arc::clone(share), Vec::new()));
        Ok(())
    }

    pub(super) fn view(&mut self, id: u64, view: u64, now: u64) -> Result<Answer, FileError> {
        let (share, views) = self.shares.get_mut(&id).ok_or(FileError::NoShare)?;
        match views.iter().find(|(other, _)| *other == view) {
            _ if now >= share.until => return Err(FileError::ShareEnded),
            Some((_, began)) if now.saturating_sub(*began) >= VIEW_SECONDS => {
                return Err(FileError::ViewEnded);
            }
            Some(_) => {}
            None if views.len() >= share.views as usize => return Err(FileError::NoViews),
            None => views.push((view, now)),
        }
        Ok(Answer::Viewed(share.views - views.len() as u32))
    }

    pub(super) fn list_shares(&self, ids: [u64; 2], user: Option<u64>) -> Answer {
        let all = self.shares.range(&ids[0]).take_while(|(id, _)| **id <= ids[1]);
        let mut own =
            all.filter(|(_, (share, _))| user.is_none_or(|user| share.is_from(user) || share.is_for(user)));
        let page = own
            .by_ref()
            .take(LISTED_MAX)
            .map(|(id, (share, views))| (*id, Arc::clone(share), share.views - views.len() as u32));
        Answer::Shares(page.collect(), own.next().map(|(id, _)| *id))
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
        (0..SHARES_MAX.1 as u64).for_each(|id| catalogue.share(id, &share(0)).unwrap());
        catalogue.view(5, 1, 0).unwrap();
        assert_eq!(catalogue.share(2000, &share(VIEW_SECONDS - 1)), Err(FileError::TooManyShares));
        assert_eq!(catalogue.share(2000, &share(VIEW_SECONDS)), Ok(()));
        assert_eq!(catalogue.view(5, 2, VIEW_SECONDS), Err(FileError::NoShare));
        assert_eq!(catalogue.share(2001, &share(VIEW_SECONDS)), Err(FileError::TooManyShares));
    }

    #[test]
    fn views_count_once_outlast_a_checkpoint_and_end() {
        let (mut first, mut second) = <(Catalogue, Catalogue)>::default();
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

//! Whether a share can still be viewed, and if not, why.
//!
//! The catalogue keeps a share as it was made. Its file and its users change without it, so each list looks at them anew.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use seedbed_contract::users::{Level, User};
use seedbed_core_files::{Share, Viewer};
use seedbed_transport::http::Problem;
use serde::Serialize;

use super::Api;
use super::names::{LOOKUPS_AT_ONCE, stored};

/// If several causes keep a share from being viewed, the first one counts.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ShareState {
    Live,
    Expired,
    UsedUp,
    /// Its file was deleted or renamed.
    FileMissing,
    FileReplaced,
    OwnerLostGrant,
    ViewerRemoved,
}

/// The present files and users that some shares name.
pub(super) struct Circumstances {
    /// The content of each file that exists: see [`Share::object`].
    objects: BTreeMap<String, u64>,
    users: BTreeMap<String, User>,
}

impl Circumstances {
    pub(super) async fn of(api: &Api, shares: &[&Share]) -> Result<Self, Problem> {
        let files = shares.iter().map(|share| share.file.clone()).collect();
        let people = shares.iter().flat_map(|share| share.owner.iter().chain(viewer(share)));
        let people = people.map(|(_, name)| name.clone()).collect();
        let object =
            |name: String| async move { Ok(stored(api, &name).await?.map(|file| (name, file.object))) };
        let user = |name: String| async move { Ok(find_user(api, &name).await?.map(|user| (name, user))) };
        Ok(Self { objects: look_up(files, object).await?, users: look_up(people, user).await? })
    }

    /// The state of one of those shares at the time `now`, in seconds since 1970.
    pub(super) fn state(&self, api: &Api, share: &Share, views_left: u32, now: u64) -> ShareState {
        let object = self.objects.get(&share.file);
        let owner = share.owner.as_ref().and_then(|(_, name)| self.users.get(name));
        let is_viewer_removed = viewer(share)
            .is_some_and(|(number, name)| self.users.get(name).is_none_or(|user| user.number != *number));
        if now >= share.until {
            ShareState::Expired
        } else if views_left == 0 {
            ShareState::UsedUp
        } else if object.is_none() {
            ShareState::FileMissing
        } else if object != Some(&share.object) {
            ShareState::FileReplaced
        } else if has_owner_lost_grant(api, share, owner) {
            ShareState::OwnerLostGrant
        } else if is_viewer_removed {
            ShareState::ViewerRemoved
        } else {
            ShareState::Live
        }
    }
}

/// A share gives no more than its owner still has. `user` is whoever has the owner's name now.
pub(super) fn has_owner_lost_grant(api: &Api, share: &Share, user: Option<&User>) -> bool {
    let Some((number, _)) = &share.owner else { return false };
    let service = api.service_of(super::routes::SHARE);
    !user.is_some_and(|user| {
        user.number == *number
            && user.grants.iter().any(|grant| grant.allows(service, Level::Write, &share.file))
    })
}

/// The user of this name, if there is one.
pub(super) async fn find_user(api: &Api, name: &str) -> Result<Option<User>, Problem> {
    match api.find_user(name).await {
        Err(problem) if problem.status.is_server_error() => Err(problem),
        found => Ok(found.ok()),
    }
}

const fn viewer(share: &Share) -> Option<&(u64, String)> {
    match &share.viewer {
        Viewer::User(person) => Some(person),
        Viewer::Link(_) => None,
    }
}

async fn look_up<T, F: Future<Output = Result<Option<(String, T)>, Problem>>>(
    names: BTreeSet<String>,
    find: impl FnMut(String) -> F,
) -> Result<BTreeMap<String, T>, Problem> {
    let found: Vec<_> = stream::iter(names).map(find).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}

//! Removes the keys of all users, when their secret is replaced. Users, grants and encryption keys stay.

use std::time::Duration;

use axum::http::{Method, StatusCode};
use futures_util::future::try_join_all;
use seedbed_transport::http::Problem;
use seedbed_transport::http::rest::escaped;
use serde::Deserialize;

use crate::node::{CloudNode, unavailable};

const USERS: &str = "/api/v1/users";
const TIMEOUT: Duration = Duration::from_secs(12);
/// The removals that are in progress at once.
const BATCH: usize = 64;

#[derive(Deserialize)]
struct Page {
    users: Vec<User>,
    next: Option<String>,
}

#[derive(Deserialize)]
struct User {
    name: String,
    keys: Vec<Key>,
}

#[derive(Deserialize)]
struct Key {
    id: String,
}

impl CloudNode {
    pub(super) async fn remove_user_keys(&self) -> Result<(), Problem> {
        let mut next = Some(String::new());
        while let Some(from) = next {
            let page: Page =
                self.get(self.me(), &format!("{USERS}?from={}", escaped(&from)), TIMEOUT).await?;
            let mut paths = Vec::new();
            for user in &page.users {
                paths.extend(
                    user.keys.iter().map(|key| format!("{USERS}/{}/keys/{}", escaped(&user.name), key.id)),
                );
            }
            for batch in paths.chunks(BATCH) {
                try_join_all(batch.iter().map(|path| self.remove_user_key(path))).await?;
            }
            next = page.next;
        }
        Ok(())
    }

    async fn remove_user_key(&self, path: &str) -> Result<(), Problem> {
        let status = self.send(self.me(), Method::DELETE, path, None).await?.status();
        if status.is_success() || status == StatusCode::NOT_FOUND {
            return Ok(());
        }
        Err(unavailable(format!("the service `access` cannot remove a user key ({status})")))
    }
}

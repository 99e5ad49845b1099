//! The outcome of the latest replacement, which all members share.

use std::time::SystemTime;

use anyhow::{Context, Result};
use data_encoding::HEXLOWER;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};

/// A record remembers this many withdrawn tokens and secrets.
const WITHDRAWN_MAX: usize = 1000;
const SECRET_BYTES: usize = 32;

/// Orders replacements, like a ballot of Paxos. The default precedes the first one.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Generation {
    number: u64,
    /// The node that has made the replacement, so that no two have the same generation.
    node: NodeId,
}

impl Generation {
    /// A later generation. The clock keeps it ahead of those that restored nodes have forgotten.
    pub(super) fn next(self, node: NodeId) -> Self {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        Self { number: self.number.saturating_add(1).max(now), node }
    }

    /// Until the first replacement, each node has the token of its own file.
    pub(super) fn is_initial(self) -> bool {
        self == Self::default()
    }
}

#[derive(Clone, Default, Deserialize, PartialEq, Serialize)]
pub(super) struct Record {
    pub(super) generation: Generation,
    pub(super) token: Option<String>,
    /// None while the secret is that of `NODE.toml`.
    pub(super) secret: Option<NewSecret>,
    /// The fingerprints of earlier tokens and secrets, the oldest first. They tell an outdated file from an edited one.
    withdrawn: Vec<String>,
}

#[derive(Clone, Deserialize, PartialEq, Serialize)]
pub(super) struct NewSecret {
    pub(super) text: String,
    /// The key of the certificate authority, sealed with this secret.
    pub(super) authority: Option<String>,
    /// The text for `ca.pem` if an earlier authority was lost: machines then have certificates of both.
    pub(super) trusted: Option<String>,
    /// The fingerprint of the token of the same request, so that a repetition draws no second secret.
    pub(super) drawn_with: String,
}

impl Record {
    pub(super) fn first(generation: Generation, token: Option<String>) -> Self {
        Self { generation, token, ..Self::default() }
    }

    pub(super) fn secret_text(&self) -> Option<&str> {
        self.secret.as_ref().map(|secret| secret.text.as_str())
    }

    pub(super) fn has_secret_of(&self, token: &str) -> bool {
        self.secret.as_ref().is_some_and(|secret| secret.drawn_with == fingerprint(token))
    }

    pub(super) fn is_withdrawn(&self, text: &str) -> bool {
        self.withdrawn.contains(&fingerprint(text))
    }

    /// Remembers an earlier token or secret, unless it is still in use.
    pub(super) fn withdraw(&mut self, text: &str) {
        let is_in_use = [self.token.as_deref(), self.secret_text()].contains(&Some(text));
        if is_in_use || self.is_withdrawn(text) {
            return;
        }
        if self.withdrawn.len() >= WITHDRAWN_MAX {
            self.withdrawn.remove(0);
        }
        self.withdrawn.push(fingerprint(text));
    }

    /// Becomes the other record, if that is later.
    pub(super) fn adopt(&mut self, other: Self) {
        if other.generation <= self.generation {
            return;
        }
        let earlier = std::mem::replace(self, other);
        for text in earlier.token.as_deref().into_iter().chain(earlier.secret_text()) {
            self.withdraw(text);
        }
    }

    /// Whether somebody has written this text to the token file by hand.
    pub(super) fn is_edit(&self, token: &str) -> bool {
        self.token.as_deref() != Some(token) && !self.is_withdrawn(token)
    }
}

pub(super) fn fingerprint(text: &str) -> String {
    HEXLOWER.encode(&blake3::derive_key("seedbed withdrawn credential 1", text.as_bytes()))
}

/// The first token of a cloud with users. A backup leaves it out, because it follows from the secret.
pub(super) fn derived_token(secret: &str) -> String {
    HEXLOWER.encode(&blake3::derive_key("seedbed API token 1", secret.as_bytes()))
}

pub(crate) fn random_secret() -> Result<String> {
    let mut bytes = [0; SECRET_BYTES];
    SystemRandom::new().fill(&mut bytes).ok().context("the system has no random numbers")?;
    Ok(HEXLOWER.encode(&bytes))
}

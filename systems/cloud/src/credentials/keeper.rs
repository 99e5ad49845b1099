//! The credentials of a running node: in memory, in its HTTP server, and on its disk.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::Result;
use seedbed_real::deploy::Site;
use seedbed_transport::http::{Inside, Token};

use super::current::Credentials;
use super::folder::{Folder, Stored};
use super::record::{Generation, Record};
use crate::files::members_secret;

pub(crate) struct Keeper {
    site: Site,
    inside: Inside,
    pub(super) folder: Arc<Folder>,
    state: Mutex<State>,
    /// Held by the replacement that this node coordinates.
    pub(super) turn: tokio::sync::Mutex<()>,
}

struct State {
    stored: Stored,
    /// A token that the operator has written by hand. It is in force on this node, and is still to reach the others.
    edited_token: Option<String>,
    /// Why the last attempt to save has failed, so that the log reports it once.
    save_error: Option<String>,
}

impl Keeper {
    /// Puts the stored credentials in force. Clients wait until [`run`](super::run) has compared them with the other members.
    pub(crate) fn open(site: &Site, inside: &Inside) -> Result<Self, String> {
        let folder = Folder::of(&site.plan);
        // In the opposite order of a save, which another node with the same folder may be making.
        let in_file = folder.read_token().map_err(|error| format!("{error:#}"))?;
        let stored = folder.load(&site.plan.file).map_err(|error| format!("{error:#}"))?;
        if in_file.as_ref().is_some_and(|text| stored.record.is_withdrawn(text)) {
            site.warn(&format!(
                "{} has a withdrawn API token, and gets the current one. `seedbed cloud new-token` replaces it",
                folder.token.display()
            ));
        }
        let edited_token = in_file.filter(|text| stored.record.is_edit(text));
        // A full disk must not prevent the start. Each round of gossip tries again.
        let _ = folder.save(stored.clone());
        inside.lease_credentials(std::time::Duration::ZERO);
        let keeper = Self {
            site: site.clone(),
            inside: inside.clone(),
            folder: Arc::new(folder),
            state: Mutex::new(State { stored, edited_token, save_error: None }),
            turn: tokio::sync::Mutex::default(),
        };
        keeper.enforce_token(&keeper.state());
        if keeper.record().secret.is_some() {
            keeper.enforce_secret(&keeper.state());
        }
        Ok(keeper)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn generation(&self) -> Generation {
        self.state().stored.record.generation
    }

    pub(super) fn record(&self) -> Record {
        self.stored().record
    }

    pub(super) fn stored(&self) -> Stored {
        self.state().stored.clone()
    }

    pub(super) fn edited_token(&self) -> Option<String> {
        self.state().edited_token.clone()
    }

    pub(super) fn current(&self) -> Result<Credentials> {
        let state = self.state();
        Credentials::of(&self.site.plan, &state.stored, state.edited_token.clone())
    }

    pub(super) fn promise(&self, generation: Generation) {
        let stored = &mut self.state().stored;
        stored.promised = stored.promised.max(generation);
    }

    /// Puts a later record in force at once, so that a full disk keeps no old token alive.
    pub(super) fn adopt(&self, record: Record) {
        let mut state = self.state();
        if record.generation <= state.stored.record.generation {
            return;
        }
        if state.edited_token.take().is_some_and(|edited| Some(edited) != record.token) {
            self.site.warn("the cloud has a newer API token, which replaces the edited one of this node");
        }
        let changes_secret = record.secret_text() != state.stored.record.secret_text();
        state.stored.merge(Stored::new(record));
        self.enforce_token(&state);
        if changes_secret {
            self.enforce_secret(&state);
        }
    }

    fn enforce_token(&self, state: &State) {
        let record = &state.stored.record;
        // The server has then read the right token from its file.
        if record.generation.is_initial() {
            return;
        }
        if let Some(token) = state.edited_token.as_deref().or(record.token.as_deref()).and_then(Token::new) {
            self.inside.replace_token(&token);
        }
    }

    fn enforce_secret(&self, state: &State) {
        if let Some(secret) = state.stored.record.secret_text().or(members_secret(&self.site.plan.file)) {
            self.inside.replace_key_secrets(seedbed_core_users::key_secrets(secret.into()));
        }
    }

    /// Makes the state durable. It writes only the files that differ.
    pub(crate) async fn save(&self) -> Result<(), String> {
        let folder = Arc::clone(&self.folder);
        let stored = self.stored();
        let saved = match tokio::task::spawn_blocking(move || folder.save(stored)).await {
            Ok(saved) => saved.map_err(|error| format!("{error:#}")),
            Err(error) => Err(error.to_string()),
        };
        let last_error = std::mem::replace(&mut self.state().save_error, saved.clone().err());
        // A token that was never replaced may be in a folder that is read-only on purpose.
        if let Err(error) = &saved
            && last_error.as_ref() != Some(error)
            && !self.generation().is_initial()
        {
            self.site.warn(&format!("the current API token is in force, but not saved: {error}"));
        }
        saved
    }
}

//! The credentials that are in force on a node, for backups and for new machines.

use anyhow::{Result, ensure};
use seedbed_contract::settings::Value;
use seedbed_real::deploy::certificates::Authority;
use seedbed_real::deploy::{NodeFile, NodePlan};
use seedbed_transport::http::{Problem, Token};
use serde::{Deserialize, Serialize};

use super::authority;
use super::folder::{Folder, Stored};
use super::record::{Generation, derived_token};
use crate::files::{AUTHORITY, DOCUMENTS, members_secret, parameter, service_with, set_parameter};
use crate::node::{CloudNode, failed};

const SECRET_PARAMETER: &str = "secret";

#[derive(Clone, Default, Deserialize, Serialize)]
pub(crate) struct Credentials {
    pub(crate) generation: Generation,
    pub(crate) token: Option<String>,
    /// None in a cloud without users.
    pub(crate) secret: Option<String>,
    /// The key of the certificate authority. It is sealed with `secret`, and known to open.
    pub(crate) authority: Option<String>,
    /// Whether there is a sealed key that no known secret opens. Earlier releases let an operator edit the secret.
    pub(crate) has_lost_authority: bool,
    /// The text for `ca.pem`, if clients must trust more than this authority.
    pub(crate) trusted: Option<String>,
}

impl Credentials {
    /// Those in the folder of a node. This writes nothing.
    pub(crate) fn of_folder(plan: &NodePlan) -> Result<Self> {
        let folder = Folder::of(plan);
        let stored = folder.load(&plan.file)?;
        let edited =
            folder.read_token()?.filter(|text| stored.record.is_edit(text) && Token::new(text).is_some());
        Self::of(plan, &stored, edited)
    }

    /// The same, but refuses a folder that has lost its record. The secret in its `NODE.toml` may have been withdrawn.
    pub(crate) fn of_intact_folder(plan: &NodePlan) -> Result<Self> {
        let folder = Folder::of(plan);
        let credentials = Self::of_folder(plan)?;
        let path = folder.stored_path();
        // Earlier releases wrote neither the record nor its lock.
        let is_lost = folder.lock_path().exists() && !path.exists();
        ensure!(!is_lost || credentials.has_derived_token(), "{} is missing", path.display());
        Ok(credentials)
    }

    /// Whether one folder knows the token in another one, and so each replacement that has reached that one.
    pub(crate) fn is_as_recent(plan: &NodePlan, other: &NodePlan) -> bool {
        let Ok(Some(token)) = Folder::of(other).read_token() else { return false };
        let Ok(Stored { record, .. }) = Folder::of(plan).load(&plan.file) else { return false };
        record.is_withdrawn(&token) || record.token == Some(token)
    }

    pub(super) fn of(plan: &NodePlan, stored: &Stored, edited_token: Option<String>) -> Result<Self> {
        let record = &stored.record;
        let secret = record.secret_text().or(members_secret(&plan.file));
        let sealed = match record.secret.as_ref().and_then(|secret| secret.authority.clone()) {
            Some(sealed) => Some(sealed),
            None => Folder::of(plan).read(AUTHORITY)?,
        };
        let earlier =
            stored.configured_secrets.iter().map(String::as_str).chain(documents_secret(&plan.file));
        let authority =
            sealed.as_deref().zip(secret).and_then(|(sealed, secret)| reseal(sealed, secret, earlier));
        Ok(Self {
            generation: record.generation,
            token: edited_token.or_else(|| record.token.clone()),
            secret: secret.map(String::from),
            has_lost_authority: sealed.is_some() && authority.is_none(),
            authority,
            trusted: record.secret.as_ref().and_then(|secret| secret.trusted.clone()),
        })
    }

    /// Puts the secret into the settings for a backup.
    pub(crate) fn apply_to(&self, file: &mut NodeFile) {
        if let Some(secret) = &self.secret
            && let Some(access) = service_with(&mut file.service, seedbed_core_users::NAME)
        {
            set_parameter(access, SECRET_PARAMETER, Some(Value::Text(secret.clone())));
        }
    }

    /// Whether the token follows from the secret, as it does until its first replacement.
    pub(crate) fn has_derived_token(&self) -> bool {
        self.secret.as_deref().is_some_and(|secret| self.token == Some(derived_token(secret)))
    }

    pub(crate) fn check_authority(&self) -> Result<()> {
        ensure!(
            !self.has_lost_authority,
            "the cloud cannot sign certificates, because its `secret` was edited or its file `authority` is damaged: \
             run `seedbed cloud new-token --secret`, and then repeat this command"
        );
        Ok(())
    }

    pub(crate) fn open_authority(&self) -> Option<Authority> {
        authority::open(self.authority.as_ref()?, self.secret.as_ref()?).ok()
    }
}

impl CloudNode {
    /// A user's backup lacks a random token. Otherwise a retired disk could fetch it, with the secret of the user keys and the
    /// cluster key.
    pub(crate) async fn credentials_for_backup(&self, has_api_token: bool) -> Result<Credentials, Problem> {
        self.sync_credentials_with_all(self.connected()).await;
        let mut credentials = self.credentials.current().map_err(failed)?;
        if !has_api_token && !credentials.has_derived_token() {
            credentials.token = None;
        }
        Ok(credentials)
    }
}

/// The key of an authority, sealed with the secret of these settings. None if no secret in them opens it.
pub(crate) fn usable_authority(sealed: &str, file: &NodeFile) -> Option<String> {
    reseal(sealed, members_secret(file)?, documents_secret(file))
}

/// It began as a copy of the secret of the users, and an edit may have spared it.
fn documents_secret(file: &NodeFile) -> Option<&str> {
    parameter(file, DOCUMENTS, SECRET_PARAMETER)
}

fn reseal<'a>(sealed: &str, secret: &str, earlier: impl IntoIterator<Item = &'a str>) -> Option<String> {
    if authority::open(sealed, secret).is_ok() {
        return Some(sealed.trim().into());
    }
    authority::seal(&earlier.into_iter().find_map(|earlier| authority::open(sealed, earlier).ok())?, secret)
        .ok()
}

//! The state machine of users.

use std::sync::Arc;

use seedbed_contract::ordered::SharedMap;
use seedbed_contract::{Machine, Moment, Never, Page};
use serde::Serialize;

use super::{
    AccessError, Answer, Change, Credential, Entry, GRANTS_MAX, Grant, KEYS_MAX, Key, NAME_MAX, Names,
    PREFIX_MAX, Query, USERS_MAX, User,
};

/// A page of users ends after this many bytes.
const PAGE: usize = 40 << 10;
/// The version that has added grants for [exact names](Names::Exact).
const WITH_EXACT_NAMES: u16 = 2;

/// The users of a cloud. See the [module](super).
#[derive(Clone, Debug, Serialize)]
pub struct Directory {
    /// The secrets of all keys follow from it.
    #[serde(skip)]
    root: [u8; 32],
    pub(super) users: SharedMap<String, User>,
    /// The name of the user of each key.
    owners: SharedMap<u64, String>,
    last_number: u64,
}

impl Machine for Directory {
    const VERSION: u16 = WITH_EXACT_NAMES;
    const OLDEST: u16 = 1;
    type Rules = [u8; 32];
    type Entry = Entry;
    type Answer = Answer;
    type Query = Query;
    type Output = Never;

    fn new(root: &Arc<[u8; 32]>) -> Self {
        Self { root: **root, users: SharedMap::new(), owners: SharedMap::new(), last_number: 0 }
    }

    fn apply(&mut self, moment: Moment, entry: &Entry, _: &mut Vec<Never>) -> Answer {
        self.change(&entry.user, &entry.change, moment.draw).unwrap_or_else(Answer::Refused)
    }

    fn entry_version(entry: &Entry) -> u16 {
        let is_exact = |grant: &Grant| matches!(grant.names, Names::Exact(_));
        match &entry.change {
            Change::Add(grants) if grants.iter().any(is_exact) => WITH_EXACT_NAMES,
            Change::Grant(grant) if is_exact(grant) => WITH_EXACT_NAMES,
            Change::RevokeExact { .. } => WITH_EXACT_NAMES,
            _ => Self::OLDEST,
        }
    }

    fn query(&self, query: &Query, _: bool) -> Option<Answer> {
        let answer = match query {
            Query::User(name) => {
                self.users.get(name).cloned().map(Box::new).map(Answer::User).ok_or(AccessError::NoUser)
            }
            Query::Users(from) => {
                let (users, next) = self.list(from);
                Ok(Answer::Users(users, next))
            }
            Query::Key(id) => self.credential(*id).map(Box::new).map(Answer::Key).ok_or(AccessError::NoKey),
        };
        Some(answer.unwrap_or_else(Answer::Refused))
    }

    fn page(&mut self, place: &[u8]) -> Page {
        let (users, next) = self.list(&String::from_utf8_lossy(place));
        let bytes = postcard::to_vec(&(self.last_number, users)).unwrap_or_default();
        Page { bytes: bytes.into(), next: next.map(Into::into) }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        let Ok((last_number, users)) = postcard::from_bytes::<(u64, Vec<User>)>(page) else { return false };
        self.last_number = last_number;
        for user in users {
            for key in &user.keys {
                self.owners.insert(key.id, user.name.clone());
            }
            self.users.insert(user.name.clone(), user);
        }
        true
    }
}

impl Directory {
    /// One of its [pages](Machine::page) without the keys of the users, for a cloud that has lost the secret from which these follow.
    /// Returns `None` if this program cannot read the page.
    #[must_use]
    pub fn page_without_keys(page: &[u8]) -> Option<Vec<u8>> {
        let (last_number, mut users) = postcard::from_bytes::<(u64, Vec<User>)>(page).ok()?;
        for user in &mut users {
            user.keys.clear();
        }
        postcard::to_vec(&(last_number, users)).ok()
    }

    fn change(&mut self, name: &str, change: &Change, draw: u64) -> Result<Answer, AccessError> {
        match (change, self.users.get_mut(name)) {
            (Change::Add(grants), None) => self.add(name, grants)?,
            (Change::Add(_), Some(_)) => return Err(AccessError::Exists),
            (_, None) => return Err(AccessError::NoUser),
            (Change::Remove, Some(user)) => {
                for key in &user.keys {
                    self.owners.remove(&key.id);
                }
                self.users.remove(name);
            }
            (Change::Grant(grant), Some(user)) => add_grant(user, grant)?,
            (Change::Revoke { service, prefix }, Some(user)) => {
                remove_grant(user, service, &Names::Prefix(prefix.clone()))?;
            }
            (Change::RevokeExact { service, name }, Some(user)) => {
                remove_grant(user, service, &Names::Exact(name.clone()))?;
            }
            (Change::AddKey { expires }, Some(user)) => {
                // Random, so that an id and its secret do not come again after a backup was restored.
                let id = (draw..=u64::MAX).chain(0..).find(|id| self.owners.get(id).is_none());
                let id = id.filter(|_| user.keys.len() < KEYS_MAX).ok_or(AccessError::TooMany)?;
                user.keys.push(Key { id, expires: *expires });
                self.owners.insert(id, name.into());
                return Ok(Answer::KeyAdded(id));
            }
            (Change::RemoveKey(id), Some(user)) => {
                user.keys.remove(user.keys.iter().position(|key| key.id == *id).ok_or(AccessError::NoKey)?);
                self.owners.remove(id);
            }
            (Change::EncryptionKey(key), Some(user)) => user.encryption_key = Some(*key),
        }
        Ok(Answer::Changed)
    }

    fn add(&mut self, name: &str, grants: &[Grant]) -> Result<(), AccessError> {
        check_name(name)?;
        if self.users.len() >= USERS_MAX {
            return Err(AccessError::TooMany);
        }
        let mut user = User { name: name.into(), number: self.last_number + 1, ..User::default() };
        grants.iter().try_for_each(|grant| add_grant(&mut user, grant))?;
        self.last_number = user.number;
        self.users.insert(name.into(), user);
        Ok(())
    }

    fn credential(&self, id: u64) -> Option<Credential> {
        let user = self.users.get(self.owners.get(&id)?)?.clone();
        let key = *user.keys.iter().find(|key| key.id == id)?;
        Some(Credential { key, secret: key_secret(&self.root, id), user })
    }

    /// A page of users, and the first name of the next one.
    fn list(&self, from: &str) -> (Vec<User>, Option<String>) {
        let (mut users, mut bytes) = (Vec::new(), 0);
        for (name, user) in self.users.range(from) {
            if bytes >= PAGE {
                return (users, Some(name.clone()));
            }
            bytes += postcard::serialized_size(user).unwrap_or(PAGE);
            users.push(user.clone());
        }
        (users, None)
    }
}

pub(super) fn key_secret(root: &[u8; 32], id: u64) -> [u8; 32] {
    blake3::keyed_hash(root, &id.to_be_bytes()).into()
}

fn find_grant(user: &User, service: &str, names: &Names) -> Option<usize> {
    user.grants.iter().position(|grant| grant.service == service && grant.names == *names)
}

fn remove_grant(user: &mut User, service: &str, names: &Names) -> Result<(), AccessError> {
    user.grants.remove(find_grant(user, service, names).ok_or(AccessError::NoGrant)?);
    Ok(())
}

fn add_grant(user: &mut User, grant: &Grant) -> Result<(), AccessError> {
    check_name(&grant.service)?;
    match find_grant(user, &grant.service, &grant.names) {
        Some(at) => user.grants[at].level = grant.level,
        None if grant.names.stem().len() > PREFIX_MAX => return Err(AccessError::Prefix),
        None if user.grants.len() >= GRANTS_MAX => return Err(AccessError::TooMany),
        None => user.grants.push(grant.clone()),
    }
    Ok(())
}

/// Without capitals and other scripts, no two names look the same.
fn check_name(name: &str) -> Result<(), AccessError> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    let is_valid =
        name.starts_with(is_plain) && name.chars().all(|letter| is_plain(letter) || "-_.@".contains(letter));
    if is_valid && name.len() <= NAME_MAX { Ok(()) } else { Err(AccessError::Name) }
}

//! The addresses of the members that have moved: any node of a cloud, and elsewhere those that have joined.
//!
//! Only a node itself announces its address, with a serial number that rises with each move. Members pass announcements on in
//! every membership exchange. They are not signed, because each connection checks the key:
//! a wrong address can only fail. For the same reason, a node may try all addresses that it has for a member.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use super::{
    ADDRESS_MAX, FIRST_JOINED, RosterService, RosterServiceError, Statement, StatementError, roster,
};
use crate::background_errors::note_background_error;
use crate::durable::replace_file;

const FORMAT: u32 = 1;
/// How often in one life a node corrects what others say of its address. Two running copies of a node would never stop.
const CORRECTIONS_MAX: u32 = 8;

/// Of two announcements of one node, the greater one counts.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) struct Announcement {
    serial: u64,
    address: String,
}

pub(super) type Announcements = OrderedMap<NodeId, Announcement>;

#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
struct Saved {
    format: u32,
    /// The address of this node at its last start.
    own: Option<String>,
    announced: Announcements,
    /// Addresses that the operator has named, until the members themselves have told theirs.
    hints: OrderedMap<NodeId, String>,
}

/// The file in which a node keeps the new addresses of members.
#[derive(Clone, Debug)]
pub struct AddressBook {
    path: PathBuf,
    saved: Saved,
    corrections: u32,
    /// Nodes with lower numbers have the addresses that the files name.
    first_movable: NodeId,
    /// See [`address_of_copy`].
    address_of_copy: Option<String>,
}

impl AddressBook {
    /// Reads the book in the data folder of a node. It is empty if there is none.
    ///
    /// # Errors
    /// If the file is damaged or cannot be read.
    pub fn open(data: &Path) -> Result<Self, RosterServiceError> {
        let path = data.join("addresses.json");
        let parse = |text: Vec<u8>| {
            let saved = serde_json::from_slice::<Saved>(&text).ok().filter(|saved| saved.format == FORMAT);
            saved.ok_or_else(|| {
                io::Error::other(
                    "it is damaged, or a later version wrote it: remove it, and the members send it again",
                )
            })
        };
        let saved = match fs::read(&path).and_then(parse) {
            Ok(saved) => saved,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Saved { format: FORMAT, ..Saved::default() }
            }
            Err(error) => return Err(RosterServiceError::Failed { path, error }),
        };
        Ok(Self { path, saved, corrections: 0, first_movable: NodeId(0), address_of_copy: None })
    }

    /// Notes that `me`, the node of this book, has a new address.
    pub fn announce(&mut self, me: NodeId, address: &str) {
        let next = self.saved.announced.get(&me).map_or(0, |last| last.serial.saturating_add(1));
        // With the clock, the number usually rises even if the book was lost or restored.
        self.saved
            .announced
            .insert(me, Announcement { serial: next.max(roster::now()), address: address.into() });
        self.saved.own = Some(address.into());
    }

    /// Notes where to look for another member first.
    pub fn hint(&mut self, node: NodeId, address: &str) {
        self.saved.hints.insert(node, address.into());
    }

    /// The likeliest address of a member, if it has moved.
    #[must_use]
    pub fn address_of(&self, node: NodeId) -> Option<&str> {
        self.saved.hints.get(&node).map(String::as_str).or_else(|| self.announced(node))
    }

    fn announced(&self, node: NodeId) -> Option<&str> {
        self.saved.announced.get(&node).map(|announcement| announcement.address.as_str())
    }

    /// Replaces the file; it is durable when this returns.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn save(&self) -> Result<(), RosterServiceError> {
        let write = || replace_file(&self.path, &serde_json::to_vec_pretty(&self.saved)?);
        write().map_err(|error| RosterServiceError::Failed { path: self.path.clone(), error })
    }

    fn save_or_log(&self) {
        if let Err(error) = self.save() {
            note_background_error(format!("cannot save the addresses of the members: {error}"));
        }
    }
}

impl RosterService {
    /// Lets the members change their addresses, as those of a cloud can. If the configuration of this node has a new address for
    /// it, the node announces that.
    pub fn follow_addresses(&self, mut book: AddressBook) {
        let me = self.node();
        let before = book.saved.clone();
        if me >= book.first_movable
            && let Some(own) = self.configured_address(me)
        {
            // A node that has never moved announces nothing: the files of the others may name it by another address on purpose.
            let has_moved =
                before.own.clone().or_else(|| self.admitted_address(me)).is_some_and(|last| last != own);
            // A copy of this node may have had the last word.
            let is_displaced = book.announced(me).is_some_and(|announced| announced != own);
            if has_moved || is_displaced {
                book.announce(me, &own);
            }
            book.saved.own = Some(own);
        }
        if book.saved != before {
            // A full disk must not prevent the start. The next start then comes to the same result.
            book.save_or_log();
        }
        for node in self.others() {
            if let Some(address) = book.address_of(node) {
                self.roster().set_address(node, address);
            }
        }
        *self.address_book() = Some(book);
    }

    fn configured_address(&self, node: NodeId) -> Option<String> {
        self.configuration()
            .members
            .into_iter()
            .find(|member| member.node == node)
            .map(|member| member.address)
    }

    fn admitted_address(&self, member: NodeId) -> Option<String> {
        self.statements().into_iter().find_map(|signed| match signed.statement {
            Statement::Admission { node, address, .. } if node == member => Some(address),
            _ => None,
        })
    }

    /// The addresses at which a member may be, with the one in use first.
    pub(super) fn candidate_addresses(&self, node: NodeId) -> Vec<String> {
        let mut candidates: Vec<String> =
            self.roster().member(node).map(|member| member.address).into_iter().collect();
        let Some(book) = self.address_book().clone() else { return candidates };
        let first = self.configured_address(node).or_else(|| self.admitted_address(node));
        for address in [book.address_of(node), book.announced(node), first.as_deref()].into_iter().flatten() {
            if !candidates.iter().any(|known| known == address) {
                candidates.push(address.into());
            }
        }
        candidates
    }

    pub(super) fn announcements(&self) -> Announcements {
        self.address_book().as_ref().map(|book| book.saved.announced.clone()).unwrap_or_default()
    }

    /// A member has shown its key at this address.
    pub(super) fn note_reached(&self, node: NodeId, address: &str) {
        let mut book = self.address_book();
        let Some(book) = book.as_mut() else { return };
        self.roster().set_address(node, address);
        let is_obsolete = |hint: &String| hint != address || book.announced(node) == Some(address);
        if book.saved.hints.get(&node).is_some_and(is_obsolete) {
            book.saved.hints.remove(&node);
            // A hint that stays on the disk costs one attempt at the next start.
            book.save_or_log();
        }
    }

    /// Takes the announcements that another member has. Returns how many were new. If the disk fails, they count for this life.
    pub(super) fn learn_addresses(&self, announcements: Announcements) -> Result<usize, StatementError> {
        let mut book = self.address_book();
        let Some(book) = book.as_mut() else { return Ok(0) };
        let mut news = 0;
        for (node, announcement) in announcements {
            let is_valid = node >= book.first_movable
                && announcement.address.len() <= ADDRESS_MAX
                && self.roster().member(node).is_some();
            if !is_valid || book.saved.announced.get(&node) >= Some(&announcement) {
                continue;
            }
            news += 1;
            let address = announcement.address.clone();
            book.saved.announced.insert(node, announcement);
            if node != self.node() {
                self.roster().set_address(node, &address);
            } else if let Some(own) = book.saved.own.clone()
                && own != address
                && book.corrections < CORRECTIONS_MAX
            {
                // This disk is older than the last move of its node.
                book.corrections += 1;
                book.address_of_copy = Some(address);
                book.announce(node, &own);
            }
        }
        if news > 0 {
            self.roster().mark_changed();
            book.save().map_err(|_| StatementError::Unkept)?;
        }
        Ok(news)
    }

    /// An address at which this node has run without its folder knowing: another copy of the folder has announced it.
    #[must_use]
    pub fn address_of_copy(&self) -> Option<String> {
        self.address_book().as_ref()?.address_of_copy.clone()
    }

    /// Like [`RosterService::follow_addresses`], but only for the nodes that have joined.
    pub fn follow_joined_addresses(&self, book: AddressBook) {
        self.follow_addresses(AddressBook { first_movable: NodeId(FIRST_JOINED), ..book });
    }
}

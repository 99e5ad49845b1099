//! The name of a document whose `_id` is not a UUID of version 7: a register at the path of `_id`. Tombstones keep it, so that
//! readers of the change feed learn which document was deleted.

use super::super::DocumentId;
use super::super::text::string;
use super::register::{Content, Register};
use super::{DocumentState, Parts};

/// The path of the name.
pub(super) const PATH: &str = "\0_id";

/// Whether the register holds the name.
pub(super) fn is_name(register: &Register<'_>) -> bool {
    register.path == PATH && matches!(&register.content, Content::Leaf(text) if text.starts_with('"'))
}

impl<'a> Parts<'a> {
    pub(super) fn name(&self) -> Option<&Register<'a>> {
        self.registers.iter().find(|register| is_name(register))
    }
}

impl DocumentState {
    /// The name of the document with this id; none if its `_id` is the id.
    #[must_use]
    pub fn name(&self, id: DocumentId) -> Option<String> {
        if !id.is_of_name() {
            return None;
        }
        let parts = self.parts();
        let name = parts.name().and_then(|register| string(register.content.text()));
        name.map(std::borrow::Cow::into_owned)
    }

    /// Whether the state can belong to the document with this id: it must hold the name from which the id follows.
    #[must_use]
    pub(crate) fn fits(&self, id: DocumentId) -> bool {
        !id.is_of_name() || self.name(id).is_some_and(|name| name.parse() == Ok(id))
    }
}

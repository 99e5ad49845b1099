//! Converts a write to registers: a JSON merge patch (RFC 7396), or a whole object.
//!
//! A scalar, an array or an atomic object becomes the value of its path. An object that replaces another value becomes an empty
//! object there, and its members follow below. A null in a patch removes the field. Fields of the schema have
//! their own operations.
//!
//! A concurrent creation of the collection can replace the schema. An operation such as `$add` must not destroy a value then. So
//! it follows what the field holds, and it continues from a plain number or array.

use std::borrow::Cow;
use std::ops::Range;

use seedbed_contract::ordered::OrderedSet;

use super::super::collection::ID_FIELD;
use super::super::pointer::{MARK, is_within};
use super::super::text::{elements, members, string};
use super::super::{DocumentId, FieldKind, Limits, Pointer, Refusal, Schema, Stamp};
use super::register::{Content, Register};
use super::{fixed, name, render};

/// A write in progress.
pub(super) struct Write<'a, 's> {
    pub(super) id: DocumentId,
    pub(super) schema: &'s Schema,
    pub(super) has_earlier_rules: bool,
    /// Whether a counter without totals gets them: see `counter.rs`.
    pub(super) may_begin_totals: bool,
    pub(super) replaced: Option<&'s Schema>,
    pub(super) limits: &'s Limits,
    pub(super) stamp: Stamp,
    /// Whether the replica has all writes of its earlier lives.
    pub(super) has_past: bool,
    /// All registers of the state.
    pub(super) stored: &'s [Register<'a>],
    /// The registers that the write builds on: the same for a patch, and none for a whole document.
    pub(super) before: &'s [Register<'a>],
    /// Whether null is a value, as in a whole document, or removes the field, as in a patch.
    pub(super) null_is_value: bool,
    /// The new registers, in order.
    pub(super) writes: Vec<Register<'a>>,
    /// The indexes of the dots in `before` that the write removes.
    pub(super) dropped: OrderedSet<usize>,
}

impl<'a, 's> Write<'a, 's> {
    /// Writes the members of `object` into the object at `path`. `at` is the range of its registers in
    /// `before`.
    pub(super) fn members(
        &mut self,
        path: &mut String,
        at: Range<usize>,
        object: &'a str,
    ) -> Result<(), Refusal> {
        let length = path.len();
        for (name, text) in members(object) {
            if length == 0 && name == ID_FIELD {
                self.check_id(text)?;
                // A patch keeps the name.
                if self.id.is_of_name() && self.null_is_value {
                    self.put(name::PATH, Content::Leaf(Cow::Borrowed(text)));
                }
                continue;
            }
            if name.len() > self.limits.field_name_bytes as usize || name.contains(MARK) {
                return Err(Refusal::BadName { bytes_max: self.limits.field_name_bytes, is_field: true });
            }
            path.push(MARK);
            path.push_str(&name);
            let within = render::within(&self.before[at.clone()], path);
            self.field(path, at.start + within.start..at.start + within.end, text)?;
            path.truncate(length);
        }
        Ok(())
    }

    /// Checks the field `_id`: it must hold the id of the document.
    fn check_id(&self, text: &str) -> Result<(), Refusal> {
        let id: DocumentId = string(text).and_then(|text| text.parse().ok()).ok_or(Refusal::BadId)?;
        if id == self.id { Ok(()) } else { Err(Refusal::OtherId) }
    }

    fn field(&mut self, path: &mut String, at: Range<usize>, text: &'a str) -> Result<(), Refusal> {
        let takes_away = text == "null" && !self.null_is_value;
        match self.kind(path, &at, text) {
            _ if takes_away => self.remove(path, at),
            Some(FieldKind::Counter) => return self.counter(path, at, text),
            Some(FieldKind::Set) => return self.set(path, at, text),
            Some(FieldKind::MultiValue) => return self.multi_value(path, at, text),
            None if text.starts_with('{') && !self.schema.is_atomic(path) => {
                return self.object(path, at, text);
            }
            None | Some(FieldKind::Atomic) => self.put(path, Content::Leaf(Cow::Borrowed(text))),
        }
        Ok(())
    }

    /// The kind of a field, for a write of this text.
    fn kind(&self, path: &str, at: &Range<usize>, text: &str) -> Option<FieldKind> {
        let declared = self.schema.kind(path);
        if !self.continues_value(text) {
            return declared;
        }
        let own = self.before[at.clone()].iter().take_while(|register| register.path.len() == path.len());
        match own.last().map(|register| &register.content) {
            Some(Content::Contribution(_) | Content::Offset { .. }) => Some(FieldKind::Counter),
            Some(Content::Set | Content::Element(_)) => Some(FieldKind::Set),
            _ => declared.or_else(|| self.replaced?.kind(path).filter(|it| *it != FieldKind::MultiValue)),
        }
    }

    /// Whether the text is an operation of a patch, which must not destroy the value of its field.
    fn continues_value(&self, text: &str) -> bool {
        text.starts_with("{\"$")
            && !self.has_earlier_rules
            && !self.null_is_value
            && operations(text, ["$add", "$remove"]).is_some()
    }

    /// The plain value from which an operation continues, if the field has one. The error is a value of another type.
    pub(super) fn plain_start(&self, at: &Range<usize>, kind: FieldKind) -> Result<Option<&'s str>, ()> {
        let fits = |content: &Content<'_>| match kind {
            FieldKind::Counter => matches!(content, Content::Contribution(_) | Content::Offset { .. }),
            _ => matches!(content, Content::Set | Content::Element(_)),
        };
        let visible = self.before[at.clone()].iter().filter(|register| register.is_visible());
        if self.has_earlier_rules
            || self.null_is_value
            || visible.clone().any(|register| fits(&register.content))
        {
            return Ok(None);
        }
        match visible.map(|register| &register.content).collect::<Vec<_>>()[..] {
            [] => Ok(None),
            [Content::Leaf(plain)] if plain == "null" => Ok(None),
            [Content::Leaf(plain)] if kind == FieldKind::Counter && fixed::read(plain).is_some() => {
                Ok(Some(plain))
            }
            [Content::Leaf(plain)] if kind == FieldKind::Set && plain.starts_with('[') => Ok(Some(plain)),
            _ => Err(()),
        }
    }

    fn object(&mut self, path: &mut String, at: Range<usize>, text: &'a str) -> Result<(), Refusal> {
        if !self.is_object(&at, path.len()) {
            self.put(path, Content::Object);
            // The old value was not an object, so there are no members to remove.
            return self.members(path, 0..0, text);
        }
        let first_write = self.writes.len();
        self.members(path, at.clone(), text)?;
        // An object may exist only through members that were written while another replica replaced or removed it. If the
        // patch removes the last of them, that replica's value must not show again.
        if !self.stays_object(path, at, &self.writes[first_write..]) {
            self.writes.insert(first_write, Register::new(path, self.stamp, Content::Object));
        }
        Ok(())
    }

    /// Whether an object has its own register or a member after these writes into it.
    fn stays_object(&self, path: &str, at: Range<usize>, writes: &[Register<'a>]) -> bool {
        let is_kept = |nth: usize| {
            let register = &self.before[nth];
            if register.path.len() == path.len() {
                return register.content == Content::Object;
            }
            // The writes are sorted, and none is within another, because all of them are removals.
            let before = writes.partition_point(|write| write.path <= register.path);
            let is_removed =
                writes[..before].last().is_some_and(|write| is_within(&register.path, &write.path));
            register.is_visible() && !self.dropped.contains(&nth) && !is_removed
        };
        writes.iter().any(Register::is_visible) || at.into_iter().any(is_kept)
    }

    pub(super) fn put(&mut self, path: &str, content: Content<'a>) {
        self.writes.push(Register::new(path, self.stamp, content));
    }

    /// Removes what the writer sees. Concurrent values are removed as dots, so that one written at the same
    /// time stays. All other values are replaced by a later register.
    fn remove(&mut self, path: &str, at: Range<usize>) {
        let siblings = self.drop_dots(at.clone(), |content| matches!(content, Content::Sibling(_)));
        let others = self.before[at].iter().filter(|register| register.is_visible()).count() > siblings;
        if others {
            self.put(path, Content::Removed);
        }
    }

    fn is_object(&self, at: &Range<usize>, length: usize) -> bool {
        let registers = &self.before[at.clone()];
        let below = registers.iter().any(|register| register.path.len() > length && register.is_visible());
        let own = registers.iter().take_while(|register| register.path.len() == length).last();
        below || own.is_some_and(|register| register.content == Content::Object)
    }

    /// Writes a set. An array sets the elements, by adding missing and removing surplus ones; `$add` and
    /// `$remove` change single elements.
    fn set(&mut self, path: &str, at: Range<usize>, text: &'a str) -> Result<(), Refusal> {
        let wrong = || Refusal::WrongKind { path: Pointer::from_path(path), kind: FieldKind::Set };
        let mut added: OrderedSet<Cow<'a, str>>;
        if text.starts_with('[') {
            added = elements(text).map(Cow::Borrowed).collect();
            self.drop_dots(
                at.clone(),
                |content| matches!(content, Content::Element(text) if !added.contains(&**text)),
            );
            for register in &self.before[at.clone()] {
                if let Content::Element(text) = &register.content {
                    added.remove(&**text);
                }
            }
        } else {
            let [add, remove] = operations(text, ["$add", "$remove"]).ok_or_else(wrong)?;
            if [add, remove].iter().flatten().any(|list| !list.starts_with('[')) {
                return Err(wrong());
            }
            added = add.map(elements).into_iter().flatten().map(Cow::Borrowed).collect();
            let plain = self.plain_start(&at, FieldKind::Set).map_err(|()| wrong())?;
            added.extend(plain.map(elements).into_iter().flatten().map(|text| Cow::Owned(text.to_owned())));
            let removed: OrderedSet<&str> = remove.map(elements).into_iter().flatten().collect();
            // An element that is added again gets a new dot, so that it stays even if the old dot is removed
            // concurrently.
            self.drop_dots(at.clone(), |content| {
                matches!(content, Content::Element(text) if removed.contains(&**text) || added.contains(&**text))
            });
            added.retain(|text| !removed.contains(&**text));
        }
        if !self.before[at].iter().any(|register| register.content == Content::Set) {
            self.put(path, Content::Set);
        }
        for text in added {
            self.put(path, Content::Element(text));
        }
        Ok(())
    }

    fn multi_value(&mut self, path: &str, at: Range<usize>, text: &'a str) -> Result<(), Refusal> {
        if text.starts_with('{') {
            return Err(Refusal::WrongKind { path: Pointer::from_path(path), kind: FieldKind::MultiValue });
        }
        self.drop_dots(at, |content| matches!(content, Content::Sibling(_)));
        self.put(path, Content::Sibling(Cow::Borrowed(text)));
        Ok(())
    }

    /// Marks dots for removal. Returns their number.
    fn drop_dots(&mut self, at: Range<usize>, is_gone: impl Fn(&Content<'a>) -> bool) -> usize {
        let gone = at.filter(|&nth| is_gone(&self.before[nth].content));
        let before = self.dropped.len();
        self.dropped.extend(gone);
        self.dropped.len() - before
    }
}

/// The arguments of an object whose members all have one of these names; `None` if there is any other member,
/// or none at all.
pub(super) fn operations<'a, const N: usize>(
    object: &'a str,
    names: [&str; N],
) -> Option<[Option<&'a str>; N]> {
    let mut arguments = [None; N];
    for (name, text) in members(object) {
        let nth = names.iter().position(|known| *known == name)?;
        arguments[nth] = Some(text);
    }
    arguments.iter().any(Option::is_some).then_some(arguments)
}

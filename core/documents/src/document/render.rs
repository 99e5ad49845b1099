//! Converts registers to the JSON that readers see.

use seedbed_contract::Json;

use super::super::collection::ID_FIELD;
use super::super::pointer::{MARK, is_within};
use super::super::text::{compare, members, push_string};
use super::super::{DocumentId, Pointer};
use super::register::{Content, Register};
use super::{counter, fixed};

/// The whole document, with its `_id`.
pub(super) fn body(registers: &[Register<'_>], id: DocumentId) -> Json {
    let member = |register: &Register<'_>| 4 + register.path.len() + register.content.text().len();
    let mut out = String::with_capacity(64 + registers.iter().map(member).sum::<usize>());
    // A name is a register like any other field.
    let id = (!id.is_of_name()).then_some(id);
    push_object(&mut out, registers.get(1..).unwrap_or_default(), 0, id);
    Json::canonical(out)
}

/// The canonical text of the value at a path, if there is any.
pub(super) fn value(registers: &[Register<'_>], path: &str) -> Option<String> {
    let mut out = String::new();
    if push_value(&mut out, &registers[within(registers, path)], path.len()) {
        return Some(out);
    }
    value_in_atomic(registers, path).map(str::to_owned)
}

/// The value at a path that leads into an atomic object, whose members have no registers.
fn value_in_atomic<'r>(registers: &'r [Register<'_>], path: &str) -> Option<&'r str> {
    path.match_indices(MARK).skip(1).find_map(|(length, _)| {
        let mut later = registers[within(registers, &path[..length])].iter().filter(|it| !it.is_total());
        let own = later.next()?;
        let Content::Leaf(text) = &own.content else { return None };
        if own.path.len() != length || later.any(Register::is_visible) {
            return None;
        }
        path[length + 1..].split(MARK).try_fold(&**text, |outer, wanted| {
            if !outer.starts_with('{') {
                return None;
            }
            members(outer).find(|(name, _)| name == wanted).map(|(_, inner)| inner)
        })
    })
}

/// The range of the registers at a path and below it.
pub(super) fn within(registers: &[Register<'_>], path: &str) -> std::ops::Range<usize> {
    let start = registers.partition_point(|register| *register.path < *path);
    let count = registers[start..].partition_point(|register| is_within(&register.path, path));
    start..start + count
}

/// The range of the registers at a path itself.
pub(super) fn at(registers: &[Register<'_>], path: &str) -> std::ops::Range<usize> {
    let start = registers.partition_point(|register| *register.path < *path);
    start..start + registers[start..].partition_point(|register| register.path == path)
}

/// The concurrent values of each field that has several. The first one is also in the document's body.
pub(super) fn siblings(registers: &[Register<'_>]) -> Vec<(Pointer, Vec<Json>)> {
    let mut fields: Vec<(Pointer, Vec<Json>)> = Vec::new();
    for register in registers {
        let Content::Sibling(text) = &register.content else { continue };
        let value = Json::canonical(text.clone().into_owned());
        match fields.last_mut() {
            Some((path, values)) if path.path() == register.path => values.insert(0, value),
            _ => fields.push((Pointer::from_path(&register.path), vec![value])),
        }
    }
    fields.retain(|(_, values)| values.len() > 1);
    fields
}

/// Appends the value of the registers at a path of `length` bytes and below it. Returns whether there is any.
fn push_value(out: &mut String, registers: &[Register<'_>], length: usize) -> bool {
    let own = registers.iter().take_while(|register| register.path.len() == length).count();
    let (own, below) = registers.split_at(own);
    // Registers below that are not covered were written after the value above them, so this is an object
    // again.
    if below.iter().any(Register::is_visible) {
        push_object(out, below, length, None);
        return true;
    }
    match own.last().map(|register| &register.content) {
        None | Some(Content::Removed | Content::Total(_)) => return false,
        Some(Content::Object) => out.push_str("{}"),
        Some(Content::Leaf(text) | Content::Sibling(text)) => out.push_str(text),
        Some(Content::Contribution(_) | Content::Offset { .. }) => {
            out.push_str(&fixed::write(counter::value(own)))
        }
        Some(Content::Set | Content::Element(_)) => push_set(out, own),
    }
    true
}

/// Appends the object that has these registers as members.
fn push_object(out: &mut String, mut registers: &[Register<'_>], length: usize, mut id: Option<DocumentId>) {
    out.push('{');
    let first = out.len();
    let has_id = id.is_some();
    while let Some(register) = registers.first() {
        let name = register.path.get(length + 1..).unwrap_or_default();
        let name = name.split_once(MARK).map_or(name, |(name, _)| name);
        if has_id && name == ID_FIELD {
            // A faulty replica wrote it: the id is the document's own.
            registers = &registers[1..];
            continue;
        }
        if name >= ID_FIELD {
            push_id(out, first, id.take());
        }
        let start = out.len();
        if start > first {
            out.push(',');
        }
        push_string(out, name);
        out.push(':');
        let end = length + 1 + name.len();
        let path = register.path.get(..end).unwrap_or_default();
        let count = registers.iter().take_while(|other| is_within(&other.path, path)).count().max(1);
        let (member, rest) = registers.split_at(count);
        if !push_value(out, member, end) {
            out.truncate(start);
        }
        registers = rest;
    }
    push_id(out, first, id);
    out.push('}');
}

fn push_id(out: &mut String, first: usize, id: Option<DocumentId>) {
    let Some(id) = id else { return };
    if out.len() > first {
        out.push(',');
    }
    push_string(out, ID_FIELD);
    out.push_str(":\"");
    id.write(out);
    out.push('"');
}

fn push_set(out: &mut String, own: &[Register<'_>]) {
    let mut elements: Vec<&str> = own
        .iter()
        .filter_map(|register| match &register.content {
            Content::Element(text) => Some(&**text),
            _ => None,
        })
        .collect();
    elements.sort_unstable_by(|one, other| compare(one, other).then_with(|| one.cmp(other)));
    elements.dedup();
    out.push('[');
    for (nth, element) in elements.iter().enumerate() {
        if nth > 0 {
            out.push(',');
        }
        out.push_str(element);
    }
    out.push(']');
}

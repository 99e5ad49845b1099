//! Corrects a patch that was applied to a stale state. `replica/quorum/repair.rs` says when.
//!
//! To apply the patch again would count each `$add` twice. So this compares what the merged state shows with what the patch
//! should have given, and expresses the difference as another patch.

use seedbed_contract::Json;
use seedbed_contract::ordered::OrderedSet;

use super::register::{Content, Register, merge};
use super::{DocumentState, Parts, counter, fixed, render};
use crate::Stamp;
use crate::pointer::MARK;
use crate::text::{elements, members, push_string};
use crate::vector::ExactVector;

/// A patch that makes up for a stale one.
pub(crate) struct Correction {
    pub(crate) patch: Json,
    /// The latest write that has reset a counter which the patch changes.
    pub(crate) latest_reset: Stamp,
}

struct Comparison<'a> {
    shown: Parts<'a>,
    wanted: Parts<'a>,
    current: Parts<'a>,
    latest_reset: Stamp,
}

impl DocumentState {
    /// Another replica's state, as it would be without a patch and the later writes of its writer. The patch has changed
    /// `before` to `after`. If updates win, the result is alive.
    pub(crate) fn without_patch(&self, stamp: Stamp, before: &Self, after: &Self) -> Self {
        let mut parts = Parts { deleted: ExactVector::default(), ..self.parts() };
        let (mut before, after) = (before.parts(), after.parts());
        before.begin_totals(parts.created);
        if parts.epoch == before.epoch && parts.seen.covers(stamp) {
            parts
                .registers
                .retain(|register| register.stamp.writer != stamp.writer || register.stamp < stamp);
            let was_replaced = |register: &Register<'_>| {
                let place = after.registers.binary_search_by(|other| other.place(register));
                register.is_value() || !place.is_ok_and(|place| after.registers[place] == *register)
            };
            let replaced = before.registers.into_iter().filter(was_replaced).collect();
            let nothing = ExactVector::default();
            parts.registers = merge((parts.registers, &nothing), (replaced, &nothing));
            let others = parts.seen.iter().filter(|write| write.writer != stamp.writer);
            parts.seen = others.chain(before.seen.iter()).collect();
        }
        parts.state()
    }

    /// The patch that changes `shown` to `wanted`; none if they look alike. It is meant for this state, and spares the fields that
    /// were overwritten since `shown`.
    pub(crate) fn correction(&self, shown: &Self, wanted: &Self) -> Option<Correction> {
        let [shown, wanted, current] = [shown, wanted, self].map(Self::parts);
        let mut comparison = Comparison { shown, wanted, current, latest_reset: Stamp::ZERO };
        let patch = comparison.patch_of("")?;
        let patch = Json::parse(&patch).expect("the patch consists of the values of a document");
        Some(Correction { patch, latest_reset: comparison.latest_reset })
    }
}

impl Comparison<'_> {
    fn patch_of(&mut self, path: &str) -> Option<String> {
        let [shown, wanted] = [&self.shown, &self.wanted].map(|parts| render::value(&parts.registers, path));
        let [old, new] =
            [&self.shown, &self.wanted].map(|parts| &parts.registers[render::within(&parts.registers, path)]);
        if is_object(old, path) && is_object(new, path) {
            return self.patch_of_members(path, [&shown?, &wanted?]);
        }
        let siblings =
            |own: &[Register<'_>]| own.iter().filter(|it| matches!(it.content, Content::Sibling(_))).count();
        if shown == wanted && siblings(old) == siblings(new) {
            return None;
        }
        let cover = self.shown.written_last(path);
        if self.current.written_last(path) != cover {
            // An empty patch still tells the caller that the members lack something.
            return Some(String::new());
        }
        let Some(wanted) = wanted else { return Some("null".into()) };
        // Only removed fields and totals can follow.
        let [old, new] = [old, new].map(|registers| &registers[render::at(registers, path)]);
        let content = new.last().filter(|_| !wanted.starts_with('{')).map(|last| &last.content);
        Some(match (content, shown) {
            // A number is written again. As differences, the corrections of several coordinators would add up.
            (Some(Content::Contribution(_)), shown) => {
                let is_counter = matches!(
                    old.last().map(|last| &last.content),
                    Some(Content::Contribution(_) | Content::Offset { .. })
                );
                let plain = shown.and_then(|shown| fixed::read(&shown)).unwrap_or(0);
                let difference =
                    counter::value(new) - if is_counter { counter::value(old) } else { plain.into() };
                self.latest_reset = self.latest_reset.max(cover);
                format!(r#"{{"$add":{}}}"#, fixed::write(difference))
            }
            (Some(Content::Set | Content::Element(_)), Some(shown)) if shown.starts_with('[') => {
                let only_in = |one: &str, other: &str| {
                    let other: OrderedSet<&str> = elements(other).collect();
                    elements(one).filter(|element| !other.contains(element)).collect::<Vec<_>>().join(",")
                };
                format!(
                    r#"{{"$add":[{}],"$remove":[{}]}}"#,
                    only_in(&wanted, &shown),
                    only_in(&shown, &wanted)
                )
            }
            _ => wanted,
        })
    }

    fn patch_of_members(&mut self, path: &str, objects: [&str; 2]) -> Option<String> {
        let names: OrderedSet<_> = objects.into_iter().flat_map(members).map(|(name, _)| name).collect();
        let mut differs = false;
        let mut patches = Vec::new();
        for name in names {
            let Some(patch) = self.patch_of(&format!("{path}{MARK}{name}")) else { continue };
            differs = true;
            if !patch.is_empty() {
                let mut key = String::new();
                push_string(&mut key, &name);
                patches.push(format!("{key}:{patch}"));
            }
        }
        // An empty object would replace a scalar that has been written there meanwhile.
        let is_empty = patches.is_empty() && !path.is_empty();
        differs.then(|| if is_empty { String::new() } else { format!("{{{}}}", patches.join(",")) })
    }
}

/// Whether the registers at a path and below it show an object whose members have registers.
fn is_object(registers: &[Register<'_>], path: &str) -> bool {
    let last = registers.iter().rfind(|register| register.is_visible());
    last.is_some_and(|last| last.path != path || last.content == Content::Object)
}

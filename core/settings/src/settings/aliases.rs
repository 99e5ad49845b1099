//! Older names of keys, for code that changes a document before its settings are read.

use std::collections::BTreeSet;

use super::node::Table;
use super::shape::{Fields, Shape};

/// The older names of keys, each with the present name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Aliases(BTreeSet<(String, String)>);

impl Aliases {
    /// Collects the older names of all keys in these shapes.
    #[must_use]
    pub fn of(shapes: impl IntoIterator<Item = Shape>) -> Self {
        let mut found = Self::default();
        shapes.into_iter().for_each(|shape| found.add(&shape));
        found
    }

    /// Returns the name under which `table` has the key `name`. This may be an older or newer name. If the
    /// table does not have the key, returns `name`.
    #[must_use]
    pub fn written<'a>(&self, table: &'a Table, name: &'a str) -> &'a str {
        let is_same = |key: &str| {
            let is_pair =
                |(old, new): &(String, String)| (old == key && new == name) || (old == name && new == key);
            self.0.iter().any(is_pair)
        };
        let mut others = table.entries().iter().map(|entry| entry.key.as_str()).filter(|key| is_same(key));
        match table.find(name) {
            Some(_) => name,
            None => others.next().unwrap_or(name),
        }
    }

    fn add(&mut self, shape: &Shape) {
        match shape {
            Shape::List { of, .. } | Shape::Map(of) => self.add(of),
            Shape::Either(shapes) => shapes.iter().for_each(|shape| self.add(shape)),
            Shape::Table(fields) => self.add_keys(fields),
            _ => {}
        }
    }

    fn add_keys(&mut self, fields: &Fields) {
        let plain = fields.plain.iter().map(|field| (&field.name, &field.aliases));
        let tags = fields.tagged.iter().map(|tagged| (&tagged.tag, &tagged.aliases));
        for (name, aliases) in plain.chain(tags) {
            self.0.extend(aliases.iter().map(|old| (old.clone(), name.clone())));
        }
        fields.plain.iter().for_each(|field| self.add(&field.shape));
        let variants = fields.tagged.iter().flat_map(|tagged| &tagged.variants);
        variants.for_each(|variant| self.add_keys(&variant.fields));
    }
}

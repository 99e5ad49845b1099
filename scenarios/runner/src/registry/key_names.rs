//! The names that reading any scenario needs of the keys of all protocols. To collect them takes longer than a small run.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::{Aliases, Fields, Setting, Shape};

use super::Registry;
use crate::scenario::ScenarioFile;

pub(crate) struct KeyNames {
    /// The older names of all keys that a scenario may have.
    pub(crate) older: Aliases,
    /// The parameters whose value can be a table.
    pub(super) of_tables: OrderedSet<String>,
}

impl Registry {
    /// Reuses what `twin` knows of the keys of its protocols, which must be the same ones. This is for a program that makes a
    /// registry for each of many short experiments.
    ///
    /// # Panics
    /// If `twin` has protocols of other names.
    #[must_use]
    pub fn with_keys_of(self, twin: &Self) -> Self {
        assert!(self.names().eq(twin.names()), "both registries must have the same protocols");
        Self { key_names: twin.key_names().into(), ..self }
    }

    pub(crate) fn key_names(&self) -> Arc<KeyNames> {
        // A guest can be loaded again with other keys.
        let has_guests = !self.guests().is_empty();
        let collect = || Arc::new(KeyNames::of(self));
        if has_guests { collect() } else { Arc::clone(self.key_names.get_or_init(collect)) }
    }
}

impl KeyNames {
    fn of(registry: &Registry) -> Self {
        let mut shapes = vec![ScenarioFile::shape()];
        let mut of_tables = OrderedSet::new();
        for (_, entry) in registry.entries() {
            let params = entry.params();
            if let Shape::Table(fields) = &params {
                add_tables(&mut of_tables, fields);
            }
            shapes.extend([params, entry.load()]);
        }
        Self { older: Aliases::of(shapes), of_tables }
    }
}

fn add_tables(names: &mut OrderedSet<String>, fields: &Fields) {
    for field in fields.plain.iter().filter(|field| can_be_table(&field.shape)) {
        names.extend(field.aliases.iter().chain([&field.name]).cloned());
    }
    for variant in fields.tagged.iter().flat_map(|tagged| &tagged.variants) {
        add_tables(names, &variant.fields);
    }
}

fn can_be_table(shape: &Shape) -> bool {
    match shape {
        Shape::Either(shapes) => shapes.iter().any(can_be_table),
        other => matches!(other, Shape::Table(_) | Shape::Map(_) | Shape::Any),
    }
}

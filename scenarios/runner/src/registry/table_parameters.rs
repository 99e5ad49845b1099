//! The parameters of all protocols whose value can be a table. Reading any scenario needs their names, and to collect them takes longer
//! than a small run.

use std::sync::Arc;

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::{Fields, Shape};

use super::Registry;

impl Registry {
    /// Reuses what `twin` knows of the keys of its protocols, which must be the same ones. This is for a program that makes a
    /// registry for each of many short experiments.
    ///
    /// # Panics
    /// If `twin` has protocols of other names.
    #[must_use]
    pub fn with_keys_of(self, twin: &Self) -> Self {
        assert!(self.names().eq(twin.names()), "both registries must have the same protocols");
        Self { table_parameters: twin.table_parameters().into(), ..self }
    }

    pub(super) fn table_parameters(&self) -> Arc<OrderedSet<String>> {
        let collect = || {
            let mut names = OrderedSet::new();
            for (_, entry) in self.entries() {
                if let Shape::Table(fields) = entry.params() {
                    add_tables(&mut names, &fields);
                }
            }
            Arc::new(names)
        };
        // A guest can be loaded again with other keys.
        let has_guests = !self.guests().is_empty();
        if has_guests { collect() } else { Arc::clone(self.table_parameters.get_or_init(collect)) }
    }
}

fn add_tables(names: &mut OrderedSet<String>, fields: &Fields) {
    for field in fields.plain.iter().filter(|field| can_be_table(&field.shape)) {
        names.insert(field.name.clone());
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

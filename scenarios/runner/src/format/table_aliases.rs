//! A protocol's table in `[params]` may be written under the protocol's alias. A document keeps it under the stored name.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Node, Problem, Table, Value};

const PARAMS: &str = "params";
/// The top-level keys whose elements have parameters of their own.
const OWNERS: [&str; 2] = ["class", "service"];

/// The stored names of protocols, by the aliases that name their tables in one document.
#[derive(Clone, Debug, Default)]
pub(crate) struct TableAliases(pub(crate) OrderedMap<&'static str, &'static str>);

impl TableAliases {
    /// Puts the stored name into the parts of a dotted key. `is_table` says whether the key's value is a table: any other
    /// value under an alias is an ordinary parameter of that name.
    pub(super) fn resolve<T>(&self, parts: &mut [(&str, T)], is_table: bool) {
        let at = match parts {
            [(PARAMS, _), _, ..] => 1,
            [(owner, _), _, (PARAMS, _), _, ..] if OWNERS.contains(owner) => 3,
            _ => return,
        };
        if let Some(stored) = self.0.get(parts[at].0)
            && (is_table || at + 1 < parts.len())
        {
            parts[at].0 = stored;
        }
    }

    /// A dotted key with the stored name in place of an alias.
    pub(crate) fn stored_key(&self, key: &str, is_table: bool) -> String {
        let mut parts: Vec<(&str, ())> = key.split('.').map(|part| (part, ())).collect();
        self.resolve(&mut parts, is_table);
        parts.iter().map(|(part, ())| *part).collect::<Vec<_>>().join(".")
    }

    /// Gives all tables of protocols in a document their stored names.
    pub(super) fn rename(&self, root: &mut Node) -> Result<(), Problem> {
        self.rename_params_of(root)?;
        let Value::Table(root) = &mut root.value else { return Ok(()) };
        for owners in OWNERS {
            match root.find_mut(owners).map(|node| &mut node.value) {
                Some(Value::List(list)) => {
                    list.iter_mut().try_for_each(|owner| self.rename_params_of(owner))?
                }
                Some(Value::Table(table)) => {
                    let mut entries = table.entries().to_vec();
                    entries.iter_mut().try_for_each(|owner| self.rename_params_of(&mut owner.node))?;
                    *table = Table::from_entries(entries);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rename_params_of(&self, owner: &mut Node) -> Result<(), Problem> {
        let Value::Table(owner) = &mut owner.value else { return Ok(()) };
        let Some(Node { value: Value::Table(params), .. }) = owner.find_mut(PARAMS) else { return Ok(()) };
        for (&alias, &stored) in &self.0 {
            let found = params.entries().iter().position(|it| it.key == alias && it.node.table().is_some());
            let Some(at) = found else { continue };
            let mut entries = params.entries().to_vec();
            if params.find(stored).is_some() {
                let message = format!("`params.{alias}` and `params.{stored}` name the same protocol");
                return Err(Problem::new(entries[at].span, message).help("merge the two tables"));
            }
            entries[at].key = stored.into();
            *params = Table::from_entries(entries);
        }
        Ok(())
    }
}

//! Second names of protocols. Users may write either name; data, recordings and frames hold only the *stored name*, under
//! which the protocol is registered.

use seedbed_contract::settings::{Node, Value};

use super::Registry;
use super::guests::GuestName;
use crate::format::{Document, Report, TableAliases};

impl Registry {
    /// Gives the protocol `name` a second name, in place of an earlier one. A protocol that is itself registered as `alias`,
    /// before or after this call, keeps that name.
    #[must_use]
    pub fn with_alias(mut self, name: &'static str, alias: &'static str) -> Self {
        self.aliases.retain(|_, known| *known != alias);
        self.aliases.insert(name, alias);
        self
    }

    /// The alias of the protocol with this stored name.
    #[must_use]
    pub fn alias(&self, name: &str) -> Option<&'static str> {
        self.aliases.get(name).copied().filter(|alias| !self.entries.contains_key(alias))
    }

    /// All that users may call a protocol: the stored names, and then the aliases.
    pub fn names_and_aliases(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.names().chain(self.names().filter_map(|name| self.alias(name)))
    }

    /// The stored name for an alias. Any other name is returned as it is.
    #[must_use]
    pub fn stored_name<'a>(&self, name: &'a str) -> &'a str {
        self.aliases.keys().copied().find(|stored| self.alias(stored) == Some(name)).unwrap_or(name)
    }

    /// The stored name for an alias, and the alias for a stored name.
    #[must_use]
    pub fn other_name<'a>(&self, name: &'a str) -> Option<&'a str> {
        let stored = self.stored_name(name);
        if stored == name { self.alias(name) } else { Some(stored) }
    }

    /// Lets a document, and the keys that are set in it later, name the table of a protocol in `[params]` by its alias. `sets`
    /// are the arguments of `--set`, which may choose another protocol.
    ///
    /// # Errors
    /// If the document has a table under both names.
    pub fn accept_aliases(&self, document: Document, sets: &[(String, String)]) -> Result<Document, Report> {
        let mut assigned = document.clone();
        for (key, value) in sets {
            // The caller reports a wrong argument when it applies it.
            let _ = assigned.set(key, value);
        }
        // The parameters of a guest are unknown until it is loaded, and one of them may be called like an alias.
        if self.names_unloaded_guest(assigned.root()) {
            return Ok(document);
        }
        let parameters = self.table_parameters();
        let is_taken = |alias: &str| self.is_table_name(alias) || parameters.contains(alias);
        let free = self.aliases.iter().filter(|(_, alias)| !is_taken(alias));
        document.with_table_aliases(TableAliases(free.map(|(&stored, &alias)| (alias, stored)).collect()))
    }

    fn names_unloaded_guest(&self, node: &Node) -> bool {
        match &node.value {
            Value::Text(name) => GuestName::parse(name).is_some() && self.find(name).is_none(),
            Value::List(nodes) => nodes.iter().any(|node| self.names_unloaded_guest(node)),
            Value::Table(table) => table.entries().iter().any(|entry| self.names_unloaded_guest(&entry.node)),
            _ => false,
        }
    }
}

//! The protocols that scenarios can name.

mod aliases;
mod class_params;
pub mod entry;
pub mod guests;
mod hardware;
pub(crate) mod mixed;
pub mod policies;
pub mod programs;
pub mod refuse;
pub mod registration;
pub(crate) mod scenario_files;
pub mod servers;
pub mod streams;
pub(crate) mod summaries;
mod table_parameters;
mod with_policies;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use seedbed_contract::Subject;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::{Node, Problem, Shape, Spanned, Table, Value};
use seedbed_sim::distribution::Files;

use self::entry::Entry;
use self::guests::{GuestName, Loader, NEEDS_WHEEL, load_problem, table_name};
use self::registration::Registration;
use self::scenario_files::Beside;
use crate::common::description::{Description, OfType};
use crate::execution::driver::Driver;
use crate::library::Library;

/// The protocols that scenarios can name. One registration makes a protocol known to every driver.
#[derive(Default)]
pub struct Registry {
    entries: OrderedMap<&'static str, Box<dyn Entry>>,
    /// The aliases of protocols, by their stored names.
    aliases: OrderedMap<&'static str, &'static str>,
    /// Those of `entries`, once a scenario has needed them.
    table_parameters: OnceLock<Arc<OrderedSet<String>>>,
    library: Library,
    policies: policies::Known,
    loader: Option<Arc<dyn Loader>>,
    /// The guests that files have named so far. They stay in memory for as long as the program runs.
    guests: Mutex<OrderedMap<&'static str, &'static dyn Entry>>,
    /// The same for guests that run together.
    mixes: Mutex<OrderedMap<mixed::Mix, &'static dyn Entry>>,
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.entries.keys()).finish()
    }
}

impl Registry {
    /// Knows one more, for the simulator. A name given before means this one from now on.
    #[must_use]
    pub fn with<P: Subject>(self, name: &'static str) -> Self {
        self.with_described::<P>(name, Arc::new(OfType), None)
    }

    /// Knows one more, for both engines.
    #[must_use]
    pub fn with_driver<P: Subject>(self, name: &'static str, driver: Arc<dyn Driver<P>>) -> Self {
        self.with_described(name, Arc::new(OfType), Some(driver))
    }

    /// Knows one more, whose type stands for several protocols. With a driver, it runs on both engines.
    #[must_use]
    pub fn with_described<P: Subject>(
        mut self,
        name: &'static str,
        description: Arc<dyn Description<P>>,
        driver: Option<Arc<dyn Driver<P>>>,
    ) -> Self {
        self.entries.insert(name, Box::new(Registration { driver, description }));
        self.table_parameters.take();
        self
    }

    /// Sets the scenarios and clusters that commands know by name.
    #[must_use]
    pub fn with_library(self, library: Library) -> Self {
        Self { library, ..self }
    }

    /// Lets files name the code of [guests].
    #[must_use]
    pub fn with_loader(self, loader: Arc<dyn Loader>) -> Self {
        Self { loader: Some(loader), ..self }
    }

    /// What loads guests, if the program can.
    #[must_use]
    pub const fn loader(&self) -> Option<&Arc<dyn Loader>> {
        self.loader.as_ref()
    }

    /// Loads a guest whose file is in `folder`, or has an absolute path. From now on, `name` means it.
    ///
    /// # Errors
    /// What is wrong with its code, at the place of the name.
    pub fn load_guest(
        &self,
        name: &Spanned<String>,
        guest: GuestName<'_>,
        folder: &Path,
    ) -> Result<(), Problem> {
        self.load_guest_from(name, guest, folder, &Beside::new(folder, false))
    }

    pub(crate) fn load_guest_from(
        &self,
        name: &Spanned<String>,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<(), Problem> {
        let loader = self.loader_for(name)?;
        let key: &'static str = name.value.clone().leak();
        let mut loaded = loader.load(key, guest, folder, files).map_err(|text| load_problem(name, &text))?;
        let entry = loaded.entries.remove(key).expect("a loader registers the guest under its name");
        self.guests().insert(key, Box::leak(entry));
        Ok(())
    }

    fn loader_for(&self, guest: &Spanned<String>) -> Result<&Arc<dyn Loader>, Problem> {
        self.loader().ok_or_else(|| {
            Problem::new(guest.span, "this program has no Python interpreter").help(NEEDS_WHEEL)
        })
    }

    fn guests(&self) -> MutexGuard<'_, OrderedMap<&'static str, &'static dyn Entry>> {
        self.guests.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The scenarios and clusters that commands know by name.
    #[must_use]
    pub const fn library(&self) -> &Library {
        &self.library
    }

    /// All stored names, in alphabetical order. Those of loaded guests come last.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + Clone {
        let guests: Vec<&'static str> = self.guests().keys().copied().collect();
        self.entries.keys().copied().chain(guests)
    }

    /// All protocols with their names.
    pub fn entries(&self) -> impl Iterator<Item = (&'static str, &dyn Entry)> {
        self.names().filter_map(|name| Some((name, self.find(name)?)))
    }

    /// The protocol with this name or alias.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&dyn Entry> {
        let name = self.stored_name(name);
        self.entries.get(name).map(|entry| &**entry).or_else(|| self.guests().get(name).copied())
    }

    /// Whether a key of `[params]` is the name of some protocol's own table.
    pub(crate) fn is_table_name(&self, key: &str) -> bool {
        self.names().any(|name| table_name(name) == key)
    }

    /// The same for a scenario of this protocol. `servers` has a parameter `files`, and a user's protocol may have had one named
    /// `servers` before that name was taken. Such a parameter keeps its meaning.
    pub(crate) fn is_table_name_for(&self, protocol: &str, key: &str) -> bool {
        let is_parameter = || match self.find(protocol).map(Entry::params) {
            Some(Shape::Table(fields)) => fields.plain.iter().any(|field| field.name == key),
            _ => false,
        };
        self.is_table_name(key) && !([protocol, key].contains(&servers::PROTOCOL) && is_parameter())
    }

    /// The part of `[params]` that is for this protocol: its own table, laid over what is for all.
    #[must_use]
    pub fn params(&self, name: &str, params: Option<&Node>) -> Node {
        let Some(Node { span, value: Value::Table(table) }) = params else {
            return params.cloned().unwrap_or_else(|| Node::unwritten(Value::Table(Table::default())));
        };
        let own = table.find(table_name(self.stored_name(name))).and_then(Node::table);
        // A key of a protocol's name that holds no table is wrong, and is found to be so when it is read.
        let all = table.entries().iter();
        let shared =
            all.filter(|entry| entry.node.table().is_none() || !self.is_table_name_for(name, &entry.key));
        let mut merged = Table::default();
        for entry in shared.chain(own.into_iter().flat_map(Table::entries)) {
            merged.remove(&entry.key);
            merged.insert(&entry.key, entry.span, entry.node.clone());
        }
        Node { span: *span, value: Value::Table(merged) }
    }
}

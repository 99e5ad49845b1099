//! Scenarios whose classes of nodes run different guests. These guests are loaded as one protocol, so that they know each other's
//! messages, and one probe sees all nodes.

use std::path::Path;
use std::sync::{MutexGuard, PoisonError};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Problem, Spanned};
use seedbed_sim::distribution::Files;

use super::Registry;
use super::entry::Entry;
use super::guests::{GuestName, load_problem};
use crate::scenario::Scenario;

/// The names of the guests that run together.
#[derive(Clone, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) struct Mix {
    main: String,
    of_classes: Vec<String>,
}

impl Mix {
    /// `None` if all nodes run the scenario's `protocol`.
    pub(crate) fn of(scenario: &Scenario) -> Option<Self> {
        let of_classes: Vec<String> = of_classes(scenario).map(|name| name.value.clone()).collect();
        (!of_classes.is_empty()).then(|| Self { main: scenario.protocol.value.clone(), of_classes })
    }
}

impl Registry {
    /// The protocol of a scenario, together with those of its classes.
    pub(crate) fn entry_of(&self, scenario: &Scenario) -> Option<&dyn Entry> {
        match Mix::of(scenario) {
            None => self.find(&scenario.protocol),
            Some(mix) => self.mixes().get(&mix).copied(),
        }
    }

    /// Loads the guests of a scenario's classes. Its `protocol` must have been loaded.
    pub(crate) fn load_mix(
        &self,
        scenario: &Scenario,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<(), Problem> {
        let (Some(mix), Some(first)) = (Mix::of(scenario), of_classes(scenario).next()) else {
            return Ok(());
        };
        let (Some(main), Some(loader)) = (GuestName::parse(&scenario.protocol), &self.loader) else {
            let message =
                "a class can have its own `protocol` only if that of the scenario is a Python class";
            return Err(Problem::new(first.span, message).help("give the class other `params`"));
        };
        let mut others = Vec::new();
        for name in of_classes(scenario) {
            others.push(GuestName::parse(name).ok_or_else(|| {
                Problem::new(name.span, format!("`{}` is not a Python class", name.value))
                    .expected("a file with a class, such as `nodes.py:Client`")
            })?);
        }
        let key: &'static str = mix.main.clone().leak();
        let mut loaded =
            loader.load_mix(key, main, &others, folder, files).map_err(|text| load_problem(first, &text))?;
        let entry = loaded.entries.remove(key).expect("a loader registers the guest under its name");
        self.mixes().insert(mix, Box::leak(entry));
        Ok(())
    }

    fn mixes(&self) -> MutexGuard<'_, OrderedMap<Mix, &'static dyn Entry>> {
        self.mixes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn of_classes(scenario: &Scenario) -> impl Iterator<Item = &Spanned<String>> {
    scenario.class.iter().filter_map(|class| class.protocol.as_ref())
}

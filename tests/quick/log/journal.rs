//! A state machine that keeps all entries, so that a lost, repeated or moved one shows in its state.

use std::sync::Arc;

use seedbed_contract::{Machine, Moment, Never, Page};
use seedbed_core_log::{MachineSubject, Parameters};
use serde::Serialize;

/// Few, so that a checkpoint has several pages.
const ENTRIES_PER_PAGE: usize = 8;

/// Appends and queries both answer with the number of entries.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Journal {
    pub(crate) entries: Vec<u64>,
}

impl Machine for Journal {
    const VERSION: u16 = 1;
    type Rules = ();
    type Entry = u64;
    type Answer = usize;
    type Query = ();
    type Output = Never;

    fn new(_: &Arc<()>) -> Self {
        Self::default()
    }

    fn apply(&mut self, _: Moment, entry: &u64, _: &mut Vec<Never>) -> usize {
        self.entries.push(*entry);
        self.entries.len()
    }

    fn query(&self, (): &(), _: bool) -> Option<usize> {
        Some(self.entries.len())
    }

    fn page(&mut self, place: &[u8]) -> Page {
        let start: usize = if place.is_empty() { 0 } else { postcard::from_bytes(place).unwrap() };
        let end = self.entries.len().min(start + ENTRIES_PER_PAGE);
        Page {
            bytes: postcard::to_vec(&self.entries[start..end]).unwrap().into(),
            next: (end < self.entries.len()).then(|| postcard::to_vec(&end).unwrap().into()),
        }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        let Ok(entries) = postcard::from_bytes::<Vec<u64>>(page) else { return false };
        self.entries.extend(entries);
        true
    }
}

impl MachineSubject for Journal {
    type Settings = Parameters;
    type Load = ();
    const ABOUT: &'static str = "a list of numbers";

    fn rules(settings: &Parameters) -> (&Parameters, ()) {
        (settings, ())
    }
}

//! A state machine with long entries, answers and pages.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{Machine, Moment, Never, Page};
use seedbed_core_log::{MachineSubject, Parameters};
use serde::Serialize;

/// Values by their keys. A change answers with no bytes, and each value has a page of its own.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Shelf {
    pub(crate) values: BTreeMap<u32, Bytes>,
}

impl Machine for Shelf {
    const VERSION: u16 = 1;
    const CHANGE_MAX: usize = 2 << 20;
    type Rules = ();
    type Entry = (u32, Bytes);
    type Answer = Bytes;
    type Query = u32;
    type Output = Never;

    fn new(_: &Arc<()>) -> Self {
        Self::default()
    }

    fn apply(&mut self, _: Moment, (key, value): &(u32, Bytes), _: &mut Vec<Never>) -> Bytes {
        self.values.insert(*key, value.clone());
        Bytes::new()
    }

    fn query(&self, key: &u32, _: bool) -> Option<Bytes> {
        Some(self.values.get(key).cloned().unwrap_or_default())
    }

    fn page(&mut self, place: &[u8]) -> Page {
        let first: u32 = if place.is_empty() { 0 } else { postcard::from_bytes(place).unwrap() };
        let mut rest = self.values.range(first..);
        Page {
            bytes: postcard::to_vec(&rest.next()).unwrap().into(),
            next: rest.next().map(|(key, _)| postcard::to_vec(key).unwrap().into()),
        }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        let Ok(value) = postcard::from_bytes::<Option<(u32, Bytes)>>(page) else { return false };
        self.values.extend(value);
        true
    }
}

impl MachineSubject for Shelf {
    type Settings = Parameters;
    type Load = ();
    const ABOUT: &'static str = "long values by their keys";

    fn rules(settings: &Parameters) -> (&Parameters, ()) {
        (settings, ())
    }
}

//! The replicated directory of users' functions, with their modules.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{BlobId, Duration, Machine, Moment, Never, Page};
use seedbed_core_tasks::call::{Limits, MODULE_BYTES_MAX};
use serde::{Deserialize, Serialize};

use super::{BYTES_MAX, CallError, TIME_MAX};

pub(super) const FUNCTIONS_MAX: usize = 256;
pub(super) const MODULES_MAX: usize = 128 << 20;
const PAGE: usize = 60 << 10;

/// How a function runs.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Function {
    /// The hash of its WebAssembly module; none if it is a part of the program.
    pub module: Option<BlobId>,
    /// What a call of the module may take.
    pub limits: Limits,
    /// Whether a call may run again if its node is lost.
    pub repeatable: bool,
}

impl Default for Function {
    fn default() -> Self {
        let limits = Limits {
            time: Duration::from_secs(10),
            output: seedbed_contract::settings::Bytes(BYTES_MAX as u64),
            ..Limits::default()
        };
        Self { module: None, limits, repeatable: false }
    }
}

/// The state machine. It keeps each module in pieces of a page.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Directory(OrderedMap<String, (Function, Vec<Bytes>)>);

/// A change.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// Adds or replaces a function with its module.
    Add(String, Function, Bytes),
    /// Removes it.
    Remove(String),
}

/// A question.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// A function.
    Find(String),
    /// A function with its module.
    Module(String),
    /// All functions.
    List,
}

/// The result of a change or a question.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The change is made.
    Done,
    /// A function, with the pieces of its module if they were asked for.
    Found(Function, Vec<Bytes>),
    /// All functions.
    Listed(Vec<(String, Function)>),
    /// Why not.
    Refused(CallError),
}

impl Machine for Directory {
    const VERSION: u16 = 1;
    type Rules = ();
    type Entry = Entry;
    type Answer = Answer;
    type Query = Query;
    type Output = Never;
    const CHANGE_MAX: usize = MODULE_BYTES_MAX + 1024;

    fn new(_: &Arc<()>) -> Self {
        Self::default()
    }

    fn refuse(&self, entry: &Entry) -> Option<Answer> {
        let Entry::Add(name, Function { limits, .. }, module) = entry else { return None };
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
        let others = || self.0.iter().filter(|(other, _)| *other != name);
        let error =
            if name.len() > 64 || !name.starts_with(char::is_alphanumeric) || !name.chars().all(is_plain) {
                CallError::Name
            } else if limits.time > TIME_MAX
                || limits.time.is_zero()
                || !(1..=1 << 30).contains(&limits.memory.0)
                || limits.fuel == 0
            {
                CallError::Limits
            } else {
                let bytes: usize = others().flat_map(|(_, (_, pieces))| pieces).map(Bytes::len).sum();
                (others().count() >= FUNCTIONS_MAX || bytes + module.len() > MODULES_MAX)
                    .then_some(CallError::Full)?
            };
        Some(Answer::Refused(error))
    }

    fn apply(&mut self, _: Moment, entry: &Entry, _: &mut Vec<Never>) -> Answer {
        match entry {
            Entry::Add(name, function, module) => {
                self.0.insert(
                    name.clone(),
                    (*function, module.chunks(PAGE).map(|piece| module.slice_ref(piece)).collect()),
                );
                Answer::Done
            }
            Entry::Remove(name) => {
                self.0.remove(name).map_or(Answer::Refused(CallError::Unknown), |_| Answer::Done)
            }
        }
    }

    fn query(&self, query: &Query, _: bool) -> Option<Answer> {
        let found = match query {
            Query::Find(name) => self.0.get(name).map(|(function, _)| Answer::Found(*function, Vec::new())),
            Query::Module(name) => {
                self.0.get(name).map(|(function, pieces)| Answer::Found(*function, pieces.clone()))
            }
            Query::List => Some(Answer::Listed(
                self.0.iter().map(|(name, (function, _))| (name.clone(), *function)).collect(),
            )),
        };
        found.or(Some(Answer::Refused(CallError::Unknown)))
    }

    fn page(&mut self, place: &[u8]) -> Page {
        let number = place.try_into().map_or(0, u32::from_le_bytes);
        let all = self.0.iter().flat_map(|(name, (function, pieces))| {
            (0..pieces.len().max(1)).map(move |nth| (name, function, pieces.get(nth)))
        });
        let mut rest = all.skip(number as usize);
        let bytes = postcard::to_allocvec(&rest.next()).unwrap_or_default().into();
        Page { bytes, next: rest.next().map(|_| Bytes::copy_from_slice(&(number + 1).to_le_bytes())) }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        let Ok(page) = postcard::from_bytes::<Option<(String, Function, Option<Bytes>)>>(page) else {
            return false;
        };
        if let Some((name, function, piece)) = page {
            self.0.entry(name).or_insert((function, Vec::new())).1.extend(piece);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_restore_modules_of_any_size() {
        let (mut first, mut second) = <(Directory, Directory)>::default();
        for size in [0, 1, PAGE, 3 * PAGE + 1] {
            let module = (0..size).map(|at| (at % 251) as u8).collect();
            first.apply(
                Moment::default(),
                &Entry::Add(size.to_string(), Function::default(), module),
                &mut Vec::new(),
            );
        }
        let mut place = Some(Bytes::new());
        while let Some(page) = place.map(|place| first.page(&place)) {
            assert!(page.bytes.len() < 64 << 10 && second.load(&page.bytes));
            place = page.next;
        }
        assert!(first.0 == second.0);
    }
}

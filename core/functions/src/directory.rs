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
/// The bytes of a module that fit into one page of a checkpoint.
const PAGE: usize = 60 << 10;
const NAME_MAX: usize = 64;
const MEMORY_MAX: u64 = 1 << 30;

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
pub struct Directory {
    functions: OrderedMap<String, Installed>,
}

#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
struct Installed {
    function: Function,
    /// The pieces of its module.
    pieces: Vec<Bytes>,
}

/// A change.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// Adds or replaces a function.
    Add(
        /// Its name.
        String,
        /// How it runs.
        Function,
        /// Its WebAssembly module.
        Bytes,
    ),
    /// Removes the function with this name.
    Remove(String),
}

/// A question.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// The function with this name.
    Find(String),
    /// The function with this name, and its module.
    Module(String),
    /// All functions.
    List,
}

/// The result of a change or a question.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The change is made.
    Done,
    /// The function exists.
    Found(
        /// How it runs.
        Function,
        /// The pieces of its module after [`Query::Module`], and none after [`Query::Find`].
        Vec<Bytes>,
    ),
    /// All functions, each with its name.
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
        let error = if !is_valid_name(name) {
            CallError::Name
        } else if !are_valid_limits(limits) {
            CallError::Limits
        } else if !self.has_room_for(name, module) {
            CallError::Full
        } else {
            return None;
        };
        Some(Answer::Refused(error))
    }

    fn apply(&mut self, _: Moment, entry: &Entry, _: &mut Vec<Never>) -> Answer {
        match entry {
            Entry::Add(name, function, module) => {
                let pieces = module.chunks(PAGE).map(|piece| module.slice_ref(piece)).collect();
                self.functions.insert(name.clone(), Installed { function: *function, pieces });
                Answer::Done
            }
            Entry::Remove(name) => match self.functions.remove(name) {
                Some(_) => Answer::Done,
                None => Answer::Refused(CallError::Unknown),
            },
        }
    }

    fn query(&self, query: &Query, _: bool) -> Option<Answer> {
        let found = match query {
            Query::Find(name) => {
                self.functions.get(name).map(|found| Answer::Found(found.function, Vec::new()))
            }
            Query::Module(name) => {
                self.functions.get(name).map(|found| Answer::Found(found.function, found.pieces.clone()))
            }
            Query::List => {
                let all = self.functions.iter().map(|(name, installed)| (name.clone(), installed.function));
                Some(Answer::Listed(all.collect()))
            }
        };
        Some(found.unwrap_or(Answer::Refused(CallError::Unknown)))
    }

    /// A page has the name of a function, the function, and one piece of its module. An empty module takes a page, too.
    fn page(&mut self, place: &[u8]) -> Page {
        let number = place.try_into().map_or(0, u32::from_le_bytes);
        let all = self.functions.iter().flat_map(|(name, Installed { function, pieces })| {
            (0..pieces.len().max(1)).map(move |nth| (name, function, pieces.get(nth)))
        });
        let mut rest = all.skip(number as usize);
        let bytes = postcard::to_vec(&rest.next()).unwrap_or_default().into();
        Page { bytes, next: rest.next().map(|_| Bytes::copy_from_slice(&(number + 1).to_le_bytes())) }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        let Ok(page) = postcard::from_bytes::<Option<(String, Function, Option<Bytes>)>>(page) else {
            return false;
        };
        if let Some((name, function, piece)) = page {
            let installed = self.functions.entry(name).or_insert(Installed { function, pieces: Vec::new() });
            installed.pieces.extend(piece);
        }
        true
    }
}

impl Directory {
    /// The function that a new one replaces does not count.
    fn has_room_for(&self, name: &str, module: &[u8]) -> bool {
        let others = || self.functions.iter().filter(|(other, _)| *other != name);
        let bytes: usize = others().flat_map(|(_, other)| &other.pieces).map(Bytes::len).sum();
        others().count() < FUNCTIONS_MAX && bytes + module.len() <= MODULES_MAX
    }
}

fn is_valid_name(name: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    name.len() <= NAME_MAX && name.starts_with(char::is_alphanumeric) && name.chars().all(is_plain)
}

fn are_valid_limits(limits: &Limits) -> bool {
    !limits.time.is_zero()
        && limits.time <= TIME_MAX
        && (1..=MEMORY_MAX).contains(&limits.memory.0)
        && limits.fuel > 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_restore_modules_of_any_size() {
        let mut first = Directory::default();
        let mut second = Directory::default();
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
        assert!(first.functions == second.functions);
    }

    /// Makes a change as the log does: it applies only what the directory does not refuse.
    fn change(directory: &mut Directory, entry: &Entry) -> Answer {
        directory.refuse(entry).unwrap_or_else(|| directory.apply(Moment::default(), entry, &mut Vec::new()))
    }

    fn add(name: &str, module: Bytes) -> Entry {
        Entry::Add(name.into(), Function::default(), module)
    }

    #[test]
    fn a_name_is_short_plain_and_begins_with_a_letter_or_digit() {
        let longest = "a".repeat(NAME_MAX);
        for name in ["a", "7", "Resize-2_b.wasm", &longest] {
            assert_eq!(change(&mut Directory::default(), &add(name, Bytes::new())), Answer::Done, "{name}");
        }
        for name in ["", ".a", "-a", "a/b", "a b", "é", &format!("{longest}a")] {
            let answer = change(&mut Directory::default(), &add(name, Bytes::new()));
            assert_eq!(answer, Answer::Refused(CallError::Name), "{name}");
        }
    }

    #[test]
    fn no_limit_is_zero_or_above_its_maximum() {
        for (time, memory, fuel, is_valid) in [
            (TIME_MAX, MEMORY_MAX, u64::MAX, true),
            (Duration::from_nanos(1), 1, 1, true),
            (TIME_MAX + Duration::from_nanos(1), 1, 1, false),
            (Duration::ZERO, 1, 1, false),
            (TIME_MAX, MEMORY_MAX + 1, 1, false),
            (TIME_MAX, 0, 1, false),
            (TIME_MAX, 1, 0, false),
        ] {
            let limits =
                Limits { time, memory: seedbed_contract::settings::Bytes(memory), fuel, ..Limits::default() };
            let entry = Entry::Add("a".into(), Function { limits, ..Function::default() }, Bytes::new());
            let expected = if is_valid { Answer::Done } else { Answer::Refused(CallError::Limits) };
            assert_eq!(change(&mut Directory::default(), &entry), expected, "{limits:?}");
        }
    }

    #[test]
    fn a_full_directory_takes_a_replacement_but_no_further_function() {
        // The first is full by its number of functions, and the second by their bytes.
        for (functions, size) in [(FUNCTIONS_MAX, 1), (128, MODULES_MAX / 128)] {
            let mut directory = Directory::default();
            let module = Bytes::from(vec![0; size]);
            for number in 0..functions {
                assert_eq!(change(&mut directory, &add(&number.to_string(), module.clone())), Answer::Done);
            }
            let further = add("further", Bytes::from_static(b"1"));
            assert_eq!(change(&mut directory, &further), Answer::Refused(CallError::Full));
            assert_eq!(change(&mut directory, &add("0", module)), Answer::Done);
            assert_eq!(change(&mut directory, &Entry::Remove("0".into())), Answer::Done);
            assert_eq!(change(&mut directory, &further), Answer::Done);
        }
    }

    #[test]
    fn queries_see_the_latest_function_until_it_is_removed() {
        let mut directory = Directory::default();
        let function = Function { repeatable: true, ..Function::default() };
        change(&mut directory, &add("a", "old".into()));
        change(&mut directory, &Entry::Add("a".into(), function, "new".into()));
        for (query, answer) in [
            (Query::Find("a".into()), Answer::Found(function, Vec::new())),
            (Query::Module("a".into()), Answer::Found(function, vec!["new".into()])),
            (Query::List, Answer::Listed(vec![("a".into(), function)])),
        ] {
            assert_eq!(directory.query(&query, true), Some(answer));
        }
        let unknown = Answer::Refused(CallError::Unknown);
        assert_eq!(change(&mut directory, &Entry::Remove("a".into())), Answer::Done);
        assert_eq!(change(&mut directory, &Entry::Remove("a".into())), unknown);
        assert_eq!(directory.query(&Query::Find("a".into()), true), Some(unknown));
    }
}

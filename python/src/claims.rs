//! The built-in checks compare numbers. This turns values into such numbers, and back into words for a violation.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyInt;
use seedbed_contract::ready::{ValueText, fingerprint};
use seedbed_library::library::Io;

use crate::values::{encode_for_comparison, in_words};

/// A number with this bit is the hash of a value.
const HASHED: u64 = 1 << 63;
/// This many texts are kept, which saves making them again for each node.
const TEXTS_MAX: usize = 100_000;

/// The texts of the present run's values, by their hashes.
fn texts() -> MutexGuard<'static, BTreeMap<u64, ValueText>> {
    static TEXTS: Mutex<BTreeMap<u64, ValueText>> = Mutex::new(BTreeMap::new());
    TEXTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Before a run.
pub(crate) fn forget_claimed() {
    texts().clear();
}

/// A value in a statement for a built-in check.
pub(crate) struct Claimed {
    pub(crate) number: u64,
    /// `None` for a small whole number, which stands for itself.
    text: Option<ValueText>,
}

impl Claimed {
    pub(crate) fn of(value: &Bound<'_, PyAny>) -> PyResult<Self> {
        let small = value.cast_exact::<PyInt>().ok().and_then(|number| number.extract::<u64>().ok());
        if let Some(number) = small.filter(|number| *number < HASHED) {
            return Ok(Self { number, text: None });
        }
        let bytes = encode_for_comparison(value)?;
        let number = fingerprint(&bytes) | HASHED;
        let mut texts = texts();
        if texts.len() >= TEXTS_MAX {
            texts.clear();
        }
        let text =
            texts.entry(number).or_insert_with(|| in_words(&bytes).unwrap_or_default().as_str().into());
        Ok(Self { number, text: Some(text.clone()) })
    }

    /// Makes a statement about its number, which people see with its text.
    pub(crate) fn state(self, io: &mut Io, statement: impl FnOnce(&mut Io, u64)) {
        match self.text {
            Some(text) => io.with_text(|io| statement(io, self.number), || text),
            None => statement(io, self.number),
        }
    }
}

/// Puts the key of `cx.agree` in the place of its hash. A statement has a text only for its value.
pub(crate) fn show_key(key: u64, message: &mut String) {
    if let Some(text) = texts().get(&key) {
        *message = message.replace(&key.to_string(), &text.to_string());
    }
}

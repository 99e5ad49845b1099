//! The ready checks compare numbers. This turns values into such numbers, and back into words for a violation.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyInt;
use seedbed_contract::ready::fingerprint;

use crate::values::{encode_for_comparison, in_words};

/// A number with this bit is the hash of a value.
const HASHED: u64 = 1 << 63;
/// A violation shows the hash of a larger value, and that of any value after so many.
const VALUE_BYTES_MAX: usize = 256;
const VALUES_MAX: usize = 100_000;

/// The encoded values of the present run, by their hashes.
fn values() -> MutexGuard<'static, BTreeMap<u64, Vec<u8>>> {
    static VALUES: Mutex<BTreeMap<u64, Vec<u8>>> = Mutex::new(BTreeMap::new());
    VALUES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Before a run.
pub(crate) fn forget_claimed() {
    values().clear();
}

/// The number for a value. A small whole number stands for itself.
pub(crate) fn claimed(value: &Bound<'_, PyAny>) -> PyResult<u64> {
    let small = value.cast_exact::<PyInt>().ok().and_then(|number| number.extract::<u64>().ok());
    if let Some(number) = small.filter(|number| *number < HASHED) {
        return Ok(number);
    }
    let bytes = encode_for_comparison(value)?;
    let (hash, mut values) = (fingerprint(&bytes) | HASHED, values());
    if bytes.len() <= VALUE_BYTES_MAX && values.len() < VALUES_MAX {
        values.insert(hash, bytes);
    }
    Ok(hash)
}

/// The message of a violation, with values in the place of their hashes.
pub(crate) fn with_values(message: &str) -> String {
    let values = values();
    let value = |word: &str| in_words(values.get(&word.parse().ok()?)?);
    message.split(' ').map(|word| value(word).unwrap_or_else(|| word.into())).collect::<Vec<_>>().join(" ")
}

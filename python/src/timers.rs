//! The names of timers. In Python, a name is any value that a message can hold. For the engines, it is a text and a number.

use std::collections::BTreeMap;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyInt, PyString, PyTuple};
use seedbed_contract::ready::fingerprint;
use seedbed_library::library::Timer;

use crate::names::interned;
use crate::scope::with_step;
use crate::values::{decode, encode, recent_text};

/// Each text that stands for itself stays in memory for ever. A long one, or one with many digits, probably holds an id.
const TEXT_BYTES_MAX: usize = 48;
const DIGITS_MAX: usize = 4;
/// A timer whose number has this bit is known only by the hash of its name.
const HASHED: u64 = 1 << 63;
/// Ends the text of `("retry", 0)`, because the number 0 means that there is none.
const ZERO: &str = "(0)";

/// The encoded names of those timers of a node that are set and have only a hash.
pub(crate) type TimerKeys = BTreeMap<u64, Vec<u8>>;

/// The name of a timer, for the engines.
pub(crate) struct TimerName {
    pub(crate) timer: Timer,
    /// What [`TimerKeys`] must remember while the timer is set.
    pub(crate) hashed: Option<(u64, Vec<u8>)>,
}

fn short_text<'a>(name: &'a Bound<'_, PyAny>) -> Option<&'a str> {
    let text = name.cast_exact::<PyString>().ok()?.to_str().ok()?;
    let is_short =
        text.len() <= TEXT_BYTES_MAX && text.bytes().filter(u8::is_ascii_digit).count() <= DIGITS_MAX;
    (is_short && !text.contains('(') && !text.contains(char::is_control)).then_some(text)
}

impl TimerName {
    pub(crate) fn of(name: &Bound<'_, PyAny>) -> PyResult<Self> {
        let plain =
            |text: &str, number: u64| Ok(Self { timer: (interned(text), number).into(), hashed: None });
        if let Some(text) = short_text(name) {
            return plain(text, 0);
        }
        let tuple = name.cast_exact::<PyTuple>().ok();
        let first = tuple.and_then(|tuple| tuple.iter().next());
        let text = first.as_ref().and_then(short_text);
        if let (Some(text), Some(tuple)) = (text, tuple)
            && tuple.len() == 2
        {
            let number = tuple.get_item(1)?;
            match number.cast_exact::<PyInt>().ok().and_then(|number| number.extract::<u64>().ok()) {
                Some(0) => return plain(&format!("{text}{ZERO}"), 0),
                Some(number @ ..HASHED) => return plain(text, number),
                _ => {}
            }
        }
        let encoded = encode(name, "timer")?;
        let hash = fingerprint(&encoded) | HASHED;
        Ok(Self { timer: (text.map_or("timer", interned), hash).into(), hashed: Some((hash, encoded)) })
    }
}

/// The name under which Python has set a timer that fires now.
pub(crate) fn name_in_python<'py>(py: Python<'py>, text: &str, number: u64) -> PyResult<Bound<'py, PyAny>> {
    match (number, text.strip_suffix(ZERO)) {
        (0, None) => Ok(recent_text(py, text.as_bytes())?.into_any()),
        (0, Some(text)) => (text, 0).into_bound_py_any(py),
        (HASHED.., _) => {
            let encoded = with_step(|step| step.rare.as_mut()?.timer_keys.remove(&number))?;
            decode(py, &encoded.unwrap_or_default())
        }
        _ => (recent_text(py, text.as_bytes())?, number).into_bound_py_any(py),
    }
}

/// The text with which the name of a timer begins.
pub(crate) fn text_of(name: &str) -> &str {
    name.strip_suffix(ZERO).unwrap_or(name)
}

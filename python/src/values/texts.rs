//! The short texts of recent messages and timers. Most of them are keys and kinds, which come again and again.
//!
//! A text that is used again needs no allocation, and has its hash already.

use std::cell::RefCell;

use pyo3::prelude::*;
use pyo3::types::PyString;

/// A text that is kept, with its length in the last byte. Its other bytes are zero.
type Key = u128;

const BYTES_MAX: usize = size_of::<Key>() - 1;
const SLOT_BITS: u32 = 8;
/// Spreads keys over the slots: 2^64 divided by the golden ratio.
const SPREAD: u64 = 0x9E37_79B9_7F4A_7C15;

struct Kept {
    key: Key,
    text: Py<PyString>,
}

thread_local! {
    static SLOTS: RefCell<[Option<Kept>; 1 << SLOT_BITS]> = const { RefCell::new([const { None }; 1 << SLOT_BITS]) };
}

#[inline]
pub(crate) fn recent_text<'py>(py: Python<'py>, bytes: &[u8]) -> PyResult<Bound<'py, PyString>> {
    if bytes.len() > BYTES_MAX {
        return PyString::from_bytes(py, bytes);
    }
    let length = (bytes.len() as Key) << (u8::BITS as usize * BYTES_MAX);
    let key = length | bytes.iter().fold(0, |key, byte| key << u8::BITS | Key::from(*byte));
    let slot = ((key ^ key >> u64::BITS) as u64).wrapping_mul(SPREAD) >> (u64::BITS - SLOT_BITS);
    let slot = slot as usize;
    let known =
        SLOTS.with_borrow(|slots| Some(slots[slot].as_ref().filter(|it| it.key == key)?.text.clone_ref(py)));
    if let Some(text) = known {
        return Ok(text.into_bound(py));
    }
    let text = PyString::from_bytes(py, bytes)?;
    SLOTS.with_borrow_mut(|slots| slots[slot] = Some(Kept { key, text: text.clone().unbind() }));
    Ok(text)
}

/// Before a run. The operator `is` can tell which texts are kept, and no run may depend on those before it.
pub(crate) fn forget_texts() {
    SLOTS.with_borrow_mut(|slots| slots.fill_with(|| None));
}

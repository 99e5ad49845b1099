//! The data of a NumPy array in words. A message holds it as bytes, which would fill a log and tell its reader nothing.

use seedbed_contract::ready::fingerprint;

/// The classes whose fields are `dtype`, `shape` and `data`, as `seedbed/_library_values.py` names them.
pub(super) const CLASSES: [&str; 2] = ["numpy.ndarray", "numpy.generic"];
const ITEMS_SHOWN_MAX: usize = 8;

/// The first numbers. A hash stands for whatever is left out, so that different arrays read differently.
pub(super) fn data_in_words(dtype: &str, mut data: &[u8]) -> String {
    let mut words: Vec<String> =
        std::iter::from_fn(|| take_item(dtype, &mut data)).take(ITEMS_SHOWN_MAX).collect();
    if !data.is_empty() {
        words.push(format!("... {} bytes #{:08x}", data.len(), fingerprint(data) as u32));
    }
    format!("[{}]", words.join(", "))
}

/// `None` at the end, and for a rare dtype.
fn take_item(dtype: &str, data: &mut &[u8]) -> Option<String> {
    Some(match dtype {
        "<f8" => format!("{:?}", f64::from_le_bytes(take(data)?)),
        "<f4" => format!("{:?}", f32::from_le_bytes(take(data)?)),
        "<i8" => i64::from_le_bytes(take(data)?).to_string(),
        "<i4" => i32::from_le_bytes(take(data)?).to_string(),
        "<i2" => i16::from_le_bytes(take(data)?).to_string(),
        "|i1" => i8::from_le_bytes(take(data)?).to_string(),
        "<u8" => u64::from_le_bytes(take(data)?).to_string(),
        "<u4" => u32::from_le_bytes(take(data)?).to_string(),
        "<u2" => u16::from_le_bytes(take(data)?).to_string(),
        "|u1" | "|b1" => u8::from_le_bytes(take(data)?).to_string(),
        _ => return None,
    })
}

fn take<const BYTES: usize>(data: &mut &[u8]) -> Option<[u8; BYTES]> {
    let (item, rest) = data.split_first_chunk()?;
    *data = rest;
    Some(*item)
}

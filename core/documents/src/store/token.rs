//! Opaque tokens, which hold the position of a reader. They come from outside, so they only serve as a
//! position to continue from.

use data_encoding::BASE64URL_NOPAD;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Refusal;

/// The maximum length of a token. The longest ones hold a name whose 512 bytes JSON escapes with six each.
const BYTES_MAX: usize = 4_608;

/// Encodes a token.
pub(super) fn seal(content: &impl Serialize) -> String {
    // Writing to memory fails only if there is none left.
    let mut bytes = postcard::to_vec(content).unwrap_or_default();
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    BASE64URL_NOPAD.encode(&bytes)
}

/// Decodes a token, which comes from outside.
pub(super) fn open<T: DeserializeOwned>(token: &str) -> Result<T, Refusal> {
    if token.len() > BYTES_MAX {
        return Err(Refusal::BadToken);
    }
    let bytes = BASE64URL_NOPAD.decode(token.as_bytes()).map_err(|_| Refusal::BadToken)?;
    let (content, sum) = bytes.split_last_chunk::<4>().ok_or(Refusal::BadToken)?;
    if crc32c::crc32c(content) != u32::from_le_bytes(*sum) {
        return Err(Refusal::BadToken);
    }
    match postcard::take_from_bytes(content) {
        Ok((content, [])) => Ok(content),
        _ => Err(Refusal::BadToken),
    }
}

//! Reads and writes the bodies of messages. Integers are encoded as little-endian base 128, unless they have
//! a fixed width.

use super::session::SessionError;
use crate::Writer;

pub(super) fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// The unread part of a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn bytes(&mut self, count: usize) -> Result<&'a [u8], SessionError> {
        let (head, rest) = self.0.split_at_checked(count).ok_or(SessionError::Short)?;
        self.0 = rest;
        Ok(head)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], SessionError> {
        let (head, rest) = self.0.split_first_chunk().ok_or(SessionError::Short)?;
        self.0 = rest;
        Ok(*head)
    }

    pub(super) fn byte(&mut self) -> Result<u8, SessionError> {
        Ok(self.array::<1>()?[0])
    }

    pub(super) fn word(&mut self) -> Result<u64, SessionError> {
        Ok(u64::from_le_bytes(self.array()?))
    }

    pub(super) fn varint(&mut self) -> Result<u64, SessionError> {
        let mut value = 0_u64;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let bits = u64::from(byte & 0x7F);
            if shift == 63 && bits > 1 {
                return Err(SessionError::Malformed);
            }
            value |= bits << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(SessionError::Malformed)
    }

    /// Reads the number of items that follow. Each takes at least one byte.
    pub(super) fn count(&mut self, max: u64) -> Result<usize, SessionError> {
        let count = self.varint()?;
        if count > max {
            return Err(SessionError::TooMany { count, max });
        }
        Ok(count as usize)
    }

    /// Reads a list of words of eight bytes.
    pub(super) fn words(
        &mut self,
        max: u64,
    ) -> Result<impl ExactSizeIterator<Item = u64> + use<'a>, SessionError> {
        let count = self.count(max)?;
        let bytes = self.bytes(count.checked_mul(8).ok_or(SessionError::Malformed)?)?;
        Ok(bytes.as_chunks::<8>().0.iter().map(|word| u64::from_le_bytes(*word)))
    }

    pub(super) fn writer(&mut self) -> Result<Writer, SessionError> {
        Writer::from_number(self.varint()?).ok_or(SessionError::Malformed)
    }

    pub(super) fn end(&self) -> Result<(), SessionError> {
        if self.0.is_empty() { Ok(()) } else { Err(SessionError::Malformed) }
    }
}

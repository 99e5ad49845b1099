//! The memory at the addresses that a program passes to its calls.

use super::error::{CallError, as_programs_if, fail};
use crate::system::Memory;
use crate::threads::Call;

/// An address that the process does not have is the program's mistake, and lets its call fail with `EFAULT`.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProgramMemory(Memory);

impl Call {
    /// For the addresses in its arguments.
    pub(super) const fn memory(&self) -> ProgramMemory {
        ProgramMemory(Memory(self.thread))
    }

    /// For addresses that the tracer has chosen, where any error is fatal.
    pub(super) const fn scratch_memory(&self) -> Memory {
        Memory(self.thread)
    }
}

impl ProgramMemory {
    pub(super) fn read(self, address: u64, bytes: &mut [u8]) -> Result<(), CallError> {
        self.0.read(address, bytes).map_err(as_programs_if(libc::EFAULT))
    }

    pub(super) fn write(self, address: u64, bytes: &[u8]) -> Result<(), CallError> {
        self.0.write(address, bytes).map_err(as_programs_if(libc::EFAULT))
    }

    pub(super) fn bytes<const N: usize>(self, address: u64) -> Result<[u8; N], CallError> {
        self.0.bytes(address).map_err(as_programs_if(libc::EFAULT))
    }

    pub(super) fn words<const N: usize>(self, address: u64) -> Result<[u64; N], CallError> {
        self.0.words(address).map_err(as_programs_if(libc::EFAULT))
    }

    pub(super) fn write_words<const N: usize>(self, address: u64, words: [u64; N]) -> Result<(), CallError> {
        self.0.write_words(address, words).map_err(as_programs_if(libc::EFAULT))
    }

    pub(super) fn integer(self, address: u64) -> Result<i32, CallError> {
        self.bytes(address).map(i32::from_le_bytes)
    }

    pub(super) fn vector(self, address: u64, length: usize) -> Result<Vec<u8>, CallError> {
        let mut bytes = vec![0; length];
        self.read(address, &mut bytes).map(|()| bytes)
    }

    /// A text that ends with a zero, without that.
    pub(super) fn text(self, address: u64) -> Result<Vec<u8>, CallError> {
        /// It divides the size of a page, so no piece reaches into a page that the text does not need.
        const PIECE: u64 = 256;
        let mut text = Vec::new();
        while text.len() < libc::PATH_MAX as usize {
            let at = address.wrapping_add(text.len() as u64);
            let piece = self.vector(at, (PIECE - at % PIECE) as usize)?;
            let end = piece.iter().position(|byte| *byte == 0);
            text.extend_from_slice(&piece[..end.unwrap_or(piece.len())]);
            if end.is_some() {
                return Ok(text);
            }
        }
        fail(libc::ENAMETOOLONG)
    }
}

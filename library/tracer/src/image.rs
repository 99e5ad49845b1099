//! Prepares a program that a process has just loaded: its random bytes and its clocks.

use std::io;

use crate::clock::Clock;
use crate::system::{self, Id, Memory};
use crate::vdso;

const WORD: u64 = size_of::<u64>() as u64;

/// Behind its clock, each process has room for two paths. The tracer puts there what it adds to a call.
pub(crate) const SCRATCH_BYTES: u64 = 2 * libc::PATH_MAX as u64;

/// Returns the address of the process's [`Clock`].
///
/// The stack begins with the number of arguments, their addresses, those of the environment, and the auxiliary vector. Nothing
/// points into these lists yet, so they can move down, and the clock takes their place.
pub(crate) fn prepare(process: Id, random: [u8; 16]) -> io::Result<u64> {
    let (memory, mut registers) = (Memory(process), system::registers(process)?);
    let [arguments] = memory.words(registers.rsp)?;
    // A zero ends the arguments, and another one the environment.
    let mut end = registers.rsp + (arguments + 2) * WORD;
    while memory.words(end)? != [0] {
        end += WORD;
    }
    end += WORD;
    let mut vdso = None;
    loop {
        let [key, value] = memory.words(end)?;
        end += 2 * WORD;
        match key {
            libc::AT_NULL => break,
            libc::AT_RANDOM => memory.write(value, &random)?,
            libc::AT_SYSINFO_EHDR => vdso = Some(value),
            _ => {}
        }
    }
    let mut lists = vec![0; (end - registers.rsp) as usize];
    memory.read(registers.rsp, &mut lists)?;
    registers.rsp -= Clock::BYTES + SCRATCH_BYTES;
    // The new start may be on a page to which the stack has not grown yet. Only ptrace can write there.
    memory.overwrite_code(registers.rsp, &lists)?;
    system::set_registers(process, &registers)?;
    let clock = end - Clock::BYTES - SCRATCH_BYTES;
    // Without a vDSO, each reading of a clock is a system call.
    vdso.map_or(Ok(()), |address| memory.overwrite_code(address, &vdso::library(clock)))?;
    Ok(clock)
}

//! Locks on files. Linux keeps them, but no thread may wait for one in the kernel.
//!
//! So a wait for a lock tries again every 1 to 20 ms.

use syscalls::Sysno;

use super::{Answer, CallError};
use crate::scheduler::Tracer;
use crate::threads::Call;

impl Tracer {
    /// `flock`, and those commands of `fcntl` that wait or name a process.
    pub(super) fn lock(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, command, lock, ..] = call.arguments();
        let without_waiting = match (call.name, command as i32) {
            (Sysno::flock, operation) if operation & (libc::LOCK_NB | libc::LOCK_UN) != 0 => {
                return Ok(Answer::PROCEED);
            }
            (Sysno::flock, operation) => operation | libc::LOCK_NB,
            (_, libc::F_GETLK | libc::F_OFD_GETLK) => return self.tell_holder(call),
            (_, libc::F_OFD_SETLKW) => libc::F_OFD_SETLK,
            _ => libc::F_SETLK,
        };
        self.try_without_waiting(call, [descriptor, without_waiting as u64, lock, 0, 0, 0])
    }

    fn tell_holder(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [_, _, lock, ..] = call.arguments();
        let holder_at = lock.wrapping_add(std::mem::offset_of!(libc::flock, l_pid) as u64);
        let result = self.carry_out(call, call.name, call.arguments())?;
        if result == 0
            && let Some(holder) = self.virtual_id(call.memory().integer(holder_at)?)
        {
            call.memory().write(holder_at, &holder.to_le_bytes())?;
        }
        Ok(Answer::value(result))
    }
}

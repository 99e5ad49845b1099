//! What a program on a simulated machine learns of that machine, and of its user.

use syscalls::Sysno;

use super::{Answer, CallError};
use crate::Refusal;
use crate::clock::NANOS_PER_SECOND;
use crate::disk::stand_ins::{FREE_MEMORY_BYTES, KERNEL_RELEASE, MEMORY_BYTES, USER};
use crate::scheduler::Tracer;
use crate::threads::Call;

/// The length of each field of a `utsname`.
const NAME_BYTES: usize = 65;

impl Tracer {
    /// `None` for any other call.
    pub(super) fn tell_of_machine(&mut self, call: &Call) -> Result<Option<Answer>, CallError> {
        use Sysno::*;
        if !self.kernel.has_disk() {
            return Ok(None);
        }
        let [first, second, third, ..] = call.arguments();
        let memory = call.memory();
        // -1 leaves a number as it is.
        let stays =
            |numbers: &[u64]| numbers.iter().all(|number| [USER, u32::MAX].contains(&(*number as u32)));
        match call.name {
            uname => {
                let fields =
                    ["Linux", &self.kernel.net.host().names[0], KERNEL_RELEASE, "#1", "x86_64", "(none)"];
                let padded = |field: &str| format!("{field:\0<NAME_BYTES$.length$}", length = NAME_BYTES - 1);
                memory.write(first, fields.map(padded).concat().as_bytes())?;
            }
            sysinfo => {
                let no_load = [0; 3];
                let memory_in_bytes = [MEMORY_BYTES, FREE_MEMORY_BYTES];
                // No shared memory, buffers and swap; one process; no high memory; the unit of all sizes.
                let rest = [0, 0, 0, 0, 1, 0, 0, 1];
                let words =
                    [&[self.clock.steady / NANOS_PER_SECOND][..], &no_load, &memory_in_bytes, &rest].concat();
                memory.write(first, &words.into_iter().flat_map(u64::to_le_bytes).collect::<Vec<u8>>())?;
            }
            getuid | geteuid | getgid | getegid | setfsuid | setfsgid => {
                return Ok(Some(Answer::value(USER)));
            }
            getresuid | getresgid => {
                [first, second, third].iter().try_for_each(|at| memory.write(*at, &USER.to_le_bytes()))?
            }
            getgroups => {}
            setuid | setgid if stays(&[first]) => {}
            setreuid | setregid if stays(&[first, second]) => {}
            setresuid | setresgid if stays(&[first, second, third]) => {}
            setuid | setgid | setreuid | setregid | setresuid | setresgid | setgroups => {
                return Ok(Some(
                    self.refuse(Refusal::Feature { name: call.name.name(), error: libc::EPERM }),
                ));
            }
            _ => return Ok(None),
        }
        Ok(Some(Answer::DONE))
    }
}

//! What a machine measures of its program. Nothing here has an effect on a run.

use std::time::Duration;

use crate::Machine;
use crate::usage;

impl Machine {
    /// The receiving machine of each write or send since the last call. A datagram for several machines counts for each of them.
    pub fn take_writes(&mut self) -> Vec<u32> {
        self.kernel().net.take_writes()
    }

    /// The real CPU time that the processes of the running program have spent outside the kernel. It differs from run to run.
    #[must_use]
    pub fn user_time(&self) -> Duration {
        self.processes().map(usage::user_time).sum()
    }
}

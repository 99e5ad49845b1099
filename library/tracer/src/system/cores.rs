//! Keeps a thread, and the programs that it starts, on one core. They take turns anyway, and a wake-up across cores is slow.

use std::sync::{Mutex, PoisonError};

/// A core for each thread that is pinned now.
static TAKEN: Mutex<Vec<usize>> = Mutex::new(Vec::new());

/// While this exists, the thread that has made it stays on one core.
#[derive(Debug)]
pub struct Pinned {
    core: usize,
    allowed: libc::cpu_set_t,
    /// It must be dropped on its thread.
    _thread: std::marker::PhantomData<*const ()>,
}

impl Pinned {
    /// Takes a core that no other thread of this process is pinned to, preferably the present one. `None` if there is none.
    #[must_use]
    pub fn here() -> Option<Self> {
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        // SAFETY: zeros are an empty set, and the kernel writes at most its size. The numbers of cores are below that size.
        unsafe {
            let mut allowed: libc::cpu_set_t = std::mem::zeroed();
            super::checked(libc::sched_getaffinity(0, size_of_val(&allowed), &raw mut allowed)).ok()?;
            let all = 0..libc::CPU_SETSIZE as usize;
            let present = usize::try_from(libc::sched_getcpu()).ok().filter(|core| all.contains(core));
            let is_free = |core: &usize| libc::CPU_ISSET(*core, &allowed) && !taken.contains(core);
            let core = present.into_iter().chain(all).find(is_free)?;
            let mut only: libc::cpu_set_t = std::mem::zeroed();
            libc::CPU_SET(core, &mut only);
            super::checked(libc::sched_setaffinity(0, size_of_val(&only), &raw const only)).ok()?;
            taken.push(core);
            Some(Self { core, allowed, _thread: std::marker::PhantomData })
        }
    }
}

impl Drop for Pinned {
    fn drop(&mut self) {
        // SAFETY: the kernel only reads the set.
        unsafe { libc::sched_setaffinity(0, size_of_val(&self.allowed), &raw const self.allowed) };
        TAKEN.lock().unwrap_or_else(PoisonError::into_inner).retain(|core| *core != self.core);
    }
}

//! Four functions of the C library, defined anew. The linker prefers these, and each calls the original unless it runs on the
//! thread of a life.

use std::ffi::{CStr, c_int, c_long, c_uint, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use libc::{clockid_t, epoll_event, timespec};
use seedbed_library::library::Duration;

use crate::ambient::{self, Idle};

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The C library calls this before `main`, in each program that has the functions below.
#[used]
#[unsafe(link_section = ".init_array")]
static FORBID_DEPLOYMENT: extern "C" fn() = {
    extern "C" fn forbid() {
        seedbed_library::opaque::forbid_deployment();
    }
    forbid
};

/// The address of the C library's own function. A lock here would wait in `syscall`, so two threads may both look it up.
fn original(known: &AtomicPtr<c_void>, name: &CStr) -> *mut c_void {
    let mut address = known.load(Ordering::Relaxed);
    if address.is_null() {
        // SAFETY: the name ends with a zero.
        address = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        if address.is_null() {
            // A program that is linked statically has no original, and cannot even report that.
            std::process::abort();
        }
        known.store(address, Ordering::Relaxed);
    }
    address
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    type Original = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;
    static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    let Some(ambient) = ambient::current() else {
        // SAFETY: the original has this signature, and gets the caller's arguments.
        return unsafe {
            std::mem::transmute::<*mut c_void, Original>(original(&ORIGINAL, c"clock_gettime"))(clock, time)
        };
    };
    let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI);
    let nanos = if is_wall { ambient.wall.0 } else { ambient.steady.0 };
    // SAFETY: the caller passes room for a time.
    unsafe {
        time.write(timespec {
            tv_sec: (nanos / NANOS_PER_SECOND) as _,
            tv_nsec: (nanos % NANOS_PER_SECOND) as _,
        })
    };
    0
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(bytes: *mut c_void, length: usize, flags: c_uint) -> isize {
    // SAFETY: the system call has the same arguments as this function.
    unsafe { syscall(libc::SYS_getrandom, bytes as c_long, length as c_long, flags.into(), 0, 0, 0) as isize }
}

/// The crate `getrandom` 0.2, and so `rand` 0.8, goes this way. The original is variadic. On 64-bit Linux, such a call passes
/// whole numbers as any other call does, and the values of arguments that the caller has left out do no harm.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    type Original = unsafe extern "C" fn(c_long, ...) -> c_long;
    static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());
    if number != libc::SYS_getrandom || ambient::current().is_none() {
        // SAFETY: the original has this signature, and gets the caller's arguments.
        return unsafe {
            std::mem::transmute::<*mut c_void, Original>(original(&ORIGINAL, c"syscall"))(
                number, a, b, c, d, e, f,
            )
        };
    }
    let (bytes, length) = (a as *mut u8, b as usize);
    for start in (0..length).step_by(size_of::<u64>()) {
        let word = ambient::random_word();
        // SAFETY: the caller passes room for `length` bytes, and this writes none after them.
        unsafe { bytes.add(start).copy_from_nonoverlapping(word.as_ptr(), word.len().min(length - start)) };
    }
    b
}

/// Tokio waits here when no task can run, and its timeout is the time until its next timer.
#[unsafe(no_mangle)]
unsafe extern "C" fn epoll_wait(
    poll: c_int,
    events: *mut epoll_event,
    room: c_int,
    timeout_ms: c_int,
) -> c_int {
    if ambient::current().is_none() {
        // SAFETY: without a mask of signals, this function is the same as the original.
        return unsafe { libc::epoll_pwait(poll, events, room, timeout_ms, std::ptr::null()) };
    }
    match u64::try_from(timeout_ms) {
        Ok(0) => {}
        Ok(millis) => ambient::fall_idle(Idle::For(Duration::from_millis(millis))),
        Err(_) => ambient::fall_idle(Idle::ForEver),
    }
    0
}

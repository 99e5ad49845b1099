//! How the handler of a call fails.
//!
//! `?` on an [`io::Error`] is fatal, so that a bug of the tracer never looks like an answer of Linux. Only an error that comes from
//! the program's own address, descriptor or path becomes an errno, and the code that uses one says so.

use std::io;

use crate::Failure;
use crate::net::Errno;
use crate::threads::Call;

/// Why a handler has no result for its call.
#[derive(Debug)]
pub(crate) enum CallError {
    /// The call fails with this error, and the program continues.
    Errno(Errno),
    /// The program cannot continue.
    Fatal(Failure),
}

impl CallError {
    /// The error for the program, unless this is fatal.
    pub(super) fn into_errno(self) -> Result<Errno, Failure> {
        match self {
            Self::Errno(errno) => Ok(errno),
            Self::Fatal(failure) => Err(failure),
        }
    }
}

impl From<Errno> for CallError {
    fn from(errno: Errno) -> Self {
        Self::Errno(errno)
    }
}

impl From<Failure> for CallError {
    fn from(failure: Failure) -> Self {
        Self::Fatal(failure)
    }
}

impl From<io::Error> for CallError {
    fn from(error: io::Error) -> Self {
        Self::Fatal(Failure::System(error))
    }
}

/// Lets the call fail with this errno.
pub(super) const fn fail<T>(number: i32) -> Result<T, CallError> {
    Err(CallError::Errno(Errno(number)))
}

/// The error of a call that the tracer has made for the program, on the program's own file.
pub(super) fn as_programs(error: io::Error) -> CallError {
    error.raw_os_error().map_or_else(|| error.into(), |number| Errno(number).into())
}

/// The same for a call in which the program can cause only this errno. Any other one is the tracer's.
pub(super) fn as_programs_if(number: i32) -> impl Fn(io::Error) -> CallError {
    move |error| if error.raw_os_error() == Some(number) { Errno(number).into() } else { error.into() }
}

pub(super) fn unmodelled(call: &Call, detail: &str) -> CallError {
    Failure::Unmodelled(format!("`{}`{detail}", call.name)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_errors_of_the_tracer_never_reach_the_program() {
        let error = io::Error::from_raw_os_error;
        for number in [libc::EINVAL, libc::EBADF, libc::EFAULT] {
            assert!(CallError::from(error(number)).into_errno().is_err());
            assert_eq!(as_programs(error(number)).into_errno().unwrap(), Errno(number));
        }
        assert!(as_programs_if(libc::EBADF)(error(libc::EMFILE)).into_errno().is_err());
    }
}

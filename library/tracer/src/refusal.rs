//! What a simulated machine refuses, and Linux would allow.

use std::fmt;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};

/// A call that has failed because of the model. If the program then fails, too, that says nothing about the program.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Refusal {
    /// A write outside the machine's own folders.
    Write(PathBuf),
    /// An address that no machine has.
    Address(SocketAddrV4),
    /// A Unix socket outside the machine's own folders.
    ForeignSocket(PathBuf),
    /// A file of the real machine that is hidden.
    Hidden(PathBuf),
    /// A socket of IPv6.
    Ipv6,
    /// Something else that runtimes try, and mostly do without.
    Feature {
        /// Its name, such as `io_uring`.
        name: &'static str,
        /// The error of the call.
        error: i32,
    },
}

impl Refusal {
    /// Whether many programs run into it, and go on without harm.
    #[must_use]
    pub const fn is_routine(&self) -> bool {
        !matches!(self, Self::Write(_) | Self::Address(_))
    }

    /// The error that the program has got.
    pub(crate) const fn error(&self) -> i32 {
        match self {
            Self::Write(_) => libc::EROFS,
            Self::Address(_) => libc::ENETUNREACH,
            Self::ForeignSocket(_) => libc::ECONNREFUSED,
            Self::Hidden(_) => libc::ENOENT,
            Self::Ipv6 => libc::EAFNOSUPPORT,
            Self::Feature { error, .. } => *error,
        }
    }

    /// Whether the last output of a program speaks of it.
    #[must_use]
    pub fn is_named_in(&self, output: &str) -> bool {
        let signs: &[&str] = match self {
            Self::Write(path) | Self::ForeignSocket(path) | Self::Hidden(path) => &[&path.to_string_lossy()],
            Self::Address(address) => &[&address.ip().to_string(), "network is unreachable"],
            Self::Ipv6 => {
                &["address family not supported", "eafnosupport", "ipv6", "protocol family unavailable"]
            }
            Self::Feature { name, error: libc::ENOSYS } => &[name, "not implemented", "enosys"],
            Self::Feature { name, error: libc::EPERM } => &[name, "not permitted", "eperm"],
            Self::Feature { name, error: libc::ENOPROTOOPT } => {
                &[name, "protocol not available", "enoprotoopt"]
            }
            Self::Feature { name, .. } => &[name, "not supported", "unsupported"],
        };
        let output = output.to_lowercase();
        signs.iter().any(|sign| output.contains(&sign.to_lowercase()))
    }
}

/// What was refused, as a noun.
impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(path) => {
                write!(f, "a write to {}, which is outside the node's folders", printable(path))
            }
            Self::Address(address) => write!(f, "the address {}, which is not that of a node", address.ip()),
            Self::ForeignSocket(path) => write!(f, "the Unix socket {} of the real machine", printable(path)),
            Self::Hidden(path) => write!(f, "the file {} of the real machine", printable(path)),
            Self::Ipv6 => f.write_str("a socket of IPv6"),
            Self::Feature { name, .. } => write!(f, "`{name}`"),
        }
    }
}

/// A program chooses its paths, which must not control the terminal that shows them.
fn printable(path: &Path) -> String {
    path.to_string_lossy().replace(char::is_control, "\u{fffd}")
}

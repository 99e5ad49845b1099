//! What a client with `attempts` must know of a protocol, besides [`Subject::may_repeat`](crate::Subject::may_repeat).

use crate::Protocol;

/// How the commands of a protocol can be repeated.
#[expect(missing_debug_implementations, reason = "it has only functions")]
pub struct Retries<P: Protocol> {
    /// Gives a command this idempotency key, if the protocol takes one for it.
    pub with_key: fn(P::Command, u64) -> P::Command,
    /// Identifies the idempotency key of a command. Commands with one key are one operation.
    pub key_of: fn(&P::Command) -> Option<u64>,
    /// Whether a reply says that its command has had no effect, and will have none. This serves commands without an operation.
    pub is_definite_failure: fn(&P::Reply) -> bool,
    /// Forbids further repeats, where several protocols share one `Subject`.
    pub must_not_repeat: fn(&P::Command) -> bool,
}

impl<P: Protocol> Default for Retries<P> {
    fn default() -> Self {
        Self {
            with_key: |command, _| command,
            key_of: |_| None,
            is_definite_failure: |_| false,
            must_not_repeat: |_| false,
        }
    }
}

// A derive would demand `P: Copy`.
impl<P: Protocol> Clone for Retries<P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for Retries<P> {}

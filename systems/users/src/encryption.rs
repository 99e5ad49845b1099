//! The public X25519 keys with which others encrypt for a user.

use x25519_dalek::x25519;

/// Whether these bytes can be the public key of a receiver. With a point of low order, such as 32 zeros, every private key
/// gives the shared secret zero (RFC 7748, section 6.1).
#[must_use]
pub fn is_public_key(bytes: &[u8]) -> bool {
    const ANY_PRIVATE_KEY: [u8; 32] = [1; 32];
    bytes.try_into().is_ok_and(|public| x25519(ANY_PRIVATE_KEY, public) != [0; 32])
}

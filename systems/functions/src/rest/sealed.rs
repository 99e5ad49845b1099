//! Encryption to the public X25519 keys of several receivers. It does not prove who the sender is.
//!
//! Sealed bytes are the number of receivers, a slot for each, and the content under a random key. A slot is a new public key,
//! and the content's key under one that BLAKE3 derives from the shared secret and both public keys. The cipher is AES-256-GCM.
//! Each key encrypts once, so the nonce is zero.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use ring::error::Unspecified;
use ring::rand::{SystemRandom, generate};
use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

/// The bytes of a key, for X25519 and for AES alike.
const KEY: usize = 32;
/// The bytes that the cipher adds to a text.
const TAG: usize = 16;
/// A public key, and the content's key encrypted.
const SLOT: usize = KEY + KEY + TAG;

/// What sealing adds.
pub(super) const fn overhead(receivers: usize) -> usize {
    1 + receivers * SLOT + TAG
}

fn slot_key(shared: &[u8], sender: &[u8], receiver: &[u8]) -> [u8; 32] {
    blake3::derive_key("seedbed sealed 1", &[shared, sender, receiver].concat())
}

fn encrypt(key: &[u8], text: &[u8]) -> Result<Vec<u8>, Unspecified> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key)?);
    let mut text = text.to_vec();
    key.seal_in_place_append_tag(Nonce::assume_unique_for_key([0; 12]), Aad::empty(), &mut text)
        .map(|()| text)
}

fn decrypt(key: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).ok()?);
    Some(
        key.open_in_place(Nonce::assume_unique_for_key([0; 12]), Aad::empty(), &mut text.to_vec())
            .ok()?
            .to_vec(),
    )
}

pub(super) fn seal(content: &[u8], receivers: &[Vec<u8>]) -> Result<Vec<u8>, Unspecified> {
    let random = SystemRandom::new();
    let key: [u8; KEY] = generate(&random)?.expose();
    let mut sealed = vec![receivers.len() as u8];
    for receiver in receivers {
        let private = EphemeralPrivateKey::generate(&X25519, &random)?;
        let public = private.compute_public_key()?;
        let wrapping = agree_ephemeral(private, &UnparsedPublicKey::new(&X25519, receiver), |shared| {
            slot_key(shared, public.as_ref(), receiver)
        })?;
        sealed.extend(public.as_ref().iter().copied().chain(encrypt(&wrapping, &key)?));
    }
    sealed.extend(encrypt(&key, content)?);
    Ok(sealed)
}

/// Decrypts the output of `reveal` with a private key.
///
/// # Errors
/// If it is for other receivers, or damaged.
pub fn open(sealed: &[u8], private: [u8; 32]) -> Result<Vec<u8>, &'static str> {
    const DAMAGED: &str = "the hidden content is damaged";
    let (slots, content) = sealed
        .split_first()
        .and_then(|(count, rest)| rest.split_at_checked(usize::from(*count) * SLOT))
        .ok_or(DAMAGED)?;
    let public = x25519(private, X25519_BASEPOINT_BYTES);
    let key = slots.chunks(SLOT).find_map(|slot| {
        let (sender, key) = slot.split_first_chunk()?;
        decrypt(&slot_key(&x25519(private, *sender), sender, &public), key)
    });
    decrypt(&key.ok_or("the hidden content is for other receivers: this key does not open it")?, content)
        .ok_or(DAMAGED)
}

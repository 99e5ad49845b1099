//! How a cloud keeps the key of its certificate [`Authority`].
//!
//! Each machine signs its own certificate. The authority's key is encrypted with the secret of the members, which a machine learns
//! only by joining.

use anyhow::{Context, Result};
use data_encoding::BASE64URL_NOPAD;
use rcgen::KeyPair;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_real::deploy::certificates::Authority;

fn sealing_key(secret: &str) -> [u8; 32] {
    blake3::derive_key("seedbed certificate authority 1", secret.as_bytes())
}

pub(crate) fn generate() -> Result<Authority> {
    Ok(Authority(KeyPair::generate()?))
}

/// The text that [`open`] takes.
pub(crate) fn seal(authority: &Authority, secret: &str) -> Result<String> {
    let mut nonce = [0; ring::aead::NONCE_LEN];
    SystemRandom::new().fill(&mut nonce).ok().context("the system has no random numbers")?;
    let sealed = cipher::seal(&sealing_key(secret), Purpose::Envelope, nonce, authority.0.serialize_der());
    Ok(BASE64URL_NOPAD.encode(&sealed.context("cannot encrypt the key of the certificate authority")?))
}

pub(super) fn open(sealed: &str, secret: &str) -> Result<Authority> {
    let sealed = BASE64URL_NOPAD.decode(sealed.trim().as_bytes()).ok();
    let key = sealed.and_then(|sealed| cipher::open(&sealing_key(secret), Purpose::Envelope, sealed.into()));
    Ok(Authority(KeyPair::try_from(&key.context("the key of the certificate authority is damaged")?[..])?))
}

//! The certificate authority of a cloud, so that TLS works without anybody's help, and clients trust one file.
//!
//! Each machine signs its own certificate. The authority's key reaches it in its invitation, encrypted with the secret of the
//! members, which the machine learns only by joining.

use anyhow::{Context, Result};
use data_encoding::BASE64URL_NOPAD;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_core_files::cipher::{self, Purpose};

pub(super) struct Authority(KeyPair);

/// Texts in the format PEM.
pub(super) struct Certified {
    pub(super) authority: String,
    pub(super) certificate: String,
    pub(super) key: String,
}

fn sealing_key(secret: &str) -> [u8; 32] {
    blake3::derive_key("seedbed certificate authority 1", secret.as_bytes())
}

fn named(name: &str) -> DistinguishedName {
    let mut named = DistinguishedName::new();
    named.push(DnType::CommonName, name);
    named
}

impl Authority {
    /// A new authority, as the text that [`open`](Self::open) takes.
    pub(super) fn new_sealed(secret: &str) -> Result<String> {
        let mut nonce = [0; ring::aead::NONCE_LEN];
        SystemRandom::new().fill(&mut nonce).ok().context("the system has no random numbers")?;
        let sealed = cipher::seal(
            &sealing_key(secret),
            Purpose::Envelope,
            nonce,
            KeyPair::generate()?.serialize_der(),
        );
        Ok(BASE64URL_NOPAD.encode(&sealed.context("cannot encrypt the key of the certificate authority")?))
    }

    pub(super) fn open(sealed: &str, secret: &str) -> Result<Self> {
        let sealed = BASE64URL_NOPAD.decode(sealed.trim().as_bytes()).ok();
        let key =
            sealed.and_then(|sealed| cipher::open(&sealing_key(secret), Purpose::Envelope, sealed.into()));
        Ok(Self(KeyPair::try_from(&key.context("the key of the certificate authority is damaged")?[..])?))
    }

    /// Certifies a machine with these addresses and host names. Neither certificate expires.
    pub(super) fn certify(&self, cloud: &str, machine: &str, hosts: Vec<String>) -> Result<Certified> {
        let mut own = CertificateParams::default();
        own.distinguished_name = named(&format!("Seedbed {}", &cloud[..cloud.floor_char_boundary(NAME_MAX)]));
        own.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        own.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let authority = own.self_signed(&self.0)?.pem();

        let (mut leaf, key) = (CertificateParams::new(hosts)?, KeyPair::generate()?);
        leaf.distinguished_name = named(machine);
        leaf.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        leaf.use_authority_key_identifier_extension = true;
        let certificate = leaf.signed_by(&key, &Issuer::new(own, &self.0))?.pem();
        Ok(Certified { authority, certificate, key: key.serialize_pem() })
    }
}

/// Of the name of a cloud, so many bytes fit into the name of a certificate.
const NAME_MAX: usize = 56;

//! The certificate authority of a cloud, so that TLS works without anybody's help, and clients trust one file.
//!
//! Each machine signs its own certificate. The authority's key is encrypted with the secret of the members, which a machine learns
//! only by joining.

use anyhow::{Context, Result};
use data_encoding::BASE64URL_NOPAD;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_core_files::cipher::{self, Purpose};

pub(crate) struct Authority(KeyPair);

/// Texts in the format PEM.
pub(crate) struct Certified {
    pub(crate) authority: String,
    pub(crate) certificate: String,
    pub(crate) key: String,
}

fn sealing_key(secret: &str) -> [u8; 32] {
    blake3::derive_key("seedbed certificate authority 1", secret.as_bytes())
}

fn named(name: &str) -> DistinguishedName {
    let mut named = DistinguishedName::new();
    named.push(DnType::CommonName, name);
    named
}

fn own_parameters(cloud: &str) -> CertificateParams {
    let mut own = CertificateParams::default();
    own.distinguished_name = named(&format!("Seedbed {}", &cloud[..cloud.floor_char_boundary(NAME_MAX)]));
    own.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    own.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    own
}

impl Authority {
    /// A new authority, as the text that [`open`](Self::open) takes.
    pub(crate) fn new_sealed(secret: &str) -> Result<String> {
        Self::generate()?.seal(secret)
    }

    pub(super) fn generate() -> Result<Self> {
        Ok(Self(KeyPair::generate()?))
    }

    pub(super) fn seal(&self, secret: &str) -> Result<String> {
        let mut nonce = [0; ring::aead::NONCE_LEN];
        SystemRandom::new().fill(&mut nonce).ok().context("the system has no random numbers")?;
        let sealed = cipher::seal(&sealing_key(secret), Purpose::Envelope, nonce, self.0.serialize_der());
        Ok(BASE64URL_NOPAD.encode(&sealed.context("cannot encrypt the key of the certificate authority")?))
    }

    pub(crate) fn open(sealed: &str, secret: &str) -> Result<Self> {
        let sealed = BASE64URL_NOPAD.decode(sealed.trim().as_bytes()).ok();
        let key =
            sealed.and_then(|sealed| cipher::open(&sealing_key(secret), Purpose::Envelope, sealed.into()));
        Ok(Self(KeyPair::try_from(&key.context("the key of the certificate authority is damaged")?[..])?))
    }

    /// The certificate that clients trust.
    pub(super) fn certificate(&self, cloud: &str) -> Result<String> {
        Ok(own_parameters(cloud).self_signed(&self.0)?.pem())
    }

    /// Certifies a machine with these addresses and host names. Neither certificate expires.
    pub(crate) fn certify(&self, cloud: &str, machine: &str, hosts: Vec<String>) -> Result<Certified> {
        let authority = self.certificate(cloud)?;
        let (mut leaf, key) = (CertificateParams::new(hosts)?, KeyPair::generate()?);
        leaf.distinguished_name = named(machine);
        leaf.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        leaf.use_authority_key_identifier_extension = true;
        let certificate = leaf.signed_by(&key, &Issuer::new(own_parameters(cloud), &self.0))?.pem();
        Ok(Certified { authority, certificate, key: key.serialize_pem() })
    }
}

/// Of the name of a cloud, this many bytes fit into the name of a certificate.
const NAME_MAX: usize = 56;

//! The certificates that Seedbed signs for HTTP APIs, so that TLS works without anybody's help, and clients trust one file.

use std::path::{Path, PathBuf};
use std::{fs, io};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};

use super::private_files::{failed, replace};
use super::{Address, Api, HomeError};

/// The certificate of the authority, which clients trust.
pub const CA_FILE: &str = "ca.pem";
/// The certificate that Seedbed has signed for a node.
pub const CERTIFICATE: &str = "cert.pem";
/// The private key of that certificate.
pub const CERTIFICATE_KEY: &str = "cert.key";
/// The private key of a [`FolderAuthority`]. A cloud keeps that of its authority encrypted, in another file.
pub(super) const AUTHORITY_KEY: &str = "authority.key";
/// Of the name of a cluster, this many bytes fit into the name of a certificate.
const NAME_MAX: usize = 56;

/// A certificate authority.
#[derive(Debug)]
pub struct Authority(pub KeyPair);

/// Texts in the format PEM.
#[derive(Debug)]
pub struct Certified {
    /// The certificate of a node.
    pub certificate: String,
    /// Its private key.
    pub key: String,
}

impl Authority {
    /// The certificate that clients trust.
    ///
    /// # Errors
    /// If the key cannot sign.
    pub fn certificate(&self, cluster: &str) -> Result<String, rcgen::Error> {
        Ok(own_parameters(cluster).self_signed(&self.0)?.pem())
    }

    /// Certifies a node with these addresses and host names. Neither its certificate nor the authority's expires.
    ///
    /// # Errors
    /// If a host name is not ASCII, or the key cannot sign.
    pub fn certify(&self, cluster: &str, node: &str, hosts: Vec<String>) -> Result<Certified, rcgen::Error> {
        let (mut leaf, key) = (CertificateParams::new(hosts)?, KeyPair::generate()?);
        leaf.distinguished_name = named(node);
        leaf.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        leaf.use_authority_key_identifier_extension = true;
        let certificate = leaf.signed_by(&key, &Issuer::new(own_parameters(cluster), &self.0))?.pem();
        Ok(Certified { certificate, key: key.serialize_pem() })
    }
}

fn named(name: &str) -> DistinguishedName {
    let mut named = DistinguishedName::new();
    named.push(DnType::CommonName, name);
    named
}

fn own_parameters(cluster: &str) -> CertificateParams {
    let mut own = CertificateParams::default();
    own.distinguished_name = named(&format!("Seedbed {}", &cluster[..cluster.floor_char_boundary(NAME_MAX)]));
    own.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    own.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    own
}

/// Whether the API has a certificate that Seedbed has written into the node's folder. The user's certificates get absolute paths
/// or other names.
#[must_use]
pub fn is_signed_by_seedbed(api: &Api) -> bool {
    api.cert.as_ref().is_some_and(|cert| cert.value == CERTIFICATE)
}

/// Gives the API of the node in this folder a certificate, from an authority of its own, if other machines can reach the API and
/// its owner has chosen nothing else. A certificate from an earlier call is renewed, because the address may have changed.
///
/// # Errors
/// If the files cannot be written, or their names are taken.
pub fn protect(folder: &Path, cluster: &str, api: &mut Api) -> Result<(), HomeError> {
    let Some(address) = api.listen.clone() else { return Ok(()) };
    let is_exposed = api.cert.is_none() && !api.plain && !address.is_loopback();
    let is_own = is_signed_by_seedbed(api) && folder.join(AUTHORITY_KEY).exists();
    if !is_exposed && !is_own {
        return Ok(());
    }
    refuse_to_overwrite(folder, &[CERTIFICATE, CERTIFICATE_KEY])?;
    FolderAuthority::open(folder, cluster)?.certify(folder, &address, api)
}

/// Without the key of an authority beside them, such files are the user's.
fn refuse_to_overwrite(folder: &Path, names: &[&str]) -> Result<(), HomeError> {
    match names.iter().map(|name| folder.join(name)).find(|path| path.exists()) {
        Some(path) if !folder.join(AUTHORITY_KEY).exists() => {
            let why = "Seedbed needs this name for a certificate of its own: move the file, or choose another folder";
            Err(failed(&path, io::Error::new(io::ErrorKind::AlreadyExists, why)))
        }
        _ => Ok(()),
    }
}

/// The authority in the folder of a cluster, or of a single node.
pub(super) struct FolderAuthority {
    authority: Authority,
    cluster: String,
    /// The content of [`CA_FILE`].
    trusted: String,
    key_path: PathBuf,
}

impl FolderAuthority {
    /// The first call draws the key. Later ones keep it, so the clients' copies of [`CA_FILE`] stay valid.
    pub(super) fn open(folder: &Path, cluster: &str) -> Result<Self, HomeError> {
        refuse_to_overwrite(folder, &[CA_FILE])?;
        let key_path = folder.join(AUTHORITY_KEY);
        let invalid = |error| failed(&key_path, io::Error::other(error));
        if !key_path.exists() {
            replace(&key_path, KeyPair::generate().map_err(invalid)?.serialize_pem().as_bytes())?;
        }
        let read = |path: &Path| fs::read_to_string(path).map_err(|error| failed(path, error));
        let authority = Authority(KeyPair::from_pem(&read(&key_path)?).map_err(invalid)?);
        let trusted_path = folder.join(CA_FILE);
        if !trusted_path.exists() {
            replace(&trusted_path, authority.certificate(cluster).map_err(invalid)?.as_bytes())?;
        }
        Ok(Self { authority, cluster: cluster.into(), trusted: read(&trusted_path)?, key_path })
    }

    /// Writes the certificate of the node in `folder`, whose clients use `address`, and names it in `api`.
    pub(super) fn certify(&self, folder: &Path, address: &Address, api: &mut Api) -> Result<(), HomeError> {
        let addresses = api.listen.iter().chain([address]);
        let mut hosts: Vec<&str> = addresses.map(|address| address.host().trim_matches(['[', ']'])).collect();
        hosts.extend(api.hosts.iter().map(|host| host.value.as_str()));
        // A node that listens at all addresses is also asked from its own machine.
        hosts.extend(["localhost", "127.0.0.1", "::1"]);
        let hosts: std::collections::BTreeSet<String> = hosts.into_iter().map(String::from).collect();
        let certified = self.authority.certify(&self.cluster, "Seedbed node", hosts.into_iter().collect());
        let certified = certified.map_err(|error| failed(&self.key_path, io::Error::other(error)))?;
        replace(&folder.join(CA_FILE), self.trusted.as_bytes())?;
        replace(&folder.join(CERTIFICATE), certified.certificate.as_bytes())?;
        replace(&folder.join(CERTIFICATE_KEY), certified.key.as_bytes())?;
        (api.cert, api.key) =
            (Some(String::from(CERTIFICATE).into()), Some(String::from(CERTIFICATE_KEY).into()));
        Ok(())
    }
}

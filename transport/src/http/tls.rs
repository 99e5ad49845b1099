//! The certificate of an HTTP server, which can be renewed while it runs.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

/// Maximum number of bytes that are read of a file.
const FILE_MAX: u64 = 1 << 20;

/// A chain of certificates with its private key, from two PEM files. Clones are the same.
#[derive(Clone, Debug)]
pub struct Certificate {
    files: [PathBuf; 2],
    /// What the server shows, and the hashes of the files from which it is.
    loaded: Arc<Mutex<(Arc<ServerConfig>, [blake3::Hash; 2])>>,
}

/// Why a certificate cannot be used.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{}: {reason}", path.display())]
pub struct CertificateError {
    path: PathBuf,
    reason: String,
}

fn failed(path: &Path, reason: impl ToString) -> CertificateError {
    CertificateError { path: path.into(), reason: reason.to_string() }
}

impl Certificate {
    /// Reads the files.
    ///
    /// # Errors
    /// If one cannot be read, or they do not belong together.
    pub fn load(chain: PathBuf, key: PathBuf) -> Result<Self, CertificateError> {
        let (texts, files) = ([read(&chain)?, read(&key)?], [chain, key]);
        let loaded = (config(&files, &texts)?, texts.map(|text| blake3::hash(&text)));
        Ok(Self { files, loaded: Arc::new(Mutex::new(loaded)) })
    }

    /// Reads the files again, for new connections. Returns whether they have changed.
    ///
    /// # Errors
    /// As of [`load`](Self::load). The server keeps the earlier certificate.
    pub fn reload(&self) -> Result<bool, CertificateError> {
        let texts = [read(&self.files[0])?, read(&self.files[1])?];
        let hashes = texts.each_ref().map(|text| blake3::hash(text));
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let has_changed = loaded.1 != hashes;
        if has_changed {
            *loaded = (config(&self.files, &texts)?, hashes);
        }
        Ok(has_changed)
    }

    pub(super) fn acceptor(&self) -> TlsAcceptor {
        Arc::clone(&self.loaded.lock().unwrap_or_else(PoisonError::into_inner).0).into()
    }

    /// Whether the first certificate in the file has expired.
    #[must_use]
    pub fn has_expired(&self) -> bool {
        use rustls::CertificateError::{Expired, ExpiredContext};
        let Ok(text) = read(&self.files[0]) else { return false };
        let Ok(first) = CertificateDer::from_pem_slice(&text) else { return false };
        // The dates are checked before the issuer, so no root is needed.
        let checked = ParsedCertificate::try_from(&first).and_then(|parsed| {
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &RootCertStore::empty(),
                &[],
                UnixTime::now(),
                &[],
            )
        });
        matches!(checked, Err(rustls::Error::InvalidCertificate(Expired | ExpiredContext { .. })))
    }
}

fn read(path: &Path) -> Result<Vec<u8>, CertificateError> {
    let mut text = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_MAX).read_to_end(&mut text))
        .map_err(|error| failed(path, error))?;
    // Editors on Windows begin a file with a byte order mark.
    Ok(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&text).to_vec())
}

fn config(
    [chain_file, key_file]: &[PathBuf; 2],
    [chain, key]: &[Vec<u8>; 2],
) -> Result<Arc<ServerConfig>, CertificateError> {
    let chain: Vec<_> = CertificateDer::pem_slice_iter(chain).collect::<Result<_, _>>().unwrap_or_default();
    if chain.is_empty() {
        return Err(failed(
            chain_file,
            "expected certificates in the format PEM: -----BEGIN CERTIFICATE-----",
        ));
    }
    let key = PrivateKeyDer::from_pem_slice(key)
        .map_err(|_| failed(key_file, "expected a private key in the format PEM, without a password"))?;
    #[allow(deprecated, reason = "later versions of rustls prefer a provider that needs more C code")]
    let config = ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key));
    config.map(Arc::new).map_err(|error| {
        failed(key_file, format!("cannot use this key with {}: {error}", chain_file.display()))
    })
}

//! Which certificates of HTTP APIs the command trusts.

use std::path::Path;

use anyhow::{Context, ensure};
use rustls::crypto::ring::default_provider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

/// Trusts the certificates in a file, or else those of the system.
pub(super) fn trusting(file: Option<&Path>) -> anyhow::Result<TlsConfig> {
    let roots = match file {
        None => rustls_native_certs::load_native_certs().certs,
        Some(file) => {
            let roots = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
            let roots: Vec<_> =
                roots.with_context(|| format!("cannot read the certificates in {}", file.display()))?;
            ensure!(!roots.is_empty(), "{} contains no certificate in the format PEM", file.display());
            roots
        }
    };
    let roots = RootCerts::from(roots.iter().map(|root| Certificate::from_der(root).to_owned()));
    Ok(TlsConfig::builder()
        .unversioned_rustls_crypto_provider(default_provider().into())
        .root_certs(roots)
        .build())
}

/// For the nodes that `up` has started on this machine. It asks them at an address that their certificate need not name.
pub(super) fn of_own_nodes() -> TlsConfig {
    TlsConfig::builder()
        .unversioned_rustls_crypto_provider(default_provider().into())
        .disable_verification(true)
        .build()
}

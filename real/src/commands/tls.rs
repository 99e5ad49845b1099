//! Which certificates of HTTP APIs the command trusts.

use std::path::Path;

use anyhow::{Context, ensure};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use seedbed_client::http::Trust;

/// Trusts the certificates in a file, or else those of the system.
pub(super) fn trusting(file: Option<&Path>) -> anyhow::Result<Trust> {
    let Some(file) = file else { return Ok(Trust::Roots(rustls_native_certs::load_native_certs().certs)) };
    let roots = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let roots: Vec<_> =
        roots.with_context(|| format!("cannot read the certificates in {}", file.display()))?;
    ensure!(!roots.is_empty(), "{} contains no certificate in the format PEM", file.display());
    Ok(Trust::Roots(roots))
}

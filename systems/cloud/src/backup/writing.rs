//! The entries of a backup, for a running node and for a rescue. Nothing here needs room on a disk.

use std::io::{self, Write};

use bytes::Bytes;
use data_encoding::HEXLOWER;
use ring::rand::{SecureRandom, SystemRandom};
use seedbed_contract::{Blob, Tag};
use seedbed_core_files as files;
use seedbed_core_files::Sealer;
use seedbed_core_files::cipher::{self, Purpose};
use seedbed_real::deploy::NodeFile;
use seedbed_transport::store::log::Image;

use super::{
    About, CHUNKS, CLUSTER_KEY, MODULES, PAGES, SETTINGS, STORE, TOKEN, TokenOrigin, WARNING, WITH_CHUNKERS,
    Writer,
};
use crate::credentials::Credentials;
use crate::files::{AUDIT, AUTHORITY, parameter, service_with, set_parameter};

impl<W: Write> Writer<W> {
    /// Adds the cluster key, the settings and the credentials. They come before all other entries.
    pub(crate) fn settings(
        &mut self,
        about: &About,
        file: &NodeFile,
        credentials: &Credentials,
    ) -> io::Result<()> {
        let keys = parameter(file, files::NAME, files::CLUSTER_KEY).unwrap_or_default();
        let mut settings = file.clone();
        credentials.apply_to(&mut settings);
        if let Some(service) = service_with(&mut settings.service, files::NAME) {
            set_parameter(service, files::CLUSTER_KEY, None);
        }
        if about.has_cluster_key {
            self.add(CLUSTER_KEY, keys.as_bytes())?;
        }
        // They hold the secret from which all user keys follow.
        self.add(SETTINGS, &seal(about, keys, settings.document())?)?;
        if let Some(authority) = &credentials.authority {
            self.add(AUTHORITY, authority.as_bytes())?;
        }
        if about.token == TokenOrigin::Entry
            && let Some(token) = &credentials.token
        {
            self.add(TOKEN, &seal(about, keys, token.clone())?)?;
        }
        Ok(())
    }

    pub(crate) fn pages(&mut self, service: &str, pages: impl Iterator<Item = Bytes>) -> io::Result<()> {
        for (number, page) in pages.enumerate() {
            self.add(&format!("{PAGES}/{service}/{number}"), &page)?;
        }
        Ok(())
    }

    /// Adds a store with these encoded records.
    pub(crate) fn documents(&mut self, service: &str, records: Vec<Vec<u8>>) -> io::Result<()> {
        let records = records.into_iter().map(|record| (Tag::default(), record)).collect();
        for (path, bytes) in Image::of(random()?, records).into_files() {
            self.add(&format!("{STORE}/{service}/{}", path.display()), &bytes)?;
        }
        Ok(())
    }

    pub(crate) fn module(&mut self, module: &Blob) -> io::Result<()> {
        self.blob(MODULES, module)
    }

    pub(crate) fn audit(&mut self, file: &str, bytes: &[u8]) -> io::Result<()> {
        self.add(&format!("{AUDIT}/{file}"), bytes)
    }

    /// Chunks come after the pages of the catalogue.
    pub(crate) fn chunk(&mut self, chunk: &Blob) -> io::Result<()> {
        if !self.is_with_chunkers && Sealer::has_made(chunk) {
            self.is_with_chunkers = true;
            self.add(WITH_CHUNKERS, &[])?;
        }
        self.blob(CHUNKS, chunk)
    }

    /// Adds to [`About::warnings`], which is written already.
    pub(super) fn warn(&mut self, warning: &str) -> io::Result<()> {
        self.add(WARNING, warning.as_bytes())
    }

    fn blob(&mut self, kind: &str, blob: &Blob) -> io::Result<()> {
        self.add(&format!("{kind}/{}", HEXLOWER.encode(&blob.id().0)), blob.bytes().unwrap_or_default())
    }
}

pub(super) fn random<const LENGTH: usize>() -> io::Result<[u8; LENGTH]> {
    let mut bytes = [0; LENGTH];
    SystemRandom::new().fill(&mut bytes).map_err(|_| io::Error::other("the system has no random numbers"))?;
    Ok(bytes)
}

/// Encrypts a text with the newest cluster key, if the cloud has one.
fn seal(about: &About, keys: &str, text: String) -> io::Result<Bytes> {
    if !about.needs_cluster_key {
        return Ok(text.into());
    }
    let nonce = random()?;
    let keys = cipher::cluster_keys(keys);
    let sealed = keys.first().and_then(|key| cipher::seal(key, Purpose::Envelope, nonce, text.into()));
    sealed.ok_or_else(|| io::Error::other("the node has no cluster key with which to encrypt its settings"))
}

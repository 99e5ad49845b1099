//! Which certificate the APIs of a cluster of `seedbed up` get.

use std::path::Path;

use super::certificates::{FolderAuthority, is_signed_by_seedbed};
use super::{Api, ClusterPlan, HomeError, NodeFolder, NodePlan};

/// The choice for all nodes, so that one scheme reaches each of them.
pub(super) enum ClusterTls {
    /// What the cluster's file says: its certificate, or plain HTTP.
    AsWritten,
    /// The user's certificate of the last start, with absolute paths.
    Kept(Box<Api>),
    /// A certificate for each node, from the cluster's own authority.
    Signed(Box<FolderAuthority>),
}

impl ClusterTls {
    /// `last` is a node of the last start. Only `api_plain` turns off the TLS that it had.
    pub(super) fn choose(
        home: &Path,
        plan: &ClusterPlan,
        nodes: &[NodeFolder],
        last: Option<&NodePlan>,
        warn: &mut dyn FnMut(&str),
    ) -> Result<Self, HomeError> {
        let last = last.filter(|last| last.file.api.cert.is_some());
        if plan.file.api_cert.is_some() {
            return Ok(Self::AsWritten);
        }
        if plan.file.api_plain {
            if last.is_some() {
                warn("the APIs had TLS at the last start, and `api_plain` turns it off");
            }
            return Ok(Self::AsWritten);
        }
        if let Some(last) = last.filter(|last| !is_signed_by_seedbed(&last.file.api)) {
            let api = last.file.api.clone().with_certificate_in(&last.home);
            if api.cert.iter().chain(&api.key).all(|name| Path::new(&name.value).exists()) {
                return Ok(Self::Kept(api.into()));
            }
            warn("the certificate of the last start is gone, so the cluster signs its own");
        }
        // A node behind NAT listens at another address than its clients use.
        let listening = plan.placements.iter().map(|placement| &placement.api_listen);
        let mut addresses = nodes.iter().map(|node| &node.api).chain(listening);
        if last.is_none() && addresses.all(super::Address::is_loopback) {
            return Ok(Self::AsWritten);
        }
        Ok(Self::Signed(FolderAuthority::open(home, &plan.name)?.into()))
    }

    /// Comes before a node's folder gets its copies of the files that `api` names.
    pub(super) fn name_given_certificate(&self, api: &mut Api) {
        if let Self::Kept(last) = self {
            (api.cert, api.key) = (last.cert.clone(), last.key.clone());
        }
    }

    /// Comes after `api` has all its addresses and host names.
    pub(super) fn sign(&self, node: &NodeFolder, api: &mut Api) -> Result<(), HomeError> {
        match self {
            Self::Signed(authority) => authority.certify(&node.folder, &node.api, api),
            Self::AsWritten | Self::Kept(_) => Ok(()),
        }
    }
}
